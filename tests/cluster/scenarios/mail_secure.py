"""Mail hosts are known by what their domains publish (DANE, MTA-STS), or get no mail, and hear what went wrong. Our domains say the same."""
import base64
import collections
import gzip
import hashlib
import http.client
import json
import os
import random
import re
import ssl
import subprocess
import time

from support import unbound
from support.clock import Clock
from support.cluster import check, needs, wait_for
from support.dns import Dns, zone_line
from support.forward import Forward
from support.https import Https
from support.mail import Imap, Refused, Smtp
from support.sink import Sink, certificate
from support.smtp import send
from support.submit import Submit, message

DELIVERED, DEFERRED = "delivered", "deferred"
REPORTS = "tls@reports.example"  # who wants to hear of TLS


def digest(cert):
    """Of the certificate's public key, as TLSA 3 1 1 has it."""
    pem = subprocess.run(["openssl", "x509", "-in", cert[0], "-noout", "-pubkey"], check=True, capture_output=True).stdout
    der = subprocess.run(["openssl", "pkey", "-pubin", "-outform", "DER"], input=pem, check=True, capture_output=True).stdout
    return hashlib.sha256(der).digest()


class World:
    """Domains of one mail host each, and what DNS says of them."""

    def __init__(self, t, first_host=0):
        self.t, self.net = t, f"127.{random.randrange(1, 255)}"  # runs at the same time keep out of each other's way
        self.dns, self.hosts, self.expected = Dns(), first_host, {}
        self.folder = t.folder(f"tls{first_host}")
        self.sinks, self.webs, self.trusted = {}, {}, os.path.join(self.folder, "trusted.pem")
        t.cleanups.append(self.dns.end)

    def certificate(self, name, trusted, expired=False):
        cert = certificate(self.folder, name, expired)
        if trusted:
            with open(self.trusted, "a") as out, open(cert[0]) as f:
                out.write(f.read())
        return cert

    def host(self, name, tls=True, up=True, trusted=False, keep=False, expired=False):
        """A mail host; returns its address and the digest of its key."""
        self.hosts += 1
        address = f"{self.net}.5.{self.hosts}"
        cert = self.certificate(name, trusted, expired) if tls else None
        if up:
            self.sinks[name] = Sink(name, address=address, port=25, cert=cert, keep=keep)
            self.t.cleanups.append(self.sinks[name].end)
        return address, digest(cert) if cert else bytes(32)

    def domain(self, name, outcome, like, tlsa=None, signed=("", "mx."), bogus=None, **host):
        """Mail for it is expected to have that outcome, with `like` in the log's line: how, or why not."""
        domain = f"{name}.example"
        address, key = self.host(f"mx.{domain}", **host)
        self.dns.records[domain] = [("MX", 10, f"mx.{domain}")]
        self.dns.records[f"mx.{domain}"] = [("A", address)]
        if tlsa:
            self.dns.records[f"_25._tcp.mx.{domain}"] = [("TLSA", *tlsa[:3], key if tlsa[3] else bytes(32))]
        self.dns.signed |= {part + domain for part in signed}
        if bogus is not None:
            self.dns.failing.add(bogus + domain)
        self.expected[domain] = outcome, like
        return domain

    def policy(self, domain, mode="enforce", mx=None, age=604800, trusted=True, status=200, up=True, expired=False):
        """What an MTA-STS policy says of it, and how its web server is."""
        self.hosts += 1
        address, name = f"{self.net}.5.{self.hosts}", f"mta-sts.{domain}"
        self.dns.records[f"_mta-sts.{domain}"] = [("TXT", "v=STSv1; id=1;")]
        self.dns.records[name] = [("A", address)]
        text = f"version: STSv1\r\nmode: {mode}\r\nmx: {mx or 'mx.' + domain}\r\nmax_age: {age}\r\n"
        if up:
            self.webs[domain] = Https(address, self.certificate(name, trusted, expired), text, "/.well-known/mta-sts.txt", status=status)
            self.t.cleanups.append(self.webs[domain].end)


