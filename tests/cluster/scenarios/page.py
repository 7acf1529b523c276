"""People see how it is: the status page with and without a dead node, in a browser; mail programs find their settings by an address alone."""
import contextlib
import json
import os
import plistlib
import re
import shutil
import socket
import urllib.error
import urllib.request
import xml.etree.ElementTree as ET

from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap, ImapNo, Refused, Smtp
from support.status_page import get, metric
from support.web import Page

USER = "page-test@example.sg"
OUTLOOK = """<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/outlook/requestschema/2006"><Request>
<EMailAddress>{}</EMailAddress><AcceptableResponseSchema>
http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a</AcceptableResponseSchema></Request></Autodiscover>"""


def status(node):
    with get(node, "/status.json") as answer:
        text = answer.read().decode()
    check("@" not in text and "127.0.0.1" not in text, f"the page tells of users or addresses: {text}")
    return json.loads(text)


def counted(cluster):
    """What is refused has its reason."""
    node = cluster.nodes[0]
    c = Smtp(node, "lmtp")
    c.send("a@elsewhere.example", [USER], b"Subject: x\r\n\r\nx\r\n")
    try:
        c.send("a@elsewhere.example", ["nobody@example.sg"], b"Subject: x\r\n\r\nx\r\n")
    except Refused:
        pass
    c.close()
    try:
        Imap(node, USER, "not the password")
    except ImapNo:
        pass
    wait_for(lambda: metric(node, "merlion_refusals_total", 'protocol="lmtp",reason="recipient"') == 1, 10, "the refusal is not counted")
    check(metric(node, "merlion_logins_failed_total", "wrong password") == 1, "the wrong password is not counted")
    check(metric(node, "merlion_messages_taken_total", "lmtp") == 1, "the message is not counted")
    check(node.metric("merlion_commit_seconds_count") > 0 and node.metric("merlion_voters_reachable") == 3, "commits, or voters")
    wait_for(lambda: sum(m["taken"] for m in status(cluster.nodes[2])["members"]) == 1, 10, "other nodes do not hear of the message")


def sizes(browser, node):
    """The web interface writes a size as mailctl does."""
    def written(size):
        return browser.run(f"import('/assets/lib/format.js').then(format => format.bytes({size}))")
    for size in (1023, 1024, 1280, 1792, 1048524, 1048525, 270_553_174_016, 1 << 50):
        node.ctl("user", "quota", USER, str(size))
        shown = node.ctl("user", "show", USER).stdout
        check(re.search(rf"(?m)^QUOTA +{re.escape(written(size))}$", shown), f"the page writes {size} as {written(size)}, and mailctl: {shown}")
    browser.see(f" free of {written(status(node)['members'][0]['disk_size'])}")


def runbook(browser):
    browser.open(browser.run("[...document.links].find((link) => link.text === 'Open the runbook').href"))
    browser.until("scrollY > 0 && document.getElementById(location.hash.slice(1)).textContent === 'Replace a failed node'",
                  "the runbook does not open at its section")
    browser.audit("runbook")
    browser.click("link", "Merlion manual")
    browser.find("heading", "Handle an incident")


def page(t, cluster):
    dead = cluster.follower()
    node = next(n for n in cluster.nodes if n is not dead)
    with get(node, "/") as answer:
        policy = answer.headers["Content-Security-Policy"]
        check("default-src 'none'" in policy and "unsafe" not in policy, f"the page's policy is {policy}")
        check("http" not in answer.read().decode().replace("http-equiv", ""), "the page takes something from elsewhere")
    for path in ("/admin/", "/api/v1/openapi.json"):
        with contextlib.suppress(urllib.error.HTTPError), get(node, path):
            check(False, f"{path} is served without admin = yes")
    wait_for(lambda: status(node)["problems"] == [], 30, lambda: f"all is well, but {status(node)}")
    browser = Page(t, cluster)
    browser.open(f"http://127.0.0.1:{node.port['http']}/")
    browser.see("The cluster is healthy")
    for member in cluster.nodes:
        browser.find("heading", member.name)
    check(not browser.controls("button"), "the page offers actions without a login")
    sizes(browser, node)
    dead.kill()
    # While its connections close one by one, the node can count as connected but silent.
    problem = wait_for(lambda: [p for p in status(node)["problems"] if p["code"] != "no-answer"], 30,
                       "the page does not say that a node is dead")[0]
    check(problem["node"] == dead.name and problem["code"] == "unreachable" and problem["command"] == "systemctl start maild", f"the page says {problem}")
    browser.see(f"{dead.name} is unreachable")
    browser.see("systemctl start maild")
    browser.audit("status-page")
    browser.run("Object.defineProperty(navigator, 'clipboard', {value: undefined})")  # as on any host but localhost, without HTTPS
    browser.click("button", "Copy command")
    browser.see("Copied")
    wait_for(lambda: node.metric("merlion_voters_reachable") == 2, 30, "a dead voter is in reach")

    runbook(browser)

    os.rename(dead.data, dead.data + ".member")
    dead.start()
    browser.open(f"http://127.0.0.1:{dead.port['http']}/")
    browser.see("This node is not in a cluster yet")
    browser.screenshot("status-page-no-cluster")
    dead.kill()
    browser.until("document.body.innerText.includes('This node is not responding')", "the page hides that its node is gone")
    browser.screenshot("status-page-stale")
    shutil.rmtree(dead.data)
    os.rename(dead.data + ".member", dead.data)
    dead.start()
    cluster.wait_well()
    browser.until("document.body.innerText.includes('The cluster is healthy') && !document.querySelector('.notice')", "the page does not recover")


