"""JMAP's Mailbox/set, threads, queries and search snippets: results against a model in Python, rights, and undelete."""
import base64
import json
import random
import re
import threading
import time

from support.checks import same
from support.cluster import check, wait_for
from support.jmap import MAIL, Jmap
from support.mail import Imap, ImapNo

EMAILS = 90  # enough for a mailbox to get a full-text index
WORDS = "apple Banana cherry 发票 年度报告".split()
NAMES = ["Zoe", "adam", "Mia", ""]
KEYWORDS = ["$seen", "$flagged", "work"]


def create(client, name, parent=None, **more):
    result = client.call("Mailbox/set", create={"k": {"name": name, "parentId": parent, **more}})
    check(result["created"], f"create {name}: {result}")
    return result["created"]["k"]["id"]


def refusal(client, **args):
    """Of the one change that the call has, which must leave the mailboxes as they are."""
    result = client.call("Mailbox/set", **args)
    errors = result["notCreated"] or result["notUpdated"] or result["notDestroyed"]
    check(errors and result["oldState"] == result["newState"], f"{args}: {result}")
    error, = errors.values()
    return " ".join([error["type"], *error.get("properties", ())])


def applied(client, **args):
    result = client.call("Mailbox/set", **args)
    check(not (result["notCreated"] or result["notUpdated"] or result["notDestroyed"]), f"{args}: {result}")
    return result


def capability(client):
    return client.session()["accounts"][client.account]["accountCapabilities"][MAIL]


def by_name(client, **args):
    return {m["name"]: m for m in client.call("Mailbox/get", **args)["list"]}


def listed(imap, pattern):
    return {(name.decode().strip('"'), *sorted(set(flags.decode().split()) & {"\\Subscribed", "\\Flagged"}))
            for r in imap.do(f'LIST "" "{pattern}" RETURN (SUBSCRIBED SPECIAL-USE)')
            for flags, name in re.findall(rb'^\* LIST \((.*?)\) "/" (.*)', r[0])}


