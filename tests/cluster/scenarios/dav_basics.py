"""The core of CalDAV and CardDAV: discovery, items, collections, reports, large answers, logins, and an outage."""
import contextlib
import gzip
import json
import socket
import time

from support.addresses import ANN, BOB
from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.credentials import Provider
from support.dav import ZONE, Dav, calendar, card, document, event, hrefs, made, multistatus, name_of, prop, refusal, sync_body
from support.jmap import Response

EVE = "eve@example.net"
MONDAY = 'start="20300107T000000Z" end="20300108T000000Z"'


def names(listing):
    return sorted(href.rstrip("/").rpartition("/")[2] for href in listing)


def discovery(ann):
    nobody = Dav(ann.node)
    for path in "/.well-known/caldav", "/.well-known/carddav":
        same(nobody.http("PROPFIND", path).headers["Location"], "/dav/", path)
    check("calendar-access" in nobody.http("OPTIONS", "/").headers["DAV"], "OPTIONS")
    for path in "/", "/dav", "/principals/", f"/dav/calendars/{ANN.upper()}/default":
        same(hrefs(ann.value(path, "D:current-user-principal")), [ann.principal], path)
    home = ann.propfind(ann.calendars, "D:resourcetype", "D:unknown", depth=1, headers={"Prefer": "return=minimal, depth-noroot"})
    same(names(home), ["default", "inbox", "outbox", "tasks"], "the ready-made collections")
    same(ann.value(ann.calendar, "C:supported-rscale-set"), 404, "RSCALE, which libical gets wrong, is not advertised")
    same({name: list(map(name_of, p)) for name, p in home[ann.calendar].items()}, {"D:resourcetype": ["D:collection", "C:calendar"]},
         "the type")
    same(refusal(ann.http("PROPFIND", ann.calendars, None, {"Depth": "infinity"})), (403, "D:propfind-finite-depth"), "infinity")
    for body, status in ((b'<!DOCTYPE p [<!ENTITY e "x">]><propfind xmlns="DAV:"><allprop/></propfind>', 400), (b"<a>" * 99, 413),
                         (document(f"<D:propfind>{prop(*(f'p{i}' for i in range(200)))}</D:propfind>"), 413)):
        same(ann.http("PROPFIND", "/dav/", body).status, status, body[:30])


def items(ann, other):
    path, text = ann.calendar + "a%20b%2F%C3%A9@.ics", event("a", 'X-ODD;x="1":<script>&]]>\r\n\t陈')
    etag = ann.put(path, text, {"If-None-Match": "*"}).ok().headers["ETag"]
    got = other.http("GET", path)
    same((got.body.decode(), got.headers["ETag"], other.items(ann.calendar)), (text, etag, {path: text}), "on another node")
    check("sandbox" in got.headers["Content-Security-Policy"], "an item may run as a page")
    same(ann.http("HEAD", path).headers["Content-Length"], str(len(got.body)), "HEAD")
    for field in {"If-None-Match": etag}, {"If-Modified-Since": got.headers["Last-Modified"]}:
        same(ann.http("GET", path, None, field).status, 304, field)
    for field in {"If-None-Match": "*"}, {"If-Match": '"x"'}, {"If": f"(Not [{etag}])"}, {"If": f"<{ann.calendar}> (<data:,x>)"}:
        same((ann.put(path, text, field).status, ann.delete(path, field).status), (412, 412), field)
    same(ann.put(path, text, {"If": f'(["x"]) ([{etag}])', "Prefer": "return=representation"}).body.decode(), text, "a representation")
    racers = [dav.send("PUT", path, event("a", summary=i).encode(), {"If-Match": etag}) for i, dav in enumerate([ann, other] * 2)]
    same(sorted(Response(racer.getresponse()).status for racer in racers), [204, 412, 412, 412], "a race")
    for to, body, expected in ((ann.calendar + "b", event("a"), (409, "C:no-uid-conflict")), (path, event("b"), (409, "C:no-uid-conflict")),
                               (path, "<html>", (403, "C:valid-calendar-data")), (ann.contacts + "b", "", (403, "CR:valid-address-data")),
                               (path, event("a", "X:" + "x" * 2**20), (403, "C:max-resource-size")),
                               (ann.calendars + "tasks/b", event("b"), (403, "C:supported-calendar-component")),
                               (ann.calendars + "inbox/b", event("b"), (403, None)), (ann.calendars + "none/b", event("b"), (409, None)),
                               (ann.calendar + "%00", event("b"), (409, None))):
        same(refusal(ann.put(to, body)), expected, f"PUT {to}")
    copy = made(ann, "copies") + "c.ics"
    for method, source, to, overwrite, status in (("COPY", path, copy, "F", 201), ("MOVE", path, copy, "F", 412),
                                                  ("MOVE", path, path, "T", 403),
                                                  ("MOVE", path, copy, "T", 204), ("COPY", copy, path[:-1], "T", 201),
                                                  ("COPY", copy, copy + "2", "T", 409), ("MOVE", copy, copy + "2", "T", 201)):
        same(ann.http(method, source, None, {"Destination": "https://localhost" + to, "Overwrite": overwrite}).status, status, (method, to))
    same([ann.delete(p).status for p in (path, copy, copy + "2")], [404, 404, 204], "DELETE")
    posts = [ann.http("POST", ann.calendar, event("p").encode(), {"Content-Type": kind}) for kind in ("text/plain", "text/calendar")]
    same((posts[0].status, ann.get(posts[1].ok().headers["Location"])), (415, event("p")), "POST")
    same(ann.http("COPY", posts[1].headers["Location"], None, {"Destination": copy}).headers["Location"], copy, "the place of a copy")
    same(refusal(ann.http("MOVE", path[:-1], None, {"Destination": copy})), (409, "C:no-uid-conflict"), "onto another UID")


