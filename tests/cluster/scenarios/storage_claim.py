"""`storage claim` between a live cluster and a restored test copy of it: neither deletes the other's cold mail.

The bucket is in memory, because the nodes' clocks advance by days and real servers reject such signatures."""
import calendar
import contextlib
import http.client
import json
import os
import re
import subprocess
import time

from support import s3, s3_memory
from support.clock import HOUR, Clock
from support.cluster import check, free_base, wait_for
from support.mailboxes import expunge_all
from support.restore import destroy
from support.s3_mail import MB, Mail
from support.s3_proxy import Proxy

UNAVAILABLE, REFUSED = 4, 5
PACKS = "/packs/"


class Scenario:
    def __init__(self, t, url):
        self.t = t
        self.proxy = Proxy(free_base(3) + 1, int(url.rpartition(":")[2]))
        t.cleanups.append(self.proxy.close)
        self.clock = Clock(t.dir, t.preset)
        self.cluster = t.cluster(env=self.clock.env)
        self.live, self.copy = self.cluster.nodes[0], t.cluster(nodes=1, env=self.clock.env).nodes[0]
        [self.user] = self.cluster.add_users(1)
        self.mail = Mail()

    def now(self):
        return time.time() + self.clock.offset / 1e9

    def storage_set(self, node, prefix):
        return node.ctl("storage", "set", "--endpoint", f"http://{s3.HOST}:{self.proxy.port}", "--region", "here", "--bucket", "mail",
                        "--prefix", prefix, "--access-key", "key", text="secret\n").stdout

    def wait_status(self, node, condition, text):
        wait_for(lambda: condition(s3.storage_status(node)), 120, lambda: f"{text}: {s3.storage_status(node)}", every=0.2)

    def tokens(self):
        """Read from the server, because the proxy counts a write before it takes effect."""
        def get(path):
            with contextlib.closing(http.client.HTTPConnection(s3.HOST, self.proxy.server_port, timeout=60)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.read() if response.status == 200 else None
        return {get(path) for path in {r.path for r in self.proxy.requests[:] if re.search("/owner-[0-9a-f]{16}$", r.path)}} - {None}

    def hours_pass(self, hours, clusters):
        """Returns when each running cluster has rotated its token."""
        before = self.tokens()
        self.clock.advance(hours * HOUR + 60)
        wait_for(lambda: len(self.tokens() - before) >= clusters, 120, "a leader does not renew its owner object", every=0.1)

    def hours_pass_until(self, condition, clusters, text):
        wait_for(lambda: condition() or self.hours_pass(1, clusters), 120, text, every=0.3)

    def claim(self, node):
        """Waits while the cluster or the bucket is temporarily unavailable."""
        results = []
        wait_for(lambda: results.append(node.ctl("storage", "claim", "--yes", ok=False)) or results[-1].returncode != UNAVAILABLE,
                 120, lambda: f"storage claim: {results[-1].stderr}", every=0.2)
        return results[-1]

    def refused(self, node):
        """Returns the time at which to try again."""
        r = self.claim(node)
        retry = re.search(r"try again after (\S+ \S+) UTC", r.stderr)
        check(r.returncode == REFUSED and retry, f"storage claim next to a live cluster: {r.returncode} {r.stdout}{r.stderr}")
        return calendar.timegm(time.strptime(retry[1], "%Y-%m-%d %H:%M:%S"))

    def claim_when_told(self, node):
        self.hours_pass((self.refused(node) - self.now()) / HOUR, 1)
        began = self.now()
        results = []  # a follower's cluster time jumps only with its peers' next status, which can be after the leader's
        wait_for(lambda: results.append(self.claim(node)) or results[-1].returncode != REFUSED, 30, lambda: results[-1].stderr, every=0.2)
        r, status = results[-1], s3.storage_status(node)
        check(r.returncode == 0 and "grace period ends at" in r.stdout, f"storage claim: {r.returncode} {r.stdout}{r.stderr}")
        check(status["claim"] == "pending" and status["shared_packs"] and status["claim_ends_ms"] / 1000 > began + 23 * HOUR, status)
        self.wait_problem(node, None)

    def wait_problem(self, node, text):
        def shown():
            status = json.loads(node.ctl("status", "--json", ok=False).stdout)
            return text in str(status["problems"]) if text else "storage-packs-shared" not in status["codes"]
        wait_for(shown, 60, lambda: f"mailctl status: {node.ctl('status', ok=False).stdout}", every=0.2)

    def nothing_deleted(self):
        check(self.proxy.count("DELETE", PACKS) == 0, "a pack that the other cluster uses was deleted")

    def set_up(self):
        for name in "deleted.days", "storage.delete_after_days", "storage.scrub_days", "storage.after_days":
            self.live.ctl("settings", "set", name, "0", "--yes")
        check("WARNING" not in self.storage_set(self.live, "live"), "storage set warns about an empty prefix")
        for _ in range(26):
            self.mail.deliver(self.cluster.nodes, self.user, MB)
        self.wait_status(self.live, lambda s: s["cold_bodies"], "no mail moves to the bucket")
        check("nothing to claim" in self.claim(self.live).stdout, "packs are shared without another cluster")
        check("WARNING: another cluster" in self.storage_set(self.copy, "live"), "storage set does not warn about a prefix in use")
        check("WARNING" not in self.storage_set(self.live, "live"), "storage set warns although the place is the same")
        self.t.say("storage set warns about a prefix that another cluster uses")

    def restore(self):
        backup = os.path.join(self.t.dir, "backup")
        self.live.ctl("backup", "run", backup, "--plain")
        destroy(self.copy)
        r = subprocess.run([os.path.join(self.t.build, "maild"), "restore", "--config", self.copy.conf, "--keep-cold", backup],
                           text=True, capture_output=True, env=self.cluster.env)
        check(r.returncode == 0, f"maild restore: {r.stdout}{r.stderr}")
        self.copy.start()  # it dials the original's nodes, which refuse it
        wait_for(lambda: "this node alone is the cluster" in self.copy.log_text() and self.copy.ready(), 120, "the copy does not serve")
        self.cluster.wait_well()
        expunge_all(self.copy, self.user)
        self.wait_status(self.copy, lambda s: s["empty_packs"] and not s["cold_bodies"], "deleted mail stays in its packs")

    def both_run(self):
        self.refused(self.copy)
        self.hours_pass(4, 2)
        self.wait_status(self.live, lambda s: s["shared_packs"], "the copy is not noticed")
        for node in self.copy, self.live:
            self.refused(node)
        self.nothing_deleted()
        self.t.say("while both clusters run, a claim is refused on each")

    def original_is_stopped(self):
        for node in self.cluster.nodes:
            node.stop()
        with self.proxy.fault("down"):
            r = self.copy.ctl("storage", "claim", "--yes", ok=False)
            check(r.returncode == UNAVAILABLE, f"storage claim without the bucket: {r.returncode} {r.stdout}{r.stderr}")
        self.claim_when_told(self.copy)
        self.hours_pass(20, 1)
        for node in self.cluster.nodes:
            node.start()
        self.hours_pass(1, 2)
        self.hours_pass_until(lambda: s3.storage_status(self.copy)["claim"] == "canceled", 2, "the claim is not canceled")
        self.wait_problem(self.copy, "canceled the claim")
        self.hours_pass(30, 2)
        self.nothing_deleted()
        self.live.ctl("storage", "test", "--packs")
        self.t.say("the original came back in the grace period, which canceled the claim: " + self.mail.check_all([self.live]))

    def copy_is_destroyed(self):
        self.hours_pass(1, 2)
        destroy(self.copy)
        expunge_all(self.live, self.user)
        self.wait_status(self.live, lambda s: s["empty_packs"] and not s["cold_bodies"], "deleted mail stays in its packs")
        self.claim_when_told(self.cluster.follower())
        leader = self.cluster.leader()
        leader.kill()
        leader.start()
        self.cluster.wait_well()
        self.hours_pass(22, 1)
        check(s3.storage_status(self.live)["claim"] == "pending", "the claim did not survive its leader")
        self.nothing_deleted()
        self.hours_pass_until(lambda: not s3.storage_status(self.live)["packs"], 1, "claimed packs are not deleted")
        check(self.proxy.count("DELETE", PACKS), "the packs were forgotten, but not deleted")
        self.t.say("after the copy was destroyed, the original claimed the packs and deleted them a day later")


def run(t):
    with s3_memory.endpoint() as url:
        s = Scenario(t, url)
        s.set_up()
        s.restore()
        s.both_run()
        s.original_is_stopped()
        s.copy_is_destroyed()
        s.cluster.verify()
