"""Nodes that can move, and agents, for the tests of the clients."""
import contextlib
import os
import select
import socket
import socketserver
import subprocess
import sys
import threading
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.append(str(ROOT / "tests"))

from backup import harness as backup  # noqa: E402

sys.path.pop()  # Otherwise tests/grpc would pass for the module grpc.

BIN, run_checks, tool, wait_for = backup.BIN, backup.run_checks, backup.tool, backup.wait_for
CACHE = ROOT / "build/clients"
PATIENCE_SECONDS = 90  # Only a check that fails waits this long.
os.environ["PYTHONPATH"] = str(ROOT / "client/python")


def go_program(name):
    subprocess.run(["go", "build", "-C", HERE / "go", "-buildvcs=false", "-o", CACHE / name, f"./{name}"], check=True)
    return CACHE / name


def address(last_byte):
    return f"127.0.224.{last_byte}"


class Cluster(backup.Cluster):
    """`last_bytes` has the address of each node, which may change while it is stopped."""

    def __init__(self, directory, last_bytes, *settings, datacenters=()):
        super().__init__(directory, None, len(last_bytes))
        self.last_bytes, self.settings, self.datacenters = last_bytes, settings, datacenters

    def address(self, number=1):
        return address(self.last_bytes[number - 1])

    def start(self, number):
        settings = ["memory=1GiB", *self.settings, *(f"datacenter={name}" for name in self.datacenters[number - 1:number])]
        with open(self.directory / f"{number}.log", "ab") as log:
            self.nodes[number] = subprocess.Popen(
                [BIN / "tholosd", "--data", self.directory / str(number), "--listen", self.address(number), "--shards", "2",
                 "--seeds", ",".join(map(address, self.last_bytes)), *(f"--set={each}" for each in settings)], stdout=log, stderr=log)

    def stop(self, number):
        self.nodes[number].terminate()
        assert self.nodes[number].wait(PATIENCE_SECONDS) == 0, (self.directory / f"{number}.log").read_text()[-3000:]
        del self.nodes[number]

    def wait_up(self):
        for number in self.nodes:
            tool("--host", self.directory / f"{number}/tholos.sock", "status", "--wait-up", str(self.size), "--timeout", "120")


class Name(socketserver.ThreadingTCPServer):
    """A relay that stands in for a DNS name: a new connection leads to `target`, and an open one stays where it is."""

    daemon_threads = True

    def __init__(self, target):
        super().__init__((address(50), 0), None)
        self.target, self.contact_point, self.responses = target, f"{address(50)}:{self.server_address[1]}", bytearray()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection((self.target, 9043)) as node:
            while data := (source := select.select([client, node], [], [])[0][0]).recv(1 << 16):
                (client if source is node else node).sendall(data)
                if source is node:
                    self.responses += data


class Agent(contextlib.AbstractContextManager):
    """A program with the line protocol of agent.cc."""

    def __init__(self, name, *command):
        self.name, self.process = name, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def __call__(self, *words, fails=False, patience=PATIENCE_SECONDS):
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], patience)[0], f"{self.name}: no answer to {words}"
        status, *fields = self.process.stdout.readline().rstrip("\n").split("\t")
        expected = {True: ["error"], False: ["ok"], None: ["error", "ok"]}[fails]
        assert status in expected, f"{self.name}: {words}: {status or 'ended'} {fields}"
        return fields
