"""Commands whose answers could mislead an operator: each must say what is so, and refuse what it would ignore."""
import json
import re

from support.api import Api
from support.cluster import check


def ask(node, *words):
    return json.loads(node.ctl(*words, "--json").stdout)


def leadership(cluster):
    node = cluster.follower()
    told = ask(node, "leader", "transfer")
    check(told["leader"] in [n.name for n in cluster.nodes] or told.get("notes"), f"leader transfer says {told}")
    cluster.wait_well()
    notes = ask(node, "settings", "set", "leader.prefer", node.name, "nowhere")["notes"]
    check(len(notes) == 1 and "nowhere" in notes[0], f"leader.prefer: {notes}")
    node.ctl("settings", "set", "leader.prefer", "")


def settings(node):
    node.ctl("settings", "set", "queue.hosts", "-", text="a.example 192.0.2.1\nb.example 192.0.2.2\n")
    for words in (["get", "queue.hosts"], ["list"]):
        shown = node.ctl("settings", *words).stdout
        lines = re.search(r"^(.*)a\.example 192\.0\.2\.1.*\n( +)b\.example 192\.0\.2\.2$", shown, re.M)
        check(lines and len(lines[1]) == len(lines[2]), f"settings {words}: {shown}")


def domains(node):
    for name in ("xn--.example", "xn--a.example", "xn--abc-.example", "mail.xn--99999999999.example"):
        check(node.ctl("domain", "add", name, ok=False).returncode == 2, f"{name} is accepted")
    for name in ("XN--bcher-kva.example", "xn--strae-oqa.example", "xn--ls8h.example", "old.example"):
        node.ctl("domain", "add", name)
    node.ctl("domain", "alias", "add", "second.example", "old.example")
    check(ask(node, "domain", "sign", "old.example")["notes"], "domain sign does not mention the alias")
    check("_domainkey.second.example" in node.ctl("domain", "dns", "second.example").stdout, "the alias has no DKIM keys")
    user = node.cluster.add_users(1, "example.org")[0]
    node.ctl("role", "grant", user, "domain-administrator", "--domain", "old.example")
    node.ctl("token", "add", "script", "--role", "helpdesk", "--domain", "old.example")
    remaining = ask(node, "domain", "rename", "old.example", "new.example")["remaining"]
    check(remaining == [], f"roles and tokens follow a rename, but it reports {remaining}")


def export(node):
    api = Api.with_token(node)
    api.call("export", hashes=True)
    problem = api.refused("export", hash=True)
    check(problem.status == 400, f"a misspelled parameter: {problem}")


def run(t):
    cluster = t.cluster()
    node = cluster.leader()
    for step in (settings, domains, export):
        step(node)
    cluster.wait_well()
    leadership(cluster)
