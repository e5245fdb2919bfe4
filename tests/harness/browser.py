"""Chromium, and the web applications of examples/. The directory of a test that uses them needs Playwright in its requirements.txt."""
import contextlib
import http.client
import os
import shutil
import subprocess
from pathlib import Path
from urllib.parse import urlencode

from playwright.sync_api import sync_playwright

from harness.programs import ROOT
from harness.waiting import eventually

MARKUP = "<img src=x onerror=alert(1)>"
SCREENSHOTS = Path(os.environ["THOLOS_SCREENSHOTS"]) if "THOLOS_SCREENSHOTS" in os.environ else None  # Tests save them in this directory.
FLAGS = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.*"]


@contextlib.contextmanager
def chromium():
    """No host name resolves in it, so neither the browser nor a faulty page reaches another machine."""
    if not shutil.which("chromium"):
        subprocess.run([ROOT / "deploy/install-dependencies", "chromium"], check=True)
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium"), args=FLAGS)


def shows(window, selector, texts, seconds=60):
    eventually(window.locator(selector).all_text_contents, lambda shown: shown == texts, seconds=seconds)


class Backend:
    """The server of examples/NAME. It prefers the last node, and ends with the cluster."""

    def __init__(self, cluster, name, port):
        self.cluster, self.program, self.host, self.port = cluster, ROOT / "examples" / name / "run", cluster.network.new_address(), port
        self.url, self.process, self.log = f"http://{self.host}:{port}", None, cluster.directory / "backend.log"
        subprocess.run([self.program, "--install"], check=True)
        cluster.callback(self.kill)
        self.start()

    def start(self):
        def is_up():
            assert self.process.poll() is None, f"the backend has ended: {self.log.read_text()}"
            return self.request("/").status == 200

        nodes = [f"{address}:9043" for address in reversed(self.cluster.addresses)]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([self.program, "--listen", self.host, "--nodes", *nodes], stdout=log, stderr=log)
        eventually(is_up, despite=ConnectionError)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def request(self, path, form=None, **headers):
        with contextlib.closing(http.client.HTTPConnection(self.host, self.port, timeout=60)) as connection:
            connection.request("POST" if form else "GET", path, form and urlencode(form),
                               {"Origin": self.url, "Content-Type": "application/x-www-form-urlencoded", **headers})
            response = connection.getresponse()
            response.text = response.read().decode()
            return response
