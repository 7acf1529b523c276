"""Every operation of the OpenAPI document with every role, inside and outside its domain, against docs/guide/roles.md."""
import contextlib
import http.client
import json
import os
import re
import shlex

from support.api import COOKIE, Api
from support.cluster import PASSWORD, TOP, check, free_base, wait_for
from support.dns import Dns
from support.laptop import Laptop
from support.mail import Imap, Smtp
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit, message
from support.users import HASH

# All that belongs to the other customer has MARKER in its name, except for the domain alias under which it is known in public.
MARKER = "hidden"
OWN, OTHER, PUBLIC, ABSENT = "example.org", "hidden.example", "public.example", "absent.example"
ANN, BOB, ROOT, EVE = f"ann@{OWN}", f"bob@{OWN}", f"root@{OWN}", f"eve@{OTHER}"
VICTIM, OPERATOR = f"victim@{OWN}", f"operator@{OTHER}"

# Who may run each operation, besides the administrator: Domain administrator, Helpdesk, Auditor, and a User for the own account.
#   *  without naming a user or a domain, also if confined
#   =  also for a user whose role is higher
# In the arguments, $user and $domain are the target. $gone is the same as $user where a denial is expected, and otherwise a user
# who does not exist, so that the operation changes nothing.
USER, DOMAIN, NAME, OWNER = {"address": "$user"}, {"domain": "$domain"}, {"name": "$domain"}, {"owner": "$user"}
GONE, NO_DOMAIN, NO_NODE = {"address": "$gone"}, {"name": "none.example"}, {"name": "n9"}
EXPECTED = {
    "probe": ("A", {}),
    "balancer status": ("A", {}),
    "pool list": ("A", {}), "pool senders": ("A", {}), "pool assign": ("", {"sender": "none.example", "pool": "none"}),
    "checklist": ("A", {"domains": 0}),
    "status": ("A", {}), "cluster health": ("A", {}), "health events": ("A", {}), "verify": ("A", {}), "upgrade": ("A", {}),
    "alert list": ("A", {}), "alert test": ("", {}), "alert silence": ("", {"duration": "0"}),
    "uptime": ("A", {}), "cluster time": ("DHA*", {}), "cluster confirm-time": ("", {}),
    "node list": ("A", {}), "backup status": ("A", {}), "certificate list": ("A", {}), "token list": ("A", {}),
    "settings list": ("A", {}), "settings get": ("A", {"name": "postmaster"}),
    "settings history": ("", {"name": "postmaster"}), "settings revert": ("", {"name": "unknown", "record": 1}),
    "settings add": ("", {"name": "unknown", "entries": ["1"]}), "settings remove": ("", {"name": "unknown", "entries": ["1"]}),
    "settings set": ("", {"name": "unknown", "value": "1"}), "certificate renew": ("", {}), "upgrade finalize": ("", {}),
    "node add": ("", {**NO_NODE, "address": "?"}), "node remove": ("", NO_NODE), "leader transfer": ("", {"to": "n9"}),
    "node replace": ("", {**NO_NODE, "old": "n8", "address": "?"}), "node readdress": ("", {**NO_NODE, "address": "?"}),
    "node role": ("", {**NO_NODE, "role": "spare"}), "node undrain": ("", {}), "node drain": ("", {}), "cluster renew": ("", {}),
    "node ok-to-stop": ("A", NO_NODE), "cluster restart": ("", {}), "cluster restart status": ("", {}), "cluster restart cancel": ("", {}),
    "cluster drill": ("", {"zone": "none"}), "cluster drill cancel": ("", {}), "cluster drill clear": ("", {}),
    "cluster drill status": ("A", {}), "cluster drill list": ("A", {}), "cluster lock status": ("A", {}), "cluster lock cancel": ("", {}),
    "pair list": ("A", {}), "pair invite": ("", {"name": "?"}), "pair accept": ("", {"name": "?", "token": "?"}),
    "pair revoke": ("", NO_NODE), "node jobs": ("", {}),
    "domain owner": ("A", {"domain": "none.example"}),
    "crash list": ("", {}), "crash show": ("", {"id": "none"}), "crash clear": ("", {"id": "none"}),
    "token add": ("", {"name": "?"}), "token set": ("", {"name": "none"}), "token remove": ("", {"name": "none"}),
    "apply": ("", {"text": "?"}), "export": ("", {}),

    "storage key confirm": ("", {"key": "0"}),
    **{f"storage {verb}": ("", {}) for verb in ("status", "set", "test", "on", "off", "remove", "compact", "claim", "key export",
                                                "key import", "key rotate", "usage")},
    **{f"backup {verb}": ("", {}) for verb in ("bucket", "set", "resume", "remove")},

    "role list": ("DA*", {}), "role revoke": ("D", GONE),
    "role grant": ("D", {**GONE, "role": "helpdesk", "domain": ["$domain"]}),

    "domain list": ("DHA*", {}), "domain alias list": ("DHA*", {}), "domain usage": ("DA*", {}), "domain show": ("DA", NAME),
    "domain dns": ("DA", NAME), "domain check": ("DA", NAME), "domain reports": ("DA", NAME),
    "domain sign": ("D", NAME), "domain unsign": ("D", {"name": "$gone-domain"}), "domain branding": ("D", {**NAME, "company": "Acme"}),
    "domain limit show": ("DA", NAME), "domain protocols show": ("DA", NAME), "domain branding show": ("DA", NAME),
    "domain networks": ("", {**NAME, "pop3": ["default"]}), "domain networks show": ("DA", NAME),
    "domain postmaster": ("D", {**NAME, "address": "default"}),
    "domain limit": ("", {**NAME, "rate": 0}), "domain protocols": ("", {**NAME, "pop3": "default"}),
    "domain suspend": ("", {"name": "$gone-domain"}), "domain resume": ("", NAME), "domain add": ("", {"name": "?"}),
    "domain remove": ("", {"name": "$gone-domain"}), "domain rename": ("", {"old": "$gone-domain", "new": "new.example"}),
    **{f"migration {verb}": ("D", DOMAIN) for verb in ("check", "start", "cutover", "report", "finish", "cancel", "left-behind")},
    "migration accept": ("D", {**DOMAIN, "id": "0"}), "migration log": ("D", {**DOMAIN, "user": ["$user"]}),
    "domain move": ("", {**DOMAIN, "to": "none"}), "domain move check": ("", {**DOMAIN, "to": "none"}),
    "domain move status": ("", {}), "domain move cancel": ("", DOMAIN),
    "migration status": ("DHA", DOMAIN),
    "domain old-server": ("", {**NAME, "server": "none"}),
    "domain alias add": ("", {"name": "?", **DOMAIN}), "domain alias remove": ("", NO_DOMAIN),

    "directory status": ("DA*", {}), "directory show": ("A", DOMAIN), "directory set": ("", DOMAIN), "directory remove": ("", DOMAIN),
    "directory test": ("", DOMAIN), "directory sync": ("", DOMAIN),
    "oidc show": ("A", DOMAIN), "oidc set": ("", DOMAIN), "oidc remove": ("", DOMAIN), "oidc test": ("", DOMAIN),

    "user list": ("DHA*", {}), "user show": ("DHAU=", USER), "user client-setup": ("DHAU=", USER), "user logins": ("DHAU=", USER),
    "user access": ("DHAU=", USER), "user access messages": ("DU", USER),
    "mailbox list": ("DHAU=", {"user": "$user"}), "mailbox status": ("DHAU=", {"user": "$user", "mailbox": "INBOX"}),
    "user add": ("D", {**USER, "password": "a long enough password"}), "user invite": ("D", USER),
    "user import": ("D*", {"csv": "address,name\n", "dry_run": True}),
    "user references": ("DHA=", USER),
    "user removed list": ("DHA*", {}), "user erase": ("D", GONE),
    "user remove": ("D", GONE), "user rename": ("D", {"old": "$gone", "new": "new@$domain"}), "user name": ("DU", {**USER, "name": "N"}),
    "user quota": ("DH", {**USER, "quota": 1 << 30}), "user protocols": ("D", {**USER, "pop3": "default"}),
    "user networks": ("D", {**USER, "pop3": ["default"]}), "user networks show": ("DHA=", USER),
    "user limit": ("D", {**USER, "daily": 0}), "user limit show": ("DHA=", USER),
    "user protocols show": ("DHA=", USER), "user app-password policy show": ("DHAU=", {"scope": "$user"}),
    "user leave": ("D", GONE), "user reinstate": ("D", USER), "user old-login": ("D", {**USER, "off": True}),
    "user lock": ("DH", GONE), "user unlock": ("DH", USER), "user resume": ("D", USER),
    "user hold": ("", GONE), "user release": ("", USER), "user retention": ("", {**USER, "days": "default"}),
    "user passwd": ("DH", {**GONE, "password": "a long enough password"}), "user reset-link": ("DH", USER),
    "user secured list": ("DH", USER), "user secured restore": ("DH", {**USER, "items": ["none"]}),
    "user secure": ("DH", GONE), "user credentials list": ("DHAU=", USER), "user credentials revoke": ("DHU", USER),
    "user app-password list": ("DHAU=", USER), "user app-password add": ("DU", {**USER, "expires": "?"}),
    "user app-password remove": ("DHU", {**USER, "name": "none"}),
    "user app-password policy": ("D", {"scope": "$user", "policy": "default"}),
    "user totp show": ("DHAU=", USER), "user totp enroll": ("DU", USER), "user totp confirm": ("DU", {**USER, "code": "?"}),
    "user totp verify": ("DHU", {**USER, "code": "?"}), "user totp recovery-codes": ("DU", USER), "user totp remove": ("DHU", USER),
    "user totp policy": ("", {"scope": "$domain", "roles": ["none"]}), "user totp policy show": ("DHA", {"scope": "$domain"}),
    "user web-login list": ("DHAU=", USER), "user web-login remove": ("DHU", {**USER, "id": "0"}),
    "session list": ("DHAU=", {"who": "$user"}), "session kick": ("DHU", {"who": "$user"}),

    "user vacation": ("DHU", {**USER, "off": True}), "user forward": ("DU", {**USER, "off": True}),
    "user vacation show": ("DHU=", USER), "user forward show": ("DHAU=", USER),
    "sieve list": ("DAU=", OWNER), "sieve forwards": ("DAU=", OWNER), "sieve read": ("DU", {**OWNER, "name": "main"}),
    "sieve write": ("DU", {**OWNER, "name": "main", "text": "keep;"}), "sieve activate": ("DU", {**OWNER, "name": "none"}),
    "sieve deactivate": ("DU", OWNER), "sieve delete": ("DU", {**OWNER, "name": "none"}),
    "sender list": ("DAU=", {"for": "$user"}), "sender block": ("DU", {"for": "$user", "senders": ["a.example"]}),
    "sender trust": ("DU", {"for": "$user", "senders": ["d.example"]}),
    "domain impostors": ("D", {"scope": "$domain", "action": "warn"}), "domain impostors show": ("DA", {"scope": "$domain"}),
    "domain spoofing": ("D", {"scope": "$domain", "action": "off"}), "domain spoofing show": ("DA", {"scope": "$domain"}),
    "sender allow": ("DU", {"for": "$user", "senders": ["b.example"]}), "sender remove": ("DU", {"for": "$user", "senders": ["c.example"]}),

    "alias list": ("DHA*", {}), "alias add": ("D", {**USER, "targets": ["x@far.example"]}),
    "alias show": ("DHA=", USER), "alias permit": ("D", {**USER, "send_as": ["members"]}),
    "alias revoke": ("D", {**USER, "send_as": ["members"]}),
    "alias set": ("D", {**USER, "targets": ["x@far.example"]}), "alias remove": ("D", USER),
    "room add": ("D", USER), "room set": ("D", USER), "room remove": ("D", USER), "room list": ("DHA*", {}),
    "calendar list": ("DHAU=", {"user": "$user"}),
    **{f"calendar {verb}": ("D", {"user": "$user", "member": "none@$domain"}) for verb in ("share", "unshare")},
    "calendar link list": ("DHAU=", {"user": "$user"}), "calendar link add": ("DU", {"user": "$user"}),
    "calendar link remove": ("DHU", {"user": "$user"}),
    "share create": ("D", {**USER, "members": ["none@$domain"]}),
    "share list": ("DHA*", {}), "share add": ("D", {**USER, "members": ["none@$domain"]}),
    "share remove": ("D", {**USER, "members": ["none@$domain"]}),

    "queue list": ("DHA*", {}), "queue show": ("DHA*", {"id": "0"}), "queue stats": ("HA", {}), "queue senders": ("DA*", {}),
    "queue flush": ("D*", {"domain": "none.example"}), "queue hold": ("D*", {"ids": ["0"]}), "queue release": ("D*", {"ids": ["0"]}),
    "queue retry": ("D*", {"ids": ["0"]}), "queue cancel": ("D*", {"ids": ["0"]}),
    "trace": ("DHA*", {"what": ["far.example"]}), "audit": ("DA*", {}), "audit dump": ("A", {}), "audit verify": ("A", {}),
    "mail search": ("D", {"user": ["$user"]}), "mail purge": ("D", {"user": ["$user"], "subject": "none"}),
    "mail purge list": ("D*", {}),
    "phishing list": ("D*", DOMAIN), "phishing report": ("U", {"user": "$user", "id": "M0"}),
    "junk list": ("D", {"user": ["$user"]}), "junk release": ("DH", {"user": "$user", "uid": 99}), "user download": ("D", GONE),
    "backup sources": ("", {}), "backup list": ("", {"source": "/none"}), "backup restore": ("", {"user": "$user", "source": "/none"}),
    "undelete matching": ("D", {"user": ["$user"], "subject": "none", "deleted_since": "1d"}),
    "undelete": ("DHU", {"user": "$user"}), "undelete list": ("DU", {"user": "$user"}),
    "expire list": ("A=", {"scope": "$user"}), "expire set": ("", {"scope": "$gone", "mailbox": "Junk", "days": "9"}),
    "expire remove": ("", {"scope": "$user", "mailbox": "Junk"}), "expire run": ("", {"dry_run": True}),
}
# They act on the caller's own login, or need none. The scenarios of web logins and links cover them.
OWN_LOGIN = {"session show", "session end", "session reauthenticate", "session password",
             "preview"}  # it has the access rule of the operation that it names: see previews.py
