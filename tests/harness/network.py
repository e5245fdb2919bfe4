"""Loopback addresses that no other test on this machine uses."""
import contextlib
import errno
import os
import socket


class Network(contextlib.AbstractContextManager):
    """127.0.N.1 to 127.0.N.254, for the first free N of THOLOS_NETWORKS (100-149).

    An abstract Unix socket is the lock. Nodes inherit it, so a network stays taken while a node of a killed test lives.
    """

    def __init__(self):
        first, last = map(int, os.environ.get("THOLOS_NETWORKS", "100-149").split("-"))
        self.lock = socket.socket(socket.AF_UNIX)
        for number in range(first, last + 1):
            self.prefix = f"127.0.{number}"
            try:
                self.lock.bind(f"\0tholos-tests-{self.prefix}")
                break
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
        else:
            raise RuntimeError(f"all networks from 127.0.{first} to 127.0.{last} are taken")
        self._given = 0

    def __exit__(self, *_):
        self.lock.close()

    def new_address(self):
        """Each call returns the next address, from 1 on."""
        self._given += 1
        assert self._given < 255, f"{self.prefix} has no address left"
        return f"{self.prefix}.{self._given}"
