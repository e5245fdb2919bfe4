"""The settings of a client, and the options of its scans."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Literal, TypedDict

Consistency = Literal["ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "SERIAL", "LOCAL_SERIAL"]


class Settings(TypedDict, total=False):
    keyspace: str
    datacenter: str  # By default it is that of the first contact point that responds.
    consistency: Consistency  # QUORUM
    serial_consistency: Consistency  # SERIAL
    timeout: float  # of connecting, and of each request with its retries: 10 seconds
    user: str
    password: str | Callable[[], str]  # A function is called for each new connection, on a thread of the client.
    ca: str | Path  # The PEM file of the nodes' certificate authority turns TLS on.
    tls: bool  # Without `ca`, the system's authorities are trusted.
    server_name: str  # that each certificate must have, in place of the host
    certificate: str | Path
    key: str | Path
    requests_max: int  # that run at once: 1,024. The others wait for their turn.
    tracer: Any  # An OpenTelemetry Tracer gets a span for each request.


class ScanOptions(TypedDict, total=False):
    consistency: Consistency
    timeout: float  # of each page, with its retries
    page_size: int  # By default the fixed parts of its values take 320 KiB.
    concurrency: int  # token ranges that are read at once: two for each local node, from 4 to 16
    types: Mapping[str, Any]  # by column: pyarrow.string() or a pyarrow.decimal128
