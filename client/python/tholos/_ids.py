"""The request ids that the client adds."""

import hashlib
import os
import time

KEY_MICROSECONDS = 20_000


class RequestIds:
    """Unpredictable ids, since nodes derive uuid() from them. Thread-safe, and of one process.

    os.urandom releases the GIL, so calling it for each write would break up the groups in which requests are sent. An id is a keyed
    hash of the time instead. The key is soon replaced, so that the clones of a virtual machine do not keep sharing it.
    """

    def __init__(self) -> None:
        self._key, self._expires = b"", 0

    def new(self, timestamp: int) -> bytes:
        """`timestamp` is in microseconds, and differs in each call."""
        if timestamp >= self._expires:
            self._key = os.urandom(32)
            self._expires = timestamp + KEY_MICROSECONDS
        bits = bytearray(hashlib.sha256(b"%b%d %d" % (self._key, timestamp, time.monotonic_ns())).digest()[:16])
        bits[6] = bits[6] & 0x0F | 0x40
        return bytes(bits)
