"""The Python driver with its default policies; see clients.py. An extra first argument is the protocol version."""
import logging
import sys
import threading
import time

from cassandra import InvalidRequest, OperationTimedOut, Unavailable
from cassandra.cluster import Cluster, NoHostAvailable
from cassandra.protocol import IsBootstrappingErrorMessage, OverloadedErrorMessage

REFUSALS = (Unavailable, InvalidRequest, OverloadedErrorMessage, IsBootstrappingErrorMessage)
output_lock = threading.Lock()


def is_refusal(error):
    if isinstance(error, NoHostAvailable):
        return all(map(is_refusal, list(error.errors.values())))
    return isinstance(error, REFUSALS)


def execute(session, number, statement, values):
    future = session.execute_async(statement, values)

    def report(outcome, error=""):
        with output_lock:
            print(number, outcome, *error.split(), "sent to", *future.attempted_hosts, flush=True)

    future.add_callbacks(lambda rows: report("false" if rows and not rows[0][0] else "success"),
                         lambda error: report("refused" if is_refusal(error) else "unknown", repr(error)))


def connect(version, address, *queries):
    """Tries again, because the default timeouts are short for a busy machine."""
    while True:
        cluster = Cluster([address], protocol_version=int(version))
        try:
            session = cluster.connect(wait_for_all_pools=True)
            return session, [session.prepare(query) for query in queries]
        except (NoHostAvailable, OperationTimedOut):
            logging.exception("cannot connect")
            cluster.shutdown()
            time.sleep(1)


def main():
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    session, statements = connect(*sys.argv[1:])
    print("ready", flush=True)
    for line in sys.stdin:
        number, _, index, *values = line.split()
        execute(session, number, statements[int(index)], [int(value) for value in values])


if __name__ == "__main__":
    main()
