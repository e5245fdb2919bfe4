"""Writes at QUORUM until standard input ends; see ../moving_test.py."""

import select
import sys

from cassandra import ConsistencyLevel
from cassandra.cluster import Cluster

cluster = Cluster([sys.argv[1]])
session = cluster.connect()
insert = session.prepare("INSERT INTO k.t (driver, id) VALUES ('python', ?)")
insert.consistency_level = ConsistencyLevel.QUORUM
insert.is_idempotent = True
written = failed = 0
print("started", flush=True)
while not select.select([sys.stdin], [], [], 0.02)[0]:
    try:
        session.execute(insert, (written,))
        written += 1
    except Exception as error:
        failed += 1
        print(repr(error), file=sys.stderr)
print(written, failed, *sorted(host.address for host in cluster.metadata.all_hosts() if host.is_up))
cluster.shutdown()
