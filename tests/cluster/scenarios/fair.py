"""One account asks for all that is dear; its neighbour on the same loop reads and gets mail all the while."""
import itertools
import os
import threading
import time

from support.cluster import check, wait_for
from support.costly_commands import fields, parts, subjects, texts
from support.ledger import make_message
from support.mail import Imap, Smtp
from support.sink import Behaviour, Sink
from support.submit import Submit, message

ROUNDS_QUIET = 100  # of the neighbour, to compare with
ROUNDS_LEAST = 20   # of the neighbour, while one of the dear commands is under way, or comes again so often:
RUNS_MOST = 300
PATIENCE = 30       # seconds, after which the neighbour takes an answer for a refusal


class Neighbour(threading.Thread):
    """Does one small thing after the other and notes how long each took. What is refused ends it."""

    def __init__(self, action):
        super().__init__(daemon=True)
        self.action, self.ending, self.took, self.failed = action, threading.Event(), [], None  # took: ms, each time

    def run(self):
        while not self.ending.is_set():
            start = time.monotonic()
            try:
                self.action()
            except Exception as e:  # told by row()
                self.failed = e
                return
            self.took.append((time.monotonic() - start) * 1000)
            time.sleep(0.002)


def neighbours(node, user, sent=itertools.count()):
    imap, lmtp = Imap(node, user, timeout=PATIENCE), Smtp(node, "lmtp", timeout=PATIENCE)
    imap.select("INBOX")
    fetch = lambda: check(len(imap.do("FETCH 1:5 (FLAGS BODY.PEEK[])")) >= 5, "messages are missing")
    send = lambda: lmtp.send("a@elsewhere.example", [user], make_message(f"small-{next(sent)}", 2000))
    return [Neighbour(fetch), Neighbour(send)]


def meanwhile(node, user, action, rounds, most):
    """Runs action() until both neighbours have made so many rounds, or so often; what they needed, what they made, and the runs."""
    both, runs = neighbours(node, user), 0
    for n in both:
        n.start()
    while runs == 0 or (runs < most and min(len(n.took) for n in both) < rounds):
        action()
        runs += 1
        for n in both:
            check(not n.failed, f"the neighbour was refused: {n.failed!r}")
    made = min(len(n.took) for n in both)
    for n in both:
        n.ending.set()
        n.join(300)
    return [max(n.took) for n in both], made, runs


# ---- what is dear

def letters(node, greedy, user):
    """One account writes to 400 names of a host that takes connections and says nothing: the neighbour's letter goes out."""
    good, silent = Sink("good.example"), Sink("silent.example", behaviour=Behaviour(tarpit=3600))
    names = [f"u{i}.silent.example" for i in range(400)]
    node.ctl("settings", "set", "queue.hosts",
             "\n".join([f"good.example 127.0.0.1:{good.port}"] + [f"{n} 127.0.0.1:{silent.port}" for n in names]))
    for i in range(0, len(names), 100):
        s = Submit(node, greedy)
        s.send(greedy, [f"a@{n}" for n in names[i:i + 100]], message(f"many-{i}", greedy, f"a@{names[i]}"))
        s.quit()
    s = Submit(node, user)
    s.send(user, ["a@good.example"], message("letter", user, "a@good.example"))
    s.quit()
    wait_for(lambda: good.count() == 1, 30, "a neighbour's letter does not go out")


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.workers=1"])  # one loop: nobody gets away
    node, (greedy, user) = cluster.nodes[0], cluster.add_users(2)
    lmtp = Smtp(node, "lmtp")
    for i in range(5):
        lmtp.send("a@elsewhere.example", [user], make_message(f"first-{i}", 2000))
    lmtp.close()
    quiet, _, _ = meanwhile(node, user, lambda: time.sleep(0.1), ROUNDS_QUIET, 600)
    t.say(f"quiet: fetching took {quiet[0]:.0f} ms at most, delivering {quiet[1]:.0f} ms")
    imap, worst = Imap(node, greedy, timeout=600), [0, 0]
    for prepare in (texts, subjects, parts, fields):
        imap.do(f"CREATE {prepare.__name__}")
        command = prepare(imap, 4 if t.quick else 39)
        imap.select(prepare.__name__)
        os.sync()  # the disk has other things to do with what was appended
        start = time.monotonic()
        took, made, runs = meanwhile(node, user, lambda: imap.do(command), ROUNDS_LEAST, RUNS_MOST)
        worst = [max(a, b) for a, b in zip(worst, took)]
        t.say(f"{prepare.__doc__} {runs} × {(time.monotonic() - start) / runs:.1f} s; meanwhile {made} rounds of the neighbour, "
              f"fetching took {took[0]:.0f} ms at most, delivering {took[1]:.0f} ms")
        check(made >= ROUNDS_LEAST, f"{prepare.__doc__} {made} rounds of the neighbour while it ran {runs} times")
    letters(node, greedy, user)
    t.say(letters.__doc__)
    print(f"FAIR quiet_fetch={quiet[0]:.0f}ms quiet_deliver={quiet[1]:.0f}ms worst_fetch={worst[0]:.0f}ms worst_deliver={worst[1]:.0f}ms "
          "refused=0", flush=True)
