"""The request counts of mailctl uptime agree with a client, also while the filter or the directory is down, and leave out clients' own
errors. Failures of several users page; those of strangers or of one user do not."""
import collections
import contextlib
import csv

from support.cluster import Failure, check, free_base, wait_for
from support.dav import Dav
from support.health import holds_for, problems, wait_no_problem, wait_page_problem, wait_problem
from support.ldap import Slapd
from support.mail import Imap, ImapNo, Pop3, Refused, Smtp, Uncertain
from support.probe import trusting_cluster
from support.rspamd import Filter
from support.submit import Submit, message
from support.uptime import report

FAR = "far@elsewhere.example"
BURNING = "error-budget-burning"


def works(action):
    try:
        action()
        return True
    except (Refused, Uncertain, ImapNo, Failure):
        return False


def counts(node):
    rows = report(node, "--since", "2h")["requests"]
    return collections.Counter({f"{row['protocol']} {key}": row[key] for row in rows[1:] for key in ("served", "failed")})


@contextlib.contextmanager
def counted(node, expected):
    """The block may add to `expected`."""
    before = counts(node)
    yield expected
    check(counts(node) - before == +collections.Counter(expected), f"counted {counts(node) - before}, expected {expected}")


def receives(node, to):
    return works(lambda: Smtp(node).send(FAR, [to], message("in", FAR, to)))


def healthy(t, node, user):
    wait_for(lambda: node.ctl("probe", ok=False).returncode == 0, 60, "the probe does not pass")
    wait_for(lambda: receives(node, user) and counts(node), 60, "nothing is counted")
    with counted(node, {"smtp served": 1, "submission served": 1, "imap served": 2, "pop3 served": 2, "dav served": 1}):
        check(receives(node, user), "mail is not accepted")
        Submit(node, user).send(user, [user], message("own", user, user))
        Imap(node, user).select("INBOX")
        Pop3(node, user).stat()
        Dav(node, user).propfind("/dav/", "D:resourcetype")
    imap = Imap(node, user)
    with counted(node, {}):
        node.ctl("probe", ok=False)
        for error in (lambda: Imap(node, user, "wrong"), lambda: Submit(node, user, "wrong"), lambda: imap.select("missing"),
                      lambda: imap.do("NONSENSE")):
            check(not works(error), "a client's error is accepted")
        check(not receives(node, "nobody@example.sg") and not receives(node, FAR), "a wrong recipient is accepted")
    t.say("requests are counted, without the probe and clients' own errors")


def filter_down(t, node, user, spam_filter):
    node.ctl("settings", "set", "filter.on_failure", "defer")
    node.ctl("settings", "set", "check.trusted", "none")
    spam_filter.end()
    with counted(node, {"smtp failed": 8}):
        check(not any(receives(node, user) for _ in range(8)), "mail is accepted without the filter")
    wait_for(lambda: "for smtp" in dict(problems(node)).get("probe-failing", ""), 60, "the probe does not notice that mail is deferred")
    node.ctl("settings", "set", "check.trusted", "")  # the default, which covers the probe but not other servers
    check(node.ctl("probe", ok=False).returncode == 1, "the probe passes because its own address is trusted")
    node.ctl("settings", "set", "check.trusted", "none")
    node.ctl("settings", "set", "check.mail", "no")
    wait_no_problem(node, "probe-failing")
    node.ctl("settings", "set", "check.mail", "yes")
    spam_filter.begin()
    wait_for(lambda: receives(node, user), 60, "mail stays deferred", every=0.5)
    t.say("a filter that is down shows")


def directory_down(t, node):
    with Slapd(t.folder("slapd")) as slapd:
        slapd.add_user("ann", "ann@example.net")
        node.ctl("domain", "add", "example.net")
        slapd.configure(node, "example.net", "--sync-interval", "0")
        node.ctl("directory", "sync", "example.net")
    with counted(node, {"imap failed": 2}):
        check(not any(works(lambda: Imap(node, "ann@example.net")) for _ in range(2)), "a login works without the directory")
    t.say("a directory that is down shows")


def shown(node):
    total = report(node, "--since", "2h")["requests"][0]
    check(total["protocol"] == "all" and total["attempted"] == total["served"] + total["failed"] and not total["met"], total)
    check(total["availability"] in node.ctl("uptime", "--since", "2h").stdout.partition("Requests of clients")[2], "the text lacks them")
    rows = csv.DictReader(node.ctl("uptime", "--since", "2h", "--csv").stdout.splitlines())
    numbers = {row["kind"]: int(row["text"]) for row in rows if (row["record"], row["protocols"]) == ("requests", "all")}
    check(numbers == {key: total[key] for key in ("attempted", "served")}, numbers)


def disk_full(t, node, users):
    before = counts(node)
    node.stop()
    node.configure("store", disk_reserve_mb=1 << 24)
    node.start()
    wait_problem(node, "disk-full")
    check(counts(node) == before, f"after a restart, the counts are {counts(node)} instead of {before}")
    clients = [wait_for(lambda: works(lambda: Imap(node, user)) and Imap(node, user), 60, "no login") for user in users]

    def burns(some):
        for imap in some:
            check(not works(lambda: imap.append("INBOX", b"Subject: x\r\n\r\n")), "a full disk stores mail")
        return BURNING in dict(problems(node))
    holds_for(lambda: not any(receives(node, user) for user in users) and not burns(clients[:1] * 10), 9, "one user or a stranger pages")
    wait_for(lambda: burns(clients), 60, "the failures of all users do not page", every=0.25)
    check(wait_page_problem(node, BURNING)["grave"], "a fast burn is only a warning")
    t.say("failures of several users page")


def run(t):
    spam_filter = Filter(free_base(3) + 1)
    t.cleanups.append(spam_filter.end)
    wait_for(spam_filter.answers, 30, "the filter does not start")
    cluster = trusting_cluster(t, [f"filter.rspamd=127.0.0.1:{spam_filter.port}"], nodes=1)
    node, users = cluster.nodes[0], cluster.add_users(6)
    for name, value in (("clients.server", "127.0.0.1"), ("probe.interval_s", "1"), ("probe", "yes")):
        node.ctl("settings", "set", name, value)
    healthy(t, node, users[0])
    filter_down(t, node, users[0], spam_filter)
    directory_down(t, node)
    shown(node)
    disk_full(t, node, users)
