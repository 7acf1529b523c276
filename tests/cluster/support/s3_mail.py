"""Gigabytes of mail for the object storage scenario. A message is a function of its number, so none is kept for comparison."""
import base64
import collections
import concurrent.futures
import contextlib
import itertools
import random
import re
import threading
import time

from support.cluster import check, wait_for
from support.mail import Imap, Refused, Smtp, Uncertain, until

KB, MB = 1 << 10, 1 << 20
SIZES = {(2 * KB, 16 * KB): 50, (16 * KB, 128 * KB): 35, (128 * KB, MB): 13, (MB, 8 * MB): 2}  # per cent of the messages
LINE = 78
TEXT = "Content-Type: text/plain\r\n\r\n"  # random text has the largest search index entries
ATTACHMENT = "Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n"
SENDERS, FETCH_BATCH, PATIENCE_S = 4, 64, 300


class Mail:
    """What was sent to whom, and what may therefore be in the INBOXes."""

    def __init__(self):
        self.text = base64.encodebytes(random.Random(1).randbytes(12 * MB)).replace(b"\n", b"\r\n")
        self.numbers, self.lock = itertools.count(), threading.Lock()
        self.sizes = {}
        self.acknowledged = collections.defaultdict(set)  # user: numbers
        self.uncertain = collections.Counter()            # number: attempts that may have left a duplicate
        self.deferrals = collections.Counter()            # reply code: how often
        self.bytes = 0

    def message(self, number):
        lines = self.sizes[number] // LINE
        start = random.Random(number).randrange(len(self.text) // LINE - lines) * LINE
        head = (f"From: <sender@elsewhere.example>\r\nSubject: Message {number}\r\nMessage-ID: <{number}@elsewhere.example>\r\n"
                "Date: Mon, 1 Jan 2024 10:00:00 +0000\r\nMIME-Version: 1.0\r\n" + (TEXT if number % 4 else ATTACHMENT))
        return head.encode() + self.text[start:start + lines * LINE]

    def deliver(self, nodes, user, size=None):
        """Retries after a temporary failure, through the next node, as an MTA does. Returns the message's number."""
        number = next(self.numbers)
        dice = random.Random(-number)
        self.sizes[number] = size or dice.randrange(*dice.choices(list(SIZES), list(SIZES.values()))[0])
        message, deadline = self.message(number), time.monotonic() + PATIENCE_S
        for attempt in itertools.count():
            try:
                with contextlib.closing(Smtp(nodes[(number + attempt) % len(nodes)], "lmtp")) as session:
                    session.send("sender@elsewhere.example", [user], message)
                break
            except (Refused, Uncertain, OSError) as e:
                check(not str(e).startswith("5"), f"message {number} is rejected permanently: {e}")
                check(time.monotonic() < deadline, f"message {number} is still deferred after {PATIENCE_S} s: {e}")
                with self.lock:
                    self.uncertain[number] += isinstance(e, Uncertain)
                    self.deferrals[str(e)[:3] if str(e).startswith("4") else "no connection"] += 1
                time.sleep(min(0.05 * attempt, 1))
        with self.lock:
            self.acknowledged[user].add(number)
            self.bytes += len(message)
        return number

    @contextlib.contextmanager
    def flowing(self, nodes, users, total):
        """Senders work while the block runs, and then until `total` bytes are acknowledged. Yields a function that waits for
        a number of bytes."""
        stop = threading.Event()

        def send_from(first):
            for user in itertools.islice(itertools.cycle(users), first, None):
                if stop.is_set():
                    return
                self.deliver(nodes, user)

        def reach(count):
            while self.bytes < count:
                before = self.bytes
                wait_for(lambda: self.bytes > before or any(s.done() and s.result() for s in senders), 2 * PATIENCE_S,
                         "no mail is accepted")

        with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
            senders = [pool.submit(send_from, i) for i in range(SENDERS)]
            try:
                yield reach
                reach(total)
            finally:
                stop.set()
        for sender in senders:
            sender.result()

    def identify(self, stored):
        """The number of a fetched message, which must be what was sent, after the trace fields."""
        found = re.search(rb"^Message-ID: <(\d+)@", stored[:4 * KB], re.M)
        check(found, f"a message of {len(stored)} bytes was never sent: {stored[:300]!r}")
        number = int(found[1])
        message = self.message(number)
        check(stored.endswith(message), f"message {number} has changed")
        added = stored[:-len(message)]
        check(re.fullmatch(rb"((Return-Path:|Received:|Delivered-To:|[ \t]).*\r\n)*", added),
              f"message {number} begins with {added[:500]!r}")
        return number

    def check_inbox(self, node, user):
        """Returns the bytes read."""
        def fetch(first, last):
            with contextlib.closing(Imap(node, user)) as imap:
                imap.select("INBOX", "EXAMINE")
                while first + len(found) <= last:
                    at = first + len(found)
                    batch = [r[1] for r in imap.do(f"FETCH {at}:{min(at + FETCH_BATCH - 1, last)} BODY.PEEK[]") if len(r) > 1]
                    check(batch, f"{user}: FETCH {at} on {node.name} returns nothing")
                    found.extend((self.identify(stored), len(stored)) for stored in batch)

        def count():
            with contextlib.closing(Imap(node, user)) as imap:
                return imap.status("INBOX")["MESSAGES"]

        found, exists = [], until(count, PATIENCE_S)
        until(lambda: fetch(1, exists), PATIENCE_S, every=1)
        copies = collections.Counter(number for number, _ in found)
        lost, extra = self.acknowledged[user] - set(copies), set(copies) - self.acknowledged[user]
        check(not lost and not extra, f"{user} on {node.name}: lost {sorted(lost)[:20]}, unexpected {sorted(extra)[:20]}")
        repeated = [number for number, n in copies.items() if n > 1 + self.uncertain[number]]
        check(not repeated, f"{user} on {node.name}: duplicates that no retry explains: {repeated[:20]}")
        return sum(size for _, size in found)

    def check_all(self, nodes):
        """Reads every INBOX through one of the nodes. Returns a summary."""
        users = list(self.acknowledged)
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            read = sum(pool.map(self.check_inbox, itertools.cycle(nodes), users))
        return f"{sum(map(len, self.acknowledged.values()))} messages, {read // MB} MB, read back byte for byte; 0 lost"
