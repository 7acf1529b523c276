"""Mail that cannot be delivered ends in a bounce or at a postmaster, or stays queued: forwards, double bounces, reused addresses."""
import json

from support.cluster import PASSWORD, check, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap, Smtp
from support.sink import Behaviour, Sink
from support.submit import Submit, message

LARGE = 300_000  # too large to be attached to a report


class World:
    """Local domains have a postmaster `boss`. The remote host refuses gone@, defers later@ and accepts all others."""

    def __init__(self, t, nodes=3, settings=()):
        self.keys = dkim_keys()[:1]
        records = {"spf.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]}
        for domain in ("dkim.example", "other.example"):
            records[f"rsa._domainkey.{domain}"] = [self.keys[0].record]
        self.dns = dns = Dns(records)
        self.replies = {"gone": "550 5.1.1 no such user", "later": "450 4.2.0 later"}
        self.remote = Sink("far.example", keep=True, behaviour=Behaviour(rcpt=lambda a: self.replies.get(a.split("@")[0])))
        t.cleanups += [dns.end, self.remote.end]
        self.cluster = t.cluster(nodes=nodes, settings=[f"queue.resolvers={dns.address}", *settings])
        self.node = self.cluster.nodes[0]
        self.ctl = self.node.ctl
        self.set("check.trusted", "none")
        self.set("queue.schedule", "1h")
        self.set("queue.hosts", "\n".join(f"{d}.example 127.0.0.1:{self.remote.port}" for d in ("far", "spf", "dkim", "plain")))

    def set(self, name, value):
        self.ctl("settings", "set", name, value)

    def user(self, address):
        self.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")
        return address

    def domain(self, name, postmaster=None):
        """Adds a domain whose alias sales@ fails, and returns its user boss@."""
        self.ctl("domain", "add", name)
        boss = self.user(f"boss@{name}")
        self.ctl("alias", "add", f"postmaster@{name}", postmaster or boss)
        self.ctl("alias", "add", f"sales@{name}", "gone@far.example")
        return boss

    def send(self, name, sender, to, size=1000, signer=None, user=None):
        text = message(name, sender or "mailer@plain.example", "them", size)
        s = Submit(self.node, user) if user else Smtp(self.node)
        s.send(sender, to.split(), dkim_sign(text, signer, self.keys) if signer else text)
        s.quit()
        return text

    def queue(self):
        return json.loads(self.ctl("queue", "list", "--json").stdout)["queue"]

    def settle(self, left=0):
        """Waits until only so many legs remain, each waiting after an attempt."""
        def settled():
            rows = self.queue()
            return len(rows) == left and all(r["state"] == "waiting" and r["attempts"] for r in rows)
        wait_for(settled, 30, lambda: f"the queue does not settle: {self.queue()}")

    def fail_deferred(self):
        self.replies["later"] = self.replies["gone"]
        self.ctl("queue", "flush")

    def inbox(self, user, name):
        c = Imap(self.node, user)
        _, rows = c.fetch_all("INBOX")
        c.logout()
        return [body for _, body in rows if f"<{name}@submit>".encode() in body]

    def sent(self, name):
        return [a for a in self.remote.arrivals if f"<{name}@submit>".encode() in a.data]

    def report(self, user, name, *parts):
        found = self.inbox(user, name)
        check(len(found) == 1, f"{user} has {len(found)} messages about {name}")
        for part in parts:
            check(part in found[0], f"{name}: no {part[:80]} in\n{found[0].decode()}")

    def unreported(self, count):
        wait_for(lambda: self.node.metric("merlion_queue_unreported") == count, 30, lambda: f"not {count} unreported: {self.queue()}")


def forwards(w):
    w.set("queue.lifetime", "1s")  # for the last message; nodes reload it with their next delivery
    boss, second = w.domain("a.example"), w.domain("b.example")
    for name, sender, signer in (("spf", "ann@spf.example", None), ("dkim", "ann@dkim.example", "dkim.example")):
        w.send(name, sender, "sales@a.example", signer=signer)
        w.settle()
        bounces = w.sent(name)
        check([(a.sender, a.recipients) for a in bounces] == [("", [sender])], f"{name}: {len(bounces)} bounces")
        check(b"Original-Recipient: rfc822;sales@a.example" in bounces[0].data, "the bounce does not name the alias")
        check(not w.inbox(boss, name), f"{name}: the postmaster is told as well")
    for name, sender, signer in (("plain", "ann@plain.example", None), ("unrelated", "ann@plain.example", "other.example"),
                                 ("null", "", None), ("bounce-fails", "gone@spf.example", None)):
        text = w.send(name, sender, "sales@b.example", signer=signer)
        w.settle()
        w.report(second, name, text, b"5.1.1 no such user", b"as postmaster")
        check(not w.sent(name) and not w.inbox(boss, name), f"{name}: backscatter, or another domain's postmaster has it")
    text = w.send("large", "ann@plain.example", "sales@a.example", LARGE)
    w.settle()
    found = w.inbox(boss, "large")
    check(len(found) == 2 and b"delivered to you separately" in found[0] and found[1].endswith(text), "a large message is not whole")

    w.ctl("alias", "add", "slow@a.example", "later@far.example")
    text = w.send("expired", "ann@plain.example", "slow@a.example")
    w.settle()
    w.report(boss, "expired", text, b"expired after")
    w.set("queue.lifetime", "5d")


def srs_return(w):
    w.set("queue.srs", "b.example")
    w.ctl("alias", "add", "team@a.example", "team@far.example")
    w.send("rewritten", "gone@plain.example", "team@a.example")
    w.settle()
    text = w.send("returned", "", w.sent("rewritten")[0].sender)
    w.settle()
    w.report("boss@b.example", "returned", text)


def remote_postmaster(w):
    boss = w.domain("c.example", postmaster="admin@far.example")
    text = w.send("passed-on", "ann@plain.example", "sales@c.example", LARGE)
    w.settle()
    found = w.sent("passed-on")
    check(len(found) == 2 and any(a.data.endswith(text) for a in found), f"the remote postmaster has {len(found)} messages")

    # The report comes back to the failing alias, and then the postmaster's host fails too: neither may loop.
    s = Smtp(w.node)
    s.send("", ["sales@c.example"], next(a.data for a in found if b"multipart/report" in a.data))
    s.quit()
    w.unreported(1)
    w.replies["admin"] = w.replies["gone"]
    text = w.send("nowhere", "ann@plain.example", "sales@c.example")
    w.unreported(2)
    w.settle(left=2)
    check("failed mail cannot be bounced" in w.ctl("status", ok=False).stdout, "status does not show it")
    w.set("postmaster", boss)
    w.ctl("queue", "flush")
    w.settle()
    w.report(boss, "nowhere", text)
    w.set("postmaster", "")


def domain_without_users(w):
    """Its default postmaster is a user of another domain, who must not get its mail."""
    w.ctl("domain", "add", "empty.example")
    w.ctl("alias", "add", "sales@empty.example", "gone@far.example")
    text = w.send("no-users", "ann@plain.example", "sales@empty.example")
    w.unreported(1)
    w.settle(left=1)
    w.ctl("alias", "add", "postmaster@empty.example", "boss@b.example")
    w.ctl("queue", "flush")
    w.settle()
    w.unreported(0)
    w.report("boss@b.example", "no-users", text)


def submitters(w):
    boss, full = "boss@a.example", w.user("full@a.example")
    w.ctl("user", "quota", full, "1K")
    w.send("fill", boss, full, 2000, user=boss)
    w.send("over-quota", full, "gone@far.example", user=full)
    w.settle()
    w.report(full, "over-quota", b"5.1.1")

    # While three messages wait, one sender is locked, one loses an alias, and one is replaced by a new user.
    w.ctl("domain", "add", "d.example")
    lee, locked = w.user("lee@d.example"), w.user("locked@a.example")
    w.ctl("alias", "add", "role@a.example", full)
    w.send("alias-moved", "role@a.example", "later@far.example", user=full)
    w.send("locked", locked, "later@far.example", user=locked)
    text = w.send("reused", lee, "later@far.example", user=lee)
    w.settle(left=3)
    w.ctl("alias", "remove", "role@a.example", "--yes")
    w.ctl("alias", "add", "role@a.example", boss)
    w.ctl("user", "lock", locked, "--refuse-mail")
    w.ctl("user", "remove", lee, "--yes")
    w.user(lee)  # the first user of the domain, and so its default postmaster
    w.fail_deferred()
    w.unreported(1)
    w.settle(left=1)
    w.report(full, "alias-moved")
    check(not w.inbox(boss, "alias-moved"), "the new owner of an alias gets the previous owner's bounce")
    w.report(boss, "locked", b"does not accept mail")
    w.set("postmaster", boss)
    w.ctl("queue", "flush")
    w.settle()
    w.report(boss, "reused", text, b"has been removed")
    check(not w.inbox(lee, "reused"), "the new owner of an address gets the previous owner's bounce")


def run(t):
    w = World(t)
    for part in (forwards, srs_return, remote_postmaster, domain_without_users, submitters):
        part(w)
        t.say(f"{part.__name__}: ok")
    w.cluster.wait_well()
    w.cluster.verify()
