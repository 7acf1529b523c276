"""A cluster's mail and settings, in a form that can be compared across a restore or an upgrade."""
import hashlib
import re

from support.cluster import check
from support.mail import Imap

DOMAIN = "example.sg"


def ordinary_life(cluster):
    """What deliveries alone do not make."""
    first, c = cluster.nodes[0], Imap(cluster.nodes[0], cluster.users[0])
    for name in ("Work", "Work/2026", "Ärger"):
        c.do(f'CREATE "{name.encode("utf-7").decode().replace("+", "&").replace("/", "/")}"' if name.isascii() else 'CREATE "&AMQ-rger"')
    for i in range(20):
        c.append("Work/2026", f"Subject: work {i}\r\nMessage-ID: <work-{i}@here>\r\n\r\n{'x' * i * 9000}\r\n".encode())
    c.select("Work/2026")
    c.do(r"UID STORE 2:9 +FLAGS (\Seen $Important)")
    c.do(r"UID STORE 5,20 +FLAGS (\Deleted)")
    c.do("EXPUNGE")
    c.select("INBOX")
    c.do(r"UID STORE 1:50 +FLAGS (\Seen \Answered)")
    c.do('UID COPY 1:5 "Work"')
    c.logout()
    first.ctl("alias", "add", f"info@{DOMAIN}", cluster.users[0], cluster.users[1])
    first.ctl("user", "quota", cluster.users[1], "20G")
    first.ctl("domain", "sign", DOMAIN)
    first.ctl("settings", "set", "clients.server", "mail.example.sg imaps:993")  # else each node names itself
    first.ctl("settings", "set", "queue.routes", "* host=127.0.0.1:9 user=us password=a-secret hold=yes")


def mailboxes(node, user):
    """{mailbox: (UIDVALIDITY, [(UID, flags, date, size, id, SHA-256)])}"""
    c, found = Imap(node, user), {}
    for r in c.do('LIST "" "*"'):
        name = re.search(rb' "?([^" ]+)"?$', b"".join(r)).group(1).decode()
        box, rows = c.select(name, "EXAMINE"), []
        for m in c.do("UID FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE EMAILID BODY.PEEK[])") if box["exists"] else []:
            text = b"".join(m[::2]).decode()
            rows.append(tuple(re.search(p, text).group(1) for p in
                              (r"UID (\d+)", r"FLAGS \(([^)]*)\)", r'INTERNALDATE "([^"]*)"', r"SIZE (\d+)", r"EMAILID \(([^)]*)\)")) +
                        (hashlib.sha256(m[1]).hexdigest(),))
        check(len(rows) == box["exists"], f"{node.name} {user} {name}: {len(rows)} messages of {box['exists']}")
        found[name] = (box["uidvalidity"], rows)
    c.logout()
    return found


def everything(node, users):
    return {user: mailboxes(node, user) for user in users}


def without_logins(text):
    """The test's own logins change these times."""
    return re.sub(r'("last_login_ms": ?)\d+', r"\1null", text)


def settings(node):
    """What operators see; of signatures what stands in DNS, which the sealed key must fit. TLSA is of each machine's own files."""
    return [re.sub(r"TLSA 3 1 1 \w+", "TLSA", without_logins(node.ctl(*words, "--json").stdout)) for words in
            (("user", "list"), ("alias", "list"), ("domain", "list"), ("domain", "dns", DOMAIN), ("settings", "get", "queue.routes"))]


def same_mail(before, after, where, renewed=False):
    for user, boxes in before.items():
        check(boxes.keys() == after[user].keys(), f"{where}: {user} has {list(after[user])} and had {list(boxes)}")
        for name, box in boxes.items():
            validity = after[user][name][0]
            check(validity > box[0] if renewed else validity == box[0],
                  f"{where}: {user} {name} has UIDVALIDITY {validity} and had {box[0]}")
            differ = [pair for pair in zip(box[1], after[user][name][1]) if pair[0] != pair[1]]
            check(not differ and len(box[1]) == len(after[user][name][1]),
                  f"{where}: {user} {name} has {len(after[user][name][1])} messages and had {len(box[1])}; {differ[:1]}")
