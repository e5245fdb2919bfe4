"""bench_worker.py CLIENT HOST: answers each line KIND IN_FLIGHT COUNT with the seconds of CPU that these requests have taken."""
import asyncio
import functools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import tholos
from cassandra.cluster import Cluster
from cassandra.concurrent import execute_concurrent_with_args

STATEMENTS = {"read": ("SELECT v FROM k.t WHERE k = ?", ()), "write": ("INSERT INTO k.t (k, v) VALUES (?, ?)", ("v" * 100,))}


def with_driver(host):
    session = Cluster([host]).connect()
    prepare = functools.cache(session.prepare)

    def run(text, rows, in_flight):
        if in_flight == 1:
            for row in rows:
                session.execute(prepare(text), row).one()
        else:
            for _, result in execute_concurrent_with_args(session, prepare(text), rows, concurrency=in_flight):
                result.one()

    return run


def with_threads(host):
    db, pool = tholos.connect(host), ThreadPoolExecutor(64)

    def work(text, rows):
        for row in rows:
            db.execute(text, row).one()

    return lambda text, rows, in_flight: list(pool.map(lambda i: work(text, rows[i::in_flight]), range(in_flight)))


def with_asyncio(host):
    runner = asyncio.Runner()
    db = runner.run(tholos.connect_async(host))

    async def work(text, rows):
        for row in rows:
            (await db.execute(text, row)).one()

    async def run(text, rows, in_flight):
        await asyncio.gather(*(work(text, rows[i::in_flight]) for i in range(in_flight)))

    return lambda *arguments: runner.run(run(*arguments))


def main(client, host):
    run = {"cassandra-driver": with_driver, "blocking": with_threads, "asyncio": with_asyncio}[client](host)
    for kind, in_flight, count in map(str.split, sys.stdin):
        text, rest = STATEMENTS[kind]
        rows, began = [(key, *rest) for key in range(int(count))], time.process_time()
        run(text, rows, int(in_flight))
        print(f"ok\t{time.process_time() - began}", flush=True)


main(*sys.argv[1:])
