"""The fixtures `tholos_node` and `tholos_db`. pytest loads them by itself once the package is installed."""

import uuid
from collections.abc import Iterator

import pytest

from . import Client, connect
from .testing import temporary_node


def node() -> Iterator[str]:
    """The address of a temporary node, which all tests share."""
    with temporary_node() as address:
        yield address


def database(tholos_node: str) -> Iterator[Client]:
    """A client with an empty keyspace of its own."""
    keyspace = f"test_{uuid.uuid4().hex}"
    with connect(tholos_node, timeout=60) as owner:
        owner.execute(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        with connect(tholos_node, keyspace=keyspace) as client:
            yield client
        owner.execute(f"DROP KEYSPACE IF EXISTS {keyspace}")


tholos_node = pytest.fixture(node, scope="session", name="tholos_node")
tholos_db = pytest.fixture(database, name="tholos_db")
