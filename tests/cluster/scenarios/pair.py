"""Pairing: tokens, what a paired cluster may do, routes among three clusters, outages, new members, and revocation."""
import json
import struct

from support.clock import Clock
from support.cluster import check, wait_for
from support.health import wait_alert, wait_metric, wait_no_problem, wait_problem
from support.pair_client import OWNERSHIP_RECEIVE, STREAM, PairClient, counted
from support.pairing import invite, pair, peers, wait_linked, wait_route

INVALID = "wrong, has expired or has been used"


def refused(node, reason, *words, text=None):
    r = node.ctl(*words, text=text, ok=False)
    check(r.returncode and reason in r.stdout + r.stderr, f"mailctl {' '.join(words)} does not fail with '{reason}': {r.stdout}{r.stderr}")


def accept_refused(cluster, reason, token, name="a"):
    refused(cluster.nodes[0], reason, "pair", "accept", name, text=token + "\n")


def tokens(a, b, clock):
    refused(a.nodes[0], "lower-case", "pair", "invite", "b/c")
    refused(a.nodes[0], "HOST:PORT", "pair", "invite", "b", "--advertise", "no-port")
    accept_refused(b, "not a pairing token", "nonsense")
    replaced, expired, withdrawn = invite(a, "b"), invite(a, "b"), invite(a, "other")
    a.nodes[0].ctl("pair", "revoke", "other", "--yes")
    for token in replaced, withdrawn, expired[:-5] + withdrawn[-5:]:
        accept_refused(b, INVALID, token)
    clock.advance(25 * 3600)
    wait_for(lambda: not json.loads(a.nodes[0].ctl("pair", "list", "--json").stdout)["invitations"], 60, "the invitation does not expire")
    accept_refused(b, INVALID, expired)

    token = invite(a, "b")
    accept_refused(a, "with itself", token)
    b.nodes[0].ctl("domain", "add", "a.example")
    accept_refused(b, "both clusters have the domain a.example", token)
    b.nodes[0].ctl("domain", "remove", "a.example", "--yes")
    b.nodes[0].ctl("pair", "accept", "a", text=token + "\n")
    accept_refused(b, INVALID, token)
    for node in a.nodes[0], b.nodes[0]:
        audit = wait_for(lambda: "pair accept" in (text := node.ctl("audit").stdout) and text, 60, "the pairing is not audited")
        check(token[-11:] not in audit + node.log_text(), "the token is logged")


def permissions(t, a):
    """The test plays a cluster named mock, whose address is the node's own."""
    node, key = a.nodes[0], "K" * 25
    port, unsupported = node.port["peer"], "does not support"
    secret = invite(a, "mock").split("/")[1].replace("-", "")

    def join(cluster):
        return struct.pack("<Q", cluster) + f"{key}127.0.0.1:{port}".encode()

    def check_rejected(*arguments):
        check("alert" in PairClient(t, *arguments).wait_closed(), f"the handshake succeeds: {arguments}")
    invited = PairClient(t, port, f"{secret[:5]} calls", secret)
    check(unsupported in invited.call("pair.health"), "a token allows more than pairing")
    check_rejected(port, f"{secret[:5]} calls", secret, STREAM)
    check_rejected(port, secret[:5], secret, b"")  # as a joining node
    check("malformed" in invited.call("pair.join", b"short"), "a malformed request is accepted")
    check("already paired" in invited.call("pair.join", join(int(peers(node)["b"]["cluster"], 16))), "a token replaces another's key")
    check(invited.call("pair.join", join(7)) == "", "the token does not pair")
    check("not paired" in invited.call("pair.join", join(8)) and "not paired" in invited.call("pair.domains"), "a used token works")

    identity = f"{7:016x} calls"
    for member_port in port, port + 1:
        check_rejected(member_port, identity, key, b"")
    check_rejected(port, f"{peers(node)['b']['cluster']} calls", key)
    paired, oversized = PairClient(t, port, identity, key), PairClient(t, port, identity, key)
    check(paired.call("pair.route", b"a.example") == "", "the owner denies its domain")
    for name in b"b.example", b"", b"\0\xff" * 500000:
        check("not on that cluster" in paired.call("pair.route", name), "a stale route is not refused")
    check(unsupported in paired.call("pair.join", join(8)) and unsupported in paired.call("user list"), "a pairing allows too much")
    wait_route(a, "b.example", "b")
    receive = counted(b"B.example") + struct.pack("<BQQQ", OWNERSHIP_RECEIVE, 0, 1, 1)
    check("third cluster" in paired.call("ownership.change", receive), "a peer moves a third cluster's domain here")
    oversized.process.stdin.write(b"\xff" * 4)
    oversized.wait_closed()
    node.ctl("pair", "revoke", "mock", "--yes")
    paired.wait_closed()
    check_rejected(port, identity, key)


