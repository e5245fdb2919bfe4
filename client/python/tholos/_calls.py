"""One request: preparing, binding, and retrying on other nodes (docs/guides/retries.md)."""

from __future__ import annotations

import functools
import os
import random
import re
import threading
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, TypedDict

from ._errors import TRANSIENT, Error, error_of_answer
from ._nodes import Consistency as Consistency
from ._nodes import Node, Nodes, Settings
from ._session import CALL_IDS, MESSAGE_BYTES
from ._values import Columns
from ._waiting import Waiting
from .v1 import tholos_pb2 as api

Values = Sequence[Any] | Mapping[str, Any]
LEVELS = {name.removeprefix("CONSISTENCY_"): number for name, number in api.Consistency.items()}
LOCAL_LEVELS = {name for name in LEVELS if name.startswith("LOCAL_")}
PREPARED_MAX, ATTEMPTS_MAX, REQUEST_BYTES_MAX = 1024, 32, 63 << 20
GRACE_SECONDS = 0.1  # The node's own timeout says more than the client's.
FIRST_WORD = re.compile(r"(?:\s|--[^\n]*|//[^\n]*|/\*.*?\*/)*+(\w*)", re.DOTALL)
READS, WRITES = {"SELECT", "DESCRIBE", "DESC", "LIST", "USE"}, {"INSERT", "UPDATE", "DELETE", "BEGIN"}


class Options(TypedDict, total=False):
    consistency: Consistency
    serial_consistency: Consistency
    timeout: float
    page_size: int
    paging_state: bytes
    timestamp: int  # microseconds since 1970
    request_id: uuid.UUID | None  # By default it is new. With None, a write that may have been applied is not sent again.


OPTION_NAMES = frozenset(Options.__annotations__)


@dataclass
class Batch:
    statements: list[tuple[str, Values]] = field(default_factory=list)
    kind: Literal["LOGGED", "UNLOGGED", "COUNTER"] = "LOGGED"


def first_word(text: str) -> str:
    found = FIRST_WORD.match(text)
    return found[1].upper() if found else ""


def level_of(name: str) -> Any:
    if name not in LEVELS:
        raise ValueError(f"there is no consistency level {name!r}")
    return LEVELS[name]


@functools.lru_cache(256)
def common_fields(kind: Any, keyspace: str, level: str, serial: str | None) -> bytes:
    """Parsing these bytes is cheaper than setting each field of a request."""
    request = kind(row_format=api.ROW_FORMAT_RAW, keyspace=keyspace, consistency=level_of(level),
                   serial_consistency=None if serial is None else level_of(serial))
    return bytes(request.SerializeToString())


class Prepared:
    def __init__(self, text: str, response: api.PrepareResponse) -> None:
        self.first_word = first_word(text)
        self.id, self.parameters_id, self.applies_once = response.id, response.parameters_id, response.applies_once
        self.markers = Columns(response.parameters)
        self.columns = Columns(response.result_columns, response.result_id)
        self.key = list(response.partition_key_indexes)
        self.keyspace = response.parameters[self.key[0]].keyspace if self.key else ""


