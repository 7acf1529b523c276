"""Without a quorum, clients are refused at once. With quorum_loss.read, they read, and change nothing."""
import contextlib
import glob
import os
import time

from support import first_use
from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, event, sync_body
from support.haproxy import Balancer, proxy_settings
from support.health import get
from support.jmap import SESSION, Jmap
from support.mail import Imap, ImapNo, Pop3, Refused, Smtp, Uncertain, until
from support.network import Network
from support.read_only import SETTINGS, state, turn_on, wait_serving
from support.remote import Remote
from support.totp import enrolled


def deliver(node, user, subject, size=1):
    Smtp(node).send("dave@remote.example", [user], f"Subject: {subject}\r\n\r\n".encode() + b"text\r\n" * size)


def login(node, user, listener="webmail", **more):
    """(the status, the client)"""
    api = Api(node, listener=listener)
    response = Jmap(node, listener=listener).http("POST", "/api/v1/session", {"address": user, "password": PASSWORD, **more})
    if response.status == 200:
        api.csrf, api.cookies = response.json()["csrf"], dict([response.headers["Set-Cookie"].split(";")[0].split("=", 1)])
    return response.status, Jmap(node, web=api, listener=listener)


def subjects(client):
    found = client.call("Email/get", ids=client.call("Email/query")["ids"], properties=["subject", "preview"])["list"]
    return sorted(mail["subject"] for mail in found)


def refusal(action):
    try:
        action()
    except (ImapNo, Refused, Uncertain) as e:
        return str(e)
    return "accepted"


def is_greeted(node):
    return Imap(node).greeting[0].startswith(b"* OK")


def refused_at_once(node, user, web):
    """The wait for a quorum would outlast the clients' timeouts."""
    wait_for(lambda: not is_greeted(node), 30, "IMAP stays open")
    for size in 1, 50000:
        said = refusal(lambda: deliver(node, user, "refused", size))
        check(said.startswith("451"), f"SMTP answers {said}")
    same([login(node, user)[0], web.http("GET", SESSION).status, Jmap(node, user).http("GET", SESSION).status,
          Dav(node, user).http("PROPFIND", "/dav/", headers={"Depth": "0"}).status, get(node, "/readyz/read-only")[0]], [503] * 5, "HTTP")


def imap_reads(node, user, later):
    client = Imap(node, user)
    same(len(client.fetch_all("INBOX")[1]), 1, "messages by IMAP")
    client.select("INBOX")
    for command in "UID FETCH 2:* FLAGS", "UID FETCH 1:4294967295 FLAGS", "UID SEARCH TEXT first", "FETCH 1 BODY[]":
        client.do(command)
    check(b"Seen" not in client.do("FETCH 1 FLAGS")[0][0], "reading sets a flag")
    for command in r"STORE 1 +FLAGS \Deleted", "MOVE 1 Trash", "CREATE New", "SELECT Later", "APPEND INBOX {}":
        said = refusal(lambda: client.do(command, *[b"Subject: x\r\n\r\n"] * ("{}" in command)))
        check(said.startswith("NO [UNAVAILABLE]"), f"{command}: {said}")
    for command in ("UID FETCH 2 FLAGS", "UID FETCH 3:* FLAGS", "UID SEARCH UID 1:3",
                    f"UID FETCH 1:* FLAGS (CHANGEDSINCE {later['modseq']})",
                    f"SELECT INBOX (QRESYNC ({later['uidvalidity']} {later['modseq']}))"):
        client = Imap(node, user)
        client.do("ENABLE QRESYNC")
        client.select("INBOX")
        check("behind your client" in refusal(lambda: client.do(command)), f"{command} is answered")
    check("SYS/TEMP" in str(failure_of(lambda: Pop3(node, user))), "POP3 is open")


def failure_of(action):
    try:
        action()
    except Exception as e:
        return e


