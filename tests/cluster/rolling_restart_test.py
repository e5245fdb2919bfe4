"""tholos restart and the lease for a stop, on real nodes."""
import json
import os
import random
import shutil

import pytest
from harness import BIN, PATIENCE_SECONDS, Cluster, Load, eventually

RESTARTS_SECONDS_MAX = 600


def starts(cluster):
    return [node.log().count("ready: drivers") for node in cluster.nodes]


def starts_since(cluster, before):
    return [now - then for now, then in zip(starts(cluster), before, strict=True)]


def finish(process, code=0):
    text = process.communicate(timeout=RESTARTS_SECONDS_MAX)[0]
    assert process.returncode == code, text
    return text


@pytest.fixture(scope="module")
def racks():
    with Cluster(shards=1, balance_after=0, memory="256MiB") as cluster:
        for rack in "abcabc":
            cluster.add(rack=rack)
        cluster.start()
        cluster.cql("CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3};"
                    "CREATE TABLE k.t (k int PRIMARY KEY)")
        cluster.tool("tasks", "--wait")
        yield cluster


def test_no_request_fails_although_the_command_is_killed_and_resumed_twice_at_once(racks):
    session, before = racks.stock_session(), starts(racks)
    insert, select = session.prepare("INSERT INTO k.t (k) VALUES (?)"), session.prepare("SELECT k FROM k.t WHERE k = ?")

    def write_and_read(number):
        session.execute(insert, [number])
        assert session.execute(select, [number]).one()
    with Load({"request": write_and_read}, pause_seconds=0.01) as load:
        first = racks.begin("restart", "--cluster")
        for line in first.stdout:
            if line.startswith("[3/6]"):
                break
        first.kill()
        for resumed in [racks.begin("restart", "--resume", on=node) for node in racks.nodes[:2]]:
            finish(resumed)
    load.assert_no_failure()
    assert starts_since(racks, before) == 6 * [1]
    assert "No restart is unfinished" in racks.tool("restart", "--resume")
    racks.assert_no_crash()


def test_a_bad_settings_file_restarts_no_node(racks):
    last, before = racks.nodes[5], starts(racks)
    last.configure(no_such_setting=1)
    text = racks.tool("restart", "--rack", "c", code=1)
    last.configure(no_such_setting=None)
    assert last.address in text and "no_such_setting" in text, text
    assert starts(racks) == before


def test_a_reserved_stop_comes_first_until_it_is_released(racks):
    wait = "--wait", "--timeout", PATIENCE_SECONDS
    assert "reserved until" in racks.tool("can-stop", "--rack", "a", "--reserve", *wait, warnings=True)
    assert racks.tool("status", warnings=True).count("its stop is reserved") == 2
    assert "its own stop is reserved" in racks.tool("can-stop", on=racks.nodes[1], code=1)
    assert "comes first" in racks.tool("can-stop", "--reserve", code=1)
    before = starts(racks)
    assert "was not restarted" in racks.tool("restart", "--timeout", 2, on=racks.nodes[1], code=1)
    assert starts(racks) == before
    racks.tool("can-stop", "--release")
    racks.tool("can-stop", *wait, on=racks.nodes[1], warnings=True)


def test_it_halts_at_a_node_that_does_not_return(racks):
    """The restart executes the installed program, which here ends at once."""
    first, second = racks.nodes[1], racks.nodes[4]
    first.stop()
    first.program = shutil.copy(BIN / "tholosd", racks.directory / "tholosd")
    racks.start()
    os.chmod(first.program, 0o644)
    assert "cannot be executed" in racks.tool("restart", first.address, code=1)
    os.replace(shutil.copy("/bin/false", racks.directory / "next"), first.program)
    before = starts(racks)
    eventually(lambda: racks.run("can-stop", first.address).returncode == 0)
    text = racks.tool("restart", "--rack", "b", "--timeout", 10, code=1)
    assert f"node {first.address}:7000 is not back" in text and "--resume" in text, text
    assert first.wait() == 1 and starts(racks) == before
    first.program = BIN / "tholosd"
    racks.start()
    racks.tool("restart", racks.nodes[2].address, warnings=True)
    assert json.loads(finish(racks.begin("restart", "--resume", "--json", stderr=None)))["restarted"] == [f"{second.address}:7000"]


def test_a_node_that_joins_is_not_restarted():
    with Cluster(shards=1, memory="256MiB", stream_rate="64KiB") as cluster:
        cluster.start(1)
        cluster.create_table(1)
        cluster.load("k, v", (f"{i},{random.Random(i).randbytes(500).hex()}" for i in range(40_000)))
        joining = cluster.add()
        joining.start()
        eventually(lambda: "UJ" in cluster.tool("status", warnings=True))
        assert "starting or joining" in cluster.tool("restart", joining.address, "--allow-outage", code=1)
        assert "reserved" not in cluster.tool("status", warnings=True)


def test_one_node_restarts_only_with_an_outage_and_reads_its_settings_again():
    with Cluster(shards=1, memory="256MiB") as cluster:
        (node,) = cluster.start(1)
        node.configure(request_timeout="17s")
        assert "--allow-outage" in cluster.tool("restart", code=1)
        assert starts(cluster) == [1]
        cluster.tool("restart", "--allow-outage", on=node.socket, warnings=True)
        assert starts(cluster) == [2] and "17s" in cluster.tool("settings")
