"""Arrow arrays as values to bind. Where a column cannot hold a value exactly, a ValueError stands in its place."""

import itertools
import re
from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from .._values import LIST, MAP, SET, USER_TYPE, VECTOR, Duration, name_for
from ..v1 import tholos_pb2 as api
from .arrays import BIGINT, DATE, DECIMAL, DURATION, FLOATS, INTEGERS, TEXTS, TIME, TIMESTAMP, TUPLE, UUIDS, has_type
from .literals import Text, composed

NANOSECONDS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "day": 86_400 * 10**9}
LISTS = (pa.MapType, pa.ListType, pa.LargeListType, pa.FixedSizeListType, pa.ListViewType, pa.LargeListViewType)
MANTISSA_BITS = {16: 11, 32: 24, 64: 53}
NUMBER, BELOW_A_MILLISECOND = re.compile(r"\s*[-+]?\d+\s*"), re.compile(r":\d+[.,]\d{3}0*[1-9]")
BARE_NUMBER = re.compile(r"(?:[,(\[{]|: )\s*(\d{5,})\s*[,:)\]}]")


def without_wrapping(of: pa.DataType) -> pa.DataType:
    return of.value_type if pa.types.is_dictionary(of) else getattr(of, "storage_type", of)


def is_text(of: pa.DataType) -> bool:
    return without_wrapping(of) in (pa.string(), pa.large_string(), pa.string_view())


def each_value(values: list[Any], convert: Callable[[Any], Any]) -> list[Any]:
    return [None if value is None else convert(value) for value in values]


def whole(number: float | Decimal, given: pa.DataType) -> int | ValueError:
    if not (number.is_integer() if isinstance(number, float) else number == number.to_integral_value()):
        return ValueError(f"{number} is not a whole number")
    if isinstance(number, float) and abs(number) >= 2 ** (bits := MANTISSA_BITS[given.bit_width]):
        return ValueError(f"{number} is a float beyond 2^{bits}, which may have lost digits: keep such numbers as integers, "
                          "in pandas with types_mapper=pandas.ArrowDtype")
    return int(number)


def literal(text: str, of: api.Type) -> Text | ValueError:
    """CQL would take a blank as the empty value, and 20260102 as a day six million years ago."""
    if not text.strip():
        return ValueError("a blank string is no value of this type: make it null first")
    if of.id in (DATE, TIME, TIMESTAMP) and NUMBER.fullmatch(text):
        return ValueError(f"the number {text.strip()[:30]} has no unit: convert it to a date or time first")
    if has_type(of, DATE, TIME, TIMESTAMP) and not has_type(of, DECIMAL, *INTEGERS, *FLOATS) and (found := BARE_NUMBER.search(text)):
        return ValueError(f"the number {found[1][:30]} has no unit: convert it to a date or time first")
    if has_type(of, TIMESTAMP) and BELOW_A_MILLISECOND.search(text):
        return ValueError("the value has digits below a millisecond: round it first")
    return Text(text)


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


def duration_of(parts: dict[str, Any]) -> Duration | ValueError:
    if not parts.keys() <= set(Duration._fields):
        return ValueError(f"a duration has the fields {Duration._fields}")
    return next((part for part in parts.values() if isinstance(part, ValueError)), None) or Duration(**{name: part or 0 for name, part in parts.items()})


def entry_type(of: api.Type) -> api.Type:
    return api.Type(id=USER_TYPE, arguments=of.arguments, field_names=["key", "value"])


def places_of_fields(names: Sequence[str], of: api.Type) -> list[int | None]:
    """Returns the index in `names` for each field of the type. The fields of a tuple go by their order, unless they are named as in a scan."""
    fields = list(of.field_names) or [f"f{at}" for at in range(len(of.arguments))]
    places = {name_for(name, fields): at for at, name in enumerate(names)}
    if None not in places and len(places) == len(names):
        return list(map(places.get, fields))
    if of.id == TUPLE and len(names) == len(fields):
        return list(range(len(names)))
    raise TypeError


def fields_of(array: pa.Array, of: api.Type, places: Sequence[int | None]) -> list[tuple[Any, ...]]:
    children = array.flatten()
    columns = [[None] * len(array) if at is None else values_of(children[at], part) for at, part in zip(places, of.arguments, strict=True)]
    return list(zip(*columns, strict=True))


def list_values(array: pa.Array, of: api.Type) -> list[Any]:
    is_map = pa.types.is_map(array.type)
    if is_map:
        array = array.cast(pa.list_(array.type.field(0)))
    elements = array.flatten()
    parts: Iterator[Any]
    if of.id == MAP and pa.types.is_struct(elements.type):
        places = [0, 1] if is_map else places_of_fields([field.name for field in elements.type], entry_type(of))
        parts = itertools.chain.from_iterable(fields_of(elements, of, places))
    elif of.id in (LIST, SET, VECTOR):
        parts = iter(values_of(elements, of.arguments[0]))
    elif len(elements) == 0 and of.id == MAP:
        parts = iter(())
    else:
        raise TypeError
    return each_value(pc.list_value_length(array).to_pylist(), lambda length: composed(list(itertools.islice(parts, length * len(of.arguments))), of))


def struct_values(array: pa.Array, of: api.Type) -> list[Any]:
    names = [field.name for field in array.type]
    if of.id in (USER_TYPE, TUPLE):
        values = [composed(row, of) for row in fields_of(array, of, places_of_fields(names, of))]
    elif of.id == MAP or (of.id == DURATION and set(names) <= set(Duration._fields)):
        part = of.arguments[1] if of.id == MAP else api.Type(id=BIGINT)
        rows = zip(*(values_of(child, part) for child in array.flatten()), strict=True) if names else [()] * len(array)
        if of.id == DURATION:
            values = [duration_of(dict(zip(names, row, strict=True))) for row in rows]
        else:  # pyarrow makes a struct of dicts.
            keys = values_of(pa.array(names, pa.string()), of.arguments[0])
            values = [composed([each for pair in zip(keys, row, strict=True) if pair[1] is not None for each in pair], of) for row in rows]
    else:
        raise TypeError
    return [value if is_valid else None for value, is_valid in zip(values, array.is_valid().to_pylist(), strict=True)]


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
        return each_value(values, lambda number: whole(number, array.type))
    if of.id in UUIDS:
        return each_value(values, lambda value: value.hex() if isinstance(value, bytes) else value)
    return values
