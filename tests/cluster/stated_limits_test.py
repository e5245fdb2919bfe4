"""Every stated limit at a tenth, at its full size and just beyond, through every front end. tests/bench/limits compares their CPU time."""
import contextlib
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster.stated_limits import EXCESSES, FRONT_ENDS, LIMITS, MEMORY_MIB, MIB, Native, Refused, Request, reset_peak, start
from harness import Cluster

SMALL_READ = Request("SELECT n FROM k.small WHERE p = 0")
BY_NAME = {"ids": lambda limit: limit.name}


@pytest.fixture(scope="module", params=[pytest.param(False, id="alone"), pytest.param(True, id="replicated", marks=pytest.mark.long)])
def clusters(request):
    """Returns the nodes that have so much memory, and their authority. They serve all tests."""
    with contextlib.ExitStack() as stack:
        started = {}

        def with_memory(mib):
            if mib not in started:
                cluster = stack.enter_context(Cluster())
                started[mib] = cluster.nodes, start(cluster, request.param, mib)
            return started[mib]

        yield with_memory


@pytest.fixture(params=["native", "gRPC", pytest.param("session", marks=pytest.mark.long)])
def front_end(request):
    return FRONT_ENDS[request.param]


@contextlib.contextmanager
def within_memory(nodes, authority, mib):
    """Another client's small reads succeed meanwhile."""
    done = threading.Event()

    def read():
        with Native(nodes[0], authority) as client:
            while not done.wait(0.005):
                client.send(client.encode(SMALL_READ))

    with Native(nodes[0], authority) as client:
        client.send(client.encode(Request("TRUNCATE k.t")))  # The values of all tests together would make a far larger row.
    for node in nodes:
        reset_peak(node)
    with ThreadPoolExecutor() as pool:
        reads = pool.submit(read)
        try:
            yield
        finally:
            done.set()
        reads.result()
    assert max(node.memory_mib("VmHWM") for node in nodes) <= 1.25 * mib


def refusal_of(client, message):
    try:
        client.send(message)
    except Refused as refusal:
        return refusal
    return None


@pytest.mark.parametrize("limit", LIMITS, **BY_NAME)
def test_a_tenth_the_full_size_and_beyond(clusters, front_end, limit):
    nodes, authority = clusters(limit.memory_mib)
    with within_memory(nodes, authority, limit.memory_mib), front_end(nodes[0], authority) as client:
        for size in limit.size // 10, limit.size:
            client.send(client.encode(limit.make(size)))
        if beyond := client.encode(limit.make(limit.beyond)):
            assert re.search(limit.refusal, str(refusal_of(client, beyond)))


@pytest.mark.parametrize(("refusal", "make"), EXCESSES.values(), ids=EXCESSES)
def test_what_the_memory_cannot_hold_is_refused(clusters, front_end, refusal, make):
    nodes, authority = clusters(MEMORY_MIB)
    with within_memory(nodes, authority, MEMORY_MIB), front_end(nodes[0], authority) as client:
        assert re.search(refusal, str(refusal_of(client, client.encode(make()))))


@pytest.mark.long
@pytest.mark.parametrize("limit", LIMITS, **BY_NAME)
def test_many_of_the_full_size_at_once(clusters, front_end, limit):
    nodes, authority = clusters(limit.memory_mib)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(front_end(nodes[0], authority)) for _ in range(12)]
        message = clients[0].encode(limit.make(limit.size))
        with within_memory(nodes, authority, limit.memory_mib), ThreadPoolExecutor(len(clients)) as pool:
            refusals = list(pool.map(refusal_of, clients, [message] * len(clients)))
    assert None in refusals
    assert [str(each) for each in refusals if each and not each.overloaded and "timed out" not in str(each)] == []


@pytest.mark.long
@pytest.mark.parametrize("limit", LIMITS, **BY_NAME)
def test_a_request_takes_at_most_three_times_what_it_is_charged(cluster, front_end, limit):
    """A new node has no freed memory to reuse. The allowance is for its first memtable and segment, and the allocator's pages."""
    start(cluster, replicated=False, memory_mib=4096)
    (node,) = cluster.nodes
    with front_end(node, None) as client:
        message = client.encode(limit.make(limit.size))
        reset_peak(node)
        before, charged = node.memory_mib(), -node.metric("tholos_cql_statement_memory_bytes_total")
        client.send(message)
        grown = node.memory_mib("VmHWM") - before
    charged += node.metric("tholos_cql_statement_memory_bytes_total") + client.size_of(message)
    print(f"{limit.name}: {grown:.1f} MiB allocated, {charged / MIB:.1f} MiB charged")
    assert grown <= 3 * charged / MIB + 8