def setup(cluster, node, path, body=None):
    """An answer's text over HTTPS, or its status."""
    try:
        request = urllib.request.Request(f"https://localhost:{node.port['web']}{path}", body and body.encode())
        with urllib.request.urlopen(request, timeout=10, context=cluster.tls) as answer:
            return answer.read()
    except urllib.error.HTTPError as e:
        return e.code


def programs(cluster):
    node = cluster.nodes[1]
    paths = ["/mail/config-v1.1.xml", "/.well-known/autoconfig/mail/config-v1.1.xml"]
    found = [ET.fromstring(setup(cluster, node, f"{path}?emailaddress={USER}")) for path in paths]
    servers = {(s.get("type"), s.findtext("socketType")): (s.findtext("hostname"), int(s.findtext("port"))) for s in found[0].iter()
               if s.tag in ("incomingServer", "outgoingServer")}
    check(servers["imap", "SSL"] == (f"{node.name}.example", node.port["imaps"]), f"Thunderbird is told {servers}")
    check(servers["smtp", "STARTTLS"] == (f"{node.name}.example", node.port["submission"]), f"Thunderbird is told {servers}")
    node.ctl("settings", "set", "clients.server", "mail.example.sg imaps:993 submissions:465 https:443")
    cluster.verify()  # by then all nodes know
    for node in cluster.nodes:
        account, calendars, contacts = plistlib.loads(setup(cluster, node, f"/mail.mobileconfig?emailaddress={USER}"))["PayloadContent"]
        check((calendars["CalDAVHostName"], calendars["CalDAVPort"], contacts["CardDAVUsername"]) == ("mail.example.sg", 443, USER),
              f"the profile has {calendars} and {contacts}")
        check((account["IncomingMailServerHostName"], account["IncomingMailServerPortNumber"], account["OutgoingMailServerPortNumber"]) ==
              ("mail.example.sg", 993, 465), f"Apple's programs are told {account}")
    urls = [e.text for e in ET.fromstring(setup(cluster, node, f"/mail/config-v1.1.xml?emailaddress={USER}")).iter("serverURL")]
    check(urls == ["https://mail.example.sg/dav/"] * 2, f"Thunderbird is told {urls}")
    outlook = ET.fromstring(setup(cluster, node, "/Autodiscover/Autodiscover.xml", OUTLOOK.format(USER)))
    ports = [e.text for e in outlook.iter() if e.tag.endswith("}Port")]
    check(ports == ["993", "465"], f"Outlook is told {ports}")
    same = [setup(cluster, node, "/autodiscover/autodiscover.xml", OUTLOOK.format(who)).replace(who.encode(), b"") for who in (USER, "nobody@example.sg")]
    check(same[0] == same[1], "a stranger learns which users there are")
    check(setup(cluster, node, "/mail/config-v1.1.xml?emailaddress=a@elsewhere.example") == 404, "other domains are answered for")
    check(setup(cluster, node, "/metrics") == setup(cluster, node, "/status.json") == 404, "strangers see what is the operator's")
    dns = node.ctl("domain", "dns", "example.sg").stdout
    for record in ("_imaps._tcp.example.sg. IN SRV 0 1 993 mail.example.sg.", "autoconfig.example.sg. IN CNAME mail.example.sg.",
                   "_caldavs._tcp.example.sg. IN SRV 0 1 443 mail.example.sg.", '_carddavs._tcp.example.sg. IN TXT "path=/dav/"',
                   "_autodiscover._tcp.example.sg. IN SRV 0 1 443 mail.example.sg.", "_jmap._tcp.example.sg. IN SRV 0 1 443 mail.example.sg."):
        check(record in dns, f"{record} is not in {dns}")


def hostile(cluster):
    """Who says little, or too much, is in nobody's way."""
    node = cluster.nodes[0]
    silent = [socket.create_connection(("127.0.0.1", node.port["web"])) for _ in range(200)]
    halves = [cluster.tls.wrap_socket(socket.create_connection(("127.0.0.1", node.port["web"])), server_hostname="localhost") for _ in range(20)]
    for s in halves:
        s.send(b"POST /autodiscover/autodiscover.xml HTTP/1.1\r\nHost: x\r\nContent-Length: 16000\r\n\r\n<EMailAddress>")
    check(setup(cluster, node, "/mail/config-v1.1.xml?emailaddress=" + "a" * 9000) == 431, "a long path")
    check(setup(cluster, node, "/autodiscover/autodiscover.xml", "x" * 20000) == 413, "a long body")
    check(b"ErrorCode" in setup(cluster, node, "/autodiscover/autodiscover.xml", "<!DOCTYPE x [<!ENTITY a 'b'>]>" * 100), "rubbish")
    check(setup(cluster, node, f"/mail/config-v1.1.xml?emailaddress={USER}").startswith(b"<?xml"), "others are not answered")
    for s in silent + halves:
        s.close()


def run(t):
    cluster = t.cluster()
    cluster.nodes[0].ctl("domain", "add", "example.sg")
    cluster.nodes[0].ctl("user", "add", USER, "--password-stdin", text=PASSWORD + "\n")
    cluster.wait_well()
    counted(cluster)
    t.say("refusals, failed logins and commits are counted")
    programs(cluster)
    hostile(cluster)
    t.say("mail programs find their settings")
    page(t, cluster)
    t.say("the page says what is wrong, and what to do")
