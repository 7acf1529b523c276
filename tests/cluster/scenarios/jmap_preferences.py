"""Preferences/get and /set: their limits, and whose they are."""

from support.checks import same
from support.cluster import PASSWORD
from support.jmap import Jmap

PREFERENCES = "https://merlion.invalid/jmap/preferences"
ANN, BOB = "ann@preferences.example", "bob@preferences.example"


def values(client):
    return client.call("Preferences/get")["values"]


def limits(ann):
    before = values(ann)
    for bad in None, [], {"": 1}, {"n" * 101: 1}:
        same(ann.error("Preferences/set", values=bad), "invalidArguments", bad)
    for bad in {"theme": "x", "a": "x" * 65536}, dict.fromkeys("abcde", "x" * 60000), {str(i): 1 for i in range(200)}:
        same(ann.error("Preferences/set", values=bad), "requestTooLarge", list(bad))
    same(values(ann), before, "after the refusals")


def run(t):
    cluster = t.cluster(nodes=1)
    node = cluster.nodes[0]
    node.ctl("domain", "add", "preferences.example")
    for user in ANN, BOB:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    ann, bob = Jmap(node, ANN), Jmap(node, BOB)
    same(PREFERENCES in ann.session()["capabilities"], True, "the capability")

    kept = {"theme": "dark", "shortcuts": False, "empty": "", "排序": {"by": ["size", -1.5]}}
    ann.call("Preferences/set", values={**kept, "undoSeconds": 0})
    ann.on(cluster.nodes[-1]).call("Preferences/set", values={"undoSeconds": None, "imageSenders": ["a"]})
    same((values(ann), values(bob)), ({**kept, "imageSenders": ["a"]}, {}), "after two writes")
    same(bob.error("Preferences/get", accountId=ann.account), "accountNotFound", "another user's")
    limits(ann)

    node.ctl("user", "secure", ANN, "--yes")
    node.ctl("user", "passwd", ANN, "--password-stdin", text=PASSWORD + " again\n")
    node.ctl("user", "unlock", ANN)
    same(values(Jmap(node, ANN, PASSWORD + " again")), kept, "after user secure")
