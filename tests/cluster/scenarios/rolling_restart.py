"""mailctl cluster restart and node ok-to-stop: a bad configuration restarts nothing, every node gets the installed program with the leader
last, the run needs no mailctl, and it stops at a node that does not return."""
import json
import os
import pathlib
import re
import socket
import subprocess

from support.cluster import check, wait_for
from support.health import wait_job_result
from support.ledger import Ledger
from support.load import Load
from support.probe import server_setting, trusting_cluster
from support.sink import certificate

FAILED, NOT_FOUND, REFUSED = 1, 3, 5
SUPERVISED = "node2"  # it has a NOTIFY_SOCKET, and the scenario is its systemd
# Each node is started as NODE/maild, which `install` replaces.
LAUNCHER = f"""#!/bin/sh
node=$(dirname "$3")
[ -e "$node/maild" ] || ln -s "$1" "$node/maild"
[ "${{node##*/}}" != {SUPERVISED} ] || export NOTIFY_SOCKET="$node/notify"
exec "$node/maild" "$2" "$3"
"""
INSTALLED = """#!/bin/bash
[ "$1" != --version ] || exec echo maild {version}
[ "$1" != --config ] || {{ echo "event=launched version={version}"; {before_start}; }}
exec -a "$0" {maild} "$@"
"""


def script(path, text):
    pathlib.Path(path + ".new").write_text(text)
    os.chmod(path + ".new", 0o755)
    os.rename(path + ".new", path)
    return path


def install(node, version, before_start="true"):
    text = INSTALLED.format(version=version, before_start=before_start, maild=os.path.join(node.cluster.build, "maild"))
    script(os.path.join(node.dir, "maild"), text)


def probe_on(node):
    for name, value in ("clients.server", server_setting(node)), ("probe.via", "local"), ("probe.interval_s", "1"), ("probe", "yes"):
        node.ctl("settings", "set", name, value)
    wait_for(lambda: json.loads(node.ctl("uptime", "--json").stdout)["protocols"], 60, "the probe has no result", every=0.2)


def ask(node, command, status):
    r = node.ctl(*command.split(), "--json", ok=False)
    check(r.returncode == status, f"mailctl {command} exits with {r.returncode}: {r.stdout}{r.stderr}")
    return json.loads(r.stdout or r.stderr)


def times(node, event):
    return re.findall(rf'(?m)^time=(\S+) .*event="?{event}"?(?: |$)', node.log_text())


def restarts(cluster):
    return [len(times(n, "restarting")) for n in cluster.nodes]


def supervise(cluster):
    node = cluster.node(SUPERVISED)
    if not node.pid():
        node.start()


def wait_ended(cluster, asked):
    def ended():
        supervise(cluster)
        r = asked.ctl("cluster", "restart", "status", "--json", ok=False)
        return r.stdout and (run := json.loads(r.stdout))["state"] != "running" and run
    return wait_for(ended, 180, lambda: asked.ctl("cluster", "restart", "status", ok=False), every=0.2)


