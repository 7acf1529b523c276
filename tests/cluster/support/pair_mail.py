"""Two paired clusters with a domain each, and SMTP transactions whose mail crosses between them."""
import contextlib
import threading
import types

from support.cluster import check, wait_for
from support.dns import zone_line
from support.mail import Smtp, dot_stuff
from support.pairing import pair, wait_route
from support.queue_world import World
from support.smtp import say
from support.submit import message

ANN, BOB, SAM = "boss@a.example", "boss@b.example", "sam@spf.example"


def begin(w, *recipients, sender=SAM, **options):
    s = Smtp(w.node, **options)
    say(s, f"MAIL FROM:<{sender}>", "250")
    for to in recipients:
        say(s, f"RCPT TO:<{to}>", "250")
    return s


def data(s, name, *expected, author=SAM):
    say(s, "DATA", "354")
    say(s, dot_stuff(message(name, author, "them")), *expected)


def traced(w, name, text):
    wait_for(lambda: text in w.ctl("trace", f"<{name}@submit>", ok=False).stdout, 30, f"the trace of {name} lacks {text}", every=0.2)


@contextlib.contextmanager
def reply_lost(link, has_happened):
    """Closes the link's connections once, before they carry anything after the event."""
    flows, lock, lost = link.flows, threading.Lock(), []

    def before_portion(_):
        with lock:
            if not lost and has_happened():
                lost.append(True)
                link.cut()
                link.heal()
    link.flows = types.SimpleNamespace(wait=before_portion, set=flows.set)
    yield
    link.flows = flows
    check(lost, "no reply was lost")


def worlds(t):
    a, b = (World(t, nodes=1, settings=["limits.password_cost=1"]) for _ in "ab")
    a.domain("a.example")
    b.domain("b.example")
    a.ctl("domain", "sign", "a.example")
    for line in a.ctl("domain", "dns", "a.example").stdout.splitlines():
        for name, record in zone_line(line.strip()).items():
            if "_domainkey" in name:
                a.dns.records[name] = b.dns.records[name] = [record]
    link = pair(a.cluster, b.cluster)
    wait_route(a.cluster, "b.example", "b")
    wait_route(b.cluster, "a.example", "a")
    return a, b, link
