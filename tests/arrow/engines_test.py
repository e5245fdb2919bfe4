"""DuckDB and Polars: their answers, and what travels."""
import datetime as dt
import decimal
import os
import random
import re
import shutil
import subprocess
import sys
import uuid

import adbc_driver_postgresql.dbapi
import duckdb
import polars as pl
import pyarrow as pa
import pytest
import tholos
from arrow.servers import keyspace_on, postgresql, separate_nodes
from harness import ROOT, SEED
from tholos._arrow.scan import Lane

START = dt.datetime(2026, 1, 1, tzinfo=dt.UTC)
SHOP = {"customers": "id int PRIMARY KEY, name text, country text, since date",
        "products": "id int PRIMARY KEY, category text, price decimal",
        "orders": "customer int, id bigint, placed timestamp, product int, quantity int, PRIMARY KEY (customer, id)"}
QUERIES = [
    "SELECT country, count(*), sum(quantity) FROM orders JOIN customers c ON c.id = customer GROUP BY country",
    """SELECT country, category, sum(price * quantity) FROM orders JOIN customers c ON c.id = customer JOIN products p ON p.id = product
       GROUP BY country, category""",
    "SELECT c.id, name FROM customers c LEFT JOIN orders o ON o.customer = c.id WHERE o.id IS NULL",
    "SELECT customer, id, sum(quantity) OVER (PARTITION BY customer ORDER BY id) FROM orders WHERE customer IN (3, 5, 8) AND id > 700",
    """SELECT * FROM (SELECT category, product, rank() OVER (PARTITION BY category ORDER BY sum(quantity) DESC) AS place
       FROM orders JOIN products p ON p.id = product GROUP BY category, product) AS ranked WHERE place <= 3""",
    "SELECT id, price FROM products p WHERE price > (SELECT min(price) * 2 FROM products q WHERE q.category = p.category)",
    "SELECT name FROM customers c WHERE NOT EXISTS (SELECT 1 FROM orders WHERE customer = c.id AND quantity > 8) "
    "AND since < DATE '2026-03-01'",
    """WITH monthly AS (SELECT extract(month FROM placed AT TIME ZONE 'UTC') AS nth, count(DISTINCT customer) AS buyers
                        FROM orders GROUP BY 1)
       SELECT nth, buyers - lag(buyers) OVER (ORDER BY nth) FROM monthly""",
    """SELECT a.customer, count(*) FROM orders a JOIN orders b ON a.customer = b.customer AND a.id < b.id AND a.product = b.product
       WHERE a.customer BETWEEN 10 AND 60 GROUP BY a.customer""",
    """SELECT country FROM customers WHERE id IN (SELECT customer FROM orders WHERE product IS NULL)
       UNION ALL SELECT category FROM products WHERE id NOT IN (SELECT product FROM orders WHERE product IS NOT NULL AND id < 50)"""]


def shop(rng):
    def some(values):
        return [None if rng.random() < 0.02 else value for value in values]

    return {"customers": pa.table({"id": range(300), "name": [f"Zoë {i}'s" for i in range(300)],
                                   "country": some(rng.choices(["DE", "JP", "BR"], k=300)),
                                   "since": [START.date() + dt.timedelta(rng.randrange(99)) for _ in range(300)]}),
            "products": pa.table({"id": range(80), "category": rng.choices("abcde", k=80),
                                  "price": some(decimal.Decimal(rng.randrange(1, 99999)).scaleb(-2) for _ in range(80))}),
            "orders": pa.table({"customer": [rng.randrange(280) for _ in range(5000)], "id": range(5000),
                                "product": some(rng.choices(range(80), k=5000)),
                                "placed": [START + dt.timedelta(minutes=rng.randrange(500_000)) for _ in range(5000)],
                                "quantity": rng.choices(range(1, 10), k=5000)})}


def comparable(rows):
    """ADBC gives a NUMERIC as text."""
    def plain(value):
        is_number = isinstance(value, int | float | decimal.Decimal) or re.fullmatch(r"-?[0-9.]+", str(value))
        return decimal.Decimal(value).as_integer_ratio() if is_number else value
    return sorted(([plain(value) for value in row] for row in rows), key=repr)


