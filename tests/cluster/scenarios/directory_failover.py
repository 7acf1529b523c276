"""A directory whose first server fails in each way, one that is down altogether, and one that demands a client certificate."""
import json

from support.cluster import PASSWORD, check, wait_for
from support.directory import accepted, deferred, refused, steps
from support.ldap import SERVICE, SERVICE_PASSWORD, FailingProxy, Slapd
from support.mail import Smtp
from support.mailctl import ask

DOMAIN = "example.org"
USERS = 30
STRONG_AUTH_REQUIRED, INVALID_CREDENTIALS, BUSY, UNAVAILABLE, OTHER = 8, 49, 51, 52, 80
USER_BIND = "uid=user"


def at(name):
    return f"{name}@{DOMAIN}"


class World:
    def __init__(self, t, slapd):
        self.cluster, self.slapd, self.proxy = t.cluster(), slapd, FailingProxy(slapd.port)
        t.cleanups.append(self.proxy.end)
        self.node = self.cluster.nodes[0]
        self.unused = (f"user{i}" for i in range(1, USERS + 1))  # no node has cached their passwords
        self.changes = 0

    def set(self, *options, **how):
        return self.node.ctl("directory", "set", DOMAIN, *options, **how)

    def first_server_fails(self, fault, url=None, timeout=30):
        """A change of the configuration makes the nodes forget which servers were down."""
        self.changes += 1
        self.proxy.fault, self.proxy.hits = fault, 0
        self.set("--server", url or self.proxy.url, self.slapd.url, "--cache-time", str(100 + self.changes),
                 "--server-timeout", str(timeout))

    def syncs(self, what):
        name = f"new{self.changes}"
        self.slapd.add_user(name, at(name))
        result = ask(self.node, "directory", "sync", DOMAIN)
        check([(c["action"], c["object"]) for c in result["changes"]] == [("user add", at(name))], f"{what}: {result}")

    def failure(self):
        return next((s for s in steps(self.node, DOMAIN) if s["result"] == "failed"), {})


def rcpt(node, address):
    s = Smtp(node, "lmtp")
    s.command(b"MAIL FROM:<sam@far.example>")
    s.expect(250)
    s.command(f"RCPT TO:<{address}>".encode())
    code, _ = s.reply()
    s.quit()
    return code


def before_the_password(w):
    tls_to_plain = f"ldaps://127.0.0.1:{w.slapd.port}"
    for fault, url in [((SERVICE, BUSY), None), ((SERVICE, INVALID_CREDENTIALS), None), (("entryUUID", "drop"), None),
                       (None, tls_to_plain)]:
        w.first_server_fails(fault, url)
        check(accepted(w.node, at(next(w.unused))), f"a login after {fault or url}")
        w.syncs(fault or url)
        found = steps(w.node, DOMAIN, next(w.unused), "--password-stdin", text=PASSWORD + "\n")
        check((found[-1]["step"], found[-1]["result"], found[-1]["server"]) == ("user bind", "ok", w.slapd.url), str(found))
        check(url or w.proxy.hits >= 3, f"{fault} occurred {w.proxy.hits} times")


def during_a_search(w):
    w.first_server_fails(None)
    w.proxy.cut_after = 2000
    w.syncs("half a page")
    w.proxy.cut_after = None
    w.first_server_fails(("groupOfNames", "hang"), timeout=3)
    wait_for(lambda: w.node.ctl("directory", "sync", DOMAIN, ok=False).returncode == 0, 60, "a search that hangs fails the sync")
    check(w.proxy.hits > 0, "no search has hung")

    w.first_server_fails(("groupOfNames", "drop"))
    w.set("--server", w.proxy.url)
    user = next(w.unused)
    w.slapd.disable(user)
    check(w.node.ctl("directory", "sync", DOMAIN, ok=False).returncode == 4, "the sync succeeds without the groups")
    state = ask(w.node, "user", "show", at(user))["state"]
    check(state == "no-login", f"a failed search for groups leaves a disabled user {state}")


def at_the_password(w):
    for code in BUSY, UNAVAILABLE, STRONG_AUTH_REQUIRED, OTHER:
        w.first_server_fails((USER_BIND, code))
        check(accepted(w.node, at(next(w.unused))) and w.proxy.hits == 1, f"result code {code}, {w.proxy.hits} times")
    w.first_server_fails(None)
    user = next(w.unused)
    check(refused(w.node, at(user), "wrong") and w.slapd.binds(user) == 1, f"a wrong password has {w.slapd.binds(user)} binds")
    w.first_server_fails((USER_BIND, "drop"))
    user = next(w.unused)
    check(deferred(w.node, at(user)), "a password that may have been counted went to the next server")
    wait_for(lambda: accepted(w.node, at(user)), 60, "the next login does not use the next server", every=1)
    check(w.proxy.hits == 1, f"the failed server got {w.proxy.hits} passwords")


