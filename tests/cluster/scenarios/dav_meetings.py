"""Everybody sees the same meeting, however it is changed: Thunderbird's ways, Outlook's, undo, undelete, import and restore."""
import email
import email.policy
import os
import re

from support.checks import same
from support.cluster import PASSWORD, check
from support.dav import calendar, event, refusal
from support.groupware_import import load
from support.jmap import Jmap
from support.mail import Imap
from support.meetings import ANN, BOB, CAT, EVE, FAR, ROOM, TEAM, Office, Person, answered, meeting, methods, params, send_imip, unfolded

NEW = {"If-None-Match": "*"}
WEEKLY = "RRULE:FREQ=WEEKLY"


def plain(data):
    return email.message_from_bytes(data, policy=email.policy.default).get_body(("plain",)).get_content()


def notices(o, user, uid):
    o.settle()
    imap = Imap(o.node, user)
    found = [plain(row[-1]) for row in imap.fetch_all("INBOX")[1] if f"X-Merlion-Meeting: {uid}\r\n".encode() in row[-1]]
    imap.logout()
    return found


def told(o, uid):
    """What the outsider was sent, by SEQUENCE: the method, the SEQUENCE and the text."""
    o.drain()
    found = [(methods([text], uid)[0], int((re.search(r"\nSEQUENCE:(\d+)", text) or [0, 0])[1]), plain(arrival.data))
             for arrival, text in zip([a for a in o.sink.arrivals if FAR in a.recipients], o.sent()) if methods([text], uid)]
    return sorted(found, key=lambda mail: mail[1])


def mailed(o, author, to, method, text):
    send_imip(o, author, to, method, text)
    o.settle()


def occurrence(uid, organizer, attendees, day, *lines, start=None, parameters=""):
    return meeting(uid, organizer, attendees, f"RECURRENCE-ID{parameters}:{day}T090000Z", *lines, start=start or f"{day}T090000Z")


def accept_before_sync(o):
    text = meeting("early", ANN, [BOB], WEEKLY)
    o.ann.store(text).ok()
    accepted = answered(text, BOB, "ACCEPTED").replace("ORGANIZER", "ORGANIZER;SCHEDULE-AGENT=CLIENT")
    for other in text, event("early"), answered(meeting("early", CAT, [BOB]), BOB, "ACCEPTED"), accepted.replace("T09", "T10"):
        same(o.bob.store(other, NEW).status, 412, "no answer, another meeting, or another time")
    same(refusal(o.bob.put(o.bob.path_of("else"), text)), (409, "C:no-uid-conflict"), "no answer, at another URL")
    same(o.ann.store(text, NEW).status, 412, "the organizer's own copy")
    o.bob.store(accepted, NEW).ok()
    o.settle()
    same((params(o.ann.copy("early") + o.bob.copy("early"), BOB), methods(o.mail(ANN), "early")), (["ACCEPTED"] * 2, []), "the answer")
    check("AGENT" not in o.bob.copy("early"), "later answers would not be sent")
    mailed(o, FAR, [BOB], "REQUEST", meeting("filed", FAR, [BOB]))
    for uid in "filed", "unfiled":
        text = answered(meeting(uid, FAR, [BOB], f"X-MOZ-INVITED-ATTENDEE:mailto:{BOB}"), BOB, "ACCEPTED")
        o.bob.store(text.replace("ORGANIZER", "ORGANIZER;SCHEDULE-AGENT=CLIENT"), NEW).ok()
        same([mail[0] for mail in told(o, uid)], ["REPLY"], "the answer that Thunderbird leaves to the server")
    o.bob.put(o.bob.path_of("else"), answered(occurrence("early", ANN, [BOB], "20300114"), BOB, "DECLINED"), NEW).ok()
    same((o.bob.copy("early"), params(o.ann.copy("early"), BOB)), ("", ["ACCEPTED", "DECLINED"]), "one occurrence, at another URL")
    mailed(o, FAR, [BOB], "REQUEST", meeting("unverified", FAR, [BOB], WEEKLY))
    update = occurrence("unverified", FAR, [BOB], "20300114", "SEQUENCE:1", start="20300115T090000Z")
    o.bob.store(answered(update, BOB, "ACCEPTED"), NEW).ok()
    same(params(o.bob.copy("unverified"), BOB), ["NEEDS-ACTION", "ACCEPTED"], "an update of one occurrence that only the client has seen")


