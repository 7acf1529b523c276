"""Mail that clients deleted, each in its way, comes back by one command on another node: as it was, once, also when that node dies amid it."""
import json
import threading

from support.cluster import check, wait_for
from support.contents import mailboxes
from support.mail import Imap, Pop3
from support.mailctl import ask

COPIES = 8  # of 500 messages, doubled so often


def undelete(node, *words):
    return json.loads(node.ctl("undelete", *words, "--json").stdout)["mail"]


def count(rows):
    return {r["mailbox"]: r["messages"] for r in rows}


def as_they_are(found):
    """What must be the same of a message that came back: all but its UID, and its id stays, too."""
    return {name: sorted(row[1:] for row in rows) for name, (_, rows) in found.items() if rows}


def make(node, user):
    c = Imap(node, user)
    c.do("CREATE Projects")
    for i in range(12):
        text = f"Subject: letter {i}\r\nMessage-ID: <letter-{i}@here>\r\n\r\n{'x' * i * 900}\r\n".encode()
        c.do(r'APPEND INBOX (\Seen $Work) "0%d-Dec-2026 10:00:00 +0000" {}' % (1 + i % 9), text)
        c.append("Projects", text.replace(b"letter", b"plan"))
    c.logout()


def delete(cluster, user):
    """EXPUNGE, UID EXPUNGE, CLOSE, POP3's DELE, and DELETE of a whole mailbox; a move to Trash is none."""
    c = Imap(cluster.nodes[0], user)
    c.select("INBOX")
    for uids, words in (("1:2", "EXPUNGE"), ("3:4", "UID EXPUNGE 3:4"), ("5:6", "CLOSE")):
        c.do(rf"UID STORE {uids} +FLAGS.SILENT (\Deleted)")
        c.do(words)
    c.select("INBOX")
    c.do("UID MOVE 7 Trash")
    c.do("DELETE Projects")
    c.logout()
    p = Pop3(cluster.nodes[1], user)
    p.do("DELE 1")
    p.quit()


def letters(t, cluster, user):
    make(cluster.nodes[0], user)
    before = as_they_are(mailboxes(cluster.nodes[0], user))
    delete(cluster, user)
    node = cluster.nodes[2]
    rows = undelete(node, "list", user, "--mailbox", "inbox")
    check([r["subject"] for r in rows] == [f"letter {i}" for i in (7, 5, 4, 3, 2, 1, 0)], f"undelete list: {rows}")
    check(count(undelete(node, user, "--dry-run")) == {"INBOX": 7, "Projects": 12}, "a dry run says something else")
    for when in "1d", "2026-01-01", "2026-01-01 12:30":
        check(undelete(node, user, "--until", when) == [], f"something is said to be deleted before {when}")
    check(node.ctl("undelete", user, "--since", "soon", ok=False).returncode == 2, "soon is taken for a time")
    check(node.ctl("undelete", user, "--mailbox", "Project", ok=False).returncode == 3, "a mailbox that never was is no error")
    check(undelete(node, user, "--mailbox", "Sent") == [], "nothing was deleted there")
    check(count(undelete(node, user, "--message", "<letter-3@here>")) == {"INBOX": 1}, "one message")
    check(count(undelete(node, user, "--since", "1h")) == {"INBOX": 6, "Projects": 12}, "the rest")
    check(undelete(node, user) == [], "some mail comes back twice")
    after = as_they_are(mailboxes(cluster.nodes[1], user))
    after["INBOX"] = sorted(after["INBOX"] + after.pop("Trash"))
    check(after == before, "what came back is not what was there")
    t.say("letters are back, with flags, dates and their very octets")


