"""App passwords with Python's mail clients: the manual's recipes, revocation, expiry, the policy, export and restore."""
import imaplib
import json
import os
import poplib
import re
import shlex
import smtplib

from support.cluster import PASSWORD, TOP, check, wait_for
from support.managesieve import ManageSieve, plain
from support.manual import mailctl_lines

ANN, BOB = "ann@example.org", "bob@example.org"
PROTOCOLS = ["imap", "pop3", "submission", "managesieve"]
with open(os.path.join(TOP, "docs", "guide", "app-passwords.md")) as manual:
    MANUAL = manual.read()


class Session:
    """A login. `refusal` is the server's reply, or "" if it succeeded."""

    def __init__(self, node, protocol, password, user=ANN):
        self.protocol, self.refusal = protocol, ""
        tls = node.cluster.tls
        try:
            if protocol == "imap":
                self.client = imaplib.IMAP4_SSL(node.host, node.port["imaps"], ssl_context=tls, timeout=60)
                self.client.login(user, password)
            elif protocol == "pop3":
                self.client = poplib.POP3_SSL(node.host, node.port["pop3s"], context=tls, timeout=60)
                self.client.user(user)
                self.client.pass_(password)
            elif protocol == "submission":
                self.client = smtplib.SMTP_SSL(node.host, node.port["submissions"], "client.example", context=tls, timeout=60)
                self.client.ehlo()
                self.client.user, self.client.password = user, password
                self.client.auth("PLAIN", self.client.auth_plain)
            else:
                self.client = ManageSieve(node, tls=tls)
                reply = self.client.do(plain(user, password))
                self.refusal = "" if reply.status == "OK" else f"{reply.code} {reply.text}"
        except (imaplib.IMAP4.error, poplib.error_proto, smtplib.SMTPAuthenticationError) as e:
            self.refusal = str(e)

    def is_open(self):
        try:
            if self.protocol == "managesieve":
                return self.client.do(b"NOOP").status == "OK"
            return self.client.noop()[0] != 421
        except (OSError, imaplib.IMAP4.abort, poplib.error_proto):
            return False


def login(node, protocol, password, user=ANN):
    session = Session(node, protocol, password, user)
    check(not session.refusal, f"{protocol} on {node.name}: {session.refusal}")
    return session


def refused(node, protocol, password, text="uthentication failed", user=ANN):
    refusal = Session(node, protocol, password, user).refusal
    check(text in refusal, f"{protocol}: expected a refusal with {text!r}, got {refusal!r}")


def wait_closed(sessions):
    wait_for(lambda: not any(s.is_open() for s in sessions), 60, "a session stays open")


def ask(node, *words):
    return json.loads(node.ctl("user", "app-password", *words, "--json").stdout)


def listed(node, user=ANN):
    return {row["name"]: row for row in ask(node, "list", user)["app_passwords"]}


def recipe(node, heading):
    return "".join(node.ctl(*shlex.split(line)).stdout for line in mailctl_lines(MANUAL, heading))


def use_and_revoke(cluster):
    """Returns the scanner's password."""
    admin, node, other = cluster.nodes
    phone, scanner = re.findall(r"mlnap[-\w]+", recipe(admin, "Creating an app password"))
    hashed = node.metric("merlion_passwords_hashed_total")
    phones = [login(node, protocol, phone) for protocol in PROTOCOLS] + [login(other, "imap", phone.upper().replace("-", " "))]
    check(node.metric("merlion_passwords_hashed_total") == hashed, "an app password took a slow hash")
    wait_for(lambda: listed(admin)["iPhone"]["last_used_ms"], 60, "no time of last use")
    row = listed(admin)["Scanner"]
    check(row["last_used_ms"] is None and row["protocols"] == ["submission"], row)
    check(row["expires_ms"] - row["created_ms"] == 90 * 86400 * 1000, row)
    others = [login(node, "submission", scanner), login(node, "imap", PASSWORD)]
    refused(node, "imap", scanner, "disabled")
    refused(node, "imap", phone, user=BOB)

    recipe(admin, "Listing and revoking")
    wait_closed(phones)
    check(all(s.is_open() for s in others), "revocation closed another credential's session")
    refused(other, "pop3", phone)
    admin.ctl("user", "lock", ANN)
    wait_closed(others)
    refused(node, "submission", scanner)
    admin.ctl("user", "unlock", ANN)
    for text in [admin.ctl("audit").stdout, admin.ctl("export", "--hashes").stdout] + [n.log_text() for n in cluster.nodes]:
        check("mlnap" not in text.lower(), "an app password is in the audit trail, an export or a log")
    check("user app-password add" in admin.ctl("audit", ANN).stdout, "no audit record")
    return scanner


