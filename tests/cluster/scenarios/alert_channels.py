"""Every kind of alert channel: `alert test`, secret URLs, a failing channel, and Debian's Alertmanager with a wrong clock."""
import base64
import json
import re
import socket

from support.alerts import Alertmanager, Hooks, alert_list
from support.clock import Clock
from support.cluster import check, needs, wait_for
from support.mail import Imap
from support.queue_world import World
from support.signatures import aligned, sign
from support.sink import certificate

SECRET = "s3cr3t"


def test(w, code):
    r = w.ctl("alert", "test", "--json", ok=False)
    check(r.returncode == code and SECRET not in r.stdout, f"alert test exits with {r.returncode}: {r.stdout}{r.stderr}")
    return {c["name"]: c["error"] for c in json.loads(r.stdout)["channels"]}


def wait_notice(w, part):
    """part: None waits until there is none."""
    def notice():
        return "".join(n["text"] for n in w.cluster.status()["notices"] if n["code"] == "no-outside-alerts")
    wait_for(lambda: part in notice() if part else not notice(), 30, lambda: f"the notice is {notice()!r}, not {part!r}")


def mail(w):
    boss = w.domain("a.example")
    sign(w, "a.example")
    wait_notice(w, "nobody")
    check(w.ctl("alert", "test", ok=False).returncode, "a test passes without a channel")
    w.set("postmaster", boss)
    check(test(w, 0) == {boss: None}, "the postmaster is not the default")
    wait_notice(w, "only to local")
    check(b"Subject: [Merlion] TEST" in Imap(w.node, boss).fetch_all("INBOX")[1][0][1], "no test message")
    for wrong in "nobody@a.example", "a@far.example,b@far.example", "far.example":
        check(w.ctl("settings", "set", "alert.to", wrong, ok=False).returncode, f"alert.to accepts {wrong}")
    check("one line" in w.ctl("settings", "set", "alert.to", "a@far.example\nb@far.example", ok=False).stderr, "alert.to accepts lines")
    w.set("alert.to", "oncall@far.example later@far.example sales@a.example x@unknown.example")
    errors = test(w, 1)
    check(not errors["oncall@far.example"] and "450" in errors["later@far.example"] and "550" in errors["gone@far.example"]
          and errors["x@unknown.example"], errors)
    aligned(w, w.remote.arrivals[0].data, "a.example")
    wait_notice(w, None)
    check(not w.queue(), "alerts are queued")
    w.set("alert.to", "oncall@unknown.example")
    w.set("queue.routes", f"* host=[127.0.0.1]:{w.remote.port}")
    test(w, 0)


def webhooks(w, hooks):
    login = hooks.url.replace("//", f"//ann:{SECRET}%40@")
    w.set("alert.webhooks", f"json {login}/json\nslack {hooks.url}/slack/{SECRET}\nteams {hooks.url}/teams?sp=%2F&sig={SECRET}")
    w.set("alert.webhooks", json.loads(w.ctl("settings", "get", "alert.webhooks", "--json").stdout)["value"])
    test(w, 0)
    (plain,), (slack,), (teams,) = hooks.at("/json"), hooks.at("/slack"), hooks.at(f"/teams?sp=%2F&sig={SECRET}")
    check(base64.b64decode(plain.headers["Authorization"][6:]).decode() == f"ann:{SECRET}@" and plain.body["status"] == "test", plain)
    check("TEST" in slack.body["text"] and {b["text"]["type"] for b in slack.body["blocks"]} == {"plain_text"}, slack)
    check({b["type"] for b in teams.body["attachments"][0]["content"]["body"]} == {"RichTextBlock"}, teams)


