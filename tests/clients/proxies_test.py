"""The C++, Python and Go clients and the tool, when they reach the cluster only through a proxy (docs/guides/proxies.md)."""
import contextlib
import os
import select
import shutil
import socket
import subprocess
import sys
import time

import pytest
import tholos
from clients.agents import CHECKOUT, Agent, MovingCluster, Name, agent_commands, at_once, same
from clients.proxies import Haproxy, Nginx
from clients.workload import SCHEMA, Workload
from harness import NO_LOGIN, PASSWORDS, ROOT, eventually, released, tool
from harness.http2 import END_STREAM, HEADERS

PYTHON = "env", CHECKOUT, sys.executable
IN_NAMESPACE = "THOLOS_OWN_NETWORK" in os.environ


class World:
    """The nodes advertise a closed port, as private addresses are from outside."""

    def __init__(self, cluster):
        subprocess.run([ROOT / "deploy/install-dependencies", "nginx", "haproxy"], check=True)
        self.cluster, self.commands = cluster, agent_commands(PYTHON, with_go=shutil.which("go"))
        for _ in range(3):
            node = cluster.add()
            node.configure(advertise_client=f"{node.address}:19043")
        cluster.start()
        cluster.cql(f"{SCHEMA}; CREATE TABLE k.large (k int, c int, v text, PRIMARY KEY (k, c)) WITH cdc = true")
        (cluster.directory / "password").write_text("unused")
        self.nginx, self.haproxy, self.balancer = self.proxies = list(map(
            cluster.enter_context, (Nginx(cluster), Haproxy(cluster, "http"), Haproxy(cluster, "tcp"))))

    def agents(self, *proxies, python="blocking"):
        def start(proxy, name, command):
            tls = [f"AGENT_CA={proxy.ca}", f"AGENT_PASSWORD_FILE={self.cluster.directory}/password"] if proxy.ca else []
            return self.running.enter_context(Agent(f"{name} behind {proxy.name}", "env", *tls, *command, proxy.address))

        return [start(proxy, name, command) for proxy in proxies for name, command in self.commands.items()
                if not name.startswith("Python") or name.endswith(python)]

    def workload(self, *proxies):
        self.running.close()
        self.cluster.cql("TRUNCATE k.counts; TRUNCATE k.lists; TRUNCATE k.claims")
        return Workload(self.agents(*proxies), self.agents(*proxies, python="asyncio"))


@pytest.fixture(scope="module")
def shared():
    with MovingCluster() as cluster:
        yield World(cluster)


@pytest.fixture
def world(shared):
    """The agents of a test end with it."""
    with contextlib.ExitStack() as shared.running:
        yield shared


def coordinator_of(agent):
    return agent("execute", "SELECT CAST(listen_address AS text) FROM system.local")[0].strip("'")


def await_first_node(world, proxy):
    def is_at_first():
        with tholos.connect(proxy.address) as db:
            return str(db.execute("SELECT listen_address FROM system.local").one()[0]) == world.cluster.addresses[0]

    eventually(is_at_first)


def workload_at_first_node(world):
    """nginx has no health checks, so it would go on sending streams to a node that does not respond."""
    for proxy in world.haproxy, world.balancer:
        await_first_node(world, proxy)
    workload = world.workload(world.haproxy, world.balancer)
    for agent in workload.agents:
        same(coordinator_of(agent), world.cluster.addresses[0], agent)
    return workload


def test_a_rolling_restart_and_a_reload_fail_no_request(world):
    with world.workload(*world.proxies).load() as progress:
        for node in world.cluster.nodes:
            node.stop()
            progress()
            world.cluster.start()
        old = {proxy: proxy.reload() for proxy in world.proxies}
        progress()
        # A balancer of connections cannot tell its clients to move.
        for proxy in world.nginx, world.haproxy:
            eventually(lambda proxy=proxy: not proxy.workers() & old[proxy])


