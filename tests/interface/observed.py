"""The interface entries that only a running cluster shows: exit codes, JSON fields, settings, metrics and HTTP routes.

The commands below are an operator's script, run against nodes on loopback. Each states its exit status, and is
recorded only if it has that status. It also runs against earlier releases, and skips the verbs that they lack."""
import contextlib
import http.client
import imaplib
import json
import pathlib
import re
import shlex
import signal
import smtplib
import socket
import ssl
import subprocess
import tempfile
import time

from declared import each
from support import s3_memory
from support.cluster import free_base
from support.faulty_imap import FaultyImap
from support.ldap import BASE, SERVICE, SERVICE_PASSWORD, Slapd

TIMEOUT_S = 60
PASSWORD = "Quince-medlar-4711"
ANN, BOB = "ann@example.org", "bob@example.org"
MESSAGE = f"From: {ANN}\r\nTo: {BOB}\r\nSubject: Hello\r\nMessage-ID: <1@example.org>\r\n\r\nText\r\n".encode()
LISTENERS = {"imap": "implicit", "submission": "implicit", "lmtp": "none", "web": "implicit"}
PORTS = [*LISTENERS, "http", "peer", "bodies", "closed"]  # bodies is always peer + 1; nothing listens on closed
JSON_TYPES = {dict: "object", list: "array", str: "string", int: "integer", float: "number", bool: "boolean"}
VARIABLE_LABELS = {"le", "version", "destination"}
UNAVAILABLE = 4
AUTODISCOVER = ('<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/outlook/requestschema/2006"><Request>'
                f"<EMailAddress>{ANN}</EMailAddress><AcceptableResponseSchema>"
                "http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a"
                "</AcceptableResponseSchema></Request></Autodiscover>")
WEB_ROUTES = [("mail", "/", None), ("autoconfig", "/mail/config-v1.1.xml", None),
              ("autoconfig", "/.well-known/autoconfig/mail/config-v1.1.xml", None), ("mail", "/mail.mobileconfig", None),
              ("mta-sts", "/.well-known/mta-sts.txt", None), ("autodiscover", "/autodiscover/autodiscover.xml", AUTODISCOVER)]


def poll(attempt, done):
    """The first result of attempt() for which done() is true, or the last one at the timeout."""
    deadline = time.monotonic() + TIMEOUT_S
    while not done(result := attempt()) and time.monotonic() < deadline:
        time.sleep(0.05)
    return result


def parsed(text):
    try:
        return json.loads(text)
    except ValueError:
        return None


def json_fields(value, path=""):
    """Paths as jq writes them. A null field has no type, nor have the items of an array, which may be empty."""
    if path and not path.endswith("[]"):
        yield path if value is None else f"{path} -> {JSON_TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, item in value.items():
            yield from json_fields(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from json_fields(item, path + "[]")


class Node:
    def __init__(self, script, name, base):
        self.name, self.script, self.process = name, script, None
        self.port = {service: base + i for i, service in enumerate(PORTS, 1)}
        self.peer, self.closed = (f"127.0.0.1:{self.port[service]}" for service in ("peer", "closed"))
        self.log = script.dir / f"{name}.log"

    def configure(self, sections="", store_keys=""):
        text = (f"[node]\nname = {self.name}\ndata = {self.script.dir}/{self.name}\nhostname = mail.example.org\nlog_format = json\n"
                f"[peer]\nlisten = {self.peer}\nelection_ms = 10000\n[admin]\nsocket = {self.name}.sock\n"
                f"[http]\nlisten = 127.0.0.1:{self.port['http']}\n[tls]\ncertificate = cert.pem\nkey = key.pem\n"
                f"[queue]\nresolvers = {self.closed}\n{sections}[store]\ndisk_reserve_mb = 1\n{store_keys}")
        for protocol, tls in LISTENERS.items():
            if protocol != "web" or self.script.has_web:
                text += f"[listener {protocol}]\nprotocol = {protocol}\nlisten = 127.0.0.1:{self.port[protocol]}\ntls = {tls}\n"
        (self.script.dir / f"{self.name}.conf").write_text(text)

    def start(self):
        def answers():
            with socket.socket(socket.AF_UNIX) as s:
                return s.connect_ex(f"{self.script.dir}/{self.name}.sock") == 0
        # In its own session a node gets its own share of a busy CPU. It must still die with the test.
        command = ["setpriv", "--pdeathsig", "KILL", self.script.build / "maild", "--config", f"{self.name}.conf"]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, cwd=self.script.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)
        if not poll(answers, lambda ok: ok or self.process.poll() is not None):
            raise SystemExit(f"interface: {self.name} does not start:\n{self.log.read_text()}")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def request(self, path, host=None, body=None):
        """(status, media type, text) from the monitoring port, or with `host` from the web listener."""
        connection = (http.client.HTTPSConnection("127.0.0.1", self.port["web"], timeout=TIMEOUT_S, context=self.script.tls) if host
                      else http.client.HTTPConnection("127.0.0.1", self.port["http"], timeout=TIMEOUT_S))
        with contextlib.closing(connection):
            connection.request("POST" if body else "GET", path, body, {"Host": host} if host else {})
            response = connection.getresponse()
            return response.status, response.headers.get_content_type(), response.read().decode()

    def wait_ready(self):
        status, _, text = poll(lambda: self.request("/readyz"), lambda response: response[0] == 200)
        if status != 200:
            raise SystemExit(f"interface: {self.name} is not ready: {text}")


