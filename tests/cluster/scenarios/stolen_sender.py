"""An account whose mail mostly fails is stopped early, also while a node dies, and everybody is told. Honest bulk mail stops nobody."""
import json
import time

from support.abuse import DOWN, FAR, OTHER, From, Hosting, addresses, subscribers
from support.alerts import Hooks
from support.cluster import check, wait_for
from support.mail import Imap, Smtp
from support.mailctl import ask, fails
from support.smtp import transmit
from support.submit import Submit, message

ATTEMPTS_MAX = 99
CUSTOMERS = 20
THIEF_ADDRESS = "127.66.0.1"


def honest_failures(w):
    """Each account has its own kind of bad luck, and always more than enough failures for a stop."""
    lists = {
        "clustered": subscribers("c", 900, run=90),  # they come first
        "greylisted": subscribers("g", 600, kind="grey"),  # the host rejects unknown addresses at once, and accepts none
        "blocked": subscribers("b", 600, kind="blocked"),
        "listed": addresses("listed", 120),
        "full": addresses("full", 120),
        "down": addresses("ok", 120, DOWN),
        "repeated": addresses("gone", 20, first=9000),
    }
    users = dict(zip(lists, w.customer("unlucky.example", *lists)))
    for name, user in users.items():
        for _ in range(4 if name == "repeated" else 1):
            w.submit(user, lists[name], each=300, nodes=w.cluster.nodes)
    for name, user in users.items():
        wait_for(lambda: all(row["state"] == "waiting" and row["attempts"] for row in w.queued(user)), 60, f"{name}: not all tried", 0.2)
        check(name == "down" or len(w.attempted(lists[name])) == len(lists[name]), f"{name}: recipients were left out")
        w.still_sends(user)
    w.ctl("queue", "cancel", "--all", "--yes")


def closed_company(w):
    """All stale addresses are at one host, which answers sooner than the other."""
    user, = w.customer("alumni.example", "editor")
    recipients = addresses("gone", 90, first=3000) + addresses("ok", 810, OTHER, first=3000)
    w.other.behaviour.stalls = True
    w.submit(user, recipients)
    wait_for(lambda: w.attempted(recipients[:90]) or w.attempted(recipients[90:]), 30, "no host is asked", 0.01)
    time.sleep(0.4)
    w.other.behaviour.stalls = False
    w.wait_delivered(recipients)
    wait_for(lambda: not w.queued(user), 60, "the stale addresses stay queued", 0.2)
    w.still_sends(user)


def stalled_host(w):
    """A host that does not answer fills one account's window. Neither its other mail nor anybody else's waits for that host."""
    user, neighbor = w.customer("patient.example", "user", "neighbor")
    stuck, own, others = addresses("ok", 40, first=7000), addresses("ok", 30, OTHER), addresses("ok", 30, OTHER, first=100)
    w.remote.behaviour.stalls = True
    w.submit(user, stuck)
    wait_for(lambda: w.attempted(stuck), 30, "the host is not asked")
    w.submit(user, own, each=2)
    w.submit(neighbor, others, each=2)
    w.wait_delivered(own + others)
    w.remote.behaviour.stalls = False
    w.wait_delivered(stuck)


def not_submitted(w):
    """Forwards, vacation replies and the members of a list fail, and an outsider forges bounces."""
    forwarder, away, poster, framed = w.customer("passive.example", "forwarder", "away", "poster", "framed")
    w.ctl("sieve", "put", forwarder, "main", "-", "--activate",
          text=f'require "variables"; if header :matches "subject" "*" {{ redirect "gone.${{1}}@{FAR}"; }}')
    w.ctl("user", "vacation", away, "--text", "Away")
    members = addresses("gone", 60, first=8000)
    w.ctl("alias", "add", "list@passive.example", *members)
    w.set("abuse.unknown_recipients", "5")
    w.submit(poster, ["list@passive.example"])
    outsider, strangers = Smtp(w.node), [f"gone.stranger{i}@spf.example" for i in range(8)]
    for i, stranger in enumerate(strangers):
        outsider.send(stranger, [forwarder, away], message(f"forward{i}", stranger, away))
        outsider.send("", [framed], forged_bounce(framed, f"gone.forged{i}@{FAR}"))
    outsider.quit()
    failing = members + strangers + [f"gone.forward{i}@{FAR}" for i in range(len(strangers))]
    wait_for(lambda: w.attempted(failing) == set(failing) and not w.queue(), 60,
             lambda: f"not tried: {set(failing) - w.attempted(failing)}")
    for user in forwarder, away, poster, framed:
        w.still_sends(user)
    w.set("abuse.unknown_recipients", "50")


