"""Random JMAP and IMAP changes on all nodes, with failovers: clients that only follow /changes and /queryChanges have the server's state.

No client ever resynchronizes. SEED=N chooses other changes; how they interleave with the clients' requests is up to the machine.
"""
import contextlib
import http.client
import json
import os
import random
import re
import threading
import time

from support.checks import same
from support.cluster import check, wait_for
from support.jmap import HttpError, Jmap, MethodError, ref
from support.mail import Imap, ImapNo

TYPES = {"Mailbox": None, "Thread": None, "Email": ["threadId", "mailboxIds", "keywords", "receivedAt", "size", "subject"]}
FLAGS = {"$seen": "\\Seen", "$flagged": "\\Flagged", "$draft": "\\Draft", "work": "work"}
TEAM = "Team"  # shared. It is never deleted and has no children, as either may make a sharee resynchronize
PATIENCE_S = 180


def attempt(action):
    """action(), or None if a node was away."""
    try:
        return action()
    except (OSError, http.client.HTTPException, json.JSONDecodeError):
        pass
    except HttpError as e:
        check(e.status in (429, 503), str(e))
    except MethodError as e:
        check(e.type in ("serverUnavailable", "serverPartialFail"), str(e))
    except ImapNo as e:
        check(str(e).startswith("NO "), f"IMAP: {e}")
    return None


def queries_of(inbox, team):
    def by(name, ascending=True, **more):
        return {"property": name, "isAscending": ascending, **more}
    newest, collapsed = [by("receivedAt", False)], {"collapseThreads": True}
    return [("Mailbox", {"sort": [by("name")]}), ("Mailbox", {"sort": [by("sortOrder"), by("name", False)], "sortAsTree": True}),
            ("Mailbox", {"filter": {"isSubscribed": True}, "filterAsTree": True}),
            *(("Email", args) for args in (
                {}, collapsed, {"filter": {"inMailbox": inbox}, "sort": newest},
                {"filter": {"inMailbox": inbox}, "sort": newest, **collapsed},
                {"filter": {"inMailbox": team, "after": "2024-02-01T00:00:03Z"}, "sort": [by("receivedAt")], **collapsed},
                {"filter": {"notKeyword": "$seen"}, "sort": newest, **collapsed},
                {"filter": {"someInThreadHaveKeyword": "$flagged", "inMailboxOtherThan": [team]}},
                {"filter": {"allInThreadHaveKeyword": "$seen"}, "sort": [by("size")], **collapsed},
                {"filter": {"inMailbox": inbox}, "sort": [by("someInThreadHaveKeyword", False, keyword="work"), *newest]},
                {"filter": {"text": "发票"}, "sort": [by("subject")], **collapsed}))]


class Follower:
    """A client's copy of an account. Each request goes to any node."""

    def __init__(self, client, account, queries, rng):
        self.client, self.account, self.queries, self.rng = client, account, queries, rng
        self.states, self.data = self.download()

    def calls(self, *calls):
        def once():
            node = self.rng.choice(self.client.node.cluster.nodes)
            return self.client.on(node).calls(*((name, {"accountId": self.account, **args}) for name, args in calls))
        return wait_for(lambda: attempt(once), PATIENCE_S, f"no node answers {calls[0]}")

    def download(self):
        """The states and the data: records by id for each type, then the ids of each query."""
        results = self.calls(*((f"{name}/get", {"properties": properties}) for name, properties in TYPES.items()),
                             *((f"{name}/query", args) for name, args in self.queries))
        return ([r.get("state") or r["queryState"] for r in results],
                [{record["id"]: record for record in r["list"]} if "list" in r else r["ids"] for r in results])

    def records_follow(self, i, name):
        records, more = self.data[i], True
        while more:
            most = self.rng.choice([100, 1000] if name == "Mailbox" else [1, 3, 1000])  # one move changes several mailboxes
            changed = {"#properties": ref(0, "Mailbox/changes", "/updatedProperties")} if name == "Mailbox" else {"properties": TYPES[name]}
            changes, created, updated = self.calls(
                (f"{name}/changes", {"sinceState": self.states[i], "maxChanges": most}),
                (f"{name}/get", {"#ids": ref(0, f"{name}/changes", "/created"), "properties": TYPES[name]}),
                (f"{name}/get", {"#ids": ref(0, f"{name}/changes", "/updated"), **changed}))
            for record in created["list"] + updated["list"]:
                records.setdefault(record["id"], {}).update(record)
            for gone in changes["destroyed"] + created["notFound"] + updated["notFound"]:
                records.pop(gone, None)
            self.states[i], more = changes["newState"], changes["hasMoreChanges"]

    def query_follow(self, i, name, args):
        changes, = self.calls((f"{name}/queryChanges",
                               {**args, "sinceQueryState": self.states[i], "calculateTotal": self.rng.random() < 0.5}))
        ids = [kept for kept in self.data[i] if kept not in changes["removed"]]
        for added in changes["added"]:
            check(added["index"] <= len(ids) and added["id"] not in ids,
                  f"{name}/queryChanges {args}: {changes} does not fit {self.data[i]}")
            ids.insert(added["index"], added["id"])
        same(changes.get("total", len(ids)), len(ids), f"the total of {name}/queryChanges {args}")
        self.states[i], self.data[i] = changes["newQueryState"], ids

    def follow(self, share=1.0):
        for i, name in enumerate(TYPES):
            if self.rng.random() < share:
                self.records_follow(i, name)
        for i, (name, args) in enumerate(self.queries, len(TYPES)):
            if self.rng.random() < share:
                self.query_follow(i, name, args)

    def compare(self, look=lambda: True):
        """Returns what look() gave in the state that was compared. A write whose outcome was unknown may still take effect."""
        def steady():
            self.follow()
            seen, (states, data) = attempt(look), self.download()
            return seen and states == self.states == self.download()[0] and (seen, data)
        seen, data = wait_for(steady, PATIENCE_S, "the states keep changing, or IMAP fails")
        for what, ours, theirs in zip([*TYPES, *self.queries], self.data, data):
            if isinstance(ours, dict):
                ours, theirs = ({key: a[key] for key in a if a[key] != b.get(key)} for a, b in ((ours, theirs), (theirs, ours)))
            same(ours, theirs, f"the client's {what}")
        return seen


