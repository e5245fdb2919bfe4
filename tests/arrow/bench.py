"""Both servers have default settings and the same rows, in files that the page cache holds.

Each figure is the median of five reads after one.
"""
import contextlib
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import adbc_driver_postgresql.dbapi
import numpy
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv
import tholos
from arrow.servers import keyspace_on, postgresql
from harness import Cluster, eventually

KEYS = {"one row for each partition": "id", "100 rows for each partition": "customer, id"}
SELECT = "SELECT id, customer, amount, note, placed FROM orders"
STREAM = """import sys, tholos
rows = sum(map(len, tholos.connect(sys.argv[1], keyspace="bench").arrow(sys.argv[2])))
print(rows, next(line for line in open("/proc/self/status") if "VmHWM" in line).split()[1])"""


def orders(count):
    rng, ids = numpy.random.default_rng(1), numpy.arange(count)
    return pa.table({"id": ids, "customer": (ids // 100).astype("int32"), "amount": rng.integers(1, 10**6, count) / 100,
                     "note": pc.binary_join_element_wise("order", pa.array(rng.integers(0, 10**12, count)).cast(pa.string()), " "),
                     "placed": pa.array(1_767_225_600_000 + ids * 1000, pa.timestamp("ms", "UTC"))})


def cpu_of(pids):
    ticks = sum(sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15])) for pid in pids)
    return ticks / os.sysconf("SC_CLK_TCK")


def own_cpu():
    return sum(resource.getrusage(resource.RUSAGE_SELF)[:2])


def measure(read, pids, count):
    """Returns the seconds of the client's CPU, the servers' and the clock."""
    runs = []
    for _ in range(6):
        before = own_cpu(), cpu_of(pids()), time.monotonic()
        assert read().num_rows == count
        runs.append((own_cpu() - before[0], cpu_of(pids()) - before[1], time.monotonic() - before[2]))
    return statistics.median_low(sorted((sum(run[:2]), run) for run in runs[1:]))[1]


def line(name, times, rival):
    print(f"| {name} | {times[0]:.2f} | {times[1]:.2f} | {sum(times[:2]):.2f} | {sum(times[:2]) / sum(rival[:2]):.2f} | {times[2]:.2f} |",
          flush=True)


def from_postgresql(rows):
    with (postgresql() as (address, pid), adbc_driver_postgresql.dbapi.connect(address, autocommit=True) as connection,
          connection.cursor() as cursor):
        cursor.adbc_ingest("orders", rows)
        for statement in "ALTER TABLE orders ADD PRIMARY KEY (id)", "VACUUM (FREEZE, ANALYZE) orders", "CHECKPOINT":
            cursor.execute(statement)
        return measure(lambda: cursor.execute(SELECT).fetch_arrow_table(),
                       lambda: [pid, *Path(f"/proc/{pid}/task/{pid}/children").read_text().split()], len(rows))


@contextlib.contextmanager
def loaded(nodes, key, file):
    def cpu_while_resting():
        before = sum(node.cpu_seconds() for node in cluster.nodes)
        time.sleep(2)
        return sum(node.cpu_seconds() for node in cluster.nodes) - before

    with Cluster(shards=None) as cluster, tholos.connect(cluster.start(nodes)[0].address) as db:
        keyspace_on(db, "bench", nodes).execute(
            f"CREATE TABLE orders (id bigint, customer int, amount double, note text, placed timestamp, PRIMARY KEY ({key}))")
        cluster.tool("load", "--table", "bench.orders", file)
        for node in cluster.nodes:
            cluster.tool("flush", on=node)
        eventually(cpu_while_resting, lambda used: used < 0.05 * nodes, seconds=3600)  # Compaction and repair are not part of a read.
        yield cluster, db


def main():
    count, sizes = int(sys.argv[1]) if sys.argv[1:] else 3_000_000, list(map(int, sys.argv[2:])) or [1, 3]
    rows, memory = orders(count), []
    print(f"| {count:,} rows | Client, CPU s | Servers, CPU s | Both | Ratio | Seconds |\n|---|---|---|---|---|---|")
    line("PostgreSQL with ADBC", rival := from_postgresql(rows), rival)
    with tempfile.TemporaryDirectory() as directory:
        pyarrow.csv.write_csv(rows, file := Path(directory, "orders.csv"))
        for nodes in sizes:
            for shape, key in KEYS.items():
                with loaded(nodes, key, file) as (cluster, db):
                    times = measure(lambda: db.arrow(SELECT).read_all(), lambda: [node.process.pid for node in cluster.nodes], count)
                    line(f"{'One node' if nodes == 1 else f'{nodes} nodes at QUORUM'}, {shape}", times, rival)
                    memory = memory or [subprocess.check_output([sys.executable, "-c", STREAM, cluster.addresses[0], select],
                                                                text=True).split()
                                        for select in (f"{SELECT} WHERE token(id) > {(1 << 63) // 10 * 8}", SELECT)]
    for streamed, kibibytes in memory:
        print(f"A client that streams {int(streamed):,} rows has at most {int(kibibytes) >> 10} MiB.")


main()
