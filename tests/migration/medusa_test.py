"""Checks `tholos import` against backups that the real Medusa takes of a real Cassandra.

Medusa takes two differential backups and a full one. Rows, columns and tables are deleted in between, so the bucket has
files that would bring them back. Tholos imports each backup from the bucket and from `medusa download`, and must return
the values and write times that Cassandra returned at that backup. The backups and answers are kept in the directory
THOLOS_MEDUSA_BACKUPS (build/medusa-backups), which is then reused without Cassandra. Medusa is installed in build/medusa,
and needs Python 3.11 or 3.12.
"""
import os
import pathlib
import pickle
import subprocess
import time

import pytest
from harness import ROOT
from harness.real_cassandra import SCRIPTS, Cassandra, Connection, CqlError, Rows, cassandra

pytestmark = pytest.mark.long

DIRECTORY = pathlib.Path(os.environ.get("THOLOS_MEDUSA_BACKUPS", ROOT / "build/medusa-backups")).resolve()
MEDUSA, MEDUSA_VERSION = ROOT / "build/medusa", "0.31.0"
PLAIN_TABLES = ("unchanged", "empty", "truncated", "purged", "dropped_column", "added_again", "created_again")
COLUMNS = "(k int PRIMARY KEY, v text, w text)"
QUOTED = '"Other"."Order"'

FIRST = [
    *(f"CREATE TABLE {table} {COLUMNS} WITH gc_grace_seconds = 0" for table in (*PLAIN_TABLES, "dropped_table")),
    *(f"INSERT INTO {table} (k, v, w) VALUES ({k}, 'first', 'first')"
      for table in (*PLAIN_TABLES, "dropped_table") if table != "empty" for k in range(4)),
    'CREATE TYPE address (street text, "Zip" int)',
    "CREATE TABLE users (k int PRIMARY KEY, v text, home address, former list<frozen<address>>)",
    "CREATE INDEX ON users (v)",
    "CREATE MATERIALIZED VIEW by_v AS SELECT k, v FROM users WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)",
    *(f"INSERT INTO users (k, v, home, former) VALUES ({k}, 'first', {{\"Zip\": {k}}}, [{{street: 'a'}}])"
      for k in range(4)),
    "CREATE TABLE counters (k int PRIMARY KEY, n counter)",
    *(f"UPDATE counters SET n = n + 5 WHERE k = {k}" for k in range(4)),
    f'CREATE TABLE {QUOTED} ("Key" int, "select" int, "a;""b" text, PRIMARY KEY ("Key", "select")) '
    "WITH CLUSTERING ORDER BY (\"select\" DESC) AND comment = 'it''s; -- /* no comment'",
    *(f'INSERT INTO {QUOTED} ("Key", "select", "a;""b") VALUES (1, {k}, \'first\')' for k in range(4)),
]
SECOND = [
    "TRUNCATE truncated",
    "DELETE FROM purged WHERE k = 1",
    "DELETE w FROM purged WHERE k = 2",
    *(f"ALTER TABLE {table} DROP w" for table in ("dropped_column", "added_again", "created_again")),
    "ALTER TABLE added_again ADD w text",
    *(f"INSERT INTO {table} (k, w) VALUES (1, 'second')" for table in ("truncated", "added_again")),
    "DROP TABLE dropped_table",
    "DROP TABLE created_again",
    f"CREATE TABLE created_again {COLUMNS}",
    # This write is older than the drop of w, which applies only to the former table.
    "INSERT INTO created_again (k, v, w) VALUES (1, 'second', 'second') USING TIMESTAMP 1000",
    "UPDATE users SET v = 'second', home.street = 'b' WHERE k = 1",
    "UPDATE counters SET n = n - 2 WHERE k = 1",
    f'DELETE FROM {QUOTED} WHERE "Key" = 1 AND "select" > 1',
]
THIRD = [
    "TRUNCATE truncated",
    "DELETE FROM purged WHERE k = 3",
    "ALTER TABLE added_again DROP w",
    "ALTER TABLE added_again ADD w text",
    "INSERT INTO added_again (k, w) VALUES (2, 'third')",
    "DELETE FROM counters WHERE k = 2",
]
BACKUPS = {"first": ("differential", FIRST), "second": ("differential", SECOND), "third": ("full", THIRD)}
QUERIES = [
    "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'shop'",
    *(f"SELECT * FROM shop.{table}" for table in (*PLAIN_TABLES, "users", "counters")),
    *(f"SELECT k, writetime(v) FROM shop.{table}" for table in (*PLAIN_TABLES, "users")),
    *(f"SELECT k, writetime(w) FROM shop.{table}" for table in PLAIN_TABLES if table != "dropped_column"),
    "SELECT k, home.\"Zip\" FROM shop.users WHERE v = 'first'",
    "SELECT view_name, base_table_name, where_clause FROM system_schema.views WHERE keyspace_name = 'shop'",
    "SELECT * FROM shop.by_v",
    "SELECT k FROM shop.by_v WHERE v = 'first' ORDER BY k DESC LIMIT 2",
    f'SELECT "Key", "select", "a;""b", writetime("a;""b") FROM {QUOTED}',
]


