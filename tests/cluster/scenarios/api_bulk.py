"""Whole files through the HTTP API (user import, apply, export, Sieve), user search, client setup, backup status and QR codes."""
import base64
import json
import os
import re
import subprocess

from support.api import Api
from support.cluster import PASSWORD, TOP, Skipped, check
from support.mail import Imap
from support.terminal import terminal_drain

OURS, THEIRS = "example.org", "other.example"
ANN, BOSS, EVE = f"ann@{OURS}", f"boss@{OURS}", f"eve@{THEIRS}"
TABLE = f"""user;name;password;quota;department
{ANN};Ann Tan;{PASSWORD};1G;Sales
emile@{OURS};Émile Lefèvre;;;Sales
"""
MANY = 4000  # more users than one piece of a search reads


def addresses(api, **args):
    return [user["address"] for page in api.pages("user list", **args) for user in page["users"]]


def user_import(node, api):
    preview = api.call("user import", csv_base64=base64.b64encode(TABLE.encode("utf-16")).decode(), dry_run=True)
    local = json.loads(node.ctl("--json", "user", "import", "-", "--dry-run", text=TABLE).stdout)
    check((preview["changes"], preview["notes"]) == (local["changes"], local["notes"]), f"{preview} differs from mailctl's {local}")
    check(preview["to_make"] == 4 and preview["generates_passwords"] and not preview["passwords"], preview)
    check(ANN not in addresses(api), "a preview has made a change")

    invalid = TABLE + f"bob@{OURS};;short;;\nnobody@unknown.example;;;;\n"
    errors = api.partly("user import", csv=invalid, dry_run=True, file="staff.csv")["errors"]
    check([error.split(": ")[0] for error in errors] == ["staff.csv:4", "staff.csv:5"], errors)
    for args, text in (({"csv": invalid}, "and 1 more"), ({"csv_base64": "UEsDBA=="}, "workbook"), ({"csv_base64": "*"}, "base64"),
                       ({}, "either"), ({"csv": TABLE, "dryrun": True}, "dryrun"), ({"csv": TABLE, "dry_run": "yes"}, "dry_run"),
                       ({"csv": '{"setting": "postmaster", "value": ""}'}, "expected a user"),
                       ({"csv": json.dumps({"user": ANN, "held": True})}, "expected a user")):
        problem = api.refused("user import", **args)
        check(problem.status in (400, 422) and text in problem.detail, problem)
    check(ANN not in addresses(api), "a refused import has made a change")

    events = list(api.events("user import", csv=TABLE))
    names, result = [name for name, _ in events], events[-1][1]
    check(names[:2] == ["passwords", "progress"] and names[-1] == "result", names)
    check(result["made"] == 4 and not result["errors"] and result["passwords"] == events[0][1]["passwords"], result)
    (generated,) = result["passwords"]
    for address, password in ((ANN, PASSWORD), (generated["address"], generated["password"])):
        Imap(node, address, password)
    check(api.call("user import", csv=TABLE)["to_make"] == 0, "the import is not idempotent")


def results_as_data(api):
    """The names and values look like parts of the messages."""
    name, new = "+ user x@example.org: no such domain", f"new@{OURS}"
    table = f"user,name,password,quota,targets\n{ANN},{name},{PASSWORD},2G,\n{new},,,1G,\nall@{OURS},,,,{ANN}\n"
    lines, result = (api.call("user import", csv=table, dry_run=True, records=records) for records in (False, True))
    records = [(r["action"], r["kind"], r["name"], r["detail"]) for r in result["change_records"]]
    check(sorted(records) == [("add", "alias", f"all@{OURS}", ANN), ("add", "user", new, "quota 1G, generated password"),
                              ("update", "user", ANN, f"name {name}"), ("update", "user", ANN, "quota 1G -> 2G")], records)
    check(len(lines["changes"]) == len(records) and not result["changes"] and "change_records" not in lines, lines)
    check((result["passwords_kept"], result["error_code"], result["error_details"]) == (1, None, []), result)

    many = api.call("user import", csv="user\n" + "".join(f"r{i}@{OURS}\n" for i in range(MANY)), dry_run=True, records=True)
    check([r["name"] for r in many["change_records"]] == [f"r{i}@{OURS}" for i in range(MANY)], "records are lost between pieces")

    table = f"user,password\n{new},short\nx@unknown.example,\n"
    result = api.partly("user import", csv=table, file="7: no such domain; add it with mailctl", dry_run=True)
    check(result["error_code"] == "invalid" and result["error_details"] == [
        {"line": 2, "code": None, "name": None}, {"line": 3, "code": "unknown-domain", "name": "x@unknown.example"}], result)


