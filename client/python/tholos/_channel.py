"""gRPC calls over HTTP/2 (RFC 9113), as far as this client needs them.

grpcio keeps native threads and locks for the whole process, so it cannot survive a fork while a call is in flight, and it blocks gevent.
Here all state belongs to a Connection. It has one thread, which connects and reads. Callers write by themselves.
"""

import collections
import math
import os
import struct
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterable, Sequence

import hpack

from ._errors import CODE_NAMES, LOG, Error
from ._locks import inside, new_lock
from ._login import Login
from ._wire import Wire

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = 0, 1, 3, 4, 6, 7, 8, 9
END_STREAM, ACK, END_HEADERS, PADDED, PRIORITY = 1, 1, 4, 8, 32
ENABLE_PUSH, MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE, MAX_FRAME_SIZE = 2, 3, 4, 5
FRAME_HEAD, MESSAGE_HEAD, SETTING = struct.Struct(">IBI"), struct.Struct(">BI"), struct.Struct(">HI")
DEFAULT_WINDOW, STREAM_WINDOW, CONNECTION_WINDOW = 65535, 256 << 10, 1 << 30
FRAME_BYTES_MAX, HEADER_BYTES_MAX, MESSAGE_BYTES_MAX, STREAM_ID_MAX = 1 << 20, 1 << 20, 256 << 20, (1 << 31) - 1
CANCEL = (8).to_bytes(4)
REFUSED_STREAM = 7
# These are from gRPC's documents http-grpc-status-mapping.md and PROTOCOL-HTTP2.md. Other statuses are UNKNOWN, and other errors INTERNAL.
CODES_OF_HTTP = {"400": "INTERNAL", "401": "UNAUTHENTICATED", "403": "PERMISSION_DENIED", "404": "UNIMPLEMENTED",
                 **dict.fromkeys(("429", "502", "503", "504"), "UNAVAILABLE")}
CODES_OF_RESETS = {REFUSED_STREAM: "UNAVAILABLE", 8: "CANCELLED", 11: "RESOURCE_EXHAUSTED", 12: "PERMISSION_DENIED"}
# A distrusted connection is replaced at an age that doubles from the first to the second of these, unless it has reached the third.
FIRST_AGE_SECONDS, LONGEST_AGE_SECONDS, PROVEN_AGE_SECONDS = 0.1, 3.2, 10


def frame(kind: int, flags: int, stream_id: int, payload: bytes | bytearray = b"") -> bytes:
    return FRAME_HEAD.pack(len(payload) << 8 | kind, flags, stream_id) + payload


def grant(stream_id: int, size: int) -> bytes:
    return frame(WINDOW_UPDATE, 0, stream_id, size.to_bytes(4))


PREFACE = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
           + frame(SETTINGS, 0, 0, SETTING.pack(ENABLE_PUSH, 0) + SETTING.pack(INITIAL_WINDOW_SIZE, STREAM_WINDOW)
                   + SETTING.pack(MAX_FRAME_SIZE, FRAME_BYTES_MAX))
           + grant(0, CONNECTION_WINDOW - DEFAULT_WINDOW))


def encode_length(length: int) -> bytes:
    if length < 127:
        return bytes([length])
    encoded, length = bytearray([127]), length - 127
    while length >= 128:
        encoded.append(length & 127 | 128)
        length >>= 7
    return bytes([*encoded, length])


def encode_headers(headers: Iterable[tuple[str, str]]) -> bytes:
    """One of them has the password. So no proxy may index them, and hpack.Encoder, which logs them at DEBUG, is not used."""
    pairs = ((name.encode(), value.encode()) for name, value in headers)
    return b"".join(b"\x10" + encode_length(len(name)) + name + encode_length(len(value)) + value for name, value in pairs)


def copied(data: bytearray, start: int, end: int) -> bytes:
    """A slice would be a second copy, which costs more than a view once it is large."""
    return bytes(data[start:end] if end - start < 4096 else memoryview(data)[start:end])


def without_padding(flags: int, payload: bytes) -> bytes:
    if not flags & PADDED:
        return payload
    if not payload or payload[0] >= len(payload):
        raise ValueError("a frame has more padding than bytes")
    return payload[1:len(payload) - payload[0]]


