# mypy: ignore-errors
from google.protobuf import any_pb2 as _any_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CONSISTENCY_ALL: Consistency
CONSISTENCY_ANY: Consistency
CONSISTENCY_EACH_QUORUM: Consistency
CONSISTENCY_LOCAL_ONE: Consistency
CONSISTENCY_LOCAL_QUORUM: Consistency
CONSISTENCY_LOCAL_SERIAL: Consistency
CONSISTENCY_ONE: Consistency
CONSISTENCY_QUORUM: Consistency
CONSISTENCY_SERIAL: Consistency
CONSISTENCY_THREE: Consistency
CONSISTENCY_TWO: Consistency
CONSISTENCY_UNSPECIFIED: Consistency
DESCRIPTOR: _descriptor.FileDescriptor
ROW_FORMAT_ARROW: RowFormat
ROW_FORMAT_RAW: RowFormat
ROW_FORMAT_TYPED: RowFormat

class ArrowArray(_message.Message):
    __slots__ = ["children", "data", "length", "null_count", "offsets", "validity"]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    LENGTH_FIELD_NUMBER: _ClassVar[int]
    NULL_COUNT_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    VALIDITY_FIELD_NUMBER: _ClassVar[int]
    children: _containers.RepeatedCompositeFieldContainer[ArrowArray]
    data: bytes
    length: int
    null_count: int
    offsets: bytes
    validity: bytes
    def __init__(self, length: _Optional[int] = ..., null_count: _Optional[int] = ..., validity: _Optional[bytes] = ..., offsets: _Optional[bytes] = ..., data: _Optional[bytes] = ..., children: _Optional[_Iterable[_Union[ArrowArray, _Mapping]]] = ...) -> None: ...

class ArrowChoice(_message.Message):
    __slots__ = ["column", "precision", "scale"]
    COLUMN_FIELD_NUMBER: _ClassVar[int]
    PRECISION_FIELD_NUMBER: _ClassVar[int]
    SCALE_FIELD_NUMBER: _ClassVar[int]
    column: str
    precision: int
    scale: int
    def __init__(self, column: _Optional[str] = ..., precision: _Optional[int] = ..., scale: _Optional[int] = ...) -> None: ...

class BatchRequest(_message.Message):
    __slots__ = ["attempt", "consistency", "datacenter", "keyspace", "kind", "request_id", "request_time", "row_format", "serial_consistency", "statements", "timestamp", "tracing"]
    class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    COUNTER: BatchRequest.Kind
    DATACENTER_FIELD_NUMBER: _ClassVar[int]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    LOGGED: BatchRequest.Kind
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    REQUEST_TIME_FIELD_NUMBER: _ClassVar[int]
    ROW_FORMAT_FIELD_NUMBER: _ClassVar[int]
    SERIAL_CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    STATEMENTS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_FIELD_NUMBER: _ClassVar[int]
    TRACING_FIELD_NUMBER: _ClassVar[int]
    UNLOGGED: BatchRequest.Kind
    attempt: int
    consistency: Consistency
    datacenter: str
    keyspace: str
    kind: BatchRequest.Kind
    request_id: bytes
    request_time: int
    row_format: RowFormat
    serial_consistency: Consistency
    statements: _containers.RepeatedCompositeFieldContainer[BatchStatement]
    timestamp: int
    tracing: bool
    def __init__(self, kind: _Optional[_Union[BatchRequest.Kind, str]] = ..., statements: _Optional[_Iterable[_Union[BatchStatement, _Mapping]]] = ..., keyspace: _Optional[str] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., timestamp: _Optional[int] = ..., tracing: bool = ..., serial_consistency: _Optional[_Union[Consistency, str]] = ..., request_id: _Optional[bytes] = ..., attempt: _Optional[int] = ..., row_format: _Optional[_Union[RowFormat, str]] = ..., request_time: _Optional[int] = ..., datacenter: _Optional[str] = ...) -> None: ...

