"""The admin console in Chromium: the main tasks of each role on users, aliases, domains, directories, access and settings,
behind a load balancer whose node is killed midway."""
import datetime
import json
import os
import re

from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns, zone_line
from support.idn_names import READABLE
from support.ldap import BASE, SERVICE, SERVICE_PASSWORD, Slapd
from support.mail import Imap, Smtp
from support.png import png
from support.smtp import send
from support.users import HASH
from support.web import Balancer, Page, origin
from support.web_logins import enroll_in_page, sign_in_with_code

DOMAIN, OTHER, STAFF = "example.org", "neighbour.example", "staff.example"
ROOT, EVE = f"root@{OTHER}", f"eve@{OTHER}"
ANN, BOB, DORA, HAL, AUDREY, TEAM = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "dora", "hal", "audrey", "team"))
ODD = f"o'neil/#?%&=@{DOMAIN}"  # means something in a URL
MARKUP = '<img src=x onerror="alert(1)"><b>Ann</b> &amp;'
NEW_PASSWORD = "seven quiet herons wade"
TABLE = "user,name,password,quota\n" + "".join(f"{user},{name},{password},1G\n" for user, name, password in [
    (DORA, "Dora Wong", PASSWORD), (HAL, "Hal Singh", PASSWORD), (AUDREY, "Audrey Koh", PASSWORD), (EVE, "Eve Ng", PASSWORD),
    (ODD, "Pat O'Neil", "")])


class Console(Page):
    def __init__(self, t, cluster):
        super().__init__(t, cluster)
        self.serving, self.node = cluster.follower(), cluster.leader()
        self.url = origin(Balancer(t, [self.serving, *(n for n in cluster.nodes if n is not self.serving)]))
        self.cluster, self.files = cluster, t.folder("files")

    def ask_ctl(self, *words):
        return json.loads(self.node.ctl(*words, "--json").stdout)

    def user(self, address):
        return self.ask_ctl("user", "show", address)

    def go(self, *links):
        for name in links:
            self.click("link", name)
            self.run("new Promise(requestAnimationFrame)")  # the screen changes in a task after the click

    def button(self, name):
        self.click("button", name)

    def fill_all(self, fields):
        for label, text in fields.items():
            self.fill(label, text)

    def submit(self, name, done):
        """Submits the open dialog, and waits for the confirmation and for what the screen loads again."""
        self.button(name)
        self.see(done)
        self.settle()

    def settle(self):
        self.until("!document.querySelector('[aria-busy=true], .loading')", "the screen is still busy")

    def secret(self):
        """What the open dialog offers to copy. Closes it."""
        text = self.until("document.querySelector('dialog .copyable code')?.textContent", "no dialog shows a secret")
        self.button("Close")
        return text

    def upload(self, label, name, content):
        path = os.path.join(self.files, name)
        with open(path, "wb") as f:
            f.write(content)
        self.choose_file(label, path)

    def look(self, name):
        """Audits a screen, on which no text may have become markup."""
        self.settle()
        check(self.run("document.querySelectorAll('img[src=x], b').length") == 0, f"{name}: text became markup")
        self.audit(f"console-{name}")

    def sign_in_as(self, address):
        self.button("Sign out")
        sign_in_with_code(self, self.node, address)
        self.find("link", "Users")

    def offered(self, role):
        """The names of the screen's buttons or links."""
        self.settle()
        return {node["name"]["value"] for node in self.controls(role)} - {"Skip to content", "Sign out"}


def first_administrator(c):
    c.open(c.url + c.ask_ctl("console", "link")["path"])
    c.fill_all({"Email address": ROOT, "Password": PASSWORD, "Repeat the password": PASSWORD})
    c.button("Continue")
    enroll_in_page(c)
    c.find("link", "Settings")


