"""One node with mail and a backup bucket, and what an operator does with its backups."""
import csv
import json
import os
import shutil
import subprocess

from support.cluster import check, wait_for
from support.s3_mail import Mail

INCOMPLETE, TAMPERED = 3, 4  # exit statuses of maild restore


class Backups:
    def __init__(self, t, bucket, env=None, settings=()):
        self.t, self.bucket = t, bucket
        self.cluster = t.cluster(nodes=1, env=env, settings=["limits.password_cost=1", *settings])
        self.node = self.cluster.nodes[0]
        self.ann, self.bob = self.cluster.add_users(2)
        self.mail, self.key_file = Mail(), os.path.join(self.cluster.dir, "storage.key")
        self.set("backup.every_hours", "0")
        self.node.ctl("backup", "set", *bucket.options(), text=bucket.secret_key)
        with open(self.key_file, "w") as f:
            f.write(self.node.ctl("storage", "key", "export").stdout)

    def set(self, name, value):
        self.node.ctl("settings", "set", name, value, "--yes")

    def deliver(self, user, count, size):
        for _ in range(count):
            self.mail.deliver([self.node], user, size)

    def ask(self, *words, code=0):
        """code None: any exit status."""
        r = self.node.ctl("--json", *words, ok=False)
        check(code in (None, r.returncode) and r.stdout.startswith("{"), f"mailctl {words}: {r.returncode} {r.stdout}{r.stderr}")
        return json.loads(r.stdout)

    def wait_code(self, code, present=True):
        wait_for(lambda: (code in self.ask("status", code=None)["codes"]) == present, 60,
                 lambda: f"{code}: {self.ask('status', code=None)['problems']}", every=0.1)

    def restore(self, *words, code=0, source=None):
        """The node loses its data, and is restored from the bucket or from `source`. Returns the output."""
        if self.node.pid():
            self.node.kill()
        shutil.rmtree(self.node.data, ignore_errors=True)
        r = subprocess.run([os.path.join(self.t.build, "maild"), "restore", "--config", self.node.conf, "--key-file", self.key_file,
                            *(source or self.bucket.options()), *words], input=self.bucket.secret_key, text=True, env=self.cluster.env,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        check(r.returncode == code, f"maild restore {words}: {r.returncode} {r.stdout}")
        if code in (0, INCOMPLETE, TAMPERED):
            self.node.start()
            wait_for(self.node.ready, 120, "the restored node does not serve")
        return r.stdout


def losses(path):
    with open(path, newline="") as f:
        return list(csv.DictReader(f))
