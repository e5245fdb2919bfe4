"""Encryption at rest and `tholos purge`, on three real nodes that begin without a key.

Markers go into keys and values, through each feature that stores data. Those of the group `plain` are written before the nodes have a
key, and show that a search finds them in each kind of file. Those of the group `secret` are written afterwards.
"""
import contextlib
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from encryption import decrypt
from encryption.keyed_cluster import UNCOMPRESSED, KeyedCluster, contents, insert, key_ids, marker, markers_in
from harness import eventually

pytestmark = pytest.mark.story
FEATURES = {f"{feature}_{part}" for feature in ("table", "lwt", "batch", "hint", "shipped") for part in ("key", "value")}
KINDS_OF_FILES = ("/tables/k.t-", "__by_v-", "/indexes/", "/changes/", "/snapshots/", "/commitlog/", "/hints/")
TABLES = ("k.t", "k.by_v", "k.other", "single.t")


def found(group, *directories, reveal=lambda _, stored: stored):
    """The names of the group's markers, by the files that hold some."""
    return {path: held for path, stored in contents(*directories) if (held := markers_in(reveal(path, stored), group))}


def names(files):
    return set().union(*files.values())


def assert_in_each_kind_of_file(files):
    assert names(files) >= FEATURES, names(files)
    missing = [kind for kind in (*KINDS_OF_FILES, "backups/data/", "backups/log/") if not any(kind in str(path) for path in files)]
    assert not missing, f"no marker is in {missing}"


class MarkedCluster(KeyedCluster):
    def __init__(self):
        super().__init__(3, shards=1)
        self.first, _, self.last = self.nodes
        self.first.configure(shards=2)
        self.data = [node.data for node in self.nodes]
        self.wrong_key, self.plain_location = self.directory / "wrong.key", self.directory / "plain-backups"

    def create_tables(self, keyspace):
        self.create_keyspace(keyspace, 3)
        self.cql(f"""USE {keyspace}; ALTER TABLE t WITH cdc = true; CREATE INDEX ON t (v);
            CREATE TABLE other (k text PRIMARY KEY, v text) WITH {UNCOMPRESSED};
            CREATE MATERIALIZED VIEW by_v AS SELECT * FROM t WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k)
            WITH {UNCOMPRESSED}""")

    def write_markers(self, keyspace, group):
        """Leaves the last node down, so that the others have hints."""
        table = f"{keyspace}.t"
        self.cql(f"{insert(table, group, 'table')}; {insert(table, group, 'lwt')} IF NOT EXISTS;"
                 f"BEGIN BATCH {insert(table, group, 'batch')}; {insert(f'{keyspace}.other', group, 'batch')}; APPLY BATCH")
        self.last.stop()
        self.cql(insert(table, group, "hint"))
        eventually(lambda: found(group, self.first.data / "hints", reveal=self.revealed))

    def back_up_and_ship(self, group, location, *options):
        self.start()
        self.cql(insert("single.t", group, "single"))
        for node in self.nodes:
            self.tool("flush", on=node)
        self.tool("snapshot", "k", group, "--cluster")
        self.tool("backup", "schedule", "--location", location, "--ship-logs", "1s")
        eventually(lambda: "Can be restored" in self.tool("backup", "list", *options))
        self.cql(insert("k.t", group, "shipped"))
        eventually(lambda: "shipped_value" in names(found(group, location / "log", reveal=self.revealed)))

    def revealed(self, path, stored):
        keys = decrypt.read_keys(self.key)
        if path.name.endswith("-enc"):
            return decrypt.decrypt_object(keys, str(path.relative_to(self.location)), stored)
        return decrypt.decrypt_file(keys, stored)

    def key_of_each_file(self):
        """The ids in the headers of the nodes' files."""
        return {stored[16:24][::-1].hex() for _, stored in contents(*self.data) if stored.startswith(decrypt.FILE_MAGIC)}

    def plain_bytes(self):
        lines = [re.split(r"  +", line.strip()) for line in self.tool("encryption", "status").splitlines()]
        return [line[lines[0].index("Plain")] for line in lines[1:4]]

    def an_sstable(self):
        """It is a copy, which no compaction removes."""
        snapshots = found("secret", *self.first.data.glob("tables/k.t-*/snapshots/secret"), reveal=self.revealed)
        path = next(path for path, held in snapshots.items() if path.suffix == ".sst" and "table_value" in held)
        return Path(shutil.copy(path, self.directory))


