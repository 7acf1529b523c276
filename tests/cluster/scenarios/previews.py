"""The confirmations of docs/guide/mailctl.md: what each preview counts, who is asked, and who may see a preview."""
import json
import os

from support import upgrading
from support.api import Api
from support.clock import Clock
from support.cluster import check, wait_for
from support.mail import Imap, Smtp
from support.mailctl import ask, effects, partly
from support.terminal import at_terminal

DAY_S = 24 * 3600
DOMAIN = "example.sg"
MESSAGE = b"Subject: old\r\nMessage-ID: <%d@x>\r\n\r\n"


def mail_add(node, user, first):
    """Two messages that stay, and one that is deleted."""
    c = Imap(node, user)
    for n in range(first, first + 3):
        c.append("INBOX", MESSAGE % n)
    c.select("INBOX")
    c.do("STORE * +FLAGS (\\Deleted)")
    c.do("EXPUNGE")
    c.logout()


def counts(node, ann, bob, held):
    for words in (f"user hold {held}", f"user protocols {bob} --pop3 on", f"expire set {bob} INBOX never", f"expire set {DOMAIN} INBOX 30",
                  f"domain alias add second.example {DOMAIN}", f"role grant {bob} helpdesk"):
        node.ctl(*words.split())
    before = node.ctl("export").stdout
    for command, wanted in {
        f"user retention {ann} 0": {"retention-shortened": (1, 0), "purged": (1, 2)},
        f"user retention {ann} 2": {"retention-shortened": (1, 0), "purged": (1, 1)},
        f"user retention {ann} 90": {},
        f"user retention {held} 0": {"retention-shortened": (1, 0)},
        f"user release {held}": {"hold-released": (1, 0)},
        "settings set deleted.days 2": {"retention-shortened": (8, 0), "purged": (2, 2)},
        "settings set deleted.days 15": {},
        "settings set trace.days 1": {"trace-shortened": (0, 0)},
        "settings set backup.keep 0": {},
        "settings set quota.messages 4": {"over-quota": (3, 0)},
        "expire set cluster INBOX 1": {"expiry-shortened": (1, 0)},
        f"expire set {ann} INBOX 2": {"expiry-shortened": (1, 4), "expired": (1, 2)},
        f"expire set {ann} INBOX 31": {},
        f"expire set {held} INBOX 1": {},
        f"expire remove {bob} INBOX": {"expiry-shortened": (1, 4)},
        "expire run": {},
        f"domain suspend {DOMAIN} --defer-mail": {"locked": (7, 0), "mail-deferred": (7, 0)},
        f"domain protocols {DOMAIN} --pop3 off --imap on": {"pop3-off": (6, 0)},
        f"user protocols {ann} --imap off": {"imap-off": (1, 0)},
        f"user lock {ann} --refuse-mail": {"locked": (1, 0), "mail-rejected": (1, 0)},
        f"user lock {ann} --only-sending": {"sending-stopped": (1, 0)},
        "user totp policy cluster all": {"password-refused": (8, 0), "second-factor-missing": (8, 0)},
        "user totp policy cluster none": {},
        "user app-password policy cluster required": {"password-refused": (8, 0)},
        f"user quota {ann} 5": {"over-quota": (1, 0), "quota-tiny": (1, 0)},
        f"user quota {ann} 5G": {},
        f"domain limit {DOMAIN} --quota 5": {"over-quota": (7, 0)},
        "domain alias remove second.example": {"address-removed": (7, 0)},
        f"domain rename {DOMAIN} new.example --no-alias": {"address-removed": (7, 0)},
        f"domain rename {DOMAIN} new.example": {},
        f"role revoke {bob}": {"role-revoked": (1, 0)},
        "queue cancel --all": {},
        "node drain": {"no-node-serves": (8, 0)},
    }.items():
        found = effects(node, command)
        check(found == wanted, f"{command}: {found}, and not {wanted}")
    check(node.ctl("export").stdout == before, "a preview has changed something")
    recorded = {row["command"] for row in ask(node, "audit")["commands"]}
    check(not any(command.startswith("domain suspend") for command in recorded), f"a preview is audited: {recorded}")


def queue(node):
    node.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{node.port['peer'] + 20}")
    node.ctl("alias", "add", f"far@{DOMAIN}", "someone@far.example")
    smtp = Smtp(node)
    for n in range(2):
        smtp.send("out@remote.example", [f"far@{DOMAIN}"], b"From: out@remote.example\r\n" + MESSAGE % (100 + n))
    smtp.quit()
    found = effects(node, "queue cancel --domain far.example")
    check(found == {"queue-canceled": (1, 2)}, f"queue cancel: {found}")
    check(len(ask(node, "queue", "list")["queue"]) == 2, "the preview has canceled mail")


