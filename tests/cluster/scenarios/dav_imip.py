"""Scheduling by mail (RFC 6047): who may change a calendar at delivery, and the rules for outgoing invitations."""
import json
import os
import re

from support.checks import same
from support.clock import Clock
from support.cluster import PASSWORD, check
from support.dav import calendar
from support.mail import Imap
from support.meetings import (ANN, BOB, CAT, EVE, FAR, ROBERT, ROOM, TEAM, Office, Person, answered, becomes, meeting, methods, params,
                              send_imip)
from support.restore import restored_node
from support.smtp import send
from support.submit import Submit

OTHER, ICLOUD = "other@sink.example", "noreply@email.apple.com"


def invitations(o):
    """The messages of one meeting are applied in order, so the last one shows that the others have had their turn."""
    def text(sequence, organizer=FAR):
        return meeting("in", organizer, [ROBERT], f"SEQUENCE:{sequence}", summary=f"Café {sequence}")
    script = 'require "fileinto"; if header :is "subject" "junk" {fileinto "Junk";} if header :is "subject" "drop" {discard;}'
    o.ctl("sieve", "put", BOB, "main", "-", "--activate", text=script)
    send_imip(o, FAR, [ROBERT], "REQUEST", text(2))
    becomes(lambda: "Café 2" in o.bob.copy("in"), True, "through an alias")
    o.bob.store(answered(o.bob.copy("in"), ROBERT, "ACCEPTED")).ok()
    becomes(lambda: [params(reply, ROBERT) for reply in o.sent()], [["ACCEPTED"]], "the reply")
    send_imip(o, FAR, [BOB], "REQUEST", text(1))
    for method in "REQUEST", "CANCEL":
        send_imip(o, FAR, [BOB], method, text(9), envelope="forger@unverified.example")
        send_imip(o, OTHER, [BOB], method, text(9))
        send_imip(o, OTHER, [BOB], method, text(9, OTHER))
        send_imip(o, CAT, [BOB], method, text(9))
        for subject in "junk", "drop":
            send_imip(o, FAR, [BOB], method, text(9), subject)
    send_imip(o, FAR, [BOB], "REQUEST", text(9).replace("END:VEVENT", "BEGIN:BROKEN"))
    check("BROKEN" in o.mail(BOB)[-1], "a broken invitation is not delivered")
    send_imip(o, FAR, [BOB], "CANCEL", text(3))
    becomes(lambda: {"STATUS:CANCELLED", "SEQUENCE:3"} <= set(o.bob.copy("in").split()), True, "the cancellation")
    same(o.bob.inbox("in"), ["CANCEL", "REQUEST"], "what was applied")
    send_imip(o, FAR, [TEAM], "REQUEST", meeting("list", FAR, [TEAM]))
    becomes(lambda: params(o.cat.copy("list"), CAT), ["NEEDS-ACTION"], "through a list")


def impostors(o):
    """The warning is in the title, which every client shows, and in the delegate's mail. The organizer does not see it."""
    owner, delegate, tag = "david@example.org", "pa@example.org", "[Possible impostor] "
    for user, name in (owner, "David Tan"), (delegate, "Grace Lim"):
        o.ctl("user", "add", user, "--name", name, "--password-stdin", text=PASSWORD + "\n")
    o.ctl("calendar", "share", owner, delegate, "--access", "write", "--delegate")
    david, fraud = Person(o.node, owner), "md@sink.example"
    for uid, author, name, wanted in (("from", "Grace Lim", "G", tag), ("cn", "G", "Grace Lim", tag), ("honest", "Jo Ng", "Jo Ng", "")):
        text = meeting(uid, fraud, [owner], summary=f"Pay {uid}").replace("ORGANIZER:", f"ORGANIZER;CN={name}:")
        send_imip(o, f"{author} <{fraud}>", [owner], "REQUEST", text, envelope=fraud)
        becomes(lambda uid=uid: re.findall(r"SUMMARY:(.*)\r", david.copy(uid)), [f"{wanted}Pay {uid}"], "the title")
    david.store(answered(david.copy("cn"), owner, "DECLINED")).ok()
    becomes(lambda: re.findall(r"SUMMARY:([^\r\n]*)", "".join(o.sent(fraud))), ["Pay cn"], "the reply")
    o.settle()
    imap = Imap(o.node, delegate)
    same([(tag.encode() in row[-1], b"X-Merlion-Impostor: invitation" in row[-1]) for row in imap.fetch_all("INBOX")[1]],
         [(True, True), (True, True), (False, False)], "the delegate's mail")
    imap.logout()


