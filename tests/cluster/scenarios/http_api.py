"""The HTTP API: the manual's recipes with curl, paging, problems, events, limits, and every operation against the OpenAPI document."""
import contextlib
import json
import os
import re
import subprocess

from support import api_tour
from support.api import PREFIX, Api, Problem
from support.cluster import PASSWORD, TOP, check, wait_for
from support.dns import Dns

ANN = "ann@example.org"
PER_CLIENT_MAX = 32
# The scenarios of web logins, links and bulk changes validate the endpoints that are not operations.
ELSEWHERE = re.compile(r"(session (?!list|kick)|password change|branding |link |user import|apply|export|sieve (read|write))")
with open(os.path.join(TOP, "docs", "guide", "http-api.md")) as f:
    MANUAL = f.read()


def document(t, api):
    """validate-api, from npm, has the official schema of OpenAPI 3.1."""
    path = os.path.join(t.dir, "openapi.json")
    with open(path, "w") as f:
        json.dump(api.call("openapi"), f)
    r = subprocess.run(["validate-api", path], capture_output=True, text=True, timeout=120)
    check(r.returncode == 0 and json.loads(r.stdout)["valid"], f"validate-api: {r.stdout[:2000]}{r.stderr}")
    check(len(api.operations()) == sum(map(len, api.document()["paths"].values())), "an operationId is used twice")
    for name, (_, path, operation) in api.operations().items():
        in_path = [p["name"] for p in operation["parameters"] if p["in"] == "path"]
        check(sorted(in_path) == sorted(re.findall(r"\{(\w+)\}", path)), f"{name}: {path} has the parameters {in_path}")


def recipe(api, heading):
    """The output of each of the section's commands."""
    section = MANUAL.split(f"## {heading}\n")[1].split("\n#")[0].replace("\\\n", "")
    env = {"PATH": os.environ["PATH"], "TOKEN": api.token, "API": f"https://localhost:{api.node.port['https']}{PREFIX}",
           "CURL_CA_BUNDLE": api.node.cluster.ca}
    results = [subprocess.run(line, shell=True, env=env, capture_output=True, text=True, timeout=60)
               for line in re.findall(r"(?m)^    (curl .*)", section)]
    check(results and all(r.returncode == 0 for r in results), f"{heading}: {results}")
    return [r.stdout for r in results]


def recipes(api):
    [ann] = json.loads(recipe(api, "Managing users")[-1])["users"]
    check((ann["address"], ann["name"], ann["quota"], ann["state"]) == (ANN, "Ann Tan", 10 << 30, "active"), f"listed: {ann}")
    for name in ("bob", "cy", "di+x"):
        api.call("user add", address=f"{name}@example.org", password=PASSWORD)
    page = json.loads(recipe(api, "Paging")[0])
    check([u["address"] for u in page["users"]] == ["bob@example.org", "cy@example.org"] and page["after"], f"the page is {page}")
    shown = json.loads(re.search(r"```json\n(.*?)```", MANUAL, re.S)[1])
    problem = json.loads(recipe(api, "Errors")[0])
    check(problem == shown, f"the manual shows {shown}, the node answers {problem}")
    stream = recipe(api, "Progress and live health")[0]
    check(re.search(r'event: ?result\ndata: ?\{"mail":\[\]', stream), f"the events are {stream}")


def every_node(api, cluster):
    """A change through one node shows on the next, and a list continues on any."""
    for node, other in zip(cluster.nodes, cluster.nodes[1:] + cluster.nodes[:1]):
        api.on(node).call("user name", address=ANN, name=f"Ann of {node.name}")
        check(api.on(other).call("user show", address=ANN)["name"] == f"Ann of {node.name}", f"{other.name} is behind")
    seen, after = [], None
    for node in cluster.nodes * 2:
        page = api.on(node).call("user list", limit=1, after=after)
        seen, after = seen + [user["address"] for user in page["users"]], page.get("after")
        if not after:
            break
    check(seen == [f"{name}@example.org" for name in ("ann", "bob", "cy", "di+x")], f"the pages have {seen}")
    shown = json.loads(api.node.ctl("--json", "user", "show", "di+x@example.org").stdout)
    check(api.request("GET", f"{PREFIX}/users/di+x@example.org").json() == shown, "mailctl and the API differ")


