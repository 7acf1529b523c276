"""The sender verdict: only a delivery records it, and copies and restores keep it.

python3-dkim signs the messages."""
import functools
import json
import time

from support import rspamd
from support.checks import same
from support.cluster import PASSWORD, free_base, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.smtp import send
from support.submit import Submit
from support.upgrading import in_format_of

DOMAIN = "verdict.example"
ANN, BOB, CAROL, TEAM = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "carol", "team"))
SHOP = "news@shop.example"
LOCAL, PASS = {"result": "local", "signers": []}, {"result": "pass", "signers": ["shop.example"]}
FAIL, UNVERIFIED = {"result": "fail", "signers": []}, {"result": "unverified", "signers": []}


def message(subject, author, more="", lines=1):
    return (f"{more}From: {author}\r\nSubject: {subject}\r\n\r\n" + "Some text.\r\n" * lines).encode()


@functools.cache
def shop_key():
    return dkim_keys()[1]


def signed(mail):
    return dkim_sign(mail, "shop.example", [shop_key()])


def deliver(node, mail, to=ANN):
    send(Smtp(node), SHOP, [to], mail)


def submit(node, mail, to=ANN, sender=BOB):
    send(Submit(node, BOB), sender, [to], mail)


def append(node, mail, user=ANN):
    imap = Imap(node, user)
    imap.append("INBOX", mail)
    imap.logout()


def users_add(node):
    node.ctl("domain", "add", DOMAIN)
    for address in ANN, BOB, CAROL:
        node.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")


def emails(node, user=ANN):
    """By subject."""
    jmap = Jmap(node, user)
    ids = jmap.call("Email/query")["ids"]
    found = jmap.call("Email/get", ids=ids, properties=["subject", "blobId", "threadId", "senderVerdict"])["list"]
    return {email["subject"]: email for email in found}


def expect(node, verdicts, user=ANN):
    found = emails(node, user)
    same({subject: found.get(subject, {}).get("senderVerdict", "missing") for subject in verdicts}, verdicts, "the verdicts")


def inbound(node):
    node.ctl("alias", "add", TEAM, ANN)
    deliver(node, signed(message("Signed", SHOP, "Message-ID: <1@shop.example>\r\n")))
    deliver(node, signed(message("Large", SHOP, lines=40000)), TEAM)
    deliver(node, message("Unsigned", SHOP, "Authentication-Results: mx.example;\r\n\tdmarc=pass header.from=shop.example\r\n"))
    deliver(node, message("No policy", "news@plain.example"))
    deliver(node, signed(message("Quoted", f'"chief@bank.example", {SHOP}')))
    expect(node, {"Signed": PASS, "Large": PASS, "Unsigned": FAIL, "No policy": UNVERIFIED, "Quoted": {**PASS, "result": "unverified"}})
    submit(node, message("Re: Signed", BOB, "In-Reply-To: <1@shop.example>\r\n"))
    found = emails(node)
    same(found["Re: Signed"]["threadId"], found["Signed"]["threadId"], "the thread, which also comes from the summary")
    same(b"\r\nX-Seen: " in Jmap(node, ANN).download(found["Signed"]["blobId"]), True, "the spam filter's field")


def submitted(node):
    submit(node, message("Own", BOB))
    submit(node, b"Subject: No From\r\n\r\nText.\r\n")
    submit(node, message("Resent", SHOP, f"Resent-From: {BOB}\r\n"))
    submit(node, message("On behalf", CAROL, f"Sender: {BOB}\r\n"))
    bob = Jmap(node, BOB)
    inbox = {bob.call("Mailbox/query", filter={"role": "inbox"})["ids"][0]: True}
    blob = bob.upload(message("By JMAP", BOB, f"To: {ANN}\r\n"))["blobId"]
    draft = bob.call("Email/import", emails={"a": {"blobId": blob, "mailboxIds": inbox}})["created"]["a"]["id"]
    bob.call("EmailSubmission/set", create={"a": {"emailId": draft, "identityId": bob.call("Identity/get")["list"][0]["id"]}})
    node.ctl("settings", "set", "queue.sender", "any")
    submit(node, message("Any, own", BOB))
    submit(node, message("Any, other", CAROL))
    submit(node, message("Any, both", f"{BOB}, {CAROL}"))
    submit(node, message("Any, resent", CAROL, f"Resent-From: {BOB}\r\n"))
    submit(node, b"Subject: Any, no From\r\n\r\nText.\r\n", sender=CAROL)
    expect(node, {"Own": LOCAL, "No From": LOCAL, "Resent": FAIL, "On behalf": LOCAL, "Any, own": LOCAL, "Any, other": None,
                  "Any, both": None, "Any, resent": None, "Any, no From": None, "By JMAP": LOCAL})


