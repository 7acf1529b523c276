"""PushSubscription: verification, state changes from one node, encryption, VAPID, the end of a subscription, and no private addresses.

The scenario makes two network namespaces that are connected only to each other: one for the cluster, one for a mock push service."""
import contextlib
import json
import os

from support.addresses import ANN
from support.api import Api
from support.checks import same
from support.cluster import PASSWORD, check, wait_for
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Imap
from support.push import FAR, HOST, KEYS, NEAR, VAPID, services
from support.sink import certificate

RACED = 16


def create(client, url, **more):
    result = client.call("PushSubscription/set", create={"k": {"deviceClientId": "device", "url": url, **more}})
    check("newState" not in result and "accountId" not in result, f"the response: {result}")
    return (result["created"] or result["notCreated"])["k"]


def subscribe(client, service, path, **more):
    key = create(client, f"https://{HOST}{path}", **more)["id"]
    verification = service.wait(path)
    same((verification["@type"], verification["pushSubscriptionId"]), ("PushVerification", key), "the first message")
    wrong = client.call("PushSubscription/set", update={key: {"verificationCode": "0" * 32}})
    same(wrong["notUpdated"][key]["type"], "invalidProperties", "a wrong code")
    same(list(client.call("PushSubscription/set", update={key: {"verificationCode": verification["verificationCode"]}})["updated"]), [key],
         "the right code")
    return key


def change(client):
    """Adds a message, and returns a test for the push that tells of it."""
    add_mail(client.node, ANN)
    state = client.call("Email/get", ids=[])["state"]
    return lambda message: message.get("changed", {}).get(client.account, {}).get("Email") == state


def private_addresses(ann, private):
    for host in "127.0.0.1", "10.0.0.1", "localhost", "2130706433":
        same(create(ann, f"https://{host}/").get("properties"), ["url"], host)
    hosts = "loopback.example", "private.example", NEAR
    for host in hosts:
        check("id" in create(ann, f"https://{host}/"), f"{host} is refused before it is resolved")
    wait_for(lambda: ann.node.log_text().count("jmap push failed") >= len(hosts), 90, lambda: ann.node.log_tail())
    same(private.connections, 0, "connections to the cluster's own machine")


def vapid_key(client):
    return client.session()["capabilities"].get(VAPID, {}).get("applicationServerKey")


def add_mail(node, user, password=PASSWORD, where="INBOX"):
    with contextlib.closing(Imap(node, user, password)) as imap:
        imap.do(f"APPEND {where} {{}}", b"Subject: %s\r\n\r\nx\r\n" % os.urandom(8).hex().encode())


def user_add(node, name):
    node.ctl("user", "add", f"{name}@example.org", "--password-stdin", text=PASSWORD + "\n")
    return f"{name}@example.org"


def inbox_delivery(node, public):
    user = user_add(node, "inbox")
    client = Jmap(node, user)
    subscribe(client, public, "/inbox", types=["InboxDelivery", "Email"])
    for places, expected in (["Drafts", r"INBOX (\Seen)", 'INBOX "01-Jan-2020 00:00:00 +0000"', 'INBOX "01-Jan-2090 00:00:00 +0000"'], 0), \
            (["INBOX"], 1), (["Junk"], 1), (["INBOX"], 2):
        for where in places:
            add_mail(node, user, where=where)
        state = client.call("Email/get", ids=[])["state"]
        public.wait("/inbox", lambda message: message.get("changed", {}).get(client.account, {}).get("Email") == state)
        same(str(public.messages("/inbox")).count("InboxDelivery"), expected, f"pushes after {places}")


def web_logins(node, public):
    """A browser's subscription does not return with the user's access. A later one shows when the push would have come."""
    new = PASSWORD + " again"
    users = {name: user_add(node, name) for name in ("signed-out", "changed", "left", "stolen")}
    logins = {name: Api(node, listener="webmail") for name in users}
    for name, api in logins.items():
        api.login(users[name], PASSWORD)
        subscribe(Jmap(node, web=api, listener="webmail"), public, f"/{name}", types=["InboxDelivery"])
    logins["signed-out"].call("session end")
    logins["changed"].call("session password", current=PASSWORD, password=new)
    node.ctl("user", "leave", users["left"], "--yes")
    node.ctl("user", "reinstate", users["left"])
    node.ctl("user", "secure", users["stolen"], "--yes")
    node.ctl("user", "passwd", users["stolen"], "--password-stdin", text=new + "\n")
    node.ctl("user", "unlock", users["stolen"])
    for name, user in users.items():
        password = new if name in ("changed", "stolen") else PASSWORD
        subscribe(Jmap(node, user, password), public, f"/{name}-later", types=["InboxDelivery"])
        add_mail(node, user, password)
    for name in users:
        public.wait(f"/{name}-later", lambda message: "changed" in message)
    same([name for name in users if len(public.posts[f"/{name}"]) > 1], [], "pushes to ended logins")


