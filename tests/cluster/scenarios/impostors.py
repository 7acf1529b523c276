"""Outside mail that poses as a colleague is marked for each reader: in the header, for Sieve, in the subject, as junk and in JMAP."""
import email
import email.policy
import json

from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.mailctl import ask, fails
from support.smtp import send
from support.submit import Submit

FIRM = "tanlogistics.example"
ANN, BOB, DAVID, ZOE = f"ann@{FIRM}", f"bob@{FIRM}", f"david@{FIRM}", "zoe@other.example"
FRAUD = "David Tan <md@free.example>"
FIELD = "X-Merlion-Impostor"


class World:
    def __init__(self, t):
        dns = Dns({"free.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")], "_dmarc.free.example": [("TXT", "v=DMARC1; p=none")],
                   "_dmarc.private.example": [("TXT", "v=DMARC1; p=none")]})
        t.cleanups.append(dns.end)
        self.cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
        self.node, self.sent = self.cluster.nodes[0], 0
        for line in f"domain add {FIRM}", "domain add other.example", "settings set check.trusted none", "domain spoofing cluster off":
            self.run(line)
        for user, name in (ANN, "Ann Goh"), (BOB, "Bob Lim"), (DAVID, "David Tan Wei Ming"), (ZOE, "Zoe Park"):
            self.add(user, name)

    def run(self, line, **options):
        return self.node.ctl(*line.split(), **options)

    def add(self, user, name):
        self.node.ctl("user", "add", user, "--name", name, "--password-stdin", text=PASSWORD + "\n")

    def text(self, author, fields="", size=1):
        self.sent += 1
        self.id = f"m{self.sent}@impostor.test"
        return (f"From: {author}\r\n{fields}Subject: Payment\r\nMessage-ID: <{self.id}>\r\n\r\n" + "Pay today.\r\n" * size).encode()

    def deliver(self, author, fields="", to=(ANN,), service="smtp", size=1):
        client = Smtp(self.node, service)
        client.send("md@free.example", list(to), self.text(author, fields, size))
        client.quit()

    def copy(self, user=ANN):
        """The mailbox, mark and subject of the last message."""
        imap = Imap(self.node, user)
        found = [(box, email.message_from_bytes(row[-1], policy=email.policy.default)) for box in ("INBOX", "Junk", "Trash")
                 for row in imap.fetch_all(box)[1] if self.id.encode() in row[-1]]
        imap.logout()
        check(len(found) == 1 and found[0][1].get_content().startswith("Pay today."), f"the copies of {user}: {found}")
        return found[0][0], " ".join(found[0][1].get_all(FIELD, [])), found[0][1]["Subject"]

    def warning(self, user=ANN):
        jmap = Jmap(self.node, user)
        ids = jmap.call("Email/query", filter={"header": ["Message-ID", self.id]})["ids"]
        return jmap.call("Email/get", ids=ids, properties=["senderWarning"])["list"][0]["senderWarning"]

    def expect(self, reason, author, fields="", **options):
        self.deliver(author, fields, **options)
        same((self.copy(), (self.warning() or {}).get("reason", "")), (("INBOX", reason, "Payment"), reason), f"{author} {fields[:200]}")


def reasons(w):
    w.expect("name", FRAUD)
    same(w.warning(), {"reason": "name", "address": "md@free.example", "imitates": DAVID}, "the warning")
    w.expect("name", "=?GB2312?B?RGF2aWQgVGFu?= <md@free.example>")
    w.expect("name", f'"{DAVID}" <md@free.example>')
    w.expect("name", FRAUD, "X-Padding: x\r\n" * 9000, size=50000)
    w.expect("name", FRAUD, service="lmtp")
    w.expect("name", FRAUD, service="lmtp", size=50000)
    w.expect("domain", "Accounts <accounts@tanlogistlcs.example>")
    w.expect("reply-to", "Accounts <a@free.example>", f"Reply-To: {FRAUD}\r\n")
    w.expect("reply-to", f"David Tan <{DAVID}>", "Reply-To: md@free.example\r\n")
    w.expect("", f"Contact form <www@{FIRM}>", "Reply-To: Customer <c@free.example>\r\n")
    w.expect("", "Grace Tan <md@free.example>")
    w.expect("", "David Tan via Docs <md@free.example>", f"Reply-To: David Tan <{DAVID}>\r\n")
    w.expect("", FRAUD, "List-Id: <dev.free.example>\r\nTo: dev@free.example\r\n")
    w.expect("name", FRAUD, f"List-Id: <dev.free.example>\r\nTo: {ANN}\r\n")
    w.expect("", "Grace Tan <md@free.example>", f"{FIELD}: name\r\n")
    w.expect("name", FRAUD, f"{FIELD.lower()}: no\r\n")
    Imap(w.node, ANN).append("INBOX", w.text(FRAUD))
    same(w.warning()["reason"], "name", "imported mail")


