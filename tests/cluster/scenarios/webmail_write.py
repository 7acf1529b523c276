"""Writing in webmail, through HAProxy: what it sends as Python and mutt read it, identities, replies, drafts, undo and send later."""
import base64
import contextlib
import mailbox
import re

from support.checks import same
from support.cluster import PASSWORD, check, needs
from support.mail_programs import mutt_keys
from support.webmail import ANN, BOB, CAROL, DOMAIN, STRANGER, Webmail, message
from support.webmail_composer import (DATA, EDITOR, begin, body, click_send, closed, enter_body, evaluate, files, none, only, option,
                                      received, reload, respond, transfer)
from support.webmail_list import click_row, open_folder
from support.webmail_write import conversions, links, undo

SALES, TEAM = f"sales@{DOMAIN}", f"team@{DOMAIN}"
PNG = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg==")
REMOTE = "https://tracker.example"
HOSTILE = f"""<style>body {{ background: url({REMOTE}/css) }}</style><script>top.attacked = 1</script>
<link rel=stylesheet href={REMOTE}/link>
<p onclick="top.attacked = 1" style="position: fixed; background: url({REMOTE}/style)">Shall we <b>meet</b>?</p>
<img src="{REMOTE}/pixel" alt="pixel" onerror="top.attacked = 1"><form action="{REMOTE}/form"><input name=x></form>
<iframe src="{REMOTE}/frame"></iframe><svg onload="top.attacked = 1"></svg><a href="javascript:top.attacked = 1">here</a>"""


def input_method(page, spelled, text):
    """Composes as with pinyin. Enter and Escape belong to the input method meanwhile."""
    page.ask("Input.imeSetComposition", text=spelled, selectionStart=len(spelled), selectionEnd=len(spelled))
    for key in ("Enter", "Escape"):
        page.ask("Input.dispatchKeyEvent", type="rawKeyDown", key=key, windowsVirtualKeyCode=229)
    page.type(text)


def read_by_mutt(t, raw):
    where = t.folder("mutt")
    with contextlib.closing(mailbox.mbox(f"{where}/in")) as box:
        box.add(raw.replace(b"\r\n", b"\n"))
    with open(f"{where}/rc", "w") as f:
        f.write(f'set spoolfile="{where}/in" folder="{where}" quit=yes move=no wait_key=no pipe_decode=yes\n')
    mutt_keys(where, f"{where}/rc", f"<pipe-message>cat > {where}/text<enter>"
              f"<view-attachments><last-entry><pipe-entry>cat > {where}/file<enter><exit><exit>")
    with open(f"{where}/text", encoding="utf-8") as text, open(f"{where}/file", "rb") as file:
        return text.read(), file.read()


def identities(t, w, page):
    page.open(f"{w.origin}/mail/#/writing")
    page.select("Time to undo sending", "None: send at once")
    page.click("button", f"Edit {SALES}")
    page.fill("Your name", "Sales Desk")
    page.until("document.querySelector('dialog iframe').contentDocument.querySelector('[contenteditable]').focus() ?? true", "no editor")
    page.type("The sales desk")
    page.audit("write-identity")
    page.click("button", "Save")
    page.see(f"Sales Desk <{SALES}>")
    page.click("button", "Add identity")
    page.fill("Email address", BOB)
    page.click("button", "Save")
    page.see("You may not send from this address.")
    page.click("button", "Cancel")
    page.audit("write-settings")
    page.open(f"{w.origin}/mail/#/")


