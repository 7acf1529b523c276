"""Backups under load, all nodes destroyed, the cluster restored: the same mail, UIDs, flags, users and secrets."""
import base64
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import threading
import time

from support.cluster import check, wait_for
from support.contents import everything, mailboxes, ordinary_life, same_mail, settings
from support.mail import Imap, Smtp
from support.members import join
from support.mload import USERS, deliveries
from support.restore import backup, key_save, restore, verify
from support.smtp import send

MESSAGES = 100000


class Backups(threading.Thread):
    """One whole backup after the other, until it is ended."""

    def __init__(self, node, folder):
        super().__init__()
        self.node, self.folder, self.ending, self.error, self.done = node, folder, threading.Event(), None, []

    def run(self):
        try:
            while not self.ending.is_set():
                self.done.append(backup(self.node, self.folder))
                shutil.rmtree(self.folder)
        except Exception as e:
            self.error = e

    def end(self):
        self.ending.set()
        self.join()
        check(not self.error, f"a backup under load: {self.error}")


def effect(t, cluster, seconds):
    """Deliveries a second while a follower writes backups all the time, and while it does not: in turns, as the machine has moods."""
    rates = {False: [], True: []}
    for seed, backing in enumerate([False, True, True, False]):
        b = Backups(cluster.follower(), os.path.join(t.dir, "again"))
        if backing:
            b.start()
        rates[backing].append(deliveries(cluster, seconds, seed + 1))
        if backing:
            b.end()
            t.say(f"{len(b.done)} backups under load, the last one of {b.done[-1]['messages']} messages")
    during, without = (sum(rates[backing]) / 2 for backing in (True, False))
    t.say(f"deliveries a second: {during:.0f} while a follower writes backups, {without:.0f} while nobody does: {during / without:.2f} of these")
    return during / without


def newest(folder, pattern):
    return sorted(glob.glob(os.path.join(folder, pattern)))[-1]