def tenants(w):
    w.deliver(FRAUD, to=(ANN, BOB, ZOE))
    same([w.copy(user)[1] for user in (ANN, BOB, ZOE)] + [w.warning(ZOE)], ["name", "name", "", None], "each domain's mark")
    send(Submit(w.node, ZOE), ZOE, [ANN], w.text(f"David Tan <{ZOE}>"))
    same(w.copy()[1], "name", "from another customer")
    send(Submit(w.node, DAVID), DAVID, [ANN], w.text(f"David Tan <{DAVID}>", f"Reply-To: {FRAUD}\r\n"))
    same((w.copy()[1], w.warning()), ("", None), "from David himself")
    w.run(f"alias add david@other.example {DAVID}")
    send(Submit(w.node, DAVID), "david@other.example", [ANN], w.text("David Tan <david@other.example>"))
    same(w.copy()[1], "", "from his second address")
    w.run("settings set jmap.principals no")
    w.expect("", FRAUD)
    w.run("settings set jmap.principals yes")


def changing_names(w):
    """The new user is behind several steps of building the table."""
    def marked():
        w.deliver("Siti Aminah <md@free.example>")
        return w.copy()[1] == "name"
    w.run("apply - --yes", text="".join(json.dumps({"user": f"m{n}@{FIRM}", "name": f"Member No{n}"}) + "\n" for n in range(250)))
    check(not marked(), "a name that nobody has is marked")
    w.add(f"siti@{FIRM}", "Siti Aminah binte Rahman")
    wait_for(marked, 30, "a new user's name is not protected")
    w.run(f"user remove siti@{FIRM} --yes")
    check(not marked(), "a removed user's name is marked")


def scripts(w):
    def script(text):
        w.run(f"sieve put {ANN} rules - --activate", text=f'require ["fileinto", "editheader"]; {text}')
    script(f'if header :is "{FIELD}" "name" {{ fileinto "Trash"; }}')
    w.deliver(FRAUD)
    same(w.copy()[:2], ("Trash", "name"), "filed by a script")
    script(f'redirect "{BOB}";')
    w.deliver(FRAUD)
    same(w.copy(BOB)[:2], ("INBOX", "name"), "redirected")
    script(" ".join(f'addheader "X-N" "{n}"; fileinto "Box{n}";' for n in range(6)))
    w.deliver(FRAUD)
    same(w.copy()[:2], ("INBOX", "name"), "after a script has failed")
    script("keep;")


def actions(w):
    w.run(f"domain impostors {FIRM} subject")
    Jmap(w.node, DAVID).call("Preferences/set", values={"interfaceLanguage": "zh"})
    w.deliver(FRAUD, to=(BOB, DAVID, ZOE))
    same([w.copy(user)[2] for user in (BOB, DAVID, ZOE)], ["[Possible impostor] Payment", "[疑似冒充] Payment", "Payment"], "the subjects")
    w.run(f"domain impostors {FIRM} default")
    w.run("domain impostors cluster junk")
    w.run(f"sieve put {BOB} rules - --activate", text='require "fileinto"; if header :contains "From" "Tan" { fileinto "INBOX"; }')
    w.deliver(FRAUD, to=(ANN, BOB, ZOE))
    same([w.copy(user)[0] for user in (ANN, BOB, ZOE)], ["Junk", "Junk", "INBOX"], "the mailboxes")
    wait_for(lambda: ask(w.node, "junk", "list", "--user", BOB)["mail"][0]["reasons"] == ["impostor"], 30, "junk list does not say why")
    w.run(f"domain impostors {FIRM} off")
    w.expect("", FRAUD)
    w.run(f"domain impostors {FIRM} warn")


def exceptions(w):
    w.run(f"domain impostors {FIRM} --except MD@free.example private.example tanlogistlcs.example")
    w.expect("", FRAUD)
    w.expect("", "<a@mail.tanlogistlcs.example>")
    w.expect("name", "David Tan <md2@free.example>")
    w.expect("name", "David Tan <david@private.example>")  # it fails DMARC
    fails(w.node, "addresses and domains", "domain", "impostors", FIRM, "--add-except", "192.0.2.0/24")
    exported = [json.loads(line) for line in w.run("export").stdout.splitlines()]
    same([(line["impostors"], len(line["impostors_except"])) for line in exported if "impostors_except" in line], [("warn", 3)], "export")
    w.run(f"domain impostors {FIRM} --except none")
    Jmap(w.node, ANN).call("Preferences/set", values={"knownSenders": [1, "md@free.example"]})
    w.deliver(FRAUD, to=(ANN, BOB))
    same((w.copy()[1], w.copy(BOB)[1]), ("", "name"), "only Ann knows the address")
    w.run(f"user secure {ANN} --yes")
    check("known-senders" in w.run(f"user secured list {ANN}").stdout, "user secure keeps a thief's exception")


def run(t):
    w = World(t)
    for part in reasons, tenants, changing_names, scripts, actions, exceptions:
        part(w)
        t.say(part.__name__)
    w.cluster.verify()
