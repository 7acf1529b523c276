"""Webmail's list of a large folder, and its live updates: new mail, shared mailboxes, a second tab, no network, and a node's death."""
import contextlib

from support.cluster import PASSWORD, check
from support.mail import Imap
from support.webmail import ANN, DOMAIN, Webmail, message
from support.webmail_list import SUBJECTS, click_row, expect, keep_toasts, open_folder, row, see_rows, see_stored

MANY = 1100  # three batches of Email/set
INFO = f"info@{DOMAIN}"
TOP_ROW = """(() => {
    const {x, y} = document.querySelector(".message-list").getBoundingClientRect();
    return document.elementFromPoint(x + 100, y + 30).closest(".message-row").querySelector(".subject").textContent;
})()"""


def fill_inbox(w):
    mails = [f"From: dave@example.com\r\nSubject: Report {i}\r\nMessage-ID: <{i}@example.com>\r\n\r\nText\r\n".encode()
             for i in range(MANY)]
    with contextlib.closing(Imap(w.node, ANN)) as imap:
        for first in range(0, MANY, 50):
            dates = [f'"01-Jun-2024 12:{i // 60:02}:{i % 60:02} +0000" {{}}' for i in range(first, first + 50)]
            imap.do(f"APPEND INBOX {' '.join(dates)}", *mails[first:first + 50])


def scrolling(w, page):
    expect(lambda: page.run(TOP_ROW), f"Report {MANY - 1}", "the top row")
    page.run("document.querySelector('.message-list').scrollTop = 600 * 76")
    expect(lambda: page.run(TOP_ROW), f"Report {MANY - 601}", "the top row after scrolling")
    w.deliver(message("Newest"))
    page.until(f"document.querySelector('.message-list').ariaRowCount === '{MANY + 1}'", "the list does not grow")
    top, rows = page.run(TOP_ROW), page.run(SUBJECTS)
    check(top == f"Report {MANY - 601}" and len(rows) < 30, f"after new mail the top row is {top}, of {len(rows)}")
    click_row(page, top, ".pick")
    page.press("End")
    click_row(page, "Report 0", shift=True)
    page.see(f"{MANY - 600} selected")
    page.press("Escape", "Home", "*", "a")
    page.see(f"{MANY + 1:,} selected")
    w.deliver(message("Not selected"))
    page.until(f"Boolean({row('Not selected')})", "new mail does not appear")
    page.press("e")
    page.click("button", "Undo")
    see_stored(w, "INBOX", MANY + 2)
    page.until("import('/assets/mail/cache.js').then((cache) => !cache.hasPendingChanges())", "the undo does not end")
    page.until(f"Boolean({row('Newest')})", "the undo is not shown")
    page.press("*", "a")
    page.see(f"{MANY + 2:,} selected")
    page.press("e")
    page.see("Your inbox is empty")
    see_stored(w, "Archive", MANY + 2)


def shared(w, page):
    w.ctl("share", "create", INFO, ANN)
    w.deliver(message("A question", to=INFO), to=INFO)
    w.deliver(message("After the share"))  # the page learns of shares with its next request
    page.wait(lambda: len(page.controls("link", "Inbox 1 unread")) == 2, "the shared inbox is not listed")
    page.run("document.querySelector('.folders ul:last-child a').click()")
    see_rows(page, "A question")
    click_row(page, "A question", ".pick")
    page.find("button", "Move to…")
    page.audit("shared")
    page.press("e")
    see_stored(w, f"Shared/{INFO}/Archive", 1)
    w.ctl("share", "remove", INFO, ANN)
    w.jmap().call("Mailbox/set", create={"new": {"name": "Projects"}})
    see_rows(page, "After the share")
    page.see_no(INFO)


def second_tab(w, page):
    """It has no event stream while the first tab holds one. A new login in it changes the first tab's CSRF token."""
    first = page.session
    target = page.ask("Target.createTarget", url=f"{w.origin}/mail/")["targetId"]
    page.session = None
    page.session = page.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
    see_rows(page, "After the share")
    w.deliver(message("For both tabs"))
    page.until(f"Boolean({row('For both tabs')})", "the second tab is not updated")
    second = page.session
    for session in first, second:  # the login ends the old one, and a request that is under way with that would sign its tab out
        page.session = session
        page.until(f"Boolean({row('For both tabs')}) && document.title.startsWith('(2) ')", "a tab is not updated")
    is_signed_in = page.run(f"""fetch("/api/v1/session", {{method: "POST", headers: {{"Content-Type": "application/json"}},
        body: JSON.stringify({{address: "{ANN}", password: "{PASSWORD}"}})}}).then((response) => response.ok)""")
    check(is_signed_in, "the second tab cannot sign in again")
    page.session = None
    page.ask("Target.closeTarget", targetId=target)
    page.session = first
    page.ask("Page.bringToFront")
    click_row(page, "After the share", ".flag")
    see_stored(w, "INBOX", 1, "FLAGGED")


def offline(w, page):
    def network(is_off):
        page.ask("Network.emulateNetworkConditions", offline=is_off, latency=0, downloadThroughput=-1, uploadThroughput=-1)
        page.run(f"dispatchEvent(new Event('{'offline' if is_off else 'online'}'))")  # Chromium sends none if there is only loopback
    click_row(page, "For both tabs", ".pick")
    page.wait(lambda: network(True) or "You are offline" in page.text(), "no banner")  # a late response counts as a connection
    page.press("#")
    page.see("The server cannot be reached.")
    page.until(f"Boolean({row('For both tabs')})", "a change that has failed is still shown")
    page.click("button", "Dismiss")
    page.click("link", "Trash")
    page.find("button", "Try again")
    page.audit("offline")
    network(False)
    page.see("This folder is empty")
    open_folder(page, "Inbox")


def failover(w, page):
    click_row(page, "For both tabs", ".pick")
    w.kill_serving()
    page.press("#")
    w.cluster.leader()
    see_stored(w, "Trash", 1)
    w.deliver(message("After the failover"))
    page.until(f"Boolean({row('After the failover')})", "no live update after the failover")
    check(not page.controls("alert"), f"an error is shown: {page.text()}")


def run(t):
    w = Webmail(t, nodes=3)
    fill_inbox(w)
    page = w.sign_in()
    keep_toasts(page)
    scrolling(w, page)
    shared(w, page)
    second_tab(w, page)
    offline(w, page)
    failover(w, page)
    page.check_clean()
