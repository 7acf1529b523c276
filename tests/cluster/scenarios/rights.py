"""Each IMAP command with each set of rights (RFC 4314, section 4): nothing is disclosed or changed without the right to it.

The short form tries the sets that have or lack at most two rights, which include every combination of any five rights.
The long form tries all 2,048."""
import collections
import itertools
import re

from support.cluster import check
from support.mail import Imap

LETTERS = "lrswipkxtea"
REVEALING = set("lrikxa")  # without one of these a mailbox does not exist for the user
OWNER, MEMBER, THIRD = (f"user{i}@example.sg" for i in (1, 2, 3))
SHARED = f"Shared/{OWNER}/"
TEXT = b"Subject: secret\r\n\r\ntext\r\n"
ALL_FLAGS = r"(\Seen \Flagged \Deleted word)"

# needs: all of these rights, and one of those after a "|". <box> is the mailbox under test, and {} is TEXT.
# shows: a pattern that the response matches if the user also has the rights in `to_see`, and does not match otherwise.
Row = collections.namedtuple("Row", "needs command shows to_see refusal", defaults=(None, "", "NOPERM"))

# In the member's own mailbox Mine, which has messages with ALL_FLAGS.
BY_NAME = [
    Row("", 'LIST "" "<box>"', r"\* LIST", "l"),
    Row("", 'LSUB "" "<box>*"', r"\* LSUB", "l"),
    Row("", 'LIST "" "<box>*" RETURN (MYRIGHTS)', r"\* MYRIGHTS", "l"),
    Row("", 'LIST "" "<box>*" RETURN (STATUS (MESSAGES UNSEEN SIZE))', r"\* STATUS", "lr"),
    Row("", 'ESEARCH IN (mailboxes "<box>") ALL', r"\* ESEARCH", "r"),
    Row("", 'ESEARCH IN (subtree "Shared") SUBJECT secret', r"\* ESEARCH", "lr"),
    Row("", 'NOTIFY SET STATUS (mailboxes "<box>" (MessageNew MessageExpunge))', r"\* STATUS", "lr"),
    Row("", 'NOTIFY SET (mailboxes "<box>" (MessageNew MessageExpunge))', r"\* STATUS|\\NoAccess", "l-r"),
    Row("", "NOTIFY SET (selected (MessageNew MessageExpunge FlagChange))"),
    Row("r", 'STATUS "<box>" (MESSAGES UIDNEXT UNSEEN MAILBOXID)', r"\* STATUS"),
    Row("|lrikxa", 'MYRIGHTS "<box>"', r"\* MYRIGHTS"),
    Row("a", 'GETACL "<box>"', r"\* ACL"),
    Row("a", f'LISTRIGHTS "<box>" {THIRD}', r"\* LISTRIGHTS"),
    Row("a", f'SETACL "<box>" {THIRD} lrs'),
    Row("a", f'DELETEACL "<box>" {THIRD}'),
    Row("l|rswip", 'GETMETADATA "<box>" /shared/comment', "for all"),
    Row("l|rswip", 'GETMETADATA (DEPTH infinity) "<box>" /private', r"\* METADATA", "owner"),
    Row("lw", 'SETMETADATA "<box>" (/shared/comment "changed")'),
    Row("owner", 'SETMETADATA "<box>" (/private/comment "changed")', refusal="NOPERM|METADATA NOPRIVATE"),
    Row("owner", r'SETMETADATA "<box>" (/private/specialuse "\\Trash")', refusal="NOPERM|METADATA NOPRIVATE"),
    Row("", 'UNSUBSCRIBE "<box>"'),
    Row("l", 'SUBSCRIBE "<box>"'),
    Row("r", 'APPEND Mine CATENATE (URL "/<box>/;UID=1")', "APPENDUID", refusal="BADURL .*"),
    Row("i", f'APPEND "<box>" {ALL_FLAGS} {{}}', "APPENDUID", "r"),
    Row("i", 'COPY 1 "<box>"', "COPYUID", "r"),
    Row("i", 'MOVE 1 "<box>"', "COPYUID", "r"),
    Row("i", f'REPLACE 1 "<box>" {ALL_FLAGS} {{}}', "APPENDUID", "r"),
    Row("k", 'CREATE "<box>/child"'),
    Row("owner", r'CREATE "<box>/special" (USE (\Sent))', refusal="USEATTR"),
    Row("owner", 'RENAME Mine "<box>/mine"', refusal="CANNOT"),
    Row("owner", 'RENAME "<box>" Taken', refusal="CANNOT"),
]
OPENING = [Row("r", 'SELECT "<box>"'), Row("r", 'EXAMINE "<box>"')]
# In <box>, if it can be selected. Message 5 is \Deleted.
SELECTED = [
    Row("", "FETCH 1 BODY[]", r"FLAGS \(\\Seen\)", "s"),
    Row("", "SEARCH SUBJECT secret", r"\* SEARCH 1 2"),
    Row("", "SORT (SIZE) UTF-8 ALL", r"\* SORT 1 2"),
    Row("", "THREAD REFERENCES UTF-8 ALL", r"\* THREAD \("),
    Row("", "ESEARCH IN (selected) ALL", r"\* ESEARCH"),
    Row("", "COPY 1 Other", "COPYUID"),
    Row("s", r"STORE 2 +FLAGS (\Seen)"),
    Row("w", r"STORE 2 +FLAGS (\Flagged)"),
    Row("w", "STORE 2 +FLAGS (word)"),
    Row("t", r"STORE 2 +FLAGS (\Deleted)"),
    Row("t", r"STORE 2 -FLAGS (\Deleted)"),
    Row("|swt", f"STORE 3 FLAGS {ALL_FLAGS}", r"\\Deleted", "t"),
    Row("|swt", f"STORE 3 +FLAGS {ALL_FLAGS}", r"FETCH.*(\\Flagged|word)", "w"),
    Row("e", "UID EXPUNGE 5", "EXPUNGE\n"),
    Row("te", "UID MOVE 4 Other", "COPYUID"),
    Row("te", "UID REPLACE 1 Other {}", "APPENDUID"),
    Row("e", "EXPUNGE"),
]
# The member may create mailboxes below Open and none below Closed.
RENAMING = [
    Row("owner", f'RENAME "<box>" "{SHARED}Closed/new"'),
    Row("x", f'RENAME "<box>" "{SHARED}Open/new"'),
]
DELETION = Row("x", 'DELETE "<box>"')


