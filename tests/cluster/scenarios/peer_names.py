"""Nodes find each other while the resolver is slow or fails, follow names that move, and survive a change of all addresses."""
import json
import os
import pathlib
import subprocess
import time

from support import machine
from support.cluster import check, wait_for
from support.health import get, side_by_side, wait_no_problem, wait_page_problem, wait_problem
from support.ledger import Ledger
from support.mail import Smtp, until

PROBLEM = "peer-name-lookup"
SLOW_S, FOREVER_S = 5.5, 3600  # a link's handshake may take 5 s


def saved(node):
    return pathlib.Path(node.data, "node", "addresses")


class Site:
    def __init__(self, t):
        self.t, self.ledger, self.cluster = t, Ledger(), t.cluster(env=machine.environment(t))
        self.nodes, self.user = self.cluster.nodes, self.cluster.add_users(1)[0]
        self.uidvalidity, self.rows = None, []
        self.check_mail()

    def check_mail(self):
        """A message with a body of its own reaches all nodes, and the earlier ones keep their identifiers."""
        self.cluster.wait_well(90)
        name, places = f"m{len(self.rows)}", [(self.user, "INBOX")]
        message = self.ledger.sending(name, 200_000, places)
        until(lambda: Smtp(self.nodes[0]).send("friend@elsewhere.example", [self.user], message), 60)
        self.ledger.acknowledged(name, places, time.monotonic())
        for node in self.nodes:
            uidvalidity, rows = until(lambda: self.ledger.read(node, self.user, "INBOX", [], []), 60)
            check(self.uidvalidity in (None, uidvalidity), f"UIDVALIDITY has changed on {node.name}")
            check(rows[:len(self.rows)] == self.rows and rows[-1][1] == name, f"{node.name} has {rows} after {self.rows}")
        self.uidvalidity, self.rows = uidvalidity, rows

    def resolve(self, answer, seconds=0):
        for node in self.nodes:
            machine.resolve(self.cluster.nodes, f"{node.name}.test", answer, seconds)

    def restart(self, change=lambda node: None):
        for node in self.nodes:
            node.stop()
            check("event=stopped" in node.log_tail(), f"{node.name} does not stop by itself: {node.log_tail()}")
            change(node)
        for node in self.nodes:
            node.start()

    def wait_announced(self, part):
        wait_for(lambda: all(n.ctl("node", "list").stdout.count(part) == len(self.nodes) for n in self.nodes), 90,
                 "the new addresses are not announced", every=0.5)

    def wait_saved(self, address):
        lines = {f"{node.name}.test {address}" for node in self.nodes}
        wait_for(lambda: all(saved(n).exists() and lines <= set(saved(n).read_text().splitlines()) for n in self.nodes), 90,
                 f"the nodes do not save {address}")

    def use_names(self):
        self.resolve("127.0.0.1")
        self.restart(lambda node: node.configure("peer", advertise=f"{node.name}.test:{node.port['peer']}"))
        self.wait_announced(".test:")
        self.wait_saved("127.0.0.1")

    def maild(self, node, *words, text=None):
        library = os.path.join(self.t.build, "tests", "cluster", "machine_faults.so")
        env = dict(self.cluster.env, MACHINE_FAULTS=node.dir, LD_PRELOAD=library)
        return subprocess.run([os.path.join(self.t.build, "maild"), *words, "--config", node.conf], env=env, input=text, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)

    def check_recovery_refused(self):
        node = self.nodes[2]
        node.stop()
        r = self.maild(node, "recover")
        check(r.returncode and r.stdout.count("ANSWERS") == 2, f"maild recover overlooks running nodes: {r.stdout}")


def remembered(site):
    first = site.nodes[0]
    site.use_names()
    site.resolve("again", FOREVER_S)
    site.restart(lambda node: node.configure("peer", listen=f"{node.name}.test:{node.port['peer']}"))
    site.check_mail()
    site.resolve("noname")
    site.restart()
    site.check_mail()
    texts = wait_problem(first, PROBLEM)
    check("Name or service not known" in texts[0] and "last known address" in texts[0], f"mailctl status says {texts}")
    wait_page_problem(first, PROBLEM)
    check(".test" not in get(first, "/status.json")[1], "the status page shows a host name")
    site.check_recovery_refused()
    site.resolve("127.0.0.1")
    wait_no_problem(first, PROBLEM)
    site.t.say("nodes start, serve and stop while lookups hang or fail")


def not_remembered(site):
    first = site.nodes[0]
    site.use_names()
    site.resolve("again")
    site.restart(lambda node: saved(node).write_text("damaged"))
    wait_for(lambda: "knows no address" in first.ctl("status", ok=False).stdout, 60, "mailctl status does not give the cause", every=0.5)
    wait_for(lambda: "cannot resolve node2.test: Temporary failure" in first.log_text(), 30, "the log does not give the cause")
    site.resolve("127.0.0.1", SLOW_S)
    site.check_mail()
    site.wait_saved("127.0.0.1")
    site.t.say("without saved addresses, nodes name the cause and wait for a slow resolver")

    site.resolve("127.0.0.2", 1)
    site.restart(lambda node: node.configure("peer", listen=f"127.0.0.2:{node.port['peer']}"))
    site.check_mail()
    site.wait_saved("127.0.0.2")
    site.t.say("all names move at once, and are followed")

    site.cluster.machines_add(1)
    new = site.cluster.nodes[3]
    site.resolve("127.0.0.2", SLOW_S)
    token = json.loads(first.ctl("node", "add", new.name, f"127.0.0.1:{new.port['peer']}", "--json").stdout)["token"]
    r = site.maild(new, "join", text=token)
    check(r.returncode == 0, f"a node cannot join with a slow resolver: {r.stdout}")


def renumbered(site):
    """As in "Change all addresses at once" of docs/runbooks/replace-a-node.md."""
    new = {node.name: f"127.0.0.3:{node.port['peer']}" for node in site.nodes}
    overrides = " ".join(f"{name}={address}" for name, address in new.items()) + " typo=127.0.0.4:1"
    site.restart(lambda node: node.configure("peer", listen=new[node.name], advertise=new[node.name], addresses=overrides))
    site.check_mail()
    site.wait_announced("127.0.0.3:")
    for node in site.nodes:
        check(f"to={new[node.name]}" in node.log_text(), f"node list shows an address that {node.name} has not announced")
    unknown = [line.split()[-1] for line in site.nodes[0].log_text().splitlines() if "unknown member in peer addresses" in line]
    check(unknown == ["member=typo"], f"the log names {unknown}")
    site.restart(lambda node: node.configure("peer", addresses=None))
    site.check_mail()
    site.cluster.verify()
    site.nodes[2].configure("peer", addresses=overrides.replace("127.0.0.3", "127.0.0.4"))
    site.check_recovery_refused()
    site.t.say("all IP addresses change at once, and UIDVALIDITY stays")


def run(t):
    first, second, third = (Site(t) for _ in range(3))
    side_by_side(lambda: remembered(first), lambda: not_remembered(second), lambda: renumbered(third))
