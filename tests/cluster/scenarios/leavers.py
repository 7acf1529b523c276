"""Leavers with their undo and timed deletion, shared mailboxes, logins with an old address, and aliases in a CSV file."""
import contextlib
import json
import os
import subprocess

from support.api import Api
from support.cluster import PASSWORD, check, wait_for
from support.credentials import Provider
from support.ldap import Slapd
from support.mail import Imap, Smtp
from support.mailctl import ask, effects, fails
from support.managesieve import ManageSieve
from support.oidc import token_login
from support.restore import restored_node
from support.sessions import PROTOCOLS, login, refused, wait_closed
from support.submit import Submit, message
from support.users import shown, user_add
from support.web_logins import logged_in

OWN, OTHER = "example.org", "other.example"
ANN, BOB, CY, TEAM = (f"{name}@{OWN}" for name in ("ann", "bob", "cy", "team"))
EVE = f"eve@{OTHER}"


def wait_leaver(node, user, **wanted):
    def matches():
        leaver = (shown(node, user) or {}).get("leaver", {})
        return all(key in leaver and leaver[key] == value for key, value in wanted.items())
    wait_for(matches, 120, lambda: f"{wanted} is not in {shown(node, user)}", every=0.2)


def wait_deleted(node, user):
    wait_for(lambda: shown(node, user) is None, 180, lambda: f"not deleted: {shown(node, user)}", every=0.2)


def when_free(node, *words):
    """Repeats a command while the cluster is busy with the leaver, or has no leader."""
    last = []
    wait_for(lambda: last.append(node.ctl(*words, ok=False)) or last[-1].returncode == 0, 120, lambda: last[-1].stderr, every=0.3)


def timer_passes(node, name):
    """Returns after a round of the leader's search in which all earlier deletions were due: it deletes another, newer user."""
    for user in f"{name}1@{OWN}", f"{name}2@{OWN}":
        user_add(node, user)
        node.ctl("user", "leave", user, "--delete-after", "1s")
        wait_deleted(node, user)


def exported(node):
    """The configuration, in an order that does not depend on when a list got its targets."""
    lines = [json.loads(line) for line in node.ctl("export", "--hashes").stdout.splitlines()]
    return [{**line, "targets": sorted(line["targets"])} if "alias" in line else line for line in lines]


def targets(node, alias):
    return next(line["targets"] for line in exported(node) if line.get("alias") == alias)


def count(node, user, mailbox="INBOX"):
    with contextlib.closing(Imap(node, user)) as imap:
        return imap.select(mailbox)["exists"]


def leave_and_undo(cluster):
    node, other = cluster.nodes[:2]
    node.ctl("alias", "add", f"a.tan@{OWN}", ANN)
    node.ctl("alias", "add", TEAM, ANN, CY)
    node.ctl("alias", "add", f"payroll@{OWN}", f"a.tan@{OWN}", CY)
    node.ctl("user", "forward", ANN, CY, "--keep")
    node.ctl("user", "vacation", ANN, "--text", "At the beach", "--subject", "Away")
    node.ctl("role", "grant", ANN, "administrator")
    secret = ask(node, "user", "app-password", "add", ANN, "Phone")["password"]
    with contextlib.closing(ManageSieve(node, ANN, cluster.tls)) as sieve:
        sieve.ok(b'PUTSCRIPT "rules" "discard;"')
        sieve.ok(b'SETACTIVE "rules"')
    with contextlib.closing(Imap(node, ANN)) as imap:
        imap.do(f"SETACL Archive {BOB} lr")
    web = logged_in(node, ANN)
    program = Api(node, web.call("token add", name="laptop")["token"])
    check(web.refused("user leave", address=ANN).status == 403, "an administrator ends their own access")
    before, session = exported(node), login(other, "imap", secret, ANN)

    for text, *words in [("no such user", "--hand-to", f"none@{OWN}"), ("no such user", "--forward", f"none@{OWN}"),
                         ("future time", "--delete-after", "2020-01-01"), ("needs a forward", "--until", "3d"),
                         ("handed over", "--hand-to", BOB, "--delete-after", "3d"), ("no download", "--export-saved")]:
        fails(node, text, "user", "leave", ANN, *words)
    check(exported(node) == before, "a refused order has changed something")

    leaver = ask(node, "user", "leave", ANN, "--hand-to", BOB, "--forward", BOB, "--reply", "Ann has left", "--until", "30d",
                 "--delete-after", "400d", "--delete-handed")["leaver"]
    check((leaver["state"], leaver["lists"], leaver["handed_to"]) == ("left", [f"payroll@{OWN}", TEAM], [BOB]), leaver)
    wait_closed([session])
    for password in PASSWORD, secret:
        refused(other, "imap", password, user=ANN)
    check((web.refused("user list").status, program.refused("user list").status) == (401, 401), "the API admits a leaver")
    fails(node, "is a leaver", "user", "unlock", ANN)
    check(targets(node, TEAM) == [CY] and targets(node, f"a.tan@{OWN}") == [ANN], exported(node))
    with contextlib.closing(Submit(node, CY)) as client:
        client.send(CY, [ANN], message("late", CY, ANN))
    counts = count(node, BOB), count(node, BOB, f"Shared/{ANN}/INBOX")
    check(counts == (1, 1), f"forwarded and kept: {counts}")
    with contextlib.closing(Imap(node, CY)) as imap:
        replies = str(imap.fetch_all("INBOX"))
    check("Ann has left" in replies and count(node, CY) == 1, replies)

    node.ctl("user", "leave", ANN, "--until", "1s")
    wait_leaver(node, ANN, state="left", forwards=False, replies=False)
    check((shown(node, ANN)["forward"], shown(node, ANN)["vacation"]) == (None, None), shown(node, ANN))

    other.ctl("user", "reinstate", ANN)
    check(exported(node) == before, [(a, b) for a, b in zip(exported(node), before) if a != b])
    login(node, "imap", secret, ANN)
    program.call("user list")
    with contextlib.closing(Imap(node, ANN, secret)) as imap:
        acls = [str(imap.do(f"GETACL {name}")) for name in ("Archive", "INBOX")]
        check(BOB in acls[0] and BOB not in acls[1], acls)
    fails(node, "not a leaver", "user", "reinstate", ANN)


