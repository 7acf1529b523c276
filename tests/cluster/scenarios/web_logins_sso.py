"""Web logins of users whom others authenticate: a real OpenID provider, and an LDAP directory."""
import http.client
import http.cookies
import json
import re
import urllib.parse

from scenarios.web_logins import ANN, BOB, NEW, copy_of, data, ended, expect, logged_in, manual, status
from support.api import COOKIE, PREFIX, Api
from support.cluster import PASSWORD, check, wait_for
from support.ldap import Slapd
from support.oidc import CLIENT_SECRET, package_folder, providers_start

ATTEMPT = f"{COOKIE}-oidc"


class Visitor:
    """A browser at the provider, whose development login accepts any password."""

    def __init__(self, provider):
        self.provider, self.cookies, self.logins = provider, http.cookies.SimpleCookie(), 0

    def send(self, url, form=None):
        parts = urllib.parse.urlsplit(url)
        connection = http.client.HTTPConnection("127.0.0.1", urllib.parse.urlsplit(self.provider.issuer).port, timeout=60)
        headers = {"Host": urllib.parse.urlsplit(self.provider.issuer).netloc, "Content-Type": "application/x-www-form-urlencoded",
                   "Cookie": "; ".join(f"{name}={cookie.value}" for name, cookie in self.cookies.items() if cookie.value)}
        connection.request("POST" if form else "GET", f"{parts.path}?{parts.query}", form and urllib.parse.urlencode(form), headers)
        response = connection.getresponse()
        for field in response.headers.get_all("Set-Cookie", []):
            self.cookies.load(field)
        page = response.read().decode()
        connection.close()
        check(response.status < 400, f"the provider: {page}")
        return response.headers["Location"], page

    def authorize(self, url, user):
        """Returns the URL of the callback."""
        while "/session/oidc/callback/" not in url:
            target, page = self.send(url)
            if not target:
                prompt = re.search(r'name="prompt" value="(\w+)"', page)[1]
                self.logins += prompt == "login"
                target, _ = self.send(url, {"prompt": prompt, "login": user, "password": "anything"})
            url = target
        return url


def begin(api, address=ANN, **more):
    response = api.request("GET", f"{PREFIX}/session/oidc?" + urllib.parse.urlencode({"address": address, "return": "/admin/", **more}))
    return response.headers["Location"] if response.status == 303 else response.status


def finish(api, url):
    """As through a load balancer: the Host is that of the URL, whichever node is asked. A browser withholds the Strict cookie."""
    parts = urllib.parse.urlsplit(url)
    cookie = f"{ATTEMPT}={api.cookies[ATTEMPT]}" if ATTEMPT in api.cookies else None
    return api.request("GET", f"{parts.path}?{parts.query}", headers={"Host": parts.netloc, "Cookie": cookie}).headers["Location"]


def changed(url, **parameters):
    """None removes a parameter."""
    base, _, query = url.partition("?")
    return base + "?" + urllib.parse.urlencode({k: v for k, v in {**dict(urllib.parse.parse_qsl(query)), **parameters}.items() if v})


def refusals(a, provider):
    def attempt(wanted, user=ANN, request=None, callback=lambda url: url):
        api = Api(a)
        location = finish(api, callback(Visitor(provider).authorize(changed(begin(api), **request or {}), user)))
        check(location == f"/admin/#/login-failed/{wanted}" and COOKIE not in api.cookies, f"{user} {request}: {location}")
    attempt("denied", user="nobody@example.org")
    attempt("denied", user="dee@other.example")
    attempt("denied", request={"nonce": "another"})
    attempt("denied", request={"code_challenge": "A" * 43})
    attempt("denied", callback=lambda url: changed(url, iss="http://localhost:1"))
    attempt("denied", callback=lambda url: changed(url, code=None, error="access_denied"))
    attempt("expired", callback=lambda url: changed(url, state="0" * 64))
    attempt("expired", callback=lambda url: url.replace("/example.org?", "/other.example?"))
    a.ctl("user", "lock", BOB)
    attempt("denied", user=BOB)
    a.ctl("user", "unlock", BOB)
    for detail in ("the token is for a user of another domain", "the ID token belongs to another login", "refused the authorization code"):
        wait_for(lambda: detail in a.log_text(), 30, f"not logged: {detail}")
    check(finish(Api(a), Visitor(provider).authorize(begin(Api(a)), ANN)) == "/account/#/login-failed/expired", "another browser")
    check(begin(Api(a), **{"return": "//other.example/"}) == 400, "an open redirect")
    check(begin(Api(a), "dee@other.example") == "/admin/#/login-failed/notfound", "a domain without a provider")


