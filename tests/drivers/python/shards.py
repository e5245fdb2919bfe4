"""ScyllaDB's Python driver finds the shards of a node, and sends each read to the shard that owns its key."""
import re

from common import VERSIONS, expect, expect_equal, run
from harness import Cluster, eventually

SHARDS, READS = 3, 300


def answered_at_once(node):
    """By shard: the reads that needed no other shard."""
    return [int(n) for n in re.findall(r"^tholos_native_answered_at_once_total\S* (\d+)", node.http("/metrics")[1], re.M)]


def check(**settings):
    with Cluster(shards=SHARDS, **settings) as cluster:
        [node] = cluster.start(1)
        session = cluster.connect()
        VERSIONS.add(session.cluster.protocol_version)
        session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute("CREATE TABLE t.rows (k int PRIMARY KEY, v int)")
        expect_equal(list(session.cluster.metadata.keyspaces["t"].tables["rows"].columns), ["k", "v"])
        write = session.prepare("INSERT INTO t.rows (k, v) VALUES (?, ?)")
        read = session.prepare("SELECT v FROM t.rows WHERE k = ?")
        for k in range(READS):
            session.execute(write, (k, -k))

        def all_reads_reach_their_shards():
            before = answered_at_once(node)
            expect_equal([session.execute(read, (k,)).one().v for k in range(READS)], [-k for k in range(READS)])
            return sum(answered_at_once(node)) - sum(before) == READS

        eventually(all_reads_reach_their_shards, seconds=60)
        expect(len(answered_at_once(node)) == SHARDS and min(answered_at_once(node)) > READS / 6, "all shards take part")


def shards_by_the_native_port():
    check()


def shards_by_the_shard_aware_port():
    check(native_shard_aware_port=19042)


run([shards_by_the_native_port, shards_by_the_shard_aware_port])
