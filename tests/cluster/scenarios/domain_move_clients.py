"""All that IMAP, POP3, JMAP and DAV clients have cached stays valid when a domain moves to a cluster with the same ids, and back."""
import re

from support import pairing
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, card, event, share
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap, Pop3
from support.mailctl import ask
from support.meetings import ANN, BOB, EVE, ROOM, Person, answered, becomes, meeting, params
from support.sink import Sink

INDEX_BATCH = 64  # messages, from which an account gets a full-text index
TYPES = "Mailbox", "Email", "Thread", "Identity", "EmailSubmission", "PushSubscription", "Principal"


def message(name, parent=None, text="hay"):
    reference = f"References: <{parent}@x>\r\n" if parent else ""
    return f"From: {ANN}\r\nTo: {BOB}\r\nSubject: Plan\r\nMessage-ID: <{name}@x>\r\n{reference}\r\n{text}\r\n".encode()


def create(client, kind, **values):
    result = client.call(f"{kind}/set", create={"k": values})
    check(result["created"], result)
    return result["created"]["k"]["id"]


def users_add(node, *users):
    node.ctl("settings", "set", "jmap.push", "yes")
    node.ctl("domain", "add", users[0].split("@")[1])
    for user in users:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")


def fill(node):
    """Returns the id of an upload."""
    ann, dav, imap = Jmap(node, ANN), Person(node, ANN), Imap(node, ANN)
    later = create(ann, "Mailbox", name="Later", sortOrder=7)
    imap.do("APPEND INBOX {} {}", message("first", "root"), message("reply", "first", "needle"))
    imap.do("APPEND Archive" + " {}" * INDEX_BATCH, *map(message, range(INDEX_BATCH)))
    imap.select("INBOX")
    imap.do(r"STORE 1 +FLAGS (\Deleted)")  # the reply alone would get another thread id
    imap.do("EXPUNGE")
    imap.do(f"SETACL INBOX {BOB} lrs")
    imap.logout()
    email = create(ann, "Email", mailboxIds={later: True}, to=[{"email": BOB}], **{"from": [{"email": ANN}]})
    check(ann.call("Email/set", update={email: {"snooze": {"until": "2090-01-01T00:00:00Z", "mailboxId": later}}})["updated"], "no snooze")
    create(ann, "EmailSubmission", emailId=email, identityId=create(ann, "Identity", email=ANN, name="Work"))
    create(ann, "PushSubscription", deviceClientId="phone", url="https://push.example/")
    ann.call("Preferences/set", values={"folder": later})
    node.ctl("room", "add", ROOM)
    dav.http("MKCALENDAR", dav.calendars + "work/").ok()
    dav.put(dav.calendars + "work/w.ics", event("w")).ok()
    share(dav, dav.calendars + "work/", BOB, "busy").ok()
    node.ctl("alias", "add", f"team.{ANN}", ANN, BOB)
    share(dav, dav.calendars + "work/", f"team.{ANN}", "read").ok()
    dav.put(dav.contacts + "c.vcf", card("c", "Cat")).ok()
    dav.store(meeting("m", ANN, [BOB, ROOM])).ok()
    return ann.upload(b"attachment")["blobId"]


def seen_by_imap(node, user):
    imap, pop = Imap(node, user), Pop3(node, user)
    yield "UIDL", pop.lines("UIDL")
    pop.quit()
    for line, in imap.do('LIST "" * RETURN (STATUS (MAILBOXID UIDVALIDITY UIDNEXT MESSAGES HIGHESTMODSEQ))'):
        if name := re.match(r"\* STATUS (.*?) \(", line.decode()):
            yield name[1], (line, imap.do(f"EXAMINE {name[1]}"), imap.do("UID SEARCH BODY needle"),
                            imap.do("UID FETCH 1:* (EMAILID THREADID FLAGS INTERNALDATE MODSEQ)"))
    imap.logout()


def seen_by_jmap(node, user):
    client = Jmap(node, user)
    for account in client.session()["accounts"]:
        for kind in TYPES if account == client.account else TYPES[:3]:
            for record in client.call(f"{kind}/get", **({} if account == client.account else {"accountId": account}))["list"]:
                yield (account, kind, record["id"]), {**record, "accounts": None}  # a principal's have the time
    yield "snoozes", {e["id"]: e["snooze"] for e in client.call("Email/get", properties=["snooze"])["list"]}
    yield "preferences", client.call("Preferences/get")["values"]


