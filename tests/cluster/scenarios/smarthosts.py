"""Relaying through providers: OAuth, routes by sender, DKIM per route, rewritten forwards, and a hidden client address.

The smarthost and the token endpoint are mocks. python3-dkim verifies the signatures. Without --quick, a real rspamd seals a forward."""
import base64
import email
import email.policy
import http.server
import json
import pathlib
import re
import threading
import urllib.parse

import dkim

from support.cluster import check, free_base, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.health import wait_no_problem, wait_problem
from support.mail import Smtp
from support.rspamd import Rspamd
from support.signatures import publish
from support.sink import Sink, certificate
from support.smtp import send
from support.submit import Submit, message

ONE, TWO, RELAY, FAR, STRANGER = "one.example", "two.example", "relay.example", "pat@far.example", "sam@other.example"


class TokenEndpoint(http.server.BaseHTTPRequestHandler):
    """Each token replaces the previous one at the smarthost."""

    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        good = form == {"grant_type": "client_credentials", "client_id": "app", "client_secret": "right&secret",
                        "scope": "https://outlook.office365.com/.default"}
        answer = {"error": "invalid_client", "error_description": "AADSTS7000215: Invalid client secret provided."}
        if good:
            self.server.issued += 1
            self.server.sink.login = (f"relay@{ONE}", f"token{self.server.issued}" + "x" * 2000)
            answer = {"token_type": "Bearer", "expires_in": 3599, "access_token": self.server.sink.login[1]}
        self.send_response(200 if good else 401)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *args):
        pass


class World:
    def __init__(self, t):
        self.t, self.cert, self.dns = t, certificate(t.folder("relay"), RELAY), Dns()
        self.dns.records["other.example"] = [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]
        self.usual, self.own = self.sink(), self.sink()
        t.cleanups.append(self.dns.end)
        self.cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={self.dns.address}", f"queue.ca_file={self.cert[0]}"])
        self.node = self.cluster.nodes[0]
        self.ann, self.cy = self.cluster.add_users(2, ONE)
        self.bob = self.cluster.add_users(1, TWO)[-1]
        self.ctl = self.node.ctl
        self.ctl("settings", "set", "queue.hosts", f"{RELAY} 127.0.0.1")
        self.ctl("domain", "sign", ONE)
        publish(self.dns, json.loads(self.ctl("domain", "dns", ONE, "--json").stdout)["records"], "._domainkey.")
        for domain in ONE, TWO:
            self.ctl("alias", "add", f"info@{domain}", FAR)

    def sink(self, **options):
        sink = Sink(RELAY, cert=self.cert, keep=True, **options)
        self.t.cleanups.append(sink.end)
        return sink

    def route(self, options="", sink=None):
        usual = f"host=[{RELAY}]:{self.usual.port}"
        self.ctl("settings", "set", "queue.routes", "-",
                 text=f"* {usual}\npartner.example {usual}\n@{ONE} host=[{RELAY}]:{(sink or self.own).port} {options}\n")

    def submit(self, name, user, to=FAR, sender=None):
        send(Submit(self.node, user), user if sender is None else sender, [to], message(name, user, to))

    def receive(self, sender, recipients, data, service="lmtp"):
        send(Smtp(self.node, service), sender, recipients, data)

    def key(self, name, timeout=5):
        return "".join(self.dns.records[name.decode().rstrip(".")][0][1:]).encode()

    def signatures(self, data):
        fields = email.message_from_bytes(data).get_all("DKIM-Signature", [])
        check(all(dkim.DKIM(data).verify(i, self.key) for i in range(len(fields))), "a signature does not verify")
        return sorted(dkim.util.parse_tag_value(f.encode())[b"a"].decode() for f in fields)


def arrival(sink, name):
    wait_for(lambda: name in sink.by_name, 60, f"{name} does not arrive at its smarthost")
    return sink.by_name[name][0]


def quoted_password(w):
    sink = w.sink(login=("relay", 'a b; "c" \\'))
    w.route(r'user=relay password="a b; \"c\" \\"; x.example user=u password=p; y.example user=u password=p;q', sink)
    w.ctl("settings", "add", "queue.routes", "z.example", "hold=yes")  # decrypts and encrypts the others
    entries = json.loads(w.ctl("settings", "get", "queue.routes", "--json").stdout)["entries"]
    check(len(entries) == 6 and all(re.search(r"password=sealed:[\w=-]+$", e) for e in entries[2:5]), f"stored: {entries}")
    w.submit("quoted", w.ann)
    arrival(sink, "quoted")


def routes_by_sender(w):
    w.route()
    w.submit("own", w.ann)
    w.submit("receipt", w.ann, sender="")
    w.submit("other", w.bob)
    w.submit("partner", w.ann, "pat@partner.example")
    w.receive(STRANGER, [f"info@{ONE}"], message("forward", STRANGER, FAR))
    w.receive(w.ann, [f"info@{TWO}"], message("forged", w.ann, FAR))
    for sink, names in (w.own, ("own", "receipt", "forward")), (w.usual, ("other", "partner", "forged")):
        for name in names:
            arrival(sink, name)
    check(f"From: <{STRANGER}>".encode() in arrival(w.own, "forward").data, "From changes without rewrite=")


