"""DMARC aggregate reports are sent once per cluster across changes of leader, and `domain reports` summarizes those that arrive."""
import email
import email.policy
import gzip
import io
import json
import os
import random
import re
import subprocess
import time
import zipfile
from email.message import EmailMessage
from unittest import mock
from xml.etree import ElementTree

import dkim

from support.clock import Clock
from support.cluster import Failure, check, needs, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns, zone_line
from support.mail import Smtp
from support.sink import Sink

DOMAIN, DAY = "example.sg", 86400
HERE, ELSEWHERE = "v=spf1 ip4:127.0.0.1 -all", "v=spf1 ip4:192.0.2.1 -all"
POLICIES = {  # domain: SPF, DMARC
    "good.example": (HERE, "p=reject; rua=mailto:r@good.example,mailto:r@in.good.example,mailto:tiny@good.example!10"),
    "strict.example": (ELSEWHERE, "p=reject; rua=mailto:strict@service.example,mailto:unwilling@good.example"),
    "lame.example": (ELSEWHERE, "p=quarantine; t=y; rua=mailto:lame@service.example"),
    "zero.example": (ELSEWHERE, "p=reject; pct=0; rua=mailto:zero@service.example"),
    "few.example": (ELSEWHERE, "p=quarantine; pct=1; rua=mailto:few@service.example"),
    "quiet.example": (HERE, "p=none"),
    DOMAIN: (ELSEWHERE, f"p=none; rua=mailto:postmaster@{DOMAIN}"),
}
LAME = "lame.example._report._dmarc.service.example"


class Site:
    def __init__(self, t):
        address = f"127.{random.randrange(1, 255)}.6.1"
        self.sink = Sink("mx.service.example", address=address, port=25, keep=True)
        t.cleanups.append(self.sink.end)
        self.keys = dkim_keys()
        records = {"mx.service.example": [("A", address)], "service.example": [], "in.good.example": [],
                   "strict.example._report._dmarc.service.example": [("TXT", "v=DMARC1")],
                   **{f"{name}.example._report._dmarc.service.example": [("TXT", "v=DMARC1")] for name in ("zero", "few")},
                   "list.example": [("TXT", HERE)],
                   LAME: [("TXT", "v=DMARC1; rua=mailto:override@service.example")]}
        for domain, (spf, dmarc) in POLICIES.items():
            records.update({domain: [("TXT", spf)], f"_dmarc.{domain}": [("TXT", f"v=DMARC1; {dmarc}")]})
        for domain in "good.example", "in.good.example", "service.example":
            records[domain].append(("MX", 10, "mx.service.example"))
        records.update({f"{k.selector}._domainkey.good.example": [k.record] for k in self.keys})
        self.dns = Dns(records)
        t.cleanups.append(self.dns.end)
        self.dns.failing.add(LAME)
        self.clock = Clock(t.folder("clock"), t.preset)
        self.clock.advance(DAY - time.time() % DAY + DAY / 2)  # noon, so that the day cannot end by itself
        self.day = int(self.now()) // DAY
        self.cluster = t.cluster(env=self.clock.env, settings=[f"queue.resolvers={self.dns.address}"])
        self.folder = t.folder("reports")
        self.user = self.cluster.add_users(1, DOMAIN)[0]

    def now(self):
        return time.time() + self.clock.offset / 1e9

    def logged(self, event):
        return sum(node.log_text().count(event) for node in self.cluster.nodes)

    def deliver(self, node, sender, data):
        """False if the message is rejected."""
        s = Smtp(node)
        try:
            s.send(sender, [f"postmaster@{DOMAIN}"], data)
            return True
        except Failure as e:
            check("DMARC" in str(e), f"rejected for another reason: {e}")
            return False
        finally:
            s.quit()

    def summary(self, *options, node=0):
        return json.loads(self.cluster.nodes[node].ctl("domain", "reports", DOMAIN, "--json", *options).stdout)


