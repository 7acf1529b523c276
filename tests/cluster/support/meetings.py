"""An office for the scheduling scenarios: colleagues, a room, another customer, and a server outside."""
import email
import email.message
import email.policy
import email.utils
import re

from support.cluster import PASSWORD, wait_for
from support.dav import Dav, event
from support.dns import Dns
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.sink import Sink
from support.smtp import send
from support.submit import Submit

ANN, BOB, CAT, ROOM, TEAM, ROBERT = (f"{name}@example.org" for name in ("ann", "bob", "cat", "room", "team", "robert"))
EVE, FAR = "eve@example.net", "far@sink.example"


def becomes(read, expected, what):
    wait_for(lambda: read() == expected, 120, lambda: f"{what}: {read()} instead of {expected}", every=0.1)


def meeting(uid, organizer, attendees, *lines, **more):
    return event(uid, f"ORGANIZER:mailto:{organizer}", *(f"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{a}" for a in attendees), *lines, **more)


def unfolded(text):
    return re.sub(r"\r?\n[ \t]", "", text)


def params(text, address, name="PARTSTAT"):
    """The attendee's parameter in each VEVENT."""
    return re.findall(rf"^ATTENDEE.*;{name}=([^;:]*).*:mailto:{address}\s", unfolded(text), re.M)


def answered(text, address, answer):
    return re.sub(rf"PARTSTAT=[A-Z-]+(?=.*:mailto:{address})", f"PARTSTAT={answer}", text)


def calendar_part(data):
    mail = email.message_from_bytes(data, policy=email.policy.default)
    return "".join(unfolded(part.get_content()) for part in mail.walk() if part.get_content_type() == "text/calendar")


def methods(texts, uid):
    return sorted(re.search(r"METHOD:(\w+)", text)[1] for text in texts if f"UID:{uid}" in text.split())


class Person(Dav):
    def path_of(self, uid):
        return f"{self.calendar}{uid}.ics"

    def store(self, text, headers=None):
        return self.put(self.path_of(re.search(r"UID:(\S+)", text)[1]), text, headers)

    def copy(self, uid):
        response = self.http("GET", self.path_of(uid))
        return "" if response.status == 404 else unfolded(response.ok().body.decode())

    def inbox(self, uid):
        return methods(self.items(self.calendars + "inbox/").values(), uid)


class KeyNames:
    def __contains__(self, name):
        return "_domainkey" in name


class Office:
    def __init__(self, t, nodes, records=None, env=None):
        dns, self.sink = Dns(records), Sink(keep=True)
        dns.failing = KeyNames()  # mail is then signed with every key that might be published
        t.cleanups += [dns.end, self.sink.end]
        self.cluster = t.cluster(nodes=nodes, settings=["limits.password_cost=1", f"queue.resolvers={dns.address}"], env=env)
        self.node = self.cluster.follower() if nodes > 1 else self.cluster.nodes[0]
        self.ctl = self.node.ctl
        self.ctl("settings", "set", "queue.hosts", f"sink.example 127.0.0.1:{self.sink.port}")
        for domain in "example.org", "example.net":
            self.ctl("domain", "add", domain)
        for user in ANN, BOB, CAT, EVE:
            self.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        self.ctl("room", "add", ROOM)
        self.ctl("alias", "add", TEAM, ANN, BOB, CAT)
        self.ctl("alias", "add", ROBERT, BOB)
        self.ann, self.bob, self.cat, self.eve = (Person(self.node, user) for user in (ANN, BOB, CAT, EVE))

    def settle(self):
        becomes(lambda: self.node.metric("merlion_scheduling_jobs"), 0, "unfinished jobs")

    def drain(self):
        """Until all mail has left."""
        self.settle()
        becomes(lambda: ask(self.node, "queue", "list")["queue"], [], "queued mail")

    def mail(self, user):
        """The calendar part of each message in the user's inbox."""
        imap = Imap(self.node, user)
        found = [calendar_part(row[-1]) for row in imap.fetch_all("INBOX")[1]]
        imap.logout()
        return found

    def sent(self, to=FAR):
        return [calendar_part(arrival.data) for arrival in self.sink.arrivals if to in arrival.recipients]


def send_imip(o, author, to, method, text, subject="Meeting", envelope=None, trace=None):
    """A colleague submits it. sink.example passes SPF. trace: the fields of a gateway, which relays it."""
    mail = email.message.EmailMessage(email.policy.SMTP)
    mail["From"], mail["Subject"], mail["Message-ID"] = author, subject, email.utils.make_msgid(domain="sink.example")
    mail.set_content("See the calendar.")
    mail.add_alternative(text.replace("VERSION:2.0", f"VERSION:2.0\r\nMETHOD:{method}"), subtype="calendar", cte="base64")
    client = Submit(o.node, author) if re.search(r"[@.]example\.", author) and not trace else Smtp(o.node)
    send(client, envelope or author, to, (trace or "").encode() + mail.as_bytes())
