"""One node's clock is days off, ahead or behind: no mail is bounced, told to be late, or kept waiting by it; not right
after a start either. Nor when all clocks were ahead together and are right again."""
import json
import time

from support.clock import DAY, clocks_give, start
from support.cluster import check, wait_for
from support.mail import Imap, until
from support.mailctl import queue
from support.sink import Behaviour, Sink
from support.submit import Submit, message

AHEAD = 2 * 3600
TRIES = 6  # of each message, by whichever node has room


def inbox(node, user):
    c = Imap(node, user)
    _, rows = c.fetch_all("INBOX")
    c.logout()
    return [body for _, body in rows]


def nobody_told(cluster, user, what):
    told = inbox(cluster.follower(), user)
    check(not told, f"{what}, and the sender is told:\n{b''.join(told).decode()[:3000]}")


def send_nine(cluster, user, prefix, at, what):
    """To a host that says "later": all are tried again and again, as node `at` sees it. Returns their names."""
    names = [f"{prefix}-{i}" for i in range(9)]
    for i, name in enumerate(names):
        s = Submit(cluster.nodes[i % 3], user)
        s.send(user, [f"{name}@later.example"], message(name, user, "them"))
        s.close()
    wait_for(lambda: len(queue(at)) == 9 and all(row["attempts"] >= TRIES for row in queue(at)), 90,
             lambda: f"{what}, and not all is tried {TRIES} times: {queue(at)}", every=0.3)
    return names


def arrive_once(later, names, at):
    """The host takes them now."""
    later.behaviour.rcpt = None
    wait_for(lambda: not queue(at), 30, lambda: f"left: {queue(at)}", every=0.2)
    check(sorted(later.by_name) == sorted(names), f"arrived: {sorted(later.by_name)}")
    check(max(later.names().values()) == 1, "some arrived twice")


def wrong_from_the_start(t, cluster, clocks, user, later):
    """After a power cut of all, one comes back with a clock that nothing has set yet, and is sent mail as soon as it listens."""
    names = []
    for wrong, days in zip(cluster.nodes, (6, -6, 6)):
        for n in cluster.nodes:
            n.kill()
        clocks[wrong.name].advance(days * DAY)
        for n in cluster.nodes:
            start(cluster, n, clocks)
        names.append(f"start-{wrong.name}")
        s = until(lambda: Submit(wrong, user), 30, every=0.005)
        s.send(user, [f"{names[-1]}@later.example"], message(names[-1], user, "them"))
        s.close()
        cluster.wait_well()
        wait_for(lambda: [row["attempts"] >= 2 for row in queue(wrong)] == [True] * len(names), 60,
                 lambda: f"not tried again: {queue(wrong)}")
        nobody_told(cluster, user, f"{wrong.name} started {days} days off")
        clocks[wrong.name].advance(-days * DAY)
    arrive_once(later, names, cluster.nodes[0])
    later.by_name.clear()
    later.behaviour.rcpt = "451 4.7.1 later"
    t.say("each node started 6 days off: no notices")


def all_were_ahead(t, cluster, clocks, user, later):
    """The state's time is hours ahead of the clocks from then on: mail leaves, and is tried again, all the same."""
    for c in clocks.values():
        c.advance(AHEAD)
    time.sleep(1.5)
    s = Submit(cluster.nodes[0], user)
    s.send(user, [user], message("ahead", user, user))  # the state's time is that of the clocks
    s.close()
    for c in clocks.values():
        c.advance(-AHEAD)
    time.sleep(1.5)
    names = send_nine(cluster, user, "again", cluster.nodes[0], "the clocks were ahead")
    arrive_once(later, names, cluster.nodes[0])
    t.say(f"all were {AHEAD // 3600} hours ahead: 9 messages tried {TRIES} times, all arrived")


def run(t):
    later = Sink("later.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
    t.cleanups.append(later.end)
    cluster = t.cluster(settings=["peer.clock_jump_s=0"])  # so that the state time can get ahead
    user = cluster.add_users(1)[0]
    for name, value in (("hosts", f"later.example 127.0.0.1:{later.port}"), ("schedule", "1s")):
        cluster.nodes[0].ctl("settings", "set", "queue." + name, value)
    clocks = clocks_give(t, cluster)
    wrong_from_the_start(t, cluster, clocks, user, later)
    for role in ("follower", "leader"):
        for days in (6, -6):
            wrong = cluster.leader() if role == "leader" else cluster.follower()
            clocks[wrong.name].advance(days * DAY)
            time.sleep(1.5)  # the leader has asked the others for their clocks, and told them
            names = send_nine(cluster, user, f"{role}{days}", wrong, f"{wrong.name} is {days} days off")
            tried = {a["node"] for row in queue(wrong)
                     for a in json.loads(wrong.ctl("queue", "show", str(row["id"]), "--json").stdout)["attempts"]}
            nobody_told(cluster, user, f"{wrong.name} is {days} days off")
            age = json.loads(wrong.ctl("queue", "stats", "--json").stdout)["oldest_ms"]
            check(age < 600000, f"{wrong.name} is {days} days off and says that the oldest message waits for {age} ms")
            arrive_once(later, names, wrong)
            later.by_name.clear()
            later.behaviour.rcpt = "451 4.7.1 later"
            clocks[wrong.name].advance(-days * DAY)
            t.say(f"a {role} {days} days off: 9 messages tried {TRIES} times by {len(tried)} nodes, no notices")
    all_were_ahead(t, cluster, clocks, user, later)
    cluster.verify()
