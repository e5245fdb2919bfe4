"""The limits that the manual states, with a request of any size for each, and a client of each front end that sends them unchanged."""
import contextlib
import random
import socket
import ssl
import struct
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from harness import tool
from harness.grpc_api import api, grpc

MEMORY_MIB = 256
MIB = 1 << 20
TIMEOUT_SECONDS = 120
TABLES = f"""CREATE TABLE k.t (p int, c int, d int, n int, v blob, s text, l list<int>, e set<int>, m map<int, int>, f frozen<list<int>>,
                              g frozen<list<list<int>>>, PRIMARY KEY (p, c, d));
            CREATE TABLE k.wide (p int PRIMARY KEY{''.join(f', c{i} int' for i in range(999))});
            CREATE TYPE k.fields (s set<int>{''.join(f', f{i} int' for i in range(1999))});
            CREATE TABLE k.typed (p int PRIMARY KEY, l list<frozen<fields>>);
            CREATE TABLE k.large (p int PRIMARY KEY, v blob);
            INSERT INTO k.large (p, v) VALUES (0, 0x{'00' * 200_000});
            CREATE TABLE k.keys (p blob, c blob, PRIMARY KEY (p, c));
            CREATE TABLE k.ordered (p int, c int, v blob, PRIMARY KEY (p, c));
            CREATE TABLE k.small (p int PRIMARY KEY, n int);
            INSERT INTO k.small (p, n) VALUES (0, 0)"""
ROW = "p = 0 AND c = 0 AND d = 0"


class Request(NamedTuple):
    """A statement, or with `rows` a batch that has it once for each of them. Values are ints, bytes, texts, () and lists of these."""
    text: str
    values: tuple = ()
    rows: list | None = None
    prepared: bool = False


class Limit(NamedTuple):
    name: str
    size: int  # the greatest that is accepted, or nearly
    beyond: int
    refusal: str  # a regular expression
    make: Callable[[int], Request]
    memory_mib: int = MEMORY_MIB  # With less, the full size may be refused for its memory.


def numbers(count):
    return ",".join(map(str, range(count)))


def ones(count):
    return ",".join("1" * count)


def noise(count):
    return random.Random(count).randbytes(count)


def stated(name, size, refusal, make, **more):
    """The refusal names the size, or else the text."""
    return Limit(name, size, size + 1, refusal or rf"\b{size}\b", make, **more)


