"""The bank's tables and operations. Each operation adds to a row of its own, which shows how often it was applied."""
import contextlib
import functools
import itertools
import random
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

ACCOUNTS, OPENING_BALANCE = 1000, 100
# The documents with the lowest ids are large. A transaction can select at most 1 MiB.
DOCUMENTS, LARGE_DOCUMENTS, LARGE_BYTES = 500, 40, 900_000
# Only the Python driver resends after a closed connection, so it has the most requests in progress when a node ends.
TELLERS = {"python-v4": 24, "python-v5": 24, "java": 6, "grpc": 6}

PAYMENT = ("UPDATE bank.accounts SET balance -= :amount WHERE id = :payer; "
           "UPDATE bank.accounts SET balance += :amount WHERE id = :payee; "
           "UPDATE bank.receipts SET marks += [1] WHERE id = :id;")
# A marker names a field of Operation.
TEMPLATES = {
    "transfer": f"BEGIN TRANSACTION SELECT * FROM bank.documents WHERE id = :document; {PAYMENT} COMMIT TRANSACTION",
    "conditional": "BEGIN TRANSACTION LET payer = (SELECT balance FROM bank.accounts WHERE id = :payer); "
                   "SELECT * FROM bank.accounts WHERE id = :payer; "
                   f"IF payer.balance >= :amount THEN {PAYMENT} END IF COMMIT TRANSACTION",
    "append": "UPDATE bank.journal SET marks = marks + [1] WHERE id = :id",
    "increment": "UPDATE bank.visits SET marks = marks + 1 WHERE id = :id",
}
MARKER = re.compile(r":(\w+)")
STATEMENTS = {kind: MARKER.sub("?", template) for kind, template in TEMPLATES.items()}
TABLE_OF = {"transfer": "receipts", "conditional": "receipts", "append": "journal", "increment": "visits"}


@dataclass
class Operation:
    id: int
    began: str
    client: str
    phase: str
    kind: str
    payer: int
    payee: int
    amount: int
    document: int
    outcome: str = "unknown"
    detail: str = ""

    def values(self):
        return [getattr(self, name) for name in MARKER.findall(TEMPLATES[self.kind])]


def create_tables(cluster):
    cluster.create_keyspace("bank", 3)
    cluster.cql("""
        CREATE TABLE bank.accounts (id int PRIMARY KEY, balance int);
        CREATE TABLE bank.documents (id int PRIMARY KEY, content blob);
        CREATE TABLE bank.receipts (id int PRIMARY KEY, marks list<int>);
        CREATE TABLE bank.journal (id int PRIMARY KEY, marks list<int>) WITH transactional_mode = 'full';
        CREATE TABLE bank.visits (id int PRIMARY KEY, marks counter)""")
    path = cluster.directory / "rows.csv"

    def load(table, rows):
        path.write_text("".join(f"{key},{value}\n" for key, value in rows))
        cluster.cql(f"CONSISTENCY ALL; COPY bank.{table} FROM '{path}'")

    load("accounts (id, balance)", ((key, OPENING_BALANCE) for key in range(ACCOUNTS)))
    load("documents (id, content)", ((key, "0x00") for key in range(LARGE_DOCUMENTS, DOCUMENTS)))
    content = "0x" + random.Random(0).randbytes(LARGE_BYTES).hex()  # Drivers would compress a regular pattern.
    for key in range(LARGE_DOCUMENTS):
        load("documents (id, content)", [(key, content)])


@contextlib.contextmanager
def repeating(jobs):
    """Repeats each job in a thread of its own during the block, and raises the jobs' errors after it."""
    over = threading.Event()

    def repeat(job):
        while not over.is_set():
            job()

    with ThreadPoolExecutor(max(len(jobs), 1)) as pool:
        try:
            futures = [pool.submit(repeat, job) for job in jobs]
            yield
        finally:
            over.set()
    for future in futures:
        future.result()


class Bank:
    def __init__(self, cluster, clients, seed):
        self.cluster, self.clients, self.random = cluster, clients, random.Random(seed)
        self.operations, self.ids, self.phase = [], itertools.count(), None
        for client in clients:
            client.wait_ready()

    def open(self, phase, counters):
        """Returns a context in which all clients are busy. When it has ended, each operation has an outcome."""
        self.phase = phase
        kinds = ["transfer", "transfer", "conditional", "append"] + ["increment"] * (4 if counters else 0)
        return repeating([functools.partial(self._serve_customer, client, kinds)
                          for client in self.clients for _ in range(TELLERS[client.name])])

    def burst(self, client):
        """Selects all large documents at once. The client then stalls, so that the responses stay on the nodes."""
        node = self._any_node()
        waits = [client.send(self._new_operation(client, "transfer", document), node)
                 for document in [*range(LARGE_DOCUMENTS)] * 2]
        time.sleep(0.3)
        client.process.send_signal(signal.SIGSTOP)
        try:
            time.sleep(1.2)
        finally:
            client.process.send_signal(signal.SIGCONT)
        for wait in waits:
            wait()

    def _serve_customer(self, client, kinds):
        document = self.random.randrange(LARGE_DOCUMENTS, DOCUMENTS)
        operation = self._new_operation(client, self.random.choice(kinds), document)
        client.send(operation, self._any_node())()
        if operation.outcome in ("refused", "unknown"):
            time.sleep(0.1)

    def _new_operation(self, client, kind, document):
        payer, payee = self.random.sample(range(ACCOUNTS), 2)
        operation = Operation(next(self.ids), time.strftime("%T"), client.name, self.phase, kind, payer, payee,
                              self.random.randint(1, 2 * OPENING_BALANCE), document)
        self.operations.append(operation)
        return operation

    def _any_node(self):
        return self.random.choice(self.cluster.running()).address
