"""What must hold for a meeting of the scenario meeting-model once the cluster is idle."""
import datetime
import functools
import itertools
import re

from support.cluster import check
from support.ical import UTC, Line

DAY = datetime.timedelta(1)
# The future starts here. Meetings are on this weekday and the next, so none is near the present.
FIRST = datetime.datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) + 3 * DAY
LAST = FIRST + 56 * DAY


@functools.cache
def future(event):
    """Whoever edits an event that has been expanded clears the cache."""
    return event.occurrences(FIRST, LAST) if event else {}


def when(time):
    return f"day {(time - FIRST).days} {time.astimezone(UTC):%H}h"


def facts(occurrences):
    return {key: o[:3] for key, o in occurrences.items()}


def shown(fact):
    return f"{fact[2]!r} on {when(fact[0])} for {(fact[1] - fact[0]).seconds // 3600} h" if fact else "nothing"


def same_facts(who, has, expected):
    for key in sorted({*has, *expected}):
        check(has.get(key) == expected.get(key), f"for {when(key)}, {who} has {shown(has.get(key))} instead of {shown(expected.get(key))}")


def overlaps(a, b):
    return a.start < b.end and b.start < a.end


def bookings(firm, room, uid):
    return {key: o for key, o in future(room.event(uid)).items() if firm.answer(o.entry, room) != "DECLINED"}


def rooms_check(firm):
    for room in firm.rooms:
        held = [(uid, o) for uid in room.copies for o in bookings(firm, room, uid).values()]
        for (uid, a), (other, b) in itertools.combinations(held, 2):
            check(uid == other or not overlaps(a, b), f"{room} is held twice on {when(a.start)}: by {uid} and {other}")


