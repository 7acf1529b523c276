#!/usr/bin/env python3
"""Moves a domain between two local three-node clusters while its users write, and measures the pause that they see.

Each user has an IMAP session that changes a flag every ten seconds, and 40 messages a second arrive over SMTP. All clients keep using
the source, and retry after an error. The pause is the longest time that any write takes from the start of the switch on, including
retries and new logins. To fill quickly, 111 realistic messages are multiplied by COPY, so these runs copy mostly metadata. A last
run moves distinct messages without load, and gives the rate and cost with bodies. The full-text index is off, and password hashing is
at its cheapest. --idle-users repeats the first size with further users, who have no mail and do not connect. The exit status is 1 if a
pause is 5 s or more, or if those users more than double it. Needs maild and mailctl of the release preset."""
import argparse
import contextlib
import imaplib
import importlib
import json
import os
import random
import smtplib
import ssl
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
sys.dont_write_bytecode = True
servers = importlib.import_module("servers")  # it has no type annotations
office = importlib.import_module("office_mail").Office(f"u1@{servers.DOMAIN}")

SETTINGS = ["store.search_index=no", "limits.password_cost=1"]
SEEDS, SENDERS, LIMIT_S, TIMEOUT_S = 111, 4, 5, 30
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE  # the nodes are this program's own


class Writer(threading.Thread):
    def __init__(self, connect: Callable[[], Any], write: Callable[[Any, int], Any], rest_s: float, stop: threading.Event) -> None:
        super().__init__(daemon=True)
        self.connect, self.write, self.rest_s, self.stop = connect, write, rest_s, stop
        self.client = connect()
        self.times: list[tuple[float, float]] = []  # begun and acknowledged

    def run(self) -> None:
        while not self.stop.wait(self.rest_s * (1 if self.times else random.random())):
            begun = time.monotonic()
            while not self.attempt() and time.monotonic() < begun + TIMEOUT_S:
                time.sleep(0.1)
            self.times.append((begun, time.monotonic()))

    def attempt(self) -> bool:
        try:
            self.client = self.client or self.connect()
            self.write(self.client, len(self.times))
        except (OSError, imaplib.IMAP4.error) as e:
            if type(e) not in (imaplib.IMAP4.error, smtplib.SMTPDataError):  # the connection outlasts a refusal
                self.client = None
            return False
        return True


def ok(reply: tuple[str, Any]) -> None:
    if reply[0] != "OK":
        raise imaplib.IMAP4.error(str(reply))


def imap(cluster: Any, user: str) -> imaplib.IMAP4:
    node = random.choice(cluster.nodes)
    client = imaplib.IMAP4_SSL(node["host"], node["imaps"], ssl_context=TLS, timeout=TIMEOUT_S)
    client.login(user, servers.PASSWORD)
    ok(client.select())
    return client


def writers_make(cluster: Any, users: list[str], stop: threading.Event) -> list[Writer]:
    def smtp() -> smtplib.SMTP:
        node = random.choice(cluster.nodes)
        return smtplib.SMTP(node["host"], node["smtp"], "bench.example", TIMEOUT_S)

    def send(client: smtplib.SMTP, _: int) -> None:
        client.sendmail("s@elsewhere.example", random.choice(users), f"Subject: {random.random()}\r\n\r\n" + "some text\r\n" * 400)

    def flagger(user: str) -> Writer:
        return Writer(lambda: imap(cluster, user), lambda c, n: ok(c.store("1", "+-"[n % 2] + "FLAGS", "\\Seen")), 10, stop)
    return [Writer(smtp, send, 0.1, stop) for _ in range(SENDERS)] + [flagger(user) for user in users]


def deliver(cluster: Any, groups: list[list[str]]) -> None:
    """One new message to all of these users."""
    message = office.message()[0].replace(b"\n", b"\r\n")
    with smtplib.LMTP(cluster.nodes[0]["host"], cluster.nodes[0]["lmtp"], "bench.example", timeout=TIMEOUT_S) as client:
        for group in groups:
            if client.sendmail("s@elsewhere.example", group, message) or any(client.getreply()[0] != 250 for _ in group[1:]):
                raise SystemExit("bench: a delivery has failed")


