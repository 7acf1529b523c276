"""Calendars and contacts from other servers: from Radicale and from mocks of Google and Graph, by mailctl and by the migration job."""
import datetime
import io
import json
import pathlib
import random
import re
import zoneinfo

import dateutil.tz

from support.addresses import ANN, BOB, CAT
from support.checks import same
from support.cluster import check, wait_for
from support.dav import Dav, card, event
from support.groupware import GoogleCalendars, Graph, Radicale, Server, graph_event
from support.groupware_import import command, having, start, stored
from support.meetings import calendar_part, params
from support.providers import GoogleWorkspace
from support.sink import Sink

DAN, EVA, FAR = "dan@example.org", "eva@example.org", "pat@far.example"
ZONES = {"W. Europe Standard Time": "Europe/Berlin", "Pacific Standard Time": "America/Los_Angeles", "India Standard Time": "Asia/Kolkata",
         "Israel Standard Time": "Asia/Jerusalem", "E. South America Standard Time": "America/Sao_Paulo",
         "Australia/Sydney": "Australia/Sydney"}
PATTERNS = {
    "FREQ=DAILY;INTERVAL=3": {"type": "daily", "interval": 3},
    "FREQ=MONTHLY;BYMONTHDAY=-1": {"type": "absoluteMonthly", "dayOfMonth": 31},
    "FREQ=MONTHLY;BYMONTHDAY=28,29,30;BYSETPOS=-1": {"type": "absoluteMonthly", "dayOfMonth": 30},
    "FREQ=MONTHLY;BYDAY=SA,SU;BYSETPOS=-1": {"type": "relativeMonthly", "daysOfWeek": ["saturday", "sunday"], "index": "last"},
    "FREQ=YEARLY;BYMONTH=3;BYDAY=3TU": {"type": "relativeYearly", "month": 3, "daysOfWeek": ["tuesday"], "index": "third"},
    "FREQ=YEARLY;BYMONTH=3;BYMONTHDAY=30": {"type": "absoluteYearly", "month": 3, "dayOfMonth": 30}}


def job(node, verb, *words, provider=None, **expected):
    words += (provider.url, "--oauth-file", "-") if provider else ("--yes",) * (verb in ("cutover", "finish"))
    return command(node, "migration", verb, "example.org", *words, text=provider and json.dumps(provider.credentials()), **expected)


def job_wait(node, **values):
    def row():
        return json.loads(node.ctl("--json", "migration", "status", "example.org", ok=False).stdout or '{"users": [{}]}')["users"][0]
    wait_for(lambda: values.items() <= row().items(), 180, lambda: f"expected {values}: {row()}", every=0.3)


def fill(old, user):
    old.change("MKCALENDAR", user, "personal/")
    old.change("PUT", user, "Club/", event("club"))
    old.change("PUT", user, "contacts/", card("pat", "Pat"))
    for n in range(8):
        old.change("PUT", user, f"personal/{n} @.ics", event(f"e{n}"))


def by_password(node, old, elsewhere):
    def run(*words, password="old", **expected):
        old.requests.clear()
        return command(node, "calendar", "import", old.url, "--user", ANN, "--password-stdin", *words, text=password, **expected)
    ann = Dav(node, ANN)
    fill(old, ANN)
    check("401" in run(password="wrong", status=5)["error"], "the refusal is not explained")
    old.fault = lambda r: (500, {}, b"") if r["REQUEST_METHOD"] == "REPORT" or r["PATH_INFO"].endswith("3 @.ics") else None
    check("3 @.ics" in str(run(status=1, imported=8, skipped=1)["skipped"]), "the item is not named")
    old.fault = lambda r: None
    run(imported=1, already_present=8)
    check(sum(not request.startswith("PROPFIND") for request in old.requests) == 1, f"known items are fetched: {old.requests}")
    for n in 0, 1:
        ann.put(having(ann.items(ann.calendar), f"UID:e{n}"), event(f"e{n}", summary="Mine")).ok()
    for n in 1, 3, 4:
        old.change("DELETE", ANN, f"personal/{n} @.ics")
    for n, name in (0, "0 @"), (2, "2 @"), (4, "moved"):
        old.change("PUT", ANN, f"personal/{name}.ics", event(f"e{n}", summary="Theirs"))
    run(imported=0, changed=2, changed_here=1, removed=1)
    old.change("DELETE", ANN, "personal/")
    old.change("MKCALENDAR", ANN, "personal/")
    run(status=1, removed=0)
    run("--allow-deletions", removed=5)
    check(str(ann.items(ann.calendar)).count("SUMMARY:Mine") == 2, "the user's changes are lost")
    old.fault = lambda r: (307, {"Location": elsewhere.url + "/"}, b"")
    check("another host" in run(status=5)["error"], "a redirect is not refused")
    old.fault = lambda r: None


