"""What happens to the cluster while the bank is open. At most one node is down at a time."""
import itertools
import random
import time
from collections import Counter

import harness
from clients import PATIENCE_SECONDS
from workload import repeating

# Drivers wait a few seconds before they use a node that has come up.
RECONNECT_SECONDS = 3


class Cluster(harness.Cluster):
    """Three nodes with the smallest client_memory. Node 1 is the seed, and never leaves."""

    def __init__(self, directory, prefix):
        super().__init__(directory, prefix, 3, "--shards", "2", "--set", "memory=512MiB",
                         "--set", "client_memory=32MiB", "--set", "balance_after=0")

    def wait_up(self):
        for number in self.nodes:
            harness.tool("--host", self.address(number), "status", "--wait-up", str(len(self.nodes)),
                         "--timeout", str(PATIENCE_SECONDS))

    def requests_short_of_memory(self):
        """Counts the drivers' requests that waited for client_memory or were refused for lack of it."""
        return sum(int(float(line.split()[-1])) for number in self.nodes
                   for line in harness.tool("--host", self.address(number), "metrics").splitlines()
                   if line.startswith(("tholos_native_waits_total", "tholos_native_overloaded_total")))


class Schedule:
    def __init__(self, cluster, bank, seed):
        self.cluster, self.bank, self.random = cluster, bank, random.Random(seed)
        self.new_nodes, self.new_columns = itertools.count(cluster.size + 1), itertools.count()
        self.bursting_clients = itertools.cycle(bank.clients)
        self.counts = Counter(dict.fromkeys(["columns added", "bursts", "requests short of memory", "restarts", "joins",
                                             "decommissions", "kills"], 0))

    def run(self, seconds):
        """Each kind of fault first has a phase of its own, so that a violation points to its cause."""
        self.phase("schema", 0.07 * seconds, [self.add_column] * 3)
        self.phase("memory", 0.15 * seconds, [self.exhaust_memory])
        # No node can recognise a resent increment. Counters therefore run only while no connection has to break.
        self.phase("planned", 0.3 * seconds, [self.join, self.restart, self.decommission], counters=True)
        self.phase("kills", 0.23 * seconds, [self.kill])
        self.phase("all", 0.25 * seconds, [self.kill, self.join, self.kill, self.restart, self.decommission],
                   meanwhile=[self.add_column, self.burst])

    def missing(self):
        return [f"no {name}" for name, count in self.counts.items() if count == 0]

    def phase(self, name, seconds, steps, meanwhile=(), counters=False):
        """Runs the steps once, and again while at least half of another round fits into the time."""
        print(time.strftime("%T"), "phase", name, flush=True)
        began = time.monotonic()
        with self.bank.open(name, counters), repeating(meanwhile):
            for rounds in itertools.count(1):
                for step in steps:
                    step()
                    self.cluster.assert_no_crash()
                if (time.monotonic() - began) * (1 + 0.5 / rounds) > seconds:
                    break

    def add_column(self):
        number = next(self.new_columns)
        table = ("documents", "accounts", "journal")[number % 3]
        time.sleep(0.5)
        try:
            # The name sorts before those of the other regular columns, which therefore shift in SELECT *.
            self.cluster.cql(f"ALTER TABLE bank.{table} ADD added_{number} text")
            self.counts["columns added"] += 1
        except AssertionError:
            if self.bank.phase == "schema":  # In other phases the node can be down.
                raise
        time.sleep(0.5)

    def burst(self):
        time.sleep(2)  # The nodes learn from the ordinary transfers that the statement's responses are small.
        self.bank.burst(next(self.bursting_clients))
        self.counts["bursts"] += 1

    def exhaust_memory(self):
        before = self.cluster.requests_short_of_memory()
        for _ in self.bank.clients:
            self.burst()
        self.counts["requests short of memory"] += self.cluster.requests_short_of_memory() - before

    def restart(self):
        number = self.random.choice(sorted(self.cluster.nodes))
        self._record("restarts", number)
        self.cluster.stop(number)
        self._start(number)

    def kill(self):
        number = self.random.choice(sorted(self.cluster.nodes))
        self._record("kills", number)
        self.cluster.kill(number)
        time.sleep(self.random.uniform(0, 2))
        self._start(number)

    def join(self):
        number = next(self.new_nodes)
        self._record("joins", number)
        self._start(number)
        self.cluster.tool("tasks", "--wait")

    def decommission(self):
        number = self.random.choice(sorted(self.cluster.nodes)[1:])
        self._record("decommissions", number)
        self.cluster.tool("decommission", self.cluster.address(number))
        code = self.cluster.nodes[number].wait(PATIENCE_SECONDS)
        del self.cluster.nodes[number]
        assert code == 0, f"node {number} ended with {code}:\n{self.cluster.end_of_log(number)}"

    def _start(self, number):
        self.cluster.start(number)
        self.cluster.wait_up()
        time.sleep(RECONNECT_SECONDS)

    def _record(self, kind, number):
        self.counts[kind] += 1
        print(time.strftime("%T"), f"  {kind.removesuffix('s')} of node {number}", flush=True)
