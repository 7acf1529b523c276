"""For the scenario `restore`: the backup commands find their destination, and `backup set` sets up a bucket in one line."""
import json
import os
import shutil
import subprocess

from support import s3_memory
from support.api import Api
from support.clock import DAY, Clock
from support.cluster import check, wait_for
from support.laptop import Laptop
from support.mail import Imap
from support.mailboxes import counts, message
from support.mailctl import ask
from support.restore import key_save

USAGE, NOT_FOUND, REFUSED = 2, 3, 5
READERS = ["list"], ["verify"], ["restore", "--yes"]


def refused(node, code, text, *words):
    r = node.ctl("backup", *words, text="secret\n", ok=False)
    check(r.returncode == code and text in r.stderr, f"backup {words}: {r}")


def round_trip(node, user, name):
    c = Imap(node, user)
    c.do(f"CREATE {name}")
    c.append(name, message(name))
    result = ask(node, "backup", "run", "--drill")
    check(result["drill"]["passed"] and result["drill"]["point"] == result["point"] and not result["failed_drills"], result)
    check(ask(node, "backup", "list")["points"][-1]["point"] == ask(node, "backup", "verify")["point"] == result["point"], "another point")
    c.do(f"DELETE {name}")
    c.logout()
    refused(node, USAGE, "--yes", "restore")
    check(ask(node, "backup", "restore", "--user", user, "--mailbox", name)["restored"] == counts(node, user)[name] == 1, "not restored")
    return result


def directories(t, node, user):
    for words in ["run"], ["drill"], *READERS:
        refused(node, NOT_FOUND, "backup set", *words)
    folder = os.path.join(t.dir, "regular")
    first = ask(node, "backup", "run", folder, "--no-keys", "--plain")["point"]
    second = round_trip(node, user, "Directory")["point"]
    check("keys" not in os.listdir(os.path.join(folder, "points", second)), "a run without the directory's name has added keys")
    rows = [(row["kind"], row["point"]) for row in ask(node, "backup", "status")["backups"] if row["folder"] == folder]
    check(sorted(rows) == [("backup", first), ("backup", second), ("drill", second), ("verify", second)], rows)
    refused(node, USAGE, "only to the bucket", "list", folder, "--as-of", "1h")


def missing_subcommand(t, node):
    """A word in the place of the subcommand is never taken for a directory, even if there is one of that name."""
    for word in "lst", "./lst":
        r = subprocess.run([os.path.join(t.build, "mailctl"), "--socket", node.admin, "backup", word, "--plain"],
                           cwd=os.path.dirname(t.folder("cwd/lst")), capture_output=True, text=True)
        meant = "list" if word == "lst" else "run ./lst"
        check(r.returncode == USAGE and f"mailctl backup {meant}\n" in r.stderr and not os.listdir(t.folder("cwd/lst")), r)
    node.ctl("backup", "run", t.folder("second"), "--plain")
    for words in ["run"], *READERS:
        refused(node, USAGE, "several backup directories", *words)


def vanished(t):
    """A directory that is gone is passed over, unless it was the regular one."""
    clock = Clock(t.folder("vanished-clock"), t.preset)
    node = t.cluster(nodes=1, env=clock.env).nodes[0]
    kept, gone = t.folder("kept"), t.folder("gone")

    def problems():
        return " ".join(json.loads(node.ctl("status", "--json", ok=False).stdout)["problems"])
    key_save(node)
    for folder in kept, gone:
        node.ctl("backup", "run", folder)
    shutil.rmtree(gone)
    for word in "drill", "list", "run":
        check(f"Backup directory: {kept}" in ask(node, "backup", word)["notes"], f"backup {word} takes another directory")
    sources = ask(node, "backup", "sources")["sources"]
    check({row["source"]: row["readable"] for row in sources} == {kept: True, gone: False}, sources)
    refused(node, NOT_FOUND, gone, "drill", gone)
    wait_for(lambda: f"drill failed ({gone} on {node.name})" in problems(), 30, problems)
    node.ctl("backup", "drill", kept)
    wait_for(lambda: "drill failed" not in problems() and f"was damaged: {gone}" in problems(), 30, problems)
    node.ctl("backup", "run", gone, "--full")
    wait_for(lambda: gone not in problems(), 30, problems)

    clock.advance(DAY)
    wait_for(lambda: ask(node, "backup", "status")["backup_age_ms"] >= DAY * 1000, 60, "the cluster's time does not advance")
    node.ctl("backup", "run", gone)
    shutil.rmtree(gone)
    refused(node, NOT_FOUND, gone, "drill")
    refused(node, USAGE, "several backup directories", "run")


def bucket(t, node, user, url):
    def schedule():
        return [ask(node, "settings", "get", name)["value"] for name in ("backup.every_minutes", "backup.drill_days")]
    key = os.path.join(t.dir, "storage.key")
    words = ["set", "--endpoint", url, "--region", "here", "--bucket", "backup", "--access-key", "key"]
    refused(node, USAGE, "at most 24h", *words, "--every", "2d", "--key-to", key)
    refused(node, USAGE, "whole days", *words, "--drill-every", "12h", "--key-to", key)
    refused(node, 1, "No such file", *words, "--key-to", key + "/missing")
    refused(node, USAGE, "endpoint", "set", "--every", "15m", "--key-to", key)
    check(ask(node, "backup", "status")["bucket"] is None and not any(schedule()) and not os.path.exists(key), "a refused set has effects")
    node.ctl("backup", *words, "--every", "15m", "--drill-every", "30d", "--key-to", key, text="secret\n")
    check(schedule() == ["15", "30"] and os.stat(key).st_mode & 0o777 == 0o600, f"{schedule()} {os.stat(key)}")
    check(not any("key" in note for note in ask(node, "backup", "status")["notes"]), "the keys do not count as saved")
    refused(node, REFUSED, "File exists", "set", "--key-to", key, "--prefix", "other")
    export = node.ctl("storage", "key", "export").stdout
    with open(key) as f:
        check(f.read() == export, "the file is not the export")
    point = round_trip(node, user, "Bucket")["point"]
    check(point in [p["point"] for p in ask(node, "backup", "list", "--source", "bucket")["points"]], "the backup is not in the bucket")
    refused(node, USAGE, "only to a directory", "run", "--keep", "1")
    said = node.ctl("backup", "status").stdout
    check(url in said and "NEXT BACKUP" in said and "failed" not in said, said)
    laptop, token = Laptop(node, t.folder("laptop")), Api.with_token(node, "--role", "administrator").token
    r = laptop.run("--server", laptop.url, "backup", "set", "--every", "1h", "--key-to", "key", MERLION_TOKEN=token)
    check(r.returncode == 0 and schedule() == ["60", "30"] and laptop.read("key") == export, r)
    for word in "resume", "remove":
        node.ctl("backup", word, "--yes")
    check(ask(node, "backup", "status")["bucket"] is None, "the bucket is not removed")


def run(t, used):
    """`used` has backup directories, but none on its third node."""
    wait_for(lambda: ask(used.nodes[2], "backup", "sources")["sources"], 30, "no directory is on record")
    refused(used.nodes[2], NOT_FOUND, f"directory is on {used.nodes[0].name}", "list")
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
    node, user = cluster.nodes[0], cluster.add_users(1)[0]
    directories(t, node, user)
    missing_subcommand(t, node)
    with s3_memory.endpoint() as url:
        bucket(t, node, user, url)
    vanished(t)
