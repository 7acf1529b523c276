"""Distribution lists admit only authenticated senders; block and allow entries act for their own recipients, without backscatter."""
import json
import smtplib
import socket

from support.cluster import PASSWORD, check, needs, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap
from support.milters import Milter
from support.relay_client import expect
from support.sink import Sink
from support.submit import message

ANN, BOB, CY, DI = (f"{name}@example.org" for name in ("ann", "bob", "cy", "di"))
ALL, TEAM, OPEN, BIG = (f"{name}@example.org" for name in ("all", "team", "open", "big"))
PAT, EVE, FAR = "pat@partner.example", "eve@partner.example", "member@far.example"
PARTNER, STRANGER, LISTED, PRINTER = "127.0.5.1", "127.0.6.1", "127.0.7.1", "127.0.8.1"


def transaction(client, sender, recipients, text):
    """The first refusal, with its stage, or else the last reply."""
    with client:
        client.ehlo()
        steps = [("MAIL", f"FROM:<{sender}>")] + [("RCPT", f"TO:<{r}>") for r in recipients]
        for verb, argument in steps:
            code, reply = client.docmd(verb, argument)
            if code != 250:
                return f"{verb} {code} {reply.decode()}"
        code, reply = client.data(text)
        if isinstance(client, smtplib.LMTP):
            return " ".join(["DATA", str(code)] + [str(client.getreply()[0]) for _ in recipients[1:]])
        return f"DATA {code} {reply.decode()}"


class World:
    def __init__(self, t):
        self.keys = dkim_keys()[:1]
        dns = Dns({"partner.example": [("TXT", f"v=spf1 ip4:{PARTNER} ip4:{LISTED} -all")],
                   "example.org": [("TXT", f"v=spf1 ip4:{PARTNER} -all")],
                   "rsa._domainkey.partner.example": [self.keys[0].record],
                   "_dmarc.strict.example": [("TXT", "v=DMARC1; p=quarantine")], "strict.example": [("TXT", "v=spf1 -all")],
                   "1.7.0.127.bl.example": [("A", "127.0.0.2")]})
        with socket.create_server(("127.0.0.1", 0)) as s:
            port = s.getsockname()[1]
        self.far, milter = Sink("far.example", keep=True), Milter(port)
        t.cleanups += [dns.end, self.far.end, milter.end]
        self.cluster = t.cluster(settings=[f"queue.resolvers={dns.address}", f"filter.milter=inet:127.0.0.1:{port}"])
        self.node = self.cluster.nodes[0]
        self.run("domain add example.org")
        for user in (ANN, BOB, CY, DI):
            self.node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        self.run("settings set check.trusted none")
        self.node.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{self.far.port}")

    def run(self, line, ok=True):
        return self.node.ctl(*line.split(), ok=ok)

    def json(self, line):
        return json.loads(self.run(line + " --json").stdout)

    def send(self, name, source, sender, *recipients, author=None, signed=False, size=1000):
        text = message(name, author or sender, recipients[0], size)
        if signed:
            text = dkim_sign(text, "partner.example", self.keys, (b"relaxed", b"relaxed"))
        return transaction(smtplib.SMTP("127.0.0.1", self.node.port["smtp"], "client.example", 60, (source, 0)), sender, recipients, text)

    def lmtp(self, name, sender, *recipients, author=None):
        client = smtplib.LMTP("127.0.0.1", self.node.port["lmtp"], "client.example")
        return transaction(client, sender, recipients, message(name, author or sender, recipients[0], 300000))

    def submit(self, name, user, *recipients, sender=None):
        client = smtplib.SMTP_SSL("localhost", self.node.port["submissions"], "client.example", context=self.cluster.tls, timeout=60)
        client.login(user, PASSWORD)
        return transaction(client, sender or user, recipients, message(name, sender or user, recipients[0]))

    def holders(self, name, users, mailbox="INBOX"):
        found = []
        for user in (ANN, BOB, CY, DI):
            imap = Imap(self.node, user)
            found += [user for _, text in imap.fetch_all(mailbox)[1] if f"Subject: {name}\r\n".encode() in text]
            imap.logout()
        check(found == users, f"{name} is in {mailbox} of {found}, not of {users}")

    def forwarded(self):
        wait_for(lambda: self.json("queue stats")["messages"] == 0, 60, "the queue does not empty")
        return sorted(a.data.split(b"Subject: ")[1].split(b"\r\n")[0].decode() for a in self.far.arrivals)

    def traced(self, what, text):
        wait_for(lambda: text in self.run(f"trace {what} --json", ok=False).stdout, 30, f"the trace of {what} lacks {text}")


