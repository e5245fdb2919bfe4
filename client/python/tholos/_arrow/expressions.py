"""What a filter of pyarrow says about single columns.

An Expression has no accessors, so this reads its serialized form: an IPC file whose schema lists the nodes in its metadata, and whose columns
are the literals. Where that form is not understood, nothing is known about the filter.
"""

import ctypes
import struct
from collections.abc import Iterator
from typing import NamedTuple

import pyarrow as pa

from .._errors import LOG

OPERATORS = {"equal": "IN", "less": "<", "less_equal": "<=", "greater": ">", "greater_equal": ">="}


class Condition(NamedTuple):
    """Each row that passes the filter meets it."""

    column: str
    operator: str
    values: list[pa.Scalar]


class Term(NamedTuple):
    kind: str  # call, field_ref, nested_field_ref, literal or options
    name: str
    value: pa.Scalar | None
    arguments: list[Term]


class CSchema(ctypes.Structure):
    """The beginning of ArrowSchema in Arrow's C data interface."""

    _fields_ = (("format", ctypes.c_char_p), ("name", ctypes.c_char_p), ("metadata", ctypes.c_void_p))


def metadata_of(schema: pa.Schema) -> list[tuple[str, str]]:
    """Schema.metadata is a dict, which loses repeated keys."""
    capsule = schema.__arrow_c_schema__()
    pointer_of = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)(("PyCapsule_GetPointer", ctypes.pythonapi))
    at = CSchema.from_address(pointer_of(capsule, b"arrow_schema")).metadata
    if not at:
        return []
    count, texts = struct.unpack("=i", ctypes.string_at(at, 4))[0], []
    at += 4
    for _ in range(2 * count):
        length = struct.unpack("=i", ctypes.string_at(at, 4))[0]
        texts.append(ctypes.string_at(at + 4, length).decode())
        at += 4 + length
    return list(zip(texts[::2], texts[1::2], strict=True))


def terms_of(entries: Iterator[tuple[str, str]], literals: pa.Table) -> list[Term]:
    """Reads up to the end of a call."""
    terms = []
    for kind, text in entries:
        if kind == "end":
            break
        if kind == "nested_field_ref":
            path = [next(entries)[1] for _ in range(int(text))]
            terms.append(Term(kind, path[0], None, []))
        elif kind in ("literal", "options"):
            terms.append(Term(kind, "", literals.column(int(text))[0], []))
        elif kind in ("call", "field_ref"):
            terms.append(Term(kind, text, None, terms_of(entries, literals) if kind == "call" else []))
        else:
            raise ValueError(f"unknown node {kind}")
    return terms


def conditions_of_term(term: Term) -> list[Condition]:
    if term.kind != "call":
        return []
    kinds, parts = [part.kind for part in term.arguments], term.arguments
    if term.name in ("and", "and_kleene"):
        return [each for part in parts for each in conditions_of_term(part)]
    if term.name in ("or", "or_kleene"):
        left, right = map(conditions_of_term, parts)
        return [Condition(a.column, "IN", a.values + b.values) for a in left[:8] for b in right[:8]
                if a.column == b.column and a.operator == b.operator == "IN"][:8]
    if term.name == "if_else" and len(parts) == 3:  # Engines put this around IN, for SQL's nulls.
        passing = [part for part in parts[1:] if part.value is None or part.value.as_py()]
        return conditions_of_term(passing[0]) if len(passing) == 1 else []
    if term.name in OPERATORS and kinds == ["field_ref", "literal"]:
        return [Condition(parts[0].name, OPERATORS[term.name], [parts[1].value])]
    if term.name == "is_in" and kinds == ["field_ref", "options"] and (options := parts[1].value) is not None:
        return [Condition(parts[0].name, "IN", list(options["value_set"].values))]
    return []


def columns_of_term(term: Term) -> set[str]:
    return {term.name} if term.kind in ("field_ref", "nested_field_ref") else set().union(*map(columns_of_term, term.arguments))


def columns_and_conditions(expression: pa.compute.Expression) -> tuple[set[str] | None, list[Condition]]:
    """The columns that the filter reads are None if they are not known."""
    try:
        literals = pa.ipc.open_file(expression.__reduce__()[1][0]).read_all()
        (term,) = terms_of(iter(metadata_of(literals.schema)), literals)
        return columns_of_term(term), conditions_of_term(term)
    except (ValueError, TypeError, LookupError, AttributeError, RecursionError, StopIteration, pa.ArrowException) as error:
        LOG.info("a filter is not passed to the nodes: %s", type(error).__name__)
        return None, []
