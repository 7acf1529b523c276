"""The built-in probe behind HAProxy: which failures it notices, the heartbeat, and what merlion-setup says about it."""
import os
import re
import socket
import subprocess

from support.cluster import TOP, Skipped, check, free_base, wait_for
from support.forward import Forward
from support.health import holds_for, wait_metric, wait_no_problem, wait_page_problem, wait_problem
from support.https import Https
from support.network import Network
from support.probe import probe_start, probed_cluster, server_setting, wait_probe

SECRET = "/ping/5ecret-t0ken"


def setup_says(node):
    """Runs that step of merlion-setup."""
    with open(os.path.join(TOP, "deploy", "merlion-setup")) as f:
        step = re.search(r"(?ms)^probe_tell\(\) \{.*?^\}$", f.read())[0]
    script = f'set -euo pipefail\nname=$1\nctl=("$2" --socket "$3")\nmailctl() {{ "${{ctl[@]}}" "$@"; }}\n{step}\nprobe_tell'
    mailctl = os.path.join(node.cluster.build, "mailctl")
    return subprocess.check_output(["bash", "-c", script, "bash", node.name, mailctl, node.admin], text=True)


def turned_on(t, cluster, balancer):
    node = cluster.nodes[0]
    check(wait_probe(node, "not-measured", "probe is off")["exit"] == 1, "mailctl probe succeeds while it is off")
    check("probe is off" in setup_says(node), "merlion-setup does not say that the probe is off")
    for name, value in (("probe.via", "local 127.0.0.1"), ("probe.via", "127.0.0.1:993"), ("probe.interval_s", "0"),
                        ("heartbeat.url", "ping"), ("heartbeat.url", "sealed:AAAA"), ("heartbeat.url", "SEALED:AAAA"),
                        ("alert.webhooks", "json sealed:AAAA"), ("probe.except", "node1 node9")):
        check(node.ctl("settings", "set", name, value, ok=False).returncode, f"{name} = {value} is accepted")
    node.ctl("settings", "set", "probe.interval_s", "1")
    node.ctl("settings", "set", "probe", "yes")
    check("set clients.server" in setup_says(node), "merlion-setup does not ask for the public name")
    check("clients.server" in wait_problem(node, "probe-failing")[0], "status does not ask for the public name")
    probe_start(cluster, balancer)
    report = wait_probe(node, "up")
    check(report["exit"] == 0 and report["public_address"], f"a good probe: {report}")
    wait_metric(node, 'probe_success{protocol="imap"}', lambda value: value == 1)
    wait_no_problem(node, "probe-failing")
    wait_for(lambda: "probe works" in setup_says(node), 60, "merlion-setup does not see the probe work")
    t.say("the probe works through HAProxy")


def heartbeat_start(t, cluster):
    node, port = cluster.nodes[0], free_base(2) + 1
    identity = [os.path.join(cluster.dir, "tls", name) for name in ("cert.pem", "key.pem")]
    server = Https("127.0.0.1", identity, "OK", SECRET, port, status=500)
    t.cleanups.append(server.end)
    node.ctl("settings", "set", "heartbeat.url", f"https://127.0.0.1:{port}{SECRET}")
    problem = wait_problem(node, "heartbeat-failing")[0]
    check("500" in problem and set(server.asked) == {SECRET}, f"{problem}; asked for {server.asked}")
    for text in (problem, node.log_text(), *(node.ctl(*words.split()).stdout for words in ("settings list", "audit", "export"))):
        check(SECRET not in text, f"the heartbeat URL is shown: {text}")
    server.status = 200
    check(node.ctl("alert", "test", ok=False).stdout.count("heartbeat"), "mailctl alert test leaves out the heartbeat")
    return server


def wrong_name_and_silence(t, cluster, balancer):
    node = cluster.nodes[0]
    node.ctl("settings", "set", "probe.via", "127.0.0.2 127.0.0.1")  # the first of two load balancers is down
    node.ctl("settings", "set", "clients.server", server_setting(balancer, "other.example"))
    wait_probe(node, "down", "hostname mismatch")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        node.ctl("settings", "set", "clients.server", server_setting(balancer, "mail.example"), f"submissions:{silent.getsockname()[1]}")
        wait_probe(node, "down", "no answer", imap="up", pop3="up", https="up")
    node.ctl("settings", "set", "clients.server", server_setting(balancer))
    node.ctl("settings", "set", "probe.via", "")
    t.say("a wrong name and a silent port are noticed")


