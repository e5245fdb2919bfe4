"""The WHERE clause for a filter's conditions on key columns. It may select more rows than the filter, and never fewer."""

import uuid
from typing import Any

import pyarrow as pa

from .._values import SIMPLE
from ..v1 import tholos_pb2 as api
from .arrays import DATE, INTEGERS, TEXTS, TIME, TIMESTAMP, UUIDS, VARINT
from .catalog import Table, quoted
from .expressions import Condition

BLOB, BOOLEAN = 0x03, 0x04
# CQL and Arrow order and equate the values of these types alike. Floats differ in NaN and -0.0, and equal decimals can be different keys.
ORDERED = {*TEXTS, *INTEGERS, BLOB, BOOLEAN, DATE, TIME, TIMESTAMP} - {VARINT}
KEYS_MAX, VALUE_BYTES_MAX = 10_000, 1000


def family_of(of: pa.DataType) -> object:
    kinds = pa.types
    for name, tests in (("integer", [kinds.is_integer]), ("text", [kinds.is_string, kinds.is_large_string, kinds.is_string_view]),
                        ("blob", [kinds.is_binary, kinds.is_large_binary, kinds.is_binary_view]), ("timestamp", [kinds.is_timestamp])):
        if any(test(of) for test in tests):
            return name
    return of


def key_value(literal: pa.Scalar, column: api.Column, read_as: pa.DataType) -> Any:
    """The literal as a value to bind. Raises ValueError unless a key can have exactly that value."""
    if not literal.is_valid or family_of(literal.type) != family_of(read_as):
        raise ValueError("another type")
    value = literal.cast(read_as)
    if column.type in UUIDS:
        key = uuid.UUID(value.as_py()) if read_as == pa.string() else value.as_py()
        if column.type_name == "timeuuid" and key.bytes[6] >> 4 != 1:
            raise ValueError("no timeuuid")
        return key
    key = value.value if column.type in (DATE, TIME, TIMESTAMP) else value.as_py()
    if not 0 < len(SIMPLE[column.type].encode(key)) <= VALUE_BYTES_MAX or (column.type_name == "ascii" and not key.isascii()):
        raise ValueError("no key")
    return key


def usable(condition: Condition, column: api.Column, read_as: pa.DataType) -> list[Any] | None:
    if column.HasField("parametrised") or not condition.values:
        return None
    is_native = column.type in ORDERED and (column.type in TEXTS or read_as != pa.string())
    if not is_native and not (column.type in UUIDS and condition.operator == "IN"):
        return None
    try:
        return list(dict.fromkeys(key_value(each, column, read_as) for each in condition.values))
    except (ValueError, pa.ArrowException):  # The filter is applied to the rows anyway.
        return None


def where_clause(table: Table, schema: pa.Schema, conditions: list[Condition]) -> tuple[str, list[Any]]:
    """CQL takes one IN for a column, or one bound on each side."""
    relations: list[str] = []
    values: list[Any] = []
    keys = 1
    for name in table.partition_key + table.clustering_key:
        found: dict[str, tuple[str, list[Any]]] = {}
        for condition in conditions:
            if condition.column == name and (given := usable(condition, table.columns[name], schema.field(name).type)):
                found.setdefault(condition.operator[0], (condition.operator, given))
        among = found.pop("I", ("", []))[1]
        if among and keys * len(among) <= KEYS_MAX:
            keys *= len(among)
            relations.append(f"{quoted(name)} {'= ?' if len(among) == 1 else 'IN ?'}")
            values.append(among[0] if len(among) == 1 else among)
            continue
        for operator, (bound,) in found.values():
            relations.append(f"{quoted(name)} {operator} ?")
            values.append(bound)
    return (f" WHERE {' AND '.join(relations)} ALLOW FILTERING" if relations else ""), values
