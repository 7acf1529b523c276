"""Mail for a paired cluster's domain: its owner judges inbound mail during the session, and queued mail goes over the link."""
import json
import time

from support.checks import same
from support.cluster import check, wait_for
from support.jmap import Jmap
from support.mail import Smtp, dot_stuff
from support.meetings import Person, answered, becomes, meeting, params
from support.pair_mail import ANN, BOB, SAM, begin, data, reply_lost, traced, worlds
from support.pairing import wait_linked, wait_route
from support.smtp import say, send
from support.submit import Submit, message


def drain(w):
    wait_for(lambda: w.ctl("queue", "flush") and not w.queue(), 60, lambda: f"still queued: {w.queue()}", every=0.3)


def inbound(a, b, _):
    s = begin(a, source="127.0.0.9")
    for to, reply in (("nobody@b.example", "550 5.1.1"), ("x@far.example", "550 5.7.1"), ("x%far.example@b.example", "550"),
                      (BOB, "250"), (ANN, "452 4.5.3")):
        say(s, f"RCPT TO:<{to}>", reply)
    data(s, "first", "250")
    b.report(BOB, "first", b"spf=pass", b"from client.example", b"[127.0.0.9]")
    traced(a, "first", "cluster b")
    say(s, f"MAIL FROM:<{SAM}>\r\nRCPT TO:<{ANN}>\r\nRCPT TO:<{BOB}>", "250", "250", "452 4.5.3")
    data(s, "first", "250")
    a.report(ANN, "first")
    say(s, "XLINK submitted", "500")

    large = message("large", SAM, BOB, 3 << 20) + b".\r\n..end\r\n"
    user = b.domain("new.example")
    wait_route(a.cluster, "new.example", "b")
    s.send(SAM, [user], large)
    b.report(user, "large", large)
    text = message("chunks", SAM, BOB, 300000)
    s = begin(a, BOB, "postmaster@b.example", service="lmtp")
    say(s, b"BDAT 9\r\n%bBDAT %d\r\n%bBDAT 0 LAST\r\nNOOP\r\n" % (text[:9], len(text) - 9, text[9:]),
        "250 2.0.0", "250 2.0.0", "250 2.1.5 <boss", "250 2.1.5 <postmaster", "250 2.0.0")
    b.report(BOB, "chunks", text)


def judged_by_the_owner(a, b, _):
    b.dns.records.update({"8.0.0.127.bl.example": [("A", "127.0.0.2")], "strict.example": [("TXT", "v=spf1 ip4:127.0.0.9 -all")],
                          "_dmarc.strict.example": [("TXT", "v=DMARC1; p=reject")]})
    b.set("check.lists", "bl.example:refuse")
    b.ctl("sender", "block", "127.0.0.7", "--for", BOB)
    data(begin(a, BOB, source="127.0.0.8"), "listed", "550 5.7.1")
    say(begin(a, source="127.0.0.7"), f"RCPT TO:<{BOB}>", "550 5.7.1")
    for source, reply in ("127.0.0.1", "550 5.7.1"), ("127.0.0.9", "250"):
        data(begin(a, BOB, sender="pat@strict.example", source=source), "dmarc", reply, author="pat@strict.example")
    b.report(BOB, "dmarc", b"dmarc=pass")
    b.set("relay.networks", "127.0.0.8/32")  # which holds only for its own listeners
    data(begin(a, BOB, sender=BOB, source="127.0.0.8"), "relay", "550 5.7.1", author=BOB)


def queued(a, b, _):
    a.set("queue.routes", f"* host=[127.0.0.1]:{a.remote.port} tls=none")
    a.ctl("alias", "add", "both@a.example", ANN, BOB)
    a.ctl("alias", "add", "list@a.example", "members@b.example")
    b.ctl("alias", "add", "members@b.example", BOB, "--senders", ANN)
    a.ctl("alias", "add", "ping@a.example", "pong@b.example")
    b.ctl("alias", "add", "pong@b.example", "ping@a.example")
    for name, to in ("submitted", f"{ANN} {BOB}"), ("unknown", "nobody@b.example"), ("member", "members@b.example"):
        a.send(name, ANN, to, user=ANN)
    a.ctl("user", "forward", a.user("cy@a.example"), BOB)
    a.send("redirect", SAM, "cy@a.example")
    a.send("alias", SAM, "both@a.example")
    a.ctl("domain", "spoofing", "a.example", "off")
    a.send("forged", ANN, "list@a.example")
    a.ctl("domain", "spoofing", "a.example", "default")
    a.send("loop", "x@plain.example", "ping@a.example")
    a.set("journal.of", "cy@a.example")
    a.set("journal.to", "boss@new.example")
    a.send("journal", SAM, "cy@a.example")
    a.settle()
    b.settle()
    check(b.inbox("boss@new.example", "journal"), "the journal lacks its report")
    for name in "submitted", "member", "alias", "redirect":
        b.report(BOB, name)
    check(not b.inbox(BOB, "forged"), "a forward lends its sender a list's trust")
    a.report(ANN, "unknown", b"5.1.1")
    b.report(BOB, "loop", b"5.4.6")
    traced(a, "submitted", "cluster b")