@pytest.fixture(scope="module")
def cluster():
    with MarkedCluster() as cluster:
        yield cluster


def test_create_key_makes_a_private_file_and_overwrites_none(cluster):
    cluster.plain_location.mkdir()
    for path in (cluster.key, cluster.wrong_key):
        said = cluster.tool("encryption", "create-key", path, warnings=True)
        assert path.stat().st_mode & 0o777 == 0o600 and path.read_text().split()[-1] not in said, said
    before = cluster.key.read_text()
    assert str(cluster.key) in cluster.refused("encryption", "create-key", cluster.key)
    assert cluster.key.read_text() == before and key_ids(cluster.key) != key_ids(cluster.wrong_key)


def test_a_key_that_all_can_read_is_refused(cluster):
    public = Path(shutil.copy(cluster.key, cluster.directory / "public.key"))
    public.chmod(0o644)
    assert str(public) in cluster.refused_start(cluster.first, public)
    assert str(public) in cluster.refused("backup", "list", *cluster.at, "--master-key", public)


def test_without_a_key_each_kind_of_file_has_markers(cluster):
    cluster.start()
    cluster.create_tables("k")
    cluster.create_keyspace("single", 1)
    cluster.write_markers("k", "plain")
    hints = found("plain", cluster.first.data / "hints")
    cluster.back_up_and_ship("plain", cluster.plain_location)
    cluster.tool("backup", "schedule", "--off")
    assert_in_each_kind_of_file(hints | found("plain", *cluster.data, cluster.plain_location))
    cluster.refused("encryption", "rewrite")


def test_purge_fails_with_a_node_down_and_then_leaves_deleted_values_only_where_it_reports(cluster):
    def values(*directories):
        """Tombstones keep the keys, as the report warns."""
        return {path for path, held in found("deleted", *directories).items() if any(name.endswith("value") for name in held)}

    cluster.start()
    cluster.create_tables("erase")
    cluster.cql(f"{insert('erase.t', 'kept', 'table')}; INSERT INTO erase.t (k, v) VALUES ('row', '{marker('deleted', 'old_value')}')")
    location = cluster.directory / "erase-backups"
    location.mkdir()
    cluster.tool("backup", "schedule", "--location", location, "--ship-logs", "1s")
    eventually(lambda: "Can be restored" in cluster.tool("backup", "list"))
    cluster.write_markers("erase", "deleted")
    eventually(lambda: "table_value" in names(found("deleted", location / "log")))
    cluster.tool("flush", "erase")
    cluster.tool("snapshot", "erase", "before_the_delete")
    keys = ", ".join(f"'{marker('deleted', name)}'" for name in FEATURES if name.endswith("key"))
    cluster.cql(f"DELETE FROM erase.t WHERE k IN ({keys}); DELETE FROM erase.other WHERE k IN ({keys});"
                "UPDATE erase.t SET v = 'new' WHERE k = 'row'")
    said = cluster.refused("purge", "erase")
    assert cluster.last.address in said and "are gone" not in said, said
    cluster.start()
    assert {"table_value", "lwt_value", "batch_value", "old_value"} <= names(found("deleted", cluster.last.data, cluster.first.data))
    assert any("__by_v-" in str(path) and "snapshots" not in path.parts for path in values(*cluster.data))
    report = cluster.tool("purge", "erase")
    assert "are gone from the live files of 3 nodes" in report and "Tombstones of erase.t" in report, report
    # A node's directory also has its log.
    left = values(*(node.directory for node in cluster.nodes), location)
    cluster.tool("backup", "schedule", "--off")
    kept = {"/snapshots/before_the_delete/": "snapshot before_the_delete of erase.t", f"{location}/data/": f"commit logs in {location}",
            f"{location}/log/": f"commit logs in {location}"}
    assert all(any(directory in str(path) for path in left) for directory in kept), left
    named = [directory for directory, words in {**kept, "/backup/spool/": "backup/spool/"}.items() if words in report]
    assert not (hidden := [path for path in left if not any(directory in str(path) for directory in named)]), f"{hidden}\n{report}"
    assert "table_value" in names(found("kept", cluster.last.data)) and len(cluster.rows("erase.t")) == len(cluster.rows("erase.by_v")) == 2


