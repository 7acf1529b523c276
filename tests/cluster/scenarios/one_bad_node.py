"""One node with a wrong key in maild.conf or a broken dependency costs clients no more than a dead node, and status names it.

support/node_faults.py generates the cases. With all nodes broken alike, none leaves service. Clients that misbehave and the
manual's "Add a load balancer later" take no node out. With two bad nodes and a drained one, the better one serves.
MERLION_CASES selects cases by patterns, such as "limits.* all-* pair-* guards"."""
import collections
import contextlib
import fnmatch
import functools
import os
import socket
import statistics
import struct
import time

from support.cluster import Failure, Unavailable, check, wait_for
from support.haproxy import PORTS, proxy_settings
from support.health import get, holds_for, readiness, wait_alert
from support.mail_site import Site, namespaces_enter
from support.node_faults import DEPENDENCIES, config_faults, slow_disk
from support.outside_client import SENDER, TEAM, Client, Operations, attempt, summary
from support.uptime import report

QUICK = ["proxy=dropped", "proxy_trusted=wrong", "limits.message_size_mb=min", "filter", "certificate-wrong-name", "pair-*=max", "guards"]
GRACE_S, BUSY_GRACE_S = 15, 60  # --quick shares the machine with other tests
SAMPLE, SHARE = 12, 0.99  # of each operation; of all, which must succeed
PATIENCE_S = 90
REPORT_LAG_S = 12  # more than probe.interval_s
SITE_BYTES = 1 << 30  # of mail on a node, after which the next case gets a new site
BOTH = {"read", "write"}

# Clients do not notice these, so status need not name the node, and the node must stay in service.
HARMLESS = ["node.log_*", "node.hostname=*", "node.zone=*", "admin.socket=*", "http.admin=*",
            "node.name=wrong",  # a member keeps the name that it joined with
            "peer.lead=*", "queue.deliveries=*", "limits.workers=*", "limits.memory_mb=max", "filter.controller=*",
            "peer.listen=wrong",  # the node announces its new address
            "listener-smtp.tls=dropped"]
# The node is meant to take no clients.
INTENDED = ["node.clients=no"]
# docs/guide/failures.md says that these take the node out of service.
LEAVE_SERVICE = ["certificate-wrong-name", "filter"]
# With these, the nodes answer each request that fails, so the report must have the client's own count for the protocol.
COUNTED = {"all-filter": "smtp", "all-directory": "imap"}
# What a slow node must serve beside one with this fault, which serves the rest.
PAIRS = {"store.disk_reserve_mb=max": {"write"}, "filter": {"write"}, "resolver": {"write"}, "certificate-wrong-name": BOTH,
         "proxy=dropped": BOTH}
# These say nothing about a fault: a busy machine causes the first, and the second names the node that probes.
INCIDENTAL = ["slow-*", "probe-*"]
PROXY_HEADERS = [b"PROXY TCP4 127.0.9.1 127.0.0.1 40000 25\r\n",
                 b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + bytes([127, 0, 9, 1, 127, 0, 0, 1]) + struct.pack("!HH", 40000, 25)]


def matches(name, patterns):
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


def findings(site, node):
    """{(code, text)} of the problems and notices that name the node, as the first node sees them."""
    status = site.cluster.status_now(site.cluster.nodes[0])
    found = [*zip(status["codes"], status["problems"]), *((n["code"], f"{n['text']} {n.get('nodes')}") for n in status["notices"])]
    return {(code, text) for code, text in found if node.name in text and not matches(code, INCIDENTAL)}


def codes(found):
    return "+".join(sorted({code for code, _ in found}))


def wait_healthy(site, client, what):
    """All nodes are in service, and all operations succeed."""
    began = time.monotonic()
    wait_for(lambda: all(site.balancer.uses(n) == BOTH for n in site.cluster.nodes), PATIENCE_S,
             lambda: f"{what}, nodes are out of service: {[n.pid() and get(n, '/readyz') for n in site.cluster.nodes]}", every=0.2)
    back = time.monotonic()
    wait_for(lambda: client.has_clean_run(back), PATIENCE_S, lambda: f"{what}, operations fail: {summary(client.since(began))}", every=0.2)


