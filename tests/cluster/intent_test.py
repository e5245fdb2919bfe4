"""Stored settings, weights, plans and the outcomes of ring changes, on five real nodes that ask for passwords.

The operator has no login, and uses a node's socket.
"""
import json
import tarfile

import pytest
from harness import NO_LOGIN, PASSWORDS, Cluster, eventually

pytestmark = pytest.mark.story
ROWS, ROW_BYTES = 2000, 1000
STRICTEST = {"batch_bytes_max": "1", "batch_bytes_warn": "1", "collection_elements_max": "1", "collection_elements_warn": "1",
             "filtered_rows_max": "1", "log_level": "error", "partition_reads_per_second": "1", "partition_writes_per_second": "1",
             "request_timeout": "100ms", "tombstones_max": "100"}


@pytest.fixture(scope="module")
def cluster():
    with Cluster(rack="a", balance_after=0, memory="512MiB", authorizer="roles", **PASSWORDS) as cluster:
        cluster.start(3, shards=1)
        yield cluster


def local(cluster, *words, node=0, code=0):
    return cluster.tool(*words, on=cluster.nodes[node].socket, env=NO_LOGIN, code=code, warnings="--json" not in words)


def setting(cluster, name):
    """Returns the value and its source for each node, in the order of their addresses."""
    nodes = json.loads(local(cluster, "settings", name, "--cluster", "--json"))["nodes"]
    return [(each["settings"][0]["value"], each["settings"][0]["source"]) for _, each in sorted(nodes.items())]


def members(cluster, node=0):
    return sorted(json.loads(local(cluster, "status", "--json", node=node))["status"]["nodes"], key=lambda each: each["address"])


def test_a_stored_setting_reaches_nodes_that_were_down_or_are_new(cluster):
    cluster.nodes[2].kill()
    assert "when they are back" in local(cluster, "settings", "set", "slow_request=2s", "--cluster")
    cluster.add(slow_request="3s")
    cluster.add(weight=2)
    cluster.start()
    assert setting(cluster, "slow_request") == [("2s", "cluster")] * 5
    assert "file: 3s" in local(cluster, "settings", "slow_request", node=3)


def test_a_temporary_value_wins_until_a_reset_or_a_new_stored_one(cluster):
    for ending in ("reset", "slow_request"), ("set", "slow_request=2s", "--cluster"):
        assert "cluster: 2s" in local(cluster, "settings", "set", "slow_request=4s")
        assert setting(cluster, "slow_request")[:2] == [("4s", "runtime"), ("2s", "cluster")]
        local(cluster, "settings", *ending)
        assert setting(cluster, "slow_request") == [("2s", "cluster")] * 5
    for assignment, cause in (("slow_request=soon", "expected a time"), ("shards=2", "only with a restart"),
                              ("batch_bytes_max=1", "is above")):
        assert cause in local(cluster, "settings", "set", "hints_rate=1MiB", assignment, "--cluster", code=1)
    assert setting(cluster, "hints_rate") == [("8MiB", "default")] * 5
    local(cluster, "settings", "reset", "slow_request", "--cluster")
    assert setting(cluster, "slow_request")[2:4] == [("500ms", "default"), ("3s", "file")]


def test_no_stored_value_locks_the_operator_out(cluster):
    before = json.loads(local(cluster, "settings", "--json"))["nodes"]
    local(cluster, "settings", "set", *(f"{name}={value}" for name, value in STRICTEST.items()), "--cluster")
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    assert setting(cluster, "request_timeout") == [("100ms", "cluster")] * 5
    (settings,) = before.values()
    cluster.tool("settings", "reset", *(each["name"] for each in settings["settings"] if each["changeable"]), "--cluster")
    assert json.loads(local(cluster, "settings", "--json"))["nodes"] == before
    assert "is ignored" not in cluster.nodes[0].log()


