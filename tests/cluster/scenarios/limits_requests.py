"""The manual's limits on JMAP requests, SMTP transactions, Sieve scripts and sharing, each at its value and one beyond."""
import json

from support.boundaries import boundary, mail, node_with_users, refusal
from support.checks import same
from support.jmap import CORE, MAIL, Jmap, ref
from support.mail import Imap, Smtp
from support.managesieve import ManageSieve, literal
from support.submit import Submit


def requests(ann):
    def post(args, size=0):
        body = json.dumps({"using": [CORE], "methodCalls": [["Core/echo", args, "0"]]}).ljust(size).encode()
        return refusal(ann.http("POST", ann.path("apiUrl"), body).ok)

    def query(**args):
        return refusal(ann.call, "Email/query", **args)
    same(post({}, 10_000_000), None, "maxSizeRequest")
    boundary("JSON values", 100_000, lambda n: post({"a": [0] * (n - 9)}), "limit")
    boundary("JSON depth", 64, lambda n: post({"a": json.loads("[" * (n - 4) + "]" * (n - 4))}), "limit")
    boundary("maxCallsInRequest", 64, lambda n: refusal(ann.calls, *[("Core/echo", {})] * n), "maxCallsInRequest")
    boundary("result references", 16, lambda n: refusal(ann.calls, ("Core/echo", {"a": 1}), (
        "Core/echo", {f"#{i}": ref(0, "Core/echo", "/a") for i in range(n)})), "invalidResultReference")
    boundary("conditions", 256, lambda n: query(filter={"operator": "OR", "conditions": [{"minSize": 1}] * (n - 1)}), "unsupportedFilter")
    boundary("words", 512, lambda n: query(filter={"text": " ".join(f"w{i}" for i in range(n))}), "unsupportedFilter")
    boundary("text", 4096, lambda n: query(filter={"text": "x" * n}), "unsupportedFilter")
    boundary("comparators", 16, lambda n: query(sort=[{"property": "subject"}] * n), "unsupportedSort")


def objects(ann, imap, drafts):
    for first in range(0, 1001, 64):
        mails = [mail(i) for i in range(first, min(first + 64, 1001))]
        imap.do("APPEND INBOX" + " {}" * len(mails), *mails)
    ids = ann.call("Email/query")["ids"]
    blobs = [email["blobId"] for email in ann.call("Email/get", ids=ids[:1000], properties=["blobId"])["list"]] + ["none"]
    fields = [f"header:X-{i}" for i in range(257)]
    for method, limit, args in (("Email/get", 1000, lambda n: {"ids": ids[:n], "fetchAllBodyValues": True}),
                                ("Email/get", 256, lambda n: {"ids": ids[:1], "properties": fields[:n]}),
                                ("Email/get", 256, lambda n: {"ids": ids[:1], "bodyProperties": fields[:n]}),
                                ("Email/parse", 1000, lambda n: {"blobIds": blobs[:n]}),
                                ("SearchSnippet/get", 1000, lambda n: {"emailIds": ids[:n], "filter": {"text": "xx"}}),
                                ("Email/set", 500, lambda n: {"update": dict.fromkeys(ids[:n], {"mailboxIds": drafts})}),
                                ("Email/set", 500, lambda n: {"destroy": ids[:n]})):
        boundary(f"{method} with {list(args(0))}", limit, lambda n: refusal(ann.call, method, **args(n)), "requestTooLarge")


def submit_email(ann, drafts, email, **submission):
    identity = ann.call("Identity/get")["list"][0]
    made = ann.call("Email/set", create={"e": {"mailboxIds": drafts, "from": [{"email": identity["email"]}], **email}})
    return made.get("notCreated") or refusal(ann.call, "EmailSubmission/set", create={
        "s": {"identityId": identity["id"], "emailId": made["created"]["e"]["id"], **submission}})


def composing(ann, user, drafts):
    def compose(**email):
        return refusal(ann.call, "Email/set", create={"e": {"mailboxIds": drafts, **email}})
    to, small = [{"email": user}], {"blobId": ann.upload(b"x")["blobId"]}
    most = ann.session()["accounts"][ann.account]["accountCapabilities"][MAIL]["maxSizeAttachmentsPerEmail"]
    boundary("maxSizeAttachmentsPerEmail", most,
             lambda n: submit_email(ann, drafts, {"to": to, "attachments": [{"blobId": ann.upload(bytes(n))["blobId"]}]}), "tooLarge")
    boundary("parts", 1000, lambda n: compose(subject="parts", bodyStructure={"type": "multipart/mixed", "subParts": [small] * (n - 1)}),
             "tooLarge")
    found = ann.call("Email/get", ids=ann.call("Email/query", filter={"subject": "parts"})["ids"])["list"]
    same([len(email["attachments"]) for email in found], [999], "the parts that are read back")
    boundary("an address", 400, lambda n: compose(to=[{"email": "@example.sg".rjust(n, "a")}]), "invalidProperties")
    boundary("a message id", 890, lambda n: compose(messageId=["@x".rjust(n, "a")]), "invalidProperties")
    boundary("maxDelayedSend", 366 * 86400, lambda n: submit_email(ann, drafts, {"to": to}, envelope={
        "mailFrom": {"email": user, "parameters": {"HOLDFOR": str(n)}}, "rcptTo": to}), "invalidProperties")


