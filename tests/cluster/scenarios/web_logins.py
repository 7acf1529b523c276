"""Web logins: cookies, CSRF, roles by port, the second factor, password changes, all that ends a login, and the loss of nodes."""
import concurrent.futures
import json
import os
import re
import subprocess

from support.addresses import ANN, BOB
from support.api import COOKIE, PREFIX, Api
from support.clock import Clock
from support.cluster import PASSWORD, check, needs, wait_for
from support.mail import Imap
from support.mailctl import ask
from support.restore import restored_node
from support.totp import enrolled, login_code
from support.web_logins import NEW, copy_of, ended, expect, logged_in, manual, status

CY, ROOT = "cy@example.org", "root@example.org"
DRIVER = """
define('INSTALL_PATH', '/var/lib/roundcube/');
require INSTALL_PATH . 'program/include/clisetup.php';
require_once INSTALL_PATH . 'plugins/password/password.php';
require_once INSTALL_PATH . 'plugins/password/drivers/httpapi.php';
echo (new rcube_httpapi_password())->save($argv[1], $argv[2], $argv[3]) === PASSWORD_SUCCESS ? 'changed' : 'failed';
"""


def cookies_and_csrf(a, b):
    api, credentials = Api(a), {"address": ANN.upper(), "password": PASSWORD}
    problem = api.refused("session show")
    check(problem.status == 401 and problem.headers["WWW-Authenticate"].startswith("Bearer"), problem)
    for headers, wanted in (({"Content-Type": "text/plain"}, 415), ({"Sec-Fetch-Site": "same-site"}, 403), ({"Origin": "null"}, 403),
                            ({"Origin": "https://other.example"}, 403)):
        check(api.request("POST", f"{PREFIX}/session", credentials, headers).status == wanted and not api.cookies, headers)
    for body in ({}, {"address": ANN}, {"address": 1, "password": []}):
        check(api.request("POST", f"{PREFIX}/session", body).status == 400, body)
    response = api.request("POST", f"{PREFIX}/session", credentials, {"Origin": f"https://{a.host}:{a.port['https']}"})
    attributes = response.headers["Set-Cookie"].split("; ")[1:]
    check(sorted(attributes) == ["HttpOnly", "Path=/", "SameSite=Strict", "Secure"], attributes)
    other = api.on(b)
    shown = other.call("session show")
    check(shown == response.json() and (shown["address"], shown["role"], shown["fresh"]) == (ANN, "user", True), shown)
    for token in (None, "x", logged_in(a, ANN).csrf):
        check(other.request("DELETE", f"{PREFIX}/session", headers={"X-CSRF-Token": token}).json()["code"] == "csrf", token)
    value = api.cookies[COOKIE]
    for wrong in ("", "x", value[:-1], value[:-1] + ("0" if value[-1] != "0" else "1"), "f" * 16 + value[16:]):
        check(api.request("GET", f"{PREFIX}/session", headers={"Cookie": f"{COOKIE}={wrong}"}).status == 401, wrong)
    check(api.request("GET", f"{PREFIX}/session", headers={"Cookie": f"a=b; {COOKIE}={value}; c"}).status == 200, "among other cookies")
    expect(other.refused("session reauthenticate", password="wrong"), 403, "denied")
    other.call("session reauthenticate", password=PASSWORD)
    stolen = copy_of(other)
    other.call("session end")
    check(not api.cookies, api.cookies)
    ended(stolen, "logout")


