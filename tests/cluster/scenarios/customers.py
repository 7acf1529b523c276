"""Hosted customers stay apart, and within their quotas: copies for full members, private alias targets, protected addresses, renames,
and a domain's next owner."""
import json
import re

from support.api import Api
from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap
from support.mailctl import partly
from support.queue_world import World

ANN, AMY, BOB = "ann@a.example", "amy@a.example", "bob@b.example"


def mails(w, user, mailbox="INBOX"):
    c = Imap(w.node, user)
    _, rows = c.fetch_all(mailbox)
    c.logout()
    return [body for _, body in rows]


def subjects(w, user, mailbox="INBOX"):
    return [re.search(rb"^Subject: (.*)\r$", m, re.M).group(1).decode() for m in mails(w, user, mailbox)]


def bounces(w, user):
    return [m for m in mails(w, user) if b"\r\nAction: failed" in m]


def queued(w, n):
    wait_for(lambda: len(w.queue()) == n, 60, lambda: f"the queue does not have {n} rows: {w.queue()}")


def staff(w, domain):
    return Api.with_token(w.node, "--domain", domain)


def trace(api, *what):
    return api.call("trace", what=list(what))["steps"]


def traced(w, step, *what):
    """Waits until the operator sees that step."""
    def steps():
        return json.loads(w.ctl("trace", *what, "--json").stdout)["steps"]
    wait_for(lambda: any(s["step"] == step for s in steps()), 60, lambda: f"no step {step}: {steps()}")


def full_members(w):
    w.ctl("settings", "set", "quota.warnings", "no")
    w.ctl("alias", "add", "team@b.example", ANN, AMY, BOB)
    w.ctl("sieve", "put", AMY, "main", "-", "--activate", text='require ["fileinto", "mailbox"]; fileinto :create "Team";')
    w.send("first", "sam@spf.example", "team@b.example", size=3000)
    for user in ANN, AMY:
        w.ctl("user", "quota", user, "1K")
    w.send("second", "sam@spf.example", "team@b.example")
    w.send("third", BOB, "team@b.example", user=BOB)
    check(subjects(w, BOB) == ["first", "second", "third"], subjects(w, BOB))
    check(subjects(w, ANN) == subjects(w, AMY, "Team") == ["first"], subjects(w, ANN) + subjects(w, AMY, "Team"))
    rows = staff(w, "a.example").call("queue list", recipient=ANN)["queue"]
    check([r["recipients"] for r in rows] == [[ANN]] * 2, rows)
    rows = staff(w, "b.example").call("queue list")["queue"]
    check(not rows, rows)
    traced(w, "waiting", ANN, "<second@submit>")

    for user in ANN, AMY:
        w.ctl("user", "quota", user, "0")
    queued(w, 0)
    check(subjects(w, ANN) == subjects(w, AMY, "Team") == ["first", "second", "third"], subjects(w, ANN) + subjects(w, AMY, "Team"))
    traced(w, "delivered", ANN, "<second@submit>")

    for user in ANN, AMY:
        w.ctl("user", "quota", user, "1K")
    w.ctl("domain", "postmaster", "b.example", BOB)
    w.send("large", "sam@spf.example", "team@b.example", size=4_300_000)
    w.send("excess", BOB, "team@b.example", user=BOB)
    w.send("forged", "sam@plain.example", "team@b.example")
    queued(w, 2)
    told = bounces(w, BOB)  # as the sender of the one, and as the postmaster for the other
    check(len(told) == 2 and all(b"Status: 5.2.2" in m and b"a.example" not in m for m in told), told)
    check(sum(b"as postmaster" in m and b"Subject: forged" in m for m in told) == 1, told)
    w.ctl("queue", "cancel", "--all", "--yes")
    for user in ANN, AMY:
        w.ctl("user", "quota", user, "0")


