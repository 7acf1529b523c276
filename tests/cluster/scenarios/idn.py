"""Internationalized names: how they are shown, that every spelling is accepted, and when mail needs SMTPUTF8."""
import contextlib
import json
import re

from support.api import Api, Problem
from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns
from support.idn_names import ASCII, DOMAIN, READABLE, encoded, nfd
from support.mail import Imap, Pop3, Refused, Smtp
from support.mailctl import ask
from support.managesieve import ManageSieve
from support.sink import Sink
from support.smtp import send
from support.submit import Submit

USER, EVA = f"jürgen@{ASCII}", f"eva@{ASCII}"


def spellings(local):
    """local: with its "@", or empty for the domain alone. The stored spelling comes first."""
    return list(dict.fromkeys(a + b for a in (local, nfd(local)) for b in (ASCII, DOMAIN, nfd(DOMAIN))))


def shown(node):
    node.ctl("alias", "add", f"info@{DOMAIN}", EVA)
    for words in ("domain", "list"), ("user", "list"), ("alias", "list"), ("user", "show", EVA), ("user", "show", f"nobody@{ASCII}"):
        r = node.ctl(*words, ok=False)
        check(DOMAIN in r.stdout + r.stderr and ASCII not in r.stdout + r.stderr, f"{words}: {r.stdout}{r.stderr}")
    for words in ("--json", "user", "list"), ("export",), ("domain", "dns", DOMAIN):
        text = node.ctl(*words).stdout
        check(ASCII in text and DOMAIN not in text, f"{words}: {text}")
    for text, expected in READABLE.items():
        node.ctl("user", "name", EVA, text)
        found = re.search(r"^NAME +(.*)$", node.ctl("user", "show", EVA).stdout, re.M)[1]
        check(found == expected, f"{text} is shown as {found!r}, not as {expected!r}")


def operations(node):
    """Each read of the API that takes a user or a domain gives the same answer for all spellings."""
    api, answered = Api.with_token(node, "--role", "administrator"), 0

    def answer(name, args):
        try:
            result = api.call(name, **args)
            return len(result) if name == "user download" else result  # the archive has the current time
        except Problem as problem:
            return problem.code

    for name, (method, path, operation) in api.operations().items():
        parameters = operation.get("parameters", [])
        required = {p["name"] for p in parameters if p.get("required")}
        if method != "GET" or name in ("domain check", "domain reports"):  # these two ask DNS and scan mail
            continue
        for key in (p["name"] for p in parameters if required <= {p["name"]}):
            is_domain = key == "domain" or (key == "name" and path.startswith("/domains/"))
            if is_domain or key in ("address", "user", "owner", "scope", "for", "who", "sender", "recipient"):
                answers = [answer(name, {key: spelling}) for spelling in spellings("" if is_domain else "jürgen@")]
                check(all(a == answers[0] for a in answers), f"{name}, {key}: {answers}")
                answered += not isinstance(answers[0], str)
    check(answered >= 25, f"only {answered} operations have answered")


def changes(node):
    typed, other = nfd(f"jürgen@{DOMAIN}"), nfd(f"zoë@{DOMAIN}")
    check(node.ctl("user", "add", f"jürgen@{DOMAIN}", "--password-stdin", text=PASSWORD, ok=False).returncode, "the user exists twice")
    lines = [{"user": other, "password": PASSWORD}, {"alias": nfd(f"büro@{DOMAIN}"), "targets": [f"zoë@{DOMAIN}", typed]},
             {"share": other, "members": {typed: "read"}}, {"setting": "logins.domain", "value": nfd(DOMAIN)}]
    file = "".join(json.dumps(line) + "\n" for line in lines)
    node.ctl("apply", "-", text=file)
    again = node.ctl("--json", "apply", "-", "--dry-run", text=file).stdout
    check(not json.loads(again)["changes"], f"the same file changes something again: {again}")
    node.ctl("user", "import", "-", text=f"user,name\n{other},Zoë\n")
    node.ctl("user", "rename", other, nfd(f"chloë@{DOMAIN}"))
    users = {user["address"]: user["name"] for user in ask(node, "user", "list")["users"]}
    check(set(users) == {EVA, USER, f"chloë@{ASCII}"} and users[f"chloë@{ASCII}"] == "Zoë", users)
    node.ctl("alias", "add", f"büro@{DOMAIN}", nfd("rené@far.example"))
    targets = ask(node, "alias", "remove", nfd(f"büro@{DOMAIN}"), "rené@far.example", typed)["targets"]
    check(len(targets) == 1, targets)
    for name, value, stored in (("postmaster", typed, USER), ("journal.of", f"{typed} {DOMAIN}", f"{USER} {ASCII}"),
                                ("clients.server", f"mail.{DOMAIN}", f"mail.{ASCII}"),
                                ("queue.routes", "müller.example hold=yes", "xn--mller-kva.example hold=yes")):
        node.ctl("settings", "set", name, value)
        found = ask(node, "settings", "get", name)["value"]
        check(found == stored, f"{name} is {found!r}")


