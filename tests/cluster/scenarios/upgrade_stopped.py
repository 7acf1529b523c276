"""Three killed nodes of 0.5.0 finalize by themselves and lose nothing, also if they are killed again or one is late, lost or too old.

releases/three-nodes/make describes the archive. The full form also tries each interruption alone, and random ones."""
import contextlib
import json
import os
import random
import re
import runpy
import shutil
import socket
import types
import urllib.request
from pathlib import Path

from support.builds import EVERY_FORMAT, Build, release
from support.cluster import TOP, check, devcluster, wait_for
from support.health import holds_for, problems
from support.mailctl import ask, fails, queue
from support.state_corruption import no_disk_is_blamed
from support.three_nodes import ROUTE, addresses_take, compare, machines, peer, smarthost
from support.upgrading import unpacked

shim = types.SimpleNamespace(**runpy.run_path(os.path.join(TOP, "tests", "fault", "faults", "control.py")))

ARCHIVE, OLD_FORMAT = "three-nodes/0.5.0", 4
LOCAL_JOBS = {"watchdog", "parser-probe", "checker"}  # they change nothing, and run before a node is a member
STEPS = {  # in the order of the upgrade
    "while it opens the log": {"at": 2, "path": "/raft/"},
    "during the election": {"at": 1, "calls": ["write"], "path": "/raft/metadata", "action": "after"},
    "while it replays the log": {"at": 2, "calls": ["write"], "path": "/state/data.mdb", "action": "torn"},
    "with the finalize command in its log": {"at": 1, "calls": ["rename"], "path": "/format"},
    "between the format file and the store": {"at": 1, "calls": ["rename"], "path": "/format", "action": "after"},
    "as soon as all serve": {"at": 0},
}


class Site:
    def __init__(self, t):
        addresses_take(t)
        self.t, (self.sink, ca_file) = t, smarthost(t)
        self.cluster = machines(t, "cluster1", ca_file)
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            node.configure("peer", listen=peer(node.number))

    def reset(self):
        """Puts the archive's data on the stopped machines."""
        folder = Path(unpacked(self.t, ARCHIVE))
        for node in self.nodes:
            if node.pid():
                node.kill()
            shutil.rmtree(node.data)
            (folder / node.name).rename(node.data)
        self.was = json.loads((folder / "was.json").read_text())
        for user in self.was["user list"]["users"]:
            del user["last_login_ms"]
        self.arrived_before = len(self.sink.arrivals)

    def arrived(self):
        return sorted((a.name, a.recipients, a.user) for a in self.sink.arrivals[self.arrived_before:])

    def interrupt(self, **point):
        """Starts all nodes, and kills them once one has died at that point, or all serve. Returns where the node died, if one did."""
        controls = [shim.Control(node.conf + ".control") for node in self.nodes]
        with contextlib.ExitStack() as stack:
            for node, control in zip(self.nodes, controls):
                control.arm(**point)
                stack.callback(shim.end, shim.spawn(control, self.t.build, node.dir, node.data, "--config", node.conf))
            wait_for(lambda: any(c.hits for c in controls) or all(node.ready() for node in self.nodes), 60,
                     "the nodes neither die nor serve", every=0.005)
        return next((control.last for control in controls if control.hits), None)

    def open_whole(self, readers=None, may_repeat=False):
        """may_repeat: a node may have died after it had sent the due message, and before it had recorded that."""
        for node in self.nodes:
            node.start()
        wait_for(lambda: all(node.ready() for node in self.nodes), 60, "the upgraded nodes do not serve")
        self.nodes[0].ctl("node", "remove", "node4", "--yes")  # the archive has an unused invitation
        self.cluster.wait_well()
        for node in self.nodes:
            formats = ask(node, "upgrade")
            check(formats["format"] == formats["newest"], f"{node.name} serves with {formats}")
        wait_for(lambda: len(queue(self.nodes[0])) == 2, 180, "the due message does not leave")
        arrived = self.arrived()
        copies = max(1, len(arrived)) if may_repeat else 1
        check(arrived == [("82", ["due@remote.example"], "us")] * copies, f"the smarthost got {arrived}")
        for node in readers or self.nodes[:1]:
            compare(node, self.was)
            no_disk_is_blamed(node, "an upgrade")
        self.cluster.verify()


