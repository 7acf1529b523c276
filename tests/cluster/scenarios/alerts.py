"""An incident is one alert and one end notice, whichever nodes die or restart, and without a quorum. Maintenance is quiet."""
import json
import re
import time

from scenarios.queue_bounces import World
from scenarios.queue_notices import aligned, sign
from support.alerts import Hooks, alert_list, wait_sent
from support.cluster import check, wait_for
from support.mail import Imap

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


def saved_cursors(node):
    with open(f"{node.data}/node/alerts") as f:
        records = json.load(f)["records"]
    return sum(key.startswith("sent/service/") and r["rev"] == records["incident/service"]["rev"] for key, r in records.items())


def wait_saved(node, channels):
    wait_for(lambda: saved_cursors(node) == channels, 60, "what was sent is not saved")


def quorum_loss(w, hooks):
    """After a power cut, only one node starts."""
    survivor, *others = w.cluster.nodes
    wait_saved(survivor, 3)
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


def run(t):
    hooks, w = Hooks(t), World(t)
    w.set("alert.delay_s", str(DELAY_S))
    w.domain("a.example")
    sign(w, "a.example")
    w.set("alert.to", f"{BOSS} oncall@far.example")
    w.set("alert.webhooks", f"json {hooks.url}/json")
    for part in maintenance, quorum_loss, *([] if t.quick else [frozen_sender]):
        part(w, hooks)
        t.say(f"{part.__name__}: ok")
