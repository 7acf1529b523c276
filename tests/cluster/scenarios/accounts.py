"""Users by the hundred from a file while others log in, aliases that several operators change at once, a full mailbox, copies for a journal."""
import base64
import concurrent.futures
import csv
import hashlib
import json
import os
import re
import signal
import subprocess
import threading
import time

from support.cluster import PASSWORD, TOP, check, wait_for
from support.mail import Imap, ImapNo, Smtp, Uncertain
from support.sink import Sink

DOMAIN = "example.sg"


def write(t, name, *lines):
    path = os.path.join(t.folder("files"), name)
    with open(path, "w") as f:
        f.write("".join(json.dumps(line) + "\n" for line in lines))
    return path


def targets(node, alias):
    rows = json.loads(node.ctl("alias", "list", "--json").stdout)["aliases"]
    return next((set(row["targets"]) for row in rows if row["address"] == alias), set())


def made(t, cluster):
    """Users without a password in the file get one each, that works on every node. Applied again nothing happens."""
    users = [f"first{i}@{DOMAIN}" for i in range(30)]
    path = write(t, "first", {"domain": DOMAIN}, *[{"user": u, "quota": "1G"} for u in users])
    passwords = os.path.join(t.folder("files"), "passwords")
    node = cluster.nodes[1]
    said = node.ctl("apply", path, "--dry-run").stdout
    check(f"+ user {users[0]}: quota 1G" in said and "31 changes to make" in said, said)
    check(not json.loads(node.ctl("user", "list", "--json").stdout)["users"], "a dry run changes something")
    node.ctl("apply", path, "--passwords", passwords)
    with open(passwords) as f:
        known = dict(line.split() for line in f)
    check(sorted(known) == sorted(users) and os.stat(passwords).st_mode & 0o077 == 0, "the passwords that were made")
    for node, user in zip(cluster.nodes, users):
        Imap(node, user, known[user]).logout()
    check("Nothing to change" in node.ctl("apply", path).stdout, "applied again it changes something")
    told = [row["command"] for row in json.loads(cluster.nodes[0].ctl("audit", users[0], "--json").stdout)["commands"]]
    check(told == [f"apply: user add {users[0]}"], f"who made that user? {told}")
    return known


def example(node):
    """The file that is installed is right."""
    said = node.ctl("apply", os.path.join(TOP, "deploy", "accounts"), "--dry-run").stdout
    check("+ alias info@example.com: office@example.org, helpdesk@example.net" in said and "9 changes to make" in said, said)


def aliases(cluster, users):
    """An operator on each node, at the same time: nobody undoes what another one did."""
    alias = f"all@{DOMAIN}"

    def all_at_once(verb, lists):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            work = [pool.submit(n.ctl, "alias", verb, alias, u) for n, own in zip(cluster.nodes, lists) for u in own]
            for w in work:
                w.result()
    third = len(users) // 3
    all_at_once("add", [users[i * third:(i + 1) * third] for i in range(3)])
    check(targets(cluster.nodes[0], alias) == set(users[:3 * third]), "targets that were added are lost")
    all_at_once("remove", [users[i * third:(i + 1) * third - 1] for i in range(3)])
    left = {users[(i + 1) * third - 1] for i in range(3)}
    check(targets(cluster.nodes[0], alias) == left, "targets that were removed are back")
    r = cluster.nodes[1].ctl("alias", "remove", alias, users[0], ok=False)
    check(r.returncode == 3 and "is not a target of the alias" in r.stderr, r.stderr)


class Logins(threading.Thread):
    """Of a user after the other, none of whom a node knows yet."""

    def __init__(self, node, known):
        super().__init__(daemon=True)
        self.node, self.known, self.over, self.took = node, known, False, []

    def run(self):
        for user, password in self.known.items():
            if self.over:
                return
            start = time.monotonic()
            Imap(self.node, user, password).logout()
            self.took.append(time.monotonic() - start)