def test_ten_queries_agree_with_postgresql_also_while_a_node_is_killed(monkeypatch):
    tables = shop(random.Random(SEED))
    with postgresql() as (address, _), adbc_driver_postgresql.dbapi.connect(address) as rival, rival.cursor() as cursor:
        for name, rows in tables.items():
            cursor.adbc_ingest(name, rows)
        expected = [comparable(cursor.execute(query).fetchall()) for query in QUERIES]
    assert all(expected)
    with separate_nodes(3) as cluster, tholos.connect(cluster.addresses[0], timeout=60) as db:
        keyspace_on(db, "shop", 3)
        for name, rows in tables.items():
            db.execute(f"CREATE TABLE {name} ({SHOP[name]})")
            db.write_arrow(name, rows)
        sql = db.duckdb("shop", page_size=100)
        assert [comparable(sql.sql(query).fetchall()) for query in QUERIES] == expected
        pages, send = iter(range(30, -10**9, -1)), Lane._send

        def killing(lane, node, *arguments):
            if next(pages) == 0:
                cluster.nodes[cluster.addresses.index(node.address.partition(":")[0])].kill()
            return send(lane, node, *arguments)

        monkeypatch.setattr(Lane, "_send", killing)
        assert [comparable(sql.sql(query).fetchall()) for query in QUERIES] == expected
        assert len(cluster.running()) == 2


@pytest.fixture
def travelled(monkeypatch):
    """The batches that nodes have sent."""
    batches, next_page = [], Lane.next_page

    def noting(*arguments):
        page = next_page(*arguments)
        batches.append(page[0])
        return page

    monkeypatch.setattr(Lane, "next_page", noting)

    def take():
        rows, names = sum(map(len, batches)), {name for batch in batches for name in batch.schema.names}
        batches.clear()
        return rows, names

    return take


@pytest.fixture
def events(db):
    db.execute('CREATE TABLE "Events" (site text, day date, "at" timestamp, n int, note text, PRIMARY KEY ((site, day), "at", n))')
    rows = [(site, START.date() + dt.timedelta(day), START + dt.timedelta(seconds=second), n, None if n else f"{site} {second}")
            for site in ("a", "it's", 'é"') for day in range(3) for second in range(10) for n in range(2)]
    db.execute_many('INSERT INTO "Events" (site, day, "at", n, note) VALUES (?, ?, ?, ?, ?)', rows)
    return db.arrow('SELECT * FROM "Events"').read_all()


def test_only_the_needed_columns_and_keys_travel(db, events, travelled):
    sql, frame = db.duckdb(), db.polars('"Events"')
    travelled()
    assert sql.sql("SELECT count(*) FROM events").fetchall() == [(180,)]
    assert travelled() == (180, {"site"})
    assert len(sql.execute("SELECT note FROM events WHERE site = ? AND day = DATE '2026-01-02' AND \"at\" >= ? AND note IS NOT NULL",
                           ["it's", START + dt.timedelta(seconds=7)]).fetchall()) == 3
    assert travelled() == (6, {"site", "day", "at", "note"})
    assert sql.sql("SELECT sum(n) FROM events WHERE site IN ('a', 'é\"', 'none')").fetchall() == [(60,)]
    assert travelled() == (120, {"site", "n"})
    assert frame.filter(pl.col("site").is_in(["a", "b"]), pl.col("at") < START + dt.timedelta(seconds=1)).select("n").collect().height == 6
    assert travelled() == (6, {"site", "at", "n"})


def test_random_filters_give_the_rows_of_the_whole_table(db, events):
    rng, sql, frame, whole = random.Random(SEED), db.duckdb(prefix="live_"), db.polars('"Events"'), pl.from_arrow(events)
    sql.register("copy", events)
    sql.execute("CREATE TABLE stored AS SELECT * FROM copy")
    literals = {"site": ["", "a", "b", "it's", 'é"', "x" * 70_000], "day": [START.date() + dt.timedelta(i) for i in range(-1, 4)],
                "n": [-1, 0, 1, 1 << 40],
                "at": [START + dt.timedelta(microseconds=i) for i in (0, 1, 999_999, 3_000_000, 3_000_500)], "note": ["a 1", ""]}

    def condition(depth):
        if depth and rng.random() < 0.7:
            (a, x, p), (b, y, q), kind = condition(depth - 1), condition(depth - 1), rng.choice(["AND", "AND", "OR", "AND NOT"])
            return f"({a} {kind} {b})", x + y, {"AND": p & q, "OR": p | q, "AND NOT": p & ~q}[kind]
        name, operator = rng.choice(list(literals)), rng.choice(["=", "=", "<", "<=", ">", ">=", "<>", "IN"])
        column, values = pl.col(name), rng.choices(literals[name], k=2)
        if operator == "IN":
            return f'"{name}" IN (?, ?)', values, (column == values[0]) | (column == values[1])
        method = {"=": "eq", "<": "lt", "<=": "le", ">": "gt", ">=": "ge", "<>": "ne"}[operator]
        return f'"{name}" {operator} ?', values[:1], getattr(column, method)(values[0])

    for _ in range(200):
        where, values, expression = condition(2)
        live, stored = (sql.execute(f"SELECT site, day, n, note FROM {table} WHERE {where} ORDER BY ALL", values).fetchall()
                        for table in ("live_events", "stored"))
        assert live == stored, (where, values)
        assert sorted(frame.filter(expression).collect().rows(), key=repr) == sorted(whole.filter(expression).rows(), key=repr), expression


