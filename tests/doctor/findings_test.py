"""Each check causes a condition, sees the doctor report it, runs the printed commands, and sees the finding gone.

The application's requests run before and after the commands. `uncomment` marks where a check runs a harmful command on purpose.
The long tests need libfaketime and `unshare -rnm`.
"""
import functools
import os
import random
import re
import resource
import shutil
import ssl
import subprocess
import sys

import pytest
from doctor.application import Harm, error_of, statement
from doctor.operated_cluster import read_bundle
from harness import BIN, PASSWORD, PASSWORDS, ROOT, eventually

OTHER_NAMES = ("db.example.com", "192.0.2.254")


def in_namespaces(test):
    """Runs the test in another pytest, which is root of a network and of mounts of its own."""
    @functools.wraps(test)
    def run(cluster):
        if "THOLOS_UNSHARED" in os.environ:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            test(cluster)
        else:
            subprocess.run(["unshare", "-rnm", sys.executable, "-m", "pytest", "-c", ROOT / "tests/pytest.ini", "-q",
                            f"{__file__}::{test.__name__}"], env=os.environ | {"THOLOS_UNSHARED": "1"}, check=True)
    return run


def test_the_quickstart_gets_no_warning(cluster):
    for node in [cluster.add(shards=0) for _ in range(3)]:
        node.configure(seeds=cluster.addresses)
    cluster.start()
    cluster.tool("cql", "-f", ROOT / "deploy/debian-packages.cql")
    cluster.cql("INSERT INTO debian.packages (section, name, version) VALUES ('a', 'b', 'c'); SELECT count(*) FROM debian.packages")
    alarms = {finding["check"] for finding in cluster.findings("--request-timeout", 60) if finding["severity"] != "notice"}
    assert alarms <= {"disk_space"}, alarms  # The machine's disk may really be full.
    assert alarms or "The cluster is healthy" in cluster.tool("doctor")


@pytest.mark.long
def test_node_down_and_metadata_majority(cluster):
    _, second, third = cluster.start(3)
    cluster.create_table(3)
    third.kill()
    cluster.fix(cluster.reported("node_down", "critical", third.address))
    second.kill()
    third.kill()
    cluster.fix(cluster.reported("metadata_majority", "critical"))


def test_not_checked_without_a_node(cluster):
    cluster.add()
    assert [(f["check"], f["severity"]) for f in cluster.findings("--request-timeout", 1)] == [("not_checked", "critical")]
    assert cluster.run("doctor", "--no-such-option").returncode == 2


@pytest.mark.long
def test_not_checked_for_a_silent_node(cluster):
    _, silent = cluster.start(2)
    silent.pause()
    (finding,) = [f for f in cluster.findings("--request-timeout", 8) if silent.address in f["subject"]]
    assert finding["check"] in ("not_checked", "node_down") and finding["severity"] != "notice", finding
    ran = cluster.run("statements")
    assert ran.returncode != 0 and silent.address in ran.stderr, ran
    silent.resume()
    cluster.gone(finding["check"])


@pytest.mark.long
def test_not_checked_without_statistics(cluster):
    cluster.start(1, statement_statistics=False)
    cluster.create_table()
    assert cluster.run("statements").returncode != 0
    cluster.fix(cluster.reported("not_checked", "notice"), uncomment=True)


@pytest.mark.long
def test_mixed_versions(cluster):
    release = re.search(rb"\d+\.\d+\.\d+\S*", subprocess.check_output([BIN / "tholosd", "--version"]))[0]
    cluster.add()
    old = cluster.add()
    old.program = cluster.directory / "old-tholosd"
    old.program.write_bytes((BIN / "tholosd").read_bytes().replace(release, re.sub(rb"\d", b"0", release, count=3)))
    old.program.chmod(0o755)
    cluster.start()
    cluster.create_table(2)
    cluster.fix(cluster.reported("mixed_versions", subject=old.address), uncomment=True)


@pytest.mark.long
def test_clock_skew(cluster):
    *_, wrong = [cluster.add() for _ in range(3)]
    wrong.fake_clock(0)
    cluster.start()
    cluster.create_table(3)
    wrong.fake_clock(4)
    assert "ahead" in cluster.reported("clock_skew", subject=wrong.address)["evidence"]
    wrong.fake_clock(20)
    cluster.fix(cluster.reported("clock_skew", "critical", wrong.address))