def subfolders(node, user):
    c = Imap(node, user)

    def listed(command, top):
        return {line[0].split()[-1].decode().strip('"') for line in c.do(f'{command} "" {top}*')}
    full, empty = ["Work", "Work/Marina/2026", "Workshop", "Plans/Jurong"], ["Work/Marina", "Work/Empty", "Work/Quiet", "Plans", "Void"]
    for name in sorted(full + empty):
        c.do(f"CREATE {name}")
    for name in full:
        c.append(name, f"Subject: {name}\r\n\r\nText\r\n".encode())
    subscribed = {"Work", "Work/Marina", "Work/Empty"}
    for name in subscribed:
        c.do(f"SUBSCRIBE {name}")
    c.do("UNSUBSCRIBE Work/Marina")  # before the deletion, as Roundcube does
    for name in sorted(full + empty, reverse=True):
        c.do(f"DELETE {name}")
    for name in "Work", "Work/Empty":  # after it, as JMAP does
        c.do(f"UNSUBSCRIBE {name}")
    tree = {name for name in full + empty if name.split("/")[0] == "Work"}
    for words in ("list", user), (user, "--dry-run"):
        shown = ask(node, "undelete", *words, "--mailbox", "Work")
        check(len(shown["mail"]) == 2 and set(shown["folders"]) == tree and not listed("LIST", "Work"), shown)
    check(ask(node, "undelete", user, "--until", "1h")["folders"] == [], "folders that were deleted later come back")
    check(count(undelete(node, user, "--mailbox", "Work")) == {"Work": 1, "Work/Marina/2026": 1}, "the subfolders")
    check((listed("LIST", "Work"), listed("LSUB", "Work")) == (tree, subscribed), f"{listed('LIST', 'Work')}, {listed('LSUB', 'Work')}")
    check(count(undelete(node, user, "--mailbox", "Plans", "--to", "Found")) == {"Plans/Jurong": 1}, "a folder without mail of its own")
    check(c.status("Found/Jurong")["MESSAGES"] == 1, "--to has not kept the subfolder")
    check(ask(node, "undelete", user, "--mailbox", "Void")["folders"] == ["Void"], "an empty folder")
    c.do("RENAME Void Renamed")
    rest = ask(node, "undelete", user)
    check((count(rest["mail"]), rest["folders"]) == ({"Workshop": 1}, ["Workshop"]), f"a folder whose name begins alike: {rest}")
    c.logout()


def many(t, cluster, user):
    """The node that brings a large mailbox back dies; another one goes on."""
    c = Imap(cluster.nodes[0], user)
    c.do("CREATE Old")
    for i in range(50):
        c.append("Old", f"Subject: old {i}\r\n\r\n{i}\r\n".encode())
    for _ in range(COPIES):
        c.select("Old")
        c.do("COPY 1:* Old")
    total = c.status("Old")["MESSAGES"]
    c.do("DELETE Old")
    victim = cluster.follower()
    other = next(n for n in cluster.nodes if n is not victim)
    asked = threading.Thread(target=lambda: victim.ctl("undelete", user, ok=False))
    asked.start()

    def back():
        boxes = json.loads(other.ctl("mailbox", "list", user, "--json").stdout)["mailboxes"]
        return sum(b["messages"] for b in boxes if b["name"] == "Old")
    some = wait_for(back, 60, "nothing comes back", every=0.01)
    victim.kill()
    asked.join()
    more = count(undelete(other, user)).get("Old", 0)
    check(back() == total, f"{back()} of {total} messages are there, {more} came after {victim.name} had died")
    t.say(f"{victim.name} died when {some} of {total} were back; {more} followed")
    victim.start()


def run(t):
    cluster = t.cluster()
    first, second = cluster.add_users(2)
    letters(t, cluster, first)
    subfolders(cluster.nodes[0], first)
    many(t, cluster, second)
    shown = json.loads(cluster.nodes[0].ctl("user", "show", first, "--json").stdout)
    check(shown["deleted_messages"] == 0 and shown["retention"] == "14", f"user show: {shown}")
    cluster.nodes[0].ctl("user", "hold", first)
    r = cluster.nodes[0].ctl("user", "remove", first, "--yes", ok=False)
    check(r.returncode and "hold" in r.stderr, f"user remove of one on hold: {r.stdout}{r.stderr}")
    cluster.wait_well()
    cluster.verify()