def test_a_report_outlasts_a_restart_and_an_unknown_name_is_refused(cluster):
    (report,) = re.findall(r"^Values of erase .*\n.*\n(?:  - .*\n)+", "".join(cluster.printed), re.MULTILINE)
    cluster.first.stop()
    cluster.start()
    for node in (cluster.first, cluster.last):
        assert report in cluster.tool("purges", "erase", on=node), cluster.printed[-1]
    assert "Values of" not in cluster.tool("purges", "single")
    for words in (("erase.typo",), ("erase.typo", "--dropped"), ("typo", "--dropped")):
        assert "typo" in cluster.refused("purge", *words)


def test_a_restart_turns_encryption_on_and_status_shows_plain_bytes(cluster):
    for number, node in enumerate(cluster.nodes, 1):
        node.configure(master_key=cluster.key)
        node.stop()
        cluster.start()
        assert cluster.findings_of_keys() == {("not_encrypted", f"{other.address}:7000") for other in cluster.nodes[number:]}
    cluster.wait_for_key(key_ids(cluster.key)[0])
    assert "0 B" not in cluster.plain_bytes() and found("plain", *cluster.data)


def test_rewrite_leaves_no_plain_bytes(cluster):
    before = [cluster.rows(table) for table in TABLES]
    json.loads(cluster.tool("encryption", "rewrite", "--json", on=cluster.first.socket))
    assert cluster.plain_bytes() == ["0 B"] * 3, cluster.printed[-1]
    assert not (left := found("plain", *cluster.data) | found("deleted", *cluster.data)), left
    assert key_ids(cluster.key)[0] in json.dumps(json.loads(cluster.tool("encryption", "status", "--json")))
    assert [cluster.rows(table) for table in TABLES] == before


def test_with_a_key_no_file_and_no_object_has_a_marker(cluster):
    cluster.write_markers("k", "secret")
    assert cluster.last.address in cluster.refused("encryption", "rewrite")
    hints = found("secret", cluster.first.data / "hints", reveal=cluster.revealed)
    assert not (left := found("secret", *cluster.data)), left
    cluster.back_up_and_ship("secret", cluster.location, *cluster.with_key)
    assert not (left := found("secret", *cluster.data, cluster.location) | found("plain", *cluster.data, cluster.location)), left
    assert_in_each_kind_of_file(hints | found("secret", *cluster.data, cluster.location, reveal=cluster.revealed))


def test_the_script_decrypts_a_stream_sectors_and_an_object(cluster):
    def script(*words):
        return markers_in(subprocess.check_output([sys.executable, decrypt.__file__, cluster.key, *map(str, words)]), "secret")

    sstable = cluster.an_sstable()
    assert sstable.read_bytes()[12] == decrypt.STREAM and "table_value" in script(sstable)
    cluster.cql(insert("k.t", "secret", "logged"))
    segments = found("secret", cluster.first.data / "commitlog", reveal=cluster.revealed)
    segment = next(path for path, held in segments.items() if "logged_value" in held)
    assert segment.read_bytes()[12] == decrypt.SECTORS and "logged_value" in script(segment)
    path, held = found("secret", cluster.location / "data", reveal=cluster.revealed).popitem()
    assert script(cluster.location, path.relative_to(cluster.location)) == held


def test_a_node_with_no_key_or_a_wrong_one_does_not_start(cluster):
    # After a kill, a start would have the most to change.
    cluster.last.kill()
    try:
        for key_file in (None, cluster.wrong_key):
            assert key_ids(cluster.key)[0] in cluster.refused_start(cluster.last, key_file)
        assert "absent.key" in cluster.refused_start(cluster.last, cluster.directory / "absent.key")
        # The old files of a forked node lack the list of keys.
        (cluster.last.data / "encryption").unlink()
        assert key_ids(cluster.key)[0] in cluster.refused_start(cluster.last, None)
    finally:
        cluster.start()


def test_sstable_dump_needs_the_key(cluster):
    sstable = cluster.an_sstable()
    for options in ((), ("--master-key", cluster.wrong_key)):
        assert key_ids(cluster.key)[0] in cluster.refused("sstable", "dump", sstable, *options)
    dump = cluster.tool("sstable", "dump", sstable, *cluster.with_key)
    assert marker("secret", "table_value").encode().hex() in dump, dump
    assert dump == cluster.tool("sstable", "dump", sstable, env={"THOLOS_MASTER_KEY": cluster.key})


