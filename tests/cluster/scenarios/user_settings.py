"""Display names, protocols that are turned off, and the largest accounts: the manual's recipes, apply, export and restore."""
import json
import os
import re
import shlex

from support.cluster import PASSWORD, TOP, check
from support.logins import LOGINS, imap_login, is_closed, pop3_login
from support.mail import Pop3, Smtp
from support.mailctl import ask
from support.manual import mailctl_lines

ANN, BOB, SCANNER = "ann@example.org", "bob@example.org", "scanner@example.org"
with open(os.path.join(TOP, "docs", "guide", "users-and-quotas.md")) as manual:
    MANUAL = manual.read()


def recipe(node, heading):
    """Runs the commands of a section of the manual, and returns the last one's output."""
    for line in mailctl_lines(MANUAL, heading):
        words = shlex.split(line, comments=True)
        said = node.ctl(*words, *["--password-stdin"] * (words[1] == "add"), text=PASSWORD + "\n").stdout
    return said


def protocols(cluster):
    admin, node, other = cluster.nodes
    sessions = {name: login(node, BOB, PASSWORD)[0] for name, login in LOGINS.items()}
    check(all(sessions.values()), sessions)
    anns = Pop3(other, ANN)
    for name, login in LOGINS.items():
        check(len(ask(admin, "session", "list", BOB)["sessions"]) >= len(sessions), f"a session was closed before {name} was off")
        ask(admin, "user", "protocols", BOB, f"--{name}", "off")
        check(is_closed(sessions.pop(name)), name)
        for _ in range(3):  # the password is in the login cache, and is no guess
            wire, said = login(node, BOB, PASSWORD)
            check(not wire and "is disabled for this account" in said, f"{name}: {said}")
    check('event="login failed"' not in node.log_text() and 'event="login refused"' in node.log_text(), node.log_tail())
    wire, said = imap_login(node, BOB, "wrong")
    check(not wire and "AUTHENTICATIONFAILED" in said, said)
    check(ask(admin, "user", "show", BOB)["protocols_off"] == list(LOGINS), "user show")
    anns.stat()

    ask(admin, "user", "protocols", BOB, "--pop3", "default", "--imap", "on")
    bobs = Pop3(other, BOB)
    shown = recipe(admin, "Turning off a protocol")
    check(re.search(r"pop3 +on +user", shown) and re.search(r"imap +on +default", shown), shown)
    check(is_closed(bobs.wire) and not pop3_login(other, BOB, PASSWORD)[0], "the domain's setting does not apply")
    Pop3(other, ANN).quit()


def refusals(node):
    before = node.ctl("export").stdout
    for words, text in [(["user", "name", ANN, "two\nlines"], "one line"), (["user", "name", "nobody@example.org", "N"], "no such user"),
                        (["user", "protocols", ANN, "--pop3", "no"], "off"), (["user", "list", "--limit", "0"], "1 to 1000"),
                        (["domain", "protocols", "example.net", "--pop3", "off"], "no such domain")]:
        r = node.ctl(*words, ok=False)
        check(r.returncode != 0 and text in r.stderr, f"{words}: {r.stderr}")
    r = node.ctl("apply", "-", text=json.dumps({"user": ANN, "name": "N", "protocols": {"pop": "off"}}), ok=False)
    check("expected imap, pop3" in r.stderr and node.ctl("export").stdout == before, r.stderr)


def files(t, node):
    lines = "".join(re.findall(r'^    (\{".*"protocols".*\n)', MANUAL, re.M))
    node.ctl("apply", "-", "--passwords", os.path.join(t.folder("files"), "passwords"), text=lines)
    shown = ask(node, "user", "show", SCANNER)
    check(shown["name"] == "Scanner, 2nd floor" and shown["protocols_off"] == ["imap", "pop3", "managesieve"], shown)
    node.ctl("apply", "-", text=f'First Name [Required],Last Name [Required],Email\n"Bob ""B""",Ng,{BOB}\n')
    check(ask(node, "user", "show", BOB)["name"] == 'Bob "B" Ng', "the name from a CSV file")
    exported = node.ctl("export").stdout
    check('"name": "Ann Tan-Lee"' in exported and '"protocols": {"pop3": "off"}' in exported, exported)
    backup = t.folder("backup")
    node.ctl("backup", "run", backup, "--plain")

    node.ctl("user", "name", ANN, "")
    node.ctl("domain", "protocols", "example.org", "--pop3", "default")
    check(json.loads(node.ctl("apply", "-", "--json", text=exported).stdout)["made"] == 2, "apply of an export")
    node.ctl("user", "remove", SCANNER, "--yes")
    node.ctl("backup", "restore", backup, "--user", SCANNER, "--into-new-account")
    check(node.ctl("export").stdout == exported, "the restored user lacks its settings")


def largest(node):
    """More users than one step of the scan reads."""
    users = "".join(json.dumps({"user": f"u{i}@example.org", "hash": "{SHA1}qUqP5cyxm6YcTAhz05Hph5gvu9M="}) + "\n" for i in range(2100))
    node.ctl("apply", "-", text=users)
    smtp = Smtp(node, "lmtp")
    for user, size in (BOB, 100), ("u999@example.org", 500), ("u1@example.org", 10):
        smtp.send("sender@example.net", [user], b"Subject: size\r\n\r\n" + b"0123456789\r\n" * size)
    said = ask(node, "user", "list", "example.org", "--sort", "size", "--limit", "4")
    check([row["address"] for row in said["users"]] == ["u999@example.org", BOB, "u1@example.org", ANN] and said["total"] == 2103, said)
    node.ctl("user", "quota", "u999@example.org", "6K")
    node.ctl("user", "lock", "u7@example.org", "--refuse-mail")
    for options, wanted in ((["--full", "90"], "u999"), (["--state", "locked"], "u7"), (["--state", "locked", "--sort", "size"], "u7"),
                            (["--sort", "address", "--reverse", "--limit", "1"], "u999")):
        found = [row["address"] for row in ask(node, "user", "list", "example.org", *options)["users"]]
        check(found == [f"{wanted}@example.org"], f"{options}: {found}")
    active = ask(node, "user", "list", "example.org", "--state", "active", "--kind", "user")["users"]
    check(len(active) == 2102, f"the pages of a filtered list have {len(active)} users")
    shown = recipe(node, "Quotas")
    check("Ann Tan-Lee" in shown and "first 20 of 2103" in shown, shown)


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    node.ctl("domain", "add", "example.org")
    recipe(node, "Display names")
    node.ctl("user", "add", BOB, "--password-stdin", "--name", " Bob ", text=PASSWORD + "\n")
    check([row["name"] for row in ask(node, "user", "list", "example.org")["users"]] == ["Ann Tan-Lee", "Bob"], "user list")
    protocols(cluster)
    refusals(node)
    files(t, node)
    largest(node)
    check("--pop3" in node.ctl("audit", BOB).stdout, "no audit record")
    cluster.verify()
