"""Sources of calendars and contacts on loopback: Radicale, and mocks of Google's CalDAV and of Microsoft Graph v1.0.

The mocks follow the providers' references, and have not been compared with the real services."""
import base64
import hashlib
import io
import json
import logging
import re
import socketserver
import threading
import time
import urllib.parse
import wsgiref.simple_server
from xml.sax.saxutils import escape

import radicale
import radicale.config

from support.dav import event
from support.providers import Microsoft365

LASTING_ERRORS = 400, 403, 404, 500, 502


class Server(socketserver.ThreadingMixIn, wsgiref.simple_server.WSGIServer):
    """Serves answer(request) -> (status, headers, body). A `fault` of the same form answers first, unless it returns None."""
    daemon_threads = True

    class Quiet(wsgiref.simple_server.WSGIRequestHandler):
        def log_message(self, *arguments):
            pass

    def __init__(self, answer):
        super().__init__(("127.0.0.1", 0), self.Quiet)
        self.url, self.requests, self.fault = f"http://127.0.0.1:{self.server_port}", [], lambda request: None

        def application(request, respond):
            self.requests.append(f"{request['REQUEST_METHOD']} {request['PATH_INFO']}")
            request["wsgi.input"] = io.BytesIO(request["wsgi.input"].read(int(request["CONTENT_LENGTH"] or 0)))
            status, headers, body = self.fault(request) or answer(request)
            respond(f"{status} -", list(headers.items()))
            return [body if isinstance(body, bytes) else json.dumps(body).encode()]
        self.set_app(application)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()


class Radicale(Server):
    """Takes the password "old", and the tokens of a GoogleWorkspace."""
    SCOPES = {"https://www.googleapis.com/auth/calendar", "https://www.googleapis.com/auth/carddav"}

    def __init__(self, directory, google):
        logging.getLogger("radicale").setLevel(logging.CRITICAL)
        config = radicale.config.load()
        config.update({"storage": {"filesystem_folder": directory}, "auth": {"type": "remote_user"}}, "test")
        self.radicale, self.google = radicale.Application(config), google
        super().__init__(self.answer)

    def call(self, request, user):
        head = []
        body = b"".join(self.radicale({**request, "REMOTE_USER": user}, lambda *parts: head.extend(parts)))
        return int(head[0][:3]), dict(head[1]), body

    def answer(self, request):
        kind, _, secret = request.get("HTTP_AUTHORIZATION", "").partition(" ")
        if secret in self.google.tokens and self.google.tokens[secret].scope in self.SCOPES:
            return self.call(request, self.google.tokens[secret].user)
        user, _, password = base64.b64decode(secret if kind == "Basic" else "").decode().partition(":")
        return self.call(request, user) if password == "old" else (401, {}, b"")

    def change(self, method, user, path, text=""):
        request = {"REQUEST_METHOD": method, "PATH_INFO": f"/{user}/{path}", "CONTENT_LENGTH": str(len(text.encode())),
                   "wsgi.input": io.BytesIO(text.encode()), "wsgi.errors": io.StringIO()}
        assert self.call(request, user)[0] < 300, f"{method} {path}"


