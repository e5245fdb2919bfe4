"""What applications and scripts see when schemas change, memory is short and nodes stop."""
import concurrent.futures
import contextlib
import itertools
import signal
import socket
import subprocess
import threading
import time

import pytest
from cassandra import ConsistencyLevel, WriteTimeout
from cassandra.policies import FallthroughRetryPolicy, RoundRobinPolicy
from cassandra.protocol import OverloadedErrorMessage
from cassandra.query import BatchStatement
from harness import PASSWORDS, Cluster
from harness.grpc_api import Client, grpc


@pytest.fixture(scope="module")
def cluster():
    with Cluster(shards=1, memory="256MiB", balance_after=0) as cluster:
        cluster.start(4)
        cluster.create_keyspace("k", 3)
        cluster.cql("CREATE TABLE k.hits (k int PRIMARY KEY, n counter)")
        yield cluster


@contextlib.contextmanager
def connect(cluster, retry_policy=None, **options):
    session = cluster.connect(profile={"load_balancing_policy": RoundRobinPolicy(), "retry_policy": retry_policy,
                                       "consistency_level": ConsistencyLevel.QUORUM, "request_timeout": 40}, **options)
    with session.cluster:
        session.set_keyspace("k")
        yield session


def host(session, node):
    return session.cluster.metadata.get_host(node.address)


def test_a_new_column_does_not_repeat_a_transaction(cluster):
    cluster.cql("CREATE TABLE k.purses (k int PRIMARY KEY, paid list<int>)")
    for version in 3, 4, 5:
        with connect(cluster, protocol_version=version) as session:
            pay = session.prepare(f"BEGIN TRANSACTION SELECT * FROM purses WHERE k = {version}; "
                                  f"UPDATE purses SET paid += [?] WHERE k = {version}; COMMIT TRANSACTION")
            session.execute(pay, [1])
            cluster.cql(f"ALTER TABLE k.purses ADD a{version} text")
            paid = session.execute(pay, [2]).one().paid
            assert paid == [1], (version, paid)


def test_overloaded_applies_nothing(cluster):
    cluster.cql("CREATE TABLE k.documents (k int PRIMARY KEY, content blob); CREATE TABLE k.downloads (k int PRIMARY KEY)")
    text = ("BEGIN TRANSACTION SELECT content, content, content, content, content, content, content, content, content "
            "FROM k.documents WHERE k = ?; INSERT INTO k.downloads (k) VALUES (?); COMMIT TRANSACTION")
    with connect(cluster, FallthroughRetryPolicy()) as session, Client(cluster.nodes[0].address) as client:
        for k in range(41):
            session.execute("INSERT INTO documents (k, content) VALUES (%s, %s)", (k, bytes(100_000 if k else 1)))
        download, node, refused = session.prepare(text), host(session, cluster.nodes[0]), set()
        ids = itertools.count()
        # The node learns that the results are small, and then gets many requests for large ones at once.
        for _ in range(80):
            session.execute(download, (0, next(ids)), host=node)
        cluster.nodes[0].process.send_signal(signal.SIGSTOP)
        futures = {k: session.execute_async(download, (1 + k % 40, k), host=node) for k in itertools.islice(ids, 40)}
        time.sleep(0.3)
        cluster.nodes[0].process.send_signal(signal.SIGCONT)
        for k, future in futures.items():
            try:
                future.result()
            except OverloadedErrorMessage:
                refused.add(k)
        # A stream that nobody reads keeps the memory of its result.
        streams = {k: client.query(text.replace("?", "{}").format(1 + k % 40, k)) for k in itertools.islice(ids, 40)}
        time.sleep(1)
        for k, stream in streams.items():
            with contextlib.suppress(grpc.RpcError):
                list(stream)
            if stream.code() == grpc.StatusCode.RESOURCE_EXHAUSTED:
                refused.add(k)
        applied = {row.k for row in session.execute("SELECT k FROM downloads")}
        assert refused, "memory was never short"
        assert not refused & applied, f"{len(refused & applied)} of {len(refused)} refused transactions were applied"