def new_message(t, w, page):
    page.click("button", "Compose")
    page.click("button", "Send")
    page.see("Add at least one recipient.")
    page.fill("To", "bo")
    page.find("option", f"Bob Lim {BOB}")
    page.find("option", "Boris Lee boris@example.com")
    page.audit("write-completion")
    same(page.controls("option", re.compile("other.example")), [], "another customer's users")
    page.type("b")
    page.press("Enter")
    page.click("button", "Bcc")
    input_method(page, "chen", "陈")
    page.type(f" <{CAROL}>，")
    page.fill("Subject", "Plan ")
    input_method(page, "jihua", "计划")
    enter_body(page)
    input_method(page, "nihao", "你好")
    page.type(" <Bob> & ")
    page.click("button", "Bold")
    page.type("all")
    page.click("button", "Bold")
    page.press("Enter")
    page.type("From here. ")
    transfer(page, "paste", file=("chart.png", "image/png", PNG))
    transfer(page, "drop", file=("数据 1.bin", "", DATA))
    page.select("From", f"Sales Desk <{SALES}>")
    page.see("10.0 KiB")
    page.audit("write-composer")

    page.click("button", "Save and close")
    closed(page)
    only(w, ANN, "drafts", "Plan 计划", "The sales desk")
    page.click("link", re.compile("^Drafts"))
    page.until("""[...document.querySelectorAll(".message-row")].filter(row => row.innerText.includes("The sales desk"))
        .map(row => row.click()).length""", "the draft is not listed")
    page.until(f"{EDITOR}.querySelector('img').naturalWidth", "the draft does not show its image")
    click_send(page)
    m = received(w, BOB, "Plan 计划")
    same([m["From"], m["To"], m["Bcc"], m["Subject"]], [f"Sales Desk <{SALES}>", f"Bob Lim <{BOB}>", None, "Plan 计划"], "the header")
    same(body(m), "你好 <Bob> & all\nFrom here. [chart.png]\n\nThe sales desk\n", "the text")
    same(files(m), {"chart.png": PNG, "数据 1.bin": DATA}, "the files")
    cid = next(part["Content-ID"] for part in m.get_body(["related"]).iter_attachments()).strip("<>")
    html = body(m, "html").replace("&nbsp;", " ")
    check("&lt;Bob&gt; &amp; <b>all</b>" in html and f'src="cid:{cid}"' in html, html)
    text, file = read_by_mutt(t, m.raw)
    check("Subject: Plan 计划" in text and "你好 <Bob> & all" in text and file == DATA, f"mutt reads {len(file)} bytes, and: {text}")
    same(received(w, ANN, "Plan 计划", "sent")["Bcc"], f"陈 <{CAROL}>", "Bcc of the sent copy")
    only(w, CAROL, "inbox", "Plan 计划")
    none(w, "drafts", "Plan")


def reply(t, w, page):
    original = message("RE: Meeting", "Shall we meet?", HOSTILE, to=f"{SALES}, {CAROL}", Reply_To=BOB, References="<first@example.com>")
    w.append([original])
    inherited = page.on_event  # Chromium logs each handler that it parses in a sandboxed frame, even in a document that is not shown
    page.on_event = lambda method, params: "Blocked script" in params.get("entry", {}).get("text", "") or inherited(method, params)
    respond(w, "RE: Meeting", "Reply all")
    enter_body(page)
    page.type("Yes. ")
    transfer(page, "paste", html=HOSTILE.replace("meet", "paste"))
    page.until(f"{EDITOR}.innerText.includes('paste')", "nothing is pasted")
    page.audit("write-reply")
    # The frame is a second defense: this gets past the sanitizer.
    check(page.run(f"""new Promise(resolve => {{ const image = {EDITOR}.ownerDocument.createElement('img');
        image.setAttribute('onerror', 'top.attacked = 1'); image.addEventListener('error', () => setTimeout(resolve, 0, true));
        image.src = 'data:,'; }})"""), "the image does not fail")
    same(page.run("window.attacked ?? 0"), 0, "a script has run")
    click_send(page)
    m = received(w, BOB, "Re: Meeting")
    same([m["From"], m["To"], m["Cc"], m["Subject"]], [f"Sales Desk <{SALES}>", BOB, CAROL, "Re: Meeting"], "the header")
    parent = original["Message-ID"]
    same([m["In-Reply-To"], m["References"].split()], [parent, ["<first@example.com>", parent]], "the thread")
    check(re.search(rf"(?s)^Yes\..*The sales desk\n\nOn .*Dave Lee <{STRANGER}> wrote:\n> Shall we meet\?", body(m)), body(m))
    same(re.findall(r"<script|<style|<form|<iframe|<svg|<link|attacked|fixed|url\(", body(m, "html")), [], "the quoted and pasted HTML")
    page.wait(lambda: "$answered" in only(w, ANN, "inbox", "RE: Meeting")["keywords"], "the message is not marked as answered")