def confinement(node, admin, api):
    def preview(table):
        return api.partly("user import", csv=table, dry_run=True)

    outside = [json.dumps(preview(f"user,quota\n{address},1G\n")).replace(address, "X")
               for address in (EVE, f"nobody@{THEIRS}", "nobody@unknown.example")]
    check(len(set(outside)) == 1 and "within your domains" in outside[0], outside)
    targets = [json.dumps(api.call("user import", csv=f"alias,targets\nteam@{OURS},{address}\n", dry_run=True)).replace(address, "X")
               for address in (EVE, f"nobody@{THEIRS}", "nobody@unknown.example")]
    check(len(set(targets)) == 1 and "+ alias" in targets[0], targets)

    before = admin.call("export")
    for table, text in ((f"user,quota\nnew@{OURS},1G\n{EVE},1G\n", "within your domains"), (f"user,quota\n{BOSS},1G\n", "not below"),
                        (f"user,name\n{BOSS},Nobody\n", "not below"), (f"user\nboss+x@{OURS}\n", "not below"),
                        (f"alias,targets\nboss+x@{OURS},{ANN}\n", "not below"), (f"user,quota\n{ANN},3G\n", "more than"),
                        (f"user,quota\nnew@{OURS},0\n", "more than"), (f"user,hash\nnew@{OURS},{{PLAIN}}x\n", "hashes")):
        result = preview(table)
        check(not result["changes"] and text in result["errors"][0], f"{table}: {result}")
        check(text in api.refused("user import", csv=table).detail, table)
    check(admin.call("export") == before, "a refused import has made a change")
    check(api.refused("apply", text="").status == api.refused("export").status == 403, "apply and export are for administrators")
    check(Api.with_token(node, "--role", "helpdesk").refused("user import", csv=TABLE, dry_run=True).status == 403, "helpdesk")

    result = api.call("user import", csv=f"user,quota,targets\n{BOSS},,\nnew@{OURS},2G,\nteam@{OURS},,{ANN}\n")
    check(result["made"] == 2 and not result["errors"], result)
    records = api.call("audit", what=[f"new@{OURS}"])["commands"]
    check([record["who"] for record in records if "user add" in record["command"]] == ["token:customer"], records)


def apply_and_export(node, api):
    """Large enough for several pieces in each direction."""
    exported = map(json.loads, api.call("export", hashes=True).decode().splitlines())
    password_hash = next(line["hash"] for line in exported if "hash" in line)
    lines = [{"user": f"u{i:04}@{THEIRS}", "hash": password_hash, "name": f"Müller {i * 7 % MANY:04}"} for i in range(MANY)]
    result = api.call("apply", text="".join(json.dumps(line, ensure_ascii=False) + "\n" for line in reversed(lines)))
    check(result["made"] == len(result["changes"]) == 2 * MANY, f"{result['made']} changes, {result['errors']}")
    text = api.call("export").decode()
    check(text == node.ctl("export").stdout and "hash" not in text, "the export differs from mailctl's")
    without = "".join(line for line in text.splitlines(True) if f"team@{OURS}" not in line)
    preview = api.call("apply", text=without, prune=True, dry_run=True)
    check(preview["changes"] == [f"- alias team@{OURS}"] and preview["question"] == "Remove 1 alias?", preview)
    check(api.call("apply", text=without, prune=True)["made"] == 1 and api.call("export").decode() == without, "prune")


