"""IMAP commands that take long. Each function stores the mail for one, and returns the command."""
import base64
import random


def random_lines(size, seed):
    rnd = random.Random(seed)
    words = [f"{rnd.getrandbits(40):x}" for _ in range(997)]
    lines, have = [], 0
    while have < size:
        lines.append(" ".join(rnd.choice(words) for _ in range(7)) + "\r\n")
        have += len(lines[-1])
    return "".join(lines).encode()


def head(subject):
    return (f"Date: Mon, 23 Nov 2026 10:00:00 +0800\r\nFrom: a@elsewhere.example\r\nSubject: {subject}\r\nMIME-Version: 1.0\r\n").encode()


def texts(imap, mb):
    """SEARCH with 40 NOT TEXT over four large messages."""
    for i in range(4):
        imap.append("texts", head(f"text {i}") + b"\r\n" + random_lines(mb * 1_000_000 // 2, i))
    return "SEARCH" + "".join(f" NOT TEXT nowhere{i}" for i in range(40))


def subjects(imap, mb):
    """SEARCH with 100 NOT SUBJECT over messages with long subjects."""
    subject = "\r\n ".join("some words of a subject that never ends" for _ in range(700))
    for i in range(40):
        imap.append("subjects", head(subject) + b"\r\n%d\r\n" % i)
    imap.select("subjects")
    for i in range(5 if mb > 9 else 2):
        imap.do("COPY 1:* subjects")
        imap.do("NOOP")
    return "SEARCH" + "".join(f" NOT SUBJECT nowhere{i}" for i in range(100))


def parts(imap, mb):
    """FETCH of 30 pieces of one large attachment, decoded."""
    data = base64.encodebytes(random.Random(1).randbytes(mb * 1_000_000 * 3 // 4)).replace(b"\n", b"\r\n")
    imap.append("parts", head("attachment") + b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\ntext\r\n--b\r\n"
                b"Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n" + data + b"--b--\r\n")
    return "FETCH 1 (" + " ".join(f"BINARY.PEEK[2]<{i * 1000}.10>" for i in range(30)) + ")"


def fields(imap, mb):
    """FETCH of 20 long lists of header fields of a long header."""
    imap.append("fields", head("header") + b"".join(b"X-%05d: value\r\n" % i for i in range(mb * 2500)) + b"\r\nx\r\n")
    names = " ".join(f"Y-{i:05}" for i in range(350))
    return "FETCH 1 (" + " ".join(f"BODY.PEEK[HEADER.FIELDS ({names} Z-{i})]" for i in range(20)) + ")"