@pytest.mark.long
def test_ring_change_waits(cluster):
    *_, dead = cluster.start(4, http_port=9180)
    cluster.create_table(2)
    cluster.load("k, v", (f"{i},v" for i in range(100)))
    dead.kill()
    cluster.reported("node_down", "critical")
    cluster.cql("ALTER KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    finding = eventually(lambda: cluster.reported("ring_change_waits"), lambda finding: finding["commands"] != ["tholos tasks"])
    eventually(lambda: cluster.nodes[0].metric("tholos_ring_waiting_nodes") > 0)
    cluster.fix(finding, uncomment=True)


def test_a_join_at_its_rate_limit_is_only_a_notice(cluster):
    first, second = cluster.start(2, stream_rate="200KiB", http_port=9180)
    cluster.create_table(2)
    assert "(0 rows" in cluster.tool("cql", "-e", "SELECT * FROM system_views.jobs WHERE name = 'ring.streaming' AND failures > 0 "
                                     "ALLOW FILTERING", warnings=True)
    cluster.load("k, v", (f"{i},{random.Random(i).randbytes(500).hex()}" for i in range(20_000)))
    joining = cluster.add(stream_rate="200KiB", http_port=9180)
    joining.start()
    eventually(lambda: joining.http("/metrics")[1], lambda text: re.search(r"^tholos_ring_received_bytes_total \d{7}", text, re.MULTILINE))
    for _ in range(20):
        checks = {finding["check"] for finding in cluster.findings()}
        assert "ring_change" in checks and "ring_change_waits" not in checks, checks
    assert first.metric("tholos_ring_waiting_nodes") == second.metric("tholos_ring_waiting_nodes") == 0


@pytest.mark.long
def test_replication(cluster):
    cluster.start(1)
    cluster.create_table(1)
    cluster.apply(cluster.reported("replication", "notice")["commands"])
    cluster.apply(cluster.reported("replication")["commands"])
    assert len(cluster.nodes) == 3
    cluster.fix(cluster.reported("replication"), uncomment=True)


@pytest.mark.long
def test_replication_with_too_few_nodes(cluster):
    cluster.start(1)
    cluster.create_table(3)
    cluster.apply(cluster.reported("replication", "critical")["commands"])
    cluster.fix(cluster.reported("replication"))


@pytest.mark.long
def test_rack_replication(cluster):
    for rack in "aab":
        cluster.add(rack=rack)
    cluster.start()
    cluster.create_table(3)
    cluster.apply(cluster.reported("rack_replication")["commands"])
    cluster.fix(cluster.reported("rack_replication"), uncomment=True)


@pytest.mark.long
def test_repair_overdue(cluster):
    cluster.start(2, repair_interval="10s")
    cluster.tool("repair", "pause")
    cluster.create_table(2)
    cluster.fix(cluster.reported("repair_overdue"))


def flush_rows(cluster, node):
    """Returns the largest file of the table."""
    cluster.load("k, v", (f"{i},{os.urandom(500).hex()}" for i in range(1000)))
    cluster.tool("flush", "k.t", on=node)
    return max(node.data.rglob("*.sst"), key=lambda path: path.stat().st_size)


def damage(cluster, node, sstable):
    with open(sstable, "r+b") as file:
        file.seek(sstable.stat().st_size // 2)
        file.write(bytes(64))
    cluster.run("repair", "scrub", "k.t", on=node)


@pytest.mark.long
def test_node_restoring(cluster):
    *_, node = cluster.start(3)
    cluster.create_table(3)
    damage(cluster, node, flush_rows(cluster, node))
    cluster.fix(cluster.reported("node_restoring", subject=node.address))


@pytest.mark.long
def test_rows_lost(cluster):
    (node,) = cluster.start(1)
    cluster.create_table()
    sstable = flush_rows(cluster, node)
    cluster.fix(cluster.reported("no_backup", "notice"))
    damage(cluster, node, sstable)
    cluster.fix(cluster.reported("rows_lost", "critical", "k.t"), uncomment=True)
    assert cluster.session().execute("SELECT count(*) FROM k.t").one()[0] == 1000


@pytest.mark.long
def test_unreadable_sstable(cluster):
    (node,) = cluster.start(1)
    cluster.create_table()
    sstable = flush_rows(cluster, node)
    intact = sstable.read_bytes()
    damage(cluster, node, sstable)

    def after_a_failed_read():
        assert cluster.run("cql", "-e", "SELECT count(v) FROM k.t").returncode != 0
        return [finding for finding in cluster.findings() if finding["check"] == "unreadable_sstable"]
    (finding,) = eventually(after_a_failed_read)
    with open(sstable, "r+b") as file:  # The disk's fault passes.
        file.write(intact)
    cluster.fix(finding)


@pytest.mark.long
def test_commitlog_failed(cluster):
    (node,) = cluster.start(1)
    cluster.create_table()
    insert = "INSERT INTO k.t (k) VALUES ('a')"
    cluster.cql(insert)
    # The node ignores SIGXFSZ like its parent, so its writes fail with EFBIG.
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (0, 0))
    assert cluster.run("cql", "-e", insert).returncode != 0
    assert "has failed" in cluster.reported("disk_sick", "critical", node.address)["evidence"]
    cluster.fix(cluster.reported("commitlog_failed", "critical"), uncomment=True)
    cluster.gone("disk_sick")
    cluster.cql(insert)


@pytest.mark.long
def test_disk_unconfirmed(cluster):
    nodes = cluster.start(3, shards=1, memory="256MiB")
    cluster.create_table(3)
    insert = "INSERT INTO k.t (k) VALUES ('{}') IF NOT EXISTS"
    cluster.cql(insert.format("before"))
    cluster.gone("disk_unconfirmed")
    for node in nodes:
        node.kill()
    for node in nodes[:2]:
        node.start()
    eventually(lambda: cluster.run("cql", "-e", "SELECT * FROM k.t"), lambda ran: ran.returncode == 0)
    ran = cluster.run("cql", "-e", insert.format("refused"))
    assert ran.returncode != 0 and "tholos repair confirm-disks" in ran.stderr, ran
    commands = cluster.reported("disk_unconfirmed", "critical")["commands"]
    assert "repair confirm-disks" in commands[0], commands
    cluster.apply(commands, uncomment=True)
    assert "true" in cluster.cql(insert.format("after")).lower()
    assert "false" in cluster.cql(insert.format("before")).lower()
    # Cluster.gone would wait for the third node.
    eventually(cluster.findings, lambda findings: not {"disk_unconfirmed", "not_checked"} & {f["check"] for f in findings})


def test_no_backup(cluster):
    cluster.start(1)
    cluster.gone("no_backup")
    cluster.create_table()
    cluster.fix(cluster.reported("no_backup", "notice"))


@pytest.mark.long
def test_old_backup(cluster):
    node = cluster.add()
    node.fake_clock(-3 * 86400)
    cluster.start()
    cluster.create_table()
    cluster.tool("backup", "create", "--location", cluster.location)
    cluster.gone("old_backup")
    node.kill()
    node.env = {}
    cluster.start()
    cluster.fix(cluster.reported("old_backup"))


@pytest.mark.long
def test_backup_window(cluster):
    cluster.start(1)
    cluster.create_table()
    cluster.tool("backup", "schedule", "--location", cluster.location, "--ship-logs", "1s")
    cluster.gone("no_backup")
    cluster.gone("backup_window")
    unmounted = cluster.location.rename(cluster.directory / "unmounted")
    cluster.cql("INSERT INTO k.t (k) VALUES ('a')")
    finding = cluster.reported("backup_window")
    unmounted.rename(cluster.location)
    cluster.fix(finding)


@pytest.mark.long
@in_namespaces
def test_disk_space(cluster):
    node = cluster.add(shards=1, auto_snapshot_ttl=0)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400m", "tmpfs", node.data], check=True)
    cluster.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
    cluster.start()
    cluster.create_table()
    cluster.load("k, v", (f"{i},{os.urandom(10_000).hex()}" for i in range(1500)))
    cluster.tool("snapshot", "k.t", "forgotten")
    cluster.cql("TRUNCATE k.t")
    cluster.gone("disk_space")
    with open(node.data / "ballast", "wb") as ballast:
        size = shutil.disk_usage(node.data).free
        os.posix_fallocate(ballast.fileno(), 0, size - (2 << 20))
        cluster.reported("disk_space", "critical")
        ballast.truncate(size - (18 << 20))
    cluster.fix(cluster.reported("disk_space"), uncomment=True)


def issue_certificate(cluster, days):
    if not cluster.authority.exists():
        cluster.tool("certificates", "authority", cluster.authority)
    directory = cluster.nodes[0].directory / "certificates"
    cluster.tool("certificates", "node", cluster.authority, cluster.addresses[0], *OTHER_NAMES, "--days", days, "--out", directory)
    cluster.env["THOLOS_CA"] = cluster.authority / "ca.crt"
    return directory


def test_certificate_expiry(cluster):
    node = cluster.add()
    node.configure(certificates=issue_certificate(cluster, 20))
    cluster.start()
    cluster.create_table()
    cluster.application.driver_options.update(ssl_context=ssl.create_default_context(cafile=cluster.env["THOLOS_CA"]),
                                              ssl_options={"server_hostname": OTHER_NAMES[0]})
    cluster.reported("certificate_expiry")
    directory = issue_certificate(cluster, 2)
    cluster.fix(cluster.reported("certificate_expiry", "critical"))
    shown = cluster.tool("certificates", "show", directory / "node.crt")
    assert all(name in shown for name in (cluster.addresses[0], *OTHER_NAMES)), shown


def test_commands_connect_as_the_doctor_did(cluster):
    node = cluster.add(**PASSWORDS)
    node.configure(certificates=issue_certificate(cluster, 365))
    cluster.start()
    cluster.gone("switched_off")
    password_file = cluster.directory / "the operator's password"
    password_file.touch(0o600)
    password_file.write_text(PASSWORD)
    login = ("--host", node.address, "--user", "tholos", "--password-file", password_file, "--ca", cluster.env["THOLOS_CA"])
    cluster.tool("repair", "pause")
    assert PASSWORD not in str(cluster.reported("switched_off", "notice"))
    cluster.env, nowhere = {}, cluster.network.new_address()
    for options in (login, ("--host", node.socket)):
        for words in ("repair pause", "nodetool settraceprobability 0.1"):
            cluster.tool(*options, *words.split(), on=nowhere)
        commands = [command for f in cluster.findings(*options, on=nowhere) if f["check"] in ("switched_off", "tracing")
                    for command in f["commands"]]
        assert len(commands) == 2 and PASSWORD not in str(commands), commands
        cluster.paste(commands, on=nowhere)
        assert not {"switched_off", "tracing", "not_checked"} & {f["check"] for f in cluster.findings(*options, on=nowhere)}


@pytest.mark.long
@in_namespaces
def test_open_ports(cluster):
    subprocess.run(["ip", "address", "add", "192.0.2.1/32", "dev", "lo"], check=True)
    node = cluster.add(open_network=True, seeds="192.0.2.1")
    node.address, node.env = "192.0.2.1", {"THOLOS_SUPERUSER_PASSWORD": PASSWORD}
    cluster.start()
    cluster.create_table()
    cluster.reported("no_backup", "warning")
    cluster.reported("replication", "warning")
    finding = cluster.reported("open_ports", "critical")
    issue_certificate(cluster, 365)
    cluster.env.update({"THOLOS_USER": "tholos", "THOLOS_PASSWORD": PASSWORD})
    cluster.application.driver_options.update(connect_timeout=10, auth_provider=None)
    with pytest.raises(Harm):  # The application has neither TLS nor a login.
        cluster.fix(finding, uncomment=True)


def test_anonymous_role(cluster):
    cluster.start(1, **PASSWORDS)
    cluster.gone("anonymous_role")
    cluster.cql("CREATE ROLE anonymous WITH LOGIN = true")
    cluster.create_table()
    cluster.fix(cluster.reported("anonymous_role"), uncomment=True)  # The application has a login.


@pytest.mark.long
def test_tombstones(cluster):
    (node,) = cluster.start(1)
    cluster.create_table(columns="k int, c int, v int, PRIMARY KEY (k, c)")
    cluster.cql(";".join(f"DELETE FROM k.t WHERE k = {k} AND c IN {tuple(range(1000))}" for k in range(10)))
    cluster.tool("flush", "k.t")
    cluster.gone("tombstones")
    session = cluster.session()
    for k in range(10, 120):
        session.execute(f"DELETE FROM k.t WHERE k = {k} AND c IN {tuple(range(1000))}")
    cluster.tool("flush", "k.t")
    finding = cluster.reported("tombstones", subject="k.t")
    cluster.apply(finding["commands"][:1], uncomment=True)
    node.kill()
    node.fake_clock(2 * 3600)  # The new grace period passes.
    cluster.start()
    cluster.apply(finding["commands"][1:])
    cluster.gone("tombstones")


@pytest.mark.long
def test_large_partition(cluster):
    cluster.start(1)
    cluster.create_table(columns="k text, c int, v blob, PRIMARY KEY (k, c)")
    session = cluster.session()
    insert = session.prepare("INSERT INTO k.t (k, c, v) VALUES (?, ?, ?)")
    session.execute(insert, ("small", 0, b""))
    for c in range(240):
        session.execute(insert, ("""it's a "secret" for $5; `true` \\ é""", c, bytes(512 << 10)))
    cluster.tool("flush", "k.t")
    finding = cluster.reported("large_partition", subject="k.t")
    assert "secret" in finding["partition_key"], finding
    assert "large_partition" in read_bundle(cluster)["findings.json"]
    cluster.fix(finding, uncomment=True)
    assert [row.k for row in session.execute("SELECT k FROM k.t")] == ["small"]


@pytest.mark.long
def test_hot_partition(cluster):
    cluster.start(1)
    bench = ("bench", "read", "--rows", 1, "--replication-factor", 1, "--protocol", "cql", "--rate", 20_000, "--seconds", 1)

    def hot_findings():
        cluster.tool(*bench)
        return [finding for finding in cluster.findings() if finding["check"] == "hot_partition"]
    (harmless,) = eventually(hot_findings)
    assert (harmless["severity"], harmless["commands"]) == ("notice", []), harmless
    # The doctor advises a limit only while other requests suffer.
    cluster.create_table()
    session = cluster.session()
    cluster.tool("settings", "set", "partition_writes_per_second=1")
    for _ in range(2000):
        error_of(session, statement("INSERT INTO k.t (k) VALUES ('refused')"))
    cluster.tool("settings", "reset", "partition_writes_per_second")
    cluster.fix(eventually(hot_findings)[0], uncomment=True)
    cluster.run(*bench)
    assert "hot_partition" not in [finding["check"] for finding in cluster.findings()]


def test_scanning_statement(cluster):
    cluster.start(1)
    cluster.create_table(columns='k int PRIMARY KEY, "Value" text')
    cluster.load('k, "Value"', (f"{i},secret{i}" for i in range(1500)))
    scan = """SELECT k FROM k.t WHERE "Value" = 'secret7' ALLOW FILTERING;"""
    cluster.cql(9 * scan)
    cluster.gone("scanning_statement")
    cluster.cql(scan)
    finding = cluster.reported("scanning_statement")
    assert "secret" not in str(finding), finding
    cluster.application.requests.append(scan)
    cluster.fix(finding)
    eventually(lambda: cluster.run("cql", "-e", scan.replace(" ALLOW FILTERING", "")), lambda ran: ran.returncode == 0)


def test_no_index_for_an_unselective_filter(cluster):
    cluster.start(1)
    cluster.create_table()
    cluster.load("k, v", (f"{i},{i % 20}" for i in range(1500)))
    # A value that no row has does not outweigh the earlier calls.
    for value, calls in (("7", 10), ("absent", 1)):
        cluster.cql(calls * f"SELECT k FROM k.t WHERE v = '{value}' ALLOW FILTERING;")
        finding = cluster.reported("scanning_statement")
        assert not finding["commands"], finding


@pytest.mark.long
def test_the_application_notices_harm(cluster):
    cluster.start(1)
    cluster.create_table()
    cluster.application.requests.append("SELECT k FROM k.t WHERE v = 'absent' ALLOW FILTERING")
    with pytest.raises(Harm, match="slower"), cluster.application.unharmed():
        cluster.load("k, v", (f"{i},v" for i in range(300_000)))
    with pytest.raises(Harm, match="newly fail"):
        cluster.apply(["tholos settings set partition_writes_per_second=1"])
