"""The clients of bench/workday.py: an IMAP user, a JMAP user and a mail gateway. All run on one asyncio loop."""
import asyncio
import importlib
import json
import random
import re
import socket
import ssl
from typing import Any, Callable

corpus, jmap, servers = (importlib.import_module(name) for name in ("corpus", "jmap", "servers"))

TEMPLATES, NEWEST, READ_SIZE = 1000, 20, 65536
WORDS = sorted(set(re.findall("[a-z]{7,}", " ".join(corpus.PARAGRAPHS))))
LITERAL = re.compile(rb"\{(\d+)\}\r\n$")


class Refused(OSError):
    """The server did not carry out the operation."""


class Mail:
    """Numbered messages from bench/corpus.py. They differ in their Message-ID, so each is stored as a body of its own."""

    def __init__(self) -> None:
        texts = (corpus.message(n, f"staff@{servers.DOMAIN}").replace(b"\r\n.", b"\r\n .") for n in range(TEMPLATES))  # no dot-stuffing
        self.templates = [re.split(rb"corpus-\d+", text, maxsplit=1) for text in texts]
        self.count = 0

    def new(self) -> int:
        self.count += 1
        return self.count

    def text(self, number: int) -> bytes:
        return (b"workday-%d" % number).join(self.templates[number % TEMPLATES])


