"""Nodes that disagree about the master key, and a key that has left the key file."""
import re
import shutil
from pathlib import Path

from encryption.keyed_cluster import KeyedCluster, contents, insert, key_ids
from harness import eventually


def test_a_backup_reuses_no_object_whose_key_is_gone():
    """No backup here has `--full`, so the node itself must send the objects of the old key again."""
    with KeyedCluster(1) as small:
        at, with_key = small.at, small.with_key
        small.tool("encryption", "create-key", small.key)
        small.nodes[0].configure(master_key=small.key)
        small.start()
        small.create_keyspace("k", 1)
        small.cql(insert("k.t", "secret", "table"))
        small.tool("backup", "create", *at)
        small.tool("encryption", "rotate-key", small.key)
        old, new = key_ids(small.key)
        small.wait_for_key(new)
        small.tool("encryption", "rewrite")
        small.tool("backup", "create", *at)
        small.tool("backup", "prune", small.backup_ids(*at, *with_key)[0], *at, *with_key)
        small.key.write_text(re.sub(f"{old} .*\n", "", small.key.read_text()))
        small.nodes[0].stop()
        small.start()
        small.tool("backup", "create", *at)
        small.tool("backup", "restore", "k.t", "--as", "k.copy", *at)


def test_the_doctor_finds_a_key_file_that_was_not_handed_on():
    with KeyedCluster(2) as pair:
        pair.tool("encryption", "create-key", pair.key)
        copy = Path(shutil.copy(pair.key, pair.directory / "copy.key"))
        pair.nodes[0].configure(master_key=pair.key)
        pair.nodes[1].configure(master_key=copy)
        pair.start()
        assert not pair.findings_of_keys()
        pair.tool("encryption", "rotate-key", pair.key)
        evidence = pair.reported("master_keys_differ")["evidence"]
        old, new = key_ids(pair.key)
        assert f"{new} on {pair.nodes[0].address}" in evidence and f"{old} on {pair.nodes[1].address}" in evidence, evidence
        shutil.copy(pair.key, copy)
        pair.gone("master_keys_differ")


def test_a_node_without_the_key_joins_only_after_allow_plain_nodes():
    with KeyedCluster(1) as pair:
        pair.tool("encryption", "create-key", pair.key)
        pair.nodes[0].configure(master_key=pair.key)
        pair.start()
        plain = pair.add()
        plain.start()
        assert plain.wait() > 0 and key_ids(pair.key)[0] in plain.log()
        assert plain.address not in pair.tool("status")
        assert not any(b"system_traces" in data for _, data in contents(plain.data / "metadata"))
        schedule = ("backup", "schedule", "--location", pair.location)
        pair.tool(*schedule)
        pair.tool("backup", "create")
        assert "--off" in pair.refused("encryption", "allow-plain-nodes")
        pair.tool("backup", "schedule", "--off")
        pair.tool("encryption", "allow-plain-nodes")
        assert "encrypted backups" in pair.refused(*schedule)
        pair.start()
        assert pair.findings_of_keys() == {("not_encrypted", f"{plain.address}:7000")}


def test_can_stop_foresees_wrong_settings_and_shows_no_secret():
    with KeyedCluster(2) as pair:
        first, second = pair.nodes
        other = pair.directory / "other.key"
        for key in (pair.key, other):
            pair.tool("encryption", "create-key", key)
        pair.start()
        first.configure(master_key=pair.key)
        first.stop()
        pair.start()
        pair.cql("CREATE ROLE web WITH LOGIN = true AND PASSWORD = 'of-web'")
        settings = second.config.read_text()
        for line, named in [("cluster_name: other", "belongs to cluster"), ("rack: r9", "belongs to a node of"),
                            ("authenticator: password", "lock out"), ("audit_log: missing/audit.log", "audit_log"),
                            (f"master_key: {other}", key_ids(pair.key)[0]), ("master_key: SECRET=", "not a key"),
                            ("superuser_password:SECRET\nshards: 1", second.config.name)]:
            second.config.write_text(re.sub(f"(?m)^{line.split(':')[0]}: .*\n", "", settings) + line + "\n")
            said = eventually(lambda: pair.refused("can-stop", second.address), lambda text, named=named: named in text)
            assert "would fail its next start" in said and "SECRET" not in said, said
        second.config.write_text(settings)
        second.stop()
        second.configure(master_key=other)
        second.start()
        second.wait()
        assert key_ids(pair.key)[0] in second.log() and "SECRET" not in second.log()
