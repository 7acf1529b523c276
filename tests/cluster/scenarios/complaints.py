"""Spam complaints are tied to the message and its sender, forged ones stop nobody, and `queue senders` ranks the senders."""
import base64
import re

from support.abuse import FAR, OTHER, Hosting, addresses
from support.api import Api
from support.cluster import check, wait_for
from support.dkim_keys import dkim_sign
from support.mail import Smtp
from support.mailctl import ask
from support.smtp import send

FIELD = b"X-Merlion-Feedback-ID"
PROVIDER, OUTSIDER = "fbl@dkim.example", "mallory@other.example"  # both can sign, but only the first is in abuse.reporters


def header(data):
    return data.partition(b"\r\n\r\n")[0] + b"\r\n"


def report(author, original, recipient="", kind="abuse", form="message"):
    """`form` is message, headers, base64 or microsoft."""
    fields = f"Feedback-Type: {kind}\r\nUser-Agent: Test/1\r\nVersion: 1\r\n" + (recipient and f"Original-Rcpt-To: <{recipient}>\r\n")
    parts = [b"Content-Type: text/plain\r\n\r\nA report.\r\n", b"Content-Type: message/feedback-report\r\n\r\n" + fields.encode()]
    if form == "microsoft":
        parts = [b"Content-Type: message/rfc822\r\n\r\nX-HmXmrOriginalRecipient: " + recipient.encode() + b"\r\n" + original]
    elif form == "base64":
        encoded = base64.encodebytes(header(original)).replace(b"\n", b"\r\n")
        parts.append(b"Content-Type: text/rfc822-headers\r\nContent-Transfer-Encoding: base64\r\n\r\n" + encoded)
    elif form == "headers":
        parts.append(b"Content-Type: text/rfc822-header\r\n\r\n" + header(original))
    else:
        parts.append(b"Content-Type: message/rfc822\r\n\r\n" + original)
    subtype = "mixed" if form == "microsoft" else "report; report-type=feedback-report"
    top = f"From: {author}\r\nSubject: Abuse report\r\nMIME-Version: 1.0\r\nContent-Type: multipart/{subtype}; boundary=arf\r\n\r\n"
    return top.encode() + b"".join(b"--arf\r\n" + part + b"\r\n" for part in parts) + b"--arf--\r\n"


def complain(w, author, original, *args, signer=None, **options):
    """Through another node than the one that sent the message."""
    w.reports += 1
    text = b"Message-ID: <report%d@reporter>\r\n" % w.reports + report(author, original, *args, **options)
    send(Smtp(w.cluster.nodes[1]), "sam@spf.example", ["abuse@a.example"], dkim_sign(text, signer or author.split("@")[1], w.keys))


def received(w, user, recipients, **options):
    """Submits, and returns each recipient's copy."""
    w.submit(user, recipients, **options)
    w.wait_delivered(recipients)
    return {to: a.data for sink in (w.remote, w.other) for a in list(sink.arrivals) for to in a.recipients if to in recipients}


def counts(w, *options):
    return {row["name"]: (row["volume"], row["failures"], row["complaints"]) for row in ask(w, "queue", "senders", *options)["senders"]}


def wait_counts(w, expected):
    wait_for(lambda: expected.items() <= counts(w).items(), 30, lambda: f"not {expected}: {counts(w)}", 0.2)


