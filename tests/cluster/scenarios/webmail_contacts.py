"""Contacts in the browser: editing beside a phone and through a failover, groups, completion, files, sharing and delegates.

Without --quick also an address book of 10,000."""
import json
import pathlib
import re

from support import contact_files
from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, calendar, card, event
from support.png import png
from support.webmail import ANN, BOB, CAROL, STRANGER, Webmail, message
from support.webmail_faults import LOSE_RESPONSE, end_login
from support.webmail_list import click_row, expect, keep_toasts

NAMES = "[...document.querySelectorAll('.contact-row .who')].map((e) => e.textContent)"
HOSTILE = "<img src=x onerror=alert(1)>"
UNKNOWN = ['X-ODD;x-p="a:b;c":kept\\, as\r\n  folded', "item1.TEL;type=pref:+65 6123 4567", "item1.X-ABLabel:Boat"]
WITHOUT_UID = ["BEGIN:VEVENT", "UID:", "DTSTART;VALUE=DATE:20900101", 'summary;x-p="a;b": 元旦\\,\r\n  off ',
               "BEGIN:VALARM", "ACTION:AUDIO", "TRIGGER:-PT1H", "END:VALARM", "END:VEVENT"]


def see_names(page, *names):
    expect(lambda: page.poll(NAMES), list(names), "the contacts")


def stored(ann, text):
    """The one card that has this text."""
    found = [item for item in ann.items(ann.contacts).values() if text in item]
    check(len(found) == 1, f"the cards with {text!r}: {found}")
    return found[0]


def show(page, name):
    page.click("option", re.compile(re.escape(name)))
    page.find("heading", name)


def finish(page, button="Save"):
    page.click("button", button)
    page.until("!document.querySelector('dialog')", "the dialog stays open")


def command(page, place, item):
    page.click("link", place)
    page.click("button", f"Actions for {place}")
    page.click("menuitem", item)


def fill_book(ann):
    for uid, name, version, *lines in [
        ("mei", "Mei Ling", "3.0", "EMAIL;TYPE=WORK:mei@example.com", "TITLE:Buyer", "ORG:Orchid Trading;Purchasing", "CATEGORIES:Golf",
         "ADR;TYPE=WORK:;;1 Raffles Place;Singapore;;048616;", "BDAY:1985-12-31", *UNKNOWN),
        ("urn:uuid:jose", "José Cruz", "4.0", "EMAIL:old@example.com", "EMAIL;PREF=1:jose@example.com", "TEL;VALUE=uri:tel:+1-555-0100"),
        ("evil", HOSTILE, "3.0", "URL:javascript:alert(1)", "PHOTO;VALUE=uri:https://tracker.example/p.png", f"NOTE:{HOSTILE}"),
        ("apple", "Family", "3.0", "X-ADDRESSBOOKSERVER-KIND:group", "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:mei"),
        ("four", "Suppliers", "4.0", "KIND:group", "MEMBER:urn:uuid:jose", "MEMBER:mailto:sales@example.com"),
    ]:
        ann.put(f"{ann.contacts}{uid.split(':')[-1]}.vcf", card(uid, name, *lines, version=version)).ok()


def from_mail(page, ann):
    click_row(page, "Lunch")
    page.click("button", "More for this message")
    page.click("menuitem", "Add to contacts")
    finish(page)
    check("N:Lee;Dave;;;" in stored(ann, STRANGER), "the sender's name is not split")
    page.click("button", "Compose")
    for typed, option in (("suppl", "Suppliers Group of 2"), ("ling", "Mei Ling mei@example.com")):
        page.fill("To", typed)
        page.click("option", option)
    chips = "[...document.querySelectorAll('.chip')].map((e) => e.textContent)"
    expect(lambda: page.run(chips), ["José Cruz jose@example.com", "sales@example.com", "Mei Ling mei@example.com"], "the recipients")
    page.press("Escape")
    page.see_no("sales@example.com")


