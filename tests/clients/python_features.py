"""The Python client's process models, bounds and conveniences. services_test.py runs it with pytest and the package's fixtures."""
import asyncio
import base64
import collections
import contextlib
import copy
import dataclasses
import datetime as dt
import gc
import logging
import multiprocessing
import os
import pickle
import pkgutil
import random
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import hpack
import numpy
import pytest
import tholos
from opentelemetry.instrumentation.grpc import GrpcInstrumentorClient
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tholos._calls import Call
from tholos._channel import encode_headers
from tholos._ids import KEY_MICROSECONDS, RequestIds

INSERT, SELECT = "INSERT INTO t (k, v) VALUES (?, ?)", "SELECT v FROM t WHERE k = ?"


@pytest.fixture
def db(tholos_db):
    tholos_db.execute("CREATE TABLE t (k int PRIMARY KEY, v text) WITH cdc = true")
    return tholos_db


@pytest.fixture
def settings(db):
    return {"keyspace": db._shared.keyspace, "timeout": 60}


@pytest.fixture
def sent():
    """Counts the calls that go to nodes, by their kind."""
    counts, send = collections.Counter(), Call._send

    def counting(call, node, kind, *rest):
        counts[kind] += 1
        return send(call, node, kind, *rest)

    with mock.patch.object(Call, "_send", counting):
        yield counts


def eventually(condition):
    give_up = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < give_up
        time.sleep(0.05)


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_children_use_the_client_and_the_watch_of_a_busy_parent(db):
    def serve():
        while not done.is_set():
            db.execute(SELECT, [0], timeout=60)

    def child(key):
        db.execute(INSERT, [key, "child"], timeout=60)
        assert any(change.row.k == key for response in watch for change in response.changes)
        watch.close()
        db.close()

    done = threading.Event()
    with ThreadPoolExecutor(4) as pool, db.watch("SELECT * FROM t") as watch:
        busy = [pool.submit(serve) for _ in range(4)]
        children = [multiprocessing.get_context("fork").Process(target=child, args=[key], daemon=True) for key in range(30)]
        try:
            for each in children:
                each.start()
            for each in children:
                each.join(60)
        finally:
            done.set()
        assert [each.exitcode for each in children] == [0] * 30
        assert [each.result() for each in busy] == [None] * 4
        assert any(response.changes for response in watch)


def test_clones_of_a_process_make_different_request_ids():
    original = RequestIds()
    original.new(1)
    clone = copy.copy(original)
    ids = [each.new(timestamp) for timestamp in range(2, 10 * KEY_MICROSECONDS, 100) for each in (original, clone)]
    assert len(set(ids)) == len(ids)
    assert {(len(each), each[6] >> 4) for each in ids} == {(16, 4)}
    assert original._key != clone._key


