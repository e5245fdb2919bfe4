import pytest
from doctor.operated_cluster import OperatedCluster


@pytest.fixture
def cluster():
    with OperatedCluster(http_port=0) as cluster:
        yield cluster
