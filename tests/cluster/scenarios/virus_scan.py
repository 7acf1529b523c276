"""Mail is scanned, or it waits: while the scanner is down, above ClamAV's limits, and from the end of an upgrade on."""
import base64
import io
import smtplib
import zipfile
from pathlib import Path

from support import clamav, upgrading
from support.cluster import PASSWORD, Node, check, free_base, needs, wait_for
from support.dns import Dns
from support.jmap_sending import User, envelope
from support.milters import Milter

MIB = 1 << 20
VIRUS = clamav.EICAR.encode() * 9


def send(node: Node, data: bytes, *, submitted: bool = False) -> str:
    """The reply to a message for the first user."""
    user = node.cluster.users[0]
    with smtplib.SMTP("127.0.0.1", node.port["submission" if submitted else "smtp"], "client.example", 120) as s:
        s.ehlo()
        if submitted:
            s.starttls()
            s.login(user, PASSWORD)
        s.mail(user if submitted else "pat@far.example")
        s.rcpt(user)
        code, text = s.data(f"From: {user if submitted else 'pat@far.example'}\r\n".encode() + data)
    return f"{code} {text.decode()}"


def with_files(*files: bytes, parameter: str = "") -> bytes:
    parts = b"".join(b"--b\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n"
                     + base64.encodebytes(data).replace(b"\n", b"\r\n") for data in files)
    return f"MIME-Version: 1.0\r\nContent-Type: multipart/mixed;{parameter} boundary=b\r\n\r\n".encode() + parts + b"--b--\r\n"


def zipped(data: bytes, depth: int = 1) -> bytes:
    for _ in range(depth):
        with zipfile.ZipFile(archive := io.BytesIO(), "w", zipfile.ZIP_DEFLATED, compresslevel=1) as z:
            z.writestr("file", data)
        data = archive.getvalue()
    return data


def expect(node: Node, data: bytes, *words: str, submitted: bool = False) -> None:
    reply = send(node, data, submitted=submitted)
    check(all(word in reply for word in words), f"{reply} instead of {words}")


def codes(node: Node) -> str:
    return node.ctl("status", "--json", ok=False).stdout


def wait_accepts(node: Node) -> None:
    wait_for(lambda: send(node, with_files(b"text")).startswith("250"), 30, f"{node.name} accepts no mail", every=0.3)


def prepare(cluster) -> None:
    cluster.add_users(1)
    cluster.nodes[0].ctl("settings", "set", "check.trusted=none", "network.except=127.0.0.0/8")


def outage(t, resolver: str) -> None:
    port = free_base(4) + 1  # the first one is held
    milters = [Milter(port + i) for i in range(3)]
    t.cleanups += [m.end for m in milters]
    cluster = t.cluster(settings=[resolver, f"filter.milter=inet:127.0.0.1:{port}"])
    for node, milter in zip(cluster.nodes[1:], milters[1:], strict=True):
        node.configure("filter", milter=f"inet:127.0.0.1:{milter.port}")
        node.stop()
        node.start()
    cluster.wait_well()
    prepare(cluster)
    first, address, text = cluster.nodes[0], cluster.users[0], with_files(b"text")
    wait_accepts(first)
    expect(first, with_files(bytes(16 * MIB)), "250")  # this milter knows no test pattern
    expect(first, with_files(b"text", parameter=f"\r\n x={'a' * 900};" * 80), "550 5.7.1", "MIME header field is too long")

    milters[0].end()
    expect(first, text, "451 4.7.1")
    expect(first, text, "451 4.7.1", submitted=True)
    user = User(first, address)
    refusal = user.send(f"To: {address}")
    check(refusal.get("type") == "rateLimit" and "try again later" in refusal["description"], f"JMAP: {refusal}")
    wait_for(lambda: not first.ready(), 30, "the node without a scanner keeps new mail")
    user.wait(user.send(f"To: {address}", envelope=envelope(address, address, HOLDFOR="1")), {address: "yes"})
    check("no-node-scans" not in codes(first), "one failed scanner is a grave problem")
    t.say("a node without its scanner defers mail, and leaves it to the others")

    for milter in milters:
        milter.end()
    for node in cluster.nodes:
        expect(node, text, "451 4.7.1")
    wait_for(lambda: "no-node-scans" in codes(first), 60, lambda: codes(first))
    check(all(node.read_ready() for node in cluster.nodes), "users cannot read mail")
    check(first.ctl("settings", "add", "filter.spam_milters", "clamav", ok=False).returncode != 0, "a name is accepted as a milter")
    first.ctl("settings", "add", "filter.spam_milters", f"inet:127.0.0.1:{port}")
    expect(first, text, "250")
    expect(first, text, "250", submitted=True)
    expect(cluster.nodes[1], text, "451 4.7.1")
    first.ctl("settings", "set", "filter.on_failure=defer", f"filter.test=inet:127.0.0.1:{port}")
    expect(first, text, "451 4.7.1")
    wait_for(lambda: "virus-scanner-optional" in codes(first), 30, lambda: codes(first))
    t.say("without any scanner mail waits and can be read; a spam filter follows filter.on_failure")


