"""A client of /api/v1 that finds each operation in the node's OpenAPI document, and validates every response against it.

    api = Api.with_token(node, "--role", "helpdesk")        # or Api(node), then api.login(address, password)
    api.call("user show", address="ann@example.org")        # the result; raises Problem
    api.refused("user remove", address="ann@example.org")   # the Problem; fails if the call succeeds
    api.partly("undelete", user="room@example.org")         # the result; fails unless it is partly done
    api.on(other_node).call("user list")                    # the same credentials elsewhere
"""
import contextlib
import copy
import http.client
import json
import re
import secrets
import socket
import urllib.parse

import jsonschema

from support.cluster import Failure, check
from support.totp import App, login_code

PREFIX = "/api/v1"
COOKIE = "__Host-merlion"
TIMEOUT_S = 60
PARTLY_DONE = 424


class Problem(Failure):
    """An application/problem+json response, or a `problem` event."""

    def __init__(self, operation, body, headers=None):
        super().__init__(f"{operation}: {body}")
        self.status, self.code, self.detail, self.hint = body["status"], body["code"], body["detail"], body.get("hint")
        self.body, self.headers = body, headers


class PartlyDone(Failure):
    """A result that has `incomplete`."""

    def __init__(self, operation, result):
        super().__init__(f"{operation} is partly done: {result}")
        self.result = result


class Response:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()
        self.type = self.headers.get_content_type() if "Content-Type" in self.headers else None

    def json(self):
        return json.loads(self.body)


def closed(schema):
    """A copy in which an object may have only the members that the schema names."""
    if not isinstance(schema, dict):
        return schema
    result = {key: closed(value) if key in ("items", "additionalProperties") else value for key, value in schema.items()}
    if "properties" in schema:
        result["properties"] = {name: closed(member) for name, member in schema["properties"].items()}
        result.setdefault("additionalProperties", False)
    return result


def query_value(value):
    return json.dumps(value) if isinstance(value, bool) else str(value)


