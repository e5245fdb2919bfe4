"""Real nodes and a way to count checks, for the tests of backups."""
import hashlib
import os
import subprocess
import sys
import time
import traceback
from pathlib import Path

BIN = Path(os.environ.get("THOLOS_BIN", Path(__file__).resolve().parents[2] / "build/bin")).resolve()
KEY_ID = "tholostestkey"
SECRET = "secret-of-the-backup-tests"


def use_s3(endpoint):
    """Points all processes that start from now on at a test server."""
    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(AWS_ENDPOINT_URL=endpoint, AWS_ENDPOINT_URL_STS=endpoint, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET,
                      AWS_SHARED_CREDENTIALS_FILE=os.devnull)


def wait_for(what, condition, seconds=120):
    give_up = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < give_up, f"gave up waiting for {what}"
        time.sleep(0.05)


def tool(*words, fails=False, env=None):
    """Returns all that the tool has printed."""
    ran = subprocess.run([BIN / "tholos", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         timeout=1200, env={**os.environ, **(env or {})}, check=False)
    assert (ran.returncode != 0) == fails, f"tholos {' '.join(map(str, words))} ended with {ran.returncode}: {ran.stdout}"
    return ran.stdout


class Cluster:
    def __init__(self, directory, prefix, size, *flags, env=None, programs=BIN):
        self.directory, self.prefix, self.size, self.flags = directory, prefix, size, flags
        self.nodes, self.env, self.programs = {}, env or {}, programs
        directory.mkdir()

    def __enter__(self):
        for number in range(1, self.size + 1):
            self.start(number)
        try:
            self.wait_up()
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for number in list(self.nodes):
            self.kill(number)

    def address(self, number=1):
        return f"{self.prefix}.{number}"

    def start(self, number):
        with open(self.directory / f"{number}.log", "ab") as log:
            self.nodes[number] = subprocess.Popen(
                [self.programs / "tholosd", "--data", self.directory / str(number), "--listen", self.address(number), "--seeds",
                 self.address(), *self.flags], stdout=log, stderr=log, env={**os.environ, **self.env})

    def kill(self, number):
        node = self.nodes.pop(number)
        node.kill()
        node.wait()

    def wait_up(self):
        self.tool("status", "--wait-up", str(self.size), "--timeout", "120")

    def tool(self, *words, **options):
        return tool("--host", self.address(), *words, **options)

    def begin(self, *words):
        return subprocess.Popen([BIN / "tholos", "--host", self.address(), *words], stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)

    def cql(self, statements, **options):
        return self.tool("cql", "-e", statements, **options)

    def digest(self, table, consistency="ONE"):
        """The number of rows, and a hash of all their values that does not depend on their order."""
        path = self.directory / "rows.csv"
        self.cql(f"CONSISTENCY {consistency}; COPY {table} TO '{path}'")
        rows = total = 0
        with open(path, "rb") as lines:
            for line in lines:
                rows += 1
                total += int.from_bytes(hashlib.sha1(line).digest(), "big")
        path.unlink()
        return rows, total


def run_checks(checks, *arguments, stop_at_failure=False):
    """Runs each function, prints the count as the last line, and ends the program."""
    passed = 0
    for check in checks:
        began = time.monotonic()
        try:
            check(*arguments)
        except (AssertionError, OSError, subprocess.SubprocessError):
            print(f"FAILED {check.__name__}\n{traceback.format_exc()}", flush=True)
            if stop_at_failure:
                break
        else:
            passed += 1
            print(f"ok {check.__name__}: {time.monotonic() - began:.1f} s", flush=True)
    print(f"{passed} passed, {len(checks) - passed} failed")
    sys.exit(passed != len(checks))