def outage(w):
    def all_answer(code):
        return wait_for(lambda: all(rcpt(node, at("late")) == code for node in w.cluster.nodes), 60,
                        lambda: f"not {code}: {[rcpt(node, at('late')) for node in w.cluster.nodes]}")
    w.node.ctl("domain", "add", "example.net")
    w.first_server_fails(None)
    w.node.ctl("directory", "sync", DOMAIN)
    w.slapd.stop()
    w.node.ctl("directory", "sync", DOMAIN, ok=False)
    check(rcpt(w.node, at("late")) == 550, "a domain with manual syncs defers mail")
    w.set("--sync-interval", "3600")
    all_answer(451)
    check((rcpt(w.node, at("user1")), rcpt(w.node, "late@example.net")) == (250, 550), "other recipients are deferred")

    w.slapd.load(w.slapd.user_ldif("late", at("late")))
    w.proxy.flowing.clear()  # so that no later leader learns of the failure by itself
    w.slapd.start()
    w.set("--server", w.proxy.url, "--server-timeout", "60")
    leader = w.cluster.leader()
    leader.kill()
    leader.start()
    w.cluster.wait_well()
    codes = [rcpt(node, at("late")) for node in w.cluster.nodes]
    check(550 not in codes, f"after an election: {codes}")
    w.proxy.flowing.set()
    w.node.ctl("directory", "sync", DOMAIN)
    all_answer(250)
    wait_for(lambda: rcpt(w.node, at("nobody")) == 550, 60, "unknown recipients stay deferred")


def client_certificate(w):
    cert, key = w.slapd.dir + "/client.pem", w.slapd.dir + "/client.key"
    w.set("--server", w.slapd.tls_url, w.slapd.url, "--plaintext", "off", "--sync-interval", "0")
    check("--client-cert-file" in w.failure()["hint"], f"without a certificate: {w.failure()}")
    for options, reason in [([cert], "needs its key"), ([cert, "--client-key-file", w.slapd.dir + "/server.key"], "does not belong"),
                            ([cert, "--client-key-file", cert], "expected a private key"),
                            ([key, "--client-key-file", key], "no private key"),
                            ([cert, "--client-key-file", key, "--plaintext", "on"], "needs TLS")]:
        r = w.set("--client-cert-file", *options, ok=False)
        check(r.returncode == 2 and reason in r.stderr, f"{options}: {r.stderr}")
    w.set("--client-cert-file", cert, "--client-key-file", key)
    check(not w.failure() and accepted(w.node, at(next(w.unused))), f"with a certificate: {w.failure()}")
    w.set("--bind-dn", "")  # slapd shows nothing to anonymous clients
    w.changes += 1
    w.syncs("SASL EXTERNAL")
    for node in w.cluster.nodes:
        ask(node, "directory", "show", DOMAIN)  # waits until the node has the change
        check(accepted(node, at(next(w.unused))) and accepted(node, at(next(w.unused))), "two logins by SASL EXTERNAL")

    shown, exported = ask(w.node, "directory", "show", DOMAIN), w.node.ctl("export").stdout
    check(shown["client_cert"] == "CN=Directory client", str(shown))
    line = next(row for row in map(json.loads, exported.splitlines()) if row.get("domain") == DOMAIN)
    w.set("--client-cert-file", "", "--bind-dn", SERVICE, "--password-stdin", text=SERVICE_PASSWORD + "\n")
    check(w.failure() and "client_key" not in w.node.ctl("export").stdout, "an empty --client-cert-file keeps the key")
    w.node.ctl("apply", "-", "--yes", text=json.dumps(line) + "\n")
    check(not w.failure(), f"after apply: {w.failure()}")
    with open(key) as f:
        line["directory"]["client_key"] = pem = f.read()
    r = w.node.ctl("apply", "-", "--yes", text=json.dumps(line) + "\n", ok=False)
    check(r.returncode != 0, "apply stores a key unencrypted")
    for text in exported, str(shown), r.stdout + r.stderr, w.node.ctl("audit").stdout, w.node.log_text():
        check(pem.splitlines()[1] not in text, "the key is visible")


def run(t):
    with Slapd(t.folder("slapd"), client_certs=True) as slapd:
        slapd.add_many_users(USERS, DOMAIN)
        w = World(t, slapd)
        w.node.ctl("domain", "add", DOMAIN)
        slapd.configure(w.node, DOMAIN, "--plaintext", "on", "--sync-interval", "0", "--server-timeout", "30", servers=[slapd.url])
        w.node.ctl("directory", "sync", DOMAIN)
        for part in before_the_password, during_a_search, at_the_password, outage, client_certificate:
            part(w)
            t.say(part.__name__.replace("_", " "))
        w.cluster.verify()
