"""The recipes of docs/guide/find-and-export-mail.md, with a node killed during an export and the leader during a purge."""
import hashlib
import json
import mailbox
import os
import re
import socket
import stat
import subprocess
import threading

from support.cluster import check, needs, wait_for
from support.mail import Imap, Smtp
from support.mailctl import ask
from support.terminal import at_terminal

SCRIPT = b'require "fileinto";\r\nif header :contains "subject" "never" { fileinto "Work"; }\r\n'
NAMES = ["Work", "Work/v1.2", "Entw&APw-rfe", "...", "a.mbox", "maildir", "subscriptions", "~root", "cur", "Long/" + "x" * 400 + "/end"]
TRICKY = (b"From: a@example.net\r\nSubject: tricky\r\nStatus: RO\r\nX-UID: 99\r\nContent-Length: 1\r\n\r\n"
          b"From here\r\n\r\nFrom a@b Fri Mar  1 09:00:00 2019\r\nFrom: a@b\r\n>From there\r\n\r\nFrom\r\nFrom: a@b\r\n\r\n")
LARGE = b"Subject: large\r\n\r\n" + b"".join(b"line %070d\r\n" % i for i in range(20000)) + b"the last words\r\n"
PHISH = (b"From: =?utf-8?q?Bill=C3=ADng?= <billing@example.net>\r\nMessage-ID: <phish@example.net>\r\n"
         b"Subject: =?utf-8?q?It's_your_inv=C3=B6ice=1B[2J=E2=80=8B?=\r\nContent-Transfer-Encoding: base64\r\n\r\nUGF5IGltbWVkaWF0ZWx5\r\n")


def mailctl(node):
    return [os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin]


def contents(node, user):
    """{name: (attributes, UIDVALIDITY, UIDNEXT, [(UID, flags, date, SHA-256)])}"""
    c, found = Imap(node, user), {}
    for r in c.do('LIST "" "*" RETURN (SUBSCRIBED SPECIAL-USE)'):
        attributes, name = re.match(r'\* LIST \((.*?)\) "/" "?(.*?)"?$', r[0].decode()).groups()
        if "\\Noselect" in attributes or "\\NonExistent" in attributes:
            continue
        box, rows = c.select(name, "EXAMINE"), []
        for m in c.do("UID FETCH 1:* (UID FLAGS INTERNALDATE BODY.PEEK[])") if box["exists"] else []:
            uid, flags, date = (re.search(p, m[0].decode()).group(1) for p in (r"UID (\d+)", r"FLAGS \((.*?)\)", r'DATE "(.*?)"'))
            rows.append((int(uid), sorted(flags.split()), date, hashlib.sha256(m[1]).hexdigest()))
        found[name] = (sorted(attributes.split()), box["uidvalidity"], box["uidnext"], rows)
    c.logout()
    return found


# ---- export ----

def account_fill(node, user):
    c = Imap(node, user)
    for i, name in enumerate(NAMES):
        c.do(f'CREATE "{name}"')
        c.append(name, b"Subject: in %d\r\n\r\ntext\r\n" % i)
    c.do("CREATE Empty")
    c.do('SUBSCRIBE "Work/v1.2"')
    c.do('SUBSCRIBE "subscriptions"')
    for flags, text in (("", b"Subject: gone\r\n\r\n"), (r"\Answered \Flagged \Draft \Deleted $Work Later", TRICKY), (r"\Seen", LARGE)):
        c.do(f'APPEND INBOX ({flags}) "01-Mar-2019 10:00:00 +0000" {{}}', text)
    c.select("INBOX")
    c.do("UID MOVE 1 Trash")
    c.logout()
    node.ctl("sieve", "put", user, "main", "-", "--activate", text=SCRIPT.decode())