def add_domain(c, dns):
    c.go("Domains")
    c.button("Add domain")
    c.fill("Domain", DOMAIN)
    c.button("Add domain")
    c.submit("Generate keys", "._domainkey.")
    for row in c.ask_ctl("domain", "dns", DOMAIN)["records"]:
        dns.records.update({name: [record] for name, record in zone_line(row["record"]).items() if "_domainkey" in name})
    c.button("Check again")
    rows = "[...document.querySelectorAll('.records tbody tr')].map(r => [...r.querySelectorAll('code, .badge')].map(e => e.textContent))"
    shown = wait_for(lambda: [row for row in c.run(rows) if row[-1] == "Correct" and "_domainkey" in row[0]], 60, lambda: f"{c.run(rows)}")
    published = {name: "".join(records[0][1:]) for name, records in dns.records.items()}
    check({name: value for name, value, _ in shown} == published, f"DKIM records: {shown}")
    check([f"_dmarc.{DOMAIN}", "Missing"] in [row[::2] for row in c.run(rows)], f"the DMARC record is not missing: {c.run(rows)}")
    c.look("domain-dns")

    c.go("Branding")
    c.button("Change branding")
    c.fill("Company name", MARKUP)
    c.upload("Logo", "logo.png", png())
    c.submit("Save", MARKUP)
    c.until("document.querySelector('img.logo')?.naturalWidth === 32", "the logo does not load")
    c.look("domain-branding")

    c.go("Overview")
    c.button("Change limits")
    c.fill_all({"Storage for all users": "50 GB", "Number of users": "25"})
    c.submit("Save", "0 of 25")
    limits = c.ask_ctl("domain", "limit", DOMAIN)
    check((limits["quota"], limits["max_users"], limits["rate"]) == (50 << 30, 25, 0), f"limits: {limits}")
    c.button("Change the action for forged mail")
    c.select("Action", "Deliver to Junk")
    c.fill("Exceptions", "Mailer.Example, 192.0.2.7")
    c.submit("Save", "mailer.example, 192.0.2.7/32")
    spoofing = c.ask_ctl("domain", "spoofing", DOMAIN)
    check(spoofing["action"] == "junk", f"spoofing: {spoofing}")
    c.look("domain")


def add_users(c):
    c.go("Users")
    c.button("Add user")
    c.fill_all({"Email address": ANN, "Display name": MARKUP, "Storage quota": "2 GB", "Password": "short", "Repeat the password": "short"})
    c.button("Add user")
    c.find("alert")
    c.look("user-add")
    c.fill_all({"Password": PASSWORD, "Repeat the password": PASSWORD})
    c.submit("Add user", "0 B of 2.0 GiB")
    c.see(MARKUP)
    c.look("user")
    c.see(re.compile(r"Retention\s+\d+ days \(default\)"))
    c.button("Change retention")
    c.fill("Days", "1")
    c.button("Save")
    c.see("Deleted mail can be restored for a shorter time")
    c.look("preview")
    c.press("Escape")
    c.see("Nothing was changed")
    check(not c.user(ANN)["retention_own"], "the retention is changed although the question was canceled")
    c.button("Save")
    c.button("Make the change")
    c.see("Saved the retention period")
    c.settle()
    check(c.user(ANN)["retention_days"] == 1, f"the retention is not changed: {c.user(ANN)}")
    c.button("Place on hold")
    c.submit("Place on hold", "Release hold")
    check(c.user(ANN)["held"], "the user is not on legal hold")

    c.go("Import users")
    c.fill("Or paste the table", "user,quota\nnew@unknown.example,1G")
    c.submit("Preview", "The file has 1 error")
    c.see("table:2: new@unknown.example: no such domain: add it under Domains first")
    c.fill("Or paste the table", "")
    c.upload("CSV file", "a; add it with mailctl b.csv", f"user,password\nnew@{DOMAIN},short\n".encode())
    c.submit("Preview", f"a; add it with mailctl b.csv:2: new@{DOMAIN}: ")
    c.upload("CSV file", "users.csv", TABLE.encode("utf-16"))
    c.submit("Preview", "Nothing has been changed yet")
    check(len(c.ask_ctl("user", "list")["users"]) == 2, "the preview added users")
    rows = c.run("[...document.querySelectorAll('tbody tr')].map(row => [...row.cells].map(cell => cell.textContent))")
    check(["Add user", ODD, "quota 1G, generated password"] in rows, f"the preview shows {rows}")
    c.look("import-preview")
    c.submit(re.compile(r"Make \d+ changes"), "Import complete")
    c.look("import-done")
    Imap(c.node, ODD, c.run("document.querySelector('td code').textContent")).close()


