"""Transactions through the unmodified Python driver on three real nodes."""
import functools
import itertools
import json
import time
import uuid

import pytest
from cassandra import ConsistencyLevel, InvalidRequest, Unauthorized, Unavailable
from cassandra.policies import FallthroughRetryPolicy, RoundRobinPolicy
from cassandra.protocol import ConfigurationException
from cassandra.query import BatchStatement, SimpleStatement, tuple_factory
from harness import PASSWORD, PASSWORDS, Cluster, eventually

SCHEMA = """
    CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
    CREATE KEYSPACE bank WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
    CREATE KEYSPACE fragile WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE shop.stock (k int PRIMARY KEY, v int);
    CREATE TABLE shop.orders (k int PRIMARY KEY, v int) WITH cdc = true;
    CREATE TABLE bank.accounts (k int PRIMARY KEY, v int) WITH cdc = true;
    CREATE TABLE fragile.notes (k int PRIMARY KEY, v int);
    CREATE TABLE shop.wide (k int, c int, v text, PRIMARY KEY (k, c));
    CREATE TYPE shop.box (width int, sizes frozen<list<int>>);
    CREATE TABLE shop.parts (k int PRIMARY KEY, l list<int>, s set<int>, m map<text, int>, box box);
    CREATE TABLE shop.lines (k int, c int, v int, PRIMARY KEY (k, c)) WITH transactional_mode = 'full';
    CREATE TABLE shop.ordered (k int PRIMARY KEY, v int) WITH transactional_mode = 'full'"""
CHECKOUT = """BEGIN TRANSACTION
    LET stock = (SELECT v FROM shop.stock WHERE k = :k);
    SELECT stock.v;
    IF stock.v > 0 THEN
      UPDATE shop.stock SET v -= 1 WHERE k = :k;
      UPDATE bank.accounts SET v -= 10 WHERE k = :k;
      INSERT INTO shop.orders (k, v) VALUES (:k, stock.v);
    END IF
    COMMIT TRANSACTION"""
# These are the stock, the balance and the order of one key.
UNSOLD, SOLD_ONE, SOLD_TWO = (2, 100, None), (1, 90, 2), (0, 80, 1)


class Database:
    def __init__(self, cluster):
        self.cluster, self.keys = cluster, itertools.count(7_000_001)
        cluster.cql(SCHEMA)
        self.session = self.connect("tholos")
        self.checkout = self.session.prepare(CHECKOUT)

    def connect(self, role, on=None):
        profile = {"retry_policy": FallthroughRetryPolicy(), "consistency_level": ConsistencyLevel.QUORUM, "row_factory": tuple_factory}
        return self.cluster.connect(on, role=role, profile=profile if on else profile | {"load_balancing_policy": RoundRobinPolicy()})

    def run(self, statement, values=None, node=0, session=None, **options):
        session = session or self.session
        host = session.cluster.metadata.get_host(self.cluster.addresses[node])
        return list(session.execute(statement, values, host=host, **options))

    def refuses(self, kind, text, *arguments, **options):
        with pytest.raises(kind) as refusal:
            self.run(*arguments, **options)
        assert text in str(refusal.value)

    def new_key(self):
        key = next(self.keys)
        self.run(transaction(put("shop.stock", key, 2), put("bank.accounts", key, 100)))
        return key

    def state(self, key):
        return self.run(transaction(f"LET s = (SELECT v FROM shop.stock WHERE k = {key})",
                                    f"LET a = (SELECT v FROM bank.accounts WHERE k = {key})",
                                    f"LET o = (SELECT v FROM shop.orders WHERE k = {key})", "SELECT s.v, a.v, o.v"))[0]

    def audited(self, event):
        lines = (self.cluster.nodes[0].data / "audit.log").read_text().split("\n")[:-1]
        return [entry for entry in map(json.loads, lines) if entry["event"] == event]


@pytest.fixture(scope="module")
def db():
    with Cluster(shards=1, authorizer="roles", audit_log="audit.log", audit_statements="bank", **PASSWORDS) as cluster:
        cluster.start(3)
        yield Database(cluster)


def transaction(*statements):
    return f"BEGIN TRANSACTION {'; '.join(statements)}; COMMIT TRANSACTION"


def put(table, key, value):
    return f"INSERT INTO {table} (k, v) VALUES ({key}, {value})"


def new_request_id():
    return {"tholos.request_id": uuid.uuid4().bytes}


