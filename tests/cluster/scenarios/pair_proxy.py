"""Clients of one cluster's domain connect to a paired cluster: mail protocols, JMAP, DAV, web logins, relay clients, ACME, outages
and revocation."""
import base64
import contextlib
import imaplib
import json
import os
import poplib
import re
import smtplib
import socket
import ssl
from http.client import HTTPConnection
from typing import Any, Callable

from support.acme import Authority
from support.api import COOKIE, PREFIX, Api
from support.certificates import all_show, rows
from support.cluster import PASSWORD, Failure, Skipped, check, free_base, wait_for
from support.dav import Dav, event
from support.dns import Dns, zone_line
from support.jmap import SESSION, Jmap
from support.mail import Imap, ImapNo, Packed, Pop3
from support.managesieve import ManageSieve, literal, plain
from support.oidc import CLIENT_SECRET, package_folder, providers_start, token_login
from support.pairing import paired_clusters, wait_route
from support.relay_client import Client, bare, expect
from support.sink import Sink
from support.totp import enrolled
from support.transfers import DOWNLOADS, Transfers, imap_append, jmap_upload
from support.web_sso import Visitor, begin, finish

DOMAIN, SOURCE = "far.example", "127.0.7.7"
ANN, BOB, LOCAL = f"user1@{DOMAIN}", f"user2@{DOMAIN}", "user1@near.example"
PRINTER, SCANNER, OUTSIDE = "127.0.7.8", f"scanner@{DOMAIN}", "someone@outside.example"
SMALL = f"From: {ANN}\r\nSubject: Hello\r\n\r\nText\r\n".encode()
LARGE = SMALL + base64.encodebytes(os.urandom(3 << 20)).replace(b"\n", b"\r\n")


def refused(wanted: str, action: Callable[..., Any], *args: Any) -> None:
    try:
        action(*args)
    except (Failure, ImapNo, smtplib.SMTPException) as e:
        check(wanted in str(e), f"{args}: {e}, not {wanted}")
    else:
        raise Failure(f"{args} is not refused with {wanted}")


def rest_of(client: Any) -> bytes:
    """Until the server closes."""
    lines = []
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while True:
            lines.append(client.wire.line())
    client.wire.close()
    return b"".join(lines)


def submission(node: Any) -> smtplib.SMTP:
    smtp = smtplib.SMTP("localhost", node.port["submission"], "laptop.example", 60, (SOURCE, 0))
    smtp.starttls(context=node.cluster.tls)
    smtp.ehlo()
    return smtp


def logins(front: Any, owner: Any) -> None:
    owner.ctl("settings", "set", "relay.networks", SOURCE)
    with submission(front) as smtp:
        refused("535", smtp.auth, "PLAIN", lambda _=None: f"\0{BOB}\0wrong")
        check(smtp.mail(ANN)[0] == 530, "the client's address allows relaying")
        smtp.user, smtp.password = ANN, PASSWORD
        smtp.auth("LOGIN", smtp.auth_login)
        check(re.search(rf"(?m)^(?=.*{ANN})(?=.*{SOURCE}).*TLS", owner.ctl("session", "list").stdout), "the owner does not list it")
        smtp.sendmail(ANN, [ANN], SMALL)
    for node in front, owner:
        wait_for(lambda: f'"login failed" account={BOB} client={SOURCE}' in node.log_text(), 30, "the failure is not logged")
    pop = poplib.POP3_SSL("localhost", front.port["pop3s"], timeout=60, context=front.cluster.tls)
    pop.user(ANN)
    check(b"1 messages" in pop.pass_(PASSWORD) and b"ESMTPSA" in b"".join(pop.retr(1)[1]), "POP3 lacks the message")
    pop.quit()
    with imaplib.IMAP4("localhost", front.port["imap"], 60) as imap:
        imap.starttls(front.cluster.tls)
        imap.authenticate("PLAIN", lambda _: f"\0{ANN.upper()}\0{PASSWORD}".encode())
        check(imap.select() == ("OK", [b"1"]), "IMAP lacks the message")
    with contextlib.closing(ManageSieve(front, tls=front.cluster.tls)) as sieve:
        sieve.ok(plain(ANN) + b'\r\nPUTSCRIPT "s" ' + literal(b"keep;"))
        check(sieve.reply().status == "OK" and sieve.script(b"s") == b"keep;", "a pipelined PUTSCRIPT")
    client = Imap(front)
    refused("AUTHENTICATIONFAILED", client.login, BOB, "")
    client.login(LOCAL)
    client.do("UNAUTHENTICATE")
    client.login(BOB)
    client.do("UNAUTHENTICATE")
    client.begin(f'LOGIN {LOCAL} "{PASSWORD}"')
    check(rest_of(client).startswith(b"* BYE"), "the owner passes a login back")
    client = Imap(front, BOB)
    owner.ctl("user", "lock", BOB)
    check(b"* BYE" in rest_of(client), "locking the user leaves the session")
    owner.ctl("user", "unlock", BOB)


