"""Where is that mail? One command tells each step, whichever node did it, and which node does not answer; another who changed what."""
import getpass
import glob
import json
import os
import time

from support.cluster import check, wait_for
from support.dns import Dns
from support.mail import Imap, Pop3, Refused, Smtp
from support.mailctl import trace
from support.members import remove
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit, message


def expect(rows, *steps):
    """These, in this order, and no others: (step, node, what is said of it)."""
    shown = "\n".join(f"{r['node']} {r['step']} {r['address']}: {r['what']}" for r in rows)
    check([r["step"] for r in rows] == [s[0] for s in steps], f"{[s[0] for s in steps]} wanted:\n{shown}")
    for row, (step, node, *words) in zip(rows, steps):
        check(row["node"] == (node.name if node else ""), f"{step} by {node and node.name}:\n{shown}")
        for word in words:
            check(word in row["address"] + " " + row["what"], f"{step} does not say {word}:\n{shown}")


def life(t, a, b, c, user):
    """In through one node, read and moved through the second, deleted through the third."""
    send(Smtp(a), "bob@good.example", [user], message("life", "bob@good.example", user))
    second = Imap(b, user)
    second.select("INBOX")
    second.do("FETCH 1 BODY[]")
    second.do("FETCH 1 BODY[]")
    second.do("MOVE 1 Archive")
    _, rows = trace(c, "life@submit")
    came = (("received", a, "bob@good.example", f"for {user}", "<life@submit>"), ("checked", a, "spf=pass", "dmarc=none"),
            ("delivered", a, user, "INBOX"))
    moved = ("read", b, user, "INBOX by imap from 127.0.0.1"), ("moved", b, user, "INBOX to Archive by imap")
    expect(rows, *came, *moved, ("is now in", None, user, "Archive, read"))
    third = Imap(c, user)
    third.select("Archive")
    third.do("STORE 1 +FLAGS (\\Deleted)")
    third.do("EXPUNGE")
    gone = ("marked", c, user, "Archive, \\Deleted flag"), ("deleted", c, user, "Archive by imap")
    for words in (["<life@submit>"], [user, "bob@good.example"], [user.upper(), "--since", "1h"]):
        expect(trace(a, *words)[1], *came, *moved, *gone)
    check(not trace(a, user, "eve@good.example")[1], "another sender's mail is taken for bob's")
    check(not trace(a, user, "--until", "1h")[1], "what came later is told")
    t.say("received, checked, delivered, read, moved, deleted: through three nodes")
    for c in (second, third):
        c.logout()
    return came, gone


def by_pop3(t, a, b, user):
    """Fetched, which changes nothing, through a connection that breaks; deleted by the next one."""
    send(Smtp(a, "lmtp"), "", [user], message("pop", "bob@good.example", user))
    first = Pop3(b, user)
    first.lines("RETR 1")
    first.wire.close()
    second = Pop3(a, user)
    second.do("DELE 1")
    second.quit()
    came = ("received", a, "<>", "by lmtp"), ("delivered", a, user)
    wait_for(lambda: len(trace(a, "pop@submit")[1]) == 4, 10, "nobody notes that mail was fetched")
    expect(trace(a, "pop@submit")[1], *came, ("fetched", b, user, "by pop3"), ("deleted", a, user, "by pop3"))
    b.ctl("undelete", user, "--message", "pop@submit")
    expect(trace(a, "pop@submit")[1], *came, ("fetched", b, user, "by pop3"), ("deleted", a, user, "by pop3"),
           ("undeleted", b, user, f"INBOX to INBOX by {getpass.getuser()}"), ("is now in", None, user, "INBOX, not marked as read"))
    t.say("fetched and deleted by POP3, and brought back")


def refused(t, a, b, user):
    """Senders ask, and so do readers."""
    s = Smtp(b)
    for to in ("nobody@example.sg", "x@elsewhere.example"):
        try:
            s.send("ann@good.example", [to], message("no", "ann@good.example", to))
            check(False, f"mail for {to} is taken")
        except Refused:
            pass
    s.quit()
    expect(trace(a, "nobody@example.sg")[1], ("refused", b, "ann@good.example", "for nobody@example.sg", "550 5.1.1", "client.example"))
    expect(trace(a, "ann@good.example")[1], ("refused", b, "550 5.1.1"), ("refused", b, "550 5.7.1", "Relay access denied"))
    for words in (["elsewhere.example"], ["@ElseWhere.example", "good.example"]):
        expect(trace(a, *words)[1], ("refused", b, "for x@elsewhere.example"))
    check(not trace(a, "where.example")[1], "a part of a domain matches")
    t.say("refused recipients, and why")


def by_author(a, b, user):
    """A mailing service has its own envelope sender. The name in From may look like another address."""
    text = message("order", "lily@buyer.example", user).replace(b"From: ", b'From: "Lily <boss@buyer.example>" ')
    send(Smtp(b), "bounces+1@mailer.example", [user], text)
    for words in (["Lily@buyer.example"], ["buyer.example", user], ["bounces@mailer.example", "lily@buyer.example"]):
        expect(trace(a, *words)[1], ("received", b, "bounces+1@mailer.example", "with From: lily@buyer.example"), ("checked", b),
               ("delivered", b, user), ("is now in", None, "INBOX"))
    check(not trace(a, "boss@buyer.example")[1], "a display name matches")
    check("From:" not in trace(a, "life@submit")[1][0]["what"], "the envelope sender is repeated")


