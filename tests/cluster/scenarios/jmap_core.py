"""The core of JMAP: the session, logins and their end, limits, shared accounts, blobs, push, and states across nodes."""
import base64
import contextlib
import json
import random
import time
import urllib.error
import urllib.request

from support.addresses import ANN, BOB, DEE, EVE
from support.api import Api
from support.blobs import blob_of, message
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.credentials import Provider
from support.jmap import CORE, MAIL, SESSION, Jmap, Response, ref
from support.mail import Imap
from support.mailctl import ask

FAY = "fay@example.org"
ERROR = "urn:ietf:params:jmap:error:"
ECHO = {"using": [CORE], "methodCalls": [["Core/echo", {"a": 1}, "c"]]}
MESSAGE_MAX = 2 << 20


def status(client):
    return client.http("GET", SESSION).status


def problem(response):
    return response.status, response.json()["type"].removeprefix(ERROR), response.json().get("limit")


def session(cluster):
    node = cluster.nodes[0]
    ann = Jmap(node, ANN)
    sessions = [ann.on(n).session() for n in cluster.nodes]
    same({(s["state"], s["username"]) for s in sessions}, {(sessions[0]["state"], ANN)}, "the sessions of all nodes")
    same(sessions[0]["apiUrl"], f"https://{node.host}:{node.port['web']}/jmap/api", "apiUrl")
    same(ann.request()["sessionState"], sessions[0]["state"], "sessionState")
    refused = Jmap(node).http("GET", SESSION)
    same((refused.status, refused.headers["WWW-Authenticate"][:5], refused.headers["Access-Control-Allow-Origin"]), (401, "Basic", "*"),
         "no login")
    same(Jmap(node).http("GET", SESSION, headers={"Sec-Fetch-Site": "none"}).headers["WWW-Authenticate"][:6], "Bearer",
         "a browser's challenge")
    preflight = Jmap(node).http("OPTIONS", ann.path("apiUrl"))
    check(preflight.status == 204 and "Authorization" in preflight.headers["Access-Control-Allow-Headers"] and
          "Access-Control-Allow-Credentials" not in preflight.headers, f"preflight: {preflight.status} {preflight.headers}")
    same([ann.http("GET", path).status for path in ("/jmap/api", "/jmap/other")], [405, 404], "wrong routes")
    for port in "http", "webplain":
        try:
            url = f"http://{node.host}:{node.port[port]}{SESSION}"
            code = urllib.request.urlopen(urllib.request.Request(url, headers=ann.fields)).status
        except urllib.error.HTTPError as e:
            code = e.code
        same(code, 404, f"the session on the port {port}")


def requests(node):
    """As a user of its own, whose abandoned requests may count for a while."""
    fay = Jmap(node, FAY)
    api, limits = fay.path("apiUrl"), fay.session()["capabilities"][CORE]
    for body, headers, expected in (
            (b"{", {}, (400, "notJSON", None)), (ECHO, {"Content-Type": "text/plain"}, (400, "notJSON", None)),
            ({}, {}, (400, "notRequest", None)), ({**ECHO, "using": ["urn:other"]}, {}, (400, "unknownCapability", None)),
            ({**ECHO, "methodCalls": ECHO["methodCalls"] * (limits["maxCallsInRequest"] + 1)}, {}, (400, "limit", "maxCallsInRequest")),
            (None, {"Content-Length": str(limits["maxSizeRequest"] + 1)}, (400, "limit", "maxSizeRequest"))):
        same(problem(fay.http("POST", api, body, headers)), expected, "a bad request")
    same(fay.http("POST", api, {**ECHO, "using": []}).json()["methodResponses"][0][1]["type"], "unknownMethod", "without the capability")
    same(fay.error("Mailbox/get", accountId=None), "invalidArguments", "without an account")
    same(fay.error("Mailbox/get", accountId=Jmap(node, BOB).account), "accountNotFound", "another user's account")
    same(fay.error("Mailbox/get", ids=["M1"] * (limits["maxObjectsInGet"] + 1)), "requestTooLarge", "too many ids")
    large = "é" * 500_000
    same(fay.call("Core/echo", text=large), {"text": large}, "a large request")
    for path, limit in (api, "maxConcurrentRequests"), (fay.path("uploadUrl", accountId=fay.account), "maxConcurrentUpload"):
        with contextlib.ExitStack() as stack:
            def held_answer():
                """Of one more request that never sends its body. The server drops such a request after ten seconds."""
                held = fay.send("POST", path, None, {"Content-Length": "999999", "Expect": "100-continue"})
                stack.callback(held.close)
                return stack.enter_context(held.sock.makefile("rb"))
            for _ in range(limits[limit]):
                same(held_answer().read(12), b"HTTP/1.1 100", f"a request within {limit}")
            refusal = wait_for(lambda: (answer := held_answer()).read(12) == b"HTTP/1.1 429" and answer.read(), 60, f"no {limit}")
            same(json.loads(refusal.partition(b"\r\n\r\n")[2])["limit"], limit, "the limit that is named")
        wait_for(lambda: fay.http("POST", path, ECHO).status < 300, 30, f"abandoned requests count against {limit}")


