"""SIGTERM stops a node while reads with a long USING TIMEOUT run, through a driver and through gRPC."""
import time

import pytest
from harness import NO_LOGIN

pytestmark = pytest.mark.long


def query(columns, where=""):
    product = f"count(CAST({' * '.join('v' * 12)} AS text))"
    return f"SELECT {', '.join([product] * columns)} FROM t.slow {where} USING TIMEOUT 30m"


def test_a_node_stops_during_long_reads(server):
    session = server.login()
    session.execute("CREATE KEYSPACE t")
    session.execute("CREATE TABLE t.slow (k int, c int, v varint, PRIMARY KEY (k, c))")
    for first in range(0, 4000, 100):
        session.execute(f"UPDATE t.slow SET v = {'7' * 300} WHERE k IN {tuple(range(first, first + 100))} AND c IN {tuple(range(100))}")
    began = time.monotonic()
    session.execute(query(1, f"WHERE k IN {tuple(range(40))}"))
    five_minutes = query(1 + int(3 / (time.monotonic() - began)))
    driver = session.execute_async(five_minutes, timeout=None)
    tool = server.begin("cql", "-e", five_minutes, on=server.node.socket, env=NO_LOGIN)
    time.sleep(2)
    assert tool.poll() is None and not driver._event.is_set()
    began = time.monotonic()
    server.node.stop()
    assert time.monotonic() - began < 60
