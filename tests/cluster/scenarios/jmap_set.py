"""Email/set, Email/import and Email/copy: Python's email package reads what is composed, IMAP on another node sees every change at
once, and quotas, rights, legal hold, undelete, spam training and tracing apply. No /set hides another client's change."""
import concurrent.futures
import datetime
import email
import email.policy
import json
import random
import re

from support import rspamd
from support.checks import same
from support.cluster import PASSWORD, Failure, check, free_base, wait_for
from support.jmap import Jmap, MethodError
from support.mail import Imap
from support.mailctl import ask

ANN, BOB, EVE = (f"{name}@example.org" for name in ("ann", "bob", "eve"))
MESSAGE_MAX = 2 << 20
REJECTED = "reject"  # a subject, see support/rspamd.py
BREAK = "x\r\nX-Injected: 1\r\n\r\ny"


def message(name, head=""):
    return f"{head}From: {BOB}\r\nMessage-ID: <{name}@set>\r\nSubject: {name}\r\n\r\n{name}\r\n".encode()


class User:
    """JMAP through the first node, and IMAP through the second."""

    def __init__(self, cluster, address):
        self.jmap, self.imap = Jmap(cluster.nodes[0], address), Imap(cluster.nodes[1], address)
        self.ids = {m["name"].upper(): m["id"] for m in self.jmap.call("Mailbox/get")["list"]}

    def boxes(self, *names):
        return {self.ids[name.upper()]: True for name in names}

    def one(self, method, argument, record, **args):
        """The created object, or the SetError."""
        result = self.jmap.call(method, **{argument: {"k": {"mailboxIds": self.boxes("Drafts"), **record}}}, **args)
        return (result["created"] or result["notCreated"])["k"]

    def create(self, **record):
        return self.one("Email/set", "create", record)

    def take(self, data, **record):
        return self.one("Email/import", "emails", {"blobId": self.jmap.upload(data)["blobId"], **record})

    def update(self, email_id, patch, **args):
        """None, or the type of the SetError."""
        refused = self.jmap.call("Email/set", update={email_id: patch}, **args)["notUpdated"]
        return refused and refused[email_id]["type"]

    def get(self, email_id, *properties, **args):
        found = self.jmap.call("Email/get", ids=[email_id], properties=properties, **args)["list"][0]
        return {name: found[name] for name in properties}

    def listed(self, mailbox):
        """{EMAILID: flags}"""
        if not self.imap.select(mailbox, "EXAMINE")["exists"]:
            return {}
        lines = [r[0].decode() for r in self.imap.do("FETCH 1:* (EMAILID FLAGS)") if b"EMAILID" in r[0]]
        return {re.search(r"EMAILID \((\w+)\)", line)[1]: set(re.search(r"FLAGS \((.*?)\)", line)[1].lower().split()) - {"\\recent"}
                for line in lines}

    def read(self, created):
        """The newest draft, from IMAP, as Python parses it."""
        check("id" in created, f"not created: {created}")
        self.imap.select("Drafts", "EXAMINE")
        line, data = next(r for r in self.imap.do("FETCH * (EMAILID THREADID BODY.PEEK[])") if len(r) > 1)[:2]
        check(f"EMAILID ({created['id']}) THREADID ({created['threadId']})".encode() in line, f"{created} is {line} in IMAP")
        same((created["size"], self.jmap.download(created["blobId"])), (len(data), data), "the size and the blob")
        parsed = email.message_from_bytes(data, policy=email.policy.default)
        same([d for part in parsed.walk() for d in part.defects], [], "defects")
        check(data.endswith(b"\r\n") and not re.search(rb"[^\r]\n|\r[^\n]|\0|(?m:^[^\r\n]{999})", data), f"lines: {data[:2000]}")
        return parsed


def text_of(part):
    return part.get_content().replace("\r\n", "\n")


