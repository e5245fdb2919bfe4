"""For `tests/guides --least-rights`: nodes ask for passwords, and each command logs in with the least rights that the manual allows.

The page's text stays as it is. Its `tholosd` and `tholos` are stand-ins, which run this file to add the settings or the login and then
become the real programs. Python blocks connect as the application.
"""
import os
import re
import shlex
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

LEFT_OUT = {
    "production.md": "sets up its own logins",
    "security.md": "sets up its own logins",
    "kubernetes.md": "needs a control plane, and the chart sets up the logins",
    "embedding.md": "its program opens the files itself, without a login",
    "cpp-libraries.md": "its blocks are compiled, and not run against a cluster",
    "console.md": "only fetches the page, which needs no login; tests/cluster/who_may_test.py sends its requests as each role",
}
GRANTS = {"application": "CREATE ON ALL KEYSPACES", "monitor": "tholos_monitor", "operator": "tholos_operator"}
# "Who may do what" of docs/guides/security.md, for the commands that the pages use. The first match counts.
# Every other command runs as the application, which has rights only on what it has created.
COMMANDS = {
    "no login": r"certificates|backup (list|verify) --location",
    "superuser": r"backup restore|backup (create|schedule) --location|undrop|nodetool import",
    "operator": r"backup create|snapshot|repair|decommission|nodetool set\w+",
    "monitor": r"status|snapshots|backup list|nodetool get\w+",
}
PASSWORD = "least rights"
START_SECONDS_MAX = 60

PYTHON_LOGINS = {
    "tholos": f"tholos.connect = functools.partial(tholos.connect, user='application', password={PASSWORD!r})",
    "cassandra.cluster": "import cassandra.auth; cassandra.cluster.Cluster = functools.partial(cassandra.cluster.Cluster, "
                         f"auth_provider=cassandra.auth.PlainTextAuthProvider('application', {PASSWORD!r}))",
}


class LeastRights:
    """The stand-ins of one page, in a directory that also keeps what they have run."""

    def __init__(self, directory: Path, programs: Path) -> None:
        self.directory = directory
        directory.mkdir()
        (directory / "ran").touch()
        (directory / "socket").touch()
        for name in ("tholos", "tholosd"):
            command = shlex.join([sys.executable, __file__, str(directory), str(programs / name)])
            (directory / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            (directory / name).chmod(0o755)

    def logged_in(self, script: str) -> str:
        """Returns a Python block whose clients log in, with the same line numbers."""
        used = [module for module in PYTHON_LOGINS if re.search(rf"(?m)^(import|from) {re.escape(module)}\b", script)]
        for module in used:
            record(self.directory, "application", f"Python's {module}")
        return "".join(f"import functools, {module}; {PYTHON_LOGINS[module]}; " for module in used) + script

    def ran(self) -> Counter[str]:
        """How often each "ROLE<tab>COMMAND" ran."""
        return Counter((self.directory / "ran").read_text().splitlines())


def summary(ran: Counter[str]) -> str:
    commands: dict[str, list[str]] = {}
    for line, times in sorted(ran.items()):
        role, command = line.split("\t")
        commands.setdefault(role, []).append(f"{command} ({times})")
    return "\n".join(f"{role}: {', '.join(each)}" for role, each in commands.items())


def record(directory: Path, role: str, command: str) -> None:
    with (directory / "ran").open("a") as file:
        file.write(f"{role}\t{command}\n")


def role_for(arguments: list[str]) -> tuple[str, str]:
    """Returns the role and the name of the command."""
    command = re.sub(r"(?<!\S)(--host|--ca|-h) \S+ ", "", " ".join(arguments))
    for role, pattern in COMMANDS.items():
        if found := re.match(rf"({pattern})(?!\S)", command):
            return role, found[0]
    return "application", command.partition(" ")[0]


def create_roles(tholos: str, socket_path: Path) -> None:
    """Unless they exist. The file names the socket of the cluster, but a node that has just been started may not have written it yet."""
    deadline = time.monotonic() + START_SECONDS_MAX
    while True:
        cql = [tholos, "--host", socket_path.read_text() or str(socket_path), "cql", "-e"]
        roles = subprocess.run([*cql, "LIST ROLES"], check=False, capture_output=True, text=True)
        if roles.returncode == 0:
            break
        if time.monotonic() > deadline:
            sys.exit(f"guides: no node with the address 127.0.0.1 serves its socket: {roles.stderr}")
        time.sleep(0.2)
    for role, grant in GRANTS.items():
        if role not in roles.stdout.split():
            create = f"CREATE ROLE {role} WITH LOGIN = true AND PASSWORD = '{PASSWORD}'"
            subprocess.run([*cql, f"{create}; GRANT {grant} TO {role}"], check=True)


def stand_in(directory: Path, program: str, arguments: list[str]) -> None:
    """On every page, a cluster has a node on the default address, and its first command is `status --wait-up`."""
    if Path(program).name == "tholosd":
        options = dict(zip(arguments, arguments[1:], strict=False))
        if options.get("--listen", "127.0.0.1") == "127.0.0.1":
            (directory / "socket").write_text(str(Path(options["--data"], "tholos.sock").resolve()))
        arguments = [*arguments, "--set", "authenticator=password", "--set", "authorizer=roles", "--set", "superuser=superuser"]
        os.environ["THOLOS_SUPERUSER_PASSWORD"] = PASSWORD
    else:
        role, command = role_for(arguments)
        record(directory, role, command)
        if "--wait-up" in arguments:
            create_roles(program, directory / "socket")
        if role != "no login":
            os.environ.update(THOLOS_USER=role, THOLOS_PASSWORD=PASSWORD)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)     # Python ignores it, and the program would inherit that.
    os.execv(program, [program, *arguments])


if __name__ == "__main__":
    stand_in(Path(sys.argv[1]), sys.argv[2], sys.argv[3:])