class Watch:
    """What the client, the balancer and status make of a fault."""

    def __init__(self, site, client, name, node):
        self.site, self.client, self.name, self.node = site, client, name, node
        self.usual, self.named = wait_for(lambda: [findings(site, node)], 60, "no status")[0], set()
        self.uses, self.steady_since = None, None

    def look(self):
        uses = self.site.balancer.uses(self.node)
        if uses != self.uses:
            self.uses, self.steady_since = uses, time.monotonic()
        with contextlib.suppress(Unavailable):
            self.named = findings(self.site, self.node) - self.usual

    def complaint(self):
        if matches(self.name, HARMLESS):
            return self.uses != BOTH and "a harmless change takes the node out of service"
        return not self.named and not matches(self.name, INTENDED) and "status does not name the node"

    def is_settled(self):
        """The node is not merely still starting, and the client has been through a clean run since."""
        is_final = self.uses == BOTH or not self.node.pid() or "out-of-service" in dict(self.named)
        return is_final and not self.complaint() and self.client.has_clean_run(self.steady_since)

    def verdict(self, deadline):
        """Returns a list of complaints, as soon as it is clear that there are none."""
        while True:
            self.look()
            late = self.client.since(deadline)
            if self.is_settled() and (self.site.t.quick or not any(r.error for r in late)):
                return []
            each = [[bool(r.error) for r in late if r.operation == name] for name in self.client.names]
            if min(map(len, each)) >= SAMPLE:
                failed = statistics.mean(map(statistics.mean, each))  # a slow operation counts as much as a fast one
                harm = failed > 1 - SHARE and f"{failed:.1%} of the operations fail ({summary(late)})"
                return list(filter(None, [harm, self.complaint()]))
            time.sleep(0.5)


def on_one_node(name, fault, site, client):
    machine = site.machines[-1]
    watch = Watch(site, client, name, machine.node)
    with fault(machine):
        began = time.monotonic()
        if "=" in name:  # the balancer may not have missed the node yet
            wait_for(lambda: site.balancer.uses(machine.node) != BOTH or machine.node.ready(), 30, "the balancer misses the restart")
        complaints = watch.verdict(began + (BUSY_GRACE_S if site.t.quick else GRACE_S))
        state = ("serves " + "+".join(sorted(watch.uses)) if watch.uses else "out") if machine.node.pid() else "dead"
        failed = [r for r in client.since(began) if r.error]
        errors = f"errors for {max((r.began - began for r in failed), default=0):.1f} s: {summary(failed)[:100] or 'none'}"
        if name in LEAVE_SERVICE and not complaints:
            wait_alert(site.cluster.nodes[0], "out-of-service", "ticket")
    site.t.say(f"{name}: {state}; status: {codes(watch.named) or 'nothing'}; {errors}")
    return complaints


def on_two_nodes(name, fault, site, client):
    """The first node is drained, so it only votes."""
    nodes, expected = site.cluster.nodes, [set(), PAIRS[name], BOTH - PAIRS[name]]

    def served():
        members = site.cluster.members(nodes[0])
        return [site.balancer.uses(n) for n in nodes], [{d for d in BOTH if (members[n.name]["serves"] or {}).get(d)} for n in nodes]
    with fault(site.machines[2]), slow_disk(site.machines[1]):
        nodes[0].ctl("node", "drain", "--yes")
        wait_for(lambda: served() == (expected, expected), PATIENCE_S, lambda: f"HAProxy and status have {served()}", every=0.5)
        began = time.monotonic()
        wait_for(lambda: client.has_clean_run(began), PATIENCE_S, lambda: f"operations fail: {summary(client.since(began))}", every=0.2)
        verdict = nodes[0].ctl("node", "ok-to-stop", nodes[1].name, "--json", ok=False).stdout
        nodes[0].ctl("node", "undrain")
    site.t.say(f"pair-slow+{name}: the slow node serves {sorted(PAIRS[name])}")
    return [] if '"clients"' in verdict else [f"ok-to-stop sees no risk for the clients of the better node: {verdict}"]


