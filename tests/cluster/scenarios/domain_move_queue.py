"""A domain's queued, held, quarantined and scheduled mail moves with it, and is sent once. Mail for the domain follows it."""
from support.checks import same
from support.cluster import check, wait_for
from support.jmap_sending import User, envelope, refusal
from support.pair_mail import ANN, BOB, SAM, begin, data, reply_lost, traced, worlds
from support.pairing import wait_linked
from support.quarantine import junk
from support.sink import Behaviour, Sink
from support.smtp import say

CY, FULL = "boss@c.example", "full@a.example"


def legs(w):
    return sorted((r["recipients"][0], r["state"] == "held", r["quarantined"]) for r in w.queue())


def wait_legs(w, *expected):
    wait_for(lambda: [leg[0] for leg in legs(w)] == sorted(expected), 60, lambda: f"queued: {legs(w)} instead of {expected}", every=0.2)


def slow_hosts(t, a, b):
    """Two that delay the reply to the final dot, of which one then rejects the message, and one that delays RCPT."""
    hosts = {name: Sink(f"{name}.example", keep=True, behaviour=Behaviour()) for name in ("takes", "rejects", "early")}
    t.cleanups += [sink.end for sink in hosts.values()]
    hosts["takes"].behaviour.stalls_data = hosts["rejects"].behaviour.stalls_data = hosts["early"].behaviour.stalls = True
    hosts["rejects"].behaviour.data = "554 5.7.0 unwanted"
    for w in a, b:
        routes = {**hosts, "far": w.remote, "spf": w.remote}
        w.set("queue.hosts", "\n".join(f"{name}.example 127.0.0.1:{sink.port}" for name, sink in routes.items()))
    return hosts


def fill_queues(a, b):
    a.dns.records.update({"strict.example": [("TXT", "v=spf1 -all")], "_dmarc.strict.example": [("TXT", "v=DMARC1; p=quarantine")]})
    a.ctl("alias", "add", "team@a.example", ANN, "pat@far.example")
    a.send("forward", SAM, "team@a.example")
    a.send("held", ANN, "later@spf.example", user=ANN)
    a.settle(1)
    a.ctl("queue", "hold", "--all")
    junk(a, "junk", "team@a.example")
    a.send("deferred", ANN, "later@far.example", size=200000, user=ANN)
    a.send("stays", CY, "later@far.example", user=CY)
    a.send("ballast", SAM, a.user(FULL), size=9000)
    a.ctl("user", "quota", FULL, "1K")
    a.ctl("alias", "add", "all@a.example", ANN, FULL)
    a.send("waits", SAM, "all@a.example")
    check(not a.inbox(FULL, "waits"), "a full user gets mail")
    b.set("queue.routes", "a.example hold=yes")
    b.send("follows", BOB, ANN, user=BOB)


def mail_follows(a, b, sessions):
    for s in sessions:
        data(s, "switch", "4")
        say(s, f"MAIL FROM:<{SAM}>\r\nRCPT TO:<{ANN}>", "250", "250")
    data(sessions[0], "switch", "250")
    a.send("neighbor", CY, ANN, user=CY)
    b.set("queue.routes", "other.example hold=yes")
    for name in "switch", "neighbor", "follows":
        wait_for(lambda name=name: b.inbox(ANN, name), 60, f"{name} does not arrive", every=0.2)
        b.report(ANN, name)

    old = a.sent("forward")[0].sender
    check(old.startswith("SRS0=") and old.endswith("@a.example"), f"forwarded as {old}")
    for name, w in ("bounce-a", a), ("bounce-b", b):
        say(begin(w, sender=""), f"RCPT TO:<{old.replace('=sam@', '=eve@')}>", "550 5.1.1")
        w.send(name, "", old)
        wait_for(lambda name=name: [x.recipients for x in a.sent(name) + b.sent(name)] == [[SAM]], 60, f"{name} does not reach the sender")


def run(t):
    a, b, link = worlds(t)
    a.domain("c.example")
    hosts = slow_hosts(t, a, b)
    fill_queues(a, b)
    ann = User(a.node, ANN)
    scheduled = [ann.send(f"To: {to}", envelope=envelope(ANN, to, HOLDFOR="7200")) for to in ("one@far.example", "two@far.example")]
    a.send("slow", ANN, " ".join(f"x@{name}.example" for name in hosts), user=ANN)
    wait_for(lambda: all(sink.behaviour.stalled for sink in hosts.values()), 60, "no attempt is in flight")
    soon = ann.send("To: soon@far.example", envelope=envelope(ANN, "soon@far.example", HOLDFOR="2"))
    sessions = [begin(a, ANN), begin(b, ANN)]

    a.ctl("domain", "move", "a.example", "--to", "b", "--yes")
    wait_legs(a, "later@far.example", *(f"x@{name}.example" for name in hosts))
    mail_follows(a, b, sessions)
    with reply_lost(link, lambda: "x@early" in str(legs(b)) or hosts["early"].arrivals):
        hosts["early"].behaviour.stalls = False
        wait_legs(a, "later@far.example", "x@takes.example", "x@rejects.example")
    wait_linked(a.cluster, "b")
    wait_linked(b.cluster, "a")
    traced(a, "deferred", "cluster b: moved with its domain")
    for sink in hosts.values():
        sink.behaviour.stalls_data = False
    b.ctl("user", "quota", FULL, "1G")
    wait_legs(a, "later@far.example")
    rest = "later@far.example", "later@spf.example", "pat@far.example", "two@far.example"
    wait_legs(b, "one@far.example", *rest)
    same([len(sink.arrivals) for sink in hosts.values()], [1, 0, 1], "deliveries that were in flight")
    same(sum(x.name == ann.name for x in a.remote.arrivals + b.remote.arrivals), 1, "deliveries of the scheduled message")
    check(b"d=a.example" in hosts["early"].arrivals[0].data, "the target does not sign")
    b.report(FULL, "waits")
    b.report(ANN, "slow", b"unwanted")
    ann = User(b.node, ANN)
    same(ann.get(soon)["undoStatus"], "final", "a sent message")
    same(refusal(ann.jmap, "EmailSubmission/set", scheduled[0]["id"], {"undoStatus": "canceled"}), None, "canceling")
    moved = list(zip(rest, (False, True, True, False), (False, False, True, False)))
    same(legs(b), moved, "the target's queue")
    t.say("there: ok")

    b.ctl("domain", "move", "a.example", "--to", "a", "--yes")
    same((legs(a), legs(b)), (moved[:1] + moved, []), "the queues after the move back")
    same(refusal(User(a.node, ANN).jmap, "EmailSubmission/set", scheduled[1]["id"], {"undoStatus": "canceled"}), None, "canceling")
    del a.replies["later"]
    for words in ["release", "--all"], ["release", "--quarantined"], ["flush"]:
        a.ctl("queue", *words)
    a.settle()
    for name in "held", "junk", "deferred", "stays":
        same((len(a.sent(name)), len(b.sent(name))), (1, 0), f"deliveries of {name}")
    for w in a, b:
        w.cluster.verify()
