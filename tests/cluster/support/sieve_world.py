"""A cluster with a spam filter and a remote mail host, for scenarios that run Sieve scripts."""
import collections
import json
import re

from support.cluster import Failure, check, free_base, wait_for
from support.dkim_keys import dkim_keys, dkim_sign
from support.dns import Dns
from support.mail import Imap, Smtp
from support.rspamd import Filter
from support.signatures import publish
from support.sink import Behaviour, Sink
from support.submit import message
from support.users import HASH

DOMAIN = "example.sg"
REQUIRE = ('require ["fileinto", "mailbox", "imap4flags", "copy", "vacation", "reject", "editheader", "body", "duplicate", '
           '"envelope", "subaddress", "spamtestplus", "relational", "comparator-i;ascii-numeric", "special-use"];\n')


class World:
    """The remote host far.example refuses gone@. It signs with `keys` and has no SPF record. The spam filter gives 7.5 points to
    a subject that starts with "spam", and 0.5 to others."""

    def __init__(self, t):
        self.keys = dkim_keys()[:1]
        self.dns = Dns({"rsa._domainkey.far.example": [self.keys[0].record]})
        self.remote = Sink("far.example", keep=True, behaviour=Behaviour(rcpt=lambda a: a.startswith("gone@") and "550 5.1.1 gone"))
        spam_filter = Filter(free_base(3) + 1)
        t.cleanups += [self.dns.end, self.remote.end, spam_filter.end]
        wait_for(spam_filter.answers, 30, "the spam filter does not answer")
        self.cluster = t.cluster(settings=[f"queue.resolvers={self.dns.address}", f"filter.rspamd=127.0.0.1:{spam_filter.port}"])
        self.node = self.cluster.nodes[0]
        self.ctl = self.node.ctl
        self.ctl("domain", "add", DOMAIN)
        self.ctl("domain", "sign", DOMAIN)
        publish(self.dns, json.loads(self.ctl("domain", "dns", DOMAIN, "--json").stdout)["records"], "._domainkey.")
        self.set("check.trusted", "none")
        self.set("queue.srs", "auto")
        self.set("queue.hosts", f"far.example 127.0.0.1:{self.remote.port}")

    def set(self, name, value):
        self.ctl("settings", "set", name, value)

    def user(self, name, script=None):
        address = f"{name}@{DOMAIN}"
        self.apply([{"user": address, "hash": HASH}])
        if script:
            self.script(address, script)
        return address

    def apply(self, lines):
        self.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))

    def script(self, owner, script, role="--activate"):
        self.ctl("sieve", "put", owner, "last" if role == "--after" else "main", "-", role, text=REQUIRE + script)

    def send(self, name, *to, sender="sam@far.example", signed=False, service="smtp", node=None, **options):
        text = message(name, sender, to[0], **options)
        text = dkim_sign(text, "far.example", self.keys) if signed else text
        s = Smtp(node or self.node, service)
        try:
            s.send(sender, to, text)
        finally:
            s.quit()
        return text

    def refusal(self, *args, **options):
        try:
            self.send(*args, **options)
        except Failure as e:
            return str(e)
        raise Failure(f"{args[0]} was accepted")

    def messages(self, user, mailbox="INBOX"):
        c = Imap(self.node, user)
        _, rows = c.fetch_all(mailbox)
        c.logout()
        return [body for _, body in rows]

    def has(self, user, names, mailbox="INBOX"):
        found = [re.search(rb"^Subject: (.*)\r$", m, re.M).group(1).decode() for m in self.messages(user, mailbox)]
        check(sorted(found) == sorted(names), f"{user} has {found} in {mailbox}, not {names}")

    def shared(self, *readers):
        """{(owner, mailbox): number of messages} of all that is shared with these users, which saves a login for each owner."""
        found = collections.Counter()
        for reader in readers:
            c = Imap(self.node, reader)
            for response in c.do('LIST "" "Shared/*" RETURN (STATUS (MESSAGES))'):
                if m := re.match(rb'\* STATUS "?Shared/([^/]+)/(.*?)"? \(MESSAGES ([1-9]\d*)\)', response[0]):
                    found[m.group(1).decode(), m.group(2).decode()] = int(m.group(3))
            c.logout()
        return found

    def sent(self, recipient):
        """All that the remote address has got, once the queue is empty."""
        wait_for(lambda: not json.loads(self.ctl("queue", "list", "--json").stdout)["queue"], 60, "the queue does not drain")
        return [a for a in self.remote.arrivals if recipient in a.recipients]

    def signer(self, text):
        """The domain of the first signature, which must be valid."""
        import dkim

        def lookup(name, timeout=5):
            return "".join(self.dns.records[name.decode().rstrip(".")][0][1:]).encode()
        verifier = dkim.DKIM(text)
        check(verifier.verify(dnsfunc=lookup), f"no valid signature:\n{text[:2000].decode()}")
        return verifier.domain.decode()

    def traced(self, name, *parts):
        def shown():
            return self.ctl("trace", f"<{name}@submit>").stdout
        wait_for(lambda: all(p in shown() for p in parts), 20, lambda: f"the trace lacks one of {parts}:\n{shown()}")
