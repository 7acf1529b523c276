"""Logins that are limited to networks: the manual's recipe, each protocol, balancers, previews, roles and the import.
The scenario access-matrix tries each kind of credential, and pair-proxy a paired cluster."""
import contextlib
import json
import os
import shlex
import time
from concurrent.futures import ThreadPoolExecutor

from support.addresses import ANN, BOB
from support.api import Api
from support.cluster import PASSWORD, TOP, Failure, check, wait_for
from support.credentials import PROTOCOLS, Connection, Provider
from support.dav import Dav
from support.jmap import SESSION, Jmap
from support.manual import mailctl_lines

DOMAIN, ROOT = "example.org", "root@example.org"
OFFICE, HOTEL, BALANCER = "127.0.8.5", "127.0.9.5", "127.0.10.5"
IMAP = PROTOCOLS[0]


def connect(node, source, user=ANN, password=PASSWORD, protocol=IMAP):
    return Connection(node, source, protocol, "PLAIN", f"\0{user}\0{password}")


def accepted(*args, **keywords):
    with contextlib.closing(connect(*args, **keywords)) as connection:
        return connection.accepted


def web_login(node, source, user=ANN, listener="web"):
    api = Api(node, listener=listener, source=source, strict=True)
    api.login(user, PASSWORD)
    return api


def problems(node, user=ANN):
    return " ".join(p["text"] for p in json.loads(node.ctl("user", "show", user, "--json").stdout)["login_problems"])


def limit(node, owner, *words, **keywords):
    return node.ctl("user" if "@" in owner else "domain", "networks", owner, *words, "--yes", **keywords)


def proxied_login(node, client, password=PASSWORD, user=ANN):
    """The reply to an IMAP login through a balancer, and its delay in seconds."""
    with node.connect("lmtp", source=BALANCER) as plain:
        plain.sendall((f"PROXY TCP6 {client} ::1" if ":" in client else f"PROXY TCP4 {client} 127.0.0.1").encode() + b" 1000 993\r\n")
        with node.cluster.tls.wrap_socket(plain, server_hostname="localhost") as tls, tls.makefile("rb") as file:
            file.readline()
            start = time.monotonic()
            tls.sendall(f'a LOGIN {user} "{password}"\r\n'.encode())
            return next(line for line in file if line.startswith(b"a ")).decode(), time.monotonic() - start


def manual_through_balancer(node):
    with open(os.path.join(TOP, "docs", "guide", "login-networks.md")) as f:
        output = "".join(node.ctl(*shlex.split(line), "--yes").stdout for line in mailctl_lines(f.read(), "Setting a limit"))
    check("198.51.100.7" in output, output)
    wrong, _ = proxied_login(node, "192.0.2.1", "wrong")
    for client in "2001:db8::1", "198.51.100.8", "::ffff:198.51.100.8", "2002:c000:201::1":
        reply, delay = proxied_login(node, client)
        check(reply == wrong and delay > 0.4, f"{client}: {reply!r} after {delay} s, and a wrong password gets {wrong!r}")
    for user, client in (ANN, "198.51.100.7"), (ANN, "::ffff:192.0.2.1"), (BOB, "2001:db8::1"):
        check(proxied_login(node, client, user=user)[0].startswith("a OK"), f"{user} is refused from {client}")
    check('client=2001:db8::1 reason="network not allowed"' in node.log_text(), node.log_tail())
    wait_for(lambda: "from 2002:c000:201::1" in problems(node), 30, lambda: problems(node))
    exported = node.ctl("export", "--hashes").stdout
    limit(node, ANN, "--imap", "default")
    limit(node, DOMAIN, "--all", "default", "--web", "default")
    check(not problems(node) and '"networks"' not in node.ctl("export").stdout, "a limit is left")
    node.ctl("user", "app-password", "remove", ANN, "--all", "--yes")
    node.ctl("apply", "-", "--yes", "--restore-access", text=exported)
    check(node.ctl("export", "--hashes").stdout == exported and '["192.0.2.9"]' in exported, exported)
    node.ctl("apply", "-", "--yes", text=f'{{"user": "{ANN}", "networks": null}}\n{{"domain": "{DOMAIN}", "networks": {{}}}}\n')