@contextlib.contextmanager
def flipped(path):
    """One bit in the middle of a file, for a while."""
    def flip():
        with open(path, "r+b") as f:
            f.seek(os.path.getsize(path) // 2)
            octet = f.read(1)[0]
            f.seek(-1, os.SEEK_CUR)
            f.write(bytes([octet ^ 4]))
    flip()
    yield
    flip()


def interrupted(t, cluster, folder):
    """The node dies while it writes one: the last one is whole, and the next run goes on."""
    node, had = cluster.follower(), verify(cluster.leader(), folder)
    c = Imap(node, cluster.users[2])
    for i in range(3):
        c.append("INBOX", b"Subject: large\r\n\r\n" + base64.encodebytes(os.urandom(3 << 20)).replace(b"\n", b"\r\n"))
    c.logout()
    run = subprocess.Popen([os.path.join(cluster.build, "mailctl"), "--socket", node.admin, "backup", "run", folder],
                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: glob.glob(os.path.join(folder, "bodies", "*.part")), 30, "no backup begins", every=0.001)
    node.kill()
    check(run.wait() != 0, "a backup whose node died ends well")
    check(verify(cluster.leader(), folder) == had, "the last backup is another one after a cut")
    node.start()
    cluster.wait_well()
    return backup(node, folder)


def damaged(node, folder):
    """It is said, and the next run mends it."""
    pack = max(glob.glob(os.path.join(folder, "bodies", "*.pack")), key=os.path.getsize)
    with flipped(pack):
        said = verify(node, folder, code=1)
        check(said["damaged"] == 1 and said["pack"] == "bodies/" + os.path.basename(pack), f"one bit of a message: {said}")
    os.remove(pack)
    check(verify(node, folder, code=1)["damaged"] > 0, "a file is gone, and nobody misses it")
    backup(node, folder)
    check(verify(node, folder)["damaged"] == 0, "a backup that was damaged stays so")


def only_changes(cluster, node, folder):
    """A point consists of a base and a delta."""
    c = Imap(node, cluster.users[0])
    c.append("Work", b"Subject: late\r\n\r\n")
    c.logout()
    with open(os.path.join(folder, "points", backup(node, folder)["point"], "manifest")) as f:
        check("\ndelta " in f.read(), "a backup after one new message reads all metadata")


def encrypted(node, folder):
    """The steps before this one need to see the files. Those after it use the default, an encrypted directory."""
    plain = verify(node, folder)
    check(backup(node, folder, "--encrypt")["messages"] == plain["messages"] and backup(node, folder)["encrypted"], "it is not encrypted")
    check(verify(node, os.path.join(folder, "before-encryption")) == plain, "the earlier restore points have changed")


def destroyed_and_restored(t, cluster, folder):
    first = cluster.nodes[1]
    for n in cluster.nodes:
        n.kill()
    text = restore(cluster, first, folder, code=1)
    check("contains a node's data" in text, f"over a node's data: {text}")
    for n in cluster.nodes:
        shutil.rmtree(n.data)
    with flipped(newest(folder, "before-encryption/points/*/chunks.0000")):
        text = restore(cluster, first, os.path.join(folder, "before-encryption"), code=1)
        check("corrupt" in text and not os.path.exists(first.data), f"from a damaged state: {text}")
    start = time.monotonic()
    text = restore(cluster, first, folder)
    check("is now a single-node cluster" in text and "lost" not in text, text)
    took = time.monotonic() - start
    first.start()
    wait_for(lambda: list(cluster.members(first)) == [first.name], 20, "the lost members stay in the list")
    for n in (cluster.nodes[0], cluster.nodes[2]):
        os.makedirs(n.data)
        join(cluster, first, n)
    cluster.wait_well(600)
    cluster.verify()
    t.say(f"restored in {took:.1f} s; all nodes are back after {time.monotonic() - start:.1f} s")
    return took


def new_mail(cluster, before):
    """Clients may have seen UIDs that were given out after the backup: none comes again."""
    user = cluster.users[0]
    send(Smtp(cluster.nodes[0], "lmtp"), "sender@elsewhere.example", [user], b"Subject: new\r\n\r\nnew\r\n")
    uid = int(mailboxes(cluster.nodes[2], user)["INBOX"][1][-1][0])
    last = int(before[user]["INBOX"][1][-1][0])
    check(uid > last + 100000, f"a new message has UID {uid}; {last} was the last one in the backup")


def deleted_and_restored(t, cluster, folder, before):
    """One mailbox, one message, a whole user."""
    user, gone, node = cluster.users[0], cluster.users[1], cluster.nodes[0]
    lost = min(30, len(before[user]["INBOX"][1]))
    third, fourth = cluster.users[2:4]
    node.ctl("share", "add", gone, third, fourth)
    node.ctl("share", "add", fourth, gone, "--read-only")
    c = Imap(node, gone)
    c.do(f"SETACL Archive {third} l")
    c.logout()
    node.ctl("user", "retention", gone, "90")
    node.ctl("user", "lock", gone, "--only-sending")

    def state():
        return [json.loads(node.ctl("user", "show", gone, "--json").stdout).get(key) for key in ("state", "retention")]
    was = state()
    time.sleep(1.2)  # below nothing came in the last second
    backup(node, folder)
    c = Imap(node, user)
    c.do('DELETE "Work/2026"')
    c.select("INBOX")
    c.do(r"UID STORE 1:30 +FLAGS.SILENT (\Deleted)")
    c.do("EXPUNGE")
    c.logout()

    def shares():
        return sorted(str(row) for row in json.loads(node.ctl("share", "list", "--json").stdout)["shares"])
    shared = shares()
    node.ctl("user", "erase", gone, "--yes")
    check(len(shared) == 3 and not shares(), f"shared before a user was removed: {shared}, and after: {shares()}")

    def back(*words):
        return json.loads(node.ctl("backup", "restore", "--yes", folder, "--json", *words).stdout)

    one = back("--user", user, "--message", "<work-3@here>", "--to", "Found")
    check(one["restored"] == 1, f"one message: {one}")
    boxes = {b["name"] for b in json.loads(node.ctl("mailbox", "list", user, "--json").stdout)["mailboxes"]}
    check("Found" in boxes and "Work/2026" not in boxes and not any(b.startswith("Found/") for b in boxes), f"one message made {boxes}")
    late = back("--since", "1s")
    check(late["restored"] + late["present"] == 0 and not late["account_made"], f"what came after it: {late}")
    said = back("--user", user)
    check(said["restored"] == lost + 18 and said["lost"] == 0, f"{user}: {said}")
    again = back("--user", user)
    check(again["restored"] == 0, f"once more: {again}")
    whole = back()  # all users
    check(whole["account_made"], f"{gone}: {whole}")
    check(shares() == shared, f"shared before: {shared}, and again: {shares()}")
    check(state() == was and was[0] != "active", f"{gone} was {was}, and is {state()}")
    c = Imap(node, gone)
    rights = str(c.do("GETACL Archive"))
    check(re.search(re.escape(third) + r'"? "?l\b', rights), f"rights in one mailbox: {rights}")
    c.logout()
    node.ctl("share", "remove", fourth, gone)
    now = everything(cluster.nodes[2], [user, gone])
    for who in (user, gone):
        for name, (_, rows) in before[who].items():
            had, has = sorted((r[1], r[2], r[3], r[5]) for r in rows), {(r[1], r[2], r[3], r[5]) for r in now[who][name][1]}
            check(all(r in has for r in had), f"{who} {name}: not all that was deleted is back")
    t.say(f"a mailbox, a message and a user are back: {said['restored'] + whole['restored'] + 1} messages")


def run(t):
    cluster = t.cluster()
    cluster.add_users(USERS)
    key_save(cluster.nodes[0])
    ratio = 0 if t.quick else effect(t, cluster, 15)
    if not t.quick:
        cluster.fill({user: MESSAGES // USERS for user in cluster.users})
    ordinary_life(cluster)
    folder = os.path.join(t.dir, "backup")
    load = threading.Thread(target=deliveries, args=(cluster, 2, 99))
    load.start()
    time.sleep(1)
    first = backup(cluster.follower(), folder, "--plain")
    load.join()
    second = interrupted(t, cluster, folder)
    check(second["added"] + first["messages"] >= second["messages"] > second["added"], f"not incremental: {first}, {second}")
    damaged(cluster.nodes[0], folder)
    only_changes(cluster, cluster.nodes[0], folder)
    encrypted(cluster.nodes[0], folder)
    before, shown = everything(cluster.nodes[0], cluster.users), settings(cluster.nodes[0])
    t.say(f"backups of {first['messages']} and {second['messages']} messages, the second one interrupted, then damaged")

    took = destroyed_and_restored(t, cluster, folder)
    for n in cluster.nodes[:1] if t.quick else cluster.nodes:
        same_mail(before, everything(n, cluster.users), n.name, renewed=True)
    check(settings(cluster.nodes[0]) == shown, f"settings differ: {settings(cluster.nodes[0])} {shown}")
    new_mail(cluster, before)
    deleted_and_restored(t, cluster, folder, before)
    count = sum(len(rows) for boxes in before.values() for _, rows in boxes.values())
    size = sum(int(r[3]) for boxes in before.values() for _, rows in boxes.values() for r in rows)
    print(f"BACKUP messages={count} lost=0 changed=0 new_in_second={second['added']} "
          f"write_mb_s={(first['added_bytes'] + first['state_bytes']) / first['seconds'] / 1e6:.0f} "
          f"restore_mb_s={size / took / 1e6:.0f}" + (f" deliveries_during_backups_to_without={ratio:.2f}" if ratio else ""))
