"""A stored message, a request or an arriving message that crashes one node (charset_crash.c) crashes no second one."""
import base64
import contextlib
import imaplib
import json
import os
import re
import shlex
import signal
import smtplib
import subprocess
from pathlib import Path

from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns
from support.health import wait_alert
from support.jmap import Jmap
from support.mail import Imap, Pop3
from support.sink import Behaviour, Sink
from support.submit import Submit

SENDER = "bob@remote.example"


def message(name, charset="koi8-u", subject="confidential", author=SENDER, lines=0):
    return (f"From: {author}\r\nSubject: {subject}\r\nMessage-ID: <{name}@remote.example>\r\n"
            f"Content-Type: text/plain; charset={charset}\r\n\r\nпривет confidential\r\n" + "more text\r\n" * lines).encode("koi8-r")


def for_script(name, lines=0):
    """Sieve decodes the subject in maild, and the body in the parser process."""
    return message(name, subject="=?koi8-u?q?confidential?=", lines=lines)


def deliver(node, user, mail, sender=SENDER):
    """The reply code."""
    with contextlib.closing(smtplib.SMTP("127.0.0.1", node.port["smtp"], "client.example", timeout=60)) as smtp:
        try:
            smtp.sendmail(sender, [user], mail)
        except smtplib.SMTPDataError as e:
            return e.smtp_code
    return 250


def imap(node, user, *words):
    """The status of a UID command in INBOX, and its data."""
    session = imaplib.IMAP4_SSL("localhost", node.port["imaps"], ssl_context=node.cluster.tls, timeout=60)
    with contextlib.closing(session.sock), contextlib.closing(session.file):
        session.login(user, PASSWORD)
        session.select()
        return session.uid(*words)


def ask(node, *words):
    return json.loads(node.ctl(*words, "--json", ok=False).stdout)


def crashes(node):
    return ask(node, "crash", "list")["crashes"]


def emails(node, user, **args):
    client = Jmap(node, user)
    ids = client.call("Email/query", sort=[{"property": "size"}])["ids"]
    return client.call("Email/get", ids=ids, **args)["list"]


class World:
    def __init__(self, t):
        self.bug = Path(t.folder("bug"), "present")
        self.bug.touch()
        library = os.path.join(t.build, "tests/cluster/charset_crash.so")
        env = {"MERLION_LAUNCHER": shlex.join(["env", f"LD_PRELOAD={library}", f"CHARSET_CRASH={self.bug}"]),
               "ASAN_OPTIONS": "abort_on_error=1:verify_asan_link_order=0:handle_segv=0", "TSAN_OPTIONS": "handle_segv=0"}
        dns = Dns({})
        t.cleanups.append(dns.end)
        self.t, self.cluster = t, t.cluster(settings=["limits.password_cost=1", f"queue.resolvers={dns.address}"], env=env)
        self.users = self.cluster.add_users(8)
        self.other = self.cluster.leader()
        self.victim, self.third = (n for n in self.cluster.nodes if n is not self.other)

    def crash(self, action):
        """Returns the record, as another node knows it while the victim is down."""
        self.revive()
        known = {row["id"] for row in crashes(self.other)}
        with contextlib.suppress(OSError, imaplib.IMAP4.abort):
            action(self.victim)
        wait_for(lambda: not self.victim.pid(), 30, "the node has not crashed")
        return wait_for(lambda: [row for row in crashes(self.other) if row["id"] not in known], 10, "no other node was told")[0]

    def revive(self):
        check(self.other.pid() and self.third.pid(), "a second node has crashed")
        if not self.victim.pid():
            self.victim.start()
        wait_for(lambda: all(n.ready() for n in self.cluster.nodes), 60, "the nodes are not ready")

    def named(self, code, row):
        status = ask(self.other, "status")
        check(code in status["codes"] and any(row["id"] in p and row["serving"] in p for p in status["problems"]), status)


