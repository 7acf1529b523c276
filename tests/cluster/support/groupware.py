"""Sources of calendars and contacts on loopback: Radicale, and a mock of Microsoft Graph v1.0.

The mock follows Microsoft's reference for events, and has not been compared with the real service."""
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

import radicale
import radicale.config

from support.providers import Microsoft365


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


class Graph(Microsoft365):
    """`lists` has the objects by their path below /v1.0/users/ADDRESS/. The fifth request is throttled, and a token serves eight."""
    PAGE, ON_REQUEST = 10, ("cancelledOccurrences", "exceptionOccurrences", "occurrenceId", "photo")

    def __init__(self, user):
        super().__init__()
        self.server, self.base, self.lists, self.blocked_until = Server(self.answer), f"/v1.0/users/{user}/", {}, 0
        self.servers.append(self.server)

    def grant(self, form):
        if form.get("scope") != self.server.url + "/.default":
            return super().grant(form)
        token = self.issue(user="nobody by IMAP", scope="graph")
        self.tokens[token].left = 8
        return token

    def shown(self, value, query):
        value = {**value, "changeKey": hashlib.sha256(repr(value).encode()).hexdigest()}
        names = {"id", *query["$select"].split(",")} if "$select" in query else set(value) - set(self.ON_REQUEST)
        result = {name: value[name] for name in names & set(value) - {"exceptionOccurrences"}}
        if query.get("$expand") in value:
            result[query["$expand"]] = [self.shown(inner, query) for inner in value[query["$expand"]]]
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
        if path in self.lists:
            end = int(query.get("$skip", 0)) + self.PAGE
            page = {"value": [self.shown(value, query) for value in self.lists[path][end - self.PAGE:end]]}
            if end < len(self.lists[path]):
                page["@odata.nextLink"] = f"{self.server.url}{self.base}{path}?{urllib.parse.urlencode({**query, '$skip': end})}"
            return 200, {}, page
        single = re.search(r"(?:events|contacts)/([^/]+)(/photo/\$value)?$", path)
        for value in (value for values in self.lists.values() for value in values if single and value["id"] == single[1]):
            if not single[2] or "photo" in value:
                return 200, {}, value["photo"] if single[2] else self.shown(value, query)
        return 404, {}, {"error": {"code": "ErrorItemNotFound"}}
