"""The built-in probe while the public name moves from the old server to the cluster: no login and no alarm before a check has
passed, and a page, lost time and no heartbeat when port 25 closes afterwards."""
import contextlib
import json
import os
import select
import socket
import ssl
import threading
import time

from support.alerts import Hooks
from support.cluster import check, wait_for
from support.health import holds_for, problems, wait_no_problem, wait_page_problem
from support.mail import Refused, Smtp
from support.pairing import pair
from support.probe import trusting_cluster
from support.uptime import report

ADDRESS = "probe@merlion.invalid"
GREETINGS = {"submissions": b"220 old ESMTP\r\n", "imaps": b"* OK old\r\n", "pop3s": b"+OK old\r\n", "https": b"",
             "smtp": b"220 old ESMTP\r\n"}
OLD, CLUSTER, CLOSED = range(3)


class PublicAddress:
    """A load balancer that terminates TLS with the cluster's certificate. Each port leads to the old server, a node or nothing."""

    def __init__(self, t, node):
        self.node, self.leads, self.port, self.old_got = node, dict.fromkeys(GREETINGS, OLD), {}, []
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(*(os.path.join(node.cluster.dir, "tls", name) for name in ("cert.pem", "key.pem")))
        for service in GREETINGS:
            server = socket.create_server(("127.0.0.1", 0))
            t.cleanups.append(server.close)
            self.port[service] = server.getsockname()[1]
            threading.Thread(target=self.accept, args=(server, service), daemon=True).start()

    def accept(self, server, service):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(server.accept()[0], service), daemon=True).start()

    def serve(self, client, service):
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            sockets.enter_context(client)
            if (leads := self.leads[service]) == CLOSED:
                return
            if service != "smtp":
                client = sockets.enter_context(self.tls.wrap_socket(client, server_side=True))
            if leads == OLD:
                return self.old_server(client, service)
            node = sockets.enter_context(self.node.connect(service))
            if service != "smtp":
                node = sockets.enter_context(self.node.cluster.tls.wrap_socket(node, server_hostname="localhost"))
            self.relay(client, node)

    def old_server(self, client, service):
        client.sendall(GREETINGS[service])
        while data := client.recv(65536):
            self.old_got.append((service, data))
            client.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    @staticmethod
    def relay(a, b):
        while True:
            for source in select.select([a, b], [], [])[0]:
                source.setblocking(False)  # a TLS record may have no data
                with contextlib.suppress(ssl.SSLWantReadError):
                    if not (data := source.recv(65536)):
                        return
                    (b if source is a else a).sendall(data)

    def check_no_login(self):
        sent = [(service, data) for service, data in self.old_got if service != "https" or b"authorization" in data.lower()]
        check(self.old_got and not sent, f"the old server got {sent}")


def wait_checks(node, state, reason="", **others):
    last = {}

    def matches():
        r = node.ctl("probe", "--json", ok=False)
        last.update(json.loads(r.stdout), exit=r.returncode)
        return all(c["state"] == others[c["protocol"]] if c["protocol"] in others else c["state"] == state and reason in c["reason"]
                   for c in last["checks"])
    wait_for(matches, 60, lambda: f"the probe of {node.name} is not {state} ({reason}): {last}")
    check(len(last["checks"]) == 6, last)
    return last


def notice(node):
    return next((n["text"] for n in node.cluster.status(node)["notices"] if n["code"] == "probe-never-passed"), "")


def wait_heartbeat(hooks):
    since = time.time()
    wait_for(lambda: any(r.time > since for r in hooks.at("/beat")), 60, "no heartbeat")


def rows(node):
    return {row["protocol"]: row for row in report(node, "--since", "1h")["protocols"]}


def before_the_move(t, node, public, hooks):
    check(wait_checks(node, "down", "leads to another server")["exit"] == 1, "mailctl probe succeeds at the old server")
    check("submission, imap, pop3, https, smtp, dav" in notice(node), f"the notice is {notice(node)!r}")
    holds_for(lambda: "probe-failing" not in dict(problems(node)), 4, "a check that has never passed is a problem")
    wait_heartbeat(hooks)
    check(not rows(node), f"the time before the move is covered: {rows(node)}")
    public.check_no_login()
    t.say("the old server gets no login, and causes no alarm")


