"""Who may see and change what over CalDAV and CardDAV: shares, delegates, private events, busy times, principals and the directory."""
import json
import re
from xml.etree import ElementTree

from support.checks import same
from support.cluster import check
from support.dav import ACCESS, NAMESPACES, Dav, calendar, card, event, hrefs, name_of, prop, refusal, share
from support.dav_access import DAY, PRIVATE, attempts, calendar_fill, query, received, sync_request
from support.mailctl import ask, fails
from support.users import HASH, user_add

OWN, OTHER = "example.org", "other.example"
ANN, BOB, CY, ROOM = (f"{name}@{OWN}" for name in ("ann", "bob", "cy", "orchid"))
EVE = f"eve@{OTHER}"


def delegate(client, principal, level, *members):
    value = "<D:group-member-set>" + "".join(f"<D:href>{m.principal}</D:href>" for m in members) + "</D:group-member-set>"
    return client.proppatch(f"{principal}calendar-proxy-{level}/", value)["D:group-member-set"]


def summary_has(text):
    return query(f'<C:prop-filter name="SUMMARY"><C:text-match>{text}</C:text-match></C:prop-filter>')


def matrix(w):
    ann, work = w.ann, w.ann.calendars + "work/"
    for client in w.bob, w.eve:
        client.put(client.calendar + "mine.ics", event("mine")).ok()
    cases = [(w.eve, None, "owner's"), (w.eve, None, "own"),
             *((w.bob, level, url) for level in (None, *ACCESS) for url in ("owner's", "own")),
             (w.bob, "read", "delegate"), (w.bob, "write", "delegate")]
    for client, level, how in cases:
        calendar_fill(ann, work)
        if how == "delegate":
            same(delegate(ann, ann.principal, level, client), 200, "delegating")
        elif level:
            share(ann, work, BOB, level).ok()
        own = f"{client.calendars}shared~{ann.principal.split('/')[-2]}~work/"
        path, case, seen = own if how == "own" else work, f"{client.principal} with {level} ({how})", b""
        same(own in received(client, client.calendars), bool(level), f"{case}: listed")
        if level:
            for body, n in [(summary_has("Surg"), 0), (summary_has("Lunch"), level != "busy"),
                            (query('<C:comp-filter name="VALARM"/>'), 0), (query(DAY), 3)]:
                same(len(client.report(path, body)), n, f"{case}: {body}")
            privileges = {name_of(p[0]) for p in client.value(path, "D:current-user-privilege-set")}
            same(("D:read" in privileges, "D:write" in privileges, client.value(path, "D:acl")),
                 (level != "busy", level == "write", 403), case)
            check(client.principal in hrefs(ann.value(work, "D:acl")) or how == "delegate", f"{case}: not in the ACL")
        for what, response, statuses in attempts(client, path):
            same(response.status, statuses[[None, *ACCESS].index(level)], f"{case}: {what}")
            seen += response.body
        same((b"Surgery" in seen, b"Lunch" in seen, b"RRULE:FREQ=WEEKLY" in seen), (False, level in ("read", "write"), bool(level)), case)
        same(client.http("MKCALENDAR", ann.calendars + "more/").status == 201, (level, how) == ("write", "delegate"), f"{case}: MKCALENDAR")
        same(client.delete(path).status, 404 if not level else 204 if how == "own" else 403, f"{case}: DELETE of the calendar")
        same((ann.get(work + "private.ics"), ann.value(work, "D:displayname").text), (PRIVATE, "work"), f"{case}: the owner's data")
        ann.delete(work).ok()


def delegates(w):
    ann, bob = w.ann, w.bob
    same(delegate(ann, ann.principal, "write", bob), 200, "delegating")
    same([hrefs(bob.value(bob.principal, f"CS:calendar-proxy-{level}-for")) for level in ("read", "write")], [[], [ann.principal]],
         "proxy-for")
    same(list(bob.report("/dav/principals/", "<D:principal-match><D:self/></D:principal-match>", 0)),
         [bob.principal, ann.principal + "calendar-proxy-write/"], "principal-match")
    same((delegate(bob, ann.principal, "write", w.cy), delegate(ann, ann.principal, "read", w.eve)), (403, 403), "forbidden delegates")
    same(bob.http("GET", ann.contacts).status, 404, "a delegate and contacts")
    for uid, summary, kind in ("a", "Surgery", "PRIVATE"), ("b", "Lunch", "PUBLIC"):
        w.cy.put(f"{w.cy.calendar}{uid}.ics",
                 event(uid, f"CLASS:{kind}", f"ORGANIZER:mailto:{CY}", f"ATTENDEE:mailto:{ANN}", summary=summary)).ok()
        w.cy.delete(f"{w.cy.calendar}{uid}.ics").ok()
    for href in ann.items(ann.calendar):
        ann.delete(href).ok()
    inbox = [re.findall("Surgery|Lunch", "".join(c.items(ann.calendars + "inbox/").values())) for c in (ann, bob)]
    same([set(words) for words in inbox], [{"Surgery", "Lunch"}, {"Lunch"}], "the inbox")
    delegate(ann, ann.principal, "write")
    same(bob.http("GET", ann.calendars + "inbox/").status, 404, "a former delegate")