def each_protocol(node, provider):
    inside, outside, web = connect(node, OFFICE), connect(node, HOTEL), web_login(node, HOTEL)
    with Jmap(node, web=web, source=HOTEL).events() as stream:
        limit(node, DOMAIN, "--all", "127.0.8.0/24")
        stream.wait_ended()
    wait_for(lambda: not outside.is_open(), 30, "a session from outside stays open")
    check(inside.is_open(), "a session from inside is closed")
    node.ctl("user", "protocols", BOB, "--imap", "off", "--yes")
    check(Jmap(node, BOB, source=HOTEL).http("GET", SESSION).status == 401, "a protocol switch confirms the password")
    node.ctl("user", "protocols", BOB, "--imap", "default", "--yes")
    for source, status in (HOTEL, 401), (OFFICE, 200):
        web.source = source
        check([accepted(node, source, protocol=p) for p in PROTOCOLS] == [status == 200] * 4, f"mail protocols from {source}")
        check(Dav(node, ANN, source=source).http("PROPFIND", "/dav/", None, {"Depth": "0"}).status in (status, status + 7), "DAV")
        for client in Jmap(node, ANN, source=source), Jmap(node, web=web, source=source):
            check(client.http("GET", SESSION, None, {"X-Forwarded-For": OFFICE}).status == status, f"JMAP from {source}")
        check(web.request("GET", "/api/v1/session").status == status, f"a web login from {source}")
    refusals = [Api(node, source=source).refused("session create", address=ANN, password=password).detail
                for source, password in ((HOTEL, PASSWORD), (OFFICE, "wrong"))]
    check(refusals[0] == refusals[1], refusals)
    provider.web_login(Api(node, source=OFFICE), BOB)
    try:
        provider.web_login(Api(node, source=HOTEL), BOB)
    except Failure as e:
        check("denied" in str(e), e)
    wait_for(lambda: f"(web) from {HOTEL}" in problems(node, BOB), 30, "single sign-on from outside is not refused")


def sending(node):
    def may_send(client):
        responses = client.request(("VacationResponse/set", {"update": {"singleton": {"isEnabled": True, "textBody": "Away"}}}))
        return "forbidden" not in str(responses)
    limit(node, ANN, "--jmap", "any", "--web", "any")
    clients = Jmap(node, ANN, source=HOTEL), Jmap(node, ANN, source=OFFICE), Jmap(node, web=web_login(node, HOTEL), source=HOTEL)
    check([may_send(client) for client in clients] == [False, True, True], "the limit of submission in JMAP and webmail")
    draft = {"mailboxIds": {clients[0].call("Mailbox/get")["list"][0]["id"]: True}, "from": [{"email": ANN}], "to": [{"email": BOB}]}
    submission = {"emailId": clients[0].call("Email/set", create={"k": draft})["created"]["k"]["id"],
                  "identityId": clients[0].call("Identity/get")["list"][0]["id"]}
    refusal = clients[0].call("EmailSubmission/set", create={"k": submission})["notCreated"]["k"]
    check("from this network" in refusal["description"], refusal)
    clients[1].call("EmailSubmission/set", create={"k": submission})
    for term in ANN, f"Ann Tan <{ANN}>", f'"Tan, Ann" <{ANN}>':
        wait_for(lambda: BOB in node.ctl("trace", term).stdout, 30, f"the trace of {term}")


