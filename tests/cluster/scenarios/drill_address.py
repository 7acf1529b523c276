"""mailctl cluster drill with real HAProxy and keepalived: it finds standbys that are broken only once they have the shared address, turns
back, and passes after the repair."""
import json
import threading
import time

from support.cluster import check, wait_for
from support.hosts import PATIENCE_S, SHARED, Lan


class Watcher(threading.Thread):
    """An outside client that keeps logging in."""

    def __init__(self, lan):
        super().__init__()
        self.lan, self.done, self.longest_s = lan, threading.Event(), 0

    def run(self):
        last = time.monotonic()
        while not self.done.wait(0.2):
            if self.lan.logs_in(timeout=1):
                self.longest_s, last = max(self.longest_s, time.monotonic() - last), time.monotonic()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.join()


def wait_safe(asked):
    def refusal():
        return asked.ask("cluster drill --preview")["refusal"]
    wait_for(lambda: not refusal(), PATIENCE_S, refusal, 0.5)


def drill(lan, asked):
    """Returns its record, and the outside client's longest outage in seconds."""
    wait_safe(asked)
    with Watcher(lan) as watcher:
        r = asked.run("mailctl cluster drill --yes --json")
        check(r.stdout, r.stderr)
        lan.wait_login()
        time.sleep(1)
    run = json.loads(r.stdout)
    check(r.returncode == (run["state"] != "passed"), r)
    return run, watcher.longest_s


def finds(t, lan, asked, broken, what, cause):
    run, outage_s = drill(lan, asked)
    check(run["state"] == "failed" and broken.name in run["error"] and cause in run["error"], run)
    check(all(s["state"] == "skipped" for s in run["steps"] if s["kind"] == "away"), f"a node was taken away: {run}")
    check(lan.holder() not in (None, broken), "the address stays with the broken standby")
    wait_for(lambda: [c["subject"] for c in asked.ask("status")["conditions"] if c["code"] == "way-in-fails"] == [broken.name], PATIENCE_S,
             lambda: f"the standby counts as good again: {asked.ctl('balancer', 'status')}", 0.5)
    t.say(f"{what}: an outage of {outage_s:.1f} s; {run['error']}")


def firewall(t, lan, machines):
    broken = next(m for m in machines if not m.holds())
    broken.firewall(f"ip daddr {SHARED} meta l4proto tcp drop")
    finds(t, lan, machines[0], broken, "a firewall rule for the shared address", "no answer")
    broken.firewall()


def stopped_keepalived(t, lan, machines, which):
    """which: 0 for the standby that is to get the address first, 1 for the other."""
    wait_safe(machines[0])
    broken = [m for m in machines if not m.holds()][which]
    child = broken.must("pgrep -n -x keepalived").strip()
    broken.must(f"kill -STOP {child}")
    finds(t, lan, machines[0], broken, f"a keepalived that never {('takes over', 'makes way')[which]}", "shared address")
    broken.must(f"kill -CONT {child}; systemctl restart merlion-balancer")
    wait_for(lambda: broken.works("grep -qx 'keepalived BACKUP' /run/merlion-balancer/state"), PATIENCE_S,
             "keepalived does not start", 0.2)


def passes(t, lan, machines):
    run, outage_s = drill(lan, machines[0])
    away = [s for s in run["steps"] if s["kind"] == "away"]
    check(run["state"] == "passed" and not run["not_rehearsed"] and run["lost"] == 0, run)
    check(sorted(s["balancer"] for s in away) == [m.name for m in machines] and all("smtp" in s["protocols"] for s in away), run)
    check(all(s["wait_ms"] >= 1000 for s in away), f"the address was handed over, or not lost: {run}")
    wait_for(lambda: machines[0].works("mailctl status"), PATIENCE_S, lambda: machines[0].run("mailctl status").stdout, 0.5)
    t.say(f"a drill passes in {(run['ended_ms'] - run['started_ms']) / 1000:.0f} s, with waits of {[s['wait_ms'] for s in away]} ms; "
          f"the outside client's longest outage is {outage_s:.1f} s")


def first_loss(t, lan, machines):
    """Follows a drill only until it has lost its first node. That is not the first machine, which answers."""
    asked = machines[0]
    wait_safe(asked)
    asked.must("mailctl cluster drill --yes >/dev/null 2>&1 &")

    def measured():
        run = asked.ask("cluster drill status")
        return run.get("number") == 2 and (run["longest_wait_ms"] or run["ended_ms"]) and run
    run = wait_for(measured, 3 * PATIENCE_S, "no wait is measured", 0.5)
    check(run["state"] == "running" and run["lost"] == 0 and [s["state"] for s in run["steps"][:2]] == ["passed"] * 2, run)
    check("drill" in [r["code"] for r in asked.ask("node ok-to-stop")["risks"]], "a node may stop during a drill")
    t.say(f"after the repair both standbys pass, and the loss of the holder costs {run['longest_wait_ms']} ms")


def run(t):
    with Lan(t) as lan:
        machines = lan.three_nodes()
        firewall(t, lan, machines)
        if t.quick:
            first_loss(t, lan, machines)
        else:
            for which in (0, 1):
                stopped_keepalived(t, lan, machines, which)
            passes(t, lan, machines)
