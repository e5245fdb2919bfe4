"""The names, columns and keys of tables."""

import re
from typing import Any, NamedTuple

from .._calls import Options
from .._client import Client
from .._errors import Error
from .._shared import Shared
from ..v1 import tholos_pb2 as api
from .scan import prepare

IDENTIFIER = r'(?:[A-Za-z]\w*|"(?:[^"]|"")+")'


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


class Table(NamedTuple):
    name: str  # with its keyspace, as CQL writes it
    columns: dict[str, api.Column]
    partition_key: list[str]
    clustering_key: list[str]
    statics: list[str]


def schema_rows(shared: Shared, select: str, values: list[str], options: Options) -> list[Any]:
    """Every node has the whole schema."""
    return list(Client(shared).execute(select, values, **Options(**{**options, "consistency": "LOCAL_ONE"})))


def describe(shared: Shared, name: str, options: Options) -> Table:
    if not isinstance(name, str) or not re.fullmatch(rf"{IDENTIFIER}(?:\.{IDENTIFIER})?", name, re.ASCII):
        raise ValueError(f"{name!r} is not the name of a table, as TABLE or KEYSPACE.TABLE")
    columns = prepare(shared, f"SELECT * FROM {name}", options).response.result_columns
    keyspace, table = columns[0].keyspace, columns[0].table
    rows = schema_rows(shared, "SELECT position, kind, column_name FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?",
                       [keyspace, table], options)
    keys = [[row.column_name for row in sorted(rows) if row.kind == kind] for kind in ("partition_key", "clustering", "static")]
    return Table(f"{quoted(keyspace)}.{quoted(table)}", {column.name: column for column in columns}, keys[0], keys[1], keys[2])


def compared_by_index(shared: Shared, table: Table, options: Options) -> set[str]:
    """The columns whose index has options, which can make CQL compare them otherwise than by their bytes."""
    any_column = next(iter(table.columns.values()))
    rows = schema_rows(shared, "SELECT options FROM system_schema.indexes WHERE keyspace_name = ? AND table_name = ?",
                       [any_column.keyspace, any_column.table], options)
    targets = {of["target"] for (of,) in rows if of.keys() - {"target", "class_name"}}
    return {name for name in table.columns if {name, quoted(name)} & targets}


def tables_of(shared: Shared, keyspace: str, options: Options) -> dict[str, str]:
    """The tables and materialized views: their plain names, and those that CQL takes."""
    if not isinstance(keyspace, str) or not re.fullmatch(IDENTIFIER, keyspace, re.ASCII):
        raise ValueError(f"{keyspace!r} is not the name of a keyspace: pass one, or connect with one")
    plain = keyspace[1:-1].replace('""', '"') if keyspace.startswith('"') else keyspace.lower()
    if not schema_rows(shared, "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?", [plain], options):
        raise Error("INVALID_ARGUMENT", f"keyspace {keyspace} does not exist", False, api.ErrorDetail())
    return {row[0]: f"{keyspace}.{quoted(row[0])}" for kind in ("table", "view")
            for row in schema_rows(shared, f"SELECT {kind}_name FROM system_schema.{kind}s WHERE keyspace_name = ?", [plain], options)}