def expiry(admin, node):
    """On a slow machine a password may expire before its first login."""
    own = login(node, "imap", PASSWORD, BOB)
    for seconds in 2, 8, 32:
        added = ask(admin, "add", BOB, "--expires", f"{seconds}s")
        session = Session(node, "imap", added["password"], BOB)
        if not session.refusal:
            break
    check(not session.refusal, session.refusal)
    wait_closed([session])
    check(own.is_open(), "expiry closed another credential's session")
    refused(node, "imap", added["password"], user=BOB)
    check('reason="app password expired"' in node.log_text(), node.log_tail())
    wait_for(lambda: listed(admin, BOB)[added["name"]]["state"] == "expired", 60, "it is not listed as expired")


def policy(admin, node, scanner):
    own, app = login(node, "imap", PASSWORD), login(node, "submission", scanner)
    shown = recipe(admin, "Requiring app passwords")
    check(re.search(r"ann@example.org\s.*required\s.*domain", shown, re.S), shown)
    wait_closed([own])
    check(app.is_open(), "the policy closed the session of an app password")
    refused(node, "managesieve", PASSWORD)
    check('reason="app password required"' in node.log_text(), node.log_tail())
    login(node, "imap", PASSWORD, BOB)
    ask(admin, "policy", "example.org", "default")
    login(node, "imap", PASSWORD)
    ask(admin, "policy", "cluster", "required")
    check(ask(node, "policy", ANN) == {"scope": ANN, "policy": "required", "set_by": "cluster"}, "the cluster's policy")
    refused(node, "imap", PASSWORD)


def bad_input(node):
    while len(listed(node, BOB)) < 20:
        ask(node, "add", BOB, "--protocols", "imap,pop3", "--expires", "2100-01-01")
    before = node.ctl("export", "--hashes").stdout
    for words, text in [(["add", BOB], "limit"), (["add", ANN, "scanner"], "already has"), (["add", ANN, "a\nb"], "one line"),
                        (["add", "nobody@example.org"], "no such user"), (["add", ANN, "--protocols", "imap,smtp"], "submission"),
                        (["add", ANN, "--expires", "2020-01-01"], "future"), (["add", ANN, "--expires", "soon"], "duration"),
                        (["remove", ANN], "--all"), (["remove", ANN, "iPhone"], "no app password"),
                        (["policy", "example.net", "required"], "no such domain")]:
        r = node.ctl("user", "app-password", *words, ok=False)
        check(r.returncode != 0 and text in r.stderr, f"{words}: {r.stderr}")
    r = node.ctl("apply", "-", text=json.dumps({"user": ANN, "app_passwords": [{"name": "x", "hash": "sha256:00"}]}), ok=False)
    check("export --hashes" in r.stderr and node.ctl("export", "--hashes").stdout == before, r.stderr)


def export_and_restore(t, admin, node, scanner):
    check("app_passwords" not in admin.ctl("export").stdout, "hashes in an export without --hashes")
    exported, backup = admin.ctl("export", "--hashes").stdout, t.folder("backup")
    admin.ctl("backup", backup)
    check(ask(admin, "remove", ANN, "--all")["removed"] == 1, "remove --all")
    check(json.loads(admin.ctl("apply", "-", "--json", text=exported).stdout)["made"] == 1, "apply of an export")
    check("sha256" not in admin.ctl("audit").stdout, "a hash is in the audit trail")
    session = login(node, "submission", scanner)
    admin.ctl("apply", "-", text=json.dumps({"user": ANN, "app_passwords": None}))
    wait_closed([session])
    admin.ctl("user", "remove", ANN, "--yes")
    admin.ctl("restore", backup, "--user", ANN)
    login(node, "submission", scanner)


def run(t):
    cluster = t.cluster()
    admin, node, _ = cluster.nodes
    admin.ctl("domain", "add", "example.org")
    for user in ANN, BOB:
        admin.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    scanner = use_and_revoke(cluster)
    expiry(admin, node)
    policy(admin, node, scanner)
    bad_input(admin)
    export_and_restore(t, admin, node, scanner)
    cluster.verify()
