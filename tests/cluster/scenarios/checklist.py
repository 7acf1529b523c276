"""A new cluster gets ready to go live: mailctl checklist and the console's first page follow each step, and several settings are
set in one command."""
import base64
import contextlib
import json
import os
import random

from support import rspamd, s3_memory
from support.alerts import Hooks
from support.clock import DAY, Clock
from support.cluster import PASSWORD, check, free_base, wait_for
from support.dns import Dns, zone_line
from support.forward import Forward
from support.health import wait_problem
from support.web import Page, origin
from support.web_logins import enroll_in_page

DOMAIN, ANN = "example.org", "ann@example.org"


def expect(node, item, state, next_step="", detail="", *options):
    last = {}

    def matches():
        r = node.ctl("checklist", "--json", *(options or ("--domains", "20" if item == "dns" else "0")), ok=False)
        result = json.loads(r.stdout)
        left = sum(row["state"] in ("todo", "unknown") for row in result["items"])
        check((result["left"], r.returncode) == (left, min(left, 1)), f"exit status {r.returncode}: {result}")
        last.update(next(row for row in result["items"] if row["item"] == item))
        return last["state"] == state and last["next"].startswith(next_step) and detail in last["detail"]
    wait_for(matches, 60, lambda: f"{item} is not {state} with {next_step!r} and {detail!r}: {last}", every=0.3)


def value(node, name):
    return json.loads(node.ctl("settings", "get", name, "--json").stdout)["value"]


def setting_pairs(node):
    for bad in ("postmaster=nobody@example.org", "no.such=1", "trace.days=8", "word", "checklist.skip=dns spam", "spf.include=a b",
                f"spf.include={DOMAIN}", "heartbeat.url=https://ann:pass/word@beat.example/"):
        r = node.ctl("settings", "set", "trace.days=7", bad, ok=False)
        check(r.returncode == 2 and not value(node, "trace.days") and "pass/word" not in r.stderr, f"{bad}: {r}")
    check(node.ctl("settings", "set", "trace.days=7", "deleted.days=1", ok=False).returncode, "mail is purged without a question")
    node.ctl("settings", "set", "trace.days=7", "--preview")
    check(not value(node, "trace.days"), "a setting has changed")
    r = node.ctl("settings", "set", "trace.days=7", "queue.routes=-", "check.except=a.example b.example", "--json", text="* tls=verify\n")
    check([row["name"] for row in json.loads(r.stdout)["settings"]] == ["trace.days", "queue.routes", "check.except"], r.stdout)
    check((value(node, "queue.routes"), value(node, "check.except")) == ("* tls=verify", "a.example b.example"), "wrong values")
    check("Previous value: 7" in node.ctl("settings", "set", "trace.days=", "queue.routes=").stdout, "no previous value is shown")


def console_open(t, cluster, dns):
    node, page = cluster.nodes[0], Page(t, cluster)
    dns.asked.clear()
    page.open(origin(node) + json.loads(node.ctl("console", "link", "--json").stdout)["path"])
    for label, text in (("Email address", f"root@{DOMAIN}"), ("Password", PASSWORD), ("Repeat the password", PASSWORD)):
        page.fill(label, text)
    page.click("button", "Continue")
    enroll_in_page(page)
    page.see("mailctl settings set clients.server NAME")
    check(not any(DOMAIN in name for name, _ in dns.asked), f"the page makes DNS lookups: {dns.asked}")
    page.audit("console-checklist")
    page.click("button", "Check with DNS")
    page.see(f"mailctl domain sign {DOMAIN}")
    page.click("button", "Skip this item: Backup")
    page.see("Skipped")
    expect(node, "backup", "skipped")
    node.ctl("settings", "remove", "checklist.skip", "backup")
    page.see_no("Skipped")  # without a reload, and the result of the DNS lookups stays
    page.find("link", f"Open DNS and DKIM of {DOMAIN}")
    page.click("link", "set the time zone")
    page.wait(lambda: page.focused()[1].startswith("Time zone"), "the setting does not get the focus")
    node.ctl("settings", "set", "time_zone", "UTC")
    check("time_zone" not in node.ctl("checklist", "--domains", "0", ok=False).stdout, "a chosen time zone is questioned")
    return page


def certificates(node):
    node.ctl("settings", "set", "clients.server", "other.example")
    expect(node, "certificates", "todo", "mailctl settings set certificates 'other.example terms=agreed'", "hostname mismatch")
    node.ctl("settings", "set", "clients.server", "mail.example")
    expect(node, "certificates", "done")


