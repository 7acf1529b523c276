"""mailctl's Sieve commands, and what they set up acting on mail: the order of scripts, vacation and forward beside a user's script,
include, notify, the forwarding policy, apply and export, import from Dovecot's files, and restore."""
import datetime
import json
import os
import pathlib
import re
import subprocess

from support.api import Api
from support.checks import equal
from support.cluster import PASSWORD, check, wait_for
from support.sieve_world import DOMAIN, World
from support.submit import message

FAILED, USAGE, NOT_FOUND, REFUSED = 1, 2, 3, 5
REQUIRE = 'require ["fileinto", "copy", "mailbox", "include", "enotify", "variables", "editheader", "vacation"];\n'


class Admin(World):
    def __init__(self, t):
        super().__init__(t)
        self.dir = pathlib.Path(t.folder("files"))
        self.dir.mkdir(exist_ok=True)
        self.mailctl = os.path.join(t.build, "mailctl")

    def raw(self, *words, data=b"", code=0, socket=None):
        r = subprocess.run([self.mailctl, "--socket", socket or self.node.admin, *words], input=data, capture_output=True, cwd=self.dir,
                           timeout=120)
        check(r.returncode == code, f"mailctl {words}: status {r.returncode}: {r.stdout[:1000]} {r.stderr}")
        return r

    def json(self, *words, **options):
        return json.loads(self.raw(*words, "--json", **options).stdout)

    def fails(self, code, text, *words, **options):
        said = self.raw(*words, code=code, **options).stderr.decode()
        check(text in said, f"mailctl {words} does not say {text!r}: {said}")

    def put(self, owner, name, text, *options):
        return self.raw("sieve", "put", owner, name, "-", *options, data=(REQUIRE + text).encode()).stdout.decode()

    def roles(self, owner):
        return {row["name"]: row["role"] for row in self.json("sieve", "list", owner)["scripts"]}


def without_a_node(w):
    (w.dir / "main.sieve").write_text(REQUIRE + '# rule:[Lists]\nfileinto :copy "Lists";\ninclude "part";\n', encoding="utf-16")
    (w.dir / "part.sieve").write_text(REQUIRE + 'vacation "Away";\n')
    (w.dir / "bad.sieve").write_text("keep;\r\n  kepp;\r\n")
    (w.dir / "message.eml").write_bytes(message("hello", "sam@far.example", "ann@example.org").replace(b"\r", b""))
    w.raw("sieve", "check", "main.sieve", socket="none")
    w.fails(USAGE, "bad.sieve:2:3: ", "sieve", "check", "bad.sieve", socket="none")
    w.fails(USAGE, "CR alone", "sieve", "check", "-", data=b"# Comment\rdiscard;\r", socket="none")
    w.fails(NOT_FOUND, "missing.sieve", "sieve", "check", "missing.sieve", socket="none")
    w.fails(USAGE, "not a mail message", "sieve", "test", "main.sieve", "bad.sieve", socket="none")
    actions = w.json("sieve", "test", "main.sieve", "message.eml", socket="none")["actions"]
    equal([(a["action"], a["line"], a["not_sent"]) for a in actions], [("fileinto", 3, None), ("vacation", 2, None), ("keep", None, None)])
    shown = w.raw("sieve", "test", "main.sieve", "message.eml", "--from", "", socket="none").stdout.decode()
    check('rule "Lists"' in shown and "not sent" in shown, shown)
    w.fails(FAILED, "runtime error", "sieve", "test", "main.sieve", "message.eml", "--personal", "nowhere", socket="none")