def sts(w):
    by_policy, plain = r'verified \(MTA-STS\)"', r'tls="TLSv1.3 \w+"'
    w.policy(w.domain("sts", DELIVERED, by_policy, trusted=True))
    w.policy(w.domain("sts-short", DELIVERED, by_policy, trusted=True), age=3)
    w.policy(w.domain("sts-any", DELIVERED, by_policy, trusted=True), mx="*.sts-any.example")
    w.policy(w.domain("sts-wrong", DEFERRED, r"4\.7\.5 TLS handshake: certificate"))
    w.policy(w.domain("sts-plain", DEFERRED, r"4\.7\.10 ", tls=False))
    w.policy(w.domain("sts-other", DEFERRED, r"4\.7\.5 MX host mx\.sts-other\.example is not listed", trusted=True), mx="a.example")
    # Not to be enforced, or not proven: as without.
    w.policy(w.domain("sts-testing", DELIVERED, plain), mode="testing")
    w.policy(w.domain("sts-unproven", DELIVERED, plain), trusted=False)
    w.policy(w.domain("sts-moved", DELIVERED, plain), status=301)
    w.policy(w.domain("sts-down", DELIVERED, plain), up=False)
    # DANE goes first, whatever the policy says.
    w.policy(w.domain("both", DELIVERED, "verified by DANE", (3, 1, 1, True)), mx="a.example")
    w.policy(w.domain("both-wrong", DEFERRED, r"4\.7\.5 .*TLSA", (3, 1, 1, False), trusted=True))


def dane(w):
    right, wrong = (3, 1, 1, True), (3, 1, 1, False)
    w.domain("right", DELIVERED, "verified by DANE", right)
    w.domain("wrong", DEFERRED, r"4\.7\.5 .*TLSA", wrong)
    w.domain("none", DELIVERED, "tls=.?TLS")
    w.domain("unusable", DELIVERED, "no usable TLSA record", (1, 1, 1, False))
    w.domain("unsigned", DELIVERED, "tls=.?TLS", wrong, signed=())
    w.domain("bogus", DEFERRED, r"4\.7\.5 TLSA lookup for mx\.bogus", right, bogus="_25._tcp.mx.")
    w.domain("bogus-mx", DEFERRED, r"4\.4\.3 MX lookup for bogus-mx", right, bogus="")
    w.domain("plain", DEFERRED, r"4\.7\.10 ", right, tls=False)
    w.domain("down", DEFERRED, r"4\.4\.1 ", right, up=False)
    # The MX answer is not signed: whoever forged it could name a host with records of his own.
    w.domain("half", DELIVERED, "tls=.?TLS", wrong, signed=("mx.",))
    # The first host's records are bogus; the second one is fine.
    second = w.domain("second", DELIVERED, "mx2.second.example.*verified by DANE", wrong, bogus="_25._tcp.mx.")
    address, key = w.host(f"mx2.{second}")
    w.dns.records[second].append(("MX", 20, f"mx2.{second}"))
    w.dns.records[f"mx2.{second}"] = [("A", address)]
    w.dns.records[f"_25._tcp.mx2.{second}"] = [("TLSA", 3, 1, 1, key)]


def aliases(w):
    """Mail hosts that are aliases: TLSA records are where the addresses are, or else by the alias' own name (RFC 7672 2.2.2)."""
    for name, base, signed, right in (("alias-there", "real.", ("", "mx.", "real."), True), ("alias-wrong", "real.", ("", "mx.", "real."), False),
                                      ("alias-here", "mx.", ("", "mx.", "real."), True), ("alias-away", "mx.", ("", "mx."), True)):
        domain = f"{name}.example"
        outcome = (DELIVERED, "verified by DANE") if right else (DEFERRED, r"4\.7\.5 .*TLSA")
        w.domain(name, *outcome, (3, 1, 1, right), signed=signed)
        w.dns.records[f"real.{domain}"] = w.dns.records[f"mx.{domain}"]
        w.dns.records[f"mx.{domain}"] = [("CNAME", f"real.{domain}")]
        w.dns.records[f"_25._tcp.{base}{domain}"] = w.dns.records.pop(f"_25._tcp.mx.{domain}")


