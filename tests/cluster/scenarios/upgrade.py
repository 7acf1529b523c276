"""Each release's data directory and backup open whole. From the previous release, nodes upgrade and roll back one by one, under load.

The scenario "upgrade-stopped" upgrades three nodes of an older release."""
import base64
import concurrent.futures
import contextlib
import copy
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.request

from support import contents
from support.builds import PREVIOUS, Build
from support.cluster import PASSWORD, Failure, check, wait_for
from support.health import holds_for, problems, require_two_zones
from support.ledger import Ledger
from support.load import Load, excused
from support.mail import Imap
from support.mailctl import ask
from support.restore import backup, destroy, key_save, restore, verify
from support.state_corruption import no_disk_is_blamed
from support.terminal import at_terminal
from support.upgrading import RELEASES, finalize, in_format_of, install, previous_build, unpacked


def upgrade(node):
    return json.loads(node.ctl("upgrade", "--json").stdout)


def finalize_refused(node, why):
    r = node.ctl("upgrade", "finalize", "--yes", ok=False)
    check(r.returncode and re.search(why, r.stderr), f"upgrade finalize, which should say {why}: {r.stdout}{r.stderr}")


class Rolling:
    def __init__(self, t, cluster, load):
        self.t, self.cluster, self.load, self.stops = t, cluster, load, []

    def change(self, node, build, while_down=None):
        """As an operator does: the package, then a restart."""
        start = time.monotonic()
        node.stop()
        if while_down:
            while_down()
        self.cluster.env.update(build.env)
        node.start()
        wait_for(node.ready, 30, f"{node.name} does not serve")
        self.stops.append((node.name, start, time.monotonic()))
        self.cluster.wait_well()
        told = self.cluster.members()[node.name]["version"]
        check(told == build.version, f"{node.name} tells version {told}, and has {build.version}")
        self.load.run_for(0.3)

    def check(self):
        self.load.check()
        bad = [i for i in self.load.interruptions() if not excused(i[0], i[1], self.stops)]
        if bad:
            raise Failure(f"{len(bad)} operations failed on nodes that were not stopping: {bad[:5]}")


def put_back_too_late(t, cluster, node, old, new):
    """It says which version it needs, changes nothing, and with that one goes on."""
    node.stop()
    r = subprocess.run([old.path, "--config", node.conf], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=30)
    check(r.returncode == 1 and f"Merlion {new.version} and later ones read" in r.stdout and "Nothing was changed" in r.stdout,
          f"{old.version} on a disk of {new.version} ends with {r.returncode}: {r.stdout}")
    node.start()
    cluster.wait_well()
    t.say(f"{old.version} does not start there any more, says why, and {new.version} goes on")


def comes_too_late(t, cluster, old):
    """A new node with the old version is told which one it needs."""
    folder = t.folder("late")
    conf, member = os.path.join(folder, "maild.conf"), cluster.nodes[0]
    with open(cluster.nodes[1].conf) as f, open(conf, "w") as out:
        out.write(f.read().replace(cluster.nodes[1].name, "late").replace(cluster.nodes[1].data, os.path.join(folder, "data")))
    token = json.loads(member.ctl("node", "add", "late", "127.0.0.1:9", "--json").stdout)["token"]
    r = subprocess.run([old.path, "join", "--config", conf], input=token, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                       timeout=60)
    check(r.returncode == 1 and "install the cluster's version" in r.stdout, f"{old.version} joins: {r.returncode}, {r.stdout}")
    member.ctl("node", "remove", "late", "--yes")


def has(now, was):
    """All that was there is there; later versions may tell more. Of DNS records the signatures' keys matter, which are sealed."""
    if isinstance(was, dict):
        return all(key in now and has(now[key], value) for key, value in was.items())
    if isinstance(was, list):
        return all(any(has(n, w) for n in now) for w in was if "record" not in w or "_domainkey" in w["record"])
    return now == was