def has(rights, needs):
    """needs: as in Row; rights after a "-" must be absent."""
    needs, _, absent = needs.partition("-")
    every, _, some = needs.partition("|")
    return needs != "owner" and set(every) <= rights and (not some or bool(set(some) & rights)) and not set(absent) & rights


def ask(client, command):
    """The whole response as one text. The tagged line is the last, without its tag."""
    tag, lines = client.begin(command, *[TEXT] * command.count("{}")) + b" ", []
    while not (line := b"".join(client.response())).startswith(tag):
        lines.append(line)
    return b"\n".join(lines + [line[len(tag):]]).decode()


def flags_of(response):
    return [set(flags.split()) for flags in re.findall(r"FETCH \(.*?FLAGS \((.*?)\)", response)]


def settable(rights):
    return {flag for flag, right in ((r"\Seen", "s"), (r"\Flagged", "w"), ("word", "w"), (r"\Deleted", "t")) if right in rights}


class Trial:
    """One set of rights in a new mailbox."""

    def __init__(self, owner, member, rights, missing):
        self.owner, self.member, self.rights, self.missing = owner, member, set(rights), missing
        self.name = f"Box-{rights}."
        self.box = SHARED + self.name

    def expect(self, holds, what):
        check(holds, f"with the rights {self.name[4:-1]!r}: {what}")

    def prepare(self):
        self.owner.do(f"CREATE {self.name}")
        self.owner.do(f'SETACL {self.name} {MEMBER} "{"".join(self.rights)}"')
        self.owner.do(f'SETMETADATA {self.name} (/shared/comment "for all" /private/comment "private")')
        self.owner.do(f"COPY 1:5 {self.name}")

    def state(self):
        """What the owner sees. HIGHESTMODSEQ rises with any change of messages or flags."""
        return [ask(self.owner, command) for command in ('LIST "" "*" RETURN (STATUS (HIGHESTMODSEQ MESSAGES))', f"GETACL {self.name}",
                                                         f"GETMETADATA (DEPTH infinity) {self.name} (/shared /private)")]

    def refused(self, row):
        response = ask(self.member, row.command.replace("<box>", self.box))
        as_missing = response.replace(self.name, "Missing") == self.missing.get(row.command)
        self.expect(response.startswith("NO "), f"{row.command} is answered {response}")
        if not self.rights & REVEALING:
            self.expect(as_missing, f"{row.command} reveals the mailbox: {response}")
        else:
            named = re.match(rf"NO \[({row.refusal})\]", response)
            self.expect(named or (as_missing and "l" not in self.rights), f"{row.command} is answered {response}")

    def allowed(self, row):
        response = ask(self.member, row.command.replace("<box>", self.box))
        self.expect(response.rpartition("\n")[2].startswith("OK"), f"{row.command} is answered {response}")
        if row.shows:
            self.expect(bool(re.search(row.shows, response)) == has(self.rights, row.to_see), f"{row.command} shows {response}")

    def rows(self, rows):
        before = self.state()
        for row in rows:
            if not has(self.rights, row.needs):
                self.refused(row)
        self.expect(self.state() == before, "a refused command changed something")
        for row in rows:
            if has(self.rights, row.needs):
                self.allowed(row)

    def by_name(self):
        self.member.select("Mine")
        self.member.do(f"APPEND Mine {ALL_FLAGS} {{}} {ALL_FLAGS} {{}}", TEXT, TEXT)  # for MOVE and REPLACE
        self.rows(BY_NAME)
        self.member.do(r"UID STORE 1:* +FLAGS.SILENT (\Deleted)")
        self.member.do("CLOSE")

    def selected(self):
        if "r" not in self.rights:
            self.rows(OPENING)
            return
        response = ask(self.member, f'SELECT "{self.box}"')
        permanent = set(re.search(r"PERMANENTFLAGS \((.*?)\)", response)[1].split()) - {r"\Answered", r"\Draft", "word"}
        self.expect(permanent == settable(self.rights) - {"word"} | ({r"\*"} if "w" in self.rights else set()), response)
        self.expect(("[READ-WRITE]" in response) == has(self.rights, "|iewt"), response)  # section 5.2; \Seen is per user
        added = flags_of(ask(self.member, "UID FETCH 6:9 FLAGS"))
        self.expect(added == [settable(self.rights)] * (4 if "i" in self.rights else 0), f"added messages have the flags {added}")
        self.rows(SELECTED)
        self.member.do("CLOSE")
        if "e" not in self.rights:
            self.expect(self.owner.status(self.name, "MESSAGES")["MESSAGES"] == 5 + len(added), "CLOSE expunged")

    def removal(self):
        if "k" in self.rights:
            self.owner.do(f"DELETE {self.name}/child")
        self.rows(RENAMING)
        if "x" in self.rights:
            self.owner.do(f"RENAME Open/new {self.name}")
        self.rows([DELETION])
        if "x" not in self.rights:
            self.owner.do(f"DELETE {self.name}")

    def run(self):
        self.prepare()
        self.by_name()
        self.selected()
        self.removal()