def start(node, *options):
    return subprocess.Popen([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, "cluster", "restart", *options],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def notices(node):
    return json.loads(node.ctl("status", "--json", ok=False).stdout)["notices"]


def worse_certificate(cluster):
    first, _, last = cluster.nodes
    usual = {"certificate": f"{cluster.dir}/tls/cert.pem", "key": f"{cluster.dir}/tls/key.pem"}

    def reload_until(code, is_present):
        last.reload()
        wait_for(lambda: any(n["code"] == code for n in notices(first)) == is_present, 30, lambda: notices(first))
    last.configure("tls", **dict(zip(usual, certificate(last.dir, "renewed"))))
    wait_for(lambda: any(n["code"] == "restart-pending" for n in notices(first)), 30, "no notice")
    reload_until("restart-pending", False)
    certificate(last.dir, "renewed", expired=True)
    reload_until("config-invalid", True)
    check("worse than the certificate in use" in ask(first, "cluster restart", FAILED)["error"], "a restart takes the expired file")
    check("might not come back" in last.ctl("node", "turn", "take", ok=False).stderr, "a reboot would take the expired file")
    with open(usual["certificate"]) as good, open(f"{last.dir}/indented.pem", "w") as bad:
        pem = good.read()
        bad.write(pem + "".join("  " + line for line in pem.splitlines(True)))
    last.configure("tls", certificate=bad.name, key=usual["key"])
    run = ask(first, "cluster restart", FAILED)
    check(re.match(f"{last.name} has a configuration.*indented.pem: a -----BEGIN line is indented", run["error"]), run)
    last.configure("tls", **usual)
    reload_until("config-invalid", False)
    cluster.wait_well()


def bad_installations(t, cluster):
    first, _, last = cluster.nodes
    ask(first, "cluster restart status", NOT_FOUND)
    check(ask(first, "node ok-to-stop", 0)["risks"] == [], "a healthy cluster needs each of its nodes")
    ask(first, "node ok-to-stop nosuch", NOT_FOUND)
    last.configure("node", colour="blue")
    run = ask(first, "cluster restart", FAILED)
    check(re.match(f"{last.name} has a configuration.*colour", run["error"]), run)
    check(run["longest_pause_ms"] is None and "probe was off" in run["notes"][-1], run)
    last.configure("node", colour=None)
    imap = f"127.0.0.1:{last.port['imap']}"
    with socket.create_server(("127.0.0.1", 0)) as other:
        for address, cause in ("192.0.2.77:143", "does not have the address"), (f"127.0.0.1:{other.getsockname()[1]}", "has port"):
            last.configure("listener imap", listen=address)
            run = ask(first, "cluster restart", FAILED)
            check(re.match(f"{last.name} has a configuration.*listener imap.*{cause}", run["error"]), run)
            wait_for(lambda: any(n["code"] == "config-invalid" and cause in n["text"] for n in notices(first)), 30, "no notice")
            r = last.ctl("node", "turn", "take", ok=False)
            check(r.returncode == REFUSED and "might not come back" in r.stderr, f"the maintenance turn: {r}")
    last.configure("listener imap", listen=imap)
    worse_certificate(cluster)
    if not t.quick:
        install(last, "0.7.0")
        check("too old for this cluster: maild 0.7.0" in ask(first, "cluster restart", FAILED)["error"], "a rollback to 0.7.0 is attempted")
        os.remove(os.path.join(last.dir, "maild"))
        check("cannot run maild" in ask(first, "cluster restart", FAILED)["error"], "a missing program is overlooked")
    check(restarts(cluster) == [0, 0, 0], "a node has restarted after a failed check")
    t.say("a failed check restarts nothing")


def upgrade(t, cluster):
    for node in cluster.nodes:
        install(node, "9.0")
    probe_on(cluster.nodes[0])
    leader, ledger = cluster.leader(), Ledger()
    changes, pids = len(times(leader, "leader")), [n.pid() for n in cluster.nodes]
    with Load(cluster, ledger, smtp=1, append=1, pause=0.1) as load:
        mailctl = start(leader, "--settle", "0" if t.quick else "2")
        wait_for(lambda: supervise(cluster) or mailctl.poll() is not None, 180, "mailctl does not end")
    load.check()
    said = "".join(mailctl.communicate())
    check(mailctl.returncode == 0 and "the probe" in said.lower(), said)
    run = ask(cluster.follower(), "cluster restart status", 0)
    check([(n["state"], n["installed"]) for n in run["nodes"]] == [("done", "9.0")] * 3 and run["longest_pause_ms"] is not None, run)
    check(all(n.log_text().count("event=launched version=9.0") == 1 for n in cluster.nodes), "a node does not run the installed program")
    check([n.name for n, pid in zip(cluster.nodes, pids) if n.pid() != pid] == [SUPERVISED], "only a node under systemd may exit")
    away = sorted((times(n, "restarting")[0], times(n, "serving clients")[-1], n.name) for n in cluster.nodes)
    check(all(a[1] <= b[0] for a, b in zip(away, away[1:])), f"two nodes were away together: {away}")
    deposed = any(when < times(leader, "restarting")[0] for when in times(leader, "leader")[changes:])  # on a busy machine
    check(deposed or away[-1][2] == leader.name, f"the leader {leader.name} was not the last: {away}")
    cluster.wait_well()
    ledger.check_all(cluster.nodes, lambda text: None)
    t.say(f"all nodes run the installed program; the longest pause was {run['longest_pause_ms']} ms")


def without_mailctl(t, cluster):
    """The terminal goes away, and the leader is killed while another node settles."""
    first, before = cluster.nodes[0], restarts(cluster)
    mailctl = start(first, "--settle", "6")
    check("Started" in mailctl.stderr.readline(), "the run does not start")
    mailctl.kill()
    mailctl.communicate()
    check("restart is running" in ask(cluster.nodes[2], "cluster restart", REFUSED)["error"], "two runs at once")
    wait_for(lambda: restarts(cluster) != before, 60, "no node restarts")
    wait_for(lambda: supervise(cluster) or cluster.well(), 60, "the first node does not return")
    leader = cluster.leader()
    leader.kill()
    asked = next(n for n in cluster.nodes if n is not leader)
    wait_for(lambda: f"{leader.name} is not available" in asked.ctl("cluster", "restart", "status", ok=False).stdout, 60, "no node waits")
    check(sum(restarts(cluster)) == sum(before) + 1, "a node has stopped while another one was down")
    leader.start()
    run = wait_ended(cluster, first)
    check(run["state"] == "done" and restarts(cluster) == [n + 1 for n in before], run)
    t.say("the run has outlived mailctl and the leader")


def cancel(t, cluster):
    first, before = cluster.nodes[0], sum(restarts(cluster))
    mailctl = start(first, "--settle", "1h", "--json")
    wait_for(lambda: sum(restarts(cluster)) > before, 60, "no node restarts")
    wait_for(lambda: supervise(cluster) or cluster.well(), 60, "the first node does not return")
    ask(cluster.leader(), "cluster restart cancel", 0)
    check(json.loads(mailctl.communicate(timeout=60)[0])["state"] == "canceled" and mailctl.returncode == FAILED, "a canceled run succeeds")
    check(sum(restarts(cluster)) == before + 1, "a canceled run has continued")
    t.say("canceled")


def no_return(t, cluster):
    """The installed program passes the checks, and does not start. Returns the node that is down."""
    first, *broken = cluster.nodes
    for node in broken:
        install(node, "9.0", before_start="exit 1")
    for seconds in 3, 30:  # on a busy machine, an earlier step may exceed the first limit
        cluster.wait_well()
        run = ask(first, f"cluster restart --settle 0 --step-timeout {seconds}", FAILED)
        if gone := next((n for n in broken if run["error"].startswith(f"{n.name} did not return ready")), None):
            break
    check(gone, run)
    wait_for(lambda: not gone.pid(), 60, f"{gone.name} runs")
    spared = next(n for n in broken if n is not gone)
    states = {n["name"]: n["state"] for n in run["nodes"]}
    check((states[gone.name], states[spared.name]) == ("failed", "checked") and spared.pid(), f"the run has continued: {run}")
    wait_job_result(first, "restart", run["error"][:40])
    t.say(run["error"])
    return gone


def needed_voter(cluster, gone):
    node, other = (n for n in cluster.nodes if n is not gone)
    check(f"{gone.name} does not answer" in ask(node, "cluster restart", REFUSED)["error"], "a run starts without a node")
    wait_for(lambda: node.ctl("node", "ok-to-stop", gone.name, ok=False).returncode == 0, 30, "the node that is down is needed")
    check("no such node" in ask(node, "node drain nowhere --preview", NOT_FOUND)["error"], "the preview for an unknown node")
    check("does not answer" in ask(node, f"node drain {gone.name} --preview", FAILED)["refusal"], "the preview for a node that is down")
    for command, status in ("ok-to-stop", FAILED), ("drain --preview", 0), ("drain", 0):
        answer = ask(node, f"node {command} {other.name}", status)
        risk = answer["risks"][0]
        check(not answer["ok_to_stop"] and risk["code"] == "quorum" and gone.name in risk["text"], answer)
        check(risk["text"] in node.ctl("node", *command.split(), other.name, ok=False).stdout, f"node {command} does not print the risk")
        check(not answer.get("effects"), "drain would ask a question that earlier releases did not")


def only_node(t, env):
    """Its restart is an outage, which the slow start makes long enough for the probe."""
    node = trusting_cluster(t, nodes=1, env=env).nodes[0]
    install(node, "9.0", before_start="sleep 4")
    probe_on(node)
    check("--allow-outage" in ask(node, "cluster restart", REFUSED)["hint"], "the only node restarts without consent")
    run = ask(node, "cluster restart --allow-outage --settle 3", 0)
    check(restarts(node.cluster) == [1] and run["longest_pause_ms"] >= 2000, run)
    t.say(run["notes"][-1])


def run(t):
    env = {"MERLION_LAUNCHER": script(os.path.join(t.dir, "launcher"), LAUNCHER)}
    cluster = trusting_cluster(t, env=env)
    cluster.add_users(2)
    bad_installations(t, cluster)
    upgrade(t, cluster)
    if not t.quick:
        without_mailctl(t, cluster)
        cancel(t, cluster)
        only_node(t, env)
    needed_voter(cluster, no_return(t, cluster))
