"""ScyllaDB's Python driver finds the shards of a node, and sends each read to the shard that owns its key."""
import os
import re
import subprocess
import tempfile
import urllib.request

from cassandra.cluster import Cluster, NoHostAvailable
from common import VERSIONS, expect, expect_equal, run, wait_for

HOST, SHARDS, READS = "127.9.5.2", 3, 300


def answered_at_once():
    """By shard: the reads that needed no other shard."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:9180/metrics") as page:
        return [int(n) for n in re.findall(r"^tholos_native_answered_at_once_total\S* (\d+)", page.read().decode(), re.M)]


def connect():
    try:
        return Cluster([HOST]).connect()
    except NoHostAvailable:
        return None


def check(*settings):
    with tempfile.TemporaryDirectory() as directory:
        node = subprocess.Popen([f"{os.environ['THOLOS_BIN']}/tholosd", "--data", directory, "--listen", HOST,
                                 "--shards", str(SHARDS), *settings], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            sessions = []
            wait_for(lambda: sessions.append(connect()) or sessions[-1], "the node")
            session = sessions[-1]
            VERSIONS.add(session.cluster.protocol_version)
            session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            session.execute("CREATE TABLE t.rows (k int PRIMARY KEY, v int)")
            expect_equal(list(session.cluster.metadata.keyspaces["t"].tables["rows"].columns), ["k", "v"])
            write = session.prepare("INSERT INTO t.rows (k, v) VALUES (?, ?)")
            read = session.prepare("SELECT v FROM t.rows WHERE k = ?")
            for k in range(READS):
                session.execute(write, (k, -k))

            def all_reads_reach_their_shards():
                before = answered_at_once()
                expect_equal([session.execute(read, (k,)).one().v for k in range(READS)], [-k for k in range(READS)])
                return sum(answered_at_once()) - sum(before) == READS

            wait_for(all_reads_reach_their_shards, "a connection to every shard", 60)
            expect(len(answered_at_once()) == SHARDS and min(answered_at_once()) > READS / 6, "all shards take part")
            session.cluster.shutdown()
        finally:
            node.kill()
            node.wait()


def shards_by_the_native_port():
    check()


def shards_by_the_shard_aware_port():
    check("--set", "native_shard_aware_port=19042")


run([shards_by_the_native_port, shards_by_the_shard_aware_port])
