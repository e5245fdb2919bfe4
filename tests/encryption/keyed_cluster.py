"""Real nodes with a master key, and ways to search their files, for the tests of encryption."""
import contextlib
import hashlib
import os
import re
from pathlib import Path

from doctor.operated_cluster import OperatedCluster
from harness import eventually

UNCOMPRESSED = "compression = {'enabled': false}"


def marker(group, name):
    return f"MARK_{group}_{name}_END"


def insert(table, group, feature):
    return f"INSERT INTO {table} (k, v) VALUES ('{marker(group, feature + '_key')}', '{marker(group, feature + '_value')}')"


def markers_in(data, group):
    """The names of the group's markers that the bytes hold."""
    return {name.decode() for name in re.findall(marker(group, "([a-z_]+)").encode(), data)}


def contents(*directories):
    """All files but the disk reserve, which is large and never written. A running node may remove a file meanwhile."""
    for directory in directories:
        for parent, _, names in os.walk(directory):
            for path in (Path(parent, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    if path.is_file() and path.name != "reserve":
                        yield path, path.read_bytes()


def key_ids(key_file):
    return re.findall(r"^([0-9a-f]{16}) ", key_file.read_text(), re.MULTILINE)


class KeyedCluster(OperatedCluster):
    """It has `size` nodes, and start() starts them. With `pytest -s` it prints each expected error."""

    def __init__(self, size, **settings):
        super().__init__(balance_after=0, memory="512MiB", clock_skew_max="500ms", http_port=0, **settings)
        self.key = self.directory / "master.key"
        self.at, self.with_key = ("--location", self.location), ("--master-key", self.key)
        self.printed = []  # All that the tool has printed.
        for _ in range(size):
            self.add()

    def run(self, *words, **options):
        ran = super().run(*words, **options)
        self.printed.append(ran.stdout + ran.stderr)
        return ran

    def refused(self, *words, **env):
        """The tool must fail with a message, which is returned."""
        ran = self.run(*words, env=env)
        assert ran.returncode > 0 and self.printed[-1], ran
        print(f"  $ tholos {' '.join(map(str, words))}\n{self.printed[-1]}")
        return self.printed[-1]

    def refused_start(self, node, key_file, **env):
        """The stopped node must end at once with this key, and change no file. Returns its output."""
        def state():
            hashes = {(path, hashlib.sha1(data).hexdigest()) for path, data in contents(node.data)}
            return hashes | {(path, path.stat().st_mtime_ns if path.is_file() else None) for path in node.data.rglob("*")}

        usual_key, usual_env, logged, before = node.settings.get("master_key"), node.env, len(node.log()), state()
        node.configure(master_key=key_file)
        node.env = env
        node.start()
        code, said = node.wait(), node.log()[logged:]
        node.configure(master_key=usual_key)
        node.env = usual_env
        print(f"  $ tholosd\n{said}")
        assert code > 0, f"{node} ended with {code}: {said}"
        changed = sorted({str(path.relative_to(node.data)) for path, _ in before ^ state()})
        assert not changed, f"the refused start has changed {changed}: {said}"
        return said

    def create_keyspace(self, name, replicas):
        """It gets a table t with the columns k and v."""
        super().create_keyspace(name, replicas)
        self.cql(f"CREATE TABLE {name}.t (k text PRIMARY KEY, v text) WITH {UNCOMPRESSED}")

    def rows(self, table):
        path = self.directory / "export.csv"
        self.cql(f"COPY {table} TO '{path}'")
        return sorted(path.read_text().splitlines())

    def wait_for_key(self, key_id):
        """Waits until all nodes encrypt new files with this key."""
        def keys():
            return [line.split()[1] for line in self.tool("encryption", "status").splitlines() if line.startswith(self.network.prefix)]
        eventually(keys, lambda found: found == [key_id] * len(self.nodes))

    def findings_of_keys(self):
        findings = eventually(self.findings, lambda findings: not {"not_checked", "node_down"} & {each["check"] for each in findings})
        return {(each["check"], each["subject"]) for each in findings if "key" in each["check"] or "encrypt" in each["check"]}

    def backup_ids(self, *options):
        return re.findall(r"^(\d{8}T\S+)", self.tool("backup", "list", *options), re.MULTILINE)