def mailbox_set(node, user):
    ann, imap = Jmap(node, user), Imap(node, user)
    inbox = by_name(ann)["INBOX"]["id"]
    made = applied(ann, create={"c": {"name": "Child", "parentId": "#p", "isSubscribed": False},
                                "p": {"name": "Parent", "role": "flagged", "sortOrder": 7}, "n": {"name": "e\u0301"}})["created"]
    parent, child = made["p"]["id"], made["c"]["id"]
    same((made["n"]["name"], made["p"]["totalEmails"], made["p"]["myRights"]["mayDelete"]), ("\u00e9", 0, True), "the server's properties")
    same(listed(imap, "Parent*"), {("Parent", "\\Flagged", "\\Subscribed"), ("Parent/Child",)}, "IMAP's view of new mailboxes")
    shared = create(ann, "Shared")
    for record, expected in (({"name": "Parent"}, "alreadyExists"), ({"name": "inbox"}, "alreadyExists"),
                             *(({"name": name}, "invalidProperties name") for name in ("", "a/b", "a\tb", "..", "x" * 256)),
                             ({"name": "bob@example.sg", "parentId": shared}, "invalidProperties name"),
                             ({"name": "a", "parentId": "Mfffff"}, "invalidProperties parentId"),
                             *(({"name": "a", "role": role}, "invalidProperties role") for role in ("flagged", "inbox", "other")),
                             ({"name": "a", "sortOrder": 1 << 31}, "invalidProperties sortOrder")):
        same(refusal(ann, create={"k": record}), expected, f"create {record}")
    for target, patch, expected in ((parent, {"parentId": child}, "invalidProperties parentId"), (inbox, {"name": "In"}, "forbidden"),
                                    (inbox, {"role": None}, "invalidProperties role"),
                                    (child, {"name": "New", "role": "flagged"}, "invalidProperties role")):
        same(refusal(ann, update={target: patch}), expected, f"update {patch}")
    same([refusal(ann, destroy=[m]) for m in (inbox, parent)], ["forbidden", "mailboxHasChild"], "destroy")
    same(ann.error("Mailbox/set", ifInState="0", destroy=[child]), "stateMismatch", "ifInState")

    # The first update needs the name and the role that the second gives up.
    applied(ann, ifInState=ann.call("Mailbox/get", ids=[])["state"],
            update={child: {"name": "Parent", "parentId": None, "role": "flagged", "isSubscribed": True, "sortOrder": 3},
                    parent: {"name": "Parent2", "role": None, "isSubscribed": False}})
    same(listed(imap, "Parent*"), {("Parent", "\\Flagged", "\\Subscribed"), ("Parent2",)}, "IMAP's view of the updates")
    same([(by_name(ann)[name]["id"], by_name(ann)[name]["sortOrder"]) for name in ("Parent", "Parent2")], [(child, 3), (parent, 7)], "ids")

    chain = [shared]
    while len(chain) < capability(ann)["maxMailboxDepth"]:
        chain.append(create(ann, "level", chain[-1]))
    same(refusal(ann, create={"k": {"name": "a", "parentId": chain[-1]}}), "invalidProperties parentId", "maxMailboxDepth")
    same(applied(ann, destroy=chain)["destroyed"], chain[::-1], "children go first")
    imap.do("CREATE SharedByImap")
    imap.do("SUBSCRIBE SharedByImap")
    imap.do("DELETE SharedByImap")
    same([r[0].split()[-1].strip(b'"') for r in imap.do('LSUB "" "Shared*"')], [b"SharedByImap"], "subscriptions of deleted mailboxes")

    node.ctl("user", "retention", user, "0")
    node.ctl("user", "hold", user)
    for mailbox, text in ("Parent", b"only here"), ("Parent", b"twice"), ("INBOX", b"twice"):
        imap.append(mailbox, b"Subject: " + text + b"\r\n\r\n")
    same(refusal(ann, destroy=[child]), "mailboxHasEmail", "a mailbox with mail")
    applied(ann, destroy=[child], onDestroyRemoveEmails=True)
    same([(e["subject"], e["mailboxIds"]) for e in ann.call("Email/get", properties=["subject", "mailboxIds"])["list"]],
         [("twice", {inbox: True})], "the Emails that are left")

    def is_restored():
        node.ctl("undelete", user, "--mailbox", "Parent", ok=False)  # the messages of a deleted mailbox become restorable in the background
        return ann.call("Email/query", filter={"subject": "only"})["ids"]
    wait_for(is_restored, 120, "mail under a legal hold cannot be restored", every=0.5)
    imap.logout()


def roles_are_unique(node, user):
    """IMAP may give two mailboxes one special use."""
    ann, imap = Jmap(node, user), Imap(node, user)
    imap.do("CREATE Outbox (USE (\\Sent))")
    imap.logout()
    before, state = by_name(ann), ann.call("Mailbox/get", ids=[])["state"]
    same([before[name]["role"] for name in ("Sent", "Outbox")], ["sent", None], "the roles")
    applied(ann, destroy=[before["Sent"]["id"]])
    same((ann.call("Mailbox/changes", sinceState=state)["updated"], by_name(ann)["Outbox"]["role"]), ([before["Outbox"]["id"]], "sent"),
         "the role's next mailbox")


def mail_arrives_meanwhile(node, user):
    """Either the message or the destroy is refused."""
    ann, imap = Jmap(node, user), Imap(node, user)
    for i in range(10):
        mailbox, results = create(ann, f"Race{i}"), []
        destroy = threading.Thread(target=lambda: results.append(ann.call("Mailbox/set", destroy=[mailbox])))
        destroy.start()
        time.sleep(i / 1000)  # only varies which comes first
        try:
            saved = imap.append(f"Race{i}", b"Subject: race\r\n\r\n")
        except ImapNo:
            saved = None
        destroy.join()
        check(not (saved and results[0]["destroyed"]), f"a mailbox was destroyed with the message {saved}")
    imap.logout()


