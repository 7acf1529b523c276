"""Sessions on each mail protocol that stay open, for scenarios in which a credential ends."""
import imaplib
import poplib
import smtplib

from support.addresses import ANN
from support.cluster import check, wait_for
from support.managesieve import ManageSieve, plain

PROTOCOLS = ["imap", "pop3", "submission", "managesieve"]


class Session:
    """A login. `refusal` is the server's reply, or "" if it succeeded."""

    def __init__(self, node, protocol, password, user=ANN):
        self.protocol, self.refusal = protocol, ""
        tls = node.cluster.tls
        try:
            if protocol == "imap":
                self.client = imaplib.IMAP4_SSL(node.host, node.port["imaps"], ssl_context=tls, timeout=60)
                self.client.login(user, password)
            elif protocol == "pop3":
                self.client = poplib.POP3_SSL(node.host, node.port["pop3s"], context=tls, timeout=60)
                self.client.user(user)
                self.client.pass_(password)
            elif protocol == "submission":
                self.client = smtplib.SMTP_SSL(node.host, node.port["submissions"], "client.example", context=tls, timeout=60)
                self.client.ehlo()
                self.client.user, self.client.password = user, password
                self.client.auth("PLAIN", self.client.auth_plain)
            else:
                self.client = ManageSieve(node, tls=tls)
                reply = self.client.do(plain(user, password))
                self.refusal = "" if reply.status == "OK" else f"{reply.code} {reply.text}"
        except (imaplib.IMAP4.error, poplib.error_proto, smtplib.SMTPAuthenticationError) as e:
            self.refusal = str(e)

    def is_open(self):
        try:
            if self.protocol == "managesieve":
                return self.client.do(b"NOOP").status == "OK"
            return self.client.noop()[0] != 421
        except (OSError, imaplib.IMAP4.abort, poplib.error_proto):
            return False


def login(node, protocol, password, user=ANN):
    session = Session(node, protocol, password, user)
    check(not session.refusal, f"{protocol} on {node.name}: {session.refusal}")
    return session


def refused(node, protocol, password, text="uthentication failed", user=ANN):
    refusal = Session(node, protocol, password, user).refusal
    check(text in refusal, f"{protocol}: expected a refusal with {text!r}, got {refusal!r}")


def wait_closed(sessions):
    wait_for(lambda: not any(s.is_open() for s in sessions), 60, "a session stays open")
