"""Runs every command and console request as each kind of role, against a table of who may.

A command of `tholos` or `nodetool` without a row fails.
"""
import base64
import json
import re
import shlex
import shutil
import string
import subprocess
import tarfile
import time

import pytest
from harness import PASSWORDS, ROOT, Cluster, eventually

GRANTS = {"nobody": [], "reader": ["SELECT ON KEYSPACE k"], "writer": ["MODIFY ON KEYSPACE k"], "monitor": ["tholos_monitor"],
          "on:call": ["tholos_operator"]}
ROLES = [*GRANTS, "root"]
ANYONE, READERS, WRITERS = set(ROLES), {"reader", "root"}, {"writer", "root"}
MONITORS, OPERATORS, SUPERUSERS = {"monitor", "on:call", "root"}, {"on:call", "root"}, {"root"}
REFUSAL = re.compile(r"needs the role tholos_|Only superusers|has no \w+ permission")
# Keys, values and literals have this word. The second begins a password hash.
PRIVATE = re.compile(r"private|scrypt\$")

# These call no node.
OFFLINE = """help, version, certificates authority, certificates node, certificates client, certificates token, certificates show,
sstable dump, sstable verify, sstable stats, sstable scrub, encryption create-key, encryption rotate-key, backup list, backup verify,
backup prune"""
# They run in this order. After `?` comes why a command fails on this cluster also for those who may.
COMMANDS = [
    (ANYONE, "cql -e 'DESCRIBE TABLE k.t'; tasks; tasks --wait; statements; running"),
    (READERS, "cql -e 'SELECT * FROM k.t'; cql -e \"COPY k.t TO STDOUT\"; watch k.t --snapshot --once"),
    (WRITERS, "load --table k.t rows.csv; cql -e \"COPY k.t FROM 'rows.csv' WITH HEADER = true\"; import --table k.orders sstables"),
    (MONITORS, """status; doctor; doctor --bundle $THOLOS_USER.tar.gz; settings; ring; tasks --jobs; metrics; metadata; logins; upgrade;
        can-stop ? outage; restart ? outage; backup status; snapshots; repair status; encryption status"""),
    (OPERATORS, """settings set hints_window=2h; settings reset hints_window; running cancel --role root; upgrade hold;
        upgrade finalize; backup create; backup schedule --location $LOCATION --every 2d; backup cancel; snapshot k.t one;
        snapshot k.t two --cluster; repair k; repair pause; repair resume; repair confirm-disks; repair limit 10; repair scrub k.t;
        flush; compact k.t; encryption rewrite ? key; plan join; plan replace $ABSENT ? node; plan replication k replication_factor=2;
        decommission ? last; remove $ABSENT ? node; rebuild ? replica; weight $THOLOS_HOST 1; balance;
        move --tokens 1 ? token; cancel ? change"""),
    (SUPERUSERS, """backup create --location $LOCATION-mine; backup schedule --location $LOCATION-mine; backup restore k.t --as k.copy;
        undrop k.gone; purge k.t; purges; encryption save-keys saved.key ? socket; encryption allow-plain-nodes;
        metadata take-over --voters-are-lost ? voters; backup schedule --off;
        bench --rows 10 --seconds 1 --replication-factor 1 write; logins open --everyone-can-do-everything"""),
]
NODETOOL = [
    (ANYONE, "toppartitions"),
    (READERS | MONITORS, "viewbuildstatus k by_v"),
    (SUPERUSERS, "import k orders sstables ? no SSTables of Tholos"),
    (MONITORS, "repair k"),  # With one replica, it only reads the ring.
    (MONITORS, """compactionstats; describecluster; getendpoints k t key; getinterdcstreamthroughput; getlogginglevels;
        getmaxhintwindow; getstreamthroughput; gettimeout read; gettraceprobability; gossipinfo; info; listsnapshots; netstats; ring;
        status; statusautocompaction; statusbinary; statusgossip; statushandoff; tablehistograms k t; tablestats; tpstats; version"""),
    (OPERATORS, """cleanup; clearsnapshot --all; compact k; decommission ? last; disableautocompaction; enableautocompaction;
        disablebinary; enablebinary; disablehandoff; enablehandoff; pausehandoff; resumehandoff; flush; move 1 ? token; rebuild ? replica;
        removenode $HOST_ID ? ive; scrub k; sethintedhandoffthrottlekb 1024;
        setinterdcstreamthroughput 0; setlogginglevel ROOT INFO; setmaxhintwindow 3600000; setstreamthroughput 0; settimeout read 9000;
        settraceprobability 0; snapshot k; verify k; drain"""),
]
# The console reads these with SELECT. Some have a row for each table, and show a role only its own.
VIEWS = [
    (ANYONE, """events failures hot_partitions large_partitions metrics_history metrics_history_48h nodes running_statements slow_queries
        statements table_status table_writes"""),
    (MONITORS, """caches clients disk_usage findings jobs local_read_latency local_write_latency max_partition_size max_sstable_size
        sai_column_indexes settings snapshots sstable_tasks thread_pools"""),
]


