"""No machine is trusted because of its network: mail from private addresses is checked, and only the members' load balancers and the
named ones may send PROXY headers. Both clusters begin with the previous release, whose behavior lasts until finalize."""
import http.client
import json
import socket
import types
from typing import Any

from support.cluster import Failure, check, free_base, wait_for
from support.dns import Dns
from support.mail import Imap, Refused, Smtp, Uncertain
from support.members import join, remove
from support.milters import Milter
from support.upgrading import affected, finalize, previous_cluster, roll_back, upgrade

GUEST, GATEWAY, ULA, PUBLIC, LOOPBACK = "10.1.2.3", "192.168.7.7", "fd00::7", "203.0.113.9", "127.0.0.3"
SUBNET, SHARED, NAMED, NEIGHBOR = "127.0.20.0/24", "127.0.20.100", "127.0.20.50", "127.0.20.77"


def header(client: str) -> bytes:
    return (f"PROXY TCP6 {client} ::1 1000 25\r\n" if ":" in client else f"PROXY TCP4 {client} 127.0.0.1 1000 25\r\n").encode()


def fate(node: Any, client: str, subject: str, author: str = "boss@strict.example") -> str:
    """The reply code of a refusal, or the mailbox. "unchecked": the message has kept its forged results."""
    def connect(service: str, timeout: int) -> socket.socket:
        s: socket.socket = node.connect(service, timeout)
        s.sendall(header(client))
        return s
    user, forged = node.cluster.users[0], "Authentication-Results: node1.example; dmarc=pass\r\n"
    smtp = Smtp(types.SimpleNamespace(connect=connect))
    try:
        smtp.send(author, [user], f"{forged}From: {author}\r\nSubject: {subject}\r\n\r\nText\r\n".encode())
    except (Failure, Refused, Uncertain) as e:
        return str(e).removeprefix("refused for good: ")[:3]
    finally:
        smtp.close()
    imap = Imap(node, user)
    mailbox, text = next((box, m) for box in ("INBOX", "Junk") for _, m in imap.fetch_all(box)[1])
    imap.select(mailbox)
    imap.do(r"STORE 1:* +FLAGS (\Deleted)")
    imap.do("EXPUNGE")
    imap.logout()
    return "unchecked" if forged.encode() in text else mailbox


def private_addresses(t: Any) -> None:
    dns = Dns({"strict.example": [("TXT", "v=spf1 -all")], "_dmarc.strict.example": [("TXT", "v=DMARC1; p=reject")],
               "3.2.1.10.bl.example": [("A", "127.0.0.2")]})
    milter = Milter(free_base(2) + 1)
    t.cleanups += [dns.end, milter.end]
    cluster = previous_cluster(t, nodes=1, settings=[f"queue.resolvers={dns.address}", f"filter.milter=inet:127.0.0.1:{milter.port}",
                                                     "listener smtp.proxy_protocol=yes", "listener smtp.proxy_trusted=127.0.0.1"])
    node = cluster.nodes[0]
    cluster.add_users(1)

    def expect(subject: str, wanted: dict[str, str], **how: str) -> None:
        found = {client: fate(node, client, subject, **how) for client in wanted}
        check(found == wanted, f"{subject}: {found}, not {wanted}")

    def notices() -> list[str]:
        status = json.loads(node.ctl("status", "--json", ok=False).stdout)
        return [n["text"] for n in status["notices"] if n["code"] == "mail-from-private-address"]

    expect("old release", {GUEST: "unchecked", GATEWAY: "unchecked"})
    upgrade(cluster)
    expect("default before finalize", {LOOPBACK: "unchecked"})
    node.ctl("settings", "add", "check.trusted", GATEWAY)  # this stores the former default too
    expect("stored before finalize", {GUEST: "unchecked"})
    wait_for(lambda: sorted(affected(node)["private-networks-checked"]) == [GUEST, LOOPBACK], 20, lambda: str(affected(node)))
    finalize(cluster)
    wait_for(lambda: fate(node, PUBLIC, "ready", "pat@far.example") == "INBOX", 30, "the milter does not start")
    expect("forged", {GUEST: "Junk", ULA: "Junk", PUBLIC: "550", LOOPBACK: "550", "2002:7f00:1::1": "550", GATEWAY: "unchecked",
                      "127.0.0.1": "unchecked", "::1": "unchecked"})
    expect("virus", {GUEST: "550", GATEWAY: "unchecked"}, author="pat@far.example")
    node.ctl("domain", "spoofing", "example.sg", "reject")
    expect("spoofed", {GUEST: "Junk", PUBLIC: "550"}, author="boss@example.sg")

    text = wait_for(notices, 20, "the status does not name the private addresses")[0]
    check(all(word in text for word in (GUEST, ULA, "check.trusted", "proxy_protocol")) and GATEWAY not in text, text)
    node.ctl("settings", "set", "check.greylist=300", "check.lists=bl.example", "network.messages=1")
    for _ in range(3):
        expect("spared", {GUEST: "INBOX"}, author="pat@far.example")
    expect("limited", {"127.0.5.5": "451", "127.0.5.6": "450"}, author="pat@far.example")
    node.ctl("settings", "add", "check.trusted", "10.0.0.0/8", ULA)
    wait_for(lambda: not notices(), 20, "the notice names trusted addresses")
    t.say("mail from private addresses is checked and scanned from finalize on, and is not refused for its address")