def joiner_and_leaver(c):
    lee, renamed, desk = (f"{name}@{DOMAIN}" for name in ("lee", "lee.tan", "desk"))
    soon, later = (str(datetime.date.today() + datetime.timedelta(days)) for days in (30, 90))
    c.go("Users", "Import users")
    c.fill("Or paste the table", f"user,password,aliases\n{lee},{PASSWORD},lt@{DOMAIN}\n")
    c.submit("Preview", f"lt@{DOMAIN}")
    c.submit("Make 2 changes", "Import complete")
    c.node.ctl("alias", "add", f"payroll@{DOMAIN}", lee, DORA)
    c.button("Import another file")
    c.fill("Or paste the table", f"user,quota\n{lee},1K\n")
    c.submit("Preview", f"1 user: {lee}")
    c.look("import-effects")
    c.go("Users")
    c.button("Add shared mailbox")
    c.fill_all({"Email address": desk, "Members": f"{lee}\n{DORA}"})
    c.look("shared-add")
    c.submit("Add shared mailbox", "Manage its members")
    c.look("shared")

    c.go("Users", lee)
    for text in "Member of", f"payroll@{DOMAIN}", "May send as", desk:
        c.see(text)
    c.look("user-references")
    c.button("Rename user")
    c.fill_all({"New address": renamed, "Last day on which the old address logs in": soon})
    c.look("user-rename")
    c.submit("Rename", "logs in for the chosen time")
    c.button("Close")
    c.find("heading", renamed)
    imap = Imap(c.node, lee)
    imap.append("INBOX", b"Subject: =Payroll\r\n\r\nText\r\n")
    imap.close()

    c.button("Offboard user")
    c.fill_all({"Hand the mailbox to": DORA, "Forward new mail to": DORA, "Automatic reply": "Lee has left.",
                "Last day of forward and reply": soon, "Delete the account after": later})
    c.tick("Do not delete before the mail is exported")
    c.look("leaver-dialog")
    c.submit("Offboard", "The colleague must copy")
    c.submit("Close", "The deletion waits for a complete export")
    c.look("leaver")
    downloads = os.path.join(c.files, "downloads")
    os.mkdir(downloads)
    c.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=downloads)
    c.button("Download the mail")
    c.submit("Download", "until you confirm")
    wait_for(lambda: os.listdir(downloads) == [f"{renamed}.zip"], 60, lambda: f"downloaded: {os.listdir(downloads)}")
    c.look("leaver-downloaded")
    c.go("Access")
    c.button("List the messages")
    c.see("=Payroll")
    c.look("user-access-messages")
    c.button("Export CSV")
    exported = os.path.join(downloads, f"access-{renamed}.csv")
    wait_for(lambda: os.path.exists(exported) and '"\'=Payroll"' in open(exported).read(), 60, "the list of messages is not exported")
    c.go("Overview")
    c.button("Refuse new mail")
    c.submit("Refuse mail", "New mail is refused")
    c.see_no("Refuse new mail")
    c.button("Confirm the download")
    c.submit("It is saved", "The export is complete")
    c.see_no("The deletion waits")
    check(c.user(renamed)["state"] == "locked", f"the confirmation lifts the refusal: {c.user(renamed)}")
    leaver = c.user(renamed)["leaver"]
    check((leaver["handed_to"], leaver["lists"], leaver["replies"]) == ([DORA], [f"payroll@{DOMAIN}"], True), leaver)
    c.go("Users")
    c.see("Leaver")
    c.look("users-kinds")
    c.go(renamed)
    c.button("Reinstate user")
    c.submit("Reinstate", "Offboard user")
    Imap(c.node, renamed).close()
    for kind, address in [("alias", f"payroll@{DOMAIN}"), ("alias", f"lt@{DOMAIN}"), ("alias", lee), ("user", renamed), ("user", desk)]:
        c.node.ctl(kind, "remove", address, "--yes")


