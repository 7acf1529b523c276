"""Calls a node as another cluster does (node/pairing/internal.h). It uses `openssl s_client`, as Python 3.11 has no TLS-PSK."""
import base64
import hashlib
import os
import select
import struct
import subprocess

from support.cluster import Failure, check
from support.forward import Forward

CALLS, STREAM = b"\xc1", b"\xc2"
OWNERSHIP_RECEIVE = 7


class Prefacing(Forward):
    def __init__(self, port, preface):
        self.preface = preface
        super().__init__(("127.0.0.1", 0), [("127.0.0.1", port)])

    def connect(self):
        server = super().connect()
        server.sendall(self.preface)
        return server


def counted(data):
    return struct.pack("<I", len(data)) + data


def session_write(path, secret):
    """An SSL_SESSION in DER: version 1, TLS 1.3, TLS_AES_256_GCM_SHA384, no ID, the key."""
    fields = bytes.fromhex("020101 02020304 04021302 0400 0420") + hashlib.sha256(b"merlion join token" + secret.encode()).digest()
    text = base64.encodebytes(bytes([0x30, len(fields)]) + fields).decode()
    with open(path, "w") as f:
        f.write(f"-----BEGIN SSL SESSION PARAMETERS-----\n{text}-----END SSL SESSION PARAMETERS-----\n")


class PairClient:
    def __init__(self, t, port, identity, secret, preface=CALLS):
        relay = Prefacing(port, preface).listener.getsockname()[1]
        session = os.path.join(t.dir, f"session{relay}")
        session_write(session, secret)
        command = ["openssl", "s_client", "-quiet", "-tls1_3", "-connect", f"127.0.0.1:{relay}", "-psk_session", session,
                   "-psk_identity", identity, "-groups", "X25519:P-256:P-384"]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        self.payload = b""  # of the last reply
        t.cleanups.append(self.process.kill)

    def read(self, n):
        data = b""
        while len(data) < n:
            check(select.select([self.process.stdout], [], [], 60)[0], "the node does not reply")
            more = self.process.stdout.read(n - len(data))
            if not more:
                raise Failure(f"the node has closed the connection: {self.wait_closed()}")
            data += more
        return data

    def call(self, method, payload=b""):
        """The text of the error; "" after success."""
        self.process.stdin.write(counted(b"\0" + counted(method.encode()) + payload))
        reply = self.read(struct.unpack("<I", self.read(4))[0])
        end = 6 + struct.unpack_from("<I", reply, 2)[0]
        self.payload = reply[end:]
        return reply[6:end].decode()

    def wait_closed(self):
        """Returns OpenSSL's diagnostics."""
        received, errors = self.process.communicate(timeout=60)
        check(not received, f"the node has sent {received}")
        return errors.decode()
