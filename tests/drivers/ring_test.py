"""One session of the unmodified driver, which writes and reads all the time, follows every change of the ring."""
import pytest
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, ExecutionProfile
from cassandra.cluster import Cluster as Driver
from cassandra.policies import DCAwareRoundRobinPolicy, TokenAwarePolicy
from harness import Cluster, Load, eventually

pytestmark = [pytest.mark.long, pytest.mark.story]

KEYS = 12


class Follower(Cluster):
    """The load reads back each row that it writes, and notes who coordinated."""

    def start_load(self):
        profile = ExecutionProfile(TokenAwarePolicy(DCAwareRoundRobinPolicy(), shuffle_replicas=True),
                                   consistency_level=ConsistencyLevel.QUORUM)
        # With one contact point, the driver has to discover the other nodes.
        self.driver = self.enter_context(Driver(self.addresses[:1], execution_profiles={EXEC_PROFILE_DEFAULT: profile}))
        session = self.driver.connect()
        session.execute("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        session.execute("CREATE TABLE k.t (k int PRIMARY KEY, v int)")
        write, read = session.prepare("INSERT INTO k.t (k, v) VALUES (?, ?)"), session.prepare("SELECT v FROM k.t WHERE k = ?")
        write.is_idempotent = read.is_idempotent = True
        self.coordinators = set()

        def write_and_read(key):
            session.execute(write, (key, -key))
            rows = session.execute(read, (key,))
            assert [row.v for row in rows] == [-key], f"row {key} is not there"
            self.coordinators.add(rows.response_future.coordinator_host.address)

        self.requests = self.enter_context(Load({"write and read": write_and_read}, pause_seconds=0.005))

    def assert_driver_follows(self, *members):
        expected, metadata = {self.addresses[member] for member in members}, self.driver.metadata

        def agrees():
            assert {host.address for host in metadata.token_map.token_to_host_owner.values()} == expected
            assert expected <= self.coordinators
            for key in range(KEYS):
                known = sorted(host.address for host in metadata.get_replicas("k", key.to_bytes(4, "big")))
                assert known == sorted(self.tool("nodetool", "getendpoints", "k", "t", key).split()), f"key {key}"
            return True

        self.tool("tasks", "--wait")
        self.coordinators = set()
        eventually(agrees, seconds=90, despite=AssertionError)
        self.requests.assert_no_failure()


@pytest.fixture(scope="module")
def cluster():
    with Follower(shards=1, balance_after=0) as cluster:
        cluster.start(3)
        cluster.start_load()
        yield cluster


def test_node_joins(cluster):
    cluster.start(1)
    cluster.assert_driver_follows(0, 1, 2, 3)


def test_node_moves(cluster):
    cluster.tool("move", cluster.addresses[3], "--tokens", ",".join(map(str, range(1, 17))))
    cluster.tool("tasks", "--wait")
    # This driver ignores MOVED_NODE of a node that is up, so it needs an explicit refresh.
    cluster.driver.refresh_nodes(force_token_rebuild=True)
    cluster.assert_driver_follows(0, 1, 2, 3)


def test_node_is_replaced(cluster):
    cluster.nodes[2].kill()
    cluster.add().start("--replace", cluster.addresses[2])
    cluster.assert_driver_follows(0, 1, 3, 4)


def test_node_leaves(cluster):
    cluster.tool("decommission", cluster.addresses[1])
    assert cluster.nodes[1].wait() == 0
    cluster.assert_driver_follows(0, 3, 4)
