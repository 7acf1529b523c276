"""The certificates that nodes present to clients, and those that mailctl lists."""
import json
import ssl
import subprocess

from support.cluster import wait_for


def shown(node, name, ca, service="imaps"):
    """The serial number of what a client sees that asks for that name, and trusts `ca` alone; None: none that it does."""
    tls = ssl.create_default_context(cafile=ca)
    try:
        with tls.wrap_socket(node.connect(service, 10), server_hostname=name) as s:
            return s.getpeercert()["serialNumber"]
    except OSError:
        return None


def key_shown(node, name, ca):
    with ssl.create_default_context(cafile=ca).wrap_socket(node.connect("imaps", 10), server_hostname=name) as s:
        return subprocess.check_output(["openssl", "x509", "-inform", "DER", "-noout", "-pubkey"], input=s.getpeercert(True))


def rows(node):
    return {r["name"]: r for r in json.loads(node.ctl("certificate", "list", "--json").stdout)["certificates"]}


def all_show(cluster, authority, *names):
    nodes = [n for n in cluster.nodes if n.pid()]
    wait_for(lambda: all(shown(n, name, authority.ca) for n in nodes for name in names), 30,
             lambda: f"not all show {names}: {rows(nodes[0])}", every=0.2)
