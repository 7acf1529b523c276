"""A node whose disk is full refuses mail for now, gives leadership away, loses nothing, never ends, and recovers by itself."""
import base64
import contextlib
import glob
import json
import os
import time

from support.cluster import Failure, check, wait_for
from support.health import wait_alert
from support.ledger import Ledger
from support.load import Load
from support.mail import Imap, ImapNo, Refused, Smtp, Uncertain
from support.small_disks import RESERVE_MB, fill, small_disk, sudo

VICTIM = 2


def attempt(ledger, node, user, name, size=9000):
    """One delivery by LMTP; None when acknowledged, else the refusal."""
    places = [(user, "INBOX")]
    message = ledger.sending(name, size, places)
    c = None
    try:
        c = Smtp(node, "lmtp", timeout=45)
        c.send("full@elsewhere.example", [user], message)
        ledger.acknowledged(name, places, time.monotonic())
        return None
    except Refused as e:
        ledger.refused(name)
        return str(e)
    except Uncertain as e:
        return str(e)
    finally:
        if c:
            c.close()


def refuses(ledger, node, user, name):
    """Mail by LMTP gets a temporary error that says why; so does APPEND, unless the node has fallen behind and serves nobody."""
    text = attempt(ledger, node, user, name) or ""
    check(text.startswith("4"), f"{node.name} with a full disk answered {text or '250'}")
    check(text.startswith("452 4.3.1"), f"{node.name} with a full disk answered {text}, not 452 4.3.1")
    check(not node.ready(), f"{node.name} refuses mail and is ready")
    if not node.read_ready():
        return text
    c = Imap(node, user)  # reading still works
    c.select("INBOX")
    try:
        c.append("INBOX", ledger.sending(name + "-append", 9000, [(user, "INBOX")], append=True))
        raise Failure(f"{node.name} took an APPEND with a full disk")
    except ImapNo as e:
        check("NO" in str(e), f"APPEND: {e}")
    c.logout()
    return text


def two_full(cluster, rest):
    """Of three: all mail stands still, and operators and balancers are told."""
    other = next(n for n in rest if n is not cluster.leader())
    for mb, full in ((1 << 24, True), (RESERVE_MB, False)):
        other.configure("store", disk_reserve_mb=mb)
        other.stop()
        other.start()
        if full:  # the same problem is reported while the node is down, and may vanish until the leader has its status
            wait_for(lambda: cluster.members(cluster.leader())[other.name]["state"] == "disk-full", 30, f"{other.name} is not seen as full")
        for n in rest:
            def says(n=n):
                return n.ready(), n.read_ready(), "no node accepts new mail" in json.dumps(cluster.status(n)["problems"])
            wait_for(lambda: says() == (not full, True, full), 30,
                     lambda: f"with full={full} on {other.name} {n.name} says: {says()}")
            if full:  # a body that is stored before the refusal would occupy the reserve of all nodes for an hour
                with contextlib.closing(Smtp(n, "lmtp")) as c:
                    c.command(b"MAIL FROM:<full@elsewhere.example>")
                    c.expect(250)
                    c.command(b"RCPT TO:<%s>" % cluster.users[0].encode())
                    code, reply = c.reply()
                check(code == 452, f"{n.name} answers RCPT with {reply!r} while a majority is full")
                wait_alert(n, "cluster-disk-full", "page")


def waits_for_room(t):
    """With so small a reserve a node takes mail for whose text the log of bodies has no room: it is in Raft's log, and is read."""
    cluster = t.cluster(nodes=1, prepare=small_disk(t, 1), settings=["store.disk_reserve_mb=8"])
    node, user, ledger = cluster.nodes[0], cluster.add_users(1)[0], Ledger()
    fill(node.data, 48 << 20)
    check(attempt(ledger, node, user, "waits") is None, "the first small mail is refused")
    wait_for(lambda: node.metric("merlion_bodies_missing") == 1, 20, "its text found room")
    for _ in range(6):  # over several tries to write it, and to get it from others
        ledger.check_all([node], lambda _: None)
        check("is lost" not in node.ctl("status", ok=False).stdout, "it is called lost")
        time.sleep(0.5)
    os.unlink(os.path.join(node.data, "filler"))
    wait_for(lambda: node.metric("merlion_bodies_missing") == 0, 20, "its text is not written when there is room")
    cluster.wait_well()
    lost_among_waiting(node, user)


def lost_among_waiting(node, user):
    """One that waits for room does not hide one that is gone."""
    check(attempt(Ledger(), node, user, "gone", size=300000) is None, "a large mail is refused")
    node.stop()
    for path in glob.glob(os.path.join(node.data, "bodies", "*.seg")):
        os.unlink(path)
    node.start()
    wait_for(node.ready, 30, "it does not serve without its bodies")
    reader = Imap(node, user)
    reader.select("INBOX")
    with contextlib.suppress(ImapNo, OSError):
        reader.do("FETCH 2 BODY.PEEK[]")

    def lost():
        return json.loads(node.ctl("status", "--json", ok=False).stdout)["members"][0]["lost"]
    wait_for(lambda: lost() == 1 == node.metric("merlion_bodies_missing"), 30, "the large mail is not called lost")
    fill(node.data, 48 << 20)
    check(attempt(Ledger(), node, user, "waits-too") is None, "the second small mail is refused")
    wait_for(lambda: node.metric("merlion_bodies_missing") == 2, 20, "its text found room")
    for _ in range(6):
        check(lost() == 1, f"one is lost and one waits, and {lost()} are called lost")
        time.sleep(0.5)


def usage(asked, node):
    """What `asked` says about all accounts, and about the node."""
    data = json.loads(asked.ctl("storage", "usage", "--json").stdout)
    return data["accounts"], next((row for row in data["nodes"] if row["name"] == node.name), {})