def mailbox_query(node, user):
    ann = Jmap(node, user)
    b, a = create(ann, "q-b", sortOrder=1), create(ann, "q-A", sortOrder=2, isSubscribed=False)
    z, c = create(ann, "q-z", a), create(ann, "q-c", a)
    ours, names = {"name": "Q-"}, [{"property": "name"}]
    for args, expected in (({"sort": names}, [a, b, c, z]), ({"sort": names, "sortAsTree": True}, [a, c, z, b]),
                           ({"sort": [{"property": "name", "isAscending": False}], "sortAsTree": True}, [b, a, z, c]),
                           ({"sort": [{"property": "sortOrder"}]}, [c, z, b, a]),
                           ({"filter": {**ours, "isSubscribed": True}, "sort": names}, [b, c, z]),
                           ({"filter": {**ours, "isSubscribed": True}, "filterAsTree": True}, [b]),
                           ({"filter": {**ours, "parentId": None, "role": None, "hasAnyRole": False}}, [b, a]),
                           ({"filter": {"parentId": a}}, [c, z]), ({"filter": {"parentId": "nonsense"}}, [])):
        same(ann.call("Mailbox/query", **{"filter": ours, **args})["ids"], expected, f"Mailbox/query {args}")


def sharee(node, owner, user):
    ann, bob, imap = Jmap(node, owner), Jmap(node, user), Imap(node, owner)
    there = {"accountId": ann.account}
    team, secret = create(ann, "Team"), create(ann, "Secret")
    imap.append("Team", b"Message-ID: <team@x>\r\nSubject: plan\r\n\r\nplan\r\n")
    imap.do("APPEND Secret (\\Flagged) {}", b"References: <team@x>\r\nSubject: plan\r\n\r\nsecret plan\r\n")
    shown, hidden = (ann.call("Email/query", filter={"inMailbox": m})["ids"][0] for m in (team, secret))
    thread = ann.call("Email/get", ids=[shown], properties=["threadId"])["list"][0]["threadId"]
    imap.do(f"SETACL Team {user} lr")
    for client, emails, flagged in (ann, {shown, hidden}, {shown, hidden}), (bob, {shown}, set()):
        same(set(client.call("Thread/get", **there, ids=[thread])["list"][0]["emailIds"]), emails, "the thread")
        for condition, expected in (({"text": "plan"}, emails), ({"subject": "plan"}, emails),
                                    ({"someInThreadHaveKeyword": "$flagged"}, flagged)):
            same(set(client.call("Email/query", **there, filter=condition, sort=[{"property": "size"}])["ids"]), expected, condition)
    same(bob.call("Email/query", **there, filter={"inMailbox": secret}, calculateTotal=True)["total"], 0, "a hidden mailbox")
    same(bob.call("SearchSnippet/get", **there, filter={"text": "plan"}, emailIds=[hidden])["notFound"], [hidden], "a hidden snippet")
    same(bob.call("Mailbox/query", **there)["ids"], [team], "shared mailboxes")
    for change in ({"create": {"k": {"name": "a", "parentId": team}}}, {"create": {"k": {"name": "a"}}}, {"destroy": [team]},
                   *({"update": {team: patch}} for patch in ({"name": "Mine"}, {"role": "flagged"}, {"sortOrder": 1}))):
        same(refusal(bob, **there, onDestroyRemoveEmails=True, **change), "forbidden", f"without the right: {change}")
    same(refusal(bob, **there, destroy=[secret]), "notFound", "a hidden mailbox")
    applied(bob, **there, update={team: {"isSubscribed": False}})
    same([by_name(client, **there)["Team"]["isSubscribed"] for client in (ann, bob)], [True, False], "each user's subscription")
    imap.do(f"SETACL Team {user} lrkx")
    made = applied(bob, **there, create={"k": {"name": "a", "parentId": team}})["created"]["k"]["id"]
    applied(bob, **there, update={made: {"name": "b"}})
    same(by_name(ann)["b"]["parentId"], team, "a sharee's mailbox")
    applied(bob, **there, destroy=[made])
    imap.logout()


