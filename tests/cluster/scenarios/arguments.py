"""Every declared time and duration with each of its spellings; harmless changes ask nothing, and ignored input is reported."""
import base64
import hashlib
import itertools
import json
import os
import subprocess
import time

from support.api import Api
from support.cluster import PASSWORD, check
from support.mail import Imap
from support.mailctl import ask, outcome

DAY_S = 24 * 3600
DOMAIN = "example.sg"
ANN = f"user1@{DOMAIN}"
USAGE = 2
FUTURE = {"expires", "keep_login", "delete_after", "from", "user leave until", "user old-login until", "user vacation until"}
MOST_DAYS = {"alert silence": 7, "user invite": 30, "user reset-link": 30, "console link": 30, "user vacation interval": 365}

# What each command needs besides the argument under test. {user} is a new user, and {n} a new number.
CONTEXT = {
    "alert silence": "", "audit": "", "audit dump": "", "uptime": "--since 900d", "trace": ANN, "domain reports": DOMAIN,
    "user access": ANN, "user access messages": ANN,
    "console link": "", "token add": "token{n}", "user invite": "invited{n}@example.sg", "user reset-link": ANN,
    "user app-password add": "{user} phone", "user vacation": f"{ANN} --text Away.", "user leave": "{user} --forward " + ANN,
    "user rename": "{user} renamed{n}@example.sg", "user old-login": f"old@{DOMAIN}",
    "mail search": f"--user {ANN}", "junk list": f"--user {ANN}", "mail purge": f"--user {ANN} --subject none",
    "undelete": ANN, "undelete list": ANN, "undelete matching": f"--user {ANN} --subject none --deleted-since 1d",
    "backup list": "", "backup restore": f"--user {ANN}",
    "import": f"imap://127.0.0.1:{{imap}} --user {ANN} --password-stdin --dry-run",
    **{f"queue {verb}": "" for verb in ("list", "hold", "release", "retry", "cancel")},
}


def durations(days):
    return [f"{days}d", f"{days * 24}h", f"{days * 24 * 60}m", f"{days * DAY_S}s"]


def dates(days):
    day = time.strftime("%F", time.gmtime(time.time() + days * DAY_S))
    return [day + rest for rest in ("", " +08:00", " 12:00", "T12:00", " 12:00:00", "T12:00:00Z", " 12:00 UTC", " 20:00 +08:00")]


def spellings(t, node):
    """All spellings have one outcome, which is not that of nonsense: so the command has read the argument, and accepted each."""
    backup, numbers = os.path.join(t.dir, "backup"), itertools.count()
    node.ctl("backup", "run", backup, "--plain")

    def outcome(verb, name, text):
        n = next(numbers)
        user = f"new{n}@{DOMAIN}"
        if "{user}" in CONTEXT[verb]:
            node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        words, option = CONTEXT[verb].format(n=n, user=user, backup=backup, imap=node.port["imap"]).split(), "--" + name.replace("_", "-")
        words = words[:words.index(option)] if option in words else words
        r = node.ctl(*verb.split(), *words, option, text, "--yes", text=PASSWORD + "\n", ok=False)
        return r.returncode, r.stderr.partition("\n")[0]

    declared = json.loads(subprocess.check_output([os.path.join(t.build, "tests", "cluster", "declarations")]))
    check({verb for verb, _, _ in declared} <= set(CONTEXT), f"not in CONTEXT: {[row for row in declared if row[0] not in CONTEXT]}")
    wrong = []
    for verb, name, is_time in declared:
        days = MOST_DAYS.get(f"{verb} {name}", MOST_DAYS.get(verb, 731)) - 1
        texts = durations(days) + (dates(days if FUTURE & {name, f"{verb} {name}"} else -days) if is_time else [])
        nonsense, found = outcome(verb, name, "soon"), {text: outcome(verb, name, text) for text in texts}
        statuses = {status for status, _ in found.values()}
        if nonsense[0] != USAGE:
            wrong.append(f"{verb}: {name} is not read: {nonsense}")
        if len(statuses) > 1 or USAGE in statuses:
            wrong.append(f"{verb}: {name}: { {result: text for text, result in found.items()} }")
    check(not wrong, "\n".join(wrong))
    t.say(f"{len(declared)} arguments, {next(numbers)} commands")


