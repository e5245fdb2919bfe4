"""Random values of every type are equal by rows, by Arrow, and after a round trip through Parquet."""
import datetime as dt
import decimal
import ipaddress
import os
import random
import struct
import uuid

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import tholos
from harness import SEED
from tholos._values import decode_time, encode_time

EXACT = decimal.Context(prec=200)
BITS = {"tinyint": 8, "smallint": 16, "int": 32, "bigint": 64}
SIMPLE = [*BITS, "ascii", "text", "blob", "boolean", "float", "double", "decimal", "varint", "timestamp", "date", "time", "uuid",
          "timeuuid", "inet", "duration"]
EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)


def between(rng, lowest, highest):
    return rng.choice([lowest, highest, 0, rng.randint(lowest, highest), rng.randint(max(lowest, -99), 99)])


def simple_value(rng, name):
    if name in BITS:
        return between(rng, -1 << BITS[name] - 1, (1 << BITS[name] - 1) - 1)
    sign = rng.choice([-1, 1])
    return {
        "ascii": lambda: "".join(chr(rng.randrange(128)) for _ in range(rng.randrange(9))),
        "text": lambda: "".join(rng.choices("a'\"\0\n,é漢🙂", k=rng.randrange(9))),
        "blob": lambda: rng.randbytes(rng.randrange(40)),
        "boolean": lambda: rng.random() < 0.5,
        "float": lambda: rng.choice([float("nan"), float("inf"), -0.0, *struct.unpack("f", struct.pack("f", rng.uniform(-1e30, 1e30)))]),
        "double": lambda: rng.choice([float("nan"), float("-inf"), -0.0, 5e-324, rng.uniform(-1e300, 1e300)]),
        "decimal": lambda: rng.choice([decimal.Decimal(between(rng, 1 - 10**38, 10**38 - 1)).scaleb(-9, EXACT),
                                       decimal.Decimal(rng.randrange(-999, 999)).scaleb(rng.randint(-9, 20))]),
        "varint": lambda: between(rng, 1 - 10**38, 10**38 - 1),
        "timestamp": lambda: between(rng, -1 << 63, (1 << 63) - 1),
        "date": lambda: between(rng, -1 << 31, (1 << 31) - 1),
        "time": lambda: decode_time(between(rng, 0, 86_400 * 10**9 - 1).to_bytes(8)),
        "uuid": lambda: uuid.UUID(int=rng.getrandbits(128)),
        "timeuuid": lambda: uuid.UUID(int=rng.getrandbits(128), version=1),
        "inet": lambda: ipaddress.ip_address(rng.randbytes(rng.choice([4, 16]))),
        "duration": lambda: tholos.Duration(*(sign * between(rng, 0, (1 << bits) - 1) for bits in (31, 31, 63))),
    }[name]()


def random_type(rng, db, depth, is_key=False):
    """Returns its CQL, and a tree of (kind, parts)."""
    if depth == 0:
        name = rng.choice([each for each in SIMPLE if not is_key or each not in ("duration", "float", "double")])
        return name, (name, [])
    kind = rng.choice(["list", "set", "map", "tuple", "udt", "vector"])
    count = {"map": 2, "tuple": 3, "udt": 2}.get(kind, 1)
    parts = [random_type(rng, db, rng.randrange(depth), is_key or (i == 0 and kind in ("set", "map"))) for i in range(count)]
    texts = [text for text, _ in parts]
    if kind == "udt":
        name = f"u{rng.getrandbits(40)}"
        db.execute(f'CREATE TYPE {name} (a {texts[0]}, "B b" {texts[1]})')
        text = f"frozen<{name}>"
    else:
        text = f"vector<{texts[0]}, 3>" if kind == "vector" else f"frozen<{kind}<{', '.join(texts)}>>"
    return text, (kind, [tree for _, tree in parts])


def random_value(rng, tree, in_vector=False):
    kind, parts = tree
    if not parts:
        value = simple_value(rng, kind)
        return random_value(rng, tree, True) if in_vector and value in ("", b"") else value
    if kind in ("tuple", "udt"):
        return tuple(None if rng.random() < 0.2 else random_value(rng, part) for part in parts)
    if kind == "map":
        return [(random_value(rng, parts[0]), random_value(rng, parts[1])) for _ in range(rng.randrange(4))]
    return [random_value(rng, parts[0], kind == "vector") for _ in range(3 if kind == "vector" else rng.randrange(4))]


