"""Backup directories are encrypted once the key is saved, and the previous release's plain ones continue until the operator chooses."""
import base64
import glob
import os
import shlex
import shutil
import subprocess

from support import s3_memory, upgrading
from support.api import Api
from support.cluster import check, wait_for
from support.mail import Imap
from support.mailboxes import counts, message
from support.mailctl import ask
from support.restore import backup, key_save, restore, restored_node, verify

USAGE, REFUSED = 2, 5
PROBLEM, NOTICE, KEY_PROBLEM = "backup-not-encrypted", "backup-plain-points", "backup-key-not-exported"


def refused(node, code, text, *words):
    r = node.ctl("backup", "run", *words, ok=False)
    check(r.returncode == code and text in r.stderr, f"backup run {words}: {r}")


def wait_reports(node, *codes):
    """Waits until these are all problems and notices about backups."""
    def reports():
        status = node.cluster.status_now(node)
        return {code for code in status["codes"] + [n["code"] for n in status["notices"]] if code.startswith("backup-")}
    wait_for(lambda: reports() == set(codes), 30, lambda: f"status reports {reports()}, expected {codes}", every=0.2)


def one_message(cluster):
    user = cluster.add_users(1)[0]
    c = Imap(cluster.nodes[0], user)
    c.append("INBOX", message("salary"))
    c.logout()
    return user


def names_user(folder, user):
    return subprocess.run(["grep", "-rqF", user, folder]).returncode == 0


