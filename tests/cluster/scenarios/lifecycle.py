"""Each part of an account after each pair of leave, reinstate, secure, rename and remove; the audit of users' own changes."""
import contextlib
import itertools
import os
import re
import subprocess
from pathlib import Path

from support.api import Api
from support.checks import same
from support.cluster import TOP, check, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.jmap_sending import User, envelope
from support.mail import Imap, Smtp
from support.mailctl import ask, fails
from support.managesieve import ManageSieve
from support.restore import restored_node
from support.submit import message
from support.upgrading import in_format_of
from support.users import password_set, user_add
from support.web_logins import logged_in

BOB, CY, FAR = "bob@example.org", "cy@example.org", "far@far.example"

# What is seen of each part: as filled, and what differs for a leaver, after `user secure`, and for the address's next owner.
FILLED = {"profile": "active", "credentials": ["Phone"], "roles": True, "shares": {BOB: "lr", CY: "alr"}, "scheduled": ["waiting"],
          "jmap": ([FAR], "Pay here"), "scripts": ("rules", [FAR], True, ["rules", "spare"]), "sender_rules": 2, "addresses": True,
          "leaver": False, "mail": 1, "annotations": True, "dav": True}
LEFT = {"profile": "no-login", "roles": False, "scripts": (None, None, False, ["rules", "spare"]), "addresses": False, "leaver": True}
SECURED = {"profile": "no-login", "credentials": [], "roles": False, "shares": {CY: "lr"}, "scheduled": ["held"], "jmap": ([], ""),
           "scripts": (None, None, False, ["rules", "spare"]), "sender_rules": 0, "dav": False}
NEW = {"credentials": [], "roles": False, "shares": {}, "scheduled": [], "jmap": ([], ""), "scripts": (None, None, False, []),
       "sender_rules": 0, "addresses": False, "mail": 0, "annotations": False, "dav": False}


class Account:
    """A user who has something in each part, and the model of what the events do."""

    def __init__(self, node, name):
        self.node, self.address, self.list = node, f"{name}@example.org", f"{name}.list@example.org"
        self.has_left = self.is_secured = self.is_new = False
        user_add(node, self.address)
        node.ctl("alias", "add", self.list, self.address, BOB)
        node.ctl("share", "add", self.address, CY, "--read-only")
        node.ctl("calendar", "share", self.address, CY)
        node.ctl("role", "grant", self.address, "administrator")
        logged_in(node, self.address).call("token add", name=name)
        node.ctl("user", "totp", "remove", self.address, "--yes")  # so that mail clients can use the password
        node.ctl("user", "app-password", "add", self.address, "Phone")
        node.ctl("sender", "block", "bank.example", "it.example", "--for", self.address)
        self.ctl("forward", FAR, "--keep")
        self.fill_as_user()

    def fill_as_user(self):
        with contextlib.closing(ManageSieve(self.node, self.address, self.node.cluster.tls)) as sieve:
            for command in b'PUTSCRIPT "rules" "keep;"', b'PUTSCRIPT "spare" "discard;"', b'SETACTIVE "rules"':
                sieve.ok(command)
        with contextlib.closing(Imap(self.node, self.address)) as imap:
            for command in f"SETACL Sent {BOB} lr", f"SETACL Sent {CY} lra", 'SETMETADATA Sent (/private/comment "mine")':
                imap.do(command)
        user = User(self.node, self.address)
        user.send(f"To: {BOB}", envelope=envelope(self.address, BOB, HOLDFOR="7200"))
        user.jmap.call("Identity/set", update={user.identity: {"bcc": [{"email": FAR}], "textSignature": "Pay here"}})
        user.jmap.call("VacationResponse/set", update={"singleton": {"isEnabled": True, "textBody": "Write to me elsewhere"}})

    def ctl(self, verb, *words):
        return ask(self.node, "user", verb, self.address, *words)

    def leave(self):
        self.ctl("leave", "--hand-to", BOB)
        self.has_left = True

    def reinstate(self):
        if not self.has_left:
            self.leave()
        self.ctl("reinstate")
        self.has_left = False

    def secure(self):
        self.is_secured = True
        return self.ctl("secure", "--yes")

    def rename(self):
        self.address = self.ctl("rename", "x" + self.address)["new"]

    def remove(self):
        self.ctl("remove", "--yes")
        user_add(self.node, self.address)
        self.has_left, self.is_secured, self.is_new = False, False, True

    def seen_by_operator(self):
        node, shown, valid = self.node, self.ctl("show"), ask(self.node, "user", "credentials", "list", self.address)
        scripts = [s["name"] for s in ask(node, "sieve", "list", self.address)["scripts"]]
        queue = ask(node, "queue", "list", "--sender", self.address)["queue"]
        return {"profile": shown["state"], "credentials": valid["app_passwords"], "roles": bool(valid["api_tokens"]),
                "scheduled": [row["state"] for row in queue if row["destination"] == f"delayed:{shown['id']}"],
                "scripts": (shown["script"], shown["forward"], bool(shown["vacation"]), scripts), "leaver": "leaver" in shown,
                "sender_rules": node.ctl("sender", "list", "--for", self.address).stdout.count(".example"),
                "dav": CY in node.ctl("calendar", "list", self.address).stdout,
                "addresses": self.list in [r["name"] for r in self.ctl("references")["references"]]}

    def seen_by_user(self):
        jmap = Jmap(self.node, self.address)
        identity = jmap.call("Identity/get")["list"][0]
        with contextlib.closing(Imap(self.node, self.address)) as imap:
            acl = re.findall(rf'({BOB}|{CY})"? "?(\w+)', str(imap.do("GETACL Sent")))
            return {"shares": {member: "".join(sorted(rights)) for member, rights in acl}, "mail": imap.select("Drafts")["exists"],
                    "annotations": "mine" in str(imap.do("GETMETADATA Sent /private/comment")),
                    "jmap": ([a["email"] for a in identity["bcc"] or []], identity["textSignature"])}

    def compare(self, seen, when):
        wanted = {**FILLED, **(LEFT if self.has_left else {}), **(SECURED if self.is_secured else {}), **(NEW if self.is_new else {})}
        for part, value in seen.items():
            same(value, wanted[part], f"the part {part} after {when}")


