"""Three nodes under load go from release 0.6 to this one under a hold, back, and forward for good.

A stock driver with a password sends the load at QUORUM. No request may fail, and no row may be lost.
"""
import collections
import contextlib
import json
import re
import time
import uuid

import pytest
import tholos
from cassandra import Unavailable, WriteTimeout
from doctor.operated_cluster import OperatedCluster
from harness import BIN, PASSWORDS, PATIENCE_SECONDS, Load, eventually, released

pytestmark = [pytest.mark.long, pytest.mark.story]
RELEASE, OLD_LEVEL, NEW_LEVEL = "07fc238", 13, 14
TABLES = {
    "wide": "(p int, c int, v text, PRIMARY KEY (p, c))",
    "queue": "(p int, c int, PRIMARY KEY (p, c))",
    "bags": "(p int PRIMARY KEY, s set<int>, m map<int, int>, l list<int>)",
    "orders": "(id int PRIMARY KEY, customer int)",
    "events": "(id int PRIMARY KEY, tag int) WITH compaction = {'class': 'TimeWindowCompactionStrategy'} AND default_time_to_live = 86400",
    "versions": "(p int PRIMARY KEY, v int)",
    "counts": "(p int PRIMARY KEY, with_id counter, plain counter)",
}
STEPS_PER_STAGE = 10
FILE_TROUBLE = re.compile("unreadable|cannot (be )?(read|open|decode)|corrupt|damaged|checksum|malformed|newer|"
                          "(unknown|unsupported|format) (version|format|field|kind)|has lost|restoring", re.IGNORECASE)


def text_of(number):
    return f"{number:08}" * 125


