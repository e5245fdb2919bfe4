"""The tables, the heavy loads and the light probes of tests/bench/neighbours."""

import asyncio
import itertools
import random
import struct
from collections.abc import Awaitable, Callable
from random import randrange
from typing import NamedTuple

from bench.raw_clients import Connection, Failed, Login, int32, int64, packed
from harness import PASSWORD

PARTITIONS, FILES, VECTORS, DIMENSIONS = 4000, 32, 20_000, 256
SHARES = {"major": 1000, "minor": 250}
DRIVER_TABLES = ["system.local", "system.peers_v2", "system_schema.tables", "system_schema.columns"]
NOISE, KEYS = random.randbytes(4 << 20), int32(2000) + packed(range(2000))
TOKEN_RANGE = "SELECT * FROM heavy.events WHERE token(p) > ? AND token(p) <= ?"
READ_FILE = "SELECT * FROM heavy.files WHERE id = ?"
WRITE_USER = "INSERT INTO light.users (id, v) VALUES (?, ?)"
serial = itertools.count()
Request = Callable[[Connection], Awaitable[None]]


class Load(NamedTuple):
    connections: int
    in_flight: int  # on each connection
    request: Request


class Probe(NamedTuple):
    per_second: int
    request: Request


def noise(size: int) -> bytes:
    start = randrange(len(NOISE) - size)
    return NOISE[start:start + size]


def vector() -> bytes:
    return struct.pack(f">{DIMENSIONS}f", *noise(DIMENSIONS))


async def scan(c: Connection) -> None:
    start = -2**63 + randrange(16) * 2**60
    await c.execute(TOKEN_RANGE, int64(start), int64(start + 2**60 - 1), page_rows=1000)


async def filter_all(c: Connection) -> None:
    await c.execute("SELECT * FROM heavy.events WHERE n = ? ALLOW FILTERING", -1)


async def read_keys(c: Connection) -> None:
    await c.execute("SELECT n FROM heavy.events WHERE p IN ? AND c = 1", KEYS)


async def bulk(c: Connection) -> None:
    partition = next(serial)
    await c.batch("INSERT INTO heavy.loaded (p, c, v) VALUES (?, ?, ?)", [(partition, n, noise(1000)) for n in range(32)])


async def connect_as_driver(c: Connection) -> None:
    another = await c.login.connect()
    try:
        for table in DRIVER_TABLES:
            await another.query(f"SELECT * FROM {table}")
    finally:
        await another.close()


def requests_to_connect(login: Login) -> int:
    """A native login takes STARTUP and AUTH_RESPONSE. A gRPC stream logs in as it opens."""
    return len(DRIVER_TABLES) + (2 if login.role and not login.over_grpc else 1)


async def stop_reading(c: Connection) -> None:
    await c.execute(READ_FILE, 0)
    c.reads_responses = False
    await asyncio.gather(*(c.execute(READ_FILE, n) for n in range(FILES)))


async def rebuild(c: Connection, drop: str, create: str, table: str) -> None:
    await c.query(drop)
    await c.query(create)
    while not c.closed:
        try:
            return await c.query(f"SELECT p FROM {table} WHERE m = -1")
        except Failed:
            await asyncio.sleep(0.1)
    raise Failed("closed")


