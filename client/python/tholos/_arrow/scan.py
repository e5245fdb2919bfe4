"""A SELECT as a stream of record batches.

If the node says that the statement splits by token, several lanes read one token range after another, each on a thread. A page is a request
of its own, whose paging state is valid on every node. So a page that fails is requested again elsewhere, and no row is lost or doubled.
"""

import collections
import itertools
import os
import queue
import threading
from collections.abc import Iterator
from typing import Self, cast

import pyarrow as pa

from .._calls import Call, Options, Preparation, Values
from .._errors import LOG, Error
from .._many import snapshot
from .._nodes import Node
from .._prepared import Prepared, first_word
from .._settings import ScanOptions
from .._shared import Shared
from .._waiting import Blocking, run_blocking
from ..v1 import tholos_pb2 as api
from .arrays import batch_of, fixed_bytes, schema_and_choices

TOKEN_MIN, TOKEN_MAX = -1 << 63, (1 << 63) - 1
# Larger pages cost the client half as much again, because the allocator maps fresh memory for each.
PAGE_BYTES = 320 << 10
PAGE_ROWS_MAX, LANES_MAX, WARNINGS_MAX = 100_000, 256, 3
Range = tuple[int, int] | None  # None stands for the whole statement.


def request_options(options: ScanOptions) -> Options:
    if unknown := options.keys() - ScanOptions.__annotations__.keys():
        raise TypeError(f"there is no option {min(unknown)}")
    return cast(Options, {name: value for name, value in options.items() if name in ("consistency", "timeout")})


def prepare(shared: Shared, statement: str, options: Options) -> Prepared:
    return run_blocking(Preparation(shared, Blocking(), statement, (), options).prepared())


