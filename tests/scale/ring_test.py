"""24 real nodes start together, and go through a rolling restart, a join and a decommission under a stock driver's load.

The first node has 32 shards, and the others have two.
"""
import itertools
import statistics
import time

import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement
from harness import Load
from scale.measured import MeasuredCluster

pytestmark = [pytest.mark.long, pytest.mark.story]
NODES = 24
FILLED_ROWS = 400_000


@pytest.fixture(scope="module")
def cluster():
    began = time.monotonic()
    with MeasuredCluster(shards=2, memory="256MiB") as cluster:
        cluster.add(shards=32, memory="1GiB")
        cluster.start(NODES - 1)
        print(f"{NODES} nodes were up after {time.monotonic() - began:.0f} s", flush=True)
        yield cluster


class Clients(Load):
    """Four clients write new rows, and read earlier ones back."""

    def __init__(self, session):
        session.execute("CREATE TABLE tholos_bench.load (k int PRIMARY KEY, v int)", timeout=60)
        self.insert = session.prepare("INSERT INTO tholos_bench.load (k, v) VALUES (?, ?)")
        self.select = session.prepare("SELECT v FROM tholos_bench.load WHERE k = ?")
        self.insert.consistency_level = self.select.consistency_level = ConsistencyLevel.QUORUM
        self.session, self.keys, self.written = session, itertools.count(), []
        super().__init__({f"client {number}": self.write_and_read for number in range(4)}, 0.005)

    def write_and_read(self, _):
        key = next(self.keys)
        self.session.execute(self.insert, (key, -key))
        self.written.append(key)
        earlier = self.written[len(self.written) // 2]
        assert self.session.execute(self.select, (earlier,)).one() == (-earlier,), f"row {earlier} is missing"


def test_the_ring_formed_in_one_change(cluster):
    begun = [line for node in cluster.nodes for line in node.log().splitlines() if line.endswith(": begins")]
    assert len(begun) == 1, begun


def test_the_shards_share_the_writes(cluster):
    before = cluster.series("storage_writes_total")
    cluster.fill(FILLED_ROWS, "--value-bytes", 8, "--in-flight", 1024)
    writes = [now - then for now, then in zip(cluster.series("storage_writes_total"), before, strict=True)]
    busiest = max(writes) / statistics.mean(writes)
    print(f"the busiest of {len(writes)} shards has {busiest:.2f} times the mean of {statistics.mean(writes):.0f} writes")
    assert busiest <= 1.15


def test_no_request_fails_and_no_row_is_lost(cluster):
    session = cluster.session()
    with Clients(session) as clients:
        for node in cluster.nodes:
            node.stop()
            cluster.start()
        cluster.start(1)
        leaving = cluster.nodes[6]
        cluster.tool("decommission", leaving.address)
        assert leaving.wait() == 0
    print(f"{2 * len(clients.written):,} requests")
    clients.assert_no_failure()

    def select(what):
        return session.execute(SimpleStatement(f"SELECT {what}", consistency_level=ConsistencyLevel.QUORUM), timeout=120)
    assert {key for key, in select("k FROM tholos_bench.load")} == set(clients.written)
    assert select("count(*) FROM tholos_bench.rows").one()[0] == FILLED_ROWS
