"""Nodes go over to a new version one by one, and back, under load; the new format waits for `mailctl upgrade finalize`."""
import base64
import glob
import json
import os
import pathlib
import re
import subprocess
import time
import urllib.request

from support import contents
from support.builds import Build
from support.cluster import PASSWORD, Failure, check, wait_for
from support.health import holds_for, problems, require_two_zones
from support.jmap import SESSION, Jmap
from support.ledger import Ledger
from support.load import Load, excused
from support.mail import Imap, Smtp, Uncertain
from support.restore import backup, verify
from support.sink import Sink
from support.state_corruption import no_disk_is_blamed
from support.terminal import at_terminal

HERE = os.path.dirname(os.path.abspath(__file__))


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


def deprecated_metrics_agree(node):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}/metrics", timeout=60) as response:
        m = {name: float(value) for name, value in re.findall(r"(?m)^merlion_(\w+) (\S+)$", response.read().decode())}
    file_size = os.path.getsize(os.path.join(node.data, "state", "data.mdb"))
    check(0 < m["store_map_used_bytes"] == m["state_bytes"] <= file_size < m["store_map_size_bytes"], f"map metrics: {m}")
    check(m["raft_oldest_write_ms"] == round(1000 * m["raft_oldest_write_seconds"]), f"oldest write: {m}")


def attachments_follow_format(node, neighbor, sent):
    """Base64 is stored as binary only from format 3 on, and what was stored before stays readable."""
    user, packed = "attachments@" + neighbor.split("@")[1], upgrade(node)["format"] >= 3
    if not sent:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    client = Imap(node, user, PASSWORD)
    for size in 1500, 200_000, 4 << 20:  # inline, as one record, through a spool file
        data = os.urandom(size)
        sent.append(b"Subject: attachment\r\n\r\n" + base64.encodebytes(data).replace(b"\n", b"\r\n"))
        client.append("INBOX", sent[-1])

        def forms():
            stored = b"".join(pathlib.Path(path).read_bytes() for path in glob.glob(os.path.join(node.data, "bodies", "*.seg")))
            lines = [data[at:at + 57] for at in range(57, 1425, 57)]
            return {form for form, code in (("binary", bytes), ("text", base64.b64encode)) if any(code(line) in stored for line in lines)}
        found = wait_for(forms, 30, "the attachment is in no segment")
        check(found == {"binary" if packed else "text"}, f"{size} bytes are stored as {found} in format {upgrade(node)['format']}")
    check([body for _, body in client.fetch_all("INBOX")[1]] == sent, "attachments have changed")
    client.close()


def zone_rule_refused(node):
    """Releases before format 4 would acknowledge writes in one zone."""
    for name, value in ("acknowledge.zones", "2"), ("acknowledge.degrade_after_s", "60"):
        r = node.ctl("settings", "set", name, value, ok=False)
        check(r.returncode and "requires a finalized upgrade" in r.stderr, f"{name} before format 4: {r.stdout}{r.stderr}")


def directory_options_refused(node, domain):
    """Releases before format 4 would find the configuration invalid."""
    r = node.ctl("directory", "set", domain, "--preset", "ad", "--server", "ldaps://127.0.0.1:1", "--base", "dc=x", "--sync-interval", "0",
                 "--map", "enabled=active", ok=False)
    check(r.returncode and "requires a finalized upgrade" in r.stderr, f"--map enabled before format 4: {r.stdout}{r.stderr}")
    config = {"preset": "ad", "servers": ["ldaps://127.0.0.1:1"], "base": "dc=x", "sync_interval": 0, "map": {"enabled": "active"}}
    r = node.ctl("apply", "-", "--yes", text=json.dumps({"domain": domain, "directory": config}) + "\n", ok=False)
    check(r.returncode and "needs format 4" in r.stdout + r.stderr, f"apply before format 4: {r.stdout}{r.stderr}")


def jmap_refused(node, user):
    """Releases before format 4 have no index, and know neither the switch nor the scope."""
    response = Jmap(node, user).http("GET", SESSION)
    check(response.status == 503 and b"finalized" in response.body, f"JMAP before format 4: {response.status} {response.body}")
    for words in (("protocols", user, "--jmap", "off"), ("protocols", user, "--webmail", "off"),
                  ("networks", user, "--all", "::1"), ("app-password", "add", user, "phone", "--networks", "::1"),
                  ("app-password", "add", user, "phone", "--protocols", "jmap")):
        r = node.ctl("user", *words, ok=False)
        check(r.returncode and "upgrade finalize" in r.stderr, f"{words} before format 4: {r.stdout}{r.stderr}")
    for name in "jmap", "webmail":
        r = node.ctl("apply", "-", "--yes", text=json.dumps({"user": user, "protocols": {name: "off"}}) + "\n", ok=False)
        check(r.returncode and "needs format 4" in r.stdout + r.stderr, f"apply before format 4: {r.stdout}{r.stderr}")


