"""A remote mail host with its DNS, which shows which nodes send mail.

It greylists each recipient once. The first attempt is usually made by the node that accepted the message, but any node may retry."""
from support.cluster import wait_for
from support.dns import Dns
from support.sink import Behaviour, Sink
from support.submit import Submit, message

DOMAIN = "far.example"


class Remote:
    def __init__(self, t):
        self.dns, self.seen = Dns({DOMAIN: [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]}), set()
        self.sink = Sink(DOMAIN, behaviour=Behaviour(rcpt=self.reply))
        self.settings = [f"queue.resolvers={self.dns.address}"]
        t.cleanups += [self.dns.end, self.sink.end]

    def reply(self, address):
        if address.startswith("gone@"):
            return "550 5.1.1 no such user"
        known = address in self.seen
        self.seen.add(address)
        return None if known else "450 4.2.0 greylisted"

    def route(self, node):
        node.ctl("settings", "set", "queue.routes", f"* host=[127.0.0.1]:{self.sink.port} tls=none")
        node.ctl("settings", "set", "queue.schedule", "1s")

    def submit(self, node, user, name, count):
        """Returns the recipients."""
        recipients, client = [f"{name}{i}@{i}.{DOMAIN}" for i in range(count)], Submit(node, user)
        for i, to in enumerate(recipients):
            client.send(user, [to], message(f"{name}{i}", user, to))
        client.quit()
        return recipients

    def senders(self, recipients):
        """Waits for mail to each. Returns the names of the nodes that delivered it."""
        def arrivals():
            return {to: arrival for arrival in list(self.sink.arrivals) for to in arrival.recipients if to in recipients}
        wait_for(lambda: len(arrivals()) == len(recipients), 60, lambda: f"no mail for {set(recipients) - set(arrivals())}", every=0.2)
        return {arrival.helo.split(".")[0] for arrival in arrivals().values()}
