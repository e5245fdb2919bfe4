"""Prepared writes and their batches do what the general write path does, on a real node with two shards.

The reference is the same statement with a custom payload, which keeps it off the short path (cql/point_writes.h).
THOLOS_SEED selects other histories.
"""
import random

import pytest
from cassandra import InvalidRequest, Unauthorized, Unavailable
from cassandra.cluster import NoHostAvailable
from cassandra.query import UNSET_VALUE, BatchStatement, BatchType, ConsistencyLevel
from cluster.one_node import refused
from harness import SEED, eventually

pytestmark = pytest.mark.product
SHORT = "tholos_native_point_writes_total"
GENERAL = {"path": b"general"}


@pytest.fixture(scope="module", params=[4, 5], ids="v{}".format)
def version(request):
    return request.param


def outcome(session, statement, values, payload=None):
    try:
        return session.execute(statement, values, custom_payload=payload).response_future.warnings
    except InvalidRequest as error:
        return str(error).replace("general", "short")


def test_random_histories(server, session):
    generator = random.Random(SEED + session.cluster.protocol_version)
    for name in ("short", "general"):
        session.execute(f"CREATE TABLE t.{name} (a int, b text, c int, v text, s frozen<set<int>>, PRIMARY KEY ((a, b), c))")
        session.execute(f"CREATE TABLE t.{name}_counts (a int PRIMARY KEY, n counter, m counter)")
    absent = [None, UNSET_VALUE]
    choices = {"a": range(6), "b": ["b", ""], "c": [0, 1] * 8 + absent, "v": ["", "v", "w" * 500, *absent],
               "s": [[], [2, 1, 2], *absent], "n": [1, -7, 1 << 40, *absent], "l": [0, 9999, -1, *absent],
               "t": [5, 200, *absent]}
    row = "WHERE a = ? AND b = ? AND c = ?"
    writes = [(session.prepare(text.format("short")), session.prepare(text.format("general")), markers) for text, markers in (
        ("INSERT INTO t.{} (a, b, c, v, s) VALUES (?, ?, ?, ?, ?) USING TTL ?", "abcvsl"),
        ("UPDATE t.{} USING TIMESTAMP ? SET v = ? " + row, "tvabc"), ("UPDATE t.{} SET s = ?, v = 'u' " + row, "sabc"),
        ("DELETE v FROM t.{} " + row, "abc"), ("DELETE FROM t.{} " + row, "abc"),
        ("UPDATE t.{}_counts SET n = n + ?, m = m - ? WHERE a = ?", "nna"))]

    def contents(name):
        rows = session.execute(f"SELECT a, b, c, v, s, writetime(v), ttl(v) FROM t.{name}")
        return [(*row[:-1], row[-1] is None) for row in rows], list(session.execute(f"SELECT * FROM t.{name}_counts"))

    before, clock = server.node.metric(SHORT), session.cluster.timestamp_generator
    for step in range(300):
        short, general, markers = generator.choice(writes)
        values = [generator.choice(choices[marker]) for marker in markers]
        session.cluster.timestamp_generator = lambda step=step: step + 1
        assert outcome(session, short, values) == outcome(session, general, values, GENERAL), (SEED, step)
        assert contents("short") == contents("general"), (SEED, step, short.query_string, values)
    session.cluster.timestamp_generator = clock
    assert all(contents("short"))
    assert 150 < server.node.metric(SHORT) - before < 300


def test_collections_and_batches(server, session):
    generator = random.Random(SEED + session.cluster.protocol_version)
    session.execute("CREATE TYPE t.place (x int, tags frozen<set<int>>)")
    for name in ("short", "general"):
        session.execute(f"CREATE TABLE t.{name}_rich (a int, c int, fixed text STATIC, v text, s set<int>, m map<text, int>, "
                        "l list<int>, u place, PRIMARY KEY (a, c)) WITH CLUSTERING ORDER BY (c DESC)")
    absent = [None, UNSET_VALUE]
    choices = {"a": range(3), "c": [*range(4)] * 9 + absent, "v": ["", "v", "w" * 3000, *absent], "i": [1, 2, 3, None],
               "s": [[], [3, 1, 3], [*range(70)], *absent], "m": [{}, {"b": 1, "a": 2}, *absent], "l": [[], [2, 1], *absent],
               "u": [(1, [2, 1]), (None, None), *absent], "k": ["a", "", *absent], "t": [0, 9999]}
    row = "WHERE a = ? AND c = ?"
    writes = [({name: session.prepare(text.replace("#", f"t.{name}_rich")) for name in ("short", "general")}, markers)
              for text, markers in (
        ("INSERT INTO # (a, c, fixed, v, s, m, l, u) VALUES (?, ?, ?, ?, ?, ?, ?, ?) USING TTL ?", "acvvsmlut"),
        ("UPDATE # SET s = s + ?, m[?] = ?, l = l + ? " + row, "skilac"), ("UPDATE # SET s = s - ?, s = s + {?}, u.x = ? " + row, "siiac"),
        ("UPDATE # SET l = ? + l, m = m + ?, v = ? " + row, "lmvac"), ("UPDATE # SET fixed = ? WHERE a = ?", "va"),
        ("UPDATE # SET v = ? WHERE a = ? AND c IN (?, 1)", "vac"), ("DELETE m[?], u.tags, s FROM # " + row, "kac"),
        ("DELETE FROM # WHERE a = ? AND c > ? AND c < 3", "ac"), ("DELETE FROM # WHERE a = ? AND c = ?", "ac"))]

    def contents(name):
        return list(session.execute(f"SELECT a, c, fixed, v, s, m, l, u, writetime(v) FROM t.{name}_rich"))

    def request(name, chosen, kind):
        if len(chosen) == 1:
            return chosen[0][0][name], chosen[0][1]
        batch = BatchStatement(kind)
        for statements, values in chosen:
            batch.add(statements[name], values)
        return batch, None

    before, clock = server.node.metric(SHORT), session.cluster.timestamp_generator
    for step in range(200):
        chosen = [(statements, [generator.choice(choices[marker]) for marker in markers])
                  for statements, markers in generator.choices(writes, k=generator.choice([1, 1, 2, 6]))]
        kind = generator.choice([BatchType.LOGGED, BatchType.UNLOGGED])
        session.cluster.timestamp_generator = lambda step=step: 2 * step + 2
        general = str(outcome(session, *request("general", chosen, kind), GENERAL)).replace("general", "short")
        assert str(outcome(session, *request("short", chosen, kind))) == general, (SEED, step)
        assert contents("short") == contents("general"), (SEED, step, chosen)
    session.cluster.timestamp_generator = clock
    assert 100 < server.node.metric(SHORT) - before < 200


