"""The IMAP side of the provider mocks (providers.py): a read-only server that accepts only well-formed commands."""
import base64
import re
import socketserver
import time

QUOTED = r'"((?:[ !#-\[\]-~]|\\["\\])*)"'

BODY_REFUSALS = {"refused": "NO The requested message could not be converted to an RFC-822 compatible format.",
                 "crash": "* BYE Connection closed. 14", "outage": "NO [UNAVAILABLE] System Error (Failure)"}
BODIES = {"no BODY": [], "nil": [b"BODY[] NIL"], "empty": [b'BODY[] ""']}
# What `oddity` of a message or a folder can be. Each lasts.
MESSAGE_ODDITIES = (*BODY_REFUSALS, *BODIES, "no UID", "no FLAGS", "no INTERNALDATE", "no X-GM-MSGID", "unknown field")
FOLDER_ODDITIES = ("refused", "no UIDVALIDITY", "no UIDNEXT")


class Refusal(Exception):
    """A reply that ends the command. One that starts with "* BYE" also ends the connection."""


def utf7(name):
    def encode(found):
        return "&" + base64.b64encode(found[0].encode("utf-16-be"), b"+,").decode().rstrip("=") + "-"
    return re.sub("[^ -~]+", encode, name.replace("&", "&-"))


class Session(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def say(self, line):
        self.wfile.write(line.encode() + b"\r\n")

    def handle(self):
        self.provider, self.account, self.token, self.folder = self.server.provider, None, None, None
        try:
            self.say("* OK " + self.provider.greeting)
            for line in self.rfile:
                tag, _, command = line.decode("latin-1").partition(" ")
                try:
                    self.run(command)
                    self.say(f"{tag} OK Success")
                except Refusal as refusal:
                    if str(refusal).startswith("* BYE"):
                        return self.say(str(refusal))
                    self.say(f"{tag} {refusal}")
        except ConnectionError:
            pass

    def violate(self, what):
        self.provider.violations.append(what)
        raise Refusal("BAD Command Argument Error. 11")

    def run(self, command):
        if command == "LOGOUT\r\n":
            raise Refusal("* BYE signing off")
        if command == "CAPABILITY\r\n":
            return self.say("* CAPABILITY IMAP4rev1 SASL-IR AUTH=PLAIN AUTH=XOAUTH2 NAMESPACE " + self.provider.capabilities)
        commands = {r"AUTHENTICATE (XOAUTH2|PLAIN)(?: (\S+))?": self.authenticate}
        if self.account:
            self.provider.before_command(self, command)
            commands = {"NAMESPACE": lambda: self.say('* NAMESPACE (("" "/")) NIL NIL'),
                        r'(LIST|LSUB) "" "\*"( RETURN \(SPECIAL-USE\))?': self.list,
                        "EXAMINE " + QUOTED: self.examine,
                        r"UID FETCH ([1-9][\d:,*]*) \(([^()]+)\)": self.fetch}
        for pattern, handler in commands.items():
            if found := re.fullmatch(pattern + "\r\n", command):
                return handler(*found.groups())
        self.violate(command)

    def authenticate(self, mechanism, response):
        if not response:
            self.say("+ ")
            response = self.rfile.readline().strip()
        if mechanism == "PLAIN":
            raise Refusal(self.provider.login_failure)
        found = re.fullmatch("user=([^\1]+)\1auth=Bearer ([^\1 ]+)\1\1", base64.b64decode(response, validate=True).decode())
        if not found:
            self.violate("malformed XOAUTH2 response")
        self.account, self.token = self.provider.login(self, *found.groups())

    def list(self, verb, extended):
        if extended and "SPECIAL-USE" not in self.provider.capabilities:
            self.violate("LIST-EXTENDED was not offered")
        for name, folder in self.provider.visible(self).items():
            self.say(f'* {verb} ({folder.attributes}) "/" "{utf7(name)}"')

    def examine(self, name):
        self.folder = {utf7(key): folder for key, folder in self.provider.visible(self).items()}.get(name)
        if not self.folder or "\\Noselect" in self.folder.attributes:
            self.folder = None
            raise Refusal("NO [NONEXISTENT] Unknown Mailbox")
        if self.folder.oddity == "refused":
            raise Refusal(f"NO [SERVERBUG] Cannot open {name}")
        self.listed = dict(self.folder.messages)
        self.say(f"* {len(self.listed)} EXISTS")
        for code, value in ("UIDVALIDITY", self.folder.validity), ("UIDNEXT", self.folder.next):
            self.say("* OK [X-NEW (a)] x" if self.folder.oddity == "no " + code else f"* OK [{code} {value}] x")

    def fetch(self, uids, items):
        items = items.split()
        known = {"UID", "FLAGS", "INTERNALDATE", "RFC822.SIZE", "ENVELOPE", "BODY.PEEK[]", *self.provider.items}
        if not self.folder or not set(items) <= known:
            self.violate(f"FETCH {items}")
        ranges = [[int(n) for n in part.split(":")] for part in uids.replace("*", str(max(self.listed, default=1))).split(",")]
        for number, (uid, message) in enumerate(self.listed.items(), 1):
            if any(min(r) <= uid <= max(r) for r in ranges):
                values = {"X-GM-MSGID": message.id, "FLAGS": f"({' '.join(sorted(message.flags))})", "RFC822.SIZE": len(message.text),
                          "INTERNALDATE": time.strftime('"%d-%b-%Y %H:%M:%S +0000"', time.gmtime(message.time)),
                          "ENVELOPE": f'(NIL "{message.subject}" ((NIL NIL "pat" "far.example")){" NIL" * 6} "<{message.id}@far>")'}
                parts = [f"{item} {value}".encode() for item, value in values.items() if item in items and message.oddity != "no " + item]
                parts += [b'X-NEW (a ("b" {1}\r\nc) NIL)'] * (message.oddity == "unknown field")
                if "BODY.PEEK[]" in items:
                    parts += self.body(uid, message)
                parts += [b"UID %d" % uid] * (message.oddity != "no UID")
                self.wfile.write(b"* %d FETCH (%s)\r\n" % (number, b" ".join(parts)))
        if "FLAGS" in items and any(message.oddity == "no UID" for message in self.listed.values()):
            raise Refusal("NO Some messages could not be FETCHed (Failure)")

    def body(self, uid, message):
        if message.oddity == "drop":
            raise ConnectionError
        if message.oddity == "outage with BYE":
            raise Refusal("* BYE System Error")
        if message.oddity in BODY_REFUSALS:
            raise Refusal(BODY_REFUSALS[message.oddity])
        if message.oddity in BODIES:
            return BODIES[message.oddity]
        text = self.provider.download(self, uid, message)
        return [b"BODY[] {%d}\r\n%s" % (len(text), text)]


class ImapServer(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Session)
