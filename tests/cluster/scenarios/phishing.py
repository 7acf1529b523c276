"""Users report phishing to their administrators, and a report or a purge takes an invitation's event with it, but no other."""
import concurrent.futures
import email
import email.policy
import glob
import json
import os
import re
import shlex

from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.mailctl import ask, fails
from support.meetings import ANN, BOB, CAT, EVE, FAR, TEAM, Office, becomes, meeting, params, send_imip
from support.upgrading import unpacked

OTHER, SHARED = "other@sink.example", "accounts@example.org"
SPF = {"sink.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]}


def invite(o, uid, to=(TEAM,), author=FAR, organizer=FAR, subject=None, summary="Meeting", **more):
    send_imip(o, author, list(to), "REQUEST", meeting(uid, organizer, to, summary=summary), subject or uid, **more)
    o.settle()


def holders(o, uid):
    return [bool(person.copy(uid)) for person in (o.ann, o.bob, o.cat)]


def purge(o, subject, *options):
    return ask(o.node, "mail", "purge", "--subject", subject, "--yes", *options)


def undo(o, result):
    return ask(o.node, *shlex.split(result["undo"])[1:])


def purges(o):
    invite(o, "payroll")
    by_age = ask(o.node, "mail", "purge", "--since", "1d", "--yes")
    check(by_age["purged"] == 3 and holders(o, "payroll") == [True] * 3, f"a purge by age: {by_age}")
    undo(o, by_age)
    same((purge(o, "payroll", "--dry-run")["events"], holders(o, "payroll")), (0, [True] * 3), "a dry run")
    o.cat.delete(o.cat.path_of("payroll"), {"Schedule-Reply": "F"}).ok()
    o.ctl("user", "retention", BOB, "0", "--yes")
    o.ctl("user", "hold", BOB)
    before = o.bob.copy("payroll")
    done = purge(o, "payroll")
    same((done["events"], holders(o, "payroll"), o.bob.inbox("payroll")), (2, [False] * 3, []), "after the purge")
    same((undo(o, done)["events"], holders(o, "payroll")), (2, [True, True, False]), "the undo, but not of the user's own deletion")
    same(o.bob.copy("payroll"), before, "the event of a user on legal hold")
    o.drain()
    same(o.sent(), [], "answers to the sender")


def expunge(o, user, subject):
    imap = Imap(o.node, user)
    imap.select("INBOX")
    uid, = found(o, subject, "--user", user)
    imap.do(rf"UID STORE {uid['uid']} +FLAGS (\Deleted)")
    imap.do("EXPUNGE")
    imap.logout()


def found(o, subject, *options):
    return ask(o.node, "mail", "search", "--subject", subject, *options)["mail"]


def listed(api):
    return [(row["purge"], row["criteria"], row["messages"], row["events"]) for row in api.call("mail purge list")["purges"]]


def only_the_undo_restores(o):
    """Ann has deleted the invitation before the purge. Bob is on legal hold."""
    def state():
        return [(row["user"], "held" in row) for row in found(o, "bonus")], holders(o, "bonus")
    own, other = (Api.with_token(o.node, "--domain", domain, name=domain) for domain in ("example.org", "example.net"))
    invite(o, "bonus")
    backup = o.cluster.dir + "/backup"
    o.ctl("backup", "run", backup, "--plain")
    expunge(o, ANN, "bonus")
    same(state(), ([(BOB, False), (CAT, False)], [True] * 3), "before the purge")
    done = own.call("mail purge", subject="bonus")
    same((done["purged"], done["already_deleted"], done["events"]), (2, 1, 3), "the purge")
    same((listed(own), listed(other)), ([(done["purge"], "--subject 'bonus'", 2, 3)], []), "the lists of purges")
    for user in ANN, BOB, CAT:
        o.ctl("undelete", user, "--since", "1h")
        fails(o, "its purge is undone", "undelete", user, "--uid", "bonus")
    o.ctl("undelete", "matching", "--deleted-since", "1h", "--subject", "bonus")
    o.ctl("backup", "restore", backup, "--user", BOB)
    same(other.call("undelete matching", purge=done["purge"])["restored"], 0, "an undo by another customer")
    same(state(), ([(BOB, True)], [False] * 3), "after restoring deleted mail and events")
    same((found(o, "bonus")[0]["purge"], purge(o, "bonus")["undo"]), (done["purge"], None), "the held copy, and a second purge")
    o.ctl("undelete", "matching", "--purge", done["purge"], "--user", CAT)
    same((state(), len(listed(own))), (([(BOB, True), (CAT, False)], [False, False, True]), 1), "after an undo for one user")
    undo(o, done)
    same((state(), listed(own)), (([(BOB, False), (CAT, False)], [True] * 3), []), "after the undo")
    done = purge(o, "bonus", "--user", ANN)
    same((done["purged"], holders(o, "bonus")), (0, [False, True, True]), "a purge that finds only deleted mail")
    undo(o, done)
    o.ctl("undelete", ANN, "--only", "mail")
    same(state(), ([(user, False) for user in (ANN, BOB, CAT)], [True] * 3), "Ann restores her own deletion")
    imap = Imap(o.node, BOB)
    imap.do("CREATE Gone")
    imap.append("Gone", b"Subject: in a folder\r\n\r\n")
    imap.do("DELETE Gone")
    imap.logout()
    same([row["mailbox"] for row in found(o, "in a folder")], ["Gone"], "held mail of a folder that was just deleted")
    o.ctl("user", "retention", BOB, "default", "--yes")
    o.ctl("user", "release", BOB, "--yes")


def forgeries(o):
    invite(o, "genuine")
    o.ann.store(meeting("inside", ANN, [BOB], summary="Stolen account")).ok()
    invite(o, "genuine", author=OTHER, subject="forged copy")
    invite(o, "genuine", author=OTHER, organizer=OTHER, subject="forged organizer")
    invite(o, "genuine", envelope="forger@unverified.example", summary="Pay now", subject="forged From")
    invite(o, "inside", author=OTHER, organizer=ANN, subject="forged colleague")
    invite(o, "inside", [BOB], author=CAT, organizer=ANN, subject="forged by a colleague")
    done = purge(o, "forged")
    same((done["purged"], done["events"]), (13, 0), "the purge of forgeries")
    same((holders(o, "genuine"), holders(o, "inside")), ([True] * 3, [True, True, False]), "the genuine meetings")
    done = purge(o, "Stolen account")
    same((holders(o, "inside"), params(o.ann.copy("inside"), BOB)), ([True, False, False], ["NEEDS-ACTION"]), "a colleague's invitation")
    o.ann.delete(o.ann.path_of("inside")).ok()
    undo(o, done)
    becomes(lambda: "STATUS:CANCELLED" in o.bob.copy("inside"), True, "a meeting that was canceled before the undo")


def told(o, user):
    imap = Imap(o.node, user)
    found = [email.message_from_bytes(row[-1], policy=email.policy.default) for row in imap.fetch_all("INBOX")[1]]
    imap.logout()
    return [mail.get_content() for mail in found if mail["Subject"] == "A user has reported phishing"]


def id_of(o, user, subject, owner=None):
    jmap = Jmap(o.node, user)
    account, = (key for key, value in jmap.session()["accounts"].items() if value["name"] == (owner or user))
    return wait_for(lambda: jmap.call("Email/query", accountId=account, filter={"subject": subject})["ids"], 60, f"no mail {subject}")[0]


def login(o, user, listener="web"):
    api = Api(o.node, listener=listener)
    api.login(user, PASSWORD)
    return api


def reports(o):
    def report(user, subject, **more):
        return login(o, user).call("phishing report", user=user, id=id_of(o, user, subject, more.get("shared")), **more)

    def send(subject, to):
        client = Smtp(o.node)
        client.send(FAR, [to], f"From: {FAR}\r\nSubject: {subject}\r\n\r\nPay\r\n".encode())
        client.close()
    o.ctl("domain", "postmaster", "example.org", OTHER)
    invite(o, "first")
    same((report(BOB, "first"), holders(o, "first")), ({"listed": True, "events": 1}, [True, False, True]), "a report")
    same((report(BOB, "first", undo=True)["events"], holders(o, "first")), (1, [True] * 3), "its undo")
    becomes(lambda: len(o.sent(OTHER)), 1, "mail to the postmaster, as there is no administrator")
    o.ctl("role", "grant", ANN, "administrator")
    o.ctl("role", "grant", EVE, "domain-administrator", "--domain", "example.net")
    invite(o, "second")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda user: report(user, "second"), [BOB, CAT, CAT]))
    text, = told(o, ANN)
    reported = ask(o.node, "phishing", "list")["reports"]
    same([(row["from"], row["subject"]) for row in reported], [(FAR, "first"), (FAR, "second")], "the list")
    check(re.search(rf"/admin/#/search/{reported[1]['reported_ms']}\s", text), text)
    send("hosted", EVE)
    report(EVE, "hosted")
    same((len(told(o, ANN)), len(told(o, EVE))), (1, 1), "a domain with its own administrator")
    hosted = Api.with_token(o.node, "--domain", "example.net")
    same([row["subject"] for row in hosted.call("phishing list")["reports"]], ["hosted"], "a domain administrator's list")

    o.ctl("user", "add", SHARED, "--password-stdin", text=PASSWORD + "\n")
    o.ctl("share", "add", SHARED, CAT)
    send("invoice", SHARED)
    check(report(CAT, "invoice", shared=SHARED)["listed"], "a report from a shared mailbox")
    refusal = login(o, BOB).refused("phishing report", user=BOB, shared=SHARED, id=id_of(o, CAT, "invoice", SHARED))
    same(refusal.status, 404, "a report without a share")
    for i in range(5):
        send(f"flood{i}", EVE)
    same([report(EVE, f"flood{i}")["listed"] for i in range(5)], [True] * 4 + [False], "many reports")
    same(len(told(o, EVE)), 5, "the mail for them")
    check(ask(o.node, "status")["problems"] == [], "a report is a problem of the cluster")


