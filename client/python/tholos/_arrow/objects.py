"""The Python objects in a column of pandas or Polars, as values to bind.

pyarrow would guess one type for all of them, which cuts a datetime to a date if a date comes first, and gives all decimals one scale. So it
sees only scalars of one kind at a time, and only those that their column does not take as they are.
"""

import collections
import datetime as dt
import itertools
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any

import pyarrow as pa

from .._values import LIST, MAP, SET, USER_TYPE, VECTOR, Duration, Row, Special
from ..v1 import tholos_pb2 as api
from .arrays import BIGINT, DECIMAL, DURATION, FLOATS, TIME, TUPLE
from .literals import Text, composed
from .values import duration_of, entry_type, places_of_fields, values_of


def is_sequence(value: Any) -> bool:
    return isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0


def collection_values(objects: Sequence[Any], of: api.Type) -> list[Any]:
    rows = [[pair for pair in each.items() if pair[1] is not None] if isinstance(each, Mapping) else each for each in objects]
    elements = list(itertools.chain.from_iterable(rows))
    parts = iter(itertools.chain.from_iterable(fields_of(elements, entry_type(of))) if of.id == MAP else inner_values(elements, of.arguments[0]))
    return [composed(list(itertools.islice(parts, len(row) * len(of.arguments))), of) for row in rows]


def in_order(record: Any, of: api.Type) -> Sequence[Any] | None:
    """The fields of a record in the order of the type's, or None if it has others."""
    if isinstance(record, Mapping) or (isinstance(record, Row) and of.id == USER_TYPE):
        try:
            places = places_of_fields(list(map(str, record.keys())), of)
        except TypeError:
            return None
        given = list(dict(record).values())
        return [None if at is None else given[at] for at in places]
    return record if is_sequence(record) and len(record) == len(of.arguments) else None


def fields_of(records: Sequence[Any], of: api.Type) -> list[tuple[Any, ...]]:
    ordered = [in_order(each, of) for each in records]
    columns = [inner_values([None if each is None else each[at] for each in ordered], part) for at, part in enumerate(of.arguments)]
    misfit = (ValueError("the value has other fields than its type"),) * len(columns)
    return [misfit if each is None else row for each, row in zip(ordered, zip(*columns, strict=True), strict=True)]


def values_of_one_kind(objects: Sequence[Any], of: api.Type) -> list[Any]:
    first = objects[0]
    if of.id in (LIST, SET, VECTOR, MAP) and (is_sequence(first) or isinstance(first, Mapping if of.id == MAP else set | frozenset)):
        return collection_values(objects, of)
    if of.id in (TUPLE, USER_TYPE) and (is_sequence(first) or isinstance(first, Mapping)):
        return [composed(row, of) for row in fields_of(objects, of)]
    if isinstance(first, Decimal) and of.id == DECIMAL:
        return [None if each.is_nan() else each for each in objects]
    if isinstance(first, Decimal) and of.id in FLOATS:  # Python would make infinity of one that is too large.
        return [None if each.is_nan() else Text(each) for each in objects]
    if isinstance(first, Special) or (of.id == TIME and isinstance(first, dt.time)) or (of.id == DURATION and isinstance(first, Duration)):
        return list(objects)
    if isinstance(first, Mapping) and of.id == DURATION:
        return [duration_of(dict(zip(each, inner_values(list(each.values()), api.Type(id=BIGINT)), strict=True))) for each in objects]
    try:
        has_nanoseconds = isinstance(first, dt.datetime | dt.timedelta) and hasattr(first, "unit")
        array = pa.array([each.to_numpy() for each in objects] if has_nanoseconds else objects, from_pandas=True)
    except (pa.ArrowException, OverflowError):  # Arrow has no type for them, so they are bound as they are.
        return list(objects)
    try:
        return values_of(array, of)
    except TypeError:
        return [ValueError(f"it cannot take a value of the type {type(first).__name__}") if valid else None for valid in array.is_valid().to_pylist()]


def object_values(objects: Sequence[Any], of: api.Type, keeps_nan: bool = False) -> list[Any]:
    places = collections.defaultdict(list)
    for at, each in enumerate(objects):
        places[type(each), getattr(each, "unit", None), getattr(each, "dtype", None)].append(at)
    values: list[Any] = [None] * len(objects)
    for (kind, _, dtype), same in places.items():
        given = [objects[at] for at in same]
        is_float = issubclass(kind, float) or (getattr(dtype, "kind", "") == "f" and given[0].ndim == 0)
        for at, value in zip(same, map(float, given) if keeps_nan and is_float else values_of_one_kind(given, of), strict=True):
            values[at] = value
    return values


def inner_values(objects: Sequence[Any], of: api.Type) -> list[Any]:
    """For pandas, NaN is null in a column. Inside a value, it is a number."""
    return object_values(objects, of, keeps_nan=of.id in FLOATS)
