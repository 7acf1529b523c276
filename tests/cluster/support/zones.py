"""A cluster in two zones, and the outcome of a write while one of them is away."""
import base64
import itertools
import os

from support.addresses import SENDER
from support.cluster import PASSWORD, check, wait_for
from support.health import lead, require_two_zones, wait_no_problem
from support.mail import Imap, Refused, Smtp, Uncertain
from support.network import Network
from support.remote import Remote

DOMAIN = "example.sg"
SMALL, LARGE = 500, 200_000  # a small body travels in the Raft log, a large one over the body link
ACKNOWLEDGED, REFUSED, UNKNOWN = "acknowledged", "temporarily refused", "of unknown outcome"
READY, READ_ONLY = (200, 200), (503, 200)


def message(subject, size=SMALL, sender=SENDER):
    head = f"From: <{sender}>\r\nMessage-ID: <{subject}@zones>\r\nSubject: {subject}\r\n\r\n"
    return head.encode() + base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n")


def wait_required(nodes, count):
    """Until each node requires a write to be in so many zones."""
    def required():
        return {node.cluster.status(node)["zones"]["required"] for node in nodes}
    wait_for(lambda: required() == {count}, 30, lambda: f"the nodes require {required()} zones, not {count}", every=0.2)


class Sites:
    """Two nodes in zone A, of which the first leads, and one in zone B."""

    def __init__(self, t):
        self.t, self.numbers = t, itertools.count()
        self.cluster = t.cluster(settings=[*Remote(t).settings, "limits.password_cost=1", "limits.write_wait_ms=6000"])
        self.leader, self.follower, self.b = self.cluster.nodes
        self.a, self.user = [self.leader, self.follower], self.cluster.add_users(1, DOMAIN)[0]
        self.set("queue.routes", "* hold=yes")

    def spread(self):
        self.network = Network(self.t, self.cluster)
        for node, zone in zip(self.cluster.nodes, "aab"):
            node.configure("node", zone=zone)
        self.network.start()
        lead(self.leader)
        wait_for(lambda: all(self.zones(node)["count"] == 2 for node in self.a), 30, "the nodes do not know of two zones", every=0.2)
        return self

    def set(self, name, value):
        self.leader.ctl("settings", "set", name, value)

    def zones(self, node=None):
        return self.cluster.status(node or self.leader)["zones"]

    def require_two(self):
        require_two_zones(self.leader)

    def wait_required(self, count):
        wait_required(self.cluster.nodes, count)

    def cut(self, link=None):
        self.network.shape(self.b, link, cut=True)

    def reconnect(self):
        self.network.shape(self.b)
        self.cluster.wait_well(90, self.leader)
        wait_no_problem(self.leader, "second-zone-away", "mail-in-one-zone", "acknowledgement-degraded", "body-link-stalled")

    def new_user(self):
        user = f"writer{next(self.numbers)}@{DOMAIN}"
        self.leader.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        return user

    def deliver(self, size=SMALL, node=None):
        return smtp_outcome(Smtp(node or self.leader), SENDER, self.user, message(f"mail{next(self.numbers)}", size))


def smtp_outcome(client, sender, to, text):
    try:
        client.send(sender, [to], text)
        return ACKNOWLEDGED
    except (Refused, Uncertain) as e:
        check(str(e).startswith("4"), f"SMTP answers {e}")
        return UNKNOWN if str(e).startswith("421") else REFUSED
    finally:
        client.close()


def imap_outcome(client, command, *literals):
    tag = client.begin(command, *literals)
    try:
        while not (line := client.response()[0]).startswith((tag + b" ", b"* BYE")):
            pass
    finally:
        client.close()
    if line.startswith(tag + b" OK"):
        return ACKNOWLEDGED
    check(line.startswith((b"* BYE", tag + b" NO [UNAVAILABLE]")), f"{command}: {line}")
    return UNKNOWN if line.startswith(b"* BYE") else REFUSED


def with_message(node, user):
    client = Imap(node, user)
    client.append("INBOX", message("old"))
    client.select("INBOX")
    return client
