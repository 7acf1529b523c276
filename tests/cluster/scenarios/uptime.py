"""mailctl uptime: a quorum loss that only a crashed node has seen, a stop of all nodes, the probe turned off and a clock jump are never
counted as up. Events and outages of outbound mail are listed.
The records survive the replacement of every node, and a restore."""
import json
import os
import pathlib
import time

from support.clock import Clock
from support.cluster import check, wait_for
from support.probe import server_setting, trusting_cluster
from support.restore import restored_node
from support.sink import Sink
from support.submit import Submit, message
from support.uptime import report, restart_with_history, saved_until


def date(seconds):
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(seconds))


def wait_up(node, clock=None):
    """Until the report has a success from after this call."""
    since = time.time() + 1 + (clock.offset / 1e9 if clock else 0)
    time.sleep(2)
    wait_for(lambda: any(day["up_ms"] for day in report(node, "--since", date(since))["days"]), 60, "no success is reported", every=0.3)


def wait_listed(node, rows, kind, words):
    def listed():
        return report(node, "--since", "1d")[rows]
    return wait_for(lambda: [row for row in listed() if row["kind"] == kind and words in row.get("cause", row.get("text"))], 60,
                    lambda: f"no {kind} with {words!r}: {listed()}", every=0.3)


def events(t, cluster):
    wait_up(cluster.leader())
    old, new = cluster.leader(), cluster.follower()
    old.ctl("leader", "transfer", new.name, "--wait")
    wait_listed(old, "events", "transfer", f"{new.name} took over as leader from {old.name}")
    wait_up(new)  # the others have seen the new leader
    new.kill()
    wait_listed(old, "events", "failover", f"as leader from {new.name}")
    new.start()
    wait_for(new.ready, 60, "the old leader does not return")
    restart_with_history(old, 0, 0, release=b"0.0.1")
    wait_listed(new, "events", "upgrade", f"{old.name} changed from version 0.0.1 to")
    new.ctl("backup", "run", os.path.join(t.dir, "backup"), "--plain")
    new.ctl("backup", "drill")
    check(len(wait_listed(new, "events", "drill", "passed")) == 1, "the drill is listed more than once")


def outbound(t, cluster):
    """Only one node tries the smarthost, and knows that it is down."""
    def line():
        return report(node, "--since", "1d").get("outbound", {"incidents": [], "up_ms": 0})

    def outages():
        return [i for i in line()["incidents"] if "smarthost" in i["cause"]]
    node, (user,), sink = cluster.nodes[0], cluster.add_users(1), Sink()
    sink.end()
    wait_for(lambda: line()["up_ms"], 60, "outbound mail is not measured", every=0.3)
    node.ctl("settings", "set", "queue.hosts", "relay.example 127.0.0.1")
    node.ctl("settings", "set", "queue.routes", f"* host=[relay.example]:{sink.port}")
    Submit(node, user).send(user, ["pat@far.example"], message("out", user, "pat@far.example"))
    check(wait_for(outages, 60, lambda: f"no outage: {line()}", every=0.3)[-1]["ongoing"], line())
    check("outbound " in (shown := node.ctl("uptime").stdout) and "a smarthost is unavailable" in shown, shown)
    check("smarthost" not in str(report(node, "--since", "1d")["incidents"]), "it counts as an outage of the protocols")
    t.cleanups.append(Sink(port=sink.port).end)
    wait_for(lambda: not outages()[-1]["ongoing"], 60, "the outage does not end", every=0.3)


def crashes(cluster):
    """Returns a period that has ended, and its report."""
    witness, *others = cluster.nodes
    for node in others:
        node.kill()
    lost = time.time() + 1
    wait_for(lambda: saved_until(witness) > lost + 3, 60, "the outage is not saved")
    check(wait_listed(witness, "incidents", "outage", "no quorum")[-1]["ongoing"], "the outage is not reported as ongoing")
    witness.kill()
    time.sleep(3)
    back = time.time() - 1
    for node in cluster.nodes:
        node.start()
    wait_for(lambda: all(node.ready() for node in cluster.nodes), 60, "the nodes do not return")
    wait_up(others[0])
    wait_listed(others[0], "incidents", "outage", f"{others[0].name} is unreachable")
    wait_listed(others[0], "incidents", "unmeasured", "all nodes were stopped")
    total = report(others[0], "--since", date(lost), "--until", date(back))["protocols"][0]
    check(total["up_ms"] == 0 and total["down_ms"] and total["unmeasured_ms"] and not total["met"], total)
    period = "--since", date(lost - 3600), "--until", date(back)
    return period, report(others[0], *period)


