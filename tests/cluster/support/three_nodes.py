"""The users and addresses of the archives in releases/three-nodes, everything that a node shows of them, and machines to open them on."""
import base64
import contextlib
import hashlib
import imaplib
import json
import os
import poplib
import re
import socket
import ssl

from support.cluster import Cluster, check, devcluster, free_base, wait_for
from support.sink import Sink, certificate

USERS = {"ann@example.org": "first Quince-4711 horse", "bob@example.org": "pässwörd-会议-0815x"}
LOCKED = "left@example.org"
# The archives record the peer and smarthost addresses, so they are fixed. GUARD lets one run at a time use them.
HOST, GUARD, RELAY_PORT, RELAY_LOGIN = "127.41.45.9", 7400, 7425, ("us", "Relay-secret-99")
ROUTE = f"* host=relay.example:{RELAY_PORT} tls=verify user={RELAY_LOGIN[0]} password={RELAY_LOGIN[1]}"


def peer(number):
    return f"{HOST}:{GUARD + 2 * number}"  # the next port is for bodies


def ok(answer):
    check(answer[0] == "OK", f"IMAP: {answer}")
    return answer[1]


def any_certificate():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def login(node, user, password=None):
    c = imaplib.IMAP4_SSL(node.host, node.port["imaps"], ssl_context=any_certificate(), timeout=60)
    c.authenticate("PLAIN", lambda _: f"\0{user}\0{password or USERS[user]}".encode())
    return c


def mailbox_look(c, name):
    seen = {"status": ok(c.status(name, "(MESSAGES UNSEEN UIDNEXT UIDVALIDITY HIGHESTMODSEQ MAILBOXID SIZE)"))}
    ok(c.select(name, readonly=True))
    modseqs = {1}
    for uid in ok(c.uid("SEARCH", "ALL"))[0].decode().split():
        facts = ok(c.uid("FETCH", uid, "(FLAGS INTERNALDATE RFC822.SIZE MODSEQ)"))[0]
        modseqs.add(int(re.search(rb"MODSEQ \((\d+)", facts)[1]))
        seen[uid] = facts, ok(c.uid("FETCH", uid, "(ENVELOPE BODYSTRUCTURE)"))
        seen[f"{uid} body"] = hashlib.sha256(ok(c.uid("FETCH", uid, "(BODY.PEEK[])"))[0][1]).hexdigest()
        seen[f"{uid} EMAILID"] = ok(c.uid("FETCH", uid, "(EMAILID)"))
    for key in ("UNSEEN", "DELETED", "KEYWORD project-x"):
        seen[key] = ok(c.uid("SEARCH", key))
    for since in modseqs:
        changed = ok(c.uid("FETCH", "1:*", f"(UID) (CHANGEDSINCE {since})"))
        seen[f"since {since}"] = sorted(re.search(rb"UID (\d+)", line)[1] for line in changed if line)
    return seen


def look(node):
    """Everything that IMAP, POP3 and mailctl show, by name. The archives have the same as seen through the old build."""
    seen = {}
    for user, password in USERS.items():
        c = login(node, user)
        ok(c._simple_command("ENABLE", "CONDSTORE"))
        seen[f"{user} LIST"], seen[f"{user} LSUB"] = sorted(ok(c.list())), sorted(ok(c.lsub()))
        for line in seen[f"{user} LIST"]:
            name = line.decode().split('"/" ', 1)[1]
            if b"\\Noselect" not in line:
                seen.update({f"{user} {name} {key}": value for key, value in mailbox_look(c, name).items()})
        c.logout()
        p = poplib.POP3_SSL(node.host, node.port["pop3s"], context=any_certificate(), timeout=60)
        p._shortcmd("AUTH PLAIN " + base64.b64encode(f"\0{user}\0{password}".encode()).decode())
        seen[f"{user} POP3"] = p.uidl()[1], p.list()[1]
        p.quit()
    seen = {key: repr(value) for key, value in seen.items()}
    commands = ["domain list", "alias list", "user list", "queue list", "queue show 1", "queue show 2"]
    commands += [f"mailbox list {user}" for user in [*USERS, LOCKED]]
    commands += [f"settings get {name}" for name in ("postmaster", "queue.routes", "queue.hosts", "queue.lifetime")]
    return seen | {command: json.loads(node.ctl(*command.split(), "--json").stdout) for command in commands}


def contains(now, was):
    """Objects may have more fields now."""
    if isinstance(was, dict):
        return all(key in now and contains(now[key], value) for key, value in was.items())
    if isinstance(was, list):
        return len(now) == len(was) and all(map(contains, now, was))
    return now == was


def compare(node, was):
    now = look(node)
    differing = [f"{key}: was {was.get(key)}, is {now.get(key)}" for key in sorted(was.keys() | now.keys())
                 if key not in now or key not in was or not contains(now[key], was[key])]
    check(not differing, f"{node.name} differs in {len(differing)} values:\n    " + "\n    ".join(differing[:10]))


def machines(t, name, ca_file):
    """Three configured nodes without data."""
    directory = t.folder(name)
    c = Cluster.__new__(Cluster)
    c.dir, c.build, c.users, c.env = directory, t.build, [], dict(os.environ)
    made = devcluster.Cluster(directory)
    settings = [f"queue.ca_file={ca_file}", "queue.resolvers=127.0.0.1:9"]
    with open(made.state, "w") as f:
        json.dump({"nodes": 0, "base_port": free_base(100), "build": t.build, "set": settings}, f)
    made.load().make_tls()
    c.machines_add(3)
    t.cleanups.append(lambda: Cluster.end(directory))
    t.clusters.append(c)
    return c


def addresses_take(t):
    guard = socket.socket()
    t.cleanups.append(guard.close)

    def bound():
        with contextlib.suppress(OSError):
            guard.bind((HOST, GUARD))
            return True
    wait_for(bound, 600, f"another run uses {HOST}")


def smarthost(t):
    """The server that ROUTE names, and the file with its certificate."""
    cert = certificate(t.folder("relay"), "relay.example")
    sink = Sink("relay.example", RELAY_PORT, cert=cert, login=RELAY_LOGIN, address=HOST)
    t.cleanups.append(sink.end)
    return sink, cert[0]