def records(t, cluster, dns):
    node, net = cluster.nodes[0], f"127.{random.randrange(1, 255)}.8."
    for i, n in enumerate(cluster.nodes, 1):
        dns.records[f"{n.name}.example"] = [("A", f"{net}{i}")]
        dns.records[".".join(reversed(f"{net}{i}".split("."))) + ".in-addr.arpa"] = [("PTR", f"{n.name}.example")]
        t.cleanups.append(Forward((f"{net}{i}", 25), [("127.0.0.1", n.port["smtp"])]).end)
    dns.records["mail.example"] = [("A", f"{net}1")]
    node.ctl("domain", "sign", DOMAIN)
    expect(node, "dns", "todo", f"mailctl domain check {DOMAIN}")
    for line in node.ctl("domain", "dns", DOMAIN).stdout.splitlines():
        for name, record in zone_line(line).items():
            dns.records.setdefault(name, []).append(record)
    expect(node, "dns", "done")
    node.ctl("domain", "add", "z.example")
    expect(node, "dns", "unknown", "mailctl checklist --domains 10", "others were not checked", "--domains", "1")
    expect(node, "dns", "todo", "mailctl domain sign z.example")
    node.ctl("domain", "remove", "z.example", "--yes")


def alerts(t, node):
    node.ctl("settings", "set", "alert.to", ANN)
    expect(node, "alerts", "todo", "mailctl settings set alert.to")
    node.ctl("settings", "set", "alert.to", "none")
    expect(node, "alerts", "skipped")
    node.ctl("settings", "set", "alert.webhooks", f"json {Hooks(t).url}/json")
    expect(node, "alerts", "done")


def failed_alert_test(t, cluster):
    """Every node knows of the failure, also after a restart, and the cluster stays healthy."""
    first, second, _ = cluster.nodes
    hooks = Hooks(t)
    hooks.refuses = lambda request: 404
    first.ctl("settings", "set", "alert.webhooks", f"json {hooks.url}/json")
    check(first.ctl("alert", "test", ok=False).returncode == 1, "a refused test alert passes")
    expect(second, "alerts", "todo", "mailctl alert test", "404")
    first.stop()
    first.start()
    cluster.wait_well()
    expect(first, "alerts", "todo", "mailctl alert test", "404")
    check("failed its last test" in first.ctl("alert", "list").stdout, "alert list leaves out the failed test")
    hooks.refuses = lambda request: None
    second.ctl("alert", "test")
    expect(second, "alerts", "todo", "mailctl alert test", f"on {first.name}")
    first.ctl("alert", "test")
    expect(second, "alerts", "done")


def heartbeat(t, node):
    hooks = Hooks(t)
    node.ctl("settings", "set", "probe=yes", "probe.via=local", "probe.interval_s=1", "heartbeat.url=-",
             text=hooks.url.replace("//", "//ann:swordfish%40@") + "/beat")
    call = wait_for(lambda: hooks.at("/beat"), 60, "the heartbeat URL is not called")[0]
    check(base64.b64decode(call.headers["Authorization"][6:]) == b"ann:swordfish@", call)
    shown = [node.ctl(*words.split(), ok=False).stdout for words in ("settings list", "audit", "export", "alert test", "status")]
    check("swordfish" not in node.log_text() + "".join(shown), "the heartbeat's password is shown")


def failed_heartbeat_test(t, cluster):
    first, second, _ = cluster.nodes
    hooks = Hooks(t)

    def test_on(node, status, text):
        def matches():
            r = node.ctl("alert", "test", ok=False)
            return r.returncode == status and text in r.stdout
        wait_for(matches, 60, f"alert test does not end with {status} and {text!r}", every=0.5)
    first.ctl("settings", "set", "probe=no", "heartbeat.url=-", text=hooks.url + "/one")
    expect(second, "alerts", "todo", "mailctl settings set probe yes")
    test_on(first, 1, "the probe is off")
    first.ctl("settings", "set", "probe=yes", "heartbeat.url=-", text=hooks.url + "/one")
    expect(second, "alerts", "todo", "mailctl alert test", f"heartbeat failed: on {first.name}")
    first.ctl("settings", "set", "heartbeat.url=-", text=hooks.url + "/another")
    expect(second, "alerts", "done")
    first.ctl("settings", "set", "heartbeat.url=-", text=hooks.url + "/one")
    expect(second, "alerts", "todo", "mailctl alert test", "heartbeat failed")
    test_on(first, 0, "heartbeat")
    expect(second, "alerts", "done")
    first.ctl("settings", "set", "probe.except", second.name)
    test_on(second, 1, "probe.except")
    expect(second, "alerts", "done")


