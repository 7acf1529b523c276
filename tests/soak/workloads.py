"""The soak's clients. Each has one thread and one user, keeps a constant number of items, and knows which must exist."""
import http.client
import random
import re
import threading
from contextlib import closing
from typing import Any

from support.api import PREFIX, Api
from support.cluster import Failure, Node, check
from support.dav import Dav, card, event, refusal, sync_body
from support.jmap import Jmap
from support.ledger import ID, make_message
from support.mail import Imap, ImapNo, Pop3, Refused, Smtp, Uncertain
from support.managesieve import ManageSieve, literal
from support.sink import Arrival, Behaviour, Sink
from support.smtp import rcpt_code
from support.submit import Submit

TRANSIENT = (OSError, http.client.HTTPException, Failure, ImapNo, Refused, Uncertain)
SIZES = {300: 60, 2000: 60, 20_000: 50, 90_000: 20, 400_000: 9, 4_500_000: 0.2}  # weights; the last gets a segment of its own


class Loss(Exception):
    """A node contradicts what was acknowledged."""


class Workload:
    """A subclass has open(node), which returns a client, and put, names (a listing), get and delete, which take that client."""
    live, batch = 30, 2

    def __init__(self, name: str, user: str, seed: int) -> None:
        self.name, self.user, self.random = name, user, random.Random(f"{seed}/{name}")
        self.present: dict[str, bool] = {}  # oldest first; False: its creation or deletion got no answer
        self.serial = self.acknowledged = 0

    def content(self, name: str) -> bytes:
        return make_message(name, int(name.rpartition("-")[2]))

    def new_name(self) -> str:
        self.serial += 1
        return f"{self.name}-{self.serial}-{self.random.choices(list(SIZES), list(SIZES.values()))[0]}"

    def intact(self, name: str, stored: bytes) -> bool:
        return stored.endswith(self.content(name))  # delivery adds header fields

    def listing(self, client: Any) -> dict[str, Any]:
        """{name: the server's identifier}. Raises Loss unless it matches the acknowledgements."""
        rows = self.names(client)
        found = dict(rows)
        lost = [name for name, certain in self.present.items() if certain and name not in found]
        back = [name for name in found if name not in self.present]
        if lost or back or len(found) != len(rows):
            raise Loss(f"lost {lost[:5]}, present after deletion {back[:5]}, {len(rows) - len(found)} duplicates")
        return found

    def compare(self, client: Any, name: str, key: Any) -> None:
        if not self.intact(name, self.get(client, key)):
            raise Loss(f"{name} differs from what was written")

    def round(self, node: Node) -> None:
        """An item is read back before it is deleted, so that deleting cannot hide a loss."""
        with closing(self.open(node)) as client:
            found = self.listing(client)
            old = [name for name in self.present if name in found][:max(0, len(found) - self.live)]
            for name in old:
                self.compare(client, name, found[name])
            self.present.update(dict.fromkeys(old, False))
            self.delete(client, [found[name] for name in old])
            for name in old:
                del self.present[name]
        self.write(node)

    def write(self, node: Node) -> None:
        with closing(self.writer(node)) as client:
            for _ in range(self.batch):
                name = self.new_name()
                self.present[name] = False
                self.put(client, name)
                self.present[name] = True
                self.acknowledged += 1

    def writer(self, node: Node) -> Any:
        return self.open(node)

    def audit(self, node: Node) -> None:
        with closing(self.open(node)) as client:
            for name, key in self.listing(client).items():
                self.compare(client, name, key)

    def plant_loss(self, node: Node) -> None:
        with closing(self.open(node)) as client:
            self.delete(client, [next(key for name, key in self.names(client) if self.present[name])])

    def prepare(self, node: Node) -> None:
        """Before the first round."""

    def wrapped(self, node: Node) -> dict[str, bool]:
        """By change log: whether the node has forgotten the position that prepare noted."""
        return {}


class ImapMail(Workload):
    def open(self, node: Node) -> Imap:
        return Imap(node, self.user)

    def put(self, client: Imap, name: str) -> None:
        client.append("INBOX", self.content(name))

    def names(self, client: Imap) -> list[tuple[str, Any]]:
        client.select("INBOX")
        rows = client.do("UID FETCH 1:* (BODY.PEEK[HEADER.FIELDS (MESSAGE-ID)])")
        return [(ID.search(r[1])[1].decode(), re.search(rb"UID (\d+)", r[0] + r[2])[1].decode()) for r in rows if len(r) > 1]

    def get(self, client: Imap, uid: str) -> bytes:
        bodies = [r[1] for r in client.do(f"UID FETCH {uid} (BODY[])") if len(r) > 1]
        check(bodies, f"UID {uid} has no body")
        return bodies[0]

    def delete(self, client: Imap, uids: list[str]) -> None:
        client.do('UID SEARCH TEXT "brown fox"')
        if uids:
            client.do(f"UID STORE {','.join(uids)} +FLAGS.SILENT (\\Deleted)")
            client.do(f"UID EXPUNGE {','.join(uids)}")


