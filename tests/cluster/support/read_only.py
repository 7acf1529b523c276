"""Turns on reading without a quorum, and asks which node serves."""
import json

from support.cluster import wait_for

SETTINGS = ["peer.quorum_timeout_s=3", "limits.password_cost=1"]


def state(node, *words):
    return json.loads(node.ctl("node", "read-only", *words, "--json").stdout)


def wait_serving(*nodes):
    """Returns the only one that serves."""
    wait_for(lambda: [state(n)["serving"] for n in nodes].count(True) == 1, 30, lambda: f"{[state(n) for n in nodes]}", every=0.2)
    return next(n for n in nodes if state(n)["serving"])


def turn_on(cluster, level):
    node = cluster.leader()
    node.ctl("settings", "set", "quorum_loss.read", level)
    work = [(node, 'merlion_job_runs_total{name="jmap-indexes"}'), *((n, "merlion_read_barriers_total") for n in cluster.nodes)]
    before = {(n, name): n.metric(name) for n, name in work}
    wait_for(lambda: all(n.metric(name) >= count + 4 for (n, name), count in before.items()), 30, "the nodes do not get ready", every=0.2)