def survive_node_failure(c):
    c.go("Users")
    c.see(DORA)
    c.serving.kill()
    c.fill("Search users", "o'NEIL")
    c.see_no(DORA)
    c.go(ODD)
    c.button("Remove user")
    c.fill(f"Type {ODD} to confirm", ODD)
    c.button("Remove user")
    c.see(f"Could not reach {c.serving.name}")
    c.submit("Close", DORA)
    check(ODD not in c.node.ctl("user", "list").stdout, "the user was not removed")
    c.serving.start()
    c.cluster.wait_well()


def grant_access(c):
    c.go("Roles and tokens")
    for address, role, domain in (DORA, "Domain administrator", DOMAIN), (HAL, "Helpdesk", ""), (AUDREY, "Auditor", ""):
        c.button("Grant role")
        c.fill_all({"User": address, "Domains": domain})
        c.select("Role", role)
        c.submit("Grant role", "The role needs a second factor")
        c.submit("Close", re.compile(re.escape(address) + r"\s+" + role))
    c.button("Create token")
    c.fill("Name", "dashboard")
    c.look("token-add")
    c.button("Create token")
    check(len(c.secret()) > 30, "no token is shown")
    c.look("access")
    check([(t["name"], t["role"]) for t in c.ask_ctl("token", "list")["tokens"]] == [("dashboard", "auditor")], "the token is not stored")
    c.button("For a program: dashboard")
    c.submit("Make it a program's", "A program")
    wait_for(lambda: c.ask_ctl("token", "list")["tokens"][0]["kind"] == "program", 30, "the token is still personal")
    c.button("Revoke the token dashboard")
    c.submit("Revoke token", "No API tokens")


def change_settings(c):
    c.go("Domains", DOMAIN)
    c.button("Suspend domain")
    c.see(re.compile(r"Logins are refused.*\s+\d+ users: "))
    c.look("domain-suspend")
    c.button("Cancel")
    c.go("Settings")
    c.fill("Search settings", "greylisting")
    c.see_no("audit.days")
    c.see(re.compile(r"seconds\s+Default: 0"))
    c.fill("Greylisting delay", "soon")
    c.fill("Search settings", "DMARC")
    c.select("Send DMARC reports", "Yes")
    c.submit("Save Inbound checks", "Saved 1 of 2 settings")
    c.see("expected a number from 0 to 3600")
    c.look("settings-refused")
    c.fill("Greylisting delay", "300")
    c.submit("Save Inbound checks", "Saved 1 setting.")
    stored = [c.ask_ctl("settings", "get", name)["value"] for name in ("check.greylist", "check.dmarc_reports")]
    check(stored == ["300", "yes"], f"the settings are {stored}")
    c.fill("Search settings", "")
    c.select("Group", "Retention and journaling")
    c.see_no("check.dmarc")
    c.fill("Keep deleted mail for", "0")
    c.button("Save Retention and journaling")
    c.see("Make this change?")
    c.submit("Cancel", "Nothing was changed")
    c.button("Discard the changes to Retention and journaling")
    check(c.value("Keep deleted mail for") == c.ask_ctl("settings", "get", "deleted.days")["value"] == "", "a canceled change was made")
    c.select("Group", "Users and mailboxes")
    c.fill("Highest quota that the helpdesk can give", "5 GB")
    c.submit("Save Users and mailboxes", "Saved 1 setting.")
    c.look("settings")
    fields = c.run("Object.fromEntries([...document.querySelectorAll('.setting [name]')].map(e => [e.name, e.localName]))")
    missing = {row["name"] for row in c.ask_ctl("settings", "list")["settings"]} - set(fields)
    check(not missing and fields["queue.routes"] == "textarea", f"no field for {missing}: {fields}")


