"""Reads, edits and expands iCalendar events without the server's help, and applies iTIP messages (RFC 5546) as a foreign client does."""
import collections
import copy
import datetime
import functools
import re
import zoneinfo

from dateutil.rrule import rrulestr

UTC = datetime.timezone.utc
Occurrence = collections.namedtuple("Occurrence", "start end title entry")


@functools.cache
def time_read(value, zone=None):
    local = datetime.datetime.fromisoformat(value.rstrip("Z"))
    return local.replace(tzinfo=zoneinfo.ZoneInfo(zone) if zone else UTC)


def time_text(time):
    return f"{time.astimezone(UTC):%Y%m%dT%H%M%SZ}"


@functools.cache
def rule_expand(rule, start, zone, last):
    return rrulestr(rule, dtstart=start.astimezone(zone)).between(start, last, inc=True)


class Line:
    def __init__(self, text):
        self.name, params, self.value = re.fullmatch(r'([\w-]+)((?:;[\w-]+=(?:"[^"]*"|[^";:])*)*):(.*)', text).groups()
        self.params = dict(re.findall(r';([\w-]+)=((?:"[^"]*"|[^";:])*)', params))

    def __str__(self):
        return self.name + "".join(f";{name}={value}" for name, value in self.params.items()) + f":{self.value}"

    address = property(lambda self: self.value.lower().removeprefix("mailto:"))
    answer = property(lambda self: self.params.get("PARTSTAT", "NEEDS-ACTION"))
    times = property(lambda self: [time_read(value, self.params.get("TZID")) for value in self.value.split(",")])


class Entry:
    """A VEVENT without alarms."""

    def __init__(self, lines):
        self.lines = [Line(str(line)) for line in lines]

    def all(self, name):
        return [line for line in self.lines if line.name == name]

    def value(self, name, default=None):
        return next((line.value for line in self.all(name)), default)

    def time(self, name):
        return next((line.times[0] for line in self.all(name)), None)

    def remove(self, *names):
        self.lines = [line for line in self.lines if line.name not in names]

    def set(self, name, value):
        self.remove(name)
        self.lines.append(Line(f"{name}:{value}"))

    def time_add(self, name, time):
        """In the zone of DTSTART."""
        zone = self.all("DTSTART")[0].params.get("TZID")
        self.lines.append(Line(f"{name};TZID={zone}:{time.astimezone(zoneinfo.ZoneInfo(zone)):%Y%m%dT%H%M%S}" if zone
                               else f"{name}:{time_text(time)}"))

    def move(self, start, end):
        old = self.all("DTSTART") + self.all("DTEND")
        self.time_add("DTSTART", start)
        self.time_add("DTEND", end)
        self.lines = [line for line in self.lines if line not in old]

    def end_before(self, time):
        rule = [part for part in self.value("RRULE").split(";") if not part.startswith(("COUNT", "UNTIL"))]
        self.set("RRULE", ";".join([*rule, "UNTIL=" + time_text(time - datetime.timedelta(seconds=1))]))

    id = property(lambda self: self.time("RECURRENCE-ID"))
    sequence = property(lambda self: int(self.value("SEQUENCE", 0)))
    revision = property(lambda self: (self.sequence, self.value("DTSTAMP")))
    is_canceled = property(lambda self: self.value("STATUS") == "CANCELLED")
    is_range = property(lambda self: any("RANGE" in line.params for line in self.all("RECURRENCE-ID")))


class Event:
    """A VCALENDAR with the entries of one UID. The master's id is None."""

    def __init__(self, text):
        text = re.sub(r"\n[ \t]", "", text.replace("\r\n", "\n"))
        pattern = re.compile(r"BEGIN:VEVENT\n(.*?)END:VEVENT\n", re.S)
        self.entries = [Entry(body.splitlines()) for body in pattern.findall(text)]
        frame = pattern.sub("", text).splitlines()
        self.method = next((line[7:] for line in frame if line.startswith("METHOD:")), None)
        self.frame = [line for line in frame if line and not line.startswith(("METHOD:", "END:VCALENDAR"))]

    def __str__(self):
        entries = [str(line) for entry in self.entries for line in ("BEGIN:VEVENT", *entry.lines, "END:VEVENT")]
        return "\r\n".join([*self.frame, *entries, "END:VCALENDAR", ""])

    uid = property(lambda self: self.entries[0].value("UID"))
    master = property(lambda self: self.entry(None))
    organizer = property(lambda self: self.entries[0].all("ORGANIZER")[0].address)

    def having(self, entries):
        other = copy.copy(self)
        other.entries = [Entry(entry.lines) for entry in entries]
        return other

    def copy(self):
        return self.having(self.entries)

    def all(self, name):
        return [line for entry in self.entries for line in entry.all(name)]

    def entry(self, key):
        return next((entry for entry in self.entries if entry.id == key), None)

    def override(self, key):
        """The occurrence's own entry, which is added if there is none."""
        if not self.entry(key):
            entry = Entry(self.master.lines)
            entry.remove("RRULE", "EXDATE")
            entry.move(key, key + (entry.time("DTEND") - entry.time("DTSTART")))
            entry.time_add("RECURRENCE-ID", key)
            self.entries.append(entry)
        return self.entry(key)

    def series(self, last):
        """The starts that the master's rule gives."""
        start, rule = self.master.time("DTSTART"), self.master.value("RRULE")
        return rule_expand(rule, start, start.tzinfo, last) if rule else [start]

    def occurrences(self, first, last):
        """{original start: Occurrence} of those that take place."""
        found, master = {}, self.master
        if master:
            length, title = master.time("DTEND") - master.time("DTSTART"), master.value("SUMMARY")
            found = {key: Occurrence(key, key + length, title, master) for key in self.series(last)}
        found |= {e.id: Occurrence(e.time("DTSTART"), e.time("DTEND"), e.value("SUMMARY"), e) for e in self.entries if e.id}
        excluded = {time for line in self.all("EXDATE") for time in line.times}
        last = min([last, *(entry.id for entry in self.entries if entry.is_range and entry.is_canceled)])
        return {key.astimezone(UTC): o for key, o in sorted(found.items())
                if first <= key < last and key not in excluded and not o.entry.is_canceled}


def request_apply(held, message):
    """An attendee's event after a REQUEST or CANCEL. A lower revision is ignored (2.1.5); of equal ones, the later arrival counts."""
    held = copy.copy(held) if held else message.having([])
    for given in sorted(message.entries, key=lambda entry: entry.id is not None):
        old = held.entry(given.id) or (None if held.master is message.master else held.master)
        if old and given.revision < old.revision:
            continue
        held.entries = [entry for entry in held.entries if entry.id != given.id] + [given]
        if message.method == "CANCEL":
            given.set("STATUS", "CANCELLED")
        if given.id is None:
            overrides_expire(held, given)
    return held


def overrides_expire(held, master):
    """A new master replaces the series. Only later revisions of occurrences that it still has outlast it."""
    keys = held.series(max([master.time("DTSTART"), *(entry.id for entry in held.entries if entry.id)]))
    held.entries = [e for e in held.entries if e is master or (not master.is_canceled and e.id in keys and e.sequence > master.sequence)]
