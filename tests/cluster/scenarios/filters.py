"""A spam filter decides about mail, learns from Junk and stops who sends spam; frozen or killed it loses and holds up nothing."""
import itertools
import json
import os
import re
import signal
import statistics
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from support import rspamd, spamass
from support.cluster import Failure, check, free_base, needs, wait_for
from support.dns import Dns
from support.health import wait_alert
from support.mail import Imap, Smtp, Uncertain
from support.milters import Milter
from support.submit import Refused, Submit
from support.submit import message as own_message

DOMAIN = "example.sg"
GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
SPAM = {"subject": "YOU HAVE WON $$$ MONEY!!!", "more": "X-Spam-Flag: YES\r\n"}  # some 8 points by rspamd's own rules
SENDERS, USERS = 15, 4


def message(subject, name, size=1000, body="Some words, and a line's end.", more=""):
    head = (f"X-Seen: forged\r\nFrom: Some One <a@other.example>\r\nTo: <user1@{DOMAIN}>\r\nSubject: {subject}\r\n"
            f"Date: {time.strftime('%a, %d %b %Y %H:%M:%S +0000', time.gmtime())}\r\nMessage-ID: <{name}@filters>\r\n{more}\r\n").encode()
    return head + f"{body}\r\n".encode() * max(1, (size - len(head)) // (len(body) + 2))


class Mail:
    """Sends, and knows what was taken."""

    def __init__(self, cluster, users):
        self.cluster, self.users, self.taken, self.number = cluster, users, [], 0

    def send(self, subject, name, node=0, **more):
        """The refusal, or None."""
        data = message(subject, name, **more)
        s = Smtp(self.cluster.nodes[node])
        try:
            s.send("a@other.example", self.users[:1], data)
            self.taken.append(name)
            return None
        except (Failure, Uncertain) as e:
            return str(e)
        finally:
            s.quit()

    def unique(self, subject, **more):
        self.number += 1
        return self.send(subject, f"unique-{self.number}", **more) or "taken"

    def found(self, mailbox):
        """{name: message}; each is there once."""
        there = {}
        for _, data in Imap(self.cluster.nodes[-1], self.users[0]).fetch_all(mailbox)[1]:
            name = re.search(rb"Message-ID: <([^@]+)@", data).group(1).decode()
            check(name not in there, f"{name} is there twice")
            there[name] = data
        return there


def expect(refused, *words):
    for w in words:
        check(w in (refused or "taken"), f"no {w!r} in {refused!r}")


def decided(t, mail):
    check(mail.send("reject", "lines", size=20000, body="Content-Type:") is None and "lines" in mail.found("Junk"),
          "lines that look like parts lead past the filter")
    for size in (1000, 70000, 400000, 5000000):  # on the loop, as it comes, and over the disk
        check(mail.send("ham", f"ham-{size}", size=size) is None, "ham is refused")
        check(mail.send("spam", f"spam-{size}", size=size) is None, "spam is refused")
        for name, place in ((f"ham-{size}", "INBOX"), (f"spam-{size}", "Junk")):
            data = mail.found(place).get(name)
            check(data, f"{name} is not in {place}")
            seen = re.findall(rb"(?m)^X-Seen: (.*)\r\n", data)
            whole = len(message(name.split("-")[0], name, size=size))
            check(seen and seen[0].split()[0].decode() == str(whole), f"the filter saw {seen} of {whole} octets")
            check(len(seen) == 1 and mail.users[0].encode() in seen[0], f"what the filter wants in the header: {seen}")
    expect(mail.send("reject", "reject"), "550 5.7.1", "It looks like that")
    expect(mail.send("reject", "links", more="X-Links: many\r\n"), "550 5.7.1", "It looks like that")
    expect(mail.send("later", "later"), "451 4.7.1", "It looks like that")
    parts = "Content-Type: text/plain\r\n" * 1001
    check(mail.send("reject", "parts", more=parts) is None and "parts" in mail.found("Junk"), "spam gets past the filter by many parts")
    user = mail.users[0]
    s = Submit(mail.cluster.nodes[0], user)
    try:
        s.send(user, [user], own_message("reject", user, user, head=parts))
        refused = None
    except (Failure, Refused) as e:
        refused = str(e)
    s.quit()
    expect(refused, "550 5.7.1", "too many parts")
    t.say("INBOX, Junk, refused, later")


def move(mail, name, source, target, node=1):
    """As a client does it, by Message-ID."""
    c = Imap(mail.cluster.nodes[node], mail.users[0])
    c.select(source)
    c.do(f'UID MOVE {c.do(f"UID SEARCH HEADER Message-ID {name}@filters")[0][0].split()[-1].decode()} "{target}"')
    c.logout()


def taught(mail, companion, what, name, times):
    """By every node, once each."""
    lesson = [what, name]
    wait_for(lambda: companion.lessons().count(lesson) >= times, 30, f"{lesson} is not learnt by every node")
    check(companion.lessons().count(lesson) == times, f"{lesson} is learnt more often than there are nodes")


def learnt(t, mail, companion):
    nodes = len(mail.cluster.nodes)
    for name in ("ham-1000", "ham-5000000"):
        move(mail, name, "INBOX", "Junk")
        taught(mail, companion, "spam", name, nodes)
    move(mail, "ham-1000", "Junk", "INBOX")
    taught(mail, companion, "ham", "ham-1000", nodes)
    move(mail, "ham-5000000", "Junk", "Trash")
    move(mail, "ham-5000000", "Trash", "INBOX")
    mail.cluster.nodes[2].kill()  # it has the moves in its log still
    mail.cluster.nodes[2].start()
    wait_for(mail.cluster.nodes[2].ready, 30, "a node does not come back")
    check(len(companion.lessons()) == 3 * nodes, f"learnt besides: {companion.lessons()}")
    t.say("moves into Junk and out of it are learnt by every node")


def stopped(t, mail, user):
    """Somebody sends spam with a user's password."""
    first = mail.cluster.nodes[0]
    first.ctl("settings", "set", "filter.stop_after=3", f"postmaster={mail.users[0]}")

    def submit(subject, name):
        s = Submit(first, user)
        try:
            s.send(user, [mail.users[0]], own_message(subject, user, mail.users[0]).replace(b"@submit", f"-{name}@submit".encode()))
            return None
        except (Failure, Refused) as e:
            return str(e)
        finally:
            s.quit()

    check(submit("lunch", 0) is None, "a user's ham is refused")
    for i in range(3):
        expect(submit("reject", i), "550 5.7.1", "contact your administrator")
    wait_for(lambda: "Sending is suspended" in (submit("lunch", 1) or ""), 30, "the user may still send")
    for who, subject in ((user, b"Sending from your account has been suspended"),
                         (mail.users[0], b"Sending has been suspended for a user")):
        wait_for(lambda: any(subject in m for _, m in Imap(first, who).fetch_all("INBOX")[1]), 30, f"{who} is not told")
    check("no-sending" in first.ctl("user", "list").stdout, "user list does not say who is stopped")
    wait_for(lambda: re.search(r"users whose sending is suspended: 1|was stopped from sending, because the spam filter rejected 3",
                               first.ctl("status", ok=False).stdout), 30, "status does not say it")  # the first before format 8
    first.ctl("user", "unlock", user)
    check(submit("lunch", 2) is None, "the user may not send again")
    t.say("who sends spam sends nothing more, until an administrator lets him")


def scanned(t, mail, milter):
    """A milter beside rspamd: what it changes, keeps apart and refuses."""
    for size in (1000, 400000):
        check(mail.send("ham", f"scanned-{size}", size=size) is None, "ham is refused")
        data = mail.found("INBOX")[f"scanned-{size}"]
        seen = re.search(rb"(?m)^X-Scanned: (\d+) <a@other.example> None\r\n", data)
        check(seen and int(seen.group(1)) == len(data) - data.index(b"\r\n\r\n") - 4, f"the milter saw {seen}")
    check(mail.send("doubtful", "doubtful") is None and "doubtful" in mail.found("Junk"), "what is in quarantine is not in Junk")
    expect(mail.send("virus", "virus"), "550 5.7.1", "Infected with a test")
    long = "X-Long: " + "\r\n ".join(["a" * 900] * 80) + "\r\n"  # no packet of that protocol holds it
    expect(mail.send("virus", "virus-long", more=long), "550 5.7.1", "Infected with a test")
    milter.end()
    check(mail.send("virus", "unscanned") is None, "refused as the milter is dead")
    milter.begin()
    wait_for(lambda: "550" in mail.unique("virus"), 30, "the milter is not asked again")
    t.say("a milter changes, keeps apart, refuses; and mail goes on without it")


def replaced(t, mail):
    """spamass-milter replaces the body of spam. The next milter sees the new one."""
    for size in (1000, 400000, 3000000):
        name = f"tagged-{size}"
        check(mail.send("tagged", name, size=size) is None, "tagged mail is refused")
        header, body = mail.found("INBOX")[name].split(b"\r\n\r\n", 1)
        original = message("tagged", name, size=size).split(b"\r\n\r\n", 1)[1]
        expect(header.decode(), "X-Spam-Flag: YES", "Subject: [SPAM] tagged", "multipart/mixed", f"X-Scanned: {len(body)} ")
        check(body.startswith(spamass.REPORT.replace(b"\n", b"\r\n")) and body.endswith(original + b"\r\n--report--\r\n"),
              f"the body is not the report: {body[:500]} ... {body[-100:]}")
    t.say("spamass-milter replaces the body")


def self_tests(t, mail, milter):
    """The stand-ins know no test pattern."""
    node = mail.cluster.nodes[0]

    def findings():
        status = json.loads(node.ctl("status", "--json", ok=False).stdout)
        return " ".join(status["problems"] + [c["code"] for c in status["conditions"] if c["severity"] == "notice"])
    check("EICAR" not in findings() and "spam-test" not in findings(), "filters are tested without a request")
    check(node.ctl("settings", "set", "filter.test", "clamav", ok=False).returncode != 0, "an unknown filter is accepted")
    before = len(mail.found("INBOX")), len(mail.found("Junk"))
    node.ctl("settings", "set", f"filter.test=rspamd inet:127.0.0.1:{milter.port}", "filter.on_failure=defer")
    wait_for(lambda: findings().count("EICAR test file pass") == findings().count("spam-test-missed") == 3, 60, findings)
    expect(mail.send("x", "unscanned"), "451")
    node.ctl("settings", "set", "filter.test=inet:127.0.0.1:1", "filter.on_failure=accept")
    wait_for(lambda: "config-varies" in findings(), 60, "nobody is told that filter.test names an unknown milter")
    node.ctl("settings", "set", "filter.test=installed")
    mail.cluster.wait_well()
    wait_for(lambda: "milter" not in findings() and "scanner" not in findings() and "spam-test" not in findings(), 60, findings)
    check((len(mail.found("INBOX")), len(mail.found("Junk"))) == before, "a test pattern has reached a mailbox")
    # After three missed patterns the milter counts as down, until the next probe.
    wait_for(lambda: "550" in mail.unique("virus"), 30, "the milter is not asked again")
    t.say("filters that let their test pattern pass are reported, and on_failure decides")


def hanging(t, mail, milter):
    """A milter that takes connections, greets, and has an answer to no mail: nobody waits for it for long."""
    began = time.monotonic()
    waiting = [threading.Thread(target=mail.send, args=("hang", f"hanging-{i}")) for i in range(8)]
    for w in waiting:
        w.start()
    for w in waiting:
        w.join()
    held = time.monotonic() - began
    check(all(f"hanging-{i}" in mail.taken for i in range(8)), "mail that waited for the milter is refused")
    wait_for(lambda: "a milter is not responding" in mail.cluster.nodes[0].ctl("status", ok=False).stdout, 30, "status does not say it")
    began = time.monotonic()
    for i in range(20):
        check(mail.send("ham", f"unheld-{i}") is None, "refused as the milter hangs")
    took = time.monotonic() - began
    milter.end()
    milter.begin()
    wait_for(lambda: "550" in mail.unique("virus"), 60, "the milter is not asked again")
    t.say(f"a milter that hangs on each mail is left alone after {held:.0f} s: the next 20 took {took:.1f} s")


def frozen(t, mail, companion):
    first = mail.cluster.nodes[0]
    companion.signal(signal.SIGSTOP)
    waiting = [threading.Thread(target=mail.send, args=("spam", f"frozen-{i}")) for i in range(8)]
    began = time.monotonic()
    for w in waiting:
        w.start()
    for w in waiting:
        w.join()
    t.say(f"the first messages wait {time.monotonic() - began:.1f} s for a frozen filter")
    for i in range(20):  # nobody asks it any more
        check(mail.send("spam", f"silent-{i}") is None, "refused as the filter is silent")
    wait_for(lambda: "the spam filter is not responding" in first.ctl("status", ok=False).stdout, 30, "status does not say it")
    wait_alert(first, "filter-unreachable", "ticket")
    silent = [f"frozen-{i}" for i in range(8)] + [f"silent-{i}" for i in range(20)]
    inbox = mail.found("INBOX")
    check(all(name in inbox for name in silent), "mail is lost with a frozen filter")
    first.ctl("settings", "set", "filter.on_failure", "defer")
    expect(mail.send("ham", "deferred"), "451 4.7.1")
    expect(mail.send("virus", "not-deferred"), "550 5.7.1", "Infected with a test")
    companion.signal(signal.SIGCONT)
    wait_for(lambda: "550" in mail.unique("reject"), 30, "the filter is not asked again")
    first.ctl("settings", "set", "filter.on_failure", "accept")
    t.say("frozen: mail goes on; and it is asked again")


def killed(t, mail, companion):
    companion.end()
    for i in range(30):
        check(mail.send("ham", f"dead-{i}") is None, "refused as the filter is dead")
    move(mail, "dead-1", "INBOX", "Junk")
    companion.begin()
    wait_for(companion.answers, 30, "the filter does not answer")
    taught(mail, companion, "spam", "dead-1", len(mail.cluster.nodes))
    wait_for(lambda: "550" in mail.unique("reject"), 30, "the filter is not asked again")
    t.say("killed: mail goes on; and it is asked again")


def all_there(mail):
    inbox, junk = mail.found("INBOX"), mail.found("Junk")
    lost = [name for name in mail.taken if name not in inbox and name not in junk]
    check(not lost and len(inbox) + len(junk) == len(set(mail.taken)), f"lost: {lost}")


# ---- Debian's rspamd, one a node ----

def all_ask(mail):
    for node in range(len(mail.cluster.nodes)):
        wait_for(lambda: "550 5.7.1" in mail.unique("x", body=GTUBE, node=node), 120, "GTUBE is not refused", every=0.3)


def judged(t, mail, filters):
    all_ask(mail)
    words = " ".join(f"word{i}" for i in range(100))  # it learns nothing from few
    for node in range(len(filters)):
        ham, spam = f"lunch-{node}", f"prize-{node}"
        check(mail.send("Lunch", ham, node, body=words) is None and b"X-Scanned" in mail.found("INBOX").get(ham, b""), "ham is not in INBOX")
        check(mail.send(name=spam, node=node, **SPAM) is None and spam in mail.found("Junk"), "spam is not in Junk")
        expect(mail.unique("virus", node=node), "550 5.7.1", "Infected with a test")
    for source, target, kind in (("INBOX", "Junk", "spam"), ("Junk", "INBOX", "ham")):
        move(mail, "lunch-0", source, target)
        wait_for(lambda: all(f.learnt(kind) == 1 for f in filters), 60, lambda: f"learnt as {kind}: {[f.learnt(kind) for f in filters]}")
    t.say("rspamd on each node: GTUBE is refused, spam in Junk, ham in INBOX; each one's Redis has what was moved")


def troubled(t, mail, what, trouble):
    """Spam comes to all nodes while trouble(more) runs, and all of it is taken. more(n) waits for n more messages."""
    over, waits = threading.Event(), []

    def sender(number):
        for i in itertools.takewhile(lambda _: not over.wait(0.1), itertools.count()):
            began = time.monotonic()
            refused = mail.send(name=f"{what}-{number}-{i}", node=number % len(mail.cluster.nodes), **SPAM)
            check(refused is None, f"rspamd is {what}: {refused}")
            waits.append(time.monotonic() - began)

    def more(n):
        enough = len(waits) + n
        wait_for(lambda: len(waits) >= enough, 120, f"rspamd is {what}, and mail does not go on")
    with ThreadPoolExecutor(SENDERS) as pool:
        senders = [pool.submit(sender, i) for i in range(SENDERS)]
        try:
            more(SENDERS)
            trouble(more)
        finally:
            over.set()
            for s in senders:
                s.result()
    unfiltered = sum(name.startswith(f"{what}-") for name in mail.found("INBOX"))
    t.say(f"{what}: {len(waits)} taken, {unfiltered} of them unfiltered; median {statistics.median(waits):.2f} s, longest {max(waits):.1f} s")


def all_silent(cluster):
    wait_for(lambda: all(n.metric("merlion_filter_silent") for n in cluster.nodes), 60, "not all breakers are open", every=0.3)


def all_signal(filters, number):
    for f in filters:
        f.signal(number)


def troubles(t, mail, filters):
    def stutter(seconds, times):
        for _ in range(times):
            all_signal(filters, signal.SIGSTOP)
            time.sleep(seconds)
            all_signal(filters, signal.SIGCONT)
            time.sleep(0.3)

    def freeze(more):
        all_signal(filters, signal.SIGSTOP)
        all_silent(mail.cluster)
        more(300)
        all_signal(filters, signal.SIGCONT)

    def kill(more):
        for f in filters:
            f.end()
        all_silent(mail.cluster)
        more(300)
        for f in filters:
            f.begin()
    for what, trouble in (("slow", lambda _: stutter(2, 4)), ("too-slow", lambda _: stutter(11, 2)), ("frozen", freeze), ("killed", kill)):
        troubled(t, mail, what, trouble)
        all_ask(mail)


def rate(cluster, folder, seed):
    r = subprocess.run([os.path.join(cluster.build, "bench", "mload"), "signed", "--tls", "none", "--sessions", "16", "--seconds", "0.5",
                        "--target", ",".join(f"{n.host}:{n.port['smtp']}" for n in cluster.nodes), "--folder", folder, "--count", "1",
                        "--users", str(USERS), "--user", "user", "--domain", DOMAIN, "--seed", str(seed)], capture_output=True, text=True)
    check(r.returncode == 0 and not json.loads(r.stdout).get("refused"), f"deliveries: {r.stdout}{r.stderr}")
    return json.loads(r.stdout)["rate"]


def breaker_ratio(t, cluster, plain):
    """Deliveries a second with open breakers to those of a cluster without filters, in short turns: others may use the machine."""
    folder = t.folder("messages")
    with open(os.path.join(folder, "0"), "wb") as f:
        f.write(message("Lunch", "rate", size=4096))
    for c in (cluster, plain):
        rate(c, folder, 1)
    all_silent(cluster)
    turns = [{c: rate(c, folder, 2 + i) for c in ((cluster, plain), (plain, cluster))[i % 2]} for i in range(24)]
    t.say("deliveries/s: %.0f with open breakers, %.0f without filters" % tuple(statistics.median(r[c] for r in turns) for c in (cluster, plain)))
    return statistics.median(r[cluster] / r[plain] for r in turns)


def for_strangers(t, *settings):
    cluster = t.cluster(settings=settings)
    cluster.add_users(USERS, DOMAIN)
    cluster.nodes[0].ctl("settings", "set", "check.trusted", "none")
    cluster.nodes[0].ctl("settings", "set", "network.except", "127.0.0.0/8")
    return cluster


def real(t, dns, milter):
    needs(*rspamd.PACKAGES)
    port, filters, resolvers = free_base(10) + 1, [], f"queue.resolvers={dns.address}"  # the first one is held
    cluster = for_strangers(t, resolvers, f"filter.milter=inet:127.0.0.1:{milter.port}")
    cluster.nodes[0].ctl("settings", "set", "filter.spam_milters", f"inet:127.0.0.1:{milter.port}")
    for i, node in enumerate(cluster.nodes):
        filters.append(rspamd.Rspamd(port + 3 * i, t.folder(f"rspamd{i}"), dns.address))
        t.cleanups.append(filters[i].close)
        wait_for(filters[i].answers, 600, "rspamd does not answer", every=0.5)
        node.configure("filter", rspamd=f"127.0.0.1:{filters[i].port}")
        node.stop()
        node.start()
        cluster.wait_well()
    mail = Mail(cluster, cluster.users)
    judged(t, mail, filters)
    troubles(t, mail, filters)
    all_there(mail)
    for f in filters + [milter]:
        f.end()
    ratio = breaker_ratio(t, cluster, for_strangers(t, resolvers))
    print(f"FILTERS-RSPAMD taken={len(mail.taken)} lost=0 doubled=0 breaker_ratio={ratio:.2f}")


def run(t):
    dns = Dns({"other.example": [("TXT", "v=spf1 ip4:127.0.0.1 -all")]})
    t.cleanups.append(dns.end)
    port = free_base(7) + 1  # the first one is held
    companion, milter = rspamd.Filter(port), Milter(port + 2)
    t.cleanups += [companion.end, milter.end]
    milters = f"inet:127.0.0.1:{port + 2}"
    if spamass.installed():
        t.cleanups.append(spamass.SpamassMilter(port + 4).end)
        milters = f"inet:127.0.0.1:{port + 4} {milters}"
    wait_for(companion.answers, 30, "the filter does not answer")
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}", f"filter.rspamd=127.0.0.1:{port}",
                                  f"filter.milter={milters}"])
    mail = Mail(cluster, cluster.add_users(2, DOMAIN))
    cluster.nodes[0].ctl("settings", "set", "check.trusted", "none")
    cluster.nodes[0].ctl("settings", "set", "filter.spam_milters", milters)
    decided(t, mail)
    scanned(t, mail, milter)
    self_tests(t, mail, milter)
    if spamass.installed():
        replaced(t, mail)
    else:
        t.skip("spamass-milter", "spamass-milter or spamc is not installed (dev/setup)")
    if not t.quick:
        hanging(t, mail, milter)
    learnt(t, mail, companion)
    frozen(t, mail, companion)
    killed(t, mail, companion)
    all_there(mail)
    text = cluster.nodes[0].ctl("trace", mail.users[0]).stdout
    check('filter="add header" score=7.50' in text, f"the trace says nothing of the filter:\n{text[:2000]}")
    stopped(t, mail, mail.users[1])
    print(f"FILTERS taken={len(mail.taken)} lost=0 doubled=0")
    if not t.quick:
        with t.part("rspamd"):
            real(t, dns, milter)
