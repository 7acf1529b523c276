"""A cutover that exits with 0 has made the two sides equal, whatever has happened on either side since the first import."""
import json
import math
import os
import time

from support.cluster import check
from support.faulty_imap import text_of
from support.mail import Imap
from support.mail_import import DOMAIN, add_user, named, run_import, write_maildir
from support.provider_import import Move, run_cases
from support.providers import Folder, GoogleWorkspace, Microsoft365
from support.repeated_import import ALLOW, TWENTY, Sources, append, expect, in_inbox, own
from support.upgrading import in_format_of


def expect_with_local(move):
    wanted = move.provider.expected(move.user)
    move.expect({**wanted, "INBOX": sorted([*wanted.get("INBOX", []), (text_of(0), [])])})


def local_mail(move, provider, is_first):
    """Such as a quota warning. Mail that follows it gets other UIDs than at the source."""
    provider.populate(move.user, 20)
    if not is_first:
        move.run()
    append(move.node, move.user, 0)
    later = provider.churn(move.user)
    move.run(ALLOW, equal=True)  # the churn empties Trash
    provider.churn(move.user)
    provider.file(move.user, later[0])
    move.run("--last", ALLOW)
    expect_with_local(move)


def late_message(move, provider, has_local_mail):
    if has_local_mail:
        append(move.node, move.user, 0)
    mail = [provider.add(move.user, "INBOX", failures=math.inf if n == 4 else 0) for n in range(6)]
    move.run(status=1, skipped=1)
    mail[4].failures = 0
    move.run("--last", messages=1)
    mail[4].flags = {"\\Seen"}
    provider.file(move.user, mail[5])
    move.run("--last", changed=1, removed=1)


def used_on_both_sides(move, provider):
    mail = [provider.add(move.user, "INBOX") for _ in range(10)]
    move.run()
    in_inbox(move.node, move.user, "STORE 1 +FLAGS (\\Flagged here)", "STORE 2 +FLAGS (\\Deleted)", "EXPUNGE")
    for message in mail:
        message.flags = {"\\Seen", "there"}
    provider.file(move.user, mail[5])
    said = move.run("--last", status=1, changed=8, not_removed=1, changed_here=2)
    check("already in use" in named(said, "deletions", "reason")[0], f"{said}")
    move.run("--last", ALLOW, changed=0, removed=1, messages=0, changed_here=2)
    mail[0].flags |= {"\\Flagged", "here"}
    provider.file(move.user, mail[1])
    move.expect()


def emptied(move, provider, new):
    mail = [provider.add(move.user, name) for name in ("INBOX", "Drafts", provider.trash) * 2]
    move.run()
    for message in mail:
        provider.file(move.user, message)
    for name in ("INBOX", "Drafts") * new:
        provider.add(move.user, name)
    move.run(removed=0, not_removed=6, equal=False)
    move.run("--last", status=1, differences=6)
    move.run("--last", ALLOW, removed=6)
    move.expect()


def renumbered(move, provider, validity):
    """Exchange gives a re-created folder the same UIDVALIDITY."""
    mail = [provider.add(move.user, "Work") for _ in range(8)]
    move.run()
    provider.file(move.user, mail[0])
    provider.account(move.user).folders["Work"] = Folder(validity)
    for message in mail[:0:-1]:
        message.flags = {"\\Seen"}
        provider.file(move.user, message, "Work")
    move.run("--last", ALLOW, messages=0, changed=7, removed=1)
    provider.add(move.user, "Work")
    move.run("--last", messages=1)
    move.run("--compare")
    move.expect()


def folders_changed(move, provider):
    folders = provider.account(move.user).folders
    for name in "Old", "Old/Sub", "Deleted", "Mine":
        provider.add(move.user, name)
    move.run()
    folders["New"], folders["New/Sub"] = folders.pop("Old"), folders.pop("Old/Sub")
    del folders["Deleted"]
    check(named(move.run("--last", status=1, removed=2), "deletions", "mailbox") == ["Deleted"], "the deleted folder is not reported")
    move.run("--last", ALLOW, removed=1)
    move.expect()
    check("Old" not in move.node.ctl("mailbox", "list", move.user).stdout, "a renamed folder has both names")
    in_inbox(move.node, move.user, "RENAME Mine Renamed")
    move.run("--last", ALLOW, removed=0)