def forwards(w, cluster):
    """What an alias sends on for a stranger goes out under an address of ours, which leads back to him, for nobody else."""
    first, second, third = cluster.nodes
    there, stranger = w.sinks["mx.right.example"], w.sinks["mx.none.example"]
    first.ctl("alias", "add", "team@example.sg", "team@right.example")

    def forward(node, name, sender="ann@none.example", alias="team@example.sg"):
        send(Smtp(node), sender, [alias], message(name, sender, alias))
        wait_for(lambda: name in there.by_name, 30, f"{name} is not sent on")
        return there.by_name[name][0].sender

    def warns():
        return "forwards-without-srs" in json.loads(first.ctl("status", "--json", ok=False).stdout)["codes"]

    # A new cluster rewrites into the alias's domain, bulk senders' long addresses too.
    first.ctl("domain", "add", "second.example")
    first.ctl("alias", "add", "team@second.example", "team@right.example")
    bulk = "b" * 70 + "@none.example"
    sender = forward(second, "by-default", bulk, "team@second.example")
    check(re.fullmatch(r"SRS0=\w{6}=\w\w=none\.example=b{70}@second\.example", sender), f"it is forwarded as {sender}")
    before = first.ctl("settings", "get", "queue.srs").stdout
    second.ctl("settings", "set", "queue.srs", "auto")
    check(first.ctl("settings", "get", "queue.srs").stdout == before, "repeating the setting replaces the SRS secret")
    s = Smtp(third)
    s.send("", [sender], message("default-return", "mailer@right.example", sender))
    s.quit()
    wait_for(lambda: "default-return" in stranger.by_name, 30, "a bounce does not reach the original sender")
    check(stranger.by_name["default-return"][0].recipients == [bulk], "a bounce goes to another address")
    check('{"setting": "queue.srs", "value": "auto"}' in first.ctl("export").stdout, "the export has the cluster's SRS secret")
    check(not warns(), "status warns although SRS is on")
    for value in ("off", ""):
        first.ctl("settings", "set", "queue.srs", value)
        check(forward(first, f"unchanged-{value}") == "ann@none.example", f"queue.srs={value}: the sender is rewritten")
        check(warns() == (value == ""), f"queue.srs={value}: wrong warning in status")
    first.ctl("alias", "remove", "team@second.example", "--yes")
    first.ctl("domain", "remove", "second.example", "--yes")
    check(first.ctl("settings", "set", "queue.srs", "elsewhere.example", ok=False).returncode != 0, "a domain of others is taken")
    first.ctl("settings", "set", "queue.srs", "example.sg")
    shown = first.ctl("settings", "get", "queue.srs").stdout
    check("password=sealed:" in shown, f"the secret is not sealed: {shown}")
    sender = forward(second, "rewritten")
    check(re.fullmatch(r"SRS0=\w{6}=\w\w=none\.example=ann@example\.sg", sender), f"it is sent on as {sender}")
    s = Smtp(third)
    s.send("", [sender], message("comes-back", "mailer@right.example", sender))
    s.quit()
    wait_for(lambda: "comes-back" in stranger.by_name, 30, "a notice does not find its way back")
    back = stranger.by_name["comes-back"][0]
    check((back.sender, back.recipients) == ("", ["ann@none.example"]), f"it comes back from {back.sender} to {back.recipients}")
    for forged in (sender.replace("=ann@", "=eve@"), sender.replace("none.example", "right.example")):
        s = Smtp(third)
        try:
            s.send("", [forged], message("forged", "mailer@right.example", forged))
            check(False, f"{forged} is taken")
        except Refused as e:
            check("550 5.1.1" in str(e), f"{forged} is refused with {e}")
        s.quit()


def srs_renewed(first):
    """The nodes reconnect with new certificates for some time after this, and domain check needs all of them: run it last."""
    first.ctl("settings", "set", "queue.srs", "example.sg")
    shown = first.ctl("settings", "get", "queue.srs").stdout
    first.ctl("cluster", "renew")

    def replaced():
        first.ctl("settings", "set", "queue.srs", "example.sg")
        return first.ctl("settings", "get", "queue.srs").stdout != shown
    wait_for(replaced, 60, "the SRS secret is not replaced after cluster renew", every=0.5)