def spoofing(a, b, _):
    """The owner's rule holds for mail that the other cluster checks and forwards."""
    def forge(name, reply, to="both@a.example", author=BOB, **options):
        data(begin(a, to, **options), name, reply, author=author)

    b.ctl("domain", "spoofing", "cluster", "off")
    forge("rule-off", "250")
    b.ctl("domain", "spoofing", "cluster", "default")
    forge("rule-junk", "250")
    b.ctl("domain", "spoofing", "b.example", "reject", "--except", "127.0.0.6")
    for author in BOB, "x@Sub.B.example", f"x@new.example, {BOB}":
        forge("rule-reject", "550 5.7.1 Mail from b.example", author=author)
    forge("excepted", "250", source="127.0.0.6")
    a.dns.records["news.b.example"] = [("TXT", "v=spf1 ip4:127.0.0.5 -all")]
    forge("genuine", "250", sender="x@news.b.example", source="127.0.0.5")

    dee = a.user("dee@a.example")
    a.ctl("user", "forward", dee, BOB)
    a.ctl("sender", "trust", "127.0.0.4", "--for", "a.example")
    forge("lent-alias", "250", source="127.0.0.4")
    forge("lent-forward", "250", to=dee, source="127.0.0.4")
    a.ctl("user", "forward", dee, "--off")
    a.ctl("sieve", "put", dee, "edit", "-", "--activate",
          text=f'require "editheader"; deleteheader "From"; addheader "From" "{BOB}"; redirect "{BOB}";')
    a.send("edited", SAM, dee)

    wait_for(lambda: [row.get("quarantined") for row in a.queue()] == [True, True], 30, lambda: f"the queue has {a.queue()}")
    for row in a.queue():
        a.ctl("queue", "cancel", str(row["id"]), "--yes")
    for name in "rule-off", "excepted", "genuine":
        b.report(BOB, name)
    for name in "rule-junk", "lent-alias", "lent-forward", "edited":
        check(not b.inbox(BOB, name), f"{name}: the forgery is in INBOX")
    for user, name in (ANN, "lent-alias"), (dee, "lent-forward"), (dee, "edited"):
        a.report(user, name)


def submit(w, name, user, to, author=None, head=""):
    send(Submit(w.node, user), user, [to], message(name, author or user, to, head=head))


def placed(w, user):
    """{subject: (folder, sender verdict)}"""
    jmap = Jmap(w.node, user)
    roles = {box["id"]: box["role"] for box in jmap.call("Mailbox/get")["list"]}
    found = jmap.call("Email/get", ids=jmap.call("Email/query")["ids"], properties=["subject", "mailboxIds", "senderVerdict"])["list"]
    return {e["subject"]: (roles[next(iter(e["mailboxIds"]))], (e["senderVerdict"] or {}).get("result")) for e in found}