def forwarded(o):
    """Outlook forwards a meeting with its organizer in From. It arrives as the user's mail, and so changes no calendar."""
    text = meeting("passed-on", ANN, [CAT]).replace("VERSION:2.0", "VERSION:2.0\r\nMETHOD:REQUEST")
    send(Submit(o.node, BOB), BOB, [CAT], f"From: <{ANN}>\r\nSender: <{BOB}>\r\nContent-Type: text/calendar\r\n\r\n{text}".encode())
    o.settle()
    same((methods(o.mail(CAT), "passed-on"), o.cat.copy("passed-on"), o.ann.copy("passed-on")), (["REQUEST"], "", ""), "what arrives")


def replies(o):
    def reply(attendee, answer, *lines):
        return calendar("BEGIN:VEVENT", "UID:out", "DTSTAMP:20270101T000000Z", f"ATTENDEE;PARTSTAT={answer}:mailto:{attendee}", *lines,
                        "END:VEVENT")
    o.ann.store(meeting("out", ANN, [FAR, BOB], "RRULE:FREQ=WEEKLY")).ok()
    send_imip(o, OTHER, [ANN], "REPLY", reply(FAR, "ACCEPTED"))
    send_imip(o, OTHER, [ANN], "REPLY", reply(OTHER, "ACCEPTED"))
    send_imip(o, FAR, [ANN], "REPLY", reply(FAR, "ACCEPTED", "RECURRENCE-ID:20300115T090000Z"))
    send_imip(o, FAR, [ANN], "REPLY", reply(FAR, "DECLINED", "RECURRENCE-ID;TZID=Singapore Standard Time:20300114T170000"))
    becomes(lambda: params(o.ann.copy("out"), r"\S+@sink.example"), ["NEEDS-ACTION", "DECLINED"], "one occurrence, in a Windows zone")
    send_imip(o, BOB, [ANN], "REPLY", reply(BOB, "ACCEPTED"))
    becomes(lambda: params(o.ann.copy("out") + o.bob.copy("out"), BOB), ["ACCEPTED"] * 3, "a colleague's mailed reply")
    for _ in range(2):
        o.cat.store(answered(meeting("unseen", FAR, [CAT]), CAT, "TENTATIVE")).ok()
    o.cat.delete(o.cat.path_of("unseen")).ok()
    becomes(lambda: sorted(params("".join(o.sent()), CAT)), ["DECLINED", "TENTATIVE"], "an invitation that the client has stored")