def failing(w, hooks):
    hooks.refuses = lambda request: request.path.startswith("/slack") and 404
    check("404" in test(w, 1)["webhook 2"], "the status is not shown")
    w.set("alert.delay_s", "1")
    w.ctl("node", "drain")
    hooks.expect("firing", "node-drained")
    wait_for(lambda: any(b"do not reach webhook 2" in a.data for a in w.remote.arrivals), 60, "the other channels are not told")
    check("alert-channel-failing" in w.cluster.status()["codes"] and "404" in w.ctl("alert", "list").stdout, alert_list(w.node))
    hooks.refuses = lambda request: None
    wait_for(lambda: any("still drained" in r.body["text"] for r in hooks.at("/slack")), 60, "the alert is not retried")
    wait_for(lambda: "alert-channel-failing" not in w.cluster.status()["codes"], 60, "the problem stays")


def secrets(w, hooks):
    url = f"{hooks.url}/{SECRET}"
    for name, value in ("alert.webhooks", url), ("alert.webhooks", f"json {SECRET}"), ("alert.hook", f"json {url}"):
        check(w.ctl("settings", "set", name, value, ok=False).returncode, f"{name} accepts {value}")
    wait_for(lambda: "alert.hook" in w.ctl("audit").stdout, 30, "no audit record")
    shown = w.node.log_text() + "".join(w.ctl(*words.split()).stdout for words in ("audit --json", "settings list", "export", "alert list"))
    with open(f"{w.node.data}/node/alerts") as f:
        check(SECRET not in shown + f.read(), f"a URL is revealed: {re.findall(f'.*{SECRET}.*', shown)}")


def stop_while_sending(w, hooks):
    """Silent servers hold up neither the other channels nor the node's stop, and the mail follows after the restart."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        port = silent.getsockname()[1]
        w.set("queue.routes", f"* host=[127.0.0.1]:{port}")
        w.set("alert.to", "second@far.example")
        with silent.accept()[0]:
            w.set("alert.webhooks", f"json http://127.0.0.1:{port}/ json {hooks.url}/new")
            wait_for(lambda: hooks.at("/new"), 60, "a new channel does not get the open incident")
            w.node.stop()
    check("event=stopped" in w.node.log_text(), "the node did not stop cleanly")
    w.node.start()
    w.cluster.wait_well()
    w.set("queue.routes", "")
    wait_for(lambda: any("second@far.example" in a.recipients and b"CRITICAL" in a.data for a in w.remote.arrivals), 60, "it is lost")


def alertmanager(t, w):
    needs("prometheus-alertmanager")
    hooks, clock = Hooks(t), Clock(t.folder("clock"), t.preset)
    manager, node = Alertmanager(t, hooks.url), t.cluster(nodes=1, env=clock.env, settings=[f"queue.resolvers={w.dns.address}"]).nodes[0]
    node.ctl("settings", "set", "alert.delay_s", "1")
    node.ctl("settings", "set", "alert.webhooks", "alertmanager", manager.url)
    node.ctl("alert", "test")
    check(len(manager.firing("test")) == 1, "Alertmanager lacks the test")
    for hours in -2, 4:
        clock.advance(hours * 3600)
        node.ctl("node", "drain")
        first = wait_for(lambda: [a for a in manager.firing("service") if a["labels"]["severity"] == "page"], 60, "no alert")[0]
        check("mailctl node undrain" in first["annotations"]["description"], first)
        wait_for(lambda: manager.firing("service")[0]["endsAt"] > first["endsAt"], 60, "the alert is not repeated")
        node.ctl("node", "undrain")
        wait_for(lambda: any(r.body["status"] == "resolved" and r.body["groupLabels"]["incident"] == first["labels"]["incident"]
                             for r in hooks.at("/")), 60, "Alertmanager does not resolve the alert")


def run(t):
    cert = certificate(t.folder("hooks"), "localhost")
    hooks, w = Hooks(t, cert), World(t, nodes=1, settings=[f"queue.ca_file={cert[0]}"])
    mail(w)
    for part in webhooks, failing, secrets, stop_while_sending:
        part(w, hooks)
        t.say(f"{part.__name__}: ok")
    with t.part("Alertmanager"):
        alertmanager(t, w)