class Script:
    """Runs commands and collects the entries that they show."""

    def __init__(self, build, directory, declared):
        self.build, self.dir, self.declared = build, directory, declared
        self.entries, self.surprises = set(), []
        self.has_web = self.has("verb mailctl domain dns")  # they came with the same release
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=mail.example.org "
                       "-addext subjectAltName=IP:127.0.0.1,DNS:mail.example.org -keyout key.pem -out cert.pem".split(),
                       cwd=directory, check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=directory / "cert.pem")
        base = free_base(100)
        self.nodes = [Node(self, f"n{i + 1}", base + 20 * i) for i in range(4)]

    def has(self, entry):
        return entry in self.declared or entry in self.entries

    def execute(self, program, words, text):
        return subprocess.run([self.build / program, *words], cwd=self.dir, input=text, capture_output=True, text=True,
                              timeout=2 * TIMEOUT_S, start_new_session=True)  # no terminal, so no prompts

    def record_exit(self, command, when, expected, result, detail=""):
        label = command + (f" ({when})" if when else "")
        if result.returncode == expected:
            self.entries.add(f"exit {label} -> {expected}{detail}")
        else:
            said = " ".join((result.stderr or result.stdout).split())
            self.surprises.append(f"{label}: {result.returncode} instead of {expected}: {said[:300]}")
        return result.returncode == expected

    def maild(self, line, code=0, when="", text="", **values):
        verb = line.split()[0]
        if verb.startswith("-") or self.has(f"verb maild {verb}"):
            result = self.execute("maild", [values.get(word, word) for word in line.split()], text)
            return self.record_exit(f"maild {line}", when, code, result)

    def ctl(self, line, code=0, when="", text="", node="n1", until=None, **values):
        """Runs mailctl with --json, again while the cluster is unavailable or until(output) is false. Returns the output, or
        None if the command was skipped or had another status. `values` replace words that differ from run to run."""
        words = shlex.split(line)
        verb = next((v for v in (" ".join(words[:n]) for n in (3, 2, 1)) if self.has(f"verb mailctl {v}")), None)
        if not verb:
            return None

        def settled(r):
            if r.returncode == UNAVAILABLE != code:
                return False
            return not until or not r.stdout or (r.returncode == code and until(json.loads(r.stdout)))
        arguments = ["--socket", f"{node}.sock", "--json", *(str(values.get(word, word)) for word in words)]
        result = poll(lambda: self.execute("mailctl", arguments, text), settled)
        data, error = parsed(result.stdout), parsed(result.stderr) if code else None
        if not self.record_exit(f"mailctl {line}", when, code, result, f" {error['code']}" if error else ""):
            return None
        self.entries |= {f"json mailctl {verb} {field}" for field in json_fields(data)}
        self.entries |= {f"json mailctl (error) {field}" for field in json_fields(error)}
        return data or {}


def metrics(s, node, label_values):
    text = node.request("/metrics")[2]
    for name, kind, samples in re.findall(r"(?m)^# TYPE (\S+) (\S+)\n((?:[^#].*\n)*)", text):
        s.entries.add(f"metric {name} -> {kind}")
        for label, value in re.findall(r'(\w+)="([^"]*)"', samples):
            s.entries.add(f"metric {name}{{{label}}}" + (f" -> {value}" if label_values and label not in VARIABLE_LABELS else ""))


def routes(s, node, paths, when=""):
    for path in paths:
        status, media_type, text = node.request(path)
        s.entries.add(f"route http GET {path}{when and f' ({when})'} -> {status} {media_type}")
        s.entries |= {f"json http {path} {field}" for field in json_fields(parsed(text))}