def http_reads(node, user, later_state, later_token):
    jmap, dav = Jmap(node, user), Dav(node, user)
    same(subjects(jmap), ["first"], "Emails")
    as_of = int(jmap.http("GET", SESSION).headers["Merlion-Read-Only"])
    check(time.time() - 120 < as_of <= time.time(), f"as of {as_of}")
    same([jmap.error("Email/changes", sinceState=later_state), jmap.error("Mailbox/set", create={"a": {"name": "A"}})],
         ["serverUnavailable"] * 2, "a later state, and a change")
    same(len(dav.items(dav.calendar)), 1, "events")
    same([dav.put(dav.calendar + "c.ics", event("c")).status, dav.xml("REPORT", dav.calendar, sync_body(later_token)).status,
          jmap.http("POST", jmap.path("uploadUrl", accountId=jmap.account), b"x").status], [503] * 3, "PUT, a later token, an upload")


def second_factor(node, user, app):
    """Returns a login that only this node knows."""
    code = app.next()
    tries = [login(node, user, **more) for more in ({}, {"code": app.wrong()}, {"code": app.recovery[0]}, {"code": code}, {"code": code})]
    same([status for status, _ in tries], [401, 401, 503, 200, 401], "no code, a wrong one, a recovery code, the right one, its replay")
    same(subjects(tries[3][1]), ["for bob"], "the mail of a user who has never used webmail")
    same(Jmap(node, user).http("GET", SESSION).status, 401, "the password alone in a mail client")
    same(login(node, user, "https", code=code)[0], 503, "a login to the console")
    return tries[3][1]


def cut_off_node(t):
    cluster = t.cluster(settings=[*SETTINGS, *Remote(t).settings, "limits.write_wait_ms=300000"])
    ann, bob, new = cluster.add_users(3)
    network, (node, other, _) = Network(t, cluster), cluster.nodes
    network.start()
    deliver(node, ann, "first")
    deliver(node, bob, "for bob")
    deliver(node, new, "unread")
    link = first_use.prepare(node, new)
    dav = Dav(other, ann)
    dav.put(dav.calendar + "a.ics", event("a")).ok()
    app, (_, kept), (_, ended) = enrolled(node, bob), login(node, ann), login(node, ann)
    network.shape(node, cut=True)
    refused_at_once(node, ann, kept)
    t.say("by default, everything is refused at once")

    network.shape(node)
    cluster.wait_well(90, other)
    node.ctl("user", "networks", ann, "--all", "127.0.0.0/24", "--yes")
    turn_on(cluster, "all")
    same([state(node)["serving"], get(node, "/readyz/read-only")], [False, (200, "ready\n")], "with a quorum")
    network.shape(node, cut=True)
    wait_serving(node)
    same([get(node, path)[0] for path in ("/readyz", "/readyz/read", "/readyz/read-only")], [503, 503, 200], "health checks")
    same(Jmap(node, ann, source="127.0.9.5").http("GET", SESSION).status, 401, "a login from a network that is not allowed")
    until(lambda: deliver(other, ann, "second"), 30)
    dav.put(dav.calendar + "b.ics", event("b")).ok()
    imap_reads(node, ann, Imap(other, ann).select("INBOX"))
    http_reads(node, ann, Jmap(other, ann).call("Email/get", ids=[])["state"], dav.sync(dav.calendar)[1])
    check(refusal(lambda: deliver(node, ann, "refused")).startswith("451"), "mail is not refused")
    first_use.check_all(node, new, link)
    local = second_factor(node, bob, app)
    same([ended.http("DELETE", "/api/v1/session").status, ended.http("GET", SESSION).status, subjects(kept)],
         [202, 401, ["first"]], "logout")
    check("lets users read" in node.ctl("status", ok=False).stdout, "status does not tell")
    reader = Imap(node, ann)
    check("operator" in state(node, "off")["why_not"] and not is_greeted(node), "it cannot be turned off")
    check(failure_of(lambda: reader.do("NOOP")), "its sessions go on")
    check(state(node, "on")["serving"] and is_greeted(node), "it cannot be turned on again")
    t.say("a node that is cut off lets users read")

    network.shape(node)
    cluster.wait_well(90, other)
    same([subjects(kept), local.http("GET", SESSION).status], [["first", "second"], 401], "afterwards")
    wait_for(lambda: ended.on(other).http("GET", SESSION).status == 401, 30, "the logout is forgotten")
    wait_for(lambda: all(f"{words} --read-only" in other.ctl("audit").stdout for words in ("imap --client 127.0.0.1", "--client 127.0.0.1"))
             and "session create " + bob in other.ctl("audit").stdout, 30, lambda: other.ctl("audit").stdout, every=0.5)
    cluster.verify()


