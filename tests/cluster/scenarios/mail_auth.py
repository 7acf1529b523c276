"""What goes out is signed: by every node, over a change of keys and a killed node, and other implementations agree."""
import collections
import functools
import email
import email.policy
import json
from concurrent.futures import ThreadPoolExecutor

from support import rspamd, unbound
from support.cluster import check, free_base, needs, wait_for
from support.dns import Dns
from support.signatures import publish, selectors, verified
from support.sink import Sink
from support.smtp import send
from support.submit import Refused, Submit, Uncertain, message

DOMAIN = "example.sg"
MANY, SESSIONS, TO = 5000, 6, "someone@sink.example"
# What canonicalization has an opinion on: more header, and the end of the body.
SHAPES = [("", ""), ("Cc: <a@sink.example>,\r\n\t  <b@sink.example>  \r\n", "blanks \t at the end \t\r\n\r\n\r\n"),
          ("REPLY-TO:<a@sink.example>\r\n", ".\r\n..\r\n.a dot\r\n"), ("Bcc: <c@sink.example>\r\n", "x" * 998 + "\r\n"),
          ("MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n", "Grüße, 新加坡\r\n"),
          ("References:\r\n" + " <a@b.example>\r\n" * 50, " \r\n\t\r\n"), ("In-Reply-To:\r\n", "\r\n indented\r\n")]


def dns_forget(node):
    """All nodes will ask anew in a moment, as they do when mail that waits is flushed."""
    user, to = node.cluster.users[0], "someone@down.example"

    def waiting():
        return "waiting" in node.ctl("queue", "list", "--recipient", to).stdout
    if not waiting():
        send(Submit(node, user), user, [to], message("waits", user, to))
    wait_for(waiting, 30, "no mail waits")
    node.ctl("queue", "flush")


def submit(cluster, numbers, at):
    """In one session; what gets no answer goes to the next node."""
    user, session = cluster.users[0], None

    def taken(data):
        nonlocal session, at
        try:
            session = session or Submit(cluster.nodes[at % len(cluster.nodes)], user)
            session.send(user, [TO], data)
            return True
        except (OSError, Refused, Uncertain):
            session, at = None, at + 1
            return False
    for i in numbers:
        head, tail = SHAPES[i % len(SHAPES)]
        data = message(f"many-{i}", user, TO, 300000 if i % 101 == 0 else 300 + i % 11 * 500, head) + tail.encode()
        wait_for(lambda: taken(data), 60, "no node takes mail")
    session.quit()


def all_verify(arrivals, resolver, verifier):
    """Both signatures of each, by python3-dkim and by rspamd."""
    @functools.cache
    def text_of(name):
        text, secure = resolver.text(name)
        check(secure, f"{name} is not in a signed zone")
        return text
    wait_for(verifier.answers, 600, "rspamd does not answer", every=0.5)
    for a in arrivals:
        check(verified(text_of, a.data) == (2, 2), f"python3-dkim does not agree: {a.data[:2000]}")
        found = verifier.symbols(a.data, ["DKIM_CHECK", "R_DKIM_ALLOW"])
        check(set(found.get("R_DKIM_ALLOW", [])) == {f"{DOMAIN}:s={s.decode()}" for s in selectors(a.data)},
              f"rspamd does not agree: {found} {a.data[:2000]}")
    forged = arrivals[0].data.replace(b"\r\nSubject: ", b"\r\nSubject: Re: ")
    check(verified(text_of, forged) == (0, 2) and "R_DKIM_ALLOW" not in verifier.symbols(forged, ["DKIM_CHECK", "R_DKIM_ALLOW"]),
          "they agree with anything")


