"""A real Cassandra that writes SSTables, its tools, and a CQL connection that returns values as their bytes."""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import zlib
from collections.abc import Iterator, Sequence

from harness.network import Network
from harness.programs import ROOT
from harness.waiting import eventually

SCRIPTS = ROOT / "tests/cassandra"
JMX_PORT = 7199
FORMATS = ("nb", "oa", "da")
Rows = list[list[bytes | None]]


class CqlError(Exception):
    """The server has refused a statement."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


def encode_value(value: bytes | None) -> bytes:
    return struct.pack(">i", -1) if value is None else struct.pack(">i", len(value)) + value


class Body:
    """Reads the body of a response."""

    def __init__(self, raw: bytes) -> None:
        self.raw, self.at = raw, 0

    def take(self, size: int) -> bytes:
        self.at += size
        return self.raw[self.at - size:self.at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big", signed=size == 4)

    def string(self) -> str:
        return self.take(self.number(2)).decode()

    def value(self) -> bytes | None:
        size = self.number(4)
        return None if size < 0 else self.take(size)

    def skip_type(self) -> None:
        kind = self.number(2)
        for _ in range({0x00: 1, 0x30: 2}.get(kind, 0)):
            self.string()
        for _ in range(self.number(2) if kind in (0x30, 0x31) else {0x20: 1, 0x21: 2, 0x22: 1}.get(kind, 0)):
            if kind == 0x30:
                self.string()
            self.skip_type()

    def page(self) -> tuple[Rows, bytes | None]:
        """Returns the rows and the paging state."""
        flags, columns = self.number(4), self.number(4)
        one_table, state = flags & 1, self.value() if flags & 2 else None
        for column in range(columns):
            for _ in range(1 if one_table and column > 0 else 3):
                self.string()
            self.skip_type()
        return [[self.value() for _ in range(columns)] for _ in range(self.number(4))], state


class Connection:
    """Uses version 5 of the native protocol, in which a request can set the server's time for TTLs."""

    def __init__(self, host: str) -> None:
        self.socket = socket.create_connection((host, 9042), 300)
        self.input = self.socket.makefile("rb")
        self.socket.sendall(struct.pack(">BBHBiHH11sH5s", 5, 0, 0, 1, 22, 1, 11, b"CQL_VERSION", 5, b"3.0.0"))
        self.input.read(int.from_bytes(self.input.read(9)[5:], "big"))

    def run(self, statement: str, now_seconds: int, values: Sequence[bytes | None] = (), page_rows: int = 0) -> Rows:
        """Returns the rows of all pages."""
        flags, options = 0x100, b""
        if values:
            flags, options = flags | 1, struct.pack(">H", len(values)) + b"".join(map(encode_value, values))
        if page_rows:
            flags, options = flags | 4, options + struct.pack(">i", page_rows)
        now = struct.pack(">i", now_seconds)
        rows, state = self._query(statement, flags, options + now)
        while state is not None:
            more, state = self._query(statement, flags | 8, options + encode_value(state) + now)
            rows += more
        return rows

    def _query(self, statement: str, flags: int, options: bytes) -> tuple[Rows, bytes | None]:
        request = encode_value(statement.encode()) + struct.pack(">Hi", 1, flags) + options
        self._send(struct.pack(">BBHBi", 5, 0, 1, 7, len(request)) + request)
        response = self._receive()
        while len(response) < 9 + int.from_bytes(response[5:9], "big"):
            response += self._receive()
        body = Body(response[9:])
        for _ in range(body.number(2) if response[1] & 8 else 0):
            body.string()
        kind = body.number(4)
        if response[4] == 0:
            raise CqlError(kind, f"{body.string()}: {statement[:300]}")
        return body.page() if kind == 2 else ([], None)

    def _send(self, envelope: bytes) -> None:
        header = (len(envelope) | 1 << 17).to_bytes(3, "little")
        crc24 = 0x875060
        for byte in header:
            crc24 ^= byte << 16
            for _ in range(8):
                crc24 = crc24 << 1 ^ (0x1974F0B if crc24 & 0x800000 else 0)
        crc32 = zlib.crc32(b"\xfa\x2d\x55\xca" + envelope)
        self.socket.sendall(header + crc24.to_bytes(3, "little") + envelope + crc32.to_bytes(4, "little"))

    def _receive(self) -> bytes:
        header = self.input.read(6)
        if not header:
            raise ConnectionError("the server has closed the connection")
        return self.input.read((int.from_bytes(header[:3], "little") & 0x1FFFF) + 4)[:-4]


class Cassandra:
    """A running node. `jmx` is the first argument of tests/cassandra/nodetool."""

    def __init__(self, address: str, jmx: str, directory: pathlib.Path, pid: int) -> None:
        self.cql = Connection(address)
        self.address, self.jmx, self.directory, self.pid = address, jmx, directory, pid

    def nodetool(self, *arguments: str) -> None:
        subprocess.run([SCRIPTS / "nodetool", self.jmx, *arguments], check=True, stdout=subprocess.DEVNULL)

    def create_keyspace(self, name: str) -> None:
        self.cql.run(f"CREATE KEYSPACE {name} WITH replication = "
                     "{'class': 'SimpleStrategy', 'replication_factor': 1} AND durable_writes = false", 0)
        self.cql.run(f"USE {name}", 0)

    def copy_snapshot(self, keyspace: str, to: pathlib.Path) -> None:
        """Takes a snapshot, and copies each table's part to `to`/TABLE."""
        self.nodetool("snapshot", "-t", "copy", keyspace)
        for snapshot in self.directory.glob(f"data/{keyspace}/*/snapshots/copy"):
            shutil.copytree(snapshot, to / snapshot.parent.parent.name.rsplit("-", 1)[0])


def has_ended(pid: int) -> bool:
    """For a process that is no child of this one, and that nobody may reap. Not every build of Python has os.pidfd_open."""
    try:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True
    return "State:\tZ" in status and "Threads:\t1\n" in status


@contextlib.contextmanager
def cassandra(sstable_format: str, heap: str = "1G") -> Iterator[Cassandra]:
    """Runs a node in a temporary directory and a network of its own."""
    with Network() as network, tempfile.TemporaryDirectory() as directory:
        address = network.new_address()
        jmx = f"{address}:{JMX_PORT}"
        pid = int(subprocess.check_output([SCRIPTS / "start", address, directory, "--heap", heap, "--jmx", jmx, "--format", sstable_format],
                                          pass_fds=[network.lock.fileno()]))
        try:
            yield Cassandra(address, jmx, pathlib.Path(directory), pid)
        finally:
            os.kill(pid, signal.SIGKILL)
            eventually(lambda: has_ended(pid))


def cqlsh() -> pathlib.Path:
    """The program that THOLOS_CQLSH names, or else the newest release, which is installed into build/cqlsh at first."""
    if "THOLOS_CQLSH" in os.environ:
        return pathlib.Path(os.environ["THOLOS_CQLSH"]).absolute()
    environment = ROOT / "build/cqlsh"
    if not (environment / "bin/cqlsh").exists():
        subprocess.run([sys.executable, "-m", "venv", environment], check=True)
        subprocess.run([environment / "bin/pip", "install", "--quiet", "cqlsh"], check=True)
    return environment / "bin/cqlsh"
