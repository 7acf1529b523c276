"""Implicit scheduling (RFC 6638) on three nodes: colleagues, lists, delegates, rooms, and a leader's death."""
import concurrent.futures
import os
import re

from support.checks import same
from support.cluster import PASSWORD, check
from support.dav import event, refusal
from support.groupware_import import load
from support.jmap import Jmap
from support.meetings import (ANN, BOB, CAT, EVE, FAR, ROBERT, ROOM, TEAM, Office, Person, answered, becomes, meeting, methods, params,
                              send_imip, unfolded)

ALARM = "BEGIN:VALARM\r\nACTION:DISPLAY\r\nDESCRIPTION:Mine\r\nTRIGGER:-PT7M\r\nEND:VALARM\r\nEND:VEVENT"


def life_of_a_meeting(o):
    text = meeting("m", ANN, [ANN, ROBERT, CAT, FAR, EVE, "nobody@example.org"])
    response = o.ann.store(text).ok()
    tag = {"If-Schedule-Tag-Match": response.headers["Schedule-Tag"]}
    check("ETag" not in response.headers, "an ETag for changed content")
    becomes(lambda: params(o.ann.copy("m"), r"\S+", "SCHEDULE-STATUS"), ["1.2", "1.2", "1.1", "1.1", "3.7"], "statuses")
    o.bob.store(answered(o.bob.copy("m"), ROBERT, "ACCEPTED").replace("END:VEVENT", ALARM)).ok()
    same(params(o.ann.copy("m"), ROBERT), ["ACCEPTED"], "the organizer's copy")
    becomes(lambda: params(o.cat.copy("m"), ROBERT), ["ACCEPTED"], "another attendee's copy")
    becomes(lambda: params(o.eve.copy("m"), EVE), ["NEEDS-ACTION"], "another customer's copy, by mail")
    o.eve.store(answered(o.eve.copy("m"), EVE, "TENTATIVE")).ok()
    becomes(lambda: params(o.ann.copy("m"), EVE), ["TENTATIVE"], "another customer's reply")
    o.ann.store(text.replace("SUMMARY:Meeting", "SUMMARY:Budget"), tag).ok()
    same(params(o.ann.copy("m"), f"(?:{ROBERT}|{EVE})"), ["ACCEPTED", "TENTATIVE"], "merged answers")
    same(o.ann.store(text, tag).status, 412, "an old schedule tag")
    moved = o.bob.store(o.bob.copy("m").replace("T090000Z", "T100000Z"))
    same(refusal(moved), (403, "C:allowed-attendee-scheduling-object-change"), "an attendee moves it")
    o.ann.store(o.ann.copy("m").replace("T090000Z", "T110000Z")).ok()
    copy = o.bob.copy("m")
    check(all(word in copy for word in ("Budget", "T110000Z", "SEQUENCE:1", "-PT7M")) and "ACCEPTED" not in copy, copy)
    o.ann.store(o.ann.copy("m").replace("END:VEVENT", ALARM)).ok()
    check("VALARM" not in o.cat.copy("m"), "the organizer's alarm")
    o.cat.delete(o.cat.path_of("m"), {"Schedule-Reply": "F"}).ok()
    same(params(o.ann.copy("m"), CAT), ["NEEDS-ACTION"], "a deletion without a reply")
    o.ann.delete(o.ann.path_of("m")).ok()
    check("STATUS:CANCELLED" in o.bob.copy("m"), "not canceled")
    for read in lambda: methods(o.sent(), "m"), lambda: methods(o.mail(BOB), "m"), lambda: o.bob.inbox("m"):
        becomes(read, ["CANCEL"] + ["REQUEST"] * 3, "messages")