def export_until_killed(t, victim, user, *words):
    """Relays the admin socket, and kills the node in the middle of the large message."""
    path = os.path.join(t.dir, "relay.sock")
    with socket.socket(socket.AF_UNIX) as listener, socket.socket(socket.AF_UNIX) as server:
        listener.bind(path)
        listener.listen()
        listener.settimeout(60)
        server.connect(victim.admin)
        export = subprocess.Popen([mailctl(victim)[0], "--socket", path, "user", "export", user, *words], stderr=subprocess.PIPE, text=True)
        with listener.accept()[0] as client, client.makefile("rb") as requests, server.makefile("rb") as answers:
            relayed = 0
            while relayed < len(LARGE) // 2:
                request = requests.readline()
                check(request, "the export ended before the node was killed")
                server.sendall(request)
                answer = answers.readline()
                client.sendall(answer)
                relayed += len(answer)
            victim.kill()
    os.unlink(path)
    error = export.communicate(timeout=60)[1]
    check(export.returncode == 4 and "again to resume" in error, f"the interrupted export: {export.returncode} {error}")


def doveadm_check(home, location, expected):
    subprocess.run(["chown", "-R", "mail:mail", home], check=True)
    r = subprocess.run(["doveadm", "-c", "/dev/null", "-o", f"mail_location={location}", "-o", "mail_uid=mail", "-o", "mail_gid=mail",
                        "-o", "first_valid_uid=1", "-f", "tab", "fetch", "uid flags date.received.unixtime", "mailbox", "INBOX"],
                       env={"USER": "mail", "HOME": home, "TZ": "UTC", "PATH": os.environ["PATH"]}, capture_output=True, text=True)
    check(r.returncode == 0 and not r.stderr, f"doveadm: {r.stderr}")
    rows = [line.split("\t") for line in r.stdout.splitlines()[1:]]
    got = [(int(uid), sorted(set(flags.split()) - {"\\Recent"}), date) for uid, flags, date in rows]
    check(got == [(uid, flags, "1551434400") for uid, flags, _, _ in expected], f"Dovecot reads {location} as {got}")


def exports(t, cluster, user, copies):
    victim, node = cluster.follower(), cluster.leader()
    account_fill(node, user)
    expected = contents(node, user)
    total = sum(len(box[3]) for box in expected.values())
    homes = {form: os.path.join(t.folder("exports"), form) for form in ("maildir", "mbox")}
    export_until_killed(t, victim, user, homes["mbox"], "--format", "mbox")
    victim.start()
    for (form, home), copy in zip(homes.items(), copies):
        result = ask(node, "user", "export", user, home, "--format", form)
        check(result["messages"] == total and (result["added"] < total) == (form == "mbox"), f"{form}: {result}")
        check(ask(node, "user", "export", user, home, "--format", form)["added"] == 0, "a second run adds mail")
        for top, _, files in os.walk(home):
            for path in (top, *(os.path.join(top, f) for f in files)):
                check(stat.S_IMODE(os.stat(path).st_mode) & 0o077 == 0, f"{path} is not private")
        with open(os.path.join(home, ".dovecot.sieve"), "rb") as f:
            check(f.read() == SCRIPT, "the active script differs")
        node.ctl("import", home, "--user", copy)
        got = contents(node, copy)
        different = {name: (expected.get(name), got.get(name)) for name in {*expected, *got} if expected.get(name) != got.get(name)}
        check(not different, f"{form}: the import differs: {different}")

    maildir = mailbox.Maildir(os.path.join(homes["maildir"], "Maildir"), create=False)
    check(sorted(m.get_flags() for m in maildir) == ["DFRTab", "S"] and len(maildir.get_folder("Work")) == 1, "Python reads the Maildir")
    mbox = mailbox.mbox(os.path.join(homes["mbox"], "mail", "inbox"), create=False)
    check([(m["subject"], m.get_flags()) for m in mbox] == [("tricky", "OAFTD"), ("large", "RO")], "Python reads the mbox file")
    check(node.ctl("user", "export", copies[0], homes["maildir"], ok=False).returncode == 5, "another user's export is overwritten")
    check(node.ctl("user", "export", user, t.folder("exports"), ok=False).returncode == 5, "a directory with other files is used")
    os.chmod(t.dir, 0o755)
    doveadm_check(homes["maildir"], "maildir:~/Maildir", expected["INBOX"][3])
    doveadm_check(homes["mbox"], "mbox:~/mail", expected["INBOX"][3])

    c = Imap(node, copies[0])
    c.do("APPEND Empty (%s) {}" % " ".join(f"k{i}" for i in range(27)), b"Subject: keywords\r\n\r\n")
    c.logout()
    check("26 keywords" in node.ctl("user", "export", copies[0], t.folder("keywords")).stdout, "the keyword limit is not reported")
    t.say(f"both formats come back unchanged; {victim.name} died during one export")


