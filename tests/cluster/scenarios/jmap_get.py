"""Email/get and Email/parse agree with Python's email package, and show a sharee only what is shared."""
import base64
import email
import email.policy
import random
from email.headerregistry import Address, Group
from email.message import EmailMessage

from support.blobs import blob_of, message
from support.checks import same
from support.cluster import check
from support.jmap import Jmap
from support.mail import Imap

METADATA = {"id", "blobId", "threadId", "mailboxIds", "keywords", "size", "receivedAt"}
ADDRESSES = {"from": "From", "sender": "Sender", "replyTo": "Reply-To", "to": "To", "cc": "Cc", "bcc": "Bcc"}
IDS = {"messageId": "Message-ID", "inReplyTo": "In-Reply-To", "references": "References"}
DEFAULTS = {*ADDRESSES, *IDS, "subject", "sentAt", "hasAttachment", "preview", "bodyValues", "textBody", "htmlBody", "attachments"}
EVERYTHING = {"properties": [*METADATA, *DEFAULTS, "bodyStructure", "headers", "header:TO:asGroupedAddresses"], "fetchAllBodyValues": True}
TEXTS = {"utf-8": "Grüße, 世界 🌏", "iso-8859-1": "Grüße aus Köln", "koi8-r": "Привет, мир", "gb18030": "你好，世界", "big5": "你好世界",
         "iso-2022-jp": "こんにちは世界", "euc-kr": "안녕하세요", "windows-1252": "“5 €”"}


def parse(raw):
    return email.message_from_bytes(raw, policy=email.policy.default)


def compose(n, charset, text):
    m = EmailMessage(email.policy.SMTPUTF8 if n % 3 == 0 else email.policy.SMTP)
    m["From"] = Address(text.replace(",", ""), f"s{n}", "example.net")
    m["To"] = [Address('Doe, "Jo"', "jo doe", "example.org"),
               Group("Team", [Address("", "a", "example.org"), Address("É", "b", "example.org")])]
    m["Subject"] = " ".join([text] * (n + 1))
    m["Date"] = f"Mon, 01 Jan 2024 10:0{n}:00 {n - 4:+03}30"
    m["Message-ID"] = f"<{n}@example.net>"
    if n % 2:
        m["References"] = " ".join(f"<{i}@example.net>" for i in range(n))
        m["Cc"] = "undisclosed-recipients:;"
    m.set_content(f"{text}\n" * 30, charset=charset, cte=("base64", "quoted-printable", "8bit")[n % 3])
    if n % 4 > 0:
        m.add_alternative(f"<p>{text}</p>\n", subtype="html", charset=charset, cte="base64")
    if n % 4 > 1:
        m.get_payload()[1].add_related(b"\x89PNG" * n, "image", "png", cid=f"<logo{n}@example.net>", disposition="inline")
    if n % 4 > 2:
        m.add_attachment(random.Random(n).randbytes(100_000 * n + n), "application", "pdf", filename=f"{text} {'long ' * 20}.pdf")
    return m.as_bytes()


def addresses(mailboxes):
    """Python leaves UTF-8 in display names undecoded."""
    return [{"name": a.display_name.encode(errors="surrogateescape").decode() or None, "email": a.addr_spec} for a in mailboxes]


def part_compare(client, part, expected, values):
    is_multipart = expected.get_content_maintype() == "multipart"
    cid = expected["Content-ID"]
    same([part[key] for key in ("type", "name", "disposition", "cid", "charset")],
         [expected.get_content_type(), expected.get_filename(), expected.get_content_disposition(), cid and cid.strip("<>"),
          expected.get_content_charset()], "a part")
    same((part["partId"] is None, part["blobId"] is None), (is_multipart, is_multipart), "the ids of a part")
    if is_multipart:
        for child, expected_child in zip(part["subParts"], expected.get_payload(), strict=True):
            part_compare(client, child, expected_child, values)
        return
    content = expected.get_payload(decode=True)
    same((part["size"], client.download(part["blobId"])), (len(content), content), f"the blob of {part}")
    if expected.get_content_maintype() == "text":
        same(values[part["partId"]],
             {"value": expected.get_content().replace("\r\n", "\n"), "isEncodingProblem": False, "isTruncated": False},
             f"the value of {part}")


def compare(client, got, raw):
    m = parse(raw)
    for key, field in ADDRESSES.items():
        same(got[key], addresses(m[field].addresses) if field in m else None, key)
    for key, field in IDS.items():
        same(got[key], [i.strip("<>") for i in m[field].split()] if field in m else None, key)
    same((got["subject"], got["sentAt"], got["size"]), (m["Subject"], m["Date"].datetime.isoformat(), len(raw)), "subject, date and size")
    same(got["header:TO:asGroupedAddresses"],
         [{"name": g.display_name, "addresses": addresses(g.addresses)} for g in m["To"].groups], "groups")
    same("".join(f"{h['name']}:{h['value']}\r\n" for h in got["headers"]).encode(), raw[:raw.index(b"\r\n\r\n") + 2], "headers")
    part_compare(client, got["bodyStructure"], m, got["bodyValues"])
    for key, preference in ("textBody", ("plain", "html")), ("htmlBody", ("html", "plain")):
        same([p["type"] for p in got[key]], [m.get_body(preference).get_content_type()], key)
    others = [p.get_content_type() for p in m.walk() if p.get_content_maintype() not in ("multipart", "text")]
    same(([p["type"] for p in got["attachments"]], got["hasAttachment"]), (others, "application/pdf" in others), "attachments")
    same(got["preview"], " ".join(m.get_body(("plain",)).get_content().split())[:200], "the preview")


