"""One connection to a node, with a stream of the call Session. Calls that are ready at the same time share a message."""

import itertools
import threading
import time
from collections.abc import Callable

from google.protobuf.message import DecodeError

from ._channel import Channel, Stream
from ._errors import Error
from .v1 import tholos_pb2 as api

MESSAGE_BYTES, WINDOW_BYTES = 256 << 10, 8 << 20
Outcome = api.SessionAnswer | Error
CALL_IDS = itertools.count(1)


class Session:
    """Thread-safe. It sends nothing until the node has answered the stream, so a failure to connect is known to have no effect."""

    def __init__(self, address: str, channel: Channel, on_end: Callable[[], None]) -> None:
        self.began_at = self.heard_at = time.monotonic()
        self.expects = False  # A call has been waiting since `heard_at`, or was given up since.
        self.refused = False  # The node has refused its login.
        self.ended: Error | None = None
        self.waiting: dict[int, Callable[[Outcome], None]] = {}
        self.watches: list[Stream] = []
        self._address, self._channel, self._on_end = address, channel, on_end
        self._unsent: dict[int, bytes] = {}
        self._lock, self._flushing = threading.Lock(), threading.Lock()
        self._retired = False
        self._stream = channel.stream("Session", self._on_change, WINDOW_BYTES)
        self._stream.connection.open(self._stream)

    def submit(self, call_id: int, request: bytes, done: Callable[[Outcome], None]) -> None:
        """`request` is a SessionRequest with one call. It is sent at the latest after `flush`."""
        with self._lock:
            if self.ended is None:
                if not self.expects:
                    self.expects, self.heard_at = True, time.monotonic()
                self.waiting[call_id] = done
                self._unsent[call_id] = request
                return
        done(Error("UNAVAILABLE", self.ended.message))

    def flush(self) -> None:
        """While one thread sends, it also takes the calls of the others. Calls stay here while the node takes no more bytes."""
        try:
            self._flush()
        except BaseException:  # After a KeyboardInterrupt, the stream may have half a message.
            self._retired = True
            self.end(Error("UNAVAILABLE", f"{self._address}: sending was interrupted"))
            raise

    def _flush(self) -> None:
        stream = self._stream
        while self._unsent and stream.headers is not None and not stream.unsent and stream.end is None:
            if not self._flushing.acquire(blocking=False):
                return
            try:
                if message := self._take_unsent():
                    stream.send(message)
            finally:
                self._flushing.release()

    def watch(self, request: api.WatchRequest, on_change: Callable[[], None]) -> Stream:
        """Starts a call of Watch on the session's channel, so that it ends with the session."""
        stream = self._channel.call("Watch", request.SerializeToString(), on_change)
        with self._lock:
            self.watches.append(stream)
        return stream

    def prune_watches(self) -> None:
        with self._lock:
            dropped = [stream for stream in self.watches if stream.dropped]
            self.watches = [stream for stream in self.watches if stream.end is None]
        for stream in dropped:
            stream.cancel()

    def abandon(self, call_id: int) -> Error:
        with self._lock:
            self.waiting.pop(call_id, None)
            was_sent = self._unsent.pop(call_id, None) is None
        self._end_if_retired()
        return Error("DEADLINE_EXCEEDED", f"{self._address}: no response in time", was_sent)

    def retire(self) -> None:
        """It ends when its calls have their answers, and the node still counts as reachable."""
        self._retired = True
        self._end_if_retired()

    def end(self, why: Error) -> None:
        with self._lock:
            if self.ended is not None:
                return
            if not self._retired:
                self._on_end()
            self.ended, waiting, unsent, self.waiting, self._unsent = why, self.waiting, self._unsent, {}, {}
        for call_id, done in waiting.items():
            done(Error("UNAVAILABLE", why.message, call_id not in unsent))
        self._channel.close()

    def _end_if_retired(self) -> None:
        if self._retired and not self.waiting:
            self.end(Error("UNAVAILABLE", f"{self._address}: the client logs in again"))

    def _take_unsent(self) -> bytes:
        parts, size = [], 0
        with self._lock:
            for call_id in list(self._unsent):
                parts.append(self._unsent.pop(call_id))
                if (size := size + len(parts[-1])) >= MESSAGE_BYTES:
                    break
        return b"".join(parts)  # Concatenated messages merge their calls.

    def _on_change(self) -> None:
        stream = self._stream
        end = stream.end  # Once it is set, all messages have arrived.
        while (message := stream.take()) is not None:
            try:
                answers = api.SessionResponse.FromString(message).answers
            except DecodeError:
                return self.end(Error("UNAVAILABLE", f"{self._address}: a response is malformed"))
            with self._lock:
                self.heard_at = time.monotonic()
                answered = [(self.waiting.pop(answer.id, None), answer) for answer in answers]
                self.expects = bool(self.waiting)
            for done, answer in answered:
                if done is not None:
                    done(answer)
        if end is not None:
            return self.end(end if end.code != "OK" else Error("UNAVAILABLE", f"{self._address}: the node has ended the stream"))
        self._end_if_retired()
        self.flush()