ANONYMOUS = {"session create", "session oidc", "session oidc callback", "password change", "link show", "link redeem", "branding show",
             "branding logo", "openapi"}
DISRUPTIVE = ("node drain", "cluster renew")
STAFF = [("", "administrator", False), ("D", "domain-administrator", True), ("H", "helpdesk", False), ("H", "helpdesk", True),
         ("A", "auditor", False), ("A", "auditor", True)]


class Client:
    """A principal. The matrix has thousands of requests, so it keeps its connection and does not validate responses."""

    def __init__(self, name, api, letter, confined):
        self.name, self.api, self.letter, self.confined, self.connection = name, api, letter, confined, None

    def attempt(self, operation, args):
        api = self.api
        method, path, body, _ = api.encode(operation, args)
        headers = {"Authorization": f"Bearer {api.token}"} if api.token else {}
        if api.cookies:
            headers = {"Cookie": f"{COOKIE}={api.cookies[COOKIE]}", "X-CSRF-Token": api.csrf}
        if body is not None:
            headers["Content-Type"], body = "application/json", json.dumps(body).encode()
        self.connection = self.connection or http.client.HTTPSConnection(api.node.host, api.node.port["https"], timeout=60,
                                                                         context=api.node.cluster.tls)
        self.connection.request(method, path, body, headers)
        response = self.connection.getresponse()
        if response.headers.get_content_type() == "text/event-stream":
            self.close()
            return response.status, ""
        return response.status, response.read().decode()

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


