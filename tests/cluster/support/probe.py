"""The built-in probe in a test cluster, behind HAProxy."""
import json

from support.cluster import wait_for
from support.dns import Dns
from support.haproxy import Balancer, proxy_settings

SERVICES = ("submissions", "imaps", "pop3s", "https")


def trusting_cluster(t, settings=(), **options):
    """Its nodes trust its own CA."""
    dns = Dns()
    t.cleanups.append(dns.end)
    settings = [f"queue.resolvers={dns.address}", *settings]
    return t.cluster(settings=settings, prepare=lambda folder: settings.append(f"queue.ca_file={folder}/tls/ca.pem"), **options)


def probed_cluster(t, settings=()):
    """Returns a cluster and its load balancer. The probe is still off."""
    cluster = trusting_cluster(t, [*proxy_settings(SERVICES), *settings])
    return cluster, Balancer(t, cluster, SERVICES)


def server_setting(server, host="127.0.0.1", services=SERVICES):
    """clients.server for a load balancer or a node."""
    return " ".join([host, *(f"{name}:{server.port[name]}" for name in services)])


def probe_start(cluster, server):
    """Every second."""
    for name, value in (("clients.server", server_setting(server)), ("probe.interval_s", "1"), ("probe", "yes")):
        cluster.nodes[0].ctl("settings", "set", name, value)
    for node in cluster.nodes:
        wait_probe(node, "up")


def wait_probe(node, state, reason="", **others):
    """Until mailctl probe gives this state and reason for all protocols but the `others`, which have their own states."""
    last = {}

    def matches():
        r = node.ctl("probe", "--json", ok=False)
        last.update(json.loads(r.stdout), exit=r.returncode)
        return all(p["state"] == others[p["protocol"]] if p["protocol"] in others else p["state"] == state and reason in p["reason"]
                   for p in last["protocols"])
    wait_for(matches, 60, lambda: f"the probe of {node.name} is not {state} ({reason}): {last}")
    return last
