"""Strangers send large mail and no end of it: it lies on disks and not in memory, others go on, what is finished is stored, and of the
rest nothing is left."""
import base64
import glob
import os
import random
import re
import threading
import time

from support.cluster import check, wait_for
from support.dns import Dns
from support.ledger import make_message
from support.mail import Imap, Smtp
from support.senders import BLOCKS_MB, Stranger, all_at_once

AMPLE_MB = 26      # a tenth of the budget: up to here a message stays in memory until it has 2 MB; the allocator keeps that
ENDING_MB = 12     # is read back and goes to the others: 8 pieces of 256 KB to each of two, plain and encrypted, and what is being packed
PACE = 0.01        # seconds between two rounds of the neighbour


class Watch(threading.Thread):
    """The most memory of each node, and how long the neighbour's deliveries took."""

    def __init__(self, cluster, user):
        super().__init__(daemon=True)
        self.cluster, self.user, self.ending = cluster, user, threading.Event()
        self.peak, self.took, self.failed, self.sent = {n: 0 for n in cluster.nodes}, [], None, 0

    def run(self):
        node = self.cluster.nodes[0]
        smtp = Smtp(node)
        while not self.ending.is_set():
            for n in self.cluster.nodes:
                self.peak[n] = max(self.peak[n], n.rss_kb("RssAnon") // 1024)
            start = time.monotonic()
            try:
                smtp.send("a@elsewhere.example", [self.user], make_message(f"neighbour-{self.name}-{self.sent}", 2000))
            except Exception as e:  # told by over()
                self.failed = e
                return
            self.took.append((time.monotonic() - start) * 1000)
            self.sent += 1
            time.sleep(PACE)

    def over(self):
        self.ending.set()
        self.join(300)
        check(not self.failed, f"the neighbour was refused: {self.failed!r}")
        took = sorted(self.took)
        return f"{took[len(took) // 2]:.1f} ms, 99 of 100 within {took[len(took) * 99 // 100]:.1f} ms"


def drafts(cluster):
    """What is unfinished on all disks."""
    return [f for n in cluster.nodes for f in glob.glob(os.path.join(n.dir, "**", "bodies", "*.part"), recursive=True)]


def run(t):
    count, mb = (48, 12) if t.quick else (200, 50)
    dns = Dns()
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=["limits.message_size_mb=60", f"queue.resolvers={dns.address}"])
    neighbour, user = cluster.add_users(2)
    node = cluster.nodes[0]
    node.ctl("settings", "set", "check.trusted", "127.0.0.0/24")  # so strangers' mail waits for its checks
    text = base64.encodebytes(random.Random(1).randbytes(1 << 20)).replace(b"\n", b"\r\n")[:1 << 20]
    text = text[:text.rindex(b"\r\n") + 2]
    peak = 0

    def watched(what, action):
        """Its result, and how the neighbour fared."""
        nonlocal peak
        watch = Watch(cluster, neighbour)
        watch.start()
        result = action(watch)
        took = watch.over()
        peak = max([peak, *watch.peak.values()])
        t.say(f"{what}: a delivery takes {took}; a node has {'/'.join(str(mb) for mb in watch.peak.values())} MB at most")
        return result, took.split()[0]

    def a_while(watch):
        wait_for(lambda: len(watch.took) >= 100 or watch.failed, 120, "the neighbour sends nothing")

    _, quiet = watched("quiet", a_while)
    idle = peak
    strangers = [Stranger(node, i, user) for i in range(count)]
    failed, sending = watched(f"{count} strangers send {mb} MB each", lambda _:
                              [r for r in all_at_once([lambda s=s: s.fill(text, mb) for s in strangers]) if r])
    check(not failed, f"a stranger could not send: {failed[:1]}")
    _, held = watched("and no end", a_while)
    t.say(f"{node.metric('merlion_in_flight_bytes') / (1 << 20):.0f} MB of that are in memory")
    leaving, staying = strangers[::6], [s for i, s in enumerate(strangers) if i % 6]
    for s in leaving:
        s.close()
    answers, ending = watched(f"{len(leaving)} hang up, {len(staying)} finish", lambda _: all_at_once([s.finish for s in staying]))
    others = [a for a in answers if not isinstance(a, tuple) or a[0] != 250]
    check(not others, f"{len(others)} of {len(answers)} were not stored: {others[:3]}")
    print(f"UNFINISHED connections={count} mb={mb} idle={idle}MB peak={peak}MB quiet={quiet}ms sending={sending}ms held={held}ms "
          f"ending={ending}ms", flush=True)
    check(peak <= idle + AMPLE_MB + ENDING_MB + BLOCKS_MB * count, "messages that come in are in memory")

    wait_for(lambda: node.metric("merlion_in_flight_bytes") == 0, 30, "memory of ended connections is still held")
    wait_for(lambda: not drafts(cluster), 60, "what was not finished is still on a disk")
    imap = Imap(cluster.nodes[1], user, timeout=300)
    wait_for(lambda: imap.select("INBOX")["exists"] == len(answers), 30, "what was stored is not there")
    r = imap.do(f"FETCH {len(answers)} RFC822.SIZE")
    size = int(re.search(rb"RFC822.SIZE (\d+)", r[0][0]).group(1))
    check(len(text) * mb < size < len(text) * mb + 1000, f"{size} octets of a message of {len(text) * mb}")
    cluster.wait_well(120)
