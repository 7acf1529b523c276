"""A sender that keeps delivering mail through a load balancer, and a reader that checks for all of it."""
import collections
import contextlib
import imaplib
import itertools
import smtplib
import threading
import time

from clients import PASSWORD, subjects, trust_all
from machine import check

ANN = "ann@example.org"


def eventually(condition, what, seconds=180):
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(OSError, imaplib.IMAP4.abort):
            if value := condition():
                return value
        check(time.monotonic() < deadline, what)
        time.sleep(0.2)


class Load(threading.Thread):
    def __init__(self, address):
        super().__init__(daemon=True)
        self.address, self.acknowledged, self.stopping = address, [], threading.Event()
        self.times = []
        self.start()

    def run(self):
        for number in itertools.count():
            if self.stopping.wait(0.1):
                return
            with contextlib.suppress(OSError), smtplib.SMTP_SSL(self.address, 465, "client.example", timeout=30, context=trust_all()) as s:
                s.login(ANN, PASSWORD)
                s.sendmail(ANN, [ANN], f"From: {ANN}\r\nSubject: {number}\r\n\r\nHello.\r\n")
                self.acknowledged.append(str(number))
                self.times.append(time.monotonic())

    def verify(self, address=None):
        """Mail still flows, and all that was acknowledged is there once: on one node, or through the balancer."""
        goal = len(self.acknowledged) + 10
        eventually(lambda: len(self.acknowledged) >= goal, "no more mail is accepted")
        expected = list(self.acknowledged)
        found = eventually(lambda: subjects(address) if address else subjects(self.address, imaplib.IMAP4_SSL), "IMAP does not answer")
        counts = collections.Counter(found)
        wrong = [subject for subject in expected if counts[subject] != 1]
        check(not wrong, f"lost or doubled: {wrong}")

    def finish(self):
        self.verify()
        self.stopping.set()
        self.join()
        gap = max(later - earlier for earlier, later in itertools.pairwise(self.times))
        return f"{len(self.acknowledged)} messages acknowledged, at most {gap:.1f} s apart, and each stored once"
