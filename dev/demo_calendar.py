"""The demo's events and contacts. They are stored by DAV, so the server books the room and mails Bob's invitation to Ann."""
import base64
import datetime
import http.client
import ssl

ANN, BOB, ROOM = "ann@example.sg", "bob@example.sg", "orchid@example.sg"
CONTACTS = [("Priya Nair", "Nair;Priya", "priya@example.com", "Harbour Books"), ("陈伟", "陈;伟", "wei@example.com", "Jade Trading"),
            ("Oliver Hughes", "Hughes;Oliver", "oliver@example.net", "Thames Design")]


def events(today: datetime.date) -> list[tuple[str, list[str]]]:
    """Each with its owner. They are within working hours in this machine's time zone."""
    def at(days: int, hour: int, minutes: int) -> list[str]:
        start = datetime.datetime.combine(today + datetime.timedelta(days), datetime.time(hour))
        return [f"DTSTART:{start.astimezone(datetime.timezone.utc):%Y%m%dT%H%M%SZ}", f"DURATION:PT{minutes}M"]
    return [
        (ANN, ["SUMMARY:Stand-up", *at(-today.weekday(), 9, 30), "RRULE:FREQ=DAILY;COUNT=5"]),
        (ANN, ["SUMMARY:Budget review", *at(0, 14, 90), "RRULE:FREQ=WEEKLY"]),
        (ANN, ["SUMMARY:Lunch with Priya", *at(1, 12, 60), "LOCATION:Maxwell Food Centre"]),
        (ANN, ["SUMMARY:Focus time", *at(2, 10, 150)]),
        (ANN, ["SUMMARY:Call with Oliver", *at(2, 11, 60)]),
        (ANN, ["SUMMARY:Site visit", *at(3, 13, 120), "LOCATION:Tanjong Pagar"]),
        (ANN, ["SUMMARY:Office move", f"DTSTART;VALUE=DATE:{today + datetime.timedelta(4):%Y%m%d}"]),
        (BOB, ["SUMMARY:Quarterly planning", *at(1, 10, 60), "LOCATION:Orchid Room", "DESCRIPTION:Please bring the figures.",
               "CONFERENCE;VALUE=URI:https://meet.example.com/planning", f"ORGANIZER;CN=Bob Lim:mailto:{BOB}",
               f"ATTENDEE;CN=Ann Tan;RSVP=TRUE:mailto:{ANN}", f"ATTENDEE;CN=Orchid Room;CUTYPE=ROOM:mailto:{ROOM}"]),
    ]


def fill(host: str, port: int, tls: ssl.SSLContext, passwords: dict[str, str], today: datetime.date | None = None) -> None:
    connection = http.client.HTTPSConnection(host, port, context=tls)

    def put(user: str, path: str, kind: str, lines: list[str]) -> None:
        login = base64.b64encode(f"{user}:{passwords[user]}".encode()).decode()
        connection.request("PUT", path, "\r\n".join([*lines, ""]).encode(), {"Authorization": f"Basic {login}", "Content-Type": kind})
        response = connection.getresponse()
        body = response.read()
        assert response.status == 201, (path, response.status, body)
    stamp = f"DTSTAMP:{datetime.datetime.now(datetime.timezone.utc):%Y%m%dT%H%M%SZ}"
    for i, (user, lines) in enumerate(events(today or datetime.date.today())):
        put(user, f"/dav/calendars/{user}/default/demo-{i}.ics", "text/calendar",
            ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Merlion//Demo//EN", "BEGIN:VEVENT", f"UID:demo-event-{i}", stamp, *lines,
             "END:VEVENT", "END:VCALENDAR"])
    for i, (name, parts, address, company) in enumerate(CONTACTS):
        put(ANN, f"/dav/addressbooks/{ANN}/default/demo-{i}.vcf", "text/vcard",
            ["BEGIN:VCARD", "VERSION:3.0", f"UID:demo-card-{i}", f"FN:{name}", f"N:{parts};;;", f"EMAIL;TYPE=WORK:{address}",
             f"ORG:{company}", f"TEL;TYPE=WORK:+65 5550 010{i}", "END:VCARD"])
    connection.close()