def replace_all(cluster):
    cluster.machines_add(3)
    pairs = list(zip(cluster.nodes[:3], cluster.nodes[3:]))
    for old, new in pairs:
        token = json.loads(old.ctl("node", "add", new.name, f"{new.host}:{new.port['peer']}", "--json").stdout)["token"]
        new.start()
        new.ctl("cluster", "join", text=token + "\n")
    for old, new in pairs:
        wait_for(new.ready, 60, f"{new.name} does not serve")
        wait_for(lambda: new.ctl("node", "remove", old.name, "--yes", "--wait", ok=False).returncode == 0, 60, f"{old.name} stays")
        old.kill()
    del cluster.nodes[:3]


def gaps(node, clock):
    wait_up(node)
    node.ctl("settings", "set", "probe", "no")
    wait_for(lambda: b"the probe was off" in pathlib.Path(node.data, "uptime").read_bytes(), 60, "the node does not notice")
    time.sleep(2)
    node.ctl("settings", "set", "probe", "yes")
    wait_listed(node, "incidents", "unmeasured", "the probe was off")
    clock.advance(600)  # trusted at once
    wait_up(node, clock)
    wait_listed(node, "incidents", "unmeasured", "the clocks jumped")
    clock.advance(7200)
    wait_for(lambda: "clock jump detected" in node.log_text(), 60, "the jump is trusted")
    wait_for(lambda: wait_listed(node, "incidents", "unmeasured", "the clocks jumped")[-1]["ongoing"], 60, "the jump is not reported")
    node.ctl("cluster", "confirm-time", "--yes")
    wait_up(node, clock)
    check(wait_listed(node, "incidents", "unmeasured", "the clocks jumped")[-1]["duration_ms"] >= 7199000, "skipped time is counted")


def set_back(node, clock):
    """Repeated time keeps its outages and is never up, even if the node is stopped in it."""
    node.ctl("settings", "set", "probe.via", "127.0.0.2")
    start = wait_listed(node, "incidents", "outage", "127.0.0.2")[0]["start_ms"] / 1000
    node.ctl("settings", "set", "probe.via", "local")
    wait_up(node, clock)
    end = time.time() + clock.offset / 1e9
    period = "--since", date(start), "--until", date(end - 1)
    down = report(node, *period)["protocols"][0]["down_ms"]
    clock.advance(start - end - 120)
    since = date(time.time() + clock.offset / 1e9 - 5)
    wait_for(lambda: any("set back" in row["cause"] for row in report(node, "--since", since)["incidents"]),
             60, "the repeated time is not reported", every=0.3)
    node.stop()
    clock.advance(end - start + 120)
    node.start()
    wait_for(lambda: saved_until(node) > end + 2, 120, "the measurements do not go on")
    check(report(node, *period)["protocols"][0]["down_ms"] >= down > 0, "the outage is erased")
    check(not any(day["up_ms"] for day in report(node, *period)["days"]), "repeated time counts as up")


def run(t):
    clock = Clock(t.dir, t.preset)
    cluster = trusting_cluster(t, ["peer.clock_jump_s=3600"], env=clock.env)
    node = cluster.nodes[0]
    check("The probe is off" in node.ctl("uptime").stdout and not report(node)["protocols"], "a report without measurements")
    for name, value in (("clients.server", server_setting(node)), ("probe.via", "local"), ("probe.interval_s", "1"), ("probe", "yes")):
        node.ctl("settings", "set", name, value)
    outbound(t, cluster)
    events(t, cluster)
    period, before = crashes(cluster)
    check(before["internal_ms"] and "public address" in " ".join(before["notes"]), before)
    t.say("events, an outage and a gap are on record")

    def check_kept(asked, when):
        after = report(asked, *period)
        check(all(after[key] == before[key] for key in ("protocols", "incidents", "events")), f"{when}: {after}, instead of {before}")
    replace_all(cluster)
    check_kept(cluster.nodes[0], "after the replacement of every node")
    backup = os.path.join(t.dir, "last-backup")
    cluster.nodes[0].ctl("backup", "run", backup, "--plain")
    node = restored_node(cluster, backup)
    check_kept(node, "after a restore")
    t.say("the records survived new nodes and a restore")
    gaps(node, clock)
    set_back(node, clock)
