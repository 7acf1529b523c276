"""A client that keeps using every protocol of a site (mail_site.py), verifies certificates, and tells permanent errors from others."""
import base64
import collections
import contextlib
import http.client
import itertools
import os
import re
import socket
import ssl
import threading
import time

from support.cluster import PASSWORD
from support.mail import Wire
from support.managesieve import plain

HOST, OTHER_HOST = "mail.example", "mail.other.example"
DOMAIN, DIRECTORY_DOMAIN = "example.org", "example.net"
READER, SENDER, DIRECTORY_USER = f"reader@{DOMAIN}", f"sender@{DOMAIN}", f"ann@{DIRECTORY_DOMAIN}"
TEAM = [f"team{i}@{DOMAIN}" for i in range(3)]
SOURCE = "127.0.9.1"
TIMEOUT_S, PAUSE_S = 30, 0.15
DELIVERY_S = 15  # less than the site's queue.schedule, so that a failed attempt shows
REPEATS = 3  # of an operation in a row, so that the balancer gives it to each node
LARGE = base64.encodebytes(os.urandom(3 << 19)).replace(b"\n", b"\r\n")  # 2 MB
NUMBERS = itertools.count()

Result = collections.namedtuple("Result", "operation began ended error permanent")


class Temporary(Exception):
    """A real client would try again."""


class Permanent(Exception):
    """A real client would bounce the message, or ask the user for another password."""


class Session:
    """One connection. `server` is the balancer or a node, and `preamble` is sent first."""

    def __init__(self, server, service, preamble=b"", source=SOURCE):
        self.tls = server.cluster.tls
        self.wire = Wire(socket.create_connection((server.host, server.port[service]), TIMEOUT_S, (source, 0)))
        self.wire.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.wire.send(preamble)

    def close(self):
        self.wire.close()

    def secure(self, host=HOST):
        self.wire = Wire(self.tls.wrap_socket(self.wire.sock, server_hostname=host))

    def ask(self, command, last):
        """Returns the reply's lines. `last` is the pattern of the final one."""
        if command:
            self.wire.send((command if isinstance(command, bytes) else command.encode()) + b"\r\n")
        lines = []
        while not lines or not re.match(last, lines[-1]):
            lines.append(self.wire.line().decode(errors="replace").strip())
        return lines

    def smtp(self, command=None):
        lines = self.ask(command, r"(?!\d{3}-)")
        if not re.match(r"[23]\d\d", lines[-1]):
            raise (Permanent if re.match(r"5\d\d", lines[-1]) else Temporary)(lines[-1])
        return lines

    def imap(self, command=None):
        last = self.ask(command and "a " + command, r"(?!\* )|\* BYE" if command else "")[-1]
        if not re.match(r"[a*] OK", last):
            raise (Permanent if re.match(r"a (BAD|NO (?!\[(UNAVAILABLE|INUSE|LIMIT)))", last) else Temporary)(last)

    def pop3(self, command=None):
        last = self.ask(command, "")[-1]
        if not last.startswith("+OK"):
            raise (Permanent if re.match(r"-ERR (?!\[(SYS/TEMP|IN-USE|LOGIN-DELAY))", last) else Temporary)(last)

    def sieve(self, command=None):
        last = self.ask(command, r'(?!")')[-1]
        if not last.startswith("OK"):
            raise (Permanent if re.match(r"NO (?!\(TRYLATER)", last) else Temporary)(last)

    def hello(self):
        """Returns whether the server offers STARTTLS."""
        return any(line[4:] == "STARTTLS" for line in self.smtp("EHLO client.far.example"))

    def starttls(self):
        self.smtp()
        if not self.hello():
            raise Temporary("STARTTLS is not offered")
        self.smtp("STARTTLS")
        self.secure()

    def send(self, sender, recipients, body=b"Hello\r\n"):
        """Returns the local part of the Message-ID."""
        name = f"m{next(NUMBERS)}"
        self.smtp(f"MAIL FROM:<{sender}>")
        for recipient in recipients:
            self.smtp(f"RCPT TO:<{recipient}>")
        self.smtp("DATA")
        self.smtp(f"From: {sender}\r\nTo: {recipients[0]}\r\nSubject: {name}\r\nMessage-ID: <{name}@far.example>\r\n\r\n".encode()
                  + body + b".")
        return name


