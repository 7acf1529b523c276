"""No command that restricts, restores or imports gives access back: locks, old backups, old exports and files of users."""
import json
import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.cluster import PASSWORD, Node, check, wait_for
from support.logins import imap_login
from support.mailctl import ask, fails, queue
from support.sink import Behaviour, Sink
from support.smtp import send
from support.submit import Submit
from support.totp import enrolled, totp
from support.upgrading import affected, finalize, previous_cluster, upgrade

DOMAIN, NEW, THIEF = "example.org", "a password that came later", "thief@far.example"
ANN, BOB, CY, DEE, EVE = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "cy", "dee", "eve"))


def logs_in(node: Node, user: str, password: str = PASSWORD) -> bool:
    return imap_login(node, user, password)[0] is not None


def state(node: Node, user: str) -> str:
    return str(ask(node, "user", "show", user)["state"])


def partly(node: Node, text: str, *options: str) -> Any:
    """The result of `apply` for a file of which something is withheld."""
    r = node.ctl("--json", "apply", "-", *options, text=text, ok=False)
    check(r.returncode == 1 and "--restore-access" in json.loads(r.stdout)["incomplete"][0], r)
    return json.loads(r.stdout)


def locks(node: Node) -> None:
    for command, wanted, kept in (("lock --only-sending", "no-sending", None), ("lock", "no-login", None),
                                  ("lock --only-sending", "no-login", "no-login"), ("lock --refuse-mail", "locked", None),
                                  ("lock", "locked", "locked"), ("unlock --only-receiving", "no-login", "no-login"),
                                  ("unlock --except-sending", "no-sending", "no-sending"), ("unlock", "active", None),
                                  ("unlock --only-receiving", "active", None)):
        answer = ask(node, "user", *command.split(), ANN)
        check((state(node, ANN), answer.get("kept_state")) == (wanted, kept), f"{command}: {state(node, ANN)}, {answer}")
    fails(node, "not both", "user", "unlock", ANN, "--only-receiving", "--except-sending")
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda options: node.ctl("user", "lock", ANN, *options), [["--refuse-mail"], [], ["--only-sending"]] * 2))
    check(state(node, ANN) == "locked", "of concurrent locks, the strictest does not win")
    node.ctl("user", "unlock", ANN)
    for command, wanted in (("suspend --defer-mail", "suspended-deferring"), ("suspend", "suspended-deferring"),
                            ("resume --only-receiving", "suspended"), ("resume", "active")):
        node.ctl("domain", *command.split(), DOMAIN)
        check(ask(node, "domain", "show", DOMAIN)["state"] == wanted, command)