class Stream:
    """One call. Thread-safe. `on_change` is called by one thread at a time when there is something to see, and must not block."""

    def __init__(self, connection: Connection, method: str, on_change: Callable[[], None], window: int,
                 metadata: Sequence[tuple[str, str]]) -> None:
        self.headers: dict[str, str] | None = None  # of the response
        self.end: Error | None = None  # It is set after the last message has arrived. Its code is OK after success.
        self.was_refused = False  # It has ended, and HTTP/2 guarantees that it has had no effect.
        self.method, self.metadata, self.on_change, self.connection = method, metadata, on_change, connection
        # The connection's lock guards the others.
        self.id, self.send_window, self.receive_window, self.owed = 0, 0, window, 0
        self.unsent, self.closes = bytearray(), False
        self.partial = bytearray()
        self.messages: collections.deque[bytes] = collections.deque()

    def send(self, message: bytes, last: bool = False) -> None:
        self.connection.send(self, message, last)

    def end_sending(self) -> None:
        self.connection.end_sending(self)

    def take(self) -> bytes | None:
        """Returns the next message that has arrived. While one waits, the node can send at most the stream's window."""
        return self.connection.take(self) if self.messages else None

    def cancel(self, why: Error) -> None:
        self.connection.cancel(self, why)


class Connection:
    """Thread-safe."""

    def __init__(self, address: str, login: Login) -> None:
        self.takes_streams, self.has_settings, self.got_goaway = True, False, False
        # These are monotonic times. It begins when it has its password, and the channel replaces it at the last one.
        self.made_at, self.began_at, self.replace_at = time.monotonic(), math.inf, math.inf
        self.ended: Error | None = None
        self._address, self._login, self._process = address, login, os.getpid()
        self._input = bytearray()
        self._lock, self._notifying = new_lock(), new_lock()
        self._wire: Wire | None = None
        self._common_headers: list[tuple[str, str]] = []
        self._streams: dict[int, Stream] = {}
        self._queued: list[Stream] = []  # They wait for the node's settings, or for its limit of streams.
        self._changed: dict[Stream, None] = {}
        self._output: list[bytes] = []
        self._next_id, self._streams_max, self._frame_bytes_max = 1, 0, 16384
        self._send_window = self._initial_window = DEFAULT_WINDOW
        self._owed = 0
        self._decoder, self._header_block, self._header_flags = hpack.Decoder(HEADER_BYTES_MAX), b"", 0

    def start(self) -> None:
        threading.Thread(target=self._run, name="tholos-connection", daemon=True).start()

    def open(self, stream: Stream) -> None:
        with self._lock:
            if stream.end is not None:
                return
            if self.ended is not None or not self.takes_streams:
                stream.was_refused = self.has_settings
                self._finish(stream, self.ended or self._error("UNAVAILABLE", "the connection is closing"))
            else:
                self._queued.append(stream)
                self._begin_queued()
                self._flush()
        self._notify()

    def send(self, stream: Stream, message: bytes, last: bool) -> None:
        with self._lock:
            if stream.end is None:
                stream.unsent += MESSAGE_HEAD.pack(0, len(message))
                stream.unsent += message
                stream.closes = last
                self._frame_unsent(stream)
                self._flush()

    def end_sending(self, stream: Stream) -> None:
        """The stream must have begun."""
        with self._lock:
            stream.closes = True
            if stream.end is None and not stream.unsent:
                self._output.append(frame(DATA, END_STREAM, stream.id))
                self._flush()

    def take(self, stream: Stream) -> bytes | None:
        with self._lock:
            message = stream.messages.popleft() if stream.messages else None
            if self._renew_window(stream):
                self._flush()
            return message

    def cancel(self, stream: Stream, why: Error) -> None:
        with self._lock:
            if stream.end is None:
                self._reset(stream, why)
                self._flush()
        self._notify()

    def arriving_bytes(self) -> int:
        """Of the frames and messages that have begun to arrive."""
        with self._lock:
            return len(self._input) + sum(len(stream.partial) for stream in self._streams.values())

    def retire(self) -> None:
        """It takes no further stream, and ends with its last one."""
        with self._lock:
            self._drain()
            self._flush()
        self._notify()

    def close(self, why: Error) -> None:
        with self._lock:
            self.takes_streams, self.ended = False, self.ended or why
            for stream in [*self._queued, *self._streams.values()]:
                self._finish(stream, why)
            if self._wire is not None:
                self._wire.interrupt()
        self._notify()

    def _error(self, code: str, text: object) -> Error:
        return Error(code, f"{self._address}: {text}")

    def _notify(self) -> None:
        """One thread at a time does this for all, so that messages are taken in their order."""
        while self._changed and not self._notifying._is_owned() and self._notifying.acquire(False):
            try:
                with self._lock:
                    changed, self._changed = self._changed, {}
                for stream in changed:
                    stream.on_change()
            finally:
                self._notifying.release()

    def _run(self) -> None:
        wire, why = None, "the connection has ended"
        try:
            authorization, context = self._login.authorization(), self._login.tls_context()
            self.began_at = time.monotonic()
            wire = Wire(self._address, context, self._login.server_name, self._login.timeout)
            with self._lock:
                if self.ended is not None:
                    return
                self._wire = wire
                self._common_headers = [(":authority", self._login.server_name or ("localhost" if self._address.startswith("unix:") else self._address)),
                                        (":scheme", "https" if context else "http"), ("content-type", "application/grpc"),
                                        ("te", "trailers"), ("user-agent", "tholos-python"), *authorization,
                                        # By this, a session takes over the login of an earlier one.
                                        ("tholos-login-key", os.urandom(16).hex())]
                wire.write(PREFACE)
            inside(self._read_frames, wire)
        except (OSError, ValueError, struct.error, hpack.HPACKError) as error:
            why = str(error) or type(error).__name__
        except Exception as error:
            LOG.exception("the connection to %s has failed", self._address)
            why = repr(error)
        finally:
            if self._process == os.getpid():  # Under gevent this thread also exists in a forked child.
                self.close(self._error("UNAVAILABLE", why))
                if wire is not None:
                    wire.close()

    def _read_frames(self, wire: Wire) -> None:
        data, pinged = self._input, False
        while self.takes_streams or self._streams:
            try:
                data += wire.read()
                pinged = False
            except TimeoutError:
                if pinged:
                    raise TimeoutError("the node is silent") from None
                with self._lock:
                    if pinged := self.has_settings:  # Until then, whoever waits for the connection decides.
                        wire.write(frame(PING, 0, 0, bytes(8)))
                continue
            with self._lock:
                del data[:self._take_frames(data)]
                self._flush()
            self._notify()

    # The methods below require the lock.

    def _flush(self) -> None:
        if self._wire is None:
            return
        if self._output:
            output, self._output = self._output, []
            try:
                self._wire.write(b"".join(output))
            except BaseException as error:
                # A part of a frame may be missing. The reader ends the streams.
                self._wire.interrupt()
                if not isinstance(error, OSError):
                    raise
        if not self.takes_streams and not self._streams:
            self._wire.interrupt()

    def _begin_queued(self) -> None:
        while self._queued and len(self._streams) < self._streams_max and self.takes_streams:
            stream = self._queued.pop(0)
            stream.id, stream.send_window, self._next_id = self._next_id, self._initial_window, self._next_id + 2
            self._streams[stream.id], self._changed[stream] = stream, None
            block = encode_headers([(":method", "POST"), (":path", f"/tholos.v1.Tholos/{stream.method}"), *self._common_headers,
                                    *self._login.cluster_header(), *stream.metadata])
            for at in range(0, len(block), size := self._frame_bytes_max):
                flags = END_HEADERS if at + size >= len(block) else 0
                self._output.append(frame(CONTINUATION if at else HEADERS, flags, stream.id, block[at:at + size]))
            if stream.receive_window > STREAM_WINDOW:
                self._output.append(grant(stream.id, stream.receive_window - STREAM_WINDOW))
            self._frame_unsent(stream)
            if self._next_id > STREAM_ID_MAX:
                self._drain()

    def _frame_unsent(self, stream: Stream) -> None:
        while (size := min(len(stream.unsent), stream.send_window, self._send_window, self._frame_bytes_max)) > 0:
            flags = END_STREAM if stream.closes and size == len(stream.unsent) else 0
            self._output.append(frame(DATA, flags, stream.id, stream.unsent[:size]))
            del stream.unsent[:size]
            stream.send_window -= size
            self._send_window -= size

    def _resume_sending(self) -> None:
        for stream in self._streams.values():
            if stream.unsent:
                self._frame_unsent(stream)
                self._changed[stream] = None

    def _renew_window(self, stream: Stream) -> bool:
        if stream.owed < stream.receive_window // 2 or stream.messages or stream.end is not None:
            return False
        self._output.append(grant(stream.id, stream.owed))
        stream.owed = 0
        return True

    def _finish(self, stream: Stream, end: Error) -> None:
        stream.end, self._changed[stream] = end, None
        stream.unsent.clear()
        if stream in self._queued:
            self._queued.remove(stream)
        elif self._streams.pop(stream.id, None):
            self._begin_queued()

    def _reset(self, stream: Stream, end: Error) -> None:
        if stream.id:
            self._output.append(frame(RST_STREAM, 0, stream.id, CANCEL))
        self._finish(stream, end)

    def _drain(self, last_id: int = STREAM_ID_MAX) -> None:
        self.takes_streams = False
        for stream in [*self._queued, *(each for each in self._streams.values() if each.id > last_id)]:
            stream.was_refused = True
            self._finish(stream, self._error("UNAVAILABLE", "the connection is closing"))

    def _take_frames(self, data: bytearray) -> int:
        """Returns the number of bytes that it has used."""
        at = 0
        while len(data) - at >= FRAME_HEAD.size:
            word, flags, stream_id = FRAME_HEAD.unpack_from(data, at)
            kind, start = word & 0xFF, at + FRAME_HEAD.size
            if word >> 8 > FRAME_BYTES_MAX or not (self.has_settings or kind == SETTINGS):
                raise ValueError("the response is not gRPC")
            if len(data) < start + (word >> 8):
                break
            at = start + (word >> 8)
            self._take_frame(kind, flags, stream_id & STREAM_ID_MAX, copied(data, start, at))
        return at

    def _take_frame(self, kind: int, flags: int, stream_id: int, payload: bytes) -> None:
        stream = self._streams.get(stream_id)
        if kind == DATA:
            self._take_data(stream, flags, payload)
        elif kind in (HEADERS, CONTINUATION):
            self._take_header_part(stream, kind, flags, payload)
        elif kind == WINDOW_UPDATE:
            size = int.from_bytes(payload[:4]) & STREAM_ID_MAX
            if stream is not None:
                stream.send_window += size
            elif stream_id == 0:
                self._send_window += size
            self._resume_sending()
        elif kind == SETTINGS and not flags & ACK:
            self._take_settings(dict(SETTING.iter_unpack(payload)))
        elif kind == PING and not flags & ACK:
            self._output.append(frame(PING, ACK, 0, payload))
        elif kind == RST_STREAM and stream is not None:
            stream.was_refused = (error := int.from_bytes(payload[:4])) == REFUSED_STREAM
            self._finish(stream, self._error(CODES_OF_RESETS.get(error, "INTERNAL"), f"the call was reset, with the HTTP/2 error {error}"))
        elif kind == GOAWAY:
            self.got_goaway = True
            self._drain(int.from_bytes(payload[:4]) & STREAM_ID_MAX)

    def _take_settings(self, settings: dict[int, int]) -> None:
        self._streams_max = settings.get(MAX_CONCURRENT_STREAMS, self._streams_max if self.has_settings else STREAM_ID_MAX)
        self._frame_bytes_max = max(settings.get(MAX_FRAME_SIZE, self._frame_bytes_max), 16384)
        window = settings.get(INITIAL_WINDOW_SIZE, self._initial_window)
        for stream in self._streams.values():
            stream.send_window += window - self._initial_window
        self._initial_window, self.has_settings = window, True
        self._output.append(frame(SETTINGS, ACK, 0))
        self._resume_sending()
        self._begin_queued()

    def _take_data(self, stream: Stream | None, flags: int, payload: bytes) -> None:
        self._owed += len(payload)
        if self._owed >= CONNECTION_WINDOW // 2:
            self._output.append(grant(0, self._owed))
            self._owed = 0
        if stream is None:
            return
        stream.owed += len(payload)
        if stream.owed > stream.receive_window:
            raise ValueError("the node has exceeded the window of a stream")
        partial = stream.partial
        partial += without_padding(flags, payload)
        while len(partial) >= MESSAGE_HEAD.size:
            compressed, length = MESSAGE_HEAD.unpack_from(partial)
            if compressed or length > MESSAGE_BYTES_MAX:
                return self._reset(stream, self._error("INTERNAL", f"a message is compressed, or exceeds {MESSAGE_BYTES_MAX} bytes"))
            if len(partial) < (end := MESSAGE_HEAD.size + length):
                break
            stream.messages.append(copied(partial, MESSAGE_HEAD.size, end))
            self._changed[stream] = None
            del partial[:end]
        if flags & END_STREAM:
            return self._reset(stream, self._error("INTERNAL", "the call has ended without a status"))
        self._renew_window(stream)

    def _take_header_part(self, stream: Stream | None, kind: int, flags: int, payload: bytes) -> None:
        if kind == HEADERS:
            self._header_block, self._header_flags = without_padding(flags, payload)[5 if flags & PRIORITY else 0:], flags
        else:
            self._header_block += payload
        if len(self._header_block) > HEADER_BYTES_MAX:
            raise ValueError("the response's headers are too large")
        if flags & END_HEADERS:
            headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in self._decoder.decode(self._header_block, raw=True)}
            if stream is not None:
                self._take_headers(stream, headers, bool(self._header_flags & END_STREAM))

    def _take_headers(self, stream: Stream, headers: dict[str, str], last: bool) -> None:
        http_status = headers.get(":status", "200")
        if http_status.startswith("1"):
            return
        if http_status == "200" and not last and headers.get("content-type", "").startswith("application/grpc"):
            stream.headers, self._changed[stream] = headers, None
            return
        status = headers.get("grpc-status", "")
        code = CODE_NAMES.get(int(status), "UNKNOWN") if status.isdecimal() else CODES_OF_HTTP.get(http_status, "UNKNOWN")
        if code == "UNAUTHENTICATED":
            self._drain()  # The next connection asks for the password again.
        end = self._error(code, urllib.parse.unquote(headers.get("grpc-message", f"the call has ended, with the HTTP status {http_status}")))
        if code == "OK" and stream.partial:
            end = self._error("INTERNAL", "the call has ended in the middle of a message")
        if last and stream.closes and not stream.unsent:
            self._finish(stream, end)
        else:
            self._reset(stream, end)