def nearly(name, size, refusal, make, **more):
    """The request's other parts count too."""
    return Limit(name, size - size // 100, size + size // 100, refusal, make, **more)


def two_lists(count):
    first = max(each for each in range(1, 317) if count % each == 0)
    return list(range(first)), list(range(count // first))


def nested(count):
    """The text of a list with so many numbers, in lists of a thousand."""
    return f"[{','.join([f'[{ones(1000)}]'] * (count // 1000))}]"


def batch_of(count, statement):
    return f"BEGIN UNLOGGED BATCH {''.join(f'{statement.format(c)};' for c in range(count))} APPLY BATCH"


BYTES, TOKENS, MEMORY = "16777216|16842752", "2097152", "a third of this node's `memory`"
INSERT = "INSERT INTO k.t (p, c, d) VALUES (0, {}, 0)"
LIMITS = [
    nearly("text literal", 16 * MIB, BYTES, lambda n: Request(f"UPDATE k.t SET s = '{'x' * n}' WHERE {ROW}")),
    nearly("blob literal", 8 * MIB, BYTES, lambda n: Request(f"UPDATE k.t SET v = 0x{'ab' * n} WHERE {ROW}")),
    nearly("comment", 16 * MIB, BYTES, lambda n: Request(f"SELECT n FROM k.small /* {'x' * n} */")),
    nearly("tokens", MIB, TOKENS, lambda n: Request(f"UPDATE k.t SET g = {nested(n)} WHERE {ROW}"), memory_mib=1536),
    stated("nesting", 199, "200", lambda n: Request(f"UPDATE k.t SET n = {'(' * n}1{')' * n} WHERE {ROW}")),
    stated("operators", 1000, "", lambda n: Request(f"UPDATE k.t SET n = 1{' + 1' * n} WHERE {ROW}")),
    stated("relations", 1000, "",
           lambda n: Request(f"SELECT n FROM k.t WHERE {' AND '.join(f'l CONTAINS {i}' for i in range(n))} ALLOW FILTERING")),
    stated("selectors", 10_000, "", lambda n: Request(f"SELECT {','.join('n' * n)} FROM k.small")),
    stated("markers", 65_535, "", lambda n: Request(f"UPDATE k.t SET f = [{','.join('?' * n)}] WHERE {ROW}", (1,) * min(n, 65_535))),
    stated("key", 65_535, "", lambda n: Request("INSERT INTO k.keys (p, c) VALUES (?, 0x00)", (bytes(n),))),
    stated("value", 16 * MIB, "", lambda n: Request(f"UPDATE k.t SET v = ? WHERE {ROW}", (noise(n),))),
    nearly("conditional value", 16 * MIB, BYTES, lambda n: Request("UPDATE k.t SET v = ? WHERE p = -1 AND c = 0 AND d = 0 IF n != 7", (noise(n),))),
    nearly("value of a transaction", MIB, "1048576",
           lambda n: Request("BEGIN TRANSACTION UPDATE k.ordered SET v = ? WHERE p = 0 AND c = 0; COMMIT TRANSACTION", (noise(n),))),
    nearly("value of small elements", 2 * MIB, BYTES, lambda n: Request(f"UPDATE k.t SET g = ? WHERE {ROW}", ([[1] * 1000] * (n // 1000),)),
           memory_mib=1536),
    nearly("JSON values", 500_000, "500000", lambda n: Request("INSERT INTO k.t JSON ?", (f'{{"p": 0, "c": 0, "d": 0, "g": {nested(n)}}}',))),
    stated("filter of literals", 100_000, "", lambda n: Request(f"SELECT p FROM k.small WHERE n IN ({numbers(n)}) ALLOW FILTERING")),
    stated("bound filter", 100_000, "", lambda n: Request("SELECT p FROM k.small WHERE n IN ? ALLOW FILTERING", (list(range(n)),))),
    stated("list literal", 100_000, "", lambda n: Request(f"UPDATE k.t SET l = [{numbers(n)}] WHERE {ROW}")),
    stated("map literal", 100_000, "", lambda n: Request(f"UPDATE k.t SET m = {{{','.join(f'{i}:1' for i in range(n))}}} WHERE {ROW}")),
    stated("bound set", 100_000, "", lambda n: Request(f"UPDATE k.t SET e = ? WHERE {ROW}", (list(range(n)),))),
    stated("JSON set", 100_000, "", lambda n: Request("INSERT INTO k.t JSON ?", (f'{{"p": 0, "c": 0, "d": 0, "e": [{numbers(n)}]}}',))),
    stated("read of partitions", 100_000, "", lambda n: Request("SELECT n FROM k.small WHERE p IN ?", (list(range(n)),))),
    stated("read of rows", 100_000, "", lambda n: Request("SELECT n FROM k.t WHERE p = 0 AND c IN ? AND d IN ?", two_lists(n))),
    stated("write of partitions", 100_000, "", lambda n: Request("UPDATE k.t SET n = 1 WHERE p IN ? AND c = 0 AND d = 0", (list(range(n)),))),
    stated("write of rows", 100_000, "", lambda n: Request("UPDATE k.t SET n = 1 WHERE p = 0 AND c IN ? AND d IN ?", two_lists(n))),
    stated("deletion of ranges", 100_000, "", lambda n: Request("DELETE FROM k.t WHERE p = 0 AND c IN ?", (list(range(n)),))),
    stated("prepared batch", 65_535, "", lambda n: Request(INSERT.format("?"), rows=[(c,) for c in range(n)], prepared=True)),
    stated("unprepared batch", 65_535, "", lambda n: Request(INSERT.format("?"), rows=[(c,) for c in range(n)])),
    stated("batch in one text", 65_535, "", lambda n: Request(batch_of(n, INSERT)), memory_mib=1536),
    stated("batch of range deletions", 65_535, "",
           lambda n: Request("DELETE FROM k.t WHERE p = 0 AND c = ? AND d > 0", rows=[(c,) for c in range(n)], prepared=True)),
    stated("columns", 2000, "",
           lambda n: Request(f"CREATE TABLE IF NOT EXISTS k.of_{n} (p int PRIMARY KEY{''.join(f', c{i} int' for i in range(n - 1))})")),
]
# These are within the limits of a message, and would become gigabytes.
EXCESSES = {
    "batch of many values": (MEMORY, lambda: Request(INSERT.format(0), rows=[(b"",) * 60_000] * 60)),
    "many tokens": (MEMORY, lambda: Request(f"UPDATE k.t SET g = {nested(1_000_000)} WHERE {ROW}")),
    "batch of many texts": (MEMORY, lambda: Request(batch_of(65_535, INSERT))),
    "batch of wide statements": (MEMORY, lambda: Request(batch_of(3000, "INSERT INTO k.wide JSON ?"))),
    "JSON of small elements": ("500000", lambda: Request("INSERT INTO k.t JSON ?", (f'{{"f": [{ones(8_000_000)}]}}',))),
    "missing fields of literals": (MEMORY, lambda: Request(f"UPDATE k.typed SET l = [{','.join(['{f0: 1}'] * 50_000)}] WHERE p = 0")),
    "missing fields of values": (MEMORY, lambda: Request("UPDATE k.typed SET l = ? WHERE p = 0", ([()] * 50_000,))),
    "missing fields of JSON": ("17825792", lambda: Request("INSERT INTO k.typed JSON ?", (f'{{"p": 0, "l": [{",".join(["{}"] * 50_000)}]}}',))),
    "one value selected often": ("64 MiB", lambda: Request(f"SELECT {','.join('v' * 5000)} FROM k.large")),
}


class Refused(Exception):
    def __init__(self, message, overloaded, body=b""):
        super().__init__(message)
        self.overloaded, self.body = overloaded, body


def sized(prefix, body):
    return struct.pack(prefix, len(body)) + body


class Native(contextlib.AbstractContextManager):
    """Version 4 of the protocol. A driver would refuse some of these requests itself."""

    def __init__(self, node, authority, **options):
        self._socket = socket.create_connection((node.address, 9042), timeout=TIMEOUT_SECONDS)
        if authority:
            context = ssl.create_default_context(cadata=authority)
            context.check_hostname = False
            self._socket = context.wrap_socket(self._socket)
        self._answers = self._socket.makefile("rb")
        words = [word for pair in {"CQL_VERSION": "3.0.0", **options}.items() for word in pair]
        self.send(self.frame(1, struct.pack(">H", len(words) // 2) + b"".join(sized(">H", word.encode()) for word in words)))

    def __exit__(self, *_):
        self._answers.close()
        self._socket.close()

    @staticmethod
    def frame(opcode, body):
        return struct.pack(">BBHBI", 4, 0, 0, opcode, len(body)) + body

    @staticmethod
    def _values(values):
        def encode(value):
            match value:
                case int():
                    return struct.pack(">i", value)
                case list():
                    return struct.pack(">i", len(value)) + b"".join(sized(">I", encode(each)) for each in value)
                case str():
                    return value.encode()
                case ():
                    return b""
            return value
        return struct.pack(">H", len(values)) + b"".join(sized(">I", encode(value)) for value in values)

    def encode(self, request):
        """Returns None if the protocol cannot express it."""
        text, level = sized(">I", request.text.encode()), struct.pack(">H", 4)
        if request.rows is None:
            return self.frame(7, text + level + b"\1" + self._values(request.values))
        if len(request.rows) > 65_535:
            return None
        statement = b"\1" + self.send(self.frame(9, text))[4:22] if request.prepared else b"\0" + text
        rows = b"".join(statement + self._values(row) for row in request.rows)
        return self.frame(13, struct.pack(">BH", 1, len(request.rows)) + rows + level + b"\0")

    size_of = staticmethod(len)

    def send(self, frame):
        self._socket.sendall(frame)
        _, _, _, opcode, length = struct.unpack(">BBHBI", self._answers.read(9))
        body = self._answers.read(length)
        if opcode == 0:
            raise Refused(body[6:].decode(errors="replace"), overloaded=body[:4] == b"\0\0\x10\1", body=body)
        return body


class Grpc(contextlib.AbstractContextManager):
    """Unary calls with typed values."""

    def __init__(self, node, authority):
        target, options = f"{node.address}:9043", [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        self._channel = (grpc.secure_channel(target, grpc.ssl_channel_credentials(authority.encode()), options) if authority else
                         grpc.insecure_channel(target, options))

    def __exit__(self, *_):
        self._channel.close()

    @staticmethod
    def _value(value):
        match value:
            case int():
                return api.Value(int=value)
            case list():
                same = value and all(each is value[0] for each in value)
                return api.Value(list=api.Values(values=[Grpc._value(value[0])] * len(value) if same else map(Grpc._value, value)))
            case ():
                return api.Value(tuple=api.Values())
            case str():
                return api.Value(text=value)
        return api.Value(blob=value)

    def encode(self, request):
        if request.rows is None:
            return "Execute", api.ExecuteRequest(query=request.text, values=map(self._value, request.values)).SerializeToString()
        statement = {"query": request.text}
        if request.prepared:
            statement = {"prepared_id": api.PrepareResponse.FromString(self.send(("Prepare", api.PrepareRequest(**statement).SerializeToString()))).id}
        statements = [api.BatchStatement(values=map(self._value, row), **statement) for row in request.rows]
        return "Batch", api.BatchRequest(kind=api.BatchRequest.UNLOGGED, statements=statements).SerializeToString()

    @staticmethod
    def size_of(call):
        return len(call[1])

    def send(self, call):
        try:
            return self._channel.unary_unary(f"/tholos.v1.Tholos/{call[0]}")(call[1], timeout=TIMEOUT_SECONDS)
        except grpc.RpcError as error:
            raise Refused(error.details(), overloaded=error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED) from None


class Session(Grpc):
    """The same as calls of a Session."""

    def encode(self, request):
        method, body = super().encode(request)
        call = api.SessionCall(id=1)
        getattr(call, method.lower()).ParseFromString(body)
        return "Session", api.SessionRequest(calls=[call]).SerializeToString()

    def send(self, call):
        if call[0] != "Session":
            return super().send(call)
        try:
            (response,) = self._channel.stream_stream("/tholos.v1.Tholos/Session")(iter([call[1]]), timeout=TIMEOUT_SECONDS)
        except grpc.RpcError as error:
            raise Refused(error.details(), overloaded=error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED) from None
        (answer,) = api.SessionResponse.FromString(response).answers
        if answer.HasField("error"):
            raise Refused(answer.error.message, overloaded=answer.error.code == grpc.StatusCode.RESOURCE_EXHAUSTED.value[0])
        return response


FRONT_ENDS = {"native": Native, "gRPC": Grpc, "session": Session}


def start(cluster, replicated, memory_mib=MEMORY_MIB):
    """Starts one node with one shard, or two replicas with two shards and TLS. Returns the certificate of the authority, or None."""
    nodes = [cluster.add(memory=f"{memory_mib}MiB", shards=2 if replicated else 1, request_timeout="30s", balance_after=0)
             for _ in range(2 if replicated else 1)]
    authority = cluster.directory / "ca"
    if replicated:
        tool("certificates", "authority", authority)
        for node in nodes:
            tool("certificates", "node", authority, node.address)
            node.configure(certificates=authority / "nodes" / node.address)
    cluster.start()
    keyspace = f"CREATE KEYSPACE k WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {len(nodes)}}}"
    cluster.tool("cql", input=f"{keyspace}; {TABLES};", on=nodes[0].socket)
    return (authority / "ca.crt").read_text() if replicated else None


def reset_peak(node):
    Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")
