"""Password logins on each mail protocol that return the connection or the refusal."""
import base64

from support.cluster import Failure
from support.mail import Imap, ImapNo, Pop3, Wire
from support.managesieve import ManageSieve, plain


def imap_login(node, user, password):
    try:
        return Imap(node, user, password).wire, ""
    except ImapNo as e:
        return None, str(e)


def pop3_login(node, user, password):
    try:
        return Pop3(node, user, password).wire, ""
    except Failure as e:
        return None, str(e)


def submission_login(node, user, password):
    wire = Wire(node.cluster.tls.wrap_socket(node.connect("submissions"), server_hostname="localhost"))
    wire.line()
    wire.send(b"EHLO client.example\r\nAUTH PLAIN %s\r\n" % base64.b64encode(f"\0{user}\0{password}".encode()))
    while (line := wire.line()).startswith(b"250"):
        pass
    return (wire, "") if line.startswith(b"235") else (None, line.decode())


def managesieve_login(node, user, password):
    client = ManageSieve(node, tls=node.cluster.tls)
    reply = client.do(plain(user, password))
    return (client.wire, "") if reply.status == "OK" else (None, reply.text)


LOGINS = {"imap": imap_login, "pop3": pop3_login, "submission": submission_login, "managesieve": managesieve_login}


def is_closed(wire):
    """Waits for it. A timeout raises."""
    try:
        while True:
            wire.line()
    except ConnectionError:
        return True


def logs_in(node, address, password):
    try:
        return bool(Imap(node, address, password))
    except ImapNo:
        return False
