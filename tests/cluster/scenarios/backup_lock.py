"""A backup under Object Lock on SeaweedFS survives everything that the cluster's own key can do to it."""
import os
import time

from support import s3
from support.backups import TAMPERED, Backups
from support.clock import Clock
from support.cluster import check
from support.health import wait_metric
from support.mailboxes import expunge_all
from support.s3_mail import KB

DAY = 86400
RUN = ("backup", "run")


def locked(b, days):
    """Every object is, and the server enforces it."""
    until = b.ask(*RUN)["locked_until_ms"] // 1000
    check(until >= time.time() + days * DAY - 600, f"locked until {until} with backup.lock_days {days}")
    for name in b.bucket.objects("backup-"):
        check(b.bucket.retention(name) == ("COMPLIANCE", until), f"{name} has the lock {b.bucket.retention(name)}, not until {until}")


def attack(b):
    """Overwrites half of the objects, deletes the others, and tries to destroy their versions."""
    for number, name in enumerate(sorted(b.bucket.objects("backup-"))):
        version = next(version for key, version, marker in b.bucket.versions(name) if key == name and not marker)
        status = b.bucket.request("DELETE", name, query={"versionId": version})[0]
        check(status == 403, f"the deletion of a locked version of {name}: {status}")
        if number % 2:
            b.bucket.put(name, os.urandom(len(b.bucket.get(name))))
        else:
            b.bucket.delete(name)


def unlockable_bucket(t, server):
    b = Backups(t, server.bucket("plain"))
    b.set("backup.lock_days", "1")
    r = b.node.ctl(*RUN, ok=False)
    check(r.returncode and "Object Lock" in r.stderr, f"a bucket without Object Lock: {r.stdout}{r.stderr}")
    b.wait_code("backup-failing")
    b.node.kill()


def clock_jump(t, server):
    """A jump lengthens no lock. It ends at the real time, because the server refuses requests from a wrong clock."""
    clock = Clock(t.folder("clock"), t.preset)
    b = Backups(t, server.bucket("jump", lock=True), env=clock.env, settings=["peer.clock_jump_s=3600"])
    b.set("backup.lock_mode", "compliance")
    b.set("backup.lock_days", "60")  # locks last 60 to 90 days
    for trusted, least, most in (-40, 20, 50), (400, 60, 90):
        clock.advance(trusted * DAY)
        wait_metric(b.node, "clock_jump_seconds", lambda value: value / (trusted * DAY) > 0.9, 60)
        b.node.ctl("cluster", "confirm-time", "--yes")
        clock.advance(-trusted * DAY)
        wait_metric(b.node, "clock_jump_seconds", lambda value: abs(value + trusted * DAY) < DAY, 60)
        b.ask(*RUN)
        days = [(b.bucket.retention(name)[1] - time.time()) / DAY for name in b.bucket.objects("backup-")]
        check(least - 1 < min(days) and max(days) < most + 1, f"with trusted time {trusted} days ahead, locks last {days} days")
    b.node.kill()


def run(t):
    server = s3.start(t, "seaweedfs")
    unlockable_bucket(t, server)
    clock_jump(t, server)
    b = Backups(t, server.bucket("backup", lock=True))
    b.set("backup.keep", "2")
    b.set("backup.lock_mode", "compliance")
    b.deliver(b.ann, 3, 100 * KB)
    b.ask(*RUN)
    for days in 1, 4:  # the first locks the earlier objects, the second extends their locks; both prune
        b.set("backup.lock_days", str(days))
        b.deliver(b.bob, 1, 10 * KB)
        locked(b, days)
    b.set("backup.lock_days", "1")
    b.set("backup.lock_mode", "governance")
    b.ask(*RUN)
    t.say("all objects are locked, and their locks are extended")

    time.sleep(1)  # --as-of and the server's times have whole seconds
    before = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime())
    time.sleep(1)
    attack(b)
    check("kept versions" in b.restore(code=TAMPERED), "the restore does not say that the backup was damaged")
    t.say("from the kept versions: " + b.mail.check_all([b.node]))

    for name in b.bucket.objects("backup-"):  # the attacker now replaces the backup with an authentic one without the mail
        b.bucket.delete(name)
    b.node.ctl("user", "retention", b.ann, "0", "--yes")
    expunge_all(b.node, b.ann)
    b.node.ctl("backup", "resume", "--yes")
    check(b.ask(*RUN)["points"] == 1 and len(b.ask("backup", "list", "--as-of", before)["points"]) == 2, "list --as-of")
    check(b.ask("backup", "restore", "--user", b.ann, "--as-of", before)["restored"] == 3, "backup restore --as-of")
    check("no version" in b.restore("--as-of", "2020-01-01 UTC", code=1), "a time before the first backup")
    check("invalid time" in b.restore("--as-of", "yesterday", code=2), "an invalid time")
    check("with an offset" in b.restore("--as-of", "2020-01-01 12:00", code=2), "maild has guessed a time zone")
    check("in the future" in b.restore("--as-of", "2099-01-01 +08:00", code=2), "a future time hides the attack")
    b.restore("--as-of", before)
    t.say("as of the time before the attack: " + b.mail.check_all([b.node]))
