"""PushSubscription: verification, state changes from one node, encryption, VAPID, the end of a subscription, and no private addresses.

The scenario makes two network namespaces that are connected only to each other: one for the cluster, one for a mock push service."""
import base64
import concurrent.futures
import contextlib
import ctypes
import functools
import http.server
import json
import os
import re
import ssl
import subprocess
import threading
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from support.api import Api
from support.cluster import PASSWORD, Skipped, check, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap
from support.sink import certificate

ANN, HOST = "ann@example.org", "push.example"
NEAR, FAR = "203.0.113.1", "203.0.113.2"  # RFC 5737
VAPID = "urn:ietf:params:jmap:webpush-vapid"
CLONE_NEWNET = 0x40000000
RACED = 16
# The receiver of RFC 8291, appendix A.
KEYS = {"p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg"}
DECRYPT = r"""
const crypto = require("crypto"), body = require("fs").readFileSync(0), own = crypto.createECDH("prime256v1");
own.setPrivateKey(Buffer.from("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94", "base64url"));
process.stdout.write(require(process.argv[2]).decrypt(body, {version: "aes128gcm", privateKey: own, authSecret: process.argv[1]}));
"""


@functools.cache
def http_ece():
    path = subprocess.check_output(["npm", "root", "--global"], text=True).strip() + "/http_ece"
    check(os.path.exists(path), "the npm package http_ece is not installed; run dev/setup")
    return path


@functools.cache
def decrypt(body):
    return subprocess.check_output(["node", "-e", DECRYPT, KEYS["auth"], http_ece()], input=body)


def same(actual, expected, what):
    check(actual == expected, f"{what}: {str(actual)[:700]} instead of {str(expected)[:700]}")


def ip(*commands):
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)


def namespace_enter():
    """Moves this thread, and what it starts from now on, into a new network namespace."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise Skipped("network namespaces need root")
    ip("link set lo up")


class Service(http.server.ThreadingHTTPServer):
    """Keeps (fields, body) of each POST by path, and answers with `statuses` for that path, or 201."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body, status = self.rfile.read(int(self.headers["Content-Length"])), self.server.statuses.get(self.path, 201)
            self.server.posts.setdefault(self.path, []).append((self.headers, body))
            self.send_response(status)
            self.send_header("Location", "/redirected")
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, t, address, cert):
        super().__init__((address, 443), self.Handler)
        self.posts, self.statuses, self.connections = {}, {}, 0
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*cert)
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()
        t.cleanups.append(self.shutdown)

    def server_bind(self):
        self.socket.bind(self.server_address)  # without the base class's reverse lookup

    def verify_request(self, *_):
        self.connections += 1
        return True

    def messages(self, path):
        found = []
        for fields, body in list(self.posts.get(path, [])):
            check(fields["TTL"] and fields["Content-Type"] == "application/json", f"the fields of a push: {fields}")
            if fields["Content-Encoding"] == "aes128gcm":
                body = decrypt(body)
            found.append(json.loads(body))
        return found

    def check_vapid(self, path, key, domain="example.org"):
        """As a push service does (RFC 8292 section 4.2), with PyJWT."""
        public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), base64.urlsafe_b64decode(key + "="))
        for fields, _ in self.posts[path]:
            token = re.fullmatch(rf"vapid t=(\S+), k={key}", fields["Authorization"] or "")
            check(token, f"the key {key} is not in {fields}")
            claims = jwt.decode(token[1], public, ["ES256"], audience=f"https://{HOST}")
            check(claims["exp"] < time.time() + 24 * 3600 and claims["sub"] == f"mailto:postmaster@{domain}", f"the claims: {claims}")

    def wait(self, path, condition=lambda message: True):
        wait_for(lambda: any(map(condition, self.messages(path))), 90, lambda: f"{path} has got {self.messages(path)}", every=0.3)
        return next(filter(condition, self.messages(path)))


def services(t, cert):
    """(the public one, one on all addresses of the cluster's machine)"""
    outer = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    namespace_enter()
    t.cleanups.append(lambda: ctypes.CDLL(None).setns(outer, CLONE_NEWNET))
    cluster_thread = threading.get_native_id()

    def far_side():
        namespace_enter()
        ip(f"link add far type veth peer name near netns {cluster_thread}", f"address add {FAR}/24 dev far", "link set far up")
        return Service(t, FAR, cert)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        public = pool.submit(far_side).result()
    # Chromium aborts its requests when a link or an address changes, and an IPv6 link-local address would appear up to 2 s later.
    if os.path.exists("/proc/net/if_inet6"):
        ip("link set near addrgenmode none")
    ip(f"address add {NEAR}/24 dev near", "address add 10.0.0.1/32 dev lo", "link set near up")
    wait_for(lambda: b"state UP" in subprocess.check_output(["ip", "link", "show", "near"]), 10, "the link stays down")
    return public, Service(t, "0.0.0.0", cert)


