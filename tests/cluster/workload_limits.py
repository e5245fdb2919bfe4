"""Checks of service levels and of per_partition_rate_limit."""

import time

from cassandra import InvalidRequest, ReadTimeout, Unauthorized
from cassandra.protocol import ConfigurationException, OverloadedErrorMessage
from cassandra.util import Duration

from workload_cluster import LONG_READ, Cluster, eventually, refused, rows

OPTIONS, LISTED = "shares = 250 AND timeout = 50ms AND workload_type = 'batch'", (Duration(0, 0, 50_000_000), "batch", 250)


def levels_are_created_altered_and_dropped(cluster: Cluster) -> None:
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


def bad_values_and_names_are_refused(cluster: Cluster) -> None:
    for option in ("shares = 0", "shares = 1001", "shares = -1", "shares = 1.5", "shares = 'many'", "timeout = 0ms", "timeout = -1s",
                   "timeout = 1mo", "timeout = 5", "workload_type = 'urgent'", "colour = 1"):
        assert refused(InvalidRequest, cluster.admin, f"CREATE SERVICE LEVEL bad WITH {option}", option.split()[0]), option
    cluster.execute("CREATE SERVICE LEVEL good")
    for statement in ("LIST SERVICE LEVEL bad", "ALTER SERVICE LEVEL bad WITH shares = 1", "DROP SERVICE LEVEL bad",
                      "ATTACH SERVICE LEVEL bad TO tholos", "ATTACH SERVICE LEVEL good TO nobody", "DETACH SERVICE LEVEL FROM nobody",
                      "LIST ATTACHED SERVICE LEVEL OF nobody", "LIST EFFECTIVE SERVICE LEVEL OF nobody"):
        assert refused(InvalidRequest, cluster.admin, statement, "doesn't exist"), statement


def an_attachment_ends_with_its_role_or_level(cluster: Cluster) -> None:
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


def the_strictest_inherited_option_wins(cluster: Cluster) -> None:
    levels = {"person": "shares = 500 AND timeout = 2s AND workload_type = 'interactive'", "team": "shares = 100 AND timeout = 5s",
              "company": "workload_type = 'batch'"}
    for name, options in levels.items():
        cluster.execute(f"CREATE ROLE {name}", f"CREATE SERVICE LEVEL {name} WITH {options}", f"ATTACH SERVICE LEVEL {name} TO {name}")
    cluster.execute("GRANT company TO team", "GRANT team TO person")
    effective = "LIST EFFECTIVE SERVICE LEVEL OF person"
    assert rows(cluster.admin, effective) == [("workload_type", "company", "batch"), ("timeout", "person", "2s"), ("shares", "team", "100")]
    cluster.execute("REVOKE team FROM person")
    assert [row.value for row in rows(cluster.admin, effective)] == ["interactive", "2s", "500"]


def only_superusers_change_levels(cluster: Cluster) -> None:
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


def a_level_caps_the_timeout_of_an_open_connection(cluster: Cluster) -> None:
    session = cluster.new_role("hurried")
    cluster.execute(f"CREATE SERVICE LEVEL brief WITH {OPTIONS}", "CREATE ROLE hasty", "GRANT hasty TO hurried",
                    "ATTACH SERVICE LEVEL brief TO hasty")
    assert refused(ReadTimeout, session, LONG_READ)
    cluster.execute("DETACH SERVICE LEVEL FROM hasty")
    session.execute_async(LONG_READ)
    eventually(lambda: any(row.age_ms > 300 for row in cluster.running("hurried")))
    cluster.execute("CANCEL STATEMENTS OF hurried")


def an_interactive_request_is_refused_where_a_batch_request_waits(cluster: Cluster) -> None:
    """Two reads of unknown size take all of a connection's memory for responses, so a third has to wait."""
    sessions = {kind: cluster.new_role(f"{kind}_app") for kind in ("batch", "interactive")}
    for kind, session in sessions.items():
        cluster.execute(f"CREATE SERVICE LEVEL {kind}_level WITH workload_type = '{kind}'", f"ATTACH SERVICE LEVEL {kind}_level TO {kind}_app")
        for _ in range(2):
            session.execute_async(LONG_READ)
        cluster.wait_running(f"{kind}_app", 2)
    third, waits = "SELECT c AS third FROM t.slow WHERE k = 1 AND c = 7", cluster.metrics(0, "tholos_native_waits_total")
    patient = sessions["batch"].execute_async(third)
    eventually(lambda: cluster.metrics(0, "tholos_native_waits_total") > waits)
    assert refused(OverloadedErrorMessage, sessions["interactive"], third, "client_memory")
    # The batch request began to wait first, so with the same patience it would have been refused by now.
    cluster.execute(*(f"CANCEL STATEMENT '{row.id}'" for kind in sessions for row in cluster.running(f"{kind}_app") if "third" not in row.query))
    assert list(patient.result()) == [(7,)]


def levels_are_restored_with_the_roles(cluster: Cluster) -> None:
    cluster.execute(f"CREATE SERVICE LEVEL saved WITH {OPTIONS}", "CREATE ROLE saver", "ATTACH SERVICE LEVEL saved TO saver")
    cluster.tool("backup", "create", "--location", cluster.location)
    cluster.execute("DROP SERVICE LEVEL saved", "DROP ROLE saver")
    cluster.tool("backup", "restore", "--roles", "--location", cluster.location)
    assert rows(cluster.observer, "LIST SERVICE LEVEL saved") == [("saved", *LISTED)]
    assert rows(cluster.observer, "LIST ATTACHED SERVICE LEVEL OF saver") == [("saver", "saved")]


def a_rate_limit_holds_for_each_partition_of_its_table(cluster: Cluster) -> None:
    def admitted(statement: str, table: str, keys: list[int]) -> int:
        return sum(not refused(OverloadedErrorMessage, cluster.admin, statement.format(table, key)) for key in keys)

    def description() -> str:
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


CHECKS = [levels_are_created_altered_and_dropped, bad_values_and_names_are_refused, an_attachment_ends_with_its_role_or_level,
          the_strictest_inherited_option_wins, only_superusers_change_levels, a_level_caps_the_timeout_of_an_open_connection,
          levels_are_restored_with_the_roles, a_rate_limit_holds_for_each_partition_of_its_table,
          an_interactive_request_is_refused_where_a_batch_request_waits]
