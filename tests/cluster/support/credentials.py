"""A domain whose users hold every kind of credential, and a probe for each kind that says whether it works on a node.

ann (local) and dee (directory) have logged in and hold the credentials. al and di are like them, but have never logged in, so that
no cache knows their passwords. ada is an administrator, and has made API tokens and links. bob is a bystander."""
import base64
import contextlib
import http.client
import http.server
import itertools
import json
import secrets
import socket
import threading
import time
import urllib.parse

import nacl.signing

from support.api import PREFIX, Api
from support.cluster import PASSWORD, Failure, check, wait_for
from support.oidc import initial_response
from support.web_sso import begin, finish

# The listener, the login command, a command without effect, and the start of a positive reply.
PROTOCOLS = [("imaps", "a AUTHENTICATE {} {}", "a NOOP", "a OK"), ("submissions", "AUTH {} {}", "NOOP", "2"),
             ("pop3s", "AUTH {} {}", "NOOP", "+OK"), ("sieve", 'AUTHENTICATE "{}" "{}"', "NOOP", "OK")]
TEMPORARY = ("UNAVAILABLE", "454 ", "SYS/TEMP", "TRYLATER")
USERS = ("ann", "al", "ada", "dee", "di")
STREAM_EVENTS = 30  # after which a health stream ends by itself


def base64url(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).rstrip(b"=").decode()


class Provider(http.server.ThreadingHTTPServer):
    """As much of an OpenID provider as tokens and web logins need. Its authorization codes are the keys of `id_tokens`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
            body = json.dumps(self.server.answer(self.path, form)).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
        do_POST = do_GET

        def log_message(self, *_):
            pass

    request_queue_size = 128

    def __init__(self, t):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.issuer, self.key, self.id_tokens = f"http://127.0.0.1:{self.server_port}", nacl.signing.SigningKey.generate(), {}
        threading.Thread(target=self.serve_forever, daemon=True).start()
        t.cleanups.append(self.shutdown)

    def answer(self, path, form):
        if path == "/keys":
            return {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": base64url(bytes(self.key.verify_key))}]}
        if path == "/token":
            return {"id_token": self.id_tokens[form["code"]], "access_token": "unused", "token_type": "Bearer"}
        return {"issuer": self.issuer, "jwks_uri": f"{self.issuer}/keys", "authorization_endpoint": f"{self.issuer}/authorize",
                "token_endpoint": f"{self.issuer}/token"}

    def token(self, address, issued, **claims):
        claims = {"iss": self.issuer, "aud": "mail", "sub": address, "email": address, "email_verified": True, "iat": issued,
                  "exp": issued + 3600, "jti": secrets.token_hex(8), **claims}
        signed = f"{base64url({'alg': 'EdDSA', 'typ': 'JWT', 'kid': '1'})}.{base64url(claims)}"
        return f"{signed}.{base64url(self.key.sign(signed.encode()).signature)}"

    def web_login(self, api, address):
        request, code = dict(urllib.parse.parse_qsl(begin(api, address).partition("?")[2])), secrets.token_hex(8)
        self.id_tokens[code] = self.token(address, int(time.time()), aud="merlion", nonce=request["nonce"])
        location = finish(api, f"{request['redirect_uri']}?" + urllib.parse.urlencode({"code": code, "state": request["state"]}))
        check("failed" not in location, f"single sign-on of {address}: {location}")
        return api


class Connection:
    """A mail session. `accepted` is the result of its login; a temporary failure fails the scenario."""

    def __init__(self, node, source, protocol, mechanism, response):
        listener, login, self.noop, self.ok = protocol
        self.socket = node.connect(listener, source=source)
        if listener == "sieve":
            self.file = self.socket.makefile("rb", buffering=0)
            self.reply()
            self.ask("STARTTLS")
        self.socket = node.cluster.tls.wrap_socket(self.socket, server_hostname="localhost")
        self.file = self.socket.makefile("rb")
        self.file.readline() if listener == "imaps" else self.reply()
        if listener == "submissions":
            self.ask("EHLO client.example")
        reply = self.ask(login.format(mechanism, base64.b64encode(response.encode()).decode()), challenges=True)
        check(reply and not any(code in reply for code in TEMPORARY), f"{listener} on {node.name}: {reply!r}")
        self.accepted = reply.startswith(self.ok)

    def reply(self, challenges=False):
        """The last line. A challenge reports a refused token, and must be acknowledged (RFC 7628 3.2.3)."""
        while (line := self.file.readline().decode()).startswith(("* ", '"', "250-", "+ ", "334 ")):
            if challenges and not line.startswith("* "):
                self.socket.sendall(b'"AQ=="\r\n' if line.startswith('"') else b"AQ==\r\n")
        return line

    def ask(self, command, challenges=False):
        self.socket.sendall(command.encode() + b"\r\n")
        return self.reply(challenges)

    def is_open(self):
        with contextlib.suppress(OSError):
            return self.ask(self.noop).startswith(self.ok)
        return False

    def close(self):
        self.file.close()
        self.socket.close()


class Stream:
    """The server-sent events of the cluster's health."""

    def __init__(self, api):
        self.connection = api.send("GET", f"{PREFIX}/health/events")
        self.response, self.events, self.ended = self.connection.getresponse(), 0, False
        check(self.response.status == 200, f"health events: {self.response.status}")
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            for line in self.response:
                self.events += line.startswith(b"data:")
        self.ended = True

    def outlasts(self, more):
        """Does it send so many more events, or all that it has?"""
        wanted = min(self.events + more, STREAM_EVENTS)
        wait_for(lambda: self.ended or self.events >= wanted, 120, "the stream neither continues nor ends")
        return self.events >= wanted

    def close(self):
        with contextlib.suppress(OSError, AttributeError):
            self.connection.sock.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.connection.close()