def configure(site):
    first = site.cluster.nodes[0]
    first.ctl("settings", "set", "check.trusted", "none")
    first.ctl("settings", "set", "queue.private", "yes")
    first.ctl("domain", "sign", DOMAIN)
    first.ctl("domain", "postmaster", DOMAIN, site.cluster.users[0])
    for words in ["add"], ["sign"], ["limit", "--max-users", "5"]:  # it sorts first, but reports must not bear a customer's name
        first.ctl("domain", words[0], "customer.example", *words[1:])
    zone = first.ctl("domain", "dns", DOMAIN).stdout
    check(zone.count(f"rua=mailto:postmaster@{DOMAIN}") == 2, f"the rua records do not lead to the postmaster: {zone}")
    for line in zone.splitlines():
        site.dns.records.update({name: [record] for name, record in zone_line(line).items() if "_domainkey" in name})
    check(site.deliver(first, "a@good.example", message("a@good.example", "off by default")), "mail is rejected")
    first.ctl("settings", "set", "check.dmarc_reports", "yes")
    for node in site.cluster.nodes:  # also a read barrier for the settings
        check(f"rua=mailto:postmaster@{DOMAIN}" in node.ctl("domain", "reports", DOMAIN).stdout, "the setup is not explained")
    for words, text in ((["other.example"], "no such domain"), ([DOMAIN, "--since", "never"], "invalid time"),
                        ([DOMAIN, "--limit", "0"], "--limit"), ([DOMAIN, "--address", "r@good.example"], "not delivered")):
        r = first.ctl("domain", "reports", *words, ok=False)
        check(r.returncode != 0 and text in r.stderr, f"domain reports {words}: {r.stderr}")


# ---- sending ----

def message(author, subject):
    return f"From: <{author}>\r\nSubject: {subject}\r\nMessage-ID: <{random.getrandbits(64)}@test>\r\n\r\nText\r\n".encode()


def day_of_mail(site):
    for node in site.cluster.nodes:
        check(site.deliver(node, "a@good.example", message("a@good.example", "SPF")), "aligned mail is rejected")
        check(not site.deliver(node, "a@strict.example", message("a@sub.strict.example", "forged")), "forged mail is accepted")
    first = site.cluster.nodes[0]
    site.deliver(first, "a@good.example", dkim_sign(message("a@good.example", "both"), "good.example", site.keys[:1]))
    site.deliver(first, "a@good.example", message("a@good.example", "Report Domain: example.sg Submitter: good.example"))
    first.ctl("sender", "trust", "list.example", "--for", DOMAIN)
    check(site.deliver(first, "dev@list.example", message("a@strict.example", "post")), "a trusted list is rejected")
    for domain in "lame.example", "quiet.example", "zero.example", DOMAIN, *["few.example"] * 6:
        site.deliver(first, "a@quiet.example", message(f"a@{domain}", "unaligned"))


def report_rows(site, arrival, domain):
    """Checks the message with independent readers, and returns its records."""
    def key(name, timeout=5):
        return "".join(site.dns.records[name.decode().rstrip(".")][0][1:]).encode()
    with mock.patch.object(dkim, "time", mock.Mock(time=site.now)):  # dkimpy rejects signatures from the future
        check(arrival.sender == "" and dkim.verify(arrival.data, dnsfunc=key), f"the report is not signed: {arrival.data}")
    mail = email.message_from_bytes(arrival.data, policy=email.policy.default)
    part, = mail.iter_attachments()
    name = f"{DOMAIN}!{domain}!{site.day * DAY}!{site.day * DAY + DAY - 1}.xml.gz"
    check((part.get_filename(), part.get_content_type()) == (name, "application/gzip"), f"attachment {part.items()}")
    root = ElementTree.fromstring(gzip.decompress(part.get_content()))
    subject = f"Report Domain: {domain} Submitter: {DOMAIN} Report-ID: <{root.findtext('.//{*}report_id')}>"
    check(mail["Subject"] == subject, f"subject {mail['Subject']}")
    path = os.path.join(site.folder, name)
    with open(path, "wb") as f:
        f.write(part.get_content())
    r = subprocess.run(["dmarc-cat", "-N", path], text=True, capture_output=True, timeout=60)
    check(f"Domain: {domain}" in r.stdout and "127.0.0.1" in r.stdout, f"dmarc-cat: {r.stdout}{r.stderr}")
    fields = ("count", "header_from", "disposition", "policy_evaluated/{*}dkim", "policy_evaluated/{*}spf", "type", "selector")
    return sorted(tuple(record.findtext(".//{*}" + f) for f in fields) for record in root.iterfind("{*}record"))


