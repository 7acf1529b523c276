"""Mail flows while the journal and systemd do not read. A hung worker is named and avoided; with all hung, the node is not ready."""
import contextlib
import os
import re
import socket
import subprocess

from support import machine
from support.cluster import check, wait_for
from support.health import get, side_by_side, wait_metric, wait_no_problem, wait_problem, wait_readiness
from support.ledger import make_message
from support.mail import Smtp
from support.smtp import send

DROPPED = "merlion_log_dropped_lines_total"


def deliver(node):
    send(Smtp(node), "friend@elsewhere.example", node.cluster.users, make_message(os.urandom(8).hex(), 1000))


def fill(sock):
    with contextlib.suppress(BlockingIOError):
        while True:
            sock.send(b"\n" * 512, socket.MSG_DONTWAIT)


def start_stalled(t, node):
    """Starts the node with a full journal socket and a full notification socket. Returns the process and the journal's two ends."""
    journal, stderr = socket.socketpair()
    manager, other = (socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) for _ in range(2))
    t.cleanups += [s.close for s in (journal, stderr, manager, other)]
    manager.bind(os.path.join(node.dir, "notify"))
    other.connect(manager.getsockname())
    fill(other)
    fill(stderr)
    env = dict(node.cluster.env, NOTIFY_SOCKET=manager.getsockname(), WATCHDOG_USEC="60000000")
    process = subprocess.Popen([os.path.join(t.build, "maild"), "--config", node.conf], env=env, stdin=subprocess.DEVNULL,
                               stdout=stderr, stderr=stderr)
    with open(os.path.join(node.dir, "pid"), "w") as f:
        f.write(str(process.pid))
    wait_for(node.ready, 60, "the node does not start while nothing reads its log")
    return process, journal, stderr


def overflow(node):
    """Each reload logs a warning for each empty unknown section."""
    def drops():
        node.reload()
        return node.metric(DROPPED)
    with open(node.conf, "a") as f:
        f.write("\n" + "[unknown]\n" * 100)
    wait_for(drops, 120, "no line is dropped", every=0.005)


def stalled_readers(t, node):
    node.stop()
    process, journal, stderr = start_stalled(t, node)
    overflow(node)
    deliver(node)
    wait_problem(node, "log-dropping")
    journal.settimeout(60)
    with journal.makefile() as lines:
        counts = (int(m[1]) for line in lines if (m := re.search(r'"log lines dropped" lines=(\d+)', line)))
        reported = 0
        while reported < node.metric(DROPPED):
            reported += next(counts)
    check(reported == node.metric(DROPPED), f"the log reports {reported} dropped lines, and the metric {node.metric(DROPPED)}")
    wait_no_problem(node, "log-dropping")
    fill(stderr)
    process.terminate()
    check(process.wait(60) == 0, f"the node exits with {process.returncode}")
    t.say(f"a node starts, serves and stops while nothing reads its log, and reports {reported} dropped lines")


def hung_workers(t, node):
    with machine.hung_worker(node, 0):
        texts = wait_problem(node, "worker-hung")
        check("1 of its 2" in texts[0], f"mailctl status says {texts}")
        wait_metric(node, "workers_hung", lambda value: value == 1)
        wait_readiness([node], (200, 200))
        for _ in range(4):
            deliver(node)
        with machine.hung_worker(node, 1):
            wait_readiness([node], (503, 503))
            check("worker" in get(node, "/readyz")[1], "/readyz does not give the cause")
    wait_readiness([node], (200, 200))
    wait_no_problem(node, "worker-hung")
    deliver(node)
    t.say("a hung worker is named and gets no clients; a node is not ready while all are hung")


def run(t):
    first, second = t.cluster(nodes=1), t.cluster(nodes=1, env=machine.environment(t), settings=["limits.workers=2"])
    for cluster in first, second:
        cluster.add_users(1)
    side_by_side(lambda: stalled_readers(t, first.nodes[0]), lambda: hung_workers(t, second.nodes[0]))
