"""The manual's recipes for renaming a user, a domain alias, and renaming a domain while the leader is killed.
python3-dkim verifies the signatures."""
import json
import os
import shlex
import subprocess
import threading

from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap, ImapNo, Refused, Smtp, Uncertain, until
from support.mailctl import ask
from support.sieve_world import DOMAIN, World
from support.signatures import publish
from support.smtp import send
from support.submit import Submit, message

ALIAS, NEW, OTHER = "example.net", "example.com", "other.example"
USERS, ALIASES = 300, 6000


def refused(w, code, part, *words):
    r = w.ctl(*words, ok=False, text=PASSWORD + "\n")
    check(r.returncode == code and part in r.stderr, f"{words}: exit {r.returncode}: {r.stderr}")


def is_unknown(w, address):
    try:
        w.send("unknown", address)
    except Refused as e:
        return str(e).startswith("5")
    return False


def logs_in(node, user):
    try:
        Imap(node, user).logout()
    except ImapNo:
        return False
    return True


def keys_publish(w, domain):
    publish(w.dns, ask(w, "domain", "dns", domain)["records"], "._domainkey.")


def signer_of(w, login, sender):
    recipient = f"for-{len(w.remote.arrivals)}@far.example"
    send(Submit(w.node, login), sender, [recipient], message("signed", sender, recipient))
    arrival, = w.sent(recipient)
    return w.signer(arrival.data)


def script_put(w, owner, role, text):
    w.ctl("apply", "-", text=json.dumps({"script": "rules", "owner": owner, "role": role, "text": 'require "fileinto"; ' + text}))


def user_rename(w):
    ann, bob = w.user("ann"), w.user("bob")
    script_put(w, ann, "active", 'if header :is "subject" "filed" { fileinto "Archive"; }')
    lee, journal = f"lee@{OTHER}", w.user("journal")
    script_put(w, w.user("cy"), "active", f'if false {{ redirect "{ann}"; }}')
    w.ctl("domain", "add", OTHER)
    w.ctl("domain", "add", DOMAIN, "--catch-all", ann)
    w.ctl("alias", "add", f"sales@{DOMAIN}", ann)
    w.ctl("alias", "add", f"staff@{OTHER}", bob, "--senders", "members", ann, "--send-as", ann)
    w.ctl("user", "forward", bob, ann, "--keep")
    w.ctl("share", "add", ann, bob)
    w.ctl("user", "hold", ann)
    w.send("before", ann)
    w.set("journal.to", journal)
    w.set("journal.of", DOMAIN)
    backup = os.path.join(w.cluster.dir, "backup")
    w.ctl("backup", "run", backup, "--plain")
    session = Imap(w.cluster.nodes[1], ann)
    before = session.fetch_all("INBOX")

    w.set("relay.senders", ann)
    w.set("relay.networks", f"192.0.2.1 senders={ann.upper()},x{ann},{ann.replace('@', '+scan@')} rate=5")
    done = ask(w, "user", "rename", ann, lee, "--no-alias")
    relay = [ask(w, "settings", "get", name)["value"] for name in ("relay.senders", "relay.networks")]
    check(relay == [lee, f"192.0.2.1 senders={lee},x{ann},{lee.replace('@', '+scan@')} rate=5"],
          f"the relay senders do not follow: {relay}")
    w.set("relay.networks", "")
    w.set("relay.senders", "")
    check(done["remaining"] == [{"kind": "script", "name": f"rules of cy@{DOMAIN}"}], str(done))
    staff, = ask(w, "alias", "list", OTHER)["aliases"]
    check((staff["senders"], staff["send_as"]) == (["members", lee], [lee]), str(staff))
    wait_for(lambda: not ask(w, "session", "list", lee)["sessions"], 30, "the session with the old address stays open")
    session.close()
    session = Imap(w.node, lee)
    check(session.fetch_all("INBOX") == before, "mail or UIDs have changed")
    session.logout()
    check(not logs_in(w.node, ann) and ask(w, "user", "show", lee)["held"], "the old name logs in, or the hold is gone")
    member = Imap(w.node, bob)
    check(member.select(f"Shared/{lee}/INBOX")["exists"] == 1, "the share is gone")
    member.logout()
    w.send("filed", lee)
    check(len(w.messages(journal)) == 1, "the user has escaped the journal")
    w.set("journal.to", "")
    for name, to in ("list", "sales"), ("catch-all", "nobody"), ("forward", "bob"):
        w.send(name, f"{to}@{DOMAIN}")
    w.has(lee, ["before", "list", "catch-all", "forward"])
    w.has(lee, ["filed"], "Archive")
    restored = ask(w, "backup", "restore", backup, "--user", lee)
    check(restored["present"] == 1 and not restored["account_made"], f"the backup does not know the renamed user: {restored}")

    w.ctl("domain", "add", DOMAIN, "--catch-all", "none")
    check(is_unknown(w, ann), "the declined alias exists")
    refused(w, 5, "another user", "user", "rename", lee, bob)
    refused(w, 3, "no such domain", "user", "rename", lee, "lee@far.example")
    w.ctl("user", "rename", lee, ann)
    w.ctl("user", "rename", ann, lee)
    w.ctl("user", "rename", lee, ann)
    w.send("back", lee)
    check(len(w.messages(ann)) == 5, "mail to the old address is lost")
    check("user rename" in w.ctl("audit", lee).stdout, "no audit record")
    for terms in (["rename"], ["user rename"], ["user", "rename", lee]):
        found = [row["command"] for row in ask(w, "audit", *terms)["commands"]]
        check(found and all(command.startswith("user rename") for command in found), f"audit {terms}: {found}")