def changing_access(w):
    ann, bob, work = w.ann, w.bob, w.ann.calendars + "work/"
    calendar_fill(ann, work)
    token, etags = None, set()
    for level in "read", "busy", "write":
        share(ann, work, BOB, level).ok()
        if token:
            same(refusal(bob.xml("REPORT", work, sync_request(token))), (403, "D:valid-sync-token"), f"an earlier token with {level}")
        items, token, _ = bob.sync(work)
        now = {items[work + "open.ics"]["D:getetag"].text}
        check(now != etags and not bob.sync(work, token)[0], f"the ETag or token with {level}")
        etags = now
    ann.put(work + "open.ics", event("open", "CLASS:CONFIDENTIAL", summary="Lunch")).ok()
    same(list(bob.sync(work, token)[0]), [work + "open.ics"], "an event that becomes private")
    check("Lunch" not in bob.get(work + "open.ics"), "a confidential event is readable")
    same(hrefs(ann.value(work, "CS:invite")), [f"mailto:{BOB}"], "CS:invite")
    check(bob.principal in ann.report(work, "<D:acl-principal-prop-set/>", 0), "acl-principal-prop-set")
    same([name_of(p[0][0]) for p in ann.value(work, "D:supported-privilege-set")], ["D:all"], "the tree of privileges")
    w.node.ctl("settings", "set", "sharing.users", "no")
    same([share(ann, work, user, "read").status for user in (CY, BOB)], [403, 200], "with sharing.users=no")
    w.node.ctl("settings", "set", "sharing.users", "yes")
    check(f"calendar share {ANN} --calendar work {BOB} --access busy" in w.node.ctl("audit", ANN).stdout, "the share is not audited")

    ann.put(ann.contacts + "a.vcf", card("a", "Dee")).ok()
    same(share(ann, ann.contacts, BOB, "busy").status, 403, "busy times of contacts")
    for level, status in ("read", 403), ("write", 201):
        share(ann, ann.contacts, BOB, level).ok()
        book, = received(bob, bob.addressbooks)
        same((len(bob.items(book)), bob.put(book + "b.vcf", card("b", "Fay")).status), (1, status), f"contacts with {level}")
    w.node.ctl("calendar", "unshare", ANN, BOB)
    same(received(bob, bob.calendars) + received(bob, bob.addressbooks), [], "after calendar unshare")


def periods(text):
    return re.findall(r"FBTYPE=([\w-]+):20300107T(\d\d)0000Z/20300107T(\d\d)", text)


def outbox_ask(client, organizer, *addresses, mask=""):
    """For each address its periods, or the status of a failure."""
    request = calendar("METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:ask", "DTSTART:20300107T000000Z", "DTEND:20300108T000000Z",
                       f"ORGANIZER:mailto:{organizer}", *(f"ATTENDEE:mailto:{a}" for a in addresses), f"X-CALENDARSERVER-MASK-UID:{mask}",
                       "END:VFREEBUSY")
    body = client.http("POST", client.calendars + "outbox/", request.encode(), {"Content-Type": "text/calendar"}).ok().body
    texts = [[row.findtext(name, None, NAMESPACES) for name in ("C:calendar-data", "C:request-status")]
             for row in ElementTree.fromstring(body)]
    return [periods(text) if text else status[:3] for text, status in texts]


