"""Webmail in a browser, behind HAProxy.

    w = Webmail(t, nodes=3)              # the users ANN, BOB and CAROL; HAProxy uses the first node that runs
    w.deliver(message("Lunch", "At noon?"))
    page = w.sign_in()                   # a support.web.Page, which shows Ann's mail
    page.audit("inbox")                  # axe-core, and screenshots if MERLION_SCREENSHOTS names a directory
    w.kill_serving()
    w.jmap(BOB).call("Email/query")
"""
import email.message
import email.policy
import email.utils

from support.cluster import PASSWORD
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap, Smtp
from support.smtp import send
from support.web import Balancer, Page, origin

DOMAIN = "example.sg"
ANN, BOB, CAROL = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "carol"))
NAMES = {ANN: "Ann Tan", BOB: "Bob Lim", CAROL: "Carol Ng"}
STRANGER = "dave@example.com"


def message(subject, text="Hello.", html=None, sender=f"Dave Lee <{STRANGER}>", to=ANN, **fields):
    """An EmailMessage. Further header fields are given as In_Reply_To="..."."""
    m = email.message.EmailMessage(email.policy.SMTP)
    defaults = {"From": sender, "To": to, "Subject": subject, "Date": email.utils.formatdate(),
                "Message_ID": email.utils.make_msgid(domain="example.com")}
    for name, value in {**defaults, **fields}.items():
        m[name.replace("_", "-")] = value
    m.set_content(text)
    if html:
        m.add_alternative(html, subtype="html")
    return m


class Webmail:
    def __init__(self, t, nodes=1, settings=(), records=None, env=None, engine=Page):
        """records: for the nodes' resolver, as support.dns.Dns takes them. engine: Chromium, or a class of support.engines."""
        self.dns = Dns(records or {})
        t.cleanups.append(self.dns.end)
        self.cluster = t.cluster(nodes=nodes, settings=[f"queue.resolvers={self.dns.address}", *settings], env=env)
        self.ctl("domain", "add", DOMAIN)
        for user, name in NAMES.items():
            self.ctl("user", "add", user, "--name", name, "--password-stdin", text=PASSWORD + "\n")
        self.origin = origin(Balancer(t, self.cluster.nodes, "webmail"), "webmail")
        self.page = engine(t, self.cluster)
        if engine is Page:
            self.page.ask("Emulation.setTimezoneOverride", timezoneId="Asia/Singapore")

    @property
    def node(self):
        """The node that serves the browser."""
        return next(n for n in self.cluster.nodes if n.pid())

    def ctl(self, *words, **options):
        return self.node.ctl(*words, **options)

    def jmap(self, user=ANN):
        return Jmap(self.node, user)

    def deliver(self, mail, to=ANN, sender=STRANGER):
        """By SMTP. mail: bytes with CRLF, or an EmailMessage."""
        send(Smtp(self.node), sender, [to], bytes(mail))

    def append(self, mails, mailbox="INBOX", user=ANN):
        """By IMAP, so without checks and added header fields."""
        imap = Imap(self.node, user)
        for mail in mails:
            imap.append(mailbox, bytes(mail))
        imap.logout()

    def sign_in(self, user=ANN, password=PASSWORD):
        page = self.page
        page.open(f"{self.origin}/mail/")
        page.fill("Email address", user)
        page.fill("Password", password)
        page.click("button", "Sign in")
        page.until("!document.querySelector('main.entry')", "the sign-in page remains")
        return page

    def kill_serving(self):
        """Returns the node that it has killed."""
        node = self.node
        node.kill()
        return node
