"""What comes in is checked: SPF, DKIM and DMARC say where it goes, forged results are gone, and a dead DNS holds nobody up."""
import re
import threading
import time

from support.cluster import Failure, check, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap, Refused, Smtp, Uncertain
from support.submit import Submit

DOMAIN = "example.sg"
HERE, ELSEWHERE = "v=spf1 ip4:127.0.0.1 -all", "v=spf1 ip4:192.0.2.1 -all"
FORGED = "Authentication-Results: {}; dmarc=pass header.from=forged.example\r\n"


def message(name, author, size=1000, head=""):
    body = f"{head}From: Some One <{author}>\r\nTo: <user1@{DOMAIN}>\r\nSubject: {name}\r\nMessage-ID: <{name}@checks>\r\n\r\n".encode()
    return body + b"Some words,  and a line's end. \r\n" * max(1, (size - len(body)) // 33) + b"\r\n\r\n"


def empty_messages(node, user):
    """Without a single byte, by DATA and by BDAT."""
    s = Smtp(node)
    for content, replies in (b"DATA\r\n.", [354, 250]), (b"BDAT 0 LAST", [250]):
        s.command(b"MAIL FROM:<a@other.example>\r\nRCPT TO:<%s>\r\n" % user.encode(), content)
        for code in [250, 250, *replies]:
            s.expect(code)
    s.quit()


def run(t):
    dns = Dns({"good.example": [("TXT", HERE)], "_dmarc.good.example": [("TXT", "v=DMARC1; p=reject")],
               "strict.example": [("TXT", ELSEWHERE)], "_dmarc.strict.example": [("TXT", "v=DMARC1; p=reject")],
               "wary.example": [("TXT", ELSEWHERE)], "_dmarc.wary.example": [("TXT", "v=DMARC1; p=quarantine")],
               "other.example": [("TXT", HERE)]})
    t.cleanups.append(dns.end)
    dns.silent |= {"mute.example", "_dmarc.mute.example"}
    keys = dkim_keys()
    for k in keys:
        dns.records[f"{k.selector}._domainkey.good.example"] = [k.record]
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    users = cluster.add_users(2, DOMAIN)
    first = cluster.nodes[0]

    def deliver(sender, data, to=users[:1], source=None, node=first):
        """The refusal, or None."""
        s = Smtp(node, source=source)  # the first one knows its own settings at once
        try:
            s.send(sender, to, data)
            return None
        except (Failure, Refused, Uncertain) as e:
            return str(e)
        finally:
            s.quit()

    def found(name, mailbox="INBOX", user=users[0]):
        """What the results say of that message in that mailbox, in one line."""
        _, messages = Imap(cluster.nodes[2], user).fetch_all(mailbox)
        data = next((m for _, m in messages if f"Subject: {name}\r\n".encode() in m), None)
        check(data, f"{name} is not in {mailbox} of {user}")
        results = re.findall(r"(?m)^Authentication-Results:((?:.*\r\n[ \t])*.*)\r\n", data.decode("utf-8", "replace"))
        return " | ".join(re.sub(r"\s+", " ", r).strip() for r in results)

    def expect(text, *words):
        for w in words:
            check(w in text, f"no {w!r} in {text!r}")

    check(deliver("a@strict.example", message("trusted", "a@strict.example")) is None, "a trusted network's mail is refused")
    check(found("trusted") == "", "mail of a trusted network has results")

    # On behalf of another author: checked even from a trusted network, with the user in ENVELOPE.
    resent = f"Resent-From: <{users[1]}>\r\n".encode()
    listed = message("resent-signed", "a@good.example", 200000, "Sender: <list@good.example>\r\n")
    for name, data, mailbox, result in (
            ("meeting", message("meeting", "a@none.example", head=f"Sender: <{users[1]}>\r\n"), "INBOX", "dmarc=none"),
            ("meeting-strict", message("meeting-strict", "a@strict.example", head=f"Sender: <{users[1]}>\r\n"), "Junk", "dmarc=fail"),
            ("resent-strict", resent + message("resent-strict", "a@strict.example"), "Junk", "dmarc=fail"),
            ("resent-signed", resent + dkim_sign(listed, "good.example", keys, (b"relaxed", b"relaxed")), "INBOX", "dmarc=pass")):
        s = Submit(first, users[1])
        s.send(users[1], users[:1], data)
        s.quit()
        expect(found(name, mailbox), "auth=pass", result)
        c = Imap(first, users[0])
        c.select(mailbox)
        author = r'\(\("Some One" NIL "a" "[a-z.]+"\)\)'
        envelope = b"".join(c.do("FETCH * ENVELOPE")[0]).decode()
        check(re.search(rf'"{name}" {author} \(\(NIL NIL "{users[1].split("@")[0]}" "{DOMAIN}"\)\)', envelope), f"sender in {envelope}")
        c.logout()
    t.say("mail on behalf of another author is checked and marked")
    first.ctl("settings", "set", "check.trusted", "none")

    # A name server that says nothing, while all else goes on.
    slow = {}

    def mute():
        began = time.monotonic()
        slow["refused"] = deliver("a@mute.example", message("mute", "a@mute.example"))
        slow["seconds"] = time.monotonic() - began
    waiting = threading.Thread(target=mute)
    waiting.start()

    host = re.match(r"220 (\S+)", greeting(first)).group(1)
    for size in (1000, 60000, 400000):  # at once, at the end, and as it comes
        for canon in ((b"relaxed", b"relaxed"), (b"simple", b"simple")):
            name = f"signed-{size}-{canon[0].decode()}"
            data = message(name, "a@good.example", size, FORGED.format(host) + FORGED.format("mx.else.example"))
            data = dkim_sign(data, "good.example", keys, canon)
            check(deliver("b@other.example", data) is None, f"{name} is refused")
            text = found(name)
            expect(text, f"{host}; spf=pass smtp.mailfrom=b@other.example", "dkim=pass header.d=good.example header.s=rsa",
                   "dkim=pass header.d=good.example header.s=ed", "dmarc=pass", "header.from=good.example", "mx.else.example; dmarc=pass")
            check(text.count(host) == 1, f"forged results are there: {text}")
            changed = data.replace(b"Some words", b"Same words")
            refused = deliver("b@other.example", changed)
            expect(refused or "taken", "550 5.7.1", "good.example", "body hash did not verify")
    t.say("signatures of another implementation are right, and changed mail is refused")

    check(deliver("a@good.example", message("spf", "a@good.example")) is None, "mail with a right SPF is refused")
    expect(found("spf"), "spf=pass", "dkim=none", "dmarc=pass")
    refused = deliver("b@other.example", message("forged", "a@strict.example"), users)
    expect(refused or "taken", "550 5.7.1", "DMARC", "strict.example", "SPF pass for other.example", "no DKIM signature")
    Imap(cluster.nodes[2], users[1]).do("DELETE Junk")
    check(deliver("a@wary.example", message("wary", "a@wary.example"), users) is None, "mail for Junk is refused")
    for user in users:
        expect(found("wary", "Junk", user), "spf=fail", "dmarc=fail")
    check(deliver("a@none.example", message("none", "a@none.example")) is None, "mail without any record is refused")
    expect(found("none"), "spf=none", "dkim=none", "dmarc=none")
    t.say("refused, put into Junk, taken")

    first.ctl("settings", "set", "check.except", "strict.example")
    check(deliver("a@strict.example", message("except", "a@strict.example")) is None, "an exception is refused")
    expect(found("except"), "dmarc=fail")
    first.ctl("settings", "set", "check.except", "")
    first.ctl("settings", "set", "check.dmarc", "junk")
    check(deliver("a@strict.example", message("softened", "a@strict.example")) is None, "refused in spite of junk")
    expect(found("softened", "Junk"), "dmarc=fail")
    first.ctl("settings", "set", "check.dmarc", "obey")

    # Block lists: one that behaves, for refusals and for Junk; one that has everybody, one that does not answer us, one that fails.
    def on(zone, *last, code="127.0.0.2"):
        for n in last:
            dns.records[f"{n}.0.0.127.{zone}"] = [("A", code), ("TXT", f"https://{zone}/why?127.0.0.{n}")]
    on("strict.bl.example", 5)
    on("soft.bl.example", 7)
    on("all.bl.example", 1, 5, 6, 7)
    on("quota.bl.example", 6, code="127.255.255.254")
    dns.failing.add("6.0.0.127.dead.bl.example")
    check(first.ctl("settings", "set", "check.lists", "strict.bl.example:maybe", ok=False).returncode != 0, "a list with nonsense behind it is taken")
    first.ctl("settings", "set", "check.lists",
              "strict.bl.example soft.bl.example:junk all.bl.example quota.bl.example dead.bl.example")
    for i in range(3):
        check(deliver("a@none.example", message(f"free-{i}", "a@none.example"), source="127.0.0.6") is None, "refused by a list that is none")
    refused = deliver("a@none.example", message("listed", "a@none.example"), source="127.0.0.5")
    expect(refused or "taken", "550 5.7.1", "127.0.0.5 is on the blocklist strict.bl.example", "/why?127.0.0.5")
    check(deliver("a@none.example", message("soft", "a@none.example"), source="127.0.0.7") is None, "refused, not put into Junk")
    expect(found("soft", "Junk"), "x-dnsbl=fail dns.zone=soft.bl.example")
    for zone in ("all", "quota", "dead"):
        check(re.search(f"block list is not asked.*{zone}.bl.example", first.log_text()), f"nobody says what is wrong with {zone}.bl.example")
    wait_for(lambda: "a DNS blocklist gives" in first.ctl("status", ok=False).stdout, 20, "mailctl status says nothing of lists that do not answer")
    first.ctl("settings", "set", "check.lists", "")
    wait_for(lambda: "a DNS blocklist" not in first.ctl("status", ok=False).stdout, 20, "mailctl status speaks of lists that nobody wants")
    t.say("block lists are believed while they behave")

    paid = "k3y0fmine.zen.dq.example"
    on(paid, 5)
    on(paid, 6, code="127.0.0.10")
    on(paid, 7, code="127.0.0.20")
    first.ctl("settings", "set", "check.lists", f"{paid}=127.0.0.[2..4;9] {paid}=127.0.0.[10;11]:junk")
    refused, junk, taken = (deliver("a@none.example", message(f"paid-{n}", "a@none.example"), source=f"127.0.0.{n}") for n in (5, 6, 7))
    check(junk is None and taken is None, f"refused for a code that is not selected: {junk} {taken}")
    expect(refused or "taken", "550 5.7.1", "on the blocklist dq.example", "/why?127.0.0.5")
    expect(found("paid-6", "Junk"), "x-dnsbl=fail dns.zone=dq.example")
    check("k3y0fmine" not in refused + found("paid-6", "Junk"), f"the key is disclosed: {refused}")
    check("x-dnsbl" not in found("paid-7"), "marked for a code that is not selected")
    first.ctl("settings", "set", "check.lists", "")
    t.say("return codes are selected, and a list's key is not disclosed")

    waiting.join()
    check(slow["refused"] is None, f"refused for a silent name server: {slow['refused']}")
    expect(found("mute"), "spf=temperror", "dmarc=temperror")

    # Greylisting: what nobody answers for comes twice, the second time to another node; what is proven goes through.
    first.ctl("settings", "set", "check.greylist", "1")
    for n in cluster.nodes:
        n.ctl("domain", "list")  # it has caught up
    expect(deliver("grey@none.example", message("grey", "a@none.example")) or "taken", "451 4.7.1", "Greylisted, try again later")
    check(deliver("a@good.example", message("grey-proven", "a@good.example")) is None, "proven mail is late")
    time.sleep(2.2)
    check(deliver("grey@none.example", message("grey", "a@none.example"), node=cluster.nodes[1]) is None, "another node does not know of the first try")
    first.ctl("settings", "set", "check.greylist", "0")
    t.say("mail that nobody answers for is taken at the second try")

    # A network has its share, over all nodes; others have theirs.
    first.ctl("settings", "set", "network.messages", "6")
    sent = [deliver("a@none.example", message(f"many-{i}", "a@none.example"), source="127.0.9.1") for i in range(4)]
    check(sent[:3] == [None] * 3, f"refused too early: {sent}")
    expect(sent[3] or "taken", "450 4.7.1", "Hourly rate limit exceeded")
    wait_for(lambda: "450 4.7.1" in (deliver("a@none.example", message("many", "a@none.example"), source="127.0.9.2", node=cluster.nodes[1]) or ""),
             20, "another node knows nothing of it")
    check(deliver("a@none.example", message("other", "a@none.example"), source="127.0.8.1") is None, "another network is refused")
    first.ctl("settings", "set", "network.except", "127.0.9.0/24")
    check(deliver("a@none.example", message("excepted", "a@none.example"), source="127.0.9.1") is None, "an excepted network is refused")
    first.ctl("settings", "set", "network.messages", "0")
    first.ctl("settings", "set", "network.connections", "1")
    Smtp(first, source="127.0.7.1").quit()
    try:
        Smtp(first, source="127.0.7.2")
        check(False, "a second connection is served")
    except Refused as e:
        expect(str(e), "421 4.7.1", "Hourly rate limit exceeded")
    first.ctl("settings", "set", "network.connections", "0")
    t.say("a network has its share of the hour")

    empty_messages(first, users[0])
    dns.end()
    for i in range(5):
        check(deliver("a@dead.example", message(f"dead-{i}", "a@dead.example")) is None, "refused as DNS is dead")
        expect(found(f"dead-{i}"), "spf=temperror", "dmarc=temperror")
    t.say(f"no DNS, no harm: at most {slow['seconds']:.0f} s for a message")
    checked = first.log_text().count('event="mail checked"')
    print(f"MAIL-CHECKS checked={checked} lost=0")


def greeting(node):
    with node.connect("smtp") as s:
        return s.recv(1000).decode()
