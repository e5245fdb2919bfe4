"""One tholosd. Tests and benchmarks start it only here."""
import contextlib
import http.client
import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

from harness.programs import BIN, environment
from harness.waiting import PATIENCE_SECONDS

HTTP_PORT = 9180


class Node:
    """Cluster.add makes it. `address`, `program`, `wrapper`, `env` and the settings may change between two starts."""

    def __init__(self, directory, address, settings, network):
        self.directory, self.address, self._network = directory, address, network
        self.data, self.config, self.log_file = directory / "data", directory / "tholos.yaml", directory / "log"
        self.program, self.env, self.process = BIN / "tholosd", {}, None
        self.wrapper = []  # A command that execs the server, such as taskset.
        self.data.mkdir(parents=True)
        self.config.touch(0o600)
        self.log_file.touch()
        self.settings = {}
        self.configure(**settings)

    def __repr__(self):
        return f"node {self.address}"

    @property
    def socket(self):
        return self.data / "tholos.sock"

    def configure(self, **settings):
        """Writes the settings file. None takes a setting out of it."""
        self.settings = {key: value for key, value in (self.settings | settings).items() if value is not None}
        self.config.write_text("".join(f"{key}: {json.dumps(value, default=str)}\n" for key, value in self.settings.items()))

    def start(self, *flags, **options):
        """Returns at once. `options` are those of subprocess.Popen."""
        assert not self.process, f"{self} runs already"
        command = [*self.wrapper, self.program, "--config", self.config, "--data", self.data, "--listen", self.address, *flags]
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(list(map(str, command)), stdout=log, stderr=log, env=environment(self.env),
                                            restore_signals=False, pass_fds=[self._network.lock.fileno()], **options)

    def wait(self):
        """Returns the exit code."""
        code, self.process = self.process.wait(PATIENCE_SECONDS), None
        return code

    def stop(self):
        self.process.terminate()
        code = self.wait()
        assert code == 0, f"{self} ended with {code}:\n{self.log()[-3000:]}"

    def kill(self):
        if self.process:
            self.process.kill()
            self.wait()

    def pause(self):
        """Returns when the process has stopped."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def refusal(self, *flags):
        """Starts the node, which must end with an error. Returns what it has logged."""
        before = len(self.log())
        self.start(*flags)
        assert self.wait() != 0, f"{self} ended without an error"
        return self.log()[before:]

    def log(self):
        return self.log_file.read_text(errors="replace")

    def http(self, path, method="GET", body=None, headers=None):
        """Returns the status and the text. The status is 0 if the node does not respond."""
        port = self.settings.get("http_port", HTTP_PORT)
        with contextlib.closing(http.client.HTTPConnection(self.address, port, timeout=30)) as connection:
            try:
                connection.request(method, path, body, headers or {})
                response = connection.getresponse()
                return response.status, response.read().decode()
            except OSError as error:
                return 0, str(error)

    def metric(self, name):
        """The sum of the metric's series, of which there must be one at least. `name` may go on with the first labels."""
        status, text = self.http("/metrics")
        assert status == 200, text
        values = re.findall(rf"^{re.escape(name)}(?![a-z_0-9]).* (\S+)$", text, re.MULTILINE)
        assert values, f"{self} has no metric {name}"
        return sum(map(float, values))

    def cpu_seconds(self):
        return time.clock_gettime(~self.process.pid << 3 | 2)  # This is Linux's clock id for the CPU time of a process.

    def memory_mib(self, field="VmRSS"):
        """A field of /proc/PID/status."""
        return int(re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) / 1024

    def fake_clock(self, seconds):
        """Sets the offset of the wall clock. The first call takes effect at the next start, and later ones within a second."""
        libraries = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        assert libraries, "libfaketime is not installed"
        (self.directory / "clock.new").write_text(f"{seconds:+d}\n")
        os.rename(self.directory / "clock.new", self.directory / "clock")
        self.env |= {"LD_PRELOAD": libraries[0], "FAKETIME_TIMESTAMP_FILE": self.directory / "clock", "FAKETIME_CACHE_DURATION": "1",
                     "NO_FAKE_STAT": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}
