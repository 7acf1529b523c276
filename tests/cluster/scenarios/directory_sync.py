"""The recipes of docs/guide/directory.md against slapd: changes to users and groups, a directory that is down, slow or
lacks entries, and a leader that is killed during a sync."""
import json
import os
from concurrent.futures import ThreadPoolExecutor

from support.cluster import PASSWORD, check, wait_for
from support.ldap import Proxy, Slapd
from support.logins import imap_login
from support.mail import Imap, Smtp, until
from support.mailctl import outcome, partly
from support.smtp import send

DOMAIN = "example.org"
USERS, MORE_USERS = 20, 2000


def at(name):
    return f"{name}@{DOMAIN}"


class World:
    def __init__(self, t, slapd):
        self.cluster, self.slapd, self.proxy = t.cluster(), slapd, Proxy(slapd.tls_port)
        t.cleanups.append(self.proxy.end)
        self.node = self.cluster.follower()
        self.ctl = self.node.ctl
        self.say, self.sent = t.say, 0

    def configure(self, interval):
        self.slapd.configure(self.node, DOMAIN, "--sync-interval", str(interval), "--server-timeout", "30", servers=[self.proxy.url])

    def answer(self, *words):
        return json.loads(self.ctl(*words, "--json").stdout)

    def sync(self, *options):
        result = outcome(self, "directory", "sync", DOMAIN, *options)
        check(("incomplete" in result) == (result["skipped"] + result["held_removals"] > 0), f"what is missing? {result}")
        return result

    def sync_fails(self, code, part=""):
        r = self.ctl("directory", "sync", DOMAIN, ok=False)
        check(r.returncode == code and part in r.stderr, f"exit {r.returncode}: {r.stdout}{r.stderr}")

    def status(self):
        return self.answer("directory", "status", DOMAIN)["directories"][0]

    def problems(self):
        return self.cluster.status(self.node)["codes"]

    def users(self):
        return {u["address"]: u["state"] for u in self.answer("user", "list", DOMAIN)["users"]}

    def user(self, name):
        return self.answer("user", "show", at(name))

    def send(self, name, domain=DOMAIN):
        self.sent += 1
        send(Smtp(self.node, "lmtp"), "sam@far.example", [f"{name}@{domain}"], f"Subject: message {self.sent}\r\n\r\ntext\r\n".encode())


def first_sync(w):
    w.ctl("domain", "add", DOMAIN)
    w.sync_fails(3, "has no directory")
    for name in "ann", "old":
        w.ctl("user", "add", at(name), "--password-stdin", text=PASSWORD + "\n")
    w.ctl("user", "lock", at("old"))
    w.send("ann")
    w.slapd.add_user("ann", at("ann"), cn="Ann Tan", mailLocalAddress=[at("a"), "a@far.example"])
    w.slapd.add_user("old", at("old"))
    w.slapd.add_user("bad", "not an address")
    w.configure(0)
    w.ctl("directory", "test", DOMAIN)
    check(at("ann") in [c["object"] for c in w.sync("--dry-run")["changes"]], "the dry run hides the adoption")
    check(w.status()["state"] == "pending" and w.user("ann")["source"] != "directory", "a sync ran without an interval")
    w.ctl("directory", "set", DOMAIN, "--sync-interval", "3600")
    wait_for(lambda: w.status()["state"] == "ok", 60, lambda: str(w.status()))
    ann = w.user("ann")
    check((ann["source"], ann["name"], ann["messages"]) == ("directory", "Ann Tan", 1), f"not adopted: {ann}")
    check(ann["directory"]["id"] == w.slapd.values(w.slapd.dn("ann"), "entryUUID")[0], str(ann))
    text = w.ctl("directory", "status", DOMAIN).stdout
    check("not a valid address" in text and "locked local account" in text, text)
    w.slapd.delete(w.slapd.dn("bad"))
    check(w.sync("--adopt", at("old"))["skipped"] == 0 and w.user("old")["source"] == "directory", "--adopt")


