"""A temporary node for tests (docs/reference/python.md#tests)."""

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from . import Error, connect

START_SECONDS = 60


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def is_serving(address: str, name: str) -> bool:
    """Another node may have taken the port."""
    with contextlib.suppress(Error), connect(address, timeout=0.2) as db:
        return db._shared.nodes.cluster_name == name
    return False


@contextlib.contextmanager
def temporary_node(**settings: object) -> Iterator[str]:
    """Starts a node on free ports of 127.0.0.1, and yields its address. Afterwards the node and its data are gone.

    The program is $THOLOSD, or tholosd in PATH. The arguments are settings of the node.
    """
    program = shutil.which(os.environ.get("THOLOSD", "tholosd"))
    if program is None:
        raise FileNotFoundError("a temporary node needs the program tholosd: put it in PATH, or name it in THOLOSD")
    for _ in range(3):  # Another process may take a port before the node does.
        name, ports = f"test-{uuid.uuid4().hex}", free_ports(3)
        chosen = {"memory": "512MiB", "http_port": 0, **settings, "cluster_name": name,
                  **dict(zip(("client_port", "native_port", "internode_port"), ports, strict=True))}
        with tempfile.TemporaryDirectory(prefix="tholos-") as directory, open(log := Path(directory, "log"), "wb") as output:
            node = subprocess.Popen([program, "--data", f"{directory}/data", "--listen", "127.0.0.1", "--shards", "1",
                                     *(f"--set={key}={value}" for key, value in chosen.items())],
                                    stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                    env={key: value for key, value in os.environ.items() if not key.startswith("THOLOS_")})
            try:
                deadline = time.monotonic() + START_SECONDS
                while node.poll() is None and time.monotonic() < deadline:
                    if is_serving(f"127.0.0.1:{ports[0]}", name):
                        yield f"127.0.0.1:{ports[0]}"
                        return
                    time.sleep(0.05)
                problem = log.read_text(errors="replace")[-2000:]
                if node.poll() is None:
                    break
            finally:
                node.kill()
                node.wait()
    raise RuntimeError(f"the temporary node has not started:\n{problem}")