def switches(admin, node):
    dee = Jmap(node, DEE)
    for options, expected in ("--imap off", 403), ("--jmap on", 200), ("--imap on --jmap off", 403), ("--jmap default", 200):
        admin.ctl("user", "protocols", DEE, *options.split())
        same(status(dee), expected, f"after {options}")
    for scope, expected in ("imap", 200), ("jmap", 200), ("pop3,submission", 403):
        password = ask(admin, "user", "app-password", "add", DEE, scope, "--protocols", scope)["password"]
        same(status(Jmap(node, DEE, password)), expected, f"an app password for {scope}")
    same(status(Jmap(node, DEE, "a wrong password", source="127.0.9.1")), 401, "a wrong password")
    wait_for(lambda: "127.0.9.1" in "".join(line for line in node.log_text().splitlines() if "login failed" in line), 30,
             "no failed login in the log")


def one_connection(admin, node):
    """A connection remembers the hash of its last password, which must admit nothing else, and not outlast a change."""
    user, new = "gus@example.org", "another long password"
    admin.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    with contextlib.closing(Jmap(node, source="127.0.9.2").connect()) as connection:
        def request(method, fields):
            connection.request(method, SESSION, headers=fields)
            response = connection.getresponse()
            check(not response.will_close, f"HTTP {response.status} closes the connection")
            return Response(response)

        def expect(name, password, expected, what, method="GET"):
            try:
                response = request(method, Jmap(node, name, password).fields)
            except OSError:  # it was idle for too long
                connection.close()
                response = request(method, Jmap(node, name, password).fields)
            same((response.status, response.status == 200 and response.json()["username"]), (expected, expected == 200 and name), what)

        for name in user, user, ANN, user:
            expect(name, PASSWORD, 200, "the right password")
        expect(user, new, 401, "a wrong password after the right one")
        for change, stdin, password in ("passwd", new + "\n", PASSWORD), ("lock", None, new):
            expect(user, password, 200, f"before `user {change}`")
            expect(user, password, 204, "a request that ends the session, so that the change does not close it", "OPTIONS")
            admin.ctl("user", change, user, *["--password-stdin"] * bool(stdin), text=stdin)
            expect(user, password, 401, f"after `user {change}`")


def web_login(node):
    api = Api(node, listener="web")
    api.login(DEE, PASSWORD)
    dee = Jmap(node, web=api)
    same(dee.call("Core/echo", a=1), {"a": 1}, "with a web login")
    for path in dee.path("apiUrl"), dee.path("uploadUrl", accountId=dee.account):
        for headers in ({"X-CSRF-Token": None}, {"X-CSRF-Token": "0" * 32}, {"Origin": "https://other.example"},
                        {"Sec-Fetch-Site": "same-site"}):
            same(dee.http("POST", path, ECHO, headers).status, 403, f"{path} with {headers}")
    return api, dee


