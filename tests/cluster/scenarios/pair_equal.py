"""Two domains behave the same in one cluster as in two paired ones, whichever cluster the clients reach. The only exceptions are
those in the manual's table. Each story runs up to its first `yield` in one cluster, and goes on after one domain has moved. At every
further `yield`, all mail is delivered."""
import collections
import contextlib
import email
import os
import re

from support.cluster import PASSWORD, TOP, Failure, check, wait_for
from support.dav import Dav
from support.jmap import Jmap
from support.mail import Imap, ImapNo, Pop3, Refused, Smtp, dot_stuff
from support.managesieve import ManageSieve
from support.meetings import Person, answered, meeting, params
from support.pairing import pair, wait_route
from support.queue_world import World
from support.submit import Submit, message

OUTSIDER, OUTSIDE_HOST, SCANNER_HOST = "sam@spf.example", "127.0.0.9", "127.0.0.8"
MAILBOXES = "INBOX", "Junk"

# The first column of the manual's table, and what is observed instead when the domains are in different clusters.
DIFFERENCES = {
    "The other domain refuses a submitted message": {
        "unknown": "250; ann@a bounce 5.1.1", "list-stranger": "250; ben@b bounce 5.7.1", "list-of-domain": "250; bob@b bounce 5.7.1",
        "reject": "250; bob@b bounce 5.7.1"},
    "Its recipient is over quota": {"over-quota": "250"},
    "Inbound mail has recipients in both domains": {"inbound-both": "452 4.5.3"},
    "Mail to the other domain and `queue.rate`": {"limit-neighbors": "450 4.7.1"},
    "A relay client's From and envelope sender are in different domains": {"scanner-other-author": "550 5.7.1"},
    "Shares and send-as across the domains": {"share-neighbor": [], "send-as-share": "553 5.7.1", "send-as-alias": "553 5.7.1"},
    "A restricted list and the other domain's aliases": {
        "list-admits-alias": "250; ben@b bounce 5.7.1", "list-behind-alias": "250; ann@a bounce 5.7.1"},
}


class Run:
    """The domains of one run are a-NAME.example and b-NAME.example. Stories and observations call them @a and @b."""

    def __init__(self, name, home, entrance):
        self.name, self.entrance, self.owners = name, entrance, {"a": home, "b": home}
        self.users, self.seen, self.expected, self.readers = [], {}, {}, {}

    def full(self, text):
        return re.sub(r"@([ab])\b(?!-)", rf"@\1-{self.name}.example", text)

    def short(self, text):
        return text.replace(f"-{self.name}.example", "")

    def domain(self, letter):
        return self.full("@" + letter)[1:]

    def ctl(self, *words, **options):
        """At the cluster that has the first address, or that of --for. A bare @a is the domain's name."""
        owner = self.owners[re.search(r"@([ab])\b", " ".join(reversed(words) if "--for" in words else words))[1]]
        return owner.ctl(*(self.full(word).removeprefix("@") for word in words), **options)

    def add(self, *users, options=()):
        for user in users:
            self.ctl("user", "add", user, "--password-stdin", *options, text=PASSWORD + "\n")
        self.users += users

    def script(self, user, text):
        return self.ctl("sieve", "put", user, "rules", "-", "--activate", text=self.full(text), ok=False).returncode

    def set(self, name, value):
        for world in {*self.owners.values(), self.entrance}:
            world.set(name, value)

    def see(self, name, value, expected):
        """`expected` is the value in one cluster. A function is called when all mail has been delivered."""
        check(name not in self.expected, f"two observations are named {name}")
        self.expected[name] = expected
        (self.readers if callable(value) else self.seen)[name] = value

    def transact(self, client, name, sender, to, author, head):
        """The reply to the message, or the first refusal."""
        with contextlib.closing(client):
            for line in f"MAIL FROM:<{sender}>", *(f"RCPT TO:<{address}>" for address in to.split()), "DATA":
                client.command(self.full(line).encode())
                code, text = client.reply()
                if code >= 400:
                    return text[:9]
            client.wire.send(dot_stuff(message(f"{name}.{self.name}", self.full(author or sender), self.full(to.split()[0]),
                                               head=self.full(head))))
            code, text = client.reply()
            return "250" if code == 250 else text[:9]

    def send(self, name, sender, to, expected, login=None, source=None, author=None, head=""):
        """By submission, unless there is a source address. Observes the reply, and then who has the message or a report on it."""
        node = self.entrance.node
        client = Smtp(node, source=source) if source else Submit(node, self.full(login or sender))
        reply = self.transact(client, name, sender, to, author, head)
        self.see(name, lambda: "; ".join([reply, *sorted(self.traces[name])]), expected)

    def inbound(self, name, to, expected, sender=OUTSIDER, **options):
        self.send(name, sender, to, expected, source=OUTSIDE_HOST, **options)

    def trace_add(self, place, data):
        mail = email.message_from_bytes(data)
        status = re.search(rb"(?m)^Status: (\S+)", data)
        for name in set(re.findall(rf"<([\w-]+)\.{self.name}@submit>", data.decode())):
            is_copy = mail["Message-ID"] == f"<{name}.{self.name}@submit>"
            self.traces[name].append(place + ("" if is_copy else f" bounce {status[1].decode()}" if status else " answer"))

    def observe(self):
        self.traces = collections.defaultdict(list)
        for user in self.users:
            with contextlib.closing(Imap(self.entrance.node, self.full(user))) as imap:
                for mailbox in MAILBOXES:
                    for _, data in imap.fetch_all(mailbox)[1]:
                        self.trace_add(user if mailbox == "INBOX" else f"{user} {mailbox}", data)
        for world in set(self.owners.values()):
            for arrival in world.remote.arrivals:
                self.trace_add(" ".join(arrival.recipients), arrival.data)
        return self.seen | {name: read() for name, read in self.readers.items()}

    def person(self, user):
        return Person(self.entrance.node, self.full(user))


