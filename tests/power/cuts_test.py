"""Cuts the power of a real node under load, again and again, and checks every acknowledged write and delete.

Cuts fall at random, into flushes, into compactions, into starts, and into the splits after a change of the shard count.
machine.py explains a cut, and workload.py the model. The seed chooses the requests and the delays, but cannot repeat their timing.

With `encrypted` the node has a master key. Before every third cut under load the key is rotated, and the cut falls into
`tholos encryption rewrite`. In the end a rewrite runs to its end, and the node must do without the old keys after one more cut.

A control breaks durability on purpose, and passes only if the test finds lost data. `periodic` sets commitlog_sync=periodic, and
`nobarrier` makes ext4 skip the flushes of the disk's cache.

It needs root and loop devices. `no_io_uring` tests the I/O path that most containers take.

    THOLOS_SEED          the seed (1)
    THOLOS_POWER_CUTS    cuts under load (15); every third is followed by a cut after resharding
    THOLOS_POWER_FS      the node's file system: ext4 (the default) or xfs
"""
import collections
import os
import random
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import SEED, eventually
from power.machine import START_SECONDS_MAX, Machine, missing_requirement
from power.workload import KEYSPACE, DataLoss, Unreadable, Workload

pytestmark = pytest.mark.long
CUTS = int(os.environ.get("THOLOS_POWER_CUTS", 15))
FILE_SYSTEM = os.environ.get("THOLOS_POWER_FS", "ext4")
# With fewer, the run has shown nothing.
WRITES_PER_CUT_MIN = 100


class Run:
    def __init__(self, machine, seed):
        self.machine, self.workload, self.generator = machine, Workload(seed), random.Random(seed)
        self.shards, self.connection, self.cuts = 2, None, collections.Counter()
        self.newest_key = None

    def set_up(self):
        self.machine.power_on(self.shards)
        self.machine.tool("status", "--wait-up", 1, "--timeout", START_SECONDS_MAX)
        self.machine.tool("tasks", "--wait")
        self.connection = self.machine.await_connection()
        assert self.connection, f"the new node does not start:\n{self.machine.log_tail()}"
        self.workload.create_schema(self.connection)

    def cut_under_load(self, number, pool):
        writer = pool.submit(self.workload.write, self.connection)
        time.sleep(self.generator.uniform(0.5, 3))
        files = self.machine.sstable_files(KEYSPACE)
        occasions = [("at random", lambda: True),
                     ("at a new file", lambda: self.machine.sstable_files(KEYSPACE) - files),
                     ("at a removed file", lambda: files - self.machine.sstable_files(KEYSPACE)),
                     ("in a compaction", lambda: self.machine.metric("compactions_running"))]
        occasion, has_come = occasions[number % len(occasions)]
        self.cut(occasion if eventually(has_come, seconds=5, every=0.005, required=False) else "at random")
        writer.result()

    def cut_in_a_rewrite(self, pool):
        writer = pool.submit(self.workload.write, self.connection)
        self.newest_key = self.machine.rotate_key()
        with self.machine.begin("encryption", "rewrite") as rewrite:
            try:
                time.sleep(self.generator.uniform(0.05, 1))
                code = rewrite.poll()
                assert not code, f"the rewrite has failed: {rewrite.stdout.read()}"
                self.cut("in a rewrite" if code is None else "after a rewrite")
            finally:
                rewrite.kill()
        writer.result()

    def cut_without_old_keys(self):
        self.machine.tool("encryption", "rewrite")
        self.cut("before the old keys are removed")
        self.machine.key.write_text(re.search(f"^{self.newest_key} .*\n", self.machine.key.read_text(), re.M)[0])

    def cut_after_resharding(self, during_start):
        # A single shard owns every SSTable, and has nothing to split.
        counts = (1, 2, 3) if during_start else (2, 3)
        self.shards = self.generator.choice([count for count in counts if count != self.shards])
        self.machine.power_on(self.shards)
        if during_start:
            time.sleep(self.generator.uniform(0.05, 0.6))
            self.cut("in a start with other shards")
        else:
            self.connect_after_cut()
            self.cut("in a split" if self.machine.metric("shared_sstable_bytes") else "after a start")

    def cut(self, occasion):
        self.machine.cut_power()
        self.cuts[occasion] += 1
        print(f"cut {self.cuts.total()}: {occasion}", flush=True)

    def connect_after_cut(self):
        self.connection = self.machine.await_connection()
        if not self.connection:
            raise Unreadable(f"the node does not start:\n{self.machine.log_tail()}")

    def restart_and_verify(self):
        self.machine.power_on(self.shards)
        self.connect_after_cut()
        self.workload.verify(self.connection)
        if reports := [line for line in self.machine.node.log().splitlines() if "has lost" in line]:
            raise DataLoss(f"the node reports: {reports[0]}")

    def print_counts(self):
        print(f"{self.cuts.total()} cuts:", ", ".join(f"{count} {occasion}" for occasion, count in self.cuts.items()))
        print(", ".join(f"{count} {what}" for what, count in self.workload.counts.items()))
        print("elements in the collections:", *self.workload.collection_sizes())


