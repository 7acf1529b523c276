"""Business mail in webmail: winmail.dat, opaque S/MIME, impostors, Outlook's history, wide tables and read receipts."""
import email
import email.policy
import email.utils
import hashlib
import os
import zipfile

from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.png import png
from support.reader import RECORDS, Reader, received_by
from support.smtp import send
from support.submit import Submit
from support.webmail import ANN, BOB, CAROL, Webmail, message
from support.wrapped import COMPRESSED_RTF, RTF, RTF_TEXTS, attachment, signed, tnef, uncompressed

OTHER_CUSTOMER = "zoe@other.example"
READER_TEXT = "document.querySelector('.reader').innerText"
LINKS = [("https://bank.example/a", "https://bank.example.pay.invalid/", True), ("dbs.com.sg", "https://dbs.com.sg@pay.invalid/", True),
         ("ann@shop.com", "mailto:ann@free.example", True), ("www.shop.example", "https://click.shop.example/1", False),
         ("ann@shop.com", "mailto:ann@shop.com?subject=a@b", False), ("report.pdf", "https://files.example/", False),
         ("Read more", "https://files.example/", False)]
DATA = bytes(range(256)) * 3000
MINUTES = tnef({0x0037001f: "Minutes", 0x1000001f: "Nothing was decided.", 0x10090102: COMPRESSED_RTF})
FILES = [attachment("订单.txt", b"12 pumps"), attachment("订单.txt", b""), attachment("PLAN~1.BIN", DATA, {0x3707001f: "../Floor plan.bin"}),
         attachment("", b"", {0x3701000d: bytes(16) + MINUTES})]
WINMAIL = tnef({0x10130102: "<p>你好, the <b>order</b> is attached.<p><img src=cid:logo alt=Logo>".encode("gbk")}, *FILES,
               attachment("logo.png", png(), {0x370e001f: "image/png", 0x3712001f: "logo"}))


def parsed(raw):
    return email.message_from_bytes(raw, policy=email.policy.default)


def with_winmail(subject, text, data=WINMAIL):
    mail = message(subject, text)
    mail.add_attachment(data, "application", "ms-tnef", filename="winmail.dat")
    return mail


def unwrapping(w, jmap):
    def parse(blob):
        return (jmap.call("Email/parse", blobIds=[blob], properties=["blobId", "attachments"])["parsed"] or {}).get(blob)

    whole = parse(jmap.upload(tnef({}, *FILES))["blobId"])
    # Clients keep blob ids, which name ranges of these bytes.
    same(hashlib.sha256(jmap.download(whole["blobId"])).hexdigest()[:16], "31da79ba765a32f4", "the checksum of the conversion")
    blobs = [part["blobId"] for part in whole["attachments"]]
    check([jmap.download(blob) for blob in blobs[:3]] == [b"12 pumps", b"", DATA], "the files differ")
    same(jmap.fetch(blobs[0], headers={"Range": "bytes=3-6"}).body, b"pump", "a range of a file")
    same(jmap.download(parse(blobs[3])["attachments"][0]["blobId"]), RTF, "the RTF of the attached message")
    same([w.jmap(BOB).fetch(blobs[0], account).status for account in (None, jmap.account)], [404, 404], "another user's downloads")
    same(jmap.fetch(whole["blobId"] + "_ffffff-1r").status, 404, "a range beyond the content")
    signature = signed(w.cluster.dir, bytes(message("Inside")), "-outform", "DER")
    check(parse(jmap.upload(signature)["blobId"]), "a signature in DER is not parsed")
    for bad in WINMAIL[:-9], tnef({}, *[FILES[1]] * 501), tnef({0x10090102: COMPRESSED_RTF[:30]}), signature[:-9]:
        same(parse(jmap.upload(bad)["blobId"]), None, "a malformed wrapper")


