"""Text for the node to parse. The node parses only whole values, so a collection with such a text inside becomes a text too."""

import json
import struct
from collections.abc import Sequence
from typing import Any

from .._values import EMPTY, LIST, MAP, SET, SIMPLE, USER_TYPE, VECTOR, codec_of_type, framed, unframed
from ..v1 import tholos_pb2 as api
from .arrays import BLOB, DATE, DURATION, FLOATS, TIME, TIMESTAMP, TUPLE
from .catalog import quoted

BRACKETS = {LIST: "[]", VECTOR: "[]", SET: "{}", MAP: "{}", USER_TYPE: "{}", TUPLE: "()"}


class Text(str):
    """A string of the data, for a value of another type."""


class Literal(str):
    """A collection, tuple or user type, as CQL writes it."""


def text_of_simple(value: Any, of: api.Type) -> str:
    if of.id in (TIMESTAMP, DATE, TIME):
        return str(int.from_bytes(SIMPLE[of.id].encode(value), signed=of.id != DATE))
    if of.id == DURATION:
        return f"{'-' * (min(value) < 0)}{abs(value.months)}mo{abs(value.days)}d{abs(value.nanoseconds)}ns"
    return "0x" + value.hex() if of.id == BLOB else json.dumps(value) if of.id in FLOATS else str(value)


def literal_of_part(part: Any, of: api.Type) -> str:
    if isinstance(part, Literal):
        return part
    if isinstance(part, Text):
        return json.dumps(part, ensure_ascii=False) if of.arguments else "'" + part.replace("'", "''") + "'"
    codec = codec_of_type(of, hashable=True)
    (value,) = unframed([codec], framed(codec, part))
    if value is None:
        return "null"
    if value is EMPTY:
        return "''"
    if not of.arguments:
        return literal_of_part(Text(text_of_simple(value, of)), of)
    return literal_of([each for pair in value for each in pair] if of.id == MAP else list(value), of)


def literal_of(parts: Sequence[Any], of: api.Type) -> Literal:
    texts = [literal_of_part(part, of.arguments[at % len(of.arguments)]) for at, part in enumerate(parts)]
    if of.id in (MAP, USER_TYPE):
        names, values = (texts[::2], texts[1::2]) if of.id == MAP else (list(map(quoted, of.field_names)), texts)
        texts = list(map(": ".join, zip(names, values, strict=True)))
    return Literal(", ".join(texts).join(BRACKETS[of.id]))


def composed(parts: Sequence[Any], of: api.Type) -> Any:
    """Returns the value to bind, or the ValueError of a part. The parts of a map are its keys and values in turns."""
    kinds = set(map(type, parts))
    if ValueError in kinds:
        return next(part for part in parts if isinstance(part, ValueError))
    if type(None) in kinds and of.id not in (TUPLE, USER_TYPE):
        return ValueError("a collection cannot hold a null")
    if of.id == MAP and not of.arguments[0].arguments and len(set(map(repr, parts[::2]))) < len(parts) // 2:
        return ValueError("a key of the map comes twice")
    if Text not in kinds and Literal not in kinds:
        return list(zip(parts[::2], parts[1::2], strict=True)) if of.id == MAP else parts
    try:
        return literal_of(parts, of)
    except (TypeError, ValueError, OverflowError, struct.error) as error:
        return ValueError(str(error))
