"""Checks of the time that shards spend on a role. Roles connect to the first node, so the second is only a replica for them."""

import re
import time

from cassandra import InvalidRequest
from cassandra.cluster import Session

from workload_cluster import Cluster, eventually, fails

REPLICA = 1
BUSY, STALLS = "tholos_shard_busy_microseconds_total", "tholos_shard_stalls_total"
SCAN = "SELECT c FROM t.slow WHERE v = 0 ALLOW FILTERING USING TIMEOUT 30m"  # The replicas filter, and no row matches.


def new_scanner(cluster: Cluster, role: str) -> Session:
    """A node's metrics name only the roles that have been its clients. A later flush or compaction would add to its CPU time."""
    for command in ["flush"], ["compact", "t.slow"]:
        cluster.tool("--host", cluster.addresses[REPLICA], *command)
    session = cluster.new_role(role)
    cluster.login(role, REPLICA).cluster.shutdown()
    return session


def replica_busy_at_rest(cluster: Cluster, role: str) -> tuple[int, int]:
    """Waits for an update of the replica's metrics that adds nothing for the role. Returns its microseconds, and those of all roles."""
    def read() -> tuple[int, int]:
        own, total, internal, unnamed = cluster.metrics(REPLICA, f'{BUSY}{{role="{role}"}}', BUSY, f'{BUSY}{{role="(', f'{BUSY}{{role="(other)')
        return own, total - internal + unnamed

    def across_update() -> tuple[tuple[int, int], tuple[int, int]]:
        before, total = read(), cluster.metrics(REPLICA, BUSY)
        eventually(lambda: cluster.metrics(REPLICA, BUSY) != total)
        return before, read()

    return eventually(across_update, lambda pair: pair[0][0] == pair[1][0])[1]


def a_stall_is_counted_and_logged(cluster: Cluster) -> None:
    """For a minute after a line, a node logs only stalls that are twice as long. A busy machine can cause such a line at any time."""
    cluster.new_role("verbose")
    session, before = cluster.login("verbose", REPLICA), cluster.metrics(REPLICA, STALLS)
    statement = f"SELECT c FROM t.missing WHERE k IN ({'1,' * 1_000_000}1)"
    log, give_up = cluster.nodes[REPLICA].directory / "log", time.monotonic() + 150
    while not re.search(r"\bstall\b.*shard \d was held for \d+ ms by work for verbose ", log.read_text()):
        assert time.monotonic() < give_up, log.read_text()[-2000:]
        assert fails(InvalidRequest, session.execute_async(statement))
        time.sleep(0.5)
    eventually(lambda: cluster.metrics(REPLICA, STALLS) > before)


def a_replica_charges_its_work_to_the_role(cluster: Cluster) -> None:
    session = new_scanner(cluster, "charged")
    own_before, all_before = replica_busy_at_rest(cluster, "charged")
    cpu_before = cluster.cpu_seconds(REPLICA)
    for _ in range(5):
        session.execute(SCAN)
    cpu = cluster.cpu_seconds(REPLICA) - cpu_before
    own, of_all = replica_busy_at_rest(cluster, "charged")
    assert own - own_before > (of_all - all_before) / 2, (own_before, own, all_before, of_all)
    # Busy time is at least CPU time. The margin is for the node's other threads.
    assert (own - own_before) / 1e6 > cpu / 10, (own_before, own, cpu)


def a_replica_stops_working_on_cancelled_scans(cluster: Cluster) -> None:
    session, count = new_scanner(cluster, "scanner"), 100
    scan, began = session.prepare(SCAN), cluster.cpu_seconds(REPLICA)
    session.execute(scan)  # The shard learns that the result is small, and then admits many.
    cpu_of_one = cluster.cpu_seconds(REPLICA) - began
    reads = [session.execute_async(scan) for _ in range(count)]
    eventually(lambda: cluster.cpu_seconds(REPLICA) > began + 2 * cpu_of_one)
    # Scans that wait for admission start only when others have been cancelled.
    eventually(lambda: cluster.execute("CANCEL STATEMENTS OF scanner") or not cluster.running("scanner"))
    cpu_before = cluster.cpu_seconds(REPLICA)
    cancelled = sum(fails(InvalidRequest, read, "cancelled") for read in reads)
    replica_busy_at_rest(cluster, "scanner")
    cpu_after = cluster.cpu_seconds(REPLICA) - cpu_before
    assert cpu_after < cancelled * cpu_of_one / 10, (cpu_after, cancelled, cpu_of_one)


CHECKS = [a_stall_is_counted_and_logged, a_replica_charges_its_work_to_the_role, a_replica_stops_working_on_cancelled_scans]
