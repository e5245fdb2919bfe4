"""A burst of large values through every kind of request keeps a node within the container that its `memory` is meant for.

Each burst is in the node's sockets before it reads any of it, and follows small requests of the same statement, so
that the node expects small answers. A request may be refused as overloaded or time out, but some must succeed.
"""
import contextlib
import os
import socket
import struct
import threading
from pathlib import Path

import grpc
import pytest
from cassandra.query import ConsistencyLevel as Level
from harness import Cluster

MEMORY_MIB = 256
CONTAINER_MIB = MEMORY_MIB * 4 // 3  # A container of this size gets that `memory` by default.
KEYS = 100
VALUE = os.urandom(2_000_000)
ROW = "p = :p AND c = 0"

# The name, the statement and its level.
BURSTS = [
    ("point read", f"SELECT n FROM t WHERE {ROW}", Level.ONE),
    ("point read of the value", f"SELECT v FROM t WHERE {ROW}", Level.ONE),
    ("quorum read", f"SELECT n FROM t WHERE {ROW}", Level.QUORUM),
    ("slice", "SELECT n FROM t WHERE p = :p", Level.ONE),
    ("IN", "SELECT n FROM t WHERE p IN (:p, -1, -2)", Level.ONE),
    ("range", "SELECT n FROM t WHERE token(p) >= token(:p) LIMIT 1", Level.ONE),
    ("page of several reads", "SELECT v FROM t WHERE p IN (:p, :q)", Level.ONE),
    ("aggregate", "SELECT count(*) FROM t WHERE token(p) = token(:p)", Level.ONE),
    ("filter", "SELECT v FROM t WHERE token(p) = token(:p) AND n = 0 ALLOW FILTERING", Level.ONE),
    ("index", "SELECT n FROM t WHERE tag = :p", Level.ONE),
    ("serial read", f"SELECT n FROM t WHERE {ROW}", Level.SERIAL),
    ("failed condition", f"UPDATE t SET n = 1 WHERE {ROW} IF n = 7", Level.QUORUM),
    ("existing row", "INSERT INTO t (p, c) VALUES (:p, 0) IF NOT EXISTS", Level.QUORUM),
    ("static condition", "UPDATE t SET s = 1 WHERE p = :p IF s = 7", Level.QUORUM),
    ("list operation", f"UPDATE t SET l = l - [1] WHERE {ROW}", Level.ONE),
    ("write", "INSERT INTO w (p, v) VALUES (:p, :v)", Level.QUORUM),
    ("batch", "BEGIN BATCH INSERT INTO w (p, v) VALUES (:p, :v); DELETE n FROM w WHERE p = :p; APPLY BATCH", Level.QUORUM),
    ("conditional write", "UPDATE w SET v = :v WHERE p = :p IF n = null", Level.ALL),
]


def connect(cluster, version=4):
    return cluster.connect(profile={"request_timeout": 60}, schema_metadata_enabled=False, protocol_version=version, compression=False)


def start(cluster):
    cluster.start(2, memory=f"{MEMORY_MIB}MiB", balance_after=0)
    return connect(cluster)


@contextlib.contextmanager
def within_the_container(nodes):
    for node in nodes:
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # This resets the peak.
    yield
    peaks = [int(node.memory_mib("VmHWM")) for node in nodes]
    print(f"peaks: {peaks} MiB")
    assert max(peaks) <= CONTAINER_MIB


