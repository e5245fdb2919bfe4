"""A client for version 4 of the native protocol. Unlike a driver it never retries or reconnects, so each request is sent exactly once."""
import io
import socket
import struct

ERROR, STARTUP, PREPARE, EXECUTE = 0, 1, 9, 10
ONE, QUORUM, SERIAL = 1, 4, 8
HEADER = struct.Struct(">BBhBi")
HAS_WARNINGS = 8  # in a frame's header
VALUES, SKIP_METADATA, PAGE_SIZE, PAGING_STATE = 1, 2, 4, 8  # in a request
HAS_MORE_PAGES = 2  # in a result
PAGE_ROWS = 5000


class ServerError(AssertionError):
    """The node responded with an error, though a write may have been applied. If nobody catches it, the check fails."""


def int32(value):
    return struct.pack(">i", value)


def number(cell):
    return int.from_bytes(cell, "big", signed=True)


def sized(value):
    data = int32(value) if isinstance(value, int) else value
    return int32(len(data)) + data


class Reader(io.BytesIO):
    def int32(self):
        return number(self.read(4))

    def short(self):
        return int.from_bytes(self.read(2), "big")

    def short_bytes(self):
        return self.read(self.short())

    def cell(self):
        size = self.int32()
        return None if size < 0 else self.read(size)


def collection_parts(cell):
    """The elements of a set, or the keys and values of a map in turn. A null collection has none."""
    reader, parts = Reader(cell or b""), []
    reader.int32()
    while reader.tell() < len(cell or b""):
        parts.append(reader.cell())
    return parts


class Connection:
    """Bound values are bytes, or int for the type int. Cells are bytes or None. A lost connection raises OSError."""

    def __init__(self, address):
        self.socket = socket.create_connection((address, 9042), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.prepared_ids = {}
        self._send_frame(STARTUP, b"\0\1\0\x0bCQL_VERSION\0\x053.0.0")
        self._result()

    def prepare(self, statement):
        """REQUIRES: no request is in flight, unless the statement is prepared already."""
        if statement not in self.prepared_ids:
            self._send_frame(PREPARE, sized(statement.encode()))
            result = self._result()
            result.int32()  # the kind of result
            self.prepared_ids[statement] = result.short_bytes()
        return self.prepared_ids[statement]

    def send(self, statement, values, stream=0, consistency=QUORUM, paging_state=None):
        prepared_id = self.prepare(statement)
        flags = VALUES | SKIP_METADATA | PAGE_SIZE | (PAGING_STATE if paging_state else 0)
        parts = [struct.pack(">H", len(prepared_id)), prepared_id, struct.pack(">HBH", consistency, flags, len(values)),
                 *map(sized, values), int32(PAGE_ROWS), sized(paging_state) if paging_state else b""]
        self._send_frame(EXECUTE, b"".join(parts), stream)

    def receive(self):
        """The stream of the next response, and a Reader of its body or a ServerError."""
        _, flags, stream, opcode, size = HEADER.unpack(self._read(HEADER.size))
        body = Reader(self._read(size))
        for _ in range(body.short() if flags & HAS_WARNINGS else 0):
            body.short_bytes()
        if opcode == ERROR:
            return stream, ServerError(f"error {body.int32():#x}: {body.short_bytes().decode()}")
        return stream, body

    def execute(self, statement):
        self.send(statement, ())
        self._result()

    def select(self, statement, *values, consistency=QUORUM):
        """The rows of all pages."""
        rows, paging_state = [], None
        while True:
            self.send(statement, values, consistency=consistency, paging_state=paging_state)
            result = self._result()
            _, flags, columns = result.int32(), result.int32(), result.int32()
            paging_state = result.cell() if flags & HAS_MORE_PAGES else None
            rows += [[result.cell() for _ in range(columns)] for _ in range(result.int32())]
            if not paging_state:
                return rows

    def _send_frame(self, opcode, body, stream=0):
        self.socket.sendall(HEADER.pack(4, 0, stream, opcode, len(body)) + body)

    def _read(self, size):
        data = self.input.read(size)
        if len(data) < size:
            raise ConnectionError("the node closed the connection")
        return data

    def _result(self):
        _, response = self.receive()
        if isinstance(response, ServerError):
            raise response
        return response
