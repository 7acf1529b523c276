"""Imports calendars and contacts with mailctl, and reads what is stored."""
import json
import pathlib
import re

from support.cluster import PASSWORD, check


def stored(dav, home):
    """{name of a collection: {href: unfolded text}}, without the empty ones."""
    found = dav.propfind(home, "D:displayname", depth=1)
    items = {p["D:displayname"].text: dav.items(href) for href, p in found.items() if re.search("/(default|tasks|[0-9a-f]{16})/$", href)}
    return {name: {href: re.sub(r"\r?\n ", "", text) for href, text in texts.items()} for name, texts in items.items() if texts}


def having(items, *lines):
    """The href of the one item with all these lines."""
    found = [href for href, text in items.items() if set(lines) <= set(text.splitlines())]
    check(len(found) == 1, f"{len(found)} items have {lines}: {[text for text in items.values() if lines[0] in text] or str(items)[:3000]}")
    return found[0]


def command(node, *words, status=0, text=None, **counts):
    r = node.ctl("--json", *map(str, words), text=text, ok=False)
    result = json.loads(r.stdout or r.stderr)
    check(r.returncode == status and all(result["users"][0][name] == n for name, n in counts.items()),
          f"{words}: expected {status} {counts}, got {r.returncode} {str(result)[:2500]}")
    return result


def load(node, kind, user, data, *words, **expected):
    path = pathlib.Path(node.cluster.dir, "input")
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return command(node, kind, "import", path, "--user", user, *words, **expected)


def start(t, users):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    cluster.nodes[0].ctl("domain", "add", "example.org")
    for user in users:
        cluster.nodes[0].ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    return cluster
