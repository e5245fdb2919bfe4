"""Each client installs outside the checkout as its page says, and runs the README's example. It needs Go, PyPI and the Go module proxy."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import pytest
from harness import ROOT, Cluster

pytestmark = pytest.mark.long

MODULE, ANSWER = "tholos.invalid/tholos.git/client/go", "Go client and full featured SGF editor"
README, PYTHON, GO = ((ROOT / name).read_text() for name in ("README.md", "docs/reference/python.md", "docs/reference/go.md"))


def shell(script, directory, **variables):
    return subprocess.check_output(["bash", "-euc", script], cwd=directory, env={**os.environ, **variables}, text=True, timeout=900)


def example(cluster, page, language):
    return re.search(f"(?s)```{language}\n(.*?)```", page)[1].replace("127.0.0.1", cluster.addresses[0])


def commands(page, word):
    """Returns the indented block that has the word."""
    return next(block for block in re.findall(r"(?m)(?:^    .*\n)+", page) if word in block)


def make_repository(path):
    """A checkout of its own also has the changes that are not committed yet."""
    for name in ("client/python", "client/go"):
        shutil.copytree(ROOT / name, path / name, ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))
    shell("git init -qb main && git add . && git -c user.name=test -c user.email=test@tholos.invalid commit -qm clients", path)


@pytest.fixture(scope="module")
def cluster():
    with Cluster(shards=1) as cluster, pytest.MonkeyPatch.context() as patch:
        cluster.start(1)
        cluster.create_keyspace("debian", 1)
        cluster.cql(f"""CREATE TABLE debian.packages (section text, name text, description text, PRIMARY KEY (section, name));
                        INSERT INTO debian.packages (section, name, description) VALUES ('games', 'qgo', '{ANSWER}')""")
        make_repository(checkout := cluster.directory / "checkout")
        patch.setenv("CHECKOUT", str(checkout))
        patch.setenv("URL", checkout.as_uri())
        yield cluster


def run_python(cluster, install):
    printed = shell(f"""{sys.executable} -m venv venv; . venv/bin/activate
                        {install}
                        ls venv/lib/*/site-packages/tholos/{{py.typed,v1/tholos_pb2.pyi}}
                        python -Ic "$FIRST"; python -Ic "$SECOND" """,
                    tempfile.mkdtemp(dir=cluster.directory), FIRST=example(cluster, README, "python"),
                    SECOND=example(cluster, PYTHON, "python"))
    assert printed.endswith(f"\n{ANSWER}\nqgo {ANSWER}\n"), printed


def run_go(cluster, install):
    """The module cache is new, and the usual one serves the dependencies as a proxy. Git can reach only files."""
    program = Path(tempfile.mkdtemp(dir=cluster.directory))
    (program / "main.go").write_text(example(cluster, GO, "go"))
    (program / "gitconfig").write_text('[protocol]\nallow = never\n[protocol "file"]\nallow = always\n')
    cache = shell("go mod download && go mod tidy && go env GOMODCACHE", cluster.directory / "checkout/client/go").strip()
    printed = shell(f"go mod init example.com/app\n{install}\ngo run .", program, GIT_CONFIG_GLOBAL=program / "gitconfig", GOSUMDB="off",
                    GOMODCACHE=f"{program}-cache", GOPROXY=f"file://{cluster.directory}/proxy,file://{cache}/cache/download",
                    GOFLAGS="-modcacherw -trimpath")
    assert printed == ANSWER + "\n", printed


def test_python_from_a_wheel(cluster):
    run_python(cluster, 'pip wheel --no-deps "$CHECKOUT/client/python"; pip install ./tholos-*.whl')


def test_python_from_git(cluster):
    run_python(cluster, commands(PYTHON, "git+").splitlines()[-1])


def test_go_from_a_checkout(cluster):
    run_go(cluster, commands(GO, "-replace"))


def test_go_from_git(cluster):
    run_go(cluster, commands(GO, "insteadOf"))


def test_go_from_a_module_zip(cluster):
    source, versions = ROOT / "client/go", cluster.directory / "proxy" / MODULE / "@v"
    versions.mkdir(parents=True)
    (versions / "v0.5.0.info").write_text('{"Version": "v0.5.0"}')
    shutil.copy(source / "go.mod", versions / "v0.5.0.mod")
    with zipfile.ZipFile(versions / "v0.5.0.zip", "w") as archive:
        for path in filter(Path.is_file, source.rglob("*")):
            archive.write(path, f"{MODULE}@v0.5.0/{path.relative_to(source)}")
    run_go(cluster, f"go get {MODULE}/tholos@v0.5.0")