def is_targeted(operation):
    return "$" in json.dumps(EXPECTED[operation][1])


def is_allowed(client, operation, user):
    who = EXPECTED[operation][0]
    if client.letter in ("", "U"):
        return client.letter == "" or ("U" in who and user == BOB)
    if client.letter not in who or (user == ROOT and "=" not in who):
        return False
    return not client.confined or (user.endswith(OWN) if is_targeted(operation) else "*" in who)


def attempt(client, operation, user, wrong):
    """Returns the response, with the target's domain replaced."""
    allowed, domain = is_allowed(client, operation, user), user.split("@")[1]
    text = json.dumps(EXPECTED[operation][1])
    spare = allowed and not client.confined
    for name, value in (("$gone-domain", "none.example" if spare else domain), ("$gone", f"none@{domain}" if allowed else user),
                        ("$user", user), ("$domain", domain)):
        text = text.replace(name, value)
    status, body = client.attempt(operation, json.loads(text))
    if (status in (401, 403)) == allowed or status in (401, 500):
        wrong.append(f"{client.name}: {operation} {text}: {status} {body[:200]}")
    if client.confined and domain == OWN and MARKER in body:
        wrong.append(f"{client.name}: {operation} {text} reveals the other domain: {body}")
    return status, body.replace(domain, "DOMAIN")


