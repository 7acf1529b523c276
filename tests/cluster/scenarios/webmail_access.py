"""Where webmail is served and to whom: ports, policies, roles, its switch, address completion, and the size of the first load."""
import gzip
import json

from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check
from support.jmap import SESSION, Jmap, ref
from support.mail import Imap
from support.mailctl import ask
from support.web_logins import sign_in_with_code
from support.webmail import ANN, BOB, CAROL, DOMAIN, Webmail, message

FIRST_LOAD_MAX = 250_000
OTHER = "example.sg.example"  # its addresses follow the first domain's in the store


def login(w, user, listener="webmail"):
    api = Api(w.node, listener=listener)
    api.login(user, PASSWORD)
    return api


def mail_status(w, api, listener="webmail"):
    return Jmap(w.node, web=api, listener=listener).http("GET", SESSION).status


def ports(w):
    public, console = Jmap(w.node, listener="webmail"), Jmap(w.node, listener="https")
    for path in "/mail/", "/mail/frame", "/mail/frame-remote", "/mail/worker.js", "/assets/mail/main.js", "/assets/npm/purify.js":
        same((public.http("GET", path).status, console.http("GET", path).status), (200, 404), f"{path} without and with admin = yes")
    for path in "/admin/", "/metrics", "/assets/mail/index.html", "/assets/mail/read/frame.html":
        same(public.http("GET", path).status, 404, path)
    same(public.http("GET", "/mail").headers["Location"], "/mail/", "the redirect")
    same([b'href="/mail/"' in port.http("GET", "/").body for port in (public, console)], [True, False], "the link on the setup page")


def policies(w):
    public = Jmap(w.node, listener="webmail")

    def policy(path):
        return {words[0]: words[1:] for words in map(str.split, public.http("GET", path).headers["Content-Security-Policy"].split(";"))}
    app, frame, remote = map(policy, ("/mail/", "/mail/frame", "/mail/frame-remote"))
    same((app["default-src"], app["script-src"], app["require-trusted-types-for"]), (["'none'"], ["'self'"], ["'script'"]), "scripts")
    for name, found in ("application", app), ("frame", frame):
        sources = {source for directive, values in found.items() if directive.endswith("-src") for source in values}
        same(sources - {"'none'", "'self'", "'unsafe-inline'", "data:", "blob:"}, set(), f"remote sources of the {name}")
    same({"allow-scripts", "allow-forms", "allow-top-navigation"} & set(frame["sandbox"]), set(), "the frame's sandbox")
    same((frame["default-src"], frame.get("script-src"), frame["form-action"]), (["'none'"], None, ["'none'"]), "the frame")
    same({**remote, "img-src": None}, {**frame, "img-src": None}, "the frame that may load images")
    for path, strict in ("/mail/frame-events", frame), ("/mail/frame-remote-events", remote):
        same(policy(path), {**strict, "sandbox": [*strict["sandbox"], "allow-scripts"]}, "the frame for WebKit")

    plain = public.http("GET", "/mail/").body
    for accepted, expected in ("br, GZip", "gzip"), ("gzip ; q=0.5", "gzip"), ("gzip;q=0.0, br;q=1", None), ("x-gzip2", None):
        response = public.http("GET", "/mail/", headers={"Accept-Encoding": accepted})
        same(response.headers["Content-Encoding"], expected, f"the coding for {accepted}")
        same(gzip.decompress(response.body) if expected else response.body, plain, "the page")


def roles(w):
    w.ctl("role", "grant", CAROL, "administrator")
    same(mail_status(w, login(w, CAROL)), 200, "a role holder without a second factor")
    console, mail = login(w, CAROL, "https"), login(w, CAROL)
    console.call("user list")
    same([mail.on(w.node, port).refused("user list").status for port in ("webmail", "https")], [403, 403], "a mail login lists users")
    same((mail_status(w, mail), mail_status(w, mail, "https")), (200, 403), "a mail login without and with admin = yes")
    same(mail_status(w, console), 401, "a console login reads mail")


def switch(w):
    def state():
        row = next(row for row in ask(w, "user", "protocols", ANN)["protocols"] if row["protocol"] == "webmail")
        return row["state"], row["set_by"], mail_status(w, ann), w.jmap().http("GET", SESSION).status
    ann = login(w, ANN)
    same(state(), ("on", "jmap", 200, 200), "by default")
    effects = w.ctl("domain", "protocols", DOMAIN, "--webmail", "off", "--preview").stdout
    check("webmail" in effects and ANN in effects, f"the preview: {effects}")
    with Jmap(w.node, web=ann, listener="webmail").events() as stream:
        w.ctl("domain", "protocols", DOMAIN, "--webmail", "off", "--yes")
        stream.wait_ended()
    same(state(), ("off", "domain", 403, 200), "off for the domain")
    same(mail_status(w, login(w, f"eve@{OTHER}")), 200, "another domain")
    same(ann.call("session show")["address"], ANN, "self-service")
    Imap(w.node, ANN).logout()
    exported = w.ctl("export").stdout
    check('"webmail":"off"' in exported.replace(" ", ""), f"the export: {exported}")
    w.ctl("apply", "-", "--yes", text=json.dumps({"user": ANN, "protocols": {"webmail": "on", "imap": "off"}}) + "\n")
    same(state(), ("on", "user", 200, 403), "webmail alone")
    w.ctl("domain", "protocols", DOMAIN, "--webmail", "default", "--yes")
    w.ctl("user", "protocols", ANN, "--webmail", "default", "--yes")
    same(state(), ("off", "jmap", 403, 403), "following IMAP")
    w.ctl("user", "protocols", ANN, "--imap", "default", "--yes")


