"""Where the programs are, and how the tool is run."""
import os
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("THOLOS_BIN", ROOT / "build/bin")).resolve()
SEED = int(os.environ.get("THOLOS_SEED", 1))


def released(commit):
    """The directory with the server of an earlier release, which is built at first."""
    return Path(subprocess.check_output([ROOT / "tests/cluster/released-build", commit], text=True).strip())


def environment(env=None):
    """The host and the login of whoever runs the tests must not reach the programs."""
    inherited = {name: value for name, value in os.environ.items() if name not in ("THOLOS_HOST", "THOLOS_USER", "THOLOS_PASSWORD")}
    return inherited | {name: str(value) for name, value in (env or {}).items()}


def run_tool(*words, env=None, timeout=1200, programs=BIN, **options):
    """Returns the finished process, whatever its exit code. `options` are those of subprocess.run."""
    return subprocess.run([programs / "tholos", *map(str, words)], env=environment(env), timeout=timeout, check=False,
                          **{"capture_output": True, "text": True, **options})


def output_of(ran, code=0, warnings=False):
    """Demands the exit code. Returns standard output, and after a failure or with `warnings` standard error too."""
    __tracebackhide__ = True
    assert ran.returncode == code, f"{' '.join(map(str, ran.args))} ended with {ran.returncode}:\n{ran.stdout}{ran.stderr}"
    return ran.stdout + ran.stderr if code or warnings else ran.stdout


def tool(*words, code=0, warnings=False, **options):
    return output_of(run_tool(*words, **options), code, warnings)
