"""Availability reports, and a made-up past for them in the formats of node/operations/monitor/uptime_record.h and uptime_store.h."""
import json
import os
import struct
import zlib

UP, DOWN, UNMEASURED = 0x5555, 0x3333, 0
KINDS = ("failover", "upgrade", "drill", "transfer")


def report(node, *words):
    return json.loads(node.ctl("uptime", "--json", *words).stdout)


def saved_until(node):
    """The end of the last sample on the node's disk."""
    with open(os.path.join(node.data, "uptime"), "rb") as f:
        return struct.unpack_from("<BQQ", f.read())[2]


def text(value):
    return bytes([len(value.encode())]) + value.encode()


def record(hour, incidents, events):
    start, causes, runs = 3600 * hour, [], []
    for at, length, states, cause in incidents:
        if at // 3600 == hour:
            causes.append(text(cause))
            runs += [struct.pack("<HHB", at - start, UP, 0), struct.pack("<HHB", at - start + length, states, len(causes))]
    runs.append(struct.pack("<HHB", 3600, UP, 0))
    listed = [struct.pack("<HB", at - start, KINDS.index(kind)) + text(what) for at, kind, what in events if at // 3600 == hour]
    body = b"".join([bytes([1, len(causes)]), *causes, struct.pack("<H", len(runs)), *runs, bytes([len(listed)]), *listed])
    return struct.pack("<II", hour, len(body)) + body


def restart_with_history(node, start, end, incidents=(), events=(), release=b""):
    """As if the node had measured these whole hours. incidents: (time, length, states, cause), each strictly within an hour;
    events: (time, kind, text). Times are seconds since the epoch."""
    data = struct.pack("<BQQBI", 1, int(node.cluster.status()["cluster"], 16), 0, 0, len(release)) + release
    data += b"".join(record(hour, incidents, events) for hour in range(start // 3600, end // 3600))
    node.stop()
    with open(os.path.join(node.data, "uptime"), "wb") as f:
        f.write(data + struct.pack("<I", zlib.crc32(data)))
    node.start()
