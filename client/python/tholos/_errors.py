"""The errors of a request."""

import logging
from typing import Any, NamedTuple

from .v1 import tholos_pb2 as api

LOG = logging.getLogger("tholos")
CODE_NAMES = dict(enumerate("""OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
    RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED""".split()))
# A node sends these only for a request that has had no effect.
REFUSALS = {"UNAVAILABLE", "RESOURCE_EXHAUSTED", "INVALID_ARGUMENT", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "UNAUTHENTICATED"}
TRANSIENT = {"UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "INTERNAL", "UNKNOWN"}


class Error(Exception):
    """`code` is the name of a gRPC status code. Unless `maybe_applied` is set, no attempt has had an effect, and none will.

    Like OSError, the constructor returns the subclass that fits its arguments.
    """

    was_sent = True  # unless the client itself has refused the request

    def __new__(cls, code: str = "", message: str = "", maybe_applied: bool = False, detail: Any = None, *_: Any, **__: Any) -> Error:
        return super().__new__(class_of(code, detail) if cls is Error else cls)

    def __init__(self, code: str, message: str, maybe_applied: bool = False, detail: api.ErrorDetail | None = None) -> None:
        super().__init__(code, message)
        self.code, self.message, self.maybe_applied, self.detail = code, message, maybe_applied, detail

    def __str__(self) -> str:
        outcome = " (the request may have been applied)" if self.maybe_applied else "" if self.was_sent else " (nothing was sent)"
        return f"{self.code}: {self.message}{outcome}"


class UnavailableError(Error):
    """Too few replicas are alive, no node can be reached, or the connection broke."""


class RequestTimeoutError(Error):
    """Too few replicas have responded in time."""


class ReplicaFailureError(Error):
    """Too many replicas have failed."""


class OverloadedError(Error):
    """The nodes or the client have too much to do."""


class InvalidRequestError(Error):
    """The statement or one of its values is wrong."""


class CqlSyntaxError(InvalidRequestError):
    """The text is no CQL statement."""


class AlreadyExistsError(Error):
    """A keyspace, table or type of that name exists."""


class AuthenticationError(Error):
    """The login is wrong, or has ended."""


class PermissionDeniedError(Error):
    """The role may not do this."""


class CursorExpiredError(Error):
    """The change logs no longer cover the cursor of a watch."""


class AppliedError(Error):
    """An earlier attempt has applied the transaction, and only its result is lost. Do not run it again."""

    def __str__(self) -> str:
        return self.message


class FailedRow(NamedTuple):
    number: int  # among the rows, from 0
    values: Any
    error: Error


class FailedRowsError(Error):
    """Of the first `tried` rows of execute_many, all but `failures` were written. No later row was sent."""

    failures: list[FailedRow]
    tried: int

    def __str__(self) -> str:
        errors = [each.error for each in self.failures]
        unknown = sum(each.maybe_applied for each in errors)
        outcome = (f"{unknown} of the failed rows may have been applied" if unknown else
                   "the failed rows had no effect" if any(each.was_sent for each in errors) else "nothing was sent for the failed rows")
        return f"{self.code}: {self.message} ({outcome}{'; the others were written' * (len(errors) < self.tried)})"


CLASSES: dict[str, type[Error]] = {
    "UNAVAILABLE": UnavailableError, "DEADLINE_EXCEEDED": RequestTimeoutError, "ABORTED": ReplicaFailureError,
    "RESOURCE_EXHAUSTED": OverloadedError, "INVALID_ARGUMENT": InvalidRequestError, "ALREADY_EXISTS": AlreadyExistsError,
    "UNAUTHENTICATED": AuthenticationError, "PERMISSION_DENIED": PermissionDeniedError, "OUT_OF_RANGE": CursorExpiredError}


def class_of(code: str, detail: api.ErrorDetail | None) -> type[Error]:
    if detail is not None and detail.cause == api.ErrorDetail.APPLIED:
        return AppliedError
    if detail is not None and detail.kind == api.ErrorDetail.SYNTAX:
        return CqlSyntaxError
    return CLASSES.get(code, Error)


def refusal(message: str) -> Error:
    """The client's own, of a request that it has not sent."""
    error = Error("INVALID_ARGUMENT", message, False, api.ErrorDetail())
    error.was_sent = False
    return error


def error_of_answer(error: api.Error) -> Error:
    code = CODE_NAMES.get(error.code, "UNKNOWN")
    return Error(code, error.message, code not in REFUSALS, error.detail)


def cause_of(error: Error) -> int:
    return error.detail.cause if error.detail is not None else api.ErrorDetail.CAUSE_UNSPECIFIED
