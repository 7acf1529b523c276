"""A small CalDAV and CardDAV client. It does not retry. XML names have the prefixes of NAMESPACES.

    ann = Dav(node, "ann@example.org")                        # or token=..., or web=api after api.login()
    ann.put(ann.calendar + "a.ics", event("a")).ok()          # a Response, as from http() and xml()
    ann.propfind(ann.calendars, "D:displayname", depth=1)     # {href: {name: Element}}; a status stands for what is missing
    changes, token, has_more = ann.on(other_node).sync(ann.calendar)
"""
import re
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from support.cluster import check
from support.jmap import Jmap

NAMESPACES = {"D": "DAV:", "C": "urn:ietf:params:xml:ns:caldav", "CR": "urn:ietf:params:xml:ns:carddav",
              "CS": "http://calendarserver.org/ns/", "A": "http://apple.com/ns/ical/"}
PREFIXES = {uri: prefix for prefix, uri in NAMESPACES.items()}
ZONE = ("BEGIN:VTIMEZONE", "TZID:Asia/Singapore", "BEGIN:STANDARD", "DTSTART:19820101T000000", "TZOFFSETFROM:+0800", "TZOFFSETTO:+0800",
        "END:STANDARD", "END:VTIMEZONE")
ACCESS = {"busy": "C:read-free-busy", "read": "CS:read", "write": "CS:read-write"}


def calendar(*lines):
    return "\r\n".join(["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Test//EN", *lines, "END:VCALENDAR", ""])


def event(uid, *lines, start="20300107T090000Z", duration="PT1H", summary="Meeting", kind="VEVENT"):
    return calendar(f"BEGIN:{kind}", f"UID:{uid}", "DTSTAMP:20260101T000000Z", f"DTSTART:{start}", f"DURATION:{duration}",
                    f"SUMMARY:{summary}", *lines, f"END:{kind}")


def card(uid, name, *lines, version="3.0"):
    return "\r\n".join(["BEGIN:VCARD", f"VERSION:{version}", f"UID:{uid}", f"FN:{name}", f"N:{name};;;;", *lines, "END:VCARD", ""])


def name_of(element):
    uri, _, local = element.tag[1:].rpartition("}")
    return f"{PREFIXES[uri]}:{local}" if uri in PREFIXES else element.tag


def hrefs(element):
    return [href.text for href in element.iter("{DAV:}href")]


def prop(*names):
    """A D:prop. Each is a name, or XML."""
    return "<D:prop>" + "".join(name if name.startswith("<") else f"<{name}/>" for name in names) + "</D:prop>"


def status_of(element):
    return int(element.findtext("{DAV:}status").split()[1])


def multistatus(response):
    check(response.status == 207, f"HTTP {response.status} instead of 207: {response.body[:900]}")
    found = {}
    for row in ElementTree.fromstring(response.body).findall("{DAV:}response"):
        href, groups = row.findtext("{DAV:}href"), row.findall("{DAV:}propstat")
        check(href not in found, f"{href} is listed twice")
        found[href] = {name_of(p): p if status_of(group) == 200 else status_of(group)
                       for group in groups for p in group.find("{DAV:}prop")} if groups else status_of(row)
    return found


def refusal(response):
    """(status, the precondition or None)"""
    return response.status, name_of(ElementTree.fromstring(response.body)[0]) if response.body.endswith(b"</D:error>") else None


def document(body):
    """Declares the namespaces."""
    declarations = "".join(f' xmlns:{prefix}="{uri}"' for prefix, uri in NAMESPACES.items())
    return re.sub(r"<[\w:-]+", lambda root: root[0] + declarations, body, count=1).encode()


class Dav(Jmap):
    """It has the logins and the HTTP of Jmap."""

    def xml(self, method, path, body, headers=None):
        return self.http(method, path, document(body), {"Content-Type": "application/xml", **(headers or {})})

    def propfind(self, path, *names, depth=0, headers=None):
        body = f"<D:propfind>{prop(*names) if names else '<D:allprop/>'}</D:propfind>"
        return multistatus(self.xml("PROPFIND", path, body, {"Depth": str(depth), **(headers or {})}))

    def value(self, path, name):
        (properties,) = self.propfind(path, name).values()
        return next(iter(properties.values()))

    def proppatch(self, path, *values, remove=()):
        """{name: status}"""
        body = f"<D:propertyupdate><D:set>{prop(*values)}</D:set><D:remove>{prop(*remove)}</D:remove></D:propertyupdate>"
        return {name: p if isinstance(p, int) else 200 for name, p in multistatus(self.xml("PROPPATCH", path, body))[path].items()}

    def report(self, path, body, depth=1):
        return multistatus(self.xml("REPORT", path, body, {"Depth": str(depth)}))

    def put(self, path, text, headers=None):
        kind = "vcard" if "/addressbooks/" in path else "calendar"
        return self.http("PUT", path, text.encode() if isinstance(text, str) else text, {"Content-Type": f"text/{kind}", **(headers or {})})

    def get(self, path):
        return self.http("GET", path).ok().body.decode()

    def delete(self, path, headers=None):
        return self.http("DELETE", path, None, headers)

    def items(self, path):
        """{href: text} of a collection."""
        data = "CR:address-data" if "/addressbooks/" in path else "C:calendar-data"
        return {href: properties[data].text for href, properties in self.sync(path, names=[data])[0].items()}

    def sync(self, path, token="", limit=None, names=("D:getetag",)):
        """(the changes as from propfind, the next token, whether there are more). Raises HttpError."""
        most = f"<D:limit><D:nresults>{limit}</D:nresults></D:limit>" if limit else ""
        response = self.xml("REPORT", path, f"<D:sync-collection><D:sync-token>{escape(token)}</D:sync-token>"
                            f"<D:sync-level>1</D:sync-level>{most}{prop(*names)}</D:sync-collection>").ok()
        changes = multistatus(response)
        has_more = changes.pop(path, None) == 507
        return changes, ElementTree.fromstring(response.body).findtext("{DAV:}sync-token"), has_more

    # ---- the user's URLs ----

    def discovered(self, path, name):
        if name not in self.known:
            self.known[name], = hrefs(self.value(path, name))
        return self.known[name]

    principal = property(lambda self: self.discovered("/dav/", "D:current-user-principal"))
    calendars = property(lambda self: self.discovered(self.principal, "C:calendar-home-set"))
    addressbooks = property(lambda self: self.discovered(self.principal, "CR:addressbook-home-set"))
    calendar = property(lambda self: self.calendars + "default/")
    contacts = property(lambda self: self.addressbooks + "default/")


def made(dav, name, *values):
    path = f"{dav.calendars}{name}/"
    dav.xml("MKCALENDAR", path, f"<C:mkcalendar><D:set>{prop(*values)}</D:set></C:mkcalendar>").ok()
    return path


def sync_body(token="", name="D:getetag"):
    return f"<D:sync-collection><D:sync-token>{token}</D:sync-token>{prop(name)}</D:sync-collection>"


def share(owner, path, address, level):
    href = f"<D:href>mailto:{address}</D:href>"
    change = f"<CS:set>{href}<{ACCESS[level]}/></CS:set>" if level else f"<CS:remove>{href}</CS:remove>"
    return owner.xml("POST", path, f"<CS:share>{change}</CS:share>")