def collections(ann):
    path = made(ann, "work", "<D:displayname>R&amp;D</D:displayname>",
                '<C:supported-calendar-component-set><C:comp name="VTODO"/></C:supported-calendar-component-set>')
    same([c.get("name") for c in ann.value(path, "C:supported-calendar-component-set")], ["VTODO"], "components")
    same(refusal(ann.http("MKCALENDAR", path)), (403, "D:resource-must-be-null"), "twice")
    same(ann.http("MKCOL", path).status, 405, "twice, by MKCOL")
    same(refusal(ann.http("MKCALENDAR", path + "in/")), (403, "C:calendar-collection-location-ok"), "nested")
    same(ann.proppatch(path, "D:getetag", remove=["D:displayname"]), {"D:getetag": 403, "D:displayname": 424}, "a protected property")
    ann.proppatch(path, '<x xmlns="urn:x">a<y z="1"/>b</x>')
    found = ann.propfind(path)[path]
    same((found["D:displayname"].text, [(y.tag, y.attrib, y.tail) for y in found["{urn:x}x"]]),
         ("R&D", [("{urn:x}y", {"z": "1"}, "b")]), "allprop")
    ann.http("MOVE", path, None, {"Destination": ann.calendars + "moved/"}).ok()
    same([ann.delete(p).status for p in (path, ann.calendars + "moved/", ann.calendar, ann.calendars)], [404, 204, 403, 403], "DELETE")
    body = f"<D:mkcol><D:set>{prop('<D:resourcetype><D:collection/><CR:addressbook/></D:resourcetype>')}</D:set></D:mkcol>"
    same([ann.xml("MKCOL", home + "book/", body).status for home in (ann.calendars, ann.addressbooks)], [403, 201], "MKCOL")
    body = '<D:expand-property><D:property name="owner"><D:property name="displayname"/></D:property></D:expand-property>'
    same(ann.report(ann.calendar, body, 0)[ann.calendar]["D:owner"].findtext(".//{DAV:}displayname"), ANN, "expand-property")


