"""Nodes that may do no more than deploy/maild.service allows: mail in, read, searched and out, with attachments, a restart, and nothing refused."""
import base64
import io
import os
import shutil
import zipfile
from pathlib import Path

from support.cluster import TOP, check, wait_for
from support.ledger import make_message
from support.mail import Imap, Pop3
from support.sink import Sink
from support.smtp import send
from support.submit import Submit, message

UNIT = os.path.join(TOP, "deploy", "maild.service")


def pdf(words):
    """A page that says these."""
    page = b"BT /F1 12 Tf 20 100 Td (%s) Tj ET" % words
    parts = [b"<</Type/Catalog/Pages 2 0 R>>", b"<</Type/Pages/Kids[3 0 R]/Count 1>>",
             b"<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]/Contents 4 0 R/Resources<</Font<</F1 5 0 R>>>>>>",
             b"<</Length %d>>stream\n%s\nendstream" % (len(page), page), b"<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>"]
    out, places = b"%PDF-1.4\n", []
    for i, part in enumerate(parts):
        places.append(len(out))
        out += b"%d 0 obj%s endobj\n" % (i + 1, part)
    table = b"".join(b"%010d 00000 n \n" % at for at in places)
    return out + b"xref\n0 6\n0000000000 65535 f \n" + table + b"trailer<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n" % len(out)


def docx(words):
    """A paragraph that says these, with a tag amid a word."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as z:
        z.writestr("word/document.xml", f"<w:document><w:p><w:t>{words[:3]}</w:t><w:t>{words[3:]}</w:t></w:p></w:document>")
    return out.getvalue()


def archive(name, content):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as z:
        z.writestr(name, content)
    return out.getvalue()


def attachments(t, cluster, user):
    """Each node reads them for itself."""
    files = {"notes.txt": b"submarine plans", "offer.pdf": pdf(b"zeppelin prices"), "letter.docx": docx("balloon &amp; basket"),
             "more.zip": archive("plans.txt", "hovercraft")}
    for name, content in files.items():
        text = base64.encodebytes(content).replace(b"\n", b"\r\n")
        Imap(cluster.nodes[0], user).append("Archive", b"Content-Type: application/octet-stream; name=%s\r\n"
                                            b"Content-Transfer-Encoding: base64\r\n\r\n%s" % (name.encode(), text))
    wanted = {"SUBMARINE": b"* SEARCH 1", "zeppelin": b"* SEARCH 2", '"balloon & bas"': b"* SEARCH 3", "hovercraft": b"* SEARCH 4"}
    for word, program in ("zeppelin", "pdftotext"), ('"balloon & bas"', "unzip"):
        if not shutil.which(program):
            t.skip(f"attachments that need {program}", "it is not installed (dev/setup)")
            wanted[word] = b"* SEARCH"
    for node in cluster.nodes:
        c = Imap(node, user)
        c.select("Archive")
        for word, answer in wanted.items():
            wait_for(lambda: c.do(f"SEARCH BODY {word}")[0][0].strip() == answer, 30, f"{node.name} does not find {word}")
        c.logout()
    t.say("searched in attachments")


def confined_cluster(t, unit, **options):
    launcher = os.path.join(TOP, "tests", "cluster", "support", "confined.py")
    return t.cluster(env={"MERLION_LAUNCHER": f"/usr/bin/python3 {launcher} {unit}"},
                     settings=["store.attachment_text=" + os.path.join(TOP, "deploy", "attachment-text")], **options)


def sandbox_notices(cluster):
    return [notice["text"] for notice in cluster.status()["notices"] if notice["code"] == "converter-sandbox"]


def without_landlock(t):
    unit = Path(t.folder("unit"), "maild.service")
    unit.write_text("".join(line for line in Path(UNIT).read_text().splitlines(True) if "landlock" not in line))
    cluster = confined_cluster(t, unit, nodes=1)
    wait_for(lambda: any("without Landlock" in text for text in sandbox_notices(cluster)), 30, "status does not name what is missing")
    cluster.nodes[0].ctl("status")  # a notice leaves the exit status 0


def run(t):
    cluster = confined_cluster(t, UNIT)
    user, other = cluster.add_users(2)
    with open(f"/proc/{cluster.nodes[0].pid()}/status") as f:
        status = f.read()
    check("Seccomp:\t2" in status and "NoNewPrivs:\t1" in status, f"the node is not confined: {status}")
    sink = Sink("far.example", keep=True)
    t.cleanups.append(sink.end)
    cluster.nodes[0].ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{sink.port}")
    for i, size in enumerate((500, 200000, 3000000)):
        send(Submit(cluster.nodes[i], user), user, [other, "x@far.example"], message(f"confined{i}", user, other, size))
    wait_for(lambda: len(sink.by_name) == 3, 30, "mail does not leave")
    t.say("mail in and out")
    attachments(t, cluster, user)
    check(not sandbox_notices(cluster), f"a notice although the sandbox works: {sandbox_notices(cluster)}")
    for node in cluster.nodes:
        c = Imap(node, other)
        c.select("INBOX")
        check(b"* SEARCH 1 2 3" in c.do('SEARCH TEXT "quick brown"')[0][0], "search")
        c.append("INBOX", make_message(f"appended-{node.name}", 100000))
        c.logout()
        check(Pop3(node, other).stat() >= 4, "POP3")
        node.stop()
        node.start()
        wait_for(node.ready, 60, f"{node.name} is not ready again")
    t.say("read by IMAP and POP3, and each node started again")
    cluster.verify()
    without_landlock(t)