# ---- the stories ----

def mail(r):
    r.add("locked@b")
    r.add("full@b", options=["--messages", "1"])
    r.ctl("user", "lock", "locked@b", "--yes")
    r.users.remove("locked@b")
    r.send("fills", "ben@b", "full@b", "250; full@b")
    yield
    r.send("there", "ann@a", "bob@b", "250; bob@b")
    r.send("back", "bob@b", "ann@a", "250; ann@a")
    r.send("everywhere", "ann@a", "amy@a bob+detail@b pat@far.example", "250; amy@a; bob@b; pat@far.example")
    r.send("unknown", "ann@a", "nobody@b", "550 5.1.1")
    r.send("locked", "ann@a", "locked@b", "250")
    r.send("over-quota", "ann@a", "full@b", "452 4.2.2")
    r.send("remote-bounce", "ann@a", "gone@far.example", "250; ann@a bounce 5.1.1")
    for letter, user in ("a", "ann@a"), ("b", "bob@b"):
        r.inbound(f"inbound-{letter}", user, f"250; {user}")
        r.inbound(f"inbound-unknown-{letter}", f"nobody@{letter}", "550 5.1.1")
    r.inbound("inbound-over-quota", "full@b", "452 4.2.2")
    r.inbound("inbound-both", "ann@a bob@b", "250; ann@a; bob@b")
    r.inbound("open-relay", "pat@far.example", "550 5.7.1")


def forged_senders(r):
    r.ctl("domain", "spoofing", "@a", "reject")
    r.add("picky@a")
    r.ctl("sender", "block", "ben@b", OUTSIDER, "--for", "picky@a")
    r.ctl("alias", "add", "to-ann@b", "ann@a")
    yield
    for letter, victim, forger in ("a", "ann@a", "bob@b"), ("b", "bob@b", "ann@a"):
        boss, resent = f"boss@{letter}", f"Resent-From: {forger}\r\nResent-Date: Mon, 23 Nov 2026 10:00:00 +0800\r\n"
        r.send(f"forged-envelope-{letter}", boss, victim, "553 5.7.1", login=forger)
        r.send(f"forged-author-{letter}", forger, victim, "550 5.7.1", author=boss)
        r.send(f"forged-resent-{letter}", forger, victim, f"250; {victim}", author=boss, head=resent)  # From names the forger
        r.inbound(f"forged-outside-{letter}", victim, "550 5.7.1", author=boss)
        r.inbound(f"forged-neighbor-{letter}", forger, "550 5.7.1", author=boss)
    r.inbound("forged-through-alias", "to-ann@b", "550 5.7.1", author="boss@a")
    r.send("blocked-neighbor", "ben@b", "picky@a", "250; picky@a")
    r.inbound("blocked-outsider", "picky@a", "550 5.7.1")


