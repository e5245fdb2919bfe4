"""db.arrow: statements, bounds, permissions and failures."""
import collections
import gc
import signal
import subprocess
import sys
import threading
import traceback

import pyarrow as pa
import pytest
import tholos
from arrow.servers import keyspace_on, separate_nodes
from harness import PASSWORD, PASSWORDS, eventually
from tholos._arrow.scan import Lane
from tholos._calls import Call
from tholos._token import token_of
from tholos._waiting import Blocking, run_blocking
from tholos.v1 import tholos_pb2 as api

ROWS = [(p, c, f"{p}/{c}") for p in range(150) for c in range(p % 40)]


def fill(db):
    db.execute("CREATE TABLE t (p int, c int, v text, PRIMARY KEY (p, c))")
    db.execute_many("INSERT INTO t (p, c, v) VALUES (?, ?, ?)", ROWS)
    return db


def tuples(batches):
    return [tuple(row.values()) for batch in batches for row in batch.to_pylist()]


def lanes():
    return sum(thread.name == "tholos-scan" for thread in threading.enumerate())


def test_statements_give_the_rows_of_execute(db):
    fill(db).execute("CREATE INDEX ON t (v)")
    db.execute("CREATE MATERIALIZED VIEW by_c AS SELECT * FROM t WHERE p IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, p)")
    eventually(lambda: is_readable(db, "SELECT * FROM by_c") and is_readable(db, "SELECT * FROM t WHERE v = '7/1'"))
    for select, values in [("SELECT * FROM t", []), ("SELECT DISTINCT p FROM t", []), ("SELECT * FROM t PER PARTITION LIMIT 2", []),
                           ("SELECT v FROM t WHERE c > ? ALLOW FILTERING", [30]), ("SELECT * FROM t WHERE v = ?", ["7/1"]),
                           ("SELECT * FROM by_c", []), ("SELECT p FROM t WHERE token(p) > ? AND token(p) <= ?", [-1 << 60, 1 << 62])]:
        assert sorted(tuples(db.arrow(select, values, page_size=37))) == sorted(db.execute(select, values)) != [], select
    for select in ["SELECT * FROM t LIMIT 50", "SELECT * FROM t WHERE p = 39 ORDER BY c DESC", "SELECT p, count(*) FROM t GROUP BY p",
                   "SELECT v FROM t WHERE p = 3 AND c = 1", "SELECT cluster_name FROM system.local",
                   "SELECT JSON * FROM t WHERE p IN (5, 6)"]:
        assert tuples(db.arrow(select, page_size=7)) == list(db.execute(select)) != [], select
    empty = pa.schema({"p": pa.int32(), "c": pa.int32(), "v": pa.string()}).empty_table()
    assert db.arrow("SELECT * FROM t WHERE p = -1").read_all() == empty


def is_readable(db, select):
    try:
        return db.execute(select).one() is not None
    except tholos.Error:
        return False


def test_mistakes_are_refused_and_nothing_is_written(db):
    fill(db)
    for call, error in [(lambda: db.arrow("DELETE FROM t WHERE p = 1"), ValueError),
                        (lambda: db.arrow("SELECT x FROM t"), tholos.InvalidRequestError),
                        (lambda: db.arrow("SELECT * FROM t WHERE p = ?", ["a"]), tholos.InvalidRequestError),
                        (lambda: db.arrow("SELECT * FROM t", pagesize=1), TypeError),
                        (lambda: db.arrow("SELECT * FROM t", concurrency=0), ValueError)]:
        with pytest.raises(error):
            call()
    for statement, values, fields in [
            ("DELETE FROM t WHERE p = ?", [1], {"row_format": api.ROW_FORMAT_ARROW}),
            (tholos.Batch([("DELETE FROM t WHERE p = ?", [1])]), [], {"row_format": api.ROW_FORMAT_ARROW}),
            ("DELETE FROM t WHERE p = ?", [1], {"token_range": {"after": 0, "last": 1}}),
            ("SELECT * FROM t WHERE p = ? AND c = 0", [1], {"token_range": {"after": 0, "last": 1}}),
            ("SELECT count(*) FROM t", [], {"token_range": {"after": 0, "last": 1}}),
            ("SELECT * FROM t", [], {"token_range": {"after": 1, "last": 1}}),
            ("SELECT * FROM t", [], {"row_format": api.ROW_FORMAT_ARROW, "arrow_choices": [{"column": "x"}]})]:
        call = Call(db._shared, Blocking(), statement, values, {})
        call.request.MergeFrom(type(call.request)(**fields))
        with pytest.raises(tholos.InvalidRequestError, match="Arrow|token_range|arrow_choices"):
            run_blocking(call.run())
    assert sorted(db.execute("SELECT * FROM t")) == ROWS


def test_a_scan_keeps_its_keyspace_values_and_columns(db):
    values, name = [30], db._shared.keyspace
    reader = fill(db).arrow("SELECT * FROM t WHERE c > ? ALLOW FILTERING", values, page_size=5)
    doomed = db.arrow("SELECT * FROM t", page_size=5)
    first = reader.read_next_batch()
    values[0] = 0
    db.execute("ALTER TABLE t ADD a int")
    db.execute("USE system")
    assert sorted(tuples([first, *reader])) == [row for row in ROWS if row[1] > 30]
    db.execute(f"ALTER TABLE {name}.t DROP v")
    with pytest.raises(tholos.InvalidRequestError, match="column v was dropped"):
        doomed.read_all()


