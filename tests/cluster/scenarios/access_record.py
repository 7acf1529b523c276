"""The access record names exactly what each address and credential read and changed, by every protocol, across a lost node."""
import csv
import io
import os
import time

from support.abuse import From
from support.api import Api, Problem
from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, event, made
from support.jmap import Jmap
from support.mail import Imap, ImapNo, Pop3
from support.mailctl import ask, fails, trace
from support.managesieve import ManageSieve, literal

ANN, BOB, EVE = "ann@a.example", "bob@a.example", "eve@b.example"
SUBJECT = "=1+1 letter"  # a spreadsheet must not evaluate it


def letter(n):
    return f"From: x@far.example\r\nSubject: {SUBJECT} {n}\r\nMessage-ID: <{n}@far.example>\r\n\r\nsecret {n}\r\n".encode()


def sessions(node, *options, user=ANN):
    return ask(node, "user", "access", user, *options)["sessions"]


def messages(node, *options, user=ANN):
    return ask(node, "user", "access", "messages", user, *options)["messages"]


def expect(node, client, *wanted, user=ANN):
    """wanted: (the letter's number, what was given of it)"""
    found = sorted((m["message_id"], m["given"]) for m in messages(node, "--client", client, user=user))
    check(found == sorted((f"<{n}@far.example>", given) for n, given in wanted), f"{client} was given {found}")


def gaps(node, *options, user=ANN):
    result = ask(node, "user", "access", user, *options)
    check(result["complete"] == (not result["gaps"]), f"{result}")
    return {(gap["kind"], gap["node"]) for gap in result["gaps"]}


def by_imap(a, b):
    password = ask(a, "user", "app-password", "add", ANN, "phone")["password"]
    c = Imap(From(b, "127.66.0.1"), ANN, password)
    c.select("INBOX")
    for items in ("1:* (FLAGS RFC822.SIZE)", "1:4 ENVELOPE", "2:3 BODY.PEEK[]", "2 BODY.PEEK[1]<0.3>", "5 BODY.PEEK[HEADER]", "6 PREVIEW"):
        c.do(f"FETCH {items}")
    c.do("UID MOVE 2 Archive")
    c.do("UID STORE 3 +FLAGS (\\Deleted)")
    c.do("EXPUNGE")
    a.ctl("user", "app-password", "remove", ANN, "phone", "--yes")
    [s] = wait_for(lambda: [s for s in sessions(b, "--credential", "app-password")], 30, "no session")
    check([s[k] for k in ("user", "protocol", "client", "credential", "logins", "messages", "previews", "headers")]
          == [ANN, "imap", "127.66.0.1", "app-password:phone", 1, 2, 1, 3], f"{s}")
    expect(a, "127.66.0.1", (1, "headers"), (2, "content"), (3, "content"), (4, "headers"), (5, "headers"), (6, "preview"))
    rows = list(csv.DictReader(io.StringIO(a.ctl("user", "access", "messages", ANN, "--client", "127.66.0.0/30", "--csv").stdout)))
    check([(r["mailbox"], r["uid"], r["subject"]) for r in rows if r["moved_or_deleted"] == "true"]
          == [("INBOX", str(n), f"'{SUBJECT} {n}") for n in (2, 3)], f"{rows}")
    check("127.66.0.1" in a.ctl("user", "logins", ANN).stdout, "the list of logins lacks the address")
    check("user access" in str(trace(a, "<1@far.example>")[0]["notes"]), "the trace suggests that nobody has read the message")
    check(not sessions(a, "--until", "1h"), "--until is ignored")
    fails(a, "not an IP address", "user", "access", ANN, "--client", "thief")
    fails(a, "no such kind of credential", "user", "access", "messages", ANN, "--credential", "pasword")