def streams(front: Any, owner: Any) -> None:
    imap = Imap(front)
    imap.begin(f'LOGIN {BOB} "{PASSWORD}"')
    imap.begin("APPEND INBOX {}", LARGE)
    imap.begin("SELECT INBOX")
    tags = [imap.begin("FETCH 1 BODY.PEEK[]") for _ in range(8)]
    imap.begin("LOGOUT")
    Imap(front, BOB).logout()  # meanwhile the buffers fill
    check(sum(r[1:2] == [LARGE] for r in imap.finish(tags[-1])) == 8 and b"* BYE" in rest_of(imap), "pipelined commands")
    imap = Imap(front)
    imap.begin(f'LOGIN {BOB} "{PASSWORD}"\r\nlast STATUS INBOX (MESSAGES)')
    socket.socket.shutdown(imap.wire.sock, socket.SHUT_WR)
    check(b"last OK" in rest_of(imap), "a client that half-closes gets no answer")
    imap = Imap(front, BOB)
    imap.do("COMPRESS DEFLATE")
    imap.wire.sock = Packed(imap.wire.sock)
    imap.append("Sent", LARGE[:300000])
    check(imap.fetch_all("Sent")[1][0][1] == LARGE[:300000], "COMPRESS")
    imap.idle()
    with contextlib.closing(Imap(owner, BOB)) as direct:
        direct.append("Sent", SMALL)
    check(b"EXISTS" in imap.response()[0], "IDLE")
    imap.close()


def reuse(front: Any, owner: Any) -> None:
    """The next client on a link gets nothing of one that has left during a response."""
    def is_reused() -> bool:
        gone = Imap(front, BOB)
        gone.select("INBOX")
        gone.begin("FETCH 1 BODY.PEEK[]<0.500000>")
        gone.wire.line()
        gone.close()
        before = owner.metric("merlion_pair_connections_total")
        imap = Imap(front, ANN)
        check(imap.untagged == 0 and len(imap.fetch_all("INBOX")[1][0][1]) < 10000, "output for the previous client")
        imap.logout()
        return bool(owner.metric("merlion_pair_connections_total") == before)
    for _ in range(5):
        wait_for(is_reused, 60, "each login has a new link")


