"""HAProxy with the shipped configuration, and the nodes that it marks as down."""
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

SHIPPED = Path(__file__).resolve().parent.parent / "deploy" / "haproxy.cfg"


class Haproxy:
    def __init__(self, directory: str, config: str) -> None:
        path, log = Path(directory, "haproxy.cfg"), Path(directory, "haproxy.log")
        path.write_text(config.replace("maxconn 40000", "maxconn 1000"))  # without the right to open so many files
        with log.open("w") as out:
            self.process = subprocess.Popen([shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", path], stdout=out, stderr=out)
        self.log = log.open()

    def marked_down(self) -> set[int]:
        """Since the last call. The first node is 0."""
        text = self.log.read()
        if self.process.poll() is not None:
            raise SystemExit(f"bench: HAProxy has exited: {text}")
        return {int(number) - 1 for number in re.findall(r"Server \w+/n(\d) is DOWN", text)}

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.log.close()


def health_checks(directory: str, nodes: list[dict[str, Any]]) -> Haproxy:
    """Checks the nodes of a local cluster, and forwards nothing."""
    config = SHIPPED.read_text().split("\nlisten ")[0].replace("127.0.0.1:9181", os.path.join(directory, "haproxy.sock"))
    for number, node in enumerate(nodes, 1):
        config = config.replace(f"${{NODE{number}}}:9180", f"{node['host']}:{node['http']}")
    return Haproxy(directory, config + "\n")
