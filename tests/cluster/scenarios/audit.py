"""The replicated audit log, with the recipes of docs/guide/audit-log.md: what is recorded when, exports and their verification, and
what is left after the loss of a quorum, a node and the whole cluster."""
import csv
import io
import json
import os
import re
import shlex
import shutil
import subprocess
import sys

from support.api import Api
from support.cluster import PASSWORD, TOP, check, wait_for
from support.manual import mailctl_lines
from support.restore import restored_node
from support.web_logins import logged_in

DOMAIN = "example.org"
ANN = f"ann@{DOMAIN}"
IMPORTED = 2500  # more records than a share of the log, a page of an export and a step of a query
with open(os.path.join(TOP, "docs", "guide", "audit-log.md")) as page:
    MANUAL = page.read()


def records(node):
    return [json.loads(line) for line in node.ctl("audit", "dump").stdout.splitlines()]


def outcomes(node, command):
    return [r["outcome"] for r in records(node) if r["command"].startswith(command)]


def replicated(node, command, n):
    """The outcomes, once there are n."""
    wait_for(lambda: len(outcomes(node, command)) >= n, 60, lambda: f"{command} has the records {outcomes(node, command)}", every=0.3)
    return outcomes(node, command)


def shown(node, *terms):
    return json.loads(node.ctl("audit", *terms, "--json").stdout)["commands"]


def auditor_verifies(rows):
    script = re.search(r"```python\n(.*?)```", MANUAL, re.S)[1]
    return subprocess.run([sys.executable, "-c", script], input="\n".join(map(json.dumps, rows)), text=True, capture_output=True)


def changes(node, admin):
    admin.call("user add", address=ANN, password=PASSWORD)
    admin.refused("user add", address=ANN, password=PASSWORD)
    replicated(node, f"user add {ANN}", 2)  # a refusal has no command of its own, so its record follows later
    done, refused = [r for r in records(node) if r["command"] == f"user add {ANN}"]
    check((done["who"], done["client"], done["node"], done["outcome"]) == ("token:admin", "127.0.0.1", node.name, "done"), done)
    check(refused["outcome"] != "done" and refused["operation"] != done["operation"], refused)
    pattern = rf'audit .*actor="?token:admin"? client=127.0.0.1 command="user add {ANN}" outcome=done'
    wait_for(lambda: re.search(pattern, node.log_text()), 30, node.log_tail)


def actors(node, admin):
    outsider, insider = "operator@elsewhere.example", f"boss@{DOMAIN}"
    node.ctl("domain", "add", "elsewhere.example")
    for user in outsider, insider:
        admin.call("user add", address=user, password=PASSWORD)
        node.ctl("role", "grant", user, "administrator")
        logged_in(node, user).call("user unlock", address=ANN)
    confined = Api.with_token(node, "--domain", DOMAIN)

    def found(api, **args):
        return [r["who"] for r in api.call("audit", what=["user unlock"], **args)["commands"]]
    check(found(confined) == ["token:customer", "(outside your domains)", insider], found(confined))
    for api, who, wanted in (admin, outsider, [outsider]), (confined, insider.upper(), [insider]), (confined, outsider, []):
        check(found(api, who=who) == wanted, f"--who {who}: {found(api, who=who)}")


def reading(t, node, admin, auditor):
    admin.call("mail search", subject="takeover")
    check(outcomes(node, "mail search")[:1] == ["started"], outcomes(node, "mail search"))
    check(replicated(node, "mail search", 2) == ["started", "done"], outcomes(node, "mail search"))
    rows = admin.call("audit", what=["takeover"])["commands"]
    check([(r["command"], r["outcome"]) for r in rows] == [("mail search --subject takeover", "done")], rows)
    seen = json.dumps([auditor.call("audit"), list(auditor.pages("audit dump"))])
    check("--subject (redacted)" in seen and "takeover" not in seen + node.log_text(), seen)
    check(not auditor.call("audit", what=["takeover"])["commands"], "an auditor can search for a subject")

    node.ctl("export", "--hashes")
    check(replicated(node, "export --hashes", 2) == ["started", "done"], outcomes(node, "export"))
    node.ctl("user", "export", ANN, os.path.join(t.folder("exports"), "ann"))
    check(replicated(node, "user export", 2) == ["started", "done"], outcomes(node, "user export"))
    check(node.ctl("user", "export", ANN, os.path.join(node.conf, "below-a-file"), ok=False).returncode, "the export did not fail")
    found = replicated(node, "user export", 4)
    check(found[2] == "started" and found[3] not in ("started", "done"), found)


