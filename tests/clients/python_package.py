"""What is particular to the Python package. scenarios_test.py starts the nodes that the environment names."""
import asyncio
import datetime as dt
import functools
import os
import random
import socket
import threading
import time
import unittest
from decimal import Decimal
from ipaddress import ip_address
from unittest import mock
from uuid import UUID, uuid4

import tholos
from tholos._token import token_of
from tholos.v1 import tholos_pb2 as api

NODE, LOSSY, SECURE, CERTIFICATES = (os.environ[f"THOLOS_{name}"] for name in ("NODE", "LOSSY_NODE", "SECURE_NODE", "CERTIFICATES"))
ID = "50554d6e-29bb-11e5-b345-feff819cdc9f"
VALUES = [
    ("tinyint", "-128", -128), ("smallint", "258", 258), ("int", "-2", -2), ("bigint", str(2**63 - 1), 2**63 - 1),
    ("int", "null", None), ("int", "blobAsInt(0x)", tholos.EMPTY), ("varint", "128", 128), ("varint", str(-2**71), -2**71),
    ("decimal", "-1.50", Decimal("-1.50")), ("float", "0.5", 0.5), ("double", "0.1", 0.1), ("boolean", "false", False),
    ("ascii", "''", ""), ("text", "'é😀'", "é😀"), ("blob", "0x00ff", b"\0\xff"), ("uuid", ID, UUID(ID)), ("timeuuid", ID, UUID(ID)),
    ("timestamp", "-1", dt.datetime.fromisoformat("1970-01-01T01:59:59.999+02:00")), ("date", "'1969-12-31'", dt.date(1969, 12, 31)),
    ("time", "'01:02:03.000004'", tholos.Time(1, 2, 3, 4)), ("duration", "-1y2d3s", tholos.Duration(-12, -2, -3 * 10**9)),
    ("inet", "'2001:db8::1'", ip_address("2001:db8::1")), ("list<int>", "[2, 1]", [2, 1]), ("frozen<set<int>>", "{-1, 8}", {8, -1}),
    ("map<frozen<list<int>>, text>", "{[1]: 'a'}", {(1,): "a"}), ("tuple<int, text>", "(1, null)", (1, None)),
    ("vector<float, 2>", "[1, 0.5]", [1.0, 0.5]), ("vector<text, 2>", "['a', 'bc']", ["a", "bc"])]
INSERT, INCREMENT = "INSERT INTO t (k, v) VALUES (?, ?)", "UPDATE counts SET n = n + 1 WHERE k = ?"
connect = functools.partial(tholos.connect, timeout=60)
db = connect(NODE)


def value_of(select, *values):
    return db.execute(select, values).one()[0]


