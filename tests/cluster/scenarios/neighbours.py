"""One account with a million messages expunges, copies, deletes, guesses: another one's mail goes on as if it were alone."""
import concurrent.futures
import re
import statistics
import threading
import time

from support.cluster import check, wait_for
from support.costly_commands import fields, parts, subjects, texts
from support.ledger import make_message
from support.mail import Imap, ImapNo, Smtp

FLAGS = "(FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[HEADER.FIELDS (SUBJECT)])"


class Neighbour(threading.Thread):
    """Delivers, fetches and searches, one after the other, and keeps how long each took."""

    def __init__(self, cluster, user):
        super().__init__(daemon=True)
        self.nodes, self.user = cluster.nodes, user
        self.ending, self.phase = threading.Event(), "quiet"
        self.took = {}  # phase: [ms]
        self.refused = self.unknown = self.sent = 0
        self.failed = None

    def measure(self, action):
        phase, start = self.phase, time.monotonic()
        action()
        self.took.setdefault(phase, []).append((time.monotonic() - start) * 1000)

    def deliver(self):
        self.sent += 1
        self.smtp.send("friend@elsewhere.example", [self.user], make_message(f"neighbour{self.sent}", 3000))

    def run(self):
        try:
            self.smtp, self.imap = Smtp(self.nodes[0]), Imap(self.nodes[1], self.user)
            self.imap.select("INBOX")
            while not self.ending.is_set():
                self.measure(self.deliver)
                self.measure(lambda: self.imap.do("NOOP"))
                self.measure(lambda: self.imap.do(f"FETCH *:* {FLAGS}"))
                self.measure(lambda: self.imap.do('SEARCH SUBJECT "neighbour1"'))
                time.sleep(0.01)
        except Exception as e:  # told by the scenario's thread
            self.failed = e


def p99(values):
    return sorted(values)[int(len(values) * 0.99)]


class Heavy:
    """The account that does it all; from its own thread, so that a phase ends when it is done."""

    def __init__(self, node, user):
        self.node, self.user = node, user

    def client(self):
        return Imap(self.node, self.user, timeout=900)

    def expunge(self):
        c = self.client()
        c.select("Archive")
        told = sum(b" FETCH " in r[0] for r in c.do(r"STORE 1:* +FLAGS.SILENT (\Deleted)"))
        check(told == 0, f"a STORE that is to be silent tells of {told} messages")
        c.do("EXPUNGE")
        check(c.status("Archive")["MESSAGES"] == 0, "not all are expunged")
        c.logout()

    def copy(self):
        c = self.client()
        there = c.select("INBOX")["exists"]
        c.do("COPY 1:* Archive")
        check(c.status("Archive")["MESSAGES"] == there, "the copy is not whole")
        c.logout()

    def copy_and_delete(self):
        c = self.client()
        c.do("CREATE Big")
        c.select("INBOX")
        c.do("COPY 1:* Big")
        c.do("DELETE Big")
        c.logout()

    def scattered(self, times):
        """UNCHANGEDSINCE over many UIDs: each answer names half of them."""
        c = self.client()
        last = min(c.select("INBOX")["exists"], 100_000)
        modseq = int(re.search(rb"HIGHESTMODSEQ (\d+)", c.do("STATUS INBOX (HIGHESTMODSEQ)")[-1][0])[1])
        for first in range(1, last, 10_000):
            c.do(rf"UID STORE {','.join(map(str, range(first, first + 10_000, 2)))} +FLAGS.SILENT (\Flagged)")
        for _ in range(times):
            c.do(rf"UID STORE 1:{last} (UNCHANGEDSINCE {modseq}) -FLAGS.SILENT (\Flagged)")
        c.logout()

    def together(self, clients, seconds, action):
        """action(client, its number, round), by all at once, over and over."""
        def one(i):
            end, rounds = time.monotonic() + seconds, 0
            while time.monotonic() < end:
                action(clients[i], i, rounds)
                rounds += 1
            clients[i].close()
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(one, range(len(clients))))

    def keywords(self, nodes, seconds):
        """As many as there may be, through every node."""
        clients, names = [Imap(n, self.user) for n in nodes], " ".join(f"k{i}" for i in range(64))
        for c in clients:
            c.select("INBOX")
        self.together(clients, seconds, lambda c, i, r: c.do(f"STORE {i * 600 + 1}:{i * 600 + 600} {'+-'[r % 2]}FLAGS.SILENT ({names})"))

    def summaries(self, nodes, seconds):
        """Strangers send what is nothing but structure."""
        part = b"--b\r\nContent-Description: " + (b"a" * 900 + b"\r\n ") * 66 + b"a\r\n\r\nx\r\n"
        text = b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + part * 13 + b"--b--\r\n"
        self.together([Smtp(n) for n in nodes * 4], seconds,
                      lambda s, i, r: s.send("a@elsewhere.example", [self.user], b"X: %d %d\r\n" % (i, r) + text))

    def dear(self, mb):
        """Large mail comes, and is searched and fetched in the ways that cost most."""
        c = self.client()
        for prepare in texts, subjects, parts, fields:
            c.do(f"CREATE {prepare.__name__}")
            command = prepare(c, mb)
            c.select(prepare.__name__)
            c.do(command)
        c.logout()

    def guess(self, seconds, threads=40):
        """No login is needed for this."""
        end = time.monotonic() + seconds

        def one():
            while time.monotonic() < end:
                try:
                    c = Imap(self.node, timeout=60)
                    for i in range(3):
                        try:
                            c.login(self.user, f"guess {i}")
                        except ImapNo:
                            pass
                    c.close()
                except (OSError, ConnectionError):
                    pass
        pool = [threading.Thread(target=one, daemon=True) for _ in range(threads)]
        for p in pool:
            p.start()
        for p in pool:
            p.join(seconds + 120)

    def remove(self):
        """The account goes with all its mail; what follows in the background is waited for."""
        self.node.ctl("user", "erase", self.user, "--yes")


