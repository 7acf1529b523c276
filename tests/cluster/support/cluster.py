"""A cluster of a scenario's own: dev/cluster in a temporary folder, and what tests ask of it."""
import contextlib
import glob
import importlib.machinery
import importlib.util
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
PASSWORD = "a long enough password"
UNAVAILABLE = 4  # mailctl's exit status without a daemon, a leader or a quorum

# dev/cluster as a module: it knows ports, configuration, certificates, and who runs.
loader = importlib.machinery.SourceFileLoader("devcluster", os.path.join(TOP, "dev", "cluster"))
devcluster = importlib.util.module_from_spec(importlib.util.spec_from_loader("devcluster", loader))
loader.exec_module(devcluster)


class Failure(Exception):
    """The product did not do what the scenario asks."""


class Unavailable(Failure):
    """There is no answer at the moment, as during an election. wait_for polls again; anywhere else it is a failure."""


class Skipped(Exception):
    """The scenario cannot run here, or takes too long for --quick."""


def check(condition, text):
    if not condition:
        raise Failure(text)


def needs(*packages):
    """Debian's, with a program that dev/setup installs only when asked."""
    r = subprocess.run(["dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}\n", *packages], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    missing = [p for p in packages if f"installed {p}" not in r.stdout.splitlines()]
    if missing:
        raise Skipped(f"{', '.join(missing)} not installed; dev/setup --clients brings all")


def wait_for(condition, seconds, text, every=0.05):
    """Until condition() is true; returns its value. `text` may be a function. A poll that raises Unavailable counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        late, error = time.monotonic() > deadline, ""  # the last poll begins after the deadline, however slow the others are
        try:
            if value := condition():
                return value
        except Unavailable as e:
            error = f"; the last poll failed: {e}"
        if late:
            try:
                text = text() if callable(text) else text
            except Failure as e:
                text = f"the condition is not met, and describing it fails: {e}"
            raise Failure(f"{text} (waited {seconds} s{error})")
        time.sleep(every)


taken = []  # sockets that hold a range of ports for this process


def range_take(base, room):
    """All ports behind base are free, and no other run has this range or a part of it. A range begins at a hundred, and no
    node uses those: who has a hundred bound, without listening, has the 99 behind it."""
    held = []
    try:
        for port in range(base, base + room):
            s = socket.socket()
            hundred = port % 100 == 0
            if hundred:
                held.append(s)
            else:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            with contextlib.nullcontext() if hundred else s:
                s.bind(("127.0.0.1", port))
    except OSError:
        for s in held:
            s.close()
        return False
    taken.extend(held)
    return True


def free_base(room):
    """A base port with so many ports behind it, for this process until it ends, below those that the system takes for outgoing
    connections."""
    bases = list(range(22000, 32700 - room, 100))
    random.SystemRandom().shuffle(bases)
    for base in bases:
        if range_take(base, room):
            return base
    raise Failure("no free ports between 22000 and 32700")


class Node:
    def __init__(self, cluster, row):
        self.cluster, self.name, self.host = cluster, row["name"], row["host"]
        self.number = int(self.name[4:])
        self.port = {k: v for k, v in row.items() if isinstance(v, int) and k != "pid"}
        self.admin, self.data = row["admin"], row["data"]
        self.dir = os.path.dirname(self.data)
        self.log = os.path.join(self.dir, "log")
        self.conf = os.path.join(self.dir, "maild.conf")
        self.port["peer"] = self.port["http"] + 1

    def pid(self):
        """Of the running daemon, or None."""
        return devcluster.daemon_pid(self.dir)

    def signal(self, number):
        pid = self.pid()
        check(pid, f"{self.name} does not run: {self.log_tail()}")
        os.kill(pid, number)

    def kill(self):
        self.signal(signal.SIGKILL)
        wait_for(lambda: not self.pid(), 30, f"{self.name} survives SIGKILL", every=0.002)

    def stop(self):
        self.cluster.run("stop", str(self.number))

    def start(self):
        self.cluster.run("start", str(self.number))

    def pause(self):
        """Returns once all threads have stopped: on a busy machine they run on for a while after the signal is sent."""
        def stopped(thread):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"{tasks}/{thread}/stat") as f:
                return f.read().rpartition(") ")[2][0] in "TtZX"
            return True
        tasks = f"/proc/{self.pid()}/task"
        self.signal(signal.SIGSTOP)
        wait_for(lambda: all(map(stopped, os.listdir(tasks))), 30, f"{self.name} does not stop", every=0.002)

    def resume(self):
        self.signal(signal.SIGCONT)

    def reload(self):
        """It reads its configuration again."""
        self.signal(signal.SIGHUP)

    def configure(self, section, **values):
        """Lines of its configuration, replaced or added; None: taken away."""
        with open(self.conf) as f:
            parts = f.read().split("\n\n")
        at = next(i for i, part in enumerate(parts) if part.startswith(f"[{section}]"))
        kept = [line for line in parts[at].splitlines() if line.split(" = ")[0] not in values]
        parts[at] = "\n".join(kept + [f"{k} = {v}" for k, v in values.items() if v is not None])
        with open(self.conf, "w") as f:
            f.write("\n\n".join(parts))

    def ctl(self, *words, text=None, ok=True, timeout=120):
        r = subprocess.run([os.path.join(self.cluster.build, "mailctl"), "--socket", self.admin, *words], input=text,
                           text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=timeout)
        if ok and r.returncode:
            kind = Unavailable if r.returncode == UNAVAILABLE else Failure
            raise kind(f"mailctl {' '.join(words)} on {self.name}: {r.stdout}{r.stderr}")
        return r

    def rss_kb(self, kind="VmRSS"):
        """Or of its own memory, without pages of files: kind="RssAnon"."""
        with open(f"/proc/{self.pid()}/status") as f:
            return int(re.search(kind + r":\s*(\d+)", f.read()).group(1))

    def readyz(self, path="/readyz"):
        """What it says when it is ready, else ""."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port['http']}{path}", timeout=2) as r:
                return r.read().decode()
        except (urllib.error.URLError, OSError):
            return ""

    def ready(self):
        return self.readyz() != ""

    def read_ready(self):
        return self.readyz("/readyz/read") != ""

    def metric(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port['http']}/metrics", timeout=5) as r:
            for line in r.read().decode().splitlines():
                if line.startswith(name + " "):
                    return float(line.split()[1])
        raise Failure(f"{self.name} has no metric {name}")

    def connect(self, service, timeout=60, source=None):
        return socket.create_connection((self.host, self.port[service]), timeout=timeout, source_address=source and (source, 0))

    def log_settle(self):
        """Lets the node's log thread write what is queued, so that the log has the events behind every reply so far."""
        def writes(path):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path) as f:
                return re.search(r"\(log\) [RD]", f.read())
        busy, deadline = glob.glob(f"/proc/{self.pid()}/task/*/stat"), time.monotonic() + 2
        while (busy := list(filter(writes, busy))) and time.monotonic() < deadline:
            time.sleep(0.001)

    def log_text(self):
        self.log_settle()
        with open(self.log, errors="replace") as f:
            return f.read()

    def log_tail(self):
        return "\n    ".join([""] + self.log_text().splitlines()[-12:])