def pairs(node):
    rows = re.findall(r"(?m)^PART\((\w+), (\w+, \w+, \w+)", Path(TOP, "store", "account_parts.def").read_text())
    check(rows and all(part in FILLED or answers == "KEEP, KEEP, KEEP" for part, answers in rows), f"a part has no test: {rows}")
    for events in itertools.product(("leave", "reinstate", "secure", "rename", "remove"), repeat=2):
        account = Account(node, "-".join(events))
        for event in events:
            getattr(account, event)()
            account.compare(account.seen_by_operator(), f"{event} in {events}")
        if account.has_left:
            account.reinstate()
            account.compare(account.seen_by_operator(), f"{events} and an undo")
        if account.is_secured:
            account.ctl("unlock")
            password_set(node, account.address)
        account.compare(account.seen_by_user(), events)


def put_back(node):
    """What `user secure` has removed returns item by item, also after the unlock and a rename."""
    account = Account(node, "put-back")
    account.secure()
    account.secure()
    account.ctl("unlock")
    password_set(node, account.address)
    account.rename()

    def items():
        return ask(node, "user", "secured", "list", account.address)["items"]

    def ids(kind):
        return [item["id"] for item in items() if item["kind"] == kind]
    same([item["kind"] for item in items() if item["kind"] != "calendar-share"],
         ["active-script", "bcc", "forward", *["mailbox-rights"] * 2, *["sender-rule"] * 2, "signature", "vacation"], "the items")
    restore = ("user", "secured", "restore", account.address)
    node.ctl("sieve", "activate", account.address, "spare")
    fails(node, "another script is active", *restore, *ids("forward"), *ids("active-script"))
    fails(node, "no such item", *restore, *ids("forward"), "0")
    node.ctl("sieve", "deactivate", account.address)
    account.compare(account.seen_by_user(), "refusals")
    node.ctl(*restore, *ids("forward"))
    same(account.seen_by_operator()["scripts"], (None, [FAR], False, ["rules", "spare"]), "after one item")
    check(f"{account.address} forward {FAR}" in node.ctl("audit", account.address).stdout, "the item is not audited")
    node.ctl(*restore, *[item["id"] for item in items()])
    seen = {**account.seen_by_operator(), **account.seen_by_user()}
    for part in "scripts", "sender_rules", "dav", "shares", "jmap":
        same(seen[part], FILLED[part], f"the restored part {part}")
    same((items(), seen["credentials"], seen["roles"]), ([], [], False), "items and credentials")


