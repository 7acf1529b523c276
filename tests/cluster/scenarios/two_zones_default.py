"""acknowledge.zones by default: two zones are required from finalize on, while the voters are in exactly two."""
import json

from support import upgrading
from support.addresses import SENDER
from support.cluster import check, wait_for
from support.health import holds_for, wait_readiness
from support.mail import Smtp
from support.mailctl import ask
from support.members import remove
from support.zones import ACKNOWLEDGED, READ_ONLY, READY, REFUSED, message, smtp_outcome, wait_required


def states_cost(result):
    return any("mail is deferred" in note and "tiebreaker" in note for note in result.get("notes", []))


def join(first, node, zone):
    """Returns whether node add and cluster join state the cost of two zones."""
    invitation = ask(first, "node", "add", node.name, f"{node.host}:{node.port['peer']}")
    node.configure("node", zone=zone)
    node.start()
    wait_for(lambda: "not a member" in node.ctl("status", ok=False).stderr, 30, f"{node.name} does not start")
    joined = ask(node, "cluster", "join", text=invitation["token"] + "\n")
    first.cluster.wait_well()
    return states_cost(invitation), states_cost(joined)


def zone_set(node, zone):
    node.stop()
    node.configure("node", zone=zone)
    node.start()
    node.cluster.wait_well()


def without_zone(node):
    return [name for notice in node.cluster.status(node)["notices"] if notice["code"] == "zone-missing" for name in notice["nodes"]]


def deliver(node, name):
    return smtp_outcome(Smtp(node), SENDER, node.cluster.users[0], message(name))


def layouts(t):
    cluster = t.cluster(nodes=2)
    cluster.add_users(1)
    cluster.machines_add(2)
    first, second, third, fourth = cluster.nodes
    zone_set(first, "a")
    wait_required([first, second], 1)
    check(join(first, third, "b") == (True, True), "the commands that add a second zone do not state its cost")
    wait_for(lambda: without_zone(first) == [second.name], 30, "status does not say that the rule is off")
    zone_set(second, "a")
    wait_required([first, second, third], 2)
    check(not without_zone(first), "the notice outlasts its cause")
    run = ask(first, "cluster", "restart", "--settle", "0")
    check(run["state"] == "done" and states_cost(run), f"the rolling restart: {run}")
    verdict = third.ctl("node", "ok-to-stop", "--json", ok=False)
    check([risk["code"] for risk in json.loads(verdict.stdout)["risks"]] == ["zones"], f"ok-to-stop: {verdict.stdout}")
    check(ask(third, "node", "turn", "take")["self"], "the only voter of a zone does not get the turn")
    third.stop()
    wait_readiness([first, second], READ_ONLY)
    check(deliver(first, "deferred") == REFUSED, "one zone accepts mail")
    third.start()
    first.ctl("node", "turn", "cancel")
    cluster.wait_well()
    t.say("with two zones, a restart and a turn go ahead, and mail is deferred meanwhile")

    join(first, fourth, "c")
    wait_required(cluster.nodes, 1)
    check(states_cost(ask(first, "node", "role", fourth.name, "standby", "--wait")), "node role does not state the cost")
    wait_required(cluster.nodes, 2)
    t.say("a third zone ends the rule, but only if it votes")

    third.kill()
    holds_for(lambda: cluster.status(first)["zones"]["required"] == 2, 1, "the rule ends with an outage")
    notes = remove(first, third, "--wait")["notes"]
    check(any("in one zone" in note for note in notes), f"the removal does not say that the rule ends: {notes}")
    wait_required([first, second], 1)
    fourth.kill()
    wait_readiness([first, second], READY)
    check(deliver(first, "accepted") == ACKNOWLEDGED, "voters in one zone wait for a far standby")
    t.say("after the removal of a lost zone, the other accepts mail, also without its far standby")


def finalizing(t):
    cluster = upgrading.previous_cluster(t, nodes=2, settings=["node.zone=a"])
    first, second = cluster.nodes
    second.configure("node", zone="b")
    first.ctl("settings", "set", "acknowledge.zones", "1")
    upgrading.upgrade(cluster)
    check("two-zones" not in upgrading.affected(first), "finalize would override the stored choice")
    first.ctl("settings", "set", "acknowledge.zones", "")
    wait_for(lambda: "two-zones" in upgrading.affected(first), 30, "finalize does not state the cost")
    wait_required(cluster.nodes, 1)
    upgrading.finalize(cluster)
    wait_required(cluster.nodes, 2)
    t.say("the rule begins at finalize, which says so")


def run(t):
    layouts(t)
    with t.part("finalize"):
        finalizing(t)
