"""A thousand keywords and a name of 1,000 bytes survive import, MOVE, sharing, undelete, backup and restore."""
import json
import os
import re

from support.cluster import PASSWORD, check
from support.mail import Imap

ANN, BOB = "u1@example.sg", "u2@example.sg"
LONG = "ก" * 166 + "/" + "ข" * 167  # 1,000 bytes of Thai


def client(node, user):
    c = Imap(node, user)
    c.do("ENABLE UTF8=ACCEPT")
    return c


def keywords(c, mailbox):
    """One set for each message, in order."""
    c.select(mailbox)
    found = (re.search(rb"FETCH \(.*FLAGS \(([^)]*)\)", r[0]) for r in c.do("UID FETCH 1:* FLAGS"))
    return [{word for word in m.group(1).decode().split() if word[0] != "\\"} for m in found if m]


def import_mbox(node, path, messages):
    with open(path, "w") as f:
        for i, words in enumerate(messages):
            base = f"X-IMAPbase: 7 {len(messages)}\n" if i == 0 else ""
            f.write(f"From x@y.example Thu Jan  1 00:00:00 2026\n{base}X-UID: {i + 1}\nX-Keywords: {' '.join(sorted(words))}\n"
                    f"Subject: {i}\n\ntext\n\n")
    said = json.loads(node.ctl("import", path, "--user", ANN, "--json").stdout)["users"][0]
    check(not said["error"] and not said["refused"], f"import: {said}")
    return said


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    cluster.add_many_users(2, PASSWORD)
    node, path = cluster.nodes[0], os.path.join(t.folder("source"), "mbox")
    ann = client(cluster.nodes[1], ANN)
    messages = [{f"tag{k}" for k in range(1000)} for _ in range(5)] + [{"tag999"}, {"tag5", "tag500"}, set()]
    import_mbox(node, path, messages)
    check(keywords(ann, "INBOX") == messages, "the import lost keywords")
    messages[4].remove("tag998")
    messages[5] = {"tag998", "new"}
    said = import_mbox(node, path, messages)
    check(said["changed"] == 2 and keywords(ann, "INBOX") == messages, f"the second import: {said}")

    ann.do("STORE 8 +FLAGS ($Forwarded)")
    messages[7] = {"$Forwarded"}
    found = [r[0].split() for r in ann.do("SEARCH KEYWORD TAG998 UNKEYWORD new UNKEYWORD unknown")]
    check(found == [b"* SEARCH 1 2 3 4".split()], f"SEARCH: {found}")
    ann.do(f'CREATE "{LONG}"')
    ann.do(f'MOVE 1:* "{LONG}"')
    node.ctl("share", "add", ANN, BOB)
    bob, shared = client(cluster.nodes[2], BOB), f"Shared/{ANN}/{LONG}"
    check(len(bob.do(f'LIST "" "{shared}"')) == 1 and keywords(bob, shared) == messages, "a member does not see the moved mail")
    bob.logout()

    backup = os.path.join(t.dir, "backup")
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("backup", "restore", backup, "--user", ANN, "--mailbox", LONG, "--to", "Restored")
    check(keywords(ann, "Restored") == messages, "the restore lost keywords")
    ann.do(f'DELETE "{LONG}"')
    node.ctl("undelete", ANN, "--mailbox", LONG)
    check(keywords(ann, LONG)[5:] == messages[5:], "undelete lost keywords")
    ann.logout()
    cluster.verify()
