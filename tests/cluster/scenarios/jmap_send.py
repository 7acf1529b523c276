"""Sending by JMAP: identities, the rules of submission, delivery status, delayed sending, retries, vacations, quotas and restores."""
import concurrent.futures
import contextlib
import json
import os
import shutil

from support.addresses import ANN, ARCHIVE, BOB, DEE, EVE, TEAM
from support.checks import same
from support.cluster import check, wait_for
from support.jmap import CORE, MAIL, Jmap, MethodError, ref
from support.jmap_sending import User, World, envelope, one, refusal
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.restore import restore

SALES, FAR = "sales@example.net", "far@sink.example"
SUBMISSION, QUOTA = "urn:ietf:params:jmap:submission", "urn:ietf:params:jmap:quota"


def identities(w, ann):
    state = ann.jmap.call("Identity/get", ids=[])["state"]
    w.ctl("alias", "add", SALES, ANN, BOB)
    w.ctl("user", "name", TEAM, "The Team")
    w.ctl("share", "add", TEAM, ANN, "--send-as")
    listed = ann.jmap.on(w.cluster.nodes[1]).call("Identity/get")["list"]
    same((listed[0]["email"], sorted((i["email"], i["name"], i["mayDelete"]) for i in listed)),
         (ANN, [(ANN, "", False), (SALES, "", False), (TEAM, "The Team", False)]), "the identities")
    same(len(ann.jmap.call("Identity/changes", sinceState=state)["created"]), 2, "new identities")
    same(one(ann.jmap, "Identity/set", {"email": BOB})["type"], "forbiddenFrom", "another's address")
    own = one(ann.jmap, "Identity/set", {"email": "ann+x@example.org", "bcc": [{"email": BOB}]})["id"]
    same(refusal(ann.jmap, "Identity/set", own, {"name": "Änn"}), None, "a new name")
    same(refusal(ann.jmap, "Identity/set", own, {"replyTo": [{"mail": BOB}]}), "invalidProperties", "a malformed address")
    same([(i["name"], i["bcc"]) for i in ann.jmap.call("Identity/get", ids=[own])["list"]], [("Änn", [{"email": BOB, "name": None}])],
         "the changed identity")
    same(sorted(i["email"] for i in ann.jmap.call("Identity/get", properties=["email", "isShared"])["list"] if i["isShared"]),
         [SALES, TEAM], "the addresses that reach others")
    result = ann.jmap.call("Identity/set", destroy=[own, ann.identity])
    same((result["destroyed"], result["notDestroyed"][ann.identity]["type"]), ([own], "forbidden"), "destroying")
    w.ctl("alias", "remove", SALES, ANN, "--yes")
    same(sorted(i["email"] for i in ann.jmap.call("Identity/get")["list"]), [ANN, TEAM], "after the alias has lost the user")


