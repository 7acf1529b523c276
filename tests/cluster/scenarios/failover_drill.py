"""mailctl cluster drill without a shared address: refusals, a drill that passes and pages nobody, its record, a lost message, cancel,
the death of nodes, the loss of a zone, and the schedule."""
import contextlib
import json
import os
import socket
import subprocess
import threading
import time

from support.alerts import Hooks
from support.cluster import check, wait_for
from support.health import wait_job_result
from support.mailctl import outcome
from support.probe import probe_start, probed_cluster, server_setting, trusting_cluster, wait_probe
from support.restore import restored_node
from support.web import Page, origin
from support.web_logins import sign_in_with_code

FAILED, NOT_FOUND, REFUSED = 1, 3, 5
PROBLEM = "failover-drill-failed"


def ask(node, command, status):
    r = node.ctl(*command.split(), "--json", ok=False, timeout=600)
    check(r.returncode == status, f"mailctl {command} exits with {r.returncode}: {r.stdout}{r.stderr}")
    return json.loads(r.stdout or r.stderr)


def refusal(node, *options):
    return outcome(node, "cluster", "drill", "--preview", *options)["refusal"]


def wait_safe(node, *options):
    wait_for(lambda: not refusal(node, *options), 120, lambda: refusal(node, *options), every=0.3)


def refused(node, why, options=""):
    wait_for(lambda: why in refusal(node, *options.split()), 60, lambda: f"{why}: {refusal(node, *options.split())}", every=0.3)
    check(why in ask(node, f"cluster drill --yes {options}", REFUSED)["error"], f"the preview and the drill disagree on: {why}")


def start(node, *options):
    """Returns mailctl, once the drill runs."""
    wait_safe(node, *options)
    mailctl = subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, "cluster", "drill", "--yes", *options],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    check((line := mailctl.stderr.readline()).startswith("Started"), line)
    return mailctl


def latest(node):
    return json.loads(node.ctl("cluster", "drill", "status", "--json", ok=False).stdout or "{}")


def first_turn(asked):
    """Waits until the first step's node is away. Returns it, its witness, and the third node."""
    step, cluster = latest(asked)["steps"][0], asked.cluster
    away, witness = cluster.node(step["nodes"][0]), cluster.node(step["witness"])
    wait_for(lambda: is_frozen(away), 120, "no node is taken away")
    return away, witness, next(n for n in cluster.nodes if n not in (away, witness))


def wait_ended(node, number=0):
    return wait_for(lambda: (run := latest(node)).get("ended_ms") and run["number"] >= number and run, 240, lambda: latest(node), every=0.3)


def stops(cluster):
    return [n.log_text().count("failover drill stops this node") for n in cluster.nodes]


def is_frozen(node):
    with open(f"/proc/{node.pid()}/stat") as f:
        return f.read().rpartition(") ")[2][0] == "T"


def codes(node):
    return node.cluster.status(node)["codes"]


def refusals(t, cluster, balancer):
    first, second, third = cluster.nodes
    ask(first, "cluster drill status", NOT_FOUND)
    refused(first, "the probe is off")
    probe_start(cluster, balancer)
    wait_safe(first)
    ask(first, "cluster drill --yes --zone nowhere", NOT_FOUND)
    check("without warning for 10 s" in first.ctl("cluster", "drill", "--preview").stdout, "the preview does not say what users feel")
    check("Suggested" in first.ctl("checklist", "--domains", "0", ok=False).stdout, "the checklist suggests no drill")
    first.ctl("settings", "set", "probe.except", f"{second.name} {third.name}")
    refused(first, "no other node can measure")
    first.ctl("settings", "set", "probe.except", "")
    third.ctl("node", "drain")
    refused(first, f"{third.name} is not in service")
    third.ctl("node", "undrain")
    if not t.quick:
        third.kill()
        refused(first, f"{third.name} does not answer")
        third.start()
    check(ask(first, "cluster drill list", 0)["drills"] == [], "a refusal has left a record")
    t.say("it refuses when it is not safe")


