"""One set of scenarios with the C++, Python and Go clients at once, and then each package's own tests.

If a test with the mark long is selected, each fault hits each node, the loads are longer, and Go is required. Otherwise the Go client
takes part only if go is installed. THOLOS_PYTHON names another interpreter for the Python client.
"""
import contextlib
import os
import shutil
import subprocess
import sys
import time

import pytest
from clients.agents import CHECKOUT, HERE, Agent, MovingCluster, Name, agent_commands, at_once, same
from clients.workload import SCHEMA, Workload, Writer
from harness import ROOT, eventually, tool
from harness.digest import digest

pytestmark = pytest.mark.product

PYTHON = "env", CHECKOUT, os.environ.get("THOLOS_PYTHON", sys.executable)
LITERALS = {
    **{name: [-2**bits, 2**bits - 1, 0] for name, bits in (("tinyint", 7), ("smallint", 15), ("int", 31), ("bigint", 63))},
    "varint": [0, 127, 128, -128, -129, -10**40],
    "decimal": ["0", "-1.50", "1E+30", "1234567890123456789012345678901234.5678", "1E-400"],
    "float": ["-0.0", "0.1", "3.4028235E38", "1.4E-45", "NaN", "-Infinity"],
    "double": ["-0.0", "0.1", "1.7976931348623157E308", "4.9E-324", "NaN", "Infinity"],
    "boolean": ["true", "false"],
    "ascii": ["''", "'it''s'"],
    "text": ["''", "'null'", "'é漢😀'"],
    "blob": ["0x", "0x00ff80"],
    "uuid": ["00000000-0000-0000-0000-000000000000", "ffffffff-ffff-4fff-bfff-ffffffffffff"],
    "timeuuid": ["50554d6e-29bb-11e5-b345-feff819cdc9f"],
    "timestamp": [0, -1, "'9999-12-31 23:59:59.999Z'", -2**63, 2**63 - 1],
    "date": ["'1969-12-31'", "'2024-02-29'", 0, 2**32 - 1],
    "time": ["'00:00:00'", "'23:59:59.999999999'"],
    "set<time>": ["{'00:00:00.000000001', '00:00:00.000000002'}"],
    "duration": ["0s", "1y2mo3d4ns", "-1mo1d1h", f"{2**63 - 1}ns"],
    "inet": ["'192.0.2.1'", "'2001:db8::1'"],
    "list<text>": ["['b', '', 'it''s', 'b']"],
    "frozen<set<int>>": ["{}", "{-1, 0, 8, 1000}"],
    "frozen<map<text, double>>": ["{}", "{'': 0.5, 'a': 1, 'b': 2, 'c': 3}"],
    "map<blob, varint>": ["{0x: 1, 0xff: -1}"],
    "map<frozen<list<int>>, frozen<map<date, set<text>>>>": ["{[]: {}, [2, 1]: {'2000-01-01': {'a', 'b'}}}"],
    "set<frozen<map<int, set<int>>>>": ["{{}, {1: {-1, 2, 8}, 2: {}}}"],
    "tuple<int, text, tuple<boolean, list<decimal>>>": ["(1, '', (true, [1.0]))", "(null, null, null)"],
    "place": ["{name: 'a', floors: [1, 2]}", "{name: 'b'}"],
    "set<frozen<place>>": ["{{name: 'a', floors: [1]}, {name: null, floors: []}}"],
    "vector<float, 3>": ["[0.1, -2, 3E10]"],
    "vector<text, 2>": [f"['a', '{'b' * 200}']"],
    "vector<smallint, 2>": ["[1, -1]"],
    "vector<vector<bigint, 2>, 2>": ["[[1, 2], [3, 4]]"],
}


def await_coordinator(agent, host):
    """Waits until the client sends a request to the node at this address."""
    select = f"SELECT count(*) FROM system.local WHERE rpc_address = '{host}' ALLOW FILTERING"
    eventually(lambda: any(agent("execute", select) == ["1"] for _ in range(10)))


class World(Workload):
    """The same clients live through all scenarios."""

    def __init__(self, cluster, commands, is_long):
        self.cluster = cluster
        cluster.cql(SCHEMA)
        self.next_addresses, self.last_addresses = cluster.new_addresses(), cluster.new_addresses()
        contact_points = cluster.addresses[0], self.last_addresses[0]
        # A test cannot wait until a client that only watches has learnt an address, so these also get that of the last node to move.
        super().__init__(cluster.agents(commands, *contact_points), cluster.agents(commands, *contact_points, self.next_addresses[-1]), is_long)

    def expect(self, rows, *words):
        at_once(lambda agent: same(agent(*words), rows, agent), self.agents)


@pytest.fixture(scope="module")
def is_long(request):
    return any(item.get_closest_marker("long") for item in request.session.items if item.module is request.module)


@pytest.fixture(scope="module")
def commands(is_long):
    return agent_commands(PYTHON, with_go=is_long or shutil.which("go"))


