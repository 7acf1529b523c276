"""mailctl backup restore into a running cluster: --since, undelete, reused addresses, hidden directories, and the age of the last backup.
The backup commands without a directory."""
import json
import math
import os
import shutil
import subprocess
import time

from support import backup_commands
from support.api import Api
from support.cluster import PASSWORD, check, wait_for
from support.mail import Imap
from support.mailboxes import counts, expunge, message
from support.mailctl import partly
from support.restore import key_save, restored_node

REFUSED = 5  # mailctl's exit code


def expect(node, user, wanted, when):
    check(counts(node, user) == wanted, f"{when}: {user} has {counts(node, user)}, expected {wanted}")


def restore(node, folder, *words):
    return json.loads(node.ctl("backup", "restore", "--yes", folder, "--json", *words).stdout)


def add_again(node, user):
    node.ctl("user", "remove", user, "--yes")
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")


def backup_age(cluster, folder):
    first, other = cluster.nodes[:2]
    check("Last backup: none recorded" in first.ctl("status", ok=False).stdout, "status does not say that there is no backup")
    check(first.metric("merlion_backup_age_seconds") == math.inf, "there is a backup age without a backup")
    check(other.ctl("backup", "run", cluster.dir, ok=False).returncode == REFUSED, "a backup is written among other files")
    check(cluster.status(other)["backup_age_ms"] is None, "a failed backup is recorded")
    other.ctl("backup", "run", folder)
    wait_for(lambda: cluster.status(first)["backup_age_ms"] is not None, 30, "another node does not report the backup")
    check(" ago" in first.ctl("status", ok=False).stdout, "status does not show the age")
    check(first.metric("merlion_backup_age_seconds") < math.inf, "the metric does not show the age")


def hidden_directory(t, node):
    """mailctl runs in a mount namespace in which a directory is not the one that maild sees."""
    top, isolated = t.folder("private"), ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*isolated, "true"], capture_output=True).returncode:
        t.skip("hidden directories", "mount namespaces are not available")
        return
    mailctl = [os.path.join(t.build, "mailctl"), "--socket", node.admin]
    for words in ["run", top], ["run", top + "/new"], ["verify", top], ["list", top], ["restore", top, "--yes"]:
        r = subprocess.run([*isolated, "sh", "-c", 'mount -t tmpfs tmpfs "$0" && exec "$@"', top, *mailctl, "backup", *words],
                           capture_output=True, text=True)
        check(r.returncode == REFUSED and "same directory" in r.stderr and "ReadWritePaths" in r.stderr, f"{words}: {r}")
    check(not os.listdir(top), "a refused backup left files behind")


def since(node, folder, user):
    """The time of saving counts, for APPEND, COPY, MOVE and import; INTERNALDATE does not."""
    old, future = '"01-Mar-2024 10:00:00 +0000"', '"01-Mar-2099 10:00:00 +0000"'
    node.ctl("user", "retention", user, "0")
    c = Imap(node, user)
    for subject, date in ("copied", old), ("moved", old), ("early", future):
        c.do(f"APPEND INBOX {date} {{}}", message(subject))
    boundary = math.floor(time.time()) + 1
    time.sleep(boundary + 0.1 - time.time())
    c.do(f"APPEND Drafts {old} {{}}", message("appended"))
    c.select("INBOX")
    c.do("COPY 1 INBOX")
    c.do("MOVE 2 Archive")
    mbox = os.path.join(os.path.dirname(folder), "Imported.mbox")
    with open(mbox, "w") as f:
        f.write("From a@example.net Fri Mar  1 10:00:00 2024\nSubject: imported\n\ntext\n\n")
    node.ctl("import", mbox, "--user", user)
    node.ctl("backup", "run", folder)
    for mailbox, which in ("INBOX", "2:*"), ("Drafts", "1"), ("Archive", "1"), ("Imported", "1"):
        expunge(c, mailbox, which)
    when = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(boundary))
    for run in "first", "second":
        restore(node, folder, "--since", when)
        expect(node, user, {"INBOX": 2, "Drafts": 1, "Archive": 1, "Imported": 1}, f"{run} restore --since")
    restore(node, folder, "--user", user, "--until", when, "--to", "Before")
    check({k: n for k, n in counts(node, user).items() if k.startswith("Before")} == {"Before/INBOX": 2}, "restore --until")
    c.logout()