def unsaved_exports(node):
    """None of these may count as a saved key."""
    export = shlex.join([os.path.join(node.cluster.build, "mailctl"), "--socket", node.admin, "storage", "key", "export"])
    for target in ">/dev/full", ">/dev/null", ">&-", "| sleep 1", "--json >/dev/null":
        r = subprocess.run(["bash", "-o", "pipefail", "-c", f"{export} {target}"], capture_output=True, text=True)
        check(r.returncode == 1 and "saved" in r.stderr, f"export {target}: {r}")
    r = subprocess.run(["bash", "-o", "pipefail", "-c", f"(sleep 0.2; {export}) | true"], capture_output=True, text=True)
    check(r.returncode == 1 and "NOT saved" in r.stderr, f"export to a closed pipe: {r}")
    r = subprocess.run(["script", "-qec", export, "/dev/null"], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    check(r.returncode == 1 and "merlion-key-" in r.stdout and "storage key confirm" in r.stdout, f"export to a terminal: {r}")
    api = Api.with_token(node, "--role", "administrator")
    for _ in range(2):
        exported = api.call("storage key export")
        check(exported["complete"] and not exported["saved"], "an export counts as saved")
    older = exported["text"].splitlines()[2].split("-")[2]
    check(api.refused("storage key confirm", key=older).status == 409, "an older key is taken for the newest")


def buckets(t):
    node = t.cluster(nodes=1).nodes[0]
    user = node.cluster.add_users(1)[0]
    node.ctl("settings", "set", "backup.every_hours", "0")
    with s3_memory.endpoint() as url:
        node.ctl("backup", "set", "--endpoint", url, "--region", "here", "--bucket", "backup", "--access-key", "key", text="secret\n")
        refused(node, 1, "until its key is saved")
        key_save(node)
        node.ctl("backup", "run")

        node.ctl("storage", "key", "rotate")
        node.ctl("storage", "set", "--endpoint", url, "--region", "here", "--bucket", "mail", "--access-key", "key", text="secret\n")
        client = Imap(node, user)  # this message fills a pack
        client.append("INBOX", b"Subject: large\r\n\r\n" + base64.encodebytes(os.urandom(16 << 20)).replace(b"\n", b"\r\n"))
        client.logout()
        node.ctl("settings", "set", "storage.after_days", "0", "--yes")
        wait_for(lambda: ask(node, "storage", "status")["cold_bodies"], 120, "no mail moves to the bucket", every=0.2)
        status = ask(node, "storage", "status")
        check(status["old_key_packs"] == status["packs"], f"cold mail needs a key that is not saved: {status}")
    node.stop()


def new_directory(t):
    cluster = t.cluster(nodes=1)
    node, user = cluster.nodes[0], one_message(cluster)
    folder, key_file = t.folder("new"), os.path.join(cluster.dir, "storage.key")
    for words in [folder], [folder, "--keep", "14"], [folder, "--no-keys"], [folder, "--encrypt"]:
        refused(node, REFUSED, "--key-to FILE", *words)
    refused(node, USAGE, "inside the backup", folder, "--key-to", os.path.join(folder, "key"))
    refused(node, USAGE, "cannot be combined", folder, "--plain", "--key-to", key_file)
    check(not os.listdir(folder) and not os.path.exists(key_file), "a refused backup has left files")

    result = ask(node, "backup", "run", folder, "--key-to", key_file, "--drill")
    check(result["encrypted"] and result["drill"]["passed"] and key_file in str(result["notes"]), result)
    check(os.stat(key_file).st_mode & 0o777 == 0o600 and not names_user(folder, user), "the key or the backup can be read")
    wait_reports(node)
    refused(node, REFUSED, "is encrypted", folder, "--plain")
    refused(node, REFUSED, "File exists", folder, "--key-to", key_file)

    node.ctl("storage", "key", "rotate")
    node.ctl("cluster", "renew")
    wait_reports(node, KEY_PROBLEM)
    unsaved_exports(node)
    refused(node, REFUSED, "--key-to FILE", t.folder("later"))
    backup(node, folder)
    node = restored_node(cluster, folder)  # with the file from before the rotation
    check(counts(node, user) == {"INBOX": 1}, "the mail is not restored")
    key_save(node)
    check(backup(node, folder)["encrypted"] and backup(node, t.folder("later"))["encrypted"], "a restored cluster does not encrypt")
    wait_reports(node)
    node.kill()
    shutil.rmtree(node.data)
    os.remove(key_file)
    check("--key-file" in restore(cluster, node, folder, code=1), "a restore without the key does not ask for it")


def plain_directories(t):
    cluster = upgrading.previous_cluster(t, nodes=1)
    node, user = cluster.nodes[0], one_message(cluster)
    nightly, keyless, deleted = (t.folder(name) for name in ("nightly", "keyless", "deleted"))
    for words in [nightly], [keyless, "--no-keys"], [deleted]:
        backup(node, *words)
    upgrading.upgrade(cluster)
    wait_reports(node, PROBLEM)
    for folder in nightly, keyless:
        result = backup(node, folder, "--keep", "14")
        check(not result["encrypted"] and result["points"] == 2 and "--plain" in str(result["notes"]), result)
    check(not glob.glob(keyless + "/points/*/keys") and len(glob.glob(nightly + "/points/*/keys")) == 2, "keys were added or left out")

    shutil.rmtree(deleted)
    backup(node, keyless, "--plain")
    refused(node, REFUSED, "--key-to FILE", nightly, "--encrypt")
    result = backup(node, nightly, "--key-to", os.path.join(cluster.dir, "storage.key"), "--keep", "1")
    before = os.path.join(nightly, "before-encryption")
    check(result["encrypted"] and not result["points_vanished"] and before in str(result["notes"]), result)
    check(len(ask(node, "backup", "list", before)["points"]) == 2 and verify(node, before)["messages"] == 1, "plain points are lost")
    check(before in str(ask(node, "backup", "list", nightly)["notes"]), "backup list hides the plain points")
    wait_reports(node, NOTICE)

    upgrading.roll_back(cluster)
    node.ctl("storage", "key", "import", "--key-file", os.path.join(cluster.dir, "storage.key"))
    subprocess.run([os.path.join(t.build, "mailctl"), "--socket", node.admin, "storage", "key", "export"], check=True, capture_output=True)
    check(backup(node, nightly)["encrypted"] and not backup(node, keyless, "--no-keys")["encrypted"], "the previous release differs")
    upgrading.upgrade(cluster)
    upgrading.finalize(cluster)
    check("WARNING" not in str(backup(node, keyless)["notes"]), "the choice of --plain is forgotten")
    backup(node, keyless, "--encrypt")
    check("no keys for the cluster's secrets" in str(ask(node, "backup", "drill", keyless)["notes"]), "encrypting has added the keys")
    for folder in nightly, keyless:
        check(names_user(folder, user), "the plain points are gone")
        shutil.rmtree(os.path.join(folder, "before-encryption"))
        check(not names_user(folder, user), "an encrypted directory has plain data")
    wait_reports(node)
    check(counts(restored_node(cluster, nightly), user) == {"INBOX": 1}, "the mail is not restored")


def run(t):
    new_directory(t)
    buckets(t)
    plain_directories(t)