def page_status(balancer):
    with contextlib.suppress(OSError):
        return Jmap(balancer, listener="https").http("GET", "/mail/").status


def behind_haproxy(t):
    services = ["imaps", "https"]
    cluster = t.cluster(settings=[*SETTINGS, *Remote(t).settings, *proxy_settings(services), "listener https.admin=no"])
    ann, = cluster.add_users(1)
    balancer, (first, second, survivor) = Balancer(t, cluster, services), cluster.nodes
    deliver(first, ann, "first")
    ended = login(survivor, ann)[1]
    turn_on(cluster, "webmail")
    first.kill()
    second.kill()
    wait_serving(survivor)
    wait_for(lambda: page_status(balancer) == 200 and login(balancer, ann, "https")[0] == 200, 30, "no login through HAProxy", every=0.3)
    same(subjects(login(balancer, ann, "https")[1]), ["first"], "webmail through HAProxy")
    same(Jmap(balancer, ann, listener="https").http("GET", SESSION).status, 503, "JMAP with a password at the level webmail")
    check(not is_greeted(balancer), "IMAP at the level webmail")
    same(ended.http("DELETE", "/api/v1/session").status, 202, "a logout")
    logout, = glob.glob(f"{survivor.data}/logout-*")
    os.rename(logout, f"{survivor.dir}/logout")  # until the next outage, as if no attempt to replicate it succeeded
    state(survivor, "off")
    same(login(survivor, ann)[0], 503, "a login after it was turned off")
    wait_for(lambda: page_status(balancer) == 200, 30, "a browser gets no page")

    first.start()
    second.start()
    cluster.wait_well()
    first.ctl("settings", "set", "quorum_loss.read_s", "12")
    turn_on(cluster, "all")
    same(ended.http("GET", SESSION).status, 200, "the login, while its logout is held back")
    os.rename(f"{survivor.dir}/logout", logout)
    first.kill()
    second.kill()
    wait_serving(survivor)
    same(ended.http("GET", SESSION).status, 401, "a logout of an earlier outage")
    same(len(until(lambda: Imap(balancer, ann), 30).fetch_all("INBOX")[1]), 1, "IMAP through HAProxy")
    wait_for(lambda: "read_s" in (state(survivor)["why_not"] or ""), 30, "the time is not limited", every=0.3)
    t.say("a survivor serves through HAProxy, for a limited time")

    survivor.kill()
    for node in cluster.nodes:
        node.start()
    wait_for(lambda: not os.path.exists(logout), 60, "a logout is not replicated after a restart")
    wait_for(first.ready, 60, "the first node does not serve")
    same(ended.on(first).http("GET", SESSION).status, 401, "the login on another node")


def two_survivors(t):
    cluster = t.cluster(nodes=5, settings=[*SETTINGS, "peer.voters=5"])
    turn_on(cluster, "all")
    *dead, a, b = cluster.nodes
    for node in dead:
        node.kill()
    serving = wait_serving(a, b)
    other = a if serving is b else b
    wait_for(lambda: "another surviving node" in state(other)["why_not"], 30, lambda: f"{state(other)}")
    serving.stop()
    wait_serving(other)
    serving.start()
    time.sleep(5)
    same([state(serving)["serving"], state(other)["serving"]], [False, True], "after a start without a quorum")
    t.say("one of two survivors serves")


def run(t):
    for part in cut_off_node, behind_haproxy, *[two_survivors] * (not t.quick):
        part(t)