def busy_times(w):
    ann, work, report = w.ann, w.ann.calendars + "work/", f"<C:free-busy-query>{DAY}</C:free-busy-query>"
    invited = ("ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:far@far.example", f"ATTENDEE;PARTSTAT=%s:mailto:{ANN}")
    for hour, lines in [(10, ()), (16, ["TRANSP:TRANSPARENT"]), (18, [invited[0], invited[1] % "DECLINED"]),
                        (20, [invited[0], invited[1] % "NEEDS-ACTION"])]:
        ann.put(f"{ann.calendar}{hour}.ics", event(hour, *lines, start=f"20300107T{hour}0000Z")).ok()
    w.node.ctl("alias", "add", f"tan@{OWN}", ANN)
    w.node.ctl("alias", "add", f"both@{OWN}", ANN, CY)
    same(hrefs(ann.value(ann.principal, "C:calendar-user-address-set")), [f"mailto:{ANN}", f"mailto:tan@{OWN}"], "calendar addresses")
    busy = [("BUSY", "09", "11"), ("BUSY", "14", "15"), ("BUSY-TENTATIVE", "20", "21")]
    same(outbox_ask(w.bob, BOB, ANN, f"Tan@{OWN}", ROOM, f"both@{OWN}", EVE, f"none@{OTHER}"),
         [busy, busy, [], busy, "3.7", "3.7"], "busy times")
    same(outbox_ask(ann, ANN, ANN, mask="private") + outbox_ask(w.bob, BOB, ANN, mask="private"), [busy[::2], busy], "a masked event")
    same(periods(w.bob.xml("REPORT", work, report).ok().body.decode()), [("BUSY", "09", "10"), busy[1]], "a colleague's report")
    same(w.eve.xml("REPORT", work, report).status, 404, "another customer's report")
    w.cy.put(w.cy.calendar + "often.ics", event("often", "RRULE:FREQ=HOURLY", start="20290101T000000Z", duration="PT5M")).ok()
    decades = w.bob.xml("REPORT", w.cy.calendar, report.replace("20300108", "20500108")).ok().body
    check(b"TENTATIVE:20300107T000000Z/20500108T000000Z" in decades, f"more instances than an answer may have: {decades[:500]}")
    ann.proppatch(work, "<C:schedule-calendar-transp><C:transparent/></C:schedule-calendar-transp>")
    same((outbox_ask(w.bob, BOB, ANN), w.bob.xml("REPORT", work, report).status), ([[("BUSY", "10", "11"), busy[2]]], 404),
         "a transparent calendar")


def busy_lists(w):
    team, far = f"team@{OWN}", f"team@{OTHER}"
    w.bob.put(w.bob.calendar + "late.ics", event("late", start="20300107T220000Z")).ok()
    for address in team, far:
        w.node.ctl("alias", "add", address, f"tan@{OWN}", BOB, EVE, "far@far.example")
    busy = [("BUSY", "09", "11"), ("BUSY-TENTATIVE", "20", "21"), ("BUSY", "22", "23")]
    same([sorted(row, key=lambda p: p[1]) for row in outbox_ask(w.cy, CY, team)], [busy], "the colleagues in a list")
    same(outbox_ask(w.cy, CY, far) + outbox_ask(w.eve, EVE, team), ["3.7"] * 2, "another domain's list")
    same(outbox_ask(w.cy, CY, *[team] * 34, BOB)[-2:], ["3.1", [("BUSY", "09", "10"), busy[2]]], "more members than a request may have")
    w.node.ctl("alias", "set", team, "--senders", "members")
    same((outbox_ask(w.cy, CY, team), len(outbox_ask(w.bob, BOB, team)[0])), (["3.7"], 3), "a list for its members")


def search(client, name, text):
    body = (f"<D:principal-property-search><D:property-search>{prop(name)}<D:match>{text}</D:match></D:property-search>"
            f"{prop('D:displayname')}</D:principal-property-search>")
    return [p["D:displayname"].text for p in client.report("/dav/principals/", body, 0).values()]


def principals(w):
    bob = w.bob
    same(search(bob, "C:calendar-user-address-set", "@"), [ANN, BOB, CY, "Orchid"], "all principals")
    same(search(bob, "C:calendar-user-type", "ROOM") + search(bob, "D:displayname", "oRCH") + search(w.eve, "D:displayname", ""),
         ["Orchid", "Orchid", EVE], "searches")
    tokens = ('<CS:calendarserver-principal-search context="user"><CS:search-token>c</CS:search-token>'
              "</CS:calendarserver-principal-search>")
    same(list(bob.report("/dav/principals/", tokens, 0)), [w.cy.principal], "Apple's search")
    check(b"displayname" in bob.xml("REPORT", "/dav/principals/", "<D:principal-search-property-set/>").ok().body, "searchable properties")
    answers = [[(r.status, r.body) for r in [share(w.eve, w.eve.calendar, user, "read"), *(
        w.eve.http(method, f"/dav/{tree}/{user}/{rest}") for tree in ("principals", "calendars", "addressbooks") for rest in ("",
                                                                                                                              "default/")
        for method in ("PROPFIND", "GET", "PUT", "POST", "MKCOL", "DELETE", "COPY"))]] for user in (ANN, f"none@{OWN}")]
    same(*answers, "another customer can tell who exists")
    w.node.ctl("settings", "set", "jmap.principals", "no")
    same((search(bob, "D:displayname", ""), outbox_ask(bob, BOB, ANN), len(bob.items(bob.addressbooks + "directory/"))),
         ([BOB, "Orchid"], ["3.7"], 2), "with jmap.principals=no")
    w.node.ctl("settings", "set", "jmap.principals", "yes")


