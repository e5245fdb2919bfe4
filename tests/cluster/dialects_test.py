"""Schemas, statements and files from other systems, through a driver and the tool, on a real node.

tests/cql/dialects.cql has what a transcript can show.
"""
import re
import shutil
from pathlib import Path

import pytest
from cassandra import InvalidRequest, ReadTimeout
from cluster.one_node import refused
from harness import ROOT

pytestmark = pytest.mark.product
SSTABLES = ROOT / "migrate/testdata/nb"


def test_ignored_options_warn(session):
    for statement, warning in {
        "CREATE TABLE t.options (k int PRIMARY KEY) WITH paxos_grace_seconds = 1": "do nothing here: paxos_grace_seconds",
        "ALTER TABLE t.options WITH nodesync = {'enabled': true}": "do nothing here: nodesync",
        "ALTER TABLE t.options WITH compaction = {'class': 'DateTieredCompactionStrategy'}": "replaced by TimeWindow",
        "ALTER KEYSPACE t WITH tablets = {'enabled': false}": "do nothing here: tablets",
        "ALTER TABLE t.options WITH caching = {'class': 'com.amazonaws.cassandra.DefaultCaching'} AND compaction = "
        "{'class': 'DefaultCompaction'} AND compression = {'class': 'DefaultCompression'}": "do nothing here: caching.class",
        "ALTER TABLE t.options WITH compaction = {'class': 'MemoryOnlyStrategy', 'tombstone_compaction_interval': 0}": "replaced by",
        "CREATE KEYSPACE bare": "factors datacenter1: 1",
        "CREATE KEYSPACE region WITH replication = {'class': 'SingleRegionStrategy'}": "factors datacenter1: 1",
    }.items():
        assert warning in str(session.execute(statement).response_future.warnings), statement
    rows = session.execute("SELECT replication FROM system_schema.keyspaces WHERE keyspace_name IN ('bare', 'region')")
    assert [replication["datacenter1"] for (replication,) in rows] == ["1", "1"]


def test_using_timeout_outlasts_request_timeout(server, session):
    session.execute("CREATE TABLE t.slow (k int, c int, v varint, PRIMARY KEY (k, c))")
    session.execute(f"UPDATE t.slow SET v = {'7' * 30} WHERE k IN {tuple(range(60))} AND c IN {tuple(range(200))}")
    product = f"count(CAST({' * '.join('v' * 8)} AS text))"
    queries = (f"SELECT {', '.join([product] * 2**n)} FROM t.slow" for n in range(12))
    server.local("settings", "set", "request_timeout=100ms")
    try:
        # The work doubles until it times out, and once more, so the machine's speed does not matter.
        assert any(refused(ReadTimeout, session, query) for query in queries)
        assert session.execute(next(queries) + " USING TIMEOUT 1m", timeout=60).one()[0] == 12000
    finally:
        server.local("settings", "reset", "request_timeout")


def test_constraints_hold_in_transactions_and_on_the_short_path(session):
    session.execute("CREATE TABLE t.plain (k int PRIMARY KEY, n int NOT NULL CHECK n >= 0)")
    insert = session.prepare("INSERT INTO t.plain (k, n) VALUES (?, ?)")
    for key in range(8):
        assert [refused(InvalidRequest, session, insert, (key, n)) for n in (1, -1, None)] == [False, True, True]
    session.execute("CREATE TABLE t.accounts LIKE t.plain WITH transactional_mode = 'full'")
    session.execute("UPDATE t.accounts SET n = 3 WHERE k IN (1, 2)")
    transfer = "BEGIN TRANSACTION UPDATE t.accounts SET n += 2 WHERE k = 1; UPDATE t.accounts SET n -= 2 WHERE k = 2; COMMIT TRANSACTION"
    session.execute(transfer)
    assert refused(InvalidRequest, session, transfer)
    assert dict(list(session.execute("SELECT k, n FROM t.accounts"))) == {1: 5, 2: 1}


