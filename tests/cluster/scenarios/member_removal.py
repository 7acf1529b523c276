"""A node can be switched off as soon as `node remove` has reported its removal, down to the last node."""
from support.cluster import UNAVAILABLE, check, wait_for
from support.health import lead
from support.members import remove


def serves_without(node, survivor):
    node.kill()
    wait_for(lambda: survivor.ctl("settings", "set", "password.length", "12", ok=False).returncode == 0, 60,
             f"no quorum without {node.name}", every=0.3)


def uncommitted(t):
    """The leader rejects the removed node, but cannot commit the new configuration without the paused one."""
    cluster = t.cluster()
    leader, paused, leaving = cluster.nodes

    def attempt():
        paused.resume()
        cluster.wait_well()
        lead(leader)
        paused.pause()
        r = leaving.ctl("node", "remove", leaving.name, "--yes", "--force", "--wait", "--timeout", "10", ok=False)
        return "lose its quorum" not in r.stderr and "try again" not in r.stderr and r
    r = wait_for(attempt, 90, "the leader always notices the pause first")
    check(r.returncode == UNAVAILABLE and "Removed" not in r.stdout, f"before the commit: {r.stdout}{r.stderr}")
    for node in cluster.nodes:
        node.kill()
    t.say("--wait on the removed node does not take one rejection for the commit")


def run(t):
    uncommitted(t)
    first, second, third = t.cluster().nodes
    for asked, node in (third, third), (first, second):
        lead(node)
        result = remove(asked, node, "--wait")
        serves_without(node, first)
        check(not {"reconfiguring", "incomplete"} & set(result) and not result.get("notes"), f"a warning after the wait: {result}")
    first.stop()
    t.say("--wait: a leader that removes itself, and one that the last follower removes")

    cluster = t.cluster(nodes=2)
    first, second = cluster.nodes
    wait_for(lambda: cluster.members(first)[second.name]["role"] == "voter", 30, "the second node does not vote", every=0.3)
    if remove(first, second).get("reconfiguring"):
        wait_for(lambda: not cluster.status(first)["reconfiguring"], 60, "the removal is not committed", every=0.3)
    serves_without(second, first)
    t.say("without --wait, the result says whether the node may still vote")