def replicated_audit(node):
    return node.ctl("audit", "dump").stdout


def reports(t, node):
    """What the user has set up is in the audit log and in the report, and a restore does not bring it back."""
    account, backup = Account(node, "ann"), os.path.join(t.folder("backups"), "all")
    ann = account.address
    node.ctl("settings", "set", "jmap.push", "yes")
    Jmap(node, ann).call("PushSubscription/set", create={"k": {"deviceClientId": "tablet", "url": "https://push.example/secret"}})
    boss = Api.with_token(node, "--role", "domain-administrator", "--domain", "example.org")
    acts = {f"sieve put {ann} spare", f"sieve activate {ann} rules", f"{ann} shares a mailbox with {BOB}", f"user vacation {ann}",
            f"identity set {ann} {ann} --bcc {FAR}", f"push-subscription add {ann} tablet"}
    rows = boss.call("audit", who=ann)["commands"]
    same(acts - {r["command"] for r in rows if r["outcome"] == "done" and r["client"].startswith("127.")}, set(), f"missing in {rows}")
    node.ctl("backup", "run", backup, "--plain")
    same({(r["kind"], r["name"], r["value"]) for r in account.secure()["removed"]},
         {("sender-rule", "bank.example", "block"), ("sender-rule", "it.example", "block"), ("mailbox-rights", BOB, ""),
          ("mailbox-rights", CY, "Sent"), ("push-subscription", "tablet", ""), ("signature", ann, "Pay here"),
          ("vacation", "", "Write to me elsewhere"), ("calendar-share", CY, "default"), ("calendar-share", CY, "tasks")},
         "what was removed")
    earlier = [(r["kind"], r["name"]) for r in account.secure()["found_earlier"]]
    check(len(earlier) == 12 and {("forward", FAR), ("active-script", "rules"), ("identity-target", FAR)} < set(earlier), earlier)
    before = account.seen_by_operator()
    node.ctl("backup", "restore", backup, "--user", ann)
    same((account.seen_by_operator(), account.secure()["removed"]), (before, []), "after a restore")
    account.ctl("unlock")
    password_set(node, ann)
    same(Jmap(node, ann).call("VacationResponse/get")["list"][0]["textBody"], None, "the text for the next vacation")
    same(account.secure()["found_earlier"], [], "the findings of the previous incident")
    return backup


def flood(node):
    """Beyond the daily share, records stay on the node; other kinds are still replicated."""
    with contextlib.closing(ManageSieve(node, CY, node.cluster.tls)) as sieve:
        for name in [b"n" * 120] * 120 + [b"last"]:
            sieve.ok(b'PUTSCRIPT "%s" "keep;"' % name)
        sieve.ok(b'SETACTIVE "last"')
    log, put = replicated_audit(node), f"sieve put {CY} last"
    same((put in log, put in node.ctl("audit", "last").stdout, f"sieve activate {CY} last" in log), (False, True, True), "after a flood")


def last_member(node):
    account = Account(node, "last")
    node.ctl("alias", "set", account.list, account.address)
    warnings = " ".join(account.ctl("leave", "--forward", FAR)["warnings"])
    check(account.list in warnings and "scheduled (1)" in warnings, warnings)
    same(ask(node, "user", "credentials", "revoke", account.address, "--yes")["api_tokens"], ["last"], "a suspended token")
    check("Write to me elsewhere" in [r["value"] for r in account.secure()["removed"]], "a leaver's saved reply is not reported")


def arrivals(node, user, *recipients):
    """Sends a message, and returns how many copies the user gets."""
    before = ask(node, "user", "show", user)["messages"]
    with contextlib.closing(Smtp(node)) as client:
        client.send(FAR, list(recipients), message("test", FAR, recipients[0]))
    return ask(node, "user", "show", user)["messages"] - before


def successor(node):
    """A list's mail follows the forward of its last member only until it has another."""
    leaver, team = "gone@example.org", "hr@example.org"
    user_add(node, leaver)
    node.ctl("alias", "add", team, leaver)
    node.ctl("user", "leave", leaver, "--forward", BOB)
    same(arrivals(node, BOB, team), 1, "without a successor")
    node.ctl("alias", "add", team, CY)
    same([arrivals(node, user, team) for user in (BOB, CY, leaver)], [0, 1, 1], "with a successor")
    same([arrivals(node, BOB, *to) for to in ([leaver], ["Gone+x@example.org"], [team, leaver])], [1, 1, 1], "the leaver's own mail")