def sending(w, ann):
    w.ctl("settings", "set", "journal.to", ARCHIVE)
    state = ann.jmap.call("EmailSubmission/get", ids=[])["state"]
    email = ann.draft(f"To: {FAR}, {BOB}\r\nCc: never@sink.example, later@sink.example, {BOB}\r\nBcc: {EVE}", text="a line\r\n" * 40000)
    patch = {"mailboxIds": {ann.boxes["sent"]: True}, "keywords/$draft": None}
    sent, filed = ann.jmap.calls(("EmailSubmission/set", {"create": {"k": {"identityId": ann.identity, "emailId": email}},
                                                          "onSuccessUpdateEmail": {"#k": patch}}))
    submission = sent["created"]["k"]
    same((submission["undoStatus"], list(filed["updated"])), ("final", [email]), "the submission")
    seen = ann.wait(submission, {FAR: "unknown", BOB: "yes", EVE: "yes", "never@sink.example": "no", "later@sink.example": "queued"})
    same(seen["deliveryStatus"]["never@sink.example"]["smtpReply"], "550 5.1.1 nobody", "the reply")
    data = w.arrived(ann.name)[0].data
    check(b"DKIM-Signature:" in data and b"Bcc:" not in data and data.count(b"a line\r\n") == 40000, f"what was sent: {data[:2000]}")
    same(([b"Bcc:" in m for m in w.mail(EVE, ann.name)], [b"Bcc:" in m for m in w.mail(ANN, ann.name, "Sent")]), ([False], [True]), "Bcc")
    check(w.mail(ARCHIVE, ann.name), "there is no journal copy")
    w.ctl("settings", "set", "journal.of", "none")
    wait_for(lambda: FAR in w.ctl("trace", f"{ann.name}@send", ok=False).stdout, 30, "the trace lacks the message", every=0.5)
    same(refusal(ann.jmap, "EmailSubmission/set", submission["id"], {"undoStatus": "canceled"}), "cannotUnsend", "a late cancel")
    same(ann.jmap.call("EmailSubmission/changes", sinceState=state)["created"], [submission["id"]], "the changes")
    w.ctl("queue", "cancel", "--recipient", "later@sink.example", "--yes")
    ann.wait(submission, {FAR: "unknown", BOB: "yes", EVE: "yes", "never@sink.example": "no", "later@sink.example": "no"})

    to = {"email": FAR, "parameters": {"NOTIFY": "FAILURE", "ORCPT": "rfc822;a+b@c.example"}}
    receipt = {"email": BOB, "parameters": {"NOTIFY": "SUCCESS"}}
    ann.send(f"To: {FAR}", TEAM, envelope={**envelope(TEAM, ENVID="a=b", RET="HDRS"), "rcptTo": [to, receipt]})
    parameters = " ".join(w.arrived(ann.name)[0].parameters).split()
    check({"ENVID=a+3Db", "RET=HDRS", "NOTIFY=FAILURE", "ORCPT=rfc822;a+2Bb@c.example"} <= set(parameters), f"parameters: {parameters}")
    wait_for(lambda: w.mail(ANN, ann.name), 90, "there is no receipt", every=0.3)
    same((len(w.mail(TEAM, ann.name, "Sent")), len(w.mail(ANN, ann.name))), (1, 1), "the shared address's copy, and the receipt")


def refusals(w, ann):
    to, state = f"To: {FAR}", ann.jmap.call("EmailSubmission/get", ids=[])["state"]
    for expected, result in (
            ("forbiddenFrom", ann.send(to, BOB)),
            ("forbiddenFrom", ann.send(to, BOB, envelope=envelope(ANN, FAR, HOLDFOR="60"))),
            ("forbiddenMailFrom", ann.send(to, envelope=envelope(BOB, FAR))),
            ("noRecipients", ann.send("X: y")),
            ("tooManyRecipients", ann.send("To: " + ", ".join(f"{n}{FAR}" for n in range(6)))),
            ("invalidEmail", ann.send(to, f"{ANN}, {TEAM}")),
            ("invalidRecipients", ann.send(to, envelope=envelope(ANN, f"{FAR}>\r\nRCPT TO:<{BOB}"))),
            ("invalidProperties", ann.send(to, envelope=envelope(ANN, FAR, HOLDFOR="99999999"))),
            ("invalidProperties", ann.send(to, envelope=envelope(ANN, FAR, OTHER="1"))),
            ("invalidProperties", ann.send(to, identityId="I1")),
            ("invalidProperties", ann.send(to, emailId="E1"))):
        same(result.get("type"), expected, f"the refusal {result}")
    same(ann.send(f"{to}, nobody@example.org").get("invalidRecipients"), ["nobody@example.org"], "an unknown user")
    for command, undo, expected in (
            (("user", "lock", ANN, "--only-sending"), ("user", "unlock", ANN), "forbiddenToSend"),
            (("user", "protocols", ANN, "--submission", "off"), ("user", "protocols", ANN, "--submission", "on"), "forbiddenToSend"),
            (("settings", "set", "queue.rate", "1"), ("settings", "set", "queue.rate", "0"), "rateLimit")):
        w.ctl(*command)
        same(ann.send(f"{to}, other{FAR}").get("type"), expected, f"after {command}")
        w.ctl(*undo)
    reader = User(w.node, ANN, ask(w.node, "user", "app-password", "add", ANN, "reader", "--protocols", "imap")["password"])
    same(reader.send(to).get("type"), "forbiddenToSend", "an app password for reading")
    same(refusal(reader.jmap, "VacationResponse/set", "singleton", {"isEnabled": True}), "forbidden", "its vacation reply")
    same(ann.jmap.call("EmailSubmission/changes", sinceState=state)["created"], [], "what the refusals have created")