class SmtpMail(ImapMail):
    def writer(self, node: Node) -> Smtp:
        rcpt_code(node, "nobody@example.sg")  # for the trace of refusals
        return Smtp(node)

    def put(self, client: Smtp, name: str) -> None:
        client.send("sender@elsewhere.example", [self.user], self.content(name))


class LmtpPop3Mail(SmtpMail):
    class Session(Pop3):
        def close(self) -> None:
            self.wire.close()

    def writer(self, node: Node) -> Smtp:
        return Smtp(node, "lmtp")

    def open(self, node: Node) -> Pop3:
        return self.Session(node, self.user)

    def names(self, client: Pop3) -> list[tuple[str, Any]]:
        return [(ID.search(client.lines(f"TOP {n} 0"))[1].decode(), n) for n in range(1, client.stat() + 1)]

    def get(self, client: Pop3, number: int) -> bytes:
        return client.lines(f"RETR {number}")

    def delete(self, client: Pop3, numbers: list[int]) -> None:
        for number in numbers:
            client.do(f"DELE {number}")
        client.quit()


class Expunges(ImapMail):
    """Also copies its messages and expunges the copies in two combs, as only 100,000 UID ranges fill the expunge log."""
    live, batch = 150, 6

    def new_name(self) -> str:
        return super().new_name().rpartition("-")[0] + "-200"

    def prepare(self, node: Node) -> None:
        self.write(node)
        with closing(self.open(node)) as client:
            client.do("CREATE Copies")
            self.churn(client)
            self.modseq = client.status("Copies", "HIGHESTMODSEQ")["HIGHESTMODSEQ"]

    def churn(self, client: Imap) -> None:
        client.select("INBOX")
        client.do("UID COPY 1:* Copies")
        count = client.select("Copies")["exists"]
        for numbers in ",".join(map(str, range(1, count + 1, 2))), "1:*":
            client.do(f"STORE {numbers} +FLAGS.SILENT (\\Deleted)")
            client.do("EXPUNGE")

    def delete(self, client: Imap, uids: list[str]) -> None:
        super().delete(client, uids)
        self.churn(client)

    def wrapped(self, node: Node) -> dict[str, bool]:
        with closing(self.open(node)) as client:  # UID 1 went before self.modseq: only a node that cannot tell reports it
            client.do("ENABLE QRESYNC")
            validity = client.status("Copies")["UIDVALIDITY"]
            return {"expunge log": any(r[0].startswith(b"* VANISHED (EARLIER) 1:") for r in
                                       client.do(f"EXAMINE Copies (QRESYNC ({validity} {self.modseq}))"))}


class Web(Dav):
    def close(self) -> None:
        """Each request has its own connection."""


class JmapMail(Workload):
    def prepare(self, node: Node) -> None:
        self.client = Web(node, self.user)
        self.inbox = self.client.call("Mailbox/query", filter={"role": "inbox"})["ids"][0]
        self.write(node)
        self.state = self.client.call("Email/get", ids=[])["state"]

    def open(self, node: Node) -> Jmap:
        return self.client.on(node)

    def put(self, client: Jmap, name: str) -> None:
        email = {"blobId": client.upload(self.content(name))["blobId"], "mailboxIds": {self.inbox: True}}
        result = client.call("Email/import", emails={"e": email})
        check(result.get("created"), f"Email/import: {result}")

    def names(self, client: Jmap) -> list[tuple[str, Any]]:
        emails = client.call("Email/get", ids=client.call("Email/query")["ids"], properties=["subject", "blobId", "preview"])["list"]
        return [(email["subject"], email) for email in emails]

    def get(self, client: Jmap, email: dict[str, str]) -> bytes:
        return client.download(email["blobId"])

    def delete(self, client: Jmap, emails: list[dict[str, str]]) -> None:
        result = client.call("Email/set", destroy=[email["id"] for email in emails])
        check(not result.get("notDestroyed"), f"Email/set: {result}")

    def wrapped(self, node: Node) -> dict[str, bool]:
        _, result, _ = self.open(node).request(("Email/changes", {"sinceState": self.state}))["methodResponses"][0]
        return {"JMAP change log": result.get("type") == "cannotCalculateChanges"}


class DavItems(Workload):
    """Events if its name is caldav, otherwise contacts."""

    def prepare(self, node: Node) -> None:
        self.client = Web(node, self.user)
        self.path = self.client.calendar if self.name == "caldav" else self.client.contacts
        self.write(node)
        self.token = self.client.sync(self.path)[1]

    def content(self, name: str) -> bytes:
        return (event(name, "RRULE:FREQ=WEEKLY;COUNT=9", summary=name) if self.name == "caldav" else card(name, name)).encode()

    def open(self, node: Node) -> Dav:
        return self.client.on(node)

    def put(self, client: Dav, name: str) -> None:
        client.put(self.path + name, self.content(name)).ok()

    def names(self, client: Dav) -> list[tuple[str, Any]]:
        return [(href.rpartition("/")[2], href) for href in client.sync(self.path)[0]]

    def get(self, client: Dav, href: str) -> bytes:
        return client.get(href).encode()

    def delete(self, client: Dav, hrefs: list[str]) -> None:
        for href in hrefs:
            client.delete(href).ok()

    def wrapped(self, node: Node) -> dict[str, bool]:
        response = self.open(node).xml("REPORT", self.path, sync_body(self.token))
        return {f"{self.name} sync log": refusal(response) == (403, "D:valid-sync-token")}


