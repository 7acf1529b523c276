"""The recipes of docs/runbooks/site-loss.md as they are written, on two sites: no acknowledged mail is lost."""
import contextlib
import glob
import os
import pwd
import re
import signal
import subprocess
import textwrap
import time

from support import s3_memory, submit
from support.cluster import PASSWORD, Failure, Skipped, Unavailable, check, wait_for
from support.forward import Forward
from support.ledger import ID, Ledger
from support.load import Load
from support.mail import Imap, Refused, Smtp, Uncertain, until
from support.place import Place
from support.sink import Behaviour, Sink
from support.zones import wait_required

from manual import Operator, chapter, recipe  # isort: skip  (place.py puts tests/package on the path)

USER = "ann@example.org"
ZONES = {"mail1": "sg1", "mail2": "sg1", "mail3": "sg2"}


class Machine(Place):
    def here(self, command):
        return super().here(command).replace("runuser -u merlion", f"runuser -u {pwd.getpwuid(os.getuid()).pw_name}")

    def done(self, command, code, said):
        if "node remove" in command and code and "still fetching" in said:
            raise Unavailable(f"{self.name}# {command}\n{said}")
        return super().done(command, code, said)

    def setup(self, words, token):
        if "--zone" in words:
            self.node.configure("node", zone=words[words.index("--zone") + 1])
        return super().setup(words, token)


class Gate(Forward):
    """Notes which process makes each connection to a server."""

    def __init__(self, port):
        self.callers = []  # process IDs; None if the process is unknown
        super().__init__(("127.0.0.1", 0), [("127.0.0.1", port)])
        self.port = self.listener.getsockname()[1]

    def carry(self, client):
        """The caller waits for an answer, so its socket is still open."""
        sockets = subprocess.check_output(["ss", "-Htnp", f"sport = :{client.getpeername()[1]} and dport = :{self.port}"], text=True)
        pid = re.search(r"pid=(\d+)", sockets)
        self.callers.append(pid and int(pid[1]))
        super().carry(client)


class Sites(Operator):
    def __init__(self, t):
        super().__init__(lambda text: t.say("    " + text), PASSWORD)
        self.t, self.ledger = t, Ledger()
        self.cluster = t.cluster(nodes=1, settings=["node.zone=sg1", "limits.write_wait_ms=2000"])
        self.cluster.machines_add(4)
        self.machines = {f"mail{n}": Machine(self.cluster, n) for n in range(1, 6)}
        for name in ("mail2", "mail3"):
            self.node(name).configure("node", zone=ZONES[name])
            self.cluster.run("join", name[-1])
        self.node("mail1").ctl("domain", "add", "example.org")
        self.node("mail1").ctl("user", "add", USER, "--password-stdin", text=PASSWORD + "\n")
        self.cluster.users.append(USER)
        self.cluster.wait_well()
        self.check_rule_enforced()

    def node(self, name):
        return self.machines[name].node

    def running(self):
        return [n for n in self.cluster.nodes if n.pid()]

    def pids(self):
        return {n.pid() for n in self.running()}

    def wait_acknowledged(self):
        count = len(self.ledger.ack_times)
        wait_for(lambda: len(self.ledger.ack_times) >= count + 12, 30, "no mail is accepted")  # each writer sends each size

    @contextlib.contextmanager
    def under_load(self, title, *through):
        """Mail arrives before, during and after the block. Then every running node has all that was acknowledged."""
        load = Load(self.cluster, self.ledger, smtp=1, append=1, pause=0.05)
        load.nodes = [self.node(name) for name in through]
        with load:
            self.wait_acknowledged()
            yield
            self.wait_acknowledged()
        load.check()
        self.cluster.wait_well()
        self.ledger.check_all(self.running(), lambda text: self.t.say(f"{title}: {text}"))

    def uidvalidity(self):
        with contextlib.closing(until(lambda: Imap(self.node("mail3"), USER), 10)) as imap:
            return imap.select("INBOX", "EXAMINE")["uidvalidity"]

    def check_rule_enforced(self):
        wait_required(self.running(), 2)
        zones = self.cluster.status()["zones"]
        check(zones["count"] == 2 and zones["required"] == 2, f"the rule is not enforced: {zones}")


