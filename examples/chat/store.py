"""The chat's side of Tholos: two tables, two writes and one watch."""

import hashlib
import logging
import time
from collections.abc import AsyncGenerator
from dataclasses import dataclass

import grpc
from tholos.v1 import tholos_pb2 as pb
from tholos.v1 import tholos_pb2_grpc as rpc

SCHEMA = (
    "CREATE KEYSPACE IF NOT EXISTS chat WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
    "CREATE TABLE IF NOT EXISTS chat.users (name text PRIMARY KEY, owner blob) WITH default_time_to_live = 86400",
    """CREATE TABLE IF NOT EXISTS chat.messages (
           room text, sent bigint, author text, body text, PRIMARY KEY (room, sent, author)) WITH cdc = true""",
)
ROOM = pb.Value(text="lobby")
Code = grpc.StatusCode
RETRYABLE = (Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.ABORTED, Code.RESOURCE_EXHAUSTED)
# A watch has no deadline, so only pings detect a node that hangs without closing its connections.
CHANNEL_OPTIONS = (("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 5_000),
                   ("grpc.http2.ping_timeout_ms", 5_000), ("grpc.http2.max_pings_without_data", 0),
                   ("grpc.max_reconnect_backoff_ms", 2_000))


class StoreError(Exception):
    """A call has failed. If it was a write, it may have been applied."""


class SnapshotNeeded(Exception):
    """The watch has to start again without a cursor."""


@dataclass
class Update:
    changes: list[dict[str, object]]
    cursor: bytes  # If this is empty, the previous cursor still holds.
    caught_up: bool
    node: str


class Store:
    """Sends all calls to one node until that fails, and then to the next. The consistency level is QUORUM."""

    def __init__(self, nodes: list[str]) -> None:
        self._stubs = {node: rpc.TholosStub(grpc.aio.insecure_channel(node, CHANNEL_OPTIONS)) for node in nodes}
        self._nodes = list(self._stubs)

    async def create_schema(self) -> None:
        for statement in SCHEMA:
            await self._execute(statement)

    async def claim(self, name: str, secret: str) -> bool:
        """Returns whether the name now belongs to this secret. Of several concurrent claims, only one succeeds."""
        rows = await self._execute("INSERT INTO chat.users (name, owner) VALUES (?, ?) IF NOT EXISTS",
                                   pb.Value(text=name.casefold()), owner_of(secret))
        # A refused INSERT returns the existing row, which an earlier attempt of this claim may have written.
        return bool(rows[0]["[applied]"].boolean or rows[0]["owner"] == owner_of(secret))

    async def owns(self, name: str, secret: str) -> bool:
        rows = await self._execute("SELECT owner FROM chat.users WHERE name = ?", pb.Value(text=name.casefold()))
        return any(row["owner"] == owner_of(secret) for row in rows)

    async def post(self, *, sent: int, author: str, body: str, ttl: int) -> None:
        """`sent` is in microseconds since 1970. A retry has the same primary key, so it adds no second row."""
        await self._execute("INSERT INTO chat.messages (room, sent, author, body) VALUES (?, ?, ?, ?) USING TTL ?",
                            ROOM, pb.Value(bigint=sent), pb.Value(text=author), pb.Value(text=body), pb.Value(int=ttl))

    async def watch(self, cursor: bytes) -> AsyncGenerator[Update, None]:
        """Yields the changes after the cursor, or a snapshot first. After StoreError, call it with the last cursor."""
        node = self._nodes[0]
        call = self._stubs[node].Watch(pb.WatchRequest(
            query="SELECT room, sent, author, body FROM chat.messages WHERE room = ?", values=[ROOM],
            cursor=cursor, snapshot=not cursor, heartbeat_seconds=15))
        try:
            if not cursor:
                yield Update([{"kind": "clear"}], cursor=b"", caught_up=False, node=node)
            async for response in call:
                yield Update([for_page(each) for each in response.changes], response.cursor, response.caught_up, node)
        except grpc.aio.AioRpcError as error:
            if cursor and error.code() in (Code.OUT_OF_RANGE, Code.INVALID_ARGUMENT):
                raise SnapshotNeeded from error
            self._fail_over(node, error)
            raise StoreError(error.details()) from error
        finally:
            call.cancel()

    async def _execute(self, query: str, *values: pb.Value) -> list[dict[str, pb.Value]]:
        """Tries each node once, so the statement must be idempotent."""
        for node in list(self._nodes):
            try:
                page = (await self._stubs[node].Execute(pb.ExecuteRequest(query=query, values=values), timeout=5)).rows
            except grpc.aio.AioRpcError as error:
                if error.code() not in RETRYABLE:
                    raise StoreError(error.details()) from error
                self._fail_over(node, error)
            else:
                names = [column.name for column in page.columns]
                return [dict(zip(names, row.values, strict=True)) for row in page.rows]
        raise StoreError("no node could serve the request")

    def _fail_over(self, node: str, error: grpc.aio.AioRpcError) -> None:
        logging.warning("%s: %s: %s", node, error.code().name, error.details())
        self._nodes.remove(node)
        self._nodes.append(node)


def owner_of(secret: str) -> pb.Value:
    return pb.Value(blob=hashlib.sha256(secret.encode()).digest())


def for_page(change: pb.Change) -> dict[str, object]:
    if change.kind in (pb.Change.RESET, pb.Change.DELETE_PARTITION):
        return {"kind": "clear"}
    if change.kind == pb.Change.DELETE_RANGE:
        raise SnapshotNeeded  # The chat itself deletes no ranges, and a snapshot is simpler than comparing bounds.
    _room, sent, author, body = change.row.values
    key = {"sent": sent.bigint, "author": author.text}
    if change.kind == pb.Change.DELETE:
        return {"kind": "remove", **key}
    # Expiry sends no change, so the page removes the message. It gets a duration because its clock may be wrong.
    seconds_left = change.row_expiry - time.time() if change.row_expiry else None
    return {"kind": "store", **key, "body": body.text, "seconds_left": seconds_left}
