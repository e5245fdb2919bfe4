"""The calls to one node, in one stream of Session after another. Calls that are ready at the same time share a message."""

import itertools
import math
import time
from collections.abc import Callable

from google.protobuf.message import DecodeError

from ._channel import Channel
from ._errors import Error
from ._lease import Lease, Peer, speaks_against_node
from ._locks import new_lock
from .v1 import tholos_pb2 as api

MESSAGE_BYTES, MESSAGE_PREFIX_BYTES = 256 << 10, 5
# By default nginx takes 1 MiB in the body of one request, and waits a minute for its next part.
STREAM_BYTES_MAX, STREAM_SECONDS_MAX = 1_000_000, 30
# Each stream has its own window. So that the node can still slow a session down, no further one opens beyond this.
UNANSWERED_BYTES_MAX = 8 << 20
Outcome = api.SessionAnswer | Error
CALL_IDS = itertools.count(1)


class Session:
    """Thread-safe. No call is written before its stream has a connection, so a failure to connect is known to have had no effect."""

    def __init__(self, peer: Peer, channel: Channel) -> None:
        self.waiting: dict[int, Callable[[Outcome], None]] = {}
        self._peer, self._channel = peer, channel
        self._unsent: dict[int, bytes] = {}
        self._unanswered: dict[Lease, dict[int, int]] = {}  # the sizes of the calls in each stream, the oldest stream first
        self._current: Lease | None = None  # It takes calls. Only the holder of `_flushing` opens, writes and closes it.
        self._lock, self._flushing = new_lock(), new_lock()

    @property
    def is_heard(self) -> bool:
        return any(lease.was_heard for lease in list(self._unanswered))

    def submit(self, call_id: int, request: bytes, done: Callable[[Outcome], None]) -> None:
        """`request` is a SessionRequest with one call. It is sent at the latest after `flush`."""
        with self._lock:
            self.waiting[call_id] = done
            self._unsent[call_id] = request

    def flush(self) -> None:
        """While one thread sends, it also takes the calls of the others. Calls stay here while the node takes no more bytes."""
        try:
            while self._unsent:
                stream = lease.stream if (lease := self._current) else None
                may_proceed = stream.id and not stream.unsent and stream.end is None if stream else self._may_open()
                if not may_proceed or self._flushing._is_owned() or not self._flushing.acquire(False):
                    return
                try:
                    self._proceed()
                finally:
                    self._flushing.release()
        except BaseException:  # After a KeyboardInterrupt, a connection may have half a frame.
            why = Error("CANCELLED", f"{self._peer.address}: sending was interrupted")
            for lease in list(self._unanswered):
                lease.stream.connection.close(why)
                self._end(lease, why)
            raise

    def abandon(self, call_id: int, is_overdue: bool) -> Error:
        with self._lock:
            self.waiting.pop(call_id, None)
            was_sent = self._unsent.pop(call_id, None) is None
            for lease, calls in self._unanswered.items():
                if calls.pop(call_id, None) and is_overdue:
                    lease.miss_response()
        return Error("DEADLINE_EXCEEDED", f"{self._peer.address}: no response in time", was_sent)

    def let_pass(self, seconds: float) -> None:
        for number, lease in enumerate(list(self._unanswered)):
            if lease.was_heard or number == 0:  # On a slow link, a new stream waits behind the bytes of the earlier ones.
                lease.let_pass(seconds)
        with self._flushing:
            if (current := self._current) and current.stream.id and self._has_expired(current):
                self._close_current(current)
        self.flush()

    def close(self) -> None:
        self._channel.close()
        self.flush()  # The next stream fails at once, with the calls that wait for it.

    def _may_open(self) -> bool:
        with self._lock:
            unanswered = sum(sum(calls.values()) for calls in self._unanswered.values())
            return unanswered <= max(UNANSWERED_BYTES_MAX, 2 * len(next(iter(self._unsent.values()), b"")))

    def _proceed(self) -> None:
        if (lease := self._current) is None:
            lease = Lease(self._peer, self._channel, "Session", self._on_change, math.inf)
            with self._lock:
                self._current, self._unanswered[lease] = lease, {}
            lease.open()
        # A new stream is used in any case, so that slow connections make progress.
        elif lease.sent_bytes and lease.stream.connection.replace_at < math.inf and self._has_expired(lease):
            self._close_current(lease)
        elif message := self._take_unsent(lease):
            lease.stream.send(message)
        elif self._unsent and lease.sent_bytes:
            self._close_current(lease)

    def _has_expired(self, lease: Lease) -> bool:
        now, connection = time.monotonic(), lease.stream.connection
        return now > lease.began_at + STREAM_SECONDS_MAX or now > connection.replace_at or not connection.takes_streams

    def _close_current(self, lease: Lease) -> None:
        self._current = None
        lease.stream.end_sending()

    def _take_unsent(self, lease: Lease) -> bytes:
        parts: list[bytes] = []
        with self._lock:
            if (calls := self._unanswered.get(lease)) is None:
                return b""
            total = before = lease.sent_bytes
            for call_id, request in self._unsent.items():
                if total - before >= MESSAGE_BYTES or (total and total + len(request) > STREAM_BYTES_MAX):
                    break
                parts.append(request)
                calls[call_id] = size = len(request)
                total += size
            if len(parts) == len(self._unsent):
                self._unsent.clear()
            else:
                self._unsent = dict(itertools.islice(self._unsent.items(), len(parts), None))
            lease.sent_bytes = total + MESSAGE_PREFIX_BYTES if parts else total
        return b"".join(parts)  # Concatenated messages merge their calls.

    def _on_change(self, lease: Lease) -> None:
        stream = lease.stream
        end = stream.end  # Once it is set, all messages have arrived.
        if stream.headers is not None and not lease.was_heard:
            lease.hear(None)
        while stream.messages and (message := stream.take()) is not None:
            try:
                self._take_response(lease, api.SessionResponse.FromString(message))
            except DecodeError:
                return stream.cancel(Error("INTERNAL", f"{self._peer.address}: a response is malformed"))
        if end is not None:
            self._end(lease, end)
        if self._unsent:
            self.flush()

    def _take_response(self, lease: Lease, response: api.SessionResponse) -> None:
        if not (answers := response.answers):
            return lease.hear(response.notice if response.HasField("notice") else None)
        lease.allowance = lease.usual_allowance
        answered = []
        with self._lock:
            calls = self._unanswered.get(lease, {})
            for answer in answers:
                calls.pop(call_id := answer.id, None)
                answered.append((self.waiting.pop(call_id, None), answer))
        for done, answer in answered:
            if not answer.HasField("execute") and speaks_against_node(answer.error):
                lease.distrust()
            if done is not None:
                done(answer)

    def _end(self, lease: Lease, end: Error) -> None:
        with self._lock:
            if (calls := self._unanswered.pop(lease, None)) is None:
                return
            unsent: dict[int, bytes] = {}
            if self._current is lease:
                self._current, unsent, self._unsent = None, self._unsent, {}
            failed = [(self.waiting.pop(call_id, None), call_id in calls) for call_id in (*calls, *unsent)]
        if end.code != "OK":
            lease.blame(end)
        # Another node may know the method.
        code = "UNAVAILABLE" if end.code in ("OK", "UNIMPLEMENTED") else end.code
        message = f"{self._peer.address}: the node has ended the stream" if end.code == "OK" else end.message
        if lease.sent_bytes > 1 << 20 and code != "UNAVAILABLE":
            message += f". A proxy may refuse a request of {lease.sent_bytes} bytes"
        for done, was_sent in failed:
            if done is not None:
                done(Error(code, message, was_sent and bool(lease.stream.id) and not lease.stream.was_refused))
