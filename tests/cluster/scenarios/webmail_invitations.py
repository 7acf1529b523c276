"""Invitations in webmail's reader: what the card shows, who may change the calendar, and that each answer sends one reply."""
import re

from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav, event
from support.mailctl import ask
from support.meetings import becomes, meeting, params, unfolded
from support.reader import Reader
from support.webmail import ANN, BOB, CAROL, DOMAIN, Webmail, message
from support.webmail_calendar import named, show
from support.webmail_faults import LOSE_RESPONSE
from support.webmail_meeting import calendar_mail, stored

ERIN, ASSISTANT, ALIAS, CREW = "erin@example.uk", "office@example.uk", f"sales@{DOMAIN}", f"crew@{DOMAIN}"
CARD = "document.querySelector('.reader .invitation')"
ZOOM = "https://us02web.zoom.us/j/123?pwd=a.1"


def copy(w, uid, user=ANN):
    client = Dav(w.node, user)
    return "".join(text for text in map(unfolded, client.items(client.calendar).values()) if f"UID:{uid}" in text.split())


def replies(w, uid, user=ERIN):
    return "".join(text for text in calendar_mail(w, user) if f"UID:{uid}" in text.split())


def organize(w, user, uid, guest, *lines, **more):
    """Opens the mail that the server sends to Ann, once her calendar has the change. Returns its id."""
    client, old, before = Dav(w.node, user), set(w.jmap().call("Email/query")["ids"]), copy(w, uid)
    client.put(f"{client.calendar}{uid}.ics", meeting(uid, user, [guest], *lines, summary=uid, **more)).ok()
    new, = wait_for(lambda: set(w.jmap().call("Email/query")["ids"]) - old, 60, "no invitation arrives")
    wait_for(lambda: copy(w, uid) != before, 60, "the calendar is not updated")
    return Reader(w).open_id(new)


def unverified(w, subject, text, method="REQUEST", sender=ERIN):
    mail = message(subject, sender=sender)
    mail.add_alternative(text.replace("VERSION:2.0", f"VERSION:2.0\r\nMETHOD:{method}"), subtype="calendar")
    w.append([mail])
    Reader(w).open(subject)


def see_answer(page, label):
    page.until(f"{CARD}.querySelector('[aria-pressed=true]')?.textContent === '{label}' && !{CARD}.querySelector('[aria-busy=true]')",
               f"the answer is not {label}")


def answer(page, label):
    page.click("button", label)
    see_answer(page, label)


def see_refusal(page, text):
    page.see(text)
    check(not page.run(f"""!!{CARD}.querySelector('button, a[href^="https:"]')"""), f"an action is offered with: {text}")


def updates(w, page):
    ann, lines = Dav(w.node, ANN), ["RRULE:FREQ=MONTHLY;BYDAY=1MO", f"DESCRIPTION:Join at {ZOOM}."]
    for title, hour in ("Dentist", 7), ("<b>Lunch</b>", 4):
        ann.put(f"{ann.calendar}{hour}.ics", event(hour, summary=title, start=f"20300107T0{hour}0000Z")).ok()
    first = organize(w, ERIN, "Board", ALIAS, "LOCATION:Level 3", *lines)
    page.see("Every month on the first Monday")
    same(page.run(f"{CARD}.querySelector('a[target]').href"), ZOOM, "the joining link")
    answer(page, "Maybe")
    becomes(lambda: params(copy(w, "Board", ERIN), ALIAS), ["TENTATIVE"], "the organizer's copy")
    organize(w, ERIN, "Board", ALIAS, "LOCATION:Level 9", *lines, start="20300107T073000Z")
    page.see(re.compile(r"3:30.*Changed\s+Before: Mon, Jan 7, 2030, 5:00.*Level 9\s+Changed\s+Before: Level 3", re.S))
    page.see(re.compile(r"<b>Lunch</b>\s+3:00\s–\s4:00\sPM\s+Dentist\s+Overlaps"))
    for _ in range(2):
        answer(page, "Accept")
    page.audit("invitation-update")
    becomes(lambda: sorted(params(replies(w, "Board"), ALIAS)), ["ACCEPTED", "TENTATIVE"], "the replies")
    Reader(w).open_id(first)
    see_refusal(page, "has a newer version")


