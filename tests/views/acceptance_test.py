"""Operates materialized views on real nodes."""
import contextlib
import json
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import PASSWORDS, Cluster, eventually
from harness.grpc_api import Client, grpc

WRITES = [
    "UPDATE k.{table} SET v = '{value}' WHERE k = {key}",
    "UPDATE k.{table} SET v = '{value}' WHERE k = {key} IF w = null",
    "BEGIN BATCH UPDATE k.{table} SET v = '{value}' WHERE k = {key}; DELETE w FROM k.{table} WHERE k = -1; APPLY BATCH",
    "BEGIN TRANSACTION UPDATE k.{table} SET v = '{value}' WHERE k = {key}; DELETE w FROM k.{table} WHERE k = -2; COMMIT TRANSACTION",
]
LONG_KEY = "x" * 70_000


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 3)
        yield cluster


@pytest.fixture
def separate():
    with Cluster(shards=1) as cluster:
        yield cluster


def load(cluster, table, keys):
    path = cluster.directory / "load.csv"
    path.write_text("k,v\n" + "".join(f"{key},v{key % 7}\n" for key in keys))
    cluster.tool("load", "--again", "--table", f"k.{table}", path)


def create_table(cluster, table, rows=20):
    cluster.cql(f"CREATE TABLE k.{table} (k int PRIMARY KEY, v text, w int)")
    load(cluster, table, range(rows))


def create_view(cluster, table, **options):
    return cluster.cql(f"CREATE MATERIALIZED VIEW k.{table}_by_v AS SELECT * FROM k.{table} WHERE v IS NOT NULL PRIMARY KEY (v, k)",
                       **options)


def await_build(cluster):
    eventually(lambda: "materialized view" not in cluster.tool("tasks"))


def rows_of(cluster, name, **options):
    lines = cluster.cql(f"CONSISTENCY QUORUM; SELECT JSON k, v FROM k.{name}", **options).splitlines()
    return sorted(line.strip() for line in lines if "{" in line)


def assert_whole(cluster, table, count, view=None):
    await_build(cluster)
    rows = rows_of(cluster, table)
    assert len(rows) == count, f"{table} has {len(rows)} rows"
    assert rows_of(cluster, view or f"{table}_by_v") == rows


@contextlib.contextmanager
def writing(cluster, table):
    """Yields a function that waits for further writes of each kind, and returns the keys of those that began after its call."""
    stop = threading.Event()
    acknowledged = [[] for _ in WRITES]

    def write(kind):
        with Client(cluster.addresses[kind % 3]) as client:
            while not stop.wait(0.02):
                key = random.randrange(1 << 31)
                with contextlib.suppress(grpc.RpcError):  # A TRUNCATE can fail a conditional write.
                    client.execute(WRITES[kind].format(table=table, key=key, value=key % 5))
                    acknowledged[kind].append(key)

    def await_writes():
        starts = [(keys, len(keys) + 1) for keys in acknowledged]
        eventually(lambda: all(len(keys) > start + 3 for keys, start in starts))
        return [key for keys, start in starts for key in keys[start:]]

    with ThreadPoolExecutor(len(WRITES)) as pool:
        writers = pool.map(write, range(len(WRITES)))
        try:
            yield await_writes
        finally:
            stop.set()
        list(writers)


def test_create_truncate_and_drop_lose_no_concurrent_write(cluster):
    def assert_view_has_table():
        written = await_writes()
        await_build(cluster)
        before, shown, after = (set(rows_of(cluster, name)) for name in ("busy", "busy_by_v", "busy"))
        assert before <= shown <= after, (before - shown, shown - after)
        assert shown >= {f'{{"k": {key}, "v": "{key % 5}"}}' for key in written}

    create_table(cluster, "busy")
    with writing(cluster, "busy") as await_writes:
        await_writes()
        create_view(cluster, "busy")
        assert_view_has_table()
        cluster.cql("TRUNCATE k.busy")
        assert_view_has_table()
        cluster.cql("DROP MATERIALIZED VIEW k.busy_by_v")
        await_writes()