def waiting_copies(w):
    leaver = "lee@a.example"
    w.user(leaver)
    w.ctl("alias", "add", "all@b.example", ANN, AMY, leaver, BOB)
    w.send("filler", "sam@spf.example", leaver, size=3000)
    for user in ANN, AMY, leaver:
        w.ctl("user", "quota", user, "1K")
    w.send("phishing", "sam@spf.example", "all@b.example")
    queued(w, 3)
    a, b = staff(w, "a.example"), staff(w, "b.example")
    for api, scope, n in (a, {}, 3), (a, {"user": [ANN]}, 1), (b, {}, 0):
        said = api.call("mail search", subject="phishing", **scope)
        check(said["waiting_copies"] == n and any("queue cancel" in note for note in said.get("notes", [])) == (n > 0), said)
        for criterion in "subject", "text":
            said = (api.partly if n else api.call)("mail purge", **{criterion: "phishing"}, **scope)
            named = re.findall(r"\d+", "".join(said.get("incomplete", [])).partition("mailctl queue cancel")[2])
            check(said["waiting_copies"] == len(named) == n and set(named) <= {str(r["id"]) for r in w.queue()}, said)
    for unrelated in {"subject": "unrelated"}, {"text": "unrelated"}, {"subject": "phishing", "mailbox": "Sent"}:
        check(a.call("mail purge", **unrelated)["waiting_copies"] == 3, unrelated)
    check("queue cancel" in partly(w, "mail", "purge", "--subject", "phishing", "--yes")["incomplete"][0], "mailctl reports success")

    w.ctl("user", "remove", leaver, "--yes")
    check(sorted("has room" in r["reply"] for r in w.queue()) == [False, True, True], w.queue())
    w.ctl("user", "hold", ANN)
    said = partly(w, "queue", "cancel", "--all", "--yes")
    check((said["messages"], said["skipped"]) == (2, 1) and "legal hold" in said["incomplete"][0], said)
    problem = a.refused("queue cancel", ids=[str(r["id"]) for r in w.queue()])
    check(problem.status == 403 and [r["recipients"] for r in w.queue()] == [[ANN]], f"{problem} {w.queue()}")
    w.ctl("user", "release", ANN, "--yes")
    w.ctl("queue", "cancel", "--all", "--yes")
    queued(w, 0)
    w.ctl("alias", "remove", "all@b.example", "--yes")
    for user in ANN, AMY:
        w.ctl("user", "quota", user, "0")


def private_targets(w):
    w.ctl("alias", "add", "board@b.example", "later@far.example")
    w.ctl("alias", "add", "relay@a.example", "board@b.example")
    a = staff(w, "a.example")
    w.ctl("domain", "postmaster", "a.example", AMY)
    w.send("board", ANN, "board@b.example " + BOB, user=ANN)
    w.send("relay", "sam@spf.example", "relay@a.example " + BOB)
    w.settle(2)
    for name in "board", "relay":
        traced(w, "deferred", f"<{name}@submit>")
    rows = a.call("queue list")["queue"]
    check([r["recipients"] for r in rows] == [["board@b.example"], ["relay@a.example"]], rows)
    shown = json.dumps([rows, [a.call("queue show", id=str(r["id"])) for r in rows], trace(a, "a.example")])
    check("far.example" not in shown and "later" not in shown, shown)
    for guess in {"recipient": "later@far.example"}, {"domain": "far.example"}:
        check(not a.call("queue list", **guess)["queue"], f"the queue confirms {guess}")
    check(trace(a, "<relay@submit>", "relay@a.example") and trace(a, "<board@submit>", BOB), "the trace lacks what it may show")
    for guess in ("<relay@submit>", BOB), (ANN, "later@far.example"):
        check(not trace(a, *guess), f"the trace confirms {guess}: {trace(a, *guess)}")
    w.send("unverified", "sam@plain.example", "relay@a.example")
    w.settle(3)
    w.fail_deferred()
    queued(w, 0)
    told = bounces(w, ANN) + bounces(w, AMY) + [m.data for m in w.remote.arrivals if "sam@spf.example" in m.recipients]
    check(len(told) == 3 and not any(b"far.example" in m for m in told), told)
    w.replies["later"] = "450 4.2.0 later"
    w.ctl("domain", "postmaster", "a.example", "default")