def first_node(s, node):
    node.configure()
    (s.dir / "bad.conf").write_text("[node]\nno_such_key = 1\n")
    for line, code in (("--version", 0), ("--help", 0), ("-h", 0), ("--no-such-option", 2), ("--config n1.conf --check-config", 0),
                       ("--config bad.conf --check-config", 2), ("--config bad.conf", 2)):
        s.maild(line, code)
    s.ctl("status", 4, "maild is not running")
    s.ctl("status --no-such-option", 2)
    for line in ("cluster join TOKEN", "cluster join --token TOKEN"):
        s.ctl(line, 2)
    node.start()
    s.maild("--config n1.conf", 1, "already running")
    routes(s, node, ["/healthz", "/readyz"], "no cluster")
    s.ctl("status", 4, "no cluster")
    s.ctl("cluster init")
    node.wait_ready()
    s.ctl("cluster init", 5, "again")
    s.entries |= {f"setting {row['name']}" for row in (s.ctl("settings list") or {}).get("settings", [])}
    metrics(s, node, label_values=True)


def accounts(s):
    s.ctl("domain add example.org")
    s.ctl(f"user add {ANN} --password-stdin --quota 1G", text=PASSWORD)
    s.ctl(f"user add {BOB} --password-stdin", text=PASSWORD)
    s.ctl(f"user add {BOB} --password-stdin", 5, "exists", PASSWORD)
    s.ctl("user add cy@example.org --password-stdin", 5, "password too short", "abc")
    s.ctl("user add cy@example.net --password-stdin", 3, "unknown domain", PASSWORD)
    s.ctl("alias add sales@example.org nobody@example.org", 3)
    s.ctl(f"user passwd {BOB} --password-stdin", text=PASSWORD + "!")
    s.ctl("user invite eve@example.org")
    for verb in ("credentials list", "credentials revoke --yes", "secure --yes", "secured list", "remove --yes"):
        s.ctl(f"user {verb} eve@example.org")
    for line in (f"domain add example.org --catch-all {ANN}", "domain list", "domain sign example.org", "domain dns example.org",
                 f"user quota {BOB} 2G", f"user lock {BOB}", f"user unlock {BOB}", f"user hold {BOB}", f"user release {BOB} --yes",
                 f"user resume {BOB}", f"user retention {BOB} 30", "user list", "user list example.org", f"user show {ANN}",
                 f"user name {BOB} Bob", "user list --sort size --limit 1", "user list --sort last-login",
                 f"user protocols {BOB} --pop3 on", f"user limit {BOB} --hourly 3000 --daily 6000",
                 f"user limit {BOB} --hourly 0 --daily 0",
                 "domain protocols example.org --pop3 default",
                 f"user networks {BOB} --pop3 192.0.2.0/24", "domain networks example.org --pop3 default",
                 f"user app-password add {BOB} Phone --protocols imap --expires 90d", f"user app-password list {BOB}",
                 f"user app-password remove {BOB} Phone", f"user app-password policy {BOB} optional",
                 f"alias add info@example.org {ANN} {BOB}", f"alias set info@example.org {ANN} {BOB}", "alias list",
                 f"share add {ANN} {BOB} --send-as", "share list", f"settings set postmaster {ANN}", "settings get postmaster",
                 "alert test", "alert silence 1h"):
        s.ctl(line)
    for line in ("token add ci --domain example.org", "token set ci --program", "token list", "token remove ci",
                 f"role grant {BOB} helpdesk --domain example.org",
                 "role list", f"role revoke {BOB}", "console link", f"user invite {BOB}", f"user reset-link {BOB}",
                 "domain branding example.org --company Example"):
        s.ctl(line)
    s.ctl("domain reports example.org")
    s.ctl("domain reports example.net", 3)
    for line in (f"alias set info@example.org --senders anyone --send-as members {ANN}", "sender block spam.example --comment ticket",
                 f"sender allow 192.0.2.0/24 --for {ANN}", "sender list", "sender remove spam.example",
                 f"sender trust lists.example --for {ANN}", "domain spoofing example.org off --except mailer.example",
                 "domain impostors example.org warn --except tickets.example"):
        s.ctl(line)
    s.ctl("domain old-server example.org old.example.org --tls verify")
    s.ctl("domain old-server example.org none")
    s.ctl(f"migration check example.org URL --user {ANN} --password-stdin", 1, text="secret\n", URL=f"imap://{s.nodes[0].closed}")
    source = FaultyImap({"INBOX": {}})
    s.ctl(f"migration start example.org URL --user {ANN} --interval 1 --password-stdin", text="secret\n", URL=source.url)
    source.stop()
    s.ctl(f"migration start example.org --user {ANN}", UNAVAILABLE, "the source is down")
    s.ctl("migration status example.org", 1, until=lambda status: status["failed"])
    s.ctl("migration left-behind example.org")
    s.ctl(f"migration log example.org --user {ANN}")
    s.ctl(f"migration cancel example.org --user {ANN} --user {BOB} --yes")
    for line in "cutover example.org --all --yes", "report example.org", "finish example.org --yes":
        s.ctl(f"migration {line}")
    s.ctl("directory set example.org --preset ad --server URL --base dc=example,dc=org --bind-dn merlion@example.org --password-stdin",
          text="secret\n", URL=f"ldaps://{s.nodes[0].closed}")
    s.ctl("directory show example.org")
    s.ctl("directory test example.org", 1, "the server is down")
    s.ctl("directory sync example.org", UNAVAILABLE, "the server is down")
    s.ctl("directory remove example.org --yes")
    s.ctl("directory sync example.org", 3, "no directory")
    directory_sync(s)
    s.ctl("directory show example.org", 3, "no directory")
    s.ctl("domain add example.org", 5, "exists")
    s.ctl("domain remove example.org --yes", 5, "has users")
    s.ctl("domain check example.org", 4, "DNS does not answer")
    for line in ("user show nobody@example.org", "alias remove nobody@example.org --yes", "domain remove example.net --yes",
                 "mailbox list nobody@example.org", f"mailbox status {ANN} Nowhere", "queue show 999", "node remove n9 --yes",
                 "settings get no.such.setting"):
        s.ctl(line, 3)
    s.ctl("settings set queue.lifetime soon", 2)
    s.ctl("settings set sieve.redirect local")
    for change in (s.ctl("settings history sieve.redirect") or {}).get("changes", [])[:1]:
        s.ctl("settings revert sieve.redirect RECORD --yes", RECORD=str(change["record"]))
    if s.has("setting acknowledge.zones"):
        s.ctl("settings set acknowledge.zones 1")
        s.ctl("settings set acknowledge.zones 2", 2, "one zone")
    s.ctl(f"user remove {BOB}", 2, "no terminal")
    (s.dir / "accounts").write_text('{"user": "dee@example.org"}\n')
    for line in ("apply accounts --dry-run", "apply accounts --passwords generated", "export"):
        s.ctl(line)
    s.ctl("apply -", 2, "invalid line", '{"user": 1}\n')
    s.ctl("user import - --dry-run", 0, "", "user,quota\nimported@example.org,1G\n")
    second_factor(s)
    for line in (f"user web-login list {BOB}", f"user web-login remove {BOB}", f"user logins {BOB}"):
        s.ctl(line)
    for line in (f"user access {BOB} --client 192.0.2.1", f"user access messages {BOB} --client 192.0.2.1"):
        s.ctl(line)
    s.ctl(f"user web-login remove {BOB} 0123456789abcdef", 3, "unknown login")


