"""Clients that replay encoded requests in waves, and only count the responses. All three send in the same rhythm, at little cost."""

import abc
import contextlib
import dataclasses
import socket
import ssl
import struct
from collections.abc import Sequence

from bench.raw_clients import int16, int32, sized
from tholos.v1 import tholos_pb2 as api

Value = int | bytes | list[int] | dict[int, int]  # The types int, blob, list<int> and map<int, int>.


@dataclasses.dataclass(frozen=True)
class Request:
    """One row of values is an execution, and several are an unlogged batch. Its level is QUORUM."""

    prepared: api.PrepareResponse
    rows: Sequence[Sequence[Value]]


def raw(value: Value) -> bytes:
    if isinstance(value, int):
        return sized(int32(value))
    if isinstance(value, bytes):
        return sized(value)
    parts = value if isinstance(value, list) else [part for entry in value.items() for part in entry]
    return sized(int32(len(value)) + b"".join(map(raw, parts)))


def typed(value: Value) -> api.Value:
    if isinstance(value, list):
        return api.Value(list=api.Values(values=map(typed, value)))
    if isinstance(value, dict):
        return api.Value(map=api.Entries(entries=[api.Entry(key=typed(key), value=typed(each)) for key, each in value.items()]))
    return api.Value(int=value) if isinstance(value, int) else api.Value(blob=value)


class Client(abc.ABC):
    port: int

    def __init__(self, host: str, shard: int, tls: ssl.SSLContext | None) -> None:
        self.socket = self._socket_for(shard)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect((host, self.port))
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self._input = b""
        self._greet()

    def _socket_for(self, shard: int) -> socket.socket:
        return socket.socket()

    @abc.abstractmethod
    def _greet(self) -> None: ...

    @abc.abstractmethod
    def encode(self, requests: Sequence[Request]) -> list[bytes]: ...

    @abc.abstractmethod
    def send(self, wave: list[bytes]) -> None: ...

    @abc.abstractmethod
    def _count(self, data: bytes) -> tuple[int, int]:
        """Returns the number of whole responses, and the bytes that were used. It asserts that they are no errors."""

    def receive(self) -> int:
        data = self._input + self._read()
        while isinstance(self.socket, ssl.SSLSocket) and self.socket.pending():
            data += self._read()
        count, used = self._count(data)
        self._input = data[used:]
        return count

    def _read(self) -> bytes:
        data = self.socket.recv(1 << 16)
        assert data, "the node has closed the connection"
        return data


class NativeClient(Client):
    port = 19042

    def _socket_for(self, shard: int) -> socket.socket:
        """The port's parity chooses one of two shards. Linux itself would bind only odd ones."""
        result = socket.socket()
        for port in range(20_000 + shard, 32_000, 2):
            with contextlib.suppress(OSError):
                result.bind(("", port))
                return result
        raise OSError("no port is free")

    def _greet(self) -> None:
        self._ask(1, int16(1) + int16(11) + b"CQL_VERSION" + int16(5) + b"3.0.0")

    def prepare(self, text: str) -> None:
        self._ask(9, sized(text.encode()))

    def _ask(self, opcode: int, body: bytes) -> None:
        self.socket.sendall(struct.pack(">BBhB", 4, 0, 0, opcode) + sized(body))
        while not self.receive():
            pass

    def encode(self, requests: Sequence[Request]) -> list[bytes]:
        quorum, values_without_metadata, frames = int16(4), b"\3", []
        for stream, request in enumerate(requests):
            name = int16(16) + request.prepared.id
            rows = [int16(len(row)) + b"".join(map(raw, row)) for row in request.rows]
            if len(rows) == 1:
                opcode, body = 10, name + quorum + values_without_metadata + rows[0]
            else:
                opcode, body = 13, b"\1" + int16(len(rows)) + b"".join(b"\1" + name + row for row in rows) + quorum + b"\0"
            frames.append(struct.pack(">BBhB", 4, 0, stream, opcode) + sized(body))
        return [b"".join(frames)]

    def send(self, wave: list[bytes]) -> None:
        self.socket.sendall(wave[0])

    def _count(self, data: bytes) -> tuple[int, int]:
        count = at = 0
        while at + 9 <= len(data) and (end := at + 9 + int.from_bytes(data[at + 5:at + 9])) <= len(data):
            assert data[at + 4] != 0, data[at:end]
            count, at = count + 1, end
        return count, at


DATA, HEADERS, SETTINGS, WINDOW_UPDATE, END_STREAM, END_HEADERS = 0, 1, 4, 8, 1, 4
frame_header = struct.Struct(">IBI")


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return frame_header.pack(len(payload) << 8 | kind, flags, stream) + payload


