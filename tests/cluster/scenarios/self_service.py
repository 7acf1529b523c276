"""Self-service in Chromium: each task's effect is checked with imaplib, smtplib, oathtool and zbarimg, and each screen with axe-core."""
import base64
import contextlib
import email
import email.message
import email.policy
import email.utils
import imaplib
import json
import os
import re
import smtplib
import struct
import subprocess
import time
import urllib.parse
import urllib.request
import zlib

from support.checks import equal
from support.clock import Clock
from support.cluster import PASSWORD, Failure, check, wait_for
from support.dns import Dns
from support.managesieve import ManageSieve, literal, plain
from support.web import Page, origin

DOMAIN = "example.sg"
ANN, BOB, CAROL = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "carol"))
COMPANY = "Tan & Sons <Pte> Ltd"
SUBJECT = '<img src=x onerror=alert(1)> "Q3" \\ ${x} Übersicht'
FOLDER = '<b>"Bills"<b> \\ more'
FOREIGN = b'require "imap4flags";\r\nif header :contains "subject" "webmail" { addflag "Webmail"; }\r\n'
FRESH_S = 600  # how long a login allows sensitive changes


def logo():
    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
    pixels = zlib.compress((b"\0" + b"\xd9\x6c\x1e" * 32) * 32)
    header = struct.pack(">IIBBBBB", 32, 32, 8, 2, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


def quoted(name):
    return '"%s"' % re.sub(r'["\\]', r"\\\g<0>", name)


class World:
    def __init__(self, t):
        self.files = t.folder("files")
        self.clock, dns = Clock(self.files, t.preset), Dns({})
        t.cleanups.append(dns.end)
        self.cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"], env=self.clock.env)
        self.node, self.password = self.cluster.nodes[0], "ann's first long password"
        self.ctl = self.node.ctl
        self.ctl("domain", "add", DOMAIN)
        self.ctl("settings", "set", "check.trusted", "none")
        for user in (BOB, CAROL):
            self.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        with open(f"{self.files}/logo.png", "wb") as f:
            f.write(logo())
        self.ctl("domain", "branding", DOMAIN, "--company", COMPANY, "--logo-file", f.name)
        self.page = Page(t, self.cluster)
        self.page.ask("Emulation.setTimezoneOverride", timezoneId="Asia/Singapore")
        self.origin = origin(self.node)

    def json(self, *words):
        return json.loads(self.ctl(*words, "--json").stdout)

    def imap(self, user=ANN, password=None):
        client = imaplib.IMAP4_SSL("localhost", self.node.port["imaps"], ssl_context=self.cluster.tls, timeout=60)
        try:
            client.login(user, password or (self.password if user == ANN else PASSWORD))
        except imaplib.IMAP4.error:
            client.shutdown()
            raise
        return client

    def accepts(self, password):
        with contextlib.suppress(imaplib.IMAP4.error), self.imap(ANN, password):
            return True
        return False

    def mail(self, folder="INBOX", user=ANN):
        """The flags of each message, by subject."""
        with self.imap(user) as client:
            status, count = client.select(quoted(folder), readonly=True)
            parts = client.fetch("1:*", "(FLAGS BODY.PEEK[HEADER])")[1] if status == "OK" and int(count[0]) else []
        return {str(email.message_from_bytes(part[1], policy=email.policy.default)["Subject"]):
                {flag.decode() for flag in imaplib.ParseFlags(part[0])} - {"\\Recent"} for part in parts if isinstance(part, tuple)}

    def send(self, subject, sender="Sam Lee <sam@far.example>", size=100):
        """To Ann: by submission from a local user, otherwise as inbound mail."""
        message = email.message.EmailMessage()
        for name, value in (("From", sender), ("To", ANN), ("Subject", subject), ("Date", email.utils.formatdate()),
                            ("Message-ID", email.utils.make_msgid(domain="far.example"))):
            message[name] = value
        message.set_content("Some text.\n" * (size // 12))
        local = sender.endswith(DOMAIN)
        with (smtplib.SMTP_SSL("localhost", self.node.port["submissions"], "client.example", context=self.cluster.tls, timeout=60) if local
              else smtplib.SMTP("localhost", self.node.port["smtp"], "client.example", timeout=60)) as client:
            if local:
                client.login(sender, PASSWORD)
            client.send_message(message)

    def sieve(self):
        client = ManageSieve(self.node, tls=self.cluster.tls)
        client.ok(plain(ANN, self.password))
        return contextlib.closing(client)

    def age_login(self):
        self.clock.advance(FRESH_S + 1)
        self.page.until("fetch('/api/v1/session').then(r => r.json()).then(s => s.fresh === false)", "the login stays fresh")

    def code(self, secret, ahead_s=0):
        now = int(time.time() + self.clock.offset / 1e9) + ahead_s
        return subprocess.check_output(["oathtool", "--totp", "--base32", f"--now=@{now}", secret], text=True).strip()

    def go(self, title):
        self.page.click("link", title)
        self.page.wait(lambda: (self.page.focused() or [None])[0] == "heading", f"the focus is not on the heading of {title}")

    def audit(self, name):
        self.page.audit(f"account-{name}")

    def confirm(self, button):
        self.page.find("dialog")
        self.page.click("button", button)
        self.page.until("!document.querySelector('dialog')", f"the dialog stays open after {button}")

    def choose_password(self, password):
        self.page.fill("Password", password)
        self.page.fill("Repeat the password", password)
        self.page.click("button", "Continue")
        self.password = password


def invitation(w, page):
    link = w.origin + w.json("user", "invite", ANN, "--name", "Ann Tan", "--quota", "1M")["path"]
    page.open(link)
    page.see(f"Choose a password for {ANN}")
    page.see(COMPANY)
    page.until("document.querySelector('img').naturalWidth === 32", "the logo is not shown")
    w.audit("invitation")
    w.choose_password(w.password)
    page.see("You have no mail yet")
    check(w.accepts(w.password), "IMAP refuses the chosen password")
    page.open(link)
    page.see("This link is no longer valid")
    page.click("button", "Go to sign-in")
    page.see("Ann Tan")


def client_setup(w, page):
    w.ctl("settings", "set", "clients.server", "mail.example")
    w.go("Set up a device")
    page.see(re.compile(rf"Incoming mail \(IMAP\)\s+Server\s+mail\.example\s+Port\s+{w.node.port['imaps']}\s+Security\s+SSL/TLS"))
    page.see(f"{w.origin}/dav/")
    check(not page.controls("link", "Open webmail"), "a link to webmail on a port that has none")
    w.audit("setup")
    url = page.call_on(page.find("link", "Download profile"), "function () { return this.href; }")
    with urllib.request.urlopen(url, context=w.cluster.tls, timeout=60) as response:
        check(ANN.encode() in response.read(), "the profile is not Ann's")


def out_of_office(w, page):
    page.run("""{  // the screen's first request is lost, and its repetition fails
        const real = fetch, failure = new Response('{"code": "io", "detail": "the disk has failed"}', {status: 500});
        const answers = [() => Promise.reject(new TypeError("lost")), async () => failure];
        window.fetch = (url, options) => (url.endsWith("/vacation") && answers.shift() || real)(url, options);
    }""")
    w.go("Out of office")
    page.see("The disk has failed.")
    w.audit("error")
    page.click("button", "Try again")
    page.fill("Last day", "2020-01-01")
    page.fill("Subject", SUBJECT)
    page.fill("Message", "I am away.\nAsk Bob.")
    page.click("button", "Turn on")
    page.see("The last day is in the past.")
    page.fill("Last day", "2090-03-31")
    page.click("button", "Turn on")
    page.see("Your reply is on through Friday, March 31, 2090.")
    equal(w.json("user", "vacation", ANN)["until"], "2090-03-31 16:00")  # midnight in Singapore
    equal((page.value("Last day"), page.value("Subject")), ("2090-03-31", SUBJECT))
    w.audit("out-of-office")
    w.send("Lunch?", sender=BOB)
    wait_for(lambda: SUBJECT in w.mail(user=BOB), 60, "Bob gets no reply")
    page.click("button", "Turn off")
    w.confirm("Turn off")
    page.see("Your reply is off.")
    equal(w.json("user", "vacation", ANN)["state"], "off")


def forwarding(w, page):
    """Also re-authentication: the login is no longer fresh."""
    w.ctl("settings", "set", "sieve.redirect", "local")
    w.go("Forwarding")
    page.fill("Forward to", "ann@far.example")
    page.click("button", "Start forwarding")
    page.see("Your organization does not allow you to forward mail there.")
    page.fill("Forward to", CAROL)
    w.age_login()
    page.click("button", "Start forwarding")
    page.find("dialog", "Confirm your identity")
    page.press("Escape")
    page.see("Nothing was changed")
    equal(w.json("user", "forward", ANN)["state"], "off")
    page.click("button", "Start forwarding")
    page.fill("Your password", w.password)
    w.audit("reauthenticate")
    page.click("button", "Confirm")
    page.see(f"Your mail is forwarded to {CAROL}. You keep a copy.")
    w.audit("forwarding")
    w.send("For both")
    check("For both" in w.mail() and "For both" in w.mail(user=CAROL), "the message is not forwarded with a copy")
    page.click("button", "Stop forwarding")
    w.confirm("Stop forwarding")
    page.see("Forwarding is off.")


def new_filter(page, name, part, comparison, value):
    page.click("button", "New filter")
    page.fill("Name", name)
    page.select("Part of the message", part)
    page.select("Comparison", comparison)
    page.fill("Value", value)


def filters(w, page):
    w.go("Filters")
    page.see("You have no filters")
    new_filter(page, "Bills ] <i>", "Subject", "contains", SUBJECT.lower())
    page.select("Folder", "New folder…")
    page.fill("Name of the new folder", FOLDER)
    page.tick("Mark it as read")
    w.confirm("Save")
    page.see(f"If the subject contains “{SUBJECT.lower()}”: move to “{FOLDER}”, mark as read.")
    new_filter(page, "Large", "Size", "is larger than", "100 KB")
    page.select("Action", "Leave it in the inbox")
    page.tick("Flag it")
    page.fill("Also forward it to", CAROL)
    w.confirm("Save")
    page.see(f"If the size is larger than 100 KB: flag, forward to {CAROL}.")
    new_filter(page, "Offers", "Sender", "is exactly", "offers@far.example")
    page.click("button", "Add a condition")
    page.press("ArrowDown", "Tab", "ArrowDown", "Tab")
    page.type("ann@")
    page.select("The message meets", "Any of these conditions")
    page.select("Action", "Discard it")
    w.audit("filter-editor")
    w.confirm("Save")
    page.see("If the sender is exactly “offers@far.example” or the recipient does not contain “ann@”: discard.")
    w.audit("filters")

    w.send(f"Re: {SUBJECT}", size=150_000)
    w.send("Photos", size=150_000)
    w.send("Buy now", sender="Offers <offers@far.example>")
    equal(w.mail(FOLDER), {f"Re: {SUBJECT}": {"\\Seen"}})
    equal(w.mail(), {"Lunch?": set(), "For both": set(), "Photos": {"\\Flagged"}})
    equal(set(w.mail(user=CAROL)), {"For both", "Photos"})
    page.click("button", "Up: Large")
    page.find("button", "Up: Bills ] <i>")
    w.send(f"Fwd: {SUBJECT}", size=150_000)
    equal(w.mail()[f"Fwd: {SUBJECT}"], {"\\Flagged"})
    page.click("button", "Edit: Offers")
    page.select("Action", "Leave it in the inbox")
    w.confirm("Save")
    page.see_no("discard.")
    w.send("Buy later", sender="offers@far.example")
    check("Buy later" in w.mail(), "the edited filter still discards")
    page.click("button", "Delete: Offers")
    w.confirm("Delete")
    page.see_no("Offers")
    w.go("Forwarding")
    page.see(f"Your filters send some mail to {CAROL}.")
    w.go("Filters")


def foreign_scripts(w, page):
    def roles():
        return {script["name"]: script["role"] for script in w.json("sieve", "list", ANN)["scripts"]}

    # Our script is edited elsewhere while the dialog is open.
    page.click("button", "Edit: Large")
    with w.sieve() as client:
        edited = client.script(b"account-filters") + b"# my own note\r\n"
        client.ok(b'PUTSCRIPT "account-filters" ' + literal(edited))
    page.click("button", "Save")
    page.see("Your filters were changed in another window or app")
    page.reload()
    page.see("The filter set “account-filters” was made or edited somewhere else")
    check(not page.controls("button", "New filter"), "a script that was edited elsewhere can be changed")

    with w.sieve() as client:
        client.ok(b'PUTSCRIPT "roundcube" ' + literal(FOREIGN))
        client.ok(b'SETACTIVE "roundcube"')
    page.reload()
    page.see("The filter set “roundcube”")
    w.audit("filters-foreign")
    page.click("button", "View roundcube")
    page.see('addflag "Webmail"')
    w.confirm("Close")
    equal(roles(), {"account-filters": "none", "roundcube": "active"})
    page.click("button", "Use this page instead")
    w.confirm("Turn off")
    new_filter(page, "Bob", "Sender", "contains", "bob")
    page.select("Folder", FOLDER)
    w.confirm("Save")
    equal(roles(), {"account-filters": "none", "account-filters-2": "active", "roundcube": "none"})
    with w.sieve() as client:
        equal((client.script(b"account-filters"), client.script(b"roundcube")), (edited, FOREIGN))


def senders(w, page):
    w.go("Blocked senders")
    page.click("button", "Block a sender")
    page.fill("Address or domain", "com")
    page.click("button", "Block")
    page.see("Enter an address such as")
    page.fill("Address or domain", "@spam.example")
    w.confirm("Block")
    page.find("button", "Remove spam.example")
    page.click("button", "Allow a sender")
    page.fill("Address or domain", "news@partner.example")
    w.confirm("Allow")
    page.find("button", "Remove news@partner.example")
    page.click("button", "Trust a sender")
    page.fill("Address or domain", "lists.example")
    w.confirm("Trust")
    page.find("button", "Remove lists.example")
    w.audit("senders")
    equal({e["sender"]: e["action"] for e in w.json("sender", "list", "--for", ANN)["entries"]},
          {"spam.example": "block", "news@partner.example": "allow", "lists.example": "trust"})
    try:
        w.send("Blocked", sender="eve@spam.example")
        raise Failure("mail from a blocked sender is accepted")
    except smtplib.SMTPRecipientsRefused as e:
        equal(e.recipients[ANN][0], 550)
    page.click("button", "Remove spam.example")
    w.confirm("Remove")
    page.see("You have not blocked anyone")
    w.send("Unblocked", sender="eve@spam.example")


def deleted_mail(w, page):
    w.go("Deleted mail")
    page.see("Discarded by a filter")
    page.click("button", "Restore Buy now")
    page.see("There is no deleted mail to restore")
    before = w.mail()
    check("Buy now" in before, "discarded mail is not restored")
    with w.imap() as client:
        for folder in ("INBOX", FOLDER):
            client.select(quoted(folder))
            client.store("1:*", "+FLAGS", "\\Deleted")
            client.expunge()
    page.reload()
    page.see(f"{len(before) + 1} deleted messages")
    w.audit("deleted")
    page.fill("Search by subject, sender or folder", "bills")
    page.see_no("Lunch?")
    page.click("button", f"Restore Re: {SUBJECT}")
    page.see(f"Restored 1 message to the folder “{FOLDER}”.")
    equal((w.mail(FOLDER), w.mail()), ({f"Re: {SUBJECT}": {"\\Seen"}}, {}))
    page.see("No deleted mail matches")
    page.click("button", "Restore many")
    w.confirm("Restore")
    equal(w.mail("Restored"), before)


def overview(w, page):
    w.go("Overview")
    page.see(FOLDER)
    page.see(f"{w.json('user', 'show', ANN)['used'] / 1024:.1f} KiB of 1.0 MiB used")
    w.audit("overview")
    page.resize("phone")
    page.click("button", "Menu")
    w.go("App passwords")
    page.resize("desktop")


def app_passwords_and_devices(w, page):
    page.click("button", "New app password")
    page.fill("Device or app", "Ann's <phone>")
    page.fill("Only from these networks", "127.0.0.0/8, ::1")
    page.click("button", "Create")
    page.find("dialog", "App password for Ann's <phone>")
    password = page.run("document.querySelector('dialog code').textContent")
    w.audit("app-password-created")
    w.confirm("Close")
    page.see("only from 127.0.0.0/8, ::1")
    w.audit("app-passwords")
    phone = w.imap(ANN, password)
    request = urllib.request.Request(f"{w.origin}/api/v1/session", json.dumps({"address": ANN, "password": w.password}).encode(),
                                     {"Content-Type": "application/json", "User-Agent": "Mozilla/5.0 (Windows NT 10.0) Firefox/128.0"})
    urllib.request.urlopen(request, context=w.cluster.tls, timeout=60).close()

    w.go("Devices and sign-ins")
    page.see("This browser")
    page.find("button", "Disconnect all")
    w.audit("devices")
    page.click("button", "Sign out Firefox on Windows")
    w.confirm("Sign out")
    page.see_no("Firefox")
    equal(len(w.json("user", "web-login", "list", ANN)["logins"]), 1)
    page.click("button", "Disconnect all")
    w.confirm("Disconnect")
    check(b"BYE" in phone.file.read(), "the mail app is not disconnected")
    phone.file.close()
    phone.sock.close()

    w.go("App passwords")
    page.click("button", "Remove Ann's <phone>")
    w.audit("confirmation")
    w.confirm("Remove")
    page.see("You have no app passwords")
    check(not w.accepts(password), "a removed app password still works")


def password_change(w, page):
    old, w.password = w.password, "ann's second long password"
    w.go("Password")
    page.fill("Current password", "not her password")
    page.fill("New password", w.password)
    page.fill("Repeat the new password", w.password)
    page.click("button", "Change password")
    page.find("alert")
    tablet = w.json("user", "app-password", "add", ANN, "Tablet")["password"]
    page.fill("Current password", old)
    page.click("button", "Change password")
    page.see("Your password has been changed.")
    page.see("App password Tablet")
    w.audit("password")
    page.click("button", "Revoke them")
    page.see("They no longer work.")
    check(not w.accepts(tablet), "the app password was not revoked")
    check(w.accepts(w.password) and not w.accepts(old), "IMAP does not follow the password change")

    phone = w.json("user", "app-password", "add", ANN, "Old phone")["password"]
    w.go("Forwarding")
    w.go("Password")
    page.see("These are: Old phone.")
    for label in "Current password", "New password", "Repeat the new password":
        page.fill(label, w.password)
    page.tick("Also sign out the devices that have an app password")
    page.click("button", "Change password")
    page.see("Your password has been changed.")
    check(not w.accepts(phone), "the devices were not signed out")


def reset_link(w, page):
    page.click("button", "Sign out")
    page.find("button", "Sign in")
    page.open(w.origin + w.json("user", "reset-link", ANN)["path"])
    page.see("Reset your password")
    w.choose_password("ann's third long password")
    page.see("Largest folders")
    check(w.accepts(w.password), "IMAP refuses the password from the reset link")


def device_connect(page, name="Phone"):
    """In the last step of an enrollment. Returns the app password."""
    page.click("button", "New app password")
    page.fill("Device or app", name)
    page.click("button", "Create")
    page.find("dialog", f"App password for {name}")
    password = page.run("document.querySelector('dialog code').textContent")
    page.click("button", "Close")
    return password


def two_step(w, page):
    w.go("Two-step verification")
    page.click("button", "Set up")
    page.find("image", "QR code for your authenticator app")
    page.see("no longer accept your own password")
    w.audit("two-step-setup")
    page.color_scheme("dark")
    page.picture(os.path.join(w.files, "qr.png"))
    page.color_scheme("light")
    uri = subprocess.check_output(["zbarimg", "--quiet", "--raw", "--nodbus", f"{w.files}/qr.png"], text=True)
    secret = urllib.parse.parse_qs(urllib.parse.urlsplit(uri.strip()).query)["secret"][0]
    equal(page.run("document.querySelector('dialog code').textContent").replace(" ", ""), secret)
    page.fill("Code from the app", w.code(base64.b32encode(b"another secret").decode()))
    page.click("button", "Turn on")
    page.see("That code is not right.")
    page.fill("Code from the app", w.code(secret))
    page.click("button", "Turn on")
    page.find("dialog", "Save your recovery codes")
    recovery = re.findall(r"\b[A-Z2-7]{4}(?:-[A-Z2-7]{4}){3}\b", page.text())
    equal(len(set(recovery)), 10)
    w.audit("recovery-codes")
    page.click("button", "Close")
    page.find("dialog", "Connect your devices")
    w.audit("connect-devices")
    check(w.accepts(device_connect(page)) and not w.accepts(w.password), "IMAP does not follow the enrollment")
    w.confirm("Done")
    page.see("10 codes left")
    w.audit("two-step")

    page.click("button", "Sign out")
    page.find("button", "Sign in")
    w.audit("login")
    page.tab_to("textbox", "Email address")
    page.type(ANN)
    page.press("Tab")
    page.type(w.password)
    page.press("Enter")
    page.find("dialog", "Two-step verification")
    page.type(w.code(secret, ahead_s=30))  # the current code is used up
    page.press("Enter")
    page.see("Largest folders")
    page.tab_to("link", "Two-step verification")
    page.press("Enter")
    page.tab_to("button", "Turn off")
    page.press("Enter")
    page.find("dialog")
    equal(page.focused(), ("button", "Cancel"))
    w.age_login()
    page.press("Shift+Tab", "Enter")
    page.fill("Your password", w.password)
    page.fill("Verification code", recovery[0])
    page.press("Enter")
    page.find("button", "Set up")
    equal(w.json("user", "totp", "show", ANN)["enabled"], False)


def enroll_as_required(w, page):
    """From the page that demands it. Returns the recovery codes."""
    page.find("heading", "Set up two-step verification")
    equal(page.controls("navigation"), [])
    page.click("button", "Set up")
    page.find("image", "QR code for your authenticator app")
    page.fill("Code from the app", w.code(page.run("document.querySelector('dialog code').textContent").replace(" ", "")))
    page.click("button", "Turn on")
    page.find("dialog", "Save your recovery codes")
    recovery = re.findall(r"\b[A-Z2-7]{4}(?:-[A-Z2-7]{4}){3}\b", page.text())
    page.click("button", "Close")
    device_connect(page, "Laptop")
    w.confirm("Done")
    return recovery


def sign_in(page, address, password):
    page.fill("Email address", address)
    page.fill("Password", password)
    page.click("button", "Sign in")


def required_two_step(w, page):
    """First for a login that is open in self-service, then for a new one in the console."""
    w.ctl("user", "totp", "policy", DOMAIN, "all")
    page.click("link", "App passwords")
    page.find("heading", "Set up two-step verification")
    w.audit("enrollment")
    enroll_as_required(w, page)
    w.go("Two-step verification")
    page.see("Your organization requires it")
    equal(page.controls("button", "Turn off"), [])
    page.click("button", "Sign out")
    page.find("button", "Sign in")

    w.ctl("role", "grant", BOB, "administrator")
    page.open(f"{w.origin}/admin/#/access")
    sign_in(page, BOB, PASSWORD)
    recovery = enroll_as_required(w, page)
    page.find("link", CAROL)
    page.click("button", "Change who needs two-step verification")
    page.tick("All users")
    page.audit("console-second-factor")
    w.confirm("Save")
    equal(w.json("user", "totp", "policy", "cluster")["roles"], ["all"])
    page.click("button", "Sign out")
    sign_in(page, BOB, PASSWORD)
    page.fill("Verification code", recovery[0])
    page.press("Enter")
    page.find("link", "Roles and tokens")


def run(t):
    w = World(t)
    for task in (invitation, client_setup, out_of_office, forwarding, filters, foreign_scripts, senders, deleted_mail, overview,
                 app_passwords_and_devices, password_change, reset_link, two_step, required_two_step):
        task(w, w.page)
        w.page.check_clean()
        t.say(task.__name__.replace("_", " "))
