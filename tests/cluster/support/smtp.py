"""Whole and partial SMTP transactions, over a client of mail.py or submit.py."""
import contextlib

from support.addresses import SENDER
from support.cluster import Failure, check
from support.mail import Refused, Smtp


def send(client, sender, recipients, message):
    """Sends one message over a new connection, such as Smtp(node) or Submit(node, user), and quits. Raises as Smtp.send does."""
    client.send(sender, recipients, message)
    client.quit()


def transmit(s, sender, recipients, data):
    """The refusal, or None."""
    try:
        return s.send(sender, recipients.split(), data)
    except (Failure, Refused) as e:
        return str(e)
    finally:
        s.quit()


def say(s, text, *expected):
    """Sends a command, or bytes as they are. Each reply must begin as expected."""
    s.wire.send(text if isinstance(text, bytes) else text.encode() + b"\r\n")
    for start in expected:
        reply = s.reply()[1]
        check(reply.startswith(start), f"{text[:80]!r}: {reply} instead of {start}")


def bdat(session, sender, recipients, data, parameter=" BODY=BINARYMIME"):
    """Returns the last reply."""
    for line in [f"MAIL FROM:<{sender}>{parameter}"] + [f"RCPT TO:<{r}>" for r in recipients]:
        session.command(line.encode())
        session.expect(250)
    half = len(data) // 2
    session.wire.send(b"BDAT %d\r\n%sBDAT %d LAST\r\n%s" % (half, data[:half], len(data) - half, data[half:]))
    session.expect(250)
    return session.reply()[1]


def until_data(node, user):
    s = Smtp(node)
    s.command(f"MAIL FROM:<{SENDER}>\r\nRCPT TO:<{user}>\r\nDATA".encode())
    for code in 250, 250, 354:
        s.expect(code)
    return s


def rcpt_code(node, address):
    with contextlib.closing(Smtp(node)) as smtp:
        smtp.command(b"MAIL FROM:<>")
        smtp.expect(250)
        smtp.command(f"RCPT TO:<{address}>".encode())
        return smtp.reply()[0]