@pytest.mark.parametrize("options", ["", "'case_sensitive': 'false'", "'normalize': 'true'", "'ascii': 'true'"])
def test_random_lazy_queries_equal_those_on_a_copy_beside_any_index(db, cluster, options):
    names = ["Anna", "anna", "Zoe", "Zo\u00eb", "Zoe\u0308", "\u00c9mile", "emile", "b"]
    db.execute('CREATE TABLE t (shop int, "Name" text, n int, PRIMARY KEY (shop, "Name"))')
    db.execute_many('INSERT INTO t (shop, "Name", n) VALUES (?, ?, ?)', [[1, name, n] for n, name in enumerate(names)])
    rng, sql, frame = random.Random(SEED), db.duckdb(page_size=3), db.polars("t", page_size=3)
    copy = frame.collect()
    sql.execute("CREATE TABLE stored AS FROM t")
    db.execute("""CREATE CUSTOM INDEX ON t ("Name") USING 'sai'""" + (options and f" WITH OPTIONS = {{{options}}}"))
    cluster.tool("tasks", "--wait")
    for _ in range(60):
        live, plain, query = frame, copy.lazy(), "FROM {}"
        for _ in range(rng.randrange(1, 4)):
            (operator, method), name, rows = rng.choice([("=", "eq"), ("<", "lt"), (">=", "ge")]), rng.choice(names), rng.randrange(9)
            if rng.random() < 0.4:
                live, plain, query = live.head(rows), plain.head(rows), f"FROM ({query}) LIMIT {rows}"
            else:
                condition = getattr(pl.col("Name"), method)(name)
                live, plain, query = live.filter(condition), plain.filter(condition), f"FROM ({query}) WHERE Name {operator} '{name}'"
        assert live.collect().rows() == plain.collect().rows(), query
        assert sql.sql(query.format("t")).fetchall() == sql.sql(query.format("stored")).fetchall(), query


def test_polars_reads_nested_uuids_as_bytes(db):
    key = uuid.UUID(int=7)
    db.execute("CREATE TABLE t (k int PRIMARY KEY, s set<uuid>, m map<uuid, int>, p tuple<int, uuid>)")
    db.execute("INSERT INTO t (k, s, m, p) VALUES (1, ?, ?, ?)", [{key}, {key: 1}, (1, key)])
    assert db.polars("t").select("s", "p").collect().rows() == [([key.bytes], {"f0": 1, "f1": key.bytes})]
    assert repr(key.bytes) in repr(db.polars("t").collect()["m"].to_list())


def test_releases_that_are_too_old_are_refused(db, monkeypatch):
    monkeypatch.setattr(pl, "__version__", "1.38.1")
    monkeypatch.setattr(duckdb, "__version__", "1.5.6")
    for call in lambda: db.polars("t"), db.duckdb:
        with pytest.raises(ImportError, match=r"2\.0 or later"):
            call()


def test_uuids_as_strings_are_keys_too(db, travelled):
    db.execute("CREATE TABLE t (k uuid PRIMARY KEY, n int)")
    db.execute_many("INSERT INTO t (k, n) VALUES (?, ?)", [[uuid.UUID(int=n * 10), n] for n in range(20)])
    key = str(uuid.UUID(int=10))
    assert db.duckdb().execute("SELECT n FROM t WHERE k = ?", [key]).fetchall() == [(1,)]
    sql = db.duckdb(types={"t.k": pa.string()})
    travelled()
    assert sql.execute("SELECT n FROM t WHERE k = ?", [key]).fetchall() == [(1,)]
    assert travelled()[0] == 1
    assert sql.execute("SELECT n FROM t WHERE k IN (?, 'no uuid')", [key.upper()]).fetchall() == []
    frame = db.polars("t")
    travelled()
    assert frame.filter(pl.col("k") == key).collect().rows() == [(key, 1)]
    assert travelled()[0] == 1


