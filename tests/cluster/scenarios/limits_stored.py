"""Data at the manual's limits: what one protocol has stored, the others can use, and export, import and restore keep."""
import hashlib
import io
import json
import os
import re
import zipfile

from support.api import PREFIX, Api
from support.boundaries import boundary, mail, node_with_users, refusal
from support.checks import same
from support.jmap import Jmap
from support.limits import creates, note
from support.mail import Imap, Pop3, Smtp
from support.managesieve import ManageSieve, literal
from support.submit import Submit

MB = 1 << 20
TIMEOUT_S = 900
LONG, DEEP = "n" * 1000, "/".join(["d" * 49] * 20) + "d"
KEYWORDS = [f"k{i}".ljust(100, "k") for i in range(1025)]


class Account:
    def __init__(self, node, user):
        self.node, self.user, self.imap, self.jmap = node, user, Imap(node, user, timeout=TIMEOUT_S), Jmap(node, user)

    def mailbox(self, name):
        return next(m["id"] for m in self.jmap.call("Mailbox/get", properties=["name"])["list"] if m["name"] == name)

    def email(self, subject):
        return self.jmap.call("Email/get", ids=self.jmap.call("Email/query", filter={"subject": subject})["ids"])["list"][0]

    def create(self, name, parent=None):
        return refusal(self.jmap.call, "Mailbox/set", create={"new": {"name": name, "parentId": parent}})

    def update(self, kind, record, patch):
        return refusal(self.jmap.call, f"{kind}/set", update={record["id"] if kind == "Email" else record: patch})

    def counts(self):
        return {m["name"]: m["messages"] for m in json.loads(self.node.ctl("mailbox", "list", self.user, "--json").stdout)["mailboxes"]}

    def contents(self):
        """{(kind, ...): value} for mailboxes, messages, keywords, annotations and scripts."""
        found = {("mailbox", name): count for name, count in self.counts().items()}
        for name in [key[1] for key, count in found.items() if count]:
            found["messages", name] = [hashlib.sha256(text).hexdigest() for _, text in self.imap.fetch_all(name)[1]]
            found["keywords", name] = [sorted(re.findall(rb"k\d+k+", line[0])) for line in self.imap.do("FETCH 1:* FLAGS")]
        found["annotations", "INBOX"] = self.imap.do("GETMETADATA (DEPTH infinity) INBOX /shared")
        sieve = ManageSieve(self.node, self.user, self.node.cluster.tls)
        for line in sieve.ok(b"LISTSCRIPTS").data:
            _, name, active = line.split(b'"')
            found["script", name[:200]] = sieve.script(name), active  # an export shortens longer names
        return found


def names(a):
    sieve = ManageSieve(a.node, a.user, a.node.cluster.tls)
    script = f'require ["fileinto", "mailbox"]; fileinto :create "{LONG}"; fileinto :create "{DEEP}";'
    sieve.ok(b'PUTSCRIPT "s" ' + literal(script.encode()))
    sieve.ok(b'SETACTIVE "s"')
    Smtp(a.node, "lmtp").send("", [a.user], mail("filed"))
    sieve.ok(b'SETACTIVE ""')
    sieve.ok(b'DELETESCRIPT "s"')
    same(set(a.email("filed")["mailboxIds"]), {a.mailbox(LONG), a.mailbox("d" * 50)}, "fileinto with the longest names")
    a.imap.do('CREATE "&' + "TgBOAE4A" * 111 + '-"')
    same(a.update("Mailbox", a.mailbox("一" * 333), {"name": "一" * 333, "sortOrder": 1}), None, "a long name that is sent back")
    boundary("maxSizeMailboxName", 255, lambda n: a.create("j" * n), "invalidProperties")
    a.imap.do("CREATE " + "p" * 900)
    boundary("a path", 1000, lambda n: a.create("c" * (n - 901), a.mailbox("p" * 900)), "invalidProperties")
    a.imap.do("CREATE " + "/".join(f"level{i}" for i in range(1, 20)))
    boundary("maxMailboxDepth", 20, lambda n: a.create(f"level{n}", a.mailbox(f"level{n - 1}")), "invalidProperties")
    for name, patch in (("level1", {"parentId": a.mailbox("j" * 255)}), ("d" * 49, {"name": "e" * 50})):
        same("invalidProperties" in str(a.update("Mailbox", a.mailbox(name), patch)), True, f"{patch} with a subfolder at the limit")
    a.imap.do(note("INBOX", "n" * 247, 8192))
    for i in range(99):
        a.imap.do(note("INBOX", i, 60))


