"""What the requests of one client share, also across a fork."""

import os
import sys
import threading
import weakref
from collections.abc import Sequence

from ._ids import RequestIds
from ._load import RetryBudget, Turns
from ._locks import new_lock
from ._login import Login
from ._nodes import Nodes
from ._prepared import Prepared
from ._settings import Settings
from ._waiting import Waiter

PREPARED_MAX = 1024


class Process:
    """The part of a client that has threads, sockets or locks. A forked child uses none of its parent's, and makes its own."""

    def __init__(self, nodes: Nodes, settings: Settings) -> None:
        self.id, self.nodes = os.getpid(), nodes
        self.turns, self.budget = Turns(settings.get("requests_max", 1024)), RetryBudget()
        self.request_ids = RequestIds()
        self.preparing: dict[tuple[str, str, str], list[Waiter]] = {}  # by keyspace, text and address
        self.lock = new_lock()
        self.children: dict[int, Process] = {}
        # With gevent the client's threads are greenlets, which run only while their own native thread waits.
        monkey = sys.modules.get("gevent.monkey")
        self.gevent_thread = threading.get_native_id() if monkey and monkey.is_module_patched("threading") else None

    def end_preparing(self, key: tuple[str, str, str], waiters: list[Waiter]) -> None:
        with self.lock:
            if self.preparing.get(key) is waiters:
                del self.preparing[key]


class Shared:
    """Thread-safe. When it is dropped, the connections close. No thread of the client refers to it."""

    def __init__(self, hosts: Sequence[str], settings: Settings) -> None:
        if unknown := settings.keys() - Settings.__annotations__.keys():
            raise TypeError(f"there is no setting {unknown.pop()}")
        if not all(isinstance(host, str) for host in hosts):
            raise TypeError("each host is a string and an argument of its own, as in connect(*hosts)")
        if not isinstance(settings.get("timeout", 0), int | float):
            raise TypeError("timeout must be a number of seconds")
        if settings.get("requests_max", 1) < 1:
            raise ValueError("requests_max must be at least 1")
        self.settings, self.keyspace = settings, settings.get("keyspace", "")
        self.login = Login(settings)
        self.prepared: dict[tuple[str, str], Prepared] = {}
        self._timestamp = 0
        nodes = Nodes(hosts or ["127.0.0.1"], self.login, settings.get("datacenter", ""))
        nodes.connect(settings.get("timeout", 10))
        self._process = Process(nodes, settings)
        self._start(nodes)

    @property
    def nodes(self) -> Nodes:
        return self.process().nodes

    def process(self) -> Process:
        if (known := self._process).id == os.getpid():
            return known
        # This is the first use after a fork, so gevent has patched a worker by now. Several threads may get here, and one wins.
        own = Process(known.nodes.copy_for_child(), self.settings)
        self._process = chosen = known.children.setdefault(own.id, own)
        if chosen is own:
            self._start(own.nodes)
        return chosen

    def next_timestamp(self) -> int:
        process = self.process()
        with process.lock:
            self._timestamp = max(self._timestamp + 1, process.nodes.now_micros())
            return self._timestamp

    def remember(self, key: tuple[str, str], prepared: Prepared) -> None:
        with self.process().lock:
            self.prepared[key] = prepared
            if len(self.prepared) > PREPARED_MAX:
                del self.prepared[next(iter(self.prepared))]

    def _start(self, nodes: Nodes) -> None:
        # The collector may run on any thread and under any lock, so this only sets a flag. At exit, other handlers may still need the client.
        weakref.finalize(self, setattr, nodes, "closed", True).atexit = False
        nodes.start()
