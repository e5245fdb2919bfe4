"""Settings of real nodes: what the cluster stores, and what a node refuses."""


def test_a_stored_setting_holds_after_a_restart(cluster):
    _, second = cluster.start(2)
    cluster.tool("settings", "set", "request_timeout=20s", "--cluster")
    second.stop()
    cluster.start()
    shown = cluster.tool("settings", on=second)
    assert any("request_timeout" in line and "20s" in line for line in shown.splitlines()), shown


def test_a_node_with_too_many_shards_refuses_to_start(node):
    node.stop()
    node.configure(shards=999)
    assert "shards" in node.refusal()
