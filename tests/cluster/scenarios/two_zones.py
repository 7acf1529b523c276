"""Two data centers: no protocol acknowledges a write that one zone lacks; with acknowledge.zones = 1 such mail is counted."""
import json
import socket
import struct

from support.addresses import SENDER
from support.api import Api, Problem
from support.cluster import PASSWORD, UNAVAILABLE, Failure, check, needs, wait_for
from support.health import holds_for, lead, problems, side_by_side, wait_alert, wait_metric, wait_page_problem, wait_problem, wait_readiness
from support.mail import Imap, ImapNo, Pop3, Smtp, dot_stuff
from support.mailboxes import count
from support.mailctl import ask
from support.managesieve import ManageSieve
from support.network import BODIES, CONTROL
from support.smtp import until_data
from support.submit import Submit
from support.totp import enrolled
from support.zones import (ACKNOWLEDGED, LARGE, READY, READ_ONLY, REFUSED, SMALL, UNKNOWN, Sites, imap_outcome, message, smtp_outcome,
                           with_message)


# ---- the paths that acknowledge a write ----
#
# Each function connects a client for an account of its own. It returns a function that attempts one write and returns the outcome,
# and a function that tells whether the write has taken effect.

def found(node, user, criteria="ALL", mailbox="INBOX"):
    client = Imap(node, user)
    client.select(mailbox, "EXAMINE")
    result = client.do(f"SEARCH {criteria}")[-1][0].split()[2:]
    client.logout()
    return bool(result)


def smtp(node, user, size, service="smtp"):
    client = Smtp(node, service)
    return lambda: smtp_outcome(client, SENDER, user, message(user.split("@")[0], size)), lambda: found(node, user)


def lmtp(node, user, size):
    return smtp(node, user, size, "lmtp")


def submission(node, user, size):
    client = Submit(node, user)
    return (lambda: smtp_outcome(client, user, "friend@far.example", message(user.split("@")[0], size, user)),
            lambda: ask(node, "queue", "list", "--sender", user)["matched"] > 0)


def append(node, user, size):
    client = Imap(node, user)
    return lambda: imap_outcome(client, "APPEND INBOX {}", message("appended", size)), lambda: found(node, user)


def store(node, user, size):
    client = with_message(node, user)
    return lambda: imap_outcome(client, r"STORE 1 +FLAGS (\Flagged)"), lambda: found(node, user, "FLAGGED")


def copy(node, user, size):
    client = with_message(node, user)
    return lambda: imap_outcome(client, "COPY 1 Drafts"), lambda: found(node, user, mailbox="Drafts")


def expunge(node, user, size):
    client = with_message(node, user)
    client.do(r"STORE 1 +FLAGS (\Deleted)")
    return lambda: imap_outcome(client, "EXPUNGE"), lambda: not found(node, user)


def pop3(node, user, size):
    def attempt():
        client.wire.send(b"QUIT\r\n")
        try:
            line = client.wire.line()
        except ConnectionError:
            return UNKNOWN
        check(line.startswith((b"+OK", b"-ERR [SYS/TEMP]")), f"POP3 QUIT: {line}")
        return ACKNOWLEDGED if line.startswith(b"+OK") else REFUSED
    with_message(node, user).logout()
    client = Pop3(node, user)
    client.do("DELE 1")
    return attempt, lambda: not found(node, user)


def managesieve(node, user, size):
    def attempt():
        reply = client.do(b'PUTSCRIPT "rules" "keep;"')
        check(reply.status == "OK" or reply.code == "TRYLATER", f"PUTSCRIPT: {reply}")
        return {"OK": ACKNOWLEDGED, "NO": REFUSED, "BYE": UNKNOWN}[reply.status]
    client = ManageSieve(node, user, node.cluster.tls)
    return attempt, lambda: node.ctl("sieve", "get", user, "rules", ok=False).returncode == 0


def has_quota(node, user):
    return ask(node, "user", "show", user)["quota"] == 1 << 30


def mailctl(node, user, size):
    def attempt():
        r = node.ctl("--json", "user", "quota", user, "1G", ok=False)
        check(r.returncode in (0, UNAVAILABLE), f"mailctl user quota: {r.returncode}, {r.stderr}")
        return ACKNOWLEDGED if r.returncode == 0 else UNKNOWN if json.loads(r.stderr)["code"] == "timeout" else REFUSED
    return attempt, lambda: has_quota(node, user)


def http_api(node, user, size):
    def attempt():
        try:
            api.call("user quota", address=user, quota="1G")
            return ACKNOWLEDGED
        except Problem as problem:
            check(problem.status in (503, 504), problem)
            return UNKNOWN if problem.code == "timeout" else REFUSED
    api = Api.with_token(node)
    api.document()
    return attempt, lambda: has_quota(node, user)


WITH_BODY = [smtp, lmtp, submission, append]
PATHS = [*WITH_BODY, store, copy, expunge, pop3, managesieve, mailctl, http_api]


