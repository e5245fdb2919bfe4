"""The commands around a restart, on three real nodes: can-stop, drain, status --wait-up and upgrade.

The first two nodes are in rack a, and the third in rack b.
"""
import json
import subprocess

import pytest
from harness import PATIENCE_SECONDS, Cluster, eventually

# On a busy machine a disk can stall for a second, and the answer is then rightly no. So a check that expects a yes waits for it.
WAIT = "--wait", "--timeout", str(PATIENCE_SECONDS)
QUORUMS = {("k", "QUORUM"), ("k", "LOCAL_QUORUM")}


def hosts(addresses):
    return [address.split(":")[0] for address in addresses]


def can_stop(cluster, *words, unavailable=()):
    """Returns the first node's answer, as soon as exactly the nodes `unavailable` do not count."""
    def answer():
        ran = cluster.run("can-stop", "--json", *words)
        report = json.loads(ran.stdout)
        assert report["ok"] == report["check"]["can_stop"] and ran.returncode == (0 if report["ok"] else 1), ran
        assert report["ok"] or "not safe" in report["error"], ran
        return report["check"]
    return eventually(answer, lambda check: hosts([node["address"] for node in check["unavailable"]]) == list(unavailable))


def losses(check):
    assert not check["can_stop"], check
    return {(loss["keyspace"], loss["level"]) for loss in check["losses"] if not loss["keyspace"].startswith("system")}


def holders(cluster):
    return sum((node.data / "hold-format-level").exists() for node in cluster.nodes)


def upgrade(cluster, *words):
    return json.loads(cluster.tool("upgrade", *words, "--json"))["upgrade"]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(shards=1, balance_after=0, memory="512MiB") as cluster:
        for rack in "aab":
            cluster.add(rack=rack)
        cluster.start()
        cluster.create_table(3)
        eventually(lambda: can_stop(cluster)["voters"], lambda voters: voters == 3)
        yield cluster


def test_any_one_node_can_stop(cluster):
    for node in cluster.nodes:
        text = cluster.tool("can-stop", *WAIT, on=node, warnings=True)
        assert text.startswith(node.address + ":") and "can stop now" in text and "2 of 3 voters" in text, text
    for node in json.loads(cluster.tool("status", "--json"))["status"]["nodes"]:
        (address,) = hosts([node["client_address"]])
        for name in address, node["host_id"]:
            check = can_stop(cluster, name)
            assert check["can_stop"] and hosts(check["nodes"]) == [address], check


def test_two_nodes_cannot_stop(cluster):
    both = cluster.addresses[1:3]
    check = can_stop(cluster, *both)
    assert losses(check) == QUORUMS and check["loses_majority"] and check["voters_left"] == 1, check
    check = can_stop(cluster, "--level", "ONE", *both)
    assert not losses(check) and check["loses_majority"], check
    text = cluster.tool("can-stop", *both, on=cluster.nodes[0], code=1)
    assert all(part in text for part in ("cannot stop now", "Keyspace k would fail at", "QUORUM", "neither the schema nor")), text


def test_a_rack_stands_for_its_nodes(cluster):
    check = can_stop(cluster, "--rack", "a")
    assert hosts(check["nodes"]) == cluster.addresses[:2] and losses(check) == QUORUMS, check
    check = can_stop(cluster, "--rack", "b")
    assert hosts(check["nodes"]) == cluster.addresses[2:3] and check["can_stop"], check


