"""What a node does for clients behind proxies, and how the Python client takes what a proxy may send (docs/guides/proxies.md)."""
import base64
import contextlib
import signal
import socket
import threading
import time
import uuid

import hpack
import pytest
import tholos
from harness import PASSWORDS, Cluster, eventually
from harness.grpc_api import api
from harness.http2 import DATA, END_HEADERS, END_STREAM, HEADERS, PREFACE, RST_STREAM, SETTINGS, Connection, frame, message
from tholos._channel import Channel
from tholos._login import Login
from tholos._session import Session

NOTICES = [("tholos-notices", "1")]
GRPC = {":status": "200", "content-type": "application/grpc"}


@pytest.fixture(scope="module")
def node():
    with Cluster(client_connection_age="5s") as cluster:
        cluster.start(1)
        cluster.create_keyspace("k", 1)
        cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY, v text, id uuid, n bigint) WITH cdc = true")
        with tholos.connect(cluster.addresses[0]) as db:
            db.execute_many("INSERT INTO k.t (k, v) VALUES (?, ?)", ([key, "v" * 100_000] for key in range(40)))
        yield cluster.nodes[0]


def responses_of(stream, kind):
    data, found = bytes(stream.data), []
    while len(data) >= 5 and len(data) >= (end := 5 + int.from_bytes(data[1:5])):
        found.append(kind.FromString(data[5:end]))
        data = data[end:]
    return found


def in_session(query, *values):
    return message(api.SessionRequest(calls=[api.SessionCall(id=1, execute=api.ExecuteRequest(query=query, values=values))]))


def test_only_who_asks_gets_notices_and_a_large_response_is_announced(node):
    with Connection(node.address) as connection:
        plain, asking = (connection.begin("Session", in_session("SELECT v FROM k.t WHERE k = 0"), each, end=False) for each in ((), NOTICES))
        connection.read_until(lambda: len(responses_of(asking, api.SessionResponse)) >= 5)
        kinds = ["answer" if each.answers else "large" if each.notice.large_response else "notice"
                 for each in responses_of(asking, api.SessionResponse)]
        assert kinds[0] == "notice" and [each for each in kinds if each != "notice"] == ["large", "answer"], kinds
        assert [each.HasField("notice") for each in responses_of(plain, api.SessionResponse)] == [False]


def test_an_old_connection_is_sent_away_after_its_last_call(node):
    with Connection(node.address) as connection:
        stream = connection.begin("Session", end=False)
        assert connection.read_until(lambda: len(connection.goaways) == 2)
        connection.send(frame(DATA, END_STREAM, stream.id, in_session("SELECT k FROM k.t WHERE k = 0")))
        connection.read_to_the_end()
        assert stream.status == "OK" and responses_of(stream, api.SessionResponse)[0].answers[0].HasField("execute")


def test_a_watch_keeps_to_its_window(node):
    def rows():
        return sum(change.kind == change.CURRENT for each in responses_of(stream, api.WatchManyResponse) for change in each.response.changes)

    start = api.WatchManyRequest(id=7, start=api.WatchRequest(query="SELECT * FROM k.t", snapshot=True), window_bytes=200_000)
    with Connection(node.address) as connection:
        stream = connection.begin("WatchMany", message(start), NOTICES, end=False)
        connection.read_until(rows)
        connection.read_until(lambda: [(each.id, each.notice.large_response) for each in responses_of(stream, api.WatchManyResponse)][-2:]
                              == [(0, False)] * 2)
        assert rows() < 40
        connection.send(frame(DATA, 0, stream.id, message(api.WatchManyRequest(credits=[api.WatchCredit(id=7, bytes=10 << 20)]))))
        assert connection.read_until(lambda: rows() == 40)


def test_integers_and_text_bind_to_other_types(node):
    key = uuid.uuid4()
    with Connection(node.address) as connection:
        def error_of(*values):
            stream = connection.call("Session", in_session("INSERT INTO k.t (k, id, n) VALUES (?, ?, ?)", *values))
            return responses_of(stream, api.SessionResponse)[0].answers[0].error.message

        assert error_of(api.Value(bigint=-5), api.Value(text=str(key)), api.Value(int=-6)) == ""
        assert error_of(api.Value(bigint=1 << 31), api.Value(), api.Value()) == "bind marker 1 (k): the integer is out of range for type int"
    with tholos.connect(node.address) as db:
        assert db.execute("SELECT id, n FROM k.t WHERE k = -5").one() == (key, -6)


def test_a_drained_node_tells_its_sessions_to_leave_or_ends_them(cluster):
    cluster.start(1)
    with Connection(cluster.addresses[0]) as connection:
        plain, asking = (connection.begin("Session", metadata=each, end=False) for each in ((), NOTICES))
        connection.read_until(lambda: asking.data)
        cluster.tool("nodetool", "drain")
        assert connection.read_until(lambda: plain.ended) and plain.status == "UNAVAILABLE"
        notices = [each.notice.leave for each in responses_of(asking, api.SessionResponse)]
        assert not asking.ended and not notices[0] and notices[-1]