def create(client, url, **more):
    result = client.call("PushSubscription/set", create={"k": {"deviceClientId": "device", "url": url, **more}})
    check("newState" not in result and "accountId" not in result, f"the response: {result}")
    return (result["created"] or result["notCreated"])["k"]


def subscribe(client, service, path, **more):
    key = create(client, f"https://{HOST}{path}", **more)["id"]
    verification = service.wait(path)
    same((verification["@type"], verification["pushSubscriptionId"]), ("PushVerification", key), "the first message")
    wrong = client.call("PushSubscription/set", update={key: {"verificationCode": "0" * 32}})
    same(wrong["notUpdated"][key]["type"], "invalidProperties", "a wrong code")
    same(list(client.call("PushSubscription/set", update={key: {"verificationCode": verification["verificationCode"]}})["updated"]), [key],
         "the right code")
    return key


def change(client):
    """Adds a message, and returns a test for the push that tells of it."""
    add_mail(client.node, ANN)
    state = client.call("Email/get", ids=[])["state"]
    return lambda message: message.get("changed", {}).get(client.account, {}).get("Email") == state


def private_addresses(ann, private):
    for host in "127.0.0.1", "10.0.0.1", "localhost":
        same(create(ann, f"https://{host}/").get("properties"), ["url"], host)
    hosts = "loopback.example", "private.example", "2130706433", NEAR
    for host in hosts:
        check("id" in create(ann, f"https://{host}/"), f"{host} is refused before it is resolved")
    wait_for(lambda: ann.node.log_text().count("jmap push failed") >= len(hosts), 90, lambda: ann.node.log_tail())
    same(private.connections, 0, "connections to the cluster's own machine")


def vapid_key(client):
    return client.session()["capabilities"].get(VAPID, {}).get("applicationServerKey")


def add_mail(node, user, password=PASSWORD, where="INBOX"):
    with contextlib.closing(Imap(node, user, password)) as imap:
        imap.do(f"APPEND {where} {{}}", b"Subject: %s\r\n\r\nx\r\n" % os.urandom(8).hex().encode())


def user_add(node, name):
    node.ctl("user", "add", f"{name}@example.org", "--password-stdin", text=PASSWORD + "\n")
    return f"{name}@example.org"


def inbox_delivery(node, public):
    user = user_add(node, "inbox")
    client = Jmap(node, user)
    subscribe(client, public, "/inbox", types=["InboxDelivery", "Email"])
    for places, expected in (["Drafts", r"INBOX (\Seen)", 'INBOX "01-Jan-2020 00:00:00 +0000"', 'INBOX "01-Jan-2090 00:00:00 +0000"'], 0), \
            (["INBOX"], 1), (["Junk"], 1), (["INBOX"], 2):
        for where in places:
            add_mail(node, user, where=where)
        state = client.call("Email/get", ids=[])["state"]
        public.wait("/inbox", lambda message: message.get("changed", {}).get(client.account, {}).get("Email") == state)
        same(str(public.messages("/inbox")).count("InboxDelivery"), expected, f"pushes after {places}")


def web_logins(node, public):
    """A browser's subscription does not return with the user's access. A later one shows when the push would have come."""
    new = PASSWORD + " again"
    users = {name: user_add(node, name) for name in ("signed-out", "changed", "left", "stolen")}
    logins = {name: Api(node, listener="webmail") for name in users}
    for name, api in logins.items():
        api.login(users[name], PASSWORD)
        subscribe(Jmap(node, web=api, listener="webmail"), public, f"/{name}", types=["InboxDelivery"])
    logins["signed-out"].call("session end")
    logins["changed"].call("session password", current=PASSWORD, password=new)
    node.ctl("user", "leave", users["left"], "--yes")
    node.ctl("user", "reinstate", users["left"])
    node.ctl("user", "secure", users["stolen"], "--yes")
    node.ctl("user", "passwd", users["stolen"], "--password-stdin", text=new + "\n")
    node.ctl("user", "unlock", users["stolen"])
    for name, user in users.items():
        password = new if name in ("changed", "stolen") else PASSWORD
        subscribe(Jmap(node, user, password), public, f"/{name}-later", types=["InboxDelivery"])
        add_mail(node, user, password)
    for name in users:
        public.wait(f"/{name}-later", lambda message: "changed" in message)
    same([name for name in users if len(public.posts[f"/{name}"]) > 1], [], "pushes to ended logins")


