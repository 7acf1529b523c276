"""API tokens, roles, one-time links, branding and mailctl --server: the manual's recipes, and what must not work."""
import base64
import concurrent.futures
import http.server
import json
import re
import threading

from support.api import Api, Problem
from support.cluster import PASSWORD, check, wait_for
from support.laptop import MANUAL, Laptop
from support.logins import logs_in
from support.mail import Imap
from support.mailctl import ask

DOMAIN = "example.org"
ANN, BOB, CAROL = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "carol"))
NEW_PASSWORD = "violet kettle on the roof"
PNG = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==")


def secret_of(node, *words):
    return ask(node, *words)["path"].split("/#/link/")[1]


def roles(node):
    return {row["address"]: (row["role"], row["domains"]) for row in ask(node, "role", "list")["roles"]}


def redeem_at_once(nodes, requests):
    """The indexes of the requests that succeeded."""
    def redeem(node, args):
        try:
            return Api(node).call("link redeem", **args)
        except Problem as problem:
            check(problem.status == 404, problem)
            return None
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return [i for i, result in enumerate(pool.map(redeem, nodes, requests)) if result]


def first_administrator(cluster, laptop):
    node, api = cluster.nodes[0], Api(cluster.nodes[1], strict=True)
    secret = re.search(re.escape(laptop.url) + r"/admin/#/link/(\S+)", laptop.recipe("The first administrator"))[1]
    check(api.call("link show", secret=secret) == {"kind": "administrator", "address": None}, "the console link")
    check(api.on(node, "web").refused("link redeem", secret=secret, address=ANN, password=PASSWORD).status == 404, "the public port")
    for args, text in (({"address": "ann"}, "mail address"), ({}, "mail address"), ({"address": ANN, "password": "short"}, "password")):
        problem = api.refused("link redeem", **{"secret": secret, "password": PASSWORD, **args})
        check(text in problem.detail, problem)
    check(ask(node, "domain", "list")["domains"] == [], "a refused redemption has added a domain")
    won = redeem_at_once(cluster.nodes, [{"secret": secret, "address": address, "password": PASSWORD} for address in (ANN, BOB, CAROL)])
    (user,) = [row["address"] for row in ask(node, "user", "list")["users"]]
    check(len(won) == 1 and roles(node) == {user: ("administrator", None)}, f"{won} {roles(node)}")
    check(api.login(user, PASSWORD)["role"] == "administrator", "the first administrator's login")

    node.ctl("user", "remove", user, "--yes")
    for address in ANN, BOB:
        node.ctl("user", "add", address, "--password-stdin", text=PASSWORD)
    node.ctl("user", "add", CAROL, "--password-stdin", text=PASSWORD)
    check(roles(node) == {}, "a role has passed to a successor")
    node.ctl("user", "remove", CAROL, "--yes")
    api = Api(node)
    secret = secret_of(node, "console", "link")
    check(api.refused("link redeem", secret=secret, address=ANN, password=NEW_PASSWORD).code == "denied" and not roles(node), "takeover")
    node.ctl("domain", "limit", DOMAIN, "--max-users", "2")
    check(api.refused("link redeem", secret=secret, address=CAROL, password=PASSWORD).code == "quota", "the domain's limit")
    node.ctl("domain", "limit", DOMAIN, "--max-users", "0")
    check(api.call("link redeem", secret=secret, address=ANN.upper(), password=PASSWORD) == {"address": ANN}, "an existing user")
    check("link:console" in node.ctl("audit", ANN).stdout, "no audit record")


def role_lines(node, laptop):
    laptop.recipe("Granting roles")
    check(roles(node) == {BOB: ("helpdesk", [DOMAIN])}, roles(node))
    exported = node.ctl("export").stdout
    check(json.loads(re.search(r'^    (\{"grant".*)', MANUAL, re.M)[1]) in map(json.loads, exported.splitlines()), exported)
    check("Nothing to change" in node.ctl("apply", "-", "--prune", text=exported).stdout, "an export changes something")
    lines = [{"domain": "new.example"}, *({"user": f"u{i}@new.example", "password": PASSWORD} for i in range(3)),
             *({"grant": f"u{i}@new.example", "role": "auditor", "domains": ["NEW.example"]} for i in range(3)),
             {"grant": BOB, "role": "none"}]
    node.ctl("apply", "-", text="\n".join(map(json.dumps, lines)))
    check(roles(node) == {f"u{i}@new.example": ("auditor", ["new.example"]) for i in range(3)}, roles(node))
    for fields in ({"role": "root"}, {"role": "helpdesk", "domains": []}, {"role": "helpdesk", "domains": [1]},
                   {"role": "helpdesk", "domains": ["nowhere.example"]}, {"role": "administrator", "domains": [DOMAIN]},
                   {"role": "domain-administrator"}):
        check(node.ctl("apply", "-", text=json.dumps({"grant": BOB, **fields}), ok=False).returncode == 2, fields)
    r = node.ctl("apply", "-", "--prune-users", "3", "--yes", text=exported, ok=False)
    check(r.returncode == 1 and "withheld" in r.stdout, r)
    check(roles(node) == {}, f"an old export grants a revoked role: {roles(node)}")