def meanings(node):
    c = Imap(node, ANN)
    for days in 1000, 1:
        date = time.strftime("%d-%b-%Y 12:00:00 +0000", time.gmtime(time.time() - days * DAY_S))
        c.do(f'APPEND INBOX "{date}" {{}}', b"Subject: dated\r\n\r\n")
    c.logout()
    for option, texts, count in (("--until", durations(730) + dates(-730), 1), ("--since", durations(730) + dates(-730), 1),
                                 ("--since", ["1100d", "36500d"], 2)):
        for text in texts:
            found = ask(node, "mail", "search", "--user", ANN, "--subject", "dated", option, text)["mail"]
            check(len(found) == count, f"{option} {text}: {found}")
    for text in durations(730):
        start = time.time()
        until = ask(node, "user", "vacation", ANN, "--text", "Away.", "--until", text)["until"]
        check(dates(729)[0] <= until[:10] <= dates(730)[0], f"a vacation of {text} ends at {until}")
        for words in ("token", "add", f"for{text}"), ("user", "app-password", "add", ANN, f"for{text}"):
            expires = ask(node, *words, "--expires", text)["expires_ms"] / 1000 - 730 * DAY_S
            check(start - 60 < expires < time.time() + 60, f"{words}: {text} is off by {expires - start} s")
    node.ctl("user", "retention", ANN, "2160h")
    check(ask(node, "user", "show", ANN)["retention_days"] == 90, "2160h are not 90 days")


def harmless(node):
    for days, status in ("14", 0), ("30", 0), ("30", 0), ("29", USAGE), ("100", 0), ("99", USAGE):
        r = node.ctl("settings", "set", "deleted.days", days, ok=False)
        check(r.returncode == status and ("purged" in r.stderr) == bool(status), f"deleted.days {days}: {r}")
    node.ctl("upgrade", "finalize")
    node.ctl("user", "release", ANN)
    node.ctl("user", "hold", ANN)
    check(node.ctl("user", "release", ANN, ok=False).returncode == USAGE, "a legal hold is released without a question")
    for row in ask(node, "settings", "list")["settings"]:
        preview = outcome(node, "settings", "set", row["name"], row["value"] or row["default"], "--preview")
        check(preview["effects"] == [], f"{row['name']} keeps its value, and has the effects {preview}")


def ignored(t, node):
    for name in "user1", "olga":
        for part in "cur", "new", "tmp":
            t.folder(f"old/{name}/{part}")
    hashed = "{SSHA256}" + base64.b64encode(hashlib.sha256(b"old password" + b"salt").digest() + b"salt").decode()
    for user, options, is_told in (ANN, ["--dry-run"], True), (ANN, [], True), (f"olga@{DOMAIN}", ["--dry-run"], False), (
            f"olga@{DOMAIN}", [], False):
        said = node.ctl("import", t.dir + "/old/%n", "--users", "-", *options, text=f"user,hash\n{user},{hashed}\n").stdout
        check(("hash was not used for 1 existing user" in said) == is_told, f"{user} {options}: {said}")
    check(node.ctl("audit", "--since", "1h", "--since", "2h", ok=False).returncode == USAGE, "one value of a repeated option is dropped")
    check("is ignored" in node.ctl("user", "unlock", ANN, "--password-stdin", text="\n").stderr, "an unused password gets no warning")


def url_passwords(node):
    """A URL with a password is given to the wrong argument. No error, log line or audit record may repeat the password."""
    secret = "Old/s3cret-4711"
    url = f"imaps://ann@old.example:{secret}@127.0.0.1:9"
    commands = [("user", "show", url), ("user", "add", url, "--password-stdin"), ("user", "show", ANN, url), ("user", url), (url,),
                ("user", "show", ANN, f"--{url}"), ("user", "quota", ANN, url), ("user", "forward", ANN, url), ("alias", "add", url, ANN),
                ("domain", "add", url), ("domain", "old-server", DOMAIN, url), ("migration", "start", url, "--password-stdin"),
                ("settings", "set", url, "1"), ("settings", "set", "postmaster", url), ("import", "pop3" + url[5:], "--user", ANN),
                ("apply", url), ("user", "import", url), ("audit", "--since", url), ("status", "--socket", url), ("node", "add", "n9", url)]
    for words, form in itertools.product(commands, ([], ["--json"])):
        r = node.ctl(*words, *form, text=PASSWORD + "\n", ok=False)
        check(r.returncode and "s3cret" not in r.stdout + r.stderr, f"{words} exits with {r.returncode}: {r.stdout}{r.stderr}")
    refusal = Api.with_token(node, name="urls").refused("user quota", address=url, quota="1M")
    check("s3cret" not in repr(vars(refusal)), f"the API answers {vars(refusal)}")
    audit = node.ctl("audit").stdout + node.ctl("audit", "dump").stdout
    check("imaps://ann@old.example:***@127.0.0.1:9" in audit, "the audit log lacks the rest of the URL")
    for name, text in ("audit log", audit), ("log", node.log_text()):
        check("s3cret" not in text, f"the {name} has {[line for line in text.splitlines() if 's3cret' in line]}")


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
    node = cluster.nodes[0]
    cluster.add_users(2)
    node.ctl("user", "rename", f"user2@{DOMAIN}", f"old@{DOMAIN}")
    node.ctl("user", "rename", f"old@{DOMAIN}", f"bob@{DOMAIN}")
    spellings(t, node)
    meanings(node)
    harmless(node)
    ignored(t, node)
    url_passwords(node)
