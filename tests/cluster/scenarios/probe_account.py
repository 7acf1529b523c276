"""The built-in probe's account: it appears nowhere, policies and guesses do not stop it, and its password is good for nothing else."""
import base64
import contextlib
import json
import os
import socket
import ssl

from support.alerts import Hooks
from support.cluster import Failure, check, wait_for
from support.dav import Dav
from support.health import get, holds_for
from support.mail import Imap, ImapNo, Refused, Smtp
from support.probe import probe_start, server_setting, trusting_cluster, wait_probe
from support.restore import restored_node
from support.submit import Submit, message

ADDRESS = "probe@merlion.invalid"
FAR = "far@elsewhere.example"
COUNTS = ("accounts", "mailboxes", "messages", "messages_taken_total", "logins_total")


def counts(node):
    lines = get(node, "/metrics")[1].splitlines()
    return [line for line in lines if line.replace("{", " ").split(" ")[0].removeprefix("merlion_") in COUNTS]


def refused(what, action):
    try:
        action()
    except (Refused, ImapNo, Failure):  # the last is a permanent refusal after DATA
        return
    raise Failure(f"accepted: {what}")


def policies_set(t, node, journal):
    script = os.path.join(t.folder("sieve"), "discard.sieve")
    with open(script, "w") as f:
        f.write("discard;\n")
    node.ctl("sieve", "put", "cluster", "discard", script, "--before")
    for name, value in (("journal.to", journal), ("quota.messages", "1"), ("queue.rate", "1"), ("queue.sender", "any")):
        node.ctl("settings", "set", name, value, "--yes")


def invisible(t, cluster, node):
    before, logged = counts(node), len(node.log_text())
    probe_start(cluster, node)
    for _ in range(3):
        wait_probe(node, "up")
    check(before and counts(node) == before, f"the counts were {before}, and are {counts(node)}")
    for command in ("user list", "domain list", "export", "audit", "session list", "queue list"):
        check("merlion.invalid" not in node.ctl(*command.split(), "--json").stdout, f"mailctl {command} shows the probe")
    check(not json.loads(node.ctl("trace", ADDRESS, "--json", ok=False).stdout).get("steps"), "the probe is traced")
    lines = [line for line in node.log_text()[logged:].splitlines() if "session=" in line]
    check(not lines, f"the probe is logged: {lines[:5]}")
    check(node.ctl("user", "lock", ADDRESS, "--yes", ok=False).returncode, "the probe can be locked")
    t.say("the probe leaves no trace")


def password_received(cluster, node):
    """Points the probe at a POP3 server of the test, which has the cluster's certificate."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*(os.path.join(cluster.dir, "tls", name) for name in ("cert.pem", "key.pem")))

    def login():
        with contextlib.suppress(OSError), tls.wrap_socket(server.accept()[0], server_side=True) as s, s.makefile("rb") as lines:
            for reply in (b"+OK\r\n", b"+OK\r\nSASL PLAIN\r\n.\r\n", b"+ \r\n"):
                s.sendall(reply)
                line = lines.readline()
            return base64.b64decode(line).split(b"\0")[-1].decode()
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(10)
        node.ctl("settings", "set", "clients.server", server_setting(node), f"pop3s:{server.getsockname()[1]}")
        return wait_for(login, 60, "the probe does not log in")


def confined(t, cluster, node, user):
    password = password_received(cluster, node)

    def submit(sender, to, size=500):
        Submit(node, ADDRESS, password).send(sender, [to], message("confined", sender, to, size))
    submit(ADDRESS, ADDRESS)
    refused("relaying", lambda: submit(ADDRESS, FAR))
    refused("mail to a user", lambda: submit(ADDRESS, user))
    refused("another sender", lambda: submit(user, ADDRESS))
    refused("a large message", lambda: submit(ADDRESS, ADDRESS, 10000))
    imap = Imap(node, ADDRESS, password)
    check(imap.fetch_all("INBOX")[1], "the probe's INBOX is empty")
    check(ADDRESS not in node.ctl("session", "list").stdout, "the probe's session is listed")
    imap.select("INBOX")
    for command in ("CREATE more", "RENAME INBOX old", f"SETACL INBOX {user} lr", "STORE 1 +FLAGS (\\Deleted)"):
        refused(command, lambda: imap.do(command))
    refused("APPEND", lambda: imap.append("INBOX", message("appended", user, user)))
    requests = ("/dav/", "0"), ("/dav/", "1"), ("/dav/principals/", "0")
    statuses = [Dav(node, ADDRESS, password).http("PROPFIND", path, headers={"Depth": depth}).status for path, depth in requests]
    check(statuses[0] == 207 and all(status in (401, 429) for status in statuses[1:]), f"DAV replies with {statuses}")
    t.say("its password is good for nothing else")


def outsiders(t, node, user):
    refused("outside mail to the probe", lambda: Smtp(node).send(FAR, [ADDRESS], message("in", FAR, ADDRESS)))
    Submit(node, user).send(ADDRESS, [user], message("imitated", ADDRESS, user))
    wait_for(lambda: user in node.ctl("trace", "imitated@submit", ok=False).stdout, 30, "mail with the probe's address is not traced")
    guessers = [Imap(node) for _ in range(40)]
    for number, imap in enumerate(guessers):
        imap.begin(f"LOGIN {ADDRESS} {number:032}")
    wait_for(lambda: f'"login failed" account={ADDRESS}' in node.log_text(), 60, "wrong passwords for the probe are not logged")
    node.ctl("settings", "set", "clients.server", server_setting(node, services=("submission", "imap", "pop3")))
    wait_probe(node, "up", https="not-measured")
    t.say("guesses do not stop it, and it works with STARTTLS")


def incident_ids(node, hooks):
    """Of the incidents that are reported while the probe lacks the public host name."""
    for name, value in ("alert.delay_s", "1"), ("alert.webhooks", f"json {hooks.url}"), ("clients.server", ""), ("probe.via", ""):
        node.ctl("settings", "set", name, value)
    wait_for(lambda: any("probe-failing" in str(r.body) for r in hooks.requests), 60, "no incident is reported")
    return {r.body["id"] for r in hooks.requests}


def restored(t, cluster, node):
    heartbeat, backup = Hooks(t), t.folder("backup")
    node.ctl("settings", "set", "heartbeat.url", heartbeat.url)
    wait_for(lambda: heartbeat.requests, 60, "the heartbeat URL is not called")
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("backup", "drill", backup)
    password = password_received(cluster, node)
    incidents = incident_ids(node, Hooks(t))
    restored_node(cluster, backup)
    calls = len(heartbeat.requests)
    wait_probe(node, "up", https="not-measured")
    check(not json.loads(node.ctl("settings", "get", "heartbeat.url", "--json").stdout)["value"], "a copy keeps the heartbeat URL")
    holds_for(lambda: len(heartbeat.requests) == calls, 2, "a copy calls the original's heartbeat URL")
    check(password_received(cluster, node) != password, "a copy's probe can log in to the original")
    check(not incidents & incident_ids(node, Hooks(t)), "a copy can resolve the original's incidents")
    t.say("a restored copy has another password, other incident IDs, and no heartbeat")


def run(t):
    cluster = trusting_cluster(t, ["limits.connections_per_user=1"], nodes=1)
    node = cluster.nodes[0]
    user, journal = cluster.add_users(2)
    policies_set(t, node, journal)
    invisible(t, cluster, node)
    confined(t, cluster, node, user)
    outsiders(t, node, user)
    node.ctl("cluster", "renew")
    wait_probe(node, "up", https="not-measured")
    restored(t, cluster, node)