class World:
    def __init__(self, t):
        dns, remote = Dns({}), Sink("far.example", behaviour=Behaviour(rcpt=lambda address: "451 4.3.0 later"))
        t.cleanups += [dns.end, remote.end]
        self.cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}"])
        self.node = self.cluster.nodes[0]
        self.ctl = self.node.ctl
        self.ctl("settings", "set", "queue.hosts", f"far.example 127.0.0.1:{remote.port}")
        staff = [f"{role}{'-confined' * confined}@{OWN}" for _, role, confined in STAFF]
        lines = [{"domain": d} for d in (OWN, OTHER, f"ldap.{OTHER}")]
        lines += [{"user": u, "hash": HASH} for u in (ANN, BOB, ROOT, VICTIM, EVE, OPERATOR, f"victim@{OTHER}", *staff)]
        self.ctl("apply", "-", text="".join(json.dumps(line) + "\n" for line in lines))
        self.ctl("settings", "set", "quota.helpdesk_max", "2G")
        self.ctl("user", "quota", f"victim@{OTHER}", "1G")
        self.laptop = Laptop(self.node, t.folder("laptop"))
        self.clients = []
        for address, (letter, role, confined) in zip(staff, STAFF):
            domain = ["--domain", OWN] * confined
            self.ctl("role", "grant", address, role, *domain)
            self.clients.append(Client(f"token of {address}", Api.with_token(self.node, "--role", role, *domain), letter, confined))
            self.clients.append(Client(address, self.login(address), letter, confined))
        self.clients.append(Client(BOB, self.login(BOB), "U", True))
        t.cleanups += [c.close for c in self.clients]
        for address in ROOT, OPERATOR:
            self.ctl("role", "grant", address, "administrator")
        self.admin, self.boss, self.bob = self.clients[0].api, self.clients[3].api, self.clients[-1].api

    def login(self, address):
        api = Api(self.node)
        api.login(address, PASSWORD)
        return api

    def submit(self, user, name, *to):
        s = Submit(self.node, user)
        s.send(user, to, message(name, user, to[0]))
        s.close()

    def receive(self, name, sender, *to):
        send(Smtp(self.node), sender, to, message(name, sender, "list@far.example"))