def forged_bounce(user, recipient):
    return (f"From: <mailer-daemon@{FAR}>\r\nTo: <{user}>\r\nSubject: Undelivered\r\nMIME-Version: 1.0\r\n"
            'Content-Type: multipart/report; report-type=delivery-status; boundary="b"\r\n\r\n'
            f"--b\r\n\r\nIt failed.\r\n--b\r\nContent-Type: message/delivery-status\r\n\r\nReporting-MTA: dns; {FAR}\r\n\r\n"
            f"Final-Recipient: rfc822; {recipient}\r\nAction: failed\r\nStatus: 5.1.1\r\n\r\n--b--\r\n").encode()


def everybody_is_told(w, hooks, user):
    domain = user.split("@")[1]
    readers = {user: "your administrator", f"admin@{domain}": f"user secure {user}", f"boss@{domain}": f"user resume {user}"}
    for reader, advice in readers.items():
        wait_for(lambda: w.stop_notices(reader), 60, f"{reader} is not told", 0.2)
        notice = w.stop_notices(reader)[0]
        check(user in notice and "recipients do not exist" in notice and advice in notice, f"the notice for {reader}: {notice}")
    check(any(user in detail for detail in w.stop_reports()), f"status does not name {user}: {w.stop_reports()}")
    wait_for(lambda: any(user in json.dumps(r.body) for r in hooks.at("/json")), 60, f"no alert names {user}")


def bad_list(w, hooks):
    """The user's own list is all wrong. One command lets the rest of it out, and only new failures stop the account again."""
    user, = w.customer("club.example", "secretary")
    recipients = addresses("gone", 300, first=5000) + addresses("ok", 5, first=5000)
    w.submit(user, recipients)
    w.wait_stopped(user)
    w.wait_held(user)
    everybody_is_told(w, hooks, user)
    check(ask(w, "user", "resume", user)["messages"] == 1, "the message is not released")
    w.wait_delivered(recipients)
    w.submit(user, addresses("gone", 3, first=5500))
    wait_for(lambda: not w.queued(user), 60, "the released mail stays queued", 0.2)
    w.still_sends(user)
    check(not w.stop_reports(), f"the report stays: {w.stop_reports()}")
    check(len(w.stop_notices(user)) == 1, "the user was told twice")
    w.submit(user, addresses("gone", 50, first=6000), each=10)
    w.wait_stopped(user)


def bystanders(w):
    """Adds customers until the cluster has CUSTOMERS. Returns a user of each new one."""
    users = []
    for i in range(len(ask(w, "domain", "list")["domains"]), CUSTOMERS):
        w.ctl("domain", "add", f"customer{i}.example")
        users.append(w.user(f"user@customer{i}.example"))
    return users


def mailbox_copied(w, node, user):
    """The owner reads all mail, and the thief a part of it through this node. Returns the Message-IDs of that part."""
    for i in range(12):
        w.send(f"letter{i}", "pat@spf.example", user)
    check(len(w.inbox(user, "letter11")) == 1, "the owner has no mail")
    client = Imap(From(node, THIEF_ADDRESS), user)
    client.select("INBOX", "EXAMINE")
    client.do("FETCH 1:* FLAGS")
    client.do("FETCH 2:4,9,12 BODY.PEEK[]")
    client.logout()
    wait_for(lambda: messages_read(w, user), 30, "the record stays on its node")
    return {f"<letter{i}@submit>" for i in (1, 2, 3, 8, 11)}