def move_and_undo(o):
    work = o.ann.calendars + "work/"
    o.ann.http("MKCALENDAR", work).ok()
    o.ann.store(meeting("move", ANN, [BOB, FAR])).ok()
    o.bob.store(answered(o.bob.copy("move"), BOB, "ACCEPTED")).ok()
    text = o.ann.copy("move")
    o.ctl("calendar", "share", ANN, CAT, "--calendar", "work", "--access", "write")
    same(o.cat.put(work + "move.ics", text, NEW).status, 403, "out of a calendar that is not shared")
    same(o.ann.put(work + "move.ics", text, NEW).status, 201, "a move")
    same((o.ann.copy("move"), params(o.ann.get(work + "move.ics"), BOB)), ("", ["ACCEPTED"]), "after the move")
    o.ann.delete(work + "move.ics").ok()
    o.ann.store(text, NEW).ok()
    same([mail[:2] for mail in told(o, "move")], [("REQUEST", 0), ("CANCEL", 1), ("REQUEST", 2)], "a move, a deletion and its undo")
    own = o.bob.copy("move")
    check("CANCELLED" not in own and params(own, BOB) == ["NEEDS-ACTION"], own)
    for change, expected in (lambda: o.ann.store(text.replace("SUMMARY:Meeting", "SUMMARY:Later")), "SUMMARY:Later"), \
            (lambda: o.ann.delete(o.ann.path_of("move")), "STATUS:CANCELLED"):
        o.bob.delete(o.bob.path_of("move")).ok()
        change().ok()
        o.bob.store(answered(own, BOB, "ACCEPTED"), NEW).ok()
        o.settle()
        check(expected in o.bob.copy("move"), f"an attendee's undo lacks {expected}")


def reused_uid(o):
    for text, sequence in (meeting("reused", ANN, [BOB]), []), (meeting("reused", ANN, [BOB]), []), (None, ["2"]):
        stored = text or o.ann.copy("reused")
        o.ann.http("DELETE", o.ann.path_of("reused"))
        o.ann.store(stored, NEW).ok()
        same(re.findall(r"\nSEQUENCE:(\d+)", o.ann.copy("reused")), sequence, "only an undo outranks a cancellation among colleagues")


def secretary(o):
    o.ctl("calendar", "share", ANN, CAT, "--delegate", "--access", "write")
    text = answered(meeting("hers", CAT, [CAT, BOB, ROOM, "nobody@example.org"], start="20300301T090000Z"), CAT, "ACCEPTED")
    for _ in range(2):
        o.cat.put(o.ann.path_of("hers"), text).ok()
    check(re.search(f'ORGANIZER.*SENT-BY="mailto:{CAT}".*:mailto:{ANN}', o.bob.copy("hers")), o.bob.copy("hers"))
    same((params(o.ann.copy("hers"), f"(?:{ANN}|{ROOM})"), o.cat.copy("hers")), (["ACCEPTED"] * 2, ""), "the chair and the room")
    for user in ANN, CAT:
        same(["nobody@example.org: Not sent" in text for text in notices(o, user, "hers")], [True], f"what {user} is told")
    o.cat.store(meeting("own", CAT, [BOB])).ok()
    same(o.cat.put(o.ann.path_of("own"), o.cat.copy("own")).status, 403, "her own meeting, moved to his calendar")
    for uid, lines, summary in ("open", [], "Mailed"), ("private", ["CLASS:PRIVATE"], "Meeting"):
        o.ann.store(meeting(uid, ANN, [BOB], *lines)).ok()
        mailed(o, CAT, [BOB], "REQUEST", meeting(uid, ANN, [BOB], "SEQUENCE:1", summary="Mailed"))
        check(f"SUMMARY:{summary}" in o.ann.copy(uid), f"the {uid} meeting after her mail")
    o.ctl("calendar", "unshare", ANN, CAT)


