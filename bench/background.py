"""Upgrades the cluster of a benchmark, and waits for its background work. A cluster is named by its directory (dev/cluster --dir)."""
import importlib
import json
import subprocess
from pathlib import Path
from typing import Any

rig, servers = map(importlib.import_module, ("support.cluster", "servers"))

REST_S, REST_CPU, WAIT_S = 20, 0.02, 3600
DU = ("du", "-sB1", "--exclude=raft", "--exclude=trace")


def upgrade(directory: str, build: str) -> None:
    """Stops all nodes, starts them with the build, and finalizes the upgrade."""
    cluster = rig.devcluster.Cluster(directory)
    state = Path(cluster.state)
    state.write_text(json.dumps({**json.loads(state.read_text()), "build": build}))
    nodes = [node for node in cluster.load().nodes if node.pid()]
    for node in nodes:
        cluster.act("stop", node.number)
    for node in nodes:
        cluster.act("start", node.number)
    cluster.wait_ok([n.name for n in nodes], ("voter",), WAIT_S)
    rig.wait_for(lambda: nodes[0].ctl("upgrade", "finalize", "--yes", check=False).returncode == 0, 60, "finalize is refused", every=1)
    formats = json.loads(nodes[0].ctl("upgrade", "--json").stdout)
    rig.check(formats["format"] == formats["newest"], f"the upgrade is not finalized: {formats}")


def repacks(node: Any) -> bool:
    """Or is about to."""
    jobs = json.loads(node.ctl("node", "jobs", node.name, "--json").stdout)["jobs"]
    return any(job["name"] == "repack" and job["state"] != "idle" for job in jobs)


def rest_wait(directory: str) -> None:
    """Until, for REST_S, all nodes have been idle and their data has kept its size. Logs grow on an idle node too."""
    def at_rest() -> bool:
        sizes.append(subprocess.run([*DU, *(n.data for n in nodes)], capture_output=True).stdout)
        cpu.append(sum(servers.process_cpu(n.pid()) + servers.processor(servers.children(n.pid())) for n in nodes) / len(nodes))
        is_idle = len(cpu) > REST_S and len(set(sizes[-1 - REST_S:])) == 1 and cpu[-1] - cpu[-1 - REST_S] < REST_CPU * REST_S
        return is_idle and not any(map(repacks, nodes))
    nodes = [node for node in rig.devcluster.Cluster(directory).load().nodes if node.pid()]
    sizes: list[bytes] = []
    cpu: list[float] = []
    rig.wait_for(at_rest, WAIT_S, "the nodes' background work does not end", every=1)