def secured_while_pushing(node, public):
    """The leader destroys a secured user's subscriptions while user secure does the same."""
    user = user_add(node, "raced")
    api = Api(node, listener="webmail")
    api.login(user, PASSWORD)
    client = Jmap(node, web=api, listener="webmail")
    keys = [create(client, f"https://{HOST}/raced{i}", types=["InboxDelivery"])["id"] for i in range(RACED)]
    codes = {key: {"verificationCode": public.wait(f"/raced{i}")["verificationCode"]} for i, key in enumerate(keys)}
    same(len(client.call("PushSubscription/set", update=codes)["updated"]), RACED, "verified subscriptions")
    node.ctl("user", "secure", user, "--yes")


def new_key(ann, public):
    old, state = vapid_key(ann), ann.session()["state"]
    ann.node.ctl("cluster", "renew", "--yes")
    wait_for(lambda: vapid_key(ann) != old, 90, "cluster renew keeps the VAPID key", every=0.3)
    same((ann.call("PushSubscription/get")["list"], ann.session()["state"] == state), ([], False), "with a new key")
    create(ann, f"https://{HOST.upper()}:443/renewed?a=b")
    public.wait("/renewed?a=b")
    public.check_vapid("/renewed?a=b", vapid_key(ann))


def run(t):
    cert = certificate(t.folder("tls"), HOST)
    public, private = services(t, cert)
    dns = Dns({HOST: [("A", FAR)], "loopback.example": [("A", "127.0.0.1")], "private.example": [("A", "10.0.0.1")]})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=["limits.password_cost=1", f"queue.resolvers={dns.address}", f"queue.ca_file={cert[0]}"])
    node = cluster.follower()
    node.ctl("domain", "add", "example.org")
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    ann = Jmap(node, ANN)
    same(create(ann, f"https://{HOST}/off")["type"], "forbidden", "before the operator has enabled it")
    same(vapid_key(ann), None, "the VAPID key without push")
    node.ctl("settings", "set", "jmap.push", "yes")
    private_addresses(ann, private)
    for more in {"keys": {**KEYS, "auth": "AA"}}, {"verificationCode": "x"}, {"expires": "2001-01-01T00:00:00Z"}:
        same(create(ann, f"https://{HOST}/bad", **more).get("properties"), list(more), "a bad subscription")

    public.statuses["/moved"] = 307
    check(create(ann, f"https://{HOST}/moved", expires="2100-01-01T00:00:00Z")["expires"] < "2099", "the lifetime is not limited")
    public.wait("/moved")
    plain = subscribe(ann, public, "/plain")
    subscribe(ann, public, "/secret", keys=KEYS, types=["Email"])
    is_news = change(ann)
    public.wait("/plain", is_news)
    same(list(public.wait("/secret", is_news)["changed"][ann.account]), ["Email"], "the types that are pushed")
    same({fields["Content-Encoding"] for fields, _ in public.posts["/secret"]}, {"aes128gcm"}, "the encoding")
    same(ann.error("PushSubscription/get", properties=["url"]), "forbidden", "reading the URL")
    same(sorted(ann.call("PushSubscription/get", ids=[plain])["list"][0]), ["deviceClientId", "expires", "id", "types", "verificationCode"],
         "the properties")

    app = Jmap(node, ANN, json.loads(node.ctl("--json", "user", "app-password", "add", ANN, "phone").stdout)["password"])
    same(app.call("PushSubscription/get")["list"], [], "another credential's subscriptions")
    subscribe(app, public, "/revoked")
    node.ctl("user", "app-password", "remove", ANN, "phone")
    public.statuses["/plain"] = 410
    is_news = change(ann)
    public.wait("/secret", is_news)
    wait_for(lambda: not ann.call("PushSubscription/get", ids=[plain])["list"], 90, "410 does not end the subscription", every=0.3)

    inbox_delivery(node, public)
    web_logins(node, public)
    secured_while_pushing(node, public)

    leader = cluster.leader()
    leader.kill()
    ann = ann.on(next(n for n in cluster.nodes if n is not leader))
    leader.start()
    cluster.wait_well()
    public.wait("/secret", change(ann))
    same((list(filter(is_news, public.messages("/revoked"))), len(public.posts["/moved"]), "/redirected" in public.posts), ([], 1, False),
         "pushes after a revocation, without verification, and after a redirect")
    public.check_vapid("/secret", vapid_key(ann))  # from a follower and from both leaders
    new_key(ann, public)
    cluster.verify()
