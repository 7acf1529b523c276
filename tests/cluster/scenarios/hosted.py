"""The recipes of docs/guide/domains.md: limits, postmaster, suspension and the usage report, with a change of leader."""
import json
import os
import re
import shlex
from concurrent.futures import ThreadPoolExecutor

from support.cluster import PASSWORD, TOP, Failure, check, wait_for
from support.logins import LOGINS, is_closed
from support.mail import Imap, ImapNo, Refused, Uncertain, until
from support.mailctl import ask
from support.manual import mailctl_lines
from support.sieve_world import World
from support.submit import Submit, message

DOMAIN, ANN, BOB = "example.org", "ann@example.org", "bob@example.org"
OTHER, EVE = "neighbour.example", "eve@neighbour.example"
with open(os.path.join(TOP, "docs", "guide", "domains.md")) as manual:
    MANUAL = manual.read()


def recipe(w, heading):
    """Runs the commands of a section of the manual, and returns their output."""
    return "".join(w.ctl(*shlex.split(line)).stdout for line in mailctl_lines(MANUAL, heading))


def refused(w, part, *words, text=PASSWORD + "\n"):
    r = w.ctl(*words, ok=False, text=text)
    check(r.returncode != 0 and part in r.stderr, f"{words}: exit {r.returncode}: {r.stderr}")


def refusal(action, *args):
    """Empty if the action succeeds."""
    try:
        action(*args)
    except (Failure, Refused, Uncertain, ImapNo) as e:
        return str(e)
    return ""


def user_add(node, address, *words, ok=True):
    return node.ctl("user", "add", address, "--password-stdin", *words, text=PASSWORD + "\n", ok=ok)


def lines(*objects):
    return "".join(json.dumps(o) + "\n" for o in objects)


def users(w):
    shown = recipe(w, "Limits")
    check(re.search(r"MAX USERS +25", shown), shown)
    user_add(w.cluster.nodes[1], ANN)
    user_add(w.node, BOB, "--quota", "0")
    check([ask(w, "user", "show", u)["quota"] for u in (ANN, BOB)] == [5 << 30, 0], "the default quota")
    check(ask(w, "domain", "limit", DOMAIN, "--max-users", "3")["rate"] == 500, "another limit was changed")
    with ThreadPoolExecutor(3) as pool:
        added = list(pool.map(lambda n: user_add(n, f"{n.name}@{DOMAIN}", ok=False), w.cluster.nodes))
    check(sorted(r.returncode for r in added) == [0, 5, 5], [r.stderr for r in added])
    refused(w, "maximum number of users", "user", "rename", EVE, f"eve@{DOMAIN}")

    cy = {"user": f"cy@{DOMAIN}", "password": PASSWORD}
    refused(w, "at most 3 users", "apply", "-", text=lines(cy))
    w.ctl("apply", "-", text=lines(cy, {"domain": DOMAIN, "max_users": 4, "user_quota": "1G"}))
    check(ask(w, "user", "show", cy["user"])["quota"] == 1 << 30, "apply ignores the file's default quota")
    backup = os.path.join(w.cluster.dir, "backup")
    w.ctl("backup", "run", backup, "--plain")
    w.ctl("user", "remove", cy["user"], "--yes")
    w.ctl("domain", "limit", DOMAIN, "--max-users", "3")
    refused(w, "maximum number of users", "backup", "restore", backup, "--user", cy["user"], "--into-new-account")


def postmaster(w):
    w.set("postmaster", EVE)
    recipe(w, "Postmaster")
    check(ask(w, "domain", "show", DOMAIN)["postmaster"] == [ANN], "domain show")
    w.send("own", f"postmaster@{DOMAIN}")
    for _ in range(2):
        w.ctl("domain", "postmaster", DOMAIN, "default")
    w.send("cluster", f"postmaster@{DOMAIN}")
    w.has(ANN, ["own"])
    w.has(EVE, ["cluster"])
    w.ctl("alias", "add", f"all@{DOMAIN}", ANN, "--senders", "members")
    refused(w, "restricted list", "domain", "postmaster", DOMAIN, f"all@{DOMAIN}")
    w.ctl("alias", "add", f"postmaster@{DOMAIN}", f"all@{DOMAIN}")
    check(refusal(w.send, "restricted", f"postmaster@{DOMAIN}").startswith("550 5.7.1"), "another customer gets the postmaster's mail")
    w.ctl("domain", "postmaster", DOMAIN, "default")


def submit(node, user, *names):
    s = Submit(node, user)
    try:
        s.send(user, [f"{name}@far.example" for name in names], message("out", user, "x@far.example"))
    finally:
        s.close()


def sending(w):
    w.script(BOB, 'if header :is "subject" "redirect" { redirect "bob@far.example"; }')
    w.ctl("domain", "limit", DOMAIN, "--rate", "3")

    def reaches_limit():  # false if the hour ends in between
        w.send("redirect", BOB)
        refusal(submit, w.cluster.nodes[1], ANN, "a", "b")
        said = refusal(submit, w.cluster.nodes[2], BOB, "c")
        return said.startswith("450 4.7.1") and ask(w, "domain", "show", DOMAIN)["sent"] == 3
    check(reaches_limit() or reaches_limit(), "the domain's users are not limited together")
    submit(w.node, EVE, "a", "b", "c", "d")
    w.ctl("domain", "limit", DOMAIN, "--rate", "0")
    submit(w.node, BOB, "c")


