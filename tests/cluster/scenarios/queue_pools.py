"""Pools of sending addresses: which address and EHLO name a remote host sees, across a killed node, and what status and DNS say."""
import json

from support.cluster import check, wait_for
from support.mail import Smtp
from support.pools import Pools, ask, problems
from support.smtp import send
from support.submit import message

FIRM = {("127.0.1.1", "out1.firm.test"), ("127.0.1.2", "out2.firm.test")}
NEWS = {("127.0.2.2", "out2.news.test"), ("127.0.2.3", "out3.news.test")}
LOW = {("127.0.3.1", "out1.low.test"), ("127.0.3.3", "out3.low.test")}
ABSENT = "192.0.2.31"


def define(w):
    for pool, addresses in (("firm", FIRM), ("news", NEWS), ("low", LOW)):
        for address, ehlo in addresses:
            w.ctl("settings", "add", "queue.pools", address, f"pool={pool}", f"node={w.nodes[int(address[-1]) - 1].name}", f"ehlo={ehlo}")
    w.ctl("pool", "assign", "firm.example", "firm")
    w.ctl("pool", "assign", "news@firm.example", "news")
    for node in w.nodes:
        wait_for(lambda node=node: all(row["usable_on"] == [row["node"]] for row in ask(node, "pool", "list")["addresses"]), 30,
                 "an address is not usable on exactly its node")


def refusals(w):
    for words, like in ((("settings", "add", "queue.sources", "@firm.example", ABSENT), f"queue.pools {ABSENT} pool="),
                        (("settings", "set", "queue.sources", f"@firm.example {ABSENT}"), "pool assign firm.example"),
                        (("settings", "set", "queue.rate=5", f"queue.sources=@firm.example {ABSENT}"), "pool assign"),
                        (("settings", "add", "queue.pools", "@firm.example", "pool=firm"), "pool assign"),
                        (("settings", "add", "queue.pools", "bounces", "pool=typo"), "typo has no address"),
                        (("pool", "assign", "firm.example", "typo"), "no such pool"),
                        (("pool", "assign", "nobody@firm.example", "firm"), "no such user")):
        r = w.ctl(*words, ok=False)
        check(r.returncode and like in r.stderr, f"{words}: {r.stderr}")
    r = w.ctl("apply", "-", text='{"domain": "firm.example", "pool": "typo"}\n', ok=False)
    check(r.returncode and "no such pool" in r.stdout + r.stderr, f"apply takes an unknown pool: {r.stdout}")
    effects = ask(w.node, "settings", "set", "queue.pools", "127.0.1.1 pool=firm", "--preview")["effects"]
    check([(e["code"], e["names"]) for e in effects] == [("pool-removed", ["news@firm.example"])], effects)


def senders(w):
    w.ctl("alias", "add", "info@firm.example", "news@firm.example")
    w.expect({"boss@firm.example": FIRM, "news@firm.example": NEWS, "boss@other.example": w.defaults}, rounds=3)
    w.send("as-alias", "info@firm.example", "x@far.example", user="news@firm.example")
    check(w.source("as-alias") in NEWS, "an alias leads out of the user's pool")


def forwards_and_bounces(w):
    def inbound(name, sender, to):
        send(Smtp(w.nodes[1]), sender, [to], message(name, sender, "them"))
        return w.source(name)

    w.ctl("alias", "add", "out@firm.example", "x@far.example")
    w.ctl("alias", "add", "out@other.example", "x@far.example")
    w.ctl("domain", "spoofing", "cluster", "off")
    check(inbound("forward", "a@spf.example", "out@firm.example") in FIRM, "a forward does not use the forwarder's pool")
    check(inbound("forged", "boss@firm.example", "out@other.example") in w.defaults, "a forged sender selects a pool")
    check(inbound("bounce", "a@spf.example", "sales@firm.example") in w.defaults, "a bounce uses a pool")
    w.ctl("settings", "add", "queue.pools", "forwards pool=low; bounces pool=news")
    check(inbound("forward2", "a@spf.example", "out@firm.example") in LOW, "a forward does not use the pool for forwards")
    check(inbound("bounce2", "a@spf.example", "sales@firm.example") in NEWS, "a bounce does not use the pool for bounces")


