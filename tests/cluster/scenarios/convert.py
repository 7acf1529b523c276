"""maild convert: data of the unnumbered format keeps all that clients and operators saw, or is refused with the cause."""
import concurrent.futures
import contextlib
import fcntl
import glob
import hashlib
import imaplib
import json
import os
import re
import resource
import shutil
import signal
import subprocess

from support.cluster import check, wait_for
from support.mail import Smtp
from support.smtp import send
from support.three_nodes import LOCKED, ROUTE, USERS, addresses_take, compare, login, machines, ok, peer, smarthost
from support.upgrading import unpacked

NOBODY = 65534


def fingerprint(directory):
    files = {}
    for path in glob.glob(os.path.join(directory, "**"), recursive=True):
        files[path] = [os.stat(path).st_mtime_ns]
        if os.path.isfile(path):
            with open(path, "rb") as f:
                files[path].append(hashlib.file_digest(f, "sha256").digest())
    return files


def maild(node, *words, **options):
    return subprocess.run([os.path.join(node.cluster.build, "maild"), *words, "--config", node.conf], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, **options)


def convert(node, old, *words):
    r = maild(node, "convert", old, *words)
    check(r.returncode == 0, f"maild convert for {node.name}: {r.stdout}")
    return r.stdout


def refused(node, words, cause, **options):
    before = set(os.listdir(node.data))
    r = maild(node, *words, **options)
    check(r.returncode == 1 and re.search(cause, r.stdout, re.S), f"maild {words} should say {cause!r}: {r.returncode}, {r.stdout}")
    check(set(os.listdir(node.data)) <= before | {"lock"}, f"maild {words} left {os.listdir(node.data)}")


def corrupt(path, text):
    """Flips a bit in every occurrence."""
    with open(path, "r+b") as f:
        content = f.read()
        check(text in content, f"{path} lacks {text}")
        f.seek(0)
        f.write(content.replace(text, bytes([text[0] ^ 1]) + text[1:]))


def file_size_limit(action):
    def limit():
        signal.signal(signal.SIGXFSZ, action)
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_FSIZE, (64 << 10, 64 << 10))
    return limit


def refusals(t, node, old):
    """node is node2. Leaves an interrupted conversion in its directory."""
    def copy(name):
        return shutil.copytree(old[node.name], os.path.join(t.dir, name))

    shutil.copytree(old[node.name], node.data, dirs_exist_ok=True)
    before = fingerprint(node.data)
    for words in ([], ["check"], ["reset", "--yes"], ["recover"]):
        refused(node, words, "unnumbered format.*maild convert")
    refused(node, ["convert", node.data], "Move it aside first")
    refused(node, ["convert", old[node.name]], "already contains a node's data")
    check(fingerprint(node.data) == before, "a refusal changed the old directory")
    shutil.rmtree(node.data)
    os.mkdir(node.data)

    refused(node, ["convert", old["node3"]], "belongs to the node node3")
    with open(os.path.join(old[node.name], "lock")) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        refused(node, ["convert", old[node.name]], "maild is running")
    bad = copy("unapplied")
    shutil.copy(os.path.join(old["node1"], "state", "data.mdb"), os.path.join(bad, "state"))
    refused(node, ["convert", bad], "writes that the node had not applied")
    bad = copy("short-log")
    os.remove(max(glob.glob(os.path.join(bad, "raft", "0*-0*"))))
    refused(node, ["convert", bad], "has lost entries|Raft log .* is empty")
    bad = copy("corrupt-state")
    corrupt(os.path.join(bad, "state", "data.mdb"), b"$scrypt$")
    refused(node, ["convert", bad], "metadata store .* is corrupt")
    bad = copy("corrupt-body")
    corrupt(glob.glob(os.path.join(bad, "bodies", "*.seg"))[0], b"zebra")
    refused(node, ["convert", bad], "no intact body: user ann@example.org, mailbox Work, UID 1\n.*missing or corrupt in .*: 1\\.")
    refused(node, ["convert", old[node.name]], "File too large.*Nothing was converted", preexec_fn=file_size_limit(signal.SIG_IGN))
    r = maild(node, "convert", old[node.name], preexec_fn=file_size_limit(signal.SIG_DFL))
    check(r.returncode == -signal.SIGXFSZ, f"the conversion was not killed: {r.returncode}, {r.stdout}")
    refused(node, [], "was interrupted: run maild convert again")
    t.say("refused with the cause: a running node, unapplied writes, corruption, a failed write, an existing target")


def owner_is_kept(t, node, old):
    os.chmod(t.dir, 0o755)
    if os.geteuid() != 0 or subprocess.run(["test", "-x", node.dir], user=NOBODY).returncode:
        t.skip("file ownership", "it needs root and a TMPDIR that others can enter")
        return
    theirs = shutil.copytree(old, os.path.join(t.dir, "owned"))
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", theirs], check=True)
    os.rmdir(node.data)
    convert(node, theirs)
    owners = {os.stat(path).st_uid for path in fingerprint(node.data)}
    check(owners == {NOBODY}, f"the converted files belong to {owners}")
    shutil.rmtree(node.data)


def first_logins(nodes):
    """The first one replaces the old password hash, while others are still being checked against it."""
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for user in USERS:
            list(pool.map(lambda node: login(node, user).logout(), nodes * 6))


