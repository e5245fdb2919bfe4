"""The one way to wait for a condition."""
import time

PATIENCE_SECONDS = 120  # Only a check that fails waits this long.


def eventually(read, accept=bool, *, seconds=PATIENCE_SECONDS, despite=(), every=None, required=True):
    """Calls `read` until `accept` takes its value, and returns that. The exceptions of `despite` count as "not yet".

    `every` replaces the growing pause between two calls with so many seconds. Unless `required`, it returns None when the time is up.
    """
    __tracebackhide__ = True
    give_up, pause = time.monotonic() + seconds, 0.02
    while True:
        try:
            if accept(value := read()):
                return value
        except despite as error:
            value = error
        if time.monotonic() >= give_up:
            assert not required, f"gave up waiting after {seconds} s; the last value was {value!r}"
            return None
        time.sleep(pause if every is None else every)
        pause = min(2 * pause, 0.2)