def from_google(node, old, google):
    fill(old, BOB)
    google.add(BOB, "INBOX")
    job(node, "check", "--user", BOB, "--groupware", old.url, provider=google, status=1, error_code="groupware")
    job(node, "start", "--user", BOB)
    job_wait(node, done=1, state="failed", running=False)
    job(node, "start", "--user", BOB, "--groupware", old.url + "/other", status=2)
    job(node, "cutover", "--user", BOB, status=1, error_code="groupware", delivery="here")
    check("calendars" in job(node, "finish", status=5)["error"], "the job ends without the calendars")
    google.scopes |= old.SCOPES
    job(node, "finish")
    bob = Dav(node, BOB)
    check(sorted(map(len, stored(bob, bob.calendars).values())) == [1, 8] and bob.items(bob.contacts), "items are missing")


def graph_lists():
    weekly = {"pattern": {"type": "weekly", "interval": 1, "daysOfWeek": ["tuesday"], "firstDayOfWeek": "monday"},
              "range": {"type": "endDate", "startDate": "2030-03-19", "endDate": "2030-04-30",
                        "recurrenceTimeZone": "W. Europe Standard Time"}}
    moved = graph_event("moved", "2030-04-10T08:00", "2030-04-10T09:00", occurrenceId="OID.series=.2030-04-09")
    events = [
        graph_event("series", recurrence=weekly, cancelledOccurrences=["OID.series=.2030-04-02"], exceptionOccurrences=[moved]),
        graph_event("days", "2030-03-19T00:00", "2030-03-20T00:00", isAllDay=True, recurrence=weekly, showAs="free",
                    cancelledOccurrences=["OID.days=.2030-04-02"]),
        graph_event("meeting", iCalUId="040000008200E000" + b"vCal-Uid\1\0\0\0outer\0".hex().upper(), sensitivity="private",
                    isOrganizer=False,
                    organizer={"emailAddress": {"name": "Lee, Pat", "address": "pat@far.example"}}, responseStatus={"response": "accepted"},
                    attendees=[{"type": "optional", "status": {"response": "none"}, "emailAddress": {"address": CAT}}],
                    isReminderOn=True, reminderMinutesBeforeStart=15, body={"contentType": "text", "content": "a\r\nb"}),
        *(graph_event(zone.replace("/", "-"), originalStartTimeZone=zone,
                      recurrence={"pattern": pattern, "range": {"type": "numbered", "numberOfOccurrences": 4}})
          for zone, pattern in zip(ZONES, PATTERNS.values())),
        *(graph_event(f"e{n}") for n in range(14)), graph_event("odd", "soon")]
    return {"calendars": [{"id": "c", "name": "Kalender", "isDefaultCalendar": True, "owner": {"address": CAT}},
                          {"id": "boss", "name": "Boss", "owner": {"address": ANN}}], "calendars/c/events": events,
            "contacts": [{"id": "pat", "givenName": "Pat", "surname": "Lee", "businessPhones": ["1", "2"], "homeAddress": {"city": "Rome"},
                          "otherAddress": {}, "birthday": "1990-04-03T11:59:00Z", "photo": b"\x89PNG\r\n"}],
            "contactFolders": [{"id": "f", "displayName": "Firms"}], "contactFolders/f/childFolders": [{"id": "g", "displayName": "Banks"}],
            "contactFolders/f/contacts": [], "contactFolders/g/childFolders": [],
            "contactFolders/g/contacts": [{"id": "kim", "emailAddresses": [{"address": "kim@far.example"}]}]}


