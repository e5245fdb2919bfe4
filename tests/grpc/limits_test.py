"""The guards of the gRPC port, on a node with passwords: what a client may hold before and after its login, and for how long."""
import base64
import contextlib
import os
import socket
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import PASSWORD, PASSWORDS, PATIENCE_SECONDS, Cluster, eventually, http2
from harness.grpc_api import api, grpc
from harness.http2 import Connection, frame, message
from harness.stubs import Stub

KIB, MIB = 1 << 10, 1 << 20
MEMORY_MIB, CLIENT_MEMORY_MIB = 512, 32
SANITIZED = "ASAN_OPTIONS" in os.environ  # Sanitizers keep freed memory.
LOCAL = "SELECT key FROM system.local"
SMALL = message(api.ExecuteRequest(query=LOCAL))
READ = api.ExecuteRequest(query="SELECT v FROM k.t WHERE k = 0")


def login(password):
    return [("authorization", "Basic " + base64.b64encode(f"tholos:{password}".encode()).decode())]


RIGHT, WRONG = login(PASSWORD), login("wrong")


def start(cluster):
    """Returns a node whose row 0 has 1 MiB."""
    (node,) = cluster.start(1, **PASSWORDS, memory=f"{MEMORY_MIB}MiB", client_memory=f"{CLIENT_MEMORY_MIB}MiB")
    cluster.create_table(columns="k int PRIMARY KEY, v blob")
    with Stub(node, metadata=RIGHT) as stub:
        stub.rows("INSERT INTO k.t (k, v) VALUES (0, ?)", dict(blob=bytes(MIB)))
    return node


@pytest.fixture(scope="module")
def shared():
    with Cluster() as cluster:
        yield start(cluster)


@pytest.fixture(scope="module", autouse=True)
def silences(shared):
    """The seconds until the node closes connections that stop within the preface. They pass while the other tests run."""
    def seconds_until_closed(greeting):
        began = time.monotonic()
        with socket.create_connection((shared.address, 9043), PATIENCE_SECONDS) as silent, silent.makefile("rb") as received:
            silent.sendall(greeting)
            received.read()
        return time.monotonic() - began

    pool = ThreadPoolExecutor(3)
    yield [pool.submit(seconds_until_closed, greeting) for greeting in (b"", http2.PREFACE[:10], http2.PREFACE)]
    pool.shutdown(wait=False)


@pytest.fixture
def stub(shared):
    with Stub(shared, metadata=RIGHT) as stub:
        yield stub


def logged_in(node, **options):
    """Returns a connection that has the limits of a client."""
    raw = Connection(node.address, RIGHT, **options)
    raw.begin("Execute", SMALL)
    assert raw.read_until(lambda: limits_of(raw) != (128, 65_535))
    return raw


def limits_of(raw):
    return raw.settings[http2.MAX_CONCURRENT_STREAMS], raw.settings[http2.INITIAL_WINDOW_SIZE]


def padded(size):
    """A read with a field that does not matter to it."""
    return api.ExecuteRequest(query=LOCAL, datacenter="x" * size)


def test_a_login_raises_the_limits_of_a_connection(shared):
    with Connection(shared.address) as raw:
        assert limits_of(raw) == (128, 65_535)
        assert raw.call("Execute", SMALL).status == "PERMISSION_DENIED"
        assert raw.call("Execute", SMALL, WRONG).status == "UNAUTHENTICATED"
        assert raw.call("/grpc.health.v1.Health/Check", message(b"")).status == "OK"
        assert raw.ping() and limits_of(raw) == (128, 65_535)
        assert raw.call("Execute", SMALL, RIGHT).status == "OK"
        assert raw.ping() and limits_of(raw) == (20_000, 256 * KIB)
        assert raw.call("Execute", SMALL).status == "PERMISSION_DENIED", "each call needs its own credentials"


def test_a_stranger_gets_no_more_streams_than_it_was_told(shared):
    with Connection(shared.address) as raw:
        calls = [raw.begin("Execute", end=False) for _ in range(128)]
        assert raw.ping() and not any(call.ended for call in calls)
        assert raw.call("Execute", SMALL, RIGHT).status is None


