"""Lists what ties a domain to its cluster, moves it there and back, and uses each of its features after both moves."""
import contextlib
import json
import os

import dkim

from support import account_parts
from support.account_parts import BOB, BOSS, DOMAIN
from support.api import Api
from support.cluster import check, wait_for
from support.credentials import Provider
from support.dns import Dns
from support.ldap import Slapd
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.pairing import paired_clusters
from support.signatures import publish
from support.sink import Sink
from support.smtp import rcpt_code
from support.submit import Submit, message
from support.totp import enrolled, totp
from support.users import user_add

ALIAS, OUTSIDER, FAR = "brand.example", "out@stays.example", "far@far.example"
DEE, INFO, GONE = (f"{name}@{DOMAIN}" for name in ("dee", "info", "gone"))
SHARED = f"Shared/{INFO}/INBOX"


def run_all(node, *commands):
    for command in commands:
        node.ctl(*command.split(), "--yes")


def imap(node, user, *password):
    return contextlib.closing(Imap(node, user, *password))


def deliver(node, to, name):
    with contextlib.closing(Smtp(node)) as smtp:
        smtp.send(FAR, [to], message(name, FAR, to))


def findings(node):
    r = node.ctl("domain", "move", "check", DOMAIN, "--to", "b", "--json", ok=False)
    return {(f["severity"], f["kind"], f["subject"]) for f in json.loads(r.stdout)["findings"]}


class Firm:
    def __init__(self, t, node, slapd, dns, sink):
        self.slapd, self.sink, self.dns, self.provider = slapd, sink, dns, Provider(t)
        self.user, *self.leavers = (account_parts.User(node, number, ()) for number in range(3))
        node.ctl("domain", "add", DOMAIN)
        for address in BOB, BOSS, INFO, *(u.address for u in (self.user, *self.leavers)):
            user_add(node, address)
        run_all(node, f"domain alias add {ALIAS} {DOMAIN}", f"domain sign {DOMAIN}", f"domain add {DOMAIN} --catch-all {INFO}",
                f"domain branding {DOMAIN} --company Firm", f"share add {INFO} {BOB} --send-as",
                f"alias add board@{DOMAIN} {BOSS} --senders members")
        publish(dns, ask(node, "domain", "dns", DOMAIN)["records"])
        slapd.add_user("dee", DEE)
        slapd.configure(node, DOMAIN, "--sync-interval", "0", "--server-timeout", "30")
        node.ctl("directory", "sync", DOMAIN)
        node.ctl("oidc", "set", DOMAIN, "--issuer", self.provider.issuer, "--audience", "mail", "--client-id", "merlion",
                 "--client-secret-file", "-", text="secret\n")
        self.token = Api.with_token(node, "--domain", DOMAIN, name="billing").token
        self.app_password = ask(node, "user", "app-password", "add", BOSS, "Phone")["password"]
        self.apps = [(user, enrolled(node, user)) for user in (BOSS, INFO)]
        self.parts_fill(node)
        self.mail_fill(node)

    def parts_fill(self, node):
        for u in self.user, *self.leavers:
            with u.logged_in():
                for part in account_parts.FILLED.values():
                    part.fill(u)
        self.parts, = account_parts.parts_of(node, [self.user])
        for u in self.leavers:
            u.ctl("user leave", "--hand-to", BOB, "--forward", BOSS)

    def mail_fill(self, node):
        node.ctl("sieve", "put", INFO, "once", "-", "--activate", text='require "duplicate"; if duplicate :header "To" { discard; }')
        for name in "one", "two":
            deliver(node, f"{name}@{ALIAS}", name)
        with imap(node, BOB) as bob:
            bob.select(SHARED)
            bob.do(r"STORE 1 +FLAGS (\Seen)")

    def parts_check(self, node):
        account_parts.table_check()
        leaver = self.leavers.pop()
        self.user.node = leaver.node = node
        check(leaver.ctl("user show")["leaver"]["handed_to"] == [BOB], leaver.ctl("user show"))
        leaver.ctl("user reinstate")
        for parts in account_parts.parts_of(node, [self.user, leaver]):
            account_parts.same_parts(leaver, "moved", parts, self.parts)

    def logins_check(self, node):
        Imap(node, BOSS, self.app_password).logout()
        Imap(node, DEE).logout()
        node.ctl("directory", "sync", DOMAIN)
        self.provider.web_login(Api(node), BOB)
        user, app = self.apps.pop()
        totp(node, "verify", user, app.next())

    def mail_check(self, node, moves):
        deliver(node, f"one@{ALIAS}", f"duplicate{moves}")
        deliver(node, f"new{moves}@{ALIAS}", "new")
        check(rcpt_code(node, f"board@{DOMAIN}") == 550, "the list is open to anyone")
        with imap(node, BOB) as bob:
            status = bob.status(SHARED, "MESSAGES UNSEEN")
            check(list(status.values()) == [2 + moves, 1 + moves], status)
        with contextlib.closing(Submit(node, BOB)) as submit:
            submit.send(INFO, [FAR], message(f"signed{moves}", INFO, FAR))
        wait_for(lambda: len(self.sink.arrivals) == moves, 60, "the message is not sent")
        text = self.sink.arrivals[-1].data
        check(dkim.verify(text, dnsfunc=lambda name, timeout=5: "".join(self.dns.records[name.decode().rstrip(".")][0][1:])), text)

    def administration_check(self, node, former):
        api = Api(node, self.token)
        check([d["name"] for d in api.call("domain list")["domains"]] == [ALIAS, DOMAIN], api.call("domain list"))
        check(not Api(former, self.token).call("audit")["commands"], "the token still works on the former owner")
        records = api.call("audit", what=["domain branding"])["commands"]
        check(len(records) == 1 and "Firm" in records[0]["command"], records)
        check(BOSS not in node.ctl("role", "list").stdout, "the administrator of one cluster is that of another")
        r = node.ctl("user", "add", f"eighth@{DOMAIN}", "--password-stdin", text=self.app_password[::-1] + "\n", ok=False)
        check("number of users" in r.stderr, r)


