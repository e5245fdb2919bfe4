"""The ways of waiting. Requests are coroutines, which never suspend with Blocking."""

import asyncio
import collections
import contextlib
import queue
import threading
import time
from collections.abc import Callable, Coroutine, Generator, Iterable
from typing import Any, Protocol, cast

from ._locks import inside
from ._session import Session


class Waiter(Protocol):
    """It serves one wait."""

    def post(self, outcome: Any) -> None:
        """Thread-safe, and does not block. Only the first outcome counts."""

    async def get(self, seconds: float | None) -> Any:
        """Returns None if nothing is posted in time."""


class Waiting(Protocol):
    def waiter(self) -> Waiter: ...

    def flush(self, session: Session) -> None:
        """Sends the session's calls, at the latest before this thread waits."""

    def flush_now(self) -> None:
        """Sends what `flush` has put off."""


async def sleep(waiting: Waiting, seconds: float) -> None:
    await waiting.waiter().get(seconds)


class BlockingWaiter:
    def __init__(self) -> None:
        self._outcomes: queue.SimpleQueue[Any] = queue.SimpleQueue()

    def post(self, outcome: Any) -> None:
        self._outcomes.put(outcome)

    async def get(self, seconds: float | None) -> Any:
        try:
            return self._outcomes.get(timeout=seconds)
        except queue.Empty:
            return None


class Blocking:
    def waiter(self) -> Waiter:
        return BlockingWaiter()

    def flush(self, session: Session) -> None:
        session.flush()

    def flush_now(self) -> None:
        pass


def run_blocking[T](coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        inside(coroutine.send, None)
    except StopIteration as end:
        return cast(T, end.value)
    except BaseException:
        coroutine.close()  # It may not have begun.
        raise
    raise AssertionError("a blocking request has suspended")


class Together:
    """Runs several coroutines on the calling thread. Unlike an event loop, it may run inside another one."""

    def __init__(self) -> None:
        self.posted: queue.SimpleQueue[tuple[TogetherWaiter, Any]] = queue.SimpleQueue()
        self._waiting: dict[TogetherWaiter, Coroutine[Any, Any, None]] = {}
        self._unflushed: set[Session] = set()

    def waiter(self) -> Waiter:
        return TogetherWaiter(self)

    def flush(self, session: Session) -> None:
        self._unflushed.add(session)

    def flush_now(self) -> None:
        while self._unflushed:
            self._unflushed.pop().flush()

    def run(self, coroutines: Iterable[Coroutine[Any, Any, None]]) -> None:
        try:
            inside(self._run, coroutines)
        finally:
            for coroutine in self._waiting.values():
                coroutine.close()

    def _run(self, coroutines: Iterable[Coroutine[Any, Any, None]]) -> None:
        for coroutine in coroutines:
            self._resume(coroutine, None)
        while self._waiting:
            for waiter, outcome in self._next_outcomes():
                if waiter in self._waiting:
                    self._resume(self._waiting.pop(waiter), outcome)

    def _resume(self, coroutine: Coroutine[Any, Any, None], outcome: Any) -> None:
        with contextlib.suppress(StopIteration):
            self._waiting[coroutine.send(outcome)] = coroutine

    def _next_outcomes(self) -> list[tuple[TogetherWaiter, Any]]:
        self.flush_now()
        outcomes = []
        with contextlib.suppress(queue.Empty):
            outcomes.append(self.posted.get(timeout=max(0, min(waiter.deadline for waiter in self._waiting) - time.monotonic())))
            while True:
                outcomes.append(self.posted.get_nowait())
        now = time.monotonic()
        return outcomes + [(waiter, None) for waiter in self._waiting if waiter.deadline <= now]


class TogetherWaiter:
    def __init__(self, together: Together) -> None:
        self._together, self.deadline = together, 0.0

    def post(self, outcome: Any) -> None:
        self._together.posted.put((self, outcome))

    async def get(self, seconds: float | None) -> Any:
        assert seconds is not None, "only a watch waits without a limit"
        self.deadline = time.monotonic() + seconds
        return await self

    def __await__(self) -> Generator[TogetherWaiter, Any, Any]:
        return (yield self)


async def opened_in_thread[T](make: Callable[[], T], close: Callable[[T], None]) -> T:
    """If the task is cancelled, what the thread still opens is closed."""
    opening = asyncio.get_running_loop().run_in_executor(None, make)
    try:
        return await asyncio.shield(opening)
    except asyncio.CancelledError:
        opening.add_done_callback(lambda done: None if done.exception() else close(done.result()))
        raise


class Mailbox:
    """Of one event loop. The calls of one turn of the loop share a message, and the answers of one message share a wake-up."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._posted: collections.deque[tuple[asyncio.Future[Any], Any]] = collections.deque()
        self._will_deliver = False
        self._unflushed: set[Session] = set()

    def flush(self, session: Session) -> None:
        if not self._unflushed:
            self.loop.call_soon(self.flush_now)
        self._unflushed.add(session)

    def post[T](self, future: asyncio.Future[T], outcome: T) -> None:
        """It takes no lock, so a signal handler may call it."""
        self._posted.append((future, outcome))
        if not self._will_deliver:
            self._will_deliver = True
            with contextlib.suppress(RuntimeError):  # The loop is closed, so nobody waits.
                self.loop.call_soon_threadsafe(self._deliver)

    def flush_now(self) -> None:
        while self._unflushed:
            self._unflushed.pop().flush()

    def _deliver(self) -> None:
        self._will_deliver = False
        for _ in range(len(self._posted)):
            future, outcome = self._posted.popleft()
            if not future.done():
                future.set_result(outcome)


class LoopWaiter:
    def __init__(self, mailbox: Mailbox) -> None:
        self._mailbox, self._future = mailbox, mailbox.loop.create_future()

    def post(self, outcome: Any) -> None:
        self._mailbox.post(self._future, outcome)

    async def get(self, seconds: float | None) -> Any:
        if seconds is None:
            return await self._future
        timer = self._mailbox.loop.call_later(seconds, self.post, None)
        try:
            return await self._future
        finally:
            timer.cancel()


class OnLoop:
    """Waits on whichever event loop is running."""

    _of_thread = threading.local()

    def waiter(self) -> Waiter:
        return LoopWaiter(self._mailbox())

    def flush(self, session: Session) -> None:
        self._mailbox().flush(session)

    def flush_now(self) -> None:
        self._mailbox().flush_now()

    def _mailbox(self) -> Mailbox:
        loop = asyncio.get_running_loop()
        mailbox: Mailbox | None = getattr(self._of_thread, "mailbox", None)
        if mailbox is None or mailbox.loop is not loop:
            mailbox = self._of_thread.mailbox = Mailbox(loop)
        return mailbox
