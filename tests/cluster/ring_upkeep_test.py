"""What the ring of real nodes does by itself, while a client writes at QUORUM."""
import json
import os
import re
import time

import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement
from doctor.operated_cluster import OperatedCluster
from harness import Load, eventually

pytestmark = pytest.mark.long
ROWS = 30_000


@pytest.fixture(scope="class")
def cluster():
    with OperatedCluster() as cluster:
        yield cluster


def members(cluster):
    return {node["address"].split(":")[0]: node for node in json.loads(cluster.tool("status", "--json"))["status"]["nodes"]}


def add(cluster, **settings):
    cluster.add(**{"balance_after": "2s", "memory": "512MiB", "shards": 1, **settings})


def fill(cluster):
    cluster.start()
    cluster.cql("CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3};"
                "CREATE TABLE k.t (k bigint PRIMARY KEY, v text)")
    cluster.load("k, v", (f"{key},{os.urandom(200).hex()}" for key in range(ROWS)))


class Writes(Load):
    """When it ends, all replicas together have every row that was loaded or acknowledged."""

    def __init__(self, cluster):
        self.session, self.first = cluster.session(), time.time_ns()
        insert = self.session.prepare("INSERT INTO k.t (k, v) VALUES (?, ?)")
        insert.consistency_level = ConsistencyLevel.QUORUM
        super().__init__({"write": lambda number: self.session.execute(insert, [self.first + number, os.urandom(200).hex()])}, 0.005)

    def check(self):
        self.stop()
        self.assert_no_failure()
        keys = {row.k for row in self.session.execute(SimpleStatement("SELECT k FROM k.t", consistency_level=ConsistencyLevel.ALL))}
        assert keys >= {*range(ROWS), *(self.first + number for number in self.acknowledged("write"))}


def compacted_bytes(cluster):
    sizes = {}
    for node in cluster.running():
        cluster.tool("flush", "k", on=node)
        cluster.tool("nodetool", "-h", node.address, "cleanup", "k")
        cluster.tool("compact", "k.t", on=node)
        sizes[node.address] = sum(path.stat().st_size for path in node.data.glob("tables/**/*.sst"))
    return sizes


def stored_rows(cluster):
    """The estimate of partitions is exact for a compacted table."""
    stats = (cluster.tool("nodetool", "-h", address, "tablestats", "k.t") for address in compacted_bytes(cluster))
    return sum(int(re.findall(r"Number of partitions \(estimate\): (\d+)", text)[0]) for text in stats)


def expect_shares(cluster, weights):
    """A weight of 0 stands for a node that has left."""
    wanted = {address: weight / sum(weights) for address, weight in zip(cluster.addresses, weights, strict=True) if weight}

    def worst(shares):
        return max(abs(shares[address] / sum(shares.values()) / share - 1) for address, share in wanted.items())
    time.sleep(5)  # Rebalancing begins after two seconds, if it is needed.
    cluster.tool("tasks", "--wait")
    off = worst(compacted_bytes(cluster))
    print(f"weights {[each for each in weights if each]}: the bytes of a node are at most {off:.1%} off its share", flush=True)
    assert off <= 0.1


@pytest.mark.story
class TestWeights:
    """Six nodes with the weights 1, 1, 1, 2, 2, 2 hold their shares of the bytes."""

    def test_six_nodes_hold_their_shares(self, cluster):
        for weight in 1, 1, 1, 2, 2, 2:
            add(cluster, weight=weight)
        fill(cluster)
        expect_shares(cluster, [1, 1, 1, 2, 2, 2])

    def test_they_do_after_a_join_and_a_decommission(self, cluster):
        with Writes(cluster) as writes:
            add(cluster, weight=2)
            cluster.start()
            expect_shares(cluster, [1, 1, 1, 2, 2, 2, 2])
            leaving = cluster.nodes[3]
            cluster.tool("decommission", leaving.address)
            assert leaving.wait() == 0
            expect_shares(cluster, [1, 1, 1, 0, 2, 2, 2])
            writes.check()


@pytest.mark.story
class TestUnattended:
    """One of five nodes is killed, and no command follows."""

    def test_a_dead_node_is_removed_and_refused(self, cluster):
        for _ in range(5):
            add(cluster, balance_after=0, repair_interval=0)
        fill(cluster)
        cluster.tool("settings", "set", "remove_dead_after=20s", "--cluster")
        dead = cluster.nodes[4]
        with Writes(cluster) as writes:
            dead.kill()
            killed = time.monotonic()
            cluster.reported("removal_due", "notice", dead.address)
            eventually(lambda: members(cluster), lambda nodes: dead.address not in nodes)
            print(f"the node was removed {time.monotonic() - killed:.0f} s after its death, with remove_dead_after: 20s", flush=True)
            writes.stop()
            # A read at ALL would repair what is missing, so the replicas are counted first.
            eventually(lambda: stored_rows(cluster), lambda rows: rows == 3 * (ROWS + len(writes.acknowledged("write"))))
            writes.check()
        assert "is removed unattended" in cluster.tool("tasks", "--wait")
        dead.start()
        dead.wait()
        assert "has left the cluster" in dead.log() and dead.address not in members(cluster)

    def test_the_doctor_says_why_a_node_stays(self, cluster):
        cluster.cql("CREATE KEYSPACE single WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        cluster.tool("settings", "set", "remove_dead_after=10s", "--cluster")
        cluster.nodes[3].kill()
        assert "keyspace single have no quorum" in cluster.reported("removal_blocked")["evidence"]
        eventually(lambda: "".join(node.log() for node in cluster.nodes), lambda log: "is dead, but is not removed" in log)
        assert len(members(cluster)) == 4


def test_one_rack_becomes_three(cluster):
    """This is the way that the guide describes."""
    for _ in range(4):
        add(cluster, rack="rack1", balance_after=0)
    fill(cluster)
    assert "owns 100%" in cluster.tool("plan", "join", "--nodes", 2, "--rack", "rack2", "--rack", "rack3")
    with Writes(cluster) as writes:
        for rack in "rack2", "rack3":
            add(cluster, rack=rack, balance_after=0)
        cluster.start()
        cluster.paste(cluster.reported("uneven_racks")["commands"])
        cluster.tool("tasks", "--wait")
        cluster.tool("decommission", *cluster.addresses[1:4])
        for node in cluster.nodes[1:4]:
            assert node.wait() == 0
        cluster.gone("uneven_racks")
        writes.check()
    assert sorted((node["rack"], round(node["owns"])) for node in members(cluster).values()) == [(f"rack{n}", 1) for n in (1, 2, 3)]