class Cluster:
    """`prepare(dir)` runs before the nodes are made; `settings` are lines as dev/cluster --set takes them, and override `defaults`;
    env is the nodes' own."""

    def __init__(self, directory, base_port, preset, nodes=3, settings=(), prepare=None, env=None, defaults=()):
        self.dir, self.build = directory, os.path.join(TOP, "build", preset)
        self.users, self.env = [], dict(os.environ, **(env or {}))
        if prepare:
            prepare(directory)
        if "JEPSEN_SHIM" in self.env:  # support/clock.py: a jump stands for time that has really passed
            settings = ["peer.clock_jump_s=0", *settings]
        with self.managed("up") as cluster:
            cluster.up(nodes, base_port, self.build, [*defaults, *settings])
        self.nodes_read()

    @classmethod
    def woken(cls, directory, base_port, preset, env=None):
        """One node, whose data folder lies in directory/data."""
        c = cls.__new__(cls)
        c.dir, c.build, c.users, c.env = directory, os.path.join(TOP, "build", preset), [], dict(os.environ, **(env or {}))
        made = devcluster.Cluster(directory)
        with open(made.state, "w") as f:
            json.dump({"nodes": 1, "base_port": base_port, "build": c.build, "set": []}, f)
        made.load().make_tls()
        made.nodes[0].write_conf([])
        os.rmdir(made.nodes[0].data)
        os.rename(os.path.join(directory, "data"), made.nodes[0].data)
        c.run("start", "1")
        c.nodes_read()
        return c

    def nodes_read(self):
        """What dev/cluster wrote down."""
        with open(os.path.join(self.dir, "endpoints.json")) as f:
            endpoints = json.load(f)
        self.ca = endpoints["ca"]
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.nodes = [Node(self, row) for row in endpoints["nodes"]]

    @contextlib.contextmanager
    def managed(self, what):
        """dev/cluster's view of this cluster. Its errors become failures."""
        cluster = devcluster.Cluster(self.dir)
        cluster.env = self.env
        try:
            yield cluster
        except SystemExit as e:
            raise Failure(f"dev/cluster {what}: {e}") from None

    def run(self, verb, number):
        with self.managed(f"{verb} {number}") as cluster:
            cluster.act(verb, int(number))

    def machines_add(self, count):
        """Machines with a configuration, that run nothing and are no members yet."""
        c = devcluster.Cluster(self.dir).load()
        for _ in range(count):
            c.nodes.append(devcluster.Node(c, len(c.nodes) + 1))
            c.nodes[-1].write_conf(c.settings)
        with open(c.state) as f:
            known = json.load(f)
        with open(c.state, "w") as f:
            json.dump({**known, "nodes": len(c.nodes)}, f)
        c.endpoints()
        self.nodes_read()

    def node(self, name):
        return next(n for n in self.nodes if n.name == name)

    def add_users(self, count, domain="example.sg"):
        self.nodes[0].ctl("domain", "add", domain)
        for i in range(count):
            user = f"user{i + 1}@{domain}"
            self.nodes[0].ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
            self.users.append(user)
        return self.users

    def add_many_users(self, count, password, domain="example.sg", connections=16):
        """u1@domain and so on: many at a time, over the admin socket itself."""
        self.nodes[0].ctl("domain", "add", domain)
        with contextlib.ExitStack() as stack:
            files = []
            for i in range(connections):
                s = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_STREAM))
                s.connect(self.nodes[0].admin)
                files.append(stack.enter_context(s.makefile("rw")))
                for user in range(i, count, connections):
                    args = {"address": f"u{user + 1}@{domain}", "password": password}
                    files[i].write(json.dumps({"verb": "user add", "args": args}) + "\n")
                files[i].flush()
            for user in range(count):
                answer = json.loads(files[user % connections].readline())
                check(answer.get("ok"), f"user add: {answer}")

    def fill(self, counts, salt=1):
        """Messages into INBOXes, {user: how many}, ten thousand a second and more. No mail may be on its way: the nodes are stopped
        for it. The first one to stop is filled, as no log ends before its state; the others get a copy."""
        index = self.verify()
        for n in self.nodes:
            n.stop()
        first, now = self.nodes[0].data, int(time.time() * 1000)
        for number, (user, count) in enumerate(counts.items()):
            r = subprocess.run([os.path.join(self.build, "tests", "cluster", "fill"), first, user, str(count), str(salt), str(index),
                                str(now + number)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            check(r.returncode == 0, r.stdout)
        for n in self.nodes[1:]:
            for part in ("state", "bodies", "local"):
                shutil.rmtree(os.path.join(n.data, part))
                subprocess.run(["cp", "-r", "--reflink=auto", os.path.join(first, part), n.data], check=True)
        for n in self.nodes:
            n.start()
        self.wait_well(120)

    def status_now(self, asked=None):
        """What the first node that knows a leader says. Raises Unavailable if none does."""
        said = []
        for n in [asked] if asked else self.nodes:
            if n.pid():
                r = n.ctl("status", "--json", ok=False)
                if r.returncode in (0, 1) and r.stdout:  # 1: something is wrong
                    return json.loads(r.stdout)
                said.append(f"{n.name} exits with {r.returncode}: {r.stdout}{r.stderr}")
        raise Unavailable(f"mailctl status: {' '.join(said) or 'no node runs'}")

    def status(self, asked=None):
        """The same, but it outlasts an election. It is never empty."""
        return wait_for(lambda: self.status_now(asked), 60, "there is no leader")

    def members(self, asked=None):
        return {m["name"]: m for m in self.status(asked)["members"]}

    def leader(self, seconds=30, asked=None):
        return self.node(wait_for(lambda: self.status_now(asked)["leader"], seconds, "there is no leader"))

    def follower(self):
        leader = self.leader()
        return next(n for n in self.nodes if n is not leader)

    def well(self, asked=None):
        """For wait_for, as it raises Unavailable without a leader."""
        return all(m["state"] == "ok" and m["missing"] == 0 for m in self.status_now(asked)["members"])

    def wait_well(self, seconds=60, asked=None):
        wait_for(lambda: self.well(asked) and all(n.ready() for n in self.nodes if n.pid()), seconds,
                 lambda: "not all nodes are well: " + json.dumps(self.status_now(asked)["members"]), every=0.1)

    def verify(self):
        """mailctl verify agrees on all nodes; returns its index."""
        answer = {}

        def same():
            r = self.nodes[0].ctl("verify", "--json", ok=False)
            answer["text"] = r.stdout + r.stderr
            if r.returncode == 0:
                answer.update(json.loads(r.stdout))
            return r.returncode == 0 and answer["same"] and answer["complete"]
        wait_for(same, 30, lambda: "mailctl verify: " + answer["text"], every=0.5)
        check(len(answer["members"]) == len(self.nodes), f"verify names {len(answer['members'])} nodes")
        return answer["index"]

    def reports(self):
        """What sanitizers and broken invariants left in the logs."""
        bad = []
        for n in self.nodes:
            if os.path.exists(n.log):
                for line in n.log_text().splitlines():
                    if re.search(r"Sanitizer|runtime error:|broken invariant|SUMMARY:|Assertion", line):
                        bad.append(f"{n.name}: {line}")
        return bad

    def last_words(self, most=8, width=300):
        """What the nodes logged last: warnings and errors before anything else. For a failure whose logs nobody can look at."""
        out = []
        for n in self.nodes:
            lines = n.log_text().splitlines() if os.path.exists(n.log) else []
            bad = [i for i, line in enumerate(lines) if not re.search(r" level=(info|debug) ", line)][-most:]
            kept = sorted(set(bad + list(range(max(0, len(lines) - 3), len(lines)))))[-most:]
            out.append(f"{n.name} ({'runs' if n.pid() else 'does not run'}):")
            out += ["  " + re.sub(r' message="[^"]*"(?= event=)', "", lines[i])[:width] for i in kept]
        return out

    @staticmethod
    def end(directory):
        for folder in glob.glob(os.path.join(directory, "node*")):
            if pid := devcluster.daemon_pid(folder):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
                wait_for(lambda: not devcluster.daemon_pid(folder), 30, f"{folder}: the node survives SIGKILL", every=0.005)
