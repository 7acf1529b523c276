"""A migration as a job of the cluster: a firm moves in from each provider, with throttling, expiring tokens and a killed leader."""
import imaplib
import json
import poplib
import threading

from support.api import Api
from support.cluster import PASSWORD, check, wait_for
from support.faulty_imap import text_of
from support.health import side_by_side, wait_no_problem, wait_problem
from support.mail import Smtp
from support.mail_import import run_import, write_maildir
from support.providers import GoogleWorkspace, Microsoft365, snapshot
from support.sink import Sink
from support.smtp import send

MESSAGES, OLD_SERVER = 12, "127.0.0.2"


class Firm:
    def __init__(self, t, node, domain, provider, count):
        self.node, self.domain, self.provider, self.old = node, domain, provider, Sink(address=OLD_SERVER)
        t.cleanups += [provider.stop, self.old.end]
        self.users = [f"u{n}@{domain}" for n in range(count)]
        self.seconds = 120 + 3 * count
        self.gate = threading.Event()
        t.cleanups.append(self.gate.set)
        node.ctl("domain", "add", domain)
        node.ctl("domain", "old-server", domain, f"{OLD_SERVER}:{self.old.port}")
        node.ctl("settings", "add", "check.trusted", OLD_SERVER)
        for user in self.users:
            provider.populate(user, MESSAGES)

    def add(self, *users):
        for user in users:
            self.node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")

    def do(self, verb, *words, ok=True, credentials=None):
        words += (self.provider.url, "--oauth-file", "-") if credentials else ()
        words += ("--yes",) if verb in ("cutover", "finish", "cancel") else ()
        r = self.node.ctl("--json", "migration", verb, self.domain, *words, ok=False, text=json.dumps(credentials), timeout=self.seconds)
        check(ok in (None, r.returncode == 0), f"{verb} {self.domain} {words}: {r.returncode} {r.stdout[:2500]} {r.stderr}")
        return json.loads(r.stdout or r.stderr)

    def row(self, user):
        return self.do("status", "--user", user, ok=None)["users"][0]

    def wait(self, user, condition, text):
        wait_for(lambda: condition(self.row(user)), self.seconds, f"{user}: {text}", every=0.5)

    def stored(self, user):
        with imaplib.IMAP4_SSL(self.node.host, self.node.port["imaps"]) as client:
            client.login(user, PASSWORD)
            return snapshot(client)

    def send(self, user, source=None):
        send(Smtp(self.node, source=source), "pat@far.example", [user],
             b"From: pat@far.example\r\nSubject: for %s\r\n\r\nby SMTP\r\n" % user.encode())

    def start(self):
        """The first user exists already, and stalls in the middle of the copy. The others join by being added."""
        first, second = self.users[:2]
        self.add(first)
        self.node.ctl("user", "quota", first, "100", "--yes")
        row = self.do("check", credentials=self.provider.credentials(), ok=False)["users"][0]
        check((row["error_code"], row["fits"], row["delivery"]) == ("quota", False, "here"), f"{row}")
        self.node.ctl("user", "quota", first, "1G", "--yes")
        self.add(*self.users[1:])
        self.do("check", "--user", first)
        self.send(second)
        check(not self.stored(first) and not self.stored(second), "a check has copied mail, or a new account took over delivery")
        self.provider.on_download = lambda account, _: account.address == first and account.requests > 9 and self.gate.wait()
        self.do("start")
        self.send(first)
        wait_for(lambda: len(self.old.arrivals) == 2, 60, "the old server does not get the mail")
        self.wait(first, lambda r: r["running"] and r["left_ms"] and 0 < r["done"] < r["found"], "no progress is shown")
        check("first copy" in self.do("cutover", "--all", ok=False)["error"], "an early cutover is not refused")

    def cut_over(self):
        first, second, third = self.users[:3]
        self.gate.set()
        wait_for(lambda: self.do("status", ok=None).get("copied") == len(self.users), self.seconds, "the copy does not end", every=1)
        check(sorted(row["user"] for row in self.do("status", ok=None)["users"]) == sorted(self.users), "the status lacks users")
        for user in self.users:
            self.provider.churn(user)
        row = self.do("report", "--user", first, ok=False)["users"][0]
        check(row["equal"] is False and row["missing"] > 0, f"the report hides differences: {row}")
        row = self.do("cutover", "--user", first, ok=False)["users"][0]  # the churn has emptied Trash
        check(row["error_code"] == "differences" and row["details"], f"{row}")
        self.node.ctl("alias", "add", f"team@{self.domain}", first, second)
        self.do("cutover", "--group", f"team@{self.domain}", "--allow-deletions")
        check([self.row(user)["delivery"] for user in (second, third)] == ["here", "old"], "the group is not cut over alone")
        check("not cut over" in self.do("finish", ok=False)["error"], "an early finish is not refused")
        self.do("cutover", "--all", "--allow-deletions")
        self.do("report", "--group", f"team@{self.domain}")

    def finish(self):
        self.provider.add(self.users[0], "INBOX")
        self.do("finish")
        check(self.do("status", ok=False)["code"] == "notfound", "the job remains")
        for user in self.users:
            check(self.stored(user) == self.provider.expected(user), f"the mail of {user} differs")
        self.send(self.users[0])
        check("by SMTP" in str(self.stored(self.users[0])), "mail is not delivered here")
        check(self.provider.throttled and self.provider.expired and not self.provider.violations, f"{self.provider.violations}")


