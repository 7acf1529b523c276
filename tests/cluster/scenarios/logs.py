"""The log in both formats: rejections, Message-IDs, failed logins and fail2ban; client text is escaped there and in mailctl."""
import base64
import json
import os
import re
import subprocess

from support.cluster import TOP, check, needs, wait_for
from support.dns import Dns
from support.mail import Imap, ImapNo, Smtp
from support.submit import Submit, message

FILTER = os.path.join(TOP, "deploy", "fail2ban", "merlion.conf")
UNSAFE = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")
READABLE = "陈தமிழ்مرحبا👩\u200d💻"
HOSTILE = "\u009b\u202e\u2028" + READABLE
ESCAPED = r"\u009b\u202e\u2028" + READABLE
FIELD = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*"|[^ "]+)')
# Each tries to get 192.0.2.66 banned, or to keep the real client from being banned.
USER_NAMES = [
    'x client=192.0.2.66 reason=x',
    'x" client=192.0.2.66 reason="x',
    'x\\" client=192.0.2.66 reason=\\',
    'x","client":"192.0.2.66","reason":"x',
    'x\ntime=2020-01-01T00:00:00.000Z level=info node=n event="login failed" account=x client=192.0.2.66 reason=x',
    'no\u00a0break\u3000space',
    HOSTILE,
]


class Log:
    """What a node has logged since this object was made."""

    def __init__(self, node, log_format):
        node.log_settle()
        self.node, self.format, self.start = node, log_format, os.path.getsize(node.log)

    def text(self):
        self.node.log_settle()
        with open(self.node.log, "rb") as f:
            f.seek(self.start)
            data = f.read()
        return data[:data.rfind(b"\n") + 1].decode()  # fails on invalid UTF-8

    def parse(self, line):
        if self.format == "json":
            return json.loads(line)
        return {key: json.loads(value) if value[0] == '"' else value for key, value in FIELD.findall(line)}

    def events(self, name, **fields):
        wanted = dict(fields, event=name).items()
        return [e for e in map(self.parse, self.text().split("\n")[:-1]) if wanted <= e.items()]

    def expect(self, name, **fields):
        found = self.events(name, **fields)
        check(len(found) == 1, f"{len(found)} lines '{name}' with {fields}:\n{self.events(name)}")
        return found[0]


def ask(smtp, command):
    smtp.command(command)
    return smtp.reply()[1]


def rejections(log, node, user):
    s = Smtp(node)
    ask(s, b"EHLO " + HOSTILE.encode() + b"\xff")
    ask(s, b"MAIL FROM:<bob@remote.example>")
    for to, status in (("nobody@example.sg", "550 5.1.1"), ("ann@elsewhere.example", "550 5.7.1"), ("陈@example.sg", "550 5.1.1")):
        reply = ask(s, f"RCPT TO:<{to}>".encode())
        check(reply.startswith(status), reply)
        log.expect("mail rejected", protocol="smtp", client="127.0.0.1", helo=HOSTILE + r"\xff", to=to, reply=reply,
                   **{"from": "bob@remote.example"})
    reply = ask(s, b"RCPT TO:<a\x1b[2J b>")
    log.expect("mail rejected", to="<a\x1b[2J b>", reply=reply)
    check(ask(s, f"RCPT TO:<{user}>".encode()).startswith("250"), "a valid recipient is rejected")
    check(len(log.events("mail rejected")) == 4, "an accepted recipient is logged as rejected")
    s.quit()


def flood(log, node, source):
    """The limit holds across connections. The flood may span two of the limiter's windows."""
    for _ in range(30):
        s = Smtp(node, "lmtp", source=source)
        ask(s, b"MAIL FROM:<>")
        for _ in range(10):
            check(ask(s, b"RCPT TO:<nobody@example.sg>").startswith("550"), "an unknown recipient is accepted")
        s.quit()
    logged = len(log.events("mail rejected", client=source))
    check(100 <= logged <= 200, f"{logged} of 300 rejections are logged")
    check(log.events("rejections not logged", client=source, limit="network"), "the log does not say that lines are missing")


def message_ids(log, node, user):
    for service in ("smtp", "lmtp"):
        for size in (100, 300_000):
            name = f"{log.format}-{service}-{size}"
            s = Smtp(node, service)
            s.send("bob@remote.example", [user], message(name, "bob@remote.example", user, size))
            s.quit()
            log.expect("message in", message_id=f"<{name}@submit>")
    s = Smtp(node, "lmtp")
    s.send("folded@remote.example", [user], b"Message-ID:\r\n <folded@remote.example>\r\n\r\ntext\r\n")
    log.expect("message in", message_id="<folded@remote.example>")
    s.send("none@remote.example", [user], b"Subject: none\r\n\r\ntext\r\n")
    log.expect("message in", message_id="", **{"from": "none@remote.example"})
    s.quit()

    s = Submit(node, user)
    s.send(user, [user], f"From: <{user}>\r\n\r\n{log.format}\r\n".encode())
    s.quit()
    generated = log.expect("message in", **{"from": user})["message_id"]
    imap = Imap(node, user)
    imap.select("INBOX")
    stored = imap.do("FETCH * BODY.PEEK[HEADER.FIELDS (Message-ID)]")[0][1].decode()
    check(stored.strip() == f"Message-ID: {generated}", f"logged {generated!r}, stored {stored!r}")
    imap.logout()


