"""A leaver's meetings are handed over or canceled, a removed user's rooms are freed, and a removed room declines."""
import concurrent.futures
import os
import re

from support.checks import same
from support.clock import DAY, Clock
from support.cluster import PASSWORD, check
from support.dav import calendar, event
from support.groupware_import import load
from support.mailctl import ask, effects, fails
from support.meetings import ANN, BOB, CAT, EVE, FAR, ROOM, Office, Person, becomes, meeting, methods, params, unfolded

PAST, WEEKLY = "20240101T", "RRULE:FREQ=WEEKLY"


def user_add(o, name):
    address = f"{name}@example.org"
    o.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")
    return address, Person(o.node, address)


def field(text, name):
    return re.search(rf"^{name}\b.*:(\S+)", text, re.M)[1]


def live(texts, title):
    """The organizers of the meetings with that title that are not canceled."""
    return [field(text, "ORGANIZER") for text in map(unfolded, texts) if f"SUMMARY:{title}\r" in text and "STATUS:CANCELLED" not in text]


def calendar_of(person):
    return person.items(person.calendar).values()


def outside(o):
    """The calendar of a guest who follows RFC 5546 2.1.5."""
    latest = {}
    for text in sorted(o.sent(), key=lambda text: int((re.findall(r"SEQUENCE:(\d+)", text) or [0])[0])):
        latest[field(text, "UID")] = text
    return latest.values()


def bookings(o, room=ROOM):
    path = os.path.join(o.cluster.dir, "room.ics")
    o.ctl("calendar", "export", path, "--user", room)
    with open(path, newline="") as file:
        texts = re.findall(r"BEGIN:VEVENT.*?END:VEVENT", unfolded(file.read()), re.S)
    os.remove(path)
    return texts


def booked(o, uid, room=ROOM):
    return [text for text in bookings(o, room) if field(text, "UID") == uid]


def handover(o):
    lee, person = user_add(o, "lee")
    person.store(meeting("weekly", lee, [lee, BOB, CAT, EVE, FAR, ROOM], WEEKLY, summary="Weekly", start=PAST + "090000Z")).ok()
    person.store(meeting("secret", lee, [CAT, FAR], "CLASS:PRIVATE", summary="Secret")).ok()
    person.store(meeting("over", lee, [CAT], summary="Over", start=PAST + "070000Z")).ok()
    person.store(meeting("client", lee, [FAR], summary="Client").replace("ATTENDEE;", "ATTENDEE;SCHEDULE-AGENT=CLIENT;")).ok()
    person.store(event("alone")).ok()
    o.ann.store(meeting("anns", ANN, [lee, CAT], summary="Anns")).ok()
    o.settle()
    o.ctl("room", "set", ROOM, "--booking", "closed")
    listed = ask(o.node, "user", "references", lee)
    rows = sorted((m["attendees"], m["recurring"], m["private"]) for m in listed["meetings"])
    same((listed["references"], listed["meeting_count"], rows),
         ([], 3, [(1, False, False), (2, False, True), (5, True, False)]), "user references")
    same(effects(o.node, f"user leave {lee}").keys() & {"meetings-canceled", "meetings-handed-over"}, set(), "a plain preview")
    same(effects(o.node, f"user remove {lee}")["meetings-orphaned"], (3, 0), "the preview of a removal")
    check("still organizes: 3" in o.ctl("user", "leave", lee, "--yes").stdout, "the hint")
    for successor in lee, EVE, ROOM, "nobody@example.org":
        fails(o.node, "another user of the same domain", "user", "leave", lee, "--hand-meetings-to", successor, "--yes")
    fails(o.node, "not both", "user", "leave", lee, "--hand-meetings-to", BOB, "--cancel-meetings", "--yes")
    same(effects(o.node, f"user leave {lee} --hand-meetings-to {BOB}"), {"meetings-handed-over": (2, 0), "meetings-canceled": (1, 0)},
         "the preview")
    o.ctl("user", "hold", lee)
    o.ctl("user", "quota", BOB, "1")
    fails(o.node, "quota", "user", "leave", lee, "--hand-meetings-to", BOB, "--yes")
    same((live(calendar_of(o.cat), "Weekly"), live(bookings(o), "Weekly")), ([lee], [lee]), "after a refusal")
    o.ctl("user", "quota", BOB, "1G")
    for handed in 2, 0:
        same(ask(o.node, "user", "leave", lee, "--hand-meetings-to", BOB, "--yes")["meetings"], {"handed_over": handed, "canceled": 0},
             "the result")
    becomes(lambda: [live(outside(o), title) for title in ("Weekly", "Secret", "Client")], [[BOB], [], [BOB]], "the outside guest")
    becomes(lambda: live(calendar_of(o.eve), "Weekly"), [BOB], "a guest in another hosted domain")
    for name, texts in ("successor", calendar_of(o.bob)), ("colleague", calendar_of(o.cat)), ("room", bookings(o)):
        same((live(texts, "Weekly"), live(texts, "Secret")), ([BOB], []), name)
    same((live(calendar_of(o.cat), "Over"), live(calendar_of(o.cat), "Anns")), ([lee], [ANN]), "the other meetings")
    (uid,) = [field(text, "UID") for text in bookings(o)]
    same((params(o.bob.copy(uid), ROOM), params(o.bob.copy(uid), lee), o.cat.inbox(uid), o.cat.inbox("weekly")),
         (["ACCEPTED"], [], ["REQUEST"], ["CANCEL", "REQUEST"]), "the new meeting")
    (data,) = [a.data for a in o.sink.arrivals if b"Canceled: Weekly" in a.data]
    check(f"From: {lee}".encode() in data.replace(b"<", b"") and b"DKIM-Signature" in data, data)
    check(ask(o.node, "undelete", lee, "--dry-run")["item_count"] >= 3, "the held user's meetings are not retained")
    o.ctl("room", "set", ROOM, "--booking", "auto")
    o.bob.delete(o.bob.path_of(uid)).ok()
    same(bookings(o), [], "the room, after the successor has canceled")