class Package(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls):
        db.execute("CREATE KEYSPACE python WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 1}")
        db.execute("USE python")
        db.execute("CREATE TYPE place (name text, floor int)")
        columns = ", ".join(f"c{i} {each[0]}" for i, each in enumerate(VALUES))
        for table in (f"t (k int PRIMARY KEY, v text, p frozen<place>, {columns})", "counts (k int PRIMARY KEY, n counter)",
                      "pairs (a blob, b blob, PRIMARY KEY ((a, b)))", "blobs (a blob PRIMARY KEY)", "drawn (k uuid PRIMARY KEY)",
                      "events (k int, c int, PRIMARY KEY (k, c)) WITH cdc = true"):
            db.execute(f"CREATE TABLE {table}")

    def fails(self, pattern, function, *arguments, maybe_applied=False, **options):
        with self.assertRaisesRegex(tholos.Error, pattern) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.maybe_applied, maybe_applied)

    def test_values_equal_their_literals(self):
        for i, (name, literal, value) in enumerate(VALUES):
            with self.subTest(name):
                db.execute(f"UPDATE t SET c{i} = {literal} WHERE k = 1")
                db.execute(f"UPDATE t SET c{i} = ? WHERE k = 2", [value])
                written, bound = db.execute(f"SELECT c{i}, toJson(c{i}) FROM t WHERE k IN (1, 2)")
                self.assertEqual((written[0], type(written[0]), written[1]), (value, type(value), bound[1]))

    def test_writes_follow_the_clusters_clock(self):
        real = time.time_ns
        for hours in -1, 1:
            with mock.patch("time.time_ns", lambda hours=hours: real() + hours * 3600 * 10**9), connect(NODE, keyspace="python") as wrong:
                wrong.execute(INSERT, [21 + hours, "wrong clock"])
            stamped = value_of("SELECT writetime(v) FROM t WHERE k = ?", 21 + hours)
            self.assertAlmostEqual(stamped / 1e6, time.time(), delta=600)

    def test_user_types_and_rows_have_names(self):
        db.execute("UPDATE t SET p = ? WHERE k = 3", [{"floor": 2}])
        row = db.execute("SELECT k, p FROM t WHERE k = 3 AND p = {name: null, floor: 2} ALLOW FILTERING").one()
        self.assertEqual((row["k"], row.p.floor, dict(row.p)), (3, 2, {"name": None, "floor": 2}))

    def test_bad_values_name_their_marker(self):
        columns = {each[0]: f"c{i}" for i, each in enumerate(VALUES)} | {"place": "p"}
        for name, value in [*((name, object()) for name in columns), ("tinyint", 128), ("int", "1"), ("int", 1.5), ("ascii", "é"),
                            ("float", 1e300), ("decimal", Decimal("NaN")), ("timestamp", dt.datetime.fromisoformat("2024-01-01")),
                            ("timeuuid", UUID(int=4 << 76)), ("list<int>", [None]), ("vector<float, 2>", [1]), ("place", {"no": 1})]:
            with self.subTest(name, value=value):
                column = columns[name]
                self.fails(rf"INVALID_ARGUMENT.*\b{column}\b", db.execute, f"INSERT INTO t (k, {column}) VALUES (?, ?)", [4, value])
        self.fails("takes 2 values", db.execute, INSERT, [4])
        self.assertIsNone(db.execute("SELECT * FROM t WHERE k = 4").one())

    def test_named_values_unset_and_null(self):
        update = "UPDATE t SET v = :value WHERE k = :id"
        for value, stored in ("a", "a"), (tholos.UNSET, "a"), (None, None):
            db.execute("INSERT INTO t (k) VALUES (5)")
            db.execute(update, {"id": 5, "value": value})
            self.assertEqual(value_of("SELECT v FROM t WHERE k = 5"), stored)
        self.fails("takes the values", db.execute, update, {"id": 5})

    def test_batches(self):
        db.execute(tholos.Batch([(INSERT, [6, "a"]), ("INSERT INTO t (k, v) VALUES (7, 'b')", [])]), timestamp=42)
        self.assertEqual(list(db.execute("SELECT v, writetime(v) FROM t WHERE k IN ?", [[6, 7]])), [("a", 42), ("b", 42)])
        claim = tholos.Batch([(INSERT + " IF NOT EXISTS", [8, "a"])])
        self.assertEqual([db.execute(claim).applied for _ in range(2)], [True, False])
        with connect(LOSSY, keyspace="python") as lossy:
            lossy.execute(tholos.Batch([(INCREMENT, [1]), (INCREMENT, [2])], "COUNTER"))
        self.assertEqual(list(db.execute("SELECT n FROM counts WHERE k IN (1, 2)")), [(1,), (1,)])

    def test_tokens(self):
        generator = random.Random(1)
        for size in range(1, 70):
            db.execute("INSERT INTO blobs (a) VALUES (?)", [generator.randbytes(size)])
            db.execute("INSERT INTO pairs (a, b) VALUES (?, ?)", [generator.randbytes(size - 1), generator.randbytes(4 * size)])
        for token, *key in [*db.execute("SELECT token(a), a FROM blobs"), *db.execute("SELECT token(a, b), a, b FROM pairs")]:
            self.assertEqual(token_of([len(part).to_bytes(4) + part for part in key]), token, key)

    @mock.patch("tholos._nodes.TURN_SECONDS", 0)
    def test_requests_go_to_the_replica(self):
        with connect(NODE, datacenter="west") as west:
            peers = west.execute("SELECT peer, tokens FROM system.peers")
            ring = sorted((int(token), f"{peer}:9043") for peer, tokens in peers for token in tokens)
        with connect(NODE, keyspace="python") as client:
            nodes = client._shared.nodes
            client.execute(INSERT, [100, ""])  # Any node may prepare it.
            nodes.session = mock.Mock(wraps=nodes.session)
            for key in range(100, 140):
                nodes.session.reset_mock()
                client.execute(INSERT, [key, ""])
                token = value_of("SELECT token(k) FROM t WHERE k = ?", key)
                first_choice = nodes.session.call_args_list[0].args[0]
                self.assertEqual(first_choice.address, next((each for each in ring if each[0] >= token), ring[0])[1])

    @mock.patch("tholos._nodes.TURN_SECONDS", 0)
    def test_requests_stay_in_the_datacenter(self):
        for given, used in ("", "east"), ("west", "west"):
            with connect(NODE, datacenter=given) as client:
                self.assertEqual({client.execute("SELECT data_center FROM system.local").one()[0] for _ in range(20)}, {used})
        self.fails("no datacenter", connect, NODE, datacenter="north")

    def test_only_protected_writes_are_sent_again(self):
        with connect(LOSSY, keyspace="python") as lossy:
            self.fails("lost", lossy.execute, INCREMENT, [3], request_id=None, maybe_applied=True)
            self.fails("lost", lossy.execute, "INSERT INTO drawn (k) VALUES (uuid()) IF NOT EXISTS", maybe_applied=True)
        self.assertEqual([value_of("SELECT n FROM counts WHERE k = 3"), value_of("SELECT count(*) FROM drawn")], [1, 1])

    async def test_a_lone_write_applies_once_after_its_answer_is_lost(self):
        with connect(LOSSY, keyspace="python") as lossy:
            lossy.execute(INCREMENT, [5])
        async with await tholos.connect_async(LOSSY, keyspace="python", timeout=60) as lossy:
            await lossy.execute(INCREMENT, [5])
        self.assertEqual(value_of("SELECT n FROM counts WHERE k = 5"), 2)

    def test_errors_have_the_detail_of_the_node(self):
        with self.assertRaises(tholos.Error) as caught:
            db.execute("SELECT FROM")
        self.assertEqual(caught.exception.detail.kind, api.ErrorDetail.SYNTAX)

    def test_a_connection_outlives_its_password(self):
        login = functools.partial(connect, SECURE, ca=f"{CERTIFICATES}/ca.crt")
        with login(user="tholos", password="secret") as admin:
            admin.execute("CREATE ROLE worker WITH LOGIN = true AND PASSWORD = 'old'")
            with login(user="worker", password="old") as client:
                client.execute("SELECT key FROM system.local")
                admin.execute("ALTER ROLE worker WITH PASSWORD = 'new'")
                self.assertEqual(client.execute("SELECT key FROM system.local").one(), ("local",))

    def test_the_contact_point_is_probed_before_all_old_addresses_have_timed_out(self):
        silent = [self.enterContext(socket.create_server((NODE, 0))) for _ in range(100)]  # Each probe would take two seconds.
        old = [api.TopologyNode(address=f"{NODE}:{each.getsockname()[1]}", datacenter="east", up=True) for each in silent]
        with connect(NODE) as client:
            nodes, found = client._shared.nodes, threading.Event()
            tick = nodes._tick

            def install_old_addresses():
                source, contact = nodes._all.setdefault(old[0].address, tholos._nodes.Node(old[0].address)), nodes._contacts[0]
                nodes._install(source, api.Topology(cluster_name="tholos", cluster_id=nodes._cluster_id, nodes=old))
                contact.version, contact.probe, nodes._tick, nodes._install = b"", None, tick, lambda *_: found.set()

            nodes._tick = install_old_addresses
            self.assertTrue(found.wait(60))

    def test_a_list_of_hosts_is_refused_with_advice(self):
        with self.assertRaisesRegex(TypeError, r"connect\(\*hosts\)"):
            tholos.connect([NODE])

    def test_the_application_can_repeat_its_request_id(self):
        for request_id in [uuid4()] * 2:
            db.execute(INCREMENT, [4], request_id=request_id)
        self.assertEqual(value_of("SELECT n FROM counts WHERE k = 4"), 1)

    def test_refusals_are_not_applied(self):
        self.fails("INVALID_ARGUMENT", db.execute, "INSERT INTO missing (k) VALUES (1)")

    def test_tls_and_logins(self):
        ca = f"{CERTIFICATES}/ca.crt"
        for login in ({"user": "tholos", "password": "secret"},
                      {"certificate": f"{CERTIFICATES}/client.crt", "key": f"{CERTIFICATES}/client.key"}):
            with connect(SECURE, ca=ca, **login) as client:
                self.assertEqual(client.execute("LIST ROLES OF tholos").one().role, "tholos")
        self.fails("UNAUTHENTICATED", connect, SECURE, ca=ca, user="nobody", password="wrong")
        self.fails("not logged in", connect, SECURE, ca=ca)
        self.fails("TLS", connect, SECURE, timeout=0.2)

    async def test_cancellation_loses_no_answer_and_no_change(self):
        async with await tholos.connect_async(NODE, keyspace="python", timeout=60) as client:
            tasks = [asyncio.create_task(client.execute("SELECT (int) ? FROM system.local", [i])) for i in range(40)]
            await asyncio.sleep(0)
            for task in tasks[::2]:
                task.cancel()
            self.assertEqual([(await task).one()[0] for task in tasks[1::2]], list(range(1, 40, 2)))
            with await client.watch("SELECT * FROM events WHERE k = ?", [1]) as watch:
                async def next_change():
                    return await anext(change async for response in watch for change in response.changes)

                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(next_change(), 0.1)
                await client.execute("DELETE FROM events WHERE k = 1 AND c > 2 AND c <= 5")
                change = await asyncio.wait_for(next_change(), 60)
                self.assertEqual((change.kind, change.start, change.end), ("delete_range", ((2,), False), ((5,), True)))

    def test_close_ends_watches_and_threads(self):
        before = set(threading.enumerate())
        with connect(NODE, keyspace="python") as client:
            client.execute(INSERT, [9, ""])
            threading.Thread(target=list, args=[client.watch("SELECT * FROM events")], daemon=True).start()
            started = set(threading.enumerate()) - before
        self.fails("closed", client.execute, INSERT, [9, ""])
        for thread in started:
            if thread.is_alive():
                thread.join(30)
            self.assertFalse(thread.is_alive(), thread)


with db:
    unittest.main()
