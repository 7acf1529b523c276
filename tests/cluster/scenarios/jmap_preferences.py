"""Preferences/get and /set: their limits, whose they are, and that they, VAPID and DAV wait for the upgrade from 0.5.0."""
import os
import shutil

from support.checks import same
from support.cluster import PASSWORD, TOP
from support.jmap import CORE, Jmap
from support.push import VAPID

PREFERENCES = "https://merlion.invalid/jmap/preferences"
ANN, BOB = "ann@preferences.example", "bob@preferences.example"


def values(client):
    return client.call("Preferences/get")["values"]


def upgrade(node, ann):
    node.ctl("settings", "set", "jmap.push", "yes")
    before = ann.session()
    same({PREFERENCES, VAPID} & set(before["capabilities"]), set(), "capabilities that 0.5.0 would refuse")
    refusal = ann.request(("Preferences/set", {"values": {"theme": "dark"}}), using=[CORE, PREFERENCES])["methodResponses"][0][1]
    same(refusal.get("type"), "forbidden", "a write before the upgrade is finalized")
    same(ann.http("PROPFIND", "/dav/").status, 503, "DAV")
    for words in ("protocols", ANN, "--dav", "off"), ("app-password", "add", ANN, "phone", "--protocols", "dav"):
        same("upgrade finalize" in node.ctl("user", *words, ok=False).stderr, True, words)
    node.ctl("upgrade", "finalize", "--yes")
    same(ann.http("PROPFIND", "/dav/").status, 207, "DAV after the upgrade")
    after = ann.session()
    same(({PREFERENCES, VAPID} - set(after["capabilities"]), after["state"] == before["state"]), (set(), False), "the new session")


def limits(ann):
    before = values(ann)
    for bad in None, [], {"": 1}, {"n" * 101: 1}:
        same(ann.error("Preferences/set", values=bad), "invalidArguments", bad)
    for bad in {"theme": "x", "a": "x" * 65536}, dict.fromkeys("abcde", "x" * 60000), {str(i): 1 for i in range(200)}:
        same(ann.error("Preferences/set", values=bad), "requestTooLarge", list(bad))
    same(values(ann), before, "after the refusals")


def run(t):
    directory = t.folder("0.5.0")
    shutil.unpack_archive(os.path.join(TOP, "tests", "cluster", "releases", "0.5.0.tar.xz"), directory)
    cluster = t.woken(directory)
    cluster.wait_well()
    node = cluster.nodes[0]
    node.ctl("domain", "add", "preferences.example")
    for user in ANN, BOB:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    ann, bob = Jmap(node, ANN), Jmap(node, BOB)
    upgrade(node, ann)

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