def life_goes_on(node):
    user = next(iter(USERS))
    with contextlib.suppress(imaplib.IMAP4.error):
        login(node, LOCKED, USERS[user])
        check(False, "the locked user logs in")
    c = login(node, user)
    ok(c._simple_command("ENABLE", "QRESYNC"))
    ok(c.select("INBOX"))
    flagged = re.search(rb"MODSEQ \((\d+)", ok(c.uid("FETCH", "3", "(MODSEQ)"))[0])[1].decode()  # after the move, before the expunge
    for since in ("1", flagged):
        ok(c.uid("FETCH", "1:*", f"(UID) (CHANGEDSINCE {since} VANISHED)"))
    vanished = c.untagged_responses.pop("VANISHED", [])
    check(vanished == [b"(EARLIER) 4,8:10", b"(EARLIER) 4,10"], f"the expunge history is {vanished}")
    ok(c.unselect())

    def status():
        text = ok(c.status("INBOX", "(UIDNEXT HIGHESTMODSEQ)"))[0].decode()
        return [int(re.search(name + r" (\d+)", text)[1]) for name in ("UIDNEXT", "HIGHESTMODSEQ")]
    before = status()
    send(Smtp(node, "lmtp"), "sender@example.com", ["team@example.org"], b"Subject: new\r\n\r\ntext\r\n")
    after = status()
    check(after[0] == before[0] + 1 and after[1] > before[1], f"UIDNEXT and HIGHESTMODSEQ were {before} and are {after}")
    ok(c.select("Thread"))
    threads = ok(c.uid("THREAD", "REFERENCES", "UTF-8", "ALL"))
    check(threads == [b"(1 3)(2)"], f"THREAD gives {threads}")
    ok(c.select("Twins"))
    ok(c.uid("STORE", "1", "+FLAGS", r"(\Deleted)"))
    ok(c.expunge())
    check(b"Subject: number 70" in ok(c.uid("FETCH", "2", "(BODY.PEEK[])"))[0][1], "the identical message lost its body")
    c.logout()


def queue_leaves(node, sink):
    node.ctl("queue", "release", "--all")
    node.ctl("queue", "flush")
    wait_for(sink.count, 60, "the released message does not leave with the converted password")
    node.ctl("settings", "set", "queue.routes", ROUTE)  # without the hold on paused.example
    check("password=sealed:" in node.ctl("settings", "get", "queue.routes", "--json").stdout, "the password is not encrypted")
    node.ctl("queue", "flush")
    wait_for(lambda: not json.loads(node.ctl("queue", "list", "--json").stdout)["queue"], 60, "the queue does not empty")
    arrived = sorted((a.name, a.recipients, a.user) for a in sink.arrivals)
    check(arrived == [("80", ["far@paused.example"], "us"), ("81", ["held@remote.example"], "us")], f"the smarthost got {arrived}")


def every_node(t, cluster, old, was, sink):
    """node1 stopped early and lacks the last writes. It starts first, and node2 alone has to supply them."""
    for node in cluster.nodes:
        node.configure("peer", listen=peer(node.number))
        report = convert(node, old[node.name])
    for text in ("3 users", "2 queued messages", "byte-identical message: 1.", "join tokens that were dropped: 1.", "queue.routes"):
        check(text in report, f"the report lacks {text!r}: {report}")
    behind, second, third = cluster.nodes
    behind.start()
    second.start()
    wait_for(lambda: behind.ready() and second.ready(), 60, "two converted nodes do not serve")
    first_logins([behind, second])
    compare(behind, was)
    third.start()
    cluster.wait_well()
    compare(third, was)
    life_goes_on(behind)
    queue_leaves(second, sink)
    cluster.verify()
    for node in cluster.nodes:
        node.kill()
    t.say(f"three converted nodes are one cluster again: {len(was)} values are equal, and the queue has left")


def one_node(t, cluster, old, was):
    """Its peer address has changed."""
    first, second, lead = cluster.nodes
    convert(lead, old[lead.name], "--lead")
    lead.start()
    wait_for(lambda: lead.ready() and list(cluster.members()) == [lead.name], 60, "the converted node is not a cluster of its own")
    for node in (first, second):
        cluster.run("join", str(node.number))
    cluster.wait_well()
    for item in (1, 2):
        for attempt in was[f"queue show {item}"]["attempts"]:
            del attempt["node"]  # a former member has no name any more
    compare(first, was)
    cluster.verify()
    t.say("with --lead one node is the cluster, and two empty nodes join it")


def run(t):
    folder = unpacked(t, "three-nodes/a41459b", "old")
    old = {name: os.path.join(folder, name) for name in ("node1", "node2", "node3")}
    untouched = fingerprint(folder)
    with open(os.path.join(folder, "was.json")) as f:
        was = json.load(f)
    twin = 'ann@example.org "Twins" {} EMAILID'  # byte-identical messages share one now
    was[twin.format(2)] = re.sub(r"\(E\w+\)", re.search(r"\(E\w+\)", was[twin.format(1)])[0], was[twin.format(2)])
    addresses_take(t)
    sink, ca_file = smarthost(t)
    cluster = machines(t, "cluster1", ca_file)
    refusals(t, cluster.nodes[1], old)
    owner_is_kept(t, cluster.nodes[0], old["node1"])
    every_node(t, cluster, old, was, sink)
    one_node(t, machines(t, "cluster2", ca_file), old, was)
    check(fingerprint(folder) == untouched, "the old directories have changed")
