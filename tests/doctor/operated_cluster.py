"""A cluster with an application, and an operator who runs the commands that the doctor prints."""
import json
import re
import subprocess

from doctor.application import Application
from harness import BIN, Cluster, eventually
from harness.programs import environment

# The commands that the doctor must print as comments.
HARMFUL = re.compile("DELETES|GIVES UP|MAY BRING BACK|ONLY|CUTS|REFUSES|DROP |DELETE |ALTER |systemctl restart|sed -i|apt install")

# The shell has no PATH. Host programs only write down their arguments, and act_as_host applies them to a node.
STAND_INS = r"""
note() { printf '%s\0' "$@" >"$HOST_REQUEST"; }
sudo() { note "$@"; }
tholosd() { note tholosd "$@"; }
tholos() { "$TOOL" "$@"; }
PATH=/nonexistent
"""


class OperatedCluster(Cluster):
    def __init__(self, **settings):
        super().__init__(**settings)
        self.application, self.authority = Application(self.session), self.directory / "ca"
        self.env |= {"LOCATION": self.location, "CA_DIRECTORY": self.authority}  # The doctor's commands leave these to the operator.

    def session(self, on=None, **options):
        """It uses only one node, by default the first."""
        return self.connect(on or self.nodes[0], protocol_version=4, schema_metadata_enabled=False, **options)

    def create_table(self, replicas=1, columns="k text PRIMARY KEY, v text"):
        super().create_table(replicas, columns)
        key = {"k": "'application'" if columns.startswith("k text") else "-1"}
        self.application.use_table({**key, "c": "0"} if "(k, c)" in columns else key)

    def findings(self, *words, **options):
        """Every call also checks the order of the findings and the exit code."""
        ran = self.run(*words, "doctor", "--json", **options)
        report = json.loads(ran.stdout)
        codes = [{"notice": 0, "warning": 1, "critical": 3}[finding["severity"]] for finding in report["findings"]]
        assert codes == sorted(codes, reverse=True) and ran.returncode == max(codes, default=0), ran
        assert report["healthy"] == (ran.returncode == 0), ran
        return report["findings"]

    def reported(self, check, severity="warning", subject=""):
        def matching(findings):
            return [f for f in findings if (f["check"], f["severity"]) == (check, severity) and subject in f["subject"]]
        return matching(eventually(self.findings, matching))[0]

    def gone(self, check):
        """The absence of a finding counts only if every node has run every check."""
        eventually(self.findings, lambda findings: not {check, "not_checked", "node_down"} & {f["check"] for f in findings})

    def apply(self, commands, uncomment=False):
        with self.application.unharmed():
            self.paste(commands, uncomment)

    def paste(self, commands, uncomment=False, on=None):
        """Runs the commands in a shell. A check passes `uncomment` to run those that can harm on purpose."""
        assert commands and uncomment == any(command.startswith("# ") for command in commands), commands
        hosts_changed = False
        request = self.directory / "host-request"
        for printed in commands:
            command = printed.removeprefix("# ")
            assert command != printed or not HARMFUL.search(printed), printed
            env = environment(self.tool_env(on) | {"TOOL": BIN / "tholos", "HOST_REQUEST": request})
            ran = subprocess.run(["/bin/sh", "-ec", STAND_INS + command], capture_output=True, text=True, timeout=600, env=env,
                                 cwd=self.directory, check=False)
            assert ran.returncode == 0, f"{command}: {ran.stdout}{ran.stderr}"
            if request.exists():
                words = request.read_text().split("\0")[:-1]
                request.unlink()
                self.act_as_host(re.search(r"  # on (.*?)(  #|$)", command)[1], words)
                hosts_changed = True
        if hosts_changed:
            self.wait_up()

    def act_as_host(self, host, words):
        if words[0] == "tholosd":
            assert words[1:3] == ["--config", str(self.nodes[0].config)], words
            self.add(rack="third" if "third rack" in host else "rack1").start(*words[3:])
            return
        node = self.nodes[self.addresses.index(host)]
        if words == ["systemctl", "restart", "tholosd"]:
            node.kill()
            node.start()
        elif words == ["systemctl", "start", "tholosd"]:
            if not node.process:
                node.start()
        elif words == ["chronyc", "makestep"]:
            node.fake_clock(0)
        elif words[:2] == ["apt", "install"]:
            node.program = BIN / "tholosd"
        else:
            assert words[0] == "sed" and words[-1] == str(node.config), words
            subprocess.run(words, check=True)

    def fix(self, finding, uncomment=False):
        with self.application.unharmed():
            self.paste(finding["commands"], uncomment)
            self.gone(finding["check"])


def report(cluster, *words, code=0, **options):
    ran = cluster.run(*words, "--json", **options)
    assert ran.returncode == code, ran
    printed = json.loads(ran.stdout)
    assert printed["ok"] == (code == 0) == ("error" not in printed), ran
    return printed


def rows_of(session, view):
    return list(session.execute(f"SELECT * FROM system_views.{view}"))


def read_bundle(cluster):
    """Returns the text of each file, and checks that none has the word that marks the tests' passwords and values."""
    path = cluster.directory / "bundle.tar.gz"
    ran = cluster.run("doctor", "--bundle", path)
    assert "wrote" in ran.stderr, ran
    subprocess.run(["tar", "-xzf", path, "-C", cluster.directory], check=True)
    root = cluster.directory / "tholos-doctor"
    files = {str(file.relative_to(root)): file.read_text() for file in root.rglob("*") if file.is_file()}
    for name, text in files.items():
        assert "secret" not in text and b"secret".hex() not in text.lower(), f"{name}: {text}"
    return files
