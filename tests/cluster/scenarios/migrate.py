"""Moving in from Dovecot, out of its Maildirs and by IMAP: clients find the same UIDs, flags, dates, octets and UIDLs, and sync nothing anew."""
import email.utils
import hashlib
import json
import os
import random
import re
import signal
import subprocess

from support.cluster import PASSWORD, check
from support.dovecot import Dovecot
from support.hand_in import HandIn
from support.mail import Imap, Pop3, Smtp
from support.mload import deliveries

DOMAIN = "example.sg"
FOLDERS = ["INBOX", "Sent Items", "Work/2024/Q1", "Entw&APw-rfe", "Empty"]
FLAGS = ["\\Seen", "\\Answered", "\\Flagged", "\\Deleted", "\\Draft", "$Forwarded", "Later"]


def mail(dice, n):
    text = "\r\n".join("x" * dice.randint(0, 70) for _ in range(dice.choice([1, 5, 40, 900 if n % 25 == 0 else 3])))
    return (f"Message-ID: <m{n}-{dice.random()}@x.example>\r\nSubject: {n}\r\nFrom: ann@x.example\r\nTo: bob@x.example\r\n\r\n" + text + "\r\n").encode()


def fill(imap, folder, dice, count):
    tags = []
    for n in range(count):
        flags = " ".join(f for f in FLAGS if dice.random() < 0.3)
        date = f"{dice.randint(1, 28):02}-Feb-2021 1{dice.randint(0, 9)}:20:3{dice.randint(0, 9)} +0800"
        tags.append(imap.begin(f'APPEND "{folder}" ({flags}) "{date}" {{}}', mail(dice, n)))
    for tag in tags:
        imap.finish(tag)


def there(dovecot, user, folder):
    """Maildir++ has dots between levels."""
    return folder if "fs" in dovecot.users[user] else folder.replace("/", ".")


def mailbox_state(imap, folder):
    found = imap.select(folder, "EXAMINE")
    state = {"uidvalidity": found["uidvalidity"], "uidnext": found["uidnext"], "messages": {}}
    for r in imap.do("UID FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[])") if found["exists"] else []:
        head = b"".join(r[::2]).decode()
        if "FETCH" in head:
            flags = sorted(f for f in re.search(r"FLAGS \(([^)]*)\)", head).group(1).split() if f != "\\Recent")
            state["messages"][int(re.search(r"UID (\d+)", head).group(1))] = (
                flags, instant(re.search(r'INTERNALDATE "([^"]+)"', head).group(1)), re.search(r"RFC822.SIZE (\d+)", head).group(1),
                hashlib.sha256(r[1]).hexdigest())
    return state


def instant(text):
    """Servers say the same time in zones of their own."""
    return email.utils.mktime_tz(email.utils.parsedate_tz(text.replace("-", " ", 2)))


def subscribed(imap):
    return {r[0].decode().rsplit(" ", 1)[1].strip('"') if not r[0].endswith(b'"') else r[0].decode().split('"')[-2] for r in imap.do('LSUB "" "*"')}


def old(dovecot, user):
    return Imap(dovecot, user, tls=False)


def compare(dovecot, node, users, next_too=True):
    """Returns how many messages are the same."""
    total = 0
    for user in users:
        far, here = old(dovecot, user), Imap(node, user)
        for folder in FOLDERS:
            a, b = mailbox_state(far, there(dovecot, user, folder)), mailbox_state(here, folder)
            if not next_too:
                a.pop("uidnext"), b.pop("uidnext")
            for key in a:
                check(a[key] == b[key], f"{user}, {folder}: {key} there and here:\n{str(a[key])[:900]}\n{str(b[key])[:900]}")
            total += len(a["messages"])
        wanted = {s.replace(".", "/") for s in subscribed(far)}
        check(wanted <= subscribed(here), f"{user}: subscribed there {wanted}, here {subscribed(here)}")
        far.logout()
        here.logout()
    return total


def imported(node, *words, ok=True):
    r = node.ctl("import", *words, "--json", text=PASSWORD + "\n", ok=ok)
    said = json.loads(r.stdout)
    for row in said["users"]:
        check(not ok or not row["error"], f"{row}")
    return {key: sum(row[key] for row in said["users"]) for key in ("messages", "changed", "removed", "refused", "waiting", "present")}


