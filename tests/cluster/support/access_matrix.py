"""The ways of losing access, and which of the credentials in credentials.py each must end."""
import contextlib
import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from support.cluster import PASSWORD, Failure, check, wait_for
from support.credentials import USERS, Connection, Domain
from support.ldap import Slapd
from support.totp import enrolled, login_code

NEW = "a rather different passphrase"
WITHOUT_ROLE = [user for user in USERS if user != "ada"]
LOCAL = {"password", "cached password", "password connection"}
DIRECTORY = {"directory password", "cached directory password", "directory connection"}
APP = {"app password", "app password connection"}
OAUTH = {"oauth token", "cached oauth token", "oauth token without a name", "oauth connection"}
LOCAL_WEB = {"web login", "sso web login", "web stream"}
WEB = LOCAL_WEB | {"directory web login"}
LINKS = {"link", "link for another user", "link of a token", "link of a program's token"}
TOKENS = {"api token", "api token of a token", "token stream"}
PERSONAL = TOKENS | {"link for another user", "link of a token"}
PROGRAMS = {"program's token", "token of a program's token", "converted token", "link of a program's token"}
MAIL = LOCAL | DIRECTORY | APP | OAUTH
CONNECTIONS = {name for name in MAIL if name.endswith("connection")}
OWN = MAIL | WEB | {"link"}
OTHERS = {"bystander", "domain's api token", "domain's auditor token"}
BACKUP_LOCK = threading.Lock()
PROTOCOLS_OFF = ("--imap", "off", "--pop3", "off", "--submission", "off", "--managesieve", "off")
PROTOCOLS_ON = tuple("on" if word == "off" else word for word in PROTOCOLS_OFF)


def each(*words, users=USERS):
    """A command for each user, whose address takes the place of "@"."""
    return lambda d: [d.ctl(*(d.address(user) if word == "@" else word for word in words)) for user in users]


def domain(*words):
    return lambda d: d.ctl(*(d.name if word == "@" else word for word in words))


def directory(action):
    return lambda d: [action(d.slapd, d.uid(user)) for user in d.in_directory]


def role_revoke_by_apply(d):
    d.ctl("apply", "-", text=json.dumps({"grant": d.address("ada"), "role": "none"}))


def users_reinstate(d):
    for user in d.local:
        d.ctl("user", "remove", d.address(user))
        d.ctl("user", "reinstate", d.address(user))


def restored_after(*steps):
    """A backup, the steps, and then the removal and the restore of the local users."""
    def step(d):
        folder = os.path.join(d.admin.cluster.dir, f"backup-{d.number}")
        with BACKUP_LOCK:
            d.ctl("backup", "run", folder, "--plain")
            for before_removal in steps:
                before_removal(d)
            for user in d.local:
                d.ctl("user", "remove", d.address(user))
                d.ctl("backup", "restore", folder, "--user", d.address(user), "--into-new-account")
    return step


def links_redeem(d):
    for user in d.local:
        secret = d.ctl("user", "reset-link", d.address(user))["path"].rpartition("/")[2]
        d.api().call("link redeem", secret=secret, password=NEW)


def own_passwords_change(**choice):
    def step(d):
        for user in d.local:
            code = {"code": login_code(d.admin, d.address(user))} if user == "ada" else {}
            d.api().call("password change", address=d.address(user), current=PASSWORD, password=NEW, **choice, **code)
    return step


def second_factors_enroll(d):
    for user in WITHOUT_ROLE:
        enrolled(d.admin, d.address(user))


def passwords_set(d):
    for user in d.local:
        d.ctl("user", "passwd", d.address(user), "--password-stdin", text=NEW + "\n")


def newer_login(d):
    with contextlib.closing(d.connect(d.admin, "dee", NEW)) as connection:
        check(connection.accepted, "the new directory password is refused")


def users_rename(d):
    for user in d.local:
        d.logins[user] = d.address(f"new-{user}")
        d.ctl("user", "rename", d.address(user), d.logins[user])


