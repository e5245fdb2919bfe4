"""One write for each of many rows, some at a time."""

import copy
import datetime as dt
import math
import uuid
from collections.abc import Callable, Iterable, Mapping
from decimal import Decimal
from typing import Any

from ._calls import Call, Options, Values
from ._errors import Error, FailedRow, FailedRowsError
from ._prepared import WRITES, first_word
from ._shared import Shared
from ._waiting import Together, Waiting

FAILURES_MAX = 100  # After so many, no further row is sent.
IMMUTABLE = frozenset({type(None), bool, int, float, str, bytes, dt.date, dt.datetime, Decimal, uuid.UUID})


def snapshot(value: Any) -> Any:
    """A generator may reuse its list or its buffers, and a row is encoded only when its turn has come."""
    if type(value) in IMMUTABLE or isinstance(value, str):
        return value
    if type(value) in (list, tuple):
        return type(value)(map(snapshot, value))
    if isinstance(value, Mapping):
        return {key: snapshot(each) for key, each in value.items()}
    return bytes(value) if isinstance(value, memoryview) else copy.deepcopy(value)


class Many:
    """Its workers run on one thread. The first row goes alone, so that the others find their statement prepared."""

    def __init__(self, shared: Shared, waiting: Waiting, statement: str, rows: Iterable[Values], concurrency: int, options: Options,
                 make_call: Callable[[Shared, Waiting, str, Values, Options], Call] = Call) -> None:
        if not isinstance(statement, str) or first_word(statement) not in WRITES:
            raise ValueError("execute_many takes the text of an INSERT, UPDATE, DELETE, batch or transaction")
        if concurrency < 1:
            raise ValueError("the concurrency must be at least 1")
        if options.get("request_id") is not None:
            raise ValueError("the rows cannot share a request id, because only one of them would be written")
        self._shared, self._waiting, self._statement, self._options = shared, waiting, statement, options
        # The source may make requests too, so it must find a free turn.
        self.workers = min(concurrency, shared.process().turns.count)
        self._rows, self._tried, self._make_call = iter(rows), 0, make_call
        self._may_block = not isinstance(rows, list | tuple)
        self._failures: list[FailedRow] = []
        self._broken: Exception | None = None

    async def work(self, rows_max: float = math.inf) -> None:
        while len(self._failures) < FAILURES_MAX and self._broken is None and self._tried < rows_max:
            if self._may_block:
                self._waiting.flush_now()  # The timeouts of earlier rows are running.
            try:
                values = snapshot(next(self._rows)) if self._may_block else next(self._rows)
                call = self._make_call(self._shared, self._waiting, self._statement, values, self._options)
            except StopIteration:
                return
            except Exception as error:
                self._broken = error
                return
            number, self._tried = self._tried, self._tried + 1
            try:
                response, columns = await call.run()
                if columns is not None and columns.names[:1] == ("[applied]",) and not columns.decode(response.rows.raw_rows)[0][0]:
                    raise Error("FAILED_PRECONDITION", "the condition does not hold")
            except Error as error:
                self._failures.append(FailedRow(number, values, error))

    def run_together(self, together: Together) -> int:
        """For a blocking client. `together` is the waiting that the constructor got."""
        together.run(self.work(rows_max=1) for _ in range(1))
        together.run(self.work() for _ in range(self.workers))
        return self.result()

    def result(self) -> int:
        """After all workers have ended."""
        failures = sorted(self._failures, key=lambda each: each.number)
        if self._broken is not None:
            self._broken.add_note(f"{self._tried} rows were sent before this, of which these failed: {[each.number for each in failures]}")
            raise self._broken
        if not failures:
            return self._tried
        first = failures[0]
        stopped = ", and no later one was sent" if len(failures) >= FAILURES_MAX else ""
        error = FailedRowsError(first.error.code, f"{len(failures)} of {self._tried} rows failed{stopped}. Row {first.number}: {first.error.message}",
                                len(failures) < self._tried or any(each.error.maybe_applied for each in failures), first.error.detail)
        error.failures, error.tried = failures, self._tried
        raise error
