"""One connection to a node, with a stream of the call Session.

In grpcio, a message of a stream and its response pass through three Python threads beside the caller's. That is cheap only if
several calls share the message. A call that is alone therefore uses the unary Execute on the same connection.
"""

from __future__ import annotations

import itertools
import queue
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from typing import Any

import grpc

from ._errors import Error, error_in_trailer, error_of_call
from .v1 import tholos_pb2 as api

MESSAGE_BYTES = 256 << 10
Outcome = api.SessionAnswer | Error
Executed = api.ExecuteResponse | Error
CALL_IDS = itertools.count(1)
UNARY_ID = 0


class Session:
    """Thread-safe. It sends nothing until the node has answered the stream, so a failure to connect is known to have no effect."""

    def __init__(self, address: str, channel: Any, metadata: Any, on_end: Callable[[], None]) -> None:
        self.heard_at = time.monotonic()
        self.expects = False  # A call has been waiting since `heard_at`, or was given up since.
        self.ended: Error | None = None
        self.waiting: dict[int, Callable[[Outcome], None] | None] = {}
        self.watches: weakref.WeakSet[Any] = weakref.WeakSet()
        self._address, self._channel, self._metadata, self._on_end = address, channel, metadata, on_end
        self._unsent: dict[int, bytes] = {}
        self._lock = threading.Lock()
        self._connected = False
        self._execute = channel.unary_unary("/tholos.v1.Tholos/Execute", None, api.ExecuteResponse.FromString)
        self._unary_works = True
        self._overlapped = False  # The last call of the stream began while another was waiting.
        self._wake: queue.SimpleQueue[None] = queue.SimpleQueue()
        threading.Thread(target=self._receive, name="tholos-session", daemon=True).start()

    def submit(self, call_id: int, request: bytes, done: Callable[[Outcome], None]) -> None:
        """`request` is a SessionRequest with one call. It is sent at the latest after `flush`."""
        with self._lock:
            if self.ended is None:
                if not self.expects:
                    self.expects, self.heard_at = True, time.monotonic()
                self._overlapped = bool(self.waiting)
                self.waiting[call_id] = done
                self._unsent[call_id] = request
                return
        done(Error("UNAVAILABLE", self.ended.message))

    def flush(self) -> None:
        if self._wake.empty():
            self._wake.put(None)

    def prefers_unary(self) -> bool:
        return not self._overlapped and self._connected and self._unary_works

    def reserve_unary(self) -> bool:
        """Returns whether no other call is waiting. If so, the caller must go on with `execute` or `start_execute`."""
        with self._lock:
            if self.expects or self.ended:
                return False
            self.expects, self.heard_at, self.waiting[UNARY_ID] = True, time.monotonic(), None
            return True

    def execute(self, request: bytes, seconds: float) -> Executed:
        return self._finish_execute(self._execute, request, seconds, self._metadata)

    def start_execute(self, request: bytes, seconds: float, done: Callable[[Executed], None]) -> None:
        try:
            call = self._execute.future(request, seconds, self._metadata)
        except ValueError as error:  # The session has ended.
            done(error_of_call(self._address, error))
        else:
            call.add_done_callback(lambda ended: done(self._finish_execute(ended.result)))

    def watch(self, request: api.WatchRequest) -> Any:
        """Starts a call of Watch on the session's connection, so that it ends with the session."""
        try:
            method = self._channel.unary_stream("/tholos.v1.Tholos/Watch", api.WatchRequest.SerializeToString, api.WatchResponse.FromString)
            responses = method(request, metadata=self._metadata)
        except ValueError as error:
            raise error_of_call(self._address, error) from None
        self.watches.add(responses)
        return responses

    def abandon(self, call_id: int) -> Error:
        with self._lock:
            self.waiting.pop(call_id, None)
            return Error("DEADLINE_EXCEEDED", f"{self._address}: no response in time", self._unsent.pop(call_id, None) is None)

    def end(self, why: Error) -> None:
        with self._lock:
            if self.ended is not None:
                return
            self._on_end()
            self.ended, waiting, unsent, self.waiting, self._unsent = why, self.waiting, self._unsent, {}, {}
        self._wake.put(None)
        for call_id, done in waiting.items():
            if done is not None:
                done(Error("UNAVAILABLE", why.message, call_id not in unsent))
        self._channel.close()  # This also ends a unary call.

    def _finish_execute(self, result: Callable[..., api.ExecuteResponse], *arguments: Any) -> Executed:
        answer: Executed | None = None
        try:
            answer = result(*arguments)
        except grpc.RpcError as error:
            answer = error_in_trailer(error)
            if answer is None or answer.code == "UNAUTHENTICATED":
                return self._unary_failure(error_of_call(self._address, error))
        except ValueError as error:
            return error_of_call(self._address, error)
        finally:
            with self._lock:
                self.waiting.pop(UNARY_ID, None)
                if answer is not None:
                    self.expects, self.heard_at = bool(self.waiting), time.monotonic()
        return answer

    def _unary_failure(self, error: Error) -> Error:
        if error.code == "DEADLINE_EXCEEDED":
            return Error(error.code, f"{self._address}: no response in time", True)
        # The stream may still work: it outlives a GOAWAY and a change of the password.
        self._unary_works = False
        return Error("UNAVAILABLE", (self.ended or error).message, error.code != "UNAUTHENTICATED")

    def _requests(self) -> Iterator[bytes]:
        while self.ended is None:
            parts, size = [], 0
            with self._lock:
                for call_id in list(self._unsent) if self._connected else ():
                    parts.append(self._unsent.pop(call_id))
                    if (size := size + len(parts[-1])) >= MESSAGE_BYTES:
                        break
            if parts:
                yield b"".join(parts)  # Concatenated messages merge their calls.
            else:
                self._wake.get()

    def _receive(self) -> None:
        why = Error("UNAVAILABLE", f"{self._address}: the node has ended the stream")
        try:
            method = self._channel.stream_stream("/tholos.v1.Tholos/Session", None, api.SessionResponse.FromString)
            responses = method(self._requests(), metadata=self._metadata)
            self._connected = any(key == "tholos-shard" for key, _ in responses.initial_metadata() or ())
            self._wake.put(None)
            for response in responses:
                with self._lock:
                    self.heard_at = time.monotonic()
                    answered = [(self.waiting.pop(answer.id, None), answer) for answer in response.answers]
                    self.expects = bool(self.waiting)
                for done, answer in answered:
                    if done is not None:
                        done(answer)
        except (grpc.RpcError, ValueError) as error:
            why = error_of_call(self._address, error)
        finally:
            self.end(why)
