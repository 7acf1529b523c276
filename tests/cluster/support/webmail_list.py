"""The message list of webmail as the user sees it, and the same mail as IMAP has it."""
import contextlib
import json
import re

from support.cluster import Unavailable, wait_for
from support.mail import Imap, ImapNo
from support.web import CLICK_POINT
from support.webmail import ANN

SUBJECTS = "[...document.querySelectorAll('.message-row .subject')].map((e) => e.textContent)"


def expect(read, wanted, what):
    wait_for(lambda: read() == wanted, 60, lambda: f"{what}: {read()!r} instead of {wanted!r}")


def see_rows(page, *subjects):
    """Waits until the list has loaded, and has exactly these rows."""
    expect(lambda: page.poll(f"document.querySelector('.list-state .loading') ? null : {SUBJECTS}"), list(subjects), "the list")


def keep_toasts(page):
    """A slow machine must not let an undo expire."""
    page.run("(real => { window.setTimeout = (run, ms) => run.name === 'expire' ? 0 : real(run, ms); })(setTimeout.bind(window))")


def point(page, script):
    """The middle of the element that a script returns."""
    middle = "({x, y, width, height}) => width && ({x: x + width / 2, y: y + height / 2})"
    return page.until(f"({middle})(({script}).getBoundingClientRect())", script)


def row(subject, part=".subject"):
    """A script that returns a part of a row."""
    found = f"[...document.querySelectorAll('.message-row')].find((e) => e.querySelector('.subject').textContent === {json.dumps(subject)})"
    return f"{found}.querySelector('{part}')"


def click_row(page, subject, part=".subject", shift=False):
    """As Page.click, it repeats a click that misses because the rows have moved."""
    def hits():
        where = page.run(f"({CLICK_POINT}).call({row(subject, part)})")
        for kind in ("mousePressed", "mouseReleased") if where else ():
            page.ask("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, modifiers=8 * shift, **where)
        return where and not page.run("window.pendingClick?.abort(), Boolean(window.pendingClick)")
    page.wait(hits, f"no row {subject!r} to click")


def open_folder(page, name, within=None):
    page.click("link", re.compile(rf"^{re.escape(name)}( [\d,]+( unread)?)?$"), within)
    page.find("heading", name)


def search(page, text):
    page.fill("Search mail", text)
    page.press("Enter")
    page.until(f"decodeURIComponent(location.hash).endsWith({json.dumps('/' + text)})", "the search does not begin")


def see_stored(w, mailbox, count, criteria="ALL", user=ANN):
    """Waits until IMAP finds so many messages. The mailbox may not exist yet."""
    def found():
        with contextlib.closing(Imap(w.node, user)) as imap:
            if not imap.do(f'LIST "" "{mailbox}"'):
                return None
            imap.select(mailbox, "EXAMINE")
            return sum(len(line[0].split()) - 2 for line in imap.do(f"SEARCH {criteria}") if line[0].startswith(b"* SEARCH"))

    def answered():
        try:
            return found()
        except (ImapNo, OSError) as error:  # as during an election
            raise Unavailable(str(error)) from error
    expect(answered, count, f"{criteria} in {mailbox}")
