"""The two ways of waiting. Requests are coroutines, which never suspend with Blocking."""

from __future__ import annotations

import asyncio
import contextlib
import queue
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar, cast

from ._session import Executed, Outcome, Session

T = TypeVar("T")


class Waiting(Protocol):
    async def call(self, session: Session, call_id: int, request: bytes, seconds: float) -> Outcome: ...

    async def call_unary(self, session: Session, request: bytes, seconds: float) -> Executed | None:
        """Sends nothing and returns None if the call should use the stream."""

    async def sleep(self, seconds: float) -> None: ...


class Blocking:
    async def call(self, session: Session, call_id: int, request: bytes, seconds: float) -> Outcome:
        outcome: queue.SimpleQueue[Outcome] = queue.SimpleQueue()
        session.submit(call_id, request, outcome.put)
        session.flush()
        try:
            return outcome.get(timeout=seconds)
        except queue.Empty:
            return session.abandon(call_id)

    async def call_unary(self, session: Session, request: bytes, seconds: float) -> Executed | None:
        return session.execute(request, seconds) if session.reserve_unary() else None

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking request has suspended")


async def opened_in_thread(make: Callable[[], T], close: Callable[[T], None]) -> T:
    """If the task is cancelled, what the thread still opens is closed."""
    opening = asyncio.get_running_loop().run_in_executor(None, make)
    try:
        return await asyncio.shield(opening)
    except asyncio.CancelledError:
        opening.add_done_callback(lambda done: None if done.exception() else close(done.result()))
        raise


class OnLoop:
    """The calls of one turn of the loop share a message, and the answers of one message share a wake-up."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._lock = threading.Lock()
        self._answered: list[tuple[asyncio.Future[Any], Any]] = []
        self._unflushed: set[Session] = set()

    async def call(self, session: Session, call_id: int, request: bytes, seconds: float) -> Outcome:
        future: asyncio.Future[Outcome] = self._future()
        session.submit(call_id, request, lambda outcome: self._post(future, outcome))
        if not self._unflushed:
            self._loop.call_soon(self._flush)
        self._unflushed.add(session)
        timer = self._loop.call_later(seconds, lambda: self._post(future, session.abandon(call_id)))
        try:
            return await future
        except asyncio.CancelledError:
            session.abandon(call_id)
            raise
        finally:
            timer.cancel()

    async def call_unary(self, session: Session, request: bytes, seconds: float) -> Executed | None:
        future: asyncio.Future[Executed] = self._future()
        if not session.reserve_unary():
            return None
        session.start_execute(request, seconds, lambda outcome: self._post(future, outcome))
        return await future

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def _future(self) -> asyncio.Future[Any]:
        if asyncio.get_running_loop() is not self._loop:
            raise RuntimeError("the client belongs to another event loop")
        return self._loop.create_future()

    def _flush(self) -> None:
        while self._unflushed:
            self._unflushed.pop().flush()

    def _post(self, future: asyncio.Future[T], outcome: T) -> None:
        with self._lock:
            self._answered.append((future, outcome))
            first = len(self._answered) == 1
        if first:
            with contextlib.suppress(RuntimeError):  # The loop is closed, so nobody waits.
                self._loop.call_soon_threadsafe(self._deliver)

    def _deliver(self) -> None:
        with self._lock:
            answered, self._answered = self._answered, []
        for future, outcome in answered:
            if not future.done():
                future.set_result(outcome)
