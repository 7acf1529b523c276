"""Web logins with a password, and checks of whether they still work."""
import os

from support.api import PREFIX, Api
from support.cluster import PASSWORD, TOP, check
from support.totp import App, login_code

NEW = "a rather different passphrase"


def manual():
    with open(os.path.join(TOP, "docs", "guide", "web-logins.md")) as f:
        return f.read()


def logged_in(node, user, password=PASSWORD, listener="https", **more):
    api = Api(node, listener=listener, strict=True)
    api.login(user, password, **more)
    return api


def sign_in_with_code(page, node, user):
    """On the sign-in page of a support.web.Page, for a role holder. See login_code."""
    code = login_code(node, user)
    page.fill("Email address", user)
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    page.fill("Verification code", code)
    page.click("button", "Verify")


def enroll_in_page(page):
    """On the page that demands a second factor."""
    page.click("button", "Set up")
    page.find("image", "QR code for your authenticator app")
    page.fill("Code from the app", App(page.run("document.querySelector('dialog a').href")).current())
    for button in "Turn on", "Close", "Done":
        page.click("button", button)


def expect(problem, status, code):
    check((problem.status, problem.code) == (status, code), f"{status} {code} is expected, not {problem}")


def status(api):
    return api.request("GET", f"{PREFIX}/session").status


def ended(api, why):
    for node in api.node.cluster.nodes:
        check(status(api.on(node)) == 401, f"{why}: the login works on {node.name}")


def copy_of(api):
    other = api.on(api.node)
    other.cookies = dict(api.cookies)
    return other