def texts(ann):
    for text in ("", "no line end", "plain\n-- \n.\nFrom here \n", "x" * 3000 + "\n", "Grüße = " + "and so on " * 30, "中文\n" * 40_000,
                 "a\rb\x01 and more text\n"):
        created = ann.create(textBody=[{"partId": "1"}], bodyValues={"1": {"value": text}})
        parsed = ann.read(created)
        same((parsed.get_content_type(), text_of(parsed)), ("text/plain", text), "a text")
        values = ann.get(created["id"], "bodyValues", fetchTextBodyValues=True)["bodyValues"]
        same([v["value"] for v in values.values()], [text], "its value")
    check(parsed["Message-ID"].endswith("@example.org>") and parsed["Date"].datetime and parsed["MIME-Version"],
          f"defaults: {parsed.items()}")


def headers(ann):
    fields = {
        "from": [{"name": 'Doe, "Ann" \\ <x@y>', "email": ANN}],
        "to": [{"name": "陈美玲", "email": "chen@example.sg"}, {"name": None, "email": '"a b"@example.org'},
               *({"name": f"Reader {i}", "email": f"r{i}@example.org"} for i in range(60))],
        "subject": "Re: 会议记录 =?utf-8?q?x?= " + "长" * 80 + " end",
        "sentAt": "2024-02-29T23:30:00+05:30",
        "messageId": ["own@set"], "references": [f"{i}-{'r' * 40}@set" for i in range(40)],
        "header:Cc:asGroupedAddresses": [{"name": "Équipe", "addresses": [{"name": None, "email": BOB}]},
                                         {"name": "Nobody", "addresses": []},
                                         {"name": None, "addresses": [{"name": None, "email": EVE}]}],
        "header:List-Post:asURLs": ["mailto:list@example.org", "https://example.org/a,b"],
        "header:X-Raw:all": [" one\r\n\ttwo", "three"], "header:X-Text:asText": "ü",
    }
    created = ann.create(**fields, keywords={"$draft": True, "Work": True}, receivedAt="2020-01-02T03:04:05Z")
    parsed = ann.read(created)
    same(ann.get(created["id"], *fields), fields, "the fields in Email/get")
    for name in "from", "to":
        same([{"name": a.display_name or None, "email": a.addr_spec} for a in parsed[name].addresses], fields[name], name)
    same([(g.display_name, len(g.addresses)) for g in parsed["Cc"].groups], [("Équipe", 1), ("Nobody", 0), (None, 1)], "groups")
    same((parsed["Subject"], parsed["Date"].datetime, parsed["X-Text"], parsed.get_all("X-Raw"), len(parsed.get_all("Message-ID"))),
         (fields["subject"], datetime.datetime.fromisoformat(fields["sentAt"]), "ü", ["one\ttwo", "three"], 1), "other fields")
    same((ann.listed("Drafts")[created["id"]], ann.get(created["id"], "receivedAt")),
         ({"\\draft", "work"}, {"receivedAt": "2020-01-02T03:04:05Z"}), "flags and date")

    parsed = ann.read(ann.create(subject=BREAK, to=[{"name": BREAK, "email": "a@example.org>, <b@example.org"}],
                                 attachments=[{"partId": "1", "name": BREAK}], bodyValues={"1": {"value": BREAK}}))
    same(([part["X-Injected"] for part in parsed.walk()], parsed["Subject"], len(parsed["To"].addresses)),
         ([None, None], "x X-Injected: 1 y", 1), "text with line breaks")
    same(ann.create(**{"header:X-Raw": BREAK})["properties"], ["header:X-Raw"], "a raw value with line breaks")