def gateway(o):
    def relay(author, method, text, *results, to=CAT, name="mx.example.com"):
        hop = "Received: from a.example by mx.example.com; Mon, 7 Jan 2030 09:00:00 +0000\r\n"
        send_imip(o, author, [to], method, text, trace="".join(f"Authentication-Results: {name}; {r}\r\n{hop}" for r in results))
    passed, text = "dmarc=pass header.from=sink.example", meeting("relayed", FAR, [CAT])
    o.ctl("settings", "set", "check.trusted", "127.0.0.0/8")
    o.ctl("settings", "set", "check.gateways", "192.0.2.7=mx.example.com")
    relay(FAR, "REQUEST", text, passed)
    o.ctl("settings", "add", "check.gateways", "127.0.0.0/8=mx.example.com")
    relay(FAR, "REQUEST", text, passed, name="other.example.com")
    relay(FAR, "REQUEST", text, "dmarc=none header.from=sink.example", passed)
    relay(EVE, "REQUEST", meeting("relayed", EVE, [CAT]), "dmarc=pass header.from=example.net")
    o.settle()
    same((o.cat.copy("relayed"), len(methods(o.mail(CAT), "relayed"))), ("", 4), "unverified invitations are only mail")
    relay(FAR, "REQUEST", text, passed)
    becomes(lambda: o.cat.inbox("relayed"), ["REQUEST"], "an invitation through the gateway")
    relay(FAR, "REPLY", answered(meeting("out", ANN, [FAR]), FAR, "TENTATIVE"), "dkim=pass header.d=sink.example", to=ANN)
    becomes(lambda: params(o.ann.copy("out"), FAR)[0], "TENTATIVE", "an answer through the gateway")
    o.ctl("settings", "set", "check.trusted", "none")


def rooms(o):
    for outsider in FAR, EVE:
        send_imip(o, outsider, [ROOM], "REQUEST", meeting("room", outsider, [ROOM]))
    send_imip(o, ANN, [ROOM, BOB], "REQUEST", meeting("room", ANN, [ROOM, BOB]))
    becomes(lambda: params("".join(o.mail(ANN)), ROOM), ["ACCEPTED"], "a booking by mail")
    becomes(lambda: o.bob.inbox("room"), ["REQUEST"], "a colleague's mailed invitation")
    send_imip(o, CAT, [ROOM], "REQUEST", meeting("second", CAT, [ROOM]))
    becomes(lambda: params("".join(o.mail(CAT)), ROOM), ["DECLINED"], "a second booking")


def all_day_bookings(o):
    for month, zone in ("03", "Asia/Singapore"), ("04", "+08:00"):
        o.ctl("settings", "set", "time_zone", zone)
        o.ann.store(meeting(month, ANN, [ROOM], start=f"2030{month}13", duration="P1D").replace("DTSTART", "DTSTART;VALUE=DATE")).ok()
        ask = f'<C:free-busy-query><C:time-range start="2030{month}12T000000Z" end="2030{month}15T000000Z"/></C:free-busy-query>'
        busy = o.ann.xml("REPORT", o.ann.calendar, ask).ok().body.decode()
        check(f"2030{month}12T160000Z/" in busy, busy)
        for day, answer in (month + "12", "DECLINED"), (month + "13", "ACCEPTED"):
            o.cat.store(meeting(day, CAT, [ROOM], start=f"2030{day}T230000Z")).ok()
            same(params(o.cat.copy(day), ROOM), [answer], f"07:00 in {zone}")


def deferred_recipient(o):
    o.ctl("domain", "suspend", "example.net", "--defer-mail")
    o.ann.store(meeting("deferred", ANN, ["a@sink.example", EVE, FAR])).ok()
    becomes(lambda: params(o.ann.copy("deferred"), EVE, "SCHEDULE-STATUS"), ["1.0"], "a temporary refusal")
    o.ctl("domain", "resume", "example.net")
    o.ann.delete(o.ann.path_of("deferred")).ok()
    for read in lambda: o.sent("a@sink.example"), lambda: o.mail(EVE), o.sent:
        becomes(lambda read=read: methods(read(), "deferred"), ["CANCEL", "REQUEST"], "each message, once")


def reused_while_deferred(o):
    reused, renamed = "reused@example.net", "renamed@example.net"
    for user in reused, renamed:
        o.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    o.ctl("domain", "suspend", "example.net", "--defer-mail")
    o.ann.store(meeting("reused", ANN, [reused, renamed])).ok()
    becomes(lambda: params(o.ann.copy("reused"), reused, "SCHEDULE-STATUS"), ["1.0"], "a temporary refusal")
    o.ctl("user", "remove", reused, "--yes")
    o.ctl("user", "add", reused, "--password-stdin", text=PASSWORD + "\n")
    o.ctl("user", "rename", renamed, "new." + renamed, "--yes")
    o.ctl("domain", "resume", "example.net")
    becomes(lambda: methods(o.mail("new." + renamed), "reused"), ["REQUEST"], "the invitation of a renamed user")
    same(o.mail(reused), [], "the mail of the address's new owner")


