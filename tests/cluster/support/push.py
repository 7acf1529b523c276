"""Web Push services (RFC 8030) in a network namespace, and what arrives through them."""
import base64
import concurrent.futures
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

from support.cluster import Skipped, check, wait_for

HOST = "push.example"
NEAR, FAR = "203.0.113.1", "203.0.113.2"  # RFC 5737
VAPID = "urn:ietf:params:jmap:webpush-vapid"
CLONE_NEWNET = 0x40000000
# The receiver of RFC 8291, appendix A.
KEYS = {"p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg"}
DECRYPT = r"""
const crypto = require("crypto"), body = require("fs").readFileSync(0), own = crypto.createECDH("prime256v1");
own.setPrivateKey(Buffer.from("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94", "base64url"));
process.stdout.write(require(process.argv[2]).decrypt(body, {version: "aes128gcm", privateKey: own, authSecret: process.argv[1]}));
"""
NOTIFICATIONS = "navigator.serviceWorker.ready.then((r) => r.getNotifications()).then((all) => all.map((n) => [n.title, n.body]))"


@functools.cache
def http_ece():
    path = subprocess.check_output(["npm", "root", "--global"], text=True).strip() + "/http_ece"
    check(os.path.exists(path), "the npm package http_ece is not installed; run dev/setup")
    return path


@functools.cache
def decrypt(body):
    return subprocess.check_output(["node", "-e", DECRYPT, KEYS["auth"], http_ece()], input=body)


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
