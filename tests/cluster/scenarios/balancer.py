"""Behind HAProxy, as deploy/haproxy.cfg has it: every node is restarted, and whoever comes is served, whoever is amid
something ends it. With all disks full, readers are still served."""
import json
import random
import threading
import time

from support.cluster import check, wait_for
from support.dns import Dns, zone_line
from support.forward import Forward
from support.haproxy import Balancer, proxy_settings
from support.mail import Imap, Refused, Smtp, until
from support.sink import Sink
from support.transfers import Transfers

AMID = 6       # clients in the middle of DATA: some on every node
SLOW_S = 4     # longer than the balancer takes to see that a node is not ready
NAMES = ("imaps", "smtp", "pop3s", "https")


def serves(balancer):
    try:
        Smtp(balancer).quit()
        return True
    except (OSError, Refused):
        return False


class Client(threading.Thread):
    """Works until it is ended; a server may say goodbye between two commands, and nothing else may happen."""

    def __init__(self, balancer, user, number):
        super().__init__(daemon=True)
        self.balancer, self.user, self.number = balancer, user, number
        self.ending, self.failed, self.goodbyes, self.done = threading.Event(), None, 0, []

    def run(self):
        try:
            while not self.ending.is_set():
                self.session()
        except Exception as e:  # told by the scenario
            self.failed = f"{type(self).__name__} {self.number}, after {len(self.done)}: {e!r}"


class Sender(Client):
    def session(self):
        c = Smtp(self.balancer)
        while not self.ending.is_set():
            subject = f"balanced {self.number} {len(self.done)}"
            try:
                c.send("sender@elsewhere.example", [self.user], f"Subject: {subject}\r\n\r\ntext\r\n".encode())
            except Refused as e:
                check("421" in str(e) or "closed" in str(e) or "reset" in str(e) or "pipe" in str(e), f"refused: {e}")
                self.goodbyes += 1
                break
            self.done.append(subject)
            time.sleep(0.02)
        c.close()


class Reader(Client):
    def session(self):
        c = Imap(self.balancer, self.user)
        bye = False
        while not self.ending.is_set() and not bye:
            c.wire.send(b"n NOOP\r\n")
            line = b""
            while not bye and not line.startswith(b"n "):
                line = c.wire.line()
                bye = line.startswith(b"* BYE")
            check(bye or line.startswith(b"n OK"), f"NOOP: {line}")
            self.done.append(time.monotonic())
            time.sleep(0.02)
        self.goodbyes += bye
        c.wire.close()


def amid_begin(balancer, user, name):
    c = Smtp(balancer)
    c.command(b"MAIL FROM:<sender@elsewhere.example>\r\nRCPT TO:<", user.encode(), b">\r\nDATA")
    for code in (250, 250, 354):
        c.expect(code)
    c.wire.send(f"Subject: amid {name}\r\n\r\nbegun ".encode())  # equal ones at once would be taken for retries
    return c


def restart(t, cluster, balancer, node, user):
    clients = [amid_begin(balancer, user, f"{node.name} {i}") for i in range(AMID)]
    stopping = threading.Thread(target=node.stop)
    start = time.monotonic()
    stopping.start()
    while time.monotonic() < start + SLOW_S:  # who says nothing for long is not waited for
        for c in clients:
            c.wire.send(b"going on ")
        time.sleep(0.2)
    for c in clients:
        c.wire.send(b"and ended\r\n.\r\n")
    for c in clients:
        c.expect(250)
        c.close()
    stopping.join()
    gone = time.monotonic() - start
    node.start()
    cluster.wait_well()
    time.sleep(SLOW_S)  # the balancer sees it
    t.say(f"restarted {node.name}: {AMID} clients amid DATA ended it; the node was there for {gone:.1f} s more")
    return AMID


def rolling_restart(t, cluster, balancer, user):
    transfers = Transfers(balancer, user, 25_000_000, 25_000_000, 30)
    transfers.start(copies=len(cluster.nodes), repeats=True)
    cluster.follower().ctl("cluster", "restart", timeout=600)
    t.say(f"a rolling restart fails none of {transfers.finish()} slow transfers of 25 MB")
    cluster.wait_well()


def readers_outlast_full_disks(t, cluster, balancer, user):
    for node in cluster.nodes:
        node.stop()
        node.configure("store", disk_reserve_mb=1 << 24)
        node.start()
        wait_for(lambda: node.read_ready() and not node.ready(), 30, f"{node.name} is not ready for reads only")
    reader = until(lambda: Imap(balancer, user), 20)
    wait_for(lambda: not serves(balancer), 20, "HAProxy sends mail to nodes that refuse it")
    time.sleep(SLOW_S)  # a failed check would have cut the reader
    for c in reader, Imap(balancer, user):
        check(c.fetch_all("INBOX")[1], "no mail can be read")
    t.say("all disks are full: HAProxy passes IMAP and no SMTP")


