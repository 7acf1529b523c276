"""Of a rolling restart, a failover drill and a maintenance turn, one runs at a time, also when they start at once, in a cluster with
the previous release, and across finalizing. The scenario `repack` has the pairs with a repack."""
import itertools
import json
import os
import subprocess

from support import upgrading
from support.cluster import check, wait_for
from support.mailctl import ask, fails, outcome
from support.probe import server_setting, trusting_cluster

REFUSED = 5
COMMANDS = {"maintenance": "node turn take", "restart": "cluster restart --settle 1h", "drill": "cluster drill --yes"}
REFUSALS = {"maintenance": ("has the turn", "is in maintenance"), "restart": ("rolling restart is",), "drill": ("drill is running",)}


def begin(node, kind):
    return subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, *COMMANDS[kind].split()],
                            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


def is_accepted(mailctl):
    """For a restart or drill, mailctl would go on waiting."""
    with mailctl:
        said = mailctl.stderr.readline()
        if said.startswith("Started"):
            mailctl.kill()
            return True
        check(mailctl.wait(120) in (0, REFUSED), said)
        return mailctl.returncode == 0


def lock(node):
    return ask(node, "cluster", "lock", "status")


def risks(node, name):
    return [risk["code"] for risk in json.loads(node.ctl("node", "ok-to-stop", name, "--json", ok=False).stdout)["risks"]]


def settle(cluster):
    """Until a drill would be accepted, which asks for the most."""
    def refusal():
        for node in cluster.nodes:
            node.ctl("node", "undrain", ok=False)
        r = cluster.nodes[0].ctl("cluster", "drill", "--preview", "--json", ok=False)
        return json.loads(r.stdout)["refusal"] if r.stdout else r.stderr
    wait_for(lambda: not refusal(), 120, refusal, every=0.3)


def patiently(node, *words):
    """The node may be restarting."""
    return json.loads(wait_for(lambda: node.ctl(*words, "--json", ok=False).stdout, 60, f"{words} fails", every=0.2))


def cancel(cluster, kind):
    node = cluster.nodes[0]
    check(patiently(node, "cluster", "lock", "status")["kind"] == kind, f"the lock is not that of the {kind}")
    check(patiently(node, "cluster", "lock", "cancel")["canceled"] == kind, f"the {kind} is not canceled")
    if kind != "maintenance":
        run = patiently(node, "cluster", kind, "status")
        check(run["state"] == "canceled" and not {"id", "name", "renewed"} & set(run), run)
    check(patiently(node, "cluster", "lock", "status")["kind"] is None, "the lock is still held")


def is_refused(node, kind, holder):
    """Also false while the node restarts."""
    r = node.ctl(*COMMANDS[kind].split(), ok=False, timeout=60)
    return r.returncode == REFUSED and any(text in r.stderr for text in REFUSALS[holder])


def in_turn(t, cluster, taker, others):
    for holder in COMMANDS:
        settle(cluster)
        wait_for(lambda: is_accepted(begin(taker, holder)), 60, f"no {holder} begins", every=0.5)
        for node, kind in itertools.product(others, COMMANDS):
            wait_for(lambda: is_refused(node, kind, holder), 60, f"{node.name} does not refuse a {kind} during a {holder}")
        said = patiently(cluster.nodes[0], "node", "ok-to-stop")
        check(holder in [risk["code"] for risk in said["risks"]], f"ok-to-stop overlooks the {holder}: {said}")
        cancel(cluster, holder)
    t.say(f"what {taker.name} has begun holds off {[node.name for node in others]}")


def at_once(t, cluster, pairs, nodes):
    for kinds in pairs:
        settle(cluster)
        started = [begin(node, kind) for node, kind in zip(nodes, kinds)]
        accepted = [kind for kind, mailctl in zip(kinds, started) if is_accepted(mailctl)]
        check(len(accepted) <= 1, f"both were accepted: {accepted}")
        for kind in accepted:
            cancel(cluster, kind)
    t.say(f"{[node.name for node in nodes]} were never both accepted")


def overdue_and_removed(t, cluster):
    first, second, holder = cluster.nodes
    settle(cluster)
    check(outcome(first, "cluster", "lock", "cancel")["canceled"] is None and not risks(first, first.name), "a free lock is a risk")
    holder.ctl("node", "turn", "take", "--expect", "0")
    check(lock(first)["holder"] == holder.name and "maintenance" not in risks(first, holder.name), "the holder may not stop")
    holder.kill()
    wait_for(lambda: "maintenance-overdue" in cluster.status(first)["codes"], 60, "nobody is told", every=0.3)
    fails(second, f"{holder.name} has the turn", "node", "turn", "take", "--allow-outage")
    first.ctl("node", "remove", holder.name, "--yes", "--force")
    wait_for(lambda: lock(first)["kind"] is None, 60, "a removed node keeps the lock")
    t.say("a maintenance turn outlasts its deadline, but not its holder's membership")


def probed(t, **options):
    cluster = trusting_cluster(t, **options)
    first = cluster.nodes[0]
    for name, value in ("clients.server", server_setting(first)), ("probe.via", "local"), ("probe.interval_s", "1"), ("probe", "yes"):
        first.ctl("settings", "set", name, value)
    return cluster


def upgrade(t):
    cluster = probed(t, env=upgrading.previous_build().env)
    first, second, old = cluster.nodes
    upgrading.upgrade(cluster, [first, second])
    in_turn(t, cluster, old, [first])
    in_turn(t, cluster, second, [first, old])
    for nodes in [first, second], [second, old]:
        at_once(t, cluster, itertools.permutations(COMMANDS, 2), nodes)
    upgrading.upgrade(cluster, [old])
    settle(cluster)
    second.ctl("node", "turn", "take")
    upgrading.finalize(cluster)
    check(lock(first)["holder"] == second.name and is_refused(first, "restart", "maintenance"), "finalizing has freed the lock")
    second.ctl("node", "turn", "return")
    check(lock(first)["kind"] is None, "the turn from before finalizing cannot be returned")
    t.say("a turn outlasts finalizing")


def run(t):
    cluster = probed(t)
    in_turn(t, cluster, cluster.nodes[1], cluster.nodes[2:])
    pairs = itertools.combinations(COMMANDS, 2) if t.quick else itertools.product(COMMANDS, repeat=2)
    at_once(t, cluster, pairs, cluster.nodes[1:])
    overdue_and_removed(t, cluster)
    if not t.quick:
        upgrade(t)