def reply_to_list(t, w, page):
    """Each member may send as the list, but it is not only theirs."""
    crew = f"crew@{DOMAIN}"
    w.ctl("alias", "add", crew, ANN, CAROL)
    w.append([message("Roster", "Who is in?", sender=BOB, to=f"{crew}, {SALES}")])
    respond(w, "Roster", "Reply all")
    page.see(f"to {crew}, me")
    click_send(page)
    m = received(w, CAROL, "Re: Roster")
    same([m["To"], m["Cc"]], [BOB, crew], "the recipients")
    same(m["From"].addresses[0].addr_spec, SALES, "the sender")
    invitation = message("Muster", sender=BOB, to=crew)
    invitation.add_alternative(f"BEGIN:VCALENDAR\nMETHOD:REQUEST\nBEGIN:VEVENT\nUID:1\nORGANIZER:mailto:{BOB}\nATTENDEE:mailto:{crew}\n"
                               "END:VEVENT\nEND:VCALENDAR\n", subtype="calendar")
    w.append([invitation])
    page.open(f"{w.origin}/mail/#/message/{w.jmap().account}/{only(w, ANN, 'inbox', 'Muster')['id']}")
    page.click("button", "Decline")
    m = received(w, BOB, "Declined")
    check(m["From"].addresses[0].addr_spec == ANN and crew not in m.get_payload()[1].get_content(), f"the list declines: {m.raw}")


def templates(t, w, page):
    """A reply becomes a template without its signature and quotation, and is used for new mail of a shared mailbox."""
    w.ctl("share", "add", TEAM, ANN, "--send-as")
    w.append([message("Question", "Confidential", sender=CAROL, to=SALES)])
    respond(w, "Question", "Reply all")
    enter_body(page)
    page.type("Our prices")
    transfer(page, "paste", file=("logo.png", "image/png", PNG))
    transfer(page, "drop", file=("prices.bin", "application/octet-stream", DATA))
    for is_reopened in False, True:
        if is_reopened:
            page.click("button", "Save and close")
            closed(page)
            only(w, ANN, "drafts", "Re: Question", "Our prices")
            open_folder(page, "Drafts")
            click_row(page, "Re: Question")
            enter_body(page)
        option(page, "Save as template")
        page.fill("Subject of the template", "Price list")
        page.click("button", "Save")
        page.until("!document.querySelector('dialog')", "the template is not saved")
    check("Confidential" not in only(w, ANN, "trash", "Price list")["preview"], "the first template has the quotation")
    page.click("button", "Discard draft")
    closed(page)
    page.open(f"{w.origin}/mail/#/search/{w.jmap(TEAM).account}/Figures")
    page.until("!document.querySelector('.is-reading')", "the shared mailbox is not shown")
    begin(page, BOB, "", "Bob:")
    # The editor notes the caret at this event. The browser's own may come after the next click.
    page.run(f"{EDITOR}.ownerDocument.dispatchEvent(new Event('selectionchange'))")
    option(page, "Insert template")
    page.find("button", re.compile("^Price list"))
    page.audit("write-templates")
    page.click("button", re.compile("^Price list"))
    page.until(f"{EDITOR}.querySelector('img')?.naturalWidth === 1", "the template's image is not shown")
    click_send(page)
    m = received(w, BOB, "Price list")
    same((m["From"], m["To"].addresses[0].addr_spec, files(m)), (TEAM, BOB, {"logo.png": PNG, "prices.bin": DATA}), "the message")
    check(body(m).startswith("Bob:Our prices") and not re.search("Confidential|wrote|sales desk", body(m, "html")), body(m, "html"))
    page.open(f"{w.origin}/mail/#/")