def retries(w, dee):
    """The same request reaches all nodes at once."""
    email = dee.draft(f"To: {BOB}")
    state = dee.jmap.call("EmailSubmission/query", filter={"emailIds": [email]})["queryState"]
    record = {"identityId": dee.identity, "emailId": email}

    def attempt(node):
        try:
            return one(dee.jmap.on(node), "EmailSubmission/set", record, ifInState=state)["undoStatus"]
        except MethodError as error:
            return error.type
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        same(sorted(pool.map(attempt, w.cluster.nodes * 2)), ["final"] + ["stateMismatch"] * 5, "equal requests")
    same((len(w.mail(BOB, dee.name)), len(dee.jmap.call("EmailSubmission/query", filter={"emailIds": [email]})["ids"])), (1, 1), "copies")


def canceling(w, dee):
    before = dee.jmap.call("EmailSubmission/query", filter={"undoStatus": "pending"})["queryState"]
    late, soon = (dee.send(f"To: {BOB}", envelope=envelope(DEE, BOB, FAR, **hold))["id"]
                  for hold in ({"HOLDFOR": "7200"}, {"HOLDFOR": "3600"}))
    query = {"filter": {"undoStatus": "pending"}, "sort": [{"property": "sentAt"}]}
    same(dee.jmap.call("EmailSubmission/query", **query)["ids"], [soon, late], "pending submissions")
    same([a["id"] for a in dee.jmap.call("EmailSubmission/queryChanges", sinceQueryState=before, **query)["added"]], [soon, late], "added")
    same(dee.jmap.call("EmailSubmission/set", destroy=[soon])["notDestroyed"][soon]["type"], "forbidden", "destroying a pending one")
    same(refusal(Jmap(w.node, BOB), "EmailSubmission/set", soon, {"undoStatus": "canceled"}), "notFound", "another user's cancel")
    done, emails = dee.jmap.on(w.cluster.nodes[2]).calls(("EmailSubmission/set", {
        "update": {key: {"undoStatus": "canceled"} for key in (soon, late)}, "onSuccessDestroyEmail": [soon]}))
    same((len(done["updated"]), len(emails["destroyed"]), w.delayed(), w.mail(BOB, dee.name)), (2, 1, [], []), "after the cancel")
    same(dee.wait({"id": soon}, {BOB: "no", FAR: "no"})["undoStatus"], "canceled", "undoStatus")


