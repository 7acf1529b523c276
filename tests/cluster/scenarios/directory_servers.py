"""mailctl directory against slapd: the configuration, a server that is slow or untrusted, a node that dies or stops."""
import json
import os
import shlex
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.cluster import PASSWORD, TOP, check, wait_for
from support.directory import accepted, deferred, steps
from support.ldap import BASE, SERVICE, SERVICE_PASSWORD, Proxy, Slapd, certificates_make
from support.mailctl import ask
from support.manual import mailctl_lines

DOMAIN, OTHER = "example.org", "example.net"
ANN, ZOE = "ann@example.org", "zoe@example.net"
USERS = 40


def renew(cluster):
    """Each node renews up to 5 s after the command. It then forgets the cached passwords, which later steps rely on."""
    old = {path: path.read_bytes() for path in (Path(n.data, "node", "pair.pem") for n in cluster.nodes)}
    cluster.nodes[0].ctl("cluster", "renew", "--yes")
    wait_for(lambda: all(path.read_bytes() != pair for path, pair in old.items()), 90, "a node does not renew", every=0.2)
    cluster.wait_well()


class World:
    def __init__(self, t, slapd):
        launcher = os.path.join(TOP, "tests", "cluster", "support", "confined.py")
        # Under the system call filter of the systemd unit, and with defaults for libldap that it must ignore.
        self.cluster = t.cluster(env={"MERLION_LAUNCHER": f"/usr/bin/python3 {launcher} {os.path.join(TOP, 'deploy', 'maild.service')}",
                                      "LDAPSIZELIMIT": "1", "LDAPTLS_REQCERT": "never"})
        self.t, self.slapd, self.node = t, slapd, self.cluster.nodes[0]
        self.proxy = Proxy(slapd.tls_port)
        t.cleanups.append(self.proxy.end)
        self.unused = (f"user{i}@{DOMAIN}" for i in range(1, USERS + 1))  # users whose password no node has cached

    def set(self, *options, **how):
        return self.node.ctl("directory", "set", DOMAIN, *options, **how)

    def failure(self, *words, text=None):
        return next((s for s in steps(self.node, DOMAIN, *words, text=text) if s["result"] == "failed"), {})

    def recipe(self, heading):
        """Runs the commands under a heading of the manual, against this server."""
        with open(os.path.join(TOP, "docs", "guide", "directory.md")) as manual:
            lines = mailctl_lines(manual.read(), heading)
        local = {"ldaps://ldap1.example.org": self.slapd.tls_url, "ldap://ldap2.example.org": self.slapd.url, "ca.pem": self.slapd.ca}
        for line in lines:
            words = [local.get(word, word) for word in shlex.split(line.split(" < ")[0])]
            self.node.ctl(*words, text=SERVICE_PASSWORD + "\n")


def configuration(w):
    node = w.node
    for domain in DOMAIN, OTHER:
        node.ctl("domain", "add", domain)
    check(node.ctl("directory", "show", DOMAIN, ok=False).returncode == 3, "show without a directory")
    w.recipe("Previewing the first sync")
    w.recipe("OpenLDAP")
    w.set("--server-timeout", "30")
    w.slapd.configure(node, OTHER, "--server-timeout", "30", "--cache-time", "0", "--user-filter", f"(mail=*@{OTHER})")
    for domain in DOMAIN, OTHER:
        node.ctl("directory", "sync", domain)
    shown = ask(node, "directory", "show", DOMAIN)
    for options in (["--server", "https://x"], ["--user-filter", "(a=b"], ["--user-filter", "(a=b)(c=d)"], ["--base", "example.org"],
                    ["--map", "colour=x"], ["--map", "id=none"], ["--cache-time", "3601"], ["--ca-file", w.slapd.dir + "/ca.key"]):
        check(w.set(*options, ok=False).returncode == 2, f"{options} is accepted")
    check(ask(node, "directory", "show", DOMAIN) == shown and shown["bind_dn"] == SERVICE, "refused options changed something")
    check((shown["cache_time_ms"], shown["unstamped_cache_time_ms"]) == (3600000, 300000), str(shown))

    exported = node.ctl("export").stdout
    line = next(row for row in map(json.loads, exported.splitlines()) if row.get("domain") == DOMAIN)
    w.set("--cache-time", "7")
    node.ctl("apply", "-", "--yes", text=json.dumps(line) + "\n")
    check(ask(node, "directory", "show", DOMAIN) == shown, "apply does not restore what export wrote")
    line["directory"]["bind_password"] = SERVICE_PASSWORD
    r = node.ctl("apply", "-", "--yes", text=json.dumps(line) + "\n", ok=False)
    check(r.returncode != 0, "apply stores a bind password unencrypted")
    for text in exported, str(shown), r.stdout + r.stderr, node.ctl("audit").stdout, node.log_text():
        check(SERVICE_PASSWORD not in text, "the bind password is visible")

    renew(w.cluster)
    found = steps(node, DOMAIN, "ann", "--password-stdin", text=PASSWORD + "\n")
    check(all(s["result"] == "ok" for s in found) and found[-1]["step"] == "user bind", str(found))
    check(w.failure("*")["step"] == "lookup", "a wildcard finds a user")
    check(w.failure("ann", "--password-stdin", text="wrong\n")["step"] == "user bind", "a wrong password passes the test")
    check("the password is wrong" in w.failure("ann", "--password-stdin", text="wrong\n")["hint"], "the hint for a wrong password")
    w.set("--base", "ou=none," + BASE)
    check("--base" in w.failure()["hint"], "a base that does not exist")
    w.set("--base", BASE, "--password-stdin", text="wrong\n")
    check(w.failure()["step"] == "service bind" and deferred(node, ANN), "a wrong bind password")
    w.set("--sync-interval", "3600", "--password-stdin", text=SERVICE_PASSWORD + "\n")


