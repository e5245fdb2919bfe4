"""One request: preparing, binding, and retrying on other nodes (docs/guides/retries.md)."""

import functools
import math
import random
import threading
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Literal, Protocol, TypedDict

from ._errors import TRANSIENT, Error, cause_of, error_of_answer, refusal
from ._load import RETRIES_PER_REQUEST
from ._nodes import Node
from ._prepared import READS, WRITES, Prepared, first_word
from ._session import CALL_IDS
from ._settings import Consistency
from ._shared import Shared
from ._tracing import traced
from ._values import Columns
from ._waiting import Waiting, sleep
from .v1 import tholos_pb2 as api


class Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]


Values = Sequence[Any] | Mapping[str, Any] | Dataclass
Page = tuple[api.ExecuteResponse, Columns | None]
LEVELS = {name.removeprefix("CONSISTENCY_"): number for name, number in api.Consistency.items()}
LOCAL_LEVELS = {name for name in LEVELS if name.startswith("LOCAL_")}
ATTEMPTS_MAX, REQUEST_BYTES_MAX = 32, 63 << 20
RELOGIN_SECONDS = 1.0
PREPARATIONS_MAX = 4  # in one attempt. Behind a proxy, the next stream may reach another node than the one that has prepared.
GRACE_SECONDS = 0.1  # The node's own timeout says more than the client's.
JITTER = random.SystemRandom()  # An application may seed the module's generator, and forked workers would share its state.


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