def fill(cluster: Any, users: list[str], total: int) -> None:
    def multiply(number: int) -> None:
        with imap(cluster, users[number]) as client:
            for i, left in enumerate(range((total + number) // len(users) - SEEDS, 0, -SEEDS)):
                ok(client.copy(f"1:{min(left, SEEDS)}", "Archive" if i % 2 else "INBOX"))
    for _ in range(SEEDS):
        deliver(cluster, [users[i:i + 100] for i in range(0, len(users), 100)])
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(multiply, range(len(users))))


@contextlib.contextmanager
def clusters(a: argparse.Namespace, idle_users: int = 0) -> Iterator[tuple[Any, Any]]:
    with contextlib.ExitStack() as stack:
        def start(port: int) -> Any:
            directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir))
            return stack.enter_context(contextlib.closing(servers.Merlion(directory, port, SETTINGS, build=a.build)))
        source, target = start(a.base_port), start(a.base_port + 100)
        target.ctl(0, "domain", "remove", servers.DOMAIN, "--yes")
        target.ctl(0, "pair", "accept", "source", text=json.loads(source.ctl(0, "pair", "invite", "target", "--json"))["token"] + "\n")
        source.users("u", a.users)
        if idle_users:
            source.apply({"user": f"idle{i}@{servers.DOMAIN}"} for i in range(idle_users))
        yield source, target


def move(source: Any, *options: str) -> Any:
    return json.loads(source.ctl(0, "domain", "move", servers.DOMAIN, "--to", "target", "--rate", "0", "--yes", "--json", *options))


def copy_measure(name: str, source: Any, target: Any) -> None:
    begun, before = time.monotonic(), (sum(source.cpu()), sum(target.cpu()))
    result = move(source, "--no-switch")
    took, count = time.monotonic() - begun, result["total_messages"]
    cpu_ms = [1000 * (sum(cluster.cpu()) - used) / count for cluster, used in zip((source, target), before)]
    print(f"{name}: {count} messages copied in {took:.1f} s, {count / took:.0f} a second; each took {result['sent_bytes'] // count} "
          f"bytes on the link, and {cpu_ms[0]:.3f} ms of CPU on the source's nodes and {cpu_ms[1]:.3f} ms on the target's; "
          f"a mailbox of 5,000 takes {5000 * took / count:.2f} s", flush=True)


def pause_measure(source: Any, target: Any, users: list[str], name: str) -> float:
    stop = threading.Event()
    writers = writers_make(source, users, stop)
    for writer in writers:
        writer.start()
    copy_measure("multiplied, under load", source, target)
    begun = time.monotonic()
    result = move(source)
    time.sleep(3)
    stop.set()
    for writer in writers:
        writer.join()
    times = [t for writer in writers for t in writer.times]
    pause = max(end - start for start, end in times if end >= begun)
    copying = max((end - start for start, end in times if end < begun), default=0)
    print(f"{name}: clients paused {pause:.2f} s; frozen for {result['pause_ms']} ms; "
          f"slowest write during the copy {copying:.2f} s; {len(times)} writes")
    print(f"BENCH name=domain_move_pause_{name} ours={pause:.2f} peer=none ratio=none", flush=True)
    return pause


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("messages", type=int, nargs="*", default=[100000, 1000000], help="sizes of the domain (default 100000 1000000)")
    p.add_argument("--users", type=int, default=300, help="default 300")
    p.add_argument("--idle-users", type=int, default=0, help="of an additional run (default 0: none)")
    p.add_argument("--distinct", type=int, default=5000, help="messages of the last run; 0 skips it (default 5000)")
    p.add_argument("--build", default=servers.BUILD, help="the directory of maild and mailctl")
    p.add_argument("--base-port", type=int, default=27000, help="uses 200 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile: the disk that is measured")
    a = p.parse_args()
    if a.users < 1 or min(a.messages) < a.users * SEEDS:
        p.error(f"there must be a user, and {SEEDS} messages for each")
    users, pauses = [f"u{i + 1}@{servers.DOMAIN}" for i in range(a.users)], []
    for total, idle_users in [(total, 0) for total in a.messages] + [(a.messages[0], a.idle_users)] * (a.idle_users > 0):
        with clusters(a, idle_users) as (source, target):
            begun = time.monotonic()
            fill(source, users, total)
            print(f"filled in {time.monotonic() - begun:.0f} s, with {sum(source.cpu()):.1f} s of CPU", flush=True)
            pauses.append(pause_measure(source, target, users, f"{total}_with_{idle_users}_idle_users" if idle_users else str(total)))
    growth = pauses[-1] / pauses[0] if a.idle_users > 0 else 1
    if a.idle_users > 0:
        print(f"the pause with {a.users + a.idle_users} users is {growth:.2f} times that with {a.users}", flush=True)
    if a.distinct:
        with clusters(a) as (source, target):
            for _ in range(a.distinct):
                deliver(source, [users[:1]])
            copy_measure("distinct", source, target)
    return 0 if max(pauses) < LIMIT_S and growth <= 2 else 1


if __name__ == "__main__":
    sys.exit(main())