def default_reminders(o):
    def answer(person, user, uid, status="ACCEPTED"):
        person.store(answered(person.copy(uid), user, status)).ok()
        return re.findall(r"TRIGGER:(\S+)", person.copy(uid))
    for uid in "remind", "remind2":
        o.ann.store(meeting(uid, ANN, [BOB, CAT])).ok()
    same([answer(o.bob, BOB, "remind", status) for status in ("DECLINED", "TENTATIVE", "ACCEPTED")], [[], ["-PT10M"], ["-PT10M"]], "Bob's")
    o.bob.store(re.sub(r"(?s)BEGIN:VALARM.*END:VALARM\r\n", "", o.bob.copy("remind"))).ok()
    o.ann.store(o.ann.copy("remind").replace("T090000Z", "T110000Z")).ok()
    same(answer(o.bob, BOB, "remind"), [], "a removed reminder, after the meeting has moved")
    check(not re.search("VALARM|REMINDER", o.ann.copy("remind") + o.cat.copy("remind")), "others have Bob's reminder")
    Jmap(o.node, CAT).call("Preferences/set", values={"reminder": ""})
    same(answer(o.cat, CAT, "remind"), [], "no default reminder")
    Jmap(o.node, CAT).call("Preferences/set", values={"reminder": "3600000"})
    send_imip(o, CAT, [ANN], "REPLY", answered(meeting("remind2", ANN, [CAT]), CAT, "ACCEPTED"))
    becomes(lambda: re.findall(r"TRIGGER:(\S+)", o.cat.copy("remind2")), ["-PT60M"], "the reminder after an answer by mail")


def unusual_edits(o):
    text = meeting("unusual", ANN, [BOB], "SEQUENCE:3")
    o.ann.store(text).ok()
    for answer in "TENTATIVE", "DECLINED":
        o.bob.store(answered(meeting("unusual", ANN, [BOB]), BOB, answer)).ok()
        same(params(o.ann.copy("unusual"), BOB), [answer], "an answer without SEQUENCE")
    forced = text.replace("ATTENDEE", "ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST")
    for edit, answer in (text, "DECLINED"), (answered(forced, BOB, "ACCEPTED"), "DECLINED"), (forced, "NEEDS-ACTION"):
        o.ann.store(edit).ok()
        same(params(o.bob.copy("unusual"), BOB), [answer], "the organizer may ask again, but not answer")
    same(refusal(o.ann.store(meeting("unusual", CAT, [BOB]))), (403, "C:allowed-organizer-scheduling-object-change"), "another organizer")


def lists_and_collisions(o):
    o.cat.store(event("list", summary="Secret")).ok()
    o.ann.store(meeting("list", ANN, [TEAM])).ok()
    same(o.cat.copy("list"), event("list", summary="Secret"), "another event with the UID")
    o.cat.store(answered(meeting("list", CAT, [ANN, BOB], summary="Taken over"), BOB, "ACCEPTED")).ok()
    check("Taken over" not in o.bob.copy("list") + o.ann.copy("list"), "another organizer has replaced a copy")
    o.bob.delete(o.bob.path_of("list")).ok()
    same(params(o.ann.copy("list"), BOB), ["DECLINED"], "a member's answer")
    o.ctl("alias", "set", TEAM, "--senders", CAT)
    o.ann.store(meeting("restricted", ANN, [TEAM])).ok()
    same(o.bob.copy("restricted"), "", "through a restricted list")


def delegates_and_calendars(o):
    work = o.ann.calendars + "work/"
    o.ann.http("MKCALENDAR", work).ok()
    o.ann.proppatch(o.ann.principal + "calendar-proxy-write/",
                    f"<D:group-member-set><D:href>{o.cat.principal}</D:href></D:group-member-set>")
    o.cat.put(work + "d.ics", meeting("d", ANN, [BOB, FAR])).ok()
    becomes(lambda: [f'SENT-BY="mailto:{CAT}"' in text for text in o.sent() if methods([text], "d")], [True], "a delegate's invitation")
    same(refusal(o.ann.store(meeting("d", ANN, [BOB]))), (403, "C:unique-scheduling-object-resource"), "in a second calendar")
    o.ann.delete(work).ok()
    check("STATUS:CANCELLED" in o.bob.copy("d"), "a deleted calendar's meeting")


def book(person, address, uid, start, *lines):
    person.store(meeting(uid, address, [ROOM], *lines, start=start)).ok()
    return params(person.copy(uid), ROOM)[0]


def room_calendar(o):
    (shared,) = [href for href, found in o.cat.propfind(o.cat.calendars, "D:owner", depth=1).items()
                 if href.endswith("~default/") and found["D:owner"][0].text != o.ann.principal]
    return shared


