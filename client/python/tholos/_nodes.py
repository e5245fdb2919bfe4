"""Discovery of nodes, failure detection and routing."""

import bisect
import contextlib
import os
import queue
import random
import threading
import time
from collections.abc import Sequence
from typing import NamedTuple

from google.protobuf.message import DecodeError

from ._channel import Channel, Stream
from ._errors import LOG, TRANSIENT, Error
from ._lease import Peer
from ._locks import holds_a_lock, inside, new_lock
from ._login import Login
from ._session import Session
from ._token import token_of
from ._watches import Watches
from .v1 import tholos_pb2 as api

TICK_SECONDS, REFRESH_SECONDS, CLOSE_SECONDS = 0.25, 3.0, 5.0
TURN_SECONDS = 0.02  # Requests prefer one node for this long, so that concurrent ones share messages.


def with_port(host: str) -> str:
    host = host.removeprefix("dns:///")
    if host.count(":") > 1 and not host.startswith(("[", "unix:")):
        host = f"[{host}]"
    return f"{host}:9043" if ":" not in host or host.endswith("]") else host


class Node(Peer):
    def __init__(self, address: str, reachable: bool = True, datacenter: str = "") -> None:
        super().__init__(address, reachable)
        self.datacenter = datacenter
        self.failed_probes = 0  # in a row
        self.jitter = random.SystemRandom().uniform(0.8, 1.2)
        self.session: Session | None = None
        self.watches: Watches | None = None
        # Probes have their own connection, so that they do not wait behind large messages.
        self.control: Channel | None = None
        self.probe: Stream | None = None
        self.probed_at = 0.0
        self.probed_micros = 0  # the same moment by the wall clock
        self.error: Error | None = None
        self.version = b""


class View(NamedTuple):
    local: list[Node]
    others: list[Node]  # local nodes that are reported as down, and contact points under other addresses
    remote: list[Node]
    rings: dict[str, tuple[list[int], list[list[Node]]]]  # only of keyspaces that some local node lacks