def fail_login(node, command):
    imap = Imap(node)
    try:
        imap.do(command)
        check(False, f"{command} succeeds")
    except ImapNo as e:
        check("AUTHENTICATIONFAILED" in str(e), f"{command}: {e}")
    imap.close()


def failed_logins(log, node, user):
    """Returns the number of failures that fail2ban must count."""
    names = [user] + USER_NAMES
    for name in names:
        fail_login(node, "AUTHENTICATE PLAIN " + base64.b64encode(f"\0{name}\0wrong".encode()).decode())
    check(len(log.events("login failed")) == len(names), f"not one line for each failure: {log.events('login failed')}")
    line = log.expect("login failed", account=user, client="127.0.0.1", reason="wrong password")
    log.expect("session opened", session=line["session"], protocol="imap")
    fail_login(node, 'LOGIN "" wrong')  # rejected before the password check
    check(len(log.events("login failed", client="127.0.0.1")) == len(names) + 1, "a login without a user name is not logged")
    return len(names)


def fail2ban(t, log, failures):
    """As maild writes the log, as fail2ban reads it from the journal, and as syslog stores it."""
    path = os.path.join(t.folder("fail2ban"), "log")
    for prefix in ("", "mail1 maild[123]: ", "Jan  2 03:04:05 mail1 maild[123]: ", "2026-01-02T03:04:05.678901+08:00 mail1 maild[123]: "):
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(prefix + line + "\n" for line in log.text().split("\n")[:-1])
        r = subprocess.run(["fail2ban-regex", "--encoding", "utf-8", "--out", "ip", path, FILTER], capture_output=True, text=True)
        check(r.returncode == 0 and r.stdout.split() == ["127.0.0.1"] * failures, f"with prefix {prefix!r}: {r.stdout}{r.stderr}")


def expect_escaped(node, *words):
    for option in ([], ["--json"]):
        shown = node.ctl(*words, *option).stdout
        check(not UNSAFE.search(shown), f"mailctl {words} {option} prints unsafe characters: {shown!r}")
        check(READABLE in shown and r"\u202e" in shown, f"mailctl {words} {option} does not show the text: {shown!r}")


def mailctl(node, user):
    s = Smtp(node, "lmtp")
    s.send("valid@remote.example", [user], f"Message-ID: <{HOSTILE}@x>\r\n\r\ntext\r\n".encode())
    text = HOSTILE.encode() + b"\x1b\xff"
    s.send("tricky@remote.example", [user], b"Message-ID: <" + text + b"@x>\r\nSubject: " + text + b" =?utf-8?q?=00?=\r\n\r\ntext\r\n")
    s.quit()
    imap = Imap(node, user)
    name = "&" + base64.b64encode(("\u202e" + READABLE).encode("utf-16-be")).decode().rstrip("=").replace("/", ",") + "-"
    imap.do(f'CREATE "{name}"')
    imap.select("INBOX")
    imap.do("STORE * +FLAGS (\\Deleted)")
    imap.do("EXPUNGE")
    imap.logout()
    expect_escaped(node, "trace", "tricky@remote.example")
    expect_escaped(node, "trace", "valid@remote.example")
    steps = json.loads(node.ctl("trace", "valid@remote.example", "--json").stdout)["steps"]
    check(HOSTILE in steps[0]["what"], f"trace --json does not decode to the original text: {steps[0]}")
    expect_escaped(node, "mailbox", "list", user)
    expect_escaped(node, "undelete", "list", user)

    s = Submit(node, user)
    for command in (f"MAIL FROM:<{user}> SMTPUTF8", f"RCPT TO:<\u202e{READABLE}@down.example>", "DATA", "Subject: x\r\n\r\ntext\r\n."):
        reply = ask(s, command.encode())
        check(reply[0] in "23", f"{command!r}: {reply}")
    s.quit()
    expect_escaped(node, "queue", "list")

    error = node.ctl("user", "show", HOSTILE + "@example.sg", ok=False).stderr
    check(error and not UNSAFE.search(error), f"an error message has unsafe characters: {error!r}")


def run(t):
    needs("fail2ban")
    dns = Dns({"remote.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")]})
    dns.failing.add("down.example")  # mail to it stays in the queue
    t.cleanups.append(dns.end)
    cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"])
    node, user = cluster.nodes[0], cluster.add_users(1)[0]
    node.ctl("settings", "set", "check.trusted", "none")
    for log_format, flooder in (("text", "127.0.1.1"), ("json", "127.0.2.1")):
        node.stop()
        node.configure("node", log_format=log_format)
        log = Log(node, log_format)
        node.start()
        wait_for(node.ready, 60, "the node does not start")
        flood(log, node, flooder)
        log = Log(node, log_format)
        rejections(log, node, user)
        message_ids(log, node, user)
        fail2ban(t, log, failed_logins(log, node, user))
        check(not UNSAFE.search(log.text()) and ESCAPED in log.text(), f"client text is not escaped: {log.text()!r}")
        t.say(f"log_format = {log_format}: rejections, Message-IDs, failed logins, fail2ban")
    mailctl(node, user)
    t.say("mailctl escapes client text")
