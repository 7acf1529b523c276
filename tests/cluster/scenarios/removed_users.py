"""A removed user is kept, unseen by the next owner of the address, and can be reinstated or erased.

account_lifecycle.py compares each part of a reinstated account, and access_matrix.py its credentials."""
import json
import os

from support import upgrading
from support.api import Api
from support.checks import equal
from support.clock import Clock
from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap, Smtp
from support.mailctl import ask, fails, partly
from support.sessions import refused
from support.smtp import rcpt_code
from support.users import shown, user_add

DOMAIN = "example.org"
ANN, BOB, CY, SALES, TEAM = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "cy", "sales", "team"))
DAY_S = 24 * 3600


def deliver(node, to, subject="contract"):
    smtp = Smtp(node)
    smtp.send("sam@far.example", [to],
              f"From: sam@far.example\r\nSubject: {subject}\r\nMessage-ID: <{subject}@far.example>\r\n\r\nHello\r\n".encode())
    smtp.quit()


def removed(node, *domain):
    return [row["address"] for row in ask(node, "user", "removed", "list", *domain)["users"]]


def targets(node):
    return {row["address"]: sorted(row["targets"]) for row in ask(node, "alias", "list")["aliases"]}


def seen(node, user):
    imap = Imap(node, user)
    result = imap.status("INBOX"), imap.do('LIST "" *')
    imap.logout()
    return result


def before_finalize(t):
    cluster = upgrading.previous_cluster(t, nodes=1)
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    for user in ANN, BOB:
        user_add(node, user)
    upgrading.upgrade(cluster)
    check("cannot be undone" in node.ctl("user", "remove", ANN, "--preview").stdout, "the question hides that it is final")
    equal(ask(node, "user", "remove", ANN, "--yes")["kept_until_ms"], None)
    upgrading.roll_back(cluster)
    upgrading.upgrade(cluster)
    upgrading.finalize(cluster)
    check("cannot be undone" not in node.ctl("user", "remove", BOB, "--preview").stdout, "the question says that it is final")
    node.ctl("user", "remove", BOB, "--yes")
    equal(removed(node), [BOB])
    cluster.verify()
    node.stop()


def next_owner(node):
    for words in [("alias", "add", SALES, ANN), ("alias", "add", TEAM, ANN, BOB), ("share", "add", ANN, BOB), ("share", "add", CY, ANN)]:
        node.ctl(*words)
    deliver(node, ANN)
    before = seen(node, ANN), seen(node, BOB), targets(node)
    first = ask(node, "user", "remove", ANN, "--yes")["id"]
    refused(node, "imap", PASSWORD, user=ANN)
    equal([rcpt_code(node, to) for to in (ANN, SALES)], [550, 550])
    check(ANN not in str(seen(node, BOB)) + node.ctl("export").stdout + node.ctl("mail", "search", "--subject", "contract").stdout,
          "a removed user is visible")

    notes = ask(node, "user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")["notes"]
    check(f"user reinstate {ANN} --id {first}" in str(notes), notes)
    second = shown(node, ANN)["id"]
    check(CY not in str(seen(node, ANN)) and shown(node, ANN)["messages"] == 0, "the next owner inherits")
    equal(targets(node), {SALES: [], TEAM: [BOB]})
    fails(node, "--as", "user", "reinstate", ANN)
    fails(node, "--id", "user", "erase", ANN, "--yes")
    node.ctl("user", "remove", ANN, "--yes")
    fails(node, "--id", "user", "reinstate", ANN)
    node.ctl("user", "reinstate", ANN, "--id", str(first))
    equal((seen(node, ANN), seen(node, BOB), targets(node)), before)
    check(ANN in node.ctl("mail", "search", "--text", "Hello").stdout, "the mail is not found")
    node.ctl("user", "erase", ANN, "--id", str(second), "--yes")
    equal((removed(node), shown(node, ANN)["id"]), ([], first))


def changes_meanwhile(node):
    """An alias gets a new owner, and an account that was shared with the user is secured."""
    new = "new." + ANN
    node.ctl("user", "remove", ANN, "--yes")
    user_add(node, ANN)
    node.ctl("alias", "add", SALES, BOB)
    node.ctl("user", "secure", CY, "--yes")
    equal(ask(node, "user", "reinstate", ANN, "--as", new)["address"], new)
    equal(targets(node), {SALES: [BOB], TEAM: [BOB, new]})
    check(CY not in str(seen(node, new)) and new in str(seen(node, BOB)), "the shares are wrong")

    node.ctl("user", "hold", new)
    fails(node, "hold", "user", "erase", new, "--yes")
    node.ctl("user", "release", new, "--yes")
    check("cannot be undone" in node.ctl("user", "erase", new, ok=False).stderr, "user erase does not ask")
    node.ctl("user", "erase", new, "--yes")
    fails(node, "no such user", "user", "reinstate", new)


def other_ways(node):
    room, leaver = f"room@{DOMAIN}", f"leaver@{DOMAIN}"
    node.ctl("room", "add", room, "--booking", "manual")
    node.ctl("room", "remove", room, "--yes")
    node.ctl("user", "reinstate", room)
    equal([row["booking"] for row in ask(node, "room", "list")["rooms"]], ["manual"])

    user_add(node, leaver)
    node.ctl("user", "leave", leaver, "--delete-after", "1s", "--yes")
    wait_for(lambda: removed(node) == [leaver], 60, "the leaver is not removed")
    node.ctl("user", "reinstate", leaver)
    equal(shown(node, leaver)["leaver"]["deletion_waits_for"], "restore")
    refused(node, "imap", PASSWORD, user=leaver)

    lines = [line for line in node.ctl("export").stdout.splitlines() if json.loads(line).get("user") != ANN]
    check("user reinstate" in node.ctl("apply", "-", "--prune-users", "1", "--yes", text="\n".join(lines)).stdout, "no undo is named")
    equal(removed(node), [ANN])
    node.ctl("user", "reinstate", ANN)


