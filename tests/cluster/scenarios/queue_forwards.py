"""Junk and looping mail that aliases must not forward is quarantined, and costs no other recipient the message."""
from support.cluster import check, wait_for
from support.mail import Smtp
from support.quarantine import count, junk, quarantined
from support.queue_world import World
from support.smtp import transmit
from support.submit import Submit, message

ANN, BOB = "ann@a.example", "bob@b.example"


def recipients(w, name):
    return sorted(r for a in w.sent(name) for r in a.recipients)


def junk_is_quarantined(w):
    check(junk(w, "both", f"{ANN} left@a.example") is None, "a forward costs a user the message")
    check(junk(w, "list", "team@a.example") is None, "a list refuses junk")
    refusal = junk(w, "alone", "left@a.example")
    check("550 5.7.1" in (refusal or ""), f"junk that nobody would get: {refusal}")
    quarantined(w, "left@far.example", "pat@far.example")
    check((count(w, ANN, "both", "Junk"), count(w, ANN, "list", "Junk")) == (1, 1), "the user lacks the junk")
    wait_for(lambda: "quarantined=1" in w.ctl("trace", "<both@submit>", ok=False).stdout, 30, "the trace does not show it")
    for words in ["release", "--all"], ["release", "--sender", "list@spf.example"], ["flush"], ["retry", "--all"]:
        w.ctl("queue", *words)
        quarantined(w, "left@far.example", "pat@far.example")
    w.ctl("queue", "release", str(w.queue()[0]["id"]))
    quarantined(w, "pat@far.example")
    w.ctl("queue", "release", "--quarantined")
    quarantined(w)
    sent = recipients(w, "both"), recipients(w, "list")
    check(sent == (["left@far.example"], ["pat@far.example"]), f"released to {sent}")


def allowed_for_some(w):
    w.dns.records["9.0.0.127.bl.example"] = [("A", "127.0.0.2")]
    w.set("check.lists", "bl.example:junk")
    w.ctl("sender", "allow", "127.0.0.9", "--for", "b.example")
    refusal = transmit(Smtp(w.node, source="127.0.0.9"), "sam@spf.example", "left@a.example left@b.example",
                       message("some", "sam@spf.example", "them"))
    check(refusal is None, refusal)
    quarantined(w, "left@far.example")
    check(recipients(w, "some") == ["b@far.example"], f"forwarded to {recipients(w, 'some')}")
    w.ctl("queue", "cancel", "--quarantined", "--yes")
    quarantined(w)


def loops(w):
    def returned(name, to, service="smtp"):
        return transmit(Smtp(w.node, service), "sam@spf.example", to, w.sent(name)[-1].data)

    w.ctl("domain", "add", "all.example", "--catch-all", "left@a.example")
    for name, alias, user in (("alias", "left@a.example", None), ("team", "team@a.example", None),
                              ("catch-all", "any@all.example", None), ("submitted", "team@a.example", BOB)):
        w.send(name, user or "sam@spf.example", alias, user=user)
        w.settle()
        check(alias.encode() not in w.sent(name)[0].data.split(b"Received:")[0], "the loop field names the alias")
        for service in "smtp", "lmtp":
            refusal = returned(name, alias.upper(), service)
            check("554 5.4.6" in (refusal or ""), f"{name} loops over {service}: {refusal}")
    check(count(w, ANN, "team") == 1, f"the local member has {count(w, ANN, 'team')} copies")

    check(returned("alias", "left@b.example") is None, "another alias refuses the message")
    w.settle()
    refusal = returned("alias", "left@a.example left@b.example")
    check("554 5.4.6" in (refusal or ""), f"a loop through two aliases: {refusal}")
    check(returned("alias", f"left@a.example {BOB}") is None and count(w, BOB, "alias") == 1, "a loop costs a user the message")
    quarantined(w, "left@far.example")
    w.ctl("queue", "cancel", "--all", "--yes")
    check(transmit(Submit(w.node, ANN), ANN, "team@a.example", w.sent("submitted")[0].data.replace(BOB.encode(), ANN.encode())) is None,
          "a user cannot send the message again")
    w.settle()

    w.ctl("user", "forward", BOB, "bob@far.example")
    w.send("redirect", "sam@spf.example", BOB)
    w.settle()
    check(returned("redirect", BOB) is None, "a user's forward refuses its own mail")
    w.settle()
    state = len(w.sent("redirect")), count(w, BOB, "redirect")
    check(state == (1, 1), f"forwarded and kept: {state}")


def long_sender(w):
    for name, w.remote.behaviour.local_max, expected in ("lenient", None, "SRS0="), ("strict", 64, "postmaster@a.example"):
        w.send(name, "b" * 50 + "@spf.example", "left@a.example")
        w.settle()
        check([a.sender[:len(expected)] for a in w.sent(name)] == [expected], f"{name}: from {[a.sender for a in w.sent(name)]}")


def greylisting(w):
    """The node that was deferred retries, unless it is drained."""
    def retry(left):
        w.ctl("queue", "flush")
        wait_for(lambda: len(w.queue()) == left and all(r["state"] == "waiting" and r["attempts"] == 2 for r in w.queue()), 60, "no retry")
    w.replies.update(grey="451 4.7.1 try again later", dark="450 4.2.0 greylisted")
    for i, node in enumerate(w.cluster.nodes * 3):
        transmit(Submit(node, ANN), ANN, "grey@far.example" if i < 8 else "dark@far.example", message(f"grey{i}", ANN, "them"))
    w.settle(9)
    del w.replies["grey"]
    retry(1)
    names = [w.sent(f"grey{i}")[0].helo for i in range(8)]
    check(names[:5] == names[3:] and len(set(names)) == 3, f"retried by {names}")
    del w.replies["dark"]
    w.cluster.nodes[2].ctl("node", "drain")
    retry(0)
    w.cluster.nodes[2].ctl("node", "undrain")


def expiry(w):
    w.set("queue.lifetime", "1s")
    w.send("reload", ANN, "x@far.example", user=ANN)  # nodes reload the setting with their next delivery
    w.settle()
    junk(w, "known", "team@a.example")
    junk(w, "unknown", "team@a.example", "list@plain.example")
    quarantined(w)
    bounces = [(a.recipients, b"quarantine" in a.data, b"far.example" in a.data) for a in w.sent("known")]
    check(bounces == [(["list@spf.example"], True, False)], f"bounces: {bounces}")
    check(not w.sent("unknown"), "junk is forwarded or bounced to a forged sender")
    w.report("boss@a.example", "unknown", b"quarantine", b"as postmaster")


def run(t):
    w = World(t)
    w.dns.records.update({"strict.example": [("TXT", "v=spf1 -all")], "_dmarc.strict.example": [("TXT", "v=DMARC1; p=quarantine")]})
    w.domain("a.example")
    w.domain("b.example")
    w.user(ANN)
    w.user(BOB)
    w.ctl("alias", "add", "left@a.example", "left@far.example")
    w.ctl("alias", "add", "left@b.example", "b@far.example")
    w.ctl("alias", "add", "team@a.example", ANN, "pat@far.example")
    for part in junk_is_quarantined, allowed_for_some, loops, long_sender, greylisting, expiry:
        part(w)
        t.say(f"{part.__name__}: ok")
    w.cluster.wait_well()
    w.cluster.verify()
