"""Many SMTP clients that are in the middle of a message at the same time."""
import socket
import threading

from support.mail import Smtp, Wire

BLOCKS_MB = 0.4  # of each that sends: a few blocks, and what the allocator keeps of as many


class Stranger(Smtp):
    """From an address of its own, as far as DATA."""

    def __init__(self, node, number, user):
        self.lmtp, self.user = False, user
        s = socket.socket()
        s.bind((f"127.0.1.{number % 250 + 1}", 0))
        s.settimeout(600)
        s.connect((node.host, node.port["smtp"]))
        self.wire = Wire(s)
        self.expect(220)
        for line, code in ((b"EHLO stranger.example", 250), (b"MAIL FROM:<s%d@stranger.example>" % number, 250),
                           (b"RCPT TO:<" + user.encode() + b">", 250), (b"DATA", 354)):
            self.command(line)
            self.expect(code)

    def fill(self, text, mb):
        self.wire.send(b"From: <s@stranger.example>\r\nSubject: unfinished\r\n\r\n")
        for _ in range(mb):
            self.wire.send(text)

    def finish(self):
        self.wire.send(b".\r\n")
        return self.reply()


def all_at_once(actions):
    results, threads = [None] * len(actions), []

    def one(i):
        try:
            results[i] = actions[i]()
        except Exception as e:
            results[i] = e
    for i in range(len(actions)):
        threads.append(threading.Thread(target=one, args=(i,), daemon=True))
        threads[-1].start()
    for t in threads:
        t.join(900)
    return results
