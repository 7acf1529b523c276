"""HAProxy with deploy/haproxy.cfg, in front of a test cluster of three nodes."""
import os
import re
import shutil
import socket
import subprocess

from support.cluster import TOP, check, free_base

PORTS = {"imap": 143, "imaps": 993, "pop3s": 995, "sieve": 4190, "submission": 587, "submissions": 465, "smtp": 25, "https": 443}


def proxy_settings(services):
    """For t.cluster."""
    return [f"listener {name}.{line}" for name in services for line in ("proxy_protocol=yes", "proxy_trusted=127.0.0.0/8")]


def offered_settings():
    """For a cluster of one node that has ways in. Listeners on loopback do not count as such."""
    return [*proxy_settings(["pop3s"]), f"listener pop3s.listen=0.0.0.0:{free_base(2) + 1}"]


class Balancer:
    """Like a node, for clients. It may not serve yet when start() returns."""

    def __init__(self, t, cluster, services):
        self.cluster, self.host, self.name = cluster, "127.0.0.1", "balancer"
        base = free_base(len(services) + 1)
        self.port = {name: base + 1 + i for i, name in enumerate(services)}
        self.path = os.path.join(t.folder("haproxy"), "haproxy.cfg")
        with open(self.path, "w") as f:
            f.write(self.config())
        self.start()
        t.cleanups.append(self.end)

    def config(self):
        """With this cluster's addresses and ports, and without the other services."""
        with open(os.path.join(TOP, "deploy", "haproxy.cfg")) as f:
            head, *blocks = re.split(r"(?m)^listen ", f.read())
        text = re.sub(r"frontend alive\n(.+\n)+", "", head)
        for block in blocks:
            if (name := block.split()[0]) in self.port:
                text += "listen " + block.replace(f"bind :{PORTS[name]}\n", f"bind 127.0.0.1:{self.port[name]}\n")
        for i, node in enumerate(self.cluster.nodes, 1):
            for name in (*self.port, "http"):
                there = f"${{NODE{i}}}:{PORTS.get(name, 9180)}"
                check(there in text, f"deploy/haproxy.cfg has no {there}")
                text = text.replace(there, f"{node.host}:{node.port[name]}")
        text = re.sub(r"timeout check \w+", "timeout check 2s", text)  # the machine may be busy
        return text.replace("maxconn 40000", "maxconn 1000")  # without the right to open so many files

    def connect(self, service, timeout=60):
        return socket.create_connection((self.host, self.port[service]), timeout=timeout)

    def start(self):
        program = shutil.which("haproxy") or "/usr/sbin/haproxy"
        self.process = subprocess.Popen([program, "-db", "-f", self.path], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def end(self):
        self.process.kill()
        self.process.wait()
