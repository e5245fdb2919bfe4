"""The Arrow types of CQL's types, and arrays from the buffers of a page."""

from collections.abc import Mapping, Sequence

import pyarrow as pa

from .._errors import Error
from .._values import LIST, MAP, SET, VECTOR
from ..v1 import tholos_pb2 as api

# The keys are those of Type.id in tholos.proto.
BIGINT, BLOB, DECIMAL, TIMESTAMP, VARINT, DATE, TIME, DURATION, TUPLE = 0x02, 0x03, 0x06, 0x0B, 0x0E, 0x11, 0x12, 0x15, 0x31
TEXTS, UUIDS, FLOATS, INTEGERS = (0x01, 0x0D), (0x0C, 0x0F), (0x07, 0x08), (0x02, 0x05, 0x09, VARINT, 0x13, 0x14)
ARROW_TYPES = {
    0x01: pa.string(), 0x02: pa.int64(), 0x03: pa.binary(), 0x04: pa.bool_(), 0x05: pa.int64(), DECIMAL: pa.decimal128(38, 9),
    0x07: pa.float64(), 0x08: pa.float32(), 0x09: pa.int32(), TIMESTAMP: pa.timestamp("ms", "UTC"), 0x0C: pa.uuid(), 0x0D: pa.string(),
    VARINT: pa.decimal128(38, 0), 0x0F: pa.uuid(), 0x10: pa.string(), DATE: pa.date32(), TIME: pa.time64("ns"), 0x13: pa.int16(),
    0x14: pa.int8(), DURATION: pa.struct([("months", pa.int32()), ("days", pa.int32()), ("nanoseconds", pa.int64())])}


def type_of(column: api.Column) -> api.Type:
    return column.parametrised if column.HasField("parametrised") else api.Type(id=column.type)


def arrow_type(of: api.Type, decimal: pa.DataType | None = None) -> pa.DataType:
    if not of.arguments:
        return decimal if decimal is not None and of.id in (DECIMAL, VARINT) else ARROW_TYPES[of.id]
    parts = [arrow_type(part, decimal) for part in of.arguments]
    if of.id in (LIST, SET):
        return pa.list_(parts[0])
    if of.id == MAP:
        return pa.map_(parts[0], parts[1])
    if of.id == VECTOR:
        return pa.list_(parts[0], of.dimension)
    return pa.struct(list(zip(of.field_names or [f"f{i}" for i in range(len(parts))], parts, strict=True)))


def has_type(of: api.Type, *ids: int) -> bool:
    return of.id in ids or any(has_type(part, *ids) for part in of.arguments)


def schema_and_choices(columns: Sequence[api.Column], types: Mapping[str, pa.DataType]) -> tuple[pa.Schema, list[api.ArrowChoice]]:
    if unknown := types.keys() - {column.name for column in columns}:
        raise ValueError(f"types names {min(unknown)!r}, which is not among the columns {[column.name for column in columns]}")
    fields, choices = [], {}
    for column in columns:
        of, chosen = type_of(column), types.get(column.name)
        if chosen is None:
            fields.append((column.name, arrow_type(of)))
        elif isinstance(chosen, pa.DataType) and chosen == pa.string():
            fields.append((column.name, chosen))
            choices[column.name] = api.ArrowChoice(column=column.name)
        elif isinstance(chosen, pa.Decimal128Type) and 0 <= chosen.scale <= chosen.precision and has_type(of, DECIMAL, VARINT):
            fields.append((column.name, arrow_type(of, chosen)))
            choices[column.name] = api.ArrowChoice(column=column.name, precision=chosen.precision, scale=chosen.scale)
        else:
            raise ValueError(f"column {column.name} ({column.type_name}) cannot be read as {chosen!r}: "
                             "choose pyarrow.string(), or for decimals and varints a pyarrow.decimal128")
    return pa.schema(fields), list(choices.values())


def parts_of(of: pa.DataType) -> list[pa.DataType]:
    return [of.field(i).type for i in range(of.num_fields)]


def fixed_bytes(of: pa.DataType) -> int:
    """What a value takes, also a null, without its strings and elements."""
    if pa.types.is_fixed_size_list(of):
        return int(1 + of.list_size * fixed_bytes(of.value_type))
    if pa.types.is_struct(of):
        return 1 + sum(map(fixed_bytes, parts_of(of)))
    return 5 if has_offsets(of) else int(1 + getattr(of, "storage_type", of).bit_width // 8)


def has_offsets(of: pa.DataType) -> bool:
    return isinstance(of, pa.ListType | pa.MapType) or of in (pa.string(), pa.binary())


def array_of(message: api.ArrowArray, of: pa.DataType) -> pa.Array:
    if isinstance(of, pa.BaseExtensionType):
        return pa.ExtensionArray.from_storage(of, array_of(message, of.storage_type))
    buffers = [pa.py_buffer(message.validity) if message.null_count else None]
    if has_offsets(of):
        buffers.append(pa.py_buffer(message.offsets))
    if not of.num_fields:
        buffers.append(pa.py_buffer(message.data))
    # A user type may have got more fields since the scan began.
    children = [array_of(child, part) for child, part in zip(message.children[:of.num_fields], parts_of(of), strict=True)]
    return pa.Array.from_buffers(of, message.length, buffers, message.null_count, children=children or None)


def batch_of(messages: Sequence[api.ArrowArray], schema: pa.Schema) -> pa.RecordBatch:
    try:
        batch = pa.RecordBatch.from_arrays(list(map(array_of, messages, schema.types, strict=True)), schema=schema)
        batch.validate(full=True)
    except (ValueError, pa.ArrowException) as error:
        raise Error("DATA_LOSS", f"a page is no valid Arrow data of its columns' types: {error}") from None
    return batch
