"""What open connections may do after their role or their table has changed, and who sees values."""
import json

import pytest
import tholos
from cassandra import DriverException, InvalidRequest, Unauthorized
from cassandra.protocol import SyntaxException
from cluster.one_node import refused
from harness import eventually

pytestmark = pytest.mark.product
READ = "SELECT key FROM system.local"
also_without_authorizer = pytest.mark.parametrize("settings", ["allow_all", "roles"], indirect=True)


@pytest.fixture(scope="module")
def settings(request):
    if getattr(request, "param", None) == "allow_all":
        return {"authorizer": "allow_all"}
    return {"audit_log": "audit.log", "audit_statements": "t:tholos"}


@pytest.fixture
def admin(session):
    return session


def create_role(admin, name, password="secret"):
    admin.execute(f"CREATE ROLE {name} WITH PASSWORD = '{password}' AND LOGIN = true")
    admin.execute(f"GRANT ALL ON KEYSPACE t TO {name}")


@also_without_authorizer
def test_a_connection_ends_with_its_login(server, admin):
    def recreate(name):
        admin.execute(f"DROP ROLE {name}")
        create_role(admin, name, "another")

    admin.execute("CREATE TABLE t.open (k int PRIMARY KEY)")
    ends = {"locked": lambda name: admin.execute(f"ALTER ROLE {name} WITH LOGIN = false"), "recreated": recreate,
            "dropped": lambda name: admin.execute(f"DROP ROLE {name}")}
    for name, end in ends.items():
        create_role(admin, name)
        plain, reader, writer = (server.login(4, name) for _ in range(3))
        requests = [(plain, READ), (reader, reader.prepare("SELECT k FROM t.open WHERE k = ?"), [1]),
                    (writer, writer.prepare("INSERT INTO t.open (k) VALUES (?)"), [1])]
        with tholos.connect(server.node.address, user=name, password="secret") as grpc:
            for session, *statement in [*requests, (grpc, READ)] * 2:
                session.execute(*statement)
            end(name)
            for session, *statement in requests:
                assert refused(Unauthorized, session, *statement), name
                session.cluster.shutdown()
            assert all(refused(tholos.Error, grpc, READ) for _ in range(3)), name
            if name == "locked":
                admin.execute("ALTER ROLE locked WITH LOGIN = true")
                grpc.execute(READ)


@also_without_authorizer
def test_a_new_password_keeps_connections(server, admin):
    create_role(admin, "rotated")
    session = server.login(4, "rotated")
    admin.execute("ALTER ROLE rotated WITH PASSWORD = 'another' AND LOGIN = true")
    assert list(session.execute(READ)) == [("local",)]


def test_a_trace_is_for_its_role_and_for_those_granted(server, admin):
    admin.execute("CREATE TABLE t.cards (k int PRIMARY KEY, number text)")
    for name in "clerk", "guest":
        create_role(admin, name)
    clerk, guest = server.login(4, "clerk"), server.login(4, "guest")
    trace = clerk.execute("INSERT INTO t.cards (k, number) VALUES (1, 'card')", trace=True).get_query_trace(20)
    assert "'card'" in trace.parameters["query"]
    selects = [f"SELECT session_id FROM system_traces.{table} {where}" for table in ("sessions", "events")
               for where in ("", f"WHERE session_id = {trace.trace_id}", f"WHERE session_id IN ({trace.trace_id}, now())")]
    selects += ["SELECT count(*) FROM system_traces.events",
                "SELECT session_id FROM system_traces.sessions WHERE duration > 0 ALLOW FILTERING"]

    def sees(session):
        return [any(row[0] for row in session.execute(session.prepare(select))) for select in selects * 2]

    eventually(lambda: all(sees(clerk)), seconds=30)
    assert not any(sees(guest))
    assert refused(InvalidRequest, guest, f"BEGIN TRANSACTION {selects[1]}; COMMIT TRANSACTION")
    admin.execute("GRANT SELECT ON KEYSPACE system_traces TO guest")
    assert all(sees(guest))
    admin.execute("DROP ROLE clerk")
    create_role(admin, "clerk")
    assert not any(sees(server.login(4, "clerk")))


def test_errors_carry_no_values_into_traces_or_the_audit_log(server, admin):
    def traces():
        return "".join(str(list(admin.execute(f"SELECT * FROM system_traces.{table}"))) for table in ("sessions", "events"))

    session = server.login(4)
    session.set_keyspace("t")
    session.execute("CREATE TABLE patients (k int PRIMARY KEY, born date)")
    assert refused(InvalidRequest, session, session.prepare("INSERT INTO patients JSON ?"), ['{"k": 1, "born": "hidden"}'], 30, True)
    for mistyped in "ALTER ROLE r WITH PASSWORD 'hidden'", "ALTER ROLE r WITH PASWORD = 'hidden'", "ALTR USER r WITH PASSWORD $$hidden$$":
        assert refused(SyntaxException, session, mistyped, None, 30, True)
    session.execute("DROP TABLE patients")
    audit = server.node.data / "audit.log"
    drop = eventually(lambda: [line for line in audit.read_text().splitlines() if "DROP TABLE patients" in line], seconds=30)
    assert json.loads(drop[0])["keyspace"] == "t"
    assert "patients JSON" in audit.read_text() and "hidden" not in audit.read_text()
    eventually(lambda: traces().count("the request failed") == 4, seconds=30)
    assert "hidden" not in traces()


def test_every_role_reads_the_cluster_views_of_its_own_tables(server, admin):
    admin.execute("CREATE ROLE outsider WITH PASSWORD = 'secret' AND LOGIN = true")
    admin.execute("CREATE TABLE t.wages (k int PRIMARY KEY)")
    assert refused(InvalidRequest, admin, admin.prepare("INSERT INTO t.wages JSON ?"), ['{"k": "x"}'])
    eventually(lambda: "wages" in str(list(admin.execute("SELECT * FROM system_views.failures"))), seconds=30)
    outsider = server.login(4, "outsider")
    for table in "statements", "slow_queries", "table_status", "metrics_history", "metrics_history_48h", "events", "failures":
        assert "wages" not in str(list(outsider.execute(f"SELECT * FROM system_views.{table}"))), table
    for table in "findings", "jobs", "clients", "settings":
        assert refused(Unauthorized, outsider, f"SELECT * FROM system_views.{table}")


def test_a_prepared_write_keeps_its_types(server, admin):
    def recreate(kind):
        admin.execute("DROP TABLE IF EXISTS t.retyped")
        admin.execute(f"CREATE TABLE t.retyped (k int PRIMARY KEY, weight {kind})")

    recreate("int")
    application, text = server.login(4), "INSERT INTO t.retyped (k, weight) VALUES (?, ?)"
    insert = application.prepare(text)
    recreate("int")
    application.execute(insert, (1, 70))
    recreate("float")
    assert all(refused(DriverException, application, insert, (key, 70)) for key in range(3))
    application.execute(application.prepare(text), (9, 70))
    assert list(admin.execute("SELECT * FROM t.retyped")) == [(9, 70)]
