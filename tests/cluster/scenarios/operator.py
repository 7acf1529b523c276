"""What is wrong is said: a node that is gone, a port that is blocked, a certificate that ends, a clock that is off, replicas that differ."""
import json
import os
import subprocess
import urllib.error
import urllib.request

from support.clock import Clock
from support.cluster import PASSWORD, check, wait_for
from support.forward import Forward
from support.mail import Imap


def problems(node):
    r = node.ctl("status", "--json", ok=False)
    found = json.loads(r.stdout)["problems"]
    check(r.returncode == (1 if found else 0), f"mailctl status ends with {r.returncode}: {found}")
    return found


def told(t, node, what, seconds=60):
    found = wait_for(lambda: [p for p in problems(node) if what in p], seconds, lambda: f"nobody says {what}: {problems(node)}")
    t.say(found[0])
    said = json.loads(node.ctl("status", "--json", ok=False).stdout)
    silent = [c for c in said["conditions"] if c["code"] == "unreachable" and not c["advice"]]
    check(not silent, f"and what is to be done? {silent}")


def readiness(node):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}/readyz", timeout=5) as r:
            return r.read().decode()
    except urllib.error.HTTPError as e:
        return e.read().decode()


def cut_off(t, cluster):
    """A node whose leader and other members do not answer any more, though their sockets are open."""
    node = cluster.follower()
    others = [n for n in cluster.nodes if n is not node]
    for n in others:
        n.pause()
    try:
        wait_for(lambda: "writes would fail" in readiness(node) or "no quorum" in readiness(node), 10,
                 lambda: "a node that is cut off says: " + readiness(node))
        t.say("a node that is cut off is not ready")
    finally:
        for n in others:
            n.resume()
    cluster.wait_well()


def address(cluster, node):
    return cluster.members()[node.name]["address"]


def moved(t, cluster):
    """A node has another address, which lets the nodes' first port through and not the second; then the old one again."""
    node, first = cluster.nodes[1], cluster.nodes[0]
    old = address(cluster, node)
    port = node.port["peer"] + 60  # of a node that there is not
    way = Forward(("127.0.0.1", port), [(node.host, node.port["peer"])])
    t.cleanups.append(way.end)
    node.stop()
    node.configure("peer", advertise=f"127.0.0.1:{port}")
    node.start()
    wait_for(lambda: address(cluster, node) == f"127.0.0.1:{port}", 30, lambda: f"its address stays {address(cluster, node)}")
    told(t, first, f"it cannot connect to the port after 127.0.0.1:{port}, which transfers message bodies")
    uptime_ms = cluster.members()[node.name]["uptime_ms"]
    check(uptime_ms >= 5000, f"the port is blamed {uptime_ms} ms after the start, when a healthy node may not have been redialed yet")
    node.stop()
    first.ctl("node", "readdress", node.name, "127.0.0.1:1")
    check(address(cluster, node) == "127.0.0.1:1", "node readdress changes nothing")
    node.configure("peer", advertise=None)
    node.start()  # nobody finds it, so it finds them
    wait_for(lambda: address(cluster, node) == old, 30, lambda: f"its address stays {address(cluster, node)}")
    way.end()
    cluster.wait_well()


def certificate_ends(t, cluster):
    """Clients would be the first to notice."""
    node, tls = cluster.nodes[0], os.path.dirname(cluster.ca)
    short = os.path.join(tls, "short.pem")
    subprocess.run(["openssl", "x509", "-req", "-in", "cert.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "3", "-extfile", "ext",
                    "-out", short], cwd=tls, check=True, stderr=subprocess.DEVNULL)
    node.configure("tls", certificate=short)
    node.reload()
    told(t, cluster.nodes[1], "the TLS certificate for ")
    row = next(r for r in json.loads(node.ctl("certificate", "list", "--json").stdout)["certificates"] if r["from"] == short)
    check(row["state"] == "ends soon" and row["ends_ms"], f"mailctl certificate list says {row}")
    node.configure("tls", certificate=os.path.join(tls, "cert.pem"))
    node.reload()
    wait_for(lambda: not problems(cluster.nodes[1]), 30, lambda: f"all is well again, but {problems(cluster.nodes[1])}")


def no_mail_in_cores(cluster):
    for n in cluster.nodes:
        with open(f"/proc/{n.pid()}/limits") as limits, open(f"/proc/{n.pid()}/coredump_filter") as what:
            size = next(line.split()[4] for line in limits if line.startswith("Max core file size"))
            check(size == "0" and int(what.read(), 16) == 0, f"{n.name} may write its memory to a core file")


def hashes_get_better(cluster):
    """Who logs in after the cost was raised has a new hash, and nobody else."""
    node = cluster.nodes[1]
    node.stop()
    node.configure("limits", password_cost=3)
    node.start()
    cluster.wait_well()
    node.ctl("user", "add", "new@example.sg", "--password-stdin", text=PASSWORD + "\n")

    def hashed(user, n):
        before = node.metric("merlion_passwords_hashed_total")
        Imap(node, user).logout()
        wait_for(lambda: node.metric("merlion_passwords_hashed_total") - before == n, 10,
                 lambda: f"{node.metric('merlion_passwords_hashed_total') - before} hashes for a login of {user}, not {n}")
    hashed(cluster.users[0], 2)
    hashed("new@example.sg", 1)


def month_passes(t, cluster, clock):
    """Certificates of nodes are young, by themselves."""
    def renewed():
        return [n.log_text().count("this node has a new certificate") for n in cluster.nodes]
    before = renewed()
    clock.advance(31 * 24 * 3600)
    wait_for(lambda: cluster.nodes[0].metric("merlion_clock_jump_seconds") > 0, 60, "the jump is not noticed")
    cluster.nodes[0].ctl("cluster", "confirm-time", "--yes")
    wait_for(lambda: all(b > a for a, b in zip(before, renewed())), 60, lambda: f"new certificates: {before}, {renewed()}")
    cluster.wait_well()
    t.say("a month later all nodes have new certificates")


def differ(t, cluster):
    """One replica gets mail that the others have not, behind everybody's back."""
    user, index = cluster.users[0], cluster.verify()
    node = cluster.nodes[2]
    node.stop()
    r = subprocess.run([os.path.join(cluster.build, "tests", "cluster", "fill"), node.data, user, "10", "1", str(index), "1"],
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(r.returncode == 0, r.stdout)
    node.start()
    wait_for(lambda: cluster.members().get(node.name, {}).get("state") == "ok", 60, f"{node.name} does not come back")
    told(t, cluster.nodes[0], f"REPLICAS DIFFER from the majority: {node.name}", 90)


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    cluster = t.cluster()
    cluster.add_users(1)
    wait_for(lambda: not problems(cluster.nodes[0]), 30, lambda: f"all is well, but {problems(cluster.nodes[0])}")
    no_mail_in_cores(cluster)
    cut_off(t, cluster)
    certificate_ends(t, cluster)
    moved(t, cluster)
    hashes_get_better(cluster)
    node = cluster.nodes[1]
    node.stop()
    told(t, cluster.nodes[0], f"{node.name}: unreachable")
    cluster.env.update(clock.env)
    clock.advance(90)
    node.start()
    told(t, cluster.nodes[0], f"{node.name}: its clock is")
    clock.advance(-90)
    for n in cluster.nodes:
        if n is not node:
            n.stop()
            n.start()
            cluster.wait_well()
    month_passes(t, cluster, clock)
    differ(t, cluster)
