"""IMAP's extensions by tables of dialogue (tests/cluster/dialogues): on one node, and again with each command on the next node.

What is pushed (IDLE, NOTIFY, CONTEXT=SEARCH) has its tables in the scenario notify."""
import glob
import os

from support.clock import Clock
from support.cluster import PASSWORD, TOP, check, wait_for
from support.dialogue import Dialogue, read
from support.limits import SETTINGS, USERS, limits_try
from support.mail import Imap, Pop3
from support.status_page import metric

MAIL = [
    "Message-ID: <1@x>\nFrom: Zoe <bart@x.example>\nTo: Al <zed@x.example>\nSubject: Plan\nDate: 2 Jan 2020 12:00:00 +0800\n\none\n",
    "Message-ID: <2@x>\nIn-Reply-To: <1@x>\nFrom: alf@x.example\nTo: bart@x.example\nSubject: Re: plan\nDate: 2 Jan 2020 06:00:00 +0000\n\ntwo\n",
    "From: Carl <carl@x.example>\nCc: alf@x.example\nSubject: Agenda\nDate: 1 Jan 2020 10:00:00 +0000\n\n" + "three " * 50 + "\n",
    "References: <1@x> <2@x>\nFrom: =?utf-8?q?Abe?= <dora@x.example>\nSubject: [list] Fwd: PLAN (fwd)\nDate: 3 Jan 2020 10:00:00 +0000\n\nfour\n",
    "From: Zoe <bart@x.example>\nSubject: Lunch\n\nfive\n",
]


def mail(d, who):
    """MAIL is in the INBOX: numbers 1 to 5 are UIDs 2 to 6, and the last one arrived first."""
    c = Imap(d.node, d.words[who], tls=False)
    dated = "".join(f' "0{9 - i}-Feb-2020 10:00:00 +0000" {{}}' for i in range(len(MAIL)))
    c.do(r"APPEND INBOX (\Deleted) {}" + dated, b"x", *(m.replace("\n", "\r\n").encode() for m in MAIL))
    c.select("INBOX")
    c.do("CLOSE")
    c.close()


def bulk(d, who):
    """2,048 messages are in the INBOX. Their long headers make a search outlast many of the scheduler's time slices."""
    c = Imap(d.node, d.words[who], tls=False)
    c.do("APPEND INBOX" + " {}" * 64, *[b"Subject: one of many\r\n" + b"X-A: b\r\n" * 2000 + b"\r\ntext\r\n"] * 64)
    c.select("INBOX")
    for _ in range(5):
        c.do("COPY 1:* INBOX")
    c.close()


ACTIONS = {"mail": mail, "bulk": bulk}


def pop3(nodes, user):
    """RFC 6856 2.1: UTF8 comes before the login, and mail as it is."""
    text = "Subject: 会议\r\n\r\nChào\r\n".encode()
    Imap(nodes[0], user).append("INBOX", text)
    for node in nodes:
        c = Pop3(node)
        check(b"UTF8" in c.lines("CAPA").split(), "UTF8 is not offered")
        for line in "UTF8", f"USER {user}", f"PASS {PASSWORD}":
            c.do(line)
        check(c.lines("RETR 1") == text, f"{node.name} sends another text")
        c.wire.send(b"UTF8\r\n")
        check(c.wire.line().startswith(b"-ERR"), "UTF8 is taken after the login")
        c.quit()


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(settings=["limits.password_cost=1", "listener imap.tls=none", *SETTINGS], env=clock.env)
    paths = sorted(glob.glob(os.path.join(TOP, "tests", "cluster", "dialogues", "*.txt")))
    tables = {os.path.basename(path)[:-4]: read(path) for path in paths}
    people = {name: ["ann", "bob"] if any("bob" in row.who + row.say for row in rows) else ["ann"] for name, rows in tables.items()}
    count = 1 + USERS + 2 * sum(map(len, people.values()))
    cluster.add_many_users(count, PASSWORD)
    users = (f"u{i + 1}@example.sg" for i in range(count))
    for name, rows in tables.items():
        for nodes in cluster.nodes[:1], cluster.nodes:
            d = Dialogue(nodes, {"password": PASSWORD, **{who: next(users) for who in people[name]}}, ACTIONS, clock)
            for row in rows:
                d.step(row)
            d.close()
        t.say(f"{name}: {len(rows)} rows, on one node and on three")
    pop3(cluster.nodes, next(users))
    t.say("POP3's UTF8, on each node")
    limits_try(cluster.nodes[0], list(users))
    wait_for(lambda: metric(cluster.nodes[0], "merlion_refusals_total", 'protocol="imap",reason="limit"') == 11, 10, "refusals at limits are not counted")
    t.say("limits: exactly so much, and one more")
    cluster.verify()
    print(f"EXTENSIONS tables={len(paths)} rows={sum(map(len, tables.values()))}")
