"""A node that the tests of a module share. A module may define its own `settings` and `version`."""
import pytest
from cluster.one_node import OneNode


@pytest.fixture(scope="module")
def settings():
    return {}


@pytest.fixture(scope="module")
def version():
    """The version of the native protocol."""
    return 4


@pytest.fixture(scope="module")
def server(settings):
    with OneNode(**settings) as server:
        server.start()
        yield server


@pytest.fixture(scope="module")
def session(server, version):
    """The superuser's session, and a new keyspace t."""
    session = server.login(version)
    session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    yield session
    session.execute("DROP KEYSPACE t")
    session.cluster.shutdown()
