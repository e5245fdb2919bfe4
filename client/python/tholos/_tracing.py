"""The OpenTelemetry span of a request. It has no bound value, no literal and no error message, since those may quote values."""

import contextlib
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._errors import Error
from ._wire import host_and_port

TEXT_MAX = 2048
TOKEN = re.compile(r"""
    (?P<comment> --[^\n]* | //[^\n]* | /\*.*?(?:\*/|\Z) )
  | (?P<literal> '(?:[^']|'')*+'? | \$\$.*?(?:\$\$|\Z) | [0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12} | \d[\w.]*
               | (?:true|false)\b | (?-i:PT?\d[\w:-]*) )
  | "(?:[^"]|"")*+"? | \w+""", re.VERBOSE | re.DOTALL | re.IGNORECASE)
TABLE = re.compile(r'''\b(?:from|into|update)\s+((?:"[^"]+"|\w+)(?:\.(?:"[^"]+"|\w+))?)''', re.IGNORECASE)


def without_literals(text: str) -> str:
    return TOKEN.sub(lambda token: " " if token["comment"] else "?" if token["literal"] else token[0], text[:TEXT_MAX])


@contextlib.contextmanager
def traced(tracer: Any, operation: str, texts: Sequence[str], keyspace: str, level: str, address: Callable[[], str]) -> Iterator[None]:
    """The names are those of OpenTelemetry's semantic conventions for database spans."""
    from opentelemetry import trace  # Only an application with a tracer has the package.

    text = "; ".join(map(without_literals, list(dict.fromkeys(texts))[:16]))[:TEXT_MAX]
    summary = " ".join([operation, *dict.fromkeys(TABLE.findall(text))])[:255]
    attributes: dict[str, str | int] = {
        "db.system.name": "tholos", "db.operation.name": operation, "cassandra.consistency.level": level.lower(),
        "db.query.text": text, "db.query.summary": summary}
    if keyspace:
        attributes["db.namespace"] = keyspace
    if len(texts) > 1:
        attributes["db.operation.batch.size"] = len(texts)
    span = tracer.start_span(summary, kind=trace.SpanKind.CLIENT, attributes=attributes)
    try:
        yield
    except BaseException as error:
        span.set_attribute("error.type", error.code if isinstance(error, Error) else type(error).__name__)
        if isinstance(error, Error) and error.was_sent:
            span.set_attribute("db.response.status_code", error.code)
        span.set_status(trace.Status(trace.StatusCode.ERROR))
        raise
    finally:
        host, port = host_and_port(address())
        if port.isdecimal():
            span.set_attributes({"server.address": host, "server.port": int(port)})
        span.end()