def test_a_copy_on_another_connection_does_not_run(cluster):
    cluster.cql("CREATE TABLE k.ordered (k int PRIMARY KEY, l list<int>) WITH transactional_mode = 'full'")
    with connect(cluster, timestamp_generator=lambda: 7) as session:
        append = session.prepare("UPDATE ordered SET l += [?] WHERE k = 1")
        for statement in (append.bind([1]), append.bind([2]), BatchStatement().add(append, [3]), BatchStatement().add(append, [4]),
                          "BEGIN TRANSACTION UPDATE ordered SET l += [5] WHERE k IN (1, 2); COMMIT TRANSACTION"):
            for _ in range(2):
                session.execute(statement, host=host(session, cluster.nodes[0]))
            with pytest.raises(WriteTimeout):
                session.execute(statement, host=host(session, cluster.nodes[1]))
        assert session.execute("SELECT l FROM ordered WHERE k = 1").one().l == [1, 1, 2, 2, 3, 3, 4, 4, 5, 5]


def test_streams_and_exports_keep_their_columns(cluster):
    cluster.cql("CREATE TABLE k.people (k int PRIMARY KEY, email text, name text)")
    name = "n" * 20_000
    with Client(cluster.nodes[0].address) as client:
        insert = client.prepare(f"INSERT INTO k.people (k, email, name) VALUES (?, 'mail', '{name}')")
        for k in range(200):
            insert(k)
        kept, broken = (client.query("SELECT * FROM k.people", page_size=2) for _ in range(2))
        pages = [next(kept)]
        next(broken)
        with cluster.begin("cql", "-e", "COPY k.people TO STDOUT WITH PAGESIZE = 1") as export:
            lines = [export.stdout.readline()]
            cluster.cql("ALTER TABLE k.people ADD city text")
            lines += export.stdout
        assert sorted(lines) == sorted(f"{k},mail,{name}\n" for k in range(200)), "the export's columns have shifted"
        rows = [[value.text for value in row.values[1:]] for page in [*pages, *kept] for row in page.rows.rows]
        assert rows == [["mail", name]] * 200, "the stream's columns have shifted"
        cluster.cql("ALTER TABLE k.people DROP email")
        with contextlib.suppress(grpc.RpcError):
            list(broken)
        assert "column email was dropped" in broken.details(), broken.details()


def test_a_restart_and_a_decommission_repeat_no_increment(cluster):
    keys, over, acknowledged = itertools.count(), threading.Event(), set()
    with connect(cluster) as session, concurrent.futures.ThreadPoolExecutor(24) as pool:
        def increment():
            while not over.is_set():
                with contextlib.suppress(Exception):
                    session.execute("UPDATE hits SET n += 1 WHERE k = %s", [k := next(keys)])
                    acknowledged.add(k)
        for _ in range(24):
            pool.submit(increment)
        try:
            cluster.nodes[2].stop()
            cluster.start()
            with cluster.begin("decommission", cluster.nodes[3].address) as command, Client(cluster.nodes[0].address) as client:
                while command.poll() is None and client.execute("SELECT peer FROM system.peers").rows.row_count == 3:
                    pass
                with socket.socket() as probe:
                    assert probe.connect_ex((cluster.nodes[3].address, 9042)) != 0, "the node was removed before it was drained"
                command.communicate()
            cluster.nodes[3].wait()
        finally:
            over.set()
        pool.shutdown()
        counts = dict(iter(session.execute("SELECT k, n FROM hits")))
    assert acknowledged and acknowledged <= set(counts)
    assert set(counts.values()) == {1}, f"{sum(n != 1 for n in counts.values())} of {len(counts)} increments counted twice"


def test_commands_fail_if_they_do_less(cluster):
    with open("/dev/full", "w") as full:
        for words in ["status"], ["cql", "-e", "DESCRIBE SCHEMA"]:
            ran = cluster.run(*words, capture_output=False, stdout=full, stderr=subprocess.PIPE)
            assert ran.returncode != 0 and "incomplete" in ran.stderr, ran
    assert "BEGINTOKEN" in cluster.cql("COPY k.hits TO STDOUT WITH BEGINTOKEN = 5 AND ENDTOKEN = -5", code=1)
    with Cluster(shards=1) as secured:
        first = secured.add(**PASSWORDS)
        secured.env.clear()
        secured.start()
        local = {"on": first.socket}
        secured.cql("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                    "CREATE TABLE k.t (k int PRIMARY KEY)", **local)
        assert "k.t " in secured.tool("repair", "status", **local)
        secured.tool("repair", "resume", **local)
        _, second = secured.start(1, **PASSWORDS)
        commands = ["repair", "status"], ["repair", "--dropped-hints"]
        for words in commands:
            secured.tool(*words, **local)
        second.kill()
        for words in commands:
            assert second.address in secured.tool(*words, code=1, **local)
