"""Imports from mocks of Microsoft 365 and Google Workspace: OAuth, throttling, labels, stand-ins and the choice of folders."""
import json
import math
import os
import signal
import subprocess
import time

from support.cluster import check
from support.mail_import import DOMAIN, add_user, named
from support.provider_imap import Refusal
from support.provider_import import run_cases
from support.providers import GoogleWorkspace, Microsoft365


def days_of_use(move, provider):
    provider.throttle_every, provider.token_downloads, provider.token_outages = 37, 23, 1
    mail = provider.populate(move.user, 100)
    sizes = [len(text) for folder in provider.expected(move.user).values() for text, _ in folder]
    move.run("--check", found=len(sizes), source_bytes=sum(sizes), fits=True)
    move.run("--compare", status=1, differences=len(sizes))
    check(not move.stored() and not any(m.downloads for m in mail), "--check or --compare has copied mail")
    move.run(messages=len(sizes), equal=True)
    check(provider.throttled and provider.expired and {m.downloads for m in mail} == {1}, "each message is downloaded once")
    for words in [], ["--last"]:
        provider.churn(move.user)
        move.run("--compare", status=1, equal=False)
        move.run(*words, "--allow-deletions", equal=True)  # the churn empties Trash
        move.expect()
    move.run("--compare", differences=0)


def labels(move, provider):
    """Without retention, a body is gone with its last copy."""
    move.node.ctl("user", "retention", move.user, "0")
    mail = provider.populate(move.user, 40)
    move.run()
    for names in [provider.ALL], ["INBOX", "New"], [provider.ALL], ["Archive"], [provider.trash], ["INBOX"]:
        for message in mail[:20:3]:
            provider.file(move.user, message, *names)
            mail.append(provider.add(move.user, *names))
        move.run(equal=True)
        move.expect()
    move.run("--last")
    check({m.downloads for m in mail} == {1}, f"downloads: {[m.downloads for m in mail]}")


def hidden_labels(move, provider):
    provider.populate(move.user, 8)
    provider.hidden, provider.scopes = {provider.ALL, "Work"}, {provider.MAIL_SCOPE}
    said = move.run("--last", status=1)
    check(named(said, "folder", "origin") == ["All Mail"] and provider.ADMIN_SCOPE in str(said["notes"]), f"{said}")
    provider.scopes = set()
    check("unauthorized_client" in str(move.run(status=1, error_code="login")), "the provider's reason is missing")
    provider.scopes = {provider.ADMIN_SCOPE}
    move.run("--last")
    move.expect()


def daily_limit(move, provider):
    mail, other = provider.populate(move.user, 30, size=1000), add_user(move.node, "unlimited")
    provider.populate(other, 4)
    provider.daily_bytes = 20000
    r = move.node.ctl(*move.words(), "--users", "-", "--jobs", "1", text=f"user\n{move.user}\n{other}\n", ok=False)
    paused, done = json.loads(r.stdout)["users"]
    check(r.returncode == 1 and paused["paused_until_ms"] > time.time() * 1000 and done["equal"] and len(provider.tokens) == 2, r.stdout)
    move.run(status=1, error_code="paused", found=0)
    provider.new_day()
    move.run("--last")
    move.expect()
    check({m.downloads for m in mail} == {1}, "the limit has cost downloads")


def every_command_refused(move, provider, refusal):
    """Each kind of command fails once, and a reconnection in the middle of a folder too."""
    def refuse(account, command):
        kind = "BODY" if "BODY" in command else command[:4]
        if kind not in seen:
            seen.add(kind)
            seen.discard("EXAM" if kind == "BODY" else None)
            raise Refusal(refusal)
    seen, provider.on_command = set(), refuse
    provider.populate(move.user, 4)
    move.run()
    move.expect()


def long_backoff(move, provider):
    provider.populate(move.user, 4)
    provider.throttle_every, provider.backoff_ms = 2, 600000
    command = [os.path.join(move.node.cluster.build, "mailctl"), "--socket", move.node.admin, *move.words(), "--user", move.user]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        check(any(json.loads(line)["throttled"] for line in process.stderr), "the progress does not show the wait")
        process.send_signal(signal.SIGTERM)
        row = json.loads(process.communicate(timeout=60)[0])["users"][0]
    check(row["error_code"] == "interrupted" and row["messages"] == 1, f"{row}")
    provider.backoff_ms = 3600000
    move.run(status=1, error_code="paused")


def given_token(move, provider):
    provider.populate(move.user, 10)
    move.write("wrong\n")
    move.run(status=1, error_code="login")
    provider.token_downloads = 4
    provider.on_download = lambda account, message: move.write(provider.issue() + "\r\n")
    move.write(provider.issue())
    move.run("--public-only", status=1, error_code="private")
    move.run()
    move.expect()