def wrapped(w, reader):
    page, downloads = reader.page, os.path.join(w.cluster.dir, "downloads")
    both = signed(w.cluster.dir, bytes(with_winmail("", "你好, the order is attached.")), "-stream", "-subject", "Order", "-from", CAROL)
    w.append([both.replace(b"\r", b"").replace(b"\n", b"\r\n"), with_winmail("Scanned", "A gateway's warning"),
              with_winmail("Cut off", "Hello.", WINMAIL[:99])])
    for subject, text in ("Cut off", "winmail.dat"), ("Scanned", "A gateway's warning"), ("Order", "signature, which was not verified"):
        reader.open(subject)
        page.see(text)
    reader.wait_in_frame("document.body.innerText.includes('你好, the order') && document.images[0].naturalWidth == 32")
    check(page.run("!document.querySelector('.text-body, .verified')"), "the text is repeated, or the sender has a shield")
    page.audit("read-wrapped")
    page.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=downloads)
    page.click("button", "Download all")
    path = os.path.join(downloads, "Order.zip")
    wait_for(lambda: zipfile.is_zipfile(path), 60, "the archive is not saved")
    with zipfile.ZipFile(path) as archive:
        same(archive.namelist(), ["订单.txt", "订单 (2).txt", "_._Floor plan.bin", "Attached message.eml"], "the archive's names")
        check([archive.read(name) for name in archive.namelist()[:3]] == [b"12 pumps", b"", DATA], "the archive's files differ")
    reader.menu("Forward")
    page.fill("To", BOB)
    page.click("button", "More options")
    page.click("menuitemcheckbox", "Request a read receipt")
    page.click("button", "Send")


def rich_text(w, reader):
    page, read = reader.page, "import('/assets/mail/read/rtf.js').then(({readRtf}) => readRtf(%s, 10000))"
    for content, text in RTF_TEXTS:
        same(page.run(read % ("Uint8Array.from(%s)" % list(rb"{\rtf1 %s}" % content)))["value"], text, content)
    long = page.run(read % r"new TextEncoder().encode('{\\rtf1 ' + 'a'.repeat(1e6))")
    check(long["isTruncated"] and len(long["value"]) < 20000, "a long text is not cut off")
    html = rb"{\rtf1\fromhtml1{\*\htmltag1 <form><input></form><img src=cid:logo><b>}Agreed}"
    logo = attachment("logo.png", png(), {0x370e001f: "image/png", 0x3712001f: "logo"})
    w.append([with_winmail("Rich", "", tnef({0x10090102: COMPRESSED_RTF})),
              with_winmail("Encapsulated", "Agreed", tnef({0x10090102: uncompressed(html)}, logo))])
    reader.open("Encapsulated")
    reader.wait_in_frame("document.querySelector('b').innerText == 'Agreed' && document.images[0].naturalWidth == 32")
    check(reader.in_frame("!document.querySelector('form, input')"), "the HTML is not sanitized")
    check(page.run("!document.querySelector('.text-body, .attachments')"), "the text is repeated")
    reader.open("Rich")
    page.see("hello world")
    page.see("message.rtf")
    page.click("button", "Reply")
    page.until("document.querySelector('.rich-editor iframe').contentDocument.body.textContent.includes('hello world')", "no quotation")
    page.click("button", "Discard draft")


def forwarded(w):
    mail = parsed(received_by(w.jmap(BOB), "Order"))
    check("你好" in mail.get_body(["html"]).get_content() and DATA in [part.get_payload(decode=True) for part in mail.walk()],
          "the forward lacks the wrapped text or file")
    same(email.utils.parseaddr(mail["Disposition-Notification-To"]), ("Ann Tan", ANN), "the request for a receipt")