def problems(api):
    user = f"/users/{ANN}"
    before = api.call("user show", address=ANN)
    for method, path, body, headers, status, code, part in (
            ("GET", "/nowhere", None, {}, 404, "no-such-route", ""),
            ("GET", "/users/", None, {}, 404, "no-such-route", ""),
            ("PUT", "/users", {}, {}, 405, "method-not-allowed", "GET, HEAD, POST"),
            ("GET", "/users", None, {"Authorization": None}, 401, "denied", ""),
            ("POST", "/users", b"{", {"Authorization": None}, 401, "denied", ""),
            ("POST", "/users", b'{"password": secret}', {}, 400, "invalid", "not valid JSON"),
            ("POST", "/users", [], {}, 400, "invalid", "JSON object"),
            ("POST", "/user-imports", {"csv": "\\", "file": [{}] * 10000}, {}, 400, "invalid", "more than 10000 JSON values"),
            ("POST", "/user-imports", {"csv": '",[{' * 10000, "x": 1}, {}, 400, "invalid", "unknown parameter: x"),
            ("POST", f"{user}/forward", {"targets": ["a@b.example"] * 1001}, {}, 400, "invalid", "targets: more than 1000 items"),
            ("POST", "/users", b"address=x", {"Content-Type": "application/x-www-form-urlencoded"}, 415, "invalid", "application/json"),
            ("POST", "/users", {"address": "x@example.org"}, {}, 400, "invalid", "password is missing"),
            ("POST", "/users", {"address": "x@example.org", "password": "abc"}, {}, 403, "denied", "12 characters"),
            ("PUT", "/settings/queue.lifetime", {"value": "soon"}, {}, 422, "invalid", "queue.lifetime"),
            ("POST", "/users", {"address": ANN, "password": PASSWORD}, {}, 409, "exists", "exists"),
            ("GET", "/users?limit=many", None, {}, 400, "invalid", "limit: must be a number"),
            ("GET", "/users?colour=%E2%82%AC", None, {}, 400, "invalid", "unknown parameter: colour"),
            ("GET", "/users/%FF", None, {}, 400, "invalid", "UTF-8"),
            ("PATCH", f"{user}/quota", {"quota": "lots"}, {}, 400, "invalid", "quota"),
            ("PUT", f"{user}/name", {"address": "bob@example.org", "name": "Bob"}, {}, 400, "invalid", "the path"),
            ("POST", f"{user}/lock?only_sending=true", None, {}, 400, "invalid", "in the body"),
            ("DELETE", user, {"dry_run": True}, {}, 400, "invalid", "in the query"),
            ("GET", f"{user}/forward?targets=x@remote.example", None, {}, 400, "invalid", "use POST"),
            ("POST", f"{user}/vacation", {"file": "reply.txt"}, {}, 400, "invalid", "unknown parameter: file"),
            ("POST", "/mail/expire", {"step": "timer"}, {}, 400, "invalid", "unknown parameter: step"),
            ("POST", "/user-imports", {"csv": "", "dryrun": True}, {}, 400, "invalid", "unknown parameter: dryrun")):
        r = api.request(method, PREFIX + path, body, headers)
        check(r.status == status and r.json()["code"] == code and part in r.json()["detail"] and b"secret" not in r.body,
              f"{method} {path}: {r.status} {r.body}")
        check(status != 405 or r.headers["Allow"] == part, f"Allow: {r.headers['Allow']}")
    check(api.call("user show", address=ANN) == before, "a refused request has changed the user")
    head = api.request("HEAD", PREFIX + user)
    check((head.status, head.body) == (200, b""), f"HEAD: {head.status} {head.body}")
    [(event, data)] = api.events("user show", address="nobody@example.org")
    check((event, data["status"]) == ("problem", 404), f"the event is {event} {data}")
    confined = Api.with_token(api.node, "--role", "helpdesk", "--domain", "example.org")
    for operation in ("settings list", "export"):
        check(confined.refused(operation).status == 403, f"the helpdesk may run {operation}")


def stream_opens(api):
    with contextlib.suppress(Problem), contextlib.closing(api.events("health events")) as events:
        return next(events)


def limits(api):
    """One token's requests do not keep another's out, and those of a client that has gone stop counting."""
    busy = Api.with_token(api.node)
    streams = [busy.events("health events") for _ in range(PER_CLIENT_MAX)]
    for events in streams:
        event, data = next(events)
        check(event == "health" and len(data["members"]) == 3 and "@" not in json.dumps(data), f"the event is {event} {data}")
    problem = busy.refused("user list")
    check((problem.status, problem.code) == (429, "busy") and problem.headers["Retry-After"], f"one too many: {problem}")
    check(stream_opens(api), "another token is refused too")
    check(next(streams[0])[0] == "health", "the stream has one event only")
    for events in streams:
        events.close()
    wait_for(lambda: stream_opens(busy), 30, "closed streams still count")


def abandoned(api, dns):
    """Operations that wait for DNS outlive their clients, and give up their places."""
    busy = Api.with_token(api.node)
    dns.silent.add("example.org")
    connections = [busy.send("GET", f"{PREFIX}/domains/example.org/dns/check", headers={"Accept": "text/event-stream"})
                   for _ in range(PER_CLIENT_MAX)]
    for connection in connections:
        with contextlib.closing(connection), connection.getresponse() as response:
            check(response.status == 200, f"the check begins with {response.status}")
    wait_for(lambda: stream_opens(busy), 30, "abandoned operations still count")
    dns.silent.clear()


def quorum_lost(api, cluster):
    """The node that is left says so, and stops although a stream is open."""
    for node in cluster.nodes:
        if node is not api.node:
            node.kill()
    wait_for(lambda: api.call("cluster health")["reachable"] == 1, 30, "the health data does not show the loss")
    check(api.call("status")["problems"], "the status shows no problem")
    with contextlib.closing(api.events("health events")) as events:
        next(events)
        api.node.stop()


def run(t):
    dns = Dns()
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    api = Api.with_token(cluster.nodes[0], strict=True)
    for step in (recipes, problems, limits):
        step(api)
        t.say(step.__name__)
    abandoned(api, dns)
    every_node(api, cluster)
    document(t, api)
    t.say("the document is valid")
    api_tour.run(t, api, cluster)
    missed = [name for name in api.operations() if name not in api.validated and not ELSEWHERE.match(name)]
    check(not missed, f"no result was validated for {missed}; add a call to tests/cluster/support/api_tour.py")
    t.say(f"{len(api.validated)} operations match the document")
    quorum_lost(api, cluster)
