"""Servers of the native protocol that benchmarks compare, and the figures that `tholos bench` prints for them."""
import contextlib
import math
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import BIN, Cluster, Network, Node, eventually, run_tool
from harness.programs import output_of
from harness.real_cassandra import JMX_PORT, SCRIPTS, has_ended

# The cells of one result by the titles of their columns, as printed: {"op/s": "12,000", "p99": "1.2 ms", ...}.
Figures = dict[str, str]


def bench(*words, **options) -> dict[str, Figures]:
    """Runs `tholos bench`, and returns the figures of each kind. It reads the table, as --json has no p90 or p99.9."""
    ran = run_tool("bench", *words, timeout=None, **options)
    _, *lines = (re.split(r"\s{2,}", line.strip()) for line in output_of(ran).splitlines())
    sys.stderr.write(ran.stderr)
    return {cells[0]: dict(zip(titles, cells, strict=True)) for titles, cells in zip(lines[::2], lines[1::2], strict=True)}


def count(cell: str) -> int:
    return int(cell.replace(",", ""))


def cpu_seconds(*pids: int) -> float:
    """Of all threads, including those that have ended. The argument of clock_gettime is Linux's clock of a process."""
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


def cores_used(pids: list[int], seconds: float) -> float:
    before = cpu_seconds(*pids)
    time.sleep(seconds)
    return (cpu_seconds(*pids) - before) / seconds


def settle(pids: list[int], seconds: float, cores_max: float = 0.1, seconds_max: float = math.inf) -> None:
    """Returns when the processes have used at most so many cores for `seconds`, so that compactions have ended."""
    eventually(lambda: cores_used(pids, seconds) <= cores_max, seconds=seconds_max, every=0, required=False)


def pids_of(cluster: Cluster) -> list[int]:
    return [node.process.pid for node in cluster.nodes]


def await_port(host: str, port: int) -> None:
    eventually(lambda: socket.create_connection((host, port), 1), seconds=60, despite=OSError).close()


@dataclass
class Server:
    host: str
    pid: int
    port: int = 9042

    @classmethod
    def of(cls, node: Node) -> Server:
        await_port(node.address, cls.port)
        return cls(node.address, node.process.pid)

    def measure(self, kind: str, *flags, **options) -> Figures:
        """Sends requests to this server alone, with replication factor 1."""
        return bench("--protocol", "cql", "--native", f"{self.host}:{self.port}", "--server-pid", self.pid,
                     "--replication-factor", 1, "--consistency", "one", *flags, kind, **options)[kind]

    def cpu_us(self, kind: str, *flags, **options) -> float:
        """The server's CPU time for one request."""
        return float(self.measure(kind, *flags, **options)["server us/op"])


@contextlib.contextmanager
def tholos_cluster(nodes: int, programs: Path = BIN, tools: Path = BIN, **settings) -> Iterator[Cluster]:
    """All nodes are seeds, and run the tholosd of `programs`. The cluster's tool is that of `tools`."""
    with Cluster(**settings) as cluster:
        cluster.programs = tools
        for node in [cluster.add() for _ in range(nodes)]:
            node.program = programs / "tholosd"
            node.configure(seeds=",".join(cluster.addresses))
        cluster.start()
        yield cluster


@contextlib.contextmanager
def floor(syncs: bool = False) -> Iterator[Server]:
    """Runs node/native/floor_server.cc with one shard. It listens only on 127.0.0.1, so it gets a free port there."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        host, port = probe.getsockname()
    with (tempfile.TemporaryDirectory() as directory,
          subprocess.Popen([BIN / "native_floor", str(port), "1", *([f"{directory}/log"] if syncs else [])]) as process):
        try:
            await_port(host, port)
            yield Server(host, process.pid, port)
        finally:
            process.kill()


@contextlib.contextmanager
def cassandra(network: Network, address: str, directory: Path, *flags, jmx: bool = False) -> Iterator[Server]:
    """`flags` are those of tests/cassandra/start. `nodetool` needs `jmx`."""
    command = [SCRIPTS / "start", address, directory, *flags, *(["--jmx", f"{address}:{JMX_PORT}"] if jmx else [])]
    pid = int(subprocess.check_output(command, pass_fds=[network.lock.fileno()]))
    try:
        yield Server(address, pid)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: has_ended(pid))


@contextlib.contextmanager
def cassandra_cluster(nodes: int, *flags) -> Iterator[list[Server]]:
    """The nodes start one after another, and `nodetool` can reach them."""
    with Network() as network, tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        hosts = [network.new_address() for _ in range(nodes)]
        yield [stack.enter_context(cassandra(network, host, Path(directory, host), "--seeds", hosts[0], *flags, jmx=True))
               for host in hosts]


def nodetool(host: str, *words: str) -> str:
    return subprocess.check_output([SCRIPTS / "nodetool", f"{host}:{JMX_PORT}", *words], text=True)
