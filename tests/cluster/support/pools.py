"""A world of the queue that tells from which address, and under which EHLO name, each message arrives."""
import itertools
import json

from support.cluster import check, wait_for
from support.queue_world import World
from support.smtp import send
from support.submit import Submit, message


def ask(node, *words, ok=True):
    return json.loads(node.ctl(*words, "--json", ok=ok).stdout)


def problems(node):
    """The text of each problem, by its code."""
    return {c["code"]: json.dumps(c) for c in ask(node, "status", ok=False)["conditions"]}


class Pools(World):
    def __init__(self, t, **how):
        super().__init__(t, **how)
        self.nodes = list(self.cluster.nodes)
        self.defaults = {("127.0.0.1", f"node{i + 1}.example") for i in range(len(self.nodes))}
        self.serial = itertools.count()

    def send(self, name, sender, to, user=None, node=None):
        send(Submit(node or self.node, user), sender, [to], message(name, sender, "them"))

    def source(self, name):
        wait_for(lambda: self.sent(name), 60, lambda: f"{name} does not arrive: {self.queue()}")
        return self.sent(name)[0].peer, self.sent(name)[0].helo

    def expect(self, sources, rounds=1, nodes=None):
        """Each user submits on each node, in turns, so that the queue for the destination has the mail of several pools."""
        sent = {}
        for node, user in itertools.product((nodes or self.nodes) * rounds, sources):
            sent[name := f"m{next(self.serial)}"] = user
            self.send(name, user, "x@far.example", user=user, node=node)
        for name, user in sent.items():
            check(self.source(name) in sources[user], f"mail of {user} comes from {self.source(name)}")

    def assigned(self):
        return {row["sender"]: row["pool"] for row in ask(self.node, "pool", "senders")["senders"]}