class Writes:
    """Clients that are ready to write on each path, through the leader and through the follower in its zone."""

    def __init__(self, sites, paths=PATHS, size=SMALL):
        self.clients = {f"{path.__name__} through {node.name}": path(node, sites.new_user(), size) for path in paths for node in sites.a}

    def attempt(self, when, *allowed):
        """All at once. An acknowledged write has taken effect, and a refused one has not."""
        outcomes = side_by_side(*(attempt for attempt, _ in self.clients.values()))
        wrong = [f"{name} is {outcome}" for name, outcome in zip(self.clients, outcomes) if outcome not in allowed]
        check(not wrong, f"{when}: {'; '.join(wrong)}")
        for (name, (_, has_effect)), outcome in zip(self.clients.items(), outcomes):
            check(outcome == UNKNOWN or has_effect() == (outcome == ACKNOWLEDGED), f"{when}: {name} is {outcome}, but the data disagrees")
        return outcomes


# ---- with the rule ----

def cut_during_delivery(sites, user, text):
    """The message is committed in zone A, and its sender gives up. The leader refuses it once it has noticed the cut, so the
    dialogue begins before the cut, and no other client competes with it."""
    first = until_data(sites.leader, user)
    sites.cut()
    first.wire.send(dot_stuff(text))
    wait_for(lambda: found(sites.leader, user), 30, "the first attempt is not committed")
    first.wire.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    first.close()


def duplicate_waits(sites, user, text):
    """The retry finds the first attempt, but must not be told 250 yet."""
    for node in sites.follower, sites.leader:
        check(smtp_outcome(Smtp(node), SENDER, user, text) != ACKNOWLEDGED, "a duplicate of a message in one zone is acknowledged")


def away_is_reported(sites):
    wait_readiness(sites.a, READ_ONLY)
    wait_alert(sites.follower, "second-zone-away", "page")
    for node in sites.a:
        zones = sites.zones(node)
        check((zones["count"], zones["required"], zones["away"], zones["degraded"]) == (2, 2, True, False), f"status has {zones}")
        check(zones["one_zone"]["messages"] == 0, f"unacknowledged mail is counted: {zones}")
        wait_metric(node, "second_zone_away", lambda value: value == 1)


def one_zone_suffices(sites, admin, app):
    """For reading, and for all that an operator needs to deal with the outage."""
    node, user = sites.follower, sites.user
    reader = Imap(node, user)
    check(reader.fetch_all("INBOX")[1], "no mail can be read")
    pop = Pop3(node, user)
    check(b"Subject:" in pop.lines("RETR 1"), "POP3 shows no mail")
    pop.quit()
    console = Api(node)
    console.login(admin, PASSWORD, code=app.next())
    check(console.call("session show")["role"] == "administrator" and console.call("user list")["users"], "the console does not work")
    node.ctl("user", "lock", user)
    try:
        Imap(sites.leader, user)
        raise Failure("a locked user logs in")
    except ImapNo:
        pass
    node.ctl("node", "add", "node9", f"{node.host}:{node.port['peer'] + 8}")  # an unused port of this node's range
    node.ctl("node", "remove", "node9", "--yes")
    node.ctl("settings", "set", "leader.prefer", "a")
    for to in sites.follower, sites.leader:
        lead(to)
    node.ctl("settings", "set", "acknowledge.zones", "1")
    wait_readiness(sites.a, READY)
    node.ctl("user", "unlock", user)
    check(sites.deliver() == ACKNOWLEDGED, "mail is refused without the rule")
    node.ctl("settings", "set", "acknowledge.zones", "2")
    wait_readiness(sites.a, READ_ONLY)
    check(sites.deliver() == REFUSED, "the rule does not apply again")


def zone_cut_off(sites):
    admin, retried, text = sites.new_user(), sites.new_user(), message("retried")
    sites.leader.ctl("role", "grant", admin, "administrator")
    app = enrolled(sites.leader, admin)
    sites.wait_required(2)
    check(sites.deliver(LARGE, sites.b) == ACKNOWLEDGED, "zone B refuses mail")
    Writes(sites).attempt("with both zones", ACKNOWLEDGED)
    early, late = Writes(sites), Writes(sites)
    cut_during_delivery(sites, retried, text)
    outcomes, _ = side_by_side(lambda: early.attempt("just after the cut", REFUSED, UNKNOWN), lambda: duplicate_waits(sites, retried, text))
    away_is_reported(sites)
    late.attempt("while zone B is known to be away", REFUSED)
    sites.t.say(f"zone B is cut off: no path acknowledges; {outcomes.count(UNKNOWN)} of {len(outcomes)} writes were under way")
    one_zone_suffices(sites, admin, app)
    sites.t.say("logins, reading, user lock, membership and the setting work with one zone")
    sites.reconnect()
    check(smtp_outcome(Smtp(sites.follower), SENDER, retried, text) == ACKNOWLEDGED, "the retry is refused with both zones")
    check(count(sites.b, retried, "retried") == 1, "the retry is not suppressed as a duplicate")
    sites.cluster.verify()