class Connection:
    """A non-blocking socket. asyncio's own TLS streams take 256 KiB each, and cannot resume a session."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = bytearray()
        self.closed = False
        self.arrived = asyncio.Event()
        self.notify: Callable[[], None] = lambda: None  # after input, and when the server has closed

    async def ready(self, writing: bool) -> None:
        event, fd = asyncio.Event(), self.socket.fileno()
        (self.loop.add_writer if writing else self.loop.add_reader)(fd, event.set)
        try:
            await event.wait()
        finally:
            (self.loop.remove_writer if writing else self.loop.remove_reader)(fd)

    async def open(self, address: tuple[str, int], tls: ssl.SSLContext | None, session: ssl.SSLSession | None) -> None:
        await self.loop.sock_connect(self.socket, address)
        if tls:
            self.socket = secure = tls.wrap_socket(self.socket, server_hostname=address[0], do_handshake_on_connect=False, session=session)
            while True:
                try:
                    secure.do_handshake()
                    break
                except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as e:
                    await self.ready(isinstance(e, ssl.SSLWantWriteError))
        self.loop.add_reader(self.socket.fileno(), self.receive)

    def session(self) -> ssl.SSLSession | None:
        return self.socket.session if isinstance(self.socket, ssl.SSLSocket) else None

    def receive(self) -> None:
        try:
            data = self.socket.recv(READ_SIZE)
        except (ssl.SSLWantReadError, BlockingIOError):
            return
        except OSError:
            data = b""
        self.input += data
        if not data:
            self.closed = True
            self.loop.remove_reader(self.socket.fileno())
        self.arrived.set()
        self.notify()

    def close(self) -> None:
        self.closed = True
        if self.socket.fileno() >= 0:
            self.loop.remove_reader(self.socket.fileno())
            self.socket.close()

    async def send(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[self.socket.send(rest):]
            except (ssl.SSLWantWriteError, BlockingIOError):
                await self.ready(True)

    async def more(self) -> None:
        if self.closed:
            raise ConnectionResetError("the server has closed the connection")
        self.arrived.clear()
        await self.arrived.wait()

    async def take(self, count: int) -> bytes:
        while len(self.input) < count:
            await self.more()
        data = bytes(self.input[:count])
        del self.input[:count]
        return data

    async def until(self, end: bytes = b"\r\n") -> bytes:
        while (at := self.input.find(end)) < 0:
            await self.more()
        return await self.take(at + len(end))


class Balancer:
    """Connects to any node that is up."""

    def __init__(self, cluster: Any) -> None:
        self.cluster, self.up = cluster, list(range(len(cluster.nodes)))
        self.tls = ssl.create_default_context(cafile=f"{cluster.ca}/ca.pem")

    async def connect(self, service: str, session: ssl.SSLSession | None = None) -> Connection:
        connection = Connection()
        try:
            address = jmap.address_of(self.cluster, service, random.choice(self.up))
            await connection.open(address, None if service == "lmtp" else self.tls, session)
        except BaseException:
            connection.close()
            raise
        return connection


class Gateway:
    """Delivers by LMTP, on as many connections as there are deliveries in progress."""

    def __init__(self, balancer: Balancer) -> None:
        self.balancer = balancer
        self.idle: list[Connection] = []

    @staticmethod
    async def exchange(c: Connection, data: bytes, replies: int) -> None:
        await c.send(data)
        while replies:
            line = await c.until()
            if line[:1] not in b"23":
                raise Refused(f"LMTP: {line!r}")
            replies -= line[3:4] != b"-"

    async def deliver(self, text: bytes, recipients: list[str]) -> None:
        while self.idle and self.idle[0].closed:
            self.idle.pop(0).close()
        is_new = not self.idle
        c = await self.balancer.connect("lmtp") if is_new else self.idle.pop(0)
        try:
            if is_new:
                await self.exchange(c, b"", 1)
                await self.exchange(c, b"LHLO bench.example\r\n", 1)
            envelope = "MAIL FROM:<sender@example.org>\r\n" + "".join(f"RCPT TO:<{r}>\r\n" for r in recipients) + "DATA\r\n"
            await self.exchange(c, envelope.encode(), len(recipients) + 2)
            await self.exchange(c, text + b".\r\n", len(recipients))
        except BaseException:
            c.close()
            raise
        self.idle.append(c)


class User:
    """A mail client that stays connected. Subclasses have the operations, which their caller runs one at a time under `lock`."""
    protocol = ""

    def __init__(self, address: str, balancer: Balancer, wake: Callable[["User"], None]) -> None:
        self.address, self.balancer = address, balancer
        self.wake = wake  # has_news is set, or the connection is lost
        self.lock = asyncio.Lock()
        self.connection: Connection | None = None  # on which the server announces new mail
        self.session: ssl.SSLSession | None = None
        self.has_news = False
        self.newest: list[Any] = []  # UIDs or ids in the inbox
        self.acknowledged: list[int] = []  # numbers of messages

    def is_connected(self) -> bool:
        return self.connection is not None and not self.connection.closed

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def add(self, messages: list[Any]) -> None:
        self.newest = (self.newest + messages)[-NEWEST:]

    def oldest(self) -> Any:
        """Takes it from `newest`, which never becomes empty."""
        return self.newest.pop(0) if len(self.newest) > 1 else self.newest[0]

    async def login(self) -> None:
        raise NotImplementedError

    async def rest(self) -> None:
        """After each operation; it is not timed."""


class ImapUser(User):
    """Rests in IDLE on its INBOX."""
    protocol = "IMAP"
    is_idle, last_uid = False, 0

    def on_input(self) -> None:
        if self.is_idle and self.connection:
            lines, end, self.connection.input = self.connection.input.rpartition(b"\r\n")
            self.has_news |= b" EXISTS\r\n" in lines + end
            if self.has_news or self.connection.closed:
                self.wake(self)

    async def command(self, text: str, literal: bytes = b"") -> list[bytes]:
        """Returns the untagged responses, each with its literals."""
        c, responses = self.connection, []
        assert c
        done, self.is_idle = b"DONE\r\n" * self.is_idle, False
        await c.send(b"%sa %s%s\r\n" % (done, text.encode(), literal and b" {%d+}\r\n%s" % (len(literal), literal)))
        while not (line := await c.until()).startswith(b"a "):
            self.has_news |= line.endswith(b" EXISTS\r\n")
            response = line
            while size := LITERAL.search(line[-16:]):
                response += await c.take(int(size[1]))
                response += (line := await c.until())
            responses.append(response)
        if not line.startswith(b"a OK"):
            raise Refused(f"IMAP: {line!r}")
        return responses

    async def authenticate(self) -> None:
        self.close()
        self.is_idle = False
        self.connection = c = await self.balancer.connect("imaps", self.session)
        c.notify = self.on_input
        await c.until()
        await self.command(f"LOGIN {self.address} {servers.PASSWORD}")
        self.session = c.session()

    async def login(self) -> None:
        await self.authenticate()
        await self.command("SELECT INBOX")
        await self.sync()

    async def rest(self) -> None:
        assert self.connection
        await self.connection.send(b"i IDLE\r\n")
        while not (line := await self.connection.until()).startswith(b"+"):
            self.has_news |= line.endswith(b" EXISTS\r\n")
            if line.startswith(b"i "):
                raise Refused(f"IMAP: {line!r}")
        self.is_idle = True
        self.on_input()

    async def sync(self) -> None:
        self.has_news = False
        responses = await self.command(f"UID FETCH {self.last_uid + 1}:* (FLAGS RFC822.SIZE ENVELOPE BODYSTRUCTURE)")
        uids = (int(m[1]) for r in responses if b"ENVELOPE" in r and (m := re.search(rb"[( ]UID (\d+)", r)))
        self.add([uid for uid in uids if uid > self.last_uid])
        self.last_uid = max([self.last_uid, *self.newest])

    async def folders(self) -> None:
        await self.command('LIST "" * RETURN (STATUS (MESSAGES UNSEEN UIDNEXT))')

    async def open(self) -> None:
        await self.command(f"UID FETCH {random.choice(self.newest)} BODY.PEEK[]")

    async def flag(self) -> None:
        await self.command(rf"UID STORE {random.choice(self.newest)} {random.choice('++-')}FLAGS (\Seen)")

    async def move(self) -> None:
        await self.command(f"UID MOVE {self.oldest()} Archive")

    async def save(self, text: bytes) -> None:
        await self.command(r"APPEND Sent (\Seen)", text)

    async def search(self) -> None:
        await self.command(f"UID SEARCH TEXT {random.choice(WORDS)}")

    async def stored(self, mail: Mail, first_compared: int) -> set[int]:
        """The numbers of the account's messages. One from first_compared on counts only if all its bytes are right."""
        found = set()
        await self.authenticate()
        for mailbox in "INBOX", "Archive", "Sent":
            await self.command(f"EXAMINE {mailbox}")
            rows = await self.command("UID FETCH 1:* BODY.PEEK[HEADER.FIELDS (MESSAGE-ID)]")
            for place, number in ((int(m[1]), int(m[2])) for r in rows if (m := re.match(rb"\* (\d+) .*<workday-(\d+)@", r, re.S))):
                if number < first_compared or mail.text(number) in b"".join(await self.command(f"FETCH {place} BODY.PEEK[]")):
                    found.add(number)
        self.close()
        return found