def app_passwords(node):
    ann = web_login(node, OFFICE)
    wide, narrow = (ann.call("user app-password add", address=ANN, networks=[networks], protocols=["imap"])["password"]
                    for networks in ("127.0.0.0/8", "127.0.8.6"))
    check([accepted(node, source, password=wide) for source in (HOTEL, OFFICE)] == [False, True], "an app password widens the limit")
    check(not accepted(node, OFFICE, password=narrow) and accepted(node, "127.0.8.6", password=narrow), "an app password's own limit")
    wait_for(lambda: "the app password app-2" in problems(node), 30, lambda: problems(node))
    for networks, protocols, warns in (("192.0.2.0/24", "imap,pop3", False), ("192.0.2.0/24", "pop3", True), ("none", "imap", True),
                                       ("192.0.2.1,127.0.0.0/8", "pop3", False), ("127.0.8.6", "pop3", False)):
        output = node.ctl("user", "app-password", "add", ANN, "--networks", networks, "--protocols", protocols).stdout
        check(("cannot log in" in output) == warns, f"{networks} for {protocols}: {output}")
    check(ann.refused("user networks", address=ANN, all=["any"]).status == 403, "a user changes their own limit")


def effects(api, operation, **args):
    return {e["code"] for e in api.request("POST", f"/api/v1/previews/{operation.replace(' ', '%20')}", args).json()["effects"]}


def moves(node, root):
    """Renames between the limited domain and an open one."""
    inside, outside, admin = f"dan@{DOMAIN}", "dan@open.test", "admin@open.test"
    node.ctl("domain", "add", "open.test")
    for user in outside, admin:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("role", "grant", admin, "domain-administrator", "--domain", DOMAIN, "--domain", "open.test")
    both = web_login(node, HOTEL, admin, "https")
    check(effects(both, "user rename", old=outside, new=inside.upper()) == {"networks-limited"}, "a rename into a limit")
    for old, new in (outside, "x@open.test"), (ANN, f"x@{DOMAIN}"), (ANN, "x@open.test"):
        check(not effects(root, "user rename", old=old, new=new), f"the rename of {old} to {new} asks")
    both.call("user networks", address=outside, imap=["any"])
    check("exceed" in both.refused("user rename", old=outside, new=inside).detail, "a rename brings in an exception")
    both.call("user networks", address=outside, imap=["default"])
    check("login networks" not in str(both.call("user rename", old=outside, new=inside)), "a false note")
    for own in "default", OFFICE:
        both.call("user networks", address=inside, all=[own])
        check(both.refused("user rename", old=inside, new=outside).status == 403, "a domain administrator ends a limit")
    check("ends the old domain's limit" in node.ctl("user", "rename", inside, outside).stdout, "the result does not warn")
    limit(node, "open.test", "--web", HOTEL)
    warned = ["author-locked-out" in effects(root, "user rename", old=user, new="x@open.test") for user in (ROOT, ANN)]
    check(warned == [True, False], f"the author's own rename, and another: {warned}")


def roles_and_previews(node):
    node.ctl("role", "grant", ROOT, "administrator")
    node.ctl("role", "grant", BOB, "domain-administrator", "--domain", DOMAIN)
    root, bob = (web_login(node, OFFICE, user, "https") for user in (ROOT, BOB))
    moves(node, root)
    bob.call("user networks", address=ANN, imap=[OFFICE])
    bob.call("user networks", address=ANN, imap=["default"])
    check(bob.refused("user networks", address=ANN, imap=["127.0.8.0/23"]).status == 403, "an exception to the domain's limit")
    root.call("user networks", address=BOB, all=[OFFICE])
    check(bob.refused("user networks", address=BOB, all=["default"]).status == 403, "a domain administrator widens their own limit")
    check(effects(root, "domain networks", name=DOMAIN, all=["127.0.0.0/8"]) == set(), "a wider limit asks")
    check("author-locked-out" not in effects(root, "domain networks", name=DOMAIN, all=[HOTEL], web=[OFFICE]), "a false warning")
    wait_for(lambda: len(effects(root, "domain networks", name=DOMAIN, all=[HOTEL])) == 3, 60, "a preview lacks an effect")
    line = json.dumps({"user": ROOT, "networks": {"web": "none"}})
    plan = root.request("POST", "/api/v1/apply", {"text": line, "dry_run": True})
    check(b"author-locked-out" in plan.body, plan.body)
    check("locked out" in root.call("user networks", address=ROOT, web=["none"])["notes"][0], "the result does not warn")
    check(root.refused("session show").status == 401, "the author is not locked out")