def still_in_service(move, provider):
    provider.add(move.user, "Sent Items")
    provider.on_download = lambda account, message: account.requests or provider.add(move.user, "INBOX")
    check("changed during" in str(named(move.run("--last", status=1), "differences", "reason")), "new mail went unnoticed")
    move.run("--last", messages=1)


def invalid_keyword(move, provider):
    message = provider.add(move.user, "INBOX")
    move.run()
    message.flags = {"\\Seen", "bad]"}
    move.run("--last", status=1, differences=1)
    move.expect({"INBOX": [(message.text, ["\\Seen"])]})


def second_account(move, provider):
    """Both have the same UIDVALIDITY, and one folder that is alike. Neither removes the other's mail."""
    shared = provider.add(move.user, "Archive")
    provider.file("second", shared, "Archive")
    for login in (move.user, "second") * 2:
        provider.add(login, provider.trash)
    for login in (move.user, "second") * 2:
        move.run("--login", login, ALLOW, removed=0)
    check(len(move.stored()[provider.trash]) == 4, f"{move.stored()}")


def stragglers(move, provider):
    provider.populate(move.user, 16)
    move.run("--last")
    in_inbox(move.node, move.user, "RENAME Archive Filed")
    since = ["--new-since", str(int(time.time() - 3600) * 1000)]
    for message in list(provider.account(move.user).folders["INBOX"].messages.values())[:2]:
        provider.file(move.user, message, *["INBOX"] * len(message.flags))
        message.flags = {"\\Draft"}
    provider.add(move.user, "INBOX").time = 1700000000
    provider.add(move.user, "Fresh")
    move.run(*since, messages=2, removed=0, changed=0)
    move.run(*since, messages=0)
    check("Archive" not in move.stored(), "a renamed mailbox has come back")
    in_inbox(move.node, move.user, f'DELETE "{provider.trash}"')
    for name in "Drafts", "Uploaded", provider.archive, provider.trash:  # empty, new, renamed here and deleted here
        provider.add(move.user, name).time = 1700000000
    move.run(*since, messages=4)
    in_inbox(move.node, move.user, "MOVE 1:* Filed")
    move.run(*since, messages=0)


def straggler_is_retried(move, provider):
    provider.populate(move.user, 2)
    move.run("--last")
    message = provider.add(move.user, "INBOX", failures=100)
    message.time = 1700000000
    provider.add(move.user, "INBOX")
    move.run("--new-since", "1710000000000", status=1, messages=1, skipped=1)
    message.failures = 0
    move.run("--new-since", "1710000000000", messages=1)
    move.expect()


def straggler_of_empty_account(move, provider):
    provider.populate(move.user, 0)
    move.run("--last")
    provider.add(move.user, "INBOX").time = 1700000000
    for count in 1, 0:
        move.run("--new-since", "1710000000000", messages=count)


def straggler_beside_other_source(move, provider):
    path = os.path.join(os.path.dirname(move.path), "Maildir")
    write_maildir(path, {1: text_of(1)}, 5)
    write_maildir(path + "/.Archive", {1: text_of(2)}, 5)
    run_import(move.node, path, move.user, status=0, messages=2)
    provider.add(move.user, "Archive").time = 1700000000
    move.run("--last")
    in_inbox(move.node, move.user, "RENAME Archive Filed")
    for name in "INBOX", "Archive":
        provider.add(move.user, name).time = 1700000000
    for count in 2, 0:
        move.run("--new-since", "1710000000000", messages=count)


def files_without_uids(t, node):
    user, sources = add_user(node, "plain"), Sources(t, "plain")
    path = sources.files(own(TWENTY), "")
    run_import(node, path, user, status=0, messages=20)
    os.remove(f"{path}/cur/1700000020.old:2,")
    os.rename(f"{path}/cur/1700000001.old:2,", f"{path}/cur/1700000001.old:2,F")
    run_import(node, path, user, "--last", already_present=19, differences=2)
    run_import(node, path, user, "--last", ALLOW, status=0, already_present=19, removed=1, changed=1)
    expect(node, user, range(1, 20), [1])
    run_import(node, sources.files(own(range(1, 19)), ""), user, "--last", already_present=18, differences=2)