def messages_read(w, user):
    return {row["message_id"] for row in ask(w, "user", "access", "messages", user, "--client", THIEF_ADDRESS)["messages"]}


def theft(t, w, hooks):
    """The thief's mail is on all nodes, and under way, when the leader dies. The newsletter has another host, which does not stall."""
    thief, colleague = w.customer("firm.example", "victim", "colleague")
    editor, = w.customer("paper.example", "editor")
    w.still_sends(thief)
    victims, readers = addresses("gone", 2000), subscribers("n", 3000, run=10, domain=OTHER)
    leader = w.cluster.leader()
    survivors = [node for node in w.cluster.nodes if node is not leader]
    w.through(survivors[0])
    neighbors, read = bystanders(w), mailbox_copied(w, leader, thief)
    w.remote.behaviour.stalls = True
    w.submit(thief, victims[:1500], each=500, nodes=w.cluster.nodes)
    w.submit(thief, victims[1500:], each=25, nodes=w.cluster.nodes)
    w.submit(editor, readers, each=500, nodes=survivors)
    leader.kill()
    w.remote.behaviour.stalls = False
    ordinary = addresses("ok", len(neighbors), first=4000)
    for i, user in enumerate(neighbors):
        w.submit(user, [ordinary[i]], nodes=[survivors[i % 2]])
    w.wait_delivered(ordinary)  # at the first attempt, because the next would follow after an hour
    w.wait_stopped(thief)
    w.still_sends(colleague)
    w.wait_delivered(readers)
    w.still_sends(editor)
    held, attempted = w.wait_held(thief), w.attempted(victims)
    t.say(f"{len(attempted)} of the thief's {len(victims)} recipients were attempted")
    check(len(attempted) <= ATTEMPTS_MAX, f"{len(attempted)} recipients were attempted")
    check(held | attempted == set(victims), f"{len(set(victims) - held - attempted)} recipients are lost")
    refusal = transmit(Submit(survivors[1], thief), thief, victims[0], message("more", thief, victims[0]))
    check("Sending is suspended" in (refusal or ""), f"a further message: {refusal}")
    everybody_is_told(w, hooks, thief)
    wait_for(lambda: w.node.readyz("/status.json").count('"sender-stopped"') == 2, 30, "the status page does not show both stops")
    check("firm.example" not in w.node.readyz("/status.json"), "the page without a password names the user")
    check(messages_read(w, thief) == read, f"the thief read {read}, and the record has {messages_read(w, thief)}")
    ranking = ask(w, "queue", "senders", "--sort", "failures", "firm.example")["senders"]
    check([row["name"] for row in ranking[:2]] == ["firm.example", thief], f"the ranking: {ranking}")
    leader.start()
    return thief, victims, attempted


def secured(w, thief, victims, attempted):
    w.ctl("user", "secure", thief, "--yes")
    check(not any(thief in detail for detail in w.stop_reports()), "the report stays")
    fails(w, "is locked for more than sending", "user", "resume", thief)
    w.ctl("user", "unlock", thief)
    w.wait_held(thief)
    w.ctl("user", "remove", thief, "--yes")
    check(ask(w, "user", "resume", w.user(thief))["messages"] == 0, "the address's next owner releases the thief's mail")
    check(w.attempted(victims) == attempted, "the thief's mail goes out")


def run(t):
    w, hooks = Hosting(t), Hooks(t)
    w.ctl("settings", "set", "alert.webhooks", "-", text=f"json {hooks.url}/json\n")
    w.set("alert.delay_s", "5")
    for part in honest_failures, closed_company, stalled_host, not_submitted:
        part(w)
        t.say(f"{part.__name__}: nobody is stopped")
    bad_list(w, hooks)
    t.say("a stopped user is released")
    secured(w, *theft(t, w, hooks))
    w.cluster.verify()