def former_guests(o):
    old, new = "old@example.org", "new@example.org"
    o.ctl("user", "add", old, "--password-stdin", text=PASSWORD + "\n")
    for uid in "changed", "deleted":
        o.ann.store(meeting(uid, ANN, [TEAM, old])).ok()
    Person(o.node, old).store(answered(Person(o.node, old).copy("changed"), old, "ACCEPTED")).ok()
    mailed(o, ANN, [TEAM], "REQUEST", meeting("mailed", ANN, [TEAM]))
    mailed(o, ANN, [TEAM], "REQUEST", meeting("updated", ANN, [TEAM]))
    o.ctl("alias", "remove", TEAM, CAT, "--yes")
    mailed(o, ANN, [TEAM], "REQUEST", meeting("updated", ANN, [TEAM], "SEQUENCE:1", summary="Secret"))
    o.ctl("user", "rename", old, new, "--no-alias", "--yes")
    o.ctl("user", "add", old, "--password-stdin", text=PASSWORD + "\n")
    o.ann.store(meeting("changed", ANN, [TEAM, old], summary="Secret")).ok()
    o.ann.delete(o.ann.path_of("deleted")).ok()
    mailed(o, ANN, [TEAM], "CANCEL", meeting("mailed", ANN, [TEAM], "SEQUENCE:1"))
    for uid in "changed", "deleted", "mailed", "updated":
        check("CANCELLED" in o.cat.copy(uid) and "Secret" not in o.cat.copy(uid) + "".join(o.mail(CAT)), uid)
        same(methods(o.mail(CAT), uid), ["CANCEL", "REQUEST"], f"{uid}: a former member's mail")
    renamed, heir = Person(o.node, new), Person(o.node, old)
    check("Secret" in renamed.copy("changed") and "CANCELLED" in renamed.copy("deleted"), "a renamed guest")
    same(params(renamed.copy("changed"), new), ["ACCEPTED"], "their answer")
    same((methods(o.mail(new), "changed"), methods(o.mail(new), "deleted")), (["REQUEST"] * 2, ["CANCEL", "REQUEST"]), "their mail")
    heir.store(answered(meeting("changed", ANN, [old]), old, "ACCEPTED")).ok()
    o.settle()
    copies = heir.copy("changed")
    heir.delete(heir.path_of("changed")).ok()
    o.ctl("undelete", old)
    check("Secret" not in copies + heir.copy("changed") + "".join(o.mail(old)), "the address's new owner reads the meeting")
    o.ctl("alias", "remove", TEAM, ANN, "--yes")
    o.bob.store(answered(o.bob.copy("changed"), BOB, "TENTATIVE")).ok()
    same(params(o.ann.copy("changed"), TEAM), ["TENTATIVE"], "the answer of a list's last member")


def brought_back(o):
    backup = os.path.join(o.cluster.dir, "backup")
    text = meeting("back", ANN, [BOB, FAR, ROOM], start="20300401T090000Z")
    o.ann.store(text).ok()
    o.bob.store(answered(o.bob.copy("back"), BOB, "ACCEPTED")).ok()
    o.settle()
    o.ctl("backup", "run", backup, "--plain")
    ways = (("undelete", ANN, "--uid", "back"), "ACCEPTED"), (("backup", "restore", backup, "--user", ANN), "DECLINED")
    for n, (words, answer) in enumerate(ways):
        o.ann.delete(o.ann.path_of("back")).ok()
        if answer == "DECLINED":
            o.cat.store(meeting("rival", CAT, [ROOM], start="20300401T090000Z")).ok()
        o.ctl(*words)
        same(params(o.ann.copy("back"), f"(?:{BOB}|{ROOM})"), ["NEEDS-ACTION", answer], words[0])
        check(f"{FAR}: Does not have" in notices(o, ANN, "back")[n] and "CANCELLED" in o.bob.copy("back"), f"{words[0]} invites nobody")
    check("already booked on 2030-04-01 09:00 UTC" in notices(o, ANN, "back")[-1], "the lost room")
    o.ann.store(o.ann.copy("back")).ok()
    o.bob.store(answered(o.bob.copy("back"), BOB, "TENTATIVE")).ok()
    o.settle()
    kept = load(o.node, "calendar", ANN, o.ann.copy("back").replace("T09", "T14"), "--overwrite", "--preview", changed=1)
    replaced = load(o.node, "calendar", ANN, text.replace("T09", "T14"), "--overwrite", changed=1)
    same(["replaces the answers" in str(said["notes"]) for said in (kept, replaced)], [False, True], "the note on answers")
    same((params(o.ann.copy("back"), ROOM), "T140000Z" in o.bob.copy("back")), (["ACCEPTED"], False), "an import")
    o.ann.store(o.ann.copy("back")).ok()
    same([mail[:2] for mail in told(o, "back")], [("REQUEST", 0), ("CANCEL", 1), ("REQUEST", 2), ("REQUEST", 3)], "the outsider's mail")
    o.bob.delete(o.bob.path_of("back")).ok()
    o.ann.store(o.ann.copy("back").replace("SUMMARY:Meeting", "SUMMARY:Since")).ok()
    o.ctl("undelete", BOB, "--uid", "back")
    o.ann.store(meeting("fewer", ANN, [BOB, CAT, FAR])).ok()
    load(o.node, "calendar", ANN, meeting("fewer", ANN, [BOB]), "--overwrite", changed=1)
    same(re.findall(r"(\S+): Is still invited", "".join(notices(o, ANN, "fewer"))), [CAT, FAR], "guests whom an import drops")
    o.ann.store(o.ann.copy("fewer")).ok()
    check([mail[0] for mail in told(o, "fewer")].count("CANCEL") == 1 and "CANCELLED" in o.cat.copy("fewer"), "they keep the meeting")
    check("Since" in o.bob.copy("back") and params(o.bob.copy("back"), BOB) == ["DECLINED"], o.bob.copy("back"))


