"""Which logins of directory users reach OpenLDAP: the cache, lockout protection, app passwords, outages, a restore."""
import json
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from support.cluster import PASSWORD, check, wait_for
from support.dav import Dav
from support.ldap import Proxy, Slapd
from support.restore import restored_node
from support.sessions import PROTOCOLS, Session, login, refused, wait_closed

ANN, BOB, CY, DEE, EVE, GUS, HAL = (f"{name}@example.org" for name in ("ann", "bob", "cy", "dee", "eve", "gus", "hal"))
TEMPORARY = {"imap": "UNAVAILABLE", "pop3": "SYS/TEMP", "submission": "454", "managesieve": "TRYLATER"}


class LossyProxy(Proxy):
    """Closes a plaintext connection in place of the reply to a bind whose password starts with "lost"."""

    def __init__(self, port):
        self.doomed = set()
        super().__init__(port, "ldap")

    def pump(self, source, target):
        try:
            while (data := source.recv(65536)) and source not in self.doomed:
                if b"lost " in data:
                    self.doomed.add(target)
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


def at_once(nodes, user, passwords):
    """IMAP logins, spread over the nodes. Returns their refusals."""
    with ThreadPoolExecutor(len(passwords)) as pool:
        return list(pool.map(lambda i: Session(nodes[i % len(nodes)], "imap", passwords[i], user).refusal, range(len(passwords))))


def cache(nodes, slapd):
    check(not any(at_once(nodes[:1], ANN, [PASSWORD] * 8)), "the right password was refused")
    check(slapd.binds("ann") == 1, f"{slapd.binds('ann')} binds for concurrent logins")
    slapd.stop()
    login(nodes[0], "imap", PASSWORD)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda protocol: refused(nodes[0], protocol, PASSWORD, TEMPORARY[protocol], BOB), PROTOCOLS))
    check(Dav(nodes[0], BOB, PASSWORD).http("PROPFIND", "/dav/").status == 503, "DAV during the outage")
    check('event="login failed"' not in nodes[0].log_text(), "an outage was logged as a failed login")
    slapd.start()
    wait_for(lambda: not Session(nodes[0], "imap", PASSWORD, BOB).refusal, 60, "no login after the outage")


def app_passwords(admin, node, slapd):
    password = json.loads(admin.ctl("user", "app-password", "add", ANN, "Phone", "--json").stdout)["password"]
    binds = slapd.binds("ann")
    login(node, "imap", password)
    admin.ctl("user", "app-password", "remove", ANN, "Phone")
    refusals = at_once([node], ANN, [password, password[:-1], password[1:], "n" + password[1:], password + "x"])
    check(all("AUTHENTICATIONFAILED" in r for r in refusals), refusals)
    check(Session(node, "managesieve", "").refusal, "an empty password was accepted")
    check(slapd.binds("ann") == binds, "an app password or an empty one reached the directory")
    r = admin.ctl("user", "passwd", ANN, "--password-stdin", text=PASSWORD + "!\n", ok=False)
    check(r.returncode != 0 and "LDAP directory" in r.stderr, r.stderr)


def password_change(admin, node, slapd):
    """The new password is tried before it is right."""
    session = login(node, "imap", PASSWORD)
    refused(node, "imap", "the new password")
    slapd.set_password("ann", "the new password")
    admin.ctl("directory", "sync", "example.org")
    wait_closed([session])
    login(node, "imap", "the new password")
    refused(node, "imap", PASSWORD)


def before_the_sync(node, slapd):
    login(node, "imap", PASSWORD, EVE)
    slapd.set_password("eve", "changed")
    login(node, "imap", "changed", EVE)
    slapd.set_password("eve", "changed again")
    slapd.disable("eve")
    refused(node, "imap", "changed again", user=EVE)


def problems(node, user):
    return [problem["code"] for problem in json.loads(node.ctl("--json", "user", "show", user).stdout)["login_problems"]]


def grace_period(nodes, slapd):
    """As Active Directory does, the directory accepts the old password beside the new one for a while."""
    login(nodes[0], "imap", PASSWORD, GUS)
    entry = slapd.values(slapd.dn("gus"), "entryUUID")
    slapd.delete(slapd.dn("gus"))  # the password policy would refuse two values in a change
    slapd.load(slapd.user_ldif("gus", GUS, ["the new password", PASSWORD], entryUUID=entry, pwdChangedTime="20400101000000Z"))
    nodes[0].ctl("directory", "sync", "example.org")
    old = [login(node, "imap", PASSWORD, GUS) for node in nodes]
    new = login(nodes[1], "imap", "the new password", GUS)
    wait_closed(old)
    for node in nodes:
        refused(node, "imap", PASSWORD, user=GUS)
        login(node, "imap", "the new password", GUS)
    check(new.is_open(), "the new password's session was closed")


