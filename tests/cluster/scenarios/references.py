"""What refers to a user is shown, and goes with the user; a list of everyone in a domain; single entries of lists are added and
removed at the same time through all nodes."""
import json
import os
import shlex
from concurrent.futures import ThreadPoolExecutor

from support.checks import equal
from support.cluster import PASSWORD, check, wait_for
from support.mail import Refused, Smtp
from support.mailctl import ask

ANN, BOB, CY = (f"user{i}@example.sg" for i in (1, 2, 3))
PAYROLL, OWN, ALL = "payroll@example.sg", "ann@example.sg", "all@example.sg"
MESSAGE = b"From: sam@far.example\r\nSubject: hello\r\n\r\nHello\r\n"


def add_user(node, address):
    return ask(node, "user", "add", address, "--password-stdin", text=PASSWORD + "\n")


def aliases(node):
    return {row["address"]: row for row in ask(node, "alias", "list")["aliases"]}


def apply(node, lines, *options):
    return node.ctl("apply", "-", "--yes", *options, text="".join(json.dumps(line) + "\n" for line in lines))


def wait_for_notice(node, code, names):
    def named():
        return sorted(name for n in node.cluster.status(node).get("notices", []) if n["code"] == code for name in n["aliases"])
    wait_for(lambda: named() == names, 30, lambda: f"{code} names {named()}, not {names}")


def removal(t, node):
    for words in [("alias", "add", PAYROLL, ANN, BOB, "--senders", ANN, "--send-as", ANN), ("alias", "add", OWN, ANN),
                  ("alias", "add", "staff@example.sg", PAYROLL), ("domain", "add", "other.example", "--catch-all", ANN),
                  ("user", "forward", BOB, ANN, "far@far.example"), ("share", "add", ANN, BOB, "--send-as"), ("share", "add", CY, ANN),
                  ("role", "grant", ANN, "helpdesk"), ("sender", "allow", ANN, "--for", CY), ("settings", "set", "postmaster", ANN),
                  ("settings", "set", "journal.of", ANN)]:
        node.ctl(*words)
    node.ctl("sieve", "put", CY, "rules", "-", text=f'redirect "{ANN}";')
    found = ask(node, "user", "references", ANN)["references"]
    equal({(r["kind"], r["name"], r["on_removal"]) for r in found}, {
        ("list", PAYROLL, "removed"), ("alias", OWN, "emptied"), ("indirect-list", "staff@example.sg", "removed"),
        ("list-sender", PAYROLL, "emptied"), ("list-send-as", PAYROLL, "emptied"), ("catch-all", "other.example", "emptied"),
        ("forward", BOB, "removed"), ("share-given", BOB, "removed"), ("send-as-given", BOB, "removed"),
        ("share-received", CY, "removed"), ("role", "helpdesk", "removed"), ("allowed-sender", CY, "removed"),
        ("setting", "postmaster", "emptied"), ("setting", "journal.of", "emptied"), ("script", CY, "stays")})
    effects = {e["code"]: e["names"] for e in ask(node, "user", "remove", ANN, "--preview")["effects"]}
    equal((effects["alias-emptied"], effects["list-closed"]), ([OWN], [PAYROLL]))
    folder = os.path.join(t.dir, "backup")
    node.ctl("backup", "run", folder, "--plain")

    equal(ask(node, "user", "remove", ANN, "--yes")["references"], found)
    equal([aliases(node)[PAYROLL][key] for key in ("targets", "senders", "send_as")], [[BOB], ["none"], ["none"]])
    equal(ask(node, "settings", "get", "journal.of")["value"], "none")
    wait_for_notice(node, "alias-leads-nowhere", [OWN])
    exported = [json.loads(line) for line in node.ctl("export").stdout.splitlines() if line.startswith("{")]
    node.ctl("alias", "remove", OWN, "--yes")
    apply(node, exported)
    equal(aliases(node)[OWN]["targets"], [])

    equal(add_user(node, ANN)["inherits"], [{"kind": "script", "name": f"rules of {CY}"}])
    equal([r["kind"] for r in ask(node, "user", "references", ANN)["references"]], ["script"])
    node.ctl("user", "remove", ANN, "--yes")
    notes = ask(node, "backup", "restore", folder, "--user", ANN, "--into-new-account")["notes"]
    check(any(PAYROLL in note for note in notes), f"the restore names no list: {notes}")
    equal([aliases(node)[name]["targets"] for name in (OWN, PAYROLL)], [[ANN], [BOB]])
    wait_for_notice(node, "alias-leads-nowhere", [])
    node.ctl("user", "forward", BOB, "--off")


