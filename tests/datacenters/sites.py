"""Two datacenters of three real nodes, with logins, permissions and TLS."""
import contextlib
import re
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from cassandra import ConsistencyLevel, policies
from harness import PASSWORD, PASSWORDS, Cluster, Node, eventually, tool

FAST = 12.5e6  # bytes per second


def poll(read, accept=bool):
    """Asks rarely, since each question starts processes."""
    return eventually(read, accept, every=0.25)


@contextlib.contextmanager
def firewall(enter, *rules):
    commands = ("add table ip bench", "add chain ip bench input { type filter hook input priority 0; }",
                *(f"add rule ip bench input {rule}" for rule in rules))
    subprocess.run([*enter, "nft", "; ".join(commands)], check=True)
    try:
        yield
    finally:
        subprocess.run([*enter, "nft", "delete table ip bench"], check=True)


class Sites(Cluster):
    """Administration uses the nodes' Unix sockets, which keeps it off the link."""

    def __init__(self, link, settings):
        super().__init__(shards=1, memory="512MiB", balance_after=0, authorizer="roles", superuser="admin", **PASSWORDS, **settings)
        self.link, self.certificates = link, self.directory / "certificates"
        tool("certificates", "authority", self.certificates, "--name", "bench")
        self.near, self.far = ([self.add(datacenter=name) for _ in range(3)] for name in ("near", "far"))
        for node in self.nodes:
            tool("certificates", "node", self.certificates, node.address)
            node.configure(certificates=self.certificates / "nodes" / node.address)
        for node in self.far:
            node.wrapper = link.far
        link.route([node.address for node in self.near], [node.address for node in self.far])

    def tool_env(self, on=None):
        host = on or self.nodes[0]
        return {"THOLOS_HOST": host.socket if isinstance(host, Node) else host}

    def run(self, *words, **options):
        return super().run("--request-timeout", 60, *words, **options)

    def total(self, name, nodes=None):
        """By default it is the sum of the near nodes. `name` is a regular expression."""
        text = "".join(self.tool("metrics", on=node) for node in nodes or self.near)
        values = re.findall(rf"^tholos_{name}(?:{{.*}})? (\S+)$", text, re.M)
        assert values, f"there is no metric {name}"
        return sum(map(float, values))

    def replicate(self, keyspace, far, verb="ALTER"):
        factors = "'near': 3, 'far': 3" if far else "'near': 3"
        self.cql(f"{verb} KEYSPACE {keyspace} WITH replication = {{'class': 'NetworkTopologyStrategy', {factors}}}")

    def create(self, keyspace, far=True):
        """Creates KEYSPACE.t, and returns its prepared INSERT."""
        self.replicate(keyspace, far, "CREATE")
        self.cql(f"CREATE TABLE {keyspace}.t (k int PRIMARY KEY, v blob)")
        return self.session.prepare(f"INSERT INTO {keyspace}.t (k, v) VALUES (?, ?)")

    def client(self):
        """A session for the near nodes, which retries nothing."""
        profile = {"load_balancing_policy": policies.WhiteListRoundRobinPolicy([node.address for node in self.near]),
                   "retry_policy": policies.FallthroughRetryPolicy(), "consistency_level": ConsistencyLevel.LOCAL_QUORUM,
                   "request_timeout": 10}
        tls = ssl.create_default_context(cafile=self.certificates / "ca.crt")
        tls.check_hostname = False
        return self.connect(self.near[0], role="app", profile=profile, ssl_context=tls, protocol_version=4, compression=False,
                            connect_timeout=30, control_connection_timeout=30, schema_metadata_enabled=False, token_metadata_enabled=False)

    def cut(self):
        self.link.set(0)
        poll(lambda: self.total("gossip_alive_nodes"), lambda alive: alive == len(self.near) ** 2)

    def catch_up(self):
        """Mends the link, and waits until no ring change, hint or write is under way."""
        def is_quiet():
            meter = self.link.meter()
            time.sleep(0.5)
            return meter().out < 25_000 and self.total("hints_bytes") == 0
        self.link.set(FAST)
        self.wait_up()
        self.tool("tasks", "--wait")
        eventually(is_quiet, every=0.05)

    def missing(self, keyspace, rows):
        """Counts the rows that each far node lacks or has wrong. No other node can answer for it meanwhile."""
        def count(node):
            path = node.directory / "rows.csv"
            self.cql(f"CONSISTENCY LOCAL_ONE; COPY {keyspace}.t (k, v) TO '{path}'", on=node)
            return len(expected - set(path.read_text().splitlines()))
        expected = {f"{key},0x{value.hex()}" for key, value in rows}
        with firewall(self.link.far, "tcp dport 7000 drop", "tcp sport 7000 drop"), ThreadPoolExecutor() as pool:
            return list(pool.map(count, self.far))


@contextlib.contextmanager
def running(link, **settings):
    link.set(FAST)
    with Sites(link, settings) as sites:
        try:
            sites.start()
            sites.catch_up()
            sites.cql(f"CREATE ROLE app WITH PASSWORD = '{PASSWORD}' AND LOGIN = true;"
                      "GRANT SELECT ON ALL KEYSPACES TO app; GRANT MODIFY ON ALL KEYSPACES TO app")
            sites.session = sites.client()
            yield sites
        except Exception:
            for node in sites.nodes:
                print(f"The end of the log of {node}:", *node.log().splitlines()[-8:], sep="\n  ", file=sys.stderr)
            raise