class Nodes:
    """Thread-safe. A thread probes nodes that are unreachable, and one of the others for the topology. It also tells the streams the time.

    If the first contact point to respond is not its node's own address, as behind a forwarded port, the nodes' addresses may lead
    nowhere. Each is then used only after it has answered a probe.
    """

    def __init__(self, hosts: Sequence[str], login: Login, datacenter: str) -> None:
        self.closed = False
        self.cluster_name: str | None = None
        self._login, self.datacenter = login, datacenter
        self._cluster_id = ""
        self._host_ids: set[bytes] = set()
        self._all = {address: Node(address) for address in map(with_port, hosts)}
        self._contacts = list(self._all.values())
        self._view = View([], [], [], {})
        self._source = self._contacts[0]  # of the topology
        self._searching = False  # No node has responded since the source failed, so all addresses may be outdated.
        self._indirect = False
        self._turn, self._turn_ends = 0, 0.0  # They need no lock, because a race only skips a turn.
        self._lock, self._ticked_at = new_lock(), time.monotonic()
        self._wake: queue.SimpleQueue[None] = queue.SimpleQueue()  # Unlike an Event, it may be used by a signal handler.
        self._thread: threading.Thread | None = None
        self._process = os.getpid()
        self._clock_offset = 0  # the cluster's time minus this host's, in microseconds

    def now_micros(self) -> int:
        """The cluster's time. Writes that are stamped by a wrong local clock would lose to older ones, or win over newer ones."""
        return time.time_ns() // 1000 + self._clock_offset

    def connect(self, timeout: float) -> None:
        try:
            self._connect(time.monotonic() + timeout)
        except BaseException:
            self._forget(list(self._all.values()))
            raise

    def start(self) -> None:
        thread = threading.Thread(target=inside, args=(Nodes._supervise, self), name="tholos-nodes", daemon=True)
        thread.start()
        self._thread = thread

    def copy_for_child(self) -> Nodes:
        """It knows the cluster, and has no connection yet. This takes no lock and does not block."""
        child, view = Nodes([node.address for node in self._contacts], self._login, self.datacenter), self._view
        own = child._all = {node.address: Node(node.address, node.reachable, node.datacenter)
                            for node in (self._source, *self._contacts, *view.local, *view.others, *view.remote)}

        def copies(nodes: list[Node]) -> list[Node]:
            return [own[node.address] for node in nodes]

        rings = {id(ring): (ring[0], list(map(copies, ring[1]))) for ring in {id(each): each for each in view.rings.values()}.values()}
        child._view = View(copies(view.local), copies(view.others), copies(view.remote),
                           {keyspace: rings[id(ring)] for keyspace, ring in view.rings.items()})
        child._contacts, child._source, child._indirect = copies(self._contacts), own[self._source.address], self._indirect
        child.closed, child.cluster_name, child._cluster_id, child._host_ids = self.closed, self.cluster_name, self._cluster_id, self._host_ids
        child._clock_offset = self._clock_offset
        child._turn = child._process  # Workers should not all begin with one node.
        return child

    def close(self) -> None:
        """A signal handler may have interrupted its thread with a lock that the closing needs. That then ends a moment later."""
        self.closed = True
        self._wake.put(None)
        if self._thread is not None and self._thread is not threading.current_thread() and not holds_a_lock():
            self._thread.join(CLOSE_SECONDS)

    def pick(self, keyspace: str, key: list[bytes], tried: list[Node], local_only: bool, token: int | None = None, lane: int = 0) -> Node | None:
        """Prefers a local replica of the key, or else of the token. Lanes prefer different ones. Returns None if all reachable nodes were tried."""
        if (now := time.monotonic()) > self._turn_ends:
            self._turn, self._turn_ends = self._turn + 1, now + TURN_SECONDS
        view, turn = self._view, self._turn + lane
        ring = view.rings.get(keyspace) if key or token is not None else None
        replicas = ring[1][bisect.bisect_left(ring[0], token_of(key) if token is None else token)] if ring else []
        for nodes in replicas, view.local, view.others, [] if local_only else view.remote:
            for i in range(len(nodes)):
                node = nodes[(turn + i) % len(nodes)]
                if node.reachable and node not in tried:
                    return node
        return None

    @property
    def local_count(self) -> int:
        return len(self._view.local)

    def borders(self, keyspace: str) -> list[int]:
        """The tokens after which the local replicas change."""
        return self._view.rings.get(keyspace, ([], []))[0]

    def session(self, node: Node) -> Session:
        if (session := node.session) and not self.closed:
            return session
        with self._lock:
            node.session = node.session or Session(node, self._new_channel(node))
            return node.session

    def watches(self, node: Node) -> Watches:
        with self._lock:
            node.watches = node.watches or Watches(node, self._new_channel(node))
            return node.watches

    def _new_channel(self, node: Node) -> Channel:
        """A request may have chosen a node that has been forgotten since."""
        if self.closed or self._all.setdefault(node.address, node) is not node:
            raise Error("FAILED_PRECONDITION", "the client is closed") if self.closed else Error("UNAVAILABLE", f"{node.address} has left")
        return Channel(node.address, self._login)

    def unavailable(self) -> Error:
        reasons = [node.error.message for node in list(self._all.values()) if node.error]
        return Error("UNAVAILABLE", "; ".join(["no node can be reached", *reasons[:5]]))

    def _connect(self, deadline: float) -> None:
        for node in self._contacts:
            node.reachable, node.patience = False, self._login.timeout
        while self.cluster_name is None:
            for node in self._contacts:
                if node.error and node.error.code not in TRANSIENT:
                    raise node.error
            if time.monotonic() > deadline:
                raise Error("UNAVAILABLE", self.unavailable().message + ". Check the address, and `ca` if the cluster uses TLS"
                            + (". The password function may also be hanging" if self._login.password_changes else ""))
            self._tick()

    def _supervise(self) -> None:
        while self._process == os.getpid():  # Under gevent this thread also exists in a forked child.
            if self.closed:
                return self._forget(list(self._all.values()))
            self._tick()

    def _tick(self) -> None:
        now, view = time.monotonic(), self._view
        if not self._source.reachable:
            self._source, self._searching = self.pick("", [], [], False) or self._source, True
        listed = {self._source, *self._contacts, *view.local, *view.others, *view.remote}
        passed, self._ticked_at = min(now - self._ticked_at, 2 * TICK_SECONDS), now  # Time in which this process has not run does not count.
        for node in list(self._all.values()):
            for streams in node.session, node.watches:
                if streams:
                    streams.let_pass(passed)
            urgent = not node.reachable or (self._searching and node in self._contacts)
            followed = node is self._source or (node.watches and node.watches.streams)
            if node not in listed and not (node.session and node.session.waiting):
                self._forget([node])
            elif node.probe is None and (urgent or followed) and now > node.probed_at + self._probe_interval(node, urgent):
                node.control, node.probed_at = node.control or Channel(node.address, self._login), now
                node.probed_micros = time.time_ns() // 1000
                request = api.TopologyRequest(known_version=node.version)
                node.probe = node.control.call("GetTopology", request.SerializeToString(), lambda: self._wake.put(None))
            elif node.probe is None and node.control and now > node.probed_at + 2 * REFRESH_SECONDS:
                node.control.close()
                node.control = None
        with contextlib.suppress(queue.Empty):
            self._wake.get(timeout=TICK_SECONDS)
            while True:
                self._wake.get_nowait()
        for node in list(self._all.values()) if self._process == os.getpid() else ():
            if node.probe is not None and (node.probe.end or time.monotonic() > max(node.probed_at, node.probe.connection.began_at) + node.patience):
                self._take_probe(node, node.probe)

    def _probe_interval(self, node: Node, urgent: bool) -> float:
        if not urgent:
            return REFRESH_SECONDS
        # Nothing depends on an address that a working contact point stands in for.
        is_spare = self._indirect and not self._searching and node not in self._contacts
        return min(0.2 * 1.6 ** min(node.failed_probes, 12), 30 if is_spare else 2) * node.jitter

    def _take_probe(self, node: Node, probe: Stream) -> None:
        node.probe, before = None, node.error
        end = probe.end or Error("DEADLINE_EXCEEDED", f"{node.address}: no response in time")
        if probe.connection.made_at >= node.probed_at:
            node.note_connecting(time.monotonic() - node.probed_at, self._login.timeout)
        # After other errors, such as a changed password, requests should get the node's own answer.
        node.error, reachable = end, end.code not in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "UNIMPLEMENTED")
        if end.code == "OK":
            try:
                if (topology := api.Topology.FromString(probe.take() or b"")).nodes:
                    self._install(node, topology)
                if cluster_micros := topology.time_micros:
                    # The node read its clock during the probe. The offset changes no more than that proves.
                    least, most = cluster_micros - time.time_ns() // 1000, cluster_micros - node.probed_micros
                    self._clock_offset = max(least, min(self._clock_offset, most))
                node.error, self._searching = None, False
            except (DecodeError, Error) as error:
                node.error = error if isinstance(error, Error) else Error("UNAVAILABLE", f"{node.address}: the topology is malformed")
                reachable = False
        # Behind a load balancer, the probe may have reached another node than the session.
        node.reachable = reachable or bool(node.reachable and node.session and node.session.is_heard)
        node.failed_probes = node.failed_probes + 1 if node.error else 0
        if node.error and node.control:
            node.control.close()  # A new channel resolves the name again.
            node.control = None
        if bool(before) != bool(node.error):
            LOG.info("%s", node.error or f"{node.address} responds again")

    def _check_cluster(self, source: Node, topology: api.Topology) -> None:
        if not topology.cluster_id:  # Such a cluster would apply a repeated write twice.
            raise Error("FAILED_PRECONDITION", f"{source.address}: this client needs all nodes upgraded to release 0.6 or later")
        # A known member is believed with another id too: a seed may give up its empty cluster for another.
        known = topology.cluster_id == self._cluster_id or topology.host_id in self._host_ids
        if self.cluster_name is not None and not (known and topology.cluster_name == self.cluster_name):
            raise Error("FAILED_PRECONDITION", f"{source.address} belongs to another cluster, named {topology.cluster_name}")
        self._cluster_id = topology.cluster_id
        self._host_ids = {each.host_id for each in topology.nodes}
        self._login.cluster = self._cluster_id.encode()

    def _install(self, source: Node, topology: api.Topology) -> None:
        self._check_cluster(source, topology)
        source.datacenter = next((each.datacenter for each in topology.nodes if each.host_id == topology.host_id), "")
        self.datacenter = self.datacenter or source.datacenter
        if self.cluster_name is None and all(each.datacenter != self.datacenter for each in topology.nodes):
            raise Error("INVALID_ARGUMENT" if self.datacenter else "UNAVAILABLE", f"the cluster has no datacenter {self.datacenter!r}")
        if self.cluster_name is None:
            self._indirect = all(each.address != source.address for each in topology.nodes)
        nodes = [self._all.setdefault(each.address, Node(each.address, not self._indirect)) for each in topology.nodes]
        for node, each in zip(nodes, topology.nodes, strict=True):
            node.datacenter = each.datacenter
            if self.cluster_name is None:
                node.patience = source.patience
        local = {i: nodes[i] for i, each in enumerate(topology.nodes) if each.up and each.datacenter == self.datacenter}
        rest = [node for node in dict.fromkeys(nodes + self._contacts) if node not in local.values()]
        rings = [(list(placement.last_tokens)[:-1], [[local[i] for i in each.nodes if i in local] for each in placement.replicas])
                 for placement in topology.placements]
        partial = [any(len(replicas) < len(local) for replicas in ring[1]) for ring in rings]
        self._view = View(list(local.values()), [node for node in rest if node.datacenter == self.datacenter],
                          [node for node in rest if node.datacenter != self.datacenter],
                          {each.keyspace: rings[each.placement] for each in topology.keyspaces if partial[each.placement]})
        self.cluster_name, self._source, source.version = topology.cluster_name, source, topology.version

    def _forget(self, nodes: list[Node]) -> None:
        for node in nodes:
            with self._lock:
                del self._all[node.address]
                parts = node.session, node.watches, node.control
                node.session = node.watches = node.control = node.probe = None
            for part in parts:
                if part:
                    part.close()
