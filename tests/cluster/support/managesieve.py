"""A ManageSieve client (RFC 5804) that shows tests the server's exact replies."""
import base64
import collections
import re

from support.cluster import PASSWORD, check
from support.mail import Wire

Reply = collections.namedtuple("Reply", "status code text data")


def literal(text):
    return b"{%d+}\r\n%s" % (len(text), text)


def plain(user, password=PASSWORD):
    return b'AUTHENTICATE "PLAIN" "%s"' % base64.b64encode(f"\0{user}\0{password}".encode())


class ManageSieve:
    """server: anything with connect("sieve"). tls: an SSLContext for STARTTLS."""

    def __init__(self, server, user=None, tls=None):
        self.wire = Wire(server.connect("sieve"))
        self.greeting = self.reply()
        if tls:
            self.ok(b"STARTTLS")
            self.wire = Wire(tls.wrap_socket(self.wire.sock, server_hostname="localhost"))
            self.greeting = self.reply()
        if user:
            self.ok(plain(user))

    def line(self):
        """With its literals, and without the final CRLF."""
        line = part = self.wire.line()
        while size := re.search(rb"\{(\d+)\}\r\n$", part):
            line += self.wire.exactly(int(size[1]))
            part = self.wire.line()
            line += part
        return line[:-2]

    def reply(self):
        data = []
        while not (end := re.match(rb"(OK|NO|BYE)(?: \((.*?)\))?(?: (.*))?$", line := self.line(), re.S)):
            data.append(line)
        return Reply(end[1].decode(), (end[2] or b"").decode(), (end[3] or b"").decode(), data)

    def do(self, command):
        self.wire.send(command + b"\r\n")
        return self.reply()

    def ok(self, command):
        reply = self.do(command)
        check(reply.status == "OK", f"{command[:60]!r}: {reply}")
        return reply

    def script(self, name):
        return self.ok(b'GETSCRIPT "%s"' % name).data[0].split(b"\r\n", 1)[1]

    def close(self):
        self.wire.close()
