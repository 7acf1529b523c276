#!/usr/bin/env python3
"""Renames a domain of many users on a local three-node cluster, and measures the deliveries of another domain meanwhile.

Mail also goes to both spellings of the renamed domain. The exit status is 1 if any of it is refused permanently, or if the
neighbour's 99th percentile is 100 ms or more. Needs maild and mailctl of the release preset."""
import argparse
import importlib
import itertools
import json
import os
import smtplib
import sys
import tempfile
import threading
import time
from collections.abc import Iterable
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
sys.dont_write_bytecode = True

NAMES = ("old.example", "new.example")
LIMIT_MS = 100


class Sender(threading.Thread):
    """Delivers over one LMTP session, one message after the other."""

    def __init__(self, node: dict[str, Any], recipients: Iterable[str]) -> None:
        super().__init__(daemon=True)
        self.session = smtplib.LMTP(node["host"], node["lmtp"], "bench.example")
        self.recipients = recipients
        self.stop = threading.Event()
        self.times: list[tuple[float, float]] = []  # begun and acknowledged, in monotonic seconds
        self.deferred = self.refused = 0

    def run(self) -> None:
        for serial, recipient in enumerate(self.recipients):
            begun = time.monotonic()
            try:
                self.session.sendmail("s@example.org", [recipient], f"Subject: {self.name} {serial}\r\n\r\n{'text ' * 150}\r\n")
                self.times.append((begun, time.monotonic()))
            except smtplib.SMTPRecipientsRefused as e:
                self.failure_count(e.recipients[recipient][0])
            except smtplib.SMTPResponseException as e:
                self.failure_count(e.smtp_code)
            if self.stop.wait(0.002):
                return

    def failure_count(self, code: int) -> None:
        self.refused += code >= 500
        self.deferred += code < 500


def latency_report(name: str, senders: list[Sender], start: float, end: float) -> float:
    """Of the deliveries that overlap the period. Returns the 99th percentile in milliseconds."""
    took = sorted(1000 * (done - begun) for s in senders for begun, done in s.times if begun <= end and done >= start)
    if not took:
        raise SystemExit(f"bench: no deliveries {name}")
    p99 = took[len(took) * 99 // 100]
    print(f"neighbour {name}: {len(took)} deliveries, median {took[len(took) // 2]:.1f} ms, p99 {p99:.1f} ms, max {took[-1]:.1f} ms")
    return p99


def users_add(cluster: Any, neighbour: str, password: str, count: int) -> None:
    cluster.ctl(0, "user", "add", neighbour, "--password-stdin", text=password)
    exported = map(json.loads, cluster.ctl(0, "export", "--hashes").splitlines())
    password_hash = next(line["hash"] for line in exported if "hash" in line)
    lines = [{"domain": NAMES[0]}] + [{"user": f"u{i}@{NAMES[0]}", "hash": password_hash} for i in range(count)]
    cluster.ctl(0, "apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    cluster.ctl(0, "domain", "alias", "add", NAMES[1], NAMES[0])


def measure(cluster: Any, neighbour: str, users: int, rounds: int) -> bool:
    neighbours = [Sender(node, itertools.repeat(neighbour)) for node in cluster.nodes]
    renamed = Sender(cluster.nodes[cluster.follower()], (f"u{i * 7919 % users}@{NAMES[i % 2]}" for i in itertools.count()))
    senders = [*neighbours, renamed]
    for sender in senders:
        sender.start()
    idle = time.monotonic()
    time.sleep(3)
    start = time.monotonic()
    for i in range(rounds):
        cluster.ctl(0, "domain", "rename", NAMES[i % 2], NAMES[1 - i % 2])
    end = time.monotonic()
    connected = all(sender.is_alive() for sender in senders)
    for sender in senders:
        sender.stop.set()
        sender.join()
    refused = sum(s.refused for s in senders)
    print(f"rename of {users} users: {(end - start) / rounds:.2f} s (mean of {rounds})")
    latency_report("before", neighbours, idle, start)
    p99 = latency_report("during", neighbours, start, end)
    print(f"renamed domain: {len(renamed.times)} deliveries; in all {sum(s.deferred for s in senders)} deferred, {refused} refused")
    print(f"BENCH name=domain_rename_neighbour_p99 ours={p99:.2f} peer=none ratio=none")
    return connected and p99 < LIMIT_MS and refused == 0


def main() -> int:
    servers = importlib.import_module("servers")  # it has no type annotations
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--users", type=int, default=20000, help="of the renamed domain (default 20000)")
    p.add_argument("--rounds", type=int, default=3, help="renames, back and forth (default 3)")
    p.add_argument("--base-port", type=int, default=27000, help="uses 100 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile: the disk that is measured")
    a = p.parse_args()
    if a.users < 1 or a.rounds < 1:
        p.error("--users and --rounds must be at least 1")
    with tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir) as directory:
        cluster = servers.Merlion(directory, a.base_port, [])
        try:
            neighbour = "neighbour@" + servers.DOMAIN
            users_add(cluster, neighbour, servers.PASSWORD, a.users)
            return 0 if measure(cluster, neighbour, a.users, a.rounds) else 1
        finally:
            cluster.close()


if __name__ == "__main__":
    sys.exit(main())