def bulk(t, cluster, known):
    """Passwords of the file are hashed. mailctl is killed amid, and run again."""
    count = 100 if t.quick else 1000
    path = write(t, "many", *[{"user": f"many{i}@{DOMAIN}", "password": f"{PASSWORD} {i}"} for i in range(count)])
    node, other = cluster.nodes[1], cluster.nodes[2]

    def there():
        return node.ctl("export").stdout.count('"many')
    logins = Logins(node, known)
    logins.start()
    start = time.monotonic()
    p = subprocess.Popen([os.path.join(cluster.build, "mailctl"), "--socket", node.admin, "apply", path], stdout=subprocess.DEVNULL)
    wait_for(lambda: there() >= count // 4, 120, "nobody is made")
    p.send_signal(signal.SIGKILL)
    p.wait()
    amid = there()
    said = node.ctl("apply", path, "--json").stdout
    took = time.monotonic() - start
    logins.over = True
    logins.join()
    check(there() == count and 0 < json.loads(said)["made"] <= count - count // 4, f"{there()} of {count} users; {said[-200:]}")
    check(logins.took, "nobody could log in meanwhile")
    t.say(f"{count} users with passwords of their own in {took:.1f} s ({amid} when mailctl was killed); "
          f"{len(logins.took)} logins meanwhile, the longest {max(logins.took) * 1000:.0f} ms")
    Imap(other, f"many{count - 1}@{DOMAIN}", f"{PASSWORD} {count - 1}").logout()


def pruned(t, cluster):
    """Users go when it is said how many may, and not else."""
    node = cluster.nodes[0]
    everything = [json.loads(line) for line in node.ctl("export", "--hashes").stdout.splitlines()]
    kept = write(t, "kept", *[line for line in everything if not line.get("user", "").startswith("many")])
    count = sum(line.get("user", "").startswith("many") for line in everything)
    check("Nothing to change" in node.ctl("apply", kept, "--prune").stdout, "users go without being asked for")
    r = node.ctl("apply", kept, "--prune-users", str(count - 1), "--yes", ok=False)
    check(r.returncode == 2 and f"{count} users" in r.stderr, r.stderr)
    r = node.ctl("apply", kept, "--prune-users", str(count), ok=False)
    check(r.returncode == 2 and f"Remove {count} users with 0 messages?" in r.stderr, r.stderr)  # no terminal to ask on
    node.ctl("apply", kept, "--prune-users", str(count), "--yes")
    check('"many' not in node.ctl("export").stdout, "users stay")
    again = write(t, "again", *everything)
    node.ctl("apply", again)
    Imap(cluster.nodes[1], f"many7@{DOMAIN}", f"{PASSWORD} 7").logout()
    t.say(f"{count} users removed, and made again with their hashes")


def listed(t, cluster, user):
    """More than one answer of maild's holds."""
    many = {f"list{i}@{DOMAIN}" for i in range(15000)}
    node = cluster.nodes[2]
    node.ctl("apply", write(t, "lists", *[{"alias": a, "targets": [user]} for a in sorted(many)]))
    rows = json.loads(node.ctl("alias", "list", "--json").stdout)["aliases"]
    names = [row["address"] for row in rows]
    check(len(names) == len(set(names)) and many <= set(names), f"{len(names)} aliases are listed, {len(many & set(names))} of {len(many)}")
    check(node.ctl("alias", "list", DOMAIN).stdout.count("list") == len(many), "the table has others")


def drained(t, cluster, user, password):
    node = cluster.leader()
    node.ctl("node", "drain")
    wait_for(lambda: not node.ready() and cluster.leader() is not node, 30, f"{node.name} goes on")
    node.ctl("node", "undrain")
    wait_for(node.ready, 30, f"{node.name} does not serve again")
    Imap(node, user, password).logout()
    cluster.wait_well()
    cluster.follower().ctl("leader", "transfer", node.name)
    wait_for(lambda: cluster.leader() is node, 30, f"{node.name} does not lead again")
    t.say(f"{node.name} drained, and back as the leader without a restart")


def zones(cluster):
    """Two data centers are one too few."""
    node = cluster.follower()
    node.stop()
    node.configure("node", zone="there")
    node.start()
    wanted = ["here: losing this zone loses the quorum and stops mail service"]
    wait_for(lambda: cluster.status()["problems"] == wanted, 60, lambda: f"problems: {cluster.status()['problems']}")


def taken(node, *to, size=10):
    """A message, and whether it was."""
    text = base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n")
    message = f"Subject: {time.monotonic()}\r\n\r\n".encode() + text
    try:
        Smtp(node, "lmtp").send("sender@elsewhere.example", to, message)
        return message, True
    except Uncertain:
        return message, False


def quota(t, cluster):
    """A user hears once that there is little room left, though the leader dies right then; and what does not fit is refused by name."""
    user, node, leader = f"full@{DOMAIN}", cluster.follower(), cluster.leader()

    def told(by, percent):
        return sum(f"Subject: Your mailbox is {percent} % full".encode() in text for _, text in Imap(by, user).fetch_all("INBOX")[1])
    node.ctl("user", "add", user, "--messages", "10", "--password-stdin", text=PASSWORD + "\n")
    for _ in range(8):
        taken(node, user)
    leader.kill()
    wait_for(lambda: told(node, 80), 30, "nobody tells the user")
    leader.start()
    cluster.wait_well()
    c = Imap(leader, user)
    check(b"(MESSAGE 9 10)" in c.do('GETQUOTA ""')[0][0], "the quota by IMAP")
    c.append("Sent", b"Subject: the last one\r\n\r\n")
    wait_for(lambda: told(leader, 100), 30, "nobody tells the user that it is full")
    check(told(leader, 80) == told(leader, 100) == 1, "the user is told twice")
    try:
        c.append("INBOX", b"Subject: one too many\r\n\r\n")
        check(False, "more messages than the quota")
    except ImapNo as e:
        check("[OVERQUOTA] Message count quota exceeded" in str(e), f"the refusal: {e}")
    t.say(f"a full mailbox, and {leader.name} killed when its user was to be told")


def journal(t, cluster, user, other):
    """One report of each mail of a user's, here or elsewhere. What happens when nobody can take it is for a setting to say."""
    archive, (_, second, third) = f"archive@{DOMAIN}", cluster.nodes  # a setting holds at once where it is made
    second.ctl("user", "add", archive, "--password-stdin", text=PASSWORD + "\n")
    second.ctl("settings", "set", "journal.of", user)
    second.ctl("settings", "set", "journal.to", archive)
    message, _ = taken(second, user, other, size=4 << 20)  # which goes to the disks while it comes in
    taken(second, other)
    _, reports = Imap(third, archive).fetch_all("INBOX")
    check(len(reports) == 1, f"{len(reports)} reports of one mail")
    wanted = f"Sender: sender@elsewhere.example\r\nRecipient: {user}\r\nRecipient: {other}\r\n".encode()
    check(wanted in reports[0][1] and message in reports[0][1], f"the report: {reports[0][1][:2000]}")

    def told():
        return any(p.startswith("journal.to: journal copies cannot be delivered") for p in cluster.status()["problems"])
    check(not told(), "a journal that is well has a problem")
    second.ctl("user", "quota", archive, "1")
    check(taken(second, user)[1] and told(), f"a full journal stops mail, or nobody says so: {cluster.status()['problems']}")
    second.ctl("settings", "set", "journal.required", "yes")
    check(not taken(second, user)[1] and taken(second, other)[1], "mail goes on without its copy, or all mail stops")
    elsewhere = Sink("archive.example", keep=True)
    t.cleanups.append(elsewhere.end)
    second.ctl("settings", "set", "queue.hosts", f"{elsewhere.name} {elsewhere.address}:{elsewhere.port}")
    second.ctl("settings", "set", "journal.to", "all@archive.example")
    message, went_on = taken(second, user)
    check(went_on and not told(), "a journal elsewhere stops mail, or is a problem")
    wait_for(lambda: elsewhere.count() == 2, 30, "an archive elsewhere lacks the new report, or the one that has waited")
    for a in elsewhere.arrivals:
        check((a.sender, a.recipients) == ("", ["all@archive.example"]), f"from <{a.sender}> to {a.recipients}")
    check(any(message in a.data for a in elsewhere.arrivals), "no report has the message")

    # It refuses them for good: they wait for the day when it does not, and nobody but operators hears of it.
    def late():
        return [p for p in cluster.status()["problems"] if "journal copies are not reaching" in p]
    elsewhere.behaviour.rcpt = "550 5.7.1 not today"
    wait_for(lambda: not late(), 30, lambda: f"a report that has arrived is still said to wait: {late()}")
    check(taken(second, user)[1], "an archive that refuses copies stops mail")
    wait_for(late, 30, "copies are refused, and nobody says so")
    rows = json.loads(second.ctl("queue", "list", "--json").stdout)["queue"]
    check([(r["state"], r["recipients"]) for r in rows] == [("waiting", ["all@archive.example"])] and "550" in rows[0]["reply"], f"queued: {rows}")
    elsewhere.behaviour.rcpt = None
    second.ctl("queue", "flush")
    wait_for(lambda: elsewhere.count() == 3 and not late(), 30, lambda: f"a copy that was refused does not come later: {late()}")
    second.ctl("settings", "set", "journal.to", "")


def short_names(cluster, user, password):
    """They were enough at the server before."""
    node, (short, domain) = cluster.nodes[1], user.split("@")
    try:
        Imap(node, short, password)
        check(False, "a name without a domain logs in, and nobody said whose")
    except ImapNo:
        pass
    check(node.ctl("settings", "set", "logins.domain", "nowhere.example", ok=False).returncode, "a domain that is none of ours is taken")
    node.ctl("settings", "set", "logins.domain", domain)
    check(Imap(cluster.nodes[2], short, password).select("INBOX"), "a name without its domain does not log in")


def moved_in(t, cluster):
    """With the password that the old server could read; a dry run says what will not do."""
    node, user, folder = cluster.nodes[0], f"moved@{DOMAIN}", t.folder("old")
    with open(os.path.join(folder, "moved"), "w") as f:
        f.write("From bob@old.example Thu Jan  1 00:00:00 2026\nFrom: Bob <bob@old.example>\nMessage-ID: <old@here>\n\nold\n")

    def import_(hash_, *words):
        with open(os.path.join(folder, "users.csv"), "w") as f:
            f.write(f"user,hash\n{user},{hash_}\n")
        return json.loads(node.ctl("import", os.path.join(folder, "%n"), "--users", f.name, "--json", *words, ok=False).stdout)
    bad = import_("{CRAM-MD5}0123", "--dry-run")
    check("hash is truncated" in bad["users"][0]["error"], f"a dry run takes any hash: {bad}")
    user = "moved@nowhere.example"
    bad = import_("{PLAIN}" + PASSWORD, "--dry-run")
    check("domain" in bad["users"][0]["error"], f"a dry run takes any domain: {bad}")
    user = f"moved@{DOMAIN}"
    for words in ["--dry-run"], []:
        said = import_("{PLAIN}" + PASSWORD, *words)
        check(said["whole"] and said["users"][0]["messages"] == 1 and "hashes" in str(said["notes"]), f"{words}: {said}")
    check(len(Imap(node, user).fetch_all("INBOX")[1]) == 1, "a spool is not INBOX")
    check(PASSWORD not in node.ctl("export", "--hashes").stdout, "a password is stored as it is")
    digest = hashlib.md5(f"moved:{DOMAIN}:{PASSWORD}".encode()).hexdigest()
    node.ctl("user", "passwd", user, "--password-hash", "--password-stdin", text=f"{{DIGEST-MD5}}{digest}\n")
    check("{DIGEST-MD5}" in node.ctl("export", "--hashes").stdout, "the imported hash was not stored")
    check(Imap(node, user).select("INBOX"), "no login with an imported hash")
    wait_for(lambda: "{DIGEST-MD5}" not in node.ctl("export", "--hashes").stdout, 30, "the login did not replace the imported hash")
    rows = json.loads(cluster.nodes[2].ctl("trace", "bob@old.example", user, "--json").stdout)["steps"]
    check([r["step"] for r in rows] == ["imported", "is now in"] and rows[0]["node"] == node.name, f"where did it come from? {rows}")


def with_input(cluster, node, data, *words):
    """Runs mailctl with bytes on its standard input."""
    command = [os.path.join(cluster.build, "mailctl"), "--socket", node.admin, *words]
    r = subprocess.run(command, input=data, capture_output=True)
    return r.returncode, (r.stdout + r.stderr).decode()


def spreadsheet(t, cluster):
    """A table as Python's csv module writes it for Excel, and one from the manual's recipe."""
    node, path = cluster.nodes[0], os.path.join(t.folder("files"), "staff.csv")
    user, password = f"sheet@{DOMAIN}", f' {PASSWORD}; "\U0001f469\u200d\U0001f4bb" '
    rows = [["Staff"], [], ["Name", "E-Mail", "Password", "Quota"], ["Ann\nTan", user, password, "1,5 GB"]]

    def save():
        with open(path, "w", encoding="utf-16", newline="") as f:
            csv.writer(f, delimiter=";").writerows(rows)
    save()
    r = node.ctl("apply", path, "--dry-run")
    check(f"+ user {user}: quota 1536M" in r.stdout and f"~ user {user}: name Ann Tan" in r.stdout, r.stdout + r.stderr)
    os.symlink(path, path + ".link")
    said = json.loads(node.ctl("apply", path + ".link", "--json").stdout)
    check(said["made"] == 2 and len(said["notes"]) == 1, said)
    Imap(node).do("LOGIN {} {}", user.encode(), password.encode())
    rows.append(["", "bob@nowhere.example"])
    save()
    r = node.ctl("apply", path, ok=False)
    check(r.returncode == 2 and f"{path}:6: bob@nowhere.example: no such domain" in r.stderr, r.stderr)
    code, said = with_input(cluster, node, f"\ufeffzed@{DOMAIN},10G\r\n".encode(), "apply", "-", "--dry-run")
    check(code == 0 and f"+ user zed@{DOMAIN}: quota 10G" in said, said)

    with open(os.path.join(TOP, "docs", "reference", "csv-files.md")) as f:
        recipe = re.search(r"^    (awk .*) /root/old/users", f.read(), re.M | re.S)[1]
    user, password = f"=1+1@{DOMAIN}", 'old, "short"'
    table = subprocess.run(recipe, shell=True, input=f"{user}:{{PLAIN}}{password}::\n", capture_output=True, text=True, check=True).stdout
    check(list(csv.reader(table.splitlines()))[1] == ["'" + user, "{PLAIN}" + password], table)
    node.ctl("apply", "/dev/stdin", text=table)
    Imap(node).do("LOGIN {} {}", user.encode(), password.encode())


def invisible(cluster):
    """What an editor adds is removed; other invisible characters are refused by code point."""
    node, user = cluster.nodes[0], f"sheet@{DOMAIN}"
    for encoding in "utf-8-sig", "utf-16", "utf-16-be":
        password = f"{PASSWORD} {encoding}"
        code, said = with_input(cluster, node, f"{password}\r\n".encode(encoding), "user", "passwd", user, "--password-stdin")
        check(code == 0, said)
        Imap(node, user, password).logout()
        routes = f"{encoding}.example host=127.0.0.1:2525 tls=none\nother.example tls=none"
        saved = (routes + "\n").replace("\n", "\r\n").encode(encoding)
        code, said = with_input(cluster, node, saved, "settings", "set", "queue.routes", "-")
        check(code == 0 and json.loads(node.ctl("settings", "get", "queue.routes", "--json").stdout)["value"] == routes, said)
    node.ctl("settings", "set", "queue.routes", "")
    for code_point, password, words in [
            ("FEFF", PASSWORD, ["user", "add", f"\ufeffzed@{DOMAIN}", "--password-stdin"]),
            ("00A0", PASSWORD, ["user", "add", f"zed@{DOMAIN}\u00a0", "--password-stdin"]),
            ("200B", PASSWORD + "\u200b", ["user", "passwd", user, "--password-stdin"]),
            ("00AD", "{PLAIN}a\u00adb", ["user", "passwd", user, "--password-stdin", "--password-hash"]),
            ("200D", "", ["domain", "add", "a\u200db.example"]),
            ("200E", "", ["alias", "add", f"a\u200e@{DOMAIN}", user]),
            ("2060", "", ["alias", "add", f"a@{DOMAIN}", "a\u2060@elsewhere.example"]),
            ("00A0", "", ["settings", "set", "leader.prefer", "n1\u00a0n2"])]:
        code, said = with_input(cluster, node, password.encode(), *words)
        check(code == 2 and f"invisible character U+{code_point}" in said, f"{words}: {code} {said}")


def run(t):
    cluster = t.cluster(settings=["node.zone=here"])
    known = made(t, cluster)
    users = sorted(known)
    example(cluster.nodes[0])
    aliases(cluster, users)
    bulk(t, cluster, known)
    pruned(t, cluster)
    listed(t, cluster, users[0])
    drained(t, cluster, users[0], known[users[0]])
    short_names(cluster, users[0], known[users[0]])
    quota(t, cluster)
    journal(t, cluster, *users[:2])
    moved_in(t, cluster)
    spreadsheet(t, cluster)
    invisible(cluster)
    zones(cluster)
