"""Twenty people at once send 25 MB, save it, and open each other's in pieces, as Thunderbird does; then one message of 1 GB. None is ever in memory."""
import base64
import hashlib
import random
import threading
import time

from support.cluster import check
from support.mail import Imap
from support.senders import BLOCKS_MB, Stranger, all_at_once
from support.submit import Submit

MB, PIECE = 1 << 20, 64 * 1024
LINKS_MB = 26  # on their way to the other nodes
KEPT_MB = 100  # blocks that were read, for who asks for the next piece (RECENT_MAX in node/node_services.c)


def lines(seed, octets):
    return base64.encodebytes(random.Random(seed).randbytes(octets * 57 // 78)).replace(b"\n", b"\r\n")


def letter(sender, to, attachment):
    return (f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: plans\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nHere they are.\r\n"
            "--b\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n").encode() + attachment + b"\r\n--b--\r\n"


def digest(client, section, piece):
    seen, at = hashlib.sha256(), 0
    while True:
        octets = b"".join(client.do(f"FETCH 1 BODY.PEEK[{section}]<{at}.{piece}>")[0][1:2])
        seen.update(octets)
        at += len(octets)
        if len(octets) < piece:
            return seen.digest()


class Memory(threading.Thread):
    """The most that any node has more than when this began, in MB."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.before, self.more, self.ending = {n: n.rss_kb("RssAnon") for n in nodes}, 0, threading.Event()
        self.start()

    def run(self):
        while not self.ending.wait(0.02):
            self.more = max(self.more, *((n.rss_kb("RssAnon") - kb) // 1024 for n, kb in self.before.items()))


def within(t, nodes, what, most_mb, actions):
    """Does all at once. Returns how much more memory a node had."""
    memory, start = Memory(nodes), time.monotonic()
    failed = [r for r in all_at_once(actions) if r]
    memory.ending.set()
    check(not failed, f"{what}: {len(failed)} of {len(actions)} failed: {failed[:1]!r}")
    t.say(f"{what}: {time.monotonic() - start:.1f} s, and a node had {memory.more} MB more")
    check(memory.more <= most_mb, "messages are in memory")
    return memory.more


def many(t, nodes, users, mb):
    attachment, everybody = lines(1, mb * MB), range(len(users))
    senders = [Submit(nodes[i % 3], users[i], timeout=300) for i in everybody]
    clients = [Imap(nodes[i % 3], users[i], timeout=300) for i in everybody]

    def submit(i):
        text = letter(users[i], users[i - 1], attachment)
        senders[i].send(users[i], [users[i - 1]], text)
        senders[i].quit()
        clients[i].append("Sent", text)

    def read(i):
        check(clients[i].select("INBOX")["exists"] == 1, "the mail is not there")
        check(digest(clients[i], "2", PIECE) == hashlib.sha256(attachment).digest(), "the attachment is another one")
        clients[i].logout()
    flow_mb = 2 * LINKS_MB + BLOCKS_MB * len(users)  # each node sends and takes
    return [within(t, nodes, f"{len(users)} {what}", most, [lambda i=i, action=action: action(i) for i in everybody])
            for what, most, action in ((f"send and save {mb} MB", flow_mb, submit), ("open it in pieces of 64 KB", flow_mb + KEPT_MB, read))]


def one(t, nodes, user, mb):
    text, sent, sender, client = lines(2, MB), hashlib.sha256(), Stranger(nodes[0], 0, user), Imap(nodes[1], user, timeout=300)
    for _ in range(mb):
        sent.update(text)

    def through():
        sender.fill(text, mb)
        check(sender.finish()[0] == 250, "it is not stored")
        client.select("INBOX")
        check(digest(client, "TEXT", 8 * MB) == sent.digest(), "it has other octets")
    return within(t, nodes, f"{mb} MB go in at one node and out at another", LINKS_MB + KEPT_MB, [through])


def run(t):
    people, mb, large_mb = (3, 25, 200) if t.quick else (20, 25, 1023)
    cluster = t.cluster(settings=["limits.message_size_mb=1024"])
    cluster.nodes[0].ctl("settings", "add", "check.trusted", "127.0.1.0/24")  # the senders
    alone, *users = cluster.add_users(1 + people)
    large = one(t, cluster.nodes, alone, large_mb)
    sending, opening = many(t, cluster.nodes, users, mb)
    t.last = f"ATTACHMENTS people={people} mb={mb} sending={sending}MB opening={opening}MB large_mb={large_mb} large={large}MB"
    cluster.wait_well(300)