def late_invitations(o):
    def text(uid, sequence, organizer=ANN):
        return meeting(uid, organizer, [ROOM, BOB], f"SEQUENCE:{sequence}", start="20300201T090000Z")
    send_imip(o, ANN, [ROOM, BOB], "REQUEST", text("resent", 0))
    for uid in "resent", "overtaken":
        send_imip(o, ANN, [ROOM, BOB], "CANCEL", text(uid, 1))
    o.ann.store(text("implicit", 0)).ok()
    o.ann.store(meeting("implicit", ANN, [CAT], start="20300201T090000Z")).ok()
    o.settle()
    o.bob.delete(o.bob.path_of("resent")).ok()
    for href, message in o.bob.items(o.bob.calendars + "inbox/").items():
        if methods([message], "resent"):
            o.bob.delete(href).ok()
    for uid in "resent", "overtaken", "implicit":
        send_imip(o, ANN, [ROOM, BOB], "REQUEST", text(uid, 0))
    o.settle()
    same((o.bob.copy("resent"), o.bob.copy("overtaken"), "CANCELLED" in o.bob.copy("implicit")), ("", "", True), "after a cancellation")
    o.cat.store(text("successor", 0, CAT)).ok()
    same(params(o.cat.copy("successor"), ROOM), ["ACCEPTED"], "the room's freed time")
    send_imip(o, OTHER, [BOB], "CANCEL", text("resent", 9, OTHER))
    send_imip(o, ANN, [BOB], "REQUEST", text("resent", 2))
    becomes(lambda: params(o.bob.copy("resent"), BOB), ["NEEDS-ACTION"], "a new invitation after a cancellation")


def icloud(o):
    send_imip(o, ICLOUD, [BOB], "REQUEST", meeting("icloud", FAR, [BOB]))
    send_imip(o, ICLOUD, [BOB], "REQUEST", meeting("icloud", "2_TOKEN@imip.me.com", [BOB]))
    becomes(lambda: "2_TOKEN" in o.bob.copy("icloud"), True, "iCloud speaks for its relay addresses only")


def names_and_lists(o):
    def mailed(uid, *revisions):
        for text in revisions:
            o.ann.store(text).ok()
        o.settle()
        return [methods([text], uid)[0] for text in o.mail(BOB) if methods([text], uid)]
    same(mailed("both", meeting("both", ANN, [TEAM]), meeting("both", ANN, [TEAM, ROBERT], summary="New")), ["REQUEST"] * 2, "both ways")
    same(mailed("both", meeting("both", ANN, [TEAM], summary="New")), ["REQUEST"] * 2, "still invited through the list")
    same(mailed("name", meeting("name", ANN, [TEAM, BOB]), meeting("name", ANN, [BOB])), ["REQUEST", "CANCEL", "REQUEST"], "still by name")


def over_quota(o):
    o.ctl("user", "quota", CAT, "1", "--yes")
    o.ann.store(meeting("full", ANN, [CAT, BOB, BOB.upper(), ROBERT])).ok()
    o.cat.store(answered(o.cat.copy("full"), CAT, "ACCEPTED")).ok()
    same(o.cat.store(meeting("more", CAT, [ANN])).status, 507, "a new meeting")
    o.settle()
    same((params(o.ann.copy("full"), CAT), methods(o.mail(BOB), "full")), (["ACCEPTED"], ["REQUEST"]), "the answer, and the others' mail")
    becomes(lambda: o.node.metric("merlion_scheduling_failures_total") > 0, True, "the refused mail is counted")
    o.ctl("user", "quota", CAT, "1G")


