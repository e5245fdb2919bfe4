"""db.write_arrow: data as its producers make it, and the rows that it refuses."""
import datetime as dt
import decimal
import subprocess
import sys
import uuid

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import tholos

ID, NOON = uuid.UUID(int=7), dt.datetime(2026, 1, 2, 12, tzinfo=dt.UTC)
TABLE = ("CREATE TABLE t (k int PRIMARY KEY, name text, n bigint, price decimal, at timestamp, day date, id uuid, tags set<text>, "
         "m map<text, int>)")
SELECT = "SELECT k, name, n, price, at, day, id, tags, m FROM t"
EXPECTED = [(1, "a", 5, decimal.Decimal("0.1"), NOON, NOON.date(), ID, {"x", "y"}, {"a": 1}), (2, *[None] * 8)]
SOURCES = {
    "pandas": lambda: pd.DataFrame({"K": [1, 2], " Name": pd.Categorical(["a", None]), "n": [5, None],
                                    "price": [0.1, None], "id": [ID, None],
                                    "at": pd.to_datetime(["2026-01-02 12:00", None]), "day": pd.to_datetime(["2026-01-02", None]),
                                    "tags": [["y", "x"], None], "m": [{"a": 1}, None]}).set_index("K"),
    "polars": lambda: pl.DataFrame({"k": [1, 2], "name": pl.Series(["a", None], dtype=pl.Categorical), "n": [5, None],
                                    "id": [ID.bytes, None],
                                    "price": [decimal.Decimal("0.1"), None], "at": [NOON, None], "day": [NOON.date(), None],
                                    "tags": [["x", "y"], None], "m": [[{"key": "a", "value": 1}], None]}),
    "duckdb": lambda: duckdb.sql(f"""SELECT 1 AS k, 'a' AS name, 5::HUGEINT AS n, 0.1 AS price,
                                     TIMESTAMPTZ '2026-01-02 13:00:00+01' AS "at",
                                     DATE '2026-01-02' AS day, UUID '{ID}' AS id, ['x', 'y'] AS tags, MAP {{'a': 1}} AS m
                                     UNION ALL BY NAME SELECT 2 AS k"""),
    "text": lambda: pa.table({"k": ["1", "2"], "name": ["a", None], "n": [" 5", None], "price": ["0.1", None],
                              "at": ["2026-01-02 13:00+01", None],
                              "day": ["2026-1-2", None], "id": [str(ID), None], "tags": ["{'x', 'y'}", None], "m": ['{"a": 1}', None]}),
}


@pytest.mark.parametrize("source", SOURCES)
def test_each_producer_gives_the_same_rows(db, source):
    db.execute(TABLE)
    assert db.write_arrow("t", SOURCES[source]()) == 2
    assert sorted(db.execute(SELECT)) == EXPECTED


def test_nulls_delete_values_unless_they_are_skipped(db):
    db.execute(TABLE)
    db.write_arrow("t", SOURCES["text"]())
    update = pa.table({"k": ["1"], "name": pa.nulls(1), "n": [6]})
    db.write_arrow("t", update, skip_nulls=True)
    assert db.execute("SELECT name, n FROM t WHERE k = 1").one() == ("a", 6)
    db.write_arrow("t", update)
    assert db.execute("SELECT name, n FROM t WHERE k = 1").one() == (None, 6)


def test_refused_rows_are_named_and_the_others_written(db):
    db.execute(TABLE)
    rows = [{"k": k, "n": 1.0, "at": NOON, "day": "2026-01-02", "tags": ["x"]} for k in range(3000)]
    wrong = {0: ("k", 1 << 40), 5: ("k", None), 1024: ("n", 1.5), 1500: ("at", NOON.replace(microsecond=1)), 2048: ("day", "2026-02-30"),
             2999: ("tags", [None])}
    for number, (name, value) in wrong.items():
        rows[number][name] = value
    with pytest.raises(tholos.FailedRowsError) as raised:
        db.write_arrow("t", pa.Table.from_pylist(rows).to_batches(700))
    assert [each.number for each in raised.value.failures] == list(wrong) and raised.value.tried == 3000
    for number, values, error in raised.value.failures:
        assert wrong[number][0] in error.message and values["k"] == rows[number]["k"] and not error.maybe_applied
    assert sorted(row.k for row in db.execute("SELECT k FROM t")) == [k for k in range(3000) if k not in wrong]


