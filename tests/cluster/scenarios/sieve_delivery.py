"""Sieve at delivery: filing, rejection, vacation, redirects, junk and limits; each effect exactly once while the leader is killed.
python3-dkim verifies the replies and the redirected mail."""
import base64
import collections
import itertools
import os
import re
import threading

from support.cluster import check, wait_for
from support.mail import Imap, Refused, Smtp, Uncertain, until
from support.sieve_world import DOMAIN, World
from support.smtp import send
from support.submit import Submit, message
from support.users import HASH

LIST_USERS, SHARES = 1000, 500  # shares: the most that one user can be a member of


def filing(w):
    ann = w.user("ann", '''
        # rule:[Lists]
        if envelope :detail "to" "list" { fileinto :create :flags ["\\\\Seen", "work"] "Lists/dev"; fileinto "Archive"; }
        if header :is "subject" "missing" { fileinto "Nowhere"; }
        if header :is "subject" "dropped" { discard; }
        # rule:[Broken]
        if header :is "subject" "error" { fileinto "Archive"; reject "no"; }
        if header :is "subject" "large" { if body :raw :contains "the needle" { addheader "X-Found" "yes"; fileinto "Trash"; } }
        if header :is "subject" "twice" { if duplicate :uniqueid "once" { discard; } }''')
    w.send("list", f"ann+list@{DOMAIN}")
    for name in ("missing", "dropped", "error", "twice", "twice"):
        w.send(name, ann, size=1000 + len(w.messages(ann)) * 100)
    large = message("large", "sam@far.example", ann) + base64.encodebytes(os.urandom(3 << 20)).replace(b"\n", b"\r\n") + b"the needle\r\n"
    send(Smtp(w.node), "sam@far.example", [ann], large)
    w.has(ann, ["missing", "error", "Mail filter error", "twice"])
    w.has(ann, ["list"], "Archive")
    c = Imap(w.node, ann)
    c.select("Lists/dev")
    flags = c.do("FETCH 1 FLAGS")[0][0]
    check(b"\\Seen" in flags and b"work" in flags, f"flags: {flags}")
    c.logout()
    edited, = w.messages(ann, "Trash")
    check(edited.startswith(b"Return-Path: <sam@far.example>\r\nX-Found: yes\r\n") and edited.endswith(large), "the edited copy differs")
    w.traced("list", 'rule "Lists"', "Lists/dev", "Archive")
    w.send("plain", ann)
    w.traced("plain", "keep", "INBOX")
    w.traced("missing", "no such mailbox", "INBOX")
    w.traced("error", "error: ", 'rule "Broken"')


def rejecting(w):
    rex, pam = w.user("rex", 'reject "Not here";'), w.user("pam")
    check("550 5.7.1 Not here" in w.refusal("alone", rex), "the reason is not in the reply")
    check(w.refusal("lmtp", rex, pam, service="lmtp").count("550") == 1, "LMTP does not refuse exactly one recipient")
    w.send("forged", rex, pam, sender="forged@far.example")
    w.send("signed", rex, pam, sender="signed@far.example", signed=True)
    w.has(rex, [])
    w.has(pam, ["lmtp", "forged", "signed"])
    check(not w.sent("forged@far.example"), "backscatter")
    notice, = w.sent("signed@far.example")
    check(notice.sender == "" and b"Not here" in notice.data, f"the rejection notice:\n{notice.data.decode()}")


def vacation(w):
    val = w.user("val", 'vacation :from "boss@far.example" :subject "val is away" "Back soon.";')
    vic = w.user("vic", 'vacation :subject "vic is away" "Back soon."; if header :contains "subject" "away" { fileinto "Archive"; }')
    w.ctl("alias", "add", f"valerie@{DOMAIN}", val)
    w.ctl("alias", "add", f"team@{DOMAIN}", val, vic)
    w.send("team", f"team@{DOMAIN}", sender="one@far.example")
    w.send("bulk", val, sender="one@far.example", head="Precedence: bulk\r\n")
    check(not w.sent("one@far.example"), "list or bulk mail was answered")
    for i, node in enumerate(w.cluster.nodes):
        w.send(f"alias{i}", f"valerie@{DOMAIN}", sender="one@far.example", node=node)
    reply, = w.sent("one@far.example")
    check(reply.sender == "" and b"boss@" not in reply.data and w.signer(reply.data) == DOMAIN, f"the reply:\n{reply.data.decode()}")
    for tag in "0123aa11bb", "0124cc22dd":
        w.send(tag, vic, sender=f"prvs={tag}=sue@far.example")
    replies = w.sent("prvs=0123aa11bb=sue@far.example") + w.sent("prvs=0124cc22dd=sue@far.example")
    check([b"To: <sue@far.example>" in r.data for r in replies] == [True], f"{len(replies)} replies to a BATV sender, or the wrong To")
    send(Submit(w.node, vic), vic, [val], message("local", vic, val))
    w.has(vic, ["val is away"], "Archive")
    w.has(val, ["team", "bulk", "alias0", "alias1", "alias2", "local"])