def keywords(a):
    for name in ("Tagged", "Moved", "Copied"):
        a.imap.do(f"CREATE {name}")
    a.imap.append("Tagged", mail("tagged"))
    email = a.email("tagged")
    boundary("a keyword", 100, lambda n: a.update("Email", email, {"keywords": {"k" * n: True}}), "invalidProperties")
    boundary("keywords", 100, lambda n: a.update("Email", email, {"keywords": dict.fromkeys(KEYWORDS[:n], True)}), "tooManyKeywords")
    a.imap.select("Tagged")
    for part in (KEYWORDS[:512], KEYWORDS[512:1024]):
        a.imap.do(f"STORE 1 +FLAGS.SILENT ({' '.join(part)})")
    a.imap.do("COPY 1 Copied")
    all_flags = dict.fromkeys([*KEYWORDS[:1024], "$seen", "$flagged", "$answered"], True)
    for what, patch in (("marking", {"keywords/$seen": True}), ("flagging", {"keywords": all_flags}),
                        ("moving", {f"mailboxIds/{a.mailbox('Tagged')}": None, f"mailboxIds/{a.mailbox('Moved')}": True})):
        same(a.update("Email", email, patch), None, f"{what} an Email with 1,024 keywords")
    same(set(a.email("tagged")["keywords"]) ^ set(all_flags), set(), "keywords that differ")


def copies(a):
    a.imap.append("INBOX", mail("everywhere"))
    made = a.jmap.call("Mailbox/set", create={str(i): {"name": f"Copy{i}"} for i in range(65)})["created"]
    ids, email = [made[str(i)]["id"] for i in range(65)], a.email("everywhere")
    boundary("maxMailboxesPerEmail", 64, lambda n: a.update(
        "Email", email, {"mailboxIds": dict.fromkeys(ids[:n], True), "keywords": dict.fromkeys(KEYWORDS[:100], True)}), "tooManyMailboxes")
    a.imap.select("Copy0")
    a.imap.do("COPY 1 Copy64")
    same(a.update("Email", email, {"keywords/$seen": True}), None, "marking an Email that IMAP has in 65 mailboxes")
    same(a.update("Email", email, {f"mailboxIds/{ids[0]}": None}), None, "taking it out of one")
    same(set(a.email("everywhere")["mailboxIds"]), set(ids[1:]), "its mailboxes")
    a.imap.select("Copy1")
    a.imap.do("COPY 1 Copy0")
    same(refusal(a.jmap.call, "Email/set", destroy=[email["id"]]), None, "destroying it")
    same([name for name, count in a.counts().items() if count and name.startswith("Copy")], [], "copies that remain")


def message_size(a, limit):
    def imported(n):
        new = {"blobId": a.jmap.upload(mail("upload", n))["blobId"], "mailboxIds": {a.mailbox("INBOX"): True}}
        return a.jmap.call("Email/import", emails={"new": new})
    for name, client in (("SMTP", Smtp(a.node)), ("LMTP", Smtp(a.node, "lmtp")), ("submission", Submit(a.node, a.user))):
        boundary(f"size by {name}", limit, lambda n: refusal(client.send, a.user, [a.user], mail(name, n)), "552 5.3.4")
    boundary("size by APPEND", limit, lambda n: refusal(Imap(a.node, a.user).append, "INBOX", mail("append", n)), "TOOBIG")
    boundary("maxSizeUpload", limit, lambda n: refusal(imported, n) if n == limit else
             a.jmap.http("POST", a.jmap.path("uploadUrl", accountId=a.jmap.account), None, {"Content-Length": str(n)}).status, "413")
    stored, pop3 = [text for _, text in a.imap.fetch_all("INBOX")[1]], Pop3(a.node, a.user)
    same([len(text) >= limit for text in stored], [True] * 5, "the largest messages")
    same(pop3.lines("RETR 1") == stored[0] and a.jmap.download(a.email("SMTP")["blobId"]) == stored[0], True, "POP3 and JMAP agree")
    pop3.quit()
    same(a.update("Email", a.email("SMTP"), {"mailboxIds": {a.mailbox("Trash"): True}}), None, "moving it")