def plant(w):
    """Gives both domains something of every kind, and entangles them wherever the product allows it."""
    call = w.login(OPERATOR).call
    call("domain alias add", name=PUBLIC, domain=OTHER)
    call("domain alias add", name="second.example", domain=OWN)
    call("directory set", domain=f"ldap.{OTHER}", preset="openldap", server=[f"ldap://127.0.0.1:{free_base(1)}"], base="dc=hidden")
    for domain, user, name in (OWN, ANN, "own"), (OTHER, EVE, MARKER):
        call("alias add", address=f"list@{domain}", targets=[f"{name}-member@far.example"])
        call("sender block", senders=[f"{name}.far.example"], **{"for": user})
        call("sender block", senders=[f"{name}.far.example"], **{"for": domain})
        call("sieve write", owner=user, name=name, text=f'if exists "x-none" {{ redirect "{name}@far.example"; }}', activate=True)
        call("share add", address=user, members=[f"victim@{domain}"])
        w.submit(user, f"{name}-out", f"{name}-friend@far.example")
    call("share add", address=ANN, members=[EVE])
    call("share add", address=EVE, members=[ANN])
    call("alias add", address=f"spy@{OTHER}", targets=[f"{name}@{OWN}" for name in ("list", "victim")])
    call("role grant", address=EVE, role="helpdesk", domain=[OTHER])
    w.receive("both", "sam@far.example", ANN, ROOT, EVE)
    w.receive("lists", "sam@far.example", f"list@{OWN}", f"list@{OTHER}")
    w.receive("own-list", "sam@far.example", f"list@{OWN}")
    w.receive("forged", ANN, f"list@{OTHER}")
    w.submit(ANN, "to-their-list", f"list@{PUBLIC}")
    w.sessions = [Imap(w.node, ANN), Imap(w.node, EVE), Imap(w.node, ROOT)]
    wait_for(lambda: all(row["reply"] for row in w.admin.call("queue list")["queue"]), 60, "the queue is not tried")
    wait_for(lambda: sum(s["step"] == "deferred" for s in w.admin.call("trace", what=["far.example"])["steps"]) >= 7, 60, "the trace")
    # The queue does not record which alias expanded a submitted message, so it would show the list's member.
    call("queue cancel", ids=[str(w.admin.call("queue list")["queue"][-1]["id"])])