def ours(cluster):
    """Every node tells other servers the same of our hosts, and DNS has the record for it."""
    first, texts = cluster.nodes[0], []
    first.ctl("settings", "set", "clients.server", "mail.example.sg")
    check("mailctl settings set mta_sts" in first.ctl("domain", "dns", "example.sg").stdout, "nobody says how MTA-STS is set up")
    check(first.ctl("settings", "set", "mta_sts", "enforce", ok=False).returncode != 0, "a policy without hosts is taken")
    first.ctl("settings", "set", "mta_sts", "enforce mx1.example.sg mx2.example.sg")
    for n in cluster.nodes:
        n.ctl("domain", "list")  # it has caught up
        web = http.client.HTTPSConnection(n.host, n.port["web"], context=ssl._create_unverified_context(), timeout=10)
        web.request("GET", "/.well-known/mta-sts.txt", headers={"Host": "mta-sts.example.sg"})
        answer = web.getresponse()
        texts.append((answer.status, answer.read().decode()))
        web.close()
    check(texts[0][0] == 200 and texts == texts[:1] * 3 and "mode: enforce\r\n" in texts[0][1] and "mx: mx2.example.sg\r\n" in texts[0][1],
          f"the policy is {texts}")
    records = first.ctl("domain", "dns", "example.sg").stdout
    for like in (r'_mta-sts\.example\.sg\. IN TXT "v=STSv1; id=[0-9a-f]{16};"', r"mta-sts\.example\.sg\. IN CNAME mail\.example\.sg\.",
                 r'_smtp\._tls\.example\.sg\. IN TXT "v=TLSRPTv1; rua=mailto:postmaster@example\.sg"'):
        check(re.search(like, records), f"{like} is not in {records}")


