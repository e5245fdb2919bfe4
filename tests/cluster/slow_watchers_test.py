"""Watches whose consumers hang keep a node within its memory, and one that reads misses nothing."""
import threading

import pytest
from cassandra.concurrent import execute_concurrent_with_args
from harness import eventually
from harness.grpc_api import Client, grpc, ints_of, start_request

MEMORY_MIB = 256
ROWS = 10_000
QUERY = "SELECT c FROM k.t"


@pytest.fixture
def nodes(cluster):
    nodes = cluster.start(2, memory=f"{MEMORY_MIB}MiB", balance_after=0)
    cluster.create_table(replicas=2, columns="p int, c int, body blob, PRIMARY KEY (p, c)")
    cluster.cql("ALTER TABLE k.t WITH cdc = true")
    yield nodes
    assert max(node.memory_mib("VmHWM") for node in nodes) <= 1.25 * MEMORY_MIB


def follow(client, seen):
    """As the guide says, it resumes from its cursor after UNAVAILABLE."""
    cursor = b""
    while len(seen) < ROWS:
        try:
            for response in client.watch(QUERY, cursor=cursor, snapshot=not cursor):
                seen.update(ints_of(change)[1] for change in response.changes if change.row.values)
                cursor = response.cursor or cursor
                if len(seen) == ROWS:
                    return
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.UNAVAILABLE, error


def test_consumers_that_read_nothing(cluster, nodes):
    clients = [cluster.enter_context(Client(nodes[0].address, stream_seconds=600)) for _ in range(10)]
    hanging = [clients[number % 9].watch("SELECT * FROM k.t") for number in range(500)]
    for watch in hanging:
        next(watch)
    seen = set()
    threading.Thread(target=follow, args=(clients[9], seen), daemon=True).start()
    session = cluster.connect(nodes[1])
    insert = session.prepare("INSERT INTO k.t (p, c, body) VALUES (?, ?, ?)")
    execute_concurrent_with_args(session, insert, [(c % 100, c, bytes(200)) for c in range(ROWS)])
    eventually(lambda: len(seen) == ROWS)


def test_more_watches_than_the_memory_holds(nodes):
    with Client(nodes[0].address, stream_seconds=60) as client:
        send, responses = client.watch_many()
        most = MEMORY_MIB * 1024 // 32 // 2  # of one of the two shards
        for number in range(most + 1):
            send(start_request(number, f"{QUERY} WHERE p = {number}"))
        refused = next(response for response in responses if response.HasField("error"))
        assert (refused.id, refused.error.message) == (most, f"a shard serves at most {most} watches with this node's `memory`")
