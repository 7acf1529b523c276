"""A machine: a container that systemd boots from a root of its own, over one that it shares and does not change."""
import contextlib
import os
import pty
import re
import select
import signal
import subprocess
import time

# systemd keeps its services apart by control groups: each machine needs a place for its own.
IN_GROUP = """for at in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
[ ! -e "$at/cgroup.procs" ] || { mkdir -p "$at/$1" && echo $$ >"$at/$1/cgroup.procs"; } || exit; done; shift; exec "$@" """
SILENT = "\n(it says nothing for five minutes: ended)\n"


class Failure(Exception):
    pass


def check(condition, text):
    if not condition:
        raise Failure(text)


def own_libraries_forget(root):
    """A copy of this machine loads Debian's libraries, not those of a compiler elsewhere: Redis's unit forbids code outside /usr/lib."""
    for name in os.listdir(f"{root}/etc/ld.so.conf.d"):
        if subprocess.run(["dpkg-query", "--search", f"/etc/ld.so.conf.d/{name}"], capture_output=True).returncode:
            os.remove(f"{root}/etc/ld.so.conf.d/{name}")
    subprocess.run(["ldconfig", "-r", root], check=True)


def expected_status(command, said):
    """Of a command in a runbook. The first maild recover only shows, and the second can find that bodies are missing."""
    if not re.search(r"\bmaild recover\b", command):
        return 0
    return 2 if "--lead" not in command else 3 if "message bodies are missing" in said else 0


class Machine:
    patience_s = 120  # for a command with input

    def __init__(self, name, address, below, folder, files):
        self.name, self.address, self.folder, self.files = name, address, os.path.join(folder, name), files
        self.root = os.path.join(self.folder, "root")
        for part in ("upper", "work", "root"):
            os.makedirs(os.path.join(self.folder, part))
        layers = f"lowerdir={below},upperdir={self.folder}/upper,workdir={self.folder}/work"
        subprocess.run(["mount", "-t", "overlay", "overlay", "-o", layers, self.root], check=True)
        if below == "/":
            own_libraries_forget(self.root)

    def boot(self):
        # A copy of a machine has its services: none of those that it runs for itself.
        group = self.folder.strip("/").replace("/", "-")
        command = ["sh", "-c", IN_GROUP, "sh", group, "systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--resolv-conf=off", "--network-bridge=lan",
                   "--system-call-filter=landlock_create_ruleset landlock_add_rule landlock_restrict_self",
                   f"--machine={self.name}", f"--directory={self.root}", "--boot", "systemd.unit=basic.target"]
        with open(os.path.join(self.folder, "console"), "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + 60
        while not self.is_up():
            check(self.process.poll() is None and time.monotonic() < deadline, f"{self.name} does not boot:\n{self.console()}")
            time.sleep(0.1)
        for words in (["addr", "add", f"{self.address}/24", "dev", "host0"], ["link", "set", "host0", "up"]):
            subprocess.run(["nsenter", "-t", self.first, "-n", "ip", *words], check=True)

    def is_up(self):
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children") as f:
            self.first = f.read().strip()
        return self.first and self.output("systemctl is-system-running")[0] in ("running", "degraded")

    def is_running(self):
        return self.process.poll() is None

    def console(self):
        with open(os.path.join(self.folder, "console"), errors="replace") as f:
            return f.read()[-2000:]

    def inside(self, command):
        return ["nsenter", "-t", self.first, "-a", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "TERM=dumb",
                "LC_ALL=C.UTF-8", "bash", "-c", f"cd {self.files}; {command}"]

    def output(self, command):
        """Lines, whatever the command's end; at least one."""
        p = subprocess.run(self.inside(command), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return p.stdout.splitlines() or [""]

    def feed(self, command, text):
        """With something on standard input."""
        p = subprocess.run(self.inside(command), input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=self.patience_s)
        return self.done(command, p.returncode, p.stdout)

    def type(self, command, answers):
        """On a terminal, where questions are answered. answers: {a part of the question: answer}"""
        pid, terminal = pty.fork()
        if pid == 0:
            words = self.inside(command)
            os.execvp(words[0], words)
        said, answered = "", 0
        while chunk := read(terminal):
            said += chunk
            for question, answer in answers.items():
                at = said.find(question, answered)
                if at >= 0:
                    os.write(terminal, answer.encode() + b"\n")
                    answered = at + len(question)
            if chunk == SILENT:
                os.kill(pid, signal.SIGKILL)
        return self.done(command, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), re.sub("\r+\n", "\n", said))

    def setup_refuses(self, options, reason):
        show = "cat /etc/merlion/maild.conf"
        before = self.output(show)
        *said, code = self.output(f"merlion-setup {options}; echo $?")
        check(code == "1" and reason in " ".join(said), f"merlion-setup {options} exits with {code}, not for the reason '{reason}': {said}")
        check(self.output(show) == before, "a failed run has changed maild.conf")

    def done(self, command, code, said):
        if code != expected_status(command, said):
            log = "\n".join(self.output("journalctl -u maild -n 30 -o cat --no-pager"))
            raise Failure(f"{self.name}# {command}\n{said[-3000:]}\nended with {code}; what maild logged:\n{log}")
        return said

    def end(self):
        """Its power is gone. It can boot again."""
        subprocess.run(self.inside("systemctl poweroff --force --force"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.process.wait(30)


def read(terminal):
    if not select.select([terminal], [], [], max(300, Machine.patience_s))[0]:
        return SILENT
    for _ in range(2):  # a terminal ends with EIO, which Linux can report just before the last output
        with contextlib.suppress(OSError):
            return os.read(terminal, 65536).decode("utf-8", "replace")
    return ""