def browsing(page):
    page.click("link", "Contacts")
    see_names(page, HOSTILE, "Dave Lee", "José Cruz", "Mei Ling")
    show(page, HOSTILE)
    check(page.run("document.querySelectorAll('.contact :is(a, img)').length") == 0, "a hostile card has a link or an image")
    for typed, name in (("cruz jose", "José Cruz"), ("61234567", "Mei Ling")):
        page.fill("Search contacts", typed)
        see_names(page, name)
    page.fill("Search contacts", "")
    page.press("Enter", "End", "Enter")
    page.see("Boat")
    page.audit("contact")


def editing(w, page, ann, folder):
    href = ann.contacts + "mei.vcf"
    page.press("e")
    page.fill("Job title", "Director; Asia")
    (folder / "face.png").write_bytes(png())
    page.choose_file("Photo", str(folder / "face.png"))
    page.find("button", "Remove photo")
    end_login(w, page)
    credentials = json.dumps({"address": ANN, "password": PASSWORD})  # as if from another tab
    page.run(f"""import("/assets/lib/api.js").then((api) => api.request({{method: "POST", path: "/session"}}, {credentials}))
        .then(() => dispatchEvent(new Event("focus")))""")
    ann.put(href, ann.get(href).replace("Buyer", "Manager").replace("mei@", "ling@")).ok()
    page.click("button", "Save")
    page.see("Job title: Manager")
    check("TITLE:Manager" in ann.get(href), "the phone's change was overwritten without a question")
    page.audit("contact-editor")
    finish(page)
    text = ann.get(href)
    check(all(line in text for line in [*UNKNOWN, "ling@", "TITLE:Director\\; Asia", "JPEG:/9j/"]) and "Manager" not in text, text)
    page.until("[...document.querySelectorAll('.avatar img')].filter((i) => i.naturalWidth).length === 2", "the photo is not shown")


def groups(page, ann):
    for name, group, file, line in (("Mei Ling", "Suppliers", "four", "\nMEMBER:urn:uuid:mei"),
                                    ("José Cruz", "Golf", "jose", "CATEGORIES:Golf"),
                                    ("José Cruz", "Family", "apple", "SERVER-MEMBER:urn:uuid:jose")):
        show(page, name)
        page.click("button", "Groups")
        page.click("menuitemcheckbox", group)
        page.see(f"Added to {group}")
        check(line in ann.get(f"{ann.contacts}{file}.vcf"), f"{name} is not in {group}")
    page.click("button", "Groups")
    page.click("menuitem", "New group")
    page.fill("Name", "Choir")
    finish(page)
    check("SERVER-MEMBER:urn:uuid:jose" in stored(ann, "FN:Choir"), "the new group is empty")
    command(page, "Golf", "Rename")
    page.fill("Name", "Golf, Sunday")
    finish(page)
    before = ann.items(ann.contacts)
    command(page, "Golf, Sunday", "Select all")
    page.click("button", "Delete")
    page.see("Delete 2 contacts?")
    finish(page, "Delete")
    see_names(page, HOSTILE, "Dave Lee")
    page.click("button", "Undo")
    see_names(page, "José Cruz", "Mei Ling")
    expect(lambda: ann.items(ann.contacts), before, "the cards after the undo")


