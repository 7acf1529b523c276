#!/usr/bin/env python3
"""Measures JMAP on a local three-node cluster, and on a private Cyrus in the same run.

  latency  the first screen of a mailbox, and Email/changes after one new message, in an account of each size
  CPU      first screen, open, flag and search in the largest account, of all processes of each server, and of the busiest node
  push     the memory of idle EventSource connections, and the time until all nodes have announced a new message

One client uses a follower. The messages have 4 KiB of text and HTML, in threads of four. The first screen is 50 collapsed
threads, with the previews of their 200 Emails.
Needs maild and mailctl of the release preset, and root for Cyrus."""
import argparse
import base64
import contextlib
import email.utils
import http.client
import imaplib
import importlib
import itertools
import json
import os
import random
import resource
import smtplib
import socket
import ssl
import statistics
import sys
import tempfile
import time
from typing import Any, Callable

sys.dont_write_bytecode = True
servers: Any = importlib.import_module("servers")  # it has no type annotations

USING = ["urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"]
LIST = ["threadId", "mailboxIds", "keywords", "from", "to", "subject", "receivedAt", "size", "preview", "hasAttachment"]
SCREEN, THREAD, RARE, APPEND_STEP, STREAMS_PER_USER = 50, 4, 100, 50, 50
FIRST_S = 1_600_000_000
WORDS = ["".join(random.Random(n).choices("etaoinshrdlucmfwyp", k=3 + n % 7)) for n in range(5000)]
Call = tuple[str, dict[str, Any]]


def require(condition: Any, text: str) -> None:
    if not condition:
        raise SystemExit(f"bench: {text}")


def report(name: str, unit: str, ours: float, peer: float | None = None) -> None:
    """Less is better."""
    theirs, ratio = ("none", "none") if peer is None else (f"{peer:.2f}", f"{peer / ours:.2f}")
    print(f"{name:32} {ours:10.2f} {theirs:>10} {unit:4} {os.getloadavg()[0]:5.1f} "
          f"BENCH name={name} ours={ours:.2f} peer={theirs} ratio={ratio}", flush=True)


def rare_word(n: int) -> str:
    """Of letters only, and none is a part of another, so that stemming and substring search find the same messages."""
    return "zq" + "".join("bcdfghjklm"[int(digit)] for digit in f"{n % RARE:02}") + "x"


def message(user: str, n: int) -> bytes:
    first = n - n % THREAD
    chance = random.Random(n)
    lines = [" ".join(chance.choices(WORDS, k=10)) for _ in range(24)] + [rare_word(n)]
    text = "\r\n".join(lines)
    head = [f"From: Sender {n % 97} <s{n % 97}@example.org>", f"To: {user}", f"Subject: {'Re: ' * (n > first)}Topic {first}",
            f"Date: {email.utils.formatdate(FIRST_S + 60 * n)}", f"Message-ID: <{n}.{user}>", "MIME-Version: 1.0",
            *[f"References: <{first}.{user}>"] * (n > first), "Content-Type: multipart/alternative; boundary=b"]
    parts = [f"--b\r\nContent-Type: text/{subtype}; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n{body}"
             for subtype, body in (("plain", text), ("html", f"<html><body><p>\r\n{text}\r\n</p></body></html>"))]
    return "\r\n".join([*head, "", *parts, "--b--", ""]).encode()


def append_item(user: str, n: int) -> bytes:
    body = message(user, n)
    return b" %s {%d+}\r\n%s" % (imaplib.Time2Internaldate(FIRST_S + 60 * n).encode(), len(body), body)


def address_of(server: Any, service: str, node: int) -> tuple[str, int]:
    host, port = server.target(service, [node]).split(":")
    return host, int(port)