def other_addresses(node):
    """An old and a second address count as the user. A removed alias can leave its references, with warnings."""
    old, new, second, board, postmaster = (f"{name}@other.example" for name in ("old", "new", "second", "board", "postmaster"))
    add_user(node, old)
    for words in [("user", "rename", old, new), ("alias", "add", second, old), ("domain", "postmaster", "other.example", new),
                  ("alias", "add", board, old, BOB, "--senders", old, "--send-as", second), ("user", "forward", CY, second)]:
        node.ctl(*words)
    equal({(r["kind"], r["name"], r["on_removal"]) for r in ask(node, "user", "references", new)["references"]}, {
        ("alias", old, "emptied"), ("alias", second, "emptied"), ("alias", postmaster, "emptied"), ("list", board, "removed"),
        ("list-sender", board, "emptied"), ("list-send-as", board, "emptied"), ("forward", CY, "emptied")})
    effects = {e["code"]: e["names"] for e in ask(node, "user", "remove", new, "--preview")["effects"]}
    equal((effects["alias-emptied"], effects["postmaster-emptied"]), ([old, second], [postmaster]))
    said = node.ctl("user", "remove", new, "--yes").stdout
    check(f"{postmaster} now has no target. Its mail goes to the setting postmaster" in said, said)
    equal([aliases(node)[board][key] for key in ("targets", "senders", "send_as")], [[BOB], ["none"], ["none"]])
    equal(ask(node, "user", "forward", CY)["state"], "off")

    node.ctl("alias", "set", second, BOB)
    node.ctl("alias", "set", board, "--senders", second, "--send-as", second)
    node.ctl("settings", "set", "relay.senders", second)
    said = node.ctl("alias", "remove", second, "--keep-references", "--yes").stdout
    check(f"--senders of {board}" in said and f"--send-as of {board}" in said, said)
    equal({(r["kind"], r["name"]) for r in add_user(node, second)["inherits"]},
          {("list-sender", board), ("list-send-as", board), ("setting", "relay.senders")})
    node.ctl("settings", "set", "relay.senders", "")
    node.ctl("user", "remove", second, "--yes")
    for alias in old, board, postmaster:
        node.ctl("alias", "remove", alias, "--yes")


def reuse(node):
    """However the address of a removed alias gets a new owner, that owner inherits nothing."""
    old, board, spare = (f"{name}@other.example" for name in ("sales", "board", "spare"))
    add_user(node, spare)
    for kind, take in [("user", lambda: add_user(node, old)),
                       ("user", lambda: node.ctl("share", "create", old, BOB)),
                       ("user", lambda: apply(node, [{"user": old, "password": PASSWORD}])),
                       ("alias", lambda: node.ctl("alias", "add", old, spare)),
                       ("alias", lambda: node.ctl("alias", "set", old, spare)),
                       ("alias", lambda: apply(node, [{"alias": old, "targets": [spare]}])),
                       ("user", lambda: node.ctl("user", "rename", spare, old, "--no-alias"))]:
        for words in [("alias", "add", old, ANN), ("alias", "set", board, old, BOB, "--senders", old, "--send-as", old),
                      ("user", "forward", CY, old, "far@far.example"), ("settings", "set", "postmaster", old),
                      ("domain", "spoofing", "other.example", "--add-except", old)]:
            node.ctl(*words)
        said = node.ctl("alias", "remove", old, "--yes").stdout
        check(f"alias {board} no longer" in said and "setting postmaster no longer" in said and "still" not in said, said)
        take()
        found = ask(node, "user", "references", old if kind == "user" else spare)["references"]
        equal([r for r in found if r["name"] not in (old, BOB)], [])
        node.ctl(kind, "remove", old, "--yes")
    node.ctl("user", "forward", CY, "--off")

    add_user(node, spare)
    node.ctl("alias", "set", board, spare)
    node.ctl("user", "leave", spare, "--forward", "home@far.example", "--yes")
    said = node.ctl("alias", "add", board, BOB).stdout
    check(f"{spare} is a leaver, and gets this alias's mail" in said, said)
    node.ctl("user", "remove", spare, "--yes")


