"""A moved domain is never less safe than before: the target's second zone and backups have it, and restores know of the pairing."""
import functools

from support import pairing, s3_memory
from support.checks import raises
from support.clock import Clock
from support.cluster import check, wait_for
from support.domain_moves import DOMAIN, Gate, ask_socket, owner
from support.health import holds_for, lead, require_two_zones, side_by_side, wait_metric, wait_no_problem, wait_problem
from support.mailctl import ask
from support.restore import offline

HOUR_S = 3600
NIGHT_S = 23 * HOUR_S


def notes(node, domain, to):
    return {f["kind"] for f in ask(node, "domain", "move", "check", domain, "--to", to)["findings"] if f["severity"] == "note"}


def second_zone_fails_at_the_switch(t, source, target):
    a, (leader, follower, distant) = source.nodes[0], target.nodes
    require_two_zones(leader)
    lead(leader)
    a.ctl("domain", "add", DOMAIN)
    link = pairing.Link()
    addresses = ",".join(pairing.Relay(link, node).address for node in (leader, follower))
    leader.ctl("pair", "accept", "a", "--advertise", addresses, text=pairing.invite(source, "b", *link.advertise(source)) + "\n")
    pairing.wait_linked(source, "b")
    check("fewer-nodes" not in notes(a, DOMAIN, "b"), "a larger target is reported")

    def status():
        return ask_socket(source, "domain move status", domain=DOMAIN)["moves"][0]
    gate = Gate(link, distant.pause)
    gate.open_until(lambda: owner(a)["state"] == "switched")
    a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes", "--background")
    wait_for(gate.reached.is_set, 90, status)
    gate.open_until(None)
    wait_for(lambda: status()["error"], 60, status, every=0.2)
    holds_for(lambda: status()["phase"] == "switched", 3, "the move ends while one zone has the domain")
    t.say(status()["error"])
    raises('is "switched"', a.ctl, "domain", "purge", DOMAIN, "--yes")
    distant.resume()
    wait_for(lambda: status()["phase"] == "done", 90, status, every=0.2)
    pairing.wait_linked(target, "a")
    check("fewer-nodes" in notes(leader, DOMAIN, "a"), "a smaller target is not reported")


class Backups:
    """The source's clock is moved. The target backs up only on request."""

    def __init__(self, t):
        self.t, self.clock = t, Clock(t.folder("clock"), t.preset)
        self.a, self.b = t.cluster(nodes=1, env=self.clock.env).nodes[0], t.cluster(nodes=1).nodes[0]
        for node in self.a, self.b:
            node.ctl("settings", "set", "deleted.days", "0", "--yes")
        pairing.pair(self.a.cluster, self.b.cluster, direct=True)

    def move(self, domain):
        self.a.ctl("domain", "add", domain)
        self.a.ctl("domain", "move", domain, "--to", "b", "--yes")

    def expires(self, domain):
        wait_for(lambda: owner(self.a, domain)["state"] == "away", 60, f"the copy of {domain} does not expire", every=0.2)

    def purge_warns(self, domain):
        return "confirms no backup" in str(ask(self.a, "domain", "purge", domain, "--yes"))

    def run(self):
        self.a.ctl("domain", "add", DOMAIN)
        check("no-backup" in notes(self.a, DOMAIN, "b"), "a target without backups is not reported")
        self.move("unsaved.example")
        self.clock.advance(2 * HOUR_S)
        self.expires("unsaved.example")

        self.a.ctl("backup", "run", self.t.folder("backup-a"), "--plain")
        self.b.ctl("backup", "run", self.t.folder("backup-b"), "--plain")
        check("no-backup" not in notes(self.a, DOMAIN, "b"), "the target's backup is overlooked")
        for domain in "kept.example", "early.example", "late.example":
            self.move(domain)
        check(self.purge_warns("early.example"), "a backup from before the move counts")
        self.b.ctl("backup", "run", self.t.folder("backup-b"), "--plain")
        check(not self.purge_warns("late.example"), "the purge warns although the target has a backup")
        self.move("last.example")
        self.clock.advance(2 * HOUR_S)
        self.expires("kept.example")
        text = wait_problem(self.a, "domain-copy-kept")[0]
        check("last.example" in text and owner(self.a, "last.example")["state"] == "retained", text)
        self.b.ctl("backup", "run", self.t.folder("backup-b"), "--plain")
        self.expires("last.example")
        wait_no_problem(self.a, "domain-copy-kept")


def pairing_starts_backups(t, a, b, clock, url):
    nightly, once = t.folder("nightly"), t.folder("once")

    def points(*words):
        return [row["point"] for row in ask(a, *words)["points"]]
    b.ctl("backup", "set", "--endpoint", url, "--region", "here", "--bucket", "backup", "--access-key", "key", text="secret\n")
    for night in range(3):
        if night:
            clock.advance(NIGHT_S)
            wait_metric(a, "backup_age_seconds", lambda age: age >= NIGHT_S, 60)
        a.ctl("backup", "run", nightly, "--plain")
    a.ctl("backup", "run", once, "--plain")
    check(len(points("backup", "list")) == 3, "the nightly directory is not the default")
    before = wait_for(lambda: ask(b, "backup", "bucket")["point"], 60, "the bucket gets no backup", every=0.2)
    pairing.pair(b.cluster, a.cluster, ("b", "a"), direct=True)  # the inviter's clock decides whether the token has expired
    wait_for(lambda: ask(b, "backup", "bucket")["point"] != before, 60, "pairing starts no backup to the bucket", every=0.2)
    wait_for(lambda: len(points("backup", "list", nightly)) == 4, 60, "pairing starts no backup to the directory", every=0.2)
    holds_for(lambda: (len(points("backup", "list", nightly)), len(points("backup", "list", once))) == (4, 1), 6, "further backups")
    check(len(ask(b, "backup", "list")["points"]) <= 3, "backups to the bucket do not end")  # the daily one may fall into the test
    offline(a, "restore", nightly, "--point", points("backup", "list", nightly)[0])
    wait_problem(a, "domains-unconfirmed")


def run(t):
    clock = Clock(t.folder("nights"), t.preset)
    source, target = t.cluster(nodes=1), t.cluster(settings=["limits.write_wait_ms=3000"])
    for node, zone in zip(target.nodes, "aab"):
        node.stop()
        node.configure("node", zone=zone)
        node.start()
    nodes = t.cluster(nodes=1, env=clock.env).nodes[0], t.cluster(nodes=1).nodes[0]
    with s3_memory.endpoint() as url:
        side_by_side(functools.partial(second_zone_fails_at_the_switch, t, source, target), Backups(t).run,
                     functools.partial(pairing_starts_backups, t, *nodes, clock, url))
