"""gRPC over bare HTTP/2 frames, for what a library would hide or refuse to send. It has no thread: it reads only while it waits."""
import collections
import contextlib
import socket
import struct
from dataclasses import dataclass, field

import hpack

from harness.grpc_api import grpc
from harness.waiting import PATIENCE_SECONDS

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = 0, 1, 3, 4, 6, 7, 8, 9
ACK, END_STREAM, END_HEADERS = 1, 1, 4
MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE, MAX_HEADER_LIST_SIZE = 3, 4, 6
NO_ERROR, CANCEL, ENHANCE_YOUR_CALM = 0, 8, 11
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
FRAME_BYTES, DEFAULT_WINDOW, LARGEST = 16_384, 65_535, 2**31 - 1
STATUS_NAMES = {str(code.value[0]): code.name for code in grpc.StatusCode}

GoAway = collections.namedtuple("GoAway", "last_stream error")


def frame(kind, flags=0, stream=0, payload=b""):
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def message(body, compressed=False):
    """Puts gRPC's prefix before bytes or a protobuf message."""
    body = body if isinstance(body, bytes) else body.SerializeToString()
    return struct.pack(">BI", compressed, len(body)) + body


def path_of(method):
    return method if method.startswith("/") else f"/tholos.v1.Tholos/{method}"


@dataclass
class Stream:
    id: int
    headers: dict = field(default_factory=dict)  # with the trailers
    data: bytearray = field(default_factory=bytearray, repr=False)
    reset: int | None = None  # the error code
    credit: int = 0  # beyond the initial window

    @property
    def status(self):
        return STATUS_NAMES.get(self.headers.get("grpc-status"))

    @property
    def ended(self):
        return self.status is not None or self.reset is not None


class Connection(contextlib.AbstractContextManager):
    """It has the node's settings when it is made. `window` is all that the node may ever send on a stream."""

    def __init__(self, address, metadata=(), window=LARGEST):
        self.socket = socket.create_connection((address, 9043), timeout=PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.settings, self.streams, self.goaways, self.pongs, self.closed = {}, {}, [], [], False
        self._address, self._metadata, self._input = address, list(metadata), self.socket.makefile("rb")
        self._encoder, self._decoder, self._credit = hpack.Encoder(), hpack.Decoder(), DEFAULT_WINDOW
        self.send(PREFACE + frame(SETTINGS, payload=struct.pack(">HI", INITIAL_WINDOW_SIZE, window))
                  + frame(WINDOW_UPDATE, payload=(LARGEST - DEFAULT_WINDOW).to_bytes(4)))
        assert self.read_until(lambda: self.settings), "the node has sent no settings"

    def __exit__(self, *_):
        self._input.close()
        self.socket.close()

    def send(self, frames):
        """If the node has closed the connection, the next read says so."""
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(frames)

    def opening(self, method, metadata=()):
        """Returns a new stream, and the frames that open it."""
        stream = Stream(2 * len(self.streams) + 1)
        self.streams[stream.id] = stream
        block = self._encoder.encode([(":method", "POST"), (":scheme", "http"), (":path", path_of(method)), (":authority", self._address),
                                      ("te", "trailers"), ("content-type", "application/grpc"), *self._metadata, *metadata], huffman=False)
        return stream, b"".join(frame(CONTINUATION if at else HEADERS, END_HEADERS * (at + FRAME_BYTES >= len(block)), stream.id,
                                      block[at:at + FRAME_BYTES]) for at in range(0, len(block), FRAME_BYTES))

    def begin(self, method, data=b"", metadata=(), end=True):
        """Opens a stream, and sends `data` as flow control allows, or until the node ends the call."""
        stream, frames = self.opening(method, metadata)
        self.send(frames)

        def room():
            return min(FRAME_BYTES, self._credit, self.settings.get(INITIAL_WINDOW_SIZE, DEFAULT_WINDOW) + stream.credit)

        rest = memoryview(data)
        while rest and self.read_until(lambda: stream.ended or room() > 0) and not stream.ended:
            size = min(room(), len(rest))
            self.send(frame(DATA, END_STREAM * (end and size == len(rest)), stream.id, rest[:size]))
            self._credit, stream.credit, rest = self._credit - size, stream.credit - size, rest[size:]
        return stream

    def call(self, *arguments, **options):
        """As `begin`, but returns when the call or the connection has ended."""
        stream = self.begin(*arguments, **options)
        self.read_until(lambda: stream.ended)
        return stream

    def ping(self, payload=bytes(8)):
        """Returns the echo, or None if the connection closes first."""
        count = len(self.pongs)
        self.send(frame(PING, payload=payload))
        return self.pongs[-1] if self.read_until(lambda: len(self.pongs) > count) else None

    def read_until(self, condition):
        """Returns false if the connection closes first."""
        while not condition():
            if self.closed:
                return False
            self._read_frame()
        return True

    def read_to_the_end(self):
        self.read_until(lambda: self.closed)

    def _read_frame(self):
        try:
            header = self._input.read(9)
            payload = self._input.read(size := int.from_bytes(header[:3]))
        except ConnectionError:
            header = b""
        if len(header) < 9 or len(payload) < size:
            self.closed = True
            return
        kind, flags, number = struct.unpack(">BBI", header[3:])
        if kind == DATA:
            self.streams[number].data += payload
        elif kind == HEADERS:
            assert flags & END_HEADERS
            self.streams[number].headers.update(self._decoder.decode(payload))
        elif kind == RST_STREAM:
            self.streams[number].reset = int.from_bytes(payload)
        elif kind == SETTINGS and not flags & ACK:
            self.settings.update(struct.iter_unpack(">HI", payload))
            self.send(frame(SETTINGS, ACK))
        elif kind == PING and flags & ACK:
            self.pongs.append(payload)
        elif kind == PING:
            self.send(frame(PING, ACK, payload=payload))
        elif kind == GOAWAY:
            self.goaways.append(GoAway(*struct.unpack(">II", payload[:8])))
        elif kind == WINDOW_UPDATE and number:
            self.streams[number].credit += int.from_bytes(payload)
        elif kind == WINDOW_UPDATE:
            self._credit += int.from_bytes(payload)
