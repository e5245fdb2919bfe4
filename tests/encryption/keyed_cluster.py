"""Real nodes with a master key, and ways to search their files, for the tests of encryption."""
import contextlib
import functools
import hashlib
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "doctor"))

from nodes import BIN, PATIENCE_SECONDS, ROOT, Cluster, Node, eventually  # noqa: E402
from harness import run_checks  # noqa: E402

__all__ = ["NETWORK", "ROOT", "KeyedCluster", "contents", "eventually", "key_ids", "marker", "markers_in", "run", "stop"]
NETWORK = "127.0.182"
UNCOMPRESSED = "compression = {'enabled': false}"


def marker(group: str, name: str) -> str:
    return f"MARK_{group}_{name}_END"


def markers_in(data: bytes, group: str) -> set[str]:
    """The names of the group's markers that the bytes hold."""
    return {name.decode() for name in re.findall(marker(group, "([a-z_]+)").encode(), data)}


def contents(*directories: Path) -> Iterator[tuple[Path, bytes]]:
    """All files but the disk reserve, which is large and never written. A running node may remove a file meanwhile."""
    for directory in directories:
        for parent, _, names in os.walk(directory):
            for path in (Path(parent, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    if path.is_file() and path.name != "reserve":
                        yield path, path.read_bytes()


def key_ids(key_file: Path) -> list[str]:
    return re.findall(r"^([0-9a-f]{16}) ", key_file.read_text(), re.MULTILINE)


def stop(node: Node) -> None:
    node.process.terminate()
    code = node.process.wait(PATIENCE_SECONDS)
    node.process = None
    assert code == 0, f"{node.address} ended with {code}"


class KeyedCluster(Cluster):
    """It has `size` nodes, and start() starts them. Clusters with different numbers can run at once."""

    def __init__(self, number: int, size: int, **settings: object) -> None:
        super().__init__(number, NETWORK)
        self.key = self.directory / "master.key"
        self.printed: list[str] = []  # All that the tool has printed.
        for _ in range(size):
            self.add(balance_after=0, memory="512MiB", clock_skew_max="500ms", **settings)

    def run(self, *words: object, **env: object) -> subprocess.CompletedProcess[str]:
        ran = super().run(*words, **env)
        self.printed.append(ran.stdout + ran.stderr)
        return ran

    def said(self, *words: object, **env: object) -> str:
        """The tool must succeed. Returns its output and its warnings."""
        self.tool(*words, **env)
        return self.printed[-1]

    def refused(self, *words: object, **env: object) -> str:
        """The tool must fail with a message, which is returned."""
        ran = self.run(*words, **env)
        assert ran.returncode > 0 and self.printed[-1], ran
        if "THOLOS_SHOW_REFUSALS" in os.environ:
            print(f"  $ tholos {' '.join(map(str, words))}\n{self.printed[-1]}")
        return self.printed[-1]

    def set_key(self, node: Node, key_file: Path | None) -> None:
        """Takes effect at the node's next start."""
        others = re.sub(r"master_key: .*\n", "", node.config.read_text())
        node.config.write_text(others + (f"master_key: {key_file}\n" if key_file else ""))

    def refused_start(self, node: Node, key_file: Path | None, **env: str) -> str:
        """The stopped node must end at once with this key, and change no file. Returns its output."""
        def state() -> set[tuple[Path, object]]:
            hashes = {(path, hashlib.sha1(data).hexdigest()) for path, data in contents(node.data)}
            return hashes | {(path, path.stat().st_mtime_ns if path.is_file() else None) for path in node.data.rglob("*")}

        settings, before = node.config.read_text(), state()
        self.set_key(node, key_file)
        try:
            ran = subprocess.run([BIN / "tholosd", "--config", node.config, "--data", node.data, "--listen", node.address], text=True,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **env}, timeout=PATIENCE_SECONDS,
                                 check=False)
        finally:
            node.config.write_text(settings)
        self.printed.append(ran.stdout)
        if "THOLOS_SHOW_REFUSALS" in os.environ:
            print(f"  $ tholosd\n{ran.stdout}")
        assert ran.returncode > 0, ran
        changed = sorted({str(path.relative_to(node.data)) for path, _ in before ^ state()})
        assert not changed, f"the refused start has changed {changed}: {ran.stdout}"
        return ran.stdout

    def create_keyspace(self, name: str, factor: int) -> None:
        """It gets a table t with the columns k and v."""
        self.cql(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}};"
                 f"CREATE TABLE {name}.t (k text PRIMARY KEY, v text) WITH {UNCOMPRESSED}")

    def rows(self, table: str) -> list[str]:
        path = self.directory / "export.csv"
        self.cql(f"COPY {table} TO '{path}'")
        return sorted(path.read_text().splitlines())

    def wait_for_key(self, key_id: str) -> None:
        """Waits until all nodes encrypt new files with this key."""
        eventually(lambda: self.tool("encryption", "status"),
                   lambda text: [line.split()[1] for line in text.splitlines() if line.startswith(NETWORK)] == [key_id] * len(self.nodes))

    def logs(self) -> dict[str, str]:
        return {node.address: (node.directory / "log").read_text(errors="replace") for node in self.nodes
                if (node.directory / "log").exists()}


def run(checks: list[Callable[[], None]], cleanup: contextlib.AbstractContextManager[Any], logs: Callable[[], dict[str, str]]) -> None:
    """Runs all checks, leaves `cleanup`, and ends the program."""
    def with_logs(check: Callable[[], None]) -> Callable[[], None]:
        @functools.wraps(check)
        def checked() -> None:
            try:
                check()
            except Exception as error:
                ends = [f"{name}: {line}" for name, log in logs().items() for line in log.splitlines()[-4:]]
                raise AssertionError("the logs end with\n" + "\n".join(ends)) from error
        return checked
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with cleanup:
        run_checks([with_logs(check) for check in checks])
