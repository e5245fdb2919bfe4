"""A partition's rate limit is an error that drivers do not take to the other nodes."""
import struct

import pytest
from cassandra.protocol import ConfigurationException
from cluster.stated_limits import Native, Refused, Request
from harness import Cluster
from harness.grpc_api import api
from harness.stubs import Stub

WRITE, READ = "UPDATE k.t SET v = 1 WHERE k = {}", "SELECT v FROM k.t WHERE k = {}"
STATEMENTS = {
    "write": WRITE, "read": READ, "read with IN": "SELECT v FROM k.t WHERE k IN ({}, -1)", "conditional write": WRITE + " IF v != 2",
    "batch": f"BEGIN BATCH {WRITE}; DELETE FROM k.free WHERE k = 0; APPLY BATCH", "increment": "UPDATE k.n SET v = v + 1 WHERE k = {}",
    "transaction": "BEGIN TRANSACTION UPDATE k.ordered SET v = 1 WHERE k = {}; COMMIT TRANSACTION"}


@pytest.fixture(scope="module")
def cluster():
    with Cluster(shards=1) as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 1)
        limited = "WITH per_partition_rate_limit = {'max_reads_per_second': 1, 'max_writes_per_second': 1}"
        cluster.cql("".join(f"CREATE TABLE k.{name} (k int PRIMARY KEY, v {kind}) {option};" for name, kind, option in (
            ("t", "int", limited), ("ordered", "int", limited), ("n", "counter", limited), ("free", "int", ""))))
        yield cluster


@pytest.mark.parametrize(("key", "text"), list(enumerate(STATEMENTS.values())), ids=STATEMENTS)
def test_a_stock_driver_tries_one_node(cluster, key, text):
    session = cluster.stock_session()
    statement = session.prepare(text.format("?"))
    with pytest.raises(ConfigurationException, match="per_partition_rate_limit"):  # noqa: PT012
        for _ in range(100):
            request = session.execute_async(statement, [key])
            request.result()
    assert len(request.attempted_hosts) == 1


@pytest.mark.parametrize(("text", "writes"), [(READ, 0), (WRITE, 1)])
def test_a_driver_that_asks_for_it_gets_scyllas_code(cluster, text, writes):
    with Native(cluster.nodes[0], None, SCYLLA_RATE_LIMIT_ERROR="") as client:
        assert b"\0\x17SCYLLA_RATE_LIMIT_ERROR\0\1\0\x10ERROR_CODE=61440" in client.send(client.frame(5, b""))
        with pytest.raises(Refused) as refusal:  # noqa: PT012
            for _ in range(100):
                client.send(client.encode(Request(text.format(100))))
    assert (refusal.value.body[:4], refusal.value.body[-2:]) == (struct.pack(">i", 61440), bytes([writes, 1]))


def test_grpc_names_the_cause(cluster):
    with Stub(cluster.nodes[0]) as stub:
        *_, last = stub.in_session(*[{"execute": {"query": WRITE.format(101)}}] * 5)
    detail = last.error.detail
    assert (detail.kind, detail.cause, detail.write) == (api.ErrorDetail.OVERLOADED, api.ErrorDetail.RATE_LIMIT, True)
