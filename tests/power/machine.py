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
import struct
import subprocess
import tempfile

from harness import Cluster, eventually
from power.connection import ONE, Connection, ServerError

# XFS has the same request and flag, as XFS_IOC_GOINGDOWN.
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2
# The disk is small, so that compactions go in steps.
DISK_SIZE, PLATTER_SIZE = "450M", "800M"
# Small memtables are flushed often.
SETTINGS = {"balance_after": 0, "memory": "256MiB", "memtable_memory": "8MiB", "clock_skew_max": "500ms"}
START_SECONDS_MAX = 90


def run(*words):
    ran = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    if ran.returncode != 0:
        raise OSError(f"{' '.join(ran.args)}: {(ran.stdout + ran.stderr).strip()}")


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


class Machine(Cluster):
    """It has one node, and begins without power. At its end it also removes the mounts and the images."""

    start_seconds_max = START_SECONDS_MAX

    def __init__(self, file_system, commitlog_sync, barriers, encrypted):
        super().__init__(commitlog_sync=commitlog_sync, **SETTINGS)
        self.file_system, self.barriers, self.mounts = file_system, barriers, []
        self.callback(self._release)
        # The node's log and settings lie outside the disk, so a cut loses none of them. So does the key file, as the guide demands.
        self.key = self.directory / "master.key" if encrypted else None
        self.node = self.add(master_key=self.key)
        self.cache, self.data = self.directory / "cache", self.node.data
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
        self.node.configure(shards=shards)
        self.node.start()

    def cut_power(self):
        self.assert_no_crash()
        self.node.pause()
        # The cache goes first, so that nothing that the upper file system still writes can reach the platter.
        shut_down(self.cache)
        shut_down(self.data)
        self.node.kill()
        while self.mounts:
            # The kernel releases the files of a dead process, and the image of a loop device, with a delay.
            eventually(lambda: run("umount", self.mounts[-1]), lambda _: True, seconds=30, despite=OSError)
            self.mounts.pop()

    def sync(self):
        """Makes all that was written so far durable, even without barriers."""
        run("sync", "--file-system", self.data, self.cache)

    def await_connection(self):
        """Waits until the node responds to a query. Returns None, and leaves no process, if it ends instead or takes too long."""
        def attempt():
            if self.node.process.poll() is not None:
                return None
            connection = Connection(self.node.address)
            connection.select("SELECT key FROM system.local", consistency=ONE)
            return connection
        connection = eventually(attempt, lambda _: True, seconds=START_SECONDS_MAX, despite=(OSError, ServerError), every=0.1,
                                required=False)
        if not connection:
            self.node.kill()
        return connection

    def key_ids(self):
        return set(re.findall(r"^([0-9a-f]{16}) ", self.key.read_text(), re.M))

    def rotate_key(self):
        """Returns the new key's id, once the node has recorded it."""
        old = self.key_ids()
        self.tool("encryption", "rotate-key", self.key)
        (new,) = self.key_ids() - old
        eventually((self.data / "encryption").read_text, lambda recorded: new in recorded, seconds=START_SECONDS_MAX, every=0.1)
        return new

    def metric(self, name):
        """The sum over all labels, or 0 while the node serves no metrics."""
        with contextlib.suppress(AssertionError):
            return self.node.metric(f"tholos_{name}")
        return 0

    def sstable_files(self, keyspace):
        return set(glob.glob(f"{self.data}/tables/{keyspace}.*/*.sst*"))

    def log_tail(self):
        return "\n".join(self.node.log().splitlines()[-5:])

    def _mount(self, image, mount_point, options):
        mount_point.mkdir(exist_ok=True)
        run("mount", "-o", options, image, mount_point)
        self.mounts.append(mount_point)

    def _release(self):
        for mount_point in reversed(self.mounts):
            run("umount", "--lazy", mount_point)