def test_errors_name_the_consistency_option(server, session):
    session.execute("CREATE KEYSPACE three WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    session.execute("CREATE TABLE three.t (k int PRIMARY KEY)")
    for command in (["cql", "-e", "SELECT * FROM three.t"], ["load", "--table", "three.t", "--with", "MAXATTEMPTS = 1", "-"]):
        assert "--consistency ONE" in server.local(*command, stdin="k\n1\n", code=1)
        server.local(*command, "--consistency", "ONE", stdin="k\n1\n")


def test_scripts_continue_on_request(server):
    script = "SELECT * FROM t.absent;\nSELECT key AS reached FROM system.local;\n"
    (server.files / "script.cql").write_text(script)
    for source in ([], ["-e", script], ["-f", "script.cql"]):
        assert "reached" not in server.local("cql", *source, stdin=script, code=1)
        assert "reached" in server.local("cql", "--continue", *source, stdin=script, code=1), source


def test_copy_takes_captions(server, session):
    session.execute("CREATE TABLE t.birds (k int PRIMARY KEY, name text)")
    assert '"Bird" -> name' in server.local("cql", "-e", "COPY t.birds FROM STDIN WITH HEADER = true", stdin="Number,Bird\n1,wren\n")
    assert list(session.execute("SELECT * FROM t.birds")) == [(1, "wren")]


def test_a_header_need_not_spell_the_columns(server, session):
    session.execute("CREATE TABLE t.loans (loan_id int PRIMARY KEY, due_day int, reader text)")
    for command in ["cql", "-e", "COPY t.loans FROM STDIN WITH HEADER = true"], ["load", "--table", "t.loans", "-"]:
        assert '"No." -> loan_id, "due day" -> due_day' in server.local(*command, stdin="No.,due day,reader\n1,4,Ann\n")
        for text in "reader,No.\nAnn,1\n", '{"reader": "Ann", "No.": 1}\n':
            refusal = server.local(*command, stdin=text, code=1)
            assert "key column loan_id" in refusal and "SKIPCOLS" not in refusal, refusal
        assert "SKIPCOLS = 'note'" in server.local(*command, stdin="note,loan_id\nx,1\n", code=1)
    assert list(session.execute("SELECT * FROM t.loans")) == [(1, 4, "Ann")]


def test_copy_names_what_cqlsh_would_do_otherwise(server, session):
    session.execute("CREATE TABLE t.visits (k int, c int, at timestamp, z int STATIC, PRIMARY KEY (k, c))")
    for zone, at, is_noted in ("Asia/Tokyo", "10:00", True), ("Asia/Tokyo", "10:00+0000", False), ("UTC", "10:00", False):
        output = server.local("cql", "-e", "COPY t.visits FROM STDIN", stdin=f"1,1,1,2026-01-31 {at}\n", TZ=zone)
        assert ("without a zone" in output) == is_noted and "(k, c, z, at)" in output, output


def test_commands_end_with_their_line(server, session):
    session.execute("CREATE TABLE t.lines (k int PRIMARY KEY)")
    output = server.local("cql", "-e", """USE t;
        DESC TABLES
        CONSISTENCY ONE -- a comment
        // another one
        DESCRIBE KEYSPACES
        BEGIN BATCH INSERT INTO lines (k) VALUES (1); INSERT INTO lines (k) VALUES (2); APPLY BATCH;
        DESCRIBE TABLE
            lines WITH INTERNALS;""")
    assert "CREATE TABLE t.lines" in output
    assert session.execute("SELECT count(*) FROM t.lines").one()[0] == 2


def test_paths_may_begin_with_the_home_directory(server, session):
    session.execute("CREATE TABLE t.homely (k int PRIMARY KEY)")
    home = server.files / "home"
    home.mkdir()
    (home / "fill.cql").write_text("INSERT INTO t.homely (k) VALUES (7);")
    (home / "rc").write_text("[copy]\nheader = true\n")
    (home / "in.csv").write_text("x\n")
    server.local("cql", "-e", """SOURCE '~/fill.cql'; COPY t.homely TO '~/out.csv' WITH CONFIGFILE = '~/rc'; CAPTURE '~/shown';
         SELECT k FROM t.homely; COPY t.homely FROM '~/in.csv' WITH ERRFILE = '~/errors'""", code=1, HOME=str(home))
    assert (home / "out.csv").read_text().split() == ["k", "7"]
    assert "7" in (home / "shown").read_text() and "line 1" in (home / "errors").read_text()


def test_not_null_spares_rows_that_exist(session):
    session.execute("CREATE TABLE t.owned (k int, c int, owner text NOT NULL, bank text STATIC NOT NULL, n int, PRIMARY KEY (k, c))")
    session.execute("INSERT INTO t.owned (k, c, owner, bank, n) VALUES (1, 1, 'a', 'b', 0) IF NOT EXISTS")
    session.execute("UPDATE t.owned SET n = 1 WHERE k = 1 AND c = 1 IF n = 0")
    session.execute("BEGIN BATCH UPDATE t.owned SET bank = 'b' WHERE k = 1 IF bank = 'b'; "
                    "UPDATE t.owned SET n = 2 WHERE k = 1 AND c = 1; DELETE FROM t.owned WHERE k = 1 AND c > 1; APPLY BATCH")
    session.execute("BEGIN TRANSACTION UPDATE t.owned SET n += 1 WHERE k = 1 AND c = 1; COMMIT TRANSACTION")
    assert not session.execute("UPDATE t.owned SET n = 9 WHERE k = 1 AND c = 2 IF n = 0").was_applied
    update = "UPDATE t.owned SET n = 9 WHERE k = 1 AND c = 1 IF EXISTS"
    for creates in ("UPDATE t.owned SET n = 9 WHERE k = 1 AND c = 2 IF n = null",
                    "UPDATE t.owned SET n = 9 WHERE k = 1 AND c = 2 IF bank = 'b'",
                    "UPDATE t.owned SET owner = 'a' WHERE k = 2 AND c = 1 IF n != 1",
                    "BEGIN TRANSACTION UPDATE t.owned SET n = 9 WHERE k = 1 AND c = 2; COMMIT TRANSACTION",
                    f"BEGIN BATCH DELETE FROM t.owned WHERE k = 1; {update}; APPLY BATCH",
                    f"BEGIN BATCH DELETE FROM t.owned WHERE k = 1 AND c < 5; {update}; APPLY BATCH"):
        assert refused(InvalidRequest, session, creates), creates
    assert list(session.execute("SELECT * FROM t.owned")) == [(1, 1, "b", 3, "a")]


def test_whole_numbers_of_pandas_load(server, session):
    session.execute("CREATE TABLE t.frames (k int PRIMARY KEY, l list<int>, at timestamp)")
    server.local("load", "--table", "t.frames", "-", stdin='{"k":1.0,"l":[2.0],"at":1706659200000.0}\n{"k":2,"l":[2.5]}\n', code=1)
    assert list(session.execute("SELECT k, l, toUnixTimestamp(at) FROM t.frames")) == [(1, [2], 1706659200000)]


@pytest.mark.usefixtures("session")
def test_repair_takes_tokens_with_pr(server):
    server.local("nodetool", "repair", "t", "-full", "-pr", "-st", "+00000000000000000100", "-et", "+00000000000000000200")


def test_backups_leave_a_foreign_file_alone(server, session):
    server.local("cql", "-e", "CREATE KEYSPACE saved; CREATE TABLE saved.t (k int PRIMARY KEY CHECK k > 0)")
    session.execute("INSERT INTO saved.t (k) VALUES (1)")
    foreign = server.location / "backups/postgres.dump"
    foreign.parent.mkdir()
    foreign.write_text("the dump of another database")
    for command in ("create saved", "list", "prune --keep 30d", "restore saved --as back"):
        server.local("backup", *command.split(), "--location", server.location)
        for manifest in foreign.parent.glob("*Z-????????"):
            Path(f"{manifest}.md5").write_text("0" * 32)
    assert any(foreign.parent.glob("*.md5"))
    assert foreign.exists()
    assert refused(InvalidRequest, session, "INSERT INTO back.t (k) VALUES (0)")
    assert list(session.execute("SELECT k FROM back.t")) == [(1,)]


def test_import_takes_a_former_compact_table(server, session):
    table = shutil.copytree(SSTABLES / "compact_keys", server.files / "compact_keys")
    (table / "schema.cql").write_text("CREATE TABLE shop.compact_keys (k int, c int, value empty, PRIMARY KEY (k, c));")
    server.local("import", table)
    assert list(session.execute("SELECT * FROM shop.compact_keys")) == [(1, 2)]


def test_import_names_a_type_that_it_guessed(server):
    schema = shutil.copytree(SSTABLES / "orders", server.files / "orders") / "schema.cql"
    schema.write_text(re.sub("CREATE TYPE[^;]*;", "", schema.read_text()))
    assert "no schema.cql defines the type shop.address" in server.local("import", schema.parent)
