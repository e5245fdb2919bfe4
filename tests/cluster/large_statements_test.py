"""Small requests that build much keep a node within the container that its `memory` is meant for. They wait, and none fails."""
import contextlib
import random

import pytest
from cassandra.query import BatchStatement, BatchType
from harness import eventually
from harness.grpc_api import Client, api

MEMORY_MIB = 256
CONTAINER_MIB = MEMORY_MIB * 4 // 3


@pytest.fixture(params=[1, 2], ids=["one shard", "two shards"])
def session(cluster, request):
    (node,) = cluster.start(1, memory=f"{MEMORY_MIB}MiB", shards=request.param, request_timeout="30s")
    cluster.create_table(columns="p int, c int, v text, e vector<float, 1536>, PRIMARY KEY (p, c)")
    yield cluster.connect(schema_metadata_enabled=False, compression=False)
    assert node.memory_mib("VmHWM") <= CONTAINER_MIB


def all_at_once(cluster, session, statements):
    """They are in the node's sockets, as far as those hold them, before it reads the first."""
    sessions = [session.cluster.connect() for _ in range(8)]
    with contextlib.ExitStack() as paused:
        cluster.nodes[0].pause()
        paused.callback(cluster.nodes[0].resume)
        futures = [sessions[number % 8].execute_async(*each) for number, each in enumerate(statements)]
    return [list(future.result()) for future in futures]


def test_one_value_for_many_partitions(session):
    session.execute(session.prepare("UPDATE k.t SET v = ? WHERE c = 0 AND p IN ?"), ["x" * 100_000, range(4000)])
    assert session.execute("SELECT c FROM k.t WHERE p = 3999").one().c == 0


def test_one_value_for_many_rows(cluster, session):
    update = session.prepare("UPDATE k.t SET v = ? WHERE p = ? AND c IN ?")
    all_at_once(cluster, session, [(update, ["x" * 20_000, p, range(200)]) for p in range(100)])
    assert session.execute("SELECT count(*) FROM k.t WHERE p = 99").one().count == 200


def test_batches_of_unprepared_statements(cluster, session):
    batches = [BatchStatement(BatchType.UNLOGGED) for _ in range(40)]
    for p, batch in enumerate(batches):
        for c in range(3000):
            batch.add(f"INSERT INTO k.t (p, c, v) VALUES ({p}, {c}, '')")
    all_at_once(cluster, session, [(batch,) for batch in batches])
    assert session.execute("SELECT count(*) FROM k.t").one().count == 40 * 3000


def test_vector_searches(cluster, session):
    choose = random.Random(1)
    vectors = [choose.choices(range(10), k=1536) for _ in range(1200)]
    session.execute("CREATE CUSTOM INDEX ON k.t (e) USING 'sai'")
    cluster.load("p, c, e", (f'{p},0,"{vector}"' for p, vector in enumerate(vectors)))
    searches = [(f"SELECT p FROM k.t ORDER BY e ANN OF {vector} LIMIT 800",) for vector in vectors[:100]]
    session.execute(*searches[0])
    found = all_at_once(cluster, session, searches)
    assert [rows[0].p for rows in found] == list(range(100))


def test_reads_whose_lists_multiply(cluster, session):
    session.execute("CREATE TABLE k.grid (p int, x int, y int, PRIMARY KEY (p, x, y))")
    select = session.prepare("SELECT x FROM k.grid WHERE p = 0 AND x IN ? AND y IN ?")
    assert all_at_once(cluster, session, [(select, [range(200), range(200)])] * 100) == [[]] * 100


def test_executions_that_find_no_plan_share_one(cluster, session):
    select = session.prepare(f"SELECT c FROM k.t WHERE p = ? AND c IN {tuple(range(10_000))}")
    session.execute("CREATE TABLE k.other (p int PRIMARY KEY)")
    before = cluster.nodes[0].metric("tholos_cql_analyses_total")
    session.cluster.connect()
    of_connecting = cluster.nodes[0].metric("tholos_cql_analyses_total") - before
    assert all_at_once(cluster, session, [(select, [p]) for p in range(100)]) == [[]] * 100
    assert cluster.nodes[0].metric("tholos_cql_analyses_total") - before <= 9 * of_connecting + 20


def test_a_stream_holds_no_memory_while_its_client_waits(cluster, session):
    session.execute(session.prepare("UPDATE k.t SET v = ? WHERE p = 0 AND c IN ?"), ["x" * 1000, range(3000)])
    keys = api.Value(list=api.Values(values=[api.Value(int=c) for c in range(10_000)]))
    with Client(cluster.nodes[0].address) as client:
        pages = client.query("SELECT c, v FROM k.t WHERE p = 0 AND c IN ?", values=[keys], page_size=500)
        rows = list(next(pages).rows.rows)
        eventually(lambda: cluster.nodes[0].metric("tholos_cql_statement_memory_bytes") == 0)
        rows += [row for page in pages for row in page.rows.rows]
    assert [row.values[0].int for row in rows] == list(range(3000))