class BatchStatement(_message.Message):
    __slots__ = ["parameters_id", "prepared_id", "prepared_text", "query", "raw_values", "values"]
    PARAMETERS_ID_FIELD_NUMBER: _ClassVar[int]
    PREPARED_ID_FIELD_NUMBER: _ClassVar[int]
    PREPARED_TEXT_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    RAW_VALUES_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    parameters_id: int
    prepared_id: bytes
    prepared_text: str
    query: str
    raw_values: bytes
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, query: _Optional[str] = ..., prepared_id: _Optional[bytes] = ..., values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ..., raw_values: _Optional[bytes] = ..., prepared_text: _Optional[str] = ..., parameters_id: _Optional[int] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["end", "first_expiry", "id", "kind", "raw_row", "row", "row_expiry", "start", "timestamp"]
    class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    CURRENT: Change.Kind
    DELETE: Change.Kind
    DELETE_PARTITION: Change.Kind
    DELETE_RANGE: Change.Kind
    END_FIELD_NUMBER: _ClassVar[int]
    FIRST_EXPIRY_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    INSERT: Change.Kind
    KIND_FIELD_NUMBER: _ClassVar[int]
    KIND_UNSPECIFIED: Change.Kind
    RAW_ROW_FIELD_NUMBER: _ClassVar[int]
    RESET: Change.Kind
    ROW_EXPIRY_FIELD_NUMBER: _ClassVar[int]
    ROW_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    STATIC: Change.Kind
    TIMESTAMP_FIELD_NUMBER: _ClassVar[int]
    TOO_LARGE: Change.Kind
    UPDATE: Change.Kind
    end: RangeBound
    first_expiry: int
    id: bytes
    kind: Change.Kind
    raw_row: bytes
    row: Row
    row_expiry: int
    start: RangeBound
    timestamp: int
    def __init__(self, kind: _Optional[_Union[Change.Kind, str]] = ..., id: _Optional[bytes] = ..., row: _Optional[_Union[Row, _Mapping]] = ..., raw_row: _Optional[bytes] = ..., timestamp: _Optional[int] = ..., first_expiry: _Optional[int] = ..., row_expiry: _Optional[int] = ..., start: _Optional[_Union[RangeBound, _Mapping]] = ..., end: _Optional[_Union[RangeBound, _Mapping]] = ...) -> None: ...

class Column(_message.Message):
    __slots__ = ["keyspace", "name", "parametrised", "table", "type", "type_name"]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARAMETRISED_FIELD_NUMBER: _ClassVar[int]
    TABLE_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    TYPE_NAME_FIELD_NUMBER: _ClassVar[int]
    keyspace: str
    name: str
    parametrised: Type
    table: str
    type: int
    type_name: str
    def __init__(self, keyspace: _Optional[str] = ..., table: _Optional[str] = ..., name: _Optional[str] = ..., type: _Optional[int] = ..., type_name: _Optional[str] = ..., parametrised: _Optional[_Union[Type, _Mapping]] = ...) -> None: ...

class Decimal(_message.Message):
    __slots__ = ["scale", "unscaled"]
    SCALE_FIELD_NUMBER: _ClassVar[int]
    UNSCALED_FIELD_NUMBER: _ClassVar[int]
    scale: int
    unscaled: bytes
    def __init__(self, scale: _Optional[int] = ..., unscaled: _Optional[bytes] = ...) -> None: ...

class Duration(_message.Message):
    __slots__ = ["days", "months", "nanoseconds"]
    DAYS_FIELD_NUMBER: _ClassVar[int]
    MONTHS_FIELD_NUMBER: _ClassVar[int]
    NANOSECONDS_FIELD_NUMBER: _ClassVar[int]
    days: int
    months: int
    nanoseconds: int
    def __init__(self, months: _Optional[int] = ..., days: _Optional[int] = ..., nanoseconds: _Optional[int] = ...) -> None: ...

class Entries(_message.Message):
    __slots__ = ["entries"]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[Entry]
    def __init__(self, entries: _Optional[_Iterable[_Union[Entry, _Mapping]]] = ...) -> None: ...

