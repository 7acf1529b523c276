"""Two load balancers with the shipped haproxy.cfg and keepalived.conf: the address follows the one that works. An election does not
make the remaining nodes fail their health checks."""
import os
import signal
import subprocess
import sys
from pathlib import Path

from support.cluster import TOP, Skipped, check, wait_for
from support.health import get, wait_readiness


class Machine:
    """A network namespace, which lives as long as its HAProxy."""

    def __init__(self, t, number):
        self.t, self.address, self.folder = t, f"192.0.2.{number}", Path(t.folder(f"balancer{number}"))
        config = self.folder / "haproxy.cfg"
        config.write_text(Path(TOP, "deploy", "haproxy.cfg").read_text().replace("maxconn 40000", "maxconn 1000"))
        self.haproxy = self.start("unshare", "--net", "sh", "-c", f"ip link set lo up && exec /usr/sbin/haproxy -db -f {config}")
        namespace = f"/proc/{self.haproxy.pid}/ns/net"
        wait_for(lambda: os.readlink(namespace) != os.readlink("/proc/thread-self/ns/net"), 30, "there is no namespace")
        self.enter = ["nsenter", f"--net={namespace}"]

    def start(self, *command):
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        self.t.cleanups.append(lambda: (os.killpg(process.pid, signal.SIGKILL), process.wait()))
        return process

    def ip(self, words):
        return subprocess.check_output([*self.enter, "ip", *words.split()], text=True)

    def share_with(self, other):
        self.ip(f"address add {self.address}/24 dev eth0")
        self.ip("link set eth0 up")
        config, text = self.folder / "keepalived.conf", Path(TOP, "deploy", "keepalived.conf").read_text()
        config.write_text(text.replace("THIS=192.0.2.8", f"THIS={self.address}").replace("OTHER=192.0.2.9", f"OTHER={other.address}"))
        self.keepalived = self.start(*self.enter, "/usr/sbin/keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
                                     "-f", config, "-p", self.folder / "pid", "-r", self.folder / "vrrp.pid")

    def has_address(self):
        return "192.0.2.10/" in self.ip("address show eth0")


def address_moves(t):
    first, second = Machine(t, 8), Machine(t, 9)
    first.ip(f"link add eth0 type veth peer name eth0 netns {second.haproxy.pid}")
    first.share_with(second)
    second.share_with(first)
    wait_for(lambda: first.has_address() != second.has_address(), 60, lambda: (first.folder / "log").read_text()[-2000:], every=0.3)
    if second.has_address():
        first, second = second, first
    first.haproxy.send_signal(signal.SIGSTOP)
    wait_for(lambda: second.has_address() and not first.has_address(), 60, "a frozen HAProxy keeps the address", every=0.3)
    first.haproxy.send_signal(signal.SIGCONT)
    os.killpg(second.keepalived.pid, signal.SIGSTOP)
    wait_for(first.has_address, 60, "a silent machine is not replaced", every=0.3)
    t.say("the address leaves a frozen HAProxy and a silent machine")


def node_vanishes(t):
    for name in "haproxy.cfg", "haproxy-sites.cfg":
        command = [sys.executable, "-BP", Path(TOP, "tests/cluster/support/vanishing_node.py"), Path(TOP, "deploy", name)]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        check(result.returncode == 0, f"{name}: {result.stdout}{result.stderr[-1000:]}")
        t.say(f"a node vanishes behind {name}: {result.stdout.strip()}")


def election_keeps_readiness(t):
    """A paused voter prolongs the election. It counts as heard for two election timeouts."""
    cluster = t.cluster(settings=["peer.election_ms=3000"])
    leader = cluster.leader()
    node, voter = (n for n in cluster.nodes if n is not leader)
    wait_readiness([node, voter], (200, 200))
    voter.pause()
    leader.kill()
    pages = []
    wait_for(lambda: pages.append(get(node, "/metrics")[1]) or "\nmerlion_voters_reachable 3" not in pages[-1], 30, "nothing is noticed")
    check("\nmerlion_ready 1" in pages[-1], "a node is not ready during an election")
    wait_readiness([node], (503, 503))
    voter.resume()
    t.say("a node stays ready during an election, but not without a majority")


def run(t):
    if os.geteuid() != 0:
        raise Skipped("network namespaces need root")
    address_moves(t)
    node_vanishes(t)
    election_keeps_readiness(t)
