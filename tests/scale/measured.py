"""Real nodes whose processes are measured."""
import json
import os
import re
import time

from harness import Cluster, eventually

MIB = 1 << 20


class MeasuredCluster(Cluster):
    start_seconds_max = 300

    def __init__(self, **settings):
        super().__init__(balance_after=0, **settings)

    def series(self, name, on=None):
        """Returns one value for each shard, if the metric has that label."""
        return [float(value) for value in re.findall(rf"^tholos_{name}(?:{{.*}})? (\S+)$", self.tool("metrics", on=on), re.M)]

    def total(self, name):
        return sum(sum(self.series(name, node)) for node in self.running())

    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.running())

    def cost(self, action):
        """Returns the action's result, the nodes' CPU seconds, and the seconds that it took."""
        cpu, began = self.cpu_seconds(), time.monotonic()
        result = action()
        return result, self.cpu_seconds() - cpu, time.monotonic() - began

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.nodes[0].process.pid}/fd"))

    def bench(self, kind, rows, seconds, *flags):
        """Returns the number of operations."""
        said = self.tool("bench", kind, "--protocol", "cql", "--json", "--rows", rows, "--seconds", seconds,
                         "--replication-factor", min(len(self.nodes), 3), *flags, timeout=None)
        figures = json.loads(said.splitlines()[0])
        assert figures["errors"] == 0 and (kind != "read" or figures["empty_results"] == 0), said
        return figures["operations"]

    def fill(self, rows, *flags):
        assert self.bench("fill", rows, 86400, *flags) == rows

    def settle(self):
        for node in self.running():
            self.tool("flush", on=node)
        time.sleep(0.5)  # A compaction that the flush has made due needs a moment to begin.
        eventually(lambda: self.total("compactions_running") + self.total("shared_sstable_bytes") == 0, seconds=3600, every=0.5)

    def restart_after_a_kill(self):
        """Returns the seconds until the first node serves again."""
        self.nodes[0].kill()
        began = time.monotonic()
        self.nodes[0].start()
        self.tool("status", "--wait-up", 1, "--timeout", self.start_seconds_max)
        return time.monotonic() - began

    def session(self):
        """The driver has its default policies and request timeout."""
        return self.connect(profile={"request_timeout": 10}, protocol_version=4, connect_timeout=30, control_connection_timeout=30)