@pytest.fixture(scope="module")
def world(commands, is_long):
    with MovingCluster() as cluster:
        cluster.start(3)
        yield World(cluster, commands, is_long)


def test_every_type_both_ways(world):
    cql, names = world.cluster.cql, ", ".join(f"c{i}" for i in range(len(LITERALS)))
    columns = ", ".join(f"c{i} {name}" for i, name in enumerate(LITERALS))
    cql(f"CREATE TYPE k.place (name text, floors frozen<list<int>>); CREATE TABLE k.types (k int, r int, {columns}, PRIMARY KEY (k, r))")
    insert = f"INSERT INTO k.types (k, r, {names}) VALUES"
    for r in range(max(map(len, LITERALS.values())) + 1):
        cql(f"CONSISTENCY ALL; {insert} (-1, {r}, {', '.join(str(each[r]) if r < len(each) else 'null' for each in LITERALS.values())})")
    original = cql(f"CONSISTENCY ALL; SELECT JSON {names} FROM k.types WHERE k = -1")
    for key, agent in enumerate(world.agents):
        agent("copy", f"SELECT r, {names} FROM k.types WHERE k = -1", f"{insert} ({key}, ?{', ?' * len(LITERALS)})")
        same(cql(f"CONSISTENCY ALL; SELECT JSON {names} FROM k.types WHERE k = {key}"), original, agent)


def numbered_rows(world, table):
    inserts = "".join(f"INSERT INTO {table} (k, c, v) VALUES (0, {c}, {-c});" for c in range(60))
    world.cluster.cql(f"CREATE TABLE {table} (k int, c int, v int, PRIMARY KEY (k, c)); CONSISTENCY ALL; BEGIN BATCH {inserts} APPLY BATCH")
    return [f"0,{c},{-c}" for c in range(60)]


def test_paging(world):
    rows = numbered_rows(world, "k.pages")
    for size in 1, 7, 60, 61:
        for where, expected in ("k = 0", rows), ("k = 1", []), ("v = -59 ALLOW FILTERING", rows[-1:]):
            world.expect([], "open", size, f"SELECT * FROM k.pages WHERE {where}")
            world.expect(expected, "next", 100)


def test_alter_between_pages(world):
    rows, select = numbered_rows(world, "k.altered"), "SELECT * FROM k.altered WHERE k = 0 AND c = ?"
    world.expect(["0,1,-1"], "execute", select, 1)
    world.expect([], "open", 5, "SELECT * FROM k.altered")
    world.expect(rows[:7], "next", 7)
    world.cluster.cql("ALTER TABLE k.altered ADD a int")
    world.expect(rows[7:30], "next", 23)
    world.expect(["0,1,null,-1"], "execute", select, 1)
    world.cluster.cql("ALTER TABLE k.altered DROP v")
    for agent in world.agents:
        assert "changed" in agent("next", 30, fails=True)[0], agent.name


def test_a_rate_limit_is_waited_out_on_one_node(world):
    """Each shard counts for itself, so the three nodes together would take all of these writes at once."""
    def write(agent, key):
        agent("execute", "UPDATE single.t SET v = 0 WHERE k = ?", -key)
        began = time.monotonic()
        for _ in range(30):
            agent("execute", "UPDATE single.t SET v = 0 WHERE k = ?", key)
        assert time.monotonic() - began >= 0.5, agent.name

    at_once(write, world.agents, range(1, 4))


def test_table_recreated_with_a_type_of_the_same_width(world):
    insert = "INSERT INTO k.again (k, v) VALUES (?, ?)"
    for name in "int", "float":
        world.cluster.cql(f"DROP TABLE IF EXISTS k.again; CREATE TABLE k.again (k int PRIMARY KEY, v {name})")
        # The first client prepares the statement anew on the nodes, so these know the id that the others send.
        for number, agent in enumerate(world.agents):
            for key in range(10 * number, 10 * number + 10):
                agent("execute", insert, key, 7)
                same(float(agent("execute", "SELECT v FROM k.again WHERE k = ?", key)[0]), 7, agent)
        world.expect([str(10 * len(world.agents))], "execute", "SELECT count(*) FROM k.again WHERE v = 7 ALLOW FILTERING")


def test_lost_answers(world, commands):
    def check(key):
        agent = agents[key]
        Writer(agent, key).write_round()
        agent("execute", f"/* a comment */ INSERT INTO k.drawn (k, v) VALUES (uuid(), {key})")
        # The request id does not protect this one, so it is not sent again.
        agent("execute", "INSERT INTO k.drawn (k, v) VALUES (uuid(), ?) IF NOT EXISTS", key, fails=True)
        same(agent("execute", "SELECT count(*) FROM k.drawn WHERE v = ? ALLOW FILTERING", key), ["2"], agent)

    world.cluster.cql("CREATE TABLE k.drawn (k uuid PRIMARY KEY, v int)")
    with world.cluster.lossy_node(PYTHON) as host, contextlib.ExitStack() as stack:
        agents = dict(enumerate((stack.enter_context(Agent(name, *command, host)) for name, command in commands.items()), 100))
        at_once(check, agents)


