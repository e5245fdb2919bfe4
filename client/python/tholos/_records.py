"""Conversion between rows and the application's dataclasses and named tuples, and from numpy's values."""

import collections.abc
import dataclasses
import datetime as dt
import functools
import types
import typing
from collections.abc import Callable
from typing import Any

Convert = Callable[[Any], Any]
COLLECTIONS: dict[Any, type] = {list: list, set: set, frozenset: frozenset, dict: dict, collections.abc.Sequence: list,
                                collections.abc.Set: set, collections.abc.Mapping: dict}


def is_record_type(cls: Any) -> bool:
    return isinstance(cls, type) and (dataclasses.is_dataclass(cls) or (issubclass(cls, tuple) and hasattr(cls, "_field_defaults")))


def fields_by_name(value: Any, names: tuple[str, ...]) -> dict[str, Any] | None:
    """The fields of a dataclass or a named tuple. None if the value is neither, or binds by position.

    A named tuple with other names than `names` binds by position, unless one of its fields would end up under another of them.
    """
    if not is_record_type(type(value)):
        return None
    if not isinstance(value, tuple):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    fields: dict[str, Any] = value._asdict()  # type: ignore[attr-defined]
    by_name = len(set(names)) == len(names) and (fields.keys() <= set(names) or fields.keys() >= set(names))
    misplaced = any(field in names and names[at:at + 1] != (field,) for at, field in enumerate(fields)) and len(set(names)) == len(names)
    return fields if by_name or misplaced else None


@functools.lru_cache(256)
def maker_of(cls: type, names: tuple[str, ...]) -> Convert:
    """Returns a function from a row with these columns to the class. It skips columns that the class lacks."""
    if not is_record_type(cls):
        raise TypeError(f"{cls!r} is neither a dataclass nor a named tuple")
    try:
        hints = typing.get_type_hints(cls)
    except NameError:  # The annotations name something that exists only for the type checker, or inside a function.
        hints = {}
    if dataclasses.is_dataclass(cls):
        fields = {each.name: each.default is each.default_factory is dataclasses.MISSING for each in dataclasses.fields(cls) if each.init}
    else:
        fields = {name: name not in cls._field_defaults for name in cls._fields}  # type: ignore[attr-defined]
    if missing := [name for name, is_required in fields.items() if is_required and name not in names]:
        raise TypeError(f"{cls.__name__} needs {missing[0]}, which is not among the columns {list(names)}")
    parts = [(name, names.index(name), converter_of(hints.get(name))) for name in fields if name in names]
    return lambda row: cls(**{name: convert(row[at]) for name, at, convert in parts})


def converter_of(hint: Any) -> Convert:
    """User types become records where the annotation has one. An empty collection is stored as null, and becomes empty again."""
    origin, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if origin in (typing.Union, types.UnionType):
        options = [each for each in arguments if each is not type(None)]
        inner = converter_of(options[0] if len(options) == 1 else None)
        return lambda value: None if value is None else inner(value)
    if is_record_type(hint):
        return lambda value: None if value is None else maker_of(hint, getattr(value, "_fields", None) or positions_of(hint))(value)
    parts = [converter_of(each) for each in arguments]
    make = COLLECTIONS.get(origin) if isinstance(origin, type) else None
    if make is dict:
        key, each = parts or [converter_of(None)] * 2
        return lambda value: {key(k): each(v) for k, v in dict(value or ()).items()}
    if make is not None:
        return lambda value: make(map(parts[0] if parts else converter_of(None), value or ()))
    if origin is tuple and arguments[1:] == (...,):
        return lambda value: tuple(map(parts[0], value or ()))
    if origin is tuple and parts:
        return lambda value: None if value is None else tuple(part(each) for part, each in zip(parts, value, strict=True))
    return lambda value: value


def positions_of(cls: Any) -> tuple[str, ...]:
    """The fields of a CQL tuple have no names."""
    return tuple(field.name for field in dataclasses.fields(cls)) if dataclasses.is_dataclass(cls) else tuple(cls._fields)


def from_numpy(value: Any) -> Any:
    """`value` has a dtype. A datetime64 is in UTC, and NaT is null."""
    kind = value.dtype.kind
    if kind not in "Mm":
        return value.tolist()
    if value.ndim > 0:
        return list(value)
    if value != value:
        return None
    converted = value.astype("datetime64[us]" if kind == "M" else "timedelta64[us]").item()
    if isinstance(converted, int) or (kind == "m" and converted != value):
        raise ValueError(f"{value} does not fit a datetime or a timedelta")
    return converted.replace(tzinfo=dt.UTC) if kind == "M" else converted
