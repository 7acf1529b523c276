"""A command that fails in apply stops every node at every start; maild skip gets them past it with all mail."""
import contextlib
import os
import re
import subprocess

from support.cluster import check, wait_for
from support.mail import Imap


def skip(node, *words, code=0):
    r = subprocess.run([os.path.join(node.cluster.build, "maild"), "skip", *words, "--config", node.conf], text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
    code = 2 if "To skip it" in r.stdout else code
    check(r.returncode == code, f"maild skip {' '.join(words)} on {node.name} exits with {r.returncode}: {r.stdout}")
    return r.stdout


def plant_bug(cluster, user):
    cluster.verify()
    for n in cluster.nodes:
        n.stop()
    for n in cluster.nodes:
        subprocess.run([os.path.join(cluster.build, "tests", "cluster", "break_index"), n.data, user], check=True)
    check("No command" in skip(cluster.nodes[0]), "a healthy log has a failing command")
    check("not skipped" in skip(cluster.nodes[0], "5.0", code=1), "a healthy command can be skipped")
    for n in cluster.nodes:
        n.start()
    cluster.wait_well()


def recover(cluster):
    """The runbook: every node that exits gets the same treatment. Returns the commands that were skipped."""
    skipped = set()

    def serves():
        for n in cluster.nodes:
            if n.pid():
                continue
            found = re.search(r"Command (\d+\.\d+) \(store_flags\) fails", skip(n))
            if found:
                check(found[1] in skip(n, "1.0", code=1), "a command that does not fail can be skipped")
                skip(n, found[1])
                skipped.add(found[1])
            with contextlib.suppress(Exception):  # it exits again if it had not received the entry before
                n.start()
        return all(n.ready() for n in cluster.nodes) and cluster.nodes[0].ctl("verify", ok=False).returncode == 0
    wait_for(serves, 90, "the nodes do not get past the command", every=0.5)
    return skipped


def run(t):
    cluster = t.cluster()
    user = cluster.add_users(1)[0]
    c = Imap(cluster.nodes[0], user)
    c.append("INBOX", b"Subject: first\r\n\r\ntext\r\n")
    c.logout()
    plant_bug(cluster, user)
    check("stop it first" in skip(cluster.nodes[0], code=1), "maild skip works on a running node")
    c = Imap(cluster.leader(), user)
    c.append("INBOX", b"Subject: just before\r\n\r\ntext\r\n")
    c.select("INBOX")
    c.begin(r"UID STORE 1 +FLAGS (\Seen)")
    wait_for(lambda: sum(not n.pid() for n in cluster.nodes) >= 2, 60, "the command stops no majority")
    check(any("maild skip" in n.log_text() for n in cluster.nodes), "the log does not name the way out")
    skipped = recover(cluster)
    t.say(f"skipped {', '.join(sorted(skipped))}")
    check(skipped, "nothing was skipped")
    for n in cluster.nodes:
        c = Imap(n, user)
        c.append("INBOX", b"Subject: after\r\n\r\ntext\r\n")
        c.logout()
    check(Imap(cluster.nodes[0], user).select("INBOX")["exists"] == 5, "mail is missing")
    cluster.verify()
