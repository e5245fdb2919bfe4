"""Real nodes, and a real PostgreSQL on a socket of its own."""
import contextlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import ROOT, Cluster


@contextlib.contextmanager
def separate_nodes(count, **settings):
    with Cluster(shards=1, memory="1GiB", **settings) as cluster:
        cluster.start(count)
        yield cluster


def keyspace_on(client, name, replicas):
    client.execute(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}")
    client.execute(f"USE {name}")
    return client


@contextlib.contextmanager
def postgresql():
    """Yields its address and its process id. It has default settings."""
    subprocess.run([ROOT / "deploy/install-dependencies", "postgresql"], check=True)
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: int(path.parent.name))
    user = {"user": "nobody", "cwd": "/"} if os.geteuid() == 0 else {}  # PostgreSQL refuses to run as root.

    def run(program, *words):
        subprocess.run([programs / program, "-D", directory, *words], check=True, stdout=subprocess.DEVNULL, **user)

    with tempfile.TemporaryDirectory() as directory:
        if user:
            shutil.chown(directory, "nobody")
        run("initdb", "-U", "test", "-A", "trust", "-E", "UTF8", "--locale", "C", "--no-sync")
        run("pg_ctl", "-w", "-l", f"{directory}/log", "-o", f"-k {directory} -c listen_addresses=", "start")
        try:
            yield f"postgresql:///postgres?host={directory}&user=test", int(Path(directory, "postmaster.pid").read_text().split()[0])
        finally:
            run("pg_ctl", "-w", "-m", "immediate", "stop")
