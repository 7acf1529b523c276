"""While a zone is away, no repeated request succeeds for what one zone has; reading, revoking and backups work."""
import json
import os
import subprocess

from support import s3_memory
from support.api import Api, Problem
from support.cluster import PASSWORD, UNAVAILABLE, check, wait_for
from support.health import wait_readiness
from support.jmap import Jmap, MethodError
from support.mail import Imap
from support.mailctl import ask, outcome
from support.modseq_offset import RECOVERED_MODSEQ, inbox, modseqs_offset
from support.web import origin
from support.zones import ACKNOWLEDGED, DOMAIN, READY, READ_ONLY, Sites, imap_outcome, message, with_message

NEW_DOMAIN = json.dumps({"domain": "new.example"})


def scheduled(client, user):
    """Returns the ids of an Email and of its submission."""
    mailbox = client.call("Mailbox/query", filter={"role": "drafts"})["ids"][0]
    blob = client.upload(message("later", sender=user))["blobId"]
    email = client.call("Email/import", emails={"e": {"blobId": blob, "mailboxIds": {mailbox: True}}})["created"]["e"]["id"]
    envelope = {"mailFrom": {"email": user, "parameters": {"HOLDFOR": "3600"}}, "rcptTo": [{"email": user}]}
    create = {"identityId": client.call("Identity/get")["list"][0]["id"], "emailId": email, "envelope": envelope}
    return email, client.call("EmailSubmission/set", create={"s": create})["created"]["s"]["id"]


class Requests:
    """Requests that change nothing when they are repeated. Each is a function that tells whether it has succeeded."""

    def __init__(self, sites):
        self.node, self.dir, self.all = sites.follower, sites.cluster.dir, {}
        self.owner, self.sender, self.canceler, self.restored = (sites.new_user() for _ in range(4))
        for user in self.owner, self.restored:
            with_message(self.node, user).logout()
        self.node.ctl("backup", "run", f"{self.dir}/backup", "--plain")
        self.expunge(self.restored)
        self.old_email, _ = scheduled(Jmap(self.node, self.sender), self.sender)
        self.token = ask(self.node, "token", "add", "provisioning", "--role", "administrator")["token"]
        _, self.submission = scheduled(Jmap(self.node, self.canceler), self.canceler)

    def expunge(self, user):
        client = Imap(self.node, user)
        client.select("INBOX")
        client.do(r"STORE 1 +FLAGS (\Deleted)")
        client.do("EXPUNGE")
        client.logout()

    def imap(self, command):
        def attempt():
            client = Imap(self.node, self.owner)
            client.select("INBOX")
            return imap_outcome(client, command) == ACKNOWLEDGED
        self.all[command] = attempt

    def jmap(self, user, method, **args):
        def attempt():
            try:
                return bool(Jmap(self.node, user).call(method, **args))
            except MethodError as error:
                check(error.type == "serverUnavailable", error)
                return False
        self.all[f"{method} {args}"] = attempt

    def mailctl(self, *words):
        self.all[" ".join(words)] = lambda: self.node.ctl(*words, ok=False).returncode == 0

    def remote(self, *words):
        cluster = self.node.cluster
        return subprocess.run([f"{cluster.build}/mailctl", "--server", origin(self.node), "--ca-file", cluster.ca, *words],
                              env={**os.environ, "MERLION_TOKEN": self.token}, capture_output=True, timeout=120).returncode == 0

    def file(self, name, content):
        os.makedirs(os.path.dirname(f"{self.dir}/{name}"), exist_ok=True)
        with open(f"{self.dir}/{name}", "wb") as f:
            f.write(content)
        return f.name

    def make(self):
        self.expunge(self.owner)
        for command in "EXPUNGE", "UID EXPUNGE 1", "CLOSE", "UID MOVE 1 Trash", r"UID STORE 1 +FLAGS (\Deleted)":
            self.imap(command)
        email, submission = scheduled(Jmap(self.node, self.sender), self.sender)
        self.jmap(self.sender, "EmailSubmission/query", filter={"emailIds": [email]})
        self.jmap(self.sender, "EmailSubmission/get", ids=[submission])
        self.jmap(self.sender, "Email/set", update={email: {"keywords/$flagged": True}})
        self.jmap(self.sender, "VacationResponse/set", update={"singleton": {"subject": "away"}})
        self.jmap(self.canceler, "EmailSubmission/set", update={self.submission: {"undoStatus": "canceled"}})
        self.jmap(self.canceler, "EmailSubmission/query", filter={"undoStatus": "pending"})
        for part in "cur", "new", "tmp":
            self.file(f"Maildir/{part}/1700000000.{part}", message(part))
        self.mailctl("import", f"{self.dir}/Maildir", "--user", self.sender)
        self.mailctl("backup", "restore", f"{self.dir}/backup", "--user", self.restored)
        self.plans = [("apply", self.file("domains.jsonl", NEW_DOMAIN.encode())),
                      ("user", "import", self.file("users.csv", f"user,name\n{self.owner},Owner\n".encode()))]
        for words in self.plans:
            self.mailctl(*words)
            self.all[f"--server {words}"] = lambda words=words: self.remote(*words)
        self.expect(True, "without the rule")

    def expect(self, success, when):
        wrong = [name for name, attempt in self.all.items() if attempt() != success]
        check(not wrong, f"{when}, these {'fail' if success else 'succeed'}: {wrong}")