def audit_is_local(node, name):
    """Before format 4, a change is audited on its node only."""
    node.ctl("domain", "add", name)
    check(f"domain add {name}" in node.ctl("audit", name).stdout, f"no audit record of {name}")
    r = node.ctl("audit", "verify", ok=False)
    check(r.returncode and "requires a finalized upgrade" in r.stderr, f"audit verify before format 4: {r.stdout}{r.stderr}")


def audit_is_replicated(node, *names):
    """After it, the chain has the earlier records, once each."""
    def counts():
        chain = [json.loads(line)["command"] for line in node.ctl("audit", "dump").stdout.splitlines()]
        return [chain.count(f"domain add {name}") for name in names]
    wait_for(lambda: set(counts()) == {1}, 60, lambda: f"audit records of {names}: {counts()}", every=0.3)
    node.ctl("audit", "verify")


def gains_second_zone(cluster, user):
    """A stopped node of an earlier release, after upgrade finalize."""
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


def quarantine_deferred(t, node, user):
    """Format 3 detects a loop, but has no quarantine for the copy that must not be forwarded."""
    far, alias = Sink("far.example", keep=True), "looping@" + user.split("@")[1]
    t.cleanups.append(far.end)
    routes = json.loads(node.ctl("settings", "get", "queue.routes", "--json").stdout)["value"]
    node.ctl("settings", "set", "queue.routes", f"{routes}\nloop.example host=127.0.0.1:{far.port} tls=none".strip())
    node.ctl("alias", "add", alias, "pat@loop.example")
    s = Smtp(node)
    s.send("sam@far.example", [alias], b"Subject: loop\r\n\r\ntext\r\n")
    wait_for(lambda: far.arrivals, 30, "the alias does not forward")
    reply = "250"
    try:
        s.send("sam@far.example", [alias, user], far.arrivals[0].data)
    except Uncertain as e:
        reply = str(e)
    s.quit()
    check("451 4.7.1" in reply, f"looping mail before format 4: {reply}")
    node.ctl("alias", "remove", alias, "--yes")


def asks_before_locking(node, user):
    """The default is the same in a cluster of any age."""
    status, shown = at_terminal(node, "no", "user", "lock", user)
    check(status == 5 and "Continue?" in shown, f"user lock: {status}: {shown}")


def backups_follow_format(node, folder):
    """Until the upgrade is finalized, earlier releases can read new restore points."""
    for _ in range(2):
        with open(os.path.join(folder, "points", backup(node, folder)["point"], "manifest")) as f:
            heading = f.readline().strip()
        check(heading == f"merlion backup {1 if upgrade(node)['format'] < 5 else 4}", f"{heading}: {upgrade(node)}")
    check(verify(node, folder)["damaged"] == 0, "a backup of an earlier release cannot be continued")


def releases_live_on(t):
    """What nodes of earlier releases left behind: this build has the same users, mail, UIDs, flags and secrets, and reads their backups."""
    archives = sorted(glob.glob(os.path.join(os.path.dirname(HERE), "releases", "*.tar.xz")))
    check(archives, "tests/cluster/releases has no archive")
    for archive in archives:
        version = os.path.basename(archive)[:-len(".tar.xz")]
        folder = t.folder(version)
        subprocess.run(["tar", "-C", folder, "-xJf", archive], check=True)
        with open(os.path.join(folder, "was.json")) as f:
            was = json.load(f)
        cluster = t.woken(folder)
        cluster.wait_well()
        node, users = cluster.nodes[0], was["users"]
        now = json.loads(json.dumps(contents.everything(node, users)))
        contents.same_mail(was["mail"], now, f"a node of {version}")
        for then, today in zip(was["settings"], contents.settings(node)):
            check(has(json.loads(today), json.loads(then)), f"a node of {version} had {then} and has {today}")
        if upgrade(node)["format"] < 3:
            r = node.ctl("settings", "set", "queue.routes", "held.example hold=yes; * family=ipv4", ok=False)
            check(r.returncode and "requires a finalized upgrade" in r.stderr, f"family= while {version} may return: {r.stdout}{r.stderr}")
        if upgrade(node)["format"] < 7:
            r = node.ctl("settings", "set", "queue.routes", '* host=relay.example user=u password="two words"', ok=False)
            check(r.returncode and "requires a finalized upgrade" in r.stderr, f"a quoted password while {version} may return: {r.stderr}")
        if upgrade(node)["format"] < 4:
            zone_rule_refused(node)
            audit_is_local(node, "audited.example")
            directory_options_refused(node, users[0].split("@")[1])
        if upgrade(node)["format"] < 5:
            check("upgrade finalize" in node.ctl("pair", "invite", "other", ok=False).stderr, "pairing is possible before format 5")
        if upgrade(node)["format"] == 3:
            jmap_refused(node, users[0])
            quarantine_deferred(t, node, users[0])
        deprecated_metrics_agree(node)
        subprocess.run(["cp", "-a", "backup", "continued"], cwd=folder, check=True)
        backups_follow_format(node, os.path.join(folder, "continued"))
        before, attachments = upgrade(node), []
        attachments_follow_format(node, users[0], attachments)
        asks_before_locking(node, users[0])
        node.ctl("upgrade", "finalize", "--yes")
        asks_before_locking(node, users[0])
        attachments_follow_format(node, users[0], attachments)
        if before["format"] < 4:
            audit_is_replicated(node, "audited.example")
        if before["format"] < before["newest"]:
            check(f'"raising the command format" from={before["format"]} to={before["newest"]}' in node.log_text(), node.log_tail())
        contents.same_mail(was["mail"], json.loads(json.dumps(contents.everything(node, users))), f"a finalized node of {version}")  # with EMAILIDs
        said = verify(node, os.path.join(folder, "backup"))
        check(said["damaged"] == 0 and said["lost"] == 0, f"a backup of {version}: {said}")
        node.ctl("backup", "restore", os.path.join(folder, "backup"), "--user", users[0], "--to", "Restored")
        backups_follow_format(node, os.path.join(folder, "continued"))
        no_disk_is_blamed(node, f"an upgrade from {version}")
        node.stop()
        if before["format"] == 3:
            gains_second_zone(cluster, users[0])
        t.say(f"a node of {version} lives on: {sum(len(box[1]) for boxes in was['mail'].values() for box in boxes.values())} messages, and its backup")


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
    """Earlier releases send no health reports. A stalled body link would be reported within 10 s."""
    false_alarms = {"slow-link", "body-link-stalled", "mail-in-one-zone"}
    holds_for(lambda: not false_alarms & dict(problems(node)).keys(), 12, lambda: f"with mixed versions: {problems(node)}")