def signatures_by_route(w):
    rsa, ed = "rsa-sha256", "ed25519-sha256"
    for choice, expected in {"all": [ed, rsa], "rsa": [rsa], "ed25519": [ed], "none": []}.items():
        w.route(f"dkim={choice}")
        w.submit(choice, w.ann)
        found = w.signatures(arrival(w.own, choice).data)
        check(found == expected, f"dkim={choice}: {found}")


def forwards_are_rewritten(w):
    keys = dkim_keys()
    for kind, sink in ("bdat", w.own), ("7bit", w.sink(extensions=[])):
        w.route("dkim=rsa rewrite=yes", sink)
        for lines in 1, 40000:
            name, text = f"{kind}{lines}", "".join(f".Grüße {i}\r\n" for i in range(lines))
            data = (f"From: =?utf-8?q?S=C3=A4m?= <{STRANGER}>\r\nSender: <list@other.example>\r\nMessage-ID: <{name}@x>\r\n"
                    f"MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n{text}")
            w.receive(STRANGER, [f"info@{ONE}"], dkim_sign(data.encode(), "other.example", keys))
            got = arrival(sink, name)
            parsed = email.message_from_bytes(got.data, policy=email.policy.default)
            check([(a.display_name, a.addr_spec) for f in parsed.get_all("From") for a in f.addresses]
                  == [("Säm (forwarded)", f"info@{ONE}")], got.data[:1500])
            check(parsed["Reply-To"].addresses[0].addr_spec == STRANGER and not parsed["Sender"], got.data[:1500])
            check(parsed.get_content().splitlines() == text.splitlines(), f"{name}: the text has changed")
            check((got.sender, w.signatures(got.data)) == (f"postmaster@{ONE}", ["rsa-sha256"]), got.sender)


def empty_senders_are_rewritten(w):
    for n, (value, sender) in enumerate((("yes", w.cy), (f"relay@{ONE}", f"relay@{ONE}"))):
        sink, stranger = w.sink(), f"s{n}@other.example"
        w.route(f"rewrite={value}", sink)
        w.ctl("sieve", "put", w.cy, "away", "-", "--activate", text=f'require "vacation"; vacation "Away"; redirect "{FAR}";')
        w.receive(stranger, [w.cy], message("redirected", stranger, w.cy))
        wait_for(lambda s=sink: len(s.arrivals) == 2, 60, "the redirect and the auto-reply do not arrive")
        check([a.sender for a in sink.arrivals] == [sender] * 2, [a.sender for a in sink.arrivals])
        w.receive("", [f"info@{ONE}"], message("bounce", "mailer-daemon@other.example", FAR))
        check(arrival(sink, "bounce").sender == f"SRS0=none@{ONE}", "a forwarded bounce can bounce again")


def oauth(w):
    endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), TokenEndpoint)
    sink = w.sink(extensions=["AUTH XOAUTH2"])
    endpoint.issued, endpoint.sink, sink.login = 0, sink, ("", "")
    threading.Thread(target=endpoint.serve_forever, daemon=True).start()
    w.t.cleanups.append(endpoint.shutdown)

    def route(secret):
        file = {"tenant_id": "t", "client_id": "app", "client_secret": secret, "token_uri": f"http://127.0.0.1:{endpoint.server_port}/t"}
        encoded = base64.b64encode(json.dumps(file, indent=40).encode()).decode()
        w.route(f"auth=oauth user=relay@{ONE} password={encoded}", endpoint.sink)
        for command in ("settings", "list"), ("audit",):
            check(encoded[:40] not in w.ctl(*command, "--json").stdout, f"{command} shows the credentials")

    w.ctl("settings", "set", "queue.schedule", "1s")
    route("wrong")
    for i in range(4):
        w.submit(f"oauth{i}", w.ann)
    check("AADSTS7000215" in wait_problem(w.node, "smarthost-login-refused")[0], "the status lacks the provider's reason")
    route("right&secret")
    check([arrival(sink, f"oauth{i}").user for i in range(4)] == [f"relay@{ONE}"] * 4 and endpoint.issued == 1, endpoint.issued)
    wait_no_problem(w.node, "smarthost-login-refused")
    sink.end()
    endpoint.sink = w.sink(extensions=["AUTH XOAUTH2"], port=sink.port)
    endpoint.sink.login = ("", "the token is revoked")
    w.submit("renewed", w.ann)
    check(arrival(endpoint.sink, "renewed").user and endpoint.issued == 2, endpoint.issued)


def client_is_hidden(w):
    w.route()
    check(b"from client.example ([127.0.0.1])" in arrival(w.own, "own").data, "the client is hidden by default")
    w.ctl("settings", "set", "received.hide_client", "yes")
    w.submit("hidden", w.ann)
    data = arrival(w.own, "hidden").data
    check(b"Received: from" in data and b"127.0.0.1" not in data and b"client.example" not in data, data)
    wait_for(lambda: "from 127.0.0.1" in w.ctl("trace", "<hidden@submit>").stdout, 30, "the trace lacks the client's address")
    w.receive(STRANGER, [f"info@{ONE}"], message("shown", STRANGER, FAR))
    check(b"[127.0.0.1]" in arrival(w.own, "shown").data, "the address of a remote server is hidden")