def domain_rename(d):
    d.ctl("domain", "rename", d.name, f"new-{d.name}")
    d.logins = {user: f"{user}@new-{d.name}" for user in d.logins}


def token_streams_close(d):
    """A stream checks its token at intervals, so it may or may not notice a short pause."""
    for node in d.nodes:
        d.held.pop(("token stream", node)).close()


def outlive_clock_skew(d):
    wait_for(lambda: time.time() > d.created_s + 6, 60, "the clock stands still")


class Loss(NamedTuple):
    """An event, and the credentials that stop with it. All others must keep working. Those that are `paused` must work again after
    `undo`. With a title, it is a row of the manual's table (access_table.py)."""
    steps: list
    stops: set
    title: str = ""
    undo: list = ()
    paused: set = frozenset()
    users: str = "all"  # whom it is for: "all", "local", or "directory", for which the domain has no local users but bob


DIRECTORY_CHANGE = directory(lambda slapd, uid: slapd.set_password(uid, NEW))
REMOVE = each("user", "remove", "@")
ADMINISTRATOR_AGAIN = each("role", "grant", "@", "administrator", users=["ada"])
LOCKED_OUT = OWN | PERSONAL
PAUSED_BY_LOCK = LOCKED_OUT - WEB - {"link"}
NEW_PASSWORD = LOCAL | CONNECTIONS - DIRECTORY | LOCAL_WEB | {"link"}
ENDED_BY_USER_RESTORE = CONNECTIONS - DIRECTORY | OAUTH | LOCAL_WEB | {"link"} | PERSONAL
REVOKED = PERSONAL | PROGRAMS
# Users who are added again get the same password.
LOSSES = {
    "nothing": Loss([], set()),
    "sending suspended": Loss([each("user", "lock", "@", "--only-sending")], set(), "`user lock --only-sending`"),
    "lock": Loss([each("user", "lock", "@")], LOCKED_OUT, "`user lock`", [each("user", "unlock", "@")], PAUSED_BY_LOCK),
    "lock with mail refused": Loss([each("user", "lock", "@", "--refuse-mail")], LOCKED_OUT),
    "lock, unlock": Loss([token_streams_close, each("user", "lock", "@"), each("user", "unlock", "@")], CONNECTIONS | WEB | {"link"}),
    "entry of a directory user disabled": Loss([directory(Slapd.disable), Domain.sync], LOCKED_OUT - {"link"}, "Lock in the directory",
                                               [directory(Slapd.enable), Domain.sync], PAUSED_BY_LOCK, "directory"),
    "leave": Loss([each("user", "leave", "@")], LOCKED_OUT, "[`user leave`](leavers.md)", [each("user", "reinstate", "@")], PAUSED_BY_LOCK),
    "domain suspended": Loss([domain("domain", "suspend", "@")], LOCKED_OUT | OTHERS - {"domain's auditor token"}, "Domain suspended",
                             [domain("domain", "resume", "@")], PAUSED_BY_LOCK | OTHERS),
    "removal": Loss([REMOVE], LOCKED_OUT, "Removal"),
    "address reused": Loss([REMOVE, outlive_clock_skew, lambda d: d.local_add(*d.local), Domain.sync, ADMINISTRATOR_AGAIN],
                           LOCKED_OUT - (LOCAL | DIRECTORY) | CONNECTIONS),
    "user reinstated": Loss([outlive_clock_skew, users_reinstate, ADMINISTRATOR_AGAIN], ENDED_BY_USER_RESTORE,
                            "Removal, and `user reinstate`", users="local"),
    "user restored": Loss([outlive_clock_skew, restored_after()], ENDED_BY_USER_RESTORE, "Removal, and restore of the user", users="local"),
    "user restored after a reset": Loss([outlive_clock_skew, restored_after(passwords_set)], ENDED_BY_USER_RESTORE | LOCAL | APP,
                                        "Password reset, removal, and restore from an older backup", users="local"),
    "role changed": Loss([each("role", "grant", "@", "auditor", users=["ann", "ada"])], PERSONAL | {"link", "web stream"},
                         "Change or revocation of the role", [each("role", "revoke", "@", users=["ann"]), ADMINISTRATOR_AGAIN]),
    "role revoked": Loss([each("role", "revoke", "@", users=["ada"])], PERSONAL | {"web stream"}, undo=[ADMINISTRATOR_AGAIN]),
    "role revoked by apply": Loss([role_revoke_by_apply], PERSONAL | {"web stream"}, undo=[ADMINISTRATOR_AGAIN]),
    "same role granted": Loss([ADMINISTRATOR_AGAIN], set()),
    "new password": Loss([passwords_set], NEW_PASSWORD | APP, "Password reset by an operator", users="local"),
    "reset link": Loss([links_redeem], NEW_PASSWORD | APP, "Password reset by a link", users="local"),
    "own password": Loss([own_passwords_change()], NEW_PASSWORD, "The user changes the password, and keeps the devices", users="local"),
    "own password and devices": Loss([own_passwords_change(app_passwords="revoke")], NEW_PASSWORD | APP,
                                     "The user changes the password, and signs the devices out", users="local"),
    "new password of a directory user": Loss([DIRECTORY_CHANGE, Domain.sync], LOCAL | DIRECTORY | WEB, "New password in the directory",
                                             users="directory"),
    "rename": Loss([users_rename], OAUTH | CONNECTIONS - DIRECTORY, "Rename", users="local"),
    "kick": Loss([each("session", "kick", "@")], CONNECTIONS | WEB, "`session kick`"),
    "web logins removed": Loss([each("user", "web-login", "remove", "@")], WEB),
    "app password removed": Loss([each("user", "app-password", "remove", "@", "Phone", users=["ann"])], APP),
    "token removed": Loss([lambda d: d.ctl("token", "remove", f"made-{d.number}")], {"api token", "token stream", "link of a token"}),
    "protocols off": Loss([each("user", "protocols", "@", *PROTOCOLS_OFF)], MAIL, "Protocol turned off, for that protocol",
                          [each("user", "protocols", "@", *PROTOCOLS_ON)], MAIL),
    "other networks": Loss([each("user", "networks", "@", "--all", "192.0.2.0/24")], OWN | TOKENS,
                           "[Limit to networks](login-networks.md), from other networks",
                           [each("user", "networks", "@", "--all", "any")], OWN | TOKENS),
    "own network": Loss([each("user", "networks", "@", "--all", "127.1.0.0/16")], set()),
    "app passwords required": Loss([each("user", "app-password", "policy", "@", "required")], LOCAL | DIRECTORY, "App passwords required",
                                   [each("user", "app-password", "policy", "@", "optional")], LOCAL | DIRECTORY),
    "second factor": Loss([second_factors_enroll], LOCAL | DIRECTORY | WEB - {"web stream"},
                          "[Second factor](web-logins.md#second-factor-totp) turned on",
                          [each("user", "totp", "remove", "@", users=WITHOUT_ROLE)], LOCAL | DIRECTORY),
    "provider removed": Loss([domain("oidc", "remove", "@")], OAUTH | {"sso web login"}, "OpenID provider removed",
                             [Domain.provider_set], OAUTH | {"sso web login"}),
    "directory of all users removed": Loss([domain("directory", "remove", "@")], LOCAL | DIRECTORY | CONNECTIONS | WEB,
                                           "Directory removed", [Domain.directory_set], LOCAL | DIRECTORY | WEB, "directory"),
    "credentials revoked": Loss([each("user", "credentials", "revoke", "@")], APP | OAUTH | REVOKED, "`user credentials revoke`"),
    "secured": Loss([each("user", "secure", "@")], OWN | REVOKED, "`user secure`", [each("user", "unlock", "@")], DIRECTORY),
    "secured, unlock": Loss([each("user", "secure", "@"), DIRECTORY_CHANGE, each("user", "unlock", "@")], OWN | REVOKED),

    "entry disabled": Loss([directory(Slapd.disable), Domain.sync], DIRECTORY | {"directory web login"}),
    "entry deleted": Loss([directory(lambda slapd, uid: slapd.delete(slapd.dn(uid))), Domain.sync], DIRECTORY | {"directory web login"}),
    "new directory password, sync": Loss([DIRECTORY_CHANGE, Domain.sync], DIRECTORY | {"directory web login"}),
    "new directory password, login": Loss([DIRECTORY_CHANGE, newer_login], DIRECTORY | {"directory web login"}),
    "directory removed": Loss([domain("directory", "remove", "@")], DIRECTORY | {"directory web login"}),

    "domain's protocols off": Loss([domain("domain", "protocols", "@", *PROTOCOLS_OFF)], MAIL | {"bystander"}),
    "domain's mail networks": Loss([domain("domain", "networks", "@", "--all", "::/0", "--web", "any")], MAIL | {"bystander"}),
    "domain requires app passwords": Loss([domain("user", "app-password", "policy", "@", "required")], LOCAL | DIRECTORY | {"bystander"}),
    # A login without a second factor stays, but only to enroll one.
    "domain requires a second factor": Loss([domain("user", "totp", "policy", "@", "all")], LOCAL | DIRECTORY | {"bystander"}),
    "domain renamed": Loss([domain_rename], set()),
    "domain name reused": Loss([each("user", "remove", "@", users=[*USERS, "bob"]), domain("domain", "remove", "@"), outlive_clock_skew,
                                Domain.create],
                               LOCKED_OUT - (LOCAL | DIRECTORY) | CONNECTIONS | {"domain's api token", "domain's auditor token"}),
}
# The scenario runs it last, as it ends the cluster.
CLUSTER_RESTORE = Loss([], WEB | LINKS, "Restore of the cluster")


