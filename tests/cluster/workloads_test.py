"""Service levels, rate limits, shard time, and the listing and cancelling of statements, on two real nodes."""
import json
import re
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from cassandra import InvalidRequest, ReadTimeout, Unauthorized
from cassandra.protocol import ConfigurationException, OverloadedErrorMessage
from cassandra.util import Duration
from cluster.workload_cluster import LITERAL, LONG_READ, PRODUCT, WorkloadCluster, basic_login, fails, refused, rows
from harness import PASSWORD, PATIENCE_SECONDS, eventually

REPLICA = 1  # Roles connect to the first node, so the second is only a replica for them.
BUSY = "tholos_shard_busy_microseconds_total"
SCAN = "SELECT c FROM t.slow WHERE v = 0 ALLOW FILTERING USING TIMEOUT 30m"  # The replicas filter, and no row matches.
SHORT_READ = "SELECT c FROM t.slow WHERE k = 1 AND c = 7"
OPTIONS, LISTED = "shares = 250 AND timeout = 50ms AND workload_type = 'batch'", (Duration(0, 0, 50_000_000), "batch", 250)
STATEMENTS_MAX = 32  # of the console
SESSION_CLIENT = """import sys, tholos
host, role, password, statement = sys.argv[1:]
tholos.connect(host, user=role, password=password).execute(statement, timeout=1800)"""


@pytest.fixture(scope="module")
def cluster():
    with WorkloadCluster() as cluster:
        cluster.set_up()
        yield cluster


@pytest.fixture(autouse=True)
def cancel_the_reads_of_a_failed_test(cluster, request):
    """They would slow down the next tests."""
    failures = request.session.testsfailed
    yield
    if request.session.testsfailed > failures:
        cluster.execute(*{f"CANCEL STATEMENTS OF {row.role}" for row in cluster.view("running_statements")})


def new_scanner(cluster, role):
    """A node's metrics name only the roles that have been its clients. A later flush or compaction would add to its CPU time."""
    for command in ["flush"], ["compact", "t.slow"]:
        cluster.tool(*command, on=cluster.nodes[REPLICA])
    session = cluster.new_role(role)
    cluster.login(role, REPLICA).cluster.shutdown()
    return session


def replica_busy_at_rest(cluster, role):
    """Waits for an update of the replica's metrics that adds nothing for the role. Returns its microseconds, and those of all roles."""
    def read():
        own, total, internal, unnamed = cluster.metrics(REPLICA, f'{BUSY}{{role="{role}"}}', BUSY, f'{BUSY}{{role="(',
                                                        f'{BUSY}{{role="(other)')
        return own, total - internal + unnamed

    def across_update():
        before, total = read(), cluster.metrics(REPLICA, BUSY)
        eventually(lambda: cluster.metrics(REPLICA, BUSY) != total)
        return before, read()

    return eventually(across_update, lambda pair: pair[0][0] == pair[1][0])[1]


def test_a_replica_charges_its_work_to_the_role(cluster):
    session = new_scanner(cluster, "charged")
    own_before, all_before = replica_busy_at_rest(cluster, "charged")
    cpu_before = cluster.nodes[REPLICA].cpu_seconds()
    for _ in range(5):
        session.execute(SCAN)
    cpu = cluster.nodes[REPLICA].cpu_seconds() - cpu_before
    own, of_all = replica_busy_at_rest(cluster, "charged")
    assert own - own_before > (of_all - all_before) / 2, (own_before, own, all_before, of_all)
    # Busy time is at least CPU time. The margin is for the node's other threads.
    assert (own - own_before) / 1e6 > cpu / 10, (own_before, own, cpu)


