"""Reading in webmail: conversations, text and HTML, remote images, attachments, sender checks, unsubscribing and invitations."""
import email
import email.policy
import json
import re

from support.checks import same
from support.cluster import check, wait_for
from support.png import png
from support.reader import FRAMES, RECORDS, Reader, Remote, received_by
from support.submit import Submit
from support.webmail import ANN, BOB, CAROL, Webmail, message

SHOP = "Harbour Books <news@shop.example>"
NEWSLETTER = """<style>h1 { color: #7a2e12; font: 28px Georgia, serif }</style><table width=640 bgcolor=#fbf4e8 cellpadding=24><tr><td>
<img src="cid:logo@shop" width=48 height=48 alt=Logo><h1>New this month</h1><img src="%s" width=590 height=120 alt="Our shop">
<p>Twelve new titles have arrived. <a href="mailto:orders@shop.example?subject=Order">Write to us</a> to reserve one.</table>"""
OUTLOOK_ZONE = """BEGIN:VTIMEZONE
TZID:W. Europe Standard Time
BEGIN:STANDARD
DTSTART:16010101T030000
TZOFFSETFROM:+0200
TZOFFSETTO:+0100
RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=10
END:STANDARD
BEGIN:DAYLIGHT
DTSTART:16010101T020000
TZOFFSETFROM:+0100
TZOFFSETTO:+0200
RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=3
END:DAYLIGHT
END:VTIMEZONE
"""
TITLE = "季度规划会议：预算、招聘和明年的产品路线图以及其他事项"
INVITATION = f"""BEGIN:VCALENDAR
METHOD:REQUEST
{OUTLOOK_ZONE}BEGIN:VEVENT
UID:planning@example.sg
SEQUENCE:2
SUMMARY:{TITLE}
LOCATION:Room 4\\, Marina
  Tower
DTSTART;TZID=W. Europe Standard Time:20310715T090000
DURATION:PT1H30M
RRULE:FREQ=WEEKLY;INTERVAL=2;COUNT=6
ORGANIZER;CN="Lim, Bob":mailto:{BOB}
ATTENDEE;CN=Carol Ng:mailto:{CAROL}
ATTENDEE;CN="Tan: Ann";RSVP=TRUE:MAILTO:{ANN.upper()}
END:VEVENT
END:VCALENDAR
"""
PDF = (b"%PDF-1.1\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n"
       b"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]>>endobj\ntrailer<</Root 1 0 R>>\n")


def conversation(w, reader):
    page, quote = reader.page, "Shall we meet at the harbour at noon, and walk to the market from there? " * 4

    def reply(n, text=None, **more):
        return message("Re: Offsite", text or f"Point {n} is fine with me.", sender=(f"Bob Lim <{BOB}>", f"Carol Ng <{CAROL}>")[n % 2],
                       Message_ID=f"<{n}@offsite>", In_Reply_To=f"<{n - 1}@offsite>", References="<0@offsite>", Cc=CAROL, **more)

    w.append([message("Offsite", quote, Message_ID="<0@offsite>"), *(reply(n) for n in range(1, 9))])
    read = reader.jmap.call("Email/query")["ids"]
    reader.jmap.call("Email/set", update={i: {"keywords/$seen": True} for i in read})
    w.append([reply(9, f"Noon suits me.\n\nDave wrote:\n> {quote}\n>> Earlier"),
              reply(10, html=f"<div>See you there.</div><blockquote type=cite>{quote}</blockquote>")])
    w.sign_in()
    reader.open("Offsite")
    page.see("Noon suits me.")
    reader.wait_loaded()
    reader.wait_in_frame("document.body.innerText.includes('See you there.') && !document.body.innerText.includes('harbour')")
    page.see_no("walk to the market")
    wait_for(lambda: not reader.jmap.call("Email/query", filter={"notKeyword": "$seen"})["ids"], 30, "the open messages stay unread")
    page.audit("read-conversation")
    height = page.run(f"{FRAMES}[0].offsetHeight")
    reader.click_in_frame("summary")
    page.until(f"{FRAMES}[0].offsetHeight > {height}", "the frame does not grow with the quotation")
    page.click("button", "6 more messages")
    page.click("button", re.compile("Point 3 is fine"))
    page.until("[...document.querySelectorAll('.text-body')].some(e => e.innerText.includes('Point 3'))", "the message does not expand")
    page.ask("Input.dispatchKeyEvent", type="keyDown", key="n")
    page.until("document.activeElement.querySelector('.text-body')?.innerText.includes('Point 4')", "n does not open the next message")
    w.deliver(reply(11, "A late answer."))
    page.until("document.querySelector('.message-card:last-child .text-body')?.innerText.includes('A late answer.')",
               "the new reply is not shown")
    check(reader.in_frame("document.querySelector('details').open"), "the new reply has reloaded an open message")


