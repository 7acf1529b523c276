#!/usr/bin/env python3
"""Syncs many users, each with an alias, and a group of all of them from slapd into a local three-node cluster.

The exit status is 1 if the first sync takes a minute or more, or if the second one changes anything. Needs slapd, and maild
and mailctl of the release preset."""
import argparse
import importlib
import itertools
import json
import os
import sys
import tempfile
import time
from typing import Any

sys.dont_write_bytecode = True
from domain_rename import Sender, latency_report  # noqa: E402

DOMAIN = "directory.example"
LIMIT_S = 60


def measure(cluster: Any, slapd: Any, ldap: Any, neighbour: str, users: int) -> bool:
    senders = [Sender(node, itertools.repeat(neighbour)) for node in cluster.nodes]
    for sender in senders:
        sender.start()
    idle = time.monotonic()
    time.sleep(3)
    start = time.monotonic()
    cluster.ctl(0, "directory", "set", DOMAIN, "--preset", "openldap", "--server", slapd.tls_url, "--base", ldap.BASE,
                "--ca-file", slapd.ca, "--bind-dn", ldap.SERVICE, "--password-stdin", text=ldap.SERVICE_PASSWORD + "\n")
    while (status := json.loads(cluster.ctl(0, "directory", "status", DOMAIN, "--json"))["directories"][0])["state"] == "pending":
        time.sleep(0.1)
    end = time.monotonic()
    for sender in senders:
        sender.stop.set()
        sender.join()
    again = time.monotonic()
    changed = json.loads(cluster.ctl(0, "directory", "sync", DOMAIN, "--json"))["changed"]
    print(f"first sync of {status['users']} users: {end - start:.1f} s, {status['state']}")
    print(f"second sync: {time.monotonic() - again:.1f} s, {changed} changes")
    latency_report("before", senders, idle, start)
    latency_report("during", senders, start, end)
    print(f"BENCH name=directory_sync_seconds ours={end - start:.2f} peer=none ratio=none")
    return bool(status["state"] == "ok" and status["users"] == users and changed == 0 and end - start < LIMIT_S)


def main() -> int:
    servers = importlib.import_module("servers")  # these have no type annotations
    ldap = importlib.import_module("support.ldap")
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--users", type=int, default=20000, help="in the directory (default 20000)")
    p.add_argument("--base-port", type=int, default=27000, help="uses 100 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile: the disk that is measured")
    a = p.parse_args()
    if a.users < 1:
        p.error("--users must be at least 1")
    with tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir) as directory:
        cluster = servers.Merlion(directory, a.base_port, [])
        try:
            with ldap.Slapd(os.path.join(directory, "slapd")) as slapd:
                names = [f"u{i}" for i in range(a.users)]
                slapd.load("".join(slapd.user_ldif(n, f"{n}@{DOMAIN}", mailLocalAddress=f"alias-{n}@{DOMAIN}") for n in names))
                slapd.add_group("all", f"all@{DOMAIN}", [slapd.dn(n) for n in names])
                cluster.users("neighbour", 1)
                cluster.ctl(0, "domain", "add", DOMAIN)
                return 0 if measure(cluster, slapd, ldap, "neighbour1@" + servers.DOMAIN, a.users) else 1
        finally:
            cluster.close()


if __name__ == "__main__":
    sys.exit(main())