def secured_while_pushing(node, public):
    """The leader destroys a secured user's subscriptions while user secure does the same."""
    user = user_add(node, "raced")
    api = Api(node, listener="webmail")
    api.login(user, PASSWORD)
    client = Jmap(node, web=api, listener="webmail")
    keys = [create(client, f"https://{HOST}/raced{i}", types=["InboxDelivery"])["id"] for i in range(RACED)]
    codes = {key: {"verificationCode": public.wait(f"/raced{i}")["verificationCode"]} for i, key in enumerate(keys)}
    same(len(client.call("PushSubscription/set", update=codes)["updated"]), RACED, "verified subscriptions")
    node.ctl("user", "secure", user, "--yes")


def new_key(ann, public):
    old, state = vapid_key(ann), ann.session()["state"]
    ann.node.ctl("cluster", "renew", "--yes")
    wait_for(lambda: vapid_key(ann) != old, 90, "cluster renew keeps the VAPID key", every=0.3)
    same((ann.call("PushSubscription/get")["list"], ann.session()["state"] == state), ([], False), "with a new key")
    create(ann, f"https://{HOST.upper()}:443/renewed?a=b")
    public.wait("/renewed?a=b")
    public.check_vapid("/renewed?a=b", vapid_key(ann))


def run(t):
    cert = certificate(t.folder("tls"), HOST)
    public, private = services(t, cert)
    dns = Dns({HOST: [("A", FAR)], "loopback.example": [("A", "127.0.0.1")], "private.example": [("A", "10.0.0.1")]})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=["limits.password_cost=1", f"queue.resolvers={dns.address}", f"queue.ca_file={cert[0]}"])
    node = cluster.follower()
    node.ctl("domain", "add", "example.org")
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    ann = Jmap(node, ANN)
    same(create(ann, f"https://{HOST}/off")["type"], "forbidden", "before the operator has enabled it")
    same(vapid_key(ann), None, "the VAPID key without push")
    node.ctl("settings", "set", "jmap.push", "yes")
    private_addresses(ann, private)
    for more in {"keys": {**KEYS, "auth": "AA"}}, {"verificationCode": "x"}, {"expires": "2001-01-01T00:00:00Z"}:
        same(create(ann, f"https://{HOST}/bad", **more).get("properties"), list(more), "a bad subscription")

    public.statuses["/moved"] = 307
    check(create(ann, f"https://{HOST}/moved", expires="2100-01-01T00:00:00Z")["expires"] < "2099", "the lifetime is not limited")
    public.wait("/moved")
    plain = subscribe(ann, public, "/plain")
    subscribe(ann, public, "/secret", keys=KEYS, types=["Email"])
    is_news = change(ann)
    public.wait("/plain", is_news)
    same(list(public.wait("/secret", is_news)["changed"][ann.account]), ["Email"], "the types that are pushed")
    same({fields["Content-Encoding"] for fields, _ in public.posts["/secret"]}, {"aes128gcm"}, "the encoding")
    same(ann.error("PushSubscription/get", properties=["url"]), "forbidden", "reading the URL")
    same(sorted(ann.call("PushSubscription/get", ids=[plain])["list"][0]), ["deviceClientId", "expires", "id", "types", "verificationCode"],
         "the properties")

    app = Jmap(node, ANN, json.loads(node.ctl("--json", "user", "app-password", "add", ANN, "phone").stdout)["password"])
    same(app.call("PushSubscription/get")["list"], [], "another credential's subscriptions")
    subscribe(app, public, "/revoked")
    node.ctl("user", "app-password", "remove", ANN, "phone")
    public.statuses["/plain"] = 410
    is_news = change(ann)
    public.wait("/secret", is_news)
    wait_for(lambda: not ann.call("PushSubscription/get", ids=[plain])["list"], 90, "410 does not end the subscription", every=0.3)

    inbox_delivery(node, public)
    web_logins(node, public)
    secured_while_pushing(node, public)

    leader = cluster.leader()
    leader.kill()
    ann = ann.on(next(n for n in cluster.nodes if n is not leader))
    leader.start()
    cluster.wait_well()
    public.wait("/secret", change(ann))
    same((list(filter(is_news, public.messages("/revoked"))), len(public.posts["/moved"]), "/redirected" in public.posts), ([], 1, False),
         "pushes after a revocation, without verification, and after a redirect")
    public.check_vapid("/secret", vapid_key(ann))  # from a follower and from both leaders
    new_key(ann, public)
    cluster.verify()
