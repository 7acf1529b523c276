"""Nodes with small disks take far more mail than fits, and lose none while nodes and the bucket fail.

Each node's data directory is a tmpfs of 1 GB, and 10 GB of mail arrive (--mail-mb). The bucket is in $TMPDIR."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import re
import subprocess
import time

from support import s3
from support.clock import HOUR, Clock
from support.cluster import check, wait_for
from support.mail import Imap, ImapNo, Pop3, until
from support.mailboxes import expunge_all
from support.restore import destroy
from support.s3_mail import KB, MB, Mail
from support.small_disks import sudo

CLONE_NEWNS = 0x20000
INLINE_MAX = 36 * KB  # no larger message compresses to RIDES_RECORD_MAX
NOTICES_MAX = 16  # messages that the cluster may have written itself
PACKS = "/packs/"
USERS, SURVIVORS = 8, 3
FAILING = ("down", "503", "500", "truncate", "flip", "redirect", "hang")
HARMLESS = ("slow", "no-range")


def small_disks(t, megabytes):
    """For four nodes. As root, the mounts are in a namespace that ends with this process."""
    def prepare(directory):
        if ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0:
            sudo("mount", "--make-rprivate", "/")
        for number in range(1, 5):
            where = os.path.join(directory, f"node{number}", "data")
            os.makedirs(where)
            sudo("mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=0700,uid={os.geteuid()}", "merlion-test", where)
            t.cleanups.insert(0, lambda where=where: sudo("umount", "-l", where))
    return prepare


def fetch(node, user, position):
    with contextlib.closing(Imap(node, user, timeout=120)) as imap:
        imap.select("INBOX", "EXAMINE")
        return next(r[1] for r in imap.do(f"FETCH {position} BODY.PEEK[]") if len(r) > 1)


def imap_defers(node, user, position):
    with contextlib.closing(Imap(node, user, timeout=120)) as imap:
        imap.select("INBOX", "EXAMINE")
        tag = imap.begin(f"FETCH {position} BODY.PEEK[]")
        while not (line := imap.response()[0]).startswith(tag):
            check(b"BODY[]" not in line, f"IMAP returns a message that it cannot have read: {line!r}")
        check(b" NO [UNAVAILABLE]" in line, f"IMAP answers {line!r}")


def pop3_defers(node, user, position):
    with contextlib.closing(Pop3(node, user).wire) as wire:
        wire.sock.settimeout(120)
        wire.send(b"RETR %d\r\n" % position)
        line = wire.line()
        check(line.startswith(b"-ERR [SYS/TEMP]"), f"POP3 answers {line!r}")


class Scenario:
    def __init__(self, t):
        self.t = t
        self.disk_mb = 384 if t.quick else 1024
        self.reserve_mb = 80 if t.quick else 256  # a free quarter of the disk leaves little or no headroom
        self.total = (t.args.mail_mb or (448 if t.quick else 10240)) * MB
        self.patience = 180 + self.total // (5 * MB)
        self.server = s3.start(t)
        self.bucket = self.server.bucket("mail")
        self.proxy = self.bucket.proxy
        self.clock = Clock(t.dir, t.preset)
        self.cluster = t.cluster(prepare=small_disks(t, self.disk_mb), env=self.clock.env,
                                 settings=[f"store.disk_reserve_mb={self.reserve_mb}"])
        self.nodes = self.cluster.nodes[:]
        *self.users, self.early, self.late = self.cluster.add_users(USERS + 2)
        self.mail, self.probes = Mail(), []
        self.backups, self.key_file = self.server.bucket("backup"), os.path.join(t.dir, "storage.key")
        self.twin = t.cluster(nodes=1, env=self.clock.env).nodes[0]  # now, so that its certificate is not from the future
        self.twin.stop()
        for name in "deleted.days", "storage.delete_after_days", "storage.scrub_days":  # the scrub's requests would be counted
            self.nodes[0].ctl("settings", "set", name, "0", "--yes")
        s3.storage_set(self.nodes[0], self.bucket)

    def wait_status(self, condition, text, node=None):
        status = {}

        def reached():
            status.update(s3.storage_status(node or self.nodes[0]))
            return condition(status)
        wait_for(reached, self.patience, lambda: f"{text}: {status}", every=0.3)
        return status

    def packs(self):
        return self.bucket.objects("packs/")

    def hours_pass(self, hours, clusters=1):
        """Returns when the leaders have worked at the new time: each renews its owner object every hour."""
        seen = len(self.proxy.requests)
        self.clock.advance(hours * HOUR)
        wait_for(lambda: len({r.path for r in self.proxy.requests[seen:] if r.method == "PUT" and "/owner-" in r.path}) >= clusters,
                 self.patience, "a leader does not renew its owner object", every=0.2)
        time.sleep(2)  # two more rounds, in which a wrong deletion would happen

    # ---- faults while packs are written ----

    def kill_leader(self, fault):
        node = self.cluster.leader(120)
        node.kill()
        fault.ended.set()
        node.start()

    def kill_bucket(self, fault):
        self.server.kill()
        fault.ended.set()
        self.server.start()

    @contextlib.contextmanager
    def interruptions(self, *steps):
        """Each step is (fault, method, action), and strikes one request for a pack. All are armed before the block runs."""
        with contextlib.ExitStack() as stack:
            faults = [stack.enter_context(self.proxy.fault(kind, method, PACKS, times=1)) for kind, method, _ in steps]
            yield
            for fault, (_, _, action) in zip(faults, steps):
                fault.wait(self.patience)
                if action:
                    action(fault)

    def overflow(self):
        """The bucket is down until the disks are full, and then the leader dies."""
        with self.proxy.fault("down"):
            wait_for(lambda: "no node accepts new mail" in self.nodes[0].ctl("status", ok=False).stdout,
                     self.patience, "the disks do not fill", every=0.5)
            node = self.cluster.leader(120)
            node.kill()
            self.cluster.leader(60)
            node.start()
        self.t.say(f"{self.mail.bytes // MB} MB: the disks filled while the bucket was down, and a new leader was elected")

    def fill(self):
        """Only the lack of disk space moves mail."""
        for _ in range(1 + len(FAILING + HARMLESS)):  # the oldest mail, with gaps that are wider than the read-ahead
            self.probes.append(self.mail.deliver(self.nodes, self.early, 64 * KB))
            self.mail.deliver(self.nodes, self.early, 3 * MB)
        rounds = 1 if self.t.quick else 4
        with self.mail.flowing(self.nodes, self.users, self.total) as reach:
            self.overflow()
            for number in range(rounds):
                reach(self.total * number // rounds)
                with self.interruptions(("hold", "PUT", self.kill_leader), ("hold", "PUT", self.kill_bucket), ("drop", "PUT", None),
                                        ("flip", "GET", None)):
                    pass
                self.t.say(f"{self.mail.bytes // MB} MB: the leader and the bucket were killed during uploads, and an upload was dropped")
        self.cluster.wait_well(self.patience)
        status = self.wait_status(lambda s: s["hot_bytes"] < (self.disk_mb - 2 * self.reserve_mb) * MB, "too much mail stays hot")
        self.t.say(f"{self.mail.bytes // MB} MB accepted on disks of {self.disk_mb} MB, {status['cold_bytes'] // MB} MB of it cold; "
                   f"retries: {dict(self.mail.deferrals)}")
        self.t.say(self.mail.check_all(self.nodes))
        kept, evicted = (self.nodes[0].metric(f"merlion_cold_index_{name}") // MB for name in ("bytes", "evicted_bytes_total"))
        self.t.say(f"the cold index of {self.nodes[0].name} has {kept:.0f} MB; {evicted:.0f} MB were evicted since its last start")

    def count_puts(self):
        sizes = [r.size for r in self.proxy.requests if r.method == "PUT" and PACKS in r.path]
        # One pack can be smaller: it compacts a pack whose locations a killed leader had committed only in part.
        check(16 * MB * len(sizes) <= sum(sizes) and max(sizes) <= 64 * MB, f"sizes of packs: {sizes}")
        self.t.say(f"{len(sizes)} PUTs of packs, failed ones included, of {min(sizes) // MB} to {max(sizes) // MB} MB; "
                   f"{self.proxy.count('PUT') - len(sizes)} other PUTs")

    # ---- reading ----

    def join(self):
        """Returns the new node, which has no copy of cold mail, on disk or in its cache."""
        self.nodes[0].ctl("settings", "set", "storage.local_mb", "32")
        status = self.wait_status(lambda s: s["hot_bytes"] <= 32 * MB and s["cold_bodies"], "storage.local_mb is not kept")
        self.nodes[0].ctl("settings", "set", "storage.local_mb", "0")
        self.cluster.wait_well(self.patience)
        self.cluster.machines_add(1)
        self.cluster.nodes[3].configure("store", search_index="no")  # the indexer would read cold mail into the cache
        self.cluster.run("join", "4")
        self.cluster.wait_well(self.patience)
        node = self.cluster.nodes[3]
        copied = node.metric("merlion_blob_bytes")
        inline = sum(size + KB for size in self.mail.sizes.values() if size < INLINE_MAX)  # a replayed Raft log contains them
        check(copied <= status["hot_bytes"] + inline, f"{node.name} copied {copied} bytes of bodies: {status}")
        text = node.log_text()
        check("bodies lost" not in text, f"{node.name} reports cold bodies as lost")
        fetched = sum(map(int, re.findall(r"bodies fetched.*fetched\W+(\d+)", text)))
        hot = len(self.mail.sizes) + sum(self.mail.uncertain.values()) - status["cold_bodies"]
        check(fetched <= hot + NOTICES_MAX, f"{node.name} fetched {fetched} bodies, and about {hot} are hot")
        self.t.say(f"{node.name} joined and copied {copied // MB:.0f} MB; {status['hot_bytes'] // MB} MB are hot")
        return node

    def probe_position(self, number):
        """In its INBOX. Retries may have left duplicates."""
        with contextlib.closing(Imap(self.nodes[0], self.early)) as imap:
            imap.select("INBOX", "EXAMINE")
            return int(imap.do(f'SEARCH HEADER Message-ID "<{number}@"')[0][0].split()[2])

    def one_get(self, node):
        """By the node's own counters: the other nodes' indexers may be reading too."""
        names = 'merlion_storage_requests_total{method="GET"}', 'merlion_storage_transferred_bytes_total{direction="received"}'
        position, before = self.probe_position(self.probes[0]), [node.metric(name) for name in names]
        check(self.mail.identify(fetch(node, self.early, position)) == self.probes[0], "FETCH returns another message")
        requests, size = (node.metric(name) - value for name, value in zip(names, before))
        check(requests == 1 and 0 < size <= 64 * KB, f"a cold 64 KB message costs {requests} GETs and {size} bytes")
        self.t.say(f"a cold 64 KB message costs one GET of {size:.0f} bytes")

    def others_work(self, node):
        """Delivery, hot mail and lists of cold mail."""
        before = sum(self.mail.deferrals.values())
        number = self.mail.deliver([node], self.late, 64 * KB)
        check(self.mail.identify(fetch(node, self.late, "*")) == number, "new mail cannot be read")
        with contextlib.closing(Imap(node, self.early)) as imap:
            exists = imap.select("INBOX", "EXAMINE")["exists"]
            rows = [r for r in imap.do("FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE BODYSTRUCTURE)") if b'"Message ' in r[0]]
            check(len(rows) == exists, f"{len(rows)} of {exists} cold messages are listed")
            headers = until(lambda: imap.do("FETCH 1:* BODY.PEEK[HEADER]"), 120, every=0.5)  # a new node copies them from its peers
            check(sum(b"Subject: Message " in r[1] for r in headers if len(r) > 1) == exists, "headers of cold mail are missing")
            check(len(imap.do("SORT (SUBJECT) UTF-8 ALL")[0][0].split()) == exists + 2, "SORT leaves out cold messages")
        return sum(self.mail.deferrals.values()) - before

    def bad_bucket(self, node):
        retries = 0
        for kind, number in zip(FAILING + HARMLESS, self.probes[1:]):
            position = self.probe_position(number)
            node.stop()  # listing headers starts prefetches, which can outlast a fault and cache any of the probes
            node.start()
            wait_for(node.ready, self.patience, f"{node.name} does not serve")
            check(node.metric("merlion_storage_cache_bytes") == 0, "cold mail is cached before it is read")
            with concurrent.futures.ThreadPoolExecutor() as pool, self.proxy.fault(kind, seconds=0.5) as fault:
                if kind in FAILING:
                    readers = [pool.submit(defers, node, self.early, position) for defers in (imap_defers, pop3_defers)]
                    fault.wait()
                    retries += self.others_work(node)
                    for reader in readers:
                        reader.result()
                else:
                    with contextlib.suppress(ImapNo):
                        check(self.mail.identify(fetch(node, self.early, position)) == number, f"{kind}: another message")
                    fault.wait()
            stored = until(lambda: fetch(node, self.early, position), 120, every=0.3)
            check(self.mail.identify(stored) == number, f"after {kind}: another message")
        check(self.proxy.redirected == 0, "a redirect was followed")
        self.t.say(f"{', '.join(FAILING)}: temporary errors for cold mail only; {retries} deliveries were retried")

    # ---- compaction and deletion ----

    def expunge(self, users, *nodes):
        for user in users:
            for node in nodes:
                expunge_all(node, user)
            self.mail.acknowledged[user].clear()

    def compact(self):
        before = s3.storage_status(self.nodes[0])
        with self.interruptions(("hold", "GET", self.kill_leader), ("hold", "PUT", self.kill_bucket), ("hold", "PUT", self.kill_leader)):
            self.expunge(self.users[SURVIVORS:], self.nodes[0])
        self.cluster.wait_well(self.patience)
        self.wait_status(lambda s: s["live_bytes"] < before["live_bytes"] and s["empty_packs"] > before["empty_packs"] + 2, "no compaction")
        self.t.say("the leader was killed twice during compaction, and the bucket once")

    def delete(self):
        self.hours_pass(2)
        check(self.proxy.count("DELETE", PACKS) == 0, "a pack is deleted after two hours")
        before = self.packs()

        def tidy(status):
            if status["empty_packs"] and self.clock.offset < 20 * HOUR * 10**9:  # compaction may have emptied more
                self.hours_pass(4)
            return not status["empty_packs"] and status["packs"] == len(self.packs())
        quiet_s = 2 if self.t.quick else 30  # on a busy machine, one pack of 64 MB takes many seconds
        self.wait_status(lambda s: not s["rewriting_packs"] and self.idle(quiet_s), "compaction does not end")
        status = self.wait_status(tidy, "empty packs stay")
        deleted = set(before) - set(self.packs())
        check(deleted and status["pack_bytes"] <= 2 * status["live_bytes"] + 32 * MB, f"no space is reclaimed: {status}")
        self.t.say(f"{len(deleted)} empty packs were deleted, none of them in the first two hours")
        self.t.say(self.mail.check_all(self.cluster.nodes))
        self.cluster.verify()

    def idle(self, seconds=2):
        """No new request. The leader has a round every second."""
        before = self.proxy.count()
        time.sleep(seconds)
        return self.proxy.count() == before

    # ---- restore ----

    def restore(self, node):
        destroy(node)
        r = subprocess.run([os.path.join(self.t.build, "maild"), "restore", "--config", node.conf, *self.backups.options(),
                            "--key-file", self.key_file],
                           input=self.backups.secret_key, text=True, capture_output=True, env=self.cluster.env)
        check(r.returncode == 0, f"maild restore: {r.stdout}{r.stderr}")
        node.start()
        wait_for(node.ready, 120, "the restored node does not serve")
        node.ctl("backup", "remove", "--yes")  # its restore point would keep the packs

    def disaster(self):
        first = self.nodes[0]
        for name, value in ("backup.cold_mail", "refer"), ("backup.every_hours", "0"):
            first.ctl("settings", "set", name, value, "--yes")
        first.ctl("backup", "set", *self.backups.options(), text=self.backups.secret_key)
        with open(self.key_file, "w") as f:
            f.write(first.ctl("storage", "key", "export").stdout)
        check(json.loads(first.ctl("backup", "run", "--json").stdout)["cold"], "the backup refers to no cold mail")
        for node in self.cluster.nodes:
            destroy(node)
        self.restore(first)
        for node in self.nodes[1:]:
            self.cluster.run("join", str(node.number))
        self.cluster.wait_well(self.patience)
        self.t.say("all nodes destroyed and restored from the bucket and the key: " + self.mail.check_all(self.nodes))

    def twins(self):
        """Both clusters delete nearly all mail. Neither may delete a pack, even after a new claim."""
        first = self.nodes[0]
        self.wait_status(lambda s: self.idle(), "the restored cluster does not settle")
        twin, shared = self.twin, set(self.packs())
        notices = self.proxy.count("PUT", "/shared")
        self.restore(twin)
        wait_for(lambda: self.proxy.count("PUT", "/shared") > notices, 120, "the restored cluster does not announce itself")
        self.expunge(self.users[:SURVIVORS], first, twin)
        for node in first, twin:
            self.wait_status(lambda s: s["empty_packs"] and s["cold_bytes"] < 48 * MB, "deleted mail stays in its packs", node)
        self.hours_pass(4, clusters=2)
        check("a restored or cloned cluster uses the bucket" in "".join(node.log_text() for node in self.nodes),
              "the other cluster is not noticed")
        check(shared <= set(self.packs()), f"shared packs were deleted: {shared - set(self.packs())}")
        self.mail.check_all([twin])
        twin.stop()
        r = first.ctl("storage", "claim", "--yes", ok=False)
        check(r.returncode and "try again after" in r.stderr, f"a claim right after the other cluster's last write: {r.stdout}{r.stderr}")
        self.hours_pass(2.1)
        first.ctl("storage", "claim", "--yes")
        check(s3.storage_status(first)["claim"] == "pending" and self.idle() and shared <= set(self.packs()), "a claim has no grace period")
        self.t.say("two clusters on one bucket delete no shared pack, and neither does a new claim")

    def turn_off(self):
        cold = self.wait_status(lambda s: s["cold_bodies"], "no mail is cold")["cold_bytes"]
        self.nodes[0].ctl("storage", "off")
        for node in self.nodes:  # the index of the deleted mail may take the space, and its next sweep may be an hour away
            node.stop()
            node.start()
            self.cluster.leader(120)
        self.wait_status(lambda s: not s["cold_bodies"], "mail stays in the bucket")
        self.cluster.wait_well(self.patience)
        self.server.kill()
        for node in self.nodes:
            summary = self.mail.check_all([node])
        self.t.say(f"storage off brought {cold // MB} MB back; on each node, without the bucket: {summary}")


def run(t):
    s = Scenario(t)
    s.fill()
    newcomer = s.join()
    s.count_puts()
    s.one_get(newcomer)
    s.bad_bucket(newcomer)
    s.compact()
    s.delete()
    s.disaster()
    s.twins()
    s.turn_off()
