"""A moved domain's past stays apart from the target's: a former customer's records, purge ids, and MODSEQs across a restore.
The source still traces its mail, and names an old copy that is in a move's way."""
import base64
import contextlib
import glob
import json
import os
import re
import time

from support import pairing
from support.api import Api
from support.checks import raises
from support.cluster import check, wait_for
from support.domain_moves import DOMAIN, wait_state, wait_writable
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.modseq_offset import RECOVERED_MODSEQ, SETTINGS, cluster_far_ahead, inbox
from support.restore import backup_point, offline


def deliver(node, user, sender="sender"):
    text = base64.encodebytes(os.urandom(200000)).replace(b"\n", b"\r\n")  # a small body could be repaired from the Raft log
    with contextlib.closing(Smtp(node)) as smtp:
        smtp.send(f"{sender}@remote.example", [user], b"Subject: invoice\r\n\r\n" + text)


def purge(node):
    return ask(node, "mail", "purge", "--subject", "invoice", "--yes")["purge"]


def expunge_all(node, user):
    imap = Imap(node, user)
    imap.select("INBOX")
    imap.do(r"STORE 1:* +FLAGS (\Deleted)")
    imap.do("EXPUNGE")
    imap.logout()


def undo(node, purge_id, *options):
    return ask(node, "undelete", "matching", "--purge", purge_id, "--subject", "invoice", *options)


class Scenario:
    def __init__(self, t):
        a, b = cluster_far_ahead(t), t.cluster(nodes=1, settings=SETTINGS)
        self.t, self.a, self.b = t, a.nodes[0], b.nodes[0]
        for cluster, customer in (a, "moving"), (b, "former"):
            self.user = cluster.add_users(1, DOMAIN)[0]
            cluster.nodes[0].ctl("domain", "branding", DOMAIN, "--company", customer)
            deliver(cluster.nodes[0], self.user, customer)
        self.b.ctl("user", "remove", self.user, "--yes")
        self.b.ctl("domain", "remove", DOMAIN, "--yes")
        self.neighbor = b.add_users(1, "there.example")[-1]
        deliver(self.b, self.neighbor)
        self.purges = purge(self.a), purge(self.b)
        deliver(self.a, self.user)
        expunge_all(self.a, self.user)
        pairing.pair(a, b, direct=True)
        self.a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes", "--no-switch")
        self.a.ctl("domain", "move", "cancel", DOMAIN)
        wait_state(self.b, "away")
        self.a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes")

    def former_customer_stays_hidden(self):
        staff = Api.with_token(self.b, "--domain", DOMAIN, name="staff")
        deliver(self.b, self.user, "moving")
        for verb, what in ("audit", "domain branding"), ("trace", self.user):
            def seen(verb=verb, what=what):
                return json.dumps(staff.call(verb, what=[what]))
            wait_for(lambda seen=seen: "moving" in seen(), 60, seen, every=0.2)
            check("former" in self.b.ctl(verb, what, "--json").stdout and "former" not in seen(), f"{verb}: {seen()}")

    def undo_spares_arrived_mail(self):
        result = ask(self.b, "undelete", "matching", "--purge", "1-", "--subject", "invoice")  # a range, as before format 8
        check(result["restored"] == 0 and "--domain" in result["notes"][0], result)
        check(undo(self.b, self.purges[1])["restored"] == 1, "the target's purge cannot be undone by itself")
        check(undo(self.b, self.purges[0])["restored"] == 1, "the source's purge cannot be undone")
        purge_id = purge(self.b)
        check(undo(self.b, purge_id)["restored"] == 3, "a purge after the move cannot be undone")

        def logged():
            with open(self.b.log) as log:
                return re.search(rf"first_index\W+(\d+)\W+last_index\W+(\d+)\W+purge\W+{purge_id}", log.read())
        first, last = map(int, wait_for(logged, 60, "the purge is not logged").groups())
        check(0 < first <= last < 1 << 20, f"{first} and {last} are not log indexes")

    def modseqs_grow_across_restores(self):
        folder, _, _ = backup_point(self.b, self.t.folder("backup"))
        deliver(self.b, self.user)
        point = backup_point(self.b, folder)
        expunge_all(self.b, self.user)
        self.b.ctl("backup", "restore", *point, "--user", self.user)
        for words in ("restore", *point), ("recover", "--lead"):
            messages, before = inbox(self.b, self.user)
            offline(self.b, *words)
            wait_writable(self.b, DOMAIN)
            _, renewed = inbox(self.b, self.user)
            deliver(self.b, self.user)
            after = inbox(self.b, self.user)
            check(after[0] == messages + 1 > 3 and RECOVERED_MODSEQ < before < renewed < after[1], (words, before, renewed, after))
        self.b.cluster.verify()

    def damaged_copy_is_not_trusted(self):
        self.a.stop()
        for path in glob.glob(f"{self.a.data}/bodies/*.seg"):
            os.unlink(path)
        self.a.start()

        def checked():
            return self.b.ctl("domain", "move", "check", DOMAIN, "--to", "a", ok=False)
        wait_for(lambda: "lost-bodies" in checked().stdout, 90, checked, every=0.3)

    def copy_outlasts_the_pairing(self):
        self.a.ctl("pair", "revoke", "b", "--yes")
        raises("last copy", self.a.ctl, "domain", "purge", DOMAIN, "--yes")