def large_import(node):
    customer = Api.with_token(node, "--domain", DOMAIN, name="customer")
    table = "user,name\n" + "".join(f"firstname.lastname{i}@{DOMAIN},Person {i}\n" for i in range(IMPORTED))
    check([r["outcome"] for r in customer.call("audit", what=["user add"])["commands"]] == ["done"], "the operator's errors are shown")
    customer.call("user import", csv=table)
    check(len(outcomes(node, "apply: user add")) == IMPORTED, len(outcomes(node, "apply: user add")))
    customer.call("user lock", address=ANN)
    customer.call("user unlock", address=ANN)
    problem = customer.refused("user import", csv=f"user\nlate@{DOMAIN}\n")
    check(problem.status == 429 and 60 < int(problem.headers["Retry-After"]) < 3700, f"{problem} {problem.headers}")
    answer = customer.call("audit")
    check(f"user unlock {ANN}" in [r["command"] for r in answer["commands"]] and answer["notes"], answer["commands"][-3:])
    check(len(shown(node, f"firstname.lastname0@{DOMAIN}")) >= 1, "an old record is not found")


def exports(node, auditor):
    hostile = '=HYPERLINK("x");@SUM(1)\n\u202e'
    node.ctl("user", "name", ANN, hostile, ok=False)
    replicated(node, "user name", 1)
    for line in mailctl_lines(MANUAL):
        node.ctl(*shlex.split(line.split(">")[0]))
    rows = records(node)
    last = rows[-1]
    check(auditor_verifies(rows).stdout.split() == ["1", str(last["seq"]), last["hash"]], auditor_verifies(rows))
    check(auditor_verifies(rows[2:]).stdout.split()[0] == "3", auditor_verifies(rows[2:]))
    check(auditor_verifies([]).stderr == "no records\n", auditor_verifies([]))
    check(auditor_verifies([r for page in auditor.pages("audit dump") for r in page["records"]]).returncode == 0, "an auditor's export")
    for forged in [*rows[:2], {**rows[2], "who": "somebody"}], rows[:2] + rows[3:], [rows[1], rows[0]]:
        check("broken at record" in auditor_verifies(forged).stderr, "a forged export passes")
    check(json.loads(node.ctl("audit", "dump", "--after", "2").stdout.splitlines()[0]) == rows[2], "--after")

    text = node.ctl("audit", "dump", "--format", "csv").stdout
    table = list(csv.DictReader(io.StringIO(text)))
    check([r["hash"] for r in table[:len(rows)]] == [r["hash"] for r in rows], "CSV has other records")
    for delimiter in ",;":
        cells = [cell for row in csv.reader(io.StringIO(text), delimiter=delimiter) for cell in row]
        check(any("SUM(1)" in cell for cell in cells) and not [cell for cell in cells if cell.startswith(tuple("=+-@"))], delimiter)

    anchor = ["audit", "verify", "--seq", str(last["seq"]), "--hash"]
    node.ctl(*anchor, last["hash"])
    check("rewritten" in node.ctl(*anchor, last["previous"], ok=False).stderr, "a wrong hash passes")
    return rows


def without_quorum(t, cluster):
    a, b, c = cluster.nodes
    b.kill()
    c.kill()
    wait_for(lambda: not a.ready(), 60, "the node still serves")
    a.ctl("backup", "run", os.path.join(t.folder("salvage"), "backup"), "--plain", ok=False)
    a.kill()
    for node in cluster.nodes:
        node.start()
    cluster.wait_well()
    check("started" in replicated(b, "backup", 1), outcomes(b, "backup"))


def losses(t, cluster, rows):
    a, b, _ = cluster.nodes
    a.kill()
    shutil.rmtree(os.path.join(a.data, "trace"))
    a.start()
    cluster.wait_well()
    check([r["who"] for r in shown(b, "user add", ANN)] == ["token:admin"] * 2, shown(b, "user add", ANN))
    b.ctl("settings", "set", "audit.days", "0")
    backup = os.path.join(t.folder("backups"), "backup")
    b.ctl("backup", "run", backup, "--plain")
    node = restored_node(cluster, backup)
    after = records(node)
    check(after[:len(rows)] == rows, "the restored log differs")
    check(node.ctl("audit", "dump", "--after", str(after[-1]["seq"]), ok=False).returncode == 0, "--after the last record")
    beyond = node.ctl("audit", "dump", "--after", str(after[-1]["seq"] + 1000), ok=False)
    check(beyond.returncode and "rolled it back" in beyond.stderr, beyond)
    check("settings set audit.days 0" in [r["command"] for r in after], after[-3:])
    check(json.loads(node.ctl("audit", "verify", "--json").stdout)["first"] == 1, "records have expired")


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    admin = Api.with_token(node, name="admin")
    auditor = Api.with_token(node, "--role", "auditor", name="auditor")
    changes(node, admin)
    reading(t, node, admin, auditor)
    t.say("changes are recorded with their outcome, and reading before it happens")
    large_import(node)
    actors(node, admin)
    rows = exports(node, auditor)
    t.say(f"the manual's script verifies {len(rows)} records")
    without_quorum(t, cluster)
    losses(t, cluster, rows)
    t.say("the log survives the loss of a quorum, of a node's own records and of the cluster")