def spf_is_shared(dns, node, domain, net):
    """With spf.include, a node's new address makes one record wrong, and no domain's."""
    shared = "_spf.hoster.example"

    def printed():
        return {name: record[1] for line in node.ctl("domain", "dns", domain).stdout.splitlines()
                for name, record in zone_line(line).items() if name in (domain, shared) and record[0] == "TXT"}

    def expect(own, common, states, proposed=None):
        dns.records.update({domain: [("TXT", own)], shared: [("TXT", common)] if common else []})
        rows = {r["name"]: r for r in json.loads(node.ctl("domain", "check", domain, "--json", ok=False).stdout)["records"]
                if r["type"] == "SPF"}
        check(f"{rows[domain]['state']} {rows[shared]['state']}" == states and
              rows[domain]["write"] == (proposed and f'{domain}. IN TXT "{proposed}"'), f"{own}, {common}: {rows}")

    node.ctl("settings", "set", f"spf.include={shared}", "queue.routes=")
    node.ctl("pool", "assign", f"pooled@{domain}", "none")
    dns.records["node1.example"] = [("A", f"{net}1")]
    own, common = printed()[domain], printed()[shared]
    check(own == f"v=spf1 include:{shared} -all" and " mx" not in common, printed())
    expect(own, common, "right right")
    expect(own, f"v=spf1 ip4:{net}1 ip4:{net}2 ip4:{net}9 -all", "note wrong")
    expect(own, None, "note missing")
    expect(f"v=spf1 ip4:{net}0/24 -all", None, "right note")
    expect(f"v=spf1 -include:{shared} -all", common, "wrong right")
    expect("v=spf1 ip4:203.0.113.1 ~all", common, "wrong right", f"v=spf1 ip4:203.0.113.1 include:{shared} ~all")
    dns.records["other.example"] = [("A", "203.0.113.1")]
    full = " a:other.example" * 10 + " ~all"
    expect("v=spf1" + full, common, "wrong right", f"v=spf1 ip4:{net}1 ip4:{net}2 ip4:{net}3{full}")
    node.ctl("pool", "assign", f"pooled@{domain}", "own")
    check(printed() == {domain: f"v=spf1 ip4:192.0.2.77 include:{shared} -all", shared: common}, printed())
    expect(own, common, "wrong right", printed()[domain])
    node.ctl("settings", "set", "queue.routes", "* host=[smarthost.example]")
    check(f"to the SPF record of {shared}" in node.ctl("domain", "dns", domain).stdout, "the smarthost is left to each domain")
    expect(own, None, "note missing")


