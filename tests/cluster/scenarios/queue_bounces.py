"""Mail that cannot be delivered ends in a bounce or at a postmaster, or stays queued: forwards, double bounces, reused addresses."""
from support.cluster import check, wait_for
from support.mail import Smtp
from support.queue_world import LARGE, World
from support.smtp import send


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
    send(Smtp(w.node), "", ["sales@c.example"], next(a.data for a in found if b"multipart/report" in a.data))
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
    """It has no postmaster, and no user of another domain may get its mail."""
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
    w.user(lee)
    w.fail_deferred()
    wait_for(lambda: [row for row in w.queue() if row["state"] == "held"], 30, "a locked user's mail is not held")
    w.ctl("queue", "cancel", "--sender", locked, "--yes")
    w.unreported(1)
    w.settle(left=1)
    w.report(full, "alias-moved")
    check(not w.inbox(boss, "alias-moved"), "the new owner of an alias gets the previous owner's bounce")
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
