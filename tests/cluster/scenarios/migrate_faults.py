"""Imports that cannot take everything: each run accounts for every message, names what it skips, and does not spoil the next."""
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from support.cluster import PASSWORD, check, wait_for
from support.dovecot import Dovecot
from support.faulty_imap import FaultyImap, text_of
from support.mail import Imap, Smtp
from support.mail_import import DOMAIN, add_user, address, checked, named, run_import, stored, write_maildir

PLUGINS = """
mail_plugins = acl mail_crypt
plugin {{
  acl = vfile
  mail_crypt_global_private_key = <{dir}/private.pem
  mail_crypt_global_public_key = <{dir}/public.pem
  mail_crypt_save_version = 2
}}
"""


def start_dovecot(t, names):
    dovecot = Dovecot(t.folder("dovecot"), {address(name): "" for name in names})
    t.cleanups.append(dovecot.stop)
    for command in ("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:prime256v1 -out private.pem",
                    "pkey -in private.pem -pubout -out public.pem"):
        subprocess.run(["openssl", *command.split()], cwd=dovecot.dir, check=True)
    with open(dovecot.conf, "a") as f:
        f.write(PLUGINS.format(dir=dovecot.dir))
    dovecot.start()
    return dovecot


def reconfigure(dovecot, text):
    dovecot.stop()
    with open(dovecot.conf, "a") as f:
        f.write(text + "\n")
    dovecot.start()


def fill_plain(dovecot, user, messages):
    write_maildir(dovecot.maildir(user), messages, 1500000000)
    subprocess.run(["chown", "-R", "mail:mail", os.path.dirname(dovecot.maildir(user))], check=True)


def url_of(dovecot):
    return f"imap://127.0.0.1:{dovecot.port['imap']}"


def encrypted_maildir(dovecot, node):
    """INBOX has encrypted messages between plain ones, and Secret only encrypted ones."""
    user = add_user(node, "crypt")
    fill_plain(dovecot, user, {1: text_of(1)})
    client = Imap(dovecot, user, tls=False)
    client.do("CREATE Secret")
    for mailbox, uid in (("INBOX", 2), ("Secret", 1), ("Secret", 2)):
        client.do(f"APPEND {mailbox} {{}}", text_of(uid))
    with open(os.path.join(dovecot.maildir(user), "new", "1999999999.plain"), "wb") as f:
        f.write(text_of(3))
    wait_for(lambda: client.select("INBOX")["exists"] == 3, 30, lambda: "Dovecot does not find the new file")
    for words in (["--dry-run"], []):
        said = run_import(node, dovecot.maildir(user), user, *words, messages=1, skipped=4)
        check(sorted(named(said)) == [1, 2, 2] and named(said, "folder", "messages") == [1], f"{words}: {said}")
        check(all("IMAP" in entry["reason"] for entry in said["skipped"]), f"no advice: {said}")
    run_import(node, url_of(dovecot), user, status=0, messages=4, already_present=1)
    run_import(node, url_of(dovecot), user, "--last", status=0, already_present=5)
    for mailbox in ("INBOX", "Secret"):
        validity, messages = client.fetch_all(mailbox)
        check(stored(node, user, mailbox) == (validity, dict(messages)), f"{mailbox} was renumbered")
    client.logout()


def unreadable_messages(dovecot, node, name):
    user, bad = add_user(node, name), [1, 4, 5, 9]
    fill_plain(dovecot, user, {uid: text_of(uid) for uid in range(1, 10)})
    paths = {uid: os.path.join(dovecot.maildir(user), "cur", f"{1700000000 + uid}.old:2,") for uid in bad}
    for path in paths.values():
        os.chmod(path, 0)
    said = run_import(node, url_of(dovecot), user, messages=5, skipped=4)
    check(named(said) == bad, f"{said}")
    check(stored(node, user) == (1500000000, {uid: text_of(uid) for uid in (2, 3, 6, 7, 8)}), "the readable messages")
    return user, paths, said