def behind_a_gateway(t, node, public, hooks):
    public.leads.update(dict.fromkeys(("submissions", "imaps", "pop3s", "https"), CLUSTER))
    check(wait_checks(node, "up", smtp="down")["exit"] == 1, "mailctl probe succeeds although port 25 leads to a gateway")
    wait_for(lambda: "for smtp (" in notice(node), 60, lambda: f"the notice is {notice(node)!r}")
    wait_heartbeat(hooks)
    wait_for(lambda: rows(node).get("dav", {}).get("up_ms"), 60, "DAV is not measured")
    check("smtp" not in rows(node), f"port 25 counts before it has passed: {rows(node)}")
    public.check_no_login()
    t.say("port 25 counts for nothing until it has passed")


def strangers(node):
    for sender in (ADDRESS, "0" * 32 + "@merlion.invalid", "@merlion.invalid", ""):
        with contextlib.suppress(Refused):
            Smtp(node).send(sender, [ADDRESS], b"Subject: in\r\n\r\ntext\r\n")
            check(False, f"<{sender}> can send mail to the probe")
    check(node.metric('merlion_messages_taken_total{protocol="smtp"}') == 0, "the probe's mail is counted")


def port_25_closes(t, cluster, public, hooks):
    first, second, _ = cluster.nodes
    public.leads["smtp"] = CLUSTER
    wait_checks(first, "up")
    wait_for(lambda: not notice(first), 60, "the notice stays")
    strangers(first)
    public.leads["smtp"] = CLOSED
    first.ctl("settings", "set", "probe.except", "node1 node3")  # node2 has never seen a check pass
    wait_for(lambda: wait_page_problem(second, "probe-failing", 60)["grave"], 60, "a closed port 25 is only a warning")
    second.kill()
    second.start()
    wait_for(second.ready, 60, "the node does not return")
    wait_for(lambda: "probe-failing" in dict(problems(second)), 60, "a restart forgets that port 25 has passed")
    second.ctl("settings", "set", "heartbeat.url", f"{hooks.url}/new")  # due at once
    check(wait_checks(second, "up", smtp="down")["exit"] == 1, "mailctl probe succeeds while mail cannot come in")
    holds_for(lambda: not hooks.at("/new"), 2, "the heartbeat goes on while mail cannot come in")
    lost = rows(second)
    check(lost["all"]["down_ms"] >= lost["smtp"]["down_ms"] >= 2000, f"the report lost no time: {lost}")
    public.leads["smtp"] = CLUSTER
    wait_no_problem(second, "probe-failing")
    wait_for(lambda: hooks.at("/new"), 60, "the heartbeat does not resume")
    t.say("a closed port 25 is an outage")


def other_cluster(t, node, public):
    public.node = trusting_cluster(t, nodes=1).nodes[0]
    wait_checks(node, "down", "leads to another cluster")
    pair(node.cluster, public.node.cluster, direct=True)
    check("A paired cluster answered for dav" in str(wait_checks(node, "up")["notes"]), "a paired cluster is taken for this one")
    check(ADDRESS not in public.node.log_text(), "another cluster gets the probe's login or mail")
    t.say("another cluster gets no login, and counts as up once it is paired")


def move_undone(t, node, public):
    public.leads.update(dict.fromkeys(GREETINGS, OLD))
    check(all(c["has_passed"] for c in wait_checks(node, "down", "leads to another server")["checks"]), "the passes are forgotten")
    public.check_no_login()
    node.ctl("settings", "set", "probe.via", "127.0.0.1")
    node.ctl("settings", "set", "clients.server", "mail.example", *(f"{name}:{port}" for name, port in public.port.items()))
    check(not any(c["has_passed"] for c in wait_checks(node, "down", "leads to another server")["checks"]), "a new name inherits passes")
    t.say("the old server gets no login when the name returns to it")


def run(t):
    cluster, hooks = trusting_cluster(t), Hooks(t)
    node = cluster.nodes[0]
    public = PublicAddress(t, node)
    server = " ".join(["127.0.0.1", *(f"{name}:{port}" for name, port in public.port.items())])
    for name, value in (("clients.server", server), ("probe.except", "node2 node3"), ("probe.interval_s", "1"), ("alert.delay_s", "2"),
                        ("heartbeat.url", f"{hooks.url}/beat"), ("probe", "yes")):
        node.ctl("settings", "set", name, value)
    before_the_move(t, node, public, hooks)
    behind_a_gateway(t, node, public, hooks)
    port_25_closes(t, cluster, public, hooks)
    other_cluster(t, cluster.nodes[1], public)
    move_undone(t, cluster.nodes[1], public)
