"""Webmail's calendar: editing beside another device, odd events, invitations, colleagues, reminders, and a meeting through a failover."""
import datetime
import json
import re

from support.checks import same
from support.cluster import PASSWORD, check
from support.dav import Dav, event
from support.meetings import becomes
from support.webmail import ANN, BOB, CAROL, DOMAIN, Webmail
from support.webmail_calendar import choose_scope, closed, drag, edit, named, poll, show
from support.webmail_faults import end_login
from support.webmail_list import keep_toasts
from support.webmail_meeting import ROOM, add, calendar_mail, check_meeting, stored

MONDAY, TUESDAY, WEDNESDAY = (f"2031-01-0{day}" for day in (6, 7, 8))
MARKUP = "<img src=x onerror=alert(1)>"
READABLE_TITLES = """[...document.querySelectorAll(".event b")].filter(b => b.scrollWidth <= b.clientWidth &&
    (r => b.contains(document.elementFromPoint(r.right - 2, r.bottom - 2)))(b.getBoundingClientRect())).map(b => b.textContent)"""


def dragging(page, ann):
    drag(page, (MONDAY, "10:00"), (MONDAY, "11:00"), over=".calendar-grid")
    page.fill("Title", "Dentist")
    page.press("Enter")
    page.find("button", named("Dentist", "Jan 6.*10:00 – 11:15"))
    drag(page, (MONDAY, "10:00"), (TUESDAY, "14:00"))
    stored(ann, "DTSTART;TZID=Asia/Singapore:20310107T140000")
    page.find("button", named("Dentist", "Jan 7.*2:00 – 3:15"))
    page.click("button", "Undo")
    page.click("button", named("Dentist", "Jan 6"))
    page.click("button", "Delete")
    page.see("Event deleted")
    stored(ann, "Dentist", 0)
    page.click("button", "Undo")
    page.find("button", named("Dentist", "Jan 6"))


def other_device(page, ann):
    def from_phone(*lines):
        add(ann, "Lunch", "X-PHONE;X-P=1:a,b", *lines, start="20310108T040000Z")
    from_phone()
    poll(page)
    edit(page, named("Lunch"))
    page.fill("Location", "Maxwell")
    from_phone("LOCATION:Amoy", "DESCRIPTION:Bring cash")
    page.click("button", "Save")
    page.see("changed elsewhere")
    stored(ann, "LOCATION:Amoy")
    page.click("button", "Save")
    page.find("button", named("Lunch", "Maxwell"))
    drag(page, (WEDNESDAY, "13:00"), (WEDNESDAY, "13:30"), over=".resizer")
    page.find("button", named("Lunch", "12:00 – 1:45"))
    stored(ann, r"X-PHONE;X-P=1:a,b\s+LOCATION:Maxwell\s+DESCRIPTION:Bring cash")


def series(page, ann):
    add(ann, "Standup", "RRULE:FREQ=DAILY;COUNT=5", start="20310106T010000Z", duration="PT30M")
    poll(page)
    edit(page, named("Standup", "Jan 9"))
    page.fill("Title", "Review")
    page.click("button", "Save")
    choose_scope(page, "This and following events", "Save")
    page.wait(lambda: [len(page.controls("button", named(title))) for title in ("Standup", "Review")] == [3, 2], "the series is not split")
    page.click("button", "Undo")
    page.find("button", named("Standup", "Jan 10"))
    stored(ann, "Review", 0)


def odd_events(page, ann):
    add(ann, "markup", f"LOCATION:{MARKUP}", "RRULE:FREQ=YEARLY;BYWEEKNO=7;BYDAY=TU", summary=MARKUP, start="20300212T020000Z")
    add(ann, "Flood", "RRULE:FREQ=MINUTELY;COUNT=250", start="20310212T020000Z", duration="PT1M")
    windows = event("w", summary="Tokyo", start="20310213T120000").replace("DTSTART", "DTSTART;TZID=Tokyo Standard Time")
    ann.put(ann.calendar + "w.ics", windows).ok()
    add(ann, "Night", start="20310213T160000Z", duration="PT20H")
    show(page, "week", "2031-02-11")
    page.until("""(e => e.querySelector("b").getBoundingClientRect().y - e.getBoundingClientRect().y > 100)(
        document.querySelector(".event[title^=Night]"))""", "a long event's title is scrolled out of view")
    page.see("“Flood” cannot be shown in full")
    page.find("button", named(MARKUP, "Feb 11"))
    page.find("button", named("Tokyo", "11:00 AM"))
    check(not page.run("!!document.querySelector('main img')"), "a title became markup")


