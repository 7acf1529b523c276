"""Mail that is accepted but reaches no mailbox can be restored by choice, and a legal hold retains all of it. Journal reports wait
for an archive that is full or missing."""
import re
import shlex
import smtplib

from support.api import Api
from support.checks import equal
from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap
from support.mailctl import ask, queue
from support.submit import message
from support.upgrading import finalize, previous_cluster, upgrade

DOMAIN, SENDER = "example.org", "sam@far.example"
RULES = ('require "reject"; if header :contains "subject" "drop" { discard; }\n'
         'if header :contains "subject" "refuse" { reject "No"; }')


class World:
    def __init__(self, node, backups):
        self.node, self.ctl, self.backups = node, node.ctl, backups
        self.ctl("domain", "add", DOMAIN)
        self.other = self.user("other")

    def user(self, name, script=None, *options):
        address = f"{name}@{DOMAIN}"
        self.ctl("user", "add", address, "--password-stdin", *options, text=PASSWORD + "\n")
        if script:
            self.ctl("sieve", "put", address, "main", "-", "--activate", text=script)
        return address

    def send(self, name, *to, size=1000, service="smtp"):
        """The code of the first reply to the data. The envelope sender differs from the author, so a block acts only then."""
        with (smtplib.LMTP if service == "lmtp" else smtplib.SMTP)("127.0.0.1", self.node.port[service], "client.example") as client:
            client.ehlo()
            client.mail("bounces@relay.example")
            for recipient in to:
                equal(client.rcpt(recipient)[0], 250)
            code = client.data(message(name, SENDER, to[0], size))[0]
            for _ in to[1:] if service == "lmtp" else ():
                client.getreply()
            return code

    def inbox(self, user):
        imap = Imap(self.node, user)
        texts = [text for _, text in imap.fetch_all("INBOX")[1] if b"Subject: Your mailbox is" not in text]
        imap.logout()
        return sorted(re.search(rb"^Subject: (.*)\r$", text, re.M).group(1).decode() for text in texts)

    def expunge(self, user):
        imap = Imap(self.node, user)
        imap.select("INBOX")
        imap.do(r"STORE 1:* +FLAGS.SILENT (\Deleted)")
        imap.do("EXPUNGE")
        imap.logout()

    def retained(self, user, *options):
        return {row["subject"]: row["reason"] for row in ask(self.node, "undelete", "list", user, *options)["mail"]}

    def seen_by(self, user, **options):
        api = Api(self.node)
        api.login(user, PASSWORD)
        return sorted(row["subject"] for row in api.call("undelete list", user=user, **options)["mail"])

    def problems(self):
        return [p for p in self.node.cluster.status()["problems"] if p.startswith("journal.to")]


def before_finalize(w):
    """A node of the previous release would not retain it, so none does."""
    ann = w.user("early", RULES)
    w.ctl("sender", "block", SENDER, "--for", w.other)
    equal(w.send("drop early", ann, w.other), 250)
    equal((w.retained(ann), w.retained(w.other), w.inbox(ann), w.inbox(w.other)), ({}, {}, [], []))
    w.ctl("sender", "remove", SENDER, "--for", w.other)


def filters(w):
    ann = w.user("ann", RULES)
    w.ctl("sieve", "put", DOMAIN, "policy", "-", "--before", text='if header :contains "subject" "malware" { discard; stop; }')
    w.send("deleted", ann)
    w.expunge(ann)
    equal([w.send("drop", ann), w.send("drop large", ann, size=3 << 20, service="lmtp"), w.send("malware", ann),
           w.send("refuse alone", ann), w.send("refuse among others", ann, w.other)], [250, 250, 250, 550, 250])
    discarded = {"drop": "filter", "drop large": "filter", "refuse among others": "filter", "malware": "policy"}
    equal(w.retained(ann), {"deleted": "deleted", **discarded})
    equal(w.retained(ann, "--discarded"), discarded)
    equal(w.seen_by(ann), ["deleted", "drop", "drop large", "refuse among others"])
    equal(w.seen_by(ann, discarded=False), ["deleted"])
    check("--discarded" in " ".join(ask(w.node, "undelete", ann)["notes"]), "undelete does not say what it left out")
    equal(w.inbox(ann), ["deleted"])
    w.ctl("undelete", ann, "--message", "<drop@submit>")
    equal(w.inbox(ann), ["deleted", "drop"])
    w.ctl("undelete", ann, "--discarded")
    equal((w.inbox(ann), w.retained(ann)), (sorted(["deleted", *discarded]), {}))
    w.ctl("sieve", "delete", DOMAIN, "policy", "--force", "--yes")


def blocks(w):
    bob, picky = w.user("bob"), w.user("picky", RULES)
    w.ctl("sender", "block", SENDER, "--for", bob)
    w.ctl("alias", "add", f"team@{DOMAIN}", bob, w.other)
    equal([w.send("alone", bob), w.send("named", bob, w.other), w.send("member", f"team@{DOMAIN}", service="lmtp"),
           w.send("own reply", bob, w.other, service="lmtp")], [550, 250, 250, 550])
    equal((w.inbox(bob), w.retained(bob)), ([], {"named": "blocked", "member": "blocked"}))
    check({"named", "member", "own reply"} <= set(w.inbox(w.other)), "a block keeps mail from another user")
    equal(w.send("refuse", bob, picky), 550)