def outlook(o):
    def text(attendees, *lines, hour="09"):
        return meeting("outlook", ANN, attendees, *lines, start=f"20300501T{hour}0000Z")
    mailed(o, ANN, [BOB, FAR, ROOM], "REQUEST", text([BOB, FAR, ROOM]))
    o.bob.store(answered(o.bob.copy("outlook"), BOB, "ACCEPTED")).ok()
    mailed(o, ANN, [FAR], "CANCEL", text([FAR], "STATUS:CANCELLED"))
    same(params(o.ann.copy("outlook"), r"\S+"), ["ACCEPTED"] * 2, "the organizer's copy, without the guest who was removed")
    mailed(o, ANN, [BOB, ROOM], "REQUEST", text([BOB, ROOM], "SEQUENCE:1", hour="11"))
    same((params(o.ann.copy("outlook"), r"\S+"), methods(o.mail(BOB), "outlook")), (["NEEDS-ACTION", "ACCEPTED"], ["REQUEST"] * 2), "moved")
    mailed(o, CAT, [BOB], "CANCEL", text([BOB, ROOM], "SEQUENCE:2"))
    check("T110000Z" in o.ann.copy("outlook") and not o.cat.copy("outlook"), "somebody else's mail")
    mailed(o, ANN, [BOB, ROOM], "CANCEL", text([BOB, ROOM], "SEQUENCE:2"))
    mailed(o, ANN, [BOB], "REQUEST", text([BOB, ROOM], "SEQUENCE:1"))
    same(o.ann.copy("outlook"), "", "after the cancellation and a late invitation")
    synced = meeting("synced", ANN, [BOB, FAR])
    mailed(o, ANN, [BOB, FAR], "REQUEST", synced)
    for summary in "Meeting", "Changed":
        o.ann.put(o.ann.path_of("addin"), synced.replace("Meeting", summary).replace("ATTENDEE", "ATTENDEE;SCHEDULE-AGENT=CLIENT")).ok()
    o.ann.delete(o.ann.path_of("addin")).ok()
    check(len(told(o, "synced")) == 1 and "CANCELLED" not in o.bob.copy("synced"), "a client that mails, and also synchronizes")