def reply_before_push(w, reader):
    """A notification's link can name a reply that the cached thread does not have yet."""
    page = reader.page
    w.append([message("Lease", Message_ID="<0@lease>")])
    page.ask("Network.setBlockedURLs", urls=["*/jmap/event*"])
    page.reload()
    reader.open("Lease")
    w.append([message("Re: Lease", "Signed today.", References="<0@lease>")])
    reader.open("Re: Lease")
    page.until("document.querySelector('.message-card:nth-child(2) .text-body')?.innerText.includes('Signed')", "the reply is not open")


def text(w, reader, remote):
    page = reader.page
    w.append([b"Subject: Flowed\r\nContent-Type: text/plain; charset=gb2312; format=flowed; delsp=yes\r\n\r\n" +
              f"你好 \r\n世界，见{remote.url}/a_(b)。\r\n"
              f"> one  \r\n> two\r\n>> three\r\n-- \r\n({remote.url}/c), bob@example.sg.\r\n".encode("gb2312"),
              message("Long", html="<p>Start</p><!--" + ("x" * 70 + "\n") * 15000), b"Subject: Empty\r\n\r\n",
              b"Subject: Sealed\r\nContent-Type: application/x-pkcs7-mime\r\n\r\nx\r\n",
              b"Subject: Bounce\r\nContent-Type: multipart/report; boundary=b\r\n\r\n"
              b"--b\r\nContent-Type: message/delivery-status\r\n\r\nAction: failed\r\n--b--\r\n",
              b"Subject: Opaque\r\nContent-Type: application/pkcs7-mime;\r\n smime-type=signed-data\r\n\r\nx\r\n",
              b"Subject: Damaged\r\n\tpicture\r\nContent-Type: image/png\r\n\r\nx\r\n"])
    reader.open("Flowed")
    page.see("你好世界")
    same(page.run("[...document.querySelectorAll('.text-body blockquote > div')].map(e => e.textContent)"), ["one two\n", "three\n"],
         "the quotations")
    same(page.run("[...document.querySelectorAll('.text-body a')].map(a => a.href)"),
         [f"{remote.url}/a_(b)", f"{remote.url}/c", "mailto:bob@example.sg"], "the links")
    reader.open("Long")
    page.see("This message is too long to show in full.")
    reader.open("Empty")
    page.see("This message has no text.")
    reader.open("Sealed")
    page.see("This message is encrypted.")
    reader.open("Bounce")
    page.see("Action: failed")
    reader.open("Opaque")
    page.see("inside an S/MIME signature")
    reader.open("Damaged")
    page.find("heading", "Damaged picture")
    page.until("document.querySelector('.attachment-picture svg') && !document.querySelector('.reader img')", "a broken image is shown")


def newsletter(subject, remote, **fields):
    mail = message(subject, html=NEWSLETTER % f"{remote.url}/{subject.split()[0]}", sender=SHOP, **fields)
    mail.get_payload()[1].add_related(png(), "image", "png", cid="<logo@shop>")
    return mail