def passes(t, cluster):
    first, hooks = cluster.nodes[0], Hooks(t)
    first.ctl("settings", "set", "alert.webhooks", f"json {hooks.url}/json")
    pids = [n.pid() for n in cluster.nodes]
    mailctl = start(first)
    check("drill is running" in ask(cluster.nodes[2], "cluster restart", REFUSED)["error"], "a restart begins during a drill")
    check("drill is running" in ask(cluster.nodes[2], "cluster drill --yes", REFUSED)["error"], "two drills run at once")
    order = [cluster.node(step["nodes"][0]) for step in latest(cluster.nodes[2])["steps"]]
    for node in order:
        wait_for(lambda: mailctl.poll() is not None or is_frozen(node), 240, f"{node.name} is not taken away")
    said = "".join(mailctl.communicate(timeout=240))
    check(mailctl.returncode == 0 and "clients waited" in said and "Not rehearsed" in said, said)
    run = ask(cluster.nodes[1], "cluster drill status", 0)
    for node, step in zip(order, run["steps"], strict=True):
        check(step["nodes"] == [node.name] == [step["leader"]] and step["witness"] != node.name, step)
        # The election timeout of 500 ms runs from the last heartbeat, which can precede the stop by two ticks of 100 ms.
        check(step["wait_ms"] >= 200 and step["sent"] >= 2 and {"submission", "imap", "pop3", "https"} <= set(step["protocols"]), step)
    check(run["lost"] == 0 and stops(cluster) == [1, 1, 1] and pids == [n.pid() for n in cluster.nodes], run)
    check([d["state"] for d in ask(first, "uptime --since 1h", 0)["failover_drills"]] == ["passed"], "uptime lacks the drill")
    check("set back" not in first.ctl("uptime", "--since", "1h").stdout, "a pause counts as a clock that was set back")
    check("Failover drills:" in first.ctl("uptime", "--since", "1h").stdout, "the text of uptime lacks the drill")
    check("Suggested" not in first.ctl("checklist", "--domains", "0", ok=False).stdout, "the checklist still suggests a drill")
    check(not hooks.news() and not ask(first, "crash list", 0)["crashes"], f"the drill has raised an alarm: {hooks.news()}")
    wait_safe(first)
    t.say(f"a drill passes in {(run['ended_ms'] - run['started_ms']) / 1000:.0f} s: waits of {[s['wait_ms'] for s in run['steps']]} ms, "
          f"{run['sent']} messages, {run['unchecked']} unchecked")