def directory_sync(s):
    if not s.has("verb mailctl directory sync"):
        return
    s.ctl("domain add ldap.example")
    with Slapd(str(s.dir / "slapd")) as slapd:
        s.ctl("directory set ldap.example --preset openldap --server URL --base BASE --ca-file CA --bind-dn DN --password-stdin "
              "--sync-interval 3600", text=SERVICE_PASSWORD + "\n", URL=slapd.tls_url, BASE=BASE, CA=slapd.ca, DN=SERVICE)
        s.ctl("directory sync ldap.example")
        slapd.add_user("cy", "cy@ldap.example")
        for line in ("directory sync ldap.example --dry-run", "directory sync ldap.example", "directory status",
                     "user show cy@ldap.example"):
            s.ctl(line)
        slapd.delete(slapd.dn("cy"))
        s.ctl("directory sync ldap.example", 5, "removals are held")
        s.ctl("directory sync ldap.example --allow-removals 1")
        for line in ("directory remove ldap.example", "user remove cy@ldap.example", "domain remove ldap.example"):
            s.ctl(line + " --yes")


def storage(s):
    if not s.has("verb mailctl storage set"):
        return
    s.ctl("storage test", 3, "no bucket")
    s.ctl("storage set --bucket mail", 2, "incomplete")
    with s3_memory.endpoint() as url:
        s.ctl("storage set --endpoint URL --region here --bucket mail --access-key key", text="secret\n", URL=url)
        for line in ("storage test", "storage key rotate", "storage compact", "storage claim --yes", "storage on", "storage off",
                     "storage status", "storage usage", "storage test --packs"):
            s.ctl(line)
        s.ctl("storage key confirm KEY", KEY=(s.ctl("storage key export") or {}).get("key", ""))
        s.ctl("settings set backup.every_hours 0")
        s.ctl("backup set --endpoint URL --region here --bucket mail --access-key key --every 0 --drill-every 0", text="secret\n", URL=url)
        for line in ("run --drill", "status", "bucket", "list", "verify", f"restore --user {ANN}", "resume --yes", "remove --yes"):
            s.ctl("backup " + line)
    s.ctl("storage key import --key-file -", text=(s.ctl("storage key export") or {}).get("text", ""))
    s.ctl("storage compact", 5, "tiering is off")
    s.ctl("storage test", 1, "the bucket is down")
    s.ctl("storage set --prefix new", UNAVAILABLE, "the bucket is down")
    s.ctl("storage remove")