def usage_follows_mail(t):
    """2 MB of noise, and 2 MB of text that takes no space, are live, then retained, and then reclaimable."""
    cluster = t.cluster(nodes=1)
    node, user, mb = cluster.nodes[0], cluster.add_users(3)[1], 1 << 20

    def expect(what, **ranges):
        def matches():
            row = usage(node, node)[1]
            return all(low <= row[f"{name}_bytes"] / mb < high for name, (low, high) in ranges.items())
        wait_for(matches, 60, lambda: f"{what}: {usage(node, node)[1]}, expected {ranges} MB", every=0.3)
    imap = Imap(node, user)
    imap.do("CREATE Large")
    for text in base64.encodebytes(os.urandom(2 * mb)).replace(b"\n", b"\r\n"), (b"a" * 62 + b"\r\n") * (mb // 32):
        imap.append("Large", b"Subject: large\r\n\r\n" + text)
    expect("after APPEND", live=(2, 2.2), retained=(0, 0.1), reclaimable=(0, 0.1))
    accounts = usage(node, node)[0]
    check([a["address"] for a in accounts] == [user] and accounts[0]["growth_bytes"] > 4 * mb, f"the growing accounts: {accounts}")
    check(user in node.ctl("storage", "usage").stdout, "the text lacks the account")
    imap.do("DELETE Large")
    imap.logout()
    expect("after DELETE", live=(0, 0.1), retained=(2, 2.2), reclaimable=(0, 0.1))
    node.ctl("user", "retention", user, "0")
    expect("after the purge", live=(0, 0.1), retained=(0, 0.1), reclaimable=(2, 2.2))


def inodes_count(cluster, ledger, asked, node):
    def limit(count):
        sudo("mount", "-o", f"remount,nr_inodes={count}", node.data)
    s = os.statvfs(node.data)
    limit(s.f_files - s.f_ffree + 80)
    wait_for(lambda: node.metric("merlion_disk_full") == 1, 20, f"{node.name} does not see that it runs out of inodes")
    refuses(ledger, node, cluster.users[0], "no-inodes")
    check(usage(asked, node)[1]["free_inodes"] < 128, "storage usage does not show the lack of inodes")
    limit(0)  # no count at all, as on Btrfs
    wait_for(lambda: attempt(ledger, node, cluster.users[0], f"inodes-{time.monotonic()}") is None, 30,
             f"{node.name} refuses mail on a file system without an inode count", every=0.3)
    check(usage(asked, node)[1]["free_inodes"] is None, "storage usage invents an inode count")


def run(t):
    cluster = t.cluster(prepare=small_disk(t, VICTIM), settings=[f"store.disk_reserve_mb={RESERVE_MB}", "limits.write_wait_ms=3000"])
    users = cluster.add_users(3)
    ledger, victim = Ledger(), cluster.nodes[VICTIM - 1]
    pid = victim.pid()
    rest = [n for n in cluster.nodes if n is not victim]
    filler = os.path.join(victim.data, "filler")
    rounds = [(0, "to the last byte"), (RESERVE_MB // 2, "below its reserve")]  # runbook.py has that one, too
    for leave_mb, what in rounds[:1] if t.quick else rounds:
        if cluster.leader() is not victim:
            cluster.leader().ctl("leader", "transfer", victim.name)
            wait_for(lambda: cluster.leader() is victim, 30, f"{victim.name} does not become leader")
        with Load(cluster, ledger, smtp=2, append=1, pause=0.05) as load:
            load.run_for(1)
            fill(victim.data, leave_mb << 20)
            start = time.monotonic()
            wait_for(lambda: cluster.leader(asked=rest[0]) is not victim, 30, f"{victim.name} keeps leading with a full disk")
            t.say(f"disk of the leader filled {what}: leadership went on after {time.monotonic() - start:.1f} s")
            moved = time.monotonic()
            load.run_for(2)
            load.nodes = rest
            load.end()
            load.check()
        wait_for(lambda: victim.metric("merlion_disk_full") == 1, 20, f"{victim.name} does not see that its disk is full")
        said = refuses(ledger, victim, users[0], f"full-{leave_mb}")
        t.say(f"{victim.name} refuses: {said}")
        told = rest[0].ctl("trace", "full@elsewhere.example", users[0], "--since", "1h").stdout
        check(victim.name in told, f"nobody knows what became of that mail: {told}")
        for i, n in enumerate(rest * 5):
            said = attempt(ledger, n, users[i % 3], f"others-{leave_mb}-{i}")
            check(said is None, f"{n.name} refuses mail while only {victim.name} is full: {said}")
        t.say(f"writes stalled for {ledger.stall_ms(start, moved + 1) / 1000:.2f} s")
        wait_alert(rest[0], "disk-full", "page")
        row = usage(rest[0], victim)[1]
        check(row["free_bytes"] < RESERVE_MB << 20 and row["other_bytes"] >= os.path.getsize(filler), f"storage usage of a full disk: {row}")
        if leave_mb == 0:
            two_full(cluster, rest)
        os.unlink(filler)
        start = time.monotonic()
        cluster.wait_well(90)
        wait_for(lambda: attempt(ledger, victim, users[1], f"again-{leave_mb}-{time.monotonic()}") is None, 30,
                 f"{victim.name} still refuses mail with space on its disk", every=0.5)
        t.say(f"space again: {victim.name} takes mail after {time.monotonic() - start:.1f} s")
    inodes_count(cluster, ledger, rest[0], victim)
    check(victim.pid() == pid, f"{victim.name} has ended")
    cluster.wait_well()
    ledger.check_all(cluster.nodes, t.say)
    cluster.verify()
    waits_for_room(t)
    usage_follows_mail(t)
