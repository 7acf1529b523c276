"""Operates webmail's calendar, in any browser engine."""
import json
import re

from support.engines import DriverPage
from support.web import SETTLED


def show(page, view, day):
    page.run(f"""new Promise(done => {{
        if (location.hash === "#/calendar/{view}/{day}") done();
        addEventListener("hashchange", () => setTimeout(done), {{once: true}});
        location.hash = "#/calendar/{view}/{day}";
    }})""")
    poll(page)
    page.until("!!document.querySelector('.calendar-body:not([aria-busy]) > *')", "the calendar does not load")


def poll(page):
    """Saves the wait for the next one."""
    page.run("dispatchEvent(new Event('focus'))")


def named(title, when=""):
    """An event's accessible name. Engines differ in their spaces."""
    return re.compile(f"^{re.escape(title)} .*" + when.replace(" ", r"\s*"))


def closed(page):
    page.until("!document.querySelector('dialog')", "a dialog stays open")


def edit(page, name):
    page.click("button", name)
    page.click("button", "Edit")


def choose_scope(page, scope, submit):
    page.tick(scope)
    page.click("button", submit, within=scope)
    closed(page)


def slot(page, day, time):
    """A point in a quarter of an hour."""
    return page.until(f"""(([lane, row]) => lane.width && ({{x: Math.round(lane.x + lane.width / 3), y: Math.round(row.y + 6)}}))(
        ['.grid-cell[data-date="{day}"]', '.grid-cell[data-time="{time}:00"]'].map(s => document.querySelector(s).getBoundingClientRect()))
        """, f"no {day} {time}")


def drag(page, start, end, over=".event"):
    """From one (day, time) to another. `over` is what it takes hold of."""
    def grip():
        page.run(f"""document.querySelector('.grid-cell[data-time="{start[1]}:00"]')?.scrollIntoView({{block: "center"}})""")
        point = slot(page, *start)
        for _ in range(3):  # the grid measures itself, and then scrolls
            page.run(SETTLED)
        if point != slot(page, *start):
            return None
        point["y"] -= 9 * (over == ".resizer")
        return page.run(f"!!document.elementFromPoint({point['x']}, {point['y']}).closest({json.dumps(over)})") and point
    first, last = page.wait(grip, f"no {over} at {start}"), slot(page, *end)
    path = [first, {"x": first["x"], "y": first["y"] + 8}, last]
    if isinstance(page, DriverPage):
        moves = [{"type": "pointerMove", "duration": 0, **point} for point in path]
        page.perform("pointer", [moves[0], {"type": "pointerDown", "button": 0}, *moves[1:], {"type": "pointerUp", "button": 0}])
    else:
        for kind, point in zip(("mousePressed", "mouseMoved", "mouseMoved", "mouseReleased"), [*path, last]):
            page.ask("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **point)
