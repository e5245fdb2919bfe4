"""Checks that the doctor reports what applications see, and what an operator has left switched off."""
import json
import os

import pytest
from doctor.application import error_of, statement
from doctor.operated_cluster import read_bundle, rows_of
from harness import eventually


def test_failing_and_rejected_requests(cluster):
    cluster.start(1)
    cluster.create_table(columns="k int PRIMARY KEY")
    session = cluster.session()
    valid, invalid = "INSERT INTO k.t (k) VALUES (1)", "INSERT INTO k.t (k) VALUES ('secret')"

    def counts():
        return {(row.kind, row.datacenter, row.table_name): row.total for row in rows_of(session, "failures")}
    for _ in range(99):
        assert error_of(session, invalid)
    assert "rejected_requests" not in [finding["check"] for finding in cluster.findings()]
    assert cluster.run("cql", "-e", invalid).returncode != 0  # The tool uses gRPC.
    assert "secret" in cluster.reported("rejected_requests", subject="invalid")["evidence"]
    assert "failing_requests" not in [finding["check"] for finding in cluster.findings()]

    prepared = session.prepare("INSERT INTO k.t (k) VALUES (?)")
    unavailable = statement(valid, "TWO")
    prepared.consistency_level, prepared.retry_policy = unavailable.consistency_level, unavailable.retry_policy
    for _ in range(100):
        assert error_of(session, unavailable) and error_of(session, prepared, (1,))
    assert cluster.run("cql", "-e", f"CONSISTENCY TWO; {valid}").returncode != 0
    assert counts() == {("invalid", "datacenter1", ""): 100, ("unavailable", "datacenter1", "t"): 201}, counts()
    finding = cluster.reported("failing_requests", "critical", "unavailable in datacenter1")
    assert "k.t" in finding["evidence"] and "requires 2 replicas" in finding["evidence"], finding
    cluster.apply(finding["commands"])

    assert error_of(session, "CREATE ROLE r WITH PASSWORD 'secret'")
    assert [row.last_error for row in rows_of(session, "failures") if row.kind == "syntax"] == [""]
    files = read_bundle(cluster)
    assert "rejected_requests" in files["findings.json"] and "unavailable" in files["failures.jsonl"]
    assert "requires 2 replicas" not in str(files)


@pytest.mark.long
def test_background_errors(cluster):
    (node,) = cluster.start(1, shards=1, memtable_memory="16MiB", request_timeout="1s")
    cluster.create_table()
    cluster.cql("INSERT INTO k.t (k) VALUES ('a')")
    cluster.tool("flush", "k.t")
    cluster.gone("background_errors")
    (directory,) = node.data.glob("tables/k.t-*")
    directory.rename(cluster.directory / "unmounted")
    directory.touch()
    session = cluster.session()
    insert = session.prepare("INSERT INTO k.t (k, v) VALUES (?, ?)")

    def after_more_writes():
        for _ in range(4):
            error_of(session, insert, (os.urandom(8).hex(), 500_000 * "v"))
        return [finding for finding in cluster.findings() if finding["check"] == "background_errors" and "flushes" in finding["subject"]]
    (finding,) = eventually(after_more_writes)
    assert directory.name in finding["evidence"], finding
    eventually(lambda: "the job storage.flush fails on" in cluster.tool("tasks"))
    (job,) = [job for job in json.loads(cluster.tool("tasks", "--jobs", "--json"))["jobs"] if job["name"] == "storage.flush"]
    assert job["state"] == "failing" and directory.name in job["last_error"], job


@pytest.mark.long
def test_levels_unavailable_and_node_isolated(cluster):
    first, second, third, remote = [cluster.add(datacenter=name, rack="r", shards=1) for name in ("east", "east", "east", "west")]
    cluster.start()
    for keyspace, west in (("k", 1), ("only_east", 0)):
        cluster.cql(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'NetworkTopologyStrategy', 'east': 3, 'west': {west}}}")
    cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY)")
    cluster.application.use_table({"k": "1"})
    cluster.gone("levels_unavailable")
    third.kill()
    cluster.reported("node_down", "critical")
    assert not {"levels_unavailable", "node_isolated"} & {finding["check"] for finding in cluster.findings()}

    second.kill()
    assert first.address in cluster.reported("node_isolated", "critical")["subject"]
    failing, working = cluster.reported("levels_unavailable", "critical", "k")["evidence"].split("; ")
    assert failing.endswith("at QUORUM, LOCAL_QUORUM in east") and "LOCAL_QUORUM in west" in working, (failing, working)
    read = statement("SELECT * FROM k.t", "LOCAL_QUORUM")
    assert error_of(cluster.session(first), read) and not error_of(cluster.session(remote), read)

    remote.kill()
    findings = eventually(cluster.findings, lambda findings: any("only 1 of 4" in finding["evidence"] for finding in findings))
    assert [finding["check"] for finding in findings if finding["check"].startswith("node_")][:4] == 3 * ["node_down"] + ["node_isolated"]
    assert not [command for finding in findings for command in finding["commands"] if "restart" in command], findings
    cluster.apply([command for finding in findings if finding["check"] == "node_down" for command in finding["commands"]])
    cluster.gone("node_isolated")
    cluster.gone("levels_unavailable")


def test_switched_off_and_tracing(cluster):
    cluster.start(1)
    cluster.create_table()
    with cluster.application.unharmed():
        cluster.tool("repair", "pause")
        for words in ("disablehandoff", "pausehandoff", "disableautocompaction k", "disablebinary"):
            cluster.tool("nodetool", *words.split())
        for subject in ("repair", "hinted handoff", "delivery of hints", "automatic compaction in k", "native protocol port"):
            cluster.paste(cluster.reported("switched_off", "notice", subject)["commands"])
        cluster.gone("switched_off")
    cluster.tool("nodetool", "settraceprobability", 1)
    cluster.fix(cluster.reported("tracing", "notice"))
    cluster.tool("settings", "set", "slow_request=1m")
    cluster.fix(cluster.reported("runtime_setting", "notice", "slow_request"), uncomment=True)


def test_tombstone_reads(cluster):
    cluster.start(1)
    cluster.create_table(columns="k int, c int, PRIMARY KEY (k, c)")
    cluster.cql(f"DELETE FROM k.t WHERE k = 0 AND c IN {tuple(range(1500))}; INSERT INTO k.t (k, c) VALUES (0, 1500)")
    head_of_queue = "SELECT c FROM k.t WHERE k = 0 LIMIT 1;"
    cluster.cql(9 * head_of_queue + 10 * "SELECT c FROM k.t WHERE k = 0 AND c >= 1500 LIMIT 1;")
    assert "tombstone_reads" not in [finding["check"] for finding in cluster.findings()]
    cluster.cql(head_of_queue)
    cluster.application.requests.append(head_of_queue)
    cluster.apply(cluster.reported("tombstone_reads", subject="k.t")["commands"], uncomment=True)
