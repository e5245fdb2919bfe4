"""Three nodes under load back up to SeaweedFS and are destroyed. Five nodes, and then one, restore the moment before a
mistaken DELETE. A node and the S3 server are killed during a backup and during a restore.

THOLOS_MEGABYTES (1000) of rows with 1,000 random bytes are on each of three replicas. SeaweedFS comes from conda-forge, unless `weed`
is installed. With -s the times are printed beside those of curl for the same objects. A ratio above 2 does not fail the test.
"""
import contextlib
import datetime
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from backup.mock_s3 import KEY_ID, SECRET
from harness import ROOT, Cluster, Network, eventually, tool
from harness.digest import digest
from harness.s3 import use_s3

pytestmark = [pytest.mark.long, pytest.mark.story]

ROWS = int(os.environ.get("THOLOS_MEGABYTES", 1000)) * 1000
AT = ("--location", "s3://bucket/shop")
TABLES = ("tholos_bench.rows", "tholos_bench.orders")


def curl(path, *flags):
    return subprocess.run(["curl", "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{KEY_ID}:{SECRET}", "-H",
                           "x-amz-content-sha256: UNSIGNED-PAYLOAD", *flags, f"{os.environ['AWS_ENDPOINT_URL']}/{path}"],
                          capture_output=True, check=True).stdout


def objects(prefix):
    listing = curl(f"bucket?list-type=2&prefix={prefix.replace('/', '%2F')}").decode()
    assert "<IsTruncated>true" not in listing
    return {key: int(size) for key, size in re.findall(r"<Key>(.*?)</Key>.*?<Size>(\d+)</Size>", listing)}


def timed(function, *arguments):
    os.sync()
    began = time.monotonic()
    function(*arguments)
    return time.monotonic() - began


def three_at_once(function, items):
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(function, items))


def report(what, seconds, plain, size):
    print(f"  {what}: {size / 1e6:.0f} MB in {seconds:.1f} s; a plain copy takes {plain:.1f} s; ratio {seconds / plain:.2f}")


