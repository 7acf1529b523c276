"""Fills, reads, counts and expunges a user's mailboxes."""
import contextlib
import json

from support.cluster import check
from support.mail import Imap, until


def message(subject):
    return f"Subject: {subject}\r\n\r\ntext\r\n".encode()


def counts(node, user):
    boxes = json.loads(node.ctl("mailbox", "list", user, "--json").stdout)["mailboxes"]
    return {b["name"]: b["messages"] for b in boxes if b["messages"]}


def expunge(imap, mailbox, which="1:*"):
    imap.select(mailbox)
    imap.do(rf"STORE {which} +FLAGS.SILENT (\Deleted)")
    imap.do("EXPUNGE")


def expunge_all(node, user):
    def attempt():
        with contextlib.closing(Imap(node, user)) as imap:
            if imap.select("INBOX")["exists"]:
                imap.do(r"STORE 1:* +FLAGS.SILENT (\Deleted)")
                imap.do("EXPUNGE")
    until(attempt, 120)


def session(node, user, mailbox="INBOX"):
    c = Imap(node, user)
    c.select(mailbox)
    return c


def count(node, user, subject):
    c = Imap(node, user)
    c.select("INBOX")
    found = c.do(f'SEARCH SUBJECT "{subject}"')[-1][0].split()[2:]
    c.logout()
    return len(found)


def bodies(node, user):
    return sorted(body for _, body in Imap(node, user).fetch_all("INBOX")[1])


class Reader:
    """The newest message of a user's INBOX."""

    def __init__(self, node, user):
        self.imap = Imap(node, user)

    def newest(self):
        self.imap.select("INBOX")
        response = self.imap.do("FETCH * (RFC822.SIZE BODY.PEEK[])")[0]
        check(b"RFC822.SIZE %d " % len(response[1]) in response[0], f"the size is not that of the message: {response[0]}")
        return response[1]
