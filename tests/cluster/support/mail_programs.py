"""Runs mbsync and mutt, and compares their mail with the server's."""
import os
import pty
import re
import select
import time

from support.cluster import PASSWORD, check
from support.ledger import ADDED
from support.mail import Imap


def message(subject, body="One line.\r\n.\r\n..two dots\r\nünïcödé\r\n"):
    return (f"Date: Mon, 23 Nov 2026 10:00:00 +0800\r\nFrom: Ann <ann@elsewhere.example>\r\nTo: someone@example.sg\r\n"
            f"Subject: {subject}\r\nMessage-ID: <{subject.replace(' ', '-')}@clients.example>\r\nMIME-Version: 1.0\r\n"
            f"Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n{body}").encode()


def stored(node, user, mailbox="INBOX"):
    """Messages as stored, without the headers that delivery adds."""
    c = Imap(node, user)
    _, rows = c.fetch_all(mailbox)
    c.logout()
    return [body[ADDED.match(body).end():] for _, body in rows]


def write(path, data, mode=0o600):
    with open(path, "wb") as f:
        f.write(data if isinstance(data, bytes) else data.encode())
    os.chmod(path, mode)
    return path


def mbsync_config(where, cluster, node, port, user, tls):
    return f"""IMAPAccount merlion
Host localhost
Port {node.port[port]}
User {user}
Pass "{PASSWORD}"
SSLType {tls}
CertificateFile {cluster.ca}
AuthMechs *

IMAPStore far
Account merlion

MaildirStore near
Path {where}/mail/
Inbox {where}/mail/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Both
Expunge Both
Sync All
SyncState *
"""


def maildir(path):
    """{name: message} of a Maildir, lines as on the wire, without mbsync's own mark."""
    found = {}
    for sub in ("cur", "new"):
        for name in os.listdir(os.path.join(path, sub)):
            with open(os.path.join(path, sub, name), "rb") as f:
                data = f.read().replace(b"\n", b"\r\n")
            found[os.path.join(sub, name)] = re.sub(rb"X-TUID: [^\r]*\r\n", b"", data)
    return found


def mutt_keys(where, rc, keys, seconds=60):
    """Runs mutt on a terminal and lets it do `keys`, which end in quitting."""
    pid, fd = pty.fork()
    if pid == 0:
        os.environ.update(TERM="xterm", LINES="40", COLUMNS="120", HOME=where, LC_ALL="C.UTF-8")
        os.execvp("mutt", ["mutt", "-n", "-F", rc, "-e", f"push '{keys}'"])
    screen, deadline = b"", time.monotonic() + seconds
    try:
        while time.monotonic() < deadline:
            if select.select([fd], [], [], 0.2)[0]:
                try:
                    screen += os.read(fd, 65536)
                except OSError:
                    break
        else:
            os.kill(pid, 9)
        _, status = os.waitpid(pid, 0)
    finally:
        os.close(fd)
    check(status == 0, f"mutt: status {status}\n{screen[-2000:].decode('utf-8', 'replace')}")