def body_link_cut(sites):
    """Zone B still receives the log, so only the rule for bodies can hold these writes back."""
    sites.require_two()
    Writes(sites, WITH_BODY, LARGE).attempt("with both zones", ACKNOWLEDGED)
    early, late = Writes(sites, WITH_BODY, LARGE), Writes(sites, PATHS, LARGE)
    sites.cut(BODIES)
    early.attempt("just after the body link was cut", REFUSED, UNKNOWN)
    away_is_reported(sites)
    late.attempt("while the body link is stalled", REFUSED)
    wait_problem(sites.leader, "body-link-stalled")
    wait_metric(sites.leader, f'peer_body_link_stalled{{peer="{sites.b.name}"}}', lambda value: value == 1)
    sites.t.say("the body link alone is cut: no large message is acknowledged")
    sites.reconnect()
    check(sites.deliver(LARGE) == ACKNOWLEDGED, "mail is refused after the link has returned")
    sites.cluster.verify()


# ---- without the rule, and degraded ----

def exposure_is_counted(sites, messages, size):
    def counted(node):
        exposed = sites.zones(node)["one_zone"]
        return exposed["messages"] == messages and exposed["age_ms"] > 0 and exposed
    for node in sites.a:
        exposed = wait_for(lambda: counted(node), 30, lambda: f"not {messages} messages in one zone: {sites.zones(node)}", every=0.3)
        check(messages * size <= exposed["bytes"] <= messages * (2 * size + 2000) and exposed["since_ms"] > 0, f"status has {exposed}")
        wait_metric(node, "one_zone_messages", lambda value: value == messages)
        wait_metric(node, "one_zone_bytes", lambda value: value >= messages * size)
        wait_metric(node, "one_zone_age_seconds", lambda value: value > 0)
    wait_problem(sites.follower, "mail-in-one-zone")
    wait_page_problem(sites.follower, "mail-in-one-zone")


def without_rule(sites):
    sites.set("acknowledge.zones", "1")
    sites.wait_required(1)
    zones = sites.zones()
    check((zones["count"], zones["required"], zones["one_zone"]["messages"]) == (2, 1, 0), f"status has {zones}")
    for link, size in (BODIES, LARGE), (None, SMALL):
        sites.cut(link)
        for node in sites.a * 2:
            check(sites.deliver(size, node) == ACKNOWLEDGED, "mail is refused without the rule")
        exposure_is_counted(sites, 4, size)
        wait_readiness(sites.a, READY)
        sites.reconnect()
        for node in sites.a:
            wait_metric(node, "one_zone_messages", lambda value: value == 0)
    sites.t.say("without the rule, status and metrics count the mail that is in one zone")


def degraded(sites):
    def is_shown():
        return "acknowledgement-degraded" in dict(problems(sites.leader))
    sites.require_two()
    sites.set("acknowledge.degrade_after_s", "3600")
    sites.cut()
    wait_readiness(sites.a, READ_ONLY)
    check(sites.deliver() == REFUSED and not is_shown(), "the rule is degraded before its time")
    sites.set("acknowledge.degrade_after_s", "2")
    wait_readiness(sites.a, READY)
    for node in sites.a:
        check(sites.deliver(LARGE, node) == ACKNOWLEDGED, "mail is refused after acknowledge.degrade_after_s")
        wait_metric(node, "acknowledgement_degraded", lambda value: value == 1)
    check(is_shown() and sites.zones()["degraded"], f"status hides the degraded rule: {problems(sites.leader)}")
    sites.network.shape(sites.b, CONTROL)
    wait_for(lambda: sites.cluster.members(sites.leader)[sites.b.name]["missing"] == 2, 30, "zone B does not get the log", every=0.3)
    holds_for(is_shown, 2, "the problem ends while zone B lacks bodies")
    sites.reconnect()
    sites.set("acknowledge.degrade_after_s", "0")
    sites.cut()
    check(sites.deliver() != ACKNOWLEDGED, "the rule is not enforced again after zone B has caught up")
    sites.network.shape(sites.b)
    sites.t.say("after acknowledge.degrade_after_s one zone is enough, with a problem until the other has caught up")


def bad_settings(t):
    def refused(name, value, reason):
        r = node.ctl("settings", "set", "--", name, value, ok=False)
        check(r.returncode not in (0, UNAVAILABLE) and reason in r.stderr, f"{name} {value!r}: {r.returncode}, {r.stdout}{r.stderr}")
    node = t.cluster(nodes=1, settings=["node.zone=a"]).nodes[0]
    for value in "0", "3", "-1", "two", "2x", "1.5":
        refused("acknowledge.zones", value, "acknowledge.zones")
    for value in "-1", "soon", "1.5", "9" * 20:
        refused("acknowledge.degrade_after_s", value, "acknowledge.degrade_after_s")
    refused("acknowledge.zones", "2", "two zones")
    node.ctl("settings", "set", "acknowledge.zones", "1")
    check(node.ready() and node.cluster.status()["zones"]["required"] == 1, "a refused value has taken effect")
    node.stop()
    t.say("bad values, and the rule in a cluster with one zone, are refused")


def run(t):
    needs("oathtool")
    bad_settings(t)
    first, second, third = (Sites(t) for _ in range(3))
    side_by_side(lambda: zone_cut_off(first.spread()), lambda: without_rule(second.spread()),
                 lambda: (body_link_cut(third.spread()), degraded(third)))
