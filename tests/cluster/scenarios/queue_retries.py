"""Which refusals are final, and where and when the others are retried: MX hosts, address families, recipient limits, throttling."""
import json
import socket

from support.cluster import check, wait_for
from support.dns import Dns
from support.sink import Behaviour, Sink
from support.submit import Submit, message


class Rig:
    """One node, as backoff is per node, and mail hosts that share one port on several loopback addresses."""

    def __init__(self, t):
        self.dns = Dns()
        t.cleanups.append(self.dns.end)
        cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={self.dns.address}"])
        self.node, self.user = cluster.nodes[0], cluster.add_users(1)[0]
        with socket.create_server(("::", 0), family=socket.AF_INET6, dualstack_ipv6=True) as free:
            self.port = free.getsockname()[1]
        self.four = [Sink(address=f"127.0.0.{i}", port=self.port) for i in (1, 2, 3)]
        self.six = Sink(address="::1", port=self.port)
        self.sinks = self.four + [self.six]
        t.cleanups.extend(s.end for s in self.sinks)
        self.node.ctl("settings", "set", "queue.schedule", "1h")
        self.client = Submit(self.node, self.user)
        t.cleanups.append(self.client.close)
        self.domain, self.serial = "", 0

    def destination(self, *hosts, route=""):
        """A new domain whose MX hosts, in order of preference, have the addresses of these lists of sinks."""
        self.serial += 1
        self.domain = f"d{self.serial}.example"
        self.dns.records[self.domain] = [("MX", i, f"mx{i}.{self.domain}") for i in range(len(hosts))]
        for i, sinks in enumerate(hosts):
            self.dns.records[f"mx{i}.{self.domain}"] = [("AAAA" if s is self.six else "A", s.address) for s in sinks]
        for sink in self.sinks:
            sink.behaviour = Behaviour()
            sink.asked.clear()
            sink.arrivals.clear()
        self.node.ctl("settings", "set", "queue.routes", f"{self.domain} host={self.domain}:{self.port} {route}")

    def listed(self, *filters):
        return json.loads(self.node.ctl("queue", "list", "--json", "--domain", self.domain, *filters).stdout)["queue"]

    def send(self, *users, count=1):
        """Returns the domain's rows in the queue when every message has had its attempt."""
        for _ in range(count):
            self.serial += 1
            self.client.send(self.user, [f"{u}@{self.domain}" for u in users], message(f"m{self.serial}", self.user, "them"))
        wait_for(lambda: all(r["state"] == "waiting" and r["attempts"] for r in self.listed()), 60, lambda: f"not tried: {self.listed()}")
        return self.listed()

    def asked(self):
        return [len(s.asked) for s in self.sinks]


def received(sink):
    return [r.split("@")[0] for a in sink.arrivals for r in a.recipients]


def odd_dns(r):
    r.destination([r.four[0]])
    r.dns.records[r.domain] = [("CNAME", f"mx0.{r.domain}")]
    check(not r.send("alias") and received(r.four[0]) == ["alias"], "no implicit MX behind a CNAME")
    r.destination()
    r.dns.records[r.domain] = [("MX", 10, r.four[1].address)]
    check(not r.send("numeric") and received(r.four[1]) == ["numeric"], "an MX record with an address is not used")


def recipient_limit(r):
    r.destination([r.four[0]])
    r.four[0].behaviour.rcpt_max = 30
    users = [f"u{i}" for i in range(130)]
    r.send(*users)
    wait_for(lambda: not r.listed(), 60, lambda: f"recipients over the limit wait: {r.listed()}")
    check(sorted(received(r.four[0])) == sorted(users), f"received: {received(r.four[0])}")


def closed_after_delivery(r):
    r.destination([r.four[0]])
    r.four[0].behaviour = Behaviour(rcpt_max=1, data="250 2.0.0 ok\r\n421 4.7.0 too many messages")
    r.send("first", "second")
    wait_for(lambda: not r.listed(), 60, lambda: f"the second recipient does not follow on a new connection: {r.listed()}")
    check(r.asked() == [3, 0, 0, 0], f"RCPT commands: {r.asked()}")


def spent_connection(r):
    """The host accepts one connection, and one recipient on it. A 552 on that connection must not bounce the other recipient."""
    sink = r.four[0]
    r.destination([sink])

    def rcpt(address):
        sink.behaviour.greeting = "421 4.7.0 too many connections"
        return "552 Limit exceeded" if sink.asked else None
    sink.behaviour.rcpt = rcpt
    rows = r.send("first", "second")
    check(len(rows) == 1 and received(sink) == ["first"], f"the second recipient is not deferred: {rows}, {received(sink)}")
    sink.behaviour = Behaviour()

    def delivered():
        r.node.ctl("queue", "flush", r.domain)
        return not r.listed()
    wait_for(delivered, 60, lambda: f"the second recipient waits: {r.listed()}", every=0.2)
    check(received(sink) == ["first", "second"], f"received: {received(sink)}")


