"""A domain has at most one writer after either of two paired clusters is restored or recovered, and the operator's overrides work."""
import json
import os
import time

from support import dav, pairing
from support.checks import raises
from support.cluster import PASSWORD, check, wait_for
from support.domain_moves import DOMAIN, Gate, owner, wait_state, wait_writable
from support.health import wait_no_problem, wait_problem
from support.ledger import make_message
from support.mail import Imap, Pop3, Smtp
from support.mailboxes import bodies
from support.managesieve import ManageSieve
from support.restore import backup_point, offline

STAYS, ADDED, REMOVED, TWICE = "stays.example", f"added@{DOMAIN}", f"removed@{DOMAIN}", f"twice@{DOMAIN}"


class Scenario:
    def __init__(self, t):
        a, b = (t.cluster(nodes=1, settings=["limits.password_cost=1"]) for _ in range(2))
        self.a, self.b, self.user = a.nodes[0], b.nodes[0], a.add_users(1, DOMAIN)[0]
        a.add_users(1, STAYS)
        self.user_add(REMOVED)
        self.deliver()
        web = dav.Dav(self.a, self.user)
        web.put(web.calendar + "event.ics", dav.event("event")).ok()
        self.a.ctl("sieve", "put", self.user, "old", "-", text="keep;")
        self.unpaired = backup_point(self.a, t.folder("backup-a"))
        self.only_unpaired = backup_point(self.a, t.folder("backup-once"))
        self.link = pairing.pair(a, b)
        self.source, self.target = backup_point(self.a, self.unpaired[0]), backup_point(self.b, t.folder("backup-b"))

    def user_add(self, address, node=None):
        (node or self.a).ctl("user", "add", address, "--password-stdin", text=PASSWORD + "\n")

    def deliver(self, to=None, node=None):
        Smtp(node or self.a).send("sender@remote.example", [to or self.user], make_message(os.urandom(4).hex(), 500))

    def move_ends_sessions(self):
        client = Imap(self.a, self.user)
        self.a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes")
        check(client.response()[0].startswith(b"* BYE"), "the session outlives the switch")
        check(self.user not in self.a.ctl("user", "list").stdout + self.a.ctl("export").stdout, "the retained copy is listed")
        for verb in "show", "lock":
            raises("in the paired cluster b", self.a.ctl, "user", verb, self.user)
        raises("has moved", self.a.ctl, "backup", "restore", *self.source, "--user", self.user)
        raises("cluster b has the domain", self.a.ctl, "domain", "claim", DOMAIN, "--force", "--yes")

    def restored_source_defers_writes(self):
        self.link.cut()
        offline(self.a, "restore", *self.source)
        wait_problem(self.a, "domains-unconfirmed")
        raises("451 4.", self.deliver)
        raises("451 4.", self.deliver, f"added-later@{DOMAIN}")
        imap, pop3, web = Imap(self.a, self.user), Pop3(self.a, self.user), dav.Dav(self.a, self.user)
        raises("[UNAVAILABLE]", imap.append, "INBOX", make_message("late", 500))
        raises("[UNAVAILABLE]", imap.do, "CREATE late")
        check(len(imap.fetch_all("INBOX")[1]) == 1, "the mail cannot be read")
        pop3.do("DELE 1")
        raises("[SYS/TEMP]", pop3.quit)
        raises("serverUnavailable", web.call, "Mailbox/set", create={"m": {"name": "late"}})

    def also_over_dav_and_managesieve(self):
        """A freeze is the same fence, but ends by itself."""
        web, sieve = dav.Dav(self.a, self.user), ManageSieve(self.a, self.user, self.a.cluster.tls)
        event = web.calendar + "event.ics"
        rename = f"<D:propertyupdate><D:set>{dav.prop('D:displayname')}</D:set></D:propertyupdate>"
        for response in (web.put(event, dav.event("event", summary="Late")), web.delete(event),
                         web.put(web.contacts + "late.vcf", dav.card("late", "Late")), web.http("MKCALENDAR", web.calendars + "late/"),
                         web.xml("PROPPATCH", web.calendar, rename)):
            check(response.status == 503, f"HTTP {response.status}: {response.body}")
        for command in b'PUTSCRIPT "late" "keep;"', b'SETACTIVE "old"', b'RENAMESCRIPT "old" "new"', b'DELETESCRIPT "old"':
            reply = sieve.do(command)
            check(reply[:2] == ("NO", "TRYLATER"), f"{command}: {reply}")
        check("Meeting" in web.items(web.calendar)[event] and sieve.script(b"old") == b"keep;", "reading fails")

    def and_then_yields(self):
        self.link.heal()
        wait_writable(self.a, STAYS)
        check(owner(self.a)["state"] == "retained" and owner(self.b)["writable"], f"{owner(self.a)} {owner(self.b)}")

    def recovered_target_keeps_it(self):
        offline(self.b, "recover", "--lead")
        wait_writable(self.b, DOMAIN)

    def restored_target_loses_it(self):
        offline(self.b, "restore", *self.target)
        wait_problem(self.a, "domain-lost")
        raises("451 4.", self.deliver)
        raises("last copy", self.a.ctl, "domain", "purge", DOMAIN, "--yes")
        self.a.ctl("domain", "claim", DOMAIN, "--yes")
        wait_writable(self.a, DOMAIN)
        self.deliver()
        check(len(Imap(self.a, self.user).fetch_all("INBOX")[1]) == 2, "the claimed copy lacks mail")

    def freeze_ends_on_a_silent_link(self):
        flows, gate = self.link.flows, Gate(self.link, lambda: None)
        gate.open_until(lambda: owner(self.a)["state"] == "frozen")
        self.a.ctl("domain", "move", DOMAIN, "--to", "b", "--yes", "--background")
        wait_for(gate.reached.is_set, 90, "the domain is not frozen")
        wait_writable(self.a, DOMAIN)
        gate.open_until(None)
        self.link.flows = flows
        wait_state(self.a, "retained")

    def mistaken_override_is_reported(self):
        self.link.cut()
        offline(self.a, "restore", *self.source)
        self.a.ctl("pair", "confirm", "--yes")
        self.deliver()
        self.link.heal()
        wait_problem(self.b, "domain-doubled")
        pairing.wait_linked(self.a.cluster, "b")
        self.a.ctl("user", "hold", self.user)
        self.a.ctl("domain", "release", DOMAIN, "--yes")
        pairing.wait_linked(self.b.cluster, "a")
        raises("diverged-copy", self.b.ctl, "domain", "move", DOMAIN, "--to", "a", "--yes", "--accept-losses")
        wait_problem(self.a, "domain-copy-kept")
        raises("legal hold", self.a.ctl, "domain", "purge", DOMAIN, "--yes")
        raises("legal hold", self.a.ctl, "domain", "purge", DOMAIN, "--yes", "--force")
        self.a.ctl("domain", "purge", DOMAIN, "--yes", "--force", "--ignore-hold")
        wait_state(self.a, "away")

    def backup_predates_the_pairing(self):
        offline(self.a, "restore", *self.unpaired)
        wait_for(lambda: "pairings differ" in self.a.ctl("status", ok=False).stdout, 60, "the missing pairing is not reported", every=0.2)
        raises("451 4.", self.deliver)
        self.b.ctl("pair", "revoke", "a", "--yes")
        pairing.pair(self.b.cluster, self.a.cluster, ("b", "a"))
        self.and_then_yields()

    def forgotten_pairing_is_reported(self):
        offline(self.a, "restore", *self.only_unpaired, is_paired=False)
        wait_problem(self.b, "pair-rejected")
        check("served twice" in wait_problem(self.a, "pair-unreachable")[0], "the restored cluster gives no warning")
        pairing.pair(self.a.cluster, self.b.cluster)
        wait_no_problem(self.b, "pair-rejected")

    def unmerged_is(self, expected, *merge):
        r = self.b.ctl("--json", *merge, "--user", self.user, ok=False)
        counts = {name.removeprefix("unmerged_"): n for name, n in json.loads(r.stdout).items() if name.startswith("unmerged_") and n}
        check(counts == expected and r.returncode == bool(expected), r)
        return json.loads(r.stdout)

    def diverged_copy_is_merged(self):
        since = "--since", time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(time.time() - 2))
        self.b.ctl("user", "erase", REMOVED, "--yes")
        for user, node in (ADDED, self.a), (TWICE, self.a), (TWICE, self.b):
            self.user_add(user, node)
        users = self.user, ADDED, REMOVED, TWICE
        for user in users:
            self.deliver(user)
        web, imap = dav.Dav(self.a, self.user), Imap(self.a, self.user)
        web.put(web.contacts + "new.vcf", dav.card("new", "New")).ok()
        imap.append("Trash", make_message("deleted", 500))
        for command in "SELECT INBOX", "COPY * Trash", "SELECT Trash", r"STORE 1:* +FLAGS (\Deleted)", "EXPUNGE":
            imap.do(command)
        self.deliver(node=self.b)
        expected = {user: bodies(self.a, user) for user in users}
        expected[self.user] = sorted({*expected[self.user], *bodies(self.b, self.user)})
        early = backup_point(self.a, self.only_unpaired[0])
        self.a.ctl("domain", "release", DOMAIN, "--yes")
        raises("may lack mail", self.a.ctl, "domain", "purge", DOMAIN, "--yes")
        wait_problem(self.a, "domain-copy-kept")
        check(owner(self.a)["purge_ms"] is None, "the copy has a purge time")

        raises("no retained copy", self.b.ctl, "backup", "restore", "--yes", *early, "--retained-domain", DOMAIN)
        merge = "backup", "restore", "--yes", *backup_point(self.a, early[0]), "--retained-domain", DOMAIN.upper()
        raises("at its owner", self.a.ctl, *merge)
        self.unmerged_is({"messages": 1, "items": 1}, *merge, "--since", time.strftime("%Y-%m-%d", time.gmtime(time.time() + 86400)))
        for selection in ("--mailbox", "Trash"), ("--until", "2001-01-01"):
            answer = self.unmerged_is({"messages": 1}, *merge, *selection)
            check("unmerged_items" not in answer and "not compared" in str(answer["notes"]), answer)
        r = self.b.ctl(*merge, *since, ok=False)
        check(r.returncode == 1 and all(f"Skipped {user}" in r.stdout + r.stderr for user in (REMOVED, TWICE)), r)
        check(bodies(self.b, self.user) == expected[self.user], "--since leaves out new mail")
        self.b.ctl("user", "hold", self.user)
        self.unmerged_is({"held_messages": 1}, *merge)
        self.b.ctl("user", "release", self.user, "--yes")
        self.unmerged_is({}, *merge, *since)
        raises("is not a user of", self.b.ctl, *merge, "--user", self.user.replace(DOMAIN, STAYS))
        self.b.ctl(*merge, "--user", REMOVED)
        self.b.ctl(*merge, "--into-new-account")
        self.a.ctl("domain", "purge", DOMAIN, "--yes", "--force")
        wait_no_problem(self.a, "domain-copy-kept")
        check({user: bodies(self.b, user) for user in users} == expected, "the owner lacks mail, or has it twice")
        check(STAYS not in self.b.ctl("user", "list").stdout, "another domain was restored")


def run(t):
    s = Scenario(t)
    for step in (s.move_ends_sessions, s.restored_source_defers_writes, s.also_over_dav_and_managesieve, s.and_then_yields,
                 s.recovered_target_keeps_it, s.restored_target_loses_it, s.freeze_ends_on_a_silent_link,
                 s.mistaken_override_is_reported, s.backup_predates_the_pairing, s.forgotten_pairing_is_reported,
                 s.diverged_copy_is_merged):
        step()
        t.say(step.__name__.replace("_", " "))
