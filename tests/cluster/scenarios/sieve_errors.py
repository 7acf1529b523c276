"""A sender cannot switch Sieve rules off: odd text is repaired, and mail that a domain's script cannot check goes to Junk.
An error does not skip the other scripts, and the owner gets one notice, also after a failover."""
import base64
import email
import os

from support.cluster import check
from support.mail import Refused, Smtp, Uncertain, until
from support.sieve_world import DOMAIN, World
from support.smtp import send
from support.submit import message
from support.users import HASH

NOTICE = "Mail filter error"
MORE = 'require ["variables", "include", "ihave"];\n'
SENDER = "sam@far.example"


def send_text(w, to, text):
    send(Smtp(w.node), SENDER, [to], text)


def multipart(name, to, parts):
    return (f"From: {SENDER}\r\nTo: {to}\r\nSubject: {name}\r\nMessage-ID: <{name}@submit>\r\n"
            "Content-Type: multipart/mixed; boundary=b\r\n\r\n").encode() + b"".join(b"--b\r\n" + p for p in parts) + b"--b--\r\n"


def notices(w, user):
    found = map(email.message_from_bytes, w.messages(user))
    return [m.get_payload(decode=True).decode() for m in found if m["Subject"] == NOTICE]


def odd_subjects(w):
    ann = w.user("ann", 'fileinto "Archive";')
    w.script(DOMAIN, MORE + '''if header :matches "subject" "*" { deleteheader "subject"; addheader "Subject" "[EXT] ${1}"; }
                               fileinto :copy :create "By/${1}";''', "--before")
    for subject in ("=?utf-8?q?a=1Bb?=", "../", "\r\n ".join(["w" * 59] * 50)):
        send_text(w, ann, f"From: {SENDER}\r\nSubject: {subject}\r\n\r\ntext\r\n".encode())
    subjects = ["".join(email.message_from_bytes(m)["Subject"].split()) for m in w.messages(ann, "Archive")]
    check(subjects == ["[EXT]ab", "[EXT]../", "[EXT]" + "w" * 59 * 50], f"subjects: {subjects}")
    w.has(ann, [])
    for mailbox in ("By/a_b", "By/_/_"):
        check(len(w.messages(ann, mailbox)) == 1, f"{mailbox} does not have one message")


def quarantine(w, postmaster):
    bob = w.user("bob", '''
        if header :is "subject" "parts" { fileinto "INBOX"; redirect "bob@far.example"; vacation "Away."; discard; }
        if header :is "subject" "addresses" { discard; }''')
    w.script(DOMAIN, 'if anyof (body :contains "needle", envelope :detail "to" "secret") { fileinto "Trash"; }', "--before")
    text, needle = b"\r\nordinary text of a part\r\n", b"\r\nneedle\r\n"
    large = b"Content-Transfer-Encoding: base64\r\n\r\n" + base64.encodebytes(os.urandom(3 << 20).hex().encode()).replace(b"\n", b"\r\n")
    send_text(w, bob, multipart("parts", bob, [text] * 1000 + [needle]))
    send_text(w, bob, multipart("large", bob, [large]))
    send_text(w, bob, multipart("found", bob, [large, needle]))
    w.send("addresses", *(f"bob+{i}@{DOMAIN}" for i in range(8)), f"bob+secret@{DOMAIN}")
    w.has(bob, ["parts", "addresses"], "Junk")
    w.has(bob, ["large"])
    w.has(bob, ["found"], "Trash")
    check(not w.sent("bob@far.example") and not w.sent(SENDER), "quarantined mail was forwarded or answered")
    w.traced("parts", "too many MIME parts", "quarantined in Junk")
    found = notices(w, postmaster)
    check(len(found) == 1 and "too many MIME parts" in found[0], f"notices: {found}")
    w.ctl("sieve", "deactivate", DOMAIN, "--before")


def users_error(w):
    cy = w.user("cy", MORE + 'if header :matches "subject" "*" { error "${1}"; }')
    w.script(DOMAIN, 'fileinto "Archive";', "--after")
    for i, node in enumerate(w.cluster.nodes):
        w.send(f"injected{i}", cy, node=node)
    w.has(cy, [f"injected{i}" for i in range(3)], "Archive")
    found = notices(w, cy)
    check(len(found) == 1 and 'script "main", line 3' in found[0] and "injected" not in found[0], f"notices: {found}")
    w.ctl("sieve", "deactivate", DOMAIN, "--after")


def remote_postmaster(w):
    w.ctl("domain", "add", "other.example")
    w.ctl("alias", "add", "postmaster@other.example", "admin@far.example")
    users = ["a@other.example", "b@other.example"]
    w.apply([{"user": user, "hash": HASH} for user in users])
    w.script("other.example", MORE + 'include :global "missing";', "--before")
    for user in users:
        w.send("remote", user)
    found = w.sent("admin@far.example")
    check(len(found) == 1 and found[0].sender == "", f"notices: {[m.data for m in found]}")


def operators_error(w, postmaster):
    dee, eve = w.user("dee", 'fileinto "Archive"; redirect "dee@far.example";'), w.user("eve", 'reject "No";')
    fay = w.user("fay")
    w.ctl("user", "forward", fay, "fay@far.example")
    w.script("cluster", MORE + 'include :global "missing";', "--before")
    w.send("first", dee, eve)
    leader = w.cluster.leader()
    leader.kill()
    other = next(n for n in w.cluster.nodes if n is not leader)
    text = message("second", SENDER, fay)

    def attempt():
        send(Smtp(other), SENDER, [fay], text)
    until(attempt, 60, errors=(OSError, Refused, Uncertain))
    leader.start()
    w.cluster.wait_well()
    w.cluster.verify()
    w.has(dee, ["first"], "Archive")
    w.has(dee, [])
    w.has(eve, ["first"])
    w.has(fay, ["second"])
    check(not w.sent("dee@far.example") and not w.sent("fay@far.example"), "mail was forwarded after the error")
    found = [n for n in notices(w, postmaster) if "cluster/main" in n]
    check(len(found) == 1, f"notices: {found}")


def run(t):
    w = World(t)
    postmaster = w.user("pat", "discard;")
    w.set("postmaster", postmaster)
    odd_subjects(w)
    quarantine(w, postmaster)
    users_error(w)
    remote_postmaster(w)
    operators_error(w, postmaster)