def sets_of_rights(quick):
    sizes = [n for n in range(len(LETTERS) + 1) if not quick or min(n, len(LETTERS) - n) <= 2]
    return ["".join(rights) for n in sizes for rights in itertools.combinations(LETTERS, n)]


def matrix(t, owner, member):
    for name, rights in ("Open", "lk"), ("Closed", "l"):
        owner.do(f"CREATE {name}")
        owner.do(f"SETACL {name} {MEMBER} {rights}")
    owner.do(r"APPEND INBOX {} {} {} {} (\Deleted) {}", *[TEXT] * 5)
    owner.do("ENABLE CONDSTORE")
    owner.select("INBOX")
    member.do("CREATE Mine")
    member.do("CREATE Other")
    member.do(f"APPEND Mine {ALL_FLAGS} {{}}", TEXT)
    member.select("Mine")
    rows = BY_NAME + RENAMING + [DELETION] + OPENING
    missing = {row.command: ask(member, row.command.replace("<box>", SHARED + "Missing")).rpartition("\n")[2] for row in rows}
    sets = sets_of_rights(t.quick)
    for rights in sets:
        Trial(owner, member, rights, missing).run()
    t.say(f"{len(sets)} sets of rights, {member.tags} commands")


def notifications(owner, member):
    """NOTIFY names changed annotations only to users who may read them."""
    for name, rights in ("Listed", "l"), ("Readable", "lr"):
        owner.do(f"CREATE {name}")
        owner.do(f"SETACL {name} {MEMBER} {rights}")
    member.do("NOTIFY SET (subtree Shared (MailboxMetadataChange))")
    for name in "Listed", "Readable":
        owner.do(f'SETMETADATA {name} (/shared/comment "x")')
    heard = member.response()[0].decode()
    check(heard == f'* METADATA "{SHARED}Readable" /shared/comment', f"NOTIFY sent {heard}")


