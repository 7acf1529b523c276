"""One user's share of the domain's sending limit, limits of a user's own, and who gets the mail for abuse@."""
import json
import time

from support import upgrading
from support.api import Api
from support.cluster import PASSWORD, check
from support.mail import Refused, Uncertain
from support.mailctl import ask
from support.queue_world import World

ANN, BOB, NEWS, SOLO = "ann@a.example", "bob@a.example", "news@a.example", "solo@b.example"


def refusal(action, *args, **options):
    """Empty if the action succeeds."""
    try:
        action(*args, **options)
    except (Refused, Uncertain) as e:
        return str(e)
    return ""


def sends(w, user, recipients):
    said = refusal(w.send, "out", user, " ".join(f"r{i}@far.example" for i in range(recipients)), user=user)
    check(not said or said.startswith("450 4.7.1"), said)
    return not said


def shares(w):
    for domain in "a.example", "b.example":
        w.ctl("domain", "limit", domain, "--rate", "20")
    w.set("queue.rate", "25")
    shown = ask(w, "user", "limit", NEWS, "--hourly", "60", "--daily", "50")
    check((shown["in_effect"], shown["extra"]) == (60, True), shown)
    check([ask(w, "user", "limit", user)["in_effect"] for user in (ANN, SOLO)] == [10, 20], "the default limits")
    if (left := 3600 - time.time() % 3600) < 30:  # the counts begin anew with the hour
        time.sleep(left + 2)
    for user, recipients, expected in ((ANN, 10, True), (ANN, 1, False), (NEWS, 50, True), (NEWS, 1, False), (BOB, 10, True),
                                       (SOLO, 20, True), (SOLO, 1, False)):
        check(sends(w, user, recipients) == expected, f"{user} to {recipients} recipients: not {expected}")


def domain_administrator(w):
    staff = Api.with_token(w.node, "--domain", "a.example")
    check(staff.call("user limit", address=ANN, hourly=18)["in_effect"] == 18, "nine tenths of the domain's limit")
    for args in {"address": ANN, "hourly": 19}, {"address": NEWS, "daily": 0}, {"address": SOLO, "daily": 5}:
        check(staff.refused("user limit", **args).status == 403, args)
    w.ctl("domain", "limit", "a.example", "--rate", "10")
    shown = staff.call("user limit show", address=ANN)
    check((shown["in_effect"], shown["extra"]) == (9, False), shown)
    w.ctl("domain", "limit", "a.example", "--rate", "0")
    check(staff.refused("user limit", address=ANN, hourly=26).status == 403, "more than queue.rate")


def files(w):
    def exported():
        return {o["user"]: o["sending_limit"] for o in map(json.loads, w.ctl("export").stdout.splitlines()) if "sending_limit" in o}
    before = exported()
    check(before == {ANN: {"hourly": 18, "daily": 0, "by_domain": True}, NEWS: {"hourly": 60, "daily": 50, "by_domain": False}}, before)
    w.ctl("user", "limit", NEWS, "--hourly", "0", "--daily", "0")
    check(NEWS not in exported(), exported())
    for bad in {"hourly": -1}, {"hourly": "many"}, {"weekly": 1}, 5:
        r = w.ctl("apply", "-", text=json.dumps({"user": NEWS, "sending_limit": bad}), ok=False)
        check(r.returncode and "numbers of recipients" in r.stderr, r.stderr)
    w.ctl("apply", "-", text=json.dumps({"user": NEWS, "sending_limit": {"hourly": 60, "daily": 50}}))
    check(exported() == before, exported())


def abuse_address(w):
    def readers(name):
        w.send(name, "sam@spf.example", "Abuse@a.example")
        return [user for user in (ANN, BOB, NEWS, SOLO) if w.inbox(user, name)]
    said = refusal(readers, "nobody")
    check(said.startswith("451 4.3.5"), f"without a postmaster: {said}")
    w.set("postmaster", SOLO)
    check(readers("cluster") == [SOLO], "the cluster's postmaster")
    w.ctl("domain", "postmaster", "a.example", ANN)
    check(readers("domain") == [ANN], "the domain's postmaster")
    w.ctl("domain", "add", "a.example", "--catch-all", NEWS)
    check(readers("catch-all") == [NEWS], "the catch-all")
    w.ctl("alias", "add", "abuse@a.example", BOB)
    check(readers("alias") == [BOB], "the alias")
    w.ctl("user", "lock", BOB, "--refuse-mail", "--yes")
    w.ctl("domain", "suspend", "a.example", "--defer-mail", "--yes")
    w.send("locked", "sam@spf.example", "abuse@a.example")
    w.ctl("domain", "resume", "a.example")
    check(w.inbox(ANN, "locked"), "an alias whose target refuses mail, in a suspended domain")


def upgrade(t):
    cluster = upgrading.previous_cluster(t, nodes=1)
    node = cluster.nodes[0]
    for domain in "a.example", "b.example":
        node.ctl("domain", "add", domain)
        node.ctl("domain", "limit", domain, "--rate", "20")
    for user in ANN, BOB, SOLO:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    upgrading.upgrade(cluster)
    check(upgrading.affected(node)["sending-limit-shared"] == ["a.example"], upgrading.affected(node))
    check(ask(node, "user", "limit", ANN)["in_effect"] == 20, "the share applies before finalizing")
    check("upgrade finalize" in node.ctl("user", "limit", ANN, "--daily", "5", ok=False).stderr, "a limit that nothing enforces")
    upgrading.finalize(cluster)
    check(ask(node, "user", "limit", ANN, "--daily", "5")["in_effect"] == 10, "after finalizing")
    node.stop()


def run(t):
    upgrade(t)
    w = World(t, nodes=1)
    for domain in "a.example", "b.example":
        w.ctl("domain", "add", domain)
    for user in ANN, BOB, NEWS, SOLO:
        w.user(user)
    for part in shares, domain_administrator, files, abuse_address:
        part(w)
        t.say(part.__name__)
    w.cluster.verify()
