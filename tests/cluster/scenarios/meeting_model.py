"""Random histories of meetings: after each step all parties agree on each future occurrence, or the organizer has been told why not.

support/meeting_oracle.py has the rules. SEED=N or SEED=FIRST-LAST chooses the histories, and STEPS=2,5,9 runs only these steps of each.
"""
import collections
import datetime
import os
import random
import time

from support.cluster import Failure, check
from support.dav import ZONE, calendar
from support.ical import UTC, Event, Line, time_text
from support.meeting_firm import Firm
from support.meeting_oracle import DAY, FIRST, Meeting, facts, future, rooms_check, when
from support.meetings import Office, send_imip

HOUR = datetime.timedelta(hours=1)
STEPS, MEETINGS = 60, 4
QUICK = {15: STEPS, 16: 50}  # seed: steps. Together they use every action
WEIGHTS = {"create": 1000, "edit": 3, "reschedule": 3, "occurrence_move": 3, "occurrence_cancel": 2, "shorten": 3, "invite": 4,
           "uninvite": 3, "answer": 7, "answer_before_sync": 3, "calendar_change": 2, "delete": 2, "undo": 3, "undelete": 2, "restore": 6,
           "reimport": 1, "guest_calendar_change": 1, "guest_delete": 2, "guest_undelete": 9, "list_change": 2, "rename": 1,
           "backup": 1}


