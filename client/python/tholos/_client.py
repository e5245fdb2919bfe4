"""The blocking client, the asyncio client, and their results."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Iterator
from typing import TYPE_CHECKING, Self, Unpack

from ._calls import Batch, Call, Options, Values
from ._errors import Error
from ._many import Many
from ._settings import ScanOptions, Settings
from ._shared import Shared
from ._values import Columns, Row
from ._waiting import Blocking, OnLoop, Together, opened_in_thread, run_blocking
from ._watch import Watch, WatchOptions

if TYPE_CHECKING:
    import duckdb
    import polars
    import pyarrow

NO_COLUMNS = Columns([])


class Pages:
    """`page` has the rows that were fetched last, and `paging_state` leads to those after them. It is empty at the end."""

    def __init__(self, call: Call) -> None:
        self.page: list[Row] = []
        self.paging_state = b""
        self.warnings: list[str] = []
        self._call, self._columns = call, NO_COLUMNS
        self._left_first_page = False

    @property
    def columns(self) -> tuple[str, ...]:
        return self._columns.names

    @property
    def applied(self) -> bool:
        """Whether the condition of a conditional write or a transaction held."""
        if self.columns[:1] != ("[applied]",):
            raise ValueError("the statement has no condition")
        return bool(self.page[0][0])

    def one(self) -> Row | None:
        """The first row, or None if there is none."""
        self._check_at_start()
        return self.page[0] if self.page else None

    def _check_at_start(self) -> None:
        if self._left_first_page:
            raise RuntimeError("a result of several pages can be read only once")

    async def _fetch(self) -> Self:
        """Fetches the next page that has rows."""
        self._left_first_page = bool(self.paging_state)
        while True:
            if self.paging_state:
                self._call.request.paging_state = self.paging_state
            response, columns = await self._call.run()
            if columns is not None and columns.names:
                rows = response.rows
                self.page, self.paging_state = self._in_first_columns(columns, columns.decode(rows.raw_rows)), rows.paging_state
            self.warnings = response.warnings[:]
            if self.page or not self.paging_state:
                return self

    def _in_first_columns(self, columns: Columns, rows: list[Row]) -> list[Row]:
        first = self._columns = columns if self._columns is NO_COLUMNS else self._columns
        if first is columns or (first.names, first.types) == (columns.names, columns.types):
            return rows
        if lost := set(zip(first.names, first.types, strict=True)) - set(zip(columns.names, columns.types, strict=True)):
            raise Error("INVALID_ARGUMENT", f"the column {min(lost)[0]} was dropped or changed between two pages")
        return [first.row(row[name] for name in first.names) for row in rows]


class Rows(Pages):
    def __iter__(self) -> Iterator[Row]:
        self._check_at_start()
        yield from self.page
        while self.paging_state:
            yield from run_blocking(self._fetch()).page

    def into[T](self, cls: type[T]) -> Iterator[T]:
        """Yields each row as a dataclass or a named tuple (Row.into)."""
        return (row.into(cls) for row in self)


class AsyncRows(Pages):
    async def __aiter__(self) -> AsyncIterator[Row]:
        self._check_at_start()
        while True:
            for row in self.page:
                yield row
            if not self.paging_state:
                return
            await self._fetch()

    def into[T](self, cls: type[T]) -> AsyncIterator[T]:
        return (row.into(cls) async for row in self)


class Client:
    """Thread-safe. One client serves a whole process, and the processes that it forks."""

    def __init__(self, shared: Shared) -> None:
        self._shared, self._waiting = shared, Blocking()

    def execute(self, statement: str | Batch, values: Values = (), **options: Unpack[Options]) -> Rows:
        """Runs the statement, with a value for each `?` or `:name`. Iterating the result fetches further pages."""
        return run_blocking(Rows(Call(self._shared, self._waiting, statement, values, options))._fetch())

    def execute_many(self, statement: str, rows: Iterable[Values], concurrency: int = 64, **options: Unpack[Options]) -> int:
        """Runs the write once for each row of values, and returns their number. Raises FailedRowsError if some have failed."""
        together = Together()
        return Many(self._shared, together, statement, rows, concurrency, options).run_together(together)

    def arrow(self, select: str, values: Values = (), **options: Unpack[ScanOptions]) -> pyarrow.RecordBatchReader:
        """Streams the rows by column. The rows of a whole table come in no particular order (docs/reference/arrow.md)."""
        from ._arrow.scan import read
        return read(self._shared, select, values, options)

    def duckdb(self, keyspace: str = "", connection: duckdb.DuckDBPyConnection | None = None, prefix: str = "",
               **options: Unpack[ScanOptions]) -> duckdb.DuckDBPyConnection:
        """Makes each table of the keyspace a view in the connection, or in a new one. Each query reads the present rows."""
        from ._arrow.tables import attach
        return attach(self._shared, keyspace, connection, prefix, options)

    def polars(self, table: str, **options: Unpack[ScanOptions]) -> polars.LazyFrame:
        from ._arrow.tables import lazy_frame
        return lazy_frame(self._shared, table, options)

    def write_arrow(self, table: str, data: object, concurrency: int = 64, skip_nulls: bool = False, **options: Unpack[Options]) -> int:
        """Inserts the rows of an Arrow stream or a data frame, and returns their number. Raises FailedRowsError if some have failed."""
        from ._arrow.write import write
        return write(self._shared, table, data, concurrency, skip_nulls, options)

    def watch(self, select: str, values: Values = (), **options: Unpack[WatchOptions]) -> Watch:
        """Returns once the watch has its starting position."""
        return run_blocking(Watch(self._shared, select, values, options)._start(self._waiting))

    def close(self) -> None:
        self._shared.nodes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient:
    """As Client, for asyncio. A write whose task is cancelled may still be applied."""

    def __init__(self, shared: Shared) -> None:
        self._shared, self._waiting = shared, OnLoop()

    async def execute(self, statement: str | Batch, values: Values = (), **options: Unpack[Options]) -> AsyncRows:
        return await AsyncRows(Call(self._shared, self._waiting, statement, values, options))._fetch()

    async def execute_many(self, statement: str, rows: Iterable[Values], concurrency: int = 64, **options: Unpack[Options]) -> int:
        many = Many(self._shared, self._waiting, statement, rows, concurrency, options)
        await many.work(rows_max=1)
        await asyncio.gather(*(many.work() for _ in range(many.workers)))
        return many.result()

    async def watch(self, select: str, values: Values = (), **options: Unpack[WatchOptions]) -> Watch:
        return await Watch(self._shared, select, values, options)._start(self._waiting)

    async def close(self) -> None:
        await asyncio.to_thread(self._shared.nodes.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connect(*hosts: str, **settings: Unpack[Settings]) -> Client:
    """Each host is HOST or HOST:PORT. One that responds is enough to find the other nodes."""
    return Client(Shared(hosts, settings))


async def connect_async(*hosts: str, **settings: Unpack[Settings]) -> AsyncClient:
    return AsyncClient(await opened_in_thread(lambda: Shared(hosts, settings), lambda shared: shared.nodes.close()))