def attachments_append(node, user, form):
    """Base64 is stored as text before format 3, and as binary from then on. Returns the messages."""
    client, sent = Imap(node, user, PASSWORD), []
    for size in 1500, 200_000, 4 << 20:  # inline, as one record, through a spool file
        data = os.urandom(size)
        sent.append(b"Subject: attachment\r\n\r\n" + base64.encodebytes(data).replace(b"\n", b"\r\n"))
        client.append("INBOX", sent[-1])

        def forms():
            stored = b"".join(pathlib.Path(path).read_bytes() for path in glob.glob(os.path.join(node.data, "bodies", "*.seg")))
            lines = [data[at:at + 57] for at in range(57, 1425, 57)]
            return {form for form, code in (("binary", bytes), ("text", base64.b64encode)) if any(code(line) in stored for line in lines)}
        found = wait_for(forms, 30, "the attachment is in no segment")
        check(found == {form}, f"{size} bytes are stored as {found}, not as {form}")
    client.close()
    return sent


def audit_is_replicated(node, *names):
    """The chain has each record once."""
    def counts():
        chain = [json.loads(line)["command"] for line in node.ctl("audit", "dump").stdout.splitlines()]
        return [chain.count(f"domain add {name}") for name in names]
    wait_for(lambda: set(counts()) == {1}, 60, lambda: f"audit records of {names}: {counts()}", every=0.3)
    node.ctl("audit", "verify")


def gains_second_zone(cluster, user):
    """A stopped node that began with an earlier release."""
    cluster.machines_add(1)
    first, second = cluster.nodes
    for node, zone in (first, "a"), (second, "b"):
        node.configure("node", zone=zone)
    first.start()
    cluster.wait_well()
    first.ctl("node", "readdress", first.name, f"{first.host}:{first.port['peer']}")  # the archive has another port
    cluster.run("join", "2")
    require_two_zones(first)
    Imap(first, user).append("INBOX", b"Subject: in two zones\r\n\r\ntext\r\n")
    wait_for(lambda: cluster.status()["zones"]["required"] == 2, 30, "mailctl status does not show the rule")
    for node in cluster.nodes:
        node.stop()


def asks_before_locking(node, user):
    """The default is the same in a cluster of any age."""
    status, shown = at_terminal(node, "no", "user", "lock", user)
    check(status == 5 and "Continue?" in shown, f"user lock: {status}: {shown}")


def backup_continues(node, folder):
    for _ in range(2):
        with open(os.path.join(folder, "points", backup(node, folder)["point"], "manifest")) as f:
            heading = f.readline().strip()
        check(heading == "merlion backup 4", f"a new restore point begins with {heading}")
    check(verify(node, folder)["damaged"] == 0, "a backup of an earlier release cannot be continued")


def same_contents(node, was, where, renewed=False):
    contents.same_mail(was["mail"], json.loads(json.dumps(contents.everything(node, was["users"]))), where, renewed)
    for then, today in zip(was["settings"], contents.settings(node)):
        check(has(json.loads(today), json.loads(then)), f"{where} had {then} and has {today}")


def backup_restores(cluster, folder, was, version):
    node = cluster.nodes[0]
    destroy(node)
    restore(cluster, node, folder)
    node.start()
    wait_for(node.ready, 60, f"the restored backup of {version} does not serve")
    patience_s = 30 if version == PREVIOUS else 0  # a node may serve with that format, so it does not wait for the next
    wait_for(lambda: upgrade(node)["format"] == upgrade(node)["newest"], patience_s, lambda: f"the backup of {version}: {upgrade(node)}")
    same_contents(node, was, f"the restored backup of {version}", renewed=True)
    cluster.verify()