def test_data_of_another_shape_writes_nothing(db):
    db.execute(TABLE)
    for data, error, cause in [(pa.table({"k": [1], "nome": ["a"]}), ValueError, "nome"), (pa.table({"n": [1]}), ValueError, "lacks k"),
                               (pa.table({"k": [1], "K": [2]}), ValueError, "twice"),
                               (pa.table({"k": [1], "n": [NOON]}), TypeError, "column n"),
                               ([{"k": 1}], TypeError, "not list"), ("rows.parquet", TypeError, "not str")]:
        with pytest.raises(error, match=cause):
            db.write_arrow("t", data)
    assert db.write_arrow("t", []) == db.write_arrow("t", pa.table({"k": pa.array([], pa.int32())})) == 0
    assert db.execute(SELECT).one() is None


def refusals(db, data):
    with pytest.raises(tholos.FailedRowsError) as raised:
        db.write_arrow("t", data)
    return {number: error.message for number, _, error in raised.value.failures}


def test_a_blank_string_is_refused_except_in_a_column_of_text(db):
    db.execute(TABLE)
    db.write_arrow("t", SOURCES["text"]())
    for name in "n", "price", "at", "day", "id", "tags":
        assert all("blank string" in why for why in refusals(db, pa.table({"k": [1, 1], name: ["", " "]})).values())
    assert sorted(db.execute(SELECT)) == EXPECTED
    db.write_arrow("t", pa.table({"k": [1, 2], "name": ["", " "]}))
    assert sorted(db.execute("SELECT k, name FROM t")) == [(1, ""), (2, " ")]


def test_an_error_says_what_became_of_the_failed_rows(db):
    db.execute(TABLE)
    with pytest.raises(tholos.FailedRowsError, match=r"\(nothing was sent for the failed rows; the others were written\)$"):
        db.write_arrow("t", pa.table({"k": [1, 2], "n": [1, 2.5]}))
    with pytest.raises(tholos.FailedRowsError, match=r"\(the failed rows had no effect\)$"):
        db.write_arrow("t", pa.table({"k": [1], "day": ["2026-02-30"]}))
    with pytest.raises(tholos.InvalidRequestError, match=r"\(nothing was sent\)$"):
        db.execute("INSERT INTO t (k, n) VALUES (?, ?)", [1, "x"])


def test_a_float_that_may_have_lost_digits_is_no_integer(db):
    db.execute(TABLE)
    assert list(refusals(db, pa.table({"k": [0, 1, 2], "n": [2.0**53 - 1, 2.0**53, -1.79e18]}))) == [1, 2]
    assert list(refusals(db, pa.table({"k": [0, 1], "n": pa.array([2**24 - 1, 2**24], pa.float64()).cast(pa.float32())}))) == [1]


def test_a_decimal_in_a_partition_key_keeps_its_scale_or_is_refused(db):
    db.execute("CREATE TABLE t (k decimal PRIMARY KEY, n int)")
    db.write_arrow("t", pd.DataFrame({"k": list(map(decimal.Decimal, ["2.5", "2.50", "3.175"])), "n": 1}))
    for data in db.arrow("SELECT * FROM t").read_all(), db.arrow("SELECT * FROM t").read_pandas(), db.duckdb().sql("SELECT * FROM t").df():
        with pytest.raises(TypeError, match="pyarrow.string"):
            db.write_arrow("t", data)
    db.write_arrow("t", db.arrow("SELECT * FROM t", types={"k": pa.string()}).read_pandas().assign(n=2))
    assert sorted((str(k), n) for k, n in db.execute("SELECT * FROM t")) == [("2.5", 2), ("2.50", 2), ("3.175", 2)]


