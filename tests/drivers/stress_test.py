"""Runs Cassandra's own cassandra-stress against a Tholos node. The tool checks what it reads.

Unless THOLOS_CASSANDRA_HOME names a release, Maven downloads the newest binary release that Maven Central has into build/.
"""
import os
import pathlib
import re
import subprocess
import tempfile

import pytest
from harness import ROOT, Cluster
from harness.real_cassandra import SCRIPTS, Connection

pytestmark = [pytest.mark.long, pytest.mark.story]

RELEASE, ROWS = "4.0-alpha2", 20_000
PROFILE = """
keyspace: blog
keyspace_definition: "CREATE KEYSPACE blog WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
table: posts
table_definition: "CREATE TABLE posts (author text, at timeuuid, title text, body blob, tags set<text>, PRIMARY KEY (author, at))"
columnspec:
  - {name: author, size: uniform(4..12), population: uniform(1..500)}
  - {name: at, cluster: uniform(1..20)}
  - {name: tags, size: uniform(1..4)}
insert: {partitions: fixed(1), batchtype: UNLOGGED}
queries:
  newest: {cql: "SELECT * FROM posts WHERE author = ? ORDER BY at DESC LIMIT 5", fields: samerow}
"""


def cassandra_home() -> pathlib.Path:
    if "THOLOS_CASSANDRA_HOME" in os.environ:
        return pathlib.Path(os.environ["THOLOS_CASSANDRA_HOME"])
    home = ROOT / f"build/apache-cassandra-{RELEASE}"
    if not (home / "tools/lib/stress.jar").exists():
        with tempfile.TemporaryDirectory() as empty:
            subprocess.run(["mvn", "-B", "-q", "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:unpack",
                            f"-DoutputDirectory={home.parent}", f"-Dartifact=org.apache.cassandra:apache-cassandra:{RELEASE}:tar.gz:bin"],
                           cwd=empty, check=True)
    return home


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        yield cluster


def stress(node, *words: str) -> None:
    home = cassandra_home()
    opens = [f"--add-opens=java.base/{package}=ALL-UNNAMED"
             for package in ("java.io", "java.lang", "java.nio", "sun.nio.ch", "jdk.internal.ref")]
    ran = subprocess.run([SCRIPTS / "java17", "-Xmx512M", *opens, f"-Dlogback.configurationFile={SCRIPTS}/logback-tools.xml", "-cp",
                          f"{home}/tools/lib/stress.jar:{home}/lib/*", "org.apache.cassandra.stress.Stress", *words, f"n={ROWS}",
                          "no-warmup", "-node", node.address, "-rate", "threads=8", "-errors", "retries=0"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600, check=False)
    assert ran.returncode == 0, ran.stdout[-3000:]
    assert re.search(r"^Total errors +: +0\b", ran.stdout, re.MULTILINE), ran.stdout[-3000:]


def number(node, query: str) -> int:
    return int.from_bytes(Connection(node.address).run(query, 0)[0][0] or b"")


@pytest.mark.parametrize("words", [["write"], ["read"], ["mixed", "ratio(write=1,read=3)"]], ids=lambda words: words[0])
def test_the_standard_table(node, words):
    stress(node, *words)
    assert number(node, "SELECT count(*) FROM keyspace1.standard1") == ROWS


def test_counters(node):
    stress(node, "counter_write")
    assert number(node, 'SELECT sum("C0") FROM keyspace1.counter1') == ROWS


def test_a_user_profile(node, tmp_path):
    (tmp_path / "blog.yaml").write_text(PROFILE)
    stress(node, "user", f"profile={tmp_path}/blog.yaml", "ops(insert=2,newest=1)")
    assert number(node, "SELECT count(*) FROM blog.posts") > 0
