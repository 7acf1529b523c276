"""A cluster with local domains, their DNS and a remote mail host, for scenarios of the queue."""
import json

from support.cluster import PASSWORD, check, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap, Smtp
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit, message

LARGE = 300_000  # too large to be attached to a report


class World:
    """Local domains have a postmaster `boss`. The remote host refuses gone@, defers later@ and accepts all others."""

    def __init__(self, t, nodes=3, settings=(), **how):
        self.keys = dkim_keys()[:1]
        records = {"spf.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]}
        for domain in ("dkim.example", "other.example"):
            records[f"rsa._domainkey.{domain}"] = [self.keys[0].record]
        self.dns = dns = Dns(records)
        self.replies = {"gone": "550 5.1.1 no such user", "later": "450 4.2.0 later"}
        self.remote = Sink("far.example", keep=True, behaviour=Behaviour(rcpt=lambda a: self.replies.get(a.split("@")[0])))
        t.cleanups += [dns.end, self.remote.end]
        self.cluster = t.cluster(nodes=nodes, settings=[f"queue.resolvers={dns.address}", *settings], **how)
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
        send(Submit(self.node, user) if user else Smtp(self.node), sender, to.split(),
             dkim_sign(text, signer, self.keys) if signer else text)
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
