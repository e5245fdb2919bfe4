"""Copied disks, missing disks, reused addresses and empty names, on real nodes."""
import shutil
import subprocess

import pytest
from harness import BIN, ROOT, Cluster, eventually

SMALL = {"shards": 1, "memory": "256MiB"}
AS_A_COPY = "--cluster-name", "staging", "--copy-of", "tholos"


@pytest.fixture
def other():
    with Cluster() as other:
        yield other


def fill(cluster, nodes, **settings):
    cluster.start(nodes, **SMALL, **settings)
    cluster.create_keyspace("k", len(cluster.nodes))
    cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY) WITH cdc = true; CONSISTENCY ALL; INSERT INTO k.t (k) VALUES (1)")


def rows(cluster):
    path = cluster.directory / "rows.csv"
    cluster.cql(f"CONSISTENCY ALL; COPY k.t TO '{path}'")
    return len(path.read_text().splitlines())


def add_copy(cluster, node):
    copy = cluster.add(**SMALL)
    shutil.copytree(node.data, copy.data, symlinks=True, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock"))
    return copy


def last_words(node):
    assert node.wait() == 1
    return node.log().splitlines()[-1]


def failure(cluster, *words):
    ran = cluster.run(*words)
    assert ran.returncode != 0, ran
    return ran.stdout + ran.stderr


def test_copies_stop_or_become_a_new_cluster(cluster, other):
    fill(cluster, 3)
    cluster.tool("backup", "schedule", "--location", cluster.location, "--every", "1d", "--keep", "30d", "--ship-logs", "1s")
    eventually(lambda: "Can be restored" in cluster.tool("backup", "list"))
    for node in cluster.nodes:
        node.pause()
    copies = [add_copy(other, node) for node in cluster.nodes]
    for node in cluster.nodes:
        node.resume()
    for copy in copies:
        copy.start()
    for node, copy in zip(cluster.nodes, copies, strict=True):
        assert f"was found running at {node.address}" in last_words(copy)

    for copy in copies:
        copy.start(*AS_A_COPY)
    other.wait_up()
    eventually(lambda: other.tool("status").count(f"UN  {other.network.prefix}.") == 3)
    assert rows(other) == 1
    assert "location" in failure(other, "backup", "create")
    other.cql("DROP TABLE k.t")
    assert rows(cluster) == 1
    assert f"{other.network.prefix}." not in cluster.tool("status")


def test_linked_directories_serve_one_node(cluster, other):
    node = cluster.add(**SMALL)
    for name in "backup", "commitlog", "hints", "metadata", "tables":
        (cluster.directory / f"disk-of-{name}").mkdir()
        (node.data / name).symlink_to(cluster.directory / f"disk-of-{name}")
    fill(cluster, 0)
    copy = add_copy(other, node)
    copy.start(*AS_A_COPY)
    assert "in use already" in last_words(copy)
    node.kill()
    cluster.start()
    assert rows(cluster) == 1


def test_a_missing_disk_stops_the_start(cluster):
    fill(cluster, 1)
    (node,) = cluster.nodes
    node.kill()
    log, disk = node.data / "commitlog", cluster.directory / "log-disk"
    away = log.rename(cluster.directory / "away")
    log.symlink_to(disk)
    for _ in "a link to nothing", "an empty mount point":
        node.start()
        assert f"{log}/accept" in last_words(node)
        disk.mkdir(exist_ok=True)
    away.rename(disk)
    cluster.start()
    assert rows(cluster) == 1


def test_the_tool_stays_with_its_cluster(cluster, other):
    """The first node advertises an address that belongs to another cluster of the same name."""
    fill(other, 1)
    fill(cluster, 1, advertise_client=other.addresses[0])
    other.cql("INSERT INTO k.t (k) VALUES (777777)")
    watch = cluster.begin("watch", "k.t", "--snapshot")
    assert watch.stdout.readline()
    cluster.nodes[0].kill()
    cluster.start()
    cluster.cql("INSERT INTO k.t (k) VALUES (555555)")
    other.cql("INSERT INTO k.t (k) VALUES (777777)")
    assert "555555" in next((line for line in watch.stdout if "555555" in line or "777777" in line), "")
    watch.kill()
    assert "another cluster" in failure(cluster, "bench", "write", "--protocol", "cql", "--seconds", 1, "--replication-factor", 1)


def test_an_empty_argument_names_nothing(cluster):
    cluster.start(2, **SMALL)
    for words in (["decommission", ""], ["remove", ""], ["cancel", ""], ["flush", ""], ["compact", ""], ["repair", ""],
                  ["ring", "--keyspace", ""], ["ring", "--keyspace=", "--json"], ["backup", "restore", ""],
                  ["nodetool", "-h", "", "decommission"], ["nodetool", "clearsnapshot", "-t", ""], ["nodetool", "flush", ""]):
        assert "is empty" in failure(cluster, *words), words
    assert "after --host is empty" in failure(cluster, "--host", "", "version")
    work = cluster.directory
    (work / "nodetool").symlink_to(BIN / "tholos")
    (work / "image").mkdir()
    for name in "nodetool", "cqlsh":
        (work / "image" / name).symlink_to(ROOT / "deploy/container/tholos-cassandra-tool")
    for command in ([work / "nodetool", "-h", cluster.addresses[0], "flush", ""], ["env", "THOLOS_HOST=", BIN / "tholos", "status"],
                    [work / "image/nodetool", "-h", "", "status"], [work / "image/cqlsh", "", "-e", "SHOW HOST"],
                    *([BIN / "tholosd", "--settings", option, ""] for option in ("--data", "--config", "--replace"))):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode != 0 and "is empty" in done.stderr, done
    subprocess.run([BIN / "tholosd", "--settings", "--seeds", ""], capture_output=True, check=True)
    assert cluster.tool("status").count("UN ") == 2
