"""A stock gRPC channel with every method of the API, whose requests are dictionaries."""
import contextlib
import functools
import queue

from harness.grpc_api import DEADLINE_SECONDS, api, grpc


class Stub(contextlib.AbstractContextManager):
    """One connection to `target`, a node or a name as gRPC takes it. Calls have `metadata` and a deadline, unless they bring their own."""

    def __init__(self, target, options=(), metadata=(), tls=None):
        target = target if isinstance(target, str) else f"{target.address}:9043"
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1), *options]
        self.channel = grpc.secure_channel(target, tls, options) if tls else grpc.insecure_channel(target, options)
        self._defaults = {"timeout": DEADLINE_SECONDS, "metadata": tuple(metadata)}
        for method in api.DESCRIPTOR.services_by_name["Tholos"].methods:
            setattr(self, method.name, self._typed(method))

    def __exit__(self, *_):
        self.channel.close()

    def _typed(self, method):
        request, response = getattr(api, method.input_type.name), getattr(api, method.output_type.name)
        kind = "_".join("stream" if streams else "unary" for streams in (method.client_streaming, method.server_streaming))
        return self.method(f"/tholos.v1.Tholos/{method.name}", kind, lambda fields: request(**fields).SerializeToString(),
                           response.FromString)

    def method(self, path, kind="unary_unary", *codecs):
        """Returns a function that begins a call, and returns its future or its stream. Without `codecs`, messages are bytes."""
        call = getattr(self.channel, kind)(path, *codecs)
        return functools.partial(call.future if kind.endswith("unary") else call, **self._defaults)

    def rows(self, query, *values, **options):
        return rows_of(self.Execute(dict(query=query, values=values), **options).result())

    def open_session(self, **options):
        """Returns a function that sends a request, or closes the client's side for None, and the responses."""
        requests = queue.SimpleQueue()
        responses = self.Session(iter(requests.get, None), **options)
        responses.add_callback(lambda: requests.put(None))
        return requests.put, responses

    def in_session(self, *calls, **options):
        """Sends the calls in one message of a new Session, and returns their answers in the same order."""
        responses = self.Session(iter([dict(calls=[dict(call, id=number) for number, call in enumerate(calls)])]), **options)
        return sorted((answer for response in responses for answer in response.answers), key=lambda answer: answer.id)


def rows_of(response):
    """Lists of the values' contents, with None for null."""
    return [[next((content for _, content in value.ListFields()), None) for value in row.values] for row in response.rows.rows]
