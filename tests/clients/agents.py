"""Agents of the three clients, nodes that can move, and relays in front of them."""
import contextlib
import select
import socket
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import BIN, PATIENCE_SECONDS, ROOT, Cluster

HERE, CACHE = ROOT / "tests/clients", ROOT / "build/clients"
CHECKOUT = f"PYTHONPATH={ROOT / 'client/python'}"  # With this, any interpreter has the checkout's client.


def go_program(name):
    subprocess.run(["go", "build", "-C", HERE / "go", "-buildvcs=false", "-o", CACHE / name, f"./{name}"], check=True)
    return CACHE / name


def agent_commands(python, with_go):
    """`python` is the command of the interpreter."""
    return {"C++": [BIN / "tests/client_agent"], **({"Go": [go_program("agent")]} if with_go else {}),
            **{f"Python {style}": [*python, HERE / "agent.py", style] for style in ("blocking", "asyncio")}}


def same(found, expected, who):
    assert found == expected, f"{who.name}: {found} instead of {expected}"


def at_once(function, items, *more):
    with ThreadPoolExecutor(len(items)) as pool:
        list(pool.map(function, items, *more))


class MovingCluster(Cluster):
    """All nodes are seeds, so the address of any may change while it is stopped."""

    def __init__(self, **settings):
        super().__init__(memory="1GiB", **settings)

    def start(self, count=0, **settings):
        for _ in range(count):
            self.add(**settings)
        for node in self.nodes:
            if not node.process:
                node.configure(seeds=",".join(self.addresses))
        return super().start()

    def start_in(self, *datacenters):
        for name in datacenters:
            self.add(datacenter=name)
        return self.start()

    def move(self, addresses):
        """Kills all nodes, and starts them at these addresses."""
        at_once(lambda node: node.kill(), self.nodes)
        for node, address in zip(self.nodes, addresses, strict=True):
            node.address = address
        self.start()

    def new_addresses(self):
        return [self.network.new_address() for _ in self.nodes]

    def agents(self, commands, *hosts):
        return [self.enter_context(Agent(name, *command, *hosts)) for name, command in commands.items()]

    @contextlib.contextmanager
    def lossy_node(self, python):
        """Yields the address of lossy.py in front of the first node."""
        address = self.network.new_address()
        with Agent("the lossy node", *python, HERE / "lossy.py", address, self.nodes[0].address) as relay:
            relay("ready?")
            yield address


class Name(socketserver.ThreadingTCPServer):
    """A relay that stands in for a DNS name: a new connection leads to `target`, and an open one stays where it is."""

    daemon_threads = True

    def __init__(self, address, target):
        super().__init__((address, 0), None)
        self.target, self.contact_point, self.responses = target, f"{address}:{self.server_address[1]}", bytearray()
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