def published(w, first):
    """mailctl domain check finds what domain dns asks for, by what it means, and says what is missing or wrong."""
    domain, here, dns = "example.sg", f"{w.net}.6.", w.dns.records

    def asked(expected):
        r = first.ctl("domain", "check", domain, "--json", ok=False)
        check(r.returncode == expected, f"domain check ends with {r.returncode}: {r.stdout}{r.stderr}")
        return json.loads(r.stdout)["records"]
    bare = asked(1)
    check(any(f["type"] == "DKIM" and f["state"] == "missing" and "_domainkey" in f["write"] for f in bare), f"nobody says what to write: {bare}")
    check({f["code"] for f in bare if f["type"] in ("DKIM", "MX", "DMARC")} == {"absent"}, f"the codes of missing records: {bare}")
    for line in json.loads(first.ctl("domain", "dns", domain, "--json").stdout)["records"]:
        for name, record in zone_line(line["record"]).items():
            dns.setdefault(name, []).append(record)
    for i, name in enumerate(["node1.example", "node2.example", "node3.example", f"mail.{domain}"]):
        dns[name] = [("A", f"{here}{i + 1}")]
        dns[f"{i + 1}.6.{'.'.join(reversed(w.net.split('.')))}.in-addr.arpa"] = [("PTR", name)]
        w.t.cleanups.append(Forward((f"{here}{i + 1}", 25), [(first.host, first.port["smtp"])]).end)
    policy = "version: STSv1\r\nmode: enforce\r\nmx: node1.example\r\nmx: node2.example\r\nmx: node3.example\r\nmax_age: 1209600\r\n"
    web = Https(f"{here}4", w.certificate(f"mta-sts.{domain}", True), policy, "/.well-known/mta-sts.txt")
    w.t.cleanups.append(web.end)
    first.ctl("settings", "set", "mta_sts", "enforce node1.example node2.example node3.example")
    wrong = [f for f in asked(1) if f["state"] not in ("right", "note")]
    check([f["name"] for f in wrong] == [f"_mta-sts.{domain}"], f"another policy has another id alone: {wrong}")
    dns.update({name: [record] for name, record in zone_line(wrong[0]["write"]).items()})
    asked(0)

    def key():
        return next(name for name in dns if name.endswith(f"._domainkey.{domain}"))
    mx, spf = [r for r in dns[domain] if r[0] == "MX"], [r for r in dns[domain] if r[0] == "TXT"]
    for name, records, kind, state, like in (
            (domain, mx, "SPF", "missing", "no record"),
            (domain, mx + [("TXT", f"v=spf1 ip4:{here}0/24 ~all")], "SPF", "right", ""),
            (domain, mx + [("TXT", f"v=spf1 ip4:{here}1 ip4:{here}2 ~all")], "SPF", "wrong", f"{here}3"),
            (domain, mx + spf * 2, "SPF", "wrong", "one valid record"),
            (domain, mx[:2] + spf, "MX", "missing", "node3.example"),
            (domain, spf + [("MX", 5, f"mail.{domain}")], "MX", "wrong", "MTA-STS"),
            (domain, mx + spf + [("MX", 50, "mx.none.example")], "MX", "wrong", "mx.none.example"),
            (domain, [("MX", 0, ".")] + spf, "MX", "wrong", "null MX"),
            (key(), [("TXT", "v=DKIM1; p=AAAA")], "DKIM", "wrong", "a different key"),
            (key(), [tuple(s.replace("v=DKIM1; k=rsa", "k=ed25519") for s in dns[key()][0])], "DKIM", "wrong", "key type does not match"),
            (key(), [("TXT", "v=DKIM1; p=")], "DKIM", "missing", "revoked"),
            (f"_dmarc.{domain}", [("TXT", "v=DMARC1; p=reject; rua=mailto:a@b.example")], "DMARC", "right", "reject"),
            (f"_dmarc.{domain}", [("TXT", "v=DMARC1; p=none")] * 2, "DMARC", "wrong", "multiple records"),
            (f"_smtp._tls.{domain}", [("TXT", "v=TLSRPTv1; rua=https://a.example/")], "TLS-RPT", "right", "a.example"),
            (f"_imaps._tcp.{domain}", [("SRV", 0, 1, 993, "elsewhere.example")], "SRV", "wrong", "elsewhere"),
            (f"_caldavs._tcp.{domain}", [("SRV", 0, 1, 8443, "sogo.example")], "SRV", "note", "sogo.example"),
            (f"_carddavs._tcp.{domain}", [("TXT", "path=/SOGo/dav/")], "TXT", "note", "different path"),
            (f"_jmap._tcp.{domain}", [], "SRV", "note", "no record"),
            (f"autoconfig.{domain}", [("A", f"{here}4")], "CNAME", "right", ""),
            (f"autoconfig.{domain}", [("A", f"{here}1")], "CNAME", "wrong", "wrong host"),
            (f"mta-sts.{domain}", [("A", f"{here}9")], "MTA-STS", "wrong", "fetch"),
            ("node2.example", [], "A, AAAA", "missing", "address"),
            (f"2.6.{'.'.join(reversed(w.net.split('.')))}.in-addr.arpa", [("PTR", "customer.isp.example")], "PTR", "wrong", "node2.example")):
        kept, dns[name] = dns[name], records
        found = [f for f in json.loads(first.ctl("domain", "check", domain, "--json", ok=False).stdout)["records"] if f["type"] == kind]
        check(any(f["state"] == state and like in f["what"] for f in found), f"{name} {records}: not {state}, {like}: {found}")
        dns[name] = kept
    web.text = "no policy"
    wrong = [(f["name"], f["write"]) for f in asked(1) if f["state"] == "wrong"]
    check(wrong == [(f"mta-sts.{domain}", None)], f"a record is to be written that is there: {wrong}")
    web.text = policy
    # Any node will do for mail programs, whichever one is asked, as long as the operator names no host.
    first.ctl("settings", "set", "clients.server", "")
    kept, dns[f"autoconfig.{domain}"] = dns[f"autoconfig.{domain}"], [("A", f"{here}2")]
    found = [f for f in asked(1) if f["type"] == "CNAME"]
    check([f["state"] for f in found] == ["right"], f"{first.name} wants mail programs for itself: {found}")
    dns[f"autoconfig.{domain}"] = kept
    first.ctl("settings", "set", "clients.server", f"mail.{domain}")
    w.dns.failing.add(f"_dmarc.{domain}")
    check([f["type"] for f in asked(4) if f["state"] == "unknown"] == ["DMARC"], "DNS that fails is taken for missing records")
    w.dns.failing.clear()


