"""Corrupt and lost message bodies are found without a client reading them, and repaired from a peer or from a backup."""
import base64
import glob
import hashlib
import json
import os
import re
import shlex
import subprocess
import tempfile

from support.body_corruption import damage, healed, read_all, records
from support.cluster import TOP, Failure, check, wait_for
from support.health import wait_alert, wait_problem
from support.mail import Imap, ImapNo


def message(name, size):
    return f"Subject: {name}\r\n\r\n".encode() + base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n")


def maild(node, *words):
    return subprocess.run([os.path.join(node.cluster.build, "maild"), *words, "--config", node.conf], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)


def ctl_json(node, *words):
    r = node.ctl(*words, "--json", ok=False)
    return r.returncode, json.loads(r.stdout or "{}")


def corrupt(node, body):
    """Returns a function that says whether the node has an intact copy again."""
    name = hashlib.sha256(body).digest()
    places = records(node)[name]
    for place in places:
        damage(place, place[2], "middle")
    return lambda: healed(node, name, places[-1][2])


def remove_large(node):
    for path in glob.glob(os.path.join(node.data, "bodies", "2?????????.seg")):
        os.unlink(path)


def repaired_from_a_peer(t, cluster, messages):
    node = cluster.follower()
    repairs = [corrupt(node, messages[0]), corrupt(node, messages[-1])]
    wait_for(lambda: all(done() for done in repairs), 30, "the scrub does not repair corrupt bodies")
    wait_for(lambda: all(m["scrub"]["age_ms"] is not None for m in cluster.status()["members"]), 30, "no pass is complete")
    check("Last body scrub: " in node.ctl("status", ok=False).stdout, "the text of mailctl status lacks the scrub")
    r = maild(node, "check")
    check(r.returncode == 0 and "message bodies: intact" in r.stdout, f"maild check of a repaired node: {r.stdout}")
    t.say(f"{node.name}: the scrub found and repaired two corrupt bodies")


def backup_fetches_from_a_peer(cluster, messages, backup):
    node = cluster.nodes[0]
    node.stop()
    node.configure("store", scrub_interval_s=0)
    corrupt(node, messages[-1])
    node.start()
    cluster.wait_well()
    code, result = ctl_json(node, "backup", "run", backup, "--plain")
    check(code == 0 and result["lost"] == 0, f"the backup omits a body that a peer has: {result}")
    node.configure("store", scrub_interval_s=1)


def fetch_is_refused(node, user, number):
    c = Imap(node, user)
    c.select("INBOX")
    try:
        c.do(f"FETCH {number} BODY.PEEK[]")
        raise Failure("a FETCH of a lost body succeeds")
    except ImapNo:
        c.logout()


def timer_unit_run(t, node, folder):
    """Runs the commands of merlion-backup.service up to the first that fails. Those of a drop-in would follow the first."""
    with open(os.path.join(TOP, "deploy/merlion-backup.service")) as f, tempfile.TemporaryDirectory(dir=t.dir) as runtime:
        unit = f.read().replace("%t/merlion-backup", runtime).replace("${BACKUP_ARGUMENTS}", folder)
        unit = unit.replace("/usr/bin/mailctl", f"{t.build}/mailctl --socket {node.admin}")
        codes = []
        for command in re.findall(r"(?m)^ExecStart(?:Post)?=(.*)", unit):
            if not any(codes):
                codes.append(subprocess.run(shlex.split(command), capture_output=True).returncode)
        return codes


def repaired_from_a_backup(t, cluster, user, messages, backup):
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        corrupt(node, messages[1])  # the smallest would come back from the Raft log
        remove_large(node)
    r = maild(first, "check")
    check(r.returncode == 5 and "2 are unreadable" in r.stdout, f"maild check: {r.stdout}")
    check(f"{len(messages)} in total, 1 missing on this node" in maild(first, "recover").stdout, "recover counts a missing file")
    check("1 are missing and 1 are unreadable" in maild(first, "check").stdout, "maild check forgets what is marked as missing")
    for node in cluster.nodes:
        node.start()
    wait_for(lambda: all(n.ready() and n.metric("merlion_bodies_lost") == 2 for n in cluster.nodes), 30, "the loss is not reported")
    check(ctl_json(first, "status")[0] == 1 and ctl_json(first, "verify")[0] == 1, "status or verify says that all is well")
    wait_alert(first, "bodies-lost", "page")
    fetch_is_refused(first, user, 2)
    incomplete = os.path.join(cluster.dir, "incomplete")
    r = first.ctl("backup", "run", incomplete, "--plain", ok=False)
    check(r.returncode == 1 and "backup is incomplete" in r.stderr, f"an incomplete backup: {r}")
    wait_problem(first, "backup-failing")
    check(ctl_json(first, "backup", "status")[1]["backups"][0]["outcome"] == "incomplete", "backup status hides the loss")
    check(timer_unit_run(t, first, incomplete) == [0, 1], "the timer skips the off-site copy, or succeeds")
    check(timer_unit_run(t, first, "/proc/none") == [1], "the timer copies a backup that was not written")
    check(ctl_json(first, "backup", "verify", incomplete)[0] == 1, "an incomplete backup verifies")
    code, result = ctl_json(first, "backup", "run", incomplete, "--plain", "--drill")
    check((code, result["drill"]["lost"]) == (1, 2), f"a backup with a drill that fails: {code} {result}")
    result = ctl_json(first, "backup", "restore", incomplete, "--user", user)[1]
    check((result["repaired"], result["lost"]) == (0, 2), f"restore from the incomplete backup: {result}")
    result = ctl_json(first, "backup", "restore", backup, "--user", user)[1]
    check((result["restored"], result["repaired"], result["lost"]) == (0, 2, 0), f"restore: {result}")
    wait_for(lambda: all(n.metric("merlion_bodies_missing") == 0 for n in cluster.nodes), 30, "not all nodes are repaired")
    check(timer_unit_run(t, first, incomplete) == [0, 0], "the timer fails after the repair")
    cluster.wait_well()
    for node in cluster.nodes:
        read_all(node, user, messages)
    t.say("two bodies lost on all nodes: reported, and repaired by mailctl restore")


def repaired_offline(t, cluster, user, messages, backup):
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.stop()
    corrupt(first, messages[1])
    remove_large(first)
    for words in (["reset", "--yes"], ["restore", backup], ["check"]):
        r = maild(first, *words)
        check(r.returncode == 0, f"maild {words[0]}: {r.stdout}")
    first.start()
    wait_for(first.ready, 30, "the restored node does not serve")
    read_all(first, user, messages)
    t.say("maild restore replaced a corrupt and a missing body")


def run(t):
    cluster = t.cluster(settings=["store.scrub_interval_s=1"])
    user = cluster.add_users(1)[0]
    messages = [message(i, size) for i, size in enumerate([500, 300000, 5 << 20])]
    c = Imap(cluster.nodes[0], user)
    for m in messages:
        c.append("INBOX", m)
    c.logout()
    names = {hashlib.sha256(m).digest() for m in messages}
    wait_for(lambda: all(names <= set(records(n)) for n in cluster.nodes), 30, "not all nodes have all bodies")
    backup = os.path.join(cluster.dir, "backup")
    repaired_from_a_peer(t, cluster, messages)
    backup_fetches_from_a_peer(cluster, messages, backup)
    repaired_from_a_backup(t, cluster, user, messages, backup)
    repaired_offline(t, cluster, user, messages, backup)