def test_fields_go_by_their_names(db):
    db.execute("CREATE TYPE site (zipCode text, since date)")
    db.execute("CREATE TABLE t (k int PRIMARY KEY, m map<date, text>, s site, pair tuple<text, text>, nested list<frozen<list<int>>>)")
    rows = [{"k": 1, "m": [{"Value": "a', '2026-01-03': 'b", "Key": "2026-01-02"}], "s": {"Since": "2026-01-02", "zipCode": "it's"},
             "pair": {"f1": "b", "f0": "a"}, "nested": ["[1, 2]"]}]
    for data in pa.Table.from_pylist(rows), pd.DataFrame(rows):
        db.execute("TRUNCATE t")
        db.write_arrow("t", data)
        assert list(db.execute("SELECT m, s, pair, nested FROM t")) == [
            ({NOON.date(): "a', '2026-01-03': 'b"}, ("it's", NOON.date()), ("a", "b"), [[1, 2]])]
    assert list(refusals(db, pd.DataFrame([{"k": 1, "m": [{"Name": "2026-01-02", "Value": "a"}]},
                                           {"k": 2, "nested": ["[1], [2]"]}]))) == [0, 1]
    db.execute("UPDATE t SET s = ? WHERE k = 1", [{"zipCode": "5003"}])
    assert db.execute("SELECT s FROM t").one()[0] == ("5003", None)


@pytest.mark.parametrize(("cql", "value", "cause"), [
    ("double", decimal.Decimal("1E+400"), "1E+400"), ("list<date>", "[20260102]", "no unit"),
    ("map<text, timestamp>", '{"a": 20260102}', "no unit"),
    ("list<int>", [1, None], "null"), ("map<text, int>", [("a", 1), ("a", 2)], "twice")])
def test_a_value_that_would_change_is_refused(db, cql, value, cause):
    db.execute(f"CREATE TABLE t (k int PRIMARY KEY, v {cql})")
    assert cause in refusals(db, pd.DataFrame({"k": [1], "v": pd.Series([value], dtype=object)}))[0]


def test_types_that_duckdb_changes_for_arrow_are_refused(db):
    db.execute("CREATE TABLE t (k int PRIMARY KEY, n varint, at time)")
    for value in f"{2**128 - 1}::UHUGEINT AS n", "'01:02:03+02'::TIMETZ AS \"at\"":
        with pytest.raises(TypeError, match="cast it to VARCHAR"):
            db.write_arrow("t", duckdb.sql(f"SELECT 1 AS k, {value}"))


def test_objects_of_polars_and_an_unnamed_index_of_pandas(db, tmp_path):
    db.execute(TABLE)
    db.write_arrow("t", pl.DataFrame({"k": [1], "id": [ID]}))
    pd.DataFrame({"k": [7, 2, 3], "n": 5}, index=[0, 5, 6]).to_parquet(tmp_path / "t.parquet")
    db.write_arrow("t", pq.read_table(tmp_path / "t.parquet"))
    assert sorted(db.execute("SELECT k, id, n FROM t")) == [(1, ID, None), (2, None, 5), (3, None, 5), (7, None, 5)]


def test_a_partition_with_only_static_values_is_written_back(db):
    for table in "t", "back":
        db.execute(f"CREATE TABLE {table} (p int, c int, s text STATIC, tags set<text>, PRIMARY KEY (p, c))")
    db.execute("INSERT INTO t (p, s) VALUES (1, 'alone')")
    db.execute("INSERT INTO t (p, c, s) VALUES (2, 0, 'with a row')")
    db.write_arrow("back", db.arrow("SELECT * FROM t"))
    db.write_arrow("back", pa.Table.from_pylist([{"p": 1, "c": None, "s": "alone", "tags": []}]))
    assert list(db.execute("SELECT * FROM back")) == list(db.execute("SELECT * FROM t"))
    assert list(refusals(db, pa.Table.from_pylist([{"p": 1, "c": None, "s": "x", "tags": ["a"]}]))) == [0]


