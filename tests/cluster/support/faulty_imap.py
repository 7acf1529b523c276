"""A small IMAP server on loopback that fails in the ways that real servers do, for `mailctl import`."""
import re
import socketserver
import threading


def text_of(uid):
    return b"Subject: number %d\r\n\r\ntext\r\n" % uid


class Session(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        self.mailbox = None
        try:
            self.wfile.write(b"* OK ready\r\n")
            for line in self.rfile:
                tag, command = line.decode().rstrip().split(" ", 1)
                self.wfile.write(f"{tag} {self.answer(command)}\r\n".encode())
        except ConnectionError:
            pass

    def answer(self, command):
        if command.startswith("LIST"):
            self.wfile.write("".join(f'* LIST () "/" "{name}"\r\n' for name in self.server.mailboxes).encode())
        elif command.startswith("EXAMINE"):
            return self.examine(command.split('"')[1])
        elif command.startswith("UID FETCH 1:*"):
            self.wfile.write(b"".join(b"* %d FETCH (UID %d FLAGS (%s))\r\n" % (uid, uid, self.server.flags) for uid in self.mailbox))
        elif command.startswith("UID FETCH"):
            first, last = map(int, re.search(r"(\d+):(\d+)", command).groups())
            results = [self.fetch(uid, "BODY" in command) for uid in range(first, last + 1) if uid in self.mailbox]
            return "OK done" if all(results) else "NO some messages are unreadable"
        return "OK done"

    def examine(self, name):
        self.mailbox = self.server.mailboxes[name]
        if self.mailbox == "drop":
            raise ConnectionError
        if self.mailbox == "no":
            return "NO [SERVERBUG] broken index"
        uidnext = self.server.uidnext or len(self.mailbox) + 1
        self.wfile.write(b"* %d EXISTS\r\n* OK [UIDVALIDITY 77] x\r\n* OK [UIDNEXT %d] x\r\n" % (len(self.mailbox), uidnext))
        return "OK done"

    def fetch(self, uid, wants_text):
        fault, text, head = self.mailbox[uid], text_of(self.server.numbers.get(uid, uid)), b"* %d FETCH (UID %d" % (uid, uid)
        if fault == "expunged":
            return True
        if not wants_text:
            self.wfile.write(head + b")\r\n")
            return True
        self.server.fetched += 1
        if fault == "pause":
            self.server.resume.wait()
        date = b"yesterday" if fault == "date" else b"05-Mar-2019 10:00:00 +0000"
        head += b' INTERNALDATE "%s" BODY[] ' % date
        whole = head + b"{%d}\r\n%s)\r\n" % (len(text), text)
        if fault in ("drop", "drop once"):
            self.mailbox[uid] = "drop" if fault == "drop" else None
            self.wfile.write(whole[:-10])
            raise ConnectionError
        self.wfile.write({"nil": head + b"NIL)\r\n", "empty": head + b'"")\r\n', "silent": b"", "no": b""}.get(fault, whole))
        return fault != "no"


class FaultyImap(socketserver.ThreadingTCPServer):
    """mailboxes: {name: {UID from 1 on: fault or None}}, or {name: "no" or "drop"} for one that cannot be opened.

    numbers: {UID: number of its text}, if not the UID. uidnext is needed if UIDs have gaps. flags: those of every message."""

    daemon_threads = True

    def __init__(self, mailboxes, numbers=None, uidnext=None, flags=""):
        super().__init__(("127.0.0.1", 0), Session)
        self.mailboxes, self.fetched, self.resume = mailboxes, 0, threading.Event()
        self.numbers, self.uidnext, self.flags = numbers or {}, uidnext, flags.encode()
        self.url = f"imap://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self):
        self.resume.set()
        self.shutdown()
        self.server_close()