def test_a_replica_stops_working_on_cancelled_scans(cluster):
    session, count = new_scanner(cluster, "scanner"), 100
    scan, began = session.prepare(SCAN), cluster.nodes[REPLICA].cpu_seconds()
    session.execute(scan)  # The shard learns that the result is small, and then admits many.
    cpu_of_one = cluster.nodes[REPLICA].cpu_seconds() - began
    reads = [session.execute_async(scan) for _ in range(count)]
    eventually(lambda: cluster.nodes[REPLICA].cpu_seconds() > began + 2 * cpu_of_one)
    # Scans that wait for admission start only when others have been cancelled.
    eventually(lambda: cluster.execute("CANCEL STATEMENTS OF scanner") or not cluster.running_statements("scanner"))
    cpu_before = cluster.nodes[REPLICA].cpu_seconds()
    cancelled = sum(fails(InvalidRequest, read, "cancelled") for read in reads)
    replica_busy_at_rest(cluster, "scanner")
    cpu_after = cluster.nodes[REPLICA].cpu_seconds() - cpu_before
    assert cpu_after < cancelled * cpu_of_one / 10, (cpu_after, cancelled, cpu_of_one)


def test_levels_are_created_altered_and_dropped(cluster):
    assert not rows(cluster.admin, "LIST ALL SERVICE LEVELS")
    cluster.execute(f"CREATE SERVICE LEVEL x WITH {OPTIONS}", "CREATE SERVICE LEVEL IF NOT EXISTS x WITH shares = 1",
                    "CREATE SERVICE LEVEL IF NOT EXISTS y")
    assert refused(InvalidRequest, cluster.admin, "CREATE SERVICE LEVEL x", "already exists")
    assert rows(cluster.observer, "LIST ALL SERVICE LEVELS") == [("x", *LISTED), ("y", None, None, 1000)]
    cluster.execute("ALTER SERVICE LEVEL x WITH shares = 7 AND timeout = null")
    assert rows(cluster.observer, "LIST SERVICE LEVEL x") == [("x", None, "batch", 7)]
    cluster.execute("ALTER SERVICE LEVEL x WITH shares = null AND workload_type = null")
    assert rows(cluster.observer, "LIST SERVICE LEVEL x") == [("x", None, None, 1000)]
    cluster.execute("DROP SERVICE LEVEL x", "DROP SERVICE LEVEL IF EXISTS x", "DROP SERVICE LEVEL IF EXISTS y")
    assert not rows(cluster.observer, "LIST ALL SERVICE LEVELS")


def test_bad_values_and_names_are_refused(cluster):
    for option in ("shares = 0", "shares = 1001", "shares = -1", "shares = 1.5", "shares = 'many'", "timeout = 0ms", "timeout = -1s",
                   "timeout = 1mo", "timeout = 5", "workload_type = 'urgent'", "colour = 1"):
        assert refused(InvalidRequest, cluster.admin, f"CREATE SERVICE LEVEL bad WITH {option}", option.split()[0]), option
    cluster.execute("CREATE SERVICE LEVEL good")
    for statement in ("LIST SERVICE LEVEL bad", "ALTER SERVICE LEVEL bad WITH shares = 1", "DROP SERVICE LEVEL bad",
                      "ATTACH SERVICE LEVEL bad TO tholos", "ATTACH SERVICE LEVEL good TO nobody", "DETACH SERVICE LEVEL FROM nobody",
                      "LIST ATTACHED SERVICE LEVEL OF nobody", "LIST EFFECTIVE SERVICE LEVEL OF nobody"):
        assert refused(InvalidRequest, cluster.admin, statement, "doesn't exist"), statement


def test_an_attachment_ends_with_its_role_or_level(cluster):
    cluster.execute("CREATE SERVICE LEVEL gold", "CREATE SERVICE LEVEL iron")
    for role in "abc":
        cluster.execute(f"CREATE ROLE {role}", f"ATTACH SERVICE LEVEL gold TO {role}")
    cluster.execute("ATTACH SERVICE LEVEL iron TO b")
    assert rows(cluster.observer, "LIST ATTACHED SERVICE LEVEL OF b") == [("b", "iron")]
    attached = [("a", "gold"), ("b", "iron"), ("c", "gold")]
    for end in ["DETACH SERVICE LEVEL FROM a"], ["DROP SERVICE LEVEL iron", "CREATE SERVICE LEVEL iron"], ["DROP ROLE c", "CREATE ROLE c"]:
        cluster.execute(*end)
        del attached[0]
        assert rows(cluster.observer, "LIST ALL ATTACHED SERVICE LEVELS") == attached, end


