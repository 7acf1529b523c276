"""openssl s_client and Python's ssl against the listeners: which key exchange is chosen, and sessions that resume on another node."""
import re
import socket
import ssl
import subprocess

from support.cluster import check, wait_for

# The client's groups in its order of preference, and what TLS 1.3 and TLS 1.2 then use. In TLS 1.2 a client must also list the
# curve of the certificate, which is P-256.
GROUPS = [("X25519:P-256:P-384", "X25519", "X25519"),
          ("P-384:P-521:P-256:X25519", "X25519", "X25519"),
          ("ffdhe2048:X25519:P-256", "X25519", "X25519"),
          ("P-256:X25519", "256", "X25519"),
          ("P-256", "256", "256"),
          ("P-384", "384", None),
          ("P-521", "521", None),
          ("X448", "X448", None),
          ("ffdhe3072", "3072", None)]


def key_exchange(node, service, version, groups):
    """As s_client describes it."""
    command = ["openssl", "s_client", "-connect", f"{node.host}:{node.port[service]}", version, "-groups", groups,
               *(["-starttls", "smtp"] if service == "smtp" else [])]
    r = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    found = re.search(r"^(?:Server|Peer) Temp Key: (.*)", r.stdout, re.M)
    check(r.returncode == 0 and found, f"{' '.join(command)}: {r.stdout}{r.stderr}")
    return found[1]


def groups_check(node):
    for service in "imaps", "smtp":  # smtp has the context for old clients
        for groups, *expected in GROUPS:
            for version, wanted in zip(("-tls1_3", "-tls1_2"), expected):
                if wanted:
                    used = key_exchange(node, service, version, groups)
                    check(wanted in used, f"{service} {version} with {groups} uses {used}, not {wanted}")


def greeted(node, context, session=None):
    """Returns the session, and whether it was resumed."""
    with socket.create_connection((node.host, node.port["imaps"]), 60) as plain:
        with context.wrap_socket(plain, server_hostname="mail.example", session=session) as s:
            check(s.recv(1024).startswith(b"* OK"), f"{node.name} does not greet")  # a TLS 1.3 ticket comes before it
            return s.session, s.session_reused


def resumption_check(cluster):
    first = cluster.leader()
    others = [node for node in cluster.nodes if node is not first]
    clients = []
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context = ssl.create_default_context(cafile=cluster.ca)
        context.maximum_version = version
        check(not greeted(first, context)[1], "a first connection counts as resumed")
        for node in others:  # the nodes exchange their secrets shortly after they meet
            wait_for(lambda: greeted(node, context, greeted(first, context)[0])[1], 60, f"{node.name} does not resume {version.name}")
        clients += [(node, context, greeted(first, context)[0]) for node in others]
    first.kill()
    for node, context, session in clients:
        check(greeted(node, context, session)[1], f"{node.name} does not resume a {context.maximum_version.name} session of a dead node")


def run(t):
    cluster = t.cluster()
    groups_check(cluster.nodes[0])
    t.say("X25519 is chosen when offered, and clients without it connect")
    resumption_check(cluster)
    t.say("TLS 1.2 and 1.3 sessions of a killed node resume on the others")
