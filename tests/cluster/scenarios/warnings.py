"""mailctl warns of what a new user inherits, of limits that differ between nodes, and of a single copy after a recovery."""
import json
import os
import subprocess

from support.cluster import PASSWORD, check, wait_for


def warns(cluster, text):
    return any(text in p for p in cluster.status()["problems"])


def restart(node, section, **values):
    node.stop()
    node.configure(section, **values)
    node.start()


def invite(member, new):
    return json.loads(member.ctl("node", "add", new.name, f"{new.host}:{new.port['peer']}", "--json").stdout)["token"] + "\n"


def inherited(node, other):
    """The references to an alias can outlive it, unlike those to a user."""
    def add(*words):
        return node.ctl("user", "add", *words, "--password-stdin", text=PASSWORD + "\n").stdout
    user = "former@example.sg"
    node.ctl("alias", "add", user, other)
    node.ctl("alias", "add", "sales@example.sg", user)
    node.ctl("alias", "add", "all@example.sg", "sales@example.sg")
    node.ctl("alias", "add", "tagged@example.sg", user.replace("@", "+tag@"))
    node.ctl("alias", "add", "unrelated@example.sg", "user2@example.sg")
    node.ctl("domain", "add", "other.example", "--catch-all", user)
    node.ctl("settings", "set", "postmaster", "all@example.sg")
    said = node.ctl("alias", "remove", user, "--keep-references", "--yes").stdout
    check("The alias sales@example.sg still points to this address." in said, "alias remove names no alias")
    found = sorted((r["kind"], r["name"]) for r in json.loads(add(user.upper(), "--json"))["inherits"])
    check(found == [("alias", "all@example.sg"), ("alias", "sales@example.sg"), ("alias", "tagged@example.sg"),
                    ("catch-all", "other.example"), ("setting", "postmaster")], f"inherits: {found}")
    check("The alias sales@example.sg now has no target" in node.ctl("user", "remove", user, "--yes").stdout, "user remove names no alias")
    node.ctl("alias", "add", user, other)
    node.ctl("alias", "add", "sales@example.sg", user)
    node.ctl("alias", "remove", user, "--keep-references", "--yes")
    check("The alias sales@example.sg already points to this address" in add(user), "user add names no alias")
    check(json.loads(add("new@example.sg", "--json"))["inherits"] == [], "an unused address inherits something")


def single_copy(cluster, node, lost):
    def one_copy():
        wait_for(node.ready, 30, f"{node.name} does not serve")
        return warns(cluster, "only one copy")

    def maild(n, *words):
        subprocess.run([os.path.join(cluster.build, "maild"), *words, "--config", n.conf], check=True, stdout=subprocess.DEVNULL)
    for n in cluster.nodes:
        n.stop()
    maild(node, "recover", "--lead")
    node.start()
    check(one_copy(), "no warning after maild recover")
    restart(node, "peer", voters=1)
    check(not one_copy(), "a warning despite voters = 1")
    restart(node, "peer", voters=None)
    token = invite(node, lost)
    check(one_copy(), "no warning after a restart and an invitation")
    maild(lost, "reset", "--yes")
    lost.start()
    lost.ctl("cluster", "join", text=token)
    wait_for(lambda: not one_copy(), 30, "a warning despite a second copy")


def unfiltered(node):
    """The nodes that the notice names. None while a node does not answer, as the notice then leaves it out."""
    status = node.cluster.status(node)
    if not all(m["duties"] for m in status["members"]):
        return None
    return [sorted(n["nodes"]) for n in status["notices"] if n["code"] == "no-spam-filter"]


def filter_notice(node):
    """It is no problem, and can be silenced."""
    said, status = node.ctl("status").stdout, node.cluster.status(node)
    check("Notice: node1: no spam filter." in said and not status["problems"] + status["codes"], f"{said}{status}")
    node.ctl("settings", "set", "filter.expected", "no")
    said = node.ctl("status").stdout
    check("no spam filter" not in said and unfiltered(node) == [], f"a notice despite filter.expected no: {said}")
    node.ctl("settings", "set", "filter.expected", "yes")


def filter_notice_of_others(first, second):
    def named(*names):
        wait_for(lambda: unfiltered(first) == [list(names)], 30, lambda: f"the notice names {unfiltered(first)}, not {names}")

    named("node1", "node2")
    restart(second, "node", clients="no")
    named("node1")
    restart(second, "node", clients=None)
    named("node1", "node2")


def run(t):
    cluster = t.cluster(nodes=1, settings=["store.disk_reserve_mb=256"])
    first = cluster.nodes[0]
    first.ctl("status")  # a cluster that was set up as a single node is well
    filter_notice(first)
    inherited(first, cluster.add_users(2)[0])
    cluster.machines_add(1)
    second = cluster.nodes[1]
    second.configure("store", state_max_mb=900)
    second.start()
    second.ctl("cluster", "join", "--wait", text=invite(first, second))
    wait_for(lambda: warns(cluster, "state_max_mb differs between nodes (node1 none, node2 900)"), 30, lambda: str(cluster.status()))
    check(not warns(cluster, "message_size_mb"), "a warning of equal limits")
    filter_notice_of_others(first, second)
    single_copy(cluster, first, second)