def cancellation(o):
    max_, person = user_add(o, "max")
    text = meeting("series", max_, [CAT, FAR, ROOM], WEEKLY + ";COUNT=999", summary="Series", start=PAST + "100000Z")
    postponed = meeting("series", max_, [CAT, FAR, ROOM], "RECURRENCE-ID:20240108T100000Z", summary="Late", start="20300108T100000Z")
    person.store(text.replace("END:VCALENDAR\r\n", postponed[postponed.index("BEGIN:VEVENT"):])).ok()
    person.store(meeting("once", max_, [CAT, FAR, ROOM], summary="Once", start="20300109T100000Z")).ok()
    o.settle()
    o.ctl("user", "quota", max_, "1")
    same(ask(o.node, "user", "leave", max_, "--cancel-meetings", "--yes")["meetings"], {"handed_over": 0, "canceled": 2}, "the result")
    becomes(lambda: (methods(o.sent(), "once"), any("UNTIL=" in text for text in o.sent())), (["CANCEL", "REQUEST"], True), "mail")
    for text in o.cat.copy("series"), "".join(bookings(o)):
        check("UNTIL=" in text and ":2030" not in text.replace(field(text, "DTSTAMP"), ""), f"only the past stays: {text}")
    same((live(calendar_of(o.cat), "Once"), ask(o.node, "user", "references", max_)["meetings"]), ([], []), "what is left")


def interruption(o):
    """The node dies during a handover, and the leaver schedule completes it."""
    kim, person = user_add(o, "kim")
    texts = [meeting(f"many{n}", kim, [CAT], summary=f"Many{n}") for n in range(40)]
    load(o.node, "calendar", kim, calendar(*re.findall(r"BEGIN:VEVENT.*?END:VEVENT", "".join(texts), re.S)), imported=40)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(o.ctl, "user", "leave", kim, "--hand-meetings-to", ANN, "--yes", ok=False)
        becomes(lambda: any("Many" in text for text in calendar_of(o.ann)), True, "the first meeting")
        o.node.kill()
    o.node.start()
    o.cluster.wait_well()
    o.clock.advance(60)
    becomes(lambda: ask(o.node, "user", "show", kim)["leaver"]["state"], "left", "the order")
    o.settle()
    for user in ANN, CAT:
        texts = calendar_of(Person(o.node, user))
        same([live(texts, f"Many{n}") for n in range(40)], [[ANN]] * 40, user)
    mail = [field(text, "METHOD") for text in o.mail(CAT) if "SUMMARY:Many" in text]
    same(sorted(mail), ["CANCEL"] * 40 + ["REQUEST"] * 40, "the guest's mail")


def reinstatement(o):
    loft = "loft@example.org"
    o.ctl("room", "add", loft)
    ida, person = user_add(o, "ida")
    person.store(meeting("idas", ida, [loft], start="20300210T120000Z")).ok()
    o.ann.store(meeting("anns", ANN, [loft], start="20300211T120000Z")).ok()
    o.settle()
    o.ctl("user", "remove", ida, "--yes")
    same(effects(o, f"room remove {loft}")["bookings-declined"][0], 2, "the preview")
    check("declined: 2" in o.ctl("room", "remove", loft, "--yes").stdout, "the result does not count the bookings")
    for address in loft, ida:
        o.ctl("user", "reinstate", address)
    o.bob.store(meeting("rival", BOB, [loft], start="20300210T120000Z")).ok()
    o.settle()
    same([params(who.copy(uid), loft) for who, uid in ((person, "idas"), (o.ann, "anns"), (o.bob, "rival"))],
         [["ACCEPTED"], ["ACCEPTED"], ["DECLINED"]], "the bookings of a reinstated room")