def test_the_strictest_inherited_option_wins(cluster):
    levels = {"person": "shares = 500 AND timeout = 2s AND workload_type = 'interactive'", "team": "shares = 100 AND timeout = 5s",
              "company": "workload_type = 'batch'"}
    for name, options in levels.items():
        cluster.execute(f"CREATE ROLE {name}", f"CREATE SERVICE LEVEL {name} WITH {options}", f"ATTACH SERVICE LEVEL {name} TO {name}")
    cluster.execute("GRANT company TO team", "GRANT team TO person")
    effective = "LIST EFFECTIVE SERVICE LEVEL OF person"
    assert rows(cluster.admin, effective) == [("workload_type", "company", "batch"), ("timeout", "person", "2s"), ("shares", "team", "100")]
    cluster.execute("REVOKE team FROM person")
    assert [row.value for row in rows(cluster.admin, effective)] == ["interactive", "2s", "500"]


def test_only_superusers_change_levels(cluster):
    plain = cluster.new_role("plain")
    cluster.execute("CREATE SERVICE LEVEL fixed")
    lists = ["LIST SERVICE LEVEL fixed", "LIST ALL SERVICE LEVELS", "LIST ALL ATTACHED SERVICE LEVELS",
             "LIST ATTACHED SERVICE LEVEL OF tholos", "LIST EFFECTIVE SERVICE LEVEL OF tholos"]
    assert all(refused(Unauthorized, plain, statement) for statement in lists)
    cluster.execute("GRANT ALL ON ALL ROLES TO plain")
    assert not any(refused(Unauthorized, plain, statement) for statement in lists)
    for statement in ("CREATE SERVICE LEVEL own", "ALTER SERVICE LEVEL fixed WITH shares = 1", "DROP SERVICE LEVEL fixed",
                      "ATTACH SERVICE LEVEL fixed TO plain", "DETACH SERVICE LEVEL FROM plain"):
        assert refused(Unauthorized, plain, statement), statement


def test_a_level_caps_the_timeout_of_an_open_connection(cluster):
    session = cluster.new_role("hurried")
    cluster.execute(f"CREATE SERVICE LEVEL brief WITH {OPTIONS}", "CREATE ROLE hasty", "GRANT hasty TO hurried",
                    "ATTACH SERVICE LEVEL brief TO hasty")
    assert refused(ReadTimeout, session, LONG_READ)
    cluster.execute("DETACH SERVICE LEVEL FROM hasty")
    session.execute_async(LONG_READ)
    eventually(lambda: any(row.age_ms > 300 for row in cluster.running_statements("hurried")))
    cluster.execute("CANCEL STATEMENTS OF hurried")


def test_levels_are_restored_with_the_roles(cluster):
    cluster.execute(f"CREATE SERVICE LEVEL saved WITH {OPTIONS}", "CREATE ROLE saver", "ATTACH SERVICE LEVEL saved TO saver")
    cluster.tool("backup", "create", "--location", cluster.location)
    cluster.execute("DROP SERVICE LEVEL saved", "DROP ROLE saver")
    cluster.tool("backup", "restore", "--roles", "--location", cluster.location)
    assert rows(cluster.observer, "LIST SERVICE LEVEL saved") == [("saved", *LISTED)]
    assert rows(cluster.observer, "LIST ATTACHED SERVICE LEVEL OF saver") == [("saver", "saved")]


