"""The only voter dies after it has sent an entry to a standby, but before its own disk has it. The replicas must not diverge."""
import json
import os
import pathlib
import subprocess

from support import disks
from support.cluster import wait_for


def log_has(node, text):
    return any(text.encode() in path.read_bytes() for path in pathlib.Path(node.data, "raft").glob("open-*"))


def run(t):
    cluster = t.cluster(nodes=1, settings=["peer.voters=1"], env=disks.environment(t))
    cluster.machines_add(1)
    voter, standby = cluster.nodes
    token = json.loads(voter.ctl("node", "add", standby.name, f"127.0.0.1:{standby.port['peer']}", "--json").stdout)["token"]
    subprocess.run([os.path.join(t.build, "maild"), "join", "--config", standby.conf], input=token, text=True,
                   capture_output=True, check=True)
    standby.start()
    cluster.wait_well()
    cluster.verify()
    disks.delay([voter], disks.STALLED)
    with subprocess.Popen([os.path.join(t.build, "mailctl"), "--socket", voter.admin, "domain", "add", "lost.example"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        try:
            wait_for(lambda: log_has(standby, "lost.example"), 20, "the standby does not get the entry", every=0.2)
        finally:
            voter.kill()
    disks.delay([voter], 0)
    voter.start()
    cluster.wait_well()
    cluster.add_users(2)
    cluster.verify()
