"""`mailctl domain move` as an operator meets it: refusals, cancel, cold, large and lost bodies, and the audit log."""
import base64
import glob
import json
import os
import re
import time
import urllib.request

from support import pairing, s3, s3_memory
from support.cluster import PASSWORD, check, wait_for
from support.ledger import make_message
from support.mail import Imap

DOMAIN = "example.sg"
SIZES = (500, 30000, 300000, 300000, 300000)
RATE = 64 << 10


def bucket(url, method="GET", data=None):
    with urllib.request.urlopen(urllib.request.Request(url, data, method=method), timeout=60) as response:
        return response.read()


class Scenario:
    def __init__(self, t, url):
        a, b, self.link = pairing.paired_clusters(t, settings=["limits.password_cost=1"])
        self.a, self.b, self.url = a.nodes[0], b.nodes[0], url
        self.user, self.neighbor = a.add_users(1, DOMAIN)[0], "bob@other.example"
        client = Imap(self.a, self.user)
        for i, size in enumerate(SIZES):
            client.append("INBOX", make_message(f"m{i}", size))
        self.mail = client.fetch_all("INBOX")
        client.logout()

    def ask(self, *words):
        return json.loads(self.a.ctl("domain", "move", *words, "--json", ok=False).stdout)

    def move(self, *options):
        return json.loads(self.a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes", "--json", *options).stdout)

    def refused(self, text, *words):
        r = self.a.ctl("domain", "move", *words or (DOMAIN, "--to", "b", "--yes"), ok=False)
        check(r.returncode and text in r.stdout + r.stderr, f"{words}: expected {text!r}, got {r.returncode} {r.stdout}{r.stderr}")

    def status(self):
        return self.ask("status", DOMAIN)["moves"][0]

    def is_only_on(self, owner):
        for node in self.a, self.b:
            check((DOMAIN in node.ctl("domain", "list").stdout) == (node is owner), "the wrong cluster lists the domain")
        client = Imap(owner, self.user)
        check(client.fetch_all("INBOX") == self.mail, "the mail has changed")
        client.do(f"CREATE f{time.monotonic_ns()}")
        client.logout()

    def restart(self, node, meanwhile):
        node.stop()
        meanwhile()
        node.start()
        pairing.wait_linked(self.a.cluster, "b")

    def bad_requests(self):
        self.a.ctl("domain", "alias", "add", "alias.example", DOMAIN)
        self.refused("not a paired cluster", DOMAIN, "--to", "c", "--yes")
        self.refused("not a domain of this cluster", "nowhere.example", "--to", "b", "--yes")
        self.refused(f"moves with {DOMAIN}", "alias.example", "--to", "b", "--yes")
        self.refused("at least 64K", DOMAIN, "--to", "b", "--rate", "5", "--yes")
        self.refused("there is no move", "cancel", DOMAIN)
        found = self.ask("check", DOMAIN, "--to", "b")
        check(found["can_move"] and found["messages"] == len(SIZES), f"check: {found}")

    def findings(self, kind):
        return {(f["severity"], f["subject"], f["other"]) for f in self.ask("check", DOMAIN, "--to", "b")["findings"] if f["kind"] == kind}

    def settings_are_compared(self):
        check(not self.findings("default"), f"equal clusters differ: {self.findings('default')}")
        changes = ("check.greylist", "300"), ("received.hide_client", "yes"), ("alert.delay_s", "70"), ("queue.srs", DOMAIN)
        for name, value in changes:
            self.a.ctl("settings", "set", name, value)
        found = self.findings("default")
        check(found == {("note", "check.greylist", "300 -> 0"), ("note", "received.hide_client", "yes -> no"),
                        ("note", "queue.srs", f"{DOMAIN} -> auto")}, found)
        for name, _ in changes:
            self.a.ctl("settings", "set", name, "auto" if name == "queue.srs" else "")

    def weaker_tls_is_a_loss(self):
        self.a.ctl("domain", "add", "third.example")
        login = "* host=[127.0.0.1]:1 user=us password=secret"
        for source, target, losses, differs in (
                (login, login, set(), False),
                (login, "", set(), True),
                ("@third.example tls=verify", "", set(), False),
                ("bank.example tls=require", "# TLS for all\n* tls=verify", set(), True),
                ("bank.example tls=verify; .bank.example tls=require", ".example tls=require", {"bank.example"}, True),
                ("* tls=require", "* tls=require; shop.example rate=5", {"shop.example"}, True),
                ("@alias.example tls=require; shop.example tls=may", "", {"*"}, True),
                ("bank.example tls=require", "", {"bank.example"}, True)):
            self.a.ctl("settings", "set", "queue.routes", source)
            self.b.ctl("settings", "set", "queue.routes", target)
            found = self.findings("default")
            weaker = {other for severity, _, other in found if severity == "loss"}
            check(weaker == losses and bool(found) == differs, (source, target, found))
            check(not re.search(r"password=(?!sealed: )", str(found)), f"a password is shown: {found}")
        self.refused("needs --accept-losses: default (queue.routes, bank.example)")
        self.a.ctl("settings", "set", "queue.routes", "")

    def missing_pool_is_a_loss(self):
        self.a.ctl("settings", "set", "queue.pools", "127.0.1.1 pool=own; 127.0.1.2 pool=unused")
        self.a.ctl("pool", "assign", self.user, "own")
        check(self.findings("default") == {("loss", "queue.pools", "own")}, self.findings("default"))
        self.b.ctl("settings", "set", "queue.pools", "127.0.2.1 pool=own")
        check(not self.findings("default"), self.findings("default"))

    def pool_has_moved(self):
        for node, senders in (self.a, []), (self.b, [{"sender": self.user, "pool": "own"}]):
            wait_for(lambda node=node, senders=senders: json.loads(node.ctl("pool", "senders", "--json").stdout)["senders"] == senders,
                     60, "the assignment does not move with the domain")

    def target_lacks_space(self):
        disk = os.statvfs(self.b.data)
        self.restart(self.b, lambda: self.b.configure("store", disk_reserve_mb=disk.f_blocks * disk.f_frsize >> 20))
        wait_for(lambda: "disk-space" in json.dumps(self.ask("check", DOMAIN, "--to", "b")), 60, "the check overlooks the disk")
        self.refused("disk-space")
        self.restart(self.b, lambda: self.b.configure("store", disk_reserve_mb=64))

    def rate_restarts_and_cancel(self):
        begun = time.monotonic()
        self.move("--rate", str(RATE), "--background", "--no-switch")
        sent = wait_for(lambda: (n := self.status()["sent_bytes"]) > RATE and n, 60, self.status, every=0.2)
        check(sent < RATE * (time.monotonic() - begun) + 400000, f"{sent} bytes exceed the rate")
        for node in self.b, self.a:
            self.restart(node, lambda: None)
        self.link.cut()
        self.a.ctl("domain", "move", "cancel", DOMAIN)
        self.link.heal()
        check(self.status()["phase"] == "canceled", f"after cancel: {self.status()}")
        self.is_only_on(self.a)

    def cold_bodies_are_lost_and_found(self):
        client = Imap(self.a, self.user)  # this message fills a pack, and travels in pieces
        client.append("INBOX", b"Subject: large\r\n\r\n" + base64.encodebytes(os.urandom(16 << 20)).replace(b"\n", b"\r\n"))
        self.mail = client.fetch_all("INBOX")
        client.logout()
        self.a.ctl("storage", "set", "--endpoint", self.url, "--region", "here", "--bucket", "mail", "--access-key", "key", text="secret\n")
        self.a.ctl("settings", "set", "storage.after_days", "0")
        wait_for(lambda: s3.storage_status(self.a)["cold_bodies"] > len(SIZES), 60, "the mail stays hot", every=0.2)
        keys = re.findall("<Key>([^<]*pack[^<]*)</Key>", bucket(f"{self.url}/mail?list-type=2&prefix=").decode())
        packs = {url: bucket(url) for url in (f"{self.url}/mail/{key}" for key in keys)}

        def lose():
            for url in packs:
                bucket(url, "DELETE")
            for path in glob.glob(f"{self.a.data}/bodies/*.seg"):
                os.unlink(path)
        self.restart(self.a, lose)
        self.refused("is missing or corrupt in the bucket")
        self.refused("is missing or corrupt", "status")
        wait_for(lambda: "domain-move-stuck" in self.a.cluster.status()["codes"], 60, "no problem is reported")
        for url, data in packs.items():
            bucket(url, "PUT", data)
        check(self.move("--no-switch")["phase"] == "ready", f"after the repair: {self.status()}")
        self.is_only_on(self.a)

    def new_tie_needs_consent(self):
        self.a.ctl("domain", "add", "other.example")
        self.a.ctl("user", "add", self.neighbor, "--password-stdin", text=PASSWORD + "\n")
        self.a.ctl("share", "add", self.user, self.neighbor)
        self.refused(self.neighbor, "check", DOMAIN, "--to", "b")
        self.refused("needs --accept-losses")
        self.is_only_on(self.a)

    def switch(self):
        done = self.move("--accept-losses")
        check(done["phase"] == "done" and done["messages"] == len(SIZES) + 1 and done["pause_ms"], f"the result: {done}")
        check(self.move() == done, "the repeated command has another result")
        self.refused("too late", "cancel", DOMAIN)
        self.is_only_on(self.b)
        for node, text in (self.a, "domain move: end"), (self.b, "domain move: activate"):
            wait_for(lambda node=node, text=text: text in node.ctl("audit").stdout, 60, f"the audit log lacks {text!r}", every=0.3)


def run(t):
    with s3_memory.endpoint() as url:
        s = Scenario(t, url)
        for step in (s.bad_requests, s.settings_are_compared, s.weaker_tls_is_a_loss, s.target_lacks_space, s.rate_restarts_and_cancel,
                     s.cold_bodies_are_lost_and_found, s.new_tie_needs_consent, s.missing_pool_is_a_loss, s.switch, s.pool_has_moved):
            step()
            t.say(step.__name__.replace("_", " "))
