"""The `sieve` part of bench/run: the CPU time of a delivery with and without a script, and what a message to many users with
scripts costs other deliveries."""
import base64
import hashlib
import imaplib
import smtplib
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

USERS, LIST_USERS, NEIGHBOURS = 64, 1000, 6
GROUPS = {"plain": "u", "kept": "s", "filed": "f"}  # the prefixes of their users
TESTS = ('address :is "from" "friend{}@example.org"', 'header :contains "subject" "topic {} of the week"')


def script(domain: str) -> str:
    """20 rules. Only the last one can match: if `domain` is example.org, which all messages are from."""
    rules = [f'if {TESTS[i % 2].format(i)} {{ fileinto "Topic {i}"; stop; }}' for i in range(19)]
    rules.append(f'if address :domain :is "from" "{domain}" {{ fileinto "Archive"; stop; }}')
    return "\n".join(['require "fileinto";', *rules, ""])


class SieveBench:
    """bench, load and report are those of bench/run; servers is the module."""

    def __init__(self, bench: Any, servers: Any, load: Callable[..., Any], report: Callable[..., None]) -> None:
        self.bench, self.servers, self.load, self.report = bench, servers, load, report
        self.rounds = bench.a.rounds or (3 if bench.a.quick else 9)
        self.seconds = bench.a.seconds or 0.75

    def deliver(self, server: Any, prefix: str, **options: Any) -> Any:
        r = self.load("delivery", server, "lmtp", self.bench.a.tls, size=4096, users=USERS, user=prefix, domain=self.servers.DOMAIN,
                      seed=self.bench.next_seed(), **options)
        server.count(prefix, r["counts"])
        return r

    def users_make(self, server: Any, prefix: str, count: int, text: str) -> list[str]:
        users = [f"{prefix}{i}@{self.servers.DOMAIN}" for i in range(1, count + 1)]
        if server is self.bench.ours:  # much quicker than an Argon2 hash for each
            salted = hashlib.sha512(self.servers.PASSWORD.encode() + b"salt").digest() + b"salt"
            server.apply({"user": user, "hash": "{SSHA512}" + base64.b64encode(salted).decode()} for user in users)
        else:
            server.users(prefix, count)
        server.scripts(users, text)
        return users

    def count_check(self, server: Any, user: str, mailbox: str, expected: int) -> None:
        host, port = server.target("imaps", [0]).split(":")
        with imaplib.IMAP4_SSL(host, int(port)) as imap:
            imap.login(f"{user}@{self.servers.DOMAIN}", self.servers.PASSWORD)
            found = imap.select(mailbox, readonly=True)[1]
        if found != [b"%d" % expected]:
            raise SystemExit(f"bench: {server.name}: {user} has {found} messages in {mailbox}, not {expected}")

    def cpu_round(self, server: Any, number: int) -> dict[str, float]:
        """Microseconds a delivery. The groups take turns at going first, because the cost drifts as the mailboxes grow."""
        names, cost = list(GROUPS), {}
        for i in range(len(names)):
            name = names[(number + i) % len(names)]
            before = self.servers.processor(server.pids())
            r = self.deliver(server, GROUPS[name], sessions=16, seconds=self.seconds)
            cost[name] = (self.servers.processor(server.pids()) - before) * 1e6 / r["delivered"]
        if server is self.bench.ours:
            self.bench.settle()
        return cost | {f"{name}_relative": 100 * cost[name] / cost["plain"] for name in names[1:]}

    def cpu(self) -> None:
        print(f"# sieve: LMTP, 4 KiB, 16 sessions, {self.rounds} rounds of {self.seconds} s; CPU time of all server processes; "
              f"{USERS} users each without a script, with 20 rules that keep the message, and with 20 of which the last files it")
        both = self.bench.both
        for s in both:
            for prefix, domain in ((GROUPS["kept"], "example.net"), (GROUPS["filed"], "example.org")):
                self.users_make(s, prefix, USERS, script(domain))
        time.sleep(1)  # Dovecot looks at its file of users once a second
        for s in both:
            for prefix in GROUPS.values():  # compiles the scripts and creates the mailboxes
                self.deliver(s, prefix, sessions=USERS, count=2)
        results: dict[str, list[dict[str, float]]] = {s.name: [] for s in both}
        for number in range(self.rounds):
            for s in both:
                results[s.name].append(self.cpu_round(s, number))
        for key in results[both[0].name][0]:
            self.report(f"sieve_cpu_{key}", *self.bench.pair(results, key), better="less", unit="%" if "relative" in key else "us")
        for s in both:
            for name, mailbox in (("kept", "INBOX"), ("filed", "Archive")):
                self.count_check(s, GROUPS[name] + "1", mailbox, s.expect[GROUPS[name]][0])
                print(f"#   {s.name}, {name}, % in each round:", *(round(r[f"{name}_relative"]) for r in results[s.name]), flush=True)

    def list_send(self, address: str, node: int) -> float:
        """Milliseconds until it is acknowledged."""
        host, port = self.bench.ours.target("lmtp", [node]).split(":")
        head = f"From: <news@example.org>\r\nTo: <{address}>\r\nSubject: News\r\nMessage-ID: <{self.bench.next_seed()}@bench>\r\n\r\n"
        with smtplib.LMTP(host, int(port), local_hostname="bench") as lmtp:
            began = time.monotonic()
            lmtp.sendmail("news@example.org", [address], head + ("0123456789" * 7 + "\r\n") * 55)
            return (time.monotonic() - began) * 1000

    def neighbours(self) -> None:
        print(f"# sieve: one message to {LIST_USERS} users with 20 rules, through each node in turn, while {NEIGHBOURS} sessions "
              "on all nodes deliver to other users; their slowest delivery")
        ours, address = self.bench.ours, f"everyone@{self.servers.DOMAIN}"
        ours.apply([{"alias": address, "targets": self.users_make(ours, "l", LIST_USERS, script("example.org"))}])
        self.bench.settle()
        alone, beside, took = [], [], []
        with ThreadPoolExecutor(1) as pool:
            for node in range(len(ours.nodes)):  # a node compiles the scripts at its first message
                alone.append(self.deliver(ours, GROUPS["kept"], sessions=NEIGHBOURS, seconds=3 * self.seconds)["max"])
                others = pool.submit(self.deliver, ours, GROUPS["kept"], sessions=NEIGHBOURS, seconds=3 * self.seconds)
                time.sleep(0.3)
                took.append(self.list_send(address, node))
                if others.done():
                    print("#   the other sessions ended before the message was delivered: repeat with more --seconds")
                beside.append(others.result()["max"])
        self.report("sieve_list_delivery", statistics.median(took), None, unit="ms", note="until it is acknowledged")
        self.report("sieve_list_neighbour_max", max(beside), None, unit="ms")
        self.report("sieve_list_baseline_max", max(alone), None, unit="ms", note="without that message")
        self.count_check(ours, f"l{LIST_USERS}", "Archive", len(took))
