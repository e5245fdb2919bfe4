"""Checks of `tholos settings`, and of the nodetool commands that map to it."""
import re
import time

import pytest
from cassandra.policies import FallthroughRetryPolicy
from cassandra.protocol import OptionsMessage
from doctor.application import error_of, statement
from doctor.operated_cluster import report, rows_of
from harness import PASSWORDS, eventually


def shown(cluster):
    (node,) = report(cluster, "settings")["nodes"].values()
    return {setting["name"]: (setting["value"], setting["source"]) for setting in node["settings"]}


def test_settings_show_their_source_until_a_restart(cluster):
    (node,) = cluster.start(1, slow_request="2s")
    at_start = shown(cluster)
    assert [at_start[name] for name in ("slow_request", "listen", "log_level")] == [
        ("2s", "file"), (node.address, "command line"), ("info", "default")], at_start
    for wrong in ("tombstones_max=many", "shards=1", "unknown=1", "batch_bytes_warn=1MiB"):
        refused = report(cluster, "settings", "set", "hinted_handoff=false", "log_level=error", wrong, code=1)
        assert wrong.split("=")[0] in refused["error"] and shown(cluster) == at_start, refused

    values = {"slow_request": "3s", "log_level": "error", "repair_rate": "2MiB", "stream_rate": "3MiB", "inter_dc_stream_rate": "1MiB"}
    assignments = [f"{name}={value}" for name, value in values.items()]
    cluster.tool("settings", "set", *assignments)
    assert shown(cluster) == at_start | {name: (value, "runtime") for name, value in values.items()}
    cluster.tool("settings", "reset", *values)
    assert shown(cluster) == at_start
    log = eventually(node.log, lambda text: "slow_request to 2s" in text)
    assert "slow_request to 3s" not in log, "log_level=error had no effect"

    cluster.tool("settings", "set", *assignments)
    node.kill()
    cluster.start()
    assert shown(cluster) == at_start
    cluster.reported("node_restarted")


def connect_to_both_shards(cluster):
    sessions = {}
    while len(sessions) < 2:
        session = cluster.session()
        (pool,) = session.get_pools()
        (shard,) = pool.get_connections()[0].wait_for_response(OptionsMessage()).options["SCYLLA_SHARD"]
        sessions[shard] = session
    return list(sessions.values())


def test_limits_reach_prepared_statements_on_all_shards(cluster):
    cluster.start(1, slow_request="1h")
    cluster.create_table(columns="k int, c int, v set<int>, PRIMARY KEY (k, c)")
    cluster.cql(f"DELETE FROM k.t WHERE k = 0 AND c IN {tuple(range(300))};"
                f"UPDATE k.t SET v = v + {{1}} WHERE k = 1 AND c IN {tuple(range(300))};"
                "UPDATE k.t SET v = v + {0} WHERE k IN (0, 1) AND c = -1")
    sessions = connect_to_both_shards(cluster)

    def fails(session, bound):
        return any(error_of(session, bound) for _ in range(10))

    def warns(session, bound):
        return bool(session.execute(bound).response_future.warnings)

    def ends_page(session, bound):
        return session.execute(bound).has_more_pages

    write = "UPDATE k.t SET v = {1, 2, 3} WHERE k = 2 AND c = ?"
    batch = f"BEGIN UNLOGGED BATCH {write}; INSERT INTO k.t (k, c) VALUES (3, 0); APPLY BATCH"
    long_read = f"SELECT c FROM k.t WHERE k IN (?, {', '.join(map(str, range(1, 300)))})"  # A page ends only between its rounds.
    for assignments, text, effect in (
            ("collection_elements_warn=2", write, warns),
            ("collection_elements_warn=2 collection_elements_max=2", write, fails),
            ("batch_partitions_warn=1", batch, warns),
            ("batch_bytes_warn=1", batch, warns),
            ("batch_bytes_warn=1 batch_bytes_max=1", batch, fails),
            ("tombstones_warn=100", "SELECT c FROM k.t WHERE k = ?", warns),
            ("tombstones_max=100", long_read, ends_page),
            ("filtered_rows_max=100", f"{long_read} AND v CONTAINS 0 ALLOW FILTERING", ends_page),
            ("partition_reads_per_second=1", "SELECT c FROM k.t WHERE k = 1 AND c = ?", fails),
            ("partition_writes_per_second=1", "INSERT INTO k.t (k, c) VALUES (4, ?)", fails)):
        bound = sessions[0].prepare(text).bind((0,))
        bound.retry_policy = FallthroughRetryPolicy()
        assert not any(effect(session, bound) for session in sessions), assignments
        cluster.tool("settings", "set", *assignments.split())
        assert all(effect(session, bound) for session in sessions), assignments
        cluster.tool("settings", "reset", *re.findall(r"(\w+)=", assignments))
        assert not any(effect(session, bound) for session in sessions), assignments

    assert not rows_of(sessions[0], "slow_queries")
    cluster.tool("settings", "set", "slow_request=1ms")
    for session in sessions:
        session.execute(f"DELETE FROM k.t WHERE k = 5 AND c IN {tuple(range(10_000))}")
    assert len(rows_of(sessions[0], "slow_queries")) == len(sessions)


