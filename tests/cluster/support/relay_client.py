"""A device that relays mail without logging in, and a check of its SMTP replies."""
import smtplib

from support.cluster import check

SCANNER = "scanner@example.org"


class Client(smtplib.SMTP):
    """From a chosen source address, optionally behind a PROXY header."""

    def __init__(self, port, source, helo="client.example", proxy=b""):
        self.proxy = proxy
        super().__init__("127.0.0.1", port, helo, 60, (source, 0))
        self.ehlo()

    def _get_socket(self, host, port, timeout):
        sock = super()._get_socket(host, port, timeout)
        sock.sendall(self.proxy)
        return sock

    def attempt(self, sender, recipient, text=None):
        """The first refusal, or else the last reply."""
        with self:
            code, reply = self.docmd(f"MAIL FROM:<{sender}>")
            if code == 250:
                code, reply = self.docmd(f"RCPT TO:<{recipient}>")
            if code == 250 and text:
                code, reply = self.data(text)
            return f"{code} {reply.decode()}"


def expect(reply, start, part=""):
    check(reply.startswith(start) and part in reply, f"expected {start} … {part}, but got {reply}")


def bare(name, author=SCANNER):
    return f"From: <{author}>\r\nSubject: {name}\r\nBcc: <hidden@far.example>\r\n\r\nA scan.\r\n"
