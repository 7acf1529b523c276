"""Calendars that are shared with a list, the domain or a shared mailbox's members, and secret links to calendars."""
import json
import os

from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dav import ACCESS, Dav, event, hrefs, share
from support.dav_access import attempts, calendar_fill, received
from support.mailctl import ask, fails
from support.restore import restored_node
from support.users import user_add

OWN, OTHER = "example.org", "other.example"
ANN, BOB, CY, TEAM, INFO, ALL = (f"{name}@{OWN}" for name in ("ann", "bob", "cy", "team", "info", "*"))
EVE = f"eve@{OTHER}"


def names(client):
    return sorted(href.split("~")[-1].strip("/") for href in received(client, client.calendars))


def levels(w):
    """A member may do exactly what a single grantee may."""
    ann, bob = w.ann, w.bob
    bob.put(bob.calendar + "mine.ics", event("mine")).ok()
    for group, level in (ALL, "busy"), (TEAM, "read"), (TEAM, "write"), (TEAM, None):
        calendar_fill(ann, w.work)
        if level:  # otherwise, it is the namesake of a shared calendar
            share(ann, w.work, group, level).ok()
        path, seen = f"{bob.calendars}shared~{ann.principal.split('/')[-2]}~work/", b""
        same(received(bob, bob.calendars), [path] * bool(level), f"the home with {level}")
        for what, response, statuses in attempts(bob, path):
            same(response.status, statuses[[None, *ACCESS].index(level)], f"{level}: {what}")
            seen += response.body
        same((b"Surgery" in seen, b"Lunch" in seen), (False, level in ("read", "write")), f"what is seen with {level}")
        same((bob.delete(path).status, names(w.eve), w.eve.http("GET", w.work).status), (403 if level else 404, [], 404), level)
        if level:
            same([c.value(path if c is bob else w.work, "D:displayname").text for c in (ann, bob)], ["work", "Mine"], "own names")
            same(hrefs(ann.value(w.work, "CS:invite")), [f"mailto:{group}"], "CS:invite")
        if level == "write":
            bob.put(path + "m.ics", event("m", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{CY}")).ok()
            wait_for(lambda: w.cy.items(w.cy.calendar), 60, "a member's meeting invites nobody")
            unshared = event("unshared", f"ORGANIZER:mailto:{ANN}", f"ATTENDEE:mailto:{CY}")
            ann.put(ann.calendar + "u.ics", unshared).ok()
            check(bob.put(path + "u.ics", unshared).status in (403, 409), "a member takes a meeting out of another calendar")
            ann.delete(ann.calendar + "u.ics").ok()
        ann.delete(w.work).ok()
    check(f"calendar share {ANN} --calendar work {TEAM} --access write" in w.ctl("audit", ANN).stdout, "the share is not audited")


def membership(w):
    ann, bob, cy = w.ann, w.bob, w.cy
    calendar_fill(ann, w.work)
    share(ann, w.work, TEAM, "read").ok()
    same((names(bob), names(cy)), (["work"], []), "a member and another colleague")
    w.ctl("alias", "set", f"inner@{OWN}", CY, "--yes")
    same((names(bob), bob.http("GET", w.work).status, names(cy)), ([], 404, ["work"]), "after a change of members")
    ann.http("MOVE", w.work, None, {"Destination": ann.calendars + "moved/"}).ok()
    same(names(cy), ["moved"], "a renamed calendar")
    ann.http("MOVE", ann.calendars + "moved/", None, {"Destination": w.work}).ok()
    w.ctl("alias", "remove", TEAM, "--yes")
    wait_for(lambda: w.ctl("alias", "add", TEAM, BOB, CY, ok=False).returncode == 0, 60, "the address stays reserved")
    w.ctl("calendar", "share", ANN, TEAM, "--calendar", "tasks")
    same(names(cy), ["tasks"], "a later list at the address")
    w.ctl("alias", "set", TEAM, CY, "--senders", "members", "--yes")
    same([share(ann, w.work, group, "read").status for group in (TEAM, f"*@{OTHER}", f"team@{OTHER}", ANN)], [403] * 4, "refused groups")
    w.ctl("calendar", "unshare", ANN, TEAM)
    same(names(cy), [], "after calendar unshare")
    fails(w.node, "no such share", "calendar", "unshare", ANN, ALL)
    fails(w.node, "same domain", "calendar", "share", ANN, ALL, "--delegate")
    share(ann, w.work, ALL, "write").ok()
    w.ctl("settings", "set", "sharing.users", "no")
    same([share(ann, w.work, ALL, level).status for level in ("read", "write", None)], [200, 403, 200], "with sharing.users=no")
    w.ctl("settings", "set", "sharing.users", "yes")


def shared_mailbox(w):
    w.ctl("share", "create", INFO, BOB)
    w.ctl("calendar", "share", INFO, INFO, "--calendar", "default", "--access", "write")
    same(names(w.cy), [], "no member")
    w.ctl("share", "add", INFO, CY, "--read-only")
    same([c.put(received(c, c.calendars)[0] + "a.ics", event("a")).status for c in (w.cy, w.bob)], [403, 201], "the members' rights")
    w.ctl("share", "remove", INFO, BOB, CY, "--yes")
    same(names(w.bob), [], "a former member")


def limit(w):
    lists = [f"list{i}@{OWN}" for i in range(51)]
    w.ctl("apply", "-", text="".join(json.dumps({"alias": address, "targets": [ANN, "far@far.example"]}) + "\n" for address in lists))
    for address in lists[:50]:
        for path in w.cy.calendar, w.cy.calendars + "tasks/":
            share(w.cy, path, address, "read").ok()
    fails(w.node, "100 shares", "calendar", "share", CY, lists[50])
    for owner, address in (w.cy, lists[0]), (w.cy, BOB), (w.bob, lists[50]):
        share(owner, owner.calendar, address, "busy").ok()
    share(w.cy, w.cy.calendar, BOB, None).ok()
    w.ctl("alias", "remove", lists[1], "--yes")
    share(w.cy, w.cy.calendar, lists[50], "read").ok()


def link_add(w, user, *words):
    return ask(w.node, "calendar", "link", "add", user, *words)["path"]


def links(w):
    get, api = lambda path, **headers: w.anybody.http("GET", path, None, headers), Api(w.node)
    fails(w.node, "sharing.links", "calendar", "link", "add", ANN)
    w.ctl("settings", "set", "sharing.links", "yes")
    fails(w.node, "no such calendar", "calendar", "link", "add", ANN, "--calendar", "inbox")
    for uid in "large", "larger":  # more than one piece of a response
        w.ann.put(f"{w.work}{uid}.ics", event(uid, "ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:guest@far.example", f"ATTENDEE:mailto:{ANN}",
                                              "DESCRIPTION:" + "x" * 140000, "BEGIN:VALARM", "TRIGGER:-PT5M", "END:VALARM")).ok()
    api.login(ANN, PASSWORD)
    replaced, read, busy = (api.call("calendar link add", user=ANN, calendar="work", access=a)["path"] for a in ("read", "read", "busy"))
    for path in read, busy:
        body = get(path).ok().body.decode()
        same((body.count("BEGIN:VEVENT"), [word for word in ("Lunch", "Surgery", "mailto", "VALARM") if word in body]),
             (5, ["Lunch"] * (path == read)), "the content of a link")
    answer = f"ATTENDEE;PARTSTAT=DECLINED:mailto:{ANN}"
    once = event("series", "RECURRENCE-ID:20300114T090000Z", answer, start="20300114T110000Z")
    series = event("series", "RRULE:FREQ=WEEKLY", f"ATTENDEE;PARTSTAT=DECLINED:mailto:{BOB}")
    w.ann.put(w.work + "series.ics", series.replace("END:VCALENDAR\r\n", once[once.index("BEGIN:VEVENT"):])).ok()
    w.ann.put(w.work + "declined.ics", event("declined", answer)).ok()
    for path in read, busy:
        body = get(path).ok().body.decode()
        same([body.count(text) for text in ("UID:declined", "UID:series", "EXDATE:20300114T090000Z")], [0, 1, 1], "declined meetings")
    share(w.ann, w.work, BOB, "busy").ok()
    check(b"TRANSP:TRANSPARENT" in w.bob.http("GET", w.work).ok().body, "a colleague sees a declined meeting as busy time")
    share(w.ann, w.work, BOB, None).ok()
    head = w.anybody.http("HEAD", read).ok()
    same((head.body, get(read, **{"If-None-Match": head.headers["ETag"]}).status), (b"", 304), "an unchanged calendar")
    w.ann.delete(w.work + "large.ics").ok()
    same(get(read, **{"If-None-Match": head.headers["ETag"]}).status, 200, "a changed calendar")
    same([get(path).status for path in (replaced, busy.replace("-1-", "-2-"), read + "/open.ics", "/dav/links/")], [404] * 4, "wrong links")
    same([w.anybody.http(method, read).status for method in ("PUT", "DELETE", "PROPFIND")], [405] * 3, "other methods")
    for off, on in (("settings set sharing.links no", "settings set sharing.links yes"), (f"user lock {ANN} --yes", f"user unlock {ANN}"),
                    (f"domain suspend {OWN} --yes", f"domain resume {OWN}")):
        for command, status in (off, 404), (on, 200):
            w.ctl(*command.split())
            same(get(busy).status, status, command)
    w.ctl("calendar", "link", "remove", ANN, "--access", "busy")
    same((get(busy).status, get(read).status, len(ask(w.node, "calendar", "link", "list", ANN)["links"])), (404, 200, 1), "revoking")
    with open(w.node.log) as log:
        check(read[-30:] not in log.read() + w.ctl("audit").stdout, "a link is logged")
    left = link_add(w, CY)
    w.ctl("user", "leave", CY, "--yes")
    w.ctl("user", "reinstate", CY)
    same((get(left).status, get(link_add(w, INFO)).status), (404, 200), "the links of a leaver and a shared mailbox")
    return read


def life_cycle(t, w, link):
    folder = os.path.join(t.dir, "backup")
    for name in "work", "default":
        w.ctl("calendar", "share", ANN, ALL, "--calendar", name)
    user_add(w.node, f"dee@{OWN}")
    dee, kept = Dav(w.node, f"dee@{OWN}"), link_add(w, BOB)
    same(names(dee), ["default", "work"], "a later user")
    same([r["detail"] for r in ask(w.node, "user", "references", ANN)["references"] if r["name"] == ALL], ["default", "work"], "references")
    w.ctl("backup", "run", folder, "--plain")
    w.ctl("calendar", "unshare", ANN, ALL, "--calendar", "default")
    w.ctl("user", "remove", ANN, "--yes")
    same(names(dee), [], "a removed owner")
    w.ctl("backup", "restore", folder, "--user", ANN, "--into-new-account")
    same((names(dee), ask(w.node, "calendar", "link", "list", ANN)["links"]), (["work"], []), "a restored owner")
    same(w.anybody.http("GET", link).status, 404, "a restored owner's link")
    link = link_add(w, ANN)
    w.ctl("user", "rename", ANN, f"tan@{OWN}", "--yes")
    w.ctl("calendar", "share", f"tan@{OWN}", TEAM, "--calendar", "tasks")
    w.ctl("alias", "set", TEAM, f"dee@{OWN}", "--yes")
    w.ctl("domain", "rename", OWN, "new.example", "--yes")
    same((names(dee), w.anybody.http("GET", link).status), (["tasks", "work"], 200), "after renames")
    removed = ask(w.node, "user", "secure", "tan@new.example", "--yes")["removed"]
    same(sorted(r["kind"] for r in removed), ["calendar-group-share"] * 2 + ["calendar-link"], "user secure")
    w.ctl("user", "unlock", "tan@new.example")
    same((names(dee), w.anybody.http("GET", link).status, w.anybody.http("GET", kept).status), ([], 404, 200), "after user secure")
    w.cluster.verify()
    restored_node(w.cluster, folder)
    same((names(dee), w.anybody.http("GET", kept).status), (["default", "work"], 404), "a restored cluster")


def holidays(t):
    """The guide's example."""
    node = t.cluster(nodes=1).nodes[0]
    node.ctl("domain", "add", "firm.example")
    for name in "hr", "ann":
        user_add(node, f"{name}@firm.example")
    node.ctl("calendar", "import", "-", "--user", "hr@firm.example", "--into", "Holidays", text=event("day", summary="Deepavali"))
    name, = (c["name"] for c in ask(node, "calendar", "list", "hr@firm.example")["collections"] if c["display_name"] == "Holidays")
    node.ctl("calendar", "share", "hr@firm.example", "*@firm.example", "--calendar", name)
    ann = Dav(node, "ann@firm.example")
    check("Deepavali" in ann.get(*received(ann, ann.calendars)), "the holidays")


class World:
    def __init__(self, t):
        self.cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
        self.node = self.cluster.nodes[0]
        self.ctl = self.node.ctl
        for domain in OWN, OTHER:
            self.ctl("domain", "add", domain)
        for user in ANN, BOB, CY, EVE:
            user_add(self.node, user)
        self.ctl("alias", "add", f"inner@{OWN}", BOB)
        for domain in OWN, OTHER:
            self.ctl("alias", "add", f"team@{domain}", f"inner@{OWN}", EVE)
        self.ann, self.bob, self.cy, self.eve = (Dav(self.node, user) for user in (ANN, BOB, CY, EVE))
        self.anybody, self.work = Dav(self.node), self.ann.calendars + "work/"


def run(t):
    w = World(t)
    for step in levels, membership, shared_mailbox, limit:
        step(w)
        t.say(step.__name__.replace("_", " "))
    life_cycle(t, w, links(w))
    holidays(t)