# ---- Email/query ----

def emails_make(node, user, rng):
    """Returns what the model knows of each Email."""
    ann, imap, emails = Jmap(node, user), Imap(node, user), []
    boxes = {"INBOX": by_name(ann)["INBOX"]["id"], "Other": create(ann, "Other")}
    for n in range(EMAILS):
        root = rng.choice(emails)["root"] if n and rng.random() < 0.5 else n
        e = {"root": root, "name": rng.choice(NAMES), "address": f"s{rng.randrange(4)}@example.org",
             "to": f"t{rng.randrange(4)}@example.org",
             "cc": rng.choice(WORDS[:3]) + "@cc.example", "bcc": f"b{n % 3}@example.org", "subject": " ".join(rng.sample(WORDS, 2)),
             "body": " ".join(rng.sample(WORDS, 2)), "keywords": rng.sample(KEYWORDS, rng.randrange(3)), "sent": rng.randrange(60),
             "received": rng.randrange(40), "file": n % 7 == 0, "list": n % 4 == 0, "in": ["INBOX", "Other"][n % 9 == 0:1 + (n % 3 == 0)]}
        e["subject"] = (e if root == n else emails[root])["subject"]
        charset = rng.choice(["utf-8", "gb2312"])
        subject = base64.b64encode((("" if root == n else "Re: ") + e["subject"]).encode(charset)).decode()
        text = (f"From: {e['name']} <{e['address']}>\r\nTo: {e['to']}\r\nCc: {e['cc']}\r\nBcc: {e['bcc']}\r\n"
                f"Subject: =?{charset}?B?{subject}?=\r\n"
                f"Date: Mon, 01 Jan 2024 10:00:{e['sent']:02} +0000\r\nMessage-ID: <{n}@x>\r\nX-Route: cherry\r\n" +
                f"References: <{root}@x>\r\n" * (root != n) + "List-Id: <news.example>\r\n" * e["list"] +
                f"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/html; charset={charset}\r\n\r\n"
                f"<p class=apple>{e['body']}</p>{' ' * rng.randrange(99)}\r\n" +
                "--b\r\nContent-Type: application/pdf; name=contract.pdf\r\n\r\nx\r\n" * e["file"] + "--b--\r\n").encode(charset)
        flags = " ".join(k.replace("$", "\\") for k in e["keywords"])
        for name in e["in"]:
            imap.do(f'APPEND {name} ({flags}) "01-Feb-2024 00:00:{e["received"]:02} +0000" {{}}', text)
        emails.append({**e, "size": len(text), "in": {boxes[name] for name in e["in"]}})
    imap.logout()
    for found in ann.call("Email/get", properties=["messageId", "threadId"])["list"]:
        emails[int(found["messageId"][0].partition("@")[0])].update(found)
    for e in emails:
        e["thread"] = [other for other in emails if other["root"] == e["root"]]
    return emails, list(boxes.values())


def second(n):
    return f"2024-02-01T00:00:{n:02}Z"


def has(text, wanted):
    return all(term.lower() in text.lower() for term in ([wanted[1:-1]] if wanted.startswith('"') else wanted.split()))