def converted(cat):
    items, books = stored(cat, cat.calendars)["Calendar"], stored(cat, cat.addressbooks)
    having(items, "UID:series", "DTSTART;TZID=Europe/Berlin:20300319T003000", "RRULE:FREQ=WEEKLY;BYDAY=TU;WKST=MO;UNTIL=20300430T215959Z",
           "EXDATE;TZID=Europe/Berlin:20300402T003000", "RECURRENCE-ID;TZID=Europe/Berlin:20300409T003000",
           "DTSTART;TZID=Europe/Berlin:20300410T100000", "SUMMARY:moved")
    having(items, "UID:days", "DTEND;VALUE=DATE:20300320", "EXDATE;VALUE=DATE:20300402", "TRANSP:TRANSPARENT",
           "RRULE:FREQ=WEEKLY;BYDAY=TU;WKST=MO;UNTIL=20300430")
    having(items, "UID:outer", "CLASS:PRIVATE", 'ORGANIZER;CN="Lee, Pat":mailto:pat@far.example', "TRIGGER:-PT15M", r"DESCRIPTION:a\nb",
           f"ATTENDEE;PARTSTAT=ACCEPTED;ROLE=OPT-PARTICIPANT:mailto:{CAT}", "DTSTART:20300318T233000Z")
    for name, rule in zip(ZONES.values(), PATTERNS):
        text = re.search("(?s)BEGIN:VTIMEZONE.*END:VTIMEZONE", items[having(items, f"RRULE:{rule};COUNT=4")])[0]
        ours, theirs = dateutil.tz.tzical(io.StringIO(text)).get(), zoneinfo.ZoneInfo(name)
        for noon in (datetime.datetime(2008, 1, 1, 12) + datetime.timedelta(days) for days in range(0, 20000, 13)):
            check(ours.utcoffset(noon) == theirs.utcoffset(noon), f"{name} is wrong at {noon}: {text}")
    having(books["Contacts"], "FN:Pat Lee", "TEL;TYPE=WORK:2", "ADR;TYPE=HOME:;;;Rome;;;", "BDAY:1990-04-03",
           "PHOTO;ENCODING=b;TYPE=PNG:iVBORw0K")
    having(books["Banks"], "FN:kim@far.example")


def from_microsoft(cluster, graph, elsewhere):
    node = cluster.follower()
    cat, graph.lists = Dav(node, CAT), graph_lists()
    events = graph.lists["calendars/c/events"]
    graph.populate(CAT, 2)
    job(node, "start", "--user", CAT, "--groupware", "graph+" + graph.server.url, provider=graph)
    job_wait(node, state="differs", done=2, calendar_items=23, contacts=2)
    check('"odd"' in job(node, "status")["users"][0]["details"][0], "the odd event is not named")
    converted(cat)
    graph.server.fault = lambda r: (200, {}, {"value": [], "@odata.nextLink": elsewhere.url}) if "skip=20" in r["QUERY_STRING"] else None
    check("another host" in str(job(node, "report", status=1)), "a link is not refused")
    graph.server.fault = lambda r: None
    del events[-2:]
    events[0]["cancelledOccurrences"].append("OID.series=.2030-04-16")
    job(node, "report", status=1, equal=False)
    node.ctl("leader", "transfer", node.name, "--wait")
    job(node, "cutover", "--user", CAT, equal=True, calendar_items=22)
    events[-1] = graph_event("late")
    job(node, "finish")
    items = cat.items(cat.calendar)
    for line in "EXDATE;TZID=Europe/Berlin:20300416T003000", "UID:late", "UID:e12":
        having(items, line)
    check(len(items) == 23 and graph.throttled and graph.expired and not graph.violations, f"{len(items)} {graph.violations}")


def accounted_for(client, words, result):
    """Each item is either copied or listed."""
    texts = str([stored(client, home) for home in (client.calendars, client.addressbooks)])
    listed = [entry["origin"] for entry in result]
    for word, collection in words.items():
        check(word in texts or word in str(listed) or collection in listed, f"{word} is neither copied nor in {listed}")


