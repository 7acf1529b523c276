"""What a second factor guards and who needs one, with oathtool's codes: every way in which a password alone could act, roles,
the policy and its report, apply, and the upgrade."""
import json
from concurrent.futures import ThreadPoolExecutor

from support import upgrading
from support.api import PREFIX, Api
from support.checks import equal
from support.cluster import PASSWORD, check, wait_for
from support.jmap import SESSION, Jmap
from support.ldap import Slapd
from support.mailctl import ask
from support.manual import mailctl_lines
from support.sessions import PROTOCOLS, Session, login, refused, wait_closed
from support.totp import App, enrolled
from support.web_logins import NEW, ended, expect, logged_in, manual, status

ANN, BOB, CY, ROOT = (f"{name}@example.org" for name in ("ann", "bob", "cy", "root"))
BOSS, EVE, FAY = (f"{name}@example.net" for name in ("boss", "eve", "fay"))
WHILE_ENROLLING = {"session show", "session end", "session reauthenticate", "user totp enroll", "user totp confirm"}
STAFF = ["administrator", "domain-administrator", "helpdesk", "auditor"]


def password_login(*args, **more):
    return logged_in(*args, second_factor=False, **more)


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


def problems(node, user):
    return " ".join(problem["text"] for problem in ask(node, "user", "show", user)["login_problems"])


def password_alone(a, b, user):
    sessions = [login(b, protocol, PASSWORD, user) for protocol in PROTOCOLS]
    own, thief = password_login(a, user), password_login(b, user)
    check("app password" in own.call("user totp enroll", address=user)["notes"][0], "the enrollment does not warn")
    login(b, "imap", PASSWORD, user)
    enroll(own, user)
    wait_closed(sessions)
    ended(thief, "a login that never presented the second factor")
    check("has none" in problems(b, user), problems(b, user))
    phone = own.call("user app-password add", address=user)["password"]
    a.ctl("user", "app-password", "policy", user, "optional")

    def http(path, password=PASSWORD):
        return Jmap(b, user, password).http("PROPFIND" if "dav" in path else "GET", path, headers={"Depth": "0"}).status
    with ThreadPoolExecutor(8) as pool:  # more attempts than throttling allows
        right = list(pool.map(lambda protocol: Session(b, protocol, PASSWORD, user).refusal, PROTOCOLS * 6))
        equal(list(pool.map(http, (SESSION, "/dav/"))), [401, 401])
        password_login(b, user, code=own.call("user totp recovery-codes", address=user)["recovery_codes"][0]["code"])
        wait_for(lambda: b.log_text().count(f'"login refused" account={user}') == 26, 30, b.log_tail)
        check(f'"login failed" account={user}' not in b.log_text(), "fail2ban would count the right password")
        equal(list(pool.map(lambda protocol: Session(b, protocol, "wrong", user).refusal, PROTOCOLS)) * 6, right)
    wait_for(lambda: f'"login failed" account={user}' in b.log_text(), 30, "fail2ban would not count a wrong password")
    wait_for(lambda: "tried the right password" in problems(a, user), 30, lambda: problems(a, user))
    for protocol in PROTOCOLS:
        login(b, protocol, phone, user)
    equal([http(SESSION, phone), http("/dav/", phone)], [200, 207])


def by_enrollment(t, a, b):
    local, synced = "local@staff.example", "synced@staff.example"
    a.ctl("domain", "add", "staff.example")
    a.ctl("user", "add", local, "--password-stdin", text=PASSWORD + "\n")
    with Slapd(t.folder("ldap")) as slapd:
        slapd.add_user("synced", synced)
        slapd.configure(a, "staff.example", "--sync-interval", "0")
        a.ctl("directory", "sync", "staff.example")
        for user in local, synced:
            password_alone(a, b, user)
            a.ctl("user", "totp", "remove", user, "--yes")
            login(b, "imap", PASSWORD, user)
            check("app password" not in problems(b, user), problems(b, user))


def by_role(a, b):
    console, thief = password_login(a, ROOT), password_login(b, ROOT)
    phone = ask(a, "user", "app-password", "add", ROOT)["password"]
    token = Api.with_token(a)
    own, by_app, ordinary = login(b, "imap", PASSWORD, ROOT), login(b, "imap", phone, ROOT), login(b, "imap", PASSWORD, ANN)
    equal(require(a, "cluster", "none")["effective"], STAFF)
    token.call("user list")
    check(is_confined(console.on(b)), "a login without a second factor is not confined")
    webmail = password_login(b, ROOT, listener="web")
    check(not is_confined(webmail) and Jmap(b, web=webmail).call("Mailbox/get")["list"], "the role alone closes webmail")
    equal(webmail.on(b, "https").refused("user list").status, 403)
    check(not is_confined(password_login(b, ANN)), "a user without a role is confined")
    everything_else_is_refused(console.on(b))
    expect(console.refused("user totp enroll", address=ANN), 403, "denied")
    console.call("session reauthenticate", password=PASSWORD)
    console.call("user totp enroll", address=ROOT)
    check(is_confined(console), "an unconfirmed enrollment counts")

    app = enroll(console, ROOT)
    console.on(b).call("user list")
    wait_closed([own])
    check(by_app.is_open() and ordinary.is_open(), "the enrollment has closed a session that it does not concern")
    a.ctl("user", "app-password", "policy", ROOT, "optional")
    equal(ask(b, "user", "app-password", "policy", ROOT), {"scope": ROOT, "policy": "required", "set_by": "second-factor"})
    ended(thief, "a login that never presented the second factor")
    expect(Api(b).refused("session create", address=ROOT, password=PASSWORD), 401, "totp-required")
    password_login(b, ROOT, code=app.next()).on(a).call("user list")
    expect(console.refused("user totp remove", address=ROOT), 409, "conflict")
    equal({key: ask(b, "user", "totp", "show", ROOT)[key] for key in ("enabled", "required")}, {"enabled": True, "required": True})
    console.call("session password", current=PASSWORD, password=NEW, code=app.recovery[0])
    console.call("user list")
    refused(b, "imap", NEW, user=ROOT)
    a.ctl("user", "totp", "remove", ROOT, "--yes")
    ended(console, "the removal of the second factor")
    check(is_confined(password_login(b, ROOT, NEW)), "no enrollment follows the removal")