def tokens(cluster, laptop):
    node = cluster.nodes[0]
    admin, billing, dashboard = (Api(node, token, strict=True) for token in re.findall(r"merlion_\S+", laptop.recipe("Creating tokens")))
    laptop.write("token", f"\ufeff{admin.token}\r\n \r\n")
    rows = {row["name"]: row for row in admin.call("token list")["tokens"]}
    check({name: (row["role"], row["domains"], row["expires_ms"] and (row["expires_ms"] - row["created_ms"]) // 86400000)
           for name, row in rows.items()} == {"laptop": ("administrator", None, 90), "dashboard": ("auditor", None, None),
                                              "billing": ("domain-administrator", [DOMAIN], 365)}, rows)
    for other in cluster.nodes:
        dashboard.on(other).call("user list")
    laptop.recipe("Revoking tokens")
    check(all(dashboard.on(other).refused("user list").status == 401 for other in cluster.nodes), "a revoked token works")
    node.ctl("token", "add", "dashboard")
    check(dashboard.refused("user list").status == 401, "a revoked token works for its successor")
    brief = Api.with_token(node, "--expires", "1s")
    wait_for(lambda: brief.request("GET", "/api/v1/users").status == 401, 30, "a token does not expire", every=0.2)
    for words, status in ((["laptop"], 5), (["LapTop"], 5), (["x" * 65], 2), (["x", "--expires", "soon"], 2),
                          (["x", "--expires", "2001-01-01"], 2),
                          (["x", "--domain", "nowhere.example"], 3), (["x", "--role", "domain-administrator"], 2),
                          (["x", "--role", "administrator", "--domain", DOMAIN], 2), (["x", "--role", "user"], 2)):
        check(node.ctl("token", "add", *words, ok=False).returncode == status, words)

    node.ctl("role", "grant", ANN, "auditor")
    billing.call("role grant", address=BOB, role="helpdesk", domain=[DOMAIN])
    check([row["address"] for row in billing.call("role list")["roles"]] == [BOB], "a domain administrator sees other roles")
    for operation, args in (("role revoke", {"address": ANN}), ("role grant", {"address": BOB, "role": "helpdesk"}),
                            ("role grant", {"address": BOB, "role": "administrator"}), ("token add", {"name": "x"})):
        check(billing.refused(operation, **args).status == 403, f"{operation} {args}")
    billing.call("role revoke", address=BOB)
    return admin.token


def domain_identity(node):
    def domains():
        return [row["name"] for row in api.call("domain list")["domains"]]
    node.ctl("domain", "add", "a.example")
    api = Api.with_token(node, "--domain", "a.example")
    for old, new in ("a.example", "b.example"), ("b.example", "c.example"):
        node.ctl("domain", "rename", old, new, "--no-alias", "--yes")
        node.ctl("domain", "add", old)
        check(domains() == [new], f"after the rename to {new}: {domains()}")
    node.ctl("domain", "remove", "c.example", "--yes")
    node.ctl("domain", "add", "c.example")
    node.ctl("token", "add", "successor", "--domain", "c.example")
    check(domains() == [] and api.refused("domain show", name="c.example").status == 403, "a token holds in a later domain")
    listed = node.ctl("token", "list").stdout
    check(all(re.search(row, listed) for row in (r"laptop +administrator +\(all\)", r"domain-administrator +\(none\)",
                                                 r"successor +domain-administrator +c\.example")), listed)


def domain_administrator(node):
    """What belongs to another domain or to an administrator stays out of reach."""
    boss, root, team, alias = (f"{name}@own.example" for name in ("boss", "root", "team", "list"))
    outsider, members = "secret@other.example", [f"m{i}@own.example" for i in range(101)]  # more than one command takes
    for domain in "own.example", "other.example":
        node.ctl("domain", "add", domain)
    node.ctl("user", "add", boss, "--password-stdin", text=PASSWORD)
    (hashed,) = (line["hash"] for line in map(json.loads, node.ctl("export", "--hashes").stdout.splitlines())
                 if line.get("user") == boss)
    node.ctl("apply", "-", text="\n".join(json.dumps({"user": user, "hash": hashed}) for user in (root, team, outsider, *members)))
    node.ctl("role", "grant", boss, "domain-administrator", "--domain", "own.example")
    node.ctl("role", "grant", root, "administrator")
    api = Api(node, strict=True)
    api.login(boss, PASSWORD)

    node.ctl("share", "add", team, outsider, members[0])
    node.ctl("share", "add", team, *members[1:])
    for _ in range(2):
        check(api.call("share remove", address=team)["shares"] == [], "share remove")
        check([row["member"] for row in ask(node, "share", "list", team)["shares"]] == [outsider], "the shares that are left")

    for address in outsider, "nobody@other.example", "nobody@far.example":
        problem = api.refused("alias add", address=alias, targets=[team], send_as=[address])
        check((problem.status, problem.detail) == (403, f"send_as: {address} is not within your domains"), problem)
    node.ctl("alias", "add", alias, team, "--send-as", outsider)
    changed = api.call("alias set", address=alias, send_as=[outsider, team])
    check(changed["send_as"] == [outsider, team] and not changed.get("notes"), changed)

    node.ctl("user", "rename", root, "chief@own.example", "--yes")
    for operation, args in (("alias set", {"address": root, "targets": [boss]}), ("alias add", {"address": root, "targets": [boss]}),
                            ("alias add", {"address": "root+bank@own.example", "targets": [boss]}), ("alias remove", {"address": root})):
        check("leads only to chief@" in api.refused(operation, **args).detail, f"{operation} {args}")
    for targets in [boss], [outsider], ["chief@own.example", team], [team]:
        api.call("alias set", address=alias, targets=targets)

    for user in boss, team:
        node.ctl("user", "hold", user)
        Imap(node, user, ask(node, "user", "app-password", "add", user)["password"]).append("INBOX", b"Subject: evidence\r\n\r\ntext\r\n")
    check([api.call("user show", address=user)["held"] for user in (boss, team)] == [False, True], "the own legal hold is shown")
    preview = api.partly("mail purge", subject="evidence", dry_run=True)  # it skips the administrator
    check(preview["messages"] == 2 and team in json.dumps(preview["held"]) and boss not in json.dumps(preview), preview)
    for user in boss, "chief@own.example":
        node.ctl("role", "revoke", user)


def links(cluster, laptop):
    node, api = cluster.nodes[0], Api(cluster.nodes[2], listener="web", strict=True)
    node.ctl("settings", "set", "clients.server", "mail.example.org https:443")
    invite, reset = re.findall(r"https://mail.example.org/account/#/link/(\S+)", laptop.recipe("Invitations and password resets"))
    check(api.call("link show", secret=invite) == {"kind": "invite", "address": CAROL}, "the invitation")
    check(ask(node, "user", "show", CAROL)["quota"] == 10 << 30, "the invited user's quota")
    check("password" in api.refused("link redeem", secret=invite, password="short").detail, "the password policy")
    passwords = [f"{NEW_PASSWORD} {i}" for i in range(3)]
    won = redeem_at_once(cluster.nodes, [{"secret": invite, "password": password} for password in passwords])
    check(len(won) == 1 and logs_in(node, CAROL, passwords[won[0]]), f"{won} succeeded")
    check(f"link:{CAROL}" in node.ctl("audit", CAROL).stdout, "no audit record")

    check(logs_in(node, BOB, PASSWORD), "making a link has changed the password")
    api.call("link redeem", secret=reset, password=NEW_PASSWORD)
    check(logs_in(node, BOB, NEW_PASSWORD) and not logs_in(node, BOB, PASSWORD), "the reset")
    for commands in (["user reset-link {}"], ["user passwd {} --password-stdin"], ["user lock {}", "user unlock {}"],
                     ["role grant {} auditor", "role revoke {}"], ["role grant {} auditor"]):
        secret = secret_of(node, "user", "reset-link", BOB)
        api.call("link show", secret=secret)
        for command in commands:
            node.ctl(*command.format(BOB).split(), text=PASSWORD)
            check(api.refused("link redeem", secret=secret, password=NEW_PASSWORD).status == 404, f"a link works after {command}")
    secret = secret_of(node, "user", "reset-link", BOB)
    node.ctl("apply", "-", text=json.dumps({"grant": BOB, "role": "none"}))
    node.ctl("role", "grant", BOB, "auditor")
    check(Api(node, source="127.0.9.2").refused("link show", secret=secret).status == 404, "a link works after the role has returned")
    for words in ["--expires", "never"], ["--expires", "31d"]:
        check(node.ctl("user", "reset-link", BOB, *words, ok=False).returncode == 2, words)

    guesser = Api(node, source="127.0.9.1")
    wait_for(lambda: guesser.refused("link show", secret="A" * 54).status == 429, 60, "wrong links are not throttled", every=0)
    return [invite, reset]


def branding(node, laptop):
    api = Api(node, listener="web", strict=True)
    nothing = api.call("branding show", domain=DOMAIN)
    laptop.write("logo.png", PNG)
    laptop.recipe("Company name and logo")
    shown = api.request("GET", "/api/v1/branding", headers={"Host": f"mail.{DOMAIN}:443"}).json()
    check(shown["company"] == "Example Pte Ltd" and shown == api.call("branding show", domain=DOMAIN.upper()), shown)
    logo = api.request("GET", shown["logo"])
    check((logo.type, logo.body) == ("image/png", PNG) and api.call("branding logo", domain=DOMAIN) == PNG, logo.headers)
    check(api.call("branding show", domain="nowhere.example") == nothing, "an unknown domain looks different")
    for content, text in ((b"<svg onload='x()'/>", "PNG or JPEG"), (PNG + bytes(65536), "64 KiB")):
        laptop.write("bad.png", content)
        r = laptop.remote("domain", "branding", DOMAIN, "--company", "Other", "--logo-file", "bad.png")
        check(r.returncode == 2 and text in r.stderr, r)
    exported = node.ctl("export").stdout
    for run in laptop.local, laptop.remote:
        run("domain", "branding", DOMAIN, "--company", "", "--logo-file", "")
        check(api.call("branding show", domain=DOMAIN) == nothing, "the branding is not removed")
        node.ctl("apply", "-", text=exported)
        check(api.call("branding show", domain=DOMAIN) == shown, "apply does not restore the branding")


def same_as_local(laptop):
    laptop.recipe("mailctl on another machine")
    r = laptop.remote("user", "lock", ANN, "--preview")
    check(f"1 user ({ANN})" in r.stdout and r.stdout == laptop.local("user", "lock", ANN, "--preview").stdout, r)
    script = "keep;\n" + "# é\n" * 100000  # two chunks
    laptop.write("big.sieve", script)
    laptop.write("kept", json.dumps({"user": ANN, "password": NEW_PASSWORD, "quota": "1G"}))
    laptop.write("wrong", '{"user": "x@nowhere.example"}\n{"alias": 1}\n')
    laptop.write("users.csv", "user;department\n" + "".join(f"u{i}@{DOMAIN};Sales\n" for i in range(205)))
    r = laptop.remote("user", "import", "users.csv", "--passwords", "new")
    passwords = dict(line.split() for line in laptop.read("new").splitlines())
    check(r.returncode == 0 and len(passwords) == 205 and logs_in(laptop.node, f"u7@{DOMAIN}", passwords[f"u7@{DOMAIN}"]), r)
    r = laptop.remote("apply", "-", text="\n".join(json.dumps({"grant": address, "role": "auditor"}) for address in passwords))
    check("205 changes made" in r.stdout and len(roles(laptop.node)) == 207, r)  # two pages
    r = laptop.remote("apply", "-", text=json.dumps({"user": f"dan@{DOMAIN}"}))
    check(logs_in(laptop.node, *re.search(r"^(dan@\S+) (\S+)$", r.stdout, re.M).groups()), r)
    check(laptop.remote("sieve", "put", ANN, "a/b", "big.sieve", "--activate").returncode == 0, "sieve put")
    for line in (f"sieve put nobody@{DOMAIN} a big.sieve", f"sieve get {ANN}", f"sieve get {ANN} a/b", f"sieve get {BOB}",
                 "sieve check big.sieve", "role list", "domain list", f"user show u1@{DOMAIN}", f"user show nobody@{DOMAIN}",
                 f"user quota {BOB} 2G", f"domain add {DOMAIN}", f"user retention {BOB} soon", "export --hashes",
                 "apply kept --dry-run", "apply wrong", "user import users.csv", f"mail search --subject x --user {BOB}"):
        for style in [], ["--json"]:
            there, here = ((r.returncode, r.stdout, r.stderr) for r in (f(*style, *line.split()) for f in (laptop.remote, laptop.local)))
            check(there == here, f"{line} {style}: {str(there)[:600]} instead of {str(here)[:600]}")
    laptop.local("user", "lock", BOB, "--only-sending")
    for run in laptop.remote, laptop.local:
        r = run("apply", "-", text=json.dumps({"user": BOB, "state": "active"}))
        check(r.returncode == 1 and "1 withheld" in r.stderr, r)
    laptop.local("user", "unlock", BOB)
    check(laptop.remote("sieve", "get", ANN).stdout == script, "the script has changed")
    check("token:laptop" in laptop.local("audit", "user", "quota", BOB).stdout, "the audit log does not name the token")


class Redirect(http.server.BaseHTTPRequestHandler):
    paths = []

    def do_GET(self):
        self.paths.append(self.path)
        self.send_response(307)
        self.send_header("Location", "/elsewhere")
        self.end_headers()

    def log_message(self, *_):
        pass


class Plan(http.server.BaseHTTPRequestHandler):
    """Answers every dry run with a note that has a number in it, and with `fields`."""
    fields = {}

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        note = "The file's password or hash is not used for 7 existing users."
        self.wfile.write(json.dumps({"changes": [], "to_make": 0, "error_count": 0, "notes": [note], **self.fields}).encode())

    def log_message(self, *_):
        pass


def count_of_kept_passwords(laptop, token):
    """It comes from its field. The note is only for people."""
    with http.server.HTTPServer(("127.0.0.1", 0), Plan) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for Plan.fields, counts in (({"passwords_kept": 2}, ["2"]), ({"passwords_kept": 0}, [])):
            r = laptop.run("apply", "kept", "--dry-run", MERLION_SERVER=f"http://127.0.0.1:{server.server_port}", MERLION_TOKEN=token)
            check(r.returncode == 0 and re.findall(r"not used for (\d+)", r.stderr) == counts, r)
        server.shutdown()


def remote_errors(laptop, token):
    def refused(status, text, *words, **env):
        r = laptop.run(*words, **{"MERLION_SERVER": laptop.url, "MERLION_TOKEN": token, **env})
        check(r.returncode == status and text in r.stderr and token not in r.stderr, r)
    check(laptop.run("domain", "list", MERLION_SERVER=laptop.url + "/api/v1/", MERLION_TOKEN=token).returncode == 0, "the variables")
    refused(5, "run it on a node", "backup", "list", "folder")
    refused(5, "token", "status", MERLION_TOKEN=token[:20] + token[20:].swapcase())
    refused(2, "MERLION_TOKEN", "status", MERLION_TOKEN="")
    refused(2, "--token-file", "--token-file", token, "status")
    refused(1, "--ca-file", "status", MERLION_CA_FILE="")
    with http.server.HTTPServer(("127.0.0.1", 0), Redirect) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        refused(1, "redirects", "--server", url, "domain", "list")
        server.shutdown()
    check(Redirect.paths == ["/api/v1/domains"], Redirect.paths)
    refused(4, "cannot connect", "--server", url, "status")


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    laptop = Laptop(node, t.folder("laptop"))
    first_administrator(cluster, laptop)
    role_lines(node, laptop)
    token = tokens(cluster, laptop)
    domain_identity(node)
    secrets = [token, NEW_PASSWORD, *links(cluster, laptop)]
    branding(node, laptop)
    same_as_local(laptop)
    count_of_kept_passwords(laptop, token)
    remote_errors(laptop, token)
    domain_administrator(node)
    for text in [node.ctl("audit").stdout, node.ctl("export", "--hashes").stdout, *(n.log_text() for n in cluster.nodes)]:
        check(not any(secret in text for secret in secrets), "a secret is in the audit log, an export or a log")
    cluster.verify()