def queries(ann):
    def query(test, data="D:getetag"):
        return ann.xml("REPORT", path, f'<C:calendar-query>{prop(data)}<C:filter><C:comp-filter name="VCALENDAR">'
                       f'<C:comp-filter name="VEVENT">{test}</C:comp-filter></C:comp-filter></C:filter></C:calendar-query>')
    path = made(ann, "queries", f"<C:calendar-timezone>{calendar(*ZONE)}</C:calendar-timezone>")
    for uid, start, *lines in (("floating", "20300108T060000"), ("mondays", "20291231T090000Z", "RRULE:FREQ=WEEKLY"),
                               ("tuesdays", "20300101T090000Z", "RRULE:FREQ=WEEKLY", "LOCATION:Lab")):
        ann.put(path + uid, event(uid, *lines, start=start)).ok()
    ann.put(path + "task", event("task", kind="VTODO")).ok()
    for test, expected in (("", "floating mondays tuesdays"), (f"<C:time-range {MONDAY}/>", "floating mondays"),
                           ('<C:prop-filter name="UID"><C:text-match>DAYS</C:text-match></C:prop-filter>', "mondays tuesdays"),
                           ('<C:prop-filter name="UID"><C:text-match negate-condition="yes">days</C:text-match></C:prop-filter>',
                            "floating"),
                           ('<C:prop-filter name="LOCATION"><C:text-match>lab</C:text-match></C:prop-filter>', "tuesdays")):
        same(names(multistatus(query(test))), expected.split(), test)
    same(refusal(query('<C:time-range start="soon"/>')), (403, "C:valid-filter"), "a malformed range")
    for attribute in 'content-type="text/calendar+json"', 'version="1.0"':
        same(refusal(query("", f"<C:calendar-data {attribute}/>")), (403, "C:supported-calendar-data"), attribute)
    check(b"RECURRENCE-ID:20300107T090000Z" in query("", f"<C:calendar-data><C:expand {MONDAY}/></C:calendar-data>").body, "expand")
    same([ann.get(path).count(f"BEGIN:{kind}") for kind in ("VCALENDAR", "VEVENT", "VTODO")], [1, 3, 1], "the calendar as a file")
    for uid, name in enumerate(["Éva", "Évariste", "Zoe"]):
        ann.put(f"{ann.contacts}{uid}", card(uid, name, "NOTE:long", version="4.0")).ok()
    body = ('<CR:addressbook-query><D:prop><CR:address-data><CR:prop name="FN"/></CR:address-data></D:prop>'
            '<CR:filter><CR:prop-filter name="FN">'
            '<CR:text-match match-type="starts-with">éva</CR:text-match></CR:prop-filter></CR:filter>'
            '<CR:limit><CR:nresults>{}</CR:nresults></CR:limit></CR:addressbook-query>')
    same([names(ann.report(ann.contacts, body.format(limit))) for limit in (1, 2)], [["0", "default"], ["0", "1"]], "a limit")
    text = ann.report(ann.contacts, body.format(1))[ann.contacts + "0"]["CR:address-data"].text
    check("FN:Éva" in text and "NOTE" not in text, f"a part of a card: {text}")


def synchronization(ann, other):
    path = made(ann, "sync")
    for uid in "abc":
        ann.put(path + uid, event(uid)).ok()
    first, token, has_more = ann.sync(path, limit=2)
    rest, token, has_still_more = other.sync(path, token, limit=2)
    same((names(first), has_more, names(rest), has_still_more), (["a", "b"], True, ["c"], False), "pages")
    same(ann.sync(path, token), ({}, ann.value(path, "CS:getctag").text, False), "a poll")
    ann.delete(path + "a").ok()
    same(other.sync(path, token)[0], {path + "a": 404}, "a deletion")
    same(ann.xml("REPORT", path, "<D:sync-collection><D:sync-level>2</D:sync-level></D:sync-collection>").status, 400, "an unknown level")
    same(refusal(ann.xml("REPORT", ann.calendar, sync_body(token))), (403, "D:valid-sync-token"), "the token of another calendar")


def large_answers(ann):
    """More than the sockets hold, so that the server waits for a client that does not read."""
    path = made(ann, "large")
    texts = {f"{path}{i}": event(i, "X:" + "&" * 300_000) for i in range(7)}
    for href, text in texts.items():
        ann.put(href, text).ok()
    same(ann.get(path).count("BEGIN:VEVENT"), len(texts), "as a file")
    response = ann.xml("PROPFIND", path, f"<D:propfind>{prop('C:calendar-data')}</D:propfind>", {"Accept-Encoding": "gzip"})
    same(gzip.decompress(response.body).count(b"END:VCALENDAR"), len(texts), "compressed")
    with contextlib.closing(ann.connect()) as connection:
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 * 1024)
        connection.request("REPORT", path, document(sync_body(name="C:calendar-data")), ann.fields)
        begun = connection.getresponse()
        ann.delete(path + "0").ok()
        response = Response(begun)
    same({href: p["C:calendar-data"].text for href, p in multistatus(response).items() if href != path}, texts, "a slow client")
    token = response.body.decode().rpartition("<D:sync-token>")[2].partition("<")[0]
    same(ann.sync(path, token)[0], {path + "0": 404}, "the change during its answer")


def strangers(ann, stranger):
    secret, own = ann.calendar + "secret", stranger.calendar + "own"
    ann.put(secret, event("secret")).ok()
    stranger.put(own, event("own")).ok()
    for method, path, to in (("GET", secret, None), ("GET", ann.calendar, None), ("PROPFIND", ann.calendar, None), ("DELETE", secret, None),
                             ("MKCALENDAR", ann.calendars + "new/", None), ("COPY", secret, own + "2"), ("MOVE", own, secret)):
        check(stranger.http(method, path, None, {"Destination": to}).status in (403, 404, 409), f"a stranger may {method} {path}")
    body = f"<C:calendar-multiget>{prop('C:calendar-data')}<D:href>{secret}</D:href><D:href>own</D:href></C:calendar-multiget>"
    found = stranger.report(stranger.calendar, body)
    same((found[secret], found["own"]["C:calendar-data"].text), (404, event("own")), "a multiget")