def test_prepared_and_unprepared_transactions_span_keyspaces(db):
    for statement in (db.checkout, CHECKOUT.replace(":k", "%(k)s")):
        key = db.new_key()
        for node, result, state in ((0, (True, 2), SOLD_ONE), (1, (True, 1), SOLD_TWO), (2, (False, 0), SOLD_TWO)):
            assert db.run(statement, {"k": key}, node) == [result]
            assert db.run(f"SELECT v FROM bank.accounts WHERE k = {key}") == [(state[1],)]
            assert db.state(key) == state
        assert db.session.execute(statement, {"k": key}).column_names == ["[applied]", "stock.v"]


def test_references_have_elements_and_fields(db):
    key, let = db.new_key(), "LET r = (SELECT * FROM shop.parts WHERE k = 1)"
    db.run("INSERT INTO shop.parts (k, l, s, m, box) VALUES (1, [4, 5], {7}, {'a': 1}, {width: 2, sizes: [8]})")
    assert db.run(transaction(let, "SELECT r.l[1], r.s[7], r.m['a'], r.box.width, r.box.sizes[0]")) == [(5, 7, 1, 2, 8)]
    assert db.run(transaction(let, "SELECT r.l[2], r.l[-1], r.s[0], r.m['b']")) == [(None,) * 4]
    add = db.session.prepare(transaction(let, f"IF r.m[?] = 1 THEN UPDATE shop.stock SET v += r.l[?] WHERE k = {key}; END IF"))
    assert [db.run(add, [name, 1]) for name in "ab"] == [[(True,)], [(False,)]]
    assert db.state(key) == (7, 100, None)
    db.refuses(InvalidRequest, "no field", transaction(let, "SELECT r.box.depth"))
    db.refuses(InvalidRequest, "only one element", transaction(let, "SELECT r.s[1..9]"))


def test_the_final_select_takes_in_on_partitions(db):
    first, absent, last = db.new_key(), next(db.keys), db.new_key()
    select = db.session.prepare(transaction("SELECT k, v FROM shop.stock WHERE k IN ? LIMIT ?"))
    assert db.run(select, [[last, absent, first, last], 9]) == [(first, 2), (last, 2)]
    assert db.run(select, [[first, last], 1]) == [(first, 2)]
    db.refuses(InvalidRequest, "64 partitions", select, [list(range(65)), 1])
    db.refuses(InvalidRequest, "one partition", transaction("LET r = (SELECT v FROM shop.stock WHERE k IN (1, 2) LIMIT 1)", "SELECT r.v"))


def test_an_error_in_one_statement_applies_nothing(db):
    key = db.new_key()
    db.run(transaction(f"DELETE FROM bank.accounts WHERE k = {key}"))
    db.refuses(InvalidRequest, "null", db.checkout, {"k": key})
    assert db.state(key) == (2, None, None)


def test_a_request_id_applies_once_on_any_node(db):
    key, payload = db.new_key(), new_request_id()
    attempts = [db.session.execute_async(db.checkout, {"k": key}, custom_payload=payload) for _ in range(3)]
    assert [each.result().one() for each in attempts] == [(True, 2)] * 3
    assert db.state(key) == SOLD_ONE
    assert db.run(db.checkout, {"k": key}, custom_payload=new_request_id()) == [(True, 1)]
    assert db.run(db.checkout, {"k": key}, custom_payload=payload) == [(True, 2)]
    assert db.state(key) == SOLD_TWO


def test_each_table_needs_its_permission(db):
    needed = ("SELECT ON shop.stock", "MODIFY ON shop.stock", "SELECT ON bank.accounts", "MODIFY ON bank.accounts",
              "MODIFY ON shop.orders")
    db.run(f"CREATE ROLE clerk WITH PASSWORD = '{PASSWORD}' AND LOGIN = true")
    for permission in needed:
        db.run(f"GRANT {permission} TO clerk")
    key, clerk = db.new_key(), db.connect("clerk")
    prepared = clerk.prepare(CHECKOUT)
    for permission in needed:
        db.run(f"REVOKE {permission} FROM clerk")
        for statement in (prepared, CHECKOUT.replace(":k", "%(k)s")):
            db.refuses(Unauthorized, permission.split()[-1], statement, {"k": key}, session=clerk)
        db.run(f"GRANT {permission} TO clerk")
    assert db.state(key) == UNSOLD
    assert db.run(prepared, {"k": key}, session=clerk) == [(True, 2)]
    eventually(lambda: any(entry["role"] == "clerk" for entry in db.audited("refused")), seconds=10)


def test_a_transaction_is_audited_if_any_of_its_keyspaces_is(db):
    def entries(table):
        return [entry for entry in db.audited("statement") if entry["what"] == texts[table]]

    key = next(db.keys)
    texts = {table: transaction(put("shop.stock", "?", "?"), put(table, "?", "?"))
             for table in ("shop.orders", "bank.accounts")}
    for text in texts.values():
        db.run(db.session.prepare(text), [key] * 4)
    eventually(lambda: entries("bank.accounts"), seconds=10)
    assert [(entry["role"], entry["outcome"]) for entry in entries("bank.accounts")] == [("tholos", "OK")]
    assert entries("shop.orders") == []
    assert str(key) not in str(db.audited("statement"))


