"""A made-up month in the availability report: periods and time zones in mailctl, CSV, and the console's page on screen and in print.

Its node and browser also serve to test the page of load balancers."""
import base64
import csv
import datetime
import os
import pathlib

from support import console_balancers
from support.cluster import check, wait_for
from support.haproxy import offered_settings
from support.uptime import DOWN, UNMEASURED, report, restart_with_history
from support.web import Page, origin
from support.web_logins import sign_in_with_code

MARKUP = '=1+1,"<img src=x onerror=alert(1)>'


def history(node):
    """Last month, and an incident with markup on the day before it. Returns the start of that month, and of the next."""
    zone = datetime.timezone(datetime.timedelta(hours=8))
    end = datetime.datetime.now(zone).replace(day=1, hour=0, minute=0, second=0, microsecond=0)
    start = (end - datetime.timedelta(days=1)).replace(day=1)

    def at(day, hour, minute, second=0):
        return int(start.timestamp()) + 86400 * (day - 1) + 3600 * hour + 60 * minute + second
    restart_with_history(node, at(0, 0, 0), int(end.timestamp()), [
        (at(0, 23, 30), 600, DOWN, MARKUP),
        (at(4, 3, 12, 40), 10, DOWN, "node1 is unreachable; submission: connection reset"),
        (at(11, 14, 7, 20), 380, DOWN, "no quorum; node2 is unreachable; node3 is unreachable; submission: connection closed"),
        (at(17, 9, 41, 10), 70, 0x3555, "https: connection refused"),
        (at(22, 2, 5), 240, UNMEASURED, "all nodes were stopped"),
        (at(26, 16, 20, 30), 130, 0x5553, "Every node is out of disk space; submission: 452 4.3.1 Insufficient system storage"),
    ], [
        (at(0, 23, 30), "drill", MARKUP),
        (at(4, 3, 12, 41), "failover", "node2 took over as leader from node1"),
        (at(8, 4, 0, 12), "drill", "a restore drill passed"),
        (at(11, 14, 13, 38), "failover", "node1 took over as leader from node2"),
        *((at(19, 22, 4 * n, 7 * n), "upgrade", f"node{n} changed from version 0.6.0 to 0.6.1") for n in (1, 2, 3)),
    ])
    wait_for(node.ready, 60, "the node does not return")
    return start, end


def command_line(node, start, end):
    month, seconds = f"{start:%Y-%m}", int((end - start).total_seconds())
    data = report(node, month)
    total = data["protocols"][0]
    check((data["from"], data["to"], len(data["days"])) == (start.isoformat(), end.isoformat(), seconds // 86400), data)
    check((total["down_ms"], total["unmeasured_ms"], total["budget_left_ms"]) == (590000, 240000, seconds // 2 - 830000), total)
    for words in (["last"], ["--since", f"{month}-01", "--until", f"{month}-{seconds // 86400}"]):
        check(report(node, *words)["protocols"] == data["protocols"], f"{words} is another period")
    check(report(node, month, "--time-zone", "Asia/Tokyo")["incidents"][0]["cause"] == MARKUP, "the month does not begin earlier in Tokyo")
    rows = list(csv.DictReader(node.ctl("uptime", month, "--csv", "--time-zone", "+09:00").stdout.splitlines()))
    check([row["record"] for row in rows if row["text"] == "'" + MARKUP] == ["incident", "event"], rows)
    shown = node.ctl("uptime", month).stdout
    check(total["availability"] in shown and f"{month}-11 14:07:20 +08:00  6m 20s" in shown, shown)
    for words, error in (("2026-13", "invalid month"), ("2999-01", "not begun"), ("last --since 1d", "either"), ("--until 1d", "requires"),
                         ("--since 1d --until 2d", "must end after"), ("--since 2026-02-30", "invalid time")):
        r = node.ctl("uptime", *words.split(), ok=False)
        check(r.returncode and error in r.stderr, r)
    return total["availability"]


def printed(page):
    page.ask("Emulation.setEmulatedMedia", media="print")
    check("Error budget left" in page.text() and not any(text in page.text() for text in ("Download CSV", "Sign out")), page.text())
    if os.environ.get("MERLION_SCREENSHOTS"):
        pdf = page.ask("Page.printToPDF", paperWidth=8.27, paperHeight=11.69)["data"]
        pathlib.Path(os.environ["MERLION_SCREENSHOTS"], "uptime.pdf").write_bytes(base64.b64decode(pdf))
    page.ask("Emulation.setEmulatedMedia", media="")


def run(t):
    cluster = t.cluster(nodes=1, settings=offered_settings())
    node, (user,) = cluster.nodes[0], cluster.add_users(1)
    node.ctl("role", "grant", user, "auditor")
    for name, value in (("time_zone", "Asia/Singapore"), ("uptime.target", "99.95"), ("clients.server", "mail.example.sg")):
        node.ctl("settings", "set", name, value)
    start, end = history(node)
    availability = command_line(node, start, end)

    page = Page(t, cluster)
    page.open(f"{origin(node)}/admin/")
    sign_in_with_code(page, node, user)
    page.click("link", "Uptime")
    page.see("The probe is off")
    page.select("Month", f"{start:%B %Y}")
    for text in (f"{availability}%", "Target met", "14:07:20", "6 min 20 s", "all nodes were stopped", "a restore drill passed"):
        page.see(text)
    check(page.run("document.querySelectorAll('.plot .down, .plot .unmeasured').length") == 5, "the chart lacks a day's bar")
    page.audit("uptime")
    printed(page)
    page.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=t.dir)
    page.click("button", "Download CSV")
    file, expected = pathlib.Path(t.dir, f"uptime-{start:%Y-%m}.csv"), node.ctl("uptime", "last", "--csv").stdout
    wait_for(lambda: file.exists() and file.read_text() == expected, 30, "the download is not mailctl's CSV")

    page.click("button", "Other period")
    for label in ("First day", "Last day"):
        page.fill(label, f"{start - datetime.timedelta(days=1):%Y-%m-%d}")
    page.click("button", "Show report")
    for text in (MARKUP, "Target missed", "9 min 17 s over"):
        page.see(text)
    check(page.run("document.querySelectorAll('main img').length") == 0, "text was parsed as markup")
    console_balancers.run(page, node)
