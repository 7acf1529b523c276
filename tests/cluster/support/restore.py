"""The loss of a whole cluster, and its return from a backup."""
import os
import shutil
import subprocess

from support.cluster import wait_for


def restored_node(cluster, backup):
    """Kills all nodes, and returns the first one, which serves the backup by itself."""
    node = cluster.nodes[0]
    for n in cluster.nodes:
        n.kill()
    shutil.rmtree(node.data)
    subprocess.run([os.path.join(cluster.build, "maild"), "restore", "--config", node.conf, backup], check=True, capture_output=True)
    node.start()
    wait_for(node.ready, 60, "the restored node does not serve")
    return node