def own_series(o):
    def rule(new):
        o.ann.store(re.sub("RRULE:.*\r", f"RRULE:{new}\r", o.ann.copy("series"))).ok()
        return params(o.bob.copy("series"), BOB)[0]
    o.cat.store(meeting("past", CAT, [ROOM], start="20200106T130000Z")).ok()
    o.ann.store(meeting("series", ANN, [BOB, FAR, ROOM], WEEKLY + ";BYDAY=MO,TH", start="20200106T130000Z")).ok()
    same(params(o.ann.copy("series"), ROOM), ["ACCEPTED"], "a conflict in the past")
    o.bob.store(answered(o.bob.copy("series"), BOB, "ACCEPTED")).ok()
    for new, answer in (("BYDAY=MO", "ACCEPTED"), ("BYDAY=MO;UNTIL=20300115T000000Z", "ACCEPTED"), ("COUNT=523", "ACCEPTED"),
                        ("COUNT=524", "NEEDS-ACTION")):
        same(rule("FREQ=WEEKLY;" + new), answer, new)
    texts = [mail[2] for mail in told(o, "series")]
    check("every week on Monday, Thursday" in texts[0] and "Next meeting: " in texts[0] and "canceled" not in texts[0], texts[0])
    check("are canceled" in texts[2] and "Last meeting: 2030-01-14 13:00 UTC" in texts[2], texts[2])
    rule("FREQ=WEEKLY;COUNT=2")
    check("All its remaining meetings are canceled" in told(o, "series")[-1][2], told(o, "series")[-1])
    Jmap(o.node, ANN).call("Preferences/set", values={"interfaceLanguage": "zh"})
    o.ann.store(o.ann.copy("series").replace("DURATION", "STATUS:CANCELLED\r\nCOMMENT:Sorry\r\nDURATION")).ok()
    check("已取消" in told(o, "series")[-1][2] and "留言：Sorry" in told(o, "series")[-1][2], told(o, "series")[-1])


def returned_occurrence(o):
    text = meeting("returns", CAT, [BOB, FAR], WEEKLY)
    o.cat.store(text).ok()
    o.bob.store(answered(o.bob.copy("returns"), BOB, "ACCEPTED")).ok()
    for version in text.replace(WEEKLY, WEEKLY + "\r\nEXDATE:20300114T090000Z,20300115T090000Z"), text:
        o.cat.store(version).ok()
    same(params(o.bob.copy("returns"), BOB), ["ACCEPTED", "NEEDS-ACTION"], "the series, and the occurrence whose deletion is undone")
    mails = told(o, "returns")
    check([mail[:2] for mail in mails] == [("REQUEST", 0), ("CANCEL", 1), ("REQUEST", 2)] and "after all" in mails[2][2], mails)


def outside_series(o):
    def rule():
        return re.findall(r"RRULE:(\S+)|RECURRENCE-ID:(\d{8})", o.bob.copy("theirs"))
    mailed(o, FAR, [BOB], "REQUEST", meeting("theirs", FAR, [BOB], WEEKLY).replace("ORGANIZER:mailto:", "ORGANIZER:"))
    o.bob.store(answered(o.bob.copy("theirs"), BOB, "ACCEPTED")).ok()
    for day in "20300114", "20300211":
        mailed(o, FAR, [BOB], "REQUEST", occurrence("theirs", FAR, [BOB], day, "SEQUENCE:1", start=day + "T100000Z"))
    mailed(o, FAR, [BOB], "REQUEST", meeting("theirs", FAR, ["list@sink.example"], WEEKLY + ";COUNT=5", "SEQUENCE:2"))
    same((rule(), params(o.bob.copy("theirs"), BOB)[0]), ([("FREQ=WEEKLY;COUNT=5", ""), ("", "20300114")], "ACCEPTED"), "shortened")
    for day, expected in ("20300401", "COUNT=5"), ("20300121", "UNTIL=20300121T085959Z"):
        mailed(o, FAR, [BOB], "CANCEL", occurrence("theirs", FAR, [BOB], day, "SEQUENCE:3", parameters=";RANGE=THISANDFUTURE"))
        same(rule(), [("FREQ=WEEKLY;" + expected, ""), ("", "20300114")], "this and all following")


def reasons(o):
    def book(uid, duration):
        o.bob.store(meeting(uid, BOB, [ROOM, FAR], "LOCATION:" + "x" * 300, start="20300601T090000Z", duration=duration)).ok()
        return "".join(notices(o, BOB, uid))
    o.ctl("room", "set", ROOM, "--max-minutes", "90")
    check("booked for: 90" in book("long", "PT2H"), "too long")
    same(book("fine", "PT1H"), "", "a meeting without a failure")
    o.ctl("room", "set", ROOM, "--booking", "closed")
    check("no new bookings" in book("closed", "PT1H"), "closed")
    mailed(o, CAT, [ROOM], "REQUEST", meeting("asked", CAT, [ROOM]))
    check("no new bookings" in unfolded("".join(o.mail(CAT))), "the reason for a booking by mail")
    o.ctl("user", "lock", ANN, "--refuse-mail")
    o.bob.store(meeting("locked", BOB, [ANN])).ok()
    check("locked" in "".join(notices(o, BOB, "locked")), "a locked guest")
    o.ctl("user", "quota", BOB, "1", "--yes")
    o.bob.store(meeting("fine", BOB, [FAR, "x@example.org"], start="20300601T100000Z")).ok()  # smaller
    same(len(told(o, "fine")), 2, "mail behind a notice that the organizer's full mailbox refuses")


