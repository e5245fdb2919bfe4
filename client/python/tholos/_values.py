"""Conversion between Python's values and the bytes of CQL's types (docs/reference/types.md)."""

import dataclasses
import datetime as dt
import enum
import functools
import ipaddress
import operator
import struct
import uuid
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, ClassVar, NamedTuple

from ._records import fields_by_name, from_numpy, maker_of
from .v1 import tholos_pb2 as api

INT, LONG = struct.Struct(">i"), struct.Struct(">q")
EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)
MILLISECOND = dt.timedelta(milliseconds=1)
VECTOR, LIST, MAP, SET, USER_TYPE = 0x00, 0x20, 0x21, 0x22, 0x30


class Special(enum.Enum):
    UNSET = "leaves a column as it is"
    EMPTY = "the value without bytes, which types such as int have beside null"


UNSET, EMPTY = Special.UNSET, Special.EMPTY


class Duration(NamedTuple):
    months: int = 0
    days: int = 0
    nanoseconds: int = 0


class Time(dt.time):
    """A time of day with the last three digits of CQL's precision. They count for equality, but not for order."""

    nanosecond = 0

    def __eq__(self, other: object) -> bool:
        return super().__eq__(other) is True and self.nanosecond == getattr(other, "nanosecond", 0)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return super().__hash__()

    def __reduce_ex__(self, _: object) -> tuple[Any, ...]:
        return decode_time, (encode_time(self),)


class Row(tuple[Any, ...]):
    """A row, or a value of a user type. Use it as a tuple, or as `row.name`, `row["name"]` and `dict(row)`."""

    __slots__ = ()
    _fields: ClassVar[tuple[str, ...]] = ()

    def __getitem__(self, key: Any) -> Any:
        if isinstance(key, str):
            if key not in self._fields:
                raise KeyError(key)
            key = self._fields.index(key)
        return tuple.__getitem__(self, key)

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"there is no column {name} among {self._fields}")

    def __repr__(self) -> str:
        return f"Row({', '.join(f'{name}={value!r}' for name, value in zip(self._fields, self, strict=True))})"

    def __reduce__(self) -> tuple[Any, ...]:
        return make_row, (self._fields, tuple(self))

    def keys(self) -> tuple[str, ...]:
        return self._fields

    def into[T](self, cls: type[T]) -> T:
        """Makes a dataclass or a named tuple from the columns that have the names of its fields."""
        record: T = maker_of(cls, self._fields)(self)  # type: ignore[arg-type]
        return record


@functools.lru_cache(1024)
def row_class(names: tuple[str, ...]) -> type[Row]:
    getters = {name: property(operator.itemgetter(names.index(name))) for name in names if name != "keys" and not name.startswith("_")}
    return type("Row", (Row,), {"__slots__": (), "_fields": names, **getters})


def make_row(names: tuple[str, ...], values: Iterable[Any]) -> Row:
    return row_class(names)(values)


class Codec(NamedTuple):
    encode: Callable[[Any], bytes]
    decode: Callable[[bytes], Any]
    size: int = 0  # in a vector, if it has no length there
    empty: Any = EMPTY


def plain(value: Any) -> Any:
    return from_numpy(value) if hasattr(value, "dtype") else value


def framed(codec: Codec, value: Any) -> bytes:
    if hasattr(value, "dtype"):
        value = from_numpy(value)
    if value is None:
        return b"\xff\xff\xff\xff"
    data = b"" if value is EMPTY else codec.encode(value)
    return INT.pack(len(data)) + data


def unframed(codecs: Sequence[Codec], data: bytes, at: int = 0) -> list[Any]:
    """Decodes all values from `at` on, with the codecs in turns."""
    values: list[Any] = []
    append, length_at, end = values.append, INT.unpack_from, len(data)
    while at < end and codecs:
        for _, decode, _, empty in codecs:
            length = length_at(data, at)[0] if at < end else -1  # A tuple may lack its last fields.
            at += 4
            if length > 0:
                append(decode(data[at:at + length]))
                at += length
            else:
                append(None if length else empty)
    return values