def import_and_export(page, ann, folder):
    (folder / "outlook.csv").write_bytes("First Name;Company;Birthday\r\nZoë;=1+A1;3/4/1990\r\nA;B;;C\r\n".encode("cp1252"))
    command(page, "Contacts", "Import")
    page.choose_file("File", str(folder / "outlook.csv"))
    page.see("such as 3/4/1990")
    page.select("Order of dates", "Day first")
    page.see("1 to import · 1 cannot be imported")
    page.audit("contacts-import")
    page.click("button", "Import")
    page.see("1 imported")
    finish(page, "Close")
    check("BDAY:1990-04-03" in stored(ann, "Zoë"), "the birthday is wrong")
    page.find("option", re.compile("Zoë"))
    (folder / "gbk.csv").write_bytes("Name\r\n王小明\r\n".encode("gbk"))  # the header does not tell the encoding
    command(page, "Contacts", "Import")
    page.choose_file("File", str(folder / "gbk.csv"))
    page.see("1 to import")
    page.select("Encoding", "简体中文 (GB18030)")
    page.see("王小明")
    page.screenshot("contacts-encoding")
    finish(page, "Close")
    for choice, name, text, count in (("vCard, with all details", "Contacts.vcf", UNKNOWN[0], 8),
                                      ("CSV for Outlook or Google", "Contacts.csv", "'=1+A1", 5)):
        command(page, "Contacts", "Export")
        page.select("File format", choice)
        finish(page, "Export")
        command(page, "Contacts", "Import")
        page.choose_file("File", downloaded(folder / name, text))
        page.see(f"\n{count} already here\n")
        finish(page, "Close")


def downloaded(path, text):
    wait_for(lambda: path.exists() and text.encode() in path.read_bytes(), 60, f"{path.name} is not saved with {text!r}")
    return str(path)


def calendar_file(w, page, bob, folder):
    def choose(label):
        page.run(f"""void Promise.all(["manage", "collections"].map((name) => import(`/assets/mail/dav/${{name}}.js`)))
            .then(async ([m, c]) => m.collectionMenu((await c.listCollections("calendar"))[0], () => {{}})
                .find((item) => item.label === "{label}").action())""")
    (folder / "old.ics").write_text(calendar("METHOD:REQUEST", "BEGIN:VEVENT", "UID:m", "DTSTART:20900107T090000Z",
                                             f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{BOB}", "END:VEVENT",
                                             "BEGIN:VTODO", "SUMMARY:Pay", "END:VTODO", *WITHOUT_UID,
                                             "BEGIN:VEVENT", "UID:bad", "DTSTART:soon", "END:VEVENT"))
    (folder / "one.ics").write_text(calendar(*WITHOUT_UID))
    w.ctl("calendar", "import", str(folder / "one.ics"), "--user", ANN)
    for result in ("2 imported · 1 already here", "3 already here"):
        choose("Import")
        page.choose_file("File", str(folder / "old.ics"))
        page.click("button", "Import")
        page.see(f"{result} · 1 cannot be imported")
        finish(page, "Close")
    check(not bob.items(bob.calendar), "an import has invited somebody")
    choose("Export")
    downloaded(folder / "Calendar.ics", "UID:m\r\n")


