"""Prepared reads of one row answer as the general read path does, on a real node with two shards.

The reference is the same statement with PER PARTITION LIMIT, which keeps it off the short path
(cql/statements/point_read.h). THOLOS_SEED selects other histories.
"""
import random
from decimal import Decimal

import pytest
from cassandra import InvalidRequest, Unauthorized, Unavailable
from cassandra.cluster import NoHostAvailable
from cassandra.protocol import SyntaxException
from cassandra.query import ConsistencyLevel
from cluster.one_node import refused
from harness import SEED, eventually

pytestmark = pytest.mark.product
SHORT = "tholos_native_answered_at_once_total"


@pytest.fixture(scope="module", params=[4, 5], ids="v{}".format)
def version(request):
    return request.param


def test_random_histories(server, session):
    generator = random.Random(SEED + session.cluster.protocol_version)
    session.execute("CREATE TABLE t.wide (a int, b text, c decimal, d int, s int STATIC, v text, m map<int, int>, "
                    "PRIMARY KEY ((a, b), c, d)) WITH CLUSTERING ORDER BY (c DESC, d ASC)")
    session.execute("CREATE TABLE t.counts (a int PRIMARY KEY, n counter)")
    row = "a = ? AND b = ? AND c = ? AND d = ?"
    reads = [(session.prepare(text), session.prepare(text + " PER PARTITION LIMIT 9"), width) for text, width in (
        (f"SELECT * FROM t.wide WHERE {row}", 4), (f"SELECT m, s, c, s FROM t.wide WHERE {row}", 4),
        ("SELECT v FROM t.wide WHERE a = ? AND b = ? AND d = 1 AND c = ?", 3), ("SELECT * FROM t.counts WHERE a = ?", 1))]
    before, found = server.node.metric(SHORT), 0
    for step in range(400):
        key = (generator.randrange(6), "b", Decimal(generator.choice(("1.0", "1.00", "2"))), generator.randrange(2))
        partition = f"a = {key[0]} AND b = 'b'"
        where = f"{partition} AND c = {key[2]} AND d = {key[3]}"
        using = f"USING TIMESTAMP {step + generator.randrange(20)}"
        session.execute(generator.choice((
            f"INSERT INTO t.wide (a, b, c, d) VALUES ({key[0]}, 'b', {key[2]}, {key[3]}) {using}",
            f"UPDATE t.wide {using} SET v = 'v{step}' WHERE {where}",
            f"UPDATE t.wide {using} SET m[{step % 3}] = {step} WHERE {where}",
            f"UPDATE t.wide {using} SET m = {{7: {step}}}, v = null WHERE {where}",
            f"UPDATE t.wide {using} SET s = {step} WHERE {partition}",
            f"UPDATE t.counts SET n = n + {step} WHERE a = {key[0]}",
            generator.choice((f"DELETE FROM t.wide {using} WHERE {where}", f"DELETE FROM t.wide {using} WHERE {partition}",
                              f"DELETE FROM t.wide {using} WHERE {partition} AND c > 1",
                              f"DELETE v, m FROM t.wide {using} WHERE {where}")))))
        if step % 100 == 50:
            server.local("flush")
        if step == 300:
            session.execute("TRUNCATE t.wide")
        for short, general, width in reads:
            rows = list(session.execute(short, key[:width]))
            expected = list(session.execute(general, key[:width]))
            assert repr(rows) == repr(expected), (SEED, step, short.query_string, key, rows, expected)
            found += len(rows)
    assert found > 400, found
    # The driver has one connection, so the other reads went to the other shard.
    assert 200 < server.node.metric(SHORT) - before < 1400


def test_changes_reach_the_next_read(server, session):
    session.execute("CREATE TABLE t.one (k int PRIMARY KEY, v int)")
    session.execute("CREATE ROLE IF NOT EXISTS reader WITH PASSWORD = 'secret' AND LOGIN = true")
    session.execute("GRANT SELECT ON t.one TO reader")
    reader = server.login(session.cluster.protocol_version, "reader")
    read = reader.prepare("SELECT * FROM t.one WHERE k = ?")

    def rows():
        return [list(reader.execute(read, (k,))) for k in range(8)]

    for k in range(8):
        session.execute(f"INSERT INTO t.one (k, v) VALUES ({k}, 1)")
    assert rows() == [[(k, 1)] for k in range(8)]
    session.execute("ALTER TABLE t.one ADD w int")
    assert rows() == [[(k, 1, None)] for k in range(8)]
    for k in range(8):
        session.execute(f"INSERT INTO t.one (k, v) VALUES ({k}, 2) USING TTL 1")
    eventually(lambda: rows() == [[]] * 8, seconds=20)
    session.execute("REVOKE SELECT ON t.one FROM reader")
    eventually(lambda: all(refused(Unauthorized, reader, read, (k,)) for k in range(8)), seconds=20)
    reader.cluster.shutdown()


def test_errors_are_those_of_the_general_path(session):
    session.execute("CREATE TABLE t.names (k text PRIMARY KEY, v int)")
    read = session.prepare("SELECT v FROM t.names WHERE k = ?")
    for key in ("", None, "x" * 70_000):
        assert refused(InvalidRequest, session, read, (key,)), key
    read.consistency_level = ConsistencyLevel.TWO
    assert all(refused((Unavailable, NoHostAvailable), session, read, (str(k),)) for k in range(8))


def test_using_timeout(session):
    assert len(list(session.execute("SELECT key FROM system.local USING TIMEOUT 2000ms"))) == 1
    assert refused(InvalidRequest, session, "SELECT key FROM system.local USING TIMEOUT 1mo")
    assert refused(SyntaxException, session, "SELECT key FROM system.local USING TIMEOUT 5")
    session.execute("CREATE TABLE t.late (timeout int PRIMARY KEY)")
    with pytest.raises(Exception, match="deadline"):
        session.execute("SELECT timeout FROM t.late USING TIMEOUT 1ns")
