"""The bounds on what a client asks of the cluster: requests at once, and retries."""

import collections
import time

from ._errors import Error
from ._locks import new_lock
from ._waiting import Waiter, Waiting

RETRIES_MAX, RETRIES_PER_SECOND, RETRIES_PER_REQUEST = 100.0, 10.0, 0.1


class Turns:
    """Lets some requests run, and the others wait in their order. Thread-safe.

    A KeyboardInterrupt can keep a request from leaving, so a turn also ends well after its request's timeout.
    """

    def __init__(self, count: int) -> None:
        self.count = count
        self._running: dict[int, float] = {}  # the monotonic time at which each ticket's turn ends
        self._waiting: collections.OrderedDict[int, tuple[Waiter, float]] = collections.OrderedDict()
        self._lock = new_lock()
        self._succeeded_at = self._swept_at = 0.0

    def try_enter(self, ticket: int, timeout: float) -> bool:
        with self._lock:
            return self._try_enter(ticket, timeout)

    async def enter(self, ticket: int, waiting: Waiting, timeout: float, limit: float) -> None:
        """Gives up at the monotonic time `limit`, or when no request has succeeded for `timeout` seconds."""
        began = time.monotonic()
        while True:
            waiter, left = waiting.waiter(), min(max(began, self._succeeded_at) + timeout, limit) - time.monotonic()
            with self._lock:
                if ticket in self._running or self._try_enter(ticket, timeout):
                    self._waiting.pop(ticket, None)
                    return
                if left <= 0:
                    raise Error("RESOURCE_EXHAUSTED", f"the request has not got its turn in time: {self.count} others are running (requests_max)")
                self._waiting[ticket] = waiter, timeout
            await waiter.get(left)

    def leave(self, ticket: int, succeeded: bool) -> None:
        """Each ticket leaves, whether it has got its turn or not."""
        if succeeded:
            self._succeeded_at = time.monotonic()
        with self._lock:
            self._waiting.pop(ticket, None)
            self._running.pop(ticket, None)
            if not self._waiting or len(self._running) >= self.count:
                return
            ticket, (waiter, timeout) = self._waiting.popitem(last=False)
            self._try_enter(ticket, timeout)
        waiter.post(True)

    def _try_enter(self, ticket: int, timeout: float) -> bool:
        now = time.monotonic()
        if len(self._running) >= self.count and now > self._swept_at + 1:
            self._running, self._swept_at = {each: end for each, end in self._running.items() if end > now}, now
        if len(self._running) >= self.count:
            return False
        self._running[ticket] = now + timeout + 5
        return True


class RetryBudget:
    """A retry after a node's error takes one, and gives it back if it succeeds. It has no lock, because a race only loses an update."""

    def __init__(self) -> None:
        self._retries, self._refilled_at = RETRIES_MAX, time.monotonic()

    def add(self, retries: float) -> None:
        if self._retries < RETRIES_MAX:
            self._retries = min(self._retries + retries, RETRIES_MAX)

    def take(self) -> bool:
        now = time.monotonic()
        self.add((now - self._refilled_at) * RETRIES_PER_SECOND)
        self._refilled_at = now
        if self._retries < 1:
            return False
        self._retries -= 1
        return True