def invitation(page, ann, bob):
    add(bob, "Budget", f"ORGANIZER;CN=Bob Lim:mailto:{BOB}", f"ATTENDEE;CN=Ann Tan:mailto:{ANN}", f"ATTENDEE;CN=Carol Ng:mailto:{CAROL}",
        "CONFERENCE;VALUE=URI:https://meet.example.com/budget", 'DESCRIPTION:<b>Q1</b> P&amp\\;L<br>Hiring', "LOCATION:Level 3",
        "ATTACH;FILENAME=Papers.pdf:https://files.example.com/p", "ATTACH;FILENAME=Script:javascript:alert(1)",
        start="20310107T070000Z", duration="PT90M")
    stored(ann, "Budget")
    show(page, "week", TUESDAY)
    page.find("button", named("Budget", "No answer yet"))
    page.audit("calendar-week")
    page.click("button", named("Budget"))
    page.see("Q1 P&L\nHiring")
    same(page.run("[...document.querySelectorAll('dialog a')].map(a => [a.textContent, a.href])"),
         [["Join", "https://meet.example.com/budget"], ["Papers.pdf", "https://files.example.com/p"]], "the links")
    page.audit("calendar-details")
    page.click("button", "Accept")
    closed(page)
    stored(bob, f"PARTSTAT=ACCEPTED.*{ANN}")


