"""Tables for DuckDB and Polars. Both give a dataset of pyarrow the columns and the filter of each query."""

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import pyarrow as pa
import pyarrow.dataset

from .._errors import Error
from .._settings import ScanOptions
from .._shared import Shared
from . import check_release
from .arrays import TEXTS, UUIDS, parts_of, schema_and_choices
from .catalog import Table, compared_by_index, describe, quoted, tables_of
from .expressions import Condition, columns_and_conditions
from .pushdown import where_clause
from .scan import request_options, scan

if TYPE_CHECKING:
    import duckdb
    import polars


class Scanner(NamedTuple):
    """pyarrow's own Scanner reads ahead on threads of its own."""

    schema: pa.Schema
    batches: Iterator[pa.RecordBatch]

    def to_reader(self) -> pa.RecordBatchReader:
        return pa.RecordBatchReader.from_batches(self.schema, self.batches)


class Dataset(pyarrow.dataset.Dataset):  # type: ignore[misc]
    """It has only the methods that DuckDB calls, so applications never get one."""

    def __init__(self, shared: Shared, table: Table, options: ScanOptions) -> None:
        self._shared, self._table, self._options = shared, table, options
        self._schema = schema_and_choices(list(table.columns.values()), options.get("types", {}))[0]

    @property
    def schema(self) -> pa.Schema:
        return self._schema

    def scanner(self, columns: Sequence[str] | None = None, filter: pa.compute.Expression | None = None, **_: object) -> Scanner:
        names = list(self._schema.names if columns is None else columns)
        return Scanner(pa.schema(map(self._schema.field, names)), self._batches(names, filter))

    def pages(self, names: Collection[str], conditions: list[Condition]) -> Iterator[pa.RecordBatch]:
        """They have at least these columns, and the rows that meet the conditions. Some are empty."""
        needed = [name for name in self._schema.names if name in names] or self._schema.names[:1]
        if any(self._table.columns[each.column].type in TEXTS for each in conditions if each.column in self._table.columns):
            # An index may be newer than this dataset.
            folded = compared_by_index(self._shared, self._table, request_options(self._options))
            conditions = [each for each in conditions if each.column not in folded]
        where, values = where_clause(self._table, self._schema, conditions)
        options = self._options.copy()
        options["types"] = {name: chosen for name, chosen in options.get("types", {}).items() if name in needed}
        schema, batches = scan(self._shared, f"SELECT {', '.join(map(quoted, needed))} FROM {self._table.name}{where}", values, options)
        if changed := [field.name for field in schema if field != self._schema.field(field.name)]:
            raise Error("INVALID_ARGUMENT", f"the column {changed[0]} of {self._table.name} has another type now: call duckdb or polars again")
        return batches

    def _batches(self, names: list[str], expression: pa.compute.Expression | None) -> Iterator[pa.RecordBatch]:
        filtered, conditions = columns_and_conditions(expression) if expression is not None else (set(), [])
        for batch in filter(len, self.pages(self._schema.names if filtered is None else {*filtered, *names}, conditions)):
            if expression is None:
                yield batch.select(names)
            else:
                yield from pa.Table.from_batches([batch]).filter(expression).select(names).to_batches()


class Probe(pyarrow.dataset.Dataset):  # type: ignore[misc]
    """A dataset without rows, which notes the conditions that Polars makes of a filter."""

    def __init__(self, schema: pa.Schema) -> None:
        self._schema = schema
        self.conditions: list[Condition] = []

    @property
    def schema(self) -> pa.Schema:
        return self._schema

    def to_batches(self, filter: pa.compute.Expression | None = None, **_: object) -> Iterator[pa.RecordBatch]:
        self.conditions = [] if filter is None else columns_and_conditions(filter)[1]
        return iter(())


def stored_as(of: pa.DataType) -> pa.DataType:
    """The type with bytes in place of UUIDs."""
    parts = list(map(stored_as, parts_of(of)))
    if isinstance(of, pa.MapType):
        return pa.map_(*parts_of(parts[0]))
    if isinstance(of, pa.StructType):
        return pa.struct([field.with_type(part) for field, part in zip(of, parts, strict=True)])
    return pa.list_(parts[0], getattr(of, "list_size", -1)) if parts else getattr(of, "storage_type", of)


def lazy_frame(shared: Shared, name: str, options: ScanOptions) -> polars.LazyFrame:
    """Polars applies the filter itself, because it compares NaN otherwise than Arrow. It has no type for UUIDs."""
    import polars
    import polars.io.plugins
    check_release(polars)
    table, options = describe(shared, name, request_options(options)), options.copy()
    options["types"] = {**{each.name: pa.string() for each in table.columns.values() if each.type in UUIDS}, **options.get("types", {})}
    dataset = Dataset(shared, table, options)

    stored = pa.schema([field.with_type(stored_as(field.type)) for field in dataset.schema])

    def frame_of(page: pa.RecordBatch) -> polars.DataFrame:
        return polars.DataFrame(pa.record_batch({name: page[name].view(stored.field(name).type) for name in page.schema.names}))

    def frames(columns: list[str] | None, predicate: polars.Expr | None, rows_max: int | None, _: int | None) -> Iterator[polars.DataFrame]:
        names, probe, rows = dataset.schema.names if columns is None else columns, Probe(dataset.schema), 0
        # The limit counts rows before the filter, so it must see them all.
        if predicate is not None and rows_max is None:
            polars.scan_pyarrow_dataset(probe).filter(predicate).collect()
        for page in dataset.pages({*names, *(() if predicate is None else predicate.meta.root_names())}, probe.conditions):
            frame = frame_of(page if rows_max is None else page.slice(0, rows_max - rows))
            rows += len(frame)
            frame = frame if predicate is None else frame.filter(predicate)
            yield frame[names] if names else frame
            if rows_max is not None and rows >= rows_max:
                return

    return polars.io.plugins.register_io_source(frames, schema=polars.DataFrame(stored.empty_table()).schema)


def check_case(names: Collection[str]) -> None:
    if len({name.lower() for name in names}) < len(names):
        raise ValueError(f"DuckDB ignores the case of names, so it cannot tell all of {list(names)} apart")


def attach(shared: Shared, keyspace: str, connection: duckdb.DuckDBPyConnection | None, prefix: str,
           options: ScanOptions) -> duckdb.DuckDBPyConnection:
    import duckdb
    check_release(duckdb)
    for_requests, types = request_options(options), options.get("types", {})
    names = tables_of(shared, keyspace or (shared.keyspace and quoted(shared.keyspace)), for_requests)
    if unknown := [each for each in types if each.partition(".")[0] not in names or "." not in each]:
        raise ValueError(f"types names {unknown[0]!r}, which is not TABLE.COLUMN of a table among {list(names)}")
    check_case(names)
    datasets = {}
    for name, in_cql in names.items():
        own = options.copy()
        own["types"] = {each.partition(".")[2]: chosen for each, chosen in types.items() if each.partition(".")[0] == name}
        datasets[name] = Dataset(shared, describe(shared, in_cql, for_requests), own)
        check_case(datasets[name].schema.names)
    connection = duckdb.connect() if connection is None else connection
    for name, dataset in datasets.items():
        connection.register(prefix + name, dataset)
    return connection
