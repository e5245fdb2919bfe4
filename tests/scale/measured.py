"""Real nodes whose processes are measured. THOLOS_BIN names the programs' directory (build/bin)."""
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from cassandra import cluster as driver

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "backup"))

from harness import BIN, Cluster, tool, wait_for  # noqa: E402

MIB = 1 << 20


class MeasuredCluster(Cluster):
    program = BIN / "tholosd"
    first_flags = ()  # Node 1 has these instead, if there are any.

    def start(self, number):
        flags = self.first_flags if number == 1 and self.first_flags else self.flags
        with open(self.directory / f"{number}.log", "ab") as log:
            self.nodes[number] = subprocess.Popen([self.program, "--data", self.directory / str(number), "--listen", self.address(number),
                                                   "--seeds", self.address(), *flags], stdout=log, stderr=log)

    def wait_up(self):
        for number in self.nodes:
            tool("--host", self.address(number), "status", "--wait-up", str(len(self.nodes)), "--timeout", "300")

    def on_all(self, *words):
        for number in self.nodes:
            tool("--host", self.address(number), *words)

    def metric(self, name, number=1):
        """Returns one value for each shard, if the metric has that label."""
        text = tool("--host", self.address(number), "metrics")
        return [float(value) for value in re.findall(rf"^tholos_{name}(?:{{.*}})? (\S+)$", text, re.M)]

    def total(self, name):
        return sum(sum(self.metric(name, number)) for number in self.nodes)

    def cpu_seconds(self):
        """Of all nodes together. This is the id of a process's CPU clock on Linux."""
        return sum(time.clock_gettime((~node.pid << 3) | 2) for node in self.nodes.values())

    def cost(self, action):
        """Returns the action's result, the nodes' CPU seconds, and the seconds that it took."""
        cpu, began = self.cpu_seconds(), time.monotonic()
        result = action()
        return result, self.cpu_seconds() - cpu, time.monotonic() - began

    def memory_mib(self, field):
        return int(re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{self.nodes[1].pid}/status").read_text())[1]) / 1024

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.nodes[1].pid}/fd"))

    def bench(self, kind, rows, seconds, *flags):
        """Returns the number of operations."""
        said = subprocess.run([BIN / "tholos", "--host", self.address(), "bench", kind, "--protocol", "cql", "--json", *map(str, (
            "--rows", rows, "--seconds", seconds, "--replication-factor", min(self.size, 3), *flags))],
            stdout=subprocess.PIPE, text=True, check=True).stdout
        figures = json.loads(said.splitlines()[0])
        assert figures["errors"] == 0 and (kind != "read" or figures["empty_results"] == 0), said
        return figures["operations"]

    def fill(self, rows, *flags):
        assert self.bench("fill", rows, 86400, *flags) == rows

    def settle(self):
        def is_idle():
            time.sleep(0.5)
            return self.total("compactions_running") + self.total("shared_sstable_bytes") == 0
        self.on_all("flush")
        wait_for("the compactions", is_idle, 3600)

    def restart_after_a_kill(self):
        """Returns the seconds until node 1 serves again."""
        self.kill(1)
        began = time.monotonic()
        self.start(1)
        self.tool("status", "--wait-up", "1", "--timeout", "300")
        return time.monotonic() - began

    def driver(self, **options):
        return driver.Cluster([self.address()], protocol_version=4, connect_timeout=30, control_connection_timeout=30, **options)


def node_flags(shards, memory, *settings):
    return ["--shards", str(shards), *(word for setting in (f"memory={memory}", "balance_after=0", *settings) for word in ("--set", setting))]


@contextlib.contextmanager
def running(size, flags, prefix="127.0.88", **attributes):
    with tempfile.TemporaryDirectory(prefix="scale-") as directory:
        cluster = MeasuredCluster(Path(directory) / "nodes", prefix, size, *flags)
        vars(cluster).update(attributes)
        with cluster:
            yield cluster
