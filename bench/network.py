"""Network namespaces that are connected only with each other, through a relay that delays every IP packet and can limit
the bandwidth. Needs root.

Each namespace has a TUN device, so no kernel support for netem is needed. TCP sees the delay as it would on a real link, with
an MTU of 1,500 bytes and segmentation offload. The namespaces have no names and end with the processes in them."""
import collections
import contextlib
import ctypes
import fcntl
import heapq
import itertools
import os
import select
import socket
import statistics
import struct
import subprocess
import threading
import time
from typing import Iterator

CLONE_NEWNET = 0x40000000
TUNSETIFF, TUNSETOFFLOAD = 0x400454ca, 0x400454d0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x1, 0x1000, 0x4000
TUN_F_CSUM, TUN_F_TSO4 = 0x1, 0x2
IP_HEADER = 10  # offset in a packet: struct virtio_net_hdr comes first
PACKET_MAX = 1 << 17
LIBC = ctypes.CDLL(None, use_errno=True)


def checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextlib.contextmanager
def namespace_restored() -> Iterator[None]:
    with open("/proc/thread-self/ns/net", "rb") as home:
        try:
            yield
        finally:
            checked(LIBC.setns(home.fileno(), CLONE_NEWNET))


class Host:
    def __init__(self, address: str) -> None:
        self.address = address
        with namespace_restored():
            checked(LIBC.unshare(CLONE_NEWNET))
            self.namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            self.device = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
            fcntl.ioctl(self.device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)
            subprocess.run(["ip", "-batch", "-"], input=f"link set lo up\naddress add {address}/24 dev wan\nlink set wan up\n",
                           text=True, check=True)
        self.path = f"/proc/{os.getpid()}/fd/{self.namespace}"  # for nsenter

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets and processes that the calling thread creates meanwhile are on this host."""
        with namespace_restored():
            checked(LIBC.setns(self.namespace, CLONE_NEWNET))
            yield

    def udp_socket(self) -> socket.socket:
        with self.entered():
            s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        s.bind((self.address, 0))
        s.settimeout(10)
        return s

    def close(self) -> None:
        os.close(self.device)
        os.close(self.namespace)


class Network:
    def __init__(self, count: int) -> None:
        self.hosts = [Host(f"198.18.0.{i + 1}") for i in range(count)]  # the range for benchmarks, RFC 2544
        self.round_trip_ms = 0.0  # added by the relay; may be changed at any time
        self.megabits = 0  # a second, from each host to each other one; 0: no limit. The queue is not limited
        self.cut: set[frozenset[int]] = set()  # pairs of devices between which all packets are lost
        self.stopping = False
        self.thread = threading.Thread(target=self.relay, daemon=True)
        self.thread.start()

    def relay(self) -> None:
        devices = {socket.inet_aton(host.address): host.device for host in self.hosts}
        waiting: list[tuple[float, int, int, bytes]] = []  # a heap, by time of arrival
        busy_until: dict[tuple[int, int], float] = collections.defaultdict(float)
        numbers = itertools.count()
        while not self.stopping:
            timeout = max(0, waiting[0][0] - time.monotonic()) if waiting else 0.1
            for source in select.select(devices.values(), [], [], timeout)[0]:
                packet = os.read(source, PACKET_MAX)
                destination = devices.get(packet[IP_HEADER + 16:IP_HEADER + 20])
                if packet[IP_HEADER] >> 4 == 4 and destination is not None and {source, destination} not in self.cut:
                    sending_s = 8e-6 * len(packet) / self.megabits if self.megabits else 0
                    sent = busy_until[source, destination] = max(time.monotonic(), busy_until[source, destination]) + sending_s
                    heapq.heappush(waiting, (sent + self.round_trip_ms / 2000, next(numbers), destination, packet))
            while waiting and waiting[0][0] <= time.monotonic():
                os.write(*heapq.heappop(waiting)[2:])

    def separate(self, host: Host, others: list[Host]) -> None:
        """Replaces any earlier separation."""
        self.cut = {frozenset((host.device, other.device)) for other in others}

    def ping(self) -> float:
        """The median round-trip time between the first two hosts, in ms."""
        times = []
        with self.hosts[0].udp_socket() as near, self.hosts[1].udp_socket() as far:
            for _ in range(31):
                begin = time.monotonic()
                near.sendto(b"ping", far.getsockname())
                far.sendto(*far.recvfrom(16))
                near.recv(16)
                times.append(1000 * (time.monotonic() - begin))
        return statistics.median(times)

    def close(self) -> None:
        self.stopping = True
        self.thread.join()
        for host in self.hosts:
            host.close()