# ---- search and purge ----

def found(node, *words):
    return [(row["user"], row["mailbox"]) for row in ask(node, "mail", "search", *words)["mail"]]


def undo(node, command):
    r = subprocess.run(["bash", "-c", command + " --json"], capture_output=True, text=True,
                       env={"PATH": f"{node.cluster.build}:{os.environ['PATH']}", "MERLION_SOCKET": node.admin})
    check(r.returncode == 0, f"{command}: {r.stderr}")
    return json.loads(r.stdout)["restored"]


def searches(node, users):
    everyone = [(user, "INBOX") for user in users]
    for words in (["--from", "billing@example.net", "--since", "2d"], ["--from", "billing"], ["--message-id", "phish@example.net"],
                  ["--subject", "your invoice"], ["--text", "pay immediately", "--from", "@example.net"]):
        check(found(node, *words) == everyone, f"mail search {words}")
    for words in (["--subject", "invoice", "--until", "1d"], ["--subject", "invoice", "--text", "absent"], ["--from", "ing@example.net"]):
        check(found(node, *words) == [], f"mail search {words}")
    check(found(node, "--subject", "invoice", "--domain", "example.org") == everyone[-1:], "--domain")
    check(found(node, "--subject", "invoice", "--user", users[2], "--user", users[0]) == everyone[0:3:2], "--user")
    check(found(node, "--subject", "invoice", "--limit", "2") == everyone[:2], "--limit")
    check(found(node, "--text", "the last words", "--user", users[0]) == everyone[:1], "text at the end of a large message")
    check("\033" not in node.ctl("mail", "search", "--subject", "invoice").stdout, "a subject steers the terminal")
    for status, words in ((3, ["search", "--user", "nobody@example.sg"]), (2, ["purge", "--yes", "--user", users[0]]),
                          (2, ["purge", "--yes", "--subject", " "]), (2, ["purge", "--subject", "invoice"])):
        check(node.ctl("mail", *words, ok=False).returncode == status, f"mail {words}")