def relayed(t, a, c, user):
    """To the world, and back to the sender."""
    s = Submit(c, user)
    s.send(user, ["ok@good.example"], message("out", user, "ok@good.example"))
    s.send(user, ["bad@never.example"], message("back", user, "bad@never.example"))
    s.quit()
    wait_for(lambda: "notice" in [r["step"] for r in trace(a, "back@submit")[1]], 30, "nobody is told that mail failed")
    wait_for(lambda: "relayed" in [r["step"] for r in trace(a, "out@submit")[1]], 30, "mail does not leave")
    expect(trace(a, "ok@good.example")[1], ("received", c, user, "by submission"), ("queued", c),
           ("relayed", c, "ok@good.example", "good.example", "250"))
    expect(trace(a, "back@submit")[1], ("received", c), ("queued", c), ("failed", c, "bad@never.example", "550 5.1.1 nobody"),
           ("notice", c, user))
    t.say("relayed, or refused there and the sender told")


def audited(a, b, user):
    b.ctl("user", "add", "new@example.sg", "--password-stdin", text="a very secret word\n")
    b.ctl("settings", "set", "queue.routes", "away.example host=mx.away.example tls=verify user=us password=hidden")
    b.ctl("user", "lock", "none@example.sg", ok=False)
    _, rows = trace(a, "new@example.sg", verb="audit")
    check([r["command"] for r in rows] == ["user add new@example.sg"], f"{rows}")
    check(rows[0]["node"] == b.name and getpass.getuser() in rows[0]["who"] and rows[0]["outcome"] == "done", f"{rows}")
    _, rows = trace(a, "--since", "1h", verb="audit")
    told = json.dumps(rows)
    check("no such user" in told and f"trace {user}" in told and "queue.routes" in told, f"not all is told: {told}")
    Imap(a, user).do("SETACL INBOX new@example.sg lr")
    _, rows = wait_for(lambda: [r for r in [trace(b, user, verb="audit")] if any("shares a mailbox with new@" in x["command"] for x in r[1])], 10,
                       "nobody knows that a mailbox was shared")[0]
    check("hidden" not in told and "secret" not in told, "a password is told")


def removed(t, cluster, leaving):
    """Its records leave with it, and a trace says so from the first moment."""
    asked = next(n for n in cluster.nodes if n is not leaving)
    check("No matching mail" in str(trace(asked, "nobody@nowhere.example")[0]["notes"]), "a restart counts as a removal")
    remove(asked, leaving, "--force")
    leaving.kill()
    notes = wait_for(lambda: not (data := trace(asked, "<life@submit>")[0])["silent"] and data, 60, "the removed node is asked")["notes"]
    check(len(notes) == 1 and notes[0].startswith(f"{leaving.name} was removed"), f"after a removal: {notes}")
    notes = trace(asked, "nobody@nowhere.example")[0]["notes"]
    check(len(notes) == 1 and notes[0].startswith(f"{leaving.name} was removed"), f"without a match: {notes}")
    notes = trace(asked, "nobody@nowhere.example", "--since", str(time.gmtime().tm_year + 1) + "-12-31")[0]["notes"]
    check("No matching mail" in str(notes), f"a later period is complete: {notes}")
    check("removed" not in str(trace(asked, verb="audit")[0]["notes"]), "the audit log is replicated, and lacks nothing")
    t.say("a removed node is named")


def run(t):
    dns = Dns({"good.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")]})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    user, other = cluster.add_users(2)
    a, b, c = cluster.nodes
    good, never = Sink("good.example"), Sink("never.example", behaviour=Behaviour(rcpt="550 5.1.1 nobody of that name"))
    for s in (good, never):
        t.cleanups.append(s.end)
    a.ctl("settings", "set", "queue.hosts", "\n".join(f"{s.name} {s.address}:{s.port}" for s in (good, never)))
    a.ctl("settings", "set", "check.trusted", "none")
    came, gone = life(t, a, b, c, user)
    by_pop3(t, a, b, other)
    refused(t, a, b, user)
    by_author(a, b, user)
    relayed(t, a, c, other)
    audited(a, b, user)

    b.kill()
    data, rows = trace(a, "<life@submit>")
    check(data["silent"] == [b.name] and any("did not respond" in n for n in data["incomplete"]), f"who is missing? {data}")
    expect(rows, *came, ("is gone from", None, user, "INBOX"))
    b.start()
    cluster.wait_well()
    expect(trace(c, "<life@submit>")[1][-2:], *gone)
    t.say("without a node its steps are missing, and it is named; when it is back they are there")

    removed(t, cluster, b)

    a.ctl("settings", "set", "trace.days", "0")
    wait_for(lambda: not any(glob.glob(os.path.join(n.data, "trace", "mail.*")) for n in (a, c)), 30, "notes are kept after all")
    check(not trace(a, "life@submit")[1], "notes that are gone are told")
    check(trace(a, verb="audit")[1], "the audit went with them")
    t.say("switched off, nothing is kept")
