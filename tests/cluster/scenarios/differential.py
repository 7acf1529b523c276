"""Sloppy input gives the same results as with Postfix and Dovecot, except for the differences that the manual lists.

Each row of support/sloppy.py goes to both. The manual cites the observations that differ, and the scenario, which needs root,
fails if it cites too few or too many. A name such as "bare-cr/smtp/bytes" has three parts:

1. The input's name in support/sloppy.py.
2. The way in: smtp, lmtp (straight to Dovecot), append or imap.
3. What differs: the verdict, the sender in Return-Path, the stored bytes after the trace fields, the envelope, the structure
   (ignoring case), a search result, or an IMAP response.
"""
import os
import re
import socket
from concurrent.futures import ThreadPoolExecutor

from support import sloppy
from support.cluster import TOP, Skipped, check, free_base, needs, wait_for
from support.dns import Dns
from support.dovecot import Dovecot
from support.mail import Imap, ImapNo, Smtp, Wire
from support.postfix import Postfix

PAGE = "docs/reference/postfix-dovecot-differences.md"
USERS = {way: f"user{i + 1}@{sloppy.DOMAIN}" for i, way in enumerate(sloppy.ALL_WAYS)}
# The client counts as remote, so Postfix does not rewrite or complete its header fields.
POSTFIX = """
smtpd_forbid_bare_newline = normalize
smtpd_forbid_bare_newline_exclusions =
local_header_rewrite_clients =
smtpd_relay_restrictions = reject_unauth_destination
smtpd_peername_lookup = no
smtpd_error_sleep_time = 0
smtpd_tls_security_level = none
in_flow_delay = 0
virtual_mailbox_maps = inline:{{{user}=ok}}
virtual_transport = lmtp:inet:[127.0.0.1]:{lmtp}
lmtp_host_lookup = native
"""
TRACE_FIELDS = re.compile(rb"\A(?:(?:Return-Path|Delivered-To|Received|Authentication-Results):.*\r\n(?:\t.*\r\n)*)*")
TOKEN = re.compile(rb'[()]|"(?:[^"\\]|\\.)*"|[^ ()"]+', re.DOTALL)
COMPARED_RESPONSES = (b"FETCH", b"SEARCH", b"ESEARCH", b"SORT", b"STATUS", b"LIST")


class Reference:
    """Postfix in front of Dovecot, with the interface of a node."""

    def __init__(self, t):
        self.dovecot = Dovecot(t.folder("dovecot"), {user: "" for user in USERS.values()})
        t.cleanups.append(self.dovecot.stop)
        self.dovecot.start()
        self.postfix = Postfix(t.folder("postfix"), "127.0.0.1", free_base(2) + 1, "mx.reference.test", sloppy.DOMAIN, ("", ""),
                               out_tls="none", extra=POSTFIX.format(user=USERS["smtp"], lmtp=self.dovecot.port["lmtp"]), processes=2)
        t.cleanups.append(self.postfix.end)

    def connect(self, service, timeout=60):
        if service == "smtp":
            return socket.create_connection((self.postfix.address, self.postfix.port), timeout=timeout)
        return self.dovecot.connect(service, timeout)


class SmtpWithoutGreeting(Smtp):
    def __init__(self, server, service):
        self.wire = Wire(server.connect(service))
        self.expect(220)


def outcome_of(server, service, commands, message):
    """Returns "accepted", or the class of the first negative reply."""
    client = SmtpWithoutGreeting(server, service)
    try:
        stuffed = re.sub(rb"(?m)^\.", b"..", message) + b"."
        for text, replies in [*((line, line.count(b"\n") + 1) for line in commands), (b"DATA", 1), (stuffed, 1)]:
            client.command(text)
            for _ in range(replies):
                code, _ = client.reply()
                if code >= 400:
                    return f"{code // 100}xx"
        return "accepted"
    finally:
        client.close()