def test_a_slow_reader_holds_few_pages_and_a_dropped_one_no_thread(db, monkeypatch):
    pages, next_page = [], Lane.next_page
    monkeypatch.setattr(Lane, "next_page", lambda *arguments: pages.append(1) or next_page(*arguments))
    reader = fill(db).arrow("SELECT * FROM t", page_size=10, concurrency=3)
    for taken in range(1, 30):
        reader.read_next_batch()
        assert len(pages) <= taken + 3
    assert lanes() > 0
    del reader
    gc.collect()
    eventually(lambda: lanes() == 0)


def test_the_rest_of_an_interrupted_scan_does_not_pass_for_the_whole(db, monkeypatch):
    reader, pages, next_page = fill(db).arrow("SELECT * FROM t", page_size=10, concurrency=1), iter(range(5, -10**9, -1)), Lane.next_page
    interrupted = threading.Event()

    def interrupting(*arguments):
        if next(pages) == 0:
            eventually(lambda: "results.get" in traceback.format_stack(sys._current_frames()[threading.main_thread().ident])[-1])
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            interrupted.wait(60)
        return next_page(*arguments)

    monkeypatch.setattr(Lane, "next_page", interrupting)
    before = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):
        reader.read_all()
    signal.signal(signal.SIGUSR1, before)
    interrupted.set()
    with pytest.raises(RuntimeError, match="interrupted"):
        reader.read_all()


def test_ten_times_the_rows_stream_in_the_same_memory(db, node):
    """The rows have 200 MB, which is more than the whole process may grow to."""
    db.execute("CREATE TABLE t (k int PRIMARY KEY, v blob)")
    program = f"""import resource, tholos
db = tholos.connect({node.address!r}, keyspace={db._shared.keyspace!r}, timeout=60)
print(sum(batch.num_rows for batch in db.arrow("SELECT * FROM t")),
      [line for line in open("/proc/self/status") if "VmHWM" in line][0].split()[1])"""
    peaks = []
    for rows in 2_000, 20_000:
        db.execute_many("INSERT INTO t (k, v) VALUES (?, ?)", ([k, bytes(10_000)] for k in range(rows)))
        count, peak = map(int, subprocess.check_output([sys.executable, "-c", program]).split())
        assert count == rows
        peaks.append(peak)
    assert peaks[1] < peaks[0] + 50_000, peaks


def test_a_scan_has_the_permissions_of_its_role():
    with separate_nodes(1, authorizer="roles", **PASSWORDS) as cluster, \
            tholos.connect(cluster.addresses[0], user="tholos", password=PASSWORD, timeout=60) as admin:
        fill(keyspace_on(admin, "k", 1)).execute("CREATE TABLE hidden (k int PRIMARY KEY)")
        admin.execute("CREATE ROLE analyst WITH LOGIN = true AND PASSWORD = 'analyst'")
        admin.execute("GRANT SELECT ON t TO analyst")
        with tholos.connect(cluster.addresses[0], user="analyst", password="analyst", keyspace="k", timeout=60) as analyst:
            sql = analyst.duckdb()
            assert sql.sql("SELECT count(*) FROM t").fetchall() == [(len(ROWS),)]
            with pytest.raises(tholos.PermissionDeniedError):
                analyst.arrow("SELECT * FROM hidden").read_all()
            with pytest.raises(Exception, match="PERMISSION_DENIED"):
                sql.sql("SELECT * FROM hidden").fetchall()
            with pytest.raises(tholos.FailedRowsError, match="PERMISSION_DENIED"):
                analyst.write_arrow("t", pa.table({"p": [1], "c": [1]}))


def test_ranges_go_to_their_replicas_and_survive_a_kill_at_their_consistency_level(monkeypatch):
    with separate_nodes(3) as cluster, tholos.connect(cluster.addresses[0], timeout=60) as db:
        fill(keyspace_on(db, "single", 1))
        fill(keyspace_on(db, "triple", 3))
        eventually(lambda: db._shared.nodes.borders("single") and db._shared.nodes.local_count == 3)
        asked, send = collections.defaultdict(set), Lane._send

        def noting(lane, node, *arguments):
            asked[node.address].add((lane.request.token_range.after, lane.request.token_range.last))
            return send(lane, node, *arguments)

        monkeypatch.setattr(Lane, "_send", noting)
        assert sorted(tuples(db.arrow("SELECT * FROM single.t"))) == ROWS
        for key in range(1, 30):
            (replica,) = (address for address, ranges in asked.items()
                          if any(after < token_of([b"size" + key.to_bytes(4)]) <= last for after, last in ranges))
            assert replica.partition(":")[0] in cluster.tool("nodetool", "getendpoints", "single", "t", str(key))
        assert len(asked) == 3

        for victim in cluster.nodes[:2]:
            reader = db.arrow("SELECT * FROM t", page_size=11)
            taken = [reader.read_next_batch() for _ in range(20)]
            victim.kill()
            assert sorted(tuples([*taken, *reader])) == ROWS
            with pytest.raises(tholos.Error):
                db.arrow("SELECT * FROM t", consistency="ALL", timeout=1).read_all()
            if victim is cluster.nodes[0]:
                cluster.start()
