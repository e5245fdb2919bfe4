"""The harness itself. Whole runs of pytest check the plugin."""
import subprocess
import sys
from pathlib import Path

import pytest
from harness import BIN, ROOT, Cluster, Network, eventually

STORY = """
import pytest
pytestmark = pytest.mark.story

@pytest.fixture(scope="module")
def steps():
    return []

def test_first(steps):
    steps.append(1)

@pytest.mark.long
def test_slow(steps):
    steps.append(2)

@pytest.mark.parametrize("number", [3, 4])
def test_later(steps, number):
    steps.append(number)
    assert steps == [1, 3, 4][:number - 1]

def test_failing():
    assert False

def test_last():
    assert False
"""


def pytest_on(directory, source, name="", *flags):
    (directory / "some_test.py").write_text(source)
    return subprocess.run([sys.executable, "-m", "pytest", "-c", ROOT / "tests/pytest.ini", "--rootdir", directory, "-q",
                           f"{directory}/some_test.py{name}", *flags], capture_output=True, text=True, check=False).stdout


@pytest.mark.parametrize(("selection", "count"), [
    (["::test_first"], "1 passed, 0 failed"), (["::test_later[4]"], "3 passed, 0 failed"), (["", "-k", "later"], "3 passed, 0 failed"),
    (["", "-m", "long"], "2 passed, 0 failed"), (["", "-m", "not long"], "3 passed, 1 failed")])
def test_a_step_brings_those_before_it_and_a_failure_ends_the_story(tmp_path, selection, count):
    assert pytest_on(tmp_path, STORY, *selection).splitlines()[-1] == count


def test_a_crash_fails_the_test_and_shows_the_log(tmp_path):
    printed = pytest_on(tmp_path, "def test_it(node):\n    node.process.kill()\n    node.process.wait()\n")
    assert "has ended with -9" in printed and "the end of the log of node" in printed and printed.endswith("0 passed, 1 failed\n")


def test_a_network_is_taken_while_one_of_its_nodes_lives():
    with Cluster() as cluster:
        cluster.start(1)
        cluster.network.lock.close()
        with Network() as other:
            assert other.prefix != cluster.network.prefix


def test_the_nodes_of_a_test_in_another_language_end_with_it():
    with subprocess.Popen([sys.executable, "-m", "harness.remote", "2"], cwd=ROOT / "tests", text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as remote:
        def ask(*words):
            print(*words, sep="\t", file=remote.stdin, flush=True)
            return remote.stdout.readline().strip()

        directory = Path(remote.stdout.readline().split("\t")[0])
        ask("start", 0, BIN / "tholosd", "--set", "no_such_setting=1")
        assert ask("wait", 0) == "2"
        pid = ask("start", 1, BIN / "tholosd")
        assert ask("poll", 1) == "running"
    assert remote.returncode == 0 and not directory.exists() and not Path("/proc", pid).exists()


def test_waiting_ends_with_the_last_value():
    with pytest.raises(AssertionError, match="the last value was ZeroDivisionError"):
        eventually(lambda: 1 / 0, seconds=0.05, despite=ZeroDivisionError)