class SeaweedFs:
    def __init__(self, directory, address):
        self.program = shutil.which("weed") or ROOT / "build/seaweedfs/bin/weed"
        if not Path(self.program).exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", ROOT / "build/seaweedfs", "-c", "conda-forge", "seaweedfs"],
                           check=True)
        self.directory, self.address, self.process = directory, address, None
        directory.mkdir()
        (directory / "s3.json").write_text(json.dumps({"identities": [{
            "name": "tholos", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))

    def start(self):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "server", "-dir=.", f"-ip={self.address}", "-master.telemetry=false", "-volume.max=100", "-s3",
                 "-s3.config=s3.json", "-s3.port.iceberg=0"], cwd=self.directory, stdout=log, stderr=log)
        eventually(self.answers)

    def answers(self):
        """It takes requests before it can store an object."""
        with contextlib.suppress(subprocess.CalledProcessError):
            if b"<Name>bucket</Name>" not in curl(""):
                curl("bucket", "-X", "PUT")
            curl("bucket/probe", "-T", self.directory / "s3.json")
            return True
        return False

    def kill(self):
        self.process.kill()
        self.process.wait()


class Writer(threading.Thread):
    """Writes numbered rows at QUORUM, and repeats each until it is acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.written, self.stopping = cluster, 0, threading.Event()
        self.start()

    def run(self):
        while not self.stopping.wait(0.05):
            rows = "".join(f"INSERT INTO tholos_bench.orders (id, note) VALUES ({row}, 'order {row}');"
                           for row in range(self.written, self.written + 100))
            with contextlib.suppress(AssertionError):
                self.cluster.cql(f"CONSISTENCY QUORUM; {rows}")
                self.written += 100

    def stop(self):
        self.stopping.set()
        self.join()


class Story:
    def __init__(self, work, cleanup):
        self.work, self.cleanup = work, cleanup
        address = cleanup.enter_context(Network()).new_address()
        cleanup.enter_context(use_s3(f"http://{address}:8333"))
        self.s3 = SeaweedFs(work / "s3", address)
        cleanup.callback(self.s3.kill)
        self.s3.start()
        self.cluster = self.loaded = self.moment = self.digests = None

    def new_cluster(self, size, **settings):
        if self.cluster:
            self.cluster.close()
        self.cluster = self.cleanup.enter_context(Cluster(**settings))
        self.cluster.start(size)

    def write(self, *flags):
        said = self.cluster.tool("bench", "--rows", str(10**12), "--value-bytes", "1000", "--in-flight", "64", *flags, "write")
        heads, values = (re.split(r"  +", line.strip()) for line in said.splitlines() if "op/s" in line or line.startswith("write "))
        return int(values[heads.index("op/s")].replace(",", ""))

    def kill_midway(self, *words):
        """Kills a node and the S3 server once the job has done a tenth, and starts them again."""
        def is_midway():
            assert job.poll() is None, f"the job ended too early: {job.stdout.read()}"
            found = re.search(r"This node runs a .*, ([\d.]+) (\w+) of ([\d.]+) (\w+)", self.cluster.tool("backup", "status"))
            units = {"KiB": 2**10, "MiB": 2**20, "GiB": 2**30}
            return found and 10 * float(found[1]) * units.get(found[2], 1) > float(found[3]) * units.get(found[4], 1)

        job = self.cluster.begin(*words)
        eventually(is_midway, seconds=600)
        self.cluster.nodes[1].kill()
        self.s3.kill()
        time.sleep(3)
        assert job.poll() is None, f"the job ended too early: {job.stdout.read()}"
        self.s3.start()
        self.cluster.nodes[1].start()
        said = job.communicate(timeout=1200)[0]
        assert job.returncode == 0, said
        self.cluster.wait_up()

    def compare(self):
        for table in TABLES:
            assert digest(self.cluster, table) == self.digests[table], table


@pytest.fixture(scope="module")
def story():
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as cleanup:
        yield Story(Path(work), cleanup)


def test_load(story):
    story.new_cluster(3, shards=1)
    story.loaded = 0
    while story.loaded < ROWS:
        story.loaded += 2 * story.write("--seconds", "2", "--seed", str(story.loaded + 1))
    story.cluster.cql("CREATE TABLE tholos_bench.orders (id int PRIMARY KEY, note text)")
    for node in story.cluster.nodes:
        for words in (("flush",), ("compact", "tholos_bench.rows"), ("nodetool", "disableautocompaction")):
            story.cluster.tool(*words, on=node)


def test_backup_beside_a_plain_copy(story):
    files = list(enumerate(story.cluster.directory.glob("*/data/tables/tholos_bench.rows-*/*.sst")))
    plain = timed(three_at_once, lambda file: curl(f"bucket/plain/{file[0]}", "-T", file[1]), files)
    seconds = timed(story.cluster.tool, "backup", "create", *AT)
    report("backup", seconds, plain, sum(objects("shop/data/").values()))


def test_a_second_backup_sends_little(story):
    before = sum(objects("shop/").values())
    story.write("--seconds", "5", "--rate", str(story.loaded // 500), "--seed", "999999999")
    story.cluster.tool("backup", "create", *AT)
    share = sum(objects("shop/").values()) / before - 1
    print(f"  after 1 % new writes it sends {100 * share:.1f} %")
    assert 0 < share <= 0.05


def test_backup_under_load_with_kills_and_a_mistake(story):
    cluster = story.cluster
    writer = Writer(cluster)
    story.kill_midway("backup", "create", "--full", *AT)
    cluster.tool("backup", "schedule", "--ship-logs", "1s", *AT)
    eventually(lambda: "Can be restored" in tool("backup", "list", *AT), seconds=600)
    story.write("--seconds", "2", "--seed", "888888888")
    writer.stop()
    story.digests = {table: digest(cluster, table, "ALL") for table in TABLES}
    assert story.digests["tholos_bench.orders"][0] >= writer.written > 0
    print(f"  {story.digests['tholos_bench.rows'][0]} rows, and {writer.written} written during the backups")
    story.moment = datetime.datetime.now(datetime.UTC)
    cluster.cql(f"DELETE FROM tholos_bench.orders WHERE id IN ({', '.join(map(str, range(100)))})")
    shipped = (story.moment + datetime.timedelta(seconds=2)).strftime("%Y-%m-%dT%H:%M:%S")
    eventually(lambda: tool("backup", "list", *AT).split()[-1] > shipped)
    story.new_cluster(5, shards=1)
    assert "All checksums are right" in tool("backup", "verify", *AT)


def test_restore_into_five_nodes_with_kills(story):
    story.kill_midway("backup", "restore", "--all", "--at", story.moment.isoformat(), *AT)
    story.compare()


def test_restore_into_one_node_beside_a_plain_copy(story):
    story.new_cluster(1, shards=None)
    keys = objects("plain/")

    def download():
        three_at_once(lambda key: curl(f"bucket/{key}", "-o", story.work / key), keys)
        os.sync()

    (story.work / "plain").mkdir()
    plain = timed(download)
    shutil.rmtree(story.work / "plain")
    seconds = timed(story.cluster.tool, "backup", "restore", "--all", "--at", story.moment.isoformat(), *AT)
    report("restore", seconds, plain, sum(keys.values()))
    story.compare()


def test_a_damaged_or_missing_object_is_named_and_nothing_is_half_restored(story):
    ids = re.findall(r"^(\d{8}T\S+)", tool("backup", "list", *AT), re.MULTILINE)
    tool("backup", "prune", *ids[:-1], *AT)
    stored = objects("shop/data/")
    key, copy = max(stored, key=stored.get), story.work / "damaged"
    curl(f"bucket/{key}", "-o", copy)
    with open(copy, "r+b") as file:
        file.seek(stored[key] // 2)
        file.write(b"damaged!")
    for damage in (("-T", copy), ("-X", "DELETE")):
        curl(f"bucket/{key}", *damage)
        assert key in tool("backup", "verify", *AT, code=1)
        assert key in story.cluster.tool("backup", "restore", "--all", "--replace", "--at", story.moment.isoformat(), *AT,
                                         warnings=True)
        story.compare()
    # The other replicas have covered that hole. Now they lose their largest files too.
    lost = sorted(stored, key=stored.get)[-3:]
    for key in lost:
        curl(f"bucket/{key}", "-X", "DELETE")
    said = story.cluster.tool("backup", "restore", "--all", "--replace", "--backup", ids[-1], *AT, code=1)
    assert any(key in said for key in lost), said
    story.compare()
