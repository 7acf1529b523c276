"""Real OpenID providers on loopback (the npm package oidc-provider), and logins with their access tokens."""
import base64
import contextlib
import imaplib
import json
import os
import shutil
import smtplib
import subprocess
import urllib.error
import urllib.request

from support.cluster import Failure, Skipped, check, free_base, wait_for
from support.mail import Pop3
from support.managesieve import ManageSieve

CLIENT_SECRET = "a secret: with+special&characters%"
PROTOCOLS = ("imap", "pop3", "submission", "managesieve")


def package_folder():
    roots = os.environ.get("NODE_PATH", "").split(os.pathsep)
    if shutil.which("npm"):
        roots.append(subprocess.run(["npm", "root", "--global"], stdout=subprocess.PIPE, text=True).stdout.strip())
    for root in filter(None, roots):
        if os.path.isdir(f"{root}/oidc-provider"):
            return f"{root}/oidc-provider"
    raise Skipped("the npm package oidc-provider is not installed; run dev/setup")


class Provider:
    def __init__(self, issuer, tls):
        self.issuer, self.tls = issuer, tls

    def call(self, action, **arguments):
        request = urllib.request.Request(f"{self.issuer}/test/{action}", json.dumps(arguments).encode())
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        try:
            with opener.open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as e:
            raise Failure(f"provider: {action}: {e.read().decode()}")

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.call("log") is not None

    def token(self, user, **options):
        """Options: format (jwt, opaque), audience (None: a token for UserInfo), scope, lifetime, alg, claims,
        age (by which iat is dated back)."""
        return self.call("token", user=user, **options)

    def requests(self, path=""):
        """How many requests have arrived for paths that start like this."""
        return sum(url.startswith(path) for url in self.call("log"))


def providers_start(t, package, count, cluster=None, redirect="http://localhost/unused", console=None):
    """With a cluster, they use HTTPS with its certificate. console: the redirect URI of the client "merlion", for web logins."""
    base, log = free_base(count + 1), f"{t.folder('oidc')}/log"
    options = {"package": package, "ports": [base + 1 + i for i in range(count)], "secret": CLIENT_SECRET, "redirect": redirect}
    if console:
        options.update(console=console)
    if cluster:
        options.update(cert=f"{cluster.dir}/tls/cert.pem", key=f"{cluster.dir}/tls/key.pem")
    with open(log, "wb") as out:
        process = subprocess.Popen(["node", os.path.join(os.path.dirname(__file__), "oidc_provider.mjs"), json.dumps(options)],
                                   stdin=subprocess.DEVNULL, stdout=out, stderr=out)
    t.cleanups.append(lambda: (process.kill(), process.wait()))
    providers = [Provider(f"{'https' if cluster else 'http'}://localhost:{port}", cluster and cluster.tls) for port in options["ports"]]
    wait_for(lambda: process.poll() is not None or providers[-1].is_ready(), 90, "the provider does not start")
    if process.poll() is not None:
        with open(log) as f:
            raise Failure(f"the provider has ended: {f.read()}")
    return providers


def initial_response(mechanism, user, token):
    if mechanism == "XOAUTH2":
        return f"user={user}\x01auth=Bearer {token}\x01\x01"
    return f"n,{'a=' + user if user else ''},\x01auth=Bearer {token}\x01\x01"


def outcome(accepted, text, temporary_code):
    return "accepted" if accepted else "temporary" if temporary_code in text else "refused"


def imap_login(node, mechanism, response, acknowledgement):
    answers = iter([response, acknowledgement])
    with imaplib.IMAP4_SSL("localhost", node.port["imaps"], ssl_context=node.cluster.tls, timeout=60) as client:
        try:
            client.authenticate(mechanism, lambda _: next(answers))
        except imaplib.IMAP4.error as e:
            return outcome(False, str(e), "[UNAVAILABLE]")
        return outcome(client.select("INBOX")[0] == "OK", "", "[UNAVAILABLE]")


def submission_login(node, mechanism, response, acknowledgement):
    with smtplib.SMTP_SSL("localhost", node.port["submissions"], "client.example", context=node.cluster.tls, timeout=60) as client:
        client.ehlo()
        try:
            client.auth(mechanism, lambda challenge=None: response if challenge is None else acknowledgement)
        except smtplib.SMTPAuthenticationError as e:
            return outcome(False, str(e.smtp_code), "454")
        return "accepted"


def pop3_login(node, mechanism, response, acknowledgement):
    with contextlib.closing(Pop3(node).wire) as wire:
        wire.send(f"AUTH {mechanism}\r\n".encode())
        answers = iter([response, acknowledgement])
        while (line := wire.line().decode()).startswith("+ "):
            wire.send(base64.b64encode(next(answers).encode()) + b"\r\n")
        return outcome(line.startswith("+OK"), line, "[SYS/TEMP]")


def managesieve_login(node, mechanism, response, acknowledgement):
    with contextlib.closing(ManageSieve(node, tls=node.cluster.tls)) as client:
        client.wire.send(b'AUTHENTICATE "%s" "%s"\r\n' % (mechanism.encode(), base64.b64encode(response.encode())))
        while (line := client.line().decode())[0] in '"{':
            client.wire.send(b'"%s"\r\n' % base64.b64encode(acknowledgement.encode()))
        return outcome(line.startswith("OK"), line, "(TRYLATER)")


def token_login(node, user, token, protocol="imap", mechanism="OAUTHBEARER"):
    """Returns "accepted", "refused" or "temporary". With OAUTHBEARER, the user may be empty."""
    login = {"imap": imap_login, "pop3": pop3_login, "submission": submission_login, "managesieve": managesieve_login}[protocol]
    return login(node, mechanism, initial_response(mechanism, user, token), "" if mechanism == "XOAUTH2" else "\x01")


def expect(wanted, what, *login):
    got = token_login(*login)
    check(got == wanted, f"{what}: {got}, not {wanted}")
