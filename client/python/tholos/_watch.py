"""A watch that resumes on another node (docs/guides/watch.md)."""

import asyncio
import os
import time
from typing import Any, NamedTuple, Self, TypedDict

from ._calls import Call, Values, level_of
from ._errors import TRANSIENT, Error
from ._nodes import Node
from ._settings import Consistency
from ._shared import Shared
from ._values import Columns, Row
from ._waiting import Blocking, OnLoop, Waiter, Waiting, run_blocking
from ._watches import HEARTBEAT_SECONDS, Subscription
from .v1 import tholos_pb2 as api


class WatchOptions(TypedDict, total=False):
    cursor: bytes | None
    snapshot: bool  # Without a cursor, begin with the current rows.
    row_bytes_max: int
    outage_max: float  # how long it tries to resume: 300 seconds


class Bound(NamedTuple):
    values: tuple[Any, ...]
    inclusive: bool


class Change(NamedTuple):
    """The message Change in tholos.proto describes the fields. The row of a reset is empty."""

    kind: str  # in lower case
    row: Row
    id: bytes
    timestamp: int
    first_expiry: int
    row_expiry: int
    start: Bound
    end: Bound


class Changes(NamedTuple):
    changes: list[Change]
    cursor: bytes  # Store it after applying the changes.
    caught_up: bool


class Bell:
    """Wakes the reader of a watch. A stream refers only to this, so that a watch can be dropped."""

    waiter: Waiter | None = None

    def ring(self) -> None:
        if waiter := self.waiter:
            waiter.post(True)


class Watch:
    """An iterator of Changes, for `for` and for `async for`. It ends when any thread closes it or its client."""

    def __init__(self, shared: Shared, select: str, values: Values, options: WatchOptions) -> None:
        if unknown := options.keys() - WatchOptions.__annotations__.keys():
            raise TypeError(f"there is no option {unknown.pop()}")
        self._local = shared.settings.get("consistency", "").startswith("LOCAL_")
        level: Consistency = "LOCAL_QUORUM" if self._local else "QUORUM"
        self._shared, self._binding = shared, Call(shared, Blocking(), select, values, {})
        self._request = api.WatchRequest(query=select, keyspace=shared.keyspace, consistency=level_of(level), cursor=options.get("cursor"),
                                         snapshot=options.get("snapshot", False), row_bytes_max=options.get("row_bytes_max"),
                                         row_format=api.ROW_FORMAT_RAW, heartbeat_seconds=HEARTBEAT_SECONDS)
        self._outage_max = options.get("outage_max", 300)
        self._closed, self._bell = False, Bell()
        self._stream: Subscription | None = None
        self._process = os.getpid()  # of the stream
        self._tried: list[Node] = []
        self._columns, self._partition_key_size = Columns([]), 0
        self._first: Changes | None = None
        self._failing_since: float | None = None

    async def _start(self, waiting: Waiting) -> Self:
        try:
            self._first = await self._read(waiting, self._shared.settings.get("timeout", 10))
        except BaseException:
            self.close()
            raise
        return self

    def close(self) -> None:
        self._closed = True
        if stream := self._stream:
            stream.cancel()
        if self._process == os.getpid():
            self._bell.ring()

    def __del__(self) -> None:
        if stream := getattr(self, "_stream", None):
            stream.cancel()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Changes:
        if changes := run_blocking(self._read(Blocking(), self._outage_max)):
            return changes
        raise StopIteration

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Changes:
        """A cancelled wait leaves its changes to the next one."""
        await asyncio.sleep(0)  # A busy watch must not keep the loop to itself.
        if changes := await self._read(OnLoop(), self._outage_max):
            return changes
        raise StopAsyncIteration

    async def _read(self, waiting: Waiting, patience: float) -> Changes | None:
        if first := self._first:
            self._first = None
            return first
        if self._process != os.getpid():  # A forked child resumes at the cursor.
            self._process, self._stream, self._tried, self._bell = os.getpid(), None, [], Bell()
        nodes, may_log_in = self._shared.nodes, True
        while not self._closed and not nodes.closed:
            try:
                if message := await self._next_message(waiting):
                    self._failing_since = None
                    return self._decode(message)
            except Error as error:
                self._stream, self._failing_since = None, self._failing_since or time.monotonic()
                self._bell.waiter = waiter = waiting.waiter()
                await waiter.get(0.2)
                if error.code == "UNAUTHENTICATED" and may_log_in:  # Its connection may be older than the password.
                    may_log_in = False
                elif not self._closed and not nodes.closed and (error.code not in TRANSIENT or time.monotonic() > self._failing_since + patience):
                    self._failing_since = None
                    raise Error(error.code, error.message, False, error.detail) from None
        self.close()
        return None

    async def _next_message(self, waiting: Waiting) -> api.WatchResponse | None:
        """Returns None after it has waited."""
        stream = self._stream = self._stream or await self._open(waiting)
        self._bell.waiter = waiter = waiting.waiter()
        end = stream.end  # Once it is set, all messages have arrived.
        if (response := stream.take()) is not None:
            self._bell.waiter = None
            return response
        if end is not None:
            raise end
        if not self._closed:
            await waiter.get(None)
        return None

    async def _open(self, waiting: Waiting) -> Subscription:
        self._request.raw_values = await self._binding.bound_values(waiting)
        nodes = self._shared.nodes
        node = nodes.pick("", [], self._tried, self._local)
        self._tried = [*self._tried, node] if node else []
        if node is None:
            raise nodes.unavailable()
        return nodes.watches(node).subscribe(self._request, self._bell.ring)

    def _decode(self, response: api.WatchResponse) -> Changes:
        if response.columns:
            self._columns, self._partition_key_size = Columns(response.columns), response.partition_key_size
        clustering = self._columns.codecs[self._partition_key_size:]

        def bound(of: api.RangeBound) -> Bound:
            pairs = zip(clustering, of.values, strict=False)
            return Bound(tuple(codec.decode(value.cql) if value.cql else codec.empty for codec, value in pairs), of.inclusive)

        changes = [Change(api.Change.Kind.Name(each.kind).lower(), self._columns.decode(each.raw_row)[0] if each.raw_row else Row(),
                          each.id, each.timestamp, each.first_expiry, each.row_expiry, bound(each.start), bound(each.end))
                   for each in response.changes]
        self._request.cursor = response.cursor or self._request.cursor
        return Changes(changes, self._request.cursor, response.caught_up)
