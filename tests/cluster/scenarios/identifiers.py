"""A seeded sequence of import, delivery, backup, restore and recover: no UID, UIDL or EMAILID names two messages.

The client remembers all that it ever saw. tests/unit/store/test_store_renew.c runs many more sequences on the state alone."""
import os
import random
import re
import shutil
import subprocess

from support.cluster import check, wait_for
from support.mail import Imap, Pop3, Smtp


class History:
    def __init__(self, t, seed):
        self.dice, self.cluster = random.Random(seed), t.cluster(nodes=1)
        self.node, self.user = self.cluster.nodes[0], self.cluster.add_users(1)[0]
        self.root = t.folder(f"history-{seed}")
        self.maildir = os.path.join(self.root, "Maildir")
        self.points, self.survivors = [], []
        self.sent = self.imported = 0
        self.names, self.uidnext = {}, {}

    def maild(self, *words):
        r = subprocess.run([os.path.join(self.cluster.build, "maild"), *words, "--config", self.node.conf], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        check(r.returncode == 0, f"maild {' '.join(words)}: {r.stdout}")

    def start(self):
        self.node.start()
        wait_for(self.node.ready, 60, "the node does not serve")

    def deliver(self):
        s = Smtp(self.node, "lmtp")
        for _ in range(self.dice.randint(1, 4)):
            self.sent += 1
            s.send("sender@elsewhere.example", [self.user], b"Subject: new %d\r\n\r\ntext\r\n" % self.sent)
        s.quit()

    def import_mail(self):
        """The old server has one more message each time."""
        self.imported += 1
        for part in "cur", "new", "tmp":
            os.makedirs(os.path.join(self.maildir, part), exist_ok=True)
        with open(os.path.join(self.maildir, "dovecot-uidlist"), "w") as uidlist:
            uidlist.write(f"3 V1500000000 N{self.imported + 1}\n")
            for uid in range(1, self.imported + 1):
                with open(os.path.join(self.maildir, "cur", f"{1700000000 + uid}.M{uid}.old:2,S"), "wb") as f:
                    f.write(b"Subject: old %d\r\n\r\ntext\r\n" % uid)
                uidlist.write(f"{uid} :{1700000000 + uid}.M{uid}.old\n")
        self.node.ctl("import", self.maildir, "--user", self.user)

    def backup(self):
        self.points.append(os.path.join(self.root, f"backup-{len(self.points)}"))
        self.node.ctl("backup", "run", self.points[-1], "--plain")

    def restore(self):
        self.node.kill()
        shutil.rmtree(self.node.data)
        self.maild("restore", self.dice.choice(self.points))
        self.start()

    def fall_behind(self):
        """Keeps the disk of a node that stops here, with its last deliveries in the log alone."""
        self.deliver()
        subjects = self.look()
        self.node.kill()
        self.survivors.append((os.path.join(self.root, f"survivor-{len(self.survivors)}"), subjects))
        subprocess.run(["cp", "-a", "--sparse=always", self.node.data, self.survivors[-1][0]], check=True)
        self.start()

    def recover(self):
        disk, subjects = self.dice.choice(self.survivors)
        self.node.kill()
        shutil.rmtree(self.node.data)
        subprocess.run(["cp", "-a", "--sparse=always", disk, self.node.data], check=True)
        self.maild("recover", "--lead")
        self.start()
        check(self.look() == subjects, "the survivor lost acknowledged mail")

    def remember(self, name, subject):
        check(self.names.setdefault(name, subject) == subject, f"{name} was {self.names[name]} and is {subject}")

    def look(self):
        c, subjects = Imap(self.node, self.user), []
        box = c.select("INBOX", "EXAMINE")
        validity = box["uidvalidity"]
        check(box["uidnext"] >= self.uidnext.get(validity, 0), f"UIDNEXT goes back to {box['uidnext']}")
        self.uidnext[validity] = box["uidnext"]
        for row in c.do("UID FETCH 1:* (UID EMAILID BODY.PEEK[])") if box["exists"] else []:
            subjects.append(re.search(rb"Subject: (.*)\r", row[1])[1])
            self.remember(("UID", validity, re.search(rb"UID (\d+)", row[0])[1]), subjects[-1])
            self.remember(("EMAILID", re.search(rb"EMAILID \((\w+)\)", row[0])[1]), subjects[-1])
        c.logout()
        pop = Pop3(self.node, self.user)
        for line, subject in zip(pop.lines("UIDL").splitlines(), subjects, strict=True):
            self.remember(("UIDL", line.split()[1]), subject)
        pop.quit()
        return subjects


def run(t):
    for seed in range(1, 2 if t.quick else 6):
        h = History(t, seed)
        steps = [h.restore, h.recover, h.import_mail, h.backup] * (2 if t.quick else 6) + [h.fall_behind]
        h.dice.shuffle(steps)
        for step in [h.backup, h.import_mail, h.backup, h.fall_behind] + steps:
            step()
            h.look()
            if h.dice.random() < 0.7:
                h.deliver()
                h.look()
        t.say(f"seed {seed}: {len(h.names)} identifiers under {len(h.uidnext)} UIDVALIDITY values, each for one message")