def repaired_later(dovecot, node):
    """The last message can still have its UID. One in the middle cannot, also after the mailbox has got mail of its own."""
    user, paths, said = unreadable_messages(dovecot, node, "bye")
    check(all("FETCH failed" in reason for reason in named(said, key="reason")), f"{said}")
    for uid in (4, 9):
        os.chmod(paths[uid], 0o600)
    said = run_import(node, url_of(dovecot), user, messages=1, already_present=5, skipped=2, waiting=1)
    check(named(said, "waiting", "subject") == ["number 4"] and stored(node, user)[1][9] == text_of(9), f"{said}")
    said = run_import(node, url_of(dovecot), user, "--last", messages=1, already_present=6, skipped=2)
    check("1 message with a new UID" in str(said["notes"]), f"{said}")
    for uid in (1, 5):
        os.chmod(paths[uid], 0o600)
    run_import(node, url_of(dovecot), user, "--last", status=0, messages=2, already_present=7)
    messages = stored(node, user)[1]
    check(sorted(messages.values()) == [text_of(uid) for uid in range(1, 10)] and not {1, 4, 5} & set(messages), f"{messages}")


def master_login(dovecot, node):
    user = add_user(node, "acl")
    fill_plain(dovecot, user, {1: text_of(1)})
    way = (url_of(dovecot), "--user", user, "--login", "%u*master", "--password-stdin")
    r = node.ctl("import", *way, text=PASSWORD + "\n", ok=False)
    check(r.returncode != 0 and "acl_user" in r.stdout + r.stderr, f"a master user without rights: {r.stdout}{r.stderr}")
    reconfigure(dovecot, "plugin {\n  acl_user = %u\n}\nimap_fetch_failure = no-after")
    run_import(node, url_of(dovecot), user, "--login", "%u*master", status=0, messages=1)


def faulty_server(t, node):
    faults = {2: "nil", 4: "empty", 6: "silent", 8: "no", 10: "drop", 12: "drop once", 14: "expunged", 16: "date"}
    many = {uid: "no" if uid % 3 == 0 else None for uid in range(1, 601)}
    server = FaultyImap({"Broken": "no", "Crashes": "drop", "INBOX": {uid: faults.get(uid) for uid in range(1, 18)},
                         "a//b": {1: None}, "Many": many})
    t.cleanups.append(server.stop)
    user = add_user(node, "faulty")
    run_import(node, server.url, user, "--dry-run", messages=617, skipped=1, skipped_folders=3)
    said = run_import(node, server.url, user, messages=411, skipped=206, discarded=1, skipped_folders=3)
    check(named(said, "folder", "mailbox") == ["Broken", "Crashes", "a//b"], f"{said['skipped'][:12]}")
    check(named(said) == [2, 4, 6, 8, 10] + [uid for uid in many if many[uid]], f"{named(said)}")
    check(sum("UID 16" in note and "date is unknown" in note for note in said["notes"]) == 1, "a replaced date is not reported")
    check(stored(node, user, "Many")[1] == {uid: text_of(uid) for uid in many if not many[uid]}, "the readable messages")
    check(server.fetched < 3 * 617, f"{server.fetched} messages were fetched")


def plain_maildir(t, node):
    """Without UIDs: repairs, duplicates, and messages that cannot be stored."""
    user = add_user(node, "plain")
    large = b"Subject: film\n\n" + b"x\n" * 400000  # within the limit until its line ends are converted
    messages = {1: b"Subject: a\n\nbare\rCR\r\r\n", 2: b"Subject: b\nno empty line\n", 3: text_of(3), 4: large, 5: b""}
    path = write_maildir(t.folder("plain"), messages)
    for words in (["--dry-run"], []):
        said = run_import(node, path, user, *words, messages=3, skipped=2)
        check(sorted(named(said, key="reason"))[0].startswith("the message exceeds"), f"{said}")
    write_maildir(path, {6: text_of(3)})
    for words in (["--dry-run"], []):
        run_import(node, path, user, *words, messages=1, already_present=3, skipped=2)
    wanted = [b"Subject: a\r\n\r\nbare CR\r\n", b"Subject: b\r\n\r\nno empty line\r\n", text_of(3), text_of(3)]
    check(sorted(stored(node, user)[1].values()) == wanted, f"{stored(node, user)}")
    lines = node.ctl("import", path, "--user", user, ok=False).stdout.splitlines()
    check(lines[-1].startswith("Found 6 messages: 0 imported, 4 already present, 2 skipped."), f"{lines}")
    said = run_import(node, path, user, "--last", already_present=4, skipped=2)
    check("Some folders have no UIDs" in str(said["notes"]), f"{said}")
    r = node.ctl("import", "/dev/stdin", "--user", user, text="From x\n", ok=False)
    check(r.returncode != 0 and "a pipe" in r.stderr, r.stderr)