def certificates(w):
    check(w.set("--ca-file", w.slapd.dir + "/none.pem", ok=False).returncode != 0, "a missing CA file is accepted")
    w.set("--ca-file", "")
    check("--ca-file" not in ask(w.node, "directory", "show", DOMAIN)["trust"], "an empty --ca-file keeps the CA")
    w.set("--ca-file", certificates_make(w.t.folder("other-ca")))
    user, binds = next(w.unused), w.slapd.binds()
    check("--ca-file" in w.failure()["hint"] and deferred(w.node, user), "an unknown CA")
    w.set("--ca-file", w.slapd.ca, "--server", f"ldaps://localhost:{w.slapd.tls_port}", f"ldap://localhost:{w.slapd.port}")
    check("mismatch" in w.failure()["detail"] and deferred(w.node, user), "a certificate for another name")
    check("a name or address that is in the server's certificate" in w.failure()["hint"], "the hint for a certificate of another name")
    check(w.slapd.binds() == binds, "a password went to an unverified server")
    w.set("--plaintext", "on")
    check(accepted(w.node, user), "the second server, without TLS")
    w.set("--plaintext", "off", "--server", w.slapd.url)
    check(accepted(w.node, next(w.unused)), "StartTLS")


def slow_server(w):
    """The proxy holds all replies."""
    node = w.cluster.follower()  # the leader's sync would connect too
    w.proxy.flowing.clear()
    w.set("--server", w.proxy.url, "--server-timeout", "60")
    ask(node, "directory", "show", DOMAIN)
    with ThreadPoolExecutor(12) as pool:
        waiting = [pool.submit(accepted, node, next(w.unused)) for _ in range(12)]
        wait_for(lambda: w.proxy.connections >= 8, 30, "the logins do not reach the proxy")
        check(accepted(node, ZOE) and not any(f.done() for f in waiting), "another domain's login waits")
        w.proxy.flowing.set()
        check(all(f.result() for f in waiting), "a slow directory refuses logins")
    w.proxy.flowing.clear()
    w.set("--server", w.proxy.url, w.slapd.tls_url, "--server-timeout", "2")
    user = next(w.unused)
    wait_for(lambda: accepted(node, user), 60, "the second server is not used")
    check("timed out" in node.log_text(), "the failure is not logged")
    w.proxy.flowing.set()
    w.set("--server", w.slapd.tls_url, "--server-timeout", "30")


def node_death(w):
    victim = w.cluster.follower()
    survivors = [node for node in w.cluster.nodes if node is not victim]
    users = [next(w.unused) for _ in range(10)]
    check(all(accepted(victim, user) for user in users), "before the kill")
    w.slapd.stop()  # so a login can succeed only without a bind
    wait_for(lambda: all(accepted(node, users[-1]) for node in survivors), 30, "the nodes do not share accepted passwords")
    victim.kill()
    check(all(accepted(node, user) for node in survivors for user in users), "a login needs the directory after the kill")
    w.slapd.start()
    victim.start()
    w.cluster.wait_well()
    w.set("--cache-time", "600")  # a change makes the nodes forget that the server was down


def shutdown(w):
    """The server's timeout is longer than dev/cluster waits for a node to stop."""
    node, connections = w.cluster.follower(), w.proxy.connections
    w.proxy.flowing.clear()
    w.node.ctl("directory", "set", OTHER, "--server", w.proxy.url, "--server-timeout", "60")
    with ThreadPoolExecutor(1) as pool:
        pool.submit(node.ctl, "directory", "test", OTHER, ok=False)
        wait_for(lambda: w.proxy.connections >= connections + 2, 30, "the test and the leader's sync do not reach the proxy")
        node.stop()
    check(node.log_text().rstrip().splitlines()[-1].count("stopped"), "the node did not stop by itself" + node.log_tail())
    w.proxy.flowing.set()
    node.start()
    w.node.ctl("directory", "remove", OTHER, "--yes")
    w.cluster.wait_well()


def removal(w):
    user = next(w.unused)
    check(accepted(w.node, user), "before the removal")
    w.node.ctl("directory", "remove", DOMAIN, "--yes")
    check(not accepted(w.node, user), "the directory's password outlives the removal")
    w.node.ctl("user", "passwd", user, "--password-stdin", text="a local password\n")
    wait_for(lambda: accepted(w.node, user, "a local password"), 30, "the local password does not work", every=0.5)


def run(t):
    with Slapd(t.folder("slapd")) as slapd:
        slapd.add_many_users(USERS, DOMAIN)
        slapd.add_user("ann", ANN)
        slapd.add_user("zoe", ZOE)
        w = World(t, slapd)
        for part in configuration, certificates, slow_server, node_death, shutdown, removal:
            part(w)
            t.say(part.__name__.replace("_", " "))
        w.cluster.verify()
