"""Asynchronous clients for the native protocol and for gRPC that decode no rows. A driver would use more CPU time than the node."""

import abc
import asyncio
import base64
import collections
import contextlib
import dataclasses
import struct
from collections.abc import Sequence
from typing import Any

import grpc
from harness import PASSWORD
from tholos.v1 import tholos_pb2 as api
from tholos.v1.tholos_pb2_grpc import TholosStub

Value = int | bytes  # An int has the CQL type int.
int16, int32, int64 = (struct.Struct(form).pack for form in (">H", ">i", ">q"))


def sized(data: bytes) -> bytes:
    return int32(len(data)) + data


def packed(values: Sequence[Value]) -> bytes:
    return b"".join(sized(int32(value) if isinstance(value, int) else value) for value in values)


class Failed(OSError):
    """The node responded with an error, or closed the connection."""


class Unprepared(Failed):
    pass


@dataclasses.dataclass(frozen=True)
class Login:
    host: str
    role: str | None  # None is for a node without an authenticator.
    over_grpc: bool = False

    async def connect(self) -> Connection:
        connection = GrpcConnection(self) if self.over_grpc else NativeConnection(self)
        try:
            await connection.open()
        except BaseException:
            await connection.close()
            raise
        return connection


class Connection(abc.ABC):
    """Every statement runs at QUORUM. Only one that the node has forgotten is sent again."""

    def __init__(self, login: Login) -> None:
        self.login, self.closed, self.reads_responses = login, False, True
        self._prepared_ids: dict[str, bytes] = {}
        self._waiting: dict[int, asyncio.Future[Any]] = {}
        self._free_streams: list[int] = []
        self._tasks: list[asyncio.Task[None]] = []

    async def execute(self, text: str, *values: Value, prepared: bool = True, page_rows: int = 5000) -> None:
        """Fetches all pages."""
        state = b""
        while True:
            try:
                if not (state := await self._page(await self._id_of(text) if prepared else text, values, page_rows, state)):
                    return
            except Unprepared:
                self._prepared_ids.pop(text, None)

    async def query(self, text: str) -> None:
        await self.execute(text, prepared=False)

    async def batch(self, text: str, rows: Sequence[Sequence[Value]]) -> None:
        """The batch is unlogged."""
        await self._batch(await self._id_of(text), rows)

    async def close(self) -> None:
        for task in self._tasks:
            task.cancel()

    async def _id_of(self, text: str) -> bytes:
        if text not in self._prepared_ids:
            self._prepared_ids[text] = await self._prepare(text)
        return self._prepared_ids[text]

    def _new_stream(self) -> int:
        if self.closed:
            raise Failed("closed")
        stream = self._free_streams.pop() if self._free_streams else len(self._waiting)
        self._waiting[stream] = asyncio.get_running_loop().create_future()
        return stream

    def _deliver(self, stream: int, response: object) -> None:
        self._free_streams.append(stream)
        if not (future := self._waiting.pop(stream)).done():
            future.set_result(response)

    async def _receive_all(self) -> None:
        try:
            while self.reads_responses:
                await self._receive()
        except (OSError, EOFError, grpc.RpcError) as error:
            self.closed = True
            for future in self._waiting.values():
                if not future.done():
                    future.set_exception(Failed(error.details() if isinstance(error, grpc.RpcError) else "closed"))

    @abc.abstractmethod
    async def _receive(self) -> None: ...

    @abc.abstractmethod
    async def _prepare(self, text: str) -> bytes: ...

    @abc.abstractmethod
    async def _page(self, statement: str | bytes, values: Sequence[Value], page_rows: int, state: bytes) -> bytes:
        """Takes a text or a prepared id, and returns the next paging state."""

    @abc.abstractmethod
    async def _batch(self, prepared_id: bytes, rows: Sequence[Sequence[Value]]) -> None: ...