def changes_meanwhile(node):
    """An undo follows renames, and gives nothing to a new user with an old address."""
    di, moved, gone = (f"{name}@{OWN}" for name in ("di", "di.new", "gone"))
    for user in di, gone:
        user_add(node, user)
    node.ctl("alias", "add", TEAM, di)
    for alias in "passed-on", "lasting":
        node.ctl("alias", "add", f"{alias}@{OWN}", BOB)
    node.ctl("user", "forward", di, gone, BOB, f"passed-on+di@{OWN}", f"lasting@{OWN}")
    node.ctl("alias", "add", f"reused@{OWN}", di, BOB)
    node.ctl("user", "leave", di)
    for alias in "reused", "passed-on":
        node.ctl("alias", "remove", f"{alias}@{OWN}", "--yes")
        node.ctl("alias", "add", f"{alias}@{OWN}", CY)
    node.ctl("alias", "set", TEAM, CY, ANN)
    node.ctl("user", "rename", di, moved, "--no-alias")
    node.ctl("user", "remove", gone, "--yes")
    for user in di, gone:
        user_add(node, user)
    node.ctl("user", "reinstate", moved)
    check(targets(node, TEAM) == [ANN, CY, moved] and shown(node, moved)["forward"] == [BOB, f"lasting@{OWN}"], exported(node))
    check(targets(node, f"reused@{OWN}") == [CY], "the undo joins a new list with the name of a removed one")


def refused_step(node):
    """A step that cannot succeed is reported, and does not stand in the way of an undo."""
    full, members = f"full@{OWN}", [f"member{i}@{OTHER}" for i in range(500)]
    secret = next(line["hash"] for line in exported(node) if line.get("user") == BOB)
    node.ctl("apply", "-", text="".join(json.dumps({"user": user, "hash": secret}) + "\n" for user in [full, *members]))
    for i in range(0, len(members), 100):
        node.ctl("share", "add", full, *members[i:i + 100])
    fails(node, "a step is refused", "user", "leave", full, "--hand-to", BOB)
    check(shown(node, full)["leaver"]["state"] == "leaving", shown(node, full))
    when_free(node, "user", "reinstate", full)
    Imap(node, full).close()