def refusals(t, node, ann, bob, held):
    """A preview gives the refusal of its command, whether the handler or the store refuses it, and changes nothing."""
    nobody, script = f"nobody@{DOMAIN}", os.path.join(t.folder("files"), "rules.sieve")
    before = node.ctl("export").stdout
    for command in (
            f"user remove {held}", f"user remove {nobody}", f"room remove {ann}", f"domain remove {DOMAIN}", f"alias remove {nobody}",
            f"user lock {nobody}", f"user lock {ann} --refuse-mail --only-sending", f"user quota {nobody} 5G", f"user secure {nobody}",
            f"user leave {ann} --hand-to {nobody}", f"user rename {ann} {bob}", f"user rename {ann} ann@nowhere.example",
            f"user release {nobody}", f"user retention {ann} many", f"user protocols {nobody} --imap off",
            f"user networks {ann} --all nonsense", f"user app-password remove {ann} Phone", f"user credentials revoke {nobody}",
            "user totp policy nowhere.example all", f"user app-password policy {nobody} required", f"share create {ann} {bob}",
            f"domain rename {DOMAIN} example.org", "domain alias remove nowhere.example", "domain suspend nowhere.example",
            "domain limit nowhere.example --quota 5G", f"domain move {DOMAIN} --to nowhere", f"directory remove {DOMAIN}",
            f"directory set {DOMAIN} --base dc=example", f"oidc remove {DOMAIN}",
            f"oidc set {DOMAIN} --audience mail", f"role grant {nobody} helpdesk --domain example.org", f"role revoke {ann}",
            "token remove nothing", f"expire remove {ann} Trash", f"expire set {nobody} INBOX 5",
            "queue cancel", "settings set trace.days many", "settings set nothing 1", "settings remove trace.days 1", "cluster drill"):
        refusal = partly(node, *command.split(), "--preview")["refusal"]
        real = node.ctl(*command.split(), "--yes", "--json", ok=False)
        check(real.returncode and json.loads(real.stderr)["error"] == refusal, f"{command}: the preview says {refusal!r}: {real}")
    for command in f"directory sync {DOMAIN}", "expire run --domain nowhere.example":  # their preview is a whole dry run
        preview, dry_run, real = (node.ctl(*command.split(), word, "--json", ok=False) for word in ("--preview", "--dry-run", "--yes"))
        check(real.returncode and all((r.returncode, r.stderr) == (real.returncode, real.stderr) for r in (preview, dry_run)), preview)
    r = node.ctl("user", "remove", held, "--preview", ok=False)
    check(r.returncode == 1 and "would be refused" in r.stderr and "legal hold" in r.stderr, r)
    api = Api.with_token(node, strict=True)
    check("legal hold" in api.partly("preview", operation="user remove", address=held)["refusal"], "the API's preview lacks the refusal")
    for text, status in ("keep;", 0), ("keep", 2):
        with open(script, "w") as f:
            f.write(text)
        r = node.ctl("sieve", "put", ann, "rules", script, "--preview", ok=False)
        check(r.returncode == status, f"the preview of the script {text!r}: {r}")
    for command in (f"user remove {ann}", f"user rename {ann} anna@{DOMAIN}", f"user secure {ann}", f"user leave {ann}",
                    f"role grant {ann} helpdesk --domain example.org", f"share create team@{DOMAIN} {ann}", "upgrade finalize"):
        check(ask(node, *command.split(), "--preview")["refusal"] == "", f"{command} would be refused")
    check(node.ctl("export").stdout == before, "a preview has changed something")
    node.ctl("verify")
    check(node.readyz(), "a preview has drained the node")
    for command in f"undelete {ann}", f"undelete matching --user {ann} --subject old --deleted-since 30d":
        node.ctl("user", "quota", ann, "5")
        check("over quota" in partly(node, *command.split(), "--preview")["incomplete"][0], f"{command} would fit into five bytes")
        node.ctl("user", "quota", ann, "0")
        node.ctl(*command.split(), "--preview")


def questions(t, node, ann):
    status, shown = at_terminal(node, "no", "domain", "suspend", DOMAIN)
    check(status == 5 and "7 users (" in shown and "and 2 more)" in shown and "Continue?" in shown, f"{status}: {shown}")
    check(ask(node, "domain", "show", DOMAIN)["state"] == "active", "the domain is suspended although the answer was no")
    path = os.path.join(t.folder("files"), "accounts")
    with open(path, "w") as f:
        print(json.dumps({"user": ann, "retention": 0}), json.dumps({"domain": DOMAIN, "protocols": {"imap": "off"}}), sep="\n", file=f)
    status, shown = at_terminal(node, "no", "apply", path)
    check(status == 5 and "2 messages (" in shown and "Logins with imap" in shown, f"{status}: {shown}")
    check(ask(node, "undelete", "list", ann)["matched"] == 2, "mail is purged although the answer was no")
    for days, options in (("90", []), ("80", ["--yes"]), ("70", ["--json"])):
        status, shown = at_terminal(node, "no", "user", "retention", ann, days, *options)
        check(status == 0 and "?" not in shown, f"{days} {options}: {status}: {shown}")
    node.ctl("user", "retention", ann, "60")
    status, shown = at_terminal(node, "y", "user", "retention", ann, "50")
    check(status == 0 and "Continue?" in shown and ask(node, "user", "show", ann)["retention_days"] == 50, f"{status}: {shown}")
    for days, (setting, variable, asks) in enumerate((("no", "", False), ("no", "yes", True), ("yes", "no", False), ("yes", "", True))):
        node.ctl("settings", "set", "mailctl.confirm", setting)
        status, shown = at_terminal(node, "no", "user", "retention", ann, str(40 - days), MERLION_CONFIRM=variable)
        check((status, "Continue?" in shown) == (5 * asks, asks), f"setting {setting}, variable {variable}: {status}: {shown}")
    check(at_terminal(node, "no", "user", "remove", ann, MERLION_CONFIRM="no")[0] == 5, "a removal does not ask")
    check("in bytes" in node.ctl("user", "quota", ann, "5").stderr, "five bytes get no warning")
    check(node.ctl("user", "quota", ann, "5G").stderr == "", "five gigabytes get a warning")


