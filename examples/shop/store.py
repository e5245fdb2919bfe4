"""The shop's side of Tholos: three tables, and a checkout that changes them in one transaction."""

import uuid

import tholos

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


class Refused(Exception):
    """The checkout has changed nothing. The message is for the buyer."""


class Store:
    def __init__(self, db: tholos.AsyncClient) -> None:
        self._db = db

    async def create(self) -> None:
        for statement in SCHEMA:
            await self._db.execute(statement)
        for item, (price, units) in CATALOGUE.items():
            await self._db.execute("INSERT INTO pottery.stock (item, price, units) VALUES (?, ?, ?) IF NOT EXISTS", [item, price, units])

    async def open_account(self, buyer: str) -> None:
        await self._db.execute("INSERT INTO pottery.accounts (buyer, balance) VALUES (?, ?) IF NOT EXISTS", [buyer, OPENING_BALANCE_CENTS])

    async def checkout(self, *, order: uuid.UUID, buyer: str, item: str) -> None:
        """Returns once the order exists, or raises Refused. After tholos.Error, call it again with the same arguments."""
        # The browser chooses the order's id. Two buyers who send the same one must not share a request id.
        result = await self._db.execute(CHECKOUT, {"id": order, "buyer": buyer, "item": item}, request_id=uuid.uuid5(order, buyer))
        [row] = result.page
        if result.applied or row["earlier.paid"] is not None:
            return
        if row["account.balance"] is None:
            raise Refused("There is no account with this name.")
        if row["stock.units"] is None:
            raise Refused("The shop does not sell this item.")
        raise Refused("Your balance is too low." if row["stock.units"] else "This item is sold out.")

    async def view(self, buyer: str) -> dict[str, list[dict[str, object]]]:
        """These ordinary reads take no locks. They see each acknowledged checkout, and maybe part of a running one."""
        stock = await self._db.execute("SELECT item, price, units FROM pottery.stock")
        accounts = await self._db.execute("SELECT balance FROM pottery.accounts WHERE buyer = ?", [buyer])
        orders = await self._db.execute("SELECT item, paid, toUnixTimestamp(placed) AS placed FROM pottery.orders WHERE buyer = ?", [buyer])
        results = {"stock": stock, "accounts": accounts, "orders": orders}
        return {name: [dict(row) async for row in rows] for name, rows in results.items()}