class Application:
    """The content of the tables follows from the number of times that each step has run."""

    def __init__(self, cluster):
        self.session = cluster.stock_session()
        self.prepared = {}
        self.coordinators = set()
        self.cluster = cluster
        self.steps = {step.__name__: step for step in (self.append, self.delete, self.collect, self.batch, self.swap, self.count,
                                                       self.log_in, self.grant)}
        self.load = cluster.enter_context(Load(self.steps, pause_seconds=0.03))

    def execute(self, query, *values, once=False):
        """The driver resends a request whose response is lost. With `once`, a request id keeps it from being applied twice."""
        if query not in self.prepared:
            self.prepared[query] = self.session.prepare(query)
        payload = {"tholos.request_id": uuid.uuid4().bytes} if once else None
        result = self.session.execute(self.prepared[query], values, custom_payload=payload)
        self.coordinators.add(result.response_future.coordinator_host.address)
        return [tuple(row) for row in result]

    def append(self, n):
        self.execute("INSERT INTO k.wide (p, c, v) VALUES (?, ?, ?)", n % 2, n, text_of(n))
        assert self.execute("SELECT v FROM k.wide WHERE p = ? AND c = ?", n // 2 % 2, n // 2) == [(text_of(n // 2),)]

    def delete(self, n):
        """Of each ten rows, it deletes the first by its key and the next three by a range."""
        self.execute("INSERT INTO k.queue (p, c) VALUES (0, ?)", n)
        if n % 10 == 9:
            self.execute("DELETE FROM k.queue WHERE p = 0 AND c = ?", n - 9)
            self.execute("DELETE FROM k.queue WHERE p = 0 AND c > ? AND c <= ?", n - 9, n - 6)

    def collect(self, n):
        self.execute("UPDATE k.bags SET s = s + ?, m[?] = ? WHERE p = ?", {n}, n, -n, n % 10)
        self.execute("UPDATE k.bags SET l = l + ? WHERE p = ?", [n], n % 10, once=True)

    def batch(self, n):
        self.execute("BEGIN BATCH INSERT INTO k.orders (id, customer) VALUES (?, ?); INSERT INTO k.events (id, tag) VALUES (?, ?); "
                     "APPLY BATCH", n, n % 50, -n, n % 50)
        assert (-n,) in self.execute("SELECT id FROM k.events WHERE tag = ?", n % 50)
        self.execute("SELECT id FROM k.by_customer WHERE customer = ? LIMIT 1", n % 50)

    def swap(self, n):
        (result,) = self.execute("UPDATE k.versions SET v = ? WHERE p = 0 IF v = ?", n + 1, n, once=True)
        assert result[0], result

    def count(self, _):
        self.execute("UPDATE k.counts SET with_id = with_id + 1 WHERE p = 0", once=True)
        self.execute("UPDATE k.counts SET plain = plain + 1 WHERE p = 0")

    def log_in(self, _):
        """A role has what its group was granted by the old release, and no more."""
        with tholos.connect(*self.cluster.addresses, user="clerk", password="of the clerk") as session:
            session.execute("SELECT v FROM k.versions")
            with contextlib.suppress(tholos.PermissionDeniedError):
                session.execute("SELECT v FROM k.wide LIMIT 1")
                raise AssertionError("the clerk has read a table without a grant")

    def grant(self, n):
        """A change that meets the end of the upgrade asks to be repeated."""
        for statement in f"CREATE ROLE IF NOT EXISTS r{n}", f"GRANT SELECT ON k.bags TO r{n}":
            try:
                self.session.execute(statement)
            except (Unavailable, WriteTimeout):
                self.session.execute(statement)
        time.sleep(0.1)

    def progress(self):
        return collections.Counter(request.kind for request in self.load.requests)

    def run_stage(self, nodes):
        """Returns when each step has run some more times, and each running node has coordinated a request."""
        before = self.progress()
        self.coordinators.clear()
        eventually(self.progress, lambda now: all(now[kind] >= before[kind] + STEPS_PER_STAGE for kind in self.steps))
        eventually(lambda: self.coordinators >= {node.address for node in nodes if node.process})
        self.load.assert_no_failure()

    def assert_rows(self):
        """Checks the writes of all steps that have ended. It leaves out later ones, so the load can go on."""
        done = self.progress()

        def first(count, query):
            return sorted(row for row in self.execute(query) if abs(row[0]) < count)
        assert first(done["append"], "SELECT c, v FROM k.wide") == [(n, text_of(n)) for n in range(done["append"])]
        settled = done["delete"] // 10 * 10
        assert first(settled, "SELECT c FROM k.queue") == [(n,) for n in range(settled) if n % 10 > 3]
        for p in range(10):
            added = list(range(p, done["collect"], 10))
            ((s, m, items),) = self.execute("SELECT s, m, l FROM k.bags WHERE p = ?", p)
            assert list(s)[:len(added)] == items[:len(added)] == added and all(m[n] == -n for n in added), (s, m, items)
        orders = [(n, n % 50) for n in range(done["batch"])]
        assert first(len(orders), "SELECT id, customer FROM k.orders") == orders
        eventually(lambda: first(len(orders), "SELECT id, customer FROM k.by_customer") == orders)
        indexed = [(-key, tag) for tag in range(50) for (key,) in self.execute("SELECT id FROM k.events WHERE tag = ?", tag)]
        assert sorted(indexed)[:len(orders)] == orders
        granted = {row.role for row in self.session.execute("LIST SELECT ON k.bags NORECURSIVE")}
        assert granted >= {f"r{n}" for n in range(done["grant"])}
        ((version,),) = self.execute("SELECT v FROM k.versions")
        ((with_id, plain),) = self.execute("SELECT with_id, plain FROM k.counts")
        in_flight = int(self.load.is_running())
        assert done["swap"] <= version <= self.progress()["swap"] + in_flight, (version, done)
        assert done["count"] <= with_id <= self.progress()["count"] + in_flight and plain >= done["count"], (with_id, plain, done)


class Rollout(OperatedCluster):
    def __init__(self, old):
        super().__init__(rack="a", balance_after=0, memory="512MiB", authorizer="roles", **PASSWORDS)
        self.traffic = None  # the Application, once its tables exist
        self.old, self.new = old / "tholosd", BIN / "tholosd"
        self.log_offsets = {}  # where the lines of each node's last start begin
        for _ in range(3):
            self.add().program = self.old

    def upgrade(self):
        return json.loads(self.tool("upgrade", "--json"))["upgrade"]

    def restart(self, node, program):
        self.tool("can-stop", node.address, "--wait", "--timeout", PATIENCE_SECONDS, on=self.nodes[0])
        node.stop()
        self.traffic.run_stage(self.nodes)
        node.program, self.log_offsets[node] = program, node.log_file.stat().st_size
        node.start()
        self.tool("status", "--wait-up", 3, "--restored", "--timeout", PATIENCE_SECONDS, on=node)
        self.traffic.run_stage(self.nodes)

    def rewrite_files(self):
        for node in self.nodes:
            self.tool("flush", on=node)
            self.tool("compact", "k", on=node)
        self.tool("repair", "k")

    def assert_held(self):
        upgrade = eventually(self.upgrade, lambda upgrade: all(node["holds"] for node in upgrade["nodes"]))
        assert upgrade["level"] == OLD_LEVEL and [node["known_level"] for node in upgrade["nodes"]] == 3 * [NEW_LEVEL], upgrade


@pytest.fixture(scope="module")
def cluster():
    with Rollout(released(RELEASE)) as cluster:
        yield cluster


def test_the_old_release_takes_the_load(cluster):
    cluster.start()
    eventually(lambda: cluster.run("tasks", "--wait"), lambda ran: ran.returncode == 0)  # The superuser appears after the start.
    cluster.create_table(3)
    cluster.cql("".join(f"CREATE TABLE k.{name} {definition};" for name, definition in TABLES.items()) +
                "CREATE INDEX ON k.events (tag); CREATE MATERIALIZED VIEW k.by_customer AS SELECT id, customer FROM k.orders "
                "WHERE customer IS NOT NULL AND id IS NOT NULL PRIMARY KEY (customer, id);"
                "CREATE ROLE clerks; CREATE ROLE clerk WITH LOGIN = true AND PASSWORD = 'of the clerk'; GRANT clerks TO clerk;"
                "GRANT SELECT ON k.versions TO clerks; INSERT INTO k.versions (p, v) VALUES (0, 0) IF NOT EXISTS")
    eventually(lambda: cluster.run("cql", "-e", "CONSISTENCY ALL; SELECT * FROM k.events WHERE tag = 0; SELECT * FROM k.by_customer"),
               lambda ran: ran.returncode == 0)
    cluster.traffic = Application(cluster)
    cluster.traffic.run_stage(cluster.nodes)


def test_the_first_node_is_upgraded_and_holds(cluster):
    cluster.restart(cluster.nodes[0], cluster.new)
    assert "It is not held" in cluster.tool("upgrade")
    assert "It is held" in cluster.tool("upgrade", "hold")
    assert "runs another release" in cluster.tool("upgrade", "finalize", on=cluster.nodes[0], code=1)


def test_the_others_are_upgraded_and_adopt_the_hold(cluster):
    for node in cluster.nodes[1:]:
        cluster.restart(node, cluster.new)
    cluster.assert_held()


def test_all_restart_under_the_hold(cluster):
    for node in cluster.nodes:
        cluster.restart(node, cluster.new)
    cluster.assert_held()


def test_the_new_release_rewrites_files_and_schema(cluster):
    cluster.rewrite_files()
    cluster.cql("ALTER TABLE k.wide ADD note text; CREATE TYPE k.point (x int, y int); CREATE ROLE reader WITH LOGIN = true AND "
                "PASSWORD = 'of the reader'; CREATE TABLE k.late (p int PRIMARY KEY); DROP TABLE k.late; TRUNCATE k.t;"
                "CREATE TABLE k.late (p int PRIMARY KEY, place point, v text, gone int); CREATE INDEX ON k.late (v);"
                "CONSISTENCY QUORUM; INSERT INTO k.late (p, place, v, gone) VALUES (1, {x: 4711, y: 2}, 'v', 3);"
                "ALTER TABLE k.late DROP gone; GRANT SELECT ON k.late TO reader")
    cluster.traffic.run_stage(cluster.nodes)
    cluster.assert_held()


def test_all_go_back(cluster):
    for node in cluster.nodes:
        cluster.restart(node, cluster.old)
    cluster.traffic.assert_rows()
    assert "4711" in cluster.cql("CONSISTENCY ALL; SELECT place FROM k.late WHERE v = 'v'",
                                 env={"THOLOS_USER": "reader", "THOLOS_PASSWORD": "of the reader"})


def test_the_old_release_reads_every_file(cluster):
    for node in cluster.nodes:
        cluster.tool("repair", "scrub", "k", on=node)
    cluster.rewrite_files()
    cluster.cql("ALTER TABLE k.late ADD again int")
    cluster.traffic.assert_rows()
    for node in cluster.nodes:
        lines = node.log_file.read_bytes()[cluster.log_offsets[node]:].decode().splitlines()
        complaints = list(filter(FILE_TROUBLE.search, lines))
        assert lines and not complaints, complaints


def test_the_hold_applies_to_the_second_upgrade(cluster):
    for node in cluster.nodes:
        assert (node.data / "hold-format-level").exists()
        cluster.restart(node, cluster.new)
    cluster.assert_held()


def test_the_doctors_command_finalizes(cluster):
    cluster.paste(cluster.reported("upgrade_held", "notice")["commands"], uncomment=True)
    assert cluster.upgrade()["level"] == NEW_LEVEL
    assert not any((node.data / "hold-format-level").exists() for node in cluster.nodes)
    cluster.gone("upgrade_held")
    eventually(lambda: any("roles have moved" in node.log() for node in cluster.nodes))
    cluster.traffic.run_stage(cluster.nodes)


def test_the_old_release_no_longer_starts(cluster):
    node = cluster.nodes[0]
    node.stop()
    node.program = cluster.old
    node.start()
    node.process.wait(20)
    assert node.wait() != 0
    assert "node.meta: format version 4" in node.log()
    node.program = cluster.new
    node.start()
    cluster.tool("status", "--wait-up", 3, "--restored", "--timeout", PATIENCE_SECONDS, on=node)


def test_no_request_failed_and_no_row_is_lost(cluster):
    load = cluster.traffic.load
    load.stop()
    load.assert_no_failure()
    cluster.traffic.assert_rows()
    print(f"steps: {dict(cluster.traffic.progress())}; the longest took {max(request.seconds for request in load.requests):.2f} s")
