"""Finds and corrupts message bodies in a node's segments, and checks their repair."""
import glob
import os
import struct

from support.cluster import check
from support.mail import Imap

HEADER = 72  # store/bodies/record.h
MAGIC = b"MBLR"


def records(node):
    """{SHA-256: [(file, offset of the payload, payload)]} of the node's segments."""
    found = {}
    for path in sorted(glob.glob(os.path.join(node.data, "bodies", "*.seg"))):
        with open(path, "rb") as f:
            data = f.read()
        at = data.find(MAGIC)
        while at >= 0 and at + HEADER <= len(data):
            size, = struct.unpack_from("<I", data, at + 28)
            name, payload = data[at + 40:at + HEADER], data[at + HEADER:at + HEADER + size]
            if at % 8 == 0 and data[at + 24] == 2 and len(payload) == size:
                found.setdefault(name, []).append((path, at + HEADER, payload))
                at += HEADER + size - 1
            at = data.find(MAGIC, at + 1)
    return found


def damage(place, payload, where):
    """Flips a bit of the payload: at its start, middle or end."""
    path, offset, _ = place
    at = {"start": 0, "middle": len(payload) // 2, "end": len(payload) - 1}[where]
    with open(path, "r+b") as f:
        f.seek(offset + at)
        f.write(bytes([payload[at] ^ 0x40]))
        f.flush()
        os.fsync(f.fileno())


def healed(node, name, payload):
    """A whole record of the body is on the node's disk again."""
    return any(p == payload for _, _, p in records(node).get(name, []))


def read_all(node, user, messages):
    c = Imap(node, user)
    _, got = c.fetch_all("INBOX")
    c.logout()
    check([body for _, body in got] == messages, f"{node.name} serves other bytes than were stored")