def token_ranges(borders: list[int], parts: int) -> list[Range]:
    """They cover all tokens, and none crosses a border."""
    even = (TOKEN_MIN + (i << 64) // parts for i in range(parts))
    return list(itertools.pairwise(sorted({*even, *borders, TOKEN_MAX})))


class Lane(Call):
    """Requests the pages of one token range after another."""

    def __init__(self, shared: Shared, select: str, values: Values, options: Options, prepared: Prepared, number: int,
                 warnings: Iterator[int]) -> None:
        super().__init__(shared, Blocking(), select, values, options)
        self.request.row_format = api.ROW_FORMAT_ARROW
        self._columns, self._table_keyspace, self._number = prepared.columns, prepared.response.result_columns[0].keyspace, number
        self._warnings = warnings  # All lanes count them together.

    def begin(self, tokens: Range) -> None:
        self.request.paging_state = b""
        if tokens is not None:
            self.request.token_range.after, self.request.token_range.last = tokens

    def next_page(self, schema: pa.Schema) -> tuple[pa.RecordBatch, bool]:
        """Also returns whether the range has more."""
        response, columns = run_blocking(self.run())
        for warning in response.warnings:
            if next(self._warnings) < WARNINGS_MAX:
                LOG.warning("%s", warning)
        page, first = response.rows, self._columns
        if columns is None or len(page.arrays) != len(columns.names):
            raise Error("UNIMPLEMENTED", "a node has not returned Arrow data: all nodes must run release 0.6 or later")
        arrays = list(page.arrays)
        if (columns.names, columns.types) != (first.names, first.types):
            now = dict(zip(zip(columns.names, columns.types, strict=True), arrays, strict=True))
            wanted = list(zip(first.names, first.types, strict=True))
            if lost := set(wanted) - now.keys():
                raise Error("INVALID_ARGUMENT", f"the column {min(lost)[0]} was dropped or changed during the scan")
            arrays = [now[each] for each in wanted]
        self.request.paging_state = page.paging_state
        return batch_of(arrays, schema), bool(page.paging_state)

    def _untried_node(self) -> Node | None:
        if not self.request.HasField("token_range"):
            return super()._untried_node()
        return self._process.nodes.pick(self._table_keyspace, [], self._tried, self._local_only, self.request.token_range.last, self._number)


class Pipeline:
    """What the lanes share with the reader. Each page that is requested or waits holds one unit of `room`."""

    def __init__(self, schema: pa.Schema, ranges: list[Range], lanes: int) -> None:
        self.schema, self.ranges = schema, collections.deque(ranges)
        self.room, self.stopped = threading.Semaphore(lanes), False
        self.results: queue.SimpleQueue[pa.RecordBatch | BaseException | None] = queue.SimpleQueue()  # With None a lane has ended.

    def run(self, lane: Lane) -> None:
        try:
            while self._begin_range(lane):
                more = True
                while more and self.room.acquire() and not self.stopped:
                    batch, more = lane.next_page(self.schema)
                    self.results.put(batch)
                    del batch
            self.results.put(None)
        except BaseException as error:
            self.results.put(error)

    def _begin_range(self, lane: Lane) -> bool:
        try:
            lane.begin(self.ranges.popleft())
        except IndexError:
            return False
        return not self.stopped


class Batches:
    """The lanes start with the first batch, and end when this is dropped. An error is raised again and again, so it cannot pass for the end."""

    def __init__(self, pipeline: Pipeline, lanes: list[Lane]) -> None:
        self._pipeline, self._unstarted, self._running = pipeline, lanes, len(lanes)
        self._process = os.getpid()
        self._failure: BaseException | None = None

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> pa.RecordBatch:
        if self._process != os.getpid():
            raise RuntimeError("a forked process cannot go on with its parent's scan")
        try:
            return self._next_page()
        except StopIteration:
            raise
        except BaseException as error:
            self._failure = error if isinstance(error, Exception) else RuntimeError("the scan was interrupted, and cannot go on")
            self._stop()
            raise

    def _next_page(self) -> pa.RecordBatch:
        while self._unstarted:
            threading.Thread(target=self._pipeline.run, args=(self._unstarted.pop(),), name="tholos-scan", daemon=True).start()
        while self._failure is None and self._running:
            result = self._pipeline.results.get()
            if result is None:
                self._running -= 1
            elif isinstance(result, BaseException):
                raise result
            else:
                self._pipeline.room.release()
                return result
        raise self._failure or StopIteration

    def _stop(self) -> None:
        self._pipeline.stopped = True
        self._pipeline.room.release(LANES_MAX)

    def __del__(self) -> None:
        if self._process == os.getpid():
            self._stop()


def scan(shared: Shared, select: str, values: Values, options: ScanOptions) -> tuple[pa.Schema, Batches]:
    if not isinstance(select, str) or first_word(select) != "SELECT":
        raise ValueError("arrow takes the text of a SELECT")
    for_requests, nodes = request_options(options), shared.nodes
    concurrency = options.get("concurrency", min(max(2 * nodes.local_count, 4), 16))
    if not 1 <= concurrency <= LANES_MAX:
        raise ValueError(f"the concurrency must be from 1 to {LANES_MAX}")
    prepared, values = prepare(shared, select, for_requests), snapshot(values)
    try:
        prepared.markers.encode(values)
    except ValueError as error:
        raise Error("INVALID_ARGUMENT", str(error), False, api.ErrorDetail()) from None
    columns = prepared.response.result_columns
    schema, choices = schema_and_choices(columns, options.get("types", {}))
    fitting = PAGE_BYTES // sum(map(fixed_bytes, schema.types))
    for_requests["page_size"] = options.get("page_size", min(max(fitting, 1), PAGE_ROWS_MAX))
    ranges: list[Range] = token_ranges(nodes.borders(columns[0].keyspace), concurrency) if prepared.response.splits_by_token else [None]
    warnings = itertools.count()
    lanes = [Lane(shared, select, values, for_requests, prepared, number, warnings) for number in range(min(concurrency, len(ranges)))]
    for lane in lanes:
        lane.request.arrow_choices.extend(choices)
    return schema, Batches(Pipeline(schema, ranges, max(len(lanes), 2)), lanes)


def read(shared: Shared, select: str, values: Values, options: ScanOptions) -> pa.RecordBatchReader:
    schema, batches = scan(shared, select, values, options)
    return pa.RecordBatchReader.from_batches(schema, filter(len, batches))