def second_factor(s):
    secret = (s.ctl(f"user totp enroll {BOB}") or {}).get("secret")
    if not secret:
        return
    code = subprocess.run(["oathtool", "--totp", "--base32", secret], check=True, capture_output=True, text=True).stdout.strip()
    s.ctl(f"user totp verify {BOB} CODE", 3, "not confirmed", CODE=code)
    s.ctl(f"user totp confirm {BOB} CODE", CODE=code)
    s.ctl(f"user totp verify {BOB} CODE", 5, "used", CODE=code)
    s.ctl(f"user totp verify {BOB} 1", 2, "malformed")
    for row in (s.ctl(f"user totp recovery-codes {BOB} --yes") or {}).get("recovery_codes", [])[:1]:
        s.ctl(f"user totp verify {BOB} CODE", CODE=row["code"])
    s.ctl(f"user totp show {BOB}")
    s.ctl("user totp policy example.org all --yes")
    s.ctl("user totp policy example.org none")
    s.ctl(f"user totp remove {BOB} --yes")


def mail(s, node):
    with smtplib.LMTP("127.0.0.1", node.port["lmtp"], "client.example", timeout=TIMEOUT_S) as lmtp:
        lmtp.sendmail(BOB, [ANN], MESSAGE)
    for line in (f"mailbox list {ANN}", f"mailbox status {ANN} INBOX", "backup run saved --plain", "backup list saved",
                 "backup verify saved",
                 "backup drill saved", "backup status", f"user client-setup {ANN}", "user list --search example --limit 1",
                 f"backup restore saved --user {ANN} --to Restored"):
        s.ctl(line)
    imap = imaplib.IMAP4_SSL("127.0.0.1", node.port["imap"], ssl_context=s.tls, timeout=TIMEOUT_S)
    imap.login(ANN, PASSWORD)
    imap.select("INBOX")
    imap.store("1", "+FLAGS", r"\Deleted")
    imap.expunge()
    for line in ("session list", f"session kick {ANN}", f"undelete list {ANN}", f"undelete {ANN}"):
        s.ctl(line)
    imap.sock.close()
    (s.dir / "old.mbox").write_bytes(b"From ann@example.org Fri Mar  1 09:00:00 2019\n" + MESSAGE.replace(b"\r", b""))
    s.ctl(f"import old.mbox --user {BOB} --check")
    s.ctl(f"import old.mbox --user {BOB}")
    (s.dir / "old.csv").write_text("Name,Phone\nPat,1\n")
    for line in "calendar export all.ics", "calendar import all.ics", "contacts import old.csv", "contacts export all.vcf":
        s.ctl(f"{line} --user {BOB}")
    for line in (f"user export {BOB} exported", "mail search --since 2019-01-01", f"mail purge --user {BOB} --since 2019-01-01 --yes",
                 "undelete matching --deleted-since 1h --since 2019-01-01", "expire set cluster Trash 30", "expire list", "expire run",
                 "expire remove cluster Trash"):
        s.ctl(line)
    for purge in (s.ctl("mail purge list") or {}).get("purges", []):
        s.ctl("undelete matching --purge ID", ID=purge["purge"])
    s.ctl("phishing report nobody@example.org M0", 3, "no such user")
    s.ctl("phishing list")
    s.ctl("mail purge --yes", 2, "no criterion")
    s.ctl(f"trace {ANN}", until=lambda data: data["steps"])
    s.ctl("audit", until=lambda data: data["commands"])
    s.ctl("audit verify")