def act_on_selection(c):
    temps = [f"temp{i:02}@{OTHER}" for i in range(53)]  # more than a page
    c.node.ctl("apply", "-", text="".join(json.dumps({"user": user, "hash": HASH}) + "\n" for user in temps))
    send(Smtp(c.node, "lmtp"), "sender@example.net", [temps[52]], b"Subject: large\r\n\r\n" + b"0123456789\r\n" * 9000)
    c.go("Users")
    c.select("Sort", "Largest first")
    c.until(f"document.querySelector('tbody a')?.textContent === '{temps[52]}'", "the largest account is not the first")
    c.fill("Search users", "temp")
    c.see("The first 50 of 53 accounts")
    c.button("Show more")
    c.until("document.querySelectorAll('tbody tr').length === 53", "the second page is missing")
    c.button("Select all")
    c.see("53 selected")
    c.button("Set quota")
    c.fill("Storage quota", "3 GB")
    c.button("Continue")
    c.submit("Set the quota of 53 users", "Set the quota of 53 users.")
    quotas = [row["quota"] for row in c.ask_ctl("user", "list", "--search", "temp")["users"]]
    check(quotas == [3 << 30] * 53, f"quotas: {quotas}")

    c.node.ctl("user", "lock", temps[0], "--refuse-mail")
    c.fill("Search users", OTHER)
    for user in ROOT, *temps[:3]:
        c.tick(f"Select {user}")
    c.look("users-selection")
    c.button("Lock")
    c.button("Continue")
    c.see(re.compile(r"Lock 2 users\?.*2 users: temp01.*own account.*stricter lock", re.S))
    c.look("users-confirm")
    c.submit("Lock 2 users", "Locked 2 users.")
    states = [c.user(user)["state"] for user in (ROOT, *temps[:3])]
    check(states == ["active", "locked", "no-login", "no-login"], f"states: {states}")

    c.button("Clear the selection")
    c.select("Show", "Locked")
    c.see_no(temps[3])
    c.node.ctl("user", "hold", temps[1])
    c.button("Select all")
    c.button("Remove")
    c.fill("Type 2 to confirm", "2")
    c.button("Remove 2 users")
    c.see(re.compile(rf"Removed 1 of 2 users\.\s+Failed: 1\s+{temps[1]}\s+.*hold"))
    c.look("users-report")
    c.button("Close")
    c.see_no(temps[2])
    c.see("1 selected")


def advice(c):
    """Advice for mailctl is left out, but not a note whose addresses resemble it."""
    texts = {"see: mailctl user list": True, "Run `mailctl status`.": True, "use --prefix, or wait": True, "(--days=3)": True,
             "ann@xn--bcher-kva.example is on hold": False, "mailctl@example.org is on hold": False, "to --x@example.org": False}
    found = c.run(f"import('/assets/lib/components.js').then(m => {json.dumps(list(texts))}.map(m.isForCommandLine))")
    check(found == list(texts.values()), f"{found} for {list(texts)}")


def networks(c):
    c.go("Domains", OTHER)
    c.button("Change allowed networks")
    c.fill("All logins", "192.0.2.0/24, 2001:db8::/48")
    c.button("Save")
    c.see("You lock yourself out")
    c.button("Cancel")
    c.fill("Webmail, self-service and console", "any")
    c.button("Save")
    c.see("Logins from other networks are refused")
    c.submit("Make the change", "Saved the networks.")
    c.see("192.0.2.0/24, 2001:db8::/48")
    c.look("networks")
    c.button("Change allowed networks")
    c.fill_all({"All logins": "", "Webmail, self-service and console": ""})
    c.submit("Save", "Saved the networks.")
    c.see_no("192.0.2.0/24")


