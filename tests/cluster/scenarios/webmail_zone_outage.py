"""While a zone is away, webmail starts and shows mail without an error, and a password change comes with a warning."""
from support.addresses import SENDER
from support.api import Api
from support.cluster import PASSWORD, check
from support.health import wait_readiness
from support.mail import Smtp
from support.smtp import send
from support.web import Page, origin
from support.webmail import message
from support.webmail_list import click_row, see_rows
from support.zones import READ_ONLY, Sites

NEW_PASSWORD, WARNING = "quite another passphrase", "only one data center has it"
COUNT_WRITES = """window.writes = 0;
    (real => { window.fetch = (url, init) => real(url, init).finally(() => { writes += /Email\\/set/.test(init?.body); }); })(fetch)"""


def reading(page):
    see_rows(page, "Lunch")
    page.run(COUNT_WRITES)
    click_row(page, "Lunch")
    page.until("writes > 0 && Boolean(document.querySelector('.cards .is-unread'))", "the open message is not shown as unread")
    check(not page.controls("alert"), f"reading shows an error: {page.text()}")
    check(page.run("writes") == 1, "webmail repeats the refused write")


def password_change(page):
    page.click("link", "Password")
    page.fill("Current password", PASSWORD)
    page.fill("New password", NEW_PASSWORD)
    page.fill("Repeat the new password", NEW_PASSWORD)
    page.click("button", "Change password")
    page.see("Your password has been changed.")
    page.see(WARNING)
    page.audit("password-in-one-zone")
    page.click("button", "Dismiss")
    page.see_no(WARNING)


def run(t):
    sites = Sites(t).spread()
    node, user = sites.follower, sites.user
    sites.require_two()
    send(Smtp(node), SENDER, [user], bytes(message("Lunch", to=user)))
    sites.cut()
    wait_readiness(sites.a, READ_ONLY)
    page = Page(t, sites.cluster)
    page.open(f"{origin(node, 'webmail')}/mail/")
    page.fill("Email address", user)
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    reading(page)
    page.open(f"{origin(node, 'webmail')}/account/")
    password_change(page)
    result = Api(node, strict=True).call("password change", address=user, current=NEW_PASSWORD, password=PASSWORD)
    check(result.get("one_zone"), f"no warning without a login: {result}")
