"""An application, whose requests judge the doctor's fixes."""
import contextlib
import statistics
import time

from cassandra import ConsistencyLevel, DriverException
from cassandra.cluster import NoHostAvailable
from cassandra.policies import FallthroughRetryPolicy
from cassandra.protocol import ErrorMessage
from cassandra.query import SimpleStatement

REQUEST_ERRORS = (DriverException, ErrorMessage, NoHostAvailable)


class Harm(AssertionError):
    """A request newly fails, or has become slower."""


def statement(text, level="ONE"):
    """The driver does not retry it."""
    return SimpleStatement(text, FallthroughRetryPolicy(), ConsistencyLevel.name_to_value[level])


def error_of(session, request, values=None):
    try:
        list(session.execute(request, values))
    except REQUEST_ERRORS as error:
        return error
    return None


class Application:
    def __init__(self, connect):
        self.connect = connect
        self.driver_options = {}
        self.requests = ["SELECT key FROM system.local"]

    def use_table(self, key):
        """Adds requests for k.t, which leave no row behind. `key` has a literal for each column of the primary key."""
        where = " AND ".join(f"{column} = {value}" for column, value in key.items())
        self.requests += [f"INSERT INTO k.t ({', '.join(key)}) VALUES ({', '.join(key.values())})", f"SELECT * FROM k.t WHERE {where}",
                          f"DELETE FROM k.t WHERE {where}", "SELECT k FROM k.t LIMIT 10"]

    def measure(self):
        """Returns the seconds of five calls of each request that succeeds, and the errors of the others."""
        seconds, errors = {}, {}
        try:
            session = self.connect(**self.driver_options)
        except NoHostAvailable as error:
            return {}, {"connect": error}
        with session.cluster:
            for request in [(text, level) for level in ("ONE", "QUORUM") for text in self.requests]:
                for _ in range(5):
                    began = time.monotonic()
                    if error := error_of(session, statement(*request)):
                        errors[request] = error
                        break
                    seconds.setdefault(request, []).append(time.monotonic() - began)
        return {request: calls for request, calls in seconds.items() if request not in errors}, errors

    @contextlib.contextmanager
    def unharmed(self):
        """Raises Harm after the block. A busy machine only adds time, so one fast call out of 50 acquits a request."""
        before, errors = self.measure()
        assert before, f"no request succeeds, so none can judge the fix: {errors}"
        yield
        limits = {request: 2 * statistics.median(calls) + 0.005 for request, calls in before.items()}
        for _ in range(10):
            after, errors = self.measure()
            if before.keys() - after.keys():
                raise Harm(f"requests newly fail: {errors}")
            limits = {request: limit for request, limit in limits.items() if min(after[request]) > limit}
            if not limits:
                return
            time.sleep(0.5)
        raise Harm(f"requests are slower: {[(request, before[request], after[request]) for request in limits]}")