def plain_of_row(value, tree):
    """Equal for equal values, whichever way they were read."""
    kind, parts = tree
    if value is None:
        return None
    if kind == "map":
        return sorted(([plain_of_row(k, parts[0]), plain_of_row(v, parts[1])]
                       for k, v in (value.items() if isinstance(value, dict) else value)), key=repr)
    if kind in ("tuple", "udt"):
        return [plain_of_row(each, part) for each, part in zip(value, parts, strict=True)]
    if parts:
        elements = [plain_of_row(each, parts[0]) for each in value]
        return sorted(elements, key=repr) if kind == "set" else elements
    if isinstance(value, dt.datetime):
        return (value - EPOCH) // dt.timedelta(milliseconds=1)
    if isinstance(value, dt.date):
        return (value - EPOCH.date()).days
    convert = {"time": lambda: int.from_bytes(encode_time(value)), "decimal": lambda: value.as_integer_ratio(),
               "duration": lambda: list(value), "float": lambda: repr(value), "double": lambda: repr(value)}
    return convert.get(kind, lambda: value)()


def plain_of_arrow(scalar, tree):
    kind, parts = tree
    if not scalar.is_valid:
        return None
    if kind == "map":
        return sorted(([plain_of_arrow(entry[0], parts[0]), plain_of_arrow(entry[1], parts[1])] for entry in scalar.values), key=repr)
    if kind in ("tuple", "udt"):
        return [plain_of_arrow(scalar[i], part) for i, part in enumerate(parts)]
    if parts:
        elements = [plain_of_arrow(each, parts[0]) for each in scalar.values]
        return sorted(elements, key=repr) if kind == "set" else elements
    if kind in ("timestamp", "date", "time"):
        return scalar.value
    convert = {"varint": int, "inet": ipaddress.ip_address, "duration": lambda fields: fields.values()}
    return plain_of_row(convert.get(kind, lambda same: same)(scalar.as_py()), tree)


def by_rows(db, table, trees):
    return {row[0]: list(map(plain_of_row, row[1:], trees, strict=False)) for row in db.execute(f"SELECT * FROM {table}")}


def by_arrow(batches, trees):
    rows = {}
    for batch in batches:
        batch.validate(full=True)
        for key, *values in zip(*batch.columns, strict=True):
            assert key.as_py() not in rows
            rows[key.as_py()] = list(map(plain_of_arrow, values, trees, strict=False))
    return rows


@pytest.mark.parametrize("depth", [0, 1, 2, 3])
def test_random_values_are_equal_by_rows_by_arrow_and_through_parquet(db, tmp_path, depth):
    rng = random.Random(SEED * 10 + depth)
    types = [random_type(rng, db, depth) for _ in range(30)] if depth else [(name, (name, [])) for name in SIMPLE]
    texts = [text[7:-1] if text.startswith("frozen<") and rng.random() < 0.5 else text for text, _ in types]
    names, trees = [f"c{i:02}" for i in range(len(types))], [tree for _, tree in types]
    for table in "t", "back", "from_text":
        db.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, {', '.join(map(' '.join, zip(names, texts, strict=True)))})")
    db.execute_many(f"INSERT INTO t (k, {', '.join(names)}) VALUES (?{', ?' * len(names)})",
                    [[k, *(None if rng.random() < 0.15 else random_value(rng, tree) for tree in trees)] for k in range(200)])
    expected = by_rows(db, "t", trees)
    assert len(expected) == 200
    assert by_arrow(db.arrow("SELECT * FROM t", page_size=19), trees) == expected
    batches = list(db.arrow("SELECT * FROM t"))
    if not (depth and os.environ.get("THOLOS_OLDEST")):  # That pyarrow refuses to write a null vector to Parquet.
        pq.write_table(pa.Table.from_batches(batches), tmp_path / "t.parquet")
        batches = list(pq.ParquetFile(tmp_path / "t.parquet").iter_batches())
    assert by_arrow(batches, trees) == expected
    assert db.write_arrow("back", iter(batches)) == 200
    assert by_rows(db, "back", trees) == expected
    assert db.write_arrow("from_text", db.arrow("SELECT * FROM t", types=dict.fromkeys(names, pa.string()))) == 200
    assert by_rows(db, "from_text", trees) == expected


