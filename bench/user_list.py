#!/usr/bin/env python3
"""Measures list pages and searches of the HTTP API over HTTPS, on a follower of a local three-node cluster with many users.

Every user has a display name, and they are created in random order. Meanwhile, a second client measures how long the node's main
loop takes to answer. The exit status is 1 if the median of a page, a search or a sort is 100 ms or more. Needs maild and
mailctl of the release preset."""
import argparse
import http.client
import importlib
import json
import os
import random
import smtplib
import ssl
import statistics
import sys
import tempfile
import threading
import time
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
sys.dont_write_bytecode = True

DOMAIN = "large.example"
NAMES = ("Ann Tan", "Bob Lim", "Chandra Kumar", "Dana Wong", "Émile Lefèvre", "Farah Ismail", "Gus Ong", "Hana Sato")
LIMIT_MS = 100
IMPORT_BYTES = 16_000_000
ALIAS_TARGETS = 1000
SORTS = {"user_list_by_size": "/users?limit=50&sort=size", "user_list_by_login": "/users?limit=50&sort=last-login"}


def cpu_ms(pid: int) -> float:
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return 1000 * (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Probe(threading.Thread):
    """Asks for /healthz, which the main loop answers, one request after the other."""

    def __init__(self, node: dict[str, Any]) -> None:
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection(node["host"], node["http"], timeout=60)
        self.stop = threading.Event()
        self.slowest_ms = 0.0

    def run(self) -> None:
        while not self.stop.wait(0.005):
            begun = time.monotonic()
            self.connection.request("GET", "/healthz")
            self.connection.getresponse().read()
            self.slowest_ms = max(self.slowest_ms, 1000 * (time.monotonic() - begun))


class Client:
    def __init__(self, cluster: Any, place: int, token: str) -> None:
        self.node, self.token = cluster.nodes[place], token
        context = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
        self.connection = http.client.HTTPSConnection("localhost", self.node["https"], context=context, timeout=600)

    def ask(self, path: str, body: bytes | None) -> bytes:
        headers = {"Authorization": "Bearer " + self.token, "Content-Type": "application/json"}
        self.connection.request("POST" if body else "GET", "/api/v1" + path, body, headers)
        response = self.connection.getresponse()
        text = response.read()
        if response.status != 200:
            raise SystemExit(f"bench: {path}: {response.status} {text[:500]!r}")
        return text

    def measure(self, name: str, path: str, rounds: int, body: bytes | None = None) -> float:
        """Returns the median in milliseconds."""
        probe = Probe(self.node)
        probe.start()
        took = []
        used = cpu_ms(self.node["pid"])
        for _ in range(rounds):
            begun = time.monotonic()
            text = self.ask(path, body)
            took.append(1000 * (time.monotonic() - begun))
        used = (cpu_ms(self.node["pid"]) - used) / rounds
        probe.stop.set()
        probe.join()
        rows = len(next(value for value in json.loads(text).values() if isinstance(value, list)))
        median = statistics.median(took)
        print(f"{path}: {rows} rows, median {median:.1f} ms, max {max(took):.1f} ms, the node's CPU time {used:.0f} ms; "
              f"slowest /healthz {probe.slowest_ms:.1f} ms")
        print(f"BENCH name={name} ours={median:.2f} peer=none ratio=none", flush=True)
        return median


def populate(cluster: Any, password: str, count: int) -> None:
    cluster.ctl(0, "domain", "add", DOMAIN)
    cluster.ctl(0, "user", "add", "first@" + DOMAIN, "--password-stdin", text=password)
    exported = map(json.loads, cluster.ctl(0, "export", "--hashes").splitlines())
    password_hash = next(line["hash"] for line in exported if "hash" in line)
    numbers = random.Random(1).sample(range(count), count)
    cluster.apply({"user": f"u{i}@{DOMAIN}", "hash": password_hash, "name": f"{NAMES[i % len(NAMES)]} no. {i}"} for i in numbers)
    cluster.apply([{"alias": "zz@" + DOMAIN, "targets": ["first@" + DOMAIN]}])  # behind all users


def deliver(cluster: Any, users: int, messages: int) -> None:
    """Mail spreads the users' usage records over the metadata store. Each alias has its own message size."""
    groups = {f"group{first}@{DOMAIN}": range(first, min(first + ALIAS_TARGETS, users)) for first in range(0, users, ALIAS_TARGETS)}
    cluster.apply({"alias": alias, "targets": [f"u{i}@{DOMAIN}" for i in members]} for alias, members in groups.items())
    with smtplib.LMTP(cluster.nodes[0]["host"], cluster.nodes[0]["lmtp"], timeout=600) as client:
        for n in range(messages):
            for i, alias in enumerate(groups):
                client.sendmail("sender@example.net", [alias], f"Subject: {n}\r\n\r\n" + "text\r\n" * i)


def restart(cluster: Any, place: int, build: str) -> None:
    """Restarts one node with the maild of that directory, and waits until it has finished what it does after a start."""
    path = os.path.join(cluster.dir, "cluster.json")
    with open(path) as f:
        state = json.load(f)
    cluster.cluster("stop", str(place + 1))
    with open(path, "w") as f:
        json.dump({**state, "build": os.path.abspath(build)}, f)
    cluster.cluster("start", str(place + 1))
    with open(path, "w") as f:
        json.dump(state, f)
    while not cluster.status(place)["leader"]:
        time.sleep(0.2)
    cluster.wait_quiet()


def import_preview() -> bytes:
    row = "new{0:07}@" + DOMAIN + ",New User {0:07},a long password {0:07},10G\n"
    rows = (row.format(i) for i in range(IMPORT_BYTES // len(row.format(0))))
    return json.dumps({"csv": "user,name,password,quota\n" + "".join(rows), "dry_run": True}).encode()


def measure_all(client: Client, users: int, rounds: int) -> bool:
    paths = {
        "user_list_page": "/users?limit=50",
        "user_list_late_page": f"/users?limit=50&after=u9@{DOMAIN}",
        "user_list_full_page": "/users",
        "user_search_many": "/users?limit=50&search=wong",
        "user_search_one": f"/users?limit=50&search=no.%20{users - 1}",
        "user_search_none": "/users?limit=50&search=nobody",
        "alias_list_page": "/aliases",
        "domain_list_page": "/domains",
        **SORTS,
    }
    medians = [client.measure(name, path, rounds) for name, path in paths.items()]
    for name, query in {"locked": "state=no-login&kind=user", "full": "full=80", "shared": "kind=shared"}.items():
        client.measure(f"user_filter_{name}", f"/users?limit=50&sort=address&{query}", rounds)
    client.measure("user_import_preview", "/user-imports", 1, import_preview())
    return max(medians) < LIMIT_MS


def main() -> int:
    servers = importlib.import_module("servers")  # it has no type annotations
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--users", type=int, default=100000, help="default 100000")
    p.add_argument("--rounds", type=int, default=30, help="requests of each kind (default 30)")
    p.add_argument("--messages", type=int, default=0, help="in each user's INBOX (default 0)")
    p.add_argument("--compare", metavar="DIRECTORY", help="afterwards, sort the same data with the maild in this directory")
    p.add_argument("--base-port", type=int, default=27000, help="uses 100 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile")
    a = p.parse_args()
    if a.users < 1 or a.rounds < 1:
        p.error("--users and --rounds must be at least 1")
    with tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir) as directory:
        cluster = servers.Merlion(directory, a.base_port, [])
        try:
            populate(cluster, servers.PASSWORD, a.users)
            if a.messages:
                deliver(cluster, a.users, a.messages)
            token = json.loads(cluster.ctl(0, "token", "add", "bench", "--role", "administrator", "--json"))["token"]
            place = cluster.follower()
            cluster.wait_quiet()
            fast = measure_all(Client(cluster, place, token), a.users, a.rounds)
            if a.compare:
                restart(cluster, place, a.compare)
                for name, path in SORTS.items():
                    Client(cluster, place, token).measure(f"{name}_compared", path, a.rounds)
            return 0 if fast else 1
        finally:
            cluster.close()


if __name__ == "__main__":
    sys.exit(main())
