"""The life of the full-text index with cold mail: moves, new nodes, corruption, a rebuild from the bucket, a removed user, an upgrade."""
import contextlib
import json
import os
import shutil
from pathlib import Path

from support import s3
from support.cluster import check, wait_for
from support.mail import Imap, ImapNo
from support.members import join
from support.upgrading import in_format_of

COUNT = 80


class World:
    def __init__(self, cluster, bucket):
        self.cluster, self.bucket = cluster, bucket
        self.first, (self.user, filler) = cluster.nodes[0], cluster.add_users(2, "cold.example")
        with contextlib.closing(Imap(self.first, self.user)) as imap:
            for n in range(COUNT):
                imap.append("INBOX", f"Subject: {n}\r\nContent-Type: text/html; charset=utf-8\r\n\r\n"
                            f"The word{n}word of the 会议. <a href=//link{n}.example>6555 01{n:02}</a>\r\n".encode())
        wait_for(lambda: self.first.metric("merlion_texts_indexed_total") >= 64, 60, "the mail is not indexed")
        with contextlib.closing(Imap(self.first, self.user)) as imap:
            imap.do("CREATE Filed")
            imap.select("INBOX")
            imap.do("MOVE 1:* Filed")
        with contextlib.closing(Imap(self.first, filler)) as imap:
            for _ in range(40):
                lines = "".join(os.urandom(400).hex() + "\r\n" for _ in range(700))
                imap.append("INBOX", f"Content-Type: image/png\r\n\r\n{lines}".encode())
        self.first.ctl("settings", "set", "storage.local_mb", "1")
        s3.storage_set(self.first, self.bucket)
        wait_for(lambda: s3.storage_status(self.first)["cold_bodies"] > COUNT, 120, "the mail does not move to the bucket")

    def grow(self):
        self.cluster.machines_add(2)
        self.joined = self.cluster.nodes[1:]
        for node in self.joined:
            join(self.cluster, self.first, node)
            wait_for(node.ready, 120, f"{node.name} does not serve")

    def search(self, node, text="ord7wor"):
        with contextlib.closing(Imap(node, self.user)) as imap, contextlib.suppress(ImapNo):
            imap.select("Filed")
            lines = [r[0] for r in imap.do("UID SEARCH CHARSET UTF-8 BODY {}", text.encode())]
            return [int(uid) for line in lines if line.startswith(b"* SEARCH") for uid in line.split()[2:]]

    def wait_indexed(self, node):
        wait_for(lambda: node.metric("merlion_texts_indexed_total") > COUNT and not node.metric("merlion_texts_backlog"), 120,
                 lambda: f"{node.name} has no complete index{node.log_tail()}", every=0.3)
        with self.bucket.proxy.fault("down"):
            wait_for(lambda: self.search(node) == [8], 60, f"{node.name} needs the bucket for a search", every=0.3)

    def total(self, name):
        return sum(node.metric(f"merlion_texts_{name}_total") for node in self.joined)


def index_file(node):
    return min(path for path in Path(node.data, "texts/accounts").glob("?" * 16) if int(path.name, 16))


def new_nodes_copy(w):
    for node in w.joined:
        w.wait_indexed(node)
    check(w.total("copied") >= 2 and w.total("bucket_reads") == 0, "a new node has read the bucket")
    check(w.first.metric("merlion_texts_indexed_total") <= COUNT + 40, "moved mail was indexed again")


def corruption_is_repaired(w):
    node, copied = w.joined[0], w.total("copied")
    with open(index_file(node), "r+b") as file:
        file.seek(900)
        file.write(b"junk")
    check(w.search(node) == [8], "a corrupt index gives a wrong result")
    wait_for(lambda: w.total("corrupt") and w.total("copied") > copied, 60, "the index is not replaced")
    check(w.total("bucket_reads") == 0 and "made anew" in node.log_text(), "the bucket was read, or nothing was logged")


def bucket_is_read_once(w):
    w.first.configure("store", search_index="no")
    for node in w.cluster.nodes:
        node.stop()
        shutil.rmtree(Path(node.data, "texts"))
    for node in w.cluster.nodes:
        node.start()
    wait_for(lambda: all(node.ready() for node in w.joined), 60, "the nodes do not serve")
    wait_for(lambda: w.total("indexed") >= 2 * (COUNT + 40), 120, "the indexes are not rebuilt")
    for node in w.joined:
        w.wait_indexed(node)
    check(COUNT <= w.total("bucket_reads") <= COUNT + 40, f"{w.total('bucket_reads')} messages were read from the bucket")


def removed_user_leaves(w):
    path = index_file(w.joined[0])
    w.joined[0].ctl("user", "remove", w.user, "--yes")
    wait_for(lambda: not path.exists(), 90, "the index of a removed user stays")


def cold_index_failure_is_listed(w):
    def job(node):
        return next(row for row in json.loads(node.ctl("node", "jobs", node.name, "--json").stdout)["jobs"] if row["name"] == "cold-index")
    for node in w.cluster.nodes:
        wait_for(lambda: job(node)["result"] == "ok", 60, lambda: f"{node.name} has {job(node)}", every=0.3)
    node = w.joined[0]
    node.stop()
    shutil.rmtree(Path(node.data, "cold-index"))
    Path(node.data, "cold-index").touch()
    node.start()
    wait_for(node.ready, 60, f"{node.name} does not serve")
    wait_for(lambda: job(node)["result"] == "input/output error", 60, lambda: f"without its directory: {job(node)}", every=0.3)
    check(node.metric('merlion_job_failures_total{name="cold-index"}') > 0, "the failure is not counted")


def rebuilt_after_upgrade(t, bucket, version):
    """The indexes of that release's format are replaced. Results are right meanwhile, and then need no bucket."""
    def subjects():
        with contextlib.closing(Imap(node, w.user)) as imap, contextlib.suppress(ImapNo):
            imap.select("Filed", "EXAMINE")
            return [r[1] for r in imap.do("FETCH 1:* BODY.PEEK[HEADER.FIELDS (Subject)]")]

    def is_right():
        return w.search(node) == w.search(node, "65550107") == [8] and subjects() == before

    def is_right_without_bucket():
        with bucket.proxy.fault("down"):
            return is_right()
    with in_format_of(t, version) as node:
        w = World(node.cluster, bucket)
        before = subjects()
    check(len(before) == COUNT and is_right(), f"wrong results right after the upgrade from {version}")
    wait_for(is_right_without_bucket, 120, f"the indexes of {version} are not rebuilt", every=2)
    wait_for(lambda: not [path for old in ("cold-index/search", "texts/0*") for path in Path(node.data).glob(old)], 60, "old files stay")
    node.stop()


def run(t):
    server = s3.start(t)
    for version in ["0.5.0"] if t.quick else ["0.5.0", "0.6.0", "0.7.0"]:
        rebuilt_after_upgrade(t, server.bucket("mail-" + version.replace(".", "-")), version)
        t.say(f"the indexes of {version} are rebuilt")
    w = World(t.cluster(nodes=1, settings=["store.snapshot_threshold=16", "store.snapshot_trailing=16"]), server.bucket("mail"))
    w.grow()
    for step in new_nodes_copy, corruption_is_repaired, bucket_is_read_once, removed_user_leaves, cold_index_failure_is_listed:
        step(w)
        t.say(step.__name__.replace("_", " "))