def new_role(a, b):
    line = json.dumps({"grant": CY, "role": "auditor"})
    for user, words, text in (BOB, ["role", "grant", BOB, "helpdesk"], None), (CY, ["apply", "-", "--yes"], line):
        session = login(b, "imap", PASSWORD, user)
        a.ctl(*words, text=text)
        api = password_login(b, user)
        check(is_confined(api), f"{words}: the login is not confined")
        check(session.is_open() and login(b, "submission", PASSWORD, user), "the role alone affects mail clients")
        a.ctl("role", "revoke", user)
        check(not is_confined(api), "the login stays confined without the role")


def by_domain(a, b):
    app = enrolled(a, FAY)
    proven, session = password_login(b, FAY, code=app.recovery[0]), login(b, "pop3", PASSWORD, EVE)
    a.ctl("apply", "-", "--yes", text=json.dumps({"domain": "example.net", "totp_required": ["all"]}))
    wait_closed([session])
    check(status(proven) == 200 and not is_confined(proven), "a login with a code has ended")
    check(is_confined(password_login(b, EVE)) and not is_confined(password_login(b, ANN)), "the requirement does not follow the domain")
    expect(Api(b).refused("password change", address=EVE, current=PASSWORD, password=NEW), 403, "enrollment-required")

    secret = ask(a, "user", "reset-link", FAY)["path"].rsplit("/", 1)[1]
    Api(b).call("link redeem", secret=secret, password=NEW)
    expect(Api(b).refused("session create", address=FAY, password=NEW), 401, "totp-required")

    boss = password_login(b, BOSS)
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
    check(is_confined(password_login(b, EVE)), "a domain rename lifts the requirement")
    wait_for(lambda: listed(b, "missing", "renamed.example") == {"eve@renamed.example"}, 60, lambda: listed(b, "missing"))
    equal(require(a, "renamed.example", "none")["effective"], STAFF)
    refused(b, "imap", PASSWORD, user=BOSS)
    login(b, "imap", PASSWORD, EVE)


def export_and_bad_input(node):
    require(node, "example.org", "all")
    exported = node.ctl("export").stdout
    equal({line.get("domain"): line["totp_required"] for line in map(json.loads, exported.splitlines()) if "totp_required" in line},
          {"example.org": ["all"]})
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
    node.ctl("apply", "-", "--yes", text=json.dumps({"cluster": True, "totp_required": ["administrator"]}))  # an export of 0.8.0
    equal(require(node, "cluster"), {"scope": "cluster", "roles": [], "effective": STAFF})
    node.ctl("apply", "-", "--yes", text=exported)
    equal(require(node, "example.org")["effective"], ["all"])
    for line in mailctl_lines(manual(), "Require a second factor"):
        node.ctl(*line.split())


def upgrade(t):
    """The rules begin at finalize. The previous release's policy for single roles holds until then."""
    cluster = upgrading.previous_cluster(t, nodes=1, settings=["limits.password_cost=1"])
    node, (guarded, helpdesk, admin, _) = cluster.nodes[0], cluster.add_users(4)
    enrolled(node, guarded)
    for words in ["role", "grant", helpdesk, "helpdesk"], ["role", "grant", admin, "administrator"], \
            ["user", "totp", "policy", "cluster", "administrator"]:
        node.ctl(*words, "--yes")
    upgrading.upgrade(cluster)
    session, console = login(node, "imap", PASSWORD, guarded), password_login(node, helpdesk)
    console.call("user list")
    refused(node, "imap", PASSWORD, user=admin)
    affected = upgrading.affected(node)
    equal((affected["second-factor-password-refused"], affected["role-needs-second-factor"]), ([guarded], [helpdesk, admin]))
    upgrading.finalize(cluster)
    wait_closed([session])
    refused(node, "imap", PASSWORD, user=guarded)
    check(is_confined(console), "the role can be used without a second factor")
    for user in helpdesk, admin:
        login(node, "imap", PASSWORD, user)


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
    require(a, "example.org", "none")
    by_enrollment(t, a, b)
    cluster.verify()
    upgrade(t)