def aliases(r):
    r.ctl("alias", "add", "info@a", "amy@a", "bob@b")
    r.ctl("alias", "add", "outer@b", "info@a", "ben@b")
    r.ctl("alias", "add", "away@b", "gone@far.example")
    yield
    r.ctl("alias", "add", "new@a", "ben@b")
    r.inbound("alias", "info@a", "250; amy@a; bob@b")
    r.inbound("alias-nested", "outer@b", "250; amy@a; ben@b; bob@b")
    r.inbound("alias-new", "new@a", "250; ben@b")
    r.send("alias-submitted", "ben@b", "info@a", "250; amy@a; bob@b")
    r.send("alias-and-member", "ann@a", "info@a bob@b", "250; amy@a; bob@b")
    r.send("alias-bounce", "ann@a", "away@b", "250; ann@a bounce 5.1.1")
    r.send("send-as-alias", "info@a", "ann@a", "250; ann@a", login="bob@b")


def lists(r):
    r.ctl("alias", "add", "team@a", "amy@a", "bob@b", "--senders", "members")
    r.ctl("alias", "add", "board@a", "amy@a", "--senders", "ben@b")
    r.ctl("alias", "add", "staff@a", "amy@a", "--senders", "domain")
    r.ctl("alias", "add", "to-board@b", "board@a")
    r.ctl("alias", "add", "to-staff@b", "staff@a")
    r.ctl("alias", "add", "partners@b", "ben@b")
    r.ctl("alias", "add", "news@a", "amy@a", "--senders", "partners@b")
    yield
    r.send("list-member", "bob@b", "team@a", "250; amy@a; bob@b")
    r.send("list-stranger", "ben@b", "team@a", "550 5.7.1")
    r.send("list-named", "ben@b", "board@a", "250; amy@a")
    r.send("list-named-nested", "ben@b", "to-board@b", "250; amy@a")
    r.send("list-of-domain", "bob@b", "staff@a", "550 5.7.1")
    r.send("list-admits-alias", "ben@b", "news@a", "250; amy@a")
    r.send("list-behind-alias", "ann@a", "to-staff@b", "250; amy@a")
    r.inbound("list-outsider", "team@a", "550 5.7.1")
    r.send("list-forged", "ben@b", "board@a", "550 5.7.1", source="127.0.0.1")  # which SPF permits


def forwards_and_sieve(r):
    r.add("forward@a", "redirect@a", "redirect@b", "away@a", "reject@a")
    r.ctl("user", "forward", "forward@a", "bob@b", "--keep")
    r.script("redirect@a", 'redirect "bob@b";')
    r.script("reject@a", 'require "reject"; reject "No.";')
    r.ctl("user", "vacation", "away@a", "--text", "Back soon.")
    yield
    r.see("script-new", r.script("redirect@b", 'redirect "ann@a";'), 0)
    r.inbound("forward", "forward@a", "250; bob@b; forward@a")
    r.send("forward-back", "ben@b", "forward@a", "250; bob@b; forward@a")
    r.inbound("redirect", "redirect@a", "250; bob@b")
    r.inbound("redirect-new", "redirect@b", "250; ann@a")
    r.send("vacation", "bob@b", "away@a", "250; away@a; bob@b answer")
    r.send("reject", "bob@b", "reject@a", "550 5.7.1")
    yield
    r.send("vacation-once", "bob@b", "away@a", "250; away@a")


def renames(r):
    r.add("maiden@b")
    r.ctl("alias", "add", "club@a", "maiden@b")
    yield
    r.ctl("user", "rename", "maiden@b", "married@b", "--yes")
    r.users[r.users.index("maiden@b")] = "married@b"
    r.inbound("renamed", "club@a", "250; married@b")


def next_owners(r):
    """An address that gets a new owner inherits none of the other domain's references."""
    r.add("leaver@b", "old@b", "forwarder@a", "heir@b")
    r.ctl("domain", "alias", "add", "also-" + r.domain("b"), "@b")
    r.ctl("alias", "add", "role@b", "ben@b")
    r.ctl("alias", "add", "edited@b", "ben@b")
    r.ctl("alias", "add", "only@a", "leaver@b")
    r.ctl("alias", "add", "chain@b", "only@a", "bob@b")
    for name, target in {"leaver": "leaver@b", "spelled": "leaver+x@also-" + r.domain("b"), "old": "old@b", "role": "role@b",
                         "edited": "edited@b"}.items():
        r.ctl("alias", "add", f"with-{name}@a", "amy@a", target)
    r.ctl("alias", "add", "private@a", "amy@a", "--senders", "old@b")
    r.ctl("user", "forward", "forwarder@a", "old@b")
    yield
    r.ctl("user", "remove", "leaver@b", "--yes")
    r.see("next-owner-report", "configuration" in r.ctl("user", "rename", "old@b", "fresh@b", "--no-alias", "--yes").stdout, False)
    r.users = [user for user in r.users if user not in ("leaver@b", "old@b")] + ["fresh@b"]
    r.add("leaver@b", "old@b")
    for alias, target in ("role@b", "heir@b"), ("edited@b", "ben@b"):
        r.ctl("alias", "remove", alias, "--yes")
        r.ctl("alias", "add", alias, target)
    yield
    r.ctl("alias", "add", "only@a", "amy@a")
    for name, expected in {"leaver": "", "spelled": "", "old": "; fresh@b", "role": "", "edited": "; ben@b"}.items():
        r.inbound(f"next-owner-{name}", f"with-{name}@a", "250; amy@a" + expected)
    r.inbound("next-owner-chain", "chain@b", "250; bob@b")
    r.inbound("next-owner-forward", "forwarder@a", "250; fresh@b")
    r.send("next-owner-list", "fresh@b", "private@a", "250; amy@a")


