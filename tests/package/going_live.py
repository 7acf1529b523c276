"""docs/guide/installation.md after the first cluster: certificates, alerts, backups, a drill, mail from Dovecot, and the switch-over."""
import contextlib
import imaplib
import os
import re
import smtplib
import socket
import ssl
import subprocess
import sys
import tempfile
import textwrap
import time
import types
from pathlib import Path

import shared_address
from machine import Failure, check
from manual import TOP, chapter, recipe
from spam_filter import PROSE, message

sys.path.insert(0, os.path.join(TOP, "tests", "cluster"))
from support import s3_memory  # noqa: E402
from support.acme import Authority  # noqa: E402
from support.alerts import Hooks  # noqa: E402
from support.cluster import PASSWORD as OLD_PASSWORD, wait_for  # noqa: E402
from support.dovecot import Dovecot  # noqa: E402
from support.sink import Sink  # noqa: E402

USER, ACME_PORT, WAIT_S = "olga@example.org", 14000, 120
# These depend on DNS caches or on background work of the nodes, so the operator may have to repeat them.
REPEATED = ("mailctl checklist", "mailctl alert test", "mailctl backup run")
LINES_MAX = 26


def inbox(client):
    """What a mail client has cached: UIDVALIDITY, and the UID, flags and text of each message."""
    with client:
        client.login(USER, OLD_PASSWORD)
        if client.select("INBOX", readonly=True)[1] == [b"0"]:
            return None
        parts = [p for p in client.fetch("1:*", "(UID FLAGS BODY.PEEK[])")[1] if isinstance(p, tuple)]
        return client.response("UIDVALIDITY"), [(re.search(rb"UID (\d+)", head)[1], b"\\Flagged" in head, text) for head, text in parts]


