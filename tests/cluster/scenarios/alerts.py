"""An incident is one alert and one end notice, whichever nodes die or restart, and without a quorum. Maintenance is quiet.
A total outage is reported afterwards."""
import re
import shutil
import time
from datetime import datetime

from support.alerts import Hooks, alert_list, wait_saved, wait_sent
from support.cluster import check, wait_for
from support.health import problems
from support.mail import Imap
from support.queue_world import World
from support.signatures import aligned, sign
from support.upgrading import previous_cluster, upgrade

DELAY_S, BOSS = 3, "boss@a.example"


def stays_quiet(hooks):
    time.sleep(DELAY_S + 1)
    check(not hooks.news(), f"unexpected: {hooks.news()}")


def wait_state(node, state):
    wait_for(lambda: state in [a["state"] for a in alert_list(node)["alerts"]], 60, lambda: f"nothing is {state}: {alert_list(node)}")


def maintenance(w, hooks):
    """The leader cannot reach the webhook, so another node sends."""
    leader, node = w.cluster.leader(), w.cluster.follower()
    hooks.refuses = lambda request: request.body["host"].startswith(leader.name) and 403
    node.ctl("node", "drain")
    node.stop()
    wait_state(leader, "maintenance")
    stays_quiet(hooks)
    leader.ctl("alert", "silence", "1h")
    leader.ctl("settings", "set", "alert.drain_s", "1")
    wait_state(leader, "silenced")
    stays_quiet(hooks)
    leader.ctl("alert", "silence", "0")
    hooks.expect("firing", "node-drained")
    hooks.refuses = lambda request: None
    node.start()
    hooks.expect("resolved")
    wait_sent(*w.cluster.nodes)


def quorum_loss(w, hooks):
    """After a power cut, only one node starts."""
    survivor, *others = w.cluster.nodes
    wait_saved(survivor, 3, ended=True)
    for node in w.cluster.nodes:
        node.kill()
    survivor.start()
    alert = hooks.expect("firing", "no-leader")
    check(alert["severity"] == "page" and len(alert["problems"]) >= 3, alert)
    wait_sent(survivor, but=[BOSS])
    mail = [a.data for a in w.remote.arrivals if b"Quorum lost" in a.data][-1]
    aligned(w, mail, "a.example")
    check(b"runbooks/quorum-loss.md" in mail and b"systemctl start maild" in mail, mail)
    said = survivor.ctl("alert", "test", ok=False)
    check(said.returncode == 1 and said.stdout.count("accepted") == 2 and "needs a quorum" in said.stdout, said)
    survivor.ctl("alert", "silence", "0")
    wait_saved(survivor, 2)
    survivor.kill()
    survivor.start()
    stays_quiet(hooks)
    for node in others:
        node.start()
    check(hooks.expect("resolved")["id"] == alert["id"], "another incident has ended")
    wait_sent(*w.cluster.nodes)
    for messages in [a.data for a in w.remote.arrivals], [body for _, body in Imap(survivor, BOSS).fetch_all("INBOX")[1]]:
        subjects = re.findall(rb"Subject: \[Merlion\] (\w+)", b"".join(m for m in messages if f"Incident {alert['id']} ".encode() in m))
        check(subjects[0] != b"RESOLVED" and subjects.count(b"CRITICAL") <= subjects.count(b"RESOLVED") == 1, f"mail: {subjects}")


def frozen_sender(w, hooks):
    leader = w.cluster.leader()
    leader.pause()
    try:
        alert = hooks.expect("firing")
        check(leader.name in alert["title"] and alert["severity"] == "ticket", alert)
    finally:
        leader.resume()
    hooks.expect("resolved")
    stays_quiet(hooks)


def of_group(hooks, group, since=0):
    return [r.body for r in hooks.at("/json") if r.body["group"] == group and r.time > since]


def all_down(w):
    stopped, *killed = w.cluster.nodes
    stopped.stop()
    for node in killed:
        node.kill()
    down = time.time()
    time.sleep(DELAY_S + 1)
    up = time.time()
    for node in w.cluster.nodes:
        node.start()
    w.cluster.wait_well()
    return down, up


