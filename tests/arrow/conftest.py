"""One node for most tests, and the count that tests/run reads."""
import itertools

import pytest
import tholos
from servers import Cluster, keyspace_on

KEYSPACES = itertools.count()


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("node") / "data", "127.0.226", 1, "--shards", "2", "--set", "memory=1GiB") as cluster:
        yield cluster


@pytest.fixture
def db(node):
    with tholos.connect(node.address(), timeout=60) as client:
        yield keyspace_on(client, f"k{next(KEYSPACES)}", 1)


def pytest_unconfigure(config):
    stats = config.pluginmanager.get_plugin("terminalreporter").stats
    print(f"{len(stats.get('passed', []))} passed, {len(stats.get('failed', [])) + len(stats.get('error', []))} failed")