def sent_once(site):
    def recipients():
        return sorted(r for a in site.sink.arrivals for r in a.recipients)

    def queue_is_empty():
        return json.loads(site.cluster.leader().ctl("queue", "stats", "--json").stdout)["messages"] == 0
    site.clock.advance(DAY / 2 + 60)
    wait_for(lambda: all("name=dmarc-report." in n.log_text() for n in site.cluster.nodes), 30, "a node did not save its counts")
    site.clock.advance(3.5 * 3600)
    wait_for(lambda: site.logged("DMARC reports sent"), 30, "no reports are sent")
    expected = ["few@service.example", "r@good.example", "r@in.good.example", "strict@service.example", "zero@service.example"]
    wait_for(queue_is_empty, 30, "reports stay in the queue")
    check(recipients() == expected, f"reports went to {recipients()}")

    # The day is unfinished. The next leader continues it, and must skip the domains that are marked as sent.
    old = site.cluster.leader()
    site.dns.failing.clear()
    old.kill()
    site.clock.advance(2 * 3600)  # the fingerprints of the first messages expire
    old.start()
    expected = sorted(expected + ["override@service.example"])
    wait_for(lambda: "override@service.example" in recipients(), 60, "the postponed report is not sent")
    site.cluster.wait_well()
    wait_for(lambda: site.logged("DMARC reports sent") >= 2, 30, "the day is not finished")
    check(site.logged("tiny@good.example") == 1, "a finished domain was processed again")
    wait_for(queue_is_empty, 30, "reports stay in the queue")
    check(recipients() == expected, f"after the change of leader, reports went to {recipients()}")

    arrivals = {a.recipients[0]: a for a in site.sink.arrivals}
    for to, domain, rows in (
            ("r@good.example", "good.example", [("1", "good.example", "pass", "pass", "pass", None, site.keys[0].selector),
                                                ("3", "good.example", "pass", "fail", "pass", None, None)]),
            ("strict@service.example", "strict.example", [("1", "strict.example", "none", "fail", "fail", "trusted_forwarder", None),
                                                          ("3", "sub.strict.example", "reject", "fail", "fail", None, None)]),
            ("zero@service.example", "zero.example", [("1", "zero.example", "quarantine", "fail", "fail", "policy_test_mode", None)]),
            ("override@service.example", "lame.example", [("1", "lame.example", "none", "fail", "fail", "policy_test_mode", None)])):
        found = report_rows(site, arrivals[to], domain)
        check(found == rows, f"the report about {domain} has {found}")
    few = {(row[2], row[5]) for row in report_rows(site, arrivals["few@service.example"], "few.example")}
    check(few - {("quarantine", None)} == {("none", "other")}, f"the report about pct=1 has {few}")  # all six selected: 1 in 10^12
    own = site.summary()
    check((own["dmarc"]["reports"], own["dmarc"]["failed"], own["duplicates"]) == (1, 1, 0), f"our own report: {own}")


def late_counts_discarded(site):
    """A node that is away at midnight causes no second report."""
    def saved(node):
        return f"name=dmarc-report.{site.day + 1:06}." in node.log_text()

    def reports():
        return sum(a.recipients == ["strict@service.example"] for a in site.sink.arrivals)
    leader, late = site.cluster.leader(), site.cluster.follower()
    before, passes = reports(), site.logged("DMARC reports sent")
    for node in leader, late:
        site.deliver(node, "a@strict.example", message("a@strict.example", "forged"))
    late.pause()
    site.clock.advance(DAY - site.now() % DAY + 60)
    wait_for(lambda: saved(leader), 30, "the leader did not save its counts")
    site.clock.advance(3.5 * 3600)
    wait_for(lambda: site.logged("DMARC reports sent") > passes and reports() > before, 30, "no report is sent")
    late.resume()
    wait_for(lambda: site.logged("late report data discarded"), 60, "the late counts are not discarded")
    check(reports() == before + 1, "there is a second report")


