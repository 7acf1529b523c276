"""Each kind of damage to each kind of backup is reported and repaired; drills; restores that salvage mail, and that list their losses."""
import os
import shutil

from support import s3
from support.backups import INCOMPLETE, Backups, losses
from support.clock import Clock
from support.cluster import check, wait_for
from support.health import wait_alert, wait_metric
from support.mail import Imap
from support.mailboxes import expunge_all
from support.s3_mail import KB, MB

HOUR, DAY = 3600, 86400
FORMULA = b"Subject: =cmd|' /C calc'!A0 \"quoted\"\r\nMessage-ID: <formula@here>\r\n\r\n" + b"text\r\n" * 9


class Bucket:
    """A destination. `objects` gives {name: size}."""
    name, drill = "the bucket", []
    run, list = ["backup", "run"], ["backup", "list"]

    def __init__(self, bucket):
        self.objects, self.get, self.put, self.delete = bucket.objects, bucket.get, bucket.put, bucket.delete


class Directory:
    def __init__(self, path, *options):
        self.name, self.drill, self.run, self.list = path, [path], ["backup", "run", path, *options], ["backup", "list", path]

    def objects(self):
        paths = [os.path.join(parent, name) for parent, _, names in os.walk(self.name) for name in names]
        return {os.path.relpath(path, self.name): os.path.getsize(path) for path in paths}

    def get(self, name):
        with open(os.path.join(self.name, name), "rb") as f:
            return f.read()

    def put(self, name, data):
        os.makedirs(os.path.dirname(os.path.join(self.name, name)), exist_ok=True)
        with open(os.path.join(self.name, name), "wb") as f:
            f.write(data)

    def delete(self, name):
        os.remove(os.path.join(self.name, name))
        if name.startswith(("points/", "backup-data/")) and not os.listdir(parent := os.path.dirname(os.path.join(self.name, name))):
            os.rmdir(parent)


def write(b, place, *options):
    """Returns the name of the largest new object, which holds the new mail."""
    before = place.objects()
    b.ask(*place.run, *options)
    return max((size, name) for name, size in place.objects().items() if name not in before)[1]


def advance(b, clock, seconds):
    """The cluster's clock follows the machine's after a moment."""
    clock.advance(seconds)
    wait_for(lambda: b.ask("status", code=None)["backup_age_ms"] >= seconds * 1000, 60, "the cluster's clock stays behind", every=0.1)


# ---- the kinds of damage ----

def missing(b, place, name):
    place.delete(name)


def truncated(b, place, name):
    place.put(name, place.get(name)[:-100])