def own_tlsa(w, cluster):
    """Each node's record is of the key that it shows itself, whichever one is asked."""
    (first, second), dns, name = cluster.nodes[:2], w.dns.records, "_25._tcp.node2.example"
    shared, own = [os.path.join(os.path.dirname(cluster.ca), f) for f in ("cert.pem", "key.pem")], w.certificate("node2.example", False)
    with open(own[0], "r+") as f, open(cluster.ca) as ca:
        whole = ssl.PEM_cert_to_DER_cert(f.read())
        f.write(ca.read())

    def shows(cert, line):
        second.configure("tls", certificate=cert[0], key=cert[1])
        second.reload()
        wait_for(lambda: line in first.ctl("domain", "dns", "example.sg").stdout, 30, f"domain dns does not print {line}")

    def wrong():
        found = json.loads(first.ctl("domain", "check", "example.sg", "--json", ok=False).stdout)["records"]
        return [f["write"] for f in found if f["type"] == "TLSA" and f["state"] != "right"]
    old, key, above = digest(shared), digest(own), digest([cluster.ca])
    line = f"{name}. IN TLSA 3 1 1 {key.hex()}"
    shows(own, line)
    for records, right in (([(3, 1, 1, old)], False), ([(3, 1, 1, old), (3, 1, 1, key)], True), ([(2, 1, 1, above)], True),
                           ([(3, 1, 1, above), (2, 1, 1, key), (1, 1, 1, key), (3, 9, 9, b"")], False),
                           ([(3, 0, 2, hashlib.sha512(whole).digest())], True), ([], True)):
        dns[name] = [("TLSA", *r) for r in records]
        check(wrong() == ([] if right else [line]), f"TLSA {records} is not {'right' if right else 'wrong'}")
    dns["_25._tcp.mail.example.sg"] = [("TLSA", 3, 1, 1, old)]
    check(wrong() == [line.replace("node2.example", "mail.example.sg")], "behind a balancer one node's key is enough")
    shows(w.certificate("another.example", False), "; no TLSA for node2.example")
    shows(shared, f"{name}. IN TLSA 3 1 1 {old.hex()}")


def reported(w, cluster, clock):
    """When the day is over, each domain that wants to hears once what the cluster's mail met there, signed."""
    sink, wanted = w.sinks["mx.reports.example"], set(w.wanted)
    now = time.time()
    clock.advance(86400 - now % 86400 + 60)  # the day is over, and all nodes tell what they have counted
    time.sleep(2.5)
    clock.advance(5 * 3600)
    wait_for(lambda: sink.arrivals, 30, "there are no reports", every=0.01)
    cluster.leader().ctl("leader", "transfer")  # the next leader goes on where this one was

    def reports():
        return [a for a in list(sink.arrivals) if b"tlsrpt" in a.data]

    def met():
        """{(domain, kind of policy, result): sessions}, result "" for those that were well."""
        out = collections.Counter()
        for a in reports():
            packed = base64.b64decode(re.search(rb"json.gz\"\r\n\r\n(.*?)\r\n\r\n--", a.data, re.S).group(1))
            for p in json.loads(gzip.decompress(packed))["policies"]:
                where = p["policy"]["policy-domain"], p["policy"]["policy-type"]
                out[(*where, "")] += p["summary"]["total-successful-session-count"]
                for f in p.get("failure-details", []):
                    out[(*where, f["result-type"])] += f["failed-session-count"]
        return out
    expected = {("right.example", "tlsa", ""), ("wrong.example", "tlsa", "validation-failure"), ("bogus.example", "tlsa", "dnssec-invalid"),
                ("plain.example", "tlsa", "starttls-not-supported"), ("none.example", "no-policy-found", ""),
                ("sts.example", "sts", ""), ("sts-wrong.example", "sts", "certificate-not-trusted"),
                ("sts-testing.example", "sts", "certificate-not-trusted"), ("sts-other.example", "sts", "validation-failure"),
                ("sts-moved.example", "sts", "sts-policy-fetch-error")}
    wait_for(lambda: expected <= {k for k, n in met().items() if n}, 30, lambda: f"reports lack {expected - set(met())}: {met()}", every=0.3)
    check({k[0] for k in met()} <= wanted, f"reports that nobody wants: {sorted({k[0] for k in met()} - wanted)}")
    check(max(sink.names().values()) == 1, f"some are sent twice: {sink.names()}")
    posted = w.webs["reports"].posted
    wait_for(lambda: posted, 30, "no report is posted")
    check(all(p[:2] == ("/tls?of=right", "application/tlsrpt+gzip") for p in posted), f"posted: {posted}")
    check(json.loads(gzip.decompress(posted[0][2]))["policies"][0]["policy"]["policy-domain"] == "right.example", "another report is posted")
    for a in reports():
        check(b"d=example.sg" in a.data and b"TLS-Required: No" in a.data and a.sender == "", f"a report as it should not be: {a.data}")
    return len(reports())