def test_clients_leave_a_node_that_hangs_or_is_drained(world):
    first = world.cluster.nodes[0]
    for begin, end in (first.pause, first.kill), (lambda: world.cluster.tool("nodetool", "drain"), first.stop):
        workload = workload_at_first_node(world)
        try:
            with workload.load():
                begin()
        finally:
            end()
            world.cluster.start()


@pytest.mark.long
def test_clients_leave_a_node_that_is_cut_off(request):
    if not IN_NAMESPACE:
        subprocess.run([ROOT / "deploy/install-dependencies", "nftables", "iproute2", "nginx", "haproxy"], check=True)
        subprocess.run(["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", ROOT / "tests/pytest",
                        f"{__file__}::{request.node.name}"], env={**os.environ, "THOLOS_OWN_NETWORK": "1"}, check=True)
        return
    world = request.getfixturevalue("world")
    node, first = world.cluster.nodes[0], world.cluster.addresses[0]
    node.stop()
    node.wrapper = ["setpriv", "--regid=61000", "--clear-groups"]  # Its own connections are known by this group.
    world.cluster.start()
    workload = workload_at_first_node(world)
    rules = f"ip daddr {first} tcp dport 7000 drop\nmeta skgid 61000 tcp dport 7000 drop\n"
    subprocess.run(["nft", "-f", "-"], text=True, check=True,
                   input=f"table inet cut {{\nchain out {{\ntype filter hook output priority 0\n{rules}}}\n}}\n")
    # A read of the node itself would go on succeeding there.
    for agent in workload.agents:
        eventually(lambda agent=agent: coordinator_of(agent) != first)
    with workload.load():
        pass


def test_a_load_passes_a_limit_on_the_body_of_a_request(world):
    def write(agent, key):
        for number in range(150):
            agent("execute", f"INSERT INTO k.large (k, c, v) VALUES ({key}, {number}, '{'v' * 20_000}')")
        same(agent("execute", "SELECT count(*) FROM k.large WHERE k = ?", key), ["150"], agent)
        assert "A proxy may refuse" in agent("execute", f"SELECT * FROM k.large WHERE v = '{'v' * (2 << 20)}'", fails=True)[0], agent.name
        agent("execute", f"DELETE FROM k.large WHERE k = {key}")

    agents = world.agents(world.nginx)
    at_once(write, agents, range(len(agents)))


def test_the_tool_loads_and_exports_through_nginx(world, tmp_path):
    """Each of its streams reaches another node, which has not prepared the statement."""
    lines = [f"{number},0,{'v' * 2000}" for number in range(100, 4100)]
    (tmp_path / "in.csv").write_text("\n".join(lines))
    world.cluster.cql(f"COPY k.large FROM '{tmp_path}/in.csv'; COPY k.large TO '{tmp_path}/out.csv'; TRUNCATE k.large",
                      on=world.nginx.address, env={"THOLOS_CA": str(world.nginx.ca)})
    assert sorted((tmp_path / "out.csv").read_text().split()) == sorted(lines)


def next_row(agent, number):
    return eventually(lambda: [row for row in agent("changes", number) if row])[0]


def test_watches_exceed_a_limit_of_streams(world):
    def watch(agent):
        for key in keys:
            agent("watch", f"SELECT k FROM k.claims WHERE k = {key}")
        for number, key in enumerate(keys):
            same(next_row(agent, number), f"{key},0", agent)

    keys = range(1000, 1150)
    world.cluster.cql("".join(f"INSERT INTO k.claims (k, round) VALUES ({key}, 0);" for key in keys))
    at_once(watch, world.agents(world.haproxy, python="asyncio"))