def test_no_kind_of_write_stores_a_key_that_is_too_long(cluster):
    create_table(cluster, "long")
    create_view(cluster, "long")
    for write in WRITES:
        if "BATCH" not in write:  # A batch has a lower limit of its own.
            assert "exceeds the limit" in cluster.cql(write.format(table="long", key=100, value=LONG_KEY), code=1)
    assert_whole(cluster, "long", 20)


def test_a_prepared_read_follows_the_schema(cluster):
    create_table(cluster, "altered", rows=1)
    create_view(cluster, "altered")
    await_build(cluster)
    with Client(cluster.nodes[0].address) as client:
        read = client.prepare("SELECT w FROM k.altered_by_v WHERE v = 'v0'")
        cluster.cql("ALTER TABLE k.altered ADD a text; UPDATE k.altered SET a = 'added', w = 4711 WHERE k = 0")
        assert "4711" in str(read())
    assert "added" in cluster.cql("SELECT * FROM k.altered_by_v")
    for refused in ("ALTER TABLE k.altered DROP v", "DROP TABLE k.altered"):
        assert "altered_by_v" in cluster.cql(refused, code=1)


def test_load_undrop_and_restore_leave_views_whole(cluster, tmp_path):
    create_table(cluster, "saved")
    create_view(cluster, "saved")
    await_build(cluster)
    cluster.tool("backup", "create", "k.saved", "--location", tmp_path)
    cluster.cql("TRUNCATE k.saved")
    load(cluster, "saved", range(20, 30))
    assert_whole(cluster, "saved", 10)
    cluster.tool("undrop", "k.saved")
    assert_whole(cluster, "saved", 30)
    cluster.tool("backup", "restore", "k.saved", "--location", tmp_path, "--replace")
    assert_whole(cluster, "saved", 20)
    cluster.tool("backup", "restore", "k.saved", "--location", tmp_path, "--as", "k.copy")
    assert_whole(cluster, "copy", 20, view="copy_saved_by_v")


def test_a_waiting_build_is_reported_and_survives_a_kill_of_all_nodes(cluster):
    create_table(cluster, "built", rows=3000)
    cluster.cql(f"UPDATE k.built SET v = '{LONG_KEY}' WHERE k = 3")  # Its token is among the last.
    create_view(cluster, "built")
    eventually(lambda: all("change the row" in cluster.tool("tasks", on=node) for node in cluster.nodes))
    assert "its build waits" in cluster.tool("doctor", code=1)
    assert "has not finished" in cluster.tool("nodetool", "viewbuildstatus", "k.built_by_v", code=1)
    assert "built_by_v" in cluster.cql("SELECT view_name FROM system.view_builds_in_progress")
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    cluster.cql("CONSISTENCY ALL; DELETE FROM k.built WHERE k = 3")
    cluster.tool("tasks", "--wait")
    assert "has finished" in cluster.tool("nodetool", "viewbuildstatus", "k", "built_by_v")
    assert "built_by_v" in cluster.cql("SELECT view_name FROM system.built_views")
    cluster.tool("nodetool", "compact", "k", "built_by_v")
    exported = cluster.directory / "view.csv"
    cluster.cql(f"COPY k.built_by_v TO '{exported}'")
    assert len(exported.read_text().splitlines()) == 2999
    assert_whole(cluster, "built", 2999)


def test_a_view_has_the_permissions_of_its_table(separate):
    app = {"THOLOS_USER": "app", "THOLOS_PASSWORD": "app-of-the-test"}
    separate.start(1, authorizer="roles", superuser="admin", **PASSWORDS)
    separate.cql(f"CREATE KEYSPACE k; CREATE ROLE app WITH PASSWORD = '{app['THOLOS_PASSWORD']}' AND LOGIN = true")
    create_table(separate, "t")
    assert "ALTER permission" in create_view(separate, "t", env=app, code=1)
    create_view(separate, "t")
    await_build(separate)
    assert "Grant them on k.t" in separate.cql("GRANT SELECT ON k.t_by_v TO app", warnings=True)
    assert "SELECT permission" in separate.cql("SELECT * FROM k.t_by_v", env=app, code=1)
    separate.cql("GRANT SELECT ON k.t TO app")
    assert "through the grant on <table k.t>" in separate.cql("REVOKE SELECT ON k.t_by_v FROM app", code=1)
    assert len(rows_of(separate, "t_by_v", env=app)) == 20
    assert "ALTER permission" in separate.cql("DROP MATERIALIZED VIEW k.t_by_v", env=app, code=1)


