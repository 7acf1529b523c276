"""Runs `mailctl import`, checks its report, and reads what is stored."""
import json
import os

from support.cluster import PASSWORD, check
from support.mail import Imap

DOMAIN = "example.sg"
OUTCOMES = ("messages", "already_present", "skipped", "waiting", "discarded")


def address(name):
    return f"{name}@{DOMAIN}"


def add_user(node, name, *words):
    node.ctl("user", "add", address(name), "--password-stdin", *words, text=PASSWORD + "\n")
    return address(name)


def checked(status, output, wanted_status, counts):
    """Outcomes that `counts` does not name must be 0."""
    said = json.loads(output)
    row = said["users"][0]
    wanted = {**dict.fromkeys(OUTCOMES, 0), **counts}
    check(status == wanted_status and all(row[key] == wanted[key] for key in wanted), f"wanted {wanted}: {status}, {output[:3000]}")
    check(row["found"] == sum(row[key] for key in OUTCOMES) and said["whole"] == (status == 0), f"the account is wrong: {row}")
    return said


def run_import(node, source, user, *words, status=1, **counts):
    r = node.ctl("import", source, "--user", user, "--json", "--password-stdin", *words, text=PASSWORD + "\n", ok=False)
    check(r.stdout, f"no report: {r.stderr}")
    return checked(r.returncode, r.stdout, status, counts)


def named(said, kind="message", key="uid"):
    return [entry.get(key) for entry in said["skipped"] if entry["kind"] == kind]


def stored(node, user, mailbox="INBOX"):
    client = Imap(node, user)
    validity, messages = client.fetch_all(mailbox)
    client.logout()
    return validity, dict(messages)


def write_maildir(path, messages, validity=None):
    """messages: {UID: content}. Without a UIDVALIDITY it is a plain Maildir."""
    for part in ("cur", "new", "tmp"):
        os.makedirs(os.path.join(path, part), exist_ok=True)
    for uid, content in messages.items():
        with open(os.path.join(path, "cur", f"{1700000000 + uid}.old:2,"), "wb") as f:
            f.write(content)
    if validity:
        with open(os.path.join(path, "dovecot-uidlist"), "w") as f:
            f.write(f"3 V{validity} N{max(messages) + 1}\n" + "".join(f"{uid} :{1700000000 + uid}.old\n" for uid in messages))
    return path
