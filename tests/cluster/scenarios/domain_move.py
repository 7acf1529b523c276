"""A domain moves back and forth under SMTP, IMAP and JMAP load. In every phase, each leader is killed and the link is cut."""
import collections
import http.client
import os
import re
import subprocess
import time

from support import pairing
from support.cluster import check, wait_for
from support.domain_moves import DOMAIN, WAIT_S, Gate, ask_socket
from support.jmap import HttpError, Jmap, MethodError
from support.ledger import Ledger, make_message
from support.load import Load, Writer
from support.mail import Imap, Uncertain, until
from support.mail_programs import maildir, mbsync_config, write

PHASES = ("copying", "catching-up", "frozen", "switched", "activated")


class MoveLedger(Ledger):
    """An SMTP message that has no answer when the link stops may be stored once more (RFC 1047): its retry can overtake it, or reach
    the new owner, which does not know its fingerprint."""

    def __init__(self):
        super().__init__()
        self.in_doubt, self.repeated = collections.Counter(), set()

    def link_stopped(self):
        with self.lock:
            self.in_doubt.update(place for place in self.maybe if place[2].startswith("smtp"))

    def read(self, node, user, mailbox, lost, duplicated):
        found = []
        view = super().read(node, user, mailbox, lost, found)
        duplicated += [copy for copy in found if found.count(copy) > self.in_doubt[copy[1:]]]
        self.repeated |= {copy[1:] for copy in found}
        return view


class JmapWriter(Writer):
    """Keeps the account and mailbox ids that it got before the first move."""
    kind = "jmap"

    def __init__(self, load):
        super().__init__(load, 0)
        self.user = load.users[0]
        self.jmap = Jmap(load.nodes[0], self.user)
        self.inbox = next(m["id"] for m in self.jmap.call("Mailbox/get")["list"] if m["role"] == "inbox")

    def open(self, node):
        self.jmap = self.jmap.on(node)

    def send(self, name, size, count):
        places = [(self.user, "INBOX")]
        message = self.load.ledger.sending(name, size, places, append=True)
        try:
            email = {"blobId": self.jmap.upload(message)["blobId"], "mailboxIds": {self.inbox: True}}
            result = self.jmap.call("Email/import", emails={"e": email})
        except (HttpError, MethodError, http.client.HTTPException) as e:
            raise Uncertain(str(e)) from None
        if not result.get("created"):
            raise Uncertain(str(result))
        self.load.ledger.acknowledged(name, places, time.monotonic())


class Move:
    def __init__(self, source, target, name, link):
        self.source, self.target, self.name, self.link = source, target, name, link

    def order(self, rate):
        wait_for(lambda: self.source.nodes[0].ctl("domain", "move", DOMAIN, "--to", self.name, "--rate", rate, "--background", "--yes"),
                 WAIT_S, "the move is not accepted")

    def status(self):
        return next(iter(ask_socket(self.source, "domain move status")["moves"]), {"phase": None})

    def is_in(self, phase):
        status = self.status()
        if phase == "activated":  # and the source does not know yet
            return status["phase"] == "switched" and any(d["name"] == DOMAIN for d in ask_socket(self.target, "domain list")["domains"])
        return status["phase"] == phase and status["sent_bytes"] > 0

    def leader_dies(self, cluster):
        leader = cluster.leader()
        leader.kill()
        wait_for(lambda: cluster.leader() is not leader, WAIT_S, "there is no new leader")
        leader.start()

    def source_leader_dies(self):
        self.leader_dies(self.source)

    def target_leader_dies(self):
        self.leader_dies(self.target)

    def link_is_cut(self):
        self.link.cut()
        wait_for(lambda: (s := self.status())["error"] and s["phase"] != "frozen", WAIT_S, lambda: f"without the link: {self.status()}")
        self.link.is_cut = False

    def run(self, t, gate, number):
        faults = self.source_leader_dies, self.target_leader_dies, self.link_is_cut
        conditions = [*(lambda phase=phase: self.is_in(phase) for phase in PHASES), None]
        gate.open_until(conditions[0])
        self.order("64K")
        for i, phase in enumerate(PHASES):
            wait_for(gate.reached.is_set, WAIT_S, lambda phase=phase: f"the phase {phase} is not reached: {self.status()}")
            if i == 0:
                self.order("0")
            fault = faults[(number + i) % len(faults)]
            fault()
            gate.open_until(conditions[i + 1])
            t.say(f"to {self.name}, {phase}: {fault.__name__.replace('_', ' ')}")
        wait_for(lambda: not self.status()["phase"], WAIT_S, lambda: f"the move does not end: {self.status()}")
        result = ask_socket(self.source, "domain move status", domain=DOMAIN)["moves"][0]
        check(result["phase"] == "done", f"the move ends with {result}")


