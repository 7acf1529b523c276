"""What a user who has never logged in can ask of a node without a quorum: every read works, and all else is refused as temporary."""
import json
import re

from support.api import PARTLY_DONE, Api
from support.checks import same
from support.cluster import PASSWORD, check
from support.dav import Dav, calendar, card, event, prop, share, sync_body
from support.health import get
from support.jmap import Jmap
from support.mail import Imap, ImapNo

DAY = '<C:time-range start="20300107T000000Z" end="20300108T000000Z"/>'
IMAP_READS = ["CAPABILITY", "ID NIL", "NAMESPACE", "ENABLE QRESYNC", 'LIST "" * RETURN (SPECIAL-USE STATUS (MESSAGES SIZE))', 'LSUB "" *',
              "STATUS INBOX (MESSAGES UIDNEXT UNSEEN MAILBOXID HIGHESTMODSEQ)", "GETQUOTAROOT INBOX", "GETACL INBOX", "MYRIGHTS INBOX",
              "LISTRIGHTS INBOX anyone", "GETMETADATA INBOX /private/comment", 'GETMETADATA "" /shared/comment', "EXAMINE Sent",
              "SELECT INBOX", "FETCH 1 (FLAGS ENVELOPE BODYSTRUCTURE PREVIEW EMAILID THREADID BINARY[1] BODY[])", "SEARCH TEXT text",
              "ESEARCH IN (personal) ALL", "SORT (SUBJECT) UTF-8 ALL", "THREAD REFERENCES UTF-8 ALL", "NOOP", "CHECK",
              "NOTIFY SET (personal (MessageNew MessageExpunge))", "NOTIFY NONE", "UNSELECT", "SELECT INBOX", "CLOSE"]
IMAP_WRITES = ["CREATE New", "DELETE Trash", "RENAME Trash Bin", "UNSUBSCRIBE Trash", 'SETMETADATA INBOX (/private/comment "x")',
               r"STORE 1 +FLAGS \Seen", "COPY 1 Trash", "MOVE 1 Trash"]


def prepare(node, user):
    """What an operator sets up. Returns the path of a link to the user's calendar."""
    node.ctl("settings", "set", "sharing.links", "yes")
    node.ctl("sieve", "put", user, "rules", "-", text="keep;\n")
    return json.loads(node.ctl("--json", "calendar", "link", "add", user).stdout)["path"]


def jmap_outcome(client, method, args):
    name, result, _ = client.request((method, args))["methodResponses"][0]
    return result["type"] if name == "error" else "ok"


def jmap_check(node, user):
    """The methods are those of the node's metrics, so a new one is covered, or fails here."""
    client = Jmap(node, user)
    methods = set(re.findall(r'merlion_jmap_calls_total\{method="(\w+/\w+)"', get(node, "/metrics")[1]))
    check("Identity/get" in methods, f"the methods: {methods}")
    identities = client.call("Identity/get")["list"]
    same([identity["email"] for identity in identities], [user], "the identities")
    same(client.call("Identity/get", ids=[identities[0]["id"]])["list"], identities, "an identity by its id")
    email, = client.call("Email/get", ids=client.call("Email/query")["ids"], fetchAllBodyValues=True)["list"]
    check(b"Subject: " in client.download(email["blobId"]), "the download")
    with client.events():
        pass
    reads = {"Core/echo": {}, "Thread/get": {"ids": [email["threadId"]]}, "Email/parse": {"blobIds": [email["blobId"]]},
             "SearchSnippet/get": {"filter": {"text": "text"}, "emailIds": [email["id"]]}}
    refused = {"Email/unsubscribe": {"id": email["id"]}}
    for method in sorted(methods - {"Principal/set", "Principal/changes"}):  # these fail with a quorum too
        kind, verb = method.split("/")
        if method in reads or verb in ("get", "query"):
            outcome = jmap_outcome(client, method, reads.get(method, {}))
        elif verb == "changes":
            outcome = jmap_outcome(client, method, {"sinceState": client.call(f"{kind}/get", ids=[])["state"]})
        elif verb == "queryChanges":
            query = client.call(f"{kind}/query")
            outcome = jmap_outcome(client, method, {"sinceQueryState": query["queryState"]}) if query["canCalculateChanges"] else "ok"
        else:
            same(jmap_outcome(client, method, refused.get(method, {})), "serverUnavailable", method)
            continue
        same(outcome, "ok", method)


