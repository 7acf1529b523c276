"""The admin console in Chromium: the main tasks of each role on users, aliases, domains, directories, access and settings,
behind a load balancer whose node is killed midway."""
import json
import os
import re
import struct
import zlib

from scenarios import idn
from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns, zone_line
from support.ldap import BASE, SERVICE, SERVICE_PASSWORD, Slapd
from support.mail import Imap
from support.web import Balancer, Page, origin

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
        self.fill_all({"Email address": address, "Password": PASSWORD})
        self.button("Sign in")
        self.find("link", "Users")

    def offered(self, role):
        """The names of the screen's buttons or links."""
        self.settle()
        return {node["name"]["value"] for node in self.controls(role)} - {"Skip to content", "Sign out"}


def png():
    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
    pixels = zlib.compress((b"\0" + b"\x0a\x71\x63" * 32) * 32)
    header = struct.pack(">IIBBBBB", 32, 32, 8, 2, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


def first_administrator(c):
    c.open(c.url + c.ask_ctl("console", "link")["path"])
    c.fill_all({"Email address": ROOT, "Password": PASSWORD, "Repeat the password": PASSWORD})
    c.button("Continue")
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
        c.submit("Grant role", re.compile(re.escape(address) + r"\s+" + role))
    c.button("Create token")
    c.fill("Name", "dashboard")
    c.look("token-add")
    c.button("Create token")
    check(len(c.secret()) > 30, "no token is shown")
    c.look("access")
    check([(t["name"], t["role"]) for t in c.ask_ctl("token", "list")["tokens"]] == [("dashboard", "auditor")], "the token is not stored")
    c.button("Revoke the token dashboard")
    c.submit("Revoke token", "No API tokens")


def change_settings(c):
    c.go("Settings")
    c.fill("Search settings", "greylisting")
    c.see_no("audit.days")
    c.button("Change check.greylist")
    c.fill("Value", "soon")
    c.button("Save")
    c.see("expected a number from 0 to 3600")
    c.fill("Value", "300")
    c.submit("Save", "Default: 0")
    check(c.ask_ctl("settings", "get", "check.greylist")["value"] == "300", "the setting is not stored")
    c.fill("Search settings", "queue.routes")
    c.button("Change queue.routes")
    c.until("Boolean(document.querySelector('dialog textarea'))", "a setting of several lines has a field of one")
    c.button("Cancel")
    c.fill("Search settings", "check.")
    c.see("check.dmarc")
    c.look("settings")


def advice(c):
    """Advice for mailctl is left out, but not a note whose addresses resemble it."""
    texts = {"see: mailctl user list": True, "Run `mailctl status`.": True, "use --prefix, or wait": True, "(--days=3)": True,
             "ann@xn--bcher-kva.example is on hold": False, "mailctl@example.org is on hold": False, "to --x@example.org": False}
    found = c.run(f"import('/assets/lib/components.js').then(m => {json.dumps(list(texts))}.map(m.isForCommandLine))")
    check(found == list(texts.values()), f"{found} for {list(texts)}")


def internationalized(c):
    """The console follows the rules that the scenario idn checks in mailctl."""
    found = c.run(f"import('/assets/lib/idn.js').then(m => {json.dumps(list(idn.READABLE))}.map(m.readable))")
    check(found == list(idn.READABLE.values()), f"{found} for {list(idn.READABLE)}")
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
    check(c.offered("button") == {"Change postmaster", "Change the action for forged mail"}, f"buttons: {c.offered('button')}")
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
    c.fill_all({"Subject": MARKUP, "Message": "Back in January.\nAsk Ann.", "End (UTC)": "2099-01-08"})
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
    c.submit("Set password", "App password Tablet")
    c.submit("Revoke them", "No app passwords")
    Imap(c.node, ANN, NEW_PASSWORD).close()
    c.go("Overview")
    check(c.offered("button") == {"Lock"}, f"buttons: {c.offered('button')}")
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


def auditor(c):
    c.sign_in_as(AUDREY)
    for links in [("Users", BOB), ("Security",), ("Mail",), ("Sessions",), ("Aliases and lists",), ("Domains", DOMAIN), ("Branding",),
                  ("Directory", STAFF), ("Roles and tokens",), ("Settings",)]:
        c.go(*links)
        check(c.offered("button") == set() and not c.controls("alert"), f"{links}: {c.offered('button')}: {c.text()}")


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
        for step, *arguments in [(first_administrator,), (add_domain, dns), (add_users,), (survive_node_failure,), (grant_access,),
                                 (change_settings,), (advice,), (internationalized,), (connect_directory, slapd),
                                 (domain_administrator,), (helpdesk,), (auditor,), (without_role,)]:
            step(c, *arguments)
            t.say(step.__name__.replace("_", " "))
    c.check_clean()
