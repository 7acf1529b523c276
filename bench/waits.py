"""The IMAP and JMAP operations of the `delay` part of bench/run. The client's own time is the same at every delay, so it does not
count as a round trip."""
import concurrent.futures
import contextlib
import imaplib
import os
import socket
import ssl
import statistics
import threading
import time
from typing import Any, Callable, Iterator

from jmap import Account, address_of, append_item, require, servers
from network import Network

WAITS = {"login": "LOGIN", "select": "SELECT", "noop": "NOOP", "noop_busy": "NOOP beside six other readers",
         "statuses": "LIST and 30 STATUS, pipelined", "store": "STORE", "stores": "Five STOREs, pipelined", "append": "APPEND of 4 KB",
         "jmap_read": "JMAP: four reading calls", "jmap_flag": "JMAP: Email/set"}
FOLDERS = [f"f{i}" for i in range(30)]
SAMPLES_MIN = 5


class Imap(imaplib.IMAP4_SSL):
    def pipeline(self, *commands: bytes) -> None:
        """Sends them in one write, and waits for all responses."""
        self.send(b"".join(b"p %s\r\n" % command for command in commands))
        for command in commands:
            while (line := self.readline()).startswith(b"* "):
                pass
            require(line.startswith(b"p OK"), f"{command[:40]!r}: {line!r}")


def median_ms(seconds: float, operation: Callable[[int], None]) -> float:
    """The operation gets the number of the sample."""
    times: list[float] = []
    end = time.monotonic() + seconds
    while len(times) < SAMPLES_MIN or time.monotonic() < end:
        begun = time.monotonic()
        operation(len(times))
        times.append(1000 * (time.monotonic() - begun))
        time.sleep(0.001 * (len(times) % 8))  # so that it does not fall into step with other clients
    return statistics.median(times)


class Waits:
    def __init__(self, cluster: Any, network: Network) -> None:
        self.cluster, self.network, self.user = cluster, network, f"i1@{servers.DOMAIN}"
        self.tls = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
        self.tls.check_hostname = False
        self.login = f"LOGIN {self.user} {servers.PASSWORD}".encode()
        cluster.users("i", 1)
        with self.imap(0) as imap:
            imap.pipeline(*(f"CREATE {name}".encode() for name in FOLDERS),
                          b"APPEND INBOX" + b"".join(append_item(self.user, n) for n in range(8)))

    @contextlib.contextmanager
    def imap(self, node: int) -> Iterator[Imap]:
        with self.network.hosts[node].entered():
            imap = Imap(*address_of(self.cluster, "imaps", node), ssl_context=self.tls, timeout=60)
        imap.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            imap.pipeline(self.login, b"SELECT INBOX")
            yield imap
        finally:
            imap.shutdown()

    @contextlib.contextmanager
    def other_readers(self) -> Iterator[None]:
        """Two clients of each node send NOOP all the time."""
        stop = threading.Event()

        def read(imap: Imap) -> None:
            while not stop.wait(0.003):
                imap.pipeline(b"NOOP")

        with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(6) as pool:
            clients = [stack.enter_context(self.imap(node)) for node in (0, 0, 1, 1, 2, 2)]
            readers = pool.map(read, clients)
            try:
                yield
            finally:
                stop.set()
            list(readers)  # raises their errors

    def jmap_medians(self, node: int, seconds: float) -> dict[str, float]:
        account = Account(self.cluster, node, self.user, self.tls)
        account.messages = 8
        with contextlib.closing(account.http):
            account.connect()
            return {"jmap_read": median_ms(seconds, account.first_screen),
                    "jmap_flag": median_ms(seconds, lambda _: account.flag(0))}  # toggles, so that every request but the first writes

    def medians(self, node: int, seconds: float) -> dict[str, float]:
        """Of each of WAITS, in ms. The calling thread must be on the node's host."""
        def stores(count: int, sample: int) -> list[bytes]:
            return [b"UID STORE %d %sFLAGS (\\Flagged)" % (uid, b"-" if sample % 2 else b"+") for uid in range(1, count + 1)]

        commands: dict[str, Callable[[int], list[bytes]]] = {
            "select": lambda _: [b"SELECT INBOX"],
            "noop": lambda _: [b"NOOP"],
            "statuses": lambda _: [b'LIST "" *', *(f"STATUS {name} (MESSAGES UNSEEN UIDNEXT)".encode() for name in FOLDERS)],
            "store": lambda sample: stores(1, sample),
            "stores": lambda sample: stores(5, sample),
            "append": lambda sample: [b"APPEND f0" + append_item(self.user, sample)],
        }
        with self.imap(node) as imap:
            result = {name: median_ms(seconds, lambda sample: imap.pipeline(*make(sample))) for name, make in commands.items()}
            with self.other_readers():
                result["noop_busy"] = median_ms(2 * seconds, lambda _: imap.pipeline(b"NOOP"))
            result["login"] = median_ms(seconds, lambda _: imap.pipeline(b"UNAUTHENTICATE", self.login))
        return {**result, **self.jmap_medians(node, seconds)}
