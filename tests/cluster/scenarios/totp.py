"""The second factor against oathtool: the manual's recipes, races between nodes, a failover, throttling, key rotation and restores."""
import base64
import collections
import contextlib
import json
import os
import re
import socket
import time

from support.cluster import PASSWORD, TOP, check, wait_for
from support.mail import Imap
from support.restore import restored_node
from support.totp import SECRETS, App, enrolled, totp

ANN, BOB = "ann@example.org", "bob@example.org"
INVALID, NOT_FOUND, LATER, REFUSED = 2, 3, 4, 5


def race(attempts, meanwhile=lambda: None):
    """Sends all (node, user, code) before reading any answer. Returns "ok", the error code, or "lost" for each."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket(socket.AF_UNIX)) for _ in attempts]
        for s, (node, _, _) in zip(sockets, attempts):
            s.settimeout(120)
            s.connect(node.admin)
        for s, (_, user, code) in zip(sockets, attempts):
            s.sendall(json.dumps({"verb": "user totp verify", "args": {"address": user, "code": code}}).encode() + b"\n")
        meanwhile()
        outcomes = []
        for s in sockets:
            line = ""
            with contextlib.suppress(ConnectionResetError), s.makefile() as f:
                line = f.readline()
            outcomes.append(json.loads(line).get("code", "ok") if line else "lost")
        return outcomes


def recipes(node):
    with open(os.path.join(TOP, "docs", "guide", "web-logins.md")) as manual:
        lines = re.findall(r"(?m)^    mailctl (user totp (?!policy).*)", manual.read())
    enroll, confirm, verify, recover, show, renew, remove = [line.split() for line in lines]
    shown = node.ctl(*enroll).stdout
    app = App(re.search(r"otpauth://totp/example.org:ann%40example.org\?\S+", shown)[0])
    check(shown.count(app.secret) == 2, shown)
    totp(node, "verify", ANN, app.current(), status=NOT_FOUND)
    totp(node, "recovery-codes", ANN, "--yes", status=NOT_FOUND)
    totp(node, "confirm", ANN, app.wrong(), status=REFUSED)
    state = totp(node, "show", ANN)
    check((state["enabled"], state["pending"], state["failures"]) == (False, True, 1), state)

    app.keep(node.ctl(*confirm[:-1], app.current()).stdout)
    totp(node, "verify", ANN, app.last, status=REFUSED)
    totp(node, "confirm", ANN, app.next(), status=NOT_FOUND)
    node.ctl(*verify[:-1], app.next())
    node.ctl(*recover[:-1], app.recovery[0].lower())
    check(re.search(r"(?i)recovery codes left\W+9\n", node.ctl(*show).stdout), "show does not count the recovery codes")
    Imap(node, ANN, json.loads(node.ctl("user", "app-password", "add", ANN, "iPhone", "--json").stdout)["password"])

    old = app.recovery[1]
    app.keep(node.ctl(*renew, "--yes").stdout)
    totp(node, "verify", ANN, old, status=REFUSED)
    totp(node, "verify", ANN, app.recovery[0] + "!", status=INVALID)
    totp(node, "enroll", "nobody@example.org", status=NOT_FOUND)
    node.ctl("user", "lock", ANN)
    totp(node, "verify", ANN, app.recovery[0], status=REFUSED)
    node.ctl("user", "unlock", ANN)
    totp(node, "verify", ANN, app.recovery[0])
    node.ctl(*remove, "--yes")
    totp(node, "verify", ANN, app.recovery[1], status=NOT_FOUND)


def new_phone(node):
    old = enrolled(node, ANN)
    new = App(totp(node, "enroll", ANN)["uri"])
    totp(node, "verify", ANN, old.next())
    totp(node, "confirm", ANN, old.recovery[0], status=INVALID)
    totp(node, "confirm", ANN, new.current())
    totp(node, "verify", ANN, old.recovery[0], status=REFUSED)
    totp(node, "verify", ANN, new.next())


def races(nodes):
    app = enrolled(nodes[0], ANN)
    for code in app.next(), *app.recovery[:5]:
        outcomes = race([(node, ANN, code) for node in nodes])
        check(sorted(outcomes) == ["denied", "denied", "ok"], f"one code on three nodes: {outcomes}")
    outcomes = race([(node, ANN, code) for node, code in zip(nodes, app.recovery[5:])])
    check(outcomes == ["ok"] * 3 and totp(nodes[1], "show", ANN)["recovery_codes_left"] == 2, f"three codes at once: {outcomes}")


def throttling(nodes):
    app = enrolled(nodes[0], BOB)
    wrong, start = app.wrong(), time.monotonic()
    outcomes = collections.Counter(race([(node, BOB, wrong) for node in nodes * 6]))
    right = nodes[1].ctl("user", "totp", "verify", BOB, app.next(), ok=False)
    state = totp(nodes[2], "show", BOB)
    if time.monotonic() - start < 30:  # otherwise the first wait has ended
        check(outcomes == {"denied": 5, "busy": 13}, f"18 guesses at once: {outcomes}")
        check(right.returncode == LATER and "too many wrong codes" in right.stderr, right)
        check(state["failures"] == 5 and state["wait_ms"] > 0, state)
    check(totp(nodes[2], "verify", BOB, app.recovery[0])["method"] == "recovery-code", "the method is not reported")
    check(totp(nodes[0], "show", BOB)["wait_ms"] == 0, "a recovery code does not end the wait")


def failover(cluster):
    leader = cluster.leader()
    others = [node for node in cluster.nodes if node is not leader]
    app = enrolled(leader, ANN)
    totp(leader, "verify", ANN, app.next())
    totp(leader, "verify", ANN, app.recovery[0])
    outcomes = race([(node, ANN, app.recovery[1]) for node in cluster.nodes], leader.kill)
    wait_for(lambda: cluster.status(others[0]).get("leader") not in (None, leader.name), 60, "no new leader")
    outcomes += race([(others[0], ANN, app.recovery[1])])
    check(outcomes.count("ok") <= 1 and totp(others[1], "show", ANN)["recovery_codes_left"] == 8, f"during a failover: {outcomes}")
    totp(others[0], "verify", ANN, app.recovery[2])
    for node, code in zip(others, (app.last, app.recovery[0])):
        totp(node, "verify", ANN, code, status=REFUSED)
    leader.start()
    cluster.wait_well()
    totp(leader, "verify", ANN, app.recovery[2], status=REFUSED)


def key_rotation(cluster):
    def keys(node):
        with open(os.path.join(node.data, "node", "seal")) as f:
            return f.read().count("\nkey ")
    app = enrolled(cluster.nodes[0], ANN)
    before = keys(cluster.nodes[0])
    cluster.nodes[0].ctl("cluster", "renew")
    wait_for(lambda: all(keys(node) > before for node in cluster.nodes), 60, "no new key")
    totp(cluster.nodes[1], "verify", ANN, app.next())


def nothing_leaks(cluster, backup):
    node = cluster.nodes[0]
    audit = node.ctl("audit").stdout
    check(all(f"user totp {verb} {ANN}" in audit for verb in ("enroll", "confirm", "verify", "recovery-codes", "remove")), audit)
    text = audit + node.ctl("export", "--hashes").stdout + "".join(n.log_text() for n in cluster.nodes)
    check(not SECRETS & set(re.findall(r"[\w-]+", text)), "a code or a secret is in a log, the audit or the export")
    needles = [s.encode() for s in SECRETS if len(s) > 6] + [base64.b32decode(s) for s in SECRETS if len(s) == 32]
    for folder, _, names in os.walk(backup):
        for name in names:
            with open(os.path.join(folder, name), "rb") as f:
                data = f.read()
            check(not any(needle in data for needle in needles), f"{name} has a secret in clear")


def restores(t, cluster):
    node, backup = cluster.nodes[0], t.folder("backup")
    ann, bob = enrolled(node, ANN), enrolled(node, BOB)
    totp(node, "verify", ANN, ann.recovery[0])
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("user", "remove", BOB, "--yes")
    node.ctl("backup", "restore", backup, "--user", BOB, "--into-new-account")
    node.ctl("user", "rename", BOB, "robert@example.org")
    totp(node, "verify", "robert@example.org", bob.next())
    nothing_leaks(cluster, backup)
    cluster.verify()

    node = restored_node(cluster, backup)
    totp(node, "verify", ANN, ann.recovery[0], status=REFUSED)
    totp(node, "verify", ANN, ann.next())
    totp(node, "verify", ANN, ann.recovery[1])


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    node.ctl("domain", "add", "example.org")
    for user in ANN, BOB:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    recipes(node)
    new_phone(node)
    races(cluster.nodes)
    throttling(cluster.nodes)
    t.say("recipes, races and throttling")
    failover(cluster)
    key_rotation(cluster)
    t.say("failover and key rotation")
    restores(t, cluster)
