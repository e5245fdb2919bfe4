"""A load that records every request."""
import contextlib
import dataclasses
import itertools
import threading
import time


@dataclasses.dataclass(frozen=True)
class Request:
    kind: str
    number: int
    began: float  # by time.monotonic()
    seconds: float
    error: str  # empty after a success


class Load(contextlib.AbstractContextManager):
    """Calls each step in a thread of its own with 0, 1, 2 and so on, until stop(). It retries nothing."""

    def __init__(self, steps, pause_seconds):
        self.requests = []
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._repeat, args=(*step, pause_seconds), daemon=True) for step in steps.items()]
        for thread in self._threads:
            thread.start()

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def is_running(self):
        return not self._stopping.is_set()

    def _repeat(self, kind, step, pause_seconds):
        for number in itertools.count():
            if self._stopping.wait(pause_seconds):
                return
            began, failure = time.monotonic(), ""
            try:
                step(number)
            except Exception as error:  # The clients' errors have no common base.
                failure = repr(error)
            self.requests.append(Request(kind, number, began, time.monotonic() - began, failure))

    def acknowledged(self, kind):
        return {request.number for request in self.requests if request.kind == kind and not request.error}

    def assert_no_failure(self, since=0):
        """Checks the requests that began at `since` or later. Each step must have one."""
        requests = [request for request in self.requests if request.began >= since]
        failed = [request for request in requests if request.error]
        assert not failed, f"{len(failed)} of {len(requests)} requests failed: {failed[:5]}"
        assert len({request.kind for request in requests}) == len(self._threads), "a client is stuck"