def forgeries(w, page):
    for method, sender, text in ("CANCEL", ERIN, "not verified"), ("REQUEST", CAROL, "may be forged"), ("REQUEST", ERIN, "not verified"):
        forged = meeting("Board", sender, [ANN], "SEQUENCE:9", "LOCATION:https://meet.forger.example/1")
        unverified(w, f"{method} by {sender}", forged, method, sender)
        see_refusal(page, text)
    page.screenshot("invitation-forged")
    check(not re.search("forger|CANCELLED", copy(w, "Board")), "a forgery has changed the event")


def colleague(w, page):
    first = organize(w, BOB, "Muster", CREW, "RRULE:FREQ=DAILY")
    answer(page, "Accept")
    unverified(w, "Tuesday", meeting("Muster", BOB, [CREW], "RECURRENCE-ID:20300108T090000Z", start="20300108T090000Z", summary="Muster"))
    see_answer(page, "Accept")
    page.click("DisclosureTriangle", "Add a note")
    page.fill("Note", "At the dentist")
    answer(page, "Decline")
    becomes(lambda: params(copy(w, "Muster", BOB), ANN), ["ACCEPTED", "DECLINED"], "the series and one occurrence")
    becomes(lambda: sorted(params(replies(w, "Muster", BOB), ANN)), ["ACCEPTED", "DECLINED"], "the replies")
    same(re.findall("COMMENT:(.*?)\r?\n", replies(w, "Muster", BOB)), ["At the dentist"], "the notes")
    bob = Dav(w.node, BOB)
    bob.delete(f"{bob.calendar}Muster.ics").ok()
    becomes(lambda: "CANCELLED" in copy(w, "Muster"), True, "the cancellation")
    Reader(w).open_id(first)
    see_refusal(page, "Canceled")


def responses(w, page):
    ann = Dav(w.node, ANN)
    ann.put(ann.calendar + "own.ics", meeting("Own", ANN, [CAROL])).ok()
    unverified(w, "Later?", meeting("Own", ANN, [CAROL], "COMMENT:Would this suit?", start="20300107T100000Z"), "COUNTER", CAROL)
    page.see(re.compile("proposes a change.*6:00.*Before:.*5:00.*Would this suit", re.S))
    unverified(w, "Sorry", event("Own", f"ATTENDEE;CN=Carol;PARTSTAT=DECLINED:mailto:{CAROL}"), "REPLY", CAROL)
    page.see(re.compile(r"Carol has declined\.\s+Your calendar does not show"))


def unapplied_replies(w, page):
    """The organizer records an outsider's unverified answer, and adds a colleague who has accepted a forwarded invitation."""
    def reply(subject, sender, status, *lines):
        unverified(w, subject, meeting("Own", ANN, [sender], *lines).replace("NEEDS-ACTION", status), "REPLY", sender)
    see_refusal(page, "must answer in their own calendar")
    ann, bob = Dav(w.node, ANN), Dav(w.node, BOB)
    ann.put(ann.calendar + "own.ics", meeting("Own", ANN, [CAROL, ERIN], "SEQUENCE:1")).ok()
    reply("Old", ERIN, "ACCEPTED")
    see_refusal(page, "for an earlier version")
    reply("No", ERIN, "DECLINED", "SEQUENCE:1")
    page.see("This answer is unverified")
    page.audit("invitation-unverified")
    page.click("button", "Record this answer")
    page.see_no("Your calendar does not show")
    same(params(copy(w, "Own"), ERIN), ["DECLINED"], "the recorded answer")
    bob.put(bob.calendar + "own.ics", copy(w, "Own", CAROL).replace(f"NEEDS-ACTION:mailto:{CAROL}", f"ACCEPTED:mailto:{BOB}")
            .replace(CAROL, BOB), {"Scheduling-Enabled": "F"}).ok()
    reply("Me too", BOB, "ACCEPTED", "SEQUENCE:1")
    page.click("button", "Add as a guest")
    page.see_no("is not a guest")
    ann.put(ann.calendar + "own.ics", copy(w, "Own").replace("T090000Z", "T110000Z")).ok()
    becomes(lambda: "T110000Z" in copy(w, "Own", BOB), True, "the added guest's copy follows")


def event_from_mail(w, page):
    w.append([message("Site visit", "Come on Friday.")])
    Reader(w).open("Site visit")
    page.click("button", "More for this message")
    page.click("menuitem", "Create event")
    page.click("button", "Save")
    stored(Dav(w.node, ANN), r"SUMMARY:Site visit\s+DESCRIPTION:Come on Friday.*#/message/")