def refuses(node):
    try:
        with contextlib.closing(Smtp(node)) as smtp:
            smtp.send("sender@elsewhere.example", [USER], b"Subject: refused\r\n\r\nThe ledger fails if this is stored.\r\n")
    except (OSError, Refused, Uncertain):
        return True
    return False


# ---- the rehearsal ----

def outside_world(s):
    """A bucket, and a mail server that has deferred one message. Returns the server, and the gates in front of both."""
    t, node = s.t, s.node("mail1")
    stack = contextlib.ExitStack()
    t.cleanups.append(stack.close)
    sink = Sink(behaviour=Behaviour(rcpt="451 4.3.0 later"))
    mail, bucket = Gate(sink.port), Gate(int(stack.enter_context(s3_memory.endpoint()).rsplit(":", 1)[1]))
    t.cleanups += [sink.end, mail.end, bucket.end]
    node.ctl("settings", "set", "queue.routes", f"* host=[127.0.0.1]:{mail.port}")
    node.ctl("storage", "set", "--endpoint", f"http://127.0.0.1:{bucket.port}", "--region", "here", "--bucket", "mail",
             "--access-key", "key", text="secret\n")
    with contextlib.closing(submit.Submit(node, USER)) as client:
        client.send(USER, ["bob@far.example"], submit.message("queued", USER, "bob@far.example"))
    wait_for(lambda: "451 4.3.0" in node.ctl("queue", "list", "--json").stdout, 20, "the message is not deferred")
    for gate in (mail, bucket):
        check(gate.callers and set(gate.callers) <= s.pids(), f"a gate does not recognize the real nodes: {gate.callers}")
    return sink, mail, bucket


@contextlib.contextmanager
def foreground(machine, command, log):
    """Runs a command until the block ends, which is Ctrl-C."""
    with open(log, "w") as f:
        process = subprocess.Popen(machine.inside(command), stdin=subprocess.DEVNULL, stdout=f, stderr=f, start_new_session=True)
    try:
        yield
        os.killpg(process.pid, signal.SIGINT)
        process.wait(30)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def read(path):
    with open(path, "rb") as f:
        return f.read()


def copy_is_isolated(machine, copy, log):
    """The copy tries to reach the mail server and the bucket, and fails."""
    machine.feed(f"mailctl --socket {copy}/admin.sock queue flush", "")
    wait_for(lambda: re.search(rb"event=delivery .*bob@far.example", read(log)), 20, lambda: f"the copy tries no delivery: {read(log)}")
    said = machine.output(f"mailctl --socket {copy}/admin.sock storage test")
    check("cannot connect" in " ".join(said), f"storage test on the copy: {said}")


def rehearse(s):
    if os.getuid() != 0 or subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode != 0:
        raise Skipped("it needs root and network namespaces")
    title, machine, log = "Rehearse a disaster", s.machines["mail3"], os.path.join(s.t.dir, "rehearsal.log")
    sink, *gates = outside_world(s)
    steps = recipe(title)
    recover, start = (i for i, (_, command) in enumerate(steps) if command.startswith("unshare"))
    path, text = re.search(r"(?m)^    # (/\S+)\n((?:    .+\n)+)", chapter(title)).groups()
    copy, before = os.path.dirname(path), s.uidvalidity()
    with s.under_load("The real cluster after the rehearsal", "mail1"):
        copied = {name for _, _, name in list(s.ledger.acked)}
        s.follow(steps[:recover])
        with open(machine.here(path), "w") as f:
            f.write(machine.here(textwrap.dedent(text)))
        for gate in gates:
            gate.callers.clear()
        s.follow(steps[recover:start])
        with foreground(machine, steps[start][1], log):
            wait_for(lambda: b"serving clients" in read(log), 30, lambda: f"the copy does not start: {read(log)}")
            said = "".join(s.do(machine, command) for _, command in steps[start + 1:-1])
            check("far.example" in said, f"the copy's queue lacks the message: {said}")
            exported = {ID.search(read(name).replace(b"\r", b"").replace(b"\n", b"\r\n"))[1].decode()
                        for name in glob.glob(machine.here(copy) + "/ann/Maildir/[cn][ue][rw]/*")}
            check(copied <= exported, f"the copy lacks {copied - exported}")
            copy_is_isolated(machine, copy, log)
        s.follow(steps[-1:])
        others = {pid for gate in gates for pid in gate.callers} - s.pids()
        check(not others, f"the copy has reached the mail server or the bucket: processes {others}")
    check(not os.path.exists(machine.here(copy)), "the copy is still there")
    check(len(s.running()) == 3 and s.uidvalidity() == before, "the rehearsal has stopped a node or changed UIDVALIDITY")
    check("storage-packs-shared" not in s.cluster.status()["codes"], "the real cluster has noticed the copy")
    s.check_rule_enforced()
    sink.behaviour.rcpt = None
    s.node("mail1").ctl("queue", "flush")
    wait_for(lambda: sink.names() == {"queued": 1}, 20, lambda: f"the real cluster has delivered {sink.names()}")