def losses(site):
    """What mailctl uptime has so far: the failed requests of each protocol and of "all", and "down_ms"."""
    data = report(site.cluster.nodes[0], "--since", "2h")
    return collections.Counter({"down_ms": sum(row["down_ms"] for row in data["protocols"]),
                                **{row["protocol"]: row["failed"] for row in data["requests"]}})


def report_agrees(name, lost, results):
    failed = sum(bool(r.error) for r in results)
    if name in COUNTED:
        return failed and abs(lost[COUNTED[name]] - failed) <= 3 + failed / 10
    return bool(lost) if failed > (1 - SHARE) * len(results) else failed or not lost


def on_all_nodes(name, fault, site, client):
    wait_for(lambda: site.cluster.nodes[0].ctl("probe", ok=False).returncode == 0, PATIENCE_S, "the probe does not pass", every=0.5)
    time.sleep(REPORT_LAG_S)
    complaints, before, began = [], losses(site), time.monotonic()
    with contextlib.ExitStack() as faults:
        for machine in site.machines:
            faults.enter_context(fault(machine))
        time.sleep(GRACE_S)  # the first node may have left while the last one still worked
        end = time.monotonic() + GRACE_S
        while time.monotonic() < end and not complaints:
            with contextlib.suppress(Unavailable):
                complaints = [text for n in site.cluster.nodes for code, text in findings(site, n) if code == "out-of-service"]
            if name != "all-inodes":  # a node that cannot store mail says so, whatever its peers can do
                complaints += [f"{n.name} leaves service" for n in site.cluster.nodes if site.balancer.uses(n) != BOTH]
            time.sleep(1)
    wait_healthy(site, client, "after the repair")
    time.sleep(REPORT_LAG_S)
    lost, results = losses(site) - before, client.since(began)
    site.t.say(f"{name}: the report has {dict(lost)}, and the client {summary(results) or 'no errors'}")
    return complaints + ([] if report_agrees(name, lost, results) else ["mailctl uptime disagrees with the client"])


def case_run(case, site, client):
    """Returns its complaints."""
    first = len(client.results)
    complaints = case(site, client)
    wait_healthy(site, client, "after the repair")
    if permanent := [r for r in client.results[first:] if r.permanent]:
        complaints.append(f"permanent errors ({summary(permanent)})")
    with site.mailbox(SENDER) as imap:
        if bounces := imap.select("INBOX")["exists"]:
            complaints.append(f"{bounces} messages bounce")
    return complaints


def site_use(t, site, cases, failures):
    """Takes cases from the list until one fails, or the site has too much mail."""
    client = site.keep(Client(site))
    wait_healthy(site, client, "without a fault")
    while cases:
        name, case = cases.pop(0)
        try:
            complaints = case_run(case, site, client)
        except Failure as e:
            complaints = [str(e)]
        if complaints:
            failures.append(f"{name}: {'; '.join(complaints)}")
            t.say("FAILED " + failures[-1])
            return
        usage = os.statvfs(site.machines[0].data)
        if (usage.f_blocks - usage.f_bfree) * usage.f_frsize > SITE_BYTES:
            break
    client.end()
    wait_for(lambda: set(client.operations.submitted) <= set(site.sink.names()), PATIENCE_S, "submitted mail does not arrive")


def serves(site, node, **how):
    """Each operation succeeds on the node itself."""
    for service, operations in Operations(site).by_service().items():
        for operation in operations:
            results = []
            wait_for(lambda: results.append(attempt(operation, node, service, **how)) or not results[-1].error, PATIENCE_S,
                     lambda: f"{node.name} does not serve: {summary(results)}", every=0.5)
            check(not any(r.permanent for r in results), f"{node.name}: {summary(results)}")


