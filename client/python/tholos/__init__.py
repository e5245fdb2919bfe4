"""The client of the Tholos database (docs/reference/python.md).

    import tholos
    db = tholos.connect("127.0.0.1")
    print(db.execute("SELECT cluster_name FROM system.local").one())
"""

from ._calls import Batch, Options
from ._client import AsyncClient, AsyncRows, Client, Rows, connect, connect_async
from ._errors import (
    AlreadyExistsError,
    AppliedError,
    AuthenticationError,
    CqlSyntaxError,
    CursorExpiredError,
    Error,
    FailedRow,
    FailedRowsError,
    InvalidRequestError,
    OverloadedError,
    PermissionDeniedError,
    ReplicaFailureError,
    RequestTimeoutError,
    UnavailableError,
)
from ._settings import Consistency, ScanOptions, Settings
from ._values import EMPTY, UNSET, Duration, Row, Time
from ._watch import Bound, Change, Changes, Watch

__version__ = "0.6.0"
__all__ = ["EMPTY", "UNSET", "AlreadyExistsError", "AppliedError", "AsyncClient", "AsyncRows", "AuthenticationError", "Batch", "Bound",
           "Change", "Changes", "Client", "Consistency", "CqlSyntaxError", "CursorExpiredError", "Duration", "Error", "FailedRow",
           "FailedRowsError", "InvalidRequestError", "Options", "OverloadedError", "PermissionDeniedError", "ReplicaFailureError",
           "RequestTimeoutError", "Row", "Rows", "ScanOptions", "Settings", "Time", "UnavailableError", "Watch", "connect",
           "connect_async"]