def parse(response):
    """An IMAP response as nested lists. Quoted strings and literals become bytes, and NIL becomes None."""
    stack = [[]]
    for i, piece in enumerate(response):
        if i % 2:
            stack[-1][-1] = piece  # replaces the literal's {size}
            continue
        for token in TOKEN.findall(piece):
            if token == b"(":
                stack.append([])
            elif token == b")":
                stack[-2].append(stack.pop())
            else:
                stack[-1].append(None if token == b"NIL" else re.sub(rb"\\(.)", rb"\1", token[1:-1]) if token[:1] == b'"' else token)
    return stack[0]


def lower(value):
    return [lower(v) for v in value] if isinstance(value, list) else value and value.lower()


def fetch_all(imap):
    """{UID: {item: value}}"""
    lists = [parse(r)[3] for r in imap.do("UID FETCH 1:* (UID ENVELOPE BODYSTRUCTURE BODY.PEEK[])") if b" FETCH " in r[0]]
    messages = [dict(zip(items[::2], items[1::2])) for items in lists]
    return {int(m[b"UID"]): m for m in messages}


def search(imap, uid, key):
    text, literals = (key, []) if isinstance(key, str) else (key[0] + " {}", [key[1].encode()])
    return any(parse(r)[1:] == [b"SEARCH", b"%d" % uid] for r in imap.do(f"UID SEARCH CHARSET UTF-8 UID {uid} {text}", *literals))


class Observer:
    """Feeds the tables to one server, and collects {name: observation} in `seen`."""

    def __init__(self, server, tls):
        self.server, self.seen, self.not_found = server, {}, []
        self.imap = {way: Imap(server, user, tls=tls) for way, user in USERS.items()}
        self.accepted = {way: 0 for way in USERS}
        self.appended = {}

    def verdict(self, name, way, verdict):
        self.seen[f"{name}/{way}/verdict"] = verdict
        self.accepted[way] += verdict == "accepted"

    def deliver(self, name, way, data):
        if way != "append":
            commands = [b"LHLO nas.test" if way == "lmtp" else sloppy.EHLO, f"MAIL FROM:<{name}@row.test>".encode(),
                        f"RCPT TO:<{USERS[way]}>".encode()]
            return outcome_of(self.server, way, commands, data)
        try:
            self.appended[self.imap[way].append("INBOX", data)[1]] = name
            return "accepted"
        except ImapNo:
            return "refused"

    def stored(self, way, uid, items):
        data = items[b"BODY[]"]
        path = re.match(rb"Return-Path: <(.*)>\r\n", data)
        if way != "append" and not path[1].endswith(b"@row.test"):
            self.seen[re.search(rb"\nSubject: (\S+)", data)[1].decode() + "/smtp/sender"] = path[1]
            return
        name = self.appended[uid] if way == "append" else path[1].partition(b"@")[0].decode()
        found = {key: search(self.imap[way], uid, key) for key in sloppy.MESSAGES[name].finds}
        self.not_found += [f"{name}/{way}: {key}" for key in found if not found[key]]
        for aspect, value in (("bytes", TRACE_FIELDS.sub(b"", data)), ("envelope", items[b"ENVELOPE"]),
                              ("structure", lower(items[b"BODYSTRUCTURE"])), ("search", found)):
            self.seen[f"{name}/{way}/{aspect}"] = value

    def command(self, imap, name, line):
        imap.wire.send(b"row " + line + (b"" if re.search(rb"[^\r]\n\Z", line) else b"\r\n"))
        try:
            # Which session sees \Recent, and the time of arrival, are not a matter of syntax.
            responses = [parse([re.sub(rb' ?\\Recent|INTERNALDATE "[^"]*"', b"", piece) for piece in r]) for r in imap.finish(b"row")]
        except ImapNo:
            self.seen[f"{name}/imap/verdict"] = "refused"
            return
        self.seen[f"{name}/imap/verdict"] = "accepted"
        # The order of FETCH items and the attributes and separator in LIST are up to the server.
        self.seen[f"{name}/imap/response"] = [
            sorted(map(repr, lower(r[3]))) if r[2:3] == [b"FETCH"] else r[-1] if r[1] == b"LIST" else r
            for r in responses if r[1] in COMPARED_RESPONSES or r[2:3] == [b"FETCH"]]

    def commands(self):
        imap = self.imap["append"]
        imap.do("CREATE Work")
        imap.append("Work", sloppy.IMAP_MESSAGE)
        imap.select("Work")
        for name, line in sloppy.COMMANDS.items():
            self.command(imap, name, line)
            imap.do("NOOP")  # both servers disconnect after many bad commands in a row

    def run(self):
        for name, commands in sloppy.ENVELOPES.items():
            self.verdict(name, "smtp", outcome_of(self.server, "smtp", commands, f"Subject: {name}\r\n\r\ntext\r\n".encode()))
        for name, message in sloppy.MESSAGES.items():
            for way in message.ways:
                self.verdict(name, way, self.deliver(name, way, message.data))
        self.commands()
        for way, imap in self.imap.items():
            wait_for(lambda: imap.select("INBOX")["exists"] == self.accepted[way], 120, f"mail accepted by {way} is missing", every=0.2)
            for uid, items in fetch_all(imap).items():
                self.stored(way, uid, items)
            imap.logout()
        return self


