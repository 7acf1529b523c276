"""What the other clusters do with a domain's mail when it moves, is lost by a restore, or is removed."""
from support.checks import raises
from support.cluster import check, wait_for
from support.domain_moves import ask_socket, owner, wait_writable
from support.ledger import make_message
from support.mail import Imap, Smtp
from support.pairing import pair, wait_linked, wait_route
from support.restore import backup_point, offline

LOST, REMOVED, ALIAS = "lost.example", "removed.example", "alias.example"
NEWER, PURGED = "newer.example", "purged.example"  # the backup of their owner has never heard of them


def deliver(node, to):
    Smtp(node).send("sender@remote.example", [to], make_message("three", 500))


def queue(node):
    return str(ask_socket(node.cluster, "queue list"))


def wait_exchange(source, name, others, marker):
    """Until the other nodes have processed a list of the source's domains that is newer than this call."""
    source.ctl("domain", "add", marker)
    for node in others:
        wait_route(node.cluster, marker, name)


def run(t):
    a, b, c = (t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0] for _ in "abc")
    user = a.cluster.add_users(1, LOST)[0]
    a.ctl("domain", "add", REMOVED)
    a.ctl("domain", "alias", "add", ALIAS, REMOVED)
    a.ctl("token", "add", "billing", "--domain", LOST)
    link = pair(a.cluster, b.cluster)
    pair(a.cluster, c.cluster, ("a", "c"), direct=True)
    raises(f"unpaired ({LOST}, c)", a.ctl, "domain", "move", LOST, "--to", "b", "--yes")
    pair(b.cluster, c.cluster, ("b", "c"), direct=True)
    check(owner(a, LOST)["purge_ms"] is None, "a served domain has a purge time")
    wait_route(b.cluster, LOST, "a")
    before = backup_point(b, t.folder("backup"))
    newer, purged = (a.cluster.add_users(1, domain)[-1] for domain in (NEWER, PURGED))
    a.ctl("domain", "alias", "add", f"alias-{PURGED}", PURGED)
    a.ctl("domain", "add", "stays.example")
    a.ctl("alias", "add", "forward@stays.example", newer, purged)
    for domain in LOST, REMOVED, NEWER, PURGED:
        a.ctl("domain", "move", domain, "--to", "b", "--yes")
    wait_exchange(b, "b", (a, c), "z-moved.example")
    raises("revoke it there", a.ctl, "token", "remove", "billing", "--yes")
    b.ctl("token", "remove", "billing", "--yes")

    for *verb, domain in ("alias", "remove", ALIAS), ("remove", REMOVED):
        b.ctl("domain", *verb, domain, "--yes")
        wait_exchange(b, "b", (a, c), f"z-{domain}")
        for node in a, b, c:
            raises("550 5.7.1", deliver, node, f"ann@{domain}")
    t.say("a removed domain is remote everywhere")

    a.ctl("domain", "purge", PURGED, "--yes")
    link.cut()
    offline(b, "restore", *before)
    wait_for(lambda: "writes: waiting for a" in b.ctl("status", ok=False).stdout, 60, "b does not wait for a", every=0.2)
    raises("451 4.", deliver, b, "ann@any.example")
    link.heal()
    wait_for(lambda: b.ctl("domain", "add", "z-restored.example", ok=False).returncode == 0, 90, "b accepts no changes", every=0.3)
    wait_exchange(b, "b", (a, c), "z-settled.example")
    wait_exchange(a, "a", (b, c), "z-heard.example")
    for node in a, b, c:
        for to in user, newer, purged, purged.replace("@", "@alias-"):
            raises("451 4.", deliver, node, to)
        raises("550 5.7.1", deliver, node, "ann@any.example")
    deliver(a, "forward@stays.example")
    wait_for(lambda: queue(a).count("451 4.4.4") == 2, 60, lambda: f"the forwards do not wait: {queue(a)}", every=0.2)
    raises("belongs to the paired cluster", c.ctl, "domain", "add", LOST)
    wait_linked(a.cluster, "b")
    a.ctl("domain", "claim", LOST, "--yes")
    wait_writable(a, LOST)
    wait_route(c.cluster, LOST, "a")
    deliver(c, user)
    check(len(Imap(c, user).fetch_all("INBOX")[1]) == 1, "the claimed domain gets no mail")
    a.ctl("domain", "claim", NEWER, "--yes")
    wait_writable(a, NEWER)
    wait_for(lambda: a.ctl("queue", "flush") and Imap(a, newer).fetch_all("INBOX")[1], 60, "the forward does not arrive", every=0.3)
    t.say("mail for a lost domain is deferred everywhere")
