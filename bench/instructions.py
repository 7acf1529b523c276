#!/usr/bin/env python3
"""Counts the instructions that two builds of maild execute for a delivery and for IMAP commands, with callgrind.

What an idle node executes in the same time is subtracted. Both counts are medians of five rounds, because a periodic job falls into some.
Each build runs as a cluster of one node, without the full-text index, whose work would hide a small difference.
Every workload has a new account. delivery_jmap is a delivery to an account that has used JMAP; a build without JMAP
delivers to an ordinary account instead. Needs valgrind."""
import argparse
import contextlib
import http.client
import imaplib
import importlib
import os
import re
import smtplib
import ssl
import statistics
import sys
import tempfile
import time
from typing import Any, Callable

sys.dont_write_bytecode = True
servers: Any = importlib.import_module("servers")  # it has no type annotations
jmap: Any = importlib.import_module("jmap")

WARM_UP, ROUNDS, IDLE_S = 20, 5, 0.6


def ok(response: Any) -> None:
    jmap.require(response[0] == "OK", f"IMAP: {response}")


class Client:
    """A user's IMAP session, and an LMTP session. Operation n concerns the message with UID n + 1, or adds another."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Any, user: str, messages: int) -> None:
        tls = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
        self.account = jmap.Account(cluster, 0, user, tls)
        self.account.append(messages)
        host, port = jmap.address_of(cluster, "imaps", 0)
        self.imap = stack.enter_context(imaplib.IMAP4_SSL(host, port, ssl_context=tls))
        self.imap.login(user, servers.PASSWORD)
        ok(self.imap.create("Other"))
        host, port = jmap.address_of(cluster, "lmtp", 0)
        self.lmtp = stack.enter_context(smtplib.LMTP(host, port, local_hostname="bench"))

    def use_jmap(self) -> None:
        web: http.client.HTTPSConnection = self.account.http
        web.request("GET", "/.well-known/jmap")
        if web.getresponse().status != 404:
            self.account.connect()
        web.close()

    def message(self, n: int) -> bytes:
        return bytes(jmap.message(self.account.user, self.account.messages + n))

    def deliver(self, n: int) -> None:
        self.lmtp.sendmail("sender@example.org", [self.account.user], self.message(n))

    def uid(self, command: str, n: int, *arguments: str) -> None:
        ok(self.imap.uid(command, str(n + 1), *arguments))

    def expunge(self, n: int) -> None:
        self.uid("STORE", n, "+FLAGS.SILENT", "(\\Deleted)")
        self.uid("EXPUNGE", n)


WORKLOADS: dict[str, Callable[[Client, int], None]] = {
    "delivery": Client.deliver,
    "delivery_jmap": Client.deliver,
    "append": lambda c, n: ok(c.imap.append("INBOX", "", "", c.message(n))),
    "select": lambda c, n: ok(c.imap.select()),
    "noop": lambda c, n: ok(c.imap.noop()),
    "fetch_list": lambda c, n: ok(c.imap.uid("FETCH", "1:20", "(FLAGS ENVELOPE)")),
    "fetch_body": lambda c, n: c.uid("FETCH", n, "(BODY.PEEK[])"),
    "store": lambda c, n: c.uid("STORE", n, "+FLAGS", "(\\Flagged)"),
    "search": lambda c, n: ok(c.imap.uid("SEARCH", "FROM", f"s{n % 97}@")),
    "move": lambda c, n: c.uid("MOVE", n, "Other"),
    "expunge": Client.expunge,
}


def instructions(cluster: Any, profile: str) -> tuple[int, float]:
    """Those since the previous call, and the time. Moves their profile to that path."""
    cluster.wait_quiet()
    pid = cluster.pids()[0]
    servers.run(["vgdb", f"--pid={pid}", "dump"])
    now = time.monotonic()
    (dump,) = (entry.path for entry in os.scandir(os.path.dirname(cluster.dir)) if entry.name.startswith(f"callgrind.{pid}."))
    with open(dump) as f, open(profile, "w") as out:
        out.write(text := f.read())
    os.remove(dump)
    return int(re.findall(r"^totals: (\d+)", text, re.M)[0]), now


def workload_measure(cluster: Any, name: str, user: str, operations: int, profile: str) -> float:
    with contextlib.ExitStack() as stack:
        client = Client(stack, cluster, user, WARM_UP + operations)
        if name == "delivery_jmap":
            client.use_jmap()
        if not name.startswith("delivery"):
            ok(client.imap.select())
        for n in range(WARM_UP):
            WORKLOADS[name](client, n)
        each = operations // ROUNDS
        dumps = [instructions(cluster, os.devnull)]
        for first in range(WARM_UP, WARM_UP + ROUNDS * each, each):
            for n in range(first, first + each):
                WORKLOADS[name](client, n)
            dumps.append(instructions(cluster, profile))
        for _ in range(ROUNDS):
            time.sleep(IDLE_S)
            dumps.append(instructions(cluster, os.devnull))
    rounds = [(count, ended - begun) for (_, begun), (count, ended) in zip(dumps, dumps[1:])]
    idle_rate = statistics.median(count / seconds for count, seconds in rounds[ROUNDS:])
    return statistics.median(count - idle_rate * seconds for count, seconds in rounds[:ROUNDS]) / each


def build_measure(a: argparse.Namespace, label: str, build: str) -> list[float]:
    with tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir) as directory:
        output = f"--callgrind-out-file={directory}/callgrind.%p"
        os.environ["MERLION_LAUNCHER"] = f"valgrind --quiet --tool=callgrind --instr-atstart=no {output}"
        settings = ["store.search_index=no", "limits.password_cost=1"]
        with contextlib.closing(servers.Merlion(directory, a.base_port, settings, nodes=1, build=os.path.abspath(build))) as cluster:
            cluster.users("u", len(a.workloads))
            cluster.apply([{"user": f"u1@{servers.DOMAIN}", "name": "David Tan Wei Ming"}])  # so that senders' names are compared
            servers.run(["vgdb", f"--pid={cluster.pids()[0]}", "instrumentation", "on"])
            return [workload_measure(cluster, name, f"u{i}@{servers.DOMAIN}", a.operations,
                                     os.path.join(a.profiles or directory, f"{name}.{label}"))
                    for i, name in enumerate(a.workloads, 1)]


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("old", help="a directory with maild and mailctl, such as build/release of another commit")
    p.add_argument("new", help="likewise")
    p.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS), metavar="NAME",
                   help=f"default all: {', '.join(WORKLOADS)}")
    p.add_argument("--operations", type=int, default=500, help="of each workload, and the messages in its inbox (default 500)")
    p.add_argument("--profiles", metavar="DIR", help="keep the profiles of the last round there, for callgrind_annotate")
    p.add_argument("--base-port", type=int, default=27200, help="uses 20 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile")
    a = p.parse_args()
    if a.operations < ROUNDS:
        p.error(f"--operations must be at least {ROUNDS}")
    if a.profiles:
        os.makedirs(a.profiles, exist_ok=True)
    results = zip(a.workloads, build_measure(a, "old", a.old), build_measure(a, "new", a.new))
    print(f"{'':16} {'old':>10} {'new':>10}")
    for name, old, new in results:
        print(f"{name:16} {old:10.0f} {new:10.0f} {100 * (new / old - 1):+6.1f} % "
              f"BENCH name=instructions_{name} ours={new:.0f} peer={old:.0f} ratio={old / new:.3f}")


if __name__ == "__main__":
    main()
