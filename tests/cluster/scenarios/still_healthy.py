"""A configuration with which the previous release served its clients and was healthy gives no problem, ejection or other exit code today.

support/variations.py generates the cases. A key changes on one node at a time, and the cluster is judged after each. Wherever today's
cluster is not well, the real programs of the previous release take the same steps, which needs them compiled (support/builds.py).
--quick runs only today's programs, on the case `sample`, with which the full form shows the previous release to be well.
MERLION_CASES selects cases by patterns, such as "limits.* probe=no"."""
import concurrent.futures
import configparser
import contextlib
import fnmatch
import json
import os
import shutil
import signal
import socketserver
import struct
import subprocess
import threading
import time
import types
from pathlib import Path

from support.builds import PREVIOUS, previous_release
from support.cluster import PASSWORD, Cluster, Failure, check, wait_for
from support.dns import Dns
from support.mail_site import SpamFilter, config_write, namespaces_enter
from support.outside_client import DOMAIN, READER, SENDER, TEAM, Operations, attempt
from support.variations import SAMPLE, certificate_make, variations

CLUSTERS, BASE_PORT = 4, 22000  # side by side, each in its own network namespace
UNUSED_LISTENERS = ("imap", "pop3", "submission", "lmtp", "web", "webplain", "webmail")
SETTINGS = {"clients.server": "mail.example", "probe.via": "127.0.0.1", "probe.interval_s": "1", "probe": "yes",
            "check.trusted": "127.0.0.0/8"}
HOLD_S = 3  # longer than two failures of the probe, or of a self-test
PATIENCE_S, LONG_PATIENCE_S = 8, 45  # until the cluster must be well: at first, and before a case fails
# Each service's client has its own address: a node may accept a connection before it sees that the previous one has closed.
SOURCES = {name: f"127.0.9.{n}" for n, name in enumerate(("smtp", "submissions", "imaps", "pop3s", "sieve"), 1)}
COMMANDS = ("cluster health", "verify")  # in addition to status, probe and maild --check-config
# A busy machine causes the first, and prolongs the second.
INCIDENTAL = ["slow*"]
STARTING = {"starting", "unreachable", "no-answer", "no-leader"}
ENDED = threading.Event()  # stops the other threads after an error or an interrupt

# (case, what today's cluster may report): the user whom the earlier release harmed without a word.
EXCEPTIONS = {
    ("listener-https.tls=none", "out-of-service"): "a user whose browser reaches the one node with the other mode gets a protocol error",
    ("backup.*", "backup-schedule-blocked"): "there is no bucket, so users lack the backups that their operator has scheduled",
}


def matches(name, patterns):
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


class Milter(socketserver.StreamRequestHandler):
    """Accepts everything."""

    def handle(self):
        with contextlib.suppress(OSError):
            while head := self.rfile.read(4):
                kind = self.rfile.read(struct.unpack("!I", head)[0])[:1]
                reply = b"O" + struct.pack("!III", 6, 0, 0) if kind == b"O" else b"c"
                if kind not in b"DAQK":
                    self.wfile.write(struct.pack("!I", len(reply)) + reply)


