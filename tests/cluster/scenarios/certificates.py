"""The cluster gets certificates by itself: whichever node is asked proves the names, all show what came, whoever dies."""
import json
import socket
import threading

from support.acme import Authority, Problem, b64
from support.certificates import all_show, key_shown, rows, shown
from support.clock import Clock
from support.cluster import check, free_base, wait_for

DAY = 24 * 3600
MAIL, IMAP, LATER, CLOSED, WEAK = (f"{n}.shop.example" for n in ("mail", "imap", "later", "closed", "weak"))


def run(t):
    clock, cluster, leader = Clock(t.folder("clock"), t.preset), None, None
    # Those who are asked whether a name is theirs are never the one that asked for the certificate.
    authority = Authority(t.folder("authority"), free_base(2) + 1,
                          lambda: [(n.host, n.port["webplain"]) for n in cluster.nodes if n is not leader and n.pid()])
    t.cleanups.append(authority.end)
    cluster = t.cluster(settings=[f"queue.ca_file={authority.ca}"], env=clock.env)
    leader, first = cluster.leader(), cluster.follower()
    own = shown(first, "mail.example", cluster.ca)

    def wish(*names):
        first.ctl("settings", "set", "certificates", f"{' '.join(names)} terms=agreed contact=ann@shop.example directory={authority.url}/directory")

    r = first.ctl("settings", "set", "certificates", MAIL, ok=False)
    check(r.returncode and "terms=agreed" in r.stderr, f"nobody agreed to terms, and mailctl says {r.stdout}{r.stderr}")
    authority.binding = "kid-1", bytes(range(224, 256))
    wish(MAIL, IMAP)
    wait_for(lambda: "certificates.eab" in rows(first)[MAIL]["why"], 30, lambda: f"nobody asks for the binding: {rows(first)}")
    first.ctl("settings", "set", "certificates.eab", f"id=kid-1 password={b64(authority.binding[1])}")
    check("password=sealed:" in first.ctl("settings", "get", "certificates.eab").stdout, "the MAC key is stored in the clear")
    all_show(cluster, authority, MAIL, IMAP)
    check(shown(first, "mail.example", cluster.ca) == own, "the certificate of the configuration is gone")
    check(shown(first, "other.example", authority.ca) is None, "a name that nobody wished for has a certificate")
    check(sorted(authority.issued) == sorted([MAIL, IMAP]), f"made were {authority.issued}")
    check(all(r["state"] == "ok" for r in rows(first).values()), f"mailctl certificate list: {rows(first)}")
    t.say("two names, proved by the other nodes, and shown by all")

    # The leader dies while the authority looks at a name: another one goes on.
    authority.held[LATER], authority.asked[LATER] = threading.Event(), threading.Event()
    wish(MAIL, IMAP, LATER)
    check(authority.asked[LATER].wait(30), "nobody wants a certificate for another name")
    dead = leader
    dead.kill()
    leader = wait_for(lambda: next((n for n in [cluster.leader(asked=first)] if n is not dead), None), 30, "nobody leads")
    authority.held[LATER].set()
    all_show(cluster, authority, MAIL, IMAP, LATER)
    dead.start()
    all_show(cluster, authority, LATER)
    cluster.wait_well()
    leader = cluster.leader()
    t.say("the leader died amid an order: another node got the certificate, and the one that came back has it")

    # A name that cannot be had is told, is not asked for again and again, and keeps no other one away.
    first = cluster.nodes[0]
    authority.refused[CLOSED] = Problem("connection", "192.0.2.7: Timeout during connect (likely firewall problem)")
    authority.weak.add(WEAK)
    wish(CLOSED, WEAK, MAIL, IMAP, LATER)

    def problems():
        return json.loads(first.ctl("status", "--json", ok=False).stdout)["problems"]
    told = wait_for(lambda: [p for p in problems() if CLOSED in p], 30, lambda: f"nobody says that {CLOSED} has none: {problems()}")[0]
    check("port 80" in told and "firewall" in told, f"status says {told}")
    row = rows(first)[CLOSED]
    check(row["state"] == "failing" and row["next_ms"] and "Timeout" in row["why"], f"mailctl certificate list: {row}")
    t.say(told)
    # One that clients cannot be given is that name's trouble alone, and the others stay.
    row = wait_for(lambda: rows(first)[WEAK]["why"] and rows(first)[WEAK], 30, lambda: f"mailctl certificate list: {rows(first)}")
    check(row["state"] == "failing" and "is unusable" in row["why"], f"mailctl certificate list: {row}")
    all_show(cluster, authority, MAIL, IMAP, LATER)
    t.say(f"{WEAK}: {row['why']}")

    # Two months later all are renewed, once, whatever the authority's clock says; then the operator opens the port.
    before = {n: shown(first, n, authority.ca) for n in (MAIL, IMAP, LATER)}
    key = key_shown(first, MAIL, authority.ca)
    del authority.refused[CLOSED]
    authority.weak.clear()
    tries = [o["name"] for o in authority.orders].count(CLOSED)
    check(tries == 1, f"{CLOSED} was tried {tries} times at once")
    # Meanwhile another node leads: what is made is fetched all the same, and not made again.
    authority.made = lambda: cluster.leader(asked=first).ctl("leader", "transfer", ok=False)
    clock.advance(62 * DAY)
    all_show(cluster, authority, CLOSED)
    wait_for(lambda: all(shown(n, name, authority.ca) not in (None, old) for n in cluster.nodes for name, old in before.items()), 30,
             lambda: f"they are not renewed: {rows(first)}", every=0.2)
    before = shown(first, MAIL, authority.ca)
    check(key_shown(first, MAIL, authority.ca) == key, "a renewal has another key, which no TLSA record names")
    # The nodes' own certificates are due as well. A node that is reconnecting with its new one may miss the next challenge.
    wait_for(lambda: all("this node has a new certificate" in n.log_text() for n in cluster.nodes), 60, "a node keeps its old certificate")
    cluster.wait_well()
    check("TLSA" in first.ctl("certificate", "renew", MAIL, "--new-account").stdout, "nobody warns of TLSA records")
    wait_for(lambda: shown(first, MAIL, authority.ca) not in (None, before), 30, lambda: f"mailctl certificate renew: {authority.issued}")
    check(key_shown(first, MAIL, authority.ca) != key, "a key that was stolen stays")
    wait_for(lambda: not problems(), 30, lambda: f"all is well, but {problems()}")
    check(not authority.made, "leadership did not move")
    made = {n: authority.issued.count(n) for n in (MAIL, IMAP, LATER, CLOSED)}
    check(made[MAIL] == 3 and made[IMAP] == made[LATER] == 2 and made[CLOSED] == 1, f"they were renewed again and again: {made}")
    check(len({o["who"] for o in authority.orders}) == 2, "a new account is the old one")
    t.say(f"renewed after two months, and when asked: {made}")

    check(len(authority.registered) == 2, f"the binding was used for {authority.registered}")

    # The authority is about to revoke a certificate, and says so in its renewal information.
    old = shown(first, LATER, authority.ca)
    authority.revoked.add(int(old, 16))
    clock.advance(7 * 3600)
    wait_for(lambda: shown(first, LATER, authority.ca) not in (None, old), 30, lambda: f"no early renewal: {rows(first)}", every=0.2)
    check(int(old, 16) in authority.replaced, "the order does not say which certificate it replaces")
    t.say("renewed early, as the authority suggested")

    # A new key is asked for while an order with the old one is under way. The authority knows the certificate as replaced.
    key = key_shown(first, IMAP, authority.ca)
    authority.replaced.append(int(shown(first, IMAP, authority.ca), 16))
    first.ctl("settings", "set", "certificates.key", "rsa")
    authority.made = lambda: first.ctl("certificate", "renew", IMAP, "--new-key")
    first.ctl("certificate", "renew", IMAP)
    wait_for(lambda: key_shown(first, IMAP, authority.ca) != key, 30, "the wish for a new key is lost", every=0.2)
    key = key_shown(first, IMAP, authority.ca)
    check(b"Modulus" in authority.openssl("pkey", "-pubin", "-text", text=key), f"the new key is not RSA: {key}")

    # The operator changes his mind amid an order, and takes an authority that takes connections and never answers: it is asked all the
    # same, and nobody waits for it, not even the end of the node.
    silent = socket.create_server(("127.0.0.1", 0))
    t.cleanups.append(silent.close)
    authority.held[MAIL], authority.asked[MAIL] = threading.Event(), threading.Event()
    first.ctl("certificate", "renew", MAIL)
    check(authority.asked[MAIL].wait(30), "mailctl certificate renew does nothing")
    first.ctl("settings", "set", "certificates", f"{MAIL} terms=agreed directory=https://127.0.0.1:{silent.getsockname()[1]}/directory")
    first.ctl("certificate", "renew")
    authority.held[MAIL].set()
    silent.settimeout(30)
    kept = silent.accept()
    t.cleanups.append(kept[0].close)
    check(shown(first, MAIL, authority.ca) and not shown(first, IMAP, authority.ca), "a certificate stays without a wish, or goes with one")
    for n in cluster.nodes:
        n.stop()
    t.say("an authority that never answers holds up nothing")