def stored_by_clients(node):
    ann, found = Jmap(node, ANN), emails(node)
    inbox = {ann.call("Mailbox/query", filter={"role": "inbox"})["ids"][0]: True}
    real, own = (ann.download(found[subject]["blobId"]) for subject in ("Signed", "Own"))
    append(node, real.replace(b"Subject: Signed", b"Subject: Appended"))
    append(node, own.replace(b"Subject: Own", b"Subject: Appended own"))
    blob = ann.upload(real.replace(b"Subject: Signed", b"Subject: Imported"))["blobId"]
    ann.call("Email/import", emails={"a": {"blobId": blob, "mailboxIds": inbox}})
    result = ann.call("Email/set", create={"a": {"mailboxIds": inbox, "senderVerdict": PASS}},
                      update={found["Unsigned"]["id"]: {"senderVerdict": PASS}})
    same([error["type"] for key in ("notCreated", "notUpdated") for error in result[key].values()], ["invalidProperties"] * 2, "Email/set")
    imap = Imap(node, ANN)
    imap.do("CREATE Kept")
    imap.select("INBOX")
    imap.do("MOVE 1 Kept")
    imap.logout()
    expect(node, {"Appended": None, "Appended own": None, "Imported": None, "Unsigned": FAIL, "Signed": PASS})
    get = ("Email/get", {"ids": [found["Signed"]["id"]], "properties": ["senderVerdict"]})
    (_, error, _), = ann.request(get, using=["urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"])["methodResponses"]
    same(error.get("type"), "invalidArguments", "without the capability")


def colleagues(node):
    """Mail on behalf of a colleague names the user, also by JMAP, when it is scheduled, and in any spelling of the domain."""
    node.ctl("settings", "set", "queue.sender", "own")
    node.ctl("domain", "alias", "add", "bücher.example", DOMAIN)
    bob = Jmap(node, BOB)
    inbox = {bob.call("Mailbox/query", filter={"role": "inbox"})["ids"][0]: True}
    authors = CAROL, "carol@BÜCHER.example", "carol@xn--bcher-kva.example", "carol@ｂücher.example。"
    for n, author in enumerate(authors):
        blob = bob.upload(message(f"Colleague {n}", f"Carol <{author}>", f"Sender: {BOB}\r\n"))["blobId"]
        draft = bob.call("Email/import", emails={"a": {"blobId": blob, "mailboxIds": inbox}})["created"]["a"]["id"]
        envelope = {"mailFrom": {"email": BOB, "parameters": {"HOLDFOR": "1"} if n == 0 else None}, "rcptTo": [{"email": ANN}]}
        bob.call("EmailSubmission/set",
                 create={"a": {"emailId": draft, "identityId": bob.call("Identity/get")["list"][0]["id"], "envelope": envelope}})
    wait_for(lambda: "Colleague 0" in emails(node), 30, "the scheduled message does not arrive")
    ids = [email["id"] for subject, email in emails(node).items() if subject.startswith("Colleague")]
    same([email["from"] for email in Jmap(node, ANN).call("Email/get", ids=ids, properties=["from"])["list"]],
         [[{"name": f"Carol via {BOB}", "email": BOB}]] * len(authors), "the authors")


