"""Every part of an account through each pair of life-cycle events, and then through a removal and an interrupted restore.

The parts are those of store/account_parts.def. tests/unit/node/test_transfer.c interrupts the load at every command."""
import concurrent.futures
import itertools
import os

from support.account_parts import BOB, BOSS, DOMAIN, FILLED, User, interrupt, parts_of, same_parts, table_check
from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap
from support.mailboxes import counts
from support.mailctl import fails, outcome
from support.sessions import refused
from support.smtp import rcpt_code
from support.upgrading import in_format_of
from support.users import shown, user_add


# ---- events ----

def rename(u):
    u.ctl("user rename", "new." + u.address)
    u.address = "new." + u.address


def leave(u):
    u.ctl("user leave", "--hand-to", BOSS, "--forward", BOSS, "--reply", "Has left")
    u.has_left = True


def reinstate(u):
    if not u.has_left:
        leave(u)
    u.ctl("user reinstate")
    u.has_left = False


EVENTS = {"hold": lambda u: u.ctl("user hold"), "lock": lambda u: u.ctl("user lock"), "rename": rename, "leave": leave,
          "reinstate": reinstate, "secure": lambda u: u.ctl("user secure", "--yes")}


def standing(u):
    """What the events have made of the account."""
    user = u.ctl("user show")
    return user["state"], user["held"], user.get("leaver")


def reopen(u):
    """Undoes the events as far as an operator can, so that the user can log in and be removed."""
    if u.has_left:
        u.ctl("user reinstate")
    if "hold" in u.events:
        u.ctl("user release", "--yes")
    if "secure" in u.events:
        u.ctl("user passwd", "--password-stdin", text=PASSWORD + "\n")
    if {"lock", "secure"} & set(u.events):
        u.ctl("user unlock")


# ---- steps ----

def crossings(t, cluster, folder):
    node = cluster.nodes[0]
    histories = [events for n in range(3) for events in itertools.permutations(EVENTS, n)]
    if t.quick:
        histories = [events for events in histories if len(events) < 2 or not {"hold", "lock"} & set(events)]
    users = [User(node, *numbered) for numbered in enumerate(histories)]
    for u in users:
        user_add(node, u.address)
    empty, = parts_of(node, users[:1])
    for u in users:
        with u.logged_in():
            for part in FILLED.values():
                part.fill(u)
        for event in u.events:
            EVENTS[event](u)
    standings = [standing(u) for u in users]
    node.ctl("backup", "run", folder, "--plain")
    for u in users:
        reopen(u)
    before = parts_of(node, users)
    filled, secured = before[0], before[histories.index(("secure",))]
    for name, part in FILLED.items():
        check(filled[name] != empty[name], f"the filler of {name} has no effect: {empty[name]}")
        check((secured[name] != filled[name]) == part.secured, f"user secure makes {secured[name]} of {name}: {filled[name]}")
    for u, parts in zip(users, before):
        same_parts(u, "undone", parts, secured if "secure" in u.events else filled)
    t.say(f"{len(users)} histories")

    for u in users:
        u.ctl("user remove", "--yes")
        u.ctl("user reinstate")
    for u, parts, expected in zip(users, parts_of(node, users), before):
        same_parts(u, "reinstated", parts, {**expected, "roles": empty["roles"]})

    for u in users:
        u.ctl("user erase", "--yes")
        interrupt(node, folder, u.address)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(node.ctl, "backup", "restore", "--yes", folder, ok=False)
        wait_for(lambda: shown(node, min(u.address for u in users)), 120, "no user is restored", every=0.01)
        node.kill()
    node.start()
    cluster.wait_well()
    # Something is missing unless the first run has re-created the users on hold.
    missing = outcome(node, "backup", "restore", "--yes", folder).get("incomplete", [])
    check(all("on legal hold" in sentence for sentence in missing), missing)
    for u, expected in zip(users, standings):
        check(standing(u) == expected, f"{u.events}: restored as {standing(u)}, and was {expected}")
        reopen(u)
    for u, parts, expected in zip(users, parts_of(node, users), before):
        same_parts(u, "restored", parts, {name: (expected if part.restored else empty)[name] for name, part in FILLED.items()})


