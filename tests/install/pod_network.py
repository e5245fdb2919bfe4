"""Containers without a container engine, for the tests beside this file.

The test runs in network, mount and process namespaces of its own, so it reaches nothing but what it starts. Each
container has its own namespaces and address, and tholosd is its process 1. DNS and the Kubernetes API are mocks.
"""

import contextlib
import ipaddress
import json
import os
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness import BIN, ROOT, eventually

TREE, PROGRAMS = ROOT, BIN
GATEWAY = "10.77.0.1"
USER = 7000
WORK = Path("/run/work")


def run(*command, **options):
    return subprocess.run([str(word) for word in command], check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, **options)


def must(*command, **options):
    done = run(*command, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}"
    return done.stdout


def enter_namespaces():
    """Starts this program again inside them, or ends it as skipped where they cannot be made."""
    if os.getpid() != 1:
        unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        if run(*unshare, "ip", "link", "add", "probe", "type", "bridge").returncode != 0:
            print("skipped: namespaces cannot be made here\n0 passed, 0 failed, 1 skipped")
            sys.exit(0)
        os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv])
    must("mount", "-t", "tmpfs", "test", "/run")
    for command in ("link set lo up", "link add pods type bridge", f"address add {GATEWAY}/24 dev pods",
                    "address add fd77::1/64 dev pods nodad", "link set pods up"):
        must("ip", *command.split())
    for name in ("upper", "scratch", "root"):
        (WORK / name).mkdir(parents=True)
    root = WORK / "root"
    must("mount", "-t", "overlay", "image", "-o", f"lowerdir=/,upperdir={WORK}/upper,workdir={WORK}/scratch", root)
    for program in (PROGRAMS / "tholosd", PROGRAMS / "tholos", *(TREE / "deploy/container").glob("tholos-*")):
        shutil.copy(program, root / "usr/bin")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (root / "etc/resolv.conf").unlink(missing_ok=True)
    (root / "etc/resolv.conf").write_text(f"nameserver {GATEWAY}\nsearch cluster.local\noptions ndots:5\n")