def sieve(s):
    (s.dir / "rules.sieve").write_text('require "fileinto";\nfileinto "Archive";\nredirect "far@remote.example";\n')
    (s.dir / "message.eml").write_bytes(MESSAGE)
    for line in ("sieve check rules.sieve", "sieve test rules.sieve message.eml", f"sieve put {BOB} rules rules.sieve",
                 f"sieve activate {BOB} rules", "sieve list", f"sieve get {BOB}", "sieve forwards",
                 f"user vacation {BOB} --text Away --subject Away --from 2099-01-04 --until 2099-01-08", f"user vacation {BOB} --off",
                 f"user forward {BOB} {ANN} --keep", f"user forward {BOB} --off"):
        s.ctl(line)
    s.ctl("sieve check -", 2, "invalid script", "kepp;")
    s.ctl(f"sieve get {BOB} missing", 3)
    s.ctl(f"sieve delete {BOB} rules", 5, "active")
    s.ctl(f"sieve deactivate {BOB}")
    s.ctl(f"sieve delete {BOB} rules")


def queue(s, node):
    s.ctl("queue senders example.org --sort complaints --days 1 --limit 5")
    s.ctl("settings set queue.hosts HOSTS", HOSTS=f"relay.example {node.closed}")
    s.ctl("settings set queue.routes ROUTES", ROUTES=f"* host=relay.example:{node.port['closed']}")
    with smtplib.SMTP_SSL("127.0.0.1", node.port["submission"], "client.example", context=s.tls, timeout=TIMEOUT_S) as smtp:
        smtp.login(ANN, PASSWORD)
        smtp.sendmail(ANN, [f"far{i}@remote.example" for i in range(3)], MESSAGE)  # from three on, a destination has metrics
    listed = s.ctl("queue list", until=lambda data: any(row["attempts"] and row["state"] == "waiting" for row in data["queue"]))
    for row in listed["queue"] if listed else []:
        for line in ("queue show ID", "queue stats", "queue hold ID", "queue release --all", "queue retry --domain remote.example",
                     "queue flush", "queue cancel ID --yes"):
            s.ctl(line, ID=row["id"])
    poll(lambda: node.request("/metrics")[2], lambda text: "destination=" in text)
    metrics(s, node, label_values=False)
    s.ctl("settings set queue.routes ROUTES", ROUTES="* hold=yes")  # a dead smarthost is a problem in mailctl status


def web(s, node):
    if not s.has_web:
        return
    s.ctl("settings set mta_sts 'testing mail.example.org'")
    for host, path, body in WEB_ROUTES:
        status, media_type, _ = node.request(f"{path}?emailaddress={ANN}", f"{host}.example.org", body)
        s.entries.add(f"route web {'POST' if body else 'GET'} {path} -> {status} {media_type}")
    document = parsed(node.request("/api/v1/openapi.json", "mail.example.org")[2]) or {}
    for path, item in document.get("paths", {}).items():
        s.entries |= {f"route api {method.upper()} {path} -> {operation['operationId']}" for method, operation in item.items()}