def rebuilt(node):
    """An alias that comes back with a former target has its references again. Another owner is told how to get them."""
    desk, crew, late = (f"{name}@other.example" for name in ("desk", "it's", "late"))

    def state():
        row = aliases(node)[crew]
        return [sorted(row["targets"]), row["senders"], [ask(node, "user", "forward", user).get("targets") or [] for user in (BOB, CY)],
                [ask(node, "settings", "get", name)["value"] for name in ("journal.to", "relay.senders")],
                ask(node, "domain", "show", "other.example")["catch_all"], ask(node, "sender", "list", "--for", CY)]
    for words in [("alias", "add", desk, ANN), ("alias", "add", crew, desk, BOB, "--senders", desk), ("user", "forward", BOB, desk),
                  ("user", "forward", CY, desk), ("settings", "set", "journal.to", desk), ("settings", "set", "relay.senders", desk),
                  ("domain", "add", "other.example", "--catch-all", desk), ("sender", "allow", desk, "--for", CY)]:
        node.ctl(*words)
    before = state()
    node.ctl("alias", "remove", desk, "--yes")
    removed = state()
    check(all(now != was for now, was in zip(removed, before)), f"{removed} is left of {before}")
    said = node.ctl("alias", "add", desk, ANN).stdout
    check("are restored" in said, said)
    equal(state(), before)
    for words in [("alias", "add", crew, desk), ("alias", "permit", crew, "--senders", desk), ("user", "forward", BOB, "--add", desk),
                  ("settings", "add", "relay.senders", desk), ("sender", "allow", desk, "--for", CY)]:
        node.ctl(*words)  # as a script does that expects them to be gone
    equal(state(), before)

    node.ctl("alias", "remove", desk, "--yes")
    said = apply(node, [{"user": desk, "password": PASSWORD}], "--dry-run").stdout
    check(f"mailctl settings set journal.to {desk}" in said, said)
    add_user(node, late)
    notes = ask(node, "alias", "add", desk, late)["notes"]
    equal(state(), removed)
    for command in notes[1:]:
        node.ctl(*shlex.split(command)[1:])
    equal(state(), before)

    for name in "journal.to", "relay.senders":
        node.ctl("settings", "set", name, "")
    for kind, address in ("alias", crew), ("alias", desk), ("user", late):
        node.ctl(kind, "remove", address, "--yes")


def dead_target(node):
    """As earlier releases left them."""
    gone = "gone@example.sg"
    node.ctl("alias", "add", gone, BOB)
    node.ctl("alias", "add", PAYROLL, gone)
    node.ctl("alias", "remove", gone, "--keep-references", "--yes")
    wait_for_notice(node, "alias-target-unknown", [PAYROLL])
    node.ctl("alias", "set", PAYROLL, BOB, gone, CY)
    equal(aliases(node)[PAYROLL]["dead"], [gone])
    node.ctl("alias", "remove", PAYROLL, gone)