def single_sign_on(t, package, a, b):
    provider, = providers_start(t, package, 1, console=f"https://{a.host}:{a.port['https']}{PREFIX}/session/oidc/callback/example.org")
    a.ctl("oidc", "set", "example.org", "--issuer", provider.issuer, "--audience", "mail", "--scope", "mail")
    check(begin(Api(a)).endswith("/notfound") and not Api(a).call("branding show", domain="example.org")["oidc"], "no client id")
    recipe, = re.findall(r"(?m)^    mailctl (oidc .*)", manual())
    a.ctl(*recipe.replace("https://sso.example.org", provider.issuer).replace("secret.txt", "-").split(), text=CLIENT_SECRET + "\n")
    a.ctl("role", "grant", ANN, "auditor")
    api, visitor = Api(a), Visitor(provider)
    callback = visitor.authorize(begin(api), ANN)
    replay = copy_of(api)
    check(finish(api.on(b), callback) == "/admin/" and list(api.cookies) == [COOKIE], api.cookies)
    shown = api.call("session show")
    check((shown["address"], shown["login"], shown["role"], shown["fresh"]) == (ANN, "oidc", "auditor", True), shown)
    check(finish(replay, callback).endswith("/denied"), "a code is used twice")
    check(finish(api.on(b), visitor.authorize(begin(api, reauthenticate=1), ANN)) == "/admin/" and visitor.logins == 2, "re-authentication")
    check([row["id"] for row in data(a, "user", "web-login", "list", ANN)["logins"]] == [shown["id"]], "it is the same login")
    check(finish(api, Visitor(provider).authorize(begin(api, reauthenticate=1), BOB)).endswith("/denied"), "as another user")
    silent = changed(begin(api, reauthenticate=1), prompt=None, max_age=None)
    check(finish(api, visitor.authorize(silent, ANN)).endswith("/denied") and visitor.logins == 2, "without a prompt")
    refusals(a, provider)
    provider.call("set", thin=True)
    other = Api(a)
    callback = Visitor(provider).authorize(begin(other, **{"return": "/mail/"}), BOB)
    check(finish(other, callback) == "/mail/" and provider.requests("/me") == 1, "UserInfo, and the return to webmail")
    check(other.call("session show")["address"] == BOB, "the user from UserInfo")
    a.ctl("user", "totp", "policy", "example.org", "all")
    check(other.call("user show", address=BOB)["address"] == BOB, "the provider's login needs a second factor of ours")
    expect(other.refused("session reauthenticate", password=PASSWORD), 403, "enrollment-required")
    expect(other.refused("session password", current=PASSWORD, password=NEW), 403, "enrollment-required")
    callback = visitor.authorize(begin(api), ANN)
    provider.call("set", mode="down")
    check(finish(api, callback).endswith("/unavailable") and status(api) == 200, "the provider is down")


def directory(t, a, b):
    user = "cy@ldap.example"
    a.ctl("domain", "add", "ldap.example")
    with Slapd(t.folder("slapd")) as slapd:
        slapd.add_user("cy", user)
        slapd.configure(a, "ldap.example")
        a.ctl("directory", "sync", "ldap.example")
        api = logged_in(b, user)
        check(api.call("session show")["password"] == "directory", "the kind of password")
        expect(api.refused("session password", current=PASSWORD, password=NEW), 409, "directory-password")
        expect(Api(a).refused("password change", address=user, current=PASSWORD, password=NEW), 409, "directory-password")
        for change in (slapd.disable, slapd.enable):
            change("cy")
            a.ctl("directory", "sync", "ldap.example", "--allow-removals", "1")
            ended(api, change.__name__)
        api = logged_in(b, user)
        slapd.set_password("cy", NEW)
        a.ctl("directory", "sync", "ldap.example")
        ended(api, "a new password in the directory")
        logged_in(b, user, NEW)


def run(t):
    package = package_folder()
    cluster = t.cluster(settings=["limits.password_cost=1"])
    a, b, _ = cluster.nodes
    lines = [{"domain": "example.org"}, {"domain": "other.example"}]
    lines += [{"user": user, "password": PASSWORD} for user in (ANN, BOB, "dee@other.example")]
    a.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    single_sign_on(t, package, a, b)
    t.say("single sign-on")
    directory(t, a, b)
    cluster.verify()