class BlackHole(threading.Thread):
    """An SMTP server that greets as a node does, acknowledges all mail, and keeps none."""

    def __init__(self, t, node):
        super().__init__(daemon=True)
        with node.connect("smtp") as s:
            self.greeting = s.makefile("rb").readline()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        t.cleanups.append(self.listener.close)
        self.start()

    def run(self):
        while self.listener.fileno() >= 0:
            with contextlib.suppress(OSError), self.listener.accept()[0] as s, s.makefile("rb") as lines:
                s.sendall(self.greeting)
                for line in lines:
                    if line.startswith(b"DATA"):
                        s.sendall(b"354 go on\r\n")
                        while lines.readline() not in (b".\r\n", b""):
                            pass
                    s.sendall(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")


def schedule(node, offset_hours):
    """For now, in a time zone in which the hour lasts for at least ten more minutes."""
    minutes = 60 * offset_hours + 30 * (time.gmtime().tm_min >= 50)
    zone = f"{'-' if minutes < 0 else '+'}{abs(minutes) // 60:02}:{abs(minutes) % 60:02}"
    node.ctl("settings", "set", f"time_zone={zone}", f"drill.hour={time.gmtime(time.time() + 60 * minutes).tm_hour}", "drill.every_days=7")


def scheduled_loss(t, cluster, balancer):
    """The probe does not read what it sends to the SMTP port, so only a drill notices."""
    first, before = cluster.nodes[0], stops(cluster)
    number = latest(first)["number"] + 1
    first.ctl("settings", "set", "clients.server", f"{server_setting(balancer)} smtp:{BlackHole(t, first).port}")
    for node in cluster.nodes:
        wait_probe(node, "up")
    wait_for(lambda: "smtp" in [p["protocol"] for p in ask(first, "uptime", 0)["protocols"]], 60, "SMTP is not probed", every=0.5)
    time.sleep(2)  # until that has been replicated
    schedule(first, 0)
    run = wait_ended(first, number)
    check(run["scheduled"] and run["state"] == "failed" and run["lost"] == 1 and "is lost" in run["error"], run)
    check([s["state"] for s in run["steps"]] == ["failed", "skipped", "skipped"] and stops(cluster) == before, run)
    wait_job_result(cluster.follower(), "failover-drill", "is lost")
    wait_for(lambda: PROBLEM in codes(first), 60, "a failed drill raises no problem", every=0.3)
    first.ctl("cluster", "drill", "clear")
    wait_for(lambda: PROBLEM not in codes(first), 60, "the problem cannot be cleared", every=0.3)
    time.sleep(0 if t.quick else 25)
    check(latest(first)["number"] == number, "the schedule starts a second drill on the same day")
    first.ctl("settings", "set", f"clients.server={server_setting(balancer)}", "drill.every_days=0")
    t.say(f"a scheduled drill finds a lost message: {run['error']}")


def cancel(t, cluster):
    before, mailctl = sum(stops(cluster)), start(cluster.nodes[0])
    away, _, third = first_turn(cluster.nodes[0])
    check(ask(third, "cluster drill cancel", 0)["state"] == "canceled" and mailctl.wait(120) == FAILED, "the drill continues")
    mailctl.communicate()
    wait_safe(third)
    check(sum(stops(cluster)) == before + 1 and latest(away)["state"] == "canceled", "a step follows the cancel")
    t.say("after a cancel, the node returns")


def deaths(t, cluster):
    mailctl = start(cluster.nodes[0])
    away, witness, third = first_turn(cluster.nodes[0])
    witness.kill()
    mailctl.kill()
    mailctl.communicate()
    run = wait_ended(third)
    check(run["state"] == "failed" and not is_frozen(away), run)
    t.say(f"without mailctl, the witness and the quorum, the node returns by itself: {run['error']}")
    witness.start()
    before, mailctl = sum(stops(cluster)), start(cluster.nodes[0])
    away, _, _ = first_turn(cluster.nodes[0])
    away.kill()
    away.start()
    said = "".join(mailctl.communicate(timeout=240))
    check(mailctl.returncode == FAILED and "has restarted" in said and sum(stops(cluster)) <= before + 1, said)
    t.say("a node that restarts in its turn does not stop again")
    mailctl = start(cluster.nodes[0])
    first_turn(cluster.nodes[0])[0].resume()
    said = "".join(mailctl.communicate(timeout=240))
    check(mailctl.returncode == FAILED and "did not stay stopped" in said, said)
    t.say("a node that was not really away fails the drill")


def only_node(t):
    """A change of the time zone stands for the next day."""
    node = trusting_cluster(t, nodes=1).nodes[0]
    refused(node, "cannot do without")
    schedule(node, -12)
    wait_for(lambda: "failover drill refused" in node.log_text(), 60, "no drill is due", every=0.3)
    check(PROBLEM not in codes(node), "one refusal is a problem")
    schedule(node, 12)
    wait_for(lambda: PROBLEM in codes(node), 60, "refusals on two days raise no problem", every=0.3)
    t.say("a schedule that keeps being refused is a problem")


def restored(t, cluster):
    second = cluster.nodes[1]
    mailctl, folder = start(second), t.folder("backup")
    cluster.nodes[2].ctl("backup", "run", folder, "--plain")
    mailctl.kill()
    mailctl.communicate()
    check("restored" in (run := wait_ended(restored_node(cluster, folder)))["error"], run)
    t.say("a restored backup does not continue the drill")


def console(t, cluster, node):
    page, (user,) = Page(t, cluster), cluster.add_users(1)
    node.ctl("role", "grant", user, "auditor")
    page.open(f"{origin(node)}/admin/")
    sign_in_with_code(page, node, user)
    page.click("link", "Uptime")
    page.ask("Emulation.setEmulatedMedia", media="print")
    for text in ("Failover drill 1", "for the zone a", "taken away", "Not rehearsed"):
        page.see(text)
    page.ask("Emulation.setEmulatedMedia", media="")
    page.audit("failover-drill")


def zone(t):
    cluster = trusting_cluster(t, nodes=4)
    for node, name in zip(cluster.nodes, "abca"):
        node.configure("node", zone=name)
        node.stop()
        node.start()
        cluster.wait_well()
    asked = cluster.nodes[1]
    asked.ctl("settings", "set", f"clients.server={server_setting(asked)}", "probe.via=local", "probe.interval_s=1", "probe=yes")
    mailctl = start(asked, "--zone", "a")
    wait_for(lambda: mailctl.poll() is not None or is_frozen(cluster.nodes[0]) and is_frozen(cluster.nodes[3]), 120, "the zone stays")
    said = "".join(mailctl.communicate(timeout=240))
    check(mailctl.returncode == 0 and stops(cluster) == [1, 0, 0, 1] and "probe.via is local" in said, said)
    t.say(f"the loss of a zone costs {latest(asked)['longest_wait_ms']} ms")
    with t.part("console"):
        console(t, cluster, asked)
    for node in cluster.nodes[2:]:
        node.configure("node", zone="b")
        node.stop()
        node.start()
        cluster.wait_well()
    refused(asked, "the quorum needs", "--zone b")


def run(t):
    cluster, balancer = probed_cluster(t)
    refusals(t, cluster, balancer)
    passes(t, cluster)
    scheduled_loss(t, cluster, balancer)
    if not t.quick:
        cancel(t, cluster)
        deaths(t, cluster)
        restored(t, cluster)
        only_node(t)
        zone(t)