def dav_check(node, user, link):
    dav = Dav(node, user)
    directory, outbox = dav.addressbooks + "directory/", dav.calendars + "outbox/"
    collections = [*dav.propfind(dav.calendars, depth=1), *dav.propfind(dav.addressbooks, depth=1)]
    check({dav.calendar, dav.contacts, directory} <= set(collections), f"the collections: {collections}")
    for path in "/dav/", dav.principal, *collections:
        dav.propfind(path, depth=1)
    colleagues = dav.items(directory)
    check(any(user in text for text in colleagues.values()), f"the directory: {colleagues}")
    _, token, has_more = dav.sync(directory, limit=1)
    rest, token, _ = dav.sync(directory, token)
    same([has_more, len(rest), dav.sync(directory, token)[0]], [True, len(colleagues) - 1, {}], "the directory in pages")
    everything = '<C:filter><C:comp-filter name="VCALENDAR"/></C:filter>'
    search = f"<D:property-search>{prop('D:displayname')}<D:match>u</D:match></D:property-search>{prop('D:displayname')}"
    for path, report in [
            *((path, sync_body()) for path in (dav.calendar, dav.contacts, dav.calendars + "tasks/", dav.calendars + "inbox/")),
            (dav.calendar, f"<C:calendar-query>{prop('D:getetag')}{everything}</C:calendar-query>"),
            (dav.calendar, f"<C:free-busy-query>{DAY}</C:free-busy-query>"),
            (directory, f"<CR:addressbook-query>{prop('CR:address-data')}<CR:filter/></CR:addressbook-query>"),
            (directory, f"<CR:addressbook-multiget>{prop('CR:address-data')}<D:href>{min(colleagues)}</D:href></CR:addressbook-multiget>"),
            (dav.calendar, '<D:expand-property><D:property name="owner"><D:property name="displayname"/></D:property></D:expand-property>'),
            (dav.principal, f"<D:principal-property-search>{search}</D:principal-property-search>")]:
        status = dav.xml("REPORT", path, report, {"Depth": "0" if "principal" in report or "expand" in report else "1"}).status
        check(status in (200, 207), f"HTTP {status} for {report}")
    busy = calendar("METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:ask", "DTSTART:20300107T000000Z", "DTEND:20300108T000000Z",
                    f"ORGANIZER:mailto:{user}", f"ATTENDEE:mailto:{user}", "END:VFREEBUSY")
    same([dav.http("POST", outbox, busy.encode(), {"Content-Type": "text/calendar"}).status, dav.http("GET", min(colleagues)).status,
          Dav(node).http("GET", link).status], [200] * 3, "busy times, a colleague's card, a calendar link")
    invitation = event("meeting", f"ORGANIZER:mailto:{user}", "ATTENDEE:mailto:dave@remote.example")
    same([dav.put(dav.calendar + "meeting.ics", invitation).status, dav.put(dav.contacts + "a.vcf", card("a", "A")).status,
          dav.http("MKCALENDAR", dav.calendars + "new/").status, dav.delete(dav.calendars + "tasks/").status,
          share(dav, dav.calendar, user, "read").status], [503] * 5, "changes by DAV")


def imap_outcome(client, command):
    try:
        client.do(command)
    except ImapNo as refusal:
        return " ".join(str(refusal).split()[:2])
    return "OK"


def imap_check(node, user):
    client = Imap(node, user)
    for command in [*IMAP_READS, "SELECT INBOX"]:
        same(imap_outcome(client, command), "OK", command)
    for command in IMAP_WRITES:
        same(imap_outcome(client, command), "NO [UNAVAILABLE]", command)


def api_check(node, user):
    """The requests of the settings pages."""
    api = Api(node, listener="webmail")
    api.login(user, PASSWORD)
    address, owner = {"address": user}, {"owner": user}
    reads = {"user show": address, "mailbox list": {"user": user}, "undelete list": {"user": user}, "calendar link list": {"user": user},
             "user app-password list": address, "user app-password policy": {"scope": user}, "user client-setup": address,
             "user credentials list": address, "user web-login list": address, "user logins": address, "user totp show": address,
             "session list": {"who": user}, "sender list": {"for": user}, "user forward": address, "user vacation": address,
             "sieve list": owner, "sieve read": {**owner, "name": "rules"}, "sieve forwards": owner}
    writes = {"user forward": {**address, "targets": ["dave@remote.example"]}, "user vacation": {**address, "off": True},
              "user app-password add": {**address, "name": "phone"}, "user totp enroll": address, "session kick": {"who": user},
              "sieve deactivate": owner, "calendar link remove": {"user": user}, "user credentials revoke": address}
    for table, statuses in (reads, (200, PARTLY_DONE)), (writes, (503,)):
        for operation, args in table.items():
            response = api.request(*api.encode(operation, args))
            check(response.status in statuses, f"{operation} {args}: HTTP {response.status}: {response.body[:300]}")


def check_all(node, user, link):
    jmap_check(node, user)
    dav_check(node, user, link)
    imap_check(node, user)
    api_check(node, user)