def bodies(ann, bob):
    data, name = random.randbytes(1_000_001), '季度报告 "final"; ' + "é" * 60 + ".bin"
    file, image = ann.jmap.upload(data)["blobId"], ann.jmap.upload(b"\x89PNG\0")["blobId"]
    inner = ann.jmap.upload(message("inner").replace(b"\r\n", b"\n"))["blobId"]
    created = ann.create(textBody=[{"partId": "t"}], htmlBody=[{"partId": "h", "language": ["en", "zh-SG"]}],
                         bodyValues={"t": {"value": "text"}, "h": {"value": "<img src=cid:i@set>"}, "c": {"value": "BEGIN:VCALENDAR\n"}},
                         attachments=[{"blobId": file, "name": name}, {"blobId": image, "type": "image/png", "cid": "i@set"},
                                      {"blobId": inner, "type": "message/rfc822"},
                                      {"partId": "c", "header:Content-Type": " text/calendar; method=REPLY"}])
    parts = list(ann.read(created).walk())
    same([p.get_content_type() for p in parts],
         ["multipart/mixed", "multipart/alternative", "text/plain", "multipart/related", "text/html", "image/png",
          "application/octet-stream", "message/rfc822", "text/plain", "text/calendar"], "the structure")
    same((text_of(parts[2]), parts[4]["Content-Language"], parts[5]["Content-ID"], parts[5].get_content(), parts[6].get_filename(),
          parts[8]["Subject"], parts[9].get_param("method")),
         ("text", "en, zh-SG", "<i@set>", b"\x89PNG\0", name, "inner", "REPLY"), "parts")
    same(parts[6].get_content(), data, "the attachment")

    attached = next(a for a in ann.get(created["id"], "attachments")["attachments"] if a["name"] == name)
    same(ann.read(ann.create(bodyStructure={"blobId": attached["blobId"]})).get_content(), data, "a part of another Email")
    private = bob.jmap.upload(b"private")["blobId"]
    refused = ann.create(attachments=[{"blobId": b} for b in (private, image, "none", "none")])
    same((refused["type"], refused["notFound"]), ("blobNotFound", [private, "none"]), "missing blobs")
    same(ann.create(attachments=[{"blobId": file}] * 2)["type"], "tooLarge", "attachments above the limit")
    same(ann.create(textBody=[{"partId": "1"}], bodyValues={"1": {"value": "x\n" * (MESSAGE_MAX // 2)}})["type"], "tooLarge", "text")


def imports(ann):
    received = "Received: by b; Tue, 2 Jan 2024 10:00:00\r\n +0800\r\nReceived: by a; 1 Jan 2024 00:00:00 +0000\r\n"
    whole = message("whole", received)
    created = ann.take(whole)
    same((ann.read(created)["Subject"], created["blobId"]), ("whole", ann.jmap.upload(whole)["blobId"]), "a well-formed message")
    same(ann.get(created["id"], "receivedAt"), {"receivedAt": "2024-01-02T02:00:00Z"}, "the date of Received")
    for twin in whole, whole.replace(b"\r\n", b"\n"):
        refused = ann.take(twin, mailboxIds=ann.boxes("INBOX"))
        same((refused["type"], refused["existingId"]), ("alreadyExists", created["id"]), "an equal message")
    for broken in b"From a@b Mon Jan  1 00:00:00 2024\nSubject: mbox\n\na\rb\n", b"Subject: stray\r\nno empty line\r\n":
        created = ann.take(broken)
        ann.imap.append("Archive", broken)
        check(created["id"] in ann.listed("Archive") and ann.jmap.download(created["blobId"]) != broken, f"{broken} became {created}")
    binary = b"Content-Type: application/x\r\nContent-Transfer-Encoding: binary\r\n\r\n\0\n\r"
    same(ann.read(ann.take(binary)).get_content(), b"\0\n\r", "a binary part")
    same([ann.take(data)["type"] for data in (b"", b"no message")], ["invalidEmail"] * 2, "what is no message")
    same([ann.take(message("bad"), **record).get("properties") for record in
          ({"blobId": "none"}, {"mailboxIds": {}}, {"mailboxIds": {"Mffffff": True}}, {"keywords": {"a b": True}})],
         [["blobId"], ["mailboxIds"], ["mailboxIds"], ["keywords"]], "invalid imports")
    same(ann.jmap.error("Email/import", emails={}, ifInState="0"), "stateMismatch", "ifInState")


def updates(ann):
    for start in 0, 50:
        ann.imap.do("APPEND INBOX" + " {}" * 50, *(message(f"many{start + i}") for i in range(50)))
    ids = list(ann.listed("INBOX"))
    state = ann.jmap.call("Email/get", ids=[])["state"]
    result = ann.jmap.call("Email/set", ifInState=state, update={i: {"keywords/$Seen": True, "mailboxIds": ann.boxes("Sent")} for i in ids})
    same((len(result["updated"]), result["oldState"]), (100, state), "a large update")
    same((ann.listed("INBOX"), ann.listed("Sent")), ({}, {i: {"\\seen"} for i in ids}), "its effect")
    modseqs = {re.search(rb"MODSEQ \((\d+)\)", r[0])[1] for r in ann.imap.do("FETCH 1:* (MODSEQ)") if b"FETCH" in r[0]}
    check(len(modseqs) <= 4, f"100 changes took {len(modseqs)} commands")
    same(ann.jmap.error("Email/set", ifInState=state, destroy=ids), "stateMismatch", "an old state")

    first, inbox = ids[0], ann.ids["INBOX"]
    same(ann.update(first, {f"mailboxIds/{inbox}": True, "keywords/$seen": None, "keywords/todo": True}), None, "a patch")
    same((ann.listed("INBOX"), ann.listed("Sent")[first]), ({first: {"todo"}}, {"todo"}), "two mailboxes")
    same([ann.update(first, patch) for patch in
          ({"mailboxIds": {}}, {"subject": "other"}, {"keywords": {f"k{i}": True for i in range(101)}}, {"keywords/a(": True},
           {"mailboxIds": {f"M{i + 1:x}": True for i in range(65)}}, {"keywords/x": True, "mailboxIds/none": True})],
         ["invalidProperties", "invalidProperties", "tooManyKeywords", "invalidProperties", "tooManyMailboxes", "invalidProperties"],
         "refusals")
    same(ann.listed("INBOX"), {first: {"todo"}}, "after the refusals")
    result = ann.jmap.call("Email/set", destroy=[*ids, "none"])
    same((result["destroyed"], list(result["notDestroyed"]), ann.listed("INBOX"), ann.listed("Sent")), (ids, ["none"], {}, {}), "destroy")


def rivals(cluster, ann):
    """Clients that change one Email at once: no two may be told that they were the next to write after the same state."""
    email_id = ann.create()["id"]

    def write(n):
        return ann.jmap.on(cluster.nodes[n % 3]).call("Email/set", update={email_id: {f"keywords/k{n}": True}})["oldState"]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        known = sorted(filter(None, pool.map(write, range(30))))
    same(known, sorted(set(known)), "the old states")
    state = ann.jmap.call("Email/get", ids=[])["state"]
    same(write(30), state, "the old state of the only writer")


def race(cluster, ann, kind, records, change):
    """A call creates many records, and another client changes the first of them meanwhile. The call must not report an oldState,
    unless that change follows its newState. Returns the ids, and whether the change came during the call."""
    caller, rival = ann.jmap.on(cluster.follower()), ann.jmap.on(cluster.leader())  # the rival needs to be the faster one
    state = rival.call(f"{kind}/get", ids=[])["state"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        call = pool.submit(caller.call, f"{kind}/set", create={f"k{n}": record for n, record in enumerate(records)})
        first = wait_for(lambda: rival.call(f"{kind}/changes", sinceState=state)["created"], 90, f"no new {kind}", every=0.001)[0]
        change(rival, first)
        result = call.result()
    same(result["notCreated"], None, f"{kind}/set")
    later = ann.jmap.call(f"{kind}/changes", sinceState=result["newState"])["updated"]
    check(result["oldState"] is None or first in later, f"{kind}/set hides the change of {first}: only {later} follow its newState")
    return [record["id"] for record in result["created"].values()], first not in later


def overtaken(cluster, ann, kind, records, change):
    """Repeats the race until the other client wins it."""
    for _ in range(50):
        ids, is_won = race(cluster, ann, kind, records, change)
        if is_won:
            return ids
        if kind == "EmailSubmission":
            ann.jmap.call(f"{kind}/set", update={i: {"undoStatus": "canceled"} for i in ids})
        options = {"onDestroyRemoveEmails": True} if kind == "Mailbox" else {}
        same(ann.jmap.call(f"{kind}/set", destroy=ids, **options)["notDestroyed"], None, f"{kind}/set")
    raise Failure(f"no change ever came during {kind}/set")


def alone(ann, kind, **args):
    state = ann.jmap.call(f"{kind}/get", ids=[])["state"]
    result = ann.jmap.call(f"{kind}/set", **args)
    check(result["oldState"] == state != result["newState"], f"the only writer of {kind} after {state}: {result}")


def other_rivals(cluster, ann):
    def update(kind, **patch):
        return lambda rival, first: same(rival.call(f"{kind}/set", update={first: patch})["updated"], {first: None}, f"the rival's {kind}")

    def fill(rival, first):
        same(rival.call("Email/set", create={"k": {"mailboxIds": {first: True}}})["notCreated"], None, "the rival's Email")

    def rename(rival, first):
        """By IMAP: a Mailbox/set would start again after each command of the other call, and so come last."""
        ann.imap.do(f"RENAME {rival.call('Mailbox/get', ids=[first])['list'][0]['name']} Rival")
    for name, change in ("renamed", rename), ("filled", fill):
        ids = overtaken(cluster, ann, "Mailbox", [{"name": f"{name}{n}"} for n in range(150)], change)
        alone(ann, "Mailbox", update={ids[0]: {"name": name, "sortOrder": 2, "isSubscribed": False}})
        same(ann.jmap.call("Mailbox/set", destroy=ids, onDestroyRemoveEmails=True)["notDestroyed"], None, "the mailboxes")

    ids = overtaken(cluster, ann, "Identity", [{"email": ANN}] * 50, update("Identity", name="Rival"))
    alone(ann, "Identity", update={ids[0]: {"name": "Ann"}}, destroy=ids[1:])

    draft = ann.create(**{"from": [{"email": ANN}]})["id"]
    envelope = {"mailFrom": {"email": ANN, "parameters": {"HOLDFOR": "86400"}}, "rcptTo": [{"email": BOB}]}
    delayed = {"identityId": ids[0], "emailId": draft, "envelope": envelope}
    ids = overtaken(cluster, ann, "EmailSubmission", [delayed] * 50, update("EmailSubmission", undoStatus="canceled"))
    alone(ann, "EmailSubmission", update={i: {"undoStatus": "canceled"} for i in ids})


def vacation_rivals(cluster, ann):
    """Each client sets another subject, so no two may be told of the same old or new state."""
    def write(n):
        try:
            return ann.jmap.on(cluster.nodes[n % 3]).call("VacationResponse/set", update={"singleton": {"subject": f"s{n}"}})
        except MethodError as error:
            same(error.type, "serverUnavailable", "the error of a conflict")
            return {"oldState": None}
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        known = [result for result in pool.map(write, range(60)) if result["oldState"]]
    known += [write(n) for n in (60, 61)]  # these have no rival
    for name in "oldState", "newState":
        states = sorted(result[name] for result in known)
        same(states, sorted(set(states)), f"{name} of VacationResponse")
    for is_enabled in True, False:
        alone(ann, "VacationResponse", update={"singleton": {"isEnabled": is_enabled, "toDate": "2100-01-01T00:00:00Z"}})


def returning(ann):
    first = ann.take(message("returns"), receivedAt="2020-01-01T00:00:00Z")["id"]
    state = ann.jmap.call("Email/get", ids=[])["state"]
    ann.jmap.call("Email/set", destroy=[first])
    ann.take(message("returns"), receivedAt="2021-01-01T00:00:00Z")
    gone = ann.jmap.call("Email/changes", sinceState=state)
    back = ann.jmap.call("Email/changes", sinceState=gone["newState"])
    moved = ann.jmap.call("Email/queryChanges", sinceQueryState=state)
    same((gone["destroyed"], gone["hasMoreChanges"], back["created"], moved["removed"], [a["id"] for a in moved["added"]]),
         ([first], True, [first], [first], [first]), "an Email that is saved again with another date")


def rights(ann, bob):
    def copy(email_id, source, target, boxes, **args):
        return ann.jmap.calls(("Email/copy", {"fromAccountId": source.jmap.account, "accountId": target.jmap.account,
                                              "create": {"k": {"id": email_id, "mailboxIds": boxes}}, **args}))

    shared = bob.take(message("shared"), mailboxIds=bob.boxes("Archive"), keywords={"$flagged": True},
                      receivedAt="2021-01-01T00:00:00Z")["id"]
    private, own, of_bob = bob.take(message("private")), ann.take(message("own"))["id"], {"accountId": bob.jmap.account}
    bob.imap.do(f"SETACL Archive {ANN} lr")
    same([ann.update(shared, {"keywords/$draft": True}, **of_bob), ann.update(private["id"], {"keywords/$draft": True}, **of_bob),
          ann.one("Email/set", "create", {"mailboxIds": bob.boxes("Archive")}, **of_bob)["type"],
          ann.one("Email/set", "create", {"mailboxIds": bob.boxes("INBOX")}, **of_bob)["type"],
          ann.one("Email/set", "create", {"mailboxIds": bob.boxes("Archive")})["type"],
          ann.one("Email/import", "emails", {"blobId": private["blobId"]})["type"],
          copy(own, ann, bob, bob.boxes("Archive"))[0]["notCreated"]["k"]["type"],
          copy(private["id"], bob, ann, ann.boxes("INBOX"))[0]["notCreated"]["k"]["type"]],
         ["forbidden", "notFound", "forbidden", "invalidProperties", "invalidProperties", "invalidProperties", "forbidden", "notFound"],
         "with the right to read")
    copied, destroyed = copy(shared, bob, ann, ann.boxes("INBOX"), onSuccessDestroyOriginal=True)
    same((copied["created"]["k"]["id"], destroyed["notDestroyed"][shared]["type"]), (shared, "forbidden"), "a move without the right")
    same(ann.listed("INBOX"), {shared: {"\\flagged", "\\seen"}}, "the copy")  # mail from before the share counts as read
    same(ann.get(shared, "receivedAt"), {"receivedAt": "2021-01-01T00:00:00Z"}, "its date")
    copied, destroyed = copy(shared, bob, ann, ann.boxes("Sent"), onSuccessDestroyOriginal=True)
    same((copied["notCreated"]["k"]["existingId"], destroyed["destroyed"]), (shared, None), "a second copy")
    same(ann.jmap.error("Email/copy", fromAccountId=bob.jmap.account, ifFromInState="0", create={}), "stateMismatch", "ifFromInState")

    bob.imap.do(f"SETACL Archive {ANN} lrswite")
    same(copy(own, ann, bob, bob.boxes("Archive"), onSuccessDestroyOriginal=True)[1]["destroyed"], [own], "a move")
    same((own in bob.listed("Archive"), own in ann.listed("Drafts")), (True, False), "after the move")
    bob.imap.do(f"SETACL Sent {ANN} li")
    dropped = copy(ann.take(message("drop"))["id"], ann, bob, bob.boxes("Sent"))[0]["created"]["k"]
    same((list(bob.listed("Sent")), dropped["size"]), ([dropped["id"]], len(message("drop"))), "a copy into a mailbox that cannot be read")


def store_rules(cluster, eve, ann, spam_filter):
    node = cluster.nodes[2]
    life = eve.create(messageId=["life@set"], mailboxIds=eve.boxes("INBOX"))["id"]
    for box, lesson in ("Junk", "spam"), ("Archive", "ham"):
        same(eve.update(life, {"mailboxIds": eve.boxes(box)}), None, f"the move to {box}")
        wait_for(lambda: [lesson, "life"] in spam_filter.lessons(), 60, lambda: f"no {lesson} in {spam_filter.lessons()}")
    eve.update(life, {"keywords/$seen": True})
    eve.jmap.call("Email/set", destroy=[life])

    def steps():
        traced = node.ctl("--json", "trace", "life@set", ok=False)
        return [(s["step"], "jmap" in s["what"]) for s in json.loads(traced.stdout or "{}").get("steps", [])]
    wanted = [(step, True) for step in ("saved", "moved", "moved", "read", "deleted")]
    wait_for(lambda: steps() == wanted, 60, lambda: f"the trace: {steps()}")
    node.ctl("undelete", EVE)
    same(eve.get(life, "mailboxIds"), {"mailboxIds": eve.boxes("Archive")}, "after undelete")

    node.ctl("--yes", "user", "retention", EVE, "0")
    eve.jmap.call("Email/set", destroy=[eve.create()["id"]])
    same(ask(node, "user", "show", EVE)["deleted_messages"], 0, "kept without retention")
    node.ctl("user", "hold", EVE)
    eve.jmap.call("Email/set", destroy=[life])
    same(ask(node, "user", "show", EVE)["deleted_messages"], 1, "kept under legal hold")

    large = message("large") + b"line\r\n" * 12_000
    eve.imap.do(f"SETACL Drafts {ANN} lri")
    node.ctl("--yes", "user", "quota", EVE, "100K")
    first, other = eve.take(large)["id"], ann.take(large + b"x\r\n")["id"]
    same([eve.take(large + b"y\r\n", mailboxIds=eve.boxes("INBOX"))["type"],
          eve.create(bodyStructure={"blobId": eve.jmap.upload(large)["blobId"]}, mailboxIds=eve.boxes("INBOX"))["type"],
          eve.update(first, {"mailboxIds": eve.boxes("Drafts", "INBOX")}), eve.update(first, {"mailboxIds": eve.boxes("INBOX")}),
          ann.one("Email/copy", "create", {"id": other, "mailboxIds": eve.boxes("Drafts")}, fromAccountId=ann.jmap.account,
                  accountId=eve.jmap.account)["type"]], ["overQuota", "overQuota", "overQuota", None, "overQuota"], "the quota")


def filtered_sending(ann, bob):
    """The spam filter sees what is sent by JMAP: at once, or when it is due."""
    identity = ann.jmap.call("Identity/get")["list"][0]["id"]

    def submit(subject, **parameters):
        draft = ann.create(**{"from": [{"email": ANN}], "to": [{"email": BOB}], "subject": subject})["id"]
        envelope = {"mailFrom": {"email": ANN, "parameters": parameters}, "rcptTo": [{"email": BOB}]}
        result = ann.jmap.call("EmailSubmission/set", create={"k": {"identityId": identity, "emailId": draft, "envelope": envelope}})
        return (result["created"] or result["notCreated"])["k"]
    before = len(bob.listed("INBOX"))
    same(submit(REJECTED).get("type"), "forbiddenToSend", "a message that the filter rejects")
    later, seen = submit(REJECTED, HOLDFOR="1")["id"], []

    def has_failed():
        seen[:] = ann.jmap.call("EmailSubmission/get", ids=[later])["list"]
        return seen[0]["deliveryStatus"][BOB]["delivered"] == "no"
    wait_for(has_failed, 90, lambda: f"the delayed one: {seen}", every=0.2)
    same((submit("ham")["undoStatus"], len(bob.listed("INBOX"))), ("final", before + 1), "what has arrived")


def run(t):
    spam_filter = rspamd.Filter(free_base(3) + 1)  # the first port is held
    t.cleanups.append(spam_filter.end)
    wait_for(spam_filter.answers, 60, "the filter does not answer")
    cluster = t.cluster(settings=[f"limits.message_size_mb={MESSAGE_MAX >> 20}", f"filter.rspamd=127.0.0.1:{spam_filter.port}"])
    cluster.nodes[0].ctl("domain", "add", "example.org")
    for address in ANN, BOB, EVE:
        cluster.nodes[0].ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")
    ann, bob, eve = (User(cluster, address) for address in (ANN, BOB, EVE))
    texts(ann)
    headers(ann)
    bodies(ann, bob)
    imports(ann)
    updates(ann)
    rivals(cluster, ann)
    other_rivals(cluster, ann)
    vacation_rivals(cluster, ann)
    returning(ann)
    rights(ann, bob)
    store_rules(cluster, eve, ann, spam_filter)
    filtered_sending(ann, bob)
    cluster.verify()
