"""Cold mail with long headers, on a node that never had it: lists need no bucket, and every way of reading many messages takes few
round trips and gives the same bytes as before."""
import base64
import pathlib
import random

from support import s3
from support.client_fetches import LISTS
from support.cluster import check, wait_for
from support.jmap import Jmap
from support.mail import Imap, ImapNo, Pop3
from support.mailboxes import session
from support.members import join

COUNT, SCATTERED, LANES = 90, 40, 16
UIDS = range(1, COUNT + 1)
LOCAL = [*(LISTS[name].format(set="1:*") for name in ("Thunderbird", "K-9 Mail", "Roundcube", "THREAD", "header search")),
         "FETCH 1:* BODY.PEEK[HEADER.FIELDS (date subject from list-id authentication-results dkim-signature received-spf)]",  # Apple Mail
         "FETCH 1:* BODY.PEEK[HEADER.FIELDS.NOT (Received ARC-Seal X-Antispam)]<5.900>"]
REMOTE = ["FETCH 1:* BODY.PEEK[HEADER]", "FETCH 1:* BODY.PEEK[]<20.100>", "FETCH 1:* BODY.PEEK[HEADER.FIELDS.NOT (Received)]",
          "FETCH 1:* (BODY.PEEK[HEADER.FIELDS (Subject)] BODY.PEEK[HEADER.FIELDS (received)])",
          "FETCH 1:* (BODY.PEEK[HEADER.FIELDS (Subject)] BODY.PEEK[])", "SEARCH HEADER Received relay7", "SEARCH TEXT relay7",
          "SEARCH HEADER List-Id list2 TEXT relay7"]


def noise(r, n):
    return base64.encodebytes(r.randbytes(n)).decode().rstrip().replace("\n", "\r\n ")


def message(n):
    r = random.Random(n)
    return (f"Received: from relay{n}.example.org\r\n\tby mx.example.sg\r\nARC-Seal: b={noise(r, 256)}\r\n"
            f"DKIM-Signature: b={noise(r, 256)}\r\nAuthentication-Results: mx.example.sg; dkim=pass\r\nReceived-SPF: pass\r\n"
            f"From: s{n}@example.org\r\nSubject: Old mail {n}\r\nMessage-ID: <{n}@example.org>\r\nReferences: <{n // 2}@example.org>\r\n"
            f"X-Antispam:\r\n {noise(r, 3000)}\r\nList-Id: <list{n % 5}.example>\r\n\r\nKind regards from number {n}.\r\n").encode()


def fill(node, user, other):
    """INBOX is in one piece. Between the messages of `other`'s Scattered lies more than a request would read across."""
    c, d = Imap(node, user), Imap(node, other)
    for n in UIDS:
        c.append("INBOX", message(n))
    d.do("CREATE Scattered")
    for n in range(SCATTERED):
        d.append("Scattered", message(1000 + n))
        d.append("INBOX", f"Content-Type: image/png\r\n\r\n{noise(random.Random(n), 450_000)}\r\n".encode())
    c.logout()
    d.logout()


def imap(node, user, commands, mailbox="INBOX"):
    c = session(node, user, mailbox)
    try:
        return [c.do(command) for command in commands]
    except ImapNo as refusal:
        return refusal
    finally:
        c.logout()


def pop3(node, user):
    c = Pop3(node, user)
    messages = [c.lines(f"RETR {n}") for n in UIDS]
    c.quit()
    return messages


def export(t, node, user):
    home = pathlib.Path(t.dir, f"export-{node.name}")
    node.ctl("user", "export", user, str(home))
    return sorted(path.read_bytes() for path in home.glob("**/cur/*"))


def readers(t, source, user):
    emails = Jmap(source, user).call("Email/get", ids=None, properties=["blobId", "subject"])["list"]
    emails.sort(key=lambda e: int(e["subject"].split()[-1]))
    ids = [e["id"] for e in emails]

    def get(node, *requests):
        """In one request, so that an abridged header could leak from one call into the next."""
        return [r["list"] for r in Jmap(node, user).calls(*(("Email/get", {"ids": ids, **args}) for args in requests))]

    return {
        "FETCH": lambda node: imap(node, user, ["FETCH 1:* BODY.PEEK[]"]),
        "FETCH one by one": lambda node: imap(node, user, [f"UID FETCH {n} BODY.PEEK[]" for n in UIDS]),
        "FETCH backward": lambda node: imap(node, user, [f"UID FETCH {n} BODY.PEEK[]" for n in reversed(UIDS)]),
        "whole headers": lambda node: imap(node, user, REMOTE),
        "SEARCH": lambda node: imap(node, user, ['SEARCH BODY "kind regards from"', "SEARCH HEADER X-Antispam zq"]),
        "POP3": lambda node: pop3(node, user),
        "export": lambda node: export(t, node, user),
        "Email/get": lambda node: get(node, {"properties": ["references"], "ids": ids[:1]}, {"properties": ["headers"]},
                                      {"properties": ["references", "header:received:all"]},
                                      {"properties": ["textBody", "bodyValues"], "bodyProperties": ["headers"],
                                       "fetchTextBodyValues": True}),
        "Email/query": lambda node: [Jmap(node, user).call("Email/query", filter=f)["ids"]
                                     for f in ({"body": '"kind regards from"'}, {"header": ["Received", "relay7"]})],
        "snippets": lambda node: Jmap(node, user).call("SearchSnippet/get", emailIds=ids, filter={"text": "regards"})["list"],
        "downloads": lambda node: list(map(Jmap(node, user).download, (e["blobId"] for e in emails))),
    }