class Channel:
    """The connections to one address: the present one, and those whose last calls are ending. Thread-safe."""

    def __init__(self, address: str, login: Login) -> None:
        self._address, self._login = address, login
        self._lock = new_lock()
        self._connections: list[Connection] = []
        self._closed, self._replace_after, self.timeout = False, 0.0, login.timeout

    def stream(self, method: str, on_change: Callable[[], None], window: int = STREAM_WINDOW,
               metadata: Sequence[tuple[str, str]] = ()) -> Stream:
        """`on_change` is first called during or after Stream.connection.open, which the caller does."""
        with self._lock:
            last = connection = self._connections[-1] if self._connections else None
            if connection is None or not (self._closed or (connection.takes_streams and time.monotonic() < connection.replace_at)):
                connection = Connection(self._address, self._login)
                self._connections = [*(each for each in self._connections if each.ended is None), connection]
                if self._closed:
                    connection.close(self._closed_error())
                else:
                    connection.start()
        if last is not None and last is not connection:
            last.retire()
        return Stream(connection, method, on_change, window, metadata)

    def distrust(self, connection: Connection) -> None:
        """Behind a load balancer, the next connection may lead to another node. Replacements in quick succession back off."""
        with self._lock:
            if connection.replace_at == math.inf:
                is_proven = time.monotonic() > connection.made_at + PROVEN_AGE_SECONDS
                self._replace_after = min(max(0 if is_proven else 2 * self._replace_after, FIRST_AGE_SECONDS), LONGEST_AGE_SECONDS)
                connection.replace_at = connection.made_at + self._replace_after

    def call(self, method: str, request: bytes, on_change: Callable[[], None]) -> Stream:
        """Starts a call that has one request."""
        stream = self.stream(method, on_change)
        stream.send(request, last=True)
        stream.connection.open(stream)
        return stream

    def close(self) -> None:
        with self._lock:
            self._closed = True
        for connection in self._connections:
            connection.close(self._closed_error())

    def _closed_error(self) -> Error:
        return Error("UNAVAILABLE", f"{self._address}: the client has closed the connection")