def seen_by_dav(node, user):
    dav = Person(node, user)
    for home in dav.calendars, dav.addressbooks:
        for collection in dav.propfind(home, "D:getetag", depth=1):
            for href, found in dav.propfind(collection, "D:getetag", "D:sync-token", depth=1).items():
                if not href.endswith("/directory/"):  # its token is refused
                    yield href, ([getattr(value, "text", value) for value in found.values()], href.endswith("/") or dav.get(href))


def seen(node):
    becomes(lambda: node.metric("merlion_scheduling_jobs"), 0, "unfinished jobs")
    return {(user, key): value for look in (seen_by_jmap, seen_by_imap, seen_by_dav)
            for user in (ANN, BOB) for key, value in look(node, user)}


def move(source, target, name):
    before, state = seen(source), Jmap(source, ANN).call("Email/get", ids=[])["state"]
    source.ctl("domain", "move", "example.org", "--to", name, "--yes")
    after = seen(target)
    for key in before | after:
        same(after.get(key), before.get(key), f"{key} in cluster {name}")
    same(Jmap(target, ANN).error("Email/changes", sinceState=state), "cannotCalculateChanges", "a state of the other cluster")


def go_on(node):
    """Old ids work in changes, and new ones agree between the protocols."""
    ann, imap = Jmap(node, ANN), Imap(node, ANN)
    old = ann.call("Mailbox/get")
    imap.do("CREATE New")
    new = re.search(r"MAILBOXID \((\w+)\)", imap.tagged)[1]
    imap.append("New", message("third", "reply"))
    imap.logout()
    archive = next(m["id"] for m in old["list"] if m["role"] == "archive")
    same(ann.call("Mailbox/changes", sinceState=old["state"])["created"], [new], "the new mailbox")
    check(ann.call("Mailbox/set", update={new: {"parentId": archive}})["updated"], "the parent is not found")
    reply, = ann.call("Email/query", filter={"body": "needle"})["ids"]
    ann.call("Email/set", update={reply: {f"mailboxIds/{new}": True}})
    same([len(ann.call("Email/query", filter={"inMailbox": new}, collapseThreads=c)["ids"]) for c in (False, True)], [2, 1], "one thread")
    bob = Person(node, BOB)
    bob.store(answered(bob.copy("m"), BOB, "ACCEPTED")).ok()


def pending_invitations(a, b, sink):
    """Those that the source's rate limit has held back are sent by the target, once."""
    guests = [f"guest{i}@sink.example" for i in range(4)]
    for node in a, b:
        node.ctl("settings", "set", "queue.hosts", f"sink.example 127.0.0.1:{sink.port}")
    a.ctl("settings", "set", "queue.rate", "2")
    bob = Person(a, BOB)
    bob.store(meeting("late", BOB, guests)).ok()
    becomes(lambda: params(bob.copy("late"), guests[-1], "SCHEDULE-STATUS"), ["1.0"], "beyond the rate limit")
    a.ctl("domain", "move", "example.org", "--to", "b", "--yes")
    becomes(lambda: [n.metric("merlion_scheduling_jobs") + n.metric("merlion_scheduling_failures_total") for n in (a, b)], [0, 0], "jobs")
    becomes(lambda: sorted(to for arrival in sink.arrivals for to in arrival.recipients), guests, "the invitations")


def run(t):
    dns, sink = Dns({}), Sink(keep=True)
    t.cleanups += [dns.end, sink.end]
    clusters = pairing.paired_clusters(t, settings=["limits.password_cost=1", f"queue.resolvers={dns.address}"])[:2]
    a, b = (cluster.nodes[0] for cluster in clusters)
    users_add(a, ANN, BOB)
    users_add(b, EVE)
    same(Jmap(b, EVE).account, Jmap(a, ANN).account, "the ids that are meant to collide")
    upload, dav = fill(a), Person(a, ANN)
    token = dav.sync(dav.calendar)[1]

    move(a, b, "b")
    same(Jmap(b, ANN).download(upload), b"attachment", "the upload")
    wait_for(lambda: b.metric("merlion_texts_indexed_total") >= INDEX_BATCH, 120, "the moved mail gets no full-text index")
    go_on(b)
    b.ctl("settings", "set", "sharing.links", "yes")
    check("UID:m" in Dav(a).get(ask(b, "calendar", "link", "add", ANN)["path"]), "a calendar's link through the other cluster")

    move(b, a, "a")
    same(list(dav.sync(dav.calendar, token)[0]), [dav.path_of("m")], "the changes since before both moves")
    same(params(dav.copy("m"), f"(?:{BOB}|{ROOM})"), ["ACCEPTED"] * 2, "the answers")
    pending_invitations(a, b, sink)
    for cluster in clusters:
        cluster.verify()