# ---- receiving ----

def aggregate(site, report_id, source, count, result):
    disposition = "none" if result == "pass" else "reject"
    return (f"<feedback><report_metadata><org_name>Good</org_name><report_id>{report_id}</report_id><date_range>"
            f"<begin>{site.day * DAY}</begin><end>{site.day * DAY + DAY - 1}</end></date_range></report_metadata>\n"
            f"<policy_published><domain>{DOMAIN}</domain></policy_published><record><row><source_ip>{source}</source_ip>"
            f"<count>{count}</count><policy_evaluated><disposition>{disposition}</disposition><dkim>{result}</dkim>"
            "<spf>fail</spf></policy_evaluated></row></record></feedback>").encode()


def tls_report(site):
    begin, end = (time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(site.day * DAY + s)) for s in (0, DAY - 1))
    return json.dumps({
        "organization-name": "Good\x1b[2J", "report-id": "t", "date-range": {"start-datetime": begin, "end-datetime": end},
        "policies": [{"policy": {"policy-domain": DOMAIN},
                      "summary": {"total-successful-session-count": 8, "total-failure-session-count": 2},
                      "failure-details": [{"result-type": "certificate-expired", "failed-session-count": 2}]}]}).encode()


def zipped(data):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("report.xml", data)
    return file.getvalue()


def report_deliver(site, domain, kind, data):
    mail = EmailMessage(email.policy.SMTP)
    mail["From"], mail["Subject"] = f"reports@{domain}", f"Report Domain: {DOMAIN}"
    mail.add_attachment(data, *kind.split("/"), filename="attached")
    check(site.deliver(site.cluster.nodes[0], f"reports@{domain}", mail.as_bytes()), "a report is rejected")


def summarized(site):
    first = aggregate(site, 1, "192.0.2.1", 10, "pass")
    report_deliver(site, "good.example", "application/gzip", gzip.compress(first))
    report_deliver(site, "good.example", "text/xml", first)
    report_deliver(site, "good.example", "application/zip", zipped(aggregate(site, 2, "192.0.2.2", 4, "fail")))
    report_deliver(site, "good.example", "application/tlsrpt+gzip", gzip.compress(tls_report(site)))
    report_deliver(site, "lame.example", "text/xml", aggregate(site, 3, "192.0.2.3", 1000, "fail"))
    s = site.summary("--since", "7d", node=1)
    check({k: s["dmarc"][k] for k in ("reports", "passed", "failed", "rejected")} == dict(reports=3, passed=10, failed=5, rejected=4), s)
    check([row["source"] for row in s["sources"]] == ["192.0.2.2", "127.0.0.1", "192.0.2.1"], s)
    check(s["tls_failures"] == [{"type": "certificate-expired", "host": "", "sessions": 2}] and s["tls"]["passed"] == 8, s)
    check((s["duplicates"], s["unauthenticated"], s["complete"]) == (1, 1, True), s)
    check(site.summary("--unauthenticated", "--address", site.user)["dmarc"]["failed"] == 1005, "--unauthenticated has no effect")
    check(site.summary("--since", "1h")["reporters"] == [], "--since has no effect")
    report_deliver(site, "good.example", "application/zip", zipped(b" " * (33 << 20)))
    text = site.cluster.nodes[2].ctl("domain", "reports", DOMAIN).stdout
    check("\x1b" not in text and re.search(r"lame\.example +no +dmarc", text), text)
    check(re.search(r"INBOX +\d+ +attached +larger than 32 MiB", text), f"the unreadable report is not named: {text}")


def run(t):
    needs("dmarc-cat")
    site = Site(t)
    configure(site)
    day_of_mail(site)
    sent_once(site)
    t.say("each authorized address got one signed report, although the leader died during the day's reports")
    summarized(site)
    t.say("received reports are summarized; duplicate, unauthenticated and unreadable ones are set apart")
    late_counts_discarded(site)
