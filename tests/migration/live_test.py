"""Runs the commands of docs/guides/from-cassandra.md against a real Cassandra under write load.

The Tholos node runs as another user, so the test needs root. Dual writes go through zdm-proxy if it is in PATH, and
otherwise come from the application.
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import textwrap
import time
from collections.abc import Iterator

import pytest
from harness import BIN, ROOT, SEED, Cluster, eventually
from harness.programs import environment
from harness.real_cassandra import SCRIPTS, Cassandra, Connection, Rows, cassandra, cqlsh
from migration.shop import COLLECTIONS, SCALARS, SCHEMA, Application

pytestmark = [pytest.mark.long, pytest.mark.story]

GUIDE = ROOT / "docs/guides/from-cassandra.md"
NOBODY = 65534
# Each cluster counts a TTL from the arrival of the write, and the driver waits this long for a write.
DUAL_WRITE_SECONDS_MAX = 10
# These customers get the planted differences.
OTHER_VALUE, OTHER_WRITE_TIME, MISSING = PLANTED = (-1, -2, -3)


def run(cql: Connection, statement: str) -> Rows:
    return cql.run(statement, int(time.time()))


def listens(address: str) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((address, 9042)) == 0


class Guide:
    """Runs the indented blocks below a heading of the page, in the directory `work`."""

    def __init__(self, work: pathlib.Path, jmx: str, **variables: str) -> None:
        self.work = work
        self.prelude = f'nodetool() {{ {shlex.quote(str(SCRIPTS / "nodetool"))} {jmx} "$@"; }}\n'
        self.environment = environment(variables | {"PATH": f"{BIN}:{SCRIPTS}:{cqlsh().parent}:{os.environ['PATH']}"})

    def command(self, heading: str) -> list[str]:
        section = GUIDE.read_text().split(f"# {heading}\n")[1].split("\n#")[0]
        script = textwrap.dedent("".join(re.findall(r"^    .*\n", section, re.MULTILINE)))
        assert script, f"the guide has no commands below '{heading}'"
        return ["bash", "-euc", self.prelude + script]

    def follow(self, heading: str, **variables: str) -> str:
        done = subprocess.run(self.command(heading), cwd=self.work, env=self.environment | variables, check=False,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, f"the commands of '{heading}' {variables}:\n{done.stdout}{done.stderr}"
        return done.stdout

    @contextlib.contextmanager
    def proxy(self, address: str, primary: str) -> Iterator[None]:
        log = self.work / f"proxy-{address}.log"
        with log.open("w") as output:
            shell = subprocess.Popen(self.command("2. Write to both clusters"), cwd=self.work, start_new_session=True,
                                     env=self.environment | {"PROXY": address, "PRIMARY": primary},
                                     stdout=output, stderr=output)
        try:
            eventually(lambda: listens(address) or shell.poll() is not None, seconds=60)
            assert listens(address), f"zdm-proxy has not started:\n{log.read_text()[-3000:]}"
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            shell.wait()


class Move(contextlib.ExitStack):
    """What the steps share. Leaving the context stops the application and the proxies."""

    def __init__(self, cluster: Cluster, node: Cassandra, work: pathlib.Path) -> None:
        super().__init__()
        self.node, self.network, self.new_address, self.old_address = node, cluster.network, cluster.addresses[0], node.address
        self.old, self.new = node.cql, Connection(self.new_address)
        self.guide = Guide(work, node.jmx, OLD=self.old_address, NEW=self.new_address, DATA=str(node.directory / "data"))
        self.proxies = self.enter_context(contextlib.ExitStack())
        self.application = Application(SEED)
        self.callback(self.application.connect)

    def fill_cassandra(self) -> None:
        self.node.create_keyspace("shop")
        for statement in ["ALTER KEYSPACE shop WITH durable_writes = true", *SCHEMA]:
            run(self.old, statement)
        reset_planted_rows(self.old, timestamp=1000)
        self.application.connect(self.old_address)
        self.application.write(4000)
        self.node.nodetool("flush", "shop")
        self.application.write(2000)
        self.application.start()
        self.callback(self.application.stop)

    def write_to_both(self, primary: str) -> None:
        if shutil.which("zdm-proxy"):
            address = self.network.new_address()
            with self.proxies.pop_all():  # The previous proxy stops once the application has left it.
                self.proxies.enter_context(self.guide.proxy(address, primary))
                self.application.connect(address)
        elif primary == "ORIGIN":
            self.application.connect(self.old_address, self.new_address)
        else:
            self.application.connect(self.new_address, self.old_address)
        self.application.write(300)

    def copy(self, heading: str, table: str, **variables: str) -> None:
        began = time.monotonic()
        self.guide.follow(heading, TABLE=table, **variables)
        # An exported TTL counts from the load.
        self.assert_equal(table, SCALARS[table], time.monotonic() - began + 1)

    def assert_equal(self, table: str, timed_columns: list[str], ttl_slack_seconds: float) -> None:
        """Compares the bytes of all values, the write times of `timed_columns`, and the TTLs of the scalar columns."""
        exact = [*SCALARS[table], *COLLECTIONS[table], *(f"writetime({column})" for column in timed_columns)]
        ttls = [f"ttl({column})" for column in SCALARS[table]]
        query, now = f"SELECT customer, id, {', '.join(exact + ttls)} FROM shop.{table}", int(time.time())
        old, new = ({tuple(row[:-len(ttls)]): [int.from_bytes(ttl or b"", "big") for ttl in row[-len(ttls):]]
                     for row in cql.run(query, now)} for cql in (self.old, self.new))
        only_old, only_new = [row for row in old if row not in new], [row for row in new if row not in old]
        assert old, f"{table} has no rows"
        assert not only_old, f"{len(only_old)} rows of {table} are only in Cassandra: {only_old[:2]}; only in Tholos: {only_new[:2]}"
        assert not only_new, f"{len(only_new)} rows of {table} are only in Tholos: {only_new[:2]}"
        drifts = [abs(ours - theirs) for row in old for ours, theirs in zip(new[row], old[row], strict=True) if ours or theirs]
        assert drifts, f"{table} has no TTLs"
        assert max(drifts) <= ttl_slack_seconds, f"the TTLs of {table} differ by up to {max(drifts)} s"


def reset_planted_rows(cql: Connection, timestamp: int) -> None:
    for customer in PLANTED:
        run(cql, f"INSERT INTO shop.orders (customer, id, note, route) VALUES ({customer}, 0, 'original', [1]) "
                 f"USING TIMESTAMP {timestamp}")


@pytest.fixture(scope="module")
def cluster():
    assert os.geteuid() == 0, "only root can run the node as another user"
    with Cluster() as cluster:
        node = cluster.add()
        node.program = shutil.copy(node.program, node.directory)  # The user may have no access to the checkout.
        for path in cluster.directory, node.directory, node.data, node.config:
            os.chown(path, NOBODY, NOBODY)
        node.start(cwd=node.directory, user=NOBODY, group=NOBODY, extra_groups=[])
        cluster.wait_up()
        yield cluster


@pytest.fixture(scope="module")
def move(cluster):
    """Cassandra has rows, and the application keeps writing to it."""
    if not shutil.which("zdm-proxy"):
        print("zdm-proxy is not in PATH, so the application writes to both clusters itself")
    with cassandra("nb") as node, tempfile.TemporaryDirectory() as work, Move(cluster, node, pathlib.Path(work)) as move:
        move.fill_cassandra()
        yield move


def test_a_snapshot_is_imported_under_load(move):
    move.guide.follow("1. Create the schema")
    move.write_to_both("ORIGIN")
    before = move.application.writes
    move.guide.follow("3. Import a snapshot")
    assert move.application.writes > before
    for directory in (move.guide.work, move.node.directory):
        access = subprocess.run(["test", "-x", directory], user=NOBODY, group=NOBODY, extra_groups=[], check=False)
        assert access.returncode == 1, f"the node's user can enter {directory}"


@pytest.mark.parametrize("table", SCALARS)
def test_the_comparison_prints_no_rows(move, table):
    assert not move.guide.follow("4. Compare", TABLE=table)


def test_the_comparison_finds_another_value_another_write_time_and_a_missing_row(move):
    for customer, timestamp, note in ((OTHER_VALUE, 1000, "planted"), (OTHER_WRITE_TIME, 1001, "original")):
        run(move.new, f"INSERT INTO shop.orders (customer, id, note) VALUES ({customer}, 0, '{note}') USING TIMESTAMP {timestamp}")
    run(move.new, f"DELETE FROM shop.orders USING TIMESTAMP 1001 WHERE customer = {MISSING}")
    printed = move.guide.follow("4. Compare", TABLE="orders")
    assert {json.loads(line)["customer"] for line in printed.splitlines()} == set(PLANTED), printed


def test_reads_switch_and_return(move):
    for primary, note in (("TARGET", "planted"), ("ORIGIN", "original")):
        move.write_to_both(primary)
        assert move.application.note(OTHER_VALUE) == note, f"reads do not come from {primary}"


def test_no_write_has_failed_and_both_have_the_same_rows(move):
    move.application.stop()
    assert not move.application.errors
    for cql in (move.old, move.new):
        reset_planted_rows(cql, timestamp=2000)
    for table in SCALARS:
        move.assert_equal(table, SCALARS[table] + COLLECTIONS[table], DUAL_WRITE_SECONDS_MAX)
    move.application.connect()
    move.proxies.close()


@pytest.mark.parametrize("file_format", ["csv", "json"])
def test_an_export_is_loaded(move, file_format):
    run(move.new, "DROP KEYSPACE shop")
    move.guide.follow("1. Create the schema")
    for table in SCALARS:
        move.copy("With CSV", table, FORMAT=file_format)


def test_the_way_back_after_the_dual_writes(move):
    move.application.connect(move.new_address)
    move.application.write(500)
    # The table visits has partitions with only a static value, which `dsbulk load` rejects.
    move.copy("The way back", "orders")
