"""Users who send mail with JMAP's EmailSubmission, and a remote host that receives it."""
import contextlib
import datetime
import itertools
import time

from support.addresses import ANN, ARCHIVE, BOB, DEE, EVE, TEAM
from support.cluster import PASSWORD, Failure, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap
from support.mailctl import ask
from support.sink import Behaviour, Sink

numbers = itertools.count()


def one(client, method, record, **args):
    """The created object, or the SetError."""
    result = client.call(method, create={"k": record}, **args)
    return (result["created"] or result["notCreated"])["k"]


def refusal(client, method, key, patch):
    """The type of the SetError of an update; None if it succeeds."""
    return (client.call(method, update={key: patch})["notUpdated"] or {key: {}})[key].get("type")


def envelope(sender, *to, **parameters):
    return {"mailFrom": {"email": sender, "parameters": parameters or None}, "rcptTo": [{"email": a, "parameters": None} for a in to]}


class User:
    def __init__(self, node, address, password=PASSWORD):
        self.address, self.jmap = address, Jmap(node, address, password)
        self.boxes = {m["role"]: m["id"] for m in self.jmap.call("Mailbox/get")["list"]}
        self.identity = self.jmap.call("Identity/get")["list"][0]["id"]

    def draft(self, head, author=None, text="text"):
        """Its emailId. self.name is the left side of its Message-ID."""
        self.name = f"m{next(numbers)}"
        data = f"From: {author or self.address}\r\n{head}\r\nMessage-ID: <{self.name}@send>\r\nSubject: s\r\n\r\n{text}\r\n".encode()
        record = {"blobId": self.jmap.upload(data)["blobId"], "mailboxIds": {self.boxes["drafts"]: True}, "keywords": {"$draft": True}}
        return self.jmap.call("Email/import", emails={"k": record})["created"]["k"]["id"]

    def send(self, head, author=None, text="text", **more):
        return one(self.jmap, "EmailSubmission/set", {"identityId": self.identity, "emailId": self.draft(head, author, text), **more})

    def get(self, submission):
        return self.jmap.call("EmailSubmission/get", ids=[submission["id"]])["list"][0]

    def wait(self, submission, expected):
        """expected: the `delivered` of each recipient."""
        seen = []

        def is_there():
            with contextlib.suppress(Failure, OSError):
                seen[:] = [self.get(submission)]
                return {a: s["delivered"] for a, s in seen[0]["deliveryStatus"].items()} == expected
        wait_for(is_there, 90, lambda: f"{seen} instead of {expected}", every=0.2)
        return seen[0]


class AllNames:
    def __contains__(self, _):
        return True


class World:
    def __init__(self, t):
        self.dir, self.dns = t.dir, Dns()
        self.dns.failing = AllNames()  # mail is then signed with every key that might be published
        replies = {"never@sink.example": "550 5.1.1 nobody", "later@sink.example": "451 4.2.0 not now"}
        self.sink = Sink("sink.example", keep=True, behaviour=Behaviour(rcpt=replies.get))
        t.cleanups += [self.dns.end, self.sink.end]
        self.cluster = t.cluster(settings=["limits.password_cost=1", "limits.recipients=5", f"queue.resolvers={self.dns.address}"])
        self.node = self.cluster.nodes[0]
        self.ctl("settings", "set", "queue.hosts", f"sink.example 127.0.0.1:{self.sink.port}")
        for domain in "example.org", "example.net":
            self.ctl("domain", "add", domain)
        for address in ANN, BOB, EVE, DEE, TEAM, ARCHIVE:
            self.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")
        self.ctl("domain", "sign", "example.org")

    def ctl(self, *words, **options):
        return self.node.ctl(*words, **options)

    def mail(self, address, name, mailbox="INBOX"):
        with contextlib.closing(Imap(self.node, address)) as imap:
            return [data for _, data in imap.fetch_all(mailbox)[1] if f"<{name}@send>".encode() in data]

    def arrived(self, name):
        wait_for(lambda: name in self.sink.names(), 90, lambda: f"{name} is not among {self.sink.names()}")
        return self.sink.by_name[name]

    def delayed(self):
        return [row for row in ask(self.node, "queue", "list")["queue"] if row["destination"].startswith("delayed:")]

    def held(self, user, *to):
        """A delayed submission that is on hold, and its item. If it is due before the hold, another is made with a longer delay."""
        for seconds in 2, 10, 50:
            submission = user.send("To: " + ", ".join(to), envelope=envelope(user.address, *to, HOLDFOR=str(seconds)))
            for row in self.delayed():
                self.ctl("queue", "hold", str(row["id"]), ok=False)
            held_at, rows, shown = time.time(), self.delayed(), user.get(submission)
            in_time = held_at < datetime.datetime.fromisoformat(shown["sendAt"]).timestamp()  # later, its delivery may be under way
            if in_time and [row["state"] for row in rows] == ["held"] and shown["undoStatus"] == "pending":
                return submission, str(rows[0]["id"])
            for row in rows:
                self.ctl("queue", "cancel", str(row["id"]), "--yes", ok=False)
        raise Failure("no delayed message could be put on hold in time")