class Dns:
    """`names` maps names below cluster.local to addresses. While `silent`, queries get no response."""

    def __init__(self):
        self.names = {}
        self.silent = False
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((GATEWAY, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            if not self.silent:
                self.socket.sendto(self.respond(query), client)

    def respond(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        kind = struct.unpack_from("!H", query, at + 1)[0]
        known = self.names.get(".".join(labels).removesuffix(".cluster.local"))
        address = ipaddress.ip_address(known).packed if known else b""
        fits = len(address) == {1: 4, 28: 16}.get(kind)
        record = struct.pack("!HHHIH", 0xC00C, kind, 1, 0, len(address)) + address if fits else b""
        return query[:2] + struct.pack("!5H", 0x8180 if known else 0x8183, 1, fits, 0, 0) + query[12:at + 5] + record


class Api:
    """Serves `objects` by path over TLS. The next `failures` requests get a 503."""

    def __init__(self):
        self.failures = 0
        self.objects = {}
        directory = WORK / "api"
        must(PROGRAMS / "tholos", "certificates", "authority", directory)
        must(PROGRAMS / "tholos", "certificates", "node", directory, GATEWAY, "--out", directory)
        self.authority = (directory / "ca.crt").read_text()
        self.kubeconfig = directory / "kubeconfig"
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "mock",
            "contexts": [{"name": "mock", "context": {"cluster": "mock", "user": "mock"}}],
            "users": [{"name": "mock", "user": {"token": "token"}}],
            "clusters": [{"name": "mock", "cluster": {"server": f"https://{GATEWAY}",
                                                      "certificate-authority": str(directory / "ca.crt")}}]}))
        api = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                found = api.objects.get(self.path.partition("?")[0])
                code = 401 if self.headers["Authorization"] != "Bearer token" else 404 if found is None else 200
                if api.failures > 0:
                    api.failures -= 1
                    code = 503
                status = {"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code}
                self.send_response(code)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(found if code == 200 else status, indent=2).encode())

            def log_message(self, *_):
                pass

        class Server(ThreadingHTTPServer):
            def server_bind(self):  # The base class would look up its own name.
                self.socket.bind(self.server_address)

        server = Server((GATEWAY, 443), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(directory / "node.crt", directory / "node.key")
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()


def volume(files=None):
    directory = Path(tempfile.mkdtemp(dir=WORK))
    for name, text in (files or {}).items():
        (directory / name).write_text(text)
    os.chown(directory, USER, USER)
    return directory


class Container:
    running = []

    def __init__(self, name, address, command, environment, mounts):
        self.name, self.address = name, address
        self.environment = {"PATH": "/usr/bin:/bin", "HOSTNAME": name, **environment}
        self.link = f"pod{len(Container.running)}"
        self.log = WORK / f"{self.link}.log"
        # One address always has one MAC address, so that no neighbour table is out of date.
        packed = ipaddress.ip_address(address).packed
        prefix = f"{address}/24" if len(packed) == 4 else f"{address}/64 nodad"
        for step in (f"netns add {self.link}",
                     f"link add {self.link} type veth peer eth0 address 02:00:00:00:01:{packed[-1]:02x} netns {self.link}",
                     f"link set {self.link} master pods up", f"-n {self.link} address add {prefix} dev eth0",
                     f"-n {self.link} link set eth0 up", f"-n {self.link} link set lo up"):
            must("ip", *step.split())
        if len(packed) == 16:  # The mocks have IPv4 addresses.
            must("ip", "-n", self.link, "address", "add", f"10.77.0.{packed[-1]}/24", "dev", "eth0")
        root = WORK / "root"
        steps = [f"hostname {name}", f"mount -t proc proc {root}/proc", f"mount --rbind /dev {root}/dev"]
        for place, source in mounts.items():
            place = place.replace("/var/run/", "/run/")
            steps += [f"mkdir -p {root}{place}", f"mount --bind {source} {root}{place}"]
        script = " && ".join([*steps, f'exec chroot --userspec={USER}:{USER} {root} "$@"'])
        with self.log.open("a") as log:
            os.chown(self.log, USER, USER)  # as a container engine does
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.link}", "unshare", "--mount", "--uts", "--pid", "--fork",
                 "--kill-child", "sh", "-c", script, "-", *self.with_environment(command)], stdout=log, stderr=log)
        Container.running.append(self)

    def with_environment(self, command):
        return ["/usr/bin/env", "-i", *(f"{key}={value}" for key, value in self.environment.items()), *command]

    def children(self):
        return Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")

    def pid(self):
        eventually(self.children().read_text)
        return int(self.children().read_text())

    def execute(self, *command):
        return run("nsenter", "--target", self.pid(), "--all", "--root", "--wd", f"--setuid={USER}",
                   f"--setgid={USER}", *self.with_environment(command), timeout=150)

    def get(self, path):
        host = f"[{self.address}]" if ":" in self.address else self.address
        return run("curl", "--silent", "--noproxy", "*", "--max-time", 5, f"http://{host}:9180{path}").stdout

    def is_ready(self):
        return self.get("/readyz") == "ok\n"

    def stop(self, number=signal.SIGTERM):
        def has_ended_or_is_signalled():
            # A node that has left the cluster ends by itself, at any moment.
            with contextlib.suppress(ValueError, ProcessLookupError, FileNotFoundError):
                if self.process.poll() is None:
                    os.kill(int(self.children().read_text()), number)
                return True
            return False

        eventually(has_ended_or_is_signalled)
        code = self.process.wait(30)
        run("ip", "link", "delete", self.link)
        return code


def run_checks(checks):
    """Runs those that the command line names, or all. The last line counts them."""
    passed = failed = 0
    for check in checks:
        if sys.argv[1:] and check.__name__ not in sys.argv[1:]:
            continue
        began, first = time.monotonic(), len(Container.running)
        try:
            check()
            passed += 1
            print(f"ok {check.__name__} ({time.monotonic() - began:.0f} s)", flush=True)
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            failed += 1
            sys.excepthook(*sys.exc_info())
            for container in Container.running[first:][-4:]:
                print(f"-- {container.name}", *container.log.read_text().splitlines()[-12:], sep="\n")
            print(f"FAILED: {check.__name__}", flush=True)
        for container in Container.running[first:]:
            container.stop(signal.SIGKILL)
    print(f"{passed} passed, {failed} failed")
    sys.exit(0 if passed and not failed else 1)