def redirecting(w):
    red = w.user("red", 'if header :is "subject" "lost" { redirect "gone@far.example"; } else { redirect "out@far.example"; }')
    text = w.send("out", red, signed=True)
    out, = w.sent("out@far.example")
    check(out.sender.startswith("SRS0=") and out.data.endswith(text) and w.signer(out.data) == "far.example", f"from {out.sender}")
    send(Smtp(w.node), "sam@far.example", [red], out.data)
    w.has(red, ["out"])  # it came back, and stays
    text = w.send("lost", red)
    check(not w.sent("sam@far.example") and text in w.messages(red)[-1], "a failed redirect does not return to the user")
    w.set("sieve.redirect", "local")
    w.cluster.verify()
    w.send("forbidden", red)
    w.traced("forbidden", "sieve.redirect")
    check(len(w.messages(red)) == 3 and len(w.sent("out@far.example")) == 1, "a forbidden redirect was sent or lost")
    ping, pong = w.user("ping", f'redirect "pong@{DOMAIN}";'), w.user("pong", f'fileinto "Archive"; redirect "ping@{DOMAIN}";')
    w.send("loop", ping)
    w.has(ping, [])
    w.has(pong, ["loop"])
    w.has(pong, ["loop"], "Archive")
    w.set("sieve.redirect", "any")


def several_addresses(w):
    """One message for several addresses of one user."""
    una = w.user("una", '''
        if envelope :detail :matches "to" "spam*" { discard; }
        if envelope :detail "to" ["one", "two"] { fileinto "Archive"; redirect "una@far.example"; }
        if envelope :localpart "to" ["old", "older"] { reject "Retired"; }''')
    spam, one, two, old, older = (f"{name}@{DOMAIN}" for name in ("una+spam", "una+one", "una+two", "old", "older"))
    w.apply([{"alias": alias, "targets": [una]} for alias in (old, older)])
    w.send("discard-first", spam, una)
    w.send("discard-last", una, spam)
    w.send("filed", one, una, two)
    w.send("retired-one", old, una, sender="partly@far.example", signed=True)
    check(w.refusal("retired-lmtp", old, una, service="lmtp").count("550") == 1, "LMTP does not refuse exactly one address")
    check("550 5.7.1 Retired" in w.refusal("retired-all", old, older), "a message that is rejected for each address is accepted")
    w.send("many", *(f"una+spam{i}@{DOMAIN}" for i in range(8)), f"una+ninth@{DOMAIN}")
    w.has(una, ["discard-first", "discard-last", "filed", "retired-one", "retired-lmtp", "many"])
    w.has(una, ["filed"], "Archive")
    check(len(w.sent("una@far.example")) == 1, "the same redirect is not sent exactly once")
    notice, = w.sent("partly@far.example")
    check(old.encode() in notice.data, f"the rejection notice:\n{notice.data.decode()}")
    w.traced("discard-last", f"for {spam}: discard", f"for {una}: keep")
    w.traced("many", "too many addresses")


def overlapping_forwards(w):
    ring = [w.user(f"ring{i}") for i in range(7)]
    w.apply([{"forward": u, "targets": [t for t in ring if t != u], "keep": True} for u in ring])
    w.send("to-one", ring[0])
    w.send("to-all", *ring)
    for user in ring:
        w.has(user, ["to-one", "to-all"])
    w.traced("to-one", "not sent again")

    top, left, right, bottom = (w.user(name) for name in ("top", "left", "right", "bottom"))
    w.apply([{"forward": top, "targets": [left, right]}] + [{"forward": u, "targets": [bottom]} for u in (left, right)])
    w.send("diamond", top)
    w.send("direct", left, bottom)
    w.has(bottom, ["diamond", "direct"])
    w.has(left, [])
    w.has(right, [])

    # Neither a circle in which nobody stores the message nor a rejecting target may lose it.
    w.apply([{"forward": left, "targets": [right]}, {"forward": right, "targets": [left]}])
    w.send("circle", left, right)
    check(len(w.messages(left) + w.messages(right)) == 1, "a circle of forwards does not store exactly one copy")
    w.script(bottom, 'reject "No";')
    w.apply([{"forward": top, "targets": [bottom]}])
    w.send("declined", top)
    w.send("declined-direct", top, bottom)
    w.script(top, 'fileinto "Archive";')
    w.apply([{"forward": top, "targets": [bottom], "keep": True}])
    w.send("has-a-copy", top)
    w.has(top, ["declined", "declined-direct"])
    w.has(top, ["has-a-copy"], "Archive")


