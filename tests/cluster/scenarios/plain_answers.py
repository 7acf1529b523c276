"""Commands whose answers could mislead an operator: each must say what is so, and refuse what it would ignore."""
import re
from concurrent.futures import ThreadPoolExecutor

from support.api import Api
from support.cluster import check, wait_for
from support.dns import Dns
from support.mailctl import ask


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


def reverts(cluster, node):
    def changes(name):
        return ask(node, "settings", "history", name)["changes"]

    def revert(name, change, *options, **keywords):
        return node.ctl("settings", "revert", name, str(change["record"]), *options, **keywords)

    said = [node.ctl("settings", "set", "deleted.days", days, "--yes").stdout for days in ("20", "30")]
    check(said == ["Set deleted.days.\nIt was not set before.\n", "Set deleted.days.\nPrevious value: 20\n"], said)
    first, second = changes("deleted.days")
    check((first["previous"], second["previous"], second["command"]) == ("", "20", "settings set deleted.days 30"), second)
    check(ask(node, "audit", "deleted.days")["commands"][-1]["command"] == second["command"], "mailctl audit shows another command")
    check(revert("deleted.days", second, ok=False).returncode != 0, "a revert that purges mail asks nobody")
    check("retention-shortened" in revert("deleted.days", second, "--preview", "--json").stdout, "a revert has no preview")
    check(revert("trace.days", second, "--yes", ok=False).returncode != 0, "the record of another setting is taken")
    for change in second, first:
        revert("deleted.days", change, "--yes")
        check(ask(node, "settings", "get", "deleted.days")["value"] == change["previous"], f"{change} is not reverted")
    check([c["previous"] for c in changes("deleted.days")] == ["", "20", "30", "20"], "a revert cannot be reverted")

    routes = "\n".join(f"d{i}.example host=[192.0.2.1] user=us password=swordfish" for i in range(40))  # longer than a trace record
    for name, value in ("queue.routes", routes), ("heartbeat.url", "http://127.0.0.1:1/swordfish"):
        node.ctl("settings", "set", name, "-", text=value)
        stored = ask(node, "settings", "get", name)["value"]
        shown = node.ctl("settings", "set", name, "").stdout + revert(name, changes(name)[-1], "--yes").stdout
        shown += node.ctl("settings", "history", name).stdout + node.ctl("audit", "dump").stdout + node.log_text()
        check("swordfish" not in shown and ask(node, "settings", "set", name, "")["previous"] == stored, f"{name}: {shown}")
    for name, value in ("queue.routes", "a.example host=[192.0.2.1] user=us password:swordfish"), ("certificates.eab", "id=k swordfish"):
        check(node.ctl("settings", "set", name, value, ok=False).returncode != 0, f"{name} takes {value}")
        wait_for(lambda: "invalid value" in node.ctl("audit").stdout, 10, "the refusal is not recorded")
        check("swordfish" not in node.ctl("audit").stdout + node.log_text(), f"a mistyped secret of {name} is recorded")
    node.ctl("settings", "remove", "queue.hosts", "a.example")
    check("a.example 192.0.2.1" in changes("queue.hosts")[-1]["previous"], "settings remove keeps no previous value")

    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda i: cluster.nodes[i % 3].ctl("settings", "set", "audit.days", str(400 + i)), range(9)))
    rows = changes("audit.days")
    check(len(rows) == 9 and [c["previous"] for c in rows] == ["", *(c["command"].split()[-1] for c in rows[:-1])], f"at once: {rows}")
    node.ctl("audit", "verify")

    def srs_secret_returns(*meanwhile):
        node.ctl("settings", "set", "queue.srs", "auto")
        stored = ask(node, "settings", "set", "queue.srs", "off")["previous"]
        if meanwhile:
            node.ctl(*meanwhile)
        revert("queue.srs", changes("queue.srs")[-1], "--yes")
        reverted = ask(node, "settings", "get", "queue.srs")["value"]
        check(reverted.startswith("auto password=sealed:"), f"queue.srs is {reverted}")
        return reverted == stored
    check(srs_secret_returns(), "a revert loses the SRS secret")
    check(not srs_secret_returns("cluster", "renew"), "a revert restores an SRS secret that may be exposed")


def mta_sts(node, dns):
    def notes(value):
        return ask(node, "settings", "set", "mta_sts", value).get("notes", [])

    node.ctl("domain", "add", "sts.example")
    check("could be checked" in str(notes("enforce a.mx.example")), "a domain without MX records passes")
    dns.records["sts.example"] = [("MX", 10, "a.mx.example"), ("MX", 20, "b.mx.example")]
    said = notes("enforce a.mx.example")
    check(len(said) == 1 and "b.mx.example, an MX host of sts.example" in said[0], said)
    for value in "enforce *.mx.example", "enforce A.mx.example b.mx.example", "testing a.mx.example", "":
        check(not notes(value), f"a warning about {value}")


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
    dns = Dns({})
    t.cleanups.append(dns.end)
    cluster = t.cluster(settings=[f"queue.resolvers={dns.address}"])
    node = cluster.leader()
    mta_sts(node, dns)
    for step in (settings, domains, export):
        step(node)
    reverts(cluster, node)
    cluster.wait_well()
    leadership(cluster)