class Operations:
    """Each takes a function that opens a Session to its service, and raises if it fails."""

    def __init__(self, site):
        self.site, self.submitted = site, []

    def by_service(self):
        return {"smtp": [self.inbound, self.inbound_large], "submissions": [self.submit_local], "submission": [self.submit_remote],
                "imaps": [self.imap_read, self.imap_several], "imap": [self.directory_login], "pop3s": [self.pop3],
                "sieve": [self.managesieve], "https": [self.jmap, self.webmail]}

    def inbound(self, connect, recipients=TEAM, **body):
        s = connect()
        s.starttls()
        s.hello()
        s.send(f"sam@{self.site.remote_domain()}", recipients, **body)

    def inbound_large(self, connect):
        self.inbound(connect, TEAM[:1], body=LARGE)

    @staticmethod
    def submit(s, recipient):
        s.hello()
        s.smtp(b"AUTH PLAIN " + base64.b64encode(f"\0{SENDER}\0{PASSWORD}".encode()))
        return s.send(SENDER, [recipient])

    def submit_local(self, connect):
        s = connect()
        s.secure()
        s.smtp()
        self.submit(s, TEAM[1])

    def submit_remote(self, connect):
        s = connect()
        s.starttls()
        name = self.submit(s, f"pat@{self.site.remote_domain()}")
        self.submitted.append(name)
        s.close()
        deadline = time.monotonic() + DELIVERY_S
        while name not in self.site.sink.by_name:
            if time.monotonic() > deadline:
                raise Temporary("the remote host does not get the message")
            time.sleep(0.02)

    @staticmethod
    def imap_login(connect, user=READER, password=PASSWORD):
        s = connect()
        s.secure()
        s.imap()
        s.imap(f'LOGIN {user} "{password}"')
        return s

    def imap_read(self, connect):
        s = self.imap_login(connect)
        for command in ("SELECT INBOX", "SEARCH BODY hello", "FETCH 1 (ENVELOPE BODYSTRUCTURE)", "STORE 1 +FLAGS (\\Seen)"):
            s.imap(command)

    def imap_several(self, connect):
        """Mail clients keep several connections open. Of these four, two are on one node."""
        for s in [self.imap_login(connect) for _ in range(4)]:
            s.imap("NOOP")

    def directory_login(self, connect):
        s = connect()
        s.imap()
        try:
            s.imap("STARTTLS")
        except Permanent as e:  # the password is not in question yet
            raise Temporary(e) from None
        s.secure()
        s.imap(f'LOGIN {DIRECTORY_USER} "{PASSWORD}"')

    def pop3(self, connect):
        s = connect()
        s.secure()
        for command in (None, f"USER {READER}", f"PASS {PASSWORD}", "STAT", "QUIT"):
            s.pop3(command)

    def managesieve(self, connect):
        s = connect()
        s.sieve()
        s.sieve("STARTTLS")
        s.secure()
        for command in (None, plain(READER), "LISTSCRIPTS"):
            s.sieve(command)

    @staticmethod
    def get(s, host, path, fields=""):
        s.secure(host)
        s.wire.send(f"GET {path} HTTP/1.1\r\nHost: {host}\r\n{fields}\r\n".encode())
        with http.client.HTTPResponse(s.wire.sock) as response:
            response.begin()
            response.read()
        if response.status != 200:  # in HTTP, it is the 5xx that are temporary
            raise (Permanent if response.status in (401, 403) else Temporary)(f"{path}: {response.status}")

    def jmap(self, connect):
        login = base64.b64encode(f"{READER}:{PASSWORD}".encode()).decode()
        self.get(connect(), HOST, "/.well-known/jmap", f"Authorization: Basic {login}\r\n")

    def webmail(self, connect):
        self.get(connect(), OTHER_HOST, "/mail/")


def attempt(operation, server, service, **how):
    """Returns a Result. `how` is for Session."""
    began, error = time.monotonic(), None
    with contextlib.ExitStack() as sessions:
        try:
            operation(lambda: sessions.enter_context(contextlib.closing(Session(server, service, **how))))
        except (Temporary, Permanent, OSError, ssl.SSLError, http.client.HTTPException) as e:
            error = e
    return Result(operation.__name__, began, time.monotonic(), error and (str(error) or repr(error)), isinstance(error, Permanent))


class Client:
    """Runs the operations through the balancer, with a thread for each service, until end()."""

    def __init__(self, site):
        self.site, self.operations, self.results, self.ended = site, Operations(site), [], threading.Event()
        services = self.operations.by_service()
        self.names = [operation.__name__ for listed in services.values() for operation in listed]
        self.threads = [threading.Thread(target=self.use, args=item) for item in services.items()]
        for thread in self.threads:
            thread.start()

    def use(self, service, operations):
        for operation in itertools.cycle([operation for operation in operations for _ in range(REPEATS)]):
            self.results.append(attempt(operation, self.site.balancer, service))
            if self.ended.wait(PAUSE_S):
                return

    def since(self, moment):
        return [r for r in list(self.results) if r.began >= moment]

    def has_clean_run(self, moment):
        """Since that moment and the last failure, each operation has succeeded on every node that the balancer uses."""
        moment = max([moment, *(r.ended for r in list(self.results) if r.error)])
        counts = collections.Counter(r.operation for r in self.since(moment))
        return all(counts[name] >= 2 * REPEATS - 1 for name in self.names)

    def end(self):
        self.ended.set()
        for thread in self.threads:
            thread.join()


def summary(results):
    """The commonest errors."""
    counts = collections.Counter(f"{r.operation}: {re.sub(r' [(]_ssl.*', '', r.error)[:90]}" for r in results if r.error)
    return "; ".join(f"{count} x {text}" for text, count in counts.most_common(4))
