"""Runs the commands of docs/guide/migration-walkthroughs.md against the mocks of both providers, and a Dovecot with cPanel's names."""
import contextlib
import imaplib
import json
import pathlib
import re
import shlex
import shutil
import subprocess

from support.cluster import PASSWORD, TOP, check, wait_for
from support.dovecot import Dovecot
from support.faulty_imap import text_of
from support.mail_import import write_maildir
from support.provider_exports import EXPORTS
from support.providers import GoogleWorkspace, Microsoft365, snapshot

MANUAL = pathlib.Path(TOP, "docs/guide/migration-walkthroughs.md")


def commands(heading, page=MANUAL):
    section = page.read_text().split(f"\n## {heading}\n")[1].split("\n##")[0]
    return re.findall(r"^ {4,}mailctl (.*)", section, re.M)


def follow(node, lines, domain, url=""):
    def is_in_step():
        return {row["state"] for row in json.loads(node.ctl("migration", "status", domain, "--json").stdout)["users"]} == {"in-step"}
    for line in lines:
        words = shlex.split(re.sub(r"imaps?://\S+", url, line).replace("example.org", domain))
        node.ctl(*words, "--yes", *["--password-stdin"] * ("--login" in words), text=PASSWORD + "\n")
        if "status" in words:
            wait_for(is_in_step, 90, f"{domain} is not copied")


def login(node, user, password):
    client = imaplib.IMAP4_SSL(node.host, node.port["imaps"])
    client.login(user, password)
    return client


def from_provider(node, provider, heading, export, user):
    domain = user.split("@")[1]
    with_mailboxes = re.sub(r"(?m)^Admin,.*\n", "", EXPORTS[export])  # the manual says to delete the other rows
    pathlib.Path("users.csv").write_text(with_mailboxes.replace("example.org", domain))
    for name in "app.json", "key.json":
        pathlib.Path(name).write_text(json.dumps(provider.credentials()), encoding="utf-16")
    provider.populate(user, 16)
    for blocked in "bob", "ed":
        provider.populate(f"{blocked}@{domain}", 1)
    *steps, finish = commands(heading) + commands("Copy and cut over")
    follow(node, steps, domain, provider.url)
    provider.add(user, "INBOX")
    asked = node.ctl("migration", "finish", domain, ok=False)
    check(asked.returncode and "never copies Sieve scripts" in asked.stdout + asked.stderr, asked)
    follow(node, [finish], domain)
    with login(node, user, re.search(re.escape(user) + r"\W(\S+)", pathlib.Path("new-passwords").read_text())[1]) as client:
        wanted = {name.removeprefix("[Gmail]/"): mail for name, mail in provider.expected(user).items()}
        check(snapshot(client) == wanted and not provider.violations, f"{heading}: the mail differs, or {provider.violations}")


def from_cpanel(t, node):
    hashed = subprocess.check_output(["openssl", "passwd", "-6", PASSWORD], text=True).strip()
    domains = by_imap, by_files = "cpanel.example", "shared.example"
    for domain in domains:
        pathlib.Path(domain).mkdir()
        pathlib.Path(domain, "shadow").write_text(f"flo:{hashed}:19000::::::\n")
    write_maildir(write_maildir(f"mail/{by_files}/flo", {1: text_of(1)}, 5) + "/.Lists.dev", {1: text_of(2)}, 6)
    old = Dovecot(t.folder("dovecot"), {f"flo@{by_imap}": "", "flo@dovecot.example": ""})
    conf = pathlib.Path(old.conf)
    conf.write_text(conf.read_text().replace("inbox = yes", "inbox = yes\n  separator = .\n  prefix = INBOX."))
    for domain in by_imap, "dovecot.example":
        shutil.copytree(f"mail/{by_files}/flo", old.maildir(f"flo@{domain}"))
    subprocess.run(["chown", "-R", "mail:", f"{old.dir}/mail"], check=True)
    t.cleanups.append(old.stop)
    old.start()
    subprocess.run(re.search(r" sed .*", MANUAL.read_text())[0].replace("example.org", by_files), shell=True, check=True)
    *prepare, check_job, import_files = commands("cPanel")
    for domain, steps in zip(domains, ([check_job, *commands("Copy and cut over")], [import_files, import_files + " --last"])):
        follow(node, prepare + steps, domain, f"imap://127.0.0.1:{old.port['imap']}")
        with login(node, f"flo@{domain}", PASSWORD) as client:
            check(client.select("INBOX") == client.select("INBOX.Lists.dev") == ("OK", [b"1"]), client.list())
    pathlib.Path("users.csv").write_text(f"user,hash\nflo@dovecot.example,{hashed}\n")
    follow(node, commands("The migration job", MANUAL.with_name("migration.md")), "dovecot.example", f"imap://127.0.0.1:{old.port['imap']}")
    with login(node, "flo@dovecot.example", PASSWORD) as client:
        check(client.select("INBOX") == client.select("Lists/dev") == ("OK", [b"1"]), client.list())


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0]
    with contextlib.chdir(t.folder("operator")), Microsoft365() as microsoft, GoogleWorkspace() as google:
        from_provider(node, microsoft, "Microsoft 365", "admin-center.csv", "ann@microsoft.example")
        from_provider(node, google, "Google Workspace", "google.csv", "di@google.example")
        from_cpanel(t, node)
