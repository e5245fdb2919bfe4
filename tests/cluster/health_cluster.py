"""Three real nodes with HTTP ports, and a load that records every request, for the tests of restarts and sick disks."""
import contextlib
import dataclasses
import functools
import http.client
import itertools
import json
import signal
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cassandra import ConsistencyLevel
from cassandra import cluster as driver

sys.path.append(str(Path(__file__).resolve().parents[1] / "doctor"))

from nodes import BIN, PASSWORDS, PATIENCE_SECONDS, ROOT, Cluster, Node, eventually  # noqa: E402
from harness import run_checks  # noqa: E402

__all__ = ["BIN", "PASSWORDS", "PATIENCE_SECONDS", "ROOT", "HealthCluster", "Load", "Node", "eventually", "get", "metric", "run", "stop"]
HTTP_PORT = 9180


def get(node: Node, path: str) -> tuple[int, str]:
    """Returns the HTTP status and the text. The status is 0 if the node does not respond."""
    with contextlib.closing(http.client.HTTPConnection(node.address, HTTP_PORT, timeout=30)) as connection:
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except OSError as error:
            return 0, str(error)


def metric(node: Node, name: str) -> float:
    status, text = get(node, "/metrics")
    assert status == 200, text
    (line,) = (line for line in text.splitlines() if line.startswith(name + " "))
    return float(line.split()[1])


def stop(node: Node) -> None:
    node.process.terminate()
    code = node.process.wait(PATIENCE_SECONDS)
    node.process = None
    assert code == 0, f"{node.address} ended with {code}"


class HealthCluster(Cluster):
    """It has a node for each letter of `racks`, and start() starts them. Clusters with different numbers can run at once."""

    def __init__(self, number: int, racks: str = "aaa", **settings: object) -> None:
        super().__init__(number, "127.0.153")
        for rack in racks:
            self.add(rack=rack, http_port=HTTP_PORT, balance_after=0, memory="512MiB", **settings)

    def on(self, node: Node, *words: object, code: int = 0) -> str:
        """Runs the tool against the node, demands the exit code, and returns all that it has printed."""
        ran = self.run("--host", node.address, *words)
        assert ran.returncode == code, ran
        return ran.stdout + ran.stderr

    def upgrade(self, *words: str) -> dict[str, Any]:
        return json.loads(self.tool("upgrade", *words, "--json"))["upgrade"]

    def stock_session(self) -> driver.Session:
        """The driver knows all nodes, and has its default policies and request timeout. Requests are at QUORUM."""
        profiles = {driver.EXEC_PROFILE_DEFAULT: driver.ExecutionProfile(consistency_level=ConsistencyLevel.QUORUM)}
        cluster = driver.Cluster([node.address for node in self.nodes], execution_profiles=profiles, **self.application.driver_options)
        return self.enter_context(cluster).connect(wait_for_all_pools=True)

    def ends_of_logs(self) -> str:
        return "\n".join(f"{node.address}: {line}" for node in self.nodes if (node.directory / "log").exists()
                         for line in (node.directory / "log").read_text(errors="replace").splitlines()[-12:])


@dataclasses.dataclass(frozen=True)
class Request:
    kind: str
    number: int
    began: float  # by time.monotonic()
    seconds: float
    error: str  # empty after a success


class Load(contextlib.AbstractContextManager):
    """Calls each step in a thread of its own with 0, 1, 2 and so on, until stop(). It retries nothing."""

    def __init__(self, steps: dict[str, Callable[[int], object]], pause_seconds: float) -> None:
        self.requests: list[Request] = []
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._repeat, args=(*step, pause_seconds), daemon=True) for step in steps.items()]
        for thread in self._threads:
            thread.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def is_running(self) -> bool:
        return not self._stopping.is_set()

    def _repeat(self, kind: str, step: Callable[[int], object], pause_seconds: float) -> None:
        for number in itertools.count():
            if self._stopping.wait(pause_seconds):
                return
            began, failure = time.monotonic(), ""
            try:
                step(number)
            except Exception as error:  # noqa: BLE001  The clients' errors have no common base.
                failure = repr(error)
            self.requests.append(Request(kind, number, began, time.monotonic() - began, failure))

    def acknowledged(self, kind: str) -> set[int]:
        return {request.number for request in self.requests if request.kind == kind and not request.error}

    def assert_no_failure(self, since: float = 0) -> None:
        """Checks the requests that began at `since` or later. Each step must have one."""
        requests = [request for request in self.requests if request.began >= since]
        failed = [request for request in requests if request.error]
        assert not failed, f"{len(failed)} of {len(requests)} requests failed: {failed[:5]}"
        assert len({request.kind for request in requests}) == len(self._threads), "a client is stuck"


def run(checks: list[Callable[..., None]], cluster: HealthCluster) -> None:
    """Runs the checks on the cluster up to the first failure, removes the cluster, and ends the program."""
    def with_logs(check: Callable[..., None]) -> Callable[[], None]:
        @functools.wraps(check)
        def checked() -> None:
            try:
                check(cluster)
                assert all(node.process.poll() is None for node in cluster.nodes if node.process), "a node has exited"
            except Exception as error:
                raise AssertionError("the logs end with\n" + cluster.ends_of_logs()) from error
        return checked
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with cluster:
        run_checks([with_logs(check) for check in checks], stop_at_failure=True)
