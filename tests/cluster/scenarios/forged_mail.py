"""Mail that spoofs a local domain is junked or rejected, trusted lists get past DMARC, and the DNS check advises the next policy."""
import gzip
import json
import re
import smtplib
import time
from email.message import EmailMessage
from email.policy import SMTP

from support import upgrading
from support.checks import same
from support.cluster import PASSWORD, check, needs, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap
from support.mailctl import ask

ANN, BOB, BOSS = (f"{name}@example.org" for name in ("ann", "bob", "boss"))
OWN, LIST, MAILER, STRANGER, OLD, PRINTER = (f"127.0.{n}.1" for n in range(5, 11))
POST = dict(source=LIST, sender="dev-bounces@list.example")
DAY = 86400


def spf(address):
    return [("TXT", f"v=spf1 ip4:{address} -all")]


class World:
    def __init__(self, t):
        self.keys = dkim_keys()[:1]
        self.dns = Dns({"example.org": spf(OWN), "list.example": spf(LIST), "mailer.example": spf(MAILER),
                        "old.example": [("A", OLD)], "rsa._domainkey.example.org": [self.keys[0].record],
                        "rsa._domainkey.list.example": [self.keys[0].record],
                        "_dmarc.example.org": [("TXT", "v=DMARC1; p=none")], "_dmarc.mailer.example": [("TXT", "v=DMARC1; p=none")],
                        "_dmarc.strict.example": [("TXT", "v=DMARC1; p=reject")],
                        "_dmarc.trial.example": [("TXT", "v=DMARC1; p=reject; pct=0")]})
        self.dns.failing.add("lame.example")
        t.cleanups.append(self.dns.end)
        self.node = t.cluster(settings=[f"queue.resolvers={self.dns.address}"]).nodes[0]
        self.sent = 0
        for line in "domain add example.org", "domain alias add example.net example.org", "settings set check.trusted none":
            self.run(line)
        for user in ANN, BOB:
            self.node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        self.imap = {user: Imap(self.node, user) for user in (ANN, BOB)}

    def run(self, line, ok=True):
        return self.node.ctl(*line.split(), ok=ok)

    def json(self, line):
        return json.loads(self.run(line + " --json", ok=False).stdout)

    def send(self, text, source, sender, recipients):
        with smtplib.SMTP("127.0.0.1", self.node.port["smtp"], "client.example", 60, (source, 0)) as client:
            try:
                client.sendmail(sender, recipients, text)
            except smtplib.SMTPDataError as e:
                return str(e.smtp_code)

    def expect(self, wanted, author, source=STRANGER, sender="eve@evil.example", to=(ANN,), signer=None, before=""):
        """wanted: the reply code, or each recipient's mailbox. before: header fields that are added after signing."""
        self.sent += 1
        self.id = f"m{self.sent}@forged.test"
        text = (f"From: {author}\r\n" * (author is not None) + f"Subject: test\r\nMessage-ID: <{self.id}>\r\n\r\nText\r\n").encode()
        if signer:
            text = dkim_sign(text, signer, self.keys, (b"relaxed", b"relaxed"))
        got = self.send(before.encode() + text, source, sender, to) or " ".join(
            mailbox for user in to for mailbox in ("INBOX", "Junk")
            if any(self.id.encode() in message for _, message in self.imap[user].fetch_all(mailbox)[1]))
        check(got == wanted, f"{before}From: {author[:200] if author else None}, by {sender} at {source}: {got}, not {wanted}")

    def traced(self, text):
        wait_for(lambda: text in self.run(f"trace {self.id} --json", ok=False).stdout, 30, f"the trace of {self.id} lacks {text}")


def actions(w):
    w.run("domain spoofing cluster off")
    w.expect("INBOX", BOSS)
    w.expect("Junk", "pat@trial.example")
    w.run("domain spoofing cluster default")
    w.run("domain add later.example")
    w.expect("Junk", "boss@later.example")
    w.traced("spoofed=later.example")
    w.run("domain spoofing later.example off")
    w.expect("INBOX", "boss@later.example")
    w.expect("Junk", BOSS)
    w.run("domain spoofing example.org reject")
    w.expect("550", BOSS, before="List-Id: <dev.list.example>\r\n", **POST)
    w.expect("451", BOSS, sender="x@lame.example")
    w.expect("INBOX", BOSS, OWN, BOSS)
    w.expect("INBOX", "news@sub.example.org", signer="example.org")
    for author in "pat@notexample.org", "pat@example.org.evil.example", f'"{BOSS} via list" <dev@list.example>':
        w.expect("INBOX", author)


