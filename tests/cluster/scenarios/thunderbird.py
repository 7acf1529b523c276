"""Thunderbird: an attachment of 25 MB opens, new mail appears by itself, letters are filed, and it goes on when one of its nodes dies."""
import base64
import hashlib
import os
import time

from support.cluster import PASSWORD, Skipped, check, free_base, needs
from support.forward import Forward
from support.mail import Imap
from support.thunderbird import ACCOUNT, TOOLS, Thunderbird

NAMES = "return MailServices.accounts.allServers.find(s => s.type == 'imap').rootFolder.descendants.map(f => f.URI.split('@localhost/').pop())"
OPEN = """
    await until(() => folder("INBOX"), "INBOX");
    pane.displayFolder(folder("INBOX").URI);
    await until(() => letter("large"), "the large letter");
    pane.selectMessage(letter("large"));
    await until(() => tabs.currentAboutMessage?.currentAttachments?.length, "its attachment");
    const data = await tabs.currentAboutMessage.currentAttachments[0].fetchAttachment();
    const sum = new Uint8Array(await crypto.subtle.digest("SHA-256", data));
    return [...sum].map(x => x.toString(16).padStart(2, "0")).join("");
"""
FILE = """
    await new Promise((done, failed) => MailServices.copy.copyMessages(folder("INBOX"), [letter(a)], folder("Archive"), true, {
        QueryInterface: ChromeUtils.generateQI(["nsIMsgCopyServiceListener"]), onStartCopy() {}, onProgress() {}, setMessageKey() {}, getMessageId() {},
        onStopCopy: status => status ? failed(new Error("moving: " + status)) : done() }, null, false));
"""


def letter(subject, data=None):
    head = f"Date: Mon, 21 Dec 2026 10:00:00 +0000\r\nMessage-ID: <{subject.replace(' ', '.')}@x.example>\r\nFrom: a@x.example\r\nSubject: {subject}\r\n"
    if not data:
        return f"{head}\r\ntext\r\n".encode()
    return (f"{head}MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee the film.\r\n--b\r\n"
            "Content-Type: application/octet-stream; name=film\r\nContent-Disposition: attachment; filename=film\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\n").encode() + base64.encodebytes(data).replace(b"\n", b"\r\n") + b"--b--\r\n"


def run(t):
    needs("thunderbird")
    if t.quick:
        raise Skipped("it takes half a minute, and has its turn without --quick")
    cluster = t.cluster(settings=["limits.password_cost=1"])
    ann, team = cluster.add_users(2)
    cluster.nodes[0].ctl("share", "add", team, ann)
    film, client = os.urandom(25 << 20), Imap(cluster.nodes[0], ann)
    client.append("INBOX", letter("large", film))
    port = free_base(2) + 1
    way = Forward(("127.0.0.1", port), [(n.host, n.port["imaps"]) for n in cluster.nodes[1:]])
    t.cleanups.append(way.end)
    program = Thunderbird(t.folder("thunderbird"))
    t.cleanups.append(program.end)
    t.say("it runs")

    def do(script, *args):
        return program.run(TOOLS + script, *args)

    with open(cluster.ca) as f:
        do(ACCOUNT, ann, port, PASSWORD, "".join(line.strip() for line in f if "-----" not in line))
    start = time.monotonic()
    check(do(OPEN) == hashlib.sha256(film).hexdigest(), "the attachment differs")
    t.say(f"its folders, and an attachment of 25 MB after {time.monotonic() - start:.1f} s")
    check(f"Shared/{team}/INBOX" in do(NAMES), f"folders: {do(NAMES)}")
    client.append("INBOX", letter("new"))
    do('await until(() => letter("new"), "new mail")')
    do(FILE, "new")
    check([m for _, m in client.fetch_all("Archive")[1]] == [letter("new")], "what it filed")
    t.say("new mail came by itself, and is filed")
    cluster.nodes[1].kill()
    client.append("INBOX", letter("after"))
    do('for (let i = 0; i < 30 && !letter("after"); i++, await new Promise(r => setTimeout(r, 1000))) folder("INBOX").updateFolder(null);'
       'await until(() => letter("after"), "mail after one of its nodes died")')
    do(FILE, "after")
    check(len(client.fetch_all("Archive")[1]) == 2, "what it filed after one of its nodes died")
    client.logout()
    cluster.nodes[1].start()
    cluster.wait_well()
    cluster.verify()