def traced(node, word):
    return {(row["step"], row["address"]) for row in ask(node, "trace", word)["steps"]}


def move(node, domain, to, *options):
    return node.ctl("domain", "move", domain, "--to", to, "--yes", "--accept-losses", *options)


def old_copies(t):
    (a,), (b,) = (cluster.nodes for cluster in pairing.paired_clusters(t, settings=SETTINGS)[:2])
    user = a.cluster.add_users(1, DOMAIN)[0]
    a.cluster.add_users(0, "sister.example")
    a.ctl("alias", "add", f"sales@{DOMAIN}", user)
    deliver(a, f"sales@{DOMAIN}")
    wait_for(lambda: ("delivered", user) in traced(a, "sender@remote.example"), 60, "the delivery is not traced", every=0.2)
    for domain in DOMAIN, "sister.example":
        move(a, domain, "b")
    for word in "sender@remote.example", user:
        steps = traced(a, word)
        check({step for step in steps if step[0] not in ("received", "checked")} == {("delivered", user), ("left", user)}, steps)

    b.ctl("user", "rename", user, "ann@sister.example", "--yes")
    result = json.loads(b.ctl("domain", "move", "check", "sister.example", "--to", "a", "--json", ok=False).stdout)
    blockers = [(f["kind"], f["subject"], f["other"]) for f in result["findings"] if f["severity"] == "blocks"]
    check(blockers == [("renamed-user", user, DOMAIN)], result)
    raises("domain purge", move, b, "sister.example", "a")
    a.ctl("domain", "purge", DOMAIN, "--yes")
    wait_state(a, "away")
    check(("delivered", "a user of a moved domain") in traced(a, "sender@remote.example"), traced(a, "sender@remote.example"))
    move(b, "sister.example", "a")
    check(inbox(a, "ann@sister.example")[0] == 1, "the renamed user has lost her mail")


def slow_link_is_reported(t):
    """Every round takes longer than the pause may."""
    a, _, link = pairing.paired_clusters(t, settings=[*SETTINGS, "node.log_level=debug"])
    node = a.nodes[0]
    a.add_users(1, DOMAIN)
    link.alter = lambda portion: time.sleep(0.25) or portion
    move(node, DOMAIN, "b", "--max-pause", "1", "--background")
    wait_for(lambda: "--max-pause" in node.ctl("domain", "move", "status", ok=False).stdout, 180, "the move gives no reason", every=0.2)
    before, found, _ = node.log_text().partition("catching up takes longer")
    rounds = before.count("domain move round")
    check(found and 0 < rounds <= 8, f"the reason is logged after {rounds} rounds")
    link.alter = lambda portion: portion
    move(node, DOMAIN, "b")


def run(t):
    s = Scenario(t)
    for step in (s.former_customer_stays_hidden, s.undo_spares_arrived_mail, s.modseqs_grow_across_restores,
                 s.damaged_copy_is_not_trusted, s.copy_outlasts_the_pairing):
        step()
        t.say(step.__name__.replace("_", " "))
    old_copies(t)
    t.say("old copies")
    if not t.quick:
        slow_link_is_reported(t)