def scripts(w):
    ida = w.user("ida")
    large = "\ufeffkeep;\r\n".encode() + '# "é\\\t€\x01😀"\n'.encode() * 60000
    large += b" " * ((1 << 20) - len(large))
    w.raw("sieve", "put", ida, "large", "-", "--activate", data=large)
    equal(w.raw("sieve", "get", ida, socket=w.cluster.nodes[1].admin).stdout, large)
    w.fails(USAGE, "larger than 1 MiB", "sieve", "put", ida, "large", "-", data=large + b" ")
    check(b"not valid UTF-8" in w.raw("sieve", "put", ida, "cafe\u0301", "-", data=b"# \xe9\n").stderr, "no warning about Latin-1")
    equal(w.json("sieve", "get", ida, "caf\u00e9")["base64"], "IyDpCg==")
    doomed = b'require ["fileinto", "reject"];\nfileinto "Archive"; fileinto "Nowhere";\nreject "no";'
    for words, lines in (("check",), ["3"]), (("put", ida, "empty"), ["3", "2"]):
        notes = json.loads(w.raw("sieve", *words, "-", "--json", data=doomed).stdout)["notes"]
        equal(re.findall(r"Warning: line (\d)", "".join(notes)), lines)
    w.raw("sieve", "put", ida, "empty", "-")
    equal(w.json("sieve", "get", ida, "empty")["text"], "")
    w.fails(USAGE, "bad.sieve:2:3: ", "sieve", "put", ida, "large", "bad.sieve")
    w.fails(USAGE, "--before or --after", "sieve", "activate", "cluster", "any")
    w.fails(USAGE, "domain or the cluster", "sieve", "activate", ida, "empty", "--before")
    w.fails(NOT_FOUND, "no such domain", "sieve", "list", "ida")
    w.fails(REFUSED, "--force", "sieve", "delete", ida, "large")
    w.raw("sieve", "activate", ida, "empty")
    equal(w.roles(ida), {"large": "none", "caf\u00e9": "none", "empty": "active"})
    w.raw("sieve", "deactivate", ida)
    w.raw("sieve", "delete", ida, "empty")
    equal(w.roles(ida), {"large": "none", "caf\u00e9": "none"})


def order(w):
    oli = w.user("oli")
    steps = [("cluster", "--before"), (DOMAIN, "--before"), (oli, "--activate"), (DOMAIN, "--after"), ("cluster", "--after")]
    includes = 'include "personal"; include :global "global";'
    for i, (owner, role) in enumerate(steps):
        said = w.put(owner, f"step{i}", f'addheader :last "X-Step" "{i}";' + (includes if owner == oli else ""), role)
        equal("does not exist yet" in said, owner == oli)
    w.put(oli, "personal", 'addheader :last "X-Step" "personal"; if header :is "subject" "stop" { fileinto "Archive"; }')
    w.put("cluster", "global", 'addheader :last "X-Step" "global";')
    w.send("all", oli)
    w.send("stop", oli)
    for mailbox, expected in ("INBOX", "0 1 2 personal global 3 4"), ("Archive", "0 1 2 personal"):
        text, = w.messages(oli, mailbox)
        equal(" ".join(line[8:] for line in text.decode().splitlines() if line.startswith("X-Step: ")), expected)
    for role in "--before", "--after":
        w.raw("sieve", "deactivate", "cluster", role)
    for owner in "cluster", oli:
        w.put(owner, "unused", "keep;")
        equal(b"includes it" in w.raw("sieve", "delete", owner, "unused").stdout, owner == "cluster")


def vacation_and_forward(w):
    ann, bob = w.user("ann"), w.user("bob")
    today = datetime.datetime.now(datetime.timezone.utc).date()
    later = str(today + datetime.timedelta(days=5))
    w.put(ann, "rules", 'fileinto "Archive"; vacation "From the script";', "--activate")
    w.fails(USAGE, "--text or --file", "user", "vacation", ann, "--until", later)
    w.fails(USAGE, "in the past", "user", "vacation", ann, "--text", "x", "--until", "2020-01-01")
    w.fails(NOT_FOUND, "no such user or alias", "user", "forward", ann, f"nobody@{DOMAIN}")
    text = 'Back "soon" ${x} \\ in Zürich.\r\n'
    shown = w.json("user", "vacation", ann, "--file", "-", "--subject", "Holiday", "--from", later, data=text.encode("utf-16"))
    equal((shown["state"], shown["text"]), ("scheduled", text))
    w.send("early", ann, sender="early@far.example")
    equal(w.json("user", "vacation", ann, "--from", "none", "--until", later)["state"], "on")
    w.raw("user", "forward", ann, bob, "copy@far.example", "--keep")
    w.send("both", ann, sender="both@far.example")
    w.raw("user", "forward", ann, bob)
    w.send("only", ann, sender="both@far.example")
    w.has(ann, ["early", "both"], "Archive")
    w.has(ann, [])
    w.has(bob, ["both", "only"])
    equal([b"From the script" in a.data for a in w.sent("early@far.example")], [True])
    equal([b"Subject: Holiday" in a.data for a in w.sent("both@far.example")], [True])
    equal(len(w.sent("copy@far.example")), 1)
    shown = w.json("user", "show", ann)
    equal((shown["script"], shown["vacation"], shown["forward"]), ("rules", "on", [bob]))
    check(f"The mail of {ann} is no longer forwarded" in w.ctl("user", "remove", bob, "--yes").stdout, "no warning about the forward")
    w.raw("user", "forward", ann, "copy@far.example", "--keep")
    wait_for(lambda: f"user vacation {ann}" in w.ctl("audit").stdout, 20, "the vacation is not audited")
    check("Holiday" not in w.ctl("audit").stdout and "soon" not in w.ctl("audit").stdout, "the audit log has the reply")