def records_fit(t, dns, node, balancer):
    """domain dns names the balancer, and domain check finds out where mail arrives and which addresses it leaves from."""
    domain, net = "example.sg", f"127.{random.randrange(1, 255)}.7."

    def publish():
        dns.records[domain] = [record for line in node.ctl("domain", "dns", domain).stdout.splitlines()
                               for name, record in zone_line(line).items() if name == domain]
        return [record[2] for record in dns.records[domain] if record[0] == "MX"]

    def findings(kind):
        return [r for r in json.loads(node.ctl("domain", "check", domain, "--json", ok=False).stdout)["records"] if r["type"] == kind]

    def expect(kind, state, like):
        rows = findings(kind)
        check(any(r["state"] == state and like in r["name"] + r["what"] for r in rows), f"{kind} is not {state} with {like}: {rows}")

    for i, name in enumerate(["node1.example", "node2.example", "node3.example", "lb.example"]):
        dns.records[name] = [("A", f"{net}{i + 1}")]
    check(publish() == [], "MX records name nodes that only the balancer may connect to")
    expect("MX", "missing", "clients.server")
    node.ctl("settings", "set", "clients.server", "lb.example")
    check(publish() == ["lb.example"], f"MX records: {dns.records[domain]}")
    expect("SPF", "right", "")
    expect("SMTP", "wrong", "is closed")
    t.cleanups.append(Forward((f"{net}4", 25), [(balancer.host, balancer.port["smtp"])]).end)
    expect("SMTP", "right", "220 node")
    t.cleanups.append(Sink("other.example", address=f"{net}5", port=25).end)
    dns.records["lb.example"].append(("A", f"{net}5"))
    expect("SMTP", "wrong", "not a node of this cluster")
    kept = dns.records[domain]
    dns.records["gateway.example"] = [dns.records["lb.example"].pop()]
    dns.records[domain] = [("MX", 10, "gateway.example")]
    expect("MX", "wrong", "check.trusted")
    expect("SMTP", "wrong", "220 other.example")
    node.ctl("settings", "set", "check.trusted", f"private {net}5")
    rows = findings("MX") + findings("SMTP")
    check({r["state"] for r in rows} == {"right"} and "220 other.example" in rows[-1]["what"], f"behind a gateway: {rows}")
    node.ctl("settings", "set", "check.trusted", "")
    for published, proposed in ((f"v=spf1 ip4:{net}2 ip4:203.0.113.0/24 ~all",
                                 f'{domain}. IN TXT "v=spf1 ip4:{net}1 ip4:{net}3 ip4:{net}2 ip4:203.0.113.0/24 ~all"'),
                                ("v=spf1 ip4:203.0.113.0/24 include:gone.example ~all", None)):
        dns.records[domain] = [("TXT", published)]
        rows = [(r["state"], r["write"]) for r in findings("SPF")]
        check(rows == [("wrong", proposed)], f"{published}: {rows}")
    dns.records[domain] = kept
    dns.records[domain].append(("MX", 10, "node2.example"))
    expect("SMTP", "wrong", "only through the load balancer")
    node.ctl("settings", "set", "queue.pools", "192.0.2.77 pool=own")
    node.ctl("alias", "add", f"pooled@{domain}", "x@far.example")
    node.ctl("pool", "assign", f"pooled@{domain}", "own")
    expect("SPF", "wrong", "192.0.2.77")
    expect("PTR", "missing", "192.0.2.77")
    publish()
    expect("SPF", "right", "")
    dns.records["node1.example"].append(("AAAA", "::1"))
    for family, wanted in (("any", {f"{net}1", "::1"}), ("ipv4", {f"{net}1"}), ("ipv6", {"::1"})):
        node.ctl("settings", "set", "queue.routes", f"* family={family}")
        checked = {r["name"] for r in findings("PTR")}
        check(checked & {f"{net}1", "::1"} == wanted and "192.0.2.77" in checked, f"family={family}: PTR is checked for {checked}")
    node.ctl("settings", "set", "queue.routes", "* host=[smarthost.example]")
    expect("SPF", "note", "smarthost.example")
    spf_is_shared(dns, node, domain, net)
    t.say("the printed records fit the balancer, and domain check finds those that do not")


def run(t):
    dns = Dns()
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=proxy_settings(NAMES) + [f"queue.resolvers={dns.address}"])
    users = cluster.add_users(6)
    balancer = Balancer(t, cluster, NAMES)
    wait_for(lambda: serves(balancer), 20, "HAProxy does not serve")
    records_fit(t, dns, cluster.nodes[0], balancer)
    transfers = Transfers(balancer, users[4], 500_000, 12_000_000, 12.5)  # they outlast the first node's 10 s for other sessions
    transfers.start(copies=len(cluster.nodes))
    clients = [Sender(balancer, users[i % 2], i) for i in range(4)] + [Reader(balancer, users[2], i) for i in range(4)]
    for c in clients:
        c.start()
    amid = sum(restart(t, cluster, balancer, node, users[3]) for node in cluster.nodes)
    t.say(f"{transfers.finish()} slow transfers have succeeded")
    for c in clients:
        c.ending.set()
    for c in clients:
        c.join(60)
    check(not any(c.is_alive() for c in clients), "a client hangs")
    failed = [c.failed for c in clients if c.failed]
    check(not failed, f"{len(failed)} clients met more than a goodbye: {failed[:4]}")
    mail = sum(len(c.done) for c in clients if isinstance(c, Sender))
    for user in users[:2] + users[3:4]:
        rows = Imap(balancer, user).fetch_all("INBOX")[1]
        found = b"".join(body for _, body in rows)
        for c in clients:
            if c.user == user and isinstance(c, Sender):
                lost = [s for s in c.done if f"Subject: {s}\r\n".encode() not in found]
                check(not lost, f"acknowledged and lost: {lost[:5]}")
        check(user != users[3] or len(rows) == amid, f"{len(rows)} of {amid} messages of clients amid DATA")
    t.say(f"{mail} messages through HAProxy, all there; {sum(c.goodbyes for c in clients)} goodbyes, nothing else")
    if not t.quick:
        rolling_restart(t, cluster, balancer, users[5])
    cluster.verify()
    readers_outlast_full_disks(t, cluster, balancer, users[3])