class History:
    """An action returns its description, or nothing if it is not possible now. Each step has its own random numbers."""

    def __init__(self, t, office, seed):
        self.office, self.seed, self.firm = office, seed, Firm(office, f"s{seed}")
        self.folder = os.path.join(t.dir, "backup")
        self.meetings, self.log, self.done = {}, [], collections.Counter()
        self.earlier = collections.defaultdict(list)  # UID: (href, Event) before each of the organizer's writes
        self.backed_up = {}  # (party, UID): Event
        self.undoable, self.revivals = set(), set()  # UIDs
        self.touched, self.discarded = set(), set()  # (guest, UID) of copies that their client has written, or deleted
        self.clock = self.number = self.slot = 0
        self.random = None

    # ---- the clients ----

    def stamp(self, event):
        """Each message is later than the one before."""
        self.clock = max(self.clock + 1, int(time.time()))
        for entry in event.entries:
            entry.set("DTSTAMP", time_text(datetime.datetime.fromtimestamp(self.clock, UTC)))
        return event

    def post(self, author, addresses, method, event):
        addresses = sorted(set(addresses) - self.firm.dead)
        if addresses:
            send_imip(self.office, author.address, addresses, method, str(self.stamp(event.copy())))

    def writer(self, m):
        is_delegated = m.organizer is self.firm.people[0] and self.random.random() < 0.4
        return self.firm.secretary if is_delegated else m.organizer

    def save(self, m, event, part=None, method="REQUEST", writer=None, href=None):
        """The organizer's client stores the event, or mails it or a part of it."""
        if m.way == "dav":
            writer, old = writer or self.writer(m), m.organizer.copies.get(m.uid)
            href = href or old[0]
            tag = old and self.random.random() < 0.5 and writer.dav.http("GET", href).headers["Schedule-Tag"]
            self.earlier[m.uid] += [old] if old else []
            self.undoable.add(m.uid)
            writer.dav.put(href, str(self.stamp(event)), {"If-Schedule-Tag-Match": tag} if tag else {}).ok()
            note = f" (PUT by {writer}{', with the schedule tag' if tag else ''})"
        else:
            message = part or event
            for line in event.all("ORGANIZER") + message.all("ORGANIZER"):
                line.value = f"mailto:{m.organizer.address}"
            self.post(m.organizer, [line.address for line in message.all("ATTENDEE")], method, message)
            note = f" (mailed {method} of {'a part' if part else 'everything'})"
            if self.firm.lines(event.master, self.firm.team):
                # A part gives a new member no series, and an outside organizer's mail does not reach a former member.
                m.unreachable |= {p for p in m.drifted if (part if p in self.firm.members else m.way == "outside")}
        m.sending()
        m.written = event
        return note

    def revise(self, m, event, *entries, resets=False):
        """A significant change. Some CalDAV clients leave SEQUENCE and the answers to the server."""
        if m.way == "dav" and self.random.random() < 0.5:
            return
        sequence = 1 + max(m.sequence, *(entry.sequence for entry in event.entries))
        m.sequence = sequence
        for entry in entries:
            entry.set("SEQUENCE", sequence)
            for line in entry.all("ATTENDEE") if resets else ():
                line.params["PARTSTAT"] = "NEEDS-ACTION"

    def times(self, week):
        start = FIRST + (7 * week + self.random.randrange(2)) * DAY + self.random.randrange(2, 5) * HOUR
        return start, start + self.random.choice([1, 1, 2]) * HOUR

    def candidates(self, m):
        local = [*self.firm.people, self.firm.team]
        everybody = local if m.way == "outside" else [*local, *self.firm.rooms, *self.firm.outsiders]
        return [party for party in everybody if party is not m.organizer and party not in m.unreachable]

    def occurrence(self, m, skip=0):
        keys = list(future(m.truth))
        return self.random.choice(keys[skip:]) if len(keys) > 1 else None

    def is_current(self, event):
        return not any(line.address in self.firm.dead for line in event.all("ATTENDEE") + event.all("ORGANIZER"))

    # ---- the organizer ----

    def create(self, m):
        if m:
            return None
        way = self.random.choice(["dav"] * 4 + ["outlook", "outside"])
        organizer = self.firm.outsiders[1] if way == "outside" else self.random.choice(self.firm.people[:1] + self.firm.people[:2])
        m = self.meetings[self.slot] = Meeting(self.firm, f"m{self.slot}-{self.seed}@client.example", organizer, way)
        writer = self.writer(m) if way == "dav" else organizer
        rule, week = self.random.choice([(None, 1), (";COUNT=5", 0), (";COUNT=7", -2), ("", 0), ("", -2)])
        guests = [party for party in self.candidates(m) if self.random.random() < 0.5] or self.firm.people[2:3]
        has_zone = self.random.random() < 0.3
        event = Event(calendar(*ZONE * has_zone, "BEGIN:VEVENT", f"UID:{m.uid}", "SEQUENCE:0", "SUMMARY:First",
                               "DTSTART;TZID=Asia/Singapore:20300101T000000" if has_zone else "DTSTART:20300101T000000Z",
                               *[f"RRULE:FREQ=WEEKLY{rule}"] * (rule is not None), f"ORGANIZER:mailto:{writer.address}",
                               *(f"ATTENDEE;PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:{guest.address}" for guest in guests), "END:VEVENT"))
        event.master.move(*self.times(week))
        note = self.save(m, event, writer=writer, href=f"{organizer.calendar()}{self.slot}.ics")
        return f"{organizer} invites {guests} for {when(event.master.time('DTSTART'))}, {event.master.value('RRULE', 'once')}{note}"

    def edit(self, m):
        event = m.truth.copy()
        for entry in event.entries:
            entry.set("SUMMARY", f"Title {self.number}")
        return "a new title" + self.save(m, event)

    def reschedule(self, m):
        """As in most clients, this ends the exceptions."""
        event = m.truth.having([m.truth.master])
        start, end = self.times((event.master.time("DTSTART") - FIRST).days // 7)
        if start == event.master.time("DTSTART") and (len(m.truth.entries) > 1 or end == event.master.time("DTEND")):
            return None
        event.master.remove("EXDATE")
        event.master.move(start, end)
        if not future(event):
            return None
        self.revise(m, event, event.master, resets=True)
        m.expect(is_moved=True)
        return f"to {when(start)} until {when(end)}" + self.save(m, event)

    def occurrence_move(self, m):
        event, key = m.truth.copy(), self.occurrence(m)
        if not key:
            return None
        entry, (start, end) = event.override(key), self.times((key - FIRST).days // 7)
        if start in (key, entry.time("DTSTART")):
            return None
        entry.move(start, end)
        self.revise(m, event, entry, resets=True)
        m.expect(is_moved=True)
        return f"{when(key)} to {when(start)} until {when(end)}" + self.save(m, event, event.having([entry]))

    def cancellation(self, m, event, key):
        part = event.copy()
        part.entries = [part.override(key)]
        part.entries[0].set("STATUS", "CANCELLED")
        self.revise(m, event, *part.entries)
        return part

    def occurrence_cancel(self, m):
        event, key = m.truth.copy(), self.occurrence(m)
        if not key:
            return None
        part = self.cancellation(m, event, key)
        event.entries = [entry for entry in event.entries if entry.id != key]
        event.master.time_add("EXDATE", key)
        return when(key) + self.save(m, event, part, "CANCEL")

    def shorten(self, m):
        event, key = m.truth.copy(), self.occurrence(m, skip=1)
        if not key:
            return None
        part = self.cancellation(m, event, key) if m.way != "dav" and self.random.random() < 0.5 else None
        self.revise(m, event, event.master)
        event.entries = [entry for entry in event.entries if not entry.id or entry.id < key]
        event.master.end_before(key)
        if part:
            part.all("RECURRENCE-ID")[0].params["RANGE"] = "THISANDFUTURE"
        return f"before {when(key)}" + self.save(m, event, part, "CANCEL" if part else "REQUEST")

    def invite(self, m):
        event = m.truth.copy()
        others = [party for party in self.candidates(m) if not any(self.firm.lines(entry, party) for entry in event.entries)]
        if not others:
            return None
        party = self.random.choice(others)
        for entry in event.entries:
            entry.lines.append(Line(f"ATTENDEE;PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:{party.address}"))
        return f"{party}" + self.save(m, event)

    def uninvite(self, m):
        event = m.truth.copy()
        named = [line.address for line in event.master.all("ATTENDEE") if "MEMBER" not in line.params]
        if len(named) < 2:
            return None
        party = self.firm.party(self.random.choice(named))
        removed = event.having([event.master])

        def is_removed(line):
            return line.name == "ATTENDEE" and (line.address in party.addresses or line.params.get("MEMBER") == f'"mailto:{party.address}"')
        for entry in event.entries:
            entry.lines = [line for line in entry.lines if not is_removed(line)]
        if m.way != "dav":
            if party.kind == "list":
                m.unreachable |= m.drifted if m.way == "outside" else set()
                for line in event.all("ATTENDEE"):  # members who are also named get the cancellation, and then a new invitation
                    if self.firm.party(line.address) in self.firm.members:
                        line.params["PARTSTAT"] = "NEEDS-ACTION"
            removed.master.lines = [line for line in removed.master.lines if line.name != "ATTENDEE" or is_removed(line)]
            removed.all("ORGANIZER")[0].value = f"mailto:{m.organizer.address}"
            self.revise(m, event, removed.master, *event.entries)
            self.post(m.organizer, [line.address for line in m.truth.all("ATTENDEE") if is_removed(line)], "CANCEL", removed)
            self.firm.read()
        m.expect(is_free=party.kind == "list" or party in self.firm.members)  # whoever stays invited in the other way may be asked again
        return f"{party}" + self.save(m, event)

    def copy_move(self, party, uid):
        """As Thunderbird does it."""
        href, event = party.copies[uid]
        target = party.calendar("default" if "/work/" in href else "work") + f"moved-{self.number}.ics"
        party.dav.put(target, str(event), {"If-None-Match": "*"}).ok()
        check(party.dav.delete(href).status in (204, 404), "the DELETE of the old URL fails")
        return f"{party} to {target}"

    def calendar_change(self, m):
        if m.way != "dav":
            return None
        m.sent_at = len(m.organizer.mail)
        m.expect(is_free=m.uid in self.revivals)
        self.undoable.discard(m.uid)
        return self.copy_move(m.organizer, m.uid)

    def delete(self, m):
        if m.way == "dav":
            self.earlier[m.uid].append(m.organizer.copies[m.uid])
            self.undoable.add(m.uid)
            self.writer(m).dav.delete(m.organizer.copies[m.uid][0]).ok()
            m.sending()
        else:
            event = m.truth.copy()
            self.revise(m, event, event.master)
            event.master.set("STATUS", "CANCELLED")
            event.entries = [event.master]
            known = {line.address for line in event.all("ATTENDEE")}
            event.master.lines += [line for line in m.truth.all("ATTENDEE") if line.address not in known]
            self.save(m, event, method="CANCEL")
        m.written = None
        return "the meeting"

    def undo(self, m):
        if m.uid not in self.undoable or not self.earlier[m.uid] or not self.is_current(self.earlier[m.uid][-1][1]):
            return None
        href, event = self.earlier[m.uid][-1]
        m.expect(is_free=True)
        text = ("the last change" if m.written else "the deletion") + self.save(m, event.copy(), href=href)
        self.undoable.remove(m.uid)
        return text

    # ---- the operator ----

    def revived(self, m, event):
        self.undoable.discard(m.uid)
        self.revivals.add(m.uid)
        m.written = event
        m.answers = {(room, key): (o.start, o.end, self.firm.answer(o.entry, room))
                     for room in self.firm.rooms for key, o in future(event).items()}
        m.drifted |= set(m.members) ^ set(self.firm.members)
        m.expect(is_free=True, is_quiet=True)

    def undelete(self, m):
        if m.written or m.way != "dav":
            return None
        self.firm.ctl("undelete", m.organizer.address, "--uid", m.uid)
        self.revived(m, self.earlier[m.uid][-1][1])
        return "the meeting"

    def backup(self, m):
        self.firm.ctl("backup", "run", self.folder, "--plain")
        self.backed_up = {(party, uid): event for party in self.firm.people for uid, (_, event) in party.copies.items()}
        return "of the cluster"

    def restore(self, m):
        """It brings back whatever the user lacks, so only if that is this meeting."""
        if [uid for party, uid in self.backed_up if party is m.organizer and uid not in party.copies] != [m.uid] or m.way != "dav":
            return None
        self.firm.ctl("backup", "restore", self.folder, "--user", m.organizer.address)
        m.organizer.disconnect()
        self.revived(m, self.backed_up[m.organizer, m.uid])
        return f"{m.organizer}"

    def reimport(self, m):
        """An export of an earlier version, into the calendar where the meeting is."""
        versions = [event for _, event in self.earlier[m.uid] if self.is_current(event)]
        if not versions or "/work/" in m.organizer.copies.get(m.uid, [""])[0]:
            return None
        event = self.random.choice(versions)
        self.firm.ctl("calendar", "import", "-", "--user", m.organizer.address, "--overwrite", text=str(event))
        m.overwritten = set(m.answers)
        self.revived(m, event)
        return f"version {versions.index(event)} of {len(versions)}"

    def list_change(self, m):
        person = self.random.choice(self.firm.people)
        is_leaving = person in self.firm.members
        if is_leaving and len(self.firm.members) == 2:  # a list of one is that person's alias
            return None
        self.firm.ctl("alias", "remove" if is_leaving else "add", self.firm.team.address, person.address)
        (self.firm.members.remove if is_leaving else self.firm.members.append)(person)
        for meeting in self.meetings.values():
            meeting.drifted.add(person)
        return f"{person} {'leaves' if is_leaving else 'joins'}"

    def rename(self, m):
        person, keeps_alias = self.random.choice(self.firm.people), self.random.random() < 0.5
        old, person.address = person.address, f"{person.name}{self.number}@{self.firm.domain}"
        self.firm.ctl("user", "rename", old, person.address, "--yes", *["--no-alias"] * (not keeps_alias))
        person.addresses.append(person.address)
        person.disconnect()
        if not keeps_alias:
            self.firm.dead.add(old)
            for meeting in self.meetings.values():
                if meeting.way != "dav" and meeting.written and old in [line.address for line in meeting.written.all("ATTENDEE")]:
                    meeting.unreachable.add(person)
        return f"{old} to {person.address}, {'with' if keeps_alias else 'without'} an alias"

    # ---- the guests ----

    def guest(self, m, parties):
        """One who has the meeting as the organizer has it."""
        found = [party for party in parties if party is not m.organizer and party not in m.drifted and party not in m.unreachable
                 and m.invited(party) and facts(future(party.event(m.uid))) == facts(m.invited(party)) and not m.is_told(party)]
        return self.random.choice(found) if found else None

    def answer_set(self, m, party, event, key):
        """Returns the REPLY."""
        word = self.random.choice(["ACCEPTED", "ACCEPTED", "TENTATIVE", "DECLINED"])
        entries = [event.override(key)] if key else [entry for entry in event.entries if not entry.is_canceled]
        for entry in entries:
            if not self.firm.lines(entry, party):
                entry.lines.append(Line(f"ATTENDEE:mailto:{party.address}"))
            self.firm.lines(entry, party)[0].params["PARTSTAT"] = word
        reply = event.having(entries)
        for entry in reply.entries:
            own = self.firm.lines(entry, party)[0].address
            entry.remove("ATTENDEE", "RRULE", "EXDATE")
            entry.lines.append(Line(f"ATTENDEE;PARTSTAT={word}:mailto:{party.address if own in self.firm.dead else own}"))
        m.expect({(party, k): word for k in ([key] if key else m.invited(party))})
        self.touched.add((party, m.uid))
        self.undoable.discard(m.uid)
        return reply, f"{party} {word} for {when(key) if key else 'all'}"

    def answer(self, m):
        party = self.guest(m, self.firm.people + self.firm.outsiders)
        if not party:
            return None
        href, event = party.copies[m.uid]
        by_mail = party.kind == "outsider" or self.random.random() < 0.3
        if by_mail and event.organizer in self.firm.dead:
            return None
        event = event if party.kind == "outsider" else event.copy()
        reply, text = self.answer_set(m, party, event, self.occurrence(m) if self.random.random() < 0.4 else None)
        if by_mail:
            self.post(party, [event.organizer], "REPLY", reply)
        else:
            party.dav.put(href, str(event)).ok()
        return text + (" by mail" if by_mail else " by PUT")

    def answer_before_sync(self, m):
        """The client stores the mail's event as a new item, and claims the reply as its own job. Thunderbird then sends none."""
        party = self.guest(m, [person for person in self.firm.people if (person, m.uid) not in self.touched])
        mailed = [event for _, event in party.mail if event and event.uid == m.uid] if party else []
        if not mailed or mailed[-1].method != "REQUEST" or facts(future(mailed[-1])) != facts(m.invited(party)):
            return None
        event = mailed[-1].copy()
        if not self.is_current(event):
            return None
        reply, text = self.answer_set(m, party, event, None)
        for line in event.all("ORGANIZER"):
            line.params["SCHEDULE-AGENT"] = "CLIENT"
        is_thunderbird = self.random.random() < 0.6
        for entry in event.entries if is_thunderbird else ():
            entry.set("X-MOZ-INVITED-ATTENDEE", self.firm.lines(entry, party)[0].value)
        name = m.uid.replace("@", self.random.choice(["_", "%40"]))
        party.dav.put(f"{party.calendar()}{name}.ics", str(event), {"If-None-Match": "*"}).ok()
        if not is_thunderbird:
            self.post(party, [event.organizer], "REPLY", reply)
        return text + " in Thunderbird" * is_thunderbird

    def guest_calendar_change(self, m):
        party = self.guest(m, self.firm.people)
        self.touched.add((party, m.uid))
        return party and self.copy_move(party, m.uid)

    def guest_delete(self, m):
        party = m.way == "dav" and self.guest(m, self.firm.people)
        if not party:
            return None
        party.dav.delete(party.copies[m.uid][0]).ok()
        m.expect({(party, key): "DECLINED" for key in m.invited(party)})
        self.touched.add((party, m.uid))
        self.undoable.discard(m.uid)
        self.discarded.add((party, m.uid))
        return f"{party}"

    def guest_undelete(self, m):
        party = next((p for p in self.firm.people if (p, m.uid) in self.discarded and m.uid not in p.copies and not m.is_told(p)), None)
        if not party:
            return None
        self.firm.ctl("undelete", party.address, "--uid", m.uid)
        self.discarded.remove((party, m.uid))
        m.expect(is_free=True)
        return f"{party}"

    # ---- steps ----

    def act(self):
        m = self.meetings.get(self.slot)
        always = ["undo", "undelete", "restore", "reimport", "guest_undelete"]
        names = ["create"] if not m else list(WEIGHTS) if m.truth else always
        for name in sorted(names, key=lambda name: self.random.expovariate(WEIGHTS[name])):
            self.log.append(f"{self.number:3} m{self.slot} {name}")
            if text := getattr(self, name)(m):
                self.log[-1] += f": {text}"
                self.done[name] += 1
                return
            self.log.pop()
        self.slot += MEETINGS  # a meeting that was canceled by mail has ended; another takes its place
        self.act()

    def fail_over(self):
        """The step's jobs and mail may still be under way."""
        cluster = self.office.cluster
        leader = cluster.leader()
        self.log.append(f"    {leader.name}, the leader, is killed")
        self.firm.disconnect()
        leader.kill()
        leader.start()
        cluster.wait_well()
        self.office.node = self.random.choice(cluster.nodes)

    def agreement_check(self):
        self.firm.read()
        rooms_check(self.firm)
        for slot, m in self.meetings.items():
            try:
                if slot == self.slot or m.copies() != m.checked:
                    m.check()
                    m.remember()
            except Failure as e:
                raise Failure(f"m{slot} ({m.way}): {e}") from None

    def step(self, number, fails_over):
        self.number, self.random = number, random.Random(f"{self.seed} {number}")
        self.slot = self.random.randrange(MEETINGS)
        self.act()
        if fails_over:
            self.fail_over()
        self.agreement_check()

    def report(self):
        m = self.meetings.get(self.slot)
        texts = [f"---- {party}\n{party.event(m.uid)}" for party in self.firm.parties if m and party.event(m.uid)]
        notices = [f"---- notice\n{text}" for text in m.notices()] if m else []
        return "\n".join([*self.log, *texts, *notices]).replace("\r", "")


def seeds_choose(t):
    if "SEED" in os.environ:
        first, _, last = os.environ["SEED"].partition("-")
        return range(int(first), int(last or first) + 1)
    return list(QUICK) if t.quick else range(1, 23)


def steps_choose(t, seed):
    if "STEPS" in os.environ:
        return [int(n) for n in os.environ["STEPS"].split(",")]
    return range(QUICK.get(seed, STEPS) if t.quick else STEPS)


def run(t):
    office = Office(t, 3, {"sink.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]})
    office.ctl("settings", "set", "check.trusted", "none")
    office.ctl("settings", "set", "queue.rate", "0")
    failures, done = [], collections.Counter()
    for seed in seeds_choose(t):
        history = History(t, office, seed)
        try:
            for number in steps_choose(t, seed):
                history.step(number, fails_over=number == seed * 37 % STEPS and seed % 2)
        except Failure as e:
            failures.append(f"seed {seed}, step {history.number}: {e}")
            print(f"{failures[-1]}\n{history.report()}", flush=True)
        history.firm.disconnect()
        done += history.done
        t.say(f"seed {seed}: {history.done.total()} steps")
    t.say(", ".join(f"{count} {name}" for name, count in done.most_common()))
    check(not failures, "\n  ".join(failures))
    check("SEED" in os.environ or set(done) == set(WEIGHTS), f"never done: {set(WEIGHTS) - set(done)}")
    office.cluster.verify()
