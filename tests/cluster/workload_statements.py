"""Checks that running statements and their clients are listed, and that reads can be ended."""

import json
import re
import subprocess
import sys
import time
from typing import Any

from cassandra import InvalidRequest, ReadTimeout, Unauthorized

from workload_cluster import LITERAL, LONG_READ, PASSWORD, PRODUCT, Cluster, eventually, fails, nodes, refused, rows

SESSION_CLIENT = """import sys, tholos
host, role, password, statement = sys.argv[1:]
tholos.connect(host, user=role, password=password).execute(statement, timeout=1800)"""


def start_grpc_reads(cluster: Cluster, role: str) -> list[subprocess.Popen[bytes]]:
    """The tool makes a call for its read, and the Python client uses a Session stream."""
    env = {**cluster.env, "THOLOS_USER": role, "PYTHONPATH": nodes.ROOT / "client/python"}
    commands = [[nodes.BIN / "tholos", "cql", "-e", LONG_READ],
                [sys.executable, "-Bc", SESSION_CLIENT, cluster.addresses[0], role, PASSWORD, LONG_READ]]
    clients = [subprocess.Popen(command, env=env, stderr=subprocess.DEVNULL) for command in commands]
    for client in clients:
        cluster.callback(client.kill)
    return clients


def another_node_lists_and_cancels_a_read(cluster: Cluster) -> None:
    # A connection runs only two reads at once while the size of their results is unknown.
    session, second = cluster.new_role("analyst"), cluster.login("analyst")
    prepared, began = second.prepare(LONG_READ), time.monotonic()
    read = session.execute_async(LONG_READ)
    [first] = cluster.wait_running("analyst", 1)
    [later] = eventually(lambda: cluster.running("analyst"), lambda found: found[0].cpu_ms > first.cpu_ms + 20)
    assert later.id == first.id and first.age_ms < later.age_ms < 1000 * (time.monotonic() - began), (first, later)
    assert first.cancellable and first.client.startswith("127.") and cluster.addresses[0] in first.node, first
    assert "c < ?" in first.query and LITERAL not in first.query, first
    others = [second.execute_async(LONG_READ), second.execute_async(prepared)]
    assert {row.query for row in cluster.wait_running("analyst", 3)} == {first.query}
    assert rows(cluster.observer, f"CANCEL STATEMENT '{first.id}'") == [(1,)]
    assert fails(InvalidRequest, read, "cancelled")
    assert rows(cluster.observer, "CANCEL STATEMENTS OF analyst") == [(2,)]
    assert all(fails(InvalidRequest, other, "cancelled") for other in others)
    for bad in first.id, "", "0", "no id":
        assert refused(InvalidRequest, cluster.observer, f"CANCEL STATEMENT '{bad}'"), bad
    assert rows(session, "SELECT c FROM t.slow LIMIT 1")


def a_role_sees_and_cancels_only_its_own(cluster: Cluster) -> None:
    mine, theirs = cluster.new_role("mine"), cluster.new_role("theirs")
    reads = [session.execute_async(LONG_READ) for session in (mine, theirs)]
    [own], [foreign] = cluster.wait_running("mine", 1), cluster.wait_running("theirs", 1)
    seen = rows(mine, "SELECT * FROM system_views.running_statements")
    assert {row.role for row in seen} == {"mine"} and own.id in [row.id for row in seen], seen
    assert refused(InvalidRequest, mine, f"CANCEL STATEMENT '{foreign.id}'")
    assert refused(Unauthorized, mine, "CANCEL STATEMENTS OF theirs")
    assert rows(mine, f"CANCEL STATEMENT '{own.id}'") == rows(theirs, "CANCEL STATEMENTS OF theirs") == [(1,)]
    assert all(fails(InvalidRequest, read, "cancelled") for read in reads)