def test_watches_get_the_writes(db):
    def watch(table, *options):
        output = db.cluster.tool("watch", table, "--once", "--cursor", db.cluster.directory / table, *options)
        rows = [json.loads(line)["after"] for line in output.splitlines() if line.startswith("{")]
        return {row["v"] for row in rows if row and row["k"] == key}

    key = db.new_key()
    assert [watch(table, "--snapshot") for table in ("bank.accounts", "shop.orders")] == [{100}, set()]
    db.run(db.checkout, {"k": key})
    assert [watch(table) for table in ("bank.accounts", "shop.orders")] == [{90}, {2}]


def test_full_mode_is_described_and_reaches_prepared_statements(db):
    def is_described():
        return "transactional_mode = 'full'" in db.run("DESCRIBE TABLE shop.ordered")[0][-1]

    assert is_described()
    insert = db.session.prepare(put("shop.ordered", "?", 1) + " USING TIMESTAMP 5")
    db.cluster.cql("ALTER TABLE shop.ordered WITH transactional_mode = 'off'")
    assert not is_described()
    db.run(insert, [next(db.keys)])
    db.cluster.cql("ALTER TABLE shop.ordered WITH transactional_mode = 'full'")
    db.refuses(InvalidRequest, "TIMESTAMP", insert, [next(db.keys)])
    db.refuses(ConfigurationException, "'full' or 'off'", "ALTER TABLE shop.ordered WITH transactional_mode = 'on'")


def test_the_tail_that_cqlsh_needs_is_accepted(db):
    assert db.run(f"BEGIN TRANSACTION {put('shop.orders', db.new_key(), 1)}; COMMIT TRANSACTION; APPLY BATCH;") == [(True,)]


def test_mixed_reads_is_described_and_orders_writes(db):
    db.cluster.cql("CREATE TABLE shop.mixed (k int PRIMARY KEY, v int) WITH transactional_mode = 'mixed_reads'")
    described = db.run("DESCRIBE TABLE shop.mixed")[0][-1]
    assert "transactional_mode = 'mixed_reads'" in described, described
    db.cluster.cql(f"DROP TABLE shop.mixed; {described}")
    assert db.run("DESCRIBE TABLE shop.mixed")[0][-1] == described
    db.refuses(InvalidRequest, "TIMESTAMP", put("shop.mixed", 1, 1) + " USING TIMESTAMP 5")


def test_full_mode_serves_queries_at_ordinary_levels(db):
    db.run("UPDATE shop.lines SET v = 1 WHERE k IN (0, 1) AND c IN (0, 1, 2)")
    for level in ("ONE", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "ALL"):
        for query, page, values in (
                ("c FROM shop.lines WHERE k = 0 AND c = 1", 2, [1]),
                ("c FROM shop.lines WHERE k = 0 ORDER BY c DESC", 2, [2, 1, 0]),
                ("c FROM shop.lines WHERE k = 0 AND v = 1 ALLOW FILTERING", 2, [0, 1, 2]),
                ("c FROM shop.lines WHERE k IN (0, 1, 2) LIMIT 5", 2, [0, 1, 2, 0, 1]),
                ("c FROM shop.lines WHERE k IN (0, 1) ORDER BY c DESC LIMIT 3", None, [2, 2, 1]),
                ("sum(v) FROM shop.lines WHERE k IN (0, 1) GROUP BY k", 1, [3, 3]),
                ("DISTINCT k FROM shop.lines WHERE k IN (0, 1)", 1, [0, 1])):
            statement = SimpleStatement(f"SELECT {query}", consistency_level=getattr(ConsistencyLevel, level), fetch_size=page)
            assert (level, query, [row[0] for row in db.run(statement)]) == (level, query, values)
    assert db.run(f"SELECT count(*) FROM shop.lines WHERE k IN {tuple(range(64))}")[0][0] == 6
    db.refuses(InvalidRequest, "64", f"SELECT count(*) FROM shop.lines WHERE k IN {tuple(range(65))}")