def rooms(o):
    same(book(o.ann, ANN, "weekly", "20300107T090000Z", "RRULE:FREQ=WEEKLY", "TRANSP:TRANSPARENT"), "ACCEPTED", "a series")
    same(book(o.bob, BOB, "clash", "20300114T093000Z"), "DECLINED", "its second week")
    same(book(o.bob, BOB, "distant", "20600105T100000Z", "CLASS:PRIVATE"), "ACCEPTED", "just after it")
    same(book(o.cat, CAT, "endless", "20300107T100000Z", "RRULE:FREQ=WEEKLY"), "DECLINED", "a conflict in thirty years")
    same(book(o.ann, ANN, "weekly", "20300107T090000Z", "RRULE:FREQ=WEEKLY", "EXDATE:20300114T090000Z"), "ACCEPTED", "an exception")
    same(book(o.bob, BOB, "gap", "20300114T093000Z"), "ACCEPTED", "the freed week")
    o.ctl("calendar", "share", ROOM, CAT, "--access", "write")
    shared = room_calendar(o)
    same(o.cat.put(shared + "direct.ics", event("direct")).status, 409, "a direct write")
    check("Meeting" not in o.cat.get(shared + "distant.ics"), "the room shows a private title")
    o.ann.delete(o.ann.path_of("weekly")).ok()
    o.cat.put(shared + "direct.ics", event("direct")).ok()
    racers = [(Person(node, user), user) for node, user in zip(o.cluster.nodes, (ANN, BOB, CAT))]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for day in range(10, 20):
            races = [pool.submit(book, person, user, f"race{day}-{user}", f"203103{day}T090000Z") for person, user in racers]
            same(sorted(race.result() for race in races), ["ACCEPTED", "DECLINED", "DECLINED"], "a race")
    o.ctl("room", "set", ROOM, "--booking", "manual")
    same(book(o.ann, ANN, "manual", "20320101T090000Z"), "NEEDS-ACTION", "a managed room")
    o.cat.delete(shared + "manual.ics").ok()
    same(params(o.ann.copy("manual"), ROOM), ["DECLINED"], "the manager's answer")


def user_add(o, address):
    o.ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")
    return Person(o.node, address)


def find(person, uid):
    """The path and text of an item, whatever its name."""
    (found,) = [(path, unfolded(text)) for path, text in person.items(person.calendar).items() if f"UID:{uid}" in text.split()]
    return found


def reused_addresses(o):
    old, new, guest, room = (f"{name}@example.com" for name in ("old", "new", "guest", "room"))

    def take_over(address, attendees, answer="DECLINED"):
        text = meeting("kept", address, attendees, "SEQUENCE:9", summary="Taken over", start="20400101T090000Z")
        heir = user_add(o, address)
        heir.store(text).ok()
        for method in "REQUEST", "CANCEL":
            send_imip(o, address, attendees, method, text)
        o.settle()
        copy = Person(o.node, attendees[0]).copy("kept")
        check("SUMMARY:Meeting" in copy and "CANCELLED" not in copy, copy)
        same(params(heir.copy("kept"), attendees[1]), [answer], "the room's answer to the new owner")
        return heir

    def answer_and_move(organizer, attendee, answer, hour):
        first, second = Person(o.node, organizer), Person(o.node, attendee)
        first.store(re.sub(r"(DTSTART:\d+T)..", rf"\g<1>{hour}", first.copy("kept"))).ok()
        copy = second.copy("kept")
        check(f"T{hour}0000Z" in copy and re.search(f"ORGANIZER.*:{organizer}", copy), copy)
        second.store(answered(second.copy("kept"), attendee, answer)).ok()
        same(params(first.copy("kept"), r"(?:guest|room)@\S+"), [answer, "ACCEPTED"], "answers after a rename")

    o.ctl("domain", "add", "example.com")
    o.ctl("room", "add", room)
    attendee = user_add(o, guest)
    organizer = user_add(o, old)
    organizer.store(meeting("kept", old, [old, guest, room])).ok()
    organizer.store(meeting("ended", old, [guest, FAR])).ok()
    o.settle()
    o.ctl("user", "rename", old, new, "--no-alias", "--yes")
    take_over(old, [guest, room])
    answer_and_move(new, guest, "ACCEPTED", 10)
    attendee.store(answered(attendee.copy("ended"), guest, "ACCEPTED")).ok()
    same(params(Person(o.node, new).copy("ended"), guest), ["ACCEPTED"], "an answer to the old address")
    Person(o.node, new).delete(organizer.path_of("ended")).ok()
    becomes(lambda: methods(o.sent(), "ended"), ["CANCEL", "REQUEST"], "an outsider's mail")
    o.settle()
    o.ctl("domain", "rename", "example.com", "example.edu", "--no-alias", "--yes")
    new, guest, room = (address.replace(".com", ".edu") for address in (new, guest, room))
    answer_and_move(new, guest, "TENTATIVE", 11)
    o.ctl("user", "erase", new, "--yes")
    o.ctl("calendar", "share", room, guest)
    reader = Person(o.node, guest)
    (shared,) = [href for href in reader.propfind(reader.calendars, "D:owner", depth=1) if href.endswith("~default/")]
    becomes(lambda: reader.items(shared), {}, "the removed user's booking")
    heir = take_over(new, [guest, room], "ACCEPTED")
    Person(o.node, guest).delete(attendee.path_of("kept")).ok()
    same(params(heir.copy("kept"), guest), ["NEEDS-ACTION"], "an answer to a removed organizer")