class NativeConnection(Connection):
    """Version 4 of the native protocol."""

    HEADER = struct.Struct(">BBhBi")
    ERROR, STARTUP, QUERY, PREPARE, EXECUTE, BATCH, AUTH_RESPONSE = 0, 1, 7, 9, 10, 13, 15
    QUORUM, UNPREPARED, HAS_WARNINGS, ROWS, HAS_MORE_PAGES = int16(4), 0x2500, 8, 2, 2
    VALUES, PAGE_SIZE, PAGING_STATE = 1, 4, 8
    ERRORS = {0x1000: "unavailable", 0x1001: "overloaded", 0x1100: "write timeout", 0x1200: "read timeout"}

    async def open(self) -> None:
        self._reader, self._writer = await asyncio.open_connection(self.login.host, 9042, limit=1 << 20)
        self._tasks = [asyncio.create_task(self._receive_all())]
        await self._request(self.STARTUP, b"\0\1\0\x0bCQL_VERSION\0\x053.0.0")
        if self.login.role:
            await self._request(self.AUTH_RESPONSE, sized(f"\0{self.login.role}\0{PASSWORD}".encode()))

    async def close(self) -> None:
        await super().close()
        if self._tasks:
            self._writer.close()

    async def _receive(self) -> None:
        _, flags, stream, opcode, size = self.HEADER.unpack(await self._reader.readexactly(self.HEADER.size))
        body, start = await self._reader.readexactly(size), 2 if flags & self.HAS_WARNINGS else 0
        for _ in range(int.from_bytes(body[:start])):
            start += 2 + int.from_bytes(body[start:start + 2])
        if stream >= 0:
            self._deliver(stream, (opcode, body[start:start + 4096]))

    async def _request(self, opcode: int, body: bytes) -> bytes:
        stream = self._new_stream()
        self._writer.write(self.HEADER.pack(4, 0, stream, opcode, len(body)) + body)
        opcode, body = await self._waiting[stream]
        if opcode != self.ERROR:
            return body
        code = int.from_bytes(body[:4])
        raise (Unprepared if code == self.UNPREPARED else Failed)(self.ERRORS.get(code) or body[6:120].decode(errors="replace"))

    async def _prepare(self, text: str) -> bytes:
        body = await self._request(self.PREPARE, sized(text.encode()))
        return body[4:6 + body[5]]

    async def _page(self, statement: str | bytes, values: Sequence[Value], page_rows: int, state: bytes) -> bytes:
        opcode, head = (self.QUERY, sized(statement.encode())) if isinstance(statement, str) else (self.EXECUTE, statement)
        flags = bytes([self.VALUES | self.PAGE_SIZE | (self.PAGING_STATE if state else 0)])
        parts = [head, self.QUORUM, flags, int16(len(values)), packed(values), int32(page_rows), state]
        body = await self._request(opcode, b"".join(parts))
        return body[12:16 + int.from_bytes(body[12:16])] if body[3] == self.ROWS and body[7] & self.HAS_MORE_PAGES else b""

    async def _batch(self, prepared_id: bytes, rows: Sequence[Sequence[Value]]) -> None:
        statements = b"".join(b"\1" + prepared_id + int16(len(row)) + packed(row) for row in rows)
        await self._request(self.BATCH, b"\1" + int16(len(rows)) + statements + self.QUORUM + b"\0")


class GrpcConnection(Connection):
    """One Session stream on a TCP connection of its own. Calls that are ready together share a message."""

    OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]
    FULL_MESSAGE_BYTES = 256 << 10

    async def open(self) -> None:
        credentials = base64.b64encode(f"{self.login.role}:{PASSWORD}".encode()).decode()
        self._channel = grpc.aio.insecure_channel(f"ipv4:{self.login.host}:9043", self.OPTIONS)
        self._session = TholosStub(self._channel).Session(metadata=[("authorization", f"Basic {credentials}")] if self.login.role else [])
        self._unsent: collections.deque[api.SessionCall] = collections.deque()
        self._has_unsent = asyncio.Event()
        self._tasks = [asyncio.create_task(self._receive_all()), asyncio.create_task(self._send_all())]

    async def close(self) -> None:
        await super().close()
        await self._channel.close()

    async def _send_all(self) -> None:
        with contextlib.suppress(grpc.RpcError, asyncio.InvalidStateError):  # The receiver reports the end of the stream.
            while await self._has_unsent.wait():
                calls, size = [], 0
                while self._unsent and size < self.FULL_MESSAGE_BYTES:
                    calls.append(self._unsent.popleft())
                    size += calls[-1].ByteSize()
                if not self._unsent:
                    self._has_unsent.clear()
                await self._session.write(api.SessionRequest(calls=calls))

    async def _receive(self) -> None:
        if (response := await self._session.read()) is grpc.aio.EOF:
            raise EOFError
        for answer in response.answers:
            self._deliver(answer.id, answer)

    async def _request(self, call: api.SessionCall) -> api.SessionAnswer:
        call.id = self._new_stream()
        self._unsent.append(call)
        self._has_unsent.set()
        answer: api.SessionAnswer = await self._waiting[call.id]
        if not answer.HasField("error"):
            return answer
        kind = answer.error.detail.kind
        raise (Unprepared if kind == api.ErrorDetail.UNPREPARED else Failed)(api.ErrorDetail.Kind.Name(kind).lower())

    async def _prepare(self, text: str) -> bytes:
        return (await self._request(api.SessionCall(prepare={"query": text}))).prepare.id

    async def _page(self, statement: str | bytes, values: Sequence[Value], page_rows: int, state: bytes) -> bytes:
        request = {"query" if isinstance(statement, str) else "prepared_id": statement, "raw_values": packed(values),
                   "page_size": page_rows, "paging_state": state, "row_format": api.ROW_FORMAT_RAW, "skip_columns": True}
        return (await self._request(api.SessionCall(execute=request))).execute.rows.paging_state

    async def _batch(self, prepared_id: bytes, rows: Sequence[Sequence[Value]]) -> None:
        statements = [{"prepared_id": prepared_id, "raw_values": packed(row)} for row in rows]
        await self._request(api.SessionCall(batch={"kind": api.BatchRequest.UNLOGGED, "statements": statements}))


class Pool:
    """One connection, which is replaced when the node closes it."""

    def __init__(self, login: Login) -> None:
        self._login, self._lock = login, asyncio.Lock()
        self._connection: Connection | None = None

    async def get(self) -> Connection:
        async with self._lock:
            if not self._connection or self._connection.closed:
                await self.aclose()
                self._connection = await self._login.connect()
        return self._connection

    async def aclose(self) -> None:
        if self._connection:
            await self._connection.close()
