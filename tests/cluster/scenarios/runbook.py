"""The recipes of the manual as they are written, while mail comes in: for how long none is taken, and that none is lost."""
import os
import re
import shutil
import time

from support.acme import Authority
from support.cluster import PASSWORD, Failure, check, free_base, wait_for
from support.ledger import Ledger
from support.load import Load
from support.mail import Refused, Smtp, Uncertain
from support.place import Place
from support.small_disks import RESERVE_MB, SIZE_MB, fill, small_disk, sudo

from manual import Operator, chapter, recipe  # isort: skip  (of tests/package: place.py makes it known)

USER = "ann@example.org"


class Runbook(Operator):
    """Follows recipes, and keeps book."""

    def __init__(self, t, cluster):
        super().__init__(lambda text: t.say("    " + text), PASSWORD)
        self.t, self.cluster, self.ledger, self.book = t, cluster, Ledger(), []
        self.machines = {f"mail{n}": Place(cluster, n) for n in range(1, 5)}

    def node(self, name):
        return self.machines[name].node

    def maild(self, name, words, code):
        """What the page warns of."""
        r = self.machines[name].output(f"maild {words}; echo $?")
        check(r[-1] == str(code), f"{name}# maild {words}: {r}")
        return "\n".join(r)

    def lead(self, name):
        """It is the one that will be missed."""
        if self.cluster.leader() is not self.node(name):
            self.node("mail1").ctl("leader", "transfer", self.node(name).name)
        wait_for(lambda: self.cluster.leader() is self.node(name), 30, f"{name} does not lead")

    def bury(self, *names):
        """Machines are gone with their disks; others will have their names."""
        for n in map(self.node, names):
            n.kill()
        for n in map(self.node, names):
            for part in os.scandir(n.data):
                (shutil.rmtree if part.is_dir() else os.remove)(part.path)

    def missed(self, name):
        """The others know that it is gone."""
        wait_for(lambda: self.cluster.members().get(self.node(name).name, {}).get("state") == "unreachable", 30, f"nobody misses {name}")

    def acknowledged_after(self, when):
        return bool(self.ledger.ack_times) and self.ledger.ack_times[-1] > when

    def show(self, title, act, through=None, since=None):
        """Mail comes in through these nodes, or all, while `act` goes on; then all that was acknowledged is on every node. since: when it
        all began, if nothing came in then."""
        load = Load(self.cluster, self.ledger, smtp=1, append=1, pause=0.1 if self.t.quick else 0.02)
        load.nodes = through or [n for n in self.cluster.nodes if n.pid()]
        with load:
            begun = time.monotonic()
            wait_for(lambda: self.acknowledged_after(begun), 30, f"{title}: no mail is taken before it")
            start = time.monotonic()
            act()
            end = time.monotonic()
            wait_for(lambda: self.acknowledged_after(end), 60, f"{title}: no mail is taken after it")
        load.check()
        self.cluster.wait_well()
        self.ledger.check_all([n for n in self.cluster.nodes if n.pid()], lambda text: None)  # fails when one is lost
        stall = self.ledger.stall_ms(start, end) / 1000 if since is None else min(w for w in self.ledger.ack_times if w > since) - since
        self.book.append((title, stall))
        self.t.say(f"{title}: {stall:.1f} s without writes, nothing lost")


# ---- before there is trouble ----

def first_cluster(r):
    """On one machine that has a node, and two that have none."""
    r.follow(recipe("First cluster", parts=False) + recipe("Current disk usage"))
    r.cluster.users.append(USER)
    r.cluster.wait_well()


def certificates(r, authority):
    for machine in r.machines.values():
        machine.directory = f"{authority.url}/directory"
    r.follow(recipe("Set up certificates", anywhere=True))
    wait_for(lambda: "waiting" not in (said := r.node("mail1").ctl("certificate", "list").stdout) and "failing" not in said, 30,
             lambda: r.node("mail1").ctl("certificate", "list").stdout)


def one_by_one(r, steps):
    """"Go on when mailctl status shows all as ok"."""
    for name, command in steps:
        r.do(r.machines[name], command)
        r.cluster.wait_well()