class GoingLive:
    """Runs the outside services that the page names, in the test's own network. Create it before the nodes load their trusted CAs."""

    def __init__(self, operator, zone, balancer, outside):
        self.outside = outside
        self.operator, self.zone, self.balancer, self.mail1 = operator, zone, balancer, operator.machines["mail1"]
        self.stack = contextlib.ExitStack()
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="merlion-")))
        self.authority = Authority(self.folder, ACME_PORT, lambda: [(balancer, 80)])
        self.authority.url, self.authority.bad_nonces, self.authority.busy = "https://ca.example.net", 0, 0
        self.hooks, self.sink = Hooks(types.SimpleNamespace(cleanups=[])), Sink(address=outside, keep=True)
        self.dovecot = Dovecot(str(self.folder / "dovecot"), {USER: ""})
        self.dovecot.start()
        self.serve({"ca.example.net": (443, f"127.0.0.1:{ACME_PORT} ssl verify none"),
                    "heartbeat.example.net": (443, self.hooks.url),
                    "s3.example.net": (443, self.stack.enter_context(s3_memory.endpoint(s3_memory.KeepAliveHandler))),
                    "old.example.org": (993, f"127.0.0.1:{self.dovecot.port['imap']}")})
        for m in operator.machines.values():
            self.trust(m)

    def trust(self, machine):
        """A bare machine rebuilds the bundle when it installs ca-certificates."""
        machine.feed("mkdir -p /etc/ssl/certs /usr/local/share/ca-certificates &&"
                     " tee /usr/local/share/ca-certificates/test.crt >>/etc/ssl/certs/ca-certificates.crt",
                     Path(self.authority.ca).read_text())

    def serve(self, services):
        """Gives each of {name: (port, server on loopback)} an address and TLS."""
        self.authority.sign("own.csr", "outside.pem", ",".join(f"DNS:{name}" for name in services))
        (self.folder / "outside.pem.key").symlink_to("key.pem")
        text = "global\n maxconn 100\ndefaults\n timeout connect 5m\n timeout client 5m\n timeout server 5m\n"
        for number, (name, (port, server)) in enumerate(services.items(), 21):
            address = f"192.0.2.{number}"
            subprocess.run(["ip", "addr", "add", f"{address}/24", "dev", "lan"], check=True)
            self.zone.host_add(name, address)
            text += f"listen {name}\n bind {address}:{port} ssl crt outside.pem\n server only {server.removeprefix('http://')}\n"
        (self.folder / "haproxy.cfg").write_text(text)
        subprocess.run(["/usr/sbin/haproxy", "-D", "-f", "haproxy.cfg"], cwd=self.folder, check=True)  # it ends with the PID namespace

    def type(self, steps):
        for name, command in steps:
            deadline = time.monotonic() + (WAIT_S if command.startswith(REPEATED) else 0)
            while True:
                try:
                    self.operator.do(self.operator.machines[name], command)
                    break
                except Failure:
                    if time.monotonic() >= deadline:
                        raise
                    time.sleep(1)

    def wait_status(self, condition):
        def status():
            return self.mail1.feed("mailctl status; echo exit $?", "")
        wait_for(lambda: condition(status()), WAIT_S, status, every=0.3)

    def is_trusted(self, name):
        try:
            with socket.create_connection((self.balancer, 443), 20) as plain:
                ssl.create_default_context(cafile=self.authority.ca).wrap_socket(plain, server_hostname=name).close()
            return True
        except OSError:
            return False

    def certificates(self):
        self.type((name, command.replace("terms=", f"directory={self.authority.url}/directory terms="))
                  for name, command in recipe("Get certificates"))
        wait_for(lambda: self.is_trusted("mail.example.org") and self.is_trusted("autoconfig.example.org"), WAIT_S,
                 lambda: self.mail1.output("mailctl certificate list"), every=0.3)

    def alerts(self):
        self.mail1.feed("mailctl settings set queue.routes -", f"example.net host=[{self.outside}]:{self.sink.port}\n")
        self.type(recipe("Turn on alerts"))
        check(any("oncall@example.net" in a.recipients for a in self.sink.arrivals), "no alert has reached the outside address")
        wait_for(lambda: self.hooks.at("/4f1c"), WAIT_S, "the heartbeat URL was not called")

    def backups(self):
        self.type(recipe("Turn on backups"))
        points = self.operator.machines["mail2"].feed("mailctl backup list", "")
        check(re.search(r"\d{8}T\d{6}Z", points), f"mail2 finds no restore point in the bucket:\n{points}")
        check(self.mail1.output("test -s /root/storage.key && stat -c %a /root/storage.key") == ["600"], "storage.key is empty or public")

    def old_server(self):
        return imaplib.IMAP4(self.dovecot.host, self.dovecot.port["imap"], timeout=WAIT_S)

    def import_new_message(self, flags, steps):
        with self.old_server() as c:
            c.login(USER, OLD_PASSWORD)
            check(c.append("INBOX", flags, None, f"Subject: {flags}\r\n\r\nHello.\r\n".encode())[0] == "OK", "Dovecot refuses a message")
        self.type(steps)

    def is_in_step(self):
        return inbox(self.old_server()) == inbox(imaplib.IMAP4_SSL(self.balancer, timeout=WAIT_S))

    def migration(self):
        title = "Copy the old server's mail"
        path, text = re.search(r"(?m)^    # (/\S+)\n((?:    .+\n)+)", chapter(title)).groups()
        hashed = self.authority.openssl("passwd", "-6", OLD_PASSWORD).decode().strip()
        self.mail1.feed(f"cat >{path}", textwrap.dedent(text).replace("$6$…", hashed))
        self.import_new_message(r"\Flagged", recipe(title))
        wait_for(self.is_in_step, WAIT_S, lambda: self.mail1.output("mailctl migration status example.org"), every=0.5)
        sign, records, cutover, *rest = recipe("Switch over")
        self.type([sign, records])
        check("migration is unfinished" in self.mail1.feed("mailctl checklist || true", ""), "the checklist omits the migration")
        check("._domainkey." in self.zone.publish(self.mail1), "the printed records have no DKIM key")
        self.import_new_message(r"\Seen", [cutover])
        check(self.is_in_step(), "the two sides differ after the cutover")
        if not self.operator.has_spam_filter:
            self.mail1.feed("mailctl settings set filter.expected no", "")
        self.type(rest)
        with smtplib.SMTP(self.balancer, 25, local_hostname="remote.example", timeout=WAIT_S) as s:
            s.sendmail("bob@remote.example", ["office@example.org"], message("office@example.org", PROSE))
        _, messages = inbox(imaplib.IMAP4_SSL(self.balancer, timeout=WAIT_S))
        check(len(messages) == 3, f"after mail to the alias, the inbox has {messages}")

    def page_was_typed(self, with_drill):
        lines = re.findall(r"(?m)^    (?!#|user,|olga@)(.+)$", Path(TOP, "docs/guide/installation.md").read_text())
        typed = iter(re.sub(r"directory=\S+ ", "", f"{name}# {command}") for name, command in self.operator.typed)
        expected = [line for line in lines if with_drill or "cluster drill" not in line]
        check(all(line in typed for line in expected), f"not every line of the page was typed, in its order: {lines}")
        check(len(lines) <= LINES_MAX, f"the page has {len(lines)} command lines")
        return len(lines)

    def follow(self, with_drill=True):
        self.certificates()
        self.alerts()
        self.backups()
        if with_drill:
            shared_address.drill(self.operator)
        self.migration()
        self.wait_status(lambda said: said.endswith("exit 0\n"))
        lines = self.page_was_typed(with_drill)
        self.operator.say(f"{lines} command lines: trusted certificates, alerts, a backup and Dovecot's mail; no problem")

    def undo(self):
        """Later steps use machines that do not trust the CA, and backup directories instead of a bucket."""
        unset = [f"settings set {name} ''"
                 for name in ("heartbeat.url", "queue.routes", "certificates", "backup.every_minutes", "backup.drill_days",
                              "filter.expected")]
        for command in "settings set alert.to none", *unset, "backup remove --yes":
            self.mail1.feed(f"mailctl {command}", "")
        self.wait_status(lambda said: "is self-signed" in said)
        self.dovecot.stop()
