#!/usr/bin/env python3
"""Replaces all mail of a local three-node cluster several times over, in random order, and reports the write amplification of the blob
log. Fails if a message is refused. It counts bytes, so the machine need not be idle.

Each node has a tmpfs of which the mail and its indexes take three quarters, as in docs/guide/sizing.md, and 320 MB instead of that page's
3 GB for logs, which would otherwise dwarf the mail. The clocks advance by three hours after each quarter of the mail.
Needs root, and maild, mailctl and jepsen-shim of the release preset."""
import argparse
import base64
import contextlib
import importlib
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
sys.dont_write_bytecode = True
rig, mail, clocks = (importlib.import_module(f"support.{name}") for name in ("cluster", "mail", "clock"))

MB = 1 << 20
LOGS = 320 * MB
INDEXES_PER_MESSAGE = 6000
SIZES = (4 << 10, 508 << 10)  # stored bytes of a message, evenly distributed
LINE, LINE_BYTES = 78, 57  # a line of base64, and what it encodes
BATCH = 16  # messages that one EXPUNGE removes
HEADER = b"Subject: Scan %d\r\nMIME-Version: 1.0\r\nContent-Type: image/jpeg\r\nContent-Transfer-Encoding: base64\r\n\r\n"


class Mailbox:
    """One INBOX, and the sizes of its messages. A refusal raises an exception."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Any, clock: Any) -> None:
        self.cluster, self.clock, self.user = cluster, clock, cluster.add_users(1)[0]
        node = cluster.leader()
        node.ctl("settings", "set", "deleted.days", "0", "--yes")
        self.lmtp = stack.enter_context(contextlib.closing(mail.Smtp(node, "lmtp")))
        self.imap = stack.enter_context(contextlib.closing(mail.Imap(node, self.user)))
        self.imap.do("CREATE Clock")
        self.next_uid = self.imap.select("INBOX")["uidnext"]
        self.random = random.Random(1)
        self.text = base64.encodebytes(self.random.randbytes(SIZES[1])).replace(b"\n", b"\r\n")
        self.sizes: dict[int, int] = {}  # by UID
        self.delivered = 0
        self.least_free = sys.maxsize

    def deliver(self, size: int) -> None:
        text = self.text[:size // LINE_BYTES * LINE]  # equal parts of different messages are stored separately
        self.lmtp.send("scanner@example.org", [self.user], HEADER % self.next_uid + text)
        self.sizes[self.next_uid] = size
        self.next_uid += 1
        self.delivered += size
        self.least_free = min(self.least_free, *(shutil.disk_usage(n.data).free for n in self.cluster.nodes))

    def replace(self, count: int) -> None:
        for _ in range(count // BATCH):
            uids = self.random.sample(list(self.sizes), BATCH)
            self.imap.do("NOOP")  # the session learns of the newest messages
            self.imap.do(f"UID STORE {','.join(map(str, uids))} +FLAGS.SILENT (\\Deleted)")
            expunged = sum(b" EXPUNGE" in row[0] for row in self.imap.do("EXPUNGE"))
            rig.check(expunged == BATCH, f"{expunged} of {BATCH} messages were expunged")
            for uid in uids:
                self.deliver(self.sizes.pop(uid))

    def node_time(self) -> float:
        self.imap.append("Clock", b"Subject: %f\r\n\r\n" % time.time())
        self.imap.select("Clock")
        date = self.imap.do("FETCH * INTERNALDATE")[0][0].split(b'"')[1].decode()
        self.imap.select("INBOX")
        return datetime.strptime(date.strip(), "%d-%b-%Y %H:%M:%S %z").timestamp()

    def hours_pass(self) -> None:
        """Returns when the node has noticed, so that no delivery spans the jump."""
        self.clock.advance(3 * 3600)
        rig.wait_for(lambda: self.node_time() > time.time() + self.clock.offset / 1e9 - 60, 60, "the node's time stands still", every=0.2)


def written(cluster: Any) -> float:
    """Bytes that a node has written to its blob log, on average: what it has now, and what it has removed."""
    def of(node: Any) -> float:
        removed = sum(map(int, re.findall(r'"space of bodies freed".* bytes=(\d+)', node.log_text())))
        return float(node.metric("merlion_blob_bytes")) + removed
    return sum(map(of, cluster.nodes)) / len(cluster.nodes)


def cluster_start(stack: contextlib.ExitStack, disk: int) -> tuple[Any, Any]:
    directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-churn-"))
    for number in (1, 2, 3):
        data = os.path.join(directory, f"node{number}", "data")
        os.makedirs(data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={disk},mode=700", "merlion-bench", data], check=True)
        stack.callback(subprocess.call, ["umount", "-l", data])
    clock = clocks.Clock(directory, "release")
    stack.callback(rig.Cluster.end, directory)
    return rig.Cluster(directory, rig.free_base(100), "release", env=clock.env), clock


def measure(mail_bytes: int, times: int) -> None:
    count = 2 * mail_bytes // sum(SIZES)
    disk = (mail_bytes + count * INDEXES_PER_MESSAGE) * 4 // 3 + LOGS
    with contextlib.ExitStack() as stack:
        cluster, clock = cluster_start(stack, disk)
        box = Mailbox(stack, cluster, clock)
        while box.delivered < mail_bytes:
            box.deliver(box.random.randint(*SIZES))
        box.hours_pass()
        print(f"{len(box.sizes):,} messages, {mail_bytes // MB} MB of mail on disks of {disk // MB} MB")
        print("| Replacement | Write amplification | Least free space, MB |\n| ---: | ---: | ---: |")
        first = last = written(cluster), box.delivered
        for turn in range(1, times + 1):
            box.least_free = sys.maxsize
            for _ in range(4):
                box.replace(len(box.sizes) // 4 + BATCH - 1)
                box.hours_pass()
            before, last = last, (written(cluster), box.delivered)
            print(f"| {turn} | {(last[0] - before[0]) / (last[1] - before[1]):.2f} | {box.least_free // MB} |", flush=True)
        print(f"| All | {(last[0] - first[0]) / (last[1] - first[1]):.2f} | |")
        rig.check(box.imap.select("INBOX")["exists"] == len(box.sizes), "the INBOX has the wrong number of messages")
        cluster.verify()
        print(f"{box.next_uid - 1:,} messages were delivered, and none was refused")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mail-mb", type=int, default=192, help="stored mail (default 192)")
    parser.add_argument("--times", type=int, default=5, help="how often it is replaced (default 5)")
    args = parser.parse_args()
    try:
        measure(args.mail_mb * MB, args.times)
    except (rig.Failure, mail.Refused, mail.Uncertain) as e:
        print(f"bench/churn.py: {e}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