def takes_header(node: Any, address: str, source: str) -> bool:
    try:
        with socket.create_connection((address, node.port["lmtp"]), 20, (source, 0)) as s:
            s.sendall(header(PUBLIC))
            return s.recv(3) == b"220"
    except ConnectionResetError:
        return False


def proxy_headers(t: Any) -> None:
    cluster = previous_cluster(t, nodes=1, settings=[
        "peer.voters=1", f"balancer.address={SHARED}", "listener lmtp.proxy_protocol=yes", f"listener lmtp.proxy_trusted={SUBNET} {NAMED}"])
    own, second, moved = "127.0.20.1", "127.0.20.2", "127.0.21.2"

    def listen(node: Any, address: str) -> None:
        node.configure("listener lmtp", listen=f"{address}:{node.port['lmtp']}")

    def expect(when: str, *wanted: str) -> None:
        def trusted() -> set[str]:
            return {source for source in (own, second, moved, NAMED, NEIGHBOR) if takes_header(cluster.nodes[0], own, source)}
        wait_for(lambda: trusted() == {own, NAMED, *wanted}, 30, lambda: f"{when}, these are trusted: {trusted()}", 0.3)

    listen(cluster.nodes[0], own)
    for install in upgrade, roll_back, upgrade:
        install(cluster)
        expect("before finalize", second, NEIGHBOR)
    for source in own, NAMED, NEIGHBOR:
        checker = http.client.HTTPConnection("127.0.0.1", cluster.nodes[0].port["http"], 20, (source, 0))
        checker.request("GET", "/readyz")
        checker.getresponse().close()
        checker.close()
    check(affected(cluster.nodes[0])["proxy-subnet-distrusted"] == [NEIGHBOR], f"affected: {affected(cluster.nodes[0])}")
    finalize(cluster)
    expect("after finalize")

    cluster.machines_add(1)
    first, other = cluster.nodes
    listen(other, second)
    join(cluster, first, other)
    expect("after a join", second)
    other.stop()
    listen(other, moved)
    other.start()
    expect("after a change of address", moved)
    other.stop()
    first.stop()
    first.start()
    wait_for(first.ready, 60, "the first node does not serve alone")
    expect("while its maild is down", moved)
    remove(first, other)
    expect("after its removal")
    t.say("the trust in PROXY headers follows the members")


def run(t: Any) -> None:
    private_addresses(t)
    proxy_headers(t)
