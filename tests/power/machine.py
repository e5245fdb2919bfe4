"""A real node on a real file system, whose power can be cut.

    tholosd
    data/     the node's file system, in the image cache/image    its page cache is the machine's memory
    cache/    a second file system, in the image `platter`        its page cache is the disk's volatile cache
    platter   an ordinary file                                    it survives a cut

A loop device turns a flush of the disk's cache into a sync of its image. A cut freezes the process and shuts both file systems down
without a sync, so only what reached the disk and was flushed there is sure to remain. Copying a mounted image would not do, because
the copy would mix blocks of different times.
"""
import contextlib
import fcntl
import glob
import os
import re
import shutil
import signal
import struct
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path

from connection import ONE, Connection, ServerError
from harness import BIN

ADDRESS = os.environ.get("THOLOS_POWER_ADDRESS", "127.0.91.1")
# XFS has the same request and flag, as XFS_IOC_GOINGDOWN.
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2
# The disk is small, so that compactions go in steps.
DISK_SIZE, PLATTER_SIZE = "450M", "800M"
# Small memtables are flushed often.
SETTINGS = ["balance_after=0", "memory=256MiB", "memtable_memory=8MiB", "clock_skew_max=500ms"]
START_SECONDS_MAX = 90


def run(*words):
    ran = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    if ran.returncode != 0:
        raise OSError(f"{' '.join(ran.args)}: {(ran.stdout + ran.stderr).strip()}")


def wait_for(condition, seconds, interval=0.1):
    """Returns the condition's first true value, or its last one."""
    give_up = time.monotonic() + seconds
    while not (value := condition()) and time.monotonic() < give_up:
        time.sleep(interval)
    return value


def missing_requirement(file_system):
    """What keeps this host from running a Machine, or None."""
    if os.geteuid() != 0:
        return "it needs root, to mount file systems"
    for program in ("unshare", "mkfs.ext4", f"mkfs.{file_system}"):
        if not shutil.which(program):
            return f"it needs the program {program}"
    with tempfile.TemporaryDirectory(prefix="power-") as directory:
        try:
            run("truncate", "-s", DISK_SIZE, f"{directory}/image")
            run(f"mkfs.{file_system}", "-q", f"{directory}/image")
            # The mount ends with its namespace.
            run("unshare", "--mount", "mount", "-o", "loop", f"{directory}/image", directory)
        except OSError as error:
            return f"it needs loop devices, mount namespaces and a kernel with {file_system} ({error})"
    return None


def shut_down(mount_point):
    """Makes the file system drop what it has not written, including its journal, and fail all further I/O."""
    # On a plain directory, the request would shut down the host's file system.
    if not os.path.ismount(mount_point):
        raise OSError(f"{mount_point} is not a mount point")
    descriptor = os.open(mount_point, os.O_RDONLY)
    try:
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
    finally:
        os.close(descriptor)


class Machine(contextlib.ExitStack):
    """It begins without power. Leaving its `with` block kills the node, and removes the mounts and the images."""

    def __init__(self, file_system, commitlog_sync, barriers, encrypted):
        super().__init__()
        self.file_system, self.commitlog_sync, self.barriers = file_system, commitlog_sync, barriers
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="power-")))
        self.cache, self.data = self.directory / "cache", self.directory / "data"
        self.process, self.mounts = None, []
        self.callback(self._release)
        # The key file lies outside the disk, as the guide demands.
        self.key = self.directory / "master.key" if encrypted else None
        if self.key:
            self.tool("encryption", "create-key", self.key)

    def power_on(self, shards):
        """Mounts the disk, which it formats the first time, and starts the node without waiting for it."""
        platter, image = self.directory / "platter", self.cache / "image"
        is_new = not platter.exists()
        if is_new:
            run("mkfs.ext4", "-q", platter, PLATTER_SIZE)
        self._mount(platter, self.cache, "loop")
        if is_new:
            run("truncate", "-s", DISK_SIZE, image)
            run(f"mkfs.{self.file_system}", "-q", image)
            run("sync", "--file-system", image)
        self._mount(image, self.data, "loop" if self.barriers else "loop,nobarrier")
        settings = [f"--set={each}" for each in (*SETTINGS, f"commitlog_sync={self.commitlog_sync}")]
        if self.key:
            settings.append(f"--set=master_key={self.key}")
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [BIN / "tholosd", "--data", self.data, "--listen", ADDRESS, "--seeds", ADDRESS, "--shards", str(shards), *settings],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def cut_power(self):
        assert self.is_running(), f"the node ended by itself:\n{self.log_tail()}"
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        # The cache goes first, so that nothing that the upper file system still writes can reach the platter.
        shut_down(self.cache)
        shut_down(self.data)
        self._kill()
        while self.mounts:
            # The kernel releases the files of a dead process, and the image of a loop device, with a delay.
            if not wait_for(lambda: subprocess.run(["umount", self.mounts[-1]], capture_output=True, check=False).returncode == 0, 30):
                raise OSError(f"{self.mounts[-1]} stays busy")
            self.mounts.pop()

    def sync(self):
        """Makes all that was written so far durable, even without barriers."""
        run("sync", "--file-system", self.data, self.cache)

    def is_running(self):
        return self.process.poll() is None

    def connect(self):
        """Waits until the node responds to a query. Returns None if it ends instead, or takes too long."""
        give_up = time.monotonic() + START_SECONDS_MAX
        while self.is_running() and time.monotonic() < give_up:
            try:
                connection = Connection(ADDRESS)
                connection.select("SELECT key FROM system.local", consistency=ONE)
                return connection
            except (OSError, ServerError):
                time.sleep(0.1)
        return None

    def tool(self, *words):
        run(BIN / "tholos", "--host", ADDRESS, *words)

    def begin_tool(self, *words):
        return subprocess.Popen([BIN / "tholos", "--host", ADDRESS, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)

    def key_ids(self):
        return set(re.findall(r"^([0-9a-f]{16}) ", self.key.read_text(), re.M))

    def rotate_key(self):
        """Returns the new key's id, once the node has recorded it."""
        old = self.key_ids()
        self.tool("encryption", "rotate-key", self.key)
        (new,) = self.key_ids() - old
        assert wait_for(lambda: new in (self.data / "encryption").read_text(), START_SECONDS_MAX), "the node does not take the new key"
        return new

    def metric(self, name):
        """The sum over all labels, or 0 while the node serves no metrics."""
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{ADDRESS}:9180/metrics", timeout=10) as page:
                return sum(map(float, re.findall(rf"^tholos_{name}(?:{{.*}})? (\S+)", page.read().decode(), re.M)))
        except OSError:
            return 0

    def sstable_files(self, keyspace):
        return set(glob.glob(f"{self.data}/tables/{keyspace}.*/*.sst*"))

    def log(self):
        """The output of all starts. It lies outside the disk, so a cut loses none of it."""
        return (self.directory / "log").read_text(errors="replace")

    def log_tail(self):
        return "\n".join(self.log().splitlines()[-5:])

    def _mount(self, image, mount_point, options):
        mount_point.mkdir(exist_ok=True)
        run("mount", "-o", options, image, mount_point)
        self.mounts.append(mount_point)

    def _kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def _release(self):
        self._kill()
        for mount_point in reversed(self.mounts):
            run("umount", "--lazy", mount_point)
