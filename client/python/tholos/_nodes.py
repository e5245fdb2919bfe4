"""Discovery of nodes, failure detection and routing."""

from __future__ import annotations

import base64
import bisect
import logging
import os
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple, TypedDict

import grpc

from ._errors import TRANSIENT, Error, error_of_call
from ._session import Session
from ._token import token_of
from .v1 import tholos_pb2 as api

Consistency = Literal["ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "SERIAL", "LOCAL_SERIAL"]
LOG = logging.getLogger("tholos")
TICK_SECONDS, SILENCE_SECONDS, PROBE_SECONDS, REFRESH_SECONDS = 0.25, 1.0, 2.0, 3.0
TURN_SECONDS = 0.02  # Requests prefer one node for this long, so that concurrent ones share messages.
CHANNEL_OPTIONS = [
    ("grpc.max_receive_message_length", 256 << 20), ("grpc.use_local_subchannel_pool", 1), ("grpc.enable_retries", 0),
    ("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 10_000), ("grpc.http2.ping_timeout_ms", 10_000),
    ("grpc.http2.max_pings_without_data", 0), ("grpc.enable_http_proxy", int("grpc_proxy" in os.environ))]


class Settings(TypedDict, total=False):
    keyspace: str
    datacenter: str  # By default it is that of the first contact point that responds.
    consistency: Consistency  # QUORUM
    serial_consistency: Consistency  # SERIAL
    timeout: float  # of connecting, and of each request with its retries: 10 seconds
    user: str
    password: str
    ca: str | Path  # The PEM file of the nodes' certificate authority turns TLS on.
    certificate: str | Path
    key: str | Path


def with_port(host: str) -> str:
    if host.count(":") > 1 and not host.startswith(("[", "unix:")):
        host = f"[{host}]"
    return f"{host}:9043" if ":" not in host or host.endswith("]") else host


class Node:
    def __init__(self, address: str) -> None:
        self.address, self.datacenter = address, ""
        self.reachable = True
        self.session: Session | None = None
        # Probes have their own connection, so that they do not wait behind large messages.
        self.control: Any = None
        self.probe: Any = None
        self.probed_at = 0.0
        self.error: Error | None = None
        self.version = b""


class View(NamedTuple):
    local: list[Node]
    others: list[Node]  # local nodes that are reported as down, and contact points under other addresses
    remote: list[Node]
    rings: dict[str, tuple[list[int], list[list[Node]]]]  # only of keyspaces that some local node lacks


class Nodes:
    """Thread-safe. A thread probes nodes that are silent or unreachable, and one of the others for the topology."""

    def __init__(self, hosts: Sequence[str], settings: Settings) -> None:
        pem = [Path(path).read_bytes() if path else None for path in (settings.get("ca"), settings.get("key"), settings.get("certificate"))]
        if (pem[1] or pem[2]) and not all(pem):
            raise ValueError("a client certificate needs ca, certificate and key")
        self._credentials = None if pem[0] is None else grpc.ssl_channel_credentials(*pem)
        login = base64.b64encode(f"{settings.get('user')}:{settings.get('password', '')}".encode()).decode()
        self.metadata: list[tuple[str, str | bytes]] = [("authorization", "Basic " + login)] if settings.get("user") else []
        self.closed = False
        self._datacenter = settings.get("datacenter", "")
        self._cluster_name: str | None = None
        self._cluster_id = ""
        self._host_ids: set[bytes] = set()
        self._all = {address: Node(address) for address in map(with_port, hosts)}
        self._contacts = list(self._all.values())
        self._view = View([], [], [], {})
        self._source = self._contacts[0]  # of the topology
        self._searching = False  # No node has responded since the source failed, so all addresses may be outdated.
        self._turn, self._turn_ends = 0, 0.0  # They need no lock, because a race only skips a turn.
        self._lock, self._wake = threading.Lock(), threading.Event()
        try:
            self._connect(time.monotonic() + settings.get("timeout", 10))
        except BaseException:
            self._forget(list(self._all.values()))
            raise
        self._thread = threading.Thread(target=self._supervise, name="tholos-nodes", daemon=True)
        self._thread.start()

    def close(self) -> None:
        with self._lock:
            self.closed = True
        self._wake.set()
        self._thread.join()

    def channel(self, node: Node) -> Any:
        if self._credentials is None:
            return grpc.insecure_channel(node.address, CHANNEL_OPTIONS)
        return grpc.secure_channel(node.address, self._credentials, CHANNEL_OPTIONS)

    def pick(self, keyspace: str, key: list[bytes], tried: list[Node], local_only: bool) -> Node | None:
        """Prefers a local replica. Returns None if all reachable nodes were tried."""
        if (now := time.monotonic()) > self._turn_ends:
            self._turn, self._turn_ends = self._turn + 1, now + TURN_SECONDS
        view, turn = self._view, self._turn
        ring = view.rings.get(keyspace) if key else None
        replicas = ring[1][bisect.bisect_left(ring[0], token_of(key))] if ring else []
        for nodes in replicas, view.local, view.others, [] if local_only else view.remote:
            for i in range(len(nodes)):
                node = nodes[(turn + i) % len(nodes)]
                if node.reachable and node not in tried:
                    return node
        return None

    def session(self, node: Node) -> Session:
        if (session := node.session) and not session.ended and not self.closed:
            return session
        with self._lock:
            if self.closed:
                raise Error("FAILED_PRECONDITION", "the client is closed")
            if node.session is None or (node.session.ended and node.reachable):
                self._all.setdefault(node.address, node)
                node.session = Session(node.address, self.channel(node), self.metadata, lambda: setattr(node, "reachable", False))
            return node.session

    def unavailable(self) -> Error:
        reasons = [node.error.message for node in list(self._all.values()) if node.error]
        return Error("UNAVAILABLE", "; ".join(["no node can be reached", *reasons[:5]]))

    def _connect(self, deadline: float) -> None:
        for node in self._contacts:
            node.reachable = False
        while self._cluster_name is None:
            for node in self._contacts:
                if node.error and node.error.code not in TRANSIENT:
                    raise node.error
            if time.monotonic() > deadline:
                raise Error("UNAVAILABLE", self.unavailable().message + ". Check the address, and `ca` if the cluster uses TLS")
            self._tick()

    def _supervise(self) -> None:
        while not self.closed:
            self._tick()
        self._forget(list(self._all.values()))

    def _tick(self) -> None:
        now, view = time.monotonic(), self._view
        if not self._source.reachable:
            self._source, self._searching = self.pick("", [], [], False) or self._source, True
        listed = {self._source, *self._contacts, *view.local, *view.others, *view.remote}
        for node in list(self._all.values()):
            session = node.session if node.session and node.session.expects and not node.session.ended else None
            silent = session and now > session.heard_at + SILENCE_SECONDS
            urgent = silent or not node.reachable or (self._searching and node in self._contacts)
            followed = node is self._source or (node.session and node.session.watches)
            if node not in listed and not (session and session.waiting):
                self._forget([node])
            elif node.probe is None and (urgent or followed) and now > node.probed_at + (0.4 if urgent else REFRESH_SECONDS):
                node.control = node.control or self.channel(node)
                method = node.control.unary_unary("/tholos.v1.Tholos/GetTopology", api.TopologyRequest.SerializeToString,
                                                  api.Topology.FromString)
                node.probed_at = now
                node.probe = method.future(api.TopologyRequest(known_version=node.version), PROBE_SECONDS, self.metadata)
                node.probe.add_done_callback(lambda _: self._wake.set())
        self._wake.wait(TICK_SECONDS)
        self._wake.clear()
        for node in list(self._all.values()):
            if node.probe is not None and node.probe.done():
                self._take_probe(node)

    def _take_probe(self, node: Node) -> None:
        probe, node.probe, before = node.probe, None, node.error
        try:
            topology = probe.result()
            if topology.nodes:
                self._install(node, topology)
            node.reachable, node.error, self._searching = True, None, False
        except Error as error:
            node.reachable, node.error = False, error
        except grpc.RpcError as error:
            node.error = error_of_call(node.address, error)
            # After other errors, such as a changed password, requests should get the node's own answer.
            node.reachable = node.error.code not in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "UNIMPLEMENTED")
        if node.error:
            node.control.close()  # A new channel resolves the name again.
            node.control = None
            if not node.reachable and node.session and node.session.heard_at < node.probed_at:
                node.session.end(node.error)
        if bool(before) != bool(node.error):
            LOG.info("%s", node.error or f"{node.address} responds again")

    def _check_cluster(self, source: Node, topology: api.Topology) -> None:
        # A known member is believed with another id too: a cluster gets its id at the end of an upgrade.
        known = topology.cluster_id == self._cluster_id or topology.host_id in self._host_ids
        if self._cluster_name is not None and not (known and topology.cluster_name == self._cluster_name):
            raise Error("FAILED_PRECONDITION", f"{source.address} belongs to another cluster, named {topology.cluster_name}")
        self._cluster_id = topology.cluster_id or self._cluster_id
        self._host_ids = {each.host_id for each in topology.nodes}
        # Open sessions share the list.
        self.metadata[:] = (dict(self.metadata) | {"tholos-cluster-bin": (self._cluster_id or topology.cluster_name).encode()}).items()

    def _install(self, source: Node, topology: api.Topology) -> None:
        self._check_cluster(source, topology)
        source.datacenter = next((each.datacenter for each in topology.nodes if each.host_id == topology.host_id), "")
        self._datacenter = self._datacenter or source.datacenter
        if self._cluster_name is None and all(each.datacenter != self._datacenter for each in topology.nodes):
            raise Error("INVALID_ARGUMENT" if self._datacenter else "UNAVAILABLE", f"the cluster has no datacenter {self._datacenter!r}")
        nodes = [self._all.setdefault(each.address, Node(each.address)) for each in topology.nodes]
        for node, each in zip(nodes, topology.nodes, strict=True):
            node.datacenter = each.datacenter
        local = {i: nodes[i] for i, each in enumerate(topology.nodes) if each.up and each.datacenter == self._datacenter}
        rest = [node for node in dict.fromkeys(nodes + self._contacts) if node not in local.values()]
        rings = [(list(placement.last_tokens)[:-1], [[local[i] for i in each.nodes if i in local] for each in placement.replicas])
                 for placement in topology.placements]
        partial = [any(len(replicas) < len(local) for replicas in ring[1]) for ring in rings]
        self._view = View(list(local.values()), [node for node in rest if node.datacenter == self._datacenter],
                          [node for node in rest if node.datacenter != self._datacenter],
                          {each.keyspace: rings[each.placement] for each in topology.keyspaces if partial[each.placement]})
        self._cluster_name, self._source, source.version = topology.cluster_name, source, topology.version

    def _forget(self, nodes: list[Node]) -> None:
        for node in nodes:
            del self._all[node.address]
            if node.session:
                node.session.end(Error("UNAVAILABLE", f"{node.address}: the client has closed the connection"))
            if node.control:
                node.control.close()
            node.control = node.probe = None