def rows_of(table):
    """Yields who may, the words of the command, and the expected failure."""
    for who, lines in table:
        for line in re.split(r";\s+", lines):
            command, _, failure = line.partition(" ? ")
            yield who, shlex.split(command), failure


def commands_below(cluster, words):
    text = cluster.tool(*words, "--help")
    listing = text.partition("Subcommands:" if words else "Query and load data:")[2]
    names = re.findall(r"(?m)^  ([a-z][\w-]*)  ", listing.partition("\n\n")[0] if words else listing)
    own = [tuple(words)] if words and (not names or "[SUBCOMMAND]" in text) else []
    return own + [below for name in names if name != "nodetool" for below in commands_below(cluster, [*words, name])]


def check_as_each(cluster, who, words, failure):
    """Those who may not come first, so that a refusal is of a command that could have run. A superuser runs only its own."""
    problems = []
    for role in sorted(set(ROLES) - who) + sorted(who - SUPERUSERS or who):
        env = {**cluster.tool_env(), "THOLOS_USER": role, "THOLOS_PASSWORD": "secret"}
        ran = cluster.run(*(string.Template(word).substitute(env) for word in words), env=env, cwd=cluster.directory, timeout=120,
                          capture_output=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        refused = ran.returncode != 0 and bool(REFUSAL.search(ran.stdout))
        ended_well = ran.returncode == 0 or (failure and failure in ran.stdout) or (words[0] == "doctor" and ran.returncode in (1, 3))
        if refused == (role in who) or (role in who and not ended_well):
            problems.append(f"{role}: {shlex.join(words)} ended with {ran.returncode}: {ran.stdout[-300:]}")
        if role not in READERS and PRIVATE.search(ran.stdout):
            problems.append(f"{role}: {shlex.join(words)} shows {ran.stdout}")
    return problems


def console(cluster, role, path, query=None):
    login = base64.b64encode(f"{role}:secret".encode()).decode()
    headers = {"Content-Type": "application/json", "Host": "localhost", **({"Authorization": f"Basic {login}"} if role else {})}
    return cluster.nodes[0].http(path, "POST" if query else "GET", query and json.dumps({"query": query}), headers)


def add_roles_and_private_rows(cluster):
    eventually(lambda: cluster.run("tasks", "--wait"), lambda ran: ran.returncode == 0)
    cluster.create_table()
    cluster.cql("ALTER TABLE k.t WITH cdc = true")
    (cluster.directory / "backups-mine").mkdir()
    shutil.copytree(ROOT / "migrate/testdata/da/orders", cluster.directory / "sstables")
    (cluster.directory / "rows.csv").write_text("k,v\nprivate key,private value\n")
    cluster.cql("CREATE MATERIALIZED VIEW k.by_v AS SELECT * FROM k.t WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k);"
                "CREATE TABLE k.gone (k int PRIMARY KEY); INSERT INTO k.gone (k) VALUES (1); DROP TABLE k.gone;"
                "CREATE TABLE k.large (k text PRIMARY KEY, v text);" +
                (cluster.directory / "sstables/schema.cql").read_text().replace("shop.", "k.") +
                "CREATE ROLE root WITH SUPERUSER = true AND LOGIN = true AND PASSWORD = 'secret';" +
                "".join(f"CREATE ROLE '{role}' WITH LOGIN = true AND PASSWORD = 'secret';" +
                        "".join(f"GRANT {grant} TO '{role}';" for grant in grants) for role, grants in GRANTS.items()))
    cluster.tool("backup", "schedule", "--location", cluster.location)
    # Whatever records statements, keys or errors gets some.
    cluster.tool("settings", "set", "slow_request=1ms")
    cluster.tool("nodetool", "settraceprobability", 1)
    cluster.cql(300 * "INSERT INTO k.t (k, v) VALUES ('private key', 'private value'); SELECT * FROM k.t WHERE k = 'private key';")
    cluster.cql(f"INSERT INTO k.large (k, v) VALUES ('private future', 'x') USING TIMESTAMP {int(time.time() + 3000) * 10**6}")
    assert cluster.run("cql", "-e", "INSERT INTO k.gone (k) VALUES ('private')").returncode != 0
    assert cluster.run("cql", "-e", "SELECT * FROM k.t WHERE v = 'private' AND k > 1").returncode != 0
    cluster.tool("flush")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(rack="a", balance_after=0, memory="512MiB", **PASSWORDS) as cluster:
        cluster.start(1)
        add_roles_and_private_rows(cluster)
        cluster.env |= {"HOST_ID": re.search(r"[-0-9a-f]{36}", cluster.tool("nodetool", "info"))[0], "LOCATION": cluster.location,
                        "ABSENT": cluster.network.new_address()}
        yield cluster


def test_every_command_has_a_row(cluster):
    rows = [words for _, words, _ in rows_of(COMMANDS)] + [name.split() for name in OFFLINE.split(",")]
    commands = commands_below(cluster, [])
    assert len(commands) > 60
    assert not [command for command in commands if not any(tuple(words[:len(command)]) == command for words in rows)]
    listed = set(re.findall(r"(?m)^    ([a-z]+) +[A-Z]", cluster.tool("nodetool", "help")))
    assert listed == {words[0] for _, words, _ in rows_of(NODETOOL)}


def test_the_console_shows_each_role_its_part(cluster):
    names = json.loads(console(cluster, "root", "/console/query", "SELECT table_name FROM system_virtual_schema.tables "
                               "WHERE keyspace_name = 'system_views'")[1])["rows"]
    who_of = {name: who for who, views in VIEWS for name in views.split()}
    problems = []
    for (name,) in names:
        answers = {role: console(cluster, role, "/console/query", f"SELECT * FROM system_views.{name}") for role in ROLES}
        allowed = {role for role, (status, _) in answers.items() if status == 200}
        if allowed != who_of.get(name):
            problems.append(f"{name} is read by {sorted(allowed)}")
        problems += [f"{role} sees in {name}: {text[:600]}" for role, (_, text) in answers.items()
                     if role not in READERS and PRIVATE.search(text)]
    assert not problems, "\n".join(problems)
    for table, who in {"k.t": READERS, "k.by_v": READERS, "system_auth.roles": SUPERUSERS, "system_traces.sessions": SUPERUSERS}.items():
        assert {role for role in ROLES if PRIVATE.search(console(cluster, role, "/console/query", f"SELECT * FROM {table}")[1])} == who
    assert console(cluster, None, "/console/query", "SELECT key FROM system.local")[0] == 401


def test_a_monitor_may_not_restart_a_node(cluster):
    for words in ("restart", "--allow-outage"), ("can-stop", "--release"):
        ran = cluster.run(*words, env={"THOLOS_USER": "monitor", "THOLOS_PASSWORD": "secret"})
        assert ran.returncode != 0 and REFUSAL.search(ran.stderr), ran
    assert "asked for a restart" not in cluster.nodes[0].log()


def test_metrics_name_roles_only_to_monitors(cluster):
    status, text = cluster.nodes[0].http("/metrics")
    assert status == 200 and 'role="(roles)"' in text and not re.search('role="(tholos|root|reader)"', text), text
    assert {role for role in [None, *ROLES] if 'role="tholos"' in console(cluster, role, "/console/metrics")[1]} == MONITORS


@pytest.mark.story
class TestCommands:
    def test_each_command_runs_for_those_who_may(self, cluster):
        problems = [problem for row in rows_of(COMMANDS) for problem in check_as_each(cluster, *row)]
        assert not problems, "\n".join(problems)

    def test_a_bundle_has_nothing_private(self, cluster):
        with tarfile.open(cluster.directory / "monitor.tar.gz") as bundle:
            files = {member.name: bundle.extractfile(member).read().decode() for member in bundle if member.isfile()}
        assert files and not [name for name, text in files.items() if PRIVATE.search(text)]

    def test_each_command_of_nodetool_runs_for_those_who_may(self, cluster):
        problems = [problem for who, words, failure in rows_of(NODETOOL)
                    for problem in check_as_each(cluster, who, ["nodetool", *words], failure)]
        assert not problems, "\n".join(problems)