def notes(w, page, ann, bob):
    """A refusal and a cancellation each send one message, which has the note."""
    def finish(button, note, within=None):
        page.click("DisclosureTriangle", "Add a note")
        page.fill("Note", note)
        page.click("button", button, within=within)
        closed(page)
    add(bob, "Party", f"ORGANIZER:mailto:{BOB}", f"ATTENDEE:mailto:{ANN}", start="20310204T020000Z")
    add(ann, "Retro", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{BOB}", "RRULE:FREQ=DAILY;COUNT=2", start="20310205T020000Z")
    stored(ann, "Party")
    show(page, "week", "2031-02-04")
    page.click("button", named("Party"))
    finish("Decline", "On leave, sorry")
    for day, scope, note in ("Feb 6", "This event", "Holiday"), ("Feb 5", "All events", "Project ended"):
        page.click("button", named("Retro", day))
        page.click("button", "Delete")
        page.tick(scope)
        finish("Delete", note, scope)
        page.wait(lambda: not page.controls("button", named("Retro", day)), "the meeting stays")
    stored(ann, "Retro", 0)
    ann.delete(stored(ann, "Party")[0][0]).ok()
    becomes(lambda: sorted(re.findall(r"(?s)METHOD:(\w+).*?(?:COMMENT:([^\r\n]*)|$)", part)[0] for part in calendar_mail(w, BOB)
                           if re.search("UID:(Party|Retro)", part)),
            [("CANCEL", "Holiday"), ("CANCEL", "Project ended"), ("REPLY", "On leave\\, sorry"), ("REQUEST", "")], "Bob's mail")


def crowded_week(page, ann):
    titles = ["Focus time", "Cost estimate", "Call with Acme", "Interview"]
    for i, title in enumerate(titles):
        add(ann, f"crowd{i}", summary=title, start=f"20310218T0{2 + i // 3}0000Z", duration="PT2H")
    show(page, "workweek", "2031-02-16")
    page.find("heading", re.compile(r"Feb 17\s*–\s*21"))
    page.wait(lambda: sorted(page.run(READABLE_TITLES)) == sorted(titles), "titles are cut off or covered")
    page.click("button", "Next")
    page.find("heading", re.compile(r"Feb 24\s*–\s*28"))


def other_views(page):
    page.click("button", "Show a colleague or a room")
    page.fill("Name or address", BOB)
    page.click("button", "Add")
    closed(page)
    for view, name in ("Side by side", named("Busy", "3:00 – 4:30")), ("Month", named("Budget", f"3:00 – 4:30.*{BOB}")):
        page.click("button", view)
        page.find("button", name)
        page.audit(f"calendar-{view.split()[0].lower()}")
    same(page.controls("button", named("Busy")), [], "a colleague's busy time for a meeting that is shown")
    printed = page.run("dispatchEvent(new Event('beforeprint')), [...document.querySelectorAll('.sheet section')].map(e => e.textContent)")
    same((len(printed), [i for i, day in enumerate(printed) if "Lunch" in day]), (35, [10]), "the printed month")
    page.tick(BOB, False)
    page.press("a")
    page.find("heading", "Wed, Jan 8, 2031")
    page.see_no("Busy")
    page.audit("calendar-agenda")
    page.fill("Search events", "CASH maxwell")
    page.press("Enter")
    page.see(re.compile(r"1 event\s+Wed, Jan 8, 2031"))


def assistant(w, page, bob):
    """Ann shares her calendar, and works with those of Bob and Carol."""
    page.fill("Search events", "Tan")
    page.press("Enter")
    page.see("Budget")
    w.ctl("settings", "set", "sharing.links", "yes")
    page.click("button", "Options for Calendar")
    page.click("menuitem", "Share")
    page.fill("Colleague’s address", "*@" + ANN.split("@")[1])
    page.click("button", "Add")
    page.click("button", "Remove All colleagues")
    page.see("You have not added anybody")
    page.click("button", "Create: Link to the busy times")
    page.see("/dav/links/")
    page.click("button", "Revoke: Link to the busy times")
    page.find("button", "Create: Link to the busy times")
    page.fill("Colleague’s address", CAROL)
    page.select("Access", "Sees busy times")
    page.click("button", "Add")
    page.find("combobox", "Access for Carol Ng")
    listed = json.loads(w.ctl("calendar", "list", ANN, "--json").stdout)["collections"]
    same([c["busy"] for c in listed if c["busy"]], [[CAROL]], "who sees busy times")
    page.click("button", "Close")
    closed(page)
    add(bob, "Golf", start="20310120T020000Z")
    for owner, access in (BOB, "write"), (CAROL, "read"):
        w.ctl("calendar", "share", owner, ANN, "--access", access)
    show(page, "columns", "2031-01-20")
    page.find("checkbox", "Carol Ng: Calendar")
    page.click("button", named("Golf"))
    page.click("button", "Duplicate")
    page.click("button", "Save")
    closed(page)
    stored(bob, "DTSTART;TZID=Asia/Singapore:20310120T100000")
    third_column = "2031-01-22"
    drag(page, (third_column, "13:00"), (third_column, "14:00"), over=".calendar-grid")
    page.find("button", "Remove Carol Ng")
    page.click("button", "Cancel")
    closed(page)
    for owner in BOB, CAROL:
        w.ctl("calendar", "unshare", owner, ANN)


def unsaved_input(w, page, ann):
    """It outlasts a phone's Back gesture, the login and the event's deletion. An undo outlasts a full mailbox."""
    add(ann, "Late", start="20310127T150000Z")
    show(page, "agenda", "2031-01-27")
    edit(page, re.compile("Late"))
    page.tick("All day")
    page.run("document.querySelector('dialog').dispatchEvent(new Event('cancel', {cancelable: true}))")
    page.click("button", "Cancel", within="Discard your changes?")
    end_login(w, page)
    ann.delete(ann.calendar + "Late.ics").ok()
    page.fill("Email address", ANN)
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    page.click("button", "Save")
    page.see("Save again to add it")
    page.click("button", "Save")
    closed(page)
    stored(ann, "DTEND;VALUE=DATE:20310128")
    page.click("button", re.compile("All day.*Late"))
    page.click("button", "Delete")
    page.see("Event deleted")
    w.ctl("user", "quota", ANN, "1K")
    page.click("button", "Undo")
    page.see("mail storage")
    w.ctl("user", "quota", ANN, "1G")
    page.click("button", "Try again")
    page.see("Undone")
    stored(ann, "SUMMARY:Late")


def reminder(page, ann):
    page.click("link", "Mail")
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=30)
    for uid, trigger in ("Tomorrow", "P1D"), ("Board call", "-PT1H"):
        add(ann, uid.split()[0], "BEGIN:VALARM", "ACTION:DISPLAY", "DESCRIPTION:x", f"TRIGGER:{trigger}", "END:VALARM", summary=uid,
            start=f"{soon:%Y%m%dT%H%M00Z}")
    poll(page)
    page.see("Board call")
    check("Tomorrow" not in page.text(), "a reminder comes early")
    page.screenshot("calendar-reminder")
    page.click("button", "Dismiss")
    page.see_no("Board call")


