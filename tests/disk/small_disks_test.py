"""Real nodes with default settings on small file systems.

It needs root. The file systems are in memory: ext4 where a loop device can be had, and tmpfs otherwise.
"""
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import tempfile
import time

import pytest
from cassandra import ConsistencyLevel, WriteFailure
from cassandra.concurrent import execute_concurrent_with_args
from harness import Load, eventually

pytestmark = pytest.mark.long
MIB = 1 << 20
BLOB_BYTES = 50_000


def mount(cluster, path, mib):
    image = cluster.enter_context(tempfile.NamedTemporaryFile(dir="/dev/shm")).name
    subprocess.run(["mkfs.ext4", "-q", "-m", "0", image, f"{mib}M"], check=True, capture_output=True)
    if subprocess.run(["mount", "-o", "loop", image, path], check=False, capture_output=True).returncode != 0:
        print("no loop device: using tmpfs")
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", path], check=True)
    cluster.callback(subprocess.run, ["umount", "--lazy", path], check=True)


def add_node(cluster, mib):
    node = cluster.add()
    mount(cluster, node.data, mib)
    return node


@pytest.mark.parametrize("percent", [50, 80])
def test_rows_are_overwritten_twice(cluster, percent):
    """The values alone take that share of the file system."""
    node = add_node(cluster, 2048)
    cluster.start()
    size = shutil.disk_usage(node.data).total
    rows = size * percent // 100 // 4000

    def bench(kind, seconds):
        said = cluster.tool("bench", kind, "--protocol", "cql", "--rows", rows, "--value-bytes", 4000, "--replication-factor", 1,
                            "--in-flight", 64, "--seconds", seconds, "--seed", random.getrandbits(30), "--json")
        assert json.loads(said.splitlines()[0])["errors"] == 0, said

    def totals():
        return [node.metric(f"tholos_{name}_total") for name in ("storage_writes", "flushed_bytes", "compaction_written_bytes")]

    bench("fill", 500)
    before, began, used = totals(), time.monotonic(), []
    with Load({"measure": lambda _: used.append(shutil.disk_usage(node.data).used - (node.data / "reserve").stat().st_size)}, 0.05):
        while totals()[0] - before[0] < 2 * rows:
            bench("write", 5)
    writes, flushed, compacted = (now - then for now, then in zip(totals(), before, strict=True))
    print(f"{percent} % of {size / MIB:.0f} MiB: write amplification {(flushed + compacted) / (writes * 4000):.1f}, "
          f"{writes / (time.monotonic() - began):.0f} writes a second, at most {max(used) / size:.0%} used")
    assert node.metric("tholos_failed_compactions_total") + node.metric("tholos_failed_flushes_total") == 0
    assert cluster.connect().execute("SELECT count(*) FROM tholos_bench.rows").one()[0] == rows


def blob(key):
    return random.Random(key).randbytes(BLOB_BYTES)


class Rows:
    def __init__(self, cluster, factor):
        cluster.create_table(factor, "k int PRIMARY KEY, v blob")
        self.cluster, self.acknowledged, self.next_key = cluster, set(), 0
        self.connect()

    def connect(self):
        self.session = self.cluster.connect(self.cluster.nodes[0], protocol_version=4, schema_metadata_enabled=False)
        self.insert, self.select, self.delete = statements = [self.session.prepare(text) for text in (
            "INSERT INTO k.t (k, v) VALUES (?, ?)", "SELECT v FROM k.t WHERE k = ?", "DELETE FROM k.t WHERE k = ?")]
        for statement in statements:
            statement.consistency_level = ConsistencyLevel.QUORUM

    def write(self, count=100):
        """Returns how many of the rows were acknowledged."""
        keys, before = range(self.next_key, self.next_key + count), len(self.acknowledged)
        self.next_key += count
        results = execute_concurrent_with_args(self.session, self.insert, ((key, blob(key)) for key in keys), 20, False)
        for key, (succeeded, error) in zip(keys, results, strict=True):
            assert succeeded or (isinstance(error, WriteFailure) and "no space" in str(error)), error
            if succeeded:
                self.acknowledged.add(key)
        return len(self.acknowledged) - before

    def write_until_all_refuse(self):
        full_rounds = 0
        while full_rounds < 5:
            written = self.write()
            full = not written and all(node.metric("tholos_disk_full") for node in self.cluster.nodes)
            full_rounds = full_rounds + 1 if full else 0
            time.sleep(full)

    def check(self):
        keys = sorted(self.acknowledged)
        results = execute_concurrent_with_args(self.session, self.select, zip(keys), 50, results_generator=True)
        for key, (_, found) in zip(keys, results, strict=True):
            assert found.one().v == blob(key), key