def attachment(w, page):
    mail = message("Your ticket")
    mail.add_attachment(event("Flight", summary="SQ 322").encode(), "application", "octet-stream", filename="ticket.ics")
    w.append([mail])
    Reader(w).open("Your ticket")
    page.click("button", "Add to calendar")
    page.see("1 to import")
    page.screenshot("invitation-import")
    page.click("button", "Import")
    page.see("1 imported")
    page.press("Escape")
    page.find("link", "Show in calendar")
    check("SQ 322" in copy(w, "Flight"), "the attachment is not in the calendar")


def phishing(w, page):
    """The sender is not verified, so the event is in the calendar only because Ann has accepted it."""
    unverified(w, "Payroll", meeting("Payroll", ERIN, [ANN]), sender=ASSISTANT)
    answer(page, "Accept")
    page.click("button", "More for this message")
    page.click("menuitem", "Report phishing")
    page.see("Reported to your administrators. Its event was removed")
    same((copy(w, "Payroll"), ask(w.node, "junk", "list")["mail"][0]["subject"]), ("", "Payroll"), "after the report")
    page.click("button", "Undo")
    becomes(lambda: (params(copy(w, "Payroll"), ANN), ask(w.node, "junk", "list")["mail"]), (["ACCEPTED"], []), "after the undo")
    becomes(lambda: params(replies(w, "Payroll"), ANN), ["ACCEPTED"], "the replies")


def secretary(w, page):
    room = f"board@{DOMAIN}"
    w.ctl("room", "add", room, "--name", "Boardroom", "--booking", "manual")
    for owner in room, CAROL:
        w.ctl("calendar", "share", owner, ANN, "--access", "write", "--delegate")
    w.ctl("user", "vacation", BOB, "--text", "Away", "--from", "2032-03-01", "--until", "2032-03-05")
    bob = Dav(w.node, BOB)
    bob.put(f"{bob.calendar}demo.ics", meeting("Demo", BOB, [CAROL, room], summary="Demo", start="20320302T020000Z")).ok()
    show(page, "week", "2032-03-02")
    page.find("button", named("Demo", "Boardroom"))
    page.click("button", named("Demo", "[Cc]arol"))
    page.see(re.compile("You are answering for Carol", re.I))
    page.click("button", "Decline")
    becomes(lambda: params(copy(w, "Demo", BOB), f"(?:{CAROL}|{room})"), ["DECLINED", "NEEDS-ACTION"], "the answers")
    page.click("button", "New event")
    page.fill("Guests", BOB + ",")
    page.see(re.compile("Out of office: Bob", re.I))


def failover(w, page):
    """The server has not stored this invitation. Jobs of one meeting run in order, so the last reply shows that no other is due."""
    unverified(w, "Kickoff", meeting("Visit", ERIN, [CREW]), sender=ASSISTANT)
    page.run(LOSE_RESPONSE)
    page.click("button", "Accept")
    page.until("!!window.lose", "the answer is not stored")
    w.kill_serving()
    w.cluster.leader()
    page.run("lose()")
    see_answer(page, "Accept")
    update = meeting("Visit", ERIN, [CREW], "SEQUENCE:1", start="20300109T090000Z")
    unverified(w, "Hijacked", update, sender=CAROL)
    see_refusal(page, "not verified")
    unverified(w, "Postponed", update, sender=ASSISTANT)
    page.see("could not be verified. Update")
    page.click("button", "Update calendar")
    page.until(f"{CARD}.querySelector('.answers') && !{CARD}.querySelector('[aria-busy=true]')", "the update is not applied")
    answer(page, "Decline")
    becomes(lambda: sorted(params(replies(w, "Visit"), ANN)), ["ACCEPTED", "DECLINED"], "the replies")
    same(re.findall(r"DTSTART:(\d+)", copy(w, "Visit")), ["20300109"], "the event")


def run(t):
    w = Webmail(t, nodes=3)
    w.ctl("domain", "add", "example.uk")
    w.ctl("user", "add", ERIN, "--password-stdin", text=PASSWORD + "\n")
    w.ctl("alias", "add", ALIAS, ANN)
    w.ctl("alias", "add", CREW, ANN, CAROL)
    page = w.sign_in()
    for part in updates, forgeries, colleague, responses, unapplied_replies, event_from_mail, attachment, phishing, failover, secretary:
        part(w, page)
        t.say(part.__name__)
