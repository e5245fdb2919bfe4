"""The nodes and the measurements of tests/bench/neighbours, which explains them, and of neighbours_test.py."""

import asyncio
import base64
import collections
import contextlib
import dataclasses
import errno
import logging
import math
import mmap
import multiprocessing
import os
import random
import re
import time
from collections.abc import AsyncIterator, Iterator, MutableSequence, Sequence
from pathlib import Path

import harness
from bench import neighbour_loads as loads
from bench.raw_clients import Login, Pool
from harness import PASSWORD, PASSWORDS, Node, eventually

LOAD_NAMES = ["shares", *loads.LOADS]  # The build of a view can outlast its load, so that is the last one.
LOAD_NAMES_WITHOUT_LOGINS = ["idle", *loads.SCANS]
MEDIAN_MS_MAX, P99_MS_MAX, RATIO_TOLERANCE = 2, 10, 0.2
PATIENCE_SECONDS = 12  # This exceeds the node's request timeout.
METRICS_SECONDS = 1.1  # A node updates the metrics of its shards once a second.
DONE, FAILED, STARTED = range(3)
SYNCS_PER_SECOND, SYNC_BYTES, SYNC_BLOCKS = 20, 4096, 256
BUSY = 'tholos_shard_busy_microseconds_total{{role="{}"}}'


@dataclasses.dataclass
class Options:
    binaries: Path = harness.BIN
    seconds: int = 10
    nodes: int = 1
    grpc: bool = False
    no_logins: bool = False
    shards: int = 1
    memory: str = "256MiB"
    settings: Sequence[str] = ()  # Each is NAME=VALUE.


class Cluster(harness.Cluster):
    def __init__(self, options: Options) -> None:
        logins = {} if options.no_logins else {"authorizer": "roles", **PASSWORDS}
        others = dict(each.split("=", 1) for each in options.settings)
        super().__init__(**{"shards": options.shards, "memory": options.memory, **logins, **others})
        self.options, self.programs = options, options.binaries

    def login(self, role: str) -> Login:
        return Login(self.addresses[0], None if self.options.no_logins else role, self.options.grpc)

    def cpu_seconds(self) -> float:
        """This is the coordinator's."""
        return self.nodes[0].cpu_seconds()

    def metrics(self, *names: str, nodes: Sequence[Node] | None = None) -> list[int]:
        """Returns the sums over the nodes, by default over all."""
        login = {"Authorization": "Basic " + base64.b64encode(f"tholos:{PASSWORD}".encode()).decode()}
        pages = [node.http("/console/metrics", headers=login) for node in (self.nodes if nodes is None else nodes)]
        assert all(status == 200 for status, _ in pages), pages
        text = "".join(page for _, page in pages)
        return [sum(map(int, re.findall(rf"^{re.escape(name)} (\d+)", text, re.M))) for name in names]

    async def settle(self) -> float:
        """Waits up to 15 s for idle nodes and current metrics, and returns the CPU seconds that the nodes use meanwhile."""
        used = [sum(map(Node.cpu_seconds, self.nodes))]
        for _ in range(14):
            await asyncio.sleep(METRICS_SECONDS)
            used.append(sum(map(Node.cpu_seconds, self.nodes)))
            if used[-1] - used[-2] < 0.06 * len(self.nodes):
                break
        return used[-1] - used[0]

    def print_stalls(self) -> None:
        for node in self.nodes:
            for line in re.findall(r"^.*\bstall\b.*", node.log(), re.M):
                print(f"{node}: {line}")


def run_heavy_client(login: Login, name: str, counts: MutableSequence[int]) -> None:
    load = (loads.LOADS | loads.SHARED_LOADS)[name]

    async def repeat(pool: Pool) -> None:
        while True:
            try:
                await load.request(await pool.get())
                counts[DONE] += 1
            except OSError:
                counts[FAILED] += 1
                await asyncio.sleep(0.1)

    async def repeat_all() -> None:
        await asyncio.gather(*map(repeat, [Pool(login) for _ in range(load.connections)] * load.in_flight))

    logging.disable()  # Otherwise asyncio reports each write to a closed connection.
    counts[STARTED] = 1
    asyncio.run(repeat_all())


@contextlib.asynccontextmanager
async def heavy_client(login: Login, name: str) -> AsyncIterator[MutableSequence[int]]:
    """Runs a load in another process, and kills that at the end."""
    context = multiprocessing.get_context("spawn")  # gRPC does not survive a fork.
    counts = context.RawArray("q", 3)
    process = context.Process(target=run_heavy_client, args=(login, name, counts), daemon=True)
    process.start()
    try:
        await asyncio.to_thread(eventually, lambda: counts[STARTED] or not process.is_alive(), every=0.05)
        await asyncio.sleep(0.8)
        yield counts
        assert not process.exitcode, "the heavy client has crashed"
    finally:
        process.kill()
        process.join()