def deletion(t, node):
    held, unsaved, renamed = (f"{name}@{OWN}" for name in ("held", "unsaved", "saved"))
    for user in held, unsaved:
        user_add(node, user)
    node.ctl("user", "leave", held, "--delete-after", "1d")
    node.ctl("user", "hold", held)
    node.ctl("user", "leave", held, "--delete-after", "1s")
    node.ctl("user", "leave", unsaved, "--export", "--delete-after", "1s")
    blocked = os.path.join(t.folder("blocked"), "file")
    open(blocked, "w").close()
    check(node.ctl("user", "export", unsaved, blocked, ok=False).returncode, "an export into a file succeeds")
    timer_passes(node, "first")
    waits = [shown(node, user)["leaver"]["deletion_waits_for"] for user in (held, unsaved)]
    check(waits == ["hold", "export"], waits)
    node.ctl("user", "rename", unsaved, renamed, "--no-alias")
    user_add(node, unsaved)
    check(effects(node, f"user leave {renamed} --no-export") == {"leaver-deleted": (1, 0)}, "--no-export does not ask")
    check("leaver-deleted" in effects(node, f"user release {held}"), "the release does not ask")
    node.ctl("user", "export", renamed, t.folder("export"))
    node.ctl("user", "release", held, "--yes")
    for user in held, renamed:
        wait_deleted(node, user)
    check(shown(node, unsaved)["kind"] == "user", "the successor at the address is affected")
    records = [(r["who"], r["command"]) for r in ask(node, "audit", "--who", "the leaver schedule")["commands"]]
    check({f"user remove {held}", f"user remove {renamed}"} <= {command for _, command in records}, records)


def export_conditions(t, node):
    """An export counts while it has all mail, and a download once it is confirmed."""
    max_, folder = f"max@{OWN}", t.folder("max")
    api = Api.with_token(node, "--role", "administrator", strict=True)

    def waits():
        return shown(node, max_)["leaver"]["deletion_waits_for"]

    def deliver():
        with contextlib.closing(Smtp(node)) as client:
            client.send(BOB, [max_], message("late", BOB, max_))
    user_add(node, max_)
    node.ctl("user", "leave", max_, "--hand-to", BOB, "--export", "--delete-after", "1d")
    fails(node, "handed over", "user", "leave", max_, "--no-export")
    said = node.ctl("user", "leave", max_, "--hand-to", CY).stdout
    check(BOB in said and CY in said, said)
    node.ctl("user", "export", max_, folder)
    check(waits() is None, waits())
    deliver()
    check(waits() == "new-mail" and "--refuse-mail" in node.ctl("user", "show", max_).stdout, waits())
    api.call("user download", address=max_)
    check(waits() == "confirmation", waits())
    deliver()
    fails(node, "download it again", "user", "leave", max_, "--export-saved")
    api.call("user download", address=max_)
    node.ctl("user", "leave", max_, "--delete-after", "1s")
    timer_passes(node, "unconfirmed")
    check(waits() == "confirmation", waits())
    node.ctl("user", "leave", max_, "--export-saved")
    wait_deleted(node, max_)


def weaker_lock(node):
    ned = f"ned@{OWN}"
    user_add(node, ned)
    kept = [ask(node, "user", "lock", ned, *options).get("kept_state") for options in ([], ["--refuse-mail"], [], ["--only-sending"])]
    check(kept == [None, None, "locked", "locked"], kept)


def customers(node):
    boss = Api.with_token(node, "--role", "domain-administrator", "--domain", OWN, strict=True)
    fay, theirs = f"fay@{OWN}", f"partners@{OTHER}"
    user_add(node, fay)
    node.ctl("alias", "add", theirs, fay, EVE)
    node.ctl("alias", "add", f"spy@{OWN}", EVE)
    for operation, args in [("user leave", {"address": EVE}), ("user leave", {"address": fay, "hand_to": EVE}),
                            ("user reinstate", {"address": EVE}), ("share create", {"address": f"x@{OWN}", "members": [EVE]})]:
        check(boss.refused(operation, **args).status == 403, f"{operation} {args}")
    check(boss.refused("user old-login", address=f"spy@{OWN}", until="1d").status == 404, "a login name for another customer")
    check(OTHER not in json.dumps(boss.call("user leave", address=fay)) and fay in targets(node, theirs), targets(node, theirs))
    boss.call("user reinstate", address=fay)
    node.ctl("user", "leave", fay)
    check(targets(node, theirs) == [EVE] and OTHER not in json.dumps(boss.call("user show", address=fay)), targets(node, theirs))
    check(boss.refused("user reinstate", address=fay).status == 403, "the undo reaches another customer's list")