def domain_alias(w):
    dee = w.user("dee")
    w.ctl("user", "vacation", dee, "--text", "Away.")
    w.ctl("domain", "alias", "add", ALIAS.upper(), DOMAIN)
    keys_publish(w, ALIAS)
    check(ask(w, "domain", "alias", "list")["aliases"] == [{"name": ALIAS, "domain": DOMAIN, "state": "active"}], "not listed")
    check((ALIAS, DOMAIN) in [(d["name"], d["alias_of"]) for d in ask(w, "domain", "list")["domains"]], "not in domain list")
    checked = json.loads(w.ctl("domain", "check", ALIAS, "--json", ok=False).stdout)["records"]
    check([r["state"] for r in checked if "._domainkey." in r["name"]] == ["right"] * 2, f"domain check: {checked}")
    w.send("second", f"dee+tag@{ALIAS}", signed=True)
    w.has(f"dee@{ALIAS}", ["second"])
    check(len(w.sent("sam@far.example")) == 1, "no vacation reply for the address at the alias")
    check(signer_of(w, dee, f"dee@{ALIAS}") == ALIAS, "not signed for the alias")
    refused(w, 5, "is an alias", "user", "add", f"new@{ALIAS}", "--password-stdin")
    refused(w, 5, "is an alias", "user", "remove", f"dee@{ALIAS}", "--yes")
    refused(w, 5, "is an alias", "domain", "alias", "add", "chain.example", ALIAS)
    refused(w, 2, "domain alias", "settings", "set", "journal.of", ALIAS)
    refused(w, 2, "requires a subcommand", "domain", "alias")

    w.ctl("alias", "add", f"desk@{OTHER}", f"dee@{ALIAS}")
    exported = w.ctl("export").stdout
    removed = ask(w, "domain", "alias", "remove", ALIAS, "--yes")
    check(removed["remaining"] == [] and dee in w.ctl("alias", "show", f"desk@{OTHER}").stdout, str(removed))
    check(is_unknown(w, f"dee@{ALIAS}"), "mail for the removed alias is accepted")
    w.ctl("apply", "-", text=exported)
    check(w.ctl("export").stdout == exported, "apply does not restore the alias")


class Traffic(threading.Thread):
    """Delivers to and logs in with both spellings. A permanent refusal is an error."""

    def __init__(self, node, domains):
        super().__init__(daemon=True)
        self.node, self.domains, self.stop, self.error, self.sent = node, domains, threading.Event(), None, []

    def deliver(self, name, to):
        s = Smtp(self.node, "lmtp")
        try:
            s.send("sam@far.example", [to], message(name, "sam@far.example", to))
        except Refused as e:
            check(not str(e).startswith("5"), f"{to}: {e}")
            raise
        finally:
            s.close()

    def login(self, user):
        try:
            Imap(self.node, user).logout()
        except ImapNo as e:
            check("AUTHENTICATIONFAILED" not in str(e), f"{user}: {e}")
            raise

    def run(self):
        try:
            while not self.stop.is_set():
                for domain in self.domains:
                    name = f"during-{len(self.sent)}"
                    until(lambda: self.deliver(name, f"u{USERS - 1}@{domain}"), 60, errors=(OSError, Refused, Uncertain))
                    self.sent.append(name)
                    until(lambda: self.login(f"u{USERS - 1}@{domain}"), 60)
        except Exception as e:  # reported by the main thread
            self.error = e


def is_renaming(node):
    return '"renaming"' in node.ctl("domain", "alias", "list", "--json").stdout