def the_tool_lists_and_cancels(cluster: Cluster) -> None:
    sessions = [cluster.new_role("reporter"), cluster.login("reporter"), cluster.login("reporter")]
    reads = [session.execute_async(LONG_READ) for session in sessions]
    ids = sorted(row.id for row in cluster.wait_running("reporter", 3))
    assert ids[0] in cluster.tool("running")
    listed = json.loads(cluster.tool("running", "--json"))["statements"]
    assert sorted(each["id"] for each in listed if each["role"] == "reporter") == ids, listed
    for bad in [], ["1"], [ids[0], "--role", "reporter"]:
        assert cluster.run("running", "cancel", *bad).returncode != 0, bad
    assert "Cancelled 1 read" in cluster.tool("running", "cancel", ids[0])
    assert sorted(row.id for row in cluster.wait_running("reporter", 2)) == ids[1:]
    assert "Cancelled 2 reads" in cluster.tool("running", "cancel", "--role", "reporter")
    assert all(fails(InvalidRequest, read, "cancelled") for read in reads)


def reads_end_with_their_clients(cluster: Cluster) -> None:
    def listed_grpc_clients() -> list[Any]:
        return [row for admin in (cluster.admin, cluster.observer) for row in rows(admin, "SELECT * FROM system_views.clients")
                if (row.username, row.driver_name) == ("leaver", "gRPC")]

    session = cluster.new_role("leaver")
    session.execute_async(LONG_READ)
    clients = start_grpc_reads(cluster, "leaver")
    cluster.wait_running("leaver", 3)
    assert len(listed_grpc_clients()) >= len(clients)
    for remaining, leave in (2, session.cluster.shutdown), (1, clients[0].kill), (0, clients[1].kill):
        leave()
        cluster.wait_running("leaver", remaining)
    eventually(listed_grpc_clients, lambda found: not found)


def reads_end_with_their_role(cluster: Cluster) -> None:
    read = cluster.new_role("dismissed").execute_async(LONG_READ)
    clients = start_grpc_reads(cluster, "dismissed")
    cluster.wait_running("dismissed", 3)
    cluster.observer.execute("DROP ROLE dismissed")
    assert fails(Unauthorized, read)
    assert all(client.wait(nodes.PATIENCE_SECONDS) != 0 for client in clients)
    cluster.wait_running("dismissed", 0)


def a_read_of_costly_rows_ends_within_a_page(cluster: Cluster) -> None:
    """The timeout suffices for about 100 rows, and a page from a replica has 1,500 or more."""
    try:
        cluster.execute(f"SELECT {', '.join([PRODUCT] * 4)} FROM t.slow USING TIMEOUT 100ms")
    except ReadTimeout as error:
        assert all(int(count) < 1000 for count in re.findall(r"(\d+) rows and", str(error))), error
    else:
        raise AssertionError("the read did not time out")


def the_superuser_gets_into_a_full_node(cluster: Cluster) -> None:
    sessions = [cluster.new_role("greedy"), *(cluster.login("greedy") for _ in range(3))]
    read = sessions[0].prepare(LONG_READ.replace(LITERAL, "?"))
    for session in sessions:
        session.execute(read, [0])  # The shard learns that the result is small, and then admits many.
    for session in sessions * 600:
        session.execute_async(read, [100])
    eventually(lambda: len(cluster.running("greedy")) >= 32)
    admin = cluster.login("tholos")
    assert rows(admin, "SELECT count(*) FROM t.slow WHERE k IN (1, 2, 3, 4)") == [(400,)]
    assert "greedy" in cluster.tool("running")
    admin.execute("DROP ROLE greedy")
    cluster.wait_running("greedy", 0)


def statistics_name_the_roles(cluster: Cluster) -> None:
    sessions = [cluster.new_role(role) for role in ("early", "late")]
    for session in sessions:
        session.execute("SELECT c AS counted FROM t.slow WHERE k = 1")
    eventually(lambda: [sorted(row.roles) for row in cluster.view("statements") if "counted" in row.query],
               lambda found: found == [["early", "late"]])
    sessions[0].execute(f"SELECT {PRODUCT} FROM t.slow WHERE k IN {tuple(range(10))}")
    eventually(lambda: any(row.role == "early" and row.table_name == "slow" for row in cluster.view("slow_queries")))


CHECKS = [statistics_name_the_roles, another_node_lists_and_cancels_a_read, a_role_sees_and_cancels_only_its_own, the_tool_lists_and_cancels,
          reads_end_with_their_clients, reads_end_with_their_role, a_read_of_costly_rows_ends_within_a_page, the_superuser_gets_into_a_full_node]
