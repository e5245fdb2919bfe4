"""A client of the gRPC API that uses only the generated stubs."""
import contextlib
import os
import queue

from tholos.v1 import tholos_pb2 as api

# The children only exec, and gRPC's fork handlers would wait for open streams. gRPC reads this when it is imported.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

import grpc  # noqa: E402

DEADLINE_SECONDS = 30


class Client(contextlib.AbstractContextManager):
    """One connection to one node. Every stream has a deadline, so that a missing event fails instead of hanging."""

    def __init__(self, address, stream_seconds=DEADLINE_SECONDS):
        # Without the probe the flow control window does not grow, so an unread stream soon blocks its sender.
        self.channel = grpc.insecure_channel(f"{address}:9043", [
            ("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1), ("grpc.http2.bdp_probe", 0)])
        self.stream_seconds = stream_seconds
        self._prepare = self._method("Prepare", self.channel.unary_unary)
        self._execute = self._method("Execute", self.channel.unary_unary)
        self._watch = self._method("Watch", self.channel.unary_stream)
        self._watch_many = self._method("WatchMany", self.channel.stream_stream)

    def __exit__(self, *_):
        self.channel.close()

    @staticmethod
    def _method(name, kind):
        return kind(f"/tholos.v1.Tholos/{name}", getattr(api, f"{name}Request").SerializeToString,
                    getattr(api, f"{name}Response").FromString)

    def execute(self, query):
        return self._execute(api.ExecuteRequest(query=query), timeout=DEADLINE_SECONDS)

    def query(self, query, **fields):
        call = self.channel.unary_stream("/tholos.v1.Tholos/Query", api.ExecuteRequest.SerializeToString, api.ExecuteResponse.FromString)
        return call(api.ExecuteRequest(query=query, **fields), timeout=self.stream_seconds)

    def prepare(self, query):
        """Returns a function that runs the statement with Values or ints."""
        prepared = self._prepare(api.PrepareRequest(query=query), timeout=DEADLINE_SECONDS).id
        return lambda *values, **fields: self._execute(
            api.ExecuteRequest(prepared_id=prepared, **fields,
                               values=[api.Value(int=value) if isinstance(value, int) else value for value in values]),
            timeout=DEADLINE_SECONDS)

    def watch(self, query, **fields):
        return self._watch(api.WatchRequest(query=query, **fields), timeout=self.stream_seconds)

    def watch_many(self):
        """Returns a function that sends a request, or closes the client's side for None, and the responses."""
        requests = queue.SimpleQueue()
        responses = self._watch_many(iter(requests.get, None), timeout=self.stream_seconds)
        responses.add_callback(lambda: requests.put(None))
        return requests.put, responses


def start_request(watch_id, query, **fields):
    return api.WatchManyRequest(id=watch_id, start=api.WatchRequest(query=query, **fields))


def ints_of(change):
    return [value.int for value in change.row.values]


def await_row(stream, row):
    """Reads a stream of Watch up to the change that has these values of the type int."""
    assert any(ints_of(change) == row for response in stream for change in response.changes), f"no change has {row}"
