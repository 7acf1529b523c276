"""The `space` part of bench/run: the disk space that the same messages take on one Merlion node and in Dovecot with zstd."""
import contextlib
import imaplib
import os
import smtplib
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

import corpus
from tables import number, ratio

MESSAGES, USERS, SAMPLES = 3000, 10, 10
ZSTD = "mail_plugins = zlib\nplugin {\n  zlib_save = zstd\n}\n"
COUNTED = {"bodies": "Message bodies", "local": "Index of the bodies", "state": "Metadata"}
NOT_COUNTED = {"texts": "full-text index", "raft": "Raft log", "trace": "message trace"}


def allocated(directory: str, wanted: Callable[[str], bool] = lambda name: True) -> float:
    """MB of disk blocks of the files below a directory whose name is wanted. Blocks that are reserved past the end of a file do not
    count: later mail fills them."""
    total = 0
    for parent, _, names in os.walk(directory):
        for name in filter(wanted, names):
            with contextlib.suppress(FileNotFoundError):  # the server is running
                s = os.lstat(os.path.join(parent, name))
                total += min(s.st_blocks * 512, s.st_size + -s.st_size % s.st_blksize)
    return total / 1e6


class SpaceBench:
    """bench and report are those of bench/run; servers is the module. Both servers are new, and hold nothing else."""

    def __init__(self, bench: Any, servers: Any, report: Callable[..., None]) -> None:
        self.bench, self.servers, self.report = bench, servers, report
        self.each = MESSAGES // USERS // (5 if bench.a.quick else 1)
        self.sent_mb = 0.0
        self.messages: dict[tuple[int, int], bytes] = {}

    def address(self, user: int) -> str:
        return f"u{user + 1}@{self.servers.DOMAIN}"

    def message(self, user: int, position: int) -> bytes:
        if (user, position) not in self.messages:  # generated once for all rounds
            self.messages[user, position] = corpus.message(position * USERS + user, self.address(user))
        return self.messages[user, position]

    def deliver(self, both: list[Any], user: int) -> int:
        """Returns the bytes that each server got."""
        total = 0
        with contextlib.ExitStack() as stack:
            targets = [server.target("lmtp", [0]).split(":") for server in both]
            clients = [stack.enter_context(smtplib.LMTP(host, int(port), "bench.example", timeout=120)) for host, port in targets]
            for position in range(self.each):
                message = self.message(user, position)
                total += len(message)
                for client in clients:
                    client.sendmail("sender@example.org", [self.address(user)], message)
        return total

    def verify(self, server: Any, user: int) -> None:
        host, port = server.target("imaps", [0]).split(":")
        with imaplib.IMAP4_SSL(host, int(port)) as imap:
            imap.login(self.address(user), self.servers.PASSWORD)
            if imap.select("INBOX", readonly=True)[1] != [b"%d" % self.each]:
                raise SystemExit(f"bench: {server.name}: {self.address(user)} does not have {self.each} messages")
            for position in range(0, self.each, self.each // SAMPLES):
                row = imap.fetch(str(position + 1), "BODY.PEEK[]")[1][0]
                if not (isinstance(row, tuple) and row[1].endswith(self.message(user, position))):
                    raise SystemExit(f"bench: {server.name}: message {position + 1} of {self.address(user)} differs from what was sent")

    def measure(self) -> dict[str, dict[str, float]]:
        """One round: MB by server and kind of data."""
        with self.bench.new_servers(dovecot_settings=ZSTD):
            both, ours = self.bench.both, self.bench.ours
            with ThreadPoolExecutor(USERS) as pool:
                self.sent_mb = sum(pool.map(lambda user: self.deliver(both, user), range(USERS))) / 1e6
            ours.count("u", [self.each] * USERS)
            delivered = time.monotonic()
            for server in both:
                for user in range(USERS):
                    self.verify(server, user)
            ours.finish_background_work(delivered)
            used = {name: allocated(os.path.join(ours.nodes[0]["data"], name)) for name in {**COUNTED, **NOT_COUNTED}}
            theirs = {}
            if not self.bench.a.no_peer:
                mail = os.path.join(both[1].dir, "mail")
                theirs = {"bodies": allocated(mail, lambda name: name.startswith("u.")),
                          "state": allocated(mail, lambda name: not name.startswith("u."))}
            return {"ours": used, "peer": theirs}

    def results(self, used: dict[str, float], theirs: dict[str, float]) -> None:
        def row(name: str, own: float, other: Any = None, compared: bool = False) -> None:
            self.bench.tables.add("Disk use", ["Data", "One Merlion node, MB", "Dovecot with zstd, MB", "Ratio"],
                                  [name, number(own, 1), number(other, 1), ratio(other, own) if compared else ""])

        total, peer_total = sum(used[name] for name in COUNTED), sum(theirs.values()) or None
        for name in used:
            self.report(f"space_{name}", used[name], theirs.get(name), better="less", unit="MB")
        self.report("space_total", total, peer_total, better="less", unit="MB", note="bodies + local + state")
        for name, text in COUNTED.items():
            row(f"{text} (`{name}`)", used[name], theirs.get(name))
        row(f"**Total for {self.each * USERS:,} messages of {self.sent_mb:,.0f} MB**", total, peer_total, compared=True)
        for name, text in NOT_COUNTED.items():
            row(f"Not in the total: {text} (`{name}`)", used[name])

    def run(self) -> None:
        print(f"# space: {self.each * USERS} messages (text, HTML, base64 attachments) for {USERS} users; allocated disk blocks; "
              f"{self.bench.rounds} rounds")
        rounds = [self.measure() for _ in range(self.bench.rounds)]
        self.results(*({name: statistics.median(r[side][name] for r in rounds) for name in rounds[0][side]} for side in ("ours", "peer")))
