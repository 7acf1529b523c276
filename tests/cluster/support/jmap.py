"""A small JMAP client (RFC 8620). It does not retry.

    ann = Jmap(node, "ann@example.org")                      # or token=..., or web=api after api.login()
    ann.call("Mailbox/get", ids=None)                        # the response's arguments; raises MethodError
    ann.error("Mailbox/get", accountId="x")                  # the error's type; fails if the call succeeds
    ann.calls(("Email/query", {}), ("Email/get", {"#ids": ref(0, "Email/query", "/ids")}))
    ann.on(other_node).download(ann.upload(b"text")["blobId"])
    with ann.events() as stream: stream.state()
"""
import base64
import contextlib
import copy
import http.client
import json
import socket
import urllib.parse

from support.cluster import PASSWORD, Failure, check

SESSION = "/.well-known/jmap"
CORE, MAIL = "urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"
TIMEOUT_S = 90
WITHOUT_ACCOUNT = ("Core/", "PushSubscription/")


class MethodError(Failure):
    def __init__(self, name, error):
        super().__init__(f"{name}: {error}")
        self.type = error["type"]


class HttpError(Failure):
    def __init__(self, response):
        super().__init__(f"HTTP {response.status}: {response.body[:500]}")
        self.status, self.response = response.status, response


class Response:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    def json(self):
        return json.loads(self.body)

    def ok(self):
        if self.status >= 300:
            raise HttpError(self)
        return self


def ref(index, name, path):
    """A reference to the result of the call with that index in the same request."""
    return {"resultOf": str(index), "name": name, "path": path}


class Events(contextlib.AbstractContextManager):
    """An event stream. Once it is constructed, no change is missed."""

    def __init__(self, connection, last_id):
        self.connection, self.response, self.id = connection, connection.getresponse(), last_id
        if self.response.status != 200:
            raise HttpError(Response(self.response))

    def next(self):
        """(event, data), or None when the stream has ended."""
        fields = {}
        with contextlib.suppress(ConnectionError, http.client.IncompleteRead):
            for line in self.response:
                name, _, value = line.decode().rstrip("\n").partition(": ")
                if name == "id":
                    self.id = value
                elif name:
                    fields[name] = value
                elif "data" in fields:
                    return fields["event"], json.loads(fields["data"])
        return None

    def state(self):
        """The next StateChange's `changed`."""
        while (event := self.next()) and event[0] != "state":
            pass
        check(event and event[1]["@type"] == "StateChange", f"instead of a state change: {event}")
        return event[1]["changed"]

    def wait_ended(self):
        while self.next():
            pass

    def __exit__(self, *_):
        self.response.close()
        self.connection.close()


class Jmap:
    def __init__(self, node, user=None, password=PASSWORD, token=None, web=None, listener="web", source=None):
        self.node, self.listener, self.source, self.fields, self.known = node, listener, source, {}, {}
        if user:
            self.fields["Authorization"] = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
        if token:
            self.fields["Authorization"] = f"Bearer {token}"
        if web:
            self.fields = {"Cookie": "; ".join(f"{name}={value}" for name, value in web.cookies.items()), "X-CSRF-Token": web.csrf}

    def on(self, node):
        other = copy.copy(self)
        other.node = node
        return other

    # ---- HTTP ----

    def connect(self):
        connection = http.client.HTTPSConnection(self.node.host, self.node.port[self.listener], timeout=TIMEOUT_S,
                                                 context=self.node.cluster.tls, source_address=self.source and (self.source, 0))
        connection.connect()
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def send(self, method, path, body=None, headers=None):
        """The open connection. body: a dict to send as JSON, bytes, or an iterator of chunks. A header that is None is left out."""
        fields = {**self.fields, **({"Content-Type": "application/json"} if method == "POST" else {}), **(headers or {})}
        connection = self.connect()
        connection.request(method, path, json.dumps(body).encode() if isinstance(body, dict) else body,
                           {name: value for name, value in fields.items() if value is not None})
        return connection

    def http(self, method, path, body=None, headers=None):
        """The Response, whatever its status."""
        with contextlib.closing(self.send(method, path, body, headers)) as connection:
            return Response(connection.getresponse())

    # ---- the session ----

    def session(self):
        """Fetches it again."""
        self.known.update(self.http("GET", SESSION).ok().json())
        return dict(self.known)

    @property
    def account(self):
        return (self.known or self.session())["primaryAccounts"][MAIL]

    def path(self, url, **values):
        """One of the session's URL templates, without scheme and host."""
        template = (self.known or self.session())[url]
        return "/" + template.split("/", 3)[3].format(**{key: urllib.parse.quote(str(value), safe="") for key, value in values.items()})

    # ---- methods ----

    def request(self, *calls, **more):
        """The Response object. calls: (name, arguments); accountId is the user's unless it is given."""
        invocations = [[name, args if name.startswith(WITHOUT_ACCOUNT) else {"accountId": self.account, **args}, str(i)]
                       for i, (name, args) in enumerate(calls)]
        path = self.path("apiUrl")
        return self.http("POST", path, {"using": list(self.known["capabilities"]), "methodCalls": invocations, **more}).ok().json()

    def calls(self, *calls):
        """The arguments of all responses, those of implicit calls included."""
        responses = self.request(*calls)["methodResponses"]
        for name, args, number in responses:
            if name == "error":
                raise MethodError(calls[int(number)][0], args)
        return [args for _, args, _ in responses]

    def call(self, method, /, **args):
        return self.calls((method, args))[0]

    def error(self, method, /, **args):
        try:
            result = self.call(method, **args)
        except MethodError as error:
            return error.type
        raise Failure(f"{method} {args} has not failed: {result}")

    # ---- blobs and push ----

    def upload(self, data, media_type="application/octet-stream", account=None):
        return self.http("POST", self.path("uploadUrl", accountId=account or self.account), data, {"Content-Type": media_type}).ok().json()

    def fetch(self, blob, account=None, name="blob", media_type="application/octet-stream", headers=None):
        """The Response to a download."""
        return self.http("GET", self.path("downloadUrl", accountId=account or self.account, blobId=blob, name=name, type=media_type),
                         headers=headers)

    def download(self, blob, account=None):
        return self.fetch(blob, account).ok().body

    def events(self, types="*", closeafter="no", ping=0, last_id=None):
        path = self.path("eventSourceUrl", types=types, closeafter=closeafter, ping=ping)
        return Events(self.send("GET", path, headers={"Last-Event-ID": last_id}), last_id)