def scripts(w):
    """A user's script neither takes a forgery out of Junk, nor makes one."""
    def script(text):
        w.node.ctl("sieve", "put", ANN, "rules", "-", "--activate", text=f'require ["fileinto", "mailbox", "editheader"]; {text}')

    def expect_rewritten():
        copies = [text for _, text in w.imap[BOB].fetch_all("INBOX")[1] if w.id.encode() in text]
        check(len(copies) == 1 and copies[0].startswith(b"Return-Path: ") and
              re.findall(r"\nFrom: (.*)\r", copies[0].decode()) == [f'"boss via {ANN}" <{ANN}>'], f"the redirected copy: {copies}")
    w.run("domain spoofing example.org junk")
    w.run(f"sender allow {BOSS} --for {ANN}")
    script(f'fileinto "INBOX"; fileinto :create "Boss"; keep; redirect "{BOB}";')
    for author in BOSS, "pat@trial.example":
        w.expect("Junk", author)
    w.traced("stays in Junk")
    check("Boss" not in w.run(f"mailbox list {ANN}").stdout, "a forgery is filed")
    w.expect("INBOX", "pat@plain.example")
    script('fileinto "Trash";')
    w.expect("", BOSS)
    script(f'deleteheader "From"; addheader "From" "boss@example.net"; redirect "{BOB}";')
    w.expect("", "pat@plain.example")
    expect_rewritten()
    script(f'redirect "{BOB}";')
    w.run(f"sender trust {STRANGER} --for {ANN}")
    w.expect("", BOSS)
    expect_rewritten()
    w.run(f"sender remove {BOSS} {STRANGER} --for {ANN}")
    script("keep;")
    w.run("domain spoofing example.org reject")


def disguises(w):
    w.run("settings set check.dmarc mark")
    crowd = ", ".join(f"a@n{i}.example" for i in range(150)).replace(", ", ",\r\n ")
    for author in ("Boss <BOSS@Example.ORG.>", "boss@example.net", "boss@a.b.example.org", "boss@ｅxample.org", "boss@example (x) . org",
                   f"eve@evil.example, {BOSS}", f"{BOSS} <eve@evil.example>", f'"{BOSS}"', f'"{BOSS}", eve@evil.example',
                   f"{BOSS}:;", f'"Boss <{BOSS}>', f"Boss <{BOSS}", f"({BOSS})", "=?utf-8?q?boss=40example=2Eorg?=",
                   f"<{BOSS}@evil.example>", f"{BOSS}\\", f"{crowd}, {BOSS}"):
        w.expect("550", author)
    w.expect("550", "eve@evil.example", before=f"From: {BOSS}\r\n")
    w.expect("550", BOSS, before="From: eve@evil.example\r\n")
    w.expect("550", ANN, signer="example.org", before=f"From: {BOSS}\r\n")
    w.expect("550", None, before=f"Sender: {BOSS}\r\n")
    w.expect("550", None, sender=BOSS)
    w.run("settings set check.dmarc obey")


def exemptions(w):
    w.run(f"domain spoofing example.org --except Mailer.Example dev-bounces@list.example {PRINTER}")
    w.expect("INBOX", BOSS, MAILER, "b@mailer.example")
    w.expect("550", BOSS, STRANGER, "b@mailer.example")
    w.expect("INBOX", BOSS, **POST)
    w.expect("550", BOSS, LIST, "other@list.example")
    w.expect("INBOX", "boss@example.net", PRINTER)
    w.expect("550", "pat@strict.example", MAILER, "b@mailer.example")

    state = {"scope": "example.org", "action": "reject", "effective": "reject",
             "except": ["mailer.example", "dev-bounces@list.example", f"{PRINTER}/32"]}
    exported = w.run("export").stdout
    for line in "--except *.example", "--except com", "--except none a.example", "drop":
        check(w.run(f"domain spoofing example.org {line}", ok=False).returncode, f"{line} is accepted")
    cleared = w.json("domain spoofing example.org default --except none")
    check(cleared == {**state, "action": "default", "effective": "junk", "except": []}, f"{cleared}")
    w.node.ctl("apply", "-", "--yes", text=exported)
    check(w.json("domain spoofing example.org") == state, f"after apply: {w.json('domain spoofing example.org')}")
    w.run("domain spoofing example.org --except none")

    for server in OLD, "old.example:2525":
        w.run(f"domain old-server example.org {server}")
        w.expect("INBOX", BOSS, OLD, BOSS)
        w.expect("550", BOSS, STRANGER, BOSS)
    w.run("domain old-server example.org none")
    w.expect("550", BOSS, OLD, BOSS)
    w.run(f"settings set relay.networks {PRINTER}")
    w.expect("INBOX", BOSS, PRINTER, BOSS)


def trusted_lists(w):
    said = w.run(f"sender allow list.example --for {ANN}").stdout
    check("mailctl sender trust" in said, f"sender allow does not explain its limits: {said}")
    w.expect("550", "pat@strict.example", **POST)
    w.traced(f"sender allow list.example for {ANN} has no effect: From fails DMARC")
    w.run(f"sender trust list.example --for {ANN}")
    for author in "pat@strict.example", BOSS:
        w.expect("INBOX", author, **POST)
        w.expect("INBOX", author, sender=POST["sender"], signer="list.example")
        w.expect("INBOX Junk", author, to=(ANN, BOB), **POST)
        w.expect("550", author, to=(BOB,), **POST)
        w.expect("550", author, sender=POST["sender"])
    w.traced("has no effect: the sender is not authenticated")
    w.expect("Junk", "pat@strict.example", before="From: eve@evil.example\r\n", **POST)
    w.traced("does not override")
    w.run(f"sender allow list.example {LIST} --for {BOB}")
    w.expect("INBOX", "pat@strict.example", to=(BOB,), **POST)
    w.run(f"sender trust {STRANGER} --for example.org")
    w.expect("INBOX INBOX", "pat@strict.example", sender="pat@strict.example", to=(ANN, BOB))
    check('"list.example": "trust"' in w.run("export").stdout.replace('":"', '": "'), "a trust entry is not exported")


