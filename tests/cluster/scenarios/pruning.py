"""`apply --prune` and `--prune-users` remove only the kinds of things that the file describes."""
import json
from typing import Any

from support.cluster import PASSWORD, Node, check, wait_for
from support.mailctl import ask

ANN, BOB, GONE, DESK = (f"{name}@example.org" for name in ("ann", "bob", "gone", "desk"))
STATE = [{"domain": "example.org"}, {"domain": "example.net", "alias_of": "example.org"}, {"domain": "spare.example"},
         *({"user": user, "password": PASSWORD} for user in (ANN, BOB, GONE)), {"user": DESK, "shared_mailbox": True, "password": PASSWORD},
         {"alias": "sales@example.org", "targets": [ANN, BOB]}, {"alias": "lee@example.org", "targets": [ANN]},
         {"alias": "bobby@example.org", "targets": [BOB]}, {"alias": "only@spare.example", "targets": [BOB]},
         {"share": DESK, "members": {ANN: "all", GONE: "all"}}, {"script": "rules", "owner": "cluster", "text": "keep;"},
         {"forward": BOB, "targets": [ANN]}, {"forward": GONE, "targets": [ANN]},
         {"grant": ANN, "role": "auditor"}, {"grant": GONE, "role": "auditor"}]
USERS = f"user\n{ANN}\n{BOB}\n"


def lines(*objects: dict[str, Any]) -> str:
    return "".join(json.dumps(line) + "\n" for line in objects)


def removes(node: Node, text: str, options: str, *wanted: str) -> None:
    changes = ask(node, "apply", "-", "--dry-run", *options.split(), text=text)["changes"]
    removed = sorted(line[2:].split(" with ")[0] for line in changes if line.startswith("- "))
    check(removed == sorted(wanted), f"{options} removes {removed} for this file:\n{text}")


def tables(node: Node) -> None:
    removes(node, USERS, "--prune")
    removes(node, USERS, "--prune --prune-users 1", f"user {GONE}")
    with_column = f"user,aliases\n{ANN},a.lee@example.org\n{BOB},\n"
    removes(node, with_column, "--prune-users 1", f"user {GONE}")
    removes(node, with_column, "--prune", "alias lee@example.org")
    aliases = f"alias,targets\nsales@example.org,{ANN} {BOB}\nonly@spare.example,{BOB}\n"
    removes(node, aliases, "--prune", "alias lee@example.org", "alias bobby@example.org")
    for text in aliases, "user\n", "", "# nothing\n", lines({"domain": "example.org"}):
        r = node.ctl("apply", "-", "--prune-users", "9", "--yes", text=text, ok=False)
        check(r.returncode == 2, f"a file without users is pruned: {r}")


def partial_files(node: Node) -> None:
    removes(node, lines({"user": ANN}, {"grant": GONE, "role": "auditor"}), "--prune", f"role {ANN}")
    removes(node, lines({"setting": "postmaster", "value": ANN}), "--prune")
    users = lines({"domain": "example.org"}, {"user": ANN}, {"user": BOB}, {"user": DESK})
    removes(node, users, "--prune-users 1", f"user {GONE}", "domain alias example.net")


def exports(node: Node) -> None:
    """What a removed user has is not revoked first, so that it can return with them."""
    export = [json.loads(line) for line in node.ctl("export").stdout.splitlines()]
    removes(node, lines(*export), "--prune --prune-users 0")
    removes(node, lines(*(line for line in export if "grant" not in line)), "--prune", f"role {ANN}", f"role {GONE}")
    rest = [line for line in export if not {GONE, DESK} & set(map(str, line.values()))]
    removes(node, lines(*rest), "--prune --prune-users 2", f"user {GONE}", f"user {DESK}")


def run(t: Any) -> None:
    node = t.cluster(nodes=1).nodes[0]
    node.ctl("apply", "-", "--yes", text=lines(*STATE))
    tables(node)
    partial_files(node)
    exports(node)
    node.ctl("user", "hold", GONE)
    for option in "--dry-run", "--yes":
        r = node.ctl("apply", "-", "--prune-users", "1", option, text=USERS, ok=False)
        check(r.returncode == 1 and "legal hold" in r.stdout, r)
    node.ctl("user", "release", GONE, "--yes")
    before = node.ctl("export").stdout
    others = [line for line in before.splitlines() if GONE not in line]
    node.ctl("apply", "-", "--prune-users", "1", "--yes", text=USERS)
    left = node.ctl("export").stdout
    check(GONE not in left and set(others) <= set(left.splitlines()) and f'"share": "{DESK}"' in left, left)
    node.ctl("user", "reinstate", GONE)
    whole = {line for line in before.splitlines() if not line.startswith(f'{{"grant": "{GONE}"')}  # a role ends with the removal
    wait_for(lambda: set(node.ctl("export").stdout.splitlines()) == whole, 20, lambda: node.ctl("export").stdout)