@pytest.mark.parametrize("compression", [grpc.Compression.NoCompression, grpc.Compression.Gzip], ids=["plain", "gzip"])
@pytest.mark.parametrize("method", ["Execute", "Query", "Session"])
def test_a_large_first_request_needs_a_login(shared, stub, method, compression):
    request = dict(query="INSERT INTO k.t (k, v) VALUES (1, ?)", values=[dict(blob=(blob := bytes(range(256)) * 12 * KIB))])
    stub.rows("DELETE FROM k.t WHERE k = 1")
    for metadata, code, rows in ((WRONG, "UNAUTHENTICATED", []), ((), "PERMISSION_DENIED", []), (RIGHT, "OK", [[blob]])):
        with Stub(shared, metadata=metadata) as new:
            call = getattr(new, method)(iter([dict(calls=[dict(execute=request)])]) if method == "Session" else request,
                                        compression=compression)
            if method != "Execute" and code == "OK":
                list(call)
            assert call.code().name == code, call.details()
        assert stub.rows("SELECT v FROM k.t WHERE k = 1") == rows


def empty_frames(raw):
    return frame(http2.DATA, stream=raw.begin("Session", end=False).id) * 3000


def empty_frames_after_the_end(raw):
    return frame(http2.DATA, stream=raw.call("Execute", SMALL, end=False).id) * 3000


def resets(raw):
    openings = (raw.opening("Execute") for _ in range(1500))
    return b"".join(frames + frame(http2.RST_STREAM, 0, stream.id, http2.CANCEL.to_bytes(4)) for stream, frames in openings)


FLOODS = {"pings": lambda _: frame(http2.PING, payload=bytes(8)) * 3000, "settings": lambda _: frame(http2.SETTINGS) * 3000,
          "empty frames": empty_frames, "empty frames of a closed stream": empty_frames_after_the_end, "resets": resets,
          "unknown frames": lambda _: frame(0xEE) * 3000}


@pytest.mark.parametrize("flood", FLOODS)
@pytest.mark.parametrize("connect", [lambda node: Connection(node.address), logged_in], ids=["stranger", "client"])
def test_a_flood_ends_only_its_connection(shared, stub, connect, flood):
    send, responses = stub.open_session()
    responses.initial_metadata()
    with connect(shared) as raw:
        raw.send(FLOODS[flood](raw))
        send(dict(calls=[dict(execute=dict(query=LOCAL))]))
        assert next(responses).answers[0].execute.rows.row_count == 1
        assert raw.ping(b"the last") != b"the last"
        raw.socket.settimeout(15)
        raw.read_to_the_end()
        assert {goaway.error for goaway in raw.goaways} <= {http2.ENHANCE_YOUR_CALM}
    assert stub.rows(LOCAL) == [["local"]]


def test_too_long_metadata_fails_the_call_and_far_too_long_the_connection(shared):
    with Connection(shared.address, RIGHT) as raw:
        assert raw.settings[http2.MAX_HEADER_LIST_SIZE] == 16 * KIB
        for metadata in ([("x", "a" * 17 * KIB)], [(f"x-{number}", "a" * 100) for number in range(200)]):
            call = raw.call("Execute", SMALL, metadata)
            assert call.status == "RESOURCE_EXHAUSTED" and "metadata" in call.headers["grpc-message"]
        assert raw.call("Execute", SMALL, [("x", "a" * 15 * KIB)]).status == "OK"
        # HPACK repeats a header of its table for one byte.
        assert raw.call("Execute", SMALL, [("x", "a" * 2 * KIB)] * 1000).status is None
        assert raw.closed


