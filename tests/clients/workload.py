"""Agents that write what must not apply twice, and agents that watch it."""
import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from clients.agents import at_once, same
from harness import eventually

SCHEMA = """
    CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
    CREATE KEYSPACE single WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE single.t (k int PRIMARY KEY, v int) WITH per_partition_rate_limit = {'max_writes_per_second': 10};
    CREATE TABLE k.counts (k int PRIMARY KEY, n counter);
    CREATE TABLE k.lists (k int PRIMARY KEY, l list<int>);
    CREATE TABLE k.claims (k int, round int, PRIMARY KEY (k, round)) WITH cdc = true;
    CREATE TABLE k.accounts (k int, side int, n int, PRIMARY KEY ((k, side)))"""


class Writer:
    """Writes that must not apply twice, under a key of its own."""

    def __init__(self, agent, key):
        self.agent, self.key, self.rounds = agent, key, 0
        agent("execute", f"UPDATE k.accounts SET n = 0 WHERE k = {key} AND side IN (0, 1)")

    def write_round(self):
        agent, key = self.agent, self.key
        agent("execute", f"UPDATE k.counts SET n = n + 1 WHERE k = {key}")
        agent("execute", "UPDATE k.lists SET l = l + [?] WHERE k = ?", self.rounds, key)
        claim = agent("execute", "INSERT INTO k.claims (k, round) VALUES (?, ?) IF NOT EXISTS", key, self.rounds)
        same(claim[0].split(",")[0], "true", agent)
        agent("execute", "BEGIN TRANSACTION UPDATE k.accounts SET n -= 1 WHERE k = ? AND side = 0; "
              "UPDATE k.accounts SET n += 1 WHERE k = ? AND side = 1; COMMIT TRANSACTION", key, key)
        self.rounds += 1
        self.verify()

    def verify(self):
        agent, key, n = self.agent, self.key, self.rounds
        same(agent("execute", "SELECT n FROM k.counts WHERE k = ?", key), [str(n)], agent)
        same(agent("execute", "SELECT collection_count(l), collection_sum(l) FROM k.lists WHERE k = ?", key),
             [f"{n},{sum(range(n))}"], agent)
        same(agent("execute", "SELECT n FROM k.accounts WHERE k = ? AND side IN (0, 1)", key), [str(-n), str(n)], agent)


class Watcher:
    def __init__(self, agent):
        self.name, self.rows, self.failure = agent.name, set(), None
        agent("watch", "SELECT * FROM k.claims")
        threading.Thread(target=self.follow, args=(agent,), daemon=True).start()

    def follow(self, agent):
        try:
            while True:
                self.rows.update(agent("changes", patience=None))  # Scenarios without changes may take any time.
        except (AssertionError, OSError) as failure:
            self.failure = failure

    def await_rows(self, rows):
        eventually(lambda: self.failure or rows <= self.rows)
        assert not self.failure, self.failure


class Workload:
    """Each of `agents` writes, and each of `watching` watches."""

    def __init__(self, agents, watching, is_long=False):
        self.agents, self.is_long = agents, is_long
        self.watchers = list(map(Watcher, watching))
        self.writers = [Writer(agent, key) for key, agent in enumerate(agents)]

    def await_watches(self):
        rows = {f"{writer.key},{number}" for writer in self.writers for number in range(writer.rounds)}
        for watcher in self.watchers:
            watcher.await_rows(rows)

    @contextlib.contextmanager
    def load(self):
        """Yields a function that waits until each client has written some more."""
        done = threading.Event()

        def write(writer):
            while not done.is_set():
                writer.write_round()

        def progress():
            goals = {writer: writer.rounds + (30 if self.is_long else 4) for writer in self.writers}
            earliest = time.monotonic() + 0.1  # The Python client turns to the next node every 20 ms.

            def is_done():
                for future in futures:
                    assert not future.done(), future.result()
                return time.monotonic() >= earliest and all(writer.rounds >= goal for writer, goal in goals.items())

            eventually(is_done)

        with ThreadPoolExecutor(len(self.writers)) as pool:
            futures = [pool.submit(write, writer) for writer in self.writers]
            try:
                progress()
                yield progress
                progress()
            finally:
                done.set()
        for future in futures:
            future.result()
        self.await_watches()
        at_once(Writer.verify, self.writers)
