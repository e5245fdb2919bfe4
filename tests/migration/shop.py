"""The application that live_test.py moves: random writes with client timestamps, through the Python driver."""
import decimal
import random
import threading
import time
from typing import Any

from cassandra.cluster import Cluster

SCHEMA = [
    "CREATE TABLE orders (customer int, id int, version bigint, note text, total decimal, tags set<text>, "
    "items map<text, int>, route frozen<list<int>>, PRIMARY KEY (customer, id))",
    "CREATE TABLE visits (customer int, id int, name text static, seen timestamp, cookie blob, "
    "PRIMARY KEY (customer, id)) WITH CLUSTERING ORDER BY (id DESC)",
]
SCALARS = {"orders": ["version", "note", "total"], "visits": ["name", "seen", "cookie"]}
COLLECTIONS = {"orders": ["tags", "items", "route"], "visits": []}
CUSTOMERS, ROWS_PER_CUSTOMER = 1000, 6
TEXTS = ["tea", "", 'a "gift", wrapped', "two\nlines", "C:\\new", "Ζεύς 🏛", " padded "]

ROW = "WHERE customer = :customer AND id = :id"
UPDATE_ORDER = "UPDATE shop.orders USING TIMESTAMP :at AND TTL :life SET version = :at, route = :route"
# Each statement has its relative frequency.
WRITES = {
    "INSERT INTO shop.orders (customer, id, version, note, total, tags, items, route) "
    "VALUES (:customer, :id, :at, :note, :total, :tags, :items, :route) USING TIMESTAMP :at AND TTL :life": 12,
    f"{UPDATE_ORDER}, total = :total, tags = tags + :tags {ROW}": 4,
    f"{UPDATE_ORDER}, note = null, tags = tags - :tags {ROW}": 3,
    f"{UPDATE_ORDER}, items = items + :items {ROW}": 3,
    f"DELETE FROM shop.orders USING TIMESTAMP :at {ROW}": 2,
    "DELETE FROM shop.orders USING TIMESTAMP :at WHERE customer = :customer AND id > :id": 1,
    "DELETE FROM shop.orders USING TIMESTAMP :at WHERE customer = :customer": 1,
    "INSERT INTO shop.visits (customer, id, seen, cookie) VALUES (:customer, :id, :seen, :cookie) "
    "USING TIMESTAMP :at AND TTL :life": 6,
    "UPDATE shop.visits USING TIMESTAMP :at SET name = :note WHERE customer = :customer": 1,
    f"DELETE seen, cookie FROM shop.visits USING TIMESTAMP :at {ROW}": 1,
    f"DELETE FROM shop.visits USING TIMESTAMP :at {ROW}": 1,
}


class Client:
    """A session of the driver, with the writes prepared."""

    def __init__(self, address: str) -> None:
        self.cluster = Cluster([address], connect_timeout=30, control_connection_timeout=30)
        self.session = self.cluster.connect()
        self.prepared = {statement: self.session.prepare(statement) for statement in WRITES}


class Application:
    """Writes in a thread of its own between `start` and `stop`, never for a negative customer, and never retries."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.clients: list[Client] = []
        self.writes = 0
        self.errors: list[Exception] = []
        self.lock, self.stopping = threading.Lock(), threading.Event()

    def connect(self, *addresses: str) -> None:
        """Sends all further writes to each of the addresses, and reads to the first."""
        clients = [Client(address) for address in addresses]
        with self.lock:
            previous, self.clients = self.clients, clients
        for client in previous:
            client.cluster.shutdown()

    def note(self, customer: int) -> str:
        return self.clients[0].session.execute(f"SELECT note FROM shop.orders WHERE customer = {customer}").one().note

    def write(self, count: int) -> None:
        for _ in range(count):
            with self.lock:
                statement, values = self.random.choices(list(WRITES), list(WRITES.values()))[0], self._values()
                for client in self.clients:
                    client.session.execute(client.prepared[statement], values)
                self.writes += 1

    def start(self) -> None:
        self.stopping.clear()
        self.thread = threading.Thread(target=self._keep_writing, daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join()

    def _keep_writing(self) -> None:
        # At this rate, many rows of the snapshot are never overwritten.
        while not self.stopping.wait(0.02):
            try:
                self.write(1)
            except Exception as error:
                self.errors.append(error)

    def _values(self) -> dict[str, Any]:
        number, choice = self.random.randrange, self.random.choice
        return {"customer": number(CUSTOMERS), "id": number(ROWS_PER_CUSTOMER), "at": time.time_ns() // 1000,
                "life": choice([0, 0, 50_000, 900_000]), "note": choice(TEXTS),
                "total": decimal.Decimal(number(100_000)).scaleb(-2), "tags": {choice(TEXTS), choice(TEXTS)},
                "items": {choice(TEXTS): number(9)}, "route": [number(9), number(9)],
                "seen": number(2 * 10**12), "cookie": self.random.randbytes(1 + number(20))}
