"""Mail until the state is at its limit: then new mail waits, all else works, nothing ends, and deletion makes room."""
import json
import time

from support.cluster import Failure, check, wait_for
from support.ledger import Ledger
from support.mail import Imap, ImapNo, Refused, Smtp, Uncertain

LIMIT_MB = 4
TEXT = "NO [UNAVAILABLE] No space"


def deliver(ledger, node, user, name):
    """None when it was acknowledged, else the refusal."""
    places, c = [(user, "INBOX")], None
    message = ledger.sending(name, 600, places)
    try:
        c = Smtp(node, "lmtp")
        c.send("more@elsewhere.example", [user], message)
        ledger.acknowledged(name, places, time.monotonic())
        return None
    except (Refused, Uncertain) as e:
        ledger.refused(name)  # a temporary error: who believes it sends again
        return str(e)
    finally:
        if c:
            c.close()


def refused(c, text, *literals):
    """What would need room is refused for now, with the reason."""
    try:
        c.do(text, *literals)
    except ImapNo as e:
        check(str(e).startswith(TEXT), f"{text}: {e}")
        return
    raise Failure(f"{text}: taken, with no room left")


def all_else_works(node, user):
    c = Imap(node, user)
    check(c.select("INBOX")["exists"] > 0, "INBOX is empty")
    c.do("STORE 1:5 +FLAGS (\\Seen $Kept)")
    c.do("MOVE 1 Trash")
    refused(c, "COPY 1 Trash")
    refused(c, "CREATE More")
    refused(c, "APPEND INBOX {}", b"Subject: more\r\n\r\nmore\r\n")
    c.do("STORE 1 +FLAGS (\\Deleted)")
    c.do("EXPUNGE")
    c.logout()


def little_memory(cluster, ledger, user):
    """One node has less memory than it takes: it alone refuses mail."""
    n = cluster.nodes[2]
    n.stop()
    with open(n.conf, "a") as f:
        f.write("[limits]\nmemory_mb = 1\n")
    n.start()
    wait_for(lambda: cluster.members()[n.name]["state"] == "memory-full" and n.read_ready(), 60, lambda: f"{cluster.members()}")
    check(not n.ready(), f"{n.name} lacks memory and is ready for mail")
    said = deliver(ledger, n, user, "memory") or "250"
    check("452 4.3.1" in said, f"{n.name} lacks memory and says {said}")
    check(n.metric("merlion_memory_full") == 1, "merlion_memory_full is not 1")
    said = deliver(ledger, cluster.nodes[0], user, "elsewhere")
    check(said is None, f"another node refuses mail: {said}")


def users_delete(t):
    """A node's own limit never purges deleted mail; the cluster's retention setting does."""
    cluster = t.cluster(nodes=1)
    node, user = cluster.nodes[0], cluster.add_users(1)[0]
    cluster.fill({user: 20000})
    node.stop()
    with open(node.conf, "a") as f:
        f.write(f"[store]\nstate_max_mb = {LIMIT_MB}\n")
    node.start()
    wait_for(lambda: node.read_ready() and node.metric("merlion_state_full") == 1, 30, "the state is not full")
    c, start = Imap(node, user), time.monotonic()
    c.select("INBOX")
    c.do("STORE 1:* +FLAGS.SILENT (\\Deleted)")
    c.do("CLOSE")
    c.logout()
    wait_for(lambda: node.metric("merlion_upkeep_pending") == 0, 60, "upkeep does not end")
    time.sleep(2)  # several rounds of upkeep
    kept = json.loads(node.ctl("user", "show", user, "--json").stdout)["deleted_messages"]
    check(kept == 20000, f"{kept} of 20000 deleted messages are retained")
    node.ctl("settings", "set", "deleted.days", "0", "--yes")
    wait_for(lambda: node.metric("merlion_state_full") == 0, 120, "purging deleted mail makes no room")
    t.say(f"20,000 messages deleted: mail is taken again after {time.monotonic() - start:.1f} s")


def run(t):
    users_delete(t)
    cluster = t.cluster(settings=[f"store.state_max_mb={LIMIT_MB}"])
    heavy, user = cluster.add_users(2)
    ledger = Ledger()
    cluster.fill({heavy: LIMIT_MB * 1250, user: 10})  # 730 to 820 bytes each, depending on how the pages split
    pids = [n.pid() for n in cluster.nodes]
    said, taken = None, 0
    while not said:
        check(taken < 20000, "mail is taken without end")
        said = deliver(ledger, cluster.nodes[taken % 3], user, f"fill-{taken}")
        taken += 1
    t.say(f"after {taken - 1} deliveries: {said}")
    check("452 4.3.1" in said, f"refused with {said}")
    c = Imap(cluster.nodes[0], heavy)  # replicas differ by a few pages: this takes all of them beyond the mark
    c.select("INBOX")
    c.do("STORE 1:2000 +FLAGS.SILENT ($One $Two)")
    c.logout()

    def full(word):
        return all(m["state"] == word for m in cluster.members().values())
    wait_for(lambda: full("state-full"), 30, lambda: f"mailctl status: {cluster.members()}")
    for n in cluster.nodes:
        said = deliver(ledger, n, user, f"over-{n.name}") or "250"
        check("452 4.3.1" in said, f"{n.name} is full and says {said}")
        wait_for(lambda: n.metric("merlion_state_full") == 1, 10, f"{n.name}: merlion_state_full is not 1")
        check(not n.ready() and n.read_ready(), f"{n.name} must be ready for reads only")
        check((n.metric("merlion_ready"), n.metric("merlion_read_ready")) == (0, 1), f"{n.name}: wrong readiness metrics")
        check("reached its limit: mail is refused" in n.log_text(), f"{n.name} logs nothing of it")
        all_else_works(n, user)
    cluster.nodes[0].ctl("user", "add", "late@example.sg", "--password-stdin", text="a long enough password\n")
    t.say("flags, moves, deletions and new users work beyond the mark")
    check([n.pid() for n in cluster.nodes] == pids, "a node has ended")
    for n in cluster.nodes:
        n.stop()
    for n in cluster.nodes:
        n.start()
    wait_for(lambda: full("state-full"), 60, lambda: f"after a restart: {cluster.members()}")
    pids = [n.pid() for n in cluster.nodes]
    cluster.nodes[1].ctl("user", "erase", heavy, "--yes")
    start = time.monotonic()
    wait_for(lambda: full("ok"), 60, lambda: f"after a deletion: {cluster.members()}")
    t.say(f"restarted, one account removed: well after {time.monotonic() - start:.1f} s")
    for i, n in enumerate(cluster.nodes * 10):
        said = deliver(ledger, n, user, f"again-{i}")
        check(said is None, f"{n.name} refuses mail with room again: {said}")
    check([n.pid() for n in cluster.nodes] == pids, "a node has ended")
    cluster.verify()
    little_memory(cluster, ledger, user)