def files_at_another_path(t, node):
    user, sources = add_user(node, "moved"), Sources(t, "moved")
    first, second = sources.maildir(own(TWENTY)), sources.maildir(own(TWENTY))
    write_maildir(first + "/.Drafts", {1: text_of(31)}, 5)
    write_maildir(second + "/.Drafts", {2: text_of(32)}, 5)
    run_import(node, first, user, status=0, messages=21)
    run_import(node, second, user, "--last", messages=1, already_present=20, not_removed=1)
    run_import(node, second, user, "--last", ALLOW, status=0, already_present=21, removed=1)
    older = sources.maildir(own(range(1, 18)))
    run_import(node, older, user, "--last", already_present=17, removed=0, not_removed=4)


def subscriptions(t, node):
    """They follow the source's changes in a mailbox that is in use, and the user's own choice is kept and reported."""
    user, path = add_user(node, "subscriber"), Sources(t, "subscriber").maildir(own([1]))
    write_maildir(path + "/.Work", {1: text_of(31)}, 5)
    run_import(node, path, user, status=0, messages=2)
    client = Imap(node, user)
    in_inbox(node, user, "COPY 1 Work")
    for there, command, wanted in (True, "NOOP", True), (False, "NOOP", False), (False, "SUBSCRIBE Work", True):
        client.do(command)
        with open(path + "/subscriptions", "w") as f:
            f.write("Work\n" if there else "INBOX\n")
        said = run_import(node, path, user, "--last", status=0, already_present=2)
        check(("Work" in str(client.do('LSUB "" *'))) == wanted and ("subscribed" in str(said)) == (there != wanted), said)
    client.logout()


def new_routes(node):
    for route in f"@{DOMAIN} tls=may", "* auth=password", "* dkim=rsa", "* rewrite=yes", "a.example user=u password=" + "x" * 256:
        for words in ("settings", "set", "queue.routes", route), ("settings", "add", "queue.routes", *route.split()), ("apply", "-"):
            node.ctl(*words, text=json.dumps({"setting": "queue.routes", "value": route}))


def begun_in_format_4(t):
    """Format 4 saves no message map. Renumbered mail that the source has deleted is then reported, also after the upgrade."""
    with Microsoft365() as provider:
        with in_format_of(t, "0.5.0") as node:
            move = Move(t, node, "upgraded", provider)
            mail = provider.populate(move.user, 20)
            move.run()
            append(node, move.user, 0)
            later = [provider.add(move.user, "INBOX") for _ in range(3)]
            move.run(messages=3)
            later[1].flags = mail[0].flags = {"\\Seen"}
            provider.file(move.user, mail[2])
            move.run("--last", messages=0, changed=2, removed=1)
            provider.file(move.user, later[2])
        for _ in range(2):
            move.run("--last", ALLOW, status=1, differences=1)
        in_inbox(node, move.user, "STORE * +FLAGS (\\Deleted)", "EXPUNGE")
        provider.file(move.user, later[0])
        provider.churn(move.user)
        move.run("--last", ALLOW)
        expect_with_local(move)


def stored_but_not_recorded(move, provider):
    """The run ends after storing a batch, before the map has its UIDs. The source then deletes some of it."""
    append(move.node, move.user, 0)
    mail = [provider.add(move.user, "INBOX", size=1000) for _ in range(12)]
    provider.daily_bytes = 8000
    move.run(status=1, error_code="paused", messages=8)
    provider.new_day()
    provider.file(move.user, mail[0])
    move.run("--last", messages=4, removed=1)
    expect_with_local(move)


CASES = [
    (stored_but_not_recorded, GoogleWorkspace),
    *((local_mail, kind, is_first) for kind in (Microsoft365, GoogleWorkspace) for is_first in (False, True)),
    *((case, Microsoft365, choice) for case in (late_message, emptied) for choice in (False, True)),
    (renumbered, Microsoft365, 14), (renumbered, Microsoft365, 15), (renumbered, GoogleWorkspace, 15), (stragglers, GoogleWorkspace),
    *((case, Microsoft365)
      for case in (used_on_both_sides, folders_changed, still_in_service, invalid_keyword, second_account, stragglers,
                   straggler_is_retried, straggler_of_empty_account, straggler_beside_other_source)),
]


def run(t):
    node = t.cluster(nodes=1, settings=["limits.password_cost=1"]).nodes[0]
    node.ctl("domain", "add", DOMAIN)
    run_cases(t, node, CASES)
    files_without_uids(t, node)
    files_at_another_path(t, node)
    subscriptions(t, node)
    new_routes(node)
    begun_in_format_4(t)