def other_domains(w):
    """What one customer trusts does not reach another's users by an alias or a forward."""
    cy, source = "cy@customer.example", "127.0.11.1"
    w.run("domain add customer.example")
    w.node.ctl("user", "add", cy, "--password-stdin", text=PASSWORD + "\n")
    w.imap[cy] = Imap(w.node, cy)
    for line in f"sender trust {source} --for customer.example", f"alias add in@customer.example {BOB}", f"user forward {cy} {BOB}":
        w.run(line)
    w.expect("550", "pat@strict.example", source, to=("in@customer.example",))
    w.expect("INBOX", "pat@strict.example", source, to=(cy,))
    w.traced("the recipient does not trust the sender")
    check(not any(w.id.encode() in message for _, message in w.imap[BOB].fetch_all("INBOX")[1]), "forged mail is forwarded")
    w.run(f"sender trust {source} --for {BOB}")
    w.imap[cy] = w.imap["in@customer.example"] = w.imap[BOB]
    for address in cy, "in@customer.example":
        w.expect("INBOX", "pat@strict.example", source, to=(address,))


def report_send(w, days_ago, count, result, source=MAILER):
    begin = int(time.time()) - days_ago * DAY
    xml = (f"<feedback><report_metadata><org_name>Mailer</org_name><report_id>{days_ago}</report_id><date_range><begin>{begin}</begin>"
           f"<end>{begin + DAY - 1}</end></date_range></report_metadata><policy_published><domain>example.org</domain></policy_published>"
           f"<record><row><source_ip>192.0.2.1</source_ip><count>{count}</count><policy_evaluated><disposition>none</disposition>"
           f"<dkim>{result}</dkim><spf>fail</spf></policy_evaluated></row></record></feedback>")
    mail = EmailMessage(SMTP)
    mail["From"], mail["Subject"] = "dmarc@mailer.example", "Report Domain: example.org Submitter: mailer.example"
    name = f"mailer.example!example.org!{begin}!{begin + DAY - 1}.xml.gz"
    mail.add_attachment(gzip.compress(xml.encode()), "application", "gzip", filename=name)
    check(not w.send(mail.as_bytes(), source, "dmarc@mailer.example", ["postmaster@example.org"]), "the report is refused")


def advice(w):
    def expect(code, text=""):
        notes = [r for r in w.json("domain check example.org")["records"] if (r["type"], r["state"]) == ("DMARC", "note")]
        check([(r["code"], text in r["what"]) for r in notes] == [(code, True)] * bool(code), f"expected {code} {text}, but got {notes}")
    w.run(f"domain postmaster example.org {BOB}")
    expect(None)
    report_send(w, 1, 60, "pass")
    report_send(w, 20, 60, "pass", OLD)  # unauthenticated
    expect("wait", "60 of 60 reported messages passed in 1 day")
    report_send(w, 7, 40, "pass")
    expect("tighten", "change p=none to p=quarantine")
    w.dns.records["_dmarc.example.org"] = [("TXT", "v=DMARC1; p=quarantine")]
    expect("tighten", "change p=quarantine to p=reject")
    report_send(w, 2, 10, "fail")
    expect("wait", "100 of 110")
    w.dns.records["_dmarc.example.org"] = [("TXT", "v=DMARC1; p=reject")]
    expect(None)


def upgraded(t):
    """The default begins with finalize, which lists the domains that have no action."""
    cluster = upgrading.previous_cluster(t)
    node = cluster.nodes[0]

    def effective():
        return [ask(node, "domain", "spoofing", domain)["effective"] for domain in ("example.org", "example.net")]
    for line in "domain add example.org", "domain add example.net", "domain spoofing example.net off":
        node.ctl(*line.split())
    upgrading.upgrade(cluster)
    same((effective(), upgrading.affected(node)["spoofing-junked"]), (["off", "off"], ["example.org"]), "before finalize")
    upgrading.finalize(cluster)
    same(effective(), ["junk", "off"], "after finalize")
    for line in {"spoofing": "reject", "spoofing_except": ["a.example"]}, {"sender_rules": {"a.example": "allow", "b.example": "trust"}}:
        node.ctl("apply", "-", "--yes", text=json.dumps({"cluster": True, **line}))
    same(effective(), ["reject", "off"], "after apply")


def run(t):
    needs("python3-dkim")
    w = World(t)
    for part in (actions, scripts, disguises, exemptions, trusted_lists, other_domains, advice):
        part(w)
        t.say(part.__name__)
    upgraded(t)