def jmap_and_dav(front: Any, owner: Any) -> None:
    ann, dav = Jmap(front, ANN), Dav(front, ANN)
    check(f":{front.port['web']}/" in ann.session()["apiUrl"], "the session's URLs lead away")
    for body in LARGE, iter([LARGE[:5], LARGE[5:]]):
        check(ann.download(ann.upload(body)["blobId"]) == LARGE, "an upload differs")
    with ann.events() as stream:
        ann.on(owner).call("Mailbox/set", create={"new": {"name": "New"}})
        check("Mailbox" in stream.state()[ann.account], "no push")
    with contextlib.closing(ann.connect()) as connection:
        for method, user in ("GET", ANN), ("GET", BOB), ("GET", LOCAL), ("HEAD", ANN), ("GET", ANN):
            connection.request(method, SESSION, headers=Jmap(front, user).fields)
            response = connection.getresponse()
            check((user.encode() in response.read()) == (method == "GET") and not response.will_close, f"{method} as {user}")
            check(("script-src 'none'" in str(response.headers)) == (user != LOCAL), "the owner could run scripts here")
    wrong = Jmap(front, ANN, "wrong").http("POST", ann.path("uploadUrl", accountId=ann.account), LARGE[:100000])
    check(wrong.status == 401 and "Basic" in wrong.headers["WWW-Authenticate"], f"a wrong password: {wrong.status}")
    path = dav.calendar + "a.ics"
    dav.put(path, event("a")).ok()
    check(dav.get(path) == dav.on(owner).get(path) and dav.delete(path).status == 204, "DAV")


def web(front: Any, owner: Any) -> None:
    owner.ctl("settings", "set", "clients.server", "owner.example imaps:993 submissions:465 https:443")
    owner.ctl("settings", "set", "mta_sts", "enforce owner.example")
    for path, host, body in ((f"/mail/config-v1.1.xml?emailaddress={ANN}", None, None),
                             ("/.well-known/mta-sts.txt", f"mta-sts.{DOMAIN}", None),
                             ("/autodiscover/autodiscover.xml", None, f"<EMailAddress>{ANN}</EMailAddress>".encode())):
        check(b"owner.example" in Jmap(front).http("POST" if body else "GET", path, body, {"Host": host}).body, path)
    owner.ctl("role", "grant", ANN, "auditor")
    api = Api(front)
    check(api.login(ANN, PASSWORD)["role"] == "user", "a role passes through the proxy")
    check(Jmap(front, web=api, listener="https").http("GET", SESSION).status == 403, "webmail on the console's port")
    for user in LOCAL, ANN:
        api.login(user, PASSWORD)
        for node in front, owner:
            check(api.on(node).call("session show")["address"] == user and Jmap(node, web=api).call("Mailbox/get")["list"], user)
    api.call("session end")
    secret = json.loads(owner.ctl("user", "reset-link", BOB, "--json").stdout)["path"].split("/")[-1]
    api.call("link redeem", secret=secret, password="a second long password")
    api.call("password change", address=BOB, current="a second long password", password="a third long password")


def networks(front: Any, owner: Any) -> None:
    """The owner judges the client's address, not that of the cluster in front."""
    for allowed, status in ("127.0.0.0/22", 401), (SOURCE, 200):
        owner.ctl("user", "networks", ANN, "--all", allowed, "--yes")
        check(Jmap(front, ANN, source=SOURCE).http("GET", SESSION).status == status, f"JMAP with a limit to {allowed}")
        api = Api(front, source=SOURCE)
        check(api.request(*api.encode("session create", {"address": ANN, "password": PASSWORD})).status == status, "a web login")
        with submission(front) as smtp:
            reply = smtp.docmd("AUTH PLAIN", base64.b64encode(f"\0{ANN}\0{PASSWORD}".encode()).decode())
            check(reply[0] == (235 if status == 200 else 535), f"submission with a limit to {allowed}: {reply}")
    owner.ctl("user", "networks", ANN, "--all", "default", "--yes")