class Meeting:
    """`way` is how it is organized: "dav", or by mail from "outlook" or from "outside"."""

    def __init__(self, firm, uid, organizer, way):
        self.firm, self.uid, self.organizer, self.way = firm, uid, organizer, way
        self.written = None  # what the organizer's client or an import wrote last; None once it is deleted
        self.members = []  # of the list, at the last change
        self.drifted = set()  # who has joined or left the list since
        self.unreachable = set()  # by the mail of an organizer who mails; nothing is expected of them
        self.overwritten = set()  # (party, occurrence) whose answer an import has replaced with the file's, as it was asked to
        self.sent_at = self.replies_at = 0  # positions in the organizer's mail
        self.answers = {}  # (party, occurrence): (start, end, answer), as the organizer saw it after the last step
        self.sequence = 0  # the highest that the organizer's client has used
        self.held = {}  # party: its facts after the last step
        self.checked = None  # everybody's events then
        self.expect()

    def expect(self, given=None, is_free=False, is_moved=False, is_quiet=False):
        """Of the next check. given: {(party, occurrence): answer}. is_free: answers may be reset. is_quiet: nobody is invited."""
        self.given, self.is_free, self.is_moved, self.is_quiet = given or {}, is_free, is_moved, is_quiet

    def sending(self):
        """Earlier notices no longer excuse anything."""
        self.sent_at, self.members, self.drifted = len(self.organizer.mail), list(self.firm.members), set()

    @property
    def truth(self):
        return self.written and (self.organizer.event(self.uid) if self.way == "dav" else self.written)

    def notices(self):
        """The texts of those about this meeting, since its last send."""
        return [message.get_payload(decode=True).decode() for message, _ in self.organizer.mail[self.sent_at:]
                if message["X-Merlion-Meeting"] == self.uid and "MAILER-DAEMON@" in message["From"]]

    def is_told(self, party):
        """A notice has a line with a reason, for the party's address or its list's."""
        addresses = party.addresses + (self.firm.team.addresses if party in (*self.members, *self.drifted) else [])
        return any(re.search(rf"^{re.escape(address)}: \w", text, re.M) for address in addresses for text in self.notices())

    def invited(self, party):
        """The occurrences."""
        ways = [party, self.firm.team] if party in self.members else [party]
        entries = [e for e in self.truth.entries if any(self.firm.lines(e, way) for way in ways)] if self.truth else []
        return {key: o for key, o in future(self.truth).items() if o.entry in entries} if entries else {}

    def replies_apply(self):
        """As a mailing organizer's client does."""
        for _, reply in self.organizer.mail[self.replies_at:]:
            if reply and reply.method == "REPLY" and reply.uid == self.uid and self.written:
                for given in sorted(reply.entries, key=lambda entry: entry.id is not None):
                    self.reply_apply(given)
        self.replies_at = len(self.organizer.mail)

    def reply_apply(self, given):
        (line,) = given.all("ATTENDEE")
        party = self.firm.party(line.address)
        if given.id and given.id not in future(self.written):
            return
        named = [self.written.override(given.id)] if given.id else [self.written.master]
        if not given.id:  # overrides that only hold somebody else's answer follow the series
            earlier = self.firm.answer(self.written.master, party)
            named += [e for e in self.written.entries if e.id == e.time("DTSTART") and e.sequence <= given.sequence
                      and self.firm.answer(e, party) == earlier]
        for entry in named:
            if not self.firm.lines(entry, party) and self.firm.lines(entry, self.firm.team):
                entry.lines.append(Line(f'ATTENDEE;MEMBER="mailto:{self.firm.team.address}":{line.value}'))
            for own in self.firm.lines(entry, party):
                own.params["PARTSTAT"] = line.answer

    # ---- the checks ----

    def named(self, occurrence):
        return {self.firm.party(line.address) for line in occurrence.entry.all("ATTENDEE") if "MEMBER" not in line.params}

    def organizer_check(self):
        stored, written = future(self.organizer.event(self.uid)), future(self.written)
        same_facts(f"the organizer {self.organizer}", facts(stored), facts(written))
        for key, o in stored.items():
            check(self.firm.party(o.entry.all("ORGANIZER")[0].address) is self.organizer, f"{self.organizer} is not the ORGANIZER")
            if self.way == "dav":
                check(self.named(o) == self.named(written[key]),
                      f"on {when(key)}, the organizer's calendar names {self.named(o)} instead of {self.named(written[key])}")
            for party in self.named(written[key]) - self.unreachable if self.way == "outlook" else ():
                ours, mailed = (self.firm.answer(entry, party) for entry in (o.entry, written[key].entry))
                check(ours == mailed, f"on {when(key)}, {party} has {ours} in the organizer's calendar, and {mailed} by mail")

    def guest_check(self, party):
        has, invited = future(party.event(self.uid)), self.invited(party)
        is_unchanged = facts(has) == self.held.get(party, {})
        check(is_unchanged or not self.is_quiet, f"{party} was invited by an undelete, restore or import")
        if is_unchanged and self.is_told(party):
            return
        if party in self.drifted:  # the next change decides
            same_facts(party, facts(has), facts({key: o for key, o in future(self.truth).items() if key in has}))
            return
        declined = {key for key, o in invited.items() if self.firm.answer(o.entry, party) == "DECLINED" and party.kind == "person"}
        same_facts(party, facts(has), facts({key: o for key, o in invited.items() if key in has or key not in declined}))
        for key, o in has.items():
            own, seen = self.firm.answer(o.entry, party), self.firm.answer(invited[key].entry, party)
            check(own == seen or (party, key) in self.overwritten,
                  f"on {when(key)}, {party} has answered {own}, and the organizer sees {seen}")

    def room_check(self, room):
        invited = self.invited(room)
        answers = {key: self.firm.answer(o.entry, room) for key, o in invited.items()}
        check(set(answers.values()) <= {"ACCEPTED", "DECLINED"}, f"{room} has not answered: {sorted(set(answers.values()))}")
        same_facts(room, facts(bookings(self.firm, room, self.uid)),
                   facts({key: o for key, o in invited.items() if answers[key] == "ACCEPTED"}))
        had_declined = any(party is room and answer[2] == "DECLINED" for (party, _), answer in self.answers.items())
        had = [key for (party, key), answer in self.answers.items() if party is room and answer[2] == "ACCEPTED"]
        lost = [key for key in invited if answers[key] == "DECLINED" and (key in had or not had_declined)]
        if lost:
            others = [o for uid in room.copies if uid != self.uid for o in bookings(self.firm, room, uid).values()]
            check(any(overlaps(a, b) for a in invited.values() for b in others), f"{room} declines {when(lost[0])}, but is free")
            check(self.way != "dav" or self.is_told(room), f"{room} declines {when(lost[0])}, and the organizer is not told")

    def answers_now(self):
        return {(party, key): (o.start, o.end, self.firm.answer(o.entry, party))
                for party in self.firm.parties if party is not self.organizer for key, o in self.invited(party).items()}

    def answers_check(self):
        """An answer lasts until its occurrence moves."""
        for (party, key), now in self.answers_now().items():
            old = self.answers.get((party, key))
            if party.kind == "room" or party in self.unreachable | self.drifted or self.is_free or (party, key) in self.overwritten:
                continue
            kept = old[2] if old and old[:2] == now[:2] else "NEEDS-ACTION" if self.is_moved else now[2]
            expected = self.given.get((party, key), kept)
            check(now[2] == expected, f"on {when(key)}, the organizer sees {now[2]} for {party} instead of {expected}")

    def check(self):
        if self.way != "dav":
            self.replies_apply()
        future.cache_clear()
        if self.way != "outside":
            self.organizer_check()
        for party in self.firm.parties:
            if party is not self.organizer and party not in self.unreachable:
                (self.room_check if party.kind == "room" else self.guest_check)(party)
        self.answers_check()

    def differs(self, party, key):
        own = future(party.event(self.uid)).get(key)
        return own and (party, key) in self.answers and self.firm.answer(own.entry, party) != self.answers[party, key][2]

    def copies(self):
        return [party.event(self.uid) for party in self.firm.parties]

    def remember(self):
        self.checked = self.copies()
        self.answers = self.answers_now()
        self.overwritten = {(party, key) for party, key in self.overwritten if self.differs(party, key)}
        self.held = {party: facts(future(party.event(self.uid))) for party in self.firm.parties}
        self.expect()
