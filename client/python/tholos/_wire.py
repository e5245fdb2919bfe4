"""A connected socket, perhaps with TLS. One thread reads it, and writing never blocks.

Sockets and locks are looked up in their modules when they are needed, so that gevent's replacements apply.
"""

import base64
import contextlib
import os
import random
import socket
import ssl
import threading
import urllib.parse
import weakref

from ._locks import new_lock

PATIENCE_SECONDS = 10.0  # of a read, and of a write that makes no progress
CONNECT_SECONDS_MAX = 600.0
OPEN_WIRES: weakref.WeakSet[Wire] = weakref.WeakSet()


def host_and_port(address: str) -> tuple[str, str]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), port


def connect_to_host(host: str, port: str | int, seconds: float) -> socket.socket:
    """Tries the addresses of a name in random order, so that a dead one does not hold up every attempt."""
    found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    failure = OSError(f"{host} has no address")
    shuffled = random.SystemRandom().sample(found, len(found))
    for entry in shuffled:
        family, kind, protocol, _, target = entry
        try:
            with contextlib.ExitStack() as unless_connected:
                connection = unless_connected.enter_context(socket.socket(family, kind, protocol))
                connection.settimeout(seconds if entry is shuffled[-1] else 1.5)
                connection.connect(target)
                connection.settimeout(seconds)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                unless_connected.pop_all()
                return connection
        except OSError as error:
            failure = error
    raise failure


def proxy_for(host: str) -> urllib.parse.SplitResult | None:
    """http_proxy and https_proxy are meant for the web. Only grpc_proxy asks for a proxy."""
    exempt = os.environ.get("no_grpc_proxy", os.environ.get("no_proxy", "")).replace(" ", "").split(",")
    if not os.environ.get("grpc_proxy") or any(each and (each == "*" or host.endswith(each)) for each in exempt):
        return None
    return urllib.parse.urlsplit(os.environ["grpc_proxy"])


def tunnel(connection: socket.socket, proxy: urllib.parse.SplitResult, address: str) -> None:
    request = f"CONNECT {address} HTTP/1.0\r\nHost: {address}\r\n"
    if proxy.username:
        login = urllib.parse.unquote(f"{proxy.username}:{proxy.password or ''}")
        request += f"Proxy-Authorization: Basic {base64.b64encode(login.encode()).decode()}\r\n"
    connection.sendall(request.encode() + b"\r\n")
    response = b""
    while not response.endswith(b"\r\n\r\n") and len(response) < 16384 and (byte := connection.recv(1)):
        response += byte  # What follows the response is the node's.
    if response.split()[1:2] != [b"200"]:
        raise ConnectionError(f"the proxy has responded with {response[:40]!r}")


def connect_to(address: str, seconds: float) -> socket.socket:
    with contextlib.ExitStack() as unless_connected:
        if address.startswith("unix:"):
            connection = unless_connected.enter_context(socket.socket(socket.AF_UNIX))
            connection.settimeout(seconds)
            connection.connect(address.removeprefix("unix:").removeprefix("//"))
        elif proxy := proxy_for(host_and_port(address)[0]):
            connection = unless_connected.enter_context(connect_to_host(proxy.hostname or "", proxy.port or 443, seconds))
            tunnel(connection, proxy, address)
        else:
            connection = connect_to_host(*host_and_port(address), seconds)
        unless_connected.pop_all()
    return connection


class Wire:
    """The constructor blocks until it is connected. Its thread then calls `read`, and at last `close`. Any thread may call the others."""

    def __init__(self, address: str, context: ssl.SSLContext | None, server_name: str, seconds: float) -> None:
        process = os.getpid()
        self._socket = connect_to(address, min(max(seconds, PATIENCE_SECONDS), CONNECT_SECONDS_MAX))
        self._writer = self._socket.dup()
        self._writer.setblocking(False)
        self._lock = new_lock()
        self._backlog: list[bytes] | None = None  # It is a list while a thread sends what did not fit into the socket.
        self._tls: ssl.SSLObject | None = None
        OPEN_WIRES.add(self)
        try:
            if process != os.getpid():
                raise ConnectionError("the process has forked")
            if context is not None:
                self._start_tls(context, server_name or ("localhost" if address.startswith("unix:") else host_and_port(address)[0]))
            self._socket.settimeout(PATIENCE_SECONDS)
        except BaseException:
            self.close()
            raise

    def read(self) -> bytes:
        """Raises TimeoutError after PATIENCE_SECONDS of silence, and another OSError when the connection has ended."""
        while True:
            if self._tls is not None and (data := self._decrypt(self._tls)):
                return data
            data = self._receive()
            if self._tls is None:
                return data
            with self._lock:
                self._incoming.write(data)

    def write(self, data: bytes) -> None:
        with self._lock:
            if self._tls is not None:
                self._tls.write(data)
                data = self._outgoing.read()
            self._send(data)

    def interrupt(self) -> None:
        with contextlib.suppress(OSError):  # It has ended already.
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        with self._lock:
            self.interrupt()
            self.close_descriptors()

    def close_descriptors(self) -> None:
        self._socket.close()
        self._writer.close()

    def _receive(self) -> bytes:
        if data := self._socket.recv(1 << 16):
            return data
        raise ConnectionError("the node has closed the connection")

    def _start_tls(self, context: ssl.SSLContext, host: str) -> None:
        # An SSLSocket must not be read and written at the same time, so TLS works in memory, under the lock.
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        while True:
            try:
                tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                self._socket.sendall(self._outgoing.read())
                self._incoming.write(self._receive())
        self._socket.sendall(self._outgoing.read())
        self._tls = tls

    def _decrypt(self, tls: ssl.SSLObject) -> bytes:
        parts = []
        with self._lock:
            with contextlib.suppress(ssl.SSLWantReadError):
                while (self._incoming.pending or tls.pending()) and (part := tls.read(1 << 16)):
                    parts.append(part)
            if self._outgoing.pending:
                self._send(self._outgoing.read())
        return b"".join(parts)

    def _send(self, data: bytes) -> None:
        if self._backlog is not None:
            self._backlog.append(data)
            return
        try:
            sent = self._writer.send(data)
        except BlockingIOError:
            sent = 0
        if sent < len(data):
            self._backlog = [data[sent:]]
            threading.Thread(target=self._send_backlog, name="tholos-writer", daemon=True).start()

    def _send_backlog(self) -> None:
        try:
            while True:
                with self._lock:
                    rest = memoryview(b"".join(self._backlog or ()))
                    self._backlog = [] if rest else None
                if not rest:
                    return
                while rest:
                    rest = rest[self._socket.send(rest):]
        except OSError:
            self.interrupt()  # The reader reports the end.


def close_inherited_descriptors() -> None:
    """The connections stay open for the parent. This takes no lock, because one of the parent's threads may have held it."""
    for wire in list(OPEN_WIRES):
        wire.close_descriptors()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=close_inherited_descriptors)