def short_logins(front: Any, owner: Any) -> None:
    """Both clusters have a user1, and a login without a domain is that of logins.domain at either."""
    check(front.ctl("settings", "set", "logins.domain", "outside.example", ok=False).returncode, "a domain of neither cluster")
    for node in front, owner:
        node.ctl("settings", "set", "logins.domain", DOMAIN)
    for node in front, owner:
        with submission(node) as smtp:
            smtp.login("user1", PASSWORD)
            check((smtp.mail(LOCAL)[0], smtp.mail(ANN)[0]) == (553, 250), "submission as another user")
        with contextlib.closing(Imap(node, "user1")) as imap:
            check(len(imap.fetch_all("INBOX")[1]) == 1, "IMAP as another user")
        pop = Pop3(node, "user1")
        check(pop.stat() == 1, "POP3 as another user")
        pop.quit()
        with contextlib.closing(ManageSieve(node, "user1", node.cluster.tls)) as sieve:
            check(sieve.script(b"s") == b"keep;", "ManageSieve as another user")
        check(Jmap(node, "user1").session()["username"] == ANN, "JMAP as another user")
        check(Dav(node, "user1").propfind(Dav(node, ANN).calendar, "D:displayname"), "DAV as another user")
        api = Api(node)
        api.login("user1", PASSWORD, second_factor=False)
        check(api.call("session show")["address"] == ANN, "a web login as another user")
    refused("AUTHENTICATIONFAILED", Imap, front, "user1", "wrong")


def scan(node: Any, sender: str = SCANNER, to: str = OUTSIDE, text: Any = None, service: str = "smtp", source: str = PRINTER) -> str:
    return str(Client(node.port[service], source).attempt(sender, to, text))


