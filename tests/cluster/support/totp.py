"""An authenticator app, and the enrollment of a user's second factor."""
import json
import re
import subprocess
import time
import urllib.parse

from support.cluster import check

SECRETS = set()  # everything that must stay out of logs, audit records and files


class App:
    """An authenticator app that has scanned a URI. Codes are made when they are needed, so a slow test does not outlast them."""

    def __init__(self, uri):
        self.secret = urllib.parse.parse_qs(urllib.parse.urlsplit(uri).query)["secret"][0]
        self.recovery = []
        SECRETS.add(self.secret)

    def code(self, ahead_s):
        self.last = subprocess.run(["oathtool", "--totp", "--base32", f"--now=@{int(time.time()) + ahead_s}", self.secret],
                                   check=True, capture_output=True, text=True).stdout.strip()
        SECRETS.add(self.last)
        return self.last

    def current(self):
        return self.code(0)

    def next(self):
        """Valid already, and not used up by current()."""
        return self.code(30)

    def wrong(self):
        return self.code(3600)

    def keep(self, output):
        self.recovery = re.findall(r"\b[A-Z2-7]{4}(?:-[A-Z2-7]{4}){3}\b", output)
        check(len(set(self.recovery)) == 10, output)
        SECRETS.update(self.recovery + [code.replace("-", "") for code in self.recovery])


def totp(node, verb, *words, status=0):
    r = node.ctl("user", "totp", verb, *words, "--json", ok=False)
    check(r.returncode == status, f"totp {verb} {words} on {node.name}: {r.returncode} instead of {status}: {r.stdout}{r.stderr}")
    return json.loads(r.stdout or r.stderr)


def enrolled(node, user):
    app = App(totp(node, "enroll", user)["uri"])
    app.keep(json.dumps(totp(node, "confirm", user, app.current())))
    return app


def login_code(node, user):
    """A code for one login of a user, such as a role holder, whose second factor the test does not care about. It enrolls the user
    if necessary, so that mail clients then need an app password."""
    if totp(node, "show", user)["enabled"]:
        return totp(node, "recovery-codes", user, "--yes")["recovery_codes"][0]["code"]
    return enrolled(node, user).recovery[0]
