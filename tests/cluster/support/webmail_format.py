"""Checks of formatted text in webmail's composer, in any browser engine."""
import json

from support.checks import same
from support.cluster import check
from support.reader import Reader
from support.webmail import ANN, BOB, message
from support.webmail_composer import EDITOR, begin, body, click_send, closed, emails, enter_body, evaluate, files, option, received, respond
from support.webmail_list import keep_toasts

OFFICE = r"""<html><head><style><!--
v\:* {behavior: url(#default#VML)} @page Section1 {margin: 1in} @list l0 {mso-list-id: 1}
p.MsoNormal, li.MsoNormal {margin: 0cm; font-size: 11.0pt; font-family: "Calibri", sans-serif}
#total {color: blue} .xl65 {border: .5pt solid windowtext; background: yellow; mso-number-format: "\#\,\#\#0"} .xl66 {color: red}
.xl67 {text-decoration: line-through} .font5 {font-weight: 700} .forced, [title="a,b"] {color: purple !important}
td {color: black; border: none; white-space: nowrap} td:hover, td::before {color: pink}
@media print { td {display: none} } @media screen { .wide {font-style: italic} }
--></style></head><body text=navy><p class=MsoNormal>Dear<o:p></o:p></p><p class=MsoNormal>all</p>
<table style="border-collapse: collapse"><col width=64 span=3><tr><td class=xl65><p class=MsoNormal>Pumps</p><td class=xl67>100
<td class=xl66>90<tr><td class=xl66 id=total>id<td class=xl66 style="color: green">inline<td class=forced style="color: green">forced
</table><center>centered</center><div><font class=font5 color=red size=+2>font</font> <mark>marked</mark> <span class=wide>media</span>
<span style="text-decoration: underline line-through">both</span><span hidden>hidden</span></div></body></html>"""
# For each visible word, how it is drawn.
LOOKS = """(root => {
    const page = root.ownerDocument, walker = page.createTreeWalker(root, 4), style = e => page.defaultView.getComputedStyle(e), looks = {};
    for (let node; node = walker.nextNode();) {
        const around = [], s = style(node.parentElement), cell = node.parentElement.closest("td");
        for (let e = node.parentElement; e != root; e = e.parentElement) around.push(style(e));
        const lines = new Set(around.flatMap(a => a.textDecorationLine.split(" ")).filter(line => line != "none"));
        if (node.data.trim() && node.parentElement.checkVisibility())
            looks[node.data.trim()] = [s.color, s.fontFamily.replaceAll('"', ""), Math.round(parseFloat(s.fontSize)), s.fontWeight,
                s.fontStyle, /center/.test(s.textAlign), [...lines].sort(), cell && style(cell).borderTopStyle,
                around.map(a => a.backgroundColor).find(color => color != "rgba(0, 0, 0, 0)")];
    }
    return looks;
})"""
SIGNATURE = "document.querySelector('dialog iframe').contentDocument.querySelector('[contenteditable]')"
NOISE = """new Promise(done => {
    const canvas = Object.assign(document.createElement("canvas"), {width: 600, height: 200}), context = canvas.getContext("2d");
    const pixels = context.createImageData(600, 200);
    pixels.data.forEach((_, i, data) => { data[i] = i % 4 == 3 ? 255 : Math.random() * 256; });
    context.putImageData(pixels, 0, 0);
    canvas.toBlob(done);
})"""
LOSS = "Some images or formatting could not be kept."


