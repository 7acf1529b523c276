"""Calendars and contacts from files and back: mailctl calendar|contacts import|export, and the exports of a whole user."""
import base64
import csv
import io
import pathlib
import re
import zipfile

from support.addresses import ANN, BOB, CAT
from support.api import PREFIX, Api
from support.cluster import check
from support.dav import Dav, calendar, card, event
from support.groupware_import import command, having, load, start, stored

DAN = "dan@example.org"
PHOTO = bytes(range(256))
OLD_CARDS = (b"BEGIN:VCARD\nVERSION:2.1\nN;CHARSET=GB2312;ENCODING=QUOTED-PRINTABLE:=B3=C2;=CE= \n=B0\nTEL;CELL;PREF:+86 1\n"
             b"NOTE;ENCODING=QUOTED-PRINTABLE:a,b=0D=0AC:\\new=\n\nPHOTO;ENCODING=BASE64;JPEG:\n AAEC\n AwQF\n\nEND:VCARD"
             b"BEGIN:VCARD\nVERSION:3.0\nFN:Cut\n"
             b"BEGIN:VCARD\nVERSION:3.0\nFN:Zo\xeb\nitem1.EMAIL:z@far.example\nNOTE:one\ntwo\nEND:VCARD\n")
OUTLOOK = ('First Name;Last Name;E-mail Address;Business Fax;Home Street;Birthday;Anniversary;Spouse;Notes;Categories\r\n'
           'René;=1+A1;r@far.example;+65 0123;"1 Rue, A";3/4/1990;0/0/00;Al;"say ""hi""\r\n@home";"Golf;Work"\r\n')
GOOGLE = ("Name,Birthday,Group Membership,E-mail 1 - Type,E-mail 1 - Value,Phone 1 - Type,Phone 1 - Value\n"
          "Kari,--05-17,Golf ::: * myContacts,* Work,a@far.example ::: b@far.example,Mobile,007\n1,2,3,4,5,6,7,8\n")


def entry(uid, *lines, start="DTSTART:20300107T090000Z"):
    return "\r\n".join(["BEGIN:VEVENT", *[f"UID:{uid}"] * bool(uid), start, *lines, "END:VEVENT"])


def zone(name, offset):
    return "\r\n".join(["BEGIN:VTIMEZONE", f"TZID:{name}", "BEGIN:STANDARD", "DTSTART:19700101T000000", f"TZOFFSETFROM:{offset}",
                        f"TZOFFSETTO:{offset}", "END:STANDARD", "END:VTIMEZONE"])