def internationalized(c):
    """The console follows the rules that the scenario idn checks in mailctl."""
    found = c.run(f"import('/assets/lib/idn.js').then(m => {json.dumps(list(READABLE))}.map(m.readable))")
    check(found == list(READABLE.values()), f"{found} for {list(READABLE)}")
    c.node.ctl("domain", "add", "bücher.example")
    c.go("Domains", "bücher.example")
    c.find("heading", "bücher.example")
    c.go("DNS and DKIM")
    c.see("_dmarc.xn--bcher-kva.example")
    c.go("Domains")
    c.node.ctl("domain", "remove", "bücher.example", "--yes")


def connect_directory(c, slapd):
    c.node.ctl("domain", "add", STAFF)
    slapd.add_user("sam", f"sam@{STAFF}", cn=MARKUP)
    c.go("Directory", STAFF)
    c.button("Connect a directory")
    c.select("Kind of directory", "OpenLDAP")
    c.fill_all({"Servers": slapd.tls_url, "Base DN": BASE, "Service account": SERVICE, "Password of the service account": SERVICE_PASSWORD,
                "Seconds between syncs": "0"})
    c.choose_file("CA certificates", slapd.ca)
    c.choose_file("Client certificate", slapd.dir + "/client.pem")
    c.choose_file("Key of the client certificate", slapd.dir + "/client.key")
    c.submit("Save", "Only by hand")
    c.see("CN=Directory client, valid until")
    c.button("Test the directory")
    c.see("The test passed")
    c.look("directory-test")
    c.button("Close")
    c.submit("Preview sync", f"sam@{STAFF}")
    check(c.ask_ctl("user", "list", STAFF)["users"] == [], "the preview added users")
    c.submit("Sync now", "Sync complete")
    check(c.user(f"sam@{STAFF}")["source"] == "directory", "the sync did not add the user")

    c.button("Set up single sign-on")
    c.fill_all({"Issuer URL": f"https://sso.{STAFF}", "Audiences": "mail"})
    c.submit("Save", "User claim")
    check(c.ask_ctl("oidc", "show", STAFF)["audiences"] == ["mail"], "the provider is not stored")
    c.look("directory-domain")
    c.go("Directory")
    c.see("In sync")
    c.look("directory")
    c.go("Domains")
    c.see(STAFF)
    c.look("domains")


