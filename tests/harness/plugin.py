"""The harness under pytest: fixtures, stories, logs after a failure, and the count that tests/run reads."""
import signal

import pytest

from harness import Cluster, Network

COLLECTED = pytest.StashKey[list]()
FAILED_STEP = pytest.StashKey[str]()


@pytest.fixture
def cluster():
    """A cluster without nodes. A module that shares one among its tests defines its own fixture of this name."""
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def node(cluster):
    """The first node of `cluster`, which is started if there is none."""
    return (cluster.nodes or cluster.start(1))[0]


@pytest.fixture
def network():
    """Addresses for servers that are no nodes."""
    with Network() as network:
        yield network


def pytest_configure():
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The fixtures then kill their nodes.


def story_of(item):
    """The module or class that has the mark."""
    return next((node for node, _ in item.iter_markers_with_node("story")), None)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    report = yield
    collector.stash[COLLECTED] = report.result
    return report


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items):
    """Brings back the earlier steps of a selected step. Those of the long suite come back only for one of their own."""
    yield
    selected, items[:] = items[:], []
    for item in selected:
        story = story_of(item)
        for step in story.stash[COLLECTED] if story else ():
            if step is item:
                break
            wanted = item.get_closest_marker("long") or not step.get_closest_marker("long")
            if isinstance(step, pytest.Item) and wanted and step not in items:
                items.append(step)
        items.append(item)


def pytest_runtest_setup(item):
    if (story := story_of(item)) and FAILED_STEP in story.stash:
        pytest.skip(f"it needs {story.stash[FAILED_STEP]}, which has failed")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    yield
    for cluster in Cluster.open:
        cluster.assert_no_crash()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.failed:
        if story := story_of(item):
            story.stash.setdefault(FAILED_STEP, item.name)
        for node in (node for cluster in Cluster.open for node in cluster.nodes):
            report.sections.append((f"the end of the log of {node}", "\n".join(node.log().splitlines()[-12:])))
    return report


def pytest_unconfigure(config):
    if reporter := config.pluginmanager.get_plugin("terminalreporter"):
        passed, failed, errors = (len(reporter.stats.get(outcome, [])) for outcome in ("passed", "failed", "error"))
        print(f"{passed} passed, {failed + errors} failed")
