"""Runs mailctl on a node, and returns its JSON or checks its refusal."""
import json

from support.cluster import check


def ask(node, *words, **options):
    """The result of a command that must succeed. `node` is anything with a method `ctl`."""
    return json.loads(node.ctl("--json", *words, **options).stdout)


def fails(node, text, *words):
    r = node.ctl(*words, ok=False)
    check(r.returncode and text in r.stderr, f"{words}: {r.returncode} {r.stdout}{r.stderr}")


def effects(node, command):
    preview = ask(node, *command.split(), "--preview")
    check(preview["complete"], f"{command}: {preview}")
    return {effect["code"]: (effect["count"], effect["messages"]) for effect in preview["effects"]}


def trace(node, *words, verb="trace"):
    """(the answer, its rows)"""
    data = ask(node, verb, *words)
    return data, data["steps" if verb == "trace" else "commands"]


def queue(node):
    return ask(node, "queue", "list")["queue"]