def own_numbering(t, node):
    """A mailbox that had mail shows no gaps, and must not forget a skipped message."""
    user = add_user(node, "own")
    lmtp = Smtp(node, "lmtp")
    lmtp.send("x@y.example", [user], text_of(0))
    lmtp.close()
    path = write_maildir(t.folder("own"), {1: text_of(1), 2: b"x" * (2 << 20), 3: text_of(3)}, 5)
    said = run_import(node, path, user, messages=2, skipped=1)
    check("2 messages with a new UID" in str(said["notes"]), f"{said}")
    write_maildir(path, {2: text_of(2)})
    run_import(node, path, user, status=0, messages=1, already_present=2)
    run_import(node, path, user, status=0, already_present=3)


def numbered(t, name, numbers):
    """A Maildir with UIDVALIDITY 5. numbers: {UID: number of the text}."""
    return write_maildir(t.folder(name), {uid: text_of(n) for uid, n in numbers.items()}, 5)


def same_uidvalidity(t, node):
    """Two sources with one UIDVALIDITY: whatever their UIDs are, all mail of both arrives, once."""
    first = numbered(t, "first", {2: 2, 3: 3, 4: 4})
    for name, numbers in (("fewer", {2: 12, 3: 13}), ("more", {2: 12, 4: 14, 5: 15}), ("disjoint", {1: 11}), ("own", {2: 12, 4: 14})):
        user, second = add_user(node, "twin" + name), numbered(t, "twin" + name, numbers)
        own = [text_of(0)] if name == "own" else []
        for text in own:
            client = Imap(node, user)
            client.do("APPEND INBOX {}", text)
            client.logout()
        run_import(node, first, user, status=0, messages=3)
        for words in (["--dry-run"], []):
            said = run_import(node, second, user, *words, status=0, messages=len(numbers), removed=0)
            check("does not match" in str(said["notes"]), f"{name}: {said}")
        run_import(node, second, user, "--last", status=0, already_present=len(numbers), removed=0)
        run_import(node, first, user, "--last", status=0, already_present=3, removed=0)
        wanted = sorted(own + [text_of(n) for n in (2, 3, 4, *numbers.values())])
        check(sorted(stored(node, user)[1].values()) == wanted, f"{name}: {stored(node, user)}")


def changed_source(t, node):
    """An older copy removes nothing. The same source does, and says so, also if it shows a message with another text."""
    user, path = add_user(node, "stale"), numbered(t, "newer", {1: 1, 2: 2, 3: 3})
    write_maildir(path, {3: b"Message-ID: <3@x.example>\r\n\r\ntext\r\n"})
    write_maildir(os.path.join(path, ".Before"), {1: text_of(1)}, 6)
    run_import(node, path, user, status=0, messages=4)
    said = run_import(node, numbered(t, "older", {1: 1}), user, status=0, already_present=1, removed=0)
    check("is older" in str(said["notes"]) and list(stored(node, user)[1]) == [1, 2, 3], f"{said}")
    write_maildir(path, {3: b"Message-ID: <3@x.example>\r\nStatus: RO\r\n\r\ntext\r\n"})
    os.remove(os.path.join(path, "cur", "1700000002.old:2,"))
    shutil.move(os.path.join(path, ".Before"), os.path.join(path, ".After"))
    lines = node.ctl("import", path, "--user", user).stdout.splitlines()
    check(lines[-1].endswith("Removed 2 messages that the source no longer has.") and list(stored(node, user)[1]) == [1, 3], f"{lines}")
    check([line.split(": ")[1] for line in lines if "not in this source" in line] == ["Before"], f"{lines}")


def unnumbered_files(t, node):
    """--last numbers these by position, so the same UID can stand for another message in the next run."""
    user, path = add_user(node, "unnumbered"), numbered(t, "unnumbered", {1: 1})
    write_maildir(path, {7: text_of(7), 8: text_of(8)})
    run_import(node, path, user, "--last", status=0, messages=3)
    write_maildir(path, {6: text_of(6)})
    run_import(node, path, user, "--last", status=0, messages=1, already_present=3)
    check(sorted(stored(node, user)[1].values()) == [text_of(n) for n in (1, 6, 7, 8)], f"{stored(node, user)}")


