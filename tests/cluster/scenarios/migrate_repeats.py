"""A repeated import removes only mail of that very source, and nothing for a partial copy. No source makes another's mail be skipped."""
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from support.cluster import check
from support.faulty_imap import text_of
from support.hand_in import HandIn
from support.mail import Imap, Smtp
from support.mail_import import DOMAIN, add_user, named, run_import, stored
from support.repeated_import import ALLOW, TWENTY, VALIDITY, Sources, append, expect, in_inbox, own


def deliver(node, user, number):
    lmtp = Smtp(node, "lmtp")
    lmtp.send("x@y.example", [user], text_of(number))
    lmtp.close()


def two_sources(node, user, sources, kind, uids):
    """Even the option lets neither source remove or flag the other's mail."""
    write, first, second = getattr(sources, kind), own((2, 4, 6)), own(uids, 100)
    run_import(node, write(first), user, status=0, messages=3)
    other = write(second, flags="F")
    run_import(node, other, user, status=0, messages=len(second), removed=0, changed=0)
    run_import(node, other, user, "--last", ALLOW, status=0, already_present=len(second), removed=0, changed=0)
    run_import(node, write(own((2, 4, 6, 7, 40))), user, "--last", ALLOW, status=0, messages=2, already_present=3, removed=0, changed=0)
    expect(node, user, [2, 4, 6, 7, 40, *second.values()], second.values())


def alike_at_both_ends(node, user, sources):
    first = own(range(1, 13))
    second = {**first, **own(range(3, 9), 100)}
    run_import(node, sources.imap(first), user, status=0, messages=12)
    run_import(node, sources.imap(second), user, status=0, messages=6, already_present=6)
    expect(node, user, {*first.values(), *second.values()})


def one_table(node, user, sources):
    first, second = own(range(1, 300, 2)), own(range(2, 301, 2))
    table = "user,from\n" + "".join(f"{user},{sources.maildir(numbers)}\n" for numbers in (first, second))
    for words in ([], ["--last"]):
        node.ctl("import", "--users", "-", *words, text=table)
        expect(node, user, range(1, 301))


def mixed_earlier(node, user, sources):
    """Release 0.4.0 continued the first source's UIDs with those of the second, as this import does."""
    x, second = HandIn(node, user), own(range(40, 60))
    for uids in ((1, 2, 3), second):
        x.say({"mailbox": "INBOX", "uidvalidity": VALIDITY})
        said = x.say({"messages": [{"size": len(text_of(uid)), "uid": uid, "time_ms": 10} for uid in uids]}, b"".join(map(text_of, uids)))
        check(said["data"]["added"] == len(uids) and x.say({"end": max(uids) + 1})["ok"], f"{said}")
    run_import(node, sources.maildir(own(range(40, 61))), user, "--last", messages=1, already_present=20, removed=0, not_removed=3)
    check(list(stored(node, user)[1]) == [1, 2, 3, *range(40, 61)], "the import did not resume with the source's UIDs")


def partial_copy(node, user, sources, kind, uids):
    write, lost = getattr(sources, kind), 20 - len(uids)
    run_import(node, write(own(TWENTY)), user, status=0, messages=20)
    part = write(own(uids), TWENTY, "F")
    for words in (["--dry-run"], ["--last"]):
        said = run_import(node, part, user, *words, already_present=len(uids), removed=0, changed=0, not_removed=lost, refused=0)
        check(named(said, "deletions", "mailbox") == ["INBOX"] and ALLOW in said["skipped"][0]["reason"], f"{said}")
    run_import(node, write(own(TWENTY)), user, "--last", status=0, already_present=20, not_removed=0)
    expect(node, user, TWENTY)
    run_import(node, part, user, ALLOW, status=0, already_present=len(uids), removed=lost, not_removed=0)
    expect(node, user, uids, uids)


def ordinary_deletions(node, user, sources, kind):
    """From another path each time. On legal hold, the mail stays recoverable."""
    write, left = getattr(sources, kind), [uid for uid in range(2, 22) if uid != 9]
    node.ctl("user", "retention", user, "0")
    node.ctl("user", "hold", user)
    run_import(node, write(own(TWENTY)), user, status=0, messages=20)
    run_import(node, write(own(left), flags="F"), user, "--last", status=0, messages=1, already_present=18, removed=2, changed=18)
    check(stored(node, user) == (VALIDITY, {uid: text_of(uid) for uid in left}), "UIDs were not kept")
    node.ctl("undelete", user, "--since", "1h")
    run_import(node, write(own(left), flags="F"), user, "--last", ALLOW, status=0, already_present=19, removed=0)
    expect(node, user, range(1, 22), left)


def damaged_maildir(node, user, sources):
    run_import(node, sources.maildir(own(TWENTY)), user, status=0, messages=20)
    path = sources.maildir(own(uid for uid in TWENTY if uid != 5), TWENTY)
    os.rmdir(os.path.join(path, "new"))
    last = node.ctl("import", path, "--user", user, ok=False).stdout.splitlines()[-1]
    check("Kept 1 message that the source lacks. The import is incomplete" in last, last)
    path = sources.maildir(own(TWENTY))
    uidlist = os.path.join(path, "dovecot-uidlist")
    os.truncate(uidlist, os.path.getsize(uidlist) - len("20 :1700000020.old\n"))
    run_import(node, path, user, already_present=19, waiting=1, not_removed=1)
    for path in (sources.maildir({}, range(1, 500)), sources.mbox({})):
        run_import(node, path, user, ALLOW, status=0, removed=0, not_removed=20)
    run_import(node, sources.maildir(own(range(1, 22))), user, status=0, messages=1, already_present=20)
    check(list(stored(node, user)[1]) == list(range(1, 22)), "an empty source used up UIDs")


