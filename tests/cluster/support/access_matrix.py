"""The ways of losing access, and which of the credentials in credentials.py each must end."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

from support.cluster import Failure, check, wait_for
from support.credentials import Connection, Domain
from support.ldap import Slapd

NEW = "a rather different passphrase"
USERS = ("ann", "al", "dee", "di")
LOCAL = {"password", "cached password", "password connection"}
DIRECTORY = {"directory password", "cached directory password", "directory connection"}
APP = {"app password", "app password connection"}
OAUTH = {"oauth token", "cached oauth token", "oauth token without a name", "oauth connection"}
LOCAL_WEB = {"web login", "sso web login", "web stream"}
WEB = LOCAL_WEB | {"directory web login"}
LINKS = {"link", "link for another user"}
TOKENS = {"api token", "api token of a token", "token stream"}
MAIL = LOCAL | DIRECTORY | APP | OAUTH
CONNECTIONS = {name for name in MAIL if name.endswith("connection")}
OWN = MAIL | WEB | LINKS
OTHERS = {"bystander", "domain's api token", "domain's auditor token"}
PROTOCOLS_OFF = ("--imap", "off", "--pop3", "off", "--submission", "off", "--managesieve", "off")


def each(*words, users=USERS):
    """A command for each user, whose address takes the place of "@"."""
    return lambda d: [d.ctl(*(d.address(user) if word == "@" else word for word in words)) for user in users]


def domain(*words):
    return lambda d: d.ctl(*(d.name if word == "@" else word for word in words))


def directory(action):
    return lambda d: [action(d.slapd, d.uid(user)) for user in ("dee", "di")]


def passwords_set(d):
    for user in "ann", "al":
        d.ctl("user", "passwd", d.address(user), "--password-stdin", text=NEW + "\n")


def newer_login(d):
    with contextlib.closing(d.connect(d.admin, "dee", NEW)) as connection:
        check(connection.accepted, "the new directory password is refused")


def users_rename(d):
    for user in "ann", "al":
        d.logins[user] = d.address(f"new-{user}")
        d.ctl("user", "rename", d.address(user), d.logins[user])


def domain_rename(d):
    d.ctl("domain", "rename", d.name, f"new-{d.name}")
    d.logins = {user: f"{user}@new-{d.name}" for user in d.logins}


def outlive_clock_skew(d):
    wait_for(lambda: time.time() > d.created_s + 6, 60, "the clock stands still")


DIRECTORY_CHANGE = directory(lambda slapd, uid: slapd.set_password(uid, NEW))
REMOVE = each("user", "remove", "@")
# What happens, and the credentials that end with it. All others must keep working. Users who are added again get the same password.
LOSSES = {
    "nothing": ([], set()),
    "sending suspended": ([each("user", "lock", "@", "--only-sending")], set()),
    "lock": ([each("user", "lock", "@")], OWN),
    "lock with mail refused": ([each("user", "lock", "@", "--refuse-mail")], OWN),
    "lock, unlock": ([each("user", "lock", "@"), each("user", "unlock", "@")], CONNECTIONS | WEB | {"link"}),
    "removal": ([REMOVE], OWN),
    "address reused": ([REMOVE, outlive_clock_skew, lambda d: d.local_add("ann", "al"), Domain.sync],
                       CONNECTIONS | APP | OAUTH | WEB | LINKS),
    "rename": ([users_rename], OAUTH | CONNECTIONS - DIRECTORY),
    "new password": ([passwords_set], LOCAL | CONNECTIONS - DIRECTORY | LOCAL_WEB | {"link"}),
    "kick": ([each("session", "kick", "@")], CONNECTIONS | WEB),
    "web logins removed": ([each("user", "web-login", "remove", "@")], WEB),
    "app password removed": ([each("user", "app-password", "remove", "@", "Phone", users=["ann"])], APP),
    "token removed": ([lambda d: d.ctl("token", "remove", f"made-{d.number}")], {"api token", "token stream"}),
    "role revoked": ([each("role", "revoke", "@", users=["ann"])], LINKS | {"web stream"}),
    "protocols off": ([each("user", "protocols", "@", *PROTOCOLS_OFF)], MAIL),
    "other networks": ([each("user", "networks", "@", "--all", "192.0.2.0/24")], MAIL | WEB),
    "own network": ([each("user", "networks", "@", "--all", "127.1.0.0/16")], set()),
    "app passwords required": ([each("user", "app-password", "policy", "@", "required")], LOCAL | DIRECTORY),
    "credentials revoked": ([each("user", "credentials", "revoke", "@")], APP | OAUTH | TOKENS | {"link for another user"}),
    "secured": ([each("user", "secure", "@")], OWN | TOKENS),
    "secured, unlock": ([each("user", "secure", "@"), DIRECTORY_CHANGE, each("user", "unlock", "@")], OWN | TOKENS),

    "entry disabled": ([directory(Slapd.disable), Domain.sync], DIRECTORY | {"directory web login"}),
    "entry deleted": ([directory(lambda slapd, uid: slapd.delete(slapd.dn(uid))), Domain.sync], DIRECTORY | {"directory web login"}),
    "new directory password, sync": ([DIRECTORY_CHANGE, Domain.sync], DIRECTORY | {"directory web login"}),
    "new directory password, login": ([DIRECTORY_CHANGE, newer_login], DIRECTORY | {"directory web login"}),

    "domain suspended": ([domain("domain", "suspend", "@")], OWN | OTHERS - {"domain's auditor token"}),
    "domain suspended, resumed": ([domain("domain", "suspend", "@"), lambda d: connections_end(d), domain("domain", "resume", "@")],
                                  CONNECTIONS | WEB | LINKS),
    "domain's protocols off": ([domain("domain", "protocols", "@", *PROTOCOLS_OFF)], MAIL | {"bystander"}),
    "domain's mail networks": ([domain("domain", "networks", "@", "--all", "::/0", "--web", "any")], MAIL | {"bystander"}),
    "domain requires app passwords": ([domain("user", "app-password", "policy", "@", "required")], LOCAL | DIRECTORY | {"bystander"}),
    # A login without a second factor stays, but only to enroll one.
    "domain requires a second factor": ([domain("user", "totp", "policy", "@", "all")], LOCAL | DIRECTORY | {"bystander", "web stream"}),
    "provider removed": ([domain("oidc", "remove", "@")], OAUTH | {"sso web login"}),
    "directory removed": ([domain("directory", "remove", "@")], DIRECTORY | {"directory web login"}),
    "domain renamed": ([domain_rename], set()),
    "domain name reused": ([each("user", "remove", "@", users=[*USERS, "bob"]), domain("domain", "remove", "@"), outlive_clock_skew,
                            Domain.create], CONNECTIONS | APP | OAUTH | WEB | LINKS | {"domain's api token", "domain's auditor token"}),
}


def connections_end(d):
    """Nodes check connections shortly after a change, so a suspension must last until then."""
    wait_for(lambda: not any(held.is_open() for held in d.held.values() if isinstance(held, Connection)), 60, "a connection stays open")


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


def row(nodes, slapd, provider, loss, **options):
    """Returns a text for each wrong cell."""
    steps, ended = LOSSES[loss]
    with contextlib.closing(Domain(nodes, slapd, provider)) as d:
        d.credentials_issue()
        for step in steps:
            step(d)
        wrong = mismatches(d, ended, **options)
    return [f"{loss}: {name} {'still works' if name in ended else 'has ended'} on {node}" for name, node in wrong]