def reply_as_shared(t, w, page):
    """The mailbox gets no copy of its own reply. The signature follows From also after a change of the format."""
    w.append([message("Opening hours", "When?", sender=BOB, to=f"{TEAM}, {CAROL}")], user=TEAM)
    respond(w, "Opening hours", "Reply all", TEAM)
    enter_body(page)
    page.type("At nine.")
    for kind in "plain", "rich":
        page.select("From", f"Sales Desk <{SALES}>")
        option(page, f"Switch to {kind} text")
        shown = f"{EDITOR}.innerText" if kind == "rich" else "document.querySelector('.composer textarea').value"
        page.until(f"{shown}.includes('The sales desk')", f"no signature in {kind} text")
        page.select("From", TEAM)
        page.until(f"!/--|sales desk/.test({shown})", f"the signature remains in {kind} text")
    click_send(page)
    m = received(w, BOB, "Re: Opening hours")
    same([m["From"], m["To"], m["Cc"]], [TEAM, BOB, CAROL], "the header")
    check(re.match(r"At nine\.\s+On .* wrote:\n> When", body(m)), body(m))
    page.open(f"{w.origin}/mail/#/")


def forward(t, w, page):
    original = message("Figures", "See the file.", to=TEAM)
    original.add_attachment(DATA, maintype="application", subtype="pdf", filename="figures.pdf")
    w.deliver(original, TEAM)
    respond(w, "Figures", "Forward", TEAM)
    page.fill("To", f"nobody@{DOMAIN}, {BOB}")
    page.click("button", "More options")
    page.click("menuitem", "Switch to plain text")
    page.find("textbox", "Message")
    page.click("button", "Send")
    page.see(f"Not sent: mail cannot be delivered to nobody@{DOMAIN}.")
    page.audit("write-refused")
    page.click("button", f"Remove nobody@{DOMAIN}")
    click_send(page)
    m = received(w, BOB, "Fwd: Figures")
    check(not m.get_body(["html"]) and re.search(r"(?s)Forwarded message.*\nSubject: Figures\n.*\n\nSee the file\.\n", body(m)), m.raw)
    same(files(m), {"figures.pdf": DATA}, "the forwarded files")
    none(w, "drafts", "Figures")

    respond(w, "Figures", "Forward as attachment", TEAM)
    page.fill("To", CAROL)
    click_send(page)
    attached = next(received(w, CAROL, "Fwd: Figures").iter_attachments()).get_content()
    same(files(attached), {"figures.pdf": DATA}, "the files of the attached message")

    w.append([message("Discreet", "Only for some.", sender=ANN, to=BOB, Bcc=TEAM)])
    respond(w, "Discreet", "Forward as attachment")
    page.fill("To", CAROL)
    click_send(page)
    attached = next(received(w, CAROL, "Fwd: Discreet").iter_attachments()).get_content()
    same([attached["To"], attached["Bcc"], body(attached).strip()], [BOB, None, "Only for some."], "the attached message")


def signing_out(t, w, page):
    evaluate(page, "preferences.js", "m.setPreference('language', 'zh')")
    reload(page)
    page.click("button", "写邮件")
    page.fill("收件人", f"{BOB},")
    page.fill("主题", "秘密")
    page.audit("write-chinese")
    page.click("button", re.compile("Ann Tan|ann@"))
    page.click("menuitem", "退出登录")
    page.find("button", "登录")
    only(w, ANN, "drafts", "秘密")
    page.wait(lambda: page.run("!Object.keys(localStorage).some(key => key.includes('/drafts/'))"), "the browser keeps the draft")


def run(t):
    needs("mutt")
    w = Webmail(t)
    w.ctl("domain", "add", "other.example")
    for user in ("bond@other.example", TEAM):
        w.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    w.ctl("share", "add", TEAM, ANN)
    w.ctl("alias", "add", SALES, ANN)
    w.append([message("Hello", sender="Boris Lee <boris@example.com>")])
    page = w.sign_in()
    page.see("Boris Lee")  # the first route is shown, and no longer rewrites the URL
    for part in (identities, conversions, new_message, links, reply, reply_to_list, forward, templates, reply_as_shared, undo, signing_out):
        part(t, w, page)
        t.say(part.__name__)
    page.check_clean()