def control(page, key):
    for kind in "keyDown", "keyUp":
        page.ask("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=ord(key.upper()), modifiers=2)


def paste(page, html):
    """Through the clipboard, at the editor's cursor."""
    page.run(f"""document.addEventListener("copy", event => {{
        event.clipboardData.setData("text/html", window.copied = {json.dumps(html)});
        event.preventDefault();
    }}, {{once: true}})""")
    page.operate("textbox", "Subject", None, "function () { this.focus(); this.select(); return true; }")
    control(page, "c")
    page.until(f"window.copied == {json.dumps(html)}", "nothing is copied")
    enter_body(page)
    control(page, "v")


def looks(reader, subject):
    reader.open(subject)
    return reader.in_frame(f"{LOOKS}(document.body)")


def sent_looks(w, reader, subject):
    """Sends the open draft to Bob. Returns his message, and how its HTML is drawn."""
    click_send(w.page)
    m = received(w, BOB, subject)
    w.append([message(f"Copy of {subject}", html=body(m, "html"))])
    return m, looks(reader, f"Copy of {subject}")


def office(w, reader):
    page = w.page
    w.append([message("Prices", html=OFFICE)])
    original = looks(reader, "Prices")
    same([len(original), original["100"][6], original["Pumps"][7]], [13, ["line-through"], "solid"], "the original")

    def compare(subject):
        check(LOSS not in page.text(), f"{subject}: a loss is reported")
        m, copy = sent_looks(w, reader, subject)
        for word in *original, "hidden":
            same(copy.get(word), original.get(word), f"{subject}: {word}")
        check("<style" not in body(m, "html") and "class=" not in body(m, "html"), body(m, "html"))
        check("Dear\nall\nPumps\t~~100~~\t90\n" in body(m), body(m))
        return copy
    respond(w, "Prices", "Forward")
    page.fill("To", f"{BOB},")
    enter_body(page)
    page.type("mine")
    page.audit("format-forward")
    check(compare("Fwd: Prices")["mine"][0] != original["Dear"][0], "the quoted style applies to the user's own text")
    begin(page, BOB, "Cells", "see:")
    paste(page, OFFICE)
    page.until(f"{EDITOR}.innerText.includes('Pumps')", "nothing is pasted")
    compare("Cells")


def losses(w, reader):
    page = w.page
    multiplied = f"<style>b {{ font-family: {'x' * 100000} }}</style>{'<b>x</b>' * 100}"
    for html in multiplied, "<table background=cid:paper><td>x</table>", "<svg><circle r=9 /></svg>", "<p><math><mi>x</mi></math>":
        check(evaluate(page, "read/sanitize.js", f"""{{ let isLost = false;
            m.sanitizeFragment({json.dumps(html)}, () => null, () => {{ isLost = true; }}); return isLost; }}"""), f"no loss: {html[:40]}")
    begin(page, BOB, "Chart", "see:")
    blob = page.run(f"{NOISE}.then(URL.createObjectURL)")
    paste(page, f'<p>chart <img src=clip_image001.png><img src="{blob}"></p>')
    page.see(LOSS)
    click_send(page)
    same(list(files(received(w, BOB, "Chart"))), ["image.png"], "the image that was pasted as a blob: URL")


def fonts(w, reader):
    page = w.page

    def choose(menu, item):
        page.click("button", menu)
        page.screenshot(f"format-{item.lower()}")
        page.click("menuitemradio", item)
    begin(page, BOB, "Fonts", "selected")
    control(page, "a")
    choose("Font", "Georgia")
    choose("Font size", "18")
    choose("Text color", "Red")
    page.click("button", "Text color")
    same(page.until("document.querySelector('.menu [aria-checked=true]').innerText.trim()", "no color is marked"), "Red", "the color")
    page.audit("format-color")
    page.click("menuitemradio", "Green")
    control(page, "z")
    page.press("ArrowRight", "Enter")
    choose("Text color", "Blue")
    choose("Font size", "Default")
    page.click("button", "Strikethrough")
    page.type("typed")
    m, copy = sent_looks(w, reader, "Fonts")
    same([copy.get(word, [])[:3] for word in ("selected", "typed")],
         [["rgb(204, 0, 0)", "Georgia, serif, sans-serif", 24], ["rgb(17, 85, 204)", "Georgia, serif, sans-serif", 15]], body(m, "html"))
    same(body(m), "selected\n~~typed~~\n", "the text")


def frame_events(w, reader):
    page = w.page
    w.append([message("Offer", html=f"<p>Some text</p><a href='mailto:{BOB}?subject=Order'>Order now</a>")])
    reader.open("Offer")
    reader.click_in_frame("p")
    page.press("r")
    same(page.value("Subject"), "Re: Offer", "the shortcut in a message")
    enter_body(page)
    page.press("Escape")
    closed(page)
    reader.click_in_frame("a")
    same(page.value("Subject"), "Order", "the mailto: link")
    click_send(page)


def signature(w, reader):
    page = w.page

    def choose_image(content):
        page.run(f"""Promise.resolve({content}).then(content => {{
            const data = new DataTransfer();
            data.items.add(new File([content], "logo.png", {{type: "image/png"}}));
            Object.assign(document.querySelector("dialog [type=file]"), {{files: data.files}}).dispatchEvent(new Event("change"));
        }})""")
    page.open(f"{w.origin}/mail/#/writing")
    page.click("button", f"Edit {ANN}")
    page.until(f"document.querySelector('dialog iframe').focus(), {SIGNATURE}.focus(), true", "no editor")
    page.type("attachments are private")
    page.press("Enter")
    choose_image("'no image'")
    page.see("Choose a PNG, JPEG, GIF or WebP image.")
    choose_image(NOISE)
    page.until(f"{SIGNATURE}.querySelector('img').src.length > 65536", "there is no logo that is too large to store")
    page.audit("format-signature")
    page.click("button", "Save")
    page.see("attachments are private")
    page.open(f"{w.origin}/mail/#/")

    drafts = emails(w, ANN, "drafts", "")
    page.click("button", "Compose")
    page.until(f"{EDITOR}.querySelector('img').width == 240", "the logo is not shown")
    page.click("button", "Save and close")
    closed(page)
    check(len(emails(w, ANN, "drafts", "")) <= len(drafts), "an untouched window has made a draft")
    begin(page, BOB, "Signed", "noon")
    option(page, "Switch to plain text")
    page.click("button", "Switch to plain text")
    page.until("!!document.querySelector('.composer textarea')", "the text is still rich")
    page.see_no("image.")  # the logo as an attachment
    option(page, "Switch to rich text")
    page.until(f"{EDITOR}.querySelector('img').width == 240", "the logo does not return")
    click_send(page)
    m = received(w, BOB, "Signed")
    check(len(files(m)) == 1 and 'src="cid:' in body(m, "html") and "data:" not in body(m, "html"), body(m, "html")[:500])
    begin(page, BOB, "Forgotten", "attached")
    page.click("button", "Send")
    page.click("button", "Send anyway")
    closed(page)


def check_formatting(t, w):
    keep_toasts(w.page)
    evaluate(w.page, "preferences.js", "m.setPreference('undoSeconds', 0)")
    for part in office, losses, fonts, frame_events, signature:
        part(w, Reader(w))
        t.say(part.__name__)
    w.page.check_clean()
