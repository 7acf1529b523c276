"""Paired clusters, with a link between them that can be cut."""
import contextlib
import json
import socket
import threading

from support.cluster import wait_for
from support.forward import Forward


class Relay(Forward):
    """Carries the other cluster's connections to one node's peer port."""

    def __init__(self, link, node):
        self.link = link
        super().__init__(("127.0.0.1", 0), [("127.0.0.1", node.port["peer"])])
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]

    def carry(self, client):
        self.link.clients.add(client)
        if self.link.is_cut:
            client.close()
        else:
            super().carry(client)
        self.link.clients.discard(client)

    def passes(self):
        self.link.flows.wait(600)

    def altered(self, data):
        return self.link.alter(data)


class Link:
    """Both directions between two clusters. The traffic within each cluster is not affected."""

    def __init__(self):
        self.clients, self.is_cut, self.flows = set(), False, threading.Event()
        self.alter = lambda data: data
        self.flows.set()

    def advertise(self, cluster):
        return ["--advertise", ",".join(Relay(self, n).address for n in cluster.nodes)]

    def cut(self):
        """Open connections end, and new ones are closed at once."""
        self.is_cut = True
        for client in self.clients.copy():
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def silence(self):
        """Connections stay open, and what is sent arrives only after heal()."""
        self.flows.clear()

    def heal(self):
        self.is_cut = False
        self.flows.set()


def running(cluster):
    return [n for n in cluster.nodes if n.pid()]


def peers(node):
    """The rows of `mailctl pair list`, by name."""
    return {row["name"]: row for row in json.loads(node.ctl("pair", "list", "--json").stdout)["clusters"]}


def invite(cluster, name, *options):
    return json.loads(running(cluster)[0].ctl("pair", "invite", name, *options, "--json").stdout)["token"]


def wait_linked(cluster, name):
    for n in running(cluster):
        wait_for(lambda: peers(n)[name]["health"] != "unreachable", 60, lambda: f"{n.name} does not reach {name}: {peers(n)}", every=0.2)


def wait_route(cluster, domain, name):
    """Until all nodes of the cluster know that the paired cluster `name` has the domain; None: that none has it."""
    for n in running(cluster):
        wait_for(lambda: next((peer for peer, row in peers(n).items() if domain in row["domains"]), None) == name, 60,
                 lambda: f"{n.name} does not route {domain} to {name}: {peers(n)}", every=0.2)


def pair(a, b, names=("a", "b"), direct=False):
    """Pairs two clusters, which know each other by these names. Returns their Link; with `direct` there is none."""
    link = None if direct else Link()
    token = invite(a, names[1], *(link.advertise(a) if link else ()))
    running(b)[0].ctl("pair", "accept", names[0], *(link.advertise(b) if link else ()), text=token + "\n")
    wait_linked(a, names[1])
    wait_linked(b, names[0])
    return link


def paired_clusters(t, nodes=(1, 1), **options):
    """Two new clusters, named "a" and "b", and their Link."""
    a, b = (t.cluster(nodes=n, **options) for n in nodes)
    return a, b, pair(a, b)