def scripts(a):
    sieve = ManageSieve(a.node, a.user, a.node.cluster.tls)

    def put(name, size=10):
        return refusal(sieve.ok, b'PUTSCRIPT "%s" ' % str(name).encode() + literal(b"keep;".ljust(size)))
    boundary("a script's name", 512, lambda n: put("s" * n), "'NO'")
    boundary("a script", MB, lambda n: put(2, n), "QUOTA/MAXSIZE")
    same({put(i, MB if i < 5 else 10) for i in range(3, 100)}, {None}, "further scripts")
    boundary("scripts", 100, put, "QUOTA/MAXSCRIPTS")
    boundary("all scripts", 4 * MB, lambda n: put(5, n - 3 * MB - 960), "'QUOTA'")
    sieve.ok(b'SETACTIVE "%s"' % (b"s" * 512))


def mailboxes(a):
    for command in creates("few", 998):
        a.imap.do(command)
    few = a.mailbox("few")
    boundary("mailboxes in a rename", 1000, lambda n: a.create(f"n{n}", few) or a.update("Mailbox", few, {"name": f"few{n}"}), "overQuota")
    for command in creates("top", 9998 - len(a.counts()) - 1):
        a.imap.do(command)
    boundary("mailboxes", 9999, lambda n: a.create(f"last{n}"), "overQuota")
    same(a.update("Mailbox", a.mailbox("last9999"), {"name": "last"}), None, "a rename in a full account")
    a.imap.append("last", mail("needle"))
    same([len(a.imap.do('LIST "" * RETURN (STATUS (MESSAGES))')) // 2, len(a.jmap.call("Mailbox/get")["list"]), len(a.counts()),
          len(a.jmap.call("Mailbox/query", sortAsTree=True, sort=[{"property": "name"}])["ids"])], [9999] * 4, "listed mailboxes")
    same([len(a.imap.do("ESEARCH IN (personal) TEXT needle")), len(a.jmap.call("Email/query", filter={"text": "needle"})["ids"]),
          a.node.ctl("mail", "search", "--user", a.user, "--text", "needle").stdout.count("needle")], [1] * 3, "search results")


def compare(a, wanted, what, without=()):
    found = a.contents()
    same([f"{key[0]} {key[1][:30]}" for key in wanted | found if key[0] not in without and found.get(key) != wanted.get(key)], [], what)


def exported(a, form, other):
    path = os.path.join(a.node.cluster.dir, form)
    a.node.ctl("user", "export", a.user, path, "--format", form, timeout=TIMEOUT_S)
    same(refusal(a.node.ctl, "import", path, "--user", other, timeout=TIMEOUT_S), None, f"importing {form}")
    compare(Account(a.node, other), a.contents(), f"lost by {form}", ["annotations", *["keywords"] * (form == "maildir")])


def downloaded(a):
    api = Api.with_token(a.node, "--role", "administrator")
    same(len(api.request("GET", f"{PREFIX}/users/{a.user}/mailboxes").json()["mailboxes"]), len(a.counts()), "mailboxes in the API")
    with zipfile.ZipFile(io.BytesIO(api.request("GET", f"{PREFIX}/users/{a.user}/mail.zip").body)) as archive:
        same(sum(name.endswith(".eml") for name in archive.namelist()), sum(a.counts().values()), "messages in the ZIP archive")
        archive.extractall(os.path.join(a.node.cluster.dir, "zip"))


def restored(a):
    wanted, path = a.contents(), os.path.join(a.node.cluster.dir, "backup")
    a.node.ctl("backup", "run", path, "--plain")
    a.node.ctl("user", "remove", a.user, "--yes")
    a.node.ctl("backup", "restore", path, "--user", a.user, "--into-new-account", timeout=TIMEOUT_S)
    compare(Account(a.node, a.user), wanted, "lost by a restore")


def run(t):
    size_mb = 1 if t.quick else 50
    node, users = node_with_users(t, 3, [f"limits.message_size_mb={size_mb}"])
    a = Account(node, users[0])
    names(a)
    keywords(a)
    copies(a)
    message_size(a, size_mb * MB)
    scripts(a)
    if not t.quick:
        mailboxes(a)
    exported(a, "maildir", users[1])
    exported(a, "mbox", users[2])
    downloaded(a)
    restored(a)
