"""Mail clients of the user whom the installation page adds."""
import imaplib
import re
import socket
import ssl

PASSWORD = "correct-horse-battery"


class ThroughProxy(imaplib.IMAP4_SSL):
    """One node, as the balancer comes to it."""

    def _create_socket(self, timeout):
        plain = socket.create_connection((self.host, self.port), 20)
        plain.sendall(f"PROXY TCP4 198.51.100.7 {self.host} 40000 {self.port}\r\n".encode())
        return self.ssl_context.wrap_socket(plain, server_hostname=self.host)


def trust_all():
    c = ssl.create_default_context()
    c.check_hostname, c.verify_mode = False, ssl.CERT_NONE  # each node made its own
    return c


def subjects(address, client=ThroughProxy):
    with client(address, 993, ssl_context=trust_all()) as c:
        c.login("ann@example.org", PASSWORD)
        c.select("INBOX", readonly=True)
        _, parts = c.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (SUBJECT)])")
    return re.findall(r"Subject: (.+?)\r\n", "".join(p[1].decode() for p in parts if isinstance(p, tuple)))