def by_other_protocols(t, a, b):
    pop = Pop3(From(b, "127.66.0.4"), ANN)  # INBOX has the letters 1, 4, 5, ...
    pop.lines("RETR 1")
    pop.lines("TOP 2 0")
    pop.lines("TOP 3 1")
    expect(a, "127.66.0.4", (1, "content"), (4, "headers"), (5, "content"))
    pop.quit()

    own = Jmap(a, ANN)
    emails = own.call("Email/get", ids=own.call("Email/query")["ids"], properties=["messageId", "blobId"])["list"]
    email = {int(e["messageId"][0].split("@")[0]): e for e in emails}
    jmap = Jmap(b, ANN, source="127.66.0.5")
    jmap.call("Email/get", ids=[email[1]["id"]], properties=["keywords"])
    jmap.call("Email/get", ids=[email[4]["id"]], properties=["subject"])
    jmap.call("Email/get", ids=[email[5]["id"]], properties=["bodyValues"], fetchAllBodyValues=True)
    jmap.call("SearchSnippet/get", emailIds=[email[6]["id"]], filter={"body": "secret"})
    jmap.download(email[7]["blobId"])
    expect(a, "127.66.0.5", (4, "headers"), (5, "content"), (6, "preview"), (7, "content"))

    web = Api(b, source="127.66.0.6")
    login = web.login(ANN, PASSWORD)["id"]
    Jmap(b, web=web, listener="webmail", source="127.66.0.6").download(email[8]["blobId"])
    web.call("user forward", address=ANN, targets=[EVE])
    secret = web.call("user app-password add", address=ANN, name="backdoor")["password"]
    expect(a, "127.66.0.6", (8, "content"))
    found = sessions(a, "--credential", f"web-login:{login}")
    commands = sorted(c["command"] for s in found for c in s["changes"])
    check(len(commands) == 2 and "backdoor" in commands[0] and EVE in commands[1] and secret not in str(found), f"{found}")

    sieve = ManageSieve(From(b, "127.66.0.7"), ANN, b.cluster.tls)
    sieve.ok(b'PUTSCRIPT "hide" ' + literal(b"discard;"))
    [s] = sessions(a, "--client", "127.66.0.7")
    check(s["protocol"] == "sieve" and [c["command"] for c in s["changes"]] == [f"sieve put {ANN} hide"], f"{s}")

    dav = Dav(b, ANN)
    path = made(dav, "work") + "one.ics"
    dav.put(path, event("one"))
    dav.get(path)
    check([s["items"] for s in sessions(a) if s["protocol"] == "dav"] == [1], f"{sessions(a)}")

    b.ctl("user", "export", ANN, os.path.join(t.dir, "export"))
    exported = messages(a, "--credential", "local")
    check({(m["message_id"], m["protocol"]) for m in exported} == {(f"<{n}@far.example>", "export") for n in email}, f"{exported}")
    return web


def shared(a, b):
    """Eve, of another customer, reads one of Ann's letters, and copies one to her own account."""
    a.ctl("share", "add", ANN, EVE)
    c = Imap(From(b, "127.66.0.8"), EVE)
    c.select(f"Shared/{ANN}/INBOX")
    c.do("UID FETCH 7 BODY.PEEK[]")
    c.do("UID COPY 8 INBOX")
    for user in (ANN, EVE):
        expect(a, "127.66.0.8", (7, "content"), (8, "content"), user=user)


def roles(a, web):
    try:
        Imap(From(a, "127.66.0.9"), ANN, "a wrong password")
    except ImapNo:
        pass
    helpdesk = Api.with_token(a, "--role", "helpdesk")
    [s] = helpdesk.call("user access", address=ANN, client="127.66.0.9")["sessions"]
    check((s["failed_logins"], s["failure"], s["logins"]) == (1, "wrong password", 0), f"{s}")
    ours, theirs = Api.with_token(a, "--domain", "a.example"), Api.with_token(a, "--domain", "b.example")
    for api, operation in ((helpdesk, "user access messages"), (theirs, "user access")):
        try:
            check(False, f"{operation} is allowed: {api.call(operation, address=ANN)}")
        except Problem as problem:
            check(problem.status == 403, f"{problem}")
    shown = str([ours.call(operation, address=ANN) for operation in ("user access", "user access messages")])
    check(SUBJECT in shown and "outside your domains" in shown and "127.66.0.8" not in shown, shown)
    check(not ours.call("user access", address=ANN, client="127.66.0.8")["sessions"], "a guess of a hidden address is confirmed")
    rows = theirs.call("user access messages", address=EVE)["messages"]
    check(len(rows) == 2 and not any(word in str(rows) for word in (ANN, "letter", "INBOX")), f"{rows}")
    check({s["user"] for s in web.call("user access", address=ANN)["sessions"]} == {ANN}, "a user sees the sessions of others")


