"""The expiry rules of docs/guide/users-and-quotas.md: the most specific one wins, and a new leader applies them by itself."""
from support.clock import Clock
from support.cluster import check, wait_for
from support.mail import Imap
from support.mailctl import ask

DAY_S = 24 * 3600


def counts(node, user):
    return {box["name"]: box["messages"] for box in ask(node, "mailbox", "list", user)["mailboxes"] if box["messages"]}


def rules(node, *scope):
    return [(rule["scope"], rule["mailbox"], rule["days"]) for rule in ask(node, "expire", "list", *scope)["rules"]]


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster(env=clock.env)
    cluster.add_users(3)
    plain, exempt, held, other = cluster.add_users(1, "example.org")
    leader, node = cluster.leader(), cluster.follower()
    for user in cluster.users:
        c = Imap(node, user)
        c.do("CREATE News")
        c.do("RENAME Junk Spam")
        for box in ("INBOX", "INBOX", "Trash", "Spam", "News"):
            c.append(box, b"Subject: old\r\nMessage-ID: <%s@x>\r\n\r\n" % box.encode())
        c.logout()
    wanted = [("cluster", "Junk", 2), ("cluster", "Trash", 2), ("example.org", "News", 1), ("example.org", "Trash", 30),
              (exempt, "Trash", "never")]
    for scope, box, days in wanted:
        node.ctl("expire", "set", scope, box, str(days))
    node.ctl("user", "hold", held)
    check(rules(node) == wanted and rules(node, exempt) == wanted[4:] + wanted[:2], f"expire list: {rules(node)}")
    for status, words in ((2, "set cluster Trash 0"), (2, "set cluster * 5"), (3, "set example.net Trash 5"), (3, "remove cluster Sent")):
        check(node.ctl("expire", *words.split(), ok=False).returncode == status, f"expire {words}")
    accounts = node.ctl("export").stdout
    node.ctl("expire", "remove", "cluster", "Junk")
    node.ctl("expire", "set", exempt, "Trash", "5")
    node.ctl("apply", "-", "--yes", text=accounts)
    check(rules(node) == wanted, f"after export and apply: {rules(node)}")
    check(ask(node, "expire", "run")["expired"] == 0, "new mail expires")

    for member in cluster.nodes:  # the next leader must not go by the clocks that it sees here
        member.ctl("status", ok=False)
    clock.advance(3 * DAY_S)
    wait_for(lambda: ask(node, "expire", "run", "--dry-run")["messages"] == 5 or "Spam" not in counts(node, plain), 60, "nothing is due")
    c = Imap(node, plain)
    c.select("INBOX")
    c.do("MOVE 1 Trash")
    c.logout()
    leader.kill()
    expected = {plain: {"INBOX": 1, "Trash": 1, "News": 1}, exempt: {"INBOX": 2, "Trash": 1, "News": 1},
                held: {"INBOX": 2, "Trash": 1, "Spam": 1, "News": 1}, other: {"INBOX": 2, "Trash": 1}}
    wait_for(lambda: {user: counts(node, user) for user in expected} == expected, 60,
             lambda: f"after the new leader's run: {[counts(node, user) for user in expected]}")
    lines = [line for member in cluster.nodes if member is not leader for line in member.log_text().splitlines()]
    complaints = [line for line in lines if "clock is wrong" in line]
    check(not complaints, f"the clocks agree: {complaints}")
    leader.start()
    node.ctl("expire", "remove", exempt, "Trash")
    node.ctl("expire", "run", "--user", exempt, "--preview")
    check(counts(node, exempt) == expected[exempt], "a preview has expired mail")
    check(ask(node, "expire", "run", "--user", exempt)["expired"] == 1, "the cluster's rule does not apply again")
    node.ctl("undelete", exempt)
    check(ask(node, "expire", "run")["expired"] == 0 and counts(node, exempt)["Spam"] == 1, "undeleted mail expires at once")
    t.say("mail expires by the most specific rule")
    cluster.wait_well()
    cluster.verify()
