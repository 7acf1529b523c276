"""A restored cluster fences the old nodes that boot later. A rehearsal beside a running cluster fences none."""
import contextlib
import json
import shutil
import subprocess

from support.cluster import Failure, check, wait_for
from support.restore import restore

FENCED = "given up as lost"


def restore_on(node, backup):
    node.kill()
    shutil.rmtree(node.data)
    restore(node.cluster, node, backup)
    node.start()
    wait_for(node.ready, 60, "the restored node does not serve")


def run(t):
    cluster, backup = t.cluster(), t.folder("backup")
    first, *old = cluster.nodes
    first.ctl("backup", backup, "--plain")

    def serve(domain):
        wait_for(lambda: old[0].ctl("domain", "add", domain, ok=False).returncode == 0, 60, "the running cluster has stopped")
        wait_for(lambda: domain in old[1].ctl("domain", "list", ok=False).stdout, 60, "a node of the running cluster has stopped")

    restore_on(first, backup)
    for node in old:
        wait_for(lambda: "TLS handshake" in node.log_text(), 30, lambda: f"{node.name} does not dial the copy: {node.log_tail()}")
    serve("rehearsed.example")
    old[0].stop()
    old[0].start()
    serve("restarted.example")
    check(not any(FENCED in node.log_text() for node in old), "a rehearsal has fenced a node")
    t.say("a rehearsal at a member's address fences no node")

    for node in old:
        node.kill()
    restore_on(first, backup)
    for node in old:
        seen = len(node.log_text())
        with contextlib.suppress(Failure):  # it may exit before dev/cluster sees it run
            node.start()
        wait_for(lambda: not node.pid(), 30, lambda: f"{node.name} is not fenced: {node.log_tail()}")
        said = node.log_text()[seen:]
        check(FENCED in said and "serving clients" not in said, f"{node.name} is not fenced in time: {said}")
    token = json.loads(first.ctl("member", "add", old[0].name, f"{old[0].host}:{old[0].port['peer']}", "--json").stdout)["token"]
    first.stop()
    for node in old:
        node.start()
    for node in old:
        wait_for(lambda: "fenced" in node.ctl("status", ok=False).stderr, 30, f"{node.name} has forgotten that it is fenced")
        check(not node.ready(), f"{node.name} serves")
    r = subprocess.run([f"{cluster.build}/maild", "join", "--check", "--config", old[0].conf], input=token, text=True, capture_output=True)
    check(r.returncode == 1 and "without this node" in r.stdout + r.stderr, f"a fenced node passes for a member: {r}")
    t.say("the old nodes stay fenced")