def everyone(node):
    def counts():
        return {row["address"]: row["messages"] for row in ask(node, "user", "list")["users"]}

    def post():
        smtp = Smtp(node, "lmtp")
        try:
            smtp.send("sam@far.example", [ALL], MESSAGE)
        finally:
            smtp.close()
    check(node.ctl("alias", "add", ALL, "*@other.example", ok=False).returncode != 0, "a list of another domain's users")
    node.ctl("alias", "add", ALL, "*@example.sg")
    add_user(node, "late@example.sg")
    add_user(node, "eve@other.example")
    post()
    equal(counts(), {ANN: 1, BOB: 1, CY: 1, "late@example.sg": 1, "eve@other.example": 0})
    apply(node, [{"alias": ALL, "targets": ["*@example.sg", "eve@other.example"], "senders": ["domain"]}])
    try:
        post()
        check(False, "an outsider reaches the restricted list")
    except Refused as refusal:
        check("550" in str(refusal), str(refusal))


def entries(nodes):
    def at_once(make):
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(lambda i: nodes[i % len(nodes)].ctl(*make(i)), range(6)))
    node = nodes[0]
    printers, senders = [f"192.168.5.{i + 1}" for i in range(6)], [f"s{i}@far.example" for i in range(6)]
    at_once(lambda i: ("settings", "add", "relay.networks", printers[i], f"rate={i + 1}"))
    equal(sorted(ask(node, "settings", "get", "relay.networks")["entries"]), [f"{p} rate={i + 1}" for i, p in enumerate(printers)])
    for removed, codes in (printers[1:], []), (printers, ["relay-off"]):
        equal([e["code"] for e in ask(node, "settings", "remove", "relay.networks", *removed, "--preview")["effects"]], codes)
    at_once(lambda i: ("settings", "remove", "relay.networks", printers[i]))
    equal(ask(node, "settings", "get", "relay.networks")["value"], "")
    at_once(lambda i: ("alias", "permit", PAYROLL, "--senders", senders[i]))
    equal(sorted(aliases(node)[PAYROLL]["senders"]), senders)
    at_once(lambda i: ("alias", "revoke", PAYROLL, "--senders", senders[i]))
    equal(aliases(node)[PAYROLL]["senders"], ["none"])
    at_once(lambda i: ("user", "forward", CY, "--add", senders[i]))
    equal(sorted(ask(node, "user", "forward", CY)["targets"]), senders)
    equal(ask(node, "user", "forward", CY, "--remove", *senders)["state"], "off")
    at_once(lambda i: ("domain", "spoofing", "example.sg", "--add-except", senders[i]))
    equal(sorted(ask(node, "domain", "spoofing", "example.sg", "--remove-except", senders[0])["except"]), senders[1:])

    equal(ask(node, "settings", "add", "relay.senders", "far.example")["entries"], ["local", "far.example"])
    node.ctl("settings", "remove", "check.trusted", "127.0.0.1", "::1")
    equal(ask(node, "settings", "get", "check.trusted")["value"], "none")
    node.ctl("settings", "add", "queue.routes", "a.example", "host=relay.example:587", "user=me", "password=first-secret")
    routes = ask(node, "settings", "add", "queue.routes", "b.example", "host=relay.example:25")["entries"]
    check(len(routes) == 2 and "password=" in routes[0] and "first-secret" not in routes[0], f"routes: {routes}")
    for words in [("settings", "remove", "relay.senders", "local", "far.example"), ("settings", "add", "relay.networks", "0.0.0.0/0"),
                  ("settings", "remove", "relay.networks", printers[0]), ("settings", "add", "postmaster", BOB),
                  ("alias", "permit", OWN, "--senders", BOB)]:
        check(node.ctl(*words, ok=False).returncode != 0, f"{words} is accepted")


def run(t):
    cluster = t.cluster()
    cluster.add_users(3)
    node = cluster.nodes[0]
    removal(t, node)
    other_addresses(node)
    reuse(node)
    rebuilt(node)
    dead_target(node)
    everyone(node)
    entries(cluster.nodes)
