#!/usr/bin/env python3
"""Measures the CPU time of CalDAV on a local three-node cluster, and on a private Cyrus in the same run.

  sync     a new client lists the calendar with sync-collection, and fetches all events in multigets of 100
  week     a calendar-query for one week, with the events
  poll     a sync-collection without changes
  put      a changed event
  meeting  a changed event with four colleagues as attendees, including their copies and mail (only with --against)

Every operation runs on the smallest calendar. Poll and put also run on the larger ones, which only Merlion gets.
--against compares put and meeting with another build instead, in alternating rounds and as the sum of all nodes.
The calendar has 5,000 events over five years, each with a short VTIMEZONE and no attendees; a tenth repeat weekly. The client
uses a follower, with TLS and without compression. Cyrus checks no passwords. A figure includes child processes.
Needs maild and mailctl of the release preset, and root for Cyrus."""
import argparse
import contextlib
import datetime
import http.client
import importlib
import os
import random
import re
import ssl
import statistics
import sys
import tempfile
from typing import Any, Callable, Sequence
from xml.etree import ElementTree

sys.dont_write_bytecode = True
jmap: Any = importlib.import_module("jmap")
servers, require = jmap.servers, jmap.require

NAMESPACES = 'xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav"'
DATA = "{urn:ietf:params:xml:ns:caldav}calendar-data"
WITH_DATA = "<D:prop><D:getetag/><C:calendar-data/></D:prop>"
ATTENDEES, MEETINGS = 4, 20
MONDAY, WEEKS, REPEATS, MULTIGET = datetime.datetime(2022, 1, 3), 261, 26, 100


def observance(year: int, is_summer: bool, is_current: bool) -> list[str]:
    kind, month, before, after = ("DAYLIGHT", 3, 0, 1) if is_summer else ("STANDARD", 10, 1, 0)
    last = datetime.datetime(year, month, 31, 1 + before)
    start = f"{last - datetime.timedelta(last.isoweekday() % 7):%Y%m%dT%H%M%S}"
    return [f"BEGIN:{kind}", f"TZOFFSETTO:+0{after}0000", f"TZOFFSETFROM:+0{before}0000", f"TZNAME:Europe/London({kind[:3]})",
            f"DTSTART:{start}", f"RRULE:FREQ=YEARLY;BYMONTH={month};BYDAY=-1SU" if is_current else f"RDATE:{start}", f"END:{kind}"]


def zone(years: int) -> list[str]:
    rules = [line for year in range(1997 - years, 1997) for summer in (True, False) for line in observance(year, summer, year == 1996)]
    return ["BEGIN:VTIMEZONE", "TZID:Europe/London", *rules, "END:VTIMEZONE"]


def weeks_of(n: int) -> range:
    """Every tenth event repeats weekly, and half of these never end."""
    first = n % WEEKS
    return range(first, first + (1 if n % 10 else REPEATS if n % 20 else WEEKS))


def event(n: int, version: int, vtimezone: list[str], people: Sequence[str] = ()) -> str:
    chance = random.Random(n)
    start = MONDAY + datetime.timedelta(weeks=weeks_of(n)[0], days=chance.randrange(5), hours=chance.randrange(8, 18))
    rule = [] if n % 10 else ["RRULE:FREQ=WEEKLY" + (f";COUNT={REPEATS}" if n % 20 else "")]
    text = "\r\n  ".join(" ".join(chance.choices(jmap.WORDS, k=6)) for _ in range(5))
    return "\r\n".join([
        "BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Merlion//Benchmark//EN", *vtimezone, "BEGIN:VEVENT", f"UID:event-{n}",
        "DTSTAMP:20220101T000000Z", f"SUMMARY:Topic {n} version {version}", f"DTSTART;TZID=Europe/London:{start:%Y%m%dT%H}0000",
        f"DTEND;TZID=Europe/London:{start:%Y%m%dT%H}4500", *rule, f"DESCRIPTION:{text}", *people, "END:VEVENT", "END:VCALENDAR", ""])