def paths_of(mailboxes):
    def path(m):
        return (path(mailboxes[m["parentId"]]) + "/" if m["parentId"] else "") + m["name"]
    return {m["id"]: path(m) for m in mailboxes.values()}


class Writer:
    def __init__(self, client, user, sharee, rng):
        self.client, self.user, self.sharee, self.rng = client, user, sharee, rng
        self.done = self.serial = 0

    def run(self, until):
        deadline = time.monotonic() + PATIENCE_S
        while self.done < until:
            check(time.monotonic() < deadline, f"no change after number {self.done} succeeds")
            if attempt(self.change):
                self.done, deadline = self.done + 1, time.monotonic() + PATIENCE_S
            else:
                time.sleep(0.01)

    def change(self):
        """True if it was accepted."""
        self.node = self.rng.choice(self.client.node.cluster.nodes)
        self.jmap = self.client.on(self.node)
        mailboxes, emails = self.jmap.calls(("Mailbox/get", {}), ("Email/query", {}))
        self.paths, self.emails = paths_of({m["id"]: m for m in mailboxes["list"]}), emails["ids"]
        self.serial += 1
        changes = {self.imap_append: 8, self.imap_messages: 6, self.imap_mailbox: 2, self.jmap_import: 3, self.jmap_email: 6,
                   self.jmap_mailbox: 3, self.sharee_reads: 1}
        return self.rng.choices(list(changes), changes.values())[0]()

    # ---- choices ----

    def mailbox(self, *but):
        return self.rng.choice([m for m, path in self.paths.items() if path not in but])

    def target(self):
        return self.rng.choice([self.mailbox(), *(m for m, path in self.paths.items() if path in ("INBOX", TEAM))])

    def keywords(self):
        return self.rng.sample(list(FLAGS), self.rng.randrange(3))

    def flags(self):
        return " ".join(FLAGS[k] for k in self.keywords())

    def message(self):
        """Of a small set, so that messages come twice, come back after an expunge, and come before those that they reply to."""
        n = self.rng.randrange(20 + self.serial // 4)
        references = f"References: <{n // 4}@x>\r\n" if n % 3 else ""
        return f"Message-ID: <{n}@x>\r\n{references}Subject: s{n % 7 // 5}\r\n\r\n{'发票' * (n % 2)}{'.' * (n % 5)}\r\n".encode()

    # ---- IMAP ----

    def imap(self, *commands, literal=None, user=None):
        with contextlib.closing(Imap(self.node)) as imap:
            imap.login(user or self.user)
            for command in commands:
                imap.do(command, *([literal] if literal else []))
        return True

    def imap_append(self):
        date = f"01-Feb-2024 00:00:{self.rng.randrange(20):02} +0000"
        return self.imap(f'APPEND "{self.paths[self.target()]}" ({self.flags()}) "{date}" {{}}', literal=self.message())

    def uids(self):
        first = self.rng.randrange(1, 3 + self.serial // 8)
        return self.rng.choice([f"{first}:{first + 2}", "*"])

    def imap_messages(self):
        uids, other, sign = self.uids(), self.paths[self.target()], self.rng.choice("+-")
        return self.imap(f'SELECT "{self.paths[self.target()]}"', *self.rng.choice([
            [f"UID STORE {uids} {sign}FLAGS ({self.flags()})"], [f"UID STORE {uids} {sign}FLAGS (\\Deleted)"],
            [f"UID STORE {uids} +FLAGS (\\Deleted)", "EXPUNGE"], [f'UID COPY {uids} "{other}"'], [f'UID MOVE {uids} "{other}"']]))

    def imap_mailbox(self):
        path, parent = self.paths[self.mailbox(TEAM)], self.rng.choice(["", self.paths[self.mailbox(TEAM)] + "/"])
        return self.imap(self.rng.choice([f'CREATE "{parent}m{self.serial}"', f'CREATE "{path}"',
                                          f"CREATE s{self.serial} (USE (\\Sent))", f'RENAME "{path}" "{parent}m{self.serial}"',
                                          f'DELETE "{path}"', f'SUBSCRIBE "{path}"', f'UNSUBSCRIBE "{path}"']))

    def sharee_reads(self):
        return self.imap(f'SELECT "Shared/{self.user}/{TEAM}"',
                         f"UID STORE {self.uids()} {self.rng.choice('+-')}FLAGS (\\Seen)", user=self.sharee)

    # ---- JMAP ----

    def set(self, method, **args):
        result = self.jmap.call(method, **args)
        return any(result.get(kind) for kind in ("created", "updated", "destroyed"))

    def jmap_import(self):
        return self.set("Email/import", emails={"k": {
            "blobId": self.jmap.upload(self.message())["blobId"], "mailboxIds": {self.target(): True, self.target(): True},
            "keywords": dict.fromkeys(self.keywords(), True), "receivedAt": f"2024-02-01T00:00:{self.rng.randrange(20):02}Z"}})

    def jmap_email(self):
        ids, on = self.rng.sample(self.emails, min(len(self.emails), self.rng.randrange(1, 4))), self.rng.choice([True, None])
        patch = self.rng.choice([{"keywords": dict.fromkeys(self.keywords(), True)}, {f"keywords/{self.rng.choice(list(FLAGS))}": on},
                                 {"mailboxIds": {self.target(): True}}, {f"mailboxIds/{self.target()}": on}, None])
        return self.set("Email/set", **({"update": dict.fromkeys(ids, patch)} if patch else {"destroy": ids[:1]}))

    def jmap_mailbox(self):
        values = {"name": f"{self.rng.choice('amz')}{self.serial}", "parentId": self.rng.choice([None, self.mailbox(TEAM)]),
                  "sortOrder": self.rng.randrange(3), "isSubscribed": self.rng.random() < 0.7,
                  "role": self.rng.choice([None, None, "flagged"])}
        return self.set("Mailbox/set", onDestroyRemoveEmails=self.rng.random() < 0.7, **self.rng.choice([
            {"create": {"k": values}}, {"update": {self.mailbox(TEAM): dict(self.rng.sample(list(values.items()), 2))}},
            {"destroy": [self.mailbox(TEAM)]}]))


def imap_look(node, user):
    """For each mailbox: (EMAILID, THREADID, flags) of its messages without \\Deleted, and whether SEARCH THREADID agrees with FETCH."""
    found = {}
    with contextlib.closing(Imap(node)) as imap:
        imap.login(user)
        for line, in imap.do('LIST "" *'):
            if not line.startswith(b"* LIST") or b"\\Noselect" in line:
                continue
            path = line.decode().partition(' "/" ')[2].strip('"')
            imap.select(path, "EXAMINE")
            rows = [tuple(re.search(rf"{item} \(?([^()]*)", r[0].decode())[1].split() for item in ("UID", "EMAILID", "THREADID", "FLAGS"))
                    for r in imap.do("UID FETCH 1:* (UID EMAILID THREADID FLAGS)") if b"EMAILID" in r[0]]
            rows = [(uid[0], email[0], thread[0], flags) for uid, email, thread, flags in rows if "\\Deleted" not in flags]
            thread = rows[0][2] if rows else "T1"
            searched = [r[0].decode().split()[2:] for r in imap.do(f"UID SEARCH UNDELETED THREADID {thread}")
                        if r[0].startswith(b"* SEARCH")]
            found[path] = [row[1:] for row in rows], searched == [[row[0] for row in rows if row[2] == thread]]
    return found


def imap_compare(seen, mailboxes, threads, emails):
    for mailbox, path in paths_of(mailboxes).items():
        rows, search_agrees = seen.get(path, ([], True))
        inside = [e for e in emails.values() if mailbox in e["mailboxIds"]]
        unread = [e for e in inside if not {"$seen", "$draft"} & set(e["keywords"])]
        same({row[:2] for row in rows}, {(e["id"], e["threadId"]) for e in inside}, f"EMAILID and THREADID in {path}")
        check(search_agrees, f"SEARCH THREADID differs from FETCH in {path}: {rows}")
        same([mailboxes[mailbox][count] for count in ("totalEmails", "unreadEmails", "totalThreads", "unreadThreads")],
             [len(inside), len(unread), len({e["threadId"] for e in inside}), len({e["threadId"] for e in unread})],
             f"the counts of {path}")
    same({(t["id"], email) for t in threads.values() for email in t["emailIds"]},
         {(e["threadId"], e["id"]) for e in emails.values()}, "threads")
    for thread in threads.values():
        dates = [emails[email]["receivedAt"] for email in thread["emailIds"]]
        same(dates, sorted(dates), f"the order of {thread}")


def rare_cases(follower, client, imap):
    """Records that move although they have not changed. Random changes seldom cause that between two requests."""
    def append(name, parent, second):
        imap.do(f'APPEND INBOX "01-Feb-2024 00:00:{second:02} +0000" {{}}',
                f"Message-ID: <{name}@x>\r\nReferences: <{parent}@x>\r\n\r\n".encode())

    def expunge(uid):
        imap.do(f"UID STORE {uid} +FLAGS (\\Deleted)")
        imap.do("EXPUNGE")
    imap.select("INBOX")
    for second, (name, parent) in enumerate((("old", "root"), ("link", "root"), ("new", "link"))):
        append(name, parent, second)
    expunge(2)
    created = client.call("Mailbox/set", create={"p": {"name": "Parent"}, "c": {"name": "Child", "parentId": "#p"}})["created"]
    follower.compare()
    same(len(follower.data[1]), 1, "the number of threads")
    expunge(3)
    append("new", "link", 3)
    client.call("Mailbox/set", update={created["p"]["id"]: {"sortOrder": 1, "isSubscribed": False}})
    follower.compare()
    same(len(follower.data[1]), 2, "the number of threads after an Email has come back")


def run(t):
    seed = int(os.environ.get("SEED", 52))
    rounds, changes = (2, 100) if t.quick else (8, 150)
    cluster = t.cluster(settings=["limits.password_cost=1"])
    ann, bob = cluster.add_users(2)
    client = Jmap(cluster.nodes[0], ann)
    team = client.call("Mailbox/set", create={"k": {"name": TEAM}})["created"]["k"]["id"]
    with contextlib.closing(Imap(cluster.nodes[1], ann)) as imap:
        imap.do(f"SETACL {TEAM} {bob} lrs")
    queries = queries_of(client.call("Mailbox/query", filter={"role": "inbox"})["ids"][0], team)
    owner, sharee, sleeper = (Follower(who, client.account, queries, random.Random(f"{seed} {i}"))
                              for i, who in enumerate((client, Jmap(cluster.nodes[0], bob), client)))
    with contextlib.closing(Imap(cluster.nodes[2], ann)) as imap:
        rare_cases(owner, client, imap)
    writer = Writer(client, ann, bob, random.Random(seed))
    for number in range(rounds):
        leader, killed = cluster.leader(), False
        writing = threading.Thread(target=writer.run, args=((number + 1) * changes,), daemon=True)
        writing.start()
        while writing.is_alive() or not killed:
            if not killed and (writer.done >= (number + 0.5) * changes or not writing.is_alive()):
                leader.kill()
                killed = True
            owner.follow(0.5)
            sharee.follow(0.2)
        check(writer.done == (number + 1) * changes, f"seed {seed}: the writer has failed after {writer.done} changes")
        leader.start()
        cluster.wait_well(PATIENCE_S)
        imap_compare(owner.compare(lambda: imap_look(leader, ann)), *owner.data[:len(TYPES)])
        sharee.compare()
        t.say(f"seed {seed}: {writer.done} changes, {number + 1} failovers; mailboxes, threads, Emails: {[len(d) for d in owner.data[:3]]}")
    sleeper.compare()
    cluster.verify()