def test_only_its_own_key_takes_over_a_login(cluster):
    def error_of(key):
        stream = connection.call("Session", in_session("SELECT key FROM system.local"), [("tholos-login-key", key)])
        return responses_of(stream, api.SessionResponse)[0].answers[0].error.message

    cluster.start(1, **PASSWORDS)
    cluster.cql("CREATE ROLE web WITH PASSWORD = 'first' AND LOGIN = true")
    with Connection(cluster.addresses[0], [("authorization", "Basic " + base64.b64encode(b"web:first").decode())]) as connection:
        assert error_of("a" * 16) == ""
        cluster.cql("ALTER ROLE web WITH PASSWORD = 'second'")
        assert [bool(error_of(key)) for key in ("a" * 16, "b" * 16, "")] == [False, True, True]


def headers(fields, flags=0):
    return frame(HEADERS, END_HEADERS | flags, 1, hpack.Encoder().encode(fields))


@pytest.mark.parametrize(("frames", "code"), [
    *((headers({":status": status}, END_STREAM), code) for status, code in (
        ("400", "INTERNAL"), ("401", "UNAUTHENTICATED"), ("403", "PERMISSION_DENIED"), ("404", "UNIMPLEMENTED"), ("413", "UNKNOWN"),
        ("429", "UNAVAILABLE"), ("500", "UNKNOWN"), ("502", "UNAVAILABLE"), ("503", "UNAVAILABLE"), ("504", "UNAVAILABLE"))),
    *((frame(RST_STREAM, 0, 1, error.to_bytes(4)), code) for error, code in (
        (0, "INTERNAL"), (2, "INTERNAL"), (7, "UNAVAILABLE"), (8, "CANCELLED"), (11, "RESOURCE_EXHAUSTED"), (12, "PERMISSION_DENIED"))),
    (headers({":status": "200", "content-type": "text/html"}), "UNKNOWN"),
    (headers({":status": "100"}) + headers(GRPC | {"grpc-status": "5"}, END_STREAM), "NOT_FOUND"),
    (headers(GRPC) + frame(DATA, END_STREAM, 1, message(b"")), "INTERNAL"),
    (headers(GRPC) + frame(DATA, 0, 1, message(b"abc")[:-1]) + headers({"grpc-status": "0"}, END_STREAM), "INTERNAL"),
], ids=lambda each: each if isinstance(each, str) else "")
def test_python_has_the_statuses_of_grpcs_documents(network, frames, code):
    with socket.create_server((network.new_address(), 0)) as server:
        with contextlib.closing(Channel("{}:{}".format(*server.getsockname()), Login({}))) as channel:
            stream = channel.call("GetTopology", b"", lambda: None)
            with server.accept()[0] as connection:
                connection.recv(len(PREFACE))
                connection.sendall(frame(SETTINGS))
                eventually(lambda: stream.id)
                connection.sendall(frames)
                assert eventually(lambda: stream.end).code == code


def test_python_connects_ever_less_often(network):
    def refuse():
        with contextlib.suppress(OSError):
            while True:
                server.accept()[0].close()
                times.append(time.monotonic())

    times = []
    with socket.create_server((network.new_address(), 0)) as server:
        threading.Thread(target=refuse, daemon=True).start()
        with pytest.raises(tholos.UnavailableError):
            tholos.connect("{}:{}".format(*server.getsockname()), timeout=5)
    assert len(times) <= 7, times


def test_a_signal_handler_may_call_the_python_client(node, monkeypatch):
    """The handler runs once without a lock of the client, and once while its thread holds one."""
    def handle(*_):
        try:
            outcomes.append(db.execute("SELECT k FROM k.t WHERE k = 1").one())
        except tholos.Error as error:
            outcomes.append(error.message)
            watch.close()
            db.close()

    def rows():
        yield [-1]
        signal.raise_signal(signal.SIGUSR1)
        monkeypatch.setattr(Session, "submit", submit_with_signal)
        yield [-2]

    def submit_with_signal(session, *arguments):
        monkeypatch.undo()
        with session._lock:
            signal.raise_signal(signal.SIGUSR1)
        session.submit(*arguments)

    outcomes, earlier = [], signal.signal(signal.SIGUSR1, handle)
    with tholos.connect(node.address) as db, db.watch("SELECT k FROM k.t") as watch, contextlib.suppress(tholos.FailedRowsError):
        db.execute_many("INSERT INTO k.t (k) VALUES (?)", rows())
    signal.signal(signal.SIGUSR1, earlier)
    assert outcomes == [(1,), "a signal handler or a finalizer has interrupted the client, so it cannot make a request"]
    assert db._shared.nodes._all == {}
