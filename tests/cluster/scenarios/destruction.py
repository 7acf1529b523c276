"""Each operation that declares that it destroys something can be undone, or asks first and says that it cannot.

The operations come from `mailctl help`, so one that has no recipe here fails the scenario."""
import concurrent.futures
import os
import re
import shlex

from support.api import Api
from support.clock import Clock
from support.cluster import PASSWORD, check, wait_for
from support.faulty_imap import FaultyImap, text_of
from support.mail import Imap, Smtp
from support.mail_import import DOMAIN, add_user, stored
from support.mailctl import ask
from support.terminal import at_terminal

DAY_S = 24 * 3600
CANCELED = 5
ANN = f"ann@{DOMAIN}"
MAIL = [text_of(1), text_of(2)]
DECLARATION = re.compile(r"(?:With (--[a-z-]+), it|It) deletes .+?\. (?:`mailctl ([a-z -]+)` undoes that|That cannot be undone)\.")

# Arguments with which an operation would destroy something. For one that is not listed, its first example serves.
ARGUMENTS = {
    "apply": "{folder}/accounts --prune",
    "backup run": "{folder}/backup --plain --keep 1",
    "calendar import": f"{{folder}}/script --user {ANN} --overwrite",
    "cluster confirm-time": "",
    "contacts import": f"{{folder}}/script --user {ANN} --overwrite",
    "node remove": "lost --force",
    "node replace": "lost new 127.0.0.1:1 --force",
    "role grant": f"{ANN} auditor",
    "role revoke": ANN,
    "settings set": "deleted.days 1",
    "share create": f"{ANN} {ANN} --convert",
    "sieve delete": f"{ANN} rules",
    "sieve put": f"{ANN} rules {{folder}}/script",
    "token remove": "personal",
    "user app-password remove": f"{ANN} phone",
    "user leave": f"{ANN} --cancel-meetings",
    "user passwd": f"{ANN} --password-stdin",
    "user release": ANN,
    "user retention": f"{ANN} 1",
}


def declarations(node):
    """{command: (the option that it needs in order to destroy, the command that undoes it, its first example)}"""
    listing = node.ctl("help", "--all").stdout.split("\nRun mailctl ")[0].split("\nOptions")[0]
    commands = re.findall(r"(?m)^  (\S.*?)(?:  |$)", listing)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        pages = pool.map(lambda command: node.ctl(*command.split(), "--help").stdout, commands)
    return {command: (found[1], found[2], re.search(rf"(?m)^  mailctl {command}([^|<>\n]*)", page)[1])
            for command, page in zip(commands, pages) if (found := DECLARATION.search(" ".join(page.split())))}


def state(node):
    return node.ctl("export").stdout, [row for row in ask(node, "audit")["commands"] if not row["command"].startswith("export")]


def final_ones_ask(t, node, operations):
    folder = t.folder("files")
    with open(os.path.join(folder, "script"), "w") as f:
        f.write("keep;\n")
    with open(os.path.join(folder, "accounts"), "w") as f:
        f.write(f'{{"domain": "{DOMAIN}"}}\n')
    node.ctl("domain", "add", "pruned.example")
    add_user(node, "ann")
    for words in (f"sieve put {ANN} rules {folder}/script", f"user app-password add {ANN} phone", f"user hold {ANN}",
                  f"role grant {ANN} administrator"):
        node.ctl(*words.split())
    console = Api(node)
    console.login(ANN, PASSWORD)
    console.call("token add", name="personal")
    before, silent = state(node), []
    for command, (option, _, example) in operations.items():
        arguments = shlex.split(ARGUMENTS.get(command, example).format(folder=folder))
        check(not option or option in arguments, f"{command}: its arguments lack {option}")
        answer = f"{PASSWORD}-new\nno" if "--password-stdin" in arguments else "no"
        status, shown = at_terminal(node, answer, *command.split(), *arguments)
        if not (status == CANCELED and "That cannot be undone." in shown and "[y/N]" in shown):
            silent.append(f"{command} {arguments}: {status}: {shown}")
    check(not silent, "\n".join(silent))
    check(state(node) == before, "an operation has run although the answer was no")


def harmless_uses_do_not_ask(t, node):
    folder = t.folder("files")
    other = add_user(node, "other")
    for words in (f"sieve put {ANN} second {folder}/script", f"backup run {folder}/backup --plain", f"user retention {ANN} 90",
                  f"user leave {other} --preview", "settings set trace.days 90", f"role grant {other} helpdesk"):
        status, shown = at_terminal(node, "no", *words.split())
        check(status == 0 and "[y/N]" not in shown, f"{words}: {status}: {shown}")
    node.ctl("sieve", "delete", ANN, "second")  # a script has no terminal