def reading_works(sites, requests):
    node, web = sites.follower, Api(sites.follower)
    web.login(sites.user, PASSWORD)
    webmail = Jmap(node, web=web)
    check(webmail.call("Mailbox/get")["list"] and webmail.call("Identity/get")["list"], "a first JMAP request lists nothing")
    check(webmail.call("Email/get", ids=webmail.call("Email/query")["ids"])["list"][0]["preview"], "webmail shows no mail")
    found = Jmap(node, requests.sender).call("EmailSubmission/query", filter={"emailIds": [requests.old_email]})
    check(found["ids"], "a submission that both zones have is not listed")
    reader = Imap(node, sites.user)
    reader.select("INBOX")
    reader.do("FETCH 1 BODY[]")
    check(imap_outcome(reader, "CLOSE") == ACKNOWLEDGED, "a reader cannot close a mailbox")
    for words in ("export",), ("undelete", "list", requests.owner), ("user", "forward", sites.user):
        node.ctl(*words)
    check(outcome(node, "trace", sites.user)["steps"], "the trace lacks the records of the nodes that are left")


def dry_runs_work(requests):
    for words in requests.plans:
        check(ask(requests.node, *words, "--dry-run")["to_make"] == 0, f"{words} has changes left")
        check(requests.remote(*words, "--dry-run"), f"a dry run of {words} fails with --server")
    api = Api(requests.node, requests.token, strict=True)
    check(api.call("apply", text=NEW_DOMAIN, dry_run=True)["one_zone"], "the plan does not say that it is unconfirmed")
    check("second zone" in str(api.refused("apply", text=NEW_DOMAIN)), "the API gives another reason")


def account_is_stolen(sites):
    node, user = sites.leader, sites.new_user()
    for name in "phone", "tablet", "laptop":
        node.ctl("user", "app-password", "add", user, name)
    node.ctl("role", "grant", user, "auditor")
    node.ctl("share", "add", user, sites.user)
    node.ctl("user", "forward", user, "thief@far.example")
    scheduled(Jmap(node, user), user)
    check("one_zone" not in ask(sites.follower, "user", "app-password", "remove", user, "laptop"), "a warning with both zones")
    return user, Api(node, ask(node, "token", "add", "leaked", "--role", "auditor")["token"])


def revoking_works(sites, user, thief):
    node = sites.follower
    thief.call("user list")
    for words in (("token", "remove", "leaked"), ("user", "app-password", "remove", user, "phone"), ("role", "revoke", user),
                  ("user", "passwd", user, "--password-stdin"), ("user", "credentials", "revoke", user), ("user", "lock", user),
                  ("share", "remove", user, sites.user), ("user", "hold", user), ("user", "app-password", "policy", user, "required"),
                  ("user", "secure", user), ("domain", "suspend", DOMAIN), ("domain", "resume", DOMAIN)):
        result = json.loads(node.ctl("--json", "--yes", *words, text="quite another passphrase\n").stdout)
        check(result.get("one_zone") and "one zone only" in result["notes"][-1], f"{words} does not warn: {result}")
    check(not ask(node, "user", "app-password", "list", user)["app_passwords"], "an app password remains")
    check("thief" not in node.ctl("user", "forward", user).stdout, "the forward remains")
    try:
        check(not thief.call("user list"), "a revoked token works")
    except Problem as problem:
        check(problem.status == 401, problem)
    for words in ("token", "add", "new", "--role", "auditor"), ("user", "app-password", "add", user, "new"):
        check(node.ctl(*words, ok=False).returncode == UNAVAILABLE, f"{words} does not need two zones")


def backups_work(sites):
    sites.follower.ctl("backup", "run", f"{sites.cluster.dir}/during", "--plain")
    point = ask(sites.follower, "backup", "run")["point"]
    check(point in sites.leader.ctl("--json", "backup", "bucket").stdout, "the backup is not recorded")


def outage(t, bucket_url):
    sites = Sites(t)
    modseqs_offset(t, sites.cluster)  # the rule compares MODSEQs with log indexes
    sites.spread()
    sites.set("backup.every_hours", "0")
    sites.leader.ctl("storage", "key", "export")
    sites.leader.ctl("backup", "set", "--endpoint", bucket_url, "--region", "here", "--bucket", "backup", "--access-key", "key",
                     text="secret\n")
    sites.require_two()
    check(sites.deliver() == ACKNOWLEDGED, "mail is refused with both zones")
    check(inbox(sites.leader, sites.user)[1] > RECOVERED_MODSEQ, "the MODSEQs have no offset")
    requests, stolen = Requests(sites), account_is_stolen(sites)
    sites.cut()
    wait_readiness(sites.a, READ_ONLY)
    # This leaves the same state as first attempts that time out just after the cut, and does not depend on timing.
    sites.set("acknowledge.zones", "1")
    wait_readiness(sites.a, READY)
    requests.make()
    sites.set("acknowledge.zones", "2")
    wait_readiness(sites.a, READ_ONLY)
    requests.expect(False, "with their changes in one zone")
    t.say(f"none of {len(requests.all)} repeated requests succeeds")
    for node in sites.a:
        node.kill()
    for node in sites.a:
        node.start()
    wait_for(lambda: all(sites.zones(node)["away"] for node in sites.a), 60, "zone B is not reported as away", every=0.3)
    wait_readiness(sites.a, READ_ONLY)
    reading_works(sites, requests)
    dry_runs_work(requests)
    revoking_works(sites, *stolen)
    backups_work(sites)
    t.say("reading, revoking and backups work, also after a restart of the remaining zone")
    sites.reconnect()
    wait_readiness(sites.a, READY)
    requests.expect(True, "with both zones")
    sites.cluster.verify()


def run(t):
    with s3_memory.endpoint() as url:
        outage(t, url)
