"""A required second factor, with oathtool's codes: enrollment, every way in which a password alone could act, the report, apply."""
import json
import os
import shutil

from support.api import PREFIX, Api
from support.checks import equal
from support.cluster import PASSWORD, TOP, check, wait_for
from support.mailctl import ask
from support.manual import mailctl_lines
from support.sessions import login, refused, wait_closed
from support.totp import App, enrolled
from support.web_logins import NEW, ended, expect, logged_in, manual, status

ANN, BOB, CY, ROOT = (f"{name}@example.org" for name in ("ann", "bob", "cy", "root"))
BOSS, EVE, FAY = (f"{name}@example.net" for name in ("boss", "eve", "fay"))
WHILE_ENROLLING = {"session show", "session end", "session reauthenticate", "user totp enroll", "user totp confirm"}


def require(node, scope, *roles):
    return ask(node, "user", "totp", "policy", scope, *roles)


def listed(node, choice, *domain):
    return {row["address"] for row in ask(node, "user", "list", *domain, "--totp", choice)["users"]}


def enroll(api, user):
    app = App(api.call("user totp enroll", address=user)["uri"])
    app.keep(json.dumps(api.call("user totp confirm", address=user, code=app.current())))
    return app


def is_confined(api):
    shown = api.call("session show")
    return shown["must_enroll"] and shown["role"] == "user"


def everything_else_is_refused(api):
    anonymous = {name for name, (_, _, operation) in api.operations().items() if operation.get("security") == []}
    equal(set(api.call("session show")["operations"]), WHILE_ENROLLING | anonymous)
    others = {name: route for name, route in api.operations().items() if name not in WHILE_ENROLLING | anonymous}
    check(len(others) > 100, f"only {len(others)} operations")
    for name, (method, path, _) in others.items():
        path = path.replace("{address}", ROOT).replace("{", "").replace("}", "")
        response = api.request(method, path if path.startswith(PREFIX) else PREFIX + path)
        equal((name, response.status, response.json()["code"]), (name, 403, "enrollment-required"))


def by_role(a, b):
    console, thief = logged_in(a, ROOT), logged_in(b, ROOT)
    phone = ask(a, "user", "app-password", "add", ROOT)["password"]
    token = Api.with_token(a)
    own, by_app, ordinary = login(b, "imap", PASSWORD, ROOT), login(b, "imap", phone, ROOT), login(b, "imap", PASSWORD, ANN)
    a.ctl(*mailctl_lines(manual(), "Require a second factor")[0].split())
    wait_closed([own])
    check(by_app.is_open() and ordinary.is_open(), "the requirement has closed a session that it does not concern")
    a.ctl("user", "app-password", "policy", ROOT, "optional")
    equal(ask(b, "user", "app-password", "policy", ROOT), {"scope": ROOT, "policy": "required", "set_by": "second-factor"})
    refused(b, "submission", PASSWORD, user=ROOT)
    token.call("user list")
    check(is_confined(console.on(b)) and is_confined(logged_in(b, ROOT, listener="web")), "a login without a second factor is not confined")
    check(not is_confined(logged_in(b, ANN)), "a user without a role is confined")
    everything_else_is_refused(console.on(b))
    expect(console.refused("user totp enroll", address=ANN), 403, "denied")
    expect(Api(b).refused("password change", address=ROOT, current=PASSWORD, password=NEW), 403, "enrollment-required")
    console.call("session reauthenticate", password=PASSWORD)
    console.call("user totp enroll", address=ROOT)
    check(is_confined(console), "an unconfirmed enrollment counts")

    app = enroll(console, ROOT)
    console.on(b).call("user list")
    ended(thief, "a login that never presented the second factor")
    expect(Api(b).refused("session create", address=ROOT, password=PASSWORD), 401, "totp-required")
    logged_in(b, ROOT, code=app.next()).on(a).call("user list")
    expect(console.refused("user totp remove", address=ROOT), 409, "conflict")
    equal({key: ask(b, "user", "totp", "show", ROOT)[key] for key in ("enabled", "required")}, {"enabled": True, "required": True})
    console.call("session password", current=PASSWORD, password=NEW, code=app.recovery[0])
    console.call("user list")
    refused(b, "imap", NEW, user=ROOT)
    a.ctl("user", "totp", "remove", ROOT, "--yes")
    ended(console, "the removal of the second factor")
    check(is_confined(logged_in(b, ROOT, NEW)), "no enrollment follows the removal")


def new_role(a, b):
    line = json.dumps({"grant": CY, "role": "administrator"})
    for user, words, text in (BOB, ["role", "grant", BOB, "administrator"], None), (CY, ["apply", "-", "--yes"], line):
        session, api = login(b, "imap", PASSWORD, user), logged_in(b, user)
        a.ctl(*words, text=text)
        wait_closed([session])
        check(is_confined(api), f"{words}: the login is not confined")
        a.ctl("role", "revoke", user)
        check(not is_confined(api), "the login stays confined without the role")


