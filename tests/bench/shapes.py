"""The statements of wide-column applications, and clients that send them to measure a server's CPU time.

All run at QUORUM, with 64 in flight on two connections. A client checks the number of rows, and decodes nothing else.
"""

import itertools
import queue
import random
import re
import socket
import struct
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

ROOMS, MESSAGES_EACH, USERS = 600, 300, 30_000
TABLES = [("messages (room int, at timestamp, author uuid, body text, kind int, likes bigint, edited boolean, score double, "
           "PRIMARY KEY (room, at)) WITH CLUSTERING ORDER BY (at DESC)"),
          "users (id int PRIMARY KEY, name text, mail text, born timestamp, visits bigint, tags set<text>, options map<text, text>)",
          "pairs (k int PRIMARY KEY, v blob)"]
SENTENCE = b"the order was sent to our new office and will arrive on monday please check if all parts are there thanks"
WORDS = SENTENCE.split()
POST = "INSERT INTO %s.messages (room, at, author, body, kind, likes, edited, score) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
JOIN = "INSERT INTO %s.users (id, name, mail, born, visits, tags, options) VALUES (?, ?, ?, ?, ?, ?, ?)"
PUT = "INSERT INTO %s.pairs (k, v) VALUES (?, ?)"
Statement = tuple[str, list[bytes]]


def int32(value: int) -> bytes:
    return struct.pack(">i", value)


def int64(value: int) -> bytes:
    return struct.pack(">q", value)


def sized(value: bytes) -> bytes:
    return int32(len(value)) + value


def collection(count: int, parts) -> bytes:
    return int32(count) + b"".join(map(sized, parts))


def message(r: random.Random, room: int, n: int) -> list[bytes]:
    author = (r.randrange(500) * 0x9E3779B97F4A7C15F39CC0605CEDC835 % 2**128).to_bytes(16, "big")
    return [int32(room), int64(1_700_000_000_000 + n * 1000), author, b" ".join(r.choices(WORDS, k=12)), int32(r.randrange(4)),
            int64(r.randrange(99)), b"\0", struct.pack(">d", r.random())]


def user(r: random.Random, n: int) -> list[bytes]:
    tags, keys = sorted(r.sample(WORDS, 5)), sorted(r.sample(WORDS, 5))
    return [int32(n), b" ".join(r.choices(WORDS, k=2)), b"u%d@example.org" % n, int64(r.randrange(10**12)), int64(r.randrange(999)),
            collection(5, tags), collection(5, [part for key in keys for part in (key, r.choice(WORDS))])]


@dataclass
class Shape:
    rows: int | None  # in each answer
    distinct: int  # requests, which are sent round and round
    statements: Callable[[random.Random, int], list[Statement]]  # Several make a batch.
    logged: bool = False


def read(rows: int, distinct: int, text: str, values: Callable[[random.Random], list[bytes]]) -> Shape:
    return Shape(rows, distinct, lambda r, _: [(text, values(r))])


def any_room(r: random.Random) -> list[bytes]:
    return [int32(r.randrange(ROOMS))]


def any_user(r: random.Random) -> list[bytes]:
    return [int32(r.randrange(USERS))]


READS = {
    "One value by key": read(1, 20_000, "SELECT v FROM r.pairs WHERE k = ?", any_user),
    "One row of a wide partition": read(1, 20_000, "SELECT * FROM r.messages WHERE room = ? AND at = ?",
                                        lambda r: message(r, r.randrange(ROOMS), r.randrange(MESSAGES_EACH))[:2]),
    "Newest row": read(1, 5000, "SELECT * FROM r.messages WHERE room = ? LIMIT 1", any_room),
    "Newest 50 rows": read(50, 5000, "SELECT * FROM r.messages WHERE room = ? LIMIT 50", any_room),
    "50 rows, reversed": read(50, 5000, "SELECT * FROM r.messages WHERE room = ? ORDER BY at ASC LIMIT 50", any_room),
    "Three columns of 50 rows": read(50, 5000, "SELECT at, author, body FROM r.messages WHERE room = ? LIMIT 50", any_room),
    "Row with collections": read(1, 20_000, "SELECT * FROM r.users WHERE id = ?", any_user),
    "`IN` of 10 partitions": read(10, 5000, "SELECT name, mail FROM r.users WHERE id IN ?",
                                  lambda r: [collection(10, map(int32, r.sample(range(USERS), 10)))]),
    "Scan of 2,000 rows": read(2000, 500, "SELECT * FROM r.messages WHERE token(room) > ? LIMIT 2000",
                               lambda r: [int64(r.randrange(-2**63, 2**62))]),
}
# The keys of writes begin with these two bytes, which a client replaces to write new partitions.
KEY_BASE = 0x7F7E << 16
WRITES = {
    "One value": Shape(None, 30_000, lambda r, n: [(PUT % "w", [int32(KEY_BASE + n), r.randbytes(100)])]),
    "Eight columns with a TTL": Shape(None, 30_000, lambda r, n: [(POST % "w" + " USING TTL 86400", message(r, KEY_BASE + n % ROOMS, n))]),
    "A row with a set and a map": Shape(None, 20_000, lambda r, n: [(JOIN % "w", user(r, KEY_BASE + n))]),
    "Batch of 20 rows in one partition": Shape(None, 1500, lambda r, n: [
        (POST % "w", message(r, KEY_BASE + n % ROOMS, 20 * n + i)) for i in range(20)]),
    "Logged batch of two tables": Shape(None, 10_000, lambda r, n: [
        (POST % "w", message(r, KEY_BASE + n % ROOMS, n)),
        ("UPDATE w.users SET visits = ? WHERE id = ?", [int64(n), int32(KEY_BASE + ROOMS + n)])], logged=True),
}


