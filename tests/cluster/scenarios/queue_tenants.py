"""A forward never borrows another domain's name, and mail does not fall to users who were not meant to get it."""
import json
import smtplib
import re

from support import jmap_sending, upgrading
from support.cluster import PASSWORD, check, wait_for
from support.mail import Smtp
from support.quarantine import count, quarantined
from support.queue_world import LARGE, World
from support.smtp import transmit
from support.submit import Submit, message

ANN, BOSS, PAT = "ann@a.example", "boss@bank.example", "pat@spf.example"
LIST, BANK_LIST = "out@a.example", "out@bank.example"
BANK, TRUSTED, STRANGER = "127.0.0.4", "127.0.0.5", "127.0.0.6"
SRS = r"SRS0=\w+=.*@a\.example"


def inbound(w, name, sender, to, author=BOSS, source=TRUSTED, size=1000):
    """The refusal, or None."""
    return transmit(Smtp(w.node, source=source), sender, to, message(name, author, "them", size))


def left_as(w, name, envelope):
    w.settle()
    senders = [a.sender for a in w.sent(name)]
    check(senders and all(re.fullmatch(envelope, s) for s in senders), f"{name} left as {senders}, not as {envelope}")


def forwarded(w, envelope, sender, to, **more):
    name = f"m{len(w.remote.arrivals)}"
    refusal = inbound(w, name, sender, to, **more)
    check(refusal is None, f"{sender} to {to}: {refusal}")
    left_as(w, name, envelope)
    return w.sent(name)[0].sender


def forged_senders(w):
    w.ctl("domain", "spoofing", "cluster", "--except", TRUSTED)  # with only the trust entry, a user's forward would replace From
    for to, fallback in (ANN, ANN), (LIST, "postmaster@a.example"):
        forwarded(w, BOSS, BOSS, to, source=BANK)
        for sender in BOSS, BOSS.upper(), "x@news.bank.example":
            forwarded(w, SRS, sender, to)
        forwarded(w, fallback, '"a@ b"@bank.example', to)
        for srs, sender in ("off", BOSS), ("bank.example", BOSS), ("bank.example", PAT):
            w.set("queue.srs", srs)
            forwarded(w, fallback, sender, to)
        forwarded(w, "SRS0=.*@bank.example", PAT, to, author=PAT)
        w.set("queue.srs", "auto")
    w.ctl("domain", "spoofing", "cluster", "--except", "none")
    forwarded(w, SRS, BOSS, f"{BANK_LIST} {LIST}")  # they have the same target
    check(inbound(w, "released", BOSS, f"{LIST} boss@a.example", source=STRANGER) is None, "junk is refused")
    quarantined(w, "client@far.example")
    w.ctl("queue", "release", "--quarantined")
    left_as(w, "released", SRS)


def empty_senders_and_returns(w):
    forwarded(w, "", "", ANN, author=PAT)
    sender = forwarded(w, "SRS0=none@a.example", "", ANN, author="billing@provider.example")
    check("550" in (inbound(w, "loop", "", sender) or ""), "the stand-in for an empty sender accepts mail")
    back = forwarded(w, SRS, PAT, ANN, author=PAT)
    w.ctl("domain", "spoofing", "bank.example", "off")
    forwarded(w, "", BOSS, back.replace("@a.example", "@bank.example"))
    forwarded(w, SRS, BOSS, f"{BANK_LIST} other@a.example")
    w.ctl("domain", "spoofing", "bank.example", "junk")


def on_behalf(w, envelope, user, sender, author, to="client@far.example", is_rewritten=False):
    for field in "Sender", "Resent-From":
        name = f"m{len(w.remote.arrivals)}"
        refusal = transmit(Submit(w.node, user), sender, to, f"{field}: {user}\r\n".encode() + message(name, author, "them", 1000))
        check(refusal is None, f"{user} on behalf of {author}: {refusal}")
        left_as(w, name, envelope)
        (shown,) = re.findall(r"\nFrom: (.*)\r", w.sent(name)[0].data.decode().replace("\r\n ", " "))
        check(shown.endswith(f'via {user}" <{user}>') if is_rewritten else shown == f"<{author}>", f"{author} left as {shown}")


def host_name(w):
    billing = "billing@provider.example"
    on_behalf(w, "SRS0=none@a.example", ANN, "", billing)
    on_behalf(w, ANN, ANN, ANN, billing)
    on_behalf(w, "", ANN, "", PAT)
    w.set("queue.srs", "off")
    forwarded(w, ANN, "x@mx.provider.example", ANN, author=billing)
    w.set("queue.srs", "auto")


