"""Adds and removes members of a cluster."""
import json
import os
import subprocess

from support.cluster import check, wait_for


def join(cluster, host, n):
    """For as long as it takes to copy all mail."""
    token = json.loads(host.ctl("node", "add", n.name, f"127.0.0.1:{n.port['peer']}", "--json").stdout)["token"]
    r = subprocess.run([os.path.join(cluster.build, "maild"), "join", "--config", n.conf], input=token, text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    check(r.returncode == 0, f"maild join of {n.name}: {r.stdout}")
    n.start()


def remove(asked, node, *options):
    """A new leader refuses until it has heard from the others."""
    def attempt():
        r = asked.ctl("--json", "node", "remove", node.name, "--yes", *options, ok=False)
        result = json.loads(r.stdout) if r.stdout else None
        check(r.returncode == int("reconfiguring" in result) if result else "still fetching" in r.stderr or "try again" in r.stderr,
              f"exit status {r.returncode}: {r.stdout}{r.stderr}")
        return result
    return wait_for(attempt, 30, f"{node.name} cannot be removed", every=0.3)
