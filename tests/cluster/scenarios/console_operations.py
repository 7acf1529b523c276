"""The console's screens for operating a cluster, in Chromium: health with drain and leader transfer, the queue, message trace, search
and purge, Junk and sender lists, deleted mail, backups, restore and download, and the audit log. Subjects and remote replies contain
markup, which must stay text."""
import contextlib
import email
import json
import os
import re
import zipfile

from support.api import Api
from support.cluster import check, wait_for
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.sink import Behaviour, Sink
from support.submit import Submit
from support.web import Page, origin
from support.web_logins import sign_in_with_code

MARKUP = '<img src=x onerror="alert(1)"><b>invoice</b>'
PHISHER = "billing@phish.example"


def sign_in(page, node, user):
    page.open(f"{origin(node)}/admin/")
    sign_in_with_code(page, node, user)


def app_password(node, user):
    return ask(node, "user", "app-password", "add", user)["password"]


def open_screen(page, title):
    page.click("link", title)
    page.until(f"document.querySelector('nav [aria-current]').textContent === {json.dumps(title)}", f"{title} does not open")


def see_as_text(page, text):
    page.see(text)
    check(page.run("document.querySelectorAll('main img, main b').length") == 0, "text was parsed as markup")


def inbox_size(node, user):
    client = Imap(node, user, app_password(node, user))
    size = client.status("INBOX")["MESSAGES"]
    client.close()
    return size


def health(page, cluster):
    serving, other = cluster.nodes[0], cluster.nodes[2]
    page.see("1 node can fail without stopping service")
    page.see("Nobody gets alerts. Name an outside address")
    page.click("button", f"Drain {serving.name}")
    page.see(f"mailctl node undrain {serving.name}")
    page.audit("drain-own-node")
    page.press("Escape")
    page.click("button", f"Drain {other.name}")
    page.see(f"It is safe to stop {other.name}.")
    page.see_no("serves this console")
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


def alerts(page, node, user):
    open_screen(page, "Alerts")
    page.see("Nobody gets alerts")
    node.ctl("settings", "set", "alert.to", user)
    page.click("button", "Send a test")
    page.see("Check that each message has arrived")
    page.click("button", "Close")
    page.click("button", "Silence…")
    page.click("button", "Silence", within="Silence alerts")
    page.see("Warnings are silenced until")
    other = node.cluster.nodes[2]
    other.ctl("node", "drain")
    wait_for(lambda: "drained" in node.ctl("alert", "list").stdout, 60, "the drain is not listed")
    page.click("button", "Refresh")
    page.see(f"{other.name} is still drained")
    page.audit("alerts")
    other.ctl("node", "undrain")
    page.click("button", "End the silence")
    wait_for(lambda: not ask(node, "alert", "list")["silenced_until_ms"], 30, "the silence goes on")


def queue(t, page, node, sender):
    open_screen(page, "Queue")
    page.see("The queue is empty")
    sink = Sink("later.example", behaviour=Behaviour(rcpt=f"451 4.7.1 {MARKUP}"))
    t.cleanups.append(sink.end)
    node.ctl("settings", "set", "queue.hosts", f"later.example 127.0.0.1:{sink.port}")
    node.ctl("settings", "set", "queue.schedule", "1h")
    client = Submit(node, sender, app_password(node, sender))
    for name in ("first", "second"):
        client.send(sender, [f"{name}@later.example"], f"From: {sender}\r\nSubject: {name}\r\n\r\nText\r\n".encode())
    client.close()
    wait_for(lambda: [row["state"] for row in ask(node, "queue", "list")["queue"] if row["reply"]] == ["waiting"] * 2, 30, "no attempts")
    page.click("button", "Refresh")
    see_as_text(page, MARKUP)
    page.audit("queue")
    page.click("link", re.compile(r"^Message \d+"), within="first@later.example")
    page.click("button", "Hold")
    page.find("button", "Release")
    see_as_text(page, MARKUP)
    page.audit("queue-message")
    check(ask(node, "queue", "stats")["held"] == 1, "the message is not held")
    page.click("button", "Delete")
    page.click("button", "Delete", within="Delete this message?")
    page.see("Outbound queue")
    sink.behaviour.rcpt = None
    page.click("button", "Retry all")
    wait_for(lambda: not ask(node, "queue", "list")["queue"], 30, "the queue does not empty")
    check([arrival.recipients for arrival in sink.arrivals] == [["second@later.example"]], "the wrong messages were delivered")

    wait_for(lambda: ask(node, "queue", "senders")["senders"], 30, "the delivery is not counted")
    open_screen(page, "Top senders")
    page.find("link", sender)
    page.select("Rank by", "Complaints")
    page.fill("Domain", sender.split("@")[1])
    page.click("button", "Show")
    page.see("0 (0%)")
    page.audit("top-senders")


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
    page.reload()
    page.see(f"--from '{PHISHER}'")
    page.audit("past-purges")
    page.click("button", re.compile("^Undo purge of"))
    page.click("button", "Restore")
    page.see("Restored 2 messages")
    page.see_no("Purges that can be undone")
    for user in users:
        imap = Imap(node, user, app_password(node, user))
        imap.select("INBOX")
        imap.do(r"STORE 1 +FLAGS (\Deleted)")
        imap.do("EXPUNGE")
        imap.logout()

    open_screen(page, "Deleted mail")
    page.fill("User", users[1])
    page.click("button", "Show")
    see_as_text(page, MARKUP)
    page.audit("deleted")
    page.click("button", f"Restore {MARKUP}")
    page.see("Restored 1 message")
    check([inbox_size(node, user) for user in users] == [0, 1], "the message is not restored")

    imap = Imap(node, users[0], app_password(node, users[0]))
    for command in "CREATE Plans/2026", "DELETE Plans/2026", "DELETE Plans":
        imap.do(command)
    page.fill("User", users[0])
    page.fill("Folder", "Plans")
    page.click("button", "Show")
    page.see("Deleted folders: Plans, Plans/2026")
    page.click("button", "Restore all")
    page.click("button", "Restore")
    page.see("Folders re-created: 2")
    check(len(imap.do('LIST "" Plans*')) == 2, "the empty folders are not restored")
    imap.logout()