def reused_attendees(o):
    """One meeting is imported before its attendees have accounts."""
    everybody = removed, renamed, aliased, restored = [f"{name}@example.org" for name in ("removed", "renamed", "aliased", "restored")]
    backup = os.path.join(o.cluster.dir, "backup")

    def update(uid, attendees, summary, statuses, forced="nobody"):
        text = meeting(uid, ANN, attendees, summary=summary).replace(f":mailto:{forced}", f";SCHEDULE-FORCE-SEND=REQUEST:mailto:{forced}")
        o.ann.put(find(o.ann, uid)[0], text).ok()
        o.settle()
        same(params(find(o.ann, uid)[1], r"\S+", "SCHEDULE-STATUS"), statuses.split(), f"{uid}, {summary}")

    load(o.node, "calendar", ANN, meeting("imported", ANN, everybody[:3]), imported=1)
    for address in everybody:
        user_add(o, address)
    o.ann.store(meeting("invited", ANN, everybody)).ok()
    o.settle()
    o.ctl("backup", "run", backup, "--plain")
    o.ctl("user", "remove", removed, "--yes")
    o.ctl("user", "remove", restored, "--yes")
    o.ctl("user", "rename", renamed, "new." + renamed, "--no-alias", "--yes")
    o.ctl("user", "rename", aliased, "new." + aliased, "--yes")
    update("invited", everybody, "Vacant", "3.7 3.7 1.2 3.7")
    o.ctl("backup", "restore", backup, "--user", restored, "--into-new-account")
    heirs = {address: user_add(o, address) for address in (removed, renamed)}
    o.ann.http("MOVE", o.ann.path_of("invited"), headers={"Destination": o.ann.path_of("moved")}).ok()
    for summary in "First", "Second":
        update("invited", everybody, summary, "3.7 3.7 1.2 1.2")
        update("imported", everybody[:3], summary, "3.7 3.7 1.2")
    for address, uid in (restored, "invited"), ("new." + aliased, "imported"):
        check("Second" in Person(o.node, address).copy(uid), f"{address} is not updated")
    o.ann.delete(find(o.ann, "imported")[0]).ok()
    o.settle()
    for address, heir in heirs.items():
        same((heir.items(heir.calendar), o.mail(address)), ({}, []), "what a new owner has received")
        answer = answered(meeting("invited", ANN, [address]), address, "ACCEPTED")
        heir.store(answer).ok()
        send_imip(o, address, [ANN], "REPLY", answer)
    o.settle()
    check("ACCEPTED" not in o.ann.copy("moved"), "a new owner has answered")
    update("invited", everybody[1:], "Forced", "1.2 1.2 1.2", forced=renamed)
    update("invited", everybody, "Added", "1.2 1.2 1.2 1.2")
    for address, heir in heirs.items():
        check("Added" in heir.copy("invited"), f"{address} is not invited anew")
        heir.store(answered(heir.copy("invited"), address, "ACCEPTED")).ok()
        same(params(o.ann.copy("moved"), address), ["ACCEPTED"], "the answer to a new invitation")


def later_owners(o):
    """Of addresses that had no account at the import. Only the last one is still its first owner's."""
    everybody = twice, revived, pointed, back = [f"{name}@example.org" for name in ("twice", "revived", "pointed", "back")]
    backup = os.path.join(o.cluster.dir, "later")
    load(o.node, "calendar", ANN, meeting("later", ANN, everybody), imported=1)
    for address in twice, revived:
        user_add(o, address)
        o.ctl("user", "remove", address, "--yes")
        user_add(o, address)
    user_add(o, back)
    o.ctl("user", "rename", twice, "new." + twice, "--yes")
    o.ctl("backup", "run", backup, "--plain")
    for address in revived, back:
        o.ctl("user", "remove", address, "--yes")
        o.ctl("backup", "restore", backup, "--user", address, "--into-new-account")
    o.ctl("alias", "add", pointed, BOB)
    o.ctl("alias", "add", pointed, CAT)
    o.ctl("alias", "remove", pointed, BOB, "--yes")
    o.ann.put(find(o.ann, "later")[0], meeting("later", ANN, everybody, summary="Secret")).ok()
    o.settle()
    same(params(find(o.ann, "later")[1], r"\S+", "SCHEDULE-STATUS"), ["3.7", "3.7", "3.7", "1.2"], "who is reached")
    for address in "new." + twice, revived:
        heir = Person(o.node, address)
        same((heir.items(heir.calendar), o.mail(address)), ({}, []), "what a later owner has received")


