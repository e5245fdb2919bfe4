"""A connection does not keep the memory of its largest response."""
import os
import ssl

import pytest
from harness import tool

CONNECTIONS = 40
PAGE_MIB = 5


@pytest.mark.parametrize(("version", "tls"), [(4, False), (5, False), (4, True), (5, True)])
def test_connections_that_have_each_read_a_large_page(cluster, version, tls):
    node, options = cluster.add(memory="256MiB", shards=1), {}
    if tls:
        authority = cluster.directory / "ca"
        tool("certificates", "authority", authority)
        tool("certificates", "node", authority, node.address)
        node.configure(certificates=authority / "nodes" / node.address)
        options["ssl_context"] = ssl.create_default_context(cafile=authority / "ca.crt")
        options["ssl_context"].check_hostname = False
    cluster.start()
    first = cluster.connect(protocol_version=version, compression=False, schema_metadata_enabled=False, **options)
    first.execute("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    first.execute("CREATE TABLE k.t (p int, c int, body blob, PRIMARY KEY (p, c))")
    insert = first.prepare("INSERT INTO k.t (p, c, body) VALUES (1, ?, ?)")
    for number in range(4 * PAGE_MIB):
        first.execute(insert, (number, os.urandom(1 << 18)))

    def read(session):
        assert len(list(session.execute("SELECT body FROM k.t WHERE p = 1"))) == 4 * PAGE_MIB
        return session

    read(first)
    before = node.memory_mib()
    sessions = [read(first.cluster.connect()) for _ in range(CONNECTIONS)]
    assert node.memory_mib() - before < len(sessions) * PAGE_MIB / 3
