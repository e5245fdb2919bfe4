"""Real nodes with a settings file each, and an operator who runs the commands that the doctor prints."""
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from cassandra import cluster as driver
from cassandra.auth import PlainTextAuthProvider
from cassandra.policies import WhiteListRoundRobinPolicy

from application import Application

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/backup"))

from harness import BIN  # noqa: E402

PATIENCE_SECONDS = 120
PASSWORD = "secret-of-the-superuser"
PASSWORDS = {"authenticator": "password", "authorizer": "roles", "superuser_password": PASSWORD}
# The commands that the doctor must print as comments.
HARMFUL = re.compile("DELETES|GIVES UP|MAY BRING BACK|ONLY|CUTS|REFUSES|DROP |DELETE |ALTER |systemctl restart|sed -i|apt install")

# The shell has no PATH. Host programs only write down their arguments, and Cluster.act_as_host applies them to a node.
STAND_INS = r"""
note() { printf '%s\0' "$@" >"$HOST_REQUEST"; }
sudo() { note "$@"; }
tholosd() { note tholosd "$@"; }
tholos() { "$TOOL" "$@"; }
PATH=/nonexistent
"""


def eventually(read, accept=bool):
    give_up = time.monotonic() + PATIENCE_SECONDS
    while not accept(value := read()):
        assert time.monotonic() < give_up, f"gave up waiting; the last value was {value}"
        time.sleep(0.2)
    return value


class Node:
    def __init__(self, directory, address, settings):
        self.directory, self.address = directory, address
        self.data, self.config = directory / "data", directory / "tholos.yaml"
        self.program, self.env, self.process = BIN / "tholosd", {}, None
        self.data.mkdir(parents=True)
        self.config.touch(0o600)
        self.config.write_text("".join(f"{key}: {value}\n" for key, value in settings.items()))

    def start(self, *flags):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen([self.program, "--config", self.config, "--data", self.data, "--listen", self.address, *flags],
                                            stdout=log, stderr=log, env={**os.environ, **self.env}, restore_signals=False)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def fake_clock(self, seconds):
        """Sets the offset of the wall clock. The first call takes effect at the next start, and later ones within a second."""
        libraries = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        assert libraries, "libfaketime is not installed"
        (self.directory / "clock.new").write_text(f"{seconds:+d}\n")
        (self.directory / "clock.new").rename(self.directory / "clock")
        self.env = {"LD_PRELOAD": libraries[0], "FAKETIME_TIMESTAMP_FILE": self.directory / "clock", "FAKETIME_CACHE_DURATION": "1",
                    "NO_FAKE_STAT": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}