def by_domain(a, b):
    app = enrolled(a, FAY)
    proven, session = logged_in(b, FAY, code=app.recovery[0]), login(b, "pop3", PASSWORD, EVE)
    a.ctl("apply", "-", "--yes", text=json.dumps({"domain": "example.net", "totp_required": ["all"]}))
    wait_closed([session])
    check(status(proven) == 200 and not is_confined(proven), "a login with a code has ended")
    check(is_confined(logged_in(b, EVE)) and not is_confined(logged_in(b, ANN)), "the requirement does not follow the domain")

    secret = ask(a, "user", "reset-link", FAY)["path"].rsplit("/", 1)[1]
    Api(b).call("link redeem", secret=secret, password=NEW)
    expect(Api(b).refused("session create", address=FAY, password=NEW), 401, "totp-required")

    boss = logged_in(b, BOSS)
    enroll(boss, BOSS)
    equal(boss.call("user totp policy show", scope="example.net")["effective"], ["all"])
    for scope in "example.net", "cluster":
        expect(boss.refused("user totp policy", scope=scope, roles=["none"]), 403, "denied")
    expect(boss.refused("user totp policy show", scope="example.org"), 403, "denied")
    equal([row["address"] for row in boss.call("user list", totp="missing")["users"]], [EVE])
    equal((listed(b, "missing"), listed(b, "on"), listed(b, "off", "example.org")), ({EVE, ROOT}, {BOSS, FAY}, {ANN, BOB, CY, ROOT}))
    pages = Api.with_token(a).pages("user list", totp="missing", limit=1)
    equal([[row["address"] for row in page["users"]] for page in pages], [[EVE], [ROOT]])

    a.ctl("domain", "rename", "example.net", "renamed.example")
    check(is_confined(logged_in(b, EVE)), "a domain rename lifts the requirement")
    wait_for(lambda: listed(b, "missing", "renamed.example") == {"eve@renamed.example"}, 60, lambda: listed(b, "missing"))
    equal(require(a, "renamed.example", "none")["effective"], ["administrator", "domain-administrator"])
    refused(b, "imap", PASSWORD, user=BOSS)
    login(b, "imap", PASSWORD, EVE)


def export_and_bad_input(node):
    require(node, "example.org", "auditor", "helpdesk", "auditor")
    exported = node.ctl("export").stdout
    equal({line.get("domain"): line["totp_required"] for line in map(json.loads, exported.splitlines()) if "totp_required" in line},
          {None: ["administrator", "domain-administrator"], "example.org": ["helpdesk", "auditor"]})
    for words, code in ((["cluster", "user"], 2), (["cluster", "none", "all"], 2), (["cluster", "auditor", "none"], 2), ([ANN, "all"], 2),
                        (["none.example", "all"], 3)):
        equal((words, node.ctl("user", "totp", "policy", *words, ok=False).returncode), (words, code))
    for value in "all", ["root"], [1], True:
        r = node.ctl("apply", "-", "--yes", text=json.dumps({"cluster": True, "totp_required": value}), ok=False)
        check(r.returncode and "totp_required" in r.stderr, f"{value}: {r.stdout}{r.stderr}")
    equal(node.ctl("export").stdout, exported)
    for scope in "cluster", "example.org":
        require(node, scope, "none")
    check("totp_required" not in node.ctl("export").stdout, "a lifted requirement is exported")
    node.ctl("apply", "-", "--yes", text=exported)
    equal(require(node, "example.org")["effective"], ["administrator", "domain-administrator", "helpdesk", "auditor"])
    for line in mailctl_lines(manual(), "Require a second factor"):
        node.ctl(*line.split())


def before_finalize(t):
    """A node of 0.4.0 would not enforce it."""
    folder = t.folder("0.4.0")
    shutil.unpack_archive(os.path.join(TOP, "tests", "cluster", "releases", "0.4.0.tar.xz"), folder)
    cluster = t.woken(folder)
    cluster.wait_well()
    node = cluster.nodes[0]
    line = json.dumps({"cluster": True, "totp_required": ["all"]})
    for words, text in (["user", "totp", "policy", "cluster", "all"], None), (["apply", "-", "--yes"], line):
        r = node.ctl(*words, text=text, ok=False)
        check(r.returncode and "mailctl upgrade finalize" in r.stderr, f"{words} in format 3: {r.stdout}{r.stderr}")
    node.ctl("upgrade", "finalize", "--yes")
    equal(require(node, "cluster")["effective"], [])
    equal(require(node, "cluster", "all")["effective"], ["all"])


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    a, b, _ = cluster.nodes
    lines = [{"domain": "example.org"}, {"domain": "example.net"}]
    lines += [{"user": user, "password": PASSWORD} for user in (ANN, BOB, CY, ROOT, BOSS, EVE, FAY)]
    lines += [{"grant": ROOT, "role": "administrator"}, {"grant": BOSS, "role": "domain-administrator", "domains": ["example.net"]}]
    a.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    for step in by_role, new_role, by_domain:
        step(a, b)
        t.say(step.__name__)
    export_and_bad_input(a)
    cluster.verify()
    before_finalize(t)
