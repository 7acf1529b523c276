"""Gives a cluster a MODSEQ offset, by a move from a cluster whose log index is far ahead."""
import contextlib

from support import pairing
from support.mail import Imap
from support.restore import offline

SETTINGS = ["limits.password_cost=1"]
RECOVERED_MODSEQ = 1 << 48


def cluster_far_ahead(t):
    """Its log index has jumped, so a move from it gives the target a MODSEQ offset."""
    cluster = t.cluster(nodes=1, settings=SETTINGS)
    offline(cluster.nodes[0], "recover", "--lead", is_paired=False)
    return cluster


def modseqs_offset(t, cluster):
    source = cluster_far_ahead(t)
    source.nodes[0].ctl("domain", "add", "moved.example")
    pairing.pair(source, cluster, direct=True)
    source.nodes[0].ctl("domain", "move", "moved.example", "--to", "b", "--yes", "--accept-losses")
    source.nodes[0].stop()
    cluster.nodes[0].ctl("pair", "revoke", "a", "--yes")


def inbox(node, user):
    with contextlib.closing(Imap(node, user)) as imap:
        return tuple(imap.status("INBOX", "MESSAGES HIGHESTMODSEQ").values())