def release_lives_on(t, version):
    """What a node of that release left behind: this build has the same users, mail, UIDs, flags and secrets, and reads its backup."""
    folder = unpacked(t, version)
    was, old_backup = json.loads(pathlib.Path(folder, "was.json").read_text()), os.path.join(folder, "backup")
    cluster = t.woken(folder)
    node, user = cluster.nodes[0], was["users"][0]
    wait_for(node.ready, 60, f"a node of {version} does not serve")
    formats = upgrade(node)
    check(formats["newest"] - formats["format"] == (version == PREVIOUS), f"a node of {version} serves with {formats}")
    same_contents(node, was, f"a node of {version}")
    asks_before_locking(node, user)
    if version == PREVIOUS:
        finalize(cluster)
        same_contents(node, was, f"a finalized node of {version}")
    said = verify(node, old_backup)
    check(said["damaged"] == 0 and said["lost"] == 0, f"a backup of {version}: {said}")
    node.ctl("backup", "restore", old_backup, "--user", user, "--to", "Restored")
    backup_continues(node, shutil.copytree(old_backup, os.path.join(folder, "continued")))
    no_disk_is_blamed(node, f"an upgrade from {version}")
    backup_restores(cluster, old_backup, was, version)
    node.stop()
    messages = sum(len(box[1]) for boxes in was["mail"].values() for box in boxes.values())
    t.say(f"a node of {version} lives on: {messages} messages, and its backup")


def releases_live_on(t):
    versions = sorted(path.name.removesuffix(".tar.xz") for path in pathlib.Path(RELEASES).glob("*.tar.xz"))
    check(PREVIOUS in versions, f"tests/cluster/releases has only {versions}")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda version: release_lives_on(t, version), versions))


def stored_in_format_2(t):
    """Its attachments are text, and its audit records are only on the node."""
    user = "attachments@audited.example"
    with in_format_of(t, "0.3.0") as node:
        node.ctl("domain", "add", "audited.example")
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        sent = attachments_append(node, user, "text")
    sent += attachments_append(node, user, "binary")
    with contextlib.closing(Imap(node, user)) as client:
        check([body for _, body in client.fetch_all("INBOX")[1]] == sent, "attachments have changed")
    audit_is_replicated(node, "audited.example")
    node.stop()
    gains_second_zone(node.cluster, user)
    t.say("attachments and audit records of format 2 are kept")


def problems_cross_versions(t, old, new):
    """Each version shows the other's problem, and the new one has a code and advice for both."""
    cluster = t.cluster(env=old.env)
    new_node, old_node, _ = cluster.nodes
    for node, build in ((old_node, old), (new_node, new)):
        node.stop()
        node.configure("tls", certificate=None, key=None)
        cluster.env.update(build.env)
        node.start()
        cluster.wait_well()

    def page(node):
        with urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}/status.json", timeout=10) as response:
            found = {p["node"]: p for p in json.load(response)["problems"]}
        return found.keys() == {new_node.name, old_node.name} and found
    shown = wait_for(lambda: page(old_node), 30, "the old node does not show both problems")
    check("is self-signed" in shown[new_node.name]["title"], f"the old node shows {shown}")
    shown = wait_for(lambda: page(new_node), 30, "the new node does not show both problems")
    check(all(p["code"] == "certificate-self-signed" and p["fix"].startswith("mailctl settings set certificates") for p in shown.values()),
          f"the new node shows {shown}")
    status = cluster.status(new_node)
    check(status["codes"] == ["certificate-self-signed"] * 2 and len(status["problems"]) == 2, f"mailctl status: {status}")
    for node in cluster.nodes:
        node.stop()
    t.say("both versions show each other's problems")


def old_nodes_look_healthy(node):
    """A stalled body link would be reported within 10 s."""
    false_alarms = {"slow-link", "body-link-stalled", "mail-in-one-zone"}
    holds_for(lambda: not false_alarms & dict(problems(node)).keys(), 12, lambda: f"with mixed versions: {problems(node)}")