CONDITIONS = {
    "inMailbox": lambda e, v: v in e["in"], "inMailboxOtherThan": lambda e, v: bool(e["in"] - set(v)),
    "before": lambda e, v: second(e["received"]) < v, "after": lambda e, v: second(e["received"]) >= v,
    "minSize": lambda e, v: e["size"] >= v, "maxSize": lambda e, v: e["size"] < v,
    "hasKeyword": lambda e, v: v.lower() in e["keywords"], "notKeyword": lambda e, v: v.lower() not in e["keywords"],
    "allInThreadHaveKeyword": lambda e, v: all(v.lower() in o["keywords"] for o in e["thread"]),
    "someInThreadHaveKeyword": lambda e, v: any(v.lower() in o["keywords"] for o in e["thread"]),
    "noneInThreadHaveKeyword": lambda e, v: not any(v.lower() in o["keywords"] for o in e["thread"]),
    "hasAttachment": lambda e, v: e["file"] == v, "from": lambda e, v: has(f"{e['name']}|<{e['address']}>", v),
    **{field: lambda e, v, field=field: has(e[field], v) for field in ("cc", "bcc", "subject", "body")},
    "to": lambda e, v: has(f"<{e['to']}>", v),
    "text": lambda e, v: has("|".join([e[field] for field in ("name", "cc", "subject", "body")] + ["contract"] * e["file"]), v),
    "attachmentName": lambda e, v: has("contract.pdf" * e["file"], v),
    "header": lambda e, v: e["list"] and has("news.example", "".join(v[1:])),
}
SORTS = {"receivedAt": lambda e: e["received"], "sentAt": lambda e: e["sent"], "size": lambda e: e["size"], "to": lambda e: e["to"],
         "from": lambda e: (e["name"] or e["address"]).lower(), "subject": lambda e: e["subject"].lower(),
         "snoozedUntil": lambda e: e["received"],
         **{name: lambda e, name=name: CONDITIONS[name](e, "work")
            for name in ("hasKeyword", "allInThreadHaveKeyword", "someInThreadHaveKeyword")}}


def matches(e, node):
    if "operator" not in node:
        return all(CONDITIONS[name](e, value) for name, value in node.items())
    results = [matches(e, operand) for operand in node["conditions"]]
    return {"AND": all(results), "OR": any(results), "NOT": not any(results)}[node["operator"]]


def value_draw(rng, name, emails, boxes):
    if name.endswith("Keyword"):
        return rng.choice(KEYWORDS + ["WORK"])
    texts = WORDS + ["BANANA apple", '"apple cherry"', "报告", "票", "contract", "nowhere", ""]
    return rng.choice({"inMailbox": boxes + ["none"], "inMailboxOtherThan": [[], boxes[:1], boxes], "hasAttachment": [True, False],
                       "before": [second(20), second(39)], "after": [second(5), second(20)],
                       "from": ["zoe", "s1@", "adam s2", "<S1@example.org>"], "to": ["t1", "<t1@example.org>", "<1@example.org>"],
                       "bcc": ["b2"], "minSize": [rng.choice(emails)["size"]], "maxSize": [rng.choice(emails)["size"]],
                       "attachmentName": ["CONTRACT", ".pdf tract", "apple"],
                       "header": [["list-id"], ["List-Id", "NEWS"], ["List-Id", "apple"]]}.get(name, texts))


def filter_draw(rng, emails, boxes, depth=0):
    if depth < 2 and rng.random() < 0.5:
        return {"operator": rng.choice(["AND", "OR", "NOT"]),
                "conditions": [filter_draw(rng, emails, boxes, depth + 1) for _ in range(rng.randrange(3))]}
    return {name: value_draw(rng, name, emails, boxes) for name in rng.sample(list(CONDITIONS), rng.randrange(3))}