def test_settings_need_a_superuser_and_are_audited(cluster):
    (node,) = cluster.start(1, audit_log="audit.log", **PASSWORDS)
    cluster.gone("not_checked")
    cluster.cql("CREATE ROLE writer WITH LOGIN = true AND PASSWORD = 'secret'; GRANT ALL ON ALL KEYSPACES TO writer")
    at_start = shown(cluster)
    for words in ("settings", "settings set slow_request=7s", "settings reset slow_request"):
        refused = report(cluster, *words.split(), code=1, env={"THOLOS_USER": "writer", "THOLOS_PASSWORD": "secret"})
        assert "PERMISSION_DENIED" in refused["error"], refused
    report(cluster, "settings", "set", "superuser_password=secret", code=1)
    assert shown(cluster) == at_start and "secret" not in str(at_start)
    cluster.tool("settings", "set", "hints_window=77m")
    audit = eventually((node.data / "audit.log").read_text, lambda text: "77m" in text)
    assert "secret" not in audit, audit
    for words in (("SetSettings", '"tholos"', "hints_window", "77m"), ("SetSettings", '"writer"')):
        assert any(all(word in line for word in words) for line in audit.splitlines()), audit


def test_nodetool_changes_settings(cluster):
    cluster.start(1)
    for words, name, value, query, printed in (
            ("disablehandoff", "hinted_handoff", "false", "statushandoff", "Hinted handoff is not running"),
            ("enablehandoff", "hinted_handoff", "true", "statushandoff", "Hinted handoff is running"),
            ("pausehandoff", "hints_delivery", "false", None, None),
            ("resumehandoff", "hints_delivery", "true", None, None),
            ("sethintedhandoffthrottlekb 2048", "hints_rate", "2MiB", None, None),
            ("sethintedhandoffthrottlekb 0", "hints_rate", "32MiB", None, None),
            ("setmaxhintwindow 120000", "hints_window", "2m", "getmaxhintwindow", "Current max hint window: 120000 ms"),
            ("settimeout read 20000", "request_timeout", "20s", "gettimeout write", "Current timeout for type write: 20000 ms")):
        cluster.tool("nodetool", *words.split())
        assert shown(cluster)[name][0] == value, words
        assert not query or cluster.tool("nodetool", *query.split()).strip() == printed, query
    before = shown(cluster)
    for words in ("settimeout read", "settimeout cascontention 1000", "settimeout read 0", "setmaxhintwindow 1h", "gettimeout"):
        assert cluster.run("nodetool", *words.split()).returncode in (1, 2), words
    assert shown(cluster) == before


@pytest.mark.long
def test_timeout_and_hints_change_while_a_node_is_away(cluster):
    *_, away = cluster.start(3)
    cluster.create_table(3)
    session = cluster.session()
    assert len(report(cluster, "settings", "set", "request_timeout=200ms", "--cluster")["nodes"]) == 3
    away.pause()
    began = time.monotonic()
    error = error_of(session, statement("SELECT * FROM k.t WHERE k = 'a'", "ALL"))
    assert "timed out" in str(error) and time.monotonic() - began < 2, error
    away.kill()
    cluster.reported("node_down", "critical")
    partial = report(cluster, "settings", "set", "request_timeout=20s", "hinted_handoff=false", "--cluster")
    assert len(partial["nodes"]) == 2 and away.address in str(partial["missing_nodes"]), partial

    def hints(what):
        return sum(map(int, re.findall(rf"^tholos_hints_{what}_total\S* (\d+)", cluster.tool("metrics"), re.MULTILINE)))

    for key in range(7):
        session.execute(f"INSERT INTO k.t (k) VALUES ('without a hint {key}')")
    cluster.reported("repair_needed", "notice")
    assert hints("written") == 0
    cluster.tool("settings", "set", "hinted_handoff=true", "hints_delivery=false")
    for key in range(20):
        session.execute(f"INSERT INTO k.t (k) VALUES ('{key}')")
    eventually(lambda: hints("written"), lambda count: count == 20)
    cluster.start()
    time.sleep(3)  # Delivery would begin within a second.
    assert hints("delivered") == 0
    cluster.apply(cluster.reported("switched_off", "notice", "delivery of hints")["commands"])
    eventually(lambda: hints("delivered"), lambda count: count >= 20)


def test_turning_passwords_on_generates_one(cluster):
    node, peer, _ = [cluster.add(shards=1) for _ in range(3)]
    cluster.start()
    cluster.cql("CREATE ROLE web WITH PASSWORD = 'of-web' AND LOGIN = true")
    passwords = set()
    for role in ("admin", "root"):
        node.stop()
        node.start("--set", "authenticator=password", "--set", "authorizer=roles", "--set", f"superuser={role}")
        eventually(node.log, lambda text, role=role: f'"{role}", whose password is in' in text)
        cluster.wait_up()
        password = (node.data / "superuser-password").read_text().strip()
        assert password not in passwords
        passwords.add(password)
        assert role in cluster.cql("LIST ROLES", env={"THOLOS_USER": role, "THOLOS_PASSWORD": password})
        cluster.tool("cql", "-e", f"DROP ROLE {role}", on=peer)