class Client:
    """Speaks version 4 of the native protocol."""

    STARTUP, OPTIONS, QUERY, RESULT, PREPARE, EXECUTE, BATCH = 1, 5, 7, 8, 9, 10, 13
    QUORUM = b"\0\4"
    WARNINGS = 8  # a flag of a frame

    def __init__(self, name: str, host: str, cpu: Callable[[], float]) -> None:
        self.name, self.cpu, self.ids, self.key_bases = name, cpu, {}, itertools.count(1)
        self.links = [self.connect(host, number) for number in range(2)]
        self.readers = [link.makefile("rb", 1 << 20) for link in self.links]
        for link, reader in zip(self.links, self.readers, strict=True):
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            link.sendall(b"\4\0\0\0" + bytes([self.STARTUP]) + sized(b"\0\1\0\x0bCQL_VERSION\0\x053.0.0"))
            reader.read(9)

    def connect(self, host: str, shard: int) -> socket.socket:
        """Tries until it reaches this shard, if the node has it. By chance, one build could get two shards and the other only one."""
        for _ in range(1000):
            link = socket.create_connection((host, 9042), 120)
            link.sendall(b"\4\0\0\0" + bytes([self.OPTIONS]) + sized(b""))
            with link.makefile("rb") as reader:
                supported = reader.read(int.from_bytes(reader.read(9)[5:], "big"))
            numbers = dict(re.findall(rb"SCYLLA_(SHARD|NR_SHARDS)\x00\x01\x00.(\d+)", supported))
            if not numbers or int(numbers[b"SHARD"]) == shard % int(numbers[b"NR_SHARDS"]):
                return link
            link.close()
        sys.exit(f"{self.name}: no connection reaches shard {shard}")

    def receive_any(self, link: int) -> tuple[int, bytes]:
        """Returns the opcode, and the body without warnings."""
        head = self.readers[link].read(9)
        body = self.readers[link].read(int.from_bytes(head[5:], "big"))
        if not head[1] & self.WARNINGS:
            return head[4], body
        at = 2
        for _ in range(int.from_bytes(body[:2], "big")):
            at += 2 + int.from_bytes(body[at:at + 2], "big")
        return head[4], body[at:]

    def receive(self, link: int) -> bytes:
        opcode, body = self.receive_any(link)
        if opcode != self.RESULT:
            sys.exit(f"{self.name}: {body[:200]!r}")
        return body

    def call(self, opcode: int, body: bytes) -> bytes:
        self.links[0].sendall(b"\4\0\0\0" + bytes([opcode]) + sized(body))
        return self.receive(0)

    def query(self, text: str) -> None:
        self.call(self.QUERY, sized(text.encode()) + self.QUORUM + b"\0")

    def id_of(self, text: str) -> bytes:
        if text not in self.ids:
            answer = self.call(self.PREPARE, sized(text.encode()))
            self.ids[text] = answer[6:6 + int.from_bytes(answer[4:6], "big")]
        return self.ids[text]

    def encode(self, statements: list[Statement], logged: bool) -> bytes:
        parts = [(struct.pack(">H", len(self.id_of(text))) + self.id_of(text), struct.pack(">H", len(values)) + b"".join(map(sized, values)))
                 for text, values in statements]
        if len(parts) == 1:  # It has values and a page size, and skips the metadata.
            return bytes([self.EXECUTE]) + sized(parts[0][0] + self.QUORUM + b"\7" + parts[0][1] + int32(5000))
        return bytes([self.BATCH]) + sized(struct.pack(">BH", not logged, len(parts)) + b"".join(b"\1" + b"".join(part) for part in parts) +
                                           self.QUORUM + b"\0")

    def send(self, link: int, requests: list[bytes]) -> None:
        self.links[link].sendall(b"".join(b"\4\0\0" + bytes([stream]) + request for stream, request in enumerate(requests)))

    def await_answers(self, link: int, count: int, rows: int | None) -> None:
        for _ in range(count):
            body = self.receive(link)
            if rows is not None and int.from_bytes(body[12:16], "big") != rows:
                sys.exit(f"{self.name}: an answer does not have {rows} rows: {body[:40]!r}")

    def exchange(self, requests: Iterator[bytes], rows: int | None) -> int:
        """Keeps both connections busy once. Returns the number of requests."""
        parts = [list(itertools.islice(requests, 32 if (rows or 0) < 1000 else 2)) for _ in range(2)]
        for link, part in enumerate(parts):
            self.send(link, part)
        for link, part in enumerate(parts):
            self.await_answers(link, len(part), rows)
        return sum(map(len, parts))

    def send_all(self, requests: Iterable[bytes], rows: int | None) -> None:
        left = iter(requests)
        while self.exchange(left, rows):
            pass

    def create_tables(self, replicas: int, pause: float) -> None:
        for keyspace in "rw":
            for text in (f"KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}",
                         *(f"TABLE {keyspace}.{table}" for table in TABLES)):
                self.query(f"CREATE {text}")
        time.sleep(pause)

    def truncate(self) -> None:
        """Empties the tables that are written."""
        for table in TABLES:
            self.query(f"TRUNCATE w.{table.split()[0]}")

    def load(self, flush: Callable[[], object]) -> None:
        """Writes the rows that are read, in three parts."""
        r = random.Random(1)
        for third in range(3):
            times = range(third * MESSAGES_EACH // 3, (third + 1) * MESSAGES_EACH // 3)
            statements = [*((POST % "r", message(r, room, n)) for n in times for room in range(ROOMS)),
                          *((JOIN % "r", user(r, n)) for n in range(third, USERS, 3)),
                          *((PUT % "r", [int32(n), r.randbytes(100)]) for n in range(third, USERS, 3))]
            self.send_all([self.encode([statement], logged=False) for statement in statements], None)
            flush()

    def load_of(self, shape: Shape) -> Callable[[float], float]:
        """A function that sends the shape for so many seconds, and returns the CPU microseconds of one request."""
        r = random.Random(2)
        requests = itertools.cycle([self.encode(shape.statements(r, n), shape.logged) for n in range(shape.distinct)])

        def send_for(seconds: float) -> float:
            before, end, done = self.cpu(), time.monotonic() + seconds, 0
            while time.monotonic() < end:
                done += self.exchange(requests, shape.rows)
            return (self.cpu() - before) * 1e6 / done
        return send_for

    def new_rows_of(self, shape: Shape) -> Callable[[], None]:
        """A function that sends each distinct write of the shape once, to partitions that did not exist."""
        r = random.Random(2)
        requests = [self.encode(shape.statements(r, n), shape.logged) for n in range(shape.distinct)]

        def send_once() -> None:
            old, new = sized(int32(KEY_BASE))[:-2], sized(int32(next(self.key_bases) << 16))[:-2]
            self.send_all((request.replace(old, new) for request in requests), None)
        return send_once


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def field(number: int, value: bytes | int) -> bytes:
    """In Protobuf's encoding."""
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def fields(data: memoryview) -> Iterator[tuple[int, memoryview | int]]:
    """Of a message that has only varints and bytes."""
    at = 0
    while at < len(data):
        tag, value, shift = data[at], 0, 0
        while True:
            at += 1
            value, shift = value | (data[at] & 0x7F) << shift, shift + 7
            if data[at] < 0x80:
                break
        end = at + 1 + (value if tag & 7 else 0)
        yield tag >> 3, data[at + 1:end] if tag & 7 else value
        at = end


class GrpcClient(Client):
    """Sends the same over two Session streams of proto/tholos/v1/tholos.proto, with raw values and rows, as Tholos's clients do."""

    def __init__(self, name: str, host: str, cpu: Callable[[], float]) -> None:
        import grpc  # The native client needs no package.
        super().__init__(name, host, cpu)  # Both protocols have the same prepared statements.
        self.channel = grpc.insecure_channel(f"{host}:9043", [("grpc.enable_http_proxy", 0)])
        self.outputs = [queue.SimpleQueue() for _ in range(2)]
        self.streams = [self.channel.stream_stream("/tholos.v1.Tholos/Session")(iter(output.get, None)) for output in self.outputs]

    def encode(self, statements: list[Statement], logged: bool) -> bytes:
        parts = [(field(2, self.id_of(text)), b"".join(map(sized, values))) for text, values in statements]
        if len(parts) == 1:
            return field(3, parts[0][0] + field(9, 1) + field(10, 1) + field(12, parts[0][1]))
        return field(5, field(1, int(not logged)) + b"".join(field(2, name + field(4, values)) for name, values in parts))

    def send(self, link: int, requests: list[bytes]) -> None:
        self.outputs[link].put(b"".join(field(1, field(1, call) + request) for call, request in enumerate(requests, 1)))

    def await_answers(self, link: int, count: int, rows: int | None) -> None:
        while count > 0:
            for _, answer in fields(memoryview(next(self.streams[link]))):
                result = dict(fields(answer)).get(3)
                if result is None or (rows is not None and dict(fields(dict(fields(result))[1])).get(4) != rows):
                    sys.exit(f"{self.name}: {bytes(answer[:200])!r}")
                count -= 1