def authors(a, b, _):
    """The owner learns who wrote a message, and applies its own policy if that is not the submitter."""
    for w in a, b:
        w.dns.records.update({"_dmarc.firm.example": [("TXT", "v=DMARC1; p=reject")], "_dmarc.spf.example": [("TXT", "v=DMARC1; p=none")]})
        w.dns.records["_dmarc.strict.example"] = w.dns.records["_dmarc.firm.example"]
    boss, eva = b.domain("firm.example"), b.user("eva@firm.example")
    wait_route(a.cluster, "firm.example", "b")
    resent = f"Resent-From: <{ANN}>\r\n"
    a.ctl("alias", "add", "eva@a.example", eva)
    a.ctl("user", "forward", a.user("fay@a.example"), eva)
    b.ctl("sender", "allow", "a.example", "--for", eva)
    submit(a, "own", ANN, eva)
    submit(a, "own-resent", ANN, eva, head=resent)
    submit(a, "own-redirected", ANN, "fay@a.example")
    submit(a, "resent", ANN, eva, boss, resent)
    submit(a, "on-behalf", ANN, eva, boss, f"Sender: <{ANN}>\r\n")
    submit(a, "outsider", ANN, eva, "x@strict.example", resent)
    submit(a, "no-policy", ANN, eva, "x@plain.example", resent)
    app = a.domain("apps.example")
    b.dns.records["_dmarc.apps.example"] = [("TXT", "v=DMARC1; p=reject")]
    wait_route(b.cluster, "apps.example", "a")
    a.set("relay.networks", "127.0.0.3/32")
    Smtp(a.node, source="127.0.0.3").send(app, [eva], message("relay-resent", app, eva, head=f"Resent-From: <{app}>\r\n"))
    a.set("check.mail", "no")
    submit(a, "unchecked", ANN, "eva@a.example", "x@strict.example", resent)
    a.set("check.mail", "yes")
    a.set("queue.sender", "any")
    submit(a, "any-sender", ANN, eva, boss)
    submit(a, "any-without-policy", ANN, eva, BOB)
    a.set("queue.sender", "")
    a.settle()
    b.set("check.dmarc", "mark")
    submit(a, "marked", ANN, eva, "x@strict.example", resent)
    a.settle()
    b.set("check.dmarc", "")
    same(placed(b, eva), {**dict.fromkeys(("own", "own-resent", "own-redirected", "resent", "on-behalf"), ("inbox", "local")),
                          **dict.fromkeys(("outsider", "unchecked", "any-sender"), ("junk", "fail")),
                          "any-without-policy": ("junk", "unverified"),
                          "no-policy": ("inbox", "unverified"), "marked": ("inbox", "fail"), "relay-resent": ("inbox", None)},
         "folders and verdicts")
    b.report(eva, "resent", f'via {ANN}" <{ANN}>'.encode())
    b.report(eva, "no-policy", f"Sender: <{ANN}>".encode())
    say(Smtp(b.node), f"MAIL FROM:<{ANN}> XORIGIN=01010000000000000000", "555")

    b.ctl("alias", "add", "all@b.example", eva)
    a.ctl("sieve", "put", "fay@a.example", "edit", "-", "--activate",
          text=f'require "editheader"; deleteheader "From"; addheader "From" "{boss}"; redirect "all@b.example";')
    a.ctl("user", "forward", "fay@a.example", "--off")
    submit(a, "edited-for-alias", ANN, "fay@a.example")
    a.settle()
    check("edited-for-alias" not in placed(b, eva), "an edited From has passed through the owner's alias")


def lists(a, b, _):
    """A paired cluster's user counts by the login, as a local one does."""
    desk, bob = "desk@a.example", b.user("bob@b.example")
    a.ctl("alias", "add", desk, ANN)
    a.ctl("alias", "add", "outer@a.example", "board@b.example")
    b.ctl("alias", "add", "board@b.example", bob, "--senders", ANN, "--senders", "sam@dkim.example", "--senders", "app@a.example")
    b.ctl("alias", "add", "desks@b.example", bob, "--senders", desk)
    submit(a, "from-alias", ANN, "board@b.example", desk)
    submit(a, "as-alias", ANN, "desks@b.example", desk)
    submit(a, "other-user", "cy@a.example", "board@b.example")
    a.send("signed", "sam@dkim.example", "outer@a.example", signer="dkim.example")
    for name, sender in ("application", "app@a.example"), ("application-as-user", ANN):
        data(begin(a, "board@b.example", sender=sender, source="127.0.0.3"), name, "250", author=sender)
    b.dns.records["a.example"] = [("TXT", "v=spf1 ip4:127.0.0.2 -all")]
    data(begin(b, "board@b.example", sender=ANN, source="127.0.0.2"), "no-login", "550 5.7.1", author=ANN)
    a.settle()
    same(sorted(placed(b, bob)), ["application", "as-alias", "from-alias", "signed"], "what the lists admit")