def next_host(r):
    first, second, third = r.four
    r.destination([first], [second], [third])
    first.behaviour.rcpt = lambda a: {"ok": None, "gone": "550 5.1.1 unknown"}.get(a.split("@")[0], "451 4.3.0 first")
    second.behaviour.rcpt = lambda a: {"full": "452 4.2.2 full", "grey": "450 4.7.1 greylisted"}.get(a.split("@")[0])
    rows = r.send("ok", "backup", "grey", "full", "gone")
    check((received(first), received(second), r.asked()) == (["ok"], ["backup"], [5, 3, 0, 0]), f"RCPT commands: {r.asked()}")
    check(rows[0]["reply"] == f"grey@{r.domain}: 450 4.7.1 greylisted; full@{r.domain}: 452 4.2.2 full", f"listed: {rows}")
    check(r.listed("--recipient", f"grey@{r.domain}")[0]["reply"] == "450 4.7.1 greylisted", "the list shows another recipient's reply")
    steps = json.loads(r.node.ctl("trace", r.domain, "--json").stdout)["steps"]
    hosts = [next(i for i in range(3) if f"mx{i}." in s["what"]) for s in steps if s["step"] == "relayed"]
    check(hosts == [0, 1], f"the trace does not name each recipient's own host: {steps}")


def refused_connection(r):
    r.destination([r.four[0]], [r.four[1]])
    for sink in r.four:
        sink.behaviour.greeting = "554 5.7.1 no service"
    rows = r.send("x")
    check([row["reply"] for row in rows] == ["554 5.7.1 no service"], f"a 5xx greeting is not deferred: {rows}")
    r.four[1].behaviour.greeting = None
    r.send("y")
    check(received(r.four[1]) == ["y"], "the next MX host is not tried after a 5xx greeting")


def families(r):
    four, six = r.four[0], r.six
    for refusing, accepting in ((six, four), (four, six)):
        r.destination([four, six])
        refusing.behaviour.data = "550 5.7.25 no reverse DNS"
        check(not r.send("x", count=30) and len(accepting.arrivals) == 30, f"{len(accepting.arrivals)} of 30 arrive")
        check(0 < len(refusing.asked) < 30, f"{refusing.address} is first for {len(refusing.asked)} of 30 messages")
    r.destination([four, six], [r.four[1]])
    four.behaviour.data = six.behaviour.data = "550 5.7.25 no reverse DNS"
    check(not r.send("x") and r.asked() == [1, 0, 0, 1], f"refused in both families: {r.asked()}")
    four.behaviour.data = six.behaviour.data = "554 5.7.1 spam"
    check(not r.send("x") and sum(r.asked()) == 3, f"a refusal of the content is not final: {r.asked()}")
    for route in ("family=ipv4", "source=127.0.0.9"):
        r.destination(*[[six]] * 6, [six, four], route=route)
        check(not r.send("x") and r.asked() == [1, 0, 0, 0], f"{route}: {r.asked()}")
    r.destination([four], route="family=ipv6")
    check("address family" in r.send("x")[0]["reply"], f"no address of the family: {r.listed()}")
    r.destination(*[[six]] * 6, [four])
    six.behaviour.greeting = "421 4.3.2 down"
    check(not r.send("x") and received(four) == ["x"], "IPv6 addresses use up the address limit")


def throttled(r):
    r.destination(r.four)
    for sink in r.four:
        sink.behaviour.data = "421 4.7.28 rate limited"
    r.send("first")
    check(sum(r.asked()) == 1, f"a throttled message goes to other addresses: {r.asked()}")
    rows = r.send("x", count=5)
    paused = [row for row in rows if row["reply"] == "421 4.7.28 rate limited (destination not retried yet)"]
    check(paused and len(rows) == 6 and sum(r.asked()) == 6 - len(paused), f"no backoff: {r.asked()}, {rows}")
    for sink in r.four:
        sink.behaviour.data = None
    r.node.ctl("queue", "flush", r.domain)
    wait_for(lambda: sum(len(s.arrivals) for s in r.four) == 6, 30, lambda: f"flush does not end the backoff: {r.listed()}")


def one_message_deferred(r):
    r.destination([r.four[0]])
    r.four[0].behaviour.data = "421-4.7.32 Your email has been rate limited because the From: header\r\n421 4.7.32 isn't aligned"
    check(len(r.send("forward", count=6)) == 6, "a deferred message is not queued")
    r.four[0].behaviour.data = None
    r.send("other")
    check(received(r.four[0]) == ["other"], f"deferred messages pause the destination: {r.listed()}")


