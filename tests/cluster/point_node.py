"""A real node with two shards, for the scripts in this directory."""

import os
import re
import subprocess
import tempfile
import time
import traceback
import urllib.request
from pathlib import Path

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster, NoHostAvailable
from cassandra.query import tuple_factory

BIN = Path(os.environ.get("THOLOS_BIN", Path(__file__).resolve().parents[2] / "build/bin"))
HOST = "127.9.5.1"
SEED = int(os.environ.get("THOLOS_SEED", 1))


class Node:
    def __init__(self, directory, settings=()):
        self.socket = f"{directory}/tholos.sock"
        self.process = subprocess.Popen(
            [BIN / "tholosd", "--data", directory, "--listen", HOST, "--shards", "2", "--set", "authenticator=password",
             "--set", "authorizer=roles", "--set", "superuser_password=secret", *(f"--set={each}" for each in settings)],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def tool(self, *words):
        subprocess.run([BIN / "tholos", "--host", self.socket, *words], check=True, stdout=subprocess.DEVNULL)

    def connect(self, version, role="tholos"):
        deadline = time.monotonic() + 30
        while True:
            try:
                session = Cluster([HOST], protocol_version=version, schema_metadata_enabled=False,
                                  auth_provider=PlainTextAuthProvider(role, "secret")).connect()
                session.row_factory = tuple_factory
                return session
            except NoHostAvailable:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def metric(self, name):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:9180/metrics") as page:
            return sum(map(int, re.findall(rf"^{name}\S* (\d+)", page.read().decode(), re.M)))


def refused(error, session, *statement):
    try:
        session.execute(*statement)
    except error:
        return True
    return False


def run_checks(*checks, versions=(4, 5), settings=()):
    results = []
    with tempfile.TemporaryDirectory() as directory:
        node = Node(directory, settings)
        try:
            for version in versions:
                session = node.connect(version)
                session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
                for check in checks:
                    try:
                        check(node, session)
                        results.append(True)
                    except Exception:
                        print(f"FAILED: {check.__name__}, protocol {version}\n{traceback.format_exc()}")
                        results.append(False)
                session.execute("DROP KEYSPACE t")
                session.cluster.shutdown()
        finally:
            node.process.kill()
            node.process.wait()
    print(f"{sum(results)} passed, {len(results) - sum(results)} failed")
    return 0 if all(results) else 1