def directory_backups(t):
    clock = Clock(t.folder("clock"), t.preset)
    node = t.cluster(nodes=1, env=clock.env).nodes[0]
    inside, outside = os.path.join(node.data, "backup"), node.data + "-backup"
    node.ctl("backup", "run", inside, "--plain", "--drill")
    expect(node, "backup", "todo", "mailctl backup set", "inside its node's data directory")
    node.ctl("backup", "run", outside, "--plain")
    clock.advance(DAY)
    wait_for(lambda: json.loads(node.ctl("backup", "status", "--json").stdout)["backup_age_ms"] >= DAY * 1000, 60, "time does not advance")
    node.ctl("backup", "run", inside, "--plain")
    expect(node, "backup", "todo", "systemctl enable --now merlion-backup.timer", outside)
    node.ctl("backup", "run", outside, "--plain")
    expect(node, "backup", "done")
    clock.advance(7 * DAY)
    expect(node, "backup", "todo", "", "set backup.every_hours to 168")
    node.ctl("settings", "set", "backup.every_hours", "168")
    expect(node, "backup", "done")
    clock.advance(4 * DAY)
    wait_problem(node, "backup-stale")
    expect(node, "backup", "todo", "", "have stopped")
    node.ctl("backup", "run", outside, "--plain")
    expect(node, "backup", "done")


def backup(t, node):
    expect(node, "backup", "todo", "mailctl backup set")
    node.ctl("backup", "run", t.folder("backup"), "--plain")
    expect(node, "backup", "todo", "mailctl backup drill")
    node.ctl("backup", "drill")
    expect(node, "backup", "todo", "systemctl enable --now merlion-backup.timer", "only one day")
    stack = contextlib.ExitStack()
    t.cleanups.append(stack.close)
    node.ctl("backup", "set", "--endpoint", stack.enter_context(s3_memory.endpoint()), "--region", "here", "--bucket", "backup",
             "--access-key", "key", "--key-to", os.path.join(t.dir, "storage.key"), text="secret\n")
    expect(node, "backup", "done")


def nodes_and_filter(t, cluster):
    node, spam_filter = cluster.nodes[0], rspamd.Filter(free_base(3) + 1)
    t.cleanups.append(spam_filter.end)
    for n in reversed(cluster.nodes):
        expect(node, "filter", "todo", "merlion-setup --spam-filter")
        n.stop()
        if n is not node:
            expect(node, "nodes", "todo", "mailctl status", n.name)
        with open(n.conf, "a") as f:
            f.write(f"\n[filter]\nrspamd = 127.0.0.1:{spam_filter.port}\n")
        n.start()
        cluster.wait_well()
    expect(node, "filter", "done")
    expect(node, "nodes", "done")


def run(t):
    directory_backups(t)
    dns = Dns()
    t.cleanups.append(dns.end)
    settings = [f"queue.resolvers={dns.address}"]
    cluster = t.cluster(settings=settings, prepare=lambda folder: settings.append(f"queue.ca_file={folder}/tls/ca.pem"))
    node = cluster.nodes[0]
    expect(node, "dns", "todo", "mailctl domain add")
    node.ctl("domain", "add", DOMAIN)
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD)
    t.say(node.ctl("checklist", ok=False).stdout)
    setting_pairs(node)
    page = console_open(t, cluster, dns)
    certificates(node)
    records(t, cluster, dns)
    alerts(t, node)
    backup(t, node)
    page.open("about:blank")
    nodes_and_filter(t, cluster)
    check("Nothing is left" in node.ctl("checklist").stdout, "the checklist is not complete")
    page.open(origin(node) + "/admin/")
    page.until("'admin/checklist-complete' in localStorage", "the console does not find the checklist complete")
    page.see_no("Before going live")
    failed_alert_test(t, cluster)
    heartbeat(t, node)
    failed_heartbeat_test(t, cluster)

    check("needs a second factor" in node.ctl("role", "grant", ANN, "auditor").stdout, "no note on the second factor")