def aliases(node, ann, bob):
    team = f"team@{DOMAIN}"
    for words in (f"alias add {team} {ann} {bob}", f"alias add all@{DOMAIN} {team} {bob}", f"alias add crew@{DOMAIN} {team}",
                  f"user forward {bob} {team}", f"domain add third.example --catch-all {team}"):
        node.ctl(*words.split())
    for more, wanted in (("", ["alias-removed", "alias-emptied", "list-left", "forward-changed", "catch-all-removed"]),
                         ("--keep-references", ["alias-removed"]), (bob, [])):
        found = effects(node, f"alias remove {team} {more}")
        check(found == dict.fromkeys(wanted, (1, 0)), f"alias remove {more}: {found}")
    status, shown = at_terminal(node, "no", "alias", "remove", team, bob)
    check(status == 0 and "?" not in shown and ann in shown, f"{status}: {shown}")
    status, shown = at_terminal(node, "y", "alias", "remove", team)
    check(status == 0 and shown.count("?") == 1 and "The catch-all is removed" in shown and "TARGETS" not in shown, f"{status}: {shown}")


def rights(node, ann, other):
    """A preview needs the rights of its operation."""
    api = Api.with_token(node, "--role", "helpdesk", "--domain", DOMAIN, strict=True)
    check(api.call("preview", operation="user lock", address=ann)["effects"][0]["names"] == [ann], "the helpdesk sees no preview")
    for status, args in ((403, {"operation": "user lock", "address": other}), (403, {"operation": "domain suspend", "name": DOMAIN}),
                         (404, {"operation": "user unlock", "address": ann}), (400, {"operation": "user lock", "user": ann})):
        problem = api.refused("preview", **args)
        check(problem.status == status, f"{args}: {problem}")
    check(ask(node, "user", "show", ann)["state"] == "active", "the preview has locked the user")


def stored_auto(t):
    """0.8.0 could store mailctl.confirm auto, which is read as the default."""
    name, cluster = "mailctl.confirm", upgrading.previous_cluster(t, nodes=1)
    node, old_export = cluster.nodes[0], os.path.join(t.folder("auto"), "export.jsonl")
    node.ctl("settings", "set", name, "auto")
    with open(old_export, "w") as f:
        f.write(node.ctl("export").stdout)
    upgrading.upgrade(cluster)
    check(ask(node, "settings", "get", name)["value"] == "" and name not in node.ctl("export").stdout, "auto is shown")
    check("expected yes or no" in node.ctl("settings", "set", name, "auto", ok=False).stderr, "auto can be set")
    check(name not in node.ctl("apply", old_export, "--yes").stdout, "an old export changes the setting")
    for way_back in ("revert", "apply"):
        node.ctl("settings", "set", name, "no")
        if way_back == "revert":
            record = next(row for row in ask(node, "settings", "history", name)["changes"] if row["previous"] == "auto")
            node.ctl("settings", "revert", name, str(record["record"]), "--yes")
        else:
            node.ctl("apply", old_export, "--yes")
        check(ask(node, "cluster", "time")["confirm"], f"mailctl does not ask after {way_back}")


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(nodes=1, env=clock.env)
    node = cluster.nodes[0]
    ann, bob, held = cluster.add_users(7)[:3]
    other = cluster.add_users(1, "example.org")[-1]
    for user in (ann, bob, held):
        mail_add(node, user, 0)
    start_ms = ask(node, "cluster", "time")["time_ms"]
    clock.advance(3 * DAY_S)
    wait_for(lambda: ask(node, "cluster", "time")["time_ms"] >= start_ms + 3 * DAY_S * 1000, 60, "the clock has not advanced")
    for user in (ann, bob, held):
        mail_add(node, user, 10)
    counts(node, ann, bob, held)
    refusals(t, node, ann, bob, held)
    queue(node)
    questions(t, node, ann)
    rights(node, ann, other)
    aliases(node, ann, bob)
    stored_auto(t)