def changed(b, place, name):
    data = bytearray(place.get(name))
    data[len(data) // 3] ^= 1
    place.put(name, bytes(data))


def rolled_back(b, place, name):
    then = {name: place.get(name) for name in place.objects()}
    b.deliver(b.bob, 1, 2 * KB)
    b.ask(*place.run)
    for name in set(place.objects()) - set(then):
        place.delete(name)
    for name, data in then.items():
        place.put(name, data)


def everything_gone(b, place, name):
    for name in place.objects():
        place.delete(name)


def is_reported_and_repaired(b, place, kind):
    what = f"{kind.__name__} in {place.name}"
    result = b.ask(*place.run)
    found = result["points_vanished"] if kind in (rolled_back, everything_gone) else result["damaged_files"] == 1
    check(found and result["added"] and not result["lost"] and "WARNING" in result["notes"][0], f"{what}: {result}")
    check(place.name in b.ask("status", code=None)["backup_damage"], f"{what}: status does not name it")
    check("A backup found damage" in b.node.ctl("backup", "status").stdout, f"{what}: backup status does not show it")
    wait_metric(b.node, "backup_damage_found", lambda value: value == 1)
    if isinstance(place, Bucket):
        wait_alert(b.node, "backup-damaged", "ticket")
    points = b.ask(*place.list)["points"]
    check(sum(p["damaged"] for p in points) == result["damaged_points"] and not points[-1]["damaged"], f"{what}: {points}")
    drill = b.ask("backup", "drill", *place.drill)
    check(drill["passed"] and drill["messages"] == result["messages"], f"{what}: the drill of the repaired backup: {drill}")
    check(b.ask("status", code=None)["backup_damage"] is None, f"{what}: a successful drill does not end the report")
    b.wait_code("backup-damaged", present=False)


def damage(b, places, clock):
    b.set("backup.verify_days", "0")
    for kind in missing, truncated, rolled_back, everything_gone:
        for place in places:
            b.deliver(b.ann, 2, 100 * KB)
            kind(b, place, write(b, place))
            is_reported_and_repaired(b, place, kind)
    b.deliver(b.ann, 2, 100 * KB)
    for place in places:
        changed(b, place, write(b, place))
    b.set("backup.verify_days", "1")
    advance(b, clock, DAY + HOUR)
    for place in places:
        is_reported_and_repaired(b, place, changed)
    b.set("backup.verify_days", "0")
    b.t.say("missing, truncated, changed, rolled back, everything gone: reported and repaired in all three destinations")


# ---- drills ----

def drill_finds_losses(b, place):
    imap = Imap(b.node, b.bob)
    imap.append("Drafts", FORMULA)
    imap.logout()
    b.deliver(b.ann, 2, 100 * KB)
    place.delete(write(b, place))
    changes = b.bucket.proxy.count("PUT") + b.bucket.proxy.count("DELETE")
    drill = b.ask("backup", "drill", *place.drill, code=1)
    rows = losses(drill["losses_file"])
    check(not drill["passed"] and drill["lost"] >= 2 and {b.ann} <= {row["user"] for row in rows}, f"{drill}: {rows}")
    check(b.bucket.proxy.count("PUT") + b.bucket.proxy.count("DELETE") == changes, "a drill writes to the bucket")
    check("restore" not in os.listdir(b.node.data), "a drill leaves its scratch directory")
    check("drill FAILED" in b.node.ctl("status", ok=False).stdout, "status hides the failed drill")
    wait_metric(b.node, "backup_drill_failed", lambda value: value == 1)
    if isinstance(place, Directory):
        check(place.name in b.ask("status", code=None)["backup_damage"], "status does not name the damaged directory")
    old = drill["point"]
    check(b.ask(*place.run)["verified_bytes"] > 0, "the backup after a failed drill does not read everything")
    drill = b.ask("backup", "drill", *place.drill, "--point", old, code=1)
    check(drill["lost"] == 0 and drill["salvaged"] >= 2, f"the older point does not use the new copies: {drill}")
    check(b.ask("backup", "drill", *place.drill)["losses_file"] is None and "drill-losses.csv" not in os.listdir(b.node.data),
          "the list of losses outlives them")
    wait_metric(b.node, "backup_drill_failed", lambda value: value == 0)
    return rows


def drills(b, places, clock):
    row = next(row for row in drill_finds_losses(b, places[0]) if row["user"] == b.bob)
    check((row["mailbox"], row["message_id"], row["subject"]) == ("Drafts", "<formula@here>", "'=cmd|' /C calc'!A0 \"quoted\""), row)
    drill_finds_losses(b, places[1])
    b.wait_code("backup-damaged", present=False)
    check(b.node.ctl("backup", "drill", b.t.folder("empty"), ok=False).returncode and not b.ask("status", code=None)["drill_error"],
          "a drill of a wrong directory passes, or is recorded")

    def rows():
        return {(row["kind"], row["destination"]): row for row in b.ask("backup", "status")["backups"]}
    check({("backup", "s3://backup"), ("backup", places[1].name), ("drill", places[1].name)} <= set(rows()), f"backup status: {rows()}")
    b.set("backup.drill_days", "1")
    advance(b, clock, DAY + HOUR)
    wait_for(lambda: rows().get(("drill", "s3://backup"), {}).get("outcome") == "ok", 60,
             lambda: f"no scheduled drill: {rows()}", every=0.2)
    b.set("backup.drill_days", "0")
    b.t.say("drills list what a restore would lose, make the next backup repair it, and run on a schedule")


def frequent_backups(b, clock):
    b.set("backup.keep", "1")
    b.set("backup.every_minutes", "15")
    b.set("backup.every_hours", "24")
    for _ in range(2):
        last = b.ask("backup", "bucket")["last_ms"]
        clock.advance(15 * 60 + 1)
        wait_for(lambda: (s := b.ask("backup", "bucket"))["last_ms"] > last and s["state"] == "idle", 60,
                 "no backup after 15 minutes", every=0.2)
    b.set("backup.every_hours", "0")
    b.wait_code("backup-schedule-blocked")
    wait_for(lambda: b.ask("backup", "bucket")["state"] == "idle", 60, "a backup does not end", every=0.2)
    check(b.ask("backup", "run")["points"] >= 3, "recent restore points are thinned out")


def disk_reserve(b):
    b.node.stop()
    b.node.configure("store", disk_reserve_mb=shutil.disk_usage(b.node.data).free * 3 // 4 >> 20)
    b.node.start()
    wait_for(b.node.read_ready, 60, "the node does not serve")
    r = b.node.ctl("backup", "drill", ok=False)
    check(r.returncode and "lacks space" in r.stderr, f"a drill without disk space: {r.stdout}{r.stderr}")
    b.node.kill()


# ---- restores ----

def subfolders(b, place):
    def counts():
        return {m["name"]: m["messages"] for m in b.ask("mailbox", "list", b.bob)["mailboxes"] if m["name"].startswith(("P", "To"))}
    imap = Imap(b.node, b.bob)
    for name in "P", "P/a", "P/a/b", "Pa":
        imap.do(f"CREATE {name}")
        imap.append(name, f"Subject: {name}\r\n\r\n".encode())
    imap.do("CREATE P/empty")
    imap.do("SUBSCRIBE P/empty")
    b.ask(*place.run)
    imap.do("UNSUBSCRIBE P/empty")
    for name in "P/empty", "P/a/b", "P/a", "P", "Pa":
        imap.do(f"DELETE {name}")
    words = ["backup", "restore", place.name, "--user", b.bob, "--mailbox", "P"]
    b.ask(*words)
    b.ask(*words, "--to", "To")
    wanted = {top + name: count for top in ("P", "To") for name, count in (("", 1), ("/a", 1), ("/a/b", 1), ("/empty", 0))}
    check(counts() == wanted, f"restored: {counts()}")
    check([line[0].split()[-1].strip(b'"') for line in imap.do('LSUB "" P*')] == [b"P/empty"], "the subscriptions differ")
    imap.logout()


def damaged_metadata(b, place):
    previous = b.ask(*place.run)["point"]
    b.deliver(b.ann, 1, KB)
    b.ask(*place.run)
    changed(b, place, max(name for name in place.objects() if name.endswith(".pack")))  # the metadata is written last
    check(f"--point {previous}" in b.restore(code=1, source=[place.name]), "a failed restore does not name the previous point")
    b.restore("--point", previous, source=[place.name])


def misspelled_subcommand(b):
    for word in "dril", "stats", "verfiy":
        r = b.node.ctl("backup", word, ok=False)
        check(r.returncode == 2 and "Did you mean" in r.stderr and not os.path.exists(word), f"mailctl backup {word}: {r.stderr}")
    for words in "undelete lst", "undelete help", "domain move stats", "domain move help --to other":
        check(b.node.ctl(*words.split(), ok=False).returncode, f"mailctl {words} succeeds")


def restores(t, server):
    b, cold = Backups(t, server.bucket("other")), server.bucket("mail")
    place = Bucket(b.bucket)
    s3.storage_set(b.node, cold)
    b.deliver(b.ann, 4, 6 * MB)
    b.set("storage.after_days", "0")
    wait_for(lambda: s3.storage_status(b.node)["cold_bodies"] == 4, 120, "no mail moves to the bucket", every=0.2)
    b.set("storage.after_days", "30")
    place.delete(write(b, place))
    text = b.restore()
    check("Other copies were used" in text and "lost" not in text, text)
    t.say("from the bucket for cold mail: " + b.mail.check_all([b.node]))

    with cold.proxy.fault("down"):
        text = b.restore(code=INCOMPLETE)
    rows = losses(os.path.join(b.node.data, "restore-losses.csv"))
    check("--keep-cold" in text and f"{len(rows)} of {b.ann}" in text and rows[0]["mailbox"] == "INBOX", f"{text}{rows}")
    expunge_all(b.node, b.ann)
    result = b.ask("backup", "restore", "--user", b.ann, code=1)
    check(result["lost"] == len(rows) == len(losses(result["losses_file"])) and result["restored"] == 4 - len(rows), result)
    for name in cold.objects("packs/"):
        cold.delete(name)
    check("without --keep-cold" in b.restore("--keep-cold", code=1), "--keep-cold accepts missing packs")
    t.say("restores that lose mail say whose, and do not exit with 0")


def run(t):
    server, clock = s3.start(t), Clock(t.dir, t.preset)
    b = Backups(t, server.bucket("backup"), clock.env)
    places = [Bucket(b.bucket), Directory(os.path.join(t.dir, "plain"), "--plain"), Directory(os.path.join(t.dir, "encrypted"))]
    damage(b, places, clock)
    drills(b, places, clock)
    frequent_backups(b, clock)
    subfolders(b, places[1])
    misspelled_subcommand(b)
    damaged_metadata(b, places[1])
    disk_reserve(b)
    restores(t, server)
