"""Forged mail to forwarding addresses, and its quarantine in the queue of queue_world.py."""
from support.cluster import check, wait_for
from support.mail import Imap, Smtp
from support.smtp import transmit
from support.submit import message

FORGED = "pat@strict.example"


def count(w, user, name, mailbox="INBOX"):
    c = Imap(w.node, user)
    _, rows = c.fetch_all(mailbox)
    c.logout()
    return sum(f"<{name}@submit>".encode() in body for _, body in rows)


def junk(w, name, to, sender="list@spf.example"):
    return transmit(Smtp(w.node), sender, to, message(name, FORGED, "them"))


def quarantined(w, *addresses):
    """Waits until the queue has nothing but these."""
    def rows():
        return sorted((r["recipients"], r["state"], r["quarantined"]) for r in w.queue())
    wait_for(lambda: rows() == [([a], "held", True) for a in sorted(addresses)], 30, lambda: f"queued: {rows()}")
    notices = [notice["code"] for notice in w.cluster.status(w.node)["notices"]]
    check(("mail-quarantined" in notices) == bool(addresses) == bool(w.node.metric("merlion_queue_quarantined")), f"notices: {notices}")
