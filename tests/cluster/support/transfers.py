"""Slow uploads and downloads in every protocol.

Each kind is a generator. Until its first `yield` the server may still say goodbye; after it the transfer is under way, and must succeed.
"""
import contextlib
import http.client
import threading
import time

from support.cluster import check
from support.jmap import Jmap, Response
from support.mail import Imap, Pop3, Smtp, Wire, until

PIECE = 16384
MAILBOX = "Archive"  # for uploads; the message to download is the first in INBOX


def message(size):
    """It compresses well, which spares the disks."""
    return b"Subject: slow\r\n\r\n" + b"".join(b"%08d%s\r\n" % (i, b"x" * 70) for i in range(size // 80))


def paced(size, seconds):
    """Slices that cover `size` bytes in that time."""
    start = time.monotonic()
    for at in range(0, size, PIECE):
        time.sleep(max(0, start + seconds * at / size - time.monotonic()))
        yield slice(at, at + PIECE)


def send_paced(wire, text, seconds):
    for piece in paced(len(text), seconds):
        wire.send(text[piece])


def receive(read, text, seconds):
    for piece in paced(len(text), seconds):
        check(read(len(text[piece])) == text[piece], f"the download differs or ends at byte {piece.start} of {len(text)}")


def envelope(server, user):
    c = Smtp(server)
    c.command(b"MAIL FROM:<sender@elsewhere.example>\r\nRCPT TO:<", user.encode(), b">")
    c.expect(250)
    c.expect(250)
    return c


def smtp_data(server, user, text, seconds):
    with contextlib.closing(envelope(server, user)) as c:
        c.command(b"DATA")
        c.expect(354)
        yield
        send_paced(c.wire, b"X-Unique: %d\r\n" % time.monotonic_ns() + text + b".\r\n", seconds)
        c.expect(250)


def smtp_bdat(server, user, text, seconds):
    text = b"X-Unique: %d\r\n" % time.monotonic_ns() + text
    with contextlib.closing(envelope(server, user)) as c:
        yield
        c.command(b"BDAT %d LAST" % len(text))
        send_paced(c.wire, text, seconds)
        c.expect(250)


def imap_append(server, user, text, seconds):
    with contextlib.closing(Imap(server, user)) as c:
        c.wire.send(f"a APPEND {MAILBOX} {{{len(text)}}}\r\n".encode())
        while not c.wire.line().startswith(b"+"):
            pass
        yield
        send_paced(c.wire, text + b"\r\n", seconds)
        c.finish(b"a")


def imap_fetch(server, user, text, seconds):
    with contextlib.closing(Imap(server, user)) as c:
        c.select("INBOX", "EXAMINE")
        tag = c.begin("FETCH 1 BODY.PEEK[]")
        while not c.wire.line().endswith(b"{%d}\r\n" % len(text)):
            pass
        yield
        receive(c.wire.exactly, text, seconds)
        c.finish(tag)


def pop3_retr(server, user, text, seconds):
    c = Pop3(server, user)
    with contextlib.closing(c.wire):
        c.do("RETR 1")
        yield
        receive(c.wire.exactly, text + b".\r\n", seconds)


def jmap_upload(server, user, text, seconds):
    client = Jmap(server, user, listener="https")
    path = client.path("uploadUrl", accountId=client.account)
    with contextlib.closing(client.send("POST", path, None, {"Content-Length": str(len(text)), "Expect": "100-continue"})) as c:
        wire = Wire(c.sock)
        check(b" 100 " in wire.line() and wire.line() == b"\r\n", "the upload is refused")
        yield
        send_paced(wire, text, seconds)
        check(Response(c.getresponse()).ok().json()["size"] == len(text), "the upload is incomplete")


def jmap_download(server, user, text, seconds):
    client = Jmap(server, user, listener="https")
    oldest = client.call("Email/query", sort=[{"property": "receivedAt"}], limit=1)["ids"]
    blob = client.call("Email/get", ids=oldest, properties=["blobId"])["list"][0]["blobId"]
    path = client.path("downloadUrl", accountId=client.account, blobId=blob, name="slow", type="message/rfc822")
    with contextlib.closing(client.send("GET", path)) as c:
        response = c.getresponse()
        check(response.status == 200, f"the download has status {response.status}")
        yield
        receive(response.read, text, seconds)


UPLOADS, DOWNLOADS = (smtp_data, smtp_bdat, imap_append, jmap_upload), (imap_fetch, pop3_retr, jmap_download)


class Transfers:
    """Transfers in threads, which take `seconds` each. The user's INBOX must be empty at first."""

    def __init__(self, server, user, upload_size, download_size, seconds):
        self.server, self.user, self.seconds = server, user, seconds
        self.upload, self.download = message(upload_size), message(download_size)
        self.threads, self.failures, self.done, self.repeats = [], [], [], False
        with contextlib.closing(Imap(server, user)) as c:
            c.append("INBOX", self.download)

    def begin(self, kind):
        def attempt():
            transfer = kind(self.server, self.user, self.upload if kind in UPLOADS else self.download, self.seconds)
            try:
                next(transfer)
            except http.client.HTTPException as e:
                raise ConnectionError(e) from e
            return transfer
        return until(attempt, 60)

    def run(self, kind, transfer):
        try:
            while transfer:
                next(transfer, None)
                self.done.append(kind.__name__)
                transfer = self.repeats and self.begin(kind)
        except Exception as e:  # reported by finish
            self.failures.append(f"{kind.__name__}: {e!r}")

    def start(self, kinds=UPLOADS + DOWNLOADS, copies=1, repeats=False):
        """Returns when all are under way. With `repeats`, another follows each until finish()."""
        self.repeats = repeats
        for kind in kinds:
            for _ in range(copies):
                self.threads.append(threading.Thread(target=self.run, args=(kind, self.begin(kind)), daemon=True))
                self.threads[-1].start()

    def finish(self):
        """Returns how many have succeeded so far."""
        self.repeats = False
        for thread in self.threads:
            thread.join()
        check(not self.failures, f"{len(self.failures)} transfers failed, {len(self.done)} succeeded: {self.failures}")
        return len(self.done)