def refusals(firm):
    """Ends with wrong credentials in place."""
    firm.add(*firm.users)
    api = Api.with_token(firm.node, "--role", "domain-administrator", "--domain", firm.domain, strict=True)
    source = {"domain": firm.domain, "from": firm.provider.url, "oauth": json.dumps(firm.provider.credentials())}
    codes = {row["error_code"] for row in api.call("migration check", **source)["users"]}
    check(codes == {"private"} and not firm.provider.tokens, f"a domain administrator reaches a private address: {codes}")
    for wrong in {"from": "Maildir"}, {"oauth": "{}"}, {"login": "master"}, {"rename": ["Sent"]}, {"interval": 0}, \
            {"uidl": "%u%f"}, {"uidl": "%v"}:
        check(api.refused("migration start", **{**source, **wrong}).status == 422, f"{wrong} is accepted")
    check(api.refused("migration start", domain=firm.domain, insecure=True).status == 422, "a source changes without its credentials")
    firm.node.ctl("role", "grant", firm.users[0], "administrator")
    check(api.refused("migration start", **source).status == 403, "a domain administrator fills an administrator's account")
    wrong = {**firm.provider.credentials(), "client_secret": "wrong"}
    check("AADSTS7000215" in firm.do("start", credentials=wrong, ok=False)["error"], "a wrong secret is not explained")
    firm.provider.SECRET = "revoked"
    firm.do("start", "--interval", "1", credentials=firm.provider.credentials())
    for verb in "start", "check":
        firm.do(verb, credentials=wrong, ok=False)
    firm.node.ctl("user", "quota", firm.users[3], "100", "--yes")
    said = firm.do("check", "--exclude", "Archive", credentials=firm.provider.credentials(), ok=False)
    check("quota" in said["error"], f"a check that fails replaces the source: {said}")
    firm.node.ctl("user", "quota", firm.users[3], "1G", "--yes")
    firm.do("start")  # with the stored secret
    firm.provider.SECRET = Microsoft365.SECRET
    firm.do("start", ok=False)
    firm.do("start", "--delivery", "old")


def reused_addresses(firm, renamed, removed):
    firm.node.ctl("alias", "remove", renamed, "--yes")
    firm.add(renamed, removed)
    check(firm.do("start")["total"] == 2, "a new user gets the mail of the address's previous owner")
    firm.send(f"new@{firm.domain}")
    wait_for(lambda: len(firm.old.arrivals) == 2, 60, "the old server no longer gets the renamed user's mail")
    check("renamed" in firm.do("start", "--user", renamed, ok=False)["error"], "two users have one source")
    firm.do("cancel", "--user", renamed)
    check(f"{removed} is not in" in firm.do("cutover", "--all", ok=False)["error"], "a cutover of all users omits one")
    firm.do("start", "--user", removed)
    wait_for(lambda: firm.do("status", ok=None).get("copied") == 3, firm.seconds, "the named user is not copied", every=0.5)
    firm.do("cutover", "--all")


def changes(firm):
    kept, renamed, removed, canceled = firm.users
    wait_problem(firm.node, "migration-failing", firm.seconds)
    check(firm.row(kept)["error_code"] == "login", f"{firm.row(kept)}")
    new = f"new@{firm.domain}"
    firm.node.ctl("user", "rename", renamed, new, "--yes")
    firm.node.ctl("user", "remove", removed, "--yes")
    firm.do("cancel", "--user", canceled)
    check(firm.do("start", credentials=firm.provider.credentials())["total"] == 2, "users who have left are still migrated")
    wait_no_problem(firm.node, "migration-failing")
    firm.wait(new, lambda row: row["state"] == "in-step", "not copied")
    firm.provider.add(renamed, "INBOX")
    wait_for(lambda: firm.stored(new) == firm.provider.expected(renamed), firm.seconds, "not kept in step", every=0.5)
    firm.send(new)
    wait_for(firm.old.count, 60, "the old server does not get a renamed user's mail")
    check(firm.old.arrivals[0].recipients == [renamed], f"{firm.old.arrivals[0].recipients}")
    firm.send(kept, OLD_SERVER)
    check("by SMTP" in str(firm.stored(kept)), "mail that the old server forwards is not delivered here")
    reused_addresses(firm, renamed, removed)
    with imaplib.IMAP4_SSL(firm.node.host, firm.node.port["imaps"]) as client:
        client.login(new, PASSWORD)
        client.select()
        client.store("1:2", "+FLAGS", "\\Deleted")
        client.expunge()
    check(firm.do("report", "--user", new)["users"][0]["changed_here"] == 2, "the report hides mail that was deleted here")
    firm.do("check", firm.provider.url.replace("//", f"//{kept}:{Microsoft365.SECRET}@"), "--password-stdin", ok=False)
    firm.node.ctl("settings", "set", "queue.routes", f"* user=us pass={Microsoft365.SECRET}", ok=False)
    audit = firm.node.ctl("--json", "audit").stdout
    shown = audit + firm.node.ctl("export").stdout + json.dumps(firm.do("status", ok=None)) + firm.node.log_text()
    check("migration start" in audit and Microsoft365.SECRET[:7] not in shown, "the command is not audited, or the secret is shown")
    firm.do("cancel")
    check("give the source" in firm.do("start", ok=False)["error"], "the credentials remain")
    check(firm.do("check", "--background", credentials=firm.provider.credentials())["total"] == 5, "a new job leaves users out")
    firm.do("cancel")