def sibling_domains(w):
    """The first parent resembles a registry such as co.uk. The second is that of the host name."""
    for parent, neutral in ("isp.zz", ""), ("provider.example", "SRS0=none@unverified.invalid"):
        one, two = w.domain(f"one.{parent}"), w.domain(f"two.{parent}")
        lists = f"out@two.{parent} out@one.{parent}"
        for alias, target in zip(lists.split(), ("client", "other")):
            w.ctl("alias", "add", alias, f"{target}@far.example")
            w.ctl("domain", "spoofing", alias.split("@")[1], "off")
        w.ctl("user", "forward", one, "client@far.example")
        for sender in one, "":
            on_behalf(w, sender, one, sender, two.upper(), is_rewritten=True)
        on_behalf(w, one, one, one, two, to=one, is_rewritten=True)
        for author in f"{PAT}>, <{two}", f"colleague@one.{parent}", f"boss@{parent}", "boss@news.bank.example":
            on_behalf(w, one, one, one, author, is_rewritten=True)
        for sender in one, two, "":
            forwarded(w, neutral, sender, one, author=two)
        forwarded(w, neutral, two, lists, author=two)
        forwarded(w, PAT, PAT, one, author=two)
        back = forwarded(w, f"SRS0=.*@one.{parent}", PAT, one, author=PAT)
        forwarded(w, neutral, "", back.replace("@one.", "@two."), author=two)
        w.send(f"genuine-{parent}", two, one, user=two)
        left_as(w, f"genuine-{parent}", two)
    w.set("queue.sender", "any")
    on_behalf(w, one, one, one, two)
    w.set("queue.sender", "own")


def scripts(w):
    def run_script(name, script):
        w.ctl("sieve", "put", ANN, "main", "-", "--activate", text='require ["editheader", "enotify"];' + script)
        w.send(name, BOSS, ANN, user=BOSS)

    w.ctl("user", "forward", ANN, "--off")
    w.ctl("user", "forward", "boss@a.example", "client@far.example")
    edit = 'addheader "Reply-To" "ann@far.example";'
    for name, script, envelope in (("tagged", 'addheader "X-Seen" "yes"; redirect "client@far.example";', BOSS),
                                   ("edited", edit + 'redirect "client@far.example";', SRS),
                                   ("chained", edit + 'redirect "boss@a.example";', SRS)):
        run_script(name, script)
        left_as(w, name, envelope)
    w.ctl("user", "forward", "boss@a.example", "--off")
    run_script("local", edit + f'redirect "{BOSS}";')
    check((count(w, BOSS, "local"), count(w, ANN, "local")) == (0, 1), "an edited message reaches its author's domain")
    run_script("notified", f'notify :from "{BOSS}" "mailto:client@far.example";')
    w.settle()
    last = w.remote.arrivals[-1]
    check(last.sender == ANN and BOSS.encode() not in last.data, f"a notification from {last.sender}: {last.data}")


def postmasters(w):
    def missing():
        status = json.loads(w.ctl("status", "--json", ok=False).stdout)
        return [a for notice in status["notices"] if notice["code"] == "postmaster-missing" for a in notice["aliases"]]

    w.ctl("domain", "add", "bare.example")
    w.ctl("alias", "add", "info@bare.example", "owner@far.example")
    for address, code in ("PostMaster+x@bare.example", "451"), ("nobody@bare.example", "550"):
        check(code in (inbound(w, "nobody", PAT, address, PAT) or ""), f"{address} does not get {code}")
    refusal = inbound(w, "nobody", PAT, "postmaster@bare.example", PAT)
    check("4.3.5" in (refusal or "") and missing() == ["postmaster@bare.example", "postmaster"], f"{refusal}; status names {missing()}")
    w.user("aaron@bare.example")
    w.ctl("domain", "add", "bare.example", "--catch-all", "aaron@bare.example")
    for address in "postmaster@bare.example", "postmaster":
        check("4.3.5" in (inbound(w, "ordinary", PAT, address, PAT) or ""), f"an ordinary user gets the mail for {address}")
    w.ctl("domain", "limit", "a.example", "--max-users", "10")
    w.set("postmaster", BOSS)
    w.send("named", PAT, "postmaster@bare.example")
    check(count(w, BOSS, "named") == 1 and not missing(), "the setting has no effect")


def postmaster_at_upgrade(t, w):
    """Finalizing lists the addresses that only an ordinary user served, and defers their mail from then on."""
    def is_accepted(address):
        with smtplib.SMTP("127.0.0.1", node.port["smtp"], timeout=60) as s:
            s.ehlo()
            s.mail(PAT)
            return s.rcpt(address)[0] == 250

    cluster = upgrading.previous_cluster(t, nodes=1, settings=[f"queue.resolvers={w.dns.address}"])
    node = cluster.nodes[0]
    cluster.add_users(1, "unnamed.example")
    named = cluster.add_users(1, "named.example")[-1]
    node.ctl("domain", "postmaster", "named.example", named)
    upgrading.upgrade(cluster)
    check(is_accepted("postmaster@unnamed.example"), "the postmaster's mail is rejected before finalizing")
    listed = upgrading.affected(node)["postmaster-missing"]
    check(listed == ["postmaster@unnamed.example", "postmaster"], f"finalizing lists {listed}")
    said = node.ctl("upgrade", "finalize", "--yes").stdout
    check("postmaster@unnamed.example" in said, f"upgrade finalize --yes says {said}")
    check([is_accepted(f"postmaster@{name}.example") for name in ("named", "unnamed")] == [True, False], "after finalizing")


