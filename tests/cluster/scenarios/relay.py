"""Relaying without login, behind a PROXY balancer too; a domain moves in stages from a real Postfix, without backscatter or loops."""
import email
import json
import os
import socket
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import dkim

from support.cluster import PASSWORD, check, needs, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns, zone_line
from support.mail import Imap
from support.milters import Milter
from support.postfix import Postfix
from support.relay_client import SCANNER, Client, bare, expect
from support.sink import Sink, certificate
from support.smtp import send
from support.submit import Submit, message

DOMAIN, ANN, ARCHIVE = "example.org", "ann@example.org", "archive@example.org"
FAR = "someone@far.example"
PRINTER, APP, SLOW, EXCLUDED = "127.0.5.10", "127.0.5.20", "127.0.5.30", "127.0.5.40"
BALANCER, CHECKER, GATEWAY, MONITOR = "127.0.5.1", "127.0.5.2", "127.0.5.3", "127.0.5.4"
STRANGER, OLD = "127.0.6.1", "127.0.7.1"


def free_port(address="127.0.0.1"):
    with socket.create_server((address, 0)) as s:
        return s.getsockname()[1]


class World:
    def __init__(self, t):
        self.t, self.keys = t, dkim_keys()[:1]
        self.dns = Dns({"rsa._domainkey.far.example": [self.keys[0].record], "old.example.org": [("A", OLD)],
                        "_dmarc.strict.example": [("TXT", "v=DMARC1; p=quarantine")], "strict.example": [("A", "127.0.0.1")]})
        self.far, self.milter = Sink("far.example", keep=True), Milter(free_port())
        t.cleanups += [self.dns.end, self.far.end, self.milter.end]
        self.cluster = t.cluster(settings=[f"queue.resolvers={self.dns.address}", f"filter.milter=inet:127.0.0.1:{self.milter.port}",
                                           "listener lmtp.protocol=smtp", "listener lmtp.proxy_protocol=yes",
                                           f"listener lmtp.proxy_trusted={BALANCER}"])
        self.node = self.cluster.nodes[0]
        self.ctl, self.proxied_port = self.node.ctl, self.node.port["lmtp"]
        self.ctl("domain", "add", DOMAIN)
        for user in (ANN, ARCHIVE):
            self.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        self.set("check.trusted", "none")
        self.set("queue.hosts", f"far.example 127.0.0.1:{self.far.port}")
        self.ctl("domain", "sign", DOMAIN)
        for row in self.json("domain", "dns", DOMAIN)["records"]:
            self.dns.records.update({name: [r] for name, r in zone_line(row["record"]).items() if "_domainkey" in name})

    def set(self, name, *words):
        self.ctl("settings", "set", name, *words)

    def json(self, *words):
        return json.loads(self.ctl(*words, "--json").stdout)

    def client(self, source, service="smtp", **options):
        return Client(self.node.port[service], source, **options)

    def inbox(self, user):
        imap = Imap(self.node, user)
        found = [text for _, text in imap.fetch_all("INBOX")[1]]
        imap.logout()
        return found

    def verifies(self, data):
        return dkim.verify(data, dnsfunc=lambda name, timeout=5: "".join(self.dns.records[name.decode().rstrip(".")][0][1:]))

    def arrival(self, name):
        def found():
            return [a for a in self.far.arrivals if f"Subject: {name}\r\n".encode() in a.data]
        wait_for(found, 30, f"{name} is not relayed")
        return found()[0]