def total_outage(w, hooks):
    """Mail without a backup is one alert, which no restart repeats."""
    def notices():
        return [n["code"] for n in w.cluster.status()["notices"]]
    check("no-backup" in notices() and not of_group(hooks, "no-backup"), f"no notice, or an early alert: {notices()}")
    w.set("alert.no_backup_s", "1")
    wait_for(lambda: of_group(hooks, "no-backup"), 60, "no alert about the missing backup")
    wait_sent(*w.cluster.nodes)
    for node in w.cluster.nodes:
        wait_saved(node, 3, "no-backup")
    earlier = {n["id"] for n in of_group(hooks, "outage")}  # the power cut of quorum_loss may have been long enough
    down, up = all_down(w)

    def reports():
        return [n for n in of_group(hooks, "outage", up) if n["id"] not in earlier]
    wait_for(lambda: reports() and reports()[-1]["status"] == "resolved", 60, lambda: f"the outage is not reported: {reports()}")
    alert, end = reports()
    start_s, end_s = (datetime.fromisoformat(end[key]).timestamp() for key in ("started_at", "ended_at"))
    check(alert["status"] == "firing" and start_s <= down and up - 1 <= end_s and end["ended_at"] in alert["title"], f"{down}: {end}")
    check("node1 was stopped" in (advice := alert["problems"][0]["advice"]) and "ended without a shutdown" in advice, alert)
    wait_sent(*w.cluster.nodes)
    mail = [a.data for a in w.remote.arrivals if f"Incident {alert['id']} ".encode() in a.data]
    check(len(mail) == 1 and b"All nodes were down" in mail[0], f"not one message: {mail}")
    w.ctl("backup", "run", w.node.cluster.dir + "/backup", "--plain")
    wait_for(lambda: of_group(hooks, "no-backup")[-1]["status"] == "resolved", 60, "a backup does not end the alert")
    check(len(of_group(hooks, "no-backup")) == 2 and "no-backup" not in notices(), of_group(hooks, "no-backup"))


def planned_outage(w, hooks):
    """Afterwards no node has disk space."""
    w.ctl("alert", "silence", "1h", "--all")
    for node in w.cluster.nodes:
        node.configure("store", disk_reserve_mb=shutil.disk_usage(node.data).total >> 20)
        node.stop()
    time.sleep(DELAY_S + 1)
    up = time.time()
    for node in w.cluster.nodes:
        node.start()
    wait_for(lambda: any(code == "no-node-serves" and "accepts new mail" in text for code, text in problems(w.node)), 60,
             lambda: f"status: {problems(w.node)}")
    w.ctl("alert", "silence", "0")
    wait_for(lambda: any(n["severity"] == "page" and p["code"] == "no-node-serves"
                         for n in of_group(hooks, "service", up) for p in n["problems"]), 60, "no page")
    check(not of_group(hooks, "outage", up), f"a planned outage is reported: {of_group(hooks, 'outage', up)}")


def mixed_releases(t):
    """Each release takes over the other's alert, and ends it. The upgraded node has the ledger that the previous release saved."""
    hooks, cluster = Hooks(t), previous_cluster(t)
    old, new, lost = cluster.nodes
    old.ctl("settings", "set", "alert.delay_s", str(DELAY_S))
    old.ctl("settings", "set", "alert.webhooks", f"json {hooks.url}/json")
    old.ctl("alert", "silence", "1h")
    upgrade(cluster, [new])
    check(alert_list(new)["silenced_until_ms"], "the silence is lost")
    old.ctl("alert", "silence", "0")
    for first, second in (old, new), (new, old):
        first.ctl("leader", "transfer", first.name, "--wait")
        lost.stop()
        alert = hooks.expect("firing", "unreachable")
        wait_sent(old, new)
        second.ctl("leader", "transfer", second.name, "--wait")
        stays_quiet(hooks)
        lost.start()
        check(hooks.expect("resolved")["id"] == alert["id"], "another incident has ended")
        wait_sent(*cluster.nodes)


def run(t):
    hooks, w = Hooks(t), World(t)
    w.set("alert.delay_s", str(DELAY_S))
    w.domain("a.example")
    sign(w, "a.example")
    w.set("alert.to", f"{BOSS} oncall@far.example")
    w.set("alert.webhooks", f"json {hooks.url}/json")
    for part in maintenance, quorum_loss, *([] if t.quick else [frozen_sender]), total_outage, planned_outage:
        part(w, hooks)
        t.say(f"{part.__name__}: ok")
    if not t.quick:
        for node in w.cluster.nodes:
            node.stop()
        mixed_releases(t)