def false_positives(page, node, user):
    partner = "pat@partner.example"
    node.ctl("sieve", "put", user, "junk", "-", "--activate", text='require "fileinto"; fileinto "Junk";')
    client = Smtp(node, "lmtp")
    for name in ("offer", "order", "reminder"):
        text = f"From: Pat <{partner}>\r\nMessage-ID: <{name}@partner.example>\r\nSubject: {name} {MARKUP}\r\n\r\n"
        client.send(partner, [user], text.encode())
    client.close()
    before = inbox_size(node, user)

    def entries():
        return [(row["for"], row["sender"], row["action"]) for row in ask(node, "sender", "list")["entries"]]

    open_screen(page, "Junk mail")
    see_as_text(page, MARKUP)
    page.see("Filter rule")
    page.click("button", f"Release offer {MARKUP} for {user}")
    page.see("Released")
    page.audit("junk")
    page.click("button", f"Block or allow {partner}")
    page.select("Applies to", "Everyone in example.sg")
    page.audit("junk-sender")
    page.click("button", "Save")
    page.see("Saved the entry")
    check(entries() == [("example.sg", partner, "allow")], entries())

    open_screen(page, "Search and purge")
    page.fill("Subject contains", "order")
    page.click("button", "Search")
    page.click("button", re.compile("^Release order"))
    page.see("Released")
    open_screen(page, "Message trace")
    page.fill("Addresses, domain or Message-ID", "<reminder@partner.example>")
    page.click("button", "Trace")
    page.find("button", re.compile("^Release"))
    page.audit("trace-junk")
    page.click("button", re.compile("^Release"))
    page.see("Released")
    check(inbox_size(node, user) == before + 3, f"INBOX has {inbox_size(node, user)} messages, and had {before}")
    page.click("button", f"Block or allow {partner}")
    page.select("Action", "Block: refuse the mail")
    page.select("Applies to", "Everyone in all domains")
    page.click("button", "Save")
    page.see_no("Block or allow the sender")

    open_screen(page, "Blocked senders")
    page.click("button", "Add a sender")
    page.fill("Sender", "spam.example")
    page.fill("Applies to", user)
    page.fill("Comment", MARKUP)
    page.click("button", "Save")
    see_as_text(page, MARKUP)
    page.audit("senders")
    page.click("button", f"Change {partner} for Everyone")
    page.select("Action", "Allow: keep it out of Junk")
    page.click("button", "Save")
    page.see_no(f"Change {partner} for")
    page.click("button", f"Remove {partner} for example.sg")
    page.click("button", "Remove", within="Other entries may still apply")
    page.see("Removed the entry")
    check(entries() == [("cluster", partner, "allow"), (user, "spam.example", "block")], entries())


