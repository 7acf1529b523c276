"""A DNS server on loopback that knows what a test tells it: A, AAAA, MX, TXT, PTR, SRV, TLSA and CNAME records over UDP."""
import contextlib
import ipaddress
import re
import socket
import struct
import threading

TYPES = {"A": 1, "NS": 2, "CNAME": 5, "PTR": 12, "MX": 15, "TXT": 16, "AAAA": 28, "SRV": 33, "TLSA": 52}


def name_pack(name):
    out = b""
    for label in name.rstrip(".").split("."):
        if label:
            out += bytes([len(label)]) + label.encode("idna" if not label.isascii() else "ascii")
    return out + b"\0"


def name_unpack(data, at):
    labels = []
    while data[at]:
        labels.append(data[at + 1:at + 1 + data[at]].decode("ascii", "replace"))
        at += data[at] + 1
    return ".".join(labels).lower(), at + 1


def zone_line(line):
    """A record as mailctl prints it, as {name: record}; {} for a comment."""
    m = re.fullmatch(r"(\S+)\. IN (\w+) (.*)", line)
    if line.startswith(";") or not m:
        return {}
    name, kind, rest = m.groups()
    if kind == "TXT":
        return {name: (kind, *re.findall(r'"([^"]*)"', rest))}
    if kind == "TLSA":
        return {name: (kind, *map(int, rest.split()[:3]), bytes.fromhex(rest.split()[3]))}
    return {name: (kind, *[int(w) if w.isdigit() else w.rstrip(".") for w in rest.split()])}


class Dns(threading.Thread):
    """records: {"example.com": [("MX", 10, "mx.example.com"), ("A", "127.0.0.1")]}; names in `silent` get no answer, those in
    `failing` SERVFAIL, as a resolver that validates says of bogus ones. Of names in or below `signed` it says that they are secure."""

    def __init__(self, records=None, port=0, address="127.0.0.1"):
        super().__init__(daemon=True)
        self.records, self.silent, self.failing, self.signed = dict(records or {}), set(), set(), set()
        self.asked, self.refused = [], set()  # the names in `refused` get REFUSED
        self.socket = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((address, port))
        self.address = "%s:%d" % self.socket.getsockname()[:2]
        self.start()

    def rdata(self, record):
        if record[0] in ("A", "AAAA"):
            return ipaddress.ip_address(record[1]).packed
        if record[0] == "MX":
            return struct.pack(">H", record[1]) + name_pack(record[2])
        if record[0] == "TXT":  # its strings
            return b"".join(bytes([len(s)]) + s.encode() for s in record[1:])
        if record[0] == "SRV":  # priority, weight, port, host
            return struct.pack(">HHH", *record[1:4]) + name_pack(record[4])
        if record[0] == "TLSA":  # three numbers, and octets
            return bytes(record[1:4]) + record[4]
        return name_pack(record[1])

    def answers(self, name, kind, depth=0):
        found = []
        for record in self.records.get(name, []):
            if record[0] == "CNAME" and kind != "CNAME" and depth < 8:
                found += [(name, record)] + self.answers(record[1], kind, depth + 1)
            elif record[0] == kind:
                found.append((name, record))
        return found

    def is_signed(self, name):
        return any(name == s or name.endswith("." + s) for s in self.signed)

    def answer(self, query):
        name, at = name_unpack(query, 12)
        number = struct.unpack(">H", query[at:at + 2])[0]
        kind = next((k for k, v in TYPES.items() if v == number), str(number))
        self.asked.append((name, kind))
        if name in self.silent:
            return None
        found = self.answers(name, kind)
        code = 2 if name in self.failing else 5 if name in self.refused else 0 if name in self.records else 3
        if code in (2, 5):
            found = []
        secure = 0x20 & query[3] if all(map(self.is_signed, [name] + [owner for owner, _ in found])) else 0
        out = query[:2] + struct.pack(">HHHHH", 0x8580 | code | secure, 1, len(found), 0, 0) + query[12:at + 4]
        for owner, record in found:
            data = self.rdata(record)
            out += name_pack(owner) + struct.pack(">HHIH", TYPES[record[0]], 1, 60, len(data)) + data
        return out

    def run(self):
        while True:
            try:
                query, client = self.socket.recvfrom(4096)
                if not query:  # ended
                    return
                out = self.answer(query)
                if out:
                    self.socket.sendto(out, client)
            except OSError:
                return
            except (IndexError, struct.error):
                continue

    def end(self):
        """Who asks from now on is refused."""
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)  # wakes the thread, which else holds the port
        self.join()
        self.socket.close()
