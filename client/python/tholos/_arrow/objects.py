"""The Python objects in a column of pandas, as values to bind.

pyarrow would guess one type for all of them, which cuts a datetime to a date if a date comes first. So it sees only scalars of one kind at a time.
"""

from __future__ import annotations

import collections
import itertools
from collections.abc import Sequence
from typing import Any

import numpy
import pandas
import pyarrow as pa

from .._values import LIST, MAP, SET, USER_TYPE, VECTOR
from ..v1 import tholos_pb2 as api
from .arrays import TUPLE
from .values import composed, values_of


def collection_values(objects: Sequence[Any], of: api.Type) -> list[Any]:
    rows = [[pair for pair in each.items() if pair[1] is not None] if isinstance(each, dict) else each for each in objects]
    element = api.Type(id=TUPLE, arguments=of.arguments) if of.id == MAP else of.arguments[0]
    parts = iter(object_values(list(itertools.chain.from_iterable(rows)), element))
    return [composed(list(itertools.islice(parts, len(row))), list) for row in rows]


def field_values(objects: Sequence[Any], of: api.Type) -> list[Any]:
    is_named = isinstance(objects[0], dict)
    fitting = [each.keys() <= set(of.field_names) if is_named else len(each) == len(of.arguments) for each in objects]
    columns = [object_values([None if not fits else each.get(key) if is_named else each[key] for each, fits in zip(objects, fitting, strict=True)], part)
               for key, part in zip(of.field_names if is_named else itertools.count(), of.arguments, strict=False)]
    return [composed(row, tuple) if fits else ValueError("the value has other fields than its type")
            for row, fits in zip(zip(*columns, strict=True), fitting, strict=True)]


def values_of_one_kind(objects: Sequence[Any], of: api.Type) -> list[Any]:
    first = objects[0]
    if of.id in (LIST, SET, VECTOR, MAP) and isinstance(first, list | tuple | set | frozenset | numpy.ndarray | (dict if of.id == MAP else list)):
        return collection_values(objects, of)
    if of.id in (TUPLE, USER_TYPE) and isinstance(first, list | tuple | (dict if of.id == USER_TYPE else list)):
        return field_values(objects, of)
    try:
        exact = [each.to_numpy() for each in objects] if isinstance(first, pandas.Timestamp | pandas.Timedelta) else objects
        array = pa.array(exact, from_pandas=True)
    except (pa.ArrowException, OverflowError):  # Arrow has no type for them, so they are bound as they are.
        return list(objects)
    try:
        return values_of(array, of)
    except TypeError:
        return [ValueError(f"it cannot take a value of the type {type(first).__name__}") if valid else None for valid in array.is_valid().to_pylist()]


def object_values(objects: Sequence[Any], of: api.Type) -> list[Any]:
    places = collections.defaultdict(list)
    for at, each in enumerate(objects):
        places[type(each), getattr(each, "unit", None)].append(at)
    values = [None] * len(objects)
    for same in places.values():
        for at, value in zip(same, values_of_one_kind([objects[at] for at in same], of), strict=True):
            values[at] = value
    return values
