"""Another build of maild, for the nodes of a test cluster."""
import os
import shlex
import subprocess


class Build:
    """A maild. Nodes start with it that have it for a launcher (dev/cluster)."""

    def __init__(self, path):
        self.path = os.path.abspath(path)
        self.version = subprocess.run([self.path, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1]
        self.env = {"MERLION_LAUNCHER": "sh -c 'shift; exec \"$0\" \"$@\"' " + shlex.quote(self.path)}