def search(node, admin, confined):
    everybody = [json.loads(line) for line in admin.call("export").decode().splitlines() if line.startswith('{"user"')]
    for text, limit in (("", 700), ("U39", 7), ("müller 00", 33), ("ller 3993", 1), ("tan", 1), ("nobody", 5)):
        wanted = [user["user"] for user in everybody if text.lower() in user["user"] or text.lower() in user.get("name", "").lower()]
        check(addresses(admin, search=text, limit=limit) == wanted, f"search for {text!r}")
        ours = [address for address in wanted if address.endswith(OURS)]
        check(addresses(confined, search=text, limit=limit) == ours, f"confined search for {text!r}")
        for api, found in ((admin, wanted), (confined, ours)):
            page = api.call("user list", search=text, sort="size", limit=3)
            check(page["total"] == len(found) and [user["address"] for user in page["users"]] == found[:3], page)
    check(addresses(admin, search="EMILE LEFEVRE") == [f"emile@{OURS}"], "a search depends on case or accents")
    check(addresses(confined, after="a@aaa.example") == addresses(admin, domain=OURS), "a cursor before the domain")
    check(addresses(confined, after=EVE) == [], "a cursor in another domain")
    both = Api.with_token(node, "--role", "auditor", "--domain", THEIRS, "--domain", OURS)
    check(addresses(both) == [user["user"] for user in everybody], "pages across two domains")
    check("after" not in admin.call("user list", search="ann@", limit=1), "the last page has a cursor")
    check(len(json.loads(node.ctl("--json", "user", "list", "--limit", "2").stdout)["users"]) == 2, "mailctl ignores --limit")
    node.ctl("domain", "add", "bücher.example")
    node.ctl("user", "add", "kai@bücher.example", "--password-stdin", text=PASSWORD)
    for text in "bücher", "BÜCHER.example", "Kai@bücher", "@bücher.", "bücher.ex", "xn--bcher":
        check(addresses(admin, search=text) == ["kai@xn--bcher-kva.example"], f"search for {text!r}")
    check(addresses(admin, search="ann@bücher") == addresses(confined, search="bücher") == [], "a search for a label finds too much")


def sieve(node, admin):
    api = Api(node)
    api.login(ANN, PASSWORD)
    script = {"owner": ANN, "name": "my/rules é"}
    large = "".join(f"# {i} é {'x' * 90}\r\n" for i in range(9000)) + "keep;\r\n"
    check(api.call("sieve write", **script, text=large, activate=True, if_absent=True)["role"] == "active", "not active")
    check(api.call("sieve read", **script)["text"] == large, "the script has changed on its way")
    for args, status in (({"if_absent": True}, 409), ({"expected": "keep;"}, 409), ({"name": "gone", "expected": "keep;"}, 409),
                         ({"text": "kep;"}, 422), ({"text": " " * (1 << 20) + "keep;"}, 422), ({"owner": BOSS}, 403),
                         ({"owner": OURS, "before": True}, 403), ({"owner": BOSS, "expected": ""}, 403)):
        problem = api.refused("sieve write", **{**script, "text": "stop;", **args})
        check(problem.status == status, problem)
    check(api.refused("sieve read", owner=BOSS, name="x").status == 403, "a user reads another one's script")
    api.call("sieve write", **script, text="", expected=large)
    check(admin.call("sieve read", **script)["text"] == "", "an empty script")


def manual(t, node, api):
    with open(os.path.join(TOP, "docs", "guide", "http-api.md")) as f:
        section = f.read().split("## Imports, exports and Sieve scripts\n")[1].split("\n## ")[0]
    recipes = re.findall(r"(?:^    .*\n)+", section, re.M)
    with open(os.path.join(t.dir, "users.csv"), "w") as f:
        f.write(TABLE)
    env = {**os.environ, "API": f"https://localhost:{node.port['https']}/api/v1", "TOKEN": api.token, "no_proxy": "*",
           "CURL_CA_BUNDLE": os.path.join(node.cluster.dir, "tls", "ca.pem")}
    for recipe, wanted in zip(recipes, ('"error_count":0', '"error_count":0', '"text":"keep;"'), strict=True):
        r = subprocess.run(["bash", "-eo", "pipefail", "-c", recipe], cwd=t.dir, env=env, capture_output=True, text=True, timeout=120)
        check(r.returncode == 0 and wanted in r.stdout, f"{recipe}{r.stdout}{r.stderr}")


