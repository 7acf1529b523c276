"""Large mail goes out in pieces: hosts that stall hold no message in memory, what a disk has lost comes from a peer, and it is signed."""
import base64
import glob
import json
import os
import random

from support.cluster import check, wait_for
from support.dns import Dns
from support.signatures import publish, verified
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit, message

DOMAIN, MB = "example.sg", 1 << 20


def large_bodies_damage(node):
    """Each is a file of its own. Returns how many."""
    files = glob.glob(os.path.join(node.data, "bodies", "2?????????.seg"))
    for name in files:
        with open(name, "r+b") as f:
            f.seek(3 * MB)
            f.write(b"damage")
    return len(files)


def run(t):
    dns = Dns()
    slow = Behaviour()
    sinks = [Sink("chunks.example", behaviour=slow, keep=True), Sink("dots.example", behaviour=slow, keep=True, extensions=["PIPELINING"])]
    t.cleanups += [dns.end] + [s.end for s in sinks]
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    node, user = cluster.nodes[0], cluster.add_users(1, DOMAIN)[0]
    node.ctl("settings", "set", "queue.hosts", "\n".join(f"{s.name} 127.0.0.1:{s.port}" for s in sinks))
    node.ctl("domain", "sign", DOMAIN)
    publish(dns, json.loads(node.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"])

    to = [f"someone@{s.name}" for s in sinks]
    text = base64.encodebytes(random.Random(1).randbytes((4 if t.quick else 30) * MB)).replace(b"\n", b"\r\n").replace(b"A", b".")
    slow.stalls = True
    send(Submit(node, user, timeout=120), user, to, message("large", user, to[0], 300, f"X-Long: {'x' * 900}\r\n" * 200) + text)
    wait_for(lambda: all(s.asked for s in sinks), 120, "the hosts are not asked")
    held = sum(n.metric("merlion_queue_body_bytes") for n in cluster.nodes)
    t.say(f"two hosts stall before {len(text) // MB} MB each: {held / 1024:.0f} KB are in memory")
    check(0 < held <= MB, "messages that go out are in memory")

    wait_for(lambda: large_bodies_damage(node), 60, "the body is no file of its own")
    slow.stalls = False
    for s in sinks:
        wait_for(s.count, 120, f"nothing arrives at {s.name}")
        data = s.arrivals[0].data
        check(data.endswith(text), f"{s.name} got other octets")
        check(verified(lambda name: "".join(dns.records[name][0][1:]).encode(), data) == (2, 2), f"signatures at {s.name} are wrong")
    wait_for(lambda: not any(n.metric("merlion_queue_body_bytes") for n in cluster.nodes), 30, "pieces are still held")
    with open(node.log) as f:
        t.say("all arrived, signed" + (", in part from a peer" if "body damaged" in f.read() else ""))
