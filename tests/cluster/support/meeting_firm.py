"""The parties of the scenario meeting-model: one domain's people, rooms and list, outsiders, and what each of them holds."""
import email
import json
import re
import select
import socket

from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav
from support.ical import Event, request_apply
from support.jmap import Response
from support.mail import Imap


class Client(Dav):
    """All users share one connection to each node, because handshakes would cost more than the test. It waits out elections."""
    connections = {}

    def attempt(self, method, path, body, headers):
        connection = self.connections.get(self.node)
        if not connection or not connection.sock or select.select([connection.sock], [], [], 0)[0]:
            connection = self.connections[self.node] = self.connect()
        connection.request(method, path, body, {**self.fields, **(headers or {})})
        response = Response(connection.getresponse())
        return response.status != 503 and response

    def http(self, method, path, body=None, headers=None):
        return wait_for(lambda: self.attempt(method, path, body, headers), 60, f"{method} {path}: 503", every=0.3)


class Party:
    def __init__(self, firm, name, kind, domain):
        self.firm, self.name, self.kind = firm, name, kind
        self.address = f"{name}@{domain}"
        self.addresses = [self.address]  # all that it ever had
        self.copies = {}  # UID: (href, Event)
        self.mail = []  # (message, its Event or None)
        self.items, self.tokens = {}, {}  # by href; by calendar
        self.imap, self.last_uid = None, 0

    def __repr__(self):
        return self.name

    def event(self, uid):
        return self.copies.get(uid, (None, None))[1]

    def calendar(self, name="default"):
        return f"/dav/calendars/{self.address}/{name}/"

    @property
    def dav(self):
        return Client(self.firm.office.node, self.address)

    def calendars_read(self):
        is_room = self.kind == "room"
        reader = self.firm.secretary.dav if is_room else self.dav
        for name in ["default"] if is_room else ["default", "work"]:
            changes, self.tokens[name], _ = reader.sync(self.calendar(name), self.tokens.get(name, ""), names=["C:calendar-data"])
            for href, properties in changes.items():
                self.items.pop(href, None)
                if properties != 404:
                    self.items[href] = Event(properties["C:calendar-data"].text)
        self.copies = {event.uid: (href, event) for href, event in self.items.items()}
        check(len(self.copies) == len(self.items), f"{self} has a meeting twice: {sorted(self.items)}")

    def mail_read(self):
        self.imap = self.imap or Imap(self.firm.office.node, self.address)
        if self.imap.select("INBOX", "EXAMINE")["uidnext"] > self.last_uid + 1:
            for row in self.imap.do(f"UID FETCH {self.last_uid + 1}:* (UID BODY.PEEK[])"):
                if len(row) > 1:
                    self.last_uid = int(re.search(rb"UID (\d+)", b"".join(row[::2]))[1])
                    self.receive(row[1])

    def receive(self, data):
        message = email.message_from_bytes(data)
        text = "".join(part.get_payload(decode=True).decode() for part in message.walk() if part.get_content_type() == "text/calendar")
        event = Event(text) if text else None
        self.mail.append((message, event))
        if event and self.kind == "outsider" and event.method != "REPLY":
            self.copies[event.uid] = None, request_apply(self.event(event.uid), event.copy())

    def disconnect(self):
        if self.imap:
            self.imap.close()
        self.imap, self.items, self.tokens = None, {}, {}


class Firm:
    """Ann has a secretary. The list starts with all the others."""

    def __init__(self, office, name):
        self.office, self.domain, self.arrived = office, f"{name}.example.org", len(office.sink.arrivals)
        self.people = [Party(self, name, "person", self.domain) for name in ("ann", "bob", "cat", "dan")]
        self.rooms = [Party(self, name, "room", self.domain) for name in ("orchid", "lotus")]
        self.outsiders = [Party(self, f"{who}-{name}", "outsider", "sink.example") for who in ("far", "pat")]
        self.secretary, self.team = Party(self, "sue", "person", self.domain), Party(self, "team", "list", self.domain)
        self.members, self.dead = self.people[1:], set()  # dead: addresses that were given up
        self.parties = [*self.people, *self.rooms, *self.outsiders]
        self.ctl("domain", "add", self.domain)
        for person in *self.people, self.secretary:
            self.ctl("user", "add", person.address, "--password-stdin", text=PASSWORD + "\n")
            person.dav.http("MKCALENDAR", person.calendar("work")).ok()
        for room in self.rooms:
            self.ctl("room", "add", room.address)
            self.ctl("calendar", "share", room.address, self.secretary.address)
        self.ctl("alias", "add", self.team.address, *(member.address for member in self.members))
        self.ctl("calendar", "share", self.people[0].address, self.secretary.address, "--delegate", "--access", "write")

    def ctl(self, *words, **options):
        return self.office.node.ctl(*words, **options)

    def party(self, address):
        return next((party for party in (*self.parties, self.team, self.secretary) if address in party.addresses), None)

    def lines(self, entry, party):
        """That of the latest address is first."""
        attendees = entry.all("ATTENDEE")
        return [line for address in reversed(party.addresses) for line in attendees if line.address == address]

    def answer(self, entry, party):
        return next((line.answer for line in self.lines(entry, party)), "NEEDS-ACTION")

    def has_no_queue(self):
        """Asked on the socket, because mailctl would start several times in each step."""
        with socket.socket(socket.AF_UNIX) as s, s.makefile("rw") as f:
            s.connect(self.office.node.admin)
            print(json.dumps({"verb": "queue list", "args": {}}), file=f, flush=True)
            answer = json.loads(f.readline())
        return answer["ok"] and not answer["data"]["queue"]

    def is_idle(self):
        """The first question also brings the node up to date."""
        return self.has_no_queue() and not self.office.node.metric("merlion_scheduling_jobs") and self.has_no_queue()

    def read(self):
        """Waits until no job and no mail is left, and then looks at everybody's calendars and mail."""
        wait_for(self.is_idle, 120, "jobs or queued mail remain", every=0.02)
        for arrival in self.office.sink.arrivals[self.arrived:]:
            self.arrived += 1
            for outsider in self.outsiders:
                if outsider.address in arrival.recipients:
                    outsider.receive(arrival.data)
        for party in *self.people, *self.rooms:
            party.calendars_read()
        for person in self.people:
            person.mail_read()

    def disconnect(self):
        for person in self.people:
            person.disconnect()