def loss_with_new_mail(node, user, sources):
    """The new mail does not make the loss look small in the next run. The survey takes several requests."""
    run_import(node, sources.mbox(own(TWENTY)), user, status=0, messages=20)
    path = sources.mbox(own([1, *range(21, 4200)]))
    run_import(node, path, user, messages=4179, already_present=1, not_removed=19)
    run_import(node, path, user, "--last", already_present=4180, not_removed=19)
    path = sources.mbox(own(uid for uid in range(1, 4200) if uid not in (3999, 4002, 4003)))
    run_import(node, path, user, status=0, already_present=4196, removed=3)


def local_mail(node, user, sources, how):
    run_import(node, sources.maildir(own((1, 2, 3))), user, status=0, messages=3)
    if how == "copy":
        in_inbox(node, user, "UID COPY 2 INBOX")
    else:
        deliver(node, user, 0)
    run_import(node, sources.maildir(own((1, 3))), user, "--last", ALLOW, status=0, already_present=2, removed=1)
    check(len(stored(node, user)[1]) == 3 and 2 not in stored(node, user)[1], f"{stored(node, user)}")


def emptied_here(node, user, sources, has_mail):
    """Mail that the user has filed or deleted does not come back. Another source's mail with the same UIDs arrives."""
    if has_mail:
        append(node, user, 0)
    path = sources.maildir(own((1, 2, 3)))
    run_import(node, path, user, status=0, messages=3)
    in_inbox(node, user, "CREATE Filed", "MOVE 1:2 Filed", "STORE 1:* +FLAGS (\\Deleted)", "EXPUNGE")
    run_import(node, path, user, "--last", status=0, already_present=3)
    other = sources.maildir(own((1, 2, 3), 100))
    run_import(node, other, add_user(node, f"other{has_mail:d}"), status=0, messages=3)
    run_import(node, other, user, status=0, messages=3)
    expect(node, user, (101, 102, 103))


def partial_copy_first(node, user, sources, kind, uids):
    """A mailbox with its own numbering shows no gaps, but gets what the first copy lacked."""
    write, whole = getattr(sources, kind), range(1, 101)
    append(node, user, 0)
    run_import(node, write(own(uids), whole), user, status=0, messages=len(uids))
    in_inbox(node, user, "STORE 2 +FLAGS (\\Deleted)", "EXPUNGE")
    run_import(node, write(own(whole)), user, "--last", status=0, messages=100 - len(uids), already_present=len(uids))
    expect(node, user, [0, *range(2, 101)])


def cut_message_first(node, user, sources, missing):
    """The first copy ended in the middle of its last message, which has a Message-ID."""
    whole, cut = sources.mbox(own((1, 2, 3))), sources.mbox({})
    with open(whole, "rb") as f:
        text = f.read().replace(b"number 3\n", b"number 3\nMessage-ID: <3@x.example>\n") + b"second line\nlast line\n\n"
    for path, content in (whole, text), (cut, text[:-len(missing)]):
        with open(path, "wb") as f:
            f.write(content)
    node.ctl("import", cut, "--user", user, ok=False)
    for added in 1, 0:
        run_import(node, whole, user, status=0, messages=added, already_present=3 - added)
    client = Imap(node, user)
    check(sum(b"last line" in text for _, text in client.fetch_all("INBOX")[1]) == 1, f"{user}: the complete message is missing")
    client.logout()
    expect(node, user, [1, 2, 3, 3])


def left_out(node, user, sources):
    path = sources.maildir(own((1,)))
    os.symlink(sources.path(), os.path.join(path, ".Linked"))
    shutil.copytree(sources.maildir(own((1,))), os.path.join(path, ".Corrupt"))
    for name, content in (("old.pst", b"!BDN"), ("stray.eml", text_of(2)), ("tmp/saved.eml", text_of(3)),
                          (".Corrupt/dovecot-uidlist", b"nonsense\n"), ("notes.txt", b"not mail\n")):
        with open(os.path.join(path, name), "wb") as f:
            f.write(content)
    run_import(node, path, user, messages=1, skipped=5, skipped_folders=5)
    last = node.ctl("import", path, "--user", user, ok=False).stdout.splitlines()[-1]
    check(last.startswith("Found 6 messages: 0 imported, 1 already present, 5 skipped."), last)


CASES = [
    *((two_sources, kind, uids) for kind in ("maildir", "mbox", "imap") for uids in ((40, 41), (1, 3, 5, 7), (4, 6, 8))),
    (alike_at_both_ends,), (one_table,), (mixed_earlier,),
    *((partial_copy, kind, range(1, 20)) for kind in ("maildir", "courier", "mbox", "packed_in_directory")),
    *((partial_copy, kind, (*range(1, 8), *range(14, 21))) for kind in ("maildir", "mbox", "imap")),
    *((ordinary_deletions, kind) for kind in ("maildir", "mbox", "imap")),
    (damaged_maildir,), (loss_with_new_mail,), (local_mail, "copy"), (local_mail, "deliver"), (emptied_here, False), (emptied_here, True),
    (partial_copy_first, "mbox", range(1, 4)), (partial_copy_first, "maildir", [uid for uid in range(1, 101) if uid != 10]),
    (cut_message_first, "last line\n\n"), (cut_message_first, "line\nlast line\n\n"), (left_out,),
]


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0]
    node.ctl("domain", "add", DOMAIN)

    def run_case(number):
        case, *arguments = CASES[number]
        name = f"{case.__name__}{number}"
        case(node, add_user(node, name), Sources(t, name), *arguments)
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(run_case, range(len(CASES))))
    t.say(f"{len(CASES)} cases")