def protocols(node):
    eva = Imap(node, EVA)
    eva.do("ENABLE UTF8=ACCEPT")
    for name in spellings("jürgen@"):
        for service in "smtp", "lmtp":
            smtp = Smtp(node, service)
            smtp.send("a@far.example", [name.replace("@", "+x@")], b"From: a@far.example\r\n\r\ntext\r\n")
            smtp.quit()
        send(Submit(node, name), name, [EVA], f"From: <{name}>\r\n\r\ntext\r\n".encode())
        Pop3(node, name).quit()
        ManageSieve(node, name, node.cluster.tls).close()
        Api(node).login(name, PASSWORD)
        for command, listed in ((f'SETACL INBOX "{name}" lr', True), (f'DELETEACL INBOX "{name}"', False)):
            eva.do(command)
            acl = eva.do("GETACL INBOX")
            check(("rgen@" in str(acl)) == listed, f"after {command}: {acl}")
        page = Api(node).request("GET", "/mail/config-v1.1.xml?emailaddress=" + "".join(f"%{b:02X}" for b in name.encode()))
        check(page.status == 200, f"autoconfiguration for {name}: {page.status}")
    imap = Imap(node)
    imap.do("LOGIN {} {}", nfd("Jürgen").encode(), PASSWORD.encode())  # with logins.domain
    found = imap.status("INBOX")["MESSAGES"]
    check(found == 2 * len(spellings("jürgen@")), f"{found} messages")
    with contextlib.suppress(Refused), contextlib.closing(Smtp(node, "smtp")) as smtp:
        smtp.send("traced@far.example", [f"nobody@{nfd(DOMAIN)}"], b"From: a@far.example\r\n\r\ntext\r\n")
    for term in DOMAIN, f"nobody@{ASCII}":
        wait_for(lambda: "refused" in node.ctl("trace", term, "traced@far.example").stdout, 30, f"trace {term} misses the refusal")


def sender_entries(node):
    for stored, other in ("rené@müller.example", nfd("rené@müller.example")), (nfd("rené@müller.example"), "rené@xn--mller-kva.example"):
        node.ctl("sender", "block", stored, "--for", nfd(f"jürgen@{DOMAIN}"))
        smtp = Smtp(node)
        try:
            smtp.send(other, [USER], b"Subject: blocked\r\n\r\ntext\r\n")
            check(False, f"the entry {stored!a} does not block {other!a}")
        except Refused:
            smtp.close()
        node.ctl("sender", "remove", other, "--for", USER)


def smtputf8(node, plain, modern):
    def submit(name, to, parameter=" SMTPUTF8", sender=EVA, field="X-Field: ASCII"):
        s = Submit(node, EVA)
        text = f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: {name}\r\nMessage-ID: <{name}@submit>\r\n{field}\r\n\r\ntext\r\n."
        for command, code in ((f"MAIL FROM:<{sender}>{parameter}", 250), (f"RCPT TO:<{to}>", 250), ("DATA", 354), (text, 250)):
            s.command(command.encode())
            s.expect(code)
        s.quit()

    def arrival(sink, name):
        return wait_for(lambda: next((a for a in list(sink.arrivals) if f"Subject: {name}\r".encode() in a.data), None), 60,
                        lambda: f"{name} has not arrived: {node.ctl('queue', 'list').stdout}{node.log_tail()}")

    submit("said", "a@modern.example")
    check("SMTPUTF8" not in str(arrival(modern, "said").parameters), "SMTPUTF8 is passed on needlessly")
    submit("needed", nfd("rené@modern.example"))
    a = arrival(modern, "needed")
    check("SMTPUTF8" in str(a.parameters) and a.recipients == [nfd("rené@modern.example")], f"{a.parameters} {a.recipients}")
    submit("domains", "a@plän.example", sender=f"eva@{DOMAIN}")
    a = arrival(plain, "domains")
    check(a.data.isascii() and (a.sender, a.recipients) == (EVA, ["a@" + encoded("plän.example")]), f"{a.sender} {a.recipients} {a.data}")
    submit("unsaid", "a@plän.example", parameter="", field="X-Field: Grüße")
    check("Grüße".encode() in arrival(plain, "unsaid").data, "the header is changed")
    node.ctl("user", "vacation", EVA, "--text", "Away")
    send(Smtp(node), "b@plän.example", [f"eva@{DOMAIN}"],
         f"From: b@plän.example\r\nTo: eva@{DOMAIN}\r\nSubject: reply\r\n\r\ntext\r\n".encode())
    check(arrival(plain, "Auto: reply").data.isascii(), "the automatic reply is not ASCII")
    submit("header", "a@plän.example", field="X-Field: Grüße")
    submit("local-part", "rené@plän.example")
    imap = Imap(node, EVA)
    wait_for(lambda: str(imap.fetch_all("INBOX")).count("Status: 5.6.7") == 2, 60, lambda: f"not two bounces: {imap.fetch_all('INBOX')}")


def run(t):
    dns, modern = Dns(), Sink("modern.example", keep=True)
    plain = Sink(encoded("plän.example"), keep=True, extensions=["8BITMIME", "ENHANCEDSTATUSCODES"])
    t.cleanups += [dns.end, modern.end, plain.end]
    node = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"]).nodes[0]
    node.ctl("settings", "set", "queue.hosts", f"modern.example {modern.address}:{modern.port}\nplän.example {plain.address}:{plain.port}")
    node.ctl("domain", "add", nfd(DOMAIN))
    for user in EVA, nfd(f"jürgen@{DOMAIN}"):
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD)
    for step, *arguments in (shown,), (operations,), (changes,), (protocols,), (sender_entries,), (smtputf8, plain, modern):
        step(node, *arguments)
        t.say(step.__name__)
