"""A message body that is corrupted between two clusters is refused, whether that happens on the network or before encryption."""
import base64
import ctypes
import hashlib
import os
import struct

from support.cluster import check
from support.domain_moves import DOMAIN
from support.mail import Imap
from support.mailboxes import bodies
from support.pair_client import OWNERSHIP_RECEIVE, PairClient, counted
from support.pairing import invite, paired_clusters

BLOCK, MIB = 64 << 10, 1 << 20


def flipped(data, at):
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


def checksum(data):
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype = ctypes.c_uint64
    return struct.pack("<Q", xxh3(data, ctypes.c_size_t(len(data))))


def record(name, body):
    """With one uncompressed block (store/bodies/record.h)."""
    index = struct.pack("<I", len(body)) + checksum(body)[:4]
    header = bytes(8) + checksum(index) + struct.pack("<IIQ", 2, len(body + index), len(body)) + name
    return b"MBLR" + checksum(header)[:4] + header + body + index


def on_the_network(a, b, link):
    """TLS detects this, and closes the connection. One message travels in a batch, and the other in pieces."""
    user = a.cluster.add_users(1, DOMAIN)[0]
    for size in 2 * MIB, 4 * MIB:
        Imap(a, user).append("INBOX", b"Subject: noise\r\n\r\n" + base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n"))
    expected, carried, faults = bodies(a, user), 0, [MIB, 6 * MIB]

    def alter(data):
        nonlocal carried
        carried += len(data)
        if not faults or carried < faults[0] or len(data) < 8192:
            return data
        del faults[0]
        return flipped(data, len(data) // 2)
    link.alter = alter
    a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes")
    check(not faults, "the transfer was not corrupted")
    check(bodies(b, user) == expected, "the moved mail differs")


def mock_source(t, node, domain):
    """A paired cluster that has begun to move the domain to the node. Its address is the node's own."""
    port, key = node.port["peer"], "K" * 25
    secret = invite(node.cluster, "mock").split("/")[1].replace("-", "")
    error = PairClient(t, port, f"{secret[:5]} calls", secret).call("pair.join", struct.pack("<Q", 7) + f"{key}127.0.0.1:{port}".encode())
    source = PairClient(t, port, f"{7:016x} calls", key)
    error = error or source.call("ownership.change", domain + struct.pack("<BQQQ", OWNERSHIP_RECEIVE, 0, 1, 1))
    check(not error, error)
    return source


def before_encryption(t, node):
    domain = counted(b"mock.example")
    source = mock_source(t, node, domain)

    def batch(data):
        return source.call("bodies.batch", domain + counted(data))

    def pieces(data):
        return "".join(source.call("bodies.piece", domain + name + struct.pack("<QQ", len(data), at) + data[at:at + BLOCK])
                       for at in range(0, len(data), BLOCK))

    def only_intact_passes(send, intact, *corrupt):
        for i, data in enumerate((flipped(intact, 50), flipped(intact, 500), flipped(intact, -1), intact[:-1], *corrupt)):
            error = send(data)
            check("cannot accept a message body" in error and not source.payload, f"{send.__name__} {i} is not refused: {error!r}")
        check(not send(intact) and source.payload.startswith(name), f"{send.__name__}: the intact body gets no receipt")

    body = os.urandom(1000)
    name = hashlib.sha256(body).digest()
    only_intact_passes(batch, record(name, body), record(name, flipped(body, 0)))  # only its SHA-256 is wrong
    body = os.urandom(BLOCK + 1000)
    name = hashlib.sha256(body).digest()
    only_intact_passes(pieces, body)


def run(t):
    a, b, link = paired_clusters(t, settings=["limits.password_cost=1"])
    on_the_network(a.nodes[0], b.nodes[0], link)
    t.say("the move repeats a transfer that the network has corrupted")
    before_encryption(t, b.nodes[0])
    t.say("a corrupt body gets no receipt")
    b.verify()