def shared_mailbox(node):
    desk, old = f"desk@{OWN}", f"olddesk@{OWN}"
    fails(node, "no such user", "share", "create", desk, BOB, f"none@{OWN}")
    check(shown(node, desk) is None, "a refused mailbox exists")
    shares = ask(node, "share", "create", desk, BOB, CY, "--send-as")["shares"]
    check([(s["member"], s["send_as"]) for s in shares] == [(BOB, True), (CY, True)], shares)
    fails(node, "exists already", "share", "create", desk, ANN)
    fails(node, "shared mailbox", "user", "unlock", desk)
    node.ctl("user", "passwd", desk, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("apply", "-", "--restore-access", text=json.dumps({"user": desk, "state": "active"}))
    refused(node, "imap", PASSWORD, user=desk)
    with contextlib.closing(Submit(node, BOB)) as client:
        client.send(desk, [desk], message("desk", desk, desk))
    check(count(node, CY, f"Shared/{desk}/INBOX") == 1, "a member does not see the mail")
    user_add(node, old)
    session = login(node, "imap", PASSWORD, old)
    node.ctl("share", "create", old, BOB, "--convert")
    wait_closed([session])
    check([line["user"] for line in exported(node) if line.get("shared_mailbox")] == [desk, old], exported(node))


def old_logins(t, node):
    provider = Provider(t)
    old, new, rival = (f"{name}@sso.example" for name in ("gil", "gil.lim", "rival"))
    node.ctl("domain", "add", "sso.example")
    node.ctl("oidc", "set", "sso.example", "--issuer", provider.issuer, "--audience", "mail")
    for user in old, rival:
        user_add(node, user)
    asked = [effects(node, f"oidc set {domain} --issuer {provider.issuer} --audience other") for domain in ("sso.example", OWN)]
    check(asked == [{"oidc-changed": (2, 0)}, {}], asked)
    secret = ask(node, "user", "app-password", "add", old, "Phone")["password"]
    created = shown(node, old)["created_ms"] // 1000
    token = provider.token(old, created)
    fails(node, "stays as an alias", "user", "rename", old, new, "--keep-login", "1d", "--no-alias")
    check(ask(node, "user", "rename", old, new, "--keep-login", "1d")["login_until_ms"], "no time is reported")
    for protocol in PROTOCOLS:
        for password in PASSWORD, secret:
            login(node, protocol, password, old)
    logged_in(node, old)
    outcomes = [token_login(node, old, token), token_login(node, old, provider.token(old, created - 600))]
    check(outcomes == ["accepted", "refused"], f"the user's token, and an earlier holder's: {outcomes}")

    logins = shown(node, new)["old_logins"]
    check([entry["address"] for entry in logins] == [old], f"old logins: {logins}")
    node.ctl("alias", "set", old, rival)
    refused(node, "imap", PASSWORD, user=old)
    node.ctl("alias", "set", old, new)
    refused(node, "imap", PASSWORD, user=old)
    check(shown(node, new)["old_logins"] == [], "an old login that has ended is shown")
    node.ctl("user", "old-login", old, "--until", "1s")
    wait_for(lambda: token_login(node, old, token) == "refused", 60, "the old address still logs in", every=0.5)
    fails(node, f"is an alias of the user {new}", "user", "secure", old, "--yes")
    node.ctl("user", "old-login", old, "--until", "1d")
    check(ask(node, "user", "secure", old, "--yes")["address"] == new, "user secure does not follow the old address")
    node.ctl("user", "remove", new, "--yes")
    user_add(node, new)
    refused(node, "imap", PASSWORD, user=old)


def csv_aliases(t, node):
    hal = f"hal@{OWN}"
    table = f'Email;Aliases\n{hal};"H.Singh@{OWN}, {hal}\nhs@{OWN}"\n{BOB};\n'
    node.ctl("apply", "-", text=table)
    check([targets(node, f"{name}@{OWN}") for name in ("h.singh", "hs")] == [[hal]] * 2, exported(node))
    check("Nothing to change" in node.ctl("apply", "-", text=table).stdout, "the file is not applied once")
    for text, table in [("other targets", f"user,aliases\n{hal},{TEAM}\n"), ("is a user", f"user,aliases\n{hal},{BOB}\n"),
                        ("already declared", f"user,aliases\n{hal},x@{OWN}\n{BOB},x@{OWN}\n"),
                        ("not a mail address", f"user,aliases\n{hal},Hal\n")]:
        r = node.ctl("apply", "-", text=table, ok=False)
        check(r.returncode and text in r.stdout + r.stderr, f"{table!r}: {r.stdout}{r.stderr}")
    check("Nothing to change" in node.ctl("apply", "-", text="").stdout, "the export of an empty cluster is not applied")
    empty = os.path.join(t.folder("empty"), "users.CSV")
    with open(empty, "w", encoding="utf-8") as f:
        f.write("\ufeff\r\n")
    fails(node, "the file is empty", "apply", empty)


def directory(t, node):
    domain = "staff.example"
    ida, jo, staff = (f"{name}@{domain}" for name in ("ida", "jo", "all"))
    node.ctl("domain", "add", domain)
    with Slapd(t.folder("slapd")) as slapd:
        slapd.add_user("ida", ida)
        slapd.add_user("jo", jo)
        slapd.add_group("all", staff, [slapd.dn("ida"), slapd.dn("jo")])
        slapd.configure(node, domain, "--sync-interval", "0", "--server-timeout", "30")

        def synced():
            node.ctl("directory", "sync", domain)
            return shown(node, ida)["state"], targets(node, staff)
        synced()
        asked = [effects(node, f"directory set {domain} {options}") for options in ("--base dc=other", "--sync-interval 0")]
        check(asked == [{"directory-changed": (2, 0)}, {}], asked)
        node.ctl("user", "leave", ida, "--delete-after", "1s")
        check(synced() == ("no-login", [jo]) and shown(node, ida)["leaver"]["deletion_waits_for"] == "directory", shown(node, ida))
        node.ctl("user", "leave", ida, "--delete-after", "never")
        slapd.disable("ida")
        synced()
        node.ctl("user", "reinstate", ida)
        check(shown(node, ida)["directory"]["locked_by_sync"], f"a disabled user is reinstated: {shown(node, ida)}")
        slapd.enable("ida")
        check(synced() == ("active", [ida, jo]), synced())
        node.ctl("directory", "remove", domain, "--yes")


def through_deaths(cluster):
    """The leader dies as soon as it has begun, or has just finished."""
    kim, lists = f"kim@{OWN}", [f"list{i}@{OWN}" for i in range(40)]
    user_add(cluster.nodes[0], kim)
    cluster.nodes[0].ctl("apply", "-", text="".join(json.dumps({"alias": name, "targets": [kim, BOB]}) + "\n" for name in lists))
    before = exported(cluster.nodes[0])
    for verb, *options in ("leave", "--hand-to", BOB, "--forward", BOB), ("reinstate",):
        dying = cluster.leader()
        node = next(n for n in cluster.nodes if n is not dying)
        command = [os.path.join(cluster.build, "mailctl"), "--socket", dying.admin, "user", verb, kim, *options]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            wait_for(lambda: f'admin verb="user {verb}" object={kim}' in dying.log_text(), 60, "the command does not begin", every=0.001)
            dying.kill()
        if verb == "leave":
            wait_leaver(node, kim, state="left")
        else:
            wait_for(lambda: (shown(node, kim) or {}).get("kind") == "user", 120, lambda: shown(node, kim), every=0.2)
        dying.start()
        cluster.wait_well()
        now = exported(node)
        left = [line["alias"] for line in now if line.get("alias") in lists and line["targets"] == [BOB]]
        check(len(left) == len(lists) and shown(node, kim)["forward"] == [BOB] if verb == "leave" else now == before, now)


def restores(t, cluster):
    """A restore is no reason to delete: the mail is wanted again."""
    node, lee, backup = cluster.nodes[0], f"lee@{OWN}", os.path.join(t.folder("backups"), "all")
    user_add(node, lee)
    node.ctl("alias", "add", TEAM, lee)
    with contextlib.closing(Smtp(node)) as client:
        client.send(BOB, [lee], message("kept", BOB, lee))
    node.ctl("user", "hold", lee)
    node.ctl("user", "leave", lee, "--delete-after", "1s")
    timer_passes(node, "second")
    node.ctl("backup", "run", backup, "--plain")
    node.ctl("user", "release", lee, "--yes")
    wait_deleted(node, lee)
    node.ctl("backup", "restore", backup, "--user", lee, "--into-new-account")
    node.ctl("user", "release", lee, "--yes")
    wait_leaver(node, lee, deletion_waits_for="restore")
    cluster.verify()

    node = restored_node(cluster, backup)
    when_free(node, "user", "release", lee, "--yes")
    timer_passes(node, "third")
    wait_leaver(node, lee, deletion_waits_for="restore")
    node.ctl("user", "reinstate", lee)
    check(lee in targets(node, TEAM) and count(node, lee) == 1, targets(node, TEAM))


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    node = cluster.nodes[0]
    for domain in OWN, OTHER:
        node.ctl("domain", "add", domain)
    for user in ANN, BOB, CY, EVE:
        user_add(node, user)
    for step, *arguments in [(leave_and_undo, cluster), (changes_meanwhile, node), (deletion, t, node), (customers, node),
                             (export_conditions, t, node), (weaker_lock, node),
                             (shared_mailbox, node), (old_logins, t, node), (csv_aliases, t, node), (directory, t, node),
                             (through_deaths, cluster), (refused_step, node), (restores, t, cluster)]:
        step(*arguments)
        t.say(step.__name__.replace("_", " "))
