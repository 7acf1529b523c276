"""Deliveries by bench/mload, as fast as the cluster accepts them."""
import json
import os
import subprocess

from support.cluster import check
from support.contents import DOMAIN

SESSIONS, SIZE, USERS = 8, 4096, 8


def deliveries(cluster, seconds, seed):
    """By LMTP as fast as they are taken; returns how many a second."""
    r = subprocess.run([os.path.join(cluster.build, "bench", "mload"), "delivery", "--tls", "none", "--sessions", str(SESSIONS),
                        "--target", ",".join(f"{n.host}:{n.port['lmtp']}" for n in cluster.nodes), "--size", str(SIZE), "--seconds",
                        str(seconds), "--users", str(USERS), "--user", "user", "--domain", DOMAIN, "--seed", str(seed)],
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    check(r.returncode == 0, f"deliveries: {r.stderr}")
    said = json.loads(r.stdout)
    check(not said["refused"], f"{said['refused']} deliveries refused")
    return sum(said["counts"]) / seconds
