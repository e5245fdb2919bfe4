"""Two nodes with passwords, and a read that takes over a minute, for tests/cluster/workloads."""

import base64
import contextlib
import sys
import time
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, ResponseFuture, Session
from cassandra.policies import FallthroughRetryPolicy

sys.path.append(str(Path(__file__).resolve().parents[1] / "doctor"))

import nodes  # noqa: E402

PASSWORD, eventually = nodes.PASSWORD, nodes.eventually
HTTP_PORT = 9180
LITERAL = "987654"
PRODUCT = f"count(CAST({' * '.join('v' * 8)} AS text))"  # This takes about 0.25 ms for each of the 400,000 rows.
LONG_READ = f"SELECT {PRODUCT} FROM t.slow WHERE c < {LITERAL} ALLOW FILTERING USING TIMEOUT 30m"


def rows(session: Session, statement: str) -> list[Any]:
    return list(session.execute(statement))


def fails(error: type[Exception], response: ResponseFuture, text: str = "") -> bool:
    try:
        response.result()
    except error as raised:
        assert text in str(raised), raised
        return True
    return False


def refused(error: type[Exception], session: Session, statement: str, text: str = "") -> bool:
    return fails(error, session.execute_async(statement), text)


class Cluster(nodes.Cluster):
    """Roles connect to the first node, as `admin` does. `observer` is the superuser on the second one."""

    def set_up(self) -> None:
        # A read of unknown size takes 12 MiB of its shard's half, and all connections of a check may get the same shard.
        self.start(2, memory="512MiB", client_memory="128MiB", slow_request="20ms", http_port=HTTP_PORT, **nodes.PASSWORDS)
        self.admin, self.observer = self.login("tholos"), self.login("tholos", 1)
        self.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                     "CREATE TABLE t.slow (k int, c int, v varint, PRIMARY KEY (k, c))")
        for first in range(0, 4000, 20):
            self.execute(f"UPDATE t.slow SET v = {'7' * 300} WHERE k IN {tuple(range(first, first + 20))} AND c IN {tuple(range(100))}")

    def wait_up(self) -> None:
        super().wait_up()
        for node in self.nodes:
            eventually(lambda node=node: self.run("--host", node.address, "cql", "-e", "LIST ROLES").returncode == 0)

    def execute(self, *statements: str) -> None:
        for statement in statements:
            self.admin.execute(statement)

    def login(self, role: str, index: int = 0) -> Session:
        """The session repeats no request."""
        session = self.connect(index, auth_provider=PlainTextAuthProvider(role, PASSWORD))
        session.get_execution_profile(EXEC_PROFILE_DEFAULT).retry_policy = FallthroughRetryPolicy()
        return session

    def new_role(self, role: str) -> Session:
        self.execute(f"CREATE ROLE {role} WITH PASSWORD = '{PASSWORD}' AND LOGIN = true", f"GRANT ALL ON KEYSPACE t TO {role}")
        return self.login(role)

    def http(self, index: int, *request: Any) -> tuple[int, str]:
        """Takes the arguments of HTTPConnection.request, and returns the status and the body."""
        with contextlib.closing(HTTPConnection(self.addresses[index], HTTP_PORT, timeout=nodes.PATIENCE_SECONDS)) as connection:
            connection.request(*request)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def metrics(self, index: int, *prefixes: str) -> list[int]:
        """Returns for each prefix the sum of the node's series that begin with it."""
        login = base64.b64encode(f"tholos:{PASSWORD}".encode()).decode()
        lines = self.http(index, "GET", "/console/metrics", None, {"Authorization": f"Basic {login}"})[1].splitlines()
        return [sum(int(line.split()[-1]) for line in lines if line.startswith(prefix)) for prefix in prefixes]

    def cpu_seconds(self, index: int) -> float:
        return time.clock_gettime(~self.nodes[index].process.pid << 3 | 2)  # This is Linux's clock id for the CPU time of a process.

    def view(self, name: str) -> list[Any]:
        return rows(self.observer, f"SELECT * FROM system_views.{name}")

    def running(self, role: str) -> list[Any]:
        return [row for row in self.view("running_statements") if row.role == role and "system" not in row.query]

    def wait_running(self, role: str, count: int) -> list[Any]:
        return eventually(lambda: self.running(role), lambda found: len(found) == count)