def test_a_message_may_not_inflate_beyond_64_mib(shared):
    """The call is alone, so the budget for arriving requests does not end it earlier."""
    compressed = message(zlib.compress(bytes(65 * MIB), wbits=31), compressed=True)
    with Connection(shared.address, [("grpc-encoding", "gzip")]) as raw:
        assert raw.call("Execute", compressed, WRONG).status == "UNAUTHENTICATED"
        for method in ("Execute", "Session"):
            call = raw.call(method, compressed, RIGHT)
            assert call.status == "RESOURCE_EXHAUSTED" and "larger than max" in call.headers["grpc-message"]
        assert raw.call("Execute", SMALL, RIGHT).status == "OK"


# Each of these would make a node without a budget hold about 200 MiB.

def unfinished(node, connections, method, size, count):
    raw, data = connections.enter_context(logged_in(node)), message(bytes(size))[:-1]
    calls = [raw.begin(method, data, end=False) for _ in range(count)]
    assert raw.read_until(lambda: any(call.ended for call in calls))
    assert {call.status for call in calls} == {None, "RESOURCE_EXHAUSTED"}
    assert raw.ping()


def unfinished_of_strangers(node, connections):
    data = message(bytes(15 * KIB))[:-1]
    for _ in range(100):
        raw = connections.enter_context(Connection(node.address))
        calls = [raw.begin("Execute", data, end=False) for _ in range(128)]
        assert raw.ping()
    assert raw.read_until(lambda: any(call.status == "RESOURCE_EXHAUSTED" for call in calls))
    with Stub(node, metadata=RIGHT) as stub:
        assert stub.rows(LOCAL) == [["local"]]


def refusals_of_strangers(node, connections):
    calls = message(api.SessionRequest(calls=[{}] * 15_000))
    for _ in range(4):
        raw = connections.enter_context(Connection(node.address, window=0))
        for _ in range(128):
            raw.begin("Session", calls, end=False)
        assert raw.ping()
    with Stub(node, metadata=RIGHT) as stub:
        for _ in range(50):
            assert stub.rows(LOCAL) == [["local"]]


def names_of_columns(node, _):
    with Stub(node, metadata=RIGHT) as stub:
        for _ in range(1500):
            stub.rows(f'SELECT key AS "{"n" * 60_000}" FROM system.local')


def unread(node, connections, method):
    raw = connections.enter_context(logged_in(node, window=1))
    calls = [raw.begin(method, message(READ)) for _ in range(200)]
    assert raw.read_until(lambda: all(call.data or call.ended for call in calls))
    assert {call.status for call in calls} == {None, "RESOURCE_EXHAUSTED"}


def unread_in_sessions(node, connections):
    raw = connections.enter_context(logged_in(node, window=1))
    request = message(api.SessionRequest(calls=[dict(id=number, execute=READ) for number in range(8)]))
    calls = [raw.begin("Session", request, [("tholos-shard", str(number % 2))], end=False) for number in range(25)]
    assert raw.read_until(lambda: all(call.data for call in calls))


HOARDS = {"large requests": lambda *both: unfinished(*both, "Execute", MIB, 200),
          "small requests": lambda *both: unfinished(*both, "Execute", 50 * KIB, 4000),
          "requests of sessions": lambda *both: unfinished(*both, "Session", MIB, 200),
          "requests of strangers": unfinished_of_strangers, "responses": lambda *both: unread(*both, "Execute"),
          "pages": lambda *both: unread(*both, "Query"), "responses of sessions": unread_in_sessions,
          "refusals of strangers": refusals_of_strangers, "names of columns": names_of_columns}