def median_and_p99(waits: list[float]) -> tuple[float, float]:
    waits = sorted(waits)
    return waits[len(waits) // 2], waits[len(waits) * 99 // 100]


async def run_probe(cluster: Cluster, kind: str, pool: Pool, errors: collections.Counter[str]) -> tuple[float, float]:
    """Returns the median and the p99 in ms."""
    probe, sent = loads.PROBES[kind], []
    requests = loads.requests_to_connect(cluster.login("light")) if kind == "connect" else 1

    async def timed() -> float:
        before = cluster.cpu_seconds()
        try:
            async with asyncio.timeout(PATIENCE_SECONDS):
                await probe.request(await pool.get())
        except OSError as error:
            errors[f"{kind}: {str(error) or 'no response'}"] += 1
        return 1000 * (cluster.cpu_seconds() - before) / requests

    for _ in range(probe.per_second * cluster.options.seconds):
        # At fixed intervals the probes would coincide, and each would measure the work of the others.
        phase = random.random()
        await asyncio.sleep(phase / probe.per_second)
        sent.append(asyncio.create_task(timed()))
        await asyncio.sleep((1 - phase) / probe.per_second)
    return median_and_p99(await asyncio.gather(*sent))


@contextlib.contextmanager
def sync_file(path: Path) -> Iterator[int | None]:
    """Yields the descriptor of a written file, or None if the file system has no direct I/O."""
    path.write_bytes(random.randbytes(SYNC_BLOCKS * SYNC_BYTES))
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        yield None
        return
    try:
        os.fsync(descriptor)
        yield descriptor
    finally:
        os.close(descriptor)


def run_syncs(cluster: Cluster, descriptor: int | None) -> tuple[float, float]:
    """Returns the median and the p99 in ms. A slow disk gets fewer writes, so that it does not prolong the load."""
    if descriptor is None:
        return math.nan, math.nan
    waits: list[float] = []
    with mmap.mmap(-1, SYNC_BYTES) as block:  # O_DIRECT needs aligned memory.
        block.write(random.randbytes(SYNC_BYTES))
        began = time.monotonic()
        for slot in range(SYNCS_PER_SECOND * cluster.options.seconds):
            time.sleep(max(0, began + (slot + random.random()) / SYNCS_PER_SECOND - time.monotonic()))
            before = cluster.cpu_seconds()
            os.pwrite(descriptor, block, slot % SYNC_BLOCKS * SYNC_BYTES)
            waits.append(1000 * (cluster.cpu_seconds() - before))
            if time.monotonic() > began + cluster.options.seconds:
                break
    return median_and_p99(waits)


def report(name: str, figures: str, missed: list[str]) -> list[str]:
    """Prints a line, and returns what it has missed."""
    print(f"{name:14}{figures}{'  MISSED ' if missed else ''}{', '.join(missed)}", flush=True)
    return missed


async def measure_load(cluster: Cluster, name: str) -> list[str]:
    errors: collections.Counter[str] = collections.Counter()
    pools = {kind: Pool(cluster.login("light")) for kind in loads.PROBES}
    for kind, pool in pools.items():
        await loads.PROBES[kind].request(await pool.get())
    [stalls_before] = cluster.metrics("tholos_shard_stalls_total")
    with sync_file(cluster.directory / "sync") as descriptor:
        async with heavy_client(cluster.login("heavy"), name) as counts:
            *waits, sync = await asyncio.gather(*(run_probe(cluster, kind, pool, errors) for kind, pool in pools.items()),
                                                asyncio.to_thread(run_syncs, cluster, descriptor))
    after = await cluster.settle()
    [stalls] = cluster.metrics("tholos_shard_stalls_total")
    for pool in pools.values():
        await pool.aclose()
    slow = [kind for kind, (median, p99) in zip(pools, waits, strict=True) if median > MEDIAN_MS_MAX or p99 > P99_MS_MAX]
    figures = "".join(f" {median:.1f}/{p99:.1f}".rjust(12) for median, p99 in [*waits, sync])
    return report(name, f"{figures}{errors.total():8}{counts[DONE]:8}{counts[FAILED]:8}{stalls - stalls_before:8}{after:6.1f} s",
                  slow + [f"{error} ({count})" for error, count in errors.items()])


@dataclasses.dataclass
class Usage:
    """What one role has got. Only a role that is alone has a busy fraction."""

    done: int
    failed: int
    busy_ms: int  # This is on the coordinator.
    replica_busy_ms: int
    busy_fraction: float = 0


async def next_busy_update(cluster: Cluster, role: str) -> tuple[float, float]:
    """Waits until the coordinator updates the role's busy time. Returns the time of the update and the new value, both in seconds."""
    def busy() -> float:
        return cluster.metrics(BUSY.format(role), nodes=cluster.nodes[:1])[0] / 1e6

    old = busy()
    await asyncio.to_thread(eventually, lambda: busy() != old, seconds=PATIENCE_SECONDS, every=0.025, required=False)
    updated = time.monotonic()
    await asyncio.sleep(0.1)  # The node updates one shard after the other.
    return updated, busy()


async def saturate(cluster: Cluster, name: str, seconds: float, *roles: str) -> list[Usage]:
    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(heavy_client(cluster.login(role), name)) for role in roles]

        def totals() -> list[tuple[int, ...]]:
            own, replicas = (cluster.metrics(*map(BUSY.format, roles), nodes=nodes) for nodes in (cluster.nodes[:1], cluster.nodes[1:]))
            return [(counts[DONE], counts[FAILED], own[i] // 1000, replicas[i] // 1000) for i, counts in enumerate(clients)]

        await asyncio.sleep(METRICS_SECONDS)
        began, busy_before = await next_busy_update(cluster, roles[0])
        before = totals()
        await asyncio.sleep(seconds)
        usages = [Usage(*(last - first for first, last in zip(*pair, strict=True))) for pair in zip(before, totals(), strict=True)]
        if len(roles) == 1:
            ended, busy = await next_busy_update(cluster, roles[0])
            usages[0].busy_fraction = (busy - busy_before) / (ended - began) / cluster.options.shards
    await cluster.settle()
    return usages


async def name_roles_on_replicas(cluster: Cluster) -> None:
    """A node's metrics name only the roles that have been its clients."""
    for address in cluster.addresses[1:]:
        for role in loads.SHARES:
            connection = await Login(address, role).connect()
            await connection.query("SELECT key FROM system.local")
            await connection.close()


async def measure_shares(cluster: Cluster, name: str) -> list[str]:
    await name_roles_on_replicas(cluster)
    major, minor = await saturate(cluster, name, cluster.options.seconds, "major", "minor")
    done, busy = {"major": 0, "minor": 0}, {"major": 0.0, "minor": 0.0}
    for role in "major", "minor", "minor", "major":  # This order cancels a steady drift of the machine's speed.
        [alone] = await saturate(cluster, name, cluster.options.seconds / 2, role)
        done[role] += alone.done
        busy[role] += alone.busy_fraction / 2
    expected = loads.SHARES["major"] / loads.SHARES["minor"]
    replicas = [("replica busy ms", major.replica_busy_ms, minor.replica_busy_ms, None)] if len(cluster.nodes) > 1 else []
    figures, missed = [], []
    for what, first, second, target in [("done", major.done, minor.done, expected), ("busy ms", major.busy_ms, minor.busy_ms, expected),
                                        *replicas, ("done alone", done["major"], done["minor"], 1),
                                        ("busy alone", busy["major"], busy["minor"], 1)]:
        ratio = first / second if second else math.inf
        figures.append(f"{what} {round(first, 2)}/{round(second, 2)} = {ratio:.2f}")
        if target and abs(ratio / target - 1) > RATIO_TOLERANCE:
            missed.append(what)
    return report(name, f"1000/250 shares: {', '.join(figures)}, {major.failed + minor.failed} failed", missed)


async def prepare(cluster: Cluster, names: list[str]) -> None:
    """Starts the nodes, creates what these loads need, and prints the heading."""
    cluster.start(cluster.options.nodes)
    # The superuser exists a moment after the nodes are up.
    eventually(lambda: cluster.run("cql", "-e", "SELECT key FROM system.local"), lambda ran: ran.returncode == 0, seconds=60)
    admin = await Login(cluster.addresses[0], cluster.login("tholos").role).connect()
    await loads.create_tables(admin, len(cluster.nodes))
    if "vector" in names:
        await loads.create_vectors(admin)
    if admin.login.role:
        for role in "light", "heavy", *(loads.SHARES if "shares" in names else ()):
            await loads.create_role(admin, role, "light" if role == "light" else "heavy")
    await admin.close()
    for node in cluster.nodes:
        cluster.tool("flush", on=node.socket)
    await cluster.settle()
    report("median/p99 ms", "".join(f"{kind:>12}" for kind in [*loads.PROBES, "sync"]) + "  errors    done  failed  stalls   after", [])