def run(*command: str | pathlib.Path) -> None:
    subprocess.run(command, check=True, timeout=900)


def python_for_medusa() -> pathlib.Path:
    """A version manager may have a program of the right name that does not run."""
    for python in (pathlib.Path(directory, name) for name in ("python3.12", "python3.11") for directory in os.get_exec_path()):
        if python.exists() and subprocess.run([python, "--version"], check=False, capture_output=True).returncode == 0:
            return python
    pytest.fail("Medusa needs python3.11 or python3.12 in PATH")


def install_medusa() -> None:
    if not any(MEDUSA.glob(f"lib/*/site-packages/cassandra_medusa-{MEDUSA_VERSION}.dist-info")):
        run(python_for_medusa(), "-m", "venv", "--clear", MEDUSA)
        run(MEDUSA / "bin/pip", "install", "--quiet", "--no-compile", f"cassandra-medusa=={MEDUSA_VERSION}")


def record(node: Cassandra, directory: pathlib.Path) -> None:
    (directory / "bucket").mkdir(parents=True)
    (directory / "medusa.ini").write_text(f"""[cassandra]
config_file = {node.directory}/conf/cassandra.yaml
nodetool_executable = {SCRIPTS}/nodetool
nodetool_flags = {node.jmx}
resolve_ip_addresses = False
use_sudo = False
[storage]
storage_provider = local
base_path = {directory}
bucket_name = bucket
fqdn = {node.address}
""")
    medusa = (MEDUSA / "bin/medusa", "--config-file", directory / "medusa.ini")
    node.create_keyspace('"Other"')
    node.create_keyspace("shop")
    answers = {}
    for name, (mode, statements) in BACKUPS.items():
        for statement in statements:
            # The deletions date from a minute ago, so the compaction purges them without a wait.
            node.cql.run(statement, int(time.time()) - 60)
        if statements is not FIRST:
            node.nodetool("flush", "shop", "purged")
            node.nodetool("compact", "shop", "purged")
        run(*medusa, "backup", "--backup-name", name, "--mode", mode)
        answers[name] = {query: node.cql.run(query, int(time.time())) for query in QUERIES}
    for name in BACKUPS:
        (directory / name).mkdir()
        run(*medusa, "download", "--backup-name", name, "--download-destination", directory / name)
    (directory / "answers").write_bytes(pickle.dumps(answers))


@pytest.fixture(scope="module")
def answers() -> dict[str, dict[str, Rows]]:
    """Cassandra's rows, by backup and query."""
    if not (DIRECTORY / "answers").exists():
        assert not (DIRECTORY / "bucket").exists(), f"{DIRECTORY} has the backups of an unfinished run; remove it"
        install_medusa()
        with cassandra("oa") as node:
            record(node, DIRECTORY)
    return pickle.loads((DIRECTORY / "answers").read_bytes())


@pytest.mark.parametrize("source", ["bucket", "download"])
@pytest.mark.parametrize("backup", BACKUPS)
def test_an_import_answers_as_cassandra_did(answers, cluster, node, backup, source, tmp_path):
    assert list(answers[backup]) == QUERIES, f"{DIRECTORY} has the answers to other queries; remove it"
    words = ["--snapshot", backup, DIRECTORY / "bucket"] if source == "bucket" else [DIRECTORY / backup]
    cluster.tool("import", "--work", tmp_path, *words)
    cluster.tool("tasks", "--wait")
    cql, differences = Connection(node.address), []
    for query, expected in answers[backup].items():
        try:
            answer: Rows | CqlError = cql.run(query, int(time.time()))
        except CqlError as error:
            answer = error
        if answer != expected:
            differences.append(f"{query}\n  Tholos:    {answer}\n  Cassandra: {expected}")
    assert not differences, "\n".join(differences)
