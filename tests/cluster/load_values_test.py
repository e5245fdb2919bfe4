"""What COPY and `tholos load` do with empty fields, TTLs, static values and digits that a column cannot hold."""
import random

import pytest
from harness import SEED

pytestmark = pytest.mark.product


def load(server, table, text, options="", code=0):
    return server.local("load", "--table", f"t.{table}", *(["--with", options] if options else []), "-", stdin=text, code=code)


def rows(session, table):
    return sorted(session.execute(f"SELECT * FROM t.{table}"), key=repr)


def tombstones(server, session, table):
    server.local("flush", "t")
    query = f"SELECT tombstones FROM system_views.table_status WHERE keyspace_name = 't' AND table_name = '{table}'"
    return session.execute(query).one()[0]


def test_an_empty_field_deletes_the_value_of_its_row(server, session):
    session.execute("CREATE TABLE t.birds (k int PRIMARY KEY, name text, seen int)")
    for text, options, expected in (("k,name,seen\n1,,\n", "", (None, None)), ("k,name\n1,\n", "", (None, 2)),
                                    ("k,name,seen\n1,,\n", "CLEAREMPTY = false", ("wren", 2)),
                                    ('{"k": 1, "name": null}\n', "", (None, 2)),
                                    ('{"k": 1, "name": null}\n', "CLEAREMPTY = true", (None, 2)),
                                    ("k,seen,ttl(seen)\n1,,\n", "", ("wren", None))):
        session.execute("INSERT INTO t.birds (k, name, seen) VALUES (1, 'wren', 2)")
        load(server, "birds", text, options)
        assert rows(session, "birds") == [(1, *expected)], (text, options)


def test_new_rows_get_no_tombstones(server, session):
    session.execute("CREATE TABLE t.sparse (p int, c int, a int, b text, PRIMARY KEY (p, c))")
    for first in 0, 3000:  # The second load finds the table in use.
        load(server, "sparse", "p,c,a,b\n" + "".join(f"{n // 7},{n},,\n" for n in range(first, first + 3000)))
        assert tombstones(server, session, "sparse") == 0
    load(server, "sparse", "p,c,a,b\n0,-1,,\n", "CLEAREMPTY = true")
    assert tombstones(server, session, "sparse") == 2


def test_the_last_row_of_a_key_wins_with_its_empty_fields(server, session):
    session.execute("CREATE TABLE t.model (p int, c int, a int, b int, PRIMARY KEY (p, c))")
    rng, model = random.Random(SEED), {}
    for keys in 30, 60:
        lines = [(rng.randrange(keys), rng.randrange(keys), rng.choice([None, n]), rng.choice([None, n])) for n in range(2500)]
        load(server, "model", "p,c,a,b\n" + "".join(",".join("" if each is None else str(each) for each in line) + "\n" for line in lines))
        model |= {line[:2]: line for line in lines}
        assert rows(session, "model") == sorted(model.values(), key=repr)


def test_static_values_belong_to_the_partition(server, session):
    session.execute("CREATE TABLE t.boxes (p int, c int, s text STATIC, tags set<text>, PRIMARY KEY (p, c))")
    load(server, "boxes", '{"p": 1, "c": null, "s": "alone", "tags": []}\n')
    assert "CLEAREMPTY" in load(server, "boxes", "p,c,s\n2,1,first\n2,2,\n")
    assert rows(session, "boxes") == [(1, None, "alone", None), (2, 1, "first", None), (2, 2, "first", None)]


def test_a_static_counter_counts_once_across_files_and_runs(server, session):
    for table in "usage", "copied":
        session.execute(f"CREATE TABLE t.{table} (p int, c int, calls counter, total counter STATIC, PRIMARY KEY (p, c))")
    for c in range(9):
        session.execute(f"UPDATE t.usage SET calls = calls + {c + 1}, total = total + 10 WHERE p = 1 AND c = {c}")
    session.execute("UPDATE t.usage SET total = total + 5 WHERE p = 2")
    server.local("cql", "-e", "COPY t.usage TO 'usage.csv' WITH HEADER = true AND MAXOUTPUTSIZE = 4")
    for options in ["--with", "MAXROWS = 6"], []:
        server.local("load", "--table", "t.copied", *options, "usage.csv", "usage.csv.1", "usage.csv.2")
    assert rows(session, "copied") == rows(session, "usage")
    assert "has added 1 to this static counter" in load(server, "copied", "p,c,total\n3,1,1\n3,2,1\n3,3,2\n", code=1)
    assert session.execute("SELECT total FROM t.copied WHERE p = 3").one() == (1,)