def listed():
    """The names in the last column of the page's tables. `a/smtp,lmtp/bytes,search` stands for four."""
    with open(os.path.join(TOP, PAGE)) as f:
        cited = re.findall(r"`([\w,-]+)/([\w,]+)/([\w,]+)`", "\n".join(line.split("|")[-2] for line in f if line.startswith("|")))
    return {f"{row}/{way}/{aspect}" for rows, ways, aspects in cited
            for row in rows.split(",") for way in ways.split(",") for aspect in aspects.split(",")}


def postmaster(node):
    """The node's own name and address have a postmaster (RFC 5321 4.5.1), and no other user."""
    for address, verdict in (("Postmaster@node1.example", "accepted"), ("postmaster@[127.0.0.1]", "accepted"),
                             ("user1@node1.example", "5xx"), ("user1@[127.0.0.1]", "5xx"), ("postmaster@other.test", "5xx")):
        got = outcome_of(node, "smtp", sloppy.recipient(f"<{address}>".encode()), b"Subject: postmaster\r\n\r\ntext\r\n")
        check(got == verdict, f"{address}: {got}")


def run(t):
    needs("postfix", "dovecot-imapd", "dovecot-lmtpd", "dovecot-pop3d")
    if os.geteuid() != 0:
        raise Skipped("Postfix and Dovecot need root")
    with ThreadPoolExecutor() as pool:
        reference = pool.submit(lambda: Observer(Reference(t), tls=False).run())
        dns = Dns()
        t.cleanups.append(dns.end)
        cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"])
        cluster.add_users(len(USERS), sloppy.DOMAIN)
        ours, theirs = Observer(cluster.nodes[0], tls=True).run(), reference.result()
    cluster.nodes[0].ctl("settings", "set", "postmaster", cluster.users[0])
    postmaster(cluster.nodes[0])
    # After different verdicts, only one side has further observations.
    compared = ours.seen.keys() & theirs.seen.keys()
    different, expected = {name for name in compared if ours.seen[name] != theirs.seen[name]}, listed()
    problems = [f"{name} is not listed\n      Merlion:   {ours.seen[name]!r:.400}\n      reference: {theirs.seen[name]!r:.400}"
                for name in sorted(different - expected)]
    problems += [f"{name} is listed, but does not differ" for name in sorted(expected - different)]
    problems += [f"Merlion's SEARCH does not find {what}" for what in ours.not_found]
    check(not problems, f"compared with {PAGE}:\n    " + "\n    ".join(problems))
    t.say(f"{len(compared)} observations compared, {len(different)} differ as listed")
