"""nginx and HAProxy with the settings of docs/guides/proxies.md, and so with their default limits."""
import contextlib
import os
import re
import signal
import socket
import subprocess

from harness import ROOT, eventually, tool

GUIDE = (ROOT / "docs/guides/proxies.md").read_text()
PROGRAMS = {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin"}


class Proxy(contextlib.AbstractContextManager):
    ca = None

    def __init__(self, cluster, name, language):
        self.name, self.address, self.process = name, cluster.network.new_address(), None
        self.directory = cluster.directory / self.address
        self.directory.mkdir()
        self.settings = re.search(f"(?s)```{language}\n(.*?)```", GUIDE)[1]
        for number, address in (*enumerate(cluster.addresses, 1), (9, self.address)):
            self.settings = self.settings.replace(f"10.0.0.{number}:", f"{address}:")

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def start(self, settings, *command):
        def listens():
            assert self.process.poll() is None, (self.directory / "log").read_text()
            with socket.socket() as probe:
                return probe.connect_ex((self.address, 9043)) == 0

        (self.directory / "settings").write_text(settings)
        with open(self.directory / "log", "w") as log:
            self.process = subprocess.Popen([*command, self.directory / "settings"], stdout=log, stderr=log, env=PROGRAMS, process_group=0)
        eventually(listens)

    def workers(self):
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children") as children:
            return set(children.read().split())

    def reload(self):
        """Returns the earlier workers, which end with their last connection."""
        old = eventually(self.workers)
        self.process.send_signal(self.reload_signal)
        eventually(lambda: self.workers() - old)
        return old


class Nginx(Proxy):
    reload_signal = signal.SIGHUP

    def __init__(self, cluster):
        super().__init__(cluster, "nginx", "nginx")
        home, self.ca = self.directory, self.directory / "tls/ca.crt"
        tool("certificates", "authority", home / "authority")
        tool("certificates", "node", home / "authority", self.address, "db.example.test", "--out", home / "tls")
        paths = " ".join(f"{each}_temp_path {home}/{each};" for each in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
        self.start(f"""daemon off; {"user root;" * (os.getuid() == 0)} pid {home}/pid; events {{}}
                       http {{ access_log off; {paths} {self.settings.replace("/etc/tholos/proxy", f"{home}/tls")} }}""",
                   "nginx", "-e", home / "errors", "-p", home, "-c")


class Haproxy(Proxy):
    """It prefers the first node, so that a test knows where the clients are."""

    reload_signal = signal.SIGUSR2

    def __init__(self, cluster, mode):
        super().__init__(cluster, f"HAProxy in mode {mode}", "haproxy")
        settings = re.sub(r"(server (two|three) .*)", r"\1 backup", self.settings)
        self.start(settings.replace("mode http", "mode tcp").replace(" proto h2", "") if mode == "tcp" else settings, "haproxy", "-W", "-f")
