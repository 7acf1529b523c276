"""A calendar with open and private events, and all that a colleague can attempt on it."""
from support.dav import event, hrefs, prop, share

OPEN = event("open", summary="Lunch")
PRIVATE = event("private", "CLASS:PRIVATE", "RRULE;X-WHY=Surgery:FREQ=WEEKLY", "LOCATION:Surgery", "X-NOTE:Surgery", "BEGIN:VALARM",
                "ACTION:DISPLAY", "DESCRIPTION:Surgery", "TRIGGER:-PT5M", "END:VALARM", start="20300107T140000Z", summary="Surgery")
DAY = '<C:time-range start="20300107T000000Z" end="20300108T000000Z"/>'


def received(client, home):
    return [href for href, p in client.propfind(home, "D:owner", depth=1).items() if hrefs(p["D:owner"]) != [client.principal]]


def query(condition):
    return (f'<C:calendar-query>{prop("C:calendar-data")}<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT">'
            f"{condition}</C:comp-filter></C:comp-filter></C:filter></C:calendar-query>")


def sync_request(token=""):
    return f"<D:sync-collection><D:sync-token>{token}</D:sync-token>{prop('C:calendar-data')}</D:sync-collection>"


def attempts(c, path):
    """Yields (what, response, the statuses for: no access, busy, read, write)."""
    def transfer(method, source, destination):
        return c.http(method, source, None, {"Destination": destination})

    reads, writes, never = (404, 207, 207, 207), (404, 403, 403, 201), (404, 403, 403, 403)
    opened, private, mine = path + "open.ics", path + "private.ics", c.calendar + "mine.ics"
    multiget = f"<C:calendar-multiget>{prop('C:calendar-data')}<D:href>{opened}</D:href><D:href>{private}</D:href></C:calendar-multiget>"
    for target in path, opened, private:
        yield f"GET {target}", c.http("GET", target), (404, 200, 200, 200)
        yield f"PROPFIND {target}", c.xml("PROPFIND", target, f"<D:propfind>{prop('C:calendar-data')}</D:propfind>"), reads
    for body in multiget, query(DAY), sync_request():
        yield body, c.xml("REPORT", path, body), reads
    yield "multiget elsewhere", c.xml("REPORT", c.calendar, multiget), (207,) * 4
    yield "PROPPATCH", c.xml("PROPPATCH", path,
                             f"<D:propertyupdate><D:set>{prop('<D:displayname>Mine</D:displayname>')}</D:set></D:propertyupdate>"), reads
    yield "PUT", c.put(path + "new.ics", event("new")), (409, 403, 403, 201)
    yield "PUT again", c.put(opened, OPEN), (409, 403, 403, 204)
    yield "PUT over private", c.put(private, event("private"), {"If-Match": '"x"', "Prefer": "return=representation"}), (409, 403, 403, 403)
    yield "PUT a private one", c.put(opened, event("open", "CLASS:PRIVATE")), (409, 403, 403, 403)
    yield "POST", c.http("POST", path, event("posted").encode(), {"Content-Type": "text/calendar"}), writes
    yield "COPY in", transfer("COPY", mine, path + "copy.ics"), (409, 403, 403, 201)
    yield "COPY over private", transfer("COPY", mine, private), (409, 403, 403, 403)
    yield "COPY private out", transfer("COPY", private, c.calendar + "out.ics"), (404, 201, 201, 201)
    yield "the copy", c.http("GET", c.calendar + "out.ics"), (404, 200, 200, 200)
    c.delete(c.calendar + "out.ics")
    yield "MOVE private", transfer("MOVE", private, c.calendar + "out.ics"), never
    yield "MOVE", transfer("MOVE", opened, path + "moved.ics"), writes
    yield "DELETE", c.delete(path + "spare.ics"), (404, 403, 403, 204)
    yield "DELETE private", c.delete(private), never
    yield "MOVE the calendar", transfer("MOVE", path, c.calendars + "taken/"), never
    yield "share", share(c, path, "cy@example.org", "read"), never
    yield "ACL", c.xml("ACL", path, "<D:acl/>"), never


def calendar_fill(ann, path):
    ann.http("MKCALENDAR", path).ok()
    for name, text in ("open", OPEN), ("private", PRIVATE), ("spare", event("spare")):
        ann.put(f"{path}{name}.ics", text).ok()