def upgrade(t, resolver: str, port: int):
    """Returns a finalized node, whose milter at that port is down."""
    spam = f"inet:127.0.0.1:{port + 1}"
    cluster = upgrading.previous_cluster(t, nodes=1, settings=[resolver, f"filter.milter={spam} inet:127.0.0.1:{port}"])
    prepare(cluster)
    node, text = cluster.nodes[0], with_files(b"text")
    upgrading.upgrade(cluster)
    expect(node, text, "250")
    expect(node, text, "250", submitted=True)
    node.ctl("settings", "add", "filter.spam_milters", spam)
    upgrading.roll_back(cluster)
    expect(node, text, "250")
    upgrading.upgrade(cluster)
    listed = upgrading.affected(node).get("virus-scanners")
    check(listed == [f"inet:127.0.0.1:{port} on {node.name}"], f"finalize lists {listed}")
    upgrading.finalize(cluster)
    expect(node, text, "451 4.7.1")
    t.say("mail waits only once the upgrade is finalized")
    return node


def limits(t, node: Node, port: int) -> None:
    large = bytes(19 * MIB)
    scanner = clamav.ClamAv(t.folder("debian"), port)
    t.cleanups.append(scanner.end)
    wait_accepts(node)
    expect(node, with_files(VIRUS), "550 5.7.1", "Infected with Eicar-Test")
    expect(node, with_files(large, VIRUS), "451 4.7.1", "does not scan a message of this size")
    wait_for(lambda: "scanner-size-limit" in codes(node), 30, lambda: codes(node))
    scanner.processes[0].kill()  # its milter is there still
    expect(node, with_files(VIRUS), "451 4.7.1")
    scanner.end()

    t.cleanups.append(clamav.ClamAv(t.folder("raised"), port, node.conf).end)
    wait_accepts(node)
    expect(node, with_files(large, VIRUS), "550 5.7.1", "Infected with Eicar-Test")
    expect(node, with_files(large, bytes(9999 if t.quick else 17 * MIB)), "250")
    wait_for(lambda: "scanner-size-limit" not in codes(node), 30, lambda: codes(node))
    node.ctl("settings", "set", "filter.stop_after", "1")
    expect(node, with_files(zipped(VIRUS, depth=25)), "550 5.7.1", "limit for unpacking (MaxRecursion)", submitted=True)
    expect(node, with_files(b"text"), "250", submitted=True)  # that was no spam
    if not t.quick:
        expect(node, with_files(zipped(bytes(120 * MIB))), "250")
        expect(node, with_files(zipped(bytes(120 * MIB) + VIRUS)), "550 5.7.1", "Infected with Eicar-Test")
        expect(node, with_files(zipped(bytes(401 * MIB) + VIRUS)), "550 5.7.1", "limit for unpacking (MaxScanSize)")
    t.say("large mail waits with Debian's limits, and is scanned whole with those of clamav-limits")


def limits_follow_message_size(t) -> None:
    path = Path(t.folder("sizes"), "maild.conf")
    for mb, before, expected in ((50, "MaxScanSize 100M\nMaxFileSize 25M", ("400M", "400M")),
                                 (100, "", ("800M", "800M")),
                                 (1024, "MaxScanSize 400M", ("3072M", "2000M")),
                                 (50, "MaxScanSize 1G\nMaxFileSize 25M", ("1G", "1024M")),
                                 (50, "MaxScanSize 0\nMaxFileSize 0", ("0", "0"))):
        path.write_text(f"[limits]\n#message_size_mb = 1\nmessage_size_mb = {mb} # a comment\n")
        raised = clamav.limits_raise(path, before)
        options = dict(line.split() for line in raised.splitlines())
        check((options["MaxScanSize"], options["MaxFileSize"]) == expected, f"{mb} MB and {before!r} give {options}")
        check(clamav.limits_raise(path, raised) == raised, "a second run changes clamd.conf")


def run(t) -> None:
    needs("python3-milter")
    dns = Dns({"far.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")]})
    t.cleanups.append(dns.end)
    resolver, port = f"queue.resolvers={dns.address}", free_base(3) + 1
    limits_follow_message_size(t)
    node = upgrade(t, resolver, port)
    if clamav.installed():
        limits(t, node, port)
    else:
        t.skip("ClamAV", "clamd or clamav-milter is not installed (dev/setup --clients)")
    outage(t, resolver)
