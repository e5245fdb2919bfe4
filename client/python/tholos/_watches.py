"""The watches of one node, which share a stream of WatchMany. Each has a window, so a slow consumer holds up no other."""

import collections
import itertools
import time
from collections.abc import Callable

from google.protobuf.message import DecodeError

from ._channel import Channel
from ._errors import Error, error_of_answer
from ._lease import Lease, Peer, speaks_against_node
from ._locks import new_lock
from .v1 import tholos_pb2 as api

WINDOW_BYTES, HEARTBEAT_SECONDS = 256 << 10, 30
UNREAD_BYTES_MAX = 8 << 20  # of a watch whose node keeps to no window. Beyond it the watch ends, and later resumes at its cursor.
# A stream takes new watches up to this size, and says something this often. Both are for nginx, as in _session.py.
STREAM_BYTES_MAX, QUIET_SECONDS_MAX = 500_000, 20
WATCH_IDS = itertools.count(1)


class Subscription:
    """One watch in a stream. One thread at a time takes its responses."""

    def __init__(self, watches: Watches, lease: Lease, on_change: Callable[[], None]) -> None:
        self.id, self.lease, self.on_change = next(WATCH_IDS), lease, on_change
        self.end: Error | None = None  # It is set after the last response has arrived.
        self.responses: collections.deque[tuple[api.WatchResponse, int]] = collections.deque()
        self.arrived_bytes = self.taken_bytes = 0
        self._watches, self._credited_bytes = watches, 0

    def take(self) -> api.WatchResponse | None:
        if not self.responses:
            return None
        response, size = self.responses.popleft()
        self.taken_bytes += size
        if (owed := self.taken_bytes - self._credited_bytes) >= WINDOW_BYTES // 4:
            send(self.lease, api.WatchManyRequest(credits=[api.WatchCredit(id=self.id, bytes=owed)]))
            self._credited_bytes = self.taken_bytes
        return response

    def cancel(self) -> None:
        """It takes no lock, so a finalizer or a signal handler may call it."""
        if self.end is None:
            self._watches.cancelled.append(self)

    def finish(self, end: Error) -> None:
        self.end = end
        self.on_change()


def send(lease: Lease, request: api.WatchManyRequest) -> None:
    message = request.SerializeToString()
    lease.sent_bytes += len(message)
    lease.stream.send(message)


class Watches:
    """Thread-safe."""

    def __init__(self, peer: Peer, channel: Channel) -> None:
        self.streams: dict[Lease, dict[int, Subscription]] = {}
        self.cancelled: collections.deque[Subscription] = collections.deque()
        self._peer, self._channel = peer, channel
        self._spoke_at = time.monotonic()
        self._lock = new_lock()

    def subscribe(self, request: api.WatchRequest, on_change: Callable[[], None]) -> Subscription:
        self._end_cancelled()
        with self._lock:
            lease = next(reversed(self.streams), None)
            is_new = False
            if lease is None or not self._takes_watches(lease):
                lease, is_new = Lease(self._peer, self._channel, "WatchMany", self._on_change, 10 * HEARTBEAT_SECONDS), True
            subscription = Subscription(self, lease, on_change)
            self.streams.setdefault(lease, {})[subscription.id] = subscription
        send(lease, api.WatchManyRequest(id=subscription.id, start=request, window_bytes=WINDOW_BYTES))
        if is_new:
            lease.open()
        return subscription

    def let_pass(self, seconds: float) -> None:
        self._end_cancelled()
        if speaks := time.monotonic() > self._spoke_at + QUIET_SECONDS_MAX:
            self._spoke_at = time.monotonic()
        for lease, subscriptions in list(self.streams.items()):
            lease.let_pass(seconds)
            if not subscriptions or lease.stream.connection.got_goaway:
                self._leave(lease, "the connection is closing")
            elif speaks:
                send(lease, api.WatchManyRequest())

    def close(self) -> None:
        self._channel.close()

    def _takes_watches(self, lease: Lease) -> bool:
        connection = lease.stream.connection
        return lease.sent_bytes < STREAM_BYTES_MAX and connection.takes_streams and time.monotonic() < connection.replace_at

    def _end_cancelled(self) -> None:
        with self._lock:
            cancelled = [self.cancelled.popleft() for _ in range(len(self.cancelled))]
        for subscription in cancelled:
            self._cancel(subscription, Error("CANCELLED", "the watch was cancelled"))

    def _cancel(self, subscription: Subscription, why: Error) -> None:
        with self._lock:
            is_open = self.streams.get(subscription.lease, {}).pop(subscription.id, None)
        if is_open:
            send(subscription.lease, api.WatchManyRequest(id=subscription.id))
            subscription.finish(why)

    def _leave(self, lease: Lease, reason: str) -> None:
        self._end(lease, Error("UNAVAILABLE", f"{self._peer.address}: {reason}"))
        lease.stream.cancel(Error("CANCELLED", reason))

    def _end(self, lease: Lease, end: Error) -> None:
        with self._lock:
            subscriptions = self.streams.pop(lease, {})
        for subscription in subscriptions.values():
            subscription.finish(end)

    def _on_change(self, lease: Lease) -> None:
        end = lease.stream.end  # Once it is set, all messages have arrived.
        while (message := lease.stream.take()) is not None:
            try:
                self._take_response(lease, api.WatchManyResponse.FromString(message), len(message))
            except DecodeError:
                return self._leave(lease, "a response is malformed")
        if end is not None and lease in self.streams:
            lease.blame(end)
            self._end(lease, end if end.code != "OK" else Error("UNAVAILABLE", f"{self._peer.address}: the node has ended the watch"))

    def _take_response(self, lease: Lease, response: api.WatchManyResponse, size: int) -> None:
        lease.hear(response.notice if response.HasField("notice") else None)
        if response.notice.leave:
            return self._leave(lease, "the node is not ready")
        has_ended = response.HasField("error")
        with self._lock:
            subscriptions = self.streams.get(lease, {})
            subscription = subscriptions.pop(response.id, None) if has_ended else subscriptions.get(response.id)
        if subscription is None:
            return
        if has_ended:
            if speaks_against_node(response.error):
                lease.distrust()
            subscription.finish(error_of_answer(response.error))
        elif subscription.arrived_bytes - subscription.taken_bytes > UNREAD_BYTES_MAX:
            self._cancel(subscription, Error("RESOURCE_EXHAUSTED", "the watch's consumer has fallen behind"))
        else:
            subscription.arrived_bytes += size
            subscription.responses.append((response.response, size))
            subscription.on_change()