class Entry(_message.Message):
    __slots__ = ["key", "value"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: Value
    value: Value
    def __init__(self, key: _Optional[_Union[Value, _Mapping]] = ..., value: _Optional[_Union[Value, _Mapping]] = ...) -> None: ...

class Error(_message.Message):
    __slots__ = ["code", "detail", "message"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    code: int
    detail: ErrorDetail
    message: str
    def __init__(self, code: _Optional[int] = ..., message: _Optional[str] = ..., detail: _Optional[_Union[ErrorDetail, _Mapping]] = ...) -> None: ...

class ErrorDetail(_message.Message):
    __slots__ = ["alive", "cause", "column", "consistency", "contentions", "data_present", "failures", "keyspace", "kind", "line", "prepared_id", "reasons", "received", "required", "table", "write", "write_type"]
    class Cause(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    ALIVE_FIELD_NUMBER: _ClassVar[int]
    ALREADY_EXISTS: ErrorDetail.Kind
    APPLIED: ErrorDetail.Cause
    BATCH_TOO_LARGE: ErrorDetail.Cause
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    CAUSE_UNSPECIFIED: ErrorDetail.Cause
    COLUMN_FIELD_NUMBER: _ClassVar[int]
    CONFIG: ErrorDetail.Kind
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    CONTENTIONS_FIELD_NUMBER: _ClassVar[int]
    DATA_PRESENT_FIELD_NUMBER: _ClassVar[int]
    FAILURE: ErrorDetail.Kind
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    INVALID: ErrorDetail.Kind
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    KIND_UNSPECIFIED: ErrorDetail.Kind
    LINE_FIELD_NUMBER: _ClassVar[int]
    OVERLOADED: ErrorDetail.Kind
    PREPARED_ID_FIELD_NUMBER: _ClassVar[int]
    RATE_LIMIT: ErrorDetail.Cause
    REASONS_FIELD_NUMBER: _ClassVar[int]
    RECEIVED_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID: ErrorDetail.Cause
    REQUIRED_FIELD_NUMBER: _ClassVar[int]
    STOPPING: ErrorDetail.Cause
    SYNTAX: ErrorDetail.Kind
    TABLE_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT: ErrorDetail.Kind
    TRUNCATE: ErrorDetail.Kind
    UNAUTHORIZED: ErrorDetail.Kind
    UNAVAILABLE: ErrorDetail.Kind
    UNCERTAIN: ErrorDetail.Kind
    UNPREPARED: ErrorDetail.Kind
    WRITE_FIELD_NUMBER: _ClassVar[int]
    WRITE_TYPE_FIELD_NUMBER: _ClassVar[int]
    alive: int
    cause: ErrorDetail.Cause
    column: int
    consistency: str
    contentions: int
    data_present: bool
    failures: int
    keyspace: str
    kind: ErrorDetail.Kind
    line: int
    prepared_id: bytes
    reasons: _containers.RepeatedCompositeFieldContainer[ReplicaFailure]
    received: int
    required: int
    table: str
    write: bool
    write_type: str
    def __init__(self, kind: _Optional[_Union[ErrorDetail.Kind, str]] = ..., write: bool = ..., consistency: _Optional[str] = ..., required: _Optional[int] = ..., received: _Optional[int] = ..., alive: _Optional[int] = ..., failures: _Optional[int] = ..., write_type: _Optional[str] = ..., data_present: bool = ..., reasons: _Optional[_Iterable[_Union[ReplicaFailure, _Mapping]]] = ..., contentions: _Optional[int] = ..., keyspace: _Optional[str] = ..., table: _Optional[str] = ..., prepared_id: _Optional[bytes] = ..., line: _Optional[int] = ..., column: _Optional[int] = ..., cause: _Optional[_Union[ErrorDetail.Cause, str]] = ...) -> None: ...

class ExecuteRequest(_message.Message):
    __slots__ = ["arrow_choices", "attempt", "consistency", "datacenter", "keyspace", "page_size", "paging_state", "parameters_id", "prepared_id", "prepared_text", "query", "raw_values", "request_id", "request_time", "result_id", "row_format", "serial_consistency", "skip_columns", "timestamp", "token_range", "tracing", "values"]
    ARROW_CHOICES_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    DATACENTER_FIELD_NUMBER: _ClassVar[int]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGING_STATE_FIELD_NUMBER: _ClassVar[int]
    PARAMETERS_ID_FIELD_NUMBER: _ClassVar[int]
    PREPARED_ID_FIELD_NUMBER: _ClassVar[int]
    PREPARED_TEXT_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    RAW_VALUES_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    REQUEST_TIME_FIELD_NUMBER: _ClassVar[int]
    RESULT_ID_FIELD_NUMBER: _ClassVar[int]
    ROW_FORMAT_FIELD_NUMBER: _ClassVar[int]
    SERIAL_CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    SKIP_COLUMNS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_FIELD_NUMBER: _ClassVar[int]
    TOKEN_RANGE_FIELD_NUMBER: _ClassVar[int]
    TRACING_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    arrow_choices: _containers.RepeatedCompositeFieldContainer[ArrowChoice]
    attempt: int
    consistency: Consistency
    datacenter: str
    keyspace: str
    page_size: int
    paging_state: bytes
    parameters_id: int
    prepared_id: bytes
    prepared_text: str
    query: str
    raw_values: bytes
    request_id: bytes
    request_time: int
    result_id: bytes
    row_format: RowFormat
    serial_consistency: Consistency
    skip_columns: bool
    timestamp: int
    token_range: TokenRange
    tracing: bool
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, query: _Optional[str] = ..., prepared_id: _Optional[bytes] = ..., values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ..., keyspace: _Optional[str] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., page_size: _Optional[int] = ..., paging_state: _Optional[bytes] = ..., timestamp: _Optional[int] = ..., row_format: _Optional[_Union[RowFormat, str]] = ..., skip_columns: bool = ..., result_id: _Optional[bytes] = ..., raw_values: _Optional[bytes] = ..., tracing: bool = ..., serial_consistency: _Optional[_Union[Consistency, str]] = ..., request_id: _Optional[bytes] = ..., prepared_text: _Optional[str] = ..., parameters_id: _Optional[int] = ..., attempt: _Optional[int] = ..., request_time: _Optional[int] = ..., datacenter: _Optional[str] = ..., token_range: _Optional[_Union[TokenRange, _Mapping]] = ..., arrow_choices: _Optional[_Iterable[_Union[ArrowChoice, _Mapping]]] = ...) -> None: ...

class ExecuteResponse(_message.Message):
    __slots__ = ["rows", "schema_change", "set_keyspace", "tracing_id", "warnings"]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    SCHEMA_CHANGE_FIELD_NUMBER: _ClassVar[int]
    SET_KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    TRACING_ID_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    rows: RowsPage
    schema_change: SchemaChange
    set_keyspace: str
    tracing_id: bytes
    warnings: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, rows: _Optional[_Union[RowsPage, _Mapping]] = ..., set_keyspace: _Optional[str] = ..., schema_change: _Optional[_Union[SchemaChange, _Mapping]] = ..., warnings: _Optional[_Iterable[str]] = ..., tracing_id: _Optional[bytes] = ...) -> None: ...

class Floats(_message.Message):
    __slots__ = ["values"]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedScalarFieldContainer[float]
    def __init__(self, values: _Optional[_Iterable[float]] = ...) -> None: ...

class KeyspacePlacement(_message.Message):
    __slots__ = ["keyspace", "placement"]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    PLACEMENT_FIELD_NUMBER: _ClassVar[int]
    keyspace: str
    placement: int
    def __init__(self, keyspace: _Optional[str] = ..., placement: _Optional[int] = ...) -> None: ...

class Notice(_message.Message):
    __slots__ = ["large_response", "leave"]
    LARGE_RESPONSE_FIELD_NUMBER: _ClassVar[int]
    LEAVE_FIELD_NUMBER: _ClassVar[int]
    large_response: bool
    leave: bool
    def __init__(self, leave: bool = ..., large_response: bool = ...) -> None: ...

class Placement(_message.Message):
    __slots__ = ["last_tokens", "replicas"]
    LAST_TOKENS_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    last_tokens: _containers.RepeatedScalarFieldContainer[int]
    replicas: _containers.RepeatedCompositeFieldContainer[Replicas]
    def __init__(self, last_tokens: _Optional[_Iterable[int]] = ..., replicas: _Optional[_Iterable[_Union[Replicas, _Mapping]]] = ...) -> None: ...

class PrepareRequest(_message.Message):
    __slots__ = ["keyspace", "query"]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    keyspace: str
    query: str
    def __init__(self, query: _Optional[str] = ..., keyspace: _Optional[str] = ...) -> None: ...

class PrepareResponse(_message.Message):
    __slots__ = ["applies_once", "id", "parameters", "parameters_id", "partition_key_indexes", "result_columns", "result_id", "splits_by_token"]
    APPLIES_ONCE_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    PARAMETERS_FIELD_NUMBER: _ClassVar[int]
    PARAMETERS_ID_FIELD_NUMBER: _ClassVar[int]
    PARTITION_KEY_INDEXES_FIELD_NUMBER: _ClassVar[int]
    RESULT_COLUMNS_FIELD_NUMBER: _ClassVar[int]
    RESULT_ID_FIELD_NUMBER: _ClassVar[int]
    SPLITS_BY_TOKEN_FIELD_NUMBER: _ClassVar[int]
    applies_once: bool
    id: bytes
    parameters: _containers.RepeatedCompositeFieldContainer[Column]
    parameters_id: int
    partition_key_indexes: _containers.RepeatedScalarFieldContainer[int]
    result_columns: _containers.RepeatedCompositeFieldContainer[Column]
    result_id: bytes
    splits_by_token: bool
    def __init__(self, id: _Optional[bytes] = ..., parameters: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., result_columns: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., partition_key_indexes: _Optional[_Iterable[int]] = ..., result_id: _Optional[bytes] = ..., parameters_id: _Optional[int] = ..., applies_once: bool = ..., splits_by_token: bool = ...) -> None: ...

class RangeBound(_message.Message):
    __slots__ = ["inclusive", "values"]
    INCLUSIVE_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    inclusive: bool
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ..., inclusive: bool = ...) -> None: ...

