"""Transfers, audits and watches go on during a rolling upgrade from release 0.6."""
import collections
import concurrent.futures
import contextlib
import itertools
import random
import threading
import time
import uuid

import pytest
from harness import BIN, Cluster, Node, eventually, released
from harness.grpc_api import Client, api, grpc, ints_of

pytestmark = [pytest.mark.long, pytest.mark.story]

RELEASE, NEW_LEVEL = "07fc238", 14
# Money moves only within a group of accounts. Each account is a partition.
GROUPS = [range(first, first + 5) for first in range(0, 200, 5)]
OPENING_BALANCE = 1000
# In each stage, every running node must coordinate this many transactions of each kind.
PER_STAGE = {"transfer": 40, "audit": 15}
CREATE_VIEW = ("CREATE MATERIALIZED VIEW k.by_amount AS SELECT * FROM k.ledger "
               "WHERE amount IS NOT NULL AND id IS NOT NULL PRIMARY KEY (amount, id)")
TRANSIENT = "UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED", "ABORTED", "RESOURCE_EXHAUSTED"  # The last is from a stopping node.


def some_group():
    """The first group is contended. The others mostly are not, which locking all at once requires."""
    return GROUPS[0] if random.random() < 0.25 else random.choice(GROUPS)


def transfer_text(number, amount, payer, payees):
    credits = " ".join(f"UPDATE k.accounts SET balance += {amount} WHERE id = {payee};" for payee in payees)
    return (f"BEGIN TRANSACTION LET payer = (SELECT balance FROM k.accounts WHERE id = {payer}); IF payer.balance IS NOT NULL THEN "
            f"UPDATE k.accounts SET balance = payer.balance - {amount * len(payees)} WHERE id = {payer}; {credits} "
            f"INSERT INTO k.ledger (id, amount) VALUES ({number}, {amount}); END IF COMMIT TRANSACTION")


def audit_text(group):
    reads = " ".join(f"LET a{k} = (SELECT balance FROM k.accounts WHERE id = {k});" for k in group)
    return f"BEGIN TRANSACTION {reads} SELECT {', '.join(f'a{k}.balance' for k in group)}; COMMIT TRANSACTION"


class Bank(contextlib.ExitStack):
    """The application. Its clients run in threads until stop_transactions(), and its watches until the exit."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster = cluster
        self.clients = {node: self.enter_context(Client(node.address)) for node in self.cluster.nodes}
        self.numbers, self.sent, self.acknowledged = itertools.count(), {}, set()
        # A later change of an account would hide a lost one. The ledger's rows are written once, so there it shows.
        self.mirrors = {"accounts": {}, "ledger": {}}
        self.completed, self.errors = [], []  # (kind, node) of each success, and the status of each failure
        self.stopping, self.closing = threading.Event(), threading.Event()
        self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(16))
        self.workers, self.watchers = [], []
        self.callback(self.closing.set)
        self.callback(self.stopping.set)

    def start(self):
        self.watchers = [self.pool.submit(self.keep_mirror, table) for table in self.mirrors]
        self.workers = [self.pool.submit(self.repeat, step, node)
                        for node in self.cluster.nodes for step in (self.transfer, self.transfer, self.audit)]

    def stop_transactions(self):
        self.stopping.set()
        for worker in self.workers:
            worker.result()

    def repeat(self, step, node):
        while not self.stopping.wait(0.005):
            with self.tolerating_outages():
                step(node)

    @contextlib.contextmanager
    def tolerating_outages(self):
        try:
            yield
        except grpc.RpcError as error:
            assert error.code().name in TRANSIENT, f"no restart explains {error.code().name}: {error.details()}"
            self.errors.append(error.code().name)
            time.sleep(0.1)

    def rows(self, query, node=None, **fields):
        pages = self.clients[node or self.cluster.nodes[0]].query(query, consistency=api.CONSISTENCY_QUORUM, **fields)
        return [[value.int or int(value.boolean) for value in row.values] for page in pages for row in page.rows.rows]

    def transfer(self, first_node):
        """Every second transfer has a request id, and is retried on the other nodes. The rest are sent once."""
        number, (payer, *payees) = next(self.numbers), random.sample(some_group(), random.randint(2, 4))
        self.sent[number] = random.randint(1, 1000), payer, payees
        request_id = uuid.uuid4().bytes if number % 2 else b""
        for node in [first_node, *(node for node in self.cluster.nodes if request_id and node != first_node)]:
            with self.tolerating_outages():
                result = self.rows(transfer_text(number, *self.sent[number]), node, request_id=request_id)
                assert result == [[True]], f"{node} answered transfer {number} with {result}"
                self.acknowledged.add(number)
                self.completed.append(("transfer", node))
                return

    def audit(self, node, group=None):
        group = group or some_group()
        [balances] = self.rows(audit_text(group), node)
        assert sum(balances) == OPENING_BALANCE * len(group), f"{node} read {balances} in the accounts {list(group)}"
        self.completed.append(("audit", node))

    def keep_mirror(self, table):
        """Moves to the next node every two seconds, so that each release resumes from the other's cursors."""
        cursor = b""
        for node in itertools.cycle(self.cluster.nodes):
            if self.closing.is_set():
                return
            until = time.monotonic() + 2
            with self.tolerating_outages(), Client(node.address) as client:
                for response in client.watch(f"SELECT * FROM k.{table}", cursor=cursor, snapshot=True, heartbeat_seconds=1):
                    for change in response.changes:
                        if change.kind == api.Change.RESET:
                            assert not cursor, f"{node} sent a new snapshot, which would hide lost changes"
                        else:
                            self.mirrors[table].update([ints_of(change)])
                    cursor = response.cursor or cursor
                    if time.monotonic() > until:
                        break

    def assert_healthy(self):
        self.cluster.assert_no_crash()
        for thread in self.workers + self.watchers:
            if thread.done():
                thread.result()

    def run_stage(self):
        first = len(self.completed)

        def did_enough():
            self.assert_healthy()
            counts = collections.Counter(self.completed[first:])
            return all(counts[kind, node] >= least for kind, least in PER_STAGE.items() for node in self.cluster.running())
        eventually(did_enough)

    def upgrade(self, node, end):
        end(node)
        self.run_stage()
        node.program = BIN / "tholosd"
        self.cluster.start()
        self.cluster.tool("status", "--wait-up", 3, "--restored", on=node)
        self.run_stage()


