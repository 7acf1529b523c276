"""Another build of maild, for the nodes of a test cluster."""
import fcntl
import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from support.cluster import TOP, Skipped, check

PREVIOUS, PREVIOUS_COMMIT = "0.8.0", "e510ab85"
EVERY_FORMAT = "0.8.0", "e510ab85"  # the last release that serves clients in every earlier format
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "merlion/releases")
# Without optimization, which would take three times as long, and without warnings, which a later compiler may add.
COMPILE = """git archive "$0" | tar -x -C "$1" && cd "$1" &&
             cmake -B build -G Ninja -D CMAKE_BUILD_TYPE=None -D CMAKE_C_FLAGS=-w &&
             cmake --build build -j "$(nproc)" --target maild mailctl"""


class Build:
    """A maild. Nodes start with it that have it for a launcher (dev/cluster)."""

    def __init__(self, path):
        self.path = os.path.abspath(path)
        self.version = subprocess.run([self.path, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1]
        self.env = {"MERLION_LAUNCHER": "sh -c 'shift; exec \"$0\" \"$@\"' " + shlex.quote(self.path)}


def previous_release():
    return release(PREVIOUS, PREVIOUS_COMMIT)


def release(version, commit):
    """The directory with that release's maild and mailctl. The first call on a machine compiles them."""
    if subprocess.run(["git", "cat-file", "-e", commit + "^{tree}"], cwd=TOP, capture_output=True).returncode:
        raise Skipped(f"there is no git history with release {version} (commit {commit})")
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{commit}.lock", "w") as lock, tempfile.TemporaryDirectory(dir=CACHE) as source:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (CACHE / commit).exists():
            r = subprocess.run(["sh", "-c", COMPILE, commit, source], cwd=TOP, capture_output=True, text=True)
            check(r.returncode == 0, f"release {version} does not compile: {r.stdout[-2000:]}{r.stderr}")
            programs = Path(source, "programs")
            programs.mkdir()
            for name in ("maild", "mailctl"):
                shutil.copy(Path(source, "build", name), programs)
            programs.rename(CACHE / commit)
    return str(CACHE / commit)