class Shared:
    """What the requests of one client share. Thread-safe."""

    def __init__(self, hosts: Sequence[str], settings: Settings) -> None:
        if unknown := settings.keys() - Settings.__annotations__.keys():
            raise TypeError(f"there is no setting {unknown.pop()}")
        if not all(isinstance(host, str) for host in hosts):
            raise TypeError("each host is a string and an argument of its own, as in connect(*hosts)")
        self.settings, self.keyspace, self.process = settings, settings.get("keyspace", ""), os.getpid()
        self.prepared: dict[tuple[str, str], Prepared] = {}
        self.random = random.Random()  # An application may seed the module's generator.
        self._lock, self._timestamp = threading.Lock(), 0
        self.nodes = Nodes(hosts or ["127.0.0.1"], settings)

    def next_timestamp(self) -> int:
        with self._lock:
            self._timestamp = max(self._timestamp + 1, time.time_ns() // 1000)
            return self._timestamp

    def remember(self, key: tuple[str, str], prepared: Prepared) -> None:
        with self._lock:
            self.prepared[key] = prepared
            if len(self.prepared) > PREPARED_MAX:
                del self.prepared[next(iter(self.prepared))]


class Call:
    def __init__(self, shared: Shared, waiting: Waiting, statement: str | Batch, values: Values, options: Options) -> None:
        if shared.process != os.getpid():
            raise RuntimeError("a client cannot be used after a fork: connect in each process")
        if options and not OPTION_NAMES.issuperset(options):
            raise TypeError(f"there is no option {min(options.keys() - OPTION_NAMES)}")
        self._shared, self._waiting, self._keyspace = shared, waiting, shared.keyspace
        self._timeout = options.get("timeout", shared.settings.get("timeout", 10))
        if isinstance(statement, str):
            known = shared.prepared.get((self._keyspace, statement))
            self._field, word = "execute", known.first_word if known else first_word(statement)
        else:
            self._field, word = "batch", "BEGIN"
        level = options.get("consistency") or shared.settings.get("consistency", "QUORUM")
        serial = (options.get("serial_consistency") or shared.settings.get("serial_consistency", "SERIAL")) if word in WRITES else None
        self._local_only, self._reads, self._has_id = level in LOCAL_LEVELS or serial in LOCAL_LEVELS, word in READS, False
        self.request: Any
        if isinstance(statement, str):
            self.request = api.ExecuteRequest.FromString(common_fields(api.ExecuteRequest, self._keyspace, level, serial))
            self._parts: list[tuple[str, Values, Any]] = [(statement, values, self.request)]
            if options:
                self.request.page_size, self.request.paging_state = options.get("page_size", 0), options.get("paging_state") or b""
        else:
            self.request = api.BatchRequest.FromString(common_fields(api.BatchRequest, self._keyspace, level, serial))
            self.request.kind = api.BatchRequest.Kind.Value(statement.kind)
            self._parts = [(text, each, self.request.statements.add()) for text, each in statement.statements]
        if word in WRITES:
            self._stamp(options)
        self._first: Prepared | None = None
        self._key: list[bytes] | None = None  # It is set once the values are bound.
        self._deadline = 0.0
        self._tried: list[Node] = []

    def _stamp(self, options: Options) -> None:
        self.request.timestamp = options["timestamp"] if "timestamp" in options else self._shared.next_timestamp()
        if "request_id" not in options:
            version_4 = self._shared.random.getrandbits(128) & ~(0xF << 76) | 4 << 76
            self.request.request_id = version_4.to_bytes(16)
        elif options["request_id"] is not None:
            self.request.request_id = options["request_id"].bytes
        else:
            return
        self._has_id, self.request.attempt = True, 1

    async def run(self) -> tuple[api.ExecuteResponse, Columns | None]:
        """Returns one page."""
        self._deadline, self._tried = time.monotonic() + self._timeout, []
        last: Error | None = None
        uncertain, pause = False, 0.01
        while True:
            try:
                if uncertain and last and not await self._applies_once():
                    break
                return await self._attempt()
            except Error as error:
                nobody_left = error.detail is None and not self._tried
                last = last if last and nobody_left else error
                if error.maybe_applied and not self._reads:
                    uncertain = True
                    self.request.attempt += 1
                    if not self._has_id or self.request.attempt > ATTEMPTS_MAX:
                        break
                if error.code not in TRANSIENT or time.monotonic() + pause >= self._deadline:
                    break
            await self._waiting.sleep(pause * self._shared.random.uniform(0.5, 1))
            pause = min(2 * pause, 0.5)
        raise Error(last.code, last.message, uncertain, last.detail)

    async def bound_values(self) -> bytes:
        self._deadline = time.monotonic() + self._timeout
        await self._bind(self._pick())
        return bytes(self.request.raw_values)

    def _pick(self) -> Node:
        nodes, keyspace = self._shared.nodes, self._first.keyspace if self._first else ""
        node = nodes.pick(keyspace, self._key or [], self._tried, self._local_only)
        if node is None:
            self._tried = []
            node = nodes.pick(keyspace, self._key or [], [], self._local_only)
        if node is None:
            raise Error("FAILED_PRECONDITION", "the client is closed") if nodes.closed else nodes.unavailable()
        return node

    async def _attempt(self) -> tuple[api.ExecuteResponse, Columns | None]:
        if self._key is None:
            await self._bind(None)
        node = self._pick()
        try:
            return await self._execute(node)
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
        await self._bind(node)
        return await self._execute(node)

    async def _execute(self, node: Node) -> tuple[api.ExecuteResponse, Columns | None]:
        prepared = self._first if self._field == "execute" else None
        columns = prepared.columns if prepared else None
        if columns:
            self.request.result_id = columns.id
        seconds = self._seconds(0.5 if self._has_id else 1)  # A write leaves time for another attempt.
        session, response = self._shared.nodes.session(node), None
        # A failed unary call does not show whether it was sent, so only requests that can be repeated use one.
        repeatable = self._reads or (self._has_id and prepared and prepared.applies_once)
        if repeatable and session.prefers_unary() and len(encoded := self.request.SerializeToString()) < MESSAGE_BYTES:
            response = await self._waiting.call_unary(session, encoded, seconds)
        if response is None:
            response = (await self._send(node, self._field, self.request, seconds)).execute
        elif isinstance(response, Error):
            self._tried.append(node)
            raise response
        result = response.WhichOneof("result")
        if result == "rows" and response.rows.columns:
            columns = Columns(response.rows.columns, response.rows.result_id)
            if self._first and columns.id:
                self._first.columns = columns
        elif result == "set_keyspace":
            self._shared.keyspace = response.set_keyspace
        return response, columns

    def _seconds(self, share: float) -> float:
        left = max(self._deadline - time.monotonic(), 0.001)
        return min(left, max(left * share, 2), 600)

    async def _send(self, node: Node, field_name: str, request: Any, seconds: float) -> api.SessionAnswer:
        message, call_id = api.SessionRequest(), next(CALL_IDS)
        message.calls.add(id=call_id, timeout_ms=int(seconds * 1000), **{field_name: request})
        encoded = message.SerializeToString()
        if len(encoded) > REQUEST_BYTES_MAX:
            raise Error("INVALID_ARGUMENT", f"a request may have {REQUEST_BYTES_MAX} bytes", False, api.ErrorDetail())
        outcome = await self._waiting.call(self._shared.nodes.session(node), call_id, encoded, seconds + GRACE_SECONDS)
        if not isinstance(outcome, Error) and not outcome.HasField("error"):
            return outcome
        self._tried.append(node)
        error = outcome if isinstance(outcome, Error) else error_of_answer(outcome.error)
        error.maybe_applied &= request is self.request
        raise error

    async def _prepare(self, text: str, node: Node) -> Prepared:
        request = api.PrepareRequest(query=text, keyspace=self._keyspace)
        prepared = Prepared(text, (await self._send(node, "prepare", request, self._seconds(1))).prepare)
        self._shared.remember((self._keyspace, text), prepared)
        return prepared

    async def _bind(self, node: Node | None) -> None:
        """With a node, it prepares the statements there, whether the client knows them or not."""
        fresh: dict[str, Prepared] = {}
        key: list[bytes] = []
        for text, values, message in self._parts:
            if type(values) in (tuple, list, dict) and not values:
                message.query = text
                continue
            prepared = fresh.get(text) if node else self._shared.prepared.get((self._keyspace, text))
            if prepared is None:
                prepared = fresh[text] = await self._prepare(text, node or self._pick())
            if self._key is not None and message.parameters_id == prepared.parameters_id != 0:
                continue  # The application may have changed its objects since they were encoded.
            try:
                parts = prepared.markers.encode(values)
            except ValueError as error:
                if text in fresh:
                    raise Error("INVALID_ARGUMENT", str(error), False, api.ErrorDetail()) from None
                return await self._bind(self._pick())  # The table may have changed.
            message.prepared_id, message.parameters_id, message.raw_values = prepared.id, prepared.parameters_id, b"".join(parts)
            if message is self._parts[0][2]:
                self._first, key = prepared, [parts[i] for i in prepared.key]
        self._key = key or self._key or []

    async def _applies_once(self) -> bool:
        for text, _, _ in self._parts:
            if not (self._shared.prepared.get((self._keyspace, text)) or await self._prepare(text, self._pick())).applies_once:
                return False
        return True
