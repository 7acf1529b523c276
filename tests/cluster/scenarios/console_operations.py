"""The console's screens for operating a cluster, in Chromium: health with drain and leader transfer, the queue, message trace, search
and purge, deleted mail, backups and the audit log. Subjects and remote replies contain markup, which must stay text."""
import json
import re

from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap, Smtp
from support.sink import Behaviour, Sink
from support.submit import Submit
from support.web import Page, origin

MARKUP = '<img src=x onerror="alert(1)"><b>invoice</b>'
PHISHER = "billing@phish.example"


def data(node, *words):
    return json.loads(node.ctl("--json", *words).stdout)


def open_screen(page, title):
    page.click("link", title)
    page.until(f"document.querySelector('nav [aria-current]').textContent === {json.dumps(title)}", f"{title} does not open")


def see_as_text(page, text):
    page.see(text)
    check(page.run("document.querySelectorAll('main img, main b').length") == 0, "text was parsed as markup")


def inbox_size(node, user):
    client = Imap(node, user)
    size = client.status("INBOX")["MESSAGES"]
    client.close()
    return size


def health(page, cluster):
    serving, other = cluster.nodes[0], cluster.nodes[2]
    page.see("1 node can fail without stopping service")
    page.click("button", f"Drain {other.name}")
    page.click("button", "Drain", within=f"Drain {other.name}?")
    wait_for(lambda: not other.ready(), 30, "the node is not drained")
    check(serving.ready(), "the serving node was drained instead")
    page.see("Drained")
    page.audit("health-drained")
    page.click("button", f"Return to service: {other.name}")
    wait_for(other.ready, 60, "the node does not return to service")
    target = next(node for node in cluster.nodes[:2] if node is not cluster.leader())
    page.click("button", f"Make leader: {target.name}")
    page.click("button", "Transfer leadership")
    wait_for(lambda: cluster.leader() is target, 30, "leadership is not transferred")
    refused = serving.ctl("node", "drain", "nosuch", ok=False)
    check(refused.returncode and "nosuch" in refused.stderr, refused)


def queue(t, page, node, sender):
    open_screen(page, "Queue")
    page.see("The queue is empty")
    sink = Sink("later.example", behaviour=Behaviour(rcpt=f"451 4.7.1 {MARKUP}"))
    t.cleanups.append(sink.end)
    node.ctl("settings", "set", "queue.hosts", f"later.example 127.0.0.1:{sink.port}")
    node.ctl("settings", "set", "queue.schedule", "1h")
    client = Submit(node, sender)
    for name in ("first", "second"):
        client.send(sender, [f"{name}@later.example"], f"From: {sender}\r\nSubject: {name}\r\n\r\nText\r\n".encode())
    client.close()
    wait_for(lambda: [row["state"] for row in data(node, "queue", "list")["queue"] if row["reply"]] == ["waiting"] * 2, 30, "no attempts")
    page.click("button", "Refresh")
    see_as_text(page, MARKUP)
    page.audit("queue")
    page.click("link", re.compile(r"^Message \d+"), within="first@later.example")
    page.click("button", "Hold")
    page.find("button", "Release")
    see_as_text(page, MARKUP)
    page.audit("queue-message")
    check(data(node, "queue", "stats")["held"] == 1, "the message is not held")
    page.click("button", "Delete")
    page.click("button", "Delete", within="Delete this message?")
    page.see("Outbound queue")
    sink.behaviour.rcpt = None
    page.click("button", "Retry all")
    wait_for(lambda: not data(node, "queue", "list")["queue"], 30, "the queue does not empty")
    check([arrival.recipients for arrival in sink.arrivals] == [["second@later.example"]], "the wrong messages were delivered")


def purge_and_restore(page, node, users):
    client = Smtp(node, "lmtp")
    client.send(PHISHER, users, f"From: {PHISHER}\r\nMessage-ID: <1@phish.example>\r\nSubject: {MARKUP}\r\n\r\nPay\r\n".encode())
    client.close()
    open_screen(page, "Search and purge")
    page.fill("From", PHISHER)

    def purge():
        page.click("button", "Search")
        see_as_text(page, MARKUP)
        page.click("button", "Purge all matches")
        page.see("Purge 2 messages?")

    purge()
    check(page.focused() == ("button", "Cancel"), f"the focus is on {page.focused()}")
    page.audit("purge-confirm")
    page.press("Escape")
    page.audit("search")
    check(inbox_size(node, users[0]) == 1, "a canceled purge removed mail")
    purge()
    page.click("button", "Purge")
    page.click("button", "Undo")
    page.see("Restored 2 messages")
    check([inbox_size(node, user) for user in users] == [1, 1], "the purge is not undone")
    purge()
    page.click("button", "Purge")
    page.see("Purged 2 messages")
    check([inbox_size(node, user) for user in users] == [0, 0], "mail is not purged")

    open_screen(page, "Deleted mail")
    page.fill("User", users[1])
    page.click("button", "Show")
    see_as_text(page, MARKUP)
    page.audit("deleted")
    page.click("button", f"Restore {MARKUP}")
    page.see("Restored 1 message")
    check([inbox_size(node, user) for user in users] == [0, 1], "the message is not restored")


def records(t, page, node, admin):
    open_screen(page, "Message trace")
    page.fill("Addresses, domain or Message-ID", PHISHER)
    page.click("button", "Trace")
    page.see("Delivered")
    page.see("Undeleted")
    page.audit("trace")

    open_screen(page, "Backups")
    page.see("No backup is on record")
    node.ctl("backup", t.folder("backup"))
    page.reload()
    page.see("The last complete backup was taken")
    page.see("No restore drill has proven this backup yet")
    node.ctl("backup", "drill")
    page.reload()
    page.see("A restore drill last passed")
    page.audit("backups")

    open_screen(page, "Audit log")
    page.see(re.compile(re.escape(admin) + r"\s+node drain"))
    page.audit("audit")


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    users = cluster.add_users(2)
    node.ctl("role", "grant", users[0], "administrator")
    page = Page(t, cluster)
    page.open(f"{origin(node)}/admin/")
    page.fill("Email address", users[0])
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    health(page, cluster)
    queue(t, page, node, users[0])
    purge_and_restore(page, node, users)
    records(t, page, node, users[0])

    open_screen(page, "Health")
    page.see("Clients connected")
    page.audit("health")
    for other in cluster.nodes[1:]:
        other.kill()
    page.see("No quorum: mail service is down")
    page.reload()
    page.see("No quorum: mail service is down")
    page.audit("health-no-quorum")