def test_the_socket_reaches_all_nodes(cluster):
    cluster.cql("CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3};"
                "CREATE TABLE k.t (k int PRIMARY KEY, v text) WITH compression = {'enabled': false}")
    cluster.load("k, v", (f"{key},{'x' * ROW_BYTES}" for key in range(ROWS)))
    for node in range(5):
        local(cluster, "flush", "k", node=node)
    assert len(json.loads(local(cluster, "repair", "status", "--json"))["repair"]) == 5
    for words in ("repair", "pause"), ("repair", "resume"):
        local(cluster, *words)
    bundle = cluster.directory / "bundle.tar.gz"
    cluster.run("doctor", "--bundle", bundle, on=cluster.nodes[0].socket, env=NO_LOGIN)
    with tarfile.open(bundle) as files:
        ids = {files.extractfile(name).readline() for name in files.getnames() if name.endswith("/node.txt")}
    assert len(ids) == 5, ids


def test_plans_speak_in_bytes_and_warn_of_a_small_rack(cluster):
    plan = json.loads(local(cluster, "plan", "join", "--rack", "b", "--json"))["plan"]
    (new,) = (node for node in plan["nodes"] if node["rack"] == "b")
    assert new["owns_after"] > 0.999 and 0.7 < int(new["load_bytes_after"]) / (ROWS * ROW_BYTES) < 1.5, new
    assert sum(int(move["bytes"]) for move in plan["moves"]) >= 0.9 * int(new["load_bytes_after"]), plan
    assert "only node of rack b in datacenter1 owns 100% of keyspace k" in local(cluster, "plan", "join", "--rack", "b")
    assert "Warning" not in local(cluster, "plan", "join", "--weight", "0.5")
    assert "from 0.01 to 100" in local(cluster, "weight", cluster.addresses[4], "1000", code=1)


def test_a_wait_fails_if_its_change_is_cancelled(cluster):
    assert [node["weight"] for node in members(cluster)] == [1, 1, 1, 1, 2]
    local(cluster, "settings", "set", "stream_rate=64KiB", "--cluster")
    change = json.loads(local(cluster, "weight", cluster.addresses[4], "0.25", "--no-wait", "--json"))["plan"]["id"]
    assert "running" in local(cluster, "tasks", change)
    local(cluster, "cancel")
    assert f"cancelled in change {change}: the shares" in local(cluster, "tasks", change, "--wait", code=1)
    assert "no change 9999" in local(cluster, "tasks", 9999, code=1)
    local(cluster, "tasks", "--wait")
    local(cluster, "settings", "reset", "stream_rate", "--cluster")


def test_a_weight_outlasts_a_restart_with_the_old_setting(cluster):
    cluster.nodes[4].kill()
    cluster.start()
    change = json.loads(local(cluster, "balance", "--no-wait", "--json"))["plan"]["id"]
    assert "done" in local(cluster, "tasks", change, "--wait")
    small = eventually(lambda: members(cluster)[4], lambda node: node["owns"] < 0.3)
    assert small["weight"] == 0.25 and abs(small["owns"] / (0.75 / 4.25) - 1) < 0.1, small


def test_nodes_leave_together_through_the_socket_of_one_of_them(cluster):
    assert "fewer nodes than keyspace k" in local(cluster, "decommission", *cluster.addresses[:3], code=1)
    assert "named twice" in local(cluster, "decommission", cluster.addresses[1], cluster.addresses[1], code=1)
    assert {node["state"] for node in members(cluster)} == {"NORMAL"}
    text = local(cluster, "decommission", *cluster.addresses[:2])
    assert "no seed remains" in text and text.endswith("done\n"), text
    for node in cluster.nodes[:2]:
        assert node.wait() == 0
    local(cluster, "tasks", "--wait", node=2)
    last = json.loads(local(cluster, "tasks", "--json", node=2))["ring_change"]["outcomes"][-1]
    assert last["kind"] == "DONE" and all(address in last["what"] for address in cluster.addresses[:2]), last
    assert str(ROWS) in local(cluster, "cql", "-e", "CONSISTENCY ALL; SELECT COUNT(*) FROM k.t", node=2)
