"""Makes a cluster truncate its Raft log, so that a node which is behind needs a snapshot."""
import os
import re

from support.cluster import wait_for
from support.mail import Imap


def log_cut(cluster):
    """What Cluster.fill makes is in no log: who lacks it must find that the logs begin later."""
    c = Imap(cluster.nodes[0], cluster.users[0])
    for i in range(100):
        c.do(f"CREATE made{i}")
    c.logout()
    for n in cluster.nodes:
        wait_for(lambda n=n: [f for f in os.listdir(os.path.join(n.data, "raft")) if re.fullmatch(r"snapshot-\d+-\d+-\d+", f)], 30,
                 f"{n.name} has taken no snapshot")


def usual_limits(node):
    """From here on the log is kept as it is by default."""
    with open(node.conf) as f:
        lines = [line for line in f if not line.startswith("snapshot_")]
    with open(node.conf, "w") as f:
        f.writelines(lines)