def test_an_export_has_its_ttls_or_says_how(server, session):
    for table in "tokens", "again":
        session.execute(f'CREATE TABLE t.{table} (k int PRIMARY KEY, "Name" text, tags set<int>, kept int) WITH default_time_to_live = 99')
    session.execute("INSERT INTO t.tokens (k, kept) VALUES (1, 1) USING TTL 0")
    assert "TTL" not in server.local("cql", "-e", "COPY t.tokens TO STDOUT")
    session.execute("""UPDATE t.tokens USING TTL 5000 SET "Name" = 'a', tags = {1, 2} WHERE k = 1""")
    assert "TTLS = TRUE" in server.local("cql", "-e", "COPY t.tokens TO STDOUT")
    assert "note" not in server.local("cql", "-e", "COPY t.tokens TO 'tokens.csv' WITH TTLS = true")
    server.local("cql", "-e", "COPY t.again FROM 'tokens.csv'")
    name, tags, kept = session.execute('SELECT ttl("Name"), ttl(tags), ttl(kept) FROM t.again').one()
    assert rows(session, "again") == rows(session, "tokens") and kept is None and all(4900 < each <= 5000 for each in [name, *tags])
    session.execute("UPDATE t.tokens USING TTL 0 SET tags = tags + {3} WHERE k = 1")
    assert "differ in their TTLs" in server.local("cql", "-e", "COPY t.tokens TO STDOUT WITH TTLS = true")


def test_digits_below_a_millisecond_are_refused_in_keys(server, session):
    session.execute("CREATE TABLE t.ticks (at timestamp PRIMARY KEY, seen timestamp, all_seen set<timestamp>)")
    fine, padded = "2026-01-31 10:00:00.000250+00", "2026-01-31 10:00:00.001000+00"
    for text, options in ((f"at\n{fine}\n", ""), (f'{{"at": "{fine.replace(".", ",")}"}}\n', ""),
                          (f"at,all_seen\n{padded},{{'{fine}'}}\n", ""),
                          (f"at\n{fine}\n", "DATETIMEFORMAT = '%Y-%m-%d %H:%M:%S.%f%z'")):
        assert "CUTTIMESTAMPS" in load(server, "ticks", text, options, code=1), text
    assert rows(session, "ticks") == []
    for text in f"at,seen\n{padded},{fine}\n", f'{{"at": "{padded}", "seen": "{fine}"}}\n':
        assert "further digits are dropped (first in line" in load(server, "ticks", text)
    assert "note" not in load(server, "ticks", f"at\n{fine}\n", "CUTTIMESTAMPS = true")
    assert len(rows(session, "ticks")) == 2


def test_a_float_beyond_2_to_the_53_is_no_integer(server, session):
    session.execute("CREATE TABLE t.ids (k int PRIMARY KEY, id bigint, ids list<bigint>)")
    said = load(server, "ids", "k,id,ids\n1,9007199254740991.0,\n2,9007199254740994.0,\n3,1790000000000000123.00,\n"
                "4,,[9007199254740994.0]\n", code=1)
    assert said.count("beyond 2^53") == 2 and rows(session, "ids") == [(1, 9007199254740991, None), (3, 1790000000000000123, None)]


def test_arrays_of_numpy_and_maps_of_duckdb_load(server, session):
    session.execute("CREATE TABLE t.forms (k int PRIMARY KEY, m map<text, text>, n map<int, int>, v list<float>, words list<text>)")
    load(server, "forms", "k;m;n;v;words\n1;{a='x: y', 'b c'=https://d};{1=2};\"[ 0.5\n -2.  ]\";['it\\'s' 'a b']\n"
         "2;{a=b: c};{};[];[a b]\n", "ESCAPE = '\"'")
    assert rows(session, "forms") == [(1, {"a": "x: y", "b c": "https://d"}, {1: 2}, [0.5, -2], ["it's", "a b"]),
                                      (2, {"a=b": "c"}, None, None, ["a b"])]
    # numpy leaves out the middle of a long array.
    assert "2 rows were not loaded" in load(server, "forms", "k,v,words\n3,[1. ... 9.],\n4,,['a' ... 'z']\n", code=1)


def test_the_advice_for_unknown_keys_works_as_typed(server, session):
    session.execute("CREATE TABLE t.narrow (k int PRIMARY KEY)")
    text = '{"k": 1, "a": 2, "b": 3, "c": 4}\n'
    assert "SKIPCOLS = 'a, b, c'" in load(server, "narrow", text, "SKIPCOLS = 'a'", code=1)
    load(server, "narrow", text, "SKIPCOLS = 'a, b, c'")
    assert "two keys name the column k" in load(server, "narrow", '{"k": 1, "K": 2}\n', code=1)
