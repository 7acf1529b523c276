"""NOTIFY and CONTEXT=SEARCH by tables of dialogue: others act on one node, then each command on another one; a client does not read."""
import itertools
import re
import statistics
import time

from support.cluster import check
from support.ledger import make_message
from support.mail import Imap, until

# Who acts, what he says, what the watcher hears of it at once: other sessions of his, or Ann, who shares with him.
NOTIFY = [
    # RFC 5465 5.1 to 5.3
    ("own", "APPEND Box {}", ['STATUS "Box" (MESSAGES 1 UIDNEXT 2 UNSEEN 1)']),
    ("own", "UID STORE 1 +FLAGS.SILENT (\\Seen \\Deleted)", ['STATUS "Box" (UNSEEN 0)']),
    ("own", "EXPUNGE", ['STATUS "Box" (MESSAGES 0 UIDNEXT 2 UNSEEN 0)']),
    ("own", "APPEND Quiet {}", []),
    # 6.1.1
    ("own", "APPEND INBOX {}", ["1 EXISTS", "1 FETCH (UID 1 FLAGS ())"]),
    # 5.4, 5.5
    ("own", "CREATE Box/new", ['LIST (\\HasNoChildren) "/" "Box/new"', 'LIST (\\HasChildren) "/" "Box"']),
    ("own", "RENAME Box/new New", ['LIST (\\HasNoChildren) "/" "New" ("OLDNAME" ("Box/new"))']),
    ("own", "SUBSCRIBE New", ['LIST (\\Subscribed \\HasNoChildren) "/" "New"']),
    ("own", "DELETE New", ['LIST (\\NonExistent \\Subscribed) "/" "New"']),
    # 5.6
    ("own", 'SETMETADATA Box (/shared/comment "x")', ['METADATA "Box" /shared/comment']),
    # 3.1, 5.9: what Ann shares, as long as she does
    ("ann", "APPEND Team {}", []),
    ("ann", "SETACL Team BOB lr",
     ['LIST (\\Subscribed \\HasNoChildren) "/" "Shared/ANN/Team"', 'LIST (\\NonExistent \\HasChildren) "/" "Shared/ANN"']),
    ("ann", "APPEND Team {}", ['STATUS "Shared/ANN/Team" (MESSAGES 2 UIDNEXT 3 UNSEEN 1)']),
    ("ann", "SETACL Team BOB l", []),
    ("ann", "APPEND Team {}", []),
    ("ann", 'SETACL Team BOB ""',
     ['LIST (\\NonExistent \\NoAccess) "/" "Shared/ANN/Team"']),
    ("ann", "RENAME Team Secret", []),
    ("own", "APPEND Box {}", ['STATUS "Box" (MESSAGES 1 UIDNEXT 3 UNSEEN 1)']),
]
WATCH = ("NOTIFY SET (selected (MessageNew (UID FLAGS) MessageExpunge)) (mailboxes Quiet NONE) "
         "(personal (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange MailboxMetadataChange)) "
         "(subtree Shared (MessageNew MessageExpunge MailboxName))")

# RFC 5267 4.3, while the client idles; all act on Box.
UPDATE = [
    ("own", "APPEND Box {}", ["1 EXISTS", 'ESEARCH (TAG "MINE") UID ADDTO (0 1)']),
    ("own", "APPEND Box (\\Seen) {}", ["2 EXISTS"]),
    ("own", "UID STORE 1 +FLAGS.SILENT (\\Seen)", ["1 FETCH (UID 1 FLAGS (\\Seen))", 'ESEARCH (TAG "MINE") UID REMOVEFROM (0 1)']),
    ("own", "UID STORE 1:2 FLAGS.SILENT (\\Deleted)",
     ["1 FETCH (UID 1 FLAGS (\\Deleted))", "2 FETCH (UID 2 FLAGS (\\Deleted))", 'ESEARCH (TAG "MINE") UID ADDTO (0 1:2)']),
    ("own", "UID EXPUNGE 1", ['ESEARCH (TAG "MINE") UID REMOVEFROM (0 1)', "1 EXPUNGE"]),
]


def others(nodes, user):
    """A session at each node, with Box selected."""
    made = [Imap(n, user) for n in nodes]
    for c in made:
        c.select("Box")
    return made


def talk(watcher, table, sessions, names, spread):
    """Command after command, at one node or each at the next one: just this is heard of it. Returns after how many ms each time."""
    waits = []
    for i, (who, say, expected) in enumerate(table):
        actor = sessions[who][i % 3 if spread else 0]
        actor.do("NOOP")
        for short, name in names.items():
            say, expected = say.replace(short, name), [e.replace(short, name) for e in expected]
        actor.do(say, *([b"Subject: hi\r\n\r\ntext\r\n"] if "{}" in say else []))
        done = time.monotonic()
        for want in expected:
            heard = re.sub(r" UIDVALIDITY \d+|UIDVALIDITY \d+ ", "", watcher.response()[0].decode())
            check(heard == "* " + want, f"after {say!r} the watcher heard\n    {heard}\n  and not\n    * {want}")
        if expected:
            waits.append((time.monotonic() - done) * 1000)
    return waits