def deputies(w):
    """Who gets the mail for the postmaster of a domain with only aliases. a.example is a customer's, and bank.example is not."""
    def readers(subject):
        w.send(subject, PAT, "postmaster@brand.example")
        return [user for user in (BOSS, customer, root, clerk) if count(w, user, subject)]

    customer, root, clerk = w.user("customer@a.example"), w.user("root@bank.example"), w.user("clerk@bank.example")
    w.set("postmaster", "")
    w.ctl("domain", "add", "brand.example")
    w.ctl("alias", "add", "info@brand.example", customer)
    check("4.3.5" in (inbound(w, "customer", PAT, "postmaster@brand.example", PAT) or ""), "another customer gets the mail")
    w.ctl("role", "grant", root, "administrator")
    check(readers("operator") == [root], "the cluster's administrator")
    w.ctl("alias", "add", "sales@brand.example", clerk)
    check(readers("target") == [root], "a user who only gets the domain's mail")
    w.ctl("role", "grant", customer, "domain-administrator", "--domain", "bare.example")
    check(readers("other-role") == [root], "another domain's administrator")
    w.ctl("role", "grant", customer, "domain-administrator", "--domain", "brand.example")
    check(readers("own-role") == [customer], "the domain's administrator")
    w.ctl("user", "lock", customer, "--yes")
    w.send("locked-role", PAT, "postmaster@brand.example")
    check(count(w, root, "locked-role") == 1, "a locked administrator gets the mail")
    for user in customer, root, clerk:
        w.ctl("user", "remove", user, "--yes")
    w.set("postmaster", BOSS)


def wildcards(w):
    star = "*@a.example"
    for words, text in ((["user", "import", "-"], f"alias,targets\n{star},{ANN}\n"),
                        (["user", "import", "-"], f"user,aliases\n{ANN},{star}\n"),
                        (["apply", "-"], json.dumps({"user": star, "password": PASSWORD})),
                        (["user", "add", star, "--password-stdin"], PASSWORD), (["user", "rename", ANN, star, "--yes"], "")):
        result = w.ctl(*words, text=text, ok=False)
        check(result.returncode != 0 and "catch-all" in result.stdout + result.stderr, f"{words}: {result}")


def full_leaver(w):
    leaver = w.user("lee@a.example")
    w.send("filling", PAT, leaver, LARGE)
    w.ctl("user", "quota", leaver, "100K", "--yes")
    check("452" in (inbound(w, "full", PAT, leaver, PAT) or ""), "the mailbox is not full")
    w.ctl("user", "leave", leaver, "--forward", "boss@a.example", "--yes")
    w.send("handed", PAT, leaver)
    check(count(w, "boss@a.example", "handed") == 1 and len(w.queue()) == 1, f"not forwarded, or no copy waits: {w.queue()}")
    w.ctl("user", "quota", leaver, "0")
    w.settle()


def expired_quarantine(w):
    w.ctl("alias", "add", "postmaster@a.example", "admin@far.example")
    w.set("queue.lifetime", "1s")
    forwarded(w, SRS, PAT, LIST, author=PAT)  # nodes reload the setting with their next delivery
    check(inbound(w, "expired", BOSS, f"{LIST} {BOSS}", source=STRANGER, size=LARGE) is None, "junk is refused")
    quarantined(w)
    w.report("boss@a.example", "expired", b"your Junk folder")
    check(count(w, "boss@a.example", "expired", "Junk") == 1, "the postmaster lacks the message")
    check([len(a.data) < LARGE for a in w.sent("expired")] == [True], "a remote postmaster gets more than the report")


def scheduled_in_format_4(t, w):
    """Such a message is not counted in its account's usage. It still leaves after the upgrade."""
    with upgrading.in_format_of(t, "0.5.0") as node:
        w.node, w.ctl, w.delayed = node, node.ctl, w.queue
        w.ctl("queue", "cancel", "--all", "--yes", ok=False)
        w.set("queue.routes", f"* host=127.0.0.1:{w.remote.port} tls=none")
        w.domain("a.example")
        ann = jmap_sending.User(node, w.user(ANN))
        _, item = jmap_sending.World.held(w, ann, "client@far.example")
    w.ctl("queue", "release", item)
    wait_for(lambda: ann.name in w.remote.names(), 60, "the scheduled message does not leave")
    node.cluster.verify()


def run(t):
    w = World(t, nodes=1, settings=["node.hostname=mx.provider.example"])
    w.dns.records["bank.example"] = [("TXT", f"v=spf1 ip4:{BANK} -all")]
    w.domain("a.example")
    w.domain("bank.example")
    w.ctl("sender", "trust", TRUSTED, "--for", "a.example")
    w.ctl("user", "forward", w.user(ANN), "client@far.example")
    for alias, target in (LIST, "client"), (BANK_LIST, "client"), ("other@a.example", "other"):
        w.ctl("alias", "add", alias, f"{target}@far.example")
    for part in (forged_senders, empty_senders_and_returns, host_name, scripts, postmasters, deputies, sibling_domains, wildcards,
                 full_leaver, expired_quarantine):
        part(w)
        t.say(f"{part.__name__}: ok")
    w.cluster.verify()
    scheduled_in_format_4(t, w)
    postmaster_at_upgrade(t, w)