def domain_administrator(c):
    c.sign_in_as(DORA)
    check(not {"Settings", "Backups"} & c.offered("link"), f"links: {c.offered('link')}")
    c.go("Domains", DOMAIN)
    check(c.offered("button") == {"Change postmaster", "Change the action for forged mail", "Change the action for impostors"},
          f"buttons: {c.offered('button')}")
    c.go("Users")
    c.see(ANN)
    check(OTHER not in c.text() and STAFF not in c.text(), "another domain is shown")
    c.tab_to("button", "Invite user")
    c.press("Enter")
    c.type(f"robert@{DOMAIN}")
    c.press("Enter")
    check("/account/#/link/" in c.secret(), "no invitation link is shown")
    c.button("Change quota")
    c.fill("Storage quota", "10")
    check(c.run("document.activeElement.validationMessage").startswith("Enter a size"), "a size without a unit is accepted")
    c.fill("Storage quota", "1,5 GB")
    c.submit("Save", "0 B of 1.5 GiB")
    c.button("Rename user")
    c.fill("New address", BOB)
    c.tick("Keep the old address as an alias", False)
    c.button("Rename")
    c.button("Make the change")
    c.see(f"The login name is now {BOB}")
    c.button("Close")
    c.find("heading", BOB)

    c.go("Mail")
    c.button("Set up forwarding")
    c.fill("Forward to", ANN)
    c.submit("Save", "Keeps a copy")
    c.button("Set up a reply")
    c.fill_all({"Subject": MARKUP, "Message": "Back in January.\nAsk Ann.", "Last day": "2099-01-08"})
    c.submit("Save", "Ask Ann.")
    c.button("Share mailboxes")
    c.fill("Members", ANN)
    c.tick("Read only")
    c.submit("Share", "Shared the mailboxes")
    c.look("user-mail")
    check((c.user(BOB)["forward"], c.user(BOB)["vacation"]) == ([ANN], "on"), f"user: {c.user(BOB)}")
    check([(s["member"], s["may"]) for s in c.ask_ctl("share", "list", BOB)["shares"]] == [(ANN, "read")], "the share is not stored")

    c.go("Aliases and lists")
    c.see("No aliases yet")
    c.button("Add alias")
    c.fill_all({"Address": TEAM, "Members": f"Ann Tan <{ANN}>, {HAL}"})
    c.look("alias-add")
    c.submit("Add alias", "Who may send as it")
    c.fill("New member", "e")  # also in the other customer's Eve
    suggested = c.until("[...document.querySelectorAll('datalist option')].map(o => o.value).join(' ')", "no address is suggested")
    check(all(address.endswith(f"@{DOMAIN}") for address in suggested.split()), f"suggested: {suggested}")
    c.fill("New member", BOB)
    c.button("Add member")
    c.find("button", f"Remove {BOB} from members")
    c.button(f"Remove {HAL} from members")
    c.see_no(HAL)
    c.button("Restrict senders")
    c.submit("Restrict", "Open to anyone")
    c.fill("Address, members or domain", DORA)
    c.button("Add sender")
    c.find("button", f"Remove {DORA} from senders")
    c.look("alias-page")
    c.go("Aliases and lists")
    c.button("Add alias")
    c.fill_all({"Address": TEAM.upper(), "Members": DORA})
    c.submit("Add alias", "already exists")
    c.button("Cancel")
    c.look("aliases")
    alias = c.ask_ctl("alias", "list", DOMAIN)["aliases"][0]
    check([set(alias[key]) for key in ("targets", "senders", "send_as")] == [{ANN, BOB}, {"members", DORA}, {"members"}], f"{alias}")
    c.button(f"Remove {TEAM}")
    c.press("Enter")  # Cancel has the focus
    c.settle()
    check(len(c.ask_ctl("alias", "list", DOMAIN)["aliases"]) == 1, "the alias was removed without confirmation")


def helpdesk(c):
    c.node.ctl("user", "app-password", "add", ANN, "Old phone")
    imap = Imap(c.node, ANN, PASSWORD)
    c.sign_in_as(HAL)
    c.go("Users")
    c.see(MARKUP)
    c.look("users")
    c.select("Domain", DOMAIN)
    c.see_no(EVE)
    c.go(ANN, "Sessions")
    c.find("button", "Disconnect all")
    c.look("user-sessions")
    imap.close()
    c.go("Access")
    c.see("logins: ")
    c.look("user-access")
    c.go("Security")
    c.see("Old phone")
    c.look("user-security")
    check(c.offered("button") == {"Create reset link", "Set password", "Secure account", "Revoke Old phone"},
          f"buttons: {c.offered('button')}")
    c.button("Revoke Old phone")
    c.submit("Revoke", "No app passwords")
    c.node.ctl("user", "app-password", "add", ANN, "Tablet")
    c.button("Set password")
    c.fill_all({"Password": NEW_PASSWORD, "Repeat the password": NEW_PASSWORD})
    c.submit("Set password", "No app passwords")
    Imap(c.node, ANN, NEW_PASSWORD).close()
    c.go("Overview")
    check(c.offered("button") == {"Lock", "Raise quota"}, f"buttons: {c.offered('button')}")
    c.button("Raise quota")
    c.fill("Storage quota", "6 GB")
    c.submit("Save", "to at most 5G")
    c.look("user-raise-quota")
    c.fill("Storage quota", "5 GB")
    c.submit("Save", "of 5.0 GiB")
    c.button("Lock")
    c.submit("Lock", "Unlock")
    check(c.user(ANN)["state"] == "no-login", "the user is not locked")
    c.submit("Unlock", "Active")
    c.go("Security")
    c.button("Secure account")
    c.submit("Secure", "Then unlock the user")
    c.look("user-secured")
    c.button("Close")
    c.go("Overview")
    c.see("the account is locked")
    c.node.ctl("user", "passwd", ANN, "--password-stdin", text=NEW_PASSWORD + "\n")
    c.submit("Unlock", "Active")
    c.go("Users", DORA)
    c.see("role is not below yours")
    check(c.offered("button") == set(), f"buttons: {c.offered('button')}")


