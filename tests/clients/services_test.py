"""The C++, Python and Go clients as services use them: with changing credentials, behind a forwarded port, without the other
datacenter, and inside gunicorn. It also runs the examples of the clients' pages.

It installs the Python client and services-requirements.txt from PyPI into an environment of their own.
"""
import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from clients.agents import CACHE, HERE, MovingCluster, Name, agent_commands, at_once, same
from harness import BIN, NO_LOGIN, PASSWORDS, ROOT, eventually, tool

VENV = CACHE / "services-python"
PYTHON = VENV / "bin/python"
TABLES = """CREATE TABLE k.counts (k int PRIMARY KEY, n counter); CREATE TABLE k.lists (k int PRIMARY KEY, l list<int>);
            CREATE TABLE k.events (k int, at timeuuid, id uuid, PRIMARY KEY (k, at));
            CREATE TABLE k.series (k int PRIMARY KEY, next int, note text);"""


@pytest.fixture(scope="module", autouse=True)
def installed(tmp_path_factory):
    subprocess.run([sys.executable, "-m", "venv", VENV], check=True)
    package = shutil.copytree(ROOT / "client/python", tmp_path_factory.mktemp("client") / "package",
                              ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))
    subprocess.run([PYTHON, "-m", "pip", "install", "-q", "-r", HERE / "services-requirements.txt", package], check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("PYTHONPATH", raising=False)
        patch.setenv("THOLOSD", str(BIN / "tholosd"))
        yield


@pytest.fixture
def cluster():
    with MovingCluster() as cluster:
        yield cluster


def connect(cluster, host, **settings):
    variables = [f"AGENT_{name.upper()}={value}" for name, value in settings.items()]
    commands = agent_commands([PYTHON], with_go=shutil.which("go"))
    return cluster.agents({name: ["env", *variables, *command] for name, command in commands.items()}, host)


def with_each(agents, function):
    at_once(function, agents, range(len(agents)))


def as_operator(cluster, statements):
    return cluster.cql(statements, on=cluster.nodes[0].socket, env=NO_LOGIN)


def create_tables(cluster, replication):
    """A new cluster shows its id, and so takes request times, once it has raised its format level."""
    as_operator(cluster, f"CREATE KEYSPACE k WITH replication = {replication}; {TABLES}")
    for node in cluster.nodes:
        eventually(lambda node=node: cluster.run("cql", "-e", "CREATE SERVICE LEVEL IF NOT EXISTS probe", on=node.socket, env=NO_LOGIN),
                   lambda ran: "need all nodes" not in ran.stderr)


def replicas(count):
    return f"{{'class': 'SimpleStrategy', 'replication_factor': {count}}}"


def write_all_kinds(agent, key):
    for text in ("INSERT INTO k.lists (k, l) VALUES (?, [1, 2])", "UPDATE k.lists SET l = l + [3] WHERE k = ?",
                 "DELETE l[0] FROM k.lists WHERE k = ?", "INSERT INTO k.events (k, at, id) VALUES (?, now(), uuid())",
                 "UPDATE k.counts SET n = n + 1 WHERE k = ?"):
        agent("execute", text, key)
    for select, expected in ("collection_sum(l) FROM k.lists", "5"), ("count(*) FROM k.events", "1"), ("n FROM k.counts", "1"):
        same(agent("execute", f"SELECT {select} WHERE k = ?", key), [expected], agent)


def lossy_node(cluster):
    return cluster.enter_context(cluster.lossy_node([PYTHON]))


def test_local_writes_apply_once_without_the_other_datacenter(cluster):
    cluster.start_in("east", "west")
    create_tables(cluster, "{'class': 'NetworkTopologyStrategy', 'east': 1, 'west': 1}")
    as_operator(cluster, "INSERT INTO k.lists (k) VALUES (-1) IF NOT EXISTS")
    agents = connect(cluster, lossy_node(cluster), level="LOCAL_QUORUM")
    cluster.nodes[1].stop()
    with_each(agents, write_all_kinds)


def test_a_retry_does_not_count_in_the_other_datacenter(cluster):
    cluster.start_in("east", "west")
    create_tables(cluster, "{'class': 'NetworkTopologyStrategy', 'east': 1, 'west': 1}")
    program = f"""
import os, time, grpc
from tholos.v1 import tholos_pb2 as api, tholos_pb2_grpc as services
east, west = (services.TholosStub(grpc.insecure_channel(host + ":9043", [("grpc.enable_http_proxy", 0)]))
              for host in {cluster.addresses})
request = api.ExecuteRequest(query="UPDATE k.counts SET n = n + 1 WHERE k = 1", consistency=api.CONSISTENCY_LOCAL_QUORUM,
                             request_id=os.urandom(16), request_time=time.time_ns() // 1000, datacenter="east")
print(*(node.Execute.future(request, 60).code().name for node in (east, west, east)))
request.datacenter = ""
print(east.Execute.future(request, 60).code().name)"""
    printed = subprocess.check_output([PYTHON, "-c", program], text=True)
    assert printed.split() == ["OK", "UNAVAILABLE", "OK", "INVALID_ARGUMENT"], printed
    assert '{"n": 1}' in as_operator(cluster, "CONSISTENCY ALL; SELECT JSON n FROM k.counts")


def test_an_added_id_refuses_no_write(cluster):
    def check(agent, key):
        write_all_kinds(agent, key)
        agent("execute", "BEGIN COUNTER BATCH DELETE FROM k.counts WHERE k = ?; "
              "UPDATE k.counts SET n = n + 1 WHERE k = -1; APPLY BATCH", key)

    cluster.start(1)
    create_tables(cluster, replicas(3))
    agents = connect(cluster, cluster.nodes[0].address, level="LOCAL_ONE")
    with_each(agents, check)
    same(agents[0]("execute", "SELECT * FROM k.counts"), [f"-1,{len(agents)}"], agents[0])


def test_a_resent_transaction_returns_what_it_read(cluster):
    def check(agent, key):
        draw = (f"BEGIN TRANSACTION LET s = (SELECT next, note FROM k.series WHERE k = {key}); SELECT s.next, s.note; "
                f"UPDATE k.series SET next += 1 WHERE k = {key}; COMMIT TRANSACTION")
        agent("execute", f"INSERT INTO k.series (k, next, note) VALUES ({key}, 100, 'a')")
        same([each.replace("'", "") for each in agent("execute", draw)], ["true,100,a"], agent)
        agent("execute", f"UPDATE k.series SET note = '{'a' * 5000}' WHERE k = {key}")
        same(agent("execute", draw, fails=True), ["applied"], agent)
        same(agent("execute", f"SELECT next FROM k.series WHERE k = {key}"), ["102"], agent)

    cluster.start(1)
    create_tables(cluster, replicas(1))
    with_each(connect(cluster, lossy_node(cluster)), check)


def test_one_forwarded_port_is_enough(cluster):
    def check(agent, key):
        write_all_kinds(agent, key)
        agent("watch", "SELECT * FROM k.lists")
        assert agent("changes"), agent.name

    silent = cluster.enter_context(socket.create_server((cluster.network.new_address(), 0), backlog=1000))
    cluster.start(3, advertise_client="{}:{}".format(*silent.getsockname()))
    create_tables(cluster, replicas(3))
    as_operator(cluster, "ALTER TABLE k.lists WITH cdc = true")
    forwarded = cluster.enter_context(Name(cluster.network.new_address(), cluster.nodes[0].address))
    agents = connect(cluster, forwarded.contact_point)
    with_each(agents, check)


class Secrets:
    """The certificates of the nodes, and the files from which clients take the authority and the password of the role `web`."""

    def __init__(self, directory, hosts):
        self.directory, self.hosts, self.generation = directory, hosts, 0
        self.nodes, self.ca, self.password = directory / "tls", directory / "ca.crt", directory / "password"
        directory.mkdir()
        self.replace(self.password, "first")
        self.new_authority()
        self.sign_nodes()
        shutil.copy(self.nodes / "ca.crt", self.ca)

    def replace(self, path, text):
        path.with_suffix(".new").write_text(text)
        path.with_suffix(".new").replace(path)

    def new_authority(self):
        self.generation += 1
        tool("certificates", "authority", self.directory / str(self.generation), "--name", f"authority{self.generation}")

    def sign_nodes(self):
        tool("certificates", "node", self.directory / str(self.generation), *self.hosts, "--out", self.nodes)

    def rotate(self):
        """As docs/guides/rotate-certificates.md says. Nodes read their files every few seconds."""
        self.new_authority()
        both = "".join((self.directory / f"{number}/ca.crt").read_text() for number in (self.generation - 1, self.generation))
        for path in self.ca, self.nodes / "ca.crt":
            self.replace(path, both)
        time.sleep(5)
        self.sign_nodes()
        time.sleep(5)


def start_secured(cluster, size):
    secrets = Secrets(cluster.directory / "secrets", [cluster.add(**PASSWORDS).address for _ in range(size)])
    for node in cluster.nodes:
        node.configure(certificates=secrets.nodes)
    cluster.start()
    create_tables(cluster, replicas(size))
    as_operator(cluster, "CREATE ROLE web WITH PASSWORD = 'first' AND LOGIN = true; GRANT ALL ON KEYSPACE k TO web")
    return secrets


def restart(cluster):
    for node in cluster.nodes:
        node.stop()
        cluster.start()


def test_credentials_can_change(cluster):
    def works(agent, _):
        eventually(lambda: agent("execute", "SELECT count(*) FROM k.lists", fails=None) == ["0"], seconds=60)

    secrets = start_secured(cluster, 1)
    agents = connect(cluster, cluster.nodes[0].address, ca=secrets.ca, password_file=secrets.password)
    with_each(agents, works)
    secrets.rotate()
    as_operator(cluster, "ALTER ROLE web WITH PASSWORD = 'second'")
    restart(cluster)
    for agent in agents:
        assert "password" in agent("execute", "SELECT count(*) FROM k.lists", fails=True)[0], agent.name
    secrets.replace(secrets.password, "second")
    with_each(agents, works)


@contextlib.contextmanager
def gunicorn(cluster, flags, environment):
    def listens():
        assert server.poll() is None, log_file.read_text()
        with socket.socket() as probe:
            return probe.connect_ex((address, 8000)) == 0

    address, log_file = cluster.network.new_address(), cluster.directory / "gunicorn.log"
    with open(log_file, "ab") as log:
        server = subprocess.Popen([VENV / "bin/gunicorn", "--bind", f"{address}:8000", "--workers", "2", "--timeout", "120", *flags,
                                   "--no-control-socket", "--chdir", HERE, "web_app:application"],
                                  env={**os.environ, **environment}, stdout=log, stderr=log)
    try:
        eventually(listens)
        yield f"http://{address}:8000"
    finally:
        server.terminate()
        server.wait()


def test_gunicorn_serves_through_a_rolling_restart_and_new_certificates(cluster):
    """The workers with --preload are replaced all the time, so that the parent forks during the faults."""
    def browse(key):
        browser, number = urllib.request.build_opener(urllib.request.ProxyHandler({})), 0
        while not done.wait(0.02):
            number += 1
            with browser.open(f"{servers[key % len(servers)]}/{key}/{number}", timeout=120) as response:
                assert int(response.read()) == number
        return number

    secrets, done = start_secured(cluster, 3), threading.Event()
    environment = {"AGENT_HOST": cluster.nodes[0].address, "AGENT_CA": str(secrets.ca), "AGENT_PASSWORD_FILE": str(secrets.password)}
    preload, gevent = ["--preload", "--max-requests", "200"], ["--worker-class", "gevent"]
    # gunicorn's gevent worker may drop a connection that it accepts while it is being replaced, so those stay.
    servers = [cluster.enter_context(gunicorn(cluster, flags, environment)) for flags in (preload, gevent, ["--preload", *gevent])]
    with ThreadPoolExecutor(6) as pool:
        browsers = [pool.submit(browse, key) for key in range(6)]
        try:
            secrets.rotate()
            restart(cluster)
        finally:
            done.set()
    for key, count in enumerate(each.result() for each in browsers):
        stored = as_operator(cluster, f"SELECT JSON l FROM k.lists WHERE k = {key}")
        assert count > 10 and str(list(range(1, count + 1))) in stored, (key, count, stored)
    print(f"{sum(each.result() for each in browsers)} requests, none failed")


def test_python_features(tmp_path):
    subprocess.run([PYTHON, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-c", os.devnull, "--rootdir", HERE,
                    f"--basetemp={tmp_path}/pytest", HERE / "python_features.py"], check=True)
    assert "Apache License" in next(VENV.glob("lib/*/site-packages/tholos-*.dist-info/licenses/LICENSE")).read_text()


def blocks_of(page, language):
    """The first example of each page reads the quick start's data, and install_test.py runs it."""
    blocks = re.findall(f"(?s)```{language}\n(.*?)```\n(?:```text\n(.*?)```)?", (ROOT / "docs/reference" / page).read_text())[1:]
    assert len(blocks) > 2, page
    return [code for code, _ in blocks], "".join(output for _, output in blocks)


def test_the_examples_of_the_python_page(cluster, tmp_path):
    blocks, output = blocks_of("python.md", "python")
    (tmp_path / "test_page.py").write_text("\n".join(each for each in blocks if "def test_" in each))
    subprocess.run([PYTHON, "-m", "pytest", "-q", "test_page.py"], cwd=tmp_path, check=True)
    cluster.start(1)
    script = "\n".join(each for each in blocks if "def test_" not in each).replace("127.0.0.1", cluster.nodes[0].address)
    printed = subprocess.check_output([PYTHON, "-c", script], cwd=tmp_path, text=True)
    assert printed == output, printed


@pytest.mark.skipif(not shutil.which("go"), reason="go is missing")
def test_the_examples_of_the_go_page(cluster, tmp_path):
    blocks, output = blocks_of("go.md", "go")
    module = tmp_path / "go-page"
    module.mkdir()
    for name in "go.mod", "go.sum":
        (module / name).write_text((HERE / "go" / name).read_text().replace("../../../client/go", str(ROOT / "client/go")))
    cluster.start(1)
    printed = ""
    for number, block in enumerate(blocks):
        (module / str(number)).mkdir()
        is_test = "func Test" in block
        (module / str(number) / ("page_test.go" if is_test else "main.go")).write_text(block.replace("127.0.0.1", cluster.addresses[0]))
        ran = subprocess.check_output(["go", "test" if is_test else "run", "-mod=mod", f"./{number}"], cwd=module, text=True)
        printed += "" if is_test else ran
    assert printed == output, printed
