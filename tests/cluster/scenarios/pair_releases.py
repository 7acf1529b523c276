"""A paired cluster that has not finalized release 0.8.0 is refused in both directions, and its mail is deferred until it has."""
import json
import os
from typing import Any

from support.builds import EVERY_FORMAT, Build, release
from support.cluster import PASSWORD, check, wait_for
from support.health import wait_no_problem, wait_problem
from support.mail import Imap, Smtp
from support.pairing import invite, peers, wait_route
from support.smtp import say, send
from support.submit import Submit, message
from support.upgrading import finalize, unpacked

OLD_USER, NEW_USER = "ann@old.example", "bob@new.example"


def user_add(node: Any, user: str) -> None:
    node.ctl("domain", "add", user.split("@")[1])
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")


def run(t: Any) -> None:
    programs = release(*EVERY_FORMAT)
    old = t.woken(unpacked(t, "0.7.0"), Build(os.path.join(programs, "maild")).env).nodes[0]
    old.cluster.build = programs
    old.cluster.wait_well()
    new = t.cluster(nodes=1).nodes[0]
    user_add(old, OLD_USER)
    user_add(new, NEW_USER)
    token = invite(old.cluster, "new", "--advertise", f"127.0.0.1:{old.port['peer']}")
    new.ctl("pair", "accept", "old", text=token + "\n")

    check("old is too old" in wait_problem(new, "pair-too-old")[0], "the problem does not name the cluster")
    wait_route(new.cluster, "old.example", "old")
    for node, name in (new, "old"), (old, "new"):
        check("before 0.8.0" in peers(node)[name]["error"], f"pair list does not name the cause: {peers(node)}")
    say(Smtp(new), f"MAIL FROM:<>\r\nRCPT TO:<{OLD_USER}>", "250", "451")
    send(Submit(new, NEW_USER), NEW_USER, [OLD_USER], message("deferred", NEW_USER, OLD_USER))
    wait_for(lambda: "before 0.8.0" in json.dumps(json.loads(new.ctl("queue", "list", "--json").stdout)), 30, "the mail is not deferred")
    t.say("a cluster in format 6 is refused")

    finalize(old.cluster)
    wait_no_problem(new, "pair-too-old")
    wait_for(lambda: new.ctl("queue", "flush") and len(Imap(old, OLD_USER).fetch_all("INBOX")[1]) == 1, 30, "the mail stays queued")
    wait_route(old.cluster, "new.example", "new")
    send(Smtp(old), "", [NEW_USER], message("answer", "sam@remote.example", NEW_USER))
    check(len(Imap(new, NEW_USER).fetch_all("INBOX")[1]) == 1, "the answer is missing, or mail has bounced")
    t.say("in format 7, mail flows both ways")
