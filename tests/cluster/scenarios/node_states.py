"""mailctl status reports a cluster whose nodes are all drained, and has no figures for a node that does not answer."""
from support.alerts import alert_list
from support.cluster import check, wait_for
from support.health import problems, wait_no_problem, wait_problem

FIGURES = ("applied", "lag", "missing", "lost", "uptime_ms")


def codes(node):
    return [code for code, _ in problems(node) if code.startswith("no-node-")]


def drain(asked, node):
    asked.ctl("node", "drain", node.name, "--yes")
    wait_for(lambda: asked.cluster.members(asked)[node.name]["state"] == "draining", 30, f"{node.name} is not drained")


def drained(cluster):
    first, second, third = cluster.nodes  # the third sends no mail
    drain(first, first)
    check(not codes(first), f"with two nodes in service: {problems(first)}")
    drain(first, second)
    check(codes(first) == ["no-node-sends"], f"with no sender in service: {problems(first)}")
    drain(first, third)
    check("is drained" in wait_problem(first, "no-node-serves", 5)[0] and codes(first) == ["no-node-serves"], problems(first))
    wait_for(lambda: first.ctl("status", ok=False).returncode == 1, 30, "status does not exit with 1")
    first.ctl("settings", "set", "alert.delay_s", "1")
    wait_for(lambda: any(a["severity"] == "page" and "still drained" in a["title"] for a in alert_list(first)["alerts"]), 30,
             lambda: f"the alerts are {alert_list(first)}", every=0.3)
    check(codes(first) == ["no-node-serves"], f"after the alert's delay: {problems(first)}")
    for node in cluster.nodes:
        node.ctl("node", "undrain")
    wait_no_problem(first, "no-node-serves", "no-node-sends")


def silent(cluster):
    leader, node = cluster.leader(), cluster.follower()
    check(None not in map(cluster.members(leader)[node.name].get, FIGURES), "a healthy node lacks figures")
    node.pause()
    member = cluster.members(leader)[node.name]
    node.resume()
    check(member["state"] != "ok" and all(member[key] is None for key in FIGURES), f"a paused node is shown as {member}")


def run(t):
    cluster = t.cluster(settings=["queue.deliveries=10"])
    third = cluster.nodes[2]
    third.stop()
    third.configure("queue", deliveries=0)
    third.start()
    cluster.wait_well()
    drained(cluster)
    cluster.wait_well()
    silent(cluster)
