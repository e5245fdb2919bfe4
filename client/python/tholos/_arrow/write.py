"""The rows of an Arrow stream or a data frame, inserted into a table."""

import contextlib
import functools
import itertools
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, NamedTuple, cast

import pyarrow as pa

from .._calls import Call, Options, Values
from .._errors import FailedRowsError, refusal
from .._many import Many
from .._nodes import Node
from .._shared import Shared
from .._values import UNSET, name_for
from .._waiting import Together, Waiting
from ..v1 import tholos_pb2 as api
from .arrays import DECIMAL, arrow_type, has_type, parts_of, type_of
from .catalog import Table, describe, quoted
from .literals import Literal, Text
from .objects import is_sequence, object_values
from .values import values_of, without_wrapping

ROWS_AT_ONCE = 1024  # that are Python's objects
UNNAMED_INDEX = re.compile(r"__index_level_\d+__")  # as pandas saves it
CHANGED_BY_DUCKDB = re.compile(r"\b(UHUGEINT|BIGNUM|TIME WITH TIME ZONE)\b")


class Statements:
    """A scan returns a row without a clustering key for a partition that has only static values. That row takes another INSERT."""

    def __init__(self, table: Table, columns: list[api.Column]) -> None:
        self.columns = columns
        self._statics = [at for at, column in enumerate(columns) if column.name in table.statics]
        self._of_partition = [at for at, column in enumerate(columns) if at in self._statics or column.name in table.partition_key]
        self._of_row = [at for at in range(len(columns)) if at not in self._of_partition]
        self.of_row, self._of_statics = (f"INSERT INTO {table.name} ({', '.join(quoted(columns[at].name) for at in places)}) "
                                         f"VALUES ({', '.join('?' * len(places))})" for places in (range(len(columns)), self._of_partition))

    def choose(self, row: list[Any]) -> tuple[str, list[Any]]:
        def lacks(at: int) -> bool:
            is_empty = isinstance(row[at], list) and not row[at] and not self.columns[at].type_name.startswith("frozen")
            return row[at] is None or row[at] is UNSET or is_empty

        if self._statics and all(map(lacks, self._of_row)) and any(row[at] is not None and row[at] is not UNSET for at in self._statics):
            return self._of_statics, [row[at] for at in self._of_partition]
        return self.of_row, row


class Insert(Call):
    """One row. The node parses the values that are text for columns of other types."""

    def __init__(self, statements: Statements, shared: Shared, waiting: Waiting, _: str, values: Values, options: Options) -> None:
        row = list(cast(Sequence[Any], values))
        kinds = set(map(type, row))
        self._refusal = None if ValueError not in kinds else next(
            f"column {column.name} ({column.type_name}): {value}" for column, value in zip(statements.columns, row, strict=True)
            if isinstance(value, ValueError))
        statement, row = statements.choose(row)
        self._texts = {at: value for at, value in enumerate(row) if isinstance(value, Text | Literal)} if kinds & {Text, Literal} else {}
        for at in self._texts:
            row[at] = None
        super().__init__(shared, waiting, statement, row, options)

    async def _bind(self, node: Node | None) -> None:
        if self._refusal is not None:
            raise refusal(self._refusal)
        await super()._bind(node)
        raw, at = self.request.raw_values, 0
        if not self._texts or not raw:
            return
        del self.request.values[:]
        while at < len(raw):
            length, text = int.from_bytes(raw[at:at + 4], signed=True), self._texts.get(len(self.request.values))
            start, at = at + 4, at + 4 + max(length, 0)
            self.request.values.add(**({"literal": text} if text is not None else {"cql": raw[start:at]} if length >= 0 else
                                       {"unset": True} if length == -2 else {}))
        self.request.raw_values = b""


class Source(NamedTuple):
    """A column is an Arrow array, or a list of the Python objects of pandas or Polars."""

    names: list[str]
    batches: Iterable[Sequence[Any]]  # of columns


def source_of_frame(frame: Any) -> Source:
    named = [name for name in frame.index.names if name is not None and name not in frame.columns]
    frame = frame.reset_index(named) if named else frame
    columns = [series.tolist() if series.dtype == object else pa.array(series) for _, series in frame.items()]
    return Source(list(map(str, frame.columns)), [columns])


def source_of_batches(schema: pa.Schema, batches: Iterable[pa.RecordBatch]) -> Source:
    def columns_of(batch: pa.RecordBatch) -> list[pa.Array]:
        if batch.schema != schema:
            raise ValueError(f"a batch has other columns than the first: {batch.schema.names} of the types {batch.schema.types}")
        return list(batch.columns)

    return Source(schema.names, map(columns_of, batches))


