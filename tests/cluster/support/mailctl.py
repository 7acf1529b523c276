"""Runs mailctl on a node, and returns its JSON or checks its refusal."""
import json

from support.cluster import check


def ask(node, *words, **options):
    """The result of a command that must succeed. `node` is anything with a method `ctl`."""
    return json.loads(node.ctl("--json", *words, **options).stdout)


def outcome(node, *words):
    """The result of a command that may be only partly done. Its exit status must say which it is."""
    r = node.ctl("--json", *words, ok=False)
    check(r.stdout, f"mailctl {' '.join(words)}: {r.returncode} {r.stderr}")
    result = json.loads(r.stdout)
    check(r.returncode == ("incomplete" in result), f"mailctl {' '.join(words)} exits with {r.returncode}: {result}")
    return result


def partly(node, *words):
    """The result of a command that must be only partly done."""
    result = outcome(node, *words)
    check(result.get("incomplete"), f"mailctl {' '.join(words)} does not say that it is partly done: {result}")
    return result


def fails(node, text, *words):
    r = node.ctl(*words, ok=False)
    check(r.returncode and text in r.stderr, f"{words}: {r.returncode} {r.stdout}{r.stderr}")


def effects(node, command):
    preview = ask(node, *command.split(), "--preview")
    check(preview["complete"], f"{command}: {preview}")
    return {effect["code"]: (effect["count"], effect["messages"]) for effect in preview["effects"]}


def trace(node, *words, verb="trace"):
    """(the answer, its rows)"""
    data = outcome(node, verb, *words)
    return data, data["steps" if verb == "trace" else "commands"]


def queue(node):
    return ask(node, "queue", "list")["queue"]