def rspamd_seals(w):
    """With the configuration in docs/guide/spam-filtering.md."""
    key, folder = dkim_keys()[0], pathlib.Path(w.t.folder("rspamd"))
    w.dns.records[f"arc._domainkey.{ONE}"] = [key.record]
    rspamd = Rspamd(free_base(4) + 1, str(folder), w.dns.address)
    w.t.cleanups.append(rspamd.close)
    rspamd.end()
    (folder / "arc.key").write_bytes(key.private)
    (folder / "local.d/arc.conf").write_text(f'use_domain = "{ONE}";\nselector = "arc";\npath = "{folder}/arc.key";\nuse_esld = false;\n'
                                             "sign_inbound = true;\nsign_local = true;\nallow_hdrfrom_mismatch = true;\n")
    rspamd.begin()
    wait_for(rspamd.answers, 600, "rspamd does not answer", every=0.5)
    with open(f"{w.cluster.dir}/node1/maild.conf", "a") as config:
        config.write(f"[filter]\nrspamd = 127.0.0.1:{rspamd.port}\n")
    w.ctl("settings", "set", "check.trusted", "none")
    w.node.stop()
    w.node.start()
    w.cluster.wait_well()
    w.receive(STRANGER, [f"info@{ONE}"], message("sealed", STRANGER, f"info@{ONE}"), "smtp")
    result = dkim.arc_verify(arrival(w.own, "sealed").data, dnsfunc=w.key)
    check(result[0] == dkim.CV_Pass, result)


def route_follows_rename(w):
    w.ctl("domain", "rename", ONE, "new.example", "--yes")
    w.submit("renamed", w.ann.replace(ONE, "new.example"))
    arrival(w.own, "renamed")


def route_does_not_outlive_its_domain(w):
    w.ctl("domain", "add", "bücher.example")
    w.ctl("settings", "add", "queue.routes", "@xn--bcher-kva.example", "tls=may")
    others = "".join(line for line in w.ctl("export").stdout.splitlines(True) if not re.search('"domain": ?"(bü|xn--)', line))
    for words in ("domain", "alias", "remove", ONE), ("domain", "remove", "Bücher.example"), ("apply", "-", "--prune"):
        r = w.ctl(*words, "--yes", text=others, ok=False)
        check(r.returncode and "has the route @" in r.stdout + r.stderr, r)
    w.ctl("settings", "remove", "queue.routes", "@xn--bcher-kva.example")
    w.ctl("domain", "remove", "bücher.example", "--yes")


def route_needs_its_domain(w):
    route = "@Typo.example tls=may"
    line = json.dumps({"setting": "queue.routes", "value": f"@{ONE} tls=may;{route}"}) + "\n"
    for words in ("settings", "set", "queue.routes", route), ("settings", "add", "queue.routes", *route.split()), ("apply", "-", "--yes"):
        r = w.ctl(*words, text=line, ok=False)
        check(r.returncode and "@typo.example is not a local domain" in r.stdout + r.stderr, r)
    w.ctl("apply", "-", "--yes", text=line + json.dumps({"domain": "typo.example"}) + "\n")
    said = w.ctl("domain", "rename", "typo.example", "right.example", "--no-alias", "--yes", ok=False)
    check(said.returncode and "has the route @" in said.stdout + said.stderr, said)


def system_cas_verify(w):
    """Without ca_file. The node reads them at its first handshake, whether or not that one needs them."""
    untrusted = Sink(RELAY, cert=certificate(w.t.folder("untrusted"), RELAY), keep=True)
    w.t.cleanups.append(untrusted.end)
    w.node.configure("queue", ca_file=None)
    w.cluster.env["SSL_CERT_FILE"] = w.cert[0]
    for modes in ("may", "verify"), ("verify",):
        w.node.stop()
        w.node.start()
        w.cluster.wait_well()
        for mode in modes:
            w.route(f"tls={mode}", sink := w.sink())
            w.submit(mode, w.ann)
            arrival(sink, mode)
    w.route("tls=verify", untrusted)
    w.submit("untrusted", w.ann)
    wait_for(lambda: "self-signed certificate" in w.ctl("queue", "list", "--json").stdout, 60, "the certificate is not refused")
    check(not untrusted.by_name, "mail went to a host with an untrusted certificate")


def run(t):
    w = World(t)
    for step in (quoted_password, routes_by_sender, signatures_by_route, forwards_are_rewritten, empty_senders_are_rewritten, oauth,
                 client_is_hidden,
                 *([] if t.quick else [rspamd_seals]), route_follows_rename, route_does_not_outlive_its_domain,
                 route_needs_its_domain, system_cas_verify):
        step(w)
        t.say(step.__name__)
