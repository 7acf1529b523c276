"""Binary attachments arrive by BDAT and literal8, and come back intact by IMAP, POP3, the journal and a 7-bit host.

Python's email package decodes them; python3-dkim signs and verifies."""
import email
import json
import random

from support.cluster import check, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap, ImapNo, Pop3, Smtp
from support.mailboxes import Reader
from support.signatures import publish, verified
from support.sink import Sink
from support.smtp import bdat
from support.submit import Submit

DOMAIN, REMOTE = "example.sg", "someone@sink.example"
BINARY = b"Content-Transfer-Encoding: binary\r\n"
FILE_TYPE = b"Content-Type: application/octet-stream\r\n"
TRAPS = b"\0\r\n--outerX\r\n\n--outer\r\n\r--inner--\r\n--inner--x\r\n.\r\n\n.\n\xff\r"
UNCONVERTIBLE = b"Content-Type: multipart/mixed; boundary=absent\r\n\r\n\0"


def multipart(boundary, *parts):
    head = b"Content-Type: multipart/mixed; boundary=%s\r\n%s\r\n" % (boundary, BINARY)
    return head + b"".join(b"--%s\r\n%s\r\n" % (boundary, p) for p in parts) + b"--%s--\r\n" % boundary


def samples(size):
    """(name, MIME entity, the files in it). Only the last one has binary data without the label."""
    data = random.Random(size).randbytes(size) + TRAPS
    part, late = FILE_TYPE + BINARY + b"\r\n" + data, b"a line of text\r\n" * (size // 16) + b"\0"
    attached = b"Content-Type: message/rfc822\r\n" + BINARY + b"\r\nSubject: attached\r\n" + multipart(b"inner", part)
    return [("single", part, [data]),
            ("nested", multipart(b"outer", b"\r\ntext", attached, part), [data, data]),
            ("unclosed", multipart(b"outer", part).removesuffix(b"\r\n--outer--\r\n"), [data]),
            ("mislabeled", multipart(b"outer", FILE_TYPE + b"Content-Transfer-Encoding: 8bit\r\n\r\n" + late,
                                     FILE_TYPE + b"\r\n" + TRAPS), [late, TRAPS])]


def message(name, author, entity):
    return f"From: <{author}>\r\nSubject: {name}\r\nMessage-ID: <{name}@binary>\r\nMIME-Version: 1.0\r\n".encode() + entity


def expect_files(where, data, files):
    parts = list(email.message_from_bytes(data).walk())
    found = [p.get_payload(decode=True) for p in parts if p.get_content_type() == "application/octet-stream"]
    check(found == files, f"{where}: the files differ: {data[:1500]}")
    check(data.isascii() and b"\0" not in data and BINARY not in data, f"{where}: still binary: {data[:1500]}")


def inbound(cluster, user, archive, keys, sizes):
    node = cluster.nodes[0]
    reader, journal = Reader(cluster.nodes[1], user), Reader(cluster.nodes[2], archive)
    for size in sizes:
        for service in ("smtp", "lmtp"):  # with and without inbound checks
            session = Smtp(node, service)
            for name, entity, files in samples(size):
                name = f"{service}-{name}-{size}"
                data = message(name, "a@good.example", entity)
                signed = service == "smtp" and "single" in name
                if signed:  # python3-dkim turns each bare LF into CRLF
                    files = [files[0].replace(b"\n", b"")]
                    data = message(name, "a@good.example", FILE_TYPE + BINARY + b"\r\n" + files[0])
                    data = dkim_sign(data, "good.example", keys, (b"simple", b"simple"))
                reply = bdat(session, "a@good.example", [user], data, "" if "nested" in name else " BODY=BINARYMIME")
                check(reply.startswith("250"), f"{name}: {reply}")
                stored = reader.newest()
                expect_files(name, stored, files)
                expect_files(f"{name} in the journal", journal.newest(), files)
                check(not signed or stored.count(b"dkim=pass") == len(keys), f"{name}: DKIM fails: {stored[:1000]}")
            session.quit()
    pop3 = Pop3(node, user)
    expect_files("POP3", pop3.lines(f"RETR {pop3.stat()}"), files)
    pop3.quit()


def outbound(cluster, user, sink, dns, sizes):
    session = Submit(cluster.nodes[0], user)
    for size in sizes:
        for name, entity, files in samples(size):
            name = f"out-{name}-{size}"
            reply = bdat(session, user, [REMOTE], message(name, user, b"Bcc: <hidden@sink.example>\r\n" + entity))
            check(reply.startswith("250"), f"{name}: {reply}")
            wait_for(lambda: name in sink.by_name, 60, f"{name} does not reach a host without BINARYMIME")
            data = sink.by_name[name][0].data
            expect_files(name, data, files)
            check(verified(lambda n: "".join(dns.records[n][0][1:]).encode(), data) == (2, 2), f"{name}: DKIM fails")
    session.quit()


def append_refused(imap, data, code):
    try:
        imap.do("APPEND INBOX ~{}", data)
        check(False, f"APPEND succeeds instead of {code}")
    except ImapNo as e:
        check(code in str(e), f"no {code} in {e}")


def appended(cluster, user, sizes):
    reader = Reader(cluster.nodes[1], user)
    imap = reader.imap
    for size in sizes:
        for name, entity, files in samples(size):
            data = message(name, user, entity)
            for command, literals in (("APPEND INBOX ~{}", [data]), ("REPLACE * INBOX UTF8 (~{})", [data]),
                                      ("APPEND INBOX CATENATE (TEXT {} TEXT ~{})", [data[:50], data[50:]])):
                imap.do(command, *literals)
                expect_files(f"{command} {name} {size}", reader.newest(), files)
    plain = message("plain", user, b"\r\n\xc3\xa4 and a line\r\n")
    imap.do("APPEND INBOX ~{} ~{}", data, plain)
    before, last = [r[1] for r in imap.do("FETCH %d:* BODY.PEEK[]" % (imap.select("INBOX")["exists"] - 1))]
    expect_files("MULTIAPPEND", before, files)
    check(last == plain, f"a message without binary parts is changed: {last}")
    append_refused(imap, UNCONVERTIBLE, "[UNKNOWN-CTE]")


def unconverted(cluster, user):
    session, reader = Smtp(cluster.nodes[0], "lmtp"), Reader(cluster.nodes[0], user)
    reply = bdat(session, "a@good.example", [user], message("refused", user, UNCONVERTIBLE))
    check(reply.startswith("554 5.6.3"), f"unconvertible content: {reply}")
    plain = message("unchanged", user, multipart(b"outer", b"\r\n\xc3\xa4"))
    bdat(session, "a@good.example", [user], plain)
    check(reader.newest().endswith(plain), "a message without binary parts is changed")
    session.quit()


def quota(node, user):
    """It counts the stored size, which is a third larger."""
    node.ctl("user", "quota", user, "1M")
    append_refused(Imap(node, user), message("large", user, samples(900_000)[0][1]), "[OVERQUOTA]")


def run(t):
    sizes = (100, 150_000) if t.quick else (100, 150_000, 2_200_000)  # on the loop, on the pool, through the spool
    keys = dkim_keys()
    dns = Dns({f"{k.selector}._domainkey.good.example": [k.record] for k in keys})
    sink = Sink("sink.example", keep=True, extensions=[])
    t.cleanups += [dns.end, sink.end]
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    reader, sender, archive, limited = cluster.add_users(4, DOMAIN)
    node = cluster.nodes[0]
    for name, value in (("check.trusted", "none"), ("queue.hosts", f"sink.example 127.0.0.1:{sink.port}"), ("journal.of", reader),
                        ("journal.to", archive)):
        node.ctl("settings", "set", name, value)
    node.ctl("domain", "sign", DOMAIN)
    publish(dns, json.loads(node.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"])
    inbound(cluster, reader, archive, keys, sizes)
    t.say("SMTP and LMTP: intact by IMAP, by POP3 and in the journal; DKIM is verified before the conversion")
    outbound(cluster, sender, sink, dns, sizes)
    t.say("submission: intact and signed at a 7-bit host")
    appended(cluster, sender, sizes)
    t.say("APPEND, REPLACE and CATENATE: intact")
    unconverted(cluster, reader)
    quota(node, limited)
    cluster.verify()