def credentials_end(t, admin, node):
    provider = Provider(t)
    admin.ctl("oidc", "set", "example.org", "--issuer", provider.issuer, "--audience", "mail")
    token = Jmap(node, token=provider.token(DEE, int(time.time()) - 5))
    wait_for(lambda: status(token) == 200, 30, lambda: f"an access token gets {status(token)}", every=0.5)
    api, web = web_login(node)
    app = Jmap(node, DEE, ask(admin, "user", "app-password", "add", DEE, "phone")["password"])
    for client, end, expected in (
            (app, lambda: admin.ctl("user", "app-password", "remove", DEE, "phone"), 401),
            (web, lambda: api.call("session end"), 401),
            (Jmap(node, DEE), lambda: admin.ctl("user", "protocols", DEE, "--jmap", "off"), 403),
            (token, lambda: admin.ctl("user", "lock", DEE), 401)):
        with client.events() as stream:
            end()
            stream.wait_ended()
        same(status(client), expected, "after the end of the credential")
        admin.ctl("user", "protocols", DEE, "--jmap", "default")


def blobs(cluster):
    node, other, _ = cluster.nodes
    ann, eve = Jmap(node, ANN), Jmap(other, EVE)
    data = random.randbytes(MESSAGE_MAX)
    same(ann.session()["capabilities"][CORE]["maxSizeUpload"], MESSAGE_MAX, "maxSizeUpload")
    for body in b"", b"\0\n\r", data:
        uploaded = ann.upload(body, "image/png")
        same((uploaded["size"], uploaded["type"]), (len(body), "image/png"), "an upload")
        same(ann.on(other).download(uploaded["blobId"]), body, "a download from another node")
    same(ann.upload(iter([data[:70000], data[70000:]]))["blobId"], uploaded["blobId"], "a chunked upload")
    path = ann.path("uploadUrl", accountId=ann.account)
    same(problem(ann.http("POST", path, None, {"Content-Length": str(MESSAGE_MAX + 1)})), (413, "limit", "maxSizeUpload"), "a large upload")
    same([eve.fetch(uploaded["blobId"], account).status for account in (eve.account, ann.account)], [404, 404], "another user's upload")
    same(eve.http("POST", path, b"x").status, 404, "an upload to another user's account")

    page = ann.upload(b"<script></script>")["blobId"]
    headers = ann.fetch(page, name='a"\r\né.html', media_type="text/html").ok().headers
    same((headers["Content-Type"], headers["Content-Disposition"], headers["Content-Security-Policy"], headers["X-Content-Type-Options"]),
         ("text/html", "attachment; filename=\"a_____.html\"; filename*=UTF-8''a%22%0D%0A%C3%A9.html",
          "sandbox; default-src 'none'", "nosniff"), "the fields of a download")
    same(ann.fetch(page, media_type="text/javascript", headers={"Sec-Fetch-Dest": "script"}).status, 403, "a blob as a script")
    same(ann.fetch(page, media_type="text/html\r\nA: b").status, 400, "a line end in the type")


def shared(cluster):
    """Bob shares one of two mailboxes with Ann."""
    node, other, _ = cluster.nodes
    ann, bob, imap = Jmap(node, ANN), Jmap(node, BOB), Imap(other, BOB)
    attachment = random.randbytes(600_000)
    head, encoded = b"Content-Transfer-Encoding: base64\r\n\r\n", base64.encodebytes(attachment).replace(b"\n", b"\r\n")
    imap.do("CREATE Team")
    imap.append("Team", head + encoded)
    imap.append("INBOX", message("private"))
    whole, private, before = blob_of(head + encoded), blob_of(message("private")), ann.session()["state"]
    part = f"{whole}_{len(head):x}-{len(encoded):x}s"
    same(bob.download(private), message("private"), "a message")
    same(bob.fetch(f"{private}_1-ffffr").status, 404, "a range beyond the message")
    with ann.events(types="Mailbox") as stream:
        imap.do(f"SETACL Team {ANN} lr")
        same(list(stream.state()), [bob.account], "the push of a new account")
    account = ann.session()["accounts"][bob.account]
    check(ann.known["state"] != before, "the session's state has not changed")
    same((account["name"], account["isPersonal"], account["isReadOnly"], set(account["accountCapabilities"])),
         (BOB, False, True, {CORE, MAIL, *(f"https://merlion.invalid/jmap/{name}" for name in ("unsubscribe", "verdict", "threads"))}),
         "the account")
    mailboxes = ann.call("Mailbox/get", accountId=bob.account)["list"]
    same([(m["name"], m["totalEmails"], m["myRights"]["mayAddItems"]) for m in mailboxes], [("Team", 1, False)], "shared mailboxes")
    same(ann.download(part, bob.account), attachment, "a part of a shared message")
    same([ann.fetch(private, bob.account).status, ann.fetch(whole).status], [404, 404], "messages outside the share")
    result = ann.call("Blob/copy", fromAccountId=bob.account, blobIds=[part, private])
    same((list(result["copied"]), result["notCopied"][private]["type"]), ([part], "blobNotFound"), "Blob/copy of a part")
    same(ann.fetch(whole).status, 404, "the message of a copied part")
    same(ann.call("Blob/copy", fromAccountId=bob.account, blobIds=[whole])["copied"], {whole: whole}, "Blob/copy of a message")
    same(ann.error("Blob/copy", fromAccountId=ann.account, blobIds=[]), "invalidArguments", "Blob/copy within an account")
    imap.do(f"DELETEACL Team {ANN}")
    same(ann.fetch(part, bob.account).status, 404, "a part after the end of the share")
    same(ann.error("Blob/copy", fromAccountId=bob.account, blobIds=[whole]), "fromAccountNotFound", "Blob/copy after the end of the share")
    same(ann.download(result["copied"][part]), attachment, "the copy")
    imap.logout()