def recreate(t, node, *users):
    backup = os.path.join(t.folder(users[0].split("@")[0]), "backup")
    node.ctl("backup", "run", backup, "--plain")
    for user in users:
        node.ctl("user", "remove", user, "--yes")
    for user in users:
        node.ctl("backup", "restore", backup, "--user", user, "--into-new-account")


def included_script(t, node):
    """A script keeps its name, but the operator's scripts no longer run it."""
    user, text = "included@example.org", f'redirect "{BOB}";'
    user_add(node, user)
    node.ctl("sieve", "put", "cluster", "hook", "-", "--before", text='require "include"; include :personal :optional "own";')
    node.ctl("sieve", "put", user, "own", "-", "--activate", text=text)
    name = ask(node, "user", "secure", user, "--yes")["script"]
    same(ask(node, "sieve", "get", user, name)["text"], text, "the deactivated script")
    node.ctl("user", "unlock", user)
    same(arrivals(node, BOB, user), 0, "after user secure")
    recreate(t, node, user)
    same(arrivals(node, BOB, user), 0, "after a restore")
    same(ask(node, "user", "export", user, t.folder("export"))["scripts"], 1, "exported scripts")
    node.ctl("sieve", "put", user, "own", "-", text=text)
    same(arrivals(node, BOB, user), 1, "after it was stored again")
    node.ctl("sieve", "deactivate", "cluster", "--before")


def restored_leaver(t, node):
    """An undo finds mailboxes and colleagues that have new ids."""
    user, colleague = "restored@example.org", "colleague@example.org"
    for address in user, colleague:
        user_add(node, address)
    with contextlib.closing(Imap(node, user)) as imap:
        imap.do(f"SETACL Sent {colleague} lr")
    node.ctl("user", "forward", user, colleague)
    node.ctl("user", "leave", user, "--hand-to", colleague)
    recreate(t, node, user, colleague)
    node.ctl("user", "reinstate", user)
    with contextlib.closing(Imap(node, user)) as imap:
        same([re.findall(rf'{colleague}"? "?(\w+)', str(imap.do(f"GETACL {name}"))) for name in ("Sent", "INBOX")], [["lr"], []], "rights")
    same(ask(node, "user", "show", user)["forward"], [colleague], "the forward")


def secured_by_old_release(t):
    """In format 4, a revocation leaves the same trace as `user secure` of 0.5.0."""
    doubtful, revoked = "ann@gate.example", "bob@gate.example"
    with in_format_of(t, "0.5.0") as node:
        node.ctl("domain", "add", "gate.example")
        for user in doubtful, revoked:
            user_add(node, user)
            node.ctl("user", "forward", user, FAR)
            node.ctl("sieve", "put", user, "rules", "-", "--activate", text="keep;")
            node.ctl("user", "leave", user, "--yes")
        node.ctl("user", "credentials", "revoke", doubtful, "--yes")
    for user, wanted in (doubtful, (None, None, True)), (revoked, ([FAR], "rules", False)):
        node.ctl("user", "credentials", "revoke", user, "--yes")
        said = node.ctl("user", "reinstate", user).stdout
        shown = ask(node, "user", "show", user)
        same((shown["forward"], shown["script"], FAR in said), wanted, user)


def offline_commands(cluster, backup):
    node = restored_node(cluster, backup)
    wait_for(lambda: "maild restore " in replicated_audit(node), 60, "the restore is not audited", every=0.3)
    node.stop()
    subprocess.run([os.path.join(cluster.build, "maild"), "recover", "--config", node.conf, "--lead"], check=True, capture_output=True)
    node.start()
    wait_for(lambda: node.ready() and "maild recover --lead" in replicated_audit(node), 60, "the recovery is not audited", every=0.3)


def run(t):
    dns = Dns()
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}", "limits.password_cost=1"])
    node = cluster.follower()
    node.ctl("domain", "add", "example.org")
    for user in BOB, CY:
        user_add(node, user)
    flood(node)
    last_member(node)
    successor(node)
    included_script(t, node)
    restored_leaver(t, node)
    backup = reports(t, node)
    t.say("reports")
    pairs(node)
    put_back(node)
    t.say("pairs")
    cluster.verify()
    offline_commands(cluster, backup)
    secured_by_old_release(t)
