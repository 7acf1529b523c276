"""What a new password reports, mailctl user secure also through the death of a node, and why user show says that a login fails."""
import contextlib
import json
import os
import subprocess
import time

from support.api import Api, Problem
from support.cluster import PASSWORD, check, needs, wait_for
from support.credentials import Provider
from support.dns import Dns
from support.jmap import Jmap
from support.ldap import Slapd
from support.mailctl import ask
from support.managesieve import ManageSieve
from support.oidc import token_login
from support.sessions import login, refused, wait_closed
from support.sink import Behaviour, Sink
from support.submit import Submit, message
from support.totp import enrolled
from support.users import password_set, user_add
from support.web_logins import logged_in

ANN, BOB, CY, DEE = (f"{name}@example.org" for name in ("ann", "bob", "cy", "dee"))
THIEF, NEW = "thief@later.example", "a rather different passphrase"


def codes(items):
    return [item["code"] for item in items]


def new_password(node):
    check(password_set(node, BOB) == f"Changed the password of {BOB}.\n", "a note without other credentials")
    node.ctl("user", "app-password", "add", BOB, "Phone")
    node.ctl("role", "grant", BOB, "administrator")
    logged_in(node, BOB).call("token add", name="laptop", program=True)
    node.ctl("user", "rename", BOB, "robert@example.org", "--no-alias")
    user_add(node, BOB)
    check(ask(node, "user", "credentials", "list", BOB)["api_tokens"] == [], "a new user has the tokens of the address")
    robert = "robert@example.org"
    result = json.loads(password_set(node, robert, "--json"))
    check(result["still_valid"] == {"app_passwords": [], "oauth_tokens": False, "api_tokens": ["laptop"], "other_api_tokens": 0}, result)
    check(result["revoked_app_passwords"] == ["Phone"], result)
    node.ctl("user", "app-password", "add", robert, "Phone")
    said = password_set(node, robert)
    check('"Phone"' in said and '"laptop"' in said and f"mailctl user credentials revoke {robert}" in said, said)

    node.ctl("role", "revoke", robert)
    node.ctl("user", "app-password", "add", robert, "Phone")
    helpdesk = Api.with_token(node, "--role", "helpdesk", "--domain", "example.org", strict=True)
    result = helpdesk.partly("user credentials revoke", address=robert)
    check((result["app_passwords"], result["api_tokens"], codes(result["todo"])) == (["Phone"], [], ["revoke-api-tokens"]), result)
    check(ask(node, "user", "lock", robert)["still_valid"]["api_tokens"] == ["laptop"], "a lock does not name the token")
    said = node.ctl("user", "remove", robert, "--yes").stdout
    check("API tokens" in said, said)


def link_status(node, secret):
    try:
        Api(node, source="127.0.9.3").call("link show", secret=secret)
        return 200
    except Problem as problem:
        return problem.status


def links_of_tokens(node):
    maker, programs = "eve@example.org", {}
    user_add(node, maker)
    node.ctl("role", "grant", maker, "administrator")
    web = logged_in(node, maker)
    for name in "first", "second", "third":
        programs[name] = Api(node, web.call("token add", name=name)["token"])

    def link(name):
        return programs[name].call("user reset-link", address=BOB)["path"].rsplit("/", 1)[1]

    def expect(secret, status, when):
        got = link_status(node, secret)
        check(got == status, f"a token's link after {when}: {got}")

    secret = link("first")
    node.ctl("user", "lock", maker)
    expect(secret, 404, "a lock of the token's maker")
    node.ctl("user", "unlock", maker)
    expect(secret, 200, "the unlock")
    node.ctl("token", "remove", "first")
    node.ctl("token", "add", "first")
    expect(secret, 404, "the token was replaced")

    secret = link("second")
    said = node.ctl("user", "secure", maker, "--yes").stdout
    expect(secret, 404, "user secure")
    commands = [line.split()[1:] for line in said.splitlines() if line.startswith("    mailctl audit")]
    check([c[-1] for c in commands] == ["token:second", "token:third", maker] and "\\u" not in said, said)
    for words, wanted in (commands[0], f"user reset-link {BOB}"), (commands[2], "token add"):
        rows = ask(node, *words)["commands"]
        check({r["who"] for r in rows} == {words[-1]} and any(r["command"].startswith(wanted) for r in rows), rows)

    node.ctl("user", "unlock", maker)
    password_set(node, maker)
    programs["last"] = Api(node, logged_in(node, maker).call("token add", name="last", program=True)["token"])
    secret = link("last")
    node.ctl("role", "revoke", maker)
    Api.with_token(node, "--role", "helpdesk").partly("user credentials revoke", address=maker)
    expect(secret, 404, "a revocation that leaves the token")
    secret = link("last")
    node.ctl("user", "remove", maker, "--yes")
    expect(secret, 200, "the removal of the maker of a program's token")