def first_headers(method: str) -> bytes:
    """HPACK adds all but the first two to its table."""
    fields = {":path": f"/tholos.v1.Tholos/{method}", ":authority": "node:9043", "content-type": "application/grpc", "te": "trailers",
              "user-agent": "tholos-benchmark/1.0"}
    return b"\x83\x86" + b"".join(b"\x40" + b"".join(bytes([len(text)]) + text.encode() for text in field) for field in fields.items())


class Http2Client(Client):
    """The node gives a new connection to the shard that has the fewest. Its windows last for 1 GiB of responses."""

    port = 9043

    def _greet(self) -> None:
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, int16(4) + int32(1 << 30))
                            + frame(WINDOW_UPDATE, 0, 0, int32(1 << 30)))
        self.receive()
        self.socket.sendall(frame(SETTINGS, 1, 0, b""))

    def _count(self, data: bytes) -> tuple[int, int]:
        count = at = 0
        while at + 9 <= len(data):
            first, flags, _ = frame_header.unpack_from(data, at)
            if (end := at + 9 + (first >> 8)) > len(data):
                break
            count, at = count + self._count_frame(first & 255, flags, data[at + 9:end]), end
        return count, at

    @abc.abstractmethod
    def _count_frame(self, kind: int, flags: int, payload: bytes) -> int: ...


class SessionClient(Http2Client):
    """It sends raw values and asks for raw rows, as Tholos's client libraries do."""

    def _greet(self) -> None:
        self._messages = b""
        super()._greet()
        self.socket.sendall(frame(HEADERS, END_HEADERS, 1, first_headers("Session")))

    def encode(self, requests: Sequence[Request]) -> list[bytes]:
        message = api.SessionRequest()
        for number, request in enumerate(requests):
            name, rows = request.prepared.id, [b"".join(map(raw, row)) for row in request.rows]
            if len(rows) == 1:
                message.calls.add(id=number, execute=api.ExecuteRequest(
                    prepared_id=name, raw_values=rows[0], row_format=api.ROW_FORMAT_RAW, result_id=request.prepared.result_id))
            else:
                message.calls.add(id=number, batch=api.BatchRequest(
                    kind=api.BatchRequest.UNLOGGED, statements=[api.BatchStatement(prepared_id=name, raw_values=row) for row in rows]))
        data = b"\0" + sized(message.SerializeToString())
        return [b"".join(frame(DATA, 0, 1, data[at:at + (16 << 10)]) for at in range(0, len(data), 16 << 10))]

    def send(self, wave: list[bytes]) -> None:
        self.socket.sendall(wave[0])

    def _count_frame(self, kind: int, flags: int, payload: bytes) -> int:
        if kind != DATA:
            return 0
        count, data = 0, self._messages + payload
        while len(data) >= 5 and (end := 5 + int.from_bytes(data[1:5])) <= len(data):
            answers = api.SessionResponse.FromString(data[5:end]).answers
            assert not any(answer.HasField("error") for answer in answers), answers
            count, data = count + len(answers), data[end:]
        self._messages = data
        return count


class UnaryClient(Http2Client):
    """It sends typed values with a deadline, and gets typed rows with their columns, as a plain stub does."""

    def _greet(self) -> None:
        self._stream, self._headers, self._unanswered = 1, b"", 0
        super()._greet()

    def encode(self, requests: Sequence[Request]) -> list[bytes]:
        self._method = "Execute" if len(requests[0].rows) == 1 else "Batch"
        wave = []
        for request in requests:
            statements = [{"prepared_id": request.prepared.id, "values": list(map(typed, row))} for row in request.rows]
            message = (api.ExecuteRequest(**statements[0]) if len(statements) == 1
                       else api.BatchRequest(kind=api.BatchRequest.UNLOGGED, statements=statements))
            wave.append(b"\0" + sized(message.SerializeToString()))
        return wave

    def send(self, wave: list[bytes]) -> None:
        timeout, frames = b"\0\x0cgrpc-timeout\x059999m", []
        for body in wave:
            headers, self._headers = self._headers or first_headers(self._method), b"\x83\x86\xc2\xc1\xc0\xbf\xbe"
            frames += frame(HEADERS, END_HEADERS, self._stream, headers + timeout), frame(DATA, END_STREAM, self._stream, body)
            self._stream += 2
        self.socket.sendall(b"".join(frames))

    def _count_frame(self, kind: int, flags: int, payload: bytes) -> int:
        if kind != HEADERS:
            return 0
        self._unanswered += -1 if flags & END_STREAM else 1
        assert self._unanswered >= 0, f"a call has ended without a response: {payload!r}"
        return flags & END_STREAM
