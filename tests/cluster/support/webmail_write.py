"""Checks of addresses, links and undoing in webmail's composer, in any browser engine."""
import datetime
import json
import urllib.parse

from support.checks import same
from support.webmail import ANN, BOB
from support.webmail_composer import EDITOR, begin, body, click_send, closed, emails, evaluate, none, only, received, submissions

ADDRESSES = {
    "a@b.example c@d.example": [[None, "a@b.example"], [None, "c@d.example"]],
    '"Tan, \\"A\\"" <a@b.example>; c@d.example,': [['Tan, "A"', "a@b.example"], [None, "c@d.example"]],
    "Tan, Ann <a@b.example>\r\nmailto:c@d.example": [["Tan, Ann", "a@b.example"], [None, "c@d.example"]],
    "张伟 <a@b.example>，ｃ＠ｄ。example": [["张伟", "a@b.example"], [None, "c@d.example"]],
    "no address": [[None, "no address"]],
    " ,; ": [],
}
TEXTS = {
    "<div>a</div><div><br></div><div>b <b>c</b><br></div>": "a\n\nb c",
    "<p>a</p><blockquote>b<blockquote>c</blockquote></blockquote>": "a\n\n> b\n>> c",
    "<ol><li>a</li><ul><li>b</li></ul><li>c<br>d</li></ol>": "1. a\n  * b\n2. c\n   d",
    "<a href='https://a.example/'>a.example</a> <a href='https://b.example/'>b</a>": "a.example b <https://b.example/>",
    "<table><tr><td>a<td>b<tr><td>c</table><pre> d\n  e</pre>": "a\tb\nc\n\n d\n  e",
}


def conversions(t, w, page):
    for text, expected in ADDRESSES.items():
        same(evaluate(page, "write/addresses.js", f"m.parseAddresses({json.dumps(text)}).map(a => [a.name, a.email])"), expected, text)
    for html, expected in TEXTS.items():
        same(evaluate(page, "write/convert.js", f"""{{ const s = await import('/assets/mail/read/sanitize.js'); await s.prepareSanitizer();
            return m.elementToText(s.sanitizeFragment({json.dumps(html)}, () => null)); }}"""), expected, html)
    text = "a  b\n\n> <c>\n>> d\n>\n e"
    same(evaluate(page, "write/convert.js", f"m.elementToText(m.textToElement({json.dumps(text + chr(10) + '> f')}))"),
         "a  b\n\n> <c>\n>> d\n e\n> f", "text as HTML and back")


def links(t, w, page):
    begin(page, BOB, "Links", "See ")
    page.click("button", "Link")
    for address in "javascript:top.attacked = 1", "not an address":
        page.fill("Web or email address", address)
        page.click("button", "Insert link")
        page.see("Enter an address such as")
    page.fill("Web or email address", "例子.example/a")
    page.click("button", "Insert link")
    page.until(f"{EDITOR}.querySelector('a') !== null", "there is no link")
    page.press("Enter")
    page.type("More")
    same(page.run(f"[...{EDITOR}.querySelectorAll('a')].map(a => [a.href, a.textContent])"),
         [["https://xn--fsqu00a.example/a", "例子.example/a"]], "the links")
    click_send(page)


def undo(t, w, page):
    mailto = f"mailto:{BOB}?subject=1+1%20later&body=First%0D%0Asecond&attach=/etc/passwd"
    page.open(f"{w.origin}/mail/#/compose/{urllib.parse.quote(mailto, safe='')}")
    page.click("button", "Send later")
    page.audit("write-later")
    page.click("menuitem", "Choose a time…")
    page.fill("Date and time", "2001-01-01T08:00")
    page.click("button", "Schedule")
    page.see("Choose a time in the next 366 days.")
    singapore = datetime.timezone(datetime.timedelta(hours=8))
    due = datetime.datetime.now(singapore).replace(second=0, microsecond=0) + datetime.timedelta(days=3)
    page.fill("Date and time", due.strftime("%Y-%m-%dT%H:%M"))
    page.click("button", "Schedule")
    closed(page)
    sent, m = only(w, ANN, "sent", "1+1 later"), received(w, ANN, "1+1 later", "sent")
    same([m["Date"].datetime, body(m)], [due, "First\nsecond\n"], "the scheduled message")
    same([datetime.datetime.fromisoformat(s["sendAt"]) for s in submissions(w, sent["id"])], [due], "when it is due")
    page.open(f"{w.origin}/mail/#/message/{w.jmap().account}/{sent['id']}")
    page.click("button", "Cancel sending")
    page.find("button", "Send")
    same([s["undoStatus"] for s in submissions(w, sent["id"])], ["canceled"], "the scheduled submission")

    evaluate(page, "preferences.js", "m.setPreference('undoSeconds', 3600)")
    click_send(page)
    sent = only(w, ANN, "sent", "1+1 later")
    page.click("button", "Undo")
    page.click("button", "Discard draft")
    closed(page)
    same([s["undoStatus"] for s in submissions(w, sent["id"])], ["canceled"], "the undone submission")
    only(w, ANN, "trash", "1+1 later")
    none(w, "drafts", "later")
    same([emails(w, ANN, "sent", "later"), emails(w, BOB, "inbox", "later")], [[], []], "what is sent")
    evaluate(page, "preferences.js", "m.setPreference('undoSeconds', 0)")
    page.open(f"{w.origin}/mail/#/")
