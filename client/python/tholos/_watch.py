"""A watch that resumes on another node (docs/guides/watch.md)."""

from __future__ import annotations

import asyncio
import threading
import time
from concurrent.futures import Future
from typing import Any, NamedTuple, Self, TypedDict

import grpc

from ._calls import Call, Shared, Values, level_of
from ._errors import TRANSIENT, Error, error_of_call
from ._nodes import Consistency, Node
from ._values import Columns, Row
from ._waiting import Blocking, run_blocking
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


class Watch:
    """An iterator of Changes, for `for` and for `async for`. It ends when any thread closes it or its client."""

    def __init__(self, shared: Shared, select: str, values: Values, options: WatchOptions) -> None:
        if unknown := options.keys() - WatchOptions.__annotations__.keys():
            raise TypeError(f"there is no option {unknown.pop()}")
        self._local = shared.settings.get("consistency", "").startswith("LOCAL_")
        level: Consistency = "LOCAL_QUORUM" if self._local else "QUORUM"
        self._nodes, self._binding = shared.nodes, Call(shared, Blocking(), select, values, {})
        self._request = api.WatchRequest(query=select, keyspace=shared.keyspace, consistency=level_of(level), cursor=options.get("cursor"),
                                         snapshot=options.get("snapshot", False), row_bytes_max=options.get("row_bytes_max"),
                                         row_format=api.ROW_FORMAT_RAW, heartbeat_seconds=30)
        self._outage_max = options.get("outage_max", 300)
        self._closed = threading.Event()
        self._responses: Any = None
        self._tried: list[Node] = []
        self._columns, self._partition_key_size = Columns([]), 0
        self._reading: Future[Changes | None] | None = None
        self._first = self._read(shared.settings.get("timeout", 10))

    def close(self) -> None:
        self._closed.set()
        if responses := self._responses:
            responses.cancel()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Changes:
        first, self._first = self._first, None
        if changes := first or self._read(self._outage_max):
            return changes
        raise StopIteration

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Changes:
        if self._reading is None:
            self._reading = Future()
            self._reading.set_running_or_notify_cancel()  # A cancelled wait leaves its changes to the next one.
            threading.Thread(target=self._read_into, args=(self._reading,), name="tholos-watch", daemon=True).start()
        changes = await asyncio.wrap_future(self._reading)
        self._reading = None
        if changes is None:
            raise StopAsyncIteration
        return changes

    def _read_into(self, future: Future[Changes | None]) -> None:
        try:
            future.set_result(next(self, None))
        except Exception as error:
            future.set_exception(error)

    def _read(self, patience: float) -> Changes | None:
        deadline = None
        while not self._closed.is_set() and not self._nodes.closed:
            try:
                if self._responses is not None:
                    return self._decode(next(self._responses))
                self._open()
                continue
            except grpc.RpcError as failure:
                error = error_of_call(self._tried[-1].address, failure)
            except Error as failure:
                error = failure
            except StopIteration:
                error = Error("UNAVAILABLE", "the node has ended the watch")
            self._responses, deadline = None, deadline or time.monotonic() + patience
            if not self._closed.wait(0.2) and not self._nodes.closed and (error.code not in TRANSIENT or time.monotonic() > deadline):
                raise error
        self.close()
        return None

    def _open(self) -> None:
        self._request.raw_values = run_blocking(self._binding.bound_values())
        node = self._nodes.pick("", [], self._tried, self._local)
        self._tried = [*self._tried, node] if node else []
        if node is None:
            raise self._nodes.unavailable()
        self._responses = self._nodes.session(node).watch(self._request)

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
