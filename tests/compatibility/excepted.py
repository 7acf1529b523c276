"""Lets the statements that exceptions.txt lists fail, so that the rest of their scenarios still runs."""
import collections
import contextlib
import re
from pathlib import Path

Entry = collections.namedtuple("Entry", "releases path line message")


def entries():
    found = []
    for block in Path(__file__).with_name("exceptions.txt").read_text().split("\n\n")[1:]:
        places, _, reason = block.partition("\n    ")
        if not reason.strip():
            raise ValueError(f"exceptions.txt: no reason is given for {places}")
        for place in places.split("\n"):
            releases, path, line, message = re.fullmatch(r"(\S+) (\S+):(\d+) (.+)", place).groups()
            found.append(Entry(releases.split(","), path, int(line), message))
    return found


def mark(release, tree):
    """Puts each listed statement of a copy of the release's tests under `tolerated`, on the same line."""
    for entry in entries():
        if release in entry.releases:
            path = tree / "tests" / entry.path
            lines = path.read_text().split("\n")
            statement = lines[entry.line - 1]
            indent = len(statement) - len(statement.lstrip())
            lines[entry.line - 1] = f"{' ' * indent}with __import__('excepted').tolerated({tuple(entry)!r}): {statement[indent:]}"
            path.write_text("\n".join(lines))
            compile(path.read_text(), path, "exec")


@contextlib.contextmanager
def tolerated(fields):
    entry = Entry(*fields)
    try:
        yield
    except Exception as e:
        if not re.search(entry.message, str(e), re.S):
            raise
        print(f"  excepted: {entry.path}:{entry.line}: {' '.join(str(e).split())[:160]}", flush=True)
