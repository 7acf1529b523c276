"""A user's account in other hands: sessions that outlive it, guesses, floods."""
import base64
import contextlib
import json
import os
import resource
import socket
import threading
import time

from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap, ImapNo, Smtp, Wire
from support.smtp import send


def gone(wire, seconds=5):
    """The server hung up, whatever it said before."""
    wire.sock.settimeout(seconds)
    try:
        while wire.sock.recv(65536):
            pass
        return True
    except socket.timeout:
        return False
    except OSError:
        return True


def submission(node, user, password=PASSWORD):
    """A session of a user that may send."""
    sock = node.cluster.tls.wrap_socket(node.connect("submissions"), server_hostname="localhost")
    s = Smtp.__new__(Smtp)
    s.lmtp, s.wire = False, Wire(sock)
    s.expect(220)
    s.command(b"EHLO client.example")
    s.expect(250)
    s.command(b"AUTH PLAIN ", base64.b64encode(f"\0{user}\0{password}".encode()))
    s.expect(235)
    return s


def everywhere(a, user):
    """An IMAP session of a user on each node."""
    return [Imap(n, user) for n in a.cluster.nodes]


def mail_for(a, user):
    c = Imap(a.cluster.nodes[0], user)
    n = c.status("INBOX")["MESSAGES"]
    c.logout()
    return n


def old_password(a):
    """Goes on reading and sending with sessions that began before the password was changed."""
    user, other = a.users
    open_ones = everywhere(a, user)
    a.cluster.nodes[0].ctl("user", "passwd", user, "--password-stdin", text=PASSWORD + "\n")
    for c in open_ones:
        check(gone(c.wire), "a session goes on after its password was changed")


def send_while_locked(a):
    """Sends mail that was half way in when the account was locked."""
    user, other = a.users
    before = mail_for(a, other)
    senders = [submission(n, user) for n in a.cluster.nodes]
    for s in senders:
        s.command(b"MAIL FROM:<", user.encode(), b">")
        s.expect(250)
        s.command(b"RCPT TO:<", other.encode(), b">")
        s.expect(250)
        s.command(b"DATA")
        s.expect(354)
        s.wire.send(b"From: <" + user.encode() + b">\r\nSubject: spam\r\n\r\nhalf")
    a.cluster.nodes[1].ctl("user", "lock", user)
    try:
        for s in senders:
            try:
                s.wire.send(b"\r\n.\r\n")
            except OSError:
                pass
            check(gone(s.wire), "a session sends on after its account was locked")
        check(mail_for(a, other) == before, "mail of a locked account was taken")
        send(Smtp(a.cluster.nodes[2], "lmtp"), "a@elsewhere.example", [user], b"Subject: still\r\n\r\nreceives\r\n")
    finally:
        a.cluster.nodes[1].ctl("user", "unlock", user)


def stay_hidden(a):
    """Is connected without anybody seeing it, or stays when he is thrown out."""
    user = a.users[0]
    open_ones = everywhere(a, user)
    seen = json.loads(a.cluster.nodes[0].ctl("session", "list", user, "--json").stdout)
    check({s["node"] for s in seen["sessions"]} == {n.name for n in a.cluster.nodes} and not seen["silent"],
          f"session list does not show all sessions: {seen}")
    ended = json.loads(a.cluster.nodes[1].ctl("session", "kick", user, "--json").stdout)
    check(ended["total"] == len(open_ones), f"kicked {ended['total']} of {len(open_ones)}")
    for c in open_ones:
        check(gone(c.wire), "a session that was kicked goes on")


def reach(node, service, address, tls=False):
    """A connection that comes from another address of this machine."""
    sock = socket.create_connection((node.host, node.port[service]), timeout=60, source_address=(address, 0))
    return node.cluster.tls.wrap_socket(sock, server_hostname="localhost") if tls else sock


def guesses(a, user, seconds, source, threads=60):
    """How many wrong passwords are judged in that time, over all nodes at once. source(i): the address of a thread."""
    judged, ending = [0] * threads, time.monotonic() + seconds

    def guess(i):
        n = 0
        while time.monotonic() < ending:
            with contextlib.suppress(OSError, ConnectionError):
                wire = Wire(reach(a.cluster.nodes[i % 3], "imaps", source(i), tls=True))
                wire.line()
                while time.monotonic() < ending:
                    n += 1
                    wire.sock.settimeout(max(0.1, ending - time.monotonic()))
                    wire.send(f"a LOGIN {user} guess-{i}-{n}\r\n".encode())
                    if b"AUTHENTICATIONFAILED" in wire.line():
                        judged[i] += 1
                wire.close()
    all_ = [threading.Thread(target=guess, args=(i,)) for i in range(threads)]
    for t in all_:
        t.start()
    return all_, judged