def misbehave(node, held, preamble=b""):
    """Opens connections that stay in `held`, sends PROXY headers and garbage, and guesses a password."""
    def connect(service, source):
        return socket.create_connection((node.host, node.port[service]), 30, (source, 0))
    for service in PORTS:
        for data in [*PROXY_HEADERS, bytes(range(256)), b"\x16\x03\x01\xff\xff", b""] * 4:
            with contextlib.suppress(ConnectionError), connect(service, "127.0.0.1") as s:
                s.sendall(data)
    for service in ("smtp", "imaps"):
        for _ in range(60):  # more than connections_per_address, from the address that the node's own tests come from
            with contextlib.suppress(ConnectionError):
                held.enter_context(connect(service, "127.0.0.1"))
    for _ in range(3):
        with contextlib.suppress(ConnectionError):
            s = held.enter_context(node.cluster.tls.wrap_socket(connect("imaps", "127.0.8.1"), server_hostname="localhost"))
            s.sendall(f"a LOGIN {TEAM[2]} wrong\r\n".encode() * 5)


def stays_in_service(site, nodes, seconds, during):
    def out():
        return [text for n in nodes for code, text in findings(site, n) if code == "out-of-service"]

    def holds():
        with contextlib.suppress(Unavailable):
            check(not (found := out()), f"{during}: {found}")
        return True
    holds_for(holds, seconds, "")
    wait_for(lambda: all(readiness(n) == (200, 200) for n in nodes), PATIENCE_S,
             lambda: f"{during}: {[get(n, '/readyz') for n in nodes]}", every=0.2)


def guards(t):
    seconds = 6 if t.quick else 2 * GRACE_S
    with Site(t, proxy=False) as site:
        site.balancer.end()
        nodes = site.cluster.nodes
        with contextlib.ExitStack() as held:
            misbehave(nodes[-1], held)
            stays_in_service(site, nodes, seconds, "while a client misbehaves")
            serves(site, nodes[-1])
        t.say("a client that misbehaves takes no node out")
        site.balancer.start()
        for done, machine in enumerate(site.machines, 1):
            machine.restart({**machine.config(), **dict(line.split("=") for line in proxy_settings(PORTS))})
            serves(site, machine.node, preamble=PROXY_HEADERS[1], source="127.0.0.1")
            stays_in_service(site, nodes[:done], seconds if done == 1 else 0, f"with PROXY on {done} nodes")
            for node in nodes[done:]:
                serves(site, node)
        t.say("a load balancer can be added one node at a time")


def faults_try(t, patterns):
    """Returns the failures."""
    failures = []
    with Site(t) as site:
        faults = {**DEPENDENCIES, **config_faults(site.machines[-1])}
        cases = [(name, functools.partial(on_one_node, name, fault)) for name, fault in faults.items()]
        cases += [(f"all-{name}", functools.partial(on_all_nodes, f"all-{name}", fault)) for name, fault in DEPENDENCIES.items()]
        cases += [(f"pair-slow+{name}", functools.partial(on_two_nodes, name, faults[name])) for name in PAIRS]
        for pattern in patterns + HARMLESS + INTENDED:
            check(fnmatch.filter(["guards", *dict(cases)], pattern), f"no case matches {pattern}")
        cases = [case for case in cases if matches(case[0], patterns)]
        t.say(f"{len(cases)} cases")
        site_use(t, site, cases, failures)
    while cases:
        with Site(t) as site:
            site_use(t, site, cases, failures)
    return failures


def run(t):
    namespaces_enter(t)
    patterns = os.environ.get("MERLION_CASES", "").split() or (QUICK if t.quick else ["*"])
    failures = faults_try(t, patterns) if patterns != ["guards"] else []
    if matches("guards", patterns):
        guards(t)
    check(not failures, f"{len(failures)} cases fail:\n    " + "\n    ".join(failures))