def rotated(cluster, user, clock):
    """Old keys get successors, once, and postmaster hears what to publish."""
    first = cluster.nodes[0]

    def keys():
        records = json.loads(first.ctl("domain", "dns", "example.sg", "--json").stdout)["records"]
        return sorted(r["record"] for r in records if "_domainkey" in r["record"])
    first.ctl("domain", "postmaster", "example.sg", user)
    before = keys()
    clock.advance(2 * 86400)

    def renewed():  # with each change the leader looks anew: DNS may have told it something else half a minute ago, and its clock is new
        for days in "0", "1":
            first.ctl("settings", "set", "queue.rotate", days)
            time.sleep(1)
        return len(keys()) > len(before)
    wait_for(renewed, 60, lambda: f"no new keys: {keys()}", every=0.3)
    check(len(keys()) == len(before) + 2, f"too many keys: {keys()}")

    def told():
        return [m for _, m in Imap(first, user).fetch_all("INBOX")[1] if b"Publish the new DKIM keys for example.sg" in m]
    wait_for(told, 30, "postmaster is not told", every=0.3)
    fresh = [k for k in keys() if k not in before]
    check(len(told()) == 1 and all(k.split()[0].encode() in told()[0] for k in fresh), f"postmaster is told {told()}")


def logged(cluster, domain, name="someone"):
    """What became of the first attempt, as the node that made it logged it."""
    for n in cluster.nodes:
        for line in n.log_text().splitlines():
            if re.search(r"\bdelivery\b", line) and f"{name}@{domain}" in line:
                return line
    return ""


def submit(node, to):
    user = node.cluster.users[0]
    send(Submit(node, user), user, [to], message(to.replace("@", "-"), user, to))


def all_tried(w, cluster):
    """A message to each domain: the log says what is expected, and its hosts have it or have not."""
    cluster.nodes[0].ctl("settings", "set", "queue.private", "yes")  # all hosts are on this machine
    cluster.nodes[0].ctl("settings", "set", "queue.schedule", "1h")
    for i, domain in enumerate(w.expected):
        submit(cluster.nodes[i % 3], f"someone@{domain}")
    for domain, (outcome, like) in w.expected.items():
        wait_for(lambda: logged(cluster, domain), 60, lambda: f"mail for {domain} is not tried", every=0.2)
        line = logged(cluster, domain)
        check(re.search(rf"status=.?{outcome}", line) and re.search(like, line), f"{domain}: not {outcome}, {like}: {line}")
        got = sum(f"someone-{domain}" in sink.by_name for sink in w.sinks.values())
        check(got == (outcome == DELIVERED), f"{got} hosts have the mail for {domain}: {line}")


def validated(t):
    """The same domains in zones that are signed indeed, behind unbound; and what has expired. Prints what was done."""
    needs(*unbound.PACKAGES)
    w = World(t, first_host=100)
    for domains in (dane, aliases, sts):
        domains(w)
    stale = w.domain("expired-zone", DEFERRED, r"4\.4\.3 MX lookup for expired-zone", (3, 1, 1, True))
    w.domain("expired", DELIVERED, "verified by DANE", (3, 1, 1, True), expired=True)
    w.policy(w.domain("sts-expired", DEFERRED, r"4\.7\.5 .*expired", trusted=True, expired=True))
    w.policy(w.domain("sts-web-expired", DELIVERED, r'tls="TLSv1.3 \w+"'), expired=True)
    w.policy(w.domain("sts-unsigned", DELIVERED, r"verified \(MTA-STS\)", signed=(), trusted=True))
    w.policy(w.domain("sts-host-down", DEFERRED, r"4\.4\.1 ", up=False))
    resolver = unbound.Unbound(t.folder("unbound"))
    t.cleanups.append(resolver.end)
    resolver.publish(unbound.zone_lines(w.dns.records), w.dns.signed, forged=w.dns.failing, expired=[stale])
    cluster = t.cluster(settings=[f"queue.resolvers={resolver.address}", "queue.dnssec=yes", f"queue.ca_file={w.trusted}"])
    cluster.add_users(1, "example.sg")
    all_tried(w, cluster)
    for domain, (outcome, _) in w.expected.items():
        how = re.search(r' tls="(.*?)"' if outcome == DELIVERED else r' reply="(.*)"', logged(cluster, domain))
        print(f"    {domain:24} {outcome:10} {how.group(1)}")
    print(f"MAIL-SECURE domains={len(w.expected)} wrong=0")