class GoogleCalendars(Server):
    """Each calendar is a principal of its own, /ID/user. Every home lists all `calendars`: {ID: {name: text, or an HTTP status}}.
    None is an event that is deleted, but still listed. It takes any credentials. The source is f"caldav+{url}/%u/user"."""

    def __init__(self):
        self.calendars, self.errors = {}, {}
        super().__init__(self.answer)

    def populate_oddly(self, user, rng, count=8):
        """Returns {a word that only this item has: the name of its calendar}."""
        spoilers = [lambda text: rng.choice(LASTING_ERRORS), lambda text: "", lambda text: "<html>", lambda text: text[:len(text) // 2],
                    lambda text: re.sub(f"(?m)^{rng.choice(('UID', 'DTSTART', 'DTSTAMP', 'SUMMARY'))}.*\n", "", text),
                    lambda text: text.replace("SUMMARY", rng.choice(("X-NEW;A=b:c", "RRULE:FREQ=NEVER", "\x01")) + "\r\nSUMMARY")]
        words = {}
        for name in user, "club@group.calendar.google.com":
            self.calendars[name] = {}
            for word in [f"event{len(words) + n:03}" for n in range(count)]:
                words[word], text = name, event(word, summary=word)
                self.calendars[name][word] = rng.choice(spoilers)(text) if rng.random() < 0.4 else text
        if rng.random() < 0.3:
            self.errors[name] = rng.choice(LASTING_ERRORS)
        return words

    def answer(self, request):
        def row(path, properties):
            return (f"<response><href>{urllib.parse.quote(path)}</href><propstat><prop>{properties}</prop>"
                    "<status>HTTP/1.1 200 OK</status></propstat></response>")

        def collection(name, path, kind=""):
            return row(f"/{name}/{path}", f"<resourcetype><collection/>{kind}</resourcetype><displayname>{name}</displayname>"
                       f"<owner><href>{self.url * bool(kind)}/{name}/user</href></owner>")
        name, path = request["PATH_INFO"].split("/", 2)[1:]
        items, body = self.calendars.get(name, {}), request["wsgi.input"].read().decode()
        if path == "user":
            rows = [row(f"/{name}/user", f"<C:calendar-home-set><href>/{name}/</href></C:calendar-home-set>")]
        elif not path:
            rows = [collection(name, ""), *(collection(other, "events/", "<C:calendar/>") for other in self.calendars)]
        elif name in self.errors:
            return self.errors[name], {}, b""
        elif request["REQUEST_METHOD"] == "PROPFIND":
            rows = [row(f"/{name}/events/{key}", f"<getetag>{hash(text)}</getetag>") for key, text in items.items()]
        elif request["REQUEST_METHOD"] == "REPORT":
            rows = [row(f"/{name}/events/{key}", f"<C:calendar-data>{escape(text)}</C:calendar-data>")
                    for key, text in items.items() if f"/{key}<" in body and isinstance(text, str)]
            rows += [f"<response><href>/{name}/events/{key}</href><status>HTTP/1.1 404 Not Found</status></response>"
                     for key, text in items.items() if f"/{key}<" in body and text is None]
        else:
            text = items[path.removeprefix("events/")]
            return (200, {}, text.encode()) if isinstance(text, str) else (text or 404, {}, b"")
        return 207, {}, f'<multistatus xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav">{"".join(rows)}</multistatus>'.encode()


def graph_event(name, begin="2030-03-18T23:30", end="2030-03-19T00:30", **more):
    return {"id": name + "=", "iCalUId": name, "subject": name, "recurrence": None, "isAllDay": False,
            "start": {"dateTime": begin + ":00.0000000", "timeZone": "UTC"}, "end": {"dateTime": end + ":00.0000000", "timeZone": "UTC"},
            **more}


def field_spoil(rng, value):
    """Removes a member at any depth, adds an unknown one, or gives it another type."""
    key = rng.choice([key for key in value if key != "id"] if isinstance(value, dict) else range(len(value)))
    if value[key] and isinstance(value[key], (dict, list)) and rng.random() < 0.6:
        field_spoil(rng, value[key])
    elif rng.random() < 0.2:
        del value[key]
    else:
        value["unheardOf" if isinstance(value, dict) and rng.random() < 0.1 else key] = rng.choice((None, 7, "new", "", True, [], [3], {}))


class Graph(Microsoft365):
    """`lists` has the objects by their path below /v1.0/users/ADDRESS/, and `errors` a lasting HTTP status by id or path. An event's
    "sequence" is shown as its MAPI property. The fifth request is throttled, and a token serves eight."""
    PAGE, ON_REQUEST = 10, ("cancelledOccurrences", "exceptionOccurrences", "occurrenceId", "photo", "sequence")

    def __init__(self, user):
        super().__init__()
        self.server, self.base, self.lists, self.blocked_until = Server(self.answer), f"/v1.0/users/{user}/", {}, 0
        self.servers.append(self.server)
        self.user, self.errors = user, {}

    def populate_oddly(self, rng, count=8):
        """Replaces all calendars and contacts. Returns {a word that only this item has: the name of its collection}."""
        def meeting(word):
            weekly = {"pattern": {"type": "weekly", "interval": 1, "daysOfWeek": ["tuesday"]},
                      "range": {"type": "noEnd", "startDate": "2030-03-19", "recurrenceTimeZone": "Singapore Standard Time"}}
            series = {"type": "seriesMaster", "recurrence": weekly, "cancelledOccurrences": [f"OID.{word}=.2030-04-02"],
                      "exceptionOccurrences": [graph_event("moved", id=word + "-moved", occurrenceId=f"OID.{word}=.2030-04-09")]}
            return graph_event(word, isOrganizer=False, organizer={"emailAddress": {"address": "pat@far.example"}}, categories=["a"],
                               attendees=[{"status": {"response": "none"}, "emailAddress": {"address": self.user}}], sequence=2,
                               **(series if rng.random() < 0.4 else {}))

        def contact(word):
            return {"id": word, "displayName": word, "personalNotes": word, "emailAddresses": [{"address": "kim@far.example"}],
                    "homeAddress": {"city": "Rome"}, "businessPhones": ["1"], "birthday": "1990-04-03T11:59:00Z"}
        self.lists = {"calendars": [{"id": "c", "name": "Calendar", "isDefaultCalendar": True, "owner": {"address": self.user}},
                                    {"id": "d", "name": "Club", "owner": {"address": self.user}}],
                      "contactFolders": [{"id": "f", "displayName": "Firms"}], "contactFolders/f/childFolders": []}
        words, self.errors = {}, {}
        for name, path, make in (("Calendar", "calendars/c/events", meeting), ("Club", "calendars/d/events", meeting),
                                 ("Contacts", "contacts", contact), ("Firms", "contactFolders/f/contacts", contact)):
            new = [f"item{len(words) + n:03}" for n in range(count)]
            words |= dict.fromkeys(new, name)
            self.lists[path] = [make(word) for word in new]
            for value in self.lists[path]:
                if rng.random() < 0.5:
                    field_spoil(rng, value)
                elif rng.random() < 0.2:
                    self.errors[value["id"]] = rng.choice(LASTING_ERRORS)
            if rng.random() < 0.1:
                self.errors[path] = rng.choice(LASTING_ERRORS)
        return words

    def grant(self, form):
        if form.get("scope") != self.server.url + "/.default":
            return super().grant(form)
        token = self.issue(user="nobody by IMAP", scope="graph")
        self.tokens[token].left = 8
        return token

    def shown(self, value, query):
        value = {**value, "changeKey": hashlib.sha256(repr(value).encode()).hexdigest()}
        if "0x8201" in query.get("$expand", "") and "sequence" in value:
            extended = [{"id": "Integer {00062002-0000-0000-c000-000000000046} Id 0x8201", "value": str(value["sequence"])}]
            return {**self.shown(value, {**query, "$expand": ""}), "singleValueExtendedProperties": extended}
        names = {"id", *query["$select"].split(",")} if "$select" in query else set(value) - set(self.ON_REQUEST)
        result = {name: value[name] for name in names & set(value) - {"exceptionOccurrences"}}
        if isinstance(expanded := value.get(query.get("$expand")), list):
            result[query["$expand"]] = [self.shown(inner, query) if isinstance(inner, dict) else inner for inner in expanded]
        return result

    def answer(self, request):
        token = self.tokens.get(request.get("HTTP_AUTHORIZATION", "")[7:])
        if time.monotonic() < self.blocked_until:
            self.violations.append("Retry-After was ignored")
        if not self.is_valid(token) or token.scope != "graph":
            self.expired += 1
            return 401, {}, {"error": {"code": "InvalidAuthenticationToken"}}
        token.left -= 1
        if len(self.server.requests) == 5:
            self.throttled, self.blocked_until = 1, time.monotonic() + 1
            return 429, {"Retry-After": "1"}, {"error": {"code": "ApplicationThrottled"}}
        path, query = request["PATH_INFO"].removeprefix(self.base), dict(urllib.parse.parse_qsl(request["QUERY_STRING"]))
        if path in self.errors:
            return self.errors[path], {}, {"error": {"code": "ErrorInternalServerError"}}
        if path in self.lists:
            end = int(query.get("$skip", 0)) + self.PAGE
            page = {"value": [self.shown(value, query) for value in self.lists[path][end - self.PAGE:end]]}
            if "$select" not in query and any(value.get("id") in self.errors for value in page["value"]):
                return 500, {}, {"error": {"code": "ErrorCorruptData"}}
            if end < len(self.lists[path]):
                page["@odata.nextLink"] = f"{self.server.url}{self.base}{path}?{urllib.parse.urlencode({**query, '$skip': end})}"
            return 200, {}, page
        single = re.search(r"(?:events|contacts)/([^/]+)(/photo/\$value)?$", path)
        for value in (value for values in self.lists.values() for value in values if single and value.get("id") == single[1]):
            if single[1] in self.errors:
                return self.errors[single[1]], {}, {"error": {"code": "ErrorCorruptData"}}
            if not single[2] or "photo" in value:
                return 200, {}, value["photo"] if single[2] else self.shown(value, query)
        return 404, {}, {"error": {"code": "ErrorItemNotFound"}}