class Calendar:
    """One user's calendar on one server, and the operations that are measured. Each checks its answer."""

    def __init__(self, server: Any, connection: http.client.HTTPSConnection, user: str, size: int, vtimezone: list[str]) -> None:
        self.server, self.http, self.user, self.size, self.vtimezone = server, connection, user, size, vtimezone
        self.path = f"/dav/calendars/user/{user}/Default/" if server.name == "cyrus" else f"/dav/calendars/{user}/default/"
        self.token, self.version = "", 0

    def request(self, method: str, name: str, body: str, depth: int = 0) -> bytes:
        headers = {"Content-Type": "text/calendar"} if name else {"Content-Type": "application/xml", "Depth": str(depth)}
        self.http.request(method, self.path + name, body.encode(), {"Authorization": jmap.authorization(self.user), **headers})
        response = self.http.getresponse()
        text = response.read()
        require(response.status in (201, 204, 207), f"{self.server.name}: {method} {self.path}{name}: {response.status} {text[:500]!r}")
        return text

    def report(self, name: str, content: str, depth: int) -> ElementTree.Element:
        return ElementTree.fromstring(self.request("REPORT", "", f"<{name} {NAMESPACES}>{content}</{name}>", depth))

    def count_events(self, name: str, content: str) -> int:
        return sum("END:VEVENT" in (data.text or "") for data in self.report(name, WITH_DATA + content, 1).iter(DATA))

    def changes(self) -> list[str]:
        found: list[str] = []
        while True:
            answer = self.report("D:sync-collection", f"<D:sync-token>{self.token}</D:sync-token><D:sync-level>1</D:sync-level>"
                                 "<D:prop><D:getetag/></D:prop>", 0)
            self.token = answer.findtext("{DAV:}sync-token", "")
            found += [href.text for href in answer.iter("{DAV:}href") if href.text and href.text.endswith(".ics")]
            if not any(" 507 " in (status.text or "") for status in answer.iter("{DAV:}status")):
                return found

    def sync(self, _: int) -> None:
        self.token = ""
        hrefs = [f"<D:href>{href}</D:href>" for href in self.changes()]
        found = sum(self.count_events("C:calendar-multiget", "".join(hrefs[i:i + MULTIGET])) for i in range(0, len(hrefs), MULTIGET))
        require(found == self.size, f"{self.server.name}: a sync brings {found} of {self.size} events")

    def week(self, n: int) -> None:
        week = WEEKS - 1 - n % 100
        start, end = (f"{MONDAY + datetime.timedelta(weeks=w):%Y%m%d}T000000Z" for w in (week, week + 1))
        found = self.count_events("C:calendar-query", '<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT">'
                                  f'<C:time-range start="{start}" end="{end}"/></C:comp-filter></C:comp-filter></C:filter>')
        expected = sum(week in weeks_of(i) for i in range(self.size))
        require(found == expected, f"{self.server.name}: the week from {start} has {found} events, not {expected}")

    def poll(self, _: int) -> None:
        require(not self.changes(), f"{self.server.name}: a poll reports changes")

    def put(self, n: int) -> None:
        self.version += 1
        self.request("PUT", f"event-{n % self.size}.ics", event(n % self.size, self.version, self.vtimezone))

    def meeting(self, n: int) -> None:
        self.version += 1
        people = [f"ORGANIZER:mailto:{self.user}", *(f"ATTENDEE:mailto:guest{i + 1}@{servers.DOMAIN}" for i in range(ATTENDEES))]
        number = self.size + n % MEETINGS
        text = event(number, self.version, self.vtimezone, people)
        self.request("PUT", f"event-{number}.ics", re.sub(r"(?<=London:)\d{8}", "20400102", text))  # in the future


Operation = Callable[[Calendar, int], None]
REQUESTS: dict[Operation, int] = {Calendar.sync: 1, Calendar.week: 5, Calendar.poll: 200, Calendar.put: 100}


def cpu_ms(cluster: Any, calendar: Calendar, operation: Operation, round_number: int) -> list[float]:
    """Of one operation, on each node."""
    calendar.http.close()  # the server may have closed it during the other server's turn
    calendar.changes()
    cluster.wait_quiet()
    before, count = calendar.server.cpu(), REQUESTS.get(operation, REQUESTS[Calendar.put])
    for n in range(count):
        operation(calendar, round_number * count + n)
    cluster.wait_quiet()  # the other nodes apply a write later
    return [1000 * (now - then) / count for now, then in zip(calendar.server.cpu(), before)]