def source_of(data: Any, closing: contextlib.ExitStack) -> Source | None:
    """None if there is neither a schema nor a batch."""
    if (pandas := sys.modules.get("pandas")) and isinstance(data, pandas.DataFrame):
        return source_of_frame(data)
    if (polars := sys.modules.get("polars")) and isinstance(data, polars.DataFrame) and polars.Object in data.dtypes:
        # Arrow would get the addresses of these objects.
        return Source(data.columns, [[series.to_list() if series.dtype == polars.Object else series.to_arrow() for series in data]])
    if (duckdb := sys.modules.get("duckdb")) and isinstance(data, duckdb.DuckDBPyRelation):
        for name, of in zip(data.columns, map(str, data.types), strict=True):
            if found := CHANGED_BY_DUCKDB.search(of):
                raise TypeError(f"column {name} has the type {found[0]}, whose values DuckDB changes for Arrow: cast it to VARCHAR")
    if isinstance(data, pa.RecordBatchReader):
        return source_of_batches(data.schema, data)
    if hasattr(data, "__arrow_c_stream__") and type(data).__name__ != "Series":
        # Unlike the destructor, close gives up Python's lock, for which the threads of a DuckDB query may be waiting.
        return source_of(closing.enter_context(pa.RecordBatchReader.from_stream(data)), closing)
    batches = iter(data) if isinstance(data, Iterable) else iter([data])
    for first in batches:
        if not isinstance(first, pa.RecordBatch):
            raise TypeError(f"write_arrow takes an Arrow table or stream, record batches or a data frame, not {type(data).__name__}")
        return source_of_batches(first.schema, itertools.chain([first], batches))
    return None


def columns_for(table: Table, names: list[str]) -> list[api.Column]:
    columns: dict[str, api.Column] = {}
    for name in names:
        match = name_for(name, table.columns)
        if match is None:
            raise ValueError(f"{table.name} has no column {name!r}: its columns are {list(table.columns)}")
        if match in columns:
            raise ValueError(f"the data has the column {match} twice")
        columns[match] = table.columns[match]
    if missing := [name for name in table.partition_key if name not in columns]:
        raise ValueError(f"the data lacks {missing[0]}, which is part of the partition key of {table.name}")
    return list(columns.values())


def may_have_other_scale(given: Any) -> bool:
    """Whether the decimals in a type of Arrow, or in an object, may have gained or lost zeros at their end."""
    if isinstance(given, pa.DataType):
        given = without_wrapping(given)
        return pa.types.is_floating(given) or (pa.types.is_decimal(given) and given.scale != 0) or any(map(may_have_other_scale, parts_of(given)))
    if isinstance(given, Decimal):
        return given.as_tuple().exponent == -arrow_type(api.Type(id=DECIMAL)).scale and given.as_tuple().digits[-1] == 0
    parts = given.items() if isinstance(given, Mapping) else given if is_sequence(given) or isinstance(given, set | frozenset) else ()
    return isinstance(given, float) or any(map(may_have_other_scale, parts))


def check_scale(given: Any, column: api.Column) -> None:
    if may_have_other_scale(given if isinstance(given, list) else given.type):
        raise TypeError(f"column {column.name} is in the partition key, where 2.5 and 2.50 are different rows, and its values may have lost "
                        f"their scale: pass strings, and read them with types={{{column.name!r}: pyarrow.string()}}")


def column_values(given: Any, column: api.Column) -> list[Any]:
    if isinstance(given, list):
        return object_values(given, type_of(column))
    try:
        return values_of(given.combine_chunks() if isinstance(given, pa.ChunkedArray) else given, type_of(column))
    except TypeError:
        raise TypeError(f"column {column.name} ({column.type_name}) cannot take values of Arrow's type {given.type}: convert them first") from None


def rows_of(table: Table, batches: Iterable[Sequence[Any]], columns: list[api.Column], nulls: list[Any]) -> Iterator[tuple[Any, ...]]:
    for batch in batches:
        for given, column in zip(batch, columns, strict=True):
            if column.name in table.partition_key and has_type(type_of(column), DECIMAL):
                check_scale(given, column)
        for start in range(0, len(batch[0]), ROWS_AT_ONCE):
            converted = []
            for given, column, null in zip(batch, columns, nulls, strict=True):
                values = column_values(given[start:start + ROWS_AT_ONCE], column)
                converted.append(values if null is None else [null if value is None else value for value in values])
            yield from zip(*converted, strict=True)


def write(shared: Shared, name: str, data: object, concurrency: int, skip_nulls: bool, options: Options) -> int:
    table = describe(shared, name, {"timeout": options["timeout"]} if "timeout" in options else {})
    if any(column.type_name == "counter" for column in table.columns.values()):
        raise ValueError(f"{table.name} has counters, which cannot be set: add to them with execute_many")
    with contextlib.ExitStack() as closing:
        source = source_of(data, closing)
        return 0 if source is None else insert(shared, table, source, concurrency, skip_nulls, options)


def insert(shared: Shared, table: Table, source: Source, concurrency: int, skip_nulls: bool, options: Options) -> int:
    kept = [name in table.columns or not UNNAMED_INDEX.fullmatch(name) for name in source.names]
    columns = columns_for(table, list(itertools.compress(source.names, kept)))
    names, keys = [column.name for column in columns], table.partition_key + table.clustering_key
    rows = rows_of(table, (list(itertools.compress(batch, kept)) for batch in source.batches), columns,
                   [UNSET if skip_nulls and each not in keys else None for each in names])
    statements, together = Statements(table, columns), Together()
    try:
        return Many(shared, together, statements.of_row, rows, concurrency, options, functools.partial(Insert, statements)).run_together(together)
    except FailedRowsError as error:
        error.failures = [each._replace(values=dict(zip(names, each.values, strict=True))) for each in error.failures]
        raise
