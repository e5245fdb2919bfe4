"""The shop's side of Tholos: three tables, and a checkout that changes them in one transaction."""

import logging
import uuid
from collections import deque

import grpc
from tholos.v1 import tholos_pb2 as pb
from tholos.v1 import tholos_pb2_grpc as rpc

SCHEMA = (
    "CREATE KEYSPACE IF NOT EXISTS pottery WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
    """CREATE TABLE IF NOT EXISTS pottery.stock (item text PRIMARY KEY, price int, units int)
           WITH transactional_mode = 'full'""",
    """CREATE TABLE IF NOT EXISTS pottery.accounts (buyer text PRIMARY KEY, balance int)
           WITH transactional_mode = 'full'""",
    """CREATE TABLE IF NOT EXISTS pottery.orders (
           buyer text, id uuid, item text, paid int, placed timestamp, PRIMARY KEY (buyer, id))
           WITH transactional_mode = 'full'""",
)
# Tholos remembers a request id for an hour. The test of `earlier` covers a browser that resends later than that.
CHECKOUT = """
    BEGIN TRANSACTION
      LET stock = (SELECT units, price FROM pottery.stock WHERE item = :item);
      LET account = (SELECT balance FROM pottery.accounts WHERE buyer = :buyer);
      LET earlier = (SELECT paid FROM pottery.orders WHERE buyer = :buyer AND id = :id);
      SELECT stock.units, account.balance, earlier.paid;
      IF earlier.paid IS NULL AND stock.units > 0 AND account.balance >= stock.price THEN
        UPDATE pottery.stock SET units -= 1 WHERE item = :item;
        UPDATE pottery.accounts SET balance -= stock.price WHERE buyer = :buyer;
        INSERT INTO pottery.orders (buyer, id, item, paid, placed)
          VALUES (:buyer, :id, :item, stock.price, toTimestamp(now()));
      END IF
    COMMIT TRANSACTION"""
# Each item has its price in cents and its initial stock.
CATALOGUE = {"Amphora": (4500, 10), "Bowl": (1800, 25), "Cup": (950, 3)}
OPENING_BALANCE_CENTS = 10_000
Code = grpc.StatusCode
RETRYABLE = (Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.ABORTED, Code.RESOURCE_EXHAUSTED)
CHANNEL_OPTIONS = (("grpc.max_reconnect_backoff_ms", 2_000),)
TIMEOUT_SECONDS = 5
Row = dict[str, object]


class StoreError(Exception):
    """A call has failed. If it was a write, it may have been applied."""


class Refused(Exception):
    """The checkout has changed nothing. The message is for the buyer."""


class Node:
    """A connection, and the statements that were prepared on it."""

    def __init__(self, address: str) -> None:
        self.address = address
        self._stub = rpc.TholosStub(grpc.aio.insecure_channel(address, CHANNEL_OPTIONS))
        self._prepared: dict[str, pb.PrepareResponse] = {}

    async def execute(self, query: str, values: dict[str, pb.Value], request_id: bytes) -> list[Row]:
        if query in self._prepared:
            try:
                return await self._run(self._prepared[query], values, request_id)
            except grpc.aio.AioRpcError as error:
                if error.code() != Code.NOT_FOUND:  # After a restart, the node no longer knows the statement.
                    raise
        self._prepared[query] = await self._stub.Prepare(pb.PrepareRequest(query=query), timeout=TIMEOUT_SECONDS)
        return await self._run(self._prepared[query], values, request_id)

    async def _run(self, prepared: pb.PrepareResponse, values: dict[str, pb.Value], request_id: bytes) -> list[Row]:
        request = pb.ExecuteRequest(prepared_id=prepared.id, request_id=request_id,
                                    values=[values[marker.name] for marker in prepared.parameters])
        page = (await self._stub.Execute(request, timeout=TIMEOUT_SECONDS)).rows
        return [{column.name: plain(value) for column, value in zip(page.columns, row.values, strict=True)}
                for row in page.rows]


class Store:
    """Sends calls to the nodes in turn. The consistency level is QUORUM."""

    def __init__(self, addresses: list[str]) -> None:
        self._nodes = deque(Node(address) for address in addresses)

    async def create(self) -> None:
        for statement in SCHEMA:
            await self._execute(statement, {})
        for item, (price, units) in CATALOGUE.items():
            await self._execute(
                "INSERT INTO pottery.stock (item, price, units) VALUES (:item, :price, :units) IF NOT EXISTS",
                {"item": pb.Value(text=item), "price": pb.Value(int=price), "units": pb.Value(int=units)})

    async def open_account(self, buyer: str) -> None:
        await self._execute("INSERT INTO pottery.accounts (buyer, balance) VALUES (:buyer, :balance) IF NOT EXISTS",
                            {"buyer": pb.Value(text=buyer), "balance": pb.Value(int=OPENING_BALANCE_CENTS)})

    async def checkout(self, *, order: uuid.UUID, buyer: str, item: str) -> None:
        """Returns once the order exists, or raises Refused. After StoreError, call it again with the same arguments."""
        values = {"id": pb.Value(uuid=order.bytes), "buyer": pb.Value(text=buyer), "item": pb.Value(text=item)}
        # The browser chooses the order's id. Two buyers who send the same one must not share a request id.
        [row] = await self._execute(CHECKOUT, values, request_id=uuid.uuid5(order, buyer).bytes)
        if row["[applied]"] or row["earlier.paid"] is not None:
            return
        if row["account.balance"] is None:
            raise Refused("There is no account with this name.")
        if row["stock.units"] is None:
            raise Refused("The shop does not sell this item.")
        raise Refused("Your balance is too low." if row["stock.units"] else "This item is sold out.")

    async def view(self, buyer: str) -> dict[str, list[Row]]:
        """These ordinary reads take no locks. They see each acknowledged checkout, and maybe part of a running one."""
        queries = {"stock": "SELECT item, price, units FROM pottery.stock",
                   "accounts": "SELECT balance FROM pottery.accounts WHERE buyer = :buyer",
                   "orders": "SELECT item, paid, placed FROM pottery.orders WHERE buyer = :buyer"}
        return {name: await self._execute(query, {"buyer": pb.Value(text=buyer)}) for name, query in queries.items()}

    async def _execute(self, query: str, values: dict[str, pb.Value], request_id: bytes = b"") -> list[Row]:
        """Tries each node once, so the statement must be idempotent or have a request id."""
        self._nodes.rotate()
        for node in list(self._nodes):
            try:
                return await node.execute(query, values, request_id)
            except grpc.aio.AioRpcError as error:
                if error.code() not in RETRYABLE:
                    raise StoreError(error.details()) from error
                logging.warning("%s: %s: %s", node.address, error.code().name, error.details())
        raise StoreError("no node could serve the request")


def plain(value: pb.Value) -> object:
    """Returns the content of a scalar, or None for null."""
    return next((content for _, content in value.ListFields()), None)
