"""Real nodes and a gRPC client, for the tests of Watch. THOLOS_BIN names the programs' directory (build/bin)."""
import contextlib
import importlib
import json
import os
import queue
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests"))

from backup import harness as backup  # noqa: E402

sys.path.pop()  # Otherwise tests/grpc would pass for the module grpc.

BIN, run_checks, tool = backup.BIN, backup.run_checks, backup.tool
PREFIX = "127.0.92"
PATIENCE_SECONDS = 30  # Only a check that fails waits this long.
REPLICATION = "replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"


def load_api():
    """Returns the module grpc and the messages of tholos.proto."""
    with tempfile.TemporaryDirectory() as generated:
        subprocess.run(["protoc", "-I", ROOT / "proto/tholos/v1", f"--python_out={generated}", "tholos.proto"],
                       check=True)
        sys.path.append(generated)
        modules = importlib.import_module("grpc"), importlib.import_module("tholos_pb2")
        sys.path.remove(generated)
    return modules


# The children only exec, and gRPC's fork handlers would wait for open streams.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
grpc, api = load_api()


def wait_for(what, condition):
    backup.wait_for(what, condition, PATIENCE_SECONDS)


class Cluster(backup.Cluster):
    def stop(self, number):
        self.nodes[number].terminate()
        code = self.nodes[number].wait(PATIENCE_SECONDS)
        del self.nodes[number]
        assert code == 0, f"node {number} ended with {code}:\n{self.end_of_log(number)}"

    def start_stopped(self):
        """Starts the nodes that were stopped or killed, and returns when each node sees all others."""
        numbers = range(1, self.size + 1)
        for number in set(numbers) - set(self.nodes):
            self.start(number)
        for number in numbers:
            tool("--host", self.address(number), "status", "--wait-up", str(self.size), "--timeout", "120")

    def restart(self):
        for number in list(self.nodes):
            self.stop(number)
        self.start_stopped()

    def end_of_log(self, number):
        return (self.directory / f"{number}.log").read_text(errors="replace")[-3000:]

    def assert_no_crash(self):
        for number, node in self.nodes.items():
            assert node.poll() is None, f"node {number} ended with {node.returncode}:\n{self.end_of_log(number)}"

    def open_watches(self, number):
        lines = tool("--host", self.address(number), "metrics").splitlines()
        return sum(int(float(line.split()[-1])) for line in lines if line.startswith("tholos_watch_streams"))

    def bench(self, *words):
        """Returns the figures of one workload of `tholos bench`."""
        figures = json.loads(self.tool("bench", "--json", *map(str, words)).splitlines()[-1])
        assert figures["errors"] == 0, figures
        return figures


@contextlib.contextmanager
def new_cluster(size, *flags, env=None, release=None):
    """The nodes of an earlier release have addresses of their own."""
    prefix, programs = PREFIX, BIN
    if release:
        prefix, programs = "127.1.92", Path(subprocess.check_output([ROOT / "tests/cluster/released-build", release], text=True).strip())
    with tempfile.TemporaryDirectory() as work, Cluster(Path(work) / "nodes", prefix, size, *flags, env=env, programs=programs) as nodes:
        nodes.start_stopped()
        yield nodes


class Client(contextlib.AbstractContextManager):
    """One connection to one node. Every stream has a deadline, so that a missing event fails instead of hanging."""

    def __init__(self, address, stream_seconds=PATIENCE_SECONDS):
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
        return self._execute(api.ExecuteRequest(query=query), timeout=PATIENCE_SECONDS)

    def query(self, query, **fields):
        call = self.channel.unary_stream("/tholos.v1.Tholos/Query", api.ExecuteRequest.SerializeToString, api.ExecuteResponse.FromString)
        return call(api.ExecuteRequest(query=query, **fields), timeout=self.stream_seconds)

    def prepare(self, query):
        """Returns a function that runs the statement with Values or ints."""
        prepared = self._prepare(api.PrepareRequest(query=query), timeout=PATIENCE_SECONDS).id
        return lambda *values, **fields: self._execute(
            api.ExecuteRequest(prepared_id=prepared, **fields,
                               values=[api.Value(int=value) if isinstance(value, int) else value for value in values]),
            timeout=PATIENCE_SECONDS)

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