def query_check(ann, rng, emails, condition):
    sort = [{"property": name, "isAscending": rng.random() < 0.5, "keyword": "work"} for name in rng.sample(list(SORTS), rng.randrange(3))]
    args, by_id = {"filter": condition, "sort": sort, "calculateTotal": True}, {e["id"]: e for e in emails}
    whole = ann.call("Email/query", **args)["ids"]
    same(sorted(whole), sorted(e["id"] for e in emails if matches(e, condition)), args)
    expected = whole
    for by in reversed(sort):
        expected = sorted(expected, key=lambda i: SORTS[by["property"]](by_id[i]), reverse=not by["isAscending"])
    same(whole, expected, f"the order of {args}")
    if rng.random() < 0.5:
        args["collapseThreads"] = True
        whole = [i for n, i in enumerate(whole) if all(by_id[i]["root"] != by_id[earlier]["root"] for earlier in whole[:n])]
    offset, anchor = rng.randrange(-6, 6), rng.randrange(len(whole)) if whole and rng.random() < 0.5 else None
    window = {"position": offset} if anchor is None else {"anchor": whole[anchor], "anchorOffset": offset}
    start = max(0, anchor + offset if anchor is not None else offset + len(whole) * (offset < 0))
    result = ann.call("Email/query", **args, **window, limit=4)
    same((result["ids"], result["position"], result["total"]), (whole[start:start + 4], start, len(whole)), f"{window} of {args}")


def email_query(t, node, user):
    rng, ann = random.Random(52), Jmap(node, user)
    emails, boxes = emails_make(node, user, rng)
    wait_for(lambda: node.metric("merlion_texts_indexed_total") >= 64, 120, "no full-text index is made")
    same({frozenset(thread["emailIds"]) for thread in ann.call("Thread/get")["list"]},
         {frozenset(other["id"] for other in e["thread"]) for e in emails}, "the threads")
    same(set(capability(ann)["emailQuerySortOptions"]), set(SORTS), "sorts")
    for name in [*CONDITIONS] * 2:
        query_check(ann, rng, emails, {name: value_draw(rng, name, emails, boxes)})
    for _ in range(60 if t.quick else 1000):
        query_check(ann, rng, emails, filter_draw(rng, emails, boxes))
    for args, expected in (({"filter": {"header": []}}, "invalidArguments"), ({"sort": [{"property": "hasKeyword"}]}, "invalidArguments"),
                           ({"filter": {"text": "a " * 513}}, "unsupportedFilter"), ({"filter": {"body": "a" * 4097}}, "unsupportedFilter"),
                           ({"filter": {"text": "nowhere"}, "anchor": emails[0]["id"]}, "anchorNotFound")):
        same(ann.error("Email/query", **args), expected, str(args)[:80])


def snippets(node, user):
    ann, imap = Jmap(node, user), Imap(node, user)
    html = "<style>发票</style><p>" + "filler " * 3000 + "请查收<b>发票</b> &lt;script&gt; &amp; more</p>"
    imap.append("INBOX", "Subject: <img> 发票 & more\r\nContent-Type: text/html; charset=gb2312\r\n"
                "Content-Transfer-Encoding: base64\r\n\r\n".encode() +
                base64.encodebytes(html.encode("gb2312")).replace(b"\n", b"\r\n"))
    imap.logout()
    email, = ann.call("Email/query", filter={"body": "查收发票"})["ids"]
    subject = "&lt;img&gt; <mark>发票</mark> &amp; more"
    preview = "filler filler filler 请查收<mark>发票</mark> &lt;script&gt; &amp; more"
    for condition, expected in (({"text": "发票"}, (subject, preview)), ({"subject": "发票"}, (subject, None)),
                                ({"body": "发票"}, (None, preview)),
                                ({"operator": "NOT", "conditions": [{"text": "发票"}]}, (None, None)), (None, (None, None))):
        result = ann.call("SearchSnippet/get", filter=condition, emailIds=[email, "none"])
        same(([(s["subject"], s["preview"]) for s in result["list"]], result["notFound"]), ([expected], ["none"]), json.dumps(condition))


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1"])
    node = cluster.nodes[0]
    ann, bob, eve = cluster.add_users(3)
    email_query(t, node, eve)
    mailbox_set(node, ann)
    roles_are_unique(node, ann)
    mail_arrives_meanwhile(node, ann)
    mailbox_query(node, ann)
    sharee(node, ann, bob)
    snippets(node, bob)
    cluster.verify()
