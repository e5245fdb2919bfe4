"""Random values of random nested types go out of a table and back in. Each arrives unchanged, or is refused."""
import datetime as dt
import io
import math
import random

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import tholos
from arrow.types_test import SIMPLE, by_rows, random_type, random_value
from harness import SEED

ROWS = 24
ENGINE_ERRORS = (pa.ArrowException, duckdb.Error, pl.exceptions.PolarsError, pl.exceptions.PanicException, OverflowError, ValueError)


def with_leaves(value, tree, convert):
    kind, parts = tree
    if value is None or not parts:
        return value if value is None else convert(value, kind)
    if kind == "map":
        return [(with_leaves(key, parts[0], convert), with_leaves(each, parts[1], convert))
                for key, each in getattr(value, "items", lambda: value)()]
    return [with_leaves(each, parts[at % len(parts)], convert) for at, each in enumerate(value)]


def ordinary(value, kind):
    """Engines have narrower times than CQL."""
    if kind == "time":
        return dt.time(value.hour, value.minute, value.second, value.microsecond)
    return value % 4_000_000_000_000 if kind == "timestamp" else value % 50_000 if kind == "date" else value


def at_edge(value, kind):
    """For pandas, the lowest timestamp is NaT."""
    return max(value, 1 - 2**63) if kind == "timestamp" else value


def finite(value, kind):
    """SELECT JSON writes NaN and infinity as null, as in Cassandra."""
    return 1.5 if kind in ("float", "double") and not math.isfinite(value) else value


def fill(db, depth, convert):
    """Returns the names and the trees of the columns of the tables `t` and `back`."""
    rng = random.Random(SEED * 100 + depth)
    types = [random_type(rng, db, depth) for _ in range(14)] if depth else [(name, (name, [])) for name in SIMPLE]
    texts = [text[7:-1] if text.startswith("frozen<") and rng.random() < 0.5 else text for text, _ in types]
    names, trees = [f"c{i:02}" for i in range(len(types))], [tree for _, tree in types]
    for table in "t", "back":
        db.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, {', '.join(map(' '.join, zip(names, texts, strict=True)))})")
    values = [[None if rng.random() < 0.15 else random_value(rng, tree) for tree in trees] for _ in range(ROWS)]
    db.execute_many(f"INSERT INTO t (k, {', '.join(names)}) VALUES (?{', ?' * len(names)})",
                    [[k, *(with_leaves(value, tree, convert) for value, tree in zip(row, trees, strict=True))]
                     for k, row in enumerate(values)])
    return names, trees


def through_parquet(db, select):
    saved = io.BytesIO()
    pq.write_table(db.arrow(select).read_all(), saved)
    return pq.read_table(saved)


def through_duckdb(db, select):
    return duckdb.connect().register("scanned", db.arrow(select).read_all()).sql("SELECT * FROM scanned").to_arrow_table()


def with_strings(db, select, tree):
    rng = random.Random(SEED)

    def as_string(value, kind):
        if (kind in ("duration", "time", "float", "double") or (kind in ("timestamp", "date") and isinstance(value, int))
                or rng.random() < 0.5):
            return value
        return "0x" + value.hex() if kind == "blob" else str(value)

    return frame_of_rows(db, select, lambda value: with_leaves(value, tree, as_string))


def frame_of_rows(db, select, convert=lambda value: value):
    rows = list(db.execute(select))
    return pd.DataFrame({"k": [row[0] for row in rows], rows[0].keys()[1]: pd.Series([convert(row[1]) for row in rows], dtype=object)})


FRAMES = {
    "parquet": lambda db, select, _: through_parquet(db, select),
    "pandas": lambda db, select, _: db.arrow(select).read_pandas(),
    "pandas with Arrow's types": lambda db, select, _: db.arrow(select).read_pandas(types_mapper=pd.ArrowDtype),
    "rows in pandas": lambda db, select, _: frame_of_rows(db, select),
    "strings in pandas": with_strings,
    "polars": lambda db, select, _: db.polars("t").select(select.removeprefix("SELECT ").removesuffix(" FROM t").split(", ")).collect(),
    "duckdb": lambda db, select, _: through_duckdb(db, select),
}


@pytest.mark.parametrize("convert", [ordinary, at_edge])
@pytest.mark.parametrize("depth", [0, 1, 2, 3])
def test_a_value_comes_back_from_a_frame_or_is_refused(db, depth, convert):
    names, trees = fill(db, depth, convert)
    expected = by_rows(db, "t", trees)
    for route, frame_of in FRAMES.items():
        db.execute("TRUNCATE back")
        refused = {}
        for name, tree in zip(names, trees, strict=True):
            try:
                frame = frame_of(db, f"SELECT k, {name} FROM t", tree)
            except ENGINE_ERRORS as error:
                refused |= {(k, name): error for k in expected}
                continue
            try:
                db.write_arrow("back", frame)
            except tholos.FailedRowsError as error:
                refused |= {(values["k"], name): why for _, values, why in error.failures}
        back = by_rows(db, "back", trees)
        for k, row in expected.items():
            for at, (name, tree) in enumerate(zip(names, trees, strict=True)):
                is_null = (k, name) in refused or ("pandas" in route and "Arrow" not in route and row[at] == "nan")  # as the manual says
                assert back.get(k, [None] * len(names))[at] == (None if is_null else row[at]), (route, tree)
        # Without Arrow's types, pandas makes floats of integers, and has no lists of UUIDs.
        assert convert is at_edge or len(refused) <= ROWS * len(names) * (route == "pandas") // 2, (route, set(map(str, refused.values())))


@pytest.mark.parametrize("file", ["t.csv", "t.json"])
@pytest.mark.parametrize("depth", [0, 1, 2, 3])
def test_every_value_comes_back_from_a_file(db, cluster, tmp_path, depth, file):
    _, trees = fill(db, depth, finite if file == "t.json" else lambda value, _: value)
    keyspace = db._shared.keyspace
    cluster.cql(f"COPY {keyspace}.t TO '{tmp_path}/t.csv' WITH HEADER = TRUE")
    (tmp_path / "t.json").write_text("".join(line + "\n" for (line,) in db.execute("SELECT JSON * FROM t")))
    cluster.tool("load", "--table", f"{keyspace}.back", tmp_path / file)
    assert by_rows(db, "back", trees) == by_rows(db, "t", trees)