def with_undelete(node, folder, user):
    """Each order gives every message once. The mailboxes hold identical copies, and more messages than one command handles."""
    c = Imap(node, user)
    c.do("CREATE Work")
    for i in range(5):
        c.append("INBOX", message(i))
    c.select("INBOX")
    c.do("COPY 1:* Work")
    c.do("COPY 1 INBOX")
    for _ in range(7):
        c.select("Work")
        c.do("COPY 1:* Work")
    whole = counts(node, user)
    node.ctl("backup", "run", folder)
    restoring, undeleting = ["backup", "restore", folder, "--user", user], ["undelete", user]
    for order in (restoring, undeleting), (undeleting, restoring):
        expunge(c, "INBOX", "2:*")
        c.do("DELETE Work")
        for words in order:
            node.ctl(*words)
            expect(node, user, whole, f"{words[0]}, with {order[0][0]} first")

    expunge(c, "INBOX")
    node.ctl(*restoring, "--mailbox", "INBOX", "--to", "Found")
    check("already has them: 6" in node.ctl(*undeleting, "--to", "Found").stdout, "undelete does not say what it skipped")
    expect(node, user, {"Work": whole["Work"], "Found": 6}, "restore and undelete into another mailbox")
    node.ctl(*undeleting)
    expect(node, user, {**whole, "Found": 6}, "undelete after a restore into another mailbox")
    c.logout()


def reused_address(node, folder, reused, aliased, removed):
    for user in reused, aliased, removed:
        c = Imap(node, user)
        c.append("INBOX", message(user))
        c.logout()
    node.ctl("share", "add", removed, reused)
    node.ctl("share", "add", reused, removed)
    c = Imap(node, removed)
    c.do(f"SETACL Archive {reused} lr")
    c.logout()
    node.ctl("backup", "run", folder)
    add_again(node, reused)
    node.ctl("user", "remove", aliased, "--yes")
    node.ctl("alias", "add", aliased, reused)
    node.ctl("user", "erase", removed, "--yes")

    for run in "first", "second":  # the second run recognizes the account that the first one re-created
        r = node.ctl("backup", "restore", "--yes", folder, "--json", ok=False)
        said = json.loads(r.stdout)
        notes = " ".join(said["notes"])
        check(r.returncode == 1 and said["skipped_users"] == 2 and reused in notes and aliased in notes, f"{run} restore of all: {said}")
    expect(node, reused, {}, "restore of all users")
    expect(node, removed, {"INBOX": 1}, "restore of all users")
    shares = json.loads(node.ctl("share", "list", "--json").stdout)["shares"]
    check(not shares, f"the new account inherits shares: {shares}")
    for words in [reused], [aliased, "--into-new-account"]:
        r = node.ctl("backup", "restore", folder, "--user", *words, ok=False)
        check(r.returncode == REFUSED and "now belongs to" in r.stderr, f"restore --user {words}: {r}")
    restore(node, folder, "--user", reused, "--into-new-account")
    expect(node, reused, {"INBOX": 1}, "--into-new-account")

    # A backup of the re-created account fits the account that an older backup re-creates.
    node.ctl("backup", "run", folder + "-later")
    node.ctl("user", "erase", removed, "--yes")
    restore(node, folder, "--user", removed)
    check(restore(node, folder + "-later", "--user", removed)["present"] == 1, "a later backup does not fit")


def full_users(node, folder):
    full, later = users = "a-full@quota.example", "b-later@quota.example"
    node.ctl("domain", "add", "quota.example")
    node.ctl("settings", "set", "quota.warnings", "no")
    for user in users:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        node.ctl("user", "retention", user, "0")
        c = Imap(node, user)
        for i in range(3):
            c.append("INBOX", message(str(i) * 500))
        c.logout()
    node.ctl("user", "quota", full, "1K")
    node.ctl("backup", "run", folder)
    for user in users:
        c = Imap(node, user)
        expunge(c, "INBOX")
        c.logout()
    r = node.ctl("backup", "restore", "--yes", folder, "--json", ok=False)
    said = json.loads(r.stdout)
    check(r.returncode == 1 and said["over_quota_users"] == 1 and any(full in note for note in said["notes"]), r)
    expect(node, later, {"INBOX": 3}, "after a user who is over quota")
    r = node.ctl("backup", "restore", folder, "--user", full, ok=False)
    check(r.returncode and full in r.stderr and "over quota" in r.stderr, r)

    def quotas():
        return {key: value for key, value in json.loads(node.ctl("user", "show", full, "--json").stdout).items() if "quota" in key}
    before = quotas()
    node.ctl("user", "erase", full, "--yes")
    said = node.ctl("backup", "restore", folder, "--user", full).stdout
    check(f"Re-created {full}" in said and "Withheld" not in said, said)
    expect(node, full, {"INBOX": 3}, "a full user was re-created")
    check(quotas() == before and 1024 in before.values(), f"{quotas()}, and before: {before}")