def split_meeting(page, ann):
    """The new series overlaps the old one, so the room must have been released."""
    page.click("button", "Close")
    show(page, "week", "2031-03-25")
    edit(page, named("London sync"))
    page.fill("Start time", "09:30")
    page.click("button", "Save and send")
    choose_scope(page, "This and following events", "Save")
    stored(ann, f"PARTSTAT=ACCEPTED.*{ROOM}", 2)
    stored(ann, "DECLINED", 0)
    page.click("button", "Undo")
    page.see("Undone")
    stored(ann, f"PARTSTAT=ACCEPTED.*{ROOM}")


def room_forecast(w, page):
    """The room is taken on a later date of the series. The meeting's own bookings are no clash."""
    lotus, ann = f"lotus@{DOMAIN}", Dav(w.node, ANN)
    w.ctl("room", "add", lotus, "--name", "Lotus", "--capacity", "8", "--booking", "manual", "--max-minutes", "90")
    add(Dav(w.node, BOB), "Audit", f"ORGANIZER:mailto:{BOB}", f"ATTENDEE:mailto:{ROOM}", start="20340605T020000Z")
    show(page, "week", "2031-06-02")
    drag(page, ("2031-06-02", "10:00"), ("2031-06-02", "11:45"), over=".calendar-grid")
    page.fill("Title", "Operations")
    page.audit("calendar-title")
    page.click("button", "More options")
    page.select("Room", "Orchid Room")
    page.see("Everyone is free")
    page.select("Repeat", "Every week on Monday")
    page.see("Orchid Room will decline: it is taken on Jun 5, 2034.")
    check(not re.search("Everyone is free|Free instead", page.text()), "a room that will decline counts as free")
    page.fill("End time", "11:00")
    page.click("button", "Lotus · 8 seats · needs approval")
    page.see("Lotus is free, but the booking needs approval.")
    same((page.value("Title"), page.value("Location")), ("Operations", "Lotus"), "the form")
    page.click("button", "Save and send")
    closed(page)
    stored(ann, f"(?s)Operations.*SCHEDULE-STATUS.*{lotus}")
    edit(page, named("Operations"))
    page.fill("End time", "11:30")
    page.see("Lotus is free, but")
    page.fill("End time", "11:45")
    page.see("Lotus will decline: it can be booked for at most 90 minutes.")
    page.click("button", "Cancel")
    closed(page)
    show(page, "week", "2031-03-25")


def refused_meeting(w, page):
    w.ctl("room", "set", ROOM, "--booking", "closed")
    page.click("button", "New event")
    page.select("Room", "Orchid Room")
    page.see("it is closed for bookings")
    page.fill("Guests", f"nobody@{DOMAIN},")
    page.select("Repeat", "Custom…")
    page.select("Ends", "On a date")
    page.click("button", "Done")
    page.fill("Start date", "2032-01-05")
    page.click("button", "Save and send")
    page.see("The repetition ends before")
    page.select("Repeat", "Does not repeat")
    page.see(f"No information about nobody@{DOMAIN}")
    page.run("delete window.lose")  # holds the response, which a slow server sends before it has the outcome
    page.click("button", "Save and send")
    stored(Dav(w.node, ANN), r"(?s)DECLINED.*SCHEDULE-STATUS=3\.7")
    page.until("!!window.lose", "the meeting is not sent")
    page.run("lose()")
    page.see(f"Orchid Room is not booked · nobody@{DOMAIN} was not reached")


def run(t):
    w = Webmail(t, nodes=3)
    page, ann, bob = w.sign_in(), Dav(w.node, ANN), Dav(w.node, BOB)
    keep_toasts(page)
    show(page, "week", MONDAY)
    for part in dragging, other_device, series, odd_events, crowded_week:
        part(page, ann)
    t.say("editing")
    notes(w, page, ann, bob)
    invitation(page, ann, bob)
    other_views(page)
    assistant(w, page, bob)
    unsaved_input(w, page, ann)
    reminder(page, ann)
    t.say("views and reminders")
    check_meeting(t, w)
    split_meeting(page, Dav(w.node, ANN))
    room_forecast(w, page)
    refused_meeting(w, page)