def recipients(ann, users, drafts):
    node, limit = ann.node, len(users) - 1
    for client in (Smtp(node), Smtp(node, "lmtp"), Submit(node, users[0])):
        boundary("recipients", limit, lambda n: refusal(client.send, users[0], users[:n], mail("all")), "452 4.5.3")
    boundary("recipients by JMAP", limit,
             lambda n: submit_email(ann, drafts, {"to": [{"name": "A Colleague", "email": u} for u in users[:n]]}), "tooManyRecipients")
    last = Jmap(node, users[limit - 1]).call("Email/get", properties=["to"])["list"]
    same(sorted(len(email["to"] or []) for email in last), [0, 0, 0, limit], "To in the last recipient's mail")


def smtp(node, user):
    def noop(n):
        client = Smtp(node)
        client.command(b"NOOP ".ljust(n, b"x"))
        return refusal(client.expect, 250)
    hop = "Received: by example.com; Mon, 23 Nov 2026 10:00:00 +0800\r\n"
    boundary("Received fields", 100, lambda n: refusal(Smtp(node).send, "", [user], mail("hops", head=hop * n)), "554 5.4.6")
    boundary("a command line", 2048, noop, "500 5.5.2")


def rejected_recipients(node):
    """The server delays these replies."""
    def guess(n):
        client = Smtp(node)
        client.command(b"MAIL FROM:<>\r\n", b"RCPT TO:<no@example.sg>\r\n" * n, b"NOOP")
        same([client.reply()[0] for _ in range(n + 1)], [250] + [550] * n, "the replies")
        return refusal(client.expect, 250)
    boundary("rejected recipients", 20, guess, "421 4.7.0")


def sieve(node, users):
    client, imap = ManageSieve(node, users[0], node.cluster.tls), Imap(node, users[0])
    imap.do("CREATE Done")

    def put(text, name="main"):
        start = 'require ["fileinto", "mailbox", "variables", "foreverypart", "editheader", "duplicate", "include"];'
        return refusal(client.ok, b'PUTSCRIPT "%s" ' % name.encode() + literal((start + text).encode()))

    def runs(command, n):
        before = imap.status("Done")
        same(put("".join(command.replace("#", str(i)) for i in range(n)) + 'fileinto "Done";'), None, command)
        client.ok(b'SETACTIVE "main"')
        Smtp(node, "lmtp").send(users[1], users[:1], mail(f"{command} {n}"))
        return "runtime error" if imap.status("Done") == before else None
    boundary("nested blocks", 32, lambda n: put("if true {" * n + "}" * n), "'NO'")
    boundary("nested tests", 32, lambda n: put("if " + "not " * (n - 1) + "true {}"), "'NO'")
    boundary("nested foreverypart", 4, lambda n: put("foreverypart {" * n + "}" * n), "'NO'")
    boundary("variables", 255, lambda n: put("".join(f'set "v{i}" "";' for i in range(n))), "'NO'")
    for i in range(99):
        put("", f"part{i}")
    same(runs('include "part#";', 99), None, "including all other scripts")
    for limit, command in ((31, 'fileinto :create "F#";'), (4, 'redirect "u1#@example.sg";'), (64, 'addheader "X-#" "a";'),
                           (16, 'if duplicate :uniqueid "#" {}')):
        boundary(command, limit, lambda n: runs(command, n), "runtime error")


def credentials(node, user):
    def add(n):
        return refusal(node.ctl, "user", "app-password", "add", user, f"app{n}")
    same({add(i) for i in range(1, 20)}, {None}, "app passwords")
    boundary("app passwords", 20, add, "20")


def identities(ann, user):
    def fill(n):
        missing = n - len(ann.call("Identity/get")["list"])
        return refusal(ann.call, "Identity/set", create={str(i): {"email": user} for i in range(missing)})
    same(fill(500), None, "identities")
    boundary("identities", 1000, fill, "overQuota")
    same(len(ann.call("Identity/get")["list"]), 1000, "listed identities")


def sharing(ann, imap, users):
    def share(n):
        owner = Imap(ann.node, users[n])
        answer = refusal(owner.do, f"SETACL INBOX {users[0]} lr")
        owner.close()
        return answer
    same({share(i) for i in range(1, 500)}, {None}, "shares")
    boundary("accounts shared with a user", 500, share, "[LIMIT]")
    same([len(imap.do('LIST "" Shared/%')), len(ann.session()["accounts"]) - 1], [500, 500], "listed accounts")
    owner = Jmap(ann.node, users[500])
    same(len(ann.call("Mailbox/get", accountId=owner.account)["list"]), 1, "the last account's mailboxes")
    with ann.events() as stream:
        Imap(ann.node, users[500]).append("INBOX", mail("news"))
        same(owner.account in stream.state(), True, "an event for the last account")


def run(t):
    node, users = node_with_users(t, *(101, ["limits.recipients=100", "limits.message_size_mb=1"]) if t.quick else (1001,))
    ann, imap = Jmap(node, users[0]), Imap(node, users[0])
    drafts = dict.fromkeys(ann.call("Mailbox/query", filter={"role": "drafts"})["ids"], True)
    objects(ann, imap, drafts)
    requests(ann)
    composing(ann, users[0], drafts)
    recipients(ann, users, drafts)
    smtp(node, users[1])
    sieve(node, users[2:])
    credentials(node, users[3])
    if not t.quick:
        rejected_recipients(node)
        identities(ann, users[0])
        sharing(ann, imap, users)