def remote_images(w, reader, remote):
    page = reader.page
    for subject in "March titles", "April titles", "May titles":
        w.deliver(newsletter(subject, remote, List_Unsubscribe=f"<{remote.url}/leave>"), sender="news@shop.example")
    w.deliver(newsletter("Forged titles", remote, Authentication_Results="other.example; dmarc=pass header.from=shop.example"))
    reader.open("March")
    reader.wait_in_frame("document.images[0].naturalWidth == 32")
    page.find("image", "Verified sender")
    page.see("External")
    same(page.run("document.querySelectorAll('.attachments li').length"), 0, "attachments beside the inline image")
    page.audit("read-newsletter")
    page.resize("phone")
    reader.wait_in_frame("(root => root.clientWidth < 390 && root.scrollWidth <= root.clientWidth + 1)(document.documentElement)")
    page.resize("desktop")
    same(remote.connections, 0, "connections before images are allowed")
    page.allow(remote.url)
    for subject, choice in ("March", "Show images"), ("April", "Always from this sender"), ("May", None):
        if subject != "March":
            reader.open(subject)
        if choice:
            page.click("button", choice)
        reader.wait_in_frame("document.images[1].naturalWidth == 32")
    reader.open("Forged")
    page.see("The sender may be forged")
    page.find("button", "Show images")
    same(page.controls("button", "Always from this sender"), [], "the offer to trust a forged sender")
    page.click("DisclosureTriangle", "to me")
    page.see("Sender check")
    page.audit("read-forged")
    reader.open("May")
    reader.menu("Block remote images from this sender")
    page.find("button", "Show images")
    same(sorted(remote.requests), ["/April", "/March", "/May"], "the requests")


def senders(w, reader):
    submit = Submit(w.node, BOB)
    submit.send(BOB, [ANN], bytes(message("Colleague", sender=BOB)))
    script = f'''require "editheader";
        if header :is "Subject" "Edited" {{ deleteheader "From"; addheader :last "From" "{CAROL}"; redirect "{ANN}"; }}'''
    w.ctl("sieve", "put", BOB, "edit", "-", "--activate", text=script)
    submit.send(BOB, [BOB], bytes(message("Edited", sender=BOB, to=BOB)))
    submit.quit()
    w.deliver(message("Impostor", sender=f"Bob Lim <{BOB}>"))
    w.deliver(message("Stranger"))
    trace = (b"Return-Path: <>\r\nAuthentication-Results: localhost;\r\n\tdmarc=pass header.from=shop.example\r\n"
             b"Received: from shop.example by localhost (Merlion) with ESMTP id 1\r\n")
    w.append([trace + bytes(message("Imported", sender=SHOP))])
    expected = {"Colleague": ["Verified"], "Impostor": ["forged"], "Stranger": ["External", "Unverified"], "Imported": ["External"],
                "Edited": []}
    for subject, marks in expected.items():
        reader.open(subject)
        shown = reader.page.run("document.querySelector('.reader').innerText + (document.querySelector('.verified')?.ariaLabel ?? '')")
        same([mark for mark in ("Verified", "External", "Unverified", "forged") if mark in shown], marks, subject)


def attachments(w, reader):
    page, mail = reader.page, message("Documents", "Here is everything for Thursday.")
    inner = message("Minutes", "Nothing was decided.", sender=f"Carol Ng <{CAROL}>")
    inner.add_attachment("Inner note", filename="inner.txt")
    mail.add_attachment(png(), "image", "png", filename="site.png")
    mail.add_attachment(PDF, "application", "octet-stream", filename="contract.pdf")
    mail.add_attachment("会议记录", charset="gb18030", filename="记录.txt")
    mail.add_attachment(bytes(range(256)), "application", "zip", filename="archive.zip")
    mail.add_attachment(inner)
    w.append([mail])
    reader.open("Documents")
    page.audit("read-attachments")
    url = page.call_on(page.find("link", "Download archive.zip 256 B"), "function () { return this.href; }")
    same(page.run(f"fetch({json.dumps(url)}).then(r => r.arrayBuffer()).then(b => [...new Uint8Array(b)])"), list(range(256)),
         "the download")
    for name, shown in (("site.png", "querySelector('img')?.naturalWidth == 32"), ("contract.pdf", "querySelector('iframe')?.src"),
                        ("记录.txt", "innerText.trim() == '会议记录'")):
        reader.preview(name)
        page.until(f"document.querySelector('.preview').{shown}", f"{name} has no preview")
        reader.close_dialog()
    reader.preview("Attached message.eml")
    page.see("Nothing was decided.")
    page.find("button", re.compile("^Preview inner.txt"))
    page.audit("read-attached-message")
    reader.close_dialog()
    reader.menu("Show source")
    page.see("Content-Type: multipart/mixed")
    reader.close_dialog()
    reader.menu("Print")
    printed = "document.querySelector('.print-frame iframe').contentDocument.documentElement"
    page.until(f"{printed}.innerText.includes('Thursday')", "the printed page lacks the text")
    page.until(f"{printed}.querySelector('div').shadowRoot.textContent.includes('archive.zip')", "the printed page lacks the header")