class Lab:
    """Three nodes of one build, with users and the probe."""

    def __init__(self, t, directory, build, resolver):
        self.dir, self.resolver, self.processes, self.probes = directory, resolver, {}, True
        settings = [*(f"listener {name}.protocol=" for name in UNUSED_LISTENERS), "listener https.admin=no", "limits.password_cost=1",
                    f"queue.resolvers={resolver}", f"queue.ca_file={self.dir}/tls/ca.pem"]
        self.t, self.is_mixed = t, t.args.mixed and build == t.build
        self.cluster = Cluster(str(self.dir), BASE_PORT, previous_release() if self.is_mixed else build, settings=settings)
        self.cluster.build = build
        self.nodes, self.node = self.cluster.nodes, self.cluster.nodes[0]
        self.site = types.SimpleNamespace(t=t, remote_domain=lambda: "far.example")
        self.usual = {node: self.config(node) for node in self.nodes}
        for node in self.nodes:
            certificate_make(self.dir / "tls", node.name, f"{node.name}.example")
            if self.is_mixed:
                self.stop(node, signal.SIGTERM)
                self.start(node, {})
                wait_for(node.ready, LONG_PATIENCE_S, f"{node.name} does not return")
        certificate_make(self.dir / "tls", "other", "mail.other.example")
        self.node.ctl("domain", "add", DOMAIN)
        for user in (READER, SENDER, *TEAM):
            self.node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        for name, value in SETTINGS.items():
            self.node.ctl("settings", "set", name, value)
        self.operations = Operations(self.site)
        wait_for(lambda: not attempt(lambda connect: self.operations.inbound(connect, [READER]), self.server(self.node), "smtp").error,
                 60, "the first message is not accepted")
        found = self.judge(LONG_PATIENCE_S)
        check(not found, f"{build} is not well without any change: {found}")

    def close(self):
        self.kill()
        reports = self.cluster.reports()
        check(not reports, f"in the logs of the nodes: {reports[:5]}")
        shutil.rmtree(self.dir)

    def fields(self, node):
        ports = " ".join(f"{name}:{self.node.port[name]}" for name in ("imaps", "pop3s", "submissions", "https"))
        return {"n": node.number, "dir": node.dir, "port": node.port, "tls": self.dir / "tls", "resolver": self.resolver, "ports": ports,
                "peers": " ".join(f"{n.name}=127.0.0.1:{n.port['peer']}" for n in self.nodes)}

    def config(self, node=None):
        ini = configparser.ConfigParser(interpolation=None)
        ini.read((node or self.node).conf)
        return {f"{section}.{key}": value for section in ini.sections() for key, value in ini[section].items()}

    def maild(self, node):
        return [self.t.maild(node.number) if self.is_mixed else os.path.join(self.cluster.build, "maild"), "--config", node.conf]

    def start(self, node, keys):
        """A node that refuses to start stays down."""
        config_write(node.conf, {**self.usual[node], **{key: value and value.format(**self.fields(node)) for key, value in keys.items()}})
        with open(node.log, "ab") as log:
            self.processes[node] = subprocess.Popen(self.maild(node), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                    start_new_session=True)
        Path(node.dir, "pid").write_text(str(self.processes[node].pid))

    def stop(self, node, how):
        if pid := node.pid():
            os.kill(pid, how)
            wait_for(lambda: not node.pid(), 90, f"{node.name} does not stop", every=0.01)
        if node in self.processes:
            self.processes.pop(node).wait()

    def kill(self):
        for node in self.nodes:
            self.stop(node, signal.SIGKILL)

    def server(self, node):
        """Each node's clients use its own name."""
        tls = types.SimpleNamespace(wrap_socket=lambda s, **_: self.cluster.tls.wrap_socket(s, server_hostname=f"{node.name}.example"))
        return types.SimpleNamespace(host=node.host, port=node.port, cluster=types.SimpleNamespace(tls=tls))

    def sickness(self):
        """What an operator's scripts see."""
        if not all(node.pid() for node in self.nodes):
            return {"dead"}
        r = self.node.ctl("status", "--json", ok=False)
        status = json.loads(r.stdout or "{}")
        found = set(status.get("codes", ())) | {m["state"] for m in status.get("members", ()) if m["state"] != "ok"}
        if r.returncode and not found:
            return {f"status-exits-{r.returncode}"}
        return {code for code in found if not matches(code, INCIDENTAL)}

    def failures(self):
        """Of the other commands, the health checks and the mail clients."""
        found = set()
        for command in COMMANDS:
            if code := self.node.ctl(*command.split(), ok=False).returncode:
                found.add(f"{command.replace(' ', '-')}-exits-{code}")
        for node in self.nodes:
            if self.config(node).get("node.clients") == "no":
                continue
            if self.probes and (code := node.ctl("probe", ok=False).returncode):
                found.add(f"probe-exits-{code}")
            if code := subprocess.run([*self.maild(node), "--check-config"], capture_output=True).returncode:
                found.add(f"check-config-exits-{code}")
            if not (node.ready() and node.read_ready()):
                found.add("not-ready")
            for service, operations in self.operations.by_service().items():
                if service in SOURCES and not found and attempt(operations[0], self.server(node), service, source=SOURCES[service]).error:
                    found.add(f"{service}-client-fails")
        return found

    def judge(self, patience_s):
        """The empty set once the cluster has stayed well for HOLD_S; otherwise what was last wrong."""
        began = time.monotonic()
        while True:
            check(not ENDED.is_set(), "the scenario has ended")
            end = time.monotonic() + HOLD_S
            while not (found := self.sickness()) and time.monotonic() < end:
                time.sleep(0.3)
            found = found or self.failures() or self.sickness()
            if not found or "dead" in found or time.monotonic() > began + (LONG_PATIENCE_S if found & STARTING else patience_s):
                return found
            time.sleep(0.2)

    def steps(self, variation):
        """Makes the change, and yields the name of each state."""
        self.probes = variation.settings.get("probe") != "no"
        for name, value in variation.settings.items():
            if self.node.ctl("settings", "set", name, "-", "--yes", text=value.format(**self.fields(self.node)), ok=False).returncode:
                raise Refused(name)
        if variation.settings:
            for node in self.nodes:
                node.reload()  # which repeats all its self-tests
            yield "set"  # also before a key changes: the probe counts the failures only of checks that have passed
        for way, keys in [("on", variation.keys), ("undone on", {})][:bool(variation.keys) + variation.is_undone]:
            for node in self.nodes:
                self.stop(node, signal.SIGTERM)
                self.start(node, keys)
                yield f"{way} {node.name}"

    def reset(self, variation):
        """Returns whether the cluster is fit for the next case."""
        if variation.keys and not variation.is_undone:
            self.kill()
            for node in self.nodes:
                self.start(node, {})
        with contextlib.suppress(Failure):
            for name in variation.settings:
                wait_for(lambda: self.node.ctl("settings", "set", name, SETTINGS.get(name, ""), "--yes"), PATIENCE_S, "")
            return wait_for(lambda: not self.sickness(), PATIENCE_S, "", every=0.2)