LOADS = {
    "idle": Load(0, 0, scan),
    "scan": Load(8, 4, scan),
    "scan_few": Load(4, 1, scan),
    "count": Load(4, 4, lambda c: c.execute("SELECT count(*) FROM heavy.events")),
    "group": Load(4, 4, lambda c: c.execute("SELECT p, max(n) FROM heavy.events GROUP BY p")),
    "filter": Load(4, 16, filter_all),
    "filter_many": Load(4, 256, filter_all),
    "bulk": Load(4, 64, bulk),
    "in": Load(4, 16, read_keys),
    "in_few": Load(4, 1, read_keys),
    "large_writes": Load(8, 8, lambda c: c.execute("INSERT INTO heavy.loaded (p, c, v) VALUES (?, 0, ?)", randrange(100), noise(1 << 20))),
    "large_reads": Load(8, 8, lambda c: c.execute(READ_FILE, randrange(FILES))),
    "hot": Load(4, 256, lambda c: c.execute("SELECT * FROM heavy.events WHERE p = ?", 1)),
    "hot_if": Load(4, 256, lambda c: c.execute("UPDATE heavy.events SET n = ? WHERE p = 1 AND c = 1 IF EXISTS", randrange(1000))),
    "vector": Load(4, 64, lambda c: c.execute("SELECT id FROM heavy.vectors ORDER BY v ANN OF ? LIMIT 100", vector())),
    "reconnect": Load(1, 200, connect_as_driver),
    "unprepared": Load(4, 256, lambda c: c.query(f"SELECT * FROM heavy.events WHERE p = {randrange(PARTITIONS)} AND c = {randrange(100)}")),
    "prepares": Load(4, 64, lambda c: c.execute(f"SELECT * FROM heavy.events WHERE p = {next(serial)} AND c = 1")),
    "stalled": Load(32, 1, stop_reading),
    "index": Load(1, 1, lambda c: rebuild(c, "DROP INDEX IF EXISTS heavy.by_m", "CREATE INDEX by_m ON heavy.events (m)", "heavy.events")),
    "view": Load(1, 1, lambda c: rebuild(
        c, "DROP MATERIALIZED VIEW IF EXISTS heavy.of_m", "CREATE MATERIALIZED VIEW heavy.of_m AS SELECT * FROM heavy.events "
        "WHERE m IS NOT NULL AND p IS NOT NULL AND c IS NOT NULL PRIMARY KEY (m, p, c)", "heavy.of_m")),
}
SCANS = ["scan", "scan_few", "count", "group", "filter", "filter_many"]
# These requests cost the node far more than the client, and are short enough that the count of completed ones is precise.
SHARED_LOADS = {
    "shares/filter": Load(2, 8, lambda c: c.execute(f"{TOKEN_RANGE} AND n = -1 ALLOW FILTERING", int64(0), int64(2**60))),
    "shares/rows": Load(2, 32, lambda c: c.execute("SELECT c FROM heavy.wide WHERE p = ?", 0)),
}
PROBES = {
    "read": Probe(50, lambda c: c.execute("SELECT * FROM light.users WHERE id = ?", randrange(1000))),
    "write": Probe(50, lambda c: c.execute(WRITE_USER, randrange(1000), noise(100))),
    "list": Probe(10, lambda c: c.execute("SELECT * FROM light.inbox WHERE p = ?", 0)),
    "upload": Probe(10, lambda c: c.execute("INSERT INTO light.photos (id, v) VALUES (?, ?)", randrange(10), noise(100_000))),
    "connect": Probe(2, connect_as_driver),
}


async def create_tables(c: Connection, replication_factor: int) -> None:
    replication = f"{{'class': 'SimpleStrategy', 'replication_factor': {replication_factor}}}"
    for keyspace in "light", "heavy":
        await c.query(f"CREATE KEYSPACE {keyspace} WITH replication = {replication}")
    for table in "light.users", "light.photos", "heavy.files":
        await c.query(f"CREATE TABLE {table} (id int PRIMARY KEY, v blob)")
    for table in "light.inbox", "heavy.events", "heavy.loaded", "heavy.wide":
        await c.query(f"CREATE TABLE {table} (p int, c int, n int, m int, v blob, PRIMARY KEY (p, c))")
    await asyncio.gather(*(c.execute(WRITE_USER, n, noise(100)) for n in range(1000)))
    await c.batch("INSERT INTO light.inbox (p, c, v) VALUES (0, ?, ?)", [(n, noise(500)) for n in range(100)])
    await c.batch("INSERT INTO heavy.wide (p, c) VALUES (0, ?)", [(n,) for n in range(2000)])
    insert = "INSERT INTO heavy.events (p, c, n, m, v) VALUES (?, ?, ?, ?, ?)"
    for first in range(0, PARTITIONS, 50):
        await asyncio.gather(*(c.batch(insert, [(p, n, n, p + n, noise(100)) for n in range(100)]) for p in range(first, first + 50)))
    for n in range(FILES):
        await c.execute("INSERT INTO heavy.files (id, v) VALUES (?, ?)", n, noise(1 << 20))


async def create_vectors(c: Connection) -> None:
    await c.query(f"CREATE TABLE heavy.vectors (id int PRIMARY KEY, v vector<float, {DIMENSIONS}>)")
    await c.query("CREATE INDEX ON heavy.vectors (v) USING 'sai'")
    insert = "INSERT INTO heavy.vectors (id, v) VALUES (?, ?)"
    for first in range(0, VECTORS, 500):
        await asyncio.gather(*(c.execute(insert, n, vector()) for n in range(first, first + 500)))


async def create_role(c: Connection, role: str, keyspace: str) -> None:
    await c.query(f"CREATE ROLE {role} WITH PASSWORD = '{PASSWORD}' AND LOGIN = true")
    await c.query(f"GRANT ALL ON KEYSPACE {keyspace} TO {role}")
    if role in SHARES:
        await c.query(f"CREATE SERVICE LEVEL {role} WITH shares = {SHARES[role]}")
        await c.query(f"ATTACH SERVICE LEVEL {role} TO {role}")
    # Only the first login hashes the password.
    await (await Login(c.login.host, role).connect()).close()