def test_a_replacing_undrop_says_what_it_changes(cluster):
    create_table(cluster, "checked")
    cluster.cql("TRUNCATE k.checked; ALTER TABLE k.checked ALTER w CHECK w > 0; CREATE INDEX later ON k.checked (v)")
    cluster.cql("ALTER TABLE k.checked WITH default_time_to_live = 900")
    for flags in (["--plan"], []):
        said = cluster.tool("undrop", "k.checked", "--replace", *flags, warnings=True)
        for change in ("loses: w int CHECK w > 0", "loses: CREATE INDEX later", "gains: default_time_to_live = 0"):
            assert change in said, said
        assert said.count("the definition of") == 5, said


def test_commands_for_a_table_include_its_views(separate):
    def sstables():
        return int(separate.tool("nodetool", "tablestats", "k.t_by_v").split("SSTable count:")[1].split()[0])

    def system_row(name, table):
        lines = separate.cql(f"SELECT JSON * FROM system_views.{name}").splitlines()
        return next(json.loads(line) for line in lines if f'"table_name": "{table}"' in line)

    separate.start(3, hinted_handoff=False, repair_interval=0, balance_after=0)
    separate.create_keyspace("k", 3)
    separate.cql("CREATE TABLE k.t (k int PRIMARY KEY, v text)")
    create_view(separate, "t")
    await_build(separate)
    separate.tool("nodetool", "disableautocompaction", "k", "t")
    assert "not running" in separate.tool("nodetool", "statusautocompaction", "k", "t_by_v")
    for key in (1, 2):
        separate.cql(f"CONSISTENCY ALL; INSERT INTO k.t (k, v) VALUES ({key}, 'a')")
        separate.tool("flush", "k.t")
    assert sstables() == 2
    separate.tool("nodetool", "compact", "k")
    assert sstables() == 1
    assert system_row("table_status", "t")["sstables"] == 2
    assert system_row("disk_usage", "t_by_v")["keyspace_name"] == "k"
    separate.nodes[0].stop()
    separate.cql("CONSISTENCY QUORUM; UPDATE k.t SET v = 'b' WHERE k IN (3, 4, 5)", on=separate.nodes[1])
    separate.start()
    assert "5 partitions, 5 rows" in separate.tool("repair")
    separate.nodes[1].stop()
    separate.nodes[2].stop()
    assert "(5 rows)" in separate.cql("CONSISTENCY ONE; SELECT k FROM k.t_by_v")


def test_a_view_that_has_lost_entries_is_built_again(separate):
    def count_builds():
        return node.log().count("It is built again from its table")

    (node,) = separate.start(1)
    separate.cql("CREATE KEYSPACE k")
    create_table(separate, "t", rows=4000)
    create_view(separate, "t")
    await_build(separate)
    for builds, found_by in enumerate(("scrub", "read", "start"), 1):
        separate.tool("flush", "k.t")
        node.stop()
        path = max(node.data.glob("tables/k.*t_by_v*/**/*.sst"), key=lambda file: file.stat().st_mtime)
        with open(path, "r+b") as file:
            file.seek(path.stat().st_size // 3)
            file.write(bytes(512))
        if found_by == "start":
            for directory in node.data.glob("tables/k.*t_by_v*"):
                shutil.rmtree(directory)
        separate.start()
        if found_by == "scrub":
            assert "The view is built again" in separate.tool("repair", "scrub", "k.t")
        if found_by == "read":
            separate.cql("SELECT count(*) FROM k.t_by_v", code=1)
        if found_by == "start":
            count = separate.begin("cql", "-e", "SELECT count(*) FROM k.t_by_v").communicate()[0]
            assert "(1 row" not in count or " 4000\n" in count, count
        eventually(lambda builds=builds: count_builds() >= builds)
        assert_whole(separate, "t", 4000)