def restart(node):
    """Empties its caches."""
    node.stop()
    node.start()
    wait_for(node.ready, 60, f"{node.name} does not serve")


def lists_are_local(bucket, node, user, expected):
    with bucket.proxy.fault("down"):
        wait_for(lambda: imap(node, user, LOCAL) == expected, 60,
                 lambda: f"lists without the bucket: {imap(node, user, LOCAL)!s:.300}", every=0.3)


def jmap_list_is_local(bucket, node, user):
    with bucket.proxy.fault("down"):
        emails = Jmap(node, user).call("Email/get", ids=None, properties=["references", "preview"])["list"]
        check(len(Jmap(node, user).call("Email/query", filter={"header": ["List-Id", "list3"]})["ids"]) == COUNT // 5, "a header search")
    check(sorted(e["references"] for e in emails) == sorted([f"{n // 2}@example.org"] for n in UIDS), "the references differ")
    check({e["preview"] for e in emails} == {f"Kind regards from number {n}." for n in UIDS}, "the previews differ")


def scattered_mail_is_read_in_parallel(bucket, node, user, other):
    c = session(node, other, "Scattered")
    with bucket.proxy.fault("hold", "GET", "packs/", times=LANES) as fault:
        tag = c.begin("FETCH 1:* BODY.PEEK[]")
        wait_for(lambda: fault.hits == LANES, 30, lambda: f"only {fault.hits} requests at a time")
        got = imap(node, user, ["FETCH 1:* BODY.PEEK[]"])
        check([r[1] for r in got[0]] == [message(n) for n in UIDS], "another account cannot read meanwhile")
    check([r[1] for r in c.finish(tag)] == [message(1000 + n) for n in range(SCATTERED)], "the scattered messages differ")
    c.logout()


def client_may_leave(cluster, bucket, node, other):
    c = session(node, other, "INBOX")
    with bucket.proxy.fault("hang", "GET", "packs/") as fault:
        c.begin("FETCH 1:* BODY.PEEK[]")
        fault.wait()
        c.close()
        restart(node)


def run(t):
    bucket = s3.start(t).bucket("mail")
    cluster = t.cluster(nodes=1, settings=["store.snapshot_threshold=16", "store.snapshot_trailing=16"])
    first, (user, other) = cluster.nodes[0], cluster.add_users(2)
    fill(first, user, other)
    ways = readers(t, first, user)
    lists, expected = imap(first, user, LOCAL), {name: read(first) for name, read in ways.items()}
    first.ctl("settings", "set", "storage.scrub_days", "0", "--yes")
    first.ctl("settings", "set", "storage.local_mb", "1")
    s3.storage_set(first, bucket)
    wait_for(lambda: s3.storage_status(first)["cold_bodies"] > COUNT + SCATTERED, 120, "the mail does not move to the bucket")
    cluster.machines_add(1)
    new = cluster.nodes[1]
    join(cluster, first, new)
    wait_for(new.ready, 120, f"{new.name} does not serve")
    lists_are_local(bucket, new, user, lists)
    check(new.metric("merlion_cold_index_bytes") < 1000 * (COUNT + SCATTERED), "the cold index keeps the bulky fields")
    jmap_list_is_local(bucket, new, user)
    for name, read in ways.items():
        restart(new)
        before = bucket.proxy.count("GET", "packs/")
        check(read(new) == expected[name], f"{name}: the result differs from that of hot mail")
        requests = bucket.proxy.count("GET", "packs/") - before
        t.say(f"{name}: {requests} requests for {COUNT} messages")
        check(0 < requests <= COUNT // 10, f"{name}: {requests} requests")
    restart(new)
    scattered_mail_is_read_in_parallel(bucket, new, user, other)
    client_may_leave(cluster, bucket, new, other)
    restart(cluster.nodes[1])
    with bucket.proxy.fault("down"):
        error = Jmap(cluster.nodes[1], user).error("Email/query", filter={"header": ["X-Antispam", "zq"]})
        check(error == "serverUnavailable", f"a search that needs the bucket while it is down: {error}")
