"""A mail that comes again as its answer was lost is stored once; equal mails that were all answered are all there."""
import concurrent.futures
import socket
import struct
import time

from support.addresses import SENDER
from support.cluster import Failure, check
from support.mail import Smtp, dot_stuff
from support.mailboxes import count
from support.mailctl import trace
from support.smtp import send, until_data


def text(subject):
    return f"From: {SENDER}\r\nMessage-ID: <{subject}@equal>\r\nSubject: {subject}\r\n\r\nThe disk is full.\r\n".encode()


def deliver(node, user, subject):
    send(Smtp(node), SENDER, [user], text(subject))


def at_once(t, nodes, user):
    n = 4 if t.quick else 10
    with concurrent.futures.ThreadPoolExecutor(n) as pool:
        list(pool.map(lambda i: deliver(nodes[i % 3], user, "together"), range(n)))
    there = count(nodes[0], user, "together")
    check(there == n, f"{n} equal mails were answered, and {there} are there")
    t.say(f"{n} equal mails at once are {n}")


def after_a_burst(t, node, user):
    """A node has thousands of answers to tell of, and no more deliveries to tell them with."""
    def some(session):
        s = Smtp(node, "lmtp")
        for i in range(100):
            s.send(SENDER, [user], text(f"burst-{session}-{i}"))
        s.quit()
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(some, range(16)))
    for _ in range(2):
        deliver(node, user, "behind")
    check(count(node, user, "behind") == 2, "an equal mail behind a burst is taken for a retry")
    t.say("behind a burst two are two")


def half_closed(t, node, user):
    """As nc -N does: the end of input follows QUIT, and all replies are read."""
    for _ in range(2):
        s = until_data(node, user)
        s.wire.send(dot_stuff(text("half-closed")) + b"QUIT\r\n")
        s.wire.sock.shutdown(socket.SHUT_WR)
        s.expect(250)
        s.close()
    check(count(node, user, "half-closed") == 2, "a client that half-closed counts as unanswered")
    t.say("a client that half-closes has been answered")


def node_ends(t, cluster, user):
    """Right after the 250. A crash leaves doubt, which counts only for a message that has its own Message-ID."""
    for subject, header, end in (("stopped", "Message-ID: <stopped@equal>\r\n", "stop"), ("killed", "", "kill"),
                                 ("blank", "Message-ID: <>\r\n", "kill")):
        message = f"From: {SENDER}\r\n{header}Subject: {subject}\r\n\r\nThe disk is full.\r\n".encode()
        first, second = cluster.follower(), cluster.leader()
        send(Smtp(first), SENDER, [user], message)
        getattr(first, end)()
        send(Smtp(second), SENDER, [user], message)
        check(count(second, user, subject) == 2, f"{subject}: two messages were acknowledged, and one is stored")
        first.start()
        cluster.wait_well()
    t.say("a node that stops or dies after its 250 loses no identical message")


def answer_lost(t, cluster, user):
    """The sender's connection is reset while the message waits for a majority."""
    nodes = cluster.nodes
    for attempt in range(20):
        subject = f"lost-{attempt:02}"
        s = until_data(nodes[0], user)
        for n in nodes[1:]:
            n.pause()
        s.wire.send(dot_stuff(text(subject)))
        time.sleep(0.1)
        s.wire.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        s.close()
        time.sleep(0.1)
        for n in nodes[1:]:
            n.resume()
        deliver(nodes[1], user, subject)
        steps = [r["step"] for r in trace(nodes[2], f"{subject}@equal")[1] if r["step"] in ("delivered", "repeated")]
        check(steps.count("delivered") == count(nodes[2], user, subject), f"mailctl trace says {steps}")
        if "repeated" in steps:
            t.say("a retry is stored once, and mailctl trace says so")
            return
    raise Failure("no retry is known for one")


def run(t):
    cluster = t.cluster()
    user = cluster.add_users(1)[0]
    at_once(t, cluster.nodes, user)
    after_a_burst(t, cluster.nodes[0], user)
    half_closed(t, cluster.nodes[0], user)
    answer_lost(t, cluster, user)
    node_ends(t, cluster, user)
    cluster.verify()