def test_a_slow_consumer_holds_up_no_other_watch_and_misses_nothing(world):
    def watch(agent):
        agent("watch", "SELECT * FROM k.large")
        rows = set(filter(None, agent("changes", 0)))
        agent("watch", "SELECT * FROM k.claims WHERE k = -1")
        same(next_row(agent, 1), "-1,0", agent)
        time.sleep(4)  # The consumer is slower than the limit of silence.
        while len(rows) < count:
            rows.update(filter(None, agent("changes", 0)))

    count = 600
    with tholos.connect(world.cluster.addresses[0]) as db:
        db.execute_many("INSERT INTO k.large (k, c, v) VALUES (?, 0, ?)", ([key, "v" * 20_000] for key in range(count)))
        db.execute("INSERT INTO k.claims (k, round) VALUES (-1, 0)")
    at_once(watch, world.agents(world.haproxy))


def test_a_renewed_stream_outlives_a_change_of_the_password(world, tmp_path):
    """Each client goes on using its old password. Its statements fill several streams."""
    def write(agent):
        for _ in range(25):
            agent("execute", f"SELECT key FROM system.local WHERE key = '{'k' * 60_000}'")

    with MovingCluster(**PASSWORDS) as cluster:
        node = cluster.add(certificates=tmp_path / "tls")
        tool("certificates", "authority", tmp_path / "authority")
        tool("certificates", "node", tmp_path / "authority", node.address, "--out", tmp_path / "tls")
        cluster.start()
        cluster.cql("CREATE ROLE web WITH PASSWORD = 'first' AND LOGIN = true", on=node.socket, env=NO_LOGIN)
        (tmp_path / "password").write_text("first")
        login = "env", f"AGENT_CA={tmp_path}/tls/ca.crt", f"AGENT_PASSWORD_FILE={tmp_path}/password"
        agents = cluster.agents({name: [*login, *command] for name, command in world.commands.items()}, node.address)
        at_once(write, agents)
        cluster.cql("ALTER ROLE web WITH PASSWORD = 'second'", on=node.socket, env=NO_LOGIN)
        at_once(write, agents)
        cluster.cql("DROP ROLE web", on=node.socket, env=NO_LOGIN)
        at_once(lambda agent: agent("execute", "SELECT key FROM system.local", fails=True), agents)


class SlowName(Name):
    def finish_request(self, client, address):
        time.sleep(3.5)
        super().finish_request(client, address)


def test_connecting_may_take_several_seconds(world):
    first = world.cluster.addresses[0]
    slow = world.running.enter_context(SlowName(world.cluster.network.new_address(), first))
    agents = [world.running.enter_context(Agent(name, *command, slow.contact_point)) for name, command in world.commands.items()]
    at_once(lambda agent: same(coordinator_of(agent), first, agent), agents)


class NarrowName(Name):
    """It passes 80 KB a second to the client."""

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection((self.target, 9043)) as node:
            while data := (source := select.select([client, node], [], [])[0][0]).recv(8000):
                (client if source is node else node).sendall(data)
                time.sleep(len(data) / 80_000 * (source is node))