@pytest.fixture(scope="module")
def bank():
    with Cluster(balance_after=0) as cluster:
        old = released(RELEASE) / "tholosd"
        for _ in range(3):
            cluster.add().program = old
        cluster.start()
        with Bank(cluster) as bank:
            yield bank


def test_the_old_release_takes_the_load(bank):
    bank.cluster.create_keyspace("k", 3)
    bank.cluster.cql("CREATE TABLE k.accounts (id int PRIMARY KEY, balance int) WITH cdc = true; "
                     "CREATE TABLE k.ledger (id int PRIMARY KEY, amount int) WITH cdc = true")
    for account in itertools.chain(*GROUPS):
        bank.rows(f"INSERT INTO k.accounts (id, balance) VALUES ({account}, {OPENING_BALANCE})")
    bank.start()
    bank.run_stage()


def test_the_first_node_is_upgraded(bank):
    bank.upgrade(bank.cluster.nodes[0], Node.stop)


def test_the_second_node_is_killed_and_upgraded(bank):
    bank.upgrade(bank.cluster.nodes[1], Node.kill)


def test_the_mixed_cluster_builds_a_view(bank):
    bank.clients[bank.cluster.nodes[0]].execute(CREATE_VIEW)
    bank.run_stage()


def test_the_last_node_is_upgraded(bank):
    bank.upgrade(bank.cluster.nodes[2], Node.stop)


def test_the_load_goes_on_at_the_new_format_level(bank):
    eventually(lambda: f"Format level {NEW_LEVEL} is in force" in bank.cluster.tool("upgrade", on=bank.cluster.nodes[2]))
    bank.run_stage()


def test_every_acknowledged_transfer_counts_once(bank):
    bank.stop_transactions()
    for group in GROUPS:
        bank.audit(bank.cluster.nodes[0], group)  # This also completes or aborts the transfers whose outcome is unknown.
    applied = {number for number, in bank.rows("SELECT id FROM k.ledger")}
    assert bank.acknowledged <= applied, f"the ledger lacks {bank.acknowledged - applied}"
    expected = dict.fromkeys(itertools.chain(*GROUPS), OPENING_BALANCE)
    for amount, payer, payees in map(bank.sent.get, applied):
        for payee in payees:
            expected[payer] -= amount
            expected[payee] += amount
    balances = dict(bank.rows("SELECT id, balance FROM k.accounts"))
    assert balances == expected, f"the accounts and the ledger disagree: {sorted(balances.items() ^ expected.items())}"
    print(f"{len(bank.sent)} transfers sent, {len(applied)} applied, {len(bank.acknowledged)} acknowledged; "
          f"{len(bank.completed) - len(bank.acknowledged)} audits; errors: {dict(collections.Counter(bank.errors))}")


def test_the_mirrors_equal_the_tables(bank):
    tables = {table: dict(bank.rows(f"SELECT * FROM k.{table}")) for table in bank.mirrors}
    eventually(lambda: bank.mirrors == tables or any(watcher.done() for watcher in bank.watchers))
    bank.assert_healthy()


def test_the_view_equals_the_ledger(bank):
    ledger = sorted(bank.rows("SELECT id, amount FROM k.ledger"))
    eventually(lambda: sorted(bank.rows("SELECT id, amount FROM k.by_amount")) == ledger)
    bank.assert_healthy()