def quota(node, owner, member):
    """The owner's usage needs "r" (RFC 9208), and OVERQUOTA is only for users who may add messages."""
    node.ctl("user", "quota", OWNER, "1K")
    for rights in "", "l", "li", "r", "lr":
        owner.do(f'SETACL INBOX {MEMBER} "{rights}"')
        for command in f'GETQUOTAROOT "{SHARED}INBOX"', f'GETQUOTA "{SHARED[:-1]}"':
            check(("* QUOTA " in ask(member, command)) == ("r" in rights), f"with the rights {rights!r}: {command}")
        response = ask(member, f'APPEND "{SHARED}INBOX"' + " {}" * 50)
        check(response.startswith("NO ") and ("OVERQUOTA" in response) == ("i" in rights), f"with the rights {rights!r}: {response}")


def revocation(node, owner):
    """A session that has the mailbox selected learns and changes nothing once "r" is gone."""
    before = owner.status("INBOX", "MESSAGES UNSEEN DELETED")
    for command in ("FETCH 1:* (FLAGS ENVELOPE)", "FETCH 1 BODY[]", "SEARCH TEXT secret", "SORT (SUBJECT) UTF-8 SUBJECT secret",
                    "THREAD REFERENCES UTF-8 SUBJECT secret", "ESEARCH IN (selected) SUBJECT secret", "COPY 1 Mine", "MOVE 1 Mine",
                    'APPEND Mine CATENATE (URL ";UID=1")', r"STORE 1 +FLAGS (\Deleted)", "EXPUNGE"):
        owner.do(f"SETACL INBOX {MEMBER} lrswite")
        member = Imap(node, MEMBER, tls=False)
        member.select(SHARED + "INBOX")
        owner.do(f"SETACL INBOX {MEMBER} l")
        member.begin(command)
        while not (line := member.response()[0]).startswith(b"* BYE"):
            check(not re.search(rb"FETCH \(|COPYUID|APPENDUID|^\* (E?SEARCH|SORT|THREAD).*( |\()[1-5]\b", line), f"{command} shows {line}")
        member.close()
    check(owner.status("INBOX", "MESSAGES UNSEEN DELETED") == before, "a former member changed the mailbox")


def run(t):
    cluster = t.cluster(nodes=1, settings=["limits.password_cost=1", "listener imap.tls=none"])
    cluster.add_users(3)
    owner, member = (Imap(cluster.nodes[0], user, tls=False) for user in (OWNER, MEMBER))
    matrix(t, owner, member)
    revocation(cluster.nodes[0], owner)
    quota(cluster.nodes[0], owner, member)
    notifications(owner, member)
    cluster.verify()