def test_list_verify_and_prune_need_the_key(cluster):
    cluster.tool("backup", "create")
    copy = ("--location", cluster.directory / "copy")
    shutil.copytree(cluster.location, copy[1], ignore=shutil.ignore_patterns("log"))
    ids, before = cluster.backup_ids(*copy, *cluster.with_key), dict(contents(copy[1]))
    for words in (("list",), ("verify",), ("prune", ids[0]), ("prune", "--keep", "1s")):
        assert "key" in cluster.refused("backup", *words, *copy)
    for command in ("list", "verify"):
        assert key_ids(cluster.key)[0] in cluster.refused("backup", command, *copy, "--master-key", cluster.wrong_key)
    said = cluster.tool("backup", "prune", "--keep", "1s", *copy, "--master-key", cluster.wrong_key, warnings=True)
    assert key_ids(cluster.key)[0] in said, said
    assert dict(contents(copy[1])) == before
    cluster.tool("backup", "prune", ids[0], *copy, *cluster.with_key)
    assert cluster.backup_ids(*copy, *cluster.with_key) == ids[1:]
    said = cluster.tool("backup", "verify", *ids[1:], *copy, env={"THOLOS_MASTER_KEY": cluster.key}, warnings=True)
    assert "All checksums are right" in said and key_ids(cluster.key)[0] in said, said


def test_a_plain_backup_needs_allow_unencrypted(cluster):
    for words in (("verify", *cluster.with_key), ("restore", "single.t", "--as", "single.old")):
        assert "--allow-unencrypted" in cluster.refused("backup", *words, "--location", cluster.plain_location)
        cluster.tool("backup", *words, "--location", cluster.plain_location, "--allow-unencrypted")
    assert markers_in("".join(cluster.rows("single.old")).encode(), "plain") == {"single_key", "single_value"}
    cluster.cql("DROP TABLE single.old")


@contextlib.contextmanager
def replaced(path, data):
    original = path.read_bytes()
    path.write_bytes(data)
    try:
        yield
    finally:
        path.write_bytes(original)


def test_a_changed_cut_or_swapped_object_is_refused_by_name(cluster):
    # The table has one replica, so a restore cannot do without an object. This one has several chunks.
    cluster.cql(f"INSERT INTO single.t (k, v) VALUES ('large', '{marker('secret', 'large')}{'x' * 100_000}')")
    # Other backups, such as a scheduled one, can have their own objects for the same file. Here the first of these two has.
    for _ in range(2):
        (newest,) = re.findall(r"Backup (\S+) is complete", cluster.tool("backup", "create", "single", "--full", warnings=True))
    before, objects = cluster.rows("single.t"), found("secret", cluster.location / "data", reveal=cluster.revealed)
    manifest = cluster.location / f"backups/{newest}-enc"
    listed = cluster.revealed(manifest, manifest.read_bytes())
    (sstable,) = (path for path, held in objects.items() if "large" in held and path.parent.name.encode() in listed)
    stored, chunk = sstable.read_bytes(), decrypt.CHUNK_BYTES
    damages = [(sstable, stored[:-100] + bytes([stored[-100] ^ 1]) + stored[-99:]),
               (sstable, stored[:chunk]),
               (sstable, next(path for path in objects if path != sstable).read_bytes()),
               (manifest, manifest.read_bytes()[:-1]),
               (manifest, min(manifest.parent.glob("*-enc")).read_bytes())]
    for path, damaged in damages:
        name = str(path.relative_to(cluster.location)).removesuffix("-enc")
        with replaced(path, damaged):
            assert name in cluster.refused("backup", "verify", newest, *cluster.at, *cluster.with_key), cluster.printed[-1]
            assert name in cluster.refused("backup", "restore", "single.t", "--backup", newest, "--replace"), cluster.printed[-1]
    assert cluster.rows("single.t") == before
    cluster.tool("backup", "verify", *cluster.at, *cluster.with_key)


def test_a_new_cluster_restores_with_only_the_key(cluster):
    cluster.cql(insert("k.t", "secret", "last"))
    cluster.tool("backup", "create")
    with KeyedCluster(1, master_key=cluster.key) as new:
        new.start()
        new.tool("backup", "restore", "--all", *cluster.at, "--at", "latest")
        for table in TABLES:
            eventually(lambda table=table: new.rows(table) == cluster.rows(table))
        assert marker("secret", "lwt_key") in new.cql(f"SELECT k FROM k.t WHERE v = '{marker('secret', 'lwt_value')}'")
        assert not (left := found("secret", new.nodes[0].data)), left