def changes(w):
    s = w.slapd
    s.add_user("bob", at("bob"))
    s.add_group("inner", None, [s.dn("bob").upper(), s.group_dn("team")])
    s.add_group("team", at("team"), [s.dn("ann"), s.group_dn("inner")])
    planned = w.sync("--dry-run")["changes"]
    check([c["object"] for c in planned] == [at("bob"), at("team")] and at("bob") not in w.users(), str(planned))
    check(w.sync()["changes"] == planned, "the sync differs from the dry run")
    w.send("team")
    w.ctl("domain", "add", "side.example")
    w.ctl("alias", "add", "boss@side.example", at("ann"), "pat@far.example")
    s.modify(s.dn("ann"), mail=at("bob"))
    s.modify(s.dn("bob"), mail=at("ann"))
    w.sync()
    check(at("ann") not in w.ctl("alias", "show", "boss@side.example").stdout, "the next owner inherits a reference")
    w.ctl("alias", "remove", "boss@side.example", "--yes")
    w.ctl("domain", "remove", "side.example", "--yes")
    w.send("a")
    check((w.user("bob")["messages"], w.user("ann")["messages"]) == (3, 1), "the mail did not follow a swap")
    s.rename("ann", "lee", at("lee"))
    skips = [c["detail"] for c in w.sync("--dry-run")["changes"] if c["action"] == "skip"]
    check(len(skips) == 1 and s.dn("ann") in skips[0], f"a member that names no entry: {skips}")
    s.modify(s.group_dn("team"), member=[s.dn("lee"), s.group_dn("inner")])
    for uid in "user1", "user2":
        s.disable(uid)
    w.sync()
    check(w.user("lee")["messages"] == 3 and w.user("user1")["directory"]["locked_by_sync"], "rename and disable")
    w.send("user1")
    w.ctl("directory", "set", DOMAIN, "--map", "disabled=userAccountControl")  # which slapd never returns
    w.sync_fails(4, "every user entry was skipped")
    check(w.status()["state"] == "failed", str(w.status()))
    r = w.sync("--dry-run")
    check(r["changed"] == 0 and r["skipped"] > USERS and w.user("user1")["state"] == "no-login", f"an unreadable state: {r}")
    r = w.ctl("directory", "test", DOMAIN, at("user1"), ok=False)
    check(r.returncode == 1 and "userAccountControl is missing" in r.stdout, r.stdout)
    w.ctl("directory", "set", DOMAIN, "--map", "disabled=pwdAcountLockedTime")
    check("has pwdAcountLockedTime" in w.ctl("directory", "test", DOMAIN).stdout, "no warning about a mistyped attribute")
    check(w.sync()["skipped"] == 2 and w.user("user1")["state"] == "no-login", "a mistyped attribute has unlocked users")
    w.ctl("directory", "set", DOMAIN, "--map", "disabled=")
    w.sync()
    w.ctl("user", "lock", at("user2"))
    for uid in "user1", "user2":
        s.enable(uid)
    w.sync()
    check((w.user("user1")["state"], w.user("user2")["state"]) == ("active", "no-login"), "the wrong lock was lifted")
    check("directory sync: user lock" in w.ctl("audit", at("user1")).stdout, "no audit record")

    def leaves_the_log_alone():  # other background work may write meanwhile
        before = w.cluster.status(w.node)["commit"]
        return w.sync()["changed"] == 0 and w.cluster.status(w.node)["commit"] == before
    wait_for(leaves_the_log_alone, 30, "an unchanged sync writes to the log")