def stored(w):
    user, node = w.users[0], w.other
    for mail in message("odd"), message("ordinary", "koi8-r", lines=9):
        check(deliver(node, user, mail) == 250, "not accepted")
    whole, structure = imap(node, user, "FETCH", "1", "BODY.PEEK[]")[1][0][1], imap(node, user, "FETCH", "1", "FULL")
    row = w.crash(lambda n: imap(n, user, "FETCH", "1:*", "PREVIEW"))
    check((row["user"], row["command"], row["client"], row["blocks"]) == (user, "FETCH", "127.0.0.1", ["message"]), row)
    offsets = [frame[7:-1] for frame in row["backtrace"] if frame.startswith("maild(+")]
    check("charset_open" in subprocess.check_output(["addr2line", "-fe", f"{w.t.build}/maild", *offsets], text=True), row)
    check("confidential" not in Path(w.victim.data, "crash").read_text(), "the record has mail text")
    w.named("message-blocked", row)
    wait_alert(node, "message-blocked", "ticket")
    check(node.metric("merlion_crash_blocks") == 1, "the metric")

    check(str(imap(node, user, "FETCH", "1:*", "PREVIEW")).count("confidential") == 1, "previews")
    check(imap(node, user, "SEARCH", "BODY confidential") == ("OK", [b"2"]), "search")
    check(imap(node, user, "SEARCH", "NOT BODY confidential") == ("OK", [b""]), "a negated search must not match it either")
    check(imap(node, user, "FETCH", "1", "FULL") == structure, "clients cache the envelope and the structure")
    check(imap(node, user, "FETCH", "1", "BODY.PEEK[]")[1][0][1] == whole == Pop3(node, user).lines("RETR 1"), "downloads")
    client, (odd, ordinary) = Jmap(node, user), emails(node, user, fetchAllBodyValues=True)
    check(client.download(odd["blobId"]) == whole == client.download(odd["attachments"][0]["blobId"]), odd)
    check(client.call("Email/query", filter={"body": "confidential"})["ids"] == [ordinary["id"]], "JMAP search")
    check(client.call("SearchSnippet/get", filter={"body": "confidential"}, emailIds=[odd["id"]])["list"][0]["preview"] is None, "snippet")
    check(client.call("Email/parse", blobIds=[odd["blobId"]])["notParsable"] == [odd["blobId"]], "Email/parse")
    check(emails(node, user, properties=["preview"])[0]["preview"] == "", "JMAP preview")
    r = node.ctl("mail", "search", "--text", "absent", ok=False)
    check(r.returncode == 1 and "mailctl crash list" in r.stderr, f"mail search does not say what it left out: {r}")
    message_id = ask(node, "crash", "show", row["id"])["message_id"]
    check([m["uid"] for m in ask(node, "mail", "search", "--message-id", message_id)["mail"]] == [1], message_id)

    w.bug.unlink()
    check(node.ctl("crash", "clear", "unknown", ok=False).returncode == 3, "an unknown id")
    check(ask(w.third, "crash", "clear", row["id"])["unreached"] == [w.victim.name], "the node that is down is not named")
    check("привет" in emails(node, user, properties=["preview"])[0]["preview"], "the block is not lifted")
    w.revive()
    wait_for(lambda: not crashes(w.victim), 30, "the node that was down keeps the block")
    w.bug.touch()


def header(w):
    """On the compute pool, by a stack overflow."""
    user = w.users[1]
    check(deliver(w.other, w.users[6], b"Message-ID: =?koi8-u?q?=D0?=\r\n\r\n") == 250, "nothing may be decoded after the commit")
    w.bug.unlink()
    Imap(w.other, user).append("INBOX", message("header", "koi8-r", "=?koi8-t?q?=D0?=", "=?koi8-t?q?=D0?= <a@b.example>"))
    w.bug.touch()
    row = w.crash(lambda n: imap(n, user, "SORT", "(SUBJECT) UTF-8 ALL"))
    check((row["thread"], row["user"], row["blocks"]) == ("compute", user, ["message"]), row)
    for words in ("SORT", "(SUBJECT DISPLAYFROM) UTF-8 ALL"), ("THREAD", "REFERENCES UTF-8 ALL"), ("FETCH", "1 ENVELOPE"):
        check(b"1" in imap(w.other, user, *words)[1][0], words)
    check(imap(w.other, user, "SEARCH", "HEADER Subject x") == ("OK", [b""]), "search")
    check(emails(w.other, user, properties=["subject", "header:Subject:asText"])[0]["subject"].startswith("This message"), "JMAP")
    check(len(Jmap(w.other, user).call("Email/query", sort=[{"property": "from"}])["ids"]) == 1, "JMAP sort")
    message_id = ask(w.other, "crash", "show", row["id"])["message_id"]
    purged = ask(w.other, "mail", "purge", "--user", user, "--message-id", message_id, "--yes")
    check(emails(w.other, user) == [], "it cannot be deleted")
    check(ask(w.other, "undelete", "matching", "--purge", purged["purge"])["restored"] == 1, "its purge cannot be undone")
    Jmap(w.other, user).call("Email/set", destroy=Jmap(w.other, user).call("Email/query")["ids"])
    check(message_id in str(ask(w.other, "undelete", "list", user)), "undelete list lacks the Message-ID")
    w.other.ctl("undelete", user, "--message", message_id)
    check(len(emails(w.other, user)) == 1, "it cannot be undeleted")