def revocations(node: Node, backup: str) -> None:
    """Ann loses all that the backup and the export have, Cy gets a lock and a limit, Dee a second factor, and Eve nothing."""
    stolen, kept = (ask(node, "user", "app-password", "add", ANN, name)["password"] for name in ("stolen", "kept"))
    node.ctl("user", "forward", ANN, THIEF, BOB)
    node.ctl("sieve", "put", ANN, "rules", "-", "--activate", text=f'redirect "{THIEF}";')
    node.ctl("share", "add", ANN, BOB)
    node.ctl("share", "add", BOB, ANN)
    node.ctl("role", "grant", ANN, "helpdesk")
    node.ctl("user", "networks", CY, "--all", "127.0.0.0/8,192.0.2.0/24")
    node.ctl("user", "forward", EVE, BOB)
    old = node.ctl("export", "--hashes").stdout
    node.ctl("backup", "run", backup, "--plain")

    node.ctl("user", "app-password", "remove", ANN, "stolen", "--yes")
    node.ctl("user", "forward", ANN, BOB)
    node.ctl("sieve", "deactivate", ANN)
    node.ctl("share", "remove", ANN, BOB, "--yes")
    node.ctl("share", "remove", BOB, ANN, "--yes")
    node.ctl("role", "revoke", ANN, "--yes")
    node.ctl("user", "networks", CY, "--all", "192.0.2.0/24")
    node.ctl("user", "lock", CY)
    enrolled(node, DEE)
    present = node.ctl("export", "--hashes").stdout
    check(partly(node, old, "--dry-run")["withheld"] == 8, "the preview")
    answer = partly(node, old)
    check(answer["withheld"] == 8 and node.ctl("export", "--hashes").stdout == present, answer)
    check(ask(node, "apply", "-", "--restore-access", "--dry-run", text=old)["to_make"] == 8, "--restore-access")
    check(logs_in(node, ANN, kept) and not logs_in(node, ANN, stolen), "app passwords after an old export")

    def remove_all() -> None:
        for user in ANN, CY, DEE, EVE:
            node.ctl("user", "erase", user, "--yes")

    def check_access(how: str) -> None:
        export = node.ctl("export").stdout
        lines = [json.loads(line) for line in export.splitlines()]
        check([(line["forward"], line["targets"]) for line in lines if "forward" in line] == [(ANN, [BOB]), (EVE, [BOB])], export)
        check(not any("share" in line or "grant" in line or line.get("role") == "active" for line in lines), export)
        logins = [logs_in(node, *who) for who in ((ANN,), (ANN, stolen), (DEE,), (EVE,))]
        check(logins == [False, False, False, True] and state(node, CY) == "no-login", f"{how}: {logins}")

    node.ctl("user", "passwd", ANN, "--password-stdin", text=NEW + "\n")
    remove_all()
    answer = ask(node, "backup", "restore", backup, "--yes")
    check(f"Withheld from {ANN}: the forward to {THIEF}." in answer["notes"] and answer["withheld"] >= 8, answer)
    check_access("restore")
    node.ctl("user", "unlock", CY)
    check(not logs_in(node, CY), "a restore has widened a limit to networks")
    node.ctl("user", "lock", CY)
    enrolled(node, DEE)
    remove_all()
    for attempt in "first", "second":
        partly(node, old)
        check_access(f"{attempt} apply")

    node.ctl("user", "remove", ANN, "--yes")
    deliberate = [{"user": ANN, "password": NEW, "state": "active"}, {"forward": ANN, "targets": ["new@far.example"]}]
    answer = ask(node, "apply", "-", text="\n".join(map(json.dumps, deliberate)))
    check(answer["made"] == 2 and "withheld" not in answer and logs_in(node, ANN, NEW), answer)


def next_owner(node: Node) -> None:
    """An export gives nothing of a removed user to the next user with that address. It still re-creates the removed one."""
    user = f"gil@{DOMAIN}"
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    phone = ask(node, "user", "app-password", "add", user, "phone")["password"]
    node.ctl("user", "forward", user, THIEF)
    node.ctl("sieve", "put", user, "rules", "-", "--activate", text=f'redirect "{THIEF}";')
    node.ctl("share", "add", user, BOB)
    node.ctl("role", "grant", user, "helpdesk")
    old = node.ctl("export", "--hashes").stdout
    node.ctl("user", "remove", user, "--yes")
    for attempt in "first", "second":
        answer = ask(node, "apply", "-", text=old)
        check("withheld" not in answer and logs_in(node, user, phone), f"{attempt} apply for the same user: {answer}")
    node.ctl("user", "remove", user, "--yes")
    node.ctl("user", "add", user, "--password-stdin", text=NEW + "\n")
    answer = partly(node, old)
    check((answer["withheld"], answer["to_make"]) == (5, 0) and not logs_in(node, user, phone), answer)


def references(node: Node) -> None:
    """An export does not give the next owner of an address what other people had given to the removed user."""
    user, team = f"hal@{DOMAIN}", f"team@{DOMAIN}"
    node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    node.ctl("alias", "add", team, f"Hal+team@{DOMAIN}", BOB)
    node.ctl("alias", "add", f"own@{DOMAIN}", user)
    node.ctl("user", "forward", BOB, user, "--keep")
    node.ctl("share", "add", BOB, user)
    node.ctl("domain", "add", DOMAIN, "--catch-all", user)
    node.ctl("settings", "set", "postmaster", user)
    old = node.ctl("export").stdout
    node.ctl("user", "remove", user, "--yes")
    node.ctl("user", "add", user, "--password-stdin", text=NEW + "\n")
    answer = partly(node, old)
    check((answer["withheld"], answer["to_make"]) == (6, 0), answer)
    check(ask(node, "apply", "-", text=json.dumps({"alias": f"new@{DOMAIN}", "targets": [user]}))["made"] == 1, "a new reference")
    check(ask(node, "apply", "-", "--restore-access", text=old)["made"] == 6, "--restore-access")
    check(ask(node, "apply", "-", text=old)["changes"] == [], "a confirmed reference is withheld")


