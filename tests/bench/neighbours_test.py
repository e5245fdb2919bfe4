"""A light client keeps its latency beside each heavy load, and roles get their shares. tests/bench/neighbours explains the figures."""
import asyncio

import pytest
from bench.neighbour_loads import LOADS, SHARED_LOADS
from bench.neighbour_measures import LOAD_NAMES, LOAD_NAMES_WITHOUT_LOGINS, Cluster, Options, measure_load, measure_shares, prepare

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def runner():
    """gRPC's asynchronous client needs the same event loop throughout."""
    with asyncio.Runner() as runner:
        yield runner


@pytest.fixture(scope="class")
def cluster(request, runner):
    options = request.cls.options
    with Cluster(options) as cluster:
        runner.run(prepare(cluster, LOAD_NAMES_WITHOUT_LOGINS if options.no_logins else LOAD_NAMES))
        yield cluster
        cluster.print_stalls()


class WithLogins:
    @pytest.mark.parametrize("load", SHARED_LOADS)
    def test_roles_get_their_shares(self, cluster, runner, load):
        assert runner.run(measure_shares(cluster, load)) == []

    @pytest.mark.parametrize("load", LOADS)
    def test_the_light_client_stays_fast(self, cluster, runner, load):
        assert runner.run(measure_load(cluster, load)) == []


class TestOneNode(WithLogins):
    options = Options(nodes=1)


class TestThreeNodes(WithLogins):
    options = Options(nodes=3)


class TestGrpc(WithLogins):
    options = Options(grpc=True)


class TestNoLogins:
    options = Options(no_logins=True)

    @pytest.mark.parametrize("load", LOAD_NAMES_WITHOUT_LOGINS)
    def test_the_light_client_stays_fast(self, cluster, runner, load):
        assert runner.run(measure_load(cluster, load)) == []
