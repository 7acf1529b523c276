"""Snoozed mail returns to the top of the inbox once, with no client connected, after a restore of its user and the leader's death."""
import contextlib
import os
import time

from support.checks import same
from support.cluster import wait_for
from support.jmap import CORE, MAIL, Jmap, ref
from support.mail import Imap, until

LATEST = {"property": "snoozedUntil", "isAscending": False}


def utc(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


def boxes(ann):
    return {m["name"]: m["id"] for m in ann.call("Mailbox/get")["list"]}


def listed(ann, name, sort=(LATEST,), **window):
    query = {"filter": {"inMailbox": boxes(ann)[name]}, "sort": sort, **window}
    get = {"#ids": ref(0, "Email/query", "/ids"), "properties": ["subject", "snooze"]}
    return {e["subject"]: e for e in ann.calls(("Email/query", query), ("Email/get", get))[1]["list"]}


def snooze(ann, email, when):
    box = boxes(ann)["Snoozed"]
    patch = {"mailboxIds": {box: True}, "snooze": when and {"until": when, "mailboxId": box}}
    same(ann.call("Email/set", update={email["id"]: patch}).get("notUpdated"), None, "refused")


def refusals(ann, email):
    inbox, box = boxes(ann)["INBOX"], boxes(ann)["Snoozed"]
    good = {"until": utc(60), "mailboxId": box}
    for value in ({}, 5, {**good, "until": "soon"}, {**good, "until": "1960-01-01T00:00:00Z"}, {**good, "mailboxId": inbox},
                  {**good, "mailboxId": boxes(ann)["Sent"]}, {**good, "more": 1}):
        result = ann.call("Email/set", update={email: {f"mailboxIds/{box}": True, "snooze": value}})
        same(result["notUpdated"][email]["properties"], ["snooze"], value)
    ann.request(("Email/set", {"update": {email: {f"mailboxIds/{box}": True, "snooze": good}}}), using=[CORE, MAIL])
    same(listed(ann, "Snoozed"), {}, "after the refusals")


def inbox_status(node, user):
    with contextlib.closing(Imap(node, user)) as imap:
        return imap.status("INBOX", "MESSAGES UNSEEN UIDNEXT")


def failover(cluster, ann, user, emails):
    leader, before = cluster.leader(), inbox_status(ann.node, user)
    snooze(ann, emails["1"], utc(2))
    leader.kill()
    ann = ann.on(next(node for node in cluster.nodes if node is not leader))
    wait_for(lambda: until(lambda: inbox_status(ann.node, user), 60)["UNSEEN"], 60, "the mail does not return", every=0.3)
    leader.start()
    cluster.wait_well()
    same(inbox_status(leader, user), {"MESSAGES": 3, "UNSEEN": 1, "UIDNEXT": before["UIDNEXT"] + 1}, "the inbox")
    same([*listed(ann, "INBOX")], ["1", "5", "4"], "the streamed order")
    same([*listed(ann, "INBOX", position=1, limit=1)], ["5"], "a page")
    same([*listed(ann, "INBOX", [LATEST, {"property": "size"}])], ["1", "5", "4"], "the sorted order")
    same([*listed(ann, "Snoozed")], ["2", "3"], "not due, and canceled")


def run(t):
    cluster = t.cluster(nodes=3, settings=["limits.password_cost=1"])
    node, (user,), backup, later = cluster.nodes[0], cluster.add_users(1), os.path.join(t.dir, "backup"), utc(86400)
    with contextlib.closing(Imap(node, user)) as imap:
        imap.do("CREATE Snoozed")
        for n in range(1, 6):
            imap.do(f'APPEND INBOX (\\Seen) "0{n}-Jun-2024 12:00:00 +0000" {{}}', f"Subject: {n}\r\n\r\n".encode())
    ann = Jmap(node, user)
    emails = listed(ann, "INBOX")
    refusals(ann, emails["1"]["id"])
    for subject, when in (("1", later), ("2", later), ("3", later), ("3", None)):
        snooze(ann, emails[subject], when)
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("user", "remove", user, "--yes")
    node.ctl("backup", "restore", backup, "--user", user, "--into-new-account")
    ann = Jmap(node, user)
    emails, kept = listed(ann, "Snoozed"), {"until": later, "mailboxId": boxes(ann)["Snoozed"]}
    same({subject: e["snooze"] for subject, e in emails.items()}, {"1": kept, "2": kept, "3": None}, "after the restore")
    failover(cluster, ann, user, emails)
    cluster.verify()
