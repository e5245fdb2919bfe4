"""While a cluster runs two releases, a SELECT with limits returns what the model says, whichever release coordinates or stores."""
import itertools
import random

import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement
from harness import ROOT, Cluster, released

pytestmark = pytest.mark.long
KEYS = range(12)
SOME_KEYS = 1, 4, 5, 9
IN = f"p IN {SOME_KEYS}"


def first_of_each(rows, count):
    return [row for _, group in itertools.groupby(sorted(rows), lambda row: row[0]) for row in itertools.islice(group, count)]


def expectations(rows):
    """Statements, their results, and whether their order is defined. `rows` holds (p, c, v, w)."""
    some = [row for row in rows if row[0] in SOME_KEYS]
    by_key = {p: [row[1] for row in rows if row[0] == p] for p in {row[0] for row in rows}}
    yield "SELECT max(c) FROM t", [(max(row[1] for row in rows),)], True
    yield "SELECT min(c) FROM t", [(min(row[1] for row in rows),)], True
    yield f"SELECT max(c) FROM t WHERE {IN}", [(max(row[1] for row in some),)], True
    yield "SELECT p, max(c) FROM t GROUP BY p", [(p, max(cs)) for p, cs in by_key.items()], False
    yield "SELECT p, min(c) FROM t GROUP BY p", [(p, min(cs)) for p, cs in by_key.items()], False
    yield "SELECT DISTINCT p FROM t", [(p,) for p in by_key], False
    yield "SELECT p, c, v, w FROM t PER PARTITION LIMIT 2", first_of_each(rows, 2), False
    yield "SELECT p, c, v, w FROM t WHERE v = 1 PER PARTITION LIMIT 2", first_of_each([row for row in rows if row[2] == 1], 2), False
    yield "SELECT p, c, v, w FROM t WHERE v = 1 AND w = 2 LIMIT 999 ALLOW FILTERING", [row for row in rows if row[2:] == (1, 2)], False
    yield f"SELECT c FROM t WHERE {IN} ORDER BY c LIMIT 17", sorted(row[1:2] for row in some)[:17], True
    yield f"SELECT c FROM t WHERE {IN} ORDER BY c DESC LIMIT 17", sorted((row[1:2] for row in some), reverse=True)[:17], True


@pytest.fixture(scope="module")
def cluster():
    with Cluster(shards=2, memory="512MiB", balance_after=0) as cluster:
        old = released((ROOT / "tests/cluster/data/rolling").read_text().split()[-1]) / "tholosd"
        for _ in range(2):
            cluster.add().program = old
        cluster.start()
        cluster.add()
        cluster.start()
        yield cluster


@pytest.mark.parametrize("replicas", [1, 3])
def test_limited_reads_are_right_through_each_node(cluster, replicas):
    draw, keyspace = random.Random(replicas), f"k{replicas}"
    cluster.create_keyspace(keyspace, replicas)
    cluster.cql(f"USE {keyspace}; CREATE TABLE t (p int, c int, v int, w int, PRIMARY KEY (p, c)); CREATE INDEX ON t (v); CREATE INDEX ON t (w)")
    rows = [(p, c, draw.randrange(3), draw.randrange(3)) for p in KEYS for c in draw.sample(range(500), 40)]
    cluster.cql(f"USE {keyspace}; CONSISTENCY ALL;" + "".join(f"INSERT INTO t (p, c, v, w) VALUES {row};" for row in rows))
    for node in cluster.nodes:
        cluster.tool("flush", on=node)
    cluster.cql(f"USE {keyspace}; CONSISTENCY ALL;" + "".join(f"DELETE FROM t WHERE p = {p} AND c > {400 - p};" for p in KEYS))
    rows = [row for row in rows if row[1] <= 400 - row[0]]
    for node in cluster.nodes:
        session = cluster.connect(node)
        session.set_keyspace(keyspace)
        for (query, expected, is_ordered), page in itertools.product(expectations(rows), (3, None)):
            if page and "ORDER BY" in query and node is not cluster.nodes[-1]:
                continue  # 0.6 does not page IN with ORDER BY.
            result = [tuple(row) for row in session.execute(SimpleStatement(query, consistency_level=ConsistencyLevel.ALL, fetch_size=page))]
            assert (result if is_ordered else sorted(result)) == (expected if is_ordered else sorted(expected)), (node.address, query, page)
    cluster.assert_no_crash()
