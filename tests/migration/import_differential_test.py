"""Checks `tholos import` against a real Cassandra.

For each SSTable format, Cassandra gets THOLOS_TABLES (170) random tables and histories with several flushes. Tholos imports the snapshot,
and must return the same bytes for every value, write time and TTL: after the import, and again after a second import and a compaction.
If THOLOS_SNAPSHOTS names a directory, the snapshots and the answers are kept there, and reused without Cassandra for up to a day.
"""
import itertools
import os
import pathlib
import pickle
import shutil
import time
from collections.abc import Iterator

import pytest
from harness import SEED
from harness.real_cassandra import FORMATS, Cassandra, Connection, CqlError, Rows, cassandra
from migration.histories import DAY, History, type_statements

pytestmark = pytest.mark.long

TABLES = int(os.environ.get("THOLOS_TABLES", 170))
FLUSHES, WRITES_PER_FLUSH = 3, 20


def record(node: Cassandra, keyspace: str, histories: list[History], directory: pathlib.Path) -> None:
    now = int(time.time())
    node.create_keyspace(keyspace)
    for statement in [*type_statements(), *(history.create() for history in histories)]:
        node.cql.run(statement, now)
    refused = 0
    for flush in range(FLUSHES):
        if flush > 0:
            node.nodetool("flush", keyspace)
        for history in histories:
            statements = history.alterations() if flush == 1 else []
            statements += [history.write() for _ in range(WRITES_PER_FLUSH)]
            for statement in statements + (history.last_writes() if flush == FLUSHES - 1 else []):
                try:
                    node.cql.run(statement, now - 5 * DAY + flush)
                except CqlError:  # for example, an empty partition key
                    refused += 1
    node.copy_snapshot(keyspace, directory / keyspace)
    answers = []
    for history in histories:
        for query in history.queries():
            try:
                answers.append((history.name, query, node.cql.run(query, now + DAY)))
            except CqlError as error:
                if " WHERE " not in query:
                    print(f"Cassandra fails: {error}")
    shutil.copy(node.directory / "system.log", directory / f"{keyspace}.log")
    (directory / f"{keyspace}.answers").write_bytes(pickle.dumps((now + DAY, answers)))
    print(f"{keyspace}: Cassandra refused {refused} of {len(histories) * FLUSHES * WRITES_PER_FLUSH} writes")


def differing_values(rows: Rows, expected: Rows) -> Iterator[tuple]:
    for row, pair in enumerate(zip(rows, expected, strict=False)):
        for column, (ours, theirs) in enumerate(zip(*pair, strict=False)):
            if ours != theirs:
                yield row, column, ours, theirs


def differing_tables(cql: Connection, now: int, answers: list) -> set[str]:
    differing = set()
    for table, query, expected in answers:
        rows = cql.run(query, now)
        if rows != expected and table not in differing:
            differing.add(table)
            print(f"{table} differs, {len(rows)} rows instead of {len(expected)}: {query[:300]}")
            for row, column, ours, theirs in itertools.islice(differing_values(rows, expected), 3):
                print(f"  row {row}, column {column}: Tholos {ours!r:.200}, Cassandra {theirs!r:.200}")
    return differing


@pytest.mark.parametrize("sstable_format", FORMATS)
def test_an_import_answers_as_cassandra_did(cluster, sstable_format, tmp_path):
    directory, keyspace = pathlib.Path(os.environ.get("THOLOS_SNAPSHOTS", tmp_path)), f"{sstable_format}_{SEED}_{TABLES}"
    if not (directory / f"{keyspace}.answers").exists():
        with cassandra(sstable_format) as node:
            record(node, keyspace, [History(f"t{i}", f"{sstable_format} {SEED} {i}") for i in range(TABLES)], directory)
    now, answers = pickle.loads((directory / f"{keyspace}.answers").read_bytes())
    print(f"{keyspace}: {len({table for table, _, _ in answers})} tables, {len(answers)} queries, "
          f"{sum(len(rows) for _, _, rows in answers)} rows")
    cluster.start(1)
    (work := tmp_path / "work").mkdir()
    cluster.tool("import", "--work", work, directory / keyspace)
    cql = Connection(cluster.addresses[0])
    cql.run(f"USE {keyspace}", now)
    after_import = differing_tables(cql, now, answers)
    cluster.tool("import", "--work", work, directory / keyspace)
    cluster.tool("nodetool", "compact", keyspace)
    after_compaction = differing_tables(cql, now, answers)
    assert not after_import | after_compaction