def imported(w):
    """An import decodes nothing, so a search finds the bug. A restore avoids it, and no cached order outlasts the block."""
    user, node, source = w.users[7], w.other, Path(w.t.folder("import"), "inbox")
    mail = message("=?koi8-u?q?=D0?=", subject="a", author="=?koi8-u?q?=D0?= <a@b.example>")
    source.write_bytes(b"From bob Thu Jan  1 00:00:00 2026\n" + mail)
    node.ctl("import", str(source), "--user", user)
    row = w.crash(lambda n: imap(n, user, "SEARCH", "FROM", "x"))
    check((row["user"], row["blocks"]) == (user, ["message"]), row)
    for owner in user, w.users[6]:
        node.ctl("import", str(source), "--user", owner)
    for subject in "b", "Re: a":
        Imap(node, user).append("INBOX", message(subject[0], "koi8-r", subject))
    backup = w.t.folder("backup")
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("backup", "restore", backup, "--user", user, "--message", "<b@remote.example>")

    def orders():
        found = Jmap(node, user).call("Email/query", filter={"subject": "a"}, sort=[{"property": "subject"}])["ids"]
        return (imap(node, user, "SORT", "(SUBJECT) UTF-8 ALL")[1][0], len(found),
                imap(node, user, "THREAD", "ORDEREDSUBJECT UTF-8 ALL")[1][0].count(b"("))
    check(orders() == (b"3 2 1", 1, 3), orders())
    w.bug.unlink()
    node.ctl("crash", "clear", row["id"])
    check(orders() == (b"1 3 2", 2, 2), orders())
    for owner in user, w.users[6]:
        node.ctl("mail", "purge", "--user", owner, "--subject", "a", "--yes")
    w.bug.touch()


