"""Random batches of many statements, and filters with long lists, against a model."""
import decimal
import random
import uuid

import pytest
from cassandra.query import BatchStatement
from harness import SEED

ROWS = 2000


@pytest.mark.parametrize("kind", ["plain", "conditional", "ordered"])
def test_a_batch_of_overlapping_range_deletes_and_inserts(session, kind):
    choose, table = random.Random(SEED), f"t.{kind}"
    mode = " WITH transactional_mode = 'full'" if kind == "ordered" else ""
    session.execute(f"CREATE TABLE {table} (p int, c int, s int STATIC, PRIMARY KEY (p, c)){mode}")
    insert = session.prepare(f"INSERT INTO {table} (p, c) VALUES (0, ?)")
    delete = session.prepare(f"DELETE FROM {table} WHERE p = 0 AND c >= ? AND c < ?")
    old, new = set(range(0, ROWS, 2)), set(choose.sample(range(ROWS), 300))
    ranges = [(first, first + choose.randrange(1, 9)) for first in choose.choices(range(ROWS), k=333)]
    for number, statements in enumerate(([(insert, (c,)) for c in old], [(insert, (c,)) for c in new] + [(delete, r) for r in ranges])):
        batch = BatchStatement()
        if kind == "conditional":
            batch.add(f"UPDATE {table} SET s = {number} WHERE p = 0 IF s != {number}")
        for statement in choose.sample(statements, len(statements)):
            batch.add(*statement)
        session.execute(batch)
    deleted = {c for first, end in ranges for c in range(first, end)}
    # Only in a conditional batch does a range deletion spare the batch's own rows.
    expected = (old - deleted) | (new if kind == "conditional" else new - deleted)
    assert [c for (c,) in session.execute(f"SELECT c FROM {table} WHERE p = 0")] == sorted(expected)


@pytest.mark.parametrize(("column", "make"), [
    ("int", lambda n: n - 150), ("text", lambda n: "é" * (n % 3) + str(n)), ("double", lambda n: (n - 150) / 8),
    ("decimal", lambda n: decimal.Decimal(n - 150).scaleb(-(n % 3))), ("uuid", lambda n: uuid.uuid5(uuid.NAMESPACE_OID, str(n))),
    ("frozen<tuple<int, text>>", lambda n: (n % 7 - 3, str(n)))])
def test_filters_with_in_and_not_in(session, column, make):
    choose, table = random.Random(SEED), f"t.of_{column[:3]}"
    session.execute(f"CREATE TABLE {table} (p int, c int, v {column}, PRIMARY KEY (p, c))")
    values = [make(choose.randrange(300)) if c % 10 else None for c in range(200)]
    batch, insert = BatchStatement(), session.prepare(f"INSERT INTO {table} (p, c, v) VALUES (0, ?, ?)")
    for row in enumerate(values):
        batch.add(insert, row)
    session.execute(batch)
    for operator in "IN", "NOT IN":
        select = session.prepare(f"SELECT c FROM {table} WHERE p = 0 AND v {operator} ? ALLOW FILTERING")
        for length in 0, 1, 2, 17, 200:
            wanted = [make(n) for n in choose.choices(range(300), k=length)]
            expected = [c for c, value in enumerate(values) if value is not None and (value in wanted) == (operator == "IN")]
            assert [c for (c,) in session.execute(select, [wanted])] == expected, (operator, wanted)
