"""A gRPC client that follows the rules for errors in tholos.proto; see clients.py."""
import functools
import sys
import threading

from harness.grpc_api import DEADLINE_SECONDS, Client, api, grpc

Code = grpc.StatusCode
REFUSALS = (Code.UNAVAILABLE, Code.RESOURCE_EXHAUSTED, Code.INVALID_ARGUMENT, Code.NOT_FOUND)
output_lock = threading.Lock()


def is_refusal(error):
    """An error without a detail comes from gRPC itself, and proves nothing."""
    return error.code() in REFUSALS and "grpc-status-details-bin" in dict(error.trailing_metadata() or ())


class Connection(Client):
    prepared = {}  # All connections share the ids, as in a driver.

    def prepare_statement(self, query):
        self.prepared[query] = self._prepare(api.PrepareRequest(query=query), timeout=DEADLINE_SECONDS)

    def execute_prepared(self, query, values):
        def attempt():
            statement = self.prepared[query]
            return self._execute(api.ExecuteRequest(prepared_id=statement.id, result_id=statement.result_id,
                                                    values=values), timeout=DEADLINE_SECONDS)
        try:
            return attempt()
        except grpc.RpcError as error:
            if error.code() != Code.NOT_FOUND:
                raise
        self.prepare_statement(query)
        return attempt()


def execute(connection, number, query, values):
    try:
        rows = connection.execute_prepared(query, [api.Value(int=int(value)) for value in values]).rows.rows
        outcome, detail = "false" if rows and not rows[0].values[0].boolean else "success", ""
    except grpc.RpcError as error:
        outcome, detail = "refused" if is_refusal(error) else "unknown", f"{error.code().name} {error.details()!r}"
    with output_lock:
        print(number, outcome, detail, flush=True)


def main():
    address, *queries = sys.argv[1:]
    connection_to = functools.cache(Connection)
    for query in queries:
        connection_to(address).prepare_statement(query)
    print("ready", flush=True)
    for line in sys.stdin:
        number, node, index, *values = line.split()
        threading.Thread(target=execute, args=(connection_to(node), number, queries[int(index)], values)).start()


if __name__ == "__main__":
    main()
