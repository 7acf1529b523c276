"""Encrypted backups to a real S3 server: schedule, pruning, faults, and restores from nothing but the bucket and the key."""
import json
import os
import subprocess

from support import s3
from support.clock import HOUR, Clock
from support.cluster import check, wait_for
from support.health import wait_job_result
from support.mailboxes import expunge_all
from support.restore import destroy
from support.s3_mail import KB, MB, Mail

DATA = "backup-data/"


class Scenario:
    def __init__(self, t):
        self.t = t
        server = s3.start(t)
        self.cold, self.bucket = server.bucket("mail"), server.bucket("backup")
        self.clock = Clock(t.dir, t.preset)
        self.cluster = t.cluster(env=self.clock.env)
        self.nodes = self.cluster.nodes[:]
        self.node = self.nodes[0]
        self.twin = t.cluster(nodes=1, env=self.clock.env).nodes[0]
        self.ann, self.bob = self.cluster.add_users(2)
        self.mail = Mail()
        self.key_file = os.path.join(t.dir, "storage.key")

    def backup(self, *words, node=None, text=None):
        return json.loads((node or self.node).ctl("backup", *words, "--json", text=text).stdout)

    def refused(self, node, words, reason, text=None):
        r = node.ctl("backup", *words, text=text, ok=False)
        check(r.returncode and reason in r.stderr, f"backup {words}: {r.returncode} {r.stdout}{r.stderr}")

    def set(self, name, value):
        self.node.ctl("settings", "set", name, value, "--yes")

    def wait_status(self, condition, text):
        wait_for(lambda: condition(self.backup("bucket")), 120, lambda: f"{text}: {self.backup('bucket')}", every=0.2)

    def wait_problem(self, code, present=True):
        def codes():
            return json.loads(self.node.ctl("status", "--json", ok=False).stdout)["codes"]
        wait_for(lambda: (code in codes()) == present, 60, lambda: f"{code} and mailctl status: {codes()}", every=0.2)

    def make_cold(self):
        self.set("storage.after_days", "0")
        wait_for(lambda: s3.storage_status(self.node)["cold_bodies"], 120, "no mail moves to the bucket", every=0.2)
        self.set("storage.after_days", "30")

    def export_keys(self):
        with open(self.key_file, "w") as f:
            f.write(self.node.ctl("storage", "key", "export").stdout)

    def maild_restore(self, node, *words):
        return subprocess.run([os.path.join(self.t.build, "maild"), "restore", "--config", node.conf, *words],
                              input=self.bucket.secret_key + "\r\n", text=True, capture_output=True, env=self.cluster.env)

    def restore(self, node, *words):
        destroy(node)
        r = self.maild_restore(node, *words, "--key-file", self.key_file)
        check(r.returncode == 0 and "are lost" not in r.stdout, f"maild restore: {r.stdout}{r.stderr}")
        node.start()
        wait_for(node.ready, 120, "the restored node does not serve")
        return self.mail.check_all([node])

    def first_backup(self):
        self.refused(self.node, ["run"], "there is no backup bucket")
        self.set("storage.scrub_days", "0")
        s3.storage_set(self.node, self.cold)
        for _ in range(26):
            self.mail.deliver(self.nodes, self.ann, MB)
        self.make_cold()
        self.mail.deliver(self.nodes, self.bob, 4 * KB)
        self.export_keys()
        self.refused(self.node, ["set", *self.bucket.options()], "Nothing was changed", text="wrong\n")
        with self.bucket.proxy.fault("hold", "PUT", DATA, times=1) as fault:
            self.backup("set", *self.bucket.options(), text=self.bucket.secret_key + "\n")
            fault.wait()
            leader = self.cluster.leader(120)
            leader.kill()
        leader.start()
        self.cluster.wait_well(120)
        self.clock.advance(180)
        self.wait_status(lambda s: s["point"] and s["state"] == "idle", "the next leader makes no backup")
        check(self.backup("verify")["messages"] >= 27, "the backup lacks mail")
        for name in self.bucket.objects():
            check(b"example" not in self.bucket.get(name), f"{name} is not encrypted")
        self.refused(self.twin, ["set", *self.bucket.options()], "another cluster", text=self.bucket.secret_key + "\n")
        self.twin.stop()
        self.t.say("the first backup was completed after its leader was killed")

    def schedule(self):
        saved = s3.storage_status(self.node)["key"]
        self.node.ctl("storage", "key", "rotate")
        self.wait_problem("backup-key-not-exported")
        self.backup("run")
        check(self.bucket.get("backup-catalog.0")[4:8][::-1].hex() == saved, "the backup needs a key that is not saved")
        self.node.ctl("storage", "key", "export")  # the file keeps the old key alone
        self.wait_problem("backup-key-not-exported", present=False)
        self.set("backup.keep", "2")
        self.set("backup.every_hours", "0")
        self.mail.deliver(self.nodes, self.bob, 64 * KB)
        result = self.backup("run", node=self.nodes[1])
        check(result["added"] == 1 and result["lost"] == 0, f"not incremental: {result}")
        before = set(self.bucket.objects(DATA))
        self.clock.advance(HOUR + 60)
        self.set("backup.every_hours", "1")
        self.wait_status(lambda s: s["point"] != result["point"] and s["state"] == "idle", "no scheduled backup")
        self.set("backup.every_hours", "0")
        self.wait_status(lambda s: s["state"] == "idle", "a backup does not end")
        check(len(self.backup("list")["points"]) == 2 and before - set(self.bucket.objects(DATA)), "nothing was pruned")
        self.t.say("backups are incremental, scheduled and pruned")

    def faults(self):
        with self.bucket.proxy.fault("drop", "PUT"):
            self.refused(self.node, ["run"], "read back")
        self.wait_problem("backup-failing")
        wait_job_result(self.cluster.leader(), "bucket-backup", "the last backup failed")
        self.backup("verify")
        objects = self.bucket.objects(DATA)
        self.bucket.delete(max(objects, key=objects.get))
        r = self.node.ctl("backup", "verify", "--json", ok=False)
        check(r.returncode == 1 and json.loads(r.stdout)["damaged"], f"a missing object is not noticed: {r.stdout}{r.stderr}")
        self.wait_problem("backup-damaged")
        result = self.backup("run")
        check(result["damaged_files"] == 1 and result["added"] and not result["lost"], f"a backup on top of a damaged one: {result}")
        check("missing or corrupt" in " ".join(self.backup("bucket")["notes"]), "the repair hides the damage")
        self.backup("run", "--full")
        self.wait_problem("backup-damaged", present=False)
        self.backup("verify")
        self.wait_status(lambda s: s["state"] == "idle" and not s["error"], "the failure stays")

    def read_finds_damage(self):
        """A new node has no copies of cold mail. The leader still has them, and writes them to a new pack."""
        self.cluster.machines_add(1)
        self.cluster.run("join", "4")
        self.cluster.wait_well(120)
        self.set("storage.scrub_days", "3000")
        for name in self.cold.objects("packs/"):
            self.cold.delete(name)
        self.t.say("a failed read made the scrub replace a lost pack: " + self.mail.check_all(self.cluster.nodes[3:]))
        check(self.cold.objects("packs/"), "the mail was not read from a new pack")
        self.set("storage.scrub_days", "0")

    def referred_packs(self):
        """An empty pack is still needed while a restore point refers to it."""
        self.mail.deliver(self.nodes, self.bob, 4 * KB)  # the point is now later than the loss of the first pack
        self.set("backup.cold_mail", "refer")
        cold = self.backup("run")["cold"]
        check(f"Not checked: {cold} cold" in self.backup("verify")["notes"][0], "verify does not say what it leaves out")
        old = self.cold.objects("packs/")
        self.node.ctl("storage", "compact")
        wait_for(lambda: not s3.storage_status(self.node)["rewriting_packs"], 120, "packs are not rewritten", every=0.2)
        for name in set(self.cold.objects("packs/")) - set(old):
            self.cold.put(f"moved/{name}", self.cold.get(name))
        r = s3.storage_set(self.node, self.cold, prefix="moved", ok=False)
        check(r.returncode and "restore points" in r.stderr, f"an incomplete copy of the bucket: {r.stdout}{r.stderr}")
        self.set("backup.cold_mail", "copy")
        self.backup("run")

    def lose_packs(self):
        newcomer = self.cluster.nodes[3]
        self.mail.check_all([newcomer])  # fills its cache, which must not hide the loss
        self.node.ctl("storage", "test", "--packs")
        names = self.cold.objects("packs/")
        for name in names:
            self.cold.delete(name)
        r = self.node.ctl("storage", "test", "--packs", ok=False)
        check(r.returncode == 1 and any(name in r.stdout for name in names), f"storage test --packs: {r.stdout}{r.stderr}")
        cold = s3.storage_status(self.node)["cold_bodies"]
        expunge_all(self.node, self.bob)
        with self.cold.proxy.fault("hold", "PUT", "/packs/"):  # or compaction may save the last bodies from the leader's disk
            result = self.backup("restore", "--yes", node=newcomer)
            check((result["restored"], result["repaired"], result["lost"]) == (3, cold, 0), f"{cold} cold bodies: {result}")
            check(s3.storage_status(self.node)["cold_bodies"] == 0, "bodies stay in the lost packs")
        newcomer.stop()  # empties its cache
        newcomer.start()
        self.cluster.wait_well(120)
        self.t.say("lost packs were repaired from the backup: " + self.mail.check_all([newcomer]))

    def directory(self):
        path = os.path.join(self.t.dir, "encrypted")
        self.node.ctl("backup", "run", path, "--encrypt")
        again = json.loads(self.node.ctl("backup", "run", path, "--json").stdout)
        check(again["encrypted"] and again["added"] == 0, f"the second run: {again}")
        self.node.ctl("backup", "verify", path)
        destroy(self.twin)
        for words, reason in (([], "--key-file"), (["--key-file", self.key_file], "the key file lacks it")):
            r = self.maild_restore(self.twin, path, *words)
            check(r.returncode == 1 and reason in r.stderr, f"maild restore {words}: {r.stdout}{r.stderr}")
        self.export_keys()
        for node in self.cluster.nodes:
            node.kill()
        self.t.say("from an encrypted directory: " + self.restore(self.twin, path))

    def rivals(self):
        self.refused(self.twin, ["run"], "paused")
        self.backup("resume", "--yes", node=self.twin)
        self.backup("run", node=self.twin)
        self.twin.stop()
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_well(120)
        self.refused(self.node, ["run"], "another cluster has written")
        self.wait_problem("backup-paused")
        self.backup("resume", "--yes")
        self.mail.deliver(self.nodes, self.bob, 4 * KB)
        self.backup("run")

    def disaster(self):
        for node in self.cluster.nodes:
            destroy(node)
        with self.cold.proxy.fault("down"):
            self.t.say("all nodes destroyed; from the bucket and the key: " + self.restore(self.node, *self.bucket.options()))
        check(self.backup("bucket")["state"] == "paused", "a restored cluster goes on with the backups")


def run(t):
    s = Scenario(t)
    s.first_backup()
    s.schedule()
    s.faults()
    s.read_finds_damage()
    s.referred_packs()
    s.lose_packs()
    s.directory()
    s.rivals()
    s.disaster()