def purged(cluster, neighbour):
    """What the account held is gone on every node: only the neighbour's mail is left."""
    while any(n.metric("merlion_messages") > neighbour.sent for n in cluster.nodes):
        check(not neighbour.failed, f"while others' mail is purged: {neighbour.failed!r}")
        time.sleep(0.5)
    wait_for(lambda: not any(n.metric("merlion_upkeep_pending") for n in cluster.nodes), 600, "upkeep has no end")


def run(t):
    count = 20_000 if t.quick else 1_000_000
    cluster = t.cluster()
    cluster.add_users(2)
    heavy_user, user = cluster.users
    cluster.fill({heavy_user: count})
    t.say(f"{heavy_user} has {count} messages")
    neighbour = Neighbour(cluster, user)
    neighbour.start()
    time.sleep(4 if t.quick else 15)
    heavy = Heavy(cluster.nodes[0], heavy_user)
    phases = [("copy", heavy.copy), ("store and expunge", heavy.expunge), ("copy and delete", heavy.copy_and_delete),
              ("scattered store", lambda: heavy.scattered(5 if t.quick else 50)),
              ("keywords", lambda: heavy.keywords(cluster.nodes, 2 if t.quick else 10)),
              ("long summaries", lambda: heavy.summaries(cluster.nodes, 2 if t.quick else 10)),
              ("searches in large mail", lambda: heavy.dear(2 if t.quick else 39)), ("guessing", lambda: heavy.guess(4 if t.quick else 15)),
              ("user remove", heavy.remove), ("purge", lambda: purged(cluster, neighbour))]
    for name, action in phases:
        neighbour.phase, start = name, time.monotonic()
        action()
        took = neighbour.took.get(name, [0])
        t.say(f"{name}: {time.monotonic() - start:.1f} s; the neighbour meanwhile {len(took)} times, median "
              f"{statistics.median(took):.1f} ms, p99 {p99(took):.0f} ms, longest {max(took):.0f} ms")
        check(not neighbour.failed, f"while others did {name}: {neighbour.failed!r}")
        check(len(took) > 3 or time.monotonic() - start < 1, f"the neighbour stood still during {name}")
    neighbour.ending.set()
    neighbour.join(60)
    check(not neighbour.failed, f"the neighbour: {neighbour.failed!r}")
    c = Imap(cluster.nodes[2], user)
    there = c.status("INBOX")["MESSAGES"]
    c.logout()
    check(there == neighbour.sent, f"the neighbour sent {neighbour.sent} and has {there}")
    cluster.verify()
    ended = sum(not n.pid() for n in cluster.nodes)
    check(ended == 0, f"{ended} nodes ended")
    worst = max(p99(v) for k, v in neighbour.took.items() if k != "quiet")
    t.last = f"NEIGHBOURS quiet_p99={p99(neighbour.took['quiet']):.0f}ms worst_p99={worst:.0f}ms refused=0 unknown=0 nodes_ended=0"
