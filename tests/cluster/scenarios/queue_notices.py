"""Mail that the cluster writes itself passes DMARC by the records of `domain dns`, as dkimpy sees it, and shows neither another
customer's domain nor the targets of an alias."""
import contextlib

from support import rspamd
from support.cluster import Failure, check, free_base, wait_for
from support.mail import Smtp
from support.queue_world import World
from support.signatures import aligned, author_domain, sign
from support.smtp import send
from support.submit import Submit, message

HOST = "mail1.provider.example"
ANN, BOB, SAM = "ann@a.example", "bob@b.example", "sam@spf.example"


def arrived(w, name, recipient):
    def found():
        return [a for a in w.sent(name) if recipient in a.recipients]
    wait_for(found, 30, lambda: f"nothing about {name} for {recipient}: {w.queue()}")
    return found()[0].data


def bounce(w, name, to):
    w.send(name, SAM, to)
    return arrived(w, name, SAM)


def submit(w, name, sender, to, notify):
    s = Submit(w.node, ANN)
    for line, code in ((f"MAIL FROM:<{sender}>", 250), (f"RCPT TO:<{to}> NOTIFY={notify}", 250), ("DATA", 354),
                       (message(name, sender, to).decode() + ".", 250)):
        s.command(line.encode())
        s.expect(code)
    s.quit()


def host_in_no_local_domain(w):
    for domain, other in ("a.example", b"b.example"), ("b.example", b"a.example"):
        data = bounce(w, f"bounce-{domain[0]}", f"sales@{domain}")
        aligned(w, data, domain)
        check(other not in data and b"far.example" not in data, f"the bounce tells too much: {data}")
    for name, to in ("keyless", "sales@keyless.example"), ("several", "sales@a.example sales@b.example"):
        data = bounce(w, name, to)
        check(author_domain(data) == HOST and b"DKIM-Signature" not in data, f"a customer answers for {to}: {data}")
    check(w.dns.records[HOST][0][1].startswith("v=spf1 "), f"no SPF record for the host name: {w.dns.records.get(HOST)}")


def postmasters(w):
    w.send("shared", "sam@plain.example", "sales@a.example sales@b.example")
    w.settle()
    report, = w.inbox("boss@a.example", "shared")
    check(b"far.example" not in report, f"a postmaster sees the target of another domain's alias: {report}")
    w.ctl("alias", "add", "postmaster@b.example", "admin@far.example")
    w.send("double", "sam@plain.example", "sales@b.example")
    aligned(w, arrived(w, "double", "admin@far.example"), "b.example")


def scripts(w):
    for name, script, to in (("vacation", 'require "vacation"; vacation "Away";', SAM),
                             ("refusal", 'require "reject"; reject "No";', SAM),
                             ("notify", 'require "enotify"; notify :message "<notify@submit>" "mailto:phone@far.example";',
                              "phone@far.example")):
        w.ctl("sieve", "put", BOB, "main", "-", "--activate", text=script)
        send(Smtp(w.node), SAM, [BOB, ANN], message(name, SAM, BOB))
        aligned(w, arrived(w, name, to), "b.example")


def rejection_behind_alias(w):
    w.ctl("alias", "add", "closed@a.example", BOB, ANN, "--send-as", "none")
    w.ctl("sieve", "put", BOB, "main", "-", "--activate", text='require "reject"; reject "No";')
    data = bounce(w, "hidden", "closed@a.example")
    aligned(w, data, "a.example")
    check(b"b.example" not in data, f"the rejection names the member: {data}")


def suspension(w):
    w.set("filter.stop_after", "1")
    s = Submit(w.node, BOB)
    with contextlib.suppress(Failure):
        s.send(BOB, ["x@far.example"], message("reject", BOB, "them"))
    s.quit()

    def notices():
        return [a.data for a in w.remote.arrivals if b"Subject: Sending has been suspended" in a.data]
    wait_for(notices, 30, "the remote postmaster is not told")
    aligned(w, notices()[0], "b.example")


def delay_and_success(w):
    """The sender is an alias with a remote member, so that its DSNs leave the cluster."""
    w.ctl("alias", "add", "slow@b.example", "later@far.example")
    w.ctl("alias", "add", "board@b.example", "secret@far.example")
    w.ctl("alias", "add", "desk@a.example", ANN, "desk@plain.example")
    w.ctl("alias", "set", "desk@a.example", "--send-as", ANN)
    w.set("queue.notice_after", "1s")
    w.set("queue.schedule", "1s")
    for name, to, notify, action in (("success", "board@b.example", "SUCCESS,FAILURE", b"relayed"),
                                     ("delay", "slow@b.example", "DELAY", b"delayed")):
        submit(w, name, "desk@a.example", to, notify)
        data = arrived(w, name, "desk@plain.example")
        aligned(w, data, "a.example")
        check(b"Action: " + action in data and b"far.example" not in data, f"the DSN tells too much: {data}")
    asked = [a.parameters for a in w.sent("success") if "secret@far.example" in a.recipients]
    check(len(asked) == 1 and "SUCCESS" not in str(asked), f"the target's server is asked for a DSN: {asked}")
    w.ctl("queue", "cancel", "--all", "--yes")


def journal(w, name, domain):
    w.send(name, SAM, ANN)
    aligned(w, arrived(w, name, "archive@far.example"), domain)


def host_in_local_domain(w):
    w.set("journal.to", "archive@far.example")
    journal(w, "journal-customer", "a.example")
    w.domain("provider.example")
    sign(w, "provider.example")
    journal(w, "journal-operator", "provider.example")
    aligned(w, bounce(w, "provider", "sales@keyless.example"), "provider.example")
    aligned(w, bounce(w, "still-own", "sales@b.example"), "b.example")


def run(t):
    port = free_base(3) + 1
    spam_filter = rspamd.Filter(port)
    t.cleanups.append(spam_filter.end)
    wait_for(spam_filter.answers, 30, "the filter does not answer")
    w = World(t, nodes=1, settings=[f"node.hostname={HOST}", f"filter.rspamd=127.0.0.1:{port}"])
    for domain in "a.example", "b.example", "keyless.example":
        w.domain(domain)
    w.replies["lost"] = w.replies["gone"]
    w.ctl("alias", "set", "sales@b.example", "lost@far.example")
    w.user(ANN)
    w.user(BOB)
    sign(w, "a.example")
    sign(w, "b.example")
    for part in (host_in_no_local_domain, postmasters, scripts, rejection_behind_alias, suspension, delay_and_success,
                 host_in_local_domain):
        part(w)
        t.say(f"{part.__name__}: ok")