def preflight(a, b, folder):
    check(all(severity == "note" for severity, _, _ in findings(a)), findings(a))
    a.ctl("domain", "add", "stays.example")
    user_add(a, OUTSIDER)
    user_add(a, GONE)
    deliver(a, GONE, "restored")
    run_all(a, f"share add {INFO} {OUTSIDER}", f"role grant {BOSS} administrator", f"role grant {OUTSIDER} helpdesk --domain {DOMAIN}",
            f"alias add both@stays.example bob@{ALIAS}", f"user forward {BOSS} {OUTSIDER}", f"settings set journal.to {BOSS}")
    run_all(b, "settings set deleted.days 3", "expire set cluster Junk 30", "token add billing")
    a.ctl("backup", "run", folder, "--plain")
    run_all(a, f"user erase {GONE}")
    account_parts.interrupt(a, folder, GONE)
    expected = {("loss", "share", INFO), ("loss", "role", BOSS), ("loss", "role", OUTSIDER), ("note", "alias", "both@stays.example"),
                ("note", "forward", BOSS), ("loss", "journal", "cluster"), ("loss", "setting", "journal.to"),
                ("loss", "default", "deleted.days"), ("loss", "default", "expire.Junk"), ("blocks", "token", "billing"),
                ("blocks", "restore", GONE)}
    check(expected <= findings(a), f"not listed: {expected - findings(a)}")
    run_all(b, "token remove billing")
    run_all(a, f"user remove {GONE}", f"domain limit {DOMAIN} --max-users 7")
    a.ctl("settings", "set", "journal.to", "", "--yes")


def run(t):
    dns, sink = Dns({"far.example": [("TXT", "v=spf1 +all")]}), Sink(keep=True)
    t.cleanups += [dns.end, sink.end]
    *clusters, _ = paired_clusters(t, settings=["limits.password_cost=1", f"queue.resolvers={dns.address}"])
    a, b = (cluster.nodes[0] for cluster in clusters)
    for node in a, b:
        node.ctl("settings", "set", "queue.routes", f"* host=[127.0.0.1]:{sink.port} tls=none")
    b.ctl("domain", "add", "there.example")
    user_add(b, "first@there.example")  # shifts the ids
    with Slapd(os.path.join(t.dir, "ldap")) as slapd:
        firm = Firm(t, a, slapd, dns, sink)
        preflight(a, b, os.path.join(t.dir, "backup"))
        for moves, source, target, name in (1, a, b, "b"), (2, b, a, "a"):
            run_all(source, f"domain move {DOMAIN} --to {name} --accept-losses")
            firm.parts_check(target)
            firm.logins_check(target)
            firm.mail_check(target, moves)
            firm.administration_check(target, source)
            with imap(a, OUTSIDER) as outsider:
                check(INFO not in str(outsider.do('LIST "" *')), "the share with another domain has not ended")
            check("stays.example" not in b.ctl("audit", "domain add").stdout, "another domain's audit records were copied")
    for cluster in clusters:
        cluster.verify()