def forged(w, ann, witness):
    """An outsider has one real message that went to many, and more at several addresses of the own domain."""
    crowd, own = addresses("ok", 20, FAR), addresses("ok", 8, OTHER)
    real = received(w, ann, crowd)[crowd[0]]
    for to in crowd:
        complain(w, OUTSIDER, real, to)
    for to in crowd[:6]:
        complain(w, PROVIDER, real, to, signer="other.example")
    for to, copy in received(w, ann, own, each=1).items():
        complain(w, OUTSIDER, copy, to)
    token = re.search(FIELD + rb": (\S+)", real)[1]
    for n in range(6):
        altered = real.replace(token, token[:30 + n] + (b"B" if token[30 + n] == ord("A") else b"A") + token[31 + n:])
        complain(w, PROVIDER, altered, crowd[n])
        complain(w, PROVIDER, real.replace(FIELD, b"X-Removed"), crowd[n])
        complain(w, PROVIDER, real, crowd[n], kind=("not-spam", "auth-failure")[n % 2])

    one, = received(w, witness, addresses("ok.witness", 1)).values()
    complain(w, OUTSIDER, one, "x@far.example", form="microsoft")  # as any forwarded message
    for n in range(6):
        complain(w, PROVIDER, one, f"invented{n}@{FAR}")
    wait_counts(w, {witness: (1, 0, 1), ann: (28, 0, 2)})
    w.still_sends(ann)
    check(len(w.inbox("boss@a.example", "bulk0")) > 40, "the reports do not reach the postmaster")


def genuine(w, thief, ann):
    victims = addresses("ok.victim", 5)
    w.submit(thief, addresses("gone", 3))
    copies = received(w, thief, victims, each=1)
    large = copies[victims[0]] + base64.encodebytes(bytes(range(256)) * 12000).replace(b"\n", b"\r\n")
    complain(w, PROVIDER, large, victims[0])
    complain(w, PROVIDER, re.sub(rb"(?m)^To: .*\r$", b"To: redacted@\r", copies[victims[1]]), form="headers")
    complain(w, PROVIDER, copies[victims[2]], "5f3a09c1@far.example", form="base64")
    complain(w, PROVIDER, copies[victims[3]], victims[3], form="microsoft")
    wait_counts(w, {thief: (8, 3, 4)})
    check(w.state(thief) == "active", "stopped by four complainants")
    complain(w, PROVIDER, copies[victims[4]], victims[4], kind="fraud")
    w.wait_stopped(thief)
    session = re.search(rb"\(Merlion\) with \S+ id ([^\s;]+)", copies[victims[4]])[1].decode()
    wait_for(lambda: f'"complaint received" account={thief} id={session} ' in w.cluster.nodes[1].log_text(), 10, "no log line")
    check(w.state(ann) == "active", "another user is stopped")


def ranking(w, ann, thief, witness):
    wait_counts(w, {"a.example": (30, 0, 3), "b.example": (8, 3, 5), ann: (29, 0, 2)})
    check(list(counts(w)) == ["a.example", "b.example", ann, thief, witness], counts(w))
    for order in "failures", "complaints":
        check(list(counts(w, "--sort", order, "--limit", "1")) == ["b.example", thief], counts(w, "--sort", order))
    check(list(counts(w, "a.example")) == ["a.example", ann, witness], counts(w, "a.example"))
    check(re.search(rf"user +{thief} +no-sending +8 +3 +37 +5", w.ctl("queue", "senders").stdout), w.ctl("queue", "senders").stdout)
    staff = Api.with_token(w.node, "--domain", "b.example")
    check([row["name"] for row in staff.call("queue senders")["senders"]] == ["b.example", thief], "another customer is listed")
    check(staff.refused("queue senders", name="a.example").status == 403, "another customer's report")
    for bad in ("--days", "8"), ("--limit", "0"), ("nowhere.example",):
        check(w.ctl("queue", "senders", *bad, ok=False).returncode, bad)


def run(t):
    w = Hosting(t)
    w.reports = 0
    check(w.ctl("settings", "set", "abuse.reporters", "com", ok=False).returncode, "a top-level domain is trusted")
    w.ctl("settings", "add", "abuse.reporters", PROVIDER)
    ann, witness = w.customer("a.example", "ann", "witness")
    thief, = w.customer("b.example", "thief")
    forged(w, ann, witness)
    t.say("forged")
    genuine(w, thief, ann)
    t.say("genuine")
    ranking(w, ann, thief, witness)
    w.cluster.verify()
