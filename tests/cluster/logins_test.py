"""A cluster with passwords and otherwise default settings keeps its secrets, and stays closed."""
import contextlib
import json
import os
import pty
import stat

import pytest
from harness import PASSWORDS, eventually

NO_LOGIN = {"THOLOS_USER": "", "THOLOS_PASSWORD": ""}


@pytest.fixture
def closed(cluster):
    cluster.start(1, slow_request="1ms", **PASSWORDS)
    cluster.create_keyspace("k", 1)
    cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY, v text)")
    return cluster


def test_secrets_that_all_can_read_are_refused(cluster):
    node = cluster.add(**PASSWORDS)
    node.config.chmod(0o644)
    assert f"chmod o-r {node.config}" in node.refusal()
    node.configure(superuser_password=None)
    authority = cluster.directory / "ca"
    cluster.tool("certificates", "authority", authority)
    cluster.tool("certificates", "node", authority, node.address)
    key = authority / "nodes" / node.address / "node.key"
    key.chmod(0o644)
    assert f"chmod o-r {key}" in node.refusal("--set", f"certificates={key.parent}")


def test_a_generated_password_is_in_a_private_file(cluster):
    (node,) = cluster.start(1, authenticator="password")
    eventually(lambda: "whose password is in" in node.log())
    file = node.data / "superuser-password"
    password = file.read_text().strip()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert password not in node.log()
    cluster.tool("status", env={"THOLOS_USER": "tholos", "THOLOS_PASSWORD": password})
    node.stop()
    file.rename(node.data / "superuser-password.new")  # as after a crash just behind the creation of the role
    node.start()
    eventually(file.exists)
    assert file.read_text().strip() == password


def test_the_slow_log_has_no_literals(closed, node):
    def logged():
        closed.cql("BEGIN UNLOGGED BATCH " + "".join(f"INSERT INTO k.t (k, v) VALUES ({k}, 'hidden');" for k in range(500)) + "APPLY BATCH")
        return node.log()
    assert "hidden" not in eventually(logged, lambda log: "INSERT INTO k.t" in log)


def test_the_history_has_no_password(closed):
    keyboard, terminal = pty.openpty()
    shell = closed.begin("cql", stdin=terminal, stdout=terminal, stderr=None, env={"HOME": closed.directory, "TERM": "dumb"})
    os.close(terminal)
    with contextlib.suppress(OSError):  # The terminal closes with the shell.
        for line in "CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'hidden';", "LIST ROLES;", "EXIT", "":
            shown = b""
            while not shown.endswith(b"> "):
                shown += os.read(keyboard, 4096)
            os.write(keyboard, line.encode() + b"\n")
    shell.wait()
    os.close(keyboard)
    history = (closed.directory / ".tholos_history").read_text()
    assert "ROLES" in history and "hidden" not in history


def test_permissions_are_enforced_without_a_setting(closed):
    closed.cql("CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'hidden'")
    ran = closed.run("cql", "-e", "SELECT * FROM k.t", env={"THOLOS_USER": "app", "THOLOS_PASSWORD": "hidden"})
    assert "has no SELECT permission" in ran.stderr, ran


def test_a_lost_superuser_is_recovered_through_the_socket(closed, node):
    closed.cql("ALTER ROLE tholos WITH PASSWORD = 'found'", on=node.socket, env=NO_LOGIN)
    assert closed.run("status").returncode != 0
    closed.tool("status", env={"THOLOS_PASSWORD": "found"})


def test_a_node_with_less_neither_joins_nor_returns(closed):
    node = closed.add()
    assert "Set `authenticator: password`" in node.refusal()
    assert node.address not in closed.tool("status")
    node.start("--set", "authenticator=password")
    closed.wait_up()
    closed.tool("tasks", "--wait")
    node.stop()
    assert "Set `authenticator: password`" in node.refusal()
    assert "Set `authorizer: roles`" in node.refusal("--set", "authenticator=password", "--set", "authorizer=allow_all")


def test_only_a_command_that_names_the_consequence_opens_it(closed):
    first, second = closed.start(1, authenticator="password")
    closed.tool("tasks", "--wait")
    assert "--everyone-can-do-everything" in closed.run("logins", "open").stderr
    closed.tool("logins", "open", "--everyone-can-do-everything")
    second.stop()
    second.configure(authenticator=None)
    closed.start()
    closed.cql("SELECT * FROM k.t", on=second, env=NO_LOGIN)
    first.stop()
    closed.start()
    eventually(lambda: json.loads(closed.run("doctor", "--json").stdout)["findings"], lambda findings: any(
        (f["check"], f["severity"]) == ("mixed_logins", "critical") and second.address in f["subject"] for f in findings))