class Api:
    """strict: a result may have no member that the document omits. `validated` names the operations that have succeeded."""
    documents = {}  # by build

    def __init__(self, node, token=None, listener="https", strict=False, source=None):
        self.node, self.token, self.listener, self.strict, self.source = node, token, listener, strict, source
        self.cookies, self.csrf, self.validated = {}, None, set()

    @classmethod
    def with_token(cls, node, *options, name=None, **keywords):
        """options: those of mailctl token add."""
        added = node.ctl("--json", "token", "add", name or f"test-{secrets.token_hex(4)}", *options)
        return cls(node, json.loads(added.stdout)["token"], **keywords)

    def on(self, node, listener=None):
        """A client of another node, which shares this one's cookies."""
        other = copy.copy(self)
        other.node, other.listener = node, listener or self.listener
        return other

    def login(self, address, password, second_factor=True, **more):
        """Unless second_factor is false, this sets up a second factor that the login needs, as that of a role holder does, and
        supplies a missing code. From then on, the user's mail clients need an app password."""
        try:
            shown = self.call("session create", address=address, password=password, **more)
        except Problem as problem:
            if not second_factor or problem.code != "totp-required":
                raise
            return self.call("session create", address=address, password=password, code=login_code(self.node, address))
        if second_factor and shown.get("must_enroll"):
            app = App(self.call("user totp enroll", address=shown["address"])["uri"])
            self.call("user totp confirm", address=shown["address"], code=app.current())
            return self.call("session show")
        return shown

    # ---- HTTP ----

    def send(self, method, path, body=None, headers=None):
        """The open connection, after the request. path: from the root. body: bytes, or a value to send as JSON. A header whose
        value is None is left out."""
        fields = {}
        if self.token:
            fields["Authorization"] = f"Bearer {self.token}"
        if self.cookies:
            fields["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        if self.csrf and method != "GET":
            fields["X-CSRF-Token"] = self.csrf
        if body is not None:
            fields["Content-Type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        fields.update(headers or {})
        connection = http.client.HTTPSConnection(self.node.host, self.node.port[self.listener], timeout=TIMEOUT_S,
                                                 context=self.node.cluster.tls, source_address=self.source and (self.source, 0))
        connection.connect()
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.request(method, path, body, {name: value for name, value in fields.items() if value is not None})
        return connection

    def request(self, method, path, body=None, headers=None):
        """The Response, whatever its status. Only a problem is validated."""
        with contextlib.closing(self.send(method, path, body, headers)) as connection:
            response = Response(connection.getresponse())
        for field in response.headers.get_all("Set-Cookie", []):
            name, _, value = field.split(";")[0].partition("=")
            self.cookies[name] = value
            if not value or re.search(r"(?i)max-age=0\b", field):
                del self.cookies[name]
        if response.type == "application/problem+json" and method != "HEAD":
            self.validate(path, response.json(), self.document()["components"]["schemas"]["Problem"])
            check(response.json()["status"] == response.status, f"{path}: status {response.status} with {response.body}")
        return response

    # ---- operations ----

    def document(self):
        build = self.node.cluster.build
        if build not in self.documents:
            with contextlib.closing(self.send("GET", f"{PREFIX}/openapi.json")) as connection:
                response = Response(connection.getresponse())
            check(response.status == 200, f"openapi.json: {response.status} {response.body}")
            self.documents[build] = response.json()
        return self.documents[build]

    def operations(self):
        """{operationId: (method, path, the document's operation object)}"""
        return {operation["operationId"]: (method.upper(), path, operation)
                for path, item in self.document()["paths"].items() for method, operation in item.items()}

    def encode(self, name, args):
        """(method, path, body, headers)"""
        check(name in self.operations(), f"the OpenAPI document has no operation {name!r}")
        method, path, operation = self.operations()[name]
        args = {key: value for key, value in args.items() if value is not None}
        path = re.sub(r"\{(\w+)\}", lambda match: urllib.parse.quote(str(args.pop(match[1])), safe="@"), path)
        pairs = [(key, query_value(item)) for key, value in args.items() for item in (value if isinstance(value, list) else [value])]
        form = "application/x-www-form-urlencoded"
        if method in ("GET", "DELETE"):
            return method, path + ("?" + urllib.parse.urlencode(pairs) if pairs else ""), None, {}
        if form in operation.get("requestBody", {}).get("content", {}):
            return method, path, urllib.parse.urlencode(pairs).encode(), {"Content-Type": form}
        return method, path, args, {}

    def validate(self, name, value, schema):
        errors = jsonschema.Draft202012Validator(closed(schema) if self.strict else schema).iter_errors(value)
        wrong = [f"{'/'.join(map(str, error.absolute_path))}: {error.message}" for error in errors]
        check(not wrong, f"{name}: the response does not match the OpenAPI document: {wrong[:5]} in {str(value)[:1000]}")

    def result_validate(self, name, status, media_type, value):
        responses = self.operations()[name][2]["responses"]
        described = responses.get(str(status)) or responses.get(f"{status // 100}XX")
        check(described, f"{name}: the OpenAPI document lacks the status {status}: {value}")
        content = described.get("content", {})
        match = content.get(media_type, content.get(f"{(media_type or '').split('/')[0]}/*"))
        check(match is not None or not value, f"{name}: the OpenAPI document lacks the media type {media_type}")
        if match and media_type == "application/json":
            if isinstance(value, dict) and "incomplete" in value:
                self.validate(name, {"incomplete": value["incomplete"]}, self.document()["components"]["schemas"]["Incomplete"])
                value = {key: member for key, member in value.items() if key != "incomplete"}
            self.validate(name, value, match["schema"])
        self.validated.add(name)

    def call(self, operation, /, **args):
        """The result: parsed JSON, or else the body's bytes. Arguments that are None are left out."""
        response = self.request(*self.encode(operation, args))
        if response.type == "application/problem+json":
            raise Problem(operation, response.json(), response.headers)
        value = response.json() if response.type == "application/json" else response.body
        is_partly = response.status == PARTLY_DONE
        self.result_validate(operation, 200 if is_partly else response.status, response.type, value)
        check(is_partly == (isinstance(value, dict) and "incomplete" in value), f"{operation}: status {response.status} with {value}")
        if is_partly:
            raise PartlyDone(operation, value)
        if isinstance(value, dict) and "csrf" in value:
            self.csrf = value["csrf"]
        return value

    def refused(self, operation, /, **args):
        try:
            result = self.call(operation, **args)
        except Problem as problem:
            return problem
        raise Failure(f"{operation} {args} is not refused: {result}")

    def partly(self, operation, /, **args):
        try:
            result = self.call(operation, **args)
        except PartlyDone as partly:
            return partly.result
        raise Failure(f"{operation} {args} is not partly done: {result}")

    def pages(self, operation, /, **args):
        """Yields each page of a list."""
        while True:
            page = self.call(operation, **args)
            yield page
            if not page.get("after"):
                return
            args["after"] = page["after"]

    def events(self, operation, /, **args):
        """Yields (event, data) as they arrive. Closing the generator disconnects."""
        method, path, body, headers = self.encode(operation, args)
        with contextlib.closing(self.send(method, path, body, {**headers, "Accept": "text/event-stream"})) as connection:
            response = connection.getresponse()
            if response.headers.get_content_type() == "application/problem+json":
                raise Problem(operation, json.load(response), response.headers)
            check(response.headers.get_content_type() == "text/event-stream", f"{operation}: {response.status} {response.headers}")
            fields = {}
            for line in response:
                name, _, value = line.decode().rstrip("\r\n").partition(":")
                if name:
                    fields[name] = value.strip()
                elif "data" in fields:
                    event, data = fields.get("event"), json.loads(fields["data"])
                    if event in ("result", "health"):
                        self.result_validate(operation if event == "result" else "cluster health", 200, "application/json", data)
                        self.validated.add(operation)
                    elif event == "problem":
                        self.validate(operation, data, self.document()["components"]["schemas"]["Problem"])
                    yield event, data
                    fields = {}