def restores_and_purges(t, node):
    user, backup = f"pat@{DOMAIN}", os.path.join(t.folder("files"), "backup")
    user_add(node, user)
    for to, subject in (user, "early"), (user, "late"), (BOB, "early"), (BOB, "late"):
        deliver(node, to, subject)
    node.ctl("backup", "run", backup, "--plain")
    early = ask(node, "mail", "purge", "--subject", "early", "--yes")["purge"]
    partly(node, "undelete", user, "--message", "<early@far.example>")
    equal([node.ctl("undelete", user, option, "nope", ok=False).returncode for option in ("--message", "--uid")], [3, 3])
    node.ctl("user", "remove", user, "--yes")
    fails(node, "user reinstate", "backup", "restore", backup, "--user", user)
    check("user reinstate" in str(partly(node, "backup", "restore", backup, "--yes")["incomplete"]) and not shown(node, user),
          "a restore of all users re-creates a removed one")
    check("user reinstate" in node.ctl("apply", "-", "--dry-run", text=json.dumps({"user": user})).stdout, "apply hides the account")

    def listed():
        return early in [row["purge"] for row in ask(node, "mail", "purge", "list")["purges"]]
    node.ctl("undelete", "matching", "--purge", early)
    check(listed(), "a purge is not listed although a removed user has its mail")
    node.ctl("mail", "purge", "--subject", "late", "--yes")
    said = node.ctl("user", "reinstate", user).stdout
    check("mail purge --subject 'late'" in said and "early" not in said, said)
    node.ctl("undelete", "matching", "--purge", early)
    equal((listed(), shown(node, user)["messages"]), (False, 2))

    imap = Imap(node, user)
    imap.select("INBOX")
    imap.do("STORE 1 +FLAGS (\\Deleted)")
    imap.do("EXPUNGE")
    imap.logout()
    for limit, status in ("1", 1), ("2", 0):
        node.ctl("user", "quota", user, "--messages", limit, "--yes")
        equal(node.ctl("undelete", user, "--preview", ok=False).returncode, status)


def customers(node):
    old, new = "firm.example", "renamed.example"
    node.ctl("domain", "add", old)
    boss = Api.with_token(node, "--role", "domain-administrator", "--domain", old, strict=True)
    for user in f"dee@{old}", f"staff@{old}":
        user_add(node, user)
    node.ctl("role", "grant", f"staff@{old}", "auditor")
    for user in f"dee@{old}", f"staff@{old}", ANN:
        node.ctl("user", "remove", user, "--yes")
    node.ctl("domain", "rename", old, new, "--yes")
    dee, = boss.call("user removed list")["users"]
    equal(dee["address"], f"dee@{new}")
    for operation in "user reinstate", "user erase":
        equal([boss.refused(operation, address=user).status for user in (ANN, f"staff@{new}")], [403, 404])
    equal(boss.refused("user reinstate", address=dee["address"], **{"as": f"dee@{DOMAIN}"}).status, 403)
    node.ctl("domain", "limit", new, "--max-users", "1")
    user_add(node, f"eve@{new}")
    fails(node, "maximum number of users", "user", "reinstate", dee["address"])
    boss.call("user erase", address=f"eve@{new}")
    boss.call("user reinstate", address=dee["address"])

    boss.call("user remove", address=dee["address"])
    node.ctl("domain", "alias", "remove", old, "--yes")
    node.ctl("domain", "remove", new, "--yes")
    node.ctl("domain", "add", new)
    successor = Api.with_token(node, "--role", "domain-administrator", "--domain", new, strict=True)
    equal(successor.call("user removed list")["users"], [])
    equal(successor.refused("user reinstate", address=dee["address"]).status, 404)
    node.ctl("user", "reinstate", dee["address"], "--as", f"dee@{DOMAIN}")


def expiry(node, clock):
    def days_pass(days):
        due = ask(node, "cluster", "time")["time_ms"] + days * DAY_S * 1000
        clock.advance(days * DAY_S)
        wait_for(lambda: ask(node, "cluster", "time")["time_ms"] >= due, 60, "the clock has not advanced")
        node.ctl("user", "name", BOB, f"Bob {days}")
    days_pass(13)
    for days, is_cut in (14, False), (90, True):
        node.ctl("user", "retention", CY, str(days))
        equal("own retention period" in node.ctl("user", "remove", CY, "--preview").stdout, is_cut)
    check("own retention period (90 days)" in node.ctl("user", "remove", CY, "--yes").stdout, "the result hides the longer period")
    check(ANN in removed(node), "a user is erased early")
    days_pass(2)
    wait_for(lambda: removed(node) == [CY], 30, lambda: f"after 15 days: {removed(node)}")
    check(CY in node.ctl("settings", "set", "deleted.days", "0", "--preview").stdout, "a shorter period hides whom it erases")
    node.ctl("settings", "set", "deleted.days", "0", "--yes")
    equal(ask(node, "user", "remove", f"dee@{DOMAIN}", "--yes")["kept_until_ms"], None)
    wait_for(lambda: not removed(node), 30, "a user stays with deleted.days 0")


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(nodes=1, env=clock.env)
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    for user in ANN, BOB, CY:
        user_add(node, user)
    next_owner(node)
    changes_meanwhile(node)
    other_ways(node)
    restores_and_purges(t, node)
    customers(node)
    cluster.verify()
    expiry(node, clock)
    cluster.verify()
    node.stop()
    before_finalize(t)