def directory(w):
    """A client that follows tokens from node to node, one change at a time, has the present cards."""
    bob, dee, cards, token = w.bob, f"dee@{OWN}", {}, ""
    path, = hrefs(bob.value(bob.principal, "CR:directory-gateway"))
    user_add(w.node, dee)
    for i, (command, changed, listed) in enumerate([
            ("user list", 5, 5), (f"user name {dee} Dee", 1, 5), (f"user quota {dee} 1G", 0, 5), (f"user name {EVE} Eve", 0, 5),
            (f"user leave {dee} --yes", 1, 4), (f"user reinstate {dee}", 1, 5), (f"user lock {dee} --refuse-mail --yes", 1, 4),
            (f"user unlock {dee}", 1, 5),
            (f"user rename {dee} dee@{OTHER} --yes", 1, 4), (f"user rename dee@{OTHER} di@{OWN} --yes", 1, 5),
            (f"room add lily@{OWN}", 1, 6), (f"room remove lily@{OWN} --yes", 1, 5)]):
        w.node.ctl(*command.split())
        client, has_more, n = bob.on(w.nodes[i % len(w.nodes)]), True, 0
        same(client.value(path, "CS:getctag").text != token, changed > 0, f"the ctag after {command}")
        while has_more:
            changes, token, has_more = client.sync(path, token, 1, ["CR:address-data"])
            cards.update({href: p != 404 and p["CR:address-data"].text for href, p in changes.items()})
            n += len(changes)
        present = bob.items(path)
        same((n, len(present), {href: text for href, text in cards.items() if text}), (changed, listed, present), command)
    one = next(iter(present))
    lookup = '<CR:filter><CR:prop-filter name="FN"><CR:text-match>orch</CR:text-match></CR:prop-filter></CR:filter>'
    same(len(bob.report(path, f"<CR:addressbook-query>{prop('CR:address-data')}{lookup}</CR:addressbook-query>")), 1, "a lookup")
    same([r.status for r in (bob.delete(one), bob.put(one, card("x", "X")), bob.delete(path), share(bob, path, CY, "read"))],
         [403] * 4, "writes")
    same(w.eve.http("GET", one.replace(bob.addressbooks, w.eve.addressbooks)).status, 404, "another customer's card")
    w.node.ctl("apply", "-", text="".join(json.dumps({"user": f"u{i}@{OWN}", "hash": HASH, "name": "U"}) + "\n" for i in range(300)))
    same(refusal(bob.xml("REPORT", path, sync_request(token))), (403, "D:valid-sync-token"), "a token that is older than the log")
    same((len(bob.items(path)), len(bob.propfind(path, "D:getetag", depth=1))), (305, 306), "several batches")


def administration(w):
    node, ann = w.node, w.ann
    node.ctl("room", "set", ROOM, "--booking", "manual")
    line, = (json.loads(line) for line in node.ctl("export").stdout.splitlines() if ROOM in line)
    same(line["room"], {"booking": "manual", "capacity": 8, "max_minutes": 0}, "export")
    node.ctl("apply", "-", text=json.dumps({**line, "room": {"max_minutes": 90}}))
    same(ask(node, "room", "list")["rooms"],
         [{"address": ROOM, "name": "Orchid", "booking": "auto", "capacity": 0, "max_minutes": 90}], "apply")
    fails(node, "no such room", "room", "remove", ANN, "--yes")
    fails(node, "same domain", "calendar", "share", ANN, EVE)
    for member in BOB, CY:
        node.ctl("calendar", "share", ANN, member, "--calendar", "default")
    node.ctl("user", "rename", CY, f"cy@{OTHER}", "--yes")
    same(Dav(node, f"cy@{OTHER}").http("GET", ann.calendar).status, 404, "a grantee who has moved to another domain")
    same([(r["kind"], r["name"]) for r in ask(node, "user", "secure", ANN, "--yes")["removed"]], [("calendar-share", BOB)], "user secure")
    same(w.bob.http("GET", ann.calendar).status, 404, "after user secure")
    node.ctl("user", "leave", ANN, "--yes")
    node.ctl("calendar", "share", ANN, BOB)
    check("Meeting" in w.bob.get(received(w.bob, w.bob.calendars)[0]), "a leaver's calendar is not readable")


class World:
    def __init__(self, t):
        self.nodes = t.cluster(settings=["limits.password_cost=1"]).nodes
        self.node = self.nodes[0]
        for domain in OWN, OTHER:
            self.node.ctl("domain", "add", domain)
        for user in ANN, BOB, CY, EVE:
            user_add(self.node, user)
        self.node.ctl("room", "add", ROOM, "--name", "Orchid", "--capacity", "8")
        self.ann, self.bob, self.cy, self.eve = (Dav(self.nodes[i % 3], user) for i, user in enumerate((ANN, BOB, CY, EVE)))


def run(t):
    w = World(t)
    for step in matrix, delegates, changing_access, busy_times, busy_lists, principals, directory, administration:
        step(w)
        t.say(step.__name__.replace("_", " "))