def relay_clients(t: Any, dns: Any, front: Any, owner: Any) -> None:
    """The cluster of the sender's domain decides and sends, whichever the client reaches."""
    sink = Sink("outside.example", keep=True)
    t.cleanups.append(sink.end)
    owner.ctl("settings", "set", "queue.hosts", f"outside.example 127.0.0.1:{sink.port}")
    owner.ctl("domain", "sign", DOMAIN)
    for row in json.loads(owner.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"]:
        dns.records.update({name: [r] for name, r in zone_line(row["record"]).items() if "_domainkey" in name})
    front.ctl("settings", "set", "relay.networks", PRINTER)
    expect(scan(front), "550 5.7.1", "relay.senders")  # the owner does not list the client
    expect(scan(front, service="submission"), "553 5.7.1")
    front.ctl("settings", "set", "relay.senders", DOMAIN)
    expect(scan(front), "250")  # by its own rule
    expect(scan(front, source=SOURCE), "550 5.7.1", "not hosted here")  # only the owner lists that one
    with Client(owner.port["smtp"], SOURCE) as smtp:
        check(smtp.mail(SCANNER, ["XRELAY"])[0] == 555, "a client may use the link's parameter")
    owner.ctl("settings", "set", "relay.networks", PRINTER)
    owner.ctl("alias", "add", f"staff@{DOMAIN}", BOB, "--senders", BOB)
    for node in front, owner:
        expect(scan(node, f"staff@{DOMAIN}", service="submission"), "553 5.7.1")
        expect(scan(node, f"staff@{DOMAIN}"), "550 5.7.1", "relay.senders")
    front.ctl("settings", "set", "relay.senders", "local")
    for node, service in (front, "smtp"), (front, "submission"), (owner, "smtp"):
        name = f"scan {node is front} {service}"
        with Client(node.port[service], PRINTER) as smtp:
            check(smtp.mail("boss@bank.example")[0] == (250 if service == "smtp" else 553), "a sender of neither cluster")
            smtp.rset()
            for _ in range(2):
                no = smtp.sendmail(SCANNER, [OUTSIDE, BOB, LOCAL, f"nobody@{DOMAIN}", "a%b.example@outside.example"], bare(name, SCANNER),
                                   ["RET=HDRS", "ENVID=a+2Bb"], ["NOTIFY=FAILURE", "ORCPT=rfc822;first@outside.example"])
                check([code for code, _ in no.values()] == [550, 550], f"{name}: {no}")
        sent = wait_for(lambda: [a for a in sink.arrivals if name.encode() in a.data], 60, f"{name} is not relayed")[0]
        check(f"d={DOMAIN}".encode() in sent.data and PRINTER.encode() in sent.data and b"Bcc:" not in sent.data, f"{name}: {sent.data}")
        check(all(p in " ".join(sent.parameters) for p in ("RET=HDRS", "ENVID=a+2Bb", "ORCPT=rfc822;first@")), f"{name}: {sent.parameters}")
        with contextlib.closing(Imap(front, LOCAL)) as imap:
            wait_for(lambda: any(name.encode() in m for _, m in imap.fetch_all("INBOX")[1]), 60, f"{name} is not delivered")
        expect(scan(node, text=bare("forged", "boss@bank.example"), service=service), "550 5.7.1", "relay.senders")
    owner.ctl("settings", "set", "relay.rate", "2")
    check(any(scan(front).startswith("450 4.7.1") for _ in range(4)), "the owner's limit does not apply")
    owner.ctl("settings", "set", "relay.rate", "0")


def certificates(authority: Any, front: Any, owner: Any) -> None:
    """The CA reaches the other cluster, which answers for shared names only."""
    def proof(host: str, token: str) -> str:
        with contextlib.closing(HTTPConnection(front.host, front.port["webplain"], timeout=60)) as http:
            http.request("GET", f"/.well-known/acme-challenge/{token}", headers={"Host": host})
            return http.getresponse().read().decode()

    def wish(node: Any, *names: str) -> None:
        node.ctl("settings", "set", "certificates", *names, "terms=agreed", f"directory={authority.url}/directory")

    private, shared = "console.near.example", ("both.example", "mta-sts.near.example", "imap.example")
    authority.bad_nonces = authority.busy = 0
    front.ctl("settings", "set", "clients.server", "both.example imaps:993 submissions:465 https:443")
    check(front.ctl("settings", "set", "certificates.shared", "*.example", ok=False).returncode, "a wildcard is shared")
    front.ctl("settings", "set", "certificates.shared", "clients IMAP.example")
    wish(front, private, shared[0])
    all_show(front.cluster, authority, private, shared[0])
    wish(owner, private, *shared)
    all_show(owner.cluster, authority, *shared)
    why = wait_for(lambda: rows(owner)[private]["why"], 60, lambda: f"a name that is not shared: {rows(owner)}")
    check("cluster a" in why and "certificates.shared" in why and authority.issued.count(private) == 1, why)
    last = [order for order in authority.orders if order["name"] != private][-1]
    check(last["who"] in proof(last["name"], last["token"]), "the challenge is not answered")
    check(last["who"] not in proof(private, last["token"]) + proof(last["name"], "other"), "an answer for another name or token")
    front.ctl("settings", "set", "certificates.shared", "none")
    check(last["who"] not in proof(last["name"], last["token"]), "an answer for a name that is no longer shared")


def tokens(t: Any, front: Any, owner: Any) -> None:
    callback = f"https://{front.host}:{front.port['https']}{PREFIX}/session/oidc/callback/{DOMAIN}"
    provider, = providers_start(t, package_folder(), 1, console=callback)
    owner.ctl("oidc", "set", DOMAIN, "--issuer", provider.issuer, "--audience", "mail", "--client-id", "merlion",
              "--client-secret-file", "-", text=CLIENT_SECRET + "\n")
    with contextlib.closing(Imap(front)) as imap:
        wait_for(lambda: b"OAUTHBEARER" in imap.do("CAPABILITY")[0][0], 60, "tokens are not offered", every=0.2)
    token = provider.token(ANN)
    for protocol in "imap", "pop3", "submission", "managesieve":
        for user, mechanism in (ANN, "XOAUTH2"), ("", "OAUTHBEARER"):
            check(token_login(front, user, token, protocol, mechanism) == "accepted", f"{protocol} {mechanism}")
    check(token_login(front, BOB, token) == "refused" and Jmap(front, token=token).session()["username"] == ANN, "whose token")
    api = Api(front)
    finish(api, Visitor(provider).authorize(begin(api, ANN), ANN))
    check(COOKIE in api.cookies and api.call("branding show", domain=DOMAIN)["oidc"], "single sign-on")


def outage(t: Any, front: Any, link: Any) -> None:
    imap = Imap(front, ANN)
    if not t.args.quick:
        link.silence()
        refused("UNAVAILABLE", Imap, front, ANN)
        imap.begin("NOOP")
        check(rest_of(imap) == b"", "an answer from a silent owner")
    link.cut()
    refused("UNAVAILABLE", Imap, front, ANN)
    refused("SYS/TEMP", Pop3, front, ANN)
    refused("TRYLATER", ManageSieve, front, ANN, front.cluster.tls)
    refused("454", submission(front).login, ANN, PASSWORD)
    refused("HTTP 50", Jmap(front, ANN).session)
    expect(scan(front), "451 4.4.1")
    expect(scan(front, "scanner@near.example"), "250")
    front.ctl("settings", "set", "relay.senders", SCANNER)
    expect(scan(front), "250")
    Imap(front, LOCAL).logout()
    wait_for(lambda: front.metric("merlion_proxied_connections") == 0, 60, "tunnels remain")
    link.heal()


def reconnected(front: Any) -> Any:
    wait_for(lambda: Jmap(front, ANN).http("GET", SESSION).status == 200, 60, "the owner stays unreachable", every=0.2)
    return Imap(front, ANN)


def slow_transfers(front: Any, owner: Any) -> None:
    """They finish whether the proxy stops or the owner."""
    reconnected(front).logout()
    user = f"slow@{DOMAIN}"
    owner.ctl("user", "add", user, "--password-stdin", text=PASSWORD)
    transfers = Transfers(front, user, 25_000_000, 25_000_000, 20)
    for node in front, owner:
        transfers.start((imap_append, jmap_upload, *DOWNLOADS))
        node.stop()
        transfers.finish()
        node.start()
        wait_for(node.ready, 60, "the node is not ready")
        reconnected(front).logout()


def endings(front: Any, owner: Any) -> None:
    imap = reconnected(front)
    front.stop()
    check(b"* BYE Server is shutting down" in rest_of(imap), "a drain cuts the session")
    front.start()
    wait_for(front.ready, 60, "the node is not ready")
    imap = reconnected(front)
    owner.ctl("pair", "revoke", "a", "--yes")
    check(rest_of(imap) == b"", "output after the revocation")
    refused("NO ", Imap, front, ANN)


def second_factor(front: Any, owner: Any) -> None:
    """The proxy refuses the password alone as a wrong one, but does not report it to fail2ban."""
    user = f"guarded@{DOMAIN}"
    owner.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    enrolled(owner, user)
    refused("AUTHENTICATIONFAILED", Imap, front, user)
    check(Jmap(front, user).http("GET", SESSION).status == 401, "the password alone opens JMAP")
    Imap(front, user, json.loads(owner.ctl("user", "app-password", "add", user, "--json").stdout)["password"]).logout()
    wait_for(lambda: f"user={user}" in front.log_text() and f'"login refused" account={user}' in owner.log_text(), 30, "no log")
    check(f'"login failed" account={user}' not in front.log_text() + owner.log_text(), "fail2ban would count it")


def run(t: Any) -> None:
    dns = Dns({})
    t.cleanups.append(dns.end)
    authority = Authority(t.folder("authority"), free_base(2) + 1, lambda: [(front.host, front.port["webplain"])])
    t.cleanups.append(authority.end)
    a, b, link = paired_clusters(t, settings=[f"queue.resolvers={dns.address}", f"queue.ca_file={authority.ca}"])
    front, owner = a.nodes[0], b.nodes[0]
    a.add_users(1, "near.example")
    b.add_users(2, DOMAIN)
    wait_route(a, DOMAIN, "b")
    wait_route(b, "near.example", "a")
    for part in logins, second_factor, streams, reuse, jmap_and_dav, web, networks, short_logins:
        part(front, owner)
        t.say(part.__name__)
    relay_clients(t, dns, front, owner)
    t.say("relay clients")
    try:
        tokens(t, front, owner)
    except Skipped as e:
        t.say(f"no tokens: {e}")
    certificates(authority, front, owner)
    t.say("certificates")
    outage(t, front, link)
    if not t.quick:
        slow_transfers(front, owner)
        t.say("slow transfers")
    endings(front, owner)
