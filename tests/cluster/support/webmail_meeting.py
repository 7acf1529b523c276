"""Checks of a meeting in webmail's calendar through a failover, in any browser engine."""
import datetime
import importlib
import re

from support.checks import same
from support.cluster import PASSWORD, wait_for
from support.dav import Dav, event
from support.meetings import calendar_part
from support.web import origin
from support.webmail import ANN, BOB, DOMAIN
from support.webmail_calendar import choose_scope, closed, drag, named, show
from support.webmail_faults import LOSE_RESPONSE
from support.webmail_list import expect

ROOM, OUTSIDER = f"orchid@{DOMAIN}", "erin@example.uk"


def stored(client, text, count=1):
    """Waits until so many items have a text. Returns (href, unfolded text) of each."""
    def find():
        items = [(href, re.sub(r"\r?\n ", "", item)) for href, item in client.items(client.calendar).items()]
        found = [pair for pair in items if re.search(text, pair[1])]
        return len(found) == count and [found]
    return wait_for(find, 60, lambda: f"not {count} with {text!r}: {client.items(client.calendar)}")[0]


def add(client, uid, *lines, **options):
    client.put(f"{client.calendar}{uid}.ics", event(uid, *lines, **{"summary": uid, **options})).ok()


def calendar_mail(w, user):
    """The calendar part of each of the user's messages."""
    jmap = w.jmap(user)
    mails = jmap.call("Email/get", ids=jmap.call("Email/query")["ids"], properties=["blobId"])["list"]
    return [calendar_part(jmap.download(mail["blobId"])) for mail in mails]


def book_meeting(page):
    show(page, "week", "2031-03-18")
    page.click("button", "New event")
    page.fill("Title", "London sync")
    page.select("Time zone", "Europe/London")
    page.fill("Start time", "08:30")
    page.select("Repeat", "Custom…")
    page.select("Ends", "After a number of events")
    page.fill("Number of events", "4")
    page.audit("calendar-repeat")
    page.click("button", "Done")
    page.fill("Guests", "bob@")
    page.click("option", re.compile(re.escape(BOB)))
    page.select("Room", "Orchid Room")
    page.see(re.compile("Busy at this time: Bob", re.I))
    page.audit("calendar-editor")
    page.click("button", re.compile(r"^Tue,? 9:00"))
    page.see("Everyone is free")
    page.fill("Guests", OUTSIDER + ",")
    page.see(f"No information about {OUTSIDER}")
    page.run(LOSE_RESPONSE)
    page.click("button", "Save and send")
    page.until("!!window.lose", "the meeting is not sent")
    page.run("lose()")
    closed(page)


def starts_by_caldav(w, user):
    client = importlib.import_module("caldav").DAVClient(f"{origin(w.node, 'web')}/dav/", username=user, password=PASSWORD,
                                                         ssl_verify_cert=w.cluster.ca)
    client.session.trust_env = False
    found = client.principal().calendar(cal_id="default").search(event=True, expand=True, start=datetime.datetime(2031, 3, 1),
                                                                 end=datetime.datetime(2031, 5, 1))
    return sorted(f"{part['DTSTART'].dt.astimezone(datetime.timezone.utc):%m-%d %H:%M}" for item in found
                  for part in item.icalendar_instance.walk("VEVENT") if part["SUMMARY"] == "London sync")


def check_meeting(t, w):
    """Ann is in Singapore, and London's clocks change on 30 March. It needs three nodes, and kills one."""
    page = w.page
    w.ctl("domain", "add", "example.uk")
    w.ctl("user", "add", OUTSIDER, "--password-stdin", text=PASSWORD + "\n")
    w.ctl("room", "add", ROOM, "--name", "Orchid Room")
    add(Dav(w.node, BOB), "Commute", start="20310318T080000Z")
    book_meeting(page)
    stored(Dav(w.node, ANN), f"PARTSTAT=ACCEPTED.*{ROOM}")
    page.find("button", named("London sync", "5:00 – 6:00"))
    show(page, "week", "2031-04-01")
    page.find("button", named("London sync", "4:00 – 5:00"))
    page.run("delete window.lose")
    drag(page, ("2031-04-01", "16:00"), ("2031-04-02", "17:00"))
    choose_scope(page, "This event", "Save")
    page.until("!!window.lose", "the change is not sent")
    w.kill_serving()
    w.cluster.leader()
    page.run("document.querySelector('.toast')?.remove(), lose()")
    page.see("Event saved")
    page.click("button", named("London sync", "Apr 2.*5:00 – 6:00"))
    page.see(re.compile(rf"{ROOM}\s+Accepted"))
    for user in ANN, BOB:
        same(starts_by_caldav(w, user), ["03-18 09:00", "03-25 09:00", "04-02 09:00", "04-08 08:00"], f"{user}'s times in UTC")
    expect(lambda: len(w.jmap(OUTSIDER).call("Email/query")["ids"]), 2, "the invitation and the update for the outsider")
    t.say("a meeting across a change of the clocks, and a failover")