def guess_password(a):
    """Tries passwords through all nodes, from many networks, many at a time; and keeps the owner out by it."""
    user = a.users[1]
    Imap(a.cluster.nodes[0], user).logout()  # at home now
    running, judged = guesses(a, user, 15, lambda i: f"127.{i + 1}.0.1")
    time.sleep(5)
    began = time.monotonic()
    for n in a.cluster.nodes:
        Imap(n, user).logout()
    check(time.monotonic() - began < 15, "the owner waits because somebody else guesses")
    for t in running:
        t.join()
    a.say(f"{sum(judged)} guesses in 15 s")
    check(0 < sum(judged) <= 3 * 20 + 5, f"{sum(judged)} guesses at one account in 15 s")
    lines = [line for n in a.cluster.nodes for line in n.log_text().splitlines() if "login failed" in line]
    check(any(f"account={user}" in line and "client=127." in line and "reason=" in line for line in lines),
          f"the log does not say whose account is guessed at: {lines[:2]}")


def probe_recipients(a):
    """Finds out which addresses there are, in many sessions."""
    asked, ending = [0] * 8, time.monotonic() + 8

    def probe(i):
        sock = reach(a.cluster.nodes[i % 3], "smtp", "127.77.0.1")
        wire = Wire(sock)
        with contextlib.suppress(OSError, ConnectionError):
            wire.line()
            wire.send(b"HELO x\r\nMAIL FROM:<x@elsewhere.example>\r\n")
            wire.line(), wire.line()
            while time.monotonic() < ending:
                sock.settimeout(max(0.1, ending - time.monotonic()))
                wire.send(b"RCPT TO:<nobody%d.%d@example.sg>\r\n" % (i, asked[i]))
                if wire.line().startswith(b"550"):
                    asked[i] += 1
        wire.close()
    threads = [threading.Thread(target=probe, args=(i,)) for i in range(len(asked))]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    a.say(f"{sum(asked)} recipients tried in 8 s")
    check(0 < sum(asked) <= 100, f"{sum(asked)} recipients can be tried in 8 s")


def take_all_places(a):
    """Holds so many connections that others find no place: at the mail ports, and where balancers ask for a node's health."""
    cluster = a.t.cluster(nodes=1, settings=["limits.connections_per_address=100", "limits.login_s=2"])
    node, user = cluster.nodes[0], cluster.add_users(1)[0]
    with contextlib.ExitStack() as stack:
        mine = [stack.enter_context(reach(node, "imap", "127.0.0.66")) for _ in range(300)]
        served = 0
        for s in mine:
            s.settimeout(10)
            with contextlib.suppress(OSError):
                served += s.recv(100).startswith(b"* OK")
        check(served == 100, f"{served} connections from one address")
        Imap(node, user).logout()
        for s in mine:
            with contextlib.suppress(OSError):
                s.sendall(b"a NOOP\r\n")
        wait_for(lambda: json.loads(node.ctl("session", "list", "--json").stdout)["total"] == 0, 20,
                 "who does not log in keeps his places")
        for _ in range(200):
            stack.enter_context(reach(node, "http", "127.0.0.66"))
        check(node.ready(), "silent connections at the HTTP port take the node down")


