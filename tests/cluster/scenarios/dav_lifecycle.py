"""Calendars and contacts as a part of the account: quota, undelete, legal hold, rename, removal, restores and the upgrade."""
import os
import re
import shutil

from support.cluster import check, wait_for
from support.dav import Dav, calendar, card, event, prop, refusal
from support.jmap import HttpError
from support.mailctl import ask, fails
from support.restore import restore
from support.upgrading import in_format_of, previous_cluster
from support.users import user_add

DOMAIN = "firm.example"
ANN, BOB, ROOM = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "room"))


def collections(user):
    return [href for href in user.propfind(user.calendars, "D:resourcetype", depth=1)
            if href != user.calendars and not href.endswith(("/inbox/", "/outbox/"))]


def contents(user):
    """All that a restore must bring back, by URL."""
    return {path: (user.value(path, "D:displayname").text, user.items(path),
                   {href: properties["D:getetag"].text for href, properties in user.sync(path)[0].items()})
            for path in [*collections(user), user.contacts]}


def token_refused(user, token):
    try:
        user.sync(user.calendar, token)
    except HttpError as e:
        return refusal(e.response)[1] == "D:valid-sync-token"
    return False


def fill(t, ann, bob):
    work = ann.calendars + "work/"
    ann.xml("MKCALENDAR", work, f"<C:mkcalendar><D:set>{prop('<D:displayname>Office</D:displayname>')}</D:set></C:mkcalendar>").ok()
    for n in range(3 if t.quick else 600):
        ann.put(f"{work}{n}.ics", event(f"w{n}", "DESCRIPTION:" + "x" * (300000 if n < 3 else 1))).ok()
    ann.put(ann.contacts + "c.vcf", card("c", "Carol")).ok()
    ann.put(ann.calendar + "m.ics", event("m", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{BOB}")).ok()
    wait_for(lambda: bob.items(bob.calendar), 60, "bob is not invited")
    return work


def quota_and_undelete(node, ann, work):
    before = contents(ann)
    node.ctl("user", "quota", ANN, "500K", "--yes")
    check(ann.put(work + "more.ics", event("more")).status == 507, "the quota does not apply")
    ann.delete(work).ok()
    for name in "Caroline", "Carol":
        ann.put(ann.contacts + "c.vcf", card("c", name)).ok()
        ann.delete(ann.contacts + "c.vcf").ok()
    listed = ask(node, "undelete", "list", ANN, "--only", "contacts")["items"]
    check([item["title"] for item in listed] == ["Carol", "Caroline"], listed)
    for option in ("--only", "mail"), ("--mailbox", "INBOX"), ("--until", "2020-01-01"):
        check(ask(node, "undelete", ANN, *option)["item_count"] == 0, option)
    fails(node, "no deleted event", "undelete", ANN, "--uid", "none")
    check(ask(node, "undelete", ANN, "--uid", "w1", "--dry-run")["item_count"] == 1 and work not in collections(ann), "--dry-run")
    fails(node, "cannot be combined", "undelete", ANN, "--uid", "c", "--to", "INBOX")
    fails(node, "over quota", "undelete", ANN)
    node.ctl("user", "quota", ANN, "1G")
    node.ctl("undelete", ANN)
    check(contents(ann) == before and ask(node, "undelete", ANN)["item_count"] == 0, "undelete")


def hold(node, bob):
    node.ctl("user", "retention", BOB, "0", "--yes")
    node.ctl("user", "hold", BOB)
    bob.put(bob.calendar + "p.ics", event("p", "CLASS:PRIVATE", summary="Doctor")).ok()
    bob.delete(bob.calendar + "p.ics").ok()
    check("Deleted event: (private) (UID p)" in node.ctl("undelete", "list", BOB).stdout, "the hold keeps nothing")
    check("purged now" in node.ctl("user", "release", BOB, "--preview").stdout, "the preview of the release")
    node.ctl("user", "release", BOB, "--yes")
    wait_for(lambda: not ask(node, "undelete", "list", BOB)["items"], 60, "the deleted event outlasts the hold")


def leaves_out(node, text, *words):
    r = node.ctl(*words, ok=False)
    check(r.returncode == 1 and text in r.stdout + r.stderr, f"{words}: {r.returncode} {r.stdout}{r.stderr}")


def room(t, node, ann):
    node.ctl("room", "add", ROOM)
    own = collections(ann)
    node.ctl("calendar", "share", ROOM, ANN, "--calendar", "default", "--access", "write")
    path, = set(collections(ann)) - set(own)
    folder, file = os.path.join(t.dir, "room-backup"), os.path.join(t.dir, "room.ics")

    def booked():
        return sorted(re.findall(r"UID:(\w+)", "".join(ann.items(path).values())))

    ann.put(path + "weekly.ics", event("weekly", "RRULE:FREQ=WEEKLY")).ok()
    ann.put(path + "single.ics", event("single", start="20300107T100000Z")).ok()
    node.ctl("backup", "run", folder, "--plain")
    ann.delete(path + "weekly.ics").ok()
    ann.put(path + "new.ics", event("new", start="20300121T093000Z")).ok()
    ann.delete(path + "single.ics").ok()
    leaves_out(node, "that time: UID weekly", "undelete", ROOM, "--dry-run")
    check(booked() == ["new"], "--dry-run")
    for command in ("undelete", ROOM), ("backup", "restore", folder, "--user", ROOM):
        leaves_out(node, "that time: UID weekly", *command)
        check(booked() == ["new", "single"], command)
        ann.delete(path + "single.ics").ok()
    ann.delete(path + "new.ics").ok()
    node.ctl("undelete", ROOM, "--uid", "weekly")

    starts = {"taken": "20300114T090000Z", "first": "20300115T090000Z", "second": "20300115T093000Z"}
    with open(file, "w") as f:
        f.write(calendar("X-WR-CALNAME:Orchid", *(line for uid in starts for line in event(uid, start=starts[uid]).splitlines()[3:-1])))
    leaves_out(node, "already booked", "calendar", "import", file, "--user", ROOM, "--dry-run")
    check(booked() == ["weekly"], "--dry-run")
    leaves_out(node, "already booked", "calendar", "import", file, "--user", ROOM)
    check(booked() in (["first", "weekly"], ["second", "weekly"]), booked())
    check("Calendars and contacts are deleted" in node.ctl("user", "erase", ROOM, "--preview").stdout, "the preview of a removal")
    fails(node, "give --name", "room", "set", ROOM)
    node.ctl("room", "set", ROOM, "--capacity", "0")
    node.ctl("calendar", "import", file, "--user", ANN, "--into", "work")
    check("UID:taken" in ann.get(ann.calendars + "work/"), "--into with a NAME from calendar list")


def handover(node, bob):
    node.ctl("calendar", "share", ANN, BOB, "--calendar", "work", "--access", "busy")
    node.ctl("calendar", "share", ANN, BOB, "--calendar", "tasks", "--access", "write")
    before = ask(node, "calendar", "list", ANN)
    check("contacts were shared" in node.ctl("user", "leave", ANN, "--hand-to", BOB).stdout, "the handover is not reported")
    rows = ask(node, "calendar", "list", ANN)["collections"]
    check(len(rows) == 4 and all(row["write" if row["name"] == "tasks" else "read"] == [BOB] for row in rows), rows)
    book, = (href for href in bob.propfind(bob.addressbooks, "D:resourcetype", depth=1) if "shared" in href)
    check("Carol" in bob.get(book + "c.vcf"), "the leaver's contacts")
    node.ctl("user", "reinstate", ANN)
    check(ask(node, "calendar", "list", ANN) == before, "the earlier access after an undo")
    node.ctl("calendar", "unshare", ANN, BOB)


def user_restores(node, ann, bob, work, folder):
    unshared = collections(bob)
    node.ctl("calendar", "share", ANN, BOB)
    before, token, bobs = contents(ann), ann.sync(ann.calendar)[1], contents(bob)
    invitations = bob.items(bob.calendars + "inbox/")
    node.ctl("backup", "run", folder, "--plain")
    ann.delete(work).ok()
    ann.put(ann.contacts + "c.vcf", card("c", "Newer")).ok()
    node.ctl("backup", "restore", folder, "--user", ANN, "--mailbox", "INBOX")
    check(work not in collections(ann), "the restore of a mailbox brings a calendar")
    node.ctl("backup", "restore", folder, "--user", ANN)
    check(contents(ann)[work] == before[work] and "Newer" in ann.get(ann.contacts + "c.vcf"), "the restore of an existing user")
    check(ask(node, "undelete", ANN)["item_count"] == 0, "undelete duplicates what is restored")

    check("Existing meetings" in node.ctl("user", "rename", ANN, "new." + ANN, "--no-alias", "--preview").stdout, "the preview of a rename")
    node.ctl("user", "rename", ANN, "new." + ANN, "--no-alias", "--yes")
    check(Dav(node, "new." + ANN).sync(ann.calendar, token)[0] == {}, "URLs and tokens after a rename")
    node.ctl("user", "remove", "new." + ANN, "--yes")
    user_add(node, ANN)
    heir = Dav(node, ANN)
    check(len(collections(heir)) == 2 and not heir.items(heir.calendar) and collections(bob) == unshared, "a reused address inherits")
    check(heir.http("GET", ann.calendar + "m.ics").status in (403, 404), "the removed user's URL works")
    node.ctl("user", "remove", ANN, "--yes")
    node.ctl("backup", "restore", folder, "--user", ANN, "--into-new-account")
    check(contents(ann) == before and token_refused(ann, token), "the restore of a removed user")
    check(contents(bob) == bobs and bob.items(bob.calendars + "inbox/") == invitations, "the restore as a colleague sees it")
    return before, token


def restored_in_format_4(t):
    """That format re-creates a user without calendars and contacts. After the upgrade, a second restore brings them at their URLs."""
    source, folder = previous_cluster(t, nodes=1).nodes[0], os.path.join(t.dir, "old-backup")
    source.ctl("domain", "add", DOMAIN)
    user_add(source, ANN)
    ann = Dav(source, ANN)
    ann.put(ann.calendar + "a.ics", event("a")).ok()
    ann.put(ann.contacts + "c.vcf", card("c", "Original")).ok()
    calendar, expected = ann.calendar, contents(ann)
    source.ctl("backup", "run", folder)
    with in_format_of(t, "0.5.0") as node:
        node.ctl("domain", "add", DOMAIN)
        r = node.ctl("backup", "restore", folder, "--user", ANN, ok=False)
        check("were NOT restored" in r.stdout + r.stderr, r)
    ann = Dav(node, ANN)
    ann.put(ann.contacts + "early.vcf", card("early", "Early")).ok()
    node.ctl("backup", "restore", folder, "--user", ANN)
    check(contents(Dav(node, ANN))[calendar] == expected[calendar], "URLs and ETags in another cluster")
    check(ann.contacts + "early.vcf" in ann.items(ann.contacts), "a URL from before the second restore")
    node.ctl("user", "rename", ANN, BOB, "--no-alias", "--yes")
    node.ctl("backup", "restore", folder, "--user", ANN)
    twins = Dav(node, BOB), Dav(node, ANN)
    check([len(user.items(user.contacts)) for user in twins] == [2, 1], "two accounts from one original")


def run(t):
    cluster, folder = t.cluster(nodes=1, settings=["limits.password_cost=1"]), os.path.join(t.dir, "backup")
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    for user in ANN, BOB:
        user_add(node, user)
    ann, bob = Dav(node, ANN), Dav(node, BOB)
    work = fill(t, ann, bob)
    quota_and_undelete(node, ann, work)
    hold(node, bob)
    room(t, node, ann)
    handover(node, bob)
    before, token = user_restores(node, ann, bob, work, folder)
    cluster.verify()
    node.kill()
    shutil.rmtree(node.data)
    restore(cluster, node, folder)
    node.start()
    cluster.wait_well()
    check(contents(ann) == before and token_refused(ann, token), "the restore of the cluster")
    restored_in_format_4(t)
