"""A node of a scenario's cluster as a machine of the manual: commands are typed as they stand there.

`mailctl` and `maild` are the real ones, with this cluster's names and paths in place of the page's. What the test has no machine for
(packages, systemd, certbot) is done by the methods named after it; a scenario may add to `stand_ins`."""
import os
import re
import ssl
import subprocess
import sys

from support.cluster import TOP, check, wait_for
from support.mail import Imap

sys.path.append(os.path.join(TOP, "tests", "package"))
from machine import Machine, expected_status  # noqa: E402

STATUS = "mailctl status"  # ends with 1 when something is wrong: in a recipe it often is


class Place(Machine):
    directory = None  # of the authority that makes certificates, instead of Let's Encrypt's

    def __init__(self, cluster, number):
        self.cluster, self.name, self.number = cluster, f"mail{number}", number
        self.stand_ins = {"apt": self.apt, "systemctl": self.systemctl, "merlion-setup": self.setup, "certbot": self.certbot}

    @property
    def node(self):
        return self.cluster.node(f"node{self.number}")

    def here(self, command):
        """As it is typed in this cluster."""
        def peer(m):
            return f"127.0.0.1:{self.cluster.node('node' + m[1]).port['peer']}"
        command = re.sub(r"mail(\d)\.example\.org:7450", peer, command)
        command = re.sub(r"\bmail(\d)\b(?!\.)", r"node\1", command)
        if "terms=agreed" in command:
            check(self.directory, f"{command}: no test asks Let's Encrypt")
            command = command.replace("terms=agreed", f"terms=agreed directory={self.directory}")
        command = command.replace("/etc/merlion/maild.conf", self.node.conf)
        command = command.replace("/var/lib/merlion-backup", os.path.join(self.cluster.dir, "backup"))
        command = command.replace("/root/storage.key", os.path.join(self.cluster.dir, "storage.key"))
        command = re.sub(r"/var/lib/merlion\b", self.node.data, command)
        return command if "--config" in command else re.sub(r"^maild \w+", rf"\g<0> --config {self.node.conf}", command)

    def inside(self, command):
        return ["env", f"PATH={self.cluster.build}:{os.environ['PATH']}", f"MERLION_SOCKET={self.node.admin}", "bash", "-c", self.here(command)]

    def done(self, command, code, said):
        check(code == expected_status(command, said) or (code == 1 and command == STATUS),
              f"{self.name}# {command}\n{said}\nended with {code}; {self.node.log_tail()}")
        return said

    def feed(self, command, text):
        word, *rest = command.split()
        return self.stand_ins[word](rest, text) if word in self.stand_ins else super().feed(command, text)

    def type(self, command, answers):
        word, *rest = command.split()
        return self.stand_ins[word](rest, answers["Join token: "]) if word in self.stand_ins else super().type(command, answers)

    # ---- what stands in for the rest of a machine ----

    def apt(self, words, _):
        """The programs are here already."""
        if words[0] == "purge":
            self.node.stop()
        return ""

    def systemctl(self, words, _):
        if words[0] in ("stop", "restart") and self.node.pid():
            self.node.stop()
        if words[0] in ("start", "restart"):
            self.node.start()
            wait_for(self.node.ready, 60, lambda: f"{self.name} does not serve: {self.node.log_tail()}")
        if words[0] == "reload":
            self.node.reload()
        return ""

    def setup(self, words, token):
        """deploy/merlion-setup, where maild.conf is there."""
        if "--restore" in words:
            super().feed(f"maild restore {' '.join(words[1:])}", "")
        member = os.path.exists(os.path.join(self.node.data, "node"))
        self.node.start()
        if not member:
            self.node.ctl("cluster", "join", text=token.strip() + "\n")
        wait_for(self.node.ready, 60, lambda: f"{self.name} does not serve: {self.node.log_tail()}")
        return ""

    def certbot(self, words, _):
        """Another certificate for the name, and what deploy/certbot-hook does with it."""
        tls, new = os.path.dirname(self.cluster.ca), os.path.join(self.node.dir, "new.pem")
        check("-d" in words and words[words.index("--deploy-hook") + 1] == "/usr/share/merlion/certbot-hook", f"certbot {words}")
        subprocess.run(["openssl", "x509", "-req", "-in", "cert.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "90", "-extfile", "ext", "-out", new],
                       cwd=tls, check=True, stderr=subprocess.DEVNULL)
        self.node.configure("tls", certificate=new)
        self.node.reload()
        with open(new) as f:
            wanted = ssl.PEM_cert_to_DER_cert(f.read())
        wait_for(lambda: Imap(self.node).wire.sock.getpeercert(binary_form=True) == wanted, 10, "clients do not see the new certificate")
        return ""
