"""The rows of an Arrow stream or a data frame, inserted into a table."""

from __future__ import annotations

import functools
import itertools
import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, cast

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


def batches_of(data: Any) -> tuple[pa.Schema | None, Iterator[pa.RecordBatch]]:
    """The schema is None if there is neither a schema nor a batch."""
    if (pandas := sys.modules.get("pandas")) and isinstance(data, pandas.DataFrame):
        named = [name for name in data.index.names if name is not None and name not in data.columns]
        data = pa.Table.from_pandas(data.reset_index(named) if named else data, preserve_index=False)
    if isinstance(data, pa.RecordBatchReader):
        return data.schema, iter(data)
    if hasattr(data, "__arrow_c_stream__"):
        return batches_of(pa.RecordBatchReader.from_stream(data))
    batches = iter(data) if isinstance(data, Iterable) else iter([data])
    if (first := next(batches, None)) is None:
        return None, batches
    if not isinstance(first, pa.RecordBatch):
        raise TypeError(f"write_arrow takes an Arrow table or stream, record batches or a data frame, not {type(data).__name__}")
    return first.schema, itertools.chain([first], batches)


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


def rows_of(batches: Iterator[pa.RecordBatch], schema: pa.Schema, columns: list[api.Column], nulls: list[Any]) -> Iterator[tuple[Any, ...]]:
    for batch in batches:
        if batch.schema != schema:
            raise ValueError(f"a batch has other columns than the first: {batch.schema.names} of the types {batch.schema.types}")
        for start in range(0, batch.num_rows, ROWS_AT_ONCE):
            converted = []
            for array, column, null in zip(batch.slice(start, ROWS_AT_ONCE).columns, columns, nulls, strict=True):
                try:
                    values = values_of(array, type_of(column))
                except TypeError:
                    raise TypeError(f"column {column.name} ({column.type_name}) cannot take values of Arrow's type {array.type}") from None
                converted.append(values if null is None else [null if value is None else value for value in values])
            yield from zip(*converted, strict=True)


def write(shared: Shared, name: str, data: object, concurrency: int, skip_nulls: bool, options: Options) -> int:
    table = describe(shared, name, {"timeout": options["timeout"]} if "timeout" in options else {})
    if any(column.type_name == "counter" for column in table.columns.values()):
        raise ValueError(f"{table.name} has counters, which cannot be set: add to them with execute_many")
    schema, batches = batches_of(data)
    if schema is None:
        return 0
    columns = columns_for(table, schema.names)
    names, keys = [column.name for column in columns], table.partition_key + table.clustering_key
    literals = [at for at, column in enumerate(columns) if is_text(schema.types[at]) and column.type not in TEXTS]
    rows = rows_of(batches, schema, columns, [UNSET if skip_nulls and each not in keys else None for each in names])
    statement = f"INSERT INTO {table.name} ({', '.join(map(quoted, names))}) VALUES ({', '.join('?' * len(names))})"
    together = Together()
    try:
        return Many(shared, together, statement, rows, concurrency, options, functools.partial(Insert, columns, literals)).run_together(together)
    except FailedRowsError as error:
        error.failures = [each._replace(values=dict(zip(names, each.values, strict=True))) for each in error.failures]
        raise