def routes(a, b, c):
    """b and c are each paired with a, but not with each other."""
    node = a.nodes[0]
    accept_refused(a, "another paired cluster is named b", invite(c, "a"), "b")
    c.nodes[0].ctl("apply", "-", "--yes", text="".join(f'{{"domain": "d{i}.example"}}\n' for i in range(300)))
    pair(a, c, ("a", "c"), direct=True)
    wait_for(lambda: peers(node)["c"]["domain_count"] == 301, 60, lambda: f"routes are missing: {peers(node)}", every=0.2)
    row = peers(node)["b"]
    check((row["users"], row["nodes"]) == (1, 1) and row["metadata_bytes"], f"the size is wrong: {row}")

    b.nodes[0].ctl("domain", "alias", "add", "alias.example", "b.example")
    for words in ("add", "Alias.example"), ("alias", "add", "b.example", "a.example"), ("rename", "a.example", "b.example", "--yes"):
        refused(node, "belongs to the paired cluster b", "domain", *words)
    wait_route(a, "alias.example", "b")
    refused(node, "belongs to the paired cluster b", "apply", "-", "--yes", text='{"domain": "alias.example"}\n')

    c.nodes[0].ctl("domain", "add", "alias.example")
    check("alias.example" in wait_problem(node, "pair-routes")[0], "the conflict is not named")
    check("alias.example" in peers(node)["b"]["domains"], "a peer takes a third cluster's domain")
    b.nodes[0].ctl("domain", "alias", "remove", "alias.example", "--yes")
    wait_route(a, "alias.example", "c")
    wait_no_problem(node, "pair-routes")


def move_among_others(a, b, c):
    """a cannot reach b, so it learns the new route from the former owner alone."""
    pair(b, c, ("b", "c"), direct=True)
    move = "domain", "move", "c.example", "--to", "b", "--yes"
    c.nodes[0].ctl(*move, "--no-switch")
    refused(c.nodes[0], "c.example is being moved to b", "pair", "revoke", "b", "--yes")
    refused(b.nodes[0], "c.example is being moved from c", "pair", "revoke", "c", "--yes")
    c.nodes[0].ctl(*move)
    wait_route(a, "c.example", "b")
    wait_route(c, "c.example", "b")
    c.nodes[0].ctl("pair", "revoke", "b", "--yes")


def outage(t, a, b, c):
    node, link = a.nodes[0], pair(a, b)  # replaces the key and the addresses
    link.cut()
    node.stop()
    node.start()
    a.wait_well()
    check(peers(node)["b"]["health"] == "unreachable" and peers(node)["b"]["domains"] == ["b.example"], f"in an outage: {peers(node)}")
    wait_linked(a, "c")
    refused(node, "belongs to the paired cluster b", "domain", "add", "b.example")
    move_among_others(a, b, c)
    for cluster in a, b:
        cluster.nodes[0].ctl("domain", "add", "both.example")
    wait_alert(node, "pair-unreachable", "ticket")
    wait_metric(node, 'pair_reachable{peer="b"}', lambda value: value == 0)
    link.heal()
    check("belongs to this cluster" in wait_problem(node, "pair-routes")[0], "the conflict is not explained")
    check("both.example" not in peers(node)["b"]["domains"], "a peer takes this cluster's domain")
    b.nodes[0].ctl("domain", "remove", "both.example", "--yes")
    wait_no_problem(node, "pair-routes", "pair-unreachable")
    if not t.quick:
        link.silence()
        wait_for(lambda: "no node of the other" in peers(node)["b"]["error"], 60, "calls to a silent cluster keep waiting")
        link.heal()
        wait_linked(a, "b")


def new_members(a, c):
    """In the end, neither the node nor the certificate that c had at the pairing is left."""
    c.machines_add(2)
    first = c.nodes[0]
    for n in c.nodes[1:]:
        token = json.loads(first.ctl("node", "add", n.name, f"127.0.0.1:{n.port['peer']}", "--json").stdout)["token"]
        accept_refused(a, INVALID, token, "c")
        n.start()
        n.ctl("cluster", "join", "--wait", text=token + "\n")
    wait_for(lambda: all(m["role"] == "voter" for m in c.members().values()), 60, "the new nodes do not vote", every=0.2)
    check("pair invite" in first.ctl("cluster", "renew", "--yes").stdout, "nothing says that the pairing's key stays")
    wait_for(lambda: peers(a.nodes[0])["c"]["addresses"].count(",") == 2, 60, "the new members stay unknown", every=0.2)
    first.kill()
    a.nodes[0].ctl("domain", "add", "later.example")
    wait_route(c, "later.example", "a")
    wait_for(lambda: peers(a.nodes[0])["c"]["health"] == "degraded", 60, lambda: f"with a dead node: {peers(a.nodes[0])}", every=0.2)


def revocation(a, b):
    a.nodes[0].ctl("pair", "revoke", "b", "--yes")
    refused(a.nodes[0], "no such paired", "pair", "revoke", "b", "--yes")
    wait_for(lambda: "does not accept this pairing" in (peers(b.nodes[0])["a"]["error"] or ""), 60, "the revoked cluster is served")
    check(list(peers(a.nodes[0])) == ["c"], "the revoked cluster is listed")
    a.nodes[0].ctl("domain", "add", "b.example")


def run(t):
    clock = Clock(t.dir, t.preset)
    a, b, c = t.cluster(nodes=1, env=clock.env), t.cluster(nodes=1), t.cluster(nodes=1)
    for cluster, name in zip((a, b, c), "abc"):
        cluster.add_users(1, f"{name}.example")
    for step, *arguments in ((tokens, a, b, clock), (permissions, t, a), (routes, a, b, c), (outage, t, a, b, c), (new_members, a, c),
                             (revocation, a, b)):
        step(*arguments)
        t.say(step.__name__)
