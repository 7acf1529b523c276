"""The browser's part in a web login through an OpenID provider."""
import http.client
import http.cookies
import re
import urllib.parse

from support.addresses import ANN
from support.api import COOKIE, PREFIX
from support.cluster import check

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