def relaying(w):
    expect(w.client(PRINTER).attempt(SCANNER, FAR), "550 5.7.1")
    for value in ("0.0.0.0/0", "::/0", "::ffff:0:0/96", "127.0.5.1/24"):
        check(w.ctl("settings", "set", "relay.networks", value, ok=False).returncode != 0, f"{value} is accepted")
    w.set("relay.networks", "127.0.5.0/24", f"!{EXCLUDED}", APP, "senders=shop@shop.example,<>", SLOW, "rate=4", MONITOR, "direct=yes")
    w.set("journal.to", ARCHIVE)
    wait_for(lambda: "X-Scanned" in probe_filter(w), 30, "the milter does not start")
    for service in ("smtp", "submission"):
        expect(w.client(PRINTER, service).attempt(SCANNER, FAR, bare(service)), "250")
        arrival = w.arrival(service)
        header = email.message_from_bytes(arrival.data)
        check(arrival.sender == SCANNER and w.verifies(arrival.data), f"not signed: {arrival.data}")
        check(header["Date"] and header["Message-ID"] and not header["Bcc"], f"not completed: {arrival.data}")
        check(header["X-Scanned"].endswith(PRINTER), f"not filtered as outgoing mail: {arrival.data}")
        check(any(f"Subject: {service}\r\n".encode() in m for m in w.inbox(ARCHIVE)), "not journaled")
        expect(w.client(PRINTER, service).attempt(SCANNER, FAR, bare("forged", "boss@bank.example")), "550 5.7.1", "relay.senders")
    w.set("journal.to", "")
    wait_for(lambda: "relay=yes" in w.ctl("trace", SCANNER).stdout, 30, "not traced")
    w.set("filter.stop_after", "1")
    expect(w.client(PRINTER).attempt(SCANNER, FAR, bare("virus")), "550 5.7.1", "Infected")
    for source in (STRANGER, EXCLUDED):
        expect(w.client(source).attempt(SCANNER, FAR), "550 5.7.1", "not hosted here")
        expect(w.client(source, "submission").attempt(SCANNER, FAR), "530")
    for sender in ("boss@bank.example", ""):
        expect(w.client(PRINTER).attempt(sender, FAR), "550 5.7.1", "relay.senders")
        expect(w.client(PRINTER, "submission").attempt(sender, FAR), "553 5.7.1", "relay.senders")
    expect(w.client(PRINTER).attempt("boss@bank.example", ANN), "250")  # ordinary inbound mail
    for routed in ("a%b.example@far.example", "b.example!a@far.example", '"a@b.example"@far.example'):
        expect(w.client(PRINTER).attempt(SCANNER, routed), "550 5.7.1", "routing")
    expect(w.client(APP).attempt(SCANNER, FAR), "550 5.7.1")
    expect(w.client(APP).attempt("shop@shop.example", FAR, bare("order", "shop@shop.example")), "250")
    check(w.arrival("order").sender == "shop@shop.example", "the sender is rewritten")
    expect(w.client(APP).attempt("", FAR, "Subject: null\r\n\r\nx\r\n"), "250")
    check(b"From: <mailer-daemon@" in w.arrival("null").data, "no From for the null sender")
    w.far.behaviour.rcpt = lambda address: "550 5.1.1 no such user" if address.startswith("gone@") else None
    expect(w.client(PRINTER).attempt(ANN, "gone@far.example", bare("lost", ANN)), "250")
    wait_for(lambda: any(b"gone@far.example" in m for m in w.inbox(ANN)), 30, "no bounce")


def local_senders(w):
    everyone = f"all@{DOMAIN}"
    w.ctl("domain", "alias", "add", "example.net", DOMAIN)
    w.ctl("alias", "add", everyone, ANN, "--senders", "members")
    for senders in ("local", DOMAIN):
        w.set("relay.senders", senders)
        expect(w.client(PRINTER).attempt("scanner@example.net", FAR), "250")
        for sender in (everyone, "All+x@example.net"):
            expect(w.client(PRINTER, "submission").attempt(sender, FAR), "553 5.7.1")
        expect(w.client(PRINTER).attempt(SCANNER, FAR, bare("list", everyone)), "550 5.7.1", "relay.senders")
    w.set("relay.senders", everyone, "shop.example", DOMAIN)
    expect(w.client(PRINTER).attempt(everyone, FAR), "250")
    w.ctl("domain", "suspend", DOMAIN)
    expect(w.client(PRINTER).attempt("scanner@example.net", FAR), "550 5.7.1", "domain is suspended")
    expect(w.client(PRINTER).attempt("shop@shop.example", FAR, bare("suspended")), "550 5.7.1", "domain is suspended")
    w.ctl("domain", "resume", DOMAIN)
    w.set("relay.senders", "")
    w.ctl("domain", "alias", "remove", "example.net", "--yes")


