"""`junk list` shows what is in Junk and why, in pages and within the caller's domains; `junk release` acts as the user's own move."""
import json

from support import rspamd
from support.api import Api
from support.cluster import check, free_base, wait_for
from support.dns import Dns
from support.mail import Imap, Smtp
from support.smtp import send

PAT = "pat@partner.example"


def message(name, subject, sender=PAT):
    return (f'From: "<boss@example.sg>" <{sender}>\r\nSubject: {subject}\r\n' + (f"Message-ID: <{name}@junk>\r\n" if name else "") +
            "\r\nText\r\n").encode()


def deliver(node, users, name, subject, sender=PAT):
    send(Smtp(node), sender, users, message(name, subject, sender))


def listed(api, **args):
    return [row for page in api.pages("junk list", **args) for row in page["mail"]]


def reasons(cluster, api, ann, bob, eve):
    a, b, c = cluster.nodes
    deliver(b, [eve, ann], "offer", "spam offer")
    deliver(c, [ann], "forged", "forged", "ceo@strict.example")
    deliver(b, [ann], None, "spam without an id", "ceo@strict.example")
    deliver(c, [ann], "boring", "boring")
    a.ctl("sieve", "put", bob, "junk", "-", "--activate", text='require "fileinto"; fileinto "Junk";')
    deliver(a, [bob], "rule", "by rule")
    client = Imap(a, ann)
    client.select("INBOX")
    client.do("MOVE 1 Junk")
    client.append("Junk", message("saved", "saved"))
    client.logout()
    wanted = {"spam offer": ["filter"], "forged": ["dmarc"], "spam without an id": ["dmarc", "filter"], "boring": ["moved"],
              "saved": [], "by rule": ["sieve"]}

    def found():
        return {row["subject"]: row["reasons"] for row in listed(api)}
    wait_for(lambda: found() == wanted, 60, lambda: f"reasons: {found()}")
    rows = listed(api)
    check({row["user"] for row in rows} == {ann, bob}, f"another domain's mail is listed: {rows}")
    check({row["from_address"] for row in rows} == {PAT, "ceo@strict.example"}, rows)
    wait_for(lambda: "score=7.5" in (listed(api, subject="offer")[0]["checks"] or ""), 60, lambda: listed(api, subject="offer"))
    check(api.refused("junk list", domain="other.example").status == 403, "another domain is not refused")
    check("spam offer" in a.ctl("junk", "list", "--domain", "other.example").stdout, "mailctl does not list it")


def release(cluster, api, companion, ann, eve):
    node = cluster.nodes[0]
    uid = listed(api, subject="offer")[0]["uid"]

    def steps():
        return api.call("trace", what=["<offer@junk>"])["steps"]
    wait_for(lambda: [s["junk"] for s in steps() if "junk" in s] == [{"mailbox": "Junk", "uid": uid}], 60, steps)
    check(api.refused("junk release", user=eve, uid=1).status == 403, "another domain's mail is released")
    check(api.refused("junk release", user=ann, uid=uid + 2**32).status == 404, "a UID is truncated")
    moved = api.call("junk release", user=ann, uid=uid)
    check(api.refused("junk release", user=ann, uid=uid).status == 404, "a message is released twice")
    check(api.refused("junk release", user=ann, uid=moved["uid"], mailbox="INBOX").status == 404, "mail outside Junk is moved")
    found = [(row["mailbox"], row["uid"], row["in_junk"]) for row in api.call("mail search", subject="offer")["mail"]]
    check(found == [("INBOX", moved["uid"], False)], found)
    wait_for(lambda: companion.lessons().count(["ham", "offer"]) == len(cluster.nodes), 60, companion.lessons)
    wait_for(lambda: [s["what"] for s in steps()[-2:]] == ["Junk to INBOX by token:boss", "INBOX, not marked as read"],
             60, steps)

    def audited():
        return [(c["command"], c["outcome"]) for c in json.loads(node.ctl("audit", "--who", "token:boss", "--json").stdout)["commands"]]
    wait_for(lambda: (f"junk release {ann} {uid}", "done") in audited(), 60, audited)
    node.ctl("junk", "release", eve, "1")
    check(json.loads(node.ctl("junk", "list", "--user", eve, "--json").stdout)["mail"] == [], "mailctl does not release")


def pages(node, api, bob):
    client = Imap(node, bob)
    client.append("Junk", message("many", "many"))
    client.select("Junk")
    for _ in range(7):
        client.do("COPY 1:* Junk")
    sizes = [len(page["mail"]) for page in api.pages("junk list", user=[bob])]
    uids = [row["uid"] for row in listed(api, user=[bob])]
    check(sizes == [100, 100, 56] and uids == list(range(1, 257)), f"{sizes} {uids}")
    client.logout()


def bounded(node, api, bob):
    """A page also ends when it has examined enough messages that do not match."""
    client = Imap(node, bob)
    client.select("Junk")
    for _ in range(10):
        client.do("COPY 1:* Junk")
    client.append("Junk", message("last", "last"))
    client.logout()
    found = [[row["uid"] for row in page["mail"]] for page in api.pages("junk list", subject="last")]
    check(found == [[], [2**18 + 1]], found)


def run(t):
    dns = Dns({"partner.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")], "strict.example": [("TXT", "v=spf1 -all")],
               "_dmarc.strict.example": [("TXT", "v=DMARC1; p=quarantine")]})
    port = free_base(3) + 1
    companion = rspamd.Filter(port)
    t.cleanups += [dns.end, companion.end]
    wait_for(companion.answers, 30, "the filter does not answer")
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}", f"filter.rspamd=127.0.0.1:{port}"])
    node = cluster.nodes[0]
    node.ctl("settings", "set", "check.trusted", "none")
    cluster.add_users(2)
    ann, bob, eve = cluster.add_users(1, "other.example")
    cluster.verify()  # every node has the setting and the users
    api = Api.with_token(node, "--role", "domain-administrator", "--domain", "example.sg", name="boss", strict=True)
    reasons(cluster, api, ann, bob, eve)
    release(cluster, api, companion, ann, eve)
    pages(node, api, bob)
    if not t.quick:
        bounded(node, api, bob)