def members(s, n1, n2, n3, n4):
    def invite(node):
        node.configure()
        return (s.ctl(f"node add {node.name} ADDRESS", ADDRESS=node.peer) or {}).get("token", "")

    def all_voters(data):
        return [(m["role"], m["state"]) for m in data["members"]] == [("voter", "ok")] * 3
    token = invite(n2)
    n2.start()
    s.ctl("cluster join", text=token, node="n2")
    token = invite(n3)
    s.maild("join --config n3.conf TOKEN", 2, TOKEN=token)
    s.maild("join --config n3.conf", text=token)
    n3.start()
    s.ctl("status", when="three voters", until=all_voters)
    for line in ("node list", "cluster health", "cluster time", "uptime", "uptime --csv",
                 "upgrade", "upgrade finalize --yes", "verify", "node role n3 voter"):
        s.ctl(line)
    s.ctl("probe", 1, when="off")
    s.ctl("checklist --domains 0", 1, when="items are left")
    routes(s, n1, [entry.split()[-1] for entry in s.declared if entry.startswith("route http")])
    poll(lambda: n1.request("/metrics")[2], lambda text: "{peer=" in text or "merlion_slow" not in text)
    metrics(s, n1, label_values=False)
    s.maild("join --config n4.conf", text=invite(n4))
    s.ctl("node replace n4 n5 ADDRESS --yes", ADDRESS=n4.peer)
    s.ctl("node remove n5 --yes")
    s.ctl("leader transfer n2 --wait")
    s.ctl("node ok-to-stop n3")
    s.ctl("node jobs")
    s.ctl("balancer status", 3, "no listener expects one")
    n3.configure(store_keys="unknown = key\n")
    s.ctl("cluster restart", 1, "a configuration is invalid")
    s.ctl("cluster restart status", 1, "it has failed")
    s.ctl("cluster restart cancel")
    n3.configure()
    for verb in ("firewall", "read-only", "read-only off", "read-only on", "turn status", "turn return", "turn cancel"):
        s.ctl(f"node {verb}")
    for verb in ("status", "cancel"):
        s.ctl(f"cluster lock {verb}")
    s.ctl("node turn take --expect 30d", 2, "too long")
    s.ctl("cluster drill --yes", 5, "it is not safe")
    s.ctl("cluster drill --yes --zone nowhere", 3)
    for verb in ("status", "cancel"):
        s.ctl(f"cluster drill {verb}", 3, "none was started")
    s.ctl("cluster drill --preview", 1, "it is not safe")
    for verb in ("list", "clear"):
        s.ctl(f"cluster drill {verb}")
    s.ctl("node drain", node="n3")
    s.ctl("alert list", until=lambda data: data["alerts"])
    poll(lambda: n3.request("/readyz")[0], lambda status: status != 200)
    routes(s, n3, ["/healthz", "/readyz", "/readyz/read-only"], "draining")
    s.ctl("node undrain", node="n3")
    if s.has("verb mailctl crash list"):
        n3.process.send_signal(signal.SIGABRT)
        n3.process.wait()
        n3.start()
        crash = s.ctl("crash list", until=lambda data: data["crashes"])["crashes"][0]["id"]
        s.ctl("crash show ID", ID=crash)
        s.ctl("crash clear ID", ID=crash)
    n3.kill()
    if s.has("json mailctl status .problems -> array"):
        s.ctl("status", 1, "a voter is down", until=lambda data: data["problems"])
        s.ctl("cluster health", when="a voter is down", until=lambda data: data["problems"])
        poll(lambda: parsed(n1.request("/status.json")[2]), lambda page: page["problems"])
        routes(s, n1, ["/status.json"])
    s.ctl("node ok-to-stop", 1, "a voter is down")
    s.ctl("node readdress n3 ADDRESS", ADDRESS=n3.closed)
    s.ctl("cluster confirm-time --yes")
    s.ctl("cluster renew")


def single_sign_on(s, node):
    s.ctl("oidc set example.org --issuer ISSUER --audience mail --scope mail --client-id merlion --client-secret-file -", text="secret\n",
          ISSUER=f"http://{node.closed}")
    s.ctl("oidc show example.org")
    s.ctl("oidc test example.org", 1, "the provider is down")
    s.ctl("oidc remove example.org --yes")
    s.ctl("oidc show example.org", 3)


def certificates(s, node):
    if s.has("setting certificates"):
        s.ctl("settings set certificates VALUE", VALUE=f"imap.example.org terms=agreed directory=https://{node.closed}/")
        s.ctl("certificate list", until=lambda data: any(row["next_ms"] for row in data["certificates"]))
        s.ctl("certificate renew")


def renames(s):
    s.ctl("domain add old.example")
    s.ctl("user add cy@old.example --password-stdin", text=PASSWORD)
    s.ctl("settings set relay.senders cy@old.example")  # which a rename leaves, and reports
    if s.has("setting queue.pools"):
        s.ctl("settings set queue.pools -", text="127.0.0.1 pool=own")
    s.ctl("pool assign cy@old.example own")
    s.ctl("pool list", until=lambda data: data["addresses"][0]["usable_on"])
    s.ctl("pool senders")
    for line in ("user rename cy@old.example di@old.example", "domain alias add second.example old.example", "domain alias list",
                 "domain rename old.example new.example", "domain alias remove old.example --yes"):
        s.ctl(line)
    s.ctl("user rename cy@old.example di@new.example", 3)
    s.ctl("domain rename new.example example.org", 5, "exists")


def hosted(s):
    s.ctl("domain add hosted.example")
    s.ctl("user add cy@hosted.example --password-stdin", text=PASSWORD)
    for line in ("domain limit hosted.example --quota 1G --user-quota 100M --max-users 1 --rate 10",
                 "domain postmaster hosted.example cy@hosted.example", "domain suspend hosted.example --defer-mail",
                 "domain resume hosted.example", "domain show hosted.example", "domain usage"):
        s.ctl(line)
    s.ctl("domain show nowhere.example", 3)