def missing_entries(w):
    before = w.users()
    w.slapd.tool("ldapdelete", *(w.slapd.dn(f"user{i}") for i in range(9, USERS + 1)))
    w.slapd.disable("user8")
    w.sync_fails(5, "--allow-removals 12")
    check(w.user("user8")["state"] == "no-login", "the hold protects a disabled user")
    w.slapd.enable("user8")
    w.sync_fails(5, "--allow-removals 12")
    check(w.users() == before and w.status()["state"] == "held", "half an answer has locked users")
    check(f"Not locked yet: {at('user9')}" in w.ctl("directory", "status", DOMAIN).stdout, "the held locks are not listed")
    check(w.user("user9")["directory"]["state"] == "unknown", "user show calls a missing entry enabled")
    wait_for(lambda: "directory-sync-held" in w.problems(), 30, "mailctl status does not show the hold")
    check(sum(c["action"] == "user lock" for c in w.sync("--dry-run")["changes"]) == 12, "the dry run hides the departures")
    w.sync("--allow-removals", "12")
    check(w.users() == {**before, **{at(f"user{i}"): "no-login" for i in range(9, USERS + 1)}}, "the departures")
    w.send("user9")
    w.slapd.add_user("newcomer", at("user9"))
    w.sync()
    check(w.user("user9")["messages"] == 0, "a newcomer has inherited a leaver's mail")


def old_export(w):
    def app_passwords(name):
        return w.ctl("user", "app-password", "list", at(name)).stdout
    for name in "user3", "user4", "user5":
        w.ctl("user", "app-password", "add", at(name), "Tablet")
    exported = w.ctl("export", "--hashes").stdout
    w.slapd.disable("user3")
    w.slapd.delete(w.slapd.dn("user4"))
    w.slapd.add_user("successor", at("user4"))
    w.sync()
    applied = w.ctl("apply", "-", "--yes", text=exported, ok=False)
    plan = applied.stdout
    check(applied.returncode == 1, f"apply ignores fields, and reports success: {applied}")
    check(f'{at("user3")}: "state" is ignored' in plan and w.user("user3")["state"] == "no-login", plan)
    check(f'{at("user4")}: "app_passwords" is ignored' in plan and "Tablet" not in app_passwords("user4"), plan)
    check(at("user5") not in plan and "Tablet" in app_passwords("user5"), plan)
    line, = (json.loads(text) for text in w.ctl("export", "--hashes").stdout.splitlines() if f'"user": "{at("user3")}"' in text)
    check(not {"state", "hash", "app_passwords"} & set(line), f"the export of a disabled user: {line}")
    w.sync()  # restores the successor's display name


def slow_directory(w):
    w.slapd.add_user("late", at("late"))
    w.proxy.flowing.clear()
    connections = w.proxy.connections
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(w.sync)
        wait_for(lambda: w.proxy.connections > connections, 30, "the sync does not connect")
        w.send("lee")
        check(w.status()["state"] == "ok" and not waiting.done(), "the sync did not wait")
        w.proxy.flowing.set()
        check(waiting.result()["changed"] == 1, "the slow answer was not used")


def killed_leader(w):
    before = w.users()
    w.slapd.add_many_users(MORE_USERS, DOMAIN, "more")
    w.proxy.cut_after = 50 * 1000
    w.sync_fails(4)
    check(w.users() == before, "a partial answer was applied")
    w.proxy.cut_after = None
    check(len(w.sync("--dry-run")["changes"]) == MORE_USERS, "the pages of a dry run")
    leader = w.cluster.leader()
    w.node = w.cluster.follower()
    w.ctl = w.node.ctl
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(w.sync)
        wait_for(lambda: leader.ctl("user", "show", at("more1"), ok=False).returncode == 0, 60, "the sync does not write", every=0.001)
        leader.kill()
        waiting.result()
    w.say(f"the next leader made {w.cluster.leader().metric('merlion_directory_sync_changes_total'):.0f} of {MORE_USERS} changes")
    leader.start()
    check(w.users() == {**before, **{at(f"more{i + 1}"): "active" for i in range(MORE_USERS)}}, "the new leader did not finish")
    w.cluster.wait_well()
    w.cluster.verify()