def meetings(r):
    def store(uid, organizer, attendee, hour):
        text = meeting(uid, r.full(organizer), [r.full(attendee)], f"SEQUENCE:{hour}", start=f"20300107T{hour:02}0000Z")
        r.person(organizer).store(text).ok()

    def find(user, uid):
        person = r.person(user)
        return next(((path, text) for path, text in person.items(person.calendar).items() if f"UID:{uid}" in text.split()), ("", ""))

    def state(user, uid):
        text = find(user, uid)[1]
        return "none" if not text else "canceled" if "STATUS:CANCELLED" in text else re.search(r"DTSTART:\d+T(\d\d)", text)[1]

    pairs = ("ann@a", "bob@b"), ("bob@b", "ann@a")
    for organizer, attendee in pairs:
        for uid in "moved", "canceled":
            store(f"{uid}-{organizer[-1]}", organizer, attendee, 9)
    yield
    for organizer, attendee in pairs:
        moved, canceled, new = (f"{uid}-{organizer[-1]}" for uid in ("moved", "canceled", "new"))
        store(moved, organizer, attendee, 10)
        store(new, organizer, attendee, 11)
        r.person(organizer).delete(find(organizer, canceled)[0]).ok()
        for uid, expected in (moved, "10"), (canceled, "canceled"), (new, "11"):
            r.see(f"meeting-{uid}", lambda user=attendee, uid=uid: state(user, uid), expected)
    yield
    for organizer, attendee in pairs:
        uid = f"moved-{organizer[-1]}"
        path, text = find(attendee, uid)
        r.person(attendee).put(path, answered(re.sub(r"\r?\n ", "", text), r.full(attendee), "ACCEPTED")).ok()
        r.see(f"meeting-{uid}-answer", lambda o=organizer, a=attendee, uid=uid: params(find(o, uid)[1], r.full(a)), ["ACCEPTED"])


def relay_clients(r):
    yield
    for letter in "ab":
        for name, to in ("a", "ann@a"), ("b", "bob@b"), ("out", "pat@far.example"):
            r.send(f"scanner-{letter}-to-{name}", f"scanner@{letter}", to, f"250; {to}", source=SCANNER_HOST)
    r.send("scanner-other-author", "scanner@a", "amy@a", "250; amy@a", source=SCANNER_HOST, author="scanner@b")
    r.send("scanner-foreign", OUTSIDER, "pat@far.example", "550 5.7.1", source=SCANNER_HOST)


def logins(r):
    def outcome(login):
        try:
            login()
        except (Failure, ImapNo, Refused) as e:
            return re.search(r"AUTHENTICATIONFAILED|535|$", str(e))[0] or str(e)
        return "ok"

    yield
    node = r.entrance.node
    for letter, user in ("a", r.full("ann@a")), ("b", r.full("bob@b")):
        for name, login in {"imap": lambda: Imap(node, user).logout(), "pop3": lambda: Pop3(node, user).quit(),
                            "sieve": lambda: ManageSieve(node, user, node.cluster.tls).close(),
                            "jmap": lambda: Jmap(node, user).call("Mailbox/get", ids=None),
                            "dav": lambda: Dav(node, user).calendar}.items():
            r.see(f"login-{name}-{letter}", outcome(login), "ok")
        r.see(f"login-wrong-{letter}", outcome(lambda: Imap(node, user, "wrong")), "AUTHENTICATIONFAILED")
        r.set("logins.domain", r.domain(letter))
        r.see(f"login-without-domain-{letter}", outcome(lambda: Imap(node, user.split("@")[0]).logout()), "ok")