def events(node, ann):
    text = calendar("METHOD:REQUEST", zone("Unused", "+0100"),
                    entry("series", "RRULE:FREQ=DAILY", "X-ODD;A=b:c", start="DTSTART;TZID=Own:20300107T090000"),
                    entry("meeting", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{BOB}", "ATTENDEE:mailto:pat@far.example"),
                    entry("", "SUMMARY:No UID"), entry("bad", start="DTSTART:soon"), "BEGIN:VEVENT", "SUMMARY:Unclosed",
                    entry("huge", "DESCRIPTION:" + "x" * 2**20), entry("twin", "SUMMARY:A"), entry("twin", "SUMMARY:B"),
                    entry("series", "RECURRENCE-ID:20300108T010000Z"), zone("Own", "+0800"))
    load(node, "calendar", ANN, text, "--dry-run", status=1, imported=5, skipped=3)
    check(not stored(ann, ann.calendars), "a dry run has stored items")
    skipped = str(load(node, "calendar", ANN, text, status=1, imported=5, skipped=3)["skipped"])
    check(all(word in skipped for word in ("UID bad", "Unclosed", "UID huge")), f"not all are named: {skipped}")
    load(node, "calendar", ANN, text.replace("\r", "").encode("utf-16"), status=1, imported=0, already_present=5)
    items = ann.items(ann.calendar)
    having(items, "TZID:Own", "X-ODD;A=b:c", "RECURRENCE-ID:20300108T010000Z")
    check(str(items).count("BEGIN:VTIMEZONE") == 1, "items have zones that they do not use")
    bob = Dav(node, BOB)
    check(not stored(bob, bob.calendars) and "far.example" not in node.ctl("queue", "list").stdout, "an import has invited")
    load(node, "calendar", ANN, calendar(zone("Own", "-0500"), entry("west", start="DTSTART;TZID=Own:20300107T090000"))[:-15],
         status=1, imported=1)
    check("contacts import" in load(node, "calendar", ANN, OLD_CARDS, status=2)["error"], "no hint at the right command")


def repeats(node, other, ann):
    def file(summary):
        return calendar("X-WR-CALNAME:../R&D", *(entry(f"e{n}", f"SUMMARY:{summary if n < 3 else 'x' * 300}") for n in range(600)))
    load(node, "calendar", ANN, file("First"), imported=600)
    items = stored(ann, ann.calendars)["../R&D"]
    edited = having(items, "UID:e0")
    ann.put(edited, event("e0", summary="Mine")).ok()
    ann.delete(having(items, "UID:e1")).ok()
    load(other, "calendar", ANN, file("Second"), imported=0, changed=1, changed_here=2, already_present=597)
    check("Mine" in ann.get(edited) and "Second" in ann.get(having(items, "UID:e2")), "the wrong side has won")
    load(other, "calendar", ANN, file("Second"), "--overwrite", imported=1, changed=1)
    node.ctl("user", "quota", DAN, "20K", "--yes")
    result = load(node, "calendar", DAN, file("First"), status=1)
    check("quota" in result["skipped"][0]["reason"] and 0 < result["users"][0]["imported"] < 600, f"{result['users']}")
    node.ctl("user", "quota", DAN, "1G", "--yes")
    load(node, "calendar", DAN, file("First"), imported=result["users"][0]["skipped"])


def contacts(node, ann, directory):
    group = card("team", "Team", "KIND:group", "MEMBER:urn:uuid:1", version="4.0")
    load(node, "contacts", ANN, OLD_CARDS + group.encode(), status=1, imported=3, skipped=1)
    check("--date-order" in str(load(node, "contacts", ANN, OUTLOOK, status=1, skipped=1)), "a date is guessed")
    load(node, "contacts", ANN, OUTLOOK.encode("cp1252"), "--date-order", "dmy", imported=1)
    load(node, "contacts", ANN, GOOGLE, status=1, imported=1, skipped=1)
    load(node, "contacts", ANN, GOOGLE.replace("007", "008"), status=1, imported=0, changed=1)
    sheet = "My list\n\nName\tBirthday\tPhone\nA\t4 Mar 1990\t\nB\t32936\t\nC\t\t6.58E+09\nTotal\n"
    load(node, "contacts", ANN, sheet, "--into", "客户", status=1, imported=2, skipped=2)
    check(str(stored(ann, ann.addressbooks)["客户"]).count("BDAY:1990-03-04") == 2, "a spreadsheet's dates are misread")
    for broken, skipped in (99, 99), (100, 101):  # after 100 malformed rows, a field cannot span lines
        rows = 'Name,Notes\n' + '"a"b,c\n' * broken + f'Two {broken},"x\ny"\nOne {broken},z\n'
        load(node, "contacts", ANN, rows, "--dry-run", status=1, skipped=skipped)
    chinese = "姓,名,移动电话\n王,小明,1\n".encode("gbk")
    check("--charset" in load(node, "contacts", ANN, chinese, status=2)["error"], "a charset is guessed")
    load(node, "contacts", ANN, chinese, "--charset", "gbk", "--into", "客户", imported=1)
    items = stored(ann, ann.addressbooks)["Contacts"]
    having(items, "N:陈;伟", "VERSION:3.0", "TEL;TYPE=CELL;TYPE=PREF:+86 1", r"NOTE:a\,b\nC:\\new", "PHOTO;TYPE=JPEG;ENCODING=b:AAECAwQF")
    having(items, "FN:Zoë", "item1.EMAIL:z@far.example", r"NOTE:one\ntwo")
    having(items, "FN:Kari", "EMAIL;TYPE=PREF;TYPE=WORK:b@far.example", "TEL;TYPE=CELL:008", "CATEGORIES:Golf", "BDAY:--05-17")
    check(ann.get(having(items, "UID:team")) == group, "a vCard 4 has changed")
    for dialect in "outlook", "google":
        path = directory / f"{dialect}.csv"
        command(node, "contacts", "export", path, "--user", ANN, "--format", dialect, "--only", "Contacts", items=4)
        rows = list(csv.DictReader(io.StringIO(path.read_text("utf-8-sig"))))
        check("'=1+A1" in [row["Last Name"] for row in rows], f"a formula is exported: {rows}")
        command(node, "contacts", "import", path, "--user", DAN, "--into", dialect, imported=4)
        dan = Dav(node, DAN)
        having(stored(dan, dan.addressbooks)[dialect], "N:=1+A1;René;;;", "TEL;TYPE=WORK;TYPE=FAX:+65 0123", "BDAY:1990-04-03",
               r"ADR;TYPE=HOME:;;1 Rue\, A;;;;", r'NOTE:say "hi"\n@home\nSpouse: Al', "CATEGORIES:Golf,Work")


def takeout(node, directory):
    pat = "BEGIN:VCARD\nVERSION:3.0\nFN:Pat\nPHOTO:https://far.example/1\nEND:VCARD\n"
    with zipfile.ZipFile(directory / f"{BOB}.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in {f"Calendar/{BOB}.ics": calendar("X-WR-CALNAME:Bob", entry("a")), "Drive/old.ics": "?", "Fit/steps.csv": "1,2",
                           "Calendar/Club.ics": calendar("X-WR-CALNAME:Club", entry("b")), "Contacts/Golf/Pat.jpg": PHOTO,
                           "Contacts/All Contacts/All Contacts.vcf": pat + card("k", "Kim"), "Contacts/All Contacts/Pat.jpg": PHOTO,
                           "Contacts/Golf/Golf.vcf": pat, "Contacts/My Contacts/My Contacts.vcf": pat}.items():
            archive.writestr("Takeout/" + name, data)
    for kind in "calendar", "contacts":
        command(node, kind, "import", directory / "%u.zip", "--all", user=BOB, found=2, imported=2)
    bob = Dav(node, BOB)
    check(set(stored(bob, bob.calendars)) == {"Calendar", "Club"}, "the calendars are not kept apart")
    having(stored(bob, bob.addressbooks)["Contacts"], "FN:Pat", "PHOTO;ENCODING=b;TYPE=JPEG:" + base64.b64encode(PHOTO).decode(),
           "UID:import-3ee61a8d57f82a8d")  # another digest would double the items that earlier releases imported


def exports(node, ann, directory):
    cat, root = Dav(node, CAT), directory / "all" / ANN
    for kind, home in ("calendar", "calendars"), ("contacts", "addressbooks"):
        command(node, kind, "export", root.parent, "--all")
        command(node, kind, "import", root, "--user", CAT)
        original, copy = ({name: sorted(re.sub("Own [0-9a-f]{8}", "Own", text) for text in items.values())
                           for name, items in stored(dav, getattr(dav, home)).items()} for dav in (ann, cat))
        check(original == copy, f"{home} differ after export and import: {list(original)} {list(copy)}")
    files = {str(path.relative_to(root)): path.read_bytes() for path in root.glob("*/*") if path.name != "Tasks.ics"}
    check(len(files) == 4 and all(path.stat().st_mode & 0o77 == 0 for path in root.rglob("*")), f"{list(files)}")
    for form in "maildir", "mbox":
        check(command(node, "user", "export", ANN, directory / form, "--format", form)["calendar_items"] == 606, "items are missing")
        check(all((directory / form / name).read_bytes() == data for name, data in files.items()), "user export differs")
        command(node, "import", directory / form, "--user", CAT)
    api = Api.with_token(node, "--role", "administrator")
    with zipfile.ZipFile(io.BytesIO(api.request("GET", f"{PREFIX}/users/{ANN}/mail.zip").body)) as archive:
        check(all(archive.read(name) == data for name, data in files.items()), "the download differs")
    command(node, "calendar", "export", directory / "held.ics", "--user", ANN, "--deleted")
    check(all(word in (directory / "held.ics").read_text() for word in ("UID:e1\n", "SUMMARY:Mine")), "held versions are missing")
    command(node, "calendar", "export", directory / "held.ics" / "below.ics", "--user", ANN, status=1)
    audit = node.ctl("audit").stdout
    check("calendar export" in audit and "contacts import" in audit, f"not audited: {audit}")


def largest_items(node, directory):
    """An export and its import add line ends, DTSTAMP and a longer PRODID."""
    dan = Dav(node, DAN)
    samples = (("calendar", dan.calendar, "Calendar", "ics", [event("a", "COMMENT:@"), calendar(entry("b", "COMMENT:@"))]),
               ("contacts", dan.contacts, "Contacts", "vcf", [card(uid, "Big", "NOTE:@") for uid in "ab"]))
    for kind, collection, name, suffix, (first, second) in samples:
        for n, text in enumerate((first, second.replace("\r", ""))):
            dan.put(f"{collection}{n}.{suffix}", text.replace("@", "x" * (2**20 + 1 - len(text)))).ok()
        path = directory / f"largest.{suffix}"
        command(node, kind, "export", path, "--user", DAN, "--only", name, items=2)
        command(node, kind, "import", path, "--user", DAN, already_present=2)
        command(node, kind, "import", path, "--user", BOB, "--into", "Largest", imported=2)


def run(t):
    cluster = start(t, (ANN, BOB, CAT, DAN))
    node, directory = cluster.nodes[0], pathlib.Path(cluster.dir)
    ann = Dav(node, ANN)
    node.ctl("user", "hold", ANN)
    events(node, ann)
    repeats(node, cluster.nodes[1], ann)
    contacts(node, ann, directory)
    takeout(node, directory)
    exports(node, ann, directory)
    largest_items(node, directory)
    cluster.verify()