def master_password(source):
    """Over TLS, from another domain of the same cluster, and across a rename of the domain."""
    node, user = source.node, source.users[1]
    node.ctl("domain", "add", "before.example")
    source.add("u1@before.example")
    node.ctl("migration", "check", "before.example", f"imaps://localhost:{node.port['imaps']}", "--insecure",
             "--login", f"%n@{source.domain}", "--exclude", "Sent*", "--rename", "Archive=Old", "--uidl", "UID%u",
             "--password-stdin", text=PASSWORD + "\n")
    source.add("u2@before.example")
    api = Api.with_token(node, "--role", "domain-administrator", "--domain", "before.example")
    check(api.refused("migration start", domain="before.example").status == 403, "a domain administrator picks a mailbox at the source")
    node.ctl("domain", "rename", "before.example", "after.example", "--yes")
    node.ctl("migration", "start", "after.example", "--user", "u1@after.example")
    wanted = {name.replace("Archive", "Old"): mail for name, mail in source.stored(user).items() if name != "Sent Items"}
    wait_for(lambda: source.stored("u1@after.example") == wanted, source.seconds, "the mail is not copied", every=1)
    check(not source.stored("u2@after.example"), "a user who was not named is copied")
    pop = poplib.POP3_SSL(node.host, node.port["pop3s"])
    pop.user("u1@after.example")
    pop.pass_(PASSWORD)
    uidls = pop.uidl()[1]
    pop.quit()
    check(uidls and all(b" UID" in line for line in uidls), f"the job ignores --uidl: {uidls}")


def uploads_to_empty_sources(t, node):
    """Mail with an old date reaches the source after the cutover. One user also has mail from a Maildir."""
    firm = Firm(t, node, "empty.example", Microsoft365(), 0)
    counts = {f"bare@{firm.domain}": 1, f"mixed@{firm.domain}": 2}
    firm.add(*counts)
    path = t.folder("earlier") + "/Maildir"
    write_maildir(path, {1: text_of(1)}, 5)
    run_import(node, path, f"mixed@{firm.domain}", status=0, messages=1)
    for user in counts:
        firm.provider.account(user)
    firm.do("start", "--exclude", "*", credentials=firm.provider.credentials())  # even an empty folder would leave a message map
    wait_for(lambda: firm.do("status", ok=None).get("copied") == len(counts), firm.seconds, "the copy does not end", every=0.5)
    firm.do("cutover", "--all")
    for user in counts:
        firm.provider.add(user, "INBOX").time = 1700000000
    firm.do("start", credentials=firm.provider.credentials())
    firm.do("finish")
    found = {user: len(firm.stored(user).get("INBOX", [])) for user in counts}
    check(found == counts, f"uploaded mail is left behind: {found}")


def daily_limit(firm):
    user = firm.users[0]
    firm.provider.accounts[user].bytes_today = firm.provider.daily_bytes
    firm.do("report", "--user", user, ok=False)
    check(firm.row(user)["state"] == "paused" and firm.do("status")["failed"] == 0, f"{firm.row(user)}")
    firm.provider.new_day()


def run(t):
    cluster = t.cluster(settings=["limits.password_cost=1"])
    node, count = cluster.follower(), 3 if t.quick else 300
    troubled = Firm(t, node, "troubled.example", Microsoft365(), 4)
    refusals(troubled)
    firms = [Firm(t, node, domain, kind(throttle_every=9, token_downloads=7), count)
             for domain, kind in (("microsoft.example", Microsoft365), ("google.example", GoogleWorkspace))]
    side_by_side(*(firm.start for firm in firms))
    leader = cluster.leader()
    leader.kill()
    for firm in troubled, *firms:
        firm.node = next(other for other in cluster.nodes if other is not leader)
    t.say("killed the leader during the copy")
    side_by_side(*(firm.cut_over for firm in firms))
    leader.start()
    cluster.leader()
    daily_limit(firms[1])
    side_by_side(lambda: changes(troubled), lambda: master_password(firms[0]), lambda: uploads_to_empty_sources(t, troubled.node),
                 *(firm.finish for firm in firms))
    cluster.verify()
    t.say(f"moved {count} users from each provider")
