"""Six kinds of incident behind HAProxy: each gives one alert or a missed heartbeat, and `mailctl uptime` agrees with a client."""
import json
import threading
import time

from support.alerts import Hooks, wait_saved, wait_sent
from support.cluster import UNAVAILABLE, Failure, check, wait_for
from support.health import problems, say_alert, wait_alert, wait_problem
from support.mail import Imap, ImapNo
from support.network import Network
from support.probe import probe_start, probed_cluster
from support.uptime import report

INTERVAL_S, DELAY_S = 2, 6
OUTAGE_S = 6 * INTERVAL_S  # well above the tolerance
PATIENCE_S = INTERVAL_S + 2  # as the probe's


class Client(threading.Thread):
    """Stores and reads a message twice a second. A slow attempt does not delay the next one."""

    def __init__(self, t, balancer, user):
        super().__init__(daemon=True)
        self.balancer, self.user, self.record, self.ending = balancer, user, [], threading.Event()
        self.served = []  # when attempts have succeeded
        t.cleanups.append(self.ending.set)
        self.start()

    def run(self):
        while not self.ending.wait(0.5):
            threading.Thread(target=self.attempt, daemon=True).start()

    def attempt(self):
        began = time.time()
        try:
            c = Imap(self.balancer, self.user, timeout=PATIENCE_S)
            _, uid = c.append("INBOX", b"Subject: test\r\n\r\ntext\r\n")
            c.select("INBOX")
            c.do(f"UID FETCH {uid} BODY.PEEK[]")
            c.close()
            self.served.append(time.time())
            self.record.append((began, time.time() - began < PATIENCE_S))
        except (OSError, ImapNo, Failure):
            self.record.append((began, False))

    def outages(self):
        record = sorted(self.record)
        return [(began, following) for (began, worked), (following, _) in zip(record, record[1:]) if not worked]


def seconds_within(spans, start, end):
    return sum(max(0, min(end, b) - max(start, a)) for a, b in spans)


class World:
    def __init__(self, t):
        self.hooks, self.restarts = Hooks(t), {}
        self.cluster, self.balancer = probed_cluster(t)
        self.network = Network(t, self.cluster)
        self.network.start()
        self.client = Client(t, self.balancer, self.cluster.add_users(1)[0])
        probe_start(self.cluster, self.balancer)
        for name, value in (("probe.interval_s", INTERVAL_S), ("alert.delay_s", DELAY_S), ("heartbeat.url", f"{self.hooks.url}/beat"),
                            ("alert.webhooks", f"json {self.hooks.url}/json")):
            self.cluster.nodes[0].ctl("settings", "set", name, str(value))

    def wait_heartbeat(self, since=None):
        since = since or time.time()
        wait_for(lambda: any(r.time > since for r in self.hooks.at("/beat")), 90, "no heartbeat")

    def outage(self, code=None):
        began = time.time()
        if code:
            check(self.hooks.expect("firing", code)["severity"] == "page", f"{code} is not critical")
            say_alert(code, "page")
        time.sleep(max(0, began + OUTAGE_S - time.time()))
        check(self.hooks.at("/beat")[-1].time < began + PATIENCE_S, "a heartbeat during the outage")

    def restart(self, what, *servers):
        self.restarts[what] = time.time()
        for server in servers:
            server.start()


def check_no_broken_link(node):
    check("link-broken" not in dict(problems(node)), f"a node that is away counts as a broken link: {problems(node)}")


def node_loss(w):
    leader, other = w.cluster.leader(), w.cluster.follower()
    leader.kill()
    killed = time.time()
    check(w.hooks.expect("firing", "unreachable")["title"] == f"{leader.name} is unreachable", "the alert names another cause")
    wait_alert(other, "unreachable", "ticket")
    w.wait_heartbeat(since=killed + INTERVAL_S)
    check_no_broken_link(other)
    leader.start()
    w.hooks.expect("resolved")


def partition(w):
    leader, other = w.cluster.leader(), w.cluster.follower()
    w.network.shape(leader, cut=True)
    alert = w.hooks.expect("firing")
    check(alert["title"].startswith(leader.name) and alert["severity"] == "ticket", alert)
    wait_alert(other, "unreachable", "ticket")
    time.sleep(INTERVAL_S)
    check_no_broken_link(other)
    w.network.shape(leader)
    w.hooks.expect("resolved")