def locks_and_removals(w, dee):
    submission, item = w.held(dee, BOB, TEAM, FAR)
    w.ctl("user", "lock", DEE, "--only-sending")
    w.ctl("queue", "release", item)
    wait_for(lambda: [row["state"] for row in w.delayed()] == ["held"], 90, lambda: f"it is not held again: {w.delayed()}", every=0.3)
    same((w.mail(BOB, dee.name), dee.get(submission)["undoStatus"]), ([], "pending"), "a suspended user's message")
    w.ctl("user", "unlock", DEE)
    w.ctl("user", "remove", TEAM, "--yes")
    w.ctl("queue", "release", item)
    same(dee.wait(submission, {BOB: "yes", TEAM: "no", FAR: "unknown"})["undoStatus"], "final", "after the release")
    bounces = wait_for(lambda: w.mail(DEE, dee.name), 90, "there is no bounce", every=0.3)
    same([TEAM.encode() in bounce for bounce in bounces], [True], "the bounce for the removed recipient")
    submission, item = w.held(dee, BOB, FAR)
    w.ctl("user", "lock", DEE, "--refuse-mail")
    w.ctl("queue", "release", item)
    wait_for(lambda: [row["state"] for row in w.delayed()] == ["held"], 90, lambda: f"it is not held again: {w.delayed()}", every=0.3)
    w.ctl("user", "unlock", DEE)
    w.ctl("queue", "release", item)
    dee.wait(submission, {BOB: "yes", FAR: "unknown"})
    _, item = w.held(dee, BOB, FAR)
    w.ctl("user", "remove", DEE, "--yes")
    w.ctl("queue", "release", item)
    wait_for(lambda: [row["state"] for row in w.delayed()] == ["held"], 90, lambda: f"it is not held: {w.delayed()}", every=0.3)
    w.ctl("user", "erase", DEE, "--yes")
    wait_for(lambda: not w.delayed(), 90, w.delayed, every=0.2)
    same(w.mail(BOB, dee.name), [], "a removed user's message")


def delayed_quota(w, dee):
    def used():
        return ask(w.node, "user", "show", DEE)["used"]
    before = used()
    w.ctl("user", "quota", DEE, "1M")
    email = dee.draft(f"To: {BOB}", text=("x" * 98 + "\r\n") * 6000)
    size = used() - before
    record = {"identityId": dee.identity, "emailId": email, "envelope": envelope(DEE, BOB, HOLDFOR="7200")}
    first, second = (one(dee.jmap, "EmailSubmission/set", record) for _ in range(2))
    same((first.get("undoStatus"), second.get("type")), ("pending", "overQuota"), "two messages of which one fits")
    dee.jmap.call("Email/set", destroy=[email])
    check(used() >= before + size, "a delayed message without its Email is not counted")
    same(refusal(dee.jmap, "EmailSubmission/set", first["id"], {"undoStatus": "canceled"}), None, "the cancel")
    check(used() < before + size, "a canceled message is still counted")
    w.ctl("user", "quota", DEE, "0")


def full_mailbox(w, dee):
    """Saving drafts and moving them away ends with the allowance."""
    w.ctl("user", "quota", DEE, "1K")
    dee.wait(dee.send(f"To: {BOB}", envelope=envelope(DEE, BOB, HOLDFOR="1")), {BOB: "yes"})
    imap = Imap(w.node, DEE)
    imap.append("Sent", b"Subject: sent by SMTP\r\n\r\n")
    imap.logout()
    record = {"mailboxIds": {dee.boxes["drafts"]: True}, "attachments": [{"blobId": dee.jmap.upload(bytes(2 << 20))["blobId"]}]}
    first = one(dee.jmap, "Email/set", record)["id"]
    same(refusal(dee.jmap, "Email/set", first, {"mailboxIds": {dee.boxes["inbox"]: True}}), None, "a move")
    same(one(dee.jmap, "Email/set", record).get("type"), "overQuota", "a draft beyond the allowance")
    dee.jmap.call("Email/set", destroy=[first])
    check(not any("did not take the message" in node.log_text() for node in w.cluster.nodes), "a delivery is logged as deferred")
    w.ctl("user", "quota", DEE, "0")


def top_level_folders(w, dee):
    team = Jmap(w.node, TEAM).account
    for rights, is_allowed in (["--read-only"], False), ([], True):
        w.ctl("share", "add", TEAM, DEE, *rights)
        same((dee.jmap.session()["accounts"][team]["accountCapabilities"][MAIL]["mayCreateTopLevelMailbox"],
              "id" in one(dee.jmap, "Mailbox/set", {"name": "Done"}, accountId=team)), (is_allowed, is_allowed), f"with {rights}")