def authorization(user: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{servers.PASSWORD}".encode()).decode()


def ref(index: int, name: str, path: str) -> dict[str, str]:
    return {"resultOf": str(index), "name": name, "path": path}


class Account:
    """One user on one server: an HTTPS connection, and the operations that are measured."""

    def __init__(self, server: Any, node: int, user: str, tls: ssl.SSLContext) -> None:
        self.server, self.node, self.user, self.tls, self.messages = server, node, user, tls, 0
        self.http = http.client.HTTPSConnection(*address_of(server, "web", node), context=tls, timeout=600)
        self.id, self.api, self.inbox = "", "", ""
        self.emails: list[str] = []
        self.flagged: set[str] = set()

    def append(self, count: int) -> None:
        """By MULTIAPPEND, which imaplib lacks."""
        with imaplib.IMAP4_SSL(*address_of(self.server, "imaps", self.node), ssl_context=self.tls) as imap:
            imap.login(self.user, servers.PASSWORD)
            for first in range(self.messages, self.messages + count, APPEND_STEP):
                numbers = range(first, min(first + APPEND_STEP, self.messages + count))
                imap.send(b"a APPEND INBOX" + b"".join(append_item(self.user, n) for n in numbers) + b"\r\n")
                while (line := imap.readline()).startswith(b"* "):
                    pass
                require(line.startswith(b"a OK"), f"{self.server.name}: APPEND: {line!r}")
        self.messages += count

    def request(self, path: str, body: Any = None) -> Any:
        self.http.request("POST" if body else "GET", path, body and json.dumps(body).encode(),
                          {"Authorization": authorization(self.user), "Content-Type": "application/json"})
        response = self.http.getresponse()
        text = response.read()
        if response.status in (301, 302, 307):
            return self.request("/" + response.headers["Location"].split("//")[-1].partition("/")[2], body)
        require(response.status == 200, f"{self.server.name}: {path}: {response.status} {text[:500]!r}")
        return json.loads(text)

    def calls(self, *calls: Call) -> list[Any]:
        invocations = [[name, {"accountId": self.id, **args}, str(i)] for i, (name, args) in enumerate(calls)]
        responses = self.request(self.api, {"using": USING, "methodCalls": invocations})["methodResponses"]
        for name, args, _ in responses:
            require(name != "error", f"{self.server.name}: {name == 'error' and args}")
        return [args for _, args, _ in responses]

    def connect(self) -> None:
        """Also after a pause, in which the server may have closed the connection."""
        self.http.close()
        session = self.request("/.well-known/jmap")
        self.id, self.api = session["primaryAccounts"][USING[1]], "/" + session["apiUrl"].split("//")[-1].partition("/")[2]
        self.inbox = next(m["id"] for m in self.calls(("Mailbox/get", {"ids": None}))[0]["list"] if m["role"] == "inbox")
        # Not the first screen's filter: Cyrus would answer that from its cache of this query, with no threads.
        self.emails = self.emails or self.calls(self.query({}, limit=5000))[0]["ids"]

    @staticmethod
    def query(condition: dict[str, str], **more: Any) -> Call:
        return "Email/query", {"filter": condition, "sort": [{"property": "receivedAt", "isAscending": False}], "limit": SCREEN, **more}

    def first_screen(self, _: int) -> None:
        _, _, threads, emails = self.calls(
            self.query({"inMailbox": self.inbox}, collapseThreads=True, calculateTotal=True),
            ("Email/get", {"#ids": ref(0, "Email/query", "/ids"), "properties": ["threadId"]}),
            ("Thread/get", {"#ids": ref(1, "Email/get", "/list/*/threadId")}),
            ("Email/get", {"#ids": ref(2, "Thread/get", "/list/*/emailIds"), "properties": LIST}))
        require(len(threads["list"]) == min(SCREEN, -(-self.messages // THREAD)) and all(e["preview"] for e in emails["list"]),
                f"{self.server.name}: the first screen has {len(threads['list'])} threads, or lacks previews")

    def open(self, n: int) -> None:
        opened = self.calls(("Email/get", {"ids": [self.emails[n % len(self.emails)]], "fetchHTMLBodyValues": True}))[0]["list"][0]
        require("</html>" in opened["bodyValues"][opened["htmlBody"][0]["partId"]]["value"], f"{self.server.name}: the HTML is missing")

    def flag(self, n: int) -> None:
        email_id = self.emails[n % len(self.emails)]
        self.flagged ^= {email_id}
        result = self.calls(("Email/set", {"update": {email_id: {"keywords/$flagged": email_id in self.flagged or None}}}))[0]
        require(result.get("updated"), f"{self.server.name}: {result}")

    def search(self, n: int) -> None:
        _, emails = self.calls(self.query({"text": rare_word(n)}),
                               ("Email/get", {"#ids": ref(0, "Email/query", "/ids"), "properties": LIST}))
        expected = min(SCREEN, len(range(n % RARE, self.messages, RARE)))
        require(len(emails["list"]) == expected, f"{self.server.name}: a search finds {len(emails['list'])} messages, not {expected}")

    def changes_ms(self) -> float:
        state = self.calls(("Email/get", {"ids": []}))[0]["state"]
        self.append(1)
        begun = time.monotonic()
        created = self.calls(("Email/changes", {"sinceState": state}))[0]["created"]
        require(len(created) == 1, f"{self.server.name}: Email/changes reports {created}")
        return 1000 * (time.monotonic() - begun)


Operation = Callable[[Account, int], None]
OPERATIONS: dict[str, Operation] = {f.__name__: f for f in (Account.first_screen, Account.open, Account.flag, Account.search)}


class Stream(contextlib.AbstractContextManager["Stream"]):
    """An EventSource connection to Merlion."""

    def __init__(self, address: tuple[str, int], user: str, tls: ssl.SSLContext) -> None:
        self.socket = tls.wrap_socket(socket.create_connection(address, 60), server_hostname=address[0])
        self.socket.sendall(b"GET /jmap/events?types=EmailDelivery&closeafter=no&ping=0 HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n\r\n"
                            % (address[0].encode(), authorization(user).encode()))
        self.wait(b"\nid: ")

    def wait(self, text: bytes) -> None:
        received = b""
        while text not in received:
            piece = self.socket.recv(4096)
            require(piece, f"an event stream has ended: {received[:300]!r}")
            received += piece

    def __exit__(self, *_: object) -> None:
        self.socket.close()


def anonymous_bytes(pid: int) -> int:
    return int(servers.memory([pid], "Anonymous"))


class Bench:
    def __init__(self, a: argparse.Namespace, cluster: Any, cyrus: Any) -> None:
        self.a, self.cluster, self.cyrus, self.node = a, cluster, cyrus, cluster.follower()
        self.tls = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
        self.accounts: dict[int, list[Account]] = {}  # by size; Merlion's first

    def fill(self) -> None:
        both = [s for s in (self.cluster, self.cyrus) if s]
        for s in both:
            s.users("u", len(self.a.messages))
        for i, size in enumerate(self.a.messages, 1):
            self.accounts[size] = [Account(s, self.node, f"u{i}@{servers.DOMAIN}", self.tls) for s in both]
            for account in self.accounts[size]:
                account.append(size)
        last_delivery = time.monotonic()
        if self.cyrus:
            self.cyrus.index_text()
        self.cluster.count("u", self.a.messages)
        self.cluster.finish_background_work(last_delivery)
        for account in itertools.chain(*self.accounts.values()):
            account.connect()
            for operation in OPERATIONS.values():
                operation(account, 0)

    def rounds(self, size: int, measure: Callable[[Account, range], Any]) -> list[list[Any]]:
        """The results of each server's rounds. Each round has other numbers, and so opens and flags other messages."""
        results: list[list[Any]] = [[] for _ in self.accounts[size]]
        for first in range(1, self.a.rounds * self.a.requests + 1, self.a.requests):
            for account, figures in zip(self.accounts[size], results):
                self.cluster.wait_quiet()
                account.connect()
                figures.append(measure(account, range(first, first + self.a.requests)))
        return results

    def latency(self) -> None:
        def screen_ms(account: Account, n: int) -> float:
            begun = time.monotonic()
            account.first_screen(n)
            return 1000 * (time.monotonic() - begun)
        for size in self.accounts:
            results = self.rounds(size, lambda account, ns: statistics.median(screen_ms(account, n) for n in ns))
            report(f"jmap_first_screen_{size}", "ms", *(statistics.median(figures) for figures in results))

    def cpu(self, name: str) -> None:
        def cpu_ms(account: Account, numbers: range) -> list[float]:
            before = account.server.cpu()
            for n in numbers:
                OPERATIONS[name](account, n)
            self.cluster.wait_quiet()  # the other nodes apply a write later
            return [1000 * (now - then) / len(numbers) for now, then in zip(account.server.cpu(), before)]
        results = self.rounds(max(self.accounts), cpu_ms)
        report(f"jmap_cpu_{name}", "ms", *(statistics.median(sum(nodes) for nodes in figures) for figures in results))
        report(f"jmap_cpu_{name}_busiest", "ms", *(statistics.median(max(nodes) for nodes in figures) for figures in results))

    def changes(self) -> None:
        """After the searches, because Cyrus does not index the new messages."""
        for size in self.accounts:
            results = self.rounds(size, lambda account, ns: statistics.median(account.changes_ms() for _ in ns[:10]))
            report(f"jmap_changes_{size}", "ms", *(statistics.median(figures) for figures in results))

    def announcement_ms(self, user: str) -> list[float]:
        took = []
        with contextlib.ExitStack() as stack:
            streams = [stack.enter_context(Stream(address_of(self.cluster, "web", i), user, self.tls))
                       for i in range(len(self.cluster.nodes))]
            lmtp = stack.enter_context(smtplib.LMTP(*address_of(self.cluster, "lmtp", self.node), local_hostname="bench"))
            for n in range(self.a.requests):
                body = message(user, n)
                begun = time.monotonic()
                lmtp.sendmail("sender@example.org", [user], body)
                for stream in streams:
                    stream.wait(b"StateChange")
                took.append(1000 * (time.monotonic() - begun))
                time.sleep(0.2)  # events that follow each other closely are merged
        return took

    def push(self) -> None:
        """On the new cluster, because streams would reuse memory that other work has freed."""
        users = -(-self.a.streams // STREAMS_PER_USER)
        self.cluster.users("s", users + 1)
        address, pid = address_of(self.cluster, "web", self.node), self.cluster.nodes[self.node]["pid"]
        for i in range(1, users + 2):  # the memory of logins and indexes is not that of streams
            Account(self.cluster, self.node, f"s{i}@{servers.DOMAIN}", self.tls).connect()
        self.cluster.wait_quiet()
        before = anonymous_bytes(pid)
        with contextlib.ExitStack() as stack:
            for n in range(self.a.streams):
                stack.enter_context(Stream(address, f"s{1 + n % users}@{servers.DOMAIN}", self.tls))
            self.cluster.wait_quiet()
            report("jmap_stream_memory", "KiB", (anonymous_bytes(pid) - before) / self.a.streams / 1024)
            took = self.announcement_ms(f"s{users + 1}@{servers.DOMAIN}")
        self.cluster.count("s", [len(took)])
        report("jmap_announcement", "ms", statistics.median(took))
        report("jmap_announcement_max", "ms", max(took))


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--messages", type=int, nargs="+", default=[1000, 100000], metavar="N", help="the accounts' sizes (default 1000 100000)")
    p.add_argument("--streams", type=int, default=5000, help="idle EventSource connections (default 5000)")
    p.add_argument("--rounds", type=int, default=3, help="default 3")
    p.add_argument("--requests", type=int, default=100, help="of each kind in a round (default 100)")
    p.add_argument("--cyrus", default="/", metavar="ROOT", help="where Debian's Cyrus packages are unpacked (default /), or none")
    p.add_argument("--base-port", type=int, default=27000, help="uses 110 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile")
    a = p.parse_args()
    if min(a.streams, a.rounds, a.requests, *a.messages) < 1 or len(set(a.messages)) < len(a.messages):
        p.error("all numbers must be at least 1, and the sizes must differ")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir))
        os.chmod(directory, 0o755)  # Cyrus runs as another user
        cluster, cyrus = stack.enter_context(contextlib.closing(servers.Merlion(directory, a.base_port, []))), None
        if a.cyrus != "none":
            cyrus = servers.Cyrus(directory, a.base_port + 100, cluster.ca, os.path.abspath(a.cyrus))
            stack.callback(cyrus.close)
        bench = Bench(a, cluster, cyrus)
        print(f"{'':32} {'Merlion':>10} {'Cyrus':>10} {'Load':>10}")
        bench.push()
        bench.fill()
        bench.latency()
        for name in OPERATIONS:
            bench.cpu(name)
        bench.changes()


if __name__ == "__main__":
    main()