def meetings(a, b, _):
    ann, bob = Person(a.node, ANN), Person(b.node, BOB)
    for sequence in 1, 2:
        ann.store(meeting("review", ANN, [BOB], f"SEQUENCE:{sequence}", start=f"2030010{sequence}T090000Z")).ok()
        becomes(lambda: f"2030010{sequence}T090000Z" in bob.copy("review"), True, "the attendee's copy")
    bob.store(answered(bob.copy("review"), BOB, "ACCEPTED")).ok()
    becomes(lambda: params(ann.copy("review"), BOB), ["ACCEPTED"], "the reply")

    def cancel(s, sender, head):
        text = meeting("review", ANN, [BOB], "SEQUENCE:9").replace("VERSION:2.0", "VERSION:2.0\r\nMETHOD:CANCEL")
        s.send(sender, [BOB], f"From: <{ANN}>\r\n{head}Content-Type: text/calendar\r\n\r\n{text}".encode())
    cancel(Smtp(b.node, source="127.0.0.2"), ANN, "")  # passes SPF
    cancel(Submit(a.node, "cy@a.example"), "cy@a.example", "Sender: <cy@a.example>\r\n")
    a.settle()
    ann.store(meeting("review", ANN, [BOB], "SEQUENCE:3", start="20300103T090000Z")).ok()
    becomes(lambda: bob.inbox("review"), ["REQUEST"] * 3, "what was applied")


def local_forwards(a, b, _):
    gus = a.user("gus@a.example")
    a.set("sieve.redirect", "local")
    a.ctl("sieve", "put", gus, "main", "-", "--activate", text=f'redirect "{BOB}";')
    a.send("local-only", SAM, gus)
    a.settle()
    b.report(BOB, "local-only")
    check(BOB not in a.ctl("sieve", "forwards", "--outside").stdout, "a paired domain is listed as outside")
    a.set("sieve.redirect", "")


def ties(a, _b, _):
    """The move check reports a loss only for the lists that cannot work between clusters."""
    other = a.domain("leaves.example")
    sales, closed = "sales@leaves.example", "closed@leaves.example"
    a.ctl("alias", "add", closed, other, "--senders", "domain")
    for name, *words in (("by-user", ANN, "--senders", other), ("by-alias", ANN, "--senders", sales), ("as", ANN, "--send-as", other),
                         ("of-user", other, "--senders", "members"), ("of-alias", sales, "--senders", "members"),
                         ("to-open", sales), ("to-closed", closed)):
        a.ctl("alias", "add", f"{name}@a.example", *words)
    findings = json.loads(a.ctl("domain", "move", "check", "leaves.example", "--to", "b", "--json", ok=False).stdout)["findings"]
    same({f["subject"].split("@")[0]: f["severity"] for f in findings if f["subject"].endswith("@a.example")},
         {**dict.fromkeys(("by-user", "of-user", "to-open"), "note"), **dict.fromkeys(("by-alias", "as", "of-alias", "to-closed"), "loss")},
         "the findings")


def retries(a, b, link):
    s = begin(a, BOB)
    with reply_lost(link, lambda: b.inbox(BOB, "retried")):
        data(s, "retried", "451")
    with reply_lost(link, lambda: b.inbox(BOB, "requeued")):
        a.send("requeued", ANN, BOB, user=ANN)
        drain(a)
    wait_linked(a.cluster, "b")
    data(begin(a, BOB), "retried", "250")
    b.report(BOB, "retried")
    b.report(BOB, "requeued", b"d=a.example")


def outage(a, b, link):
    before_data, in_data = begin(a, BOB), begin(a, BOB)
    say(in_data, "DATA", "354")
    link.cut()
    say(before_data, "DATA", "451 4.4.1")
    say(in_data, dot_stuff(message("cut", SAM, BOB, 300000)), "451 4.4.1")
    say(in_data, f"MAIL FROM:<{SAM}>\r\nRCPT TO:<{BOB}>\r\nRCPT TO:<{ANN}>", "250", "451 4.4.1", "250")
    data(in_data, "local", "250")
    data(begin(a, ANN), "rule-unknown", "451 4.7.1", author=BOB)
    a.send("waits", ANN, BOB, user=ANN)
    a.settle(1)
    link.heal()
    drain(a)
    b.report(BOB, "waits")
    check(not b.inbox(BOB, "cut"), "a deferred message was stored")
    wait_linked(a.cluster, "b")
    before_data.send(SAM, [BOB], message("again", SAM, BOB))