def test_a_large_response_on_a_slow_link_is_no_silence(world):
    world.cluster.cql(f"INSERT INTO k.large (k, c, v) VALUES (-1, 0, '{'v' * 120_000}')")
    narrow = world.running.enter_context(NarrowName(world.cluster.network.new_address(), world.cluster.addresses[0]))
    agents = [world.running.enter_context(Agent(name, *command, narrow.contact_point)) for name, command in world.commands.items()]
    at_once(lambda agent: same(len(agent("execute", "SELECT v, v AS b, v AS c FROM k.large WHERE k = -1")[0]) // 120_000, 3, agent), agents)


class WatchedName(Name):
    """It notes when connections begin, and how long each stream has taken from its response's headers to its trailers."""

    def __init__(self, *arguments):
        self.connections, self.stream_seconds, self.is_broken = 0, [], False
        super().__init__(*arguments)

    def finish_request(self, client, _):
        self.connections += 1
        unparsed, began = b"", {}
        with contextlib.suppress(OSError), socket.create_connection((self.target, 9043)) as node:
            while not self.is_broken:
                for source in select.select([client, node], [], [], 0.05)[0]:
                    if not (data := source.recv(1 << 16)):
                        return
                    (client if source is node else node).sendall(data)
                    unparsed += data * (source is node)
                while len(unparsed) >= 9 and len(unparsed) >= (end := 9 + int.from_bytes(unparsed[:3])):
                    if unparsed[3] == HEADERS:
                        seconds = time.monotonic() - began.setdefault(unparsed[5:9], time.monotonic())
                        self.stream_seconds += [seconds] * (unparsed[4] & END_STREAM)
                    unparsed = unparsed[end:]


def watched_agents(world):
    """Each has a relay of its own, and has made a request."""
    relays = [world.running.enter_context(WatchedName(world.cluster.network.new_address(), world.cluster.addresses[0])) for _ in world.commands]
    agents = [world.running.enter_context(Agent(name, *command, relay.contact_point))
              for relay, (name, command) in zip(relays, world.commands.items(), strict=True)]
    at_once(coordinator_of, agents)
    return agents, relays


@pytest.mark.long
def test_an_idle_stream_is_renewed_before_nginx_would_end_it(world):
    def check(agent, relay):
        connections = relay.connections
        eventually(lambda: max(relay.stream_seconds, default=0) > 20, seconds=55)
        coordinator_of(agent)
        same(relay.connections, connections, agent)

    at_once(check, *watched_agents(world))


def test_reconnecting_backs_off(world):
    """Attempts follow each other within milliseconds. After the first few, requests and topology refreshes each connect once a second."""
    def check(agent, relay):
        relay.is_broken, before, end = True, relay.connections, time.monotonic() + 5
        eventually(lambda: agent("execute", "SELECT key FROM system.local", fails=None) and time.monotonic() > end, every=0)
        seconds = time.monotonic() - end + 5
        assert 0 < relay.connections - before <= 20 + 2 * seconds, f"{agent.name}: {relay.connections - before} in {seconds:.0f} s"
        relay.is_broken = False
        eventually(lambda: coordinator_of(agent), despite=AssertionError)

    at_once(check, *watched_agents(world))


@pytest.mark.long
def test_the_clients_work_with_the_last_release(world):
    """Its node sends no notices, so its silence must not count. The statements fill several streams."""
    def check(agent, key):
        agent("execute", "INSERT INTO k.t (k, v) VALUES (?, 'first')", key)
        agent("watch", f"SELECT k, v FROM k.t WHERE k = {key}")
        assert "first" in next_row(agent, 0), agent.name
        time.sleep(5)
        for _ in range(25):
            agent("execute", f"UPDATE k.t SET v = '{'v' * 60_000}' WHERE k = {key + 100}")
        agent("execute", "UPDATE k.t SET v = 'second' WHERE k = ?", key)
        assert "second" in next_row(agent, 0), agent.name

    with MovingCluster() as cluster:
        cluster.add().program = released((ROOT / "tests/cluster/data/rolling").read_text().split()[-1]) / "tholosd"
        cluster.start()
        cluster.create_keyspace("k", 1)
        cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY, v text) WITH cdc = true")
        agents = cluster.agents(world.commands, cluster.addresses[0])
        at_once(check, agents, range(len(agents)))


def test_python_trusts_the_system_and_takes_another_name(world, monkeypatch):
    with pytest.raises(tholos.UnavailableError, match="certificate verify failed"):
        tholos.connect(world.nginx.address, tls=True, timeout=1)
    monkeypatch.setenv("SSL_CERT_FILE", str(world.nginx.ca))
    with pytest.raises(tholos.UnavailableError, match="not valid for 'other.example.test'"):
        tholos.connect(world.nginx.address, tls=True, server_name="other.example.test", timeout=1)
    with tholos.connect(f"dns:///{world.nginx.address}", tls=True, server_name="db.example.test") as db:
        assert db.execute("SELECT key FROM system.local").one() == ("local",)
