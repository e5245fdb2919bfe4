"""What happens to the cluster while the bank is open. At most one node is down at a time."""
import itertools
import random
import time
from collections import Counter

from bank.workload import repeating

# Drivers wait a few seconds before they use a node that has come up.
RECONNECT_SECONDS = 3


def requests_short_of_memory(cluster):
    """Counts the drivers' requests that waited for client_memory or were refused for lack of it."""
    return sum(int(node.metric(f"tholos_native_{name}_total")) for node in cluster.running() for name in ("waits", "overloaded"))


class Schedule:
    def __init__(self, cluster, bank, seed):
        self.cluster, self.bank, self.random = cluster, bank, random.Random(seed)
        self.new_columns = itertools.count()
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
        before = requests_short_of_memory(self.cluster)
        for _ in self.bank.clients:
            self.burst()
        self.counts["requests short of memory"] += requests_short_of_memory(self.cluster) - before

    def restart(self):
        node = self.random.choice(self.cluster.running())
        self._record("restarts", node)
        node.stop()
        self._start(node)

    def kill(self):
        node = self.random.choice(self.cluster.running())
        self._record("kills", node)
        node.kill()
        time.sleep(self.random.uniform(0, 2))
        self._start(node)

    def join(self):
        node = self.cluster.add()
        self._record("joins", node)
        self._start(node)
        self.cluster.tool("tasks", "--wait")

    def decommission(self):
        node = self.random.choice(self.cluster.running()[1:])  # The first node is the seed, and never leaves.
        self._record("decommissions", node)
        self.cluster.tool("decommission", node.address)
        code = node.wait()
        assert code == 0, f"{node} ended with {code}:\n{node.log()[-3000:]}"

    def _start(self, node):
        node.start()
        self.cluster.wait_up()
        time.sleep(RECONNECT_SECONDS)

    def _record(self, kind, node):
        self.counts[kind] += 1
        print(time.strftime("%T"), f"  {kind.removesuffix('s')} of {node}", flush=True)