def local_senders(w):
    w.run(f"alias add {TEAM} {BOB}")
    w.run(f"alias add {ALL} {ANN} {TEAM} --senders members")
    w.run(f"alias add {OPEN} {DI} {ALL}")
    w.run("domain alias add example.net example.org")
    w.run(f"domain add other.example --catch-all {ALL}")
    expect(w.submit("member", BOB, ALL), "DATA 250")
    w.holders("member", [ANN, BOB])
    for address in (ALL, "All+x@example.org", "all@example.net", "anybody@other.example"):
        expect(w.submit("outsider", CY, address), "RCPT 550 5.7.1", "permitted")
        expect(w.send("forged", PARTNER, ANN, address), "RCPT 550 5.7.1")
    expect(w.lmtp("forged", ANN, ALL), "RCPT 550 5.7.1")
    expect(w.submit("nested", CY, OPEN), "DATA 250")
    w.holders("nested", [DI])
    w.traced("nested@submit", f"not among the senders of list {ALL}")

    w.run(f"user forward {BOB} {ALL} --keep")
    expect(w.send("redirected", PARTNER, EVE, BOB), "DATA 250")
    w.holders("redirected", [BOB])
    w.run(f"user forward {BOB} --off")

    expect(w.submit("as", ANN, DI, sender=ALL), "MAIL 553")
    expect(w.submit("as", BOB, DI, sender=TEAM), "DATA 250")
    w.run(f"alias set {ALL} --senders domain printer@example.org --send-as {CY}")
    expect(w.submit("as", CY, ALL, sender=ALL), "DATA 250")
    row = next(r for r in w.json("alias list")["aliases"] if r["address"] == ALL)
    check(row == {"address": ALL, "targets": [ANN, TEAM], "dead": [], "senders": ["domain", "printer@example.org"], "send_as": [CY]},
          f"{row}")
    w.run(f"settings set relay.networks {PRINTER}")
    expect(w.send("scan", PRINTER, "printer@example.org", ALL), "DATA 250")
    expect(w.send("scan", PRINTER, ANN, ALL), "RCPT 550")


def remote_senders(w):
    w.run(f"alias set {ALL} {ANN} {TEAM} {FAR} --senders members {PAT}")
    expect(w.send("spf", PARTNER, PAT, ALL), "DATA 250")
    expect(w.send("dkim", STRANGER, "x@none.example", ALL, author=PAT, signed=True), "DATA 250")
    w.holders("dkim", [ANN, BOB])
    for source, author in ((STRANGER, PAT), (PARTNER, EVE), (PARTNER, ANN)):
        expect(w.send("refused", source, author, ALL), "DATA 550 5.7.1", "permitted")
    expect(w.send("mixed", PARTNER, EVE, ALL, BOB, CY), "DATA 250")
    w.holders("mixed", [BOB, CY])
    w.run(f"alias add far@example.org {FAR}")
    expect(w.send("shared", PARTNER, EVE, ALL, "far@example.org"), "DATA 250")
    check(w.forwarded() == ["dkim", "shared", "spf"], f"forwarded: {w.forwarded()}")


def long_list(w):
    """The sender is found only after more lookups than the event loop makes."""
    lines = [{"alias": f"part{p}@example.org", "targets": [f"di+{p}.{i}@example.org" for i in range(1000)]} for p in range(20)]
    lines.append({"alias": BIG, "targets": [x["alias"] for x in lines] + [CY], "senders": ["members"]})
    w.node.ctl("apply", "-", "--yes", text="".join(json.dumps(x) + "\n" for x in lines))
    expect(w.submit("big", CY, BIG), "DATA 250")
    expect(w.submit("big", ANN, BIG), "RCPT 550 5.7.1")
    w.holders("big", [CY, DI])


def blocks(w):
    w.run("sender block spam.example 127.0.9.0/24 --comment ticket")
    w.run(f"sender block {EVE} --for {ANN}")
    expect(w.send("spam", STRANGER, "x@sub.spam.example", BOB), "RCPT 550 5.7.1", "blocked")
    expect(w.send("spam", "127.0.9.9", "", BOB, author=PAT), "RCPT 550 5.7.1", "blocked")
    expect(w.send("spam", STRANGER, PAT, BOB, CY, author="x@spam.example", size=300000), "DATA 550 5.7.1", "blocked")
    w.traced("x@sub.spam.example", "sender block spam.example for cluster")
    w.traced("x@spam.example", "with From: x@spam.example: 550")
    expect(w.send("eve", PARTNER, EVE, ANN), "RCPT 550")
    expect(w.send("from-eve", PARTNER, PAT, ANN, BOB, author=EVE), "DATA 250")
    w.holders("from-eve", [BOB])
    w.traced(ANN, f"sender block {EVE} for {ANN}")
    expect(w.lmtp("lmtp", PAT, ANN, BOB, author=EVE), "DATA 550 250")
    w.run(f"alias add both@example.org {ANN} {CY}")
    expect(w.send("by-alias", PARTNER, EVE, "both@example.org"), "DATA 250")
    w.holders("by-alias", [CY])
    check(w.forwarded() == ["dkim", "shared", "spf"], "a blocked message is bounced")
    w.run(f"sender remove {EVE} --for {ANN}")
    expect(w.send("eve", PARTNER, EVE, ANN), "DATA 250")