def completion(w):
    def found(client, **condition):
        return client.calls(("Principal/query", {"filter": condition}),
                            ("Principal/get", {"#ids": ref(0, "Principal/query", "/ids")}))[1]["list"]

    def names(client, **condition):
        return [p["email"].removesuffix(f"@{DOMAIN}") for p in found(client, **condition)]
    ann, bob, eve = w.jmap(), w.jmap(BOB), w.jmap(f"eve@{OTHER}")
    for user, name in ("wei", "陈伟 Chén"), ("gone", "Gone Away"):
        w.ctl("user", "add", f"{user}@{DOMAIN}", "--name", name, "--password-stdin", text=PASSWORD + "\n")
    gone, = found(ann, name="gone away")
    w.ctl("user", "leave", gone["email"], "--yes")
    for alias in f"team@{DOMAIN}", f"board@{DOMAIN}", f"secret@{OTHER}":
        w.ctl("alias", "add", alias, BOB, CAROL)
    w.ctl("alias", "set", f"board@{DOMAIN}", "--senders", "members", "--yes")
    same(names(ann), ["ann", "bob", "carol", "team", "wei"], "Ann's principals")
    same(names(bob, type="group"), ["board", "team"], "the lists of a member")
    same([names(ann, text=text) for text in ("伟", "CHEN", "lim", "tea", "eve", "secret")], [["wei"], ["wei"], ["bob"], ["team"], [], []],
         "searches")
    same(names(ann, accountIds=[ann.account, bob.account]), ["ann"], "by account")
    same([list(p["accounts"] or ()) for p in found(ann, type="individual")], [[ann.account], [], [], []], "accounts")
    same(names(eve), [f"eve@{OTHER}", f"secret@{OTHER}"], "another customer's principals")
    hidden = [gone["id"], eve.account, *("L" + local.encode().hex() for local in ("board", "secret", f"secret@{OTHER}", "team\0", ""))]
    same(ann.call("Principal/get", ids=hidden)["notFound"], hidden, "hidden principals")
    same(ann.call("Principal/set", destroy=[bob.account])["notDestroyed"][bob.account]["type"], "forbidden", "Principal/set")
    same(ann.error("Principal/changes", sinceState="x"), "cannotCalculateChanges", "Principal/changes")
    w.ctl("settings", "set", "jmap.principals", "no")
    same((names(ann), ann.call("Principal/get", ids=[bob.account])["list"]), (["ann"], []), "with jmap.principals = no")


def first_load(w):
    """Of the application's files, from the sign-in page to the inbox."""
    w.deliver(message("Lunch"))
    page = w.sign_in()
    page.see("Lunch")
    sizes = page.run("""[...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")]
        .map((entry) => [new URL(entry.name).pathname, entry.encodedBodySize])""")
    total = sum(size for _, size in sizes)
    check(20_000 < total < FIRST_LOAD_MAX, f"the first load has {total} bytes: {sizes}")
    return total


def refusals_in_the_browser(w):
    page = w.page
    w.ctl("domain", "protocols", DOMAIN, "--webmail", "off", "--yes")
    page.see("turned off")
    page.see_no("Lunch")
    page.reload()
    page.see("turned off")
    page.audit("webmail-off")
    w.ctl("domain", "protocols", DOMAIN, "--webmail", "default", "--yes")

    page.open("about:blank")
    (name, value), = login(w, CAROL, "https").cookies.items()
    page.ask("Network.setCookie", name=name, value=value, url=w.origin, secure=True, httpOnly=True, path="/")
    w.deliver(message("For Carol"), to=CAROL)
    page.open(f"{w.origin}/mail/")
    sign_in_with_code(page, w.node, CAROL)
    page.see("For Carol")


def run(t):
    w = Webmail(t, settings=["limits.password_cost=1"])
    w.ctl("domain", "add", OTHER)
    w.ctl("user", "add", f"eve@{OTHER}", "--password-stdin", text=PASSWORD + "\n")
    for part in roles, switch, completion, policies, ports:
        part(w)
        t.say(part.__name__)
    t.say(f"the first load has {first_load(w)} bytes")
    refusals_in_the_browser(w)
