"""Four drivers write at QUORUM through a rolling restart in which every node gets a new address.

A writer in moving/ prints "started", and at the end its successful writes, its failed writes and the nodes that it has as up.
"""
import os
import re
import shutil
import subprocess
import time

import pytest
from harness import ROOT, Cluster

pytestmark = pytest.mark.long

SOURCES, DRIVERS = ROOT / "tests/drivers/moving", ROOT / "build/drivers"
JARS = DRIVERS / "java/target/dependency/*"
WRITERS = {
    "python": [DRIVERS / "python/bin/python", SOURCES / "writer.py"],
    "javascript": ["env", f"NODE_PATH={DRIVERS}/javascript/node_modules", "node", SOURCES / "writer.js"],
    "go": [DRIVERS / "go/moving/writer"],
    "java": ["java", "-cp", JARS, SOURCES / "Writer.java"],
}
# Drivers wait a few seconds before they act on an event. A pod takes longer than this to start.
PAUSE_SECONDS = float(os.environ.get("THOLOS_PAUSE", 8))


@pytest.fixture(scope="module")
def cluster():
    subprocess.run([ROOT / "tests/drivers/run", "--install", *WRITERS], check=True)
    (DRIVERS / "go/moving").mkdir(exist_ok=True)
    shutil.copy(SOURCES / "writer.go", DRIVERS / "go/moving")
    subprocess.run(["go", "build", "-C", DRIVERS / "go/moving", "-o", "writer", "."], check=True)
    subprocess.run(["javac", "-Xlint", "-Werror", "-proc:none", "-d", ROOT / "build/java-lint", "-cp", JARS, SOURCES / "Writer.java"],
                   check=True)
    with Cluster(shards=1) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def writers(cluster):
    """Moves all nodes under the writers, ends their input, and returns their processes."""
    cluster.start(3)
    cluster.create_table(replicas=3, columns="driver text, id int, PRIMARY KEY (driver, id)")
    writers = {}
    for name, command in WRITERS.items():
        writers[name] = cluster.enter_context(subprocess.Popen(["timeout", "300", *command, cluster.addresses[0]], text=True,
                                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert "started\n" in writers[name].stdout, f"{name} has not started"
    seeds = ",".join(cluster.addresses)
    for node in cluster.nodes:
        node.stop()
        node.address = cluster.network.new_address()
        node.configure(seeds=seeds)
        node.start()
        cluster.tool("status", "--wait-up", 3, on=node.socket)
        time.sleep(PAUSE_SECONDS)
    for writer in writers.values():
        writer.stdin.close()
    return writers


@pytest.mark.parametrize("name", WRITERS)
def test_no_write_fails_and_the_driver_knows_only_the_new_addresses(cluster, writers, name):
    written, failed, *hosts = writers[name].stdout.read().splitlines()[-1].split()
    rows = cluster.cql(f"CONSISTENCY ALL; SELECT count(*) FROM k.t WHERE driver = '{name}'")
    assert (failed, hosts) == ("0", cluster.addresses)
    assert re.findall(r"^ *(\d+)$", rows, re.MULTILINE) == [written]
    assert int(written) > 100
