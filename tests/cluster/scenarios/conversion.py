"""Outbound mail is converted for its host: no line over 998 bytes, and no 8-bit content without 8BITMIME.

Python's email package compares the content; python3-dkim verifies our signatures and those of forwarded mail."""
import base64
import email
import json
import random

from support.cluster import check, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Smtp
from support.signatures import publish, verified
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit

DOMAIN = "example.sg"
REFERENCES = b"References: " + b" ".join(b"<%032d@client.example>" % i for i in range(60)) + b"\r\n"
TEXT = b"Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"
EIGHT_BIT = "Grüße, 谢谢 = \r\n.\r\n-- \r\n".encode()
LONG = b"<p>" + b"word. --outer " * 200 + b"</p>\r\n"


def multipart(boundary, *parts):
    head = b"Content-Type: multipart/mixed; boundary=%s\r\nContent-Transfer-Encoding: 8bit\r\n\r\n" % boundary
    return head + b"".join(b"--%s\r\n%s\r\n" % (boundary, p) for p in parts) + b"--%s--\r\n" % boundary


def nested(size):
    data = base64.b64encode(random.Random(size).randbytes(size))
    attached = multipart(b"inner", TEXT + EIGHT_BIT * (size // 30), b"Content-Type: text/html\r\n\r\n" + LONG)
    return REFERENCES + multipart(b"outer", b"\r\nplain", b"Content-Type: message/rfc822\r\n\r\n" + REFERENCES + attached,
                                  b"Content-Type: application/json\r\n\r\n" + EIGHT_BIT,
                                  b"Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n\r\n" + data)


def message(name, author, entity):
    return (f"From: <{author}>\r\nSubject: {name}\r\nDate: Mon, 23 Nov 2026 10:00:00 +0800\r\nMessage-ID: <{name}@convert>\r\n"
            "MIME-Version: 1.0\r\n").encode() + entity


def content(data):
    return [(p.get_content_type(), p.get("References", "").replace("\r\n", ""), p.get_payload(decode=True))
            for p in email.message_from_bytes(data).walk()]


def longest(data):
    return max(map(len, data.split(b"\r\n")))


class World:
    def __init__(self, t):
        self.keys = dkim_keys()
        self.dns = Dns({f"{k.selector}._domainkey.good.example": [k.record] for k in self.keys})
        self.eight = Sink("eight.example", keep=True)  # BDAT, which needs the exact size
        self.seven = Sink("seven.example", keep=True, extensions=["SIZE"])
        self.failing = [Sink(behaviour=Behaviour(rcpt="421 4.3.2 shutting down"), extensions=[]) for _ in range(2)]
        t.cleanups += [x.end for x in (self.dns, self.eight, self.seven, *self.failing)]
        cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={self.dns.address}"])
        self.node, self.user = cluster.nodes[0], cluster.add_users(1, DOMAIN)[0]
        hosts = {"eight": [self.eight], "seven": [self.seven],
                 "then-eight": [self.failing[0], self.eight], "then-seven": [self.failing[1], self.seven]}
        self.node.ctl("settings", "set", "queue.hosts", "\n".join(
            f"{name}.example " + ",".join(f"127.0.0.1:{s.port}" for s in sinks) for name, sinks in hosts.items()))
        self.node.ctl("domain", "sign", DOMAIN)
        publish(self.dns, json.loads(self.node.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"])

    def arrival(self, sink, name):
        wait_for(lambda: name in sink.by_name, 60, f"{name} does not arrive at {sink.name}")
        return sink.by_name[name][0]

    def signatures(self, data):
        return verified(lambda name: "".join(self.dns.records[name][0][1:]).encode(), data)

    def expect_converted(self, sink, name, sent):
        got = self.arrival(sink, name)
        where = f"{name} at {sink.name}"
        check(content(got.data) == content(sent), f"{where}: the content differs: {got.data[:3000]}")
        check(longest(got.data) <= 998, f"{where}: a line has {longest(got.data)} bytes")
        check(got.data.isascii() == (sink is self.seven or sent.isascii()), f"{where}: 8-bit content is not as the host needs it")
        check(("BODY=8BITMIME" in got.parameters[0]) != got.data.isascii(), f"{where}: MAIL has {got.parameters[0]}")
        check(f"SIZE={len(got.data)}" in got.parameters[0].split(), f"{where}: {len(got.data)} bytes, but {got.parameters[0]}")
        check(self.signatures(got.data) == (2, 2), f"{where}: DKIM fails")


def submitted(w):
    session = Submit(w.node, w.user)
    samples = {"long": REFERENCES + b"Content-Type: text/html\r\n\r\n" + LONG, "eight-bit": TEXT + EIGHT_BIT,
               "small": nested(1000), "two-pieces": nested(70_000), "large": nested(250_000)}
    for name, entity in samples.items():
        sent = message(name, w.user, entity)
        session.send(w.user, ["x@eight.example", "x@seven.example"], sent)
        w.expect_converted(w.eight, name, sent)
        w.expect_converted(w.seven, name, sent)
    check(w.arrival(w.eight, "eight-bit").data.endswith(samples["eight-bit"]), "mail that needs no conversion is changed")

    # The message is converted and signed for a 7-bit host that then fails.
    for sink, name, entity in ((w.eight, "then-eight", TEXT + EIGHT_BIT), (w.seven, "then-seven", nested(70_000))):
        sent = message(name, w.user, entity)
        session.send(w.user, [f"x@{name}.example"], sent)
        w.expect_converted(sink, name, sent)
    check(all(s.asked for s in w.failing), "the failing hosts were not tried")
    session.quit()


def forwarded(w):
    alias = f"team@{DOMAIN}"
    w.node.ctl("alias", "add", alias, "x@eight.example", "x@seven.example")
    session = Smtp(w.node)

    def forward(name, entity, canonical=None):
        sent = message(name, "ann@good.example", entity)
        sent = dkim_sign(sent, "good.example", w.keys, (canonical, canonical)) if canonical else sent
        session.send("ann@good.example", [alias], sent)
        return sent, w.arrival(w.eight, name).data, w.arrival(w.seven, name).data

    sent, *copies = forward("unsigned", nested(1000))
    check(all(longest(x) <= 998 and content(x) == content(sent) for x in copies), "unsigned mail is not converted")
    sent, *copies = forward("relaxed", REFERENCES + b"\r\n" + LONG, b"relaxed")
    check(all(w.signatures(x) == (2, 2) for x in copies), "a relaxed signature breaks")
    check(all(longest(x.split(b"\r\n\r\n")[0]) <= 998 for x in copies), "the header is not folded under a relaxed signature")
    sent, *copies = forward("simple", REFERENCES + b"\r\n" + LONG, b"simple")
    check(all(x.endswith(sent) for x in copies), "mail with a simple signature is changed")
    sent, eight, seven = forward("signed-8-bit", TEXT + EIGHT_BIT, b"relaxed")
    check(eight.endswith(sent) and seven.isascii() and content(seven) == content(sent), "signed 8-bit mail does not suit its hosts")
    session.quit()


def signed_too_late(t, w):
    """One recipient is delivered, and signing again for a 7-bit host ends over 10 s later: the other one gets a new attempt."""
    first, second = Sink(), Sink(behaviour=Behaviour(tarpit=2), extensions=[])  # 4 s until it is ready
    t.cleanups += [first.end, second.end]
    first.behaviour.rcpt = lambda address: "451 4.3.0 later" if len(first.asked) == 1 else None
    first.behaviour.stalls = True
    w.node.ctl("settings", "set", "queue.hosts", f"late.example 127.0.0.1:{first.port},127.0.0.1:{second.port}")
    send(Submit(w.node, w.user), w.user, ["x@late.example", "y@late.example"], message("late", w.user, TEXT + EIGHT_BIT))
    wait_for(lambda: first.asked, 60, "the first host is not tried")

    # A new key is not in the node's DNS cache, and its lookup takes 9 s to time out.
    known = set(w.dns.records)
    w.node.ctl("domain", "sign", DOMAIN, "--rotate")
    publish(w.dns, json.loads(w.node.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"], "._domainkey.")
    w.dns.silent.add(min(set(w.dns.records) - known))
    first.behaviour.stalls = False
    wait_for(lambda: len(first.arrivals) == 2 or second.asked, 60, "the deferred recipient is not tried again")
    check(not second.asked, "a transaction begins more than 10 s after an uncommitted delivery")


def run(t):
    w = World(t)
    submitted(w)
    t.say("submitted mail is converted, then signed")
    forwarded(w)
    t.say("forwarded mail keeps its signatures, unless the host needs 7-bit content")
    signed_too_late(t, w)
    t.say("slow signing for a second host ends the attempt")
    wait_for(lambda: not w.node.metric("merlion_queue_body_bytes"), 30, "pieces of messages are still held")