def refusal_and_lockout(nodes, slapd):
    """Without a cache. Only a refusal that is about the password ends its sessions."""
    sessions = [login(node, "imap", PASSWORD, HAL) for node in nodes]
    slapd.modify(slapd.dn("hal"), pwdAccountLockedTime=time.strftime("%Y%m%d%H%M%SZ", time.gmtime()))
    for node in nodes * 2:
        refused(node, "imap", PASSWORD, user=HAL)
    check(problems(nodes[1], HAL) == ["directory-lockout"], problems(nodes[1], HAL))
    slapd.enable("hal")
    for node in nodes:
        login(node, "imap", PASSWORD, HAL)
    check(not problems(nodes[1], HAL) and all(s.is_open() for s in sessions), f"after the lockout: {problems(nodes[1], HAL)}")

    slapd.set_password("hal", "the new password")
    refused(nodes[0], "imap", PASSWORD, user=HAL)
    wait_closed(sessions)
    check(problems(nodes[1], HAL) == ["password-refused"], problems(nodes[1], HAL))

    at_once(nodes[:1], HAL, [f"guess {i}" for i in range(5)])
    check(problems(nodes[1], HAL) == ["failed-binds"], problems(nodes[1], HAL))
    slapd.modify(slapd.dn("hal"), pwdAccountLockedTime=time.strftime("%Y%m%d%H%M%SZ", time.gmtime()))
    refused(nodes[0], "imap", "the new password", user=HAL)
    slapd.enable("hal")
    login(nodes[2], "imap", "the new password", HAL)


def wrong_filter(node, slapd):
    slapd.configure(node, "example.org", "--user-filter", "(objectClass=device)")
    refused(node, "imap", PASSWORD, "UNAVAILABLE", DEE)
    slapd.configure(node, "example.org", "--user-filter", "")
    login(node, "imap", PASSWORD, DEE)


def lockout(nodes, slapd):
    """Without a cache, so that each login needs the directory."""
    slapd.configure(nodes[0], "example.org", "--cache-time", "0")
    check(all(at_once(nodes, CY, ["an old password"] * 6)), "a wrong password was accepted")
    check(slapd.binds("cy") == 1, f"{slapd.binds('cy')} binds for one wrong password")
    check(all(at_once(nodes, CY, [f"guess {i}" for i in range(12)])), "a wrong password was accepted")
    check(slapd.binds("cy") == 3, f"{slapd.binds('cy')} failed binds from an unknown network")
    nodes[0].ctl("user", "unlock", CY)
    login(nodes[0], "imap", PASSWORD, CY)

    login(nodes[0], "imap", PASSWORD, BOB)
    binds = slapd.binds("bob")
    refusals = at_once(nodes[:1], BOB, [f"guess {i}" for i in range(12)])
    check(slapd.binds("bob") == binds + 4 and sum("UNAVAILABLE" in r for r in refusals) == 8, refusals)
    login(nodes[0], "imap", PASSWORD, BOB)
    check(slapd.binds("bob") == binds + 5, "the owner's login did not bind")


def lost_replies(t, node, slapd):
    """A lost reply marks one server as down, so the proxy is listed often enough."""
    proxy = LossyProxy(slapd.port)
    t.cleanups.append(proxy.end)
    slapd.configure(node, "example.org", "--plaintext", "on", servers=[proxy.url] * 8)
    login(node, "imap", PASSWORD, DEE)
    for i in range(6):
        refused(node, "imap", f"lost {i}", "UNAVAILABLE", DEE)
    check(slapd.binds("dee") == 1 + 4, f"{slapd.binds('dee') - 1} binds without a reply")
    login(node, "imap", PASSWORD, DEE)


def restore(t, cluster, slapd):
    """A login and a sync need the sealed bind password."""
    admin, backup = cluster.nodes[0], t.folder("backup")
    slapd.configure(admin, "example.org", "--plaintext", "off")
    password = json.loads(admin.ctl("user", "app-password", "add", BOB, "--json").stdout)["password"]
    admin.ctl("backup", "run", backup, "--plain")
    node, binds = restored_node(cluster, backup), slapd.binds("bob")
    login(node, "imap", password, BOB)
    login(node, "imap", PASSWORD, BOB)
    check(slapd.binds("bob") == binds + 1, "the restored node did not ask the directory")
    slapd.add_user("fay", "fay@example.org")
    node.ctl("directory", "sync", "example.org")
    login(node, "imap", PASSWORD, "fay@example.org")


def run(t):
    cluster = t.cluster()
    admin, node, _ = cluster.nodes
    admin.ctl("domain", "add", "example.org")
    with Slapd(t.folder("slapd")) as slapd:
        for user in ANN, BOB, CY, DEE, EVE, GUS, HAL:
            slapd.add_user(user.split("@")[0], user)
        slapd.configure(admin, "example.org", "--sync-interval", "3600", "--server-timeout", "30")
        admin.ctl("directory", "sync", "example.org")
        cache(cluster.nodes, slapd)
        app_passwords(admin, node, slapd)
        password_change(admin, node, slapd)
        before_the_sync(node, slapd)
        grace_period(cluster.nodes, slapd)
        lockout(cluster.nodes, slapd)
        refusal_and_lockout(cluster.nodes, slapd)
        lost_replies(t, admin, slapd)
        wrong_filter(admin, slapd)
        cluster.verify()
        restore(t, cluster, slapd)
