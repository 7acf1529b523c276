"""Mail in the bucket: the message lists of common clients, sorting and indexed search work while the bucket is down, also on a node
that joined later. What needs the bucket fails with a temporary error, and works again when it is back."""
import base64
import glob
import json
import os
import random
import shutil

from support import s3
from support.client_fetches import LISTS
from support.cluster import PASSWORD, Failure, check, wait_for
from support.jmap import Jmap
from support.mail import Imap, ImapNo, Pop3
from support.mailboxes import session
from support.members import join
from support.restore import restore

SMALL, LARGE = 80, 5
OTHER = "other@example.sg"


def message(n, attached):
    data = base64.encodebytes(random.Random(n).randbytes(attached)).replace(b"\n", b"\r\n")
    return (f"From: Sender {n} <s{n}@example.org>\r\nTo: you@example.sg\r\nSubject: Old mail {n}\r\nMessage-ID: <{n}@example.org>\r\n"
            f"Date: Mon, 01 Jan 2024 10:{n % 60:02}:00 +0000\r\nReferences: <{n // 2}@example.org>\r\nList-Id: <list{n % 5}.example>\r\n"
            f"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nThis has needle{n}needle in it.\r\n--b\r\n"
            "Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n").encode() + data + b"--b--\r\n"


def lists(node, user):
    c = session(node, user)
    try:
        return {client: c.do(command.format(set="1:*")) for client, command in LISTS.items()}
    except ImapNo as refusal:
        return refusal
    finally:
        c.logout()


def jmap_list(node, user):
    """The account's first JMAP request, so the index and the previews are made without the bucket. Returns the ids by subject."""
    properties = "threadId mailboxIds keywords from to subject receivedAt size preview hasAttachment references".split()
    emails = Jmap(node, user).call("Email/get", ids=None, properties=properties)["list"]
    found = {(e["subject"], e["preview"], e["hasAttachment"], *e["references"]) for e in emails}
    expected = {(f"Old mail {n}", f"This has needle{n}needle in it.", True, f"{n // 2}@example.org") for n in range(SMALL + LARGE)}
    check(found == expected, f"the JMAP list differs in {found ^ expected}")
    return {e["subject"]: e["id"] for e in emails}


def jmap_finds(node, user, **condition):
    return Jmap(node, user).call("Email/query", filter=condition)["ids"]


def jmap_opens(node, user, email_id):
    email = Jmap(node, user).call("Email/get", ids=[email_id], fetchTextBodyValues=True)["list"][0]
    check((email["bodyValues"]["1"]["value"], email["attachments"][0]["size"]) == ("This has needle0needle in it.", 4 << 20), email)


def jmap_reuses(node, user, email_id, data):
    """Copying, importing and attaching read the bucket, or only refer to the body."""
    owner, other = Jmap(node, user), Jmap(node, OTHER)
    node.ctl("share", "add", user, OTHER)
    place = {"mailboxIds": {other.call("Mailbox/query", filter={"role": "drafts"})["ids"][0]: True}}
    blob = other.call("Email/copy", fromAccountId=owner.account, create={"k": {"id": email_id, **place}})["created"]["k"]["blobId"]
    check(other.download(blob) == data, "the copy has other bytes")
    other.call("Blob/copy", fromAccountId=owner.account, blobIds=[blob])
    other.call("Email/set", destroy=[email_id])
    imported = other.call("Email/import", emails={"k": {"blobId": blob, **place}})
    check(imported["created"] and other.download(imported["created"]["k"]["blobId"]) == data, f"the import: {imported}")
    attached = other.call("Email/set", create={"k": {"attachments": [{"blobId": blob, "type": "message/rfc822"}], **place}})
    check(attached["created"] and data in other.download(attached["created"]["k"]["blobId"]), f"the attachment: {attached}")


def unavailable(c, command):
    """Returns the untagged responses."""
    tag, untagged = c.begin(command), []
    while not (response := c.response())[0].startswith(tag + b" "):
        untagged.append(response)
    check(b" NO [UNAVAILABLE] " in response[0], f"{command}: {response}")
    return untagged


def failures_are_temporary(t, node, user):
    c = session(node, user)
    for command in ("FETCH 1 BODY[]", "FETCH 1 BINARY.PEEK[2]", "FETCH 1 PREVIEW"):
        check(not unavailable(c, command), f"{command} returns something")
    got = unavailable(c, "FETCH 1 (BODY.PEEK[HEADER] BODY.PEEK[TEXT])")
    check(len(got) == 1 and got[0][2:] == [b")"], f"the header without its text: {got}")
    check(c.do("SEARCH SEEN") == [[b"* SEARCH"]], "a message that was not sent is marked as seen")
    check(c.do("SEARCH BODY needle2needle") == [[b"* SEARCH 3"]], "the index does not decide a search")
    c.do("CREATE Old")
    c.do("COPY 1:3 Old")
    c.select("Old")
    check(c.do("SEARCH BODY refrigerator") == [[b"* SEARCH"]], "a search of copied mail")
    c.logout()
    pop = Pop3(node, user)
    try:
        answer = pop.do("RETR 1")
    except Failure as refusal:
        answer = str(refusal)
    check("-ERR [SYS/TEMP]" in answer, f"RETR: {answer}")
    pop.quit()
    r = node.ctl("user", "export", user, os.path.join(t.dir, "failed-export"), ok=False)
    check(r.returncode != 0 and "temporarily unavailable" in r.stderr, f"export: {r.returncode} {r.stdout}{r.stderr}")
    check(admin_search(node, "needle2needle") == [3, 3], "mail search needs the bucket to find a text")
    check(admin_search(node, "refrigerator") == [], "mail search needs the bucket to rule messages out")


