"""Two datacenters of three real nodes, with logins, permissions and TLS."""
import contextlib
import re
import secrets
import ssl
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cassandra import ConsistencyLevel, auth, policies
from cassandra import cluster as driver

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "backup"))

from harness import BIN, Cluster, tool, wait_for  # noqa: E402

PREFIX = "127.0.217"
NEAR, FAR = (1, 2, 3), (4, 5, 6)
FAST = 12.5e6  # bytes per second


def addresses(numbers):
    return [f"{PREFIX}.{number}" for number in numbers]


def poll(what, condition):
    """Asks rarely, since each question starts processes."""
    wait_for(what, lambda: condition() or time.sleep(0.2))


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

    def __init__(self, directory, link, settings):
        super().__init__(directory, PREFIX, len(NEAR + FAR))
        self.link, self.settings, self.password = link, settings, secrets.token_hex(16)
        self.certificates = directory / "certificates"
        tool("certificates", "authority", self.certificates, "--name", "bench")

    def start(self, number):
        address = self.address(number)
        tool("certificates", "node", self.certificates, address)
        settings = (f"datacenter={'far' if number in FAR else 'near'}", "memory=512MiB", "balance_after=0",
                    f"certificates={self.certificates}/nodes/{address}", "authenticator=password", "authorizer=roles",
                    "superuser=admin", f"superuser_password={self.password}", *self.settings)
        with open(self.directory / f"{number}.log", "ab") as log:
            self.nodes[number] = subprocess.Popen(
                [*(self.link.far if number in FAR else ()), BIN / "tholosd", "--data", self.directory / str(number),
                 "--listen", address, "--seeds", self.address(), "--shards", "1",
                 *(word for setting in settings for word in ("--set", setting))], stdout=log, stderr=log)

    def tool(self, *words, number=1):
        return tool("--host", self.directory / str(number) / "tholos.sock", "--request-timeout", "60", *words)

    def wait_up(self):
        for number in self.nodes:
            self.tool("status", "--wait-up", str(self.size), "--timeout", "120", number=number)

    def total(self, name, numbers=NEAR):
        text = "".join(self.tool("metrics", number=number) for number in numbers)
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
        """A driver for the near nodes, which retries nothing."""
        profile = driver.ExecutionProfile(policies.WhiteListRoundRobinPolicy(addresses(NEAR)),
                                          policies.FallthroughRetryPolicy(), ConsistencyLevel.LOCAL_QUORUM)
        tls = ssl.create_default_context(cafile=self.certificates / "ca.crt")
        tls.check_hostname = False
        return driver.Cluster(addresses(NEAR), execution_profiles={driver.EXEC_PROFILE_DEFAULT: profile},
                              auth_provider=auth.PlainTextAuthProvider("app", self.password), ssl_context=tls,
                              protocol_version=4, compression=False, connect_timeout=30, control_connection_timeout=30,
                              schema_metadata_enabled=False, token_metadata_enabled=False)

    def cut(self):
        self.link.set(0)
        poll("the far nodes to count as down", lambda: self.total("gossip_alive_nodes") == len(NEAR) ** 2)

    def catch_up(self):
        """Mends the link, and waits until no ring change, hint or write is under way."""
        def is_quiet():
            meter = self.link.meter()
            time.sleep(0.5)
            return meter().out < 25_000 and self.total("hints_bytes") == 0
        self.link.set(FAST)
        self.wait_up()
        self.tool("tasks", "--wait")
        wait_for("the link to fall quiet", is_quiet)

    def missing(self, keyspace, rows):
        """Counts the rows that each far node lacks or has wrong. No other node can answer for it meanwhile."""
        def count(number):
            path = self.directory / f"{number}.csv"
            self.tool("cql", "-e", f"CONSISTENCY LOCAL_ONE; COPY {keyspace}.t (k, v) TO '{path}'", number=number)
            return len(expected - set(path.read_text().splitlines()))
        expected = {f"{key},0x{value.hex()}" for key, value in rows}
        with firewall(self.link.far, "tcp dport 7000 drop", "tcp sport 7000 drop"), ThreadPoolExecutor() as pool:
            return list(pool.map(count, FAR))


@contextlib.contextmanager
def running(link, *settings):
    link.set(FAST)
    with tempfile.TemporaryDirectory(prefix="datacenters-") as directory, contextlib.ExitStack() as stack:
        sites = stack.push(Sites(Path(directory) / "nodes", link, settings))
        try:
            for number in NEAR + FAR:
                sites.start(number)
            sites.catch_up()
            sites.cql(f"CREATE ROLE app WITH PASSWORD = '{sites.password}' AND LOGIN = true;"
                      "GRANT SELECT ON ALL KEYSPACES TO app; GRANT MODIFY ON ALL KEYSPACES TO app")
            sites.session = stack.enter_context(sites.client()).connect(wait_for_all_pools=True)
            yield sites
        except Exception:
            for log in sorted(sites.directory.glob("*.log")):
                print(f"The end of {log.name}:", *log.read_text().splitlines()[-8:], sep="\n  ", file=sys.stderr)
            raise
