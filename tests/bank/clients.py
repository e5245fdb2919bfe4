"""The client processes, which execute what the workload sends them.

A client's arguments are a node's address and the statements. It prepares them, and prints "ready". It then executes
the lines of its input concurrently, each once and without a request id, and prints one line for each:

    input:   ID NODE STATEMENT_INDEX INT...      Drivers ignore NODE, and choose the coordinator themselves.
    output:  ID OUTCOME DETAIL

OUTCOME is "success", "false" for [applied] = false, "refused" for an error that means "not applied", or "unknown".
"""
import contextlib
import select
import shutil
import subprocess
import sys
import threading
from concurrent.futures import Future

from harness import PATIENCE_SECONDS, ROOT

HERE, DRIVERS = ROOT / "tests/bank", ROOT / "build/drivers"
COMMANDS = {
    "python-v4": [DRIVERS / "python/bin/python", HERE / "python_client.py", "4"],
    "python-v5": [DRIVERS / "python/bin/python", HERE / "python_client.py", "5"],
    "java": ["java", "-XX:TieredStopAtLevel=1", "-cp", DRIVERS / "java/target/dependency/*", HERE / "JavaClient.java"],
    "grpc": [sys.executable, "-B", HERE / "grpc_client.py"],
}


def install():
    if not (shutil.which("mvn") and shutil.which("javac")):
        subprocess.run([ROOT / "deploy/install-dependencies", "maven", "default-jdk-headless"], check=True)
    ran = subprocess.run([ROOT / "tests/drivers/run", "--install", "python", "java"], capture_output=True, text=True,
                         check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    subprocess.run(["javac", "-Xlint", "-Werror", "-proc:none", "-d", ROOT / "build/java-lint",
                    "-cp", DRIVERS / "java/target/dependency/*", HERE / "JavaClient.java"], check=True)


class Client(contextlib.AbstractContextManager):
    def __init__(self, name, address, statements, logs):
        self.name, self.kinds = name, list(statements)
        self.pending, self.lock = {}, threading.Lock()
        with open(logs / f"{name}.log", "w") as log:
            self.process = subprocess.Popen([*COMMANDS[name], address, *statements.values()], text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def wait_ready(self):
        output = self.process.stdout
        readable = select.select([output], [], [], PATIENCE_SECONDS)[0]
        assert readable and output.readline() == "ready\n", f"the client {self.name} did not start"
        threading.Thread(target=self._read_outcomes, daemon=True).start()

    def send(self, operation, node):
        """Returns a function that waits for the outcome and stores it in the operation."""
        answer = self.pending[operation.id] = Future()
        with self.lock:
            print(operation.id, node, self.kinds.index(operation.kind), *operation.values(), file=self.process.stdin,
                  flush=True)

        def wait():
            try:
                operation.outcome, operation.detail = answer.result(PATIENCE_SECONDS)
            except TimeoutError:
                raise AssertionError(f"the client reported no outcome of {operation}") from None
        return wait

    def _read_outcomes(self):
        for line in self.process.stdout:
            number, outcome, detail = line.split(" ", 2)
            # The Python driver can report a late response after its timeout. An application sees only the first.
            if answer := self.pending.pop(int(number), None):
                answer.set_result((outcome, detail.strip()))
        while self.pending:
            self.pending.popitem()[1].set_exception(AssertionError(f"the client {self.name} has ended"))
