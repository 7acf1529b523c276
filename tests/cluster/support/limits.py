"""Limits of what is stored (docs/reference/limits.md), by IMAP: exactly so much is taken, and one more is refused with the figure.

Sessions have the figures from protocol/backend_mailbox.h and the state has its own: here they must agree."""
from support.cluster import check
from support.mail import Imap, ImapNo

SETTINGS = ["limits.search_keys=150", "limits.set_ranges=1500"]
USERS = 503
NAME = "NO [CANNOT] Mailbox name is invalid, or has more than 1000 bytes or 20 levels"
MAILBOXES = "NO [LIMIT] More than {} mailboxes and subscriptions in an account"
NOTES = "NO [METADATA TOOMANY] More than 100 annotations or 16384 bytes of annotations per mailbox or server, or 1048576 bytes per account"


def creates(top, n):
    """Commands that make n mailboxes below top, twenty levels at a time."""
    return [f"CREATE {top}/{i}" + "/a" * (min(19, n - i) - 1) for i in range(0, n, 19)]


def note(mailbox, name, octets):
    return f'SETMETADATA {mailbox} (/shared/{name} "{"v" * octets}")'


def rows(others):
    """(commands that reach the limit, one that is beyond it, its answer)"""
    keywords = " ".join(f"k{i}" for i in range(1024))
    return [
        (["SELECT INBOX", "SEARCH" + " ALL" * 150], "SEARCH" + " ALL" * 151, "BAD [LIMIT] More than 150 search keys (limits.search_keys)"),
        (["SEARCH 1" + ",1" * 1499], "SEARCH 1" + ",1" * 1500, "BAD [LIMIT] More than 1500 ranges in a sequence set (limits.set_ranges)"),
        (["CREATE " + "n" * 1000], "CREATE " + "n" * 1001, "NO [CANNOT] Mailbox name is malformed, or has more than 1000 bytes"),
        (["CREATE d" + "/d" * 19], "CREATE d" + "/d" * 20, NAME),
        ([f"STORE 1 +FLAGS ({keywords})"], "STORE 1 +FLAGS (more)",
         "NO [LIMIT] More than 1024 keywords in a mailbox, or 16 MB of keywords in an account, remove a keyword from all messages first"),
        ([], "APPEND INBOX (more) {}",
         "NO [LIMIT] More than 1024 keywords or 16777216 messages in a mailbox, or 16 MB of keywords in an account"),
        ([note("d", "a", 8192)], note("d", "a", 8193), "NO [METADATA MAXSIZE 8192] More than 8192 bytes in a value"),
        ([note("d", "b", 8192 - 18)], note("d", "b", 8192 - 17), NOTES),
        ([note("d/d", i, 1) for i in range(100)], note("d/d", "more", 1), NOTES),
        ([note("INBOX", "n" * 247, 1)], note("INBOX", "n" * 248, 1), "NO [CANNOT] Entry name is invalid, or has more than 255 bytes"),
        (creates("few", 999) + ["RENAME few many", "CREATE many/more"], "RENAME many most",
         "NO [LIMIT] More than 1000 mailboxes to rename, or 10000 in an account, or 16 MB of keywords in an account"),
        ([f"SETACL d {user} lr" for user in others[:500]], f"SETACL d {others[500]} lr",
         "NO [LIMIT] More than 500 users to share with, or accounts shared with that user"),
    ]


def row_try(c, taken, refused, answer):
    for command in taken:
        c.do(command)
    try:
        c.do(refused, b"x")
        told = c.tagged
    except ImapNo as e:
        told = str(e)
    check(told == answer, f"{refused[:60]}: {told}, not {answer}")


def limits_try(node, users):
    """The node has SETTINGS; USERS users who have done nothing yet."""
    c = Imap(node, users[0], tls=False)
    c.append("INBOX", b"Subject: x\r\n\r\nx\r\n")
    for row in rows(users[2:]):
        row_try(c, *row)
    c.close()
    c = Imap(node, users[1], tls=False)
    there = len(c.do('LIST "" *'))
    row_try(c, creates("top", 9999 - there - 1), "CREATE more", MAILBOXES.format(9999))
    row_try(c, ["SUBSCRIBE last"], "SUBSCRIBE more", MAILBOXES.format(10000))
    c.close()
