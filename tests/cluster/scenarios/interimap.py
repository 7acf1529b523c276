"""interimap synchronizes 1,000 messages between Dovecot and the cluster, both ways and with deletions, while leaders are killed."""
import os
import re
import subprocess
import threading

from support.checks import same
from support.cluster import PASSWORD, check, free_base, needs, wait_for
from support.dovecot import Dovecot
from support.forward import Forward
from support.mail import Imap
from support.mail_programs import message, write

EACH, BATCH = 500, 128
CONFIG = """database = {where}/db
list-mailbox = INBOX
[local]
type = imap
host = [127.0.0.1]
port = {local}
STARTTLS = NO
username = {user}
password = {password}
[remote]
host = localhost
port = {remote}
SSL_CAfile = {ca}
username = {user}
password = {password}
"""


class Balancer(Forward):
    """Kills `victim` as soon as `is_due`, before it passes on anything more."""
    victim, is_due, lock = None, None, threading.Lock()

    def passes(self):
        with self.lock:
            if self.victim and self.is_due():
                self.victim.kill()
                self.victim = None
                raise ConnectionError


def messages(client):
    """[(subject, is flagged, text)], sorted."""
    client.select("INBOX")
    rows = [row for row in client.do("FETCH 1:* (FLAGS BODY.PEEK[])") if len(row) > 1]
    return sorted((re.search(rb"Subject: (.*)\r", row[1])[1].decode(), b"\\Flagged" in row[0], row[1]) for row in rows)


def change(client, deleted, flagged):
    """Also deletes the newest message. Returns the subjects that are gone."""
    client.select("INBOX")
    newest = re.search(rb"Subject: (.*)\r", client.do("FETCH * BODY.PEEK[HEADER]")[0][1])[1].decode()
    for subject, flag in (deleted, "Deleted"), (newest, "Deleted"), (flagged, "Flagged"):
        client.do(f'SEARCH RETURN (SAVE) SUBJECT "{subject}"')
        client.do(f"STORE $ +FLAGS.SILENT (\\{flag})")
    client.do("EXPUNGE")
    return deleted, newest


def run(t):
    needs("interimap")
    cluster = t.cluster(settings=["limits.password_cost=1"])
    user, = cluster.add_users(1)
    dovecot, port, where = Dovecot(t.folder("dovecot"), {user: ""}), free_base(2) + 1, t.folder("interimap")
    balancer = Balancer(("127.0.0.1", port), [(node.host, node.port["imaps"]) for node in cluster.nodes])
    t.cleanups += [dovecot.stop, balancer.end]
    dovecot.start()
    config = write(f"{where}/config", CONFIG.format(where=where, local=dovecot.port["imap"], remote=port, user=user, password=PASSWORD,
                                                    ca=cluster.ca))
    command, environment = ["interimap", f"--config={config}"], dict(os.environ, HOME=where)

    def interimap(*words):
        r = subprocess.run([*command, *words], capture_output=True, text=True, timeout=100, env=environment)
        t.say(f"interimap exits with {r.returncode}: {r.stderr.strip()[-150:]!r}")
        return r

    def compare(wanted):
        wait_for(lambda: interimap().returncode == 0, 60, "interimap does not get through")
        found = messages(far)
        check(found == messages(near), "the two sides differ")
        same(set(found) ^ wanted, set(), "missing or unexpected messages")
        check(len(found) <= len(wanted) + BATCH, f"{len(found)} messages: more than the batch whose reply was lost is there twice")

    leader = cluster.leader()
    near, far = Imap(dovecot, user, tls=False), Imap(cluster.follower(), user)
    texts = {f"{side} {i:03}": message(f"{side} {i:03}", os.urandom(500).hex("\n", 32).replace("\n", "\r\n") + "\r\n")
             for side in ("near", "far") for i in range(EACH)}
    for client, side in (near, "near"), (far, "far"):
        client.do("APPEND INBOX" + " {}" * EACH, *(text for subject, text in texts.items() if subject.startswith(side)))
    balancer.at, balancer.victim = cluster.nodes.index(leader) - 1, leader
    balancer.is_due = lambda: far.status("INBOX")["MESSAGES"] > EACH
    check(interimap().returncode != 0 and not balancer.victim, "the leader did not die during the upload")
    compare({(subject, False, text) for subject, text in texts.items()})

    leader.start()
    cluster.wait_well()
    leader = cluster.leader()
    far = Imap(cluster.follower(), user)
    gone = change(near, "far 1", "far 20") + change(far, "near 3", "near 40")
    leader.kill()
    flagged = "far 20", "near 40"
    compare({(subject, subject.startswith(flagged), text) for subject, text in texts.items() if not subject.startswith(gone)})
    check("WARNING" not in interimap("--repair").stderr, "interimap finds something to repair")
    leader.start()
    cluster.wait_well()
    cluster.verify()