def unsubscribing(w, reader, remote):
    """jmap-unsubscribe has the one-click request that succeeds. Here the server refuses it, because the message is not signed."""
    page = reader.page
    field = f"List-Unsubscribe: <https://{remote.host}/leave>,\r\n <mailto:{CAROL},{BOB}?subject=leave+42%21&bcc={BOB}>\r\n"
    w.append([field.encode() + bytes(message("Digest", sender=SHOP, List_Unsubscribe_Post="List-Unsubscribe=One-Click"))])
    reader.open("Digest")
    page.click("button", "Unsubscribe")
    page.see("The mail server asks 127.0.0.1")
    page.click("button", "Unsubscribe", within="The mail server asks")
    page.see("Unsubscribing in one click did not work.")
    page.audit("read-unsubscribe")
    page.click("button", "Unsubscribe", within="This sends a message")
    page.see("The request to unsubscribe was sent")
    request = email.message_from_bytes(received_by(w.jmap(CAROL), "leave"), policy=email.policy.default)
    same((request["Subject"], request["To"], w.jmap(BOB).call("Email/query")["ids"]), ("leave+42!", CAROL, []),
         "the request, and Bob's mail")


def invitation(w, reader):
    """In a shared mailbox, the browser mails the answer."""
    page, mail = reader.page, message(TITLE, "Please come.", sender=f"Bob Lim <{BOB}>")
    mail.add_alternative(INVITATION, subtype="calendar", params={"method": "REQUEST"})
    w.append([mail], user=CAROL)
    w.ctl("share", "add", CAROL, ANN)
    shared = w.jmap(CAROL)
    invited, = shared.call("Email/query", filter={"subject": TITLE})["ids"]
    page.reload()
    page.open(f"{w.origin}/mail/#/message/{shared.account}/{invited}")
    page.see(re.compile(r"Tue, Jul 15, 2031, 3:00\s–\s4:30\sPM GMT\+8\s+Repeats\s+Every 2 weeks on Tuesday · 6 times\s+"
                        r"Where\s+Room 4, Marina Tower"))
    page.click("button", "Accept")
    page.see("Your answer was sent")
    raw = received_by(w.jmap(BOB), "Accepted")
    part = email.message_from_bytes(raw, policy=email.policy.default).get_payload()[1]
    same((part.get_content_type(), part.get_param("method")), ("text/calendar", "REPLY"), "the answer's part")
    check(max(len(line.encode()) for line in part.get_content().splitlines()) <= 75, f"lines are not folded: {part.get_content()}")
    lines = set(re.sub(r"\r?\n ", "", part.get_content()).splitlines())
    same({"METHOD:REPLY", "UID:planning@example.sg", "SEQUENCE:2", f"SUMMARY:{TITLE}", f'ORGANIZER;CN="Lim, Bob":mailto:{BOB}'} - lines,
         set(), "missing lines")
    same([line for line in lines if line.startswith("ATTENDEE")], [f'ATTENDEE;PARTSTAT=ACCEPTED;CN="Tan: Ann":mailto:{ANN.upper()}'],
         "the attendees")
    wait_for(lambda: invited in shared.call("Email/query", filter={"hasKeyword": "invitation-accepted"})["ids"], 30,
             "the answer is not remembered")
    reader.open("Accepted")
    page.see("Tan: Ann has accepted.")


def run(t):
    remote, w = Remote(t), Webmail(t, records=RECORDS)
    w.ctl("settings", "set", "check.trusted", "none")
    w.ctl("domain", "spoofing", "cluster", "off")  # colleagues' mail is delivered without a login
    reader = Reader(w)
    conversation(w, reader)
    text(w, reader, remote)
    remote_images(w, reader, remote)
    senders(w, reader)
    attachments(w, reader)
    unsubscribing(w, reader, remote)
    invitation(w, reader)
    reader.open("March")
    reader.click_in_frame("a[href^=mailto]")
    reader.page.wait(lambda: reader.page.value("Subject") == "Order", "the link does not open the composer")
    reader.page.check_clean()
    reply_before_push(w, reader)