def removal(s):
    if s.has("verb mailctl domain limit"):
        hosted(s)
    if s.has("verb mailctl room add"):
        for line in ("room add orchid@example.org --name Orchid", "room set orchid@example.org --capacity 8", "room list",
                     "room remove orchid@example.org --yes", f"calendar share {ANN} {BOB}", f"calendar list {ANN}",
                     f"calendar unshare {ANN} {BOB}"):
            s.ctl(line)
    if s.has("verb mailctl calendar link add"):
        for line in "settings set sharing.links yes", *(f"calendar link {verb} {ANN}" for verb in ("add", "list", "remove")):
            s.ctl(line)
    if s.has("verb mailctl user rename"):
        renames(s)
    for line in (f"share remove {ANN} {BOB} --yes", "alias remove info@example.org --yes", f"user remove {BOB} --yes",
                 "user removed list", f"user reinstate {BOB}", f"user erase {BOB} --yes",
                 "domain unsign example.org --yes", "domain add example.com", "domain remove example.com --yes"):
        s.ctl(line)


def offline(s, n3):
    s.maild("check --config n3.conf")
    s.maild("check --config n4.conf", 1, "never started")
    s.maild("recover --config n3.conf", 2)
    s.maild("convert missing --config n4.conf", 1, "no such directory")
    s.maild("reset --config n3.conf", 2)
    s.maild("reset --config n3.conf --yes")
    if s.maild("restore saved --config n3.conf"):  # the restored node shows the metrics of the optional modules
        proxied = f"[listener proxied]\nprotocol = imap\nlisten = 127.0.0.2:{n3.port['imap']}\n"
        proxied += "proxy_protocol = yes\nproxy_trusted = 127.0.0.0/8\n"
        n3.configure(f"[filter]\nrspamd = {n3.closed}\nmilter = inet:{n3.closed}\n{proxied}", "attachment_text = /bin/true\n")
        n3.start()
        n3.wait_ready()
        metrics(s, n3, label_values=True)
        # It first removes the members of the backup, and then records itself.
        poll(n3.log.read_text, lambda text: "this node alone is the cluster" in text)
        s.ctl("balancer status", node="n3", until=lambda data: data["nodes"])
        s.ctl("balancer config haproxy", node="n3")


def log_lines(s, node):
    lines = [line for line in map(parsed, node.log.read_text().splitlines()) if line]
    s.entries |= {f"json log {field}" for field in set.intersection(*(set(json_fields(line)) for line in lines))}


def pairing(s, node, other):
    if not s.has("verb mailctl pair invite"):
        return
    other.configure()
    other.start()
    s.ctl("cluster init", node=other.name)
    other.wait_ready()
    s.ctl("pair invite third")
    s.ctl("pair accept other", text=s.ctl("pair invite first", node=other.name)["token"])
    s.ctl("pair list", until=lambda data: data["clusters"][0]["nodes"])
    metrics(s, node, label_values=False)
    s.ctl("domain add owned.example")
    s.ctl("domain owner owned.example")
    s.ctl("pair confirm --yes")
    s.ctl("domain add moving.example")
    s.ctl("domain move check moving.example --to other --accept-losses")
    s.ctl("domain move moving.example --to other --accept-losses --no-switch --yes")
    s.ctl("domain move status")
    s.ctl("domain move cancel moving.example")
    s.ctl("pair revoke other --yes")


def one_node(s):
    node = s.nodes[0]
    first_node(s, node)
    accounts(s)
    mail(s, node)
    sieve(s)
    queue(s, node)
    web(s, node)
    single_sign_on(s, node)
    certificates(s, node)
    storage(s)
    removal(s)
    pairing(s, node, s.nodes[1])
    log_lines(s, node)


def three_nodes(s):
    n1, n2, n3, n4 = s.nodes
    n1.configure()
    n1.start()
    s.ctl("cluster init")
    n1.wait_ready()
    s.ctl("backup run saved --plain")
    members(s, n1, n2, n3, n4)
    n1.kill()
    n2.kill()
    offline(s, n3)


def entries(build, declared):
    """(entries, descriptions of the commands that had another exit status than expected)"""
    def run(steps):
        with tempfile.TemporaryDirectory(prefix="merlion-") as directory:
            s = Script(build, pathlib.Path(directory), declared)
            try:
                steps(s)
            finally:
                for node in s.nodes:
                    node.kill()
            return s
    first, second = each(run, [one_node, three_nodes])
    return first.entries | second.entries, first.surprises + second.surprises