def failed_actions(w):
    """The operator's scripts apply to a message that is kept because the user's action failed."""
    failing = (w.user("nobox", 'fileinto :flags "\\\\Seen" "Nowhere";'), w.user("nouser", f'redirect "nobody@{DOMAIN}";'))
    w.script("cluster", 'addheader "X-External" "yes"; addflag "external";', "--before")
    w.send("before", *failing)
    w.script("cluster", 'fileinto "Archive";', "--after")
    w.send("after", *failing)
    for user, (name, mailbox) in itertools.product(failing, (("before", "INBOX"), ("after", "Archive"))):
        w.has(user, [name], mailbox)
        c = Imap(w.node, user)
        c.select(mailbox)
        flags = c.do("FETCH 1 FLAGS")[0][0]
        c.logout()
        check(b"external" in flags and b"\\Seen" not in flags, f"{user} has {flags} in {mailbox}")
        check(b"X-External: yes\r\n" in w.messages(user, mailbox)[0], f"{user} lacks the added field in {mailbox}")
    for role in ("--before", "--after"):
        w.ctl("sieve", "deactivate", "cluster", role)


def shared_mailbox(w):
    desk = w.user("desk")
    clerk = w.user("clerk", f'fileinto "Shared/{desk}/Archive";')
    w.ctl("share", "add", desk, clerk)
    w.send("shared", clerk)
    w.has(desk, ["shared"], "Archive")
    w.traced("shared", f"  Shared/{desk}/Archive")


def annotations(w):
    """A script reads what IMAP has set: not another's private annotations, and none of a mailbox that is not shared."""
    office, stranger = w.user("office"), w.user("outsider")
    member = w.user("mole", f'''require "mboxmetadata";
        if allof (metadata :matches "INBOX" "/Private/Comment" "of m*", metadataexists "Archive" "/private/specialuse",
                  metadata "Shared/{office}/Archive" "/shared/comment" "public", not metadataexists "INBOX" "/private/other",
                  not metadataexists "Shared/{office}/Archive" "/private/comment",
                  not metadataexists "Shared/{stranger}/Archive" "/shared/comment") {{ fileinto "Archive"; }}''')
    w.ctl("share", "add", office, member)
    for user, mailbox in (member, "INBOX"), (office, "Archive"), (stranger, "Archive"):
        c = Imap(w.node, user)
        c.do(f'SETMETADATA {mailbox} (/private/comment "of {user}" /shared/comment "public")')
        c.logout()
    w.send("annotated", member)
    w.has(member, ["annotated"], "Archive")


def junk(w):
    jo = w.user("jo", '''
        if spamtest :percent :value "eq" :comparator "i;ascii-numeric" "62" { addflag "scored"; }
        if spamtest :percent :value "eq" :comparator "i;ascii-numeric" "4" { fileinto "Archive"; stop; }
        if header :is "subject" "spam-rescued" { fileinto "INBOX"; stop; }
        vacation "Away."; redirect "junk@far.example";''')
    for name in ("ham", "spam-kept", "spam-rescued"):
        w.send(name, jo, sender="spammer@far.example")
    w.has(jo, ["ham"], "Archive")
    w.has(jo, ["spam-rescued"])
    check(not w.sent("junk@far.example") and not w.sent("spammer@far.example"), "junk was forwarded or answered")
    c = Imap(w.node, jo)
    c.select("INBOX")
    check(b"scored" in c.do("FETCH 1 FLAGS")[0][0], "7.5 points are not 62 percent")
    c.logout()
    with open(os.path.join(os.path.dirname(__file__), "../../../docs/guide/sieve.md")) as guide:
        recipe = re.search(r"```sieve\n(require \[\"spamtestplus.*?)```", guide.read(), re.S).group(1)
    w.script(DOMAIN, recipe, "--before")
    w.send("spam-rescued", jo, size=2000)
    w.has(jo, ["spam-kept", "spam-rescued"], "Junk")
    w.script(DOMAIN, "keep;", "--before")