def google_calendars(node, google):
    def run(**expected):
        google.requests.clear()
        return command(node, "calendar", "import", source, "--user", EVA, "--password-stdin", text="old", **expected)
    eva, source, club = Dav(node, EVA), f"caldav+{google.url}/%u/user", "club@group.calendar.google.com"
    google.calendars = {EVA: {"a": event("own"), "b": event("own"), "c": event("own", summary="Twin"), "d": 404},
                        BOB: {"a": event("his")}, club: {"a": event("club")}}
    for imported in 2, 0, 0:
        result = run(status=1, imported=imported, changed=0, skipped=2)
        same(sorted(entry["origin"].split(", ")[1] for entry in result["skipped"]), ["c", "d"], "what is left behind")
    same({name: len(items) for name, items in stored(eva, eva.calendars).items()}, {"Calendar": 1, club: 1}, "a colleague's calendar")
    google.calendars[EVA] = {"c": event("own", summary="Twin")}
    run(changed=1)
    run(already_present=2)
    same({request.split()[0] for request in google.requests}, {"PROPFIND"}, "a pass over an unchanged account")
    google.calendars[EVA]["c"] = None
    run(status=0, skipped=0)
    same(list(stored(eva, eva.calendars)), [club], "copies of an event that is deleted, but still listed")
    google.calendars[EVA] = dict.fromkeys("vwxyz")
    run(status=1, skipped=1)
    words = google.populate_oddly(EVA, random.Random(1), 20)
    accounted_for(eva, words, run(status=1)["skipped"])


def person(address, response="none"):
    return {"status": {"response": response}, "emailAddress": {"name": address.split("@")[0], "address": address}}


def custom_series(name, zone, begin, **more):
    """Weekly, in a zone that Graph does not name. Returns it with its instances."""
    first = datetime.datetime.fromisoformat(begin).replace(tzinfo=zoneinfo.ZoneInfo(zone))
    starts = [f"{(first + datetime.timedelta(7 * n)).astimezone(datetime.timezone.utc):%Y-%m-%dT%H:%M}" for n in range(0, 60, 8)]
    rule = {"pattern": {"type": "weekly", "daysOfWeek": [f"{first:%A}".lower()]},
            "range": {"type": "noEnd", "startDate": begin[:10], "recurrenceTimeZone": "Customized Time Zone"}}
    return (graph_event(name, starts[0], starts[0], recurrence=rule, **more),
            [graph_event(name, start, type="occurrence") for start in starts])