def too_many_keywords(t, node):
    """The mailbox has one free keyword slot. The message is stored with the keywords that the mailbox knows."""
    user, path = add_user(node, "keywords"), os.path.join(t.folder("keywords"), "mbox")
    client = Imap(node, user)
    for first in range(0, 1023, 93):
        client.do(f"APPEND INBOX ({' '.join(f'k{n}' for n in range(first, first + 93))}) {{}}", text_of(first))
    with open(path, "w") as f:
        for subject, words in (("before", "k1"), ("tagged", "k2 new1 new2"), ("after", "k3")):
            f.write(f"From x@y.example Thu Jan  1 00:00:00 2026\nX-Keywords: {words}\nSubject: {subject}\n\ntext\n\n")
    said = run_import(node, path, user, messages=3)
    check(named(said, "keywords", "subject") == ["tagged"], f"{said}")
    client.select("INBOX")
    check(client.do("SEARCH SUBJECT tagged KEYWORD k2")[0][0] == b"* SEARCH 13", "the known keyword was lost")
    client.logout()


def users_table(t, node):
    """From standard input, with a quota that one mailbox exceeds."""
    user, path = address("table"), write_maildir(t.folder("table"), {1: text_of(1) + b"x" * 50000, 2: text_of(2)}, 5)
    write_maildir(os.path.join(path, ".Small"), {1: text_of(1)}, 6)

    def run_table(row, *words):
        return node.ctl("import", path, "--users", "-", "--json", *words, text=f"user,hash,quota,phone\n{user},{row},1\n", ok=False)
    r = run_table("{PLAIN}" + PASSWORD + ",10K")
    said = checked(r.returncode, r.stdout, 1, {"messages": 1, "skipped": 2})
    check("quota" in said["users"][0]["error"] and named(said, "folder", "mailbox") == ["INBOX"], f"{said}")
    check("phone" in said["notes"][0], f"the ignored column is not reported: {said}")
    for words in (["--dry-run"], []):
        r = run_table("{CRAM-MD5}0123,1M", *words)
        check("hash" in checked(r.returncode, r.stdout, 1, {})["users"][0]["error"], f"a bad hash of an existing user: {r.stdout}")
    r = run_table("{PLAIN}" + PASSWORD + ",1M")
    checked(r.returncode, r.stdout, 0, {"messages": 2, "already_present": 1})
    check(list(stored(node, user)[1]) == [1, 2], "the quota cost messages their UIDs")


def interrupted(t, node):
    server = FaultyImap({"INBOX": {1: None, 2: "pause", 3: None, 4: None}, "Later": {1: None}})
    t.cleanups.append(server.stop)
    user = add_user(node, "stopped")
    command = [os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin,
               "import", server.url, "--user", user, "--password-stdin"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        process.stdin.write(PASSWORD + "\n")
        process.stdin.flush()
        wait_for(lambda: server.fetched >= 2, 60, lambda: "the import does not start")
        process.send_signal(signal.SIGINT)
        progress = next((line for line in process.stderr if "stopping" in line), "")
        server.resume.set()
        output = process.communicate(timeout=60)[0]
    check("messages" in progress and process.returncode == 1, f"progress: {progress!r}, status {process.returncode}")
    check("Later: not read" in output and "Found 4 messages: 2 imported, 0 already present, 2 skipped." in output, output)
    run_import(node, server.url, user, status=0, messages=3, already_present=2)


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1", "limits.message_size_mb=1"]).nodes[0]
    node.ctl("domain", "add", DOMAIN)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(interrupted, t, node)  # it waits for a line of progress
        for step in (faulty_server, plain_maildir, own_numbering, same_uidvalidity, changed_source, unnumbered_files,
                     too_many_keywords, users_table):
            step(t, node)
        t.say("faulty servers and files are accounted for")
        dovecot = start_dovecot(t, ("crypt", "bye", "no", "acl"))
        for dovecot_step in (encrypted_maildir, repaired_later, master_login):
            dovecot_step(dovecot, node)
        unreadable_messages(dovecot, node, "no")
        t.say("Dovecot's encrypted and unreadable messages are accounted for")
        waiting.result()
