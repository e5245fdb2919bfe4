"""The error of a request."""

from __future__ import annotations

from typing import Any

import grpc

from .v1 import tholos_pb2 as api

CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}
# A node sends these only for a request that has had no effect.
REFUSALS = {"UNAVAILABLE", "RESOURCE_EXHAUSTED", "INVALID_ARGUMENT", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "UNAUTHENTICATED"}
TRANSIENT = {"UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "INTERNAL", "UNKNOWN"}


class Error(Exception):
    """`code` is the name of a gRPC status code. Unless `maybe_applied` is set, no attempt has had an effect, and none will."""

    def __init__(self, code: str, message: str, maybe_applied: bool = False, detail: api.ErrorDetail | None = None) -> None:
        super().__init__(code, message)
        self.code, self.message, self.maybe_applied, self.detail = code, message, maybe_applied, detail

    def __str__(self) -> str:
        return f"{self.code}: {self.message}" + (" (the request may have been applied)" if self.maybe_applied else "")


def error_of_answer(error: api.Error) -> Error:
    code = CODE_NAMES.get(error.code, "UNKNOWN")
    return Error(code, error.message, code not in REFUSALS, error.detail)


def error_in_trailer(error: Any) -> Error | None:
    """Returns the node's own error from a grpc.RpcError, or None if gRPC itself may have failed the call."""
    status = api.RpcStatus.FromString(dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b""))
    answer = api.Error(code=status.code, message=status.message)
    return error_of_answer(answer) if any(each.Unpack(answer.detail) for each in status.details) else None


def error_of_call(address: str, error: Any) -> Error:
    """`error` is a grpc.RpcError, or the ValueError of a closed channel."""
    if isinstance(error, ValueError):
        return Error("UNAVAILABLE", f"{address}: {error}")
    return Error(error.code().name, f"{address}: {error.details()}")