def test_a_full_cluster_grows(cluster):
    old = [add_node(cluster, 400) for _ in range(3)]
    cluster.start()
    rows = Rows(cluster, 3)
    rows.write_until_all_refuse()
    assert cluster.tool("status").count("Its disk is full") == 3
    rows.check()
    data, began = len(rows.acknowledged) * BLOB_BYTES, time.monotonic()
    for _ in range(2):
        add_node(cluster, 400)
    cluster.start()
    eventually(lambda: rows.write(20) == 20)
    print(f"full at {data / shutil.disk_usage(old[0].data).total:.0%}; writes resumed after {time.monotonic() - began:.0f} s")

    def held_of_share(node):
        owns = float(re.search(rf"{node.address}:.* ([\d.]+)%", cluster.tool("status"))[1]) / 100
        said = subprocess.run(["du", "-sB1", "--exclude=reserve", node.data], capture_output=True, text=True, check=False).stdout
        return round(int(said.split()[0]) / (data * owns), 2)
    held = eventually(lambda: [held_of_share(node) for node in old], lambda held: 0.85 < min(held) and max(held) < 1.15)
    print(f"the old disks hold {held} times their share after {time.monotonic() - began:.0f} s")
    rows.check()


def test_a_full_cluster_lowers_its_replication_factor(cluster):
    for _ in range(3):
        add_node(cluster, 100)
    cluster.start()
    rows = Rows(cluster, 3)
    rows.write_until_all_refuse()
    cluster.cql("ALTER KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    cluster.tool("tasks", "--wait")
    eventually(lambda: rows.write(20) == 20)
    rows.check()


def test_a_restore_needs_only_its_own_size(cluster):
    add_node(cluster, 170)
    cluster.start()
    rows = Rows(cluster, 1)
    assert rows.write(1100) == 1100
    cluster.tool("backup", "create", "--location", cluster.location)
    restore = ("backup", "restore", "k.t", "--location", cluster.location, "--as")
    cluster.tool(*restore, "k.second")
    assert rows.session.execute("SELECT count(*) FROM k.second").one()[0] == 1100
    eventually(lambda: "would not fit" in cluster.run(*restore, "k.third", "--plan").stderr)


def test_another_program_fills_the_disk(cluster):
    node = add_node(cluster, 400)
    cluster.start()
    rows = Rows(cluster, 1)
    assert rows.write(2000) == 2000
    time.sleep(2)
    filler = os.open(node.data / "filler", os.O_CREAT | os.O_WRONLY)
    cluster.callback(os.close, filler)

    def take_all():
        for step in (MIB, 4096):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(filler, os.fstat(filler).st_size, step)
    take_all()
    with Load({"take": lambda _: take_all()}, 0.5):
        rows.write_until_all_refuse()
        node.kill()
        cluster.start()
        rows.connect()
        rows.session.execute(rows.delete, (rows.acknowledged.pop(),))
        rows.check()
    cluster.cql("TRUNCATE k.t")
    eventually(rows.write)


def test_the_commit_log_has_a_small_disk(cluster):
    node = cluster.add()
    log = node.data / "commitlog"
    log.mkdir()
    mount(cluster, log, 64)
    cluster.start()
    rows = Rows(cluster, 1)
    assert rows.write(4000) == 4000
    with tempfile.TemporaryFile(dir=log) as filler:
        def fills_up():
            with contextlib.suppress(OSError):
                os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, shutil.disk_usage(log).free)
            return not rows.write(5) and node.metric("tholos_disk_full") and not node.metric("tholos_disk_room_bytes")
        eventually(fills_up)
        eventually(lambda: fills_up() and f"the disk of {log}" in cluster.cql("SELECT evidence FROM system_views.findings"))
    eventually(rows.write)
    rows.check()