def refusals(a):
    app_password = ask(a, "user", "app-password", "add", ANN, "phone")["password"]
    tries = [(ANN, "wrong password"), ("nobody@example.org", PASSWORD), (ANN, app_password)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        problems = list(pool.map(lambda pair: Api(a).refused("session create", address=pair[0], password=pair[1]), tries))
    expect(problems[0], 401, "denied")
    check(all(problem.body == problems[0].body for problem in problems), problems)
    line = f'event="login failed" account={ANN} client=127.0.0.1 reason="wrong password" session=web'
    wait_for(lambda: line in a.log_text(), 30, "the failure is not logged")
    with concurrent.futures.ThreadPoolExecutor(30) as pool:
        problems = list(pool.map(lambda i: Api(a, source="127.0.0.2").refused("password change", address="target@example.org",
                                                                              current=f"wrong {i}", password=NEW), range(30)))
    throttled = [problem for problem in problems if problem.status == 429]
    check(0 < len(throttled) <= 10 and throttled[0].headers["Retry-After"], [problem.status for problem in problems])


def roles_and_tokens(a, b):
    before = logged_in(a, ROOT)
    a.ctl("role", "grant", ROOT, "administrator")
    check(before.call("session show")["role"] == "user" and before.refused("user list").status == 403, "a login from before the role")
    console, public = logged_in(a, ROOT), logged_in(a, ROOT, listener="web")
    console.on(b).call("user list")
    for api in (console.on(b, "web"), public, public.on(b, "https")):
        check(api.call("session show")["role"] == "user" and api.refused("user list").status == 403, api.listener)
    a.ctl("role", "revoke", ROOT)
    check(console.on(b).refused("user list").status == 403, "a revoked role")
    api = Api.with_token(a, "--role", "auditor", name="probe").on(b)
    check(api.call("session show")["role"] == "auditor", "the token's role")
    expect(api.refused("session end"), 400, "invalid")
    check(status(api.on(b, "web")) == 401, "a token on a port without the admin surface")
    a.ctl("token", "remove", "probe", "--yes")
    for api.token in (api.token, "not a token", "x" * 1000):
        check('error="invalid_token"' in api.refused("session show").headers["WWW-Authenticate"], api.token)


def second_factor(a, b):
    app = enrolled(a, BOB)
    expect(Api(a).refused("session create", address=BOB, password=PASSWORD), 401, "totp-required")
    expect(Api(a).refused("session create", address=BOB, password=PASSWORD, code=app.wrong()), 401, "denied")
    wait_for(lambda: 'reason="wrong code"' in a.log_text(), 30, "the wrong code is not logged")
    api = logged_in(a, BOB, code=app.next())
    expect(Api(b).refused("session create", address=BOB, password=PASSWORD, code=app.last), 401, "denied")
    expect(api.refused("session reauthenticate", password=PASSWORD), 403, "totp-required")
    expect(api.refused("session password", current=PASSWORD, password=NEW), 403, "totp-required")
    expect(Api(a).refused("password change", address=BOB, current=PASSWORD, password=NEW), 401, "totp-required")
    api.call("session reauthenticate", password=PASSWORD, code=app.recovery[0])
    for _ in range(5):
        Api(b).refused("session create", address=BOB, password=PASSWORD, code=app.wrong())
    expect(Api(a).refused("session create", address=BOB, password=PASSWORD, code=app.wrong()), 429, "busy")
    api.call("user totp remove", address=BOB)
    check(not api.call("session show")["totp"], "the user's own removal")
    api = logged_in(b, BOB, code=enrolled(a, BOB).recovery[0])
    a.ctl("user", "totp", "remove", BOB, "--yes")
    ended(api, "a reset of the second factor")


def password_change(a, b):
    api, other = logged_in(a, CY, listener="web"), logged_in(b, CY)
    stolen = copy_of(api)
    expect(api.refused("session password", current="wrong", password=NEW), 403, "denied")
    expect(api.refused("session password", current=PASSWORD, password="short"), 422, "invalid")
    check(api.call("session password", current=PASSWORD, password=NEW)["id"] == api.on(b).call("session show")["id"], "it continues")
    ended(other, "a password change")
    ended(stolen, "a copy of the cookie")
    Imap(b, CY, password=NEW).logout()
    Api(b, listener="web").call("password change", address=CY, current=NEW, password=PASSWORD)
    ended(api, "a password change by the form")

    def audited():
        text = a.ctl("audit", CY).stdout
        return all(re.search(rf"{CY} .*{command}", text) for command in ("session create", "user passwd")) and text
    check(NEW not in wait_for(audited, 30, "the audit log lacks the user"), "the audit log has the password")


def roundcube(t, node):
    needs("roundcube-core", "roundcube-plugins", "php-cli")
    folder = t.folder("roundcube")
    os.symlink("/etc/roundcube/defaults.inc.php", f"{folder}/defaults.inc.php")
    settings = re.search(r"(?s)```php\n(.*?)```", manual())[1].replace("mail.example.org", f"localhost:{node.port['web']}")
    with open(f"{folder}/config.inc.php", "w") as f:
        f.write(f"<?php\n$config = ['log_dir' => '{folder}', 'password_http_client' => ['verify' => '{node.cluster.ca}', 'proxy' => '']];\n"
                + settings)
    new = "100% of a+b & c=d, voilà"
    for password, wanted in (("short", "failed"), (new, "changed")):
        r = subprocess.run(["php", "-d", "display_errors=stderr", "-r", DRIVER, PASSWORD, password, CY],
                           env=dict(os.environ, ROUNDCUBE_CONFIG_DIR=folder), capture_output=True, text=True, timeout=60)
        check(r.stdout.endswith(wanted), f"Roundcube's driver: {r.stdout}{r.stderr}")
    logged_in(node, CY, new)


def imported_hash(a, b):
    """The first login replaces the hash, to which a login is bound."""
    hashed = subprocess.run(["openssl", "passwd", "-6", PASSWORD], check=True, capture_output=True, text=True).stdout.strip()
    a.ctl("apply", "-", text=json.dumps({"user": "old@example.org", "hash": hashed}) + "\n")
    api = logged_in(a, "old@example.org")
    check(hashed not in a.ctl("export", "--hashes").stdout and status(api.on(b)) == 200, "the login ends with the old hash")


def endings(a):
    def ctl(*words, **keywords):
        return lambda: a.ctl(*words, **keywords)

    def apply(**line):
        return ctl("apply", "-", "--restore-access", text=json.dumps(line) + "\n")
    lock, unlock = ctl("user", "lock", ANN), ctl("user", "unlock", ANN)
    causes = {"passwd": [ctl("user", "passwd", ANN, "--password-stdin", text=PASSWORD + "\n")],
              "kick": [ctl("session", "kick", ANN)],
              "lock": [lock, unlock],
              "lock, then only sending": [lock, ctl("user", "unlock", ANN, "--except-sending"), unlock],
              "lock by apply": [apply(user=ANN, state="locked"), apply(user=ANN, state="active")],
              "suspension": [ctl("domain", "suspend", "example.org"), ctl("domain", "resume", "example.org")],
              "suspension by apply": [apply(domain="example.org", suspended="accept"), apply(domain="example.org", suspended=None)],
              "removal": [ctl("user", "remove", ANN, "--yes"), ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")]}
    for cause, steps in causes.items():
        api = logged_in(a, ANN)
        for step in steps:
            step()
            ended(api, cause)
    api = logged_in(a, ANN)
    for words in (("user", "lock", ANN, "--only-sending"), ("user", "unlock", ANN), ("domain", "resume", "example.org"),
                  ("user", "rename", ANN, "anne@example.org", "--no-alias"), ("user", "rename", "anne@example.org", ANN, "--no-alias")):
        a.ctl(*words)
        check(status(api) == 200, f"{words} ends the login")
    api.call("session kick", who=ANN)
    api.call("session end")


def recipes(cluster):
    a = cluster.nodes[0]
    show, remove, remove_all, recent = [line.split() for line in re.findall(r"(?m)^    mailctl (user (?:web-login|logins) .*)", manual())]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        apis = list(pool.map(lambda node: logged_in(node, ANN), cluster.nodes * 2))
    ids = [api.call("session show")["id"] for api in apis]
    check(sorted(row["id"] for row in ask(a, *show)["logins"]) == sorted(ids) and ids[0] in a.ctl(*show).stdout, "simultaneous logins")
    check(a.ctl(*remove, ok=False).returncode == 3 and a.ctl(*remove[:-1], "nonsense", ok=False).returncode == 2, "unknown IDs")
    a.ctl(*remove[:-1], ids[0])
    ended(apis[0], "remove")
    check(logged_in(a, BOB).refused("user web-login remove", address=ANN).status in (403, 404), "another user's logins")
    check(len(apis[1].call("user web-login list", address=ANN)["logins"]) == 5 and ask(a, *remove_all)["removed"] == 5, "remove all")
    ended(apis[1], "remove all")
    Imap(a, ANN).logout()
    wanted = {("web", "127.0.0.1"), ("imap", "127.0.0.1")}
    wait_for(lambda: {(row["protocol"], row["client"]) for row in ask(a, *recent)["logins"]} == wanted, 30, lambda: a.ctl(*recent).stdout)


def expiry(clock, a, b):
    def sensitive(api, name):
        return api.request(*api.encode("user app-password add", {"address": ROOT, "name": name})).json().get("code")

    def seen_ms():
        return max(row["seen_ms"] for row in ask(a, "user", "web-login", "list", ROOT)["logins"])
    a.ctl("role", "grant", ROOT, "administrator")
    used, idle, public = logged_in(a, ROOT).on(b), logged_in(a, ROOT), logged_in(a, ROOT, listener="web")
    check(sensitive(used, "first") is None, "a new login is not fresh on another node")
    before = seen_ms()
    clock.advance(40 * 60)
    wait_for(lambda: not used.call("session show")["fresh"] and seen_ms() > before, 30, "the use of a login is not recorded")
    check(sensitive(used, "second") == "reauthentication-required", "an old login makes a sensitive change")
    check(used.request(*used.encode("apply", {"text": ""})).json()["code"] == "reauthentication-required", "an old login applies a file")
    wait_for(lambda: not used.on(a).call("session show")["fresh"], 30, "the first node's time does not follow the clock")
    used.on(a).call("session reauthenticate", password=PASSWORD, code=login_code(a, ROOT))
    check(sensitive(used, "second") is None, "re-authentication does not hold on another node")
    clock.advance(40 * 60)
    wait_for(lambda: not used.call("session show")["fresh"], 30, "the login stays fresh")
    check((status(idle.on(b)), status(public.on(b))) == (401, 200), "only an idle login with a role expires within hours")


def failures(t, cluster):
    leader = cluster.leader()
    second, last = [node for node in cluster.nodes if node is not leader]
    api, backup = logged_in(leader, ANN), t.folder("backup")
    leader.ctl("backup", "run", backup, "--plain")
    leader.kill()
    wait_for(lambda: second.ready() and last.ready(), 60, "no new leader")
    api.on(second).call("user name", address=ANN, name="Ann Tan")
    wait_for(lambda: api.on(last).call("session show")["name"] == "Ann Tan", 30, "the login does not survive its node")
    second.kill()
    unknown = copy_of(api.on(last))
    unknown.cookies[COOKIE] = api.cookies[COOKIE][:16] + "0" * 64
    wait_for(lambda: status(unknown) == 503, 60, "a node without a quorum denies a login that it may not know yet")
    check(status(api.on(last)) == 200, "no GET without a quorum")
    leader.start()
    second.start()
    node = restored_node(cluster, backup)
    check(status(api.on(node)) == 401, "a restore revives the login")
    logged_in(node, ANN)


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(settings=["limits.password_cost=1"], env=clock.env)
    a, b, _ = cluster.nodes
    a.ctl("domain", "add", "example.org")
    for user in (ANN, BOB, CY, ROOT):
        a.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    for step in (cookies_and_csrf, roles_and_tokens, second_factor, password_change, imported_hash):
        step(a, b)
        t.say(step.__name__)
    refusals(a)
    with t.part("Roundcube's password driver"):
        roundcube(t, b)
    endings(a)
    recipes(cluster)
    t.say("endings and recipes")
    expiry(clock, a, b)
    cluster.verify()
    failures(t, cluster)