class SieveScripts(Workload):
    live, batch = 5, 1

    def content(self, name: str) -> bytes:
        return f'if header :is "subject" "{name}" {{ discard; }}\r\n'.encode()

    def open(self, node: Node) -> ManageSieve:
        return ManageSieve(node, self.user, node.cluster.tls)

    def put(self, client: ManageSieve, name: str) -> None:
        client.ok(b'PUTSCRIPT "%s" %s' % (name.encode(), literal(self.content(name))))

    def names(self, client: ManageSieve) -> list[tuple[str, Any]]:
        return [(line.strip(b'"').decode(), line.strip(b'"')) for line in client.ok(b"LISTSCRIPTS").data]

    def get(self, client: ManageSieve, name: bytes) -> bytes:
        return client.script(name)

    def delete(self, client: ManageSieve, names: list[bytes]) -> None:
        for name in names:
            client.ok(b'DELETESCRIPT "%s"' % name)


class ApiAliases(Workload):
    """The HTTP API, whose changes also fill the audit log."""
    live, batch = 5, 1

    def prepare(self, node: Node) -> None:
        self.token = Api.with_token(node, "--expires", "never").token

    def content(self, name: str) -> bytes:
        return f"{name}@far.example".encode()

    def open(self, node: Node) -> Web:
        return Web(node, token=self.token, listener="https")

    def put(self, client: Web, name: str) -> None:
        client.http("POST", f"{PREFIX}/aliases", {"address": f"{name}@example.sg", "targets": [self.content(name).decode()]}).ok()

    def names(self, client: Web) -> list[tuple[str, Any]]:
        return [(row["address"].partition("@")[0], row) for row in client.http("GET", f"{PREFIX}/aliases").ok().json()["aliases"]]

    def get(self, client: Web, alias: dict[str, Any]) -> bytes:
        return " ".join(alias["targets"]).encode()

    def delete(self, client: Web, aliases: list[dict[str, Any]]) -> None:
        for alias in aliases:
            client.delete(f"{PREFIX}/aliases/{alias['address']}").ok()


class Outbound(Workload):
    """Submits mail to a remote host that defers a third of the attempts, which keeps the queue at a constant length."""

    def prepare(self, node: Node) -> None:
        self.arrived: dict[str, bool] = {}  # whether every copy was intact
        self.sink = Sink("far.example", keep=True, behaviour=Behaviour(rcpt=lambda _: "450 4.2.0 later" if random.random() < 0.3 else None))
        self.sink.add = self.arrival
        node.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{self.sink.port}")

    def content(self, name: str) -> bytes:
        return super().content(name).replace(b"sender@elsewhere.example", self.user.encode(), 1)

    def arrival(self, a: Arrival) -> None:
        body = self.content(a.name).partition(b"\r\n\r\n")[2] if a.name in self.present else b""
        self.arrived[a.name] = self.arrived.get(a.name, True) and a.data.endswith(body)

    def round(self, node: Node) -> None:
        self.write(node)

    def open(self, node: Node) -> Submit:
        return Submit(node, self.user)

    def put(self, client: Submit, name: str) -> None:
        client.send(self.user, ["someone@far.example"], self.content(name))

    def audit(self, node: Node) -> None:
        lost = [name for name, certain in self.present.items() if not self.arrived.get(name, not certain)]
        if lost:
            raise Loss(f"the remote host lacks an intact copy of {lost[:5]}")

    def plant_loss(self, node: Node) -> None:
        del self.arrived[next(name for name, certain in self.present.items() if certain)]


class Push:
    """Holds one IDLE or JMAP event stream open, so that growth within a session shows. `acknowledged` counts the events."""

    def __init__(self, name: str, user: str, node: Node) -> None:
        self.name, self.user, self.node, self.acknowledged = name, user, node, 0

    def follow(self, ending: threading.Event) -> None:
        if self.name == "idle":
            with closing(Imap(self.node, self.user)) as client:
                client.select("INBOX")
                client.idle()
                while not ending.is_set() and client.response():
                    self.acknowledged += 1
        else:
            with Jmap(self.node, self.user).events() as stream:
                while not ending.is_set() and stream.next():
                    self.acknowledged += 1


WORKLOADS = {"smtp": SmtpMail, "jmap": JmapMail, "imap": ImapMail, "lmtp-pop3": LmtpPop3Mail, "expunge": Expunges, "caldav": DavItems,
             "carddav": DavItems, "managesieve": SieveScripts, "api": ApiAliases, "submission": Outbound}
