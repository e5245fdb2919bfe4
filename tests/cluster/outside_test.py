"""What a node does when the world outside misbehaves: the reader of its log, a file that hangs, and clients that leak connections."""
import contextlib
import os
import re
import socket
import subprocess

import pytest
from doctor.operated_cluster import OperatedCluster
from harness import PASSWORDS, PATIENCE_SECONDS, eventually


@pytest.fixture
def cluster():
    with OperatedCluster(shards=1, memory="256MiB") as cluster:
        yield cluster


def test_a_log_that_nobody_reads_holds_up_neither_requests_nor_the_stop(cluster):
    node, pipe = cluster.add(), cluster.directory / "pipe"
    os.mkfifo(pipe)
    end = os.open(pipe, os.O_RDWR | os.O_NONBLOCK)
    cluster.callback(os.close, end)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(end, b"\n")
    node.wrapper = ["sh", "-c", f'exec "$@" 2>{pipe}', "-"]
    cluster.start()
    cluster.create_table()
    cluster.cql("INSERT INTO k.t (k) VALUES ('a')")
    assert "nobody has read its log" in cluster.reported("log_stalled")["evidence"]
    node.stop()


def test_a_settings_file_that_hangs_does_not_hold_up_the_stop(cluster):
    (node,) = cluster.start(1)
    node.config.unlink()
    os.mkfifo(node.config)
    assert "do not respond" in cluster.tool("can-stop", code=1)
    node.stop()


def test_a_backup_directory_that_hangs_harms_only_its_backups(cluster):
    """Reading a pipe without a writer hangs, as a mount does whose server is away."""
    (node,) = cluster.start(1)
    cluster.create_table()
    cluster.cql("INSERT INTO k.t (k) VALUES ('a')")
    cluster.tool("backup", "create", "--location", cluster.location, warnings=True)
    for path in [path for path in cluster.location.rglob("*") if path.is_file()]:
        path.unlink()
        os.mkfifo(path)
    for _ in range(10):
        backup = cluster.begin("backup", "create", "--location", cluster.location)
        with contextlib.suppress(subprocess.TimeoutExpired):
            assert backup.wait(0.5) != 0, "it waits, or is refused because the directory does not respond"
        backup.kill()
    cluster.cql("INSERT INTO k.t (k) VALUES ('b')")
    cluster.tool("flush", "k.t")
    node.stop()


@pytest.mark.parametrize("port", [9042, 9043])
def test_refused_connections_are_reported(cluster, port):
    node = cluster.add()
    node.wrapper = ["prlimit", "--nofile=512:512"]
    cluster.start()
    with contextlib.ExitStack() as held:
        for _ in range(450):
            held.enter_context(socket.create_connection((node.address, port), PATIENCE_SECONDS))
        eventually(lambda: "connections_refused" in {finding["check"] for finding in cluster.findings(on=node.socket)})
    assert eventually(lambda: node.http("/readyz")[0], bool) == 200, "clients have no other node"
    assert node.metric("tholos_refused_connections_total") > 0
    eventually(lambda: "refuses new connections" in cluster.cql("SELECT description FROM system_views.events", on=node.socket))


def test_metrics_by_table_are_bounded_and_keep_the_busiest(cluster):
    (node,) = cluster.start(1)
    cluster.create_keyspace("k", 1)
    cluster.cql("".join(f"CREATE TABLE k.t{number} (k int PRIMARY KEY);" for number in range(105)))
    cluster.cql(7 * "INSERT INTO k.t99 (k) VALUES (1);")
    text = eventually(lambda: node.http("/metrics")[1], lambda text: 'tholos_table_writes_total{keyspace="k",table="t99"} 7\n' in text)
    assert len(re.findall("^tholos_table_sstables{", text, re.MULTILINE)) == 100


def test_with_passwords_the_names_of_tables_need_a_login(cluster):
    (node,) = cluster.start(1, **PASSWORDS)
    cluster.create_keyspace("k", 1)
    cluster.cql("CREATE TABLE k.plans (k int PRIMARY KEY)")
    eventually(lambda: 'table="plans"' in cluster.tool("metrics"))
    assert "plans" not in node.http("/metrics")[1]
