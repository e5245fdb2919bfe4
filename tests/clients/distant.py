"""A TCP relay that makes a node seem far away: what a client sends arrives late."""
import contextlib
import socket
import socketserver
import threading
import time


def forward(source, target, delay_seconds):
    with contextlib.suppress(OSError):  # Either side may be reset.
        while data := source.recv(1 << 16):
            time.sleep(delay_seconds)
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


@contextlib.contextmanager
def relay(address, node_address, delay_seconds):
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(ConnectionError), socket.create_connection(node_address) as node:  # The node may have stopped.
                responses = threading.Thread(target=forward, args=(node, self.request, 0), daemon=True)
                responses.start()
                forward(self.request, node, delay_seconds)
                responses.join()

    with Server(address, Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
