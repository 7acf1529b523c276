"""Nodes repack their metadata stores one at a time, under load and without a client noticing, but not without room, or if it is off.
A repack gives way to an operator's work."""
import datetime
import json
import pathlib
import re
import shutil

from support.cluster import check, wait_for
from support.health import holds_for
from support.ledger import Ledger
from support.load import Load
from support.mail import Imap
from support.mailctl import ask

BEGUN, DONE = (f'event={event} part="metadata store"' for event in ("repacking", "repacked"))


def job(node):
    return next(row for row in json.loads(node.ctl("node", "jobs", node.name, "--json").stdout)["jobs"] if row["name"] == "repack")


def size(node):
    return pathlib.Path(node.data, "state/data.mdb").stat().st_size


def waste_make(cluster, node=None):
    imap, names = Imap(node or cluster.nodes[0], cluster.users[0]), []
    while min(map(size, cluster.nodes)) < 3 << 20:
        names.append(f"{len(names):0200}")
        imap.do(f"CREATE {names[-1]}")
    for name in names:
        imap.do(f"DELETE {name}")
    imap.logout()


def times(node, event):
    return [datetime.datetime.fromisoformat(t) for t in re.findall(rf'time=(\S+)Z .*{event}', node.log_text())]


def one_at_a_time_under_load(t, cluster):
    ledger, idler = Ledger(), Imap(cluster.nodes[1], cluster.users[1])
    idler.select("INBOX")
    waste_make(cluster)
    before = [size(node) for node in cluster.nodes]
    with Load(cluster, ledger, smtp=1, append=1, pause=1) as load:
        wait_for(lambda: all(DONE in node.log_text() for node in cluster.nodes), 90, lambda: f"{[job(n) for n in cluster.nodes]}", 0.5)
        load.end()
        load.check()
    spans = sorted((times(node, BEGUN)[0], times(node, DONE)[0]) for node in cluster.nodes)
    check(all(earlier[1] < later[0] for earlier, later in zip(spans, spans[1:])), f"two nodes have repacked at once: {spans}")
    check(all(size(node) < bytes_ / 2 for node, bytes_ in zip(cluster.nodes, before)), f"{before} to {[size(n) for n in cluster.nodes]}")
    idler.do("NOOP")
    wait_for(lambda: all(job(node)["state"] == "idle" for node in cluster.nodes), 20, "a packed store is still due", 0.5)
    return ledger


def restarted(cluster, node, **values):
    node.stop()
    node.configure("store", **values)
    node.start()
    wait_for(node.read_ready, 60, f"{node.name} does not serve")


def lock(node):
    return ask(node, "cluster", "lock", "status")


def gives_way(cluster):
    """Repacks wait during a maintenance turn. The next turn does not wait for a repack, even one whose node has died."""
    first = cluster.nodes[0]
    first.ctl("node", "turn", "take")
    counts = [node.log_text().count(BEGUN) for node in cluster.nodes]
    waste_make(cluster, cluster.nodes[1])
    wait_for(lambda: all(job(node)["waits_for"] == "its turn" for node in cluster.nodes), 60, "no repack is due", 0.5)
    check(counts == [node.log_text().count(BEGUN) for node in cluster.nodes], "a node repacks during a maintenance turn")
    first.ctl("node", "undrain")
    check(ask(first, "cluster", "lock", "cancel")["canceled"] == "maintenance", "the turn is not canceled")
    holder = cluster.node(wait_for(lambda: lock(first)["holder"], 60, "no repack takes the lock", 0.01))
    holder.kill()
    other = next(node for node in cluster.nodes if node is not holder)
    holder.configure("store", repack_interval_s=0)  # so its lease stays
    holder.start()
    cluster.wait_well()
    wait_for(lambda: other.ctl("node", "ok-to-stop", ok=False).returncode == 0, 20, "a repack makes a stop unsafe", 0.3)
    other.ctl("node", "turn", "take")
    check(lock(holder)["kind"] == "maintenance", "the repack has kept the lock")
    other.ctl("node", "undrain")
    other.ctl("node", "turn", "cancel")
    restarted(cluster, holder, repack_interval_s=1)
    wait_for(lambda: all(job(node)["state"] == "idle" for node in cluster.nodes), 90, "repacks do not resume", 0.5)
    wait_for(lambda: not lock(first)["kind"], 20, "a repack that has ended keeps the lock", 0.5)


def guards(cluster):
    off, full, usual = cluster.nodes
    restarted(cluster, off, repack_interval_s=0)
    free = shutil.disk_usage(full.data).free >> 20
    restarted(cluster, full, disk_reserve_mb=free * 2 // 3)  # it accepts mail, but twice the reserve is not free
    counts = {node: node.log_text().count(DONE) for node in cluster.nodes}
    waste_make(cluster)
    wait_for(lambda: usual.log_text().count(DONE) > counts[usual], 60, "nodes that cannot repack keep the turn from one that can")
    wait_for(lambda: job(full)["waits_for"] == "disk space", 20, lambda: f"{job(full)}", 0.5)
    check(job(off)["state"] == "off", f"{job(off)}")
    holds_for(lambda: all(node.log_text().count(DONE) == counts[node] for node in (off, full)), 3, "a node repacks that must not")


def run(t):
    cluster = t.cluster(settings=["store.repack_interval_s=1"])
    cluster.add_users(2)
    ledger = one_at_a_time_under_load(t, cluster)
    cluster.verify()
    if not t.quick:
        gives_way(cluster)
    guards(cluster)
    ledger.check_all(cluster.nodes, t.say)
