"""One node for most tests."""
import itertools

import pytest
import tholos
from arrow.servers import keyspace_on
from harness import Cluster

KEYSPACES = itertools.count()


@pytest.fixture(scope="session")
def cluster():
    with Cluster(memory="1GiB") as cluster:
        cluster.start(1)
        yield cluster


@pytest.fixture
def db(node):
    with tholos.connect(node.address, timeout=60) as client:
        yield keyspace_on(client, f"k{next(KEYSPACES)}", 1)
