"""Breaks what the cluster depends on. Status, the status page and the metrics name each fault, and drop it after the repair.

Each fault is a generator, which breaks something, yields, and repairs it, if possible without sending mail or logging in.
Other scenarios break the disk (disk-full), filters (filters), the bucket (storage-commands), ACME (certificates) and the journal
(accounts)."""
import base64
import contextlib
import functools
import itertools
import os
import pathlib
import resource
import smtplib
import time

from support.clock import Clock
from support.cluster import PASSWORD, Failure, check, wait_for
from support.credentials import Provider
from support.dns import Dns
from support.health import holds_for, problems, side_by_side, wait_alert, wait_metric, wait_no_problem, wait_page_problem, wait_problem
from support.ldap import Slapd
from support.mail import Imap, ImapNo
from support.oidc import token_login
from support.sink import Sink, certificate
from support.submit import Submit, message

DOMAIN, RELAY = "example.org", "relay.example"
FAR = [f"far{i}.example" for i in range(5)]
CONNECTIONS = 40
NIGHT_S = 23 * 3600


class World:
    def __init__(self, t, cert):
        self.t, self.cert, self.numbers = t, cert, itertools.count()
        self.dns = self.keep(Dns())
        cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={self.dns.address}", f"queue.ca_file={cert[0]}",
                                               f"limits.connections={CONNECTIONS}", "limits.password_cost=1"])
        self.node, self.user = cluster.nodes[0], cluster.add_users(1, DOMAIN)[0]
        self.ctl = self.node.ctl

    def keep(self, server):
        self.t.cleanups.append(server.end)
        return server

    def set(self, name, value):
        self.ctl("settings", "set", name, value)

    def send(self, *domains, user=None):
        user = user or self.user
        client, recipients = Submit(self.node, user), [f"pat@{domain}" for domain in domains]
        client.send(user, recipients, message(f"m{next(self.numbers)}", user, recipients[0]))
        client.quit()

    def route(self, sink, options=""):
        self.set("queue.hosts", f"{RELAY} 127.0.0.1")
        self.set("queue.routes", f"* host=[{RELAY}]:{sink.port} {options}")

    def offer(self, recipient):
        """Returns the reply code that a remote sender gets for RCPT."""
        with smtplib.SMTP(self.node.host, self.node.port["smtp"], "mx.far.example", timeout=60, source_address=("127.0.0.2", 0)) as client:
            client.mail("sam@far.example")
            return client.rcpt(recipient)[0]

    def check_queued(self, domain):
        check(domain in self.ctl("queue", "list", "--json").stdout, f"the mail for {domain} has left the queue")

    def stays_without(self, code):
        holds_for(lambda: code not in dict(problems(self.node)), 6, f"broken recipient domains cause {code}")


def resolver_fails(w):
    w.dns.failing = set(FAR)
    w.send(*FAR)
    wait_for(lambda: ("", "MX") in w.dns.asked, 60, "the resolver is not tested")
    w.stays_without("resolver-unavailable")
    w.dns.failing = {"", "other.example"}
    w.send("other.example")
    yield
    w.check_queued("other.example")
    w.dns.failing = set()


def smarthost_refuses_login(w):
    sink = w.keep(Sink(RELAY, cert=w.cert, login=("us", "new")))
    w.route(sink, "user=us password=old")
    w.send(FAR[0])
    yield "535"
    w.route(sink, "user=us password=new")


def smarthost_is_down(w):
    sink = Sink(RELAY)
    sink.end()
    w.route(sink)
    w.send(FAR[0])
    yield RELAY
    w.keep(Sink(RELAY, port=sink.port))


def smarthost_has_wrong_certificate(w):
    w.route(w.keep(Sink(RELAY, cert=certificate(w.t.folder("wrong"), "wrong.example"))), "tls=verify")
    w.send(FAR[0])
    yield "certificate"
    w.set("queue.routes", "* tls=may")