class Refused(Exception):
    """The build does not know a setting or its value."""


class Trials:
    """Runs variations in a network namespace of the calling thread, on a cluster that it keeps while it stays well."""

    def __init__(self, t, directory):
        namespaces_enter(t)
        self.t, self.dir, self.lab, self.dns = t, directory, None, Dns({"": []})
        milter = socketserver.ThreadingTCPServer(("127.0.0.1", 7357), Milter)
        milter.daemon_threads = True
        threading.Thread(target=milter.serve_forever, daemon=True).start()
        t.cleanups += [self.dns.end, milter.shutdown, *(SpamFilter(("127.0.0.1", port)).end for port in (11333, 11334)),
                       lambda: (directory / "cluster.json").exists() and Cluster.end(directory)]

    def close(self):
        if self.lab:
            self.lab.close()
        self.lab = None

    def lab_of(self, build):
        if not self.lab or self.lab.cluster.build != build:
            self.close()
            self.lab = Lab(self.t, self.dir, build, self.dns.address)
        return self.lab

    def run(self, build, variation, patience_s):
        """{state: findings}. It ends early if a node refuses to start, or the build refuses a setting."""
        lab, states = self.lab_of(build), {}
        try:
            for state in lab.steps(variation):
                states[state] = lab.judge(patience_s)
                if "dead" in states[state]:
                    break
        except Refused:
            states["set"] = {"refused"}
        if any(states.values()) or not lab.reset(variation):
            self.close()
        return states


def unexcused(name, found):
    return {finding for finding in found if not any(matches(name, [case]) and finding == code for case, code in EXCEPTIONS)}


def describe(states):
    return "; ".join(f"{state}: {' '.join(sorted(found))}" for state, found in states.items() if found) or "well"


def compare(t, trials, cases):
    """Returns the failures. `cases` is an iterator that several threads share."""
    suspects, failures = [], []
    for name, variation in cases:
        states = trials.run(t.build, variation, PATIENCE_S)
        t.say(f"{name}: {describe(states)}")
        if name == SAMPLE or any(unexcused(name, found) for found in states.values()):
            suspects.append((name, variation, states, set()))
    for name, variation, _, well in suspects:
        states = trials.run(previous_release(), variation, LONG_PATIENCE_S if name == SAMPLE else PATIENCE_S)
        t.say(f"{name} on {PREVIOUS}: {describe(states)}")
        well.update(state for state, found in states.items() if not found)

    def regressions(name, states, well):
        return [f"{name}, {state}: {' '.join(sorted(found))}, but {PREVIOUS} is well"
                for state, found in states.items() if state in well and unexcused(name, found)]
    for name, variation, states, well in suspects:
        if name == SAMPLE and set(states) - well:
            failures.append("the sample proves nothing, because the previous release is not well with it")
        if regressions(name, states, well):  # it may only have been slow
            failures += regressions(name, trials.run(t.build, variation, LONG_PATIENCE_S), well)
    trials.close()
    return failures


def run(t):
    patterns = os.environ.get("MERLION_CASES", "").split() or [SAMPLE if t.quick else "*"]
    trials = Trials(t, Path(t.dir, "cluster0"))
    cases = variations(trials.lab_of(t.build), lambda setting: matches(setting, [p.partition("=")[0] for p in patterns]))
    for pattern in patterns + [case for case, _ in EXCEPTIONS if patterns == ["*"]]:
        check(fnmatch.filter(cases, pattern), f"no case matches {pattern}")
    if t.quick and patterns == [SAMPLE]:
        for state in trials.lab.steps(cases[SAMPLE]):
            check(not (found := trials.lab.judge(LONG_PATIENCE_S)), describe({state: found}))
        return trials.close()
    trials.close()
    cases = [(name, variation) for name, variation in cases.items() if matches(name, patterns)]
    t.say(f"{len(cases)} cases")
    shared = iter(cases)

    def work(number):
        return compare(t, Trials(t, Path(t.dir, f"cluster{number + 1}")), shared)
    with concurrent.futures.ThreadPoolExecutor(CLUSTERS) as pool:
        try:
            failures = sum((done.result() for done in concurrent.futures.as_completed(pool.submit(work, n) for n in range(CLUSTERS))), [])
        finally:
            ENDED.set()
    check(not failures, f"{len(failures)} failures:\n    " + "\n    ".join(failures))