def stored(client, imap, samples):
    for raw in samples:
        imap.append("INBOX", raw)
    emails = {e["blobId"]: e for e in client.call("Email/get", ids=None, **EVERYTHING)["list"]}
    for raw in samples:
        compare(client, emails[blob_of(raw)], raw)
    first = emails[blob_of(samples[0])]
    imap.select("INBOX")
    imap.do(r"STORE 1 FLAGS (\Seen \Flagged Work)")
    fetched = imap.do("FETCH 1 (EMAILID THREADID)")[0][0].decode()
    check(f"EMAILID ({first['id']})" in fetched and f"THREADID ({first['threadId']})" in fetched, f"{fetched} is not {first['id']}")
    result = client.call("Email/get", ids=[first["id"], "unknown"])
    same((set(result["list"][0]), result["list"][0]["keywords"], result["notFound"]),
         (METADATA | DEFAULTS, {"$seen": True, "$flagged": True, "work": True}, ["unknown"]), "the default properties")
    for bad in {"properties": ["header:From:asDate"]}, {"bodyProperties": ["other"]}, {"maxBodyValueBytes": -1}:
        same([client.error("Email/get", ids=[], **bad), client.error("Email/parse", blobIds=[], **bad)], ["invalidArguments"] * 2, bad)


def many_previews(client, imap):
    """More than are computed at a time."""
    imap.do("CREATE Many")
    for first in 0, 50, 100:
        imap.do("APPEND Many" + " {}" * 50, *(message(f"number {first + n}") for n in range(50)))
    ids = [e["id"] for e in client.call("Email/get", ids=None, properties=["subject"])["list"] if e["subject"].startswith("number")]
    for attempt in "first", "second":
        emails = client.call("Email/get", ids=ids, properties=["subject", "preview"])["list"]
        same((len(emails), [e for e in emails if e["preview"] != e["subject"]]), (150, []), f"previews at the {attempt} request")


def wrap(raw, encoded):
    head = b"Content-Type: multipart/mixed; boundary=w%d\r\n\r\n--w%d\r\nContent-Type: message/global\r\n" % (len(raw), len(raw))
    body = b"Content-Transfer-Encoding: base64\r\n\r\n" + base64.encodebytes(raw).replace(b"\n", b"\r\n") if encoded else b"\r\n" + raw
    return head + body + b"\r\n--w%d--\r\n" % len(raw)


def attached(client, blob):
    return client.call("Email/parse", blobIds=[blob])["parsed"][blob]["attachments"][0]["blobId"]


def parsed(client, raw):
    """An upload, and messages within it."""
    whole, twice = (client.upload(body)["blobId"] for body in (raw, wrap(wrap(raw, False), True)))
    for blob in whole, attached(client, attached(client, twice)):
        got = client.call("Email/parse", blobIds=[blob], **EVERYTHING)["parsed"][blob]
        compare(client, got, raw)
        same({key: got[key] for key in METADATA}, {**dict.fromkeys(METADATA), "blobId": blob, "size": len(raw)}, "metadata")
    text, empty = (client.upload(body)["blobId"] for body in (b"no message", b""))
    result = client.call("Email/parse", blobIds=[whole, text, text, empty, "unknown"])
    same((set(result["parsed"][whole]), result["notParsable"], result["notFound"]), (DEFAULTS, [text, empty], ["unknown"]), "Email/parse")
    deep = message("deep")
    for _ in range(4):
        deep = wrap(deep, True)
    blob = client.upload(deep)["blobId"]
    for _ in range(4):
        blob = attached(client, blob)
    same(client.call("Email/parse", blobIds=[blob])["notParsable"], [blob], "a message whose parts would have no blob id")


def shared(owner, imap, sharee, address):
    imap.do("CREATE Team")
    imap.do("COPY 1 Team")
    imap.do(f"SETACL Team {address} lr")
    team = next(m["id"] for m in owner.call("Mailbox/get")["list"] if m["name"] == "Team")
    own = owner.call("Email/get", ids=None, properties=["mailboxIds", "blobId", "preview"])["list"]
    both, private = (next(e for e in own if len(e["mailboxIds"]) == n) for n in (2, 1))
    for ids, missing in (None, []), ([private["id"], both["id"]], [private["id"]]):
        result = sharee.call("Email/get", accountId=owner.account, ids=ids, properties=["mailboxIds", "blobId", "preview"])
        same((result["list"], result["notFound"]), ([{**both, "mailboxIds": {team: True}}], missing), "shared Emails")
    blobs = [both["blobId"], private["blobId"]]
    result = sharee.call("Email/parse", accountId=owner.account, blobIds=blobs)
    same((list(result["parsed"]), result["notFound"]), (blobs[:1], blobs[1:]), "shared blobs")
    same(sharee.call("Email/get", ids=[both["id"]])["notFound"], [both["id"]], "an Email of another account")
    same(sharee.call("Email/parse", blobIds=blobs)["notFound"], blobs, "blobs of another account")


def run(t):
    cluster = t.cluster(nodes=1)
    node, (user, other) = cluster.nodes[0], cluster.add_users(2)
    client, imap = Jmap(node, user), Imap(node, user)
    samples = [compose(n, charset, text) for n, (charset, text) in enumerate(TEXTS.items())]
    stored(client, imap, samples)
    many_previews(client, imap)
    parsed(client, samples[3])
    shared(client, imap, Jmap(node, other), other)
    imap.logout()