def upgrade(r):
    """maild.conf says in which data center a node is: the restarts make it known."""
    title = "Three data centers"
    section, key, zone = re.search(r"(?m)^    \[(\w+)\]\n    (\w+) = (\w+)$", chapter(title)).groups()
    for machine in r.machines.values():
        machine.node.configure(section, **{key: zone[:-1] + str(min(machine.number, 3))})  # two of them are in the third
    sooner = " --settle 0" if r.t.quick else ""
    one_by_one(r, [(name, command + sooner * ("cluster restart" in command)) for name, command in recipe("Rolling upgrade", anywhere=True)])
    r.follow(recipe(title, anywhere=True))
    wait_for(lambda: not r.cluster.status()["problems"], 30, lambda: f"with three zones: {r.cluster.status()['problems']}")


# ---- trouble ----

def disk_full(r):
    """The small one of mail3."""
    node = r.node("mail3")
    r.machines["mail3"].stand_ins["lvextend"] = lambda *_: sudo("mount", "-o", f"remount,size={2 * SIZE_MB}m", node.data) or ""
    fill(node.data, (RESERVE_MB << 20) // 2)
    wait_for(lambda: node.metric("merlion_disk_full") == 1, 20, f"{node.name} does not see that its disk is full")
    r.follow(recipe("Free disk space"))
    wait_for(lambda: node.metric("merlion_disk_full") == 0, 20, f"{node.name} does not see that its disk has room")
    os.remove(os.path.join(node.data, "filler"))


def zone_lost(r):
    r.lead("mail3")
    for n in map(r.node, ("mail3", "mail4")):
        n.kill()
    lost = time.monotonic()
    wait_for(lambda: r.acknowledged_after(lost), 30, "the other two take no mail")
    r.follow(recipe("Data center outage"))
    for n in map(r.node, ("mail3", "mail4")):
        n.start()


def moved(r):
    """While a machine moves its data center has two nodes: that is when it burns."""
    steps = recipe("Move a node to a new machine")
    joined = next(i for i, (_, command) in enumerate(steps) if "--join" in command) + 1
    r.show("Move a node: the new one comes", lambda: r.follow(steps[:joined]))
    r.show("A data center is lost", lambda: zone_lost(r))
    r.show("Move a node: the old one goes", lambda: r.follow(steps[joined:]))


def node_lost(r):
    said = r.node("mail1").ctl("node", "replace", "node2", "node2", "127.0.0.1:1", "--yes", ok=False).stderr
    check("is still running" in said, f"a node that runs is replaced: {said}")
    r.lead("mail2")
    r.bury("mail2")
    wait_for(lambda: r.cluster.leader().pid(), 30, "nobody leads")  # who types is not that fast
    r.missed("mail2")
    r.follow(recipe("Replace a failed node")[:1])  # and again, as the token was not noted down
    r.follow(recipe("Replace a failed node"))


def put_back(r):
    """A snapshot of the disk while the machine runs."""
    title, node, kept = "Rejoin a node that was reverted to a snapshot", r.node("mail2"), r.t.folder("snapshot")
    node.pause()
    shutil.copytree(node.data, kept, dirs_exist_ok=True)
    node.resume()
    time.sleep(1.2)  # members tell each other twice a second what they have
    r.bury("mail2")
    shutil.copytree(kept, node.data, dirs_exist_ok=True)
    try:
        node.start()
    except Failure:
        pass  # it has ended already
    wait_for(lambda: not node.pid(), 30, "a node that was put back goes on")
    words = re.search(r"says `(.+?)`", chapter(title))[1]
    check(words in node.log_text(), f"it does not say: {words}{node.log_tail()}")
    r.missed("mail2")
    r.follow(recipe(title))


def refuses(node, message=b"Subject: alone\r\n\r\nalone\r\n"):
    """Alone it takes nothing: what it acknowledged would be on one disk of three."""
    try:
        Smtp(node, "lmtp").send("sender@elsewhere.example", [USER], message)
    except (OSError, Refused, Uncertain):
        return True
    return False


def end(nodes):
    for n in nodes:
        wait_for(lambda n=n: not n.pid(), 30, lambda n=n: f"{n.name} goes on beside the cluster: {n.log_tail()}")


def two_come_back(r, recovered):
    """With their old disks, a majority. `recovered` starts the survivor, which was off: they could not know, and took mail."""
    lost, name, places = [r.node("mail2"), r.node("mail4")], "taken-beside", [(USER, "INBOX")]
    for n in lost:
        n.start()
    message = r.ledger.sending(name, 9000, places)
    wait_for(lambda: not refuses(lost[0], message), 30, "two of three are no majority")
    r.ledger.acknowledged(name, places, time.monotonic())
    recovered()
    end(lost)
    seen = [len(n.log_text()) for n in lost]
    for n in lost:  # as if they came back only now
        os.remove(os.path.join(n.data, "node", "given-up"))
        try:
            n.start()
        except Failure:
            pass  # it has ended already
    end(lost)
    for n, before in zip(lost, seen):
        check("serving clients" not in n.log_text()[before:], f"{n.name} served clients before it asked")
    lost[1].start()  # as systemd does
    check(refuses(lost[1]) and not lost[1].ready(), f"{lost[1].name} serves clients")
    said = lost[1].ctl("status", ok=False).stderr
    check("given up as lost" in said and "maild reset" in said, f"mailctl status there: {said}")


def majority_lost(r):
    """Until then mail came through mail1 alone, so it has all that was acknowledged."""
    steps = recipe("Recover from quorum loss")
    back = next(i for i, (name, _) in enumerate(steps) if name != "mail1")
    r.node("mail4").kill()
    r.node("mail1").stop()
    said = r.maild("mail1", "recover --lead", 1)
    check("ANSWERS" in said, f"while another one answers: {said}")
    r.node("mail2").kill()
    r.node("mail1").start()
    check(refuses(r.node("mail1")), "a node without a majority takes mail")
    r.follow(steps[:back - 1])
    two_come_back(r, lambda: r.follow(steps[back - 1:back]))
    wait_for(lambda: list(r.cluster.members()) == ["node1"], 20, "the lost members stay in the list")
    os.makedirs(os.path.join(r.cluster.dir, "backup"), exist_ok=True)  # the package makes it
    r.machines["mail4"].stand_ins["rsync"] = lambda *_: ""  # all machines have one folder for backups
    r.follow(steps[back:])
    r.node("mail4").stop()


def everything_lost(r):
    """What comes after a backup would be lost with the rest: so nothing does."""
    r.follow(recipe("Schedule nightly backups"))
    since = time.monotonic()
    r.bury("mail1", "mail2")
    r.follow(recipe("Restore the whole cluster"))
    r.show("Everything is lost", lambda: None, since=since)


def run(t):
    authority = Authority(t.folder("authority"), free_base(2) + 1, lambda: [(n.host, n.port["webplain"]) for n in cluster.nodes if n.pid()])
    t.cleanups.append(authority.end)
    cluster = t.cluster(nodes=1, prepare=small_disk(t, 3),
                        settings=[f"store.disk_reserve_mb={RESERVE_MB}", "limits.write_wait_ms=2000", f"queue.ca_file={authority.ca}"])
    cluster.machines_add(3)
    r = Runbook(t, cluster)
    first_cluster(r)
    r.show("Certificates", lambda: certificates(r, authority))
    r.show("Upgrade, three data centers", lambda: upgrade(r))
    r.show("A disk is full", lambda: disk_full(r))
    moved(r)
    r.show("A node is lost", lambda: node_lost(r))
    r.show("A machine was put back", lambda: put_back(r))
    r.show("The majority is lost", lambda: majority_lost(r), through=[r.node("mail1")])
    everything_lost(r)
    print(f"  {'RECIPE':32}{'SECONDS WITHOUT WRITES':>24}{'MESSAGES LOST':>16}")
    for title, seconds in r.book:
        print(f"  {title:32}{seconds:24.1f}{0:16}")
    print(f"RUNBOOK recipes={len(r.book)} acknowledged={len(r.ledger.acked)} lost=0 longest={max(s for _, s in r.book):.1f}s")