def client_setup(node, api):
    node.ctl("settings", "set", "clients.server", "mail.example.org imaps:993 pop3s:995 submission:587 https:443")
    node.ctl("user", "protocols", ANN, "--pop3", "off")
    setup = api.call("user client-setup", address=ANN)
    check((setup["host"], setup["username"]) == ("mail.example.org", ANN), setup)
    check(setup["services"] == [{"protocol": "imap", "port": 993, "tls": "implicit"},
                                {"protocol": "submission", "port": 587, "tls": "starttls"}], setup)
    profile = api.request("GET", setup["mobileconfig"], headers={"Host": "mail.example.org"})
    check(profile.status == 200 and ANN.encode() in profile.body, f"{profile.status} {profile.body}")


def backup_status(t, cluster, api):
    folder = os.path.join(t.dir, "backup")
    check(api.call("backup status")["backups"] == [], "backups before the first one")
    point = json.loads(cluster.nodes[1].ctl("--json", "backup", "run", folder, "--plain").stdout)["point"]
    cluster.nodes[2].ctl("backup", "verify", folder)
    cluster.nodes[2].ctl("backup", "verify", folder, "--point", "missing", ok=False)
    rows = api.call("backup status")["backups"]
    check([(row["node"], row["kind"], row["outcome"], row["point"], row["messages"], row["folder"]) for row in rows] ==
          [("node3", "verify", "failed", None, None, folder), ("node3", "verify", "ok", point, 0, folder),
           ("node2", "backup", "ok", point, 0, folder)] and rows[0]["error"], rows)


def qr_decode(t, rows):
    path = os.path.join(t.dir, "qr.pbm")
    with open(path, "w") as f:
        f.write(f"P1 {4 * len(rows[0])} {4 * len(rows)}\n" + "".join(("".join(4 * module for module in row) + "\n") * 4 for row in rows))
    try:
        return subprocess.run(["zbarimg", "--quiet", "--raw", "--nodbus", path], capture_output=True, text=True).stdout.strip()
    except FileNotFoundError:
        raise Skipped("zbarimg is not installed (zbar-tools)") from None


def qr_code(t, node, api):
    result = api.call("user totp enroll", address=ANN)
    margin = ["0" * len(result["qr"])] * 4
    check(qr_decode(t, [f"0000{row}0000" for row in margin + result["qr"] + margin]) == result["uri"], "the QR code is not the URI")

    terminal, child = os.openpty()
    with subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, "user", "totp", "enroll", ANN],
                          stdout=child):
        os.close(child)
        rows, screen = [], iter(terminal_drain(terminal).splitlines())
        while "otpauth:" not in (line := next(screen)):
            for blocks in re.findall("107m(.*)\033", line):
                rows += ["".join("1" if block in dark else "0" for block in blocks) for dark in ("▀█", "▄█")]
    check(qr_decode(t, rows) == line.split()[-1], "the QR code on the terminal is not the URI")


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    lines = [{"domain": OURS, "user_quota": "2G"}, {"domain": THEIRS}, {"user": BOSS, "password": PASSWORD},
             {"user": EVE, "password": PASSWORD}]
    node.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    node.ctl("role", "grant", BOSS, "administrator")
    admin = Api.with_token(node, "--role", "administrator")
    customer = Api.with_token(node, "--role", "domain-administrator", "--domain", OURS, name="customer").on(cluster.nodes[1])
    user_import(node, admin)
    results_as_data(admin)
    confinement(node, admin, customer)
    sieve(node, admin)
    manual(t, node, admin)
    client_setup(node, admin)
    backup_status(t, cluster, admin)
    apply_and_export(node, admin)
    search(node, admin, customer)
    cluster.verify()
    with t.part("QR codes"):
        qr_code(t, node, admin)