def test_a_number_is_no_date(db):
    db.execute(TABLE)
    for name, values in [("day", [20260102]), ("at", [1767355200]), ("day", pd.period_range("2026-01", periods=1, freq="M")),
                         ("n", pd.period_range("2026-01", periods=1, freq="M"))]:
        with pytest.raises(TypeError, match=f"column {name}"):
            db.write_arrow("t", pd.DataFrame({"k": [1], name: values}))
    refused = refusals(db, pa.table({"k": [0, 1, 2, 3], "day": ["20260102", None, None, None],
                                     "at": [None, " 1767355200", "2026-01-02 12:00:00.0005", "2026-01-02 12:00:00.000000"]}))
    assert list(refused) == [0, 1, 2] and "no unit" in refused[0] and "no unit" in refused[1] and "millisecond" in refused[2]
    assert list(db.execute("SELECT k, at FROM t")) == [(3, NOON)]


def test_each_object_of_a_data_frame_keeps_its_value(db):
    db.execute("CREATE TYPE visit (at timestamp, n int)")
    db.execute("CREATE TABLE t (k int PRIMARY KEY, at timestamp, big varint, m map<int, timestamp>, l list<timestamp>, v visit)")
    midnight, day = NOON.replace(hour=0), NOON.date()
    columns = {"at": [day, NOON, "2026-01-02 13:00+01", pd.NaT], "big": [1 << 100, 2.0, float("nan"), "7"],
               "l": [[day, NOON], None, (NOON,), pd.NA],
               "m": [[(1, day), (2, NOON)], {3: NOON}, None, []], "v": [{"at": day}, {"at": NOON, "n": 1.0}, None, None]}
    db.write_arrow("t", pd.DataFrame({"k": range(4), **{name: pd.Series(values, dtype=object) for name, values in columns.items()}}))
    expected = [(0, midnight, 1 << 100, {1: midnight, 2: NOON}, [midnight, NOON], (midnight, None)),
                (1, NOON, 2, {3: NOON}, None, (NOON, 1)),
                (2, NOON, None, None, [NOON], None), (3, None, 7, None, None, None)]
    assert sorted(db.execute("SELECT k, at, big, m, l, v FROM t")) == expected
    db.write_arrow("t", db.arrow("SELECT * FROM t").read_pandas())
    assert sorted(db.execute("SELECT k, at, big, m, l, v FROM t")) == expected
    wrong = pd.Series([pd.Timestamp("2026-01-02 12:00:00.000000001"), 20260102, pd.Timestamp(NOON)], dtype=object)
    assert list(refusals(db, pd.DataFrame({"k": range(3), "at": wrong}))) == [0, 1]
    with pytest.raises(TypeError, match="not Series"):
        db.write_arrow("t", wrong)


def test_a_query_that_is_not_written_to_its_end_is_closed(db, node):
    """Its threads are in a scan, and wait for Python's lock."""
    db.execute(TABLE)
    db.write_arrow("t", pa.table({"k": range(40_000)}))
    program = f"""import gc, tholos
db = tholos.connect({node.address!r}, keyspace={db._shared.keyspace!r}, timeout=60)
sql = db.duckdb(page_size=3)
try:
    db.write_arrow("t", sql.sql("SELECT k, 0.5 AS n FROM t"))
except tholos.FailedRowsError as error:
    print(sql.sql("SELECT 1").fetchall())
gc.collect()"""
    assert subprocess.check_output([sys.executable, "-c", program], text=True, timeout=60) == "[(1,)]\n"