class Call:
    def __init__(self, shared: Shared, waiting: Waiting, statement: str | Batch, values: Values, options: Options) -> None:
        if options and not OPTION_NAMES.issuperset(options):
            raise TypeError(f"there is no option {min(options.keys() - OPTION_NAMES)}")
        if options and not (isinstance(options.get("timeout", 0), int | float) and isinstance(options.get("request_id"), uuid.UUID | None)):
            raise TypeError("timeout must be a number of seconds, and request_id a UUID or None")
        self._shared, self._waiting, self._keyspace = shared, waiting, shared.keyspace
        self._process = shared.process()
        if self._process.gevent_thread and self._process.gevent_thread != threading.get_native_id():
            raise RuntimeError("under gevent, a client serves the greenlets of one native thread: connect in each such thread")
        self._timeout, self._has_own_timeout = options.get("timeout", shared.settings.get("timeout", 10)), "timeout" in options
        if isinstance(statement, str):
            known = shared.prepared.get((self._keyspace, statement))
            self._field, word = "execute", known.first_word if known else first_word(statement)
        else:
            self._field, word = "batch", "BEGIN"
        level = options.get("consistency") or shared.settings.get("consistency", "QUORUM")
        serial = (options.get("serial_consistency") or shared.settings.get("serial_consistency", "SERIAL")) if word in WRITES else None
        self._local_only, self._reads, self._has_id = level in LOCAL_LEVELS or serial in LOCAL_LEVELS, word in READS, False
        self._operation, self._level = word if isinstance(statement, str) else "BATCH", level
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
        self._deadline, self._address = 0.0, ""  # of the last attempt
        self._tried: list[Node] = []
        self._uncertain = False  # An attempt may have been applied.

    def _stamp(self, options: Options) -> None:
        now = self._shared.next_timestamp()
        self.request.timestamp = options.get("timestamp", now)
        if "request_id" not in options:
            self.request.request_id = self._process.request_ids.new(now)
            self.request.request_time = now
            if self._local_only:
                self.request.datacenter = self._process.nodes.datacenter
        elif options["request_id"] is not None:
            self.request.request_id = options["request_id"].bytes
        else:
            return
        self._has_id, self.request.attempt = True, 1

    async def run(self) -> Page:
        """Returns one page."""
        if (tracer := self._shared.settings.get("tracer")) is None:
            return await self._run_in_turn()
        with traced(tracer, self._operation, [text for text, _, _ in self._parts], self._keyspace, self._level, lambda: self._address):
            return await self._run_in_turn()

    async def bound_values(self, waiting: Waiting) -> bytes:
        self._process, self._waiting, self._deadline = self._shared.process(), waiting, time.monotonic() + self._timeout
        await self._bind(self._pick())
        return bytes(self.request.raw_values)

    async def _run_in_turn(self) -> Page:
        process = self._process = self._shared.process()
        limit = time.monotonic() + self._timeout if self._has_own_timeout else math.inf
        ticket, succeeded = next(CALL_IDS), False
        try:
            if not process.turns.try_enter(ticket, self._timeout):
                await process.turns.enter(ticket, self._waiting, self._timeout, limit)
            self._deadline, self._tried = min(time.monotonic() + self._timeout, limit), []
            process.budget.add(RETRIES_PER_REQUEST)
            try:
                page = await self._attempt()
            except Error as error:
                page = await self._retry(error)
            succeeded = True
            return page
        finally:
            process.turns.leave(ticket, succeeded)

    async def _retry(self, error: Error) -> Page:
        last, misses, refusals, may_log_in = error, 0, 0, self._shared.login.password_changes
        while self._may_repeat_after(error):
            # A node that stops, or cannot be reached, is spared no work by a pause.
            from_node = error.detail is not None and cause_of(error) != api.ErrorDetail.STOPPING
            if error.code == "UNAUTHENTICATED" and may_log_in:
                pause, may_log_in = RELOGIN_SECONDS, False
            elif error.code not in TRANSIENT:
                break
            elif from_node:
                pause, refusals = min(0.01 * 4 ** min(refusals, 5), 4) * JITTER.uniform(0.5, 1), refusals + 1
            else:
                pause, misses = min(0.01 * 2 ** min(misses, 6), 0.5) * JITTER.uniform(0.5, 1), misses + 1
            if not await self._pause(pause, from_node):
                break
            try:
                if self._uncertain and not await self._applies_once():
                    break
                page = await self._attempt()
            except Error as next_error:
                error, nobody_left = next_error, next_error.detail is None and not self._tried
                last = last if nobody_left else error
            else:
                self._process.budget.add(min(refusals, 1))
                return page
        final = Error(last.code, last.message, self._uncertain, last.detail)
        final.was_sent = last.was_sent
        raise final from None

    def _may_repeat_after(self, error: Error) -> bool:
        if not error.maybe_applied or self._reads:
            return True
        self._uncertain = True
        self.request.attempt += 1
        return self._has_id and self.request.attempt <= ATTEMPTS_MAX and cause_of(error) != api.ErrorDetail.APPLIED

    async def _pause(self, seconds: float, needs_budget: bool) -> bool:
        """Returns False if no time is left for an attempt. A long pause ends half a second before the deadline."""
        while True:
            left = self._deadline - time.monotonic()
            if left > 0.5:
                seconds = min(seconds, left - 0.5)
            elif seconds >= left:
                return False
            await sleep(self._waiting, seconds)
            if not needs_budget or self._process.budget.take():
                return True
            seconds = JITTER.uniform(0.25, 0.5)

    def _untried_node(self) -> Node | None:
        return self._process.nodes.pick(self._first.keyspace if self._first else "", self._key or [], self._tried, self._local_only)

    def _pick(self) -> Node:
        nodes, node = self._process.nodes, self._untried_node()
        if node is None:
            self._tried = []
            node = self._untried_node()
        if node is None:
            raise Error("FAILED_PRECONDITION", "the client is closed") if nodes.closed else nodes.unavailable()
        return node

    async def _attempt(self) -> Page:
        try:
            return await self._prepare_and_execute()
        except Error as error:
            if cause_of(error) != api.ErrorDetail.REQUEST_ID or self._uncertain:
                raise
        # The id has made the write need Paxos. Without it, the write is not sent again after an unknown outcome.
        request = self.request
        kept = request.request_id, request.request_time, request.attempt
        request.request_id, request.request_time, request.attempt, self._has_id = b"", 0, 0, False
        try:
            return await self._prepare_and_execute()
        except Error as error:
            if not error.maybe_applied:
                (request.request_id, request.request_time, request.attempt), self._has_id = kept, True
            raise

    async def _prepare_and_execute(self) -> Page:
        if self._key is None:
            await self._bind(None)
        node = self._pick()
        for _ in range(PREPARATIONS_MAX):
            try:
                return await self._execute(node)
            except Error as error:
                if error.code != "NOT_FOUND":
                    raise
            await self._bind(node)
        return await self._execute(node)

    async def _execute(self, node: Node) -> Page:
        prepared = self._first if self._field == "execute" else None
        columns = prepared.columns if prepared else None
        if columns:
            self.request.result_id = columns.id
        seconds = self._seconds(0.5 if self._has_id else 1)  # A write leaves time for another attempt.
        response = (await self._send(node, self._field, self.request, seconds)).execute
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
            raise refusal(f"a request may have {REQUEST_BYTES_MAX} bytes")
        session, waiter, self._address = self._process.nodes.session(node), self._waiting.waiter(), node.address
        session.submit(call_id, encoded, waiter.post)
        try:
            self._waiting.flush(session)
            outcome: api.SessionAnswer | Error = await waiter.get(seconds + GRACE_SECONDS) or session.abandon(call_id, is_overdue=True)
        except BaseException:
            session.abandon(call_id, is_overdue=False)
            raise
        if not isinstance(outcome, Error) and not outcome.HasField("error"):
            return outcome
        error = outcome if isinstance(outcome, Error) else error_of_answer(outcome.error)
        # Each node counts a rate limit for itself, so trying the others would multiply the rate.
        if cause_of(error) != api.ErrorDetail.RATE_LIMIT:
            self._tried.append(node)
        error.maybe_applied &= request is self.request
        raise error

    async def _prepare(self, text: str, node: Node | None) -> Prepared:
        """Prepares on the node, or on any. Requests that need the same at the same time wait for the first of them."""
        process, key = self._process, (self._keyspace, text, node.address if node else "")
        while True:
            with process.lock:
                if (waiters := process.preparing.get(key)) is None:
                    waiters = process.preparing[key] = []
                    break
                waiters.append(waiter := self._waiting.waiter())
            found = await waiter.get(self._seconds(1))
            if found is None:  # The first one may have been interrupted, so no further request waits for it.
                process.end_preparing(key, waiters)
            if isinstance(found, Prepared):
                return found
            if found is not False:
                found = found or Error("DEADLINE_EXCEEDED", "the statement was not prepared in time")
                raise Error(found.code, found.message, False, found.detail)
        outcome: Prepared | Error | bool = False  # If this request is cancelled, another one takes over.
        try:
            request = api.PrepareRequest(query=text, keyspace=self._keyspace)
            outcome = prepared = Prepared(text, (await self._send(node or self._pick(), "prepare", request, self._seconds(1))).prepare)
            self._shared.remember((self._keyspace, text), prepared)
            return prepared
        except Error as error:
            outcome = error
            raise
        finally:
            process.end_preparing(key, waiters)
            for waiter in waiters:
                waiter.post(outcome)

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
                prepared = fresh[text] = await self._prepare(text, node)
            if self._key is not None and message.parameters_id == prepared.parameters_id != 0:
                continue  # The application may have changed its objects since they were encoded.
            try:
                parts = prepared.markers.encode(values)
            except ValueError as error:
                if text in fresh:
                    raise refusal(str(error)) from None
                return await self._bind(self._pick())  # The table may have changed.
            message.prepared_id, message.parameters_id, message.raw_values = prepared.id, prepared.parameters_id, b"".join(parts)
            if message is self._parts[0][2]:
                self._first, key = prepared, [parts[i] for i in prepared.key]
        self._key = key or self._key or []

    async def _applies_once(self) -> bool:
        for text, _, _ in self._parts:
            if not (self._shared.prepared.get((self._keyspace, text)) or await self._prepare(text, None)).applies_once:
                return False
        return True


class Preparation(Call):
    """Prepares the statement afresh, with the retries of a request. It does not run it."""

    async def prepared(self) -> Prepared:
        self._reads = True
        await self._run_in_turn()
        assert self._first is not None
        return self._first

    async def _attempt(self) -> Page:
        self._first = await self._prepare(self._parts[0][0], None)
        return api.ExecuteResponse(), None