def policy(w):
    eve, ida = w.user("eve"), f"ida@{DOMAIN}"
    w.put(eve, "main", f'redirect :copy "{ida}";\ninclude "hidden";', "--activate")
    w.put(eve, "hidden", 'notify :message "New mail" "mailto:phone@far.example";\nredirect :copy "thief@far.example";\n'
                         'if size :over 1G { redirect "${a}"; }')
    w.put(eve, "unused", 'redirect "unused@far.example";')
    w.send("allowed", eve)
    w.set("sieve.redirect", "local")
    w.send("forbidden", eve)
    w.send("operator", f"ann@{DOMAIN}")
    w.has(eve, ["allowed", "forbidden"])
    equal([b"Subject: New mail" in a.data for a in w.sent("phone@far.example")], [True])
    equal((len(w.sent("thief@far.example")), len(w.sent("copy@far.example"))), (1, 2))
    rows = w.json("sieve", "forwards", "--outside")["forwards"]
    equal([(r["action"], r["target"], r["scope"], r["blocked"], r["script"]) for r in rows],
          [("forward", "copy@far.example", "outside", False, None), ("notify", "phone@far.example", "outside", True, "hidden"),
           ("redirect", "thief@far.example", "outside", True, "hidden"), ("redirect", "${a}", "variable", False, "hidden")])
    equal(w.json("sieve", "forwards", eve)["forwards"][0]["scope"], "local")


def sieve_lines(w):
    return [line for line in w.raw("export").stdout.split(b"\n") if line.startswith((b'{"script"', b'{"vacation"', b'{"forward"'))]


def apply_and_export(w):
    before, exported = sieve_lines(w), w.raw("export").stdout
    equal(w.json("apply", "-", "--prune", "--yes", data=exported)["changes"], [])
    w.raw("sieve", "delete", f"ida@{DOMAIN}", "large")
    w.raw("user", "vacation", f"ann@{DOMAIN}", "--off")
    w.raw("user", "forward", f"ann@{DOMAIN}", "--off")
    equal(w.json("apply", "-", data=exported, code=1)["made"], 2)
    equal(w.json("apply", "-", "--restore-access", data=exported)["made"], 1)
    equal(sieve_lines(w), before)
    pruned = w.json("apply", "-", "--prune", "--dry-run", data=b"\n".join(x for x in exported.split(b"\n") if x not in before))["changes"]
    check(len(pruned) == 6 and not any("script" in line and "@" in line for line in pruned), f"--prune would do: {pruned}")


def restore(w):
    ann, backup = f"ann@{DOMAIN}", str(w.dir / "backup")
    before = sorted(sieve_lines(w))
    w.raw("backup", "run", backup, "--plain")
    w.raw("user", "remove", ann, "--yes")
    w.raw("backup", "restore", backup, "--user", ann, "--into-new-account")
    equal(sorted(sieve_lines(w)), before)
    w.send("restored", ann)
    w.has(ann, ["early", "both", "operator", "restored"], "Archive")


