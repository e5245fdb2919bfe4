"""A link between two network namespaces that delays, limits and counts IP packets.

Not every kernel has netem, so a process carries the packets between two TUN devices. TCP runs from end to end, and
meets the delay, the queue and the losses itself.
"""
import collections
import fcntl
import multiprocessing
import os
import select
import struct
import subprocess
import time

ROUND_TRIP = 0.08
QUEUE_SECONDS = 0.25  # A packet that would wait longer is dropped.
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000

# `out` and `back` are the bytes of whole packets. `tcp_data` is both together, without the headers of IP and TCP.
Traffic = collections.namedtuple("Traffic", "out back tcp_data seconds")


def open_end():
    """Moves this process to a new namespace, and returns the device that gets the packets for the other end."""
    os.unshare(os.CLONE_NEWNET)
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI))
    for command in ("ip link set lo up", "ip address del 127.0.0.1/8 dev lo", "ip address add 127.0.0.1/32 dev lo",
                    "sysctl -q net.ipv4.conf.wan.route_localnet=1", "ip link set wan mtu 1500 txqueuelen 10000 up"):
        subprocess.run(command.split(), check=True)
    return device


def tcp_data_bytes(packet):
    ip_header = 4 * (packet[0] & 15)
    is_tcp = packet[0] >> 4 == 4 and packet[9] == 6
    return len(packet) - ip_header - 4 * (packet[ip_header + 12] >> 4) if is_tcp else 0


class Link:
    """Moves this process to a new namespace, the near one. Commands that begin with `far` run in the other."""

    def __init__(self):
        self.rate = multiprocessing.RawValue("d")
        self.counts = multiprocessing.RawArray("q", 3)
        far_device = open_end()
        self.far_namespace = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.far = ["nsenter", f"--net=/proc/{os.getpid()}/fd/{self.far_namespace}"]
        self.devices = [open_end(), far_device]
        self.carrier = multiprocessing.get_context("fork").Process(target=self.carry, daemon=True)

    def __enter__(self):
        self.carrier.start()
        return self

    def __exit__(self, *_):
        self.carrier.kill()
        self.carrier.join()

    def route(self, near_addresses, far_addresses):
        """Gives each end its addresses, and the routes to those of the other."""
        for enter, own, others in ([], near_addresses, far_addresses), (self.far, far_addresses, near_addresses):
            for command in (*(f"ip address replace {address}/32 dev lo" for address in own),
                            *(f"ip route replace {address} dev wan src {own[0]}" for address in others)):
                subprocess.run([*enter, *command.split()], check=True)

    def set(self, bytes_per_second):
        """Sets the bandwidth of each direction. With 0, all packets vanish."""
        self.rate.value = bytes_per_second

    def meter(self):
        """Returns a function that gives the traffic since now."""
        before, began = self.counts[:], time.monotonic()
        return lambda: Traffic(*(now - then for now, then in zip(self.counts, before, strict=True)),
                               time.monotonic() - began)

    def carry(self):
        os.nice(-10)  # A real link does not wait for the nodes' processors.
        under_way, free_at = (collections.deque(), collections.deque()), [0, 0]
        while True:
            wait = min((queue[0][0] - time.monotonic() for queue in under_way if queue), default=1)
            readable = select.select(self.devices, [], [], max(wait, 0.001))[0]
            now, rate = time.monotonic(), self.rate.value
            for side, queue in enumerate(under_way):
                if self.devices[side] in readable:
                    packet = os.read(self.devices[side], 2048)
                    if rate and free_at[side] - now < QUEUE_SECONDS:
                        free_at[side] = max(free_at[side], now) + len(packet) / rate
                        queue.append((free_at[side] + ROUND_TRIP / 2, packet))
                while queue and queue[0][0] <= now:
                    packet = queue.popleft()[1]
                    self.counts[side] += os.write(self.devices[1 - side], packet)
                    self.counts[2] += tcp_data_bytes(packet)
