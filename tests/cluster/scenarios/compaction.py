"""Purged mail leaves the body files of every node within 15 days, and full disks accept mail again minutes after a purge."""
import base64
import contextlib
import glob
import itertools
import os
import shutil

from support.clock import Clock
from support.cluster import check, wait_for
from support.mail import Imap, Refused, Smtp, Uncertain
from support.small_disks import RESERVE_MB, small_disk

DISK_MB, DAY = 160, 86400
SECRET = b"~Q!w@E#r$T%y^U&i*O(p)_+{Z}|x:C<v>B?n"  # nothing in it repeats, so that compression leaves it as it is
IMAGE = base64.encodebytes(os.urandom(500_000)).replace(b"\n", b"\r\n")
serial = itertools.count()


def scan():
    return b"Subject: Scan %d\r\n\r\n" % next(serial) + IMAGE


def accepts(node, user, message):
    try:
        with contextlib.closing(Smtp(node, "lmtp")) as c:
            c.send("scanner@elsewhere.example", [user], message)
        return True
    except (Refused, Uncertain):
        return False


def deliver(node, user, message):
    wait_for(lambda: accepts(node, user, message), 60, f"{node.name} refuses mail", every=0.5)
    return message


def has_secret(node):
    for path in glob.glob(os.path.join(node.data, "bodies", "*.seg")):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as f:
            if SECRET in f.read():
                return True
    return False


def purged_mail_leaves(cluster, clock, user):
    """One small message in the open segment, of which all else is live. A restart does not begin the 14 days again."""
    node, restarted = cluster.leader(), cluster.nodes[-1]
    deliver(node, user, b"Subject: Secret\r\n\r\n" + SECRET + b"\r\n")
    kept = [deliver(node, user, scan()) for _ in range(4)]
    wait_for(lambda: all(has_secret(n) and os.path.exists(f"{n.data}/node/swept") for n in cluster.nodes), 60,
             "the message is not in every node's files")
    with contextlib.closing(Imap(node, user)) as c:
        c.select("INBOX")
        c.do("STORE 1 +FLAGS (\\Deleted)")
        c.do("EXPUNGE")

    def days_pass(days, until):
        clock.advance(days * DAY)
        wait_for(lambda: node.ctl("user", "name", user, f"Name {next(serial)}", ok=False) and until(), 60,
                 "purged mail stays in the body files", every=0.3)

    days_pass(10, lambda: True)
    restarted.stop()
    restarted.start()
    check(all(map(has_secret, cluster.nodes)), "a segment was rewritten for one small message, before a sweep was due")
    days_pass(5, lambda: not any(map(has_secret, cluster.nodes)))
    return kept


def full_disks_empty(cluster, clock, users):
    """A third of each segment is purged while it is new. Nobody writes afterwards, and only three minutes pass."""
    cluster.wait_well()
    node, kept = cluster.leader(), []

    def filled():
        for user in users:
            message = scan()
            if not accepts(node, user, message):
                return sum(shutil.disk_usage(n.data).free < (RESERVE_MB + 8) << 20 for n in cluster.nodes) > len(cluster.nodes) / 2
            if user == users[0]:
                kept.append(message)
        return False

    wait_for(filled, 120, "the disks do not fill", every=0)
    full = [n.metric("merlion_blob_bytes") for n in cluster.nodes]
    cluster.leader().ctl("user", "erase", users[2], "--yes")
    wait_for(lambda: not any(n.metric("merlion_upkeep_pending") for n in cluster.nodes), 60, "the purge does not end")
    clock.advance(180)
    wait_for(lambda: all(n.metric("merlion_blob_bytes") < 0.75 * was for n, was in zip(cluster.nodes, full)), 90,
             lambda: f"bodies take {[n.metric('merlion_blob_bytes') for n in cluster.nodes]} of {full} bytes", every=0.3)
    return kept + [deliver(n, users[0], scan()) for n in cluster.nodes]


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    count = 1 if t.quick else 3
    cluster = t.cluster(nodes=count, env=clock.env, prepare=lambda top: [small_disk(t, n + 1, DISK_MB)(top) for n in range(count)])
    users = cluster.add_users(3)
    cluster.nodes[0].ctl("settings", "set", "deleted.days", "0", "--yes")
    kept = purged_mail_leaves(cluster, clock, users[0])
    t.say("purged mail has left the body files")
    kept += full_disks_empty(cluster, clock, users)
    t.say("full disks accept mail again")
    for node in cluster.nodes:
        with contextlib.closing(Imap(node, users[0])) as c:
            stored = {m[m.index(b"Subject: Scan"):] for _, m in c.fetch_all("INBOX")[1] if b"Subject: Scan" in m}
        check(stored >= set(kept), f"{node.name} has lost {len(set(kept) - stored)} of {len(kept)} messages")
    cluster.verify()
