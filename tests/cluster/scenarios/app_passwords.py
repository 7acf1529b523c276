"""App passwords with Python's mail clients: the manual's recipes, revocation, expiry, the policy, export and restore."""
import json
import os
import re
import shlex

from support.addresses import ANN, BOB
from support.cluster import PASSWORD, TOP, check, wait_for
from support.manual import mailctl_lines
from support.sessions import PROTOCOLS, Session, login, refused, wait_closed

with open(os.path.join(TOP, "docs", "guide", "app-passwords.md")) as manual:
    MANUAL = manual.read()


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
    admin.ctl("backup", "run", backup, "--plain")
    check(ask(admin, "remove", ANN, "--all")["removed"] == 1, "remove --all")
    check(json.loads(admin.ctl("apply", "-", "--json", text=exported, ok=False).stdout)["to_make"] == 0,
          "an old export revives an app password")
    check(json.loads(admin.ctl("apply", "-", "--json", "--restore-access", text=exported).stdout)["made"] == 1, "apply of an export")
    check("sha256" not in admin.ctl("audit").stdout, "a hash is in the audit trail")
    session = login(node, "submission", scanner)
    admin.ctl("apply", "-", text=json.dumps({"user": ANN, "app_passwords": None}))
    wait_closed([session])
    admin.ctl("apply", "-", "--restore-access", text=exported)
    admin.ctl("user", "remove", ANN, "--yes")
    admin.ctl("backup", "restore", backup, "--user", ANN, "--into-new-account")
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
