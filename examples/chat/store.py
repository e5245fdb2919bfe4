"""The chat's side of Tholos: two tables, two writes and one watch."""

import hashlib
import time
from collections.abc import AsyncGenerator
from dataclasses import dataclass

import tholos

SCHEMA = (
    "CREATE KEYSPACE IF NOT EXISTS chat WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
    "CREATE TABLE IF NOT EXISTS chat.users (name text PRIMARY KEY, owner blob) WITH default_time_to_live = 86400",
    """CREATE TABLE IF NOT EXISTS chat.messages (
           room text, sent bigint, author text, body text, PRIMARY KEY (room, sent, author)) WITH cdc = true""",
)
ROOM = "lobby"


class SnapshotNeeded(Exception):
    """The watch has to start again without a cursor."""


@dataclass
class Update:
    changes: list[dict[str, object]]
    cursor: bytes  # If this is empty, the previous cursor still holds.
    caught_up: bool


class Store:
    def __init__(self, db: tholos.AsyncClient) -> None:
        self._db = db

    async def create_schema(self) -> None:
        for statement in SCHEMA:
            await self._db.execute(statement)

    async def claim(self, name: str, secret: str) -> bool:
        """Returns whether the name now belongs to this secret. Of several concurrent claims, only one succeeds."""
        rows = await self._db.execute("INSERT INTO chat.users (name, owner) VALUES (?, ?) IF NOT EXISTS",
                                      [name.casefold(), owner_of(secret)])
        # A refused INSERT returns the existing row, which the same browser may have written.
        return rows.applied or rows.page[0].owner == owner_of(secret)

    async def owns(self, name: str, secret: str) -> bool:
        user = (await self._db.execute("SELECT owner FROM chat.users WHERE name = ?", [name.casefold()])).one()
        return user is not None and user.owner == owner_of(secret)

    async def post(self, *, sent: int, author: str, body: str, ttl: int) -> None:
        """`sent` is in microseconds since 1970. A retry has the same primary key, so it adds no second row."""
        await self._db.execute("INSERT INTO chat.messages (room, sent, author, body) VALUES (?, ?, ?, ?) USING TTL ?",
                               [ROOM, sent, author, body, ttl])

    async def watch(self, cursor: bytes) -> AsyncGenerator[Update]:
        """Yields the changes after the cursor, or a snapshot first."""
        try:
            with await self._db.watch("SELECT sent, author, body FROM chat.messages WHERE room = ?", [ROOM],
                                      cursor=cursor, snapshot=True, outage_max=10) as watch:
                if not cursor:
                    yield Update([{"kind": "clear"}], cursor=b"", caught_up=False)
                async for batch in watch:
                    yield Update([for_page(each) for each in batch.changes], batch.cursor, batch.caught_up)
        except tholos.Error as error:
            if cursor and error.code in ("OUT_OF_RANGE", "INVALID_ARGUMENT"):
                raise SnapshotNeeded from error
            raise


def owner_of(secret: str) -> bytes:
    return hashlib.sha256(secret.encode()).digest()


def for_page(change: tholos.Change) -> dict[str, object]:
    if change.kind in ("reset", "delete_partition"):
        return {"kind": "clear"}
    if change.kind == "delete_range":
        raise SnapshotNeeded  # The chat itself deletes no ranges, and a snapshot is simpler than comparing bounds.
    key = {"sent": change.row.sent, "author": change.row.author}
    if change.kind == "delete":
        return {"kind": "remove", **key}
    # Expiry sends no change, so the page removes the message. It gets a duration because its clock may be wrong.
    seconds_left = change.row_expiry - time.time() if change.row_expiry else None
    return {"kind": "store", **key, "body": change.row.body or "", "seconds_left": seconds_left}
