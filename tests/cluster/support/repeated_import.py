"""Sources that change between imports, and what the user's INBOX must hold afterwards."""
import gzip
import os
import re

from support.cluster import check
from support.faulty_imap import FaultyImap, text_of
from support.mail import Imap

VALIDITY = 77  # that of FaultyImap
ALLOW = "--allow-deletions"
TWENTY = range(1, 21)


def own(uids, base=0):
    """{UID: number of the text}"""
    return {uid: base + uid for uid in uids}


class Sources:
    """Writes one user's sources, each at a new path. `whole`: the UIDs that the folder's own index knows."""

    def __init__(self, t, name):
        self.t, self.directory, self.n = t, t.folder(name), 0

    def path(self):
        self.n += 1
        path = os.path.join(self.directory, str(self.n))
        os.mkdir(path)
        return path

    def files(self, numbers, flags):
        path = self.path()
        for part in ("cur", "new", "tmp"):
            os.mkdir(os.path.join(path, part))
        for uid, number in numbers.items():
            with open(os.path.join(path, "cur", f"{1700000000 + uid}.old:2,{flags}"), "wb") as f:
                f.write(text_of(number))
        return path

    def maildir(self, numbers, whole=None, flags=""):
        path, whole = self.files(numbers, flags), whole or numbers
        with open(os.path.join(path, "dovecot-uidlist"), "w") as f:
            f.write(f"3 V{VALIDITY} N{max(whole) + 1}\n" + "".join(f"{uid} :{1700000000 + uid}.old\n" for uid in whole))
        return path

    def courier(self, numbers, whole=None, flags=""):
        path, whole = self.files(numbers, flags), whole or numbers
        with open(os.path.join(path, "courierimapuiddb"), "w") as f:
            f.write(f"1 {VALIDITY} {max(whole) + 1}\n" + "".join(f"{uid} {1700000000 + uid}.old\n" for uid in whole))
        return path

    def mbox(self, numbers, whole=None, flags="", name="inbox", pack=bytes):
        path, text = os.path.join(self.path(), name), b""
        for uid, number in numbers.items():
            fields = f"X-IMAPbase: {VALIDITY} {max(whole or numbers)}\n" * (not text) + f"X-UID: {uid}\n" + "X-Status: F\n" * bool(flags)
            text += b"From a@x.example Mon Mar  2 10:00:00 2026\n" + fields.encode() + text_of(number).replace(b"\r", b"") + b"\n"
        with open(path, "wb") as f:
            f.write(pack(text))
        return path

    def packed_in_directory(self, numbers, whole=None, flags=""):
        return os.path.dirname(self.mbox(numbers, whole, flags, "inbox.gz", gzip.compress))

    def imap(self, numbers, whole=None, flags=""):
        server = FaultyImap({"INBOX": dict.fromkeys(numbers)}, numbers, max(whole or numbers) + 1, "\\Flagged" * bool(flags))
        self.t.cleanups.append(server.stop)
        return server.url


def expect(node, user, numbers, flagged=()):
    """INBOX has exactly these texts."""
    client = Imap(node, user)
    texts = dict(client.fetch_all("INBOX")[1])
    marked = [texts[int(uid)] for uid in client.do("UID SEARCH FLAGGED")[0][0].split()[2:]]
    client.logout()
    for what, found, wanted in ("mail", texts.values(), numbers), ("flagged", marked, flagged):
        found = sorted(int(re.search(rb"\d+", text)[0]) for text in found)
        check(found == sorted(wanted), f"{user}: {what} is {found}, not {sorted(wanted)}")


def append(node, user, number):
    client = Imap(node, user)
    client.append("INBOX", text_of(number))
    client.logout()


def in_inbox(node, user, *commands):
    client = Imap(node, user)
    client.select("INBOX")
    for command in commands:
        client.do(command)
    client.logout()