def interrupted_rename(w, old, new):
    """Returns whether the next leader had anything left to do, and what was delivered meanwhile."""
    leader, survivor = w.cluster.leader(), w.cluster.follower()
    others = [n for n in w.cluster.nodes if n is not leader]
    completed = sum(n.log_text().count("domain rename complete") for n in others)
    command = [os.path.join(w.cluster.build, "mailctl"), "--socket", leader.admin, "domain", "rename", old, new]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as mailctl:
        wait_for(lambda: is_renaming(leader) or mailctl.poll() is not None, 60, "the rename does not begin", every=0.01)
        traffic = Traffic(survivor, (old, new))
        traffic.start()
        leader.kill()
    w.cluster.leader(asked=survivor)
    wait_for(lambda: not is_renaming(survivor) and len(traffic.sent) > 3 or traffic.error, 60, "the rename is not completed")
    traffic.stop.set()
    traffic.join()
    check(not traffic.error, str(traffic.error))
    leader.start()
    w.cluster.wait_well()
    return sum(n.log_text().count("domain rename complete") for n in others) > completed, traffic.sent


def domain_rename(w):
    password_hash = next(line["hash"] for line in map(json.loads, w.ctl("export", "--hashes").stdout.splitlines()) if "hash" in line)
    lines = [{"user": f"u{i}@{DOMAIN}", "hash": password_hash} for i in range(USERS)]
    lines += [{"alias": f"a{i}@{DOMAIN}", "targets": [f"u{i % USERS}@{DOMAIN}"]} for i in range(ALIASES)]
    script_put(w, DOMAIN, "before", 'if header :is "subject" "policy" { fileinto "Junk"; stop; }')
    w.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
    w.ctl("domain", "add", DOMAIN, "--catch-all", f"u0@{DOMAIN}")
    backup = os.path.join(w.cluster.dir, "before-domain-rename")
    w.ctl("backup", "run", backup, "--plain")
    sent = set()
    for _ in range(3):
        resumed, names = interrupted_rename(w, DOMAIN, NEW)
        sent.update(names)
        if resumed:
            break
        w.ctl("domain", "rename", NEW, DOMAIN)
    check(resumed, "each rename was complete before the leader was killed")
    check(len(w.messages(f"u{USERS - 1}@{NEW}")) >= len(sent), "mail is lost")
    check(len(ask(w, "user", "list", NEW)["users"]) > USERS and not ask(w, "user", "list", DOMAIN)["users"], "users are left behind")
    check(f"@{DOMAIN}\"]" not in w.ctl("export").stdout, "a target has the old name")
    check({a["name"] for a in ask(w, "domain", "alias", "list", NEW)["aliases"]} == {ALIAS, DOMAIN}, "the domain aliases")
    check(ask(w, "domain", "rename", DOMAIN, NEW)["alias"], "repeating a complete rename")
    w.send("policy", f"nobody@{DOMAIN}")
    w.has(f"u0@{NEW}", ["policy"], "Junk")
    w.ctl("user", "remove", f"u2@{NEW}", "--yes")
    for made in True, False:
        check(ask(w, "backup", "restore", backup, "--user", f"u2@{NEW}", "--into-new-account")["account_made"] == made,
              "restore by the domain's new name")
    check(ask(w, "user", "show", f"u2@{NEW}")["address"] == f"u2@{NEW}", "the restored user has the old domain")
    keys_publish(w, NEW)
    for domain in NEW, DOMAIN:
        check(signer_of(w, f"u1@{DOMAIN}", f"a1@{domain}") == domain, f"not signed for {domain}")

    purged = ask(w, "mail", "purge", "--domain", DOMAIN, "--subject", "policy", "--yes")
    check(purged["purged"] == 1, f"--domain with a domain alias: {purged}")
    w.ctl("domain", "old-server", NEW, "127.0.0.1:1")
    refused(w, 5, "old server", "domain", "rename", NEW, ALIAS)
    w.ctl("domain", "old-server", NEW, "none")
    done = ask(w, "domain", "rename", NEW, ALIAS, "--no-alias")
    check(ask(w, *shlex.split(purged["undo"])[1:])["restored"] == 1, "the undo command after a rename")
    refused(w, 3, "renamed", "mail", "search", "--domain", NEW)
    check(not done["alias"] and is_unknown(w, f"u1@{NEW}") and logs_in(w.node, f"u1@{DOMAIN}"), str(done))
    check(ask(w, "user", "show", f"u1@{ALIAS}")["address"] == f"u1@{ALIAS}", "mailctl did not wait")
    refused(w, 5, "another domain", "domain", "rename", ALIAS, OTHER)
    w.ctl("domain", "add", "empty.example", "--catch-all", f"u1@{ALIAS}")
    w.ctl("alias", "add", f"left@{OTHER}", "someone@empty.example")
    said = w.ctl("domain", "remove", "empty.example", "--preview").stdout
    check(f"1 reference (left@{OTHER})" in said, said)
    said = w.ctl("domain", "remove", "empty.example", "--yes").stdout
    check(f"alias left@{OTHER} no longer points into this domain (someone@empty.example)" in said, said)
    w.cluster.verify()


def run(t):
    w = World(t)
    for part in (user_rename, domain_alias, domain_rename):
        part(w)
        t.say(part.__name__)