def repeated_write(page, ann):
    """The server adds to a meeting, and the client must still tell its own write from another."""
    text = event("twice", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE;ROLE=CHAIR;RSVP=TRUE:mailto:{CAROL}", start="20900107T090000Z")
    for body, wanted in (text, True), (text, True), (text.replace("CHAIR", "OPT-PARTICIPANT"), "conflict"):
        item = json.dumps({"href": ann.calendar + "twice.ics", "text": body})
        got = page.run(f"""import("/assets/mail/dav/items.js").then((m) => m.putItem({item}))
            .then((item) => item.text.replaceAll("\\r\\n ", "").includes("SCHEDULE-STATUS"), (error) => error.code)""")
        check(got == wanted, f"{got!r} instead of {wanted!r}")


def sharing(w, page):
    def access():
        listed = json.loads(w.ctl("calendar", "list", ANN, "--json").stdout)
        return [[c["read"], c["write"]] for c in listed["collections"] if c["read"] or c["write"]], listed["write_delegates"]
    page.click("link", "Directory")
    show(page, "Carol Ng")
    check(not page.controls("button", "Edit"), "the directory offers editing")
    command(page, "Contacts", "Share")
    for address, result in ((STRANGER, "No colleague has"), (BOB, "Bob Lim")):
        page.fill("Colleague’s address", address)
        page.click("button", "Add")
        page.see(result)
    page.select("Access for Bob Lim", "Can edit")
    expect(access, ([[[], [BOB]]], []), "the access")
    page.audit("contacts-share")
    page.click("button", "Remove Bob Lim")
    page.see("You have not added anybody")
    finish(page, "Close")
    page.click("link", "Settings")
    page.click("link", "Set up a device")
    page.see(f"{w.origin}/dav/")
    page.audit("connect-phone")
    page.click("link", "Delegates")
    page.fill("Colleague’s address", CAROL)
    page.click("button", "Add")
    page.select("Access for Carol Ng", "Can edit and answer")
    expect(access, ([], [CAROL]), "the access")
    page.audit("delegates")
    w.ctl("user", "protocols", ANN, "--dav", "off")
    page.click("link", "Set up a device")
    page.see("Your administrator has turned off")
    w.ctl("user", "protocols", ANN, "--dav", "default")
    page.click("link", "Back to mail")
    page.click("link", "Contacts")


def address_books(w, page, bob):
    w.ctl("calendar", "share", BOB, ANN, "--address-book", "default", "--access", "write")
    page.click("button", "New address book")
    page.fill("Name", "Clients")
    finish(page)
    page.find("link", "Clients")
    show(page, "Dave Lee")
    page.click("button", "More actions")
    page.click("menuitem", "Copy to Bob Lim: Contacts")
    page.see("Added to Bob Lim")
    for place, action in (("Clients", "Delete"), ("Bob Lim: Contacts", "Remove")):
        command(page, place, action)
        finish(page, action)
        page.find("heading", "All contacts")
    stored(bob, STRANGER)


def failover(w, page, ann):
    page.click("button", "New contact")
    page.fill("First name", "伟")
    page.fill("Last name", "陈")
    page.run(LOSE_RESPONSE)
    page.click("button", "Save")
    page.until("Boolean(window.lose)", "nothing is saved")
    w.kill_serving()
    page.run("lose()")
    page.find("heading", "陈伟")
    stored(ann.on(w.node), "FN:陈伟")


def large(page, folder):
    (folder / "many.vcf").write_text("".join(card(f"p{i}", f"Person {i}", f"EMAIL:p{i}@example.com") for i in range(10000)))
    command(page, "Contacts", "Import")
    page.choose_file("File", str(folder / "many.vcf"))
    page.click("button", "Import")
    page.until("document.body.innerText.includes('10,000 imported')", "the import does not end", 900)
    finish(page, "Close")
    page.see("10,006")
    page.fill("Search contacts", "person")
    page.press("Enter", "End", "Enter")
    page.find("heading", "Person 9999")
    check(len(page.run(NAMES)) < 50, "the list has rows that nobody sees")


def chinese(w, page):
    w.jmap().call("Preferences/set", values={"language": "zh-Hans"})
    page.run("localStorage.setItem('mail/language', '\"zh-Hans\"')")
    page.reload()
    page.find("link", "员工通讯录")
    page.click("button", "新建联系人")
    page.fill("名字", "伟")
    page.screenshot("contact-chinese")
    page.press("Escape")
    finish(page, "放弃")


def run(t):
    w = Webmail(t, nodes=3)
    ann, bob, folder = Dav(w.node, ANN), Dav(w.node, BOB), pathlib.Path(t.folder("files"))
    fill_book(ann)
    w.append([message("Lunch")])
    page = w.sign_in()
    page.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
    keep_toasts(page)
    contact_files.check_all(page)
    from_mail(page, ann)
    browsing(page)
    editing(w, page, ann, folder)
    groups(page, ann)
    import_and_export(page, ann, folder)
    calendar_file(w, page, bob, folder)
    repeated_write(page, ann)
    sharing(w, page)
    address_books(w, page, bob)
    failover(w, page, ann)
    if not t.quick:
        large(page, folder)
    chinese(w, page)