def test_each_engine_compares_floats_in_its_own_way(db):
    db.execute("CREATE TABLE t (k int PRIMARY KEY, x double)")
    rows = pa.table({"k": range(5), "x": [float("nan"), float("inf"), 1.0, -0.0, None]})
    db.write_arrow("t", rows)
    sql, frame, whole, x = db.duckdb(), db.polars("t"), pl.from_arrow(rows), pl.col("x")
    for condition in x > 0.5, x >= 1, x == float("nan"), ~(x < 2), x.is_in([0.0]), (x > 0.5) & (pl.col("k") < 2):
        assert sorted(frame.filter(condition).select("k").collect()["k"]) == whole.filter(condition)["k"].to_list(), condition
    assert sql.sql("SELECT k FROM t WHERE x > 0.5 ORDER BY k").fetchall() == [(0,), (1,), (2,)]
    assert frame.select(pl.len()).collect().item() == 5 and frame.head(3).collect().height == 3
    assert frame.filter(pl.col("k") > 1).head(2).collect().height == 2 and frame.head(1).filter(pl.col("k") > 9).collect().height == 0


def test_duckdb_is_not_given_columns_that_differ_only_in_case(db):
    db.execute('CREATE TABLE t (k int PRIMARY KEY, "K" int)')
    with pytest.raises(ValueError, match="ignores the case"):
        db.duckdb()


def test_each_query_reads_the_present_rows_and_changes_are_errors(db):
    db.execute("CREATE TABLE t (k int PRIMARY KEY, v int)")
    mine = duckdb.connect()
    assert db.duckdb(connection=mine) is mine
    for count in range(1, 4):
        db.execute("INSERT INTO t (k, v) VALUES (?, 1)", [count])
        assert mine.sql("SELECT sum(v) FROM t").fetchall() == [(count,)]
    db.execute("DROP TABLE t")
    db.execute("CREATE TABLE t (k int PRIMARY KEY, v float)")
    with pytest.raises(duckdb.Error, match="another type now"):
        mine.sql("SELECT sum(v) FROM t").fetchall()
    for call in lambda: db.duckdb("none"), lambda: db.polars("none"):
        with pytest.raises(tholos.InvalidRequestError, match="none"):
            call()
    for call in lambda: db.polars("t WHERE k = 1"), lambda: db.duckdb(types={"v": pa.string()}), lambda: db.duckdb("a; b"):
        with pytest.raises(ValueError):
            call()


def test_a_program_ends_after_it_has_read_part_of_a_table(db, node, events):
    program = f"""import tholos
db = tholos.connect({node.address!r}, keyspace={db._shared.keyspace!r}, timeout=60)
sql, reader = db.duckdb(page_size=1), db.arrow('SELECT * FROM "Events"', page_size=1)
print(len(sql.sql("SELECT * FROM events LIMIT 1").to_arrow_table()), db.polars('"Events"', page_size=1).head(1).collect().height,
      len(reader.read_next_batch()))"""
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120, check=False)
    assert (ran.returncode, ran.stdout, ran.stderr) == (0, "1 1 1\n", "")


@pytest.mark.parametrize("page", ["guides/analytics.md", "reference/arrow.md"])
def test_the_examples_of_the_manual(cluster, node, tmp_path, page):
    cluster.cql("DROP KEYSPACE IF EXISTS debian")
    cluster.create_keyspace("debian", 1)
    cluster.tool("cql", "-f", ROOT / "deploy/debian-packages.cql")
    cluster.tool("load", "--table", "debian.packages", shutil.copy(ROOT / "deploy/debian-packages-sample.csv", tmp_path))
    blocks = re.findall("(?s)```python\n(.*?)```\n(?:```text\n(.*?)```)?", (ROOT / "docs" / page).read_text())
    assert len(blocks) > 2
    script = "\n".join(code for code, _ in blocks).replace("127.0.0.1", node.address)
    printed = subprocess.check_output([sys.executable, "-c", script], cwd=tmp_path, text=True,
                                      env={**os.environ, "MPLCONFIGDIR": str(tmp_path)})
    assert re.fullmatch("(?s)" + re.escape("".join(text for _, text in blocks)).replace(r"\.\.\.", ".*"), printed), printed
    assert page.startswith("reference") or next(tmp_path.glob("*.png")).stat().st_size > 5000
