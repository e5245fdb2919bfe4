"""Checks of the virtual tables, of the commands that read them, and of the bundle."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from cassandra.query import BatchStatement
from doctor.operated_cluster import read_bundle, rows_of
from harness import PASSWORDS, eventually

INSERT = "INSERT INTO k.t (k, v) VALUES (?, ?)"
SELECT = "SELECT v FROM k.t WHERE k = ?"
VIEWS_BY_TABLE = ("statements", "slow_queries", "hot_partitions", "large_partitions", "table_status")


def test_statements_are_counted_without_values(cluster):
    cluster.start(2)
    cluster.create_table()
    for session in map(cluster.session, cluster.nodes):
        insert, select = session.prepare(INSERT), session.prepare(SELECT)
        for i in range(20):
            session.execute(insert, (f"secret{i}", "secret"))
            session.execute(f"insert into k.t (k,v) values ('secret{i}', $$secret$$) /* secret */")
            for _ in range(3):
                session.execute(select, (f"secret{i}",))
            session.execute(f"SELECT v FROM k.t WHERE k IN {tuple(f'absent{j}' for j in range(i + 2))}")
            batch = BatchStatement()
            for _ in range(i + 1):
                batch.add(insert, ("secret", "secret"))
            batch.add("DELETE FROM k.t WHERE k = 'secret'")
            session.execute(batch)
    assert cluster.run("cql", "-e", "CONSISTENCY THREE; SELECT v FROM k.t WHERE k = 'secret'").returncode != 0
    counts = {row.query: (row.calls, row.errors, row.rows_returned) for row in rows_of(session, "statements")}
    assert counts == {INSERT: (80, 0, 0), SELECT: (121, 1, 120), "SELECT v FROM k.t WHERE k IN (?)": (40, 0, 0),
                      f"BEGIN BATCH DELETE FROM k.t WHERE k = ?; {INSERT}; APPLY BATCH": (40, 0, 0)}, counts
    listing = cluster.tool("statements", "--by", "calls", "--limit", 1)
    assert SELECT in listing and "1 of 4 statements" in listing, listing


@pytest.mark.long
def test_metrics_history_counts_requests(cluster):
    cluster.start(1)
    cluster.create_table()
    cluster.cql(10 * "INSERT INTO k.t (k) VALUES ('a');")
    session = cluster.session()
    eventually(lambda: rows_of(session, "metrics_history"), lambda rows: round(5 * sum(row.writes_per_second for row in rows)) == 10)


def test_toppartitions_ranks_keys(cluster):
    cluster.start(1)
    cluster.create_table()
    session = cluster.session()
    with ThreadPoolExecutor() as pool:
        top = pool.submit(cluster.tool, "nodetool", "toppartitions", "-k", 1, "k", "t", 1000)
        while not top.done():
            for key in 9 * ["often"] + ["seldom"]:
                session.execute("SELECT v FROM k.t WHERE k = %s", (key,))
                session.execute("INSERT INTO k.t (k) VALUES ('written')")
    reads, writes = top.result().split("Frequency of writes")
    assert "'often'" in reads and "'seldom'" not in reads and "'written'" in writes, top.result()
    for words in (("k", "absent", 1), ("k", "t", 0), ("k", "t", 60_001)):
        assert cluster.run("nodetool", "toppartitions", *words).returncode != 0


def fill_views(cluster):
    """Puts k.t and k.hidden into each of VIEWS_BY_TABLE, and returns a superuser's session."""
    cluster.start(1, slow_request="1ms", **PASSWORDS)
    cluster.gone("not_checked")
    columns = "k text, c int, v text, PRIMARY KEY (k, c)"
    cluster.create_table(columns=columns)
    cluster.cql(f"CREATE TABLE k.hidden ({columns}); CREATE ROLE reader WITH LOGIN = true AND PASSWORD = 'secret';"
                "GRANT SELECT ON k.t TO reader")
    session = cluster.session()
    for table in ("t", "hidden"):
        session.execute(f"UPDATE k.{table} SET v = '{50 * 'secret'}' WHERE k = 'secret' AND c IN {tuple(range(10_000))}")
        session.execute(session.prepare(f"SELECT * FROM k.{table} WHERE k = ?"), ("secret",))
    cluster.tool("flush", "k")
    for view in VIEWS_BY_TABLE:
        assert {row.table_name for row in rows_of(session, view)} == {"t", "hidden"}, view
    return session


def test_slow_queries_and_the_bundle_have_no_values(cluster):
    slow = rows_of(fill_views(cluster), "slow_queries")
    assert "UPDATE k.t SET v = ? WHERE k = ? AND c IN (?)" in [row.query for row in slow], slow
    assert all(row.duration_ms >= 1 for row in slow), slow
    files = read_bundle(cluster)
    assert "missing.txt" not in files, files["missing.txt"]
    for name in ["schema.txt", f"{cluster.addresses[0]}_7000/tables.txt", *(f"{view}.jsonl" for view in VIEWS_BY_TABLE)]:
        assert "hidden" in files[name], name
    assert cluster.run("doctor", "--bundle", cluster.directory / "bundle.tar.gz").returncode == 4


def test_a_role_sees_only_its_tables(cluster):
    superuser = fill_views(cluster)
    deletes = [f"DELETE FROM k.{table} WHERE k = 'a'" for table in ("t", "hidden")]
    superuser.execute(f"BEGIN BATCH {'; '.join(deletes)}; APPLY BATCH")
    superuser.execute(BatchStatement().add(deletes[0]).add(deletes[1]))
    reader = cluster.session(role="reader", password="secret")
    for view in VIEWS_BY_TABLE:
        rows = rows_of(reader, view)
        assert {row.table_name for row in rows} == {"t"} and "hidden" not in str(rows), rows

    def seen():
        return {(f["check"], f["severity"]) for f in cluster.findings(env={"THOLOS_USER": "reader", "THOLOS_PASSWORD": "secret"})}
    assert seen() == {("not_checked", "critical")}
    cluster.cql("GRANT SELECT ON system_views.findings TO reader")
    assert ("replication", "notice") not in eventually(seen, lambda checks: ("not_checked", "warning") in checks)