def lists(w):
    """Each list has the domain's own rows and none of the other's, which an administrator does get."""
    for operation, args, own in (
            ("user list", {}, ANN), ("user list", {"sort": "size"}, ANN), ("user list", {"search": "victim"}, VICTIM),
            ("domain list", {}, "second.example"), ("domain usage", {}, OWN), ("domain alias list", {}, "second.example"),
            ("alias list", {}, "own-member"), ("share list", {}, VICTIM), ("share list", {"address": ANN}, VICTIM),
            ("sender list", {}, "own.far.example"), ("sieve list", {}, ANN), ("sieve forwards", {}, "own@far.example"),
            ("role list", {}, "helpdesk-confined"), ("session list", {}, ANN), ("directory status", {}, "directories"),
            ("queue list", {}, "own-friend"), ("queue list", {"domain": "far.example"}, "own-member"),
            ("trace", {"what": ["far.example"]}, "own-member"), ("trace", {"what": ["<both@submit>"]}, "delivered"),
            ("trace", {"what": ["<lists@submit>"]}, "own-member"), ("trace", {"what": [ANN]}, "own-friend"),
            ("trace", {"what": ["<to-their-list@submit>"]}, "received"), ("trace", {"what": ["<forged@submit>"]}, "No matching"),
            ("audit", {}, "own-member"), ("audit", {"what": ["share"]}, VICTIM)):
        seen = json.dumps(list(w.boss.pages(operation, **args)))
        check(own in seen and MARKER not in seen and not re.search(rf"(?<!list@){PUBLIC}", seen), f"{operation} {args}: {seen}")
        check(MARKER in json.dumps(list(w.admin.pages(operation, **args))), f"{operation} {args}: nothing was planted")
    queue, sessions = w.boss.call("queue list"), w.boss.call("session list")
    check(queue["matched"] == len(queue["queue"]) == 2 and sessions["total"] == len(sessions["sessions"]), f"{queue} {sessions}")
    found = w.boss.partly("mail search", subject="both")
    check({row["user"] for row in found["mail"]} == {ANN}, "an administrator's mail is searched")
    purged = w.boss.partly("mail purge", subject="matches nothing")
    check(found["incomplete"] == purged["incomplete"] and "Ask an administrator" in found["incomplete"][0], f"{found} {purged}")
    for cursor in {}, {"after": "1 0 0 0"}:
        seen = json.dumps(w.boss.partly("mail search", **cursor))
        check("both" in seen and MARKER not in seen and not re.search(rf"(?<!list@){PUBLIC}", seen), f"mail search {cursor}: {seen}")
    check(MARKER in json.dumps(list(w.admin.pages("mail search"))), "mail search: nothing was planted")
    for operation, after in (("user list", f"a@{OTHER}"), ("alias list", f"a@{OTHER}"), ("domain list", "a"), ("share list", "0.0"),
                             ("sieve list", "a0"), ("sender list", json.dumps([2, 0, OTHER, ""]))):
        check(MARKER not in json.dumps(w.boss.call(operation, after=after)), f"{operation} follows a cursor into the other domain")


def same_answer(api, operation, existing, missing, make):
    answers = []
    for value in existing, missing:
        response = api.request(*api.encode(operation, make(value)))
        answers.append((response.status, re.sub(r'"id":\d+', "", response.body.decode().replace(value, "X"))))
    check(answers[0] == answers[1], f"{operation}: {answers}")
    return answers[0][0]


def identifiers(w):
    theirs = str(next(row["id"] for row in w.admin.call("queue list")["queue"] if row["sender"] == EVE))
    check(same_answer(w.boss, "queue show", theirs, "987654", lambda i: {"id": i}) == 404, "queue show")
    check(same_answer(w.boss, "queue cancel", theirs, "987654", lambda i: {"ids": [i]}) == 404, "queue cancel")
    check(w.boss.refused("queue hold", all=False).code == "invalid", "all=false selects everything")
    check(w.boss.call("queue hold", all=True)["messages"] == 2, "queue hold --all")
    check(w.boss.call("queue show", id=str(w.boss.call("queue list")["queue"][0]["id"]))["attempts"], "queue show has no attempts")
    ids = {s["user"]: s["id"] for s in w.admin.call("session list")["sessions"] if s["protocol"] == "imap"}
    for api, operation, user in ((w.boss, "session list", EVE), (w.boss, "session kick", EVE), (w.boss, "session kick", ROOT),
                                 (w.bob, "session list", ANN), (w.bob, "session kick", ANN)):
        check(same_answer(api, operation, ids[user], "0-none", lambda i: {"who": i}) == 404, f"{operation} of {user}")
    for session in w.sessions:
        session.do("NOOP")
    check(w.boss.call("session kick", who=ids[ANN])["total"] == 1, "session kick")


def references(w):
    for operation, args in (("user references", {"address": VICTIM}), ("user remove", {"address": VICTIM}),
                            ("user add", {"address": VICTIM, "password": PASSWORD}),
                            ("alias remove", {"address": f"list@{OWN}"}), ("user rename", {"old": VICTIM, "new": f"moved@{OWN}"}),
                            ("user rename", {"old": f"moved@{OWN}", "new": VICTIM})):
        check(MARKER not in json.dumps(w.boss.call(operation, **args)), f"{operation} names the other domain's alias")


