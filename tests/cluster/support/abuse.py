"""Customers of a hosting cluster who send bulk mail, honestly or not, and the remote hosts that answer it."""
import json

from support.cluster import check, free_base, wait_for
from support.mail import Imap
from support.mailctl import ask
from support.queue_world import World
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit, message

FAR, OTHER, DOWN = "far.example", "other.example", "down.example"


def addresses(kind, count, domain=FAR, first=0):
    """The word before the first dot selects the reply: see Hosting.replies."""
    return [f"{kind}.{i}@{domain}" for i in range(first, first + count)]


def subscribers(name, count, run=1, domain=FAR, kind="ok"):
    """A list in which a tenth of the addresses is stale, in runs of that length. It begins with such a run."""
    return [f"{'gone' if i % (10 * run) < run else kind}.{name}{i}@{domain}" for i in range(count)]


class From:
    """A node as a client at another address reaches it."""

    def __init__(self, node, address):
        self.node, self.cluster, self.address = node, node.cluster, address

    def connect(self, service, timeout=60):
        return self.node.connect(service, timeout, self.address)


class Hosting(World):
    """FAR and OTHER are two remote hosts, `remote` and `other`. Nothing listens for DOWN."""

    def __init__(self, t, nodes=3, settings=()):
        super().__init__(t, nodes, settings)
        self.replies |= {"blocked": "550 5.7.1 Recipient address rejected: access denied", "grey": "450 4.2.0 greylisted",
                         "listed": "554 5.7.1 client host blocked using a blocklist", "full": "552 5.2.2 mailbox full"}
        self.remote.behaviour.rcpt = self.reply
        self.other = Sink(OTHER, keep=True, behaviour=Behaviour(rcpt=self.reply))
        t.cleanups.append(self.other.end)
        ports = {FAR: self.remote.port, OTHER: self.other.port, DOWN: free_base(1), "spf.example": self.other.port}
        self.set("queue.hosts", "\n".join(f"{domain} 127.0.0.1:{port}" for domain, port in ports.items()))
        self.set("queue.rate", "10000")

    def reply(self, address):
        return self.replies.get(address.split("@")[0].split(".")[0])

    def through(self, node):
        """Makes the commands of this object use that node."""
        self.node, self.ctl = node, node.ctl

    def customer(self, domain, *names):
        """Adds a domain whose administrator is admin@ and whose postmaster is boss@. Returns the addresses of the named users."""
        self.domain(domain)
        self.ctl("role", "grant", self.user(f"admin@{domain}"), "domain-administrator", "--domain", domain)
        return [self.user(f"{name}@{domain}") for name in names]

    def submit(self, user, recipients, each=1000, nodes=None):
        """Sends messages of `each` recipients, through the nodes in turn."""
        clients = [Submit(node, user) for node in nodes or [self.node]]
        for n, at in enumerate(range(0, len(recipients), each)):
            clients[n % len(clients)].send(user, recipients[at:at + each], message(f"bulk{at}", user, "list@" + FAR))
        for client in clients:
            client.quit()

    def attempted(self, recipients):
        """Those of them that a remote host was asked for."""
        return {address for sink in (self.remote, self.other) for _, address in list(sink.asked)} & set(recipients)

    def delivered(self, recipients):
        return {to for sink in (self.remote, self.other) for a in list(sink.arrivals) for to in a.recipients} & set(recipients)

    def wait_delivered(self, recipients):
        """Waits until all that exist have their mail."""
        wanted = {to for to in recipients if not self.reply(to)}
        wait_for(lambda: self.delivered(wanted) == wanted, 60, lambda: f"{len(self.delivered(wanted))} of {len(wanted)} have mail", 0.1)

    def queued(self, user):
        return ask(self, "queue", "list", "--sender", user, "--limit", "2000")["queue"]

    def wait_held(self, user):
        """Waits until all of the user's queued mail is on hold, and returns its recipients."""
        wait_for(lambda: {row["state"] for row in self.queued(user)} == {"held"}, 60, lambda: f"not held: {self.queued(user)}"[:999], 0.2)
        return {to for row in self.queued(user) for to in row["recipients"]}

    def state(self, user):
        return ask(self, "user", "show", user)["state"]

    def wait_stopped(self, user):
        wait_for(lambda: self.state(user) == "no-sending", 60, f"{user} is not stopped", 0.2)

    def still_sends(self, user):
        """Checks that the user is not stopped, and that a further message goes out."""
        last = [f"ok.last{len(self.remote.asked)}@{FAR}"]
        send(Submit(self.node, user), user, last, message("last", user, last[0]))
        self.wait_delivered(last)
        check(self.state(user) == "active", f"{user} is stopped")

    def stop_reports(self):
        """The details of the conditions `sender-stopped`."""
        status = json.loads(self.ctl("--json", "status", ok=False).stdout)
        return [c["detail"] for c in status["conditions"] if c["code"] == "sender-stopped"]

    def stop_notices(self, user):
        client = Imap(self.node, user)
        _, rows = client.fetch_all("INBOX")
        client.logout()
        return [body.decode() for _, body in rows if b"has been suspended" in body.partition(b"\r\n\r\n")[0]]
