"""The disk of one of three real nodes hangs, fails or crawls under load.

It needs root, loop devices and a C compiler, and an idle machine to compare latencies. The third node has a file system of its own, in a
private mount namespace.
"""
import contextlib
import os
import resource
import socket
import statistics
import subprocess
import time
from pathlib import Path

import grpc
import pytest
import tholos
from doctor.operated_cluster import OperatedCluster
from harness import Load, eventually
from tholos.v1 import tholos_pb2, tholos_pb2_grpc

pytestmark = pytest.mark.long
# Requests that begin this long after a fault must not notice it.
GRACE_SECONDS = 10
MEASURED_SECONDS = 15
SLOWDOWN = 100
# In its first ten minutes, a node restarts itself when its disk has worked for this long.
RESTART_SECONDS = 60
HEALTHY, SLOW, HANGING, FAILED = range(4)
INSERT, SELECT = "INSERT INTO k.t (k, v) VALUES (?, 'v')", "SELECT v FROM k.t WHERE k = ?"

# A library for LD_PRELOAD. It delays each sync by as many microseconds as the file $SYNC_DELAY has bytes. It needs no kernel module,
# but does not see io_uring.
SYNC_DELAY_SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
static void delay(void) {
  struct stat file;
  if (stat(getenv("SYNC_DELAY"), &file) == 0 && file.st_size > 0) usleep(file.st_size);
}
int fsync(int fd) { delay(); return REAL(fsync)(fd); }
int fdatasync(int fd) { delay(); return REAL(fdatasync)(fd); }
ssize_t pwritev2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  if (flags & RWF_DSYNC) delay();
  return REAL(pwritev2)(fd, parts, count, offset, flags);
}
ssize_t pwritev64v2(int, const struct iovec*, int, off64_t, int) __attribute__((alias("pwritev2")));
"""


@contextlib.contextmanager
def frozen(mount_point):
    """Another process thaws the file system when its input closes, so also if this one is killed."""
    if not mount_point.is_mount():
        raise OSError(f"{mount_point} is not a mount point, so the host's file system would freeze")
    with subprocess.Popen(["sh", "-c", 'read line; fsfreeze -u "$0"', mount_point], stdin=subprocess.PIPE, start_new_session=True):
        subprocess.run(["fsfreeze", "-f", mount_point], check=True)
        yield


def sleep_until(deadline):
    time.sleep(max(0, deadline - time.monotonic()))


def steps_of(client, write, read):
    """The reader reads the last acknowledged row, which a sick replica lacks."""
    newest = [f"{client} first"]
    write(newest)

    def write_next(number):
        write([f"{client} {number}"])
        newest[0] = f"{client} {number}"

    def read_newest(_):
        assert list(read(newest.copy())), "an acknowledged row is missing"
    return {f"{client} write": write_next, f"{client} read": read_newest}


def driver_steps(cluster):
    session = cluster.stock_session()
    insert, select = session.prepare(INSERT), session.prepare(SELECT)
    return steps_of("driver", lambda key: session.execute(insert, key), lambda key: session.execute(select, key))


@contextlib.contextmanager
def load_of_both_clients(cluster):
    """At the end, it checks that the table has all acknowledged rows."""
    cluster.cql("TRUNCATE k.t")
    with tholos.connect(*cluster.addresses, consistency="QUORUM") as client:
        steps = steps_of("tholos", lambda key: client.execute(INSERT, key), lambda key: client.execute(SELECT, key))
        with Load(steps | driver_steps(cluster), pause_seconds=0.02) as load:
            eventually(lambda: len(load.requests) > 200)
            load.assert_no_failure()
            yield load
        missing = acknowledged_keys(load) - {row.k for row in client.execute("SELECT k FROM k.t")}
    assert not missing, missing
    for kind in sorted({request.kind for request in load.requests}):
        requests = [request for request in load.requests if request.kind == kind]
        print(f"{kind}: {len(requests)} requests, {sum(bool(each.error) for each in requests)} failed, "
              f"the longest took {max(each.seconds for each in requests):.2f} s")


def acknowledged_keys(load):
    return {f"{client} {number}" for client in ("driver", "tholos") for number in load.acknowledged(f"{client} write")}


def takes_drivers(node):
    with socket.socket() as probe:
        return probe.connect_ex((node.address, 9042)) == 0


def grpc_refusal(node):
    with grpc.insecure_channel(f"{node.address}:9043", [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]) as channel:
        try:
            tholos_pb2_grpc.TholosStub(channel).Execute(tholos_pb2.ExecuteRequest(query="SELECT v FROM k.t WHERE k = 'a'"), timeout=10)
        except grpc.RpcError as error:
            return error.details()
    return ""


def assert_withdrawn(cluster, since, state, reason):
    *healthy, sick = cluster.nodes
    eventually(lambda: sick.http("/readyz"), lambda page: page[0] == 503 and "withdrawn" in page[1])
    seconds = time.monotonic() - since
    print(f"withdrawn after {seconds:.1f} s")
    assert seconds < GRACE_SECONDS
    sleep_until(since + GRACE_SECONDS)
    assert (sick.metric("tholos_disk_state"), sick.metric("tholos_node_withdrawn")) == (state, 1)
    assert not takes_drivers(sick)
    assert "withdrawn" in (refusal := grpc_refusal(sick)), refusal
    for node in cluster.nodes:
        status = cluster.tool("status", on=node, warnings=True)
        assert f"Node {sick.address}:9043: {reason}, so it has withdrawn" in status and status.count("\nUN ") == 2, status
    assert reason in cluster.reported("disk_sick", "critical", sick.address)["evidence"]
    for node in healthy:
        assert node.http("/readyz")[0] == 200
        assert reason in cluster.tool("can-stop", on=node, code=1)


def await_return(cluster):
    """Returns the seconds until the node was ready."""
    sick, began = cluster.nodes[2], time.monotonic()
    eventually(lambda: sick.http("/readyz"), lambda page: page[0] == 200)
    seconds = time.monotonic() - began
    print(f"ready {seconds:.1f} s after the end of the fault")
    assert takes_drivers(sick) and not grpc_refusal(sick) and sick.metric("tholos_node_withdrawn") == 0
    cluster.cql("CONSISTENCY ALL; INSERT INTO k.t (k) VALUES ('back')")
    cluster.wait_up()
    eventually(lambda: sick.metric("tholos_disk_state") == HEALTHY)
    cluster.gone("disk_sick")
    return seconds


@pytest.fixture(scope="module")
def cluster():
    os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # The children only exec.
    os.unshare(os.CLONE_NEWNS)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    with OperatedCluster(rack="a", balance_after=0, memory="512MiB") as cluster:
        *_, sick = [cluster.add() for _ in range(3)]
        image = cluster.directory / "image"
        subprocess.run(["mkfs.ext4", "-q", image, "1G"], check=True)
        subprocess.run(["mount", "-o", "loop", image, sick.data], check=True)
        cluster.callback(subprocess.run, ["umount", "--lazy", sick.data], check=True)
        cluster.start()
        cluster.tool("tasks", "--wait")
        cluster.create_table(3)
        yield cluster


def test_a_node_with_a_hanging_disk_withdraws_and_returns(cluster):
    with load_of_both_clients(cluster) as load:
        with frozen(cluster.nodes[2].data):
            began = time.monotonic()
            assert_withdrawn(cluster, began, HANGING, "its disk hangs")
            sleep_until(began + GRACE_SECONDS + MEASURED_SECONDS)
            load.assert_no_failure(since=began + GRACE_SECONDS)
        await_return(cluster)
    load.assert_no_failure(since=began + GRACE_SECONDS)


def test_a_node_with_a_failed_commit_log_restarts_itself(cluster):
    *healthy, sick = cluster.nodes
    pid = sick.process.pid

    def names():
        return [Path(f"/proc/{pid}/{file}").read_text() for file in ("comm", "cmdline")]
    names_before, limits = names(), resource.prlimit(pid, resource.RLIMIT_FSIZE)
    with load_of_both_clients(cluster) as load:
        # Neither hints nor repair bring these rows back, so the node must recover them from its own disk.
        cluster.tool("repair", "pause")
        cluster.cql("CREATE TABLE k.own (k int PRIMARY KEY); CONSISTENCY ALL;" +
                    "".join(f"INSERT INTO k.own (k) VALUES ({k});" for k in range(100)))
        # The node ignores SIGXFSZ like its parent, so its writes fail with EFBIG.
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, limits[1]))
        began = time.monotonic()
        assert_withdrawn(cluster, began, FAILED, "its disk has failed")
        resource.prlimit(pid, resource.RLIMIT_FSIZE, limits)
        assert RESTART_SECONDS - 1 < await_return(cluster) < RESTART_SECONDS + 30
    load.assert_no_failure(since=began + GRACE_SECONDS)
    assert "restarts to recover its commit log" in sick.log()
    assert sick.process.poll() is None and names() == names_before, names()
    for node in healthy:
        node.stop()
    assert "(100 rows" in (rows := cluster.tool("cql", "-e", "CONSISTENCY ONE; SELECT k FROM k.own", on=sick, warnings=True)), rows
    cluster.start()


def p99_after_grace(load):
    """Ends the load, and returns the milliseconds for each kind of request."""
    since = time.monotonic() + GRACE_SECONDS
    sleep_until(since + MEASURED_SECONDS)
    load.stop()
    load.assert_no_failure(since)
    return {kind: 1000 * statistics.quantiles([each.seconds for each in load.requests if each.kind == kind and each.began >= since],
                                              n=100, method="inclusive")[-1] for kind in ("driver write", "driver read")}


def test_a_crawling_disk_at_most_doubles_the_p99_of_a_dead_node(cluster):
    sick, library, delay = cluster.nodes[2], cluster.directory / "sync_delay.so", cluster.directory / "sync_delay"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], input=SYNC_DELAY_SOURCE, text=True, check=True)
    delay.touch()
    sick.stop()
    sick.env = {"LD_PRELOAD": library, "SYNC_DELAY": delay, "THOLOS_NO_IO_URING": "1"}
    cluster.start()
    steps = driver_steps(cluster)
    with Load(steps, pause_seconds=0.002) as load:
        time.sleep(6)  # The metric is the median of five probes, one a second.
        before = int(sick.metric("tholos_disk_sync_microseconds"))
        os.truncate(delay, SLOWDOWN * before)
        crawling = p99_after_grace(load)
    after, state = sick.metric("tholos_disk_sync_microseconds"), sick.metric("tholos_disk_state")
    print(f"a sync took {before / 1000:.2f} ms before, and takes {after / 1000:.2f} ms now")
    assert after >= SLOWDOWN * before > 0 and state == SLOW, state
    assert "its disk is slow" in cluster.reported("disk_sick", "notice", sick.address)["evidence"]
    with Load(steps, pause_seconds=0.002) as load:
        sick.kill()
        dead = p99_after_grace(load)
    for kind in dead:
        print(f"p99 of a {kind}: {crawling[kind]:.2f} ms with the disk crawling, {dead[kind]:.2f} ms with its node dead")
    assert all(crawling[kind] <= 2 * dead[kind] for kind in dead)
