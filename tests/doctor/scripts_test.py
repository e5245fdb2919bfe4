"""Checks of what scripts rely on: `--json` and exit codes."""
import json

import pytest
from doctor.operated_cluster import report


def test_commands_print_json(cluster):
    (node,) = cluster.start(1)
    cluster.create_table()
    cluster.cql("INSERT INTO k.t (k) VALUES ('a')")
    cluster.tool("snapshot", "k.t", "nightly")
    cluster.tool("certificates", "authority", cluster.authority)
    for words, member, content in (
            ("status", "status", node.address),
            ("tasks", "ring_change", "receivers"),
            ("ring", "ring", node.address),
            ("metadata", "metadata", node.address),
            ("statements", "statements", '"calls": 1,'),
            ("repair status", "repair", '"table": "t"'),
            ("repair status", "repair_needs", node.address),
            ("repair scrub k.t", "scrub", "k.t"),
            ("compact k.t", "compaction", '"sstables_after": "1"'),
            ("snapshots", "snapshots", "nightly"),
            (f"backup create --location {cluster.location}", "job", '"done": true'),
            (f"backup list --location {cluster.location}", "backups", "bytes"),
            ("backup status", "backup_status", str(cluster.location)),
            (f"certificates show {cluster.authority}/ca.crt", "certificates", "expires")):
        printed = report(cluster, *words.split())
        assert content in json.dumps(printed[member]), (words, printed)
    assert json.loads(cluster.tool("--json", "ring"))["lines"] == cluster.tool("ring").splitlines()
    assert "last one" in report(cluster, "decommission", code=1)["error"]
    assert 'a"\\é' in report(cluster, "settings", 'a"\\é', code=1)["error"]
    node.kill()
    assert node.address in report(cluster, "--request-timeout", 1, "status", code=1)["error"]


@pytest.mark.long
def test_ring_changes_print_json(cluster):
    first, leaving = cluster.start(2)
    cluster.create_table()
    assert report(cluster, "--host", leaving.address, "decommission", "--plan")["plan"]
    assert len(report(cluster, "status")["status"]["nodes"]) == 2
    assert "ring_change" in report(cluster, "--host", leaving.address, "decommission")
    leaving.kill()
    assert {entry["address"] for entry in report(cluster, "ring")["ring"]["entries"]} == {f"{first.address}:7000"}


def test_wrong_usage_is_no_success(cluster):
    host = cluster.add().address
    for words, hint in ((f"-h {host} status", "--host"), (f"flush -h {host}", "--host"), (f"-h{host} status", "--host"),
                        ("metrics --json", "format"), ("settings set slow_request", "NAME=VALUE")):
        ran = cluster.run(*words.split())
        assert (ran.returncode, ran.stdout) == (2, "") and hint in ran.stderr, ran
    for words in ("-h", "status -h", "-h status"):
        assert "Usage" in cluster.tool(*words.split())
