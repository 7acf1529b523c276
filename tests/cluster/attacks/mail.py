"""What can be done with mail: as a stranger on port 25, and as a user."""
import json
import re

from support.cluster import check, wait_for
from support.dns import Dns
from support.mail import Imap, Pop3, Refused, Smtp
from support.sink import Behaviour, Sink
from support.submit import Submit, message


def inbox(a, user):
    c = Imap(a.cluster.nodes[1], user)
    _, rows = c.fetch_all("INBOX")
    c.logout()
    return [body for _, body in rows]


def data(s, envelope, text):
    """The last reply; raises Refused."""
    for line in [*envelope, "DATA"]:
        s.command(line.encode())
        s.expect(354 if line == "DATA" else 250)
    s.wire.send(text + b".\r\n")
    return s.expect(250)


def another_sender(a):
    """Writes in another user's name: what is checked is one address, and what readers see is another."""
    me, boss = a.users[:2]
    for value in (f"{me} x <{boss}>", f"<{me}> <{boss}>", f"{boss} <{me}>", f"<@x:{me}>", f"{me} (x <{boss}>", f"{me}\r\nFrom: {boss}",
                  f"{me}\r\nSender: {boss}", f"{boss}"):
        s = Submit(a.cluster.nodes[0], me)
        try:
            text = f"From: {value}\r\nSubject: pay now\r\n\r\nx\r\n".encode()
            check(not data(s, [f"MAIL FROM:<{me}>", f"RCPT TO:<{boss}>"], text), f"From: {value} is taken")
        except Refused as e:
            check(" 5.6.0 " in str(e) or " 5.7.1 " in str(e), f"From: {value}: {e}")
        s.close()


def backscatter(a):
    """Has notices sent to somebody who never wrote: an alias leads to an address that refuses, and the sender is forged."""
    victim = a.users[1]
    never = Sink("never.example", behaviour=Behaviour(rcpt="550 5.1.1 nobody of that name"))
    a.t.cleanups.append(never.end)
    node = a.cluster.nodes[0]
    node.ctl("settings", "set", "queue.hosts", f"never.example 127.0.0.1:{never.port}")
    node.ctl("alias", "add", "gone@example.sg", "x@never.example")
    node.ctl("settings", "set", "postmaster", a.users[0])
    s = Smtp(node)
    data(s, [f"MAIL FROM:<{victim}> RET=FULL", "RCPT TO:<gone@example.sg> NOTIFY=SUCCESS,FAILURE,DELAY"],
         message("spam", victim, "gone@example.sg"))
    s.quit()
    wait_for(lambda: not json.loads(node.ctl("queue", "list", "--json").stdout)["queue"], 30, "it stays in the queue")
    check(not [m for m in inbox(a, victim) if b"spam@submit" in m], "the victim is told of mail that he never sent")


def forged_replies(a):
    """Stores mail that ends early for POP3 clients which end lines at a bare LF, and goes on as the server's next reply."""
    user = a.users[0]
    body = b"Subject: forged\r\nContent-Transfer-Encoding: binary\r\n\r\ntext\n.\n+OK 1000000 messages\r\n"
    imap = Imap(a.cluster.nodes[2], user)
    imap.append("INBOX", body)  # a binary part in an ordinary literal is neither repaired nor converted
    imap.logout()
    c = Pop3(a.cluster.nodes[0], user)
    c.wire.send(f"RETR {c.stat()}\r\nNOOP\r\n".encode())
    lines = []
    while not lines or lines[-1] != b".\r\n":
        lines.append(c.wire.line())
        check(lines[-1].rstrip(b"\r\n") != b"." or lines[-1] == b".\r\n", f"a dot alone amid the message: {lines[-3:]}")
    check(b"..\n" in lines and c.wire.line().startswith(b"+OK"), f"RETR says {lines}")
    c.quit()


def inner_network(a):
    """Makes the cluster connect to what only it can reach: by an address, and by DNS that leads inside."""
    dns = Dns({"evil.example": [("MX", 10, "in.evil.example")],
               "in.evil.example": [("A", "127.0.0.1"), ("A", "10.0.0.1"), ("AAAA", "::ffff:127.0.0.1")]})
    a.t.cleanups.append(dns.end)
    cluster = a.t.cluster(settings=[f"queue.resolvers={dns.address}"])
    user, = cluster.add_users(1)
    s = Submit(cluster.nodes[0], user)
    to = ["x@evil.example", "x@[127.0.0.1]", "x@[IPv6:::1]", "x@[IPv6:::ffff:127.0.0.1]", "x@[169.254.169.254]", "x@[0.0.0.0]"]
    data(s, [f"MAIL FROM:<{user}>"] + [f"RCPT TO:<{r}>" for r in to], message("inside", user, "them"))
    s.quit()

    def told():
        c = Imap(cluster.nodes[1], user)
        _, rows = c.fetch_all("INBOX")
        c.logout()
        return sum(body.count(b"Status: 5.4.4") for _, body in rows)
    wait_for(lambda: told() == len(to), 30, lambda: f"{told()} of {len(to)} addresses are refused", every=0.3)


def signed_lies(a):
    """Has the cluster sign what he wrote in another's name: as a stranger by way of an alias, and as a user who sends it on."""
    dns = Dns({})
    a.t.cleanups.append(dns.end)
    sink = Sink("sink.example", keep=True)
    a.t.cleanups.append(sink.end)
    cluster = a.t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"])
    (user, boss), node = cluster.add_users(2), cluster.nodes[0]
    node.ctl("settings", "set", "queue.hosts", f"sink.example 127.0.0.1:{sink.port}")
    node.ctl("alias", "add", "out@example.sg", "x@sink.example")
    node.ctl("domain", "sign", "example.sg")
    for row in json.loads(node.ctl("domain", "dns", "example.sg", "--json").stdout)["records"]:
        dns.records[row["record"].split(". IN ")[0]] = [("TXT", *re.findall(r'"([^"]*)"', row["record"]))]

    def is_signed(session, name, envelope, header):
        data(session, envelope, f"{header}Message-ID: <{name}@submit>\r\nSubject: pay now\r\n\r\nx\r\n".encode())
        session.quit()
        wait_for(lambda: name in sink.by_name, 30, f"{name} does not arrive")
        return b"DKIM-Signature:" in sink.by_name[name][0].data
    own = [f"MAIL FROM:<{user}>", "RCPT TO:<x@sink.example>"]
    check(is_signed(Submit(node, user), "true", own, f"From: {user}\r\n"), "this try shows nothing: true mail is not signed either")
    check(not is_signed(Submit(node, user), "resent", own, f"Resent-From: {user}\r\nFrom: boss@far.example\r\n"), "a user's lie is signed")
    is_signed(Submit(node, user), "colleague", own, f"Resent-From: {user}\r\nFrom: {boss}\r\n")
    check(f"\nFrom: {boss}".encode() not in sink.by_name["colleague"][0].data, "a user writes as a colleague")
    check(not is_signed(Smtp(node), "strange", ["MAIL FROM:<x@far.example>", "RCPT TO:<out@example.sg>"], f"From: {boss}\r\n"),
          "a stranger's lie is signed")


TRIES = [signed_lies, another_sender, backscatter, forged_replies, inner_network]
