"""A restored cluster fences the old nodes that boot later. A rehearsal beside a running cluster fences none."""
import contextlib
import json
import shutil
import subprocess

from support.cluster import Failure, check, wait_for
from support.mailctl import partly, queue
from support.restore import restore
from support.sink import Behaviour, Sink
from support.submit import Submit, message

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
    sink = Sink("later.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
    t.cleanups.append(sink.end)
    first.ctl("settings", "set", "queue.hosts", f"later.example 127.0.0.1:{sink.port}")
    user, = cluster.add_users(1)
    first.ctl("backup", "run", backup, "--plain")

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
    wait_for(old[0].ready, 60, "the restarted node does not serve")
    s = Submit(old[0], user)
    s.send(user, ["dan@later.example"], message("stranded", user, "dan@later.example"))
    s.close()
    serve("queued.example")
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
    token = json.loads(first.ctl("node", "add", old[0].name, f"{old[0].host}:{old[0].port['peer']}", "--json").stdout)["token"]
    first.stop()
    for node in old:
        node.start()
    for node in old:
        wait_for(lambda: "fenced" in node.ctl("status", ok=False).stderr, 30, f"{node.name} has forgotten that it is fenced")
        check(not node.ready(), f"{node.name} serves")
    r = subprocess.run([f"{cluster.build}/maild", "join", "--check", "--config", old[0].conf], input=token, text=True, capture_output=True)
    check(r.returncode == 1 and "without this node" in r.stdout + r.stderr, f"a fenced node passes for a member: {r}")
    t.say("the old nodes stay fenced")

    salvaged = t.folder("salvaged")
    old[0].ctl("backup", "run", salvaged, "--plain")
    first.start()
    wait_for(first.ready, 60, "the restored node does not serve")
    said = partly(first, "backup", "restore", salvaged, "--since", "2020-01-01 00:00 UTC", "--yes")
    check("Queued messages that were left out: 1." in str(said["incomplete"]) and not queue(first), said)
    first.ctl("backup", "restore", salvaged, "--since", "2099-01-01 00:00 UTC", "--yes")
    t.say("a salvage counts the queued mail that only the fenced node has")