def test_a_rate_limit_holds_for_each_partition_of_its_table(cluster):
    def admitted(statement, table, keys):
        return sum(not refused(ConfigurationException, cluster.admin, statement.format(table, key)) for key in keys)

    def description():
        return rows(cluster.admin, "DESCRIBE TABLE t.limited")[0].create_statement

    rates = {"SELECT v FROM t.{} WHERE k = {}": 2, "UPDATE t.{} SET v = 1 WHERE k = {}": 5}
    option = "per_partition_rate_limit = {'max_reads_per_second': 2, 'max_writes_per_second': 5}"
    cluster.execute(f"CREATE TABLE t.limited (k int PRIMARY KEY, v int) WITH {option}", "CREATE TABLE t.free (k int PRIMARY KEY, v int)")
    for bad in "'max_reads_per_second': -1", "'max_writes_per_second': 'many'", "'max_scans_per_second': 1":
        assert refused(ConfigurationException, cluster.admin, f"ALTER TABLE t.limited WITH per_partition_rate_limit = {{{bad}}}"), bad
    assert option.replace("'", "") in description().replace("'", ""), description()
    for statement, rate in rates.items():
        began = time.monotonic()
        count = admitted(statement, "limited", [0] * 40)
        assert rate <= count <= rate * (time.monotonic() - began + 1), (statement, count)
        assert admitted(statement, "limited", list(range(1, 21))) == admitted(statement, "free", [0] * 20) == 20
    cluster.execute("ALTER TABLE t.limited WITH per_partition_rate_limit = {}")
    assert "per_partition_rate_limit" not in description()
    assert all(admitted(statement, "limited", [0] * 20) == 20 for statement in rates)


def test_an_interactive_request_is_refused_where_a_batch_request_waits(cluster):
    """Two reads of unknown size take all of a connection's memory for responses, so a third has to wait."""
    sessions = {kind: cluster.new_role(f"{kind}_app") for kind in ("batch", "interactive")}
    for kind, session in sessions.items():
        cluster.execute(f"CREATE SERVICE LEVEL {kind}_level WITH workload_type = '{kind}'",
                        f"ATTACH SERVICE LEVEL {kind}_level TO {kind}_app")
        for _ in range(2):
            session.execute_async(LONG_READ)
        cluster.wait_running(f"{kind}_app", 2)
    third, waits = "SELECT c AS third FROM t.slow WHERE k = 1 AND c = 7", cluster.metrics(0, "tholos_native_waits_total")
    patient = sessions["batch"].execute_async(third)
    eventually(lambda: cluster.metrics(0, "tholos_native_waits_total") > waits)
    assert refused(OverloadedErrorMessage, sessions["interactive"], third, "client_memory")
    # The batch request began to wait first, so with the same patience it would have been refused by now.
    cluster.execute(*(f"CANCEL STATEMENT '{row.id}'" for kind in sessions for row in cluster.running_statements(f"{kind}_app")
                      if "third" not in row.query))
    assert list(patient.result()) == [(7,)]


def query(cluster, role, statement):
    """Returns the HTTP status, and the rows or the error."""
    headers = {"Content-Type": "application/json", **basic_login(role)}
    status, text = cluster.nodes[0].http("/console/query", "POST", json.dumps({"query": statement}), headers)
    return status, json.loads(text)["rows" if status == 200 else "error"]


def test_the_console_cancels_a_read(cluster):
    read = cluster.new_role("watched").execute_async(LONG_READ)
    [running] = cluster.wait_running("watched", 1)
    response = query(cluster, "tholos", f"CANCEL STATEMENT '{running.id}'")
    assert response == (200, [[1]]), response
    assert fails(InvalidRequest, read, "cancelled")


def test_the_superuser_gets_into_a_full_console(cluster):
    def hold_a_slot():
        """Repeats the read if it is refused or reaches the console's timeout."""
        while not finished.wait(0.05):
            query(cluster, "crowd", LONG_READ)

    cluster.new_role("crowd")
    assert query(cluster, "crowd", SHORT_READ) == (200, [[7]])
    finished = threading.Event()
    with ThreadPoolExecutor(STATEMENTS_MAX) as threads:
        holders = [threads.submit(hold_a_slot) for _ in range(STATEMENTS_MAX)]
        try:
            cluster.wait_running("crowd", STATEMENTS_MAX)
            eventually(lambda: query(cluster, "crowd", SHORT_READ), lambda found: found[0] == 503 and "too many statements" in found[1])
            response = query(cluster, "tholos", SHORT_READ)
            assert response == (200, [[7]]), response
        finally:
            finished.set()
            eventually(lambda: cluster.execute("CANCEL STATEMENTS OF crowd") or all(holder.done() for holder in holders))


