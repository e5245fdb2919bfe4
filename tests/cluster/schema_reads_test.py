"""Random reads of system_schema, in pages of any size, against the tables that the test has created."""
import random

import pytest
from cassandra.query import SimpleStatement
from harness import SEED

NAMES = ["a", "a0", "a_", "aa", "ab", "b", "ba", "c"]  # Some are prefixes of others.
KEYSPACES = ["one", "two"]


@pytest.fixture(scope="module")
def columns(server):
    """All (keyspace, table or view, column), and a session."""
    session, choose, made = server.login(), random.Random(SEED), []
    for keyspace in KEYSPACES:
        server.create_keyspace(keyspace, 1)
        for table in choose.sample(NAMES, 6):
            names = choose.sample(NAMES, choose.randrange(1, 6))
            session.execute(f"CREATE TABLE {keyspace}.{table} (k int PRIMARY KEY, {', '.join(f'{name} int' for name in names)})")
            made += [(keyspace, table, name) for name in ["k", *names]]
        session.execute(f"CREATE MATERIALIZED VIEW {keyspace}.az AS SELECT k, {names[0]} FROM {keyspace}.{table} "
                        f"WHERE k IS NOT NULL AND {names[0]} IS NOT NULL PRIMARY KEY ({names[0]}, k)")
        made += [(keyspace, "az", "k"), (keyspace, "az", names[0])]
    return sorted(made), session


def restriction(choose):
    """A text for WHERE, and its test of a table's and a column's name."""
    low, high, column = choose.choices(NAMES, k=3)
    some = choose.sample(NAMES, 3)
    return choose.choice([
        ("", lambda *_: True),
        (f"AND table_name = '{low}'", lambda t, _: t == low),
        (f"AND table_name > '{low}' AND table_name <= '{high}'", lambda t, _: low < t <= high),
        (f"AND table_name >= '{low}' AND table_name < '{high}'", lambda t, _: low <= t < high),
        (f"AND table_name IN {tuple(some)}", lambda t, _: t in some),
        (f"AND table_name = '{low}' AND column_name > '{column}'", lambda t, c: t == low and c > column),
        (f"AND (table_name, column_name) > ('{low}', '{column}')", lambda *key: key > (low, column)),
        (f"AND (table_name, column_name) <= ('{low}', '{column}')", lambda *key: key <= (low, column))])


def read(session, text, size):
    return list(session.execute(SimpleStatement(text, fetch_size=size)))


def test_slices_of_a_keyspace(columns):
    (made, session), choose = columns, random.Random(SEED)
    for _ in range(300):
        keyspace, (where, selects), backwards = choose.choice(KEYSPACES), restriction(choose), choose.random() < 0.5
        limit, size = choose.choice([1, 4, 1000]), choose.choice([1, 2, 3, 7, 5000])
        text = (f"SELECT keyspace_name, table_name, column_name FROM system_schema.columns WHERE keyspace_name = '{keyspace}' {where} "
                f"ORDER BY table_name {'DESC' if backwards else 'ASC'} LIMIT {limit}")
        expected = sorted((row for row in made if row[0] == keyspace and selects(*row[1:])), reverse=backwards)
        assert read(session, text, size) == expected[:limit], (text, size)


@pytest.mark.parametrize("size", [1, 7, 100])
def test_scans(columns, size):
    made, session = columns

    def ours(selected, rest):
        rows = read(session, f"SELECT {selected} FROM system_schema.{rest}", size)
        return sorted(row for row in rows if row[0] in KEYSPACES)

    key = "keyspace_name, table_name, column_name"
    assert ours(key, "columns") == made
    assert ours(key, "columns WHERE column_name = 'k' ALLOW FILTERING") == [row for row in made if row[2] == "k"]
    assert ours(key, "columns PER PARTITION LIMIT 9") == [row for name in KEYSPACES for row in [r for r in made if r[0] == name][:9]]
    assert ours("DISTINCT keyspace_name", "columns") == [(name,) for name in KEYSPACES]
    assert ours("keyspace_name, table_name", "tables") == sorted({row[:2] for row in made if row[1] != "az"})
    assert ours("keyspace_name, view_name", "views") == [(name, "az") for name in KEYSPACES]