def sender_rules(o):
    o.ctl("settings", "set", "journal.to", EVE)
    o.ann.store(meeting("rules", ANN, [OTHER], "LOCATION:Pier 4")).ok()
    becomes(lambda: methods(o.sent(OTHER) + o.mail(EVE), "rules"), ["REQUEST"] * 2, "the invitation and its journal copy")
    (data,) = [arrival.data for arrival in o.sink.arrivals if OTHER in arrival.recipients]
    check(all(word in data for word in (b"DKIM-Signature:", b"Location: Pier 4", b"2030-01-07 09:00 UTC", b"method=REQUEST")), data)
    check(b"from jmap" not in data, data)
    o.ann.store(o.ann.copy("rules").replace("ATTENDEE;", "ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST;")).ok()
    becomes(lambda: methods(o.sent(OTHER), "rules"), ["REQUEST"] * 2, "SCHEDULE-FORCE-SEND")
    o.ctl("settings", "set", "queue.rate", "1")
    o.ann.store(meeting("rate", ANN, [FAR, OTHER, "third@sink.example"])).ok()
    becomes(lambda: params(o.ann.copy("rate"), "third@sink.example", "SCHEDULE-STATUS"), ["1.0"], "beyond the rate limit")
    o.ctl("user", "lock", CAT, "--only-sending")
    same(o.cat.store(meeting("suspended", CAT, [BOB])).status, 403, "a suspended user")
    o.cat.store(answered(meeting("unsent", BOB, [CAT]), CAT, "ACCEPTED")).ok()
    becomes(lambda: "SCHEDULE-STATUS=5.3" in o.cat.copy("unsent"), True, "a refused reply to a colleague who has no copy")


def waiting_jobs(t, o, clock):
    """Ann's last invitation still waits for the rate limit."""
    def is_reported():
        return "scheduling-delayed" in json.loads(o.ctl("status", "--json", ok=False).stdout)["codes"]
    last = "third@sink.example"
    o.bob.store(meeting("stolen", BOB, [FAR, OTHER, last])).ok()
    becomes(lambda: params(o.bob.copy("stolen"), last, "SCHEDULE-STATUS"), ["1.0"], "beyond the rate limit")
    clock.advance(400)
    becomes(is_reported, True, "the problem")
    o.ctl("user", "secure", BOB, "--yes")
    o.ctl("user", "unlock", BOB)
    becomes(lambda: o.node.metric("merlion_scheduling_jobs"), 1, "jobs after user secure")
    backup = os.path.join(t.dir, "backup")
    o.ctl("backup", "run", backup, "--plain")
    restored_node(o.cluster, backup).ctl("settings", "set", "queue.rate", "0")
    o.settle()
    same((params(o.ann.copy("rate"), last, "SCHEDULE-STATUS"), o.sent(last)), (["5.3"], []), "after a restore")
    check(o.node.metric("merlion_scheduling_failures_total") > 0, "no failure is counted")
    becomes(is_reported, False, "the problem")
    o.ann.store(o.ann.copy("rate").replace("SUMMARY:Meeting", "SUMMARY:Again")).ok()
    becomes(lambda: methods(o.sent(last), "rate"), ["REQUEST"], "the next change")


def run(t):
    clock, spf = Clock(t.folder("clock"), t.preset), [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]
    office = Office(t, 1, {"sink.example": spf, "email.apple.com": spf}, clock.env)
    office.ctl("settings", "set", "check.trusted", "none")
    office.ctl("domain", "sign", "example.org")
    for part in (invitations, replies, gateway, rooms, all_day_bookings, deferred_recipient, reused_while_deferred, late_invitations,
                 icloud, names_and_lists, impostors, forwarded, over_quota, sender_rules):
        part(office)
        t.say(part.__name__)
    waiting_jobs(t, office, clock)
