"""Operates webmail's composer, and reads the mail that it has saved or sent."""
import email
import email.policy
import http.client
import json

from support.checks import same
from support.cluster import Failure, Unavailable, check, wait_for
from support.jmap import ref
from support.webmail import ANN

DATA = bytes(range(256)) * 40
EDITOR = "document.querySelector('.composer:not(.minimized) iframe').contentDocument.querySelector('[role=textbox]')"


def emails(w, user, role, subject):
    """The Emails in a mailbox whose subject has the text."""
    jmap = w.jmap(user)
    wanted = {"#ids": ref(0, "Email/query", "/ids"), "properties": ["subject", "blobId", "keywords", "preview"]}
    try:
        box = jmap.call("Mailbox/query", filter={"role": role})["ids"][0]
        found = jmap.calls(("Email/query", {"filter": {"inMailbox": box}}), ("Email/get", wanted))
    except (Failure, OSError, http.client.HTTPException) as error:  # as during an election
        raise Unavailable(str(error)) from error
    return [e for e in found[1]["list"] if subject in (e["subject"] or "")]


def only(w, user, role, subject, preview=""):
    """Waits until there is exactly one such Email."""
    seen = []

    def settled():
        seen[:] = emails(w, user, role, subject)
        return len(seen) == 1 and preview in seen[0]["preview"]
    wait_for(settled, 60, lambda: f"{role} of {user}: {seen}, not one {subject!r} with {preview!r}; the page says: {w.page.text()}")
    return seen[0]


def none(w, role, subject):
    wait_for(lambda: not emails(w, ANN, role, subject), 60, lambda: f"still in {role}: {emails(w, ANN, role, subject)}")


def received(w, user, subject, role="inbox"):
    raw = w.jmap(user).download(only(w, user, role, subject)["blobId"])
    m = email.message_from_bytes(raw, policy=email.policy.default)
    same([defect for part in m.walk() for defect in part.defects], [], f"defects of {subject}")
    m.raw = raw
    return m


def body(m, kind="plain"):
    return m.get_body([kind]).get_content().replace("\r\n", "\n")


def files(m):
    return {part.get_filename(): part.get_payload(decode=True) for part in m.walk() if part.get_filename()}


def submissions(w, email_id):
    jmap = w.jmap()
    ids = jmap.call("EmailSubmission/query", filter={"emailIds": [email_id]})["ids"]
    return jmap.call("EmailSubmission/get", ids=ids)["list"]


def evaluate(page, module, expression):
    return page.run(f"import('/assets/mail/{module}').then(async m => {expression})")


def enter_body(page):
    page.until(f"{EDITOR}.isContentEditable", "the editor does not load")
    page.operate("textbox", "Subject", None, "function () { this.focus(); return true; }")
    page.press("Enter")


def begin(page, to, subject, text):
    page.click("button", "Compose")
    page.fill("To", f"{to},")
    page.fill("Subject", subject)
    enter_body(page)
    page.type(text)


def closed(page):
    page.until("!document.querySelector('.composer')", "the composer remains")


def click_send(page):
    page.click("button", "Send")
    closed(page)


def transfer(page, kind, html=None, file=None):
    """Pastes into the editor, or drops on it. file: name, type and bytes."""
    add = f"data.setData('text/html', {json.dumps(html)})" if html else (
        f"data.items.add(new File([Uint8Array.from({list(file[2])})], {json.dumps(file[0])}, {{type: '{file[1]}'}}))")
    event = "ClipboardEvent('paste', {clipboardData: data" if kind == "paste" else "DragEvent('drop', {dataTransfer: data"
    check(page.run(f"""(() => {{ const data = new DataTransfer(), view = {EDITOR}.ownerDocument.defaultView; {add};
        return !{EDITOR}.dispatchEvent(new view.{event}, bubbles: true, cancelable: true}})); }})()"""), f"the {kind} is not handled")


def respond(w, subject, action, account=None):
    """Opens a message of an inbox, and chooses an action of its menu."""
    owner = account or ANN
    w.page.open(f"{w.origin}/mail/#/message/{w.jmap(owner).account}/{only(w, owner, 'inbox', subject)['id']}")
    w.page.find("heading", subject)
    w.page.click("button", "More for this message")
    w.page.click("menuitem", action)
    w.page.find("button", "Send")


def option(page, name):
    page.click("button", "More options")
    page.click("menuitem", name)


def reload(page):
    """Leaves the page although it has unsaved work."""
    page.run("BeforeUnloadEvent.prototype.preventDefault = () => {}; window.beforeReload = true")
    page.ask("Page.reload")
    page.wait(lambda: page.run("!window.beforeReload"), "the page does not reload")