def names(w, reader):
    page = reader.page
    w.ctl("domain", "add", "other.example")
    for user, name in (OTHER_CUSTOMER, "Zoe Park"), ("wei@example.sg", "王伟"), ("help@example.sg", "Support"):
        w.ctl("user", "add", user, "--name", name, "--password-stdin", text=PASSWORD + "\n")
    cases = {"LIM, Bob K. (CEO)": BOB, "B\u043eb L\u200bím": BOB, BOB: BOB, "Ann Tan": ANN, "王 伟": "wei@example.sg", "王伟明": None,
             "BobLim": BOB, "Bobby Limb": None, "Bob Ng": None, "Acme Support": None, "Zoe Park": None, OTHER_CUSTOMER: None,
             f"{BOB}.example": None}
    for n, (name, colleague) in enumerate(cases.items()):
        w.deliver(message(f"Payment {n}.", sender=f'"{name}" <news@shop.example>'), sender="news@shop.example")
        reader.open(f"Payment {n}.")
        same(page.run("['.verified', '.reader .notice'].map(selector => !!document.querySelector(selector))"),
             [not colleague, bool(colleague)], f"shield and warning for {name}")
        page.see(f"not from {colleague}" if colleague else "External")
    send(Submit(w.node, OTHER_CUSTOMER), OTHER_CUSTOMER, [ANN],
         bytes(message("Urgent", sender=f"Bob Lim <{OTHER_CUSTOMER}>", Disposition_Notification_To=OTHER_CUSTOMER)))
    reader.open("Urgent")
    page.see(f"This message is from {OTHER_CUSTOMER}, not from {BOB}.")
    page.audit("read-borrowed-name")
    page.click("button", "I know this address")
    page.click("button", "Trust this address")
    page.see_no("uses a colleague’s name")
    page.find("image", "Verified sender")
    reader.menu(f"Stop trusting {OTHER_CUSTOMER}")
    page.see("uses a colleague’s name")


def traps(w, reader):
    page, judge = reader.page, "import('/assets/mail/read/links.js').then(({isMisleading}) => isMisleading(%r, %r))"
    for shown, url, misleads in LINKS:
        same(page.run(judge % (shown, url)), misleads, f"{shown} for {url}")
    mail = message("Invoice", html='<p>Pay at <a href="https://pay.invalid/">www.bank.example</a>')
    mail.add_attachment(b"MZ", "application", "pdf", filename="invoice.pdf.exe")
    w.append([bytes(mail)])
    reader.open("Invoice")
    reader.wait_in_frame("!!document.querySelector('a')")
    reader.click_in_frame("a")
    page.see("It shows www.bank.example, but leads to pay.invalid.")
    page.click("button", "Cancel")
    page.run("document.querySelector('.attachments a').click()")
    page.see("invoice.pdf.exe can take over your computer")
    page.click("button", "Download anyway")
    wait_for(lambda: os.path.exists(os.path.join(w.cluster.dir, "downloads", "invoice.pdf.exe")), 60, "the program is not saved")


def completion(w, reader):
    """The inbox has mail from outsiders under Bob's name, which came after the page had read the recent senders."""
    page = reader.page
    page.reload()
    page.click("button", "Compose")
    page.fill("To", "Lim Bob")
    page.until(f"document.querySelector('.suggestions').innerText.includes('{OTHER_CUSTOMER}')", "the outsider is not offered")
    check(BOB in page.run("document.querySelector('.suggestions [aria-selected=true]').innerText"), "Enter would choose the outsider")
    page.click("button", "Discard draft")


def history(w, reader):
    old = "An earlier point about the contract. " * 8
    rule = '<div><div style="border:none;border-top:solid #E1E1E1 1.0pt"><p>%s</div></div>'
    header = rule % "<b>发件人<span>:</span></b> Bob<br><b>发送时间:</b> Monday<br><b>收件人:</b> Ann"
    cases = [(True, {"html": f"<div><p>Agreed.</p>{header}<p>{old}</div><blockquote type=cite>{old}</blockquote>"}),
             (True, {"html": f"Agreed.<hr><div id=divRplyFwdMsg>From: Bob</div>{old}"}),
             (True, {"text": f"Agreed.\n\nFrom: Bob <{BOB}>\nSent: Monday\n\n{old}"}),
             (False, {"html": f"<p>Agreed.</p>{rule % '<b>Note:</b>'}{old}"})]
    for n, (is_folded, body) in enumerate(cases):
        w.append([message(f"Contract {n}", Message_ID=f"<{n}@contract>"),
                  message(f"RE: Contract {n}", References=f"<{n}@contract>", **body)])
        reader.open(f"RE: Contract {n}")
        reader.page.until("document.querySelectorAll('.message-card').length == 2", "the conversation is incomplete")
        shown = reader.in_frame("document.body.innerText") if "html" in body else reader.page.run(READER_TEXT)
        same(("Agreed." in shown, "An earlier" in shown), (True, not is_folded), f"reply and history of {body}")


