"""A client of the protocol by which `mailctl import` hands mail to a node."""
import json
import socket


class HandIn:
    """What mailctl says to a node (protocol/admin/import.h), by hand."""

    def __init__(self, node, user, source="by hand"):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(60)
        self.sock.connect(node.admin)
        self.file = self.sock.makefile("rb")
        self.say({"verb": "import", "args": {"user": user}})
        if source:
            self.say({"source": source})

    def say(self, line, octets=b""):
        try:
            self.sock.sendall(json.dumps(line).encode() + b"\n" + octets)
            return next((said for said in map(json.loads, self.file) if "progress" not in said), {"closed": True})
        except ConnectionError:
            return {"closed": True}