def noise(a, b):
    """Repeats take no room. Ever new addresses use up the share, which is reported and removes nothing."""
    c = Imap(b, BOB)
    c.append("INBOX", letter(100))
    c.select("INBOX")
    for _ in range(11):
        c.do("COPY 1:* INBOX")
    c = Imap(From(b, "127.67.0.1"), BOB)
    c.select("INBOX", "EXAMINE")
    for _ in range(20):
        c.do("FETCH 1:* ENVELOPE")

    def uids():
        return [m["uid"] for m in messages(a, "--client", "127.67.0.1", user=BOB)]
    check(uids() == list(range(1, 2049)) and not gaps(a, user=BOB), "the pages are not the list of messages")
    for i in range(2, 60):
        c = Imap(From(b, f"127.67.0.{i}"), BOB)
        c.select("INBOX", "EXAMINE")
        c.do("FETCH 1:* ENVELOPE")
        c.do("FETCH %s BODY.PEEK[]" % ",".join(map(str, range(1, 600, 2))))
        c.close()
        if i % 8 == 0 and ask(a, "user", "access", "messages", BOB, "--client", "127.0.0.9")["gaps"]:
            break
    check(gaps(a, user=BOB) == {("limit", "")} and len(uids()) == 2048 and not gaps(a), "the limit is not reported, or removes records")


def node_lost(cluster, a, b):
    c = Imap(From(b, "127.66.0.10"), ANN)
    c.select("INBOX", "EXAMINE")
    c.do("UID FETCH 6,8 BODY.PEEK[]")

    def copied():  # looks at the files, because a query would make the node send its records
        with os.scandir(os.path.join(a.data, "trace")) as files:
            return sum(open(f, "rb").read().count(b"127.66.0.10") for f in files if f.name.startswith("access.")) >= 2
    wait_for(copied, 30, "the record is not copied to the other nodes")
    b.kill()
    expect(a, "127.66.0.10", (6, "content"), (8, "content"))
    check(gaps(a) == {("no-answer", b.name)}, f"{gaps(a)}")
    b.start()
    cluster.wait_well()
    check(gaps(a) == {("crash", b.name)}, f"{gaps(a)}")
    check(not gaps(a, "--since", f"{time.gmtime().tm_year + 1}-12-31"), "a later period is incomplete")


def run(t):
    cluster = t.cluster(settings=["store.trace_mb=16"])
    a, b, _ = cluster.nodes
    for domain in ("a.example", "b.example"):
        a.ctl("domain", "add", domain)
    for user in (ANN, BOB, EVE):
        a.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    owner = Imap(a, ANN)
    for n in range(1, 9):
        owner.append("INBOX", letter(n))
    by_imap(a, b)
    check(not gaps(a), f"a healthy cluster's record is incomplete: {gaps(a)}")
    t.say("IMAP: exactly what was read, also after it was moved or deleted")
    web = by_other_protocols(t, a, b)
    shared(a, b)
    t.say("POP3, JMAP, webmail, ManageSieve, DAV, an export and a shared mailbox")
    roles(a, web)
    t.say("each role sees its part")
    noise(a, b)
    t.say("noise removes nothing")
    node_lost(cluster, a, b)
    t.say("the record outlives its node")
    a.ctl("settings", "set", "access.days", "0", "--yes")
    wait_for(lambda: not messages(a) and ("not-recorded", "") in gaps(a), 60, "a record is kept although it is turned off")