def wide_table(w, reader):
    page, row = reader.page, "<tr>" + "".join(f"<td nowrap>Week {n} total" for n in range(1, 25))
    w.append([message("Figures", html=f"<p>Here are the figures.</p><table border=1 cellspacing=0 cellpadding=4>{row * 4}</table>")])
    reader.open("Figures")
    page.audit("read-wide-table")
    right = "document.querySelector('td:last-child').getBoundingClientRect().right / document.documentElement.clientWidth"
    reader.wait_in_frame(f"!document.body.style.zoom && {right} > 1.5")
    reader.in_frame("document.querySelector('table').parentElement.scrollBy(9999, 0)")
    reader.wait_in_frame(f"{right} <= 1")
    page.ask("Emulation.setEmulatedMedia", media="print")
    reader.wait_in_frame("document.querySelector('table').getBoundingClientRect().width < 640")
    page.ask("Emulation.setEmulatedMedia", media="")
    reader.menu("Print")
    page.until(f"(document => {right} <= 1 && {right} > 0.8)(document.querySelector('.print-frame iframe').contentDocument)",
               "the printed table does not fit the paper")


def receipts(w, reader):
    def request(subject, **fields):
        return message(subject, Disposition_Notification_To=f"{CAROL}, {BOB}", Message_ID=f"<{subject}@example.com>", **fields)

    page, team = reader.page, "team@example.sg"
    w.ctl("alias", "add", team, ANN, BOB)
    w.append([request("Ignored"), request("Declined"), request("Elsewhere"), request("Offer", to=team),
              request("Extended", Disposition_Notification_Options="signed-receipt-protocol=required,pkcs7-signature")])
    w.append([request("Spam")], "Junk")
    for subject, answer in ("Ignored", None), ("Declined", "Don’t send"), ("Elsewhere", "Send receipt"), ("Offer", "Send receipt"):
        opened = reader.open(subject)
        page.see(f"asks for a read receipt to {CAROL}.")
        if subject == "Elsewhere":
            reader.jmap.call("Email/set", update={opened: {"keywords/$mdnsent": True}})
        if answer:
            page.click("button", answer)
            page.see_no("asks for a read receipt")
    receipt = parsed(received_by(w.jmap(CAROL), "Read"))
    same((receipt["Return-Path"], receipt["To"], receipt.get_content_type(), receipt.get_param("report-type")),
         ("<>", CAROL, "multipart/report", "disposition-notification"), "the receipt's header")
    same(dict(receipt.get_payload(1).get_payload(0)), {"Final-Recipient": f"rfc822; {ANN}", "Original-Message-ID": "<Offer@example.com>",
                                                       "Disposition": "manual-action/MDN-sent-manually; displayed"}, "the report")
    same(len(reader.jmap.call("Email/query", filter={"hasKeyword": "$mdnsent"})["ids"]), 3, "answered requests")
    for email_id in *map(reader.find, ("Declined", "Extended", "Spam")), opened:
        reader.open_id(email_id)
        page.see_no("asks for a read receipt")


def run(t):
    w = Webmail(t, records=RECORDS)
    w.ctl("settings", "set", "check.trusted", "none")
    reader = Reader(w)
    unwrapping(w, reader.jmap)
    w.sign_in()
    for part in rich_text, wrapped, names, traps, completion, history, wide_table, receipts:
        part(w, reader)
    forwarded(w)
    reader.page.check_clean()
