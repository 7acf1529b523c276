"""Nodes some milliseconds apart, as in three data centers: mail goes on, and a write takes no more messages than it needs."""
import time

from support.cluster import check, free_base
from support.forward import Forward
from support.ledger import make_message
from support.mail import Imap, Smtp

DELAY_S, WRITES = 0.001, 100
MESSAGES_MAX = 6  # for each follower the entry, its answer, and word of the commit


class Distance(Forward):
    portions = 0

    def passes(self):
        self.portions += 1
        time.sleep(DELAY_S)


def move_away(t, node, port):
    """It listens at that port and the next one; where the others dial it, the way there begins."""
    node.stop()
    node.configure("peer", listen=f"{node.host}:{port}", advertise=f"{node.host}:{node.port['peer']}")
    ways = [Distance((node.host, node.port["peer"] + i), [(node.host, port + i)]) for i in range(2)]
    t.cleanups += [way.end for way in ways]
    node.start()
    return ways


def patient(t):
    """Where elections may take long, an idle leader hears enough all the same."""
    leader = t.cluster(settings=["peer.election_ms=20000"]).leader()
    ready = []
    for _ in range(30):
        time.sleep(0.1)
        ready.append(leader.ready())
    check(sum(ready) > 20, f"an idle leader is not ready: {ready}")


def run(t):
    cluster, base = t.cluster(), free_base(10)
    user, = cluster.add_users(1)
    ways = [way for n in cluster.nodes for way in move_away(t, n, base + 2 * n.number)]
    cluster.wait_well()
    for n in cluster.nodes:
        for size in 3000, 300000:
            Smtp(n).send("friend@elsewhere.example", [user], make_message(f"{n.name}-{size}", size))
    cluster.verify()
    c = Imap(cluster.leader(), user)
    c.select("INBOX")
    counts = []
    for i in range(WRITES):
        before = sum(way.portions for way in ways)
        c.do(rf"STORE 1 {'+-'[i % 2]}FLAGS.SILENT (\Flagged)")
        time.sleep(0.015)
        counts.append(sum(way.portions for way in ways) - before)
    usual = sorted(counts)[WRITES // 10]  # the others met a heartbeat
    print(f"APART messages_a_write={usual}")
    check(usual <= MESSAGES_MAX, f"a write takes more messages than it needs: {counts}")
    patient(t)
