"""A team's mailbox: two members at two nodes read, file and answer as it; a node dies; one of them leaves the team while he looks at it."""
import json
import re

from support.cluster import check, wait_for
from support.mail import Imap, ImapNo, Refused, Smtp, until
from support.smtp import send
from support.submit import Submit, message

TEAM, ANN, BOB = (f"user{i}@example.sg" for i in (1, 2, 3))
INBOX, SENT, ARCHIVE = (f"Shared/{TEAM}/{name}" for name in ("INBOX", "Sent", "Archive"))


def names(client):
    return [re.search(rb'"/" "(.*)"', r[0])[1].decode() for r in client.do('LIST "" "*"')]


def flags(client, mailbox):
    """Of each message, as its client is told them."""
    client.select(mailbox)
    found = client.do("FETCH 1:* FLAGS") if client.status(mailbox)["MESSAGES"] else []
    return [set(re.search(rb"FLAGS \((.*?)\)", r[0])[1].decode().split()) for r in found if b"FETCH" in r[0]]


def pushed(client, what):
    while what not in (r := client.response()[0]):
        check(not r.startswith(b"* BYE"), f"the session ended: {r}")


def work(t, nodes, ann, bob):
    """Mail comes; each sees it and what the other does, but not what the other has read."""
    bob.select(INBOX)
    bob.idle()
    send(Smtp(nodes[0]), "customer@elsewhere.example", [TEAM], message("order", "customer@elsewhere.example", TEAM))
    pushed(bob, b"1 EXISTS")
    ann.select(INBOX)
    ann.do(r"STORE 1 +FLAGS (\Seen \Flagged)")
    pushed(bob, rb"FLAGS (\Flagged)")
    bob.done()
    check(flags(ann, INBOX) == [{r"\Seen", r"\Flagged"}] and flags(bob, INBOX) == [{r"\Flagged"}], "flags of both")
    unseen = [c.status(INBOX, "UNSEEN")["UNSEEN"] for c in (ann, bob)]
    listed = [b"(UNSEEN %d)" % n in b"".join(r[0] for r in c.do(f'LIST "" "{INBOX}" RETURN (STATUS (UNSEEN))')) for c, n in ((ann, 0), (bob, 1))]
    check(unseen == [0, 1] and all(listed), f"unread: {unseen}, {listed}")
    t.say("each has his own \\Seen")


def answer(t, nodes, ann, bob):
    """What Ann writes in the team's name is where Bob looks; who may not, may not."""
    nodes[0].ctl("settings", "set", "queue.hosts", "never.example 127.0.0.1:1")
    s = Submit(nodes[1], ANN)
    s.send(TEAM, [BOB], message("answer", TEAM, BOB))
    s.send(TEAM, ["customer@never.example"], message("outside", TEAM, "customer@never.example"))
    s.quit()
    wait_for(lambda: f"submitted by {ANN}" in nodes[0].ctl("trace", ANN, "--json").stdout, 10, "nobody knows who wrote as the team")
    check(len(json.loads(nodes[0].ctl("queue", "list", "--sender", ANN, "--json").stdout)["queue"]) == 1, "what Ann wrote as the team is not hers")
    check(flags(bob, SENT) == [{r"\Seen"}] * 2 and len(flags(bob, "INBOX")) == 1, "the answer, and its copy")
    try:
        Submit(nodes[2], BOB).send(ANN, [TEAM], message("forged", ANN, TEAM))
        check(False, "Bob wrote as Ann")
    except Refused:
        pass
    ann.select(INBOX)
    ann.do(f'MOVE 1 "{ARCHIVE}"')
    check(not flags(bob, INBOX) and len(flags(bob, ARCHIVE)) == 1, "what Ann filed")
    t.say("answers are where the team looks")


def filed(t, nodes, ann, bob):
    """Her program names the team in From alone, and files a copy of its own, through another node."""
    text = f"From: {TEAM}\r\nBcc: {BOB}\r\nMessage-ID: <filed@example.sg>\r\nSubject: filed\r\n\r\nx\r\n".encode()
    before = bob.fetch_all(SENT)[1]
    Submit(nodes[1], ANN).send(ANN, [BOB], text)
    check(len(flags(bob, SENT)) == len(before) + 1, "the team has no copy")
    uid = ann.append(SENT, text)[1]
    check(bob.fetch_all(SENT)[1] == before + [(uid, text)], "the team has not just her copy")
    t.say("what a mail program files itself is there once")


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    nodes = cluster.nodes
    cluster.add_users(3)
    ann, bob = Imap(nodes[1], ANN), Imap(nodes[2], BOB)
    check(not any(n.startswith("Shared") for n in names(ann)), "something is shared")
    refused = nodes[0].ctl("share", "add", TEAM, "x" * 30_000, ok=False)
    check(refused.returncode == 3 and "too long" in refused.stderr, f"a very long member: {refused.stderr[:200]}")
    nodes[0].ctl("share", "add", TEAM, ANN, BOB, "--send-as")
    check(INBOX in names(ann) and SENT in names(bob), f"what members see: {names(ann)}")
    work(t, nodes, ann, bob)
    answer(t, nodes, ann, bob)

    victim = cluster.leader()
    victim.kill()
    up = [n for n in nodes if n is not victim]
    ann, bob = (until(lambda user=user, node=node: Imap(node, user), 30) for user, node in zip((ANN, BOB), up))
    until(lambda: ann.append(INBOX, b"Subject: a note\r\n\r\nfor all\r\n"), 30)
    check(len(flags(bob, INBOX)) == 1 and flags(bob, SENT) == [{r"\Seen"}] * 2, "after a node died")
    t.say("the leader died, and they go on")
    filed(t, up, ann, bob)

    bob.select(INBOX)
    bob.idle()
    up[0].ctl("share", "remove", TEAM, BOB)
    while not (last := bob.response()[0]).startswith(b"* BYE"):
        check(b"FETCH" not in last, f"he still hears of it: {last}")
    bob = Imap(up[1], BOB)
    check(not any(n.startswith("Shared") for n in names(bob)), "it is still in his list")
    for command in (f'SELECT "{INBOX}"', f'STATUS "{INBOX}" (MESSAGES)', f'APPEND "{INBOX}" {{}}'):
        try:
            bob.do(command, b"x")
            check(False, f"Bob may still {command}")
        except ImapNo:
            pass
    t.say("who leaves the team has nothing of it any more")
    victim.start()
    cluster.wait_well()
    cluster.verify()
