"""Nodes in a temporary directory and a network of their own, and the ways to talk to them."""
import contextlib
import functools
import subprocess
import tempfile
from pathlib import Path

from harness.network import Network
from harness.node import Node
from harness.programs import BIN, environment, output_of, run_tool
from harness.waiting import PATIENCE_SECONDS

PASSWORD = "secret-of-the-superuser"
PASSWORDS = {"authenticator": "password", "superuser_password": PASSWORD}
NO_LOGIN = {"THOLOS_USER": "", "THOLOS_PASSWORD": ""}  # an `env` for the tool


class Cluster(contextlib.ExitStack):
    """Use it in `with`, or take the fixture. At its end it kills the nodes, and closes what was entered into it.

    `settings` are those of every node. Without them a node has two shards, the first node as its seed, and otherwise the defaults.
    The tool talks to the first node, and logs in as the superuser if that has a password in its settings.
    """

    open = []  # All that have not ended. A failed test shows their logs.
    programs = BIN  # the directory of the tool, and of the server of new nodes
    start_seconds_max = PATIENCE_SECONDS

    def __init__(self, **settings):
        super().__init__()
        self.network = self.enter_context(Network())
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tholos-")))
        self.settings, self.nodes = {"shards": 2, **settings}, []
        self.env = {}  # of the tool
        Cluster.open.append(self)
        self.callback(Cluster.open.remove, self)

    @property
    def addresses(self):
        return [node.address for node in self.nodes]

    @functools.cached_property
    def location(self):
        """A directory for backups."""
        (self.directory / "backups").mkdir(exist_ok=True)
        return self.directory / "backups"

    def add(self, **settings):
        """Returns a new node, which is not started."""
        address = self.network.new_address()
        seed = self.nodes[0].address if self.nodes else address
        node = Node(self.directory / address, address, {"seeds": seed, **self.settings, **settings}, self.network)
        node.program = self.programs / "tholosd"
        if not self.nodes and "superuser_password" in node.settings:
            self.env |= {"THOLOS_USER": node.settings.get("superuser", "tholos"), "THOLOS_PASSWORD": node.settings["superuser_password"]}
        self.nodes.append(node)
        self.callback(node.kill)
        return node

    def start(self, count=0, **settings):
        """Adds `count` nodes, starts all that do not run, waits until they are up, and returns all nodes."""
        for _ in range(count):
            self.add(**settings)
        for node in self.nodes:
            if not node.process:
                node.start()
        self.wait_up()
        return self.nodes

    def running(self):
        return [node for node in self.nodes if node.process]

    def wait_up(self):
        """Returns when each node that runs sees that so many are up and ready."""
        for node in self.running():
            self.tool("status", "--wait-up", len(self.running()), "--timeout", self.start_seconds_max, on=node.socket)

    def assert_no_crash(self):
        for node in self.running():
            assert node.process.poll() is None, f"{node} has ended with {node.process.returncode}:\n{node.log()[-3000:]}"

    def tool_env(self, on=None):
        """The variables with which the tool reaches `on`: a node, or a text for --host."""
        host = on or next(iter(self.nodes), None)
        return self.env | ({"THOLOS_HOST": host.address if isinstance(host, Node) else host} if host else {})

    def run(self, *words, on=None, env=None, **options):
        """Runs the tool, and returns the finished process."""
        return run_tool(*words, env=self.tool_env(on) | (env or {}), **{"programs": self.programs, **options})

    def tool(self, *words, code=0, warnings=False, **options):
        """Runs the tool, demands the exit code, and returns what it has printed (programs.output_of)."""
        __tracebackhide__ = True
        return output_of(self.run(*words, **options), code, warnings)

    def begin(self, *words, on=None, env=None, **options):
        """Starts the tool, and returns its process. By default all that it prints is in one pipe."""
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, **options}
        process = self.enter_context(subprocess.Popen([self.programs / "tholos", *map(str, words)],
                                                      env=environment(self.tool_env(on) | (env or {})), **options))
        self.callback(process.kill)
        return process

    def cql(self, statements, **options):
        __tracebackhide__ = True
        return self.tool("cql", "-e", statements, **options)

    def create_keyspace(self, name, replicas):
        self.cql(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}")

    def create_table(self, replicas=1, columns="k text PRIMARY KEY, v text"):
        """Creates the keyspace k and the table k.t."""
        self.create_keyspace("k", replicas)
        self.cql(f"CREATE TABLE k.t ({columns})")

    def load(self, columns, lines):
        """Loads lines of CSV into k.t."""
        path = self.directory / "rows.csv"
        with open(path, "w") as rows:
            rows.writelines(line + "\n" for line in lines)
        self.cql(f"COPY k.t ({columns}) FROM '{path}'")

    def stock_session(self):
        """The driver knows all nodes, and has its default policies and timeouts. Requests are at QUORUM."""
        from cassandra import ConsistencyLevel

        return self.connect(profile={"consistency_level": ConsistencyLevel.QUORUM, "request_timeout": 10}, connect_timeout=5,
                            control_connection_timeout=2)

    def connect(self, on=None, *, role=None, password=PASSWORD, profile=None, **options):
        """A session of Cassandra's stock driver, which uses only the node `on`, or else all. It logs in as the tool does, or as `role`.

        `profile` has arguments of the driver's ExecutionProfile, and `options` those of its Cluster.
        """
        from cassandra import auth, cluster, policies  # Not every environment has the driver.

        addresses = [on.address] if on else [node.address for node in self.running()]
        only = {"load_balancing_policy": policies.WhiteListRoundRobinPolicy(addresses)} if on else {}
        default = cluster.ExecutionProfile(**{"request_timeout": PATIENCE_SECONDS, **only, **(profile or {})})
        login = (role, password) if role else (self.env.get("THOLOS_USER"), self.env.get("THOLOS_PASSWORD"))
        options = {"execution_profiles": {cluster.EXEC_PROFILE_DEFAULT: default}, "connect_timeout": PATIENCE_SECONDS,
                   "control_connection_timeout": PATIENCE_SECONDS,
                   "auth_provider": auth.PlainTextAuthProvider(*login) if login[0] else None, **options}
        return self.enter_context(cluster.Cluster(addresses, **options)).connect(wait_for_all_pools=True)