def mbsync(where, cluster, user):
    """Returns how many messages it has downloaded, and the files that it then has."""
    config = write(f"{where}/rc", mbsync_config(where, cluster, cluster.nodes[0], "imaps", user, "IMAPS"))
    r = subprocess.run(["mbsync", "-c", config, "-Dn", "all"], capture_output=True, text=True, errors="replace", timeout=WAIT_S)
    check(r.returncode == 0, f"mbsync: {r.stderr}")
    return len(re.findall(r"BODY\.PEEK\[\]", r.stdout)), {**maildir(f"{where}/mail/INBOX"), **maildir(f"{where}/mail/Bulk")}


def all_protocols_write(load):
    def counts():
        load.check()
        with load.ledger.lock:
            return [sum(name.startswith(w.kind) for _, _, name in load.ledger.acked) for w in load.writers]
    before = counts()
    wait_for(lambda: all(now > then + 2 for now, then in zip(counts(), before)), WAIT_S,
             lambda: f"a protocol cannot write: {load.interruptions()[-8:]}")


def bulk_append(node, user):
    """Enough for several seconds of copying."""
    client = Imap(node, user)
    for _ in range(6):
        client.append("Bulk", make_message(f"bulk-{time.monotonic_ns()}", 100000))
    client.logout()


def run(t):
    a, b, link = pairing.paired_clusters(t, nodes=(3, 3), settings=["limits.password_cost=1"])
    b.add_users(2, "other.example")  # so that ids collide
    user = a.add_users(3, DOMAIN)[0]
    pairing.wait_route(b, DOMAIN, "a")
    Imap(a.nodes[0], user).do("CREATE Bulk")
    where, ledger = f"{t.dir}/mbsync", MoveLedger()
    gate = Gate(link, ledger.link_stopped)
    os.makedirs(f"{where}/mail")
    load = Load(a, ledger, smtp=2, append=2, pause=0.2)
    load.nodes = [n for both in zip(a.nodes, b.nodes) for n in both]
    load.writers.append(JmapWriter(load))
    with load:
        all_protocols_write(load)
        downloaded, first = mbsync(where, a, user)
        check(downloaded == len(first) > 0, f"mbsync has {len(first)} messages after {downloaded} downloads")
        for number in range(3 if t.quick else 7):  # three moves have every fault in every phase, and six in both directions
            move = Move(b, a, "a", link) if number % 2 else Move(a, b, "b", link)
            until(lambda move=move: bulk_append(move.source.nodes[0], user), WAIT_S)
            move.run(t, gate, number)
            all_protocols_write(load)
    load.check()
    final = [i for i in load.interruptions() if re.search(r"\b5\d\d[ -]5\.(?!5\.1 No valid)|AUTHENTICATIONFAILED|HTTP 401", i[2])]
    check(not final, f"clients got permanent errors: {final[:5]}")
    for cluster in a, b:
        cluster.wait_well()
        cluster.verify()
    ledger.check_all(b.nodes, t.say)
    t.say(f"SMTP deliveries without an answer at a fault {len(ledger.in_doubt)}, of which stored twice {len(ledger.repeated)}")
    downloaded, last = mbsync(where, b, user)
    check(first.items() <= last.items() and len(set(last.values())) == len(first) + downloaded,
          f"mbsync had {len(first)} messages, downloaded {downloaded}, and has {len(last)}")
