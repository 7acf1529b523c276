"""After a crash, a node with a large store serves during its integrity check only if the cluster needs it."""
import os
import pathlib
import signal

from support import disks
from support.cluster import check, wait_for
from support.health import get, holds_for, wait_no_problem, wait_problem
from support.ledger import Ledger
from support.load import Load
from support.state_corruption import DEFERRED, FULL, corrupt_records, heals, is_suspect, starts

PROBLEM, CRASHES_MAX = "integrity-check", 4


def fault(node, name):
    """See check_faults.c."""
    return pathlib.Path(f"{node.conf}.{name}")


def wait_exit(node):
    wait_for(lambda: not node.pid(), 60, f"{node.name} does not exit")


def crash(*nodes):
    for node in nodes:
        fault(node, "hold").touch()
        node.signal(signal.SIGABRT)
    for node in nodes:
        wait_exit(node)


def start_unchecked(node):
    since = len(node.log_text())
    node.start()
    check(DEFERRED in node.log_text()[since:], f"the check delays the start: {node.log_tail()}")


def deliver(cluster, ledger):
    wanted = len(ledger.acked) + 10
    with Load(cluster, ledger, smtp=2, append=1, pause=0.01) as load:
        wait_for(lambda: len(ledger.acked) >= wanted, 60, "no mail is accepted")
        load.end()


def serves_once_it_is_needed(cluster, ledger):
    node, leader = cluster.follower(), cluster.leader()
    crash(node)
    start_unchecked(node)
    wait_problem(leader, PROBLEM)
    wait_for(lambda: "checking its data" in get(node, "/readyz")[1], 60, "/readyz does not name the check")
    holds_for(lambda: not node.ready(), 3, "the node serves although the others can")
    check(cluster.members()[node.name]["state"] == "starting", "its listeners are open")
    leader.kill()
    wait_for(node.ready, 60, "the node does not serve although the quorum needs it")
    deliver(cluster, ledger)
    leader.start()


def all_crash(cluster, ledger):
    crash(*cluster.nodes)
    for node in cluster.nodes:
        start_unchecked(node)
    wait_for(lambda: sum(n.ready() for n in cluster.nodes) >= 2, 60, "no majority serves")
    deliver(cluster, ledger)
    wait_problem(cluster.nodes[0], PROBLEM)
    for node in cluster.nodes:
        fault(node, "hold").unlink()
    wait_no_problem(cluster.nodes[0], PROBLEM)
    cluster.wait_well()
    wait_for(lambda: not any(os.path.exists(os.path.join(n.data, "unchecked")) for n in cluster.nodes), 60, "the marker outlives the check")


def corruption_is_repaired(t, cluster):
    node = cluster.follower()
    crash(node)
    corrupt_records(node)
    start_unchecked(node)
    fault(node, "hold").unlink()
    wait_exit(node)
    heals(t, cluster, node, ["state"], starts(node, FULL, "corruption"), "corruption found after a crash")


def single_node(node):
    for _ in range(CRASHES_MAX - 1):
        crash(node)
        start_unchecked(node)
    wait_for(node.ready, 60, "the only node does not serve")
    node.kill()
    start_unchecked(node)
    wait_problem(node, PROBLEM)
    crash(node)
    starts(node, FULL, "repeated crashes")
    wait_for(node.ready, 60, "the only node does not serve")
    fault(node, "crash").touch()
    node.ctl("domain", "add", "example.org", ok=False)
    wait_exit(node)
    check(is_suspect(node), "a crash inside LMDB does not count as a sign of damage")
    fault(node, "crash").unlink()
    starts(node, FULL, "a crash inside LMDB")


def run(t):
    options = {"settings": ["store.start_check_mb=0"], "env": disks.preload(t, "check_faults", 'CHECK_FAULTS="$3"')}
    cluster, ledger = t.cluster(**options), Ledger()
    cluster.add_users(2)
    deliver(cluster, ledger)
    serves_once_it_is_needed(cluster, ledger)
    all_crash(cluster, ledger)
    corruption_is_repaired(t, cluster)
    cluster.verify()
    ledger.check_all(cluster.nodes, t.say)
    single_node(t.cluster(nodes=1, **options).nodes[0])