def probe_filter(w):
    reply = w.client(PRINTER).attempt(SCANNER, ANN, bare("probe"))
    return w.inbox(ANN)[-1].decode() if reply.startswith("250") else reply


def rate_limit(w):
    """rate=4 allows two at once."""
    replies = [w.client(SLOW).attempt(SCANNER, FAR)[:9] for _ in range(3)]
    check(replies == ["250 2.1.5", "250 2.1.5", "450 4.7.1"], f"rate=4: {replies}")
    check(w.node.metric('merlion_relay_recipients_total{result="limited"}') == 1, "not counted")
    expect(w.client(PRINTER).attempt(SCANNER, FAR), "250")


def balancers(w):
    def proxied(header):
        return Client(w.proxied_port, BALANCER, proxy=header).attempt(SCANNER, FAR)
    expect(proxied(f"PROXY TCP4 {PRINTER} 127.0.0.1 1000 25\r\n".encode()), "250")
    expect(proxied(f"PROXY TCP6 ::ffff:{PRINTER} ::1 1000 25\r\n".encode()), "250")
    for header in (f"PROXY TCP4 {STRANGER} 127.0.0.1 1000 25\r\n".encode(), f"PROXY TCP4 {BALANCER} 127.0.0.1 1000 25\r\n".encode(),
                   b"PROXY TCP6 2002:7f00:50a::1 ::1 1000 25\r\n", b"PROXY UNKNOWN\r\n", b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"):
        expect(proxied(header), "550 5.7.1")
    expect(w.client(BALANCER).attempt(SCANNER, FAR), "550 5.7.1")  # on a listener without the PROXY protocol
    for source, reply in ((CHECKER, "550 5.7.1"), (MONITOR, "250")):
        expect(w.client(source).attempt(SCANNER, FAR), "250")
        health = HTTPConnection("127.0.0.1", w.node.port["http"], 30, (source, 0))
        health.request("GET", "/readyz")
        health.getresponse().read()
        health.close()
        expect(w.client(source).attempt(SCANNER, FAR), reply)
    expect(w.client(GATEWAY).attempt(SCANNER, FAR), "250")
    for i in range(5):
        expect(w.client(GATEWAY, helo=f"mx{i}.example").attempt(FAR, ANN), "250")
    expect(w.client(GATEWAY).attempt(SCANNER, FAR), "550 5.7.1")
    expect(w.client(GATEWAY, "submission").attempt(SCANNER, FAR), "530")
    wait_for(lambda: "relay-from-balancer" in w.cluster.status()["codes"], 30, "status reports no problem")


def other_node(w):
    """It has long heard of the recipients that the first node counted."""
    port = w.cluster.nodes[2].port["smtp"]
    expect(Client(port, SLOW).attempt(SCANNER, FAR), "450 4.7.1")
    expect(Client(port, PRINTER).attempt(SCANNER, FAR), "250")
    w.set("relay.networks", "")
    expect(w.client(PRINTER).attempt(SCANNER, FAR), "550 5.7.1")


def postfix_start(w):
    """It has the mailboxes bob@ and cy@, and forwards all others here. It verifies them here first, except for blind@."""
    extra = f"""
virtual_mailbox_maps = inline:{{bob@{DOMAIN}=all/, cy@{DOMAIN}=all/}}
transport_maps = inline:{{bob@{DOMAIN}=virtual:, cy@{DOMAIN}=virtual:, {DOMAIN}=smtp:[127.0.0.1]:{w.node.port["smtp"]}}}
default_transport = discard
smtpd_reject_unlisted_recipient = no
smtpd_recipient_restrictions = check_recipient_access inline:{{blind@{DOMAIN}=OK}}, reject_unverified_recipient
unverified_recipient_reject_code = 550
address_verify_map =
address_verify_poll_delay = 1s
address_verify_poll_count = 15
smtpd_peername_lookup = no
smtp_dns_support_level = disabled
"""
    postfix = Postfix(w.t.folder("postfix"), OLD, free_port(OLD), "mail.old.example", DOMAIN, certificate(w.t.folder("tls"), "old"),
                      extra=extra)
    w.t.cleanups.append(postfix.end)
    return postfix


def staged(w):
    postfix = postfix_start(w)
    bob, server = f"bob@{DOMAIN}", f"old.example.org:{postfix.port}"

    def delivered(name):
        def found():
            return [m for m in postfix.mail() if f"Subject: {name}\r\n".encode() in m]
        wait_for(found, 30, lambda: f"{name} does not reach Postfix: {postfix.log_tail()}")
        return found()[0]

    def inbound(name, to, sender=FAR):
        return w.client(STRANGER).attempt(sender, to, dkim_sign(message(name, sender, to), "far.example", w.keys))
    expect(inbound("early", bob), "550 5.1.1")
    for words in ((DOMAIN, "old..example"), (DOMAIN, server, "--tls", "yes"), ("other.example", server)):
        check(w.ctl("domain", "old-server", *words, ok=False).returncode != 0, f"{words} is accepted")
    w.set("queue.routes", f"* host=[127.0.0.1]:{w.far.port}")  # a smarthost does not get the old server's mail
    w.ctl("domain", "old-server", DOMAIN, server, "--tls", "require")
    check(w.json("domain", "list")["domains"][0]["old_server"] == f"{server} tls=require", "not in domain list")
    expect(inbound("inbound", bob), "250")
    text = delivered("inbound")
    check(text.startswith(f"Return-Path: <{FAR}>".encode()) and w.verifies(text), f"changed on the way: {text}")
    expect(inbound("junk", bob, "forged@strict.example"), "250")
    check(b"dmarc=fail" in delivered("junk"), "junk arrives without its results")
    send(Submit(w.node, ANN), ANN, [bob], message("submitted", ANN, bob))
    w.ctl("alias", "add", f"team@{DOMAIN}", ANN, bob)
    w.ctl("alias", "add", f"gone@{DOMAIN}", f"left@{DOMAIN}")
    expect(inbound("stale", f"gone@{DOMAIN}"), "550 5.1.1")
    expect(inbound("alias", f"team@{DOMAIN}"), "250")
    expect(w.client(OLD).attempt(bob, f"team@{DOMAIN}", message("from-old", bob, "team")), "250")
    for name in ("submitted", "alias", "from-old"):
        delivered(name)
    expect(inbound("typo", f"nobody@{DOMAIN}"), "550 5.1.1")
    check(w.node.metric('merlion_old_server_verifications_total{result="returned"}') == 2, "Postfix's probe is not recognized")
    expect(inbound("percent", f"bob%far.example@{DOMAIN}"), "550 5.1.1")
    expect(inbound("blind", f"blind@{DOMAIN}"), "250")
    wait_for(lambda: any(f"to=<blind@{DOMAIN}>" in line and "status=bounced" in line for line in open(os.path.join(postfix.dir, "log"))),
             30, lambda: f"returned mail is not refused: {postfix.log_tail()}")
    expect(w.client(STRANGER).attempt(FAR, bob, text), "554 5.4.6")  # it comes back from another address
    w.ctl("user", "add", f"cy@{DOMAIN}", "--password-stdin", text=PASSWORD + "\n")
    expect(inbound("moved", f"cy@{DOMAIN}"), "250")
    check(len(w.inbox(f"cy@{DOMAIN}")) == 1, "a user who has moved gets no mail here")
    w.ctl("user", "forward", f"cy@{DOMAIN}", bob)
    expect(inbound("redirected", f"cy@{DOMAIN}"), "250")
    text = delivered("redirected")
    check(text.startswith(f"Return-Path: <{FAR}>".encode()) and w.verifies(text), f"a redirect is changed on the way: {text}")
    w.ctl("user", "lock", f"cy@{DOMAIN}", "--refuse-mail")
    expect(inbound("locked", f"cy@{DOMAIN}"), "550 5.2.1")
    w.ctl("domain", "add", DOMAIN, "--catch-all", ANN)
    expect(inbound("caught", f"nobody@{DOMAIN}"), "250")
    w.set("postmaster", ANN)
    expect(inbound("postmaster", f"postmaster@{DOMAIN}"), "250")
    check(sum(b"Subject: caught" in m or b"Subject: postmaster" in m for m in w.inbox(ANN)) == 2, "catch-all or postmaster")
    w.ctl("domain", "add", DOMAIN, "--catch-all", "none")
    wait_for(lambda: w.json("queue", "stats")["messages"] == 0, 30, "the queue does not drain")
    postfix.end()
    expect(inbound("down", f"dee@{DOMAIN}"), "451 4.4.1")
    expect(inbound("waits", bob), "250")  # from the cache
    check("still queued" in w.ctl("domain", "old-server", DOMAIN, "none", ok=False).stderr, "removed with mail in the queue")
    w.ctl("queue", "cancel", "--all", "--yes")


def probes(w):
    """The old server leads back here; then it is slow."""
    second = w.cluster.nodes[1]
    w.ctl("domain", "old-server", DOMAIN, f"127.0.0.1:{second.port['smtp']}")
    second.ctl("domain", "list")  # it has caught up
    expect(w.client(STRANGER).attempt(FAR, f"bob@{DOMAIN}"), "451 4.4.1")
    wait_for(lambda: "loops back to this cluster" in second.log_text(), 30, "the loop is not logged")
    check(second.metric("merlion_old_server_probes_total") == 0, "a probe causes another")
    slow = Sink("slow.example", address=OLD)
    w.t.cleanups.append(slow.end)
    slow.behaviour.stalls = True
    w.ctl("domain", "old-server", DOMAIN, f"{OLD}:{slow.port}")
    with ThreadPoolExecutor(24) as pool:
        replies = [pool.submit(w.client(STRANGER).attempt, FAR, f"user{i % 8}@{DOMAIN}") for i in range(24)]
        wait_for(lambda: len(slow.asked) >= 4, 15, "no probes")
        expect(w.client(STRANGER).attempt(FAR, ANN, message("meanwhile", FAR, ANN)), "250")
        check(len(slow.asked) == 4, f"{len(slow.asked)} probes at a time")
        slow.behaviour.stalls = False
        for reply in replies:
            expect(reply.result(), "250")
    check(len(slow.asked) == 8 and not slow.arrivals, f"{len(slow.asked)} probes for 8 recipients")


def apply_and_export(w):
    exported = w.ctl("export").stdout
    line = next(x for x in exported.splitlines() if "old_server" in x)
    wait_for(lambda: w.ctl("domain", "old-server", DOMAIN, "none", ok=False).returncode == 0, 30, "the old server stays")
    expect(w.client(STRANGER).attempt(FAR, f"user1@{DOMAIN}"), "550 5.1.1")
    w.ctl("apply", "-", "--yes", text=line + "\n")
    check(w.ctl("export").stdout == exported, "apply does not restore the old server")


def run(t):
    needs("postfix", "python3-dkim", "python3-milter")
    w = World(t)
    for part in (relaying, local_senders, rate_limit, balancers, staged, probes, other_node, apply_and_export):
        part(w)
        t.say(part.__name__)
