"""Remembers which C files have passed clang-tidy, by a hash of all that its result depends on. Paths are relative to the checkout,
which is the working directory."""
import contextlib
import hashlib
import json
import os
import re
import subprocess
import time
from collections.abc import Callable

KEEP_S = 30 * 86400
INCLUDE = re.compile(rb'^\s*#\s*include\s+"([^"]+)"', re.M)


class LintCache:
    def __init__(self, build: str) -> None:
        self.build = os.path.abspath(build)
        self.directory = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "merlion", "lint")
        self.hits: list[str] = []
        self.scanned: dict[str, tuple[bytes, list[str]]] = {}
        with open(os.path.join(build, "compile_commands.json")) as f:
            self.commands = {os.path.relpath(entry["file"]): entry["command"] for entry in json.load(f)}
        # The versions of the packages stand for the system's headers.
        self.tools = subprocess.check_output(["dpkg-query", "--show", "clang-tidy*", "lib*-dev"]) + self.scan(".clang-tidy")[0]
        os.makedirs(self.directory, exist_ok=True)
        for entry in os.scandir(self.directory):
            with contextlib.suppress(FileNotFoundError):
                if entry.stat().st_mtime < time.time() - KEEP_S:
                    os.remove(entry)

    def scan(self, path: str) -> tuple[bytes, list[str]]:
        """A file's hash, and the project's files that it includes under any condition."""
        if path not in self.scanned:
            with open(path, "rb") as f:
                text = f.read()
            roots = os.path.dirname(path), ".", os.path.join(self.build, "generated")
            found = [os.path.relpath(os.path.join(root, name.decode())) for name in INCLUDE.findall(text) for root in roots]
            self.scanned[path] = hashlib.sha256(self.portable(text)).digest(), list(filter(os.path.isfile, found))
        return self.scanned[path]

    def included(self, path: str) -> set[str]:
        """The file itself, and all that it includes directly or indirectly."""
        seen, waiting = set(), [path]
        while waiting:
            path = waiting.pop()
            if path not in seen:
                seen.add(path)
                waiting += self.scan(path)[1]
        return seen

    def portable(self, text: bytes) -> bytes:
        return text.replace(os.getcwdb(), b".")

    def passes(self, path: str, options: list[str], check: Callable[[], bool]) -> bool:
        """Calls `check` unless it has passed before on the same input."""
        # clang-tidy borrows another file's compiler options for a file that this build does not compile.
        command = self.commands.get(path) or self.commands["node/main.c"]
        key = hashlib.sha256(self.tools + self.portable(json.dumps([path, options, command]).encode()))
        for name in sorted(self.included(path)):
            key.update(name.encode() + self.scan(name)[0])
        entry = os.path.join(self.directory, key.hexdigest())
        if os.path.exists(entry):
            self.hits.append(path)
        elif not check():
            return False
        with open(entry, "w"):  # also renews it
            return True