def idle_streams(node):
    """They do not count among an account's 32 calls."""
    eve = Jmap(node, EVE)
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(eve.events(types="EmailDelivery", closeafter="state")) for _ in range(40)]
        same(stack.enter_context(eve.events(types="Identity", ping=1)).next(), ("ping", {"interval": 1}), "a ping")
        imap = Imap(node, EVE)
        imap.append("INBOX", message("for all"))
        imap.logout()
        for stream in streams:
            same((list(stream.state()[eve.account]), stream.next()), (["EmailDelivery"], None), "one event, and the end")
    wait_for(lambda: node.metric("merlion_jmap_event_streams") == 0, 60,
             lambda: f"{node.metric('merlion_jmap_event_streams')} streams are left")


def failover(cluster):
    """States and event ids from a node that is killed are valid on the others."""
    first = cluster.leader()
    second, third = (n for n in cluster.nodes if n is not first)
    ann = Jmap(first, ANN)
    state = ann.call("Mailbox/get", ids=[])["state"]
    with ann.events() as stream:
        imap = Imap(second, ANN)
        imap.append("INBOX", message("one"))
        imap.logout()
        changed = stream.state()[ann.account]
        same((sorted(changed), changed["Mailbox"]), (["Email", "EmailDelivery", "Mailbox", "Thread"], ann.call("Mailbox/get")["state"]),
             "the push")
        first.kill()
    ann = ann.on(third)

    def accepts_writes(node):
        return node.ctl("user", "protocols", BOB, "--pop3", "off", ok=False).returncode == 0
    wait_for(lambda: accepts_writes(second) and accepts_writes(third), 90, "no new leader")
    imap = Imap(second, ANN)
    imap.do("CREATE Later")
    imap.logout()
    with ann.events(last_id=stream.id) as again:
        missed = again.state()[ann.account]
    changes, created = ann.calls(("Mailbox/changes", {"sinceState": state}),
                                 ("Mailbox/get", {"#ids": ref(0, "Mailbox/changes", "/created")}))
    same(([m["name"] for m in created["list"]], len(changes["updated"]), changes["newState"]), (["Later"], 1, missed["Mailbox"]),
         "the changes")
    same(ann.error("Mailbox/changes", sinceState="x"), "cannotCalculateChanges", "an unknown state")
    with ann.events() as stream, contextlib.closing(ann.send("POST", ann.path("apiUrl"), ECHO)) as connection:
        same(Response(connection.getresponse()).status, 200, "before the stop")
        third.stop()
        stream.wait_ended()
    first.start()
    third.start()
    cluster.wait_well()


def run(t):
    cluster = t.cluster(settings=[f"limits.message_size_mb={MESSAGE_MAX >> 20}"])
    admin, node, _ = cluster.nodes
    admin.ctl("domain", "add", "example.org")
    for user in ANN, BOB, EVE, DEE, FAY:
        admin.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    session(cluster)
    requests(node)
    switches(admin, node)
    one_connection(admin, node)
    credentials_end(t, admin, node)
    blobs(cluster)
    shared(cluster)
    idle_streams(node)
    failover(cluster)
    cluster.verify()
