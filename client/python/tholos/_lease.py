"""A stream that the client keeps only while its node is of use (docs/guides/proxies.md)."""

import math
import time
from collections.abc import Callable

from ._channel import Channel
from ._errors import Error
from .v1 import tholos_pb2 as api

SILENCE_SECONDS, WINDOW_BYTES = 3.0, 8 << 20
NOTICES = [("tholos-notices", "1")]


class Peer:
    """What the streams to one address find out about it."""

    def __init__(self, address: str, reachable: bool) -> None:
        self.address, self.reachable = address, reachable
        self.patience = SILENCE_SECONDS  # until a first response, with the name's look-up, TCP and TLS

    def note_connecting(self, took: float, timeout: float) -> None:
        """A connection was made after so many seconds, or was given up."""
        self.patience = max(SILENCE_SECONDS, min(2 * took, timeout))


def speaks_against_node(error: api.Error) -> bool:
    return (error.code == 16 or error.detail.cause == api.ErrorDetail.STOPPING  # UNAUTHENTICATED: a connection keeps its password.
            or (error.code == 14 and error.detail.cause != api.ErrorDetail.REQUEST_ID))  # UNAVAILABLE


class Lease:
    """Its owner opens it, reports what it hears, and lets time pass. Any thread may do so, because a race costs only a tick."""

    def __init__(self, peer: Peer, channel: Channel, method: str, on_change: Callable[[Lease], None], quiet_max: float) -> None:
        """`quiet_max` limits the silence of a node that sends no notices, or has announced a large response."""
        self.stream = channel.stream(method, lambda: on_change(self), WINDOW_BYTES, NOTICES)
        self.began_at, self.sent_bytes, self.was_heard = time.monotonic(), 0, False
        self._peer, self._channel, self._connects = peer, channel, not self.stream.connection.has_settings
        # These are the silence from now on, and after each response that is no notice. The owner may set the first to the second.
        self.allowance, self.usual_allowance = peer.patience, quiet_max
        self._quiet_max, self._arriving_bytes = quiet_max, 0

    def open(self) -> None:
        self.stream.connection.open(self.stream)

    def hear(self, notice: api.Notice | None) -> None:
        if not self.was_heard and self._connects:
            self._peer.note_connecting(time.monotonic() - self.began_at, self._channel.timeout)
        self.was_heard, self.usual_allowance = True, SILENCE_SECONDS if notice else self.usual_allowance
        self.allowance = self._quiet_max if notice and notice.large_response else self.usual_allowance
        if notice and notice.leave:
            self.distrust()

    def distrust(self) -> None:
        self._channel.distrust(self.stream.connection)

    def miss_response(self) -> None:
        """Whatever it has announced, a node responds by a call's deadline."""
        self.allowance = min(self.allowance, SILENCE_SECONDS)

    def let_pass(self, seconds: float) -> None:
        """Ends the stream if it has been silent for too long. The application's password function may take any time."""
        connection, before = self.stream.connection, self._arriving_bytes
        self._arriving_bytes = connection.arriving_bytes()
        # On a slow link, a notice waits behind the large message of any stream.
        if connection.began_at < math.inf and self._arriving_bytes in (0, before):
            self.allowance -= seconds
        if self.allowance < 0 and self.stream.end is None:
            if not self.was_heard:
                self._peer.note_connecting(time.monotonic() - self.began_at, self._channel.timeout)
            self.stream.cancel(Error("UNAVAILABLE", f"{self._peer.address}: the node is silent"))
            connection.retire()

    def blame(self, end: Error) -> None:
        """The stream has failed."""
        if not self.stream.was_refused:
            self.distrust()
            self._peer.reachable &= end.code not in ("UNAVAILABLE", "UNIMPLEMENTED")