def next_owner(a, b, link):
    """Mail that was meant for a removed user does not reach the next owner of the address."""
    user, alias = b.user("leaver@b.example"), "team@a.example"
    a.ctl("alias", "add", alias, user, BOB)
    link.cut()
    a.send("before", ANN, user, user=ANN)
    a.settle(1)
    b.ctl("user", "remove", user, "--yes")
    b.user(user)
    check(user in b.ctl("pair", "list").stdout, "pair list does not name the address")
    a.send("stale", ANN, alias, user=ANN)
    a.send("direct", ANN, user, user=ANN)
    a.settle(3)
    a.ctl("queue", "hold", "--domain", "b.example")
    a.send("late", ANN, alias, user=ANN)
    link.heal()
    wait_for(lambda: user not in b.ctl("pair", "list").stdout, 60, "the removal does not arrive")
    link.silence()  # the time that a new connection takes must not make a message younger
    link.cut()
    link.is_cut = False
    a.ctl("queue", "release", "--domain", "b.example")
    a.ctl("queue", "flush")
    time.sleep(1)
    link.heal()
    drain(a)
    same([len(b.inbox(user, name)) for name in ("before", "stale", "late", "direct")], [0, 0, 0, 1], "the next owner's mail")
    a.report(ANN, "before", b"5.7.17")
    b.report(BOB, "stale")
    a.ctl("alias", "add", alias, user)
    a.send("wanted", ANN, alias, user=ANN)
    drain(a)
    b.report(user, "wanted")

    link.silence()  # nor must the time for which MAIL is in transit on an open connection
    a.send("in transit", ANN, user, user=ANN)
    time.sleep(1)
    b.ctl("user", "remove", user, "--yes")
    b.user(user)
    link.heal()
    drain(a)
    same(b.inbox(user, "in transit"), [], "the next owner's mail")
    a.report(ANN, "in transit", b"5.7.17")
    wait_for(lambda: user not in b.ctl("pair", "list").stdout, 60, "the removal does not arrive")
    a.ctl("alias", "add", alias, user)

    b.ctl("user", "remove", user, "--yes")
    wait_for(lambda: user not in a.ctl("alias", "show", alias).stdout, 30, "the alias keeps the removed user")
    last = json.loads(b.ctl("user", "removed", "list", "--json").stdout)["users"][-1]
    b.ctl("user", "reinstate", user, "--id", str(last["id"]))
    wait_for(lambda: user in a.ctl("alias", "show", alias).stdout, 30, "the reinstated user does not return to the alias")


def renamed_domain(a, b, _):
    a.ctl("alias", "add", "theirs@a.example", "boss@new.example")
    b.ctl("domain", "rename", "new.example", "newer.example", "--no-alias", "--yes")
    wait_for(lambda: "boss@newer.example" in a.ctl("alias", "show", "theirs@a.example").stdout, 30, "the alias keeps the old name")
    a.send("renamed", ANN, "theirs@a.example", user=ANN)
    drain(a)
    b.report("boss@newer.example", "renamed")


def removed_names(a, b, _):
    """The other cluster's scripts and aliases follow too."""
    user, filterer, alias = b.user("short@b.example"), a.user("filterer@a.example"), "mixed@a.example"
    b.ctl("domain", "alias", "add", "second.example", "b.example")
    b.ctl("domain", "add", "third.example", "--catch-all", BOB)
    wait_route(a.cluster, "third.example", "b")
    second = BOB.replace("b.example", "second.example")
    a.ctl("alias", "add", alias, second, "any@third.example")
    a.ctl("sieve", "put", filterer, "main", "-", "--activate",
          text="".join(f'redirect "{to}";' for to in (user, second, "any@third.example")))
    b.ctl("user", "remove", user, "--yes")
    b.ctl("domain", "alias", "remove", "second.example", "--yes")
    b.ctl("domain", "remove", "third.example", "--yes")
    b.user(user)
    wait_for(lambda: "third.example" not in a.ctl("alias", "show", alias).stdout, 30, "the alias keeps the removed domain")
    wait_for(lambda: BOB in a.ctl("alias", "show", alias).stdout, 30, "the alias keeps the removed domain alias")
    a.send("followed", ANN, filterer, user=ANN)
    drain(a)
    same([len(w.inbox(who, "followed")) for w, who in ((a, filterer), (b, BOB), (b, user))], [1, 1, 0], "the copies")


def revoked(_, b, link):
    link.cut()
    b.ctl("alias", "remove", "pong@b.example", "--yes")
    check("pong@b.example" in b.ctl("pair", "revoke", "a", "--yes").stdout, "a revocation does not name what the peer still refers to")


def run(t):
    a, b, link = worlds(t)
    for part in (inbound, judged_by_the_owner, queued, spoofing, authors, lists, meetings, local_forwards, ties, retries, outage,
                 next_owner, renamed_domain, removed_names, revoked):
        part(a, b, link)
        t.say(f"{part.__name__}: ok")
    for w in a, b:
        check(not w.remote.arrivals, f"mail has left the clusters: {[x.recipients for x in w.remote.arrivals]}")
        w.cluster.verify()