def other_clients(w, dee):
    """What aerc and Bulwark send."""
    url = dee.jmap.path("uploadUrl", accountId=dee.jmap.account)
    for kind, data, status in ("application/json", b"To: x", 200), ("application/json", b"{}", 201), ("message/rfc822", b"To: x", 201):
        same(dee.jmap.http("POST", url, data, {"Content-Type": kind}).status, status, f"the status of uploading {data} as {kind}")
    email = dee.draft(f"To: {BOB}")
    record = {"identityId": dee.identity, "emailId": email, "envelope": {"mailfrom": {"email": DEE}, "rcptTo": [{"email": BOB}]}}
    patch = {"keywords/$draft": False, "mailboxIds": {dee.boxes["drafts"]: False, dee.boxes["sent"]: True}}
    dee.jmap.request(("EmailSubmission/set", {"create": {"k": record}, "onSuccessUpdateEmail": {"#k": patch}}), using=[CORE, MAIL])
    same(len(w.mail(BOB, dee.name)), 1, "the message")
    same(dee.jmap.call("Email/get", ids=[email], properties=["keywords", "mailboxIds"])["list"],
         [{"id": email, "keywords": {}, "mailboxIds": {dee.boxes["sent"]: True}}], "false in a set")


def ranges(_, dee):
    data = os.urandom(600_000)
    upload = dee.jmap.upload(data)["blobId"]
    email = one(dee.jmap, "Email/set", {"mailboxIds": {dee.boxes["drafts"]: True}, "attachments": [{"blobId": upload, "type": "font/otf"}]})
    for blob in upload, dee.jmap.call("Email/get", ids=[email["id"]])["list"][0]["attachments"][0]["blobId"]:
        tag = dee.jmap.fetch(blob).headers["ETag"]
        for spec, first, last in ("0-1", 0, 1), ("250001-550000", 250001, 550000), ("-7", 599993, 599999):
            response = dee.jmap.fetch(blob, headers={"Range": f"bytes={spec}", "If-Range": tag})
            same((response.status, response.headers["Content-Range"], response.body),
                 (206, f"bytes {first}-{last}/600000", data[first:last + 1]), "a range")
        response = dee.jmap.fetch(blob, headers={"Range": "bytes=600000-"})
        same((response.status, response.headers["Content-Range"]), (416, "bytes */600000"), "a range after the end")
        for headers in {"Range": "bytes=0-1", "If-Range": '"other"'}, {"Range": "bytes=0-1,5-6"}:
            same(dee.jmap.fetch(blob, headers=headers).body, data, f"the whole blob for {headers}")
    dee.jmap.call("Email/set", destroy=[email["id"]])


def switched_off(w, ann):
    submission, item = w.held(ann, BOB)
    w.ctl("user", "protocols", ANN, "--submission", "off")
    w.ctl("queue", "release", item)
    wait_for(lambda: any("4.7.1" in str(row) for row in w.delayed()), 90, lambda: f"it is not deferred: {w.delayed()}", every=0.3)
    same((w.mail(BOB, ann.name), refusal(ann.jmap, "EmailSubmission/set", submission["id"], {"undoStatus": "canceled"})), ([], None),
         "a delayed message of a user who may no longer send")
    w.ctl("user", "protocols", ANN, "--submission", "on")
    wait_for(lambda: not w.delayed(), 90, w.delayed, every=0.2)


