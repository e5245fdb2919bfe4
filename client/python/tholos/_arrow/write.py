"""The rows of an Arrow stream or a data frame, inserted into a table."""

from __future__ import annotations

import contextlib
import functools
import itertools
import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple, cast

import pyarrow as pa

from .._calls import Call, Options, Values
from .._errors import Error, FailedRowsError
from .._many import Many
from .._nodes import Node
from .._shared import Shared
from .._values import UNSET
from .._waiting import Together, Waiting
from ..v1 import tholos_pb2 as api
from .arrays import TEXTS, type_of
from .catalog import Table, describe, quoted
from .values import is_text, values_of

ROWS_AT_ONCE = 1024  # that are Python's objects


class Insert(Call):
    """One row. The node parses the values at the positions `literals`, which are text for columns of other types."""

    def __init__(self, columns: list[api.Column], literals: list[int], shared: Shared, waiting: Waiting, statement: str, values: Values,
                 options: Options) -> None:
        row = list(cast(Sequence[Any], values))
        self._refusal = next((f"column {column.name} ({column.type_name}): {value}" for column, value in zip(columns, row, strict=True)
                              if isinstance(value, ValueError)), None)
        self._texts = {at: row[at] for at in literals if isinstance(row[at], str)}
        for at in self._texts:
            row[at] = None
        super().__init__(shared, waiting, statement, row, options)

    async def _bind(self, node: Node | None) -> None:
        if self._refusal is not None:
            raise Error("INVALID_ARGUMENT", self._refusal, False, api.ErrorDetail())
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
    """A column is an Arrow array, or a list of the Python objects of pandas."""

    names: list[str]
    may_be_text: list[bool]
    batches: Iterable[Sequence[Any]]  # of columns


def source_of_frame(frame: Any) -> Source:
    named = [name for name in frame.index.names if name is not None and name not in frame.columns]
    frame = frame.reset_index(named) if named else frame
    columns = [series.tolist() if series.dtype == object else pa.array(series) for _, series in frame.items()]
    return Source(list(map(str, frame.columns)), [isinstance(each, list) or is_text(each.type) for each in columns], [columns])


def source_of_batches(schema: pa.Schema, batches: Iterable[pa.RecordBatch]) -> Source:
    def columns_of(batch: pa.RecordBatch) -> list[pa.Array]:
        if batch.schema != schema:
            raise ValueError(f"a batch has other columns than the first: {batch.schema.names} of the types {batch.schema.types}")
        return list(batch.columns)

    return Source(schema.names, list(map(is_text, schema.types)), map(columns_of, batches))


def source_of(data: Any, closing: contextlib.ExitStack) -> Source | None:
    """None if there is neither a schema nor a batch."""
    if (pandas := sys.modules.get("pandas")) and isinstance(data, pandas.DataFrame):
        return source_of_frame(data)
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
    """A name matches as it is, or else without its case and the spaces around it."""
    columns: dict[str, api.Column] = {}
    for name in names:
        matches = [name] if name in table.columns else [each for each in table.columns if each.casefold() == name.strip().casefold()]
        if len(matches) != 1:
            raise ValueError(f"{table.name} has no column {name!r}: its columns are {list(table.columns)}")
        if matches[0] in columns:
            raise ValueError(f"the data has the column {matches[0]} twice")
        columns[matches[0]] = table.columns[matches[0]]
    if missing := [name for name in table.partition_key if name not in columns]:
        raise ValueError(f"the data lacks {missing[0]}, which is part of the partition key of {table.name}")
    return list(columns.values())


def column_values(given: Any, column: api.Column) -> list[Any]:
    if isinstance(given, list):
        from .objects import object_values
        return object_values(given, type_of(column))
    try:
        return values_of(given.combine_chunks() if isinstance(given, pa.ChunkedArray) else given, type_of(column))
    except TypeError:
        raise TypeError(f"column {column.name} ({column.type_name}) cannot take values of Arrow's type {given.type}: convert them first") from None


def rows_of(source: Source, columns: list[api.Column], nulls: list[Any]) -> Iterator[tuple[Any, ...]]:
    for batch in source.batches:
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
    columns = columns_for(table, source.names)
    names, keys = [column.name for column in columns], table.partition_key + table.clustering_key
    literals = [at for at, column in enumerate(columns) if source.may_be_text[at] and column.type not in TEXTS]
    rows = rows_of(source, columns, [UNSET if skip_nulls and each not in keys else None for each in names])
    statement = f"INSERT INTO {table.name} ({', '.join(map(quoted, names))}) VALUES ({', '.join('?' * len(names))})"
    together = Together()
    try:
        return Many(shared, together, statement, rows, concurrency, options, functools.partial(Insert, columns, literals)).run_together(together)
    except FailedRowsError as error:
        error.failures = [each._replace(values=dict(zip(names, each.values, strict=True))) for each in error.failures]
        raise