class Domain:
    """`probes` maps the name of each credential to a function of a node. `held` has the open connections and streams, by name and
    node. `logins` maps a user to the name with which they log in."""
    numbers = itertools.count(1)

    def __init__(self, nodes, slapd, provider, all_in_directory=False):
        """all_in_directory: ann, al and ada are directory users too."""
        self.number, self.local = next(self.numbers), () if all_in_directory else ("ann", "al", "ada")
        self.nodes, self.slapd, self.provider = nodes, slapd, provider
        self.name, self.source = f"d{self.number}.example", f"127.1.{self.number}.1"  # a network of its own for login throttling
        self.admin = nodes[self.number % len(nodes)]
        self.logins = {user: self.address(user) for user in (*USERS, "bob")}
        self.probes, self.held = {}, {}
        self.in_directory = [user for user in USERS if user not in self.local]
        self.directory_add(*self.in_directory)
        self.create()
        self.ctl("role", "grant", self.address("ada"), "administrator")
        self.created_s = self.ctl("user", "show", self.address("ann"))["created_ms"] // 1000

    def address(self, user):
        return f"{user}@{self.name}"

    def uid(self, user):
        return f"{user}{self.number}"

    def ctl(self, *words, text=None):
        return json.loads(self.admin.ctl("--json", "--yes", *words, text=text).stdout)

    def directory_add(self, *users):
        for user in users:
            self.slapd.add_user(self.uid(user), self.address(user), ou=self.name)

    def local_add(self, *users):
        for user in users:
            self.ctl("user", "add", self.address(user), "--password-stdin", text=PASSWORD + "\n")

    def sync(self):
        self.ctl("directory", "sync", self.name, "--allow-removals", "5")

    def create(self):
        self.ctl("domain", "add", self.name)
        self.local_add(*self.local, "bob")
        self.directory_set()
        self.provider_set()

    def directory_set(self):
        self.slapd.configure(self.admin, self.name, "--sync-interval", "0", "--server-timeout", "30", "--cache-time", "3600",
                             "--user-filter", f"(ou={self.name})")
        self.sync()

    def provider_set(self):
        self.ctl("oidc", "set", self.name, "--issuer", self.provider.issuer, "--audience", "mail", "--client-id", "merlion",
                 "--client-secret-file", "-", text="secret\n")

    def api(self, token=None):
        return Api(self.admin, token, source=self.source)

    def web_login(self, user):
        api = self.api()
        api.login(self.address(user), PASSWORD)
        return api

    def connect(self, node, user, secret):
        """The protocol varies with the domain and the node."""
        protocol = PROTOCOLS[(self.number + node.number) % len(PROTOCOLS)]
        if secret.startswith("eyJ"):
            return Connection(node, self.source, protocol, "OAUTHBEARER", initial_response("OAUTHBEARER", self.logins.get(user), secret))
        return Connection(node, self.source, protocol, "PLAIN", f"\0{self.logins[user]}\0{secret}")

    def login_probe(self, user, secret):
        def probe(node):
            try:
                with contextlib.closing(self.connect(node, user, secret)) as connection:
                    return connection.accepted
            except OSError as e:
                raise Failure(f"{self.name}: {user} on {node.name}: {e!r}")
        return probe

    @staticmethod
    def request_probe(api, method="GET", path="/session", body=None, refusals=(401,)):
        def probe(node):
            status = api.on(node).request(method, PREFIX + path, body).status
            check(status in (200, *refusals), f"{method} {path} on {node.name}: {status}")
            return status == 200
        return probe

    def link_probe(self, link, network=1):
        """Invalid links are throttled by network."""
        api = Api(self.admin, source=f"127.{network}.{self.number}.1")
        method, path, body, _ = api.encode("link show", {"secret": link["path"].rpartition("/")[2]})
        return self.request_probe(api, method, path.removeprefix(PREFIX), body, (403, 404))

    def domain_probe(self, api):
        """A token whose domain is gone is still known, but reaches nothing."""
        return lambda node: self.request_probe(api, path=f"/users/{self.logins['bob']}", refusals=(401, 403))(node)

    def credentials_issue(self):
        ann, web, guests = self.address("ann"), self.web_login("ada"), f"guests.{self.number}.example"
        self.ctl("domain", "add", guests)
        app_password = self.ctl("user", "app-password", "add", ann, "Phone")["password"]
        # A token may be a few seconds older than a new account.
        used, unused = (self.provider.token(ann, self.created_s - 1) for _ in range(2))
        token = self.api(web.call("token add", name=f"made-{self.number}")["token"])
        converted = self.api(web.call("token add", name=f"converted-{self.number}")["token"])
        self.ctl("token", "set", f"converted-{self.number}", "--program")
        program = self.api(web.call("token add", name=f"program-{self.number}", program=True)["token"])
        self.probes = {
            "password": self.login_probe("al", PASSWORD),
            "cached password": self.login_probe("ann", PASSWORD),
            "directory password": self.login_probe("di", PASSWORD),
            "cached directory password": self.login_probe("dee", PASSWORD),
            "app password": self.login_probe("ann", app_password),
            "oauth token": self.login_probe("ann", unused),
            "cached oauth token": self.login_probe("ann", used),
            "oauth token without a name": self.login_probe(None, unused),
            "web login": self.request_probe(self.web_login("ann")),
            "directory web login": self.request_probe(self.web_login("dee")),
            "sso web login": self.request_probe(self.provider.web_login(self.api(), ann)),
            "api token": self.request_probe(token),
            "api token of a token": self.request_probe(self.api(token.call("token add", name=f"child-{self.number}")["token"])),
            "program's token": self.request_probe(program),
            "token of a program's token": self.request_probe(self.api(program.call("token add", name=f"job-{self.number}")["token"])),
            "converted token": self.request_probe(converted),
            "domain's api token": self.domain_probe(self.api(self.ctl("token", "add", self.name, "--domain", self.name)["token"])),
            "domain's auditor token": self.domain_probe(self.api(
                self.ctl("token", "add", f"billing-{self.number}", "--domain", self.name, "--role", "auditor")["token"])),
            **({"link": self.link_probe(self.ctl("user", "reset-link", ann))} if self.local else {}),
            "link for another user": self.link_probe(web.call("user invite", address=f"first@{guests}"), 2),
            "link of a token": self.link_probe(token.call("user invite", address=f"second@{guests}"), 3),
            "link of a program's token": self.link_probe(program.call("user invite", address=f"third@{guests}"), 4),
            "bystander": self.login_probe("bob", PASSWORD),
        }
        for node in self.nodes:
            for name, user, secret in (("password", "ann", PASSWORD), ("directory", "dee", PASSWORD),
                                       ("app password", "ann", app_password), ("oauth", "ann", used)):
                self.held[f"{name} connection", node] = connection = self.connect(node, user, secret)
                check(connection.accepted, f"{self.name}: no {name} connection to {node.name}")
            self.held["web stream", node], self.held["token stream", node] = Stream(web.on(node)), Stream(token.on(node))

    def close(self):
        for held in self.held.values():
            held.close()
        self.held = {}