def queued(w):
    """JMAP finds the bug, in a message that also waits in the queue."""
    user, sink = w.users[2], Sink("far.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
    w.t.cleanups.append(sink.end)
    w.other.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{sink.port}")
    w.other.ctl("settings", "set", "queue.schedule", "1s")
    Submit(w.other, user).send(user, [user, "dan@far.example"], message("queued", author=user))
    row = w.crash(lambda n: emails(n, user, properties=["preview"]))
    check((row["protocol"], row["command"], row["user"], row["blocks"]) == ("jmap", "Email/get", user, ["message"]), row)
    w.revive()
    wait_for(lambda: "blocked after" in str(ask(w.other, "queue", "list")), 60, "the queue does not defer it")
    sink.behaviour.rcpt = None
    w.other.ctl("crash", "clear", row["id"])
    wait_for(lambda: sink.arrivals, 60, "it is not sent after the block")


def request(w):
    user, search = w.users[3], "CHARSET KOI8-U SUBJECT "
    row = w.crash(lambda n: imap(n, user, "SEARCH", search + "one"))
    w.named("request-blocked", row)
    check(b"[UNAVAILABLE]" in imap(w.other, user, "SEARCH", search + "one")[1][0], "the same request")
    check(imap(w.other, user, "SEARCH", "SUBJECT one")[0] == "OK", "another search")
    check(w.crash(lambda n: imap(n, user, "SEARCH", search + "two"))["blocks"] == ["request", "command"], "no wider block")
    check(imap(w.other, user, "SEARCH", search + "three")[0] == "NO", "a third variation")
    check(imap(w.other, user, "FETCH", "1 FLAGS")[0] == imap(w.other, w.users[0], "SEARCH", "ALL")[0] == "OK", "too much is blocked")


def arriving(w):
    """A small message and one that is streamed crash in a Sieve script, which must not be skipped."""
    script = 'require ["body", "fileinto"]; if allof (body :contains "conf", header :contains "subject" "conf") { fileinto "Junk"; }'
    for user, lines in (w.users[4], 0), (w.users[5], 100_000):
        w.other.ctl("sieve", "put", user, "rules", "-", "--activate", text=script)
        mail, sender = for_script(f"arriving{lines}", lines), f"{lines}{SENDER}"
        row = w.crash(lambda n: deliver(n, user, mail, sender))
        check((row["sender"], row["scripts_of"], row["blocks"]) == (sender, user, ["request"]), row)
        check(deliver(w.other, user, b"Received: by another.example; 1 Jan 2026 00:00 +0000\r\n" + mail, sender) == 451, "the retry")
        check(deliver(w.other, user, message(f"next{lines}", "koi8-r"), sender) == 250, "the sender's other mail")

    for node in w.other, w.third:
        node.kill()
    w.other.start()
    check(row["id"] in str(crashes(w.other)), "a restart loses the records, or they need a quorum")
    w.third.start()
    w.revive()
    check([deliver(n, user, mail, sender) for n in w.cluster.nodes] == [451] * 3, "the retry after a restart")
    w.bug.unlink()
    w.victim.ctl("crash", "clear", "all")
    check(deliver(w.other, user, mail, sender) == 250, "the retry after the fix")
    check([Imap(w.other, user).select(box)["exists"] for box in ("INBOX", "Junk")] == [0, 2], "the script was skipped")
    w.bug.touch()


def checked(w):
    """A small message and one that is spooled to disk crash the inbound checks."""
    w.other.ctl("settings", "set", "check.trusted", "none")
    for lines in 0, 300_000:
        mail, sender = message(f"checked{lines}", "koi8-r", author="=?koi8-u?q?=D0?=", lines=lines), f"{lines}{SENDER}"
        w.revive()
        wait_for(lambda: "none" in w.victim.ctl("settings", "get", "check.trusted").stdout, 30, "the setting has not arrived")
        row = w.crash(lambda n: deliver(n, w.users[6], mail, sender))
        check((row["sender"], row["blocks"]) == (sender, ["request"]), row)
        check(deliver(w.other, w.users[6], mail, sender) == 451, "the retry")
    w.other.ctl("settings", "set", "check.trusted", "")
    w.revive()
    w.other.ctl("crash", "clear", "all")


def campaign(w):
    """Different messages stop a recipient's scripts after three crashes, and the client after four."""
    user = w.users[4]
    for i in range(3):
        w.crash(lambda n: deliver(n, user, for_script(f"campaign{i}"), f"{i}{SENDER}"))
    check([deliver(w.other, to, message("campaign")) for to in (user, w.users[6])] == [451, 250], "only that recipient must wait")
    check("client" in w.crash(lambda n: deliver(n, w.users[5], for_script("last")))["blocks"], "the client is not blocked")
    greetings = [w.other.connect("smtp", source=source).recv(3) for source in ("127.0.0.1", "127.0.0.2")]
    check(greetings == [b"421", b"220"], greetings)
    w.revive()
    w.other.ctl("crash", "clear", "all")


def endless(w):
    """An endless loop on a worker, and one on the compute pool."""
    user, search, sort = w.users[3], "CHARSET KOI8-RU SUBJECT one", "(SUBJECT) UTF-8 ALL"
    row = w.crash(lambda n: imap(n, user, "SEARCH", search))
    check((row["cause"], row["thread"][:6], row["blocks"]) == ("endless loop", "worker", ["request"]), row)
    check(any("charset_crash" in frame for frame in row["backtrace"]), row)
    check(b"[UNAVAILABLE]" in imap(w.other, user, "SEARCH", search)[1][0], "the retry")
    w.bug.unlink()
    Imap(w.other, user).append("INBOX", message("endless", "koi8-r", "=?koi8-ru?q?=D0?="))
    w.bug.touch()
    row = w.crash(lambda n: imap(n, user, "SORT", sort))
    check((row["cause"], row["thread"], row["blocks"]) == ("endless loop", "compute", ["message"]), row)
    check(imap(w.other, user, "SORT", sort) == ("OK", [b"1"]), "the retry")
    w.revive()
    w.other.ctl("crash", "clear", "all")


def idle(w):
    w.victim.signal(signal.SIGABRT)
    wait_for(lambda: not w.victim.pid(), 30, "the node survives SIGABRT")
    w.revive()
    row, = wait_for(lambda: crashes(w.other), 30, "the crash is not reported after the restart")
    check((row["cause"], row["blocks"]) == ("SIGABRT", []) and row["id"] in w.victim.log_text(), row)
    check("node-crashed" in str(ask(w.other, "status")["notices"]), "no notice")


def heard(session, start):
    """The responses that arrive unasked, up to the first that starts so."""
    responses = [session.response()]
    while not re.match(start, responses[-1][0]):
        responses.append(session.response())
    return responses


def notified(w):
    """A delivery reaches NOTIFY and updating searches on all nodes at once, and must crash none."""
    user, items = w.users[7], "(UID PREVIEW BODY.PEEK[HEADER.FIELDS (Subject)] BINARY.PEEK[1]<2.9> BINARY.SIZE[1] ENVELOPE)"
    sessions = [Imap(node, user) for node in w.cluster.nodes]
    for session in sessions:
        first = session.select("INBOX")["uidnext"]
        session.do(f"NOTIFY SET (selected (MessageNew {items} MessageExpunge))")
        session.do("UID SEARCH RETURN (UPDATE) CHARSET UTF-8 OR BODY {} SUBJECT {} NOT HEADER Message-ID <absent@",
                   *["привет".encode()] * 2)
    w.bug.unlink()
    with contextlib.closing(Imap(w.other, user)) as writer:
        writer.do("CREATE Held")
        writer.append("Held", message("subject", subject="=?koi8-u?q?=D0=D2=C9=D7=C5=D4?=").replace("привет".encode("koi8-r"), b""))
        w.bug.touch()
        writer.select("Held")
        writer.do("MOVE 1 INBOX")
    long = b"Content-Transfer-Encoding: base64\r\n\r\n" + base64.encodebytes("ab привет ".encode() * 20_000).replace(b"\n", b"\r\n")
    told = [[heard(session, rb"\* ESEARCH") for session in sessions]]
    for mails in [message("absent"), message("body")], [b"Content-Type: text/plain; charset=utf-8\r\n" + long]:
        check([deliver(w.other, user, mail) for mail in mails] == [250] * len(mails), "not accepted")
        told.append([heard(session, rb"\* ESEARCH") for session in sessions])
    w.bug.unlink()
    for i, session in enumerate(sessions):
        responses = [r for step in told for r in step[i]]
        check([r[0].split()[-1] for r in responses if b"ADDTO" in r[0]] == [b"%d)" % (first + n) for n in (0, 2, 3)], responses)
        check([r for r in responses if b" FETCH " in r[0]] == session.do(f"UID FETCH {first}:* {items}"), responses)
        check("привет confidential".encode() in [part for r in responses for part in r], responses)

    check([deliver(w.other, user, message(name, name)) for name in ("x-mac-cyrillic", "koi8-r")] == [250] * 2, "not accepted")
    for session in sessions:
        responses = heard(session, rb"\* ESEARCH")
        odd, ordinary = (r for r in responses if b" FETCH " in r[0])
        check(odd[1] == b"" and b"<x-mac-cyrillic@" in odd[0] and "привет".encode() in ordinary[1], responses)
        check(responses[-1][0].endswith(b"(0 %d)" % (first + 5)), responses)
    check(all(node.pid() for node in w.cluster.nodes), "a node has crashed")
    check(any(row["blocks"] == ["message"] and row["user"] == user for row in crashes(w.other)), "the message is not blocked")


def run(t):
    w = World(t)
    for part in stored, header, imported, queued, request, arriving, checked, campaign, endless, idle:
        part(w)
        t.say(part.__name__)
    w.cluster.wait_well()
    w.cluster.verify()
    notified(w)  # leaves a message blocked
