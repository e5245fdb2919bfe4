"""Two nodes with passwords, and a read that takes over a minute, for workloads_test.py."""
import base64

from cassandra.policies import FallthroughRetryPolicy
from harness import PASSWORD, PASSWORDS, Cluster, eventually

LITERAL = "987654"
PRODUCT = f"count(CAST({' * '.join('v' * 8)} AS text))"  # This takes about 0.25 ms for each of the 400,000 rows.
LONG_READ = f"SELECT {PRODUCT} FROM t.slow WHERE c < {LITERAL} ALLOW FILTERING USING TIMEOUT 30m"


def rows(session, statement):
    return list(session.execute(statement))


def fails(error, response, text=""):
    try:
        response.result()
    except error as raised:
        assert text in str(raised), raised
        return True
    return False


def refused(error, session, statement, text=""):
    return fails(error, session.execute_async(statement), text)


def basic_login(role):
    return {"Authorization": "Basic " + base64.b64encode(f"{role}:{PASSWORD}".encode()).decode()}


class WorkloadCluster(Cluster):
    """Roles connect to the first node, as `admin` does. `observer` is the superuser on the second one."""

    def set_up(self):
        # A read of unknown size takes 12 MiB of its shard's half, and all connections of a check may get the same shard.
        self.start(2, memory="512MiB", client_memory="128MiB", slow_request="20ms", authorizer="roles", **PASSWORDS)
        for node in self.nodes:
            eventually(lambda node=node: self.run("cql", "-e", "LIST ROLES", on=node).returncode == 0)
        self.admin, self.observer = self.login("tholos"), self.login("tholos", 1)
        self.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                     "CREATE TABLE t.slow (k int, c int, v varint, PRIMARY KEY (k, c))")
        for first in range(0, 4000, 20):
            self.execute(f"UPDATE t.slow SET v = {'7' * 300} WHERE k IN {tuple(range(first, first + 20))} AND c IN {tuple(range(100))}")

    def execute(self, *statements):
        for statement in statements:
            self.admin.execute(statement)

    def login(self, role, index=0):
        """The session repeats no request."""
        return self.connect(self.nodes[index], role=role, profile={"retry_policy": FallthroughRetryPolicy()}, protocol_version=4,
                            schema_metadata_enabled=False)

    def new_role(self, role):
        self.execute(f"CREATE ROLE {role} WITH PASSWORD = '{PASSWORD}' AND LOGIN = true", f"GRANT ALL ON KEYSPACE t TO {role}")
        return self.login(role)

    def metrics(self, index, *prefixes):
        """Returns for each prefix the sum of the node's series that begin with it."""
        status, text = self.nodes[index].http("/console/metrics", headers=basic_login("tholos"))
        assert status == 200, text
        return [sum(int(line.split()[-1]) for line in text.splitlines() if line.startswith(prefix)) for prefix in prefixes]

    def view(self, name):
        return rows(self.observer, f"SELECT * FROM system_views.{name}")

    def running_statements(self, role):
        return [row for row in self.view("running_statements") if row.role == role and "system" not in row.query]

    def wait_running(self, role, count):
        return eventually(lambda: self.running_statements(role), lambda found: len(found) == count)