def admin_search(node, text):
    return [row["uid"] for row in json.loads(node.ctl("mail", "search", "--text", text, "--json").stdout)["mail"]]


def all_is_readable(t, node, user, messages):
    c = session(node, user)
    check([m for _, m in c.fetch_all("INBOX")[1]] == messages, "FETCH returns other messages")
    check(c.do("SEARCH BODY needle2needle") == [[b"* SEARCH 3"]], "SEARCH BODY")
    got = c.do("FETCH 1 BINARY.PEEK[2]<3000000.1000>")[0][1]
    check(got == random.Random(0).randbytes(4 << 20)[3000000:3001000], "a range of an attachment")
    c.logout()
    pop = Pop3(node, user)
    check(pop.lines("RETR 1") == messages[0], "RETR")
    pop.quit()
    check(admin_search(node, "needle2needle") == [3, 3], "mail search does not find the message and its copy")
    home = os.path.join(t.dir, "export")
    node.ctl("user", "export", user, home)
    exported = set()
    for path in glob.glob(os.path.join(home, "**", "cur", "*"), recursive=True):
        with open(path, "rb") as f:
            exported.add(f.read().replace(b"\r\n", b"\n"))
    check(exported == {m.replace(b"\r\n", b"\n") for m in messages}, "the export has other messages")


def run(t):
    bucket = s3.start(t).bucket("mail")
    cluster = t.cluster()
    old, user = cluster.nodes[0], cluster.add_users(1)[0]
    messages = [message(n, 4 << 20 if n < LARGE else 3000) for n in range(SMALL + LARGE)]
    c = Imap(old, user)
    for m in messages:
        c.append("INBOX", m)
    c.logout()
    expected = lists(old, user)
    check(len(expected["Outlook"]) == len(messages), "the list is incomplete")

    old.ctl("settings", "set", "storage.local_mb", "1")
    s3.storage_set(old, bucket)
    # A large body has a segment of its own, so it is dropped as soon as it is cold. Small ones may stay on the nodes.
    wait_for(lambda: all("space of bodies freed" in n.log_text() for n in cluster.nodes), 120,
             lambda: f"the mail does not move to the bucket: {s3.storage_status(old)}")
    old.stop()  # empties its caches
    old.start()
    cluster.wait_well()
    cluster.machines_add(1)
    new = cluster.nodes[-1]
    with bucket.proxy.fault("down"):
        check(lists(old, user) == expected, f"{old.name}: lists without the bucket")
        email_id = jmap_list(old, user)["Old mail 0"]
        found = [jmap_finds(old, user, text="refrigerator"), len(jmap_finds(old, user, header=["List-Id", "list3"]))]
        check(found == [[], (SMALL + LARGE) // 5], f"JMAP searches without the bucket: {found}")
        join(cluster, old, new)
        wait_for(new.ready, 120, f"{new.name} does not serve")
        wait_for(lambda: lists(new, user) == expected, 120, lambda: f"{new.name}: lists without the bucket: {lists(new, user)}", every=0.5)
        t.say(f"{len(LISTS)} lists and searches work without the bucket, also on a new node")
        failures_are_temporary(t, new, user)
        error = Jmap(new, user).error("Email/get", ids=[email_id], properties=["bodyValues"], fetchTextBodyValues=True)
        check(error == "serverUnavailable", f"Email/get of a text without the bucket: {error}")
        check(jmap_finds(new, user, body="needle0needle") == [email_id], "Email/query for a text without the bucket")
        t.say("FETCH, RETR and export fail with temporary errors")

    def is_back():
        try:
            return bool(reader.do("FETCH 2 BODY.PEEK[]"))
        except ImapNo:
            return False
    reader = session(new, user)
    wait_for(is_back, 120, "cold mail stays unavailable")
    reader.logout()
    found = jmap_finds(new, user, body="needle0needle")
    check(found == [email_id], f"Email/query for a text in the bucket: {found}")
    all_is_readable(t, new, user, messages)
    jmap_opens(new, user, email_id)
    new.ctl("user", "add", OTHER, "--password-stdin", text=PASSWORD + "\n")
    jmap_reuses(new, user, email_id, messages[0])
    t.say("all mail is read back from the bucket")
    backup_needs_no_bucket_afterwards(t, cluster, bucket, user, messages)


def backup_needs_no_bucket_afterwards(t, cluster, bucket, user, messages):
    first, folder = cluster.nodes[0], os.path.join(t.dir, "backup")
    with bucket.proxy.fault("down"):
        r = first.ctl("backup", "run", folder, "--plain", ok=False)
        check(r.returncode != 0 and "bucket" in r.stderr, f"a backup without the bucket: {r.returncode} {r.stdout}{r.stderr}")
    wait_for(lambda: first.ctl("backup", "run", folder, "--plain", ok=False).returncode == 0, 120,
             "no backup once the bucket is back", every=1)
    for node in cluster.nodes:
        node.kill()
    shutil.rmtree(first.data)
    with bucket.proxy.fault("down"):
        text = restore(cluster, first, folder)
        check("no bucket is configured" in text and "lost" not in text, text)
        first.start()
        wait_for(first.ready, 120, "the restored node does not serve")
        c = session(first, user)
        check([m for _, m in c.fetch_all("INBOX")[1]] == messages, "the restored node has other messages")
        c.logout()
    t.say("a backup has the cold mail, and is restored without the bucket")