def set_by_user(w):
    """A forward or reply that the user set has only the privileges of the user's script."""
    una, backup = w.user("una"), str(w.dir / "own-backup")
    api = Api(w.node, strict=True)
    api.login(una, PASSWORD)
    w.set("sieve.redirect", "any")

    def set_by():
        return [w.json("user", verb, una)["set_by"] for verb in ("forward", "vacation")]

    def sends(name):
        """How many forwards and replies a new message causes."""
        before = len(w.sent("own@far.example"))
        w.send(name, una, sender=f"{name}@far.example")
        return len(w.sent("own@far.example")) - before, len(w.sent(f"{name}@far.example"))

    equal(set_by(), [None, None])
    five = ["own@far.example"] + [f"own{i}@far.example" for i in range(4)]
    check("at most 4 targets" in api.refused("user forward", address=una, targets=five).detail, "the limit on targets")
    w.set("sieve.max_redirects", "5")
    api.call("user forward", address=una, targets=five)
    equal((sends("five"), len(w.sent(five[4]))), ((1, 0), 1))
    w.set("sieve.max_redirects", "4")
    equal(api.call("user forward", address=una, targets=five[:4])["set_by"], "user")
    equal(api.call("user vacation", address=una, text="Away")["set_by"], "user")
    equal(sends("free"), (1, 1))
    w.set("sieve.redirect", "local")
    equal(sends("restricted"), (0, 1))
    equal([row["blocked"] for row in w.json("sieve", "forwards", una)["forwards"]], [True] * 4)
    w.set("sieve.redirect", "any")
    w.raw("user", "lock", una, "--only-sending")
    equal(sends("suspended"), (0, 0))
    w.raw("user", "lock", una)
    equal(sends("locked"), (0, 0))
    w.raw("user", "unlock", una)
    w.has(una, ["restricted", "suspended", "locked"])

    equal(w.json("user", "vacation", una, "--interval", "1d")["set_by"], "user")
    exported = w.raw("export").stdout
    equal(w.json("apply", "-", data=exported)["changes"], [])
    w.raw("user", "forward", una, *five)
    w.raw("user", "vacation", una, "--text", "Has left")
    equal(set_by(), ["operator", "operator"])
    w.raw("user", "lock", una)
    equal(sends("staff"), (1, 1))
    w.raw("user", "unlock", una)
    equal((w.json("apply", "-", data=exported)["made"], set_by()), (2, ["user", "user"]))
    w.raw("backup", "run", backup, "--plain")
    w.raw("user", "remove", una, "--yes")
    w.raw("backup", "restore", backup, "--user", una, "--into-new-account")
    equal(set_by(), ["user", "user"])


def migration(w):
    max_, home = w.user("max"), w.dir / "vmail" / "max"
    for directory in "Maildir/cur", "sieve":
        (home / directory).mkdir(parents=True)
    (home / "sieve/roundcube.sieve").write_text(REQUIRE + 'fileinto "Archive";')
    (home / "sieve/old.sieve").write_text("keep;")
    (home / "sieve/pipe.sieve").write_text('require "vnd.dovecot.pipe";')
    (home / ".dovecot.sieve").symlink_to("sieve/roundcube.sieve")

    def run(*options, code=FAILED):
        return w.json("import", "vmail/%n/Maildir", "--user", max_, *options, code=code)
    equal((run("--dry-run")["users"][0]["scripts"], w.roles(max_)), (2, {}))
    left, = run()["skipped"]
    check(left["origin"].endswith("pipe.sieve") and "vnd.dovecot.pipe" in left["reason"], f"{left}")
    equal(w.roles(max_), {"roundcube": "active", "old": "none"})
    w.send("migrated", max_)
    w.has(max_, ["migrated"], "Archive")
    (home / "sieve/pipe.sieve").unlink()
    w.raw("sieve", "put", max_, "old", "-", "--activate", data=b"stop;")
    again = run("--sieve", "vmail/%n", code=0)
    check(again["users"][0]["scripts"] == 0 and "differs" in str(again["notes"]), f"{again}")
    equal(w.raw("sieve", "get", max_).stdout, b"stop;")
    (w.dir / "empty").mkdir()
    none = run("--sieve", "empty", code=0)
    check("no Sieve scripts found" in str(none["notes"]), f"{none}")


def paging(w):
    """More rows than one answer holds."""
    name, users = "n" * 500, [f"p{i}@{DOMAIN}" for i in range(8)]
    text = "".join(f'if size :over 1G {{ redirect "r{i}@far.example"; }}' for i in range(250))
    lines = [{"user": user} for user in users]
    lines += [{"script": f"{name}{i}", "owner": user, "role": "none" if i else "active", "text": "" if i else text}
              for user in users for i in range(40)]
    w.raw("apply", "-", data="\n".join(map(json.dumps, lines)).encode())
    equal(sum(row["owner"] in users for row in w.json("sieve", "list")["scripts"]), 8 * 40)
    scopes = [row["scope"] for row in w.json("sieve", "forwards")["forwards"] if row["owner"] in users]
    equal(scopes, (["outside"] * 200 + ["unknown"]) * 8)


def run(t):
    w = Admin(t)
    for part in (without_a_node, scripts, order, vacation_and_forward, policy, apply_and_export, restore, set_by_user, migration, paging):
        part(w)
        t.say(part.__name__)
