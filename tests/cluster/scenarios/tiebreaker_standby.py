"""A tiebreaker serves no clients, sends no mail and hands leadership on; a far standby sends no mail and holds nobody up."""
import json
import socket
import time

from support.clock import Clock
from support.cluster import PASSWORD, check, devcluster, wait_for
from support.health import (get, holds_for, lead, problems, readiness, side_by_side, wait_metric, wait_no_problem, wait_problem,
                            wait_readiness)
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.network import Network
from support.remote import DOMAIN as FAR, Remote
from support.smtp import send
from support.zones import message

DOMAIN, DAY = "example.sg", 86400
DELAY_S, NARROW = 0.4, 80_000  # in each direction; bytes a second
MAIL_PORTS = [name for name, protocol, _ in devcluster.LISTENERS if protocol != "web"]


def deliver(node, sender, to, name, size=500):
    send(Smtp(node), sender, [to], message(name, size, sender))


def restart(node, section, **values):
    node.stop()
    node.configure(section, **values)
    node.start()


def wait_members_ok(node):
    wait_for(lambda: node.cluster.well(node), 60, lambda: f"not all members are ok: {node.cluster.members(node)}", every=0.2)


# ---- the tiebreaker ----

class ThreeSites:
    def __init__(self, t):
        self.t, self.remote, self.clock = t, Remote(t), Clock(t.folder("clock"), t.preset)
        self.cluster = t.cluster(env=self.clock.env, settings=self.remote.settings)
        self.clock.advance(DAY - time.time() % DAY + DAY / 2)  # noon, so that no report is due by itself
        self.a, self.b, self.tiebreaker = self.cluster.nodes
        self.user = self.cluster.add_users(1, DOMAIN)[0]
        self.tiebreaker.configure("node", clients="no")
        self.tiebreaker.configure("peer", lead="no")
        self.tiebreaker.configure("queue", deliveries=0)

    def spread(self):
        for node, zone in zip(self.cluster.nodes, "abc"):
            restart(node, "node", zone=zone)
            wait_members_ok(node)


def serves_no_clients(sites):
    node = sites.tiebreaker
    for service in MAIL_PORTS:
        with socket.socket() as s:
            check(s.connect_ex((node.host, node.port[service])) != 0, f"the tiebreaker listens for {service}")
    check(readiness(node) == (503, 503) and get(node, "/healthz")[0] == 200, f"its health checks answer {readiness(node)}")
    check((node.metric("merlion_serves_clients"), sites.a.metric("merlion_serves_clients")) == (0, 1), "merlion_serves_clients is wrong")
    wait_for(lambda: not problems(sites.a), 30, lambda: f"a tiebreaker is a problem: {problems(sites.a)}", every=0.3)
    check(sites.cluster.members(node)[node.name]["role"] == "voter", "the tiebreaker does not vote")
    for asked in sites.a, node:
        zone = [row["record"] for row in ask(asked, "domain", "dns", DOMAIN)["records"]]
        hosts = [record.split()[-1].split(".")[0] for record in zone if " IN MX " in record]
        check(hosts == [sites.a.name, sites.b.name] and not any(node.name in record for record in zone), f"on {asked.name}: {zone}")


def hands_leadership_on(sites):
    """Site B is behind when site A is lost, so only the tiebreaker can win the election."""
    r = sites.a.ctl("leader", "transfer", sites.tiebreaker.name, ok=False)
    check(r.returncode and "lead = no" in r.stderr, f"leader transfer to the tiebreaker: {r.stdout}{r.stderr}")
    lead(sites.a)
    sites.b.stop()
    deliver(sites.a, f"friend@{FAR}", sites.user, "only-copy", 200_000)
    sites.a.kill()
    sites.b.start()
    wait_for(lambda: sites.cluster.status(sites.tiebreaker)["leader"] == sites.b.name, 60, "site B does not take over", every=0.2)
    wait_readiness([sites.b], (200, 200))
    check(any(b"only-copy" in text for _, text in Imap(sites.b, sites.user).fetch_all("INBOX")[1]), "the mail of site A is lost")
    check(sites.remote.senders(sites.remote.submit(sites.b, sites.user, "failover", 12)) == {sites.b.name}, "the tiebreaker sends mail")
    sites.a.start()
    wait_members_ok(sites.a)


def sends_no_mail(sites):
    """Bounces and reports are made by whichever node leads, or sees the failure. Here that node must not send them either."""
    a, b, remote = sites.a, sites.b, sites.remote
    remote.dns.records[f"_dmarc.{FAR}"] = [("TXT", f"v=DMARC1; p=none; rua=mailto:reports@{FAR}")]
    a.ctl("alias", "add", f"sales@{DOMAIN}", f"gone@{FAR}")
    a.ctl("domain", "sign", DOMAIN)
    for name, value in ("check.trusted", "none"), ("check.dmarc_reports", "yes"):
        a.ctl("settings", "set", name, value)
    restart(a, "queue", deliveries=0)
    wait_members_ok(a)
    lead(a)
    deliver(a, f"bounced@{FAR}", f"sales@{DOMAIN}", "forwarded")
    check(remote.senders([f"bounced@{FAR}", *remote.submit(a, sites.user, "submitted", 12)]) == {b.name}, "mail leaves from another node")
    sites.clock.advance(DAY / 2 + 60)
    wait_for(lambda: "name=dmarc-report." in a.log_text(), 30, "the counts for the report are not saved")
    sites.clock.advance(3.5 * 3600)
    check(remote.senders([f"reports@{FAR}"]) == {b.name}, "the report leaves from another node")