def unfinished(cluster):
    return [user for notice in cluster.status()["notices"] if notice["code"] == "restore-unfinished" for user in notice["users"]]


def abandoned(cluster, folder):
    node, user = cluster.nodes[0], User(None, 0, ()).address
    node.ctl("user", "erase", user, "--yes")
    interrupt(node, folder, user)
    check(unfinished(cluster) == [user], cluster.status())
    for command in "user list", "share list", "sieve list", "sender list", "sieve forwards":
        check(user not in node.ctl(*command.split()).stdout, f"{command} shows a hidden user")
    refused(node, "imap", PASSWORD, user=user)
    check(rcpt_code(node, user) == rcpt_code(node, "alias." + user) == 451, "mail for a hidden user is not deferred")
    fails(node, "no such user", "user", "unlock", user)
    for command in (f"share add % {BOB}", f"share add {BOSS} {BOB} %", f"share remove {BOB} %", "share remove %", "share list %",
                    f"share create new@{DOMAIN} %", f"share create % {BOB}", "user show %", "user references %", "user lock %",
                    "user quota % 1G", "user hold %", "user release %", "user retention % 5", "user name % Ann", "user leave %",
                    f"user leave {BOB} --hand-to %", "user reinstate %", "user secure %", f"user rename % new@{DOMAIN}",
                    f"user forward % {BOB}", "user vacation % --off", "user protocols % --imap off", "user credentials revoke %",
                    "user app-password add % phone", "user totp remove %", "user reset-link %", "role grant % helpdesk", "role revoke %",
                    "expire set % INBOX 5", "session kick %", "sieve deactivate %", "undelete list %", f"alias add % {BOB}"):
        r = node.ctl(*command.replace("%", user).split(), "--yes", ok=False)
        check(r.returncode in (3, 5), f"{command}: {r}")
    check("All mail is deleted" in node.ctl("user", "remove", user, "--preview").stdout, "the preview leaves out a hidden user")
    r = node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n", ok=False)
    check(r.returncode and "unfinished restore" in r.stderr, r)
    node.ctl("user", "remove", user, "--yes")
    check(not unfinished(cluster) and rcpt_code(node, user) == 550, "the hidden user is not removed")
    cluster.verify()


def interrupted_in_format_4(t):
    """A restore that an earlier release has begun is completed after the upgrade."""
    active, locked, folder = f"active@{DOMAIN}", f"locked@{DOMAIN}", os.path.join(t.dir, "old-backup")
    with in_format_of(t, "0.5.0") as node:
        node.ctl("domain", "add", DOMAIN)
        for user in active, locked:
            user_add(node, user)
            imap = Imap(node, user)
            imap.do("CREATE Work")
            for mailbox in "Drafts", "Work":
                imap.append(mailbox, b"Subject: kept\r\n\r\ntext\r\n")
            imap.logout()
        node.ctl("user", "lock", locked, "--yes")
        node.ctl("backup", "run", folder)
        for user in active, locked:
            node.ctl("user", "remove", user, "--yes")
            interrupt(node, folder, user)
    for user in active, locked:
        check(shown(node, user)["state"] != "active", shown(node, user))
        node.ctl("backup", "restore", folder, "--user", user)
    Imap(node, active).logout()
    refused(node, "imap", PASSWORD, user=locked)
    check(counts(node, active) == counts(node, locked) == {"Drafts": 1, "Work": 1}, counts(node, locked))


def run(t):
    table_check()
    cluster, folder = t.cluster(nodes=1, settings=["limits.password_cost=1"]), os.path.join(t.dir, "backup")
    cluster.nodes[0].ctl("domain", "add", DOMAIN)
    for user in BOB, BOSS:
        user_add(cluster.nodes[0], user)
    crossings(t, cluster, folder)
    abandoned(cluster, folder)
    interrupted_in_format_4(t)