def steal(cluster, user):
    """Returns the thief's session."""
    node = cluster.nodes[1]
    secret = ask(node, "user", "app-password", "add", user, "Thief")["password"]
    node.ctl("user", "forward", user, THIEF, "--keep")
    node.ctl("share", "add", user, BOB)
    with contextlib.closing(ManageSieve(node, user, cluster.tls)) as sieve:
        sieve.ok(b'PUTSCRIPT "rules" "redirect \\"%s\\";"' % THIEF.encode())
        sieve.ok(b'SETACTIVE "rules"')
    identity = {"email": user, "bcc": [{"email": THIEF}], "textSignature": "Our new bank account"}
    many = {str(i): identity for i in range(22)}
    Jmap(node, user).call("Identity/set", create={"reply": {"email": user, "replyTo": [{"email": BOB}]}, **many})
    client = Submit(node, user)
    for i in range(2):
        client.send(user, [THIEF], message(f"{user.split('@')[0]}-{i}", user, THIEF))
    client.close()
    wait_for(lambda: [(row["state"], row["attempts"]) for row in queued(node, user)] == [("waiting", 1)] * 2, 60,
             lambda: queued(node, user))
    logged_in(node, user, code=enrolled(node, user).recovery[0])
    return login(node, "imap", secret, user)


def queued(node, user):
    return ask(node, "queue", "list", "--sender", user)["queue"]


def check_secured(node, user, session):
    wait_closed([session])
    shown = ask(node, "user", "show", user)
    check((shown["state"], shown["forward"], shown["script"]) == ("no-login", None, None), shown)
    check([row["state"] for row in queued(node, user)] == ["held"] * 2, queued(node, user))
    check("rules" in node.ctl("sieve", "list", user).stdout, "the script was deleted")
    check(not ask(node, "user", "totp", "show", user)["enabled"], "the second factor stays")
    check(ask(node, "user", "credentials", "list", user)["app_passwords"] == [], "an app password stays")
    node.ctl("user", "unlock", user)
    refused(node, "imap", PASSWORD, user=user)
    password_set(node, user)
    logged_in(node, user)
    left = [(i["bcc"], i["replyTo"], i["textSignature"][:4]) for i in Jmap(node, user).call("Identity/get")["list"]]
    check(left == [(None, None, "")] * 24, f"the identities: {left}")


def by_the_helpdesk(cluster):
    node, session = cluster.nodes[0], steal(cluster, ANN)
    report = Api.with_token(node, "--role", "helpdesk", "--domain", "example.org", strict=True).call("user secure", address=ANN)
    wanted = {"password": True, "app_passwords": ["Thief"], "web_logins": 1, "second_factor": True, "forward": [THIEF], "script": "rules",
              "held_messages": 2, "identity_targets": [BOB, THIEF]}
    check(not (wrong := {key: report[key] for key in wanted if report[key] != wanted[key]}), wrong)
    check(codes(report["todo"]) == ["review-scripts", "review-shares", "review-queue", "set-password", "unlock"], report)
    check_secured(cluster.nodes[2], ANN, session)