def phishing(t, cluster, users):
    node = cluster.nodes[0]
    held, unretained, small, own = users[:4]
    wait_for(cluster.well, 60, "the cluster does not recover")
    Smtp(node, "lmtp").send("billing@example.net", users, PHISH)
    searches(cluster.nodes[1], users)
    node.ctl("user", "retention", held, "0", "--yes")
    node.ctl("user", "hold", held)
    node.ctl("user", "retention", unretained, "0", "--yes")
    node.ctl("user", "quota", small, "1K")
    criteria = ["--subject", "It's your invöice\033[2J\u200b", "--since", "2d"]
    dry = ask(node, "mail", "purge", *criteria, "--dry-run")
    check((dry["messages"], dry["purged"]) == (len(users), 0), f"--dry-run: {dry}")
    check([dry[key]["users"] for key in ("held", "unretained", "over_retention_limit")] == [[held], [unretained], [small]], f"{dry}")
    node.ctl("user", "quota", small, "0")
    _, shown = at_terminal(node, "n", "mail", "purge", *criteria)
    check(f"Matching messages: {len(users)}," in shown and "CANNOT BE UNDONE" in shown, f"the question: {shown}")
    at_terminal(node, "y", "mail", "purge", *criteria, "--user", own)

    c = Imap(cluster.nodes[2], held)
    c.select("INBOX")
    c.idle()
    result = ask(node, "mail", "purge", *criteria, "--yes")
    check(result["purged"] == len(users) - 1, f"mail purge: {result}")
    check(c.response()[0].endswith(b"EXPUNGE"), "an open session does not see the purge")
    c.close()
    check(ask(node, "mail", "purge", *criteria, "--yes")["messages"] == 0, "a second run finds mail")
    check(undo(cluster.nodes[1], result["undo"]) == len(users) - 2, "the undo command restores other mail than the purge removed")
    check(found(node, *criteria) == [(user, "INBOX") for user in users if user not in (unretained, own)], "after the undo")
    check(ask(node, "undelete", "matching", "--deleted-since", "2h", "--text", "immediately")["restored"] == 0, "purged mail returns")
    first, = ask(node, "mail", "purge", "list")["purges"]
    check(own in first["criteria"] and ask(node, "undelete", "matching", "--purge", first["purge"])["restored"] == 1, first)
    wait_for(lambda: any(s["step"] == "deleted" and " by " in s["what"] for s in ask(node, "trace", "<phish@example.net>")["steps"]),
             30, "mailctl trace does not show the purge")
    Smtp(node, "lmtp").send("billing@example.net", [unretained], PHISH)
    final = ask(node, "mail", "purge", *criteria, "--user", unretained, "--yes")
    check(final["purged"] == 1 and "To undo" not in "".join(final["notes"]) and "To undo" in "".join(result["notes"]), final)
    t.say("phishing is found, purged and restored")


def leader_dies(t, cluster, user):
    leader, node = cluster.leader(), cluster.follower()
    c = Imap(node, user)
    c.do("CREATE Bulk")
    for word in ("spam", "spam", "spam", "good"):
        c.append("Bulk", f"Subject: bulk\r\n\r\n{word} offer\r\n".encode())
    for _ in range(10):
        c.select("Bulk")
        c.do("COPY 1:* Bulk")
    total = c.status("Bulk")["MESSAGES"]
    wait_for(lambda: node.metric("merlion_texts_indexed_total") > 0, 60, "the mailbox is not indexed")
    uids = [row["uid"] for row in ask(node, "mail", "search", "--user", user, "--text", "spam offer")["mail"]]
    check(uids == [uid for uid in range(1, total + 1) if uid % 4], f"the pages of a search have {len(uids)} rows")
    results = []
    purge = threading.Thread(target=lambda: results.append(ask(node, "mail", "purge", "--text", "spam offer", "--yes")))
    purge.start()
    wait_for(lambda: c.status("Bulk")["MESSAGES"] < total, 60, "the purge does not start", every=0.001)
    leader.kill()
    was_running = purge.is_alive()
    purge.join()
    check(results and results[0]["purged"] == len(uids) and c.status("Bulk")["MESSAGES"] == total // 4, f"the purge: {results}")
    node.ctl("user", "hold", user)
    rows = ask(node, "mail", "search", "--user", user, "--text", "offer")["mail"]
    check(len(rows) == total and sorted(row["uid"] for row in rows if "held" in row) == uids, f"with held mail: {len(rows)} rows")
    check(undo(node, results[0]["undo"]) == len(uids) and c.status("Bulk")["MESSAGES"] == total, "the undo of a large purge")
    c.logout()
    leader.start()
    t.say(f"the leader died {'during' if was_running else 'after'} a purge of {len(uids)} messages")


def run(t):
    needs("dovecot-core")
    cluster = t.cluster()
    cluster.add_users(4)
    users = cluster.add_users(1, "example.org")
    exports(t, cluster, users[0], users[1:3])
    phishing(t, cluster, users)

    def audited():
        return {" ".join(row["command"].split()[:2]) for row in ask(cluster.nodes[0], "audit")["commands"]}
    wait_for(lambda: {"user export", "mail search", "mail purge", "undelete matching"} <= audited(), 30, "the audit log lacks a command")
    leader_dies(t, cluster, users[3])
    cluster.wait_well()
    cluster.verify()