class Cluster(contextlib.ExitStack):
    """Up to seven nodes. Clusters with different numbers have different addresses."""

    def __init__(self, number, network="127.0.94"):
        super().__init__()
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="doctor-")))
        self.addresses = [f"{network}.{7 * number + i}" for i in range(1, 8)]
        self.nodes = []
        self.application = Application(self.connect)
        self.location, self.authority = self.directory / "backups", self.directory / "ca"
        self.location.mkdir()
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("THOLOS_")}
        self.env.update(THOLOS_HOST=self.addresses[0], LOCATION=self.location, CA_DIRECTORY=self.authority)

    def add(self, **settings):
        address = self.addresses[len(self.nodes)]
        node = Node(self.directory / address, address, {"seeds": self.addresses[0], "shards": 2, "http_port": 0, **settings})
        self.nodes.append(node)
        self.callback(node.kill)
        return node

    def start(self, count=0, **settings):
        """Adds `count` nodes, and starts all that do not run."""
        for _ in range(count):
            self.add(**settings)
        if "superuser_password" in settings:
            self.env.update(THOLOS_USER="tholos", THOLOS_PASSWORD=PASSWORD)
            self.application.driver_options["auth_provider"] = PlainTextAuthProvider("tholos", PASSWORD)
        for node in self.nodes:
            if not node.process:
                node.start()
        self.wait_up()
        return self.nodes

    def wait_up(self):
        running = [node for node in self.nodes if node.process]
        for node in running:
            self.tool("--host", node.data / "tholos.sock", "status", "--wait-up", len(running), "--timeout", PATIENCE_SECONDS)

    def run(self, *words, **env):
        return subprocess.run([BIN / "tholos", *map(str, words)], capture_output=True, text=True, timeout=600, env={**self.env, **env},
                              check=False)

    def tool(self, *words, **env):
        ran = self.run(*words, **env)
        assert ran.returncode == 0, ran
        return ran.stdout

    def nodetool(self, *words):
        return self.tool("nodetool", "-h", self.addresses[0], *words)

    def cql(self, statements, **env):
        return self.tool("cql", "-e", statements, **env)

    def create_table(self, factor=1, columns="k text PRIMARY KEY, v text"):
        self.cql(f"CREATE KEYSPACE k WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}};"
                 f"CREATE TABLE k.t ({columns})")
        key = {"k": "'application'" if columns.startswith("k text") else "-1"}
        self.application.use_table({**key, "c": "0"} if "(k, c)" in columns else key)

    def load(self, header, lines):
        path = self.directory / "rows.csv"
        with open(path, "w") as rows:
            rows.writelines(line + "\n" for line in lines)
        self.cql(f"COPY k.t ({header}) FROM '{path}'")

    def connect(self, index=0, connect_timeout=PATIENCE_SECONDS, **options):
        addresses = [self.addresses[index]]
        profile = driver.ExecutionProfile(WhiteListRoundRobinPolicy(addresses), request_timeout=PATIENCE_SECONDS)
        return self.enter_context(driver.Cluster(
            addresses, protocol_version=4, execution_profiles={driver.EXEC_PROFILE_DEFAULT: profile}, schema_metadata_enabled=False,
            connect_timeout=connect_timeout, control_connection_timeout=PATIENCE_SECONDS, **options)).connect()

    def findings(self, *options, **env):
        """Every call also checks the order of the findings and the exit code."""
        ran = self.run(*options, "doctor", "--json", **env)
        report = json.loads(ran.stdout)
        codes = [{"notice": 0, "warning": 1, "critical": 3}[finding["severity"]] for finding in report["findings"]]
        assert codes == sorted(codes, reverse=True) and ran.returncode == max(codes, default=0), ran
        assert report["healthy"] == (ran.returncode == 0), ran
        return report["findings"]

    def reported(self, check, severity="warning", subject=""):
        def matching(findings):
            return [f for f in findings if (f["check"], f["severity"]) == (check, severity) and subject in f["subject"]]
        return matching(eventually(self.findings, matching))[0]

    def gone(self, check):
        """The absence of a finding counts only if every node has run every check."""
        eventually(self.findings, lambda findings: not {check, "not_checked", "node_down"} & {f["check"] for f in findings})

    def apply(self, commands, uncomment=False):
        with self.application.unharmed():
            self.paste(commands, uncomment)

    def paste(self, commands, uncomment=False):
        """Runs the commands in a shell. A check passes `uncomment` to run those that can harm on purpose."""
        assert commands and uncomment == any(command.startswith("# ") for command in commands), commands
        hosts_changed = False
        request = self.directory / "host-request"
        for printed in commands:
            command = printed.removeprefix("# ")
            assert command != printed or not HARMFUL.search(printed), printed
            env = {**self.env, "TOOL": BIN / "tholos", "HOST_REQUEST": request}
            ran = subprocess.run(["/bin/sh", "-ec", STAND_INS + command], capture_output=True, text=True, timeout=600, env=env,
                                 cwd=self.directory, check=False)
            assert ran.returncode == 0, f"{command}: {ran.stdout}{ran.stderr}"
            if request.exists():
                words = request.read_text().split("\0")[:-1]
                request.unlink()
                self.act_as_host(re.search(r"  # on (.*?)(  #|$)", command)[1], words)
                hosts_changed = True
        if hosts_changed:
            self.wait_up()

    def act_as_host(self, host, words):
        if words[0] == "tholosd":
            assert words[1:3] == ["--config", str(self.nodes[0].config)], words
            self.add(rack="third" if "third rack" in host else "rack1").start(*words[3:])
            return
        node = self.nodes[self.addresses.index(host)]
        if words == ["systemctl", "restart", "tholosd"]:
            node.kill()
            node.start()
        elif words == ["systemctl", "start", "tholosd"]:
            if not node.process:
                node.start()
        elif words == ["chronyc", "makestep"]:
            node.fake_clock(0)
        elif words[:2] == ["apt", "install"]:
            node.program = BIN / "tholosd"
        else:
            assert words[0] == "sed" and words[-1] == str(node.config), words
            subprocess.run(words, check=True)

    def fix(self, finding, uncomment=False):
        with self.application.unharmed():
            self.paste(finding["commands"], uncomment)
            self.gone(finding["check"])