def test_levels_and_keyspaces_can_be_chosen(cluster):
    assert losses(can_stop(cluster, "--level", "QUORUM,ALL")) == {("k", "ALL")}
    cluster.cql("CREATE KEYSPACE pair WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
    assert losses(can_stop(cluster)) == {("pair", "QUORUM"), ("pair", "LOCAL_QUORUM")}
    assert can_stop(cluster, "--level", "ONE")["can_stop"]
    assert can_stop(cluster, "--ignore", "pair")["can_stop"]
    assert not can_stop(cluster, "--ignore", "k")["can_stop"]
    cluster.cql("DROP KEYSPACE pair")


def test_unknown_names_are_errors(cluster):
    """Even with --wait they fail at once, and none falls back to the contacted node."""
    for words in [cluster.network.new_address()], *([option, "NOSUCH"] for option in ("--rack", "--datacenter", "--ignore", "--level")):
        text = cluster.tool("can-stop", *words, *WAIT, on=cluster.nodes[0], code=1)
        assert words[-1] in text and "stop now" not in text and "Waiting" not in text, text
    for words in [""], ["--rack", ""], ["--timeout", "1"]:
        ran = cluster.run("can-stop", *words)
        assert ran.returncode != 0 and "stop now" not in ran.stdout, ran


def test_wait_up_agrees_with_readyz(cluster):
    first, _, third = cluster.nodes
    cluster.tool("nodetool", "disablebinary", on=third)
    status, reason = third.http("/readyz")
    assert status == 503 and "port" in reason, reason
    for node in first, third:
        cluster.tool("status", "--wait-up", 3, "--timeout", 1, on=node, code=1)
        eventually(lambda node=node: cluster.tool("status", "--wait-up", 2, on=node, warnings=True),
                   lambda text: f"is not ready: {reason.strip()}" in text)
    assert first.http("/readyz")[0] == 200
    assert not can_stop(cluster, unavailable=(third.address,))["can_stop"]
    cluster.tool("nodetool", "enablebinary", on=third)
    cluster.tool("status", "--wait-up", 3, on=first)
    assert third.http("/readyz")[0] == 200


@pytest.mark.story
class TestARestartUnderAHold:
    def test_a_hold_reaches_all_nodes(self, cluster):
        before = eventually(lambda: upgrade(cluster), lambda now: all(node["known_level"] == now["level"] for node in now["nodes"]))
        assert [node["holds"] for node in before["nodes"]] == 3 * [False], before
        text = cluster.tool("upgrade", "hold")
        assert f"Format level {before['level']} is in force" in text and "applies to the next upgrade" in text, text
        assert holders(cluster) == 3

    def test_a_safe_drain_does_not_warn(self, cluster):
        third = cluster.nodes[2]
        cluster.tool("can-stop", *WAIT, on=third)
        text = cluster.tool("nodetool", "drain", on=third, warnings=True)
        assert "Warning" not in text, text
        third.stop()

    def test_no_other_node_can_stop_while_one_is_down(self, cluster):
        first, second, third = cluster.nodes
        check = can_stop(cluster, unavailable=(third.address,))
        assert losses(check) == QUORUMS and check["loses_majority"], check
        assert f"Node {third.address}:" in cluster.tool("can-stop", "--wait", "--timeout", 0.1, on=second, code=1)
        assert can_stop(cluster, third.address)["can_stop"]
        assert [node.http("/readyz")[0] for node in (first, second)] == [200, 200]

    def test_finalize_is_refused_while_a_node_is_down(self, cluster):
        text = cluster.tool("upgrade", "finalize", on=cluster.nodes[0], code=1)
        assert "nothing was finalized" in text and cluster.addresses[2] in text, text
        assert holders(cluster) == 3

    def test_wait_ends_when_the_node_is_back(self, cluster):
        third = cluster.nodes[2]
        waiting = cluster.begin("can-stop", *WAIT, stderr=subprocess.PIPE)
        assert waiting.stderr.readline().startswith("Waiting:") and waiting.poll() is None
        third.start()
        text, errors = waiting.communicate()
        assert waiting.returncode == 0 and "can stop now" in text, text + errors
        assert third.http("/readyz")[0] == 200
        cluster.cql("CONSISTENCY ALL; INSERT INTO k.t (k) VALUES ('a')")

    def test_the_hold_survives_a_restart_until_finalize(self, cluster):
        assert [node["holds"] for node in upgrade(cluster)["nodes"]] == 3 * [True]
        assert [node["holds"] for node in upgrade(cluster, "finalize")["nodes"]] == 3 * [False]
        assert holders(cluster) == 0

    def test_an_unsafe_drain_warns_and_drains(self, cluster):
        first, _, third = cluster.nodes
        third.kill()
        text = cluster.tool("nodetool", "drain", on=first, warnings=True)
        assert text.startswith("Warning:") and "Keyspace k would fail at" in text and f"Node {third.address}:" in text, text
        assert first.http("/readyz")[0] == 503