def assert_nothing_is_held(node):
    """A request above the budget is admitted only if no other call holds a byte."""
    request = message(padded(CLIENT_MEMORY_MIB * MIB // 2 + MIB))
    with logged_in(node) as raw:
        eventually(lambda: raw.call("Execute", request), lambda call: call.status == "OK", seconds=20)


def test_what_clients_leave_waiting_is_bounded_and_given_back(cluster):
    node = start(cluster)
    for name, hoard in HOARDS.items():
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # This resets the peak.
        before = node.memory_mib()
        with contextlib.ExitStack() as connections:
            hoard(node, connections)
            peak = node.memory_mib("VmHWM")
        print(f"{name}: from {before:.0f} to {peak:.0f} MiB")
        assert SANITIZED or (peak - before < 2 * CLIENT_MEMORY_MIB and peak < MEMORY_MIB), name
        assert_nothing_is_held(node)
    began = time.monotonic()
    node.stop()
    assert time.monotonic() - began < 5, "it has waited for admitted calls"


def test_sessions_that_send_faster_than_the_node_works_are_only_slowed_down(shared):
    write = dict(query="INSERT INTO k.t (k, v) VALUES (2, ?)", values=[dict(blob=bytes(10_000))])
    request = dict(calls=[dict(id=number, execute=write) for number in range(10)])

    def answers(_):
        with Stub(shared, metadata=RIGHT) as stub:
            return sum(len(response.answers) for response in stub.Session(iter([request] * 30)))

    with ThreadPoolExecutor(40) as pool, logged_in(shared), logged_in(shared):  # Both shards know the credentials.
        assert set(pool.map(answers, range(40))) == {300}


def test_a_silent_connection_is_closed_after_10_seconds(silences):
    seconds = [each.result() for each in silences]
    assert all(9.9 < each < 16 for each in seconds), seconds


@pytest.mark.long
def test_a_connection_without_a_login_is_sent_away_after_a_minute(shared):
    began = time.monotonic()
    with logged_in(shared) as client, Connection(shared.address) as idle, Connection(shared.address) as busy, \
            Connection(shared.address, RIGHT) as waiting:
        session = waiting.begin("Session", end=False)
        watch = busy.begin("/grpc.health.v1.Health/Watch", message(b""))
        assert idle.read_until(lambda: idle.goaways) and 59.9 < time.monotonic() - began < 66
        idle.read_to_the_end()
        assert idle.goaways == [(http2.LARGEST, http2.NO_ERROR), (0, http2.NO_ERROR)]
        busy.read_to_the_end()
        assert 69.9 < time.monotonic() - began < 78 and busy.goaways[-1] == (watch.id, http2.NO_ERROR)
        assert client.call("Execute", SMALL).status == "OK" and not client.goaways
        assert waiting.ping() and not waiting.goaways and not session.ended


@pytest.mark.long
def test_a_request_that_stops_arriving_ends_after_30_seconds(shared):
    with logged_in(shared) as raw:
        began, idle = time.monotonic(), raw.begin("Session", end=False)
        calls = [raw.begin(method, data, end=False)
                 for method, data in (("Execute", b""), ("Execute", SMALL[:3]), ("Query", SMALL[:-1]), ("Session", SMALL[:-1]))]
        assert raw.read_until(lambda: any(call.ended for call in calls)) and time.monotonic() - began > 29.9
        assert raw.read_until(lambda: all(call.ended for call in calls)) and time.monotonic() - began < 38
        for call in calls:
            assert (call.status, call.headers["grpc-message"]) == ("RESOURCE_EXHAUSTED", "the request has stopped arriving")
        assert raw.ping() and not idle.ended
        assert_nothing_is_held(shared)


@pytest.mark.long
def test_a_client_that_reads_nothing_is_cancelled_after_30_seconds(shared):
    """One grants no window, and the other does not read from its socket."""
    with logged_in(shared, window=1) as raw, logged_in(shared) as deaf:
        began, session = time.monotonic(), message(api.SessionRequest(calls=[dict(execute=READ)]))
        calls = [raw.begin("Execute", message(READ)), raw.begin("Query", message(READ)), raw.begin("Session", session, end=False)]
        assert raw.read_until(lambda: all(call.data for call in calls))
        for _ in range(10):
            deaf.begin("Execute", message(READ))
        assert raw.read_until(lambda: any(call.ended for call in calls)) and time.monotonic() - began > 29.9
        assert raw.read_until(lambda: all(call.ended for call in calls)) and time.monotonic() - began < 38
        assert [call.reset for call in calls] == [http2.CANCEL] * 3
        assert_nothing_is_held(shared)