def flood(w):
    cy = w.user("cy", RULES, "--quota", "40K")
    for round_ in "first", "second":
        w.send(round_, cy)
        w.expunge(cy)
        for i in range(12):
            w.send(f"drop {round_} {i}", cy, size=8000)
    wait_for(lambda: len(w.retained(cy)) < 7, 30, "discarded mail is retained without a limit")
    equal([subject for subject, reason in w.retained(cy).items() if reason == "deleted"], ["second", "first"])


def hold(w):
    held, free = w.user("held"), w.user("free")
    w.ctl("user", "hold", held)
    w.ctl("user", "retention", held, "0", "--yes")
    for user in held, free:
        w.ctl("user", "forward", user, w.other)
    w.send("forwarded", held, free)
    w.ctl("user", "forward", held, "--off")
    w.ctl("sieve", "put", held, "main", "-", "--activate",
          text=f'if header :is "subject" "redirected" {{ redirect "{free}"; }} else {{ discard; }}')
    w.send("redirected", held)
    w.send("dropped", held)
    equal(w.retained(held), {"forwarded": "forwarded", "redirected": "forwarded", "dropped": "filter"})
    equal((w.seen_by(held), w.retained(free)), (["dropped"], {}))
    w.ctl("user", "leave", held, "--forward", w.other, "--yes")
    w.send("left", held)
    check("left" in w.retained(held) or "left" in w.ctl("mail", "search", "--user", held).stdout, "a leaver's mail escapes the hold")


def purged(w):
    di = w.user("di", RULES)
    for name in "phish deleted", "letter":
        w.send(name, di)
    w.expunge(di)
    for name in "phish", "phish drop":
        w.send(name, di)
    w.ctl("backup", "run", w.backups, "--plain")
    undo = ask(w.node, "mail", "purge", "--user", di, "--subject", "phish", "--yes")["undo"]
    equal(w.retained(di), {"letter": "deleted", "phish": "purged", "phish deleted": "purged", "phish drop": "purged"})
    equal(w.seen_by(di), ["letter"])
    for options in (), ("--discarded",):
        w.ctl("undelete", di, *options)
    r = w.ctl("undelete", di, "--message", "<phish@submit>", ok=False)
    check(r.returncode == 1 and "was purged" in r.stderr, f"undelete of a purged message: {r}")
    said = w.ctl("backup", "restore", w.backups, "--user", di).stdout
    equal(w.inbox(di), ["letter"])
    check("Purged messages that were left out: 1" in said, said)
    w.ctl(*shlex.split(undo)[1:])
    equal((w.inbox(di), w.retained(di)), (["letter", "phish"], {"phish deleted": "deleted", "phish drop": "filter"}))


def journal(w):
    archive, second = w.user("archive"), w.user("second")
    w.ctl("settings", "set", "journal.to", archive)
    w.send("one", w.other)
    w.ctl("user", "quota", archive, "1", "--yes")
    equal([w.send("full", w.other), w.send("full and large", w.other, size=3 << 20)], [250, 250])
    wait_for(lambda: len(w.problems()) == 2, 30, lambda: f"the operator is not told of waiting reports: {w.problems()}")
    w.ctl("user", "quota", archive, "0")
    wait_for(lambda: not queue(w.node) and not w.problems(), 30, lambda: f"reports stay queued: {queue(w.node)}")
    equal(w.inbox(archive), ["full", "full and large", "one"])

    # A report for a full member of an alias waits for that member, and outlives its removal.
    w.ctl("alias", "add", f"archives@{DOMAIN}", archive, w.user("third"))
    w.ctl("settings", "set", "journal.to", f"archives@{DOMAIN}")
    w.ctl("user", "quota", archive, "1", "--yes")
    w.send("member", w.other)
    wait_for(w.problems, 30, "the operator is not told of a report for a full member")
    w.ctl("settings", "set", "journal.to", "none", "--yes")
    w.ctl("user", "remove", archive, "--yes")
    equal(w.send("missing", w.other), 250)
    w.ctl("settings", "set", "journal.to", second)

    def arrived():
        w.ctl("queue", "flush")
        return not queue(w.node)
    wait_for(arrived, 30, lambda: f"reports do not reach the new archive: {queue(w.node)}")
    equal(w.inbox(second), ["member", "missing"])


def run(t):
    cluster = previous_cluster(t, nodes=1)
    upgrade(cluster)
    w = World(cluster.nodes[0], t.folder("backups"))
    before_finalize(w)
    finalize(cluster)
    for part in filters, blocks, flood, hold, purged, journal:
        part(w)
        t.say(f"{part.__name__}: ok")
    cluster.verify()
