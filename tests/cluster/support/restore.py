"""Backups in a directory, the loss of a node or a whole cluster, and its return."""
import json
import os
import shutil
import subprocess
import time

from support.cluster import check, wait_for


def key_save(node):
    """Saves the storage keys, so that new backup directories are encrypted. The restores below then use them. Returns the file."""
    path = os.path.join(node.cluster.dir, "storage.key")
    with open(path, "w") as f:
        f.write(node.ctl("storage", "key", "export").stdout)
    return path


def key_options(cluster):
    path = os.path.join(cluster.dir, "storage.key")
    return ["--key-file", path] if os.path.exists(path) else []


def restored_node(cluster, backup):
    """Kills all nodes, and returns the first one, which serves the backup by itself."""
    node = cluster.nodes[0]
    for n in cluster.nodes:
        n.kill()
    shutil.rmtree(node.data)
    subprocess.run([os.path.join(cluster.build, "maild"), "restore", "--config", node.conf, backup, *key_options(cluster)], check=True,
                   capture_output=True)
    node.start()
    wait_for(node.ready, 60, "the restored node does not serve")
    return node


def backup(node, folder, *words):
    start = time.monotonic()
    said = json.loads(node.ctl("backup", "run", folder, "--json", *words).stdout)
    said["seconds"] = time.monotonic() - start
    return said


def verify(node, folder, code=0):
    r = node.ctl("backup", "verify", folder, "--json", ok=False)
    check(r.returncode == code, f"mailctl backup verify ends with {r.returncode}: {r.stdout}{r.stderr}")
    return json.loads(r.stdout)


def restore(cluster, node, folder, code=0):
    r = subprocess.run([os.path.join(cluster.build, "maild"), "restore", "--config", node.conf, folder, *key_options(cluster)], text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=1800)
    check(r.returncode == code, f"maild restore ends with {r.returncode}: {r.stdout}")
    return r.stdout


def offline(node, verb, *words, is_paired=True):
    node.kill()
    if verb == "restore":
        shutil.rmtree(node.data)
    r = subprocess.run([os.path.join(node.cluster.build, "maild"), verb, "--config", node.conf, *words],
                       capture_output=True, text=True, timeout=120)
    check(r.returncode == 0 and ("mailctl pair confirm" in r.stdout) == is_paired, f"maild {verb}: {r.stdout}{r.stderr}")
    node.start()
    wait_for(node.ready, 60, "the node does not serve")


def backup_point(node, folder):
    return folder, "--point", json.loads(node.ctl("--json", "backup", "run", folder, "--plain").stdout)["point"]


def destroy(node):
    if node.pid():
        node.kill()
    for entry in os.scandir(node.data):
        (shutil.rmtree if entry.is_dir() else os.unlink)(entry.path)