def old_server_refuses(w):
    sink = w.keep(Sink())
    sink.behaviour.greeting = "421 4.3.2 shutting down"
    w.ctl("domain", "old-server", DOMAIN, f"127.0.0.1:{sink.port}")
    check(w.offer(f"unmoved@{DOMAIN}") // 100 == 4, "the recipient is not deferred")
    yield "shutting down"
    sink.behaviour.greeting = None


def port_is_blocked(w):
    good, dead = w.keep(Sink()), Sink()
    dead.end()
    w.set("queue.hosts", ";".join([f"good.example 127.0.0.1:{good.port}", *(f"{d} 127.0.0.1:{dead.port}" for d in FAR)]))
    w.send("good.example")
    wait_for(good.count, 60, "no mail arrives")
    w.send(*FAR)
    w.stays_without("outbound-blocked")
    good.end()
    w.send(*FAR)
    yield
    w.keep(Sink(port=good.port))


def all_mail_is_deferred(w):
    sink = w.keep(Sink(RELAY))
    sink.behaviour.rcpt = "450 4.2.0 not now"
    w.set("queue.schedule", "1s")
    w.route(sink)
    w.send(*FAR)
    yield
    sink.behaviour.rcpt = None


def several_senders_fail(code, w):
    """With three accounts, the mail of one proves nothing."""
    others = [f"{code}{i}@{DOMAIN}" for i in range(2)]
    for user in others:
        w.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    sink = w.keep(Sink())
    sink.behaviour.rcpt = "450 4.2.0 not now"
    if code == "outbound-blocked":
        sink.end()
    w.set("queue.schedule", "1s")
    w.set("queue.hosts", ";".join(f"{d} 127.0.0.1:{sink.port}" for d in FAR))
    w.send(*FAR)
    w.stays_without(code)
    for user in others:
        w.send(*FAR, user=user)
    yield
    sink.behaviour.rcpt = None
    if code == "outbound-blocked":
        w.keep(Sink(port=sink.port))


def mail_is_rejected(stage, w):
    """By the recipients' servers, or at the end of the data by a smarthost."""
    other, sink = f"{stage}@{DOMAIN}", w.keep(Sink(RELAY))
    w.ctl("user", "add", other, "--password-stdin", text=PASSWORD + "\n")
    w.set("queue.hosts", ";".join(f"{d} 127.0.0.1:{sink.port}" for d in FAR))
    w.set("queue.routes", "")
    if stage == "data":
        w.route(sink)
    if stage == "rcpt":
        sink.behaviour.rcpt = "550 5.1.1 no such user"
        for user in w.user, other:
            w.send(*FAR, user=user)
        wait_for(lambda: w.node.log_text().count("status=failed") >= 2 * len(FAR), 60, "the mail does not bounce")
    setattr(sink.behaviour, stage, "554 5.7.1 <pat@far0.example>: blocked using zen.example")
    w.send(*FAR)
    if stage == "rcpt":
        for domain in FAR:
            w.ctl("alias", "add", f"sales@{DOMAIN}", f"sales@{domain}")
        with smtplib.SMTP(w.node.host, w.node.port["smtp"], "mx.far.example", timeout=60) as client:
            client.sendmail(f"sam@{FAR[0]}", [f"sales@{DOMAIN}"], message("forwarded", f"sam@{FAR[0]}", f"sales@{DOMAIN}"))
        wait_for(lambda: w.node.log_text().count("to=sales@far") >= len(FAR), 60, "the mail is not forwarded")
        w.stays_without("outbound-rejected")
    w.send(*FAR, user=other)
    yield "554 5.7.1 blocked using"
    setattr(sink.behaviour, stage, None)
    w.ctl("queue", "flush")
    w.send(FAR[0])


def provider_blocks(w):
    sink, other = w.keep(Sink()), w.keep(Sink())
    users = [w.user, f"rcpt@{DOMAIN}"]
    w.set("queue.hosts", "".join(f"{d} 127.0.0.1:{sink.port};" for d in FAR) + f"other.example 127.0.0.1:{other.port}")
    sink.behaviour.rcpt = "550 5.7.1 your IP address is blocked"
    for i in range(3 * len(FAR) * 2):
        w.send(FAR[i // 6], user=users[i % 2])
        for _ in range(3 * (i % 6 == 5)):  # or else outbound-rejected is reported
            w.send("other.example")
        if i == 5:
            wait_for(lambda: "provider-rejects-mail" in w.ctl("status", "--json").stdout, 60, "no notice")
    yield "550 5.7.1 your IP"
    sink.behaviour.rcpt = None
    w.send(FAR[0])


def backup_schedule_is_blocked(name, missing, w):
    said = w.ctl("settings", "set", name, "15").stdout
    check(f"cannot run without a {missing}" in said, f"settings set says: {said}")
    yield missing
    check("Warning" not in w.ctl("settings", "set", name, "").stdout, "a warning without a schedule")


def directory_is_down(w):
    slapd = Slapd(w.t.folder("slapd"))
    slapd.start()
    w.t.cleanups.append(slapd.stop)
    slapd.add_user("ann", "ann@example.net")
    w.ctl("domain", "add", "example.net")
    slapd.configure(w.node, "example.net", "--sync-interval", "0", "--server-timeout", "30")
    w.ctl("directory", "sync", "example.net")
    slapd.stop()
    try:
        Imap(w.node, "ann@example.net", PASSWORD)
        raise Failure("a login succeeds without the directory")
    except ImapNo as refusal:
        check("[UNAVAILABLE]" in str(refusal), f"not a temporary error: {refusal}")
    yield
    slapd.start()


def provider_has_no_keys(w):
    provider = Provider(w.t)
    answer, provider.answer = provider.answer, lambda path, form: {}
    w.ctl("oidc", "set", DOMAIN, "--issuer", provider.issuer, "--audience", "mail")
    wait_for(lambda: token_login(w.node, w.user, provider.token(w.user, int(time.time()))) == "temporary", 30, "no temporary error")
    yield
    provider.answer = answer


def connections_run_out(w):
    with contextlib.ExitStack() as clients:
        for i in range(CONNECTIONS):
            clients.enter_context(w.node.connect("imap", source=f"127.0.1.{i + 1}"))
        yield str(CONNECTIONS)


def files_run_out(w):
    pid = w.node.pid()
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (max(map(int, os.listdir(f"/proc/{pid}/fd"))) + 28, limits[1]))
    with contextlib.ExitStack() as clients:
        for i in range(8):  # the node looks at its lowest free descriptor, so these fill any gaps
            clients.enter_context(w.node.connect("imap", source=f"127.0.1.{i + 1}"))
        yield
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)


def backup_is_damaged(finder, w):
    directory, client = w.t.folder(finder), Submit(w.node, w.user)
    client.send(w.user, [w.user], message(finder, w.user, w.user) + base64.encodebytes(os.urandom(9000)).replace(b"\n", b"\r\n"))
    client.quit()
    w.ctl("backup", "run", directory, "--plain")
    for path in pathlib.Path(directory).rglob("*"):
        if path.is_file() and "points" not in path.parts and path.stat().st_size > 1000:
            path.unlink()
    check(w.ctl("backup", finder, directory, ok=False).returncode, f"{finder} finds no damage")
    yield
    w.ctl("backup", "run", directory, "--plain")
    w.ctl("backup", "drill", directory)


# (fault, code, grave). The faults of a group follow each other on one cluster, and the groups run side by side.
GROUPS = [
    [(resolver_fails, "resolver-unavailable", True),
     (directory_is_down, "directory-unavailable", True)],
    [(smarthost_refuses_login, "smarthost-login-refused", True),
     (smarthost_is_down, "smarthost-unavailable", True),
     (smarthost_has_wrong_certificate, "smarthost-unavailable", True)],
    [(port_is_blocked, "outbound-blocked", True),
     (all_mail_is_deferred, "outbound-deferred", False)],
    [(functools.partial(several_senders_fail, "outbound-blocked"), "outbound-blocked", True),
     (port_is_blocked, "outbound-blocked", True)],  # one sender of three suffices once a host has answered
    [(functools.partial(several_senders_fail, "outbound-deferred"), "outbound-deferred", False)],
    [(functools.partial(mail_is_rejected, stage), "outbound-rejected", True) for stage in ("rcpt", "data", "greeting")]
    + [(provider_blocks, "provider-blocks-node", False)],
    [(provider_has_no_keys, "oidc-provider-failing", False),
     (functools.partial(backup_schedule_is_blocked, "backup.every_minutes", "bucket"), "backup-schedule-blocked", False),
     (functools.partial(backup_schedule_is_blocked, "backup.every_hours", "bucket"), "backup-schedule-blocked", False),
     (functools.partial(backup_schedule_is_blocked, "backup.drill_days", "backup"), "backup-schedule-blocked", False)],
    [(files_run_out, "file-limit", True),
     (connections_run_out, "connection-limit", True)],
    [(old_server_refuses, "old-server-unavailable", False),
     (functools.partial(backup_is_damaged, "drill"), "backup-drill-failed", False),
     (functools.partial(backup_is_damaged, "verify"), "backup-directory-damaged", False)],
]


def faults_check(w, group):
    for fault, code, grave in group:
        metric = f'problems{{code="{code}",grave="{"yes" if grave else "no"}"}}'
        check(code not in dict(problems(w.node)), f"{code} is there before the fault")
        with contextlib.contextmanager(fault)(w) as detail:
            text = wait_alert(w.node, code, "page" if grave else "ticket")[0]
            check((detail or "") in text, f"mailctl status says: {text}")
            shown = wait_page_problem(w.node, code)
            check(shown["advice"] and not any(name in str(shown) for name in ("example", "127.0.0.1")), f"the public page shows {shown}")
            wait_metric(w.node, metric, lambda n: n == 1)
        wait_no_problem(w.node, code, seconds=90)
        wait_metric(w.node, metric, lambda n: n == 0)
        w.t.say(text)


def backup_node_is_removed(t, cluster):
    leader, gone = cluster.leader(), cluster.follower()
    gone.ctl("backup", "run", t.folder("lost"), "--plain")
    holds_for(lambda: "backup-node-removed" not in dict(problems(leader)), 1, "a member counts as removed")
    leader.ctl("node", "remove", gone.name, "--yes")
    gone.stop()
    t.say(wait_problem(leader, "backup-node-removed")[0])
    leader.ctl("backup", "run", t.folder("new"), "--plain")
    wait_no_problem(leader, "backup-node-removed")


def nightly_backups_stop(t, node, clock):
    directory = t.folder("nightly")

    def back_up_and_wait(nights):
        node.ctl("backup", "run", directory, "--plain")
        wait_no_problem(node, "backup-stale")
        for night in range(1, nights + 1):
            clock.advance(NIGHT_S)
            wait_metric(node, "backup_age_seconds", lambda age, least=night * NIGHT_S: age >= least, 60)

    for nights in 1, 1, 2:
        back_up_and_wait(nights)
    t.say(wait_problem(node, "backup-stale")[0])
    back_up_and_wait(2)
    holds_for(lambda: "backup-stale" not in dict(problems(node)), 3, "a single backup counts as a schedule")


def run(t):
    cert = certificate(t.folder("relay"), RELAY)
    worlds = [World(t, cert) for _ in GROUPS]
    cluster = t.cluster(settings=[f"queue.resolvers={worlds[-1].dns.address}"])
    clock = Clock(t.folder("clock"), t.preset)
    shifted = t.cluster(nodes=1, settings=[f"queue.resolvers={worlds[-1].dns.address}"], env=clock.env)
    side_by_side(functools.partial(backup_node_is_removed, t, cluster),
                 functools.partial(nightly_backups_stop, t, shifted.nodes[0], clock),
                 *(functools.partial(faults_check, w, group) for w, group in zip(worlds, GROUPS)))