def stays(held, expected, patience_s):
    """What should end gets time for that: nodes close connections in the background."""
    if not isinstance(held, Connection):
        return held.outlasts(1 if expected else max(2, patience_s // 2))
    with contextlib.suppress(Failure):
        wait_for(lambda: expected or not held.is_open(), patience_s, "")
    return held.is_open()


def mismatches(d, ended, only=None, patience_s=30):
    """[(credential, node's name)] that do not behave as expected."""
    cells = [(name, node) for name in d.probes for node in d.nodes if name in (only or d.probes)]
    with ThreadPoolExecutor(len(cells) or 1) as pool:
        works = dict(zip(cells, pool.map(lambda cell: d.probes[cell[0]](cell[1]), cells)))
    for cell in sorted(d.held, key=lambda cell: cell[0] not in ended):
        if not only or cell[0] in only:
            works[cell] = stays(d.held[cell], cell[0] not in ended, patience_s)
    check(only or ended <= {name for name, _ in works}, f"the table names unknown credentials: {ended}")
    return [(name, node.name) for (name, node), result in works.items() if result == (name in ended)]


def row(nodes, slapd, provider, name, **options):
    """Returns a text for each wrong cell."""
    loss, wrong = LOSSES[name], []
    with contextlib.closing(Domain(nodes, slapd, provider, all_in_directory=loss.users == "directory")) as d:
        def try_after(steps, when, stopped):
            for step in steps:
                step(d)
            wrong.extend(f"{when}: {credential} {'still works' if credential in stopped else 'has stopped'} on {node}"
                         for credential, node in mismatches(d, stopped, **options))

        d.credentials_issue()
        try_after(loss.steps, name, loss.stops)
        if loss.undo:
            d.close()
            try_after(loss.undo, f"{name}, undone", (loss.stops - loss.paused) & set(d.probes))
    return wrong