# ---- Each recipe destroys a user's mail, and returns the arguments of the command that undoes that. ----

def filled(node, user):
    c = Imap(node, user)
    for text in MAIL:
        c.append("INBOX", text)
    c.logout()


def days_pass(node, days):
    due = ask(node, "cluster", "time")["time_ms"] + days * DAY_S * 1000
    node.clock.advance(days * DAY_S)
    wait_for(lambda: ask(node, "cluster", "time")["time_ms"] >= due, 60, "the clock has not advanced")


def expired(node, user):
    filled(node, user)
    node.ctl("expire", "set", user, "INBOX", "1")
    days_pass(node, 2)
    node.ctl("expire", "run", "--user", user)
    node.ctl("expire", "remove", user, "INBOX")
    return [user]


def expired_without_exception(node, user):
    filled(node, user)
    domain = user.split("@")[1]
    node.ctl("expire", "set", user, "INBOX", "never")
    node.ctl("expire", "set", domain, "INBOX", "1")
    days_pass(node, 2)
    node.ctl("expire", "remove", user, "INBOX")
    node.ctl("expire", "run", "--user", user)
    node.ctl("expire", "remove", domain, "INBOX")
    return [user]


def deleted_at_source(node, user, copy, follow):
    source = FaultyImap({"INBOX": {1: None, 2: None}}, uidnext=3)
    try:
        copy(source.url)
        wait_for(lambda: len(stored(node, user)[1]) == len(MAIL), 60, "the mail is not copied")
        source.mailboxes["INBOX"].clear()
        follow(source.url)
    finally:
        source.stop()
    return [user]


def imported(node, user):
    def copy(url):
        node.ctl("import", url, "--user", user, "--password-stdin", "--allow-deletions", text="secret\n")
    return deleted_at_source(node, user, copy, copy)


def cut_over(node, user):
    def start(url):
        node.ctl("migration", "start", DOMAIN, url, "--user", user, "--password-stdin", text="secret\n")
        wait_for(lambda: ask(node, "migration", "status", DOMAIN)["users"][0]["state"] == "in-step", 60, "the first copy is not complete")

    def cut(_):
        node.ctl("migration", "cutover", DOMAIN, "--user", user, "--allow-deletions", "--yes")
    return deleted_at_source(node, user, start, cut)


def purged(node, user):
    filled(node, user)
    return ["--purge", str(ask(node, "mail", "purge", "--user", user, "--subject", "number", "--yes")["purge"])]


def removed(node, user):
    filled(node, user)
    node.ctl("user", "remove", user, "--yes")
    return [user]


RECIPES = {"expire set": expired, "expire run": expired, "expire remove": expired_without_exception, "import": imported,
           "migration cutover": cut_over, "mail purge": purged, "user remove": removed}


def messages_of(node, user):
    return 0 if node.ctl("user", "show", user, ok=False).returncode else ask(node, "user", "show", user)["messages"]


def room_is_undone(node, undo):
    """Nobody can log in to a room, so it has no recipe. dav_leavers.py checks its bookings."""
    room = f"room@{DOMAIN}"
    node.ctl("room", "add", room)
    smtp = Smtp(node)
    smtp.send("sam@far.example", [room], MAIL[0])
    smtp.quit()
    node.ctl("room", "remove", room, "--yes")
    check(messages_of(node, room) == 0, "room remove has destroyed nothing")
    node.ctl(*undo.split(), room)
    check(messages_of(node, room) == 1, f"{undo} has not undone room remove")


def the_others_are_undone(node, operations):
    room_is_undone(node, operations.pop("room remove")[1])
    for command, (_, undo, _) in operations.items():
        check(command in RECIPES, f"{command}: add a recipe that shows that `{undo}` undoes it")
        user = add_user(node, command.replace(" ", "-"))
        arguments = RECIPES[command](node, user)
        check(messages_of(node, user) == 0, f"{command} has destroyed nothing")
        node.ctl(*undo.split(), *arguments)
        texts = sorted(stored(node, user)[1].values())
        check(texts == MAIL, f"{undo} has not undone {command}: {texts}")


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    node = t.cluster(nodes=1, env=clock.env).nodes[0]
    node.clock = clock
    node.ctl("domain", "add", DOMAIN)
    declared = declarations(node)
    check({"user remove", "queue cancel"} <= declared.keys(), f"the help does not show the declarations: {sorted(declared)}")
    final_ones_ask(t, node, {command: d for command, d in declared.items() if not d[1]})
    harmless_uses_do_not_ask(t, node)
    the_others_are_undone(node, {command: d for command, d in declared.items() if d[1]})