def inheritance(w):
    heir = f"heir@{OWN}"
    w.boss.call("alias add", address=heir, targets=[ANN])
    for address, target in (f"near@{OWN}", heir), (f"hop@{OTHER}", heir), (f"far@{OWN}", f"hop@{OTHER}"):
        w.admin.call("alias add", address=address, targets=[target])
    w.admin.call("user forward", address=VICTIM, targets=[heir])
    w.boss.call("alias remove", address=heir, keep_references=True)
    found = {row["name"] for row in w.boss.call("user add", address=heir, password=PASSWORD)["inherits"]}
    check(found == {f"near@{OWN}", VICTIM}, f"the search leaves the domain, or misses a part of it: {found}")


def targets(w):
    """An address in the other domain is like a remote one."""
    for missing in f"none@{OTHER}", f"eve@{ABSENT}":
        for api, operation, make in (
                (w.boss, "alias set", lambda to: {"address": f"out@{OWN}", "targets": [to], "senders": [to]}),
                (w.boss, "domain postmaster", lambda to: {"name": OWN, "address": to}),
                (w.bob, "user forward", lambda to: {"address": BOB, "targets": [to]})):
            check(same_answer(api, operation, EVE, missing, make) < 300, operation)
        check(same_answer(w.boss, "share add", EVE, missing, lambda to: {"address": ANN, "members": [to]}) == 403, "share add")
    for target in EVE, f"none@{OTHER}":
        w.boss.call("alias set", address=f"rua@{OWN}", targets=[target])
        check(w.boss.refused("domain reports", name=OWN, address=f"rua@{OWN}").status == 404, f"the reports of {target}")
    w.boss.call("alias set", address=f"rua@{OWN}", targets=[EVE, ANN])
    w.boss.call("domain reports", name=OWN, address=f"rua@{OWN}")
    w.bob.call("user forward", address=BOB, targets=[EVE])
    check([row["scope"] for row in w.boss.call("sieve forwards", owner=BOB)["forwards"]] == ["outside"], "sieve forwards")
    check(w.bob.refused("user forward", address=BOB, targets=[f"none@{OWN}"]).status == 404, "a typing error in the own domain")


def policies(w):
    w.ctl("settings", "set", "sieve.redirect", "local")
    for api in w.bob, w.boss:
        check("sieve.redirect" in api.refused("user forward", address=BOB, targets=["bob@far.example"]).detail, "sieve.redirect")
    w.admin.call("user forward", address=BOB, targets=["bob@far.example"])
    w.admin.call("domain protocols", name=OWN, pop3="off")
    check(w.boss.refused("user protocols", address=BOB, pop3="on").status == 403, "an exception to the domain's protocols")
    w.admin.call("user protocols", address=BOB, pop3="on")
    w.boss.call("user protocols", address=BOB, pop3="on", imap="off")
    w.boss.call("user protocols", address=BOB, imap="on")
    w.admin.call("user hold", address=BOB)
    check([api.call("user show", address=BOB)["held"] for api in (w.bob, w.admin)] == [False, True], "a user sees the legal hold")


def helpdesk_quota(w):
    token, login = w.clients[6], w.clients[7]
    check(token.letter == login.letter == "H" and token.confined, token.name)
    for address in VICTIM, login.name:
        w.ctl("user", "quota", address, "1G")
    w.laptop.write("token", token.api.token)
    for size, allowed, then in (("1536M", True, 1536), ("1G", False, 1536), ("0", False, 1536), ("2049M", False, 1536), ("2G", True, 2048)):
        said = w.laptop.remote("user", "quota", VICTIM, size)
        quota = w.admin.call("user show", address=VICTIM)["quota"]
        check((said.returncode == 0, quota >> 20) == (allowed, then), f"{size}: {said}, and the quota is {quota}")
    check(login.api.refused("user quota", address=login.name, quota=2 << 30).status == 403, "the helpdesk raises its own quota")


def document(w):
    known, described = set(EXPECTED) | OWN_LOGIN | ANONYMOUS, set(w.admin.operations())
    check(described <= known, f"no expectation for {described - known}")
    check(set(EXPECTED) <= described, f"not in the OpenAPI document: {set(EXPECTED) - described}")
    nobody = Client("nobody", Api(w.node), None, True)
    for operation in described - ANONYMOUS:
        args = json.loads(re.sub(r"\$[a-z-]+", OWN, json.dumps(EXPECTED.get(operation, ("", {}))[1])))
        args = {"operation": "user lock"} if operation == "preview" else args
        status, body = nobody.attempt(operation, args)
        check(status == 401, f"{operation} without a credential: {status} {body}")
    nobody.close()
    Api(w.node, w.admin.token, strict=True).call("sieve write", owner=OPERATOR, name="strict", text="keep;")