# ---- losing and moving sites ----

def smaller_site_lost(s):
    steps, survivor = recipe("The smaller site is lost"), s.node("mail1")
    with s.under_load("The smaller site is lost", "mail1", "mail2"):
        s.node("mail3").kill()
        wait_for(lambda: "second-zone-away" in s.cluster.status()["codes"], 20, "the loss of sg2 is not reported")
        wait_for(lambda: survivor.read_ready() and not survivor.ready(), 10, "mail1 is not ready for reads only")
        check(refuses(survivor), "one zone accepts mail")
        s.follow(steps[:-1])
        s.wait_acknowledged()
        s.node("mail3").start()
        s.cluster.wait_well()
        s.follow(steps[-1:])
    s.check_rule_enforced()


def larger_site_lost(s):
    steps, before = recipe("The larger site is lost"), s.uidvalidity()
    with s.under_load("The larger site is lost", "mail1", "mail2", "mail3"):
        for name in ("mail1", "mail2"):
            s.node(name).signal(signal.SIGKILL)
        lost = time.monotonic()
        s.follow(steps)
        s.t.say(f"sg2 accepts mail {time.monotonic() - lost:.1f} s after the loss of sg1")
    check(s.uidvalidity() != before, "the recovery has kept UIDVALIDITY")


def power_on(node):
    """With its old disk. It must be fenced before it serves a client."""
    seen = len(node.log_text())
    with contextlib.suppress(Failure):  # it may exit before dev/cluster sees it run
        node.start()
    wait_for(lambda: not node.pid(), 30, lambda: f"{node.name} is not fenced: {node.log_tail()}")
    said = node.log_text()[seen:]
    check("given up as lost" in said and "serving clients" not in said, f"{node.name} is not fenced in time: {said}")


def site_returns(s):
    steps = recipe("Bring a site back")
    with s.under_load("The site is back", "mail3"):
        for name, command in steps:
            if command == "systemctl stop maild":
                power_on(s.node(name))
            s.follow([(name, command)])
        s.cluster.wait_well()
    s.check_rule_enforced()
    check(len(s.cluster.members()) == 3, f"members: {list(s.cluster.members())}")


def site_moves(s):
    steps, before = recipe("Move to another site"), s.uidvalidity()
    drain = next(i for i, (_, command) in enumerate(steps) if "node drain" in command)
    with s.under_load("Moved to another site", "mail1", "mail2", "mail3"):
        s.follow(steps[:drain])
        s.cluster.wait_well()
        for step in steps[drain:]:  # as the runbook says, a removal is repeated while bodies are under way
            wait_for(lambda: s.follow([step]) or True, 60, f"{step} is refused", every=0.3)
    s.check_rule_enforced()
    wait_for(lambda: {name: m["role"] for name, m in s.cluster.members().items()} == dict.fromkeys(("node3", "node4", "node5"), "voter"),
             20, lambda: f"members: {s.cluster.members()}")
    check(s.uidvalidity() == before, "the move has changed UIDVALIDITY")


def run(t):
    s = Sites(t)
    with t.part("rehearsal"):
        rehearse(s)
    smaller_site_lost(s)
    larger_site_lost(s)
    site_returns(s)
    site_moves(s)