class JmapUser(User):
    """Keeps an event stream open. Its requests use a second connection, which the server closes when it is idle."""
    protocol = "JMAP"
    api: Connection | None = None
    account, state = "", ""
    roles: dict[str, str] = {}

    def close(self) -> None:
        super().close()
        if self.api:
            self.api.close()

    def on_input(self) -> None:
        assert self.connection
        self.has_news |= b"StateChange" in self.connection.input
        self.connection.input.clear()
        if self.has_news or self.connection.closed:
            self.wake(self)

    def on_api_input(self) -> None:
        if self.api and self.api.closed and not self.lock.locked():
            self.api.close()

    async def head(self, c: Connection, path: str, body: bytes = b"", media_type: str = "application/json") -> bytes:
        """Sends a request, and returns the head of its response."""
        await c.send(f"{'POST' if body else 'GET'} {path} HTTP/1.1\r\nHost: mail.example\r\nContent-Type: {media_type}\r\n"
                     f"Authorization: {jmap.authorization(self.address)}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        head = await c.until(b"\r\n\r\n")
        if not head.startswith(b"HTTP/1.1 2"):
            raise Refused(f"JMAP: {head.splitlines()[0]!r}")
        return head

    async def request(self, path: str, body: bytes = b"", media_type: str = "application/json") -> Any:
        if not self.api or self.api.closed:
            if self.api:
                self.api.close()
            self.api = await self.balancer.connect("web", self.session)
            self.api.notify = self.on_api_input
        head, text = await self.head(self.api, path, body, media_type), b""
        if length := re.search(rb"(?i)content-length: (\d+)", head):
            return json.loads(await self.api.take(int(length[1])))
        while chunk := (await self.api.take(int(await self.api.until(), 16) + 2))[:-2]:
            text += chunk
        return json.loads(text)

    async def calls(self, *calls: tuple[str, dict[str, Any]]) -> list[Any]:
        invocations = [[name, {"accountId": self.account, **args}, str(i)] for i, (name, args) in enumerate(calls)]
        response = await self.request("/jmap/api", json.dumps({"using": jmap.USING, "methodCalls": invocations}).encode())
        for name, args, _ in response["methodResponses"]:
            if name == "error" or args.get("notUpdated") or args.get("notCreated"):
                raise Refused(f"JMAP: {args}")
        return [args for _, args, _ in response["methodResponses"]]

    async def listing(self, condition: dict[str, str]) -> Any:
        return (await self.calls(jmap.Account.query(condition, limit=NEWEST),
                                 ("Email/get", {"#ids": jmap.ref(0, "Email/query", "/ids"), "properties": jmap.LIST})))[1]

    async def login(self) -> None:
        self.close()
        self.account = (await self.request("/.well-known/jmap"))["primaryAccounts"][jmap.USING[1]]
        self.session = self.api.session() if self.api else None
        self.connection = await self.balancer.connect("web", self.session)
        await self.head(self.connection, "/jmap/events?types=EmailDelivery&closeafter=no&ping=300")
        self.connection.notify = self.on_input
        await self.folders()
        emails = await self.listing({"inMailbox": self.roles["inbox"]})
        self.state, self.newest = emails["state"], [email["id"] for email in reversed(emails["list"])] or self.newest

    async def sync(self) -> None:
        self.has_news = False
        changes, emails = await self.calls(("Email/changes", {"sinceState": self.state}),
                                           ("Email/get", {"#ids": jmap.ref(0, "Email/changes", "/created"), "properties": jmap.LIST}))
        self.state = changes["newState"]
        self.add([email["id"] for email in emails["list"] if self.roles["inbox"] in email["mailboxIds"]])

    async def folders(self) -> None:
        self.roles = {m["role"]: m["id"] for m in (await self.calls(("Mailbox/get", {"ids": None})))[0]["list"]}

    async def open(self) -> None:
        await self.calls(("Email/get", {"ids": [random.choice(self.newest)], "fetchHTMLBodyValues": True}))

    async def flag(self) -> None:
        await self.calls(("Email/set", {"update": {random.choice(self.newest): {"keywords/$seen": random.choice((True, True, None))}}}))

    async def move(self) -> None:
        await self.calls(("Email/set", {"update": {self.oldest(): {"mailboxIds": {self.roles["archive"]: True}}}}))

    async def save(self, text: bytes) -> None:
        blob = (await self.request(f"/jmap/upload/{self.account}/", text, "message/rfc822"))["blobId"]
        email = {"blobId": blob, "mailboxIds": {self.roles["sent"]: True}, "keywords": {"$seen": True}}
        await self.calls(("Email/import", {"emails": {"sent": email}}))

    async def search(self) -> None:
        await self.listing({"text": random.choice(WORDS)})