def refused_briefly(r):
    """Returns a host that refused every connection for a moment. Its mail leaves by itself while the other parts run."""
    r.destination()
    sink, domain = Sink(), r.domain
    r.node.ctl("settings", "remove", "queue.routes", domain)
    r.node.ctl("settings", "set", "queue.hosts", f"{domain} 127.0.0.1:{sink.port}")
    sink.behaviour.greeting = "421 4.7.0 too many connections"
    rows = r.send("x", count=8)
    check(any("host not retried yet" in row["reply"] for row in rows), f"the host is not skipped: {rows}")
    sink.behaviour.greeting = None
    return sink


def one_sender_paused(r):
    """The schedule is 1 h, so only the end of the pause lets the second message leave."""
    sink, other = r.four[0], "pat@second.example"
    r.node.ctl("domain", "add", "second.example")
    r.node.ctl("alias", "add", other, r.user)
    r.destination([sink])
    sink.behaviour.data = "421-4.7.28 an unusual rate of mail originating from your DKIM\r\n421 4.7.28 domain"
    r.send("refused")
    sink.behaviour.data = None
    r.send("waits")
    r.client.send(other, [f"passes@{r.domain}"], message("passes", other, "them"))
    wait_for(lambda: len(sink.arrivals) == 2, 60, lambda: f"mail waits beyond the pause: {r.listed()}")
    check(sorted(received(sink)) == ["passes", "waits"], f"received: {received(sink)}")
    paused = [row["reply"] for row in r.listed("--recipient", f"refused@{r.domain}")]
    check(len(paused) == 1 and "not retried" not in paused[0], f"the refused message does not keep its schedule: {paused}")
    steps = json.loads(r.node.ctl("trace", f"passes@{r.domain}", "--json").stdout)["steps"]
    check("deferred" not in [s["step"] for s in steps], f"another domain's mail waits for the pause: {steps}")


def connection_limit(r):
    """A smarthost that greets a second connection and refuses its transaction, as Microsoft 365 does with the fourth."""
    sink = r.four[0]
    r.destination([sink])
    sink.behaviour.stalls_data = True
    r.client.send(r.user, [f"first@{r.domain}"], message("first", r.user, "them"))
    wait_for(lambda: sink.behaviour.stalled, 60, "the first message does not begin")
    refusals = ["432 4.3.2 Concurrent connections limit exceeded"]
    sink.behaviour.rcpt = lambda _: refusals.pop() if refusals else None
    r.client.send(r.user, [f"second@{r.domain}"], message("second", r.user, "them"))
    wait_for(lambda: not refusals, 60, "the second message does not begin")
    sink.behaviour.stalls_data = False
    wait_for(lambda: len(sink.arrivals) == 2, 60, lambda: f"the refused message waits for the schedule: {r.listed()}")


def shared_connection_limit(r):
    """Other nodes have all of the smarthost's connections for a moment."""
    r.destination([r.four[0]])
    refusals = ["432 4.3.2 Concurrent connections limit exceeded"] * 2
    r.four[0].behaviour.rcpt = lambda _: refusals.pop() if refusals else None
    check(not r.send("x") and received(r.four[0]) == ["x"], f"the refusals count as an attempt: {r.listed()}")


def session_limit(r):
    sink = r.four[0]
    r.destination([sink])
    sink.behaviour.mails_max = 2
    for _ in range(9):
        check(not r.send("x"), f"a spent connection defers a message: {r.listed()}")
    check(len(sink.arrivals) == 9 and len(sink.asked) == 10, f"the limit is not learned: {r.asked()}")


def filters(r):
    """Every spelling of a domain selects the same messages."""
    r.dns.failing.add("xn--mller-kva.example")
    r.client.send(r.user, ["a@müller.example"], message("idn", r.user, "them"))
    r.client.send(r.user, ["a@xn--mller-kva.example"], message("a-label", r.user, "them"))

    def listed(*args):
        return json.loads(r.node.ctl("queue", "list", "--json", *args).stdout)["queue"]
    for domain in ("müller.example", "xn--mller-kva.example", "müller.example."):
        for args in (("--domain", domain), ("--domain", f"@{domain}"), ("--recipient", f"a@{domain}")):
            check(len(listed(*args)) == 2, f"{args} selects {listed(*args)}")
    check(not listed("--domain", "@") and not listed("--domain", "."), "a filter without a domain selects messages")


def run(t):
    r = Rig(t)
    recovered = refused_briefly(r)
    t.cleanups.append(recovered.end)
    for part in (odd_dns, recipient_limit, closed_after_delivery, spent_connection, next_host, refused_connection, families, throttled,
                 one_message_deferred, one_sender_paused, connection_limit, shared_connection_limit, session_limit, filters):
        part(r)
        t.say(f"{part.__name__}: passed")
    wait_for(lambda: len(recovered.arrivals) == 8, 90, "mail that only met a refused connection waits for the schedule")