def renames_and_restores(w, ann):
    """Ends with one node."""
    def settings(address):
        jmap = Jmap(w.node, address)
        return ([(i["email"], i["textSignature"], i["mayDelete"]) for i in jmap.call("Identity/get")["list"]],
                {m["name"]: m["sortOrder"] for m in jmap.call("Mailbox/get")["list"] if m["sortOrder"]})
    eve, renamed, folder = User(w.node, EVE), "eva@example.org", os.path.join(w.dir, "backup")
    eve.jmap.call("Identity/set", update={eve.identity: {"textSignature": "own"}}, create={"k": {"email": EVE, "textSignature": "other"}})
    eve.jmap.call("Mailbox/set", update={eve.boxes["sent"]: {"sortOrder": 3}}, create={"k": {"name": "Empty", "sortOrder": 7}})
    w.ctl("user", "rename", EVE, renamed, "--yes")
    expected = [(renamed, "own", False), (EVE, "other", True), (EVE, "own", False)], {"Sent": 3, "Empty": 7}
    same(settings(renamed), expected, "after a rename")
    submission = ann.send(f"To: {BOB}", envelope=envelope(ANN, BOB, HOLDFOR="7200"))
    w.ctl("backup", "run", folder, "--plain")
    w.ctl("user", "remove", renamed, "--yes")
    w.ctl("backup", "restore", folder, "--user", renamed, "--into-new-account")
    same(settings(renamed), expected, "after the restore of the user")
    same(refusal(ann.jmap, "EmailSubmission/set", submission["id"], {"undoStatus": "canceled"}), None, "the cancel after the backup")
    w.cluster.verify()
    for node in w.cluster.nodes:
        node.kill()
    w.node = w.cluster.nodes[0]
    shutil.rmtree(w.node.data)
    text = restore(w.cluster, w.node, folder)
    check("scheduled for later are on hold (1)" in text, text)
    w.node.start()
    wait_for(w.node.ready, 60, "the restored node does not serve")
    same([row["state"] for row in w.delayed()], ["held"], "a delayed message after the restore of the cluster")


def long_list(w, ann):
    """It takes several commands, and so goes through the queue."""
    members = [f"u{n}@example.sg" for n in range(1, 1002)]
    password_hash = next(line["hash"] for line in map(json.loads, w.ctl("export", "--hashes").stdout.splitlines()) if "hash" in line)
    w.ctl("domain", "add", "example.sg")
    w.ctl("apply", "-", text="".join(json.dumps({"user": member, "hash": password_hash}) + "\n" for member in members))
    halves = {"a@example.sg": members[:500], "b@example.sg": members[500:]}
    for alias, targets in {**halves, "all@example.sg": halves}.items():
        w.ctl("alias", "add", alias, *targets)
    submission = ann.send(f"To: all@example.sg, {FAR}")
    ann.wait(submission, {"all@example.sg": "unknown", FAR: "unknown"})
    wait_for(lambda: not w.delayed(), 90, w.delayed, every=0.2)
    rows = ask(w.node, "user", "list", "example.sg")["users"]
    same([row["messages"] for row in rows], [1] * len(members), "the members' messages")


def failover(w, ann):
    submission, item = w.held(ann, BOB, FAR)
    ann.jmap.call("Email/set", destroy=[ann.get(submission)["emailId"]])
    leader = w.cluster.leader()
    leader.kill()
    w.node = next(node for node in w.cluster.nodes if node is not leader)
    ann.jmap = ann.jmap.on(w.node)
    wait_for(lambda: w.ctl("queue", "release", item, ok=False).returncode == 0 or ann.name in w.sink.names(), 90, "no release", every=0.5)
    ann.wait(submission, {BOB: "yes", FAR: "unknown"})
    wait_for(lambda: not w.delayed(), 90, w.delayed, every=0.2)
    same(len(w.mail(BOB, ann.name)), 1, "copies after the failover")
    leader.start()
    w.cluster.wait_well()