def status(dav, headers=None):
    return dav.http("PROPFIND", "/dav/", None, headers).status


def logins(node):
    thunderbird = {"Sec-Fetch-Site": "same-origin", "Sec-Fetch-Dest": "empty"}
    for fields, scheme in (thunderbird, "Basic"), ({"Sec-Fetch-Dest": "image"}, "Bearer"), ({"X-CSRF-Token": "0"}, "Bearer"):
        same(Dav(node).http("GET", "/dav/", None, fields).headers["WWW-Authenticate"].split()[0], scheme, fields)
    same(status(Dav(node, BOB, "a wrong password", source="127.0.9.1")), 401, "a wrong password")
    for options, expected in (("--imap off", 403), ("--dav on", 207), ("--imap on --dav off", 403),
                              ("--dav default --jmap off --webmail on", 207)):
        node.ctl("user", "protocols", BOB, *options.split())
        same(status(Dav(node, BOB)), expected, options)
    for scope, expected in ("imap", 207), ("dav", 207), ("jmap,submission", 403):
        password = json.loads(node.ctl("--json", "user", "app-password", "add", BOB, scope, "--protocols", scope).stdout)["password"]
        same(status(Dav(node, BOB, password)), expected, f"an app password for {scope}")
    api = Api(node, listener="web")
    api.login(BOB, PASSWORD)
    same([status(Dav(node, web=api), fields) for fields in ({}, {"X-CSRF-Token": None}, {"Origin": "https://other.example"})],
         [207, 403, 403], "a web login")
    node.ctl("user", "lock", BOB)
    same(status(Dav(node, BOB, source="127.0.9.2")), 401, "a locked user")


def quota(node, eve):
    node.ctl("user", "quota", EVE, "1M")
    left = int(eve.value(eve.calendars, "D:quota-available-bytes").text)
    same(left + int(eve.value(eve.calendars, "D:quota-used-bytes").text), 2**20, "the quota")
    results = [refusal(eve.put(eve.calendar + uid, event(uid, "X:" + "x" * 600_000))) for uid in "ab"]
    same(results, [(201, None), (507, "D:quota-not-exceeded")], "over quota")
    wait_for(lambda: 'event="dav request refused"' in node.log_text(), 60, "no refusal in the log")
    check(node.metric('merlion_dav_requests_total{method="PUT",result="refused"}'), "no refusal is counted")


def tokens(t, node):
    working, broken = Provider(t), Provider(t)
    broken.answer = lambda *_: "out of order"
    for provider, user, expected in (working, ANN, 207), (broken, EVE, 503):
        node.ctl("oidc", "set", user.partition("@")[2], "--issuer", provider.issuer, "--audience", "mail")
        same(status(Dav(node, token=provider.token(user, int(time.time()) - 5))), expected, f"the token of {user}")


def outage(ann, others):
    ann.node.stop()
    ann.node.configure("limits", write_wait_ms=1000)  # a login waits this long for a quorum
    ann.node.start()
    wait_for(ann.node.ready, 120, "the node is not ready")
    for other in others:
        other.kill()
    wait_for(lambda: not ann.node.ready(), 120, "the node is ready without a quorum")
    same(status(ann), 503, "without a quorum")


def huge_expansion(ann):
    path = made(ann, "huge")
    for uid in "abcd":
        ann.put(path + uid, event(uid, "RRULE:FREQ=MINUTELY;COUNT=120", "DESCRIPTION:" + "x" * 100000)).ok()
    data = prop(f"<C:calendar-data><C:expand {MONDAY}/></C:calendar-data>")
    body = ann.xml("REPORT", path, f'<C:calendar-query>{data}<C:filter><C:comp-filter name="VCALENDAR"/></C:filter>'
                   "</C:calendar-query>").body
    same((body.count(b"RECURRENCE-ID"), body.count(b"RRULE")), (360, 1), "expansion ends at 32 MiB")
    ann.delete(path).ok()


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    node, *others = cluster.nodes
    for domain in "example.org", "example.net":
        node.ctl("domain", "add", domain)
    for user in ANN, BOB, EVE:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    ann = Dav(node, ANN)
    for part in discovery, collections, queries, huge_expansion, large_answers:
        part(ann)
    for part in items, synchronization:
        part(ann, ann.on(others[0]))
    for user in BOB, EVE:
        strangers(ann, Dav(node, user))
    logins(node)
    tokens(t, node)
    quota(node, Dav(node, EVE))
    cluster.verify()
    outage(ann, others)