def checked(value: Any, *types: type) -> Any:
    if not isinstance(value, types):
        raise TypeError(f"expected {' or '.join(each.__name__ for each in types)}, not {type(value).__name__}")
    return value


def name_for(name: Any, known: Collection[str]) -> str | None:
    """A name matches as it is, or else without its case and the spaces around it."""
    matches = [name] if name in known else [each for each in known if each.casefold() == str(name).strip().casefold()]
    return matches[0] if len(matches) == 1 else None


def elements_of(value: Any, count: int | None = None) -> list[Any]:
    if isinstance(value, str | bytes | Mapping | Iterator):  # A value may be encoded twice.
        raise TypeError(f"expected a collection, not {type(value).__name__}")
    elements = list(value)
    if count not in (None, len(elements)):
        raise ValueError(f"expected {count} elements, not {len(elements)}")
    return elements


def number(letter: str, fixed: bool = True) -> Codec:
    layout = struct.Struct(">" + letter)
    return Codec(layout.pack, lambda data: layout.unpack(data)[0], layout.size if fixed else 0)


def encode_varint(value: int) -> bytes:
    value = operator.index(value)
    return value.to_bytes(max(value, ~value).bit_length() // 8 + 1, signed=True)


def encode_decimal(value: Decimal | int) -> bytes:
    sign, digits, exponent = Decimal(checked(value, Decimal, int)).as_tuple()
    if isinstance(exponent, str):
        raise ValueError("expected a finite number")
    return INT.pack(-exponent) + encode_varint(int(Decimal((sign, digits, 0))))


def decode_decimal(data: bytes) -> Decimal:
    sign, digits, _ = Decimal(int.from_bytes(data[4:], signed=True)).as_tuple()
    return Decimal((sign, digits, -INT.unpack_from(data)[0]))


def encode_timestamp(value: dt.datetime | int) -> bytes:
    if isinstance(value, dt.datetime) and value.utcoffset() is None:
        raise ValueError("the datetime has no time zone")
    return LONG.pack(value if isinstance(value, int) else (checked(value, dt.datetime) - EPOCH) // MILLISECOND)


def after_epoch(epoch: dt.date, count: int, unit: dt.timedelta) -> dt.date | int:
    try:
        return epoch + count * unit
    except OverflowError:
        return count


def encode_date(value: dt.date | int) -> bytes:
    if isinstance(value, dt.datetime) and value.timetz() == dt.time(tzinfo=dt.UTC):  # as from a datetime64
        value = value.date()
    return ((value if isinstance(value, int) else (value - EPOCH.date()).days) + (1 << 31)).to_bytes(4)


def encode_time(value: dt.time | int) -> bytes:
    if isinstance(value, int):
        return LONG.pack(value)
    if checked(value, dt.time).utcoffset():
        raise ValueError("a time cannot hold a time zone")
    seconds = (value.hour * 60 + value.minute) * 60 + value.second
    return LONG.pack(seconds * 10**9 + value.microsecond * 1000 + getattr(value, "nanosecond", 0))


def decode_time(data: bytes) -> Time:
    seconds, nanoseconds = divmod(int.from_bytes(data), 10**9)
    value = Time(seconds // 3600, seconds // 60 % 60, seconds % 60, nanoseconds // 1000)
    value.nanosecond = nanoseconds % 1000
    return value


def vint(value: int) -> bytes:
    """The leading ones of the first byte count the bytes that follow."""
    if value >> 64:
        raise OverflowError("more than 64 bits")
    more = min(8, max(0, value.bit_length() - 1) // 7)
    return (value | (0xFF00 >> more & 0xFF) << 8 * more).to_bytes(more + 1)


def read_vint(data: bytes, at: int) -> tuple[int, int]:
    more = 8 - (data[at] ^ 0xFF).bit_length()
    return int.from_bytes(data[at:at + more + 1]) & ((1 << 7 * more + 8) - 1), at + more + 1


def encode_duration(value: Duration | dt.timedelta) -> bytes:
    if isinstance(value, dt.timedelta):
        value = Duration(nanoseconds=value // dt.timedelta(microseconds=1) * 1000 + getattr(value, "nanoseconds", 0))
    return b"".join(vint(2 * part if part >= 0 else -2 * part - 1) for part in checked(value, Duration))


def decode_duration(data: bytes) -> Duration:
    parts, at = [], 0
    for _ in range(3):
        part, at = read_vint(data, at)
        parts.append(part >> 1 ^ -(part & 1))
    return Duration(*parts)


TEXT = Codec(lambda value: checked(value, str).encode(), bytes.decode, empty="")
UUID = Codec(lambda value: (uuid.UUID(value) if isinstance(value, str) else checked(value, uuid.UUID)).bytes,
             lambda data: uuid.UUID(bytes=data), 16)
# The keys are those of Type.id in tholos.proto.
SIMPLE = {
    0x01: TEXT,
    0x02: number("q"),
    0x03: Codec(lambda value: bytes(checked(value, bytes, bytearray, memoryview)), bytes, empty=b""),
    0x04: Codec(lambda value: bytes([checked(value, bool)]), any, 1),
    0x05: number("q", fixed=False),
    0x06: Codec(encode_decimal, decode_decimal),
    0x07: number("d"),
    0x08: number("f"),
    0x09: number("i"),
    0x0B: Codec(encode_timestamp, lambda data: after_epoch(EPOCH, LONG.unpack(data)[0], MILLISECOND), 8),
    0x0C: UUID,
    0x0D: TEXT,
    0x0E: Codec(encode_varint, functools.partial(int.from_bytes, signed=True)),
    0x0F: UUID,
    0x10: Codec(lambda value: ipaddress.ip_address(str(value)).packed, ipaddress.ip_address),
    0x11: Codec(encode_date, lambda data: after_epoch(EPOCH.date(), int.from_bytes(data) - (1 << 31), dt.timedelta(1))),
    0x12: Codec(encode_time, decode_time),
    0x13: number("h", fixed=False),
    0x14: number("b", fixed=False),
    0x15: Codec(encode_duration, decode_duration),
}


def sequence_codec(element: Codec, make: Callable[[list[Any]], Any]) -> Codec:
    def encode(value: Any) -> bytes:
        parts = [framed(element, each) for each in elements_of(value)]
        return INT.pack(len(parts)) + b"".join(parts)

    return Codec(encode, lambda data: make(unframed([element], data, 4)))


def map_codec(codecs: list[Codec], make: Callable[[Any], Any]) -> Codec:
    def encode(value: Any) -> bytes:
        pairs = value.items() if isinstance(value, Mapping) else [elements_of(pair, 2) for pair in elements_of(value)]
        return INT.pack(len(pairs)) + b"".join(framed(codecs[0], key) + framed(codecs[1], each) for key, each in pairs)

    def decode(data: bytes) -> Any:
        parts = unframed(codecs, data, 4)
        return make(zip(parts[::2], parts[1::2], strict=True))

    return Codec(encode, decode)


def fields_codec(codecs: list[Codec], names: tuple[str, ...]) -> Codec:
    make = row_class(names) if names else tuple

    def encode(value: Any) -> bytes:
        fields = (dict(value) if isinstance(value, Mapping | Row) else fields_by_name(value, names)) if names else None
        if fields is not None:
            matched = {name_for(name, names): each for name, each in fields.items()}
            if None in matched:
                raise ValueError(f"the type has no field {next(name for name in fields if name_for(name, names) is None)}")
            if len(matched) < len(fields):
                raise ValueError(f"two of {list(fields)} name the same field")
            value = list(map(matched.get, names))
        elif dataclasses.is_dataclass(value):
            value = [getattr(value, field.name) for field in dataclasses.fields(value)]
        return b"".join(map(framed, codecs, elements_of(value, len(codecs)), strict=False))

    return Codec(encode, lambda data: make(unframed(codecs, data)[:len(codecs)]))


def vector_codec(element: Codec, dimension: int, make: Callable[[list[Any]], Any]) -> Codec:
    def encode(value: Any) -> bytes:
        parts = map(element.encode, map(plain, elements_of(value, dimension)))
        return b"".join(parts if element.size else (vint(len(part)) + part for part in parts))

    def decode(data: bytes) -> Any:
        values, at = [], 0
        for _ in range(dimension):
            size, at = (element.size, at) if element.size else read_vint(data, at)
            values.append(element.decode(data[at:at + size]) if size else element.empty)
            at += size
        return make(values)

    return Codec(encode, decode, element.size * dimension)


def codec_of_type(of: api.Type, hashable: bool = False) -> Codec:
    if not of.arguments:
        return SIMPLE[of.id]
    parts = [codec_of_type(part, hashable or (of.id in (SET, MAP) and i == 0)) for i, part in enumerate(of.arguments)]
    if of.id == LIST:
        return sequence_codec(parts[0], tuple if hashable else list)
    if of.id == SET:
        return sequence_codec(parts[0], frozenset if hashable else set)
    if of.id == MAP:
        return map_codec(parts, tuple if hashable else dict)
    if of.id == VECTOR:
        return vector_codec(parts[0], of.dimension, tuple if hashable else list)
    return fields_codec(parts, tuple(of.field_names) if of.id == USER_TYPE else ())


class Columns:
    """The columns of a result, or the markers of a statement."""

    def __init__(self, columns: Sequence[api.Column], result_id: bytes = b"") -> None:
        self.id = result_id
        self.names = tuple(column.name for column in columns)
        self.types = tuple(column.type_name for column in columns)
        self.codecs = [codec_of_type(column.parametrised) if column.HasField("parametrised") else SIMPLE[column.type] for column in columns]
        self.row = row_class(self.names)

    def decode(self, data: bytes) -> list[Row]:
        values = iter(unframed(self.codecs, data))
        return list(map(self.row, zip(*[values] * len(self.codecs), strict=True)))

    def encode(self, values: Any) -> list[bytes]:
        """Returns each value after its length. The ValueError names the marker."""
        if type(values) not in (tuple, list):
            values = plain(values)
            if (fields := fields_by_name(values, self.names)) is not None:
                if missing := [name for name in self.names if name not in fields]:
                    raise ValueError(f"{type(values).__name__} has no field for the marker {missing[0]}")
                if len(set(self.names)) < len(self.names):
                    raise ValueError("two markers have the same name, so a dataclass cannot fill them")
                values = [fields[name] for name in self.names]
            if isinstance(values, str | bytes) or not isinstance(values, Sequence | Mapping):
                raise ValueError(f"the values must be a list, a tuple, a dict or a dataclass, not {type(values).__name__}")
            if isinstance(values, Mapping):
                if values.keys() != set(self.names):
                    raise ValueError(f"the statement takes the values {list(self.names)}, not {list(values)}")
                values = [values[name] for name in self.names]
        if len(values) != len(self.codecs):
            raise ValueError(f"the statement takes {len(self.codecs)} values, {len(values)} given")
        parts: list[bytes] = []
        try:
            for codec, value in zip(self.codecs, values, strict=True):
                parts.append(b"\xff\xff\xff\xfe" if value is UNSET else framed(codec, value))
        except (TypeError, ValueError, OverflowError, struct.error) as error:
            raise ValueError(f"bind marker {len(parts) + 1} ({self.names[len(parts)]} {self.types[len(parts)]}): {error}") from None
        return parts
