"""Requests to a node's status page and metrics."""
import urllib.request


def get(node, path):
    return urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}{path}", timeout=10)


def metric(node, name, label):
    with get(node, "/metrics") as answer:
        return next(float(line.split()[-1]) for line in answer.read().decode().splitlines()
                    if line.startswith(name + "{") and label in line)