def rooms(c):
    room = f"orchid@{DOMAIN}"
    c.go("Rooms")
    c.button("Add a room")
    c.fill_all({"Address": room, "Name": "Orchid", "Seats": "8"})
    c.submit("Add room", "Room added")
    c.button(f"Edit {room}")
    c.select("Booking", "Needs approval")
    c.submit("Save", "Room saved")
    listed = c.ask_ctl("room", "list")["rooms"]
    check([(r["name"], r["capacity"], r["booking"]) for r in listed] == [("Orchid", 8, "manual")], f"rooms: {listed}")
    c.look("rooms")
    c.button(f"Managers of {room}")
    c.fill("User", DORA)
    c.button("Add")
    c.button(f"Remove {DORA} from managers")
    c.see("No managers")
    c.button("Close")
    c.button(f"Remove {room}")
    c.submit("Remove room", "No rooms yet")
    c.go("Users")
    c.button("Removed users")
    c.button(f"Reinstate {room}")
    c.look("removed-users")
    c.submit("Reinstate user", "Close")
    c.button("Close")
    check(c.ask_ctl("room", "list")["rooms"] == listed, "the room is not reinstated")
    c.node.ctl("room", "remove", room, "--yes")
    c.go("Users")
    c.button("Removed users")
    c.button(f"Erase {room}")
    c.fill(f"Type {room} to confirm", room)
    c.submit("Erase user", f"Erased {room}")
    check(room not in c.node.ctl("user", "removed", "list").stdout, "the room is not erased")


def auditor(c):
    c.sign_in_as(AUDREY)
    for links in [("Users", BOB), ("Security",), ("Mail",), ("Sessions",), ("Aliases and lists",), ("Domains", DOMAIN), ("Branding",),
                  ("Directory", STAFF), ("Roles and tokens",), ("Settings",)]:
        c.go(*links)
        check(c.offered("button") == set() and not c.controls("alert"), f"{links}: {c.offered('button')}: {c.text()}")
    c.go("Load balancers")
    c.see("The nodes expect no load balancer")


def without_role(c):
    check("Deleted mail" not in c.offered("link"), "an auditor is offered deleted mail")
    c.button("Sign out")
    c.fill_all({"Email address": ANN, "Password": NEW_PASSWORD})
    c.button("Sign in")
    c.see("You have no role here")
    c.look("without-role")
    c.go("Go to your mail account")
    c.find("link", "Out of office")


def run(t):
    dns = Dns()
    t.cleanups.append(dns.end)
    c = Console(t, t.cluster(settings=[f"queue.resolvers={dns.address}"]))
    with Slapd(t.folder("ldap")) as slapd:
        for step, *arguments in [(first_administrator,), (add_domain, dns), (add_users,), (joiner_and_leaver,), (survive_node_failure,),
                                 (grant_access,), (change_settings,), (act_on_selection,), (advice,), (networks,), (rooms,),
                                 (internationalized,), (connect_directory, slapd), (domain_administrator,), (helpdesk,), (auditor,),
                                 (without_role,)]:
            step(c, *arguments)
            t.say(step.__name__.replace("_", " "))
    c.check_clean()