def dns_follows(w):
    def spf(domain):
        lines = w.ctl("domain", "dns", domain).stdout.splitlines()
        return {line.split()[0][:-1]: line.split('"')[1] for line in lines if '"v=spf1' in line}

    def listed(text):
        return {term[4:] for term in text.split() if term.startswith("ip4:127.0.")}

    def findings(kind):
        return {r["name"]: r for r in ask(w.node, "domain", "check", "firm.example", ok=False)["records"] if r["type"] == kind}

    everything = {address for address, _ in FIRM | NEWS | LOW}
    records = spf("firm.example")
    check(listed(records["firm.example"]) == everything and all(ehlo in records for _, ehlo in FIRM | NEWS | LOW), records)
    check(listed(spf("other.example")["other.example"]) == {address for address, _ in LOW}, spf("other.example"))
    w.dns.records.update({f"node{i}.example": [("A", f"127.0.9.{i}")] for i in (1, 2, 3)})
    w.dns.records.update({"firm.example": [("TXT", records["firm.example"].replace(" ip4:127.0.1.2", ""))],
                          "1.1.0.127.in-addr.arpa": [("PTR", "out1.firm.test")], "out1.firm.test": [("A", "127.0.1.1")]})
    w.ctl("settings", "add", "queue.pools", "198.51.100.7", "pool=firm", "ehlo=out7.firm.test")
    found = findings("SPF")["firm.example"]
    check("127.0.1.2 (out2.firm.test)" in found["what"] and "ip4:198.51.100.7" in found["write"], found)
    found = findings("PTR")
    check(found["127.0.1.1"]["state"] == "right" and "out7.firm.test" in found["198.51.100.7"]["what"], found)
    w.ctl("settings", "remove", "queue.pools", "198.51.100.7;", "forwards", "bounces")
    check("bounces" not in w.ctl("settings", "get", "queue.pools").stdout, "a line that was named stays")


def follows_owner(w):
    w.ctl("user", "rename", "news@firm.example", "letter@firm.example", "--yes")
    w.ctl("domain", "rename", "firm.example", "renamed.example", "--yes")
    wait_for(lambda: w.assigned() == {"renamed.example": "firm", "letter@renamed.example": "news"}, 30, lambda: f"{w.assigned()}")
    export = w.ctl("export").stdout
    w.ctl("pool", "assign", "renamed.example", "none")
    w.ctl("apply", "-", "--yes", text=export)
    w.expect({"boss@renamed.example": FIRM, "letter@renamed.example": NEWS})


def unusable(w):
    """The mail of a pool without a usable address waits, and does not hold up other mail for its destination."""
    w.ctl("settings", "add", "queue.pools", ABSENT, "pool=absent")
    w.ctl("pool", "assign", "other.example", "absent")
    w.send("waits", "boss@other.example", "x@far.example", user="boss@other.example")
    w.expect({"boss@renamed.example": FIRM})
    wait_for(lambda: ABSENT in problems(w.node).get("pool-unusable", ""), 30, lambda: f"not reported: {problems(w.node)}")
    check("pool-on-one-node" not in problems(w.node), problems(w.node))
    check("other.example" in w.ctl("settings", "add", "queue.pools", ABSENT, "pool=firm", "--preview").stdout, "no warning")
    check("wildcard" in w.ctl("settings", "add", "queue.pools", "0.0.0.0", "pool=absent", ok=False).stderr, "a wildcard is accepted")
    w.ctl("settings", "remove", "queue.pools", ABSENT, "--yes")
    wait_for(lambda: "absent" in problems(w.node).get("pool-undefined", ""), 60, lambda: f"not reported: {problems(w.node)}")
    check("the pool absent" in w.queue()[0]["reply"] and not w.sent("waits"), w.queue())
    w.ctl("settings", "add", "queue.pools", "127.0.4.1 pool=absent ehlo=any.test")
    w.ctl("queue", "flush")
    check(w.source("waits") == ("127.0.4.1", "any.test"), "the mail does not leave once the pool has an address")


def failover(w):
    """The node dies while it delivers."""
    w.remote.behaviour.stalls = True
    w.send("under-way", "letter@renamed.example", "x@far.example", user="letter@renamed.example", node=w.nodes[2])
    wait_for(lambda: w.remote.behaviour.stalled, 30, "the delivery does not begin")
    w.nodes.pop().kill()
    w.remote.behaviour.stalls = False
    check(w.source("under-way") == min(NEWS), "the other node of the pool does not take over")
    w.expect({"letter@renamed.example": {min(NEWS)}, "boss@renamed.example": FIRM})
    wait_for(lambda: "127.0.2.2" in problems(w.node).get("pool-on-one-node", ""), 30, lambda: f"not reported: {problems(w.node)}")
    w.ctl("user", "remove", "letter@renamed.example", "--yes")
    check("news" not in w.assigned().values(), json.dumps(w.assigned()))


def run(t):
    w = Pools(t)
    for domain in ("firm.example", "other.example"):
        w.domain(domain)
    w.user("news@firm.example")
    for part in (define, refusals, senders, forwards_and_bounces, dns_follows, follows_owner, unusable, failover):
        part(w)
        t.say(part.__name__)