def outage(w):
    before = w.users()
    w.slapd.stop()
    w.configure(0)
    w.sync_fails(4)
    wait_for(lambda: w.cluster.leader().metric("merlion_directory_sync_age_seconds") == 0, 30, "a manual sync ages")
    check(w.status()["state"] == "failed", f"a manual sync is stale: {w.status()}")
    w.configure(1)
    w.sync_fails(4)
    w.send("team")
    wait_for(lambda: "directory-sync-stale" in w.problems(), 60, "mailctl status does not show the stale sync")
    check(w.status()["state"] == "stale" and w.cluster.leader().metric("merlion_directory_sync_stale") == 1, str(w.status()))
    check(w.users() == before, "the outage has changed users")
    w.slapd.start()
    w.slapd.add_user("eve", at("eve"))
    wait_for(lambda: at("eve") in w.users(), 60, "no periodic sync")
    sessions = [until(lambda node=node: Imap(node, at("eve")), 60) for node in w.cluster.nodes]
    w.slapd.disable("eve")
    wait_for(lambda: not w.answer("session", "list", at("eve"))["sessions"], 60, "a disabled user stays logged in")
    for session in sessions:
        session.close()
    wait_for(lambda: "directory-sync-stale" not in w.problems(), 30, "the problem stays")


def dates(w):
    w.slapd.modify(w.slapd.dn("user6"), pwdEndTime="20200101000000Z")
    w.slapd.modify(w.slapd.dn("user7"), pwdStartTime="29990101000000Z")
    w.slapd.modify(w.slapd.dn("user8"), pwdAccountLockedTime="20200101000000Z")  # as after wrong passwords
    w.sync()
    found = [(u["state"], u["directory"]["reason"]) for u in map(w.user, ("user6", "user7", "user8"))]
    check(found == [("no-login", "expired"), ("no-login", "not-yet-valid"), ("active", None)], str(found))


def second_domain(w):
    w.ctl("domain", "add", "example.edu")
    w.slapd.add_user("kim", at("kim"), mailLocalAddress="sales@example.edu")
    w.sync()
    w.slapd.configure(w.node, "example.edu", "--sync-interval", "0", "--server-timeout", "30", servers=[w.proxy.url])
    w.ctl("directory", "sync", "example.edu")
    check("sales@example.edu" in w.ctl("alias", "list").stdout, "no alias in the second domain")
    w.send("sales", "example.edu")
    w.slapd.modify(w.slapd.dn("kim"), mail=["kim@home.example", "kim@example.edu"])
    w.ctl("domain", "networks", DOMAIN, "--all", "127.0.0.0/8", "--yes")
    partly(w, "directory", "sync", "example.edu")
    said = w.ctl("directory", "status", "example.edu").stdout
    check("user networks" in said and at("kim") in w.users(), f"a move has ended a limit to networks: {said}")
    w.ctl("user", "networks", at("kim"), "--all", "127.0.0.0/8", "--yes")
    w.ctl("directory", "sync", "example.edu")
    w.sync()
    w.send("kim")
    kim = w.answer("user", "show", "kim@example.edu")
    check(kim["messages"] == 2, f"the account has not moved: {kim}")
    until(lambda: Imap(w.node, "kim@example.edu"), 60).close()


def other_domain(w):
    w.ctl("domain", "add", "example.net")
    r = w.ctl("user", "rename", at("lee"), "lee@example.net", ok=False)
    check(r.returncode == 5 and "cannot move to another domain" in r.stderr, r.stderr)
    w.ctl("domain", "alias", "add", "example.com", DOMAIN)
    check("has a directory" in w.ctl("domain", "alias", "remove", "example.com", "--yes").stdout, "no note about the directory")
    w.ctl("directory", "remove", DOMAIN, "--yes")
    check(not imap_login(w.node, at("ann"), PASSWORD)[0], "the local password from before the adoption has returned")
    lee = w.user("lee")
    check((lee["source"], lee["directory"]["state"]) == ("local", "unknown"), str(lee))
    w.ctl("user", "rename", at("lee"), "lee@example.net")
    check("directory" not in w.answer("user", "show", "lee@example.net"), "the entry's id has followed the user")


def run(t):
    with Slapd(os.path.join(t.dir, "slapd")) as slapd:
        slapd.add_many_users(USERS, DOMAIN)
        w = World(t, slapd)
        for part in (first_sync, changes, missing_entries, old_export, slow_directory, killed_leader, outage, dates, second_domain,
                     other_domain):
            part(w)
            t.say(part.__name__)