def stored_format(node):
    return int(Path(node.data, "format").read_text().split()[0])


def greets(node, service):
    with contextlib.suppress(ConnectionRefusedError), socket.create_connection((node.host, node.port[service]), timeout=10):
        return True
    return False


def jobs_that_ran(node):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}/metrics", timeout=10) as response:
        return set(re.findall(r'(?m)^merlion_job_runs_total{name="(.*?)"} [1-9]', response.read().decode()))


def only_replicate(nodes, awaited):
    """They have a quorum, but wait for another member and say so."""
    for node in nodes:
        wait_for(lambda: f"waits for {awaited}:" in ask(node, "upgrade")["waiting"], 30, lambda: ask(node, "upgrade"), every=0.3)
    holds_for(lambda: not any(node.ready() or node.read_ready() for node in nodes), 2, "a node is ready with the old format")
    for node in nodes:
        check(not [service for service, *_ in devcluster.LISTENERS if greets(node, service)], f"{node.name} accepts clients")
        check({"watchdog"} <= jobs_that_ran(node) <= LOCAL_JOBS, f"{node.name} runs jobs: {jobs_that_ran(node)}")
        check(stored_format(node) == OLD_FORMAT, f"{node.name} has changed its format without the other member")
        check("upgrade-waiting" in dict(problems(node)), f"{node.name} has the problems {problems(node)}")
        fails(node, "not in service yet", "domain", "add", "early.example")


def late_node(site):
    first, second, late = site.nodes
    first.start()
    second.start()
    only_replicate([first, second], f"{late.name} (unreachable)")
    check(not site.arrived(), "the queue runs with the old format")
    site.open_whole(site.nodes)
    first.ctl("queue", "release", "--all")
    first.ctl("settings", "set", "queue.routes", ROUTE)  # without the hold on paused.example
    first.ctl("queue", "flush")
    wait_for(lambda: not queue(first), 60, "the queue does not empty")
    check([name for name, *_ in site.arrived()] == ["80", "81", "82"], f"the smarthost got {site.arrived()}")


def member_too_old(site):
    first, second, third = site.nodes
    old = Build(os.path.join(release(*EVERY_FORMAT), "maild"))
    first.start()
    second.start()
    site.cluster.env.update(old.env)
    third.start()
    del site.cluster.env["MERLION_LAUNCHER"]
    only_replicate([first, second], f"{third.name} (runs {old.version})")
    third.stop()
    site.open_whole()


def lost_node(site):
    """Its removal ends the wait. If it returns, it must not advise a recovery, which would make a second cluster."""
    first, second, lost = site.nodes
    first.start()
    second.start()
    wait_for(lambda: f"waits for {lost.name} (" in ask(first, "upgrade")["waiting"], 30, "the lost node is not awaited", every=0.3)
    preview = first.ctl("upgrade", "finalize", "--preview", ok=False)
    check("would be refused" in preview.stderr and "check.trusted" in preview.stdout, preview)
    first.ctl("node", "remove", lost.name, "--yes")
    wait_for(lambda: first.ready() and second.ready(), 60, "the upgrade still waits for the removed node")
    compare(second, site.was)
    lost.start()
    wait_for(lambda: "the cluster rejects it" in ask(lost, "upgrade")["waiting"], 30, lambda: ask(lost, "upgrade"), every=0.3)


def killed_at(site, steps):
    for step in steps:
        check(site.interrupt(**STEPS[step]) or not STEPS[step]["at"], f"no node was killed {step}")
    site.open_whole(may_repeat=True)


def run(t):
    site = Site(t)
    for part in late_node, member_too_old, lost_node:
        site.reset()
        part(site)
        t.say(part.__name__.replace("_", " "))
    for steps in [list(STEPS)] + ([] if t.quick else [[step] for step in STEPS]):
        site.reset()
        killed_at(site, steps)
        t.say(f"killed {'; '.join(steps)}")
    for _ in range(0 if t.quick else 10):
        site.reset()
        places = [site.interrupt(at=random.randint(1, 120), action=random.choice(["before", "after", "torn"])) for _ in range(3)]
        t.say(f"killed at {places}")
        site.open_whole(may_repeat=True)