def allows(w):
    w.run("settings set check.lists bl.example")
    w.run(f"sender allow partner.example strict.example unproven.example --for {ANN}")
    expect(w.send("listed", LISTED, PAT, BOB), "DATA 550", "blocklist")
    expect(w.send("listed", LISTED, "x@unproven.example", ANN), "DATA 550", "blocklist")
    expect(w.send("listed", LISTED, PAT, ANN, BOB, "far@example.org"), "DATA 250")
    w.holders("listed", [ANN])
    w.holders("listed", [BOB], "Junk")
    w.traced("listed@submit", f"sender allow partner.example for {ANN}")
    held = w.json("queue list --quarantined")["queue"]
    check(len(held) == 1, f"quarantined: {held}")
    w.run("queue cancel --quarantined --yes")
    check("listed" not in w.forwarded(), "junk is forwarded")
    expect(w.send("virus", LISTED, PAT, ANN), "DATA 550")
    expect(w.send("dmarc", PARTNER, PAT, ANN, author="x@strict.example"), "DATA 250")
    w.holders("dmarc", [ANN], "Junk")

    w.run("sender block partner.example --for example.org")
    expect(w.send("exception", PARTNER, PAT, ANN), "DATA 250")
    expect(w.send("exception", STRANGER, PAT, ANN), "DATA 550", "blocked")
    w.run("settings set check.greylist 600")
    w.run(f"sender allow 127.0.6.0/24 --for {CY}")
    expect(w.send("grey", STRANGER, "x@none.example", BOB), "DATA 451", "Greylisted")
    expect(w.send("grey", STRANGER, "x@none.example", CY), "DATA 250")


def administration(w):
    before = w.run("export").stdout
    for line in ("sender block ok.example 192.0.2.7/24", "sender block *.example", "sender allow a.example --for nobody@example.org",
                 "sender remove absent.example", f"alias set {ALL}", f"alias set {ALL} --senders anyone members",
                 f"alias set {ALL} --send-as domain", "alias set absent@example.org --senders members"):
        check(w.run(line, ok=False).returncode != 0, f"{line} is accepted")
    check(w.run("export").stdout == before, "bad input changes something")
    entries = w.json("sender list")["entries"]
    check(len(entries) == 7 and {"for": "cluster", "sender": "spam.example", "action": "block", "comment": "ticket"} in entries,
          f"{entries}")

    many = {f"n{i}.example": "block" for i in range(900)}
    w.node.ctl("apply", "-", "--yes", text=json.dumps({"cluster": True, "sender_rules": many}) + "\n" +
               json.dumps({"domain": "example.org", "sender_rules": many}) + "\n")
    check(len(w.json("sender list")["entries"]) == 1804, "the pages of the list do not add up")
    check(len(w.json("sender list --for example.org")["entries"]) == 900, "the pages of one scope do not add up")
    w.run(f"alias set {ALL} --senders anyone --send-as none")
    w.node.ctl("apply", "-", "--yes", "--restore-access", text=before)
    check(w.run("export").stdout == before, "apply does not restore the export")

    for line in ("sender block com", "sender block 0.0.0.0/0", "sender allow ::/0", f"alias set {ALL} --senders nobody@example.org",
                 f"alias set {ALL} --send-as {PAT}"):
        check("Warning: " in w.run(line).stdout, f"no warning: {line}")
    for line in ("sender remove com", "sender block 10.0.0.0/8 a.example",
                 f"alias set {ALL} --senders members {PAT} ann+x@example.net {TEAM}"):
        check("Warning: " not in w.run(line).stdout, f"a needless warning: {line}")


def run(t):
    needs("python3-dkim", "python3-milter")
    w = World(t)
    for part in (local_senders, remote_senders, long_list, blocks, allows, administration):
        part(w)
        t.say(part.__name__)
