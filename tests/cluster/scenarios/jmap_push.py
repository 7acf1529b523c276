"""PushSubscription: verification, state changes from one node, encryption, the end of a subscription, and no private addresses.

The scenario makes two network namespaces that are connected only to each other: one for the cluster, one for a mock push service."""
import concurrent.futures
import contextlib
import ctypes
import http.server
import json
import os
import ssl
import subprocess
import threading

from support.cluster import PASSWORD, Skipped, check, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap
from support.sink import certificate

ANN, HOST = "ann@example.org", "push.example"
NEAR, FAR = "203.0.113.1", "203.0.113.2"  # RFC 5737
CLONE_NEWNET = 0x40000000
# The receiver of RFC 8291, appendix A.
KEYS = {"p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg"}
DECRYPT = r"""
const crypto = require("crypto"), body = require("fs").readFileSync(0), own = crypto.createECDH("prime256v1");
own.setPrivateKey(Buffer.from("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94", "base64url"));
const hkdf = (secret, salt, info, n) => Buffer.from(crypto.hkdfSync("sha256", secret, salt, info, n));
const salt = body.subarray(0, 16), peer = body.subarray(21, 86);
const secret = hkdf(own.computeSecret(peer), Buffer.from(process.argv[1], "base64url"),
                    Buffer.concat([Buffer.from("WebPush: info\0"), own.getPublicKey(), peer]), 32);
const cipher = crypto.createDecipheriv("aes-128-gcm", hkdf(secret, salt, "Content-Encoding: aes128gcm\0", 16),
                                       hkdf(secret, salt, "Content-Encoding: nonce\0", 12));
cipher.setAuthTag(body.subarray(-16));
process.stdout.write(Buffer.concat([cipher.update(body.subarray(86, -16)), cipher.final()]).subarray(0, -1));
"""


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
                body = subprocess.run(["node", "-e", DECRYPT, KEYS["auth"]], input=body, stdout=subprocess.PIPE, check=True).stdout
            found.append(json.loads(body))
        return found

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
    ip(f"address add {NEAR}/24 dev near", "address add 10.0.0.1/32 dev lo", "link set near up")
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
    with contextlib.closing(Imap(client.node, ANN)) as imap:
        imap.append("INBOX", b"Subject: %s\r\n\r\nx\r\n" % os.urandom(8).hex().encode())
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

    leader = cluster.leader()
    leader.kill()
    ann = ann.on(next(n for n in cluster.nodes if n is not leader))
    leader.start()
    cluster.wait_well()
    public.wait("/secret", change(ann))
    same((list(filter(is_news, public.messages("/revoked"))), len(public.posts["/moved"]), "/redirected" in public.posts), ([], 1, False),
         "pushes after a revocation, without verification, and after a redirect")
    cluster.verify()
