"""Arrow arrays as values to bind. Where a column cannot hold a value exactly, a ValueError stands in its place."""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from .._values import LIST, MAP, SET, USER_TYPE, VECTOR, Duration
from ..v1 import tholos_pb2 as api
from .arrays import DATE, DECIMAL, DURATION, INTEGERS, TEXTS, TIME, TIMESTAMP, TUPLE, UUIDS

NANOSECONDS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "day": 86_400 * 10**9}
LISTS = (pa.MapType, pa.ListType, pa.LargeListType, pa.FixedSizeListType, pa.ListViewType, pa.LargeListViewType)
NUMBER, BELOW_A_MILLISECOND = re.compile(r"\s*[-+]?\d+\s*"), re.compile(r":\d+[.,]\d{3}0*[1-9]")


def without_wrapping(of: pa.DataType) -> pa.DataType:
    return of.value_type if pa.types.is_dictionary(of) else getattr(of, "storage_type", of)


def is_text(of: pa.DataType) -> bool:
    return without_wrapping(of) in (pa.string(), pa.large_string(), pa.string_view())


def each_value(values: list[Any], convert: Callable[[Any], Any]) -> list[Any]:
    return [None if value is None else convert(value) for value in values]


def composed(parts: list[Any] | tuple[Any, ...], make: Callable[[Any], Any]) -> Any:
    return next((part for part in parts if isinstance(part, ValueError)), None) or make(parts)


def whole(number: float | Decimal) -> int | ValueError:
    is_whole = number.is_integer() if isinstance(number, float) else number == number.to_integral_value()
    return int(number) if is_whole else ValueError(f"{number} is not a whole number")


def literal(text: str, of: api.Type) -> str | ValueError | None:
    """CQL would take a blank as the empty value, and 20260102 as a day six million years ago."""
    if of.id in (DATE, TIME, TIMESTAMP) and NUMBER.fullmatch(text):
        return ValueError(f"the number {text.strip()[:30]} has no unit: convert it to a date or time first")
    if of.id == TIMESTAMP and BELOW_A_MILLISECOND.search(text):
        return ValueError("the value has digits below a millisecond: round it first")
    return text if text.strip() else None


def temporal_values(array: pa.Array, of: api.Type) -> list[Any]:
    kinds, given = pa.types, array.type
    if kinds.is_interval(given) and of.id == DURATION:
        return each_value(array.to_pylist(), lambda value: Duration(*value))
    is_instant = kinds.is_timestamp(given) or kinds.is_date(given)
    if not ((is_instant and of.id in (TIMESTAMP, DATE)) or (kinds.is_time(given) and of.id == TIME)
            or (kinds.is_duration(given) and of.id == DURATION)):
        raise TypeError
    unit = NANOSECONDS["day" if kinds.is_date32(given) else "ms" if kinds.is_date64(given) else given.unit]
    counts = array.view(pa.int32() if given.bit_width == 32 else pa.int64()).to_pylist()
    if not is_instant:
        return each_value(counts, lambda count: count * unit if of.id == TIME else Duration(nanoseconds=count * unit))
    step, why = (NANOSECONDS["day"], "a time of day in UTC") if of.id == DATE else (NANOSECONDS["ms"], "digits below a millisecond")
    return each_value(counts, lambda count: ValueError(f"the value has {why}: round it first") if count * unit % step else count * unit // step)


def list_values(array: pa.Array, of: api.Type) -> list[Any]:
    if pa.types.is_map(array.type):
        array = array.cast(pa.list_(array.type.field(0)))
    elements = array.flatten()
    if of.id == MAP and pa.types.is_struct(elements.type) and elements.type.num_fields == 2:
        parts = iter(values_of(elements, api.Type(id=TUPLE, arguments=of.arguments)))
    elif of.id in (LIST, SET, VECTOR):
        parts = iter(values_of(elements, of.arguments[0]))
    elif len(elements) == 0 and of.id == MAP:
        parts = iter(())
    else:
        raise TypeError
    return each_value(pc.list_value_length(array).to_pylist(), lambda length: composed(list(itertools.islice(parts, length)), list))


def struct_values(array: pa.Array, of: api.Type) -> list[Any]:
    names = [field.name for field in array.type]
    make: Callable[[Any], Any]
    if of.id == DURATION and set(names) <= set(Duration._fields):
        types, make = [api.Type(id=0x02)] * len(names), lambda parts: Duration(**{name: part or 0 for name, part in zip(names, parts, strict=True)})
    elif of.id == USER_TYPE and set(names) <= set(of.field_names):
        types, make = [of.arguments[list(of.field_names).index(name)] for name in names], lambda parts: dict(zip(names, parts, strict=True))
    elif of.id == MAP:  # pyarrow makes this of a data frame's dicts.
        types, make = [of.arguments[1]] * len(names), lambda parts: [pair for pair in zip(names, parts, strict=True) if pair[1] is not None]
    elif of.id == TUPLE and len(names) == len(of.arguments):
        types, make = list(of.arguments), tuple
    else:
        raise TypeError
    rows = zip(*map(values_of, array.flatten(), types), strict=True) if names else [()] * len(array)
    return [composed(row, make) if is_valid else None for row, is_valid in zip(rows, array.is_valid().to_pylist(), strict=True)]


def values_of(array: pa.Array, of: api.Type) -> list[Any]:
    """Raises TypeError if no value of the array's type fits."""
    kinds = pa.types
    if kinds.is_dictionary(array.type):
        indices = array.indices.to_pylist()
        used = {index: values_of(array.dictionary.slice(index, 1), of)[0] for index in set(indices) - {None}}
        return each_value(indices, used.__getitem__)
    if getattr(array.type, "extension_name", "") == "pandas.period":  # It stores counts of periods.
        raise TypeError
    array = array.storage if isinstance(array, pa.ExtensionArray) else array
    if array.null_count == len(array):
        return [None] * len(array)
    if isinstance(array.type, LISTS):
        return list_values(array, of)
    if kinds.is_struct(array.type):
        return struct_values(array, of)
    if kinds.is_temporal(array.type):
        return temporal_values(array, of)
    if is_text(array.type) and of.id not in TEXTS:
        return each_value(array.to_pylist(), lambda text: literal(text, of))
    if of.id in (DATE, TIME, TIMESTAMP):
        raise TypeError
    if kinds.is_floating(array.type) and of.id == DECIMAL:
        return each_value(array.cast(pa.string()).to_pylist(), Decimal)  # 0.1 means 0.1, and not its binary neighbour.
    values: list[Any] = array.to_pylist()
    if of.id in INTEGERS and (kinds.is_floating(array.type) or kinds.is_decimal(array.type)):
        return each_value(values, whole)
    if of.id in UUIDS:
        return each_value(values, lambda value: value.hex() if isinstance(value, bytes) else value)
    return values