def restore_and_download(t, page, node, user):
    client = Imap(node, user)
    for name in ("Projects", "Projects/2026"):
        client.do(f'CREATE "{name}"')
        client.append(name, f"Subject: {name}\r\n\r\nText\r\n".encode())
    node.ctl("backup", "run", t.folder("folders"), "--plain")
    for name in ("Projects/2026", "Projects"):
        client.do(f'DELETE "{name}"')
    client.close()
    page.open(f"{origin(node)}/admin/#/users/{user}/mail")
    page.find("button", "Download mail")
    page.audit("user-mail")
    page.click("button", "Restore from a backup")
    page.fill("Folder", "Projects")
    page.click("button", "Restore")
    page.see("Restored 2 messages")
    page.audit("restore")
    page.click("button", "Close")

    downloads = t.folder("downloads")
    page.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=downloads)
    page.click("button", "Download mail")
    page.run("""window.realFetch = fetch, window.fetch = async (...args) => {
        const response = await realFetch(...args), whole = await response.blob();
        return new Response(whole.slice(0, -30), response);
    }, 0""")  # as a proxy that ends a broken response properly
    page.click("button", "Download")
    page.see("nothing was saved")
    page.audit("download-failed")
    page.run("window.fetch = realFetch, 0")
    page.click("button", "Download")
    wait_for(lambda: os.listdir(downloads) == [f"{user}.zip"], 60, lambda: f"downloaded: {os.listdir(downloads)}")
    with zipfile.ZipFile(f"{downloads}/{user}.zip") as archive:
        texts = [archive.read(name) for name in archive.namelist() if re.fullmatch(r"Projects/2026/.+", name)]
    check(texts == [b"Subject: Projects/2026\r\n\r\nText\r\n"], texts)


def records(t, page, node, admin):
    open_screen(page, "Message trace")
    page.fill("Addresses, domain or Message-ID", PHISHER)
    page.click("button", "Trace")
    page.see("Delivered")
    page.see("Undeleted")
    page.audit("trace")

    open_screen(page, "Backups")
    page.see("No backup is on record")
    node.ctl("backup", "run", t.folder("backup"), "--plain")
    page.reload()
    page.see("The last complete backup was taken")
    page.see("No restore drill has proven this backup yet")
    node.ctl("backup", "drill")
    page.reload()
    page.see("A restore drill last passed")
    page.audit("backups")

    open_screen(page, "Audit log")
    page.see(re.compile(re.escape(admin) + r"\s+node drain"))
    page.see("domain add")
    page.fill("Done by", admin)
    page.click("button", "Filter")
    page.see_no("domain add")
    page.see("node drain")
    page.audit("audit")


def phishing_report(page, node, administrator, user):
    node.ctl("phishing", "report", user, Jmap(node, user).call("Email/query", filter={"from": PHISHER})["ids"][0])
    imap = Imap(node, administrator, app_password(node, administrator))
    notice = email.message_from_bytes(imap.fetch_all("INBOX")[1][-1][-1]).get_payload(decode=True).decode()
    imap.logout()
    page.open(re.search(r"https://\S+/admin/#/search/\d+", notice)[0])
    sign_in_with_code(page, node, administrator)  # the link names the node by its address, for which the browser has no login
    page.find("button", "Purge all matches")
    see_as_text(page, MARKUP)
    page.audit("phishing-reports")
    open_screen(page, "Search and purge")
    page.click("button", f"Find copies of {MARKUP}")
    page.find("button", "Purge all matches")


def partly_done(page, cluster, user):
    """Without one node, mailctl, the API, the console and the audit log all say that its sessions may be left."""
    node = cluster.nodes[0]
    cluster.nodes[1].kill()
    wait_for(lambda: node.ctl("user", "unlock", user, ok=False).returncode == 0, 30, "no leader is elected")
    with contextlib.closing(Imap(node, user)):
        page.open(f"{origin(node)}/admin/#/users/{user}/sessions")
        page.see("are not listed")
        page.click("button", "Disconnect all")
        page.click("button", "Disconnect", within=f"Disconnect the mail clients of {user}?")
        page.see("may still be open")
        page.see_no("Disconnected the mail clients")
    page.click("button", "Close")
    page.see("No mail client is connected")
    check(Api.with_token(node).partly("session kick", who=user)["silent"] == [cluster.nodes[1].name], "the body is not the result")
    r = node.ctl("session", "kick", user, ok=False)
    check(r.returncode == 1 and "may still be open" in r.stderr and cluster.nodes[1].name in r.stdout, r)
    outcomes = [row["outcome"] for row in ask(node, "audit", user)["commands"] if row["command"].startswith("session kick")]
    check(outcomes == ["partly done"] * 3, outcomes)


def run(t):
    cluster = t.cluster()
    node = cluster.nodes[0]
    users = cluster.add_users(2)
    node.ctl("role", "grant", users[0], "administrator")
    page = Page(t, cluster)
    sign_in(page, node, users[0])
    health(page, cluster)
    queue(t, page, node, users[0])
    purge_and_restore(page, node, users)
    records(t, page, node, users[0])
    false_positives(page, node, users[1])
    restore_and_download(t, page, node, users[1])
    alerts(page, node, users[0])
    phishing_report(page, node, *users)

    open_screen(page, "Health")
    page.see("Clients connected")
    page.audit("health")
    partly_done(page, cluster, users[1])
    open_screen(page, "Health")
    cluster.nodes[2].kill()
    page.see("No quorum: mail service is down")
    page.reload()
    page.see("No quorum: mail service is down")
    page.audit("health-no-quorum")