def interrupted(o):
    """The node dies when it has begun. Whatever it has done by then, a second purge and an undo complete it."""
    def left():
        return sum("UID:many" in text for person in (o.ann, o.bob, o.cat) for text in person.items(person.calendar).values())
    for i in range(30):
        send_imip(o, FAR, [TEAM], "REQUEST", meeting(f"many{i}", FAR, [TEAM]), "campaign")
    becomes(left, 90, "the events")
    victim = next(node for node in o.cluster.nodes if node is not o.node and node is not o.cluster.leader())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(victim.ctl, "mail", "purge", "--subject", "campaign", "--yes")
        wait_for(lambda: not o.ann.copy("many0"), 60, "the purge does not begin", every=0.001)
        victim.kill()
    purge(o, "campaign")
    same(left(), 0, "events after the second purge")
    for row in ask(o.node, "mail", "purge", "list")["purges"]:
        if "campaign" in row["criteria"]:
            o.ctl("undelete", "matching", "--purge", row["purge"])
    same(left(), 90, "events after the undo")
    fails(o.node, "the ID is wrong", "undelete", "matching", "--purge", "12345")
    victim.start()


def unreadable(t):
    o = Office(t, 1, SPF)
    o.ctl("settings", "set", "check.trusted", "none")
    invite(o, "lost", summary=os.urandom(50_000).hex())  # too large for the Raft log, which would have a copy
    same(holders(o, "lost"), [True] * 3, "the events")
    o.node.stop()
    for path in glob.glob(os.path.join(o.node.data, "bodies", "*.seg")):
        os.unlink(path)
    o.node.start()
    wait_for(o.node.ready, 60, "the node does not serve without its bodies")
    words = "mail", "purge", "--subject", "lost", "--yes"
    for outcome in "purged", "restored":
        r = o.ctl("--json", *words, ok=False)
        check(r.returncode == 1 and f"{outcome} WITHOUT THEIR EVENTS" in r.stdout and "are removed" not in r.stdout, r)
        done = json.loads(r.stdout)
        same((done[outcome], done["events"], done["unreadable_invitations"]), (3, 0, 3), f"invitations {outcome} without a body")
        words = "undelete", "matching", "--purge", done.get("purge")
    fails(o.node, "its event is unchanged", "phishing", "report", ANN, id_of(o, ANN, "lost"))
    same(holders(o, "lost"), [True] * 3, "their events")


def before_finalize(t):
    cluster = t.woken(unpacked(t, "0.8.0"))
    cluster.wait_well()
    node, user = cluster.nodes[0], "ann@early.example"
    node.ctl("domain", "add", "early.example")
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    imap = Imap(node, user)
    imap.append("INBOX", f"Subject: early\r\nContent-Type: text/calendar; method=REQUEST\r\n\r\n{meeting('early', FAR, [user])}".encode())
    imap.logout()
    done = ask(node, "mail", "purge", "--subject", "early", "--yes")
    same(done["purged"], 1, "a purge in format 7")
    node.ctl("upgrade", "finalize", "--yes")
    same(ask(node, *shlex.split(done["undo"])[1:])["restored"], 1, "the undo of a purge that has left no marks")


def run(t):
    office = Office(t, 3, SPF)
    office.ctl("settings", "set", "check.trusted", "none")
    for part in purges, only_the_undo_restores, forgeries, reports, interrupted:
        part(office)
        t.say(part.__name__)
    office.cluster.verify()
    unreadable(t)
    before_finalize(t)