def protected_addresses(w):
    w.ctl("role", "grant", AMY, "administrator")
    w.ctl("domain", "alias", "add", "a2.example", "a.example")
    w.ctl("alias", "add", "postmaster@a.example", "Amy@A2.example")
    w.ctl("alias", "add", "abuse@a.example", "postmaster@a.example")
    a = staff(w, "a.example")
    before = w.ctl("alias", "list").stdout
    attempts = [("domain postmaster", {"name": name, "address": to}) for name in ("a.example", "A2.example") for to in (ANN, "default")]
    for address in "postmaster@a.example", "postmaster@a2.example", "postmaster+x@a.example", "abuse@a.example":
        attempts += [("alias add", {"address": address, "targets": [ANN]}), ("alias set", {"address": address, "targets": [ANN]}),
                     ("alias remove", {"address": address}), ("user add", {"address": address, "password": PASSWORD}),
                     ("user rename", {"old": ANN, "new": address})]
    for operation, args in attempts:
        problem = a.refused(operation, **args)
        check(problem.status == 403, f"{operation} {args}: {problem}")
    problem = a.refused("user import", csv=f"alias,targets\nabuse@a.example,{ANN}\n")
    check("not below yours" in str(problem), problem)
    check(w.ctl("alias", "list").stdout == before, w.ctl("alias", "list").stdout)
    w.ctl("role", "revoke", AMY)


def renames(w):
    w.ctl("domain", "add", "own.example")
    for domain in "a", "b", "own":
        w.ctl("alias", "add", f"watch@{domain}.example", BOB)
    w.ctl("user", "forward", ANN, BOB)
    staff(w, "b.example").call("user rename", old=BOB, new="unlisted@b.example", no_alias=True)
    targets = {row["address"]: row["targets"] for row in json.loads(w.ctl("alias", "list", "--json").stdout)["aliases"]}
    check([targets[f"watch@{domain}.example"] for domain in ("a", "b",
          "own")] == [[], ["unlisted@b.example"], ["unlisted@b.example"]], targets)
    check("@b.example" not in w.ctl("user", "forward", ANN).stdout, "another customer's forward follows, or waits for the next owner")


def next_owner(w):
    boss = w.domain("c.example")
    w.ctl("alias", "add", "out@c.example", "later@far.example")
    first = staff(w, "c.example")
    w.send("submitted", boss, "later@far.example", user=boss)
    w.send("forwarded", "sam@plain.example", "out@c.example")
    w.settle(2)
    for name in "submitted", "forwarded":
        traced(w, "deferred", f"<{name}@submit>")
    w.ctl("domain", "rename", "c.example", "d.example")
    check(trace(first, "<submitted@submit>") and len(first.call("queue list")["queue"]) == 2, "a rename hides the owner's own records")

    w.ctl("domain", "alias", "remove", "c.example", "--yes")
    boss = w.domain("c.example")
    second = staff(w, "c.example")
    shown = trace(second, "c.example") + second.call("queue list")["queue"]
    check(not shown, shown)
    w.send("new", "sam@plain.example", boss)
    wait_for(lambda: trace(second, "c.example"), 60, "the new owner does not see its own mail")
    w.set("postmaster", AMY)
    w.fail_deferred()
    queued(w, 0)
    check(subjects(w, boss) == ["new"], subjects(w, boss))
    check(any(b"Subject: forwarded" in m for m in bounces(w, AMY)), subjects(w, AMY))


def run(t):
    w = World(t)
    for domain in "a.example", "b.example":
        w.ctl("domain", "add", domain)
    for user in ANN, AMY, BOB:
        w.user(user)
    for part in full_members, waiting_copies, private_targets, protected_addresses, renames, next_owner:
        part(w)
        t.say(part.__name__)
    w.cluster.verify()