def both_families(t, cluster, balancer):
    """The load balancer listens only on IPv4. Forwarders add IPv6, for all protocols but IMAP."""
    node = cluster.nodes[0]
    try:
        forwards = [Forward(("::1", port), [(balancer.host, port)]) for name, port in balancer.port.items() if name != "imaps"]
    except OSError as e:
        raise Skipped(f"it needs IPv6 on the loopback interface: {e}") from e
    t.cleanups += [forward.end for forward in forwards]
    node.ctl("settings", "set", "probe.via", "127.0.0.1 ::1")
    report = wait_probe(node, "down", "over IPv6: cannot connect", submission="up", pop3="up", https="up")
    check(report["exit"] == 1, "mailctl probe succeeds while IMAP fails over IPv6")
    wait_metric(node, 'probe_success{protocol="imap"}', lambda value: value == 0)
    node.ctl("settings", "set", "probe.via", "")
    t.say("a protocol that works over IPv4 only is down")


def nodes_lost(t, cluster, network):
    first = cluster.leader()
    second, last = (n for n in cluster.nodes if n is not first)
    network.shape(first, cut=True)
    wait_for(lambda: not first.read_ready(), 60, "the cut-off node stays ready")
    for node in (first, second):
        wait_probe(node, "up")
    last.ctl("settings", "set", "probe.via", "local")  # no load balancer hides that pages still load
    second.kill()
    wait_probe(last, "down")
    network.shape(first)
    second.start()
    cluster.wait_well()
    last.ctl("settings", "set", "probe.via", "")
    wait_probe(last, "up")
    t.say("it measures on a cut-off node, and without a quorum")


def balancer_dead(t, cluster, balancer, heartbeat):
    node = cluster.nodes[0]
    wait_no_problem(node, "heartbeat-failing")
    balancer.end()
    for n in cluster.nodes:
        wait_probe(n, "down", "cannot connect")
    wait_for(lambda: wait_page_problem(node, "probe-failing", 60)["grave"], 60, "a probe that passes nowhere is only a warning")
    wait_metric(node, 'probe_success{protocol="https"}', lambda value: value == 0)
    check("probe.via local" in setup_says(node), "merlion-setup offers no other way")
    node.ctl("settings", "set", "heartbeat.url", f"https://127.0.0.1:{heartbeat.server.server_port}/new")  # due at once
    test = node.ctl("alert", "test", ok=False)
    check(test.returncode and "the probe fails" in test.stdout, f"mailctl alert test while the probe fails: {test.stdout}")
    holds_for(lambda: "/new" not in heartbeat.asked, 2, "the heartbeat goes on while the probe fails")
    node.ctl("settings", "set", "probe.except", "node2")
    wait_probe(cluster.nodes[1], "not-measured", "probe.except")
    node.ctl("settings", "set", "probe.via", "local")
    report = wait_probe(node, "up")
    check(not report["public_address"] and "bypasses" in report["notes"][0], f"a local probe does not say so: {report}")
    wait_for(lambda: "/new" in heartbeat.asked, 60, "the heartbeat does not resume")
    with node.connect("imaps") as direct:
        try:
            cluster.tls.wrap_socket(direct, server_hostname="localhost").close()
            check(False, "another local program is served without a PROXY header")
        except OSError:
            pass
    t.say("a dead load balancer stops the heartbeat")


def certificates(t, cluster):
    node, tls = cluster.nodes[0], os.path.join(cluster.dir, "tls")
    for name, signer, days, reason in (("expired.pem", "-CA ca.pem -CAkey ca.key", -1, "has expired"),
                                       ("own.pem", "-key key.pem", 30, "self-signed")):
        subprocess.run(f"openssl x509 -req -in cert.csr {signer} -days {days} -extfile ext -out {name}".split(),
                       cwd=tls, check=True, capture_output=True)
        node.configure("tls", certificate=os.path.join(tls, name))
        node.reload()
        wait_probe(node, "down", reason)
    node.configure("tls", certificate=None, key=None)
    node.reload()
    check("Self-signed" in wait_probe(node, "up")["notes"][-1], "a new node's certificate is accepted silently")
    t.say("expired and untrusted certificates are noticed")


def run(t):
    cluster, balancer = probed_cluster(t)
    network = Network(t, cluster)
    network.start()
    turned_on(t, cluster, balancer)
    heartbeat = heartbeat_start(t, cluster)
    wrong_name_and_silence(t, cluster, balancer)
    with t.part("IPv6"):
        both_families(t, cluster, balancer)
    nodes_lost(t, cluster, network)
    balancer_dead(t, cluster, balancer, heartbeat)
    certificates(t, cluster)
    cluster.verify()