def test_a_child_of_a_gevent_process_leaves_its_parent_the_connection(tholos_node, settings):
    program = f"""
from gevent import monkey
monkey.patch_all()
import gevent, os, tholos
db = tholos.connect({tholos_node!r}, **{settings!r})
def work():
    jobs = [gevent.spawn(db.execute, {INSERT!r}, [key, "v" * 100_000], request_id=None) for key in range(200)]
    gevent.joinall(jobs, raise_error=True)
work()
child = os.fork()
work()
if child == 0:
    os._exit(0)
assert os.waitpid(child, 0)[1] == 0
def in_native_thread():
    try:
        db.execute("SELECT * FROM t")
    except RuntimeError as error:
        return str(error)
assert "native thread" in gevent.get_hub().threadpool.apply(in_native_thread)
work()
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=120)


def test_a_dropped_client_frees_its_threads_and_sockets(tholos_node, settings):
    threads, descriptors = threading.active_count(), len(os.listdir("/proc/self/fd"))
    for _ in range(20):
        tholos.connect(tholos_node, **settings).watch("SELECT * FROM t")
    gc.collect()
    eventually(lambda: threading.active_count() <= threads and len(os.listdir("/proc/self/fd")) <= descriptors)


def test_asyncio_watches_take_no_threads(tholos_node, settings):
    async def first_change(watch):
        return await anext(change.row.k async for response in watch for change in response.changes)

    async def main():
        async with await tholos.connect_async(tholos_node, **settings) as db:
            await db.execute(SELECT, [0])
            threads = threading.active_count() + 1  # that of the connection which they share
            watches = [await db.watch("SELECT * FROM t WHERE k = ?", [key]) for key in range(200)]
            changes = asyncio.gather(*map(first_change, watches))
            await db.execute(SELECT, [0])
            assert threading.active_count() <= threads
            await db.execute_many(INSERT, ([key, ""] for key in range(200)))
            assert await changes == list(range(200))

    asyncio.run(main())


def test_gathered_inserts_wait_for_their_turn_and_prepare_once(tholos_node, settings, sent):
    async def main():
        async with await tholos.connect_async(tholos_node, **settings) as db:
            inserts, most = asyncio.gather(*(db.execute(INSERT, [key, "v"]) for key in range(20_000))), 0
            while not inserts.done():
                most = max(most, sum(len(node.session.waiting) for node in db._shared.nodes._all.values() if node.session))
                await asyncio.sleep(0)
            await inserts
            assert 100 < most <= 1024 and sent["prepare"] == 1
            assert (await db.execute("SELECT count(*) FROM t")).one()[0] == 20_000

    asyncio.run(main())


def test_cancelled_requests_give_their_turns_back(tholos_node, settings):
    async def main():
        async with await tholos.connect_async(tholos_node, **settings, requests_max=2) as db:
            tasks = [asyncio.create_task(db.execute(INSERT, [key, "v"])) for key in range(100)]
            for task in random.Random(1).sample(tasks, 50):
                await asyncio.sleep(0)
                task.cancel()
            outcomes = await asyncio.gather(*tasks, return_exceptions=True)
            assert {type(each) for each in outcomes} == {tholos.AsyncRows, asyncio.CancelledError}
            assert db._shared.process().turns._running == {}

    asyncio.run(main())


def test_retries_have_a_budget(db, sent):
    with pytest.raises(tholos.UnavailableError):
        db.execute("SELECT * FROM t", consistency="TWO", timeout=3)
    assert 2 <= sent["execute"] <= 8
    with pytest.raises(tholos.FailedRowsError) as caught:
        db.execute_many(INSERT, ([key, ""] for key in range(10_000)), concurrency=500, consistency="TWO", timeout=2)
    assert 500 <= caught.value.tried < 700 and not caught.value.maybe_applied
    assert sent["execute"] < 1.1 * caught.value.tried + 250


def test_execute_many_names_the_rows_that_failed(db):
    def rows():
        row = [0, ""]
        for key in range(1000):
            row[:] = key, key if key in (3, 700) else "v"
            yield row

    with pytest.raises(tholos.FailedRowsError, match="2 of 1000 rows failed. Row 3") as caught:
        db.execute_many(INSERT, rows())
    failures = pickle.loads(pickle.dumps(caught.value)).failures
    assert [(number, values, type(error)) for number, values, error in failures] == [
        (k, [k, k], tholos.InvalidRequestError) for k in (3, 700)]
    assert db.execute("SELECT count(*) FROM t").one()[0] == 998
    with pytest.raises(tholos.FailedRowsError, match="1 of 2 rows failed. Row 1: the condition"):
        db.execute_many(INSERT + " IF NOT EXISTS", [[3, "a"], [4, "a"]])
    assert db.execute_many(INSERT, [[0, str(number)] for number in range(500)]) == 500
    assert db.execute(SELECT, [0]).one().v == "499"
    with pytest.raises(ZeroDivisionError, match="2 rows were sent"):
        db.execute_many(INSERT, ([-key, str(1 / (3 - key))] for key in range(1, 5)))
    assert db.execute(SELECT, [-2]).one().v == "1.0"


def test_execute_many_takes_a_slow_source(db):
    def rows():
        for key in range(30):
            time.sleep(0.2)
            yield key, ""

    assert db.execute_many(INSERT, rows(), timeout=3) == 30


def test_execute_many_takes_a_source_that_reuses_its_buffer_and_makes_requests(db, tholos_node, settings):
    def rows():
        vector = numpy.zeros(2, "float32")
        for key in range(200):
            vector[:] = client.execute("SELECT (int) ? FROM system.local", [key]).one()[0]
            yield key, vector

    db.execute("ALTER TABLE t ADD n vector<float, 2>")
    with tholos.connect(tholos_node, **settings, requests_max=4) as client:
        assert client.execute_many("INSERT INTO t (k, n) VALUES (?, ?)", rows()) == 200
    assert sorted(db.execute("SELECT k, n FROM t")) == [(key, [key, key]) for key in range(200)]


@pytest.mark.parametrize("where", ["_channel.frame", "_session.Session._take_unsent", "_load.Turns.leave"])
def test_a_client_outlives_an_interrupt(db, tholos_node, settings, where):
    def interrupt(*arguments):
        if threading.current_thread() is threading.main_thread():
            raise KeyboardInterrupt
        return original(*arguments)

    with tholos.connect(tholos_node, **settings, requests_max=1) as client:
        client.execute(SELECT, [1])
        original = pkgutil.resolve_name(f"tholos.{where}")
        with mock.patch(f"tholos.{where}", interrupt), pytest.raises(KeyboardInterrupt):
            while True:  # The reader may send a call before this thread does.
                with contextlib.suppress(tholos.RequestTimeoutError):
                    client.execute(SELECT, [1], timeout=1)
        client._shared.settings["timeout"] = 8
        assert client.execute(SELECT, [1]).one() is None


def test_a_password_function_may_be_slow(tholos_node):
    with tholos.connect(tholos_node, user="web", password=lambda: time.sleep(2.5) or "secret", timeout=60) as db:
        assert db.execute("SELECT key FROM system.local").one() == ("local",)
    with pytest.raises(TypeError, match="password must be"):
        tholos.connect(tholos_node, user="web", password=b"secret")


def test_a_dropped_watch_is_cancelled(db):
    db.execute_many(INSERT, [[key, "v" * 100_000] for key in range(30)])
    stream = db.watch("SELECT * FROM t", snapshot=True)._stream
    eventually(lambda: stream.end)


@dataclasses.dataclass(frozen=True)
class Place:
    city: str
    street: str | None = None


@dataclasses.dataclass
class Person:
    id: int
    home: Place | None
    former: list[Place]
    visits: dict[Place, int]


def test_records_bind_and_return_by_name(db):
    db.execute("CREATE TYPE place (street text, city text)")
    db.execute("CREATE TABLE people (id int PRIMARY KEY, home place, former list<frozen<place>>, "
               "visits map<frozen<place>, int>, later int)")
    people = [Person(1, Place("a", "b"), [Place("c")], {Place("d"): 2}), Person(2, None, [], {})]
    db.execute_many("INSERT INTO people (visits, former, id, home) VALUES (?, ?, ?, ?)", people)
    assert list(db.execute("SELECT * FROM people WHERE id IN (1, 2)").into(Person)) == people
    with pytest.raises(TypeError, match="Person needs home"):
        db.execute("SELECT id FROM people").one().into(Person)

    def stored(fields, *values):
        db.execute("UPDATE people SET home = ? WHERE id = 3", [collections.namedtuple("Home", fields)(*values)])
        return dict(db.execute("SELECT home FROM people WHERE id = 3").one().home)

    assert stored("city street", "c", "s") == stored("road town", "s", "c") == stored("road city", "s", "c") == {"street": "s", "city": "c"}
    with pytest.raises(tholos.InvalidRequestError, match="no field road"):
        stored("city road", "c", "s")
    db.execute(INSERT, collections.namedtuple("Entry", "v k")("swapped", 1))
    assert db.execute(SELECT, [1]).one().v == "swapped"


@pytest.mark.parametrize(("cql", "value", "expected"), [
    ("boolean", numpy.True_, True), ("int", numpy.int64(7), 7), ("varint", numpy.uint64(2**63), 2**63), ("decimal", numpy.int8(3), 3),
    ("float", numpy.float32(0.5), 0.5), ("text", numpy.str_("é"), "é"), ("timestamp", numpy.datetime64("NaT", "s"), None),
    ("timestamp", numpy.datetime64("2024-02-29T01:02:03.004", "ns"), dt.datetime(2024, 2, 29, 1, 2, 3, 4000, dt.UTC)),
    ("timestamp", numpy.int64(-1), dt.datetime(1969, 12, 31, 23, 59, 59, 999000, dt.UTC)),
    ("date", numpy.datetime64("2024-02-29"), dt.date(2024, 2, 29)),
    ("duration", numpy.timedelta64(90, "s"), tholos.Duration(nanoseconds=90 * 10**9)),
    ("vector<float, 2>", numpy.array([1, 0.5], "float32"), [1, 0.5]), ("list<boolean>", numpy.array([True, False]), [True, False]),
    ("list<date>", numpy.array(["2024-01-01"], "datetime64[D]"), [dt.date(2024, 1, 1)])])
def test_numpy_values(db, cql, value, expected):
    db.execute(f"ALTER TABLE t ADD n {cql}")
    db.execute("INSERT INTO t (k, n) VALUES (?, ?)", [numpy.int32(1), value])
    assert db.execute("SELECT n FROM t WHERE k = ?", numpy.array([1])).one().n == expected


def test_each_kind_of_error_has_its_class(db):
    for text, kind in (("SELEC", tholos.CqlSyntaxError), ("SELECT x FROM t", tholos.InvalidRequestError),
                       ("CREATE TABLE t (k int PRIMARY KEY)", tholos.AlreadyExistsError)):
        with pytest.raises(tholos.Error) as caught:
            db.execute(text)
        assert type(caught.value) is type(pickle.loads(pickle.dumps(caught.value))) is kind
    assert type(tholos.Error("DEADLINE_EXCEEDED", "", maybe_applied=True)) is tholos.RequestTimeoutError


def test_spans_have_no_values(tholos_node, settings):
    provider, exporter = TracerProvider(), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer, instrumentor = provider.get_tracer("test"), GrpcInstrumentorClient()
    instrumentor.instrument(tracer_provider=provider)
    with tholos.connect(tholos_node, **settings, tracer=tracer) as db, tracer.start_as_current_span("parent") as parent:
        db.execute(INSERT, [4711, "secret"])
        with pytest.raises(tholos.InvalidRequestError, match="secret"):
            db.execute("""/* secret */ UPDATE t SET "v" = $$secret$$ WHERE k = 'it''s secret' -- secret""")
        with pytest.raises(tholos.Error):
            db.execute("SELECT v2 FROM t WHERE k IN (4711.5e1, 0x4711, true, a4711000-0000-1000-8000-000000004711, 'secret")
        db.watch("SELECT * FROM t").close()
    instrumentor.uninstrument()
    spans = exporter.get_finished_spans()[:-1]
    assert [(each.name, each.attributes["db.query.text"].strip(), each.status.is_ok) for each in spans] == [
        ("INSERT t", INSERT, True), ("UPDATE t", 'UPDATE t SET "v" = ? WHERE k = ?', False),
        ("SELECT t", "SELECT v2 FROM t WHERE k IN (?, ?, ?, ?, ?", False)]
    names = "db.query.summary", "db.response.status_code", "server.address", "server.port"
    assert "{} {} {}:{}".format(*map(spans[1].attributes.get, names)) == f"UPDATE t INVALID_ARGUMENT {tholos_node}"
    assert all(each.parent == parent.get_span_context() and "secret" not in each.to_json() for each in spans)


def test_large_messages_in_both_directions(db):
    values = [str(key) * (3 << 20) for key in range(8)]
    db.execute_many(INSERT, enumerate(values), timeout=60)
    assert [db.execute(SELECT, [key], timeout=60).one().v == value for key, value in enumerate(values)] == [True] * 8
    with db.watch("SELECT * FROM t", snapshot=True) as watch:
        rows = (change.row for response in watch for change in response.changes if change.kind == "current")
        assert sorted(next(rows) for _ in values) == list(enumerate(values))


def test_grpc_proxy_is_used(tholos_node, monkeypatch):
    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)

    def serve():
        with contextlib.suppress(OSError):
            while near := proxy.accept()[0]:
                requests.append(near.recv(4096))
                far = socket.create_connection(tholos_node.split(":"))
                near.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                for ends in (near, far), (far, near):
                    threading.Thread(target=copy, args=ends, daemon=True).start()

    requests = []
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        threading.Thread(target=serve, daemon=True).start()
        monkeypatch.setenv("grpc_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        monkeypatch.setenv("no_grpc_proxy", "")
        with tholos.connect(tholos_node) as db:
            db.execute("SELECT * FROM system.local")
    assert len(requests) >= 2 and requests[0].startswith(f"CONNECT {tholos_node} ".encode())


def test_headers_of_any_length_are_never_indexed():
    headers = [("a", "b" * length) for length in (0, 126, 127, 128, 254, 255, 20_000)]
    decoded = hpack.Decoder().decode(encode_headers(headers))
    assert decoded == headers and not any(header.indexable for header in decoded)


def test_no_log_has_the_password(tholos_node, caplog):
    with caplog.at_level(logging.DEBUG), tholos.connect(tholos_node, user="web", password="hunter2") as db:
        db.execute("SELECT * FROM system.local")
    assert "hpack" in caplog.text
    assert "hunter2" not in caplog.text and base64.b64encode(b"web:hunter2").decode() not in caplog.text


def test_another_protocol_at_the_address_is_named():
    def serve():
        with contextlib.suppress(OSError):
            while connections.append(server.accept()[0]) is None:
                connections[-1].sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

    connections = []
    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        with pytest.raises(tholos.UnavailableError, match="not gRPC"):
            tholos.connect(f"127.0.0.1:{server.getsockname()[1]}", timeout=2)
