"""The console's page of load balancers, for a scenario whose one node has the settings haproxy.offered_settings()."""
import json
import re

from support.cluster import check

MARKUP = "<img src=x onerror=alert(1)>"


def listed(page, node):
    page.click("link", "Load balancers")
    page.see("No load balancer has been found")
    node.ctl("settings", "set", "balancer.addresses", "127.0.0.9")
    page.see("Separate load balancer")
    page.see(re.compile(r"127\.0\.0\.9\s+IPv4\s+\d+\s+. (Works|Fails)"))  # it fails once the node misses its health checks


def made_up(page):
    """States that need several machines. The page's fetch answers with window.made."""
    def way(port, state="works", witness="mail2", cause=""):
        return {"address": "192.0.2.10", "family": "IPv4", "port": port, "state": state, "witness": witness,
                "age_ms": witness and 1000 * port, "cause": cause, "fix": cause}
    ways = [way(25), way(993, "not-tested", None, MARKUP), way(2)]
    standby = {"name": "mail1", "kind": "node", "shared_address": "192.0.2.10", "state": "not-tested", "holds": False,
               "keepalived": "backup", "uses": ["mail1"], "unused": ["mail2"], "cause": "it omits mail2", "fix": "", "ways": ways}
    page.run(f"""window.made = {json.dumps({"balancers": [standby]})}; window.realFetch = fetch;
        window.fetch = async (url, how) =>
            url.endsWith("/balancers") ? Response.json(made, {{status: made.status}}) : realFetch(url, how)""")
    page.see(MARKUP)
    check(page.run("document.querySelectorAll('main img').length") == 0, "text was parsed as markup")
    for text in ("is not fully tested", "omits a node", "Standby for 192.0.2.10", "It omits mail2."):
        page.see(text)
    rows = page.run("[...document.querySelectorAll('tbody tr')].map(row => [...row.cells].slice(2).map(cell => cell.textContent))")
    check(rows == [["2, 25", "✓ Works", "mail2", "25 seconds"], ["993", "? Not tested", "None", "No test"]], rows)
    page.audit("balancers")
    page.run("getSelection().selectAllChildren(document.querySelector('.card .notice strong')); made.balancers[0].ways[0].age_ms = 27000")
    page.see("27 seconds")
    check(MARKUP in page.run("String(getSelection())"), "a refresh drops the selection")
    page.run("made = {status: 503}")
    page.see("What you see is out of date")


def notice_links(page):
    notices = [{"code": "balancer-lines-rejected", "nodes": [], "text": "the lines have an error"}]
    page.run(f"""window.fetch = async (url, how) =>
        url.endsWith("/cluster") ? Response.json({json.dumps({"notices": notices})}) : realFetch(url, how)""")
    page.click("link", "Health")
    page.click("link", "Show the load balancers")
    page.see("Separate load balancer")
    page.see("the lines have an error")


def run(page, node):
    listed(page, node)
    made_up(page)
    notice_links(page)