def broken_link(w):
    """Only the leader reaches both followers, so it must stay, and stay the leader."""
    def risks(asked, node):
        return [risk["code"] for risk in json.loads(asked.ctl("node", "ok-to-stop", node.name, "--json", ok=False).stdout)["risks"]]

    def wait_safe(asked, node):
        wait_for(lambda: not risks(asked, node), 20, lambda: f"{asked.name} will not let {node.name} stop: {risks(asked, node)}", every=0.3)
    leader = w.cluster.leader()
    a, b = (n for n in w.cluster.nodes if n is not leader)
    w.network.cut(a, b)
    alert = w.hooks.expect("firing", "link-broken")
    check(alert["severity"] == "ticket", alert)
    say_alert("link-broken", "ticket")
    for node in w.cluster.nodes:
        wait_problem(node, "link-broken")
        check("quorum" in risks(node, leader), f"{node.name} lets the only node stop that reaches the others")
    wait_safe(leader, a)
    wait_safe(a, b)
    check("quorum" in risks(a, a), "a node counts on a member that it cannot ask")
    for words in ("leader", "transfer", a.name), ("node", "remove", leader.name, "--yes"):
        said = leader.ctl(*words, ok=False)
        check(said.returncode and "link" in said.stderr, f"{words}: {said}")
    codes = json.loads(a.ctl("status", "--json", ok=False).stdout)["codes"]
    check("unreachable" not in codes, f"the advice is to start a node that runs: {codes}")
    leader.ctl("node", "drain", "--yes")
    time.sleep(3)
    check(w.cluster.leader() is leader, "a drained leader has handed over to a node that a follower cannot reach")
    leader.ctl("node", "undrain")
    w.network.cut(a, b, False)
    w.hooks.expect("resolved")
    wait_safe(a, leader)


def quorum_loss(w):
    lost = w.cluster.leader(), w.cluster.follower()
    for node in lost:
        node.kill()
    w.outage("no-leader")
    survivor = next(n for n in w.cluster.nodes if n not in lost)
    check(survivor.ctl("status", ok=False).returncode == UNAVAILABLE, "status does not show the quorum loss")
    w.restart("the lost nodes", *lost)
    w.hooks.expect("resolved")


def dead_balancer(w):
    w.balancer.end()
    w.outage("probe-failing")
    wait_problem(w.cluster.nodes[0], "probe-failing")
    said = w.cluster.nodes[0].ctl("alert", "test", ok=False)
    check(said.returncode == 1 and said.stdout.count("accepted") == 1, f"the heartbeat passes its test: {said}")
    w.restart("the load balancer", w.balancer)
    w.hooks.expect("resolved")


def all_stopped(w):
    for node in w.cluster.nodes:
        wait_saved(node, 1, ended=True)
    for node in w.cluster.nodes:
        node.kill()
    w.outage()
    w.restart("all nodes", *w.cluster.nodes)
    w.cluster.wait_well()
    w.wait_heartbeat()


def run(t):
    w, periods = World(t), {}
    w.wait_heartbeat()
    check(w.cluster.nodes[0].ctl("alert", "test").stdout.count("accepted") == 2, "the test lacks the heartbeat")
    for incident in node_loss, partition, broken_link, quorum_loss, dead_balancer, all_stopped:
        began = time.time()
        incident(w)
        wait_sent(*w.cluster.nodes)
        periods[incident] = began, time.time()
        t.say(f"{incident.__name__}: told")
    end, node = time.time(), w.cluster.nodes[0]
    time.sleep(PATIENCE_S)
    result = wait_for(lambda: (r := report(node, "--since", "1h"))["to_ms"] >= end * 1000 and r, 90, "the report ends too early", every=1)
    check(not w.hooks.news(), f"further notifications: {w.hooks.news()}")
    spans = [(i["start_ms"] / 1000, (i["start_ms"] + i["duration_ms"]) / 1000) for i in result["incidents"]]
    for incident, period in periods.items():
        reported, felt = seconds_within(spans, *period), seconds_within(w.client.outages(), *period)
        t.say(f"{incident.__name__}: not up for {reported:.1f} s by the report, and {felt:.1f} s by the client")
        check(abs(reported - felt) <= 2 * INTERVAL_S, f"the report disagrees about {period}: {result['incidents']}")
        check(incident in (node_loss, partition, broken_link) or felt > 2 * INTERVAL_S, "the client has noticed no outage")
    for what, began in w.restarts.items():
        t.say(f"the client is served {min(when for when in w.client.served if when > began) - began:.1f} s after the start of {what}")