def run(t):
    w = World(t)
    dane(w)
    aliases(w)
    sts(w)
    w.wanted = [d for d in w.expected if d not in ("unsigned.example", "both.example")]
    w.dns.records.update({f"_smtp._tls.{d}": [("TXT", f"v=TLSRPTv1; rua=mailto:{REPORTS}")] for d in w.wanted + ["reports.example"]})
    w.domain("reports", DELIVERED, "tls=.?TLS", (3, 1, 1, False), keep=True)  # what is wrong there holds up no report
    del w.expected["reports.example"]
    w.hosts += 1  # one domain wants them over HTTPS, too
    w.dns.records["_smtp._tls.right.example"] = [("TXT", f"v=TLSRPTv1; rua=mailto:{REPORTS},https://web.reports.example/tls?of=right")]
    w.dns.records["web.reports.example"] = [("A", f"{w.net}.5.{w.hosts}")]
    w.webs["reports"] = Https(f"{w.net}.5.{w.hosts}", w.certificate("web.reports.example", True), "Thanks", "/")
    t.cleanups.append(w.webs["reports"].end)
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(env=clock.env, settings=[f"queue.resolvers={w.dns.address}", "queue.dnssec=yes",
                                  f"queue.ca_file={w.trusted}"])
    user, first = cluster.add_users(1, "example.sg")[0], cluster.nodes[0]
    all_tried(w, cluster)
    t.say(f"{len(w.expected)} domains: each got its mail, or did not, for the right reason")
    delivered = time.monotonic()

    # What was done stands in the attempt, and in the trace.
    rows = json.loads(first.ctl("queue", "list", "--json", "--recipient", "someone@wrong.example").stdout)["queue"]
    tried = json.loads(first.ctl("queue", "show", str(rows[0]["id"]), "--json").stdout)["attempts"][0]
    check("TLSA" in tried["reply"] and tried["host"] == "mx.wrong.example", f"the attempt says {tried}")
    told = first.ctl("trace", "someone@right.example").stdout
    check("verified by DANE" in told, f"the trace says {told}")

    # A policy holds for as long as it said, whether or not anybody can take it out of DNS or off the web; then no longer.
    for domain in ("sts.example", "sts-short.example"):
        w.webs[domain].end()
        del w.dns.records[f"_mta-sts.{domain}"]
    first.ctl("queue", "flush")  # forgets what DNS said
    wait_for(lambda: time.monotonic() - delivered > 3, 10, "time stands still")
    for domain, holds in (("sts.example", True), ("sts-short.example", False)):
        submit(cluster.nodes[list(w.expected).index(domain) % 3], f"later@{domain}")
        wait_for(lambda: logged(cluster, domain, "later"), 30, lambda: f"no second mail for {domain}", every=0.2)
        line = logged(cluster, domain, "later")
        check("status=delivered" in line and ("(MTA-STS)" in line) == holds, f"{domain}, later: {line}")
    last = cluster.nodes[(list(w.expected).index("sts.example") + 1) % 3]  # one that never fetched it, and has just started
    last.stop()
    last.start()
    wait_for(last.ready, 30, "a node does not come back")
    submit(last, "again@sts.example")
    wait_for(lambda: logged(cluster, "sts.example", "again"), 30, "no third mail for sts.example", every=0.2)
    check("(MTA-STS)" in logged(cluster, "sts.example", "again"), f"a node that starts anew: {logged(cluster, 'sts.example', 'again')}")
    t.say("without its web server a policy holds until it ends, on every node")

    ours(cluster)
    t.say("other servers are told how to know our hosts")

    forwards(w, cluster)
    t.say("what is sent on comes back to its sender alone")

    first.ctl("domain", "sign", "example.sg")
    published(w, first)
    own_tlsa(w, cluster)
    t.say("what our domain publishes is found, and what is wrong with it")
    t.say(f"{reported(w, cluster, clock)} reports tell others what their mail hosts are like")
    rotated(cluster, user, clock)
    t.say("keys that sign mail get successors")
    srs_renewed(first)
    if not t.quick:
        validated(t)
