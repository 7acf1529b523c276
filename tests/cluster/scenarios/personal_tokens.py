"""Personal API tokens, password resets and links across the upgrade from 0.8.0: what finalizing lists, and what begins with it."""
import json
from typing import Any

from support.api import Api
from support.cluster import PASSWORD, Cluster, Node, check
from support.logins import logs_in
from support.mailctl import ask
from support.upgrading import affected, finalize, previous_cluster, roll_back, upgrade
from support.users import password_set, user_add

MAKERS = ("active", "locked", "demoted", "removed", "remote")
ANN = "ann@example.org"


def address(name: str) -> str:
    return f"{name}@example.org"


def working(tokens: dict[str, Api]) -> set[str]:
    return {name for name, api in tokens.items() if api.request("GET", "/api/v1/users").status == 200}


def preview(node: Node, *words: str) -> dict[str, list[str]]:
    return {effect["code"]: effect["names"] for effect in ask(node, *words, "--preview")["effects"]}


def tokens_make(node: Node) -> dict[str, Api]:
    """Each maker has a token of their own name. "billing" and "root" are meant for programs."""
    node.ctl("domain", "add", "example.org")
    tokens = {"root": Api.with_token(node, name="root")}
    for name in MAKERS:
        user_add(node, address(name))
        node.ctl("role", "grant", address(name), "administrator")
        web = Api(node)
        web.login(address(name), PASSWORD)
        tokens[name] = Api(node, web.call("token add", name=name)["token"])
    tokens["billing"] = Api(node, tokens["removed"].call("token add", name="billing")["token"])
    node.ctl("user", "lock", address("locked"), "--yes")
    node.ctl("role", "revoke", address("demoted"), "--yes")
    node.ctl("user", "remove", address("removed"), "--yes")
    node.ctl("user", "networks", address("remote"), "--web", "192.0.2.0/24", "--yes")
    return tokens


def before_finalize(cluster: Cluster, tokens: dict[str, Api], link: str) -> None:
    node = cluster.nodes[0]
    check(affected(node)["token-ended"] == ["billing", "demoted", "removed"], affected(node))
    node.ctl("token", "set", "billing", "--program")
    listed = {code: names for code, names in affected(node).items() if code.startswith(("token-", "link-"))}
    check(listed == {"token-ended": ["demoted", "removed"], "token-paused": ["locked"], "token-networks": ["remote"],
                     "token-personal": ["active"], "link-networks": [address("remote")]}, listed)
    check(working(tokens) == set(tokens), f"before finalize, only {working(tokens)} work")
    Api(node).call("link show", secret=link)
    user_add(node, ANN)
    phone = ask(node, "user", "app-password", "add", ANN, "Phone")["password"]
    check(json.loads(password_set(node, ANN, "--json"))["still_valid"]["app_passwords"] == ["Phone"], "the result before finalize")
    check(logs_in(node, ANN, phone), "a reset ends app passwords before finalize")
    roll_back(cluster)
    check(working(tokens) == set(tokens), f"after a rollback, only {working(tokens)} work")
    upgrade(cluster)


def after_finalize(node: Node, tokens: dict[str, Api], link: str) -> None:
    check(working(tokens) == {"root", "billing", "active"}, working(tokens))
    rows = {row["name"]: (row["kind"], row["owner"], row["state"]) for row in ask(node, "token", "list")["tokens"]}
    check(rows == {"root": ("program", None, "active"), "billing": ("program", None, "active"), "removed": ("personal", None, "ended"),
                   **{name: ("personal", address(name), state) for name, state in
                      (("active", "active"), ("remote", "active"), ("locked", "paused"), ("demoted", "ended"))}}, rows)
    check("network" in Api(node).refused("link redeem", secret=link, password="a rather long passphrase").detail, "a link from afar")

    check("has ended" in node.ctl("token", "set", "demoted", "--program", ok=False).stderr, "an ended token becomes a program's")
    node.ctl("role", "grant", address("demoted"), "administrator")
    node.ctl("token", "set", "locked", "--program")
    check(working(tokens) == {"root", "billing", "active", "locked"}, working(tokens))

    maker = address("active")
    for code, *words in (("token-paused", "user", "lock", maker), ("token-paused", "user", "leave", maker),
                         ("token-ended", "role", "revoke", maker), ("token-ended", "role", "grant", maker, "auditor"),
                         ("token-ended", "user", "remove", maker), ("token-networks", "user", "networks", maker, "--web", "none")):
        check(preview(node, *words).get(code) == ["active"], f"the preview of {words}: {preview(node, *words)}")
    check(preview(node, "domain", "suspend", "example.org")["token-paused"] == ["active", "remote"], "the preview of a suspension")
    check(not preview(node, "role", "grant", maker, "administrator"), "the same role ends tokens")


def own_password(node: Node) -> None:
    api, change = Api(node), {"address": ANN, "current": PASSWORD, "password": PASSWORD}
    check(api.call("password change", **change)["app_passwords"] == ["Phone"], "the answer does not name the devices")
    check(api.refused("password change", **change, app_passwords="yes").status == 400, "an unknown choice is accepted")
    api.login(ANN, PASSWORD)
    check(api.call("session password", current=PASSWORD, password=PASSWORD)["app_passwords"] == ["Phone"], "the same with a login")
    check('Revoked the app passwords "Phone"' in password_set(node, ANN), "a reset does not name what it revokes")


def run(t: Any) -> None:
    cluster = previous_cluster(t, nodes=1)
    node = cluster.nodes[0]
    tokens = tokens_make(node)
    link = ask(node, "user", "reset-link", address("remote"))["path"].rpartition("/")[2]
    upgrade(cluster)
    before_finalize(cluster, tokens, link)
    finalize(cluster)
    after_finalize(node, tokens, link)
    own_password(node)