@pytest.fixture(scope="module", autouse=True)
def own_mounts():
    """In a mount namespace of their own, the mounts end with the test's processes."""
    assert CUTS >= 1, "THOLOS_POWER_CUTS must be at least 1"
    assert FILE_SYSTEM in ("ext4", "xfs"), "THOLOS_POWER_FS must be ext4 or xfs"
    if reason := missing_requirement(FILE_SYSTEM):
        pytest.fail(f"the test cannot run: {reason}", pytrace=False)
    os.unshare(os.CLONE_NEWNS)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


@pytest.fixture
def pool():
    with ThreadPoolExecutor(1) as pool:
        yield pool


@pytest.fixture
def machine(pool, variant):
    """It ends before the pool, and that ends the pool's writer."""
    if variant == "nobarrier" and FILE_SYSTEM != "ext4":
        pytest.skip("only ext4 has the option nobarrier")
    commitlog_sync = "periodic" if variant == "periodic" else "batch"
    with Machine(FILE_SYSTEM, commitlog_sync, barriers=variant != "nobarrier", encrypted=variant == "encrypted") as machine:
        if variant == "no_io_uring":
            machine.node.env["THOLOS_NO_IO_URING"] = 1
        yield machine


def cut_and_verify(machine, pool, is_control=False):
    run = Run(machine, SEED)
    run.set_up()
    if is_control:
        # A control must lose writes, and not the schema.
        machine.sync()
    try:
        for number in range(1, CUTS + 1):
            if machine.key and number % 3 == 1:
                run.cut_in_a_rewrite(pool)
            else:
                run.cut_under_load(number, pool)
            if number % 3 == 0:
                run.cut_after_resharding(during_start=number % 2 == 1)
            run.restart_and_verify()
        if machine.key:
            run.cut_without_old_keys()
            run.restart_and_verify()
    finally:
        run.print_counts()
    assert run.workload.counts["acknowledged writes"] >= WRITES_PER_CUT_MIN * CUTS, "too few writes were acknowledged"


@pytest.mark.parametrize("variant", ["plain", "no_io_uring", "encrypted"])
def test_nothing_acknowledged_is_lost(machine, pool):
    cut_and_verify(machine, pool)


@pytest.mark.parametrize("variant", ["periodic", "nobarrier"])
def test_the_control_loses_data(machine, pool, variant):
    """If the test finds no loss here, it could miss a real one."""
    with pytest.raises(DataLoss) as loss:
        cut_and_verify(machine, pool, is_control=True)
    machine.node.kill()  # A node with damaged files may end by itself.
    print(f"lost with {variant}, as expected:\n{loss.value}")
    # Without barriers any file can be damaged, but `periodic` may only lose the last writes.
    assert variant == "nobarrier" or not isinstance(loss.value, Unreadable), loss.value
