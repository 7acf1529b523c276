"""A certificate authority that speaks ACME (RFC 8555), and believes nothing: signatures, nonces and addresses are checked, and names are
asked for where a test says."""
import base64
import hashlib
import hmac
import http.server
import json
import os
import secrets
import ssl
import subprocess
import threading
import urllib.error
import urllib.request

from support.cluster import check

P256 = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d030107034200" "04")


def b64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def unb64(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def integer(data):
    data = data.lstrip(b"\0") or b"\0"
    data = (b"\0" if data[0] & 0x80 else b"") + data
    return b"\x02" + bytes([len(data)]) + data


def serial_of(renewal_id):
    return int.from_bytes(unb64(renewal_id.rpartition(".")[2]), "big", signed=True)


class Problem(Exception):
    def __init__(self, kind, detail, status=403):
        super().__init__(detail)
        self.answer = {"type": "urn:ietf:params:acme:error:" + kind, "detail": detail, "status": status}


class Authority(threading.Thread):
    """hosts: a function that names the (address, port) pairs that are asked whether a name leads here. refused: {name: Problem}, as a
    name's challenge ends. held: {name: Event}, before one is looked at; asked: {name: Event}, when it is. weak: names whose chain has an old
    root behind it, with a key that TLS does not take any more. made: called once, when the next certificate is made and not fetched yet.
    binding: (key id, MAC key) that new accounts need. revoked: serial numbers whose renewal window (RFC 9773) is over."""

    def __init__(self, folder, port, hosts):
        super().__init__(daemon=True)
        self.folder, self.port, self.hosts = folder, port, hosts
        self.url = f"https://127.0.0.1:{port}"
        self.weak, self.made = set(), None
        self.refused, self.held, self.asked, self.issued, self.orders, self.keys = {}, {}, {}, [], [], {}
        self.nonces, self.lock = set(), threading.Lock()
        self.binding, self.registered, self.revoked, self.replaced = None, [], set(), []
        self.bad_nonces, self.busy = 8, 1  # good ones that are refused, and certificates that take a moment
        self.ca = os.path.join(folder, "ca.pem")
        new = ["req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        self.openssl(*new, "-x509", "-days", "3650", "-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.pem",
                     "-addext", "keyUsage=critical,keyCertSign,cRLSign")
        self.openssl(*new, "-subj", "/CN=directory", "-keyout", "key.pem", "-out", "own.csr")
        self.sign("own.csr", "own.pem", "IP:127.0.0.1")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(os.path.join(folder, "own.pem"), os.path.join(folder, "key.pem"))
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", port), self.handler())
        self.server.daemon_threads = True
        self.server.handle_error = lambda request, client: None  # nodes are killed amid it
        self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        self.start()

    def run(self):
        self.server.serve_forever(0.1)

    def end(self):
        self.server.shutdown()
        self.server.server_close()

    def openssl(self, *words, text=None):
        r = subprocess.run(["openssl", *words], cwd=self.folder, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        check(r.returncode == 0, f"openssl {' '.join(words)}: {r.stdout.decode()}")
        return r.stdout

    def sign(self, csr, to, names):
        with open(os.path.join(self.folder, to + ".ext"), "w") as f:
            f.write(f"subjectAltName={names}\nextendedKeyUsage=serverAuth\nbasicConstraints=CA:FALSE\nauthorityKeyIdentifier=keyid\n")
        self.openssl("x509", "-req", "-in", csr, "-CA", "ca.pem", "-CAkey", "ca.key", "-set_serial", str(secrets.randbits(63)), "-days", "90",
                     "-extfile", to + ".ext", "-out", to)

    # ---- requests ----

    def handler(self):
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self, status, body=b"", **fields):
                self.send_response(status)
                self.send_header("Replay-Nonce", outer.nonce())
                self.send_header("Content-Length", str(len(body)))
                for name, value in fields.items():
                    self.send_header(name.replace("_", "-"), value)
                self.end_headers()
                self.wfile.write(body)

            def do_GET(self):
                if self.path == "/nonce":
                    self.answer(204)
                elif self.path.startswith("/renewal/"):
                    window = {"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}
                    known = serial_of(self.path) in outer.revoked
                    self.answer(200 if known else 404, json.dumps(window if known else {}).encode(), Retry_After="21600")
                else:
                    names = {"newNonce": "nonce", "newAccount": "account", "newOrder": "order", "renewalInfo": "renewal"}
                    meta = {"externalAccountRequired": bool(outer.binding)}
                    self.answer(200, json.dumps({"meta": meta, **{k: f"{outer.url}/{v}" for k, v in names.items()}}).encode())

            def do_POST(self):
                try:
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    who, payload = outer.verified(self.path, self.headers["Content-Type"], json.loads(body))
                    kind, _, number = self.path[1:].partition("/")
                    status, answer, fields = getattr(outer, "do_" + kind)(number, who, payload)
                except Problem as e:
                    status, answer, fields = e.answer["status"], e.answer, {}
                self.answer(status, answer if isinstance(answer, bytes) else json.dumps(answer).encode(), **fields)

            def log_message(self, *args):
                pass
        return Handler

    def nonce(self):
        with self.lock:
            nonce = b64(secrets.token_bytes(12))
            self.nonces.add(nonce)
        return nonce

    def verified(self, path, kind, jws):
        """(thumbprint of the account's key, payload); RFC 8555 6.2 to 6.5."""
        head = json.loads(unb64(jws["protected"]))
        if kind != "application/jose+json" or head["alg"] != "ES256" or head["url"] != self.url + path or ("jwk" in head) == ("kid" in head):
            raise Problem("malformed", f"{kind}, {head}", 400)
        with self.lock:
            known = head["nonce"] in self.nonces
            self.nonces.discard(head["nonce"])
            if self.bad_nonces and path == "/order":
                self.bad_nonces, known = self.bad_nonces - 1, False
        if not known:
            raise Problem("badNonce", "too old", 400)
        if "kid" in head:
            jwk = self.keys.get(head["kid"])
            if not jwk or path == "/account":
                raise Problem("accountDoesNotExist", head["kid"], 400)
        else:
            jwk = head["jwk"]
        who = b64(hashlib.sha256(json.dumps(jwk, sort_keys=True, separators=(",", ":")).encode()).digest())
        signature = unb64(jws["signature"])
        both = integer(signature[:32]) + integer(signature[32:])
        key, sig = (os.path.join(self.folder, f"{secrets.token_hex(8)}.{x}") for x in ("key", "sig"))
        with open(key, "wb") as f:
            f.write(P256 + unb64(jwk["x"]) + unb64(jwk["y"]))
        with open(sig, "wb") as f:
            f.write(b"\x30" + bytes([len(both)]) + both)
        self.openssl("dgst", "-sha256", "-keyform", "DER", "-verify", key, "-signature", sig,
                     text=f"{jws['protected']}.{jws['payload']}".encode())
        if "jwk" in head:
            self.keys[f"{self.url}/account/{who}"] = jwk
        return who, json.loads(unb64(jws["payload"])) if jws["payload"] else None

    # ---- what is asked ----

    def is_bound(self, who, jws):
        """RFC 8555 7.3.4."""
        kid, key = self.binding
        mac = hmac.digest(key, f"{jws['protected']}.{jws['payload']}".encode(), "sha256")
        return (json.loads(unb64(jws["protected"])) == {"alg": "HS256", "kid": kid, "url": self.url + "/account"}
                and json.loads(unb64(jws["payload"])) == self.keys[f"{self.url}/account/{who}"] and unb64(jws["signature"]) == mac)

    def do_account(self, number, who, payload):
        jws = payload.get("externalAccountBinding")
        if payload.get("onlyReturnExisting") and who not in self.registered:
            raise Problem("accountDoesNotExist", who, 400)
        if not payload["termsOfServiceAgreed"]:
            raise Problem("userActionRequired", "the terms")
        if self.binding and (jws or who not in self.registered) and not (jws and self.is_bound(who, jws)):
            raise Problem("externalAccountRequired", "no valid binding")
        if jws or who not in self.registered:
            self.registered.append(who)
        return 201, {"status": "valid"}, {"Location": f"{self.url}/account/{who}"}

    def shown(self, number):
        o = self.orders[int(number)]
        row = {"status": o["status"], "identifiers": [{"type": "dns", "value": o["name"]}], "authorizations": [f"{self.url}/authorization/{number}"],
               "finalize": f"{self.url}/finalize/{number}"}
        if o["status"] == "valid":
            row["certificate"] = f"{self.url}/certificate/{number}"
        return row

    def do_order(self, number, who, payload):
        if number:
            return 200, self.shown(number), {}
        if "replaces" in payload:
            if serial_of(payload["replaces"]) in self.replaced:
                raise Problem("alreadyReplaced", payload["replaces"], 409)
            self.replaced.append(serial_of(payload["replaces"]))
        with self.lock:
            self.orders.append({"name": payload["identifiers"][0]["value"], "who": who, "status": "pending", "token": b64(secrets.token_bytes(24))})
            number = len(self.orders) - 1
        return 201, self.shown(number), {"Location": f"{self.url}/order/{number}"}

    def challenge(self, number):
        o = self.orders[int(number)]
        row = {"type": "http-01", "status": {"ready": "valid"}.get(o["status"], o["status"]), "url": f"{self.url}/challenge/{number}",
               "token": o["token"]}
        return dict(row, error=o["error"]) if "error" in o else row

    def do_authorization(self, number, who, payload):
        challenge = self.challenge(number)
        other = {"type": "dns-01", "status": "pending", "url": self.url + "/no", "token": challenge["token"]}
        return 200, {"status": challenge["status"], "identifier": {"type": "dns", "value": self.orders[int(number)]["name"]},
                     "challenges": [other, challenge]}, {}

    def do_challenge(self, number, who, payload):
        o = self.orders[int(number)]
        if o["name"] in self.asked:
            self.asked[o["name"]].set()
        if o["name"] in self.held:
            self.held[o["name"]].wait()
        try:
            if o["name"] in self.refused:
                raise self.refused[o["name"]]
            for address, port in self.hosts():
                request = urllib.request.Request(f"http://{address}:{port}/.well-known/acme-challenge/{o['token']}", headers={"Host": o["name"]})
                with urllib.request.urlopen(request, timeout=5) as r:
                    text = r.read().decode()
                if text != f"{o['token']}.{who}":
                    raise Problem("unauthorized", f"port {port} says {text}")
            o["status"] = "ready"
        except Problem as e:
            o.update(status="invalid", error=e.answer)
        except OSError as e:
            o.update(status="invalid", error=Problem("connection", f"{e}").answer)
        return 200, self.challenge(number), {"Link": f'<{self.url}/authorization/{number}>;rel="up"'}

    def do_finalize(self, number, who, payload):
        o = self.orders[int(number)]
        if o["status"] != "ready":
            raise Problem("orderNotReady", o["status"])
        csr, pem = f"{number}.csr", f"{number}.pem"
        with open(os.path.join(self.folder, csr), "wb") as f:
            f.write(unb64(payload["csr"]))
        said = self.openssl("req", "-inform", "DER", "-in", csr, "-noout", "-verify", "-text", "-nameopt", "RFC2253").decode()
        if f"DNS:{o['name']}\n" not in said:
            raise Problem("badCSR", said)
        self.openssl("req", "-inform", "DER", "-in", csr, "-out", csr + ".pem")
        self.sign(csr + ".pem", pem, f"DNS:{o['name']}")
        self.issued.append(o["name"])
        o["status"] = "valid"
        if self.made:
            made, self.made = self.made, None
            made()
        if self.busy:
            self.busy -= 1
            return 200, dict(self.shown(number), status="processing"), {"Retry-After": "1"}
        return 200, self.shown(number), {}

    def do_certificate(self, number, who, payload):
        root = self.ca
        if self.orders[int(number)]["name"] in self.weak:
            root = os.path.join(self.folder, "weak.pem")
            self.openssl("req", "-x509", "-newkey", "rsa:1024", "-nodes", "-days", "30", "-subj", "/CN=old", "-keyout", "weak.key", "-out", root)
        with open(os.path.join(self.folder, f"{number}.pem"), "rb") as own, open(root, "rb") as ca:
            return 200, own.read() + ca.read(), {}