def take_all_files(a):
    """Opens connections until a node may open no more files: the other nodes, operators and balancers find none."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    cluster = a.t.cluster(env={"MERLION_LAUNCHER": "prlimit --nofile=1024:1024"})
    node, other = cluster.nodes[0], cluster.nodes[1]
    with contextlib.ExitStack() as stack:
        for _ in range(1500):
            with contextlib.suppress(OSError):
                stack.enter_context(reach(node, "imap", "127.0.0.66"))
        files = len(os.listdir(f"/proc/{node.pid()}/fd"))
        check(files > 500, f"this try shows nothing: {files} files are open")
        other.stop()
        other.start()
        cluster.wait_well()
        check(all(node.ready() for _ in range(20)), "a balancer takes the node for dead")


def outrun_upkeep(a):
    """Copies and deletes faster than the cluster clears it away, to fill the state whatever his quota is."""
    node = a.cluster.nodes[0]
    first, *others = [Imap(node, a.users[0]) for _ in range(11)]
    first.do("CREATE heap")
    first.append("heap", b"Subject: x\r\n\r\ny\r\n")
    first.select("heap")
    for _ in range(9):
        first.do("COPY 1:* heap")
    before, tags = node.metric("merlion_messages"), []
    for i, c in enumerate(others):
        c.select("heap")
        tags.append([c.begin(f"{verb} heap{i}") for _ in range(3) for verb in ("CREATE", "COPY 1:*", "DELETE")][-1])
    for c, tag in zip(others, tags):
        c.finish(tag)
    left = node.metric("merlion_messages") - before
    for c in (first, *others):
        c.logout()
    a.say(f"{left:.0f} of {30 * 512} deleted messages are still to be cleared away")
    check(left <= 15 * 512, "what is deleted piles up")


def refusal(c, text, *literals):
    try:
        c.do(text, *literals)
        return ""
    except ImapNo as e:
        return str(e)


def fill_disks(a):
    """Has messages made of his own that his quota has no room for: their bodies are written before they are refused."""
    node, user = a.cluster.nodes[0], "small@example.sg"
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("user", "quota", user, "12M")
    c = Imap(node, user)
    _, uid = c.append("INBOX", b"Subject: x\r\n\r\n" + os.urandom(10 << 20).replace(b"\0", b"x"))
    before, urls = node.metric("merlion_blob_bytes"), f' URL "/INBOX/;UID={uid}"' * 4
    said = [refusal(c, f"APPEND INBOX CATENATE (TEXT {{}}{urls})", b"X: %d\r\n" % i) for i in range(10)]
    grown = (node.metric("merlion_blob_bytes") - before) / (1 << 20)
    a.say(f"ten times 40 MB left {grown:.0f} MB behind: {said[-1]}")
    check(said[0].startswith("NO [OVERQUOTA]") and said[-1].startswith("NO [LIMIT]") and grown < 330, "what is refused piles up")
    c.logout()
    c = Imap(node, a.users[1])
    c.append("INBOX", b"Subject: x\r\n\r\nothers go on\r\n")
    c.logout()


def heavy_step(a):
    """Makes one entry of the log long: many messages with long summaries, or with all keywords."""
    c = Imap(a.cluster.nodes[0], a.users[0])
    c.do("CREATE heavy")
    long = b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + (b"--b\r\nContent-Description: " + b"a" * 60000 + b"\r\n\r\nx\r\n") * 13
    keywords = f" ({' '.join(f'k{i}' for i in range(64))}) {{}}"
    check(refusal(c, "APPEND heavy" + " {}" * 12, *[long] * 12).startswith("NO [LIMIT]"), "long summaries go in one step")
    check(refusal(c, "APPEND heavy" + keywords * 65, *[b"a: b\r\n"] * 65).startswith("NO [LIMIT]"), "4,160 keywords go in one step")
    check(not refusal(c, "APPEND heavy" + keywords, long), "one such message is refused")
    c.logout()


def weak_password(a):
    """Hopes for a password that everybody has."""
    for word in ("secret", "password1234", a.users[0]):
        r = a.cluster.nodes[0].ctl("user", "passwd", a.users[0], "--password-stdin", text=word + "\n", ok=False)
        check(r.returncode == 5, f"{word} is taken as a password: {r.stdout}{r.stderr}")


def mail_in_circles(a):
    """Has an operator make aliases that lead nowhere, or to themselves."""
    n, user = a.cluster.nodes[0], a.users[0]
    check(n.ctl("alias", "add", "dead@example.sg", "nobody.there@example.sg", ok=False).returncode == 3, "a dead target is taken")
    n.ctl("alias", "add", "one@example.sg", user)
    n.ctl("alias", "add", "two@example.sg", "one@example.sg")
    check(n.ctl("alias", "add", "one@example.sg", "two@example.sg", ok=False).returncode == 5, "a circle is taken")


TRIES = [old_password, send_while_locked, stay_hidden, guess_password, probe_recipients, take_all_places, take_all_files,
         outrun_upkeep, fill_disks, heavy_step, weak_password, mail_in_circles]