def tables(t, cluster, bob, ann, spread):
    nodes = cluster.nodes
    first = Imap(nodes[0], bob)
    first.do("CREATE Box")
    first.do("CREATE Quiet")
    Imap(nodes[0], ann).do("CREATE Box")
    Imap(nodes[0], ann).do("CREATE Team")
    sessions = {"own": others(nodes, bob), "ann": others(nodes, ann)}
    watcher = Imap(nodes[2 if spread else 0], bob)
    watcher.select("INBOX")
    watcher.do(WATCH)
    waits = talk(watcher, NOTIFY, sessions, {"BOB": bob, "ANN": ann}, spread)
    watcher.close()

    for c in sessions["own"]:
        c.do("UNSELECT")
    first.do("DELETE Box")
    first.do("CREATE Box")
    sessions = {"own": others(nodes, bob)}
    watcher = Imap(nodes[1 if spread else 0], bob)
    watcher.select("Box")
    tag = watcher.begin("UID SEARCH RETURN (UPDATE COUNT) UNSEEN")
    watcher.finish(tag)
    watcher.idle()
    waits += talk(watcher, UPDATE, sessions, {"MINE": tag.decode()}, spread)
    watcher.done()
    watcher.close()
    where = "each command on another node than the last one" if spread else "on one node"
    t.say(f"{len(NOTIFY) + len(UPDATE)} rows, {where}; heard after its OK: median {statistics.median(waits):.1f} ms, at most {max(waits):.1f}")


def delays(cluster, user, rounds):
    """From the OK at one node to the push at another one, for each pair of them."""
    sessions, medians = [Imap(n, user) for n in cluster.nodes], []
    for how in "idle", "notify":
        sessions[0].do(f"CREATE {how}")
        waits = []
        for writer, watcher in itertools.permutations(sessions, 2):
            watcher.select(how)
            watcher.idle() if how == "idle" else watcher.do("NOTIFY SET (selected (MessageNew MessageExpunge))")
            for _ in range(rounds):
                writer.append(how, b"Subject: hi\r\n\r\ntext\r\n")
                done = time.monotonic()
                heard = watcher.response()[0]
                waits.append((time.monotonic() - done) * 1000)
                check(heard == b"* %d EXISTS" % len(waits), f"{how}: of message {len(waits)} the watcher heard {heard}")
            watcher.done() if how == "idle" else watcher.do("NOTIFY NONE")
        medians.append(f"{how}_median_ms={statistics.median(waits):.1f} {how}_most_ms={max(waits):.1f}")
    print(f"PUSH over_nodes={6 * rounds} " + " ".join(medians))


def anonymous_memory(node):
    with open(f"/proc/{node.pid()}/status") as f:
        return int(re.search(r"RssAnon:\s+(\d+)", f.read())[1]) >> 10


def does_not_read(t, cluster, user, count):
    """New messages are fetched for a client that does not take them: the node keeps none of them for it, and it misses nothing."""
    here, there = cluster.nodes[:2]
    writer, sleeper = Imap(there, user), Imap(here, user)
    writer.append("INBOX", make_message("first", 1 << 20))
    sleeper.select("INBOX")
    sleeper.do("NOTIFY SET (selected (MessageNew (UID BODY.PEEK[]) MessageExpunge)) (personal (MessageNew MessageExpunge))")
    before = anonymous_memory(here)
    sent = [make_message(f"large-{i}", 1 << 20) for i in range(count)]
    for i, m in enumerate(sent):
        writer.append("INBOX", m)
        if i % 10 == 0:
            writer.do(f"CREATE made-{i}")
            writer.append(f"made-{i}", b"x")
    grown = anonymous_memory(here) - before
    check(grown < count / 2, f"{grown} MB more at the node of a client that does not read {count} MB")
    got = []
    while len(got) < count:
        r = sleeper.response()
        got += [r[1]] if len(r) > 1 else []
    check(got == sent, "it was told other messages than there are")
    t.say(f"{count} MB wait for a client that does not read; its node has {grown} MB more, and it gets all of them")


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    users = cluster.add_users(6)
    tables(t, cluster, users[0], users[1], False)
    tables(t, cluster, users[2], users[3], True)
    does_not_read(t, cluster, users[4], 40 if t.quick else 400)
    until(lambda: Imap(cluster.nodes[0], users[0]).logout(), 10)
    delays(cluster, users[5], 3 if t.quick else 50)
    cluster.verify()