def test_heavy_rows_reach_every_reader(session):
    session.execute("CREATE TABLE t.heavy (k int, c int, n int, s set<int>, all set<int> STATIC, PRIMARY KEY (k, c))")
    add = session.prepare("UPDATE t.heavy SET s = s + ?, all = all + ?, n = ? WHERE k = 0 AND c = 0")
    session.execute(add, (range(500), range(500), 0))
    for n in range(500, 520):
        session.execute(add, ([n], [n], n))
    for where in ("", "WHERE k = 0", "WHERE k = 0 AND c = 0"):
        assert [(n, list(s), list(static)) for n, s, static in session.execute(f"SELECT n, s, all FROM t.heavy {where}")] == [
            (519, [*range(520)], [*range(520)])]
    assert session.execute("SELECT sum(n), count(s) FROM t.heavy").one() == (519, 1)


def test_changes_reach_the_next_write(server, session):
    session.execute("CREATE TABLE t.one (k int PRIMARY KEY, v int)")
    session.execute("CREATE ROLE IF NOT EXISTS writer WITH PASSWORD = 'secret' AND LOGIN = true")
    session.execute("GRANT MODIFY ON t.one TO writer")
    writer = server.login(session.cluster.protocol_version, "writer")
    write = writer.prepare("INSERT INTO t.one (k, v) VALUES (1, ?)")
    for change, expires in (("TRUNCATE t.one", False), ("ALTER TABLE t.one WITH default_time_to_live = 999", True)):
        writer.execute(write, (0,))
        session.execute(change)
        writer.execute(write, (1,))
        assert [(v, bool(ttl)) for v, ttl in session.execute("SELECT v, ttl(v) FROM t.one")] == [(1, expires)]
    session.execute("REVOKE MODIFY ON t.one FROM writer")
    eventually(lambda: refused(Unauthorized, writer, write, (2,)), seconds=20)
    writer.cluster.shutdown()


def test_warnings_and_errors_arrive(session):
    session.execute("CREATE TABLE t.lists (k int PRIMARY KEY, v frozen<list<tinyint>>)")
    write = session.prepare("INSERT INTO t.lists (k, v) VALUES (?, ?)")
    assert "elements" in outcome(session, write, (1, [0] * 12_000))[0]
    assert not outcome(session, write, (1, [0]))
    write.consistency_level = ConsistencyLevel.TWO
    assert refused((Unavailable, NoHostAvailable), session, write, (2, []))
    assert list(session.execute("SELECT * FROM t.lists")) == [(1, [0])]


def test_conditions_run_on_the_shard_of_their_partition(server, session):
    session.execute("CREATE TABLE t.claims (a int, b int, v int, PRIMARY KEY ((a, b)))")
    claim = session.prepare("INSERT INTO t.claims (v, b, a) VALUES (?, ?, ?) IF NOT EXISTS")

    def inserts():
        return [server.node.metric(f'tholos_cql_statements_total{{kind="insert",shard="{shard}"') for shard in (0, 1)]

    before = inserts()
    for key in range(16):
        rows = [future.result().one() for future in [session.execute_async(claim, (v, key, 1)) for v in range(4)]]
        (winner,) = (v for v, row in enumerate(rows) if row[0])
        assert rows.count((False, 1, key, winner)) == 3, rows
    low = sum((token << 10) % 2**64 < 2**63 for (token,) in session.execute("SELECT token(a, b) FROM t.claims"))
    assert inserts() == [before[0] + 4 * low, before[1] + 4 * (16 - low)]