def waiting_requests(o):
    def requests(user):
        o.settle()
        imap = Imap(o.node, user)
        found = [plain(row[-1]).splitlines()[0] for row in imap.fetch_all("INBOX")[1] if b"X-Merlion-Request-For:" in row[-1]]
        imap.logout()
        return sorted(found)
    boss, aide, reader, hall = (f"{name}@example.org" for name in ("boss", "aide", "reader", "hall"))
    for user in boss, aide, reader:
        o.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    o.ctl("room", "add", hall, "--booking", "manual")
    o.ctl("calendar", "share", boss, aide, "--access", "write", "--delegate")
    o.ctl("calendar", "share", boss, reader, "--access", "read", "--delegate")
    o.ctl("calendar", "share", hall, aide, "--access", "write")
    o.cat.store(meeting("wait", CAT, [boss, hall], summary="Demo")).ok()
    expected = [f"Request for {boss}: Demo", f"Request for {hall}: Demo"]
    same(requests(aide), expected, "a request for a person and a room")
    o.cat.store(o.cat.copy("wait").replace("SUMMARY:Demo", "SUMMARY:Renamed")).ok()
    o.cat.store(meeting("secret", CAT, [boss], "CLASS:PRIVATE")).ok()
    o.cat.store(meeting("taken", CAT, [hall])).ok()
    Person(o.node, aide).store(meeting("own", aide, [boss])).ok()
    same((requests(aide), requests(reader), requests(boss)), (expected, [], []), "nothing that they could newly answer")
    o.cat.store(o.cat.copy("wait").replace("DTSTART:2030", "DTSTART:2031")).ok()
    mailed(o, FAR, [boss], "REQUEST", meeting("far", FAR, [boss], summary="Visit"))
    mailed(o, CAT, [hall], "REQUEST", meeting("by-mail", CAT, [hall], summary="Outlook", start="20320101T090000Z"))
    expected += [f"Request for {boss}: Renamed", f"Request for {hall}: Renamed"]
    expected += [f"Request for {boss}: Visit", f"Request for {hall}: Outlook"]
    same(requests(aide), sorted(expected), "a new time, and requests by mail")


def absence(o):
    def away(asker, start="20000101"):
        body = calendar("METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:x", f"DTSTART:{start}T000000Z", "DTEND:20990101T000000Z",
                        f"ORGANIZER:mailto:{asker}", f"ATTENDEE:mailto:{CAT}", "END:VFREEBUSY")
        client = Person(o.node, asker)
        answer = client.http("POST", client.calendars + "outbox/", body.encode(), {"Content-Type": "text/calendar"}).ok().body.decode()
        check("Surgery" not in answer, "the reply's text is revealed")
        return re.findall(r"BUSY-UNAVAILABLE:(\d{8})T\d+Z/(\d{8})", answer)
    o.ctl("user", "vacation", CAT, "--text", "Surgery", "--from", "2040-03-01", "--until", "2040-03-05")
    same((away(BOB), away(EVE)), ([("20400301", "20400306")], []), "for a colleague and for another customer")
    o.ctl("user", "vacation", CAT, "--off")
    o.ctl("user", "vacation", CAT, "--text", "Surgery", "--from", "2001-01-01")
    (start, end), = away(BOB)
    check("2020" < start < end and away(BOB, "20900101") == [], f"a reply without an end: {start} to {end}")
    o.ctl("user", "vacation", CAT, "--off")
    same(away(BOB), [], "a reply that is off")


def run(t):
    office = Office(t, 1, {"sink.example": [("TXT", "v=spf1 ip4:127.0.0.0/8 -all")]})
    office.ctl("settings", "set", "check.trusted", "none")
    for part in (accept_before_sync, move_and_undo, reused_uid, secretary, former_guests, brought_back, outlook, own_series,
                 returned_occurrence, outside_series, waiting_requests, absence, reasons):
        part(office)
        t.say(part.__name__)
    office.cluster.verify()
