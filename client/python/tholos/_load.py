"""The bounds on what a client asks of the cluster: requests at once, and retries."""

from __future__ import annotations

import collections
import threading
import time

from ._errors import Error
from ._waiting import Waiter, Waiting

RETRIES_MAX, RETRIES_PER_SECOND, RETRIES_PER_REQUEST = 100.0, 10.0, 0.1


class Turns:
    """Lets some requests run, and the others wait in their order. Thread-safe."""

    def __init__(self, count: int) -> None:
        self._count = self._free = count
        self._waiting: collections.OrderedDict[Waiter, None] = collections.OrderedDict()
        self._lock = threading.Lock()
        self._succeeded_at = 0.0

    def try_enter(self) -> bool:
        with self._lock:
            if self._free == 0:
                return False
            self._free -= 1
            return True

    async def enter(self, waiting: Waiting, timeout: float, limit: float) -> None:
        """Gives up at the monotonic time `limit`, or when no request has succeeded for `timeout` seconds."""
        began = time.monotonic()
        while (left := min(max(began, self._succeeded_at) + timeout, limit) - time.monotonic()) > 0:
            waiter = waiting.waiter()
            with self._lock:
                if self._free > 0:
                    self._free -= 1
                    return
                self._waiting[waiter] = None
            try:
                await waiter.get(left)
            except BaseException:
                if self._was_given_turn(waiter):
                    self.leave(False)
                raise
            if self._was_given_turn(waiter):
                return
        raise Error("RESOURCE_EXHAUSTED", f"the request has not got its turn in time: {self._count} others are running (requests_max)")

    def leave(self, succeeded: bool) -> None:
        if succeeded:
            self._succeeded_at = time.monotonic()
        with self._lock:
            if not self._waiting:
                self._free += 1
                return
            waiter, _ = self._waiting.popitem(last=False)
        waiter.post(True)

    def _was_given_turn(self, waiter: Waiter) -> bool:
        with self._lock:
            return self._waiting.pop(waiter, True) is True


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
