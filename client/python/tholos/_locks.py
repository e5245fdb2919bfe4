"""The client's locks. A signal handler or a finalizer may call the client while its own thread holds one of them."""

import os
import threading
import weakref
from collections.abc import Callable
from typing import Any

from ._errors import Error

LOCKS: weakref.WeakSet[Any] = weakref.WeakSet()
INSIDE: set[int] = set()  # the threads that run the client's code


def new_lock() -> Any:
    """An RLock knows its owner, which `_is_owned` tells."""
    LOCKS.add(lock := threading.RLock())
    return lock


def holds_a_lock() -> bool:
    return any(lock._is_owned() for lock in LOCKS)


def inside[T](work: Callable[[Any], T], argument: Any) -> T:
    """Refuses if this thread was interrupted with a lock. Only a nested call pays for that check."""
    if (thread := threading.get_ident()) in INSIDE:
        if holds_a_lock():
            error = Error("FAILED_PRECONDITION", "a signal handler or a finalizer has interrupted the client, so it cannot make a request")
            error.was_sent = False
            raise error
        return work(argument)
    try:
        INSIDE.add(thread)
        return work(argument)
    finally:
        INSIDE.discard(thread)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=LOCKS.clear)