def microsoft_meetings(node, graph):
    """The user signs in as DAN, and has another primary address."""
    def run(kind="calendar", **expected):
        graph.server.requests[6:] = []
        return command(node, kind, "import", "graph+" + graph.server.url, "--user", DAN, "--oauth", key, **expected)
    dan, primary, former, key = Dav(node, DAN), "dan.lim@example.org", "d.lim@example.org", pathlib.Path(node.cluster.dir, "key.json")
    key.write_text(json.dumps(graph.credentials()))
    for alias in primary, former:
        node.ctl("alias", "add", alias, DAN)
    guest = {"isOrganizer": False, "organizer": person(FAR), "responseStatus": {"response": "declined"}}
    crowd = [person(f"a-colleague-number-{n}@far.example", "accepted") for n in range(300)]
    days = [datetime.date(2030, 3, 19) + datetime.timedelta(7 * n) for n in range(1, 41)]
    exceptions = [graph_event(f"x{day}", f"{day}T05:00", f"{day}T06:00", occurrenceId=f"OID.large=.{day}", sequence=9) for day in days]
    series = [custom_series("large", "Asia/Singapore", "2030-03-19T07:30", isOrganizer=True, organizer=person(primary), attendees=crowd,
                            exceptionOccurrences=exceptions, sequence=3),
              custom_series("west", "America/Chicago", "2030-03-19T23:30"), custom_series("south", "Australia/Hobart", "2030-03-19T08:00")]
    graph.lists = {"calendars": [{"id": "c", "name": "Calendar", "isDefaultCalendar": True, "owner": {"address": primary}},
                                 {"id": "d", "name": "Club", "owner": {"address": former}}],
                   "calendars/c/events": [graph_event("primary", attendees=[person(primary)], **guest),
                                          graph_event("former", attendees=[person(former.upper())], sequence=2, **guest),
                                          graph_event("listed", attendees=[person("all@far.example")], **guest),
                                          graph_event("broken"), *(master for master, _ in series)],
                   "calendars/d/events": [graph_event("club")], "exceptions": exceptions,
                   **{f"events/{master['id']}/instances": instances for master, instances in series}}
    graph.errors = {"broken=": 504}
    same([entry["origin"] for entry in run(status=1, imported=7)["skipped"]], ['Calendar, 2030-03-18, "broken" (id broken=)'], "a 504")
    items = stored(dan, dan.calendars)["Calendar"]
    for uid, address in ("primary", primary), ("former", former.upper()), ("listed", DAN):
        same(params(items[having(items, f"UID:{uid}")], address), ["DECLINED"], uid)
    having(items, "UID:former", "SEQUENCE:2")
    having(items, "UID:west", "DTSTART;TZID=America/Chicago:20300319T233000")
    having(items, "UID:south", "DTSTART;TZID=Australia/Sydney:20300319T080000")
    href = having(items, "DTSTART;TZID=Etc/GMT-8:20300319T073000", "SEQUENCE:3", "SEQUENCE:9", f"ORGANIZER;CN=dan.lim:mailto:{primary}")
    same([items[href].count(text) for text in ("PARTSTAT=ACCEPTED", "CN=a-", "unknown")], [41 * 300, 300, 0], "the large series")
    graph.errors = {}
    run(imported=1)
    run(already_present=8)
    same({request.rsplit("/")[-1] for request in graph.server.requests[6:]}, {"calendars", "events"}, "a pass over an unchanged account")
    return dan, href, run


def large_meeting_edit(t, node, dan, href):
    """The server's delivery statuses must not push it over the limit."""
    def sent(*lines):
        return any(set(lines) <= set(calendar_part(arrival.data).split()) for arrival in sink.arrivals)
    sink = Sink(keep=True)
    t.cleanups.append(sink.end)
    node.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{sink.port}")
    dan.put(href, dan.http("GET", href).ok().body.decode().replace("SUMMARY:large", "SUMMARY:Renamed")).ok()
    wait_for(lambda: sent("METHOD:REQUEST", "SUMMARY:Renamed"), 120, "the change is not sent", every=1)
    dan.delete(href).ok()
    wait_for(lambda: sent("METHOD:CANCEL"), 120, "the cancellation is not sent", every=1)


def microsoft_oddities(dan, graph, run):
    words = graph.populate_oddly(random.Random(1))
    graph.errors["contactFolders/f/childFolders"] = 500
    graph.lists["contacts"].append({"displayName": "No id"})
    accounted_for(dan, words, run(status=1)["skipped"] + run("contacts", status=1)["skipped"])


def run(t):
    cluster = start(t, (ANN, BOB, CAT, DAN, EVA))
    google, graph, elsewhere = GoogleWorkspace(), Graph(CAT), Server(lambda request: (404, {}, b""))
    old = Radicale(cluster.dir + "/radicale", google)
    t.cleanups += [google.stop, graph.stop, elsewhere.stop, old.stop]
    by_password(cluster.nodes[0], old, elsewhere)
    from_google(cluster.nodes[0], old, google)
    from_microsoft(cluster, graph, elsewhere)
    calendars, graph = GoogleCalendars(), Graph(DAN)
    t.cleanups += [calendars.stop, graph.stop]
    google_calendars(cluster.nodes[0], calendars)
    dan, href, graph_run = microsoft_meetings(cluster.nodes[0], graph)
    if not t.quick:
        large_meeting_edit(t, cluster.nodes[0], dan, href)
    microsoft_oddities(dan, graph, graph_run)
    check(not elsewhere.requests, "another host was asked")
    cluster.verify()