class ReplicaFailure(_message.Message):
    __slots__ = ["code", "host"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    code: int
    host: str
    def __init__(self, host: _Optional[str] = ..., code: _Optional[int] = ...) -> None: ...

class Replicas(_message.Message):
    __slots__ = ["nodes"]
    NODES_FIELD_NUMBER: _ClassVar[int]
    nodes: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, nodes: _Optional[_Iterable[int]] = ...) -> None: ...

class Row(_message.Message):
    __slots__ = ["values"]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ...) -> None: ...

class RowsPage(_message.Message):
    __slots__ = ["arrays", "columns", "paging_state", "raw_rows", "result_id", "row_count", "rows"]
    ARRAYS_FIELD_NUMBER: _ClassVar[int]
    COLUMNS_FIELD_NUMBER: _ClassVar[int]
    PAGING_STATE_FIELD_NUMBER: _ClassVar[int]
    RAW_ROWS_FIELD_NUMBER: _ClassVar[int]
    RESULT_ID_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    ROW_COUNT_FIELD_NUMBER: _ClassVar[int]
    arrays: _containers.RepeatedCompositeFieldContainer[ArrowArray]
    columns: _containers.RepeatedCompositeFieldContainer[Column]
    paging_state: bytes
    raw_rows: bytes
    result_id: bytes
    row_count: int
    rows: _containers.RepeatedCompositeFieldContainer[Row]
    def __init__(self, columns: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., rows: _Optional[_Iterable[_Union[Row, _Mapping]]] = ..., raw_rows: _Optional[bytes] = ..., row_count: _Optional[int] = ..., paging_state: _Optional[bytes] = ..., result_id: _Optional[bytes] = ..., arrays: _Optional[_Iterable[_Union[ArrowArray, _Mapping]]] = ...) -> None: ...

