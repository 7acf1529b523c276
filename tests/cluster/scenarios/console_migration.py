"""A migration in the console: a failed check, progress, cutovers, the report and the end; and a job with several pages of users."""
import csv
import json
import pathlib
import re
import subprocess
import threading

from support.cluster import PASSWORD, check, wait_for
from support.providers import GoogleWorkspace, Microsoft365
from support.web import Page, origin
from support.web_logins import sign_in_with_code

DOMAIN, LARGE = "example.sg", "large.example"
USERS = ANN, BOB, CY, DI = [f"{name}@{DOMAIN}" for name in ("ann.lee", "bob.tan", "cy.wong", "di.kumar")]


def wait_states(page, *wanted):
    page.wait(lambda: page.run("[...document.querySelectorAll('td .badge')].map(e => e.textContent)") == list(wanted), f"not {wanted}")


def submit(page, name):
    page.click("button", name)
    page.wait(lambda: page.run("!document.querySelector('dialog form')"), f"{name} has no effect")


def checked(page, node, provider):
    node.ctl("user", "quota", DI, "20K", "--yes")
    page.see("Where is the mail now?")
    page.audit("migration-setup")
    page.click("button", "Microsoft 365")
    for label, value in (("Server", provider.url), ("Token endpoint", provider.token_uri), ("Directory (tenant) ID", provider.TENANT),
                         ("Application (client) ID", provider.CLIENT), ("Client secret", provider.SECRET),
                         ("Folders to leave out", "Old, old mail\n")):
        page.fill(label, value)
        check(page.value(label) == value, f"{label} was not filled in")
    page.audit("migration-source")
    submit(page, "Check")
    wait_states(page, "Checked", "Checked", "Checked", "Failed")
    page.select("State", "Failed")
    wait_states(page, "Failed")
    page.see("quota 20.0 KiB")
    page.select("State", "All states")


def copied(page, node, provider):
    gate = threading.Event()
    provider.on_download = lambda account, message: account.address == CY and account.requests > 8 and gate.wait(120)
    page.click("button", "Start copying")
    submit(page, "Start")
    page.click("button", f"Cut over {ANN}")
    submit(page, "Cut over")
    wait_states(page, "Cut over", "In step", "Copying", "Failed")
    page.see(re.compile(r"About .* left"))
    page.see(re.compile(r"[1-9]\d* of 20 messages"))
    page.audit("migration")
    gate.set()
    node.ctl("user", "quota", DI, "1G")
    page.click("button", "Start copying")
    page.fill("Users", DI)
    submit(page, "Start")
    wait_states(page, "Cut over", "In step", "In step", "In step")


def left_behind(page, provider):
    odd = provider.add(DI, "INBOX", oddity="refused")
    page.click("button", "Start copying")
    page.fill("Users", DI)
    submit(page, "Start")
    page.see("Leaves 1 item behind")
    page.click("button", "Left behind")
    page.see(f"Subject: {odd.subject}")
    submit(page, "Accept")
    wait_states(page, *["Cut over"] * 4)


def cut_over(t, page, provider):
    provider.add(BOB, "INBOX")
    page.click("button", "Compare both sides")
    page.see("1 missing here")
    page.click("button", "Cut over users")
    page.click("button", "Cut over")
    page.see("or name users or a group")
    page.fill("Group", f"sales@{DOMAIN}")
    submit(page, "Cut over")
    wait_states(page, "Cut over", "Cut over", "Cut over", "In step")
    page.click("button", "Cut over users")
    page.tick("All users")
    submit(page, "Cut over")
    wait_states(page, *["Cut over"] * 4)
    rows = report(t, page, DOMAIN)
    check([(r["user"], r["equal"], r["found"]) for r in rows] == [(u, "true", "21" if u == BOB else "20") for u in USERS], rows)
    left_behind(page, provider)
    page.click("button", "Finish")
    submit(page, "Finish")
    page.see("Revoke them")
    page.click("button", "Close")
    page.see("Where is the mail now?")


def report(t, page, domain):
    page.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=t.dir)
    page.click("button", "Download report")
    file = pathlib.Path(t.dir, f"migration-{domain}.csv")
    return wait_for(lambda: file.exists() and list(csv.DictReader(file.read_text().splitlines())), 30, "no report is saved")


def many_users(t, page, node, provider, other_url):
    """The provider does not answer, so that the users stay queued."""
    n, gate, key = 205 if t.quick else 3000, threading.Event(), pathlib.Path(t.dir, "key.json")
    provider.on_command = lambda account, command: gate.wait(120)
    key.write_text(json.dumps(provider.credentials()), encoding="utf-16")
    for user in add_users(node, LARGE, [f"u{i:04}@{LARGE}" for i in range(n)]):
        provider.account(user)
    page.click("link", "All domains")
    page.click("link", LARGE)
    page.click("button", "Google Workspace")
    page.fill("Server", provider.url)
    page.choose_file("Key file", str(key))
    submit(page, "Check")
    page.click("button", "Next page")
    page.see("u0200@")
    page.see_no("u0199@")
    page.fill("Search users", f"u{n - 1:04}")
    wait_states(page, "Checking")
    check(len(report(t, page, LARGE)) == n, "the report lacks users")
    page.click("button", "Change source")
    page.click("button", "Other IMAP server")
    for label, value in ("Server", other_url), ("Login", "%u*master"), ("Master password", PASSWORD):
        page.fill(label, value)
    submit(page, "Check")
    page.see(f"From {other_url}")
    page.click("button", "Stop migrating")
    submit(page, "Stop migrating")
    page.click("button", "Close")
    page.see("Where is the mail now?")
    gate.set()


def add_users(node, domain, users):
    node.ctl("domain", "add", domain)
    hashed = subprocess.check_output(["openssl", "passwd", "-6", PASSWORD], text=True).strip()
    node.ctl("user", "import", "-", text="user,hash\n" + "".join(f"{user},{hashed}\n" for user in users))
    return users


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
    node, (admin,) = cluster.nodes[0], cluster.add_users(1, "admin.example")
    node.ctl("role", "grant", admin, "administrator")
    add_users(node, DOMAIN, USERS)
    node.ctl("alias", "add", f"sales@{DOMAIN}", BOB, CY)
    page = Page(t, cluster)
    page.open(f"{origin(node)}/admin/")
    sign_in_with_code(page, node, admin)
    page.click("link", "Migration")
    page.click("link", DOMAIN)
    with Microsoft365() as microsoft, GoogleWorkspace() as google:
        for user in USERS:
            microsoft.populate(user, 20, size=2000)
            microsoft.add(user, "Old, old mail")
        checked(page, node, microsoft)
        copied(page, node, microsoft)
        cut_over(t, page, microsoft)
        many_users(t, page, node, google, microsoft.url)
