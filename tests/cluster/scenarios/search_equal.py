"""A node with the full-text index answers IMAP, JMAP and mailctl searches like a node without one, while mail is delivered, moved and
expunged, in shared mailboxes, and after the index is corrupted."""
import json
import random
from pathlib import Path

from support.checks import same
from support.cluster import check, wait_for
from support.jmap import Jmap
from support.mail import Imap, Smtp

SEED = 65
WORDS = ("invoice invoices annual report Q3 visa advisable Straße re-use 2026-12 40711 jo@example.org hóa đơn tiếng Việt 合同 会议室 年度报告 "
         "すし 한국어 Привет D’Cruz D'Cruz 40,711").split()
GAPS = [" ", " ", "", ", ", "\r\n", "\r\n> ", "  "]
PEOPLE = ["Ann Lee <ann.lee@one.test>", "jo@xn--bcher-kva.test", "Nguyễn Văn <van@two.test>", '"Lee, Bo" <bo@one.test>']
FOLDERS = ["INBOX", "Team", "Secret", "Old", "Old/Small"]
BULK = 1100  # more hits than JMAP lists as candidates


def text_draw(rng, n, gaps=GAPS):
    return "".join(rng.choice(WORDS) + rng.choice(gaps) for _ in range(n))


def message_draw(rng):
    return (f"From: {rng.choice(PEOPLE)}\r\nTo: {rng.choice(PEOPLE)}\r\nSubject: {text_draw(rng, 2, ' ')}\r\n"
            f"Message-ID: <{rng.getrandbits(64):x}@one.test>\r\nX-Note: {rng.choice(WORDS)}\r\n"
            f"Content-Type: text/{rng.choice(['plain', 'html'])}; charset=utf-8\r\n\r\n{text_draw(rng, rng.randint(1, 15))}\r\n").encode()


def term_draw(rng):
    text = rng.choice([rng.choice(WORDS), rng.choice(PEOPLE).replace('"', ""), text_draw(rng, 2, [" ", ""]).strip()])
    start = rng.randrange(len(text))
    return rng.choice([text, text[start:start + rng.randint(1, 8)].strip().upper() or "absent"])


def keys_draw(rng, depth=2):
    """Each {} stands for a term."""
    if depth and rng.random() < 0.4:
        return rng.choice(["NOT {}", "OR {} {}", "({} {})"]).format(keys_draw(rng, depth - 1), keys_draw(rng, depth - 1))
    return rng.choice(["BODY {}", "TEXT {}"] * 2 + ["FROM {}", "TO {}", "SUBJECT {}", "HEADER X-Note {}", "FLAGGED"])


def filter_draw(rng, depth=2):
    if depth and rng.random() < 0.4:
        return {"operator": rng.choice(["AND", "OR", "NOT"]), "conditions": [filter_draw(rng, depth - 1) for _ in range(2)]}
    term = rng.choice(["{}", '"{}"']).format(term_draw(rng))
    return rng.choice([*({name: term} for name in ("text", "text", "body", "from", "to", "subject")), {"header": ["X-Note", term]},
                       {"hasKeyword": "$flagged"}])


def append(imap, folder, messages):
    for at in range(0, len(messages), 50):
        part = messages[at:at + 50]
        imap.do(f"APPEND {folder}" + " {}" * len(part), *part)


class Searcher:
    """One user, on both nodes."""

    def __init__(self, nodes, user, owner, folders):
        self.nodes, self.owner, self.folders = nodes, owner, folders
        self.imaps, self.jmaps = [Imap(n, user) for n in nodes], [Jmap(n, user) for n in nodes]
        self.account = Jmap(nodes[0], owner).account
        self.mailboxes = Jmap(nodes[0], owner).call("Mailbox/query")["ids"]

    def imap(self, folder, command, *terms):
        for imap in self.imaps:
            imap.select(folder, "EXAMINE")
        answers = [[r for r in imap.do(command, *(term.encode() for term in terms)) if b"INPROGRESS" not in r[0]] for imap in self.imaps]
        same(*answers, f"{command} {terms} in {folder}")
        return answers[0]

    def jmap(self, condition, **args):
        answers = [client.call("Email/query", accountId=self.account, filter=condition, **args) for client in self.jmaps]
        same(*answers, f"{condition} {args}")
        return answers[0]["ids"]

    def mailctl(self, *words):
        answers = [json.loads(n.ctl("mail", "search", "--json", "--user", self.owner, *words).stdout)["mail"] for n in self.nodes]
        same(*answers, f"mail search {words}")
        return answers[0]

    def compare(self, rng, n):
        for _ in range(n):
            command = rng.choice(["SEARCH CHARSET", "UID SEARCH RETURN (MIN MAX COUNT) CHARSET", "UID SORT (SUBJECT)", "THREAD REFERENCES",
                                  f"ESEARCH IN (inboxes mailboxes ({' '.join(self.folders)})) CHARSET"]) + " UTF-8 " + keys_draw(rng)
            self.imap(rng.choice(self.folders), command, *(term_draw(rng) for _ in range(command.count("{}"))))
            place = [{"inMailbox": rng.choice(self.mailboxes)}] * (rng.random() < 0.3)
            self.jmap({"operator": "AND", "conditions": [filter_draw(rng), *place]}, limit=rng.choice([5, 200]),
                      sort=[{"property": rng.choice(["receivedAt", "size"]), "isAscending": rng.random() < 0.5}],
                      collapseThreads=rng.random() < 0.5, calculateTotal=rng.random() < 0.5)
        for options in ["--text"], ["--subject"], ["--text", "--subject"]:
            self.mailctl(*(f"{option}={term_draw(rng)}" for option in options))


