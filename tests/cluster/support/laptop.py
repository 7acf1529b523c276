"""mailctl on an administrator's own machine, which reaches the cluster through the HTTP API."""
import os
import shlex
import subprocess
from pathlib import Path

from support.cluster import TOP, check
from support.manual import mailctl_lines

MANUAL = "".join(Path(TOP, "docs", "guide", page).read_text() for page in ("console.md", "roles.md", "http-api.md", "self-service.md"))


class Laptop:
    """mailctl in a directory of its own, without an admin socket."""

    def __init__(self, node, folder):
        self.node, self.folder, self.url = node, folder, f"https://{node.host}:{node.port['https']}"

    def write(self, name, content):
        with open(os.path.join(self.folder, name), "wb") as f:
            f.write(content if isinstance(content, bytes) else content.encode())

    def read(self, name):
        with open(os.path.join(self.folder, name)) as f:
            return f.read()

    def run(self, *words, text="", **env):
        variables = {"MERLION_SOCKET": "/nonexistent", "MERLION_CA_FILE": self.node.cluster.ca, **env}
        return subprocess.run([os.path.join(self.node.cluster.build, "mailctl"), *words], input=text, text=True, cwd=self.folder,
                              capture_output=True, timeout=120, env=variables)

    def remote(self, *words, text=""):
        return self.run("--server", self.url, "--token-file", "token", *words, text=text)

    def local(self, *words, text=""):
        return self.run("--socket", self.node.admin, *words, text=text)

    def recipe(self, heading):
        said = ""
        for line in mailctl_lines(MANUAL, heading):
            r = self.run(*shlex.split(line.replace("https://mail.example.org:8443", self.url)), MERLION_SOCKET=self.node.admin)
            check(r.returncode == 0, f"mailctl {line}: {r.stderr}")
            said += r.stdout
        return said
