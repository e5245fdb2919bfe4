"""The client of the Tholos database (docs/reference/python.md).

    import tholos
    db = tholos.connect("127.0.0.1")
    print(db.execute("SELECT cluster_name FROM system.local").one())
"""

from ._calls import Batch, Consistency, Options
from ._client import AsyncClient, AsyncRows, Client, Rows, connect, connect_async
from ._errors import Error
from ._nodes import Settings
from ._values import EMPTY, UNSET, Duration, Row, Time
from ._watch import Bound, Change, Changes, Watch

__all__ = ["EMPTY", "UNSET", "AsyncClient", "AsyncRows", "Batch", "Bound", "Change", "Changes", "Client", "Consistency", "Duration",
           "Error", "Options", "Row", "Rows", "Settings", "Time", "Watch", "connect", "connect_async"]