class RpcStatus(_message.Message):
    __slots__ = ["code", "details", "message"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    code: int
    details: _containers.RepeatedCompositeFieldContainer[_any_pb2.Any]
    message: str
    def __init__(self, code: _Optional[int] = ..., message: _Optional[str] = ..., details: _Optional[_Iterable[_Union[_any_pb2.Any, _Mapping]]] = ...) -> None: ...

class SchemaChange(_message.Message):
    __slots__ = ["change", "keyspace", "name", "target"]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TARGET_FIELD_NUMBER: _ClassVar[int]
    change: str
    keyspace: str
    name: str
    target: str
    def __init__(self, change: _Optional[str] = ..., target: _Optional[str] = ..., keyspace: _Optional[str] = ..., name: _Optional[str] = ...) -> None: ...

class SessionAnswer(_message.Message):
    __slots__ = ["error", "execute", "id", "prepare"]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    EXECUTE_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    PREPARE_FIELD_NUMBER: _ClassVar[int]
    error: Error
    execute: ExecuteResponse
    id: int
    prepare: PrepareResponse
    def __init__(self, id: _Optional[int] = ..., prepare: _Optional[_Union[PrepareResponse, _Mapping]] = ..., execute: _Optional[_Union[ExecuteResponse, _Mapping]] = ..., error: _Optional[_Union[Error, _Mapping]] = ...) -> None: ...

class SessionCall(_message.Message):
    __slots__ = ["batch", "execute", "id", "prepare", "timeout_ms"]
    BATCH_FIELD_NUMBER: _ClassVar[int]
    EXECUTE_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    PREPARE_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    batch: BatchRequest
    execute: ExecuteRequest
    id: int
    prepare: PrepareRequest
    timeout_ms: int
    def __init__(self, id: _Optional[int] = ..., prepare: _Optional[_Union[PrepareRequest, _Mapping]] = ..., execute: _Optional[_Union[ExecuteRequest, _Mapping]] = ..., batch: _Optional[_Union[BatchRequest, _Mapping]] = ..., timeout_ms: _Optional[int] = ...) -> None: ...

class SessionRequest(_message.Message):
    __slots__ = ["calls"]
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[SessionCall]
    def __init__(self, calls: _Optional[_Iterable[_Union[SessionCall, _Mapping]]] = ...) -> None: ...

class SessionResponse(_message.Message):
    __slots__ = ["answers", "notice"]
    ANSWERS_FIELD_NUMBER: _ClassVar[int]
    NOTICE_FIELD_NUMBER: _ClassVar[int]
    answers: _containers.RepeatedCompositeFieldContainer[SessionAnswer]
    notice: Notice
    def __init__(self, answers: _Optional[_Iterable[_Union[SessionAnswer, _Mapping]]] = ..., notice: _Optional[_Union[Notice, _Mapping]] = ...) -> None: ...

class TokenRange(_message.Message):
    __slots__ = ["after", "last"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LAST_FIELD_NUMBER: _ClassVar[int]
    after: int
    last: int
    def __init__(self, after: _Optional[int] = ..., last: _Optional[int] = ...) -> None: ...

class Topology(_message.Message):
    __slots__ = ["cluster_id", "cluster_name", "host_id", "keyspaces", "nodes", "placements", "time_micros", "version"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_NAME_FIELD_NUMBER: _ClassVar[int]
    HOST_ID_FIELD_NUMBER: _ClassVar[int]
    KEYSPACES_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    PLACEMENTS_FIELD_NUMBER: _ClassVar[int]
    TIME_MICROS_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    cluster_name: str
    host_id: bytes
    keyspaces: _containers.RepeatedCompositeFieldContainer[KeyspacePlacement]
    nodes: _containers.RepeatedCompositeFieldContainer[TopologyNode]
    placements: _containers.RepeatedCompositeFieldContainer[Placement]
    time_micros: int
    version: bytes
    def __init__(self, version: _Optional[bytes] = ..., cluster_name: _Optional[str] = ..., host_id: _Optional[bytes] = ..., nodes: _Optional[_Iterable[_Union[TopologyNode, _Mapping]]] = ..., keyspaces: _Optional[_Iterable[_Union[KeyspacePlacement, _Mapping]]] = ..., placements: _Optional[_Iterable[_Union[Placement, _Mapping]]] = ..., cluster_id: _Optional[str] = ..., time_micros: _Optional[int] = ...) -> None: ...

class TopologyNode(_message.Message):
    __slots__ = ["address", "datacenter", "host_id", "rack", "up"]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    DATACENTER_FIELD_NUMBER: _ClassVar[int]
    HOST_ID_FIELD_NUMBER: _ClassVar[int]
    RACK_FIELD_NUMBER: _ClassVar[int]
    UP_FIELD_NUMBER: _ClassVar[int]
    address: str
    datacenter: str
    host_id: bytes
    rack: str
    up: bool
    def __init__(self, host_id: _Optional[bytes] = ..., address: _Optional[str] = ..., datacenter: _Optional[str] = ..., rack: _Optional[str] = ..., up: bool = ...) -> None: ...

class TopologyRequest(_message.Message):
    __slots__ = ["known_version"]
    KNOWN_VERSION_FIELD_NUMBER: _ClassVar[int]
    known_version: bytes
    def __init__(self, known_version: _Optional[bytes] = ...) -> None: ...

class Type(_message.Message):
    __slots__ = ["arguments", "dimension", "field_names", "frozen", "id", "keyspace", "name"]
    ARGUMENTS_FIELD_NUMBER: _ClassVar[int]
    DIMENSION_FIELD_NUMBER: _ClassVar[int]
    FIELD_NAMES_FIELD_NUMBER: _ClassVar[int]
    FROZEN_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    arguments: _containers.RepeatedCompositeFieldContainer[Type]
    dimension: int
    field_names: _containers.RepeatedScalarFieldContainer[str]
    frozen: bool
    id: int
    keyspace: str
    name: str
    def __init__(self, id: _Optional[int] = ..., frozen: bool = ..., arguments: _Optional[_Iterable[_Union[Type, _Mapping]]] = ..., dimension: _Optional[int] = ..., keyspace: _Optional[str] = ..., name: _Optional[str] = ..., field_names: _Optional[_Iterable[str]] = ...) -> None: ...

class Value(_message.Message):
    __slots__ = ["bigint", "blob", "boolean", "cql", "date", "decimal", "double", "duration", "float", "float_vector", "inet", "int", "list", "literal", "map", "name", "smallint", "text", "time", "timestamp", "tinyint", "tuple", "unset", "uuid", "varint"]
    BIGINT_FIELD_NUMBER: _ClassVar[int]
    BLOB_FIELD_NUMBER: _ClassVar[int]
    BOOLEAN_FIELD_NUMBER: _ClassVar[int]
    CQL_FIELD_NUMBER: _ClassVar[int]
    DATE_FIELD_NUMBER: _ClassVar[int]
    DECIMAL_FIELD_NUMBER: _ClassVar[int]
    DOUBLE_FIELD_NUMBER: _ClassVar[int]
    DURATION_FIELD_NUMBER: _ClassVar[int]
    FLOAT_FIELD_NUMBER: _ClassVar[int]
    FLOAT_VECTOR_FIELD_NUMBER: _ClassVar[int]
    INET_FIELD_NUMBER: _ClassVar[int]
    INT_FIELD_NUMBER: _ClassVar[int]
    LIST_FIELD_NUMBER: _ClassVar[int]
    LITERAL_FIELD_NUMBER: _ClassVar[int]
    MAP_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    SMALLINT_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    TINYINT_FIELD_NUMBER: _ClassVar[int]
    TUPLE_FIELD_NUMBER: _ClassVar[int]
    UNSET_FIELD_NUMBER: _ClassVar[int]
    UUID_FIELD_NUMBER: _ClassVar[int]
    VARINT_FIELD_NUMBER: _ClassVar[int]
    bigint: int
    blob: bytes
    boolean: bool
    cql: bytes
    date: int
    decimal: Decimal
    double: float
    duration: Duration
    float: float
    float_vector: Floats
    inet: bytes
    int: int
    list: Values
    literal: str
    map: Entries
    name: str
    smallint: int
    text: str
    time: int
    timestamp: int
    tinyint: int
    tuple: Values
    unset: bool
    uuid: bytes
    varint: bytes
    def __init__(self, cql: _Optional[bytes] = ..., text: _Optional[str] = ..., int: _Optional[int] = ..., bigint: _Optional[int] = ..., boolean: bool = ..., double: _Optional[float] = ..., blob: _Optional[bytes] = ..., uuid: _Optional[bytes] = ..., timestamp: _Optional[int] = ..., unset: bool = ..., float: _Optional[float] = ..., smallint: _Optional[int] = ..., tinyint: _Optional[int] = ..., varint: _Optional[bytes] = ..., decimal: _Optional[_Union[Decimal, _Mapping]] = ..., date: _Optional[int] = ..., time: _Optional[int] = ..., duration: _Optional[_Union[Duration, _Mapping]] = ..., inet: _Optional[bytes] = ..., list: _Optional[_Union[Values, _Mapping]] = ..., map: _Optional[_Union[Entries, _Mapping]] = ..., tuple: _Optional[_Union[Values, _Mapping]] = ..., float_vector: _Optional[_Union[Floats, _Mapping]] = ..., literal: _Optional[str] = ..., name: _Optional[str] = ...) -> None: ...

class Values(_message.Message):
    __slots__ = ["values"]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ...) -> None: ...

class WatchCredit(_message.Message):
    __slots__ = ["bytes", "id"]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    bytes: int
    id: int
    def __init__(self, id: _Optional[int] = ..., bytes: _Optional[int] = ...) -> None: ...

class WatchManyRequest(_message.Message):
    __slots__ = ["credits", "id", "start", "window_bytes"]
    CREDITS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    WINDOW_BYTES_FIELD_NUMBER: _ClassVar[int]
    credits: _containers.RepeatedCompositeFieldContainer[WatchCredit]
    id: int
    start: WatchRequest
    window_bytes: int
    def __init__(self, id: _Optional[int] = ..., start: _Optional[_Union[WatchRequest, _Mapping]] = ..., window_bytes: _Optional[int] = ..., credits: _Optional[_Iterable[_Union[WatchCredit, _Mapping]]] = ...) -> None: ...

class WatchManyResponse(_message.Message):
    __slots__ = ["error", "id", "notice", "response"]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    NOTICE_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_FIELD_NUMBER: _ClassVar[int]
    error: Error
    id: int
    notice: Notice
    response: WatchResponse
    def __init__(self, id: _Optional[int] = ..., response: _Optional[_Union[WatchResponse, _Mapping]] = ..., error: _Optional[_Union[Error, _Mapping]] = ..., notice: _Optional[_Union[Notice, _Mapping]] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["consistency", "cursor", "heartbeat_seconds", "keyspace", "query", "raw_values", "row_bytes_max", "row_format", "snapshot", "values"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_SECONDS_FIELD_NUMBER: _ClassVar[int]
    KEYSPACE_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    RAW_VALUES_FIELD_NUMBER: _ClassVar[int]
    ROW_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    ROW_FORMAT_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    consistency: Consistency
    cursor: bytes
    heartbeat_seconds: int
    keyspace: str
    query: str
    raw_values: bytes
    row_bytes_max: int
    row_format: RowFormat
    snapshot: bool
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, query: _Optional[str] = ..., values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ..., raw_values: _Optional[bytes] = ..., keyspace: _Optional[str] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., cursor: _Optional[bytes] = ..., snapshot: bool = ..., row_format: _Optional[_Union[RowFormat, str]] = ..., heartbeat_seconds: _Optional[int] = ..., row_bytes_max: _Optional[int] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["caught_up", "changes", "clustering_key_size", "columns", "cursor", "notice", "partition_key_size", "static_columns"]
    CAUGHT_UP_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    CLUSTERING_KEY_SIZE_FIELD_NUMBER: _ClassVar[int]
    COLUMNS_FIELD_NUMBER: _ClassVar[int]
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    NOTICE_FIELD_NUMBER: _ClassVar[int]
    PARTITION_KEY_SIZE_FIELD_NUMBER: _ClassVar[int]
    STATIC_COLUMNS_FIELD_NUMBER: _ClassVar[int]
    caught_up: bool
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    clustering_key_size: int
    columns: _containers.RepeatedCompositeFieldContainer[Column]
    cursor: bytes
    notice: Notice
    partition_key_size: int
    static_columns: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., cursor: _Optional[bytes] = ..., caught_up: bool = ..., columns: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., partition_key_size: _Optional[int] = ..., clustering_key_size: _Optional[int] = ..., static_columns: _Optional[_Iterable[str]] = ..., notice: _Optional[_Union[Notice, _Mapping]] = ...) -> None: ...

class Consistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class RowFormat(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