def import_and_rename(t, node):
    path = os.path.join(t.folder("dovecot"), "passwd")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write(f"dee@{DOMAIN}:{{PLAIN}}{PASSWORD}::::::allow_nets=local,::1,127.0.9.77/24\n")
    node.ctl("user", "import", path, "--yes")
    node.ctl("user", "rename", f"dee@{DOMAIN}", f"di@{DOMAIN}", "--yes")
    node.ctl("domain", "rename", DOMAIN, "example.net", "--yes")
    for user, allowed, other in ("di@example.net", HOTEL, OFFICE), ("ann@example.net", OFFICE, HOTEL):
        check(accepted(node, allowed, user) and not accepted(node, other, user), f"the limit of {user}")


def throttling(node):
    """The right password from outside counts as a guess, and does not keep its owner out."""
    def attempt(i):
        return Api(node, source=f"127.0.11.{i}").refused("session create", address="di@example.net", password=PASSWORD).status
    with ThreadPoolExecutor(30) as pool:
        check(set(pool.map(attempt, range(1, 31))) == {401, 429}, "logins from outside are not throttled")
    check(accepted(node, HOTEL, "di@example.net"), "the owner is refused")


def bad_input(node):
    for value in "10.0.0.0/33", "office.example", "any,::1", ",":
        check("expected up to 500" in limit(node, ANN, "--imap", value, ok=False).stderr, value)
    for value in {"smtp": "::1"}, {"all": []}, {"all": [1]}, ["::1"]:
        r = node.ctl("apply", "-", "--yes", text=json.dumps({"user": ANN, "networks": value}), ok=False)
        check("networks: expected" in r.stdout + r.stderr, f"{value}: {r.stdout}{r.stderr}")
    r = node.ctl("user", "app-password", "add", ANN, "--networks", ",".join(f"10.0.0.{i}" for i in range(40)), ok=False)
    check("255 characters" in r.stderr, r.stderr)
    bad = "::1,300.1.1.1,::2"
    for words, text in ((("user", "networks", ANN, "--imap", bad), None), (("user", "app-password", "add", ANN, "--networks", bad), None),
                        (("apply", "-"), json.dumps({"user": ANN, "networks": {"web": bad.split(",")}})),
                        (("user", "import", "-"), f"new@{DOMAIN}:{{PLAIN}}{PASSWORD}::::::allow_nets={bad}\n")):
        r = node.ctl(*words, text=text, ok=False)
        check("invalid entry: 300.1.1.1" in r.stdout + r.stderr, f"{words}: {r.stdout}{r.stderr}")
    r = limit(node, ANN, "--imap", "\x1b[2J%s" + "é" * 99, ok=False)
    check("[2J%sé" in r.stderr and "\x1b" not in r.stderr, repr(r.stderr))


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1", "listener lmtp.protocol=imap", "listener lmtp.tls=implicit",
                                           "listener lmtp.proxy_protocol=yes", f"listener lmtp.proxy_trusted={BALANCER}"])
    node, provider = cluster.nodes[0], Provider(t)
    node.ctl("domain", "add", DOMAIN)
    for user in ANN, BOB, ROOT:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("oidc", "set", DOMAIN, "--issuer", provider.issuer, "--audience", "mail", "--client-id", "merlion",
             "--client-secret-file", "-", text="secret\n")
    bad_input(node)
    manual_through_balancer(node)
    each_protocol(node, provider)
    sending(node)
    app_passwords(node)
    roles_and_previews(node)
    import_and_rename(t, node)
    throttling(node)
    cluster.verify()