def vacation(w, bob):
    def shown():
        return bob.call("VacationResponse/get")["list"][0]
    wanted = {"isEnabled": False, "subject": "Away", "textBody": None, "htmlBody": "<p>Back in <b>May</b></p>", "fromDate": None,
              "toDate": "2100-01-01T00:00:00Z"}
    bob.call("VacationResponse/set", update={"singleton": wanted})
    same((shown(), ask(w.node, "user", "vacation", BOB)["state"]), ({"id": "singleton", **wanted}, "off"), "a reply that is off")
    bob.call("VacationResponse/set", update={"singleton": {"isEnabled": True}})
    reply = ask(w.node, "user", "vacation", BOB)
    same((reply["state"], reply["text"], reply["set_by"], shown()["htmlBody"]), ("on", "Back in May", "user", wanted["htmlBody"]),
         "a reply that is on")
    same(refusal(bob, "VacationResponse/set", "singleton", {"fromDate": "2101-01-01T00:00:00Z"}), "invalidProperties", "a wrong period")
    same(refusal(bob, "VacationResponse/set", "singleton", {"subject": "a\r\nB: c"}), "invalidProperties", "a subject of two lines")
    with bob.events("VacationResponse") as stream:
        w.ctl("user", "vacation", BOB, "--text", "Left")
        same(stream.state(), {bob.account: {"VacationResponse": bob.call("VacationResponse/get")["state"]}}, "the push")
    same([shown()[name] for name in ("textBody", "htmlBody", "toDate")], ["Left", None, None], "the operator's reply")
    bob.call("VacationResponse/set", update={"singleton": {"isEnabled": False}})
    same((ask(w.node, "user", "vacation", BOB)["state"], shown()["textBody"]), ("off", "Left"), "after turning it off")


def quotas(w, eve):
    state = eve.call("Quota/get")["state"]
    with eve.events("Quota") as stream:
        w.ctl("user", "quota", EVE, "5M")
        same(list(stream.state()[eve.account]), ["Quota"], "the push")
    check("Qoctets" in eve.call("Quota/changes", sinceState=state)["created"], "the quota is not reported as created")
    before = eve.call("Quota/get", ids=["Qoctets"])
    same(before["list"][0]["hardLimit"], 5 << 20, "the limit")
    with contextlib.closing(Smtp(w.node, "lmtp")) as lmtp:
        lmtp.send(BOB, [EVE], b"Subject: more\r\n\r\nx\r\n")
    changes, now = eve.calls(("Quota/changes", {"sinceState": before["state"]}),
                             ("Quota/get", {"ids": ["Qoctets"], "#properties": ref(0, "Quota/changes", "/updatedProperties")}))
    check(changes["updatedProperties"] == ["used"] and now["list"][0]["used"] > before["list"][0]["used"], f"{changes}, {now}")
    octets = {"resourceType": "octets", "name": "stor"}
    same(eve.call("Quota/query", filter=octets, sort=[{"property": "used"}])["ids"], ["Qoctets"], "the query")
    same(eve.call("Quota/queryChanges", filter=octets, sinceQueryState=state)["added"], [{"id": "Qoctets", "index": 0}], "its changes")
    same(eve.request(("Quota/get", {}), using=[CORE, QUOTA])["methodResponses"][0][1]["list"], [], "without the mail capability")


def run(t):
    w = World(t)
    ann, dee = User(w.node, ANN), User(w.node, DEE)
    check(ann.jmap.session()["accounts"][ann.jmap.account]["accountCapabilities"][SUBMISSION]["maxDelayedSend"] > 0, "maxDelayedSend")
    for part, user in ((identities, ann), (sending, ann), (refusals, ann), (retries, dee), (canceling, dee), (delayed_quota, dee),
                       (full_mailbox, dee), (top_level_folders, dee), (other_clients, dee), (ranges, dee),
                       (locks_and_removals, dee), (vacation, Jmap(w.node, BOB)), (quotas, Jmap(w.node, EVE)), (switched_off, ann),
                       (long_list, ann), (failover, ann), (renames_and_restores, ann)):
        part(w, user)
        t.say(part.__name__)