def uidls(server, user, tls):
    p = Pop3(server, user, tls=tls)
    lines = p.lines("UIDL").decode().splitlines()
    p.quit()
    return [line.split()[1] for line in lines]


def mbsync(where, user, host, port, extra):
    """Pulls and pushes; returns what it says that it did."""
    conf = os.path.join(where, "mbsyncrc")
    with open(conf, "w") as f:
        f.write(f"""IMAPAccount a
Host {host}
Port {port}
User {user}
Pass "{PASSWORD}"
{extra}

IMAPStore far
Account a

MaildirStore near
Path {where}/mail/
Inbox {where}/mail/INBOX
SubFolders Verbatim

Channel c
Far :far:
Near :near:
Patterns INBOX Empty "Sent Items"
Create Near
Expunge None
SyncState *
""")
    r = subprocess.run(["mbsync", "-c", conf, "-a", "-V"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
                       env=dict(os.environ, HOME=where))
    check(r.returncode == 0, f"mbsync: {r.stdout[-2000:]}")
    return r.stdout


def files(where):
    return sorted(os.path.join(d, f) for d, _, names in os.walk(os.path.join(where, "mail")) for f in names if "mbsync" not in f and "uidvalidity" not in f)


def change(dovecot, users, dice):
    """What goes on at the old server between two runs."""
    for user in users:
        c = old(dovecot, user)
        c.select("INBOX")
        c.do("UID STORE 1:3 FLAGS.SILENT (\\Seen $New)")
        c.do("UID STORE 5 +FLAGS.SILENT (\\Deleted)")
        c.do("UID EXPUNGE 5")
        fill(c, "INBOX", dice, 3)
        fill(c, "Empty", dice, 1)
        c.logout()


def hash_of(password):
    r = subprocess.run(["doveadm", "pw", "-s", "SHA512-CRYPT", "-p", password], stdout=subprocess.PIPE, text=True, check=True)
    return r.stdout.strip()


def the_end(t, dovecot, node, way, user):
    """Mail that the old server has got and not looked at, and then mail of our own."""
    dovecot.stop()
    with open(os.path.join(dovecot.maildir(user), "new", "1999999999.M1P1.host"), "w") as f:
        f.write("Subject: the last one\n\nhere\n")
    left = imported(node, *way)
    check(left["waiting"] == 1 and not left["messages"], f"{left}")
    before = Imap(node, user).select("INBOX")
    check(imported(node, *way, "--last")["messages"] == 1, "the last one did not come")
    after = Imap(node, user).select("INBOX")
    check(after["uidnext"] == before["uidnext"] + 1 and after["exists"] == before["exists"] + 1, f"{before}, {after}")
    lmtp = Smtp(node, "lmtp")
    lmtp.send("x@y.example", [user], b"Subject: ours\r\n\r\nnew\r\n")
    lmtp.close()
    own = Imap(node, user).select("INBOX")
    check(own["uidvalidity"] == before["uidvalidity"] and own["uidnext"] > after["uidnext"] + 1000000, f"mail of ours has a UID that the old server may give: {own}")
    check(not any(imported(node, *way, "--last").values()), "something came twice")
    t.say("the last mail came, and new mail has UIDs that the old server never gave")


def copied_live(t, node):
    """A copy that was made while files got other names lacks some that dovecot-uidlist has: they come with the next copy, and once."""
    user, where = f"copied@{DOMAIN}", t.folder("copied")
    way = (where, "--user", user)
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    os.makedirs(os.path.join(where, "cur"))
    with open(os.path.join(where, "dovecot-uidlist"), "w") as f:
        f.write("3 V1700000000 N11 G00\n" + "".join(f"{i} :{i}.M1P1.host\n" for i in range(1, 11)))

    def copy(uids):
        for i in uids:
            with open(os.path.join(where, "cur", f"{i}.M1P1.host:2,S"), "w") as f:
                f.write(f"Subject: copied {i}\n\nhere\n")
    copy((1, 4, 5, 9, 10))
    first = imported(node, *way)
    copy(range(1, 11))
    second, last, again = imported(node, *way, ok=False), imported(node, *way, "--last"), imported(node, *way, "--last")
    check((first["messages"], second["messages"], second["waiting"], last["messages"]) == (5, 0, 5, 5), f"{first}, {second}, {last}")
    check(not again["messages"] and Imap(node, user).select("INBOX")["exists"] == 10, f"{again}")
    t.say("mail that a first copy lacked came with the last one")


def over_tls(cluster, node, user):
    """From one of our own nodes: by its certificate, or not at all."""
    def tried(scheme, service, *words):
        r = node.ctl("import", f"{scheme}://localhost:{cluster.nodes[0].port[service]}", "--user", user, "--password-stdin", "--dry-run", "--json",
                     *words, text=PASSWORD + "\n", ok=False)
        return json.loads(r.stdout)["users"][0]["error"] if r.stdout else json.loads(r.stderr)["error"]
    for way in (("imaps", "imaps"), ("imap", "imap")):
        check("certificate" in tried(*way), f"{way}: a server that nobody knows was believed")
        check(not tried(*way, "--insecure"), f"{way}: {tried(*way, '--insecure')}")
        os.environ["SSL_CERT_FILE"] = cluster.ca
        check(not tried(*way), f"{way}: {tried(*way)}")
        os.environ["SSL_CERT_FILE"] = os.devnull


def odd_lines(node, user):
    """One bad message keeps no other one out, nothing comes twice, and nonsense ends nothing but itself."""
    good, message = b"Subject: good\r\n\r\n", {"size": 17, "uid": 3, "flags": 1, "time_ms": 10}
    check("too old" in HandIn(node, user, source=None).say({"mailbox": "Odd"})["error"], "an import without a source is accepted")
    x = HandIn(node, user)
    for line in ({"nonsense": 1}, {"mailbox": "a\u0001"}, {"mailbox": 7}, {"follow": [1, 2, 3]}):
        check(x.say(line)["ok"] is False, f"{line} was taken")
    check(x.say({"mailbox": "Odd", "uidvalidity": 5})["data"] == {"next": 1, "keeps": True, "follows": True}, "a new mailbox")
    said = x.say({"messages": [message, dict(message, uid=4, keywords=["no )keyword"]), dict(message, uid=5, size=0), dict(message, uid=6, flags=999)]},
                 good * 3)["data"]
    check(said["added"] == 2 and [(r["at"], r["added"]) for r in said["refused"]] == [(2, False), (1, True), (3, False)], f"{said}")
    said = x.say({"messages": [message]}, good)
    check(said["ok"] is False and x.say({"end": 0}).get("closed"), f"UID 3 came twice: {said}")
    x = HandIn(node, user)
    check(x.say({"mailbox": "Odd", "uidvalidity": 5})["data"]["next"] == 5, "where it goes on")
    check(x.say({"messages": [message] * 65}).get("ok") is False, "too many at once")
    HandIn(node, user).sock.close()  # amid it
    check([uid for uid, _ in Imap(node, user).fetch_all("Odd")[1]] == [3, 4], "what is there")
    x = HandIn(node, user)  # another UIDVALIDITY: the mailbox has its own numbering, in which a refused message leaves no gap
    x.say({"mailbox": "Odd", "uidvalidity": 6})
    said = x.say({"messages": [dict(message, uid=1, flags=999), dict(message, uid=2)]}, b"Subject: bad1\r\n\r\nSubject: new2\r\n\r\n")["data"]
    check(said["added"] == 1 and len(said["refused"]) == 1 and x.say({"end": 3})["ok"], f"{said}")
    x.say({"mailbox": "Odd", "uidvalidity": 6})
    check(x.say({"follow": [1, 1, 0, 2, 1, 0]})["data"]["lacks"] == [1], "the next run would count the refused message as present")


def beside_others(t, cluster, node):
    """How many deliveries a second the cluster takes, alone and while mail moves in; in turns."""
    folder, rates, came = t.folder("large"), {False: [], True: []}, 0
    with open(os.path.join(folder, "mbox"), "w") as f:
        for i in range(30000):
            f.write(f"From x@y.example Thu Jan  1 00:00:00 2026\nSubject: {i}\n\n" + "x" * 70 * (i % 60) + "\n\n")
    for turn in range(6):
        moving, user = turn % 2 == 1, f"large{turn}@{DOMAIN}"
        if moving:
            node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
            p = subprocess.Popen([os.path.join(cluster.build, "mailctl"), "--socket", node.admin, "import", os.path.join(folder, "mbox"), "--user", user, "--json"],
                                 stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        rates[moving].append(deliveries(cluster, 5, turn))
        if moving:
            p.send_signal(signal.SIGINT)
            came += json.loads(p.communicate(timeout=60)[0])["users"][0]["messages"]
    alone, beside = (sorted(rates[moving])[1] for moving in (False, True))
    t.say(f"{alone:.0f} deliveries a second, {beside:.0f} while mail moves in ({beside / alone:.2f}); {came} messages came meanwhile")


def run(t):
    dice, count = random.Random(7), 3 if t.quick else 50
    users = [f"user{i + 1}@{DOMAIN}" for i in range(count)]
    half = users[:(count + 1) // 2]  # out of their Maildirs; the others by IMAP
    dovecot = Dovecot(t.folder("dovecot"), {u: ":LAYOUT=fs" if i == 0 else "" for i, u in enumerate(users)})
    t.cleanups.append(dovecot.stop)
    dovecot.start()
    for user in users:
        c = old(dovecot, user)
        for folder in FOLDERS[2:]:
            c.do(f'CREATE "{there(dovecot, user, folder)}"')
        c.do(f'SUBSCRIBE "{there(dovecot, user, FOLDERS[2])}"')
        for folder in FOLDERS[:4]:
            fill(c, there(dovecot, user, folder), dice, 12 if t.quick else 60)
        c.select("INBOX")
        c.do("UID STORE 2,7 +FLAGS.SILENT (\\Deleted)")
        c.do("UID EXPUNGE 2,7")
        c.logout()
    t.say(f"{count} users have mail in a Dovecot")
    where = t.folder("mbsync")
    os.makedirs(os.path.join(where, "mail"))
    mbsync(where, half[0], dovecot.host, dovecot.port["imap"], "SSLType None")
    before, known = files(where), {user: uidls(dovecot, user, False) for user in users}
    cluster = t.cluster()
    node = cluster.nodes[1]
    node.ctl("domain", "add", DOMAIN)
    for user in users:
        if user not in half:
            node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    table = os.path.join(t.dir, "users.csv")
    with open(table, "w") as f:
        f.write("user,hash\n" + "".join(f"{u},{hash_of(PASSWORD)}\n" for u in half))
    others = os.path.join(t.dir, "others.csv")
    with open(others, "w") as f:
        f.write("user\n" + "\n".join(u for u in users if u not in half) + "\n")
    maildirs = (f"{dovecot.dir}/mail/%u/Maildir", "--users", table)
    by_imap = (f"imap://127.0.0.1:{dovecot.port['imap']}", "--users", others, "--login", "%u*master", "--password-stdin")
    planned = imported(node, *maildirs, "--dry-run")
    r = node.ctl("import", f"{dovecot.dir}/nowhere/%u/Maildir", "--users", table, ok=False)
    check(r.returncode != 0 and "no such file or directory" in r.stdout + r.stderr, f"{r.stdout}{r.stderr}")
    check(half[0] not in node.ctl("user", "list").stdout, "a dry run, or one with a wrong path, changed something")
    first = imported(node, *maildirs)
    check(first["messages"] == planned["messages"] and not first["refused"], f"planned {planned}, done {first}")
    second = imported(node, *by_imap)
    same = compare(dovecot, cluster.nodes[2], users)
    check(same == first["messages"] + second["messages"], f"{same} are the same, {first} and {second} came")
    t.say(f"{same} messages: UIDVALIDITY, UIDNEXT, UIDs, flags, dates, octets and subscriptions are the same")
    again = [imported(node, *way) for way in (maildirs, by_imap)]
    check(not any(sum(a.values()) for a in again), f"a second run did {again}")

    for user in users:
        check(uidls(node, user, True) == known[user], f"{user}: UIDLs there and here:\n{known[user]}\n{uidls(node, user, True)}")
    said = mbsync(where, half[0], "localhost", node.port["imaps"], f"SSLType IMAPS\nCertificateFile {cluster.ca}")
    check(files(where) == before, f"mbsync with its old state changed something: {said}")
    t.say("mbsync with its old state sees no change, and POP3 clients nothing new")

    change(dovecot, users, dice)
    later = [imported(node, *way) for way in (maildirs, by_imap)]
    check(sum(a["messages"] for a in later) == 4 * count and sum(a["removed"] for a in later) == count, f"{later}")
    compare(dovecot, node, users)
    t.say("what changed meanwhile followed")
    the_end(t, dovecot, node, maildirs, half[-1])
    copied_live(t, node)
    odd_lines(node, users[-1])
    over_tls(cluster, node, users[-1])
    if not t.quick:
        beside_others(t, cluster, node)