def test_a_rotation_needs_no_restart_and_frees_the_old_key(cluster):
    (old,), before = key_ids(cluster.key), [cluster.rows(table) for table in TABLES]
    cluster.tool("encryption", "rotate-key", cluster.key)
    (new,) = set(key_ids(cluster.key)) - {old}
    assert old in key_ids(cluster.key) and cluster.key.stat().st_mode & 0o777 == 0o600
    cluster.wait_for_key(new)
    assert old in cluster.tool("encryption", "status")
    cluster.tool("encryption", "rewrite")
    assert old not in cluster.tool("encryption", "status") and cluster.key_of_each_file() == {new}
    # The last day of shipped logs stays whatever is pruned, so the location still needs the old key.
    cluster.tool("backup", "create", "--full")
    assert old in cluster.tool("backup", "verify", *cluster.at, *cluster.with_key, warnings=True)
    cluster.tool("backup", "schedule", "--off")
    newest = cluster.backup_ids(*cluster.at, *cluster.with_key)[-1]
    cluster.key.write_text(re.sub(f"{old} .*\n", "", cluster.key.read_text()))
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    assert [cluster.rows(table) for table in TABLES] == before
    assert old in cluster.refused("backup", "verify", *cluster.at, *cluster.with_key)
    cluster.tool("backup", "verify", newest, *cluster.at, *cluster.with_key)


def test_a_backup_without_its_key_blocks_no_other(cluster):
    """After the rotation, only the newest backup has its key."""
    def stored():
        return sorted(path.name.removesuffix("-enc") for path in (cluster.location / "backups").glob("*-enc"))

    *old, new = stored()
    listed = cluster.refused("backup", "list", *cluster.at, *cluster.with_key)
    assert old and all(each in listed for each in (*old, new)), listed
    cluster.tool("backup", "schedule", *cluster.at)
    finding = cluster.reported("backup_key_missing")
    assert finding["subject"] in listed and old[-1] in finding["evidence"], finding
    newest = eventually(lambda: stored()[-1], lambda last: last != new)
    cluster.tool("backup", "schedule", "--off")
    cluster.tool("backup", "restore", "k.t", "--as", "k.newer", *cluster.at)
    assert cluster.rows("k.newer") == cluster.rows("k.t")
    said = cluster.refused("backup", "verify", *cluster.at, *cluster.with_key)
    assert all(each in said for each in old) and new not in said, said
    cluster.tool("backup", "prune", new, *cluster.at, *cluster.with_key)
    cluster.tool("backup", "prune", "--keep", "1s", *cluster.at, *cluster.with_key)
    assert stored() == [*old, newest]
    cluster.tool("backup", "prune", *old, *cluster.at, *cluster.with_key)
    assert cluster.backup_ids(*cluster.at, *cluster.with_key) == [newest]
    cluster.tool("backup", "verify", newest, *cluster.at, *cluster.with_key)


def test_a_node_whose_key_file_is_gone_may_not_stop_and_saves_its_keys(cluster):
    keys, before = decrypt.read_keys(cluster.key), [cluster.rows(table) for table in TABLES]
    can_stop = ("can-stop", "--ignore", "single")
    cluster.tool(*can_stop, "--wait", "--timeout", 120)
    cluster.key.unlink()
    assert str(cluster.key) in cluster.refused(*can_stop)
    assert str(cluster.key) in cluster.reported("next_start_fails", "critical", cluster.first.address)["evidence"]
    assert "socket" in cluster.refused("encryption", "save-keys", cluster.key) and not cluster.key.exists()
    cluster.tool("encryption", "save-keys", cluster.key, on=cluster.first.socket)
    assert decrypt.read_keys(cluster.key) == keys and cluster.key.stat().st_mode & 0o777 == 0o600
    cluster.key.write_text(cluster.key.read_text()[:-12])
    cluster.tool("encryption", "save-keys", cluster.key, on=cluster.first.socket)
    assert decrypt.read_keys(cluster.key) == keys
    cluster.gone("next_start_fails")
    cluster.tool(*can_stop)
    cluster.first.stop()
    cluster.start()
    assert [cluster.rows(table) for table in TABLES] == before