def removal(o):
    hall, backup = "hall@example.org", os.path.join(o.cluster.dir, "backup")
    o.ctl("room", "add", hall)
    ned, person = user_add(o, "ned")
    person.store(meeting("old", ned, [ROOM], start=PAST + "120000Z")).ok()
    person.store(meeting("ongoing", ned, [ROOM], WEEKLY, start=PAST + "130000Z")).ok()
    person.store(meeting("future", ned, [ROOM, hall], "CLASS:PRIVATE", start="20300110T120000Z")).ok()
    Person(o.node, CAT).store(meeting("cats", CAT, [ROOM], start="20300111T120000Z")).ok()
    for uid, organizer, day in ("imported", ned, 12), ("strangers", "gone@example.org", 13), ("outsiders", FAR, 15):
        load(o.node, "calendar", ROOM, meeting(uid, organizer, [ROOM], start=f"203001{day}T120000Z"), imported=1)
    o.settle()
    o.ctl("backup", "run", backup, "--plain")
    o.ctl("room", "remove", hall, "--yes")
    o.ctl("user", "erase", ned, "--yes")
    o.ctl("backup", "restore", backup, "--user", hall, "--into-new-account")
    user_add(o, "ned")
    becomes(lambda: sorted(field(text, "UID") for text in bookings(o)), ["cats", "old", "ongoing", "outsiders", "series", "strangers"],
            "the room")
    check("UNTIL=" in booked(o, "ongoing")[0], "the series has not ended")
    runs = o.node.metric('merlion_job_runs_total{name="room-release"}')
    becomes(lambda: o.node.metric('merlion_job_runs_total{name="room-release"}') > runs, True, "another run")
    same(len(bookings(o, hall)), 1, "a restored room, whose organizers may follow")
    o.clock.advance(8 * DAY)
    becomes(lambda: bookings(o, hall), [], "the restored room, a week later")


def room_removal(o):
    for verb, day in ("room", 16), ("user", 17), ("apply", 18):
        attic, accounts = f"attic{day}@example.org", os.path.join(o.cluster.dir, "accounts")
        with open(accounts, "w") as f:
            f.write(o.ctl("export").stdout)
        command = ("apply", accounts, "--prune-users", "1") if verb == "apply" else (verb, "remove", attic)
        o.ctl("room", "add", attic)
        o.ann.store(meeting(f"once{day}", ANN, [attic, BOB], start=f"203001{day}T120000Z")).ok()
        o.ann.store(meeting(f"weekly{day}", ANN, [attic], WEEKLY, start=PAST + "150000Z")).ok()
        o.ann.store(meeting(f"past{day}", ANN, [attic], start=PAST + "170000Z")).ok()
        o.settle()
        o.ctl("user", "hold", attic)
        r = o.node.ctl(*command, "--yes", ok=False)
        check(r.returncode and "hold" in r.stdout + r.stderr, r)
        same(params(o.ann.copy(f"once{day}"), attic), ["ACCEPTED"], "after a refusal")
        o.ctl("user", "release", attic, "--yes")
        o.ctl(*command, "--yes")
        same([params(o.ann.copy(f"{uid}{day}"), attic) for uid in ("once", "weekly", "past")], [["DECLINED"], ["DECLINED"], ["ACCEPTED"]],
             "the organizer's meetings")
        same(params(o.bob.copy(f"once{day}"), attic), ["DECLINED"], "a guest's copy")
        same(sorted(field(text, "UID") for text in o.mail(ANN) if params(text, attic) == ["DECLINED"]), [f"once{day}", f"weekly{day}"],
             "the organizer's mail")
    o.ctl("room", "add", attic)
    o.ann.store(meeting("last", ANN, [attic], start="20300119T120000Z")).ok()
    o.settle()
    o.ctl("user", "leave", attic, "--delete-after", "1d", "--yes")
    o.clock.advance(2 * DAY)
    becomes(lambda: attic in o.ctl("room", "list").stdout, False, "the deletion of a room that has left")
    same(params(o.ann.copy("last"), attic), ["DECLINED"], "its booking")


def run(t):
    clock = Clock(t.folder("clock"), t.preset)
    office = Office(t, 1, env=clock.env)
    office.clock = clock
    office.ctl("domain", "sign", "example.org")
    for part in handover, cancellation, interruption, room_removal, removal, reinstatement:
        part(office)
        t.say(part.__name__)
    office.cluster.verify()