def through_a_death(cluster):
    """The node dies as soon as it has begun, or has just finished."""
    session, (dying, node, _) = steal(cluster, CY), cluster.nodes
    command = [os.path.join(cluster.build, "mailctl"), "--socket", dying.admin, "user", "secure", CY, "--yes"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        wait_for(lambda: f'verb="user secure" object={CY}' in dying.log_text(), 60, "the command does not begin", every=0.001)
        dying.kill()
    wait_for(lambda: node.ctl("user", "secure", CY, "--yes", ok=False).returncode == 0, 120, "the command cannot be repeated")
    found = {(r["kind"], r["name"]) for r in ask(node, "user", "secure", CY, "--yes")["found_earlier"]}
    check({("active-script", "rules"), ("identity-target", BOB), ("signature", CY)} <= found, f"the death has lost findings: {found}")
    check_secured(node, CY, session)
    dying.start()
    cluster.wait_well()


def login_problems(node):
    def expect(*wanted):
        problems = ask(node, "user", "show", DEE)["login_problems"]
        check(codes(problems) == list(wanted), problems)
        check(all(problem["text"] in node.ctl("user", "show", DEE).stdout for problem in problems), f"not shown: {problems}")
    node.ctl("user", "invite", DEE)
    expect("invited")
    password_set(node, DEE)
    expect()
    node.ctl("user", "app-password", "policy", DEE, "required")
    node.ctl("user", "protocols", DEE, *(word for name in ("imap", "pop3", "submission", "managesieve") for word in (f"--{name}", "off")))
    node.ctl("user", "lock", DEE)
    node.ctl("domain", "suspend", "example.org")
    expect("locked", "domain-suspended", "protocols-off", "app-password-required")


def directory_user(t, node):
    """user secure revokes the OAuth tokens and the earlier password of a user whose password is the directory's."""
    provider, user = Provider(t), "ann@gate.example"
    node.ctl("domain", "add", "gate.example")
    node.ctl("oidc", "set", "gate.example", "--issuer", provider.issuer, "--audience", "mail")
    with Slapd(t.folder("slapd")) as slapd:
        slapd.add_user("ann", user)
        slapd.configure(node, "gate.example", "--sync-interval", "0", "--server-timeout", "30")
        node.ctl("directory", "sync", "gate.example")
        token = provider.token(user, int(time.time()))
        login(node, "imap", PASSWORD, user)
        slapd.set_password("ann", NEW)
        login(node, "imap", PASSWORD, user)  # from the cache, until the node sees the new password
        report = ask(node, "user", "secure", user, "--yes")
        check(report["oauth_tokens"] and not report["password"] and "change-directory-password" in codes(report["todo"]), report)
        node.ctl("user", "unlock", user)
        check(token_login(node, user, token) == "refused", "the earlier token is accepted")
        issued = int(time.time()) + 1
        check(token_login(node, user, provider.token(user, issued)) == "accepted", "a new token is refused")
        refused(node, "imap", PASSWORD, user=user)


def run(t):
    needs("oathtool")
    dns, sink = Dns(), Sink("later.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
    t.cleanups += [dns.end, sink.end]
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}", "limits.password_cost=1"])
    node = cluster.nodes[0]
    node.ctl("settings", "set", "queue.hosts", f"{sink.name} {sink.address}:{sink.port}")
    node.ctl("settings", "set", "queue.schedule", "1h")
    node.ctl("domain", "add", "example.org")
    for user in ANN, BOB, CY:
        user_add(node, user)
    new_password(node)
    links_of_tokens(node)
    by_the_helpdesk(cluster)
    through_a_death(cluster)
    login_problems(node)
    directory_user(t, node)
    cluster.verify()