def test_the_types_are_those_of_the_manual(db):
    page = open(os.path.join(os.path.dirname(__file__), "../../docs/reference/arrow.md")).read()
    rows = [line.split("|") for line in page.split("| CQL | Arrow |\n|---|---|\n")[1].split("\n\n")[0].splitlines()]
    types = {cql: row[2].split("`")[1] for row in rows for cql in row[1].split("`")[1::2]}
    assert types.keys() > set(SIMPLE)
    db.execute("CREATE TYPE address (street text, number int)")
    for number, (cql, arrow) in enumerate(types.items()):
        db.execute(f"CREATE TABLE t{number} (k int PRIMARY KEY, v {cql})")
        assert db.arrow(f"SELECT v FROM t{number}").read_all().schema.types == [eval(arrow, vars(pa).copy())], cql


def test_counters_aggregates_and_functions(db):
    db.execute("CREATE TABLE c (k int PRIMARY KEY, n counter)")
    db.execute_many("UPDATE c SET n = n + ? WHERE k = ?", [[k, k] for k in range(100)])
    assert db.arrow("SELECT k, n FROM c").read_all().sort_by("k")["n"].to_pylist() == list(range(100))
    assert db.arrow("SELECT count(*) AS c, sum(n) AS s FROM c").read_all().to_pylist() == [{"c": 100, "s": 4950}]
    with pytest.raises(ValueError, match="counters"):
        db.write_arrow("c", pa.table({"k": [1], "n": [1]}))


@pytest.mark.parametrize(("cql", "value", "text"), [
    ("decimal", decimal.Decimal("0.0000000001"), "0.0000000001"), ("decimal", decimal.Decimal("1E+29"), "1E+29"),
    ("decimal", decimal.Decimal("1E-2000000000"), "1E-2000000000"), ("varint", -10**38, str(-10**38)),
    ("int", tholos.EMPTY, ""), ("uuid", tholos.EMPTY, ""), ("boolean", tholos.EMPTY, ""), ("list<varint>", [1, 10**60], f"[1, {10**60}]")])
def test_a_value_that_does_not_fit_names_its_column_and_a_way_out(db, cql, value, text):
    db.execute(f"CREATE TABLE t (k int PRIMARY KEY, odd {cql})")
    db.execute("INSERT INTO t (k, odd) VALUES (1, ?)", [value])
    reader = db.arrow("SELECT * FROM t")
    for _ in range(2):
        with pytest.raises(tholos.InvalidRequestError, match=r"column odd .* as strings"):
            reader.read_all()
    (read,) = db.arrow("SELECT odd FROM t", types={"odd": pa.string()}).read_all()["odd"].to_pylist()
    assert read == text or decimal.Decimal(read) == value


def test_another_precision_and_scale(db):
    db.execute("CREATE TABLE t (k int PRIMARY KEY, d decimal, l list<decimal>)")
    fine, padded = decimal.Decimal("-0.12345678901234567891"), decimal.Decimal("7." + "0" * 90)
    db.execute("INSERT INTO t (k, d, l) VALUES (1, ?, ?)", [fine, [padded]])
    table = db.arrow("SELECT d, l FROM t", types={"d": pa.decimal128(20, 20), "l": pa.decimal128(1, 0)}).read_all()
    assert table.to_pylist() == [{"d": fine, "l": [7]}]
    with pytest.raises(tholos.InvalidRequestError, match="column d "):
        db.arrow("SELECT d FROM t", types={"d": pa.decimal128(20, 19)}).read_all()
    for types in {"k": pa.decimal128(9, 0)}, {"d": pa.float64()}, {"d": "text"}, {"missing": pa.string()}:
        with pytest.raises(ValueError, match=next(iter(types))):
            db.arrow("SELECT * FROM t", types=types)


def test_nulls_of_wide_types_keep_pages_small(db):
    db.execute("CREATE TABLE t (k int PRIMARY KEY, v vector<float, 30000>, huge vector<vector<double, 60000>, 60000>)")
    db.execute_many("INSERT INTO t (k) VALUES (?)", [[k] for k in range(100)])
    batches = list(db.arrow("SELECT k, v FROM t", page_size=100, concurrency=1))
    assert sum(map(len, batches)) == 100 and max(batch.nbytes for batch in batches) < 4 << 20
    with pytest.raises(tholos.InvalidRequestError, match="column huge"):
        db.arrow("SELECT huge FROM t WHERE k = 1").read_all()