def suspension(w):
    w.ctl("user", "lock", BOB)
    nodes = w.cluster.nodes
    sessions = [login(nodes[i % 3], ANN, PASSWORD)[0] for i, login in enumerate(LOGINS.values())]
    neighbour = Imap(nodes[1], EVE)
    recipe(w, "Suspension")
    check(all(is_closed(s) for s in sessions), "a session is open")
    for name, login in LOGINS.items():
        wire, said = login(nodes[2], ANN, PASSWORD)
        check(not wire and "disabled" in said, f"{name}: {said}")
    neighbour.logout()
    check("domain is suspended" in w.ctl("user", "show", ANN).stdout and not ask(w, "user", "show", EVE)["domain_suspended"], "user show")
    w.ctl("share", "add", ANN, EVE, "--send-as")
    for sender in ANN, EVE:
        s = Submit(w.node, EVE)
        said = refusal(s.send, sender, ["x@far.example"], message("lent", ANN, "x@far.example"))
        s.close()
        check("this domain is suspended" in said, f"MAIL FROM {sender}: {said}")
    w.send("accepted", ANN)
    w.ctl("domain", "suspend", DOMAIN, "--defer-mail")
    said = refusal(w.send, "deferred", "Ann+x@Example.org")
    check(said.startswith("451") and "suspended" in said, f"mail is not deferred: {said}")
    w.send("reachable", f"postmaster@{DOMAIN}")
    check(ask(w, "domain", "show", DOMAIN)["state"] == "suspended-deferring", "domain show")
    recipe(w, "Resumption")
    w.send("resumed", ANN)
    w.has(ANN, ["own", "accepted", "resumed"])
    check(ask(w, "user", "show", BOB)["state"] != "active", "a locked user was unlocked")
    w.ctl("user", "unlock", BOB)


def storage(w):
    def is_full():
        r = w.ctl("domain", "show", DOMAIN, "--json", ok=False)
        return json.loads(r.stdout)["full"] if r.returncode == 0 else None
    leader = w.cluster.leader()
    w.node = next(n for n in w.cluster.nodes if n is not leader)
    w.ctl = w.node.ctl
    w.ctl("domain", "limit", DOMAIN, "--quota", "50K")
    bob = Imap(w.node, BOB)
    bob.append("Drafts", message("large", BOB, BOB, size=60000))
    wait_for(is_full, 60, "the domain does not become full")
    check(refusal(w.send, "full", ANN).startswith("452 4.2.2"), "RCPT")
    check("OVERQUOTA" in refusal(bob.append, "INBOX", message("full", BOB, BOB)), "APPEND")
    bob.select("Drafts")
    check("OVERQUOTA" in refusal(bob.do, "COPY 1 INBOX"), "COPY")
    w.send("neighbour", EVE)
    w.ctl("alias", "add", f"both@{OTHER}", ANN, EVE)
    w.send("alias", f"both@{OTHER}")
    check(not any(b"Subject: alias" in m for m in w.messages(ANN)), "a member in a full domain gets a copy")
    bob.do("STORE 1 +FLAGS (\\Deleted)")
    leader.kill()
    until(lambda: bob.do("EXPUNGE"), 60)
    wait_for(lambda: is_full() is False, 60, "the new leader does not measure")
    w.send("room", ANN)
    wait_for(lambda: any(b"Subject: alias" in m for m in w.messages(ANN)), 60, "the waiting copy is not delivered")
    leader.start()
    w.cluster.wait_well()


def report(w):
    check(OTHER in recipe(w, "Usage report"), "a domain is missing")
    row, = ask(w, "domain", "usage", DOMAIN)["domains"]
    shown = [ask(w, "user", "show", u["address"]) for u in ask(w, "user", "list", DOMAIN)["users"]]
    for key in "messages", "used", "deleted_messages", "deleted":
        check(row[key] == sum(u[key] for u in shown) > 0, f"{key}: {row}")
    check(row["users"] == 3, row)
    w.ctl("apply", "-", text=lines(*({"domain": f"d{i}.example"} for i in range(210))))
    check([d["name"] for d in ask(w, "domain", "usage")["domains"]] == [d["name"] for d in ask(w, "domain", "list")["domains"]], "pages")


def files(w):
    text = "".join(re.findall(r'^    (\{.*\n)', MANUAL, re.M))
    w.ctl("apply", "-", text=text)
    exported = w.ctl("export").stdout
    line = next(o for o in map(json.loads, exported.splitlines()) if o.get("domain") == DOMAIN)
    check(line == {**json.loads(text.splitlines()[0]), "catch_all": "none"}, line)
    refused(w, "no such domain", "domain", "limit", "nowhere.example", "--rate", "1")
    refused(w, "at most 100000", "domain", "limit", DOMAIN, "--rate", "1", "--max-users", "100001")
    refused(w, "no such user", "domain", "postmaster", DOMAIN, f"nobody@{DOMAIN}")
    refused(w, "loop", "domain", "postmaster", DOMAIN, f"postmaster@{DOMAIN}")
    refused(w, "expected", "apply", "-", text=lines({"domain": DOMAIN, "rate": 1, "suspended": "yes"}))
    check(w.ctl("export").stdout == exported, "bad input has changed something")
    w.cluster.verify()


def run(t):
    w = World(t)
    w.ctl("apply", "-", text=lines({"domain": DOMAIN}, {"domain": OTHER}, {"user": EVE, "password": PASSWORD}))
    for part in (users, postmaster, sending, suspension, storage, report, files):
        part(w)
        t.say(part.__name__)