def administer(t, node, build, name):
    """With that build's mailctl: commands that the previous release's manual shows, among them all that have changed their operation."""
    client = copy.copy(node)
    client.cluster = copy.copy(node.cluster)
    client.cluster.build = os.path.dirname(build.path)
    user, folder, export = f"ann@{name}.example", os.path.join(t.dir, name), os.path.join(t.dir, name + "-export")
    key_save(node)
    client.ctl("domain", "add", f"{name}.example")
    client.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    with contextlib.closing(Imap(node, user)) as imap:
        imap.append("INBOX", b"Subject: kept\r\n\r\ntext\r\n")
    for command in ("node add spare 127.0.0.1:9", "node replace spare other 127.0.0.1:19 --yes", "node list", "node remove other --yes",
                    f"node role {node.name} voter", f"node readdress {node.name} {node.host}:{node.port['peer']}", "node jobs", "upgrade",
                    f"alias add all@{name}.example {user}", f"user quota {user} 1G", f"user show {user}", "queue list", "settings list",
                    f"user lock {user} --preview", f"backup run {folder}", f"backup list {folder}", f"backup verify {folder}",
                    "expire run --dry-run", f"backup restore {folder} --user {user} --to Restored",
                    f"user export {user} {export}", f"mail search --user {user} --subject kept", "export", "audit"):
        client.ctl(*command.split())
    filled = {row["name"]: row["messages"] for row in ask(client, "mailbox", "list", user)["mailboxes"] if row["messages"]}
    check(filled == {"INBOX": 1, "Restored/INBOX": 1}, f"with the mailctl of {build.version}, {user} has {filled}")


def rolling_upgrade(t, old, new):
    cluster = t.cluster(env=old.env, settings=["node.zone=a"])
    cluster.add_users(4)
    ledger = Ledger()
    n1, n2, n3 = cluster.nodes
    n3.stop()
    n3.configure("node", zone="b")
    n3.start()
    cluster.wait_well()
    before = upgrade(n1)["format"]
    if before >= 8:  # otherwise writes are deferred while the only voter of zone b restarts
        n1.ctl("settings", "set", "acknowledge.zones", "1")
    with Load(cluster, ledger, smtp=2, append=2, pause=0.1 if t.quick else 0.02) as load:
        rolling = Rolling(t, cluster, load)
        load.run_for(0.5)
        rolling.change(n1, new)
        finalize_refused(n1, f"is running version {re.escape(old.version)}, which does not support format {before + 1}")
        if not t.quick:
            old_nodes_look_healthy(n1)
        administer(t, n1, old, "old-mailctl")
        administer(t, n2, new, "new-mailctl")
        t.say(f"{old.version} and {new.version} run side by side, and each mailctl administers the other's maild")
        rolling.change(n2, new)
        rolling.change(n3, new, lambda: finalize_refused(n1, f"{n3.name} is not responding"))
        n1.ctl("domain", "add", "upgraded.example")
        holds_for(lambda: upgrade(n1)["format"] == before, 3, "the previous release's format is finalized without the operator")
        for node in cluster.nodes:
            rolling.change(node, old)
        n1.ctl("domain", "add", "rolled-back.example")
        check("domain add upgraded.example" in n1.ctl("audit").stdout, "an audit record is unreadable after a rollback")
        t.say(f"all nodes had {new.version}, and are back at {old.version}")
        for node in cluster.nodes:
            rolling.change(node, new)
        done = ask(n2, "upgrade", "finalize", "--yes")
        check(done["format"] == before + 1, f"upgrade finalize: {done}")
        wait_for(lambda: not cluster.status()["upgrade"], 30, lambda: f"mailctl status still says: {cluster.status()['upgrade']}")
        audit_is_replicated(n2, "upgraded.example", "rolled-back.example")
        require_two_zones(n2)
        load.run_for(0.5)
        load.end()
        rolling.check()
        t.say(f"format {done['format']} is active; {len(rolling.stops)} restarts, and no operation was refused elsewhere")
    put_back_too_late(t, cluster, n3, old, new)
    comes_too_late(t, cluster, old)
    ledger.check_all(cluster.nodes, t.say)
    cluster.verify()
    return cluster


def next_release(t, cluster, present):
    """This build refuses a later format, too."""
    later = Build(os.path.join(t.build, "jepsen-like", "maild-next"))
    install(cluster, later)
    cluster.wait_well()
    finalize(cluster)
    put_back_too_late(t, cluster, cluster.nodes[2], present, later)
    comes_too_late(t, cluster, present)


def run(t):
    old, new = previous_build(), Build(os.path.join(t.build, "maild"))
    releases_live_on(t)
    stored_in_format_2(t)
    problems_cross_versions(t, old, new)
    next_release(t, rolling_upgrade(t, old, new), new)