def refused_logins(move, provider):
    move.run("--public-only", status=1, error_code="private")
    check(not provider.tokens, "the token endpoint was contacted")
    provider.account(move.user).is_enabled = False
    check("is IMAP enabled" in str(move.run(status=1, error_code="login")), "no advice")
    move.write(json.dumps({**provider.credentials(), "client_secret": "mistyped"}))
    said = str(move.run(status=1, error_code="login"))
    check("AADSTS7000215" in said and "mistyped" not in said, said)
    r = move.node.ctl("import", provider.url, "--user", move.user, "--password-stdin", text="secret\n", ok=False)
    check("--oauth" in r.stderr, r.stderr)


def stand_ins(move, provider, non_mail):
    provider.account(move.user, non_mail=non_mail)
    broken = [provider.add(move.user, name, failures=math.inf) for name in ("INBOX", "Single")]
    provider.add(move.user, "INBOX", failures=1)
    provider.add(move.user, "Notes")
    provider.add(move.user, non_mail[1] + "/Mail")
    provider.add(move.user, "INBOX").text = b"Received: by x\r\nFrom: Microsoft Exchange <a@b>\r\nSubject: IMAP4\r\n\r\nreal\r\n"
    said = move.run("--last", status=1, skipped=2, messages=4)
    check(named(said, key="mailbox") == ["INBOX", "Single"] and non_mail[0] in str(said["notes"]), f"{said}")
    for message in broken:
        message.failures = 0
    move.run("--last", messages=2)
    move.expect()


def deleted_stand_in(move, provider):
    """It may be mail, so every run fails until its loss is accepted."""
    provider.add(move.user, provider.trash, failures=math.inf)
    provider.add(move.user, provider.trash)
    for words in [], [], ["--last"], ["--compare"]:
        left = move.run(*words, status=1, discarded=1)["users"][0]["left_behind"]
    move.run("--last", "--accept", left["id"])


def unknown_language(move, provider):
    """Such a folder cannot be told from a mail folder whose messages all fail."""
    names = ("Egutegia", "Kontaktuak", "Zereginak")
    provider.account(move.user, non_mail=names)
    provider.add(move.user, "INBOX")
    check(set(named(move.run("--last", status=1), key="mailbox")) == set(names), "the folders are not reported")
    move.run("--last", *(word for name in names for word in ("--exclude", name)))


def chosen_folders(move, provider):
    provider.populate(move.user, 16)
    wanted = {name.replace("[Gmail]/", "").replace("Work", "Old/Job"): mail for name, mail in provider.expected(move.user).items()}
    provider.add(move.user, "Lists/a")
    provider.add(move.user, "[Gmail]/Spam")
    options = ["--exclude", "[gmail]/Spam", "--exclude", "Li*s", "--rename", "[Gmail]=", "--rename", "Work=Old/Job"]
    check("two folders" in str(move.run("--rename", "Work=inbox", status=1)), "folders were merged")
    move.run("--rename", "Work", status=2)
    move.run(*options)
    move.run(*options, "--exclude", "Work", "--last", "--allow-deletions", removed=0)
    move.expect(wanted)


def too_large(move, provider):
    move.node.ctl("user", "quota", move.user, "1M")
    provider.add(move.user, "INBOX", "Work", size=600000)
    move.run("--check", status=1, fits=False, quota_bytes=1 << 20)
    move.run(status=1, error_code="quota", messages=1)
    move.node.ctl("user", "quota", move.user, "10M")
    move.run("--last", messages=1, changed_here=0)
    move.user = "absent@" + DOMAIN
    provider.add(move.user, "INBOX")
    move.run("--check", found=1)


CASES = [
    *((case, kind) for case in (days_of_use, given_token) for kind in (Microsoft365, GoogleWorkspace)),
    *((case, GoogleWorkspace) for case in (labels, hidden_labels, daily_limit, chosen_folders, too_large)),
    *((every_command_refused, Microsoft365, refusal)
      for refusal in ("BAD Request is throttled. Suggested Backoff Time: 30 milliseconds", Microsoft365.expiry,
                      "NO Server Unavailable. 15")),
    (long_backoff, Microsoft365), (refused_logins, Microsoft365),
    (deleted_stand_in, Microsoft365),
    (stand_ins, Microsoft365, ("Calendar", "Contacts", "Tasks", "Calendar/Birthdays", "Journal")),
    (stand_ins, Microsoft365, ("日历", "联系人", "任务")),
    (unknown_language, Microsoft365),
]


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0]
    node.ctl("domain", "add", DOMAIN)
    run_cases(t, node, CASES)