def sharing(r):
    def shared(user):
        with contextlib.closing(Imap(r.entrance.node, r.full(user))) as imap:
            return sorted({r.short(name.decode()) for row in imap.do('LIST "" "*"') for name in re.findall(rb"Shared/([^/\"]+)", row[0])})

    r.ctl("share", "create", "desk@a", "amy@a", "ben@b", "--send-as")
    yield
    r.see("share-colleague", lambda: shared("amy@a"), ["desk@a"])
    r.see("share-neighbor", lambda: shared("ben@b"), ["desk@a"])
    r.send("send-as-share", "desk@a", "ann@a", "250; ann@a", login="ben@b")
    with contextlib.closing(Imap(r.entrance.node, r.full("ann@a"))) as imap, contextlib.suppress(ImapNo):
        imap.do(r.full('SETACL INBOX "bob@b" lr'))
    r.see("share-by-user", lambda: shared("bob@b"), [])


def sending_limit(r):
    r.add("busy@a")
    yield from [None] * 3  # until the other stories have ended
    r.set("queue.rate", "1")
    r.send("limit-neighbors", "busy@a", "bob@b ben@b", "250; ben@b; bob@b")
    r.send("limit-outside", "busy@a", "pat@far.example kim@far.example", "450 4.7.1")
    r.set("queue.rate", "2000")


STORIES = mail, forged_senders, aliases, lists, forwards_and_sieve, renames, next_owners, meetings, relay_clients, logins, sharing, \
    sending_limit


# ---- the comparison ----

def world_new(t):
    world = World(t, nodes=1, settings=["limits.password_cost=1"])
    world.set("relay.networks", SCANNER_HOST)
    world.set("sieve.redirect", "local")
    return world


def domains_add(r, worlds):
    for letter in "ab":
        r.ctl("domain", "add", "@" + letter)
        for world in worlds:
            world.dns.records[r.domain(letter)] = [("TXT", "v=spf1 ip4:127.0.0.1 -all")]
            world.dns.records["_dmarc." + r.domain(letter)] = [("TXT", "v=DMARC1; p=reject")]
    r.add("ann@a", "amy@a", "bob@b", "ben@b")


def settle(worlds):
    """Mail can pass back and forth, so all clusters must be idle twice in a row."""
    def work():
        return [row for world in worlds * 2 for row in ["job"] * int(world.node.metric("merlion_scheduling_jobs")) + world.queue()
                if row == "job" or not (row["state"] == "waiting" and row["attempts"] or row.get("quarantined"))]
    wait_for(lambda: not work(), 90, lambda: f"still under way: {work()}", every=0.1)


def advance(stories, worlds):
    stories[:] = [story for story in stories if next(story, "ended") is None]
    settle(worlds)


def compare(r, expected):
    def differences():
        seen = r.observe()
        return [f"{name}: {seen[name]!r} instead of {value!r}" for name, value in expected.items() if seen[name] != value]
    wait_for(lambda: not differences(), 15, lambda: "\n  ".join([f"in the run {r.name}:", *differences()]), every=0.5)


def manual_check():
    with open(os.path.join(TOP, "docs/guide/paired-clusters.md")) as f:
        table = f.read().split("## Differences from one cluster\n")[1].split("\n#")[0]
    stated = re.findall(r"(?m)^\| (.*?) \|", table)[2:]
    check(stated == list(DIFFERENCES), f"the manual states {stated}, and the test allows {list(DIFFERENCES)}")


def run(t):
    manual_check()
    worlds = single, east, west = [world_new(t) for _ in range(3)]
    pair(east.cluster, west.cluster, ("east", "west"), direct=True)
    reference = Run("single", single, single)
    splits = {Run(f"{letter}-{name}", east, east): (letter, entrance) for letter in ("a" if t.quick else "ab")
              for name, entrance in (("east", east), ("west", west))}
    for r in reference, *splits:
        domains_add(r, worlds)
    stories = [story(r) for r in (reference, *splits) for story in STORIES]
    advance(stories, worlds)
    t.say("the domains are set up")
    for r, (letter, entrance) in splits.items():
        east.ctl("domain", "move", r.domain(letter), "--to", "west", "--yes", "--accept-losses")
        r.owners[letter], r.entrance = west, entrance
        wait_route(east.cluster, r.domain(letter), "west")
        wait_route(west.cluster, r.domain("b" if letter == "a" else "a"), "east")
    while stories:
        advance(stories, worlds)
    t.say("the stories have ended")
    allowed = {name: value for observations in DIFFERENCES.values() for name, value in observations.items()}
    check(all(reference.expected[name] != value for name, value in allowed.items()), "an allowed difference is none")
    compare(reference, reference.expected)
    for r in splits:
        compare(r, reference.expected | allowed)
    t.say(f"{len(reference.expected)} observations are equal in {1 + len(splits)} runs, except {len(allowed)}")