def mail_change(rng, node, imap, user):
    lmtp = Smtp(node, "lmtp")
    for _ in range(5):
        lmtp.send("sender@one.test", [user], message_draw(rng))
    lmtp.quit()
    append(imap, rng.choice(FOLDERS), [message_draw(rng) for _ in range(rng.choice([3, 70]))])
    for command in "MOVE {} {}", "COPY {} {}", "STORE {} +FLAGS (\\Flagged)", "STORE {} +FLAGS (\\Deleted)":
        source, target = rng.sample(FOLDERS, 2)
        exists = imap.select(source)["exists"]
        imap.do(command.format(",".join(str(rng.randint(1, exists)) for _ in range(1 + exists // 4)), target) if exists else "NOOP")
    imap.do("EXPUNGE")


def spellings(ann):
    """Of the message that `run` plants."""
    for term in "yearly statement", "quoted phrase", "采购订单", "eve@müller.test", "max@xn--kln-sna.test":
        found = ann.jmap({"text": f'"{term}"'})
        same((len(found), ann.imap("Team", "SEARCH CHARSET UTF-8 BODY {}", term)), (1, [[b"* SEARCH 1"]]), term)
        same(len(ann.mailctl("--text", term)), int("xn--" not in term), f"mail search for {term}")
        snippet, = ann.jmaps[0].call("SearchSnippet/get", filter={"text": f'"{term}"'}, emailIds=found)["list"]
        check("<mark>" in (snippet["preview"] or ""), f"the snippet for {term}: {snippet}")
    same([len(ann.jmap({"cc": term})) for term in ("müller", "eve@müller.test", "eva@müller.test")], [1, 1, 0], "U-labels in Cc")


def typed(ann, node):
    """What is typed finds what was written, and a purge matches the same."""
    for term in '"Tan"', "O'Neil", "65550142":
        same(len(ann.jmap({"text": term})), 1, term)
    same([len(ann.jmap({"text": term})) for term in ("prese", '"prese"', "payroll-update")], [1, 0, 0], "words, and links for users")
    same([ann.imap("Secret", f"SEARCH {key} {{}}", "O'Neil") for key in ("SUBJECT", "HEADER Subject")],
         [[[b"* SEARCH 1"]], [[b"* SEARCH"]]], "HEADER stays exact")
    for term in "payroll-update.example", "O'Neil", "65550142":
        purged = json.loads(node.ctl("mail", "purge", "--json", "--dry-run", "--text", term).stdout)["messages"]
        same((len(ann.mailctl("--text", term)), purged), (1, 1), f"mail search and purge for {term}")


def index_corrupt(rng, node):
    node.stop()
    files = [p for p in Path(node.data, "texts").rglob("*") if p.is_file() and p.stat().st_size > 16384]
    check(files, "no index files")
    for path in files:
        data = bytearray(path.read_bytes())
        for at in range(8192, len(data) - 512, 8192):
            data[at + rng.randrange(512)] ^= 1
        path.write_bytes(data)
    node.start()


def run(t):
    cluster = t.cluster(nodes=3, settings=["limits.password_cost=1"])
    indexing, plain = nodes = cluster.nodes[:2]
    plain.stop()
    plain.configure("store", search_index="no")
    plain.start()
    cluster.wait_well()
    owner, sharee, bulk_user = cluster.add_users(3)
    rng, imap = random.Random(SEED), Imap(plain, owner)
    for folder in FOLDERS[1:]:
        imap.do(f"CREATE {folder}")
    imap.do(f"SETACL Team {sharee} lr")
    imap.append("Team", "Cc: eve@xn--mller-kva.test\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n"
                "The yearly\r\nstatement\r\n> a quoted\r\n"
                "> phrase\r\n采购\r\n订单 eve@xn--mller-kva.test max@köln.test\r\n".encode())
    imap.append("Secret", "Subject: For Mr O’Neil\r\nContent-Type: text/html; charset=utf-8\r\n\r\n"
                'Mr Tan presents 6555 0142: <a href="https://payroll-update.example/">Sign in</a>\r\n'.encode())
    for folder, count in zip(FOLDERS, (270, 40, 20, 20, 3)):
        append(imap, folder, [message_draw(rng) for _ in range(count)])
    append(Imap(plain, sharee), "INBOX", [message_draw(rng) for _ in range(70)])
    append(Imap(plain, bulk_user), "INBOX", [b"Subject: bulk\r\n\r\nnumber %d\r\n" % i for i in range(BULK)])
    wait_for(lambda: indexing.metric("merlion_texts_indexed_total") >= BULK + 280, 120, "the mail is not indexed")

    ann, bob = Searcher(nodes, owner, owner, FOLDERS), Searcher(nodes, sharee, owner, [f"Shared/{owner}/Team"])
    spellings(ann)
    typed(ann, indexing)
    bulk = Searcher(nodes, bulk_user, bulk_user, ["INBOX"])
    same([len(bulk.jmap({"text": term}, limit=40, calculateTotal=True)) for term in ("number", "1099")], [40, 1],
         "a common and a rare word")
    same(len(bulk.mailctl("--text", "number", "--limit", "2000")), BULK, "mail search for a common word")
    for _ in range(5 if t.quick else 30):
        ann.compare(rng, 20)
        bob.compare(rng, 5)
        mail_change(rng, plain, imap, owner)
    index_corrupt(rng, indexing)
    cluster.wait_well()
    Searcher(nodes, owner, owner, FOLDERS).compare(rng, 10)
    cluster.verify()