def run(t):
    releases_live_on(t)
    here = os.path.join(t.build, "maild")
    old = Build(t.args.old or here)
    new = Build(here if t.args.old else os.path.join(t.build, "jepsen-like", "maild-next"))
    problems_cross_versions(t, old, new)
    cluster = t.cluster(env=old.env, settings=["node.zone=a"])
    cluster.add_users(4)
    ledger = Ledger()
    n1, n2, n3 = cluster.nodes
    n3.stop()
    n3.configure("node", zone="b")
    n3.start()
    cluster.wait_well()
    before = upgrade(n1)
    if before["format"] >= 8:  # otherwise writes are deferred while the only voter of zone b restarts
        n1.ctl("settings", "set", "acknowledge.zones", "1")
    with Load(cluster, ledger, smtp=2, append=2, pause=0.1 if t.quick else 0.02) as load:
        rolling = Rolling(t, cluster, load)
        load.run_for(0.5)
        rolling.change(n1, new)
        mixed = upgrade(n1)
        check(mixed["format"] == before["format"], f"the format changed by itself: {mixed}")
        newer = mixed["newest"] > mixed["format"]
        if newer:
            finalize_refused(n1, f"is running version {re.escape(old.version)}, which does not support format {mixed['newest']}")
            if mixed["format"] < 5:
                r = n1.ctl("settings", "set", "probe", "yes", ok=False)
                check(r.returncode and "requires a finalized upgrade" in r.stderr, f"the probe before format 5: {r.stdout}{r.stderr}")
        if t.args.old:
            old_nodes_look_healthy(n1)
        rolling.change(n2, new)
        n1.ctl("domain", "add", "upgraded.example")
        rolling.change(n1, old)
        n1.ctl("domain", "add", "rolled-back.example")
        check("domain add upgraded.example" in n1.ctl("audit").stdout, "an audit record is unreadable after a rollback")
        t.say(f"{old.version} and {new.version} run side by side, and {n1.name} went back")
        rolling.change(n1, new)
        rolling.change(n3, new, (lambda: finalize_refused(n1, f"{n3.name} is not responding")) if newer else None)
        if before["format"] < 4:
            zone_rule_refused(n2)
        done = json.loads(n2.ctl("upgrade", "finalize", "--yes", "--json").stdout)
        check(done["format"] == mixed["newest"], f"upgrade finalize: {done}")
        wait_for(lambda: not cluster.status()["upgrade"], 30, lambda: f"mailctl status still says: {cluster.status()['upgrade']}")
        audit_is_replicated(n2, "upgraded.example", "rolled-back.example")
        require_two_zones(n2)
        load.run_for(0.5)
        load.end()
        rolling.check()
        t.say(f"all have {new.version}, and format {done['format']} is in force; {len(rolling.stops)} restarts, no operation was refused elsewhere")
    if newer:
        put_back_too_late(t, cluster, n3, old, new)
        comes_too_late(t, cluster, old)
    for n in cluster.nodes:
        for user in cluster.users:
            Imap(n, user, PASSWORD).close()
    ledger.check_all(cluster.nodes, t.say)
    cluster.verify()