def test_full_mode_orders_writes_and_batches_whatever_the_drivers_clock(db):
    key, backwards = db.new_key(), db.connect("tholos")
    backwards.cluster.timestamp_generator = functools.partial(next, itertools.count(1000, -1))
    batch = BatchStatement()
    batch.add(backwards.prepare(put("shop.ordered", "?", "?")), [key, 7])
    batch.add(backwards.prepare(put("bank.accounts", "?", "?")), [key, 70])
    text = f"BEGIN UNLOGGED BATCH {put('shop.stock', key, 60)}; {put('shop.ordered', key, 6)}; APPLY BATCH"
    for statement, rows in ((put("shop.ordered", key, 9), [(9,)]), (put("shop.ordered", key, 8), [(8,)]),
                            (batch, [(7,)]), (text, [(6,)]), (f"DELETE FROM shop.ordered WHERE k = {key}", [])):
        assert db.run(statement, session=backwards) == []
        assert db.run(f"SELECT v FROM shop.ordered WHERE k = {key}") == rows
    assert db.state(key) == (60, 70, None)


def test_copy_from_fills_a_table_in_full_mode(db):
    rows, path = [(key, -key) for key in range(200)], db.cluster.directory / "rows.csv"
    path.write_text("".join(f"{key},{value}\n" for key, value in rows))
    db.cluster.cql(f"TRUNCATE shop.ordered; COPY shop.ordered (k, v) FROM '{path}'")
    assert sorted(db.run("SELECT k, v FROM shop.ordered")) == rows


def test_a_transaction_may_have_64_partitions(db):
    assert db.run(transaction(*(put("shop.stock", key, 1) for key in range(64)))) == [(True,)]
    assert db.run(f"SELECT sum(v) FROM shop.stock WHERE k IN {tuple(range(64))}") == [(64,)]


def test_limits_are_refused_at_once(db):
    key = db.new_key()
    first = put("shop.stock", key, 0)
    large = db.session.prepare(transaction(first, "UPDATE shop.wide SET v = ? WHERE k IN (1, 2) AND c = 0"))
    for text, statement in (
            ("64 statements", transaction(first, *(put("shop.orders", each, 1) for each in range(64)))),
            ("64 partitions", transaction(first, f"DELETE FROM shop.orders WHERE k IN {tuple(range(64))}")),
            ("64 partitions", f"DELETE FROM shop.ordered WHERE k IN {tuple(range(65))}"),
            ("1000 rows", transaction(first, f"DELETE FROM shop.wide WHERE k = 0 AND c IN {tuple(range(1000))}")),
            ("bound values", large.bind(["x" * (2**20 + 1)])), ("writes", large.bind(["x" * 600_000]))):
        began = time.monotonic()
        db.refuses(InvalidRequest, text, statement)
        assert time.monotonic() - began < 2, text
    assert db.state(key) == UNSOLD


def test_unavailable_applies_nothing(db):
    def is_unavailable():
        try:
            db.run(read)
        except Exception as error:
            return isinstance(error, Unavailable)
        return False

    key, payload, replicas = db.new_key(), new_request_id(), db.session.cluster.metadata.get_replicas
    lost = next(k for k in db.keys if replicas("fragile", k.to_bytes(4, "big"))[0].address == db.cluster.nodes[2].address)
    read = transaction(f"SELECT v FROM fragile.notes WHERE k = {lost}")
    write = transaction(put("shop.stock", key, 0), put("fragile.notes", lost, 1), put("bank.accounts", key, 0))
    assert db.run(read) == []
    db.cluster.nodes[2].kill()
    eventually(is_unavailable, seconds=30)
    db.refuses(Unavailable, "", write, custom_payload=payload)
    at_all = SimpleStatement(CHECKOUT.replace(":k", str(key)), consistency_level=ConsistencyLevel.ALL)
    db.refuses(Unavailable, "ALL", at_all)
    assert db.state(key) == UNSOLD
    assert db.run(db.checkout, {"k": key}) == [(True, 2)]
    db.cluster.start()
    assert (db.run(read), db.state(key)) == ([], SOLD_ONE)
    db.run(write, custom_payload=payload)
    assert (db.run(read), db.state(key)) == ([(1,)], (0, 0, 2))


def test_a_setting_gives_the_result_of_cassandra(db):
    """It leaves node 3 with the setting, so it runs last."""
    last = db.cluster.nodes[2]
    last.kill()
    last.configure(transactions_return_applied=False)
    db.cluster.start()
    key, session = db.new_key(), db.connect("tholos", on=last)
    for statement, columns, rows in (
            (CHECKOUT.replace(":k", str(key)), ["stock.v"], [(2,)]),
            (transaction("SELECT v FROM shop.stock WHERE k = -1", put("bank.accounts", key, 5)), ["v"], []),
            (transaction(put("shop.orders", key, 6)), None, [])):
        result = session.execute(session.prepare(statement))
        assert (result.column_names, list(result)) == (columns, rows)
    assert db.state(key) == (1, 5, 6)