def removed_organizer(o):
    """Copies that were stored without scheduling, and the removed user's bookings."""
    boss, uids, times = "boss@example.org", ("early", "late", "plain"), [f"2033010{day}T120000Z" for day in (1, 2, 3)]
    o.ctl("room", "set", ROOM, "--booking", "auto")
    for uid in "early", "working":
        load(o.node, "calendar", BOB, meeting(uid, boss, [BOB]), imported=1)
    first = user_add(o, boss)
    first.store(meeting("working", boss, [BOB], summary="Changed")).ok()
    check("Changed" in find(o.bob, "working")[1], "an organizer who was added after the import")
    load(o.node, "calendar", BOB, meeting("late", boss, [BOB]), imported=1)
    o.bob.store(meeting("plain", boss, [BOB]), {"Scheduling-Enabled": "F"}).ok()
    same([book(first, boss, start, start, "CLASS:PRIVATE") for start in times[:2]], ["ACCEPTED"] * 2, "bookings")
    private = meeting("private", boss, [ROOM], "CLASS:PRIVATE", start=times[2])
    load(o.node, "calendar", ROOM, private, imported=1)
    o.settle()
    o.ctl("user", "erase", boss, "--yes")
    heir = user_add(o, boss)
    becomes(lambda: [start for start in times if start in "".join(o.cat.items(room_calendar(o)).values())], [], "the bookings")
    same([book(o.ann, ANN, "freed" + start, start) for start in times], ["ACCEPTED"] * 3, "the freed room")
    load(o.node, "calendar", BOB, meeting("late", boss, [BOB], "LOCATION:Here"), changed=1)
    o.bob.store(meeting("plain", boss, [BOB], "LOCATION:Here"), {"Scheduling-Enabled": "F"}).ok()
    before = o.bob.items(o.bob.calendar)
    for uid in uids:
        text = meeting(uid, boss, [BOB], "SEQUENCE:9", summary="Taken over")
        heir.store(text).ok()
        send_imip(o, boss, [BOB], "CANCEL", text)
    o.settle()
    same((o.bob.items(o.bob.calendar), o.mail(boss)), (before, []), "the copies, and the new owner's mail")


def large_meeting_and_failover(o):
    """The rate limit keeps the job unfinished until its node is dead."""
    users = o.cluster.add_users(70, "example.sg")
    guests = [f"guest{n}@sink.example" for n in range(5)]
    o.ctl("user", "lock", users[1], "--refuse-mail")
    o.ctl("user", "quota", users[2], "1")
    o.ctl("settings", "set", "queue.rate", "1")
    leader = o.cluster.leader()
    Person(leader, users[0]).store(meeting("large", users[0], users[1:] + guests)).ok()
    leader.kill()
    o.node = next(node for node in o.cluster.nodes if node.name != leader.name)
    o.node.ctl("settings", "set", "queue.rate", "0")
    becomes(lambda: [methods(o.sent(guest), "large") for guest in guests[2:]], [["REQUEST"]] * 3, "mail after the failover")
    for user in users[3], users[-1]:
        same((Person(o.node, user).inbox("large"), methods(o.mail(user), "large")), (["REQUEST"], ["REQUEST"]), user)
    same(params(Person(o.node, users[0]).copy("large"), users[1], "SCHEDULE-STATUS"), ["5.1"], "a locked attendee")
    leader.start()


def run(t):
    office = Office(t, 3)
    for part in (life_of_a_meeting, default_reminders, unusual_edits, lists_and_collisions, delegates_and_calendars, rooms,
                 reused_addresses, reused_attendees, later_owners, removed_organizer, large_meeting_and_failover):
        part(office)
        t.say(part.__name__)
    office.cluster.wait_well()
    office.cluster.verify()
