"""The harness for tests in other languages: `python3 -m harness.remote NODES` keeps a Cluster until its input ends.

Each request and each response is a line of words, which tabs separate. The first line is not asked for. It has the cluster's
directory, and then for each node its address, its data directory and its log.

    start N PROGRAM FLAG...    the process id
    poll N                     `running`, or the exit code, which is negative after a signal
    wait N                     the exit code
"""
import signal
import subprocess
import sys

from harness import Cluster


def respond(*words):
    print(*words, sep="\t", flush=True)


def serve(cluster):
    for line in sys.stdin:
        request, number, *words = line.rstrip("\n").split("\t")
        node = cluster.nodes[int(number)]
        match request:
            case "start":
                node.program, *flags = words
                node.start(*flags, stdin=subprocess.DEVNULL)
                respond(node.process.pid)
            case "poll":
                respond("running" if node.process.poll() is None else node.wait())
            case "wait":
                respond(node.wait())
            case _:
                raise ValueError(f"unknown request: {line!r}")


def main():
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with Cluster(shards=None) as cluster:
        nodes = [cluster.add() for _ in range(int(sys.argv[1]))]
        respond(cluster.directory, *(word for node in nodes for word in (node.address, node.data, node.log_file)))
        serve(cluster)


if __name__ == "__main__":
    main()