def test_statistics_name_the_roles(cluster):
    sessions = [cluster.new_role(role) for role in ("early", "late")]
    for session in sessions:
        session.execute("SELECT c AS counted FROM t.slow WHERE k = 1")
    eventually(lambda: [sorted(row.roles) for row in cluster.view("statements") if "counted" in row.query],
               lambda found: found == [["early", "late"]])
    sessions[0].execute(f"SELECT {PRODUCT} FROM t.slow WHERE k IN {tuple(range(10))}")
    eventually(lambda: any(row.role == "early" and row.table_name == "slow" for row in cluster.view("slow_queries")))


def start_grpc_reads(cluster, role):
    """The tool makes a call for its read, and the Python client uses a Session stream."""
    command = [sys.executable, "-c", SESSION_CLIENT, cluster.addresses[0], role, PASSWORD, LONG_READ]
    client = cluster.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
    cluster.callback(client.kill)
    return [cluster.begin("cql", "-e", LONG_READ, env={"THOLOS_USER": role}), client]


def test_another_node_lists_and_cancels_a_read(cluster):
    # A connection runs only two reads at once while the size of their results is unknown.
    session, second = cluster.new_role("analyst"), cluster.login("analyst")
    prepared, began = second.prepare(LONG_READ), time.monotonic()
    read = session.execute_async(LONG_READ)
    [first] = cluster.wait_running("analyst", 1)
    [later] = eventually(lambda: cluster.running_statements("analyst"), lambda found: found[0].cpu_ms > first.cpu_ms + 20)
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


def test_a_role_sees_and_cancels_only_its_own(cluster):
    mine, theirs = cluster.new_role("mine"), cluster.new_role("theirs")
    reads = [session.execute_async(LONG_READ) for session in (mine, theirs)]
    [own], [foreign] = cluster.wait_running("mine", 1), cluster.wait_running("theirs", 1)
    seen = rows(mine, "SELECT * FROM system_views.running_statements")
    assert {row.role for row in seen} == {"mine"} and own.id in [row.id for row in seen], seen
    assert refused(InvalidRequest, mine, f"CANCEL STATEMENT '{foreign.id}'")
    assert refused(Unauthorized, mine, "CANCEL STATEMENTS OF theirs")
    assert rows(mine, f"CANCEL STATEMENT '{own.id}'") == rows(theirs, "CANCEL STATEMENTS OF theirs") == [(1,)]
    assert all(fails(InvalidRequest, read, "cancelled") for read in reads)


def test_the_tool_lists_and_cancels(cluster):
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


def test_reads_end_with_their_clients(cluster):
    def listed_grpc_clients():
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


def test_reads_end_with_their_role(cluster):
    read = cluster.new_role("dismissed").execute_async(LONG_READ)
    clients = start_grpc_reads(cluster, "dismissed")
    cluster.wait_running("dismissed", 3)
    cluster.observer.execute("DROP ROLE dismissed")
    assert fails(Unauthorized, read)
    assert all(client.wait(PATIENCE_SECONDS) != 0 for client in clients)
    cluster.wait_running("dismissed", 0)


def test_a_read_of_costly_rows_ends_within_a_page(cluster):
    """The timeout suffices for about 100 rows, and a page from a replica has 1,500 or more."""
    with pytest.raises(ReadTimeout) as raised:
        cluster.execute(f"SELECT {', '.join([PRODUCT] * 4)} FROM t.slow USING TIMEOUT 100ms")
    assert all(int(count) < 1000 for count in re.findall(r"(\d+) rows and", str(raised.value)))


def test_the_superuser_gets_into_a_full_node(cluster):
    sessions = [cluster.new_role("greedy"), *(cluster.login("greedy") for _ in range(3))]
    read = sessions[0].prepare(LONG_READ.replace(LITERAL, "?"))
    for session in sessions:
        session.execute(read, [0])  # The shard learns that the result is small, and then admits many.
    for session in sessions * 600:
        session.execute_async(read, [100])
    eventually(lambda: len(cluster.running_statements("greedy")) >= 32)
    admin = cluster.login("tholos")
    assert rows(admin, "SELECT count(*) FROM t.slow WHERE k IN (1, 2, 3, 4)") == [(400,)]
    assert "greedy" in cluster.tool("running")
    admin.execute("DROP ROLE greedy")
    cluster.wait_running("greedy", 0)
