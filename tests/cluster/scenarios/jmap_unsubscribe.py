"""Email/unsubscribe (RFC 8058): the POST, the DKIM signature that it needs, and no private addresses.

It uses the network namespaces and the mock HTTPS services of jmap-push. python3-dkim signs the messages."""
import dkim

from support.addresses import ANN
from support.checks import same
from support.cluster import PASSWORD
from support.dkim_keys import dkim_keys
from support.dns import Dns
from support.jmap import Jmap
from support.mail import Smtp
from support.push import FAR, HOST, NEAR, services
from support.sink import certificate

POST = "List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n"
SIGNED = (b"from", b"list-unsubscribe", b"list-unsubscribe-post")


def run(t):
    cert, key = certificate(t.folder("tls"), HOST), dkim_keys()[1]
    public, private = services(t, cert)
    dns = Dns({HOST: [("A", FAR)], "loopback.example": [("A", "127.0.0.1")], "private.example": [("A", "10.0.0.1")],
               f"{key.selector}._domainkey.news.example": [key.record]})
    t.cleanups.append(dns.end)
    node = t.cluster(nodes=1, settings=["limits.password_cost=1", f"queue.resolvers={dns.address}", f"queue.ca_file={cert[0]}"]).nodes[0]
    node.ctl("domain", "add", "example.org")
    node.ctl("settings", "set", "check.trusted", "none")
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    ann, smtp, seen = Jmap(node, ANN), Smtp(node), set()

    def deliver(urls, post=POST, signed=SIGNED, signer=b"news.example", front=""):
        mail = f"From: news@news.example\r\nList-Unsubscribe: {urls}\r\n{post}Subject: {len(seen)}\r\n\r\nNews.\r\n".encode()
        signature = dkim.sign(mail, key.selector.encode(), signer, key.private, signature_algorithm=key.algorithm, include_headers=signed)
        smtp.send("news@news.example", [ANN], front.encode() + signature + mail)
        email, = set(ann.call("Email/query")["ids"]) - seen
        seen.add(email)
        return email

    good = deliver(f"<mailto:leave@news.example>, <http://{HOST}/plain>,\r\n <HTTPS://{HOST}/leave?\r\n who=ann>")
    same(ann.call("Email/unsubscribe", id=good)["id"], good, "the response")
    (fields, body), = public.posts["/leave?who=ann"]
    same((body, fields["Content-Type"], fields["Cookie"], fields["Authorization"]),
         (b"List-Unsubscribe=One-Click", "application/x-www-form-urlencoded", None, None), "the request")

    url = f"<https://{HOST}/never>"
    forged = "Authentication-Results: other.example;\r\n\tdkim=pass header.d=unknown.example header.s=ed\r\n"
    for what, email in {"no POST field": deliver(url, post=""), "no HTTPS": deliver(f"<http://{HOST}/never>"),
                        "unsigned fields": deliver(url, signed=SIGNED[:2]),
                        "forged results": deliver(url, signer=b"unknown.example", front=forged),
                        "an added field": deliver(url, front=f"List-Unsubscribe: {url}\r\n"),
                        "a private address": deliver("<https://10.0.0.1/>")}.items():
        same(ann.error("Email/unsubscribe", id=email), "notOneClick", what)
    altered = ann.download(ann.call("Email/get", ids=[good], properties=["blobId"])["list"][0]["blobId"]).replace(b"/leave?", b"/never?")
    inbox = ann.call("Mailbox/query", filter={"role": "inbox"})["ids"][0]
    blob = ann.upload(altered)["blobId"]
    imported = ann.call("Email/import", emails={"a": {"blobId": blob, "mailboxIds": {inbox: True}}})["created"]["a"]["id"]
    seen.add(imported)
    same(ann.error("Email/unsubscribe", id=imported), "notOneClick", "an imported message with the server's own fields")
    public.statuses.update({"/moved": 307, "/broken": 500})
    for target in f"{HOST}/moved", f"{HOST}/broken", "loopback.example/", "private.example/", f"{NEAR}/":
        same(ann.error("Email/unsubscribe", id=deliver(f"<https://{target}>")), "unsubscribeFailed", target)
    same(ann.error("Email/unsubscribe", id="Enone"), "notFound", "an unknown Email")
    node.ctl("user", "protocols", ANN, "--submission", "off", "--yes")
    same(ann.error("Email/unsubscribe", id=good), "forbidden", "without the right to send")
    node.ctl("user", "protocols", ANN, "--submission", "on", "--yes")
    node.ctl("settings", "set", "jmap.unsubscribe", "no")
    same(ann.error("Email/unsubscribe", id=good), "forbidden", "with jmap.unsubscribe = no")
    same(({path: len(posts) for path, posts in public.posts.items()}, private.connections),
         ({"/leave?who=ann": 1, "/moved": 1, "/broken": 1}, 0), "all requests, and connections to the cluster's own machine")
    smtp.quit()
