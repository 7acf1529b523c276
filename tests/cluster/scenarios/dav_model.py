"""Random calendar writes on three nodes while leaders are killed. A client that follows sync tokens from node to node has every
acknowledged write, and ends with the state of each node."""
import concurrent.futures
import http.client
import itertools
import random
import threading
import time

from support.cluster import check, wait_for
from support.dav import Dav, event
from support.jmap import HttpError
from support.users import user_add

ANN = "ann@firm.example"


def attempt(request, *arguments):
    """None if the node is down or answers 503. Any other refusal fails the test."""
    try:
        return request(*arguments)
    except HttpError as e:
        if e.status != 503:
            raise
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(0.05)
    return None


class Device:
    """It writes names of its own, and follows those of all devices."""

    def __init__(self, ann, nodes, number):
        self.clients, self.path, self.random = [ann.on(node) for node in nodes], ann.calendar, random.Random(number)
        self.names = (f"{self.path}{number}-{n}.ics" for n in itertools.count())
        self.written = {}  # href: (UID, text), or None after a deletion. One whose write has an unknown outcome is never used again
        self.copy, self.token, self.rounds = {}, "", 0

    def write(self):
        client, fresh = self.random.choice(self.clients), next(self.names)
        href = self.random.choice([*self.written, fresh])
        old = self.written.pop(href, None)
        uid = old[0] if old else fresh
        text = event(uid, summary=self.random.random())
        request, outcome = self.random.choice([
            (lambda: client.put(href, text), {href: (uid, text)}),
            (lambda: client.delete(href), {href: None}),
            (lambda: client.http("MOVE", href, None, {"Destination": fresh}), {href: None, fresh: old}),
        ][:3 if old else 1])
        if attempt(lambda: request().ok()):
            self.written.update(outcome)

    def page(self):
        """Whether the copy is now complete."""
        answer = attempt(self.random.choice(self.clients).sync, self.path, self.token, self.random.choice([2, 50]), ["C:calendar-data"])
        if not answer:
            return False
        changes, self.token, has_more = answer
        for href, properties in changes.items():
            self.copy.pop(href, None)
            if properties != 404:
                self.copy[href] = properties["C:calendar-data"].text
        return not has_more

    def follow(self):
        wait_for(self.page, 120, "the sync does not end", every=0)
        for href, item in self.written.items():
            check(self.copy.get(href, "").split() == (item[1].split() if item else []), f"{href}: {self.copy.get(href)}, wrote {item}")

    def work(self, done):
        while not done.wait(0.1):
            for _ in range(3):
                self.write()
            self.follow()
            self.rounds += 1


def progress_wait(devices, futures):
    goals = [device.rounds + 3 for device in devices]
    wait_for(lambda: any(f.done() for f in futures) or all(d.rounds >= goal for d, goal in zip(devices, goals)), 240, "no progress")


def state(client, path):
    """Without the change log."""
    query = ('<C:calendar-query><D:prop><C:calendar-data/></D:prop><C:filter><C:comp-filter name="VCALENDAR"/></C:filter>'
             "</C:calendar-query>")
    return {href: properties["C:calendar-data"].text for href, properties in client.report(path, query).items()}


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    cluster.nodes[0].ctl("domain", "add", "firm.example")
    user_add(cluster.nodes[0], ANN)
    ann, done = Dav(cluster.nodes[0], ANN), threading.Event()
    devices = [Device(ann, cluster.nodes, number) for number in range(3)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        futures = [pool.submit(device.work, done) for device in devices]
        try:
            for _ in range(2 if t.quick else 10):
                progress_wait(devices, futures)
                leader = cluster.leader()
                leader.kill()
                progress_wait(devices, futures)
                leader.start()
                cluster.wait_well()
        finally:
            done.set()
    for future in futures:
        future.result()
    cluster.verify()
    for device, node in zip(devices, cluster.nodes):
        device.follow()
        check(device.copy and device.copy == state(ann.on(node), ann.calendar), f"a device differs from {node.name}")
    check(len({device.token for device in devices}) == 1, "the nodes give different tokens")
    t.say(f"{3 * sum(device.rounds for device in devices)} writes")
