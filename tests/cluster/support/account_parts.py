"""A user who has every part of an account (store/account_parts.def), and how to fill, show and compare each part."""
import collections
import contextlib
import json
import os
import re

from support.cluster import TOP, check
from support.jmap import Jmap
from support.mail import Imap
from support.mailboxes import expunge, message
from support.mailctl import ask, fails

DOMAIN = "firm.example"
BOB, BOSS = f"bob@{DOMAIN}", f"boss@{DOMAIN}"
# `secured`: does `user secure` change what `show` returns? `restored`: does a restore bring it back?
Part = collections.namedtuple("Part", "fill show secured restored", defaults=(False, True))


class User:
    def __init__(self, node, number, events):
        self.node, self.name, self.events, self.has_left = node, f"u{number:02}x", events, False
        self.address, self.alias = f"{self.name}@{DOMAIN}", f"alias.{self.name}@{DOMAIN}"

    def ctl(self, command, *words, **more):
        return json.loads(self.node.ctl(*command.split(), self.address, *words, "--json", **more).stdout)

    @contextlib.contextmanager
    def logged_in(self):
        self.jmap = Jmap(self.node, self.address)
        with contextlib.closing(Imap(self.node, self.address)) as self.imap:
            yield


def pick(rows, *keys):
    return [[row.get(key) for key in keys] for row in rows]


def mail_fill(u):
    u.imap.do("CREATE Work")
    u.imap.do(r'APPEND Work (\Flagged todo) "01-Feb-2020 10:00:00 +0000" {}', message("kept"))


def mail_show(u):
    keys = "subject", "keywords", "receivedAt", "size"
    emails = u.jmap.call("Email/get", ids=u.jmap.call("Email/query")["ids"], properties=keys)["list"]
    return [row for row in pick(emails, *keys) if row[0] == "kept"], u.imap.do('LIST "" *')


def retained_fill(u):
    u.imap.append("Trash", message("deleted"))
    expunge(u.imap, "Trash")


def scheduled_fill(u):
    u.imap.append("Drafts", f"From: {u.address}\r\nTo: {BOB}\r\n".encode() + message("later"))
    envelope = {"mailFrom": {"email": u.address, "parameters": {"HOLDFOR": "86400"}}, "rcptTo": [{"email": BOB}]}
    email, = u.jmap.call("Email/query", filter={"subject": "later"})["ids"]
    identity = u.jmap.call("Identity/get")["list"][0]["id"]
    made = u.jmap.call("EmailSubmission/set", create={"k": {"emailId": email, "identityId": identity, "envelope": envelope}})
    check(made.get("created"), made)


def scripts_fill(u):
    u.ctl("sieve put", "rules", "-", "--activate", text="keep;")
    u.ctl("user forward", BOB, "--keep")
    u.ctl("user vacation", "--text", "Away")


def exported(u, *kinds):
    return [line for line in u.exported if any(line.get(kind) == u.address for kind in kinds)]


PARTS = {
    "profile": Part(lambda u: (u.ctl("user name", "Ann Tan"), u.ctl("user protocols", "--pop3", "off"),
                               u.ctl("user networks", "--pop3", "192.0.2.0/24"), u.ctl("user limit", "--hourly", "3000")),
                    lambda u: pick(exported(u, "user"), "name", "protocols", "networks", "quota", "sending_limit")),
    "credentials": Part(lambda u: u.ctl("user app-password add", "Phone"),
                        lambda u: pick(u.ctl("user app-password list")["app_passwords"], "name"), secured=True),
    "roles": Part(lambda u: u.ctl("role grant", "helpdesk", "--domain", DOMAIN),
                  lambda u: [r["role"] for r in ask(u.node, "role", "list")["roles"] if r["address"] == u.address], restored=False),
    "directory": "only a directory sync fills it; the scenario leavers has one",
    "mail": Part(mail_fill, mail_show),
    "retained": Part(retained_fill, lambda u: pick(u.ctl("undelete list")["mail"], "mailbox"), restored=False),
    "annotations": Part(lambda u: u.imap.do('SETMETADATA INBOX (/private/comment "note")'),
                        lambda u: u.imap.do("GETMETADATA INBOX /private/comment")),
    "shares": Part(lambda u: u.imap.do(f"SETACL Archive {BOB} lr"), lambda u: u.imap.do("GETACL Archive"), secured=True),
    "scheduled": Part(scheduled_fill, lambda u: len(u.jmap.call("EmailSubmission/query")["ids"]), restored=False),
    "jmap": Part(lambda u: u.jmap.call("Identity/set", create={"k": {"email": u.address, "bcc": [{"email": BOB}]}}),
                 lambda u: [i["bcc"] for i in u.jmap.call("Identity/get")["list"] if i["bcc"]], secured=True),
    "scripts": Part(scripts_fill, lambda u: exported(u, "owner", "forward", "vacation"), secured=True),
    "dav": Part(lambda u: u.ctl("calendar share", BOB), lambda u: pick(u.ctl("calendar list")["collections"], "read"), secured=True),
    "sender_rules": Part(lambda u: u.ctl("sender block spam.example --for"),
                         lambda u: "spam.example" in str(u.ctl("sender list --for")), secured=True),
    "addresses": Part(lambda u: u.ctl(f"alias add {u.alias}"),
                      lambda u: [line["targets"] for line in u.exported if line.get("alias") == u.alias]),
    "leaver": "the event leave fills it",
}
FILLED = {name: part for name, part in PARTS.items() if isinstance(part, Part)}


def table_check():
    with open(os.path.join(TOP, "store", "account_parts.def")) as f:
        secure = dict(re.findall(r"^PART\((\w+), \w+, \w+, (\w+),", f.read(), re.M))
    check(set(secure) == set(PARTS), f"PARTS and the table of parts differ in {set(secure) ^ set(PARTS)}")
    for name, part in FILLED.items():
        check(secure[name] != ("KEEP" if part.secured else "CLEAR"), f"the table says {secure[name]} for {name}")


def parts_of(node, users):
    """For each user, the parts as texts without the user's name."""
    lines, result = [json.loads(line) for line in node.ctl("export").stdout.splitlines()], []
    for u in users:
        u.exported = lines
        with u.logged_in():
            result.append({name: str(part.show(u)).replace(u.address, "USER") for name, part in FILLED.items()})
    return result


def same_parts(u, when, got, expected):
    wrong = {name: (got[name], expected[name]) for name in expected if got[name] != expected[name]}
    check(not wrong, f"{u.events}, {when} (found, expected): {wrong}")


def interrupt(node, folder, address):
    """A mailbox name that is too long stops the restore after it has created the account."""
    fails(node, "invalid mailbox name", "backup", "restore", folder, "--user", address, "--to", "x" * 999)