def many(t):
    """Behind unbound, whose signed zone is what mailctl domain dns prints. Keys change and the leader dies while mail goes out."""
    needs(*unbound.PACKAGES, *rspamd.PACKAGES)
    resolver, sink = unbound.Unbound(t.folder("unbound")), Sink("sink.example", keep=True)
    t.cleanups += [resolver.end, sink.end]
    cluster = t.cluster(settings=[f"queue.resolvers={resolver.address}", "queue.dnssec=yes"])
    cluster.add_users(1, DOMAIN)
    first = cluster.nodes[0]
    first.ctl("settings", "set", "queue.routes", f"sink.example host=[mx.sink.example]:{sink.port}; down.example host=127.0.0.1:9")
    first.ctl("settings", "set", "queue.rate", "0")

    def zone_copy():
        # Below a name without records unbound cannot prove, of a zone of its own, that there is no such key, and fails instead.
        more = ["mx.sink.example. IN A 127.0.0.1", f'_domainkey.{DOMAIN}. IN TXT "keys"']
        resolver.publish(first.ctl("domain", "dns", DOMAIN).stdout.splitlines() + more, [DOMAIN])

    def new_keys_show():
        zone_copy()
        dns_forget(first)

    def come_back():
        next(n for n in cluster.nodes if not n.pid()).start()
        cluster.wait_well()
    first.ctl("domain", "sign", DOMAIN)
    zone_copy()
    events = [("new keys", lambda: first.ctl("domain", "sign", DOMAIN, "--rotate")), ("the leader is killed", lambda: cluster.leader().kill()),
              ("it is back", come_back), ("the new keys are published", new_keys_show), ("all are there", lambda: None)]
    each = MANY // len(events)
    with ThreadPoolExecutor(SESSIONS) as pool:
        for begin, (what, happen) in zip(range(0, MANY, each), events):
            sessions = [pool.submit(submit, cluster, range(begin + i, begin + each, SESSIONS), i) for i in range(SESSIONS)]
            wait_for(lambda: sink.count() >= begin + each // 4, 120, lambda: f"{sink.count()} arrive")
            happen()
            for s in sessions:
                s.result()
            wait_for(lambda: sink.count() == begin + each, 120, lambda: f"{sink.count()} of {begin + each} arrive")
            t.say(f"{sink.count()} messages: {what}")
    by = collections.Counter((a.helo, b" ".join(selectors(a.data)).decode()) for a in sink.arrivals)
    check(len(by) == 2 * len(cluster.nodes), f"not each node signed with the old keys and with the new ones: {by}")
    for (host, keys), n in sorted(by.items()):
        t.say(f"{host} signed {n} with {keys}")
    verifier = rspamd.Rspamd(free_base(4) + 1, t.folder("rspamd"), resolver.address)  # the first port is held
    t.cleanups.append(verifier.close)
    all_verify(sink.arrivals, resolver, verifier)
    t.say("rspamd and python3-dkim agree")
    print(f"MAIL-AUTH messages={sink.count()} verified={len(sink.arrivals)} unsigned=0 bad=0")


def run(t):
    dns = Dns()
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    user = cluster.add_users(1, DOMAIN)[0]
    sink = Sink("sink.example", keep=True)
    t.cleanups.append(sink.end)
    first = cluster.nodes[0]
    first.ctl("settings", "set", "queue.hosts", f"sink.example 127.0.0.1:{sink.port}\ndown.example 127.0.0.1:9")

    def submit_many(prefix, count, nodes):
        for i in range(count):
            node, name = nodes[i % len(nodes)], f"{prefix}-{i}"
            send(Submit(node, user), user, ["someone@sink.example"],
                 message(name, user, "someone@sink.example", size=[300, 5000, 200000][i % 3]))
        names = [f"{prefix}-{i}" for i in range(count)]
        wait_for(lambda: all(n in sink.by_name for n in names), 60, lambda: f"not all of {prefix} arrive: {sink.count()}")
        return [sink.by_name[n][0].data for n in names]

    def records():
        return json.loads(first.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"]

    check(not selectors(submit_many("before", 3, cluster.nodes)[0]), "signed without a key")
    first.ctl("domain", "sign", DOMAIN)
    old = records()
    check(sum("_domainkey" in r["record"] for r in old) == 2, f"records to publish: {old}")
    check(not selectors(submit_many("unpublished", 3, cluster.nodes)[0]), "signed with a key that nobody can look up")
    check("PRIVATE" not in json.dumps(old) and "sealed" not in json.dumps(old), "a record shows a private key")
    publish(dns, old)
    dns_forget(first)  # after the rotation they have to by themselves
    dns_kept_s = 31
    t.say("keys are published")
    wait_for(lambda: all(len(selectors(data)) == 2 for data in submit_many(f"probe{t_count()}", 3, cluster.nodes)), dns_kept_s + 30,
             "published keys are not used", every=3)

    total = 0

    def text_of(name):
        return "".join(dns.records.get(name, [()])[0][1:]).encode()

    def all_good(batch, expected):
        nonlocal total
        for data in batch:
            good, n = verified(text_of, data)
            check((good, n) == (2, 2), f"{good} of {n} signatures are right:\n{data[:1500].decode('utf-8', 'replace')}")
            check({s.decode() for s in selectors(data)} == expected, f"signed with {selectors(data)}, not {expected}")
            total += 1

    def names(rows):
        return {r["record"].split("._domainkey")[0] for r in rows if "_domainkey" in r["record"]}

    count = 12
    all_good(submit_many("signed", count, cluster.nodes), names(old))
    for field in ("Sender", "Resent-From"):
        s = Submit(first, user)
        s.send(user, [TO], message(field, f"boss@{DOMAIN}", TO, head=f"{field}: <{user}>\r\n"))
        s.quit()
        wait_for(lambda: field in sink.by_name, 60, f"mail with the user in {field} does not arrive")
        data = sink.by_name[field][0].data
        authors = email.message_from_bytes(data, policy=email.policy.default).get_all("From")
        check([str(author) for author in authors] == [f'"boss via {user}" <{user}>'], f"with the user in {field}, From is {authors}")
        all_good([data], names(old))
    first.ctl("domain", "sign", DOMAIN, "--rotate")
    both = records()
    check(len(names(both)) == 4 and names(old) < names(both), f"after a rotation: {names(both)}")
    all_good(submit_many("rotating", count, cluster.nodes), names(old))
    cluster.nodes[2].kill()
    all_good(submit_many("killed", count, cluster.nodes[:2]), names(old))
    publish(dns, both)
    fresh = names(both) - names(old)
    wait_for(lambda: {s.decode() for s in selectors(submit_many(f"probe{t_count()}", 1, [first])[0])} == fresh, dns_kept_s + 30,
             "new keys are not used", every=3)
    all_good(submit_many("rotated", count, [first]), fresh)
    check(first.ctl("domain", "check", DOMAIN, ok=False).stdout.count("remove this record") == 2, "nobody says which records may go")
    findings = json.loads(first.ctl("domain", "check", DOMAIN, "--json", ok=False).stdout)["records"]
    check([f["code"] for f in findings].count("replaced") == 2, f"the codes of the old keys: {findings}")
    # The first records are gone, as they may be after a week, and our resolver says nothing of the newest keys.
    first.ctl("domain", "sign", DOMAIN, "--rotate")
    cluster.nodes[1].ctl("domain", "list")  # it has caught up
    dns.failing |= {f"{s}._domainkey.{DOMAIN}" for s in names(records()) - names(both)}
    for s in names(old):
        del dns.records[f"{s}._domainkey.{DOMAIN}"]
    good, n = verified(text_of, submit_many("unanswered", 1, [first])[0])
    check(good == 2, f"while DNS fails {good} of {n} signatures are right")
    dns.failing.update(dns.records)
    dns.asked.clear()
    dns_forget(first)
    wait_for(lambda: submit_many(f"probe{t_count()}", 1, [first]) and dns.asked, dns_kept_s + 30, "DNS is not asked", every=0.3)
    good, n = verified(text_of, submit_many("without-dns", 1, [first])[0])
    check(good == 2, f"without any DNS {good} of {n} signatures are right")
    first.ctl("domain", "sign", DOMAIN, "--rotate")

    def refused(why):
        said = first.ctl("domain", "sign", DOMAIN, "--rotate", ok=False).stderr
        check(why in said and names(old) < names(records()), f"the oldest keys are not kept, as {why}: {said}")
    dns.failing.clear()
    refused("within a week")
    dns.records.clear()
    publish(dns, old)
    refused("no newer key is published")
    dns.failing.update(dns.records)
    refused("no newer key is published")
    print(f"MAIL-AUTH signed={total} unsigned=0 bad=0")
    if not t.quick:
        with t.part("unbound and rspamd"):
            many(t)


def t_count(state=[0]):
    state[0] += 1
    return state[0]
