"""Checks of conversations and the keyboard in webmail's message list, in any browser engine."""
import contextlib

from support.mail import Imap
from support.webmail import ANN, BOB, message
from support.webmail_list import click_row, expect, open_folder, see_rows, see_stored

MARKUP = "<img src=x onerror=alert(1)> & <mark>co</mark>"
CHINESE = "下周的季度预算会议"
INBOX = ["Re: Lunch on Friday", MARKUP, CHINESE, "Invoice 2041", "Your parcel is on its way"]


def fill_inbox(w):
    invoice = message("Invoice 2041", "Please find the invoice for March attached.", sender="Acme Billing <billing@example.com>")
    invoice.add_attachment(b"%PDF-1.4\n" * 2000, maintype="application", subtype="pdf", filename="invoice.pdf")
    with contextlib.closing(Imap(w.node, ANN)) as imap:
        parcel = message(INBOX[4], "It arrives tomorrow.", sender="Post <post@example.com>")
        imap.do('APPEND INBOX (\\Seen) "05-Mar-2021 12:00:00 +0000" {}', bytes(parcel))
        mails = [invoice, message(CHINESE, "请在周五之前确认预算。", sender="王芳 <fang@example.com>"), message(MARKUP, f"Budget {MARKUP} \"a\" 'b'"),
                 message("Lunch on Friday", "Shall we try the new place?", Message_ID="<lunch@example.com>"),
                 message(INBOX[0], "Yes, at noon.", sender=f"Bob Lim <{BOB}>", In_Reply_To="<lunch@example.com>")]
        for day, mail in enumerate(mails, 1):
            imap.do(f'APPEND INBOX "0{day}-Jun-2024 12:00:00 +0000" {{}}', bytes(mail))


def conversations(w, page):
    see_rows(page, *INBOX)
    page.see("Dave Lee, Bob Lim")
    expect(lambda: page.run("document.title"), f"(5) Inbox – {ANN}", "the title")
    page.audit("inbox")
    click_row(page, INBOX[0])
    see_stored(w, "INBOX", 2, "SEEN SUBJECT Lunch")
    expect(lambda: page.run("document.title"), f"(3) Inbox – {ANN}", "the title")
    page.audit("inbox-reading")
    page.click("button", "Archive")
    see_rows(page, *INBOX[1:])
    see_stored(w, "Archive", 2)
    page.click("button", "Undo")
    see_rows(page, *INBOX)
    see_stored(w, "Archive", 0)


def keyboard(w, page):
    click_row(page, MARKUP, ".pick")
    page.press("j", "x")
    page.see("2 selected")
    page.audit("selection")
    page.press("s")
    see_stored(w, "INBOX", 2, "FLAGGED")
    page.press("z")
    see_stored(w, "INBOX", 0, "FLAGGED")
    page.press("!")
    see_stored(w, "Junk", 2, "KEYWORD $junk")
    open_folder(page, "Junk")
    see_rows(page, MARKUP, CHINESE)
    page.press("*", "a")
    page.click("button", "Not junk")
    page.see("This folder is empty")
    page.audit("empty")
    see_stored(w, "INBOX", 2, "KEYWORD $notjunk UNKEYWORD $junk")
    page.press("g", "i")
    see_rows(page, *INBOX)
    page.press("?")
    page.find("dialog", "Keyboard shortcuts")
    page.audit("shortcuts")
    page.press("Escape")