def recovery_codes(node: Node, backup: str) -> None:
    """A restored user keeps the second factor, but the recovery codes only if none was used since the backup."""
    users = [f"{name}@{DOMAIN}" for name in ("ida", "jon")]
    for user in users:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    apps = [enrolled(node, user) for user in users]
    node.ctl("backup", "run", backup, "--plain")
    totp(node, "verify", users[0], apps[0].recovery[0])
    for user, left in zip(users, (0, 10)):
        node.ctl("user", "remove", user, "--yes")
        said = node.ctl("backup", "restore", backup, "--user", user, "--into-new-account", "--yes", ok=False)
        shown = totp(node, "show", user)
        check(shown["enabled"] and shown["recovery_codes_left"] == left, f"{shown} after {said}")
        check(("recovery codes" in said.stdout + said.stderr) == (left == 0), said)


def dkim_keys(node: Node) -> None:
    def has_keys() -> bool:
        return "_domainkey" in node.ctl("domain", "dns", "sold.example").stdout

    node.ctl("domain", "add", "sold.example")
    node.ctl("domain", "sign", "sold.example")
    check(has_keys(), "no keys were made")
    node.ctl("domain", "remove", "sold.example", "--yes")
    node.ctl("domain", "add", "sold.example")
    check(not has_keys(), "the next owner of a domain has its keys")


def imports(node: Node, folder: str) -> None:
    fields = {"far": "allow_nets=192.0.2.0/24", "off": "nologin", "near": "allow_nets=127.0.0.0/8"}
    for name in fields:
        for part in "cur", "new":
            os.makedirs(os.path.join(folder, name, part))
    with open(path := os.path.join(folder, "passwd"), "w") as f:
        f.writelines(f"{name}@{DOMAIN}:{{PLAIN}}{PASSWORD}::::::{field}\n" for name, field in fields.items())
    node.ctl("import", os.path.join(folder, "%n"), "--users", path)
    check([logs_in(node, f"{name}@{DOMAIN}") for name in fields] == [False, False, True], "import --users")
    with open(path := os.path.join(folder, "users.csv"), "w") as f:
        f.write(f"User principal name,Block credential\nfay@{DOMAIN},WAAR\n")
    fails(node, 'line 2: the value "WAAR"', "user", "import", path)
    with open(path, "w") as f:
        f.write(f"user,is_blocked\nnear@{DOMAIN},TRUE\n")
    said = node.ctl("user", "import", path).stdout
    check(f"near@{DOMAIN}: blocked in the file" in said and logs_in(node, f"near@{DOMAIN}"), said)


def across_upgrade(t: Any) -> None:
    """Locks add up at once. The strictest one holds queued mail from format 8 on, and finalize names its user."""
    cluster = previous_cluster(t, nodes=1)
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    node.ctl("user", "add", ANN, "--password-stdin", text=PASSWORD + "\n")
    sink = Sink("far.example", behaviour=Behaviour(rcpt="451 4.7.1 later"))
    t.cleanups.append(sink.end)
    node.ctl("settings", "set", "queue.routes", f"* host=[127.0.0.1]:{sink.port} tls=none")
    send(Submit(node, ANN), ANN, [THIEF], f"From: {ANN}\r\n\r\ntext\r\n".encode())
    node.ctl("user", "lock", ANN, "--refuse-mail")
    upgrade(cluster)
    check(ask(node, "user", "lock", ANN, "--only-sending")["kept_state"] == "locked", "a lock is replaced in format 7")
    check(affected(node).get("queued-mail-held") == [ANN], affected(node))
    finalize(cluster)

    def is_held() -> bool:
        node.ctl("queue", "flush")
        return [row["state"] for row in queue(node)] == ["held"]
    wait_for(is_held, 60, lambda: queue(node), every=0.5)


def run(t: Any) -> None:
    cluster = t.cluster(nodes=1)
    node = cluster.nodes[0]
    node.ctl("domain", "add", DOMAIN)
    for user in ANN, BOB, CY, DEE, EVE:
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    locks(node)
    revocations(node, t.folder("backup"))
    next_owner(node)
    imports(node, t.folder("import"))
    references(node)
    recovery_codes(node, t.folder("codes"))
    dkim_keys(node)
    cluster.verify()
    across_upgrade(t)