def measure(a: argparse.Namespace, cluster: Any, cyrus: Any) -> None:
    tls, node = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem")), cluster.follower()
    calendars = []
    for server, sizes in [(cluster, a.events)] + [(cyrus, a.events[:1])] * bool(cyrus):
        server.users("u", len(sizes))
        for i, size in enumerate(sizes, 1):
            connection = http.client.HTTPSConnection(server.target("web", [node]), context=tls, timeout=600)
            calendars.append(Calendar(server, connection, f"u{i}@{servers.DOMAIN}", size, zone(48 if a.full_zones else 1)))
            print(f"{server.name}: storing {size} events", file=sys.stderr)
            for n in range(size):
                calendars[-1].put(n)
    print(f"{'':32} {'Merlion':>10} {'Cyrus':>10} {'Load':>10}")
    for operation in REQUESTS:
        measured = [c for c in calendars if c.size == a.events[0] or operation in (Calendar.poll, Calendar.put)]
        rounds = [{c: max(cpu_ms(cluster, c, operation, i)) for c in measured} for i in range(a.rounds)]
        for size in sorted({c.size for c in measured}):
            jmap.report(f"dav_cpu_{operation.__name__}_{size}", "ms",
                        *(statistics.median(r[c] for r in rounds) for c in measured if c.size == size))


def compare(a: argparse.Namespace, clusters: list[Any]) -> None:
    calendars = []
    for cluster in clusters:
        cluster.users("u", 1)
        cluster.users("guest", ATTENDEES)
        cluster.ctl(0, "settings", "set", "queue.rate", "0")
        tls = ssl.create_default_context(cafile=os.path.join(cluster.ca, "ca.pem"))
        connection = http.client.HTTPSConnection(cluster.target("web", [cluster.follower()]), context=tls, timeout=600)
        calendar = Calendar(cluster, connection, f"u1@{servers.DOMAIN}", a.events[0], zone(48 if a.full_zones else 1))
        for n in range(calendar.size):
            calendar.put(n)
        for n in range(MEETINGS):
            calendar.meeting(n)
        copy = f"/dav/calendars/guest1@{servers.DOMAIN}/default/event-{calendar.size}.ics"
        connection.request("GET", copy, headers={"Authorization": jmap.authorization(f"guest1@{servers.DOMAIN}")})
        require(b"ATTENDEE" in connection.getresponse().read(), f"{cluster.build}: an attendee has no copy")
        calendars.append(calendar)
    print(f"{'CPU ms of all nodes':20} {'This build':>12} {'The other':>12} {'Ratio':>8}")
    for operation in Calendar.put, Calendar.meeting:
        rounds = [[sum(cpu_ms(c.server, c, operation, i)) for c in calendars] for i in range(a.rounds)]
        ours, other = (statistics.median(r[i] for r in rounds) for i in range(2))
        print(f"{operation.__name__:20} {ours:12.2f} {other:12.2f} {ours / other:8.2f}")


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--events", type=int, nargs="+", default=[5000, 50000], metavar="N", help="the calendars' sizes (default 5000 50000)")
    p.add_argument("--full-zones", action="store_true", help="each event has 14 KB of time zone history, as from Thunderbird")
    p.add_argument("--rounds", type=int, default=3, help="default 3")
    p.add_argument("--cyrus", default="/", metavar="ROOT", help="where Debian's Cyrus packages are unpacked (default /), or none")
    p.add_argument("--against", metavar="BUILD", help="a directory with another maild and mailctl")
    p.add_argument("--base-port", type=int, default=27000, help="uses 200 ports from here")
    p.add_argument("--dir", default="/tmp", help="where the data is kept meanwhile")
    a = p.parse_args()
    if min(a.rounds, *a.events) < 1:
        p.error("all numbers must be at least 1")
    a.events = sorted(set(a.events))
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-bench-", dir=a.dir))
        os.chmod(directory, 0o755)  # Cyrus runs as another user
        cluster, cyrus = stack.enter_context(contextlib.closing(servers.Merlion(directory, a.base_port, []))), None
        if a.against:
            other = servers.Merlion(os.path.join(directory, "other"), a.base_port + 100, [], build=os.path.abspath(a.against))
            stack.callback(other.close)
            compare(a, [cluster, other])
            return
        if a.cyrus != "none":
            cyrus = servers.Cyrus(directory, a.base_port + 100, cluster.ca, os.path.abspath(a.cyrus), "caldav carddav")
            stack.callback(cyrus.close)
        measure(a, cluster, cyrus)


if __name__ == "__main__":
    main()
