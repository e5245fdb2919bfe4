"""One session of the unmodified driver, which writes and reads all the time, follows every change of the ring.

The nodes are its own, beside those of the other scenarios.
"""
import os
import subprocess
import sys
import tempfile
import threading
import time

from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import DCAwareRoundRobinPolicy, TokenAwarePolicy

BIN = os.environ["THOLOS_BIN"]
KEYS = 12


def address(node):
    return f"127.9.48.{node}"


def tholos(*arguments):
    return subprocess.run([f"{BIN}/tholos", "--host", address(1), *arguments], check=True, timeout=120,
                          capture_output=True, text=True).stdout


class Nodes:
    def __init__(self, directory):
        self.directory, self.processes = directory, {}

    def start(self, node, *arguments):
        self.processes[node] = subprocess.Popen(
            [f"{BIN}/tholosd", "--data", f"{self.directory}/{node}", "--listen", address(node), "--shards", "1",
             "--seeds", ",".join(address(seed) for seed in (1, 2, 3)), "--set", "balance_after=0", *arguments],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def kill(self, node):
        process = self.processes.pop(node)
        process.kill()
        process.wait()


class Load(threading.Thread):
    """Reads each row back that it writes, and notes who coordinated."""

    def __init__(self, session):
        super().__init__(daemon=True)
        self.session, self.failures, self.coordinators, self.stopped = session, [], set(), False
        self.write = session.prepare("INSERT INTO follows.t (k, v) VALUES (?, ?)")
        self.read = session.prepare("SELECT v FROM follows.t WHERE k = ?")
        self.write.is_idempotent = self.read.is_idempotent = True

    def run(self):
        key = 0
        while not self.stopped:
            key += 1
            try:
                self.session.execute(self.write, (key, -key))
                rows = self.session.execute(self.read, (key,))
                assert [row.v for row in rows] == [-key], f"row {key} is not there"
                self.coordinators.add(rows.response_future.coordinator_host.address)
            except Exception as error:
                self.failures.append(repr(error))
            time.sleep(0.005)


def disagreement(cluster, load, members):
    """Returns what the driver does not know yet, or None."""
    expected = {address(node) for node in members}
    owners = {host.address for host in cluster.metadata.token_map.token_to_host_owner.values()}
    if owners != expected:
        return f"its ring has {sorted(owners)}"
    if not expected <= load.coordinators:
        return f"it asks only {sorted(load.coordinators)}"
    for key in range(KEYS):
        known = sorted(host.address for host in cluster.metadata.get_replicas("follows", key.to_bytes(4, "big")))
        real = sorted(tholos("nodetool", "getendpoints", "follows", "t", str(key)).split())
        if known != real:
            return f"it looks for key {key} at {known}, which is at {real}"
    return None


def follow(nodes):
    for node in (1, 2, 3):
        nodes.start(node)
    tholos("status", "--wait-up", "3")
    profile = ExecutionProfile(TokenAwarePolicy(DCAwareRoundRobinPolicy(), shuffle_replicas=True),
                               consistency_level=ConsistencyLevel.QUORUM)
    cluster = Cluster([address(1)], execution_profiles={EXEC_PROFILE_DEFAULT: profile})
    session = cluster.connect()
    session.execute("CREATE KEYSPACE follows WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    session.execute("CREATE TABLE follows.t (k int PRIMARY KEY, v int)")
    load = Load(session)
    load.start()

    def join():
        nodes.start(4)
        tholos("status", "--wait-up", "4")

    def move():
        tholos("move", address(4), "--tokens", ",".join(map(str, range(1, 17))))
        tholos("tasks", "--wait")
        # This driver ignores MOVED_NODE of a node that is up, so it has to be asked to look.
        cluster.refresh_nodes(force_token_rebuild=True)

    def replace():
        nodes.kill(3)
        nodes.start(5, "--replace", address(3))

    changes = [
        ("node_joins", join, (1, 2, 3, 4)),
        ("node_moves", move, (1, 2, 3, 4)),
        ("node_is_replaced", replace, (1, 2, 4, 5)),
        ("node_leaves", lambda: tholos("decommission", address(2)), (1, 4, 5)),
    ]
    for name, change, members in changes:
        change()
        tholos("tasks", "--wait")
        load.coordinators = set()
        give_up = time.monotonic() + 90
        while (why := disagreement(cluster, load, members)) and time.monotonic() < give_up:
            time.sleep(0.5)
        if why or load.failures:
            print(f"not ok {name}: {why or load.failures[0]}", flush=True)
            return False
        print(f"ok {name}", flush=True)
    load.stopped = True
    load.join()
    cluster.shutdown()
    return True


def main():
    with tempfile.TemporaryDirectory() as directory:
        nodes = Nodes(directory)
        try:
            return 0 if follow(nodes) else 1
        finally:
            for node in list(nodes.processes):
                nodes.kill(node)


if __name__ == "__main__":
    sys.exit(main())