def nobody_sends(sites):
    restart(sites.b, "queue", deliveries=0)
    wait_members_ok(sites.b)
    attempts = len(sites.remote.sink.asked)
    recipients = sites.remote.submit(sites.a, sites.user, "waiting", 3)
    wait_problem(sites.a, "no-node-sends")
    holds_for(lambda: len(sites.remote.sink.asked) == attempts, 2, "a node with deliveries = 0 attempts a delivery")
    restart(sites.a, "queue", deliveries=None)
    check(sites.remote.senders(recipients) == {sites.a.name}, "waiting mail leaves from another node")
    wait_no_problem(sites.a, "no-node-sends")


def tiebreaker(sites):
    sites.spread()
    serves_no_clients(sites)
    sites.t.say("a tiebreaker opens no mail port, and is left out of domain dns")
    sites.remote.route(sites.a)
    hands_leadership_on(sites)
    sites.t.say("it wins an election that only it can win, and hands leadership on")
    sends_no_mail(sites)
    nobody_sends(sites)
    sites.t.say("nodes with deliveries = 0 send no mail, bounces or reports")
    sites.cluster.verify()


# ---- the far standby ----

class FarSite:
    def __init__(self, t):
        self.t, self.remote = t, Remote(t)
        self.cluster = t.cluster(nodes=4, settings=self.remote.settings)
        *self.voters, self.standby = self.cluster.nodes
        self.near = self.voters[0]
        self.user, self.other = self.cluster.add_users(2, DOMAIN)
        self.remote.route(self.near)
        self.near.ctl("node", "role", self.standby.name, "standby", "--wait")

    def spread(self):
        self.network = Network(self.t, self.cluster)
        self.network.shape(self.standby, delay=DELAY_S)
        self.standby.configure("queue", deliveries=0)
        for node, zone in zip(self.cluster.nodes, ("a", "b", "c", "far")):
            node.configure("node", zone=zone)
        self.network.start()

    def row(self):
        return self.cluster.members(self.near)[self.standby.name]

    def link_problems(self, code):
        """Of the standby's links. The short ones between the voters are slow whenever the relay lacks CPU time."""
        return [text for found, text in problems(self.near) if found == code and self.standby.name in text]


def does_not_wait(what, action):
    """An action that waits for the standby can never finish within one round trip."""
    def is_quick():
        start = time.monotonic()
        action()
        return time.monotonic() - start < 2 * DELAY_S
    wait_for(lambda: is_quick() and is_quick(), 30, f"{what} waits for the far standby", every=0.2)


def holds_nobody_up(site):
    def lock():
        site.near.ctl("user", "lock", site.other)
        site.near.ctl("user", "unlock", site.other)
    wait_metric(site.near, f'peer_round_trip_seconds{{peer="{site.standby.name}"}}', lambda value: value >= 2 * DELAY_S)
    for words in ["status"], ["audit"], ["session", "list"]:
        does_not_wait(" ".join(words), lambda: json.loads(site.near.ctl("--json", *words, ok=False).stdout))
    does_not_wait("user lock", lock)
    for size in 500, 200_000:
        does_not_wait("a delivery", lambda: deliver(site.near, f"friend@{FAR}", site.user, f"near{time.monotonic_ns()}", size))
    check(site.standby.name not in site.remote.senders(site.remote.submit(site.near, site.user, "near", 24)), "the standby sends mail")
    wait_for(lambda: (site.row()["role"], site.row()["state"]) == ("standby", "ok"), 30, lambda: f"status shows {site.row()}", every=0.3)
    found = site.link_problems("slow-link")
    check(not found, f"a steady distance counts as a slow link: {found}")


def narrow_link(site):
    """The link would need minutes for this mail."""
    count, size, peer = 60, 200_000, f'{{peer="{site.standby.name}"}}'
    site.network.shape(site.standby, delay=DELAY_S, rate=NARROW)
    for i in range(count):
        deliver(site.voters[i % 3], f"friend@{FAR}", site.user, f"narrow{i}", size)
    wait_for(lambda: site.row()["lag_ms"] >= 3000 and count * size / 2 <= site.row()["lag_bytes"] <= count * size * 2, 30,
             lambda: f"status does not show the lag: {site.row()}", every=0.3)
    wait_metric(site.near, "peer_lag_seconds" + peer, lambda value: value >= 3)
    wait_metric(site.near, "peer_lag_bytes" + peer, lambda value: value >= count * size / 2)
    does_not_wait("status", site.row)
    does_not_wait("a delivery", lambda: deliver(site.near, f"friend@{FAR}", site.user, f"near{time.monotonic_ns()}", 200_000))
    check(all(readiness(node) == (200, 200) for node in site.voters), "a voter is not ready")
    behind = site.row()["lag_bytes"]
    wait_for(lambda: site.row()["lag_bytes"] <= behind - 3 * size, 60, lambda: f"no bodies arrive: {site.row()}", every=0.3)
    found = site.link_problems("body-link-stalled") + site.link_problems("link-broken")
    check(not found, f"a busy link counts as stalled or broken: {found}")
    site.network.shape(site.standby)
    wait_members_ok(site.near)
    wait_for(lambda: (site.row()["lag_ms"], site.row()["lag_bytes"]) == (0, 0), 30, lambda: f"the lag stays: {site.row()}", every=0.3)
    site.cluster.verify()
    near, far = (Imap(node, site.user, PASSWORD).fetch_all("INBOX") for node in (site.near, site.standby))
    check(near == far, "the standby has other mail")


def far_standby(site):
    site.spread()
    holds_nobody_up(site)
    site.t.say("a far standby sends no mail, and neither commands nor deliveries wait for it")
    narrow_link(site)
    site.t.say("on a narrow link it falls behind, shows its lag, and catches up")


def run(t):
    sites, site = ThreeSites(t), FarSite(t)
    side_by_side(lambda: tiebreaker(sites), lambda: far_standby(site))