def matrix(w, users):
    wrong = []
    for client in w.clients:
        for operation in EXPECTED:
            if operation not in DISRUPTIVE:
                users(client, operation, wrong)
        client.close()
    check(not wrong, f"{len(wrong)} wrong answers:\n" + "\n".join(wrong[:40]))


def inside(w):
    w.ctl("user", "quota", VICTIM, "1G")  # the user has been removed and added again

    def users(client, operation, wrong):
        attempt(client, operation, VICTIM, wrong)
        if client.letter == "U":
            attempt(client, operation, BOB, wrong)
        elif client.letter and re.search(r'\$user|\$gone"', json.dumps(EXPECTED[operation][1])):
            attempt(client, operation, ROOT, wrong)
    matrix(w, users)


def outside(w):
    def users(client, operation, wrong):
        if not is_targeted(operation):
            return
        existing = attempt(client, operation, f"victim@{OTHER}", wrong)
        if client.confined and existing != attempt(client, operation, f"victim@{ABSENT}", wrong):
            wrong.append(f"{client.name}: {operation} tells an existing domain from a missing one: {existing}")
    matrix(w, users)


def serves(api):
    with contextlib.suppress(OSError, http.client.HTTPException):
        return api.request("GET", "/api/v1/session").status == 200


def disruptive(w):
    wrong = []
    for operation in DISRUPTIVE:
        for client in w.clients:
            attempt(client, operation, VICTIM, wrong)
            client.close()
            if client.letter == "":
                w.ctl("node", "undrain")
                wait_for(lambda: serves(w.admin), 60, "the listeners do not open again")
    check(not wrong, wrong)


def audit(w):
    w.bob.refused("user show", address=ANN)
    w.bob.refused("user name", address=BOB, name="Bob", by="somebody")

    def records(api):
        return [(c["who"], c["outcome"]) for c in api.call("audit", what=["user show", ANN])["commands"]]
    wait_for(lambda: (BOB, "address must be your own address") in records(w.admin), 30, "a denial is not audited")
    check(records(w.boss) == records(w.admin), "the domain administrator does not see the attempts of the domain's users")
    check("(outside your domains)" in [c["who"] for c in w.boss.call("audit", what=["own-member@far.example"])["commands"]], "the actor")


def audit_shares(w):
    """Denials and changes use up separate shares of the audit log, and neither ends without a record."""
    def records(*what):
        return [c for c in w.boss.call("audit", what=list(what))["commands"] if c["who"] == user]
    user, long = f"flood@{OWN}", [f"{i}{'x' * 400}" for i in range(9)]
    w.boss.call("user add", address=user, password=PASSWORD)
    client = Client(user, w.login(user), "U", True)
    check(client.attempt("export", {})[0] == 403 and records("export"), "the refusal of an endpoint is not recorded")
    check(any(c["command"].startswith("session create") for c in records(user)), "the domain administrator does not see the login")
    for _ in range(1000):
        check(client.attempt("alias add", {"address": ANN, "targets": long})[0] == 403, "alias add")
    denials = records("alias add")
    check(sum("dropped" in c["outcome"] for c in denials) == 1, "no record says that denials are dropped")
    check(max(len(c["command"]) for c in denials) < 400, "the record of a denial is long")
    statuses = [client.attempt("sender block", {"for": user, "senders": [f"n{i}.example", *long]})[0] for i in range(100)]
    admitted = statuses.index(429)
    check(admitted > 0 and set(statuses[admitted:]) == {429}, statuses)
    check(records(f"n{admitted - 1}.example"), "the last admitted request has no record")
    check(client.attempt("user show", {"address": user})[0] == 200, "a look is refused")
    client.close()
    w.bob.call("user name", address=BOB, name="Bob")


def recipes(w):
    with open(os.path.join(TOP, "docs", "guide", "roles.md")) as manual:
        for line in re.findall(r"^    mailctl (.*)", manual.read(), re.M):
            w.ctl(*shlex.split(line))
    check(w.login(BOB).call("session show")["domains"] == [OWN], "the role of the manual")


def run(t):
    w = World(t)
    t.say("principals")
    # The order matters: from `targets` on, the domain's own requests put the other domain's name into its records.
    for part in (document, plant, lists, identifiers, references, inside, targets, outside, inheritance, policies, helpdesk_quota, audit,
                 audit_shares, disruptive, recipes):
        part(w)
        t.say(part.__name__)