def evict_from_page_cache(nodes):
    for node in nodes:
        for path in node.data.glob("tables/k.t-*/*.sst"):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def fill(cluster, session):
    session.execute("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
    session.set_keyspace("k")
    session.execute("CREATE TABLE t (p int, c int, n int, tag int, v blob, l list<int>, s int STATIC, PRIMARY KEY (p, c))")
    session.execute("CREATE INDEX ON t (tag)")
    session.execute("CREATE TABLE w (p int PRIMARY KEY, n int, v blob)")
    insert = session.prepare("INSERT INTO t (p, c, n, tag, v) VALUES (?, 0, 0, ?, ?)")
    insert.consistency_level = Level.ALL
    for p in range(KEYS):
        session.execute(insert, (p, p, VALUE))
    for node in cluster.nodes:
        cluster.tool("flush", on=node)


def frame(stream, opcode, body):
    return struct.pack(">BBHBI", 4, 0, stream, opcode, len(body)) + body


def sized(prefix, value):
    return struct.pack(prefix, len(value)) + value


def succeeds(answers):
    """Reads one answer, which is a result, OVERLOADED or a timeout."""
    _, _, _, opcode, length = struct.unpack(">BBHBI", answers.read(9))
    body = answers.read(length)
    assert opcode != 0 or int.from_bytes(body[:4], "big") in (0x1001, 0x1100, 0x1200), body
    return opcode != 0


def pause(node):
    node.pause()
    threading.Timer(2, node.resume).start()


def burst(nodes, session, text, level, keys=None, pauses_peer=False):
    """Returns how many requests succeeded. Without `keys`, half of them name one partition, and the others one each.

    This speaks the protocol itself, because the driver refuses what it cannot send at once.
    """
    statement = session.prepare(text)
    evict_from_page_cache(nodes)

    def execute(stream, p, value):
        values = [value if column.name == "v" else struct.pack(">i", p + (column.name == "q")) for column in statement.column_metadata]
        return frame(stream, 10, sized(">H", statement.query_id) + struct.pack(">HBH", level, 1, len(values))
                     + b"".join(sized(">I", each) for each in values))

    keys = keys or [p for key in range(KEYS // 4 if ":v" in text else KEYS) for p in (key, 0)]
    with socket.create_connection((nodes[0].address, 9042), timeout=60) as connection, connection.makefile("rb") as answers:
        startup = frame(0, 1, struct.pack(">H", 1) + sized(">H", b"CQL_VERSION") + sized(">H", b"3.0.0"))
        for request in [startup] + [execute(0, -5, b"")] * 60:
            connection.sendall(request)
            succeeds(answers)

        def send():
            for stream, p in enumerate(keys):
                connection.sendall(execute(stream, p, VALUE))

        if pauses_peer:
            pause(nodes[1])
        nodes[0].pause()
        sender = threading.Thread(target=send, daemon=True)
        sender.start()
        sender.join(0.1)
        nodes[0].resume()
        return sum(succeeds(answers) for _ in keys)


def grpc_burst(nodes, text, count):
    """Returns how many calls succeeded. The second node pauses."""
    query = text.encode()
    assert 1 << 7 <= len(query) < 1 << 14
    request = bytes([0x0A, len(query) & 0x7F | 0x80, len(query) >> 7]) + query  # ExecuteRequest.query
    with grpc.insecure_channel(f"{nodes[0].address}:9043") as channel:
        execute = channel.unary_unary("/tholos.v1.Tholos/Execute")
        execute(request, timeout=60)
        pause(nodes[1])
        codes = [call.code() for call in [execute.future(request, timeout=60) for _ in range(count)]]
    assert set(codes) <= {grpc.StatusCode.OK, grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.DEADLINE_EXCEEDED}, set(codes)
    return codes.count(grpc.StatusCode.OK)


def paused_replica(nodes, session, way):
    """Each statement gets large rows from its coordinator. A later read needs the other node, which pauses."""
    session.execute("CREATE KEYSPACE single WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    session.execute("CREATE TABLE single.t (p int PRIMARY KEY, tag int, v blob)")
    session.cluster.refresh_keyspace_metadata("single")
    owners = {p: session.cluster.metadata.get_replicas("single", struct.pack(">i", p))[0].address for p in range(2000)}
    near = [p for p, owner in owners.items() if owner == nodes[0].address][:300]  # These do not fit into one batch of reads.
    keys = [*near, max(p for p, owner in owners.items() if owner == nodes[1].address)]
    text = f"SELECT v FROM single.t WHERE p IN (:p, {', '.join(map(str, keys[1:]))})"
    values = [VALUE]
    if way == "a view":
        session.execute("CREATE MATERIALIZED VIEW single.by_tag AS SELECT * FROM single.t WHERE tag IS NOT NULL AND p IS NOT NULL "
                        "PRIMARY KEY (tag, p)")
        text = "SELECT v FROM single.by_tag WHERE tag = :p"
        values = [VALUE[:3000]] * len(keys)
    insert = session.prepare("INSERT INTO single.t (p, tag, v) VALUES (?, ?, ?)")
    for p, value in zip(keys, values, strict=False):
        session.execute(insert, (p, near[0], value))
    if way == "gRPC":
        return grpc_burst(nodes, text.replace(":p", str(near[0])), 3 * KEYS)
    return burst(nodes, session, text, Level.ONE, keys=near[:1] * 6 * KEYS, pauses_peer=True)


class TestFilledNodes:
    @pytest.fixture(scope="class")
    @staticmethod
    def filled():
        with Cluster() as cluster:
            session = start(cluster)
            fill(cluster, session)
            yield cluster, session

    @pytest.mark.parametrize("version", [4, 5])
    def test_largest_value(self, filled, version):
        """These exceed a shard's budget. They fit only while the memtables and caches are not full, so they come first."""
        cluster, _ = filled
        with within_the_container(cluster.nodes):
            session = connect(cluster, version)
            for key, size, condition in ((1000 + version, (16 << 20) - 1024, ""), (2000 + version, 8 << 20, " IF NOT EXISTS")):
                value = os.urandom(size)
                insert = session.prepare("INSERT INTO k.w (p, v) VALUES (?, ?)" + condition)
                insert.consistency_level = Level.QUORUM
                session.execute(insert, (key, value))
                assert session.execute(f"SELECT v FROM k.w WHERE p = {key}").one().v == value
            session.execute("TRUNCATE k.w")  # Compacting such rows takes memory outside the budgets of requests.
            session.cluster.shutdown()

    @pytest.mark.parametrize(("text", "level"), [pytest.param(text, level, id=name) for name, text, level in BURSTS])
    def test_burst(self, filled, text, level):
        cluster, session = filled
        with within_the_container(cluster.nodes):
            assert burst(cluster.nodes, session, text, level) > 0


@pytest.mark.parametrize("way", ["a table", "a view", "gRPC"])
def test_paused_replica(cluster, way):
    """New nodes keep the earlier bursts from deciding how many of these statements start at once."""
    session = start(cluster)
    with within_the_container(cluster.nodes):
        assert paused_replica(cluster.nodes, session, way) > 0