def large_list(w):
    members = [f"m{i}@{DOMAIN}" for i in range(LIST_USERS)]
    readers = [w.user(f"reader{i}") for i in range(LIST_USERS // SHARES)]
    expected = {m: ("Archive", "Trash", "Lists/all")[i % 3] for i, m in enumerate(members)}
    w.apply([line for i, m in enumerate(members) for line in (
        {"user": m, "hash": HASH}, {"share": m, "members": {readers[i // SHARES]: "read"}},
        {"script": "main", "owner": m, "role": "active", "text": f'require ["fileinto", "mailbox"]; fileinto :create "{expected[m]}";'})])
    w.apply([{"alias": f"all@{DOMAIN}", "targets": members}, {"alias": f"crowd@{DOMAIN}", "targets": members[:120:3]}])
    slow = members[-1]  # needs more than a fifth of the step limit, which is its share among 1,000 recipients
    w.script(slow, 'if body :raw :contains "absent" { discard; }\n' * 600 + 'fileinto "Archive";')
    w.send("all", f"all@{DOMAIN}", size=100000)
    found, expected = w.shared(*readers), collections.Counter((expected | {slow: "INBOX"}).items())
    expected[slow, "INBOX"] += 1  # the notice of the error
    check(found == expected, f"missing: {list(expected - found)[:5]}, unexpected: {list(found - expected)[:5]}")
    w.send("one", slow, size=100000)
    w.has(slow, ["one"], "Archive")

    w.send("crowd", w.user("fan", f'redirect "crowd@{DOMAIN}";'))
    added = collections.Counter(mailbox for _, mailbox in (w.shared(readers[0]) - found).elements())
    check(added == {"Archive": 31, "INBOX": 9}, f"one recipient does not run 32 users' scripts: {added}")


def limits(w):
    chain = [w.user("link7", 'fileinto "Archive";')]
    for i in range(6, -1, -1):
        chain.insert(0, w.user(f"link{i}", f'redirect "{chain[0]}";'))
    w.send("six", chain[1])
    w.send("seven", chain[0])
    w.has(chain[-1], ["six"], "Archive")
    w.has(chain[-1], ["seven"])

    edits = [f'addheader "X-Version" "{i}"; fileinto :create "V{i}";' for i in range(5)]
    ed = w.user("ed", "".join(edits[:4]) + f'if header :is "subject" "five" {{ {edits[4]} }}')
    w.send("four", ed)
    w.send("five", ed)
    w.has(ed, ["four"], "V3")
    w.has(ed, ["five"])
    w.traced("five", "more than 4 versions")


def lagging_node(w):
    """A node that missed a script change gets the message before it has caught up."""
    lea = w.user("lea")
    node = next(n for n in w.cluster.nodes if n not in (w.node, w.cluster.leader()))
    for mailbox in ("Archive", "Trash"):
        w.cluster.verify()
        s = Smtp(node, "lmtp")
        s.command(f"MAIL FROM:<>\r\nRCPT TO:<{lea}>\r\nDATA".encode())
        for code in (250, 250, 354):
            s.expect(code)
        node.pause()
        w.script(lea, f'fileinto "{mailbox}";')
        s.wire.send(message(mailbox, "sam@far.example", lea) + b".\r\n")
        node.resume()
        s.expect(250)
        s.quit()
        w.has(lea, [mailbox], mailbox)
    for command in (("settings", "list"), ("settings", "list", "--json"), ("export",)):
        check("sieve.changed" not in w.ctl(*command).stdout, f"{command} shows the internal setting")


def failover(w):
    """Remote senders are answered before the leader dies. Local ones, whose replies are stored exactly once, keep changing."""
    mia = w.user("mia", f'''
        if duplicate {{ reject "A retry is not a duplicate."; stop; }}
        vacation "Away."; fileinto :copy "Archive"; redirect :copy "max@{DOMAIN}";''')
    max_ = w.user("max", 'fileinto "Archive";')
    hub = w.user("hub")
    remote, done, stop, numbers = [f"load{i}@far.example" for i in range(3)], {}, threading.Event(), itertools.count()

    def load(worker):
        turn = worker
        while not stop.is_set():
            number = next(numbers)
            name = f"m{number}"

            def attempt():
                nonlocal turn
                turn += 1
                w.send(name, mia, sender=sender, service="lmtp", node=w.cluster.nodes[turn % 3])
            sender = remote[number // 4 % len(remote)] if number % 4 == 0 else f"hub+{number // 4}@{DOMAIN}"
            until(attempt, 60, errors=(OSError, Refused, Uncertain))
            done[name] = sender
    w.script(hub, 'vacation "Away, too.";')
    threads = [threading.Thread(target=load, args=(i,), daemon=True) for i in range(4)]
    for thread in threads:
        thread.start()
    wait_for(lambda: len(done) > 50, 60, "no mail is delivered")
    for sender in remote:  # a node that dies while it sends may send twice
        wait_for(lambda: w.sent(sender), 30, f"{sender} gets no reply")
    leader = w.cluster.leader()
    leader.kill()
    before = len(done)
    wait_for(lambda: len(done) > before + 100, 60, "no mail is delivered after the failover")
    stop.set()
    for thread in threads:
        thread.join()
    leader.start()
    w.cluster.wait_well()
    for user, mailbox in ((mia, "INBOX"), (mia, "Archive"), (max_, "Archive")):
        w.has(user, done, mailbox)
    replies = collections.Counter(re.search(rb"^To: <?([^>\r]*)", m, re.M).group(1).decode() for m in w.messages(hub))
    replies.update({s: len(w.sent(s)) for s in remote})
    check(replies == collections.Counter(set(done.values())), f"not one reply for each sender: {replies}")
    w.cluster.verify()


def original_recipient(w):
    ulla, uwe = w.user("ulla"), w.user("uwe")
    uli = w.user("uli", 'fileinto "Archive"; addheader "X" "y"; redirect "uli@far.example";')
    orders = f"orders@{DOMAIN}"
    w.ctl("alias", "add", orders, ulla, uli)
    w.send("alone", orders)
    w.send("hidden", uwe, orders)
    w.send("in To", orders, uwe)
    w.send("over the budget", uwe, orders, size=1100000)
    w.send("own address", f"uwe+x@{DOMAIN}")
    field = [orders.encode()]
    for user, mailbox, wanted in ((ulla, "INBOX", [field, field, [], []]), (uli, "Archive", [field, field, [], []]),
                                  (uwe, "INBOX", [[]] * 4)):
        found = [re.findall(rb"^X-Original-To: (.*)\r$", m, re.M) for m in w.messages(user, mailbox)]
        check(found == wanted, f"{user}: {found}")
    sent = [re.findall(rb"(?m)^(X-Original-To|Return-Path|X):", a.data) for a in w.sent("uli@far.example")]
    check(sent == [[b"X"]] * 4, f"redirects have {sent}")


def is_unknown(w, local):
    try:
        w.send(local, f"{local}@{DOMAIN}")
    except Refused as e:
        return "550 5.1.1" in str(e)
    return False


def delimiters(w):
    mary, jane = w.user("mary"), w.user("mary-jane", 'if envelope :detail "to" "shop" { fileinto "Archive"; }')
    check(is_unknown(w, "mary-shop"), "- is a delimiter by default")
    check(w.ctl("settings", "set", "recipient_delimiter", "a", ok=False).returncode == 2, "a letter is accepted")
    w.set("recipient_delimiter", "+-")
    for local in ("Mary-a-b", "mary+jane", "mary-jane", "mary-jane-shop", "mary-jane+shop"):
        w.send(local, f"{local}@{DOMAIN}")
    check(is_unknown(w, "mary-request"), "-request is a detail")
    w.has(mary, ["Mary-a-b", "mary+jane"])
    w.has(jane, ["mary-jane"])
    w.has(jane, ["mary-jane-shop", "mary-jane+shop"], "Archive")
    w.apply([{"alias": f"both@{DOMAIN}", "targets": [f"mary-x@{DOMAIN}", jane, f"mary-jane-x@{DOMAIN}"]}])

    def targets():
        return sorted(re.findall(r'"([\w-]+)@', w.ctl("alias", "show", f"both@{DOMAIN}", "--json").stdout))
    w.ctl("user", "rename", mary, f"may@{DOMAIN}", "--yes")
    check(set(targets()) == {"both", "may-x", "mary-jane", "mary-jane-x"}, f"after the rename: {targets()}")
    w.ctl("user", "remove", jane, "--yes")
    wait_for(lambda: set(targets()) == {"both", "may-x"}, 20, lambda: f"after the removal: {targets()}")
    w.set("recipient_delimiter", "-")
    check(is_unknown(w, "may+x"), "+ is still a delimiter")
    w.set("recipient_delimiter", "+")


def run(t):
    w = World(t)
    for part in (filing, rejecting, vacation, redirecting, several_addresses, overlapping_forwards, failed_actions, shared_mailbox, junk,
                 annotations, original_recipient, delimiters, lagging_node, failover, limits, large_list):
        part(w)
        t.say(part.__name__)