def scripts(node):
    script = f'''require "editheader";
        addheader "X-Note" "seen";
        if header :contains "Subject" "author" {{ deleteheader "From"; addheader :last "From" "{BOB}"; }}
        if header :contains "Subject" "reply" {{ addheader "Reply-To" "thief@plain.example"; }}
        redirect "{ANN}"; keep;'''
    node.ctl("sieve", "put", CAROL, "edit", "-", "--activate", text=script)
    for subject in "Noted", "New author", "New reply":
        deliver(node, signed(message(subject, SHOP)), CAROL)
    deliver(node, message("Forged reply", SHOP), CAROL)
    submit(node, message("Noted own", BOB), CAROL)
    for user in ANN, CAROL:
        expect(node, {"Noted": PASS, "New author": None, "New reply": None, "Forged reply": FAIL, "Noted own": LOCAL}, user)


def waiting_copy(node):
    both = f"both@{DOMAIN}"
    node.ctl("alias", "add", both, BOB, CAROL)
    node.ctl("sieve", "put", CAROL, "edit", "-", text="keep;")
    node.ctl("user", "quota", CAROL, "1")
    deliver(node, signed(message("Waited", SHOP)), both)
    expect(node, {"Waited": "missing"}, CAROL)
    node.ctl("user", "quota", CAROL, "1G")
    wait_for(lambda: "Waited" in emails(node, CAROL), 60, "the copy still waits")
    expect(node, {"Waited": PASS}, CAROL)


def report_append(node, reporter):
    """With the fields of a delivery."""
    now = int(time.time())
    append(node, (f"Return-Path: <>\r\nAuthentication-Results: localhost;\r\n\tdmarc=pass\r\nReceived: by localhost\r\n"
                  f"From: a@{reporter}\r\n"
                  f"Subject: Report Domain: {DOMAIN}\r\nContent-Type: text/xml\r\n\r\n<feedback><report_metadata><org_name>A</org_name>"
                  f"<report_id>1</report_id><date_range><begin>{now - 7200}</begin><end>{now - 3600}</end></date_range></report_metadata>"
                  f"<policy_published><domain>{DOMAIN}</domain></policy_published></feedback>\r\n").encode())


def reporters(node):
    rows = json.loads(node.ctl("domain", "reports", DOMAIN, "--address", ANN, "--json").stdout)["reporters"]
    return {row["reporter"]: row["authenticated"] for row in rows}


def upgraded(t, backup):
    """Mail of format 3 has no verdict. Reports that were authenticated by their header stay so."""
    with in_format_of(t, "0.4.0") as node:
        users_add(node)
        report_append(node, "old.example")
        second = int(time.time())
        submit(node, message("Before", BOB))
        wait_for(lambda: time.time() > second + 2, 30, "the clock stands still")  # the activation is recorded in seconds
    submit(node, message("After", BOB))
    node.ctl("backup", "restore", backup, "--user", ANN, "--into-new-account")
    report_append(node, "new.example")
    expect(node, {"Before": None, "After": LOCAL, "Signed": PASS, "Appended": None})
    same(reporters(node), {"old.example": True, "new.example": False}, "reports after the upgrade")


def run(t):
    key, spam_filter = shop_key(), rspamd.Filter(free_base(3) + 1)  # the first port is held
    t.cleanups.append(spam_filter.end)
    wait_for(spam_filter.answers, 60, "the filter does not answer")
    dns = Dns({f"{key.selector}._domainkey.shop.example": [key.record], "_dmarc.shop.example": [("TXT", "v=DMARC1; p=none")]})
    t.cleanups.append(dns.end)
    node = t.cluster(nodes=1, settings=["limits.password_cost=1", f"queue.resolvers={dns.address}",
                                        f"filter.rspamd=127.0.0.1:{spam_filter.port}"]).nodes[0]
    node.ctl("settings", "set", "check.trusted", "none")
    users_add(node)
    for part in inbound, submitted, colleagues, stored_by_clients, scripts, waiting_copy:
        part(node)
        t.say(part.__name__)
    backup = t.folder("backup")
    node.ctl("backup", "run", backup, "--plain")
    upgraded(t, backup)
