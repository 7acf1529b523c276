"""Files and directories of each kind are imported twice and read back over IMAP.

Dovecot, mbsync and Python's mailbox module write some of them."""
import email
import gzip
import mailbox
import os
import re
import shutil
import subprocess

from support.cluster import check
from support.mail import Imap

DATE = "1-Mar-2019 10:00:0"
SEPARATOR = "From a@example.org Fri Mar  1 10:00:00 2019\n"


def message(subject, fields=""):
    return f"{fields}From: a@example.org\nSubject: {subject}\nDate: Fri, 1 Mar 2019 10:00:00 +0000\n\nText of {subject}.\n"


def mbox(subject, fields=""):
    return SEPARATOR + message(subject, fields) + "\n"


def write(directory, files):
    for name, content in files.items():
        path = os.path.join(directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as f:
            f.write(content if isinstance(content, bytes) else content.encode())
    return directory


def command(*words, **options):
    r = subprocess.run(words, capture_output=True, text=True, timeout=120, **options)
    check(r.returncode == 0, f"{' '.join(words)}: {r.stdout}{r.stderr}")


def mailboxes(imap):
    """{name: attributes}"""
    lines = (re.match(r'\* LIST \((.*?)\) "/" "?(.*?)"?$', r[0].decode()) for r in imap.do('LIST "" "*"'))
    return {m[2]: m[1].split() for m in lines}


def contents(imap):
    """{mailbox: ["subject flags"]} of the mailboxes that have mail. Checks dates and bodies."""
    found = {}
    for name, attributes in mailboxes(imap).items():
        if "\\Noselect" in attributes or "\\NonExistent" in attributes or not imap.select(name, "EXAMINE")["exists"]:
            continue
        for r in imap.do("FETCH 1:* (FLAGS INTERNALDATE BODY.PEEK[])"):
            head, parsed = b"".join(r[::2]).decode(), email.message_from_bytes(r[1])
            flags = sorted(set(re.search(r"FLAGS \((.*?)\)", head)[1].split()) - {"\\Recent"})
            check(DATE in head and parsed.get_payload() == f"Text of {parsed['Subject']}.\r\n", f"{name}: {r}")
            found.setdefault(name, []).append(" ".join([parsed["Subject"], *flags]))
    return found


# Each source returns its path, the contents of the account, and the special use of some mailboxes.

def dovecot_compressed(directory):
    """A home directory. Dovecot compresses each message in another way."""
    os.chmod(os.path.dirname(directory), 0o755)
    home = os.path.join(directory, "home")
    os.mkdir(home)
    shutil.chown(home, "mail", "mail")
    write(directory, {"dovecot.conf": f"base_dir = {directory}/run\nlog_path = /dev/stderr\nssl = no\nmail_plugins = zlib\n"
                                      "mail_uid = mail\nmail_gid = mail\nfirst_valid_uid = 1\nmail_fsync = never\n"
                                      "mail_location = maildir:~/Maildir\nstats_writer_socket_path =\n"})
    doveadm, env = ("doveadm", "-c", os.path.join(directory, "dovecot.conf")), dict(os.environ, HOME=home, USER="mail")
    command(*doveadm, "mailbox", "create", "Entwürfe", env=env)
    for kind, folder in ("gz", "INBOX"), ("lz4", "INBOX"), ("zstd", "Entwürfe"):
        command(*doveadm, "-o", f"plugin/zlib_save={kind}", "save", "-m", folder, input=message(kind), env=env)
    command(*doveadm, "flags", "add", "\\Seen Later", "mailbox", "INBOX", "uid", "2", env=env)
    paths = [os.path.join(d, name) for d, _, names in os.walk(home) for name in names if d.endswith(("/cur", "/new"))]
    for path in paths:
        with open(path, "rb") as f:
            check(not f.read().startswith(b"From"), f"Dovecot did not compress {path}")
        os.utime(path, (1551434400, 1551434400))
    return home, {"INBOX": ["gz", "lz4 Later \\Seen"], "Entw&APw-rfe": ["zstd"]}, {"Entw&APw-rfe": "\\Drafts"}


def mbsync_legacy(directory):
    far = mailbox.Maildir(os.path.join(directory, "far"))
    for box, subject, flags in (far, "one", "PS"), (far.add_folder("Work.2019"), "two", "F"):
        m = mailbox.MaildirMessage(message(subject))
        m.set_subdir("cur")
        m.set_flags(flags)
        box.add(m)
    os.mkdir(os.path.join(directory, "near"))
    write(directory, {"rc": f"FSync no\n\nMaildirStore far\nInbox {directory}/far\nSubFolders Maildir++\n\n"
                            f"MaildirStore near\nPath {directory}/near/\nInbox {directory}/near/INBOX\nSubFolders Legacy\n\n"
                            "Channel c\nFar :far:\nNear :near:\nPatterns *\nCreate Near\nSyncState *\n"})
    command("mbsync", "-c", os.path.join(directory, "rc"), "-a")
    return os.path.join(directory, "near"), {"INBOX": ["one $Forwarded \\Seen"], "Work/2019": ["two \\Flagged"]}, {}


def courier(directory):
    write(directory, {"cur/1551434400.a:2,S": message("one"), "courierimapuiddb": "1 1234 8\n7 1551434400.a\n",
                      "courierimapkeywords/:list": "Later\n\n1551434400.a:0\n", ".Lists/new/1551434401.b": message("two")})
    return directory, {"INBOX": ["one Later \\Seen"], "Lists": ["two"]}, {}


def thunderbird(directory):
    write(directory, {"Inbox": mbox("one", "X-Mozilla-Status: 0003\n") + mbox("deleted", "X-Mozilla-Status: 0009\n"), "Inbox.msf": "//",
                      "Work": "", "Work.sbd/2019": mbox("two"), "Home.sbd/2019": mbox("three"), "Archives": mbox("four")})
    want = {"INBOX": ["one \\Answered \\Seen"], "Work/2019": ["two"], "Home/2019": ["three"], "Archives": ["four"]}
    return directory, want, {"Archives": "\\Archive"}


def apple_mail(directory):
    emlx = f"{len(message('two'))}\n{message('two')}<plist><dict><key>flags</key><integer>17</integer></dict></plist>\n"
    write(directory, {"Projects.mbox/mbox": mbox("one"), "Projects.mbox/table_of_contents": "x",
                      "Projects.mbox/Old.mbox/Messages/1.emlx": emlx})
    return os.path.join(directory, "Projects.mbox"), {"Projects": ["one"], "Projects/Old": ["two \\Flagged \\Seen"]}, {}


def takeout(directory):
    both = mbox("one", "X-GM-THRID: 1\nX-Gmail-Labels: Inbox,Opened,Work\n")
    write(directory, {"Takeout/Mail/Inbox.mbox": both, "Takeout/archive_browser.html": "<html>",
                      "Takeout/Mail/Work.mbox": both + mbox("two", "X-GM-THRID: 2\nX-Gmail-Labels: Unread,Work\n")})
    return directory, {"INBOX": ["one \\Seen"], "Work": ["one \\Seen", "two"]}, {}


def readpst(directory):
    write(directory, {"ann/Peti Masuk/1.eml": message("one", "Status: RO\n"), "ann/Item Dihantar/1.eml": message("two"),
                      "ann/Kenalan/1.vcf": "BEGIN:VCARD\nEND:VCARD\n"})
    return directory, {"INBOX": ["one \\Seen"], "Item Dihantar": ["two"]}, {"Item Dihantar": "\\Sent"}


def single_message(directory):
    return os.path.join(write(directory, {"one.eml": "\ufeff" + message("one")}), "one.eml"), {"INBOX": ["one"]}, {}


def compressed_mbox(directory):
    write(directory, {"Old.mbox.gz": gzip.compress((mbox("one", "Status: RO\n") + mbox("two")).encode())})
    return os.path.join(directory, "Old.mbox.gz"), {"Old": ["one \\Seen", "two"]}, {}


SOURCES = [dovecot_compressed, mbsync_legacy, courier, thunderbird, apple_mail, takeout, readpst, single_message, compressed_mbox]


def left_behind(t, node, user):
    directory = write(t.folder("incomplete"), {"cur/1551434400.a:2,": message("one"), "cur/1551434401.sealed:2,": b"CRYPTED\3\7\2...",
                                               "old.pst": "!BDN"})
    os.symlink(t.folder("courier"), os.path.join(directory, ".Archive"))
    r = node.ctl("import", directory, "--user", user, ok=False)
    said = r.stdout + r.stderr
    check(r.returncode != 0 and all(name in said for name in (".Archive", "1551434401.sealed", "old.pst", "readpst")), said)
    found = contents(Imap(node, user))
    check(found == {"INBOX": ["one"]}, f"{found}")


def damaged_copy(t, node, user):
    """A copy that is known to lack messages neither uses up their UIDs nor removes them from the cluster."""
    first = mbox("one", "X-IMAPbase: 77 3\nX-UID: 1\n") + mbox("two", "X-UID: 2\n")
    copies = {"cut": gzip.compress(first.encode())[:-8], "whole": gzip.compress((first + mbox("three", "X-UID: 3\n")).encode())}
    imap, directory = Imap(node, user), t.folder("damaged")
    for copy, want in ("cut", [1]), ("whole", [1, 2, 3]), ("cut", [1, 2, 3]):
        path = os.path.join(write(directory, {"inbox.gz": copies[copy]}), "inbox.gz")
        r = node.ctl("import", path, "--user", user, ok=False)
        imap.select("INBOX", "EXAMINE")
        uids = [int(re.search(rb"UID (\d+)", line[0])[1]) for line in imap.do("FETCH 1:* (UID)")]
        check(uids == want and (r.returncode == 0) == (copy == "whole"), f"{copy}: {uids} {r.stdout}{r.stderr}")
    imap.logout()


def run(t):
    cluster = t.cluster(nodes=1)
    node, users = cluster.nodes[0], cluster.add_users(len(SOURCES) + 2)
    for source, user in zip(SOURCES, users):
        if source is dovecot_compressed and os.geteuid() != 0:
            t.skip("Dovecot's compressed mail", "it needs root")
            continue
        path, want, uses = source(t.folder(source.__name__))
        imap = Imap(node, user)
        for attempt in "first", "second":
            node.ctl("import", path, "--user", user)
            found = contents(imap)
            check(found == want, f"{source.__name__}, {attempt} run: {found}")
        listed = mailboxes(imap)
        check(all(use in listed[name] for name, use in uses.items()), f"{source.__name__}: {listed}")
        imap.logout()
        t.say(source.__name__)
    damaged_copy(t, node, users[-2])
    left_behind(t, node, users[-1])