def deleted_mail(node, folder):
    """It is left out. That is only a remark, unless the user is re-created and was on legal hold."""
    held, plain = users = "held@quota.example", "plain@quota.example"
    for user in users:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
        c = Imap(node, user)
        c.append("INBOX", message(user))
        expunge(c, "INBOX")
        c.logout()
    node.ctl("user", "hold", held)
    node.ctl("backup", "run", folder)
    node.ctl("user", "erase", plain, "--yes")
    for user in users:
        said = restore(node, folder, "--user", user)
        check("deleted messages that were left out: 1." in str(said["notes"]), said)
    node.ctl("user", "release", held, "--yes")
    node.ctl("user", "erase", held, "--yes")
    said = partly(node, "backup", "restore", folder, "--user", held)
    check("on legal hold that were left out: 1." in str(said["incomplete"]), said)


def by_source(cluster, folder):
    """`backup restore --source`, which the API offers, reads only recorded backups and fills only the account that had the mail."""
    node, other = cluster.nodes[:2]
    ann, renamed = "ann@source.example", "ann@customer.example"
    for domain in ("source.example", "customer.example"):
        node.ctl("domain", "add", domain)
    node.ctl("user", "add", ann, "--password-stdin", text=PASSWORD + "\n")
    c = Imap(node, ann)
    for name in ("Projects", "Projects/2026"):
        c.do(f'CREATE "{name}"')
        c.append(name, message(name))
    node.ctl("backup", "run", folder)
    for name in ("Projects/2026", "Projects"):
        c.do(f'DELETE "{name}"')
    c.logout()
    api = Api.with_token(node, "--role", "administrator")
    check({"source": folder, "node": node.name, "readable": False} in api.on(other).call("backup sources")["sources"], "not listed")
    copy = shutil.copytree(folder, folder + "-copy")
    for client, source in ((api, copy), (api, folder + "/../" + os.path.basename(copy)), (api.on(other), folder)):
        for problem in (client.refused("backup restore", user=ann, source=source), client.refused("backup list", source=source)):
            check(problem.status == 404 and "has written no backup" in problem.detail, problem)
    for words in {}, {"folder": folder}, {"source": folder, "into_new_account": True}:
        problem = api.refused("backup restore", user=ann, **words)
        check(problem.code == "invalid", f"the API restores with {words}: {problem}")
    for words in [folder, "--user", ann], ["--user", ann, "--into-new-account"], ["--yes"]:
        check(node.ctl("backup", "restore", "--source", folder, *words, ok=False).returncode == 2, f"--source with {words}")
    result = api.call("backup restore", user=ann, source=folder, mailbox="Projects")
    check(result["restored"] == 2, result)
    expect(node, ann, {"Projects": 1, "Projects/2026": 1}, "a restore through the API")

    node.ctl("user", "rename", ann, renamed)
    node.ctl("alias", "remove", ann, "--yes")
    check(api.refused("backup restore", user=ann, source=folder).status == 404, "a user is re-created")
    node.ctl("user", "add", ann, "--password-stdin", text=PASSWORD + "\n")
    problem = api.refused("backup restore", user=ann, source=folder, to="Old")
    check("different account" in problem.detail and renamed not in problem.detail, problem)
    check(api.call("backup restore", user=renamed, source=folder)["present"] == 2, "a renamed user's mail is not found")


def other_cluster(t, folder, key_file, user):
    """The first account of each cluster has the same id."""
    cluster = t.cluster(nodes=1)
    check(cluster.add_users(1) == [user], "the test needs the same first user")
    r = cluster.nodes[0].ctl("backup", "restore", folder, "--user", user, ok=False)
    check(r.returncode and "storage key import" in r.stderr, f"without the other cluster's keys: {r}")
    cluster.nodes[0].ctl("storage", "key", "import", "--key-file", key_file)
    r = cluster.nodes[0].ctl("backup", "restore", folder, "--user", user, ok=False)
    check(r.returncode == REFUSED and "now belongs to" in r.stderr, f"an account of another cluster is taken for the same: {r}")


def without_keys(t):
    """The backup names the key of the renewal, which the restored node will never have."""
    cluster, folder = t.cluster(nodes=1), os.path.join(t.dir, "keyless")
    cluster.nodes[0].ctl("cluster", "renew")
    cluster.nodes[0].ctl("backup", "run", folder, "--no-keys", "--plain")
    point = json.loads(restored_node(cluster, folder).ctl("backup", "run", folder + "-next", "--plain", "--json").stdout)["point"]
    check("keys" in os.listdir(os.path.join(folder + "-next", "points", point)), "the next backup lacks the keys")


def run(t):
    cluster = t.cluster()
    users, node, folder = cluster.add_users(5), cluster.nodes[0], os.path.join(t.dir, "backup")
    key_file = key_save(node)
    backup_age(cluster, folder)
    hidden_directory(t, node)
    since(node, folder, users[0])
    with_undelete(node, folder, users[1])
    reused_address(node, folder, *users[2:])
    full_users(node, folder + "-full")
    deleted_mail(node, folder + "-deleted")
    by_source(cluster, folder + "-source")
    cluster.verify()
    other_cluster(t, folder, key_file, users[0])
    backup_commands.run(t, cluster)
    without_keys(t)