def test_killed_node(world):
    for node in world.cluster.nodes if world.is_long else world.cluster.nodes[:1]:
        with world.load() as progress:
            node.kill()
            progress()
            world.await_watches()
            world.cluster.start()


def test_frozen_node(world):
    for node in world.cluster.nodes if world.is_long else world.cluster.nodes[1:2]:
        with world.load() as progress:
            node.pause()
            progress()
            if world.is_long:
                world.await_watches()
            node.resume()
            world.cluster.wait_up()


def restart_in_turn(world, table, addresses):
    rows = numbered_rows(world, table)
    world.expect([], "open", 5, f"SELECT * FROM {table}")
    world.expect(rows[:7], "next", 7)
    for node, address in zip(world.cluster.nodes, addresses, strict=True):
        with world.load():
            node.stop()
            node.address = address
            world.cluster.start()
        # No contact point leads to a new address, so a client must learn one before the last old one is gone.
        if node is world.cluster.nodes[0]:
            at_once(lambda agent: await_coordinator(agent, world.cluster.nodes[0].address), world.agents)
    world.expect(rows[7:], "next", 100)


@pytest.mark.long  # The next test is one, too.
def test_rolling_restart(world):
    restart_in_turn(world, "k.rolling", world.cluster.addresses)


def test_new_addresses_node_by_node(world):
    restart_in_turn(world, "k.moving", world.next_addresses)


def test_new_addresses_at_once(world):
    world.cluster.move(world.last_addresses)
    with world.load():
        pass


def test_a_name_leads_to_the_moved_cluster(commands):
    """The name leads to the first node, so a request to the second shows that the client has the new topology."""
    def follow():
        for name in names:
            name.target = cluster.nodes[0].address
        for address in reversed(cluster.addresses):
            at_once(lambda agent, address=address: await_coordinator(agent, address), agents)

    with MovingCluster() as cluster, MovingCluster(rack="stranger") as stranger:
        cluster.start(2)
        names = [cluster.enter_context(Name(cluster.network.new_address(), cluster.addresses[0])) for _ in commands]
        agents = [cluster.enter_context(Agent(client, *commands[client], name.contact_point))
                  for client, name in zip(commands, names, strict=True)]
        follow()
        cluster.move(cluster.new_addresses())
        follow()
        # Another cluster of the same name gets the old address before the name is updated.
        stranger.add().address = cluster.addresses[0]
        cluster.move(cluster.new_addresses())
        stranger.start()
        eventually(lambda: all(b"stranger" in name.responses for name in names))
        follow()


def test_no_write_reaches_another_cluster(commands):
    """Another cluster of the same name takes over the node's address. Then the node returns elsewhere, and still advertises it."""
    def write_with_all(fails):
        at_once(lambda agent: agent("execute", "INSERT INTO k.t (k) VALUES (?)", 1, fails=fails), agents)

    with MovingCluster() as given, MovingCluster() as other:
        for cluster in given, other:
            cluster.start(1)
            cluster.create_keyspace("k", 1)
            cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY)")
        (node,), first, second = given.nodes, *given.addresses, *other.addresses
        agents = given.agents(commands, first)
        write_with_all(fails=False)
        node.kill()
        other.move([first])
        write_with_all(fails=True)

        node.configure(advertise_client=first)
        given.move([second])
        agents = given.agents(commands, second)
        write_with_all(fails=None)
        assert digest(other, "k.t")[0] == 0


@pytest.mark.parametrize("race", [False, pytest.param(True, marks=pytest.mark.long)], ids=["plain", "race"])
def test_tests_of_the_packages(commands, tmp_path, race):
    with MovingCluster() as plain, MovingCluster(certificate_roles=True, authenticator="password", superuser_password="secret") as secure:
        node, authority = secure.add(certificates=tmp_path / "tls"), tmp_path / "certificates"
        tool("certificates", "authority", authority, "--name", "clients")
        tool("certificates", "node", authority, node.address, "--out", tmp_path / "tls")
        tool("certificates", "client", authority, "tholos", "--out", tmp_path / "user")
        plain.start_in("east", "east", "west")
        secure.start()
        env = {**os.environ, "THOLOS_NODE": plain.addresses[0], "THOLOS_LOSSY_NODE": plain.enter_context(plain.lossy_node(PYTHON)),
               "THOLOS_SECURE_NODE": node.address, "THOLOS_CERTIFICATES": str(tmp_path / "user")}
        suites = [[*PYTHON, HERE / "python_package.py"]]
        if "Go" in commands:
            suites.append(["go", "test", "-C", ROOT / "client/go", "-count=1", f"-race={race}", "./tholos"])
        at_once(lambda command: subprocess.run(command, env=env, check=True, timeout=900), suites)
